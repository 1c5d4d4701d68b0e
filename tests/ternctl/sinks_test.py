"""Operating sinks with ternctl and the API, on one node and on three."""

import json
import tempfile
import threading

from streams_test import DEADLINE_S, BrokerProcess, Cluster, StreamCase, are_leaders_spread, ask, main, wait_for
from support.http_service import HttpService, accept

SECRET = "hunter2hunter2"


class SinkCase(StreamCase):
    def add_sink(self, **source):
        self.service = self.enterContext(HttpService())
        url = self.service.url.replace("//", f"//user:{SECRET}@") + f"?key={SECRET}"
        self.sink = {"name": self.name, "filter": f"{self.name}/#", **(source or {"partitions": 16, "max_bytes": "16MiB"}),
                     "dead_letters": {"max_bytes": "1MiB"}, "retry": {"min": "20ms", "max": "100ms"}, "http": {"url": url}}
        self.configure(self.nodes, self.sink)
        wait_for(lambda: all(ask(node, "GET", f"/sinks/{self.name}")[0] == 200 for node in self.nodes),
                 "the sink", DEADLINE_S, 0.05)
        self.await_sink(state="running")

    def configure(self, nodes, *sinks):
        for node in nodes:
            node.settings["sinks"] = list(sinks)
            with open(node.config_path, "w", encoding="utf-8") as file:
                file.write(node._configuration())
            self.assertEqual(ask(node, "POST", "/config/reload", {})[0], 200)

    def call(self, *arguments, **options):
        answer = super().call(*arguments, **options)
        self.assertNotIn(SECRET, json.dumps(answer))
        return answer

    def await_sink(self, **expected):
        return self.await_info("/sinks/@", **expected)

    def take_written(self):
        requests, self.service.accepted = self.service.accepted, []
        return [json.loads(line)["text"] for request in requests for line in request.body.splitlines()]


