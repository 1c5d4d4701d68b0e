"""Runs nats-server with one JetStream stream, and loads it through the NATS protocol.

Messages are sent and counted a batch at a time, which is also what costs the server least.
"""

import contextlib
import dataclasses
import json
import os
import random
import re
import shutil
import socket
import subprocess
import tempfile
from typing import Any, Iterator

from support.broker_process import die_with_parent, free_port, wait_for  # type: ignore[import]

from .errors import RunFailed

NATS_SERVER = shutil.which("nats-server", path=os.environ.get("PATH", "") + ":/usr/sbin")
TIMEOUT_S = 30
ACK_SUBJECT = re.compile(rb" (\$JS\.ACK\.\S+) ")


@dataclasses.dataclass(frozen=True)
class NatsNode:
    port: int
    data_dir: str
    process: "subprocess.Popen[bytes]"


class Connection(contextlib.AbstractContextManager["Connection"]):
    """Receives what is sent to its inbox. No payload may contain a line feed."""

    def __init__(self, node: NatsNode, timeout_s: float = TIMEOUT_S) -> None:
        self.socket = socket.create_connection(("127.0.0.1", node.port), timeout_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._inbox = b"in.%d.%d" % (node.port, self.socket.getsockname()[1])
        self._partial_line = b""
        self.socket.sendall(b'CONNECT {"verbose":false}\r\nSUB %s 1\r\n' % self._inbox)

    def __exit__(self, *error: object) -> None:
        self.socket.close()

    def encode_request(self, subject: str, payload: bytes) -> bytes:
        return b"PUB %s %s %d\r\n%s\r\n" % (subject.encode(), self._inbox, len(payload), payload)

    def read_until(self, marker: bytes, count: int) -> bytes:
        """Returns whole lines, in which the marker occurs this often."""
        parts = []
        while count > 0:
            if not (received := self.socket.recv(1 << 18)):
                raise ConnectionError("nats-server closed the connection")
            lines, line_feed, self._partial_line = (self._partial_line + received).rpartition(b"\n")
            if b"PING\r" in lines:
                self.socket.sendall(b"PONG\r\n")
            if b'"error":' in lines:
                raise RunFailed(f"nats-server: {lines[-300:]!r}")
            count -= lines.count(marker)
            parts += [lines, line_feed]
        return b"".join(parts)

    def call_api(self, method: str, request: object) -> Any:
        self.socket.sendall(self.encode_request(f"$JS.API.{method}", json.dumps(request).encode()))
        lines = self.read_until(b'{"type":', 1).splitlines()
        return json.loads(next(line for line in lines if line.startswith(b"{")))


def create_stream(nodes: list[NatsNode]) -> bool:
    """False while the servers are starting."""
    with contextlib.suppress(OSError, RunFailed), Connection(nodes[0], 1) as connection:
        config = {"name": "tb", "subjects": ["tb.>"], "storage": "file", "num_replicas": len(nodes)}
        connection.call_api("STREAM.CREATE.tb", config)
        for node in nodes:
            with Connection(node, 1) as publisher:
                publisher.socket.sendall(publisher.encode_request("tb.ready", b""))
                publisher.read_until(b'"seq":', 1)
        return True
    return False


@contextlib.contextmanager
def run_jetstream(count: int) -> Iterator[list[NatsNode]]:
    """The stream is in files, with a replica on every node. All other settings are the defaults."""
    routes = [f"nats://127.0.0.1:{free_port()}" for _ in range(count)]
    with tempfile.TemporaryDirectory(prefix="ternmq-nats-") as folder, contextlib.ExitStack() as stack:
        nodes = []
        for number, route in enumerate(routes):
            port, data_dir = free_port(), f"{folder}/{number}"
            command = [str(NATS_SERVER), "-js", "-a", "127.0.0.1", "-p", str(port), "-sd", data_dir, "-n", f"nats-{number}"]
            if count > 1:
                command += ["--cluster_name", "tb", "--cluster", route, "--routes", ",".join(routes)]
            process = stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent))
            stack.callback(process.kill)
            nodes.append(NatsNode(port, data_dir, process))
        wait_for(lambda: create_stream(nodes), "JetStream to create its stream", TIMEOUT_S, 0.2)
        yield nodes


def append(nodes: list[NatsNode], count: int, publishers: int, window: int, payload_bytes: int) -> int:
    """Returns the number of acknowledged messages, which is at least `count`."""
    payload = random.Random(1).randbytes(payload_bytes).replace(b"\n", b" ")
    rounds = count // (publishers * window) + 1
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Connection(nodes[number % len(nodes)])) for number in range(publishers)]
        for turn in range(rounds + 1):
            for number, connection in enumerate(connections):
                if turn > 0:
                    connection.read_until(b'"seq":', window)
                if turn < rounds:
                    connection.socket.sendall(connection.encode_request(f"tb.1.0.{number}.0", payload) * window)
    return rounds * publishers * window


def replay(node: NatsNode, count: int, window: int, acknowledges: bool) -> int:
    """Reads the first `count` messages with a pull consumer whose state is neither stored nor replicated. Returns `count`."""
    config = {"ack_policy": "explicit" if acknowledges else "none", "num_replicas": 1, "mem_storage": True}
    with Connection(node) as connection:
        name = connection.call_api("CONSUMER.CREATE.tb", {"stream_name": "tb", "config": config})["name"]
        for first in range(0, count, window):
            batch = min(window, count - first)
            connection.socket.sendall(connection.encode_request(f"$JS.API.CONSUMER.MSG.NEXT.tb.{name}", b"%d" % batch))
            lines = connection.read_until(b" $JS.ACK.", batch)
            if acknowledges:
                connection.socket.sendall(b"".join(b"PUB %s 0\r\n\r\n" % subject for subject in ACK_SUBJECT.findall(lines)))
    return count
