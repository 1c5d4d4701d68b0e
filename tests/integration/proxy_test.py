"""Clients that come through a load balancer (HAProxy from Debian, PROXY protocol), and through a Unix
domain socket."""

import os
import pathlib
import re
import shutil
import socket
import ssl
import stat
import struct
import subprocess
import tempfile
import unittest

from harness import OwnBrokerTest, free_port, main, needs, run, ternmq_only, wait_for
from raw_client import connect_packet, unique
from support.broker_process import SLOWNESS
from support.certificates import Authority
from support.programs import Program

CONFIG = """node: {name: test, data_dir: "{data_dir}", threads: 2}
listeners:
  - {type: mqtt, bind: "127.0.0.1:{port}"}
MORE
auth: {allow_anonymous: true}
admin: {http: "127.0.0.1:{admin_port}"}
"""
PROXIED = 'bind: "127.0.0.1:0", proxy_protocol: true, proxy_from: [127.0.0.0/8]'
SIGNATURE = b"\r\n\r\n\0\r\nQUIT\n"
# shutil.which() as a user: not everybody's PATH has sbin.
HAPROXY = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")


class ProxyTest(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        temporary = tempfile.TemporaryDirectory(prefix="ternmq-proxy-")
        self.addCleanup(temporary.cleanup)
        self.folder = temporary.name

    def serve(self, *listeners):
        """A broker with these listeners, each a text of keys; their addresses are in self.addresses."""
        lines = "\n".join(f"  - {{{keys}}}" for keys in listeners)
        broker = self.start(config_text=CONFIG.replace("MORE", lines))
        broker.await_lines("INFO  serving ")
        self.addresses = re.findall(r"listening type=\w+ address=(\S+)", broker.log())[1:]
        self.assertEqual(len(self.addresses), len(listeners), broker.log())
        self.ports = [int(address.rpartition(":")[2]) if "unix:" not in address else 0 for address in self.addresses]
        return broker

    def connect(self, port, header=b"", wrap=None, source=None):
        """Sends the header, then MQTT; the client identifier once there is a CONNACK, None when closed."""
        name = unique("proxied")
        with socket.create_connection(("127.0.0.1", port), timeout=30 * SLOWNESS,
                                      source_address=(source, 0) if source else None) as plain:
            if header:
                plain.sendall(header)
            sock = wrap(plain) if wrap else plain
            try:
                sock.sendall(connect_packet(name, version=4))
                if sock.recv(4) != b"\x20\x02\x00\x00":
                    return None
                sock.sendall(b"\xe0\x00")
                sock.recv(1)  # The end.
            except OSError:
                return None
        return name

    def peer_of(self, broker, client):
        """Where the log says the client came from."""
        pattern = re.compile(rf"client disconnected client={client} peer=(\S+)")
        wait_for(lambda: pattern.search(broker.log()), f"the end of {client} in the log")
        return pattern.search(broker.log()).group(1)

    def user_of(self, broker, client):
        line = wait_for(lambda: re.search(rf"client disconnected client={client} .*", broker.log()), f"the end of {client}")[0]
        return "".join(re.findall(r" user=(\S+)", line)).strip('"')


@ternmq_only
class CertificateInHeader(ProxyTest):
    def test_only_one_verified_and_plain_name_is_an_identity(self):
        def make_header(*names, flags=7, verify=0, cut=0):
            value = struct.pack("!BI", flags, verify) + b"".join(struct.pack("!BH", 0x22, len(name)) + name for name in names)
            rest = socket.inet_aton("192.0.2.1") + bytes(8) + struct.pack("!BH", 0x20, len(value) + cut) + value
            return SIGNATURE + struct.pack("!BBH", 0x21, 0x11, len(rest)) + rest

        broker = self.serve(PROXIED + ", tls: {require_client_cert: true, user_name: cn}", PROXIED + ", tls: {user_name: cn}", PROXIED)
        for users, headers in (
                (["ann", "ann", ""], [make_header(b"ann"), make_header(b"ann", flags=5)]),
                ([None, "", ""], [make_header(b"ann", flags=1), make_header(b"ann", cut=1), b"PROXY UNKNOWN\r\n"]),
                ([None, None, ""], [make_header(b"ann", verify=1), make_header(), make_header(b"ann", b"bob"),
                                    make_header(b"ann\0x"), make_header(b"\xff")])):
            for header in headers:
                clients = [self.connect(port, header) for port in self.ports]
                self.assertEqual([client and self.user_of(broker, client) for client in clients], users, header)


def websocket(sock, path="/mqtt"):
    """The client's side of the WebSocket handshake on a connected socket; a socket that wraps what is
    sent in frames and takes the frames off what comes (short ones only)."""
    sock.sendall(f"GET {path} HTTP/1.1\r\nHost: test\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                 "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
                 "Sec-WebSocket-Protocol: mqtt\r\n\r\n".encode())
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        byte = sock.recv(1)
        if not byte:
            raise OSError("closed during the handshake")
        head += byte
    if not head.startswith(b"HTTP/1.1 101 "):
        raise OSError(f"refused: {head!r}")
    return Framed(sock)


class Framed:
    def __init__(self, sock):
        self._sock = sock

    def sendall(self, data):
        self._sock.sendall(b"\x82" + bytes([0x80 | len(data)]) + bytes(4) + data)

    def recv(self, _size):
        head = self._sock.recv(2)
        return self._sock.recv(head[1]) if len(head) == 2 else b""


@ternmq_only
class EveryListenerType(ProxyTest):
    def setUp(self):
        super().setUp()
        self.authority = Authority(self.folder)
        self.cert, self.key = self.authority.issue("server", "localhost")
        self.context = ssl.create_default_context(cafile=self.authority.cert)

    def wrap(self, kind):
        """How a client of this listener type begins, once the TCP connection is there."""
        def begin(plain):
            with_tls = kind in ("mqtts", "wss")
            sock = self.context.wrap_socket(plain, server_hostname="localhost") if with_tls else plain
            return websocket(sock) if kind in ("ws", "wss") else sock
        return begin

    def connect_as(self, kind, port, header=b""):
        try:
            return self.connect(port, header, wrap=self.wrap(kind))
        except OSError:
            return None

    def test_takes_the_header_and_refuses_who_sends_none(self):
        kinds = ("mqtt", "mqtts", "ws", "wss")
        tls = f", tls: {{cert: {self.cert}, key: {self.key}}}"
        broker = self.serve(*(f'type: {kind}, bind: "127.0.0.1:0", proxy_protocol: true, proxy_from: [127.0.0.1]'
                              f'{tls if kind in ("mqtts", "wss") else ""}' for kind in kinds))
        for number, (kind, port) in enumerate(zip(kinds, self.ports)):
            client = self.connect_as(kind, port, f"PROXY TCP4 192.0.2.{number} 192.0.2.99 1234 1883\r\n".encode())
            self.assertIsNotNone(client, f"{kind}: {broker.log_tail(5)}")
            self.assertEqual(self.peer_of(broker, client), f"192.0.2.{number}:1234", kind)
            self.assertIsNone(self.connect_as(kind, port), kind)
        self.assertEqual(broker.metric("ternmq_handshakes_total", result="failed"), len(kinds))

    def test_no_transport_lets_a_client_in_without_the_certificate_it_needs(self):
        tls = f"tls: {{cert: {self.cert}, key: {self.key}, client_ca: {self.authority.cert}, require_client_cert: true}}"
        broker = self.serve(*(f'type: {kind}, bind: "127.0.0.1:0", {tls}' for kind in ("mqtts", "wss")))
        for kind, port in zip(("mqtts", "wss"), self.ports):
            self.assertIsNone(self.connect_as(kind, port), kind)
        wait_for(lambda: broker.metric("ternmq_tls_handshakes_total", result="no_certificate") == 2, "both refusals")
        self.context.load_cert_chain(*self.authority.issue("device", "device-1"))
        for kind, port in zip(("mqtts", "wss"), self.ports):
            self.assertIsNotNone(self.connect_as(kind, port), f"{kind}: {broker.log_tail(5)}")


@ternmq_only
class Headers(ProxyTest):
    def setUp(self):
        super().setUp()
        self.broker = self.serve('type: mqtt, bind: "127.0.0.1:0", proxy_protocol: true, proxy_from: [127.0.0.1]')

    def test_the_client_that_the_header_names_is_in_the_log(self):
        v2 = SIGNATURE + b"\x21\x11\x00\x0c" + bytes([192, 0, 2, 9, 192, 0, 2, 1]) + struct.pack("!HH", 4321, 1883)
        for header, peer in ((b"PROXY TCP4 192.0.2.7 192.0.2.1 1234 1883\r\n", "192.0.2.7:1234"),
                             (b"PROXY TCP6 2001:db8::7 2001:db8::1 1234 1883\r\n", "[2001:db8::7]:1234"), (v2, "192.0.2.9:4321")):
            self.assertEqual(self.peer_of(self.broker, self.connect(self.ports[0], header)), peer)
        # The balancer speaks for itself.
        for header in (b"PROXY UNKNOWN\r\n", SIGNATURE + b"\x20\x00\x00\x00"):
            self.assertRegex(self.peer_of(self.broker, self.connect(self.ports[0], header)), r"^127\.0\.0\.1:")

    def test_who_sends_none_or_may_not_send_one_is_refused_and_logged(self):
        self.assertIsNone(self.connect(self.ports[0]))
        self.broker.await_lines('reason="proxy: no PROXY header"')
        self.assertIsNone(self.connect(self.ports[0], b"PROXY TCP4 192.0.2.7 192.0.2.1 1 2\r\n", source="127.0.0.2"))
        self.broker.await_lines('reason="proxy: source address is not in proxy_from"')
        # A refusal is logged first and counted afterwards.
        wait_for(lambda: self.broker.metric("ternmq_handshakes_total", result="failed") == 2, "both to be counted")

    def test_health_checks_leave_no_line(self):
        before = self.broker.log()
        for _ in range(20):
            socket.create_connection(("127.0.0.1", self.ports[0]), timeout=30 * SLOWNESS).close()
        for _ in range(20):
            with socket.create_connection(("127.0.0.1", self.ports[0]), timeout=30 * SLOWNESS) as sock:
                sock.sendall(SIGNATURE + b"\x20\x00\x00\x00")  # LOCAL, and nothing else
        wait_for(lambda: self.broker.metric("ternmq_handshakes_total", result="silent") == 20, "twenty silent ones")
        wait_for(lambda: self.broker.metric("ternmq_handshakes_total", result="done") == 20, "twenty with a header")
        self.assertEqual(self.broker.log(), before)


@ternmq_only
@unittest.skipUnless(HAPROXY, "not installed: haproxy")
class BehindHaproxy(ProxyTest):
    def test_plain_and_tls_in_both_versions_of_the_protocol(self):
        authority = Authority(self.folder)
        cert, key = authority.issue("server", "localhost")
        behind = 'bind: "127.0.0.1:0", proxy_protocol: true, proxy_from: [127.0.0.0/8]'
        broker = self.serve(f"type: mqtt, {behind}", f"type: mqtts, {behind}, tls: {{cert: {cert}, key: {key}}}")
        fronts = [(free_port(), server, version) for server in self.ports for version in ("send-proxy", "send-proxy-v2")]
        lines = ["defaults", " mode tcp", " timeout connect 10s", " timeout client 60s", " timeout server 60s"]
        for front, server, version in fronts:
            lines += [f"listen l{front}", f" bind 127.0.0.1:{front}", f" server s 127.0.0.1:{server} {version} check inter 200ms"]
        path = os.path.join(self.folder, "haproxy.cfg")
        with open(path, "w", encoding="ascii") as file:
            file.write("\n".join(lines) + "\n")
        context = ssl.create_default_context(cafile=authority.cert)
        with Program([HAPROXY, "-db", "-f", path]) as haproxy:
            for front, server, version in fronts:
                wait_for(lambda: self.listens(front) or haproxy.process.poll() is not None, "haproxy to listen")
                wrap = None if server == self.ports[0] else lambda sock: context.wrap_socket(sock, server_hostname="localhost")
                client = self.connect(front, wrap=wrap, source="127.0.0.5")
                self.assertIsNotNone(client, f"{version} {bytes(haproxy.errors)!r} {broker.log_tail(10)}")
                self.assertRegex(self.peer_of(broker, client), r"^127\.0\.0\.5:", version)
            # HAProxy's own health checks went on all the time.
            wait_for(lambda: broker.metric("ternmq_handshakes_total", result="silent") +
                     broker.metric("ternmq_handshakes_total", result="done") > 20, "health checks")
        self.assertNotIn("connection rejected during handshake", broker.log())
        # Nothing but the clients.
        self.assertEqual(broker.log().count("client disconnected client="), len(fronts), broker.log())

    def test_the_example_passes_the_name_of_the_client_certificate(self):
        authority, folder, front = Authority(self.folder), pathlib.Path(self.folder), free_port()
        (folder / "server.pem").write_text("".join(pathlib.Path(one).read_text() for one in authority.issue("server", "localhost")))
        broker = self.serve(PROXIED + ", allow_anonymous: false, tls: {require_client_cert: true, user_name: cn}")
        examples = pathlib.Path(__file__).resolve().parents[2] / "deploy/proxy"
        text = (examples / "haproxy.cfg").read_text() + (examples / "haproxy-mtls.cfg").read_text()
        for old, new in (("0.0.0.0:1883", f"127.0.0.1:{free_port()}"), ("0.0.0.0:8883", f"127.0.0.1:{front}"),
                         (r"tern-\d:\d+", self.addresses[0]), ("port 8080", f"port {broker.admin_port}"),
                         ("/etc/haproxy", self.folder), ("maxconn 100000", "maxconn 100"), ("fall 2", "fall 30"),
                         ("parse-resolv-conf", ""), (" resolvers system", "")):
            text = re.sub(old, new, text)
        (folder / "haproxy.cfg").write_text(text)
        context = ssl.create_default_context(cafile=authority.cert)
        context.load_cert_chain(*authority.issue("device", "device-1"))
        with Program([HAPROXY, "-db", "-f", str(folder / "haproxy.cfg")]) as haproxy:
            wait_for(lambda: self.listens(front) or haproxy.process.poll() is not None, "haproxy to listen")
            self.assertIsNone(haproxy.process.poll(), bytes(haproxy.errors))
            client = self.connect(front, wrap=lambda sock: self.enterContext(context.wrap_socket(sock, server_hostname="localhost")))
            self.assertEqual(self.user_of(broker, client), "device-1")

    @staticmethod
    def listens(port):
        try:
            socket.create_connection(("127.0.0.1", port), timeout=5).close()
            return True
        except OSError:
            return False


@ternmq_only
@needs("mosquitto_pub", "mosquitto_sub")
class UnixSocket(ProxyTest):
    def test_mosquitto_over_it_and_its_file(self):
        path = os.path.join(self.folder, "mqtt.sock")
        listener = f'type: mqtt, bind: "unix:{path}", unix_mode: "0600"'
        broker = self.serve(listener)
        self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o600)
        topic = unique("topic")
        with Program(["mosquitto_sub", "--unix", path, "-t", topic, "-C", "1", "-d"]) as subscriber:
            wait_for(lambda: any("received SUBACK" in line for line in subscriber.lines()), "the SUBACK")
            run(["mosquitto_pub", "--unix", path, "-t", topic, "-m", "local", "-q", "2", "-i", "local-client"])
            subscriber.wait_line("local")
        self.assertEqual(self.peer_of(broker, "local-client"), "unix")
        # Killed, it leaves the file, which the next one replaces; stopped, it takes it along.
        broker.kill()
        self.assertTrue(os.path.exists(path))
        again = self.serve(listener)
        run(["mosquitto_pub", "--unix", path, "-t", topic, "-m", "x"])
        again.stop()
        self.assertEqual([name for name in os.listdir(self.folder) if name.startswith("mqtt.sock")], [])

    def test_a_file_that_is_no_socket_is_left_alone(self):
        path = os.path.join(self.folder, "precious")
        with open(path, "w", encoding="ascii") as file:
            file.write("precious")
        broker = self.start(ready=False, config_text=CONFIG.replace("MORE", f'  - {{bind: "unix:{path}"}}'))
        self.assertEqual(broker.wait_exit(), 1, broker.log())
        self.assertIn(f"listener unix:{path}: the path exists and is not a socket", broker.log())
        with open(path, encoding="ascii") as file:
            self.assertEqual(file.read(), "precious")


if __name__ == "__main__":
    main()
