"""A leader with a slow disk hands over and says why; a single node can only warn."""

import os
import re
import sys
import unittest

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..")
sys.path[:0] = [TESTS, os.path.join(TESTS, "integration")]

from faulty_disk import FaultyDisk  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support.broker_process import BrokerProcess, wait_for  # noqa: E402
from support.cluster import Cluster, leading  # noqa: E402

DEADLINE_S = 60
HANG_S = 3600


def add_faulty_disk(node):
    disk = FaultyDisk(os.environ["TERN_FAULTY_DISK"], forgets=False)
    disk.put_beneath(node)
    return disk


def connect_durable_client(node):
    return RawClient(node.port, client_id="durable", props={"session_expiry_interval": 1000}, deadline_s=DEADLINE_S)


def write_until(client, condition, what):
    def write_and_check():
        client.publish_acked("state", "x", qos=1, retain=True)
        return condition()

    wait_for(write_and_check, what, DEADLINE_S)


class SlowDiskTest(unittest.TestCase):
    def test_a_slow_leader_hands_over_and_says_why(self):
        nodes = Cluster(3, {"cluster.shards": 4})
        disks = {node: add_faulty_disk(node) for node in nodes}
        with nodes:
            wait_for(lambda: any(node.metric("ternmq_store_leader") for node in nodes), "a leader", DEADLINE_S)
            slow = leading(nodes)
            healthy = [node for node in nodes if node is not slow]
            client = self.enterContext(connect_durable_client(healthy[0]))
            disks[slow].slow(1.0)
            write_until(client, lambda: slow.metric("ternmq_slow_disk_demoted") and leading(healthy)
                        and not slow.metric("ternmq_store_leader"), "a handover")

            self.assertEqual(slow.metric("ternmq_slow_disk_demotions_total"), 1)
            self.assertEqual(slow.metric("ternmq_journal_slow"), 1)
            self.assertEqual([node.metric("ternmq_slow_disk_demoted") for node in healthy], [0, 0])
            own_ms, others_ms = re.search(r"much slower .* write_ms=(\d+) other_nodes_write_ms=(\d+)", slow.log()).groups()
            self.assertGreaterEqual(int(own_ms), 900)
            self.assertGreater(int(own_ms), int(others_ms))

            # These would never be acknowledged if anything still waited for that disk.
            disks[slow].slow(HANG_S)
            for _ in range(10):
                client.publish_acked("state", "x", qos=1, retain=True)

    def test_a_single_node_warns_and_goes_on(self):
        node = BrokerProcess()
        disk = add_faulty_disk(node)
        with node:
            client = self.enterContext(connect_durable_client(node))
            disk.slow(1.0)
            write_until(client, lambda: node.metric("ternmq_journal_slow"), "the warning")
            self.assertRegex(node.log(), r"journal writes are slow.* write_ms=\d+")
            disk.slow(0)
            write_until(client, lambda: "journal writes are fast again" in node.log(), "the recovery")
            self.assertEqual(node.metric("ternmq_journal_slow"), 0)


if __name__ == "__main__":
    unittest.main()
