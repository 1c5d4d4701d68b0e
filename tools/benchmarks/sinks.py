"""Measures sinks against their targets, and prints Markdown tables. It needs 4 minutes and 4 GB of disk.

    tools/bench sinks [--only PART...] [--scale 0.02]

  postgresql   Rate against psql's \\copy, with the default columns and with JSON fields; one bad record in 1,000
  http, kafka  Rate, and the broker's CPU time per record
  latency      From PUBACK to the row
  failover     From the kill of a partition's leader to the next row
  outage       Memory and PUBACK latency while PostgreSQL is away for 10 million messages

deploy/docs/performance.md describes the method. The targets apply to --scale 1.
Exit code: 0 passed, 1 a run failed or missed a target, 2 usage error.
"""

import argparse
import collections
import contextlib
import functools
import json
import statistics
import subprocess
import tempfile
import time
from typing import Any, Callable, Iterator

from support import postgresql  # type: ignore[import]
from support.broker_process import wait_for  # type: ignore[import]
from support.http_service import HttpService, accept  # type: ignore[import]
from support.kafka import MockKafka  # type: ignore[import]

from .harness.errors import TARGET_MISSED, RunFailed, UsageError
from .harness.nodes import MIB, Node, await_balance, call_api, run_cluster
from .harness.options import add_programs, require_programs
from .harness.report import Report, Row, all_of, at_most, format_number, run_parts
from .harness.ternbench import run_ternbench
from .harness.traffic import open_client
from .streams import APPEND, PAYLOAD_BYTES, SETTINGS, WINDOW, Cost, Options, await_tables, measure_cost, run_load, scale

DEADLINE_S = 400
DEFAULT_TABLE = "time timestamptz, topic text, client_id text, payload bytea"
JSON_TABLE = "time timestamptz, device text, n int, celsius float8, raw jsonb"
JSON_COLUMNS = {"time": "{time}", "device": "{2}", "n": "{payload/n}", "celsius": "{payload/temp}", "raw": "{payload}"}


@contextlib.contextmanager
def run_database(table: str) -> Iterator[Any]:
    with postgresql.Postgresql(fsync="on") as database:
        database.query(f"CREATE TABLE readings ({table})")
        yield database


def make_target(database: Any, **keys: Any) -> dict[str, Any]:
    return {"postgresql": {"url": database.url, "table": "readings", **keys}}


def read_sink(node: Node) -> Any:
    return call_api(node, "GET", "/sinks/out")


@contextlib.contextmanager
def run_sink(options: Options, target: dict[str, Any] | None, count: int = 1) -> Iterator[list[Node]]:
    """Without a target there is only the stream."""
    stream = {"name": "tb", "filters": ["tb/#"], "partitions": 1, "max_bytes": scale(options, 4096) * MIB}
    sinks = [{"name": "out", "stream": "tb", "retry": {"max": "1s"}, **target}] if target else []
    with run_cluster(options.ternmq, count, {**SETTINGS, "streams": [stream], "sinks": sinks}) as nodes:
        wait_for(lambda: nodes[0].get("/api/v1/streams/" + ("out.dead" if target else "tb"))[0] == 200, "the definitions")
        yield nodes


def publish_readings(node: Node, count: int) -> None:
    head = json.dumps({"temp": 21.5, "humidity": 48, "battery": 3.61, "ok": True, "place": {"hall": "north", "rack": 7}})[:-1]
    with contextlib.ExitStack() as stack:
        client = open_client(stack, node, "meter").await_connack()
        for number in range(count + WINDOW):
            if number >= WINDOW:
                client.await_puback()
            if number < count:
                payload = f'{head}, "n": {number}, "note": "'.ljust(PAYLOAD_BYTES - 2, "x") + '"}'
                client.send_publish("tb/meter", payload.encode())


def make_backlog(options: Options, node: Node, count: int, is_json: bool = False) -> None:
    call_api(node, "POST", "/sinks/out/pause", {})
    if is_json:
        publish_readings(node, count)
    else:
        run_load(options, [node], APPEND, count)
    await_tables([node])


def await_end(node: Node) -> None:
    wait_for(lambda: not int(read_sink(node)["lag_messages"]), "the sink to reach the end", DEADLINE_S, 0.03)


def measure_backlog(node: Node, count: int) -> Cost:
    """Writes the whole stream. The sink is paused before and after."""
    def write() -> int:
        call_api(node, "POST", "/sinks/out/resume", {})
        await_end(node)
        return count

    call_api(node, "POST", "/sinks/out/seek", {"start": "earliest"})
    cost = measure_cost([node], write)
    call_api(node, "POST", "/sinks/out/pause", {})
    return cost


