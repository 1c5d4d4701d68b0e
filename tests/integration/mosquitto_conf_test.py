"""The same unedited mosquitto.conf, run by Mosquitto and by TernMQ: clients must see the same.

The files have fixed ports and paths, so the tests run in network and mount namespaces of their own.
"""

import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from harness import Program, broker_program, main, needs, run, ternmq_only, wait_for
from raw_client import RawClient, connect_packet
from support import websocket
from support.certificates import Authority, openssl
from support.mosquitto import PROGRAM as MOSQUITTO, VERSION

STOCK_FILE = "/etc/mosquitto/mosquitto.conf"
IN_NAMESPACE = "TERNMQ_TEST_IN_NAMESPACE"
NAMESPACES = ["unshare", "--map-root-user", "--net", "--mount"]
# Without capabilities, and not root, from which Mosquitto would change to another user.
AS_SERVICE_USER = ["unshare", "--map-user=1000", "--map-group=1000"]

CONFIGURATION = """\
per_listener_settings true
persistence true
persistence_location {folder}/
log_dest stderr
queue_qos0_messages true
message_size_limit 45000000

listener 1883
allow_anonymous true

listener 1884 localhost  # passwords
password_file {folder}/pass words
acl_file acl
use_username_as_clientid true

listener 8080
protocol websockets
socket_domain ipv4
allow_anonymous true

listener 0 {folder}/mqtt.sock
allow_anonymous true

include_dir conf.d
"""

TLS_LISTENERS = """\
listener 8883
cafile intermediate.crt
certfile leaf.crt
keyfile leaf.key
allow_anonymous true

listener 8884
capath trusted
certfile server.crt
keyfile server.key
require_certificate true
use_identity_as_username true
crlfile ca.crl.pem
acl_file acl

listener 8885
cafile ca.crt
certfile server.crt
keyfile server.key
require_certificate true
use_subject_as_username true
tls_version tlsv1.3
acl_file acl

listener 8886
psk_hint hint
psk_file psk
use_identity_as_username true
acl_file acl

listener 8887
psk_hint hint
psk_file psk
password_file pass words
acl_file acl
"""

BRIDGES = """\
connection plain
address 127.0.0.1:2883
remote_username bridge
remote_password se cret #1
restart_timeout 1
topic # out 1 up/ site/
topic cmd/# in 1 down/ ""

connection tls
address localhost:2884
bridge_capath trusted
remote_username bridge
remote_password se cret #1
restart_timeout 1
topic tls/# out 1

connection psk
address 127.0.0.1:2885
bridge_identity device
bridge_psk {key}
bridge_tls_version tlsv1.2
restart_timeout 1
topic psk/# out 1
"""

REMOTE = """\
password_file pass words
psk_file psk
listener 2885 127.0.0.1
psk_hint hint
use_identity_as_username true
listener 2884 127.0.0.1
certfile server.crt
keyfile server.key
listener 2883 127.0.0.1
"""

KEY = "00112233445566778899aabbccddeeff"
PASSWORD = ["-u", "anna", "-P", "secret"]
PSK = ["--psk-identity", "device", "--psk", KEY, "--tls-version", "tlsv1.2"]
REMOTE_LOGIN = ["-p", "2883", *PASSWORD]


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@ternmq_only
@needs("openssl", "mosquitto_pub", "mosquitto_passwd", "ip", "mount")
@unittest.skipIf(MOSQUITTO is None, "not installed: mosquitto")
class InNamespace(unittest.TestCase):
    @classmethod
    def prepare(cls):
        if IN_NAMESPACE not in os.environ:
            raise unittest.SkipTest("user namespaces are not available")
        run(["ip", "link", "set", "lo", "up"])
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="ternmq-conf-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)

    @classmethod
    def start(cls, program, file, port):
        # Program preloads a library, which sanitizers refuse.
        broker = Program(["env", "-u", "LD_PRELOAD", *AS_SERVICE_USER, os.path.abspath(program), "-c", file], cwd=cls.folder,
                         env={"TERNMQ_NODE__THREADS": "1"})
        cls.addClassCleanup(broker.__exit__)
        wait_for(lambda: is_listening(port) or broker.process.poll() is not None, f"{program} to listen", 60)
        assert broker.process.poll() is None, f"exit code {broker.wait_exit()}: {bytes(broker.errors)!r}"
        return broker

    def publish(self, *arguments):
        """What became of a QoS 1 message."""
        with Program(["mosquitto_pub", "-V", "5", "-q", "1", "-m", "x", *arguments], cwd=self.folder) as client:
            code = client.wait_exit()
            if code != 0:
                return "rejected"
            return "denied" if b"Not authorized" in client.errors else "accepted"

    def receive(self, *arguments):
        return run(["mosquitto_sub", "-C", "1", "-v", *arguments], deadline_s=30).decode().strip()


