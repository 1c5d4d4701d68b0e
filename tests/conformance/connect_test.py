#!/usr/bin/python3
"""CONNECT and CONNACK: sections 3.1 and 3.2 of both standards, except sessions, wills and keep alive."""

import wire
import harness
from harness import shows, mosquitto_deviates


class FirstPackets(harness.Case):
    @shows(v3="3.1.0-1 3.1.4-1", v5="3.1.0-1")
    def first_packet_must_be_connect(self, v):
        for first in (wire.pingreq(), wire.publish(v, self.topic(), "x"), wire.subscribe(v, 1, [("#", 0)])):
            client = self.open(v)
            client.send(first)
            client.expect_closed()

    @shows(v3="3.1.0-2", v5="3.1.0-2")
    def second_connect_ends_the_connection(self, v):
        client = self.connect(v)
        client.send(wire.connect(v, client.client_id))
        client.expect_error(0x82)

    @shows(v3="3.2.0-1 3.1.4-4 3.1.3-5", v5="3.2.0-1 3.1.4-5 3.1.3-5")
    def connack_is_the_first_answer_and_accepts_every_plain_client_id(self, v):
        """Identifiers of 1 and of 23 bytes with each of the 62 characters; the client pipelines a PINGREQ.

        The version rotates the alphabet, because both versions run at once and must not meet."""
        alphabet = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
        alphabet = alphabet[v:] + alphabet[:v]
        for client_id in (alphabet[-1], alphabet[:23], alphabet[23:46], alphabet[39:]):
            client = self.open(v)
            client.client_id = client_id
            client.send(wire.connect(v, client_id), wire.pingreq())
            first = client.receive()
            self.assertEqual((first.kind, first.reason), ("CONNACK", 0))
            self.assertEqual(client.receive().kind, "PINGRESP")

    @shows(v5="3.2.0-2")
    def one_connack_only(self, v):
        """Whatever follows, no second CONNACK comes: the client checks each packet that arrives."""
        client = self.connect(v)
        client.subscribe(self.topic())
        client.publish(self.topic(), "x", 1)
        client.message()
        client.ping()
        self.assertEqual(client.pending, [])

    @shows(v3="3.1.4-1 3.1.4-5", v5="3.1.4-1 3.1.4-6")
    def nothing_after_a_refused_connect_is_processed(self, v):
        """A malformed CONNECT is followed, in the same segment, by a correct CONNECT and a PUBLISH."""
        watcher = self.connect(v)
        watcher.subscribe(self.topic())
        client = self.open(v)
        bad = wire.connect(v, self.name(), flags=0x03)
        client.send(bad, wire.connect(v, self.name()), wire.publish(v, self.topic(), "x"))
        if v == 5:
            self.expect_refused(client, 0x81)
        else:
            client.expect_closed()
        watcher.expect_nothing(via=self.connect(v), qos=0)

    @shows(v3="3.1.4-5", v5="3.1.4-6")
    def nothing_after_an_unsupported_version_is_processed(self, v):
        watcher = self.connect(v)
        watcher.subscribe(self.topic())
        client = self.open(v)
        client.send(wire.connect(v, self.name(), level=7), wire.publish(v, self.topic(), "x"))
        self.assertTrue(says_unsupported(client.read_all()))
        watcher.expect_nothing(via=self.connect(v), qos=0)


def says_unsupported(answer):
    """A CONNACK and no more that refuses the protocol: 0x01 in the form of 3.x, or 0x84 in that of 5.0."""
    if answer == b"\x20\x02\x00\x01":
        return True
    return wire.frame(answer) == len(answer) and wire.parse(answer, 5).reason == 0x84


