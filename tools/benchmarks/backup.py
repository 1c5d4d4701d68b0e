"""Measures backup and restore: duration, memory and CPU time of the broker and of ternctl, and the latency between two
clients meanwhile (QoS 1, 50 messages per second). Prints a Markdown table, and the details and the time of a /metrics scrape
to stderr.

    tools/bench backup FOLDER [--fill 100000 10] [--retained N] [--set KEY=VALUE]...

The broker uses FOLDER as its data directory, and the retained messages are added to it. The restore goes into a new node.
"""

import argparse
import json
import os
import resource
import subprocess
import tempfile
import time
from typing import IO

from attack_test import Pair  # type: ignore[import]
from support.broker_process import BrokerProcess  # type: ignore[import]

from .harness.errors import RunFailed, log
from .harness.nodes import Node, run_broker
from .harness.options import add_data_dir, add_programs, prepare_data_dir, require_programs
from .harness.report import print_header, print_row

DEADLINE_S = 600
QUIET_S = 5
SCRAPES = 50


def run_ternctl(program: str, broker: Node, *arguments: str, stdin: IO[str] | None = None) -> tuple[str, resource.struct_rusage]:
    """Returns its output and its resource usage."""
    process = subprocess.Popen([program, "--endpoint", f"127.0.0.1:{broker.admin_port}", *arguments], stdin=stdin,
                               stdout=subprocess.PIPE, text=True)
    assert process.stdout
    output = process.stdout.read().strip()
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise RunFailed(f"ternctl {arguments[0]} exited with code {process.returncode}")
    return output, usage


def import_retained(ternctl: str, broker: Node, count: int) -> None:
    with tempfile.TemporaryFile("w+") as lines:
        for number in range(count):
            message = {"topic": f"kept/{number % 1000}/{number}", "payload": "eHh4" * 16, "qos": 1}
            print(json.dumps({"retained": message}), file=lines)
        lines.seek(0)
        log(run_ternctl(ternctl, broker, "import", "-", stdin=lines)[0])


def measure_scrape(broker: Node) -> None:
    times = []
    for _ in range(SCRAPES):
        start = time.monotonic()
        broker.metrics()
        times.append((time.monotonic() - start) * 1000)
    times.sort()
    log(f"a scrape of /metrics: {times[SCRAPES // 2]:.1f} ms, at most {times[-1]:.1f} ms")


def measure_command(ternctl: str, broker: Node, command: str, file: str) -> None:
    """Runs ternctl while a pair of clients exchanges messages."""
    pair = Pair(broker.port)
    try:
        time.sleep(QUIET_S)
        before = pair.mark()
        broker.reset_peak_rss()
        before_rss, before_cpu, start = broker.rss_bytes(), broker.cpu_seconds(), time.monotonic()
        output, usage = run_ternctl(ternctl, broker, command, file)
        took_s = time.monotonic() - start
        during = pair.mark()
        pair.stop()
    except BaseException:
        pair.kill()
        raise
    log(f"{output}\n  ternctl: {usage.ru_utime + usage.ru_stime:.1f} s of CPU, at most {usage.ru_maxrss >> 10} MiB\n"
        f"  broker: {before_rss >> 20} MiB before, at most {broker.peak_rss_bytes() >> 20} MiB")
    print_row(f"{command}, {os.path.getsize(file) >> 20} MiB", f"{took_s:.1f}", f"{broker.cpu_seconds() - before_cpu:.1f}",
              *(f"{latency[0]:.1f} / {latency[1]:.1f}" for latency in (before, during)))


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_data_dir(parser)
    parser.add_argument("--retained", type=int, default=100_000, help="retained messages to add (default 100000)")
    add_programs(parser, "ternmq", "ternctl")


def run(options: argparse.Namespace) -> int:
    require_programs(options, "ternmq", "ternctl")
    settings = prepare_data_dir(options)
    print_header("command", "s", "broker CPU, s", "latency before, ms", "latency during, ms")
    with tempfile.TemporaryDirectory() as folder, BrokerProcess(settings, program=options.ternmq) as target:
        file = os.path.join(folder, "backup")
        with run_broker(BrokerProcess(settings, data_dir=options.folder, program=options.ternmq), DEADLINE_S) as source:
            import_retained(options.ternctl, source, options.retained)
            measure_scrape(source)
            measure_command(options.ternctl, source, "backup", file)
        measure_command(options.ternctl, target, "restore", file)
        measure_scrape(target)
    return 0
