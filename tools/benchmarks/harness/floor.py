"""Runs ternfloor, which does only the system calls, syncs and RPCs of a broker."""

import contextlib
import dataclasses
import socket
import subprocess
import tempfile
from pathlib import Path
from typing import Iterator

from support.broker_process import die_with_parent, free_port, wait_for  # type: ignore[import]

PINGREQ, PINGRESP = b"\xc0\0", b"\xd0\0"
START_S = 60


@dataclasses.dataclass(frozen=True)
class FloorNode:
    port: int
    process: "subprocess.Popen[bytes]"

    def is_serving(self) -> bool:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port), 1) as connection:
            connection.sendall(PINGREQ)
            return connection.recv(2) == PINGRESP
        return False


@contextlib.contextmanager
def run_floor(program: Path, count: int, tick_us: int, durable: bool = True) -> Iterator[list[FloorNode]]:
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(count)] if count > 1 else []
    with tempfile.TemporaryDirectory(prefix="ternfloor-") as folder, contextlib.ExitStack() as stack:
        nodes = []
        for number in range(count):
            port = free_port()
            command = [str(program), f"{folder}/{number}" if durable else "-", str(port), str(tick_us), str(number), *addresses]
            process = stack.enter_context(subprocess.Popen(command, preexec_fn=die_with_parent))
            stack.callback(process.kill)
            nodes.append(FloorNode(port, process))
        for node in nodes:
            wait_for(node.is_serving, "ternfloor to serve", START_S)
        yield nodes
