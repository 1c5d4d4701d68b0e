"""Measures how the store's work spreads over nodes and threads, beside an older program, and prints a Markdown table.

    tools/bench scale [--only share failover] [--nodes 3 9] [--set KEY=VALUE]...

  share      the busiest store thread's share of CPU time, for durable publishes, retained writes and CONNECT + SUBSCRIBE;
             the target is 1.5 / min(nodes x store threads, shards)
  durable    CPU time per durable message on one node and on three, against the older program
  ephemeral  the same for QoS 0 and QoS 1 without sessions
  failover   time from kill -9 of one of three nodes until a message for all shards is acknowledged
  fleet      CPU time and latency with thousands of durable clients that each send one QoS 1 message a second to one reader
  saturated  CPU time and peak memory with many messages in flight
  idle       wake-ups per second of a single node without clients

The targets against 0.7.7: at most 1.15 times its CPU time per durable message on one node and 1.0 times on three; traffic
without sessions and failover no worse, with 5 % allowed for noise.

All nodes run on this machine, so throughput would say nothing; shares and CPU time per message do. Both programs have their
default settings, and --set changes those of the newer one. The loads of fleet and saturated also run against ternfloor
(next to ternbench), which does only their I/O. A million sessions need about 7 GB of memory. A part that fails or
reaches its time limit reports a missed target, and the next one starts.
Exit code: 0 all targets met, 1 a target missed, 2 usage or build error.
"""

import argparse
import contextlib
import dataclasses
import statistics
import subprocess
import time
from functools import partial
from pathlib import Path
from typing import Any, Callable, Iterator

from .harness.errors import RunFailed, UsageError
from .harness.floor import run_floor
from .harness.nodes import MIB, Node, await_balance, list_pids, list_shards, measure_peak, run_cluster, sum_metric
from .harness.options import add_programs, add_seconds, add_settings, build_old_release, require_programs
from .harness.process import compute_shares, count_store_threads, count_wakeups, sample_threads
from .harness.report import Report, Row, at_most, run_parts
from .harness.ternbench import Result, run_ternbench
from .harness.traffic import create_offline_sessions, open_client

PARTS = ("share", "durable", "ephemeral", "failover", "fleet", "saturated", "idle")

# Ratios to the older program, 0.7.7.
DURABLE_RATIO_MAX = {1: 1.15, 3: 1.0}  # CPU time per durable message, by number of nodes
NO_WORSE_RATIO_MAX = 1.05  # traffic without sessions, and failover; allows for the noise between two runs of one program

WORKERS_KEY = "node.workers"
# Enough clients and topics that the hash gives each shard about the same number.
SHARE_WORKLOADS = {
    "durable publishes": "one-to-one -c 576 -w 8 --qos 1 --durable",
    "retained writes": "publish -c 144 -w 16 --topics 16 --qos 1 --retain",
    "CONNECT + SUBSCRIBE": "connect -c 500 --subscribe",
}
IMBALANCE_MAX = 1.5
THREAD_PERCENT_MAX = {9: 9}  # of the cluster's CPU, by number of nodes

DURABLE_WORKLOAD = "one-to-one -c 32 -w 64 --qos 1 --durable"
EPHEMERAL_WORKLOADS = {"QoS 0": "one-to-one -c 32 -w 64", "QoS 1": "one-to-one -c 32 -w 16 --qos 1"}

PROBE_SESSIONS_PER_SHARD = 16  # so that the hash leaves no shard without one

IDLE_WAKEUPS_MAX = 10
IDLE_SETTLE_S = 3
GROUP_COMMIT_US = 2000  # the default of storage.group_commit


@dataclasses.dataclass(frozen=True)
class Program:
    path: str
    settings: dict[str, Any]

    def accepts(self, setting: str) -> bool:
        return subprocess.run([self.path, "--check", "--set", setting], capture_output=True, check=False).returncode == 0

    def configure(self, settings: dict[str, Any]) -> "Program":
        return Program(self.path, {**self.settings, **settings})


@dataclasses.dataclass(frozen=True)
class Options:
    new: Program
    old: Program
    ternbench: str
    seconds: float
    rounds: int
    sessions: int


