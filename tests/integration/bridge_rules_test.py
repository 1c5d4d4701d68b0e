"""What crosses a bridge and how: rules, retained messages, MQTT 5.0 properties, loops, access rules and reloads."""

import time

from bridge_case import NAME, RETAIN_AS_PUBLISHED, BridgeCase, make_bridge, make_rule
from harness import main, wait_for
from support.admin_port import ask
from support.bridge_log import CONNECTED, FAILED, BridgeLog
from support.mosquitto import needs_mosquitto


def summarize(messages, *fields):
    return [tuple(getattr(message, field) for field in fields) for message in messages]


@needs_mosquitto
class RuleTest(BridgeCase):
    def test_direction_qos_and_prefixes(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(
            remote.port,
            make_rule("sensors/#", "out", 1, remote_prefix="plant7/"),
            make_rule("+/set", "in", 2, local_prefix="cmd/", remote_prefix="plant7/cmd/"),
            make_rule("", "out", 2, local_prefix="alarm", remote_prefix="alarms/plant7"),
            make_rule("", "in", 1, local_prefix="clock", remote_prefix="time/utc"),
            {"filter": "plain/#"}))
        # source, topic, QoS; then the topic and QoS on the other side, or None
        cases = [(local, "cmd/valve/set", 1, None), (local, "alarm/more", 1, None), (local, "other", 1, None),
                 (local, "sensors/a/b", 2, ("plant7/sensors/a/b", 1)), (local, "sensors", 0, ("plant7/sensors", 0)),
                 (local, "alarm", 2, ("alarms/plant7", 2)), (local, "plain/a", 2, ("plain/a", 0)),
                 (remote, "plant7/sensors/a", 1, None), (remote, "plain/a", 1, None), (remote, "cmd/valve/set", 1, None),
                 (remote, "plant7/cmd/valve/set", 2, ("cmd/valve/set", 2)), (remote, "time/utc", 2, ("clock", 1))]
        subscriber, last_source = None, None
        for source, topic, qos, expected in cases:
            if source is not last_source:
                subscriber, last_source = self.connect(remote if source is local else local, "#"), source
            self.publish(source, topic, topic.encode(), qos=qos)
            if expected:
                self.assertEqual(summarize([subscriber.read()], "topic", "qos", "payload"), [(*expected, topic.encode())])

    def check_no_echo(self, remote, **keys):
        local = self.start_connected(make_bridge(remote.port, make_rule("#", "both", 2, local_prefix="l/", remote_prefix="r/"),
                                                 **keys))
        sides = [(self.connect(local, "l/#"), "l/a"), (self.connect(remote, "r/#"), "r/a")]
        for number in range(8):
            publisher, topic = sides[number % 2]
            publisher.publish_all(topic, [b"%d" % number], qos=1 + number // 2 % 2)
            for client, topic in sides:
                self.assertEqual(summarize([client.read()], "topic", "payload"), [(topic, b"%d" % number)])

    def test_both_does_not_echo_with_mqtt_5(self):
        self.check_no_echo(self.make_mosquitto().start(), version="5.0", loop_guard=False)

    def test_both_does_not_echo_with_mqtt_311(self):
        self.check_no_echo(self.make_mosquitto().start(), version="3.1.1")

    def test_both_does_not_echo_with_a_second_ternmq(self):
        self.check_no_echo(self.start_ternmq(), version="3.1.1")

    def test_overlapping_rules_send_one_copy(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port, make_rule("a/#"), make_rule("+/b")))
        subscriber = self.connect(remote, "#")
        self.publish(local, "a/b", b"once", b"end")
        self.assertEqual(summarize(subscriber.read_until(b"end"), "payload"), [(b"once",)])

    def test_a_hub_forwards_from_one_bridge_to_another(self):
        source, target = self.make_mosquitto().start(), self.make_mosquitto().start()
        hub = self.start_connected(make_bridge(source.port, make_rule("a/#", "in")))
        self.reload_bridges(hub, *hub.settings["bridges"], make_bridge(target.port, make_rule("a/#"), name="onward"))
        self.await_state(hub, b"1", "$SYS/broker/connection/onward/state")
        self.assert_carries(source, target, "a/b")

    def test_local_user_applies_the_acl(self):
        acl = self.write_file("acl", "topic readwrite #\ntopic read $SYS/#\n"
                                     f"user {NAME}\ntopic read out/#\ntopic deny out/secret\ntopic write in/allowed\n")
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port, local_user=NAME), settings={"auth.acl_file": acl})
        for source, target, denied, allowed in ((local, remote, "out/secret", "out/allowed"),
                                                (remote, local, "in/secret", "in/allowed")):
            subscriber = self.connect(target, denied, allowed)
            for qos in (1, 2):
                self.publish(source, denied, b"denied", qos=qos)
                self.publish(source, allowed, b"allowed", qos=qos)
                self.assertEqual(subscriber.read_until(b"allowed"), [])
        self.assertEqual(len(self.await_log(local, CONNECTED)), 1)
        self.await_log(local, "bridge dropped a message", direction="in", topic="in/secret")


