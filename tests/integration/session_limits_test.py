"""Limits of one session: windows, queues, subscriptions."""

import json
import time

from harness import main, ternmq_only
from limit_case import DROPPED, LimitTest
from raw_client import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, unique


@ternmq_only
class Windows(LimitTest):
    def fill(self, topic, count):
        publisher = self.client()
        for number in range(count):
            publisher.publish_acked(topic, str(number))

    def test_receive_maximum_of_the_client_comes_before_max_inflight(self):
        self.start({"mqtt.max_inflight": 4})
        topic = unique("l/window")
        receiver = self.client(props={"receive_maximum": 2})
        receiver.subscribe(topic, qos=1)
        self.fill(topic, 5)
        for number in range(2):
            receiver.expect_publish(str(number))
        self.assertEqual(receiver.ping(), [])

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

    def test_only_drops_that_break_an_acknowledgement_count_as_discarded(self):
        discarded = "ternmq_messages_discarded_total"
        self.start({"mqtt.max_inflight": 1})
        for expiry_s, drops, losses in ((0, 2, 0), (60, 3, 3)):
            client = self.client(props={"session_expiry_interval": expiry_s})
            client.subscribe("t", qos=1)
            with self.counts(discarded, losses, reason="session_ended"), self.counts(DROPPED, drops, reason="session_ended"):
                for _ in range(3):
                    client.publish("t", b"x", qos=1)
                acknowledged = 0
                while acknowledged < 3:
                    acknowledged += client.receive().kind == PUBACK
                self.client(client_id=client.client_id)
        with self.counts(discarded, 1, reason="not_authorized"), self.counts(DROPPED, 2, reason="not_authorized"):
            for version in (5, 4):
                self.client(version=version).publish_acked("$SYS/x", "x")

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

    def test_expired_messages_are_counted(self):
        self.start()
        topic = unique("l/expired")
        client, publisher = self.offline(topic), self.client()
        with self.counts(DROPPED, 3, reason="expired"):
            for _ in range(3):
                publisher.publish_acked(topic, b"short", props={"message_expiry_interval": 1})
            time.sleep(1.5)  # the time is the subject
            self.assertEqual(self.back(client), [])


if __name__ == "__main__":
    main()