@contextlib.contextmanager
def run_balanced(program: Program, count: int) -> Iterator[list[Node]]:
    with run_cluster(program.path, count, program.settings) as nodes:
        if count > 1:
            await_balance(nodes)
        yield nodes


def run_load(options: Options, nodes: list[Node], workload: str, seconds: float | None = None) -> Result:
    result = run_ternbench(options.ternbench, nodes, workload, "-s", seconds or options.seconds, "--stall", 30, "--drain", 30)
    if not result["work"]["count"]:
        raise RunFailed(f"ternbench {workload}: no operation completed; raise --seconds")
    return result


def measure_shares(options: Options, report: Report, program: Program, count: int, has_targets: bool) -> None:
    with run_balanced(program, count) as nodes:
        pids = list_pids(nodes)
        workers = int(program.settings.get(WORKERS_KEY, 0)) or count_store_threads(pids[0])
        limit = 100 * IMBALANCE_MAX / min(count * workers, len(list_shards(nodes[0])))
        for name, workload in SHARE_WORKLOADS.items():
            before = sample_threads(pids)
            run_load(options, nodes, workload)
            shares = compute_shares(before, sample_threads(pids))
            rows = [at_most(f"{name}: busiest store thread, of store CPU", shares.store_of_store, limit, "%", 1),
                    Row(f"{name}: busiest store thread, of all CPU", f"{shares.store_of_all:.1f} %")]
            if count in THREAD_PERCENT_MAX:
                rows.append(at_most(f"{name}: busiest thread ({shares.busiest_name}), of all CPU", shares.busiest_of_all,
                                    THREAD_PERCENT_MAX[count], "%", 1))
            for row in rows:
                report(row if has_targets else Row(row.figure, row.measured))


def compare_cpu(options: Options, report: Report, count: int, workloads: dict[str, str], ratio_max: float) -> None:
    """The two clusters take turns, so that both see the same noise. Reports the medians."""
    with run_balanced(options.old, count) as old_nodes, run_balanced(options.new, count) as new_nodes:
        for name, workload in workloads.items():
            rounds = [[run_load(options, nodes, workload)["broker"]["cpu_us_per_work"] for nodes in (old_nodes, new_nodes)]
                      for _ in range(options.rounds)]
            old, new = (statistics.median(costs) for costs in zip(*rounds))
            report(at_most(f"CPU per {name} message: {new:.2f} us, older {old:.2f} us", new / old, ratio_max, "times", 2))


def measure_durable_cpu(options: Options, report: Report, count: int) -> None:
    compare_cpu(options, report, count, {"durable": DURABLE_WORKLOAD}, DURABLE_RATIO_MAX[count])


def measure_ephemeral_cpu(options: Options, report: Report, count: int) -> None:
    compare_cpu(options, report, count, EPHEMERAL_WORKLOADS, NO_WORSE_RATIO_MAX)


def measure_failover(options: Options, report: Report, program: Program, old_times_s: list[float]) -> None:
    """Kills the node that leads most, and times a message that every shard must store. The older program sets the target."""
    with run_balanced(program, 3) as nodes, contextlib.ExitStack() as stack:
        run_load(options, nodes, f"connect -c 500 --durable --subscribe --warmup 0 -n {options.sessions}", seconds=3000)
        probes = [f"probe-{number}" for number in range(PROBE_SESSIONS_PER_SHARD * len(list_shards(nodes[0])))]
        create_offline_sessions(nodes, probes, lambda name: ["probe"])
        await_balance(nodes)
        sessions = sum(shard.get("sessions", 0) for shard in list_shards(nodes[0]))
        report(Row("durable sessions", f"{sessions:,}", f"at least {options.sessions:,}", sessions >= options.sessions))
        survivor, _, victim = sorted(nodes, key=lambda node: sum_metric([node], "ternmq_store_leader"))
        publisher = open_client(stack, survivor, "publisher").await_connack()
        publisher.send_publish("probe", b"before")
        publisher.await_puback()
        start = time.monotonic()
        victim.process.kill()
        publisher.send_publish("probe", b"after")
        publisher.await_puback()
        figure, took_s = "publishing resumes after kill -9", time.monotonic() - start
    if program is options.old:
        old_times_s.append(took_s)
        report(Row(figure, f"{took_s:.2f} s"))
    elif old_times_s:
        report(at_most(figure, took_s, old_times_s[0] * NO_WORSE_RATIO_MAX, "s", 2))
    else:
        report(Row(figure, f"{took_s:.2f} s", "that of the older program, which failed", False))


