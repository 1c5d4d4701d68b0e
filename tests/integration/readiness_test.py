"""A node to which no client can connect is not ready, says why, and is ready again when the cause is gone."""

import contextlib
import json
import os
import re
import shutil
import sys
import tempfile
import unittest

from harness import OwnBrokerTest, main, ternmq_only, wait_for
from problems_test import await_problems
from raw_client import RawClient
from support.admin_port import ask
from support.broker_process import BrokerProcess
from support.certificates import Authority, openssl
from support.cluster import Cluster
from support.hung_thread import stop_thread

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "nemesis"))

from faulty_disk import FaultyDisk  # noqa: E402

SMALL = {"cluster.shards": 1, "node.threads": 1}


@ternmq_only
class Readiness(OwnBrokerTest):
    def await_unready(self, node, words):
        wait_for(lambda: words in node.get("/readyz")[1], f"/readyz to say '{words}'", 60, 0.25)
        self.assertEqual((node.get("/readyz")[0], node.metric("ternmq_ready")), (503, 0))

    def await_serving(self, node):
        wait_for(lambda: json.loads(node.get("/readyz")[1]) == {"ready": True}, "the node to be ready", 60, 0.1)
        self.assertEqual(node.metric("ternmq_ready"), 1)

    def test_a_hung_thread(self):
        idle = self.start({**SMALL, "mqtt.sys_interval": 0})
        nodes = {name: self.start(SMALL) for name in ("reactor-0", "store", "acceptor")}
        with contextlib.ExitStack() as stack:
            for name, node in nodes.items():
                stack.enter_context(stop_thread(node, name))
            for name, node in nodes.items():
                self.await_unready(node, name)
                self.assertIn(name, ask(node, "GET", "/cluster/status")[1]["nodes"][0]["not_ready"])
        for node in nodes.values():
            self.await_serving(node)
            RawClient(node.port).disconnect()
        self.assertNotIn("not ready", idle.log())

    @unittest.skipUnless(os.environ.get("TERN_FAULTY_DISK"), "needs the faulty disk, which does not work under a sanitizer")
    def test_hung_disks(self):
        single, cluster = BrokerProcess(SMALL), Cluster(2, SMALL)
        disks = {node: FaultyDisk(os.environ["TERN_FAULTY_DISK"], forgets=False) for node in (single, *cluster.nodes)}
        for node, disk in disks.items():
            disk.put_beneath(node)
        with single, cluster as nodes, RawClient(single.port) as first, RawClient(nodes[0].port) as second:
            for disk in disks.values():
                disk.slow(600)
            first.publish("t", b"x", qos=1, retain=True)
            for number in range(10):
                second.publish(f"t/{number}", b"x", qos=1, retain=True)
            self.await_unready(single, "check the disk")
            self.await_unready(nodes[0], '"ready":false')
            for disk in disks.values():
                disk.slow(0)
            for node in disks:
                self.await_serving(node)

    def test_a_replacement_that_cannot_finish_is_ready_only_as_the_last_resort(self):
        with Cluster(3, {**SMALL, "cluster.shards": 32}) as nodes:
            first, second, new = nodes
            new.kill()
            shutil.rmtree(new.data_dir)
            new.start_again().await_lines(" serving ", 2)
            # With the first shard it has its vote in the directory. The last ones now lose their quorum.
            wait_for(lambda: re.search("catching up: ([4-9]|[12].) of 32", new.get("/readyz")[1]), "some shards", 60)
            second.kill()
            first.await_ready(60)
            self.await_unready(new, "catching up")
            drain = "/cluster/members/tern-0/drain"
            wait_for(lambda: ask(first, "POST", drain, {"force": True})[0] == 200, "the drain", 30, 0.5)
            new.await_ready(60)
            self.assertIn("catching up", new.get("/readyz")[1])
            self.assertEqual(ask(first, "POST", "/cluster/members/tern-0/resume", {})[0], 200)
            wait_for(lambda: new.get("/readyz")[0] == 503, "the node to be unready again", 30, 0.1)
            second.start_again()
            self.await_serving(new)

    def test_full_listeners(self):
        node = self.start(SMALL, listener={"max_connections": 1})
        with RawClient(node.port) as client:
            self.await_unready(node, "max_connections")
            self.assertIn("drained", node.get("/readyz")[1], "HAProxy must keep the existing connections")
            listed = await_problems(node, {("node_not_ready", "test-node")})
            self.assertIn("max_connections", listed["node_not_ready"]["message"])
            client.ping()
        self.await_serving(node)

    def test_an_expired_crl_of_the_only_listener(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        cert, key = authority.issue("server", "server")
        crl = authority.write_crl()
        tls = {"cert": cert, "key": key, "client_ca": authority.cert, "crl": crl, "require_client_cert": True}
        node = self.start(SMALL, listener={"type": "mqtts", "tls": tls})
        openssl("ca", "-config", authority._path("ca.cnf"), "-gencrl", "-crlsec", "1", "-out", crl)
        self.await_unready(node, "expired tls.crl")
        authority.write_crl()
        self.await_serving(node)


if __name__ == "__main__":
    main()
