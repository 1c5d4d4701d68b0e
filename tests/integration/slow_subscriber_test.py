"""A subscriber that stops reading costs its own session and nothing else (promise G9).

200 MB go to a topic that a healthy subscriber reads and a stuck one does not. The healthy one gets
every message, the broker's memory grows by no more than the bounds of one session, the drops are
counted, and the publisher is not held up.
"""

import threading
import time

from harness import OwnBrokerTest, SLOWNESS, main, ternmq_only, wait_for
from raw_client import PUBACK, PUBLISH, Closed, RawClient, publish_packet, unique

MIB = 1 << 20
PAYLOAD = 10_000
COUNT = 20_000  # 200 MB
DROPPED = "ternmq_messages_dropped_total"

# What one session may hold: 16 MiB of output (mqtt.max_output_bytes) or 64 MiB in the queue
# (mqtt.max_queued_bytes), and slack for the allocator and the buffers of the two others.
OUTPUT_BOUND = (16 + 24) * MIB
QUEUE_BOUND = (64 + 16 + 48) * MIB


class Reader(threading.Thread):
    """Reads PUBLISH packets until `count` came; acknowledges those of QoS 1."""

    def __init__(self, client, count):
        super().__init__(daemon=True)
        self.client, self.count, self.numbers, self.error = client, count, [], None

    def run(self):
        try:
            while len(self.numbers) < self.count:
                got = self.client.expect(PUBLISH, deadline_s=60)
                self.numbers.append(int.from_bytes(got.payload[:8], "big"))
                if got.qos:
                    self.client.ack(PUBACK, got.packet_id)
        except (AssertionError, OSError) as error:
            self.error = error


def body(number):
    return number.to_bytes(8, "big") + b"x" * (PAYLOAD - 8)


@ternmq_only
class SlowSubscriber(OwnBrokerTest):
    def start_pair(self, qos, settings=None, durable=False):
        self.broker = self.start(settings)
        self.topic = unique("slow/topic")
        options = {"clean": False, "props": {"session_expiry_interval": 60}} if durable else {}
        self.stuck = RawClient(self.broker.port, 5, receive_buffer=4096, keepalive=0, **options)
        self.healthy = RawClient(self.broker.port, 5)
        self.publisher = RawClient(self.broker.port, 5)
        for client in (self.stuck, self.healthy):
            client.subscribe(self.topic, qos=qos)
        for client in (self.stuck, self.healthy, self.publisher):
            self.addCleanup(client.close)
        self.before = self.broker.rss_bytes()
        self.broker.reset_peak_rss()

    def publish_in_step(self, qos, reader, window=100):
        """Publishes COUNT messages, at most `window` more than the healthy subscriber has read."""
        for number in range(COUNT):
            while number - len(reader.numbers) > window:
                if reader.error:
                    raise reader.error
                time.sleep(0.0005)
            self.publisher.send(publish_packet(self.topic, body(number), qos, number % 60 + 1, 5))
            if qos and number % 20 == 19:
                for _ in range(20):
                    self.publisher.expect(PUBACK)

    def check(self, reader, bound):
        reader.join(60 * SLOWNESS)
        self.assertIsNone(reader.error)
        self.assertEqual(reader.numbers, list(range(COUNT)), "the healthy subscriber must get every message in order")
        growth = self.broker.peak_rss_bytes() - self.before
        print(f"{COUNT * PAYLOAD // 1_000_000} MB published, peak growth of the broker {growth / MIB:.1f} MiB, "
              f"bound {bound // MIB} MiB")
        self.assertLess(growth, bound)
        self.assertEqual([got for got in self.healthy.ping() if got.kind == PUBLISH], [])

    def dropped(self):
        return self.broker.metric(DROPPED) or 0

    def test_qos_0_to_one_that_does_not_read_is_dropped_and_counted(self):
        self.start_pair(0)
        reader = Reader(self.healthy, COUNT)
        reader.start()
        self.publish_in_step(0, reader)
        self.check(reader, OUTPUT_BOUND)
        closed = self.stuck_is_closed()
        if not closed:
            got = 0
            while packets := self.stuck.ping():  # PINGRESP passes the messages that wait for the output.
                got += len([1 for one in packets if one.kind == PUBLISH])
            self.assertEqual(self.dropped(), COUNT - got, "what did not arrive is counted, once")
        self.broker.stop()

    def test_qos_1_to_one_that_does_not_read_fills_its_queue_only(self):
        self.start_pair(1)
        reader = Reader(self.healthy, COUNT)
        reader.start()
        self.publish_in_step(1, reader)
        self.check(reader, QUEUE_BOUND)
        if not self.stuck_is_closed():
            self.assertGreater(self.dropped(), 0)
        self.broker.stop()

    def test_qos_1_to_a_durable_session_that_does_not_read_fills_its_queue_only(self):
        """The queue, and what may be in memory besides until it is in the tables: log and young rows of 16 MiB
        each, and as much again while a checkpoint of them is written."""
        self.start_pair(1, {"storage.journal_bytes": "16MiB", "storage.young_bytes": "16MiB",
                            "storage.table_memory": "8MiB", "mqtt.durable_queue_bytes": "64MiB"}, durable=True)
        reader = Reader(self.healthy, COUNT)
        reader.start()
        self.publish_in_step(1, reader)
        self.check(reader, QUEUE_BOUND + 64 * MIB)
        self.assertGreater(self.dropped(), 0)
        self.broker.stop()

    def test_room_of_a_slow_one_that_left_serves_the_next(self):
        """The queue goes with its client; what the allocator keeps of it serves the next slow one."""
        self.start_pair(1)
        for _ in range(3):
            reader = Reader(self.healthy, COUNT)
            reader.start()
            self.publish_in_step(1, reader)
            self.check(reader, QUEUE_BOUND)
            self.stuck.reset()
            wait_for(lambda: self.broker.metric("ternmq_queued_messages") == 0, "the queue to be gone")
            self.stuck = RawClient(self.broker.port, 5, receive_buffer=4096, keepalive=0)
            self.addCleanup(self.stuck.close)
            self.stuck.subscribe(self.topic, qos=1)
        self.broker.stop()

    def test_small_output_limit_is_kept(self):
        self.start_pair(0, {"mqtt.max_output_bytes": "1MiB", "mqtt.output_high_water": "64KiB"})
        reader = Reader(self.healthy, COUNT)
        reader.start()
        self.publish_in_step(0, reader, window=20)
        self.check(reader, 25 * MIB)
        self.broker.stop()

    def test_subscriber_that_sends_but_never_reads_cannot_fill_memory(self):
        """A client that talks to itself and pings without reading: its own requests are held back or
        it is closed; nobody else notices."""
        self.start_pair(0)
        begin = time.monotonic()
        self.stuck.socket.settimeout(0.5)
        sent = 0
        try:
            while time.monotonic() - begin < 5 and sent < 100_000_000:
                sent += self.stuck.socket.send((b"\xc0\x00" * 4096) + publish_packet(self.topic, b"y" * 30_000, version=5))
        except (TimeoutError, ConnectionError):
            pass
        self.healthy.deadline_s = 20
        growth = self.broker.peak_rss_bytes() - self.before
        print(f"{sent / MIB:.1f} MiB sent by the one that does not read, peak growth {growth / MIB:.1f} MiB")
        self.assertLess(growth, OUTPUT_BOUND)
        while self.healthy.ping():
            pass
        self.publisher.publish(unique("slow/other"), b"x")
        self.assertEqual(self.publisher.ping(), [])
        self.broker.stop()

    def stuck_is_closed(self):
        """Whether the broker has given the stuck client up; reads nothing on the way."""
        return self.broker.metric("ternmq_connections") == 2


