"""Benchmarks three-node clusters: TernMQ against RabbitMQ with its MQTT plugin, in one run on one machine, and prints a
Markdown table.

    tools/bench cluster [--only WORD]... [--seconds N] [--brokers LIST] [--rabbitmq PROGRAM] [--json FILE]

The nodes run on loopback and share the CPUs with the load generator. Each publisher and its subscriber use different nodes;
connections are assigned round robin. Both clusters stay up and are measured alternately. CPU is the sum of the three processes,
per delivery, connection or subscription.

Both use their defaults, except for the in-flight window. A message for a durable session is on the disks of two nodes before
its PUBACK; RabbitMQ uses quorum queues for this (tests/support/rabbitmq.py). Neither stores QoS 0 messages.

A broker that is not installed is skipped and reported. rabbitmq-server is taken from --rabbitmq, PATH or Debian's
location. $TERNMQ names another ternmq. Exit code 1 if a run fails.
"""

import argparse
import contextlib

from support.cluster import Cluster  # type: ignore[import]
from support.rabbitmq import RabbitMq  # type: ignore[import]

from .harness.errors import print_failures
from .harness.nodes import run_broker
from .harness.options import (add_cases, add_programs, add_rabbitmq, add_seconds, is_program, is_selected, require_programs,
                              write_json)
from .harness.report import print_header, print_row
from .harness.ternbench import Result, TernbenchFailed, run_ternbench

NODES = 3
TERNMQ_SETTINGS = {"auth.allow_anonymous": True, "mqtt.max_inflight": 1000, "mqtt.receive_maximum": 1000, "log.level": "warn"}
CASES = (
    ("qos0", "QoS 0, 32 pairs, 64 in flight, 64 B", "one-to-one -c 32 -w 64"),
    ("qos0-single", "the same, one at a time", "one-to-one -c 1 -w 1"),
    ("durable", "QoS 1 to durable sessions, 1,000 in flight, 200 B", "one-to-one -c 10 -w 100 --qos 1 --durable -b 200"),
    ("durable-single", "the same, one at a time", "one-to-one -c 1 -w 1 --qos 1 --durable -b 200"),
    ("connect", "CONNECT + close", "connect -c 8"),
    ("subscribe", "SUBSCRIBE to a new filter, one at a time", "subscribe -c 1 -w 1"),
)


def format_cells(result: Result | None) -> list[str]:
    if result is None:
        return ["failed", "-", "-"]
    return [f"{result['broker']['cpu_us_per_work']:,.1f}", f"{result['work']['per_second']:,.0f}",
            "{p50:,.0f} / {p99:,.0f}".format(**result["latency_us"])]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_cases(parser, "ternmq,rabbitmq")
    add_seconds(parser)
    add_programs(parser, "ternbench")
    add_rabbitmq(parser)


def run(options: argparse.Namespace) -> int:
    cases = [case for case in CASES if is_selected(options, case[0])]
    if options.list:
        print("\n".join(f"{name:16} {title}" for name, title, _ in cases))
        return 0
    require_programs(options, "ternbench")
    if "rabbitmq" in options.brokers and not is_program(options.rabbitmq):
        print("rabbitmq is not here and left out.")
        options.brokers.remove("rabbitmq")
    results, failures = [], []
    with contextlib.ExitStack() as stack:
        clusters = {}
        if "ternmq" in options.brokers:
            clusters["ternmq"] = stack.enter_context(Cluster(NODES, settings=TERNMQ_SETTINGS)).nodes
        if "rabbitmq" in options.brokers:
            clusters["rabbitmq"] = stack.enter_context(run_broker(RabbitMq(options.rabbitmq, NODES))).nodes
        print_header("case", "broker", "CPU us", "per s", "p50 / p99 us", left=2)
        for name, title, workload in cases:
            for broker, nodes in clusters.items():
                try:
                    result = run_ternbench(options.ternbench, nodes, workload, "--mqtt", 4, "-s", options.seconds)
                except TernbenchFailed as error:
                    result = None
                    failures.append(f"{broker}: {error}")
                results.append({"case": name, "broker": broker, "result": result})
                print_row(title, broker, *format_cells(result))
    write_json(options, results)
    return print_failures(failures)