@needs_mosquitto
class RetainedTest(BridgeCase):
    def read_retained(self, broker, prefix):
        """Returns {topic: payload}. Each broker has sent a subscription's retained messages before later ones."""
        with self.connect(broker, f"{prefix}/#", "end") as client:
            client.publish_all("end", [b"end"])
            return dict(summarize(client.read_until(b"end"), "topic", "payload"))

    def check_retain_flag(self, version):
        remote = self.make_mosquitto().start()
        self.publish(remote, "in/before", b"before", retain=True)
        local = self.start_connected(make_bridge(remote.port, version=version))
        for source, target, prefix in ((local, remote, "out"), (remote, local, "in")):
            subscriber = self.connect(target, f"{prefix}/live/#", options=RETAIN_AS_PUBLISHED)
            self.publish(source, f"{prefix}/live/kept", b"kept", retain=True)
            self.publish(source, f"{prefix}/live/deleted", b"deleted", b"", retain=True)
            self.publish(source, f"{prefix}/live/plain", b"plain")
            self.assertEqual(summarize([subscriber.read() for _ in range(4)], "payload", "retain"),
                             [(b"kept", True), (b"deleted", True), (b"", True), (b"plain", False)])
        self.assertEqual(self.read_retained(remote, "out"), {"out/live/kept": b"kept"})
        expected = {"in/before": b"before", "in/live/kept": b"kept"}
        wait_for(lambda: self.read_retained(local, "in") == expected, f"the retained messages {expected}")

    def test_retain_crosses_with_mqtt_5(self):
        self.check_retain_flag("5.0")

    def test_retain_crosses_with_mqtt_311(self):
        self.check_retain_flag("3.1.1")

    def test_values_are_sent_at_each_connection_and_deletes_are_queued(self):
        remote = self.make_mosquitto(persistence=True).start()
        self.publish(remote, "in/value", b"theirs", qos=0, retain=True)
        local = self.start_ternmq()
        for name in ("a", "b"):
            self.publish(local, f"out/{name}", name.encode(), retain=True)
        at_local = self.connect(local, "in/#")
        self.reload_bridges(local, make_bridge(remote.port))
        wait_for(lambda: self.read_retained(remote, "out") == {"out/a": b"a", "out/b": b"b"}, "the retained values")
        self.assertEqual(at_local.read().payload, b"theirs")

        # Retain Handling 2: this session sees only what is published from now on.
        self.connect(remote, "out/#", qos=1, options=0x20, client_id="witness", durable=True).disconnect()
        self.await_state(local, b"1")
        self.assert_carries(remote, local, "in/flush", qos=0)  # follows the remote's acknowledgements of the values
        at_local.read_payloads(3)
        remote.stop()
        self.await_state(local, b"0")
        self.publish(local, "out/a", b"", retain=True)
        remote.start()
        self.await_state(local, b"1")
        witness = self.connect(remote, client_id="witness", durable=True)
        self.assertEqual(summarize([witness.read(), witness.read()], "topic", "payload"), [("out/a", b""), ("out/b", b"b")])
        self.assertEqual(self.read_retained(remote, "out"), {"out/b": b"b"})
        # The unchanged incoming value is not published again.
        self.publish(remote, "in/next", b"next")
        self.assertEqual(at_local.read().payload, b"next")

        remote.kill()
        remote.persistence = False
        remote.start()
        wait_for(lambda: self.read_retained(remote, "out") == {"out/b": b"b"}, "the value, at a remote that lost its state")

    def test_a_stream_gets_each_retained_reading_once_across_reconnects(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port))
        self.assertEqual(ask(local, "POST", "/streams", {"name": "s", "filters": ["in/#"], "max_bytes": "1MiB"})[0], 200)
        for name in ("same", "queued", "changed"):
            self.publish(remote, f"in/{name}", b"1", retain=True)
        self.connect(local, "$stream/s@earliest", qos=1).read_payloads(3)
        # These follow the bridge's acknowledgements, without which Mosquitto would repeat the readings.
        self.assert_carries(local, remote, "out/flush")
        local.stop()
        self.publish(remote, "in/queued", b"1", b"1", b"2", retain=True)
        self.publish(remote, "in/changed", b"3", qos=0, retain=True)
        local.start_again().await_ready()
        self.await_state(local, b"1")
        reader = self.connect(local, "$stream/s@earliest", qos=1)
        self.assertEqual(sorted(reader.read_payloads(7)), [b"1"] * 5 + [b"2", b"3"])
        self.publish(remote, "in/same", b"1", b"end", retain=True)
        self.assertEqual(reader.read_payloads(2), [b"1", b"end"])
        self.assertEqual(local.metric("ternmq_bridge_retained_unchanged_total"), 2)
        self.assertEqual(local.log().count("fetched retained values that are unchanged"), 1)


