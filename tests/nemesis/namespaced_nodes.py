"""A cluster for one test, with each node in its own network namespace."""

import contextlib

import network
from problems_test import await_complete_check
from raw_client import RawClient
from support.broker_process import BrokerProcess
from support.cluster import cluster_settings


class NamespacedNodes:
    """Starts three nodes that end with `test`. Skips the test if the machine has no namespaces."""

    def __init__(self, test):
        if trouble := network.trouble():
            test.skipTest(trouble)
        self._test = test
        self.links = test.enterContext(contextlib.closing(network.Network(3)))
        self._nodes = [BrokerProcess(settings={**own, "cluster.shards": 3}) for own in cluster_settings(3, self.links.hosts)]
        test.addCleanup(self.run_on_each, BrokerProcess.cleanup)
        self.run_on_each(lambda node: node.start(ready=False))
        self.run_on_each(lambda node: await_complete_check(node.await_ready(60)))

    def run_on(self, number, function):
        with self.links.places[number]:
            return function(self._nodes[number])

    def run_on_each(self, function):
        return [self.run_on(number, function) for number in range(len(self._nodes))]

    def connect(self, number, **options):
        return self._test.enterContext(self.run_on(number, lambda node: RawClient(node.port, **options)))
