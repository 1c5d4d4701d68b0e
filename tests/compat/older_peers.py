#!/usr/bin/python3
"""The current build beside real nodes of an older release that write format 11. `tools/soak upgrade` runs it with 0.8.0.

    TERNMQ_OLD=$(tools/build-old 5b1fde3) tests/compat/older_peers.py
"""

import json
import os
import pathlib
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent), str(HERE.parent / "integration")]

from support.broker_process import BrokerProcess, broker_program, wait_for  # noqa: E402
from support.cluster import Cluster, are_leaders_spread, newcomer_settings  # noqa: E402
from support.programs import run  # noqa: E402


class OlderPeers(unittest.TestCase):
    def setUp(self):
        self.old = os.environ["TERNMQ_OLD"]
        self.nodes = self.enterContext(Cluster(3, {"cluster.formats": 11}, program=self.old))
        wait_for(lambda: are_leaders_spread(self.nodes), "a leader for each shard", 60)
        self.subscribe("-E")

    def subscribe(self, *arguments):
        command = ["mosquitto_sub", "-p", str(self.nodes[2].port), "-c", "-i", "reader", "-q", "1", "-t", "t", *arguments]
        return run(command, deadline_s=60).decode().split()

    def publish(self, text):
        run(["mosquitto_pub", "-p", str(self.nodes[0].port), "-q", "1", "-t", "t", "-m", text], deadline_s=60)

    def await_refusal(self, node, words):
        def is_told():
            try:
                status, text = node.get("/readyz")
            except OSError:
                return False
            return status == 503 and words in text

        wait_for(is_told, "the cause in /readyz", 60)
        node.await_lines(words)

    def start_all(self, program, written_format):
        for node in self.nodes:
            node.program = program
            node.start_again()
        for node in self.nodes:
            self.assertEqual(node.await_ready(60).metric("ternmq_formats"), written_format)

    def test_a_member_changes_nothing_until_all_restart_and_the_copy_allows_a_rollback(self):
        self.publish("before")
        member = self.nodes[2]
        member.stop()
        member.program = broker_program()
        self.await_refusal(member.start_again(), "it runs an older release")
        self.publish("meanwhile")
        member.stop()
        member.program = self.old
        self.assertEqual(member.start_again().await_ready(60).metric("ternmq_formats"), 11)
        self.publish("after")

        for node in self.nodes:
            node.kill()
        self.start_all(broker_program(), 12)
        self.assertEqual(self.subscribe("-C", "3"), ["before", "meanwhile", "after"])

        page = (HERE.parents[1] / "deploy/docs/upgrade.md").read_text()
        command = page.partition("```sh\n")[2].partition("```")[0]
        for node in self.nodes:
            node.kill()
            run(["sh", "-c", f'cd "$0" && {command}', node.data_dir])
            run(["sh", "-c", f'cd "$0" && {command}', node.data_dir], expect=2)  # Without a copy it moves nothing.
        self.start_all(self.old, 11)
        self.assertEqual(self.subscribe("-C", "3"), ["before", "meanwhile", "after"])

    def test_an_empty_node_is_not_admitted(self):
        node = BrokerProcess({**self.nodes[0].settings, **newcomer_settings(3), "cluster.formats": 0})
        self.addCleanup(node.cleanup)
        self.await_refusal(node.start(ready=False), "the cluster writes data format 11")
        self.assertEqual(len(json.loads(self.nodes[0].get("/api/v1/cluster/members")[1])["members"]), 3)


if __name__ == "__main__":
    unittest.main()
