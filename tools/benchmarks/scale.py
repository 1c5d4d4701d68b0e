"""Measures CPU time against an older program, and how the store's work spreads over nodes and threads. Prints a Markdown table.

    tools/bench scale [--only PART...] [--nodes 3 9] [--set KEY=VALUE]...

  share      the busiest shard thread's share of store CPU time, for durable publishes, retained writes and CONNECT + SUBSCRIBE;
             the target is 1.5 / min(nodes x shard threads, shards). It needs no older program.
  speed      all of these parts:
    qos0, qos1, shared          CPU time per message without sessions: pairs, and a shared group
    durable-qos1, durable-qos2  the same with durable sessions
    retained                    CPU time per retained write of QoS 1
    cluster, fleet              durable QoS 1 on three nodes: saturated, and from 3,000 clients that send once a second
    lone                        latency of a message that arrives alone
    idle                        CPU time and wake-ups without clients

A figure "a / b" has the newer and the older program, and its target is a ratio to 0.8.0. Both programs have their default
settings; --set changes those of the newer one. A part that fails or reaches its time limit reports a missed target, and the next
one starts.
Exit code: 0 all targets met, 1 a target missed, 2 usage or build error.
"""

import argparse
import contextlib
import dataclasses
import os
import statistics
import time
from functools import partial
from typing import Any, Callable, Iterator

from .harness.errors import TARGET_MISSED, RunFailed, UsageError
from .harness.nodes import MIB, Node, await_balance, list_pids, list_shards, measure_peak, run_cluster
from .harness.options import add_programs, add_seconds, add_settings, build_old_release, require_programs
from .harness.process import compute_shares, count_store_threads, count_wakeups, sample_threads
from .harness.report import Report, at_most, format_number, run_parts
from .harness.ternbench import Result, run_ternbench

SPEED_PARTS = ("qos0", "qos1", "shared", "durable-qos1", "durable-qos2", "retained", "cluster", "fleet", "lone", "idle")
PARTS = ("share", "speed", *SPEED_PARTS)

NO_WORSE_RATIO_MAX = 1.05  # allows for the noise between two runs of one program
WARMUP_S = 0.5

WORKERS_KEY = "node.workers"
# Enough clients and topics that the hash gives each shard about the same number.
SHARE_WORKLOADS = {
    "publishes": "one-to-one -c 576 -w 8 --qos 1 --durable",
    "retained writes": "publish -c 144 -w 16 --topics 16 --qos 1 --retain",
    "connects": "connect -c 500 --subscribe",
}
IMBALANCE_MAX = 1.5
THREAD_PERCENT_MAX = {9: 9}  # of the cluster's CPU, by number of nodes

IDLE_WAKEUPS_MAX = 10  # of a single node
IDLE_SETTLE_S = 3


@dataclasses.dataclass(frozen=True)
class Program:
    path: str
    settings: dict[str, Any]

    def configure(self, settings: dict[str, Any]) -> "Program":
        return Program(self.path, {**self.settings, **settings})


@dataclasses.dataclass(frozen=True)
class Options:
    new: Program
    old: Program
    ternbench: str
    seconds: float
    rounds: int


@contextlib.contextmanager
def run_balanced(program: Program, count: int) -> Iterator[list[Node]]:
    with run_cluster(program.path, count, program.settings) as nodes:
        if count > 1:
            await_balance(nodes)
        yield nodes


@contextlib.contextmanager
def run_both(options: Options, count: int) -> Iterator[tuple[list[Node], list[Node]]]:
    """The newer cluster and the older one."""
    with run_balanced(options.new, count) as new, run_balanced(options.old, count) as old:
        yield new, old


def run_load(options: Options, nodes: list[Node], workload: str, warmup_s: float = WARMUP_S) -> Result:
    result = run_ternbench(options.ternbench, nodes, workload, "-s", options.seconds, "--warmup", warmup_s,
                           "--stall", 30, "--drain", 30)
    if not result["work"]["count"]:
        raise RunFailed(f"ternbench {workload}: no operation completed; raise --seconds")
    return result


