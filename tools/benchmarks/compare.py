"""Benchmarks TernMQ against Debian's mosquitto, in one run on one machine, and prints a Markdown table.

    tools/bench compare [--only WORD]... [--seconds N] [--repetitions N] [--ternmq PATH] [--json FILE]

Both brokers are started on free ports of the loopback interface with their own defaults, except that
mosquitto drops no queued message and that both let a client have 100 messages of QoS 1 and 2 in flight. They alternate
within every repetition, so that background load affects both equally; the table shows medians. Measurements:

- a closed loop at full load: broker CPU microseconds per delivery, and deliveries per second;
- an open loop at a rate that both sustain (--load of what the slower one delivers): p50 and p99 from the
  intended send time to the delivery;
- CONNECT + close: broker CPU microseconds, and connections per second;
- broker memory per idle connection (a new process for each measurement);
- the same over TLS, WebSocket and both (--only tls, --only ws), with one P-256 certificate for both brokers;
- CONNECT + close over TLS with an RSA 2048 certificate (--only rsa), and with resumed sessions (--only resumed).
  All key exchanges use X25519.

The generator shares the CPUs with the broker, which limits throughput, so compare CPU time
per delivery first. Exit code 1 if a run fails, for example by losing a QoS 1 or 2 message.
"""

import argparse
import contextlib
import math
import socket
import statistics
import subprocess
import tempfile
from typing import Iterator, NamedTuple

from support.broker_process import BrokerProcess, free_port, wait_for  # type: ignore[import]
from support.certificates import Authority  # type: ignore[import]

from .harness.errors import UsageError, log, print_failures
from .harness.nodes import Node, run_broker
from .harness.options import (MOSQUITTO, add_cases, add_programs, add_seconds, is_selected, require_mosquitto, require_programs,
                              write_json)
from .harness.report import print_header, print_row
from .harness.ternbench import Result, TernbenchFailed, run_ternbench

# Debian's mosquitto does not start with WebSocket listeners alone: "Unable to start any listening sockets".
MOSQUITTO_CONFIG = """listener {port} 127.0.0.1
listener {mqtts} 127.0.0.1
certfile {cert}
keyfile {key}
listener {rsa} 127.0.0.1
certfile {rsa_cert}
keyfile {rsa_key}
listener {ws} 127.0.0.1
protocol websockets
listener {wss} 127.0.0.1
protocol websockets
certfile {cert}
keyfile {key}
allow_anonymous true
persistence false
max_queued_messages 0
max_inflight_messages 100
log_type error
user root
"""
TERNMQ_CONFIG = """node: {data_dir: "{data_dir}"}
auth: {allow_anonymous: true}
listeners:
  - {type: mqtt, bind: "127.0.0.1:{port}"}
  - {type: mqtts, bind: "127.0.0.1:{mqtts}", tls: {cert: "{cert}", key: "{key}"}}
  - {type: mqtts, bind: "127.0.0.1:{rsa}", tls: {cert: "{rsa_cert}", key: "{rsa_key}"}}
  - {type: ws, bind: "127.0.0.1:{ws}"}
  - {type: wss, bind: "127.0.0.1:{wss}", tls: {cert: "{cert}", key: "{key}"}}
mqtt: {max_inflight: 100, receive_maximum: 100}
admin: {http: "127.0.0.1:{admin_port}"}
log: {level: warn}
"""

IDLE_CONNECTIONS = 15000
# A system's OpenSSL configuration may prefer a far slower group. TLS 1.2 needs the certificate's curve in the list.
TLS = "--tls --tls-groups X25519:P-256"
# By listener type: its title, ternbench's flags, and the number of idle connections.
TRANSPORTS = {"mqtts": ("TLS", TLS, 4000), "ws": ("WebSocket", "--ws", IDLE_CONNECTIONS),
              "wss": ("WebSocket over TLS", f"{TLS} --ws", 4000)}
RATE_ATTEMPTS = 4

Runs = dict[str, list[Result]]  # by broker, the repetitions that passed


