"""ternctl cluster split: the shards double on one node and on three, and nothing is lost."""

import json
import os
import re

from harness import OwnBrokerTest, main, ternmq_only, wait_for
from lost_quorum_test import CONFIRM, force_new_cluster, run_ternctl
from raw_client import PUBACK, RawClient
from support.admin_port import ask
from support.broker_process import BrokerProcess
from support.cluster import Cluster, are_leaders_spread, cluster_settings

DEVICES = 60
DURABLE = {"clean": False, "props": {"session_expiry_interval": 3600}, "deadline_s": 60}
LARGE = b"x" * 40000  # stored once per shard, as a body


def restart(node, shards):
    node.stop()
    node.settings["cluster.shards"] = shards
    node.start_again().await_ready(60)


def await_shards(nodes, shards):
    for node in nodes:
        wait_for(lambda: node.metric("ternmq_shards") == shards, f"{shards} shards", 60, 0.05)
    wait_for(lambda: all(row["leader"] and "sessions" in row for row in list_shards(nodes[0])), "leaders", 60, 0.05)


def list_shards(node):
    return ask(node, "GET", "/cluster/shards")[1]["shards"]


@ternmq_only
class Split(OwnBrokerTest):
    def fill(self, node, devices=DEVICES):
        for number in range(devices):
            with RawClient(node.port, client_id=f"dev{number}", **DURABLE) as device:
                device.subscribe(f"cmd/dev{number}", "all", qos=1)
                device.disconnect()
        with RawClient(node.port, deadline_s=60) as publisher:
            publisher.publish_acked("all", LARGE)
            publisher.publish_acked("state", b"kept", retain=True)

    def check(self, node):
        """Every device has the backlog of fill(), and gets a new command."""
        self.assertEqual(wait_for(lambda: self.count_sessions(node), "all leaders", 60, 0.05), DEVICES)
        with RawClient(node.port, deadline_s=60) as publisher:
            publisher.subscribe("#")
            publisher.expect_publish(b"kept")
            publisher.unsubscribe("#")
            for number in range(DEVICES):
                publisher.publish_acked(f"cmd/dev{number}", b"%d" % number)
                with RawClient(node.port, client_id=f"dev{number}", **DURABLE) as device:
                    for payload in (LARGE, b"%d" % number):
                        device.ack(PUBACK, device.expect_publish(payload).packet_id)
                    device.ping()

    def count_sessions(self, node):
        rows = list_shards(node)
        return all("sessions" in row for row in rows) and sum(row["sessions"] for row in rows)

    def expect(self, done, code, text):
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertIn(text, done.stdout + done.stderr)

    def split(self, node):
        self.expect(run_ternctl(node, "cluster", "split", "--yes"), 0, "splitting")

    def test_one_node_splits_twice_and_becomes_a_cluster(self):
        node = self.start({"cluster.shards": 3, "node.workers": 2})
        self.fill(node)
        for shards in (6, 12):
            restart(node, shards)
            self.expect(run_ternctl(node, "cluster", "split"), 0, f"would split {shards // 2} shards into {shards}")
            self.assertEqual(node.metric("ternmq_shards_target"), shards // 2)
            with RawClient(node.port, client_id="stays", **DURABLE) as stays:
                self.split(node)
                await_shards([node], shards)
                wait_for(lambda: node.metric("ternmq_queued_messages") == DEVICES, "the new shards in the metrics")
                stays.disconnect(0, props={"session_expiry_interval": 0})
        self.assertGreater(sum(row["sessions"] for row in list_shards(node)[6:]), DEVICES / 3)
        self.expect(run_ternctl(node, "cluster", "split", "--yes"), 1, "already has the 12 shards")
        for count, stale in enumerate((48, 3), 1):
            restart(node, stale)
            node.await_lines("cluster.shards is ignored", count)
        node.stop()
        node.settings.update({key: value for key, value in cluster_settings(1)[0].items() if key != "node.name"})
        node.start_again().await_ready(60)
        await_shards([node], 12)
        self.check(node)

    def test_one_node_finishes_a_split_after_each_kill(self):
        node = self.start({"cluster.shards": 4})
        self.fill(node)
        restart(node, 8)
        self.split(node)
        for count in (1, 2):
            node.await_lines("splitting a shard", count + 1)
            node.kill()
            node.start_again().await_ready(60)
        await_shards([node], 8)
        self.check(node)

    def test_the_memory_estimate_covers_long_filters_and_backlogs(self):
        node = self.start({"cluster.shards": 1})
        for number in range(300):
            with RawClient(node.port, client_id=f"dev{number}", **DURABLE) as device:
                device.subscribe("all", *(f"{number}/{each}/".ljust(2000, "x") for each in range(20)), qos=1)
        restart(node, 2)

        def estimate_mib():
            self.expect(plan := run_ternctl(node, "cluster", "split"), 0, "would split 1 shard into 2")
            return int(plan.stdout.splitlines()[1].split()[2])

        self.assertGreater(without_backlog := estimate_mib(), 3 * 300 * 20 * 2000 >> 20)
        with RawClient(node.port, deadline_s=60) as publisher:
            for _ in range(200):
                publisher.publish_acked("all", b"x")
        self.assertGreater(estimate_mib() - without_backlog, 80 * 300 * 200 >> 20)

    def test_the_advised_memory_is_enough_for_a_node_that_is_far_above_its_budget(self):
        def set_budget(size):
            with open(node.config_path, encoding="utf-8") as file:
                config = json.load(file)
            with open(node.config_path, "w", encoding="utf-8") as file:
                json.dump({**config, "node": {**config["node"], "memory": size}}, file)
            self.expect(run_ternctl(node, "config", "reload"), 0, "node.memory")

        node = self.start({"cluster.shards": 1})
        with RawClient(node.port, deadline_s=60) as publisher:
            for number in range(100):
                publisher.publish_acked(f"large/{number}", b"x" * 500000, retain=True)
        restart(node, 2)
        set_budget(budget := 16 << 20)
        self.expect(refusal := run_ternctl(node, "cluster", "split"), 1, "has 0 MiB to spare")
        set_budget(budget + (int(re.search(r"raise its node.memory by (\d+) MiB", refusal.stderr)[1]) << 20))
        self.expect(run_ternctl(node, "cluster", "split"), 0, "would split 1 shard into 2")

    def test_a_cluster_refuses_until_it_is_ready_and_then_grows(self):
        with Cluster(3, {"cluster.shards": 4, "node.workers": 2}) as nodes:
            self.fill(nodes[0])
            wait_for(lambda: all(node.metric("ternmq_formats") >= 13 for node in nodes), "format 13", 60, 0.1)
            self.expect(run_ternctl(nodes[0], "cluster", "split", "--yes"), 1, "set it to 8 on every node")
            restart(nodes[0], 8)
            restart(nodes[1], 12)
            nodes[1].await_lines("cluster.shards is ignored")
            self.expect(run_ternctl(nodes[0], "cluster", "split", "--yes"), 1, "8 on tern-0, 12 on tern-1, 4 on tern-2")
            restart(nodes[1], 8)
            nodes[2].stop()
            wait_for(lambda: "is not up" in run_ternctl(nodes[0], "cluster", "split", "--yes").stderr, "a refusal", 30, 0.1)
            nodes[2].settings["cluster.shards"] = 8
            nodes[2].start_again().await_ready(60)
            self.assertEqual({node.metric("ternmq_shards_target") for node in nodes}, {4})

            wait_for(lambda: run_ternctl(nodes[1], "cluster", "split", "--yes").returncode == 0, "the split", 30, 0.1)
            self.expect(run_ternctl(nodes[1], "cluster", "split", "--yes"), 1, "a split is in progress")
            self.assertIn("splitting", [row["split"] for row in list_shards(nodes[1])])
            await_shards(nodes, 8)
            wait_for(lambda: are_leaders_spread(nodes, 8), "spread leaders", 60, 0.1)
            newcomer = nodes.join()
            wait_for(lambda: any(copy["node"] == newcomer.settings["node.name"] and copy["votes"]
                                 for row in list_shards(newcomer) for copy in row["copies"]), "a replica to move", 60, 0.1)
            self.check(newcomer)

    def test_a_node_is_recovered_when_a_shard_has_split(self):
        self.recover_during_split(lambda nodes: nodes[0].metric("ternmq_shards") > 4)

    def test_a_node_is_recovered_while_a_shard_is_frozen(self):
        self.recover_during_split(lambda nodes: sum(node.log().count("splitting a shard") for node in nodes) >= 2)

    def recover_during_split(self, is_due):
        with Cluster(3, {"cluster.shards": 4}) as nodes:
            self.fill(nodes[0])
            for node in nodes:
                restart(node, 8)
            wait_for(lambda: run_ternctl(nodes[0], "cluster", "split", "--yes").returncode == 0, "the split", 30, 0.1)
            wait_for(lambda: is_due(nodes), "the moment to kill", 60, 0.005)
            for node in nodes:
                node.kill()
            self.expect(force_new_cluster(nodes[0].data_dir, CONFIRM), 0, f"durable sessions: {DEVICES}")
            nodes[0].start_again().await_ready(60)
            await_shards(nodes[:1], 8)
            self.check(nodes[0])

    def test_backups_during_a_split_have_each_session_once(self):
        node = self.start({"cluster.shards": 8})
        self.fill(node)
        restart(node, 16)
        path = os.path.join(node.folder, "backup")
        self.split(node)
        while node.metric("ternmq_shards") < 16:
            done = run_ternctl(node, "backup", "-")
            sessions = [line["session"]["client_id"] for line in map(json.loads, done.stdout.splitlines()) if "session" in line]
            self.assertEqual(sorted(sessions), sorted(f"dev{number}" for number in range(DEVICES)), done.stderr)
            with open(path, "w") as file:
                file.write(done.stdout)
        with BrokerProcess({"cluster.shards": 2}) as restored:
            self.expect(run_ternctl(restored, "restore", path), 0, "")
            self.check(restored)

    def test_an_export_continues_in_the_children_of_its_shard(self):
        node = self.start({"cluster.shards": 1})
        self.fill(node, 400)
        restart(node, 2)
        first = ask(node, "GET", "/export/shards/0?shards=1")[1]
        self.assertTrue(first["next"])
        self.split(node)
        await_shards([node], 2)
        names = [row["session"]["client_id"] for row in first["sessions"]]
        self.assertEqual(ask(node, "GET", f"/export/shards/0?shards=1&cursor={first['next']}")[1]["children"], [1])
        for shard in (0, 1):
            cursor = first["next"]
            while cursor:
                page = ask(node, "GET", f"/export/shards/{shard}?shards=2&cursor={cursor}")[1]
                names += [row["session"]["client_id"] for row in page["sessions"]]
                cursor = page["next"]
        self.assertEqual(sorted(names), sorted(f"dev{number}" for number in range(400)))


if __name__ == "__main__":
    main()