class ProtocolNameAndLevel(harness.Case):
    @shows(v3="3.1.2-1", v5="3.1.2-1")
    def another_protocol_name_is_not_processed(self, v):
        for name in ("MQTX", "mqtt", "MQ", "", "MQTTMQTT", "HTTP"):
            client = self.open(v)
            client.send(wire.connect(v, self.name(), name=name), wire.pingreq())
            answer = client.read_all()
            self.assertTrue(answer == b"" or says_unsupported(answer), name)

    @shows(v3="3.1.2-2")
    def unsupported_level_is_answered_with_1(self, v):
        for level in (0, 1, 2, 6, 127, 255):
            client = self.open(v)
            client.send(wire.connect(v, self.name(), level=level), wire.pingreq())
            self.assertTrue(says_unsupported(client.read_all()), level)

    @shows(v5="3.1.2-2")
    def unsupported_version_is_answered_with_0x84(self, v):
        for level in (6, 9, 255):
            client = self.open(v)
            client.send(wire.connect(v, self.name(), level=level), wire.pingreq())
            self.assertTrue(says_unsupported(client.read_all()), level)

    @shows(v3="7.0.0-2", v5="")
    def every_version_talks_to_every_other(self, v):
        """Clients of 3.1, 3.1.1 and 5.0 exchange messages without an extension."""
        subscribers = [self.connect(version) for version in (3, 4, 5)]
        for subscriber in subscribers:
            self.assertEqual(subscriber.subscribe((self.topic(), 2)), [2])
        for version in (3, 4, 5):
            for qos in (0, 1, 2):
                self.connect(version).publish(self.topic(), f"{version} {qos}", qos)
                for subscriber in subscribers:
                    subscriber.message(topic=self.topic(), payload=f"{version} {qos}".encode(), qos=qos)


class ConnectFlags(harness.Case):
    def refused(self, v, packet, *reasons):
        self.connect(v)  # a right CONNECT is accepted
        client = self.open(v)
        client.send(packet)
        if v == 5:
            self.expect_refused(client, *reasons)
        else:
            client.expect_closed()

    @shows(v3="3.1.2-3", v5="3.1.2-3")
    def reserved_flag_must_be_0(self, v):
        self.refused(v, wire.connect(v, self.name(), flags=0x03), 0x81)

    @shows(v3="3.1.2-11 3.1.2-13", v5="3.1.2-11")
    def no_will_then_will_qos_must_be_0(self, v):
        for qos in (1, 2, 3):
            self.refused(v, wire.connect(v, self.name(), flags=0x02 | qos << 3), 0x81, 0x82)

    @shows(v3="3.1.2-14", v5="3.1.2-12")
    def will_qos_must_not_be_3(self, v):
        will = {"topic": self.topic(), "payload": b"w", "qos": 3}
        self.refused(v, wire.connect(v, self.name(), will=will), 0x81, 0x82)

    @shows(v3="3.1.2-15", v5="3.1.2-13")
    def no_will_then_will_retain_must_be_0(self, v):
        self.refused(v, wire.connect(v, self.name(), flags=0x22), 0x81, 0x82)

    @shows(v3="3.1.2-9", v5="3.1.2-9")
    def will_flag_without_will_fields_is_refused(self, v):
        self.refused(v, wire.connect(v, self.name(), flags=0x06), 0x81)

    @shows(v3="3.1.2-11", v5="")
    def will_fields_without_will_flag_are_refused(self, v):
        will = {"topic": self.topic(), "payload": b"w"}
        self.refused(v, wire.connect(v, self.name(), will=will, flags=0x02), 0x81)

    @shows(v3="3.1.2-18", v5="3.1.2-16")
    def user_name_without_its_flag_is_refused(self, v):
        self.refused(v, wire.connect(v, self.name(), username="u", flags=0x02), 0x81)

    @shows(v3="3.1.2-19", v5="3.1.2-17")
    def user_name_flag_without_user_name_is_refused(self, v):
        self.refused(v, wire.connect(v, self.name(), flags=0x82), 0x81)

    @shows(v3="3.1.2-20", v5="3.1.2-18")
    def password_without_its_flag_is_refused(self, v):
        self.refused(v, wire.connect(v, self.name(), username="u", password=b"p", flags=0x82), 0x81)

    @shows(v3="3.1.2-21", v5="3.1.2-19")
    def password_flag_without_password_is_refused(self, v):
        self.refused(v, wire.connect(v, self.name(), username="u", flags=0xC2), 0x81)

    @shows(v3="3.1.2-22")
    def password_needs_a_user_name_in_3_1_1(self, v):
        self.refused(v, wire.connect(v, self.name(), password=b"p"))

    @shows(v5="")
    def password_alone_is_well_formed_in_5_0(self, v):
        self.connect(v, password=b"p")

    @shows(v3="3.1.3-1 3.1.3-3", v5="3.1.3-1 3.1.3-3")
    def payload_fields_are_read_in_their_order(self, v):
        """All five fields; each is seen to have had its effect, so none was taken for another."""
        watcher = self.connect(v)
        watcher.subscribe((self.topic("will"), 1))
        client_id = self.name()
        will = {"topic": self.topic("will"), "payload": b"will payload", "qos": 1}
        client = self.connect(v, client_id, will=will, username="user", password=b"secret")
        second = self.connect(v, client_id)  # the client identifier was read: this one takes over
        client.expect_error(0x8E)
        watcher.message(topic=self.topic("will"), payload=b"will payload", qos=1)
        second.ping()

    @shows(v3="3.1.3-3", v5="3.1.3-3")
    def client_id_must_be_present(self, v):
        self.refused(v, wire.connect(v, payload=b""), 0x81)


