"""A remote broker that sends garbage, stalls, refuses or sets limits costs only its bridge, and the queue stays (G9)."""

import time

from bridge_case import NAME, STATE_TOPIC, BridgeCase, make_bridge, make_payloads, make_rule
from conformance import wire
from harness import main
from scripted_remote import ScriptedRemote
from support.bridge_log import FAILED

QUEUED = make_payloads(3)


class ScriptedCase(BridgeCase):
    def start_bridge(self, *rules, settings=None, queued=(), **keys):
        """Returns with `queued` in the queue and the bridge's first connection unanswered."""
        self.remote = self.enterContext(ScriptedRemote())
        self.local = self.start_disconnected(make_bridge(self.remote.port, *rules, **{"state": {"remote": False}, **keys}),
                                             settings=settings)
        self.publish(self.local, "out/a", *queued)

    def assert_serves_local_clients(self):
        self.assert_carries(self.local, self.local, "local/a")

    def assert_recovers(self, error):
        """The first failure was logged, and a remote that behaves gets the whole queue."""
        self.assertRegex(self.await_log(self.local, FAILED, bridge=NAME)[0]["error"], error)
        self.assert_serves_local_clients()
        self.assertEqual(self.remote.accept().send_connack(present=True).acknowledge(len(QUEUED)), QUEUED)

    def refuse_version(self, level):
        connection = self.remote.accept()
        self.assertEqual(connection.connect.level, level)
        connection.send(wire.packet("CONNACK", 0, b"\x00\x01"))
        connection.close()


class BrokenRemoteTest(ScriptedCase):
    def test_garbage_before_and_after_connack(self):
        self.start_bridge(queued=QUEUED, version="5.0")
        connack = wire.packet("CONNACK", 0, b"\x01\x00\x00")
        malformed = [b"\x00\x00", b"\x30\xff\xff\xff\xff\x7f", wire.connect(5, "x"), wire.subscribe(5, 1, [("a", 0)])]
        before = [b"HTTP/1.1 400 Bad Request\r\n" + b"Server: none\r\n" * 10, wire.publish(5, "in/a", b"early"),
                  wire.packet("CONNACK", 0, b"\x00"), wire.packet("CONNACK", 0, b"\x00\x00" + wire.properties({33: 0}))]
        after = [connack, wire.publish(5, "in/a", qos=3, packet_id=1), wire.publish(5, "in/a", qos=1, packet_id=0),
                 wire.disconnect(5, 0x8B)]
        subscriber = self.connect(self.local, "in/#")
        for garbage in [*malformed, *before, *(connack + data for data in malformed + after)]:
            with self.subTest(garbage=garbage):
                connection = self.remote.accept()
                connection.send(garbage)
                connection.expect_closed()
        self.assert_recovers(r"\w")
        self.assertEqual(subscriber.ping(), [])

    def test_silence_before_connack(self):
        self.start_bridge(queued=QUEUED, version="5.0")
        connection = self.remote.accept()
        self.assert_serves_local_clients()
        self.assertNotIn("PUBLISH", [packet.kind for packet in connection.expect_closed()])
        self.assert_recovers("did not answer CONNECT")

    def test_no_pingresp(self):
        self.start_bridge(version="5.0")
        connection = self.remote.accept()
        connection.answers_pings = False
        connection.send_connack(server_keep_alive=1)
        self.publish(self.local, "out/a", *QUEUED)
        connection.expect_closed()
        self.assertGreater(connection.pings, 0)
        self.assert_recovers("(?i)PINGRESP|keep.?alive")

    def test_pings_are_answered_but_messages_are_not(self):
        self.start_bridge(queued=QUEUED, version="5.0", settings={"mqtt.progress_timeout": "1s"})
        self.remote.accept().send_connack().expect_closed()
        self.assert_recovers("(?i)progress|acknowledg")

    def test_a_refused_connect_names_the_reason(self):
        self.start_bridge(queued=QUEUED)
        self.remote.accept().send_connack(0x89, reason_string="come back later").expect_closed()
        self.assert_recovers("(?i)busy")


