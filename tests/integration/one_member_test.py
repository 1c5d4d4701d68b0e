"""A node that is its own only seed runs as a cluster of one (G10)."""

import unittest

from harness import main, ternmq_only, wait_for
from raw_client import RawClient
from support.broker_process import BrokerProcess
from support.cluster import are_leaders_spread, cluster_settings, newcomer_settings

DURABLE = {"session_expiry_interval": 1000}
DEADLINE_S = 60


@ternmq_only
class OneMember(unittest.TestCase):
    def connect(self, node, **options):
        return self.enterContext(RawClient(node.port, deadline_s=DEADLINE_S, **options))

    def test_it_uses_workers_survives_a_crash_and_grows_without_a_restart(self):
        [settings] = cluster_settings(1)
        first = self.enterContext(BrokerProcess({**settings, "node.workers": 2}))
        reader = self.connect(first, client_id="reader", props=DURABLE)
        reader.subscribe("t", qos=1)
        reader.disconnect()
        self.connect(first).publish_acked("t", b"kept", qos=1)
        self.assertGreater(first.metric("ternmq_store_parallel_turns_total"), 0)
        first.kill()
        publisher = self.connect(first.start(ready=False).await_ready(DEADLINE_S))

        second = self.enterContext(BrokerProcess({**settings, **newcomer_settings(1), "cluster.expect": 2}))
        wait_for(lambda: are_leaders_spread([first, second]), "both nodes to lead shards", DEADLINE_S)
        publisher.publish_acked("t", b"later", qos=1)
        reader = self.connect(second, client_id="reader", props=DURABLE, clean=False)
        reader.expect_publish(b"kept")
        reader.expect_publish(b"later")


if __name__ == "__main__":
    main()