@dataclasses.dataclass(frozen=True)
class Load:
    part: str
    name: str
    nodes: int
    workload: str
    latency_ms_max: dict[str, float] = dataclasses.field(default_factory=dict)
    peak_mib_max: float | None = None

    @property
    def ratio_max(self) -> float:
        return DURABLE_RATIO_MAX[self.nodes] if "--durable" in self.workload else NO_WORSE_RATIO_MAX


@dataclasses.dataclass(frozen=True)
class Sample:
    cpu_us: float  # per delivery
    latency_us: dict[str, float]
    peak_mib: float  # of the largest node


def format_fleet(clients: int) -> str:
    return f"fan-in -P {clients} -S 1 --wildcard --rate {clients} --qos 1 --durable"


LOADS = (
    Load("fleet", "5,000 clients", 1, format_fleet(5000)),
    Load("fleet", "3,000 clients", 3, format_fleet(3000), latency_ms_max={"p50": 3, "p99": 8}),
    Load("saturated", "durable QoS 1", 1, "one-to-one -c 10 -w 100 --qos 1 --durable", peak_mib_max=100),
    Load("saturated", "durable QoS 2", 1, "one-to-one -c 10 -w 100 --qos 2 --durable"),
    Load("saturated", "durable QoS 1", 3, "one-to-one -c 36 -w 64 --qos 1 --durable"),
    Load("saturated", "QoS 1 without sessions", 3, "one-to-one -c 36 -w 64 --qos 1"),
)


def sample_load(options: Options, program: Program, load: Load) -> Sample:
    """Starts new nodes, so that the peak memory is this load's and no idle cluster competes."""
    with run_balanced(program, load.nodes) as nodes:
        result = run_load(options, nodes, load.workload)
        return Sample(result["broker"]["cpu_us_per_work"], result["latency_us"], measure_peak(nodes) / MIB)


def sample_floor(options: Options, load: Load) -> float:
    """Returns ternfloor's CPU time per delivery."""
    tick_us = GROUP_COMMIT_US if load.part == "fleet" else 0
    program = Path(options.ternbench).resolve().with_name("ternfloor")
    with run_floor(program, load.nodes, tick_us, "--durable" in load.workload) as nodes:
        return float(run_load(options, nodes, load.workload)["broker"]["cpu_us_per_work"])


def measure_load(options: Options, report: Report, load: Load) -> None:
    """The programs take turns. Reports the medians."""
    olds, news, floors = zip(*[(sample_load(options, options.old, load), sample_load(options, options.new, load),
                                sample_floor(options, load)) for _ in range(options.rounds)])
    old, new = (statistics.median(sample.cpu_us for sample in samples) for samples in (olds, news))
    report(at_most(f"{load.name}: CPU per delivery {new:.2f} us, older {old:.2f} us", new / old, load.ratio_max, "times", 2))
    floor = statistics.median(floors)
    report(Row(f"{load.name}: floor {floor:.2f} us", f"{floor / old:.2f} times"))
    for quantile, limit in load.latency_ms_max.items():
        latency_ms = statistics.median(sample.latency_us[quantile] for sample in news) / 1000
        report(at_most(f"{load.name}: latency {quantile}", latency_ms, limit, "ms", 1))
    if load.peak_mib_max is not None:
        peak_mib = statistics.median(sample.peak_mib for sample in news)
        report(at_most(f"{load.name}: peak memory", peak_mib, load.peak_mib_max, "MiB"))


