"""A backlog of ten times the memory budget, on one node."""

import contextlib
import os
import random
import selectors
import socket
import struct
import time
from pathlib import Path

from tools.bench_limits.client import TIMEOUT_S, encode_length, encode_text
from tools.bench_limits.harness import MIB, Node, RunFailed, create_offline_sessions, open_client, run_cluster, sum_metric
from tools.bench_limits.report import Report, Row, all_of, at_most, duration

SESSIONS = 1000
BACKLOG_BYTES = 1_000_000_000
PEAK_MIB = 128
PUBLISHERS = 10
PUBLISHES_AT_ONCE = 100  # of each publisher


class Messages:
    """Incompressible payloads that name their topic and their place in its order. Their sizes vary by a tenth."""

    def __init__(self, size: int, fanout: bool) -> None:
        self.topics = ["all" if fanout else f"device/{session}" for session in range(SESSIONS)]
        self.fanout = fanout
        self._size = size
        self._noise = random.Random(1).randbytes(16 * MIB)

    def make_payload(self, session: int, place: int) -> bytes:
        number = place * SESSIONS + (0 if self.fanout else session)
        offset = number * 2_654_435_761 % (15 * MIB)
        size = self._size - self._size // 10 + offset % (self._size // 5 + 1)
        return number.to_bytes(8, "big") + self._noise[offset:offset + size - 8]


def fill_queues(node: Node, messages: Messages, per_session: int) -> None:
    """Each topic has one publisher, which keeps its messages in order."""
    sessions = range(1 if messages.fanout else SESSIONS)
    pending = ((session, place) for place in range(per_session) for session in sessions)
    with contextlib.ExitStack() as stack:
        publishers = [open_client(stack, node, f"publisher-{number}").await_connack() for number in range(PUBLISHERS)]
        unanswered = [0] * PUBLISHERS
        for session, place in pending:
            number = session % PUBLISHERS
            publishers[number].send_publish(messages.topics[session], messages.make_payload(session, place))
            unanswered[number] += 1
            if unanswered[number] == PUBLISHES_AT_ONCE:
                publishers[number].await_puback()
                unanswered[number] -= 1
        for publisher, count in zip(publishers, unanswered):
            for _ in range(count):
                publisher.await_puback()


class Consumer:
    """Reads a queue in bulk: Client.receive() is too slow for millions of messages."""

    def __init__(self, node: Node, session: int, messages: Messages) -> None:
        self.socket = socket.create_connection(("127.0.0.1", node.port), timeout=TIMEOUT_S)
        self.received = 0
        self._session = session
        self._messages = messages
        self._topic = encode_text(messages.topics[session])
        self._input = b""
        connect = encode_text("MQTT") + struct.pack("!BBH", 4, 0, 0) + encode_text(f"device-{session}")
        self.socket.sendall(b"\x10" + encode_length(len(connect)) + connect)

    def read(self) -> None:
        """Verifies and acknowledges what has arrived."""
        arrived = self.socket.recv(MIB)
        if not arrived:
            raise RunFailed(f"session {self._session} was disconnected after {self.received} messages")
        data, at, acknowledgements = self._input + arrived, 0, []
        while at + 4 <= len(data):
            if data[at] == 0x20:
                if data[at:at + 4] != b"\x20\x02\x01\x00":
                    raise RunFailed(f"session {self._session} was not resumed: CONNACK {data[at:at + 4].hex()}")
                at += 4
                continue
            payload = self._messages.make_payload(self._session, self.received)
            head = b"\x32" + encode_length(len(self._topic) + 2 + len(payload)) + self._topic
            payload_at = at + len(head) + 2
            if payload_at + len(payload) > len(data):
                break
            if not data.startswith(head, at) or not data.startswith(payload, payload_at):
                raise RunFailed(f"message {self.received} of session {self._session} is missing or corrupted")
            acknowledgements.append(b"\x40\x02" + data[payload_at - 2:payload_at])
            self.received += 1
            at = payload_at + len(payload)
        self._input = data[at:]
        self.socket.sendall(b"".join(acknowledgements))


def drain_queues(stack: contextlib.ExitStack, node: Node, messages: Messages, per_session: int) -> int:
    """All sessions return at once, and stay connected. Returns the number of verified messages."""
    selector = stack.enter_context(selectors.DefaultSelector())
    consumers = [Consumer(node, session, messages) for session in range(SESSIONS)]
    for consumer in consumers:
        selector.register(stack.enter_context(consumer.socket), selectors.EVENT_READ, consumer)
    while selector.get_map() and (events := selector.select(TIMEOUT_S)):
        for key, _ in events:
            key.data.read()
            if key.data.received >= per_session:
                selector.unregister(key.fileobj)
    return sum(consumer.received for consumer in consumers)


def measure_backlog(program: str, scale: float, size: int, fanout: bool, cgroup: Path | None, report: Report) -> None:
    messages = Messages(size, fanout)
    per_session = max(1, round(BACKLOG_BYTES * scale / size / SESSIONS))

    def join_cgroup(node: Node) -> None:
        if cgroup is not None:
            procs = cgroup / "cgroup.procs"
            node.preexec = lambda: procs.write_text(str(os.getpid()))

    with run_cluster(program, 1, {"node.memory": "96MiB"}, join_cgroup) as (node,), contextlib.ExitStack() as stack:
        def report_phase(phase: str) -> None:
            report(duration(f"{phase}: time", time.monotonic() - start))
            report(Row(f"{phase}: CPU time of the process so far", f"{node.cpu_seconds():.0f} s"))
            report(at_most(f"{phase}: peak memory", node.peak_rss_bytes() / MIB, PEAK_MIB, "MiB"))
            node.reset_peak_rss()

        topics = {f"device-{session}": topic for session, topic in enumerate(messages.topics)}
        create_offline_sessions([node], list(topics), lambda name: [topics[name]])
        start = time.monotonic()
        fill_queues(node, messages, per_session)
        report_phase("filling")
        node.kill()
        start = time.monotonic()
        node.start_again().await_ready(120)
        report_phase("restart after kill -9")
        report(all_of("messages queued", sum_metric([node], "ternmq_queued_messages"), per_session * SESSIONS))
        start = time.monotonic()
        report(all_of("messages intact and in order", drain_queues(stack, node, messages, per_session), per_session * SESSIONS))
        report_phase("draining")
