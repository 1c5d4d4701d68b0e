"""A firewall that rejects connections makes a live node look like one that has crashed."""

import contextlib
import unittest

from slow_disk_test import DEADLINE_S  # sets the module path

import network
from problems_test import await_complete_check, await_problems
from raw_client import Closed, RawClient
from support.broker_process import BrokerProcess
from support.cluster import cluster_settings


class RejectingFirewall(unittest.TestCase):
    def test_a_publish_is_not_acknowledged_while_its_subscriber_is_out_of_reach_G3(self):
        if trouble := network.trouble():
            self.skipTest(trouble)
        links = self.enterContext(contextlib.closing(network.Network(3)))
        nodes = [BrokerProcess(settings={**own, "cluster.shards": 3}) for own in cluster_settings(3, links.hosts)]

        def run_on(number, function):
            with links.places[number]:
                return function(nodes[number])

        for number in range(3):
            self.addCleanup(run_on, number, BrokerProcess.cleanup)
            run_on(number, lambda node: node.start(ready=False))
        for number in range(3):
            run_on(number, lambda node: await_complete_check(node.await_ready(DEADLINE_S)))
        publisher, subscriber = (self.enterContext(run_on(number, lambda node: RawClient(node.port))) for number in (0, 1))
        subscriber.subscribe("t", qos=1)
        publisher.publish_acked("t", b"before")
        subscriber.expect_publish(b"before")

        for other in (1, 2):
            links.reset_link(0, other)
            links.reset_link(other, 0)
        publisher.publish("t", b"behind the firewall", qos=1)  # The node's lease lasts for a moment longer.
        run_on(1, lambda node: await_problems(node, {("node_down", "tern-0")}))

        self.assertEqual(subscriber.ping(), [])  # It is still connected, and has received nothing.
        with contextlib.suppress(Closed):
            publisher.expect_nothing(0.4)


if __name__ == "__main__":
    unittest.main()
