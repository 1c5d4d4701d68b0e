"""A device that fills up while the broker runs: new messages are refused and the reason is said, what
was acknowledged stays, and it goes on by itself when there is room."""

import os
import time

from device import Device
from harness import OwnBrokerTest, main, ternmq_only, wait_for
from lost_quorum_test import run_ternctl
from problems_test import await_problems
from raw_client import PUBACK, PUBLISH, Closed, RawClient, unique
from support.cluster import Cluster
from support.seed import RANDOM

MIB = 1 << 20
QUOTA_EXCEEDED = 0x97


@ternmq_only
class FullDiskTest(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.device = Device(self, "160m")
        self.settings = {"storage.free_bytes_min": 40 * MIB, "storage.segment_bytes": 16 * MIB}

    def begin(self):
        return self.start(settings=self.settings, data_dir=os.path.join(self.device.path, "data"))

    def fill(self, broker):
        self.device.fill(leave=20 * MIB)
        wait_for(lambda: broker.metric("ternmq_disk_full") == 1, "the broker to notice that its device is full")

    def give_back(self, broker):
        self.device.give_back()
        wait_for(lambda: broker.metric("ternmq_disk_full") == 0, "the broker to notice that there is room")

    def test_refuses_says_why_loses_nothing_and_goes_on(self):
        broker = self.begin()
        topic, client_id = unique("full/topic"), unique()
        durable = {"clean": False, "props": {"session_expiry_interval": 600}}
        subscriber = RawClient(broker.port, 5, client_id, **durable)
        subscriber.subscribe(topic, qos=1)
        subscriber.disconnect()
        publisher = RawClient(broker.port, 5, unique())
        for number in range(50):
            publisher.publish_acked(topic, f"before {number}")

        self.fill(broker)
        publisher.publish(topic, "refused", qos=1, packet_id=700)
        answer = publisher.expect(PUBACK)
        self.assertEqual((answer.packet_id, answer.reason), (700, QUOTA_EXCEEDED))
        old = RawClient(broker.port, 4, unique())
        old.publish(topic, "refused too", qos=1, packet_id=1)
        with self.assertRaises(Closed):
            old.receive()
        self.assertEqual(publisher.ping(), [], "the connection goes on")
        status, reason = broker.get("/readyz")
        self.assertEqual(status, 503)
        self.assertIn("full", reason)
        broker.await_lines("disk full: rejecting QoS 1 and 2 publishes")
        self.assertEqual(broker.metric("ternmq_messages_dropped_total", reason="disk_full"), 2)

        self.give_back(broker)
        publisher.publish_acked(topic, "after")
        self.assertEqual(broker.get("/readyz")[0], 200)
        broker.kill()
        broker = self.begin()
        subscriber = RawClient(broker.port, 5, client_id, **durable)
        for payload in [f"before {number}" for number in range(50)] + ["after"]:
            got = subscriber.expect_publish(payload)
            subscriber.ack(PUBACK, got.packet_id)
        self.assertEqual(subscriber.ping(), [])
        broker.stop()

    def test_a_subscriber_of_mqtt_3_that_also_publishes_drains_its_queue(self):
        broker = self.begin()
        subscriber = RawClient(broker.port, 4, "reader", clean=False)
        subscriber.subscribe("t", qos=1)
        subscriber.disconnect()
        with RawClient(broker.port) as publisher:
            for number in range(5):
                publisher.publish_acked("t", str(number))
        self.fill(broker)
        with RawClient(broker.port, 4, "reader", clean=False, deadline_s=20) as subscriber:
            deliveries = [subscriber.expect_publish(str(number)) for number in range(5)]
            subscriber.publish("t", "refused", qos=1)
            for delivery in deliveries[:4]:
                subscriber.ack(PUBACK, delivery.packet_id)
            self.assertEqual(subscriber.ping(), [])
            self.give_back(broker)
            subscriber.publish("t", "must not overtake it", qos=1)
            # It still holds a delivery, so the close waits for one of its packets. No PUBACK may come first.
            with self.assertRaises(Closed):
                deadline = time.monotonic() + 20
                while time.monotonic() < deadline:
                    self.assertEqual(subscriber.ping(), [])
                    time.sleep(0.25)
        with RawClient(broker.port, 4, "reader", clean=False) as subscriber:
            subscriber.expect_publish("4")
            self.assertEqual(subscriber.ping(), [])

    def test_a_device_that_fills_up_to_the_last_byte(self):
        """The journal finds no room for its next segment: what was not acknowledged waits, what was is there,
        and with room all goes on."""
        self.settings["storage.free_bytes_min"] = 0
        broker = self.begin()
        topic, client_id = unique("full/topic"), unique()
        durable = {"clean": False, "props": {"session_expiry_interval": 600}}
        subscriber = RawClient(broker.port, 5, client_id, **durable)
        subscriber.subscribe(topic, qos=1)
        subscriber.disconnect()
        publisher = RawClient(broker.port, 5, unique(), deadline_s=1)
        self.device.fill(leave=0)
        body = b"x" * (256 << 10)
        acknowledged, refused = 0, 0
        for number in range(400):
            packet_id = publisher.publish(topic, str(number).encode() + b" " + body, qos=1)
            try:
                answer = publisher.expect(PUBACK, packet_id=packet_id)
            except AssertionError:
                break  # it waits in the broker
            if answer.reason >= 0x80:
                refused += 1
                break
            acknowledged += 1
        else:
            self.fail("the journal never found its device full")
        wait_for(lambda: broker.metric("ternmq_journal_full") == 1, "the journal to be full")
        broker.await_lines("the journal's disk is full")
        self.assertEqual(broker.get("/readyz")[0], 503)
        self.device.give_back()
        wait_for(lambda: broker.metric("ternmq_journal_full") == 0, "the journal to go on")
        wait_for(lambda: broker.get("/readyz")[0] == 200, "the broker to be ready again")
        other = RawClient(broker.port, 5, unique())
        other.publish_acked(topic, "after")
        broker.kill()
        broker = self.begin()
        subscriber = RawClient(broker.port, 5, client_id, **durable)
        for number in range(acknowledged):
            got = subscriber.expect(PUBLISH)
            self.assertEqual(got.payload.split()[0], str(number).encode())
            subscriber.ack(PUBACK, got.packet_id)
        rest = []
        while not rest or rest[-1] != b"after":
            got = subscriber.expect(PUBLISH)
            subscriber.ack(PUBACK, got.packet_id)
            rest.append(got.payload.split()[0])
        self.assertLessEqual(len(rest), 2, "one message waited for room")
        broker.stop(deadline_s=30)


@ternmq_only
class FreeingSpaceTest(OwnBrokerTest):
    """The broker's own data fills the disk, and only the means of the runbook free it."""

    SETTINGS = {"storage.free_bytes_min": "16MiB", "storage.checkpoint_interval": "1d", "cluster.shards": 2}
    PAYLOAD = RANDOM.randbytes(200_000)

    def make_data_dir(self):
        self.device = Device(self, "180m")
        self.device.fill(leave=72 * MIB)
        return os.path.join(self.device.path, "data")

    def start_node(self):
        self.nodes = [self.start(self.SETTINGS, data_dir=self.make_data_dir())]

    def ternctl(self, line):
        done = run_ternctl(self.nodes[0], *line.split())
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def connect(self, client_id=None, node=None):
        props = {"session_expiry_interval": 600 if client_id else 0}
        return self.enterContext(RawClient((node or self.nodes[0]).port, 5, client_id or unique(), clean=False, props=props))

    def subscribe_and_leave(self, client_id, topic_filter="t/#"):
        client = self.connect(client_id)
        client.subscribe(topic_filter, qos=1)
        client.disconnect()

    def fill(self, prefix="t", **options):
        """Publishes until every node has rejected for longer than a checkpoint takes. Returns the accepted topics."""
        clients, topics = [self.connect(node=node) for node in self.nodes], []
        accepted_at = time.monotonic()
        while time.monotonic() < accepted_at + 2.5:
            self.assertLess(len(topics), 400, "the disk does not fill")
            topic = f"{prefix}/{len(topics)}"
            if any(client.publish_acked(topic, self.PAYLOAD, **options).reason != QUOTA_EXCEEDED for client in clients):
                topics.append(topic)
                accepted_at = time.monotonic()
            else:
                time.sleep(0.1)
        return topics

    def await_space(self):
        for node in self.nodes:
            client = self.connect(node=node)
            wait_for(lambda: client.publish_acked("other", "x").reason < 0x80, "an accepted publish", 60, 0.2)

    def test_a_subscriber_returns_to_three_full_nodes(self):
        cluster = Cluster(3, self.SETTINGS)
        for node in cluster:
            node.data_dir = self.make_data_dir()
        self.nodes = self.enterContext(cluster)
        self.subscribe_and_leave("reader")
        topics = self.fill()
        self.assertGreater(len(topics), 30)
        self.assertEqual([node.get("/readyz")[0] for node in self.nodes], [200] * 3, "a load balancer lets it in")
        reader = self.connect("reader")
        for topic in topics:
            reader.ack(PUBACK, reader.expect_publish(self.PAYLOAD, topic=topic).packet_id)
        self.await_space()

    def test_the_smallest_disk_limits_the_cluster_unless_other_files_fill_it(self):
        cluster = Cluster(3, {**self.SETTINGS, "storage.checkpoint_interval": "1s"})
        device = Device(self, "128m")
        cluster[2].data_dir = os.path.join(device.path, "data")
        self.nodes = self.enterContext(cluster)
        client = self.connect()
        self.subscribe_and_leave("reader")
        device.fill(leave=12 * MIB)
        await_problems(self.nodes[0], {("disk_full", cluster[2].settings["node.name"])})
        self.assertEqual(client.publish_acked("t", "x").reason, 0)
        device.give_back()
        self.await_space()

        self.fill()
        self.nodes[0].await_lines("the disk of a peer is full")
        self.assertEqual([node.metric("ternmq_peer_disk_full") for node in self.nodes], [1, 1, 0])
        wait_for(lambda: "so all nodes reject" in run_ternctl(self.nodes[0], "health").stdout, "the problem", 20, 0.5)
        self.assertIn("the disk of another node is full", self.ternctl("explain --topic t/1 --qos 1"))
        self.ternctl("sessions delete reader")
        self.await_space()

        self.subscribe_and_leave("reader")
        self.fill()
        cluster[2].kill()
        self.nodes = [cluster[0], cluster[1]]
        self.await_space()

    def test_a_burst_to_every_shard_stops_before_the_reserve(self):
        self.burst_to_every_shard(publishers=1)

    def test_a_burst_of_many_publishers_stops_before_the_reserve(self):
        self.burst_to_every_shard(publishers=40)

    def burst_to_every_shard(self, publishers):
        settings = {**self.SETTINGS, "cluster.shards": 16, "mqtt.max_packet_size": "16MiB"}
        self.nodes = [self.start(settings, data_dir=self.make_data_dir())]
        self.device.give_back()
        readers = [f"reader{number}" for number in range(32)]
        for reader in readers:
            self.subscribe_and_leave(reader)
        client = self.enterContext(RawClient(self.nodes[0].port, deadline_s=60))
        large = RANDOM.randbytes(8 * MIB)
        self.assertEqual([client.publish_acked(topic, large).reason for topic in ("t", "other")], [QUOTA_EXCEEDED, 0x10])
        senders = [self.enterContext(RawClient(self.nodes[0].port, deadline_s=60)) for _ in range(publishers)] * (40 // publishers)
        for sender in senders:
            sender.publish("t", large[:MIB // 2], qos=1)
        self.assertEqual({sender.expect(PUBACK).reason for sender in senders}, {0, QUOTA_EXCEEDED})
        for reader in readers:
            self.ternctl(f"sessions delete {reader}")
        self.await_space()

    def return_after_writes(self, shards):
        """Restarts the last node, whose disk has no room for both its old data and the new. Returns the sessions."""
        cluster = Cluster(3, {**self.SETTINGS, "cluster.shards": shards, "storage.checkpoint_interval": "1s"})
        for node in cluster:
            node.data_dir = os.path.join(Device(self, "256m").path, "data")
        self.nodes = self.enterContext(cluster)
        readers = [f"reader{number}" for number in range(32)]
        for reader in readers:
            self.subscribe_and_leave(reader, reader)
        client = self.connect()
        for number in range(22 * len(readers)):
            if number == 17 * len(readers):
                self.nodes[2].stop()
            wait_for(lambda: client.publish_acked(readers[number % len(readers)], self.PAYLOAD).reason == 0, "room", 60)
        self.nodes[2].start_again()
        return readers

    def test_snapshots_free_what_they_replace(self):
        self.return_after_writes(shards=8)
        self.nodes[2].await_ready(120)
        self.assertGreater(self.nodes[2].metric("ternmq_snapshot_bytes_total", direction="in"), 100 * MIB)
        self.await_space()

    def test_a_snapshot_that_cannot_fit_is_listed_until_data_is_deleted(self):
        readers = self.return_after_writes(shards=1)
        wait_for(lambda: "discarded an incoming snapshot" in self.nodes[2].log(), "the snapshot to fail", 60, 0.2)
        await_problems(self.nodes[0], {("under_replicated", self.nodes[2].settings["node.name"])})
        self.assertGreater(self.nodes[2].metric("ternmq_under_replicated_shards"), 0)
        drain = run_ternctl(self.nodes[0], "cluster", "drain", self.nodes[1].settings["node.name"])
        self.assertEqual(drain.returncode, 1)
        self.assertIn("is catching up", drain.stderr)
        for reader in readers:
            self.ternctl(f"sessions delete {reader}")
        self.nodes[2].await_ready(120)
        self.await_space()

    def test_a_session_is_deleted_after_a_crash(self):
        self.start_node()
        self.subscribe_and_leave("reader")
        self.fill()
        self.nodes[0].kill()
        self.nodes[0].start_again().await_ready()
        self.fill()
        self.assertIn("reader", self.ternctl("sessions list --sort queued --limit 10"))
        self.assertIn("is full, so only QoS 0 is accepted", self.ternctl("explain --topic t/1 --qos 1"))
        self.ternctl("sessions delete reader")
        self.await_space()

    def test_a_node_restarts_on_a_disk_without_a_free_byte(self):
        cluster = Cluster(1, self.SETTINGS)
        cluster[0].data_dir = self.make_data_dir()
        self.nodes = self.enterContext(cluster)
        self.subscribe_and_leave("reader")
        topics = self.fill()
        self.nodes[0].kill()
        self.device.fill(leave=0)
        self.nodes[0].start_again().await_ready()
        self.connect("reader").expect_publish(self.PAYLOAD, topic=topics[0])
        self.ternctl("sessions delete reader")
        self.await_space()

    def test_retained_messages_are_deleted_while_others_arrive_with_qos_0(self):
        self.start_node()
        topics = self.fill(retain=True)
        client = self.connect()
        for topic in topics:
            client.publish(f"late/{topic}", self.PAYLOAD, retain=True)
        wait_for(lambda: self.nodes[0].metric("ternmq_retained_deferred") >= len(topics), "the values to stay in memory")
        self.ternctl(f"retained delete {topics.pop()}")
        for topic in topics:
            client.publish(f"late/{topic}", retain=True)
            self.assertLess(client.publish_acked(topic, retain=True).reason, 0x80)
        self.await_space()

    def test_deferred_retained_messages_stop_before_the_reserve(self):
        self.nodes = [self.start({**self.SETTINGS, "cluster.shards": 16}, data_dir=self.make_data_dir())]
        self.subscribe_and_leave("reader")
        self.fill()
        client, topics = self.connect(), []

        # A late compaction may still free some space, so the first values can be stored.
        while self.nodes[0].metric("ternmq_retained_deferred") < 500:
            self.assertLess(len(topics), 900, "the values do not stay in memory")
            for _ in range(10):
                topics.append(f"late/{len(topics)}")
                client.publish(topics[-1], self.PAYLOAD, retain=True)
                client.ping()
            time.sleep(0.5 if len(topics) >= 500 else 0)
        deferred = self.nodes[0].metric("ternmq_retained_deferred")
        self.ternctl("sessions delete reader")
        wait_for(lambda: self.nodes[0].metric("ternmq_retained_deferred") < deferred, "some values to be stored", 60)
        wait_for(lambda: self.nodes[0].metric("ternmq_disk_full") == 1, "them to fill the disk", 60)
        for topic in topics:
            self.assertLess(client.publish_acked(topic, retain=True).reason, 0x80)
        self.await_space()

    def test_a_stream_is_deleted_and_a_queue_is_purged(self):
        self.start_node()
        for add, prefix, remove in (("stream add s s/# --max-bytes 40MiB", "s", "stream delete s"),
                                    ("queue add q q/# --max-bytes 40MiB", "q", "queue purge q")):
            with self.subTest(remove):
                self.ternctl(add)
                self.fill(prefix)
                self.ternctl(remove)
                self.await_space()

    def test_a_tenant_is_deleted(self):
        settings = {**self.SETTINGS, "tenancy.auto_create": True}
        self.nodes = [self.start(settings, listener={"tenant": "acme"}, data_dir=self.make_data_dir())]
        self.subscribe_and_leave("reader")
        self.fill()
        self.ternctl("tenant delete acme")
        wait_for(lambda: "acme" not in self.ternctl("tenant list"), "the tenant to be gone", 60, 0.5)
        self.await_space()

    def test_streams_must_fit_the_disk(self):
        self.start_node()
        self.device.give_back()
        refused = run_ternctl(self.nodes[0], *"stream add s t/# --max-bytes 120MiB".split())
        self.assertIn("is 53 MiB after its journal and reserve", refused.stderr)
        self.device.remount("size=1g")
        self.ternctl("stream add s t/# --max-bytes 120MiB")
        self.nodes[0].stop()
        self.device.remount("size=180m")
        self.nodes[0].start_again().await_ready()
        await_problems(self.nodes[0], {("streams_exceed_disk", "test-node")})
        self.ternctl("stream set s --max-bytes 53MiB")
        client = self.connect()
        for number in range(750):
            self.assertEqual(client.publish_acked(f"t/{number}", self.PAYLOAD).reason, 0)
        await_problems(self.nodes[0], (), {("streams_exceed_disk", "test-node")})


if __name__ == "__main__":
    main()