@ternmq_only
class ManySlowSubscribers(OwnBrokerTest):
    def test_fifty_slow_subscribers_do_not_stop_a_healthy_one(self):
        broker = self.start({"mqtt.max_output_bytes": "1MiB"})
        topic = unique("slow/many")
        stuck = [RawClient(broker.port, 4, receive_buffer=4096) for _ in range(50)]
        healthy, publisher = RawClient(broker.port, 4), RawClient(broker.port, 4)
        for client in [*stuck, healthy]:
            client.subscribe(topic)
        before = broker.rss_bytes()
        reader = Reader(healthy, 2000)
        reader.start()
        for number in range(2000):
            while number - len(reader.numbers) > 20 and not reader.error:
                time.sleep(0.0005)
            publisher.publish(topic, body(number))
        reader.join(60)
        self.assertIsNone(reader.error)
        self.assertEqual(reader.numbers, list(range(2000)))
        growth = broker.peak_rss_bytes() - before
        print(f"50 slow subscribers, 20 MB each, peak growth {growth / MIB:.1f} MiB")
        self.assertLess(growth, (50 + 40) * MIB)
        for client in stuck:
            client.close()
        broker.stop()


class StalledReader(OwnBrokerTest):
    def test_reader_that_pauses_and_goes_on_gets_all_of_qos_1_within_its_queue(self):
        """A pause is no fault: what fits its queue arrives afterwards, in order."""
        broker = self.start()
        topic = unique("slow/pause")
        with RawClient(broker.port, 5, receive_buffer=4096) as pausing, RawClient(broker.port, 5) as publisher:
            pausing.subscribe(topic, qos=1)
            for number in range(900):
                publisher.publish_acked(topic, number.to_bytes(8, "big") + b"z" * 4000)
            numbers = []
            try:
                while len(numbers) < 900:
                    got = pausing.expect(PUBLISH)
                    numbers.append(int.from_bytes(got.payload[:8], "big"))
                    pausing.ack(PUBACK, got.packet_id)
            except Closed as error:
                self.fail(f"{error} after {len(numbers)} messages")
            self.assertEqual(numbers, list(range(900)))
        broker.stop()


if __name__ == "__main__":
    main()
