"""The directory and the serving lease have their own thread, beside the store thread."""

import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, PUBLISH, RawClient
from support.cluster import Cluster
from support.hung_thread import stop_store_thread

DURABLE = {"session_expiry_interval": 1000}
DEADLINE_S = 60
MIB = 1 << 20


@ternmq_only
class ControlThread(unittest.TestCase):
    def connect(self, node, **options):
        return self.enterContext(RawClient(node.port, deadline_s=DEADLINE_S, **options))

    def test_a_node_whose_store_thread_hangs_is_declared_down_and_returns(self):
        with Cluster(3) as nodes:
            reader, publisher = self.connect(nodes[0], client_id="reader", props=DURABLE), self.connect(nodes[1])
            reader.subscribe("t", qos=1)
            with stop_store_thread(nodes[0]):
                wait_for(lambda: nodes[0].metric("ternmq_store_stalls_total"), "the stall to be noticed", DEADLINE_S)
                publisher.publish_acked("t", b"kept", qos=1)
                reader = self.connect(nodes[2], client_id="reader", props=DURABLE, clean=False)
                reader.expect_publish(b"kept")
                self.assertEqual(nodes[0].metric("ternmq_lease_remaining_seconds"), 0)
            self.connect(nodes[0].await_ready(DEADLINE_S)).publish_acked("t", b"again", qos=1)
            reader.expect_publish(b"again")

    def test_old_entries_of_the_directory_do_not_pin_the_journal(self):
        settings = {"storage.checkpoint_interval": "1d", "storage.journal_bytes": "16MiB", "storage.segment_bytes": "16MiB",
                    "mqtt.max_packet_size": "1MiB"}
        with Cluster(2, settings) as nodes:
            client = self.connect(nodes[0], props=DURABLE)
            client.subscribe("t", qos=1)
            publisher = self.connect(nodes[0])
            for _ in range(1200):
                publisher.publish_acked("t", bytes(MIB // 10), qos=1)
                client.ack(PUBACK, client.expect(PUBLISH).packet_id)
            wait_for(lambda: all(node.metric("ternmq_journal_bytes") <= 80 * MIB for node in nodes), "free segments", DEADLINE_S)


if __name__ == "__main__":
    main()
