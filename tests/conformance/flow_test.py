#!/usr/bin/python3
"""Flow control (4.9, receive maximum) and packet size: what may be under way at once and how large it may be."""

import wire
import harness
from harness import shows, mosquitto_deviates


class ReceiveMaximum(harness.Case):
    @shows(v5="3.3.4-9 4.9.0-1 4.9.0-2")
    @mosquitto_deviates("counts a place free at the PUBREC")
    def the_server_keeps_the_clients_limit(self, v):
        """The client checks the number under way with each message; here it is reached, held and refilled."""
        publisher = self.connect(v)
        for maximum in (1, 2, 5):
            client = self.connect(v, props={"receive_maximum": maximum})
            client.subscribe((self.topic(f"{maximum}"), 2))
            for number in range(20):
                publisher.publish(self.topic(f"{maximum}"), f"{number}", 1 + number % 2)
            got = client.messages(maximum, answer=False)
            client.expect_nothing(via=publisher, qos=0)
            while len(got) < 20:
                client.answer(got[-maximum])
                got.append(client.message(answer=False))
            self.assertEqual([int(packet.payload) for packet in got], list(range(20)))
            for packet in got[-maximum:]:
                client.answer(packet)
            client.ping()

    @shows(v5="4.9.0-2")
    def pubrec_does_not_free_a_place_but_pubcomp_does(self, v):
        publisher, client = self.connect(v), self.connect(v, props={"receive_maximum": 1})
        client.subscribe((self.topic(), 2))
        for payload in ("1", "2"):
            publisher.publish(self.topic(), payload, 2)
        first = client.message(answer=False)
        client.send_ack("PUBREC", first.packet_id)
        client.expect("PUBREL", packet_id=first.packet_id)
        client.expect_nothing(via=publisher, qos=0)
        client.send_ack("PUBCOMP", first.packet_id)
        client.message(payload=b"2")

    @shows(v5="4.9.0-2 4.4.0-2")
    def a_refusing_pubrec_frees_a_place(self, v):
        publisher, client = self.connect(v), self.connect(v, props={"receive_maximum": 1})
        client.subscribe((self.topic(), 2))
        for payload in ("1", "2"):
            publisher.publish(self.topic(), payload, 2)
        client.send_ack("PUBREC", client.message(payload=b"1", answer=False).packet_id, 0x80)
        client.message(payload=b"2")

    @shows(v5="3.3.4-10 4.9.0-3")
    def other_packets_pass_while_the_window_is_full(self, v):
        publisher, client = self.connect(v), self.connect(v, props={"receive_maximum": 1})
        client.subscribe((self.topic("1"), 1), (self.topic("0"), 0))
        for _ in range(5):
            publisher.publish(self.topic("1"), "x", 1)
        held = client.message(answer=False)
        client.ping()
        publisher.publish(self.topic("0"), "qos 0", 0)
        client.message(topic=self.topic("0"), payload=b"qos 0")
        client.subscribe((self.topic("new"), 1))
        client.unsubscribe(self.topic("new"))
        client.publish(self.topic("up"), "x", 1)
        client.publish(self.topic("up"), "x", 2)
        client.answer(held)
        client.messages(4)

    @shows(v5="4.9.0-1")
    @mosquitto_deviates("has another default")
    def without_a_limit_the_brokers_own_holds(self, v):
        """mqtt.max_inflight, 32, bounds what is under way to a client that names no receive maximum."""
        publisher, client = self.connect(v), self.connect(v)
        client.subscribe((self.topic(), 1))
        for number in range(40):
            publisher.publish(self.topic(), f"{number}", 1)
        got = client.messages(32, answer=False)
        client.expect_nothing(via=publisher, qos=0)
        for packet in got:
            client.answer(packet)
        client.messages(8)

    @shows(v3="", v5="")
    @mosquitto_deviates("has another receive maximum")
    def the_client_may_use_the_whole_window(self, v):
        """4096 QoS 2 messages without a PUBREL are fine; in 5.0 the next one ends the connection with 0x93."""
        client = self.connect(v)
        client.send(*(wire.publish(v, self.topic(), "x", 2, packet_id=packet_id) for packet_id in range(1, 4097)))
        for packet_id in range(1, 4097):
            client.expect("PUBREC", packet_id=packet_id)
        if v == 5:
            client.send(wire.publish(v, self.topic(), "x", 2, packet_id=4097))
            client.expect_error(0x93)
        else:
            client.ping()

    @shows(v5="4.9.0-3")
    def the_window_refills(self, v):
        """1000 messages, pipelined within the announced window."""
        client = self.connect(v)
        window = client.connack.prop("receive_maximum") or 65535
        under_way = 0
        for number in range(1000):
            if under_way == min(window, 50):
                client.expect("PUBACK")
                under_way -= 1
            client.send(wire.publish(v, self.topic(), "x", 1, packet_id=1 + number % 1000))
            under_way += 1
        for _ in range(under_way):
            client.expect("PUBACK")
        client.ping()


