#!/usr/bin/python3
"""Writes the fixtures of a release to tests/compat/releases/VERSION. Run it once, when the release is made.

Usage: make_fixtures.py CHECKOUT [FOLDER]
  CHECKOUT  a checkout of the release, with ternmq and ternctl in build/release/bin
  FOLDER    instead of VERSION, for a new stored format under an unchanged version
       make_fixtures.py --killed TERNMQ
  writes data directories of nodes that were killed under load to tests/compat/killed/VERSION
       make_fixtures.py --streams TERNMQ
  writes data directories and a backup with streams, queues and sinks to tests/compat/streams/VERSION; ternctl is beside TERNMQ
       make_fixtures.py --tenants TERNMQ
  the same with tenants, to tests/compat/tenants/VERSION

  NAME.tar.xz    the data directory of each node, and manifest.json with their settings
  backup.tar.xz  backup.jsonl from `ternctl backup`, and manifest.json
  interface.txt  configuration keys, flags, routes, JSON fields, metrics, chart values and alerts
"""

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
from sink_contents import SinkContents, make_sinks  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.broker_process import BrokerProcess, free_port, wait_for  # noqa: E402
from support.http_service import HttpService  # noqa: E402
from tenant_contents import TenantContents  # noqa: E402
from under_load import Load  # noqa: E402

# name: (nodes, store leaders)
LAYOUTS = {"one-node": (1, 1), "three-nodes-one-leader": (3, 1), "three-nodes-three-leaders": (3, 3),
           "three-nodes-leader-per-shard": (3, 16)}
# The data directories record these. No other test uses them, and they are outside the range of free_port().
PEER_ADDRESSES = [f"127.1.0.{number}:17883" for number in (1, 2, 3)]


def make_settings(count, leaders):
    if count == 1:
        return [{**SETTINGS, "node.name": "tern-0"}]
    return [{**SETTINGS, "node.name": f"tern-{number}", "cluster.listen": address, "cluster.advertise": address,
             "cluster.seeds": PEER_ADDRESSES, "cluster.expect": count, "cluster.store_leaders": leaders}
            for number, address in enumerate(PEER_ADDRESSES)]


def read_version(ternmq):
    return read_output(ternmq, "--version").split()[1]


def has_leader_per_shard(ternmq):
    return tuple(map(int, read_version(ternmq).split("."))) >= (0, 5)


def make_writer_settings(stage, service):
    return {**WRITER_SETTINGS, "bridges": [make_bridge(stage, free_port())], **(make_sinks(service, [stage]) if service else {})}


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
            await_leaders(nodes, 16 if has_leader_per_shard(ternmq) else settings[0]["cluster.store_leaders"])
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


def write_layout(name, ternmq, ternctl, scratch, output, make_writer=Writer, service=None):
    """`service` is the HTTP service for the sinks of SinkContents."""
    def write_stage(writer, stage):
        return {**writer.write_stage(stage), **({"sink": writer.write_sink(stage, service)} if service else {})}

    folder = scratch / name
    manifest = {"nodes": make_settings(*LAYOUTS[name])}
    with run_nodes(ternmq, folder, manifest["nodes"], "1s", make_writer_settings("tables", service)) as nodes:
        writer = make_writer(nodes)
        manifest["tables"] = write_stage(writer, "tables")
        await_replication(nodes)
        wait_for(lambda: all(count_checkpoints(node) and not node.metric("ternmq_log_bytes") for node in nodes),
                 "a checkpoint of everything", DEADLINE_S)
    with run_nodes(ternmq, folder, manifest["nodes"], "1d", make_writer_settings("journal", service)) as nodes:
        before = list(map(count_checkpoints, nodes))
        writer = make_writer(nodes)
        manifest["journal"] = write_stage(writer, "journal")
        await_replication(nodes)
        if len(nodes) == 1:
            (scratch / "backup").mkdir()
            read_output(ternctl, "--endpoint", f"127.0.0.1:{nodes[0].admin_port}", "backup", scratch / "backup/backup.jsonl",
                        *(["--history"] if service else []))
            write_archive(scratch / "backup", manifest, output / "backup.tar.xz")
        if before != list(map(count_checkpoints, nodes)):
            sys.exit(f"{name}: a checkpoint ran during the second stage, so its data is not only in the journal")
    write_archive(folder, manifest, output / f"{name}.tar.xz")


def write_killed(name, ternmq, scratch, output):
    for attempt in range(20):
        folder = scratch / f"{name}-{attempt}"
        settings = make_settings(*LAYOUTS[name])
        with run_nodes(ternmq, folder, settings, "1s") as nodes:
            received = Load(nodes).run_and_kill()
        if received:
            return write_archive(folder, {"nodes": settings, "received": received}, output / f"{name}.tar.xz")
    sys.exit(f"{name}: no kill came while a QoS 2 message was partly sent")


@contextlib.contextmanager
def write_folder(path):
    """Yields a scratch folder, and one that is copied to `path` if all goes well."""
    if path.exists():
        sys.exit(f"{path} exists, and the fixtures of a release never change; give the new release its own version")
    with tempfile.TemporaryDirectory() as scratch:
        output = pathlib.Path(scratch, "output")
        output.mkdir()
        yield pathlib.Path(scratch), output
        shutil.copytree(output, path)
    print(f"wrote {path}")


def write_all_killed(ternmq):
    layouts = ["three-nodes-leader-per-shard"] if has_leader_per_shard(ternmq) else [
        "three-nodes-one-leader", "three-nodes-three-leaders"]
    with write_folder(HERE / "killed" / read_version(ternmq)) as (scratch, output):
        for name in ("one-node", *layouts):
            write_killed(name, ternmq, scratch, output)


def write_all_streams(ternmq):
    with write_folder(HERE / "streams" / read_version(ternmq)) as (scratch, output), HttpService() as service:
        for name in ("one-node", "three-nodes-leader-per-shard"):
            write_layout(name, str(ternmq), ternmq.with_name("ternctl"), scratch, output, SinkContents, service)


def write_all_tenants(ternmq):
    with write_folder(HERE / "tenants" / read_version(ternmq)) as (scratch, output):
        for name in ("one-node", "three-nodes-leader-per-shard"):
            write_layout(name, str(ternmq), ternmq.with_name("ternctl"), scratch, output, TenantContents)


def main():
    if len(sys.argv) == 3 and sys.argv[1] == "--tenants":
        return write_all_tenants(pathlib.Path(sys.argv[2]).resolve())
    if len(sys.argv) == 3 and sys.argv[1] == "--streams":
        return write_all_streams(pathlib.Path(sys.argv[2]).resolve())
    if len(sys.argv) == 3 and sys.argv[1] == "--killed":
        return write_all_killed(str(pathlib.Path(sys.argv[2]).resolve()))
    if len(sys.argv) not in (2, 3) or not pathlib.Path(sys.argv[1], "build/release/bin/ternctl").exists():
        sys.exit(__doc__)
    checkout = pathlib.Path(sys.argv[1]).resolve()
    ternmq, ternctl = (str(checkout / "build/release/bin" / name) for name in ("ternmq", "ternctl"))
    with write_folder(HERE / "releases" / (sys.argv[2] if len(sys.argv) == 3 else read_version(ternmq))) as (scratch, output):
        for name in LAYOUTS:
            write_layout(name, ternmq, ternctl, scratch, output)
        (output / "interface.txt").write_text("".join(f"{line}\n" for line in list_interface(ternmq, ternctl, checkout)))


if __name__ == "__main__":
    main()
