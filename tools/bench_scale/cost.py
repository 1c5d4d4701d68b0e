"""What a message costs under typical loads, as a ratio to the older program, and what idling costs."""

import dataclasses
import statistics
import time
from pathlib import Path

from tools.bench_limits.report import Report, Row, at_most

from .floor import run_floor
from .harness import Options, Program, list_pids, run_balanced, run_ternbench
from .threads import count_wakeups

IDLE_WAKEUPS_MAX = 10
IDLE_SETTLE_S = 3
GROUP_COMMIT_US = 2000  # the default of storage.group_commit


@dataclasses.dataclass(frozen=True)
class Load:
    part: str
    name: str
    nodes: int
    workload: str
    ratio_max: float
    latency_ms_max: dict[str, float] = dataclasses.field(default_factory=dict)
    peak_mib_max: float | None = None


@dataclasses.dataclass(frozen=True)
class Sample:
    cpu_us: float  # per delivery
    latency_us: dict[str, float]
    peak_mib: float  # of the largest node


def format_fleet(clients: int) -> str:
    return f"fan-in -P {clients} -S 1 --wildcard --rate {clients} --qos 1 --durable"


LOADS = (
    Load("fleet", "5,000 clients", 1, format_fleet(5000), 0.55),
    Load("fleet", "3,000 clients", 3, format_fleet(3000), 0.4, latency_ms_max={"p50": 3, "p99": 8}),
    Load("saturated", "durable QoS 1", 1, "one-to-one -c 10 -w 100 --qos 1 --durable", 0.5, peak_mib_max=100),
    Load("saturated", "durable QoS 2", 1, "one-to-one -c 10 -w 100 --qos 2 --durable", 0.5),
    Load("saturated", "durable QoS 1", 3, "one-to-one -c 36 -w 64 --qos 1 --durable", 0.7),
    Load("saturated", "QoS 1 without sessions", 3, "one-to-one -c 36 -w 64 --qos 1", 0.7),
)


def read_peak_mib(pid: int) -> float:
    fields = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    return int(fields["VmHWM"].split()[0]) / 1024


def sample_load(options: Options, program: Program, load: Load) -> Sample:
    """Starts new nodes, so that the peak memory is this load's and no idle cluster competes."""
    with run_balanced(program, load.nodes) as nodes:
        result = run_ternbench(options, nodes, load.workload)
        return Sample(result["broker"]["cpu_us_per_work"], result["latency_us"], max(map(read_peak_mib, list_pids(nodes))))


def sample_floor(options: Options, load: Load) -> float:
    """Returns ternfloor's CPU time per delivery."""
    tick_us = GROUP_COMMIT_US if load.part == "fleet" else 0
    with run_floor(options.ternbench.with_name("ternfloor"), load.nodes, tick_us, "--durable" in load.workload) as nodes:
        return float(run_ternbench(options, nodes, load.workload)["broker"]["cpu_us_per_work"])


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
