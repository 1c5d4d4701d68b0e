"""Retained messages of a cluster: spread by topic, read in one order, under one limit (G7, G9)."""

import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, PUBLISH, RawClient, unique
from support.admin_port import ask, part
from support.cluster import Cluster, are_leaders_spread

DURABLE = {"session_expiry_interval": 1000}
DEADLINE_S = 60
LIMIT = 200
QUOTA_EXCEEDED = 0x97


def write(client, topic, payload):
    """Returns whether the retained message was accepted."""
    answer = client.expect(PUBACK, packet_id=client.publish(topic, payload, qos=1, retain=True))
    return answer.reason != QUOTA_EXCEEDED


def read(node, topic_filter, count, props=None):
    """Returns the topics of a new subscription's retained messages, which must be `count`."""
    with RawClient(node.port, client_id=unique("reader"), props=props, deadline_s=DEADLINE_S) as client:
        client.subscribe(topic_filter, qos=0)
        topics = [client.expect(PUBLISH).topic for _ in range(count)]
        return topics + [packet.topic for packet in client.ping()]


def count_retained(nodes):
    return [node.metric("ternmq_retained_messages") or 0 for node in nodes]


def await_total(nodes, total):
    """A node updates its gauge after it has answered."""
    wait_for(lambda: sum(count_retained(nodes)) == total, f"{total} messages, each counted once", DEADLINE_S)


def await_three_leaders(nodes):
    wait_for(lambda: are_leaders_spread(nodes), "each node to lead a shard", DEADLINE_S)


@ternmq_only
class SpreadRetained(unittest.TestCase):
    def test_spread_merged_and_limited_through_a_failover(self):
        with Cluster(3, {"mqtt.retain_max_messages": LIMIT}) as nodes:
            await_three_leaders(nodes)
            topics = [f"r/{number:03}" for number in range(LIMIT)]
            with RawClient(nodes[0].port, deadline_s=DEADLINE_S) as writer:
                self.assertEqual([topic for topic in topics if not write(writer, topic, "first")], [])
                await_total(nodes, LIMIT)
                self.assertGreater(min(count_retained(nodes)), LIMIT / 6)
                self.assertEqual([number for number in range(12) if write(writer, f"more/{number}", "v")], [])
                self.assertTrue(write(writer, topics[0], "second"))

            def check_reads(node):
                for props in (None, DURABLE):
                    self.assertEqual(read(node, "r/#", LIMIT, props), topics)
                    for topic in topics[:6]:
                        self.assertEqual(read(node, topic, 1, props), [topic])
                listed = ask(node, "GET", f"/retained?limit={LIMIT}")[1]["topics"]
                self.assertEqual([each["topic"] for each in listed], topics)

            check_reads(nodes[1])
            nodes[1].kill()
            check_reads(nodes[2])
            await_total([nodes[0], nodes[2]], LIMIT)
            nodes[1].start().await_ready()
            await_three_leaders(nodes)
            await_total(nodes, LIMIT)
            check_reads(nodes[1])

            # A node that joins learns where the topics are.
            joined = nodes.join()
            check_reads(joined)
            for topic in topics[:6]:
                self.assertEqual(ask(joined, "DELETE", f"/retained/{part(topic)}")[0], 200)
            self.assertEqual(read(nodes[0], "r/+", LIMIT - 6), topics[6:])


if __name__ == "__main__":
    main()
