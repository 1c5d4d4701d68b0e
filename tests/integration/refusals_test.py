"""Who is refused is told why as far as the protocol can, and the log says who, where from, why and by which
rule. One row for each reason there is."""

import os
import re
import signal
import socket
import ssl
import tempfile

from harness import OwnBrokerTest, main, needs, run, ternmq_only, wait_for
from raw_client import CONNACK, Closed, RawClient, connect_packet
from support import websocket
from support.certificates import Authority

ACL = "user alice\ntopic readwrite a/#\n"
BANS = "client banned-client\nuser mallory\nnetwork 127.0.0.66/32\n"
CONFIG = """node: {name: test, data_dir: "{data_dir}", threads: 2, memory: %(memory)s}
listeners:
  - {type: mqtt, bind: "127.0.0.1:{port}"}
  - {type: mqtts, bind: "127.0.0.1:0", handshake_timeout: 1s,
     tls: {cert: %(cert)s, key: %(key)s, client_ca: %(ca)s, require_client_cert: true}}
  - {type: ws, bind: "127.0.0.1:0", path: /mqtt, allowed_origins: ["https://example.org"]}
  - {type: mqtt, bind: "127.0.0.1:0", proxy_protocol: true, proxy_from: [127.0.0.2]}
  - {type: mqtt, bind: "127.0.0.1:0", connect_rate: 1}
auth: {allow_anonymous: false, password_file: %(passwd)s, acl_file: %(acl)s, jwt: {key_file: %(secret)s}}
limits: {ban_file: %(bans)s, flapping_connects: 3, flapping_window: 1h%(limits)s}
admin: {http: "127.0.0.1:{admin_port}"}
"""
ALICE = {"username": "alice", "password": "secret"}
TOKEN = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbGljZSJ9.AAAA"


def connect(client_id, version=5, **options):
    return connect_packet(client_id, version, **options)


# What is sent, from where, the reason code in CONNACK of 5.0 or 3.1.1 (None: closed without), and what the line in
# the log says. The client identifier is that of its line, where the broker has read one.
REFUSED = (
    ("a wrong password", connect("c1", username="alice", password="guess"), None, 0x86,
     ["client=c1", "user=alice", 'why="wrong password"', "rule=auth.password_file"]),
    ("the same of 3.1.1", connect("c2", 4, username="alice", password="guess"), None, 4,
     ["client=c2", "user=alice", "rule=auth.password_file"]),
    ("a user whom nobody knows", connect("c3", username="nobody", password="x"), None, 0x86,
     ["client=c3", "user=nobody", 'why="unknown user"', "rule=auth.password_file"]),
    ("no credentials", connect("c4"), None, 0x87, ["client=c4", "rule=auth.allow_anonymous"]),
    ("a token that nobody signed", connect("c5", username="alice", password=TOKEN), None, 0x86,
     ["client=c5", "rule=auth.jwt"]),
    ("a method that is not there", connect("c6", props={"authentication_method": "KERBEROS"}), None, 0x8C,
     ["client=c6", "rule=auth.scram_file"]),
    ("a will that it may not publish", connect("c7", will={"topic": "b"}, **ALICE), None, 0x87,
     ["client=c7", "user=alice", "rule=auth.acl_file", "may not publish to its will's topic"]),
    ("a banned client", connect("banned-client", **ALICE), None, 0x8A,
     ["client=banned-client", "user=alice", "reason=banned", "rule=limits.ban_file"]),
    ("a banned user", connect("c8", username="mallory", password="secret"), None, 0x8A,
     ["client=c8", "user=mallory", "rule=limits.ban_file"]),
    ("a banned network", connect("c9", **ALICE), "127.0.0.66", 0x8A,
     ["connection refused", "reason=banned_network", "rule=limits.ban_file"]),
    ("a version that there is not", b"\x10\x0d\x00\x04MQTT\x09\x02\x00\x3c\x00\x01x", None, 0x84, ["rule=protocol"]),
    ("a CONNECT with a reserved flag", b"\x10\x0d\x00\x04MQTT\x04\x03\x00\x3c\x00\x01x", None, None, ["rule=protocol"]),
    ("no client identifier and no clean session", connect("", 4, clean=False, **ALICE), None, 2, ["rule=protocol"]),
    ("another packet first", b"\xc0\x00", None, None, ["why="]),
)


