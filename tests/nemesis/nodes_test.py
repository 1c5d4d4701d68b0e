"""A process that ends by itself breaks a promise, unless its disk has made it."""

import os
import pathlib
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from world import World  # noqa: E402  (makes the test support importable)
from faulty_disk import FaultyDisk  # noqa: E402
from nodes import Node  # noqa: E402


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

    def test_for_another_reason(self):
        pathlib.Path(self.node.process.data_dir).write_text("no folder")
        self.assertEqual(self.told_of_a_start_on_a_full_disk(), "ended")


if __name__ == "__main__":
    unittest.main()