def make_rate_row(case: str, cost: Cost, rate_min: int = 0, copy_rate: float = 0) -> Row:
    return Row(case, str(cost), f"at least {rate_min:,}/s" if rate_min else "", cost.per_second >= rate_min, {
        "case": case, "CPU, µs": format_number(cost.cpu_us), "records per s": format_number(cost.per_second),
        "`\\copy` per s": format_number(copy_rate) if copy_rate else "",
        "share of `\\copy`'s rate": f"{100 * cost.per_second / copy_rate:.0f} %" if copy_rate else ""})


def compare_with_copy(name: str, database: Any, node: Node, count: int, report: Report) -> None:
    costs, copy_rates, file = [], [], database.folder / "rows"
    for _ in range(3):
        costs.append(measure_backlog(node, count))
        if (rows := int(database.query("SELECT count(*) FROM readings"))) != count:
            raise RunFailed(f"the table has {rows} of {count} rows")
        if not file.exists():
            database.query(f"\\copy readings TO '{file}'")
        database.query("TRUNCATE readings; CHECKPOINT")
        start = time.monotonic()
        database.query(f"\\copy readings FROM '{file}'")
        copy_rates.append(count / (time.monotonic() - start))
        database.query("TRUNCATE readings; CHECKPOINT")
    cost, copy_rate = sorted(costs, key=lambda each: each.per_second)[1], statistics.median(copy_rates)
    share = 100 * cost.per_second / copy_rate
    report(make_rate_row(name, cost, 50_000, copy_rate))
    report(Row(f"{name}: share of `\\copy`'s rate", f"{share:.0f} %", "at least 70 %", share >= 70, cells={}))


def measure_postgresql(options: Options, report: Report) -> None:
    count = scale(options, 500_000)
    with run_database(DEFAULT_TABLE) as database, run_sink(options, make_target(database)) as (node,):
        make_backlog(options, node, count)
        compare_with_copy("PostgreSQL, default columns", database, node, count, report)
    count = scale(options, 200_000)
    with run_database(JSON_TABLE) as database, run_sink(options, make_target(database, columns=JSON_COLUMNS)) as (node,):
        make_backlog(options, node, count, is_json=True)
        compare_with_copy("PostgreSQL, two JSON fields and `jsonb`", database, node, count, report)
        database.query("ALTER TABLE readings ADD CHECK (n % 1000 <> 617)")
        bad = len(range(617, count, 1000))
        report(make_rate_row("The same, with one bad record in 1,000", measure_backlog(node, count)))
        report(all_of("its rows", int(database.query("SELECT count(DISTINCT n) FROM readings")), count - bad))
        report(all_of("its dead letters", int(read_sink(node)["dead_letters"]), bad))


def measure_target(name: str, options: Options, target: dict[str, Any], count_received: Callable[[], int],
                   report: Report) -> None:
    count = scale(options, 1_000_000)
    with run_sink(options, target) as (node,):
        make_backlog(options, node, count)
        cost = measure_backlog(node, count)
    report(make_rate_row(name, cost, 100_000))
    report(at_most("CPU per record", cost.cpu_us, 5, "µs", 1).with_cells({}))
    report(all_of("records received", count_received(), count))


def measure_http(options: Options, report: Report) -> None:
    lines = []

    def count_lines(request: Any) -> Any:
        lines.append(request.body.count(b"\n"))
        return accept(request)

    with HttpService() as service:
        service.answer = count_lines
        service.requests = service.accepted = collections.deque(maxlen=0)
        measure_target("HTTP", options, {"http": {"url": service.url}}, lambda: sum(lines), report)


def measure_kafka(options: Options, report: Report) -> None:
    with MockKafka() as kafka, tempfile.NamedTemporaryFile("w") as properties:
        def read_end_offset() -> int:
            return int(subprocess.check_output(["kcat", "-b", kafka.servers, "-Q", "-t", "readings:0:-1"]).split()[-1])

        kafka.create_topic("readings")
        print(f"bootstrap.servers={kafka.servers}", file=properties, flush=True)
        target = {"kafka": {"properties_file": properties.name, "topic": "readings"}}
        measure_target("Kafka", options, target, read_end_offset, report)