class Case(NamedTuple):
    name: str
    title: str
    workload: str
    copies: int = 0  # deliveries of one message; 0 in a case without messages
    listener: str = "mqtt"


MESSAGE_CASES = {case.name: case for case in (
    Case("qos0-pipelined", "QoS 0 one-to-one, 10 pairs, pipelined", "one-to-one -c 10 -w 100", 1),
    Case("qos0-single", "QoS 0 one-to-one, 1 pair, one at a time", "one-to-one -c 1 -w 1", 1),
    Case("fan-in", "QoS 0 fan-in 100 -> 1", "fan-in -P 100 -w 10", 1),
    Case("fan-out-1", "QoS 0 fan-out 1 -> 1000, one at a time", "fan-out -S 1000 -w 1", 1000),
    Case("fan-out-50", "QoS 0 fan-out 1 -> 1000, 50 in flight", "fan-out -S 1000 -w 50", 1000),
    Case("qos1-pipelined", "QoS 1 one-to-one, 10 pairs, pipelined", "one-to-one -c 10 -w 100 --qos 1", 1),
    Case("qos2-pipelined", "QoS 2 one-to-one, 10 pairs, pipelined", "one-to-one -c 10 -w 100 --qos 2", 1),
)}


def list_cases() -> Iterator[Case]:
    def set_payload(case: Case, size: int) -> Case:
        return case._replace(title=f"{case.title}, {size} B", workload=f"{case.workload} -b {size}")

    for size in (64, 1024):
        for name, case in MESSAGE_CASES.items():
            yield set_payload(case, size)._replace(name=f"{name}-{size}")
    connect = Case("connect", "CONNECT + close", "connect -c 8")
    yield connect
    yield Case("connect-subscribe", "CONNECT + SUBSCRIBE + close", "connect -c 8 --subscribe")
    yield Case("idle", f"{IDLE_CONNECTIONS} idle connections", f"idle -c {IDLE_CONNECTIONS}")
    yield Case("idle-subscribe", f"{IDLE_CONNECTIONS} idle connections, one subscription each",
               f"idle -c {IDLE_CONNECTIONS} --subscribe")
    messages = [set_payload(MESSAGE_CASES[name], size)
                for name, size in (("qos0-pipelined", 64), ("qos0-single", 64), ("qos1-pipelined", 1024))]
    for listener, (title, flags, idle) in TRANSPORTS.items():
        for case in (*messages, connect, Case("idle", f"{idle} idle connections", f"idle -c {idle}")):
            yield Case(f"{listener}-{case.name}", f"{title}: {case.title}", f"{case.workload} {flags}", case.copies, listener)
    yield Case("rsa-connect", f"TLS with RSA 2048: {connect.title}", f"{connect.workload} {TLS}", listener="rsa")
    for name, title, version in (("resumed", "TLS 1.3", 13), ("resumed-tls12", "TLS 1.2", 12)):
        yield Case(f"{name}-connect", f"{title}, resumed: {connect.title}",
                   f"{connect.workload} {TLS} --tls-resume --tls-version {version}", listener="mqtts")


def is_listening(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), timeout=1):
        return True
    return False


def take_median(results: list[Result], section: str, key: str) -> float:
    return float(statistics.median(result[section][key] for result in results))


