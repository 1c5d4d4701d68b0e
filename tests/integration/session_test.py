"""Sessions that outlive their connections: queues, takeover, expiry, wills, and QoS flows that are cut
at every step and taken up again. Byte by byte with a raw client, 3.1.1 and 5.0.
"""

import math
import time

from harness import BrokerTest, main, ternmq_only, wait_for
from raw_client import (CONNACK, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Closed, RawClient, connect_packet,
                        publish_packet, unique)

VERSIONS = (4, 5)
TAKEN_OVER = 0x8E


class SessionTest(BrokerTest):
    def durable(self, version, client_id=None, expiry=60, clean=False, **options):
        """A connection whose session stays when it ends."""
        if version == 5:
            options["props"] = {"session_expiry_interval": expiry, **options.pop("props", {})}
        return RawClient(self.port, version, client_id, clean=clean, **options)

    def plain(self, version=5, **options):
        return RawClient(self.port, version, **options)

    def each(self):
        """(version, durable client, its topic) with a subscription of QoS 2; the client id tells the version."""
        for version in VERSIONS:
            topic = unique("s/topic")
            client = self.durable(version)
            client.subscribe(topic, qos=2)
            yield version, client, topic

    def resume(self, client, present=True, **options):
        again = self.durable(client.version, client.client_id, **options)
        self.assertEqual(again.connack.session_present, present)
        return again


class Queue(SessionTest):
    def test_offline_messages_of_qos_1_and_2_arrive_in_order(self):
        for _, client, topic in self.each():
            client.disconnect()
            with self.plain() as publisher:
                for number in range(100):
                    publisher.publish_acked(topic, str(number), qos=1 + number % 2)
            again = self.resume(client)
            bodies = []
            while len(bodies) < 100:
                got = again.receive()
                if got.kind == PUBREL:
                    again.ack(PUBCOMP, got.packet_id)
                    continue
                self.assertEqual((got.kind, got.qos, got.dup), (PUBLISH, 1 + len(bodies) % 2, False))
                bodies.append(got.payload.decode())
                again.ack(PUBACK if got.qos == 1 else PUBREC, got.packet_id)
            self.assertEqual(bodies, [str(number) for number in range(100)])
            again.close()

    def test_subscriptions_survive_and_unsubscribed_ones_do_not(self):
        for version, client, topic in self.each():
            client.subscribe(topic + "/gone", qos=1)
            client.unsubscribe(topic + "/gone")
            client.disconnect()
            with self.plain() as publisher:
                publisher.publish_acked(topic + "/gone", "unwanted")
                publisher.publish_acked(topic, "wanted")
            again = self.resume(client)
            got = again.expect_publish("wanted")
            again.ack(PUBACK, got.packet_id)
            self.assertEqual(again.ping(), [])
            again.disconnect()

    def test_window_limits_what_a_resumed_session_is_sent_at_once(self):
        topic = unique("s/window")
        client = self.durable(5)
        client.subscribe(topic, qos=1)
        client.disconnect()
        with self.plain() as publisher:
            for number in range(20):
                publisher.publish_acked(topic, str(number))
        again = self.resume(client, props={"receive_maximum": 5})
        first = [again.expect_publish(str(number)) for number in range(5)]
        self.assertEqual(again.ping(), [], "more than receive maximum were sent")
        for number in range(5, 20):
            again.ack(PUBACK, first[number - 5].packet_id)
            first.append(again.expect_publish(str(number)))
        again.disconnect()

    def test_session_of_3_1_1_is_resumed_with_5_and_back(self):
        topic, client_id = unique("s/mixed"), unique()
        client = self.durable(4, client_id)
        client.subscribe(topic, qos=1)
        client.disconnect()
        for version in (5, 4):
            with self.plain() as publisher:
                publisher.publish_acked(topic, f"for {version}", props={"user_property": [("a", "b")]})
            again = self.durable(version, client_id)
            self.assertTrue(again.connack.session_present)
            got = again.expect_publish(f"for {version}")
            again.ack(PUBACK, got.packet_id)
            again.disconnect()

    def test_clean_start_discards_queue_and_subscriptions(self):
        for version, client, topic in self.each():
            client.disconnect()
            with self.plain() as publisher:
                publisher.publish_acked(topic, "old")
                fresh = self.durable(version, client.client_id, clean=True)
                self.assertFalse(fresh.connack.session_present)
                publisher.publish_acked(topic, "new")
                self.assertEqual(fresh.ping(), [])
                fresh.disconnect()

    def test_session_that_ends_with_the_connection_is_gone(self):
        for version in VERSIONS:
            with self.subTest(version=version):
                client_id, topic = unique(), unique("s/gone")
                options = {"clean": True} if version == 4 else {"clean": False}
                client = RawClient(self.port, version, client_id, **options)
                client.subscribe(topic, qos=1)
                client.disconnect()
                again = self.durable(version, client_id)
                self.assertFalse(again.connack.session_present)
                again.disconnect()

    def test_half_a_publish_is_never_delivered(self):
        for version in VERSIONS:
            with self.plain(version) as receiver, self.plain(version) as publisher:
                topic = unique("s/half")
                receiver.subscribe(topic, qos=1)
                publisher.send(publish_packet(topic, b"x" * 1000, 1, 1, version)[:-1])
                publisher.close()
                with self.plain(version) as other:
                    other.publish_acked(topic, "whole")
                receiver.expect_publish("whole")


