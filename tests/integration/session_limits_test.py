"""Limits of one session: windows, queues, subscriptions."""

import json
import time

from harness import main, ternmq_only
from limit_case import DISCONNECTED, DROPPED, LimitTest
from raw_client import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, unique


@ternmq_only
class Windows(LimitTest):
    def fill(self, topic, count, qos=1):
        publisher = self.client()
        for number in range(count):
            publisher.publish_acked(topic, str(number), qos=qos)

    def test_max_inflight_bounds_what_is_sent_unacknowledged(self):
        self.start({"mqtt.max_inflight": 4})
        for version in (4, 5):
            for qos in (1, 2):
                topic = unique("l/inflight")
                receiver = self.client(version)
                receiver.subscribe(topic, qos=qos)
                self.fill(topic, 10, qos)
                sent = [receiver.expect_publish(str(number)) for number in range(4)]
                self.assertEqual(receiver.ping(), [])
                if qos == 1:
                    receiver.ack(PUBACK, sent[1].packet_id)  # any one makes room for one
                else:
                    receiver.ack(PUBREC, sent[0].packet_id)
                    receiver.expect(PUBREL)
                    self.assertEqual(receiver.ping(), [], "PUBREC alone makes no room")
                    receiver.ack(PUBCOMP, sent[0].packet_id)
                receiver.expect_publish("4")
                self.assertEqual(receiver.ping(), [])

    def test_receive_maximum_of_the_client_comes_before_max_inflight(self):
        self.start({"mqtt.max_inflight": 4})
        topic = unique("l/window")
        receiver = self.client(props={"receive_maximum": 2})
        receiver.subscribe(topic, qos=1)
        self.fill(topic, 5)
        for number in range(2):
            receiver.expect_publish(str(number))
        self.assertEqual(receiver.ping(), [])

    def test_receive_maximum_towards_the_broker(self):
        self.start({"mqtt.receive_maximum": 5})
        sender = self.client()
        self.assertEqual(sender.connack.properties["receive_maximum"], 5)
        topic = unique("l/receive")
        for number in range(1, 6):
            sender.publish(topic, b"x", 2, number)
        for number in range(1, 6):
            sender.expect(PUBREC, packet_id=number)
        sender.ack(PUBREL, 1)
        sender.expect(PUBCOMP, packet_id=1)
        sender.publish(topic, b"x", 2, 6)  # five again: allowed
        sender.expect(PUBREC, packet_id=6)
        with self.counts(DISCONNECTED, 1):
            sender.publish(topic, b"x", 2, 7)
            sender.expect_closed(0x93)

    def test_older_clients_know_no_receive_maximum_and_are_held_back_not_closed(self):
        self.start({"mqtt.receive_maximum": 5})
        sender = self.client(4)
        for number in range(1, 101):
            sender.publish(unique("l/old"), b"x", 2, number)
        for number in range(1, 101):
            sender.expect(PUBREC, packet_id=number)
        for number in range(1, 101):
            sender.ack(PUBREL, number)
            sender.expect(PUBCOMP, packet_id=number)

    def test_client_that_acknowledges_nothing_is_closed_after_progress_timeout(self):
        self.start({"mqtt.progress_timeout": "1s", "mqtt.max_inflight": 2})
        topic = unique("l/progress")
        stuck, healthy = self.client(), self.client()
        for receiver in (stuck, healthy):
            receiver.subscribe(topic, qos=1)
        with self.counts(DISCONNECTED, 1):
            self.fill(topic, 3)
            for number in range(3):
                healthy.ack(PUBACK, healthy.expect_publish(str(number)).packet_id)
            begin = time.monotonic()
            stuck.expect_closed(deadline_s=6)
            self.assertGreater(time.monotonic() - begin, 0.7)
            self.fill(topic, 1)
        healthy.expect_publish("0")
        self.assertEqual(healthy.ping(), [])


