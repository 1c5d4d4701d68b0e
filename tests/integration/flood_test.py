"""Many connections at once: more than there are files, a thousand that vanish together, a crowd that
comes and goes. The broker stays calm and those who are connected notice nothing."""

import os
import resource
import selectors
import socket
import sys
import time

from harness import OwnBrokerTest, Program, main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient, connect_packet, unique

MIB = 1 << 20

CROWD = """
import sys, time
sys.path[:0] = sys.argv[1:3]
from raw_client import RawClient
port, count = int(sys.argv[3]), int(sys.argv[4])
clients = [RawClient(port, 4 + number % 2, f"crowd-{number}", keepalive=0,
                     will={"topic": f"crowd/{number}", "payload": b"gone", "qos": 1}) for number in range(count)]
print("connected", flush=True)
time.sleep(600)
"""


def crowd(port, count):
    """A process with `count` connected clients that have wills."""
    here = os.path.dirname(os.path.abspath(__file__))
    program = Program([sys.executable, "-c", CROWD, here, os.path.join(here, ".."), str(port), str(count)])
    program.wait_line("connected", 60)
    return program


def connect_many(port, count):
    """`count` sockets whose connect was started; each has sent a CONNECT as soon as it could."""
    sockets = []
    selector = selectors.DefaultSelector()
    for _ in range(count):
        one = socket.socket()
        one.setblocking(False)
        one.connect_ex(("127.0.0.1", port))
        selector.register(one, selectors.EVENT_WRITE)
        sockets.append(one)
    end = time.monotonic() + 2
    while selector.get_map() and time.monotonic() < end:
        for key, _ in selector.select(0.1):
            selector.unregister(key.fileobj)
            try:
                key.fileobj.send(connect_packet(unique("many"), 4))
            except OSError:
                pass
    selector.close()
    return sockets


def answered(sockets):
    """How many of them have got a byte, that is a CONNACK."""
    count = 0
    for one in sockets:
        try:
            count += len(one.recv(4, socket.MSG_PEEK)) > 0
        except OSError:
            pass
    return count


@ternmq_only
class OutOfFiles(OwnBrokerTest):
    """The connections want more files than the process may open: nothing spins, nothing breaks."""

    def out_of_files(self, limit, wanted):
        broker = self.start(preexec=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit)))
        healthy = [RawClient(broker.port, 5) for _ in range(5)]
        healthy[0].subscribe("files/#", qos=1)
        sockets = connect_many(broker.port, wanted)
        # All are waiting now. What does the broker do about it?
        before, begin, rounds, slowest = broker.cpu_seconds(), time.monotonic(), 0, 0.0
        while time.monotonic() - begin < 3:
            start = time.monotonic()
            healthy[1].publish_acked("files/topic", str(rounds))
            healthy[0].ack(PUBACK, healthy[0].expect_publish(str(rounds)).packet_id)
            slowest = max(slowest, time.monotonic() - start)
            healthy[0].ping()
            rounds += 1
            time.sleep(0.02)
        share = (broker.cpu_seconds() - before) / (time.monotonic() - begin)
        served = answered(sockets)
        print(f"{limit} files, {wanted} connects: {served} served, {share:.1%} CPU, slowest of {rounds} round trips "
              f"{slowest * 1000:.0f} ms")
        self.assertGreater(served, 0)
        self.assertLess(served, limit)
        self.assertLess(share, 0.20)
        self.assertLess(slowest, 1.0)
        for one in sockets:
            one.close()
        wait_for(lambda: self.comes_in(broker), "a new client to be served when there is room again")
        for client in healthy:
            self.assertEqual(client.ping(), [])
        broker.stop()

    def comes_in(self, broker):
        try:
            with RawClient(broker.port, 5, deadline_s=1):
                return True
        except (AssertionError, OSError):
            return False

    def test_64_files(self):
        self.out_of_files(64, 300)

    def test_128_files(self):
        self.out_of_files(128, 500)

    def test_256_files(self):
        self.out_of_files(256, 1000)


