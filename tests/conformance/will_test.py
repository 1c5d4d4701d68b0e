#!/usr/bin/python3
"""Will messages: when they are published, how, and when not (3.1.2.5, 3.1.3.2, 3.14.4)."""

import time

import wire
import harness
from harness import shows, mosquitto_deviates


class Wills(harness.Case):
    def will(self, **more):
        return {"topic": self.topic("will"), "payload": b"gone", "qos": 1, **more}

    def watch(self, v, qos=2):
        watcher = self.connect(v)
        watcher.subscribe((self.topic("will"), qos))
        return watcher

    @shows(v3="3.1.2-8", v5="3.1.2-7 3.1.2-8")
    def published_when_the_connection_is_lost(self, v):
        watcher = self.watch(v)
        self.connect(v, will=self.will()).drop()
        watcher.message(topic=self.topic("will"), payload=b"gone", qos=1, retain=False, dup=False)

    @shows(v3="3.1.2-8 4.8.0-1", v5="3.1.2-8")
    def published_after_a_protocol_error(self, v):
        watcher = self.watch(v)
        client = self.connect(v, will=self.will())
        client.send(wire.subscribe(v, 1, []))
        client.expect_error(0x82)
        watcher.message(payload=b"gone")

    @shows(v3="3.1.2-8 3.1.2-24", v5="3.1.2-8 3.1.2-22")
    def published_when_the_keep_alive_runs_out(self, v):
        watcher = self.watch(v)
        client = self.connect(v, will=self.will(), keep_alive=1)
        client.expect_error(0x8D)
        watcher.message(payload=b"gone")

    @shows(v3="3.1.2-8", v5="3.1.2-8")
    def published_when_another_connection_takes_the_client_id(self, v):
        watcher, client_id = self.watch(v), self.name()
        self.connect(v, client_id, will=self.will())
        self.connect(v, client_id)
        watcher.message(payload=b"gone")

    @shows(v3="3.1.2-8", v5="3.1.2-8")
    def published_at_once_on_an_idle_broker(self, v):
        """Nothing else happens on this broker: a will that waits for the next event of any client is late."""
        broker = self.own_broker(node__threads=1)
        watcher = self.connect(v, broker=broker)
        for qos in (0, 1, 2):
            watcher.subscribe((self.topic("will"), qos))
            client = self.connect(v, broker=broker, will=self.will(qos=qos))
            time.sleep(0.1)  # every turn that the CONNECT has caused is over
            client.drop()
            watcher.message(payload=b"gone", qos=qos, timeout=2 * harness.SLOWNESS)

    @shows(v3="3.1.2-9", v5="3.1.2-7 3.1.2-9")
    def each_qos_is_used(self, v):
        watcher = self.watch(v)
        for qos in (0, 1, 2):
            self.connect(v, will=self.will(qos=qos, payload=bytes([qos]))).drop()
            watcher.message(qos=qos, payload=bytes([qos]))

    @shows(v3="3.1.2-10 3.14.4-3", v5="3.1.2-10 3.14.4-3")
    def not_published_after_disconnect(self, v):
        watcher = self.watch(v)
        client = self.connect(v, will=self.will())
        client.disconnect()
        watcher.expect_nothing(via=self.connect(v), settle=0.2)

    @shows(v3="3.1.2-10", v5="3.1.2-10")
    def published_once_only(self, v):
        """The will is removed when it has been published: the next connection of the session has none."""
        watcher, client_id = self.watch(v), self.name()
        self.durable(v, client_id, will=self.will()).drop()
        watcher.message(payload=b"gone")
        self.durable(v, client_id).drop()
        watcher.expect_nothing(via=self.connect(v), settle=0.2)

    @shows(v3="3.1.2-12", v5="")
    def no_will_no_message(self, v):
        watcher = self.watch(v)
        self.connect(v).drop()
        watcher.expect_nothing(via=self.connect(v), settle=0.2)

    @shows(v3="3.1.2-16", v5="3.1.2-14")
    def without_will_retain_nothing_is_stored(self, v):
        watcher = self.watch(v)
        self.connect(v, will=self.will(retain=False)).drop()
        watcher.message(payload=b"gone", retain=False)
        self.watch(v).expect_nothing(via=self.connect(v))

    @shows(v3="3.1.2-17", v5="3.1.2-15")
    def with_will_retain_it_is_stored(self, v):
        watcher = self.watch(v)
        self.connect(v, will=self.will(retain=True)).drop()
        watcher.message(payload=b"gone", retain=False)
        self.watch(v).message(payload=b"gone", retain=True, qos=1)

    @shows(v3="3.1.3-10", v5="3.1.3-11")
    def will_topic_must_be_utf8(self, v):
        self.connect(v, will=self.will())
        for topic in (b"\xff", b"a/\xed\xa0\x80", b"a\x00b", b"\xc1\xbf"):
            client = self.open(v)
            client.send(wire.connect(v, self.name(), will={"topic": topic, "payload": b"x"}))
            if v == 5:
                self.expect_refused(client, 0x81, 0x90)
            else:
                client.expect_closed()

    @shows(v3="4.7.1-1", v5="4.7.0-1")
    def will_topic_must_not_have_wildcards(self, v):
        self.connect(v, will=self.will())
        for topic in ("a/#", "+", "a/+/b", "a#"):
            client = self.open(v)
            client.send(wire.connect(v, self.name(), will={"topic": topic, "payload": b"x"}))
            if v == 5:
                self.expect_refused(client, 0x90, 0x81)
            else:
                client.expect_closed()

    @shows(v3="3.1.2-8", v5="3.1.2-7")
    def an_empty_and_a_binary_payload(self, v):
        watcher = self.watch(v)
        for payload in (b"", bytes(range(256)) * 3):
            self.connect(v, will=self.will(payload=payload)).drop()
            watcher.message(payload=payload)


