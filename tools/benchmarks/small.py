"""Measures a node on a small machine, and prints a Markdown table.

    tools/bench small [--minutes 2] [--scale 0.1] [--only idle sd-card]

  idle     memory and disk writes of idle nodes, beside Mosquitto: fresh, and after light traffic
  sd-card  bytes that a home's load writes to a block device; needs root for a loop device
  large    1 GB in messages of 10 KB for 1,000 offline sessions, with node.memory=96MiB: filled, kill -9, drained
  small    the same in messages of 200 bytes
  fanout   the same, but each message goes to all sessions

--minutes is the measured time of idle and sd-card. --scale multiplies the backlog, which needs about 3 GB in $TMPDIR.
Exit code: 0 all targets met, 1 a target missed, 2 usage error.
"""

import argparse
import contextlib
import functools
import json
import os
import random
import selectors
import socket
import struct
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any, Iterator

from support.broker_process import BrokerProcess  # type: ignore[import]

from .harness.client import TIMEOUT_S, encode_length, encode_text
from .harness.errors import RunFailed, UsageError
from .harness.nodes import MIB, Node, reset_peaks, run_cluster, sum_metric
from .harness.options import add_programs, require_programs
from .harness.process import read_device_writes, read_memory_mib
from .harness.report import Part, Report, Row, all_of, at_most, duration, run_parts
from .harness.traffic import create_offline_sessions, open_client

BACKLOG_DEADLINE_S = 1800
BACKLOGS = {"large": (10_000, False), "small": (200, False), "fanout": (200, True)}
PARTS = ["idle", "sd-card", *BACKLOGS]

SESSIONS = 1000
BACKLOG_BYTES = 1_000_000_000
PEAK_MIB = 128
PUBLISHERS = 10
PUBLISHES_AT_ONCE = 100  # of each publisher

IDLE_MIB = 30
DEFAULTS = {"log.level": "info", "mqtt.sys_interval": "10s"}
SCRAPE_S = 15
# The last message is followed by a checkpoint, and in a cluster by a comparison of the replicas and its checkpoint.
SETTLE_S = 130
DAY_S = 86_400

# The QoS and the retain flag of each device. Each publishes once in PERIOD_S.
DEVICES = [(0, False)] * 25 + [(0, True)] * 10 + [(1, False)] * 10 + [(1, True)] * 5
PERIOD_S = 30
# Mount options and settings. Raspberry Pi OS mounts with noatime.
CARDS: list[tuple[str, dict[str, Any]]] = [
    ("noatime", {}),
    ("noatime,lazytime", {}),
    ("noatime,lazytime", {"storage.checkpoint_interval": "1h"}),
    ("noatime,lazytime", {"storage.checkpoint_interval": "1h", "storage.sync": "interval:60s"}),
]


class Home:
    """The devices, and two durable subscribers of all their topics."""

    def __init__(self, stack: contextlib.ExitStack, node: Node) -> None:
        self._node = node
        self._devices = [open_client(stack, node, f"device-{number}").await_connack() for number in range(len(DEVICES))]
        self._subscribers = [open_client(stack, node, name, durable=True).await_connack().subscribe("home/#")
                             for name in ("automation", "recorder")]
        self._random = random.Random(1)

    def publish(self, number: int) -> None:
        qos, retain = DEVICES[number]
        payload = json.dumps({f"measurement_{field}": self._random.randrange(10_000) for field in range(9)}).encode()
        self._devices[number].send_publish(f"home/device-{number}/state", payload, retain, qos)
        if qos:
            self._devices[number].await_puback()
        if not all([subscriber.receive(payload, qos) for subscriber in self._subscribers]):
            raise RunFailed(f"a message of device {number} is corrupted")

    def monitor(self) -> None:
        """Pings, a health probe and a scrape."""
        for client in self._subscribers:
            client.send_ping()
            client.await_ping_response()
        if self._node.is_ternmq:
            self._node.get("/readyz")
            self._node.metrics()


def run_load(homes: list[Home], seconds: int, publishes: bool) -> None:
    step_s = PERIOD_S / len(DEVICES)
    start = time.monotonic()
    for step in range(round(seconds / step_s)):
        for home in homes:
            if publishes:
                home.publish(step % len(DEVICES))
            if step % round(SCRAPE_S / step_s) == 0:
                home.monitor()
        time.sleep(max(0.0, start + (step + 1) * step_s - time.monotonic()))


def describe_memory(figure: str, node: Node, has_target: bool) -> Row:
    mib = read_memory_mib(node.process.pid)
    measured = f"{mib['VmRSS']:.1f} MiB ({mib['RssAnon']:.1f} anonymous, peak {mib['VmHWM']:.1f})"
    return Row(figure, measured, f"at most {IDLE_MIB} MiB", mib["VmRSS"] <= IDLE_MIB) if has_target else Row(figure, measured)


