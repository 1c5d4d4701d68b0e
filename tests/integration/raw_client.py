"""A client that sends exactly the bytes that a test asks for and reads packet by packet.

Real client libraries hide what these tests are about: which acknowledgement was sent before the
socket broke, whether DUP is set, in which order packets came, and what happens when nobody reads.
RawClient keeps nothing and decides nothing: it answers no PUBLISH by itself.
"""

import itertools
import os
import socket
import struct
import time

from support.broker_process import SLOWNESS

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK, UNSUBSCRIBE, UNSUBACK, \
    PINGREQ, PINGRESP, DISCONNECT, AUTH = range(1, 16)

NAMES = ["?", "CONNECT", "CONNACK", "PUBLISH", "PUBACK", "PUBREC", "PUBREL", "PUBCOMP", "SUBSCRIBE", "SUBACK",
         "UNSUBSCRIBE", "UNSUBACK", "PINGREQ", "PINGRESP", "DISCONNECT", "AUTH"]

# name: (identifier, how the value is written)
PROPERTIES = {
    "payload_format_indicator": (0x01, "byte"), "message_expiry_interval": (0x02, "u32"),
    "content_type": (0x03, "text"), "response_topic": (0x08, "text"), "correlation_data": (0x09, "bytes"),
    "subscription_identifier": (0x0B, "varint"), "session_expiry_interval": (0x11, "u32"),
    "assigned_client_identifier": (0x12, "text"), "server_keep_alive": (0x13, "u16"),
    "authentication_method": (0x15, "text"), "authentication_data": (0x16, "bytes"),
    "request_problem_information": (0x17, "byte"), "will_delay_interval": (0x18, "u32"),
    "request_response_information": (0x19, "byte"), "response_information": (0x1A, "text"),
    "server_reference": (0x1C, "text"), "reason_string": (0x1F, "text"), "receive_maximum": (0x21, "u16"),
    "topic_alias_maximum": (0x22, "u16"), "topic_alias": (0x23, "u16"), "maximum_qos": (0x24, "byte"),
    "retain_available": (0x25, "byte"), "user_property": (0x26, "pair"), "maximum_packet_size": (0x27, "u32"),
    "wildcard_subscription_available": (0x28, "byte"), "subscription_identifier_available": (0x29, "byte"),
    "shared_subscription_available": (0x2A, "byte"),
}
_BY_ID = {number: (name, form) for name, (number, form) in PROPERTIES.items()}
_REPEATED = {"user_property", "subscription_identifier"}

_ids = itertools.count(1)


def unique(prefix="client"):
    """A client id (or topic level) that no other test uses."""
    return f"{prefix}-{os.getpid()}-{next(_ids)}"


def varint(value):
    out = bytearray()
    while True:
        value, low = divmod(value, 128)
        out.append(low | (0x80 if value else 0))
        if not value:
            return bytes(out)


def text(value):
    raw = value.encode() if isinstance(value, str) else value
    return struct.pack("!H", len(raw)) + raw


def properties(values):
    """The property block of a 5.0 packet from {name: value}; repeated ones take a list."""
    out = bytearray()
    for name, value in (values or {}).items():
        number, form = PROPERTIES[name]
        for one in value if name in _REPEATED and isinstance(value, list) else [value]:
            out.append(number)
            if form == "byte":
                out += struct.pack("!B", one)
            elif form == "u16":
                out += struct.pack("!H", one)
            elif form == "u32":
                out += struct.pack("!I", one)
            elif form == "varint":
                out += varint(one)
            elif form == "pair":
                out += text(one[0]) + text(one[1])
            else:
                out += text(one)
    return varint(len(out)) + bytes(out)


def packet(kind, flags, body):
    return bytes([kind << 4 | flags]) + varint(len(body)) + body


def connect_packet(client_id, version=5, clean=True, keepalive=60, props=None, will=None, username=None, password=None):
    """will: {"topic":, "payload":, "qos":, "retain":, "props":}"""
    flags = 0x02 if clean else 0
    body = text(client_id)
    if will:
        flags |= 0x04 | will.get("qos", 0) << 3 | (0x20 if will.get("retain") else 0)
        if version == 5:
            body += properties(will.get("props"))
        body += text(will["topic"]) + text(will.get("payload", b""))
    if username is not None:
        flags |= 0x80
        body += text(username)
    if password is not None:
        flags |= 0x40
        body += text(password)
    head = text("MQIsdp" if version == 3 else "MQTT") + bytes([version, flags]) + struct.pack("!H", keepalive)
    if version == 5:
        head += properties(props)
    return packet(CONNECT, 0, head + body)


def publish_packet(topic, payload=b"", qos=0, packet_id=None, version=5, dup=False, retain=False, props=None):
    body = text(topic)
    if qos:
        body += struct.pack("!H", packet_id)
    if version == 5:
        body += properties(props)
    payload = payload.encode() if isinstance(payload, str) else payload
    return packet(PUBLISH, (8 if dup else 0) | qos << 1 | (1 if retain else 0), body + payload)


