"""Runs the load generator."""

import json
import subprocess
from typing import Any, Sequence

from .errors import RunFailed
from .nodes import Node, list_pids, list_shards

Result = dict[str, Any]  # ternbench's JSON report


class TernbenchFailed(RunFailed):
    def __init__(self, message: str, result: Result | None) -> None:
        super().__init__(message)
        self.result = result


def run_ternbench(program: str, nodes: Sequence[Node], workload: str, *arguments: object, port: int | None = None) -> Result:
    """Measures the CPU time of all the nodes. In a cluster, each subscriber uses another node than its publisher.

    `workload` is split at spaces. `port` selects another listener of a single node.
    """
    cross = ["--cross"] if workload.startswith("one-to-one") and len(nodes) > 1 else []
    command = [program, *workload.split(), *map(str, arguments), *cross, "--quiet", "--json", "-",
               "--host", ",".join(f"127.0.0.1:{port or node.port}" for node in nodes), "--pid", *map(str, list_pids(nodes))]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    result: Result | None = json.loads(done.stdout) if done.stdout.startswith("{") else None
    if done.returncode or result is None:
        reason = f"{result['errors'] or result['faults']}\n" if result else ""
        raise TernbenchFailed(f"ternbench {workload}: exit code {done.returncode}: {reason}{done.stderr[-600:].strip()}", result)
    return result


def create_sessions(program: str, nodes: Sequence[Node], count: int) -> int:
    """Leaves at least `count` offline durable sessions with one subscription each. Returns their number."""
    run_ternbench(program, nodes, f"connect -c 500 --durable --subscribe --warmup 0 -n {count} -s 3000 --stall 30 --drain 30")
    sessions = sum(int(shard.get("sessions", 0)) for shard in list_shards(nodes[0]))
    if sessions < count:
        raise RunFailed(f"only {sessions} of {count} sessions were created")
    return sessions
