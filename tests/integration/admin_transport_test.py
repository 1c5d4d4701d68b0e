"""The admin port's TLS, IPv6 and PROXY headers, and X-Forwarded-For on WebSocket listeners."""

import http.client
import json
import os
import pathlib
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import unittest

from harness import SLOWNESS, BrokerProcess, OwnBrokerTest, Program, broker_program, free_port, main, needs, ternmq_only, wait_for
from members_test import has_ipv6
from raw_client import connect_packet, unique
from support import haproxy, websocket
from support.admin_port import ask
from support.certificates import Authority

TERNCTL = os.environ.get("TERNCTL", os.path.join(os.path.dirname(broker_program()), "ternctl"))
TOKEN = "alice-alice-alice"
PROXY_V1 = b"PROXY TCP4 203.0.113.7 127.0.0.1 4711 8080\r\n"
PROXY_V2_LOCAL = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"
PROXY_V2 = PROXY_V2_LOCAL[:12] + b"\x21\x11" + struct.pack("!H4B4BHH", 12, 203, 0, 113, 7, 127, 0, 0, 1, 4711, 8080)
TRUSTED, UNTRUSTED = "127.0.0.1", "127.0.0.2"


def run_program(*command):
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60 * SLOWNESS)
    return done.returncode, done.stdout, done.stderr


def connect(port, source=TRUSTED):
    return socket.create_connection(("127.0.0.1", port), 30 * SLOWNESS, (source, 0))


def send_request(port, path, header=b"", context=None, source=TRUSTED, verb="GET", token=None, body=None):
    """(status, body); the status is None if the connection ends without a response."""
    client = http.client.HTTPConnection("localhost", port)
    try:
        client.sock = connect(port, source)
        client.sock.sendall(header)
        if context:
            client.sock = context.wrap_socket(client.sock, server_hostname="localhost")
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        client.request(verb, path, body, {**headers, **({"Content-Type": "application/json"} if body else {})})
        response = client.getresponse()
        return response.status, response.read().decode()
    except OSError as error:
        return None, repr(error)
    finally:
        client.close()


def make_folder(add_cleanup):
    folder = tempfile.TemporaryDirectory(prefix="ternmq-admin-")
    add_cleanup(folder.cleanup)
    return pathlib.Path(folder.name)


def start_haproxy(test, sections):
    path = make_folder(test.addCleanup) / "haproxy.cfg"
    path.write_text("defaults\n  timeout connect 20s\n  timeout client 60s\n  timeout server 60s\n" + sections)
    program = Program([haproxy.program(), "-db", "-f", str(path)])
    test.addCleanup(program.kill)


