"""The process within its limits (open files, CPU affinity) and across a pause (SIGSTOP)."""

import contextlib
import os
import resource
import signal
import socket
import ssl
import tempfile
import time

from harness import main, ternmq_only, wait_for
from limit_case import LimitTest
from raw_client import CONNACK, PINGREQ, PINGRESP, connect_packet, packet, unique
from support.broker_process import SLOWNESS, free_port
from support.certificates import Authority
from support.websocket import WebSocket

PING = packet(PINGREQ, 0, b"")


def limit_open_files(soft, hard):
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


@ternmq_only
class Resources(LimitTest):
    def test_the_soft_limit_on_open_files_is_raised(self):
        self.start(preexec=limit_open_files(100, 1000))
        self.assertEqual(self.broker.metric("process_max_fds"), 1000)
        for _ in range(200):
            self.client()

    def test_clients_leave_the_reserve_to_storage_and_the_admin_port(self):
        self.start({"storage.checkpoint_interval": "1s"}, preexec=limit_open_files(600, 600))
        clients = []
        with contextlib.suppress(OSError, AssertionError):
            while len(clients) < 600:
                clients.append(self.client())
        reserve = self.broker.metric("ternmq_reserved_fds")
        self.assertGreater(reserve, 200)
        self.assertLess(len(clients), 600 - reserve)
        self.assertGreater(len(clients), 600 - reserve - 50)
        self.assertEqual(self.broker.metric("ternmq_connections_refused_total", reason="no_descriptor"), 1)
        self.broker.await_lines("no file descriptor is left for clients")

        tables = os.path.join(self.broker.data_dir, "tables")
        before = set(os.listdir(tables))
        clients[0].publish_acked("t", b"m", retain=True)
        wait_for(lambda: any(name.endswith(".sst") for name in set(os.listdir(tables)) - before), "a checkpoint")
        wait_for(lambda: "limit on open files" in self.broker.get("/readyz")[1], "/readyz to name the limit", 60, 0.25)

        for client in clients[:10]:
            client.disconnect()
        wait_for(lambda: self.broker.metric("ternmq_connections_closed_total") == 10, "the sockets to be closed")
        self.client()
        self.assertEqual(self.broker.get("/readyz")[0], 200)

    def test_one_reactor_for_each_cpu_of_the_affinity_mask(self):
        self.start({"node.threads": 0}, preexec=lambda: os.sched_setaffinity(0, {min(os.sched_getaffinity(0))}))
        self.assertIn("cpus=1 reactors=1 ", self.broker.await_lines("resource limits")[0])

    def test_a_memory_budget_above_the_limit_is_warned_about(self):
        self.start({"node.memory": 1 << 49})
        self.broker.await_lines("node.memory exceeds")

    def test_removed_subscriptions_return_their_memory_while_clients_are_rejected(self):
        idle = self.start().anonymous_bytes()
        client = self.client()
        for number in range(400):  # 24 MB of filters
            client.subscribe(f"{number:060000}")
        self.reload({"node.memory": "1MiB"})
        client.close()
        wait_for(lambda: self.broker.anonymous_bytes() < idle + (16 << 20), "the memory to be returned", 30)

    def test_an_ended_session_returns_its_memory_while_clients_are_rejected(self):
        idle = self.start().anonymous_bytes()
        client = self.client(props={"session_expiry_interval": 1})
        for batch in range(50):  # 10 MB of filters, without a retained replay, whose log entries would follow the end
            client.subscribe(*(f"{batch}/{number:02000}" for number in range(100)), options=0x20)
        self.reload({"node.memory": "1MiB"})
        client.close()
        wait_for(lambda: self.broker.anonymous_bytes() < idle + (8 << 20), "the memory to be returned", 60)


@ternmq_only
class Pause(LimitTest):
    def start_with_wss(self):
        """Returns the port of a WebSocket listener with TLS, and a context that trusts it."""
        folder = tempfile.TemporaryDirectory(prefix="ternmq-pause-")
        self.addCleanup(folder.cleanup)
        authority = Authority(folder.name)
        cert, key = authority.issue("server", "localhost")
        port = free_port()
        self.start(config_text=f"""node: {{name: test, data_dir: "{{data_dir}}", threads: 1}}
listeners:
  - {{type: mqtt, bind: "127.0.0.1:{{port}}"}}
  - {{type: wss, bind: "127.0.0.1:{port}", handshake_timeout: 2s, tls: {{cert: {cert}, key: {key}}}}}
mqtt: {{connect_timeout: 2s}}
auth: {{allow_anonymous: true}}
admin: {{http: "127.0.0.1:{{admin_port}}"}}
""")
        return port, ssl.create_default_context(cafile=authority.cert)

    def open_socket(self, port):
        sock = socket.create_connection(("127.0.0.1", port), timeout=10 * SLOWNESS)
        self.addCleanup(sock.close)
        return sock

    def connect_wss(self, sock, context, keepalive):
        websocket = WebSocket(context.wrap_socket(sock, server_hostname="localhost"))
        self.addCleanup(websocket.close)
        websocket.sendall(connect_packet(unique(), 4, keepalive=keepalive))
        self.assertEqual(websocket.recv(), b"\x20\x02\x00\x00")
        return websocket

    def test_only_the_silent_client_is_dropped(self):
        port, context = self.start_with_wss()
        watcher = self.client(keepalive=0)
        watcher.subscribe("will/#")
        secure = self.connect_wss(self.open_socket(port), context, keepalive=2)
        pinging = self.client(keepalive=2, will={"topic": "will/pinging", "payload": b"pinging"})
        self.client(keepalive=2, will={"topic": "will/silent", "payload": b"silent"})
        connecting, handshaking = self.client(connect=False), self.open_socket(port)
        wait_for(lambda: self.broker.metric("ternmq_handshakes_in_progress") == 1, "the handshake to begin")

        self.broker.process.send_signal(signal.SIGSTOP)
        try:
            connecting.send(connect_packet(unique(), 5))
            pinging.send(PING)
            secure.sendall(PING)
            time.sleep(3.5)  # Longer than every timeout above.
        finally:
            self.broker.process.send_signal(signal.SIGCONT)

        self.connect_wss(handshaking, context, keepalive=0)
        self.assertEqual(connecting.expect(CONNACK).reason, 0)
        pinging.expect(PINGRESP)
        pinging.disconnect()
        self.assertEqual(secure.recv(), packet(PINGRESP, 0, b""))
        watcher.expect_publish("silent")
        self.assertEqual(watcher.ping(), [])


if __name__ == "__main__":
    main()
