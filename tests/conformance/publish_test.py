#!/usr/bin/python3
"""PUBLISH and its acknowledgements: flags, topic, packet identifiers, QoS 0, 1 and 2 (3.3 to 3.7, 4.3)."""

import wire
import harness
from harness import shows, mosquitto_deviates


class Flags(harness.Case):
    @shows(v3="3.3.1-4", v5="3.3.1-4")
    def qos_3_is_malformed(self, v):
        client = self.connect(v)
        client.send(wire.publish(v, self.topic(), "x", 3, packet_id=1))
        client.expect_error(0x81)

    @shows(v3="3.3.1-2 4.3.1-1", v5="3.3.1-2 4.3.1-1")
    def qos_0_arrives_without_dup(self, v):
        client = self.connect(v)
        client.subscribe((self.topic(), 2))
        for retain in (False, True):
            client.publish(self.topic(), "x", 0, retain)
            client.message(qos=0, dup=False, retain=False, packet_id=None, payload=b"x")

    @shows(v3="3.3.1-2", v5="3.3.1-2")
    @mosquitto_deviates("tolerates it")
    def dup_on_qos_0_is_a_violation(self, v):
        client = self.connect(v)
        client.send(wire.publish(v, self.topic(), "x", 0, dup=True))
        client.expect_error(0x81, 0x82)

    @shows(v3="3.3.1-3", v5="3.3.1-3")
    def dup_is_not_passed_on(self, v):
        client, subscriber = self.connect(v), self.connect(v)
        subscriber.subscribe((self.topic(), 2))
        client.send(wire.publish(v, self.topic(), "1", 1, dup=True, packet_id=7))
        client.expect("PUBACK", packet_id=7)
        client.send(wire.publish(v, self.topic(), "2", 2, dup=True, packet_id=8))
        client.expect("PUBREC", packet_id=8)
        client.send(wire.ack("PUBREL", v, 8))
        client.expect("PUBCOMP", packet_id=8)
        subscriber.message(payload=b"1", qos=1, dup=False)
        subscriber.message(payload=b"2", qos=2, dup=False)

    @shows(v3="2.2.2-1 2.2.2-2 3.6.1-1", v5="2.1.3-1 3.6.1-1")
    def pubrel_flags_must_be_0010(self, v):
        for flags in (0, 1, 3, 6, 10, 15):
            client = self.connect(v)
            client.send(wire.publish(v, self.topic(), "x", 2, packet_id=1))
            client.expect("PUBREC", packet_id=1)
            client.send(wire.ack("PUBREL", v, 1, flags=flags))
            client.expect_error(0x81)

    @shows(v3="2.2.2-2", v5="2.1.3-1")
    @mosquitto_deviates("tolerates them on PINGREQ")
    def ack_flags_must_be_0(self, v):
        for kind in ("PUBACK", "PUBREC", "PUBCOMP", "PINGREQ"):
            client = self.connect(v)
            client.send(wire.packet(kind, 1, b"" if kind == "PINGREQ" else b"\0\1"))
            client.expect_error(0x81)


class PacketIdentifier(harness.Case):
    @shows(v3="2.3.1-1", v5="2.2.1-3")
    def zero_is_not_allowed(self, v):
        for packet in (wire.publish(v, self.topic(), "x", 1, packet_id=0), wire.publish(v, self.topic(), "x", 2, packet_id=0),
                       wire.subscribe(v, 0, [(self.topic(), 0)]), wire.unsubscribe(v, 0, [self.topic()])):
            client = self.connect(v)
            client.send(packet)
            client.expect_error(0x81, 0x82)

    @shows(v3="2.3.1-4", v5="2.2.1-4 4.3.2-1 4.3.3-1")
    def the_server_uses_free_and_nonzero_ones(self, v):
        """Some messages stay unanswered while others are answered; none of the new ones takes their identifiers."""
        client, publisher = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), 2))
        held = []
        for number in range(60):
            publisher.publish(self.topic(), f"{number}", 1 + number % 2)
            packet = client.message(answer=False)
            self.assertNotIn(packet.packet_id, [other.packet_id for other in held])
            if number % 5 == 0:
                held.append(packet)
            else:
                client.answer(packet)
        for packet in held:
            client.answer(packet)
        client.ping()

    @shows(v3="2.3.1-5 3.3.1-2", v5="2.2.1-2")
    def qos_0_has_none(self, v):
        """Both ways: the two bytes behind the topic are payload, and none are added on the way out."""
        client = self.connect(v)
        client.subscribe((self.topic(), 1))
        client.publish(self.topic(), b"\x00\x01rest" if v != 5 else b"rest", 0)
        client.message(payload=b"\x00\x01rest" if v != 5 else b"rest", packet_id=None)

    @shows(v3="2.3.1-6 3.3.4-1 4.3.2-2", v5="2.2.1-5 3.3.4-1 4.3.2-4")
    def acknowledgements_carry_the_id_of_the_publish(self, v):
        client = self.connect(v)
        for packet_id in (1, 2, 127, 128, 255, 256, 32767, 32768, 65535):
            client.send(wire.publish(v, self.topic(), "x", 1, packet_id=packet_id))
            client.expect("PUBACK", packet_id=packet_id)
            client.send(wire.publish(v, self.topic(), "x", 2, packet_id=packet_id))
            client.expect("PUBREC", packet_id=packet_id)
            client.send(wire.ack("PUBREL", v, packet_id))
            client.expect("PUBCOMP", packet_id=packet_id)

    @shows(v3="", v5="")
    def both_directions_number_on_their_own(self, v):
        """The client's identifier 1 and the server's do not disturb each other."""
        client = self.connect(v)
        client.subscribe((self.topic(), 2))
        for packet_id in range(1, 20):
            client.send(wire.publish(v, self.topic(), f"{packet_id}", 2, packet_id=packet_id))
            client.expect("PUBREC", packet_id=packet_id)
        for packet_id in range(1, 20):
            client.send(wire.ack("PUBREL", v, packet_id))
            client.expect("PUBCOMP", packet_id=packet_id)
        self.assertEqual([int(packet.payload) for packet in client.messages(19)], list(range(1, 20)))
        client.ping()


