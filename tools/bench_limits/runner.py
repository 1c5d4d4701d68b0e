"""Runs the parts of a benchmark so that one that fails or hangs does not stop the others."""

import resource
import signal
import sys
import time
import traceback
from types import FrameType
from typing import Callable

from .harness import RunFailed
from .report import Report, Row


def begin_table() -> None:
    """Also prepares this process for starting nodes."""
    _, open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files, open_files))
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))  # unwinds, which removes the nodes
    print("| part | figure | measured | target | |\n|---|---|---:|---:|---|", flush=True)


def run_part(name: str, deadline_s: int, measure: Callable[[Report], None]) -> bool:
    """Prints each row as soon as it is known. True if all targets are met."""
    start = time.monotonic()

    def abort(number: int, frame: FrameType | None) -> None:
        raise RunFailed(f"not finished within {deadline_s} s; --deadline allows more")

    rows = []

    def report(row: Row) -> None:
        rows.append(row)
        print(row.format(name), flush=True)

    signal.signal(signal.SIGALRM, abort)
    signal.alarm(deadline_s)
    try:
        measure(report)
    except Exception as error:
        if not isinstance(error, (RunFailed, OSError, AssertionError)):  # the test helpers report timeouts as AssertionError
            traceback.print_exc()
        report(Row("runs to its end", (str(error) or repr(error)).splitlines()[0], "yes", False))
    finally:
        signal.alarm(0)
    print(f"{name} took {time.monotonic() - start:.0f} s", file=sys.stderr)
    return all(row.met for row in rows)