class Counts(SessionTest):
    """With a broker of its own, whose gauges no other test moves."""

    @ternmq_only
    def test_queued_messages_and_sessions_are_counted(self):
        def counted(sessions, messages):
            wait_for(lambda: (self.broker.metric("ternmq_sessions"), self.broker.metric("ternmq_queued_messages"))
                     == (sessions, messages), f"{sessions} sessions with {messages} messages")

        topic = unique("s/counted")
        client = self.durable(5)
        client.subscribe(topic, qos=1)
        client.disconnect()
        with self.plain() as publisher:
            for number in range(7):
                publisher.publish_acked(topic, str(number))
        counted(1, 7)
        self.resume(client, clean=True, present=False).disconnect()
        counted(1, 0)


class Takeover(SessionTest):
    def test_old_connection_is_closed_and_told_in_5(self):
        for version, client, topic in self.each():
            again = self.resume(client)
            client.expect_closed(TAKEN_OVER if version == 5 else None)
            with self.plain() as publisher:
                publisher.publish_acked(topic, "after")
            again.expect_publish("after")
            again.close()

    @ternmq_only
    def test_ephemeral_client_is_told_too(self):
        client_id = unique()
        old = self.plain(5, client_id=client_id)
        new = self.plain(5, client_id=client_id)
        old.expect_closed(TAKEN_OVER)
        self.assertEqual(new.ping(), [])
        new.close()

    def test_unacknowledged_messages_move_to_the_new_connection_with_dup(self):
        for version, client, topic in self.each():
            with self.plain() as publisher:
                for number in range(5):
                    publisher.publish_acked(topic, str(number))
            first = [client.expect_publish(str(number), dup=False) for number in range(5)]
            client.ack(PUBACK, first[0].packet_id)
            client.ping()  # the acknowledgement has been read
            again = self.resume(client)
            for number in range(1, 5):
                got = again.expect_publish(str(number), dup=True, packet_id=first[number].packet_id)
                again.ack(PUBACK, got.packet_id)
            self.assertEqual(again.ping(), [])
            again.close()

    def test_clean_start_takes_over_and_discards(self):
        for version, client, topic in self.each():
            fresh = self.durable(version, client.client_id, clean=True)
            self.assertFalse(fresh.connack.session_present)
            client.expect_closed(TAKEN_OVER if version == 5 else None)
            with self.plain() as publisher:
                publisher.publish_acked(topic, "unwanted")
            self.assertEqual(fresh.ping(), [])
            fresh.close()

    def test_fifty_takeovers_leave_one_connection_and_lose_nothing(self):
        for version, client, topic in self.each():
            current, got = client, []
            with self.plain() as publisher:
                for number in range(50):
                    publisher.publish_acked(topic, str(number))
                    new = self.resume(current)
                    current.expect_closed()
                    current.close()
                    current = new
            while len(got) < 50:
                packet = current.expect(PUBLISH)
                got.append(packet.payload.decode())
                current.ack(PUBACK, packet.packet_id)
            self.assertEqual(got, [str(number) for number in range(50)])
            current.close()

    def test_many_at_once_for_one_client_id(self):
        """All send CONNECT before any answer is read; whoever is overtaken is told, one stays."""
        client_id = unique()
        clients = [RawClient(self.port, 5, client_id, connect=False) for _ in range(20)]
        for client in clients:
            client.send(connect_packet(client_id, 5, clean=False, props={"session_expiry_interval": 60}))
        alive = {client: [] for client in clients}

        def one_is_left():
            for client in list(alive):
                try:
                    alive[client] += client.drain(quiet_s=0.01)
                except Closed:
                    del alive[client]  # also without a CONNACK, when the next one came before it was answered
            return len(alive) <= 1

        wait_for(one_is_left, "all connections but one to be closed")
        (last, got), = alive.items()
        self.assertEqual([one.kind for one in got + last.ping()], [CONNACK])
        for client in clients:
            client.close()


