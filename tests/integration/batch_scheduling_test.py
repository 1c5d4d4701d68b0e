"""A node switches its threads to SCHED_BATCH under load, and back afterwards."""

import os
import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient
from support.broker_process import BrokerProcess

DEADLINE_S = 60


@ternmq_only
@unittest.skipUnless(os.sched_getscheduler(0) == os.SCHED_OTHER, "a node keeps an inherited scheduling policy")
class BatchScheduling(unittest.TestCase):
    def test_the_policy_follows_the_load(self):
        node = self.enterContext(BrokerProcess({"node.batch_scheduling_rate": 1}))
        client = self.enterContext(RawClient(node.port, deadline_s=DEADLINE_S))

        def read_state():
            try:
                policies = {os.sched_getscheduler(int(thread)) for thread in os.listdir(f"/proc/{node.process.pid}/task")}
            except ProcessLookupError:
                return None
            return policies, node.metric("ternmq_batch_scheduling")

        def publish_and_read_state():
            client.expect(PUBACK, packet_id=client.publish("state", "on", qos=1, retain=True))
            return read_state()

        wait_for(lambda: publish_and_read_state() == ({os.SCHED_BATCH}, 1), "batch scheduling", DEADLINE_S)
        wait_for(lambda: read_state() == ({os.SCHED_OTHER}, 0), "normal scheduling", DEADLINE_S)


if __name__ == "__main__":
    main()
