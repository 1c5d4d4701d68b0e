"""Measures tenants against their targets, and prints Markdown tables. It needs about 3 minutes.

    tools/bench tenants [--only PART...] [--scale 0.01] [--baseline PROGRAM]

  no-tenant  Instructions per message and memory per connection without a tenant, against --baseline; needs Valgrind
  inside     CPU time per QoS 0 message in a tenant, with and without rate quotas, against global clients
  many       Memory and idle CPU time of 10,000 tenants on three nodes, each with one connection and nine offline sessions
  noisy      One tenant offers 100 times its rate to three nodes: the rate that it gets, and another tenant's p99
  create     The time until a new tenant is usable on three nodes
  delete     The longest event-loop iteration while a tenant with a million sessions is deleted

deploy/docs/performance.md describes the method. The targets apply to --scale 1.
Exit code: 0 passed, 1 a run failed or missed a target, 2 usage error.
"""

import argparse
import base64
import collections
import concurrent.futures
import contextlib
import functools
import hashlib
import os
import shutil
import statistics
import subprocess
import time
from typing import Any, Callable

from support.broker_process import wait_for  # type: ignore[import]

from . import memory, streams
from .harness.client import Client
from .harness.errors import TARGET_MISSED, RunFailed, UsageError
from .harness.instructions import count_instructions
from .harness.nodes import Node, await_balance, call_api, list_pids, list_shards, poll, run_cluster, sum_metric
from .harness.options import require_programs
from .harness.process import sample_threads
from .harness.report import Report, Row, at_most, duration, format_number, run_parts
from .harness.ternbench import Result, run_ternbench
from .streams import PROBE, Options, scale

PASSWORD = "secret"
BATCH = 500
ROUNDS = 5
IDLE_S = 3
RATE = 1000
OFFLINE_PER_TENANT = 9
RATE_QUOTAS = {"publish_rate": 10**9, "publish_bytes_rate": 1 << 40}  # enforced, but never reached
QUOTAS = {**RATE_QUOTAS, "max_connections": 10**6, "max_sessions": 10**7, "max_subscriptions": 10**7, "max_stored_bytes": 1 << 40}
PAIRS = "one-to-one -c 32 -w 64 -b 64 --warmup 0.2 -s 1"
LOOPS = {"a reactor": "ternmq_turn_seconds", "the shard thread": "ternmq_store_turn_seconds"}


def make_name(number: int) -> str:
    return f"device-{number:012}"


def make_user(number: int) -> dict[str, Any]:
    """The hash has one iteration, so that logins cost little."""
    salt = hashlib.sha256(make_name(number).encode()).digest()[:12]
    digest = hashlib.pbkdf2_hmac("sha512", PASSWORD.encode(), salt, 1)
    password_hash = f"$7$1${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}"
    return {"name": make_name(number), "password_hash": password_hash}


def import_rows(node: Node, path: str, field: str, count: int, make_row: Callable[[int], Any]) -> None:
    def send(first: int) -> None:
        call_api(node, "POST", f"/import/{path}", {field: [make_row(n) for n in range(first, min(first + BATCH, count))]})

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(send, range(0, count, BATCH)))


def import_users(node: Node, tenants: list[str]) -> None:
    """User number N belongs to tenants[N], or is global if that is empty."""
    import_rows(node, "accounts", "users", len(tenants),
                lambda number: {**make_user(number), "tenant": tenants[number] or None})


def count_sessions(node: Node) -> int:
    return sum(int(shard.get("sessions", 0)) for shard in list_shards(node))


def import_sessions(node: Node, tenants: list[str], count: int) -> None:
    def make_session(number: int) -> dict[str, Any]:
        name = f"$tenant/{tenants[number % len(tenants)]}/meter-{number:07}"
        return {"session": {"client_id": name, "session_expiry_s": 3600, "subscriptions": [{"filter": f"{name}/#", "qos": 1}]}}

    import_rows(node, "sessions", "sessions", count, make_session)
    wait_for(lambda: count_sessions(node) == count, f"{count} sessions", poll_s=0.1)


def run_as_user(options: Options, nodes: list[Node], number: int, workload: str) -> Result:
    return run_ternbench(options.ternbench, nodes, workload, "--user", make_name(number), "--password", PASSWORD)


def compare(figure: str, value: float, base: float, limit: float, unit: str = "") -> Row:
    values = f"{format_number(value, 4)} / {format_number(base, 4)} {unit}".strip()
    return at_most(f"{figure}: {values}", value / base, limit, digits=3).with_cells({
        "what": figure, "measured": f"{format_number(value)} {unit}".strip(), "baseline": f"{format_number(base)} {unit}".strip(),
        "ratio": format_number(value / base)})


