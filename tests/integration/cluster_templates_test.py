"""Devices whose filters contain their client identifier share a route per shard (G3, G13)."""

import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient
from support.admin_port import ask
from support.cluster import Cluster, are_leaders_spread

SHARDS = 3
DEVICES = 400
DURABLE = {"clean": False, "props": {"session_expiry_interval": 3600}, "deadline_s": 60}


@ternmq_only
class ClusterTemplates(unittest.TestCase):
    def start(self, tenants=()):
        cluster = Cluster(3, {"cluster.shards": SHARDS})
        self.nodes = list(cluster.nodes)
        self.ports = {tenant: [node.add_listener(tenant=tenant) for node in self.nodes] for tenant in tenants}
        self.enterContext(cluster)
        self.ports[None] = [node.port for node in self.nodes]
        wait_for(lambda: are_leaders_spread(self.nodes, SHARDS), "settled leaders", 60, 0.1)
        wait_for(lambda: all(node.metric("ternmq_formats") >= 13 for node in self.nodes), "format 13", 60, 0.1)
        for tenant in tenants:
            self.assertEqual(ask(self.nodes[0], "POST", "/tenants", {"name": tenant})[0], 200)

    def subscribe(self, numbers, tenant=None):
        for number in numbers:
            with RawClient(self.ports[tenant][number % 3], client_id=f"dev{number}", **DURABLE) as device:
                device.subscribe(f"cmd/dev{number}/#", qos=1)
                device.disconnect()

    def publish(self, node, topic, payload=b"", tenant=None):
        """Returns the reason code."""
        with RawClient(self.ports[tenant][node], deadline_s=60) as publisher:
            publisher.publish(topic, payload, qos=1, packet_id=1)
            return publisher.expect(PUBACK).reason

    def expect(self, node, number, payloads, tenant=None):
        with RawClient(self.ports[tenant][node], client_id=f"dev{number}", **DURABLE) as device:
            for payload in payloads:
                device.ack(PUBACK, device.expect_publish(payload).packet_id)
            device.ping()

    def count(self, name, **labels):
        return sum(node.metric(name, **labels) for node in self.nodes)

    def test_a_fleet_has_few_routes_and_gets_its_commands_through_a_crash(self):
        self.start()
        self.subscribe(range(DEVICES))
        sent = self.count("ternmq_routes_sent_total")
        self.subscribe(range(DEVICES, DEVICES + 50))
        self.assertEqual(self.count("ternmq_routes_sent_total"), sent)
        sample = range(0, DEVICES + 50, 19)
        for number in sample:
            self.assertEqual([self.publish(node, f"cmd/dev{number}/x", b"%d" % node) for node in range(3)], [0, 0, 0])
        for node in self.nodes:
            self.assertTrue(ask(node, "POST", "/publish", {"topic": f"cmd/dev{DEVICES + 1}", "text": "x"})[1]["matched"])

        drops = self.count("ternmq_messages_dropped_total", reason="no_subscriber")
        self.assertEqual({self.publish(node, f"cmd/nobody{number}") for node in range(3) for number in range(6)}, {0x10})
        self.assertEqual(self.count("ternmq_messages_dropped_total", reason="no_subscriber"), drops + 18)
        for node in self.nodes:
            for number in range(6):
                status, answer, _ = ask(node, "POST", "/publish", {"topic": f"cmd/nobody{number}", "text": "x"})
                self.assertEqual((status, answer["matched"]), (200, False))

        self.nodes[0].kill()
        for number in sample:
            self.assertEqual(self.publish(1 + number % 2, f"cmd/dev{number}", b"later"), 0)
        for number in sample:
            self.expect(1, number, [b"0", b"1", b"2", b"later"])

    def test_equal_identifiers_in_two_tenants(self):
        self.start(("one", "two"))
        for tenant in ("one", "two"):
            self.subscribe(range(DEVICES), tenant)
        self.assertLess(self.count("ternmq_routes_sent_total"), 2 * 2 * DEVICES * 3 / 4)
        for number in range(DEVICES - 12, DEVICES):
            for tenant in ("one", "two"):
                self.publish(number % 3, f"cmd/dev{number}", tenant.encode(), tenant)
            for tenant in ("one", "two"):
                self.expect(0, number, [tenant.encode()], tenant)


if __name__ == "__main__":
    main()