def format_count(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


def measure_shares(options: Options, report: Report, count: int, workers: int) -> None:
    def judge(figure: str, prefix: str, percents: list[float], limit: float) -> None:
        cells = {prefix + load: f"{percent:.1f} %" for load, percent in zip(SHARE_WORKLOADS, percents)}
        row = at_most(f"{figure}, highest of the loads", max(percents), min(limit, 100), "%", 1)
        report(row.with_cells({"nodes": str(count), "workers": str(workers), **cells}))

    with run_balanced(options.new.configure({WORKERS_KEY: workers}), count) as nodes:
        pids, shares = list_pids(nodes), []
        threads = min(count * (workers or count_store_threads(pids[0])), len(list_shards(nodes[0])))
        for workload in SHARE_WORKLOADS.values():
            before = sample_threads(pids)
            run_load(options, nodes, workload, warmup_s=0)
            shares.append(compute_shares(before, sample_threads(pids)))
    judge("of store CPU", "", [share.store_of_store for share in shares], 100 * IMBALANCE_MAX / threads)
    if count in THREAD_PERCENT_MAX:
        judge("any thread, of all CPU", "any thread: ", [share.busiest_of_all for share in shares], THREAD_PERCENT_MAX[count])


@dataclasses.dataclass(frozen=True)
class Load:
    part: str
    name: str
    nodes: int
    workload: str
    ratio_max: float = NO_WORSE_RATIO_MAX
    peak_mib_max: float | None = None


# Many pairs, so that the result does not depend on which node leads one client's shard.
LONE_WORKLOAD = "one-to-one -c 36 --rate 100 --qos 1"
LOADS = (
    *(Load("qos0", "32 pairs", count, "one-to-one -c 32 -w 64") for count in (1, 3)),
    Load("qos1", "10 pairs without sessions", 1, "one-to-one -c 10 -w 100 --qos 1"),
    Load("qos1", "36 pairs without sessions", 3, "one-to-one -c 36 -w 64 --qos 1"),
    Load("shared", "10 publishers, 4 members", 1, "fan-in -P 10 -S 4 -w 100 --shared --wildcard --qos 1"),
    Load("durable-qos1", "10 pairs", 1, "one-to-one -c 10 -w 100 --qos 1 --durable", 0.85, peak_mib_max=100),
    Load("durable-qos2", "10 pairs", 1, "one-to-one -c 10 -w 100 --qos 2 --durable", 0.8),
    Load("retained", "50,000 topics", 1, "publish -c 10 -w 100 --qos 1 --retain --topics 5000", 0.8),
    Load("cluster", "36 durable pairs", 3, "one-to-one -c 36 -w 64 --qos 1 --durable", 0.9),
    Load("fleet", "3,000 durable clients", 3, "fan-in -P 3000 -S 1 --wildcard --rate 3000 --qos 1 --durable"),
    Load("lone", "without sessions", 1, LONE_WORKLOAD),
    *(Load("lone", "durable", count, f"{LONE_WORKLOAD} --durable") for count in (1, 3)),
)


def format_pair(values: list[float]) -> str:
    return " / ".join(map(format_number, values))


def compute_ratio(values: list[float], references: list[float]) -> float:
    """Compares within each round, because the speed of a shared machine drifts."""
    return statistics.median(value / reference for value, reference in zip(values, references, strict=True))


def measure_load(options: Options, report: Report, load: Load) -> None:
    """The programs take turns, so that all see the same noise. Reports the medians."""
    with run_both(options, load.nodes) as clusters:
        rounds = [[run_load(options, nodes, load.workload) for nodes in clusters] for _ in range(options.rounds)]
        peak_mib = measure_peak(clusters[0]) / MIB

    def take_series(section: str, key: str) -> list[list[float]]:
        return [[result[section][key] for result in results] for results in zip(*rounds)]

    def take_medians(section: str, key: str) -> list[float]:
        return [statistics.median(series) for series in take_series(section, key)]

    if load.part == "lone":
        judged = "latency_us", "p50"
        figure = f"p50 {format_pair(take_medians(*judged))} us"
    else:
        judged = "broker", "cpu_us_per_work"
        figure = f"CPU {format_pair(take_medians(*judged))} us, at {format_pair(take_medians('work', 'per_second'))} per s"
    report(at_most(f"{load.name}: {figure}", compute_ratio(*take_series(*judged)), load.ratio_max, digits=2))
    if load.peak_mib_max is not None:
        report(at_most("peak memory", peak_mib, load.peak_mib_max, "MiB"))


def measure_idle(options: Options, report: Report, count: int) -> None:
    """Both clusters idle at the same time. The figures are per node and second."""
    seconds = options.seconds * options.rounds
    with run_both(options, count) as clusters:
        pids = [list_pids(nodes) for nodes in clusters]
        time.sleep(IDLE_SETTLE_S)
        threads_before = sample_threads(pids[0] + pids[1])
        wakeups_before = {pid: count_wakeups(pid) for pid in pids[0] + pids[1]}
        time.sleep(seconds)
        cpu_us = [sum(ns - threads_before.get(thread, 0) for thread, ns in sample_threads(own).items()) / 1000 / count / seconds
                  for own in pids]
        wakeups = [sum(count_wakeups(pid) - wakeups_before[pid] for pid in own) / count / seconds for own in pids]
    figure = f"per node and second: CPU {format_pair(cpu_us)} us, {format_pair(wakeups)} wake-ups"
    report(at_most(figure, cpu_us[0] / cpu_us[1], NO_WORSE_RATIO_MAX, digits=2) if count > 1
           else at_most(figure, wakeups[0], IDLE_WAKEUPS_MAX, "wake-ups", 1))


def list_runs(options: Options, arguments: argparse.Namespace) -> Iterator[tuple[str, Callable[[Report], None]]]:
    parts = {*arguments.only, *(SPEED_PARTS if "speed" in arguments.only else ())}
    if "share" in parts:
        settings = options.new.settings
        for count in arguments.nodes:
            for workers in [int(settings[WORKERS_KEY])] if WORKERS_KEY in settings else arguments.workers:
                yield (f"share, {format_count(count, 'node')}, {format_count(workers, 'worker')}",
                       partial(measure_shares, options, count=count, workers=workers))
    for load in LOADS:
        if load.part in parts and load.nodes in arguments.nodes:
            yield f"{load.part}, {format_count(load.nodes, 'node')}", partial(measure_load, options, load=load)
    for count in (1, 3):
        if "idle" in parts and count in arguments.nodes:
            yield f"idle, {format_count(count, 'node')}", partial(measure_idle, options, count=count)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help="parts to run")
    parser.add_argument("--nodes", nargs="+", type=int, default=[1, 3, 5, 9], metavar="N", help="sizes (default: 1 3 5 9)")
    parser.add_argument("--workers", nargs="+", type=int, default=[1, 2, 4], metavar="N",
                        help=f"values of {WORKERS_KEY} for share (default: 1 2 4)")
    add_seconds(parser, 1.5)
    parser.add_argument("--rounds", type=int, default=3, help="loads per program where CPU time is compared (default: 3)")
    parser.add_argument("--deadline", type=int, default=900, metavar="SECONDS", help="time limit of each part (default: 900)")
    add_settings(parser, "a setting of the newer program")
    add_programs(parser, "ternmq", "ternbench")
    parser.add_argument("--old", metavar="PROGRAM", default=os.environ.get("TERNMQ_OLD"),
                        help="the older ternmq (default: $TERNMQ_OLD, or tools/build-old builds 69b7c18)")


def run(arguments: argparse.Namespace) -> int:
    numbers = (*arguments.nodes, *arguments.workers, arguments.seconds, arguments.rounds, arguments.deadline)
    if min(numbers) <= 0:
        raise UsageError("--nodes, --workers, --seconds, --rounds and --deadline must be greater than 0")
    require_programs(arguments, "ternmq", "ternbench")
    is_share_only = set(arguments.only) == {"share"}
    if not is_share_only:
        arguments.old = arguments.old or build_old_release()
        require_programs(arguments, "old")
    options = Options(Program(arguments.ternmq, dict(arguments.set)), Program(arguments.old, {}), arguments.ternbench,
                      arguments.seconds, arguments.rounds)
    parts = [(name, arguments.deadline, measure) for name, measure in list_runs(options, arguments)]
    if not parts:
        raise UsageError("nothing to run; these parts need --nodes 1 or 3")
    if run_parts(parts, is_on_page=is_share_only):
        raise RunFailed(TARGET_MISSED + "see the rows that say MISSED")
    return 0