def round_rate(rate: float) -> int:
    """Rounds down to two significant digits, and to at least 1."""
    if rate < 10:
        return max(1, int(rate))
    step = 10 ** (int(math.log10(rate)) - 1)
    return int(rate // step * step)


def format_cpu(runs: Runs, process: str) -> list[str]:
    medians = [take_median(results, process, "cpu_us_per_work") if results else None for results in runs.values()]
    return ["-" if us is None else f"{us:.2f}" if us < 10 else f"{us:.1f}" for us in medians]


def format_medians(runs: Runs, section: str, key: str, spec: str) -> list[str]:
    return [format(take_median(results, section, key), spec) if results else "-" for results in runs.values()]


def format_latency(runs: Runs) -> list[str]:
    def format_quantile(results: list[Result], quantile: str) -> str:
        us = take_median(results, "latency_us", quantile)
        return f"{us:.0f} µs" if us < 1000 else f"{us / 1000:.1f} ms"

    return [f"{format_quantile(results, 'p50')} / {format_quantile(results, 'p99')}" if results else "-"
            for results in runs.values()]


class Comparison:
    """The brokers and their results. A broker runs until the stack is closed, and is replaced if it dies."""

    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.results: list[Result] = []  # every run, for --json
        self.failures: list[str] = []
        self._options = options
        self._stack = stack
        self._running: dict[str, Node] = {}
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-compare-"))
        authority = Authority(folder)
        self._files = dict(zip(("cert", "key", "rsa_cert", "rsa_key"),
                               (*authority.issue("server", "localhost"), *authority.issue("rsa", "localhost", rsa=True))))

    @contextlib.contextmanager
    def _start_broker(self, name: str) -> Iterator[Node]:
        ports = {listener: free_port() for listener in (*TRANSPORTS, "rsa")}
        text = MOSQUITTO_CONFIG if name == "mosquitto" else TERNMQ_CONFIG
        for word, value in {**ports, **self._files}.items():
            text = text.replace(f"{{{word}}}", str(value))
        with run_broker(BrokerProcess(program=getattr(self._options, name), config_text=text)) as broker:
            broker.ports = {**ports, "mqtt": broker.port}
            for listener, port in ports.items():
                wait_for(lambda: is_listening(port), f"{name} to listen for {listener}")
            yield broker

    def _run_once(self, name: str, broker: Node, case: Case, arguments: str, repetition: int) -> list[Result]:
        """Returns one result, or none if the run failed."""
        result: Result | None
        try:
            result = run_ternbench(self._options.ternbench, [broker], f"{case.workload} {arguments}",
                                   "--label", f"{case.name} {name}", port=broker.ports[case.listener])
            passed = [result]
        except TernbenchFailed as error:
            result, passed = error.result, []
            self.failures.append(f"{case.name}, {name}: ternbench {case.workload} {arguments}")
            log(f"FAILED {case.name}, {name}: {error}\n{broker.log_tail(5)}")
        if result is not None:
            self.results.append({"broker": name, "case": case.name, "repetition": repetition, "result": result})
        return passed

    def _repeat(self, case: Case, arguments: str = "") -> Runs:
        options = self._options
        runs: Runs = {name: [] for name in options.brokers}
        for repetition in range(options.repetitions):
            for name in options.brokers[::-1] if repetition % 2 else options.brokers:
                if name not in self._running or not self._running[name].alive():
                    self._running[name] = self._stack.enter_context(self._start_broker(name))
                runs[name] += self._run_once(name, self._running[name], case,
                                             f"{arguments} -s {options.seconds} --warmup {options.warmup}", repetition)
        return runs

    def _measure_open_loop(self, case: Case, slowest_per_s: float) -> list[str]:
        """Halves the rate until all brokers sustain it. Returns the cells of the rate and the latencies."""
        rate = round_rate(slowest_per_s / case.copies * self._options.load)
        for _ in range(RATE_ATTEMPTS):
            runs = self._repeat(case, f"-r {rate}")
            behind = [name for name, results in runs.items() if not results or any(
                result["backlog"] or result["work"]["per_second"] < 0.98 * rate * case.copies for result in results)]
            cells = [f"{rate:,}", *format_latency({name: [] if name in behind else runs[name] for name in runs})]
            if not behind or not any(runs.values()):
                break
            log(f"{case.name}: {rate}/s is not held by {', '.join(behind)}")
            rate = round_rate(rate / 2)
        return cells

    def _measure_memory(self, case: Case) -> list[str]:
        runs: Runs = {name: [] for name in self._options.brokers}
        for name in runs:
            for repetition in range(self._options.repetitions):
                with self._start_broker(name) as broker:
                    runs[name] += self._run_once(name, broker, case, "-s 0.5 --warmup 1", repetition)
        return format_medians(runs, "broker", "rss_bytes_per_connection", ".0f")

    def measure_case(self, case: Case) -> tuple[str, list[str]]:
        """Returns the name of the case's table, and its cells."""
        if case.workload.startswith("idle"):
            return "memory", self._measure_memory(case)
        runs = self._repeat(case)
        cells = format_cpu(runs, "broker") + format_medians(runs, "work", "per_second", ",.0f")
        if not case.copies:
            return "connections", cells + format_latency(runs)
        if all(runs.values()) and self._options.load > 0:
            cells += self._measure_open_loop(case, min(take_median(results, "work", "per_second") for results in runs.values()))
        else:
            cells += ["-"] * (1 + len(runs))
        return "messages", cells + format_cpu(runs, "own")


def print_report(options: argparse.Namespace, results: list[Result], rows: dict[str, list[list[str]]]) -> None:
    first = results[0]["result"] if results else {}
    print(f"Machine: {first.get('machine', '?')}. Generator: {first.get('build', '?')}.")
    for name in options.brokers:
        command = [MOSQUITTO, "-h"] if name == "mosquitto" else [getattr(options, name), "--version"]
        version = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout
        print(f"{name}: {(version.strip().splitlines() or ['?'])[0]}.")
    print(f"Medians of {options.repetitions} runs of {options.seconds:g} s after {options.warmup:g} s, the brokers "
          "taking turns. Loopback, MQTT 3.1.1; generator and broker share the processors.")
    cpu, rate, latency, generator = ([form.format(name) for name in options.brokers]
                                     for form in ("{}: CPU µs", "{}: per s", "{}: p50 / p99", "generator µs, {}"))
    headers = {"messages": ["Message, per delivery", *cpu, *rate, "sent per s", *latency, *generator],
               "connections": ["Connection", *cpu, *rate, *latency],
               "memory": ["Memory per connection (RSS, bytes)", *options.brokers]}
    for table in filter(rows.get, headers):
        print()
        print_header(*headers[table])
        for row in rows[table]:
            print_row(*row)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_cases(parser, "mosquitto,ternmq")
    parser.add_argument("--skip", action="append", default=[], metavar="WORD", help="leave out cases whose name contains WORD")
    add_seconds(parser, 3)
    parser.add_argument("--warmup", type=float, default=1, help="warm-up seconds before each run (default 1)")
    parser.add_argument("--repetitions", type=int, default=3, help="runs of each case and broker (default 3)")
    parser.add_argument("--load", type=float, default=0.4,
                        help="rate of the open loop as a part of what the slower broker can do (default 0.4; 0: none)")
    parser.add_argument("--old", metavar="PROGRAM", help="also measure this older ternmq, such as that of tools/build-old")
    add_programs(parser, "ternmq", "ternbench")
    parser.set_defaults(mosquitto="mosquitto")  # BrokerProcess finds it by this name


def run(options: argparse.Namespace) -> int:
    if set(options.brokers) - {"mosquitto", "ternmq"}:
        raise UsageError("--brokers takes mosquitto and ternmq")
    if options.old is not None:
        options.brokers.append("old")
    if options.repetitions < 1:
        raise UsageError("--repetitions must be at least 1")
    require_programs(options, "ternbench", *(name for name in options.brokers if name != "mosquitto"))
    if "mosquitto" in options.brokers:
        require_mosquitto()
    cases = [case for case in list_cases()
             if is_selected(options, case.name) and not any(word in case.name for word in options.skip)]
    if options.list:
        print("\n".join(f"{case.name:24} {case.title}" for case in cases))
        return 0
    if not cases:
        raise UsageError("no case has such a name; see --list")
    rows: dict[str, list[list[str]]] = {}
    with contextlib.ExitStack() as stack:
        comparison = Comparison(options, stack)
        try:
            for number, case in enumerate(cases, 1):
                log(f"[{number}/{len(cases)}] {case.title}")
                table, cells = comparison.measure_case(case)
                rows.setdefault(table, []).append([case.title, *cells])
                log("    " + " | ".join(cells))
        finally:  # an interrupted run keeps its rows
            print_report(options, comparison.results, rows)
    write_json(options, comparison.results)
    return print_failures(comparison.failures)
