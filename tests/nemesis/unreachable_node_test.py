"""What clients see when the other nodes cannot reach a node, whether it is dead or only behind a firewall."""

import contextlib
import json
import unittest

from slow_disk_test import DEADLINE_S  # sets the module path

from namespaced_nodes import NamespacedNodes
from problems_test import await_problems
from raw_client import Closed, RawClient
from support.cluster import Cluster


class RejectingFirewall(unittest.TestCase):
    def test_the_isolated_node_acknowledges_nothing_and_lets_its_clients_go_G3_G8(self):
        nodes = NamespacedNodes(self)
        subscriber, idle = nodes.connect(1), nodes.connect(0, client_id="idle", keepalive=0)
        subscriber.subscribe("t", qos=1)
        publisher = nodes.connect(0)
        publisher.publish_acked("t", b"before")
        subscriber.expect_publish(b"before")

        def count_bytes():
            return nodes.run_on(0, lambda node: node.metric("ternmq_bytes_received_total"))

        def is_listed():
            status, text = nodes.run_on(0, lambda node: node.get("/api/v1/clients", timeout_s=DEADLINE_S))
            self.assertEqual(status, 200, text)
            return "idle" in [client["client_id"] for client in json.loads(text).get("clients", [])]

        self.assertTrue(is_listed())
        bytes_before = count_bytes()
        for other in (1, 2):
            nodes.links.reset_link(0, other)
            nodes.links.reset_link(other, 0)
        publisher.publish("t", b"behind the firewall", qos=1)  # The node's lease lasts for a moment longer.
        nodes.run_on(1, lambda node: await_problems(node, {("node_down", "tern-0")}))

        self.assertEqual(subscriber.ping(), [])  # It is still connected, and has received nothing.
        with contextlib.suppress(Closed):
            publisher.expect_nothing(0.4)
        self.assertIsNone(idle.expect_closed(deadline_s=40))
        self.assertFalse(is_listed())
        if count_bytes() == bytes_before:
            self.skipTest("the machine was so slow that the lease expired before the publish")


class Crash(unittest.TestCase):
    def test_a_publish_for_a_subscriber_of_a_dead_node_is_acknowledged_G14(self):
        with Cluster(3, {"cluster.shards": 3}) as nodes, RawClient(nodes[0].port, deadline_s=DEADLINE_S) as subscriber:
            subscriber.subscribe("t", qos=1)
            with RawClient(nodes[1].port, deadline_s=10) as publisher:
                nodes[0].kill()
                publisher.publish_acked("t", b"for nobody")


if __name__ == "__main__":
    unittest.main()
