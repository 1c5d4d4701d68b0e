"""Self-healing placement with real processes: repair, zones, the replication factor and an arbiter."""

import os
import socket
import subprocess
import unittest

from harness import main, ternmq_only, wait_for
from members_test import Meter, await_keepers, members
from support.broker_process import broker_program
from support.cluster import Cluster

SMALL = {"cluster.shards": 2, "node.threads": 1}


def await_metric(node, name, value):
    wait_for(lambda: node.metric(name) == value, f"{name} to be {value}", 60, 0.1)


def await_log(nodes, words):
    wait_for(lambda: any(words in node.log() for node in nodes), f"a log line with {words!r}", 60, 0.1)


def is_healthy(node):
    try:
        return node.get("/healthz")[0] == 200
    except OSError:
        return False


@ternmq_only
class PlacementTest(unittest.TestCase):
    def test_replicas_of_a_down_node_are_rebuilt_once_there_is_a_spare_node(self):
        with Cluster(3, {**SMALL, "cluster.replace_after": "1s"}) as nodes:
            meter = Meter(nodes[0])
            meter.publish(nodes[0])
            nodes[2].kill()
            await_metric(nodes[0], "ternmq_under_replicated_shards", 2)
            await_log(nodes, "every node that is up already hosts a replica")
            spare = nodes.join()
            await_keepers(spare, ["tern-0", "tern-1", "tern-3"])
            await_metric(spare, "ternmq_under_replicated_shards", 0)
            await_log(nodes, "down for longer than cluster.replace_after")
            # Two of the three founders are gone, and the cluster still has a quorum and all data.
            nodes[0].kill()
            meter.publish(spare)
            # The node that was replaced takes the place of the next one.
            nodes[2].start_again().await_ready(60)
            await_keepers(nodes[2], ["tern-1", "tern-2", "tern-3"])
            nodes[1].kill()
            meter.publish(nodes[2])
            meter.read(nodes[2])

    def test_five_nodes_grown_from_two_survive_two_failures(self):
        with Cluster(2, SMALL) as nodes:
            for node in nodes:
                await_log([node], "a cluster of two nodes cannot survive the loss of either")
            meter = Meter(nodes[0])
            meter.publish(nodes[0])
            # Later nodes copy the settings of the first, which still runs with a factor of 3.
            nodes[0].settings["cluster.replication_factor"] = 5
            nodes[1].settings["cluster.replication_factor"] = 5
            for _ in range(3):
                nodes.join()
            await_log([nodes[4]], "the nodes differ in cluster.replication_factor")
            self.assertEqual(nodes[4].metric("ternmq_replication_factor"), 3)
            for node in nodes[:2]:
                node.stop()
                node.start_again().await_ready(60)
            await_metric(nodes[4], "ternmq_replication_factor", 5)
            await_metric(nodes[4], "ternmq_under_replicated_shards", 0)
            await_keepers(nodes[4], [f"tern-{number}" for number in range(5)])
            nodes[0].kill()
            nodes[1].kill()
            meter.publish(nodes[4])
            meter.read(nodes[3])

    def test_two_servers_and_an_arbiter_survive_the_loss_of_any_one(self):
        nodes = Cluster(3, SMALL)
        arbiter, *servers = nodes.nodes
        arbiter.settings["node.role"] = "arbiter"
        for node, zone in zip(nodes, "abc"):
            node.settings["node.zone"] = zone
            self.addCleanup(node.cleanup)
            node.start(ready=False)
        for node in nodes:
            wait_for(lambda node=node: is_healthy(node), "the node to be healthy", 60)
        status, text = arbiter.get("/readyz")
        self.assertEqual(status, 503)
        self.assertIn("arbiter", text)
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", arbiter.port), timeout=5).close()
        wanted = [("arbiter", "a"), ("server", "b"), ("server", "c")]
        wait_for(lambda: [(one["role"], one.get("zone")) for one in members(servers[0]).values()] == wanted, "the roles", 60)
        ternctl = os.path.join(os.path.dirname(broker_program()), "ternctl")
        command = [ternctl, "--endpoint", f"127.0.0.1:{arbiter.admin_port}"]
        subprocess.run([*command, "health"], check=True, capture_output=True)
        table = subprocess.run([*command, "cluster", "members"], check=True, capture_output=True, text=True).stdout
        self.assertRegex(table, r"(?s)ROLE +ZONE.*tern-0 .* arbiter +a")

        meter = Meter(servers[0])
        for lost, other in (servers, servers[::-1]):
            lost.kill()
            meter.publish(other)
            await_metric(arbiter, "ternmq_store_leader", 0)
            lost.start_again().await_ready(60)
        arbiter.stop()
        meter.publish(servers[0])
        meter.read(servers[1])


if __name__ == "__main__":
    main()
