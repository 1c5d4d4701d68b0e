"""Measures what an intercepting hook costs the broker, in one run on one machine, and prints a Markdown table.

    tools/bench hook [--seconds N] [--payload BYTES] [--max-extra-us N]

Ten publishers keep 1,000 QoS 1 messages in flight to ten subscribers, and ternbench verifies each message. The cases are: no
hook, a hook for other topics, a gRPC service that passes every message, and one that replaces every message. The service is
written in Python and limits the throughput; its CPU time is not counted.

Exit code: 0 passed, 1 a run failed or an intercepted message cost more than --max-extra-us, 2 usage error.
"""

import argparse
from typing import NamedTuple

from support.broker_process import BrokerProcess  # type: ignore[import]
from support.hook_service import HookService  # type: ignore[import]

from .harness.errors import TARGET_MISSED, RunFailed
from .harness.options import add_payload, add_programs, add_seconds, require_programs
from .harness.report import print_header, print_row
from .harness.ternbench import run_ternbench

SETTINGS = {"node.threads": 0, "log.level": "warn", "mqtt.max_inflight": 256, "mqtt.receive_maximum": 256}
LOAD_FILTER = "tb/#"
# Name, the topics that the hook intercepts, and what the service does with them.
CASES = [("no hook", "", "pass"), ("hook for other topics", "other/#", "pass"),
         ("intercepted, passed", LOAD_FILTER, "pass"), ("intercepted, replaced", LOAD_FILTER, "replace")]


class Result(NamedTuple):
    per_second: float
    cpu_us: float
    batch: float


def measure_case(options: argparse.Namespace, topics: str, action: str) -> Result:
    with HookService("--only", action) as service:
        hooks = [{"name": "bench", "grpc": service.start().address, "timeout": "10s", "intercept": {"topics": [topics]}}]
        with BrokerProcess(dict(SETTINGS, hooks=hooks if topics else []), program=options.ternmq) as broker:
            result = run_ternbench(options.ternbench, [broker], "one-to-one --qos 1 -c 10 -w 100",
                                   "-b", options.payload, "-s", options.seconds)
            items = broker.metric("ternmq_hook_items_total") or 0
            calls = broker.metric("ternmq_hook_calls_total") or 1
    count = result["work"]["count"]
    if not count or not result["broker"]["cpu_s"]:
        raise RunFailed("the broker did no measurable work; raise --seconds")
    if (items >= count) != (topics == LOAD_FILTER):
        raise RunFailed(f"the hook for '{topics}' saw {items:.0f} of {count} messages")
    return Result(result["work"]["per_second"], 1e6 * result["broker"]["cpu_s"] / count, items / calls)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_seconds(parser)
    add_payload(parser)
    parser.add_argument("--max-extra-us", type=float, default=10, help="CPU time that a hook may add per message (default 10)")
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    require_programs(options, "ternmq", "ternbench")
    print(f"QoS 1, {options.payload} B; runs of {options.seconds:g} s; service on a Unix socket.\n")
    print_header("case", "messages per s", "broker CPU per message, µs", "extra, µs", "messages per call")
    costs = []
    for name, topics, action in CASES:
        result = measure_case(options, topics, action)
        costs.append(result.cpu_us)
        print_row(name, f"{result.per_second:,.0f}", f"{result.cpu_us:.2f}", f"{result.cpu_us - costs[0]:.2f}",
                  f"{result.batch:.0f}")
    if max(costs) - costs[0] > options.max_extra_us:
        raise RunFailed(f"{TARGET_MISSED}a hook added more than {options.max_extra_us:g} µs per message")
    return 0