class HandshakeTest(ScriptedCase):
    def test_connect_and_subscribe(self):
        self.start_bridge(make_rule("a/#", "in", 1), make_rule("b", "both", 2, remote_prefix="r/"), make_rule("c/#"), state={})
        connection = self.remote.accept()
        connect = connection.connect
        self.assertEqual((connect.level, connect.client_id, connect.clean, connect.keep_alive, connect.prop("session_expiry")),
                         (5, NAME, False, 60, 7 * 24 * 3600))
        self.assertEqual(connect.will, {"topic": STATE_TOPIC, "payload": b"0", "qos": 1, "retain": True})
        connection.send_connack().expect("PUBLISH", topic=STATE_TOPIC, payload=b"1", retain=True)
        self.assertEqual([packet.filters for packet in connection.subscribes],
                         [[("a/#", wire.options(1, True, True, 0))], [("r/b", wire.options(2, True, True, 0))]])

    def test_auto_falls_back_to_311_with_the_bridge_bit_and_then_without(self):
        self.start_bridge(queued=QUEUED)
        self.refuse_version(5)
        self.refuse_version(0x84)
        connection = self.remote.accept()
        self.assertEqual(connection.connect.level, 4)
        self.assertEqual(connection.send_connack().acknowledge(3), QUEUED)

    def test_auto_falls_back_when_the_remote_just_closes(self):
        self.start_bridge(queued=QUEUED)
        self.remote.accept().close()
        connection = self.remote.accept()
        self.assertEqual(connection.connect.level, 0x84)
        self.assertEqual(connection.send_connack().acknowledge(3), QUEUED)

    def test_try_private_false_skips_the_bridge_bit(self):
        self.start_bridge(try_private=False)
        self.remote.accept().send_connack(0x84).close()
        self.assertEqual(self.remote.accept().connect.level, 4)


