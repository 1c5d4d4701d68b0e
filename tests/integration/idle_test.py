"""An idle node writes nothing: not to its data directory, and not to its log."""

import contextlib
import time
import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient
from support.broker_process import BrokerProcess
from support.cluster import Cluster

# Each of these timers fires several times in QUIET_S.
SETTINGS = {"storage.checkpoint_interval": "1s", "mqtt.sys_interval": "1s", "cluster.shards": 4}
QUIET_S = 3
DURABLE = {"clean": False, "props": {"session_expiry_interval": 86_400}}


@ternmq_only
class Idle(unittest.TestCase):
    def await_quiet(self, nodes, clients):
        """Fails if writes keep coming while clients ping and the admin port is scraped."""
        files, since = None, 0

        def is_quiet():
            nonlocal files, since
            for client in clients:
                client.ping()
            for node in nodes:
                node.get("/readyz")
                node.metrics()
            now = [node.list_written_files() for node in nodes]
            if now != files:
                files, since = now, time.monotonic()
            return time.monotonic() - since >= QUIET_S

        wait_for(is_quiet, f"{QUIET_S} s without a write", 40, 0.25)

    def check(self, nodes):
        self.await_quiet(nodes, [])
        with contextlib.ExitStack() as stack:
            online, offline, monitor = (stack.enter_context(RawClient(nodes[0].port, 5, name, **DURABLE))
                                        for name in ("online", "offline", "monitor"))
            monitor.subscribe("$SYS/#", qos=1)
            online.subscribe("home", qos=1)
            offline.subscribe("home", qos=1)
            offline.disconnect()
            before = nodes[0].list_written_files()
            sender = stack.enter_context(RawClient(nodes[-1].port, 5))
            sender.publish("home", b"on", qos=1, retain=True)
            sender.expect(PUBACK)
            online.ack(PUBACK, online.expect_publish(b"on").packet_id)
            wait_for(lambda: nodes[0].list_written_files() != before, "the message to be written")
            self.await_quiet(nodes, [online, monitor, sender])

    def test_a_single_node(self):
        with BrokerProcess(SETTINGS) as node:
            self.check([node])

    def test_a_cluster(self):
        with Cluster(3, SETTINGS) as cluster:
            self.check(cluster.nodes)


if __name__ == "__main__":
    main()