class Packet:
    """One packet from the broker; which attributes it has depends on its kind."""

    def __init__(self, kind, flags, body, version):
        self.kind, self.flags, self.size = kind, flags, len(body)
        self.properties = {}
        self.reason = 0
        self._body, self._at = body, 0
        if kind == CONNACK:
            self.session_present = bool(self._u8() & 1)
            self.reason = self._u8()
            if version == 5:
                self._read_properties()
        elif kind == PUBLISH:
            self.dup, self.qos, self.retain = bool(flags & 8), flags >> 1 & 3, bool(flags & 1)
            self.topic = self._bytes().decode()
            self.packet_id = self._u16() if self.qos else None
            if version == 5:
                self._read_properties()
            self.payload = body[self._at:]
        elif kind in (PUBACK, PUBREC, PUBREL, PUBCOMP):
            self.packet_id = self._u16()
            self._read_reason()
        elif kind in (SUBACK, UNSUBACK):
            self.packet_id = self._u16()
            if version == 5:
                self._read_properties()
            self.reasons = list(body[self._at:])
        elif kind in (DISCONNECT, AUTH):
            self._read_reason()
        del self._body

    def _u8(self):
        self._at += 1
        return self._body[self._at - 1]

    def _u16(self):
        return self._u8() << 8 | self._u8()

    def _bytes(self):
        length = self._u16()
        self._at += length
        return self._body[self._at - length:self._at]

    def _varint(self):
        value, shift = 0, 0
        while True:
            byte = self._u8()
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value

    def _read_reason(self):
        if self._at < len(self._body):
            self.reason = self._u8()
            if self._at < len(self._body):
                self._read_properties()

    def _read_properties(self):
        end = self._varint() + self._at
        while self._at < end:
            name, form = _BY_ID[self._u8()]
            if form == "byte":
                value = self._u8()
            elif form == "u16":
                value = self._u16()
            elif form == "u32":
                value = self._u16() << 16 | self._u16()
            elif form == "varint":
                value = self._varint()
            elif form == "pair":
                value = (self._bytes().decode(), self._bytes().decode())
            else:
                value = self._bytes()
                value = value.decode() if form == "text" else value
            if name in _REPEATED:
                self.properties.setdefault(name, []).append(value)
            else:
                self.properties[name] = value

    def __repr__(self):
        shown = {key: value for key, value in vars(self).items() if key not in ("kind", "flags", "_at") and value != {}}
        if len(shown.get("payload", b"")) > 60:
            shown["payload"] = shown["payload"][:60] + b"..."
        return f"{NAMES[self.kind]}{shown}"


class Closed(AssertionError):
    """The broker closed the connection while a packet was expected."""


