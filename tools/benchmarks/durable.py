"""Benchmarks durable messaging: TernMQ against Debian's mosquitto (persistence on) and RabbitMQ with its MQTT
plugin, in one run on one machine, and prints a Markdown table.

    tools/bench durable [--only WORD]... [--seconds N] [--queued N] [--brokers LIST] [--rabbitmq PROGRAM] [--json FILE]

Measurements, all in MQTT 3.1.1 with payloads of --payload bytes (default 200):

- QoS 1 to online durable subscribers, one at a time and with 1,000 in flight;
- QoS 1 to offline durable subscribers: 1 and 100 per message;
- draining --queued messages (default 100,000) into one reconnecting client;
- QoS 1 retained messages over 1,000 topics;
- CONNECT + close of durable sessions.

For each: messages per second, broker CPU microseconds per message, p50 and p99 of the acknowledgement or
delivery where there is one, bytes written to disk per message. The durability guarantees
differ: TernMQ syncs a message before it acknowledges it, mosquitto writes its file every half hour,
RabbitMQ's classic durable queues are written but not synced before the PUBACK of a single node's client in
every case. The baseline (--floor, journal_bench) appends and syncs the same bytes and does nothing else. A broker that
is not installed is skipped and reported. rabbitmq-server is taken from --rabbitmq, PATH or Debian's
location. Exit code 1 if a run fails.
"""

import argparse
import contextlib
import os
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from raw_client import RawClient  # type: ignore[import]
from support.broker_process import BrokerProcess  # type: ignore[import]
from support.rabbitmq import RabbitMq  # type: ignore[import]

from .harness.errors import RunFailed, print_failures
from .harness.nodes import Node, run_broker
from .harness.options import (BIN, MOSQUITTO, add_cases, add_payload, add_programs, add_rabbitmq, add_seconds, is_program,
                              is_selected, make_absolute, require_programs, write_json)
from .harness.process import read_cpu_seconds, read_device_writes
from .harness.report import print_header, print_row
from .harness.ternbench import run_ternbench

MOSQUITTO_CONFIG = """listener {port} 127.0.0.1
allow_anonymous true
persistence true
persistence_location {data_dir}/
max_queued_messages 0
max_inflight_messages 1000
log_type error
user root
"""
TERNMQ_CONFIG = """node: {data_dir: "{data_dir}"}
auth: {allow_anonymous: true}
listeners: [{type: mqtt, bind: "127.0.0.1:{port}"}]
mqtt: {max_inflight: 1000, receive_maximum: 1000, max_queued_messages: 10000000, max_queued_bytes: 10GiB}
admin: {http: "127.0.0.1:{admin_port}"}
log: {level: warn}
"""
WARMUP_S = 1


class Case(NamedTuple):
    name: str
    title: str
    workload: str
    offline_sessions: int = 0  # they subscribe to the topics of the workload
    prefix: str = ""  # of those topics


PUBLISH = "publish --qos 1 -c 10"
CASES = (
    Case("online-single", "QoS 1 to an online durable subscriber, one at a time", "one-to-one --durable --qos 1 -c 1 -w 1"),
    Case("online", "QoS 1 to online durable subscribers, 1,000 in flight", "one-to-one --durable --qos 1 -c 10 -w 100"),
    Case("away-1", "QoS 1 to one durable subscriber that is away", f"{PUBLISH} -w 100", 1, "one"),
    Case("away-100", "QoS 1 to 100 durable subscribers that are away", f"{PUBLISH} -w 10", 100, "hundred"),
    Case("drain", "draining queued messages, per message", f"{PUBLISH} -w 100", 1, "drained"),
    Case("retained", "QoS 1 retained set, 1,000 topics", f"{PUBLISH} -w 100 --retain --topics 100"),
    Case("connect", "CONNECT + close of durable sessions", "connect -c 8 --durable"),
)


class WriteCounter:
    """Bytes that a broker has written to disk since this was created.

    It takes the lower of two counters, because each may overcount: the kernel charges a process with a whole page cache folio
    (up to a megabyte) when one byte of it changes, and the device counts the writes of all processes.
    """

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._start = self._read_counters()

    def _read_counters(self) -> list[int]:
        counters = [int(Path(f"/proc/{self._pid}/io").read_text().partition("\nwrite_bytes:")[2].split()[0])]
        os.sync()  # the device has not counted dirty pages yet
        with contextlib.suppress(OSError):  # a file system without a block device
            counters.append(read_device_writes(Path(tempfile.gettempdir())))
        return counters

    def count_bytes(self) -> int:
        return min(now - start for now, start in zip(self._read_counters(), self._start))


