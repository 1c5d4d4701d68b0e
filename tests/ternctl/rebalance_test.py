"""How clients move between nodes: by ternctl cluster rebalance, and away from a node that stops."""

import concurrent.futures
import json
import select
import socket
import time
import unittest

from ternctl_test import ternctl
from harness import main, wait_for
from raw_client import DISCONNECT, RawClient
from support.admin_port import ask
from support.broker_process import BrokerProcess
from support.cluster import Cluster


def rebalance(node, *options):
    """(exit code, the run, stderr)."""
    code, out, err = ternctl("--endpoint", f"127.0.0.1:{node.admin_port}", "-o", "json", "cluster", "rebalance", *options)
    return code, json.loads(out or "null"), err


def list_disconnected(clients):
    readable = select.select([client.socket for client in clients], [], [], 0)[0]
    return [client for client in clients if client.socket in readable]


class TwoServersAndAnArbiter(unittest.TestCase):
    def start(self, settings=None):
        cluster = Cluster(3, {"cluster.shards": 2, **(settings or {})})
        cluster[2].settings["node.role"] = "arbiter"
        for node in cluster:
            self.addCleanup(node.cleanup)
            node.start(ready=False)
        wait_for(lambda: "serving" in cluster[2].log() and cluster[2].get("/healthz")[0] == 200, "the arbiter works", 60, 0.1)
        return cluster[0].await_ready(), cluster[1].await_ready(), cluster[2]

    def connect(self, node, count, **options):
        return [self.enterContext(RawClient(node.port, keepalive=0, **options)) for _ in range(count)]

    def rebalance_with_reconnects(self, through, clients, target):
        """Runs the command through several nodes at once, while disconnected clients reconnect to `target`."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            runs = [pool.submit(rebalance, node, "--wait") for node in through]
            while concurrent.futures.wait(runs, 0.1).not_done:
                for client in list_disconnected(clients):
                    client.expect_closed(0x9C if client.version == 5 else None)
                    clients[clients.index(client)], = self.connect(target, 1, version=client.version)
        return [run.result() for run in runs]


class Rebalance(TwoServersAndAnArbiter):
    def test_two_commands_move_the_surplus_once_and_spare_wills_and_drained_nodes(self):
        empty, full, arbiter = self.start()
        with_will = self.connect(full, 10, will={"topic": "gone", "payload": b""})
        clients = self.connect(full, 5) + self.connect(full, 5, version=4)
        self.assertEqual(empty.post("/api/v1/cluster/members/tern-0/drain")[0], 200)
        wait_for(lambda: empty.get("/readyz")[0] == 503, "the node is drained")
        code, run, _ = rebalance(full, "--wait")
        self.assertEqual((code, run["disconnected"], run["nodes"]), (0, 0, [{"node": "tern-1", "clients": 20}]))
        self.assertEqual(empty.post("/api/v1/cluster/members/tern-0/resume")[0], 200)
        wait_for(lambda: empty.get("/readyz")[0] == 200, "the node is resumed")

        for code, run, err in self.rebalance_with_reconnects([full, arbiter], clients, empty):
            self.assertEqual((code, run["id"], run["state"], run["disconnected"]), (0, 2, "done", 10), err)
            self.assertEqual([node["clients"] for node in run["nodes"]], [10, 10])
            self.assertIn("running: ", err)
        self.assertEqual(list_disconnected(with_will), [])

    def test_it_stops_if_clients_return_or_stay_away_and_on_request(self):
        _, full, arbiter = self.start()
        clients = self.connect(full, 12)
        (code, run, err), = self.rebalance_with_reconnects([full], clients, full)
        self.assertEqual((code, run["disconnected"]), (1, 12), "each client is disconnected once")
        self.assertIn("ternctl: clients return to the same nodes", err)

        clients += self.connect(full, 28)
        code, _, err = rebalance(full, "--wait", "--reconnect-timeout", "1s")
        self.assertEqual((code, len(list_disconnected(clients))), (1, 10))
        self.assertIn("10 of the last 10 clients did not reconnect within 1 s", err)

        self.assertEqual(rebalance(full, "--rate", "1")[1]["state"], "running")
        self.assertEqual(rebalance(arbiter, "--stop")[0], 0)
        self.assertEqual(rebalance(full, "--status")[1]["message"], "an operator stopped the rebalance")

    def test_a_standalone_node_validates_the_request_and_has_nothing_to_do(self):
        with BrokerProcess() as node:
            self.assertEqual(rebalance(node, "--wait")[1]["state"], "done")
            self.assertEqual(rebalance(node, "--rate", "0")[0], 2)
            for body in ({"rate": 10_001}, {"reconnect_timeout_s": 3601}):
                self.assertEqual(ask(node, "POST", "/cluster/rebalance", body)[0], 400)


class Shutdown(TwoServersAndAnArbiter):
    def test_clients_are_served_until_their_turn_and_the_last_server_stops_at_once(self):
        node, last, _ = self.start({"node.shutdown_drain": "4s"})
        clients = self.connect(node, 250)
        began = time.monotonic()
        node.process.terminate()
        wait_for(lambda: len(list_disconnected(clients)) >= 30, "the first clients are disconnected")
        clients[-1].publish_acked("still/served", b"x", retain=True)
        status, reason = node.get("/readyz")
        self.assertEqual((status, node.get("/livez")[0]), (503, 200))
        self.assertIn("drained", reason, "without this word, HAProxy closes all connections")
        self.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.1", node.port))
        for client in clients:
            client.expect(DISCONNECT, reason=0x8B)
            client.close()
        self.assertGreater(time.monotonic() - began, 3)
        self.assertEqual(node.wait_exit(), 0)
        self.assertRegex(node.log(), r"duration_ms\W+4000")

        self.connect(last, 60)
        last.stop()
        self.assertNotIn("gradually", last.log())

    def test_a_second_signal_ends_the_drain(self):
        node, _, _ = self.start({"node.shutdown_drain": "1h"})
        clients = self.connect(node, 500)
        node.process.terminate()
        node.await_lines("gradually")
        node.process.terminate()
        wait_for(lambda: len(list_disconnected(clients)) == 500, "all are disconnected, long before 10 s", 6)
        self.assertEqual(node.wait_exit(), 0)


if __name__ == "__main__":
    main()
