"""Measures how long clients wait after a node crashes or hangs, and prints a Markdown table in seconds.

    tools/bench failover [--sessions 100000] [--kills N] [--hangs N] [--nodes 3] [--routes N] [--rolling] [--split]

Each fault hits the directory's leader, which also leads some of the shards. "PUBACK" is the time until a publisher on another
node gets the acknowledgement of a message that every shard must store. "session" is the time until a client of the failed node,
which reconnects at once, has its session on another node. The node is then restarted, and takes its shards back.

--routes measures the longest turns of each kind of thread instead, while one node crashes and restarts. Half of the routes belong
to ephemeral clients, and half to durable sessions. A restarted node's first turn replays its journal, before it accepts clients.
--rolling instead restarts every node in turn under traffic, with sessions that subscribe to cmd/ID. Nothing may be lost.
--split instead doubles two shards with those sessions, under the same traffic. Each split moves a quarter of them.
Exit code: 0 passed, 1 a run failed, 2 usage error.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import heapq
import itertools
import json
import re
import statistics
import subprocess
import sys
import threading
import time
from typing import Callable

from raw_client import RawClient  # type: ignore[import]
from support.admin_port import ask  # type: ignore[import]
from support.broker_process import wait_for  # type: ignore[import]
from support.cluster import are_leaders_spread, leading  # type: ignore[import]

from .harness.errors import RunFailed, UsageError, log
from .harness.nodes import MIB, Node, await_balance, list_shards, measure_peak, run_cluster
from .harness.options import add_programs, require_programs
from .harness.report import print_header, print_row
from .harness.ternbench import create_sessions
from .harness.traffic import create_offline_sessions, open_client

PROBE_SESSIONS = 256  # so that the hash leaves no shard without one
DEADLINE_S = 60
SPLIT_SHARDS = 2
FILTERS_PER_CLIENT = 1000
THREADS = {"reactor": "ternmq_turn_seconds", "shard": "ternmq_store_turn_seconds", "control": "ternmq_control_turn_seconds"}


def connect_device(node: Node) -> RawClient:
    return RawClient(node.port, 4, "device", clean=False, keepalive=0, deadline_s=DEADLINE_S)


def resume_session(node: Node) -> float:
    """Returns the time of the CONNACK."""
    with connect_device(node) as device:
        if not device.connack.session_present:
            raise RunFailed("the client of the failed node did not get its session back")
        return time.monotonic()


def measure_fault(nodes: list[Node], inject: Callable[[Node], None]) -> tuple[float, float]:
    """Returns the seconds until the PUBACK and until the CONNACK. Leaves the failed node dead."""
    for node in nodes:
        if not node.alive():
            node.start_again().await_ready(DEADLINE_S)
    wait_for(lambda: are_leaders_spread(nodes), "every node to lead its shards", DEADLINE_S, 0.2)
    await_balance(nodes)
    victim = wait_for(lambda: leading(nodes), "a leader of the directory", DEADLINE_S, 0.2)
    first, second, *_ = (node for node in nodes if node is not victim)
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(1) as pool:
        stack.callback(connect_device(victim).close)
        publisher = open_client(stack, first, "publisher").await_connack()
        publisher.send_publish("probe", b"before")
        publisher.await_puback()
        start = time.monotonic()
        inject(victim)
        publisher.send_publish("probe", b"after")
        resumed = pool.submit(resume_session, second)
        publisher.await_puback()
        waits = time.monotonic() - start, resumed.result() - start
        victim.kill()
    log("PUBACK after {:.2f} s, session after {:.2f} s".format(*waits))
    return waits


def count_turns(node: Node, metric: str) -> collections.Counter[float]:
    """By the upper bound of their bucket, in seconds."""
    counts: collections.Counter[float] = collections.Counter()
    for bound, count in re.findall(rf'^{metric}_bucket{{.*le="(.+?)".*}} (\d+)', node.get("/metrics")[1], re.M):
        counts[float(bound)] += int(count)
    return collections.Counter({bound: counts[bound] - counts[below] for below, bound in itertools.pairwise([-1, *counts])})


def measure_turns(nodes: list[Node], routes: int) -> None:
    with contextlib.ExitStack() as stack:
        for number in range(routes // FILTERS_PER_CLIENT):
            client = open_client(stack, nodes[number // 2 % len(nodes)], f"holder-{number}", durable=number % 2 == 1)
            client.await_connack().send_subscribe(f"cmd/device-{number}-{each}" for each in range(FILTERS_PER_CLIENT))
            client.await_suback()
        await_balance(nodes)
        victim = wait_for(lambda: leading(nodes), "a leader of the directory", DEADLINE_S, 0.2)
        survivors = [node for node in nodes if node is not victim]

        def restart() -> None:
            victim.start_again().await_ready(DEADLINE_S)

        def print_turns(name: str, group: list[Node]) -> None:
            cells = []
            for metric in THREADS.values():
                turns = sum((count_turns(node, metric) - seen[node, metric] for node in group), collections.Counter[float]())
                cells.append(" / ".join(f"{bound * 1000:g}" for bound in heapq.nlargest(2, turns.elements())))
            print_row(name, *cells)

        seen: dict[tuple[Node, str], collections.Counter[float]] = collections.defaultdict(collections.Counter)
        print_header("two longest turns, at most, ms", *THREADS)
        for name, act, running in (("crash", victim.kill, survivors), ("restart", restart, nodes)):
            seen.update({(node, metric): count_turns(node, metric) for node in survivors for metric in THREADS.values()})
            act()
            await_balance(running)
            await_balance(running)  # The first may end before the lease does, or before the leaders move back.
            print_turns(f"{name}, other nodes", survivors)
        print_turns("restarted node", [victim])


def import_devices(ternctl: str, node: Node, count: int) -> list[str]:
    """Creates offline durable sessions that subscribe to cmd/ID. Returns a sample of their identifiers."""
    names = [f"device-{number:09}" for number in range(count)]
    sessions = ({"client_id": name, "session_expiry_s": 86_400, "subscriptions": [{"filter": f"cmd/{name}", "qos": 1}]}
                for name in names)
    lines = "".join(json.dumps({"session": session}) + "\n" for session in sessions)
    command = [ternctl, "--endpoint", f"127.0.0.1:{node.admin_port}", "import", "-"]
    if subprocess.run(command, input=lines, stdout=sys.stderr, text=True, check=False).returncode:
        raise RunFailed("ternctl cannot import the sessions")
    return names[::max(count // PROBE_SESSIONS, 1)]


class Commands:
    """Publishes to the sessions `names` in turn. Every acknowledged message must arrive, in order."""

    def __init__(self, nodes: list[Node], names: list[str]) -> None:
        self.first, self.names = nodes[0], names
        self.sent: collections.Counter[str] = collections.Counter()
        await_balance(nodes)
        self.sessions = self.count_sessions()

    def count_sessions(self) -> int:
        return sum(int(shard.get("sessions", 0)) for shard in list_shards(self.first))

    def publish(self, node: Node, own: list[str], done: threading.Event) -> float:
        longest_s = 0.0
        with contextlib.ExitStack() as stack:
            client = open_client(stack, node, f"publisher-{node.port}").await_connack()
            for name in itertools.takewhile(lambda _: not done.wait(0.01), itertools.cycle(own)):
                start = time.monotonic()
                client.send_publish(f"cmd/{name}", b"%d" % self.sent[name])
                client.await_puback()
                self.sent[name] += 1
                longest_s = max(longest_s, time.monotonic() - start)
        return longest_s

    def run_during(self, nodes: list[Node], act: Callable[[], None]) -> float:
        """From each of the nodes. Returns the longest wait for a PUBACK."""
        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool, contextlib.ExitStack() as stack:
            stack.callback(done.set)
            waits = [pool.submit(self.publish, node, self.names[at::len(nodes)], done) for at, node in enumerate(nodes)]
            act()
        return max(wait.result() for wait in waits)

    def verify(self) -> None:
        for name, count in self.sent.items():
            with contextlib.ExitStack() as stack:
                device = open_client(stack, self.first, name, durable=True).await_connack()
                if not all(device.receive(b"%d" % number) for number in range(count)):
                    raise RunFailed(f"{name} did not get its messages once and in order")
        if self.count_sessions() != self.sessions:
            raise RunFailed(f"{self.count_sessions()} of {self.sessions} sessions are left")
        log(f"{self.sessions} sessions are left, and {self.sent.total()} messages have arrived")


def measure_rolling_restart(nodes: list[Node], commands: Commands) -> None:
    print_header("node", "stop, s", "start until ready, s", "longest PUBACK, s", "MiB before", "highest MiB of any node")
    for number, node in enumerate(nodes):
        before, times = node.rss_bytes(), [time.monotonic()]

        def restart() -> None:
            node.stop(deadline_s=DEADLINE_S)
            times.append(time.monotonic())
            node.start_again().await_ready(DEADLINE_S)
            times.append(time.monotonic())
            wait_for(lambda: are_leaders_spread(nodes), "every node to lead its shards", DEADLINE_S, 0.2)
            await_balance(nodes)

        longest_s = commands.run_during([other for other in nodes if other is not node], restart)
        print_row(str(number), *(f"{s:.1f}" for s in (times[1] - times[0], times[2] - times[1], longest_s)),
                  str(before // MIB), str(measure_peak(nodes) // MIB))


def measure_split(nodes: list[Node], commands: Commands) -> None:
    for node in nodes:
        node.stop(deadline_s=DEADLINE_S)
        node.settings["cluster.shards"] = 2 * SPLIT_SHARDS
        node.start_again().await_ready(DEADLINE_S)
    await_balance(nodes)

    def split() -> None:
        status, answer, _ = ask(nodes[0], "POST", "/cluster/split", {"confirm": True})
        if status != 200:
            raise RunFailed(f"the split is refused: {answer}")
        wait_for(lambda: nodes[0].metric("ternmq_shards") == 2 * SPLIT_SHARDS, "the split", DEADLINE_S, 0.2)
        await_balance(nodes)

    before = max(node.rss_bytes() for node in nodes)
    for node in nodes:
        node.reset_peak_rss()
    longest_s = commands.run_during(nodes, split)
    print_header("sessions moved by each split", "longest PUBACK, s", "MiB before", "highest MiB of any node")
    print_row(str(commands.sessions // (2 * SPLIT_SHARDS)), f"{longest_s:.1f}", before // MIB, measure_peak(nodes) // MIB)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--sessions", type=int, default=100_000, help="offline durable sessions (default 100000)")
    parser.add_argument("--kills", type=int, default=5, help="samples of kill -9 (default 5)")
    parser.add_argument("--hangs", type=int, default=3, help="samples of SIGSTOP (default 3)")
    parser.add_argument("--nodes", type=int, default=3, choices=range(3, 33), metavar="N", help="3 to 32 (default 3)")
    parser.add_argument("--routes", type=int, default=0, help="measure the threads' turns with this many routes instead")
    parser.add_argument("--rolling", action="store_true", help="measure a rolling restart instead")
    parser.add_argument("--split", action="store_true", help="measure a split of the shards instead")
    add_programs(parser, "ternmq", "ternbench", "ternctl")


def run(options: argparse.Namespace) -> int:
    if min(options.sessions, options.kills, options.hangs) < 1:
        raise UsageError("--sessions, --kills and --hangs must be at least 1")
    require_programs(options, "ternmq", "ternctl" if options.rolling or options.split else "ternbench")
    with run_cluster(options.ternmq, options.nodes, {"cluster.shards": SPLIT_SHARDS} if options.split else {}) as nodes:
        if options.routes:
            measure_turns(nodes, options.routes)
            return 0
        if options.rolling or options.split:
            commands = Commands(nodes, import_devices(options.ternctl, nodes[0], options.sessions))
            (measure_split if options.split else measure_rolling_restart)(nodes, commands)
            commands.verify()
            return 0
        create_sessions(options.ternbench, nodes, options.sessions)
        create_offline_sessions(nodes, [f"probe-{number}" for number in range(PROBE_SESSIONS)], lambda name: ["probe"])
        print_header("fault", "PUBACK, median", "PUBACK, maximum", "session, median", "session, maximum")
        for name, count, inject in (("kill -9", options.kills, lambda node: node.kill()),
                                    ("SIGSTOP", options.hangs, lambda node: node.pause())):
            samples = [measure_fault(nodes, inject) for _ in range(count)]
            print_row(name, *(f"{figure:.2f}" for waits in zip(*samples) for figure in (statistics.median(waits), max(waits))))
    return 0
