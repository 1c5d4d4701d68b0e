"""Measures streams and work queues against their targets, and prints Markdown tables. It needs 7 minutes and 6 GB of disk.

    tools/bench streams [--only PART...] [--scale 0.02]

  one-node     CPU time of append and replay, against a durable QoS 1 delivery and JetStream; other clients' p99 during replay
  three-nodes  The same CPU times with three replicas; the time to repair a replica
  queue        16 members on three nodes; redelivery after a member or its node is killed
  trimming     Table size and table writes while three times max_bytes pass through a stream of 1 GiB
  long         Memory and startup time with 50 million records

deploy/docs/performance.md describes the method. The targets apply to --scale 1.
Exit code: 0 passed, 1 a run failed or missed a target, 2 usage error.
"""

import argparse
import concurrent.futures
import contextlib
import functools
import shutil
import statistics
import time
from pathlib import Path
from typing import Callable, Iterator, NamedTuple

from raw_client import RawClient  # type: ignore[import]
from support.broker_process import wait_for  # type: ignore[import]

from .harness import jetstream
from .harness.errors import TARGET_MISSED, RunFailed, UsageError
from .harness.nodes import MIB, Node, await_balance, call_api, list_pids, list_shards, measure_disk, poll, run_cluster
from .harness.options import add_programs, require_programs
from .harness.process import count_written_bytes, evict_from_page_cache, read_cpu_seconds
from .harness.report import Report, Row, at_most, format_number, run_parts
from .harness.ternbench import run_ternbench
from .harness.traffic import open_client

Options = argparse.Namespace

PUBLISHERS, WINDOW, READER_WINDOW, PAYLOAD_BYTES = 32, 64, 1000, 200
CHECKPOINT_S = 2
DEADLINE_S = 60
PART_DEADLINE_S = 400
SETTINGS = {"mqtt.max_inflight": READER_WINDOW, "storage.checkpoint_interval": CHECKPOINT_S}
LOAD = f"-w {WINDOW} -b {PAYLOAD_BYTES} --seed 1 --warmup 0 -s 86400 --stall {DEADLINE_S}"
PAIRS = f"one-to-one -c {PUBLISHERS} {LOAD} --prefix pairs"
DURABLE = f"{PAIRS} --qos 1 --durable"
APPEND = f"publish -c {PUBLISHERS} {LOAD} --qos 1"
FAN_IN = f"fan-in -P {PUBLISHERS} {LOAD} --qos 1 --wildcard --incompressible"
REPLAY = f"{FAN_IN} --replay $stream/tb@earliest"
PROBE = "one-to-one -c 10 --rate 500 --qos 1 --durable --warmup 0.2 -s 1.5 --prefix probe"


class Cost(NamedTuple):
    cpu_us: float  # per message
    per_second: float

    def __str__(self) -> str:
        return f"{format_number(self.cpu_us)} µs, {format_number(self.per_second)}/s"


def make_cost_row(case: str, nodes: int, cost: Cost, rival: Cost | None = None, target: str = "", met: bool = True) -> Row:
    rival_cpu, rival_rate = map(format_number, rival) if rival else ("", "")
    return Row(case, str(cost), target, met, {
        "case": case, "nodes": str(nodes), "TernMQ CPU, µs": format_number(cost.cpu_us), "JetStream CPU, µs": rival_cpu,
        "TernMQ per s": format_number(cost.per_second), "JetStream per s": rival_rate})


def scale(options: Options, count: int) -> int:
    return max(PUBLISHERS, int(count * options.scale))


def run_load(options: Options, nodes: list[Node], workload: str, count: int) -> int:
    if lost := run_ternbench(options.ternbench, nodes, workload, "-n", count)["faults"]["lost"]:
        raise RunFailed(f"{lost} messages were lost")
    return count


def read_cpu(nodes: list[Node]) -> float:
    return sum(map(read_cpu_seconds, list_pids(nodes)))


def await_tables(nodes: list[Node]) -> None:
    """Returns when the last checkpoint and its compactions are over."""
    def is_idle() -> bool:
        before = read_cpu(nodes)
        time.sleep(0.5)
        return read_cpu(nodes) - before < 0.025 * len(nodes)

    time.sleep(CHECKPOINT_S)
    poll(is_idle, 10)


def measure_cost(nodes: list[Node], load: Callable[[], int], writes_tables: bool = False) -> Cost:
    """`load` returns the number of its messages."""
    start, cpu_s = time.monotonic(), read_cpu(nodes)
    count = load()
    per_second = count / (time.monotonic() - start)
    if writes_tables:
        await_tables(nodes)
    return Cost(max(read_cpu(nodes) - cpu_s, 0.01) * 1e6 / count, per_second)  # CPU time has steps of 10 ms


def measure_replay(nodes: list[Node], replay: Callable[[Node], int]) -> Cost:
    """The mean of one reader on each node in turn."""
    costs = []
    for entry in nodes:
        for node in nodes:
            evict_from_page_cache(Path(node.data_dir))
        costs.append(measure_cost(nodes, lambda: replay(entry)))
    return Cost(*(statistics.fmean(values) for values in zip(*costs)))


