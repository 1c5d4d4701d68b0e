"""A reconnect storm: a fleet of clients is connected to a cluster, all nodes are killed with -9 and started again, and the
fleet reconnects. Prints how long that takes, as a row of a Markdown table.

    tools/bench storm [--clients N] [--ephemeral] [--set KEY=VALUE]... [--logs FOLDER]

Each client has its own subscription and, unless --ephemeral, a durable session that must survive. Clients retry like
`ternbench reconnect`, with a 30 s timeout per attempt. There are three nodes, or more if the open files limit requires it,
and one ternbench per node, all on this machine. At the end all clients disconnect at once. $TERNMQ names another broker.
Exit code 1 if a client does not reconnect or a session is lost.
"""

import argparse
import contextlib
import json
import os
import re
import resource
import shutil
import signal
import time
from typing import Any

from support.broker_process import wait_for  # type: ignore[import]
from support.cluster import Cluster  # type: ignore[import]
from support.programs import Program  # type: ignore[import]

from .harness.errors import RunFailed, print_failures
from .harness.nodes import INITIAL_NODES, Node, measure_peak, sum_metric
from .harness.options import add_programs, add_settings, require_programs
from .harness.report import print_header, print_row

OTHER_FILES = 1500  # of a node: its peers, its tables, and its reserve
DEADLINE_S = 600


def await_progress(fleets: list[Any], pattern: str) -> None:
    """Waits until the latest progress line of each ternbench matches."""
    def matches(fleet: Any) -> object:
        if fleet.process.poll() is not None:
            raise RunFailed(f"ternbench exited: {json.loads(fleet.output)['errors'] if fleet.output else fleet.errors.decode()}")
        return re.search(pattern, bytes(fleet.errors[-200:]).decode().rstrip().rpartition("\n")[2])

    wait_for(lambda: all(map(matches, fleets)), f"every ternbench to print {pattern!r}", DEADLINE_S, poll_s=0.2)


def measure_storm(options: argparse.Namespace, nodes: list[Node], stack: contextlib.ExitStack) -> tuple[list[object], list[str]]:
    """Returns the cells of the row, and ternbench's errors."""
    fleets = [stack.enter_context(Program(
        [options.ternbench, "reconnect", "-H", f"127.0.0.1:{node.port}", "--subscribe", "--warmup", "0", "--stall", "30",
         "-c", str(len(range(number, options.clients, len(nodes)))), *([] if options.ephemeral else ["--durable"]),
         "--json", "-", "--setup-timeout", str(DEADLINE_S), "--seconds", str(2 * DEADLINE_S)]))
        for number, node in enumerate(nodes)]
    await_progress(fleets, "measuring")

    start = time.monotonic()
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start_again()
    await_progress(fleets, r" ([1-9]\d*) lost  \1 back")
    cpu_s, peak = sum(node.cpu_seconds() for node in nodes), measure_peak(nodes)
    took_s, lost = time.monotonic() - start, sum_metric(nodes, "ternmq_leases_lost_total")

    for fleet in fleets:
        fleet.kill(signal.SIGINT)
    for fleet in fleets:
        fleet.wait_exit(DEADLINE_S)
    results = [json.loads(fleet.output) for fleet in fleets]
    cells = [f"{options.clients:,} {'without' if options.ephemeral else 'with'} sessions", len(nodes), f"{took_s:.0f}",
             f"{sum(result['requests'] for result in results):,}", f"{cpu_s:.0f}", peak >> 20,
             f"{lost} / {sum_metric(nodes, 'ternmq_leases_lost_total') - lost}"]
    # The sessions are removed with the nodes, whether ternbench could delete them or not.
    return cells, [error for result in results for error in result["errors"] if "delet" not in error]


def save_logs(nodes: list[Node], folder: str) -> None:
    os.makedirs(folder, exist_ok=True)
    for node in nodes:
        shutil.copy(node.log_path, os.path.join(folder, f"{node.settings['node.name']}.log"))


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--clients", type=int, default=200_000, help="default: 200000")
    parser.add_argument("--ephemeral", action="store_true", help="use clean sessions and resubscribe")
    parser.add_argument("--logs", metavar="FOLDER", help="save the nodes' logs in this directory")
    add_settings(parser)
    add_programs(parser, "ternbench")


def run(options: argparse.Namespace) -> int:
    require_programs(options, "ternbench")
    clients_per_node = resource.getrlimit(resource.RLIMIT_NOFILE)[1] - OTHER_FILES
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(INITIAL_NODES, {"node.threads": 0, **dict(options.set)}))
        if options.logs:
            stack.callback(save_logs, cluster.nodes, options.logs)
        while len(cluster) * clients_per_node < options.clients:
            cluster.join()
        cells, errors = measure_storm(options, cluster.nodes, stack)
    print_header("clients", "nodes", "back after, s", "reconnects", "CPU of all nodes, s", "largest node, MiB",
                 "leases lost while clients connect / disconnect")
    print_row(*cells)
    return print_failures(errors)
