"""Measures and rewrites the tables and charts of deploy/docs/performance.md, and the figures that README.md and sizing.md quote.

    tools/bench all [--only NAME...]

It needs an idle machine, Mosquitto, nats-server, and ternmq, ternctl, ternbench and shard_start_bench in build/release.
Each run is a process of its own. Beyond its estimate it may use half of the spare --minutes, so a run that hangs leaves the
later ones their time. A failed run keeps the rows that it has printed; without any, its table says "Not measured".
With --only, the other tables stay. Targets and verdicts are left out of the page; all output is kept in build/bench/.
Exit code: 0 all passed, 1 a run failed or missed a target, 2 usage error.
"""

import argparse
import contextlib
import os
import platform
import re
import signal
import subprocess
import tempfile
import textwrap
import time
from pathlib import Path
from typing import NamedTuple

from support.broker_process import die_with_parent  # type: ignore[import]

from .harness.errors import TARGET_MISSED, UsageError, log
from .harness.options import BIN, MOSQUITTO, TOP, is_program, require_mosquitto
from .harness.page import NOT_MEASURED, PAGE, extract_tables, find_section, write_sections
from .harness.report import print_header, print_row

STOP_S = 3  # from SIGTERM to SIGKILL
CLEANUP_S = 10  # kept free for stopping the last run and deleting its files
OVERRUN_MAX = 10  # times the estimate


class Run(NamedTuple):
    arguments: str  # of tools/bench; FOLDER is a new directory
    estimate_s: int  # on two idle cores


# By section of the page.
RUNS = {
    "messages": Run("messages --seconds 2 --repetitions 3", 130),
    "fleet": Run("messages --fleet 3000 --seconds 2 --repetitions 3", 77),
    "connect": Run("compare --only connect --skip wss --skip tls12 --seconds 0.85 --warmup 0.2 --repetitions 3", 45),
    "hook": Run("hook --seconds 5", 30),
    "bridge-ternmq": Run("bridge --remote ternmq --mqtt 5.0 --seconds 3", 17),
    "bridge-mosquitto": Run("bridge --remote mosquitto --mqtt 5.0 --seconds 3", 17),
    "search": Run("search --nodes 3 --sessions 100000 --seconds 3", 56),
    "idle": Run("compare --only idle --skip wss --repetitions 1", 45),
    "memory": Run("memory --count 100000", 50),
    "failover": Run("failover --sessions 100000 --kills 3 --hangs 2", 78),
    "storm": Run("storm --clients 50000", 30),
    "backup": Run("backup FOLDER --fill 100000 10 --retained 10000", 80),
    "start": Run("start FOLDER --fill 500000 5", 35),
    "streams": Run("streams", 350),
    "tenants": Run("tenants --only inside many noisy create delete", 125),
}
# These others do not fit into the default time limit, and run only with --only.
EXTRA_RUNS = {
    "share": Run("scale --only share", 220),
    "sinks": Run("sinks", 200),
}
KNOWN_RUNS = {**RUNS, **EXTRA_RUNS}


class Outcome(NamedTuple):
    code: int | None  # None: stopped at the deadline
    output: str
    errors: str


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--only", nargs="+", choices=KNOWN_RUNS, metavar="NAME",
                        help=f"runs to make: those of --list, or {', '.join(EXTRA_RUNS)}")
    parser.add_argument("--list", action="store_true", help="list the runs with their estimated durations, and exit")
    parser.add_argument("--minutes", type=float, default=24, help="time limit of all runs together (default 24)")


def require_build(names: list[str]) -> None:
    require_mosquitto()
    fills = any("--fill" in KNOWN_RUNS[name].arguments for name in names)
    targets = ["ternmq", "ternctl", "ternbench", *(["shard_start_bench"] if fills else [])]
    if missing := [target for target in targets if not is_program(str(BIN / target))]:
        raise UsageError(f"programs are missing; run: cmake --build --preset release --target {' '.join(missing)}")


def describe_setup() -> str:
    """The commit is that of the measured program, whatever has been checked out since."""
    ternmq, mosquitto = (subprocess.run(command, capture_output=True, text=True, check=False).stdout.partition("\n")[0]
                         for command in ([str(BIN / "ternmq"), "--version"], [str(MOSQUITTO), "-h"]))
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / (1 << 30)
    kernel = platform.release().partition("-")[0]
    return (f"{ternmq} and {mosquitto}, on {time.strftime('%Y-%m-%d', time.gmtime())}, with {len(os.sched_getaffinity(0))} CPUs "
            f"({model[1] if model else platform.machine()}), {memory_gib:.0f} GiB and Linux {kernel}")


