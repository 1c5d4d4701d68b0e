"""The overview API, $SYS, the metrics and ternctl agree with what clients did, on every node, or say that they do not know."""

import os
import re
import subprocess
import time
import unittest

from harness import SLOWNESS, broker_program, main, ternmq_only, wait_for
from raw_client import PUBLISH, SUBSCRIBE, Closed, RawClient, packet, text, unique
from support.admin_port import ask
from support.cluster import Cluster

SETTINGS = {"node.threads": 1, "mqtt.sys_interval": "1s"}
DEADLINE_S = 60
DURABLE = {"clean": False, "props": {"session_expiry_interval": 3600}}
OFFLINE_SESSIONS = 12
QUEUED_PER_SESSION = 5
RETAINED = 25
STORE_FIGURES = ("durable_sessions", "queued", "retained")

CLUSTER_METRICS = {"connections": "ternmq_clusterwide_connections", "durable_sessions": "ternmq_clusterwide_durable_sessions",
                   "subscriptions": "ternmq_clusterwide_subscriptions", "queued": "ternmq_clusterwide_queued_messages",
                   "retained": "ternmq_clusterwide_retained_messages"}
NODE_METRICS = {"connections": ("ternmq_connections", {}), "durable_sessions": ("ternmq_sessions", {"kind": "durable"}),
                "ephemeral_sessions": ("ternmq_sessions", {"kind": "ephemeral"}), "subscriptions": ("ternmq_subscriptions", {}),
                "queued": ("ternmq_queued_messages", {}), "retained": ("ternmq_retained_messages", {})}
SYS_TOPICS = {"clients/connected": "connections", "clients/total": "sessions", "clients/disconnected": "offline_sessions",
              "subscriptions/count": "subscriptions", "retained messages/count": "retained"}


def get_name(node):
    return node.settings["node.name"]


def get_json(node, path):
    """Empty while the node is starting or too slow."""
    status, answer, _ = ask(node, "GET", path)
    assert status in (200, 503, 504), (path, status, answer)
    return answer if status == 200 else {}


def read_api(node):
    return {name: int(value) for name, value in get_json(node, "/overview").get("totals", {}).items()}


def run_ternctl(node):
    ternctl = os.path.join(os.path.dirname(broker_program()), "ternctl")
    return subprocess.run([ternctl, "--endpoint", f"127.0.0.1:{node.admin_port}", "cluster", "overview"],
                          capture_output=True, text=True, timeout=DEADLINE_S, check=False).stdout


def read_ternctl(node):
    rows = (line.split() for line in run_ternctl(node).splitlines())
    return {row[0]: int(row[1]) for row in rows if len(row) == 2 and row[1].isdigit()}


def read_cluster_metrics(node):
    values = {name: value for name, _, value in node.metrics()}
    return {figure: values[name] for figure, name in CLUSTER_METRICS.items() if name in values}


def read_node_metrics(node):
    series = node.metrics()
    return {figure: value for figure, wanted in NODE_METRICS.items() for name, labels, value in series
            if (name, labels) == wanted}


class NodeClients:
    """A durable client, and an ephemeral one that reads $SYS. Both reconnect if the node was declared down."""

    def __init__(self, node):
        self.node = node
        self.sys = {}
        self.connect()

    def connect(self):
        options = {"keepalive": 0, "deadline_s": DEADLINE_S}
        self.durable = RawClient(self.node.port, client_id=f"on-{get_name(self.node)}", **DURABLE, **options)
        self.durable.subscribe("unused", qos=1)
        self.watcher = RawClient(self.node.port, client_id=unique("watcher"), **options)
        # A value may arrive before the SUBACK, which subscribe() does not allow.
        self.watcher.send(packet(SUBSCRIBE, 2, b"\0\1\0" + text("$SYS/broker/#") + b"\0"))

    def poll(self):
        """Publishes a message that nobody wants, and collects the $SYS values."""
        try:
            self.durable.ping()
            self.watcher.publish("unwanted", "x", qos=1)
            received = self.watcher.ping()
        except (Closed, ConnectionError):
            self.close()
            wait_for(lambda: self.node.get("/readyz")[0] == 200, "the node to serve again", DEADLINE_S)
            self.connect()
            return
        for each in received:
            name = each.topic.removeprefix("$SYS/broker/") if each.kind == PUBLISH else None
            if name in SYS_TOPICS:
                self.sys[SYS_TOPICS[name]] = int(each.payload)

    def close(self):
        self.durable.close()
        self.watcher.close()