class SameBehaviour:
    """Both brokers get these tests."""

    @classmethod
    def start_brokers(cls, program):
        cls.prepare()
        cls.write_certificates()
        (cls.folder / "conf.d").mkdir()
        for name, text in {"mosquitto.conf": CONFIGURATION.format(folder=cls.folder), "conf.d/tls.conf": TLS_LISTENERS,
                           "conf.d/bridges.conf": BRIDGES.format(key=KEY), "remote.conf": REMOTE, "psk": f"device:{KEY}\n",
                           "acl": "pattern readwrite user/%u/#\npattern readwrite client/%c/#\n", "pass words": ""}.items():
            (cls.folder / name).write_text(text)
        for user, password in (("anna", "secret"), ("bridge", "se cret #1")):
            run(["mosquitto_passwd", "-b", "pass words", user, password], cwd=cls.folder)
        cls.start(MOSQUITTO, "remote.conf", 2883)
        cls.broker = cls.start(program, "mosquitto.conf", 8887)

    @classmethod
    def write_certificates(cls):
        folder = str(cls.folder)
        authority, stranger = Authority(folder), Authority(folder, "other")
        authority.issue("server", "localhost")
        authority.issue("device", "device")
        authority.revoke(authority.issue("revoked", "device")[0])
        authority.write_crl()
        stranger.issue("stranger", "device")
        for name, issuer, extension in (("intermediate", "ca", "basicConstraints=critical,CA:TRUE"),
                                        ("leaf", "intermediate", "subjectAltName=DNS:localhost")):
            openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", f"/CN={name}",
                    "-keyout", f"{name}.key", "-out", f"{name}.crt", "-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key",
                    "-addext", extension, cwd=folder)
        trusted = cls.folder / "trusted"
        trusted.mkdir()
        shutil.copy(authority.cert, trusted / "ca.pem")
        openssl("rehash", str(trusted))
        shutil.copy(stranger.cert, trusted / "not-hashed.pem")

    def publish_with_certificate(self, port, name, topic, *arguments):
        return self.publish("-p", str(port), "--cafile", "ca.crt", "--cert", f"{name}.crt", "--key", f"{name}.key", "-t", topic,
                            *arguments)

    def test_addresses(self):
        self.assertEqual(self.publish("-h", "127.0.0.2", "-t", "a"), "accepted")
        self.assertEqual(self.publish("-h", "127.0.0.2", "-p", "1884", *PASSWORD, "-t", "user/anna/a"), "rejected")
        self.assertEqual(self.publish("--unix", "mqtt.sock", "-t", "a"), "accepted")
        if os.path.exists("/proc/net/if_inet6"):
            self.assertEqual(self.publish("-h", "::1", "-t", "a"), "accepted")

    def test_websockets_on_port_8080(self):
        with socket.create_connection(("127.0.0.1", 8080), timeout=30) as connection:
            connection.sendall(websocket.request("/"))
            self.assertEqual(websocket.read_head(connection)[0], 101)
            connection.sendall(websocket.frame(websocket.BINARY, connect_packet("web", version=4)))
            self.assertEqual(connection.makefile("rb").read(6), b"\x82\x04\x20\x02\x00\x00")

    def test_each_listener_has_its_own_passwords_and_acl(self):
        self.assertEqual(self.publish("-u", "anna", "-P", "wrong", "-t", "a"), "accepted")
        self.assertEqual(self.publish("-p", "1884", "-t", "a"), "rejected")
        self.assertEqual(self.publish("-p", "1884", "-u", "anna", "-P", "wrong", "-t", "user/anna/a"), "rejected")
        self.assertEqual(self.publish("-p", "1884", *PASSWORD, "-t", "user/anna/a"), "accepted")
        self.assertEqual(self.publish("-p", "1884", *PASSWORD, "-t", "a"), "denied")

    def test_the_user_name_replaces_the_client_id(self):
        self.assertEqual(self.publish("-p", "1884", *PASSWORD, "-i", "mine", "-t", "client/anna/a"), "accepted")
        self.assertEqual(self.publish("-p", "1884", *PASSWORD, "-i", "mine", "-t", "client/mine/a"), "denied")

    def test_cafile_alone_completes_the_chain_and_verifies_no_client(self):
        self.assertEqual(self.publish_with_certificate(8883, "stranger", "a"), "accepted")

    def test_client_certificates(self):
        self.assertEqual(self.publish_with_certificate(8884, "device", "user/device/a"), "accepted")
        self.assertEqual(self.publish_with_certificate(8884, "device", "user/anna/a", *PASSWORD), "denied")
        self.assertEqual(self.publish_with_certificate(8884, "revoked", "user/device/a"), "rejected")
        self.assertEqual(self.publish_with_certificate(8884, "stranger", "user/device/a"), "rejected")
        self.assertEqual(self.publish("-p", "8884", "--cafile", "ca.crt", "-t", "user/device/a"), "rejected")
        self.assertEqual(self.publish_with_certificate(8885, "device", "user/CN=device/a"), "accepted")
        self.assertEqual(self.publish_with_certificate(8885, "device", "user/device/a"), "denied")

    def test_pre_shared_keys(self):
        self.assertEqual(self.publish("-p", "8886", *PSK, "-t", "user/device/a"), "accepted")
        self.assertEqual(self.publish("-p", "8887", *PSK, "-t", "user/device/a"), "rejected")
        self.assertEqual(self.publish("-p", "8887", *PSK, *PASSWORD, "-t", "user/device/a"), "denied")
        self.assertEqual(self.publish("-p", "8887", *PSK, *PASSWORD, "-t", "user/anna/a"), "accepted")

    def test_qos_0_is_queued(self):
        with RawClient(1883, version=4, client_id="sleeper", clean=False) as sleeper:
            sleeper.subscribe("queued", qos=1)
            sleeper.disconnect()
        with RawClient(1883) as publisher:
            publisher.publish("queued", b"first")
            publisher.publish_acked("queued", b"second")
        with RawClient(1883, version=4, client_id="sleeper", clean=False) as sleeper:
            self.assertEqual({sleeper.expect_publish().payload for _ in range(2)}, {b"first", b"second"})

    def test_bridges(self):
        for local, remote in (("up/a", "site/a"), ("tls/a", "tls/a"), ("psk/a", "psk/a")):
            self.assertEqual(self.publish("-r", "-t", local), "accepted")
            self.assertEqual(self.receive(*REMOTE_LOGIN, "-t", remote), f"{remote} x")
        self.assertEqual(self.publish(*REMOTE_LOGIN, "-r", "-t", "cmd/a"), "accepted")
        self.assertEqual(self.receive("-t", "down/#"), "down/cmd/a x")
        state = f"$SYS/broker/connection/{socket.gethostname()}.plain/state"
        self.assertEqual(self.receive(*REMOTE_LOGIN, "-t", state), f"{state} 1")

    def test_a_message_larger_than_a_journal_segment(self):
        payload = bytes(range(256)) * 140_000
        with RawClient(1883, deadline_s=60) as client:
            client.publish_acked("large", payload, retain=True)
        self.assertTrue(run(["mosquitto_sub", "-C", "1", "-N", "-t", "large"], deadline_s=60) == payload)


