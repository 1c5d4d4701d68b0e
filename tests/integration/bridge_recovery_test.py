"""A bridge gets past messages that a broker never accepts, restores retained values, and tells replies from loops."""

import contextlib
import time

from bridge_case import NAME, BridgeCase, make_bridge, make_payloads, make_rule
from harness import main, wait_for
from scripted_remote import ScriptedRemote
from support.bridge_log import CONNECTED, FAILED
from support.mosquitto import needs_mosquitto
from support.relay import Relay
from vernemq_webhooks_test import Service, make_settings

DROPPED = "bridge dropped a message"
LARGE = b"x" * 2000


class RecoveryCase(BridgeCase):
    def assert_dropped(self, local, topic, reason, count=1):
        self.await_log(local, DROPPED, count, topic=topic, reason=reason)
        self.assertGreaterEqual(local.metric("ternmq_bridge_dropped_total", bridge=NAME, reason=reason), count)


@needs_mosquitto
class PoisonTest(RecoveryCase):
    def check_outgoing(self, remote, reason, **keys):
        local, subscriber = self.start_connected(make_bridge(remote.port, **keys)), self.connect(remote, "out/#")
        for qos in (1, 2):
            self.publish(local, f"out/large{qos}", LARGE, qos=qos)
            self.publish(local, "out/next", b"next", qos=2)
            self.assertEqual(subscriber.read().payload, b"next")
            self.assert_dropped(local, f"out/large{qos}", reason)

    def test_mosquitto_answers_packet_too_large(self):
        self.check_outgoing(self.make_mosquitto(["message_size_limit 1000"]).start(), "too_large")

    def test_ternmq_answers_implementation_specific_error(self):
        self.check_outgoing(self.start_ternmq(settings={"mqtt.max_payload_size": 1000}), "refused")

    def test_mosquitto_closes_with_mqtt_311(self):
        self.check_outgoing(self.make_mosquitto(["max_packet_size 1000"]).start(), "refused", version="3.1.1")

    def test_a_retained_value_of_qos0_does_not_end_every_connection(self):
        remote, local = self.make_mosquitto(["max_packet_size 1000"]).start(), self.start_ternmq()
        for topic, payload in (("out/a", b"a"), ("out/large", LARGE), ("out/z", b"z")):
            self.publish(local, topic, payload, retain=True)
        subscriber = self.connect(remote, "out/z")
        self.reload_bridges(local, make_bridge(remote.port, make_rule("out/#", qos=0), version="3.1.1"))
        self.assert_dropped(local, "out/large", "refused")
        self.assertEqual(subscriber.read().payload, b"z")

    def test_a_value_deep_in_the_replay_of_a_two_way_bridge(self):
        remote, local = self.make_mosquitto(["max_packet_size 1000"]).start(), self.start_ternmq()
        for number in range(40):
            self.publish(local, f"a/{number}", b"value", retain=True)
        self.publish(local, "b/large", LARGE, retain=True)
        for number in range(40):
            self.publish(local, f"c/{number}", b"value", retain=True)
        rules = make_rule("a/#"), make_rule("b/#"), make_rule("c/#"), make_rule("v/#", "both")
        self.reload_bridges(local, make_bridge(remote.port, *rules, version="3.1.1"))
        self.assert_dropped(local, "b/large", "refused")

    def test_incoming_messages_that_we_never_accept(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port, remote={"max_inflight": 2}),
                                     settings={"mqtt.max_packet_size": "4KiB", "mqtt.max_payload_size": 1000})
        subscriber = self.connect(local, "in/#")
        self.publish(remote, "in/packet", *[LARGE * 3] * 3)
        self.publish(remote, "in/payload", LARGE, qos=2)
        self.publish(remote, "in/next", b"next")
        self.assertEqual(subscriber.read().payload, b"next")
        self.assert_dropped(local, "in/packet", "too_large", 3)
        self.assert_dropped(local, "in/payload", "too_large")
        self.assertEqual(len(self.await_log(local, CONNECTED)), 1)

    def test_a_failing_hook_keeps_a_message_and_a_denied_new_topic_drops_it(self):
        service, remote = self.enterContext(contextlib.closing(Service())), self.make_mosquitto().start()
        acl = self.write_file("acl", "topic read #\ntopic read $SYS/#\nuser edge\ntopic in/#\ntopic out/#\n")
        settings = {**make_settings(service, ["auth_on_publish"]), "auth.allow_anonymous": True, "auth.acl_file": acl}
        local = self.start_connected(make_bridge(remote.port, local_user="edge"), settings=settings)
        call = ("auth_on_publish", f"$bridge/{NAME}")
        service.responses[call] = (500, b"", {})
        self.publish(remote, "in/odd", b"odd")
        self.assertIn("'in/odd' stays at the remote broker", self.await_log(local, FAILED)[0]["error"])
        service.responses[call] = {"result": "ok", "modifiers": {"topic": "elsewhere"}}
        self.assert_dropped(local, "in/odd", "refused")

    def test_a_lower_granted_qos_is_reported(self):
        local = self.start_connected(make_bridge(self.make_mosquitto(["max_qos 1"]).start().port, version="3.1.1"))
        self.assertIn("granted only QoS 1", self.await_log(local, "bridge subscription failed")[0]["error"])