class PacketSize(harness.Case):
    def sized(self, v, topic, size, qos=0):
        """A payload that makes the PUBLISH to a subscriber exactly `size` bytes long."""
        payload = b""
        for _ in range(3):
            have = len(wire.publish(v, topic, payload, qos, packet_id=1 if qos else None))
            payload = b"x" * (len(payload) + size - have)
        return payload

    @shows(v5="3.1.2-24 3.1.2-25")
    @mosquitto_deviates("forgets the first byte when it measures")
    def too_large_messages_are_dropped_for_that_client_alone(self, v):
        publisher, small, large = self.connect(v), self.connect(v, props={"maximum_packet_size": 200}), self.connect(v)
        for client in (small, large):
            client.subscribe((self.topic(), 2))
        for qos in (0, 1, 2):
            fits, too_large = (self.sized(v, self.topic(), size, qos) for size in (200, 201))
            for payload in (too_large, fits):
                publisher.publish(self.topic(), payload, qos)
                large.message(payload=payload, qos=qos)
            small.message(payload=fits, qos=qos)  # the other one was passed over and holds no place

    @shows(v5="3.1.2-25 4.9.0-2")
    @mosquitto_deviates("lets them fill it")
    def dropped_ones_do_not_fill_the_window(self, v):
        publisher = self.connect(v)
        client = self.connect(v, props={"maximum_packet_size": 100, "receive_maximum": 2})
        client.subscribe((self.topic(), 1))
        for _ in range(10):
            publisher.publish(self.topic(), "x" * 200, 1)
        publisher.publish(self.topic(), "fits", 1)
        client.message(payload=b"fits")

    @shows(v5="3.1.2-25")
    def queued_ones_are_dropped_when_the_client_returns_with_a_lower_limit(self, v):
        publisher, client_id = self.connect(v), self.name()
        client = self.durable(v, client_id)
        client.subscribe((self.topic(), 1))
        client.disconnect()
        publisher.publish(self.topic(), "x" * 500, 1)
        publisher.publish(self.topic(), "fits", 1)
        client = self.durable(v, client_id, props={"maximum_packet_size": 100})
        client.message(payload=b"fits")
        client.expect_nothing(via=publisher)

    @shows(v5="3.1.2-25")
    def retained_ones_are_dropped_too(self, v):
        publisher, client = self.connect(v), self.connect(v, props={"maximum_packet_size": 100})
        publisher.publish(self.topic("a"), "x" * 500, 1, retain=True)
        publisher.publish(self.topic("b"), "fits", 1, retain=True)
        client.subscribe((self.topic("+"), 1))
        client.message(payload=b"fits", retain=True)
        client.expect_nothing(via=publisher)

    @shows(v5="3.1.2-24 3.2.2-19 3.2.2-20 3.4.2-2 3.4.2-3 3.5.2-2 3.5.2-3 3.6.2-2 3.6.2-3 3.7.2-2 3.7.2-3 3.9.2-1 "
              "3.9.2-2 3.11.2-1 3.11.2-2 3.14.2-3 3.14.2-4")
    def answers_never_exceed_a_tiny_limit(self, v):
        """With a maximum of 60 bytes every kind of answer, also to errors, still fits: the client checks each.

        CONNACK, PUBACK, PUBREC, PUBCOMP, PUBREL, SUBACK, UNSUBACK (with refused filters) and DISCONNECT come.
        """
        client = self.connect(v, "t" + self.name()[-12:], props={"maximum_packet_size": 60})
        client.subscribe(("b/" + self.unique, 2), ("b/2", 1))
        client.publish("none", "x", 1)
        client.publish("b/" + self.unique, "x", 2)
        client.message(payload=b"x")
        client.send(wire.ack("PUBREL", v, 999), wire.ack("PUBREC", v, 998))
        client.expect("PUBCOMP", packet_id=999)
        client.expect("PUBREL", packet_id=998)
        client.unsubscribe("never", "b/2")
        client.send(wire.subscribe(v, 5, []))
        client.expect_error(0x82)

    @shows(v5="3.2.2-19 3.2.2-20 3.1.2-24")
    def a_refusing_connack_keeps_a_tiny_limit(self, v):
        client = self.open(v)
        client.limits = {"maximum_packet_size": 20}
        client.send(wire.connect(v, self.name(), props={"maximum_packet_size": 20, "auth_method": "NONE-SUCH"}))
        self.expect_refused(client, 0x8C)

    @shows(v3="", v5="")
    def packets_above_the_servers_limit_end_the_connection(self, v):
        """The limit is 7 MiB for the whole packet; exactly that much passes."""
        if self.file.is_mosquitto:
            self.skipTest("has no limit by default")
        client = self.connect(v)
        fits = self.sized(v, self.topic(), 7 << 20, 1)
        client.publish(self.topic(), fits, 1)
        client.send(wire.publish(v, self.topic(), fits + b"x", 1, packet_id=9)[:1000])
        client.expect_error(0x95)


class ProblemInformation(harness.Case):
    @shows(v5="3.1.2-29")
    def without_it_no_reasons_but_in_three_packets(self, v):
        """The client checks each packet; the provocations are those that tempt a broker to explain itself."""
        client = self.connect(v, props={"request_problem_info": 0})
        client.subscribe((self.topic(), 2))
        client.publish(self.topic("none"), "x", 1)
        client.publish(self.topic("none"), "x", 2)
        client.send(wire.ack("PUBREL", v, 999), wire.ack("PUBREC", v, 998))
        client.expect("PUBCOMP", packet_id=999)
        client.expect("PUBREL", packet_id=998)
        client.unsubscribe("never")
        other = self.connect(v)
        other.publish(self.topic(), "x", 1, props=[("user_property", ("a", "b"))])
        self.assertEqual(client.message().all("user_property"), [("a", "b")])


if __name__ == "__main__":
    harness.main()
