"""A client that acknowledges everything and writes down what it sees."""

import contextlib
import socket
import ssl
import struct
import time
import typing

import raw_client as raw
from raw_client import RawClient
from support.websocket import WebSocket

from script import LONG_S, MARKERS, SHORT_S

PAUSE_S = 0.001


class Message(typing.NamedTuple):
    topic: str
    payload: str  # PUBLISHER:STEP:NUMBER, and the size if it is padded; or empty
    qos: int
    retain: bool
    identifiers: tuple = ()
    properties: tuple = ()  # pairs of name and value


class Answer(typing.NamedTuple):
    kind: str
    value: object = None


def make_message(packet):
    properties = dict(packet.properties)
    identifiers = tuple(sorted(properties.pop("subscription_identifier", ())))
    user = [("user_property", pair) for pair in properties.pop("user_property", ())]
    left = properties.get("message_expiry_interval")
    if left is not None and left <= LONG_S:
        properties["message_expiry_interval"] = SHORT_S if left <= SHORT_S else LONG_S
    payload = packet.payload.decode(errors="replace")
    if payload.endswith("."):
        payload = f"{payload.rstrip('.')}:{len(payload)}"
    return Message(packet.topic, payload, packet.qos, packet.retain, identifiers, (*sorted(properties.items()), *user))


class Client(RawClient):
    """options: the step that connects it. With `slow`, it writes and reads in small pieces, with pauses."""

    def __init__(self, loop, port, client_id, options, seen, tls=False, websocket=False, **connect):
        super().__init__(port, options.get("version", 4), client_id, connect=False, receive_buffer=options.get("slow") and 2048)
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            self.socket = context.wrap_socket(self.socket)
        self._stream = self.socket
        if websocket:
            self.socket = WebSocket(self.socket)
        self.options, self.seen = options, seen
        self.is_open = True
        self.markers = {}  # the last payload of each marker topic
        self._loop = loop
        self._answers = {}
        self._is_refused = False
        self._unreleased = set()
        self._close_reason = None
        loop.add(self.socket, self._read)
        self.connack = self._request(raw.connect_packet(client_id, self.version, **connect), None, "CONNACK")
        if self.connack and self.connack.reason:
            self.close()

    def send(self, data):
        with contextlib.suppress(OSError):
            while self.options.get("slow") and len(data) > 1:
                size = len(data) // 3 + 1
                super().send(data[:size])
                data = data[size:]
                time.sleep(PAUSE_S)
            if data:
                super().send(data)

    def publish_all(self, topic, payloads, qos, **options):
        """Sends them without a pause. Returns the reason codes; none once the connection has ended."""
        identifiers = [self.publish(topic, payload, qos, **options) for payload in payloads]
        answers = [self._request(b"", one, "the acknowledgement of a PUBLISH") for one in identifiers if qos]
        return [answer.reason for answer in answers if answer]

    def change_subscriptions(self, kind, filters, properties=None):
        """filters: each with its options for SUBSCRIBE, or b"". Returns the reason codes."""
        packet_id = self.packet_id()
        body = struct.pack("!H", packet_id) + (raw.properties(properties) if self.version == 5 else b"")
        body += b"".join(raw.text(topic_filter) + options for topic_filter, options in filters)
        answer = self._request(raw.packet(kind, 2, body), packet_id, f"the answer to {raw.NAMES[kind]}")
        return answer.reasons if answer else []

    def synchronize(self):
        """A barrier. Unlike PINGRESP, UNSUBACK waits until this client's publishes are stored and routed."""
        if self.is_open:
            self.change_subscriptions(raw.UNSUBSCRIBE, [(MARKERS + "none", b"")])
            self._loop.wait(lambda: not self._unreleased or not self.is_open, "PUBREL")

    def leave(self, last_packet):
        """Returns when the broker has closed the connection."""
        self.send(last_packet)
        self.seen = []
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self._stream, socket.SHUT_WR)  # below TLS
        self._loop.wait(lambda: not self.is_open, "the broker to close a connection")

    def close(self):
        if self.is_open:
            self.is_open = False
            self._loop.remove(self.socket)
            super().close()

    def _request(self, data, packet_id, what):
        if data:
            self.send(data)
        self._loop.wait(lambda: packet_id in self._answers or not self.is_open, what)
        return self._answers.pop(packet_id, None)

    def _read(self):
        self._read_once()
        # What a layer has buffered wakes no poll.
        layers = [layer for layer in (self.socket, self._stream) if hasattr(layer, "pending")]
        while self.is_open and not self._is_refused and any(layer.pending() for layer in layers):
            self._read_once()

    def _read_once(self):
        data = b""
        if self.options.get("slow"):
            time.sleep(PAUSE_S)
        with contextlib.suppress(ConnectionError, ssl.SSLError):
            data = self.socket.recv(100 if self.options.get("slow") else 65536)
        self._buffer += data
        while packet := self._take():
            self._handle(packet)
            if packet.kind == raw.CONNACK and packet.reason:
                self._is_refused = True
                return
        if not data:
            self.seen.append(Answer("closed", self._close_reason))
            self.close()

    def _handle(self, packet):
        if packet.kind == raw.PUBLISH:
            self._receive_message(packet)
        elif packet.kind == raw.PUBREL:
            self._unreleased.discard(packet.packet_id)
            self.ack(raw.PUBCOMP, packet.packet_id)
        elif packet.kind == raw.PUBREC and packet.reason < 0x80:
            self.ack(raw.PUBREL, packet.packet_id)
        elif packet.kind == raw.DISCONNECT:
            self._close_reason = packet.reason
        else:
            self._answers[getattr(packet, "packet_id", None)] = packet

    def _receive_message(self, packet):
        if packet.topic.startswith((MARKERS, "$SYS/")):
            self.markers[packet.topic] = packet.payload.decode()
        else:
            self.seen.append(make_message(packet))
        if packet.qos == 2:
            self._unreleased.add(packet.packet_id)
        if packet.qos:
            self.ack(raw.PUBACK if packet.qos == 1 else raw.PUBREC, packet.packet_id)
