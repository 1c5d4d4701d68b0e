"""Nodes that do not fit the others. Each says in its log what is wrong and between whom, serves nobody, does not end, and goes
on when it has been put right; the others take no harm."""

import contextlib
import socket
import tempfile
import unittest

from harness import BrokerProcess, main, needs, ternmq_only, wait_for
from members_test import Meter, members
from support.certificates import Authority
from support.cluster import Cluster, cluster_settings, newcomer_settings
from support.seed import RANDOM

NO_TLS = {"cluster.tls.cert": "", "cluster.tls.key": "", "cluster.tls.ca": ""}


def address(node):
    return node.settings["cluster.advertise"]


class StrangerTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.ours, cls.theirs = Authority(folder, "ours"), Authority(folder, "theirs")
        cls.settings = {"log.format": "json", **cls.tls("node", cls.ours)}

    @classmethod
    def tls(cls, name, issuer, trusted=None, **certificate):
        cert, key = issuer.issue(name, "localhost", **certificate)
        return {"cluster.tls.cert": cert, "cluster.tls.key": key, "cluster.tls.ca": (trusted or issuer).cert}

    def start(self, settings):
        node = BrokerProcess(settings=settings)
        self.addCleanup(node.cleanup)
        return node.start(ready=False)

    def assert_waits(self, node, *words):
        """One line of its log has all these words."""
        try:
            wait_for(lambda: any(all(word in line for word in words) for line in node.log().splitlines()), f"a line with {words}", 20)
        except AssertionError as error:
            self.fail(f"{error}\n{node.log_tail(10)}")
        self.assertTrue(node.alive())
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection((node.host, node.port)).close()
        node.stop()
        self.assert_json(node)

    def assert_json(self, node):
        self.assertEqual([line for line in node.log().splitlines() if not line.startswith("{")], [], "a library writes its own log")


@ternmq_only
@needs("openssl")
class Founders(StrangerTest):
    def assert_found_nothing(self, wrong, *words):
        first, right = ({**self.settings, **own} for own in cluster_settings(2))
        waiting, stranger = self.start(first), self.start({**right, **wrong})
        self.assert_waits(stranger, address(waiting), address(stranger), *words)
        stranger.settings = right
        stranger.start_again().await_ready()
        waiting.await_ready()

    def test_one_name(self):
        self.assert_found_nothing({"node.name": "tern-0"}, "node.name")

    def test_another_expect(self):
        self.assert_found_nothing({"cluster.expect": 3}, "cluster.expect: 3 and 2")

    def test_other_shards(self):
        self.assert_found_nothing({"cluster.shards": 8}, "cluster.shards: 8 and 16")

    def test_another_authority(self):
        self.assert_found_nothing(self.tls("other", self.theirs), "cluster.tls")

    def test_a_certificate_that_is_replaced_while_it_waits(self):
        first, second = ({**self.settings, **own} for own in cluster_settings(2))
        stranger = self.start({**second, **self.tls("late", self.ours, san="DNS:elsewhere.example")})
        waiting = self.start(first)
        wait_for(lambda: "cluster.advertise" in stranger.log(), "the reason why it waits", 20)
        self.tls("late", self.ours)
        stranger.await_ready()
        waiting.await_ready()


@ternmq_only
@needs("openssl")
class Newcomers(StrangerTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.nodes = cls.enterClassContext(Cluster(3, cls.settings))
        cls.meter = Meter(cls.nodes[0])

    def tearDown(self):
        states = {name: one["state"] for name, one in members(self.nodes[0]).items()}
        self.assertEqual(states, {"tern-0": "up", "tern-1": "up", "tern-2": "up"})
        self.meter.publish(self.nodes[1], count=1)
        self.meter.read(self.nodes[2])

    def assert_stays_outside(self, wrong, *words):
        stranger = self.start({**self.nodes[0].settings, **newcomer_settings(3), **wrong})
        self.assert_waits(stranger, address(stranger), *words)

    def test_the_name_of_a_node_that_is_up(self):
        self.assert_stays_outside({"node.name": "tern-1"}, address(self.nodes[1]), "node.name")

    def test_other_shards(self):
        self.assert_stays_outside({"cluster.shards": 8}, "cluster.shards is 8", "the cluster has 16")

    def test_an_older_version(self):
        newest = int(self.nodes[0].metric("ternmq_formats"))
        self.assert_stays_outside({"cluster.formats": 12}, "formats up to 12", f"writes {newest}")

    def test_another_authority(self):
        self.assert_stays_outside(self.tls("other", self.theirs), address(self.nodes[0]), "cluster.tls")

    def test_a_certificate_of_another_authority(self):
        self.assert_stays_outside(self.tls("untrusted", self.theirs, self.ours), "cluster.tls.ca")

    def test_no_tls(self):
        self.assert_stays_outside(NO_TLS, address(self.nodes[0]), "cluster.tls")

    def test_a_certificate_for_another_address(self):
        self.assert_stays_outside(self.tls("elsewhere", self.ours, san="DNS:elsewhere.example"), "cluster.advertise")

    def test_a_node_of_another_cluster(self):
        with Cluster(2, self.settings) as others:
            stranger = others[1]
            stranger.kill()
            others[0].kill()
            stranger.settings["cluster.seeds"] = self.nodes[0].settings["cluster.seeds"]
            stranger.start_again()
            self.assert_waits(stranger, address(stranger), address(self.nodes[0]), "belongs to another cluster")

    def test_garbage(self):
        for node in self.nodes:
            for garbage in (RANDOM.randbytes(5000), b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\xff\xff" + bytes(70000), b""):
                with socket.create_connection(("127.0.0.1", int(address(node).split(":")[1]))) as stranger:
                    with contextlib.suppress(ConnectionError):
                        stranger.sendall(garbage)
            self.assert_json(node)


if __name__ == "__main__":
    main()
