"""Nodes that know different formats, as during a rolling upgrade, work together and lose nothing (G1); the
newer formats come into use when the last node knows them, and an older node is told that it comes too late."""

import concurrent.futures
import threading
import unittest

import grpc

from failover_test import Connected
from harness import BrokerProcess, main, ternmq_only, wait_for
from support.cluster import Cluster, cluster_settings

OLDER, NEWER = 12, 13


def formats(nodes):
    return {int(node.metric("ternmq_formats")) for node in nodes}


class Load:
    """Somebody who publishes through one node, to a durable session on another one."""

    def __init__(self, nodes):
        self.acknowledged, self.came = set(), []
        self._finished, self._over = set(), threading.Event()
        self._subscriber = Connected(nodes[0].port, on_message=self._on_message, topic="upgrade/#")
        self._subscriber.await_subscribed()
        self._publisher = Connected(nodes[1].port)
        self._publisher.client.on_publish = lambda _client, _data, mid: self._finished.add(mid)
        self._thread = threading.Thread(target=self._publish, daemon=True)
        self._thread.start()

    def _on_message(self, _client, _data, message):
        self.came.append(int(message.payload))

    def _publish(self):
        number = 0
        while not self._over.wait(0.01):
            # While there is no connection the client keeps it, and sends it later.
            mid = self._publisher.client.publish("upgrade/x", str(number), qos=1).mid
            while mid not in self._finished and not self._over.wait(0.01):
                pass
            if mid in self._finished:
                self.acknowledged.add(number)
            number += 1

    def await_more(self):
        before = len(self.acknowledged)
        wait_for(lambda: len(self.acknowledged) >= before + 20, "20 more acknowledged messages", 60)

    def end(self):
        """All that was acknowledged has come."""
        self._over.set()
        self._thread.join()
        wait_for(lambda: self.acknowledged <= set(self.came), "all that was acknowledged", 60)
        self._publisher.close()
        self._subscriber.close()


@ternmq_only
class UpgradeTest(unittest.TestCase):
    def test_nodes_are_upgraded_one_by_one_under_load(self):
        self.upgrade(shards=16)

    def test_a_cluster_with_one_shard_is_upgraded_under_load(self):
        self.upgrade(shards=1)

    def test_an_empty_node_does_not_ask_an_older_cluster_for_admission(self):
        versions = set()

        def refuse(question, _context):  # cluster/life/FORMAT.md
            versions.add(int.from_bytes(question[-18:-16], "little"))
            text = b"cannot join: it supports data formats up to 0, but the cluster writes 11; upgrade the node"
            return b"\1" + len(text).to_bytes(2, "little") + text + b"\0\0"

        old, new = cluster_settings(2)
        service = grpc.method_handlers_generic_handler(
            "ternmq.link.v1.Link", {"Join": grpc.unary_unary_rpc_method_handler(refuse)})
        node = BrokerProcess(new).start(ready=False)
        self.addCleanup(node.cleanup)
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [service])
        server.add_insecure_port(old["cluster.listen"])
        server.start()
        self.addCleanup(server.stop, 0)
        wait_for(lambda: "the cluster writes data format 11, but this release needs 12" in node.log(), "the refusal", 60)
        self.assertEqual(versions, {0})

    def upgrade(self, shards):
        with Cluster(3, settings={"cluster.formats": OLDER, "cluster.shards": shards}) as nodes:
            self.assertEqual(formats(nodes), {OLDER})
            load = Load(nodes)
            for node in nodes:
                load.await_more()
                self.assertEqual(formats(nodes), {OLDER})
                node.stop()
                node.settings["cluster.formats"] = 0
                node.start_again().await_ready()
            wait_for(lambda: formats(nodes) == {NEWER}, "the newer formats", 60)
            load.await_more()
            load.end()

            late = nodes[2]
            late.stop()
            late.settings["cluster.formats"] = OLDER
            late.start_again()
            reason = f"it supports data formats up to {OLDER}, but the cluster writes {NEWER}; upgrade the node"
            wait_for(lambda: reason in late.log_tail(), "the reason why the node waits", 60)
            wait_for(lambda: reason in late.get("/readyz")[1], "the same reason in /readyz", 60)
            self.assertTrue(late.alive())


if __name__ == "__main__":
    main()
