"""Balanced clusters of the two programs, and ternbench runs against them."""

import contextlib
import dataclasses
import json
import subprocess
import time
from pathlib import Path
from typing import Any, Iterator

from tools.bench_limits.harness import Node, RunFailed, run_cluster

STABLE_S = 4


@dataclasses.dataclass(frozen=True)
class Program:
    path: Path
    settings: dict[str, Any]

    def accepts(self, setting: str) -> bool:
        return subprocess.run([self.path, "--check", "--set", setting], capture_output=True, check=False).returncode == 0

    def configure(self, settings: dict[str, Any]) -> "Program":
        return Program(self.path, {**self.settings, **settings})


@dataclasses.dataclass(frozen=True)
class Options:
    new: Program
    old: Program
    ternbench: Path
    seconds: float
    rounds: int
    sessions: int


def list_shards(node: Node) -> list[Any]:
    status, body = node.get("/api/v1/cluster/shards")
    return list(json.loads(body)["shards"]) if status == 200 else []


def await_balance(nodes: list[Node]) -> None:
    """Returns when every shard has a leader, and no leader or replica has moved for a while."""
    last, changed = None, time.monotonic()
    while time.monotonic() < changed + STABLE_S:
        layout = [(shard.get("leader"), sorted((copy["node"], copy.get("votes", False)) for copy in shard.get("copies", [])))
                  for shard in list_shards(nodes[0])]
        settled = layout and all(leader and all(votes for _, votes in copies) for leader, copies in layout)
        if layout != last or not settled:
            last, changed = layout, time.monotonic()
        time.sleep(0.25)


@contextlib.contextmanager
def run_balanced(program: Program, count: int) -> Iterator[list[Node]]:
    with run_cluster(str(program.path), count, program.settings) as nodes:
        if count > 1:
            await_balance(nodes)
        yield nodes


def list_pids(nodes: list[Node]) -> list[int]:
    return [node.process.pid for node in nodes]


def run_ternbench(options: Options, nodes: list[Node], workload: str, seconds: float | None = None) -> Any:
    """Returns its JSON report. Each subscriber uses another node than its publisher."""
    command = [str(options.ternbench), *workload.split(), "--quiet", "--json", "-", "--seconds", str(seconds or options.seconds),
               "--stall", "30", "--drain", "30", "--host", ",".join(f"127.0.0.1:{node.port}" for node in nodes),
               "--pid", *map(str, list_pids(nodes))]
    if workload.startswith("one-to-one") and len(nodes) > 1:
        command.append("--cross")
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if not done.stdout.startswith("{"):
        raise RunFailed(f"ternbench {workload}: exit code {done.returncode}: {done.stderr.strip()}")
    result = json.loads(done.stdout)
    if done.returncode or not result["work"]["count"]:
        raise RunFailed(f"ternbench {workload}: {result['work']['count']} operations, {result['errors'] or result['faults']}")
    return result
