"""Limits of what one packet may hold: its size, its topic, QoS, aliases, and what is retained."""

import contextlib

from harness import main, ternmq_only
from limit_case import DISCONNECTED, DROPPED, LimitTest
from raw_client import CONNACK, PUBLISH, Closed, RawClient, connect_packet, unique


@ternmq_only
class PacketSize(LimitTest):
    def test_message_above_the_clients_own_maximum_is_dropped_for_it_alone(self):
        self.start()
        topic = unique("l/own")
        small, big = self.client(props={"maximum_packet_size": 1000}), self.client()
        for receiver in (small, big):
            receiver.subscribe(topic, qos=1)
        publisher = self.client()
        with self.counts(DROPPED, 1, reason="too_large"):
            publisher.publish_acked(topic, b"x" * 1000)
        publisher.publish_acked(topic, b"fits")
        self.assertEqual(len(big.expect(PUBLISH).payload), 1000)
        big.expect_publish(b"fits")
        small.expect_publish(b"fits")

    def test_durable_session_skips_what_its_client_cannot_take(self):
        self.start()
        topic, client_id = unique("l/own"), unique()
        options = {"client_id": client_id, "clean": False,
                   "props": {"session_expiry_interval": 60, "maximum_packet_size": 1000}}
        client = self.client(**options)
        client.subscribe(topic, qos=1)
        client.disconnect()
        publisher = self.client()
        publisher.publish_acked(topic, b"x" * 1000)
        publisher.publish_acked(topic, b"fits")
        again = self.client(**options)
        again.expect_publish(b"fits")


@ternmq_only
class Topics(LimitTest):
    def test_topic_alias_maximum(self):
        self.start({"mqtt.topic_alias_maximum": 4})
        topic = unique("l/alias")
        receiver = self.client()
        receiver.subscribe(topic)
        sender = self.client()
        self.assertEqual(sender.connack.properties["topic_alias_maximum"], 4)
        sender.publish(topic, b"set", props={"topic_alias": 4})
        sender.publish("", b"used", props={"topic_alias": 4})
        receiver.expect_publish(b"set")
        receiver.expect_publish(b"used", topic=topic)
        for alias in (5, 0):
            sender = self.client()
            with self.counts(DISCONNECTED, 1):
                sender.publish(topic, b"refused", props={"topic_alias": alias})
                sender.expect_closed(0x94)
        self.assertEqual(receiver.ping(), [])

    def test_no_topic_alias_at_all(self):
        self.start({"mqtt.topic_alias_maximum": 0})
        sender = self.client()
        self.assertEqual(sender.connack.properties.get("topic_alias_maximum", 0), 0)
        sender.publish("l/alias", b"refused", props={"topic_alias": 1})
        sender.expect_closed(0x94)

    def test_aliases_of_the_broker_stay_within_what_the_client_takes(self):
        self.start()
        stem = unique("l/broker-alias")
        receiver = self.client(props={"topic_alias_maximum": 3})
        receiver.subscribe(f"{stem}/#")
        sender, aliases = self.client(), {}
        for number in range(50):
            sender.publish(f"{stem}/{number % 5}", str(number))
        for number in range(50):
            got = receiver.expect_publish(str(number))
            alias = got.properties.get("topic_alias")
            if alias is not None:
                self.assertIn(alias, (1, 2, 3))
                if got.topic:
                    aliases[alias] = got.topic
            self.assertEqual(got.topic or aliases[alias], f"{stem}/{number % 5}")
        plain = self.client()  # takes no alias
        plain.subscribe(f"{stem}/#")
        for number in range(20):
            sender.publish(f"{stem}/0", str(number))
            self.assertNotIn("topic_alias", plain.expect_publish(str(number)).properties)

    def test_max_qos(self):
        self.start({"mqtt.max_qos": 1})
        topic = unique("l/qos")
        receiver = self.client()
        self.assertEqual(receiver.connack.properties["maximum_qos"], 1)
        self.assertEqual(receiver.subscribe(topic, qos=2).reasons, [1])
        sender = self.client()
        sender.publish_acked(topic, b"one", qos=1)
        receiver.expect_publish(b"one", qos=1)
        sender.publish(topic, b"two", 2)
        sender.expect_closed(0x9B)
        refused = self.client(connect=False)
        refused.send(connect_packet(unique(), 5, will={"topic": topic, "qos": 2}))
        self.assertEqual(refused.expect(CONNACK).reason, 0x9B)


@ternmq_only
class Retained(LimitTest):
    def test_retain_not_available(self):
        self.start({"mqtt.retain_available": False})
        topic = unique("l/retain")
        receiver, sender = self.client(), self.client()
        self.assertEqual(sender.connack.properties["retain_available"], 0)
        receiver.subscribe(topic)
        sender.publish(topic, b"plain")
        receiver.expect_publish(b"plain")
        sender.publish(topic, b"kept", retain=True)
        sender.expect_closed(0x9A)
        refused = self.client(connect=False)
        refused.send(connect_packet(unique(), 5, will={"topic": topic, "retain": True}))
        self.assertEqual(refused.expect(CONNACK).reason, 0x9A)
        with contextlib.suppress(OSError, Closed):
            old = self.client(4)
            old.publish(topic, b"kept", retain=True)
            old.ping()
        late = self.client()
        late.subscribe(topic)
        self.assertEqual(late.ping(), [])
        self.assertEqual(self.broker.metric("ternmq_retained_messages"), 0)

    def test_above_a_lowered_limit_retained_messages_stay_and_can_be_replaced(self):
        broker = self.start()
        with RawClient(broker.port) as sender:
            for number in range(4):
                sender.publish_acked(f"over/{number}", b"x" * 8192, retain=True)
        broker.stop()
        broker.settings["mqtt.retain_max_bytes"] = "16KiB"
        broker.start_again().await_ready()
        written = {"over/0": b"y" * 8192, "over/1": b"y", "over/2": b"y" * 8193, "over/new": b"y"}
        with RawClient(broker.port) as client:
            reasons = [client.publish_acked(*each, retain=True).reason for each in written.items()]
            self.assertEqual(reasons, [0x10, 0x10, 0x97, 0x97])
            client.subscribe("over/+")
            kept = [client.expect_publish() for _ in range(4)]
        self.assertEqual({got.topic: got.payload for got in kept},
                         {"over/0": b"y" * 8192, "over/1": b"y", "over/2": b"x" * 8192, "over/3": b"x" * 8192})


if __name__ == "__main__":
    main()