def measure_idle(program: str, seconds: int, report: Report) -> None:
    with contextlib.ExitStack() as stack:
        nodes = {name: stack.enter_context(run_cluster(program, 1, {**DEFAULTS, "node.threads": threads}))[0]
                 for name, threads in (("default threads", 0), ("4 threads", 4), ("8 threads", 8))}
        cluster = stack.enter_context(run_cluster(program, 3, DEFAULTS))
        nodes["one of three nodes"] = cluster[0]
        nodes["Mosquitto"] = stack.enter_context(BrokerProcess(program="mosquitto"))
        stored = [node for node in nodes.values() if node.is_ternmq] + cluster[1:]

        def report_memory(phase: str) -> None:
            for name, node in nodes.items():
                report(describe_memory(f"{phase}: {name}", node, node.is_ternmq and node not in cluster))

        time.sleep(2)  # the allocator returns what startup has freed
        reset_peaks(list(nodes.values()))
        time.sleep(3)
        report_memory("fresh")
        homes = [Home(stack, node) for node in nodes.values()]
        run_load(homes, PERIOD_S, publishes=True)
        run_load(homes, SETTLE_S, publishes=False)
        before = [node.list_written_files() for node in stored]
        run_load(homes, seconds, publishes=False)
        report_memory("after traffic")
        changed = sum(len(files ^ node.list_written_files()) > 0 for files, node in zip(before, stored))
        report(at_most(f"nodes that wrote a file or a log line in {seconds} idle seconds", changed, 0))


@contextlib.contextmanager
def mount_card(options: str) -> Iterator[Path]:
    """An empty ext4 file system on a loop device."""
    with tempfile.TemporaryDirectory(prefix="ternmq-card-") as folder:
        image, mount_point = Path(folder, "image"), Path(folder, "mounted")
        mount_point.mkdir()
        subprocess.run(["mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "512M"],
                       check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["mount", "-o", f"loop,{options}", image, mount_point], check=True)
        try:
            yield mount_point
        finally:
            subprocess.run(["umount", mount_point], check=True)


def count_written_bytes(card: Path) -> int:
    subprocess.run(["sync", "--file-system", card], check=True)
    return read_device_writes(card)


def measure_sd_card(program: str, seconds: int, report: Report) -> None:
    if os.geteuid() != 0:
        raise RunFailed("a loop device needs root")
    with contextlib.ExitStack() as stack:
        cards = [stack.enter_context(mount_card(options)) for options, _ in CARDS]
        empty = count_written_bytes(cards[0])
        nodes = [stack.enter_context(run_cluster(program, 1, {**DEFAULTS, **settings, "node.data_dir": str(card / "data")}))[0]
                 for card, (_, settings) in zip(cards, CARDS)]
        homes = [Home(stack, node) for node in nodes]
        run_load(homes, PERIOD_S, publishes=True)
        reset_peaks(nodes)
        before = [count_written_bytes(card) for card in cards]
        report(Row("the first start", f"{(before[0] - empty) / MIB:.0f} MiB"))
        run_load(homes, seconds, publishes=True)
        for card, (options, settings), first in zip(cards, CARDS, before):
            name = ", ".join([options, *(f"{key}={value}" for key, value in settings.items())])
            report(Row(f"a day: {name}", f"{(count_written_bytes(card) - first) * DAY_S / seconds / 1e6:,.0f} MB"))
        report(describe_memory("memory under this load", nodes[0], has_target=False))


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


def make_part(name: str, options: argparse.Namespace) -> Part:
    if name in BACKLOGS:
        return name, BACKLOG_DEADLINE_S, functools.partial(measure_backlog, options.ternmq, options.scale, *BACKLOGS[name],
                                                           options.cgroup)
    seconds = round(options.minutes * 60)
    return name, seconds + 300, functools.partial(measure_idle if name == "idle" else measure_sd_card, options.ternmq, seconds)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--minutes", type=float, default=15)
    parser.add_argument("--scale", type=float, default=1, help="1: a backlog of 1 GB; 0.1: a tenth")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help="parts to run")
    parser.add_argument("--cgroup", type=Path, metavar="FOLDER",
                        help="an existing control group, such as one with a memory limit, for the node that has the backlog")
    add_programs(parser, "ternmq")


def run(options: argparse.Namespace) -> int:
    if not 0 < options.scale <= 100 or not 1 <= options.minutes <= 10_000:
        raise UsageError("--scale must be above 0 and at most 100, and --minutes from 1 to 10000")
    if options.cgroup is not None and not (options.cgroup / "cgroup.procs").is_file():
        raise UsageError(f"{options.cgroup} is not a control group; create one under /sys/fs/cgroup")
    require_programs(options, "ternmq")
    return run_parts(make_part(name, options) for name in options.only)