class LimitsTest(ScriptedCase):
    def check_limits(self, connection):
        """The limits are QoS 1, no RETAIN, packets of 300 bytes and 2 messages in flight."""
        self.await_state(self.local, b"1")
        self.publish(self.local, "out/a", b"x" * 300, *make_payloads(5), qos=2, retain=True)
        window = [connection.expect("PUBLISH", qos=1, retain=False, payload=payload) for payload in make_payloads(2)]
        connection.expect_nothing()
        for message in window:
            connection.send_ack("PUBACK", message.packet_id)
        self.assertEqual(connection.acknowledge(3), make_payloads(3, first=2))

    def test_limits_of_connack(self):
        self.start_bridge()
        self.check_limits(self.remote.accept().send_connack(present=True, maximum_qos=1, retain_available=0,
                                                            maximum_packet_size=300, receive_maximum=2))

    def test_configured_limits_are_not_raised_by_connack(self):
        self.start_bridge(remote={"max_qos": 1, "retain": False, "max_packet_size": 300, "max_inflight": 2})
        self.check_limits(self.remote.accept().send_connack(present=True, maximum_packet_size=100_000, receive_maximum=100))

    def test_messages_queued_earlier_heed_the_limits_of_connack(self):
        self.start_bridge()
        self.publish(self.local, "out/a", *QUEUED, qos=2)
        self.assertEqual(self.remote.accept().send_connack(maximum_qos=1).acknowledge(3), QUEUED)

    def test_a_remote_of_qos0_gets_the_whole_queue(self):
        self.start_bridge(queued=make_payloads(600), remote={"max_qos": 0})
        connection = self.remote.accept().send_connack()
        for payload in make_payloads(600):
            connection.expect("PUBLISH", qos=0, payload=payload)

    def test_rate(self):
        self.start_bridge(queued=make_payloads(200), remote={"rate": 100})
        connection, begin = self.remote.accept(), time.monotonic()
        self.assertEqual(connection.send_connack().acknowledge(200), make_payloads(200))
        self.assertGreater(time.monotonic() - begin, 0.9)  # allows a burst of one second

    def test_a_message_above_our_packet_size_is_dropped_and_acknowledged(self):
        self.start_bridge(settings={"mqtt.max_packet_size": "4KiB"}, version="3.1.1")
        subscriber, connection = self.connect(self.local, "in/#"), self.remote.accept().send_connack()
        connection.send_publish("in/a", b"x" * 300_000, 0, None)
        connection.send_publish("in/a", b"x" * 300_000, 1, 1)
        connection.expect("PUBACK", packet_id=1)
        connection.send_publish("in/a", b"x" * 5000, 2, 2)
        connection.expect("PUBREC", packet_id=2)
        connection.send_ack("PUBREL", 2)
        connection.expect("PUBCOMP", packet_id=2)
        connection.send_publish("in/a", b"small", 1, 3)
        connection.expect("PUBACK", packet_id=3)
        self.assertEqual(subscriber.read().payload, b"small")

    def test_a_backlog_of_small_messages_may_follow_connack_at_once(self):
        self.start_bridge(settings={"mqtt.max_packet_size": "4KiB"})
        connection = self.remote.accept()
        connection.send(wire.packet("CONNACK", 0, b"\x01\x00\x00")
                        + b"".join(wire.publish(5, "in/a", b"x" * 1000, 1, packet_id=packet_id) for packet_id in range(1, 201)))
        for packet_id in range(1, 201):
            connection.expect("PUBACK", packet_id=packet_id)

    def test_messages_that_our_broker_would_refuse_do_not_block_the_bridge(self):
        self.start_bridge(settings={"mqtt.max_user_properties": 4, "mqtt.max_topic_levels": 8})
        subscriber, connection = self.connect(self.local, "in/#"), self.remote.accept().send_connack()
        messages = [("in" + "/a" * 8, b"deep", None), ("in/a", b"\xff", {"payload_format": 1}),
                    ("in/#", b"wildcard", None), (b"in/\xff", b"not UTF-8", None), ("", b"alias", {"topic_alias": 7}),
                    ("in/a", b"too many", [("user_property", ("a", "b"))] * 5),
                    ("in/a", b"at the limit", [("user_property", ("a", "b"))] * 4), ("in/a", b"end", None)]
        for packet_id, (topic, payload, props) in enumerate(messages, 1):
            connection.send_publish(topic, payload, 1, packet_id, props=props)
            connection.expect("PUBACK", packet_id=packet_id)
        self.assertIn(b"at the limit", [message.payload for message in subscriber.read_until(b"end")])

    def test_a_311_remote_may_have_any_number_of_messages_in_flight(self):
        self.start_bridge(version="3.1.1")
        subscriber, connection = self.connect(self.local, "in/#", durable=True), self.remote.accept().send_connack()
        connection.send(b"".join(wire.publish(4, "in/a", payload, 2, packet_id=packet_id)
                                 for packet_id, payload in enumerate(make_payloads(1000), 1)))
        for packet_id in range(1, 1001):
            connection.expect("PUBREC", packet_id=packet_id)
        self.assertEqual(subscriber.read_payloads(1000), make_payloads(1000))