class Qos1(harness.Case):
    @shows(v3="4.3.2-1", v5="4.3.2-2")
    def delivered_with_an_id_qos_1_and_dup_0(self, v):
        client = self.connect(v)
        client.subscribe((self.topic(), 1))
        client.publish(self.topic(), "x", 1)
        self.assertTrue(client.message(qos=1, dup=False, payload=b"x").packet_id)

    @shows(v3="4.3.2-1", v5="4.3.2-3")
    def unacknowledged_until_the_puback(self, v):
        client_id, publisher = self.name(), self.connect(v)
        client = self.durable(v, client_id)
        client.subscribe((self.topic(), 1))
        for payload in ("1", "2"):
            publisher.publish(self.topic(), payload, 1)
        client.message(payload=b"1", answer=True)
        left = client.message(payload=b"2", answer=False)
        client.ping()
        client.drop()
        client = self.durable(v, client_id)
        client.message(payload=b"2", dup=True, packet_id=left.packet_id)
        client.ping()
        client.drop()
        self.durable(v, client_id).expect_nothing(via=publisher)

    @shows(v3="4.3.2-2", v5="4.3.2-5")
    def after_the_puback_the_same_id_is_a_new_message(self, v):
        client = self.connect(v)
        client.subscribe((self.topic(), 1))
        for dup in (False, True):
            for payload in (b"1", b"1"):
                client.send(wire.publish(v, self.topic(), payload, 1, dup=dup, packet_id=5))
                client.expect("PUBACK", packet_id=5)
                client.message(payload=payload)

    @shows(v3="3.3.4-1", v5="3.3.4-1")
    def each_qos_has_its_answer(self, v):
        client = self.connect(v)
        client.send(wire.publish(v, self.topic(), "x", 0))
        client.ping()  # QoS 0: no answer came before the PINGRESP
        client.send(wire.publish(v, self.topic(), "x", 1, packet_id=1))
        client.expect("PUBACK", packet_id=1)
        client.send(wire.publish(v, self.topic(), "x", 2, packet_id=2))
        client.expect("PUBREC", packet_id=2)

    @shows(v3="", v5="")
    def an_unknown_puback_harms_nothing(self, v):
        """Answers that nobody waits for are ignored, or in 5.0 end the connection with a protocol error."""
        client = self.connect(v)
        client.send(wire.ack("PUBACK", v, 77), wire.pingreq())
        packet = client.next()
        self.assertTrue(packet.kind == "PINGRESP" or packet.kind == "DISCONNECT" and packet.reason == 0x82, packet)


