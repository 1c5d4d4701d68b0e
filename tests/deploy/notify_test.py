"""What the broker tells systemd, received on a real NOTIFY_SOCKET."""

import pathlib
import signal
import socket
import sys
import tempfile
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness import SLOWNESS, BrokerProcess, free_port, main  # noqa: E402

SERVING = {"READY": "1", "STATUS": "Serving clients"}
STOPPING = {"STOPPING": "1", "STATUS": "Stopping"}
WAITING = "Not serving clients: waiting for other nodes of the cluster"


class Notification(unittest.TestCase):
    def setUp(self):
        self.path = self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-notify-")) + "/socket"
        self.manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.manager.settimeout(30 * SLOWNESS)

    def start(self, address, ready=False, **options):
        broker = BrokerProcess(env={"NOTIFY_SOCKET": address}, **options)
        self.addCleanup(broker.cleanup)
        return broker.start(ready)

    def receive(self):
        return dict(line.split("=", 1) for line in self.manager.recv(4096).decode().splitlines())

    def assert_nothing_received(self):
        self.manager.setblocking(False)
        self.assertRaises(BlockingIOError, self.receive)

    def test_start_reload_and_stop(self):
        self.manager.bind(self.path)
        broker = self.start(self.path)
        self.assertEqual(self.receive(), SERVING)
        self.assertEqual(broker.get("/readyz")[0], 200)
        socket.create_connection((broker.host, broker.port)).close()

        for config in (pathlib.Path(broker.config_path).read_text(), "no_such_key: 1\n"):
            pathlib.Path(broker.config_path).write_text(config)
            before = time.monotonic_ns() // 1000
            broker.process.send_signal(signal.SIGHUP)
            reloading = self.receive()
            self.assertEqual(reloading["RELOADING"], "1")
            self.assertTrue(before <= int(reloading["MONOTONIC_USEC"]) <= time.monotonic_ns() // 1000)
            self.assertEqual(self.receive(), SERVING)

        broker.stop()
        self.assertEqual(self.receive(), STOPPING)
        self.assert_nothing_received()

    def test_an_abstract_socket(self):
        self.manager.bind("\0" + self.path)
        self.start("@" + self.path)
        self.assertEqual(self.receive(), SERVING)

    def test_a_failed_start_is_never_ready(self):
        self.manager.bind(self.path)
        with socket.create_server(("127.0.0.1", 0)) as other:
            broker = self.start(self.path, args=["--set", f"listeners[0].bind=127.0.0.1:{other.getsockname()[1]}"])
            self.assertEqual(broker.wait_exit(), 1)
        self.assert_nothing_received()

    def test_an_unusable_socket_is_a_warning(self):
        for address in (self.path, "relative", "/" + "x" * 200):
            with self.subTest(address):
                broker = self.start(address, ready=True)
                broker.await_lines("cannot notify the service manager")
                broker.stop()

    def test_a_node_without_its_peers_is_started_and_says_what_it_lacks(self):
        self.manager.bind(self.path)
        seeds = [f"127.0.0.1:{free_port()}" for _ in range(2)]
        settings = [{"node.name": f"tern-{i}", "cluster.listen": seed, "cluster.seeds": seeds, "cluster.expect": 2,
                     "cluster.shards": 1} for i, seed in enumerate(seeds)]
        first = self.start(self.path, settings=settings[0])
        self.assertEqual(self.receive(), {"STATUS": WAITING})
        self.assertEqual(self.receive(), {"READY": "1", "STATUS": WAITING})

        second = self.start("", settings=settings[1])
        while self.receive() != {"STATUS": "Serving clients"}:
            pass
        second.kill()
        self.assertRegex(self.receive()["STATUS"], "^Degraded: .*quorum")
        self.assertTrue(first.alive())


if __name__ == "__main__":
    main()
