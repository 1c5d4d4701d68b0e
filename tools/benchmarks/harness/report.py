"""Markdown tables. A benchmark with several parts prints its figures and targets, then its tables for performance.md."""

import dataclasses
import re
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
    cells: dict[str, str] | None = None  # on the page, by column; None: in the table `what | measured`; empty: not on the page

    def with_cells(self, cells: dict[str, str]) -> "Row":
        return dataclasses.replace(self, cells=cells)


Report = Callable[[Row], None]
Part = tuple[str, int, Callable[[Report], None]]  # name, time limit in seconds, measurement


def at_most(figure: str, value: float, limit: float, unit: str = "", digits: int = 0) -> Row:
    target = f"at most {round(limit, 2):,g} {unit}".strip() if limit else "0"
    return Row(figure, f"{value:z,.{digits}f} {unit}".strip(), target, value <= limit)


def all_of(figure: str, count: int, expected: int) -> Row:
    return Row(figure, f"{count:,}", f"{expected:,}", count == expected)


def duration(figure: str, seconds: float) -> Row:
    return Row(figure, f"{seconds:,.1f} s")


def round_cell(cell: str) -> str:
    return re.sub(r"^-?\d[\d,]*(\.\d+)?(?= |$)", lambda number: format_number(float(number[0].replace(",", ""))), cell)


def print_page_tables(rows: Iterable[Row]) -> None:
    """One table for each set of columns. Omits the rows that only verify a run: they have exactly their target."""
    tables: dict[tuple[str, ...], list[Iterable[str]]] = {}
    for row in rows:
        cells = {"what": row.figure, "measured": row.measured} if row.cells is None else row.cells
        if cells and row.measured != row.target:
            tables.setdefault(tuple(cells), []).append(cells.values())
    for columns, lines in tables.items():
        print()
        print_header(*columns)
        for label, *values in lines:
            print_row(label, *map(round_cell, values))


def run_part(name: str, deadline_s: int, measure: Callable[[Report], None], rows: list[Row]) -> None:
    """Prints each row as soon as it is known, and adds it to `rows`."""
    start = time.monotonic()

    def abort(number: int, frame: FrameType | None) -> None:
        raise RunFailed(f"not finished within {deadline_s} s; --deadline allows more")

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
        reason = (str(error) or repr(error)).splitlines()[0]
        report(Row("runs to its end", reason, "yes", False, {"not measured": name, "reason": reason}))
    finally:
        signal.alarm(0)
    log(f"{name} took {time.monotonic() - start:.0f} s")


def run_parts(parts: Iterable[Part], is_on_page: bool = False) -> int:
    """A part that fails or hangs does not stop the others. Returns the exit code."""
    print("| part | figure | measured | target | |\n|---|---|---:|---:|---|", flush=True)
    rows: list[Row] = []
    try:
        for part in parts:
            run_part(*part, rows)
    finally:  # A run that is stopped keeps its rows.
        if is_on_page:
            print_page_tables(rows)
    return 0 if all(row.met for row in rows) else 1
