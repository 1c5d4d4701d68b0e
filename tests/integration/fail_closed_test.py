"""A wrong credential of the right shape is refused at every way in, and trust goes no further than configured.

Pre-shared keys and client certificates are in tests/net/tls/wrong_credential_test.cc, admin tokens in tests/admin.
"""

import http.server
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading

from credentials_test import SECRET, claims, hs256, token
from harness import SLOWNESS, OwnBrokerTest, broker_program, main, needs, ternmq_only, wait_for
from raw_client import AUTH, CONNACK, RawClient, connect_packet, packet, properties
from support import scram
from support.certificates import Authority, openssl
from support.cluster import cluster_settings

SCRAM_USER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "scram-user")
BAD_CREDENTIALS, NOT_AUTHORIZED, UNAVAILABLE = 0x86, 0x87, 0x88
VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)
TLS12_CIPHERS = ("ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305")
TLS13_SUITES = ("TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256")


class PasswordHandler(http.server.BaseHTTPRequestHandler):
    """An authentication service that allows the password "right"."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps({"result": "allow" if request["password"] == "right" else "deny"}).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class FailClosedTest(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-fail-closed-"))
        self.ca = Authority(self.folder)
        self.cert, self.key = self.ca.issue("server", "localhost")

    def write(self, name, content):
        path = os.path.join(self.folder, name)
        with open(path, "wb") as file:
            file.write(content)
        return path

    def start_service(self, credential=None, version=ssl.TLSVersion.TLSv1_3):
        """Returns the URL of a new service; HTTPS if it has a certificate and key."""
        server = http.server.HTTPServer(("127.0.0.1", 0), PasswordHandler)
        if credential:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.minimum_version = context.maximum_version = version
            context.load_cert_chain(*credential)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"{'https' if credential else 'http'}://127.0.0.1:{server.server_port}/"

    def connect(self, port, cipher=None):
        client = RawClient(port, connect=False)
        self.addCleanup(client.close)
        if cipher:
            context = ssl.create_default_context(cafile=self.ca.cert)
            client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
            self.assertEqual(client.socket.cipher()[0], cipher)
        return client

    def log_in(self, port, user, password, cipher=None):
        """Returns the CONNACK reason code."""
        client = self.connect(port, cipher)
        client.send(connect_packet(client.client_id, username=user, password=password))
        return client.expect(CONNACK).reason

    def check_config(self, settings):
        """Returns the exit code and the messages of --check."""
        options = [word for key, value in settings.items()
                   for word in ("--set", f"{key}={','.join(value) if isinstance(value, list) else value}")]
        done = subprocess.run([broker_program(), "--check", *options], capture_output=True, text=True, timeout=60 * SLOWNESS)
        return done.returncode, done.stderr

    def require_namespaces(self):
        if subprocess.run(["unshare", "-r", "-m", "-n", "true"], capture_output=True).returncode != 0:
            self.skipTest("user namespaces are not available")


@ternmq_only
@needs("openssl", "mosquitto_passwd")
class Clients(FailClosedTest):
    def write_scram_file(self, password):
        line = subprocess.run([sys.executable, SCRAM_USER, "scram-user"], input=password + b"\n", check=True, capture_output=True)
        return self.write("scram", line.stdout)

    def log_in_with_scram(self, port, password, cipher=None, before_proof=lambda: None):
        client, exchange = self.connect(port, cipher), scram.Client("scram-user", password)
        method = {"authentication_method": "SCRAM-SHA-256"}
        client.send(connect_packet(client.client_id, props={**method, "authentication_data": exchange.first()}))
        proof = exchange.final(client.expect(AUTH).properties["authentication_data"])
        before_proof()
        client.send(packet(AUTH, 0, b"\x18" + properties({**method, "authentication_data": proof})))
        return client.expect(CONNACK).reason

    def test_password_token_scram_and_service_over_every_cipher(self):
        passwords = self.write("passwords", b"")
        subprocess.run(["mosquitto_passwd", "-b", passwords, "file-user", "right"], check=True, capture_output=True)
        policies = [{"max_version": "1.2", "ciphers": cipher} for cipher in TLS12_CIPHERS]
        policies += [{"min_version": "1.3", "ciphersuites": suite} for suite in TLS13_SUITES]
        broker = self.start(config_text=json.dumps({
            "node": {"name": "test", "data_dir": "{data_dir}", "threads": 1},
            "admin": {"http": "127.0.0.1:{admin_port}"},
            "listeners": [{"bind": "127.0.0.1:{port}"}] + [
                {"type": "mqtts", "bind": "127.0.0.1:0", "tls": {"cert": self.cert, "key": self.key, **policy}}
                for policy in policies],
            # A refused credential must not fall back to anonymous access.
            "auth": {"allow_anonymous": True, "password_file": passwords, "scram_file": self.write_scram_file(b"right"),
                     "jwt": {"key_file": self.write("secret", SECRET)}, "http": {"url": self.start_service()}}}))
        broker.await_lines("INFO  serving ")
        ports = [int(port) for port in re.findall(r"type=mqtts address=127.0.0.1:(\d+)", broker.log())]
        tokens = [token(claims(), hs256(secret), "HS256") for secret in (SECRET, SECRET[::-1])]
        for port, cipher in zip([broker.port, *ports], [None, *TLS12_CIPHERS, *TLS13_SUITES], strict=True):
            for user, credentials in (("file-user", ("right", "wrong")), ("service-user", ("right", "wrong")), ("alice", tokens)):
                with self.subTest(user=user, cipher=cipher):
                    self.assertEqual([self.log_in(port, user, one, cipher) for one in credentials], [0, BAD_CREDENTIALS])
            with self.subTest(user="scram-user", cipher=cipher):
                self.assertEqual([self.log_in_with_scram(port, one, cipher) for one in ("right", "wrong")], [0, NOT_AUTHORIZED])

    def test_a_password_that_is_revoked_during_the_login_is_refused(self):
        broker = self.start({"auth.scram_file": self.write_scram_file(b"old"), "node.threads": 1})
        self.assertEqual(self.log_in_with_scram(broker.port, "old"), 0)

        def change_password():
            self.write_scram_file(b"new")
            broker.process.send_signal(signal.SIGHUP)
            broker.await_lines("client disconnected")  # The first client: the reactor has the new file.

        self.assertEqual(self.log_in_with_scram(broker.port, "old", before_proof=change_password), NOT_AUTHORIZED)
        self.assertEqual(self.log_in_with_scram(broker.port, "new"), 0)

    def test_check_refuses_a_directory_for_every_access_file(self):
        for key in ("auth.password_file", "auth.acl_file", "auth.scram_file", "auth.jwt.key_file", "auth.jwt.jwks_file",
                    "admin.token_file", "limits.ban_file"):
            code, messages = self.check_config({key: self.folder})
            self.assertEqual((code, key in messages), (2, True), messages)


@ternmq_only
@needs("openssl")
class HttpsService(FailClosedTest):
    def test_only_a_certificate_of_ca_file_for_its_address_is_trusted(self):
        os.mkdir(os.path.join(self.folder, "other"))
        forged = Authority(os.path.join(self.folder, "other")).issue("server", "localhost")
        misnamed = self.ca.issue("misnamed", "other.example", san="DNS:other.example")
        for version in VERSIONS:
            for credential, reason in (((self.cert, self.key), 0), (forged, UNAVAILABLE), (misnamed, UNAVAILABLE)):
                with self.subTest(version=version, cert=credential[0]):
                    url = self.start_service(credential, version)
                    broker = self.start({"auth.http.url": url, "auth.http.ca_file": self.ca.cert})
                    self.assertEqual(self.log_in(broker.port, "u", "right"), reason)
                    broker.kill()

    def test_a_replaced_ca_file_applies_to_the_next_connection(self):
        broker = self.start({"auth.http.url": self.start_service((self.cert, self.key)), "auth.http.ca_file": self.ca.cert})
        self.assertEqual(self.log_in(broker.port, "first", "right"), 0)
        shutil.copy(Authority(self.folder, "next").cert, self.ca.cert)
        self.assertEqual(self.log_in(broker.port, "second", "right"), UNAVAILABLE)

    @needs("unshare", "mount")
    def test_ca_file_replaces_the_system_cas(self):
        self.require_namespaces()
        system = os.path.join(self.folder, "system")
        os.mkdir(system)
        for name in ("ca-certificates.crt", openssl("x509", "-noout", "-hash", "-in", self.ca.cert).strip() + ".0"):
            shutil.copy(self.ca.cert, os.path.join(system, name))
        launcher = self.write("ternmq", f"""#!/bin/sh