@ternmq_only
class FiguresTest(unittest.TestCase):
    def populate(self, nodes):
        self.clients = {}
        self.used_nodes = set()
        for number in range(OFFLINE_SESSIONS):
            with RawClient(nodes[number % 3].port, client_id=f"offline-{number}", deadline_s=DEADLINE_S, **DURABLE) as client:
                client.subscribe("queue", f"own/{number}", qos=1)
                client.disconnect()
        with RawClient(nodes[1].port, deadline_s=DEADLINE_S) as writer:
            for number in range(QUEUED_PER_SESSION):
                writer.publish_acked("queue", str(number))
            for number in range(RETAINED):
                writer.publish_acked(f"retained/{number}", "v", retain=True)
        for node in nodes:
            self.connect(node)
        self.await_agreement("the start", is_store_settled=False)

    def connect(self, node):
        self.clients[node] = NodeClients(node)
        self.addCleanup(self.clients[node].close)
        self.used_nodes.add(get_name(node))

    def expected(self):
        live, durable = len(self.clients), OFFLINE_SESSIONS + len(self.used_nodes)
        return {"connections": 2 * live, "durable_sessions": durable, "ephemeral_sessions": live, "sessions": durable + live,
                "offline_sessions": durable - live, "subscriptions": 2 * OFFLINE_SESSIONS + len(self.used_nodes) + live,
                "queued": OFFLINE_SESSIONS * QUEUED_PER_SESSION, "retained": RETAINED}

    def compare(self, source, figures, view, is_store_settled):
        """Returns the differences. Figures that no client changes may be unknown for a while, but never wrong."""
        expected = self.expected()
        for figure in STORE_FIGURES if is_store_settled else ():
            self.assertIn(view.get(figure), (None, expected[figure]), f"{figure} in {source} must be true or unknown")
        return [(source, figure, view.get(figure), expected[figure]) for figure in figures
                if view.get(figure) != expected[figure]]

    def find_disagreement(self, is_store_settled):
        problems = []
        for node, clients in self.clients.items():
            clients.poll()
            for source, figures, view in (("the API", NODE_METRICS, read_api(node)), ("$SYS", SYS_TOPICS.values(), clients.sys),
                                          ("the metrics", CLUSTER_METRICS, read_cluster_metrics(node))):
                problems += self.compare(f"{source} of {get_name(node)}", figures, view, is_store_settled)
        if problems:
            return problems
        for node in self.clients:
            problems += self.compare(f"ternctl on {get_name(node)}", NODE_METRICS, read_ternctl(node), is_store_settled)
        shares = {get_name(node): read_node_metrics(node) for node in self.clients}
        sums = {figure: sum(share.get(figure, 0) for share in shares.values()) for figure in NODE_METRICS}
        # The nodes are scraped one after the other, so the sum may be wrong while a shard moves.
        return problems + self.compare("the sum of the metrics", NODE_METRICS, sums, False) + self.find_wrong_placement(shares)

    def find_wrong_placement(self, shares):
        node = next(iter(self.clients))
        shards = get_json(node, "/cluster/shards").get("shards", [])
        rows = {row["node"]: row for row in get_json(node, "/overview").get("nodes", []) if "report" in row}
        problems = [] if rows.keys() == shares.keys() else [("nodes with a report", list(rows))]
        for name, row in rows.items():
            led = [shard["shard"] for shard in shards if shard["leader"] == name]
            hosted = sum(copy["node"] == name for shard in shards for copy in shard["copies"])
            has_store_metrics = "retained" in shares.get(name, {})
            if (row["report"]["led_shards"], row["replicas"], has_store_metrics) != (led, hosted, bool(led)):
                problems.append((row, led, hosted, has_store_metrics))
        if sum(shard.get("retained", 0) for shard in shards) != RETAINED:
            problems.append(("retained messages of the shards", shards))
        return problems

    def await_agreement(self, event, is_store_settled=True):
        for clients in self.clients.values():
            clients.sys.clear()
        end = time.monotonic() + DEADLINE_S * SLOWNESS
        while problems := self.find_disagreement(is_store_settled):
            self.assertLess(time.monotonic(), end, f"after {event}: {problems}")
            time.sleep(0.2)

    def find_leader(self):
        return wait_for(lambda: [node for node in self.clients if node.metric("ternmq_store_leader")], "a leader", DEADLINE_S)[0]

    def kill(self, node):
        node.kill()
        self.clients.pop(node).close()

    def start_again(self, *nodes):
        for node in nodes:
            node.start_again()
        for node in nodes:
            self.connect(node.await_ready(DEADLINE_S))
        self.await_agreement("a restart")

    def check_failover_and_placement(self, nodes):
        self.populate(nodes)
        leader = self.find_leader()
        self.kill(leader)
        self.await_agreement("a failover")
        self.start_again(leader)

        self.connect(nodes.join())
        self.await_agreement("a join", is_store_settled=False)
        leader = self.find_leader()
        self.clients.pop(leader).close()
        wait_for(lambda: not leader.alive() or ask(next(iter(self.clients)), "POST", f"/cluster/members/{get_name(leader)}/leave",
                                                   {})[0] == 200, "the node to start leaving", DEADLINE_S, 0.2)
        self.await_agreement("a change of placement")

    def find_true_history_point(self):
        for clients in self.clients.values():
            clients.poll()
        expected = self.expected()
        for point in get_json(next(iter(self.clients)), "/overview/history?duration_s=600").get("points", []):
            is_true = all(point.get(figure) == expected[figure] for figure in ("connections", "queued", "retained"))
            if is_true and "ack_p50_s" in point and "no_subscriber" in [drop["reason"] for drop in point["drops"]]:
                return point
        return None

    def check_history(self):
        point = wait_for(self.find_true_history_point, "a point with the true figures", DEADLINE_S, 0.2)
        self.assertGreater(point["received_per_s"], 0)
        self.assertTrue(0 <= point["ack_p50_s"] <= point["ack_p95_s"] <= point["ack_p99_s"] <= 10, point)
        for node in list(self.clients):
            self.clients.pop(node).close()
            node.stop()
            self.start_again(node)
        for node in self.clients:
            points = wait_for(lambda node=node: get_json(node, "/overview/history").get("points"), "the history", DEADLINE_S)
            self.assertIn(len(points), (359, 360))
            self.assertEqual({**points[0], "time": ""}, {"time": "", "partial": True, "drops": []})
            self.assertEqual([each.get("retained") for each in points if each["time"] == point["time"]], [RETAINED])
        self.assertEqual([ask(node, "GET", f"/overview/history?duration_s={bad}")[0] for bad in (3601, -1, "x")], [400] * 3)

    def check_lost_quorum_and_cold_start(self):
        nodes = list(self.clients)
        survivor = self.find_leader()
        for node in nodes:
            if node is not survivor:
                self.kill(node)

        def knows_nothing():
            overview = get_json(survivor, "/overview")
            return (overview.get("quorum_problem") and overview["partial"] and overview["totals"] == {}
                    and not read_cluster_metrics(survivor)
                    and read_node_metrics(survivor).keys() == {"connections", "ephemeral_sessions"}
                    and all("retained" not in shard for shard in get_json(survivor, "/cluster/shards").get("shards", [])))

        wait_for(knows_nothing, "the survivor to report unknown figures", DEADLINE_S, 0.1)
        wait_for(lambda: re.search(r"(?s)retained +unknown.* unreachable +unknown.*quorum is lost", run_ternctl(survivor)),
                 "ternctl to report unknown figures", DEADLINE_S, 0.2)
        self.kill(survivor)
        self.start_again(*nodes)

    def test_through_a_failover_a_rolling_restart_and_a_lost_quorum(self):
        with Cluster(3, {**SETTINGS, "cluster.shards": 6}) as nodes:
            self.check_failover_and_placement(nodes)
            self.check_history()
            self.check_lost_quorum_and_cold_start()


if __name__ == "__main__":
    main()
