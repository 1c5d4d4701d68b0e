"""Measures how long lists of many sessions take, and what they do to the latency of MQTT clients. Prints Markdown tables.

    tools/bench search [--sessions 100000] [--connections 1000] [--nodes 1] [--seconds N] [--ternmq PATH]

The sessions are offline and durable, and every hundredth has a queue. The connections are idle, and half of them durable.
The probe is a QoS 1 message to a durable subscriber, one at a time. It runs alone, then during back-to-back searches.
Exit code: 0 passed, 1 a run failed or a list took more than a second, 2 usage error.
"""

import argparse
import concurrent.futures
import contextlib
import statistics
import threading
import time
from typing import Any

from raw_client import PUBACK, RawClient  # type: ignore[import]
from support.broker_process import BrokerProcess  # type: ignore[import]
from support.cluster import Cluster  # type: ignore[import]

from .harness.errors import RunFailed, UsageError
from .harness.nodes import Node, call_api
from .harness.options import add_programs, add_seconds, require_programs
from .harness.report import print_header, print_row

BATCH = 500
ROUNDS = 5
TARGET_MS = 1000
DURABLE = {"session_expiry_interval": 3600}
SETTINGS = {"node.threads": 0, "log.level": "warn"}
FULL_SCAN = "/search/clients?sort=queued"
PATHS = ["/search/clients", FULL_SCAN, "/search/clients?sort=dropped&limit=1000", "/search/clients?prefix=device-00001",
         "/search/clients?user=user-7&sort=queued", "/search/clients?address=127.0.0.0/8&sort=queued", "/sessions"]


def make_session(number: int) -> dict[str, Any]:
    name = f"device-{number:09}"
    depth = 0 if number % 100 else 1 + number // 100 % 20
    return {"session": {"client_id": name, "user_name": f"user-{number % 100}", "session_expiry_s": 3600,
                        "subscriptions": [{"filter": f"devices/{name}/#", "qos": 1}]},
            "queued": [{"topic": f"devices/{name}/command", "qos": 1}] * depth}


def import_sessions(node: Node, count: int) -> None:
    for first in range(0, count, BATCH):
        sessions = [make_session(number) for number in range(first, min(first + BATCH, count))]
        call_api(node, "POST", "/import/sessions", {"sessions": sessions})


def time_list(node: Node, path: str) -> tuple[float, Any]:
    start = time.monotonic()
    answer = call_api(node, "GET", path)
    return (time.monotonic() - start) * 1000, answer


def measure_lists(node: Node, clients: int) -> float:
    """Returns the longest time, in milliseconds."""
    print_header("request", "matches", "median, ms", "maximum, ms")
    longest = 0.0
    for path in PATHS:
        runs = [time_list(node, path) for _ in range(ROUNDS)]
        times, matched = [ms for ms, _ in runs], runs[0][1].get("matched", "")
        if path == FULL_SCAN and matched != clients:
            raise RunFailed(f"{path} found {matched} of {clients} clients")
        print_row(f"`{path}`", matched, f"{statistics.median(times):.0f}", f"{max(times):.0f}")
        longest = max(longest, *times)
    return longest


def probe_latency(publisher: Any, subscriber: Any, seconds: float) -> list[object]:
    times = []
    end = time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        publisher.publish("probe", b"x", qos=1)
        message = subscriber.expect_publish()
        times.append((time.monotonic() - start) * 1000)
        subscriber.ack(PUBACK, message.packet_id)
        publisher.expect(PUBACK)
    times.sort()
    return [len(times), *(f"{ms:.2f}" for ms in (statistics.median(times), times[len(times) * 99 // 100], times[-1]))]


def search_until(node: Node, stop: threading.Event) -> int:
    count = 0
    while not stop.is_set():
        call_api(node, "GET", FULL_SCAN + "&limit=20")  # a short page, so that parsing it does not delay the probe
        count += 1
    return count


def measure_disturbance(nodes: Any, seconds: float) -> None:
    print()
    print_header("searches", "messages", "median, ms", "99th percentile, ms", "maximum, ms", left=0)
    with RawClient(nodes[0].port, keepalive=0) as publisher, RawClient(nodes[-1].port, keepalive=0, props=DURABLE) as subscriber:
        subscriber.subscribe("probe", qos=1)
        print_row(0, *probe_latency(publisher, subscriber, seconds))
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            searches = pool.submit(search_until, nodes[0], stop)
            try:
                row = probe_latency(publisher, subscriber, seconds)
            finally:
                stop.set()
            print_row(searches.result(), *row)


def measure(options: argparse.Namespace) -> float:
    with contextlib.ExitStack() as stack:
        if options.nodes == 1:
            nodes = [stack.enter_context(BrokerProcess(SETTINGS, program=options.ternmq))]
        else:
            nodes = stack.enter_context(Cluster(options.nodes, SETTINGS, program=options.ternmq))
        import_sessions(nodes[0], options.sessions)
        for number in range(options.connections):
            stack.enter_context(RawClient(nodes[number % options.nodes].port, keepalive=0, props=DURABLE if number % 2 else None))
        longest = measure_lists(nodes[0], options.sessions + options.connections)
        measure_disturbance(nodes, options.seconds)
    return longest


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--sessions", type=int, default=100_000, help="offline durable sessions")
    parser.add_argument("--connections", type=int, default=1000, help="connected clients")
    parser.add_argument("--nodes", type=int, choices=[1, 3, 5], default=1)
    add_seconds(parser)
    add_programs(parser, "ternmq")


def run(options: argparse.Namespace) -> int:
    if min(options.sessions, options.connections) < 0 or options.seconds < 0.1:
        raise UsageError("--sessions and --connections must not be negative, and --seconds must be at least 0.1")
    require_programs(options, "ternmq")
    if (longest := measure(options)) > TARGET_MS:
        raise RunFailed(f"a list took {longest:.0f} ms; the target is {TARGET_MS} ms")
    return 0
