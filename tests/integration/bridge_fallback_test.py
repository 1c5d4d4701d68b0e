"""A bridge adapts to what the remote broker refuses, and so connects wherever a bridge of Mosquitto does."""

import socket

from bridge_case import NAME, BridgeCase, make_bridge, make_rule
from conformance import wire
from harness import free_port, main, wait_for
from scripted_remote import ScriptedRemote
from support.bridge_log import CONNECTED, FAILED, BridgeLog
from support.mosquitto import needs_mosquitto
from support.relay import Relay

ADAPTED = "bridge adapted to the remote broker"
REFUSAL = bytes.fromhex("20020001")


class VersionFilter(Relay):
    """Passes connections with the given protocol levels on to a broker. Others get `refusal` and are closed."""

    def __init__(self, target_port, levels, refusal=REFUSAL):
        self.tried, self._levels, self._refusal = [], levels, refusal
        super().__init__(target_port)

    def admit(self, near):
        body = wire.Cursor(near.recv(4096, socket.MSG_PEEK)[1:])
        body.varint()
        body.string()
        self.tried.append(level := body.byte())
        if level not in self._levels:
            near.recv(4096)  # a close with unread input is a reset
            near.sendall(self._refusal)
        return level in self._levels


@needs_mosquitto
class MosquittoTest(BridgeCase):
    def start_behind_filter(self, levels, *rules, refusal=REFUSAL, **keys):
        self.remote = self.make_mosquitto(persistence=True).start()
        self.filter = self.enterContext(VersionFilter(self.remote.port, levels, refusal))
        self.local = self.start_connected(make_bridge(self.filter.port, *rules, **keys))

    def test_overlapping_rules_use_5_if_the_bridge_bit_is_refused(self):
        self.start_behind_filter((4, 5), make_rule("a/#", "both"), version="3.1.1")
        self.assertEqual(self.filter.tried, [0x84, 5])
        self.assert_carries(self.local, self.remote, "a/up")
        self.assert_carries(self.remote, self.local, "a/down")

    def test_overlapping_rules_echo_once_if_nothing_else_is_accepted(self):
        self.start_behind_filter((4,), make_rule("a/#", "both"), version="3.1.1")
        self.assertEqual(self.filter.tried, [0x84, 5, 4])
        self.assertIn("overlap", self.await_log(self.local, ADAPTED)[0]["effect"])
        here, there = self.connect(self.local, "a/#"), self.connect(self.remote, "a/#")
        for payload in (b"first", b"second"):
            self.publish(self.local, "a/up", payload)
            self.assertEqual(here.read_payloads(2), [payload, payload])
            self.assertEqual(there.read().payload, payload)

    def test_a_broker_of_mqtt_31(self):
        self.start_behind_filter((3, 0x83), version="3.1.1")
        self.assertEqual(self.filter.tried, [0x84, 4, 5, 0x83])
        self.assertEqual(self.await_log(self.local, CONNECTED)[0]["protocol"], "3.1")
        self.assertIn(f" as {NAME} (p1, c0", self.remote.log())
        self.assert_carries_both_ways(self.local, self.remote)

        # Its CONNACK does not tell that the session is lost.
        self.remote.kill()
        self.await_state(self.local, b"0")
        self.remote.start()
        self.await_state(self.local, b"1")
        self.assert_carries_both_ways(self.local, self.remote)

    def test_a_broker_of_mqtt_31_that_closes_at_everything_else(self):
        self.start_behind_filter((3,), refusal=b"")
        self.assertEqual(self.filter.tried, [5, 0x84, 4, 0x83, 3] * 2)
        self.assert_carries_both_ways(self.local, self.remote)

    def test_a_broker_without_retained_messages(self):
        remote = self.make_mosquitto(["retain_available false"]).start()
        local = self.start_connected(make_bridge(remote.port, version="5.0"))
        subscriber = self.connect(remote, "out/#")
        self.publish(local, "out/a", b"value", retain=True)
        self.assertEqual(subscriber.read().payload, b"value")
        self.assertIn("RETAIN", self.await_log(local, ADAPTED)[0]["effect"])
        self.assertEqual(BridgeLog(local).find(FAILED), [])

    def test_a_broker_of_qos0(self):
        port = free_port()
        remote = self.make_mosquitto([f"listener {port} 127.0.0.1", "max_qos 0"]).start()
        wait_for(lambda: " running" in remote.log(), "Mosquitto to open all listeners")
        local = self.start_connected(make_bridge(port, version="5.0"))
        subscriber = self.connect(remote, "out/#")
        self.publish(local, "out/a", b"value", qos=2)
        message = subscriber.read()
        self.assertEqual((message.payload, message.qos), (b"value", 0))
        self.assertEqual(BridgeLog(local).find(FAILED), [])


class ScriptedTest(BridgeCase):
    def start_bridge(self, **keys):
        self.remote = self.enterContext(ScriptedRemote())
        self.local = self.start_disconnected(make_bridge(self.remote.port, **keys))

    def test_every_form_of_refusal_leads_from_5_to_311(self):
        self.start_bridge(version="5.0")
        for refusal in ("20020001", "20020084", "2003000100", "2003008400"):
            with self.subTest(refusal=refusal):
                connection = self.remote.accept()
                self.assertEqual(connection.connect.level, 5)
                connection.send(bytes.fromhex(refusal))
                connection = self.remote.accept()
                self.assertEqual(connection.connect.level, 0x84)
                connection.send_connack(3)

    def test_the_will_gives_up_retain_and_qos(self):
        self.start_bridge()
        for qos, retain, reason in ((1, True, 0x9A), (1, False, 0x9B), (0, False, 0)):
            connection = self.remote.accept()
            self.assertEqual((connection.connect.will["qos"], connection.connect.will["retain"]), (qos, retain))
            connection.send_connack(reason)
        connection.expect("PUBLISH", payload=b"1", qos=0, retain=False)

    def test_a_slow_broker_gets_more_time_at_the_second_attempt(self):
        self.start_bridge()
        self.remote.accept().expect_closed()
        connection = self.remote.accept()
        connection.expect_nothing(11)
        connection.send_connack()
        self.await_state(self.local, b"1")

    def test_a_redirect_names_its_target(self):
        self.start_bridge()
        self.remote.accept().send_connack(0x9D, server_reference="new.invalid:8883")
        self.assertIn("redirects to 'new.invalid:8883'", self.await_log(self.local, FAILED)[0]["error"])
        connection = self.remote.accept().send_connack()
        self.await_state(self.local, b"1")
        connection.send(wire.packet("DISCONNECT", 0, b"\x9c" + wire.properties({"server_reference": "other.invalid"})))
        self.assertIn("redirects to 'other.invalid'", self.await_log(self.local, FAILED, 2)[1]["error"])


if __name__ == "__main__":
    main()
