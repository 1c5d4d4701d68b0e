"""Every release in releases/ stays usable: what it stored opens whole, and the names that it offered still exist.

Each archive there and in killed/ becomes one test class, such as Release_0_1_0_one_node.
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
from queue_contents import QueueContents  # noqa: E402
from sink_contents import SinkContents, make_sinks  # noqa: E402
from support.broker_process import wait_for  # noqa: E402
from support.formats import read_newest_format  # noqa: E402
from support.http_service import HttpService  # noqa: E402
from tenant_contents import TenantContents  # noqa: E402
from under_load import LoadChecker  # noqa: E402

TOP = HERE.parents[1]
TERNCTL = os.environ.get("TERNCTL", str(TOP / "build/release/bin/ternctl"))
OLDEST_WRITTEN_FORMAT = 12


class Fixture:
    release = None  # its folder
    layout = None  # the name of its archive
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

    def await_upgrade(self, nodes):
        """Every cluster changes to the newest format, and to one leader per shard."""
        newest = read_newest_format(broker_program())
        wait_for(lambda: all(node.metric("ternmq_formats") == newest for node in nodes), f"format {newest}", DEADLINE_S)
        nodes[0].await_lines(f"cluster format in use format={newest}")
        await_leaders(nodes, nodes[0].settings.get("cluster.shards", 16))


class Release(Fixture):
    def setUp(self):
        super().setUp()
        self.unpack(self.layout)
        # Releases before 0.8.0 have no streams, sinks or tenants.
        self.stream_stages = [stage for stage in STAGES if "streams" in self.manifest[stage]]
        if self.stream_stages:
            self.service = self.enterContext(HttpService())
            self.extra_settings = make_sinks(self.service, STAGES)

    def check(self, nodes, restored=False):
        sessions = [name for stage in self.stream_stages
                    for name in (f"{stage}-stream-reader", f"$tenant/{stage}-tenant/reader", f"$tenant/{stage}-tenant/writer")]
        topics = [f"$tenant/{stage}-tenant/status" for stage in self.stream_stages]
        charged = {f"charged-{stage}-tenant": self.manifest[stage]["tenants"]["global_copies"]
                   for stage in self.stream_stages if self.manifest[stage].get("tenants")}
        Checker(self, nodes).check_all(self.manifest, restored, [*sessions, *charged], topics)
        for name, expected in charged.items():
            if not restored:  # A restored session's messages are charged to nobody.
                TenantContents(nodes).check_global_copies(name, expected)
        for stage in self.stream_stages:
            SinkContents(nodes).check(self, f"{stage}-stream", self.manifest[stage]["streams"], has_new_id=restored)
            SinkContents(nodes).check_sink(self, stage, self.manifest[stage]["sink"], self.service)
            TenantContents(nodes).check(self, f"{stage}-tenant")
            if "queue" in self.manifest[stage]:
                QueueContents(nodes).check(self, self.manifest[stage]["queue"])


class OneNodeCases(Release):
    def test_opens_whole(self):
        self.check(self.start_nodes())

    def test_is_whole_after_this_version_has_rewritten_it(self):
        self.start_nodes()[0].stop(deadline_s=DEADLINE_S)
        self.check(self.start_nodes())


class ClusterCases(Release):
    def test_opens_whole(self):
        nodes = self.start_nodes()
        self.await_upgrade(nodes)
        self.check(nodes)
        self.assertEqual([node.metric("ternmq_replicas_differ_total") for node in nodes], [0, 0, 0])


class BackupCases(Release):
    def test_restores_whole(self):
        node = self.start(SETTINGS | self.extra_settings)
        run([TERNCTL, "--endpoint", f"127.0.0.1:{node.admin_port}", "restore", str(self.folder / "backup.jsonl")], DEADLINE_S)
        self.check([node], restored=True)


class KilledCases(Fixture):
    def test_interrupted_messages_and_wills_arrive_once(self):
        self.unpack(self.layout)
        nodes = self.start_nodes()
        if len(nodes) > 1:
            self.await_upgrade(nodes)
        LoadChecker(self, nodes).check_all(self.manifest["received"])
        self.assertFalse([node for node in nodes if node.metric("ternmq_replicas_differ_total")])


class Conversion(Fixture, OwnBrokerTest):
    def test_format_5_keeps_a_copy_that_opens_whole(self):
        self.check_copy("0.1.0", "three-nodes-one-leader", 5)

    def test_format_11_keeps_a_copy_that_opens_whole(self):
        self.check_copy("0.7.7", "three-nodes-leader-per-shard", 11)

    def check_copy(self, version, layout, held_format):
        self.release = HERE / "killed" / version
        self.unpack(layout)
        self.extra_settings = {"cluster.formats": held_format}
        nodes = self.start_nodes()
        LoadChecker(self, nodes).check_all(self.manifest["received"])
        self.assertEqual([node.metric("ternmq_formats") for node in nodes], [OLDEST_WRITTEN_FORMAT] * 3)
        for node in nodes:
            self.assertIn("kept a copy of the data. If cluster.formats was set before", node.log())
            node.kill()
            data = pathlib.Path(node.data_dir)
            self.assertEqual((data / "UPGRADED-12").read_text(), "", "no later start may replace the copy")
            (data.rename(data.with_suffix(".converted")) / "before-upgrade").rename(data)
        for node in nodes:
            node.start(ready=False)
        LoadChecker(self, [node.await_ready(DEADLINE_S) for node in nodes]).check_all(self.manifest["received"])


class Interface(OwnBrokerTest):
    def test_keys_flags_routes_fields_metrics_and_chart_values_still_exist(self):
        current = set(list_interface(broker_program(), TERNCTL, TOP))
        released = set((HERE / "interface.txt").read_text().splitlines())
        self.assertLessEqual({"config", "flag", "route", "response", "metric", "chart"}, {line.split()[0] for line in released})
        if missing := sorted(released - current):
            self.fail("\n".join(["a release has these, so they must stay:", *missing]))


def add_class(name, cases, **attributes):
    name = "".join(letter if letter.isalnum() else "_" for letter in name)
    globals()[name] = type(name, (cases, OwnBrokerTest), attributes)


for path in sorted(HERE.glob("releases/*/*.tar.xz")):
    layout = path.name.removesuffix(".tar.xz")
    cases = {"one-node": OneNodeCases, "backup": BackupCases}.get(layout, ClusterCases)
    add_class(f"Release_{path.parent.name}_{layout}", cases, release=path.parent, layout=layout)
for path in sorted(HERE.glob("killed/*/*.tar.xz")):
    layout = path.name.removesuffix(".tar.xz")
    add_class(f"Killed_{path.parent.name}_{layout}", KilledCases, release=path.parent, layout=layout)

if __name__ == "__main__":
    main()
