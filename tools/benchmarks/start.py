"""Starts ternmq on a data directory and prints the time until /readyz returns 200, the CPU time and the memory used.

    tools/bench start FOLDER [--fill 1000000 5] [--clients N] [--kill] [--set KEY=VALUE]...

Then --clients of the sessions created by shard_start_bench reconnect, receive their messages in order and disconnect
without acknowledging, so the next run sees the same data. The broker then shuts down cleanly, or is killed with --kill.
Exit code 1 if a client did not receive its queued messages.
"""

import argparse
import time

from raw_client import RawClient  # type: ignore[import]
from support.broker_process import BrokerProcess  # type: ignore[import]

from .harness.nodes import Node, run_broker
from .harness.options import add_data_dir, add_programs, prepare_data_dir, require_programs
from .harness.report import print_header, print_row

DEADLINE_S = 600


def print_usage(broker: Node, start: float, phase: str) -> None:
    print_row(phase, f"{time.monotonic() - start:.1f}", f"{broker.cpu_seconds():.1f}", f"{broker.rss_bytes() >> 20:,}",
              f"{broker.peak_rss_bytes() >> 20:,}")


def resume_session(broker: Node, number: int) -> bool:
    """True if the client received its messages in order."""
    client = RawClient(broker.port, version=4, client_id=f"device-{number}", clean=False)
    received = [int(client.expect_publish().payload.split()[0]) for _ in range(5 if client.connack.session_present else 0)]
    client.disconnect()
    return received == [0, 1, 2, 3, 4]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_data_dir(parser)
    parser.add_argument("--clients", type=int, default=1000, help="sessions that reconnect (default 1000)")
    parser.add_argument("--kill", action="store_true", help="stop the broker with kill -9")
    add_programs(parser, "ternmq")


def run(options: argparse.Namespace) -> int:
    require_programs(options, "ternmq")
    broker = BrokerProcess(prepare_data_dir(options), data_dir=options.folder, program=options.ternmq)
    print_header("phase", "s", "CPU so far, s", "memory, MiB", "peak, MiB")
    start = time.monotonic()
    with run_broker(broker, DEADLINE_S):
        print_usage(broker, start, "Start until ready")
        start = time.monotonic()
        served = sum(resume_session(broker, number) for number in range(options.clients))
        print_usage(broker, start, f"{served:,} of {options.clients:,} clients resume and read, one at a time")
        if not options.kill:
            print_row("Shutdown", f"{broker.stop(deadline_s=DEADLINE_S):.1f}", "", "", "")
    return 0 if served == options.clients else 1
