#!/usr/bin/python3
"""Adds the fixtures of a release, or of a new stored format, to tests/compat.

  releases/NAME/LAYOUT.tar.xz  the data directories of killed nodes, and manifest.json with their settings
  releases/NAME/backup.tar.xz  backup.jsonl from `ternctl backup`, and manifest.json
  killed/NAME/LAYOUT.tar.xz    the data directories of nodes that were killed under load
  interface.txt                gains the new keys, flags, routes, JSON fields, metrics, chart values and alerts
"""

import argparse
import contextlib
import json
import pathlib
import shutil
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent), str(HERE.parent / "integration")]

from contents import DEADLINE_S, SETTINGS, WRITER_SETTINGS, Writer, await_leaders, make_bridge  # noqa: E402
from interface import list_interface, read_output  # noqa: E402
from queue_contents import QueueContents  # noqa: E402
from sink_contents import SinkContents, make_sinks  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.broker_process import BrokerProcess, free_port, wait_for  # noqa: E402
from support.http_service import HttpService  # noqa: E402
from tenant_contents import TenantContents  # noqa: E402
from under_load import Load  # noqa: E402

LAYOUTS = {"one-node": 1, "three-nodes": 3}
# The data directories record these. No other test uses them, and they are outside the range of free_port().
PEER_ADDRESSES = [f"127.1.0.{number}:17883" for number in (1, 2, 3)]


def make_settings(count):
    if count == 1:
        return [{**SETTINGS, "node.name": "tern-0"}]
    return [{**SETTINGS, "node.name": f"tern-{number}", "cluster.listen": address, "cluster.advertise": address,
             "cluster.seeds": PEER_ADDRESSES, "cluster.expect": count}
            for number, address in enumerate(PEER_ADDRESSES)]


def make_writer_settings(stage, service):
    return {**WRITER_SETTINGS, "bridges": [make_bridge(stage, free_port())], **make_sinks(service, [stage])}


@contextlib.contextmanager
def run_nodes(ternmq, folder, settings, checkpoint_interval, extra_settings=()):
    """Ends with kill -9, because a clean stop writes a checkpoint."""
    with contextlib.ExitStack() as stack:
        shared = {"storage.checkpoint_interval": checkpoint_interval, **dict(extra_settings)}
        nodes = [BrokerProcess({**own, **shared}, program=ternmq, data_dir=str(folder / own["node.name"])) for own in settings]
        for node in nodes:
            stack.callback(node.cleanup)
            node.start(ready=False)
        for node in nodes:
            node.await_ready(DEADLINE_S)
        if len(nodes) > 1:
            await_leaders(nodes, int(nodes[0].metric("ternmq_shards")))
        yield nodes


def await_replication(nodes):
    def is_replicated():
        return all(copy["behind"] == 0 for shard in ask(nodes[0], "GET", "/cluster/shards")[1]["shards"]
                   for copy in shard["copies"])

    wait_for(is_replicated, "every replica to have every entry", DEADLINE_S)


def count_checkpoints(node):
    return node.metric("ternmq_checkpoints_total", result="done")


def write_archive(folder, manifest, path):
    def remove_owner(entry):
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return entry

    (folder / "manifest.json").write_text(json.dumps(manifest, indent=2) + "\n")
    with tarfile.open(path, "w:xz") as archive:
        for child in sorted(folder.iterdir()):
            archive.add(child, child.name, filter=remove_owner)


def write_stage(writer, nodes, stage, service):
    QueueContents(nodes).write_stage(f"{stage}-queue")
    return {**writer.write_stage(stage), "queue": f"{stage}-queue",
            "streams": SinkContents(nodes).write_stage(f"{stage}-stream"),
            "sink": SinkContents(nodes).write_sink(stage, service),
            "tenants": TenantContents(nodes).write_stage(f"{stage}-tenant")}