@ternmq_only
@needs("openssl")
class Tls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = make_folder(cls.addClassCleanup)
        cls.ca, cls.clients = Authority(str(cls.folder)), Authority(str(cls.folder), "clients")
        cls.cert, cls.key = cls.ca.issue("server", "first", san="DNS:localhost")
        cls.alice, cls.revoked = cls.clients.issue("alice", "alice"), cls.clients.issue("revoked", "revoked")
        cls.clients.revoke(cls.revoked[0])
        cls.tokens = cls.folder / "tokens"
        cls.tokens.write_text(f"{TOKEN} write alice\n")
        cls.broker = BrokerProcess({"admin.tls.cert": cls.cert, "admin.tls.key": cls.key, "admin.tls.client_ca": cls.clients.cert,
                                    "admin.tls.crl": cls.clients.write_crl(), "admin.tls.min_version": "1.3",
                                    "admin.token_file": str(cls.tokens), "admin.proxy_from": [TRUSTED]})
        cls.addClassCleanup(cls.broker.cleanup)
        cls.port = cls.broker.start(ready=False).admin_port
        wait_for(lambda: send_request(cls.port, "/readyz", context=cls.make_context())[0] == 200, "/readyz over TLS", 60, 0.05)

    @classmethod
    def tearDownClass(cls):
        cls.broker.stop()

    @classmethod
    def make_context(cls, certificate=None):
        context = ssl.create_default_context(cafile=cls.ca.cert)
        if certificate:
            context.load_cert_chain(*certificate)
        return context

    def get_status(self, path, certificate=None, **options):
        return send_request(self.port, path, context=self.make_context(certificate), **options)[0]

    def get_served_name(self):
        with self.make_context().wrap_socket(connect(self.port), server_hostname="localhost") as client:
            return client.getpeercert()["subject"][0][0][1]

    def read_metrics(self):
        return send_request(self.port, "/metrics", context=self.make_context(self.alice))[1]

    def test_only_health_checks_work_without_a_client_certificate(self):
        for path in ("/livez", "/readyz", "/healthz"):
            self.assertEqual(self.get_status(path), 200, path)
        for path in ("/", "/metrics", "/api/v1/clients", "/livez/../metrics"):
            self.assertEqual(self.get_status(path, token=TOKEN), 403, path)
        self.assertEqual(self.get_status("/metrics", self.alice), 200)
        self.assertEqual(self.get_status("/api/v1/clients", self.alice), 401)
        self.assertEqual(self.get_status("/api/v1/clients", self.alice, token=TOKEN), 200)

    def test_bad_certificates_and_old_versions_fail_the_handshake(self):
        for certificate in (self.ca.issue("stranger", "stranger"), self.revoked, self.clients.issue_expired("old", "old")):
            self.assertIsNone(self.get_status("/metrics", certificate), certificate)
        context = self.make_context(self.alice)
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        self.assertIsNone(send_request(self.port, "/livez", context=context)[0])
        self.broker.await_lines("admin connection dropped", 4)

    def test_plain_http_is_told_to_use_https(self):
        for path in ("/livez", "/api/v1/clients"):
            status, body = send_request(self.port, path, token=TOKEN)
            self.assertEqual((status, json.loads(body)["code"]), (400, "tls_required"))

    def test_a_large_message_passes_both_ways_behind_a_proxy_header(self):
        context = self.make_context(self.alice)
        body = json.dumps({"topic": "large", "text": "x" * 900_000, "retain": True, "qos": 1})
        status, _ = send_request(self.port, "/api/v1/publish", PROXY_V2, context, verb="POST", token=TOKEN, body=body)
        self.assertEqual(status, 200)
        self.assertIn("from=203.0.113.7:4711", self.broker.await_lines("call=Publish")[0])
        status, text = send_request(self.port, "/api/v1/retained/large", PROXY_V1, context, token=TOKEN)
        self.assertEqual((status, json.loads(text)["payload"]), (200, "eHh4" * 300_000))

    def test_a_new_certificate_is_served_and_a_broken_one_is_not(self):
        self.ca.issue("server", "second", san="DNS:localhost")
        wait_for(lambda: self.get_served_name() == "second", "the new certificate", 30, 0.1)
        good = pathlib.Path(self.cert).read_text()
        pathlib.Path(self.cert).write_text("broken")
        self.broker.process.send_signal(signal.SIGHUP)
        refused = f'ternmq_tls_files_refused{{listener="127.0.0.1:{self.port}"}} 1'
        wait_for(lambda: refused in self.read_metrics(), "the metric of refused files", 30, 0.1)
        self.assertEqual(self.get_served_name(), "second")
        pathlib.Path(self.cert).write_text(good)

    def test_check_names_the_key_of_a_bad_file(self):
        for settings, problem in (({"cert": self.cert, "key": self.alice[1]}, "admin.tls.key"),
                                  ({"cert": self.folder / "missing", "key": self.key}, "admin.tls.cert"),
                                  ({"cert": self.cert, "key": self.key, "client_ca": self.tokens}, "admin.tls.client_ca"),
                                  ({"client_ca": self.ca.cert}, "admin.tls.cert: is required")):
            flags = [f"--set=admin.tls.{key}={value}" for key, value in settings.items()]
            code, _, err = run_program(broker_program(), "--check", *flags)
            self.assertEqual(code, 2, settings)
            self.assertIn(problem, err)

    def test_ternctl_verifies_the_node(self):
        identity = ("--token-file", self.tokens, "--cert-file", self.alice[0], "--key-file", self.alice[1])
        trust = ("--ca-file", self.ca.cert)
        by_name, by_address = f"https://localhost:{self.port}/", f"127.0.0.1:{self.port}"
        for arguments, code, words in (((by_name, *trust, *identity), 0, ""),
                                       ((by_address, *trust, *identity, "--tls-server-name", "localhost"), 0, ""),
                                       ((by_address, *trust, *identity), 1, "--tls-server-name"),
                                       ((by_name, *trust, *identity, "--tls-server-name", "other"), 1, "--tls-server-name"),
                                       ((by_name, *identity), 1, "--ca-file"),
                                       ((by_name, "--ca-file", self.tokens, *identity), 1, "a PEM file of CA certificates"),
                                       ((by_name, *trust), 1, "missing client certificate"),
                                       ((by_address,), 1, "use https://")):
            result = run_program(TERNCTL, "--endpoint", *arguments, "sessions", "list")
            self.assertEqual(result[0], code, (arguments, result))
            self.assertIn(words, result[2])

    def test_the_health_check_of_the_image_needs_no_options(self):
        self.assertEqual(run_program(TERNCTL, "--endpoint", f"127.0.0.1:{self.port}", "health"),
                         (0, "CHECK  STATE  REASON\nlive   ok\nready  ok\n", ""))
        self.assertEqual(run_program(TERNCTL, "--endpoint", f"https://127.0.0.1:{self.port}", "health")[0], 1)

    @unittest.skipUnless(haproxy.program(), "haproxy is not installed")
    def test_haproxy_checks_over_tls_behind_its_proxy_header(self):
        port = free_port()
        start_haproxy(self, f"""listen stats
  mode http
  bind 127.0.0.1:{port}
  stats uri /
backend nodes
  option httpchk GET /readyz
  timeout check 20s
  server node 127.0.0.1:{self.port} check check-send-proxy send-proxy-v2 check-ssl ca-file {self.ca.cert}
""")
        wait_for(lambda: "L7OK,200" in send_request(port, "/;csv")[1], "HAProxy's check to pass", 30, 0.1)


