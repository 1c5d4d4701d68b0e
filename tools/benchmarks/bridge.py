"""Benchmarks TernMQ's bridge against Mosquitto's, in one run on one machine, and prints a Markdown table.

    tools/bench bridge [--seconds N] [--remote mosquitto|ternmq] [--mqtt VERSION...] [--directions out|in...]
    tools/bench bridge --backlog 1000000

Ten publishers on one side of the bridge keep 1,000 QoS 1 messages in flight to ten subscribers on the other, and ternbench
verifies each message. The result is messages per CPU second of the bridging broker. Both bridges have a persistent session,
a window of 256 and the same kind of remote broker. TernMQ syncs each outgoing message before it acknowledges it; Mosquitto
writes its file every half hour.

--backlog fills TernMQ's queue while the remote is away, drains it, verifies each message, and prints time and memory.
Exit code: 0 passed, 1 a run failed, 2 usage error.
"""

import argparse
import collections
import contextlib
import struct
import time
from typing import Any, Iterator

from raw_client import PUBACK, RawClient  # type: ignore[import]
from support.broker_process import BrokerProcess, wait_for  # type: ignore[import]
from support.mosquitto import Mosquitto, bridge_config  # type: ignore[import]

from .harness.errors import RunFailed
from .harness.nodes import MIB, Node, run_broker
from .harness.options import add_payload, add_programs, add_seconds, require_mosquitto, require_programs
from .harness.report import print_header, print_row
from .harness.ternbench import Result, run_ternbench

STATE_TOPIC = "$SYS/broker/connection/bench/state"
WINDOW = 256
BACKLOG_DEADLINE_S = 1800
MOSQUITTO_CONFIG = ["max_queued_messages 0", f"max_inflight_messages {WINDOW}", "set_tcp_nodelay true", "log_type error"]
TERNMQ_SETTINGS = {"node.threads": 0, "storage.segment_bytes": "32MiB", "log.level": "warn", "mqtt.max_inflight": WINDOW,
                   "mqtt.receive_maximum": WINDOW, "mqtt.max_queued_messages": 100_000_000, "mqtt.max_queued_bytes": "1TiB"}


def make_remote(options: argparse.Namespace) -> Node:
    if options.remote == "mosquitto":
        return Mosquitto(MOSQUITTO_CONFIG, persistence=True)
    return BrokerProcess(TERNMQ_SETTINGS, program=options.ternmq)


def make_ternmq(options: argparse.Namespace, remote_port: int, version: str, direction: str) -> Node:
    bridge = {"name": "bench", "addresses": [f"mqtt://127.0.0.1:{remote_port}"], "version": version,
              "reconnect": {"min": "50ms", "max": "100ms"}, "remote": {"max_inflight": WINDOW},
              "queue": {"messages": 100_000_000, "bytes": "1TiB"},
              "topics": [{"filter": "tb/#", "direction": direction, "qos": 1}]}
    return BrokerProcess({**TERNMQ_SETTINGS, "storage.queue_memory": options.queue_memory * MIB, "bridges": [bridge]},
                         program=options.ternmq)


def make_mosquitto(remote_port: int, version: str, direction: str) -> Node:
    bridge = bridge_config("bench", remote_port, [f"tb/# {direction} 1"], remote_clientid="bench",
                           bridge_protocol_version="mqttv" + version.replace(".", ""))
    return Mosquitto([*MOSQUITTO_CONFIG, *bridge], persistence=True)


def wait_for_state(port: int, state: bytes) -> None:
    with RawClient(port, deadline_s=60) as client:
        client.subscribe(STATE_TOPIC)
        while client.expect_publish().payload != state:
            pass


def run_load(options: argparse.Namespace, broker: Node, scenario: str, *arguments: object) -> Result:
    return run_ternbench(options.ternbench, [broker], f"{scenario} --qos 1 -c 10 -w 100 -b {options.payload}", *arguments)


def measure_bridge(options: argparse.Namespace, name: str, version: str, direction: str) -> tuple[float, float]:
    """Returns messages per second, and per CPU second of the bridging broker."""
    with run_broker(make_remote(options)) as remote, run_broker(
            make_ternmq(options, remote.port, version, direction) if name == "TernMQ"
            else make_mosquitto(remote.port, version, direction)) as local:
        for broker in (local, remote):
            wait_for_state(broker.port, b"1")
        source, target = (local, remote) if direction == "out" else (remote, local)
        result = run_load(options, local, "one-to-one", "--publish-host", f"127.0.0.1:{source.port}",
                          "--subscribe-host", f"127.0.0.1:{target.port}", "-s", options.seconds)
    if not result["broker"]["cpu_s"]:
        raise RunFailed(f"{name} used no measurable CPU time; raise --seconds")
    return result["work"]["per_second"], result["work"]["count"] / result["broker"]["cpu_s"]