def split_shards(nodes, settings):
    for node, own in zip(nodes, settings):
        node.stop()
        node.settings["cluster.shards"] = own["cluster.shards"] = 32
        node.start_again().await_ready(DEADLINE_S)
    wait_for(lambda: ask(nodes[0], "POST", "/cluster/split", {"confirm": True})[0] == 200, "the split to begin", DEADLINE_S)
    wait_for(lambda: all(node.metric("ternmq_shards") == 32 for node in nodes), "32 shards", DEADLINE_S)


def write_layout(name, ternmq, ternctl, scratch, output, service):
    """`service` is the HTTP service that the sinks write to."""
    folder = scratch / name
    manifest = {"nodes": make_settings(LAYOUTS[name])}
    with run_nodes(ternmq, folder, manifest["nodes"], "1s", make_writer_settings("tables", service)) as nodes:
        writer = Writer(nodes)
        manifest["tables"] = write_stage(writer, nodes, "tables", service)
        split_shards(nodes, manifest["nodes"])
        await_replication(nodes)
        wait_for(lambda: all(count_checkpoints(node) and not node.metric("ternmq_log_bytes") for node in nodes),
                 "a checkpoint of everything", DEADLINE_S)
    with run_nodes(ternmq, folder, manifest["nodes"], "1d", make_writer_settings("journal", service)) as nodes:
        before = list(map(count_checkpoints, nodes))
        writer = Writer(nodes)
        manifest["journal"] = write_stage(writer, nodes, "journal", service)
        await_replication(nodes)
        if len(nodes) == 1:
            (scratch / "backup").mkdir()
            read_output(ternctl, "--endpoint", f"127.0.0.1:{nodes[0].admin_port}", "backup", scratch / "backup/backup.jsonl",
                        "--history")
            write_archive(scratch / "backup", manifest, output / "backup.tar.xz")
        if before != list(map(count_checkpoints, nodes)):
            sys.exit(f"{name}: a checkpoint ran during the second stage, so its data is not only in the journal")
    write_archive(folder, manifest, output / f"{name}.tar.xz")


def write_killed(name, ternmq, scratch, output):
    for attempt in range(20):
        folder = scratch / f"{name}-{attempt}"
        settings = make_settings(LAYOUTS[name])
        with run_nodes(ternmq, folder, settings, "1s") as nodes:
            received = Load(nodes).run_and_kill()
        if received:
            return write_archive(folder, {"nodes": settings, "received": received}, output / f"{name}.tar.xz")
    sys.exit(f"{name}: no kill came while a QoS 2 message was partly sent")


@contextlib.contextmanager
def write_folder(path):
    """Yields a scratch folder, and one that is copied to `path` if all goes well."""
    if path.exists():
        sys.exit(f"{path} exists, and the fixtures of a release never change; choose another --name")
    with tempfile.TemporaryDirectory() as scratch:
        output = pathlib.Path(scratch, "output")
        output.mkdir()
        yield pathlib.Path(scratch), output
        shutil.copytree(output, path)
    print(f"wrote {path}")


def extend_interface(names):
    path = HERE / "interface.txt"
    path.write_text("".join(f"{line}\n" for line in sorted({*path.read_text().splitlines(), *names})))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("ternmq", type=pathlib.Path, help="the broker; its ternctl is beside it")
    parser.add_argument("--name", help="such as 0.9.0-format13, for a build that is no release (default: its version)")
    parser.add_argument("--source", type=pathlib.Path, default=HERE.parents[1], metavar="CHECKOUT",
                        help="the broker's source, for the Helm chart (default: this checkout)")
    options = parser.parse_args()
    ternmq, ternctl = str(options.ternmq.resolve()), str(options.ternmq.resolve().with_name("ternctl"))
    name = options.name or read_output(ternmq, "--version").split()[1]
    with write_folder(HERE / "releases" / name) as release, write_folder(HERE / "killed" / name) as killed:
        for layout in LAYOUTS:
            with HttpService() as service:
                write_layout(layout, ternmq, ternctl, *release, service)
            write_killed(layout, ternmq, *killed)
        extend_interface(list_interface(ternmq, ternctl, options.source))


if __name__ == "__main__":
    main()
