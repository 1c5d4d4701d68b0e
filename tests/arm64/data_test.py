"""What a node of one architecture stores or sends as a snapshot, a node of the other reads whole.

TERNMQ is the arm64 program and TERNMQ_AMD64 the other; tests/arm64/run sets both. The state is that of the compatibility
fixtures: half of it is checkpointed, and half is only in the journal.
"""

import os
import pathlib
import shutil
import sys
import tempfile

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "integration"), str(TESTS / "compat")]

from harness import OwnBrokerTest, free_port, main, wait_for  # noqa: E402
from contents import DEADLINE_S, SETTINGS, WRITER_SETTINGS, Checker, Writer, await_leaders, make_bridge  # noqa: E402
from make_fixtures import await_replication, count_checkpoints  # noqa: E402
from support.cluster import cluster_settings  # noqa: E402

ARM64, AMD64 = os.environ["TERNMQ"], os.environ["TERNMQ_AMD64"]


class MovingData(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-moving-")))
        self.manifest = {}

    def start_nodes(self, programs, settings):
        nodes = [self.start({**SETTINGS, **own, **settings}, ready=False, program=program,
                            data_dir=str(self.folder / own["node.name"]))
                 for program, own in zip(programs, self.node_settings, strict=True)]
        for node in nodes:
            self.addCleanup(node.kill)
            node.await_ready(DEADLINE_S)
        if len(nodes) > 1:
            await_leaders(nodes, 16)
        return nodes

    def write_stage(self, stage, programs):
        """Ends with kill -9. Returns the bytes of snapshots that the last node has received."""
        nodes = self.start_nodes(programs, {**WRITER_SETTINGS, "bridges": [make_bridge(stage, free_port())],
                                            "storage.checkpoint_interval": "1s" if stage == "tables" else "1d"})
        writer = Writer(nodes)
        self.manifest[stage] = writer.write_stage(stage)
        await_replication(nodes)
        if stage == "tables":
            wait_for(lambda: all(count_checkpoints(node) and not node.metric("ternmq_log_bytes") for node in nodes),
                     "a checkpoint of everything", DEADLINE_S)
        received = nodes[-1].metric("ternmq_snapshot_bytes_total", direction="in")
        for node in nodes:
            node.kill()
        return received

    def check_directory(self, first, second):
        self.node_settings = [{"node.name": "tern-0"}]
        self.write_stage("tables", [first])
        self.write_stage("journal", [second])
        Checker(self, self.start_nodes([first], {})).check_all(self.manifest)

    def check_snapshot(self, sender, receiver):
        self.node_settings = cluster_settings(3)
        self.write_stage("tables", [sender] * 3)
        shutil.rmtree(self.folder / "tern-2")
        self.assertGreater(self.write_stage("journal", [sender, sender, receiver]), 0, "no snapshot was sent")
        # The receiver leads a third of the shards, and so serves them from what it was sent.
        nodes = self.start_nodes([sender, sender, receiver], {})
        Checker(self, nodes).check_all(self.manifest)
        self.assertEqual([node.metric("ternmq_replicas_differ_total") for node in nodes], [0, 0, 0])

    def test_a_directory_moves_from_amd64_to_arm64_and_back(self):
        self.check_directory(AMD64, ARM64)

    def test_a_directory_moves_from_arm64_to_amd64_and_back(self):
        self.check_directory(ARM64, AMD64)

    def test_a_snapshot_goes_from_amd64_to_arm64(self):
        self.check_snapshot(AMD64, ARM64)

    def test_a_snapshot_goes_from_arm64_to_amd64(self):
        self.check_snapshot(ARM64, AMD64)


if __name__ == "__main__":
    main()