class Qos2(harness.Case):
    @shows(v3="4.3.3-1", v5="4.3.3-2")
    def delivered_with_an_id_qos_2_and_dup_0(self, v):
        client = self.connect(v)
        client.subscribe((self.topic(), 2))
        client.publish(self.topic(), "x", 2)
        self.assertTrue(client.message(qos=2, dup=False, payload=b"x").packet_id)

    @shows(v3="4.3.3-1", v5="4.3.3-3")
    def unacknowledged_until_the_pubrec(self, v):
        client_id, publisher = self.name(), self.connect(v)
        client = self.durable(v, client_id)
        client.subscribe((self.topic(), 2))
        publisher.publish(self.topic(), "x", 2)
        first = client.message(answer=False)
        client.drop()
        client = self.durable(v, client_id)
        client.message(payload=b"x", dup=True, packet_id=first.packet_id, answer=True)
        client.ping()
        client.drop()
        client = self.durable(v, client_id)
        client.expect_nothing(via=publisher, qos=2)

    @shows(v3="4.3.3-1", v5="4.3.3-4")
    def pubrec_is_answered_with_pubrel_of_the_same_id(self, v):
        client, publisher = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), 2))
        for _ in range(3):
            publisher.publish(self.topic(), "x", 2)
            packet = client.message(answer=False)
            client.send_ack("PUBREC", packet.packet_id)
            client.expect("PUBREL", packet_id=packet.packet_id, reason=0)
            client.send_ack("PUBCOMP", packet.packet_id)

    @shows(v3="4.3.3-2", v5="4.3.3-8 4.3.3-10")
    @mosquitto_deviates("ends the connection when the repetition comes on the same connection")
    def repeated_publish_before_pubrel_is_acknowledged_and_not_delivered_again(self, v):
        client, subscriber = self.connect(v), self.connect(v)
        subscriber.subscribe((self.topic(), 2))
        for dup in (False, True, True):
            client.send(wire.publish(v, self.topic(), "x", 2, dup=dup, packet_id=3))
            client.expect("PUBREC", packet_id=3)
        client.send(wire.ack("PUBREL", v, 3))
        client.expect("PUBCOMP", packet_id=3)
        subscriber.message(payload=b"x")
        subscriber.expect_nothing(via=client, qos=2)

    @shows(v3="4.3.3-2", v5="4.3.3-10")
    def the_repetition_may_come_on_the_next_connection(self, v):
        client_id, subscriber = self.name(), self.connect(v)
        subscriber.subscribe((self.topic(), 2))
        client = self.durable(v, client_id)
        client.send(wire.publish(v, self.topic(), "x", 2, packet_id=3))
        client.expect("PUBREC", packet_id=3)
        client.drop()
        client = self.durable(v, client_id)
        client.send(wire.publish(v, self.topic(), "x", 2, dup=True, packet_id=3))
        client.expect("PUBREC", packet_id=3)
        client.drop()
        client = self.durable(v, client_id)
        client.send(wire.ack("PUBREL", v, 3))
        client.expect("PUBCOMP", packet_id=3, reason=0)
        subscriber.message(payload=b"x")
        subscriber.expect_nothing(via=self.connect(v), qos=2)

    @shows(v3="4.3.3-2", v5="4.3.3-11 4.3.3-12")
    def after_the_pubcomp_the_same_id_is_a_new_message(self, v):
        client, subscriber = self.connect(v), self.connect(v)
        subscriber.subscribe((self.topic(), 2))
        for payload in (b"1", b"1", b"2"):
            client.send(wire.publish(v, self.topic(), payload, 2, packet_id=4))
            client.expect("PUBREC", packet_id=4)
            client.send(wire.ack("PUBREL", v, 4))
            client.expect("PUBCOMP", packet_id=4)
            subscriber.message(payload=payload, qos=2)
        subscriber.expect_nothing(via=client, qos=2)

    @shows(v3="4.3.3-2", v5="4.3.3-11")
    def a_repeated_pubrel_is_answered_again(self, v):
        client = self.connect(v)
        client.send(wire.publish(v, self.topic(), "x", 2, packet_id=4))
        client.expect("PUBREC", packet_id=4)
        client.send(wire.ack("PUBREL", v, 4))
        client.expect("PUBCOMP", packet_id=4, reason=0)
        client.send(wire.ack("PUBREL", v, 4))
        answer = client.expect("PUBCOMP", packet_id=4)
        self.assertIn(answer.reason, (0, 0x92))

    @shows(v5="4.3.3-9")
    @mosquitto_deviates("never refuses a message in this way")
    def after_a_refusing_pubrec_the_same_id_is_a_new_message(self, v):
        """1001 user properties are more than our default allows: quota exceeded. The identifier is free then."""
        client = self.connect(v)
        client.subscribe((self.topic(), 2))
        many = [("user_property", ("k", "v"))] * 1001
        client.send(wire.publish(v, self.topic(), "refused", 2, packet_id=9, props=many))
        client.expect("PUBREC", packet_id=9, reason=0x97)
        client.send(wire.publish(v, self.topic(), "good", 2, packet_id=9))
        client.expect("PUBREC", packet_id=9, reason=0)
        client.send(wire.ack("PUBREL", v, 9))
        client.expect("PUBCOMP", packet_id=9, reason=0)
        client.message(payload=b"good", qos=2)
        client.expect_nothing(via=client, qos=2)

    @shows(v5="3.4.2-1")
    @mosquitto_deviates("never refuses a message in this way")
    def a_refused_qos_1_message_is_answered_with_the_reason(self, v):
        client = self.connect(v)
        client.subscribe((self.topic(), 1))
        many = [("user_property", ("k", "v"))] * 1001
        self.assertEqual(client.publish(self.topic(), "refused", 1, props=many).reason, 0x97)
        client.expect_nothing(via=client)

    @shows(v5="3.5.2-1 3.7.2-1 3.6.2-1")
    @mosquitto_deviates("answers PUBREL with success")
    def unknown_ids_are_answered_with_0x92(self, v):
        client = self.connect(v)
        client.send(wire.ack("PUBREL", v, 1234))
        client.expect("PUBCOMP", packet_id=1234, reason=0x92)
        client.send(wire.ack("PUBREC", v, 1235))
        client.expect("PUBREL", packet_id=1235, reason=0x92)
        client.ping()

    @shows(v5="3.4.2-1 3.5.2-1")
    def nobody_subscribed_is_success_or_0x10(self, v):
        client = self.connect(v)
        self.assertIn(client.publish(self.topic("nobody"), "x", 1).reason, (0, 0x10))
        self.assertIn(client.publish(self.topic("nobody"), "x", 2).reason, (0, 0x10))
        client.subscribe((self.topic("me"), 2))
        self.assertEqual(client.publish(self.topic("me"), "x", 1).reason, 0)
        self.assertEqual(client.publish(self.topic("me"), "x", 2).reason, 0)

    @shows(v5="3.6.2-1 3.7.2-1")
    def acknowledgements_may_have_reason_and_properties(self, v):
        """Long forms of all four from the client are understood."""
        client, props = self.connect(v), {"reason_string": "why", "user_property": ("a", "b")}
        client.subscribe((self.topic(), 2))
        client.publish(self.topic(), "1", 1)
        client.send_ack("PUBACK", client.message(answer=False).packet_id, 0, props)
        client.send(wire.publish(v, self.topic(), "2", 2, packet_id=99))
        client.expect("PUBREC", packet_id=99)
        client.send(wire.ack("PUBREL", v, 99, 0, props))
        client.expect("PUBCOMP", packet_id=99)
        packet = client.message(answer=False)
        client.send_ack("PUBREC", packet.packet_id, 0, props)
        client.expect("PUBREL", packet_id=packet.packet_id)
        client.send_ack("PUBCOMP", packet.packet_id, 0, props)
        client.ping()