class ClientIdentifier(harness.Case):
    @shows(v3="3.1.3-6", v5="3.1.3-6 3.1.3-7 3.2.2-16")
    def empty_client_id_is_given_a_unique_one(self, v):
        clients = [self.connect(v, "") for _ in range(5)]
        for client in clients:
            client.ping()  # none has taken over another
        if v == 5:
            names = [client.connack.prop("assigned_client_id") for client in clients]
            self.assertEqual(len(set(names)), 5)
            self.assertTrue(all(names))

    @shows(v5="3.1.3-6 3.1.3-7")
    def assigned_client_id_is_the_clients_own(self, v):
        """The session is found again under the identifier that CONNACK gave."""
        client = self.connect(v, "", clean=False, props={"session_expiry": 60})
        name = client.connack.prop("assigned_client_id")
        client.subscribe((self.topic(), 1))
        client.disconnect()
        self.connect(v).publish(self.topic(), "kept", 1)
        again = self.durable(v, name)
        self.assertTrue(again.connack.session_present)
        again.message(payload=b"kept")
        self.assertIsNone(again.connack.prop("assigned_client_id"))

    @shows(v3="3.1.3-7 3.1.3-8 3.1.3-9 3.2.2-5")
    def empty_client_id_with_clean_session_0_is_refused_with_2(self, v):
        client = self.open(v)
        client.send(wire.connect(v, "", clean=False))
        self.expect_refused(client, 2)

    @shows(v3="3.1.3-4", v5="3.1.3-4")
    def client_id_must_be_utf8(self, v):
        for client_id in (b"a\xff", b"\xc0\x80", b"\xed\xa0\x80", b"\x00", b"a\xe2\x82"):
            client = self.open(v)
            client.send(wire.connect(v, client_id))
            if v == 5:
                self.expect_refused(client, 0x81, 0x85)
            else:
                client.expect_closed()

    @shows(v3="3.1.3-2", v5="3.1.3-2")
    def client_id_alone_identifies_the_session(self, v):
        """Two identifiers that differ in one byte have sessions of their own; long and non-ASCII ones work."""
        base = self.name() + "-é中🙂" + "x" * 200
        first = self.durable(v, base + "1")
        first.subscribe((self.topic("1"), 1))
        second = self.durable(v, base + "2")
        self.assertFalse(second.connack.session_present)
        first.ping()
        first.disconnect()
        second.disconnect()
        self.connect(v).publish(self.topic("1"), "for 1", 1)
        self.assertTrue(self.durable(v, base + "2").connack.session_present)
        first = self.durable(v, base + "1")
        self.assertTrue(first.connack.session_present)
        first.message(payload=b"for 1")

    @shows(v3="3.1.4-2", v5="3.1.4-3")
    def a_second_connection_ends_the_first(self, v):
        client_id = self.name()
        first = self.connect(v, client_id)
        second = self.connect(v, client_id)
        first.expect_error(0x8E)
        second.ping()

    @shows(v3="3.1.4-2", v5="3.1.4-3")
    def takeover_across_versions(self, v):
        client_id = self.name()
        first = self.connect(v, client_id)
        second = self.connect(9 - v, client_id)
        first.expect_error(0x8E)
        second.ping()

    @shows(v3="3.1.3-4 3.1.3-11", v5="3.1.3-12")
    def user_name_must_be_utf8(self, v):
        for name in (b"\xff", b"\xed\xbf\xbf", b"a\x00b"):
            client = self.open(v)
            client.send(wire.connect(v, self.name(), username=name))
            if v == 5:
                self.expect_refused(client, 0x81)
            else:
                client.expect_closed()


