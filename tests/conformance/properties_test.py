#!/usr/bin/python3
"""Properties of application messages and topic aliases: what is passed on, changed, refused (3.3.2.3)."""

import time

import wire
import harness
from harness import shows, mosquitto_deviates


class PassedOn(harness.Case):
    @shows(v5="3.3.2-4 3.3.2-15 3.3.2-16 3.3.2-20")
    def every_property_arrives_unchanged(self, v):
        client, publisher = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), 2))
        sets = [{"payload_format": 0}, {"payload_format": 1}, {"content_type": "text/plain; ä"}, {"content_type": ""},
                {"response_topic": "a/b c/ä"}, {"correlation_data": bytes(range(256))}, {"correlation_data": b""},
                {"payload_format": 1, "content_type": "c", "response_topic": "r", "correlation_data": b"\0"}, {}]
        for qos in (0, 1, 2):
            for props in sets:
                publisher.publish(self.topic(), "x", qos, props=props)
                packet = client.message(qos=qos)
                self.assertEqual(dict(packet.props), props)

    @shows(v5="3.3.2-17 3.3.2-18")
    def user_properties_arrive_in_order_with_repetitions(self, v):
        client, publisher = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), 1))
        pairs = [("b", "1"), ("a", "2"), ("b", "1"), ("", ""), ("ä", "🙂"), ("a", "0"), ("x" * 300, "y" * 300)]
        publisher.publish(self.topic(), "x", 1, props=[("user_property", pair) for pair in pairs])
        self.assertEqual(client.message().all("user_property"), pairs)

    @shows(v5="3.3.2-17 3.3.2-18 3.3.2-4")
    def queued_retained_and_forwarded_copies_are_alike(self, v):
        client_id, live, publisher = self.name(), self.connect(v), self.connect(v)
        away = self.durable(v, client_id)
        for client in (away, live):
            client.subscribe((self.topic(), 1))
        away.disconnect()
        props = [("payload_format", 1), ("user_property", ("k", "1")), ("content_type", "c"), ("user_property", ("j", "2"))]
        publisher.publish(self.topic(), "x", 1, retain=True, props=props)
        away, late = self.durable(v, client_id), self.connect(v)
        late.subscribe((self.topic(), 1))
        for client in (live, away, late):
            packet = client.message(payload=b"x")
            self.assertEqual(packet.all("user_property"), [("k", "1"), ("j", "2")])
            self.assertEqual((packet.prop("payload_format"), packet.prop("content_type")), (1, "c"))

    @shows(v5="1.5.7-1 2.2.2-1")
    def strings_of_pairs_must_be_utf8(self, v):
        for pair in ((b"\xff", b"v"), (b"k", b"\xed\xa0\x80"), (b"a\0", b"v"), (b"k", b"\xc0\x80")):
            client = self.connect(v)
            client.send(wire.publish(v, self.topic(), "x", 1, packet_id=1, props=[("user_property", pair)]))
            client.expect_error(0x81)

    @shows(v5="2.2.2-1")
    def a_packet_without_properties_says_length_0(self, v):
        """The server's own packets are parsed as such; a client packet that leaves the length out is malformed."""
        client = self.connect(v)
        client.subscribe(self.topic())
        client.publish(self.topic(), "", 0)
        self.assertEqual(client.message(payload=b"").props, [])
        client.send(wire.packet("PUBLISH", 0, wire.string(self.topic())))
        client.expect_error(0x81)

    @shows(v5="3.3.2-13 3.3.2-19")
    def response_topic_and_content_type_must_be_utf8(self, v):
        for name in ("response_topic", "content_type"):
            for value in (b"\xff", b"\xed\xbf\xbf", b"a\0"):
                client = self.connect(v)
                client.send(wire.publish(v, self.topic(), "x", 1, packet_id=1, props=[(name, value)]))
                client.expect_error(0x81)

    @shows(v5="3.3.2-14")
    @mosquitto_deviates("tolerates them")
    def response_topic_must_not_have_wildcards(self, v):
        for topic in ("#", "a/+", "a/#", "+"):
            client = self.connect(v)
            client.send(wire.publish(v, self.topic(), "x", 1, packet_id=1, props={"response_topic": topic}))
            client.expect_error(0x82, 0x81, 0x90)

    @shows(v5="")
    def a_3_1_1_subscriber_gets_the_plain_message(self, v):
        client, publisher = self.connect(4), self.connect(v)
        client.subscribe((self.topic(), 1))
        publisher.publish(self.topic(), "x", 1, props={"content_type": "c", "message_expiry": 60})
        client.message(payload=b"x", qos=1)


