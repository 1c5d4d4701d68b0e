"""The admin API's live feed on three nodes: every kind of publish appears once, within bounds, and subscribers notice nothing."""

import base64
import os
import tempfile
import unittest

from harness import main, wait_for
from raw_client import RawClient
from support.admin_port import ask, part
from support.cluster import Cluster

WRITER = "writer-writer-writer"
READER = "reader-reader-reader"


class Feed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        tokens = os.path.join(cls.enterClassContext(tempfile.TemporaryDirectory()), "tokens")
        with open(tokens, "w", encoding="ascii") as file:
            file.write(f"{WRITER} write alice\n{READER} read bob\n")
        cls.nodes = cls.enterClassContext(Cluster(3, {"admin.token_file": tokens}))

    def connect(self, node, **options):
        client = RawClient(self.nodes[node].port, **options)
        self.addCleanup(client.close)
        return client

    def read(self, topic_filter, path="/export/feeds/test", token=WRITER, node=0):
        status, page, _ = ask(self.nodes[node], "GET", f"{path}?filter={part(topic_filter)}", token=token)
        self.assertEqual(status, 200, page)
        return page

    def open(self, topic_filter, **options):
        wait_for(lambda: not self.read(topic_filter, **options)["missing"], "the feed is open on all nodes", 30)

    def collect(self, topic_filter, count, **options):
        """Reads until `count` messages were returned or skipped. Returns the messages."""
        messages, skipped = [], []

        def complete():
            page = self.read(topic_filter, **options)
            messages.extend(page["messages"])
            skipped.append(int(page["skipped"]))
            return len(messages) + sum(skipped) >= count

        wait_for(complete, f"{count} messages in the feed", 30, 0.05)
        self.assertEqual(len(messages) + sum(skipped), count)
        return messages

    def test_every_kind_of_publish_appears_once_on_any_node(self):
        subscriber = self.connect(2, props={"session_expiry_interval": 60})
        subscriber.subscribe("once/#", qos=1)
        self.open("once/#")
        self.connect(0).publish("once/qos0", b"\xff\x00")
        self.connect(1).publish_acked("once/retained", b"r", retain=True, props={"content_type": "text/plain"})
        self.connect(2, props={"session_expiry_interval": 60}).publish_acked("once/qos2", b"2", qos=2)
        self.connect(0).publish_acked("once/large", b"x" * 100_000)
        self.connect(0).publish_acked("other", b"not asked for")
        self.connect(1, will={"topic": "once/will", "payload": b"gone"}).close()
        ask(self.nodes[1], "POST", "/publish", {"topic": "once/api", "text": "a", "qos": 1}, token=WRITER)
        for _ in range(6):
            subscriber.expect_publish()
        by_topic = {message["topic"]: message for message in self.collect("once/#", 6, node=1)}
        self.assertEqual({topic: base64.b64decode(message["payload"]) for topic, message in by_topic.items()},
                         {"once/qos0": b"\xff\x00", "once/retained": b"r", "once/qos2": b"2", "once/large": b"x" * 4096,
                          "once/will": b"gone", "once/api": b"a"})
        self.assertEqual(by_topic["once/large"]["payload_bytes"], 100_000)
        self.assertEqual([by_topic["once/retained"][field] for field in ("node", "qos", "retain", "content_type")],
                         ["tern-1", 1, True, "text/plain"])
        self.assertEqual(self.read("once/#")["messages"], [])

    def test_a_feed_is_no_subscriber_and_shows_no_refused_message(self):
        self.open("$SYS/fake")
        publisher = self.connect(1)
        self.assertGreaterEqual(publisher.publish_acked("$SYS/fake", b"x").reason, 0x80)
        self.assertEqual(self.read("$SYS/fake")["messages"], [])
        self.open("lonely")
        self.assertEqual(publisher.publish_acked("lonely", b"x").reason, 0x10, "no matching subscribers")
        self.collect("lonely", 1)

    def test_a_read_token_gets_only_retained_payloads(self):
        self.assertEqual(ask(self.nodes[0], "GET", "/export/feeds/test", token=READER)[0], 403)
        for token, role in ((READER, "read"), (WRITER, "write")):
            self.assertEqual(ask(self.nodes[0], "GET", "/hooks", token=token)[2]["TernMQ-Role"], role)
        reader = {"path": "/feeds/test", "token": READER}
        self.open("role/#", **reader)
        publisher = self.connect(2)
        publisher.publish_acked("role/live", b"secret", props={"content_type": "secret"})
        publisher.publish_acked("role/retained", b"public", retain=True)
        by_topic = {message["topic"]: message for message in self.collect("role/#", 2, **reader)}
        live = by_topic["role/live"]
        self.assertEqual((live.get("payload"), live["content_type"], live["payload_bytes"]), (None, "", 6))
        self.assertEqual(base64.b64decode(by_topic["role/retained"]["payload"]), b"public")

    def test_a_flood_is_sampled_and_counted(self):
        self.open("flood/#")
        publisher = self.connect(1)
        for _ in range(3000):
            publisher.publish("flood/busy", b"x")
        publisher.publish_acked("flood/quiet", b"y")
        messages = self.collect("flood/#", 3001)
        self.assertLessEqual(len(messages), 500)
        self.assertEqual(messages[-1]["topic"], "flood/quiet")
        wait_for(lambda: self.nodes[1].metric("ternmq_admin_feed_skipped_total") == 3001 - len(messages), "the metric")

    def test_invalid_requests_name_the_field(self):
        for path, field in (("x?filter=a%23", "filter"), ("x?filter=%24share%2Fg%2Fa", "filter"),
                            ("x?max_payload_bytes=65537", "max_payload_bytes"), ("x" * 65, "feed_id")):
            status, problem, _ = ask(self.nodes[0], "GET", f"/feeds/{path}", token=READER)
            self.assertEqual((status, problem["message"].partition(":")[0]), (400, field))

    # Last, because it takes all places.
    def test_unread_feeds_are_limited_and_close_by_themselves(self):
        answers = [ask(self.nodes[0], "GET", f"/feeds/idle-{number}", token=READER) for number in range(9)]
        self.assertEqual(answers[-1][0], 409)
        self.assertIn("8 live feeds are already open", answers[-1][1]["message"])
        # A read token has not used up the feeds of write tokens, which have the same limit.
        statuses = [ask(self.nodes[0], "GET", f"/export/feeds/idle-{number}", token=WRITER)[0] for number in range(9)]
        self.assertEqual((statuses[0], statuses[-1]), (200, 409))
        for node in self.nodes:
            wait_for(lambda: node.metric("ternmq_admin_feeds") == 0, "the feeds close", 40, 0.5)
        self.open("#")


if __name__ == "__main__":
    main()
