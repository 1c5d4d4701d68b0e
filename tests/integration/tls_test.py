"""TLS listeners with real clients: mosquitto with certificates and pre-shared keys, paho, openssl
s_client; certificates that are replaced under a thousand connected clients; wrong files."""

import os
import re
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest

import paho.mqtt.client as paho

from harness import OwnBrokerTest, main, needs, run, ternmq_only, wait_for
from raw_client import DISCONNECT, RawClient, connect_packet, packet, publish_packet, unique
from support.broker_process import SLOWNESS
from support.certificates import Authority
from support.programs import Program
from support.seed import RANDOM
from support.websocket import WebSocket

CONFIG = """node: {name: test, data_dir: "{data_dir}", threads: 2}
listeners:
  - {type: mqtt, bind: "127.0.0.1:{port}"}
auth: {allow_anonymous: true}
admin: {http: "127.0.0.1:{admin_port}"}
"""
PSK = "00112233445566778899aabbccddeeff"


class TlsTest(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.temporary = tempfile.TemporaryDirectory(prefix="ternmq-tls-")
        self.addCleanup(self.temporary.cleanup)
        self.folder = self.temporary.name
        self.authority = Authority(self.folder)
        self.cert, self.key = self.authority.issue("server", "first")

    def serve(self, *tls, **options):
        """A broker with a TLS listener for each text of further keys; their ports are in self.ports."""
        lines = "".join(f'  - {{type: mqtts, bind: "127.0.0.1:0", tls: {{{keys}}}}}\n' for keys in tls)
        text = CONFIG.replace("auth:", lines + "auth:", 1)
        broker = self.start(config_text=text, **options)
        broker.await_lines("INFO  serving ")
        self.ports = [int(port) for port in re.findall(r"listening type=mqtts address=127.0.0.1:(\d+)", broker.log())]
        self.assertEqual(len(self.ports), len(tls), broker.log())
        return broker

    def server_keys(self, more=""):
        return f"cert: {self.cert}, key: {self.key}{', ' + more if more else ''}"

    def context(self, credential=None):
        context = ssl.create_default_context(cafile=self.authority.cert)
        if credential:
            context.load_cert_chain(*credential)
        return context

    def connect(self, port, credential=None):
        """A client that has its CONNACK; its TLS socket."""
        plain = socket.create_connection(("127.0.0.1", port), timeout=30 * SLOWNESS)
        sock = self.context(credential).wrap_socket(plain, server_hostname="localhost")
        sock.sendall(connect_packet(unique("tls"), version=4, keepalive=0))
        self.assertEqual(self.receive(sock, 4), b"\x20\x02\x00\x00")
        return sock

    @staticmethod
    def receive(sock, size):
        data = b""
        while len(data) < size:
            part = sock.recv(size - len(data))
            if not part:
                break
            data += part
        return data

    def refused(self, broker, *words):
        """The log says why a connection was refused."""
        wait_for(lambda: any(all(word in line for word in ("connection rejected during handshake", *words))
                             for line in broker.log().splitlines()), f"the log to say {words}: {broker.log_tail(5)}")


@ternmq_only
@needs("mosquitto_pub", "mosquitto_sub", "openssl")
class RealClients(TlsTest):
    def exchange(self, port, *arguments):
        """One message from mosquitto_pub to mosquitto_sub over this port."""
        topic = unique("topic")
        common = ["-h", "localhost", "-p", str(port), *arguments]
        with Program(["mosquitto_sub", *common, "-t", topic, "-C", "1", "-d"]) as subscriber:
            wait_for(lambda: any("received SUBACK" in line for line in subscriber.lines()), "the SUBACK")
            run(["mosquitto_pub", *common, "-t", topic, "-m", "hello over TLS", "-q", "1"])
            subscriber.wait_line("hello over TLS")

    def test_mosquitto_trusts_the_certificate(self):
        self.serve(self.server_keys())
        for version in ("tlsv1.2", "tlsv1.3"):
            self.exchange(self.ports[0], "--cafile", self.authority.cert, "--tls-version", version)

    def test_mosquitto_with_client_certificates(self):
        device = self.authority.issue("device", "device-1")
        revoked = self.authority.issue("revoked", "device-2")
        self.authority.revoke(revoked[0])
        crl = self.authority.write_crl()
        stranger_folder = os.path.join(self.folder, "stranger")
        os.mkdir(stranger_folder)
        stranger = Authority(stranger_folder, "stranger").issue("device", "device-1")
        broker = self.serve(self.server_keys(f"client_ca: {self.authority.cert}, require_client_cert: true, crl: {crl}, user_name: cn"))
        port = self.ports[0]
        trust = ["--cafile", self.authority.cert]
        self.exchange(port, *trust, "--cert", device[0], "--key", device[1])
        for words, credential in ((("peer did not return a certificate",), []),
                                  (("certificate revoked",), ["--cert", revoked[0], "--key", revoked[1]]),
                                  (("unable to get local issuer certificate",), ["--cert", stranger[0], "--key", stranger[1]])):
            out = subprocess.run(["mosquitto_pub", "-h", "localhost", "-p", str(port), *trust, *credential, "-t", "t", "-m", "x"],
                                 capture_output=True, timeout=30 * SLOWNESS, check=False)
            self.assertNotEqual(out.returncode, 0, credential)
            self.refused(broker, *words)
        self.assertEqual(broker.metric("ternmq_tls_handshakes_total", result="no_certificate"), 1)
        self.assertEqual(broker.metric("ternmq_tls_handshakes_total", result="bad_certificate"), 2)

    def test_mosquitto_with_pre_shared_keys(self):
        psk_file = os.path.join(self.folder, "psk")
        with open(psk_file, "w", encoding="ascii") as file:
            file.write(f"# devices\ndevice-1:{PSK}\n")
        os.chmod(psk_file, 0o600)
        broker = self.serve(f"psk_file: {psk_file}, psk_hint: ternmq", self.server_keys(f"psk_file: {psk_file}"))
        for port in self.ports:
            self.exchange(port, "--psk-identity", "device-1", "--psk", PSK)
            self.exchange(port, "--psk-identity", "device-1", "--psk", PSK, "--tls-version", "tlsv1.2")
        self.exchange(self.ports[1], "--cafile", self.authority.cert)
        for identity, key in (("device-1", PSK[::-1]), ("device-2", PSK)):
            out = subprocess.run(["mosquitto_pub", "-p", str(self.ports[0]), "--psk-identity", identity, "--psk", key, "-t", "t",
                                  "-m", "x"], capture_output=True, timeout=30 * SLOWNESS, check=False)
            self.assertNotEqual(out.returncode, 0, identity)
        self.refused(broker, "tls: ")

    def test_paho_with_a_certificate_of_its_own(self):
        device = self.authority.issue("device", "device-1")
        self.serve(self.server_keys(f"client_ca: {self.authority.cert}, require_client_cert: true"))
        received, ready = [], threading.Event()
        client = paho.Client(client_id=unique("paho"), protocol=paho.MQTTv311)
        client.tls_set(ca_certs=self.authority.cert, certfile=device[0], keyfile=device[1])
        client.on_connect = lambda c, *_: c.subscribe("paho/#", 1)
        client.on_subscribe = lambda *_: ready.set()
        client.on_message = lambda _c, _u, message: received.append(message.payload)
        client.connect("localhost", self.ports[0])
        client.loop_start()
        try:
            self.assertTrue(ready.wait(30 * SLOWNESS))
            large = RANDOM.randbytes(300_000)  # Many records.
            client.publish("paho/large", large, 1)
            client.publish("paho/small", b"x", 1)
            wait_for(lambda: len(received) == 2, "both messages", 30)
            self.assertEqual(received, [large, b"x"])
        finally:
            client.disconnect()
            client.loop_stop()

    def s_client(self, port, *arguments, stdin=b""):
        """(exit code, output) of openssl s_client."""
        done = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{port}", "-CAfile", self.authority.cert, *arguments],
                              input=stdin, capture_output=True, timeout=60 * SLOWNESS, check=False)
        return done.returncode, (done.stdout + done.stderr).decode("utf-8", "replace")

    def test_an_intermediate_in_client_ca_is_sent_to_clients(self):
        signer = (self.authority.cert, self.authority._key)
        for name, is_ca, usage in (("middle", "TRUE", "keyCertSign"), ("leaf", "FALSE", "digitalSignature")):
            cert, key = (os.path.join(self.folder, name + suffix) for suffix in (".crt", ".key"))
            run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                 "-subj", f"/CN={name}", "-addext", f"basicConstraints=critical,CA:{is_ca}", "-addext", f"keyUsage={usage}",
                 "-addext", "subjectAltName=DNS:localhost", "-CA", signer[0], "-CAkey", signer[1], "-out", cert, "-keyout", key])
            signer = (cert, key)
        leaf = f"cert: {cert}, key: {key}"
        self.serve(f"{leaf}, client_ca: {self.folder}/middle.crt", f"{leaf}, client_ca: {self.authority.cert}")
        self.connect(self.ports[0]).close()
        with self.assertRaises(ssl.SSLCertVerificationError):
            self.connect(self.ports[1])

    def test_paho_with_5_0_on_any_path_beside_allowed_origins_and_the_largest_packets(self):
        listener = f'  - {{type: wss, bind: "127.0.0.1:0", allowed_origins: [https://a.test], tls: {{{self.server_keys()}}}}}\n'
        broker = self.start(config_text=CONFIG.replace("auth:", listener + "mqtt: {max_packet_size: 256MiB}\nauth:", 1))
        broker.await_lines("INFO  serving ")
        port = int(re.search(r"listening type=wss address=127.0.0.1:(\d+)", broker.log()).group(1))
        limits = []
        client = paho.Client(client_id=unique("paho"), protocol=paho.MQTTv5, transport="websockets")
        client.ws_set_options(path="/")
        client.tls_set(ca_certs=self.authority.cert)
        client.on_connect = lambda _client, _data, _flags, _reason, properties: limits.append(properties.MaximumPacketSize)
        client.connect("localhost", port)
        self.addCleanup(client.disconnect)
        wait_for(lambda: client.loop(0.1) == paho.MQTT_ERR_SUCCESS and limits, "the CONNACK")
        self.assertEqual(limits, [268_435_455])

    def test_protocols_and_ciphers_that_are_not_offered_are_refused(self):
        broker = self.serve(self.server_keys("ciphers: ECDHE-ECDSA-AES256-GCM-SHA384"), self.server_keys("min_version: 1.3"),
                            self.server_keys("max_version: 1.2"))
        any_port, new_port, old_port = self.ports
        for port, arguments, good in ((any_port, ["-tls1_2"], True), (any_port, ["-tls1_3"], True), (any_port, ["-tls1_1"], False),
                                      (any_port, ["-tls1"], False),
                                      (any_port, ["-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-GCM-SHA256"], False),
                                      (any_port, ["-tls1_2", "-cipher", "ECDHE-ECDSA-AES256-GCM-SHA384"], True),
                                      (new_port, ["-tls1_2"], False), (new_port, ["-tls1_3"], True),
                                      (old_port, ["-tls1_3"], False), (old_port, ["-tls1_2"], True)):
            # At security level 0 the client offers all it has.
            cipher = arguments if "-cipher" in arguments else [*arguments, "-cipher", "ALL:@SECLEVEL=0"]
            code, text = self.s_client(port, *cipher)
            self.assertEqual(code == 0, good, f"{arguments}: {text[-600:]}")
            if good:
                self.assertIn("Verify return code: 0 (ok)", text)
        self.refused(broker, "no shared cipher")
        self.assertGreaterEqual(broker.metric("ternmq_tls_handshakes_total", result="version"), 3)

    def test_only_the_configured_groups_are_used(self):
        broker = self.serve(self.server_keys('groups: "P-521:P-256"'))
        for version in ("-tls1_2", "-tls1_3"):
            self.assertIn("ECDH, secp521r1", self.s_client(self.ports[0], version, "-groups", "X25519:P-256:P-521")[1])
            self.assertNotEqual(self.s_client(self.ports[0], version, "-groups", "X25519")[0], 0)
        wait_for(lambda: broker.metric("ternmq_tls_handshakes_total", result="cipher") == 2, "both refusals")

    def test_renegotiation_is_refused(self):
        self.serve(self.server_keys())
        with subprocess.Popen(["openssl", "s_client", "-connect", f"127.0.0.1:{self.ports[0]}", "-tls1_2", "-CAfile",
                               self.authority.cert], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as client:
            client.stdin.write(b"R\n")  # s_client's own command: renegotiate.
            client.stdin.flush()
            out = client.communicate(timeout=60 * SLOWNESS)[0].decode("utf-8", "replace")
        self.assertIn("no renegotiation", out)

    def test_a_connection_that_the_broker_aborts_ends_with_close_notify(self):
        self.serve(self.server_keys(), args=("--set", "mqtt.connect_timeout=2s"))
        context = self.context()
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        plain = socket.create_connection(("127.0.0.1", self.ports[0]), timeout=30 * SLOWNESS)
        with context.wrap_socket(plain, server_hostname="localhost", suppress_ragged_eofs=False) as sock:
            self.assertEqual(sock.recv(1), b"")  # Without the alert this raises SSLError.

    def test_a_client_without_tls_meets_an_end_and_not_a_reset(self):
        broker = self.serve(self.server_keys())
        with socket.create_connection(("127.0.0.1", self.ports[0]), timeout=30 * SLOWNESS) as sock:
            sock.sendall(connect_packet("plain"))
            self.assertEqual(sock.recv(1), b"")
        self.refused(broker, "listener=127.0.0.1:0", "tls: wrong version number")


@ternmq_only
class Rotation(TlsTest):
    CLIENTS = 1000

    def ping_all(self, socks):
        for sock in socks:
            sock.sendall(b"\xc0\x00")
        for sock in socks:
            self.assertEqual(self.receive(sock, 2), b"\xd0\x00")

    def seen(self, port):
        """The common name of the certificate that a new client sees."""
        sock = self.connect(port)
        with sock:
            subject = dict(pair[0] for pair in sock.getpeercert()["subject"])
            sock.sendall(b"\xe0\x00")
        return subject["commonName"]

    def test_under_a_thousand_clients_and_steady_traffic_nobody_is_dropped(self):
        broker = self.serve(self.server_keys())
        port = self.ports[0]
        received, losses, ready = [], [], threading.Event()

        def client(name):
            made = paho.Client(client_id=unique(name), protocol=paho.MQTTv311)
            made.tls_set(ca_certs=self.authority.cert)
            made.on_disconnect = lambda _c, _u, code: losses.append((name, code)) if code else None
            made.max_inflight_messages_set(20)
            return made

        subscriber, publisher = client("subscriber"), client("publisher")
        subscriber.on_connect = lambda c, *_: c.subscribe("steady", 1)
        subscriber.on_subscribe = lambda *_: ready.set()
        subscriber.on_message = lambda _c, _u, message: received.append(int(message.payload))
        for one in (subscriber, publisher):
            one.connect("localhost", port)
            one.loop_start()
            self.addCleanup(one.loop_stop)
            self.addCleanup(one.disconnect)
        self.assertTrue(ready.wait(30 * SLOWNESS))
        # After those two: paho selects, which takes no descriptor above 1023.
        socks = [self.connect(port) for _ in range(self.CLIENTS)]
        self.addCleanup(lambda: [sock.close() for sock in socks])
        stop, sent = threading.Event(), [0]

        def publish():
            while not stop.is_set():
                publisher.publish("steady", str(sent[0]), 1)
                sent[0] += 1
                time.sleep(0.005)

        traffic = threading.Thread(target=publish, daemon=True)
        traffic.start()
        self.addCleanup(stop.set)

        # The files are replaced: taken over without being asked.
        self.authority.issue("server", "second")
        wait_for(lambda: broker.metric("ternmq_tls_reloads_total", result="done") >= 1, "the new certificate", 30)
        self.assertEqual(self.seen(port), "second")
        self.ping_all(socks)

        # A key that does not belong to the certificate: nothing changes, and it shows.
        other = self.authority.issue("other", "other")
        os.replace(other[1], self.key)
        wait_for(lambda: broker.metric("ternmq_tls_reloads_total", result="refused") >= 1, "the refusal", 30)
        self.assertEqual(broker.metric("ternmq_tls_files_refused"), 1)
        broker.await_lines("does not match the certificate")
        self.assertIn("does not match the certificate", broker.post("/api/v1/config/reload")[1])
        self.assertEqual(self.seen(port), "second")
        self.ping_all(socks)

        # Put right, and asked for by SIGHUP.
        self.authority.issue("server", "third", days=5)
        broker.process.send_signal(signal.SIGHUP)
        wait_for(lambda: self.seen(port) == "third", "the third certificate", 30)
        wait_for(lambda: broker.metric("ternmq_tls_files_refused") == 0, "the metric to go back")
        days_left = (broker.metric("ternmq_tls_certificate_not_after_seconds") - time.time()) / 86_400
        self.assertTrue(4.5 < days_left < 5.5, days_left)
        self.ping_all(socks)

        stop.set()
        traffic.join()
        wait_for(lambda: len(set(received)) == sent[0], "every message to arrive", 60)
        self.assertEqual(sorted(set(received)), list(range(sent[0])))
        self.assertEqual(losses, [])
        wait_for(lambda: broker.metric("ternmq_connections") == self.CLIENTS + 2, "the others to be gone")
        for sock in socks:
            sock.sendall(b"\xe0\x00")


@ternmq_only
class Resumption(TlsTest):
    def create_devices(self, credential=None):
        """A TLS 1.2 client and a TLS 1.3 client, without sessions."""
        self.sessions = {}
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = self.context(credential)
            context.maximum_version = version
            self.sessions[context] = None

    def reconnect(self, context):
        with socket.create_connection(("127.0.0.1", self.ports[0]), timeout=30 * SLOWNESS) as plain:
            with context.wrap_socket(plain, server_hostname="localhost", session=self.sessions[context]) as sock:
                sock.sendall(connect_packet(unique("tls"), version=4, keepalive=0))
                self.assertEqual(self.receive(sock, 4), b"\x20\x02\x00\x00")
                self.sessions[context] = sock.session
                return sock.session_reused

    def expect_resumed(self, tls12, tls13):
        self.assertEqual([self.reconnect(context) for context in self.sessions], [tls12, tls13])

    def write_secret(self, digit):
        path = os.path.join(self.folder, "secret")
        with open(path + ".new", "w", encoding="ascii") as file:
            file.write(digit * 64 + "\n")
        os.rename(path + ".new", path)
        return path

    @staticmethod
    def await_reloads(broker, count):
        wait_for(lambda: broker.metric("ternmq_tls_reloads_total", result="done") >= count, "the reload")

    def test_by_default_tls13_tickets_outlive_a_reload_and_the_process(self):
        keys = self.server_keys("groups: P-256")  # not the client's first choice, which causes a HelloRetryRequest
        self.create_devices()
        broker = self.serve(keys)
        self.expect_resumed(False, False)
        self.expect_resumed(True, True)
        broker.process.send_signal(signal.SIGHUP)
        self.await_reloads(broker, 1)
        self.expect_resumed(False, True)
        self.assertEqual(broker.metric("ternmq_tls_resumed_handshakes_total"), 3)
        self.assertEqual(broker.metric("ternmq_tls_handshakes_total", result="ok"), 6)
        broker.stop()
        self.serve(keys)
        self.expect_resumed(False, True)

    def test_a_device_without_tickets_resumes_by_session_id_until_it_is_revoked(self):
        device = self.authority.issue("device", "device-1")
        for keys in ("", f"client_ca: {self.authority.cert}, crl: {self.authority.write_crl()}, user_name: cn, "
                         f"ticket_secret_file: {self.write_secret('a')}"):
            broker = self.serve(self.server_keys(keys))
            self.create_devices(device)
            context = next(iter(self.sessions))
            context.options |= ssl.OP_NO_TICKET
            for resumed in (False, True, True):
                self.assertEqual(self.reconnect(context), resumed)
                wait_for(lambda: broker.metric("ternmq_connections") == 0, "the connection to end")
        wait_for(lambda: len(re.findall("client disconnected .*user=device-1", broker.log())) == 3, "the user of each connection")
        self.authority.revoke(device[0])
        self.authority.write_crl()
        self.await_reloads(broker, 1)
        self.assertRaises(OSError, self.reconnect, context)

    def test_with_a_secret_a_certificate_resumes_on_another_node_until_it_is_revoked(self):
        device = self.authority.issue("device", "device-1")
        self.create_devices(device)
        policy = (f"client_ca: {self.authority.cert}, crl: {self.authority.write_crl()}, require_client_cert: true, "
                  f"user_name: cn, ticket_secret_file: {self.write_secret('a')}")
        self.serve(self.server_keys(policy))
        self.expect_resumed(False, False)
        self.cert, self.key = self.authority.issue("second", "second")
        broker = self.serve(self.server_keys(policy))
        self.expect_resumed(True, True)
        self.write_secret("b")
        self.await_reloads(broker, 1)
        self.expect_resumed(False, False)
        self.expect_resumed(True, True)
        self.authority.revoke(device[0])
        self.authority.write_crl()
        self.await_reloads(broker, 2)
        for context in self.sessions:
            self.assertRaises(OSError, self.reconnect, context)
        self.refused(broker, "certificate revoked")


@ternmq_only
class Devices(TlsTest):
    def serve_wss(self, keys):
        broker = self.start(config_text=CONFIG.replace("auth:", f'  - {{type: wss, bind: "127.0.0.1:0", {keys}}}\nauth:', 1))
        self.port = wait_for(lambda: re.search(r"listening type=wss address=127.0.0.1:(\d+)", broker.log()), "its port")[1]
        return broker

    def open_wss(self, credential=None, **handshake):
        plain = socket.create_connection(("127.0.0.1", self.port), timeout=30 * SLOWNESS)
        return WebSocket(self.enterContext(self.context(credential).wrap_socket(plain, server_hostname="localhost")), **handshake)

    def test_revoking_a_certificate_or_its_ca_ends_only_their_connections(self):
        stolen, good = self.authority.issue("stolen", "stolen"), self.authority.issue("good", "good")
        keys = self.server_keys(f"client_ca: {self.authority.cert}, crl: {self.authority.write_crl()}")
        broker = self.serve_wss(f"tls: {{{keys}}}")
        clients = [self.open_wss(credential) for credential in (stolen, good, None)]
        for client in clients:
            client.sendall(connect_packet(unique(), 5))
            self.assertEqual(client.recv()[3], 0)
        for certificate in (stolen[0], self.authority.cert):
            self.authority.revoke(certificate)
            self.authority.write_crl()
            self.assertEqual(clients.pop(0).recv()[:3:2], b"\xe0\x87")
            for client in clients:
                client.sendall(b"\xc0\x00")
                self.assertEqual(client.recv(), b"\xd0\x00")
        self.assertEqual(broker.metric("ternmq_auth_revoked_total"), 2)

    def test_a_browser_may_send_large_cookies(self):
        self.serve_wss(f"tls: {{{self.server_keys()}}}")
        self.assertEqual(self.open_wss(fields=["Cookie: login=" + "x" * 30000]).protocol, "mqtt")

    def test_a_record_that_outlasts_each_timeout_is_not_cut_off(self):
        listener = f'  - {{type: mqtts, bind: "127.0.0.1:0", handshake_timeout: 1500ms, tls: {{{self.server_keys()}}}}}\n'
        broker = self.start(config_text=CONFIG.replace("auth:", listener + "mqtt: {connect_timeout: 1500ms}\nauth:", 1))
        port = wait_for(lambda: re.search(r"listening type=mqtts address=127.0.0.1:(\d+)", broker.log()), "its port")[1]
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = self.context().wrap_bio(incoming, outgoing, server_hostname="localhost")
        plain = self.enterContext(socket.create_connection(("127.0.0.1", port), timeout=30 * SLOWNESS))

        def run_slowly(step):
            while True:
                try:
                    return step()
                except ssl.SSLWantReadError:
                    for pieces in range(18 if outgoing.pending else 0, 0, -1):
                        time.sleep(0.1)  # the time is the subject
                        plain.sendall(outgoing.read(outgoing.pending // pieces))
                    self.assertTrue(incoming.write(plain.recv(65536)), "the broker has closed the connection")

        run_slowly(tls.do_handshake)
        plain.sendall(outgoing.read())
        tls.write(connect_packet("modem", 4, keepalive=1))
        self.assertEqual(run_slowly(tls.read), b"\x20\x02\x00\x00")
        tls.write(publish_packet("camera", bytes(9000), 1, 7, version=4))
        self.assertEqual(run_slowly(tls.read), b"\x40\x02\x00\x07")


@ternmq_only
class WrongFiles(TlsTest):
    def refuses(self, keys, *words):
        """The broker does not start, exits with 2 and says all words, the place among them."""
        text = CONFIG.replace("auth:", f'  - {{type: mqtts, bind: "127.0.0.1:0", tls: {{{keys}}}}}\nauth:', 1)
        broker = self.start(ready=False, config_text=text)
        self.assertEqual(broker.wait_exit(), 2, broker.log())
        for word in ("ternmq.yaml:4: listeners[1].tls.", *words):
            self.assertIn(word, broker.log())
        check = subprocess.run([broker.program, "--config", broker.config_path, "--check"], capture_output=True, text=True,
                               timeout=60 * SLOWNESS, check=False)
        self.assertEqual(check.returncode, 2)
        for word in words:
            self.assertIn(word, check.stderr)

    def test_each_is_named_with_place_and_key(self):
        other = self.authority.issue("other", "other")
        self.refuses(f"cert: /nonexistent.crt, key: {self.key}", "tls.cert: /nonexistent.crt cannot be read: No such file")
        self.refuses(f"cert: {self.cert}, key: {other[1]}", f"tls.key: {other[1]} does not match the certificate {self.cert}")
        self.refuses(f"cert: {self.key}, key: {self.key}", f"tls.cert: {self.key} contains no certificate (PEM)")
        self.refuses(self.server_keys(f"client_ca: {self.key}"), "tls.client_ca: ", "contains no certificate (PEM)")
        self.refuses(self.server_keys("ciphers: NONE-OF-THESE"), 'tls.ciphers: "NONE-OF-THESE" matches no cipher')
        self.refuses(self.server_keys("groups: P-999"), 'tls.groups: "P-999" is not a valid list of key exchange groups')
        self.refuses(self.server_keys(f"ticket_secret_file: {self.key}"), "tls.ticket_secret_file: ", "64 hexadecimal digits")
        self.refuses(self.server_keys("require_client_cert: true"), "tls.client_ca: is required")
        self.refuses(f"cert: {self.cert}", "tls.key: expected one key per certificate, found 1 certificates and 0 keys")

    def test_an_expired_certificate_is_a_warning(self):
        cert, key = self.authority.issue_expired("old", "old")
        broker = self.serve(f"cert: {cert}, key: {key}")
        self.assertIn(f"ternmq.yaml:4: listeners[1].tls.cert: {cert} has expired", broker.log())


@ternmq_only
class Stopping(TlsTest):
    def test_a_disconnect_that_crosses_the_stop_is_heard_through_all_layers_G6(self):
        listener = f'  - {{type: wss, bind: "127.0.0.1:0", tls: {{{self.server_keys()}}}}}\nauth:'
        broker = self.start(config_text=CONFIG.replace("auth:", listener, 1))
        port = wait_for(lambda: re.search(r"listening type=wss address=127.0.0.1:(\d+)", broker.log()), "its port")[1]
        clients = {}
        for name in ("polite", "stays"):
            plain = socket.create_connection(("127.0.0.1", port), timeout=30 * SLOWNESS)
            clients[name] = WebSocket(self.context().wrap_socket(plain, server_hostname="localhost"))
            clients[name].sendall(connect_packet(name, 4, will={"topic": f"will/{name}", "payload": b"gone", "retain": True}))
            self.assertEqual(clients[name].recv(), b"\x20\x02\x00\x00")
            self.addCleanup(clients[name].close)
        broker.process.send_signal(signal.SIGTERM)
        clients["polite"].expect_close(1001)
        clients["polite"].sendall(packet(DISCONNECT, 0, b""))
        self.assertEqual(broker.wait_exit(5), 0)
        with RawClient(broker.start_again().await_ready().port) as watcher:
            watcher.subscribe("will/#")
            self.assertEqual([will.topic for will in watcher.drain()], ["will/stays"])


@ternmq_only
class HalfOpen(TlsTest):
    def test_handshakes_that_never_end_do_not_keep_others_out(self):
        text = CONFIG.replace("threads: 2", "threads: 2, max_handshakes: 50").replace(
            "auth:", f'  - {{type: mqtts, bind: "127.0.0.1:0", handshake_timeout: 5s, tls: {{{self.server_keys()}}}}}\nauth:', 1)
        broker = self.start(config_text=text)
        broker.await_lines("INFO  serving ")
        port = int(re.search(r"listening type=mqtts address=127.0.0.1:(\d+)", broker.log()).group(1))
        half = []
        self.addCleanup(lambda: [sock.close() for sock in half])
        for _ in range(80):
            half.append(socket.create_connection(("127.0.0.1", port), timeout=30 * SLOWNESS))
            half[-1].sendall(b"\x16\x03\x01\x02\x00\x01")
        # Above the bound they are closed at once; the others at their deadline.
        count = lambda result: broker.metric("ternmq_handshakes_total", result=result)  # noqa: E731
        wait_for(lambda: count("refused") >= 1, "a refusal")
        wait_for(lambda: count("refused") + count("timeout") == 80, "deadlines", 60)
        wait_for(lambda: broker.metric("ternmq_handshakes_in_progress") == 0, "no handshake to be left")
        with self.connect(port) as sock:
            sock.sendall(b"\xc0\x00")
            self.assertEqual(self.receive(sock, 2), b"\xd0\x00")
        self.refused(broker, "handshake timed out")


if __name__ == "__main__":
    main()
