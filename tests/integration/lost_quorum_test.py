"""A lost quorum: what the operator is told, the admin port during a start, and ternmq --force-new-cluster."""

import hashlib
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import tempfile

from harness import SLOWNESS, OwnBrokerTest, broker_program, main, ternmq_only, wait_for
from members_test import LONG, Meter, await_keepers, members
from raw_client import RawClient, connect_packet
from support.admin_port import ask
from support.cluster import Cluster, cluster_settings, leading

TERNCTL = os.environ.get("TERNCTL", os.path.join(os.path.dirname(broker_program()), "ternctl"))
SMALL = {"cluster.shards": 4}
DATA_DIRECTORY = 3
CONFIRM = "--accept-data-loss"


def run_program(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=60 * SLOWNESS)


def run_ternctl(node, *arguments):
    return run_program(TERNCTL, "--endpoint", f"127.0.0.1:{node.admin_port}", *arguments)


def force_new_cluster(data_dir, *flags):
    return run_program(broker_program(), "--set", f"node.data_dir={data_dir}", "--force-new-cluster", *flags)


def hash_files(folder):
    return {str(path.relative_to(folder)): hashlib.sha1(path.read_bytes()).hexdigest()
            for path in pathlib.Path(folder).rglob("*") if path.is_file() and path.name != "LOCK"}


def await_reason(node, words):
    """Returns the reason of /readyz once it has these words."""
    def read_reason():
        try:
            reason = json.loads(node.get("/readyz")[1]).get("reason", "")
        except OSError:
            return None
        return reason if words in reason else None

    return wait_for(read_reason, f"/readyz to say '{words}'", 30, 0.05)


def is_replicated(node):
    status, answer, _ = ask(node, "GET", "/cluster/shards")
    return status == 200 and all(shard["leader"] and not copy["behind"] for shard in answer["shards"] for copy in shard["copies"])


def get_name(node):
    return node.settings["node.name"]


