#!/usr/bin/python3
"""Retained messages: 3.3.1.3 of both standards, retain handling and retain as published of 5.0."""

import time

import wire
import harness
from harness import shows, mosquitto_deviates


class Retained(harness.Case):
    @shows(v3="3.3.1-5 3.3.1-6 3.3.1-8", v5="3.3.1-5 3.3.1-9")
    def a_later_subscriber_gets_the_stored_message(self, v):
        publisher = self.connect(v)
        for qos in (0, 1, 2):
            publisher.publish(self.topic(f"{qos}"), f"kept {qos}", qos, retain=True)
        publisher.ping()
        for client_version in (4, 5):
            client = self.connect(client_version)
            client.subscribe((self.topic("+"), 2))
            got = {packet.topic: packet for packet in client.messages(3)}
            for qos in (0, 1, 2):
                packet = got[self.topic(f"{qos}")]
                self.assertEqual((packet.payload, packet.qos, packet.retain, packet.dup),
                                 (f"kept {qos}".encode(), qos, True, False))

    @shows(v3="3.3.1-5", v5="3.3.1-5")
    def a_new_one_replaces_the_old(self, v):
        publisher, client = self.connect(v), self.connect(v)
        for payload in ("1", "2", "3"):
            publisher.publish(self.topic(), payload, 1, retain=True)
        client.subscribe((self.topic(), 1))
        client.message(payload=b"3", retain=True)
        client.expect_nothing(via=publisher)

    @shows(v3="3.3.1-7", v5="3.3.1-5")
    def qos_0_replaces_too(self, v):
        """The old message is discarded; our choice, and what the standard advises, is to keep the new one."""
        publisher, client = self.connect(v), self.connect(v)
        publisher.publish(self.topic(), "old", 1, retain=True)
        publisher.publish(self.topic(), "new", 0, retain=True)
        publisher.ping()
        client.subscribe((self.topic(), 1))
        client.message(payload=b"new", retain=True, qos=0)
        client.expect_nothing(via=publisher)

    @shows(v3="3.3.1-9", v5="3.3.1-12")
    def an_established_subscription_sees_retain_0(self, v):
        publisher, client = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), 2))
        for qos in (0, 1, 2):
            publisher.publish(self.topic(), f"{qos}", qos, retain=True)
            client.message(payload=f"{qos}".encode(), retain=False)

    @shows(v3="3.3.1-10 3.3.1-11", v5="3.3.1-6 3.3.1-7")
    def an_empty_one_removes_it_and_is_not_stored(self, v):
        publisher, watcher = self.connect(v), self.connect(v)
        watcher.subscribe((self.topic(), 1))
        for qos in (0, 1, 2):
            publisher.publish(self.topic(), "x", 1, retain=True)
            watcher.message(payload=b"x", retain=False)
            early = self.connect(v)
            early.subscribe((self.topic(), 1))
            early.message(payload=b"x", retain=True)  # it was stored indeed
            publisher.publish(self.topic(), "", qos, retain=True)
            early.message(payload=b"", retain=False)
            watcher.message(payload=b"", retain=False)  # current subscribers get the empty message as any other
            late = self.connect(v)
            late.subscribe((self.topic(), 1))
            late.expect_nothing(via=publisher)

    @shows(v3="3.3.1-12", v5="3.3.1-8")
    def without_retain_nothing_is_stored_or_replaced(self, v):
        publisher = self.connect(v)
        publisher.publish(self.topic("a"), "not kept", 1)
        publisher.publish(self.topic("b"), "kept", 1, retain=True)
        publisher.publish(self.topic("b"), "not kept", 1)
        publisher.publish(self.topic("b"), "", 1)
        client = self.connect(v)
        client.subscribe((self.topic("#"), 1))
        client.message(topic=self.topic("b"), payload=b"kept", retain=True)
        client.expect_nothing(via=publisher)

    @shows(v3="3.3.1-6", v5="3.3.1-9")
    def each_matching_filter_form_finds_them(self, v):
        publisher = self.connect(v)
        topics = ["a", "a/b", "a/b/c", "a//c", "x/b"]
        for topic in topics:
            publisher.publish(self.topic(topic), topic, 1, retain=True)
        for pattern, want in (("a", ["a"]), ("#", topics), ("a/#", ["a", "a/b", "a/b/c", "a//c"]), ("+", ["a"]),
                              ("+/b", ["a/b", "x/b"]), ("a/+/c", ["a/b/c", "a//c"]), ("+/+/+", ["a/b/c", "a//c"]),
                              ("a/b/c/#", ["a/b/c"]), ("b", [])):
            client = self.connect(v)
            client.subscribe((self.topic(pattern), 1))
            got = sorted(packet.payload.decode() for packet in client.messages(len(want)))
            self.assertEqual(got, sorted(want), pattern)
            client.expect_nothing(via=publisher)

    @shows(v3="", v5="")
    def they_outlive_the_session_that_stored_them(self, v):
        publisher = self.connect(v)
        publisher.publish(self.topic(), "x", 1, retain=True)
        publisher.disconnect()
        client = self.connect(v)
        client.subscribe((self.topic(), 1))
        client.message(payload=b"x", retain=True)

    @shows(v3="3.8.4-3", v5="3.8.4-3 3.8.4-4 3.3.1-9")
    def subscribing_again_sends_them_again(self, v):
        client, publisher = self.connect(v), self.connect(v)
        publisher.publish(self.topic(), "x", 1, retain=True)
        for _ in range(3):
            client.subscribe((self.topic(), 1))
            client.message(payload=b"x", retain=True)

    @shows(v3="3.8.4-6", v5="3.8.4-8")
    def they_come_with_the_lower_qos(self, v):
        publisher = self.connect(v)
        for qos in (0, 1, 2):
            publisher.publish(self.topic(f"{qos}"), "x", qos, retain=True)
        for granted in (0, 1, 2):
            client = self.connect(v)
            client.subscribe((self.topic("+"), granted))
            got = sorted((packet.topic[-1], packet.qos) for packet in client.messages(3))
            self.assertEqual(got, [(f"{qos}", min(qos, granted)) for qos in (0, 1, 2)])

    @shows(v3="4.7.2-1", v5="4.7.2-1")
    def leading_wildcards_do_not_find_dollar_topics(self, v):
        """Retained $-topics of a client, where the broker takes them at all."""
        topic = f"$own-{self.unique}/x"
        client, publisher = self.connect(v), self.connect(v)
        publisher.publish(topic, "x", 1, retain=True)
        publisher.publish(self.topic("dollar"), "y", 1, retain=True)
        for pattern in ("+/x", "+/dollar", "#"):
            client.subscribe((pattern, 1))
        end = self.topic("end")
        publisher.publish(end, "end", 1)
        # Retained messages come in order and twice; nothing says whether before or after what is published now.
        seen = []
        while end not in seen or seen.count(self.topic("dollar")) < 2:
            seen.append(client.message().topic)
        self.assertNotIn(topic, seen)


