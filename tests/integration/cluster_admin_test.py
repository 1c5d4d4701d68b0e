"""The admin API of three nodes: whichever is asked, it answers for all of them."""

import datetime
import signal
import unittest
import urllib.parse

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient, unique
from support.admin_port import ask, part
from support.cluster import Cluster, leading


@ternmq_only
class ClusterAdmin(unittest.TestCase):
    """One cluster for all tests; each has clients of its own."""

    @classmethod
    def setUpClass(cls):
        cluster = Cluster(3)
        cls.nodes = cluster.__enter__()
        cls.addClassCleanup(cluster.__exit__, None, None, None)

    def do(self, node, verb, path, body=None, status=200, **query):
        answer = ask(node, verb, path + ("?" + urllib.parse.urlencode(query) if query else ""), body)
        self.assertEqual(answer[0], status, answer)
        return answer[1]

    def pages(self, path, rows, **query):
        """All rows, each page from the next node."""
        found, cursor, asked = [], "", 0
        while True:
            answer = self.do(self.nodes[asked % 3], "GET", path, cursor=cursor, **query)
            self.assertEqual(answer.get("missing", []), [])
            found += answer[rows]
            cursor, asked = answer["next"], asked + 1
            if not cursor:
                return found

    def connect(self, node, name, expiry_s=0):
        client = RawClient(node.port, client_id=name, props={"session_expiry_interval": expiry_s} if expiry_s else None)
        self.addCleanup(client.close)
        return client

    def test_clients_of_all_nodes_are_listed_through_each(self):
        names = {}
        for node in self.nodes:
            for _ in range(4):
                name = unique("list")
                self.connect(node, name)
                names[name] = node.settings["node.name"]
        for limit in (1, 3, 1000):
            rows = self.pages("/clients", "clients", limit=limit)
            self.assertEqual(sorted((row["client_id"], row["node"]) for row in rows if row["client_id"] in names),
                             sorted(names.items()))

    def test_a_client_is_found_and_disconnected_through_any_node(self):
        for node in self.nodes:
            for asked in self.nodes:
                name = unique("kick")
                client = self.connect(node, name)
                self.assertEqual(self.do(asked, "GET", f"/clients/{part(name)}")["node"], node.settings["node.name"])
                self.do(asked, "DELETE", f"/clients/{part(name)}")
                client.expect_closed(0x98)
        self.assertEqual(self.do(self.nodes[0], "GET", "/clients/nobody", status=404)["message"],
                         "no client nobody is connected")

    def test_a_message_published_through_any_node_reaches_durable_subscribers(self):
        topic = unique("durable")
        subscribers = [self.connect(node, unique("durable"), expiry_s=1000) for node in self.nodes]
        for subscriber in subscribers:
            subscriber.subscribe(topic, qos=1)
        for node in self.nodes:
            for qos, retain in ((1, False), (2, False), (1, True), (0, False)):
                body = {"topic": topic, "text": f"{qos} {retain}", "qos": qos, "retain": retain}
                self.assertTrue(self.do(node, "POST", "/publish", body)["matched"])
                for subscriber in subscribers:
                    subscriber.expect_publish(body["text"].encode())
        self.do(self.nodes[0], "DELETE", f"/retained/{topic}")
        for subscriber in subscribers:
            self.do(self.nodes[0], "DELETE", f"/sessions/{subscriber.client_id}")

    def test_sessions_are_those_of_the_cluster(self):
        names = [unique("session") for _ in range(6)]
        for index, name in enumerate(names):
            client = self.connect(self.nodes[index % 3], name, expiry_s=1000)
            client.subscribe(f"{name}/#", qos=1)
        for index, name in enumerate(names):
            for node in self.nodes:
                session = self.do(node, "GET", f"/sessions/{name}")
                self.assertEqual((session["connected"], session["subscriptions"]), (True, 1))
        listed = [row["client_id"] for row in self.pages("/sessions", "sessions", limit=2)]
        self.assertEqual(sorted(name for name in listed if name in names), sorted(names))
        for index, name in enumerate(names):
            self.do(self.nodes[(index + 1) % 3], "DELETE", f"/sessions/{name}")
        for node in self.nodes:
            self.do(node, "GET", f"/sessions/{names[0]}", status=404)

    def test_shards_are_told_as_their_leader_knows_them(self):
        names = {node.settings["node.name"] for node in self.nodes}

        def level(shards):
            return all(copy["votes"] and copy["behind"] == 0 for shard in shards for copy in shard["copies"])

        for node in self.nodes:
            shards = wait_for(lambda node=node: next(filter(level, [self.do(node, "GET", "/cluster/shards")["shards"]]), None),
                              "all copies to be level", 30)
            self.assertEqual([shard["shard"] for shard in shards], list(range(16)))
            for shard in shards:
                self.assertEqual({copy["node"] for copy in shard["copies"]}, names)
                self.assertIn(shard["leader"], names)

    def test_subscriptions_are_listed_once(self):
        topic, wanted = unique("subscribed"), set()
        for number, node in enumerate(self.nodes):
            for expiry_s in (0, 1000):
                name = unique("subscriber")
                self.connect(node, name, expiry_s).subscribe(f"{topic}/{number}", f"{topic}/+")
                wanted |= {(name, f"{topic}/{number}", bool(expiry_s)), (name, f"{topic}/+", bool(expiry_s))}
        def found(**query):
            rows = self.pages("/subscriptions", "subscriptions", filter=f"{topic}/#", **query)
            self.assertEqual(len(rows), len({(row["client_id"], row["filter"]) for row in rows}))
            return {(row["client_id"], row["filter"], row["durable"]) for row in rows}
        for limit in (1, 5, 1000):
            self.assertEqual(found(limit=limit), wanted)
        self.assertEqual(found(kind="durable"), {row for row in wanted if row[2]})
        self.assertEqual(found(kind="ephemeral"), {row for row in wanted if not row[2]})
        for name in {row[0] for row in wanted}:
            self.assertEqual(found(client_id=name), {row for row in wanted if row[0] == name})
        self.do(self.nodes[0], "GET", "/subscriptions", client_id="nobody", status=404)

    def test_a_trace_follows_a_message_from_node_to_node(self):
        topic, publisher, subscriber = unique("traced"), unique("publisher"), unique("subscriber")
        for expiry_s in (0, 1000):
            receiver = self.connect(self.nodes[1], subscriber, expiry_s)
            receiver.subscribe(topic, qos=1)
            trace_id = self.do(self.nodes[2], "POST", "/traces", {"filter": topic})["trace_id"]
            sender = self.connect(self.nodes[0], publisher)
            sender.publish_acked(topic, b"x")
            receiver.ack(PUBACK, receiver.expect_publish(b"x").packet_id)
            events, cursor = [], ""

            def acknowledged():
                nonlocal events, cursor
                seen = self.do(self.nodes[len(events) % 3], "GET", f"/traces/{trace_id}", cursor=cursor)
                events, cursor = events + seen["events"], seen["next"]
                return any(event["step"] == "ACKNOWLEDGED" for event in events)

            wait_for(acknowledged, "the whole way of the message", 30)
            times = [datetime.datetime.fromisoformat(event["time"]) for event in events]
            self.assertEqual(times, sorted(times))
            steps = [(event["step"], event["node"], event["client_id"]) for event in events]
            self.assertEqual(steps[0], ("RECEIVED", "tern-0", publisher))
            self.assertIn(("SENT", "tern-1", subscriber), steps)
            self.assertIn(("ACKNOWLEDGED", "tern-1", subscriber), steps)
            self.do(self.nodes[0], "DELETE", f"/traces/{trace_id}")
            self.do(self.nodes[1], "GET", f"/traces/{trace_id}", status=404)
            receiver.disconnect()
            sender.disconnect()


@ternmq_only
class PausedNode(unittest.TestCase):
    """A cluster of its own, because the paused node may be declared down after it has gone on."""

    def test_a_node_that_does_not_answer_is_named(self):
        nodes = self.enterContext(Cluster(3))
        leader = wait_for(lambda: leading(nodes), "a node to lead")
        asked, silent = (node for node in nodes if node is not leader)
        name = silent.settings["node.name"]

        def list_missing():
            status, answer, _ = ask(asked, "GET", "/clients")
            self.assertEqual(status, 200, answer)
            return answer["missing"]

        def named():
            """Whether the answer came before the others had declared the silent node down."""
            silent.process.send_signal(signal.SIGSTOP)
            try:
                missing = list_missing()
            finally:
                silent.process.send_signal(signal.SIGCONT)
            silent.await_ready()
            return [node["node"] for node in missing] == [name] and missing[0]["reason"]

        wait_for(named, "a list that names the node that was stopped", 60)
        wait_for(lambda: not list_missing(), "all nodes to answer again", 30)


if __name__ == "__main__":
    main()
