"""A cluster node whose data is stale or corrupt: exit code 3, or with cluster.auto_rejoin a new start with empty data."""

import contextlib
import glob
import os
import random
import shutil
import signal
import subprocess
import unittest

from data_directory_test import flip
from harness import main, ternmq_only, wait_for
from lost_quorum_test import await_reason, force_new_cluster, get_name, hash_files, is_replicated
from members_test import Meter, await_keepers, members
from raw_client import RawClient
from support.cluster import Cluster

SMALL = {"cluster.shards": 2, "storage.segment_bytes": "16MiB"}
AUTO = {**SMALL, "cluster.auto_rejoin": True}
DATA_DIRECTORY = 3


def save_copy(node):
    subprocess.run(["cp", "-a", "--sparse=always", node.data_dir, node.data_dir + "-copy"], check=True)


def restore_copy(node):
    node.kill()
    shutil.rmtree(node.data_dir)
    os.rename(node.data_dir + "-copy", node.data_dir)


def list_damaged_copies(node):
    return glob.glob(os.path.join(node.data_dir, "damaged-*"))


def roll_back_by_restarts(node):
    node.kill()
    save_copy(node)
    for _ in range(2):
        node.start_again().await_ready(60)
        node.kill()
    restore_copy(node)


def move_leaders_away(admin, node):
    name = get_name(node)
    wait_for(lambda: admin.post(f"/api/v1/cluster/members/{name}/drain")[0] == 200, f"the drain of {name}", 60, 0.2)
    wait_for(lambda: not node.metric("ternmq_store_leader") and not members(admin)[name].get("leads"),
             f"{name} to lead nothing", 60, 0.1)


def roll_back_within_one_boot(nodes, node, meter):
    """Leaves leaders that remember acknowledgements of entries which the copy lacks."""
    node.pause()
    save_copy(node)
    node.process.send_signal(signal.SIGCONT)
    await_keepers(nodes[0], list(map(get_name, nodes)))
    move_leaders_away(nodes[0], node)  # Its death then changes no leader.
    meter.publish(nodes[0])
    wait_for(lambda: is_replicated(nodes[0]), "all replicas to have the messages", 60, 0.1)
    restore_copy(node)


