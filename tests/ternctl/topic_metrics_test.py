"""admin.topic_metrics: every kind of publish is counted once, in the metrics, the API and ternctl."""

import json
import os
import pathlib
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from bridge_case import make_bridge, make_rule  # noqa: E402
from harness import OwnBrokerTest, main, wait_for  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

DURABLE = {"session_expiry_interval": 60}
KINDS = ["qos0", "qos1", "qos2", "durable2", "retained", "will", "durable-will", "api", "bridge"]
FILTERS = [f"{audience}/{kind}" for audience in ("heard", "unheard") for kind in KINDS]


def list_metrics(node):
    status, page, _ = ask(node, "GET", "/topic-metrics")
    assert status == 200, page
    return page


def read_counts(node):
    return {row["filter"]: (int(row["messages"]), int(row["payload_bytes"])) for row in list_metrics(node)["filters"]}


class TopicMetrics(OwnBrokerTest):
    def connect(self, node, **options):
        return self.enterContext(RawClient(node.port, keepalive=0, deadline_s=30, **options))

    def declare(self, node, filters):
        """Reloads the node with these filters, and returns the problems."""
        path = pathlib.Path(node.config_path)
        configuration = json.loads(path.read_text())
        configuration["admin"]["topic_metrics"] = filters
        path.write_text(json.dumps(configuration))
        return ask(node, "POST", "/config/reload")[1]["problems"]

    def start_remote(self):
        """Returns settings with the filters and a bridge, and the bridge's remote broker."""
        remote = self.start()
        rules = [make_rule(f"{audience}/bridge", "in") for audience in ("heard", "unheard")]
        return {"admin.topic_metrics": FILTERS, "bridges": [make_bridge(remote.port, *rules)]}, remote

    def check_every_kind(self, nodes, remote):
        wait_for(lambda: len(ask(remote, "GET", "/subscriptions")[1]["subscriptions"]) == 2, "the bridge to subscribe", 30, 0.1)
        subscribers = [self.connect(nodes[1]), self.connect(nodes[2], props=DURABLE)]
        for subscriber in subscribers:
            subscriber.subscribe("heard/#", qos=1)
        for audience in ("unheard", "heard"):
            self.connect(nodes[0]).publish(f"{audience}/qos0", b"abc")
            self.connect(nodes[1]).publish_acked(f"{audience}/qos1", b"abc")
            self.connect(nodes[2]).publish_acked(f"{audience}/qos2", b"abc", qos=2)
            self.connect(nodes[0], props=DURABLE).publish_acked(f"{audience}/durable2", b"abc", qos=2)
            self.connect(nodes[1]).publish_acked(f"{audience}/retained", b"abc", retain=True)
            self.connect(nodes[2], will={"topic": f"{audience}/will", "payload": b"abc"}).close()
            self.connect(nodes[0], props=DURABLE, will={"topic": f"{audience}/durable-will", "payload": b"abc", "qos": 1}).close()
            ask(nodes[1], "POST", "/publish", {"topic": f"{audience}/api", "text": "abc", "qos": 1})
            self.connect(remote).publish_acked(f"{audience}/bridge", b"abc")
        for subscriber in subscribers:
            for _ in KINDS:
                subscriber.expect_publish()
        replay = self.connect(nodes[0])
        replay.subscribe("heard/retained")
        replay.expect_publish()
        try:
            wait_for(lambda: all(messages for messages, _ in read_counts(nodes[0]).values()), "every kind to be counted", 30, 0.1)
        finally:
            self.assertEqual(read_counts(nodes[2]), dict.fromkeys(FILTERS, (1, 3)))
        for name, each in (("ternmq_topic_messages_total", 1), ("ternmq_topic_payload_bytes_total", 3)):
            self.assertEqual(sum(node.metric(name) for node in set(nodes)), each * len(FILTERS))

    def test_one_node(self):
        settings, remote = self.start_remote()
        node = self.start(settings)
        self.check_every_kind([node] * 3, remote)

        self.assertEqual(self.declare(node, ["heard/qos1", "+/qos1"]), [])
        publisher = self.connect(node)
        publisher.publish_acked("heard/qos1", b"x")
        self.assertEqual(read_counts(node), {"heard/qos1": (2, 4), "+/qos1": (1, 1)})
        self.assertIsNone(node.metric("ternmq_topic_messages_total", filter="heard/qos0"))
        wait_for(lambda: publisher.publish_acked("heard/qos1", b"x") and list_metrics(node)["filters"][1]["messages_per_s"] > 0,
                 "a rate")
        code, out, err = ternctl("--endpoint", f"127.0.0.1:{node.admin_port}", "topics", "rates")
        self.assertEqual((code, err), (0, ""))
        self.assertRegex(out, r"^FILTER +MESSAGES/S +BYTES/S +MESSAGES +BYTES +UNDECLARED_ON\n"
                              r"heard/qos1 +\d+\.\d +\d+\.\d +\d+ +\d+")

        for filters, words in ((["a", "a#"], "entry 2: "), (["a", "a"], "duplicate"), (["$share/g/a"], "shared"),
                               (["$SYS/#"], "$SYS"), ([str(number) for number in range(65)], "at most 64")):
            problem, = self.declare(node, filters)
            self.assertIn("admin.topic_metrics: ", problem)
            self.assertIn(words, problem)
        self.assertEqual(list(read_counts(node)), ["heard/qos1", "+/qos1"])
        self.assertEqual(self.declare(node, []), [])
        self.assertEqual((read_counts(node), node.metric("ternmq_topic_messages_total")), ({}, None))

    def test_three_nodes(self):
        settings, remote = self.start_remote()
        nodes = self.enterContext(Cluster(3, settings))
        self.check_every_kind(list(nodes), remote)

        self.assertEqual(self.declare(nodes[1], ["heard/qos1", "other"]), [])
        undeclared = {row["filter"]: row["undeclared_on"] for row in list_metrics(nodes[0])["filters"]}
        self.assertEqual([undeclared[name] for name in ("heard/qos1", "heard/qos0", "other")],
                         [[], ["tern-1"], ["tern-0", "tern-2"]])

        nodes[2].kill()
        wait_for(lambda: list_metrics(nodes[0])["missing"] == [{"node": "tern-2", "reason": "the node is down"}],
                 "the node is down", 30, 0.2)
        code, out, err = ternctl("--endpoint", f"127.0.0.1:{nodes[0].admin_port}", "topics", "rates")
        self.assertEqual((code, "tern-2: the node is down" in err), (1, True), err)
        self.assertRegex(out, r"\nother .* tern-0\n")


if __name__ == "__main__":
    main()
