"""A device that fills up while the broker runs: new messages are refused and the reason is said, what
was acknowledged stays, and it goes on by itself when there is room."""

import os

from device import Device
from harness import OwnBrokerTest, main, ternmq_only, wait_for
from raw_client import PUBACK, PUBLISH, Closed, RawClient, unique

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


if __name__ == "__main__":
    main()