class CommonCases:
    def test_a_paused_sink_is_tested_and_seeks(self):
        self.ctl("stream add @-log @/# --partitions 16 --max-bytes 16MiB")
        self.add_sink(stream=f"{self.name}-log")
        sent = self.publish(range(10))
        self.await_sink(written="10", lag_messages="0")
        self.assertCountEqual(self.take_written(), sent)
        self.await_metric("ternmq_sink_written_total", 10, sink=self.name)
        self.assertRegex(self.ctl("sink list"), r"\n@ +http +@-log +running +10 +0 ")
        self.assertIn("'ternctl sink pause @'", self.ctl("sink seek @ earliest", 1))
        self.assertEqual(self.ctl("sink pause @"), "paused sink @\n")
        sent += self.publish(range(10, 20))
        self.await_sink(state="paused", lag_messages="10")
        self.assertRegex(self.ctl("explain --topic @/1"), r"(?s)kept for 1 sink\..*until the sink is resumed")
        shown = self.ctl("sink test @ --topic @/1 --message hello --client-id me --property a=b=c").splitlines()
        record = json.loads(shown[1])
        self.assertEqual((record["text"], record["client_id"], record["properties"]["user_properties"]),
                         ("hello", "me", [{"name": "a", "value": "b=c"}]))
        self.assertIn("outside its filter @/#", self.ctl("sink test @ --topic other"))

        fifth = self.call("GET", "/export/streams/@-log")["messages"][5]["time"]
        for start, lag in (("earliest", 20), ("latest", 0), ("-1h", 20), ("2999-01-01T00:00:00Z", 0), (fifth, 15)):
            self.assertIn(f"is now {lag} messages behind", self.ctl(f"sink seek @ {start}"))
        self.assertEqual(self.service.accepted, [])
        self.ctl("sink resume @")
        self.await_sink(state="running", lag_messages="0")
        self.assertCountEqual(self.take_written(), sent[5:])

    def test_a_stuck_message_is_skipped_and_retried(self):
        self.add_sink()
        self.assertIn("nothing was skipped", self.ctl("sink skip @", 1))
        failure = 500, {}, f"oh\x1b {SECRET}".encode()
        self.service.answer = lambda request: failure if b"poison" in request.body else accept(request)
        client = self.connect()
        for payload in (b"poison", b"good"):
            client.publish_acked(f"{self.name}/a", payload)
        self.assertIn("500", self.await_sink(state="retrying", lag_messages="2")["last_error"])
        self.assertRegex(self.ctl("sink show @"), r"\n\d+ +\d+ +\S+ +retrying +yes +2 .*500")
        self.await_metric("ternmq_sink_up", len(self.nodes) - 1, sink=self.name)
        self.assertRegex(self.ctl("explain --topic @/a"), r"(?s)Sink @ is retrying.*because the sink is retrying")
        self.assertIn("becomes a dead letter", self.ctl("sink skip @"))
        self.await_sink(state="running", lag_messages="0", dead_letters="1")
        self.assertRegex(self.ctl("sink list"), r"\n@ .* running .*dead letter.* \(at 20\S+Z\)\n")
        self.assertRegex(self.ctl("stream read @.dead"), "skipped: .*500.*poison")
        self.await_metric("ternmq_sink_up", len(self.nodes), sink=self.name)
        self.service.answer = accept
        self.assertEqual(self.ctl("sink retry @"), "retried 1 dead letter\n")
        self.await_sink(written="2", dead_letters="0")
        self.assertEqual(self.take_written(), ["good", "poison"])

    def test_dead_letters_are_selected_by_a_part_of_their_error(self):
        self.add_sink()
        self.service.answer = lambda request: (400, {}, b"too hot" if b"hot" in request.body else b"too cold")
        client = self.connect()
        for count, payload in enumerate((b"hot", b"cold", b"colder"), 1):
            client.publish_acked(f"{self.name}/{payload.decode()}", payload)
            self.await_sink(dead_letters=str(count))
        self.service.answer = accept
        self.assertIn("no dead letter of @ matches", self.ctl("sink discard @ --reason warm", 1))
        self.call("POST", "/sinks/@/discard", {"reason": ""}, 400)
        self.assertEqual(self.ctl("sink retry @ --filter +/colder"), "retried 1 dead letter\n")
        self.assertEqual(self.ctl("sink discard @ --reason cold"), "discarded 1 dead letter\n")
        self.await_sink(written="1", dead_letters="1")
        self.assertEqual((self.take_written(), self.read("@.dead")), (["colder"], ["hot"]))

    def test_a_retried_dead_letter_is_written_although_the_filter_has_changed(self):
        self.add_sink()
        self.service.answer = lambda request: (400, {}, b"not yet")
        client = self.connect()
        client.publish_acked(f"{self.name}/old", b"old")
        self.await_sink(dead_letters="1")
        self.service.answer = accept
        self.configure(self.nodes, {**self.sink, "filter": f"{self.name}/new"})
        self.await_sink(filter=f"{self.name}/new", state="running")
        client.publish_acked(f"{self.name}/old", b"outside")
        self.assertEqual(self.ctl("sink retry @"), "retried 1 dead letter\n")
        self.await_sink(written="1", dead_letters="0", lag_messages="0")
        self.assertEqual(self.take_written(), ["old"])

    def test_only_a_sink_that_no_node_has_is_deleted(self):
        self.add_sink()
        self.configure(self.nodes[1:])
        self.assertIn("configuration", self.ctl("sink delete @", 1))
        self.configure(self.nodes[:1])
        self.await_sink(state="blocked", target="")
        wait_for(lambda: all(ask(node, "GET", f"/streams/{self.name}")[1]["source"] == "api" for node in self.nodes),
                 "the release from the files", DEADLINE_S, 0.05)
        self.assertEqual(self.ctl("sink delete @"), "deleted sink @\n")
        self.assertIn("no sink named @", self.ctl("sink show @", 1))
        self.assertNotIn("@", self.ctl("stream list"))