class Wills5(harness.Case):
    def will(self, **props):
        return {"topic": self.topic("will"), "payload": b"gone", "qos": 1, "props": props}

    def watch(self, v):
        watcher = self.connect(v)
        watcher.subscribe((self.topic("will"), 1))
        return watcher

    @shows(v5="3.14.4-3 3.1.2-8")
    def disconnect_with_0x04_publishes_it(self, v):
        watcher = self.watch(v)
        self.connect(v, will=self.will()).disconnect(0x04)
        watcher.message(payload=b"gone")

    @shows(v5="3.1.2-8")
    @mosquitto_deviates("publishes the will only after 0x04")
    def other_disconnect_reasons_publish_it(self, v):
        watcher = self.watch(v)
        for reason in (0x80, 0x98, 0x99):
            self.connect(v, will=self.will()).disconnect(reason)
            watcher.message(payload=b"gone")

    @shows(v5="3.1.2-8")
    def the_delay_postpones_it(self, v):
        watcher, publisher = self.watch(v), self.connect(v)
        client = self.durable(v, self.name(), will=self.will(will_delay=1))
        begin = time.monotonic()
        client.drop()
        watcher.expect_nothing(via=publisher)
        watcher.message(payload=b"gone")
        self.assertGreater(time.monotonic() - begin, 0.9)

    @shows(v5="3.1.3-9")
    def a_reconnect_within_the_delay_cancels_it(self, v):
        watcher, publisher, client_id = self.watch(v), self.connect(v), self.name()
        self.durable(v, client_id, will=self.will(will_delay=1)).drop()
        self.assertTrue(self.durable(v, client_id).connack.session_present)
        time.sleep(2.1)
        watcher.expect_nothing(via=publisher)

    @shows(v5="3.1.2-8")
    @mosquitto_deviates("waits for the delay though the session has ended")
    def the_end_of_the_session_publishes_it_before_the_delay(self, v):
        watcher = self.watch(v)
        for props in ({}, {"session_expiry": 1}):
            begin = time.monotonic()
            self.connect(v, will=self.will(will_delay=600), props=props).drop()
            watcher.message(payload=b"gone")
            self.assertGreater(time.monotonic() - begin, 0.9 if props else 0)

    @shows(v5="3.1.2-8")
    @mosquitto_deviates("does not end the delayed will when a clean start ends the session")
    def a_clean_start_within_the_delay_publishes_it(self, v):
        """The session ends there, so the delay does, too."""
        watcher, client_id = self.watch(v), self.name()
        self.durable(v, client_id, will=self.will(will_delay=600)).drop()
        self.durable(v, client_id, clean=True)
        watcher.message(payload=b"gone", timeout=5)

    @shows(v5="3.3.2-4 3.3.2-15 3.3.2-16 3.3.2-17 3.3.2-18 3.3.2-20")
    def its_properties_are_passed_on(self, v):
        watcher = self.watch(v)
        users = [("b", "1"), ("a", "2"), ("b", "3"), ("", "")]
        will = self.will(payload_format=1, content_type="text/plain", response_topic="r/t", correlation_data=b"\x00\x01",
                         message_expiry=100, will_delay=0)
        will["props"] = list(will["props"].items()) + [("user_property", pair) for pair in users]
        begin = time.monotonic()
        self.connect(v, will=will).drop()
        packet = watcher.message(payload=b"gone")
        self.assertEqual(packet.prop("payload_format"), 1)
        self.assertEqual(packet.prop("content_type"), "text/plain")
        self.assertEqual(packet.prop("response_topic"), "r/t")
        self.assertEqual(packet.prop("correlation_data"), b"\x00\x01")
        self.assert_expiry(packet, 100, begin)
        self.assertEqual(packet.all("user_property"), users)
        self.assertIsNone(packet.prop("will_delay"))


if __name__ == "__main__":
    harness.main()
