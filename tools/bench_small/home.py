"""An idle node and a home's load: their memory, and what they write."""

import contextlib
import json
import os
import random
import re
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any, Iterator

# The test helpers have no type annotations.
from support.broker_process import BrokerProcess  # type: ignore[import]

from tools.bench_limits.harness import MIB, Node, RunFailed, open_client, reset_peaks, run_cluster
from tools.bench_limits.report import Report, Row, at_most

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
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    mib = {key: int(kib) / 1024 for key, kib in re.findall(r"^(\w+):\s+(\d+) kB", status, re.MULTILINE)}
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
    device = card.stat().st_dev
    return int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6]) * 512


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
