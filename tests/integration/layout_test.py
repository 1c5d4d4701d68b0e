"""A running cluster changes to one leader per shard under load, and loses and repeats nothing (G1, G2)."""

import os
import tempfile
import threading
import unittest

from harness import main, ternmq_only, wait_for
from lost_quorum_test import CONFIRM, force_new_cluster, is_replicated, run_ternctl
from members_test import Meter
from raw_client import PUBCOMP, PUBLISH, PUBREC, RawClient, unique
from support.admin_port import ask, part
from support.cluster import Cluster, are_leaders_spread

AWAY = {"session_expiry_interval": 1000}
DEADLINE_S = 60
SHARDS = 16
MESSAGES_MAX = 400  # of each publisher; both together fit into a queue


def receive_qos2(client, count):
    payloads, completed = [], 0
    while completed < count:
        packet = client.receive()
        if packet.kind == PUBLISH:
            payloads.append(packet.payload.decode())
            client.ack(PUBREC, packet.packet_id)
        else:
            client.ack(PUBCOMP, packet.packet_id)
            completed += 1
    return payloads


class Publisher(threading.Thread):
    """Publishes with QoS 2 on a single connection until it is stopped."""

    def __init__(self, port, name, topic, props):
        super().__init__(name=name, daemon=True)
        self.client = RawClient(port, client_id=unique(name), props=props, deadline_s=DEADLINE_S)
        self.topic, self.sent, self.error, self.stop = topic, [], None, threading.Event()

    def publish(self):
        self.sent.append(f"{self.name}-{len(self.sent)}")
        self.client.publish_acked(self.topic, self.sent[-1], qos=2)

    def run(self):
        try:
            while not self.stop.wait(0.01) and len(self.sent) < MESSAGES_MAX:
                self.publish()
        except Exception as error:
            self.error = error


@ternmq_only
class Layout(unittest.TestCase):
    def assert_one_leader_per_shard(self, nodes):
        wait_for(lambda: are_leaders_spread(nodes), "each node to lead its share of the shards", DEADLINE_S)
        self.assertEqual([node.metric("ternmq_shard_sets") for node in nodes], [SHARDS] * 3)
        shards = ask(nodes[0], "GET", "/cluster/shards")[1]["shards"]
        self.assertEqual(len({shard["leader"] for shard in shards}), 3)

    def assert_succeeds(self, done, words):
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn(words, done.stdout + done.stderr)

    def test_a_new_cluster_has_the_configured_replication_factor(self):
        with Cluster(3, {"cluster.store_leaders": SHARDS, "cluster.replication_factor": 2}) as nodes:
            def has_two_replicas_of_each():
                status, answer, _ = ask(nodes[0], "GET", "/cluster/shards")
                return status == 200 and [len(shard["copies"]) for shard in answer["shards"]] == [2] * SHARDS

            wait_for(has_two_replicas_of_each, "two replicas of each shard", DEADLINE_S, 0.1)
            self.assert_one_leader_per_shard(nodes)

    def test_restore_and_offline_recovery_keep_the_data_and_the_layout(self):
        with Cluster(3) as nodes, tempfile.TemporaryDirectory() as folder:
            self.assert_one_leader_per_shard(nodes)
            meters = [Meter(nodes[0]) for _ in range(8)]
            topics = [f"kept/{number}" for number in range(10, 40)]
            for meter in meters:
                meter.publish(nodes[1], 3)
            with RawClient(nodes[2].port, deadline_s=DEADLINE_S) as client:
                for topic in topics:
                    client.publish_acked(topic, b"saved", retain=True)
                backup = os.path.join(folder, "backup")
                self.assert_succeeds(run_ternctl(nodes[0], "backup", backup), "8 sessions with 24 queued messages, 30 retained")
                for topic in topics:
                    client.publish_acked(topic, b"later", retain=True)
            for meter in meters:
                meter.read(nodes[2])
            self.assert_succeeds(run_ternctl(nodes[1], "restore", "--replace", backup), "8 sessions")

            wait_for(lambda: is_replicated(nodes[0]), "every replica to have everything", DEADLINE_S, 0.1)
            for node in nodes:
                node.kill()
            survivor = nodes[2]
            self.assert_succeeds(force_new_cluster(survivor.data_dir, CONFIRM), "queued messages: 24")
            survivor.start().await_ready(DEADLINE_S)
            wait_for(lambda: survivor.metric("ternmq_store_leader") == SHARDS, "the survivor to lead each shard", DEADLINE_S)
            for meter in meters:
                meter.read(survivor)
            with RawClient(survivor.port, deadline_s=DEADLINE_S) as client:
                client.subscribe("kept/#")
                received = [client.expect(PUBLISH) for _ in topics]
            self.assertEqual({packet.topic: packet.payload for packet in received}, dict.fromkeys(topics, b"saved"))

    def test_a_running_cluster_changes_under_load(self):
        with Cluster(3, {"cluster.formats": 9}) as nodes:
            topic = unique("layout")
            alone, group = [unique("alone") for _ in range(4)], [unique("member") for _ in range(4)]
            for name in alone + group:
                client = RawClient(nodes[0].port, client_id=name, props=AWAY)
                client.subscribe(topic if name in alone else f"$share/g/{topic}", qos=2)
                client.disconnect()
            # So many that the index reuses the slots of the old routes while messages are held.
            with RawClient(nodes[0].port, client_id=unique("filler"), props=AWAY, deadline_s=DEADLINE_S) as client:
                for batch in range(30):
                    client.subscribe(*(f"filler/{batch}/{number}" for number in range(100)))

            def reconfigure(node):
                node.stop()
                del node.settings["cluster.formats"]
                node.start().await_ready()

            reconfigure(nodes[0])
            reconfigure(nodes[1])
            self.assertEqual(nodes[0].metric("ternmq_shard_sets"), 1)
            publishers = [Publisher(nodes[0].port, "durable", topic, AWAY), Publisher(nodes[1].port, "ephemeral", topic, None)]
            for publisher in publishers:
                self.addCleanup(publisher.client.close)
                self.addCleanup(publisher.stop.set)
                publisher.start()
            wait_for(lambda: all(len(publisher.sent) > 10 for publisher in publishers), "the load", DEADLINE_S)
            reconfigure(nodes[2])
            self.assert_one_leader_per_shard(nodes)
            for publisher in publishers:
                publisher.stop.set()
                publisher.join(DEADLINE_S)
                self.assertIsNone(publisher.error)
                publisher.publish()
            sent = sorted(publishers[0].sent + publishers[1].sent)

            def read_queue(name):
                queued = ask(nodes[2], "GET", f"/sessions/{part(name)}")[1]["queued"]
                client = RawClient(nodes[2].port, client_id=name, props=AWAY, clean=False, deadline_s=DEADLINE_S)
                self.addCleanup(client.close)
                return receive_qos2(client, queued)

            for name in alone:
                payloads = read_queue(name)
                for publisher in publishers:
                    self.assertEqual([payload for payload in payloads if payload.startswith(publisher.name)], publisher.sent)
            self.assertEqual(sorted(payload for name in group for payload in read_queue(name)), sent)


if __name__ == "__main__":
    main()
