"""Clients that publish and leave without waiting for an answer: all that they sent is delivered, on one node and on three."""

import socket
import ssl
import tempfile
import unittest

import paho.mqtt.client as paho

from harness import OwnBrokerTest, main, ternmq_only
from raw_client import DISCONNECT, PUBCOMP, PUBREC, PUBREL, RawClient, connect_packet, packet, publish_packet
from support.broker_process import SLOWNESS
from support.certificates import Authority
from support.cluster import Cluster
from support.websocket import WebSocket

DURABLE = {"session_expiry_interval": 1000}


def watch(port):
    watcher = RawClient(port)
    watcher.subscribe("t/#")
    return watcher


def expect_in_order(watcher, count):
    for number in range(count):
        watcher.expect_publish(str(number).encode())


def fire_and_leave(sock, first, count):
    """Waits for the CONNACK, sends retained and plain messages in one write, and closes. The first PUBACK then resets the
    connection, while most of the messages still wait behind the receive maximum."""
    sock.sendall(connect_packet("script", version=4))
    assert sock.recv(4) == b"\x20\x02\x00\x00"
    numbers = range(first, first + count)
    sock.sendall(b"".join(publish_packet("t/x", str(number), 1, 1 + number, 4, retain=number % 2 == 0) for number in numbers)
                 + packet(DISCONNECT, 0, b""))
    sock.close()


def open_tcp(port):
    sock = socket.create_connection(("127.0.0.1", port), timeout=30 * SLOWNESS)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return sock


@ternmq_only
class OneNode(OwnBrokerTest):
    def test_a_short_paho_script(self):
        broker = self.start()
        watcher = watch(broker.port)
        for number in range(20):
            script = paho.Client(client_id=f"script-{number}")
            script.connect("127.0.0.1", broker.port)
            script.publish("t/state", str(number), qos=1, retain=True)
            script.disconnect()
            watcher.expect_publish(str(number).encode())

    def test_a_script_that_runs_again_at_once(self):
        broker = self.start()
        watcher = watch(broker.port)
        for run in range(3):
            fire_and_leave(open_tcp(broker.port), run * 300, 300)
        expect_in_order(watcher, 900)

    def test_over_tls_and_websocket(self):
        for kind in ("mqtts", "ws", "wss"):
            with self.subTest(kind), tempfile.TemporaryDirectory() as folder:
                authority = Authority(folder)
                cert, key = authority.issue("server", "localhost")
                broker = self.start(listener={"type": kind, **({} if kind == "ws" else {"tls": {"cert": cert, "key": key}})})

                def open_layers():
                    sock = open_tcp(broker.port)
                    if kind != "ws":
                        sock = ssl.create_default_context(cafile=authority.cert).wrap_socket(sock, server_hostname="localhost")
                    return sock if kind == "mqtts" else WebSocket(sock)

                watcher = RawClient(broker.port, connect=False)
                watcher.close()
                watcher.socket = open_layers()
                watcher.send(connect_packet("watcher"))
                watcher.receive()
                watcher.subscribe("t/#")
                fire_and_leave(open_layers(), 0, 300)
                expect_in_order(watcher, 300)


@ternmq_only
class ThreeNodes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, {"mqtt.max_user_properties": 1}))

    def test_a_script_that_runs_again_on_another_node(self):
        watchers = [watch(node.port) for node in self.nodes]
        for run in range(6):
            fire_and_leave(open_tcp(self.nodes[run % 3].port), run * 200, 200)
        for watcher in watchers:
            expect_in_order(watcher, 1200)

    def test_a_qos_2_repeat_on_another_node_is_not_refused(self):
        watcher = RawClient(self.nodes[0].port)
        watcher.subscribe("q")
        too_many = {"user_property": [("a", "1"), ("b", "2")]}
        for number in range(3):
            writer = RawClient(self.nodes[number].port, client_id="writer", clean=False, props=DURABLE)
            writer.publish("q", str(number), qos=2, packet_id=1)
            writer.expect(PUBREC, reason=0)
            writer.close()
            writer = RawClient(self.nodes[(number + 1) % 3].port, client_id="writer", clean=False, props=DURABLE)
            writer.publish("q", str(number), qos=2, packet_id=1, dup=True, props=too_many)
            writer.expect(PUBREC, reason=0)
            writer.ack(PUBREL, 1)
            writer.expect(PUBCOMP, reason=0)
            writer.publish("q", "refused", qos=2, packet_id=1, props=too_many)
            writer.expect(PUBREC, reason=0x97)
            writer.disconnect()
        expect_in_order(watcher, 3)


if __name__ == "__main__":
    main()