def compare_bridges(options: argparse.Namespace) -> None:
    print(f"QoS 1, {options.payload} B; remote: {options.remote}; runs of {options.seconds:g} s; loopback.\n")
    print_header("direction", "MQTT", "TernMQ per s", "Mosquitto per s", "TernMQ per CPU s", "Mosquitto per CPU s",
                 "ratio per CPU s", left=2)
    for direction in options.directions:
        for version in options.mqtt:
            ours, theirs = (measure_bridge(options, name, version, direction) for name in ("TernMQ", "Mosquitto"))
            print_row(direction, version, *(f"{rate:,.0f}" for rate in (ours[0], theirs[0], ours[1], theirs[1])),
                      f"{ours[1] / theirs[1]:.1f}")


def connect_witness(port: int) -> Any:
    return RawClient(port, 4, "witness", clean=False, keepalive=0, deadline_s=60)


def verify_backlog(port: int, count: int, payload_bytes: int) -> None:
    """Each of ternbench's streams must arrive without gaps or repeats; tools/ternbench/payload.h has the layout."""
    expected: collections.Counter[int] = collections.Counter()
    with connect_witness(port) as witness:
        for _ in range(count):
            message = witness.expect_publish()
            stream, sequence = struct.unpack_from("=IQ", message.payload)
            if sequence != expected[stream] or len(message.payload) != payload_bytes:
                raise RunFailed(f"stream {stream}: expected message {expected[stream]}, got {sequence} "
                                f"with {len(message.payload)} B")
            expected[stream] += 1
            witness.ack(PUBACK, message.packet_id)


def measure_backlog(options: argparse.Namespace) -> None:
    with run_broker(make_remote(options)) as remote:
        with connect_witness(remote.port) as witness:
            witness.subscribe("tb/#", qos=1)
            witness.disconnect()
        remote.stop()
        with run_broker(make_ternmq(options, remote.port, options.mqtt[0], "out")) as local:
            wait_for_state(local.port, b"0")
            idle_bytes = local.rss_bytes()
            rows = []

            @contextlib.contextmanager
            def measure_phase(name: str) -> Iterator[None]:
                local.reset_peak_rss()
                begin, cpu_s = time.monotonic(), local.cpu_seconds()
                yield
                peak = local.peak_rss_bytes()
                sizes = (peak, peak - idle_bytes, local.rss_bytes() - idle_bytes)
                rows.append([name, f"{time.monotonic() - begin:.1f}", f"{local.cpu_seconds() - cpu_s:.1f}",
                             *(f"{size / MIB:.0f}" for size in sizes)])

            with measure_phase("fill"):
                count = run_load(options, local, "publish", "-n", options.backlog, "--warmup", 0,
                                 "-s", BACKLOG_DEADLINE_S)["published_in_all"]
            # The allocator keeps what the fill has freed, which would hide growth during the drain.
            local.stop(deadline_s=BACKLOG_DEADLINE_S)
            local.start_again().await_ready(BACKLOG_DEADLINE_S)
            with measure_phase("drain, after a restart"):
                remote.start() if options.remote == "mosquitto" else remote.start_again().await_ready()
                wait_for(lambda: local.metric("ternmq_queued_messages") == 0, "the queue to drain", BACKLOG_DEADLINE_S, 0.1)
            verify_backlog(remote.port, count, options.payload)
    print(f"{count:,} messages of {options.payload} B, all verified; remote: {options.remote}; "
          f"storage.queue_memory {options.queue_memory} MiB; resident when idle {idle_bytes / MIB:.0f} MiB.\n")
    print_header("phase", "s", "CPU s", "peak resident, MiB", "growth at the peak, MiB", "growth at the end, MiB")
    for row in rows:
        print_row(*row)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_seconds(parser)
    add_payload(parser)
    parser.add_argument("--remote", choices=("mosquitto", "ternmq"), default="mosquitto", help="default: mosquitto")
    parser.add_argument("--mqtt", nargs="+", choices=("5.0", "3.1.1"), default=["5.0", "3.1.1"],
                        help="protocol versions of the bridges (default: both; --backlog uses the first)")
    parser.add_argument("--directions", nargs="+", choices=("out", "in"), default=["out", "in"], help="default: both")
    parser.add_argument("--backlog", type=int, default=0, metavar="MESSAGES", help="measure a backlog instead")
    parser.add_argument("--queue-memory", type=int, default=128, metavar="MIB", help="storage.queue_memory (default 128)")
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    require_programs(options, "ternmq", "ternbench")
    require_mosquitto()
    (measure_backlog if options.backlog else compare_bridges)(options)
    return 0