class Mosquitto(SameBehaviour, InNamespace):
    @classmethod
    def setUpClass(cls):
        cls.start_brokers(MOSQUITTO)

    @unittest.skipIf(VERSION > (2, 0, 11), "with per_listener_settings, this Mosquitto queues nothing for an offline session")
    def test_qos_0_is_queued(self):
        super().test_qos_0_is_queued()


class TernMQ(SameBehaviour, InNamespace):
    @classmethod
    def setUpClass(cls):
        cls.start_brokers(broker_program())
        cls.fresh_journal_bytes = sum(file.stat().st_size for file in (cls.folder / "ternmq/journal").glob("[0-9]*"))

    def test_a_fresh_data_directory_is_small(self):
        self.assertIn(self.fresh_journal_bytes >> 20, (32, 64))

    def test_reload(self):
        extra = self.folder / "conf.d/zz.conf"
        extra.write_text("tls_engine x\n")
        self.broker.kill(signal.SIGHUP)
        self.broker.wait_error("conf.d/zz.conf:1: tls_engine: is not supported")
        extra.write_text("connection late\naddress 127.0.0.1:2883\nusername anna\npassword secret\ntopic late out 1\n")
        self.broker.kill(signal.SIGHUP)
        self.assertEqual(self.publish("-r", "-t", "late"), "accepted")
        self.assertEqual(self.receive(*REMOTE_LOGIN, "-t", "late"), "late x")

    def test_check_and_convert(self):
        ternctl = os.path.abspath(os.path.join(os.path.dirname(broker_program()), "ternctl"))
        self.assertIn(b"is valid", run([ternctl, "config", "check", "mosquitto.conf"], cwd=self.folder))
        (self.folder / "ternmq.yaml").write_bytes(run([ternctl, "config", "convert", "mosquitto.conf"], cwd=self.folder))
        original, converted = ([line.rpartition("  # ")[0].rstrip() for line in run(
            [os.path.abspath(broker_program()), "--check", "-c", name], cwd=self.folder).decode().splitlines()]
            for name in ("mosquitto.conf", "ternmq.yaml"))
        self.assertEqual(original, converted)
        self.assertIn('    password: "***"', original)
        self.assertEqual(run([ternctl, "config", "convert", "ternmq.yaml"], cwd=self.folder, expect=1), b"")


