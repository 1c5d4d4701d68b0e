"""While a disk or a shard thread hangs, or a link is broken, the broker says so."""

import contextlib
import time
import unittest

from slow_disk_test import DEADLINE_S, HANG_S, add_faulty_disk, connect_durable_client  # sets the module path

from control_thread_test import stop_store_thread
from lost_quorum_test import run_ternctl
from namespaced_nodes import NamespacedNodes
from problems_test import await_complete_check, await_problems
from raw_client import RawClient
from support.broker_process import BrokerProcess, wait_for
from support.cluster import Cluster, leads_directory

AGE = "ternmq_store_oldest_request_seconds"


class SingleNode(unittest.TestCase):
    def test_a_hung_disk_or_thread_is_listed_but_an_idle_worker_is_not(self):
        stuck = {("store_stuck", "test-node")}
        on_disk, on_thread = BrokerProcess(), BrokerProcess()
        idle = BrokerProcess(settings={"queues": [{"name": "jobs", "filter": "jobs"}]})
        disk = add_faulty_disk(on_disk)
        with on_disk, on_thread, idle:
            wait_for(lambda: idle.get("/api/v1/queues/jobs")[0] == 200, "the queue", DEADLINE_S)
            worker = self.enterContext(connect_durable_client(idle))
            worker.subscribe("$queue/jobs", qos=1)
            self.enterContext(RawClient(idle.port)).publish_acked("jobs", b"never finished")
            worker.expect_publish(b"never finished")
            client = self.enterContext(connect_durable_client(on_disk))
            client.subscribe("t", qos=1)
            with stop_store_thread(on_thread), contextlib.ExitStack() as repair:
                repair.callback(disk.slow, 0)
                disk.slow(HANG_S)
                started = time.monotonic()
                client.publish("t", b"x", qos=1)
                for node, target in ((on_disk, r"shard \d+, which it leads itself"), (on_thread, "its own thread of shards")):
                    await_problems(node, stuck)
                    self.assertRegex(run_ternctl(node, "health").stdout, rf"#ternmqstorestuck .* has waited \d+ s for {target}")
                    self.assertGreater(node.metric(AGE), 10)
                    node.await_lines("store requests are stuck")
                self.assertLess(on_disk.metric(AGE), time.monotonic() - started + 5)
                self.assertLess(idle.metric(AGE), 5)
            for node in on_disk, on_thread:
                await_problems(node, (), stuck)


class ThreeNodes(unittest.TestCase):
    def test_other_nodes_list_a_hung_thread(self):
        with Cluster(3, {"cluster.shards": 3}) as nodes:
            await_complete_check(nodes[1])
            with stop_store_thread(nodes[0]):
                found = await_problems(nodes[1], {("store_stuck", "tern-0"), ("node_down", "tern-0")})
                self.assertIn("its own thread", found["store_stuck"]["message"])
            await_problems(nodes[1], (), {("store_stuck", "tern-0")})

    def test_every_node_names_both_ends_of_a_cut_link(self):
        nodes = NamespacedNodes(self)
        links, run_on_each = nodes.links, nodes.run_on_each
        one, other, *_ = [number for number, leads in enumerate(run_on_each(leads_directory)) if not leads]
        broken = {("link_broken", f"tern-{one},tern-{other}")}
        links.cut(one, other)
        run_on_each(lambda node: await_problems(node, broken))
        links.mend(one, other)
        run_on_each(lambda node: await_problems(node, (), broken))


if __name__ == "__main__":
    unittest.main()
