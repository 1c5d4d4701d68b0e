"""Every scenario of ternbench, run for a moment against mosquitto."""

import signal
import socket
import struct
import subprocess
import sys
import time
import unittest

import running
from running import address, mosquitto, run

from raw_client import RawClient  # running has put it on the path


class Scenarios(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = mosquitto()
        cls.brief = ("-H", address(cls.broker), "--pid", cls.broker.process.pid, "-s", 20, "--warmup", 0.1)

    @classmethod
    def tearDownClass(cls):
        cls.broker.cleanup()

    def run_well(self, scenario, *arguments):
        """Runs, expects exit code 0 and no fault; returns the JSON."""
        code, result, printed = run(scenario, *self.brief, *arguments)
        self.assertEqual(code, 0, printed)
        self.assertTrue(result["passed"])
        self.assertEqual(result["errors"], {})
        self.assertEqual(set(result["faults"].values()), {0})
        self.assertGreater(result["interval_s"], 0)
        return result

    def session_present(self, client_id):
        """What the broker says to a CONNECT without clean session."""
        name = client_id.encode()
        body = b"\0\4MQTT\4\0\0\0" + bytes([0, len(name)]) + name
        with socket.create_connection(("127.0.0.1", self.broker.port), timeout=10) as connection:
            connection.sendall(bytes([0x10, len(body)]) + body)
            answer = connection.recv(4)
        self.assertEqual(answer[3], 0)
        return answer[2] & 1 == 1

    def check_latency(self, result, count):
        latency = result["latency_us"]
        self.assertEqual(latency["count"], count)
        steps = [latency[key] for key in ("min", "p50", "p90", "p99", "p99.9", "max")]
        self.assertEqual(steps, sorted(steps))
        self.assertGreater(steps[0], 0)

    def test_one_to_one_for_every_qos_and_version(self):
        for qos in (0, 1, 2):
            for version in (4, 5):
                with self.subTest(qos=qos, mqtt=version):
                    result = self.run_well("one-to-one", "-c", 3, "-w", 20, "-n", 600, "--qos", qos, "--mqtt", version)
                    self.assertGreaterEqual(result["delivered_in_all"], 600)
                    self.assertEqual(result["delivered_in_all"], result["published_in_all"])
                    self.check_latency(result, 600)

    def test_one_at_a_time_has_one_on_its_way(self):
        result = self.run_well("one-to-one", "-w", 1, "-n", 200)
        self.check_latency(result, 200)
        # With one on its way the time for all is at least the sum of the times of each.
        self.assertLessEqual(result["latency_us"]["mean"] * 200, result["interval_s"] * 1e6 * 1.01)

    def test_open_loop_sends_at_its_rate(self):
        # Each payload holds the time at which it was due, however late a busy machine sends it.
        with RawClient(self.broker.port) as watcher:
            watcher.subscribe("paced/#")
            code, result, printed = run("one-to-one", "-H", address(self.broker), "-c", 4, "-r", 2000, "-n", 400,
                                        "--warmup", 0, "--prefix", "paced")
            self.assertEqual(code, 0, printed)
            due_ns = sorted(struct.unpack_from("=Q", watcher.expect_publish().payload, 12)[0] for _ in range(400))
        self.assertEqual({later - earlier for earlier, later in zip(due_ns, due_ns[1:])}, {500_000})
        self.assertGreaterEqual(result["interval_s"], 399 / 2000)

    def test_open_loop_with_count(self):
        result = self.run_well("one-to-one", "-c", 4, "-r", 2000, "-n", 500, "--qos", 1)
        self.check_latency(result, 500)

    def test_payload_sizes(self):
        for size in (24, 1024, 300_000):
            with self.subTest(bytes=size):
                self.run_well("one-to-one", "-w", 3, "-n", 20, "-b", size)

    def test_fan_in(self):
        result = self.run_well("fan-in", "-P", 20, "-w", 2, "-n", 400)
        self.assertEqual(result["connected"], 21)
        self.check_latency(result, 400)

    def test_fan_out_counts_every_copy(self):
        result = self.run_well("fan-out", "-S", 30, "-w", 5, "-n", 50, "--qos", 1)
        self.assertEqual(result["delivered_in_all"], 30 * result["published_in_all"])
        self.check_latency(result, 50 * 30)

    def test_groups_topics_threads_and_wildcards(self):
        result = self.run_well("fan-in", "-g", 4, "-P", 3, "-S", 2, "--topics", 3, "--wildcard", "--threads", 2,
                               "-w", 3, "-n", 600)
        self.assertEqual(result["connected"], 4 * 5)
        self.assertEqual(result["delivered_in_all"], 2 * result["published_in_all"])

    def test_shared_subscription_gives_each_message_to_one_member(self):
        result = self.run_well("fan-out", "-S", 4, "--shared", "--mqtt", 5, "-w", 8, "-n", 400, "--qos", 1)
        self.assertEqual(result["delivered_in_all"], result["published_in_all"])

    def test_durable_sessions_are_erased_and_retained_messages_cleared(self):
        for version in (4, 5):
            with self.subTest(mqtt=version):
                self.run_well("one-to-one", "--durable", "--retain", "--qos", 1, "-w", 5, "-n", 50, "--mqtt", version,
                              "--prefix", "kept", "--seed", 5 + version)
                for client in ("p0", "s0"):
                    self.assertFalse(self.session_present(f"tb-{5 + version}-{client}"), client)
                # A later run finds nothing of it: the same names, and still all is well.
                self.run_well("one-to-one", "--qos", 1, "-w", 5, "-n", 50, "--mqtt", version, "--prefix", "kept",
                              "--seed", 5 + version)

    def test_publish_without_subscribers(self):
        for qos in (0, 1, 2):
            with self.subTest(qos=qos):
                result = self.run_well("publish", "-c", 3, "-w", 20, "-n", 600, "--qos", qos)
                self.assertEqual(result["delivered_in_all"], 0)
                self.assertGreaterEqual(result["published_in_all"], 600)
                if qos:
                    self.check_latency(result, 600)

    def test_connect_with_and_without_subscription(self):
        for extra in ((), ("--subscribe",), ("--no-disconnect",), ("--mqtt", 5)):
            with self.subTest(extra=extra):
                result = self.run_well("connect", "-c", 4, "-n", 100, *extra)
                self.check_latency(result, 100)
                self.assertEqual(result["work"]["unit"], "connect + close")

    def test_subscribe_and_unsubscribe(self):
        for extra in ((), ("--unsubscribe",), ("--wildcard", "--mqtt", 5)):
            with self.subTest(extra=extra):
                result = self.run_well("subscribe", "-c", 3, "-w", 4, "-n", 300, *extra)
                self.check_latency(result, 300)

    def test_idle_measures_memory_for_each_connection(self):
        code, result, printed = run("idle", "-H", address(self.broker), "--pid", self.broker.process.pid, "-c", 400,
                                    "-s", 0.2, "--warmup", 0.1, "--subscribe", "--source-addresses", 3)
        self.assertEqual(code, 0, printed)
        self.assertEqual(result["connected"], 400)
        self.assertIn("anon_bytes_per_connection", result["broker"])
        self.assertGreater(result["broker"]["at_end"]["rss_bytes"], 100_000)

    def test_several_hosts(self):
        second = mosquitto()
        self.addCleanup(second.cleanup)
        both = f"{address(self.broker)},{address(second)}"
        result = self.run_well("one-to-one", "-c", 4, "-H", both, "-n", 100)
        self.assertEqual(result["settings"]["hosts"], [address(self.broker), address(self.broker), address(second)])

    def test_messages_that_go_to_another_broker_are_lost_and_found_missing(self):
        second = mosquitto()
        self.addCleanup(second.cleanup)
        code, result, _ = run("one-to-one", "--publish-host", address(self.broker), "--subscribe-host", address(second),
                              "--qos", 1, "-n", 5, "-w", 10, "-s", 2, "--warmup", 0, "--drain", 0.5)
        self.assertEqual(code, 1)
        self.assertEqual(result["faults"]["lost"], 5)
        self.assertFalse(result["passed"])

    def test_the_brokers_cpu_time_is_charged(self):
        # Enough work for several of the kernel's 10 ms ticks, however long it takes.
        result = self.run_well("one-to-one", "-w", 50, "-n", 20_000, "--qos", 1)
        broker = result["broker"]
        self.assertGreater(broker["cpu_s"], 0)
        self.assertAlmostEqual(broker["cpu_us_per_work"], broker["cpu_s"] * 1e6 / result["work"]["count"])

    def test_interrupt_ends_with_what_was_measured(self):
        bench = subprocess.Popen([running.TERNBENCH, "one-to-one", "-H", address(self.broker), "-s", "60", "--warmup",
                                  "0", "--qos", "1", "-w", "10"],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        line = bench.stderr.readline()
        while "measuring" not in line:
            line = bench.stderr.readline()
            self.assertNotEqual(line, "", "ternbench ended early")
        bench.send_signal(signal.SIGINT)
        printed, _ = bench.communicate(timeout=20)
        self.assertEqual(bench.returncode, 0, printed)
        self.assertIn("interrupted", printed)
        self.assertIn(" 0 lost", printed)

    def test_a_broker_that_dies_is_reported(self):
        broker = mosquitto()
        bench = subprocess.Popen([running.TERNBENCH, "one-to-one", "-H", address(broker), "-s", "60", "--warmup", "0",
                                  "--qos", "1", "-w", "10"],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        while "measuring" not in bench.stderr.readline():
            pass
        broker.cleanup()
        printed, _ = bench.communicate(timeout=20)
        self.assertEqual(bench.returncode, 1, printed)
        self.assertRegex(printed, "closed by the broker|connection lost")

    def test_nobody_listening_is_reported(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            port = closed.getsockname()[1]
            began = time.monotonic()
            code, result, printed = run("one-to-one", "-H", f"127.0.0.1:{port}")
        self.assertEqual(code, 1)
        self.assertIn("Connection refused", printed)
        self.assertFalse(result["passed"])
        self.assertLess(time.monotonic() - began, 10)


if __name__ == "__main__":
    if not running.has_mosquitto():
        print("skipped: mosquitto is not installed")
        sys.exit(running.SKIPPED)
    unittest.main(verbosity=2)
