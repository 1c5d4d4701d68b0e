"""Shard threads under real load. ternbench verifies every message."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP), str(TOP / "tests")]

from support.broker_process import BrokerProcess, wait_for  # noqa: E402
from support.cluster import Cluster, are_leaders_spread  # noqa: E402

from tools.benchmarks.harness.process import count_store_threads  # noqa: E402

TERNBENCH = Path(os.environ["TERNBENCH"])
DEADLINE_S = 60


class LoadTest(unittest.TestCase):
    def run_load(self, nodes, workload):
        done = subprocess.run([TERNBENCH, *workload.split(), "--quiet", "--seconds", "1", "--stall", "60", "--drain", "60",
                               "--host", ",".join(f"127.0.0.1:{node.port}" for node in nodes)], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Workers(LoadTest):
    def await_leaders(self, nodes):
        wait_for(lambda: are_leaders_spread(nodes), "a leader for each shard", DEADLINE_S)

    def test_three_nodes_deliver_everything_once_and_in_order(self):
        with Cluster(3, {"node.workers": 3}) as nodes:
            self.await_leaders(nodes)
            self.run_load(nodes, "one-to-one -c 48 -w 16 --qos 1 --durable --cross")
            self.run_load(nodes, "one-to-one -c 48 -w 4 --qos 2 --durable --cross --payload 5000")
            self.run_load(nodes, "connect -c 50 --durable --subscribe")
            for node in nodes:
                self.assertEqual(count_store_threads(node.process.pid), 3)

    def test_the_number_follows_the_reactors_and_ends_at_the_shards(self):
        cases = (({"node.threads": 2}, 1), ({"node.threads": 12}, 3), ({"node.workers": 9, "cluster.shards": 2}, 2))
        for settings, expected in cases:
            with self.subTest(settings), Cluster(2, settings) as nodes:
                self.assertEqual(nodes[0].metric("ternmq_store_workers"), expected)
                self.assertEqual(count_store_threads(nodes[0].process.pid), expected)
                self.assertEqual(nodes[0].metric("ternmq_store_parallel_turns_total") > 0, expected > 1)

    def test_a_single_node_delivers_everything_once_and_in_order(self):
        with BrokerProcess({"node.threads": 12}) as node:
            self.assertEqual(count_store_threads(node.process.pid), 3)
            self.run_load([node], "one-to-one -c 100 -w 64 --qos 1 --durable")
            self.run_load([node], "one-to-one -c 48 -w 16 --qos 2 --durable --payload 5000")


if __name__ == "__main__":
    unittest.main()
