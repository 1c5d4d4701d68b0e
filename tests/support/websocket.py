"""A WebSocket client over a socket, with its frames under the test's control (RFC 6455).

WebSocket looks like a socket to code that sends and receives MQTT: sendall() puts its bytes into
binary frames as `cut` says, recv() gives the payload of the server's frames and b"" where the server
has ended the stream in order, with the code of its Close frame in close_code.
"""

import base64
import hashlib
import socket
import struct

from support.seed import RANDOM

GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
CONTINUATION, TEXT, BINARY, CLOSE, PING, PONG = 0x0, 0x1, 0x2, 0x8, 0x9, 0xA


def frame(opcode, payload=b"", fin=True, mask=None, masked=True, rsv=0, length=None):
    """One frame as a client sends it; `length` lies about the payload, masked=False breaks the rule."""
    size = len(payload) if length is None else length
    head = bytes([(0x80 if fin else 0) | rsv << 4 | opcode])
    bit = 0x80 if masked else 0
    if size < 126:
        head += bytes([bit | size])
    elif size < 1 << 16:
        head += bytes([bit | 126]) + struct.pack(">H", size)
    else:
        head += bytes([bit | 127]) + struct.pack(">Q", size)
    if not masked:
        return head + payload
    mask = RANDOM.randbytes(4) if mask is None else mask
    repeated = (mask * (len(payload) // 4 + 1))[:len(payload)]
    masked_payload = (int.from_bytes(payload, "big") ^ int.from_bytes(repeated, "big")).to_bytes(len(payload), "big")
    return head + mask + masked_payload


def request(path="/mqtt", protocols="mqtt", key=None, version="13", fields=()):
    """The head of an opening handshake; None leaves a field out."""
    key = base64.b64encode(RANDOM.randbytes(16)).decode() if key is None else key
    lines = [f"GET {path} HTTP/1.1", "Host: broker", "Upgrade: websocket", "Connection: Upgrade",
             f"Sec-WebSocket-Key: {key}"]
    if version is not None:
        lines.append(f"Sec-WebSocket-Version: {version}")
    if protocols is not None:
        lines.append(f"Sec-WebSocket-Protocol: {protocols}")
    return "\r\n".join([*lines, *fields, "", ""]).encode()


def read_head(sock):
    """(status, fields in lower case, what came behind the head)."""
    data = b""
    while b"\r\n\r\n" not in data:
        chunk = sock.recv(4096)
        if not chunk:
            raise ConnectionError(f"the server closed in the middle of its answer: {data!r}")
        data += chunk
    head, _, rest = data.partition(b"\r\n\r\n")
    first, *lines = head.decode().split("\r\n")
    fields = {name.strip().lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
    return int(first.split()[1]), fields, rest


class Refused(Exception):
    """The server answered the handshake with another status than 101."""

    def __init__(self, status, fields):
        super().__init__(f"HTTP {status} {fields}")
        self.status, self.fields = status, fields


class WebSocket:
    """See the file comment. `sock` is connected (and may be TLS)."""

    def __init__(self, sock, cut=None, **handshake):
        self.sock = sock
        self.cut = cut or (lambda data: [frame(BINARY, data)])
        key = base64.b64encode(RANDOM.randbytes(16)).decode()
        sock.sendall(request(key=key, **handshake))
        status, fields, self._in = read_head(sock)
        if status != 101:
            raise Refused(status, fields)
        expected = base64.b64encode(hashlib.sha1((key + GUID).encode()).digest()).decode()
        if fields.get("sec-websocket-accept") != expected:
            raise AssertionError(f"Sec-WebSocket-Accept is {fields.get('sec-websocket-accept')}, expected {expected}")
        self.fields = fields
        self.protocol = fields.get("sec-websocket-protocol")
        self.close_code = None
        self.frames = []    # (opcode, payload size) of all frames that have come
        self.pongs = []

    # What code that takes this for a socket calls.

    def sendall(self, data):
        self.sock.sendall(b"".join(self.cut(data)))

    def recv(self, _size=0):
        while True:
            got = self._frame()
            if got is None:
                return b""
            opcode, payload = got
            self.frames.append((opcode, len(payload)))
            if opcode == BINARY and payload:
                return payload
            if opcode == PONG:
                self.pongs.append(payload)
                continue
            if opcode == CLOSE:
                self.close_code = struct.unpack(">H", payload[:2])[0] if len(payload) >= 2 else 0
                return b""
            if opcode not in (BINARY, PING):
                raise AssertionError(f"the server sent a frame with opcode {opcode:#x}")

    def pending(self):
        return len(self._in)

    def settimeout(self, seconds):
        self.sock.settimeout(seconds)

    def setsockopt(self, *arguments):
        self.sock.setsockopt(*arguments)

    def close(self):
        self.sock.close()

    def fileno(self):
        return self.sock.fileno()

    # WebSocket's own.

    def send_raw(self, data):
        self.sock.sendall(data)

    def ping(self, payload=b""):
        """Sends a Ping and waits for its Pong; messages must not come meanwhile."""
        self.sock.sendall(frame(PING, payload))
        got = self._frame()
        if got != (PONG, payload):
            raise AssertionError(f"expected a Pong with {payload!r}, got {got}")

    def expect_close(self, code):
        """The server sends Close with this code and ends the connection; data before it does not matter."""
        while self.recv():
            pass
        if self.close_code != code:
            raise AssertionError(f"close code {self.close_code}, expected {code}")
        try:
            if self.sock.recv(1):
                raise AssertionError("the server sent something behind its Close")
        except ConnectionError:
            pass

    def _need(self, size):
        while len(self._in) < size:
            try:
                chunk = self.sock.recv(65536)
            except ConnectionError:
                chunk = b""
            if not chunk:
                return False
            self._in += chunk
        return True

    def _frame(self):
        """(opcode, payload), or None at the end of the stream. The server may neither mask nor fragment."""
        if not self._need(2):
            return None
        first, second = self._in[0], self._in[1]
        if first & 0x70 or not first & 0x80 or second & 0x80:
            raise AssertionError(f"a server frame begins with {first:#x} {second:#x}")
        size, at = second & 0x7F, 2
        if size == 126:
            self._need(4)
            size, at = struct.unpack(">H", self._in[2:4])[0], 4
        elif size == 127:
            self._need(10)
            size, at = struct.unpack(">Q", self._in[2:10])[0], 10
        if not self._need(at + size):
            return None
        payload = self._in[at:at + size]
        self._in = self._in[at + size:]
        return first & 0x0F, payload


def connect(host, port, deadline_s=10.0, **options):
    """A WebSocket on a fresh TCP connection; raises Refused."""
    sock = socket.create_connection((host, port), timeout=deadline_s)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    try:
        return WebSocket(sock, **options)
    except BaseException:
        sock.close()
        raise
