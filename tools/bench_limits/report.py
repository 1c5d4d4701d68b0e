"""Rows of the result table."""

import dataclasses
from typing import Callable


@dataclasses.dataclass(frozen=True)
class Row:
    figure: str
    measured: str
    target: str = ""
    met: bool = True

    def format(self, part: str) -> str:
        verdict = "" if not self.target else "ok" if self.met else "MISSED"
        cells = (part, self.figure, self.measured, self.target, verdict)
        return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"


Report = Callable[[Row], None]


def at_most(figure: str, value: float, limit: float, unit: str = "", digits: int = 0) -> Row:
    target = f"at most {round(limit, 2):,g} {unit}".strip() if limit else "0"
    return Row(figure, f"{value:,.{digits}f} {unit}".strip(), target, value <= limit)


def all_of(figure: str, count: int, expected: int) -> Row:
    return Row(figure, f"{count:,}", f"{expected:,}", count == expected)


def duration(figure: str, seconds: float) -> Row:
    return Row(figure, f"{seconds:,.1f} s")
