#!/usr/bin/python3
"""MQTT inside WebSocket (section 6), and the rules of RFC 6455 that keep both sides in step."""

import socket

import wire
import harness
from harness import shows
from support import websocket
from support.seed import RANDOM
from support.websocket import BINARY, CLOSE, CONTINUATION, PING, TEXT, frame


class WebSocketClient(harness.Client):
    """A client whose packets travel in WebSocket frames, cut as the test wants."""

    def __init__(self, address, version, cut=None, **handshake):
        super().__init__(websocket.connect(*address, deadline_s=harness.DEADLINE_S, cut=cut, **handshake), version)


def one_frame_a_byte(data):
    return [frame(BINARY, data[i:i + 1]) for i in range(len(data))]


def fragments(data):
    """One message in three fragments with a Ping and empty fragments between them."""
    third = len(data) // 3
    return [frame(BINARY, data[:third], fin=False), frame(PING, b"between"), frame(CONTINUATION, b"", fin=False),
            frame(CONTINUATION, data[third:2 * third], fin=False), frame(CONTINUATION, data[2 * third:])]


class WebSocket(harness.Case):
    def connect_ws(self, version, cut=None, **handshake):
        client = WebSocketClient((self.broker.host, self.broker.port), version, cut, **handshake)
        self.addCleanup(client.drop)
        self.assertEqual(client.start(self.name()).reason, 0)
        return client

    def refused(self, status, **handshake):
        with self.assertRaises(websocket.Refused) as caught:
            websocket.connect(self.broker.host, self.broker.port, **handshake)
        self.assertEqual(caught.exception.status, status)
        return caught.exception.fields

    @shows(v3="6.0.0-1", v5="6.0.0-1", v31=True)
    def text_frames_close_the_connection(self, v):
        client = self.connect_ws(v)
        client.socket.send_raw(frame(TEXT, wire.pingreq()))
        client.socket.expect_close(1003)
        # Before CONNECT as well.
        fresh = websocket.connect(self.broker.host, self.broker.port)
        self.addCleanup(fresh.close)
        fresh.send_raw(frame(TEXT, wire.connect(v, self.name())))
        fresh.expect_close(1003)

    @shows(v3="6.0.0-1", v5="6.0.0-1")
    def the_broker_sends_binary_frames_only(self, v):
        client = self.connect_ws(v)
        topic = self.topic()
        client.subscribe((topic, 2))
        client.publish(topic, b"x" * 70000, 2)
        client.message()
        client.ping()
        self.assertEqual({opcode for opcode, _ in client.socket.frames}, {BINARY})

    @shows(v3="6.0.0-2", v5="6.0.0-2", v31=True)
    def packets_and_frames_have_nothing_to_do_with_each_other(self, v):
        def at_random(data):
            out = []
            while data:
                size = RANDOM.randrange(0, 1 + min(len(data), 400))
                out.append(frame(BINARY, data[:size]))
                data = data[size:]
            return out
        for cut in (one_frame_a_byte, fragments, at_random):
            client = self.connect_ws(v, cut)
            topic = self.topic()
            client.subscribe((topic, 1))
            # Several packets at once, the last of which is longer than any buffer for a frame header.
            payloads = [b"a", b"", b"b" * 3000, b"c" * 200]
            client.send(*(wire.publish(v, topic, payload, 1, packet_id=100 + i) for i, payload in enumerate(payloads)))
            for i in range(len(payloads)):
                client.expect("PUBACK", packet_id=100 + i)
            self.assertEqual([client.message().payload for _ in payloads], payloads)

    @shows(v3="6.0.0-3", v5="6.0.0-3")
    def who_does_not_offer_the_subprotocol_mqtt_is_refused(self, v):
        self.refused(400, protocols=None)
        self.refused(400, protocols="chat, MQTT")

    @shows(v3="6.0.0-4", v5="6.0.0-4")
    def the_subprotocol_of_the_answer_is_mqtt(self, v):
        for offered in ("mqtt", "chat, mqtt", "mqttv3.1,mqtt"):
            client = self.connect_ws(v, protocols=offered)
            self.assertEqual(client.socket.protocol, "mqtt")

    @shows(v5="", v31=True)
    def mqttv31_is_there_for_clients_that_know_no_other(self, v):
        self.assertEqual(self.connect_ws(v, protocols="mqttv3.1").socket.protocol, "mqttv3.1")

    @shows(v5="")
    def bad_handshakes_get_their_status(self, v):
        self.refused(404, path="/")
        self.refused(404, path="/mqtt/x")
        self.refused(403, fields=["Origin: https://evil.example"])
        self.refused(400, fields=["Host: two"])
        self.assertEqual(self.refused(426, version="8").get("sec-websocket-version"), "13")
        self.refused(431, fields=["X-Flood: " + "x" * 33000])
        self.refused(431, fields=["X: y"] * 100)
        websocket.connect(self.broker.host, self.broker.port, fields=["Origin: https://good.example"]).close()
        # A client without WebSocket is told at its first byte and can do no harm.
        with socket.create_connection((self.broker.host, self.broker.port), timeout=harness.DEADLINE_S) as plain:
            plain.sendall(wire.connect(v, self.name()))
            self.assertEqual(websocket.read_head(plain)[0], 400)
            try:
                self.assertEqual(plain.recv(1), b"")
            except ConnectionError:
                pass

    @shows(v5="")
    def broken_frames_get_their_close_code(self, v):
        cases = [
            (1002, frame(BINARY, b"x", masked=False)),
            (1002, frame(BINARY, b"x", rsv=4)),
            (1002, frame(0x3, b"x")),
            (1002, frame(0xB, b"x")),
            (1002, frame(CONTINUATION, b"x")),
            (1002, frame(PING, b"x" * 126)),
            (1002, frame(PING, b"x", fin=False)),
            (1002, frame(BINARY, b"", fin=False) + frame(BINARY, b"")),
            (1002, frame(CLOSE, b"x")),
            (1002, frame(CLOSE, b"\x03\xed")),
            (1009, frame(BINARY, b"x", length=1 << 62)),
            (1009, frame(BINARY, b"", length=(64 << 20) + 1)),
        ]
        for code, broken in cases:
            client = self.connect_ws(v)
            client.socket.send_raw(broken)
            client.socket.expect_close(code)

    @shows(v5="")
    def pings_are_answered_and_do_not_count_as_packets(self, v):
        client = self.connect_ws(v)
        client.socket.ping()
        client.socket.ping(b"x" * 125)
        client.ping()

    @shows(v5="")
    def a_close_is_answered_and_is_no_disconnect(self, v):
        """Whoever closes without a DISCONNECT has its will published."""
        topic = self.topic()
        watcher = self.connect_ws(v)
        watcher.subscribe(topic)
        client = WebSocketClient((self.broker.host, self.broker.port), v)
        self.addCleanup(client.drop)
        client.start(self.name(), will={"topic": topic, "payload": b"gone"})
        client.socket.send_raw(frame(CLOSE, b"\x03\xe9"))
        client.socket.expect_close(1001)
        watcher.message(payload=b"gone")

    @shows(v5="")
    def the_end_of_mqtt_is_told_with_a_close_frame(self, v):
        client = self.connect_ws(v)
        client.send(wire.disconnect(v))
        client.socket.expect_close(1000)
        client = self.connect_ws(v)
        client.send(b"\xff\x00")
        self.assertEqual(client.expect("DISCONNECT").reason, 0x81)
        client.socket.expect_close(1008)

    @shows(v5="")
    def a_lying_frame_costs_nothing_until_its_bytes_come(self, v):
        """A frame may announce the whole limit; the packets in it are served as they come."""
        client = self.connect_ws(v)
        client.socket.cut = lambda data: [data]
        mask = b"\0\0\0\0"
        client.socket.send_raw(frame(BINARY, b"", length=64 << 20, mask=mask))
        for _ in range(3):
            client.ping()


if __name__ == "__main__":
    harness.main(listener={"type": "ws", "path": "/mqtt", "allowed_origins": ["https://good.example"],
                           "max_message_size": "64MiB"})
