"""Several brokers that are one: the settings that make them a cluster, and the cluster itself for tests
that want nothing but to have one.

    with Cluster(3) as nodes:
        ... connect to 127.0.0.1, nodes[0].port ...
        nodes[0].kill()
        nodes.join()  # one more
"""

import json
import sys

from support.broker_process import BrokerProcess, free_port


def cluster_settings(count, hosts=None):
    """For each of `count` nodes the settings with which they found one cluster. hosts: the nodes' addresses
    for each other; without them all are on the loopback."""
    hosts = hosts or ["127.0.0.1"] * count
    seeds = []
    while len(seeds) < count:
        address = f"{hosts[len(seeds)]}:{free_port()}"
        if address not in seeds:
            seeds.append(address)
    return [{"node.name": f"tern-{number}", "cluster.listen": address, "cluster.advertise": address,
             "cluster.seeds": seeds, "cluster.expect": count} for number, address in enumerate(seeds)]


def newcomer_settings(number, host="127.0.0.1"):
    """Of a node that comes later; `cluster.seeds` and all else are as the others have them."""
    address = f"{host}:{free_port()}"
    return {"node.name": f"tern-{number}", "cluster.listen": address, "cluster.advertise": address}


class Cluster:
    """Starts when entered, is ready then, and leaves no process behind. A row of BrokerProcesses;
    `process`: further arguments of the founders'."""

    def __init__(self, count, settings=None, **process):
        self.nodes = [BrokerProcess(settings={**(settings or {}), **own}, **process) for own in cluster_settings(count)]

    def __getitem__(self, number):
        return self.nodes[number]

    def __len__(self):
        return len(self.nodes)

    def join(self):
        """A node that comes later; returned when it serves."""
        node = BrokerProcess(settings={**self.nodes[0].settings, **newcomer_settings(len(self.nodes))})
        self.nodes.append(node)
        return node.start(ready=False).await_ready(60)

    def __enter__(self):
        try:
            for node in self.nodes:
                node.start(ready=False)
            for node in self.nodes:
                node.await_ready(60)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, error, trace):
        if kind is not None:
            for node in self.nodes:
                print(f"--- log of {node.settings['node.name']}\n{node.log_tail()}\n---", flush=True)
        self._cleanup()

    def _cleanup(self):
        for node in self.nodes:
            node.cleanup()


def are_leaders_spread(nodes, count=16):
    """Whether `count` shards have a leader, and no node leads much more than another."""
    led = [node.metric("ternmq_store_leader") or 0 for node in nodes]
    return sum(led) == count and max(led) - min(led) <= (2 if count > len(led) else 1)


def leads_directory(node):
    status, text = node.get("/api/v1/cluster/members")
    return status == 200 and any(one.get("answers") and one.get("leads") for one in json.loads(text)["members"])


def leading(nodes):
    """The one of these BrokerProcesses that leads the directory; None while none says so, or none leads a shard."""
    try:
        alive = [node for node in nodes if node.alive()]
        if any(node.metric("ternmq_store_leader") for node in alive):
            return next(filter(leads_directory, alive), None)
    except OSError:
        pass
    return None