@needs_mosquitto
class PropertiesTest(BridgeCase):
    PROPERTIES = {"payload_format_indicator": 1, "content_type": "text/plain", "response_topic": "reply/7",
                  "correlation_data": b"\x00\xff", "user_property": [("a", "1"), ("b", "2"), ("a", "3")]}

    def check_properties(self, added, **keys):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port, **keys))
        for source, target, topic in ((local, remote, "out/a"), (remote, local, "in/a")):
            subscriber = self.connect(target, topic)
            self.publish(source, topic, b"text", props={**self.PROPERTIES, "message_expiry_interval": 1000})
            got = subscriber.read().properties
            got.pop("topic_alias", None)
            self.assertIn(got.pop("message_expiry_interval"), range(900, 1001))
            self.assertEqual([name for name, _ in got["user_property"][3:]], added)
            self.assertEqual({**got, "user_property": got["user_property"][:3]}, self.PROPERTIES)

    def test_properties_cross_and_the_loop_guard_adds_one(self):
        self.check_properties(["ternmq-via"])

    def test_properties_cross_unchanged_without_the_loop_guard(self):
        self.check_properties([], loop_guard=False)

    def test_a_message_with_the_most_user_properties_does_not_block_the_queue(self):
        remote = self.start_ternmq()
        local, subscriber = self.start_connected(make_bridge(remote.port)), self.connect(remote, "out/#")
        self.publish(local, "out/a", b"full", props={"user_property": [("a", "b")] * 1000})
        self.publish(local, "out/a", b"next")
        self.assertEqual(subscriber.read_payloads(2), [b"full", b"next"])
        self.assertEqual(BridgeLog(local).find(FAILED), [])

    def test_messages_expire_in_the_queue(self):
        remote = self.make_mosquitto(persistence=True).start()
        self.connect(remote, "out/#", client_id="witness", durable=True).disconnect()
        remote.stop()
        local = self.start_disconnected(make_bridge(remote.port))
        for seconds in (1, 1000):
            self.publish(local, "out/a", b"%d" % seconds, props={"message_expiry_interval": seconds})
        time.sleep(2.1)
        message = self.connect(remote.start(), client_id="witness", durable=True).read()
        self.assertEqual(message.payload, b"1000")
        self.assertLess(message.properties["message_expiry_interval"], 1000)