@ternmq_only
class DamagedData(unittest.TestCase):
    def assert_exits(self, node, *words):
        self.assertEqual(node.start_again().wait_exit(60), DATA_DIRECTORY, node.log_tail())
        error = [line for line in node.log().splitlines() if " ERROR " in line][-1]
        for word in words:
            self.assertIn(word, error)
        self.assertNotIn("force-new-cluster", node.log())

    def assert_rejoined(self, nodes, node, meter):
        """The node has kept its old data, and has new replicas that can stand in for another node's."""
        node.await_ready(90)
        (copy,) = list_damaged_copies(node)
        self.assertLessEqual({"CLUSTER", "IDENTITY", "tables"}, set(os.listdir(copy)))
        await_keepers(node, list(map(get_name, nodes)))
        nodes[0].kill()
        meter.read(node)

    def test_a_copy_that_is_restarts_old_is_refused_however_often_it_starts(self):
        with Cluster(3, SMALL) as nodes:
            old = nodes[2]
            roll_back_by_restarts(old)
            for _ in range(4):
                self.assert_exits(old, "data is stale", "rolled back", "move the contents")
            self.assertIn("WARNING: this node's data is stale", force_new_cluster(old.data_dir).stdout)
            # The advice works.
            os.rename(old.data_dir, old.data_dir + "-old")
            old.start_again().await_ready(60)

    def test_a_copy_does_not_elect_a_lagging_node_that_has_restarted(self):
        with Cluster(3, SMALL) as nodes:
            current, lagging, old = nodes
            old.kill()
            save_copy(old)
            old.start_again().await_ready(60)
            wait_for(lambda: is_replicated(current), "all replicas to be current", 60, 0.1)
            meter = Meter(current)
            lagging.stop()
            meter.publish(current)
            current.kill()
            restore_copy(old)
            lagging.start_again()
            self.assert_exits(old, "data is stale")
            current.start_again().await_ready(60)
            meter.read(current)

    def test_a_node_that_joined_later_learns_of_its_rollback_from_the_directory(self):
        with Cluster(2, SMALL) as nodes:
            old = nodes.join()
            await_keepers(old, list(map(get_name, nodes)))
            roll_back_by_restarts(old)
            self.assert_exits(old, "data is stale", "has registered boot 3")

    def test_a_copy_from_the_same_boot_is_refused_and_later_replaced(self):
        with Cluster(3, SMALL) as nodes:
            old, meter = nodes[2], Meter(nodes[0])
            roll_back_within_one_boot(nodes, old, meter)
            self.assert_exits(old, "data is stale", "lacks entries that it has acknowledged")
            old.settings.update(AUTO)
            self.assert_rejoined(nodes, old.start_again(), meter)

    def test_a_stale_node_rejoins_in_one_process(self):
        with Cluster(3, AUTO) as nodes:
            old, meter = nodes[2], Meter(nodes[0])
            roll_back_within_one_boot(nodes, old, meter)
            self.assert_rejoined(nodes, old.start_again(), meter)

    def test_corrupt_data_stays_until_the_others_have_a_quorum(self):
        with Cluster(3, AUTO) as nodes:
            _, away, corrupt = nodes
            meter = Meter(nodes[0])
            away.kill()
            meter.publish(nodes[0])
            corrupt.kill()
            for segment in glob.glob(os.path.join(corrupt.data_dir, "journal", "*.seg")):
                os.remove(segment)
            before = hash_files(corrupt.data_dir)
            await_reason(corrupt.start_again(), "waiting to replace damaged data: the other nodes have no quorum")
            corrupt.await_lines("the journal is missing")
            self.assertEqual(hash_files(corrupt.data_dir), before)
            away.start_again()
            self.assert_rejoined(nodes, corrupt, meter)

    def test_corruption_that_is_found_while_serving(self):
        with Cluster(3, {**AUTO, "cluster.shards": 1}) as nodes:
            meter, chance = Meter(nodes[0]), random.Random(1)
            meter.sent = [chance.randbytes(1500) for _ in range(300)]
            with RawClient(nodes[0].port, deadline_s=30) as client:
                for payload in meter.sent:
                    client.publish_acked(meter.topic, payload)
            wait_for(lambda: is_replicated(nodes[0]), "all replicas to have the messages", 60, 0.1)
            # After a restart they are in the tables only, and only the leader reads them.
            corrupt = nodes[2]
            corrupt.stop(deadline_s=30)
            corrupt.start_again().await_ready(60)
            for node in nodes[:2]:
                move_leaders_away(corrupt, node)
            wait_for(lambda: corrupt.metric("ternmq_store_leader"), "the node to lead", 60, 0.1)
            table = max(glob.glob(os.path.join(corrupt.data_dir, "tables", "*.sst")), key=os.path.getsize)
            flip(table, os.path.getsize(table) // 2)
            with contextlib.suppress(AssertionError, OSError):  # The connection ends with the process.
                meter.read(corrupt)
            wait_for(lambda: list_damaged_copies(corrupt), "the data to be moved aside", 60, 0.1)
            self.assertIn("cannot read queued messages", corrupt.await_ready(90).log())

    def test_copies_do_not_pile_up_and_an_interrupted_move_is_finished(self):
        with Cluster(3, AUTO) as nodes:
            node, meter = nodes[2], Meter(nodes[0])
            meter.publish(node)
            node.kill()
            with open(os.path.join(node.data_dir, "IDENTITY"), encoding="ascii") as file:
                disk = dict(line.split() for line in file)["directory"]
            earlier = [os.path.join(node.data_dir, "damaged-" + name) for name in "ab"]
            for folder in earlier:
                os.mkdir(folder)
            # As a kill in the middle of the move leaves it.
            for part in ("journal", "tables", "IDENTITY"):
                os.renames(os.path.join(node.data_dir, part), os.path.join(node.data_dir, "damaged-" + disk, part))
            self.assert_exits(node, "IDENTITY: is missing", "2 earlier copies")
            for folder in earlier:
                os.rmdir(folder)
            self.assert_rejoined(nodes, node.start_again(), meter)


if __name__ == "__main__":
    main()