def make_broker(options: argparse.Namespace, name: str) -> Node:
    if name == "rabbitmq":
        return RabbitMq(options.rabbitmq)
    if name == "ternmq":
        return BrokerProcess(program=options.ternmq, config_text=TERNMQ_CONFIG)
    broker = BrokerProcess(program="mosquitto", config_text=MOSQUITTO_CONFIG)
    os.makedirs(broker.data_dir, exist_ok=True)
    return broker


def measure_drain(broker: Node, prefix: str, count: int) -> list[str]:
    pid = broker.process.pid
    writes, cpu_s, start = WriteCounter(pid), read_cpu_seconds(pid), time.monotonic()
    done = subprocess.run(f"mosquitto_sub -p {broker.port} -i away-{prefix}-0 -c -q 1 -t {prefix}/# -C {count}".split(),
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False, timeout=600)
    took_s, cpu_s = time.monotonic() - start, read_cpu_seconds(pid) - cpu_s
    if done.returncode:
        raise RunFailed(f"mosquitto_sub ended with {done.returncode}: {done.stderr[-300:]!r}")
    return [f"{count / took_s:,.0f}", f"{cpu_s / count * 1e6:.1f}", "-", f"{writes.count_bytes() / count:,.0f}"]


def measure_case(options: argparse.Namespace, case: Case, name: str, broker: Node, results: list[object]) -> list[str]:
    """Returns the cells of the row, and appends ternbench's report to `results`."""
    for number in range(case.offline_sessions):
        client = RawClient(broker.port, 4, f"away-{case.prefix}-{number}", clean=False)
        client.subscribe(f"{case.prefix}/#", qos=1)
        client.disconnect()
    workload = case.workload + (f" --prefix {case.prefix}" if case.prefix else "")
    workload += f" -n {options.queued} --warmup 0" if case.name == "drain" else f" -s {options.seconds} --warmup {WARMUP_S}"
    payload = [] if case.name == "connect" else ["-b", options.payload]
    writes = WriteCounter(broker.process.pid)
    result = run_ternbench(options.ternbench, [broker], workload, *payload, "--mqtt", 4)
    results.append({"broker": name, "arguments": workload.split(), "result": result})
    if case.name == "drain":
        return measure_drain(broker, case.prefix, options.queued)
    count = result["work"]["count"] * (options.seconds + WARMUP_S) / options.seconds
    if not count:
        return ["0", "-", "-", "-"]
    return [f"{result['work']['per_second']:,.0f}", f"{result['broker']['cpu_us_per_work']:.1f}",
            "{p50:,.0f} / {p99:,.0f}".format(**result["latency_us"]), f"{writes.count_bytes() / count:,.0f}"]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_cases(parser, "ternmq,mosquitto,rabbitmq")
    add_seconds(parser)
    parser.add_argument("--queued", type=int, default=100000, help="messages to drain (default 100000)")
    add_payload(parser)
    add_programs(parser, "ternmq", "ternbench")
    parser.add_argument("--floor", type=make_absolute, default=str(BIN / "journal_bench"), metavar="PROGRAM")
    add_rabbitmq(parser)


def run(options: argparse.Namespace) -> int:
    cases = [case for case in CASES if is_selected(options, case.name)]
    if options.list:
        print("\n".join(f"{case.name:16} {case.title}" for case in cases))
        return 0
    require_programs(options, "ternbench")
    programs = {"ternmq": options.ternmq, "rabbitmq": options.rabbitmq, "mosquitto": MOSQUITTO}
    for name in [name for name in options.brokers if not is_program(programs.get(name))]:
        print(f"{name} is not here and left out.")
        options.brokers.remove(name)
    print(f"Payload {options.payload} B; runs of {options.seconds:g} s; loopback; generator and broker share the processors.\n")
    print_header("case", "broker", "per s", "broker CPU us", "p50 / p99 us", "disk bytes", left=2)
    results: list[object] = []
    failures = []
    for case in cases:
        for name in options.brokers:
            with run_broker(make_broker(options, name)) as broker:
                try:
                    print_row(case.title, name, *measure_case(options, case, name, broker, results))
                except RunFailed as error:
                    print_row(case.title, name, "failed", "-", "-", "-")
                    failures.append(f"{name}: {error}")
    if is_program(options.floor):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([options.floor, folder, "200000", str(options.payload), "1000"], stdout=subprocess.PIPE,
                                  text=True, check=False)
        print(f"\nThe journal alone, and the floor that only appends and syncs:\n\n{done.stdout}")
    write_json(options, results)
    return print_failures(failures)
