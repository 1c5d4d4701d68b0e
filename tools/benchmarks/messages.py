"""Measures messages on Mosquitto, on one node and on three, in one run on one machine, and prints a Markdown table.

    tools/bench messages [--fleet CLIENTS] [--seconds N] [--repetitions N]

By default the brokers are saturated. With --fleet, each client sends one message a second to one wildcard subscriber, and the
table has the latency (p50 / p99) instead of the rate. CPU is in microseconds per delivery, summed over the nodes. The brokers
take turns, and the table has the medians. TernMQ has its defaults. Mosquitto has persistence, no queue limit and a
window of 100.
Exit code: 0 passed, 1 a run failed, 2 usage error.
"""

import argparse
import contextlib
import statistics

from support.mosquitto import Mosquitto  # type: ignore[import]

from .harness.errors import UsageError, log, print_failures
from .harness.nodes import Node, await_balance, run_broker, run_cluster
from .harness.options import add_programs, add_seconds, require_mosquitto, require_programs
from .harness.report import format_number, print_header, print_row
from .harness.ternbench import Result, TernbenchFailed, run_ternbench

MOSQUITTO_CONFIG = ["max_queued_messages 0", "max_inflight_messages 100", "log_type error"]
PAIRS = "one-to-one -c 32 -w 64"
# The durable cases come last, because their compactions would compete with the next case.
SATURATED = {"QoS 0": PAIRS, "QoS 0, fan-out": "fan-out -S 1000 -w 50", "QoS 1": f"{PAIRS} --qos 1",
             "Durable QoS 1": f"{PAIRS} --qos 1 --durable", "Durable QoS 2": f"{PAIRS} --qos 2 --durable"}
WARMUP_S = 0.5


def list_fleet_cases(clients: int) -> dict[str, str]:
    fleet = f"fan-in -P {clients} -S 1 --wildcard --rate {clients}"
    return {"QoS 0": fleet, "Durable QoS 1": f"{fleet} --qos 1 --durable"}


def format_cells(results: list[Result], has_fixed_rate: bool) -> tuple[str, str]:
    """The CPU time, and the rate or the latency."""
    def take_median(section: str, key: str) -> float:
        return float(statistics.median(result[section][key] for result in results))

    if not results:
        return "failed", "failed"
    cpu = format_number(take_median("broker", "cpu_us_per_work"))
    if has_fixed_rate:
        return cpu, " / ".join(format_number(take_median("latency_us", key) / 1000, 2) for key in ("p50", "p99"))
    return cpu, format_number(take_median("work", "per_second"))


def measure_case(options: argparse.Namespace, setups: dict[str, list[Node]], workload: str, failures: list[str]) -> list[str]:
    runs: dict[str, list[Result]] = {name: [] for name in setups}
    for _ in range(options.repetitions):
        for name, nodes in setups.items():
            try:
                result = run_ternbench(options.ternbench, nodes, workload, "-b", 64, "-s", options.seconds, "--warmup", WARMUP_S)
                if not result["latency_us"]:
                    raise TernbenchFailed(f"ternbench {workload}: nothing was delivered; raise --seconds", result)
            except TernbenchFailed as error:
                failures.append(f"{name}: {error}")
                continue
            runs[name].append(result)
            log(f"{workload}, {name}: {', '.join(format_cells([result], options.fleet))}")
    cpu, other = zip(*(format_cells(results, options.fleet) for results in runs.values()))
    return [*cpu, *other]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--fleet", type=int, default=0, metavar="CLIENTS", help="measure a fleet of this size instead")
    add_seconds(parser)
    parser.add_argument("--repetitions", type=int, default=3, help="runs of each case and broker (default 3)")
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    if options.fleet < 0 or options.repetitions < 1 or options.seconds <= 0:
        raise UsageError("--fleet, --repetitions and --seconds must be greater than 0")
    require_programs(options, "ternmq", "ternbench")
    require_mosquitto()
    failures: list[str] = []
    with contextlib.ExitStack() as stack:
        setups = {"Mosquitto": [stack.enter_context(run_broker(Mosquitto(MOSQUITTO_CONFIG, persistence=True)))],
                  "one node": stack.enter_context(run_cluster(options.ternmq, 1, {})),
                  "three nodes": stack.enter_context(run_cluster(options.ternmq, 3, {}))}
        await_balance(setups["three nodes"])
        print_header("case", *(f"{name} {column}" for column in ("CPU", "latency, ms" if options.fleet else "per s")
                               for name in setups))
        for title, workload in (list_fleet_cases(options.fleet) if options.fleet else SATURATED).items():
            print_row(title, *measure_case(options, setups, workload, failures))
    return print_failures(failures)
