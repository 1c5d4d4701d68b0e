#!/usr/bin/python3
"""Topic names and topic filters (4.7), matched on the running broker against wire.matches()."""

import itertools

import wire
import harness
from harness import shows, mosquitto_deviates

BAD_HASH = ("sport/tennis#", "sport/tennis/#/ranking", "#/a", "a/#b", "##", "a/##", "a#/b", "+#", "#+")
BAD_PLUS = ("sport+", "+a", "a/b+", "a+/b", "a/+b/c", "++", "a/++")


class Filters(harness.Case):
    def refused(self, v, topic_filter):
        """3.1.1: SUBACK 0x80 or the end of the connection. 5.0: 0x8F as SUBACK code or with the end."""
        client = self.connect(v)
        client.filters = None
        client.send(wire.subscribe(v, 1, [(topic_filter, 0)]))
        self.refused_or(v, client, 0x8F)

    def refused_or(self, v, client, *codes):
        try:
            answer = client.next()
        except harness.Closed:
            self.assertTrue(v == 4 or client.lenient)
            return
        got = answer.reasons if answer.kind == "SUBACK" else [answer.reason]
        self.assertTrue(got == [0x80] if v == 4 else len(got) == 1 and (got[0] in codes or client.lenient), answer)

    def expect_too_long(self, v, topic):
        self.refused(v, topic)
        client = self.connect(v)
        client.publish(topic, "x", 1, wait=False)
        self.refused_or(v, client, 0x90)

    @shows(v3="4.7.1-2", v5="4.7.1-1")
    def hash_must_be_the_last_level_alone(self, v):
        for topic_filter in BAD_HASH:
            self.refused(v, topic_filter)
        self.assertEqual(self.connect(v).subscribe(("#", 1), (self.topic("#"), 1), ("+/#", 0)), [1, 1, 0])

    @shows(v3="4.7.1-3", v5="4.7.1-2")
    def plus_must_fill_its_level(self, v):
        for topic_filter in BAD_PLUS:
            self.refused(v, topic_filter)
        good = ("+", "+/tennis/#", "sport/+/player1", "/+", "+/+", "+/", "a/+")
        self.assertEqual(self.connect(v).subscribe(*[(name, 0) for name in good]), [0] * len(good))

    @shows(v3="4.7.1-2 4.7.1-3", v5="4.7.1-1 4.7.1-2")
    def wildcards_match_as_the_rules_say(self, v):
        """Each filter of up to three levels from a small alphabet, with each topic of up to three levels."""
        publisher = self.connect(v)
        topics = ["/".join(levels) for count in (1, 2, 3) for levels in itertools.product(("a", "b", ""), repeat=count)]
        filters = ["/".join(levels) for count in (1, 2, 3) for levels in itertools.product(("a", "+", ""), repeat=count)]
        filters += [f"{name}/#" for name in filters[:12]] + ["#"]
        clients = []
        for name in filters:
            client = self.connect(v)
            client.subscribe(self.topic(name), self.topic("end/end/end/end"))
            clients.append((name, client))
        for topic in topics:
            publisher.publish(self.topic(topic), "x")
        publisher.publish(self.topic("end/end/end/end"), "x")
        for name, client in clients:
            want = [self.topic(topic) for topic in topics if wire.matches(self.topic(name), self.topic(topic))]
            got = []
            while not got or got[-1] != self.topic("end/end/end/end"):
                got.append(client.message().topic)
            self.assertEqual(got[:-1], want, name)

    @shows(v3="4.7.1-2", v5="4.7.1-1")
    def hash_matches_the_parent_level(self, v):
        client, publisher = self.connect(v), self.connect(v)
        client.subscribe(self.topic("sport/#"))
        for topic in ("sport", "sport/", "sport/tennis", "sport/a/b/c/d"):
            publisher.publish(self.topic(topic), "x")
            client.message(topic=self.topic(topic))
        publisher.publish(self.topic("sports"), "x")
        client.expect_nothing(via=publisher, qos=0)

    @shows(v3="4.7.2-1", v5="4.7.2-1")
    def leading_wildcards_do_not_match_dollar_topics(self, v):
        """Only a filter that spells the first level may match. Where a broker takes $-topics of clients,
        they must reach the filter that names them."""
        first = f"$t{self.unique}"
        blind, seeing, publisher = self.connect(v), self.connect(v), self.connect(v)
        blind.subscribe("#", "+/x", "+/#", self.topic("end"))
        self.assertEqual(seeing.subscribe((f"{first}/#", 0), (f"{first}/+", 0)), [0, 0])
        taken = self.connect(5).publish(f"{first}/probe/x", "x", 1).reason < 0x80
        if taken:  # MQTT gives the messages of two publishers no order.
            seeing.message(topic=f"{first}/probe/x")
        publisher.publish(f"{first}/x", "x")
        publisher.publish(self.topic("end"), "x")
        seen = []
        while self.topic("end") not in seen:
            seen.append(blind.message().topic)
        self.assertFalse([topic for topic in seen if topic.startswith("$")])
        if taken:
            seeing.message(topic=f"{first}/x")

    @shows(v3="4.7.3-1", v5="4.7.3-1")
    def at_least_one_character(self, v):
        client = self.connect(v)
        client.send(wire.publish(v, "", "x", 1, packet_id=1))
        client.expect_error(0x82, 0x90)
        client = self.connect(v)
        client.filters = None
        client.send(wire.subscribe(v, 1, [("", 0)]))
        self.refused_or(v, client, 0x8F, 0x82, 0x81)
        client = self.connect(v)
        client.subscribe(self.topic(" "))  # one character is enough, also a blank or a lone slash
        client.publish(self.topic(" "), "x")
        client.message(topic=self.topic(" "))
        client.subscribe("/")
        client.publish("/", self.unique)
        while client.message(topic="/").payload != self.unique.encode():
            pass  # The test of the other version publishes to this topic too.

    @shows(v3="4.7.3-2", v5="4.7.3-2")
    def no_null_character(self, v):
        for packet in (wire.publish(v, b"a\x00b", "x", 1, packet_id=1), wire.subscribe(v, 1, [(b"a\x00b", 0)]),
                       wire.unsubscribe(v, 1, [b"\x00"])):
            client = self.connect(v)
            client.send(packet)
            client.expect_error(0x81, 0x90, 0x8F)

    @shows(v3="4.7.3-3", v5="4.7.3-3")
    def sixty_four_kilobytes_less_one_byte_is_allowed(self, v):
        client, publisher = self.connect(v), self.connect(v)
        base = self.topic("")
        topic = base + "x" * (65535 - len(base))
        if self.tenant:  # Its prefix counts towards the limit.
            topic = topic[:-len(f"$tenant/{self.tenant}/")]
            self.expect_too_long(v, topic + "x")
        self.assertEqual(client.subscribe((topic, 1)), [1])
        publisher.publish(topic, "x", 1)
        client.message(topic=topic)
        publisher.publish(topic, "", 1, retain=True)
        client.message(topic=topic)
        client.unsubscribe(topic)
        client.subscribe((self.topic("+"), 1))
        publisher.publish(topic, "y", 1)
        client.message(topic=topic, payload=b"y")

    @shows(v3="4.7.3-4 1.5.3-3", v5="4.7.3-4 1.5.4-3")
    def topics_are_compared_without_normalisation(self, v):
        """Case, composed and decomposed letters, widths, byte order marks and blanks all make a difference."""
        names = ["e\u0301", "\u00e9", "E", "e", "\ufeffe", "e\ufeff", " e", "e ", "\uff45", "ſ", "s", "\U0001d41e", "İ", "i"]
        publisher, clients = self.connect(v), []
        for name in names:
            client = self.connect(v)
            client.subscribe(self.topic(name), self.topic("end"))
            clients.append((name, client))
        for name in names:
            publisher.publish(self.topic(name), name.encode())
        publisher.publish(self.topic("end"), "end")
        for name, client in clients:
            client.message(topic=self.topic(name), payload=name.encode())
            client.message(topic=self.topic("end"))

    @shows(v3="", v5="")
    def levels_may_be_empty_and_slashes_matter(self, v):
        client, publisher = self.connect(v), self.connect(v)
        client.subscribe("/" + self.topic("a"), self.topic("a//b"), self.topic("c/"))
        for topic in (self.topic("a"), self.topic("a/b"), self.topic("c"), "//" + self.topic("a")):
            publisher.publish(topic, "no")
        for topic in ("/" + self.topic("a"), self.topic("a//b"), self.topic("c/")):
            publisher.publish(topic, "yes")
            client.message(topic=topic, payload=b"yes")


if __name__ == "__main__":
    harness.main()
