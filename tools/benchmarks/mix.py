"""Runs a mixed load on one node and on three, and prints the CPU time and the rate of each part.

    tools/bench mix [--ternmq PROGRAM]

`tools/package --profile` trains the compiler with it. The nodes shut down gracefully, because an instrumented program
writes its profile when it exits.
Exit code: 0 done, 1 a load failed, 2 usage error.
"""

import argparse

from .harness.errors import UsageError
from .harness.nodes import await_balance, run_cluster
from .harness.options import add_programs, add_seconds, require_programs
from .harness.report import format_number, print_header, print_row
from .harness.ternbench import run_ternbench

WORKLOADS = (
    "one-to-one -c 32 -w 64",
    "one-to-one -c 32 -w 64 --mqtt 5 -b 1024",
    "one-to-one -c 32 -w 64 --qos 1",
    "one-to-one -c 32 -w 64 --qos 2 --mqtt 5",
    "one-to-one -c 32 -w 64 --qos 1 --durable",
    "one-to-one -c 32 -w 16 --qos 1 --durable --mqtt 5 -b 1024",
    "one-to-one -c 32 -w 64 --qos 2 --durable",
    "fan-out -P 1 -S 100 -w 50",
    "fan-in -P 10 -S 4 -w 100 --qos 1 --shared --wildcard",
    "fan-in -P 300 -S 1 --rate 3000 --qos 1 --wildcard --durable",
    "publish -c 10 -w 100 --qos 1 --retain --topics 1000",
    "connect -c 50 --subscribe",
    "connect -c 50 --subscribe --durable",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_seconds(parser, 2)
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    if options.seconds <= 0:
        raise UsageError("--seconds must be greater than 0")
    require_programs(options, "ternmq", "ternbench")
    print_header("ternbench", "nodes", "CPU, us", "per s")
    for count in (1, 3):
        with run_cluster(options.ternmq, count, {}) as nodes:
            if count > 1:
                await_balance(nodes)
            for workload in WORKLOADS:
                result = run_ternbench(options.ternbench, nodes, workload, "-s", options.seconds, "--warmup", 0,
                                       "--stall", 30, "--drain", 30)
                print_row(workload, count, format_number(result["broker"]["cpu_us_per_work"]),
                          format_number(result["work"]["per_second"]))
            for node in nodes:
                node.stop(deadline_s=60)
    return 0
