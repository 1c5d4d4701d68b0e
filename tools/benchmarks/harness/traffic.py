"""Offline sessions, and bystanders that show what a load does to other clients."""

import contextlib
import threading
import time
from typing import Callable

from .client import TIMEOUT_S, Client
from .errors import log
from .nodes import Node, sum_metric
from .report import Report, at_most

SESSIONS_AT_ONCE = 100
BYSTANDER_PAUSE_S = 0.05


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
                    log(f"bystander {error}")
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