class RetainHandling(harness.Case):
    def stored(self, v):
        """A publisher whose message is stored, as another client has seen, and a client to subscribe with."""
        publisher, control = self.connect(v), self.connect(v)
        publisher.publish(self.topic(), "x", 1, retain=True)
        control.subscribe(self.topic())
        control.message(payload=b"x", retain=True)
        return publisher, self.connect(v)

    @shows(v5="3.3.1-9")
    def handling_0_sends_at_every_subscribe(self, v):
        _, client = self.stored(v)
        for _ in range(2):
            client.subscribe((self.topic(), wire.options(1, retain_handling=0)))
            client.message(payload=b"x", retain=True)

    @shows(v5="3.3.1-10")
    def handling_1_sends_only_for_a_new_subscription(self, v):
        publisher, client = self.stored(v)
        client.subscribe((self.topic(), wire.options(1, retain_handling=1)))
        client.message(payload=b"x", retain=True)
        client.subscribe((self.topic(), wire.options(2, retain_handling=1)))
        client.expect_nothing(via=publisher)
        client.unsubscribe(self.topic())
        client.subscribe((self.topic(), wire.options(1, retain_handling=1)))
        client.message(payload=b"x", retain=True)

    @shows(v5="3.3.1-10")
    def handling_1_counts_the_subscription_of_a_resumed_session(self, v):
        publisher, _ = self.stored(v)
        client_id = self.name()
        client = self.durable(v, client_id)
        client.subscribe((self.topic(), wire.options(1, retain_handling=1)))
        client.message(payload=b"x")
        client.disconnect()
        client = self.durable(v, client_id)
        client.subscribe((self.topic(), wire.options(1, retain_handling=1)))
        client.expect_nothing(via=publisher)

    @shows(v5="3.3.1-11")
    def handling_2_never_sends(self, v):
        publisher, client = self.stored(v)
        client.subscribe((self.topic(), wire.options(1, retain_handling=2)))
        client.expect_nothing(via=publisher)
        publisher.publish(self.topic(), "live", 1, retain=True)
        client.message(payload=b"live", retain=False)

    @shows(v5="3.3.1-12")
    def retain_as_published_0_clears_the_flag(self, v):
        publisher, client = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), wire.options(1)))
        publisher.publish(self.topic(), "x", 1, retain=True)
        client.message(payload=b"x", retain=False)

    @shows(v5="3.3.1-13")
    def retain_as_published_1_keeps_the_flag(self, v):
        publisher, client = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), wire.options(2, retain_as_published=True)))
        for qos in (0, 1, 2):
            for retain in (True, False):
                publisher.publish(self.topic(), "x", qos, retain=retain)
                client.message(payload=b"x", retain=retain, qos=qos)

    @shows(v5="3.3.1-9 3.3.1-12")
    def a_stored_message_has_the_flag_whatever_retain_as_published_says(self, v):
        _, client = self.stored(v)
        client.subscribe((self.topic(), wire.options(1, retain_as_published=False)))
        client.message(payload=b"x", retain=True)

    @shows(v5="")
    @mosquitto_deviates("sends them")
    def a_shared_subscription_gets_no_stored_messages(self, v):
        publisher, client = self.stored(v)
        client.subscribe((f"$share/g/{self.topic()}", 1))
        client.expect_nothing(via=publisher)

    @shows(v5="3.3.2-5 3.3.2-6")
    def a_stored_message_expires(self, v):
        publisher = self.connect(v)
        publisher.publish(self.topic("short"), "x", 1, retain=True, props={"message_expiry": 1})
        begin = time.monotonic()
        publisher.publish(self.topic("long"), "y", 1, retain=True, props={"message_expiry": 100})
        time.sleep(2.1)
        client = self.connect(v)
        client.subscribe((self.topic("+"), 1))
        packet = client.message(payload=b"y", retain=True)
        self.assert_expiry(packet, 100, begin, waited_s=2)
        client.expect_nothing(via=publisher)


if __name__ == "__main__":
    harness.main()
