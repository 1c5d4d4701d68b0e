"""`ternbench reconnect` against brokers that are killed under it, and tools/bench-storm with a small fleet."""

import json
import os
import signal
import sys
import unittest

from running import TERNBENCH, BrokerProcess, address
from support.programs import Program, run

STORM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "bench-storm")
CLIENTS = 50


class Reconnect(unittest.TestCase):
    def setUp(self):
        self.broker = BrokerProcess().start()
        self.addCleanup(self.broker.cleanup)

    def lose(self, *arguments):
        self.fleet = self.enterContext(Program([TERNBENCH, "reconnect", "-H", address(self.broker), "-c", str(CLIENTS), "--subscribe",
                                                "--warmup", "0", "-s", "100", "--drain", "0.1", "--json", "-", *arguments]))
        self.fleet.wait_error("measuring", 30)
        self.broker.kill()

    def end(self, back):
        """Its exit code and result."""
        self.fleet.wait_error(f"{CLIENTS} lost  {back} back", 60)
        self.fleet.kill(signal.SIGINT)
        return self.fleet.wait_exit(), json.loads(self.fleet.output)

    def test_clients_without_a_session_subscribe_again(self):
        self.lose()
        self.broker.start_again()
        self.fleet.wait_error(f"{CLIENTS} back", 60)
        self.assertEqual(self.broker.metric("ternmq_subscriptions"), CLIENTS)
        code, result = self.end(back=CLIENTS)
        self.assertEqual((code, result["requests"], result["latency_us"]["count"]), (0, CLIENTS, CLIENTS))

    def test_a_session_that_is_gone_is_an_error(self):
        self.lose("--durable", "--mqtt", "5")
        self.broker.data_dir += "-new"
        self.broker.start_again()
        code, result = self.end(back=CLIENTS)
        self.assertEqual((code, result["errors"]), (1, {"a client reconnected and its session was lost": CLIENTS}))

    def test_clients_that_stay_away_are_an_error(self):
        self.lose()
        code, result = self.end(back=0)
        self.assertEqual((code, list(result["errors"])), (1, [f"{CLIENTS} clients did not reconnect"]))


class Storm(unittest.TestCase):
    def test_a_fleet_finds_its_sessions_when_all_nodes_were_killed_G1(self):
        row = run([sys.executable, STORM, "--clients", "6000", "--ternbench", TERNBENCH], deadline_s=150).decode().splitlines()[-1]
        self.assertRegex(row, r"^\| 6,000 with sessions \| \d+ \|")


if __name__ == "__main__":
    unittest.main()
