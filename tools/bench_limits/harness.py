"""Nodes, offline sessions and bystanders for the parts of the benchmark."""

import contextlib
import dataclasses
import sys
import threading
import time
from pathlib import Path
from typing import Any, Callable, ContextManager, Iterator, Sequence

# The test helpers have no type annotations.
from support.broker_process import BrokerProcess, wait_for  # type: ignore[import]
from support.cluster import cluster_settings, newcomer_settings  # type: ignore[import]

from .client import TIMEOUT_S, Client
from .report import Report, at_most

MIB = 1 << 20
FOUNDERS = 3
SESSIONS_AT_ONCE = 100
BYSTANDER_PAUSE_S = 0.05

Node = Any  # a BrokerProcess


class RunFailed(Exception):
    """A part cannot go on."""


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


def run_nodes(options: Options, count: int, settings: dict[str, Any],
              prepare: Callable[[Node], None] = lambda node: None) -> ContextManager[list[Node]]:
    return run_cluster(options.ternmq, count, settings, prepare)


@contextlib.contextmanager
def run_cluster(program: str, count: int, settings: dict[str, Any],
                prepare: Callable[[Node], None] = lambda node: None) -> Iterator[list[Node]]:
    """Ready nodes, the leader first. `prepare` is called for each before its start."""
    # Restores the defaults that BrokerProcess changes for tests. With mqtt.max_packet_size it leaves the segments alone.
    defaults: dict[str, Any] = {"node.threads": 0, "log.level": "warn"}
    if "mqtt.max_packet_size" not in settings:
        defaults["storage.segment_bytes"] = "32MiB"
    nodes: list[Node] = []

    def start_node(own: dict[str, Any]) -> Node:
        nodes.append(BrokerProcess({**defaults, **settings, **own}, program=program))
        prepare(nodes[-1])
        return nodes[-1].start(ready=False)

    try:
        founders = cluster_settings(min(count, FOUNDERS)) if count > 1 else [{}]
        for node in [start_node(own) for own in founders]:
            node.await_ready(60)
        for number in range(FOUNDERS, count):
            start_node({**founders[0], **newcomer_settings(number)}).await_ready(60)
        leader = nodes[0] if count == 1 else wait_for(lambda: find_leader(nodes), "a leader", 30, 0.1)
        yield sorted(nodes, key=lambda node: node is not leader)
    except Exception:
        for number, node in enumerate(nodes):
            print(f"--- log of node {number}\n{node.log_tail(5)}", file=sys.stderr)
        raise
    finally:
        for node in nodes:
            node.cleanup()


def find_leader(nodes: list[Node]) -> Node | None:
    return next((node for node in nodes if node.metric("ternmq_store_leader")), None)


def sum_metric(nodes: list[Node], name: str) -> int:
    return round(sum(node.metric(name) or 0 for node in nodes))


def poll(condition: Callable[[], object], deadline_s: float) -> bool:
    """False if the condition is not met in time."""
    end = time.monotonic() + deadline_s
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(0.1)
    return True


def measure_disk(node: Node) -> int:
    total = 0
    for path in Path(node.data_dir).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def reset_peaks(nodes: list[Node]) -> list[int]:
    """Returns the resident memory of each node."""
    for node in nodes:
        node.reset_peak_rss()
    return [node.rss_bytes() for node in nodes]


def measure_peak(nodes: list[Node], baselines: Sequence[int] = ()) -> int:
    """The highest resident memory of a node since reset_peaks, above its baseline."""
    return max(int(node.peak_rss_bytes()) - baseline for node, baseline in zip(nodes, baselines or [0] * len(nodes)))


def open_client(stack: contextlib.ExitStack, node: Node, client_id: str, durable: bool = False,
                timeout_s: float = TIMEOUT_S) -> Client:
    """CONNECT is sent, and the client is closed with the stack."""
    return stack.enter_context(contextlib.closing(Client(node.port, client_id, durable, timeout_s)))


def create_offline_sessions(nodes: list[Node], names: list[str], filters_of: Callable[[str], list[str]]) -> None:
    for first in range(0, len(names), SESSIONS_AT_ONCE):
        with contextlib.ExitStack() as stack:
            clients = [open_client(stack, nodes[number % len(nodes)], name, durable=True)
                       for number, name in enumerate(names[first:first + SESSIONS_AT_ONCE])]
            for client in clients:
                client.await_connack().send_subscribe(filters_of(client.client_id))
            for client in clients:
                client.await_suback()
                client.close()


class Bystander(threading.Thread):
    """Sends small messages from one client to another on the same node, until it is stopped or disconnected."""

    def __init__(self, stack: contextlib.ExitStack, node: Node, name: str, durable: bool) -> None:
        super().__init__(daemon=True)
        self.waits: list[float] = []
        self.failed = False
        self.stopping = threading.Event()
        self._topic = name
        self._subscriber = open_client(stack, node, f"{name}-in", durable).await_connack().subscribe(name)
        self._publisher = open_client(stack, node, f"{name}-out").await_connack()
        stack.callback(self.stopping.set)
        self.start()

    def run(self) -> None:
        while not self.failed and not self.stopping.wait(BYSTANDER_PAUSE_S):
            start = time.monotonic()
            try:
                self._publisher.send_publish(self._topic, b"x")
                self._publisher.await_puback()
                self._subscriber.receive(b"x")
            except OSError as error:
                self.failed = True
                if not self.stopping.is_set():
                    print(f"bystander {error}", file=sys.stderr)
            self.waits.append(time.monotonic() - start)


def start_bystanders(stack: contextlib.ExitStack, nodes: list[Node]) -> list[Bystander]:
    """A durable and an ephemeral one on each node."""
    return [Bystander(stack, node, f"bystander-{number}-{'durable' if durable else 'ephemeral'}", durable)
            for number, node in enumerate(nodes) for durable in (True, False)]


def stop_bystanders(bystanders: list[Bystander], nodes: list[Node], report: Report) -> float:
    """Reports what has disturbed them, and returns their longest wait."""
    for bystander in bystanders:
        bystander.stopping.set()
    for bystander in bystanders:
        bystander.join()
    report(at_most("other clients disconnected", sum(bystander.failed for bystander in bystanders), 0))
    report(at_most("leases lost", sum_metric(nodes, "ternmq_leases_lost_total"), 0))
    return max((wait for bystander in bystanders for wait in bystander.waits), default=0.0)
