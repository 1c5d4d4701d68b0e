"""An edge node of npm's sparkplug-client: every node has its latest births, also after its broker has died."""

import os

from mqttjs_test import HERE, MODULES, installed_modules
from harness import OwnBrokerTest, Program, main, wait_for
from raw_client import RawClient
from support.cluster import Cluster

BIRTHS = [f"$sparkplug/certificates/spBv1.0/plant/{rest}" for rest in ("DBIRTH/edge/pump", "NBIRTH/edge")]


def has_latest_births(node, edge):
    with RawClient(node.port, deadline_s=30) as host:
        host.subscribe("$sparkplug/#")
        return sorted(one.topic for one in host.drain() if one.retain and edge.lines()[-1].encode() in one.payload) == BIRTHS


class Sparkplug(OwnBrokerTest):
    def test_births_through_a_failover(self):
        modules = installed_modules(os.path.join(HERE, "sparkplug"), os.path.join(MODULES, "sparkplug"))
        nodes = list(self.enterContext(Cluster(3, {"mqtt.sparkplug_aware": True, "cluster.shards": 3})))
        edge = self.enterContext(Program(["node", os.path.join(HERE, "sparkplug_edge.js"), *(str(node.port) for node in nodes)],
                                         env={"NODE_PATH": modules}))
        edge.wait_line("birth-1", 60)
        wait_for(lambda: all(has_latest_births(node, edge) for node in nodes), "the first births", 60)
        with RawClient(nodes[2].port, deadline_s=60) as host:
            host.subscribe("spBv1.0/+/NDEATH/+")
            nodes[0].kill()
            host.expect_publish(topic="spBv1.0/plant/NDEATH/edge")
        edge.wait_line("birth-2", 60)
        wait_for(lambda: all(has_latest_births(node, edge) for node in nodes[1:]), "the births after the failover", 60)


if __name__ == "__main__":
    main()