class Payload(harness.Case):
    @shows(v3="3.3.2-1", v5="3.3.2-1")
    def topic_and_payload_arrive_unchanged(self, v):
        client = self.connect(v)
        client.subscribe((self.topic("#"), 2))
        for payload in (b"", b"\0", bytes(range(256)) * 4, b"x" * 127, b"x" * 16384, b"y" * 100000):
            for qos in (0, 1, 2):
                client.publish(self.topic("ä/€/🙂"), payload, qos)
                client.message(topic=self.topic("ä/€/🙂"), payload=payload, qos=qos)

    @shows(v3="3.3.2-1", v5="3.3.2-1")
    def topic_must_be_utf8(self, v):
        for topic in (b"\xff", b"a\xed\xa0\x80", b"\xc0\xaf", b"\xf4\x90\x80\x80", b"\xe2\x82"):
            client = self.connect(v)
            client.send(wire.publish(v, topic, "x", 1, packet_id=1))
            client.expect_error(0x81, 0x90)

    @shows(v3="3.3.2-2 4.7.1-1", v5="3.3.2-2 4.7.0-1")
    def topic_must_not_have_wildcards(self, v):
        for topic in ("#", "+", "a/#", "a/+/b", "a#", "b+"):
            for qos in (0, 1, 2):
                client = self.connect(v)
                client.send(wire.publish(v, topic, "x", qos, packet_id=1 if qos else None))
                client.expect_error(0x90)

    @shows(v3="3.3.2-3", v5="3.3.2-3")
    def only_what_matches_is_delivered(self, v):
        """The client checks every topic that arrives against its filters; the others must not come at all."""
        client, publisher = self.connect(v), self.connect(v)
        client.subscribe(self.topic("a/+"), self.topic("b/#"), self.topic("c"))
        for topic in ("a/b/c", "a", "A/b", "bb/c", "c/d", "c/", "/c", "d"):
            publisher.publish(self.topic(topic), "no")
        for topic in ("a/", "a/b", "b", "b/c/d", "c"):
            publisher.publish(self.topic(topic), "yes")
            client.message(topic=self.topic(topic), payload=b"yes")


if __name__ == "__main__":
    harness.main()