[ -n "$INSIDE" ] || INSIDE=1 exec unshare -r -m "$0" "$@"
mount --bind "{system}" /etc/ssl/certs && exec "{os.path.abspath(broker_program())}" "$@"
""".encode())
        os.chmod(launcher, 0o700)
        url = self.start_service((self.cert, self.key))
        for settings, reason in (({}, 0), ({"auth.http.ca_file": Authority(self.folder, "named").cert}, UNAVAILABLE)):
            broker = self.start({"auth.http.url": url, **settings}, program=launcher)
            self.assertEqual(self.log_in(broker.port, "u", "right"), reason)

    def test_check_loads_ca_file(self):
        for path, code in ((self.ca.cert, 0), (self.key, 2), (self.key + ".missing", 2)):
            got, messages = self.check_config({"auth.http.url": "https://127.0.0.1:1/", "auth.http.ca_file": path})
            self.assertEqual((got, "auth.http.ca_file" in messages), (code, code != 0), messages)


@ternmq_only
@needs("openssl")
class ClusterPort(FailClosedTest):
    def tls_settings(self):
        return {"cluster.tls.cert": self.cert, "cluster.tls.key": self.key, "cluster.tls.ca": self.ca.cert}

    def check_both_phases(self, nodes, check):
        """Runs `check` on the first node's port while it waits for bootstrap, and again in the running cluster."""
        port = int(nodes[0]["cluster.advertise"].rpartition(":")[2])
        first = self.start(nodes[0], ready=False)
        wait_for(lambda: self.accepts("127.0.0.1", port), "the cluster port to open", 30)
        check(port)
        self.start(nodes[1], ready=False).await_ready()
        first.await_ready()
        check(port)

    @staticmethod
    def accepts(host, port):
        try:
            socket.create_connection((host, port), 10 * SLOWNESS).close()
        except ConnectionRefusedError:
            return False
        return True

    def speaks_grpc(self, port, credential, version, ciphers):
        """Whether the port answers a client with this certificate with HTTP/2 settings."""
        context = ssl.create_default_context(cafile=self.ca.cert)
        context.minimum_version = context.maximum_version = version
        context.set_ciphers(ciphers)
        context.set_alpn_protocols(["h2"])
        if credential:
            context.load_cert_chain(*credential)
        with socket.create_connection(("127.0.0.1", port), 30 * SLOWNESS) as plain:
            try:
                with context.wrap_socket(plain, server_hostname="localhost") as secure:
                    return secure.recv(9)[3:4] == b"\x04"
            except (ssl.SSLError, ConnectionError):
                return False

    def test_only_a_valid_node_certificate_gets_in(self):
        os.mkdir(os.path.join(self.folder, "other"))
        forged = Authority(os.path.join(self.folder, "other")).issue("server", "localhost")
        credentials = ((self.cert, self.key), forged, self.ca.issue_expired("expired", "localhost"), None)

        def check(port):
            for version, ciphers in ((VERSIONS[0], "AES128+AESGCM"), (VERSIONS[0], "AES256+AESGCM"), (VERSIONS[1], "DEFAULT")):
                self.assertEqual([self.speaks_grpc(port, one, version, ciphers) for one in credentials],
                                 [True, False, False, False], (version, ciphers))

        self.check_both_phases([{**node, **self.tls_settings()} for node in cluster_settings(2)], check)

    @needs("unshare", "ip")
    def test_a_wildcard_address_opens_only_its_family(self):
        if not os.path.exists("/proc/net/if_inet6"):
            self.skipTest("IPv6 is not available")
        if "TERNMQ_TEST_IN_NAMESPACE" not in os.environ:
            self.require_namespaces()
            done = subprocess.run(["unshare", "-r", "-n", sys.executable, __file__, f"ClusterPort.{self._testMethodName}"],
                                  env={**os.environ, "TERNMQ_TEST_IN_NAMESPACE": "1"}, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        nodes = cluster_settings(2)
        for node, wildcard in zip(nodes, ("0.0.0.0", "[::]")):
            node["cluster.listen"] = node["cluster.listen"].replace("127.0.0.1", wildcard)
        self.check_both_phases(nodes, lambda port: self.assertFalse(self.accepts("::1", port)))
        for host in ("::1", "127.0.0.1"):
            self.assertTrue(self.accepts(host, int(nodes[1]["cluster.listen"].rpartition(":")[2])))

    def test_check_loads_the_tls_files(self):
        good = {**cluster_settings(3)[0], **self.tls_settings()}
        self.assertEqual(self.check_config(good), (0, ""))
        junk = self.write("junk", b"not PEM\n")
        encrypted = self.write("encrypted", openssl("pkey", "-in", self.key, "-aes128", "-passout", "pass:test").encode())
        for key, path in (("key", self.ca.issue("other", "other")[1]), ("key", encrypted), ("cert", junk), ("ca", junk),
                          ("ca", junk + ".missing")):
            code, messages = self.check_config({**good, f"cluster.tls.{key}": path})
            self.assertEqual(code, 2, path)
            self.assertIn(f"cluster.tls.{key}: {path}", messages)
        for change in ({"cluster.tls.ca": Authority(self.folder, "theirs").cert}, {"cluster.advertise": "127.0.0.2:7883"}):
            code, messages = self.check_config({**good, **change})
            self.assertEqual(code, 0, messages)
            self.assertIn("other nodes will refuse", messages)


if __name__ == "__main__":
    main()