@unittest.skipUnless(os.path.exists(STOCK_FILE), f"not installed: {STOCK_FILE}")
class StockFile(InNamespace):
    def test_it_runs_as_a_user_who_cannot_write_mosquittos_directories(self):
        self.prepare()
        for directory in ("/etc/mosquitto/conf.d", "/var/lib/mosquitto", "/var/log/mosquitto", "/run"):
            run(["mount", "-t", "tmpfs", "none", directory])
        os.mkdir("/run/mosquitto")
        for program in (MOSQUITTO, broker_program()):
            broker = self.start(program, STOCK_FILE, 1883)
            self.assertEqual(self.publish("-r", "-t", "a"), "accepted")
            self.assertEqual(self.receive("-t", "a"), "a x")
            self.assertEqual(self.publish("-h", "127.0.0.2", "-t", "a"), "rejected")
            self.assertFalse(is_listening(8080))
            broker.kill(signal.SIGTERM)
            self.assertEqual(broker.wait_exit(), 0)
            for directory in ("/var/lib/mosquitto", "/var/log/mosquitto"):
                run(["mount", "-o", "remount,ro", directory])
        for text in ("ternctl import --mosquitto-db /var/lib/mosquitto/mosquitto.db", "in ./data"):
            self.assertEqual(broker.errors.decode().count(text), 1, text)
        # Debian 12's file has this key, and Debian 13's does not.
        self.assertEqual(broker.errors.decode().count("pid_file: has no effect"),
                         pathlib.Path(STOCK_FILE).read_text().count("\npid_file "))


if __name__ == "__main__":
    if IN_NAMESPACE not in os.environ and shutil.which("unshare") and subprocess.run(
            [*NAMESPACES, *AS_SERVICE_USER, "true"], capture_output=True).returncode == 0:
        os.execvpe("unshare", [*NAMESPACES, sys.executable, *sys.argv], {**os.environ, IN_NAMESPACE: "1"})
    main()
