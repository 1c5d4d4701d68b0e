"""A blocking MQTT 5.0 client for QoS 0 and 1. Requests and responses are separate calls, so one thread can drive many clients."""

import contextlib
import socket
import struct
from typing import Iterable

CONNACK, PUBLISH, PUBACK, SUBACK, PINGRESP, DISCONNECT = 2, 3, 4, 9, 13, 14
CHUNK_BYTES = 1 << 18
TIMEOUT_S = 30.0


def encode_length(length: int) -> bytes:
    encoded = bytearray()
    while length > 127:
        encoded.append(length & 127 | 128)
        length >>= 7
    encoded.append(length)
    return bytes(encoded)


def encode_text(text: str) -> bytes:
    data = text.encode()
    return struct.pack("!H", len(data)) + data


class Client:
    """Sends CONNECT when it is created. Every failure is an OSError, and the client is unusable after it."""

    def __init__(self, port: int, client_id: str, durable: bool = False, timeout_s: float = TIMEOUT_S,
                 login: tuple[str, str] | None = None) -> None:
        self.client_id = client_id
        self._socket = socket.create_connection(("127.0.0.1", port), timeout=timeout_s)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._input = self._socket.makefile("rb")
        self._packet_id = 0
        session_expiry = struct.pack("!BI", 0x11, 86_400 if durable else 0)
        flags = (0 if durable else 2) | (0xC0 if login else 0)
        self._send(0x10, encode_text("MQTT") + struct.pack("!BBHB", 5, flags, 0, len(session_expiry))
                   + session_expiry + encode_text(client_id) + b"".join(map(encode_text, login or ())))

    def await_connack(self) -> "Client":
        self._check_reasons("CONNACK", self._read(self._await_packet(CONNACK))[1:2])
        return self

    def send_subscribe(self, filters: Iterable[str]) -> None:
        self._send(0x82, self._take_packet_id() + b"\0" + b"".join(encode_text(each) + b"\1" for each in filters))

    def await_suback(self) -> None:
        length = self._await_packet(SUBACK)
        self._read(2)
        self._check_reasons("SUBACK", self._read(length - 2 - self._skip_properties()))

    def subscribe(self, topic_filter: str) -> "Client":
        self.send_subscribe([topic_filter])
        self.await_suback()
        return self

    def send_publish(self, topic: str, payload: bytes, retain: bool = False, qos: int = 1) -> None:
        head = encode_text(topic) + (self._take_packet_id() if qos else b"") + b"\0"
        head = bytes([0x30 | qos << 1 | retain]) + encode_length(len(head) + len(payload)) + head
        if len(payload) <= CHUNK_BYTES:
            self._socket.sendall(head + payload)
        else:
            self._socket.sendall(head)
            self._socket.sendall(payload)

    def await_puback(self) -> None:
        self._check_reasons("PUBACK", self._read(self._await_packet(PUBACK))[2:3])

    def receive(self, expected: bytes, qos: int = 1) -> bool:
        """Reads and acknowledges the next message, which has this QoS. True if it has this payload."""
        length = self._await_packet(PUBLISH)
        topic_length = int.from_bytes(self._read(2), "big")
        packet_id = self._read(topic_length + 2 * qos)[topic_length:]
        length -= 2 + topic_length + len(packet_id) + self._skip_properties()
        intact = length == len(expected)
        chunk = memoryview(bytearray(min(length, CHUNK_BYTES)))
        for offset in range(0, length, CHUNK_BYTES):
            part = chunk[:length - offset]
            if self._input.readinto(part) < len(part):
                raise ConnectionError(f"{self.client_id}: connection closed within a message")
            intact = intact and expected.startswith(part, offset)
        if qos:
            self._send(0x40, packet_id)
        return intact

    def send_ping(self) -> None:
        self._send(0xC0, b"")

    def await_ping_response(self) -> None:
        self._await_packet(PINGRESP)

    def close(self) -> None:
        """Also wakes a thread that waits for a packet. May be called again."""
        with contextlib.suppress(OSError):
            self._socket.settimeout(0.1)
            self._send(0xE0, b"")
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        self._input.close()
        self._socket.close()

    def _send(self, first_byte: int, body: bytes) -> None:
        self._socket.sendall(bytes([first_byte]) + encode_length(len(body)) + body)

    def _take_packet_id(self) -> bytes:
        self._packet_id = self._packet_id % 65_535 + 1
        return struct.pack("!H", self._packet_id)

    def _read(self, count: int) -> bytes:
        data = b"" if self._input.closed else self._input.read(count)
        if len(data) < count:
            raise ConnectionError(f"{self.client_id}: connection closed")
        return data

    def _read_length(self) -> int:
        length = shift = 0
        while (byte := self._read(1)[0]) & 128:
            length |= (byte & 127) << shift
            shift += 7
        return length | byte << shift

    def _skip_properties(self) -> int:
        """Returns the bytes that it has read."""
        length = self._read_length()
        self._read(length)
        return len(encode_length(length)) + length

    def _await_packet(self, wanted: int) -> int:
        """Reads the fixed header and returns the remaining length."""
        try:
            kind = self._read(1)[0] >> 4
        except TimeoutError:
            raise TimeoutError(f"{self.client_id}: no packet of type {wanted} within {self._socket.gettimeout():g} s") from None
        length = self._read_length()
        if kind == DISCONNECT:
            raise ConnectionError(f"{self.client_id}: DISCONNECT 0x{self._read(length)[:1].hex() or '00'}")
        if kind != wanted:
            raise ConnectionError(f"{self.client_id}: expected a packet of type {wanted}, got {kind}")
        return length

    def _check_reasons(self, packet: str, reasons: bytes) -> None:
        if reasons and max(reasons) >= 0x80:
            raise ConnectionError(f"{self.client_id}: {packet} 0x{max(reasons):02x}")