def measure_wakeups(options: Options, program: Program) -> float:
    with run_balanced(program, 1) as nodes:
        time.sleep(IDLE_SETTLE_S)
        before = count_wakeups(nodes[0].process.pid)
        time.sleep(options.seconds)
        return (count_wakeups(nodes[0].process.pid) - before) / options.seconds


def measure_idle(options: Options, report: Report) -> None:
    report(Row("wake-ups per second, older", f"{measure_wakeups(options, options.old):.1f}"))
    report(at_most("wake-ups per second", measure_wakeups(options, options.new), IDLE_WAKEUPS_MAX, digits=1))


def format_count(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


def list_runs(options: Options, arguments: argparse.Namespace) -> Iterator[tuple[str, Callable[[Report], None]]]:
    if "share" in arguments.only:
        variants = {"": options.new}
        if not options.new.accepts(f"{WORKERS_KEY}=1"):
            yield "share", lambda report: report(Row("by number of workers", f"not measured: no {WORKERS_KEY}"))
        elif WORKERS_KEY not in options.new.settings:
            variants = {f", {format_count(workers, 'worker')}": options.new.configure({WORKERS_KEY: workers})
                        for workers in arguments.workers}
        for count in arguments.nodes:
            for suffix, program in {", older": options.old, **variants}.items():
                is_new = program is not options.old
                yield (f"share, {format_count(count, 'node')}{suffix}",
                       partial(measure_shares, options, program=program, count=count, has_targets=is_new))
    for name, measure in (("durable", measure_durable_cpu), ("ephemeral", measure_ephemeral_cpu)):
        for count in DURABLE_RATIO_MAX:
            if name in arguments.only and count in arguments.nodes:
                yield f"{name}, {format_count(count, 'node')}", partial(measure, options, count=count)
    if "failover" in arguments.only:
        old_times_s: list[float] = []
        yield "failover, older", partial(measure_failover, options, program=options.old, old_times_s=old_times_s)
        yield "failover", partial(measure_failover, options, program=options.new, old_times_s=old_times_s)
    for load in LOADS:
        if load.part in arguments.only and load.nodes in arguments.nodes:
            yield f"{load.part}, {format_count(load.nodes, 'node')}", partial(measure_load, options, load=load)
    if "idle" in arguments.only:
        yield "idle", partial(measure_idle, options)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help="parts to run")
    parser.add_argument("--nodes", nargs="+", type=int, default=[1, 3, 5, 9], metavar="N", help="sizes (default: 1 3 5 9)")
    parser.add_argument("--workers", nargs="+", type=int, default=[1, 2, 4], metavar="N",
                        help=f"values of {WORKERS_KEY} for share, if the program accepts it (default: 1 2 4)")
    parser.add_argument("--sessions", type=int, default=1_000_000, help="durable sessions of failover (default: 1,000,000)")
    add_seconds(parser)
    parser.add_argument("--rounds", type=int, default=3, help="loads per program where CPU time is compared (default: 3)")
    parser.add_argument("--deadline", type=int, default=900, metavar="SECONDS", help="time limit of each part (default: 900)")
    add_settings(parser, "a setting of the newer program")
    add_programs(parser, "ternmq", "ternbench")
    parser.add_argument("--old", metavar="PROGRAM", help="the older ternmq (default: tools/build-old builds 5b1fde3)")


def run(arguments: argparse.Namespace) -> int:
    numbers = (*arguments.nodes, *arguments.workers, arguments.sessions, arguments.seconds, arguments.rounds, arguments.deadline)
    if min(numbers) <= 0:
        raise UsageError("--nodes, --workers, --sessions, --seconds, --rounds and --deadline must be greater than 0")
    require_programs(arguments, "ternmq", "ternbench")
    arguments.old = arguments.old or build_old_release()
    require_programs(arguments, "old")
    options = Options(Program(arguments.ternmq, dict(arguments.set)), Program(arguments.old, {}), arguments.ternbench,
                      arguments.seconds, arguments.rounds, arguments.sessions)
    parts = [(name, arguments.deadline, measure) for name, measure in list_runs(options, arguments)]
    if not parts:
        raise UsageError("nothing to run; these parts need --nodes 1 or 3")
    return run_parts(parts)
