"""Markdown tables, and the table of figures and targets that a benchmark with several parts prints."""

import dataclasses
import signal
import time
import traceback
from types import FrameType
from typing import Callable, Iterable

from .errors import RUN_ERRORS, RunFailed, log


def format_number(value: float, digits: int = 3) -> str:
    """Rounds to this many significant digits."""
    return f"{float(f'{value:.{digits}g}'):,.12g}"


def print_row(*cells: object) -> None:
    print("| " + " | ".join(str(cell).replace("|", "\\|") for cell in cells) + " |", flush=True)


def print_header(*columns: str, left: int = 1) -> None:
    """The first `left` columns are aligned left, and the others right."""
    print_row(*columns)
    print("|---" * left + "|---:" * (len(columns) - left) + "|", flush=True)


@dataclasses.dataclass(frozen=True)
class Row:
    figure: str
    measured: str
    target: str = ""
    met: bool = True


Report = Callable[[Row], None]
Part = tuple[str, int, Callable[[Report], None]]  # name, time limit in seconds, measurement


def at_most(figure: str, value: float, limit: float, unit: str = "", digits: int = 0) -> Row:
    target = f"at most {round(limit, 2):,g} {unit}".strip() if limit else "0"
    return Row(figure, f"{value:z,.{digits}f} {unit}".strip(), target, value <= limit)


def all_of(figure: str, count: int, expected: int) -> Row:
    return Row(figure, f"{count:,}", f"{expected:,}", count == expected)


def duration(figure: str, seconds: float) -> Row:
    return Row(figure, f"{seconds:,.1f} s")


def run_part(name: str, deadline_s: int, measure: Callable[[Report], None]) -> bool:
    """Prints each row as soon as it is known. True if all targets are met."""
    start = time.monotonic()

    def abort(number: int, frame: FrameType | None) -> None:
        raise RunFailed(f"not finished within {deadline_s} s; --deadline allows more")

    rows = []

    def report(row: Row) -> None:
        rows.append(row)
        print_row(name, row.figure, row.measured, row.target, "" if not row.target else "ok" if row.met else "MISSED")

    signal.signal(signal.SIGALRM, abort)
    signal.alarm(deadline_s)
    try:
        measure(report)
    except Exception as error:
        if not isinstance(error, RUN_ERRORS):
            traceback.print_exc()
        report(Row("runs to its end", (str(error) or repr(error)).splitlines()[0], "yes", False))
    finally:
        signal.alarm(0)
    log(f"{name} took {time.monotonic() - start:.0f} s")
    return all(row.met for row in rows)


def run_parts(parts: Iterable[Part]) -> int:
    """A part that fails or hangs does not stop the others. Returns the exit code."""
    print("| part | figure | measured | target | |\n|---|---|---:|---:|---|", flush=True)
    return 0 if all([run_part(*part) for part in parts]) else 1
