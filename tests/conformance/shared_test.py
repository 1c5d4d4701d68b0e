#!/usr/bin/python3
"""Shared subscriptions: section 4.8.2 of 5.0, which we offer to 3.1.1 clients as well."""

import select

import wire
import harness
from harness import shows, mosquitto_deviates


class Shared(harness.Case):
    def group(self, v, count, qos=1, **fields):
        members = [self.connect(v, **fields) for _ in range(count)]
        for member in members:
            self.assertEqual(member.subscribe((f"$share/g/{self.topic()}", qos)), [qos])
        return members

    def drain(self, member, publisher):
        """All messages of the group that this member got, up to a marker of its own."""
        marker = f"marker-{member.client_id}"
        member.subscribe((marker, 1))
        publisher.publish(marker, "end", 1)
        got = []
        while not got or got[-1] != marker.encode():
            packet = member.message()
            got.append(packet.payload if packet.topic != marker else marker.encode())
        return got[:-1]

    @shows(v3="", v5="4.8.2-3")
    def each_message_goes_to_one_member(self, v):
        members, publisher = self.group(v, 3), self.connect(v)
        for number in range(60):
            publisher.publish(self.topic(), f"{number}", 1)
        shares = [self.drain(member, publisher) for member in members]
        self.assertEqual(sorted(int(payload) for share in shares for payload in share), list(range(60)))
        self.assertTrue(all(shares), [len(share) for share in shares])  # round robin: everyone has some

    @shows(v3="", v5="")
    def groups_and_plain_subscribers_have_their_own_copy(self, v):
        publisher, plain = self.connect(v), self.connect(v)
        plain.subscribe((self.topic(), 1))
        one, two = self.connect(v), self.connect(v)
        one.subscribe((f"$share/one/{self.topic()}", 1))
        two.subscribe((f"$share/two/{self.topic()}", 1))
        publisher.publish(self.topic(), "x", 1)
        for client in (plain, one, two):
            client.message(payload=b"x", topic=self.topic())
            client.expect_nothing(via=publisher)

    @shows(v5="4.8.2-1 4.8.2-2")
    def the_share_name_has_its_syntax(self, v):
        """Refused with 0x8F, or as a protocol error: empty name, wildcard in the name, no filter, bad filter."""
        for name in ("$share//a", "$share/", "$share", "$share/g", "$share/g/", "$share/g+/a", "$share/g#/a",
                     "$share/+/a", "$share/#/a", "$share/#", "$share/g/a#", "$share/g/#/a", "$share/g/a+"):
            client = self.connect(v)
            client.filters = None
            client.send(wire.subscribe(v, 1, [(name, 0)]))
            if self.file.is_mosquitto:
                continue
            answer = client.next()
            codes = answer.reasons if answer.kind == "SUBACK" else [answer.reason]
            self.assertIn(codes, ([0x8F], [0x81], [0x82]) if name != "$share" else ([0x8F], [0x81], [0x82], [0]), name)

    @shows(v5="4.8.2-2")
    def name_and_filter_may_be_anything_else(self, v):
        client, publisher = self.connect(v), self.connect(v)
        for number, name in enumerate(("g", "$g", "ä ö", "x" * 200)):
            self.assertEqual(client.subscribe((f"$share/{name}/{self.topic(number)}/+/#", 1)), [1])
            publisher.publish(self.topic(f"{number}/a/b"), name.encode(), 1)
            client.message(payload=name.encode())
        self.assertEqual(client.subscribe((f"$share/g//{self.topic()}", 1)), [1])  # the filter begins with a slash
        publisher.publish("/" + self.topic(), "slash", 1)
        client.filters.add("/" + self.topic())
        client.message(payload=b"slash", topic="/" + self.topic())

    @shows(v5="4.8.2-3")
    def each_member_gets_the_qos_that_it_was_granted(self, v):
        publisher = self.connect(v)
        for granted in (0, 1, 2):
            member = self.connect(v)
            self.assertEqual(member.subscribe((f"$share/g/{self.topic()}", granted)), [granted])
            for qos in (0, 1, 2):
                publisher.publish(self.topic(), "x", qos)
                member.message(payload=b"x", qos=min(qos, granted))
            member.unsubscribe(f"$share/g/{self.topic()}")

    @shows(v5="4.8.2-4")
    def a_qos_2_delivery_is_completed_with_the_same_member(self, v):
        """The chosen member leaves in the middle; the others do not get the message, it does on its return."""
        publisher, ids = self.connect(v), [self.name(), self.name()]
        members = [self.durable(v, client_id) for client_id in ids]
        for member in members:
            member.subscribe((f"$share/g/{self.topic()}", 2))
        publisher.publish(self.topic(), "x", 2)
        chosen = self.await_receiver(members)
        packet = members[chosen].message(answer=False)
        members[chosen].drop()
        other = members[1 - chosen]
        other.expect_nothing(via=publisher, qos=2)
        again = self.durable(v, ids[chosen])
        again.message(payload=b"x", qos=2, dup=True, packet_id=packet.packet_id)
        again.expect_nothing(via=publisher, qos=2)

    def await_receiver(self, members):
        """Returns the index of the member that has something to read."""
        sockets = [member.socket for member in members]
        readable = select.select(sockets, [], [], harness.DEADLINE_S)[0]
        self.assertEqual(len(readable), 1)
        return sockets.index(readable[0])

    @shows(v5="4.8.2-4")
    def the_same_holds_between_pubrec_and_pubcomp(self, v):
        publisher, client_id = self.connect(v), self.name()
        member = self.durable(v, client_id)
        member.subscribe((f"$share/g/{self.topic()}", 2))
        publisher.publish(self.topic(), "x", 2)
        packet = member.message(answer=False)
        member.send_ack("PUBREC", packet.packet_id)
        member.expect("PUBREL")
        other = self.connect(v)
        other.subscribe((f"$share/g/{self.topic()}", 2))
        member.drop()
        other.expect_nothing(via=publisher, qos=2)
        member = self.durable(v, client_id)
        member.expect("PUBREL", packet_id=packet.packet_id)
        member.send_ack("PUBCOMP", packet.packet_id)
        member.ping()

    @shows(v5="4.8.2-6")
    def a_refused_message_goes_to_nobody_else(self, v):
        publisher, members = self.connect(v), self.group(v, 2, qos=2)
        for qos, kind in ((1, "PUBACK"), (2, "PUBREC")):
            publisher.publish(self.topic(), "x", qos)
            chosen = self.await_receiver(members)
            packet = members[chosen].message(answer=False)
            members[chosen].send_ack(kind, packet.packet_id, 0x80)
            members[chosen].ping()
            for member in members:
                member.expect_nothing(via=publisher, qos=2)

    @shows(v3="", v5="")
    def a_member_that_left_gets_no_more(self, v):
        publisher, members = self.connect(v), self.group(v, 3)
        members[0].unsubscribe(f"$share/g/{self.topic()}")
        members[1].disconnect()
        for number in range(9):
            publisher.publish(self.topic(), f"{number}", 1)
        self.assertEqual([int(payload) for payload in self.drain(members[2], publisher)], list(range(9)))
        members[0].expect_nothing(via=publisher)

    @shows(v3="", v5="")
    def unsubscribing_the_plain_filter_does_not_touch_the_shared_one(self, v):
        publisher, member = self.connect(v), self.group(v, 1)[0]
        member.unsubscribe(self.topic())
        member.unsubscribe(f"$share/other/{self.topic()}")
        publisher.publish(self.topic(), "x", 1)
        member.message(payload=b"x")


if __name__ == "__main__":
    harness.main()