class RawClient:
    """One connection. All waits have a deadline; a packet that was not expected fails the test.

    receive_buffer  SO_RCVBUF in bytes: small for a client that shall not read
    """

    def __init__(self, port, version=5, client_id=None, connect=True, receive_buffer=None, deadline_s=10.0,
                 source=None, **options):
        self.version = version
        self.client_id = unique(f"v{version}") if client_id is None else client_id
        self.deadline_s = deadline_s * SLOWNESS
        self.socket = socket.socket()
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        if source:
            self.socket.bind((source, 0))
        self.socket.settimeout(self.deadline_s)
        self.socket.connect(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._buffer = bytearray()
        self._packet_ids = itertools.cycle(range(1, 65536))
        self.connack = None
        if connect:
            self.send(connect_packet(self.client_id, version, **options))
            self.connack = self.expect(CONNACK)
            if self.connack.reason:
                self.close()
                raise AssertionError(f"CONNACK refused: {self.connack}")

    # Sending

    def send(self, data):
        self.socket.sendall(data)

    def packet_id(self):
        return next(self._packet_ids)

    def publish(self, topic, payload=b"", qos=0, packet_id=None, **options):
        """Sends a PUBLISH, waits for nothing; its packet id."""
        if qos and packet_id is None:
            packet_id = self.packet_id()
        self.send(publish_packet(topic, payload, qos, packet_id, self.version, **options))
        return packet_id

    def publish_acked(self, topic, payload=b"", qos=1, **options):
        """Sends a PUBLISH of QoS 1 or 2 and goes through its flow; the last acknowledgement."""
        packet_id = self.publish(topic, payload, qos, **options)
        answer = self.expect(PUBACK if qos == 1 else PUBREC, packet_id=packet_id)
        if qos == 2 and answer.reason < 0x80:
            self.ack(PUBREL, packet_id)
            answer = self.expect(PUBCOMP, packet_id=packet_id)
        return answer

    def ack(self, kind, packet_id, reason=None):
        body = struct.pack("!H", packet_id) + (b"" if reason is None else bytes([reason]))
        self.send(packet(kind, 2 if kind == PUBREL else 0, body))

    def subscribe(self, *filters, qos=0, props=None, options=0):
        """Subscribes and returns the SUBACK; packets that come before it fail the test."""
        packet_id = self.packet_id()
        body = struct.pack("!H", packet_id) + (properties(props) if self.version == 5 else b"")
        for one in filters:
            body += text(one) + bytes([qos | options])
        self.send(packet(SUBSCRIBE, 2, body))
        return self.expect(SUBACK, packet_id=packet_id)

    def unsubscribe(self, *filters):
        packet_id = self.packet_id()
        body = struct.pack("!H", packet_id) + (properties(None) if self.version == 5 else b"")
        self.send(packet(UNSUBSCRIBE, 2, body + b"".join(text(one) for one in filters)))
        return self.expect(UNSUBACK, packet_id=packet_id)

    def disconnect(self, reason=None, props=None):
        """A clean DISCONNECT, then waits for the broker's close."""
        body = b"" if reason is None else bytes([reason]) + (properties(props) if props else b"")
        self.send(packet(DISCONNECT, 0, body))
        self.expect_closed()
        self.close()

    def ping(self):
        """PINGREQ to PINGRESP; what comes before the PINGRESP, in order. The broker has carried out all
        that this client sent before; what other clients caused may still be on its way, see drain()."""
        self.send(packet(PINGREQ, 0, b""))
        before = []
        while (got := self.receive()).kind != PINGRESP:
            before.append(got)
        return before

    # Receiving

    def receive(self, deadline_s=None):
        """The next packet; raises Closed when the connection ends and AssertionError at the deadline."""
        end = time.monotonic() + (self.deadline_s if deadline_s is None else deadline_s * SLOWNESS)
        while True:
            found = self._take()
            if found:
                return found
            left = end - time.monotonic()
            if left <= 0:
                raise AssertionError(f"{self.client_id}: no packet before the deadline")
            self.socket.settimeout(left)
            try:
                data = self.socket.recv(1 << 20)
            except TimeoutError:
                continue
            except ConnectionError as error:
                raise Closed(f"{self.client_id}: {error}") from None
            if not data:
                raise Closed(f"{self.client_id}: closed by the broker")
            self._buffer += data

    def expect(self, kind, deadline_s=None, **fields):
        got = self.receive(deadline_s)
        wrong = {name: value for name, value in fields.items() if getattr(got, name, None) != value}
        if got.kind != kind or wrong:
            raise AssertionError(f"{self.client_id}: expected {NAMES[kind]} {fields}, got {got}")
        return got

    def expect_publish(self, payload=None, **fields):
        if payload is not None:
            fields["payload"] = payload.encode() if isinstance(payload, str) else payload
        return self.expect(PUBLISH, **fields)

    def expect_nothing(self, for_s):
        """Nothing comes for this long. Prefer ping(): it needs no time."""
        try:
            got = self.receive(for_s / SLOWNESS)
        except Closed:
            raise
        except AssertionError:
            return
        raise AssertionError(f"{self.client_id}: expected nothing, got {got}")

    def drain(self, quiet_s=0.4):
        """All packets until none came for this long: for what other threads of the broker send, which
        a PINGRESP does not wait for."""
        got = []
        while True:
            try:
                got.append(self.receive(quiet_s))
            except Closed:
                raise
            except AssertionError:
                return got

    def expect_closed(self, reason=None, deadline_s=None):
        """The broker ends the connection; with `reason` a DISCONNECT that says so must come before.
        Other packets that were on their way are passed over."""
        last = None
        try:
            while True:
                last = self.receive(deadline_s)
        except Closed:
            pass
        if reason is not None and (last is None or last.kind != DISCONNECT or last.reason != reason):
            raise AssertionError(f"{self.client_id}: expected DISCONNECT {reason:#x} before the close, got {last}")
        return last

    def close(self):
        """Ends the connection without a DISCONNECT. The next connection may overtake what this one sent last."""
        self.socket.close()

    def cut(self):
        """Ends the connection without a DISCONNECT, and waits until the broker has read it to its end."""
        self.socket.shutdown(socket.SHUT_WR)
        self.expect_closed()
        self.close()

    def reset(self):
        """Ends the connection with a TCP reset."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.close()

    def _take(self):
        """Cuts one packet out of the buffer, or None."""
        length, shift = 0, 0
        for at in range(1, 5):
            if at >= len(self._buffer):
                return None
            length |= (self._buffer[at] & 127) << shift
            shift += 7
            if self._buffer[at] < 128:
                break
        else:
            raise AssertionError("the broker sent a remaining length of more than four bytes")
        begin = at + 1
        if len(self._buffer) < begin + length:
            return None
        first = self._buffer[0]
        body = bytes(memoryview(self._buffer)[begin:begin + length])
        del self._buffer[:begin + length]
        return Packet(first >> 4, first & 15, body, self.version)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
