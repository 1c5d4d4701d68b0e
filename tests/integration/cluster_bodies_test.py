"""Large payloads cross the links between nodes in chunks, and once for all subscribers of a node (G4, G9)."""

import random
import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, PUBLISH, RawClient
from support.cluster import Cluster, leading

MIB = 1 << 20
DURABLE = {"clean": False, "version": 4, "deadline_s": 60}


@ternmq_only
class ClusterBodies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, {"mqtt.max_packet_size": "256MiB", "cluster.shards": 4}))
        wait_for(lambda: all(node.metric("ternmq_formats") >= 9 for node in cls.nodes), "cluster format 9", 60)

    def setUp(self):
        self.leader = wait_for(lambda: leading(self.nodes), "a store leader", 60)
        self.first, self.second = (node for node in self.nodes if node is not self.leader)

    def connect(self, node, **options):
        return self.enterContext(RawClient(node.port, **{"deadline_s": 60, **options}))

    def expect_payload(self, client, payload):
        got = client.expect(PUBLISH)
        self.assertTrue(got.payload == payload, f"{len(got.payload)} bytes arrived that differ from the {len(payload)} sent")
        client.ack(PUBACK, got.packet_id)

    def test_a_broadcast_crosses_the_link_once_per_shard_for_live_and_returning_sessions(self):
        payload = random.Random(1).randbytes(300_000)
        clients = [self.connect(self.second, client_id=f"device-{number}", **DURABLE) for number in range(24)]
        for client in clients:
            client.subscribe("firmware", qos=1)
        for client in clients[12:]:
            client.disconnect()
        before = self.leader.metric("ternmq_cluster_bodies_total", result="sent")
        self.connect(self.first).publish_acked("firmware", payload)
        for client in clients[:12]:
            self.expect_payload(client, payload)
        for number in range(12, 24):
            self.expect_payload(self.connect(self.second, client_id=f"device-{number}", **DURABLE), payload)
        # Twice if the machine stalls for longer than a body is cached.
        sent = self.leader.metric("ternmq_cluster_bodies_total", result="sent") - before
        self.assertTrue(1 <= sent / self.leader.metric("ternmq_store_leader") <= 2, sent)

    def test_a_large_message_arrives_in_order_live_durable_and_retained(self):
        payload = random.Random(2).randbytes(5 * MIB)
        subscribers = [self.connect(self.second), self.connect(self.second, client_id="durable", **DURABLE)]
        for subscriber in subscribers:
            subscriber.subscribe("large/#", qos=1)
        publisher = self.connect(self.first)
        publisher.publish("large/retained", payload, qos=1, retain=True)
        publisher.publish("large/small", b"after", qos=1)
        for _ in range(2):
            publisher.expect(PUBACK)
        for subscriber in subscribers:
            self.expect_payload(subscriber, payload)
            self.expect_payload(subscriber, b"after")
        reader = self.connect(self.first)
        reader.subscribe("large/retained", qos=1)
        self.expect_payload(reader, payload)
        self.assertGreater(self.first.metric("ternmq_cluster_bodies_total", result="sent"), 0)

    def test_stored_bodies_survive_the_leader_and_go_with_their_last_message(self):
        payloads = [random.Random(3).randbytes(size) for size in (100_000, 2 * MIB)]
        names = [f"offline-{number}" for number in range(12)]
        for name in names:
            client = self.connect(self.first, client_id=name, **DURABLE)
            client.subscribe("stored", qos=1)
            client.disconnect()
        publisher = self.connect(self.first)
        for payload in payloads:
            publisher.publish_acked("stored", payload)
        wait_for(lambda: self.second.metric("ternmq_stored_bodies") > 1, "bodies on a follower", 60)
        self.leader.kill()
        self.leader.start_again().await_ready(60)
        for name in names:
            client = self.connect(self.second, client_id=name, **DURABLE)
            for payload in payloads:
                self.expect_payload(client, payload)
        publisher = self.connect(self.first)
        publisher.publish_acked("large/retained", b"", retain=True)
        self.connect(self.first, client_id="durable", clean=True, version=4)
        wait_for(lambda: all(node.metric("ternmq_stored_bodies") == 0 for node in self.nodes), "no bodies", 60)

    def test_allowing_large_packets_does_not_enlarge_the_journal(self):
        for node in self.nodes:
            self.assertIn(node.metric("ternmq_journal_bytes"), (32 * MIB, 64 * MIB))


if __name__ == "__main__":
    main()