def measure_without_tenant(options: Options, report: Report) -> None:
    if not options.baseline:
        report(Row("instructions and memory", "needs --baseline"))
        return
    report(Row("baseline", subprocess.check_output([options.baseline, "--version"], text=True).partition("\n")[0]))
    cases = {"QoS 0": streams.PAIRS, "durable QoS 1": streams.DURABLE}
    counts = (count_instructions(program, options.ternbench, cases.values(), scale(options, 100_000))
              for program in (options.ternmq, options.baseline))
    for name, now, before in zip(cases, *counts):
        report(compare(f"Instructions per {name} message", now, before, 1.01))

    def measure_connection(program: str) -> float:
        with run_cluster(program, 1, {}) as nodes:
            time.sleep(memory.SETTLE_S)
            result = run_ternbench(options.ternbench, nodes, f"idle --warmup {memory.SETTLE_S} -s 0.1 -c", scale(options, 15_000))
        return float(result["broker"]["anon_bytes_per_connection"])

    report(compare("Memory per connection", measure_connection(options.ternmq),
                   measure_connection(options.baseline), 1.01, "B"))


def measure_inside(options: Options, report: Report) -> None:
    # The global clients have a node of their own, which has never had a tenant.
    with run_cluster(options.ternmq, 1, {}) as plain, run_cluster(options.ternmq, 1, {}) as nodes:
        call_api(nodes[0], "POST", "/import/tenants", {"tenants": [{"name": "acme"}, {"name": "beta", **RATE_QUOTAS}]})
        import_users(plain[0], [""])
        import_users(nodes[0], ["acme", "beta"])
        rounds = [[run_as_user(options, where, user, PAIRS)["broker"]["cpu_us_per_work"]
                   for where, user in ((plain, 0), (nodes, 0), (nodes, 1))] for _ in range(ROUNDS)]
    base, free, limited = (statistics.median(costs) for costs in zip(*rounds))
    report(compare("CPU per QoS 0 message in a tenant", free, base, 1.1, "µs"))
    report(compare("The same, with rate quotas", limited, base, 1.1, "µs"))


def measure_idle_fleet(options: Options, count: int, tenant_count: int) -> tuple[float, float]:
    """Returns a node's bytes and its CPU load in percent, with `count` connections that have each published once."""
    tenants = [f"tenant-{number % tenant_count:05}" for number in range(count)]
    with run_cluster(options.ternmq, 3, memory.SETTINGS) as nodes, contextlib.ExitStack() as stack:
        await_balance(nodes)
        import_rows(nodes[0], "tenants", "tenants", tenant_count, lambda number: {"name": tenants[number], **QUOTAS})
        import_users(nodes[0], tenants)
        import_sessions(nodes[0], tenants, OFFLINE_PER_TENANT * count)
        for number in range(count):
            name = make_name(number)
            client = Client(nodes[number % len(nodes)].port, name, login=(name, PASSWORD))
            stack.callback(client.close)
            client.await_connack().send_publish("status", b"up", qos=0)
        poll(lambda: not sum_metric(nodes, "ternmq_young_rows_bytes"), 5)
        time.sleep(memory.SETTLE_S)
        before = sample_threads(list_pids(nodes))
        time.sleep(IDLE_S)
        cpu_s = sum(ns - before.get(thread, 0) for thread, ns in sample_threads(list_pids(nodes)).items()) / 1e9
        size = statistics.fmean(node.anonymous_bytes() for node in nodes)
    return size, 100 * cpu_s / IDLE_S / len(nodes)


def measure_many(options: Options, report: Report) -> None:
    count = scale(options, 10_000)
    (base_bytes, base_cpu), (size, cpu) = (measure_idle_fleet(options, count, tenants) for tenants in (1, count))
    report(at_most(f"Memory per tenant and node, with {count:,} tenants", (size - base_bytes) / (count - 1), 4096, "B"))
    report(Row("Idle CPU per node with one tenant", f"{base_cpu:.2f} %"))
    report(at_most(f"Extra idle CPU per node with {count:,} tenants", cpu - base_cpu, 1, "%", 2))