class AcknowledgementTest(ScriptedCase):
    def check_refusals(self, qos, kind):
        self.start_bridge(remote={"max_inflight": 1})
        self.publish(self.local, "out/a", b"87", b"90", b"99", b"97", b"next", qos=qos)
        connection = self.remote.accept().send_connack()
        for reason in (0x87, 0x90, 0x99, 0x97):
            connection.send_ack(kind, connection.expect("PUBLISH", payload=b"%x" % reason).packet_id, reason)
        self.assertNotIn("PUBLISH", [packet.kind for packet in connection.expect_closed()])
        self.assertRegex(self.await_log(self.local, FAILED)[0]["error"], "(?i)quota")

        connection = self.remote.accept().send_connack(present=True)
        for payload in (b"97", b"next"):
            packet_id = connection.expect("PUBLISH", payload=payload, qos=qos).packet_id
            connection.send_ack(kind, packet_id)
            if qos == 2:
                connection.expect("PUBREL", packet_id=packet_id)
                connection.send_ack("PUBCOMP", packet_id)

    def test_a_permanent_refusal_drops_and_another_retries_at_qos1(self):
        self.check_refusals(1, "PUBACK")

    def test_a_permanent_refusal_drops_and_another_retries_at_qos2(self):
        self.check_refusals(2, "PUBREC")

    def check_stuck_message(self, refuse):
        """refuse(connection, message) answers message 5. The remote takes all others, and at last that one."""
        self.start_bridge(queued=make_payloads(10), version="5.0")
        connection = self.remote.accept().send_connack()
        window = [connection.expect("PUBLISH", payload=payload) for payload in make_payloads(10)]
        refuse(connection, window[5])  # the acknowledgements of messages 0 to 4 are lost with the connection

        accepted = []
        for _ in range(3):
            connection = self.remote.accept().send_connack(present=True)
            while (message := connection.expect("PUBLISH")).payload != b"5":
                accepted.append(message.payload)
                connection.send_ack("PUBACK", message.packet_id)
            connection.expect_nothing()
            refuse(connection, message)
        self.assertEqual(accepted, make_payloads(5))
        self.assertEqual(self.remote.accept().send_connack(present=True).acknowledge(5), make_payloads(5, first=5))

    def test_a_lasting_refusal_repeats_only_the_refused_message(self):
        self.check_stuck_message(lambda connection, message: connection.send_ack("PUBACK", message.packet_id, 0x97))

    def test_a_remote_that_always_closes_at_one_message(self):
        self.check_stuck_message(lambda connection, _: connection.close())
        self.assertRegex(self.await_log(self.local, FAILED, 4)[3]["error"], "last message sent.*out/a")

    def test_a_message_without_a_rule_is_acknowledged_and_dropped(self):
        self.start_bridge()
        subscriber, connection = self.connect(self.local, "#"), self.remote.accept().send_connack()
        for packet_id, topic in enumerate(("other/a", "out/a", "in/a"), 1):
            connection.send_publish(topic, b"x", 1, packet_id)
            connection.expect("PUBACK", packet_id=packet_id)
        self.assertEqual(subscriber.read().topic, "in/a")

    def test_a_held_qos2_identifier_is_a_repeat_only_while_the_remote_keeps_its_session(self):
        self.start_bridge()
        subscriber = self.connect(self.local, "in/#")
        for present, payload in ((False, b"first"), (True, b"first"), (False, b"second")):
            connection = self.remote.accept()
            # In one segment, so that the PUBLISH is read before the bridge has forgotten the identifier.
            connection.send(wire.packet("CONNACK", 0, bytes([present, 0, 0]))
                            + wire.publish(5, "in/a", payload, 2, dup=present, packet_id=7))
            connection.expect("PUBREC", packet_id=7)
            connection.close()
        self.assertEqual(subscriber.read_payloads(2), [b"first", b"second"])

    def test_qos2_flows_resume_after_our_own_kill(self):
        self.start_bridge()
        self.publish(self.local, "out/a", b"released", b"sent", qos=2)
        self.connect(self.local, "in/#", client_id="device", durable=True).disconnect()
        connection = self.remote.accept().send_connack()
        released, sent = (connection.expect("PUBLISH", payload=payload).packet_id for payload in (b"released", b"sent"))
        connection.send_ack("PUBREC", released)
        connection.expect("PUBREL", packet_id=released)
        connection.send_publish("in/a", b"once", 2, 7)
        connection.expect("PUBREC", packet_id=7)

        self.local.kill()
        self.local.start_again().await_ready()
        connection = self.remote.accept().send_connack(present=True)
        connection.expect("PUBREL", packet_id=released)
        connection.expect("PUBLISH", packet_id=sent, payload=b"sent", dup=True)
        connection.send_publish("in/a", b"once", 2, 7, dup=True)
        connection.send_publish("in/a", b"end", 2, 8)
        device = self.connect(self.local, client_id="device", durable=True)
        self.assertEqual([message.payload for message in device.read_until(b"end")], [b"once"])


if __name__ == "__main__":
    main()
