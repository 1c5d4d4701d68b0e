"""Measures how long clients wait after one of three nodes crashes or hangs, and prints a Markdown table in seconds.

    tools/bench failover [--sessions 100000] [--kills N] [--hangs N]

Each fault hits the directory's leader, which also leads a third of the shards. "PUBACK" is the time until a publisher on another
node gets the acknowledgement of a message that every shard must store. "session" is the time until a client of the failed node,
which reconnects at once, has its session on another node. The node is then restarted, and takes its shards back.
Exit code: 0 passed, 1 a run failed, 2 usage error.
"""

import argparse
import concurrent.futures
import contextlib
import statistics
import time
from typing import Callable

from raw_client import RawClient  # type: ignore[import]
from support.broker_process import wait_for  # type: ignore[import]
from support.cluster import are_leaders_spread, leading  # type: ignore[import]

from .harness.errors import RunFailed, UsageError, log
from .harness.nodes import Node, await_balance, run_cluster
from .harness.options import add_programs, require_programs
from .harness.report import print_header, print_row
from .harness.ternbench import create_sessions
from .harness.traffic import create_offline_sessions, open_client

PROBE_SESSIONS = 256  # so that the hash leaves no shard without one
DEADLINE_S = 60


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
    first, second = (node for node in nodes if node is not victim)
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


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--sessions", type=int, default=100_000, help="offline durable sessions (default 100000)")
    parser.add_argument("--kills", type=int, default=5, help="samples of kill -9 (default 5)")
    parser.add_argument("--hangs", type=int, default=3, help="samples of SIGSTOP (default 3)")
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    if min(options.sessions, options.kills, options.hangs) < 1:
        raise UsageError("--sessions, --kills and --hangs must be at least 1")
    require_programs(options, "ternmq", "ternbench")
    with run_cluster(options.ternmq, 3, {}) as nodes:
        create_sessions(options.ternbench, nodes, options.sessions)
        create_offline_sessions(nodes, [f"probe-{number}" for number in range(PROBE_SESSIONS)], lambda name: ["probe"])
        print_header("fault", "PUBACK, median", "PUBACK, maximum", "session, median", "session, maximum")
        for name, count, inject in (("kill -9", options.kills, lambda node: node.kill()),
                                    ("SIGSTOP", options.hangs, lambda node: node.pause())):
            samples = [measure_fault(nodes, inject) for _ in range(count)]
            print_row(name, *(f"{figure:.2f}" for waits in zip(*samples) for figure in (statistics.median(waits), max(waits))))
    return 0
