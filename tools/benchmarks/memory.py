"""Measures the memory of an empty node and of what it stores, and prints a Markdown table.

    tools/bench memory [--count 100000]

The empty node's figure is its resident set. The others are the growth of a new node's anonymous memory per item, after a
checkpoint. The storage buffers are small, because a sizing counts them separately. There are five times as many
subscriptions as sessions, and twice as many retained messages, so that fixed costs do not hide theirs.
Exit code: 0 passed, 1 a run failed, 2 usage error.
"""

import argparse
import contextlib
import time

from .harness.errors import UsageError
from .harness.nodes import Node, poll, run_cluster, sum_metric
from .harness.options import add_programs, require_programs
from .harness.report import format_number, print_header, print_row
from .harness.ternbench import create_sessions
from .harness.traffic import create_offline_sessions, open_client

SETTINGS = {"storage.checkpoint_interval": "1s", "storage.table_memory": "8MiB"}
SETTLE_S = 3  # for the allocator to return free pages
BATCH = 100


def add_sessions(options: argparse.Namespace, node: Node) -> int:
    return create_sessions(options.ternbench, [node], options.count)


def add_subscriptions(options: argparse.Namespace, node: Node) -> int:
    names = [f"device-{number}" for number in range(5 * options.count // BATCH)]
    create_offline_sessions([node], names, lambda name: [f"site/{name}/channel/{number}" for number in range(BATCH)])
    return len(names) * BATCH


def add_retained(options: argparse.Namespace, node: Node) -> int:
    devices: int = 2 * options.count // BATCH
    with contextlib.ExitStack() as stack:
        publisher = open_client(stack, node, "publisher").await_connack()
        for device in range(devices):
            for number in range(BATCH):
                publisher.send_publish(f"site/device-{device}/channel/{number}", bytes(64), retain=True)
            for _ in range(BATCH):
                publisher.await_puback()
    return devices * BATCH


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--count", type=int, default=100_000, help="sessions (default 100000)")
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    if options.count < BATCH:
        raise UsageError(f"--count must be at least {BATCH}")
    require_programs(options, "ternmq", "ternbench")
    print_header("item", "bytes")
    with run_cluster(options.ternmq, 1, {}) as (node,):
        time.sleep(SETTLE_S)
        print_row("Empty node", format_number(node.rss_bytes()))
    for title, add_items in (("Durable session with one subscription", add_sessions),
                             ("Further durable subscription", add_subscriptions), ("Retained message of 64 B", add_retained)):
        with run_cluster(options.ternmq, 1, SETTINGS) as (node,):
            time.sleep(SETTLE_S)
            before = node.anonymous_bytes()
            count = add_items(options, node)
            poll(lambda: not sum_metric([node], "ternmq_young_rows_bytes"), 5)
            time.sleep(SETTLE_S)
            print_row(title, format_number((node.anonymous_bytes() - before) / count))
    return 0
