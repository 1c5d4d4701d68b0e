"""Every shard has its own leader: in a new cluster, after a restore and after an offline recovery."""

import json
import os
import tempfile
import unittest

from harness import main, ternmq_only, wait_for
from lost_quorum_test import CONFIRM, force_new_cluster, is_replicated, run_ternctl
from members_test import Meter
from raw_client import PUBLISH, RawClient
from support.admin_port import ask
from support.cluster import Cluster, are_leaders_spread

DEADLINE_S = 60
SHARDS = 16


@ternmq_only
class Layout(unittest.TestCase):
    def assert_one_leader_per_shard(self, nodes):
        wait_for(lambda: are_leaders_spread(nodes), "each node to lead its share of the shards", DEADLINE_S)
        for name in ("ternmq_shards", "ternmq_shard_sets"):
            self.assertEqual([node.metric(name) for node in nodes], [SHARDS] * 3)
        shards = ask(nodes[0], "GET", "/cluster/shards")[1]["shards"]
        self.assertEqual(len({shard["leader"] for shard in shards}), 3)

    def assert_succeeds(self, done, words):
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn(words, done.stdout + done.stderr)

    def test_a_new_cluster_has_the_configured_replication_factor(self):
        with Cluster(3, {"cluster.store_leaders": SHARDS, "cluster.replication_factor": 2}) as nodes:
            def has_two_replicas_of_each():
                status, answer, _ = ask(nodes[0], "GET", "/cluster/shards")
                return status == 200 and [len(shard["copies"]) for shard in answer["shards"]] == [2] * SHARDS

            wait_for(has_two_replicas_of_each, "two replicas of each shard", DEADLINE_S, 0.1)
            self.assert_one_leader_per_shard(nodes)

    def test_the_log_of_a_new_cluster_names_shards_and_their_raft_terms(self):
        with Cluster(2, {"cluster.shards": 2, "log.format": "json"}) as nodes:
            def find_leaders():
                lines = [json.loads(line) for node in nodes for line in node.log().split("\n")[:-1] if "store leader" in line]
                return {line["shard"] for line in lines if "node" in line} == {0, 1} and lines

            for line in wait_for(find_leaders, "both shards to have a follower", DEADLINE_S):
                self.assertEqual(line["section"], line["shard"])
                self.assertIn(line["term"], range(1, 1000))
            self.assertNotIn("one leader per shard", "".join(node.log() for node in nodes))

    def test_restore_and_offline_recovery_keep_the_data_and_the_layout(self):
        with Cluster(3) as nodes, tempfile.TemporaryDirectory() as folder:
            self.assert_one_leader_per_shard(nodes)
            meters = [Meter(nodes[0]) for _ in range(8)]
            topics = [f"kept/{number}" for number in range(10, 40)]
            for meter in meters:
                meter.publish(nodes[1], 3)
            with RawClient(nodes[2].port, deadline_s=DEADLINE_S) as client:
                for topic in topics:
                    client.publish_acked(topic, b"saved", retain=True)
                backup = os.path.join(folder, "backup")
                self.assert_succeeds(run_ternctl(nodes[0], "backup", backup), "8 sessions with 24 queued messages, 30 retained")
                for topic in topics:
                    client.publish_acked(topic, b"later", retain=True)
            for meter in meters:
                meter.read(nodes[2])
            self.assert_succeeds(run_ternctl(nodes[1], "restore", "--replace", backup), "8 sessions")

            wait_for(lambda: is_replicated(nodes[0]), "every replica to have everything", DEADLINE_S, 0.1)
            for node in nodes:
                node.kill()
            survivor = nodes[2]
            self.assert_succeeds(force_new_cluster(survivor.data_dir, CONFIRM), "queued messages: 24")
            survivor.start().await_ready(DEADLINE_S)
            wait_for(lambda: survivor.metric("ternmq_store_leader") == SHARDS, "the survivor to lead each shard", DEADLINE_S)
            for meter in meters:
                meter.read(survivor)
            with RawClient(survivor.port, deadline_s=DEADLINE_S) as client:
                client.subscribe("kept/#")
                received = [client.expect(PUBLISH) for _ in topics]
            self.assertEqual({packet.topic: packet.payload for packet in received}, dict.fromkeys(topics, b"saved"))


if __name__ == "__main__":
    main()