class OneNode(CommonCases, SinkCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = [cls.enterClassContext(BrokerProcess())]

    def test_pause_reports_a_batch_in_flight(self):
        self.add_sink()
        arrived, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def hold(request):
            arrived.set()
            released.wait()
            return accept(request)
        self.service.answer = hold
        self.ctl("sink pause @")
        self.publish([1])
        wait_for(lambda: self.await_sink().get("full_in_s"), "an estimate", DEADLINE_S, 0.1)
        self.ctl("sink resume @")
        self.assertTrue(arrived.wait(DEADLINE_S))
        self.assertIn("still writing", self.ctl("sink pause @", 1))
        released.set()
        self.ctl("sink pause @")
        self.assertEqual(len(self.take_written()), 1)

    def test_sinks_are_no_queues_and_bad_input_names_its_cause(self):
        self.add_sink()
        self.ctl("queue add q q --max-bytes 1MiB")
        self.assertNotIn("@", self.ctl("queue list"))
        self.assertNotIn("\nq ", self.ctl("sink list"))
        stream = self.call("GET", "/streams/@")
        self.assertEqual((stream["kind"], stream["consumers"][0]["kind"]), ("sink", "sink"))
        for verb, path in (("GET", ""), ("POST", ""), ("DELETE", ""), ("POST", "/purge"), ("POST", "/retry"),
                           ("POST", "/discard")):
            self.call(verb, f"/queues/@{path}", status=404)
        for line in ("show q", "pause q", "resume q", "skip q", "retry q", "discard q --reason a", "seek q latest",
                     "delete q", "test q --topic a"):
            self.assertIn("no sink named q", self.ctl(f"sink {line}", 1))
        self.configure(self.nodes, {**self.sink, "http": {"url": self.service.url, "format": "raw"}})
        for line, code, cause in (("seek @ soon", 1, "start: expected"), ("seek @", 2, "START"), ("test @", 2, "--topic"),
                                  ("test @ --topic a/#", 1, "topic: "), ("test @ --topic a --property b", 2, "NAME=VALUE"),
                                  (f"test @ --topic @/{'a' * 5000}", 1, "would be a dead letter")):
            self.assertIn(cause, self.ctl(f"sink {line}", code))
        self.service.stop()
        self.assertIn("cannot write to the target", self.ctl("sink test @ --topic @/1", 1))


class ThreeNodes(CommonCases, SinkCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3)).nodes
        wait_for(lambda: are_leaders_spread(cls.nodes), "spread leaders", DEADLINE_S, 0.05)

    def test_a_node_without_the_sink_blocks_only_its_partitions(self):
        self.add_sink()
        lacking = self.nodes[0].settings["node.name"]
        self.configure(self.nodes[:1])
        wait_for(lambda: {(row["node"] == lacking, row["state"]) for row in self.await_sink(state="blocked")["partitions"]}
                 == {(True, "blocked"), (False, "running")}, "each partition's state", DEADLINE_S, 0.05)
        self.service.stop()
        client = self.connect()
        for number in range(32):
            client.publish_acked(f"{self.name}/{number}", b"x")

        def list_problems():
            return {(item["kind"], item["node"] == lacking) for item in self.call("GET", "/problems")["problems"]
                    if (item["subject_type"], item["subject"]) == ("sink", self.name)}
        wait_for(lambda: list_problems() == {("sink_blocked", True), ("sink_retrying", False)}, "the problems", DEADLINE_S, 0.2)
        self.service.start()
        self.configure(self.nodes[:1], self.sink)
        self.await_sink(state="running", lag_messages="0")


class Roles(StreamCase):
    def test_a_read_token_cannot_make_a_node_connect_and_a_test_is_audited_without_its_payload(self):
        viewer, admin = "r" * 32, "w" * 32
        tokens = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print(f"{viewer} read viewer\n{admin} write admin", file=tokens, flush=True)
        sink = {"name": "s", "filter": "s", "http": {"url": self.enterContext(HttpService()).url}}
        node = self.enterContext(BrokerProcess({"admin.token_file": tokens.name, "sinks": [sink]}))
        self.assertEqual(ask(node, "GET", "/sinks", token=viewer)[0], 200)
        body = {"topic": "s", "payload": "YWJj"}
        self.assertEqual([ask(node, "POST", "/sinks/s/test", body, token=token)[0] for token in (viewer, admin)], [403, 200])
        self.assertIn("<3 bytes>", node.await_lines("TestSink", 2)[1])


if __name__ == "__main__":
    main()
