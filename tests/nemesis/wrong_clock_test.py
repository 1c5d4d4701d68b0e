"""A node whose time of day is wrong. It serves as any other; only certificates and tokens care,
and the ages of messages and streams."""

import os
import sys
import tempfile
import time
import unittest

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..")
sys.path[:0] = [TESTS, os.path.join(TESTS, "integration")]

from credentials_test import SECRET, claims, hs256, token  # noqa: E402
from jumping_clock import JumpingClock  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.broker_process import BrokerProcess, wait_for  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.cluster import Cluster, are_leaders_spread  # noqa: E402
from support.relay import Relay  # noqa: E402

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
                wait_for(lambda: "Cause: the TLS handshake" in node.log(), "the cause of the lost quorum", 30)
                self.assertNotIn("Start them", node.log() + node.get("/readyz")[1])
                clock.set(0)
                node.await_ready(60)
                for other in nodes[1:]:
                    other.kill()
                wait_for(lambda: "Start them" in node.log(), "the advice for nodes that are gone", 30)

    def test_nodes_redial_and_stop_after_their_clocks_were_set_back(self):
        nodes = Cluster(3, {"cluster.shards": 3})
        clocks = [clock_of(node) for node in nodes]
        relays = [self.enterContext(Relay(int(node.settings["cluster.listen"].split(":")[1]))) for node in nodes]
        seeds = [f"127.0.0.1:{relay.port}" for relay in relays]
        for node, seed in zip(nodes, seeds):
            node.settings.update({"cluster.advertise": seed, "cluster.seeds": seeds})
        with nodes:
            for clock in clocks:
                clock.set(-3600)
            time.sleep(3)  # A timer that is due before gRPC's running wait would end that wait.
            for is_open in (False, True):
                for relay in relays:
                    relay.set_open(is_open)
                wait_for(lambda: all((node.get("/readyz")[0] == 200) == is_open for node in nodes),
                         f"readiness to become {is_open}", 30, 0.1)
            for node in nodes:
                node.stop()

    def test_a_token_ends_its_connection_by_the_clock_as_it_is_now(self):
        key = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        key.write(SECRET)
        node = BrokerProcess({"auth.jwt.key_file": key.name, "auth.jwt.skew": "0", "mqtt.progress_timeout": "0"})
        clock = clock_of(node)
        self.enterContext(node)
        day, hour, moment = (
            self.enterContext(RawClient(node.port, keepalive=0, username="alice",
                                        password=token(claims(seconds=seconds), hs256(SECRET), "HS256")))
            for seconds in (86400, 3600, 5))
        clock.set(-3600)
        moment.expect_nothing(6)
        clock.set(3590)
        moment.expect_closed(0x87)
        hour.expect_closed(0x87, deadline_s=20)
        day.ping()


class StreamTimeTest(unittest.TestCase):
    def start(self, max_age):
        node = BrokerProcess()
        clock = clock_of(node)
        self.enterContext(node)
        stream = {"name": "s", "filters": ["+"], "max_bytes": "1MiB", "max_age": max_age}
        self.assertEqual(ask(node, "POST", "/streams", stream)[0], 200)
        return node, clock

    def test_max_age_counts_downtime(self):
        node, clock = self.start("1h")
        for topic, offset_s in (("old", 2400), ("young", 4800)):
            with RawClient(node.port) as client:
                client.publish_acked(topic, b"")
            node.stop()
            clock.set(offset_s)
            node.start_again().await_ready(60)
        wait_for(lambda: [each["topic"] for each in ask(node, "GET", "/export/streams/s")[1]["messages"]] == ["young"],
                 "the deletion of the older message", 30)

    def test_a_read_by_time_works_on_both_sides_of_a_clock_jump(self):
        node, clock = self.start("never")
        client = self.enterContext(RawClient(node.port, keepalive=0))
        for topic, offset_s in (("before", 0), ("wrong", WRONG_S), ("after", 0), ("last", 0)):
            clock.set(offset_s)
            client.publish_acked(topic, b"")

        def read(query):
            messages, page = [], {"next": ""}
            while True:
                status, page, _ = ask(node, "GET", f"/export/streams/s?{query}&limit=1&cursor={page['next']}")
                self.assertEqual(status, 200, page)
                messages += page["messages"]
                if not page["next"]:
                    return {message["topic"]: message["time"] for message in messages}

        times = read("to=latest")
        self.assertEqual(list(times), ["before", "wrong", "after", "last"])
        self.assertEqual(max(times, key=times.get), "wrong")
        for query, topics in ((f"to={times['after']}", ["before"]), (f"to={times['last']}", ["before", "after"]),
                              (f"from={times['after']}&to={times['last']}", ["after"]),
                              (f"from={times['last']}&to={int(time.time()) + 3600}", ["last"]),
                              ("from=-1h", list(times)), (f"from={times['wrong']}", ["wrong"])):
            self.assertEqual(list(read(query)), topics, query)


class MessageExpiryTest(unittest.TestCase):
    SHARDS = 3
    NAMES = [f"device{number}" for number in range(12)]  # in all shards
    DURABLE = {"clean": False, "props": {"session_expiry_interval": 600}, "deadline_s": 60}

    def setUp(self):
        nodes = Cluster(3, {"cluster.shards": self.SHARDS})
        self.clocks = [clock_of(node) for node in nodes]
        self.nodes = self.enterContext(nodes)
        self.await_leaders()
        with RawClient(nodes[0].port, deadline_s=60) as publisher:
            for name in self.NAMES:
                with RawClient(nodes[0].port, 5, name, **self.DURABLE) as client:
                    client.subscribe(f"{name}/#", qos=1)
                    client.disconnect()
                for seconds in (1000, 9000):
                    publisher.publish_acked(f"{name}/{seconds}", b"m", retain=True, props={"message_expiry_interval": seconds})

    def await_leaders(self):
        wait_for(lambda: are_leaders_spread(self.nodes, self.SHARDS), "each node to lead a shard", 60)

    def check_messages(self, intervals, elapsed_s):
        """Each session has survived, and gets these messages from its queue and again as retained ones."""
        for name in self.NAMES:
            with RawClient(self.nodes[0].port, 5, name, **self.DURABLE) as client:
                self.assertTrue(client.connack.session_present)
                messages = [client.expect_publish() for _ in intervals]
                client.subscribe(f"{name}/+", qos=1)
                messages += [client.expect_publish() for _ in intervals]
                self.assertEqual([message.topic for message in messages], [f"{name}/{seconds}" for seconds in intervals] * 2)
                for message, seconds in zip(messages, intervals * 2):
                    self.assertIn(seconds - elapsed_s - message.properties["message_expiry_interval"], range(600))

    def test_the_downtime_of_a_whole_cluster_counts(self):
        for node in self.nodes:
            node.kill()
        for node, clock in zip(self.nodes, self.clocks):
            clock.set(3600)
            node.start_again()
        for node in self.nodes:
            node.await_ready(60)
        self.check_messages([9000], 3600)

    def test_a_node_that_returns_with_a_wrong_clock_expires_nothing(self):
        self.nodes[1].kill()
        wait_for(lambda: are_leaders_spread([self.nodes[0], self.nodes[2]], self.SHARDS), "the failover", 60)
        self.clocks[1].set(WRONG_S)
        self.nodes[1].start_again().await_ready(60)
        self.await_leaders()
        self.nodes[1].await_lines("the wall clock disagrees")
        self.check_messages([1000, 9000], 0)


if __name__ == "__main__":
    unittest.main()
