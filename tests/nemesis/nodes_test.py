"""What the history says of real nodes: why a process ended, and what became of its lease."""

import os
import pathlib
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from world import World  # noqa: E402  (makes the test support importable)
from cluster import Cluster  # noqa: E402
from faulty_disk import FaultyDisk  # noqa: E402
from nodes import Node  # noqa: E402
from support.broker_process import wait_for  # noqa: E402


class Ends(unittest.TestCase):
    def setUp(self):
        self.world = World(seed=1)
        self.node = Node(self.world, "node-0", {}, disk=FaultyDisk(os.environ["TERN_FAULTY_DISK"], forgets=False))
        self.addCleanup(self.node.process.cleanup)
        self.node.start()
        self.node.kill(away_s=0)
        self.node.lose_disk()

    def told_of_a_start_on_a_full_disk(self):
        """There is room again before anybody has looked."""
        self.node.disk.fill(True)
        self.node.act(self.world.now())
        self.assertEqual(self.node.process.process.wait(60), 3)
        self.node.disk.fill(False)
        self.node.act(self.world.now())
        return self.world.history[-1].kind

    def test_for_want_of_room(self):
        self.assertEqual(self.told_of_a_start_on_a_full_disk(), "kill")

    def test_for_a_failed_sync_on_a_disk_that_works_again(self):
        self.node.disk.fail(True)
        self.node.act(self.world.now())
        self.assertIn(self.node.process.process.wait(60), (1, 3))
        self.node.disk.fail(False)
        self.node.act(self.world.now())
        self.assertEqual(self.world.history[-1].kind, "kill")

    def test_for_another_reason(self):
        pathlib.Path(self.node.process.data_dir).write_text("no folder")
        self.assertEqual(self.told_of_a_start_on_a_full_disk(), "ended")


class Leases(unittest.TestCase):
    def await_event(self, kind, node, since):
        def find():
            self.world.round()
            return next((event for event in self.world.history[since:] if (event.kind, event.client) == (kind, node.name)), None)

        return wait_for(find, f"'{kind}' of {node.name}", 60)

    def test_the_logs_tell_of_an_expired_lease_and_of_a_node_that_is_declared_down(self):
        self.world = World(seed=1)
        cluster = Cluster(self.world, 3, {"cluster.shards": 2})
        self.addCleanup(cluster.close)
        self.world.nodes = first, second, third = cluster.nodes
        cluster.start()
        since, paused_at = len(self.world.history), self.world.now()
        second.pause()
        third.pause()
        expired = self.await_event("lease expired", first, since)
        self.assertTrue(paused_at < expired.info["logged_at"] <= expired.at, expired)

        second.resume()
        wait_for(lambda: f"node down node={third.name}" in first.process.log(), "the paused node to be declared down", 60)
        third.resume()
        self.await_event("declared down", third, since)


if __name__ == "__main__":
    unittest.main()