def measure_noisy(options: Options, report: Report) -> None:
    rate = scale(options, RATE)
    with concurrent.futures.ThreadPoolExecutor(1) as pool, run_cluster(options.ternmq, 3, {}) as nodes:
        def probe() -> float:
            return float(statistics.median(run_as_user(options, nodes, 0, PROBE)["latency_us"]["p99"] for _ in range(ROUNDS)))

        await_balance(nodes)
        call_api(nodes[0], "POST", "/import/tenants", {"tenants": [{"name": "quiet"}, {"name": "noisy", "publish_rate": rate}]})
        import_users(nodes[0], ["quiet", "noisy"])
        alone = probe()
        flood = pool.submit(run_as_user, options, nodes, 1, f"one-to-one -c 30 --rate {100 * rate} --warmup 1 -s 10 --drain 0.1")
        report(compare("Latency beside a noisy tenant, p99", probe() / 1000, alone / 1000, 2, "ms"))
        share = flood.result()["work"]["per_second"] / rate
        report(Row(f"Delivered rate of a noisy tenant with a quota of {rate:,} per s", f"{share * rate:,.0f} per s",
                   "within 10 % of the quota", 0.9 <= share <= 1.1))


def measure_creation(options: Options, report: Report) -> None:
    ports: dict[str, list[int]] = {f"tenant-{number}": [] for number in range(9)}

    def add_listeners(node: Node) -> None:
        for tenant, own in ports.items():
            own.append(node.add_listener(tenant=tenant))

    times_ms = []
    with run_cluster(options.ternmq, 3, {}, add_listeners) as nodes:
        await_balance(nodes)
        for number, tenant in enumerate(ports):
            start = time.monotonic()
            call_api(nodes[number % len(nodes)], "POST", "/tenants", {"name": tenant})
            times_ms.append(1000 * (time.monotonic() - start))
            for client in [Client(port, f"meter-{port}") for port in ports[tenant]]:
                client.await_connack().close()
    report(at_most("Creating the first tenant, which reserves the prefix", times_ms[0], 100, "ms"))
    report(at_most(f"Creating a further tenant, longest of {len(times_ms) - 1}", max(times_ms[1:]), 100, "ms"))


def read_buckets(node: Node, histogram: str) -> collections.Counter[float]:
    """Cumulative counts, by upper bound."""
    counts: collections.Counter[float] = collections.Counter()
    for name, labels, value in node.metrics():
        if name == f"{histogram}_bucket":
            counts[float(labels["le"])] += round(value)
    return counts


def measure_deletion(options: Options, report: Report) -> None:
    count = scale(options, 1_000_000)
    with run_cluster(options.ternmq, 1, {"storage.checkpoint_interval": streams.CHECKPOINT_S}) as (node,):
        call_api(node, "POST", "/tenants", {"name": "acme"})
        import_sessions(node, ["acme"], count)
        streams.await_tables([node])
        before = {loop: read_buckets(node, histogram) for loop, histogram in LOOPS.items()}
        start = time.monotonic()
        call_api(node, "DELETE", "/tenants/acme")
        wait_for(lambda: not call_api(node, "GET", "/tenants")["tenants"], "the deletion", options.deadline, 0.2)
        report(duration(f"Deleting a tenant with {count:,} sessions", time.monotonic() - start))
        report(at_most("sessions left", count_sessions(node), 0))
        for loop, histogram in LOOPS.items():
            turns = read_buckets(node, histogram) - before[loop]
            bound_ms = 1000 * min(bound for bound in turns if turns[bound] == max(turns.values()))
            report(Row(f"Longest event-loop iteration of {loop} during the deletion", f"up to {bound_ms:g} ms",
                       "at most 50 ms", bound_ms <= 50))


PARTS: dict[str, Callable[[Options, Report], None]] = {
    "no-tenant": measure_without_tenant,
    "inside": measure_inside,
    "many": measure_many,
    "noisy": measure_noisy,
    "create": measure_creation,
    "delete": measure_deletion,
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    streams.add_part_arguments(parser, list(PARTS))
    parser.add_argument("--baseline", default=os.environ.get("TERNMQ_BASELINE"), metavar="PROGRAM",
                        help="an earlier ternmq to compare with (default: $TERNMQ_BASELINE)")


def run(options: Options) -> int:
    streams.check_part_options(options)
    if options.baseline:
        require_programs(options, "baseline")
        if not shutil.which("valgrind"):
            raise UsageError("--baseline needs valgrind, which is not installed")
    if run_parts([(name, options.deadline, functools.partial(PARTS[name], options)) for name in options.only], is_on_page=True):
        raise RunFailed(TARGET_MISSED + "see the rows that say MISSED")
    return 0