class Expiry(SessionTest):
    settings = {"mqtt.max_session_expiry": "1h"}

    def test_session_ends_when_its_time_is_over(self):
        topic = unique("s/expiry")
        client = self.durable(5, expiry=1)
        client.subscribe(topic, qos=1)
        client.disconnect()
        self.resume(client, expiry=1).disconnect()  # still there, and the time starts again
        time.sleep(1.6)  # the time is the subject
        self.resume(client, present=False).disconnect()

    def test_disconnect_changes_the_expiry(self):
        client = self.durable(5, expiry=60)
        client.disconnect(0, {"session_expiry_interval": 0})
        self.resume(client, present=False).disconnect()

    def test_disconnect_must_not_make_an_expiry_of_zero_longer(self):
        client = self.plain(5)
        try:
            client.disconnect(0, {"session_expiry_interval": 60})
        except AssertionError as error:
            self.fail(str(error))
        with self.durable(5, client.client_id) as again:
            self.assertFalse(again.connack.session_present)

    @ternmq_only
    def test_longest_expiry_is_told_in_connack(self):
        for asked, granted in ((3600, None), (3601, 3600), (0xFFFFFFFF, 3600)):
            with self.durable(5, expiry=asked) as client:
                self.assertEqual(client.connack.properties.get("session_expiry_interval"), granted)

    def test_message_expires_in_the_queue(self):
        for _, client, topic in self.each():
            client.disconnect()
            begin = time.monotonic()
            with self.plain() as publisher:
                publisher.publish_acked(topic, "short", props={"message_expiry_interval": 1})
                publisher.publish_acked(topic, "long", props={"message_expiry_interval": 100})
                publisher.publish_acked(topic, "unlimited")
            time.sleep(1.6)  # the time is the subject
            again = self.resume(client)
            got = again.expect_publish("long")
            if again.version == 5:
                waited_at_most = math.ceil(time.monotonic() - begin)
                self.assertIn(got.properties["message_expiry_interval"], range(100 - waited_at_most, 100))
            again.expect_publish("unlimited")
            again.close()

    def test_retained_message_expires(self):
        topic = unique("s/retained")
        with self.plain() as publisher:
            publisher.publish_acked(topic, "short", retain=True, props={"message_expiry_interval": 1})
            with self.plain() as early:
                early.subscribe(topic)
                early.expect_publish("short", retain=True)
            time.sleep(1.6)  # the time is the subject
            with self.plain() as late:
                late.subscribe(topic)
                self.assertEqual(late.ping(), [])


class Will(SessionTest):
    def setUp(self):
        self.topic = unique("s/will")
        self.observer = self.plain(5)
        self.observer.subscribe(self.topic, qos=1)
        self.addCleanup(self.observer.close)

    def doomed(self, delay=0, expiry=60, version=5, **options):
        will = {"topic": self.topic, "payload": b"gone", "qos": 1}
        if version == 5 and delay:
            will["props"] = {"will_delay_interval": delay}
        return self.durable(version, expiry=expiry, will=will, **options)

    def test_close_and_reset_publish_it_at_once(self):
        for version in VERSIONS:
            for end in (RawClient.close, RawClient.reset):
                client = self.doomed(version=version)
                client.ping()
                end(client)
                got = self.observer.expect_publish("gone", deadline_s=3)
                self.observer.ack(PUBACK, got.packet_id)

    def test_disconnect_removes_it(self):
        for version in VERSIONS:
            self.doomed(version=version).disconnect()
        with self.plain() as publisher:
            publisher.publish_acked(self.topic, "marker")
        self.observer.expect_publish("marker")

    def test_disconnect_with_will_publishes_it(self):
        self.doomed().disconnect(0x04)
        self.observer.expect_publish("gone")

    def test_delay_passes_before_it_is_published(self):
        client = self.doomed(delay=1)
        begin = time.monotonic()
        client.close()
        self.observer.expect_publish("gone", deadline_s=4)
        self.assertGreater(time.monotonic() - begin, 0.8)

    def test_return_within_the_delay_cancels_it(self):
        client = self.doomed(delay=1)
        client.close()
        again = self.resume(client)  # without a will
        time.sleep(1.5)  # the time is the subject
        with self.plain() as publisher:
            publisher.publish_acked(self.topic, "marker")
        self.observer.expect_publish("marker")
        again.disconnect()

    def test_end_of_the_session_publishes_it_before_the_delay_is_over(self):
        client = self.doomed(delay=30, expiry=1)
        client.close()
        self.observer.expect_publish("gone", deadline_s=5)

    def test_clean_start_ends_the_session_and_publishes_it(self):
        client = self.doomed(delay=30)
        client.close()
        with self.durable(5, client.client_id, clean=True):
            self.observer.expect_publish("gone", deadline_s=3)

    def test_takeover_publishes_it_once(self):
        client = self.doomed()
        again = self.resume(client)
        client.expect_closed(TAKEN_OVER)
        self.observer.expect_publish("gone")
        again.disconnect()
        with self.plain() as publisher:
            publisher.publish_acked(self.topic, "marker")
        self.observer.expect_publish("marker")

    def test_keep_alive_that_runs_out_publishes_it(self):
        begin = time.monotonic()
        client = self.doomed(keepalive=1)
        self.observer.expect_publish("gone", deadline_s=6)
        self.assertGreater(time.monotonic() - begin, 1.2)
        client.expect_closed(0x8D)

    def test_retained_will_is_seen_later(self):
        will = {"topic": self.topic, "payload": b"state", "qos": 1, "retain": True}
        self.durable(5, will=will).close()
        self.observer.expect_publish("state")
        with self.plain() as late:
            late.subscribe(self.topic, qos=1)
            late.expect_publish("state", retain=True)
        with self.plain() as publisher:
            publisher.publish_acked(self.topic, b"", retain=True)


