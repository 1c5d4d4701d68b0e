"""Measures how long searches and explanations take with many sessions, and what they do to the latency of MQTT clients.
Prints Markdown tables.

    tools/bench search [--sessions 100000] [--connections 1000] [--nodes 1] [--seconds N] [--ternmq PATH]

The sessions are offline and durable, and every hundredth has a queue. Each subscribes to its own topics and to `all`. The
connections are idle, and half of them durable. The probe is 500 QoS 1 messages a second to durable subscribers. It runs alone,
beside two searches a second, and beside two explanations a second; these take turns, and the table has the medians.

The targets: every request takes under 200 ms (per 100,000 sessions, if there are more), and the probe's p99 does not rise.
A rise of a quarter counts as noise.
Exit code: 0 passed, 1 a run failed or missed a target, 2 usage error.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import statistics
import threading
import time
from typing import Any, Iterator

from raw_client import RawClient  # type: ignore[import]

from .harness.errors import TARGET_MISSED, RunFailed, UsageError, log
from .harness.nodes import Node, await_balance, call_api, run_cluster
from .harness.options import add_programs, add_seconds, require_programs
from .harness.report import print_header, print_row
from .harness.ternbench import run_ternbench

BATCH = 500
ROUNDS = 5
TARGET_MS = 200
P99_RATIO_MAX = 1.25
PROBE = "one-to-one -c 10 --rate 500 --qos 1 --durable --warmup 0.3"
PROBE_ROUNDS = 3
REQUEST_INTERVAL_S = 0.5
DURABLE = {"session_expiry_interval": 3600}

DEVICE = "device-000000000"
TOPICS = ("nobody", f"devices/{DEVICE}/x", "all")
FULL_SCAN = "/search/clients?sort=queued"
EXPLAIN_ALL = "/explain/message?topic=all"
SEARCHES = ["/search/clients", FULL_SCAN, "/search/clients?sort=dropped&limit=1000", "/search/clients?prefix=device-00001",
            "/search/clients?user=user-7&sort=queued", "/search/clients?address=127.0.0.0/8&sort=queued", "/sessions",
            *(f"/subscriptions?topic={topic}" for topic in TOPICS)]
EXPLANATIONS = [*(f"/explain/message?topic={topic}{to}" for to in ("", f"&to={DEVICE}") for topic in TOPICS),
                f"/explain/clients/{DEVICE}"]


def make_session(number: int) -> dict[str, Any]:
    name = f"device-{number:09}"
    depth = 0 if number % 100 else 1 + number // 100 % 20
    return {"session": {"client_id": name, "user_name": f"user-{number % 100}", "session_expiry_s": 3600,
                        "subscriptions": [{"filter": f"devices/{name}/#", "qos": 1}, {"filter": "all", "qos": 1}]},
            "queued": [{"topic": f"devices/{name}/command", "qos": 1}] * depth}


def import_sessions(node: Node, count: int) -> None:
    for first in range(0, count, BATCH):
        sessions = [make_session(number) for number in range(first, min(first + BATCH, count))]
        call_api(node, "POST", "/import/sessions", {"sessions": sessions})


def time_request(node: Node, path: str) -> tuple[float, Any]:
    start = time.monotonic()
    answer = call_api(node, "GET", path)
    return (time.monotonic() - start) * 1000, answer


def count_matches(path: str, answer: Any) -> int | None:
    """None for an answer without a total."""
    if path.startswith("/explain/message"):
        return sum(int(answer.get(outcome, 0)) for outcome in ("sent", "queued", "dropped"))
    return int(answer["matched"]) if "matched" in answer else None


def measure_requests(options: argparse.Namespace, node: Node) -> float:
    """Returns the longest time, in milliseconds."""
    print_header("request", "matches", "median, ms", "maximum, ms")
    expected = {FULL_SCAN: options.sessions + options.connections, EXPLAIN_ALL: options.sessions}
    longest = 0.0
    for path in SEARCHES + EXPLANATIONS:
        times, answers = zip(*(time_request(node, path) for _ in range(ROUNDS)))
        matches = count_matches(path, answers[0])
        if matches != expected.get(path, matches):
            raise RunFailed(f"{path} found {matches} of {expected[path]} clients")
        print_row(f"`{path}`", "" if matches is None else f"{matches:,}", f"{statistics.median(times):.0f}", f"{max(times):.0f}")
        longest = max(longest, *times)
    return longest


def send_requests(node: Node, paths: Iterator[str], stop: threading.Event) -> None:
    for path in paths:
        took_ms, _ = time_request(node, path)
        if stop.wait(REQUEST_INTERVAL_S - took_ms / 1000):
            return


def probe_latency(options: argparse.Namespace, nodes: list[Node], paths: Iterator[str]) -> list[float]:
    """Returns p50, p99 and the maximum, in milliseconds."""
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        requests = pool.submit(send_requests, nodes[0], paths, stop)
        try:
            latency_us = run_ternbench(options.ternbench, nodes, PROBE, "-s", options.seconds)["latency_us"]
        finally:
            stop.set()
        requests.result()
    return [latency_us[key] / 1000 for key in ("p50", "p99", "max")]


def measure_disturbance(options: argparse.Namespace, nodes: list[Node]) -> float:
    """Returns the highest ratio of a p99 to that without requests."""
    phases: dict[str, Iterator[str]] = {"Alone": iter([]), "Beside searches": itertools.cycle(SEARCHES),
                                        "Beside explanations": itertools.cycle(EXPLANATIONS)}
    rounds = [[probe_latency(options, nodes, paths) for paths in phases.values()] for _ in range(PROBE_ROUNDS)]
    print()
    print_header("MQTT messages", "p50, ms", "p99, ms", "maximum, ms")
    p99s = []
    for name, samples in zip(phases, zip(*rounds)):
        log(f"{name}: {samples}")
        medians = [statistics.median(values) for values in zip(*samples)]
        print_row(name, *(f"{ms:.1f}" for ms in medians))
        p99s.append(medians[1])
    return float(max(p99s) / p99s[0])


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--sessions", type=int, default=100_000, help="offline durable sessions")
    parser.add_argument("--connections", type=int, default=1000, help="connected clients")
    parser.add_argument("--nodes", type=int, choices=[1, 3, 5], default=1)
    add_seconds(parser)
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    if min(options.sessions, options.connections) < 0 or options.seconds < 0.1:
        raise UsageError("--sessions and --connections must not be negative, and --seconds must be at least 0.1")
    require_programs(options, "ternmq", "ternbench")
    with run_cluster(options.ternmq, options.nodes, {}) as nodes, contextlib.ExitStack() as stack:
        import_sessions(nodes[0], options.sessions)
        for number in range(options.connections):
            stack.enter_context(RawClient(nodes[number % options.nodes].port, keepalive=0, props=DURABLE if number % 2 else None))
        await_balance(nodes)
        longest_ms = measure_requests(options, nodes[0])
        p99_ratio = measure_disturbance(options, nodes)
    target_ms = TARGET_MS * max(1, options.sessions / 100_000)
    targets = {f"a request took {target_ms:.0f} ms or more": longest_ms >= target_ms,
               "the clients' p99 rose by more than a quarter": p99_ratio > P99_RATIO_MAX}
    if any(targets.values()):
        raise RunFailed(TARGET_MISSED + ", and ".join(filter(targets.get, targets)))
    return 0