class Expiry(harness.Case):
    @shows(v5="3.3.2-6")
    def the_forwarded_interval_is_what_is_left(self, v):
        client_id, live, publisher = self.name(), self.connect(v), self.connect(v)
        away = self.durable(v, client_id)
        for client in (away, live):
            client.subscribe((self.topic(), 1))
        away.disconnect()
        begin = time.monotonic()
        publisher.publish(self.topic(), "x", 1, props={"message_expiry": 10})
        self.assert_expiry(live.message(), 10, begin)
        time.sleep(2.1)
        self.assert_expiry(self.durable(v, client_id).message(), 10, begin, waited_s=2)

    @shows(v5="3.3.2-5")
    def an_expired_copy_is_deleted(self, v):
        client_id, publisher = self.name(), self.connect(v)
        client = self.durable(v, client_id)
        client.subscribe((self.topic(), 2))
        client.disconnect()
        for qos in (1, 2):
            publisher.publish(self.topic(), "short", qos, props={"message_expiry": 1})
            publisher.publish(self.topic(), f"long {qos}", qos, props={"message_expiry": 60})
        time.sleep(2.1)
        client = self.durable(v, client_id)
        self.assertEqual([packet.payload for packet in client.messages(2)], [b"long 1", b"long 2"])
        client.expect_nothing(via=publisher)

    @shows(v5="3.3.2-5")
    @mosquitto_deviates("does not go on behind an expired message")
    def a_copy_that_waits_for_the_window_expires(self, v):
        client, publisher = self.connect(v, props={"receive_maximum": 1}), self.connect(v)
        client.subscribe((self.topic(), 1))
        publisher.publish(self.topic(), "first", 1)
        publisher.publish(self.topic(), "short", 1, props={"message_expiry": 1})
        publisher.publish(self.topic(), "last", 1)
        first = client.message(answer=False)
        time.sleep(2.1)
        client.answer(first)
        client.message(payload=b"last")

    @shows(v5="4.3.3-7 4.3.3-13")
    @mosquitto_deviates("lets it expire")
    def a_message_that_was_sent_does_not_expire(self, v):
        """Its delivery goes on after the interval, also on the next connection."""
        client_id, publisher = self.name(), self.connect(v)
        client = self.durable(v, client_id)
        client.subscribe((self.topic(), 2))
        publisher.publish(self.topic(), "x", 2, props={"message_expiry": 1})
        publisher.publish(self.topic(), "y", 2, props={"message_expiry": 1})
        x, y = client.messages(2, answer=False)
        client.send_ack("PUBREC", x.packet_id)
        client.expect("PUBREL", packet_id=x.packet_id)
        time.sleep(2.1)
        client.send_ack("PUBCOMP", x.packet_id)
        client.ping()
        client.drop()
        client = self.durable(v, client_id)
        client.message(payload=b"y", dup=True, packet_id=y.packet_id)
        client.ping()


class TopicAlias(harness.Case):
    def announced(self, client):
        return client.connack.prop("topic_alias_maximum") or 0

    @shows(v5="3.3.2-12")
    def every_announced_alias_works(self, v):
        subscriber, client = self.connect(v), self.connect(v)
        subscriber.subscribe((self.topic("#"), 2))
        maximum = self.announced(client)
        self.assertGreater(maximum, 0)
        for alias in range(1, maximum + 1):
            client.publish(self.topic(f"{alias}"), "set", alias % 3, props={"topic_alias": alias})
            subscriber.message(topic=self.topic(f"{alias}"), payload=b"set")
        for alias in range(maximum, 0, -1):
            client.publish("", "use", alias % 3, props={"topic_alias": alias})
            packet = subscriber.message(topic=self.topic(f"{alias}"), payload=b"use")
            self.assertIsNone(packet.prop("topic_alias"))  # a hop-by-hop property

    @shows(v5="3.3.2-12")
    def an_alias_may_be_given_a_new_topic(self, v):
        subscriber, client = self.connect(v), self.connect(v)
        subscriber.subscribe(self.topic("#"))
        for topic in ("a", "b", "a"):
            client.publish(self.topic(topic), "set", props={"topic_alias": 1})
            client.publish("", "use", props={"topic_alias": 1})
            self.assertEqual([subscriber.message().topic for _ in range(2)], [self.topic(topic)] * 2)

    @shows(v5="3.3.2-7")
    def mappings_end_with_the_connection(self, v):
        client_id = self.name()
        client = self.durable(v, client_id)
        client.publish(self.topic(), "x", 1, props={"topic_alias": 1})
        client.disconnect()
        client = self.durable(v, client_id)
        client.send(wire.publish(v, "", "x", 1, packet_id=1, props={"topic_alias": 1}))
        client.expect_error(0x82, 0x94)

    @shows(v5="3.3.2-7 3.3.2-12")
    def mappings_belong_to_one_connection_and_direction(self, v):
        client, other = self.connect(v, props={"topic_alias_maximum": 10}), self.connect(v)
        client.subscribe(self.topic("a"))
        client.publish(self.topic("a"), "x", props={"topic_alias": 1})
        client.message(topic=self.topic("a"))
        other.send(wire.publish(v, "", "x", 1, packet_id=1, props={"topic_alias": 1}))
        other.expect_error(0x82, 0x94)

    @shows(v5="3.3.2-8")
    def alias_0_is_refused(self, v):
        client = self.connect(v)
        client.send(wire.publish(v, self.topic(), "x", props={"topic_alias": 0}))
        client.expect_error(0x94)

    @shows(v5="3.3.2-12")
    def alias_above_the_maximum_is_refused(self, v):
        client = self.connect(v)
        client.send(wire.publish(v, self.topic(), "x", props={"topic_alias": self.announced(client) + 1}))
        client.expect_error(0x94)

    @shows(v5="3.1.2-26 3.3.2-11")
    def the_server_keeps_the_clients_maximum(self, v):
        """The client checks each message: aliases above its maximum, and aliases without a topic, are errors."""
        publisher = self.connect(v)
        for maximum in (1, 3, 65535):
            client = self.connect(v, props={"topic_alias_maximum": maximum})
            client.subscribe((self.topic("#"), 1))
            for _ in range(3):
                for topic in range(8):
                    publisher.publish(self.topic(f"{topic}"), "x", 1)
                    client.message(topic=self.topic(f"{topic}"))

    @shows(v5="3.1.2-27 3.3.2-11")
    def without_a_maximum_the_server_uses_none(self, v):
        publisher = self.connect(v)
        for props in ({}, {"topic_alias_maximum": 0}):
            client = self.connect(v, props=props)
            client.subscribe((self.topic(), 1))
            for _ in range(5):
                publisher.publish(self.topic(), "x", 1)
                self.assertIsNone(client.message().prop("topic_alias"))


if __name__ == "__main__":
    harness.main()
