"""Rewrites the generated sections and the charts of performance.md, and the figures that other pages quote from its tables.

A section lies between `<!-- NAME: written by tools/bench all -->` and `<!-- end -->`, and a quoted figure between
`<!--KEY-->` and `<!--/-->`. A figure must not begin a line, where Markdown would start an HTML block.
"""

import itertools
import math
import re
from pathlib import Path
from typing import Callable, NamedTuple

from .chart import draw_bars
from .errors import RunFailed

PAGE = "deploy/docs/performance.md"
QUOTING_PAGES = ("README.md", "deploy/docs/sizing.md")
NOT_MEASURED = "Not measured."
QUOTE = re.compile(r"<!--([\w.]+)-->[^<\n]*<!--/-->")

# Of the section "messages": by file name, the title and the column.
CHARTS = {"performance-rate.svg": ("Deliveries per second (more is better)", "per s"),
          "performance-cpu.svg": ("CPU time per delivery, in microseconds (less is better)", "CPU")}
CHART_CASES = ("QoS 0", "QoS 1", "Durable QoS 1", "Durable QoS 2")
CHART_SETUPS = ("Mosquitto", "one node", "three nodes")


class Figure(NamedTuple):
    section: str
    row: str  # its first cell
    column: str
    unit: str = ""
    convert: Callable[[float], float] = float


def to_thousands(value: float) -> float:
    return value / 1000


def calculate_capacity(busiest_share: float) -> Figure:
    return Figure("messages", "Durable QoS 1", "three nodes CPU", "", lambda us: 1e6 / us / busiest_share)


FIGURES = {
    **{f"{key}{nodes}": Figure(section, row, f"{setup} {column}", "µs" if column == "CPU" else "")
       for nodes, setup in ((1, "one node"), (3, "three nodes"))
       for key, section, row, column in (
           ("qos0.rate", "messages", "QoS 0", "per s"), ("qos1.rate", "messages", "QoS 1", "per s"),
           ("durable.rate", "messages", "Durable QoS 1", "per s"),
           ("qos0.cpu", "messages", "QoS 0", "CPU"), ("durable.cpu", "messages", "Durable QoS 1", "CPU"),
           ("fleet.qos0.cpu", "fleet", "QoS 0", "CPU"), ("fleet.durable.cpu", "fleet", "Durable QoS 1", "CPU"))},
    "connect.tcp": Figure("connect", "CONNECT + close", "ternmq: CPU µs", "µs"),
    "connect.p256": Figure("connect", "TLS: CONNECT + close", "ternmq: CPU µs", "µs"),
    "connect.rsa": Figure("connect", "TLS with RSA 2048: CONNECT + close", "ternmq: CPU µs", "µs"),
    "idle.tcp": Figure("idle", "15000 idle connections", "ternmq", "KB", to_thousands),
    "idle.tls": Figure("idle", "TLS: 4000 idle connections", "ternmq", "KB", to_thousands),
    "memory.session": Figure("memory", "Durable session with one subscription", "bytes", "KB", to_thousands),
    "memory.subscription": Figure("memory", "Further durable subscription", "bytes", "KB", to_thousands),
    "memory.retained": Figure("memory", "Retained message of 64 B", "bytes", "KB", to_thousands),
    "memory.node": Figure("memory", "Empty node", "bytes", "MB", lambda size: size / 1e6),
    "failover.publish": Figure("failover", "kill -9", "PUBACK, median", "s"),
    "failover.session": Figure("failover", "kill -9", "session, median", "s"),
    "failover.hang": Figure("failover", "SIGSTOP", "PUBACK, median", "s"),
    "capacity.3": calculate_capacity(1 / 3),
    "capacity.16": calculate_capacity(1 / 16),
    "capacity.20": calculate_capacity(1 / 20),
}


def split_tables(text: str) -> list[list[str]]:
    """The lines of each Markdown table that has a row. All other lines are skipped, also between rows."""
    lines = [line for line in text.splitlines() if line.startswith("|") and line.endswith("|")]
    starts = [number - 1 for number, line in enumerate(lines) if line.startswith("|---")]
    return [lines[start:end] for start, end in itertools.pairwise([*starts, len(lines)]) if end - start > 2]


def split_cells(line: str) -> list[str]:
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def extract_tables(output: str) -> str:
    """Omits the table of targets and verdicts."""
    return "\n\n".join("\n".join(table) for table in split_tables(output) if "target" not in split_cells(table[0]))


def find_section(page: str, name: str) -> re.Match[str]:
    """Group 1 is the content."""
    section = re.search(rf"^<!-- {name}: [^\n]*-->\n(.*?)^<!-- end -->", page, re.MULTILINE | re.DOTALL)
    if not section:
        raise RunFailed(f"{PAGE} has no section {name}")
    return section


def read_cell(page: str, figure: Figure) -> str:
    for table in split_tables(find_section(page, figure.section)[1]):
        header, _, *rows = map(split_cells, table)
        for row in rows:
            if row[0] == figure.row:
                return dict(zip(header, row)).get(figure.column, "")
    return ""


def read_number(page: str, figure: Figure) -> float:
    """Returns 0 if it was not measured."""
    cell = read_cell(page, figure).replace(",", "")
    return float(cell) if re.fullmatch(r"\d+(\.\d+)?", cell) else 0


def format_figure(page: str, figure: Figure) -> str:
    """Rounds to two significant digits."""
    number = read_number(page, figure)
    if not number:
        return "(not measured)"
    value = float(f"{figure.convert(number):.2g}")
    return f"{value:,.{max(0, 1 - math.floor(math.log10(value)))}f} {figure.unit}".strip()


def quote_figures(text: str, page: str) -> str:
    return QUOTE.sub(lambda quote: f"<!--{quote[1]}-->{format_figure(page, FIGURES[quote[1]])}<!--/-->", text)


def draw_charts(page: str) -> dict[str, str]:
    """Returns the SVG text by path."""
    return {f"deploy/docs/{name}": draw_bars(title, {
        case: {setup: read_number(page, Figure("messages", case, f"{setup} {column}")) for setup in CHART_SETUPS}
        for case in CHART_CASES}) for name, (title, column) in CHARTS.items()}


def write_sections(top: Path, sections: dict[str, str]) -> None:
    page = (top / PAGE).read_text()
    for name, content in sections.items():
        start, end = find_section(page, name).span(1)
        page = f"{page[:start]}\n{content}\n\n{page[end:]}"
    (top / PAGE).write_text(page)
    for path, chart in draw_charts(page).items():
        (top / path).write_text(chart)
    for path in QUOTING_PAGES:
        (top / path).write_text(quote_figures((top / path).read_text(), page))