@ternmq_only
class Queues(LimitTest):
    def offline(self, topic, qos=1):
        client = self.client(clean=False, props={"session_expiry_interval": 60})
        client.subscribe(topic, qos=qos)
        client.disconnect()
        return client

    def back(self, client):
        again = self.client(client_id=client.client_id, clean=False,
                            props={"session_expiry_interval": 60, "receive_maximum": 1000})
        self.assertTrue(again.connack.session_present)
        return [got.payload.decode() for got in again.drain() if got.kind == PUBLISH]

    def test_full_queue_rejects_the_newest(self):
        self.start({"mqtt.max_queued_messages": 10, "mqtt.queue_full": "reject_newest"})
        topic = unique("l/newest")
        client, publisher = self.offline(topic), self.client()
        with self.counts(DROPPED, 15, reason="queue_full"):
            for number in range(25):
                publisher.publish_acked(topic, str(number))  # never pushed back: its own session pays
        self.assertEqual(self.broker.metric("ternmq_queued_messages"), 10)
        self.assertEqual(self.back(client), [str(number) for number in range(10)])

    def test_full_queue_drops_the_oldest(self):
        self.start({"mqtt.max_queued_messages": 10, "mqtt.queue_full": "drop_oldest"})
        topic = unique("l/oldest")
        client, publisher = self.offline(topic), self.client()
        with self.counts(DROPPED, 15, reason="queue_full"):
            for number in range(25):
                publisher.publish_acked(topic, str(number), qos=1 + number % 2)
        self.assertEqual(self.broker.metric("ternmq_queued_messages"), 10)
        self.assertEqual(self.back(client), [str(number) for number in range(15, 25)])

    def test_drops_at_a_full_queue_are_logged_and_shown(self):
        self.start({"mqtt.max_queued_messages": 5, "mqtt.max_inflight": 3})
        topic = unique("l/logged")
        durable, ephemeral, publisher = self.offline(topic), self.client(), self.client()
        ephemeral.subscribe(topic, qos=1)
        with self.counts(DROPPED, 35 + 32, reason="queue_full"):
            for number in range(40):
                publisher.publish_acked(topic, str(number))
        lines = self.broker.await_lines("queue_full", 2)
        for client, route, dropped in ((durable, "sessions", 35), (ephemeral, "clients", 32)):
            self.assertIn(sum(client.client_id in line for line in lines), range(1, 4), "rate-limited")
            shown = json.loads(self.broker.get(f"/api/v1/{route}/{client.client_id}")[1])
            self.assertEqual(int(shown["dropped"]), dropped)

    def test_other_limits_are_logged(self):
        self.start({"mqtt.max_subscriptions": 1, "mqtt.retain_max_messages": 1})
        for expiry_s in (0, 60):
            topic = unique("l/other")
            client = self.client(props={"session_expiry_interval": expiry_s, "maximum_packet_size": 200})
            client.subscribe(topic, "one/too/many", qos=1)
            self.client().publish_acked(topic, "x" * 300)
            for words in ("mqtt.max_subscriptions", "too_large"):
                self.assertIn(client.client_id, self.broker.await_lines(words, 2 if expiry_s else 1)[-1])
        for topic in ("first", "second"):
            client.publish(topic, b"x", qos=1, retain=True)
        self.broker.await_lines("mqtt.retain_max_messages")

    def test_queue_of_a_connected_client_is_bounded_too(self):
        for policy, rest in (("reject_newest", range(3, 8)), ("drop_oldest", range(15, 20))):
            self.start({"mqtt.max_queued_messages": 5, "mqtt.queue_full": policy, "mqtt.max_inflight": 3})
            topic = unique("l/online")
            receiver, publisher = self.client(), self.client()
            receiver.subscribe(topic, qos=1)
            with self.counts(DROPPED, 12, reason="queue_full"):
                for number in range(20):
                    publisher.publish_acked(topic, str(number))
            got = [receiver.expect_publish(str(number)) for number in range(3)]
            for number in rest:
                receiver.ack(PUBACK, got.pop(0).packet_id)
                got.append(receiver.expect_publish(str(number)))
            for one in got:
                receiver.ack(PUBACK, one.packet_id)
            self.assertEqual(receiver.ping(), [])
            self.broker.stop()

    def test_queue_is_bounded_by_bytes(self):
        self.start({"mqtt.max_queued_bytes": "64KiB", "mqtt.max_packet_size": "16KiB"})
        topic = unique("l/bytes")
        client, publisher = self.offline(topic), self.client()
        for number in range(30):
            publisher.publish_acked(topic, str(number).encode().ljust(8192))
        kept = [body.strip() for body in self.back(client)]
        self.assertEqual(kept, [str(number) for number in range(len(kept))])
        self.assertIn(len(kept), (6, 7, 8))  # headers count, too
        self.assertEqual(self.broker.metric(DROPPED, reason="queue_full"), 30 - len(kept))

    def test_expired_messages_are_counted(self):
        self.start()
        topic = unique("l/expired")
        client, publisher = self.offline(topic), self.client()
        with self.counts(DROPPED, 3, reason="expired"):
            for _ in range(3):
                publisher.publish_acked(topic, b"short", props={"message_expiry_interval": 1})
            time.sleep(1.5)  # the time is the subject
            self.assertEqual(self.back(client), [])

    def test_subscriptions_of_one_session(self):
        self.start({"mqtt.max_subscriptions": 5})
        for version, refusal in ((4, 0x80), (5, 0x97)):
            for durable in (False, True):
                options = {"clean": not durable}
                if durable and version == 5:
                    options["props"] = {"session_expiry_interval": 60}
                client = self.client(version, **options)
                stem = unique("l/subscriptions")
                for number in range(5):
                    self.assertEqual(client.subscribe(f"{stem}/{number}", qos=1).reasons, [1])
                self.assertEqual(client.subscribe(f"{stem}/5", qos=1).reasons, [refusal])
                self.assertEqual(client.subscribe(f"{stem}/4", qos=0).reasons, [0], "a replacement is no new one")
                client.unsubscribe(f"{stem}/0")
                self.assertEqual(client.subscribe(f"{stem}/5", qos=1).reasons, [1])
                client.disconnect()
        self.assertEqual(self.broker.metric("ternmq_subscriptions"), 10)  # of the two durable sessions


if __name__ == "__main__":
    main()
