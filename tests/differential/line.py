"""The TCP proxy between the bridges and the remote broker. It can be cut, and it counts the messages that cross."""

import contextlib
import socket

from raw_client import CONNACK, PUBLISH, SUBACK
from support.broker_process import free_port

from script import MARKERS


def take_packets(buffer):
    """Removes the complete packets from the buffer, and yields the type and the first bytes of each."""
    while True:
        header = next((at + 1 for at in range(1, min(5, len(buffer))) if buffer[at] < 128), None)
        if header is None:
            return
        end = header + sum((byte & 127) << 7 * at for at, byte in enumerate(buffer[1:header]))
        if end > len(buffer):
            return
        yield buffer[0] >> 4, bytes(buffer[header:min(end, header + 20)])
        del buffer[:end]


class Line:
    def __init__(self, loop, remote_port):
        self.port = free_port()
        self.messages = 0  # without markers
        self._loop, self._remote_port = loop, remote_port
        self._listener = None
        self._peers = {}
        self._accepted = set()  # sockets on which the remote broker has accepted a bridge
        self._subscribed = set()
        self.listen()

    def is_cut(self):
        return self._listener is None

    def count_bridges(self):
        return len(self._accepted)

    def has_subscribed(self):
        return self._accepted <= self._subscribed

    def listen(self):
        """Connections wait in the backlog until forward()."""
        self._listener = socket.create_server(("127.0.0.1", self.port))

    def forward(self):
        self._loop.add(self._listener, self._accept)

    def hold(self):
        self._loop.remove(self._listener)

    def cut(self):
        """Returns when both brokers have closed their ends."""
        self._stop_listening()
        for end in self._peers:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_WR)
        self.await_closed()

    def await_closed(self):
        self._loop.wait(lambda: not self._peers, "both ends of the bridge to close")

    def close(self):
        self._stop_listening()
        for end in self._peers:
            end.close()

    def _stop_listening(self):
        if self._listener:
            self.hold()
            self._listener.close()
            self._listener = None

    def _accept(self):
        near = self._listener.accept()[0]
        far = socket.create_connection(("127.0.0.1", self._remote_port))
        for end, peer in ((near, far), (far, near)):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._peers[end] = peer
            self._loop.add(end, lambda end=end, buffer=bytearray(): self._copy(end, buffer))

    def _copy(self, end, buffer):
        data = b""
        with contextlib.suppress(OSError):
            data = end.recv(65536)
            # Mosquitto's bridge uses Nagle's algorithm, and would wait 40 ms for each delayed acknowledgement.
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
        with contextlib.suppress(OSError):
            if data:
                self._peers[end].sendall(data)
            else:
                self._peers[end].shutdown(socket.SHUT_WR)
        if not data:
            self._loop.remove(end)
            self._accepted.discard(end)
            del self._peers[end]
            end.close()
        buffer += data
        for kind, start in take_packets(buffer):
            if kind == CONNACK and start[1] == 0:
                self._accepted.add(end)
            elif kind == SUBACK:
                self._subscribed.add(end)
            self.messages += kind == PUBLISH and not start[2:].startswith(MARKERS.encode())
