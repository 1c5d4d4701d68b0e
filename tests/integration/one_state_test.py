"""One cluster, one state: more empty nodes than cluster.expect form one cluster, and nodes with different
queue limits keep identical replicas."""

import json
import pathlib
import signal
import subprocess
import unittest

from harness import BrokerProcess, main, ternmq_only, wait_for
from members_test import LONG, members
from raw_client import PUBLISH, RawClient
from support.cluster import Cluster, cluster_settings

LIMIT = "mqtt.max_queued_messages"


@ternmq_only
class Bootstrap(unittest.TestCase):
    def make_nodes(self, count):
        nodes = [BrokerProcess(settings={**own, "cluster.expect": 3}) for own in cluster_settings(count)]
        for node in nodes:
            self.addCleanup(node.cleanup)
        return nodes

    def assert_one_cluster(self, nodes):
        names = {node.settings["node.name"] for node in nodes}
        for node in nodes:
            node.await_ready(90)
        wait_for(lambda: all(set(members(node)) == names for node in nodes), "every node to list all others", 60)

    def test_two_halves_that_cannot_reach_each_other_form_one_cluster(self):
        nodes = self.make_nodes(6)
        for node in nodes[:3]:
            node.start(ready=False)
        wait_for(lambda: "4 of 6 seeds must answer" in nodes[0].log(), "the reason why three nodes wait", 60)
        for node in nodes[:3]:
            node.process.send_signal(signal.SIGSTOP)
        for node in nodes[3:]:
            node.start(ready=False).await_lines("cluster")
        for node in nodes[:3]:
            node.process.send_signal(signal.SIGCONT)
        self.assert_one_cluster(nodes)

    def test_three_of_five_seeds_are_enough(self):
        nodes = self.make_nodes(5)[2:]
        for node in nodes:
            node.start(ready=False)
        self.assert_one_cluster(nodes)


def create_offline_session(node):
    with RawClient(node.port, client_id="away", props=LONG, deadline_s=60) as client:
        client.subscribe("t", qos=1)
        client.disconnect()


def publish_numbers(node, numbers):
    with RawClient(node.port, deadline_s=60) as client:
        for number in numbers:
            client.publish_acked("t", str(number))


def get_queue_counts(node):
    """Returns (queued, dropped). The API is unavailable during a failover."""
    def fetch_session():
        status, text = node.get("/api/v1/sessions/away")
        return json.loads(text) if status == 200 else None

    session = wait_for(fetch_session, "the session", 60)
    return session["queued"], int(session.get("dropped", 0))


@ternmq_only
class ReplicatedLimits(unittest.TestCase):
    def restart(self, node, limit):
        node.kill()
        node.settings[LIMIT] = limit
        node.start_again().await_ready(60)

    def test_the_journal_is_replayed_with_the_limit_that_it_was_written_with_G1(self):
        with BrokerProcess(settings={LIMIT: 20}) as node:
            create_offline_session(node)
            publish_numbers(node, range(25))
            self.restart(node, 5)
            self.assertEqual(get_queue_counts(node), (20, 5))
            publish_numbers(node, [25])
            self.assertEqual(get_queue_counts(node), (20, 6), "the new limit applies to new messages")
            self.restart(node, 50)
            self.assertEqual(get_queue_counts(node), (20, 6), "dropped messages do not come back")
            publish_numbers(node, [26])
            self.assertEqual(get_queue_counts(node), (21, 6))
            shown = subprocess.run([pathlib.Path(node.program).with_name("ternctl"), "--endpoint", f"127.0.0.1:{node.admin_port}",
                                    "sessions", "show", "away"], capture_output=True, text=True, check=True).stdout
            self.assertRegex(shown, r"(?im)^dropped:? +6$")

    def test_followers_with_a_lower_limit_store_what_the_leader_does_G1(self):
        cluster = Cluster(3, settings={LIMIT: 5, "cluster.shards": 1})
        cluster[0].settings[LIMIT] = 20
        with cluster as nodes:
            wait_for(lambda: nodes[0].metric("ternmq_store_leader"), "the node with the higher limit to lead", 120)
            create_offline_session(nodes[1])
            publish_numbers(nodes[1], range(25))
            self.assertEqual(get_queue_counts(nodes[1]), (20, 5))
            nodes[0].kill()
            self.assertEqual(get_queue_counts(nodes[1]), (20, 5))
            with RawClient(nodes[1].port, client_id="away", clean=False, props=LONG, deadline_s=60) as client:
                self.assertEqual([int(client.expect(PUBLISH).payload) for _ in range(20)], list(range(20)))
            for node in nodes[1:]:
                self.assertEqual(node.metric("ternmq_replicas_differ_total") or 0, 0)


if __name__ == "__main__":
    main()