class Connack(harness.Case):
    @shows(v3="3.2.2-4 3.2.2-5", v5="3.2.2-6 3.2.2-7 4.13.2-1 3.1.4-2")
    def a_refusal_has_no_session_present_and_closes(self, v):
        """The session exists; the CONNECT that would resume it is refused for what it asks."""
        client_id = self.name()
        self.durable(v, client_id).disconnect()
        client = self.open(v)
        if v == 5:
            client.send(wire.connect(v, client_id, clean=False, props={"auth_method": "NONE-SUCH"}))
            answer = self.expect_refused(client, 0x8C)
        else:
            client.send(wire.connect(v, "", clean=False))
            answer = self.expect_refused(client, 2)
        self.assertFalse(answer.session_present)

    @shows(v3="3.2.2-6", v5="")
    def a_connect_without_a_fitting_code_is_closed(self, v):
        """3.1.1 has no return code for a malformed CONNECT: no CONNACK, only the end."""
        client = self.open(v)
        client.send(wire.packet("CONNECT", 0, wire.string("MQTT") + bytes([v, 2]) + b"\x00"))
        if v == 5:
            self.expect_refused(client, 0x81)
        else:
            client.expect_closed()

    @shows(v5="3.2.2-1 3.2.2-8")
    def flags_and_reason_of_connack_are_valid(self, v):
        """The parser refuses reserved bits and unknown codes; here accepted, resumed and refused ones pass it."""
        client_id = self.name()
        self.durable(v, client_id).disconnect()
        self.assertTrue(self.durable(v, client_id).connack.session_present)
        client = self.open(v)
        client.send(wire.connect(v, self.name(), props=[("receive_maximum", 0)]))
        self.expect_refused(client, 0x82)

    @shows(v5="3.2.2-9 3.2.2-10 3.2.2-12")
    @mosquitto_deviates("the broker is configured in our terms")
    def maximum_qos_is_announced_and_enforced(self, v):
        broker = self.own_broker(mqtt__max_qos=1)
        client = self.connect(v, broker=broker)
        self.assertEqual(client.connack.prop("maximum_qos"), 1)
        self.assertTrue(set(client.subscribe((self.topic(), 2))) <= {0, 1, 2})
        client.send(wire.publish(v, self.topic(), "x", 2, packet_id=9))
        client.expect_error(0x9B)
        refused = self.open(v, broker)
        will = {"topic": self.topic(), "payload": b"w", "qos": 2}
        refused.send(wire.connect(v, self.name(), will=will))
        self.expect_refused(refused, 0x9B)

    @shows(v5="3.2.2-13")
    @mosquitto_deviates("the broker is configured in our terms")
    def retain_not_available_is_announced_and_enforced(self, v):
        broker = self.own_broker(mqtt__retain_available=False)
        client = self.connect(v, broker=broker)
        self.assertEqual(client.connack.prop("retain_available"), 0)
        client.send(wire.publish(v, self.topic(), "x", 1, retain=True, packet_id=9))
        client.expect_error(0x9A)
        refused = self.open(v, broker)
        refused.send(wire.connect(v, self.name(), will={"topic": self.topic(), "payload": b"w", "retain": True}))
        self.expect_refused(refused, 0x9A)

    @shows(v5="3.1.2-28")
    def no_response_information_unless_asked_for(self, v):
        for props in ({}, {"request_response_info": 0}):
            self.assertIsNone(self.connect(v, props=props).connack.prop("response_info"))

    @shows(v5="")
    @mosquitto_deviates("never gives response information")
    def response_information_when_asked_for(self, v):
        client = self.connect(v, props={"request_response_info": 1})
        topic = client.connack.prop("response_info")
        self.assertTrue(topic)
        other = self.connect(v, props={"request_response_info": 1})
        self.assertNotEqual(topic, other.connack.prop("response_info"))

    @shows(v5="")
    @mosquitto_deviates("has other defaults")
    def limits_are_announced_and_defaults_left_out(self, v):
        answer = self.connect(v).connack
        self.assertEqual(answer.prop("receive_maximum"), 4096)
        self.assertEqual(answer.prop("topic_alias_maximum"), 32)
        self.assertEqual(answer.prop("maximum_packet_size"), 7 << 20)
        for name in ("maximum_qos",):  # 2 is said by leaving it out
            self.assertIsNone(answer.prop(name))
        for name in ("retain_available", "wildcard_available", "subscription_ids_available", "shared_available"):
            self.assertIn(answer.prop(name), (None, 1), name)


if __name__ == "__main__":
    harness.main()
