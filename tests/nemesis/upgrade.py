"""A rolling upgrade under the nemesis's load, from an older program to the current one, and then splits with kills.

Besides what checker.py finds, it fails if a node closes the connection of a client while another node restarts, the
format changes or the shards split, or if the cluster does not end in the newest format and with one leader per shard.
"""

from actors import Publisher, Subscriber
from faults import POLL_S, Faults
from support.admin_port import ask
from support.formats import read_newest_format
from world import Link, Stuck

STAGE_S = 3.0  # of undisturbed load, with each mix of versions and afterwards
SPLIT_S = 10.0  # for each shard


class Pinned:
    """Mixin for a client that connects to one node only, and must stay connected unless that node restarts."""

    def pin(self, node, upgrade):
        self.node, self.upgrade = node, upgrade
        self.patience_s = 0
        return self

    def connect(self, now, will=None, delay_s=0):
        if now < self.retry_at or not self.node.up:
            return False
        try:
            link = Link(self.world, self, self.node)
        except OSError:
            self.retry_at = now + 0.02
            return False
        self._begin(link, will, delay_s)
        return True

    def on_gone(self, link):
        if self.upgrade.restarting is not self.node:
            self._fault(f"{self.node.name} closed the connection during {self.upgrade.stage}")
        super().on_gone(link)


class PinnedPublisher(Pinned, Publisher):
    pass


class PinnedSubscriber(Pinned, Subscriber):
    pass


class Upgrade(Faults):
    """Has a single fault: the upgrade of all nodes to `program`, after which the shards are doubled `splits` times."""

    def __init__(self, world, cluster, program, splits):
        super().__init__(world, cluster, kinds=("upgrade",), pace_s=0.1, overlap=0)
        self.program, self.splits = program, splits
        self.format = read_newest_format(program)
        self.restarting = None
        self.stage = "the start"
        self._pinned = [client.pin(node, self) for node in cluster.nodes for client in self._make_clients(node)]
        world.actors += self._pinned

    def _make_clients(self, node):
        for durable in (False, True):
            name = f"{node.name}-{'dur' if durable else 'eph'}"
            yield PinnedPublisher(self.world, f"p-{name}", 10, durable)
            yield PinnedSubscriber(self.world, f"s-{name}", [("n/+/0", 2)], durable)

    def _upgrade(self):
        nodes = self.cluster.nodes
        shards = int(nodes[0].process.settings.get("cluster.shards", 16))
        yield from self._await_leaders(shards)
        yield from self._restart_all(shards)
        self.stage = "the change of format"
        yield from self._until(lambda: min(self._read_metric("ternmq_formats")) == self.format, "the newest format", 5 * POLL_S)
        yield from self._await_leaders(shards)
        for _ in range(self.splits):
            shards *= 2
            yield from self._restart_all(shards)
            yield from self._split(shards)
            yield from self._await_leaders(shards)
        yield from self._run_load()

    def _restart_all(self, shards):
        for node in self.random.sample(self.cluster.nodes, len(self.cluster.nodes)):
            yield from self._run_load()
            self.restarting, self.stage = node, f"the restart of {node.name}"
            node.process.program = self.program
            node.process.settings["cluster.shards"] = shards
            starts = node.starts
            node.send_away(self.random.choice((0, 0.3, 2)), **self._facts(node))
            yield from self._until(lambda: node.starts > starts, f"{node.name} to exit after SIGTERM")
            yield from self._until_ready()
            self.restarting, self.stage = None, f"the time after the restart of {node.name}"

    def _split(self, shards):
        """Kills one node after the other until all have so many shards."""
        self.stage = f"the split into {shards} shards"
        first = self.cluster.nodes[0].process
        yield from self._until(lambda: ask(first, "POST", "/cluster/split", {"confirm": True})[0] == 200,
                               "the split to begin", 5 * POLL_S)
        deadline = self.world.now() + SPLIT_S * shards
        while min(self._read_metric("ternmq_shards")) < shards:
            if self.world.now() > deadline:
                raise Stuck(f"{self.stage} has not finished")
            yield from self._pass(self.random.uniform(0, 1))
            self.restarting = self.random.choice(self.cluster.nodes)
            self._kill_one(self.restarting)
            yield from self._until(lambda: self.restarting.up, f"{self.restarting.name} to start")
            yield from self._until_ready()
            yield from self._await_clients()
            self.restarting = None

    def _await_clients(self):
        yield from self._until(lambda: all(client.settled() for client in self._pinned), "the clients of each node to connect")

    def _run_load(self):
        yield from self._await_clients()
        yield from self._pass(STAGE_S)

    def _read_metric(self, name):
        return [int(node.process.metric(name)) for node in self.cluster.nodes]

    def _await_leaders(self, shards):
        def are_spread():
            led = self._read_metric("ternmq_store_leader")
            return sum(led) == shards and sum(count > 0 for count in led) == min(shards, len(led))

        yield from self._until(are_spread, f"{shards} shards with leaders spread over the nodes", 5 * POLL_S)
        print(f"{self.world.now():7.1f} s  {shards} shards, formats {self._read_metric('ternmq_formats')}", flush=True)