class LoopTest(BridgeCase):
    def check_loop_ends(self, direction):
        """A message returns at most once to its origin, where the other broker's bridge is an ordinary client."""
        brokers = [self.start_ternmq(), self.start_ternmq()]
        for broker, other, name in zip(brokers, reversed(brokers), "ab"):
            self.reload_bridges(broker, make_bridge(other.port, make_rule("loop/#", direction), name=name))
            self.await_state(broker, b"1", f"$SYS/broker/connection/{name}/state")
        clients = [self.connect(broker, "loop/#") for broker in brokers]
        clients[0].publish_all("loop/a", [b"looping"])
        # Each marker follows the message over one more hop.
        seen = [[], []]
        for hop in range(8):
            clients[hop % 2].publish_all("loop/a", [b"%d" % hop])
            seen[1 - hop % 2] += [message.payload for message in clients[1 - hop % 2].read_until(b"%d" % hop)]
        self.assertIn(seen[0].count(b"looping"), (1, 2))
        self.assertEqual(seen[1].count(b"looping"), 1)

    def test_two_brokers_that_send_to_each_other(self):
        self.check_loop_ends("out")

    def test_two_brokers_that_receive_from_each_other(self):
        self.check_loop_ends("in")


@needs_mosquitto
class ReloadTest(BridgeCase):
    def test_only_the_changed_bridge_restarts_and_removed_rules_stop(self):
        remote = self.make_mosquitto(["log_type all"]).start()
        kept = [make_rule("out/kept"), make_rule("in/kept", "in")]
        steady = make_bridge(remote.port, make_rule("steady/#"), name="steady")
        local = self.start_ternmq(make_bridge(remote.port, *kept, make_rule("out/old"), make_rule("in/old", "in")), steady)
        self.await_state(local, b"1")
        self.await_log(local, CONNECTED, bridge="steady")
        self.assert_carries(local, remote, "out/old")
        self.assert_carries(remote, local, "in/old")

        self.reload_bridges(local, steady, make_bridge(remote.port, *kept, make_rule("out/new"), make_rule("in/new", "in")))
        self.await_log(local, CONNECTED, 2, bridge=NAME)
        wait_for(lambda: f"{NAME} 1 in/new" in remote.log() and f"Received UNSUBSCRIBE from {NAME}" in remote.log(),
                 "the remote subscriptions to change")
        for source, target, prefix in ((local, remote, "out"), (remote, local, "in")):
            subscriber = self.connect(target, f"{prefix}/#")
            for name in ("old", "kept", "new"):
                self.publish(source, f"{prefix}/{name}", b"after " + name.encode())
            self.assertEqual([message.topic for message in subscriber.read_until(b"after new")
                              if message.payload.startswith(b"after")], [f"{prefix}/kept"])
        self.assertNotRegex(remote.log(), rf"Sending PUBLISH to {NAME} .*'in/old', \.\.\. \(9 bytes")
        self.assert_carries(local, remote, "steady/a")
        self.assertEqual(len(BridgeLog(local).find(CONNECTED, bridge="steady")), 1)
        self.assertEqual(remote.log().count(" as steady "), 1)

    def test_a_removed_bridge_stops_and_keeps_its_queue(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port))
        subscriber = self.connect(remote, "out/#")
        self.reload_bridges(local)
        for broker in (local, remote):
            self.await_state(broker, b"0")
        self.publish(local, "out/a", b"queued")
        self.assertEqual(subscriber.ping(), [])
        self.reload_bridges(local, make_bridge(remote.port))
        self.assertEqual(subscriber.read().payload, b"queued")

    def test_an_invalid_file_leaves_the_bridge_running(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port))
        self.request_reload(local, make_bridge(remote.port, make_rule("a/#/b")))
        local.await_lines("bridges[0].topics[0].filter")
        self.assert_carries_both_ways(local, remote)
        self.assertEqual(remote.log().count(f" as {NAME} "), 1)


if __name__ == "__main__":
    main()
