"""Every release in releases/ stays usable: what it stored opens whole, and the names that it offered still exist.

Each folder there becomes one test class, such as Release_0_1_0, and so does each archive in killed/ and folder in streams/
and tenants/.
"""

import json
import os
import pathlib
import socket
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

from harness import OwnBrokerTest, broker_program, free_port, main, run  # noqa: E402
from contents import DEADLINE_S, SETTINGS, STAGES, Checker, await_leaders  # noqa: E402
from interface import list_interface  # noqa: E402
from sink_contents import SinkContents, make_sinks  # noqa: E402
from support.http_service import HttpService  # noqa: E402
from tenant_contents import TenantContents  # noqa: E402
from under_load import LoadChecker  # noqa: E402

TOP = HERE.parents[1]
TERNCTL = os.environ.get("TERNCTL", str(TOP / "build/release/bin/ternctl"))


class Fixture:
    release = None  # its folder
    extra_settings = {}

    def unpack(self, name):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-compat-")))
        with tarfile.open(self.release / f"{name}.tar.xz") as archive:
            archive.extractall(self.folder)
        self.manifest = json.loads((self.folder / "manifest.json").read_text())

    def reserve_address(self, address):
        """Binds without listening: nodes dial their recorded peers first, and must not reach another program there."""
        host, port = address.split(":")
        holder = self.enterContext(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind((host, int(port)))

    def start_nodes(self, ready=True):
        """Starts the unpacked nodes on free ports; they find each other by their seeds."""
        all_settings = self.manifest["nodes"]
        seeds = [f"127.0.0.1:{free_port()}" for _ in all_settings]
        for settings, address in zip(all_settings, seeds):
            if "cluster.listen" in settings:
                self.reserve_address(settings["cluster.listen"])
                settings.update({"cluster.listen": address, "cluster.advertise": address, "cluster.seeds": seeds})
        nodes = []
        for settings in all_settings:
            settings.update(self.extra_settings)
            nodes.append(self.start(settings, ready=False, data_dir=str(self.folder / settings["node.name"])))
            self.addCleanup(nodes[-1].kill)
        return [node.await_ready(DEADLINE_S) if ready else node for node in nodes]

    def restore_backup(self):
        self.unpack("backup")
        node = self.start(SETTINGS | self.extra_settings)
        run([TERNCTL, "--endpoint", f"127.0.0.1:{node.admin_port}", "restore", str(self.folder / "backup.jsonl")], DEADLINE_S)
        return node


class ReleaseCases(Fixture):
    def check_cluster(self, name):
        self.unpack(name)
        nodes = self.start_nodes()
        await_leaders(nodes, 16)  # Every layout changes to one leader per shard.
        Checker(self, nodes).check_all(self.manifest)
        self.assertEqual([node.metric("ternmq_replicas_differ_total") for node in nodes], [0, 0, 0])

    def test_one_node_opens_whole(self):
        self.unpack("one-node")
        Checker(self, self.start_nodes()).check_all(self.manifest)

    def test_one_node_is_whole_after_this_version_has_rewritten_it(self):
        self.unpack("one-node")
        self.start_nodes()[0].stop(deadline_s=DEADLINE_S)
        Checker(self, self.start_nodes()).check_all(self.manifest)

    def test_three_nodes_with_one_store_leader_open_whole(self):
        self.check_cluster("three-nodes-one-leader")

    def test_three_nodes_with_three_store_leaders_open_whole(self):
        self.check_cluster("three-nodes-three-leaders")

    def test_the_backup_restores_whole(self):
        Checker(self, [self.restore_backup()]).check_all(self.manifest, restored=True)


class LeaderPerShardCases(ReleaseCases):
    def test_three_nodes_with_one_leader_per_shard_open_whole(self):
        self.check_cluster("three-nodes-leader-per-shard")


class KilledCases(Fixture):
    layout = None

    def test_interrupted_messages_and_wills_arrive_once(self):
        self.unpack(self.layout)
        nodes = self.start_nodes()
        if len(nodes) > 1:
            await_leaders(nodes, 16)
        LoadChecker(self, nodes).check_all(self.manifest["received"])
        self.assertFalse([node for node in nodes if node.metric("ternmq_replicas_differ_total")])


class FeatureCases(Fixture):
    def test_one_node_opens_whole(self):
        self.unpack("one-node")
        self.check(self.start_nodes())

    def test_three_nodes_open_whole(self):
        self.unpack("three-nodes-leader-per-shard")
        nodes = self.start_nodes()
        await_leaders(nodes, 16)
        self.check(nodes)

    def test_the_backup_restores_whole(self):
        self.check([self.restore_backup()], has_new_id=True)


class StreamCases(FeatureCases):
    def setUp(self):
        super().setUp()
        self.service = self.enterContext(HttpService())
        self.extra_settings = make_sinks(self.service, STAGES)

    def check(self, nodes, has_new_id=False):
        for stage in STAGES:
            SinkContents(nodes).check(self, stage, self.manifest[stage], has_new_id)
            SinkContents(nodes).check_sink(self, stage, self.manifest[stage]["sink"], self.service)


class TenantCases(FeatureCases):
    def check(self, nodes, has_new_id=False):
        for stage in STAGES:
            TenantContents(nodes).check(self, stage)


class Conversion(Fixture, OwnBrokerTest):
    release = HERE / "killed/0.1.0"

    def test_a_held_format_keeps_a_copy_that_opens_whole(self):
        self.unpack("three-nodes-one-leader")
        for settings in self.manifest["nodes"]:
            settings["cluster.formats"] = 5
        nodes = self.start_nodes()
        LoadChecker(self, nodes).check_all(self.manifest["received"])
        self.assertEqual([node.metric("ternmq_formats") for node in nodes], [11] * 3)
        for node in nodes:
            self.assertIn("kept a copy of the data from before the upgrade", node.log())
            node.kill()
            data = pathlib.Path(node.data_dir)
            self.assertEqual((data / "UPGRADED").read_text(), "", "no later start may replace the copy")
            (data.rename(data.with_suffix(".converted")) / "before-upgrade").rename(data)
        for node in nodes:
            node.start(ready=False)
        LoadChecker(self, [node.await_ready(DEADLINE_S) for node in nodes]).check_all(self.manifest["received"])


class Interface(OwnBrokerTest):
    def test_keys_flags_routes_fields_metrics_and_chart_values_still_exist(self):
        current = set(list_interface(broker_program(), TERNCTL, TOP))
        for release in sorted((HERE / "releases").iterdir()):
            with self.subTest(release.name):
                released = set((release / "interface.txt").read_text().splitlines())
                self.assertLessEqual({"config", "flag", "route", "response", "metric", "chart"},
                                     {line.split()[0] for line in released})
                if missing := sorted(released - current):
                    self.fail("\n".join([f"release {release.name} has these, so they must stay:", *missing]))


def add_class(name, cases, **attributes):
    name = "".join(letter if letter.isalnum() else "_" for letter in name)
    globals()[name] = type(name, (cases, OwnBrokerTest), attributes)


for folder in sorted((HERE / "releases").iterdir()):
    cases = LeaderPerShardCases if (folder / "three-nodes-leader-per-shard.tar.xz").exists() else ReleaseCases
    add_class(f"Release_{folder.name}", cases, release=folder)
for folder in sorted(HERE.glob("streams/*")):
    add_class(f"Streams_{folder.name}", StreamCases, release=folder)
for folder in sorted(HERE.glob("tenants/*")):
    add_class(f"Tenants_{folder.name}", TenantCases, release=folder)
for path in sorted(HERE.glob("killed/*/*.tar.xz")):
    layout = path.name.removesuffix(".tar.xz")
    add_class(f"Killed_{path.parent.name}_{layout}", KilledCases, release=path.parent, layout=layout)

if __name__ == "__main__":
    main()
