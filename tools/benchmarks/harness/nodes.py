"""Starts nodes and clusters, and reads their metrics, memory and disk usage."""

import contextlib
import json
import time
from pathlib import Path
from typing import Any, Callable, Iterator, Sequence

# The test helpers have no type annotations.
from support.admin_port import ask  # type: ignore[import]
from support.broker_process import BrokerProcess, wait_for  # type: ignore[import]
from support.cluster import cluster_settings, newcomer_settings  # type: ignore[import]

from .errors import RunFailed, log

MIB = 1 << 20
INITIAL_NODES = 3  # further nodes join the running cluster
STABLE_S = 4

Node = Any  # a BrokerProcess, or another broker with its `port` and `process`


@contextlib.contextmanager
def run_broker(broker: Any, ready_deadline_s: float | None = None) -> Iterator[Node]:
    """Starts a broker of any kind, and kills it at the end. Only a BrokerProcess takes a deadline."""
    try:
        yield broker.start() if ready_deadline_s is None else broker.start(ready=False).await_ready(ready_deadline_s)
    finally:
        broker.cleanup()


@contextlib.contextmanager
def run_cluster(program: str, count: int, settings: dict[str, Any],
                prepare: Callable[[Node], None] = lambda node: None) -> Iterator[list[Node]]:
    """Ready nodes, the leader first. `prepare` is called for each before its start."""
    # Restores the defaults that BrokerProcess changes for tests. With mqtt.max_packet_size it leaves the segments alone.
    defaults: dict[str, Any] = {"node.threads": 0, "log.level": "warn"}
    if "mqtt.max_packet_size" not in settings:
        defaults["storage.segment_bytes"] = "32MiB"
    nodes: list[Node] = []

    def start_node(own: dict[str, Any]) -> Node:
        nodes.append(BrokerProcess({**defaults, **settings, **own}, program=program))
        prepare(nodes[-1])
        return nodes[-1].start(ready=False)

    try:
        initial = cluster_settings(min(count, INITIAL_NODES)) if count > 1 else [{}]
        for node in [start_node(own) for own in initial]:
            node.await_ready(60)
        for number in range(INITIAL_NODES, count):
            start_node({**initial[0], **newcomer_settings(number)}).await_ready(60)
        leader = nodes[0] if count == 1 else wait_for(lambda: find_leader(nodes), "a leader", 30, 0.1)
        yield sorted(nodes, key=lambda node: node is not leader)
    except Exception:
        for number, node in enumerate(nodes):
            log(f"--- log of node {number}\n{node.log_tail(5)}")
        raise
    finally:
        for node in nodes:
            node.cleanup()


def find_leader(nodes: list[Node]) -> Node | None:
    return next((node for node in nodes if node.metric("ternmq_store_leader")), None)


def sum_metric(nodes: list[Node], name: str) -> int:
    return round(sum(node.metric(name) or 0 for node in nodes))


def poll(condition: Callable[[], object], deadline_s: float) -> bool:
    """False if the condition is not met in time."""
    end = time.monotonic() + deadline_s
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(0.1)
    return True


def measure_disk(node: Node, folder: str = "") -> int:
    total = 0
    for path in Path(node.data_dir, folder).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def reset_peaks(nodes: list[Node]) -> list[int]:
    """Returns the resident memory of each node."""
    for node in nodes:
        node.reset_peak_rss()
    return [node.rss_bytes() for node in nodes]


def measure_peak(nodes: list[Node], baselines: Sequence[int] = ()) -> int:
    """The highest resident memory of a node since reset_peaks, above its baseline."""
    return max(int(node.peak_rss_bytes()) - baseline for node, baseline in zip(nodes, baselines or [0] * len(nodes)))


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


def list_pids(nodes: Sequence[Node]) -> list[int]:
    return [node.process.pid for node in nodes]


def call_api(node: Any, verb: str, path: str, body: Any = None) -> Any:
    status, answer, _ = ask(node, verb, path, body)
    if status != 200 or answer.get("missing"):
        raise RunFailed(f"{verb} {path}: {answer.get('missing') or answer}")
    return answer