def measure_jetstream(replicas: int, count: int) -> list[Cost]:
    with jetstream.run_jetstream(replicas) as nodes:
        append = measure_cost(nodes, lambda: jetstream.append(nodes, count, PUBLISHERS, WINDOW, PAYLOAD_BYTES))
        return [append, *(measure_replay(nodes, lambda node: jetstream.replay(node, count // replicas, READER_WINDOW, qos == 1))
                          for qos in (1, 0))]


@contextlib.contextmanager
def run_nodes(options: Options, count: int) -> Iterator[list[Node]]:
    with run_cluster(options.ternmq, count, SETTINGS) as nodes:
        if count > 1:
            await_balance(nodes)
        yield nodes


def create_stream(node: Node, max_bytes: int, partitions: int = 1) -> None:
    call_api(node, "POST", "/streams", {"name": "tb", "filters": ["tb/#"], "max_bytes": str(max_bytes), "partitions": partitions})


def measure_disturbance(options: Options, nodes: list[Node], count: int, report: Report) -> None:
    def probe() -> float:
        return float(run_ternbench(options.ternbench, nodes, PROBE)["latency_us"]["p99"] / 1000)

    def probe_beside_replay() -> float:
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            p99 = pool.submit(probe)
            while not p99.done():
                measure_replay(nodes, lambda node: run_load(options, [node], REPLAY, count))
            return p99.result()

    alone, beside = (statistics.median(p99s) for p99s in zip(*((probe(), probe_beside_replay()) for _ in range(3))))
    report(Row("Other clients' p99 latency without a replay", f"{alone:.1f} ms"))
    report(at_most("Other clients' p99 latency during a replay", beside, round(2 * alone, 1), "ms", 1))


def measure_repair(nodes: list[Node], report: Report) -> None:
    size = int(call_api(nodes[0], "GET", "/streams/tb")["bytes"])

    def is_repaired() -> bool:
        voters = {sum(copy["votes"] and not copy["copying"] for copy in shard["copies"]) for shard in list_shards(nodes[0])}
        return voters == {len(nodes)} and measure_disk(nodes[-1]) > size / 2

    nodes[-1].kill()
    shutil.rmtree(nodes[-1].data_dir)
    start = time.monotonic()
    nodes[-1].start_again().await_ready(DEADLINE_S)
    wait_for(is_repaired, "the repair", DEADLINE_S, 0.1)
    seconds = time.monotonic() - start
    report(Row("Repair of a node that has lost its disk", f"{seconds:.1f} s for {format_number(size / MIB)} MiB"))


def measure_log(replicas: int, options: Options, report: Report) -> None:
    count = scale(options, 3_000_000 // replicas)
    rivals = measure_jetstream(replicas, count // 5)
    with run_nodes(options, replicas) as nodes:
        def measure_writes(workload: str) -> Cost:
            return measure_cost(nodes, lambda: run_load(options, nodes, f"{workload} --incompressible", count), True)

        durable = measure_writes(DURABLE)
        report(make_cost_row("Durable QoS 1 delivery", replicas, durable))

        def compare(name: str, cost: Cost, share_max: float, rival: Cost) -> None:
            limit_us = share_max * durable.cpu_us
            report(make_cost_row(name, replicas, cost, rival, f"at most {format_number(limit_us)} µs", cost.cpu_us <= limit_us))
            report(Row(f"{name}: JetStream", str(rival), "more CPU than TernMQ", rival.cpu_us > cost.cpu_us, cells={}))

        create_stream(nodes[0], 1024 * MIB)
        compare("Append", measure_writes(APPEND), 1, rivals[0])
        for qos, rival in zip((1, 0), rivals[1:]):
            cost = measure_replay(nodes, lambda node: run_load(options, [node], f"{REPLAY} --subscriber-qos {qos}", count))
            compare(f"Replay at QoS {qos}", cost, 0.5, rival)
        if replicas == 1:
            measure_disturbance(options, nodes, count, report)
        else:
            measure_repair(nodes, report)


def time_redelivery(victim: Node, survivor: Node, kills_node: bool) -> float:
    with contextlib.ExitStack() as stack:
        holder = RawClient(victim.port, keepalive=0)
        stack.callback(holder.close)
        holder.subscribe("$queue/jobs", qos=1)
        heir = open_client(stack, survivor, "heir").await_connack()
        heir.send_publish("jobs", b"job")
        heir.await_puback()
        wait_for(lambda: call_api(survivor, "GET", "/queues/jobs")["in_flight"], "a member to hold the job")
        heir.subscribe("$queue/jobs")
        start = time.monotonic()
        (victim.kill if kills_node else holder.close)()
        heir.receive(b"job")
        seconds = time.monotonic() - start
        wait_for(lambda: not int(call_api(survivor, "GET", "/queues/jobs")["lag_messages"]), "the job to finish")
    if kills_node:
        victim.start_again().await_ready(DEADLINE_S)
        await_balance([survivor])
    return seconds


def measure_queue(options: Options, report: Report) -> None:
    count = scale(options, 500_000)
    with run_nodes(options, 3) as nodes:
        call_api(nodes[0], "POST", "/queues", {"name": "tb", "filter": "tb/1/0/+/+"})  # ternbench's shared subscription
        cost = measure_cost(nodes, lambda: run_load(options, nodes, f"{FAN_IN} -S 16 --shared", count))
        wait_for(lambda: int(call_api(nodes[0], "GET", "/queues/tb")["finished"]) == count, "the queue to finish every message")
        report(make_cost_row("Work queue with 16 members", 3, cost, None, "at least 50,000/s", cost.per_second >= 50_000))
        call_api(nodes[0], "POST", "/queues", {"name": "jobs", "filter": "jobs"})
        for name, kills_node, limit_ms in (("a queue member", False, 100), ("a queue member's node", True, 3000)):
            longest = max(time_redelivery(node, nodes[number - 1], kills_node) for number, node in enumerate(nodes))
            report(at_most(f"Redelivery after {name} is killed, longest of three", 1000 * longest, limit_ms, "ms"))


def measure_trimming(options: Options, report: Report) -> None:
    max_bytes, count = scale(options, 1024) * MIB, scale(options, 12_000_000)
    with concurrent.futures.ThreadPoolExecutor(1) as pool, run_nodes(options, 1) as (node,):
        create_stream(node, max_bytes, 4)
        load, peak = pool.submit(run_load, options, [node], f"{APPEND} --incompressible", count), 0
        while not load.done():
            peak = max(peak, measure_disk(node, "tables"))
            time.sleep(0.05)
        await_tables([node])
        stream = call_api(node, "GET", "/streams/tb")
        appended = load.result() * int(stream["bytes"]) / int(stream["messages"])
        report(at_most(f"Peak disk usage per byte of `max_bytes` ({max_bytes // MIB:,} MiB)", peak / max_bytes, 1.5, digits=2))
        written = count_written_bytes(node.process.pid, "rocksdb")
        report(at_most("Bytes written to disk per appended byte", written / appended, 4, digits=2))
        call_api(node, "POST", "/streams/tb/purge", {})
        await_tables([node])
        report(Row("Disk usage after a purge and the next checkpoint", f"{measure_disk(node, 'tables') / MIB:.0f} MiB"))


def measure_restart(node: Node) -> tuple[float, float]:
    """Returns the seconds until it is ready, and its MiB when it is idle."""
    node.stop(deadline_s=DEADLINE_S)
    start = time.monotonic()
    node.start_again().await_ready(DEADLINE_S)
    seconds = time.monotonic() - start
    await_tables([node])
    return seconds, node.anonymous_bytes() / MIB


def measure_long_stream(options: Options, report: Report) -> None:
    count = scale(options, 50_000_000)
    with run_nodes(options, 1) as (node,):
        create_stream(node, scale(options, 14_000) * MIB)
        empty_s, empty_mib = measure_restart(node)
        appended = 0
        for total in (count // 10, count):
            appended += run_load(options, [node], APPEND, total - appended)
            await_tables([node])
            report(Row(f"Memory just after {total:,} appends", f"{node.anonymous_bytes() / MIB:.0f} MiB"))
        full_s, full_mib = measure_restart(node)
        if (stored := int(call_api(node, "GET", "/streams/tb")["messages"])) != count:
            raise RunFailed(f"the stream has {stored} of {count} records")
        report(at_most(f"Extra idle memory after a restart with {count:,} records", full_mib - empty_mib, 16, "MiB", 1))
        report(at_most(f"Extra startup time with {count:,} records", full_s - empty_s, 1, "s", 2))


PARTS: dict[str, Callable[[Options, Report], None]] = {
    "one-node": functools.partial(measure_log, 1),
    "three-nodes": functools.partial(measure_log, 3),
    "queue": measure_queue,
    "trimming": measure_trimming,
    "long": measure_long_stream,
}


def add_part_arguments(parser: argparse.ArgumentParser, parts: list[str]) -> None:
    parser.add_argument("--only", nargs="+", choices=parts, default=parts, metavar="PART", help="parts to run")
    parser.add_argument("--scale", type=float, default=1, help="1: the full sizes; 0.02: a quick run")
    parser.add_argument("--deadline", type=int, default=PART_DEADLINE_S, metavar="SECONDS", help="time limit of each part")
    add_programs(parser, "ternmq", "ternbench")


def check_part_options(options: Options) -> None:
    if not 0 < options.scale <= 1 or options.deadline < 1:
        raise UsageError("--scale must be above 0 and at most 1, and --deadline at least 1")
    require_programs(options, "ternmq", "ternbench")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_part_arguments(parser, list(PARTS))


def run(options: Options) -> int:
    check_part_options(options)
    if {"one-node", "three-nodes"} & set(options.only) and not jetstream.NATS_SERVER:
        raise UsageError("nats-server is not installed; run tools/install-packages test")
    if run_parts([(name, options.deadline, functools.partial(PARTS[name], options)) for name in options.only], is_on_page=True):
        raise RunFailed(TARGET_MISSED + "see the rows that say MISSED")
    return 0