@ternmq_only
class ProxyHeader(OwnBrokerTest):
    LISTENER = {"proxy_protocol": True, "proxy_from": [TRUSTED]}

    def test_the_balancers_of_listeners_are_trusted_by_default(self):
        broker = self.start(listener=self.LISTENER)
        port = broker.admin_port
        for header in (PROXY_V1, PROXY_V2, PROXY_V2_LOCAL, b"PROXY UNKNOWN\r\n"):
            self.assertEqual(send_request(port, "/readyz", header)[0], 200, header)
            self.assertIsNone(send_request(port, "/readyz", header, source=UNTRUSTED)[0], header)
        self.assertEqual(send_request(port, "/readyz", source=UNTRUSTED)[0], 200)
        self.assertIsNone(send_request(port, "/readyz", b"PROXY TCP4 nonsense\r\n")[0])
        self.assertEqual(send_request(port, "/readyz", PROXY_V1 * 2)[0], 400)
        broker.await_lines("not in admin.proxy_from", 4)
        wait_for(lambda: broker.metric("ternmq_admin_connections_dropped_total", reason="proxy") == 5, "the count of drops")
        # Without tokens the API is for this machine only, and a local proxy must not open it to others.
        self.assertEqual(send_request(port, "/api/v1/clients", PROXY_V1)[0], 403)
        self.assertEqual(send_request(port, "/api/v1/clients", PROXY_V2_LOCAL)[0], 200)

    def test_admin_proxy_from_replaces_the_default(self):
        port = self.start({"admin.proxy_from": [UNTRUSTED]}, listener=self.LISTENER).admin_port
        self.assertIsNone(send_request(port, "/readyz", PROXY_V1)[0])
        self.assertEqual(send_request(port, "/readyz", PROXY_V1, source=UNTRUSTED)[0], 200)