@ternmq_only
@needs("mosquitto_passwd", "openssl")
class Refusals(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        temporary = tempfile.TemporaryDirectory(prefix="ternmq-refusals-")
        self.addCleanup(temporary.cleanup)
        self.folder = temporary.name

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o600)
        return path

    def serve(self, memory="0", limits=""):
        """Ports of the listeners: mqtt, mqtts, ws, behind a proxy, with a rate."""
        self.authority = Authority(self.folder)
        cert, key = self.authority.issue("server", "localhost")
        passwords = os.path.join(self.folder, "passwd")
        for number, name in enumerate(("alice", "mallory")):
            run(["mosquitto_passwd", *(["-c"] if number == 0 else []), "-b", passwords, name, "secret"])
        os.chmod(passwords, 0o600)
        values = {"cert": cert, "key": key, "ca": self.authority.cert, "passwd": passwords, "acl": self.write("acl", ACL),
                  "bans": self.write("bans", BANS), "secret": self.write("secret", "0" * 32), "memory": memory, "limits": limits}
        self.broker = self.start(config_text=CONFIG % values, ready=memory == "0")
        self.broker.await_lines("INFO  serving ")
        return [int(port) for port in re.findall(r"listening type=\w+ address=127.0.0.1:(\d+)", self.broker.log())]

    def answer(self, port, sent, source=None):
        """The reason code of the CONNACK, None where the connection ended without; where the client was."""
        with RawClient(port, 5, connect=False, source=source) as client:
            client.version = 4 if sent[8:9] == b"\x04" else 5
            here = "{}:{}".format(*client.socket.getsockname())
            client.send(sent)
            try:
                return client.expect(CONNACK).reason, here
            except (Closed, OSError):
                return None, here

    def logged(self, peer, words):
        """A line that names the peer has all words; the lines that do."""
        def lines():
            return [line for line in self.broker.log().splitlines()
                    if f"peer={peer}" in line and all(word in line for word in words)]
        wait_for(lines, f"the log to say {words} of {peer}: {self.broker.log_tail(6)}")
        return lines()

    def test_each_reason_after_connect(self):
        port = self.serve()[0]
        for name, sent, source, reason, words in REFUSED:
            with self.subTest(name):
                code, peer = self.answer(port, sent, source)
                self.assertEqual(code, reason)
                for line in self.logged(peer, words):
                    self.assertNotIn("secret", line)
                    self.assertNotIn("guess", line)
        self.assertNotIn(TOKEN, self.broker.log())
        with RawClient(port, 5, **ALICE) as alice:
            alice.ping()

    def test_flapping(self):
        port = self.serve()[0]
        answers = [self.answer(port, connect("flapper", **ALICE)) for _ in range(4)]
        self.assertEqual([code for code, _ in answers], [0, 0, 0, 0x9F])
        self.logged(answers[3][1], ["client=flapper", "user=alice", "rule=limits.flapping_connects"])

    def test_rates(self):
        *_, limited = self.serve(limits=", connect_rate_per_address: 5")
        answers = [self.answer(limited, connect(f"r{number}", **ALICE)) for number in range(4)]
        self.assertIn(0x9F, [code for code, _ in answers])
        peer = next(peer for code, peer in answers if code == 0x9F)
        self.logged(peer, ["connection refused", "reason=listener_rate", "rule=listeners.connect_rate"])
        answers = [self.answer(self.broker.port, connect(f"a{number}", **ALICE), "127.0.0.9") for number in range(12)]
        peer = next(peer for code, peer in answers if code == 0x9F)
        self.logged(peer, ["connection refused", "reason=address_rate", "rule=limits.connect_rate_per_address"])

    def test_memory(self):
        port = self.serve(memory="1MiB")[0]
        self.broker.await_lines("memory budget exhausted")
        self.assertEqual(self.broker.get("/readyz")[0], 503)
        code, peer = self.answer(port, connect("late", **ALICE))
        self.assertEqual(code, 0x89)
        self.logged(peer, ["connection refused", "reason=memory", "rule=node.memory"])

    def before_mqtt(self, port, data, source=None, tls=False):
        """Sends it and reads to the end; where the client was."""
        with RawClient(port, 5, connect=False, source=source) as client:
            here = "{}:{}".format(*client.socket.getsockname())
            one = client.socket
            try:
                if tls:
                    context = ssl.create_default_context(cafile=self.authority.cert)
                    one = context.wrap_socket(one, server_hostname="localhost")
                one.sendall(data)
                while one.recv(4096):
                    pass
            except OSError:
                pass
            return here

    def test_before_mqtt(self):
        _, tls, ws, proxy, _ = self.serve()
        origin = websocket.request(fields=("Origin: https://evil.example",))
        for name, port, data, options, words in (
                ("no certificate", tls, connect("x"), {"tls": True}, ["peer did not return a certificate"]),
                ("no TLS", tls, connect("x"), {}, ["tls: "]),
                ("a handshake that does not end", tls, b"\x16\x03\x01", {}, ["handshake timed out"]),
                ("another path", ws, websocket.request(path="/other"), {}, ["/other", "does not match the listener's path"]),
                ("another origin", ws, origin, {}, ["evil.example", "is not allowed"]),
                ("no WebSocket", ws, connect("x"), {}, ["not an HTTP request"]),
                ("no PROXY header", proxy, connect("x"), {"source": "127.0.0.2"}, ["proxy: no PROXY header"]),
                ("a stranger with a PROXY header", proxy, b"PROXY UNKNOWN\r\n", {},
                 ["proxy: source address is not in proxy_from"]),
                ("a banned network behind a proxy", proxy, b"PROXY TCP4 127.0.0.66 127.0.0.1 7 8\r\n", {"source": "127.0.0.2"},
                 ["connection refused", "reason=banned_network", "rule=limits.ban_file"])):
            with self.subTest(name):
                peer = self.before_mqtt(port, data, **options)
                line, *_ = self.logged("127.0.0.66:7" if "behind" in name else peer, words)
                if "banned" not in name:
                    self.assertIn("connection rejected during handshake listener=127.0.0.1:", line)


if __name__ == "__main__":
    main()