@ternmq_only
class LostQuorum(OwnBrokerTest):
    def assert_done(self, done, code, *words):
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        for word in words:
            self.assertIn(word, done.stdout + done.stderr)

    def assert_fenced(self, node):
        self.assertEqual(node.wait_exit(60), DATA_DIRECTORY, node.log_tail())
        self.assertIn("is fenced: its cluster was replaced", node.log_tail())

    def assert_reports_lost_quorum(self, survivor, dead):
        names = sorted(map(get_name, dead))
        problem = f"quorum is lost: node {get_name(survivor)} reaches 1 of 3 voters and needs 2; unreachable: {', '.join(names)}"
        await_reason(survivor, problem)
        survivor.await_lines(problem)
        self.assertEqual({name: (one["state"], one["leads"]) for name, one in members(survivor).items()},
                         {get_name(survivor): ("up", False), **dict.fromkeys(names, ("down", False))})
        status = ask(survivor, "GET", "/cluster/status")[1]
        self.assertIn(problem, status["quorum_problem"])
        self.assertEqual([(one["node"], one["leads"]) for one in status["nodes"] if one["state"] == "up"],
                         [(get_name(survivor), False)])
        self.assert_done(run_ternctl(survivor, "cluster", "members"), 0, problem, "runbooks.md#ternmqquorumlost")
        self.assertNotIn("force-new-cluster", survivor.log(), "the node cannot know that it is not merely cut off")
        self.assert_done(run_ternctl(survivor, "cluster", "leave", names[0]), 1, problem)
        self.assert_done(run_ternctl(survivor, "health"), 1, problem)
        self.assert_done(run_ternctl(survivor, "explain", "--client", "c"), 1, "Client c (state unknown)")
        self.assertEqual([survivor.metric("ternmq_nodes", state=state) for state in ("up", "down")], [1, 2])
        self.assertEqual([survivor.metric("ternmq_peer_reachable", peer=name) for name in names], [0, 0])
        self.assertEqual(survivor.metric("ternmq_quorum_lost"), 1)
        self.assertEqual(survivor.metric("ternmq_under_replicated_shards"), SMALL["cluster.shards"])
        return problem

    def test_it_is_reported_and_ends_when_a_node_returns(self):
        with Cluster(3, SMALL) as nodes:
            survivor = wait_for(lambda: leading(nodes), "a store leader", 30)
            replaced, returning = dead = [node for node in nodes if node is not survivor]
            await_keepers(survivor, list(map(get_name, nodes)))
            self.assertEqual((survivor.metric("ternmq_quorum_lost"), survivor.metric("ternmq_starting")), (0, 0))
            for node in dead:
                node.kill()
            problem = self.assert_reports_lost_quorum(survivor, dead)

            shutil.rmtree(replaced.data_dir)
            await_reason(replaced.start_again(), "cannot join: " + problem)
            returning.start_again()
            for node in nodes:
                node.await_ready(60)
            survivor.await_lines("quorum is restored")
            self.assertEqual(ask(survivor, "GET", "/cluster/members")[1]["quorum_problem"], "")
            for node in nodes:
                self.assertNotIn("upgrade", node.log())

    def test_a_connect_that_is_never_read_is_not_blamed_on_the_client(self):
        with Cluster(2, {**SMALL, "mqtt.connect_timeout": "1s"}) as nodes:
            nodes[1].kill()
            await_reason(nodes[0], "quorum is lost")
            with RawClient(nodes[0].port, connect=False) as client:
                client.send(connect_packet("early"))
                nodes[0].await_lines("reads from no client without a serving lease")

    def test_a_follower_becomes_a_new_cluster_and_the_old_majority_is_fenced(self):
        with Cluster(3, SMALL) as nodes:
            leader = wait_for(lambda: leading(nodes), "a store leader", 30)
            survivor, other = (node for node in nodes if node is not leader)
            meter = Meter(leader)
            device = RawClient(leader.port, client_id="device", will={"topic": "will", "payload": b"gone", "qos": 1})
            with RawClient(leader.port, client_id="watcher", props=LONG) as watcher:
                watcher.subscribe("will", qos=1)
            # From here on the survivor is part of every quorum.
            other.kill()
            meter.publish(leader)
            wait_for(lambda: ask(leader, "POST", "/roles", {"name": "operators"})[0] in (200, 409), "a role", 30, 0.2)
            with RawClient(leader.port) as client:
                client.publish_acked("kept", b"value", retain=True)
            leader.kill()
            device.close()
            self.assert_done(force_new_cluster(survivor.data_dir, CONFIRM), DATA_DIRECTORY, "in use by another ternmq")

            survivor.kill()
            await_reason(survivor.start_again(), "starting: waiting for quorum: quorum is lost")
            for name, value in (("starting", 1), ("quorum_lost", 1), ("lease_remaining_seconds", 0)):
                self.assertEqual(survivor.metric(f"ternmq_{name}"), value, name)
            survivor.kill()

            original = hash_files(survivor.data_dir)
            self.assert_done(force_new_cluster(survivor.data_dir), 0, "queued messages: 20", "retained messages: 1",
                             "shards: 4 of 4", "Lost, or possibly lost", "Nothing was changed", CONFIRM)
            self.assertEqual(hash_files(survivor.data_dir), original)
            self.check_failed_recovery(survivor.data_dir, original)
            self.assert_done(force_new_cluster(survivor.data_dir, CONFIRM), 0, "only member of the new cluster")
            kept, = pathlib.Path(survivor.data_dir).glob("before-recovery-*")
            self.assertEqual(hash_files(kept), original)

            # As after a crash between the last two moves of the swap.
            os.rename(pathlib.Path(survivor.data_dir, "IDENTITY"), kept / "new/IDENTITY")
            kept.rename(kept.with_name("recovery.commit"))
            survivor.start_again().await_ready(60).await_lines("finished an interrupted")
            with RawClient(survivor.port, client_id="watcher", clean=False, props=LONG) as watcher:
                watcher.expect_publish("gone")
                watcher.subscribe("kept")
                watcher.expect_publish("value")
            self.assertEqual(ask(survivor, "GET", "/roles/operators")[0], 200)
            meter.publish(survivor)

            for node in (leader, other):
                node.start_again()
            for node in (leader, other):
                self.assert_fenced(node)
                shutil.rmtree(node.data_dir)
                node.start_again()
            await_keepers(survivor, list(map(get_name, nodes)))
            meter.publish(other.await_ready(60))
            survivor.stop(deadline_s=30)
            meter.read(leader.await_ready(60))
            self.assertEqual(hash_files(kept), original)

    def check_failed_recovery(self, data_dir, original):
        """No file can grow to the size of a journal segment."""
        done = run_program("prlimit", "--fsize=500000", broker_program(), "--set", f"node.data_dir={data_dir}",
                           "--force-new-cluster", CONFIRM)
        self.assert_done(done, DATA_DIRECTORY, "The original data is unchanged")
        self.assertEqual(hash_files(data_dir), original)

    def test_members_that_still_serve_are_fenced(self):
        with Cluster(3, {**SMALL, "cluster.store_leaders": 2}) as nodes:
            meters = [Meter(nodes[0]) for _ in range(4)]
            for meter in meters:
                meter.publish(nodes[0], 3)
            topics = [f"kept/{number}" for number in range(10, 30)]  # in several shards
            with RawClient(nodes[0].port) as client:
                for topic in topics:
                    client.publish_acked(topic, b"value", retain=True)
            wait_for(lambda: is_replicated(nodes[0]), "every replica to have everything", 30, 0.1)
            nodes[2].stop(deadline_s=30)
            self.assert_done(force_new_cluster(nodes[2].data_dir, CONFIRM), 0, "queued messages: 12")
            nodes[2].start_again().await_ready(60)
            self.assert_fenced(nodes[0])
            self.assert_fenced(nodes[1])
            for meter in meters:
                meter.publish(nodes[2], 3)
                meter.read(nodes[2])
            with RawClient(nodes[2].port) as client:
                for topic in topics:
                    client.subscribe(topic)
                    client.expect_publish("value", topic=topic)

    def test_shared_and_chunked_bodies_are_recovered_from_the_log(self):
        payloads = {"large": random.Random(1).randbytes(2_500_000), "wide": random.Random(2).randbytes(50_000)}
        names = [f"device-{number}" for number in range(12)]
        with Cluster(3, {**SMALL, "mqtt.max_packet_size": "4MiB"}) as nodes:
            for name in names:
                with RawClient(nodes[0].port, client_id=name, props=LONG) as client:
                    client.subscribe("firmware/#", qos=1)
            with RawClient(nodes[0].port) as client:
                for topic, payload in payloads.items():
                    client.publish_acked("firmware/" + topic, payload, retain=topic == "large")
            wait_for(lambda: is_replicated(nodes[0]), "every replica to have everything", 30, 0.1)
            for node in nodes:
                node.kill()
            survivor = nodes[2]
            self.assert_done(force_new_cluster(survivor.data_dir, CONFIRM), 0, "queued messages: 24", "retained messages: 1")
            survivor.start_again().await_ready(60)
            for name in names:
                with RawClient(survivor.port, client_id=name, clean=False, props=LONG) as client:
                    for payload in payloads.values():
                        client.expect_publish(payload)
            with RawClient(survivor.port) as client:
                client.subscribe("firmware/large")
                client.expect_publish(payloads["large"])

    def test_shards_without_a_replica_on_the_survivor_are_named_and_start_empty(self):
        names = [f"device-{number}" for number in range(24)]
        with Cluster(3, {**SMALL, "cluster.store_leaders": 4, "cluster.replication_factor": 1}) as nodes:
            def list_hosts():
                shards = ask(nodes[0], "GET", "/cluster/shards")[1]["shards"]
                return [[copy["node"] for copy in shard["copies"]] for shard in shards]

            wait_for(lambda: is_replicated(nodes[0]) and all(len(hosts) == 1 for hosts in list_hosts()) and
                     len({hosts[0] for hosts in list_hosts()}) == 3, "one replica of each shard, on all nodes", 60, 0.1)
            survivor = nodes[2]
            lost = [str(number) for number, hosts in enumerate(list_hosts()) if hosts != [get_name(survivor)]]
            for name in names:
                with RawClient(nodes[0].port, client_id=name, props=LONG) as client:
                    client.subscribe("news", qos=1)
            for node in nodes:
                node.kill()
            done = force_new_cluster(survivor.data_dir, CONFIRM)
            self.assert_done(done, 0)
            named = re.findall(r"\d+", " ".join(re.findall(r"(?:start empty|far behind): (.*)", done.stdout)))
            self.assertEqual(sorted(named), lost, done.stdout)
            survivor.start_again().await_ready(60)
            present = 0
            for name in names:
                with RawClient(survivor.port, client_id=name, clean=False, props=LONG) as client:
                    present += client.connack.session_present
                    client.subscribe(name, qos=1)
                    client.publish(name, b"again", qos=0)
                    client.expect_publish(b"again")
            self.assertIn(f"durable sessions: {present}\n", done.stdout)
            self.assertTrue(0 < present < len(names), present)

    def test_wrong_uses_change_nothing(self):
        self.assert_done(run_program(broker_program(), CONFIRM), 2, "--force-new-cluster")
        node = self.start()
        node.stop()
        self.assert_done(force_new_cluster(node.data_dir, "--check"), 2, "--check")
        self.assert_done(force_new_cluster(node.data_dir + "-typo", CONFIRM), DATA_DIRECTORY, "holds no data")
        self.assertFalse(os.path.exists(node.data_dir + "-typo"))
        original = hash_files(node.data_dir)
        self.assert_done(force_new_cluster(node.data_dir, CONFIRM), DATA_DIRECTORY, "standalone node")
        self.assertEqual(hash_files(node.data_dir), original)

    def test_the_admin_port_answers_during_the_bootstrap(self):
        token = "0123456789abcdef0123456789abcdef"
        tokens = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tokens")
        tokens.write_text(token + "\n")
        node = self.start({**cluster_settings(3)[0], "admin.token_file": str(tokens)}, ready=False)
        await_reason(node, "starting: waiting for seeds")
        self.assertEqual([node.get(path)[0] for path in ("/livez", "/readyz", "/")], [200, 503, 200])
        self.assertEqual(node.metric("ternmq_starting"), 1)
        self.assertEqual(ask(node, "GET", "/cluster/members")[0], 401)
        status, answer, _ = ask(node, "GET", "/cluster/members", token=token)
        self.assertEqual(status, 503)
        self.assertIn("the node is starting: waiting for seeds", answer["message"])
        node.stop()


if __name__ == "__main__":
    main()