@ternmq_only
@unittest.skipUnless(has_ipv6(), "this machine has no IPv6")
class Ipv6(OwnBrokerTest):
    def test_ternctl_reaches_an_ipv6_port(self):
        endpoint = f"[::1]:{free_port()}"
        self.start({"admin.http": endpoint}, ready=False)
        wait_for(lambda: run_program(TERNCTL, "--endpoint", endpoint, "health")[0] == 0, "the node to be ready", 60, 0.1)
        self.assertEqual(run_program(TERNCTL, "--endpoint", f"http://{endpoint}", "sessions", "list")[0], 0)


@ternmq_only
class ForwardedFor(OwnBrokerTest):
    def start_websocket(self, settings=None, **listener):
        return self.start(settings, listener={"type": "ws", "forwarded_for_from": [TRUSTED, "10.0.0.0/8"], **listener})

    def connect_client(self, broker, forwarded_for, source=TRUSTED, port=None, header=b""):
        """The address under which the broker lists the new client; None if it is rejected."""
        name = unique()
        with connect(port or broker.port, source) as plain:
            try:
                plain.sendall(header)
                client = websocket.WebSocket(plain, fields=[f"X-Forwarded-For: {forwarded_for}"] if forwarded_for else [])
                client.sendall(connect_packet(name, 4))
                if client.recv() != b"\x20\x02\x00\x00":
                    return None
            except (ConnectionError, websocket.Refused):
                return None
            return ask(broker, "GET", f"/clients/{name}")[1]["address"].rpartition(":")[0]

    def test_lists_logs_and_bans_use_the_forwarded_address(self):
        bans = make_folder(self.addCleanup) / "bans"
        bans.write_text("network 198.51.100.0/24\n")
        broker = self.start_websocket({"limits.ban_file": str(bans)})
        self.assertEqual(self.connect_client(broker, "198.51.100.1, 203.0.113.7, 10.1.1.1"), "203.0.113.7")
        broker.await_lines("peer=203.0.113.7:0")
        self.assertEqual(self.connect_client(broker, "2001:db8::7"), "[2001:db8::7]")
        self.assertEqual(self.connect_client(broker, None), TRUSTED)
        self.assertEqual(self.connect_client(broker, "203.0.113.7", source=UNTRUSTED), UNTRUSTED)
        self.assertIsNone(self.connect_client(broker, "203.0.113.7, 198.51.100.1"))
        for network in ("192.0.2.0/24", UNTRUSTED):
            self.assertEqual(ask(broker, "POST", "/bans", {"kind": "network", "value": network})[0], 200)
        wait_for(lambda: self.connect_client(broker, "192.0.2.1") is None, "the run-time ban")
        wait_for(lambda: self.connect_client(broker, "203.0.113.7", source=UNTRUSTED) is None, "the ban of a forger")

    def test_the_rate_per_address_counts_clients_and_not_the_proxy(self):
        broker = self.start_websocket({"limits.connect_rate_per_address": 1})
        for number in range(1, 9):
            self.assertEqual(self.connect_client(broker, f"203.0.113.{number}"), f"203.0.113.{number}")
        wait_for(lambda: self.connect_client(broker, "192.0.2.1") is None, "one address to exceed its rate", 30)

    def test_behind_a_proxy_header_its_source_must_be_trusted(self):
        broker = self.start_websocket(proxy_protocol=True, proxy_from=[TRUSTED])
        self.assertEqual(self.connect_client(broker, "192.0.2.1", header=PROXY_V1), "203.0.113.7")
        self.assertEqual(self.connect_client(broker, "192.0.2.1", header=PROXY_V1.replace(b"203.", b"10.")), "192.0.2.1")

    @unittest.skipUnless(haproxy.program(), "haproxy is not installed")
    def test_a_client_cannot_forge_its_address_through_haproxy(self):
        broker, port = self.start_websocket(), free_port()
        start_haproxy(self, f"listen mqtt\n  mode http\n  bind 127.0.0.1:{port}\n  option forwardfor\n"
                            f"  server node 127.0.0.1:{broker.port}\n")
        wait_for(lambda: send_request(port, "/")[0], "HAProxy to listen", 30)
        self.assertEqual(self.connect_client(broker, "203.0.113.7", source=UNTRUSTED, port=port), UNTRUSTED)


if __name__ == "__main__":
    main()