class InvalidMessageTest(RecoveryCase):
    def test_a_response_topic_with_a_wildcard(self):
        """Mosquitto 2.0.11 forwards such a message; 2.0.21 refuses it from the publisher."""
        remote = self.enterContext(ScriptedRemote())
        local = self.start_disconnected(make_bridge(remote.port))
        subscriber, connection = self.connect(local, "in/#"), remote.accept().send_connack()
        connection.send_publish("in/odd", b"odd", 1, 1, props={"response_topic": "replies/#"})
        connection.expect("PUBACK", packet_id=1)
        connection.send_publish("in/next", b"next", 1, 2)
        self.assertEqual(subscriber.read().payload, b"next")
        self.assert_dropped(local, "in/odd", "invalid")


class OutageTest(RecoveryCase):
    def test_a_remote_that_closes_at_every_publish_loses_nothing(self):
        remote = self.enterContext(ScriptedRemote())
        local = self.start_disconnected(make_bridge(remote.port, make_rule("out/#"), version="3.1.1"))
        self.publish(local, "out/a", *make_payloads(3))
        for _ in range(8):
            connection = remote.accept().send_connack(present=True)
            connection.expect("PUBLISH")
            connection.close()
        connection, arrived = remote.accept().send_connack(present=True), []
        while len(arrived) < 3:
            message = connection.expect("PUBLISH")
            connection.send_ack("PUBACK", message.packet_id)
            arrived += [message.payload] if message.topic == "out/a" else []
        self.assertEqual(arrived, make_payloads(3))

    def test_a_line_that_breaks_by_itself_loses_nothing(self):
        remote = self.enterContext(ScriptedRemote())
        bridge = make_bridge(remote.port, make_rule("out/#"), version="3.1.1", state={"remote": False})
        local = self.start_disconnected(bridge)
        self.publish(local, "out/a", b"good")
        # Four connections end at the message, one while it is held back, and two more at the message.
        for at_message in [True] * 4 + [False] + [True] * 2:
            connection = remote.accept()
            connection.answers_pings = at_message
            connection.send_connack(present=True)
            if at_message:
                connection.expect("PUBLISH", payload=b"good")
            else:
                wait_for(lambda: connection.pings, "the probe", 60)
            connection.close()
        remote.accept().send_connack(present=True).expect("PUBLISH", payload=b"good")

    def test_a_message_that_outlasts_the_keep_alive_gets_more_time(self):
        remote = self.enterContext(ScriptedRemote())
        bridge = make_bridge(remote.port, make_rule("out/#"), keepalive="1s", state={"remote": False})
        local = self.start_disconnected(bridge)
        self.publish(local, "out/large", LARGE)
        lifetimes = []
        for _ in range(3):
            connection, began = remote.accept(), time.monotonic()
            connection.answers_pings = False
            connection.send_connack(present=True).expect("PUBLISH", topic="out/large")
            connection.expect_closed()
            lifetimes.append(time.monotonic() - began)
        self.assertGreater(lifetimes[2], 3.5, "two intervals, and two more")
        self.assertIn("'out/large', QoS 1, 2000 bytes", self.await_log(local, FAILED)[0]["error"])

    def test_a_full_retained_store_keeps_the_message_at_the_remote(self):
        remote = self.enterContext(ScriptedRemote())
        local = self.start_disconnected(make_bridge(remote.port, state={"remote": False}),
                                        settings={"mqtt.retain_max_messages": 1})
        connection = remote.accept().send_connack()
        self.await_state(local, b"1")
        connection.send_publish("in/a", b"value", 1, 1, retain=True)
        self.assertEqual(connection.expect_closed(), [])
        self.assertRegex(self.await_log(local, FAILED)[0]["error"], "'in/a'.*retained store is full")


