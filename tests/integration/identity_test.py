"""What a client certificate or a pre-shared key says is the user name: the same name in access rules, in
bans and in the log, whatever the client calls itself."""

import os
import re
import signal
import subprocess
import tempfile

from harness import OwnBrokerTest, main, needs, ternmq_only, wait_for
from raw_client import connect_packet, publish_packet
from support.broker_process import SLOWNESS
from support.certificates import Authority
from support.programs import Program

PSK = "00112233445566778899aabbccddeeff"
ACL = """pattern readwrite dev/%u/#
user carol
topic read dev/#
"""
# Listener by listener: what in the certificate is the user name, and the name that alice's has there.
PARTS = {"cn": "alice", "san_dns": "alice.example", "san_email": "alice@example.org", "san_uri": "urn:dev:alice"}
SAN = "DNS:alice.example,email:alice@example.org,URI:urn:dev:alice"
CONFIG = """node: {name: test, data_dir: "{data_dir}", threads: 2}
listeners:
  - {type: mqtt, bind: "127.0.0.1:{port}"}
%(listeners)s
auth: {allow_anonymous: true, acl_file: "%(acl)s"}
limits: {ban_file: "%(bans)s"}
admin: {http: "127.0.0.1:{admin_port}"}
"""


@ternmq_only
@needs("mosquitto_pub", "mosquitto_sub", "openssl")
class Identity(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        temporary = tempfile.TemporaryDirectory(prefix="ternmq-identity-")
        self.addCleanup(temporary.cleanup)
        self.folder = temporary.name
        self.authority = Authority(self.folder)
        self.acl, self.bans = self.write("acl", ACL), self.write("bans", "")
        cert, key = self.authority.issue("server", "localhost")
        self.keys = f"cert: {cert}, key: {key}, client_ca: {self.authority.cert}, require_client_cert: true"

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o600)
        return path

    def serve(self, *tls):
        """A broker with a TLS listener for each text of keys; its ports."""
        lines = "\n".join(f'  - {{type: mqtts, bind: "127.0.0.1:0", tls: {{{keys}}}}}' for keys in tls)
        self.broker = self.start(config_text=CONFIG % {"listeners": lines, "acl": self.acl, "bans": self.bans})
        self.broker.await_lines("INFO  serving ")
        return [int(port) for port in re.findall(r"listening type=mqtts address=127.0.0.1:(\d+)", self.broker.log())]

    def with_certificate(self, name, common_name, san):
        cert, key = self.authority.issue(name, common_name, san=san)
        return ["--cafile", self.authority.cert, "--cert", cert, "--key", key]

    def pub(self, port, credential, topic, *arguments, client_id="c"):
        """mosquitto_pub of 5.0 and QoS 1: exit code, what it said."""
        done = subprocess.run(["mosquitto_pub", "-h", "localhost", "-p", str(port), "-V", "mqttv5", "-q", "1", "-d", "-i", client_id,
                               "-t", topic, "-m", "m", *credential, *arguments],
                              capture_output=True, text=True, timeout=60 * SLOWNESS, check=False)
        return done.returncode, done.stdout + done.stderr

    def assert_is(self, user, port, credential):
        """The client of `credential` may do what the rules say of `user`, and no more; the log calls it so."""
        client_id = f"client-of-{user}"
        common = ["-h", "localhost", "-p", str(port), "-V", "mqttv5", *credential]
        with Program(["mosquitto_sub", *common, "-t", "dev/#", "-F", "%t", "-d"]) as own:
            wait_for(lambda: any("received SUBACK" in line for line in own.lines()), "the SUBACK")
            # A name in CONNECT means nothing beside it, and needs no password.
            for said in ([], ["-u", "carol"], ["-u", "carol", "-P", "x"]):
                code, text = self.pub(port, credential, f"dev/{user}/x", *said, client_id=client_id)
                self.assertEqual(code, 0, text)
                self.assertNotIn("RC:135", text)
                code, text = self.pub(port, credential, "dev/carol/x", *said, client_id=client_id)
                self.assertIn("RC:135", text)
            own.wait_line(f"dev/{user}/x")
            self.assertNotIn("dev/carol/x", own.lines())
        for line in self.broker.await_lines(f"client={client_id} ", 6):
            self.assertIn(f"user={user} ", line)

    def test_each_part_of_a_certificate(self):
        ports = self.serve(*(f"{self.keys}, user_name: {part}" for part in PARTS))
        alice = self.with_certificate("alice", "alice", SAN)
        for port, name in zip(ports, PARTS.values()):
            self.assert_is(name, port, alice)

    def test_a_certificate_without_such_a_name_or_with_two_is_refused(self):
        ports = self.serve(f"{self.keys}, user_name: san_email", f"{self.keys}, user_name: san_dns")
        nameless = self.with_certificate("nameless", "alice", "DNS:a.example,DNS:b.example")
        for port in ports:
            code, _ = self.pub(port, nameless, "dev/alice/x")
            self.assertNotEqual(code, 0)
        wait_for(lambda: self.broker.log().count("connection rejected during handshake") == 2, "two lines in the log")

    def test_the_identity_of_a_pre_shared_key(self):
        keys = self.write("psk", f"sensor-7:{PSK}\ncarol:{PSK[::-1]}\n")
        port, = self.serve(f"psk_file: {keys}")
        self.assert_is("sensor-7", port, ["--psk-identity", "sensor-7", "--psk", PSK, "--tls-version", "tlsv1.2"])
        # The clients of Mosquitto 2.0.21 use no pre-shared key with TLS 1.3.
        with Program(["openssl", "s_client", "-quiet", "-tls1_3", "-psk_identity", "sensor-7", "-psk", PSK,
                      "-connect", f"127.0.0.1:{port}"], stdin=subprocess.PIPE) as client, client.process.stdin as stdin:
            stdin.write(connect_packet("tls13", 5, username="carol") + publish_packet("dev/sensor-7/x", b"m", 1, 1, 5)
                        + publish_packet("dev/carol/x", b"m", 1, 2, 5))
            stdin.flush()
            wait_for(lambda: re.search(rb"\x40.\x00\x02\x87", client.output, re.DOTALL), "the PUBACK that denies")
            self.assertRegex(bytes(client.output), rb"\x40(\x02\x00\x01|[\x03\x04]\x00\x01[\x00\x10])")
        self.assertIn("user=sensor-7 ", self.broker.await_lines("client=tls13 ")[0])

    def test_such_a_name_can_be_banned(self):
        port, = self.serve(f"{self.keys}, user_name: cn")
        alice, bob = (self.with_certificate(name, name, "DNS:localhost") for name in ("alice", "bob"))
        self.assertEqual(self.pub(port, alice, "dev/alice/x")[0], 0)
        self.write("bans", "user alice\n")
        self.broker.process.send_signal(signal.SIGHUP)
        self.broker.await_lines("ban list loaded clients=0 users=1")
        code, text = self.pub(port, alice, "dev/alice/x", client_id="banned-one")
        self.assertNotEqual(code, 0)
        self.assertIn("banned", text.lower())
        self.assertEqual(self.pub(port, bob, "dev/bob/x")[0], 0)
        line = self.broker.await_lines("client=banned-one ")[0]
        for word in ("user=alice ", "peer=127.0.0.1:", 'why="the client identifier or the user is banned"'):
            self.assertIn(word, line)


if __name__ == "__main__":
    main()