class InterruptedReceiving(SessionTest):
    """The broker sends; the client's connection breaks after each step."""

    def begin(self, client, topic, qos):
        with self.plain() as publisher:
            publisher.publish_acked(topic, "body", qos=qos)
        return client.expect_publish("body", qos=qos, dup=False).packet_id

    def nothing_left(self, client):
        self.assertEqual(client.ping(), [])
        client.disconnect()

    def test_qos_1_cut_before_puback_is_sent_again_with_dup(self):
        for _, client, topic in self.each():
            packet_id = self.begin(client, topic, 1)
            client.cut()
            again = self.resume(client)
            again.expect_publish("body", dup=True, packet_id=packet_id, qos=1)
            again.ack(PUBACK, packet_id)
            self.nothing_left(again)

    def test_qos_1_cut_after_puback_is_done(self):
        for _, client, topic in self.each():
            client.ack(PUBACK, self.begin(client, topic, 1))
            client.cut()
            self.nothing_left(self.resume(client))

    def test_qos_2_cut_before_pubrec_is_sent_again_with_dup(self):
        for _, client, topic in self.each():
            packet_id = self.begin(client, topic, 2)
            client.cut()
            again = self.resume(client)
            again.expect_publish("body", dup=True, packet_id=packet_id, qos=2)
            again.ack(PUBREC, packet_id)
            again.expect(PUBREL, packet_id=packet_id)
            again.ack(PUBCOMP, packet_id)
            self.nothing_left(again)

    def test_qos_2_cut_after_pubrec_goes_on_with_pubrel(self):
        for _, client, topic in self.each():
            packet_id = self.begin(client, topic, 2)
            client.ack(PUBREC, packet_id)
            client.cut()
            again = self.resume(client)
            again.expect(PUBREL, packet_id=packet_id)
            again.ack(PUBCOMP, packet_id)
            self.nothing_left(again)

    def test_qos_2_cut_after_pubrel_sends_pubrel_again_each_time(self):
        for _, client, topic in self.each():
            packet_id = self.begin(client, topic, 2)
            client.ack(PUBREC, packet_id)
            client.expect(PUBREL, packet_id=packet_id)
            client.cut()
            for _ in range(3):
                client = self.resume(client)
                client.expect(PUBREL, packet_id=packet_id)
                client.cut()
            client = self.resume(client)
            client.expect(PUBREL, packet_id=packet_id)
            client.ack(PUBCOMP, packet_id)
            self.nothing_left(client)

    def test_qos_2_cut_after_pubcomp_is_done(self):
        for _, client, topic in self.each():
            packet_id = self.begin(client, topic, 2)
            client.ack(PUBREC, packet_id)
            client.expect(PUBREL, packet_id=packet_id)
            client.ack(PUBCOMP, packet_id)
            client.cut()
            self.nothing_left(self.resume(client))

    def test_rest_of_a_partly_acknowledged_window_keeps_its_order(self):
        for _, client, topic in self.each():
            with self.plain() as publisher:
                for number in range(10):
                    publisher.publish_acked(topic, str(number))
            sent = [client.expect_publish(str(number)) for number in range(10)]
            for number in (2, 5, 6):
                client.ack(PUBACK, sent[number].packet_id)
            client.cut()
            again = self.resume(client)
            for number in (0, 1, 3, 4, 7, 8, 9):
                again.expect_publish(str(number), dup=True, packet_id=sent[number].packet_id)
                again.ack(PUBACK, sent[number].packet_id)
            self.nothing_left(again)

    def test_error_in_pubrec_ends_the_flow(self):
        topic = unique("s/refused")
        client = self.durable(5)
        client.subscribe(topic, qos=2)
        packet_id = self.begin(client, topic, 2)
        client.ack(PUBREC, packet_id, 0x97)
        self.assertEqual(client.ping(), [])
        client.cut()
        self.nothing_left(self.resume(client))


