"""A single node groups its shards by thread, which clients must not notice."""

import os
import unittest

from harness import main, ternmq_only, wait_for
from raw_client import RawClient
from support.broker_process import BrokerProcess

DURABLE = {"session_expiry_interval": 1000}
READERS = 8
BODY_BYTES = (1 << 20) + 1  # stored apart from its message, under an ID


def make_payload(workers, reader):
    return bytes([16 * workers + reader]) * BODY_BYTES


@ternmq_only
class SingleNodeWorkers(unittest.TestCase):
    def connect(self, node, **options):
        return self.enterContext(RawClient(node.port, deadline_s=60, **options))

    def restart(self, node, workers):
        node.kill()
        node.settings["node.workers"] = workers
        node.start()
        self.assertEqual(node.metric("ternmq_store_workers"), workers)

    def test_more_than_four_threads_per_cpu_cause_a_warning(self):
        one_cpu = {min(os.sched_getaffinity(0))}
        for workers in (4, 5):
            with BrokerProcess({"node.workers": workers}, preexec=lambda: os.sched_setaffinity(0, one_cpu)) as node:
                wait_for(lambda: " serving node=" in node.log(), "the end of the startup log", 60)
                self.assertEqual("lower node.workers" in node.log(), workers == 5)

    def test_large_messages_stay_apart_when_the_number_of_workers_changes(self):
        node = self.enterContext(BrokerProcess({"mqtt.max_packet_size": "2MiB"}))
        for number in range(READERS):
            reader = self.connect(node, client_id=f"reader-{number}", props=DURABLE)
            reader.subscribe(f"t/{number}", qos=1)
            reader.disconnect()
        for workers in (4, 3):
            self.restart(node, workers)
            publisher = self.connect(node)
            for number in range(READERS):
                publisher.publish_acked(f"t/{number}", make_payload(workers, number), qos=1)
        self.restart(node, 1)
        for number in range(READERS):
            reader = self.connect(node, client_id=f"reader-{number}", props=DURABLE, clean=False)
            for workers in (4, 3):
                reader.expect_publish(make_payload(workers, number))

    def test_retained_messages_of_all_sets_come_in_the_order_of_their_topics(self):
        node = self.enterContext(BrokerProcess({"node.workers": 4}))
        names = [f"{number:03}" for number in range(300)]
        publisher = self.connect(node)
        for name in reversed(names):
            publisher.publish_acked(f"t/{name}", name.encode(), qos=1, retain=True)
        self.restart(node, 3)
        for props in ({}, DURABLE):
            reader = self.connect(node, client_id="reader", props=props)
            reader.subscribe("t/#", qos=0)
            for name in names:
                reader.expect_publish(name.encode())


if __name__ == "__main__":
    main()
