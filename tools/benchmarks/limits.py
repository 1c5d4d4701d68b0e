"""Measures what wide fan-out, large messages, backlogs, subscriptions and a slow disk cost, and prints a Markdown table.

    tools/bench limits [--scale 0.1] [--only fanout large]

  fanout         1 MB to 20,000 offline sessions on three nodes; then all of them return
  large          a payload of 200 MB on three nodes, to a durable and an ephemeral subscriber
  retained       the same with the retain flag, and to a later subscriber
  backlog        20 times node.memory=256MiB in messages of 10 KB on three nodes, filled and drained
  subscriptions  memory of 200,000 durable subscriptions on one node
  slow-disk      each sync of the leader takes 1 s longer

--scale multiplies the sessions of fanout, the payload and the backlog. The subscriptions are never scaled down, because
fixed costs would hide theirs. Each part gets new nodes in $TMPDIR; the full backlog needs about 25 GB there. Figures per node
are those of the worst node. A part that fails or reaches its time limit reports a missed target, and the next one starts.
Exit code: 0 all targets met, 1 a target missed, 2 usage error.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import functools
import itertools
import math
import random
import statistics
import time
from pathlib import Path
from typing import Any, Callable

from faulty_disk import FaultyDisk  # type: ignore[import]

from .harness.client import Client
from .harness.errors import RunFailed, UsageError, log
from .harness.nodes import MIB, Node, find_leader, measure_disk, measure_peak, poll, reset_peaks, run_cluster, sum_metric
from .harness.options import TOP, add_programs, require_programs
from .harness.report import Part, Report, Row, all_of, at_most, duration, run_parts
from .harness.traffic import Bystander, create_offline_sessions, open_client, start_bystanders, stop_bystanders

# Figures of memory and disk are taken when the changes have reached the tables.
FREQUENT_CHECKPOINTS = {"storage.checkpoint_interval": "2s"}
SETTLE_S = 5
# A long loop stops this long before the part's deadline, so that its figures are still reported.
RESERVE_S = 15

LARGEST_PAYLOAD = 256 * MIB - 1024  # leaves room for the headers
BUDGET = 256 * MIB
BACKLOG_MESSAGE_BYTES = 10_000
MESSAGES_PER_SESSION = 5000  # fits a session's queue


@dataclasses.dataclass(frozen=True)
class Options:
    ternmq: str
    faulty_disk: Path
    scale: float
    wave: int
    deadline: float  # of the part, by time.monotonic()

    def seconds_left(self) -> float:
        return self.deadline - time.monotonic()

    def scale_size(self, size: int) -> int:
        return max(1, round(size * self.scale))


def make_payload(size: int) -> bytes:
    """Incompressible, and the same in every run."""
    generator = random.Random(size)
    return b"".join(generator.randbytes(min(MIB, size - offset)) for offset in range(0, size, MIB))


def await_checkpoints(nodes: list[Node]) -> None:
    time.sleep(SETTLE_S)
    if not poll(lambda: sum_metric(nodes, "ternmq_young_rows_bytes") < MIB, 15):
        log("dirty rows remain after 15 s; the next figures may lack a checkpoint")


def return_wave(nodes: list[Node], names: list[str], payload: bytes) -> tuple[int, int]:
    """Connects the sessions at once. Returns how many got the message intact, and how many connections failed."""
    intact = 0

    def receive(client: Client) -> None:
        nonlocal intact
        intact += client.await_connack().receive(payload)
        client.send_ping()

    def run_step(step: Callable[[Client], None], clients: list[Client]) -> list[Client]:
        passed, errors = [], []
        for client in clients:
            try:
                step(client)
                passed.append(client)
            except ConnectionError as error:
                errors.append(error)
        if errors:
            log(f"{len(errors)} returning clients failed; the first is {errors[0]}")
        return passed

    with contextlib.ExitStack() as stack:
        clients = [open_client(stack, nodes[number % len(nodes)], name, durable=True) for number, name in enumerate(names)]
        connected = run_step(Client.await_ping_response, run_step(receive, clients))
    return intact, len(names) - len(connected)


def measure_fanout(options: Options, report: Report) -> None:
    names = [f"device-{number}" for number in range(options.scale_size(20_000))]
    payload = make_payload(1_000_000)
    with run_cluster(options.ternmq, 3, FREQUENT_CHECKPOINTS) as nodes, contextlib.ExitStack() as stack:
        create_offline_sessions(nodes, names, lambda name: ["firmware"])
        bystanders = start_bystanders(stack, nodes)
        publisher = open_client(stack, nodes[1], "publisher").await_connack()
        await_checkpoints(nodes)
        disks, baselines = [measure_disk(node) for node in nodes], reset_peaks(nodes)
        start = time.monotonic()
        publisher.send_publish("firmware", payload)
        publisher.await_puback()
        report(duration(f"1 MB to {len(names):,} offline sessions: acknowledged after", time.monotonic() - start))
        await_checkpoints(nodes)
        added = max(measure_disk(node) - disk for node, disk in zip(nodes, disks))
        report(at_most("disk added per node", added / MIB, 64, "MiB"))
        report(at_most("peak memory added per node", measure_peak(nodes, baselines) / MIB, 64, "MiB"))
        start = time.monotonic()
        firsts = itertools.takewhile(lambda _: options.seconds_left() > RESERVE_S, range(0, len(names), options.wave))
        waves = [return_wave(nodes, names[first:first + options.wave], payload) for first in firsts]
        if len(waves) * options.wave < len(names):
            report(all_of("sessions that returned within the time limit", len(waves) * options.wave, len(names)))
        report(duration(f"all return, {min(options.wave, len(names)):,} at once", time.monotonic() - start))
        report(all_of("sessions that got it intact", sum(intact for intact, _ in waves), len(names)))
        report(at_most("returning clients refused or disconnected", sum(failed for _, failed in waves), 0))
        report(Row("peak memory added per node while they return", f"{measure_peak(nodes, baselines) / MIB:,.0f} MiB"))
        report(Row("longest wait of another client", f"{stop_bystanders(bystanders, nodes, report):.2f} s"))


def measure_large_message(options: Options, report: Report, retain: bool) -> None:
    payload = make_payload(min(options.scale_size(200_000_000), LARGEST_PAYLOAD))
    # The stack closes the clients before the pool waits for its readers.
    with (run_cluster(options.ternmq, 3, {"mqtt.max_packet_size": "256MiB", **FREQUENT_CHECKPOINTS}) as nodes,
          concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack):
        def connect(node: Node, name: str, durable: bool = False) -> Client:
            return open_client(stack, node, name, durable, options.seconds_left()).await_connack()

        def report_delivery(receiver: str, intact: bool) -> None:
            outcome = f"after {time.monotonic() - start:.1f} s" if intact else "corrupted"
            report(Row(f"delivered to {receiver}", outcome, "intact", intact))

        subscribers = {"an ephemeral subscriber": connect(nodes[0], "ephemeral").subscribe("large"),
                       "a durable subscriber": connect(nodes[2], "durable", durable=True).subscribe("large")}
        publisher = connect(nodes[1], "publisher")
        time.sleep(2)  # spare journal segments are created in the background
        report(at_most("disk of an empty node", max(map(measure_disk, nodes)) / MIB, 128, "MiB"))
        bystanders, baselines = start_bystanders(stack, nodes), reset_peaks(nodes)
        readers = {name: pool.submit(client.receive, payload) for name, client in subscribers.items()}
        start = time.monotonic()
        publisher.send_publish("large", payload, retain)
        publisher.await_puback()
        report(duration(f"{len(payload) / 1e6:,.0f} MB: acknowledged after", time.monotonic() - start))
        for name, reader in readers.items():
            report_delivery(name, reader.result())
        await_checkpoints(nodes)
        if retain:
            start = time.monotonic()
            report_delivery("a later subscriber", connect(nodes[2], "later").subscribe("large").receive(payload))
        report(at_most("longest wait of another client", stop_bystanders(bystanders, nodes, report), 0.5, "s", 2))
        report(at_most("peak memory added per node", measure_peak(nodes, baselines) / len(payload), 3, "times the payload", 1))


def measure_backlog(options: Options, report: Report) -> None:
    wanted = math.ceil(options.scale_size(20 * BUDGET) / BACKLOG_MESSAGE_BYTES)
    names = [f"consumer-{number}" for number in range(max(100, math.ceil(wanted / MESSAGES_PER_SESSION)))]
    rounds = math.ceil(wanted / len(names))
    noise = make_payload(16 * MIB)

    def make_message(round_number: int, session: int) -> bytes:
        number = round_number * len(names) + session
        offset = number * BACKLOG_MESSAGE_BYTES % (len(noise) - BACKLOG_MESSAGE_BYTES)
        return number.to_bytes(8, "big") + noise[offset:offset + BACKLOG_MESSAGE_BYTES - 8]

    def fill(publishers: list[Client]) -> int:
        """Returns the rounds that were acknowledged. Leaves a third of the time for draining them."""
        stop_at_s = RESERVE_S + options.seconds_left() / 3
        for round_number in range(rounds):
            try:
                if options.seconds_left() < stop_at_s:
                    raise TimeoutError("the time limit is near; --deadline allows more")
                for session, name in enumerate(names):
                    publishers[session // 10].send_publish(f"backlog/{name}", make_message(round_number, session))
                for session in range(len(names)):
                    publishers[session // 10].await_puback()
            except OSError as error:
                log(f"filling stopped: {error}")
                return round_number
        return rounds

    with run_cluster(options.ternmq, 3, {"node.memory": BUDGET}) as nodes, contextlib.ExitStack() as stack:
        create_offline_sessions(nodes, names, lambda name: [f"backlog/{name}"])
        bystanders = start_bystanders(stack, nodes)
        # Each has 10 sessions to itself, which keeps their messages in order.
        publishers = [open_client(stack, nodes[number % 3], f"publisher-{number}").await_connack()
                      for number in range(math.ceil(len(names) / 10))]
        start = time.monotonic()
        filled = fill(publishers)
        total = filled * len(names)
        report(duration(f"{total * BACKLOG_MESSAGE_BYTES / BUDGET:.1f} times the budget: filled in", time.monotonic() - start))
        report(all_of("messages of 10 KB queued", total, rounds * len(names)))
        report(at_most("peak memory per node while it fills", measure_peak(nodes) / MIB, BUDGET / MIB, "MiB"))
        reset_peaks(nodes)
        start = time.monotonic()
        consumers = [open_client(stack, nodes[number % 3], name, durable=True).await_connack()
                     for number, name in enumerate(names)]
        round_numbers = itertools.takewhile(lambda _: options.seconds_left() > RESERVE_S, range(filled))
        intact = sum(consumer.receive(make_message(round_number, session))
                     for round_number in round_numbers for session, consumer in enumerate(consumers))
        report(duration("drained in", time.monotonic() - start))
        report(all_of("messages intact and in order", intact, total))
        report(at_most("peak memory per node while it drains", measure_peak(nodes) / MIB, BUDGET / MIB, "MiB"))
        report(Row("longest wait of another client", f"{stop_bystanders(bystanders, nodes, report):.2f} s"))
        poll(lambda: max(node.rss_bytes() for node in nodes) <= BUDGET / 2, 10)
        unthrottled_mib = BUDGET * 4 // 5 // MIB  # backpressure starts at 80 %
        report(at_most("memory per node afterwards", max(node.rss_bytes() for node in nodes) / MIB, unthrottled_mib, "MiB"))
        report(all_of("nodes ready afterwards", sum(node.get("/readyz")[0] == 200 for node in nodes), len(nodes)))


def measure_subscriptions(options: Options, report: Report) -> None:
    names = [f"s{number}" for number in range(max(4000, options.scale_size(4000)))]
    per_session = 50
    with run_cluster(options.ternmq, 1, FREQUENT_CHECKPOINTS) as nodes:
        time.sleep(1)
        before = nodes[0].anonymous_bytes()
        create_offline_sessions(nodes, names, lambda name: [f"site/{name}/channel/{number}" for number in range(per_session)])
        await_checkpoints(nodes)
        time.sleep(2)  # the allocator returns free pages within half a second
        count = len(names) * per_session
        added = nodes[0].anonymous_bytes() - before
        report(at_most(f"memory per durable subscription, of {count:,}", added / count, 300, "bytes"))


def measure_slow_disk(options: Options, report: Report) -> None:
    if not options.faulty_disk.is_file():
        raise RunFailed(f"{options.faulty_disk} does not exist; build the target faulty_disk, or name it with --faulty-disk")
    disks: dict[Node, Any] = {}

    def attach_disk(node: Node) -> None:
        disks[node] = FaultyDisk(str(options.faulty_disk), forgets=False)
        disks[node].put_beneath(node)

    with run_cluster(options.ternmq, 3, {}, attach_disk) as nodes, contextlib.ExitStack() as stack:
        slow, healthy = nodes[0], nodes[1:]
        bystanders = [Bystander(stack, node, f"bystander-{number}", durable=True) for number, node in enumerate(healthy)]
        time.sleep(2)
        disks[slow].slow(1.0)
        start = time.monotonic()
        if not poll(lambda: find_leader(healthy) and not find_leader([slow]), 20):
            report(Row("syncs of 1 s: another node leads after", "more than 20 s", "at most 10 s", False))
            return
        report(at_most("syncs of 1 s: another node leads after", time.monotonic() - start, 10, "s", 1))
        seen = [len(bystander.waits) for bystander in bystanders]
        report(at_most("leadership returns to the slow node within 10 s", poll(lambda: find_leader([slow]), 10), 0))
        report(Row("longest wait of a client on a healthy node", f"{stop_bystanders(bystanders, healthy, report):.2f} s"))
        median = max(statistics.median(bystander.waits[first:] or [math.inf]) for bystander, first in zip(bystanders, seen))
        report(at_most("median time of a durable message afterwards", median, 0.5, "s", 3))


# With the default time limit in seconds. The longest part is last.
PARTS: dict[str, tuple[Callable[[Options, Report], None], int]] = {
    "subscriptions": (measure_subscriptions, 60),
    "slow-disk": (measure_slow_disk, 60),
    "large": (functools.partial(measure_large_message, retain=False), 60),
    "retained": (functools.partial(measure_large_message, retain=True), 60),
    "fanout": (measure_fanout, 150),
    "backlog": (measure_backlog, 900),
}


def find_faulty_disk(ternmq: Path) -> Path:
    """Prefers the build directory of the program."""
    builds = [ternmq.parent.parent, *sorted(TOP.glob("build/*"), key=lambda build: build.name != "release")]
    libraries = [build / "tests/nemesis/libfaulty_disk.so" for build in builds]
    return next((library for library in libraries if library.is_file()), libraries[0])


def make_part(name: str, options: argparse.Namespace) -> Part:
    measure, default_deadline_s = PARTS[name]
    deadline_s = options.deadline or default_deadline_s
    faulty_disk = (options.faulty_disk or find_faulty_disk(Path(options.ternmq).resolve())).resolve()
    return name, deadline_s, lambda report: measure(
        Options(options.ternmq, faulty_disk, options.scale, options.wave, time.monotonic() + deadline_s), report)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--scale", type=float, default=1, help="1: the sizes above; 0.1: a tenth")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS), metavar="PART", help="parts to run")
    parser.add_argument("--wave", type=int, default=1000, help="sessions of fanout that return at once")
    parser.add_argument("--deadline", type=int, metavar="SECONDS",
                        help="time limit of each part (default: 60 to 900, by part)")
    parser.add_argument("--faulty-disk", type=Path, metavar="LIBRARY",
                        help="libfaulty_disk.so for slow-disk (default: from a build directory)")
    add_programs(parser, "ternmq")


def run(options: argparse.Namespace) -> int:
    if not 0 < options.scale <= 100 or options.wave < 1 or (options.deadline is not None and options.deadline < 1):
        raise UsageError("--scale must be above 0 and at most 100, and --wave and --deadline at least 1")
    require_programs(options, "ternmq")
    return run_parts(make_part(name, options) for name in options.only)
