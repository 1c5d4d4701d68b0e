"""The frame of the tests of limits: each at its edge. The last thing allowed works, the first thing beyond it
gets its answer, others notice nothing, and /metrics counts it.
"""

import contextlib

from harness import OwnBrokerTest, wait_for
from raw_client import RawClient

DROPPED = "ternmq_messages_dropped_total"
DISCONNECTED = "ternmq_disconnections_total"


class LimitTest(OwnBrokerTest):
    def tearDown(self):
        self.doCleanups()  # clients first: the broker waits for those that it said goodbye to
        for broker in self._brokers:
            if broker.alive():
                broker.stop()

    def client(self, version=5, **options):
        client = RawClient(self.broker.port, version, **options)
        self.addCleanup(client.close)
        return client

    def start(self, settings=None, **options):
        self.broker = super().start(settings, **options)
        return self.broker

    @contextlib.contextmanager
    def counts(self, name, by, **labels):
        """The metric grows by exactly `by` in the block."""
        before = self.broker.metric(name, **labels) or 0
        yield
        wait_for(lambda: (self.broker.metric(name, **labels) or 0) >= before + by, f"{name}{labels} to count {by} more")
        self.assertEqual(self.broker.metric(name, **labels), before + by)
