"""Runs the benchmarks with the fixed options of deploy/docs/performance.md, and prints one Markdown report.

    tools/bench all > report.md

It needs an idle machine, a release build in build/release, and hours. Each run is a process of its own; after one that fails
or takes more than two hours, the next starts. Progress and errors go to stderr.
Exit code: 0 all passed, 1 a run failed or missed a target, 2 usage error.
"""

import argparse
import os
import platform
import re
import shlex
import subprocess
import tempfile
import textwrap
import time
from pathlib import Path

from . import BENCHMARKS
from .harness.errors import log
from .harness.options import BIN, TOP, require_programs
from .harness.report import print_header, print_row

DEADLINE_S = 7200


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--only", nargs="+", choices=BENCHMARKS, default=list(BENCHMARKS), metavar="NAME",
                        help="benchmarks to run (default: all)")
    parser.add_argument("--list", action="store_true", help="list the runs and exit")
    parser.add_argument("--old", metavar="PROGRAM", help="the older ternmq for scale (default: tools/build-old builds it)")
    parser.add_argument("--rabbitmq", metavar="PROGRAM", help="rabbitmq-server (default: from PATH or Debian's location)")


def describe_commit() -> str:
    try:
        return subprocess.check_output(["git", "describe", "--always", "--dirty", "--exclude=*"], cwd=TOP, text=True).strip()
    except (OSError, subprocess.CalledProcessError):
        return "unknown"


def describe_machine() -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / (1 << 30)
    return (f"{len(os.sched_getaffinity(0))} CPUs ({model[1] if model else platform.machine()}), {memory_gib:.0f} GiB, "
            f"Linux {platform.release()}; load average {os.getloadavg()[0]:.2f} at the start")


def format_command(name: str, template: str, folder: str, options: argparse.Namespace) -> list[str]:
    passed_on = {flag: shlex.join([f"--{flag}", path]) if (path := getattr(options, flag)) else ""
                 for flag in ("old", "rabbitmq")}
    return ["tools/bench", name, *shlex.split(template.format(folder=shlex.quote(folder), **passed_on))]


def run_command(command: list[str]) -> tuple[int, str]:
    """Returns the exit code and stdout."""
    # Some benchmarks take the broker from $TERNMQ, and the report must be of one program.
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        process = subprocess.Popen(command, cwd=TOP, stdout=output, env={**os.environ, "TERNMQ": str(BIN / "ternmq")})
        try:
            process.wait(DEADLINE_S)
        except subprocess.TimeoutExpired:
            log(f"not finished within {DEADLINE_S} s")
        finally:
            process.terminate()
            process.wait()
        output.seek(0)
        return process.returncode, output.read().strip()


def run(options: argparse.Namespace) -> int:
    require_programs(options, *(flag for flag in ("old", "rabbitmq") if getattr(options, flag)))
    runs = [(name, template) for name in options.only for template in BENCHMARKS[name][1:]]
    shown = [shlex.join(format_command(name, template, "FOLDER", options)) for name, template in runs]
    if options.list:
        print(*shown, sep="\n")
        return 0
    print(f"# TernMQ benchmarks\n\n- Commit: {describe_commit()}\n- Date: {time.strftime('%Y-%m-%d %H:%M UTC', time.gmtime())}\n"
          f"- Machine: {describe_machine()}", flush=True)
    outcomes = []
    for (name, template), title in zip(runs, shown):
        log(f"=== {title}")
        start = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="ternmq-bench-") as folder:
            code, text = run_command(format_command(name, template, f"{folder}/data", options))
        outcomes.append((title, code, time.monotonic() - start))
        print(f"\n## `{title}`\n\n{text if '|---' in text else textwrap.indent(text, '    ')}", flush=True)
        if code:
            print(f"\n**Failed or missed a target: exit code {code}.**", flush=True)
    print("\n## Summary\n")
    print_header("run", "result", "s", left=2)
    for title, code, seconds in outcomes:
        print_row(f"`{title}`", f"FAILED, exit code {code}" if code else "ok", f"{seconds:.0f}")
    return int(any(code for _, code, _ in outcomes))