class Crowd(OwnBrokerTest):
    COUNT = 1000

    def test_thousand_idle_connections_cost_little_and_vanish_cleanly(self):
        broker = self.start()
        observer = RawClient(broker.port, 5, keepalive=0)
        observer.subscribe("crowd/#", qos=1)
        before = broker.anonymous_bytes()
        with crowd(broker.port, self.COUNT) as program:
            if broker.is_ternmq:
                wait_for(lambda: broker.metric("ternmq_connections") == self.COUNT + 1, "the whole crowd to be counted")
            each = (broker.anonymous_bytes() - before) / self.COUNT
            cpu = broker.cpu_seconds()
            time.sleep(1)
            idle = broker.cpu_seconds() - cpu
            print(f"{self.COUNT} idle connections with wills: {each:.0f} bytes each, {idle * 1000:.0f} ms CPU a second")
            self.assertLess(each, 8192)
            self.assertLess(idle, 0.1)
            program.kill()
        gone = set()
        while len(gone) < self.COUNT:
            got = observer.expect_publish(b"gone", deadline_s=20)
            self.assertNotIn(got.topic, gone, "a will is published once")
            gone.add(got.topic)
            observer.ack(PUBACK, got.packet_id)
        if broker.is_ternmq:
            wait_for(lambda: broker.metric("ternmq_connections") == 1, "the crowd to be gone")
        self.assertEqual(observer.ping(), [])
        broker.stop()

    def test_second_crowd_needs_no_more_memory_than_the_first(self):
        broker = self.start()
        peaks = []
        for _ in range(4):
            with crowd(broker.port, self.COUNT):
                peaks.append(broker.anonymous_bytes())
            if broker.is_ternmq:
                wait_for(lambda: broker.metric("ternmq_connections") == 0, "the crowd to be gone")
            else:
                time.sleep(0.5)
        print("memory with each crowd:", [f"{peak / MIB:.1f} MiB" for peak in peaks])
        self.assertLess(peaks[-1] - peaks[0], 4 * MIB)
        broker.stop()


class ComeAndGo(OwnBrokerTest):
    def test_connecting_and_leaving_leaks_nothing(self):
        broker = self.start()

        def churn(count):
            for number in range(count):
                client = RawClient(broker.port, 4 + number % 2, unique("churn"))
                if number % 3 == 0:
                    client.subscribe(f"churn/{number}/+", qos=1)
                (client.close, client.reset, client.disconnect)[number % 3]()

        churn(1000)  # warm: pools have their size
        warm, files = broker.anonymous_bytes(), broker.open_files()
        churn(3000)
        print(f"3000 more connections: {(broker.anonymous_bytes() - warm) / 1024:.0f} KiB more")
        self.assertLess(broker.anonymous_bytes() - warm, 3 * MIB)
        wait_for(lambda: broker.open_files() <= files + 2, "files to be closed")
        if broker.is_ternmq:
            wait_for(lambda: broker.metric("ternmq_connections") == 0, "no connection to be left")
            self.assertEqual(broker.metric("ternmq_subscriptions"), 0)
            self.assertEqual(broker.metric("ternmq_sessions"), 0)
        broker.stop()

    @ternmq_only
    def test_reconnects_of_a_durable_session_leak_nothing(self):
        broker = self.start()

        def churn(count):
            for _ in range(count):
                client = RawClient(broker.port, 5, "durable-churn", clean=False, props={"session_expiry_interval": 60})
                client.subscribe("durable/churn", qos=1)
                client.publish_acked("durable/other", b"x" * 100)
                client.close()

        churn(500)
        warm = broker.anonymous_bytes()
        churn(2000)
        self.assertLess(broker.anonymous_bytes() - warm, 3 * MIB)
        self.assertEqual(broker.metric("ternmq_subscriptions"), 1)
        broker.stop()

    def test_sessions_that_expire_leave_no_memory(self):
        broker = self.start()

        def fill(count):
            with RawClient(broker.port, 5) as publisher:
                for number in range(count):
                    client = RawClient(broker.port, 5, unique("expire"), clean=False, props={"session_expiry_interval": 1})
                    client.subscribe(f"expire/{number}", qos=1)
                    client.disconnect()
                    publisher.publish_acked(f"expire/{number}", b"x" * 1000)
            if broker.is_ternmq:
                wait_for(lambda: broker.metric("ternmq_sessions") == 0 and broker.metric("ternmq_queued_messages") == 0,
                         "all sessions to expire", 10)

        fill(500)
        warm = broker.anonymous_bytes()
        for _ in range(3):
            fill(500)
        # The allocator returns freed pages a moment later.
        wait_for(lambda: broker.anonymous_bytes() - warm < 4 * MIB, "memory to be within 4 MiB of the first round's", 10)
        broker.stop()


if __name__ == "__main__":
    main()