@contextlib.contextmanager
def watch_rows(database: Any) -> Iterator[Callable[[int], None]]:
    """Yields a function that returns when the table has so many rows."""
    with subprocess.Popen(database.psql, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as psql:
        def await_rows(count: int) -> None:
            def is_reached() -> bool:
                print("SELECT count(*) FROM readings;", file=psql.stdin, flush=True)
                return psql.stdout is not None and int(psql.stdout.readline()) >= count

            wait_for(is_reached, f"row {count}", 30, 0.001)

        await_rows(0)
        yield await_rows


def measure_latency(options: Options, report: Report) -> None:
    waits = []
    with run_database(DEFAULT_TABLE) as database, run_sink(options, make_target(database)) as (node,):
        with watch_rows(database) as await_rows:
            for number in range(scale(options, 200)):
                publish_readings(node, 1)
                start = time.monotonic()
                await_rows(number + 1)
                waits.append(1000 * (time.monotonic() - start))
    report(at_most("Latency from PUBACK to the row, p99", statistics.quantiles(waits, n=100, method="inclusive")[-1], 100, "ms"))


def measure_failover(options: Options, report: Report) -> None:
    waits = []
    with run_database(DEFAULT_TABLE) as database, run_sink(options, make_target(database), 3) as nodes:
        for number in range(3):
            await_balance(nodes)
            leader = read_sink(nodes[0])["partitions"][0]["node"]
            victim, survivor, _ = sorted(nodes, key=lambda node: bool(node.settings["node.name"] != leader))
            with watch_rows(database) as await_rows, contextlib.ExitStack() as stack:
                client = open_client(stack, survivor, "meter").await_connack()
                start = time.monotonic()
                victim.kill()
                client.send_publish("tb/meter", bytes(PAYLOAD_BYTES))
                await_rows(number + 1)
                waits.append(1000 * (time.monotonic() - start))
            victim.start_again().await_ready(DEADLINE_S)
    report(at_most("Failover after the leader is killed, longest of three", max(waits), 1000, "ms"))


def measure_outage(options: Options, report: Report) -> None:
    count = scale(options, 10_000_000)

    def fill(node: Node) -> tuple[float, float]:
        p99_us = run_ternbench(options.ternbench, [node], APPEND, "-n", count)["latency_us"]["p99"]
        return p99_us / 1000, node.peak_rss_bytes() / MIB

    def compare(figure: str, value: float, plain: float, limit: float, unit: str, digits: int = 0) -> None:
        row = at_most(figure, value, limit, unit, digits)
        report(row.with_cells({"while PostgreSQL is down": figure, "with the sink": row.measured,
                               "without a sink": f"{plain:.{digits}f} {unit}"}))

    with run_sink(options, None) as (node,):
        plain_ms, plain_mib = fill(node)
    with run_database("id text") as database, run_sink(options, make_target(database, columns={"id": "{id}"})) as (node,):
        database.crash()
        p99_ms, peak_mib = fill(node)
        compare("PUBACK latency at saturation, p99", p99_ms, plain_ms, 1.25 * plain_ms, "ms", 1)
        compare("Peak memory", peak_mib, plain_mib, round(plain_mib) + 32, "MiB")
        database.start()
        await_end(node)
        (rows, distinct), = database.select("SELECT count(*) AS n, count(DISTINCT split_part(id, ':', 3)::int) FROM readings")
        report(all_of("records in the table afterwards", distinct, count))
        report(at_most("repeated rows", rows - distinct, 0))


PARTS: dict[str, Callable[[Options, Report], None]] = {
    "postgresql": measure_postgresql,
    "http": measure_http,
    "kafka": measure_kafka,
    "latency": measure_latency,
    "failover": measure_failover,
    "outage": measure_outage,
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS), metavar="PART", help="parts to run")
    parser.add_argument("--scale", type=float, default=1, help="1: the full sizes; 0.02: a quick run")
    parser.add_argument("--deadline", type=int, default=DEADLINE_S, metavar="SECONDS", help="time limit of each part")
    add_programs(parser, "ternmq", "ternbench")


def run(options: Options) -> int:
    if not 0 < options.scale <= 1 or options.deadline < 1:
        raise UsageError("--scale must be above 0 and at most 1, and --deadline at least 1")
    require_programs(options, "ternmq", "ternbench")
    if not postgresql.PROGRAMS:
        raise UsageError("PostgreSQL is not installed; run tools/install-packages test")
    if run_parts([(name, options.deadline, functools.partial(PARTS[name], options)) for name in options.only], is_on_page=True):
        raise RunFailed(TARGET_MISSED + "see the rows that say MISSED")
    return 0
