"""A node whose time of day is wrong. No promise hangs on it, so it serves as any other; only certificates care."""

import os
import sys
import tempfile
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))

from jumping_clock import JumpingClock  # noqa: E402
from support.broker_process import wait_for  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.cluster import Cluster  # noqa: E402

WRONG_S = 800 * 86400


def clock_of(node):
    return JumpingClock(os.environ["TERN_JUMPING_CLOCK"], node)


class WrongClockTest(unittest.TestCase):
    def test_it_founds_a_cluster_with_the_others(self):
        nodes = Cluster(3)
        clock_of(nodes[0]).set(WRONG_S)
        with nodes:
            self.assertGreater(int(nodes[0].log()[:4]), time.gmtime().tm_year, "the year in its log")

    def test_by_certificates_it_stays_outside_and_says_so_until_its_clock_is_set(self):
        with tempfile.TemporaryDirectory() as folder:
            authority = Authority(folder)
            cert, key = authority.issue("node", "localhost")
            nodes = Cluster(3, {"cluster.tls.cert": cert, "cluster.tls.key": key, "cluster.tls.ca": authority.cert})
            node, clock = nodes[0], clock_of(nodes[0])
            with nodes:
                node.kill()
                clock.set(WRONG_S)
                node.start_again()
                wait_for(lambda: any(all(word in line for word in ("node=tern-0", "peer=tern-1", "clocks"))
                                     for line in node.log().splitlines()), "a sentence that names both", 30)
                self.assertTrue(node.alive())
                clock.set(0)
                node.await_ready(60)


if __name__ == "__main__":
    unittest.main()