class InterruptedSending(SessionTest):
    """The client sends QoS 2; its connection breaks after each step. One copy must come out."""

    def setUp(self):
        self.topic = unique("s/once")
        self.receiver = self.plain(5)
        self.receiver.subscribe(self.topic, qos=0)
        self.addCleanup(self.receiver.close)

    def copies(self, body, count=1):
        with self.plain() as publisher:
            publisher.publish_acked(self.topic, "marker")
        got = [self.receiver.expect(PUBLISH).payload.decode() for _ in range(count + 1)]
        self.assertEqual(got, [body] * count + ["marker"])

    def finish(self, client, packet_id, reasons=(0,)):
        client.ack(PUBREL, packet_id)
        got = client.expect(PUBCOMP, packet_id=packet_id)
        self.assertIn(got.reason, reasons)
        self.assertEqual(client.ping(), [])
        client.disconnect()

    def test_cut_before_pubrec_was_read(self):
        for version in VERSIONS:
            client = self.durable(version)
            client.publish(self.topic, f"one {version}", 2, 7)
            client.close()
            client = self.resume(client)
            client.publish(self.topic, f"one {version}", 2, 7, dup=True)
            client.expect(PUBREC, packet_id=7)
            self.finish(client, 7)
            self.copies(f"one {version}")

    def test_cut_after_pubrec_and_published_again_with_dup(self):
        for version in VERSIONS:
            client = self.durable(version)
            client.publish(self.topic, f"two {version}", 2, 7)
            client.expect(PUBREC, packet_id=7)
            client.close()
            for _ in range(3):
                client = self.resume(client)
                client.publish(self.topic, f"two {version}", 2, 7, dup=True)
                client.expect(PUBREC, packet_id=7)
                client.close()
            client = self.resume(client)
            self.finish(client, 7)
            self.copies(f"two {version}")

    def test_cut_after_pubrel(self):
        for version in VERSIONS:
            client = self.durable(version)
            client.publish(self.topic, f"three {version}", 2, 7)
            client.expect(PUBREC, packet_id=7)
            client.ack(PUBREL, 7)
            client.close()
            client = self.resume(client)
            self.finish(client, 7, (0, 0x92))  # the broker may have forgotten the identifier
            self.copies(f"three {version}")

    def test_identifier_may_carry_a_new_message_after_pubcomp(self):
        for version in VERSIONS:
            client = self.durable(version)
            for number in range(3):
                client.publish(self.topic, f"four {version} {number}", 2, 7)
                client.expect(PUBREC, packet_id=7)
                client.ack(PUBREL, 7)
                client.expect(PUBCOMP, packet_id=7)
                self.receiver.expect_publish(f"four {version} {number}")
            client.disconnect()

    def test_repeated_publish_in_one_connection_of_3_1_1_is_one_message(self):
        client = self.durable(4)
        for _ in range(3):
            client.publish(self.topic, "five", 2, 7, dup=True)
            client.expect(PUBREC, packet_id=7)
        self.finish(client, 7)
        self.copies("five")

    def test_qos_1_sent_again_after_a_lost_puback_is_acknowledged_again(self):
        for version in VERSIONS:
            client = self.durable(version)
            client.publish(self.topic, "at least once", 1, 7)
            client.cut()
            client = self.resume(client)
            client.publish(self.topic, "at least once", 1, 7, dup=True)
            client.expect(PUBACK, packet_id=7)
            client.disconnect()
            self.copies("at least once", 2)  # The first copy counts as another message.


if __name__ == "__main__":
    main()