def run_command(command: list[str], deadline_s: float) -> Outcome:
    """Leaves no file and no process: children are in the command's process group, or die with their parent."""
    with (tempfile.TemporaryDirectory(prefix="ternmq-bench-", ignore_cleanup_errors=True) as folder,
          tempfile.TemporaryFile("w+", errors="replace") as output, tempfile.TemporaryFile("w+", errors="replace") as errors):
        os.chmod(folder, 0o711)  # Under root, PostgreSQL runs as another user.
        # Some benchmarks take the broker from $TERNMQ, and the page must be of one program.
        process = subprocess.Popen([f"{folder}/data" if word == "FOLDER" else word for word in command], cwd=TOP,
                                   env={**os.environ, "TERNMQ": str(BIN / "ternmq"), "TMPDIR": folder}, stdin=subprocess.DEVNULL,
                                   stdout=output, stderr=errors, start_new_session=True, preexec_fn=die_with_parent)
        code = None
        try:
            with contextlib.suppress(subprocess.TimeoutExpired):
                code = process.wait(deadline_s)
        finally:
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(STOP_S)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        output.seek(0)
        errors.seek(0)
        return Outcome(code, output.read(), errors.read())


def describe_problem(outcome: Outcome) -> str:
    if outcome.code == 0:
        return ""
    if missed := re.search(f"{TARGET_MISSED}.*", outcome.errors):
        return missed[0]
    return "The run reached its deadline" if outcome.code is None else "The run failed"


def format_section(name: str, tables: str = "", *notes: str) -> str:
    parts = [f"    tools/bench {KNOWN_RUNS[name].arguments}", tables or NOT_MEASURED, *(f"{note}." for note in notes if note)]
    return "\n\n".join(parts)


def run(options: argparse.Namespace) -> int:
    names = [name for name in KNOWN_RUNS if name in (options.only or RUNS)]
    estimates = [KNOWN_RUNS[name].estimate_s for name in names]
    if options.list:
        for name in names:
            print(f"{name:16} {KNOWN_RUNS[name].estimate_s:4} s  tools/bench {KNOWN_RUNS[name].arguments}")
        print(f"{'in all':16} {sum(estimates):4} s  of at most {options.minutes * 60:.0f} s")
        return 0
    if not options.minutes * 60 >= sum(estimates) + CLEANUP_S:
        raise UsageError(f"these runs take about {sum(estimates)} s; raise --minutes, or select fewer with --only")
    require_build(names)
    start, setup = time.monotonic(), describe_setup()
    report = TOP / f"build/bench/{time.strftime('%Y-%m-%dT%H%M%S', time.gmtime())}.md"
    report.parent.mkdir(parents=True, exist_ok=True)

    def record(text: str) -> None:
        with report.open("a") as file:
            print(text, file=file)

    def update_page(sections: dict[str, str]) -> None:
        stamp = f"Measured: {setup}, in {(time.monotonic() - start) / 60:.1f} minutes."
        write_sections(TOP, sections if options.only else {**sections, "run": stamp})

    record(f"# TernMQ benchmarks\n\n{setup}; load average {os.getloadavg()[0]:.2f} at the start.")
    update_page({name: format_section(name) for name in names})  # an interrupted run must leave no old figure
    print_header("run", "result", "s", "estimate, s", "deadline, s", left=2)
    failed = []
    for number, name in enumerate(names):
        begin = time.monotonic()
        left_s = start + options.minutes * 60 - CLEANUP_S - begin
        deadline_s = min(left_s, OVERRUN_MAX * estimates[number], estimates[number] + (left_s - sum(estimates[number:])) / 2)
        outcome = run_command(["tools/bench", *KNOWN_RUNS[name].arguments.split()], deadline_s)
        took_s, problem = time.monotonic() - begin, describe_problem(outcome)
        record(f"\n## tools/bench {KNOWN_RUNS[name].arguments}\n\n{problem or 'Passed'}; {took_s:.0f} s.\n\n{outcome.output}\n"
               + textwrap.indent(outcome.errors, "    "))
        is_other_setup = options.only and setup not in find_section((TOP / PAGE).read_text(), "run")[1]
        update_page({name: format_section(name, extract_tables(outcome.output), "" if TARGET_MISSED in problem else problem,
                                          f"This table is of {setup}" if is_other_setup else "")})
        print_row(name, problem or "ok", f"{took_s:.0f}", estimates[number], f"{deadline_s:.0f}")
        if problem:
            failed.append(name)
    log(f"The full output is in {report}." + (f" To repeat: tools/bench all --only {' '.join(failed)}" if failed else ""))
    return 1 if failed else 0
