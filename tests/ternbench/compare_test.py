"""tools/bench-compare against mosquitto alone: one case of each kind, far too short to mean anything."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

import running
from support.broker_process import free_port

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "bench-compare")


def compare(*arguments):
    return subprocess.run([sys.executable, SCRIPT, "--ternbench", running.TERNBENCH, *arguments],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=100, check=False)


class Compare(unittest.TestCase):
    def test_prints_a_table_with_every_number(self):
        with tempfile.NamedTemporaryFile() as file:
            done = compare("--brokers", "mosquitto", "--only", "qos0-single-64", "--only", "connect-subscribe",
                           "--seconds", "0.5", "--warmup", "0.1", "--repetitions", "2", "--json", file.name)
            runs = json.loads(file.read())
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = [line.split("|")[1:-1] for line in done.stdout.splitlines() if line.startswith("|")]
        named = {row[0].strip(): [cell.strip() for cell in row[1:]] for row in rows}
        message = named["QoS 0 one-to-one, 1 pair, one at a time, 64 B"]
        connection = named["CONNECT + SUBSCRIBE + close"]
        self.assertEqual(len(message), 5)
        self.assertEqual(len(connection), 3)
        # Delays are given at a rate that was held; a machine that stands still now and then holds none of the four.
        *numbers, delays, own = message
        self.assertNotIn("-", [*numbers, own, *connection])
        self.assertEqual(delays == "-", done.stderr.count("is not held by") == 4, done.stderr)
        self.assertGreater(float(message[0]), 0)
        self.assertGreaterEqual(len(runs), 6)
        self.assertTrue(all(run["result"]["passed"] for run in runs))

    def test_an_older_program_gets_its_own_columns(self):
        done = compare("--brokers", "mosquitto", "--old", os.environ["TERNMQ"], "--ternmq", "/nowhere", "--only", "qos0-single-64",
                       "--seconds", "0.5", "--warmup", "0.1", "--repetitions", "1", "--load", "0")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("\nold: ternmq ", done.stdout)
        self.assertIn("| mosquitto: CPU µs | old: CPU µs |", done.stdout)
        self.assertRegex(done.stdout, r"64 B \| [\d.]+ \| [\d.]+ \|")
        self.assertIn("old is not at /nowhere", compare("--brokers", "mosquitto", "--old", "/nowhere").stderr)

    def test_tls_with_rsa_and_a_named_group(self):
        done = compare("--brokers", "mosquitto", "--only", "rsa", "--only", "idle", "--skip", "idle", "--seconds", "0.5",
                       "--warmup", "0.1", "--repetitions", "1")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("| TLS with RSA 2048: CONNECT + close |", done.stdout)
        self.assertNotIn("idle", done.stdout)
        done = subprocess.run([running.TERNBENCH, "connect", "-H", f"127.0.0.1:{free_port()}", "--tls", "--tls-groups", "nothing"],
                              capture_output=True, text=True, timeout=100, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("--tls-groups nothing", done.stderr)

    def test_resumed_sessions(self):
        done = compare("--brokers", "ternmq", "--ternmq", os.environ["TERNMQ"], "--only", "resumed",
                       "--seconds", "0.5", "--warmup", "0.1", "--repetitions", "1")
        self.assertEqual(done.returncode, 0, done.stderr)
        for version in ("1.2", "1.3"):
            self.assertRegex(done.stdout, rf"TLS {version}, resumed: CONNECT \+ close \| [\d.]+ \| [\d,]+ \|")

    def test_wrong_arguments_are_refused(self):
        self.assertEqual(compare("--brokers", "other").returncode, 2)
        self.assertEqual(compare("--brokers", "mosquitto", "--only", "no-such-case").returncode, 2)
        done = compare("--ternmq", "/nowhere/ternmq")
        self.assertEqual(done.returncode, 2)
        self.assertIn("/nowhere/ternmq", done.stderr)


if __name__ == "__main__":
    if not running.has_mosquitto():
        print("skipped: mosquitto is not installed")
        sys.exit(running.SKIPPED)
    unittest.main(verbosity=2)