@needs_mosquitto
class ResyncTest(RecoveryCase):
    def await_values(self, broker, expected):
        def read():
            with self.connect(broker, "v/#", "end") as client:
                client.publish_all("end", [b"end"])
                return {message.topic: message.payload for message in client.read_until(b"end")}

        wait_for(lambda: read() == expected, f"the retained values {expected}", 30, 0.1)

    def check_outage(self, version, *rules):
        remote = self.make_mosquitto().start()
        line = self.enterContext(Relay(remote.port))
        local = self.start_connected(make_bridge(line.port, *rules, version=version))
        sources = {"v/up/a": local, "v/up/deleted": local, "v/down/a": remote}
        for topic, source in sources.items():
            self.publish(source, topic, b"old", qos=0, retain=True)
        for broker in (local, remote):
            self.await_values(broker, dict.fromkeys(sources, b"old"))
        line.set_open(False)
        self.await_state(local, b"0")
        for topic, source in sources.items():
            self.publish(source, topic, b"" if "deleted" in topic else b"new", retain=True)
        line.set_open(True)
        for broker in (local, remote):
            self.await_state(broker, b"1")
            self.await_values(broker, {"v/up/a": b"new", "v/down/a": b"new"})

    def test_one_way_rules_of_qos0(self):
        for version in ("3.1.1", "5.0"):
            with self.subTest(version):
                self.check_outage(version, make_rule("v/up/#", "out", 0), make_rule("v/down/#", "in", 0))

    def test_a_two_way_rule_keeps_the_changes_of_both_sides(self):
        for version, qos in (("3.1.1", 0), ("5.0", 0), ("5.0", 1)):
            with self.subTest(version=version, qos=qos):
                self.check_outage(version, make_rule("v/#", "both", qos))

    def test_local_changes_that_a_dead_line_swallowed_win(self):
        remote = self.make_mosquitto().start()
        line = self.enterContext(Relay(remote.port))
        local = self.start_connected(make_bridge(line.port, make_rule("v/#", "both", qos=0), version="3.1.1"))
        for topic in ("v/changed", "v/deleted"):
            self.publish(local, topic, b"old", retain=True)
        self.await_values(remote, {"v/changed": b"old", "v/deleted": b"old"})
        line.swallowed = bytearray()
        self.publish(local, "v/deleted", b"", retain=True)
        self.publish(local, "v/changed", b"new", retain=True)
        wait_for(lambda: b"new" in line.swallowed, "the bridge to send both")
        line.set_open(False)
        line.set_open(True)
        for broker in (remote, local):
            self.await_values(broker, {"v/changed": b"new"})

    def test_the_replay_leaves_the_remote_state_alone(self):
        remote, local = self.make_mosquitto().start(), self.start_ternmq()
        self.publish(local, "v/z", b"last", retain=True)
        self.reload_bridges(local, make_bridge(remote.port, make_rule("v/#"), state={"topic": "v/state"}))
        self.await_values(remote, {"v/state": b"1", "v/z": b"last"})


@needs_mosquitto
class LoopMarkTest(RecoveryCase):
    def test_replies_that_copy_the_user_properties_cross(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port))
        sides = [(self.connect(local, "in/#"), "out/a"), (self.connect(remote, "out/#"), "in/a")]
        marks = []
        for turn, payload in enumerate((b"1", b"1", b"2", b"3", b"4", b"4")):
            sender, topic = sides[turn % 2]
            sender.publish_all(topic, [payload], props={"user_property": marks})
            message = sides[1 - turn % 2][0].read()
            marks = message.properties["user_property"]
            self.assertEqual((message.payload, len(marks)), (payload, 1))

    def test_a_ring_whose_prefix_grows_ends(self):
        first, second = self.start_ternmq(), self.start_ternmq()
        for broker, other, name in ((first, second, NAME), (second, first, "back")):
            self.reload_bridges(broker, make_bridge(other.port, make_rule("r/#", remote_prefix="r/"), name=name))
            self.await_state(broker, b"1", f"$SYS/broker/connection/{name}/state")
        self.publish(first, "r/a", b"looping")
        self.assert_dropped(first, "r/r/r/a", "loop")


if __name__ == "__main__":
    main()
