"""Operating streams and work queues with ternctl and the API, on one node and on three."""

import base64
import concurrent.futures
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))

from harness import BrokerProcess, Program, main, wait_for  # noqa: E402
from raw_client import PUBACK, RawClient, unique  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster, are_leaders_spread  # noqa: E402
from support.hung_thread import stop_store_thread  # noqa: E402

DEADLINE_S = 60
FAILED = 0x80
PAYLOAD_INVALID = 0x99
DURABLE = {"clean": False, "props": {"session_expiry_interval": 600}}


def decode_payloads(messages):
    return [base64.b64decode(message["payload"]).decode() for message in messages]


class StreamCase(unittest.TestCase):
    nodes = []

    def setUp(self):
        self.name = unique("s")
        self.calls = 0

    def pick(self):
        """Another node for each connection and call."""
        self.calls += 1
        return self.nodes[self.calls % len(self.nodes)]

    def make_command(self, line):
        """`@` stands for the test's own name."""
        return [os.environ["TERNCTL"], "--endpoint", f"127.0.0.1:{self.pick().admin_port}", *line.replace("@", self.name).split()]

    def ctl(self, line, code=0):
        done = subprocess.run(self.make_command(line), capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, code, (line, done.stderr))
        return (done.stdout + done.stderr).replace(self.name, "@")

    def call(self, verb, path, body=None, status=200, **query):
        query = {key: str(value).replace("@", self.name) for key, value in query.items()}
        got, answer, _ = ask(self.pick(), verb, f"{path.replace('@', self.name)}?{urllib.parse.urlencode(query)}", body)
        self.assertEqual(got, status, answer)
        return answer

    def await_info(self, path, **expected):
        def fetch():
            info = self.call("GET", path)
            return info if not info["partial"] and expected.items() <= info.items() else None
        return wait_for(fetch, f"{expected} in {path}", DEADLINE_S, 0.05)

    def await_metric(self, name, value, **labels):
        wait_for(lambda: sum(node.metric(name, **labels) or 0 for node in self.nodes) == value, f"{name} = {value}",
                 DEADLINE_S, 0.05)

    def connect(self, *filters, **options):
        client = RawClient(self.pick().port, keepalive=0, deadline_s=DEADLINE_S, **options)
        self.addCleanup(client.close)
        if filters:
            suback = client.subscribe(*(text.replace("@", self.name) for text in filters), qos=1)
            self.assertEqual(suback.reasons, [1] * len(filters))
        return client

    def publish(self, numbers, size=0):
        """Returns the payloads. Each is appended before the next is sent, so their times rise."""
        client = self.connect()
        for number in numbers:
            client.publish_acked(f"{self.name}/{number % 10}", str(number).ljust(size).encode())
        return [str(number).ljust(size) for number in numbers]

    def read_pages(self, **query):
        pages = [self.call("GET", "/export/streams/@", **query)]
        while pages[-1]["next"]:
            pages.append(self.call("GET", "/export/streams/@", **{**query, "cursor": pages[-1]["next"]}))
        return [message for page in pages for message in page["messages"]], pages

    def read(self, arguments):
        return decode_payloads(map(json.loads, self.ctl(f"-o json stream read {arguments}").splitlines()))

    def await_readers(self, *expected):
        """Each is (client, connected, lag, lost)."""
        def fetch():
            readers = self.await_info("/streams/@")["readers"]
            rows = tuple((row["client_id"].replace(self.name, "@"), row["connected"], int(row["lag_messages"]), int(row["lost"]))
                         for row in readers["worst"])
            return not readers["partial"] and rows == expected
        wait_for(fetch, f"the readers {expected}", DEADLINE_S, 0.05)

    def fail_jobs(self, count, choose_reason=lambda job: PAYLOAD_INVALID):
        """Acknowledges so many deliveries with an error."""
        worker = self.connect("$queue/@")
        for _ in range(count):
            job = worker.expect_publish()
            worker.ack(PUBACK, job.packet_id, choose_reason(job))
        worker.ping()
        worker.disconnect()


class CommonCases:
    def test_a_read_starts_at_the_offset_of_a_delivery(self):
        self.ctl("stream add @ @/# --partitions 3 --max-bytes 1MiB")
        sent = self.publish(range(30))
        reader = self.connect()
        reader.subscribe(f"$stream/{self.name}@earliest", qos=1)
        offsets = {}
        for packet in (reader.expect_publish() for _ in sent):
            offsets[packet.payload.decode()] = dict(packet.properties["user_property"])["ternmq-offset"]
        partition = offsets["14"].split(":")[0]
        neighbours = [payload for payload in sent if offsets[payload].startswith(f"{partition}:")]
        skipped = neighbours[:neighbours.index("14")]
        self.assertEqual(self.read(f"@ --from {offsets['14']}"), neighbours[len(skipped):])
        messages, _ = self.read_pages(limit=4, **{"from": f"-1h,{offsets['14']}"})
        self.assertEqual(decode_payloads(messages), [payload for payload in sent if payload not in skipped])
        self.assertEqual(self.read(f"@ --from {partition}:1000"), [])
        now = int(time.time())
        self.assertEqual((self.read(f"@ --from {now - 600}"), self.read(f"@ --to {(now - 600) * 1000}")), (sent, []))
        self.assertEqual(self.read(f"@ --from {now + 600}"), [])

    def test_durable_readers_show_their_lag_and_losses(self):
        self.ctl("stream add @ @/# --partitions 3 --max-bytes 1MiB")
        self.connect("$stream/@").disconnect()
        self.connect("$stream/@", client_id=f"{self.name}early", **DURABLE).disconnect()
        self.await_readers(("@early", False, 0, 0))
        self.publish(range(10))
        self.await_readers(("@early", False, 10, 0))
        self.ctl("stream purge @")
        self.connect("$stream/@/#", client_id=f"{self.name}late", **DURABLE).disconnect()
        self.publish(range(4))
        self.await_readers(("@early", False, 4, 10), ("@late", False, 4, 0))
        self.assertRegex(self.ctl("stream show @"), r"\nREADER .*\n@early +offline +4 +10 +\$stream/@\n@late +offline +4 +0 ")
        reader = self.connect(client_id=f"{self.name}early", **DURABLE)
        for _ in range(4):
            reader.ack(PUBACK, reader.expect_publish().packet_id)
        self.await_readers(("@early", True, 0, 10), ("@late", False, 4, 0))

    def test_dead_letters_are_retried_and_deleted_by_topic_reason_and_offset(self):
        def list_dead():
            return {decode_payloads([each])[0]: each for each in self.call("GET", "/export/streams/@.dead")["messages"]}

        def select(*payloads):
            return ",".join(f"{dead[payload]['partition']}:{dead[payload]['offset']}" for payload in payloads)

        self.ctl("queue add @ @/# --partitions 3 --max-bytes 1MiB --dead-letters-max-bytes 1MiB "
                 "--retry-attempts 2 --retry-min 10ms")
        self.publish(range(10))
        times = [message["time"] for message in self.read_pages()[0]]
        self.fail_jobs(13, lambda job: FAILED if job.payload in b"789" else PAYLOAD_INVALID)
        self.await_info("/queues/@", dead_letters="10")
        dead = list_dead()
        self.assertEqual([(each["original_time"], each["attempts"], each["reason"]) for _, each in sorted(dead.items())],
                         [(times[n], *((2, "failed") if n >= 7 else (1, "rejected"))) for n in range(10)])
        self.assertRegex(self.ctl("stream read @.dead @/8"), f"ORIGINAL_TIME +ATTEMPTS .*\n.* @/8 +failed +{times[8]} +2 +8\n")
        for line in ("discard @ --filter @/none", "retry @ --filter @/1 --reason failed", "discard @ --offsets 0:1000"):
            self.assertIn("no dead letter of @ matches", self.ctl(f"queue {line}", 1))
        self.assertEqual(self.ctl("queue retry @ --filter +/5"), "retried 1 dead letter\n")
        self.assertEqual(self.ctl(f"queue discard @ --offsets {select('6', '8', '6', '5')}"), "discarded 2 dead letters\n")
        self.assertEqual(self.ctl("queue discard @ --reason failed"), "discarded 2 dead letters\n")
        self.assertEqual(self.call("POST", "/queues/@/retry", {"offsets": select("3"), "reason": "rejected"}),
                         {"retried": "1", "remaining": "0", "expired": "0", "full": False})
        self.assertCountEqual(list_dead(), "0124")
        self.await_info("/queues/@", dead_letters="4", lag_messages="2")
        worker = self.connect("$queue/@")
        self.assertCountEqual([worker.expect_publish().payload for _ in range(2)], [b"3", b"5"])

    def test_a_stream_is_added_changed_purged_and_deleted(self):
        self.assertIn("added stream @\n", self.ctl("stream add @ @/# x/@ --partitions 4 --max-age 36h --max-bytes 2MiB"))
        self.publish(range(20))
        info = self.await_info("/streams/@", messages="20", limit_bytes="2097152", kind="stream", source="api")
        self.assertEqual(sum(int(part["bytes"]) for part in info["partitions"]), int(info["bytes"]))
        messages, _ = self.read_pages()
        self.assertEqual((info["oldest"], info["newest"]), (messages[0]["time"], messages[-1]["time"]))
        self.await_metric("ternmq_stream_bytes", int(info["bytes"]), stream=self.name)
        self.assertRegex(self.ctl("streams list"), r"\n@ +stream +ok +4 +20 +\d+ +2MiB +36h +20\S+ +@/#, x/@\n")
        self.assertEqual(self.ctl("stream set @ --filter a/@ --filter b/@ --max-age never --keep-qos0 false"),
                         "changed stream @\n")
        self.assertEqual(json.loads(self.ctl("stream show @ -o json"))["definition"],
                         {"name": "@", "filters": ["a/@", "b/@"], "partitions": 4, "max_age": "never", "max_bytes": "2MiB",
                          "full": "drop_oldest", "keep_qos0": False})
        self.assertEqual(self.ctl("stream purge @"), "purged 20 messages\n")
        self.assertRegex(self.ctl("stream show @"), r"(?s)\nmessages +0\n.*\nPARTITION .*\n3 +\d+ +ok +0 +0 ")
        self.assertEqual(self.read("@"), [])
        self.assertEqual(self.ctl("stream delete @"), "deleted stream @\n")
        self.call("GET", "/streams/@", status=404)

    def test_partitions_are_merged_by_time(self):
        self.ctl("stream add @ @/# --partitions 5 --max-bytes 16MiB")
        at_start = self.call("GET", "/export/streams/@", **{"from": "latest"})["resume"]
        sent = self.publish(range(60), size=20_000)
        self.assertGreater(len(self.read_pages(limit=1000)[1]), 1, "a page has a size limit")
        messages, pages = self.read_pages(limit=7, cursor=at_start)
        self.assertEqual(decode_payloads(messages), sent)
        self.assertEqual(max(len(page["messages"]) for page in pages), 7)
        self.assertGreater(len({message["partition"] for message in messages}), 1)
        self.assertEqual(self.read("@ @/3 --from -1h"), sent[3::10])
        self.assertEqual(self.read(f"@ --from {messages[11]['time']} --to {messages[47]['time']} --follow"), sent[11:47])
        self.assertEqual(self.read("@ --to -1h") + self.read("@ other/#"), [])
        at_end, in_future = (self.call("GET", "/export/streams/@", **{"from": start})
                             for start in ("latest", "2999-01-01T00:00:00Z"))
        self.assertEqual(at_end["messages"] + in_future["messages"], [])
        later = self.publish(range(60, 70))
        for page, expected in ((pages[-1], later), (at_end, later), (in_future, [])):
            self.assertEqual(decode_payloads(self.read_pages(cursor=page["resume"])[0]), expected)

    def test_a_queue_shows_its_members_and_retries_dead_letters(self):
        self.ctl("queue add @ @/# --partitions 2 --max-bytes 1MiB --dead-letters-max-bytes 1MiB --retry-min 250ms")
        self.ctl("queue set @ --retry-attempts 9 --ack-timeout 1h --prefetch 10")
        self.publish(range(10))
        info = self.await_info("/queues/@", lag_messages="10", member_count=0)
        self.assertEqual(info["definition"]["retry"], {"attempts": 9, "min": "250ms", "max": "1m"})
        self.assertGreater(info["lag_s"], 0)
        self.await_metric("ternmq_consumer_lag_messages", 10, consumer=self.name)
        worker = self.connect("$queue/@", client_id=self.name)
        jobs = [worker.expect_publish() for _ in range(10)]
        for job, reason in zip(jobs, (PAYLOAD_INVALID, PAYLOAD_INVALID, 0)):
            worker.ack(PUBACK, job.packet_id, reason)
        self.await_info("/queues/@", lag_messages="7", dead_letters="2", members=[{"client_id": self.name, "in_flight": 7}])
        self.assertRegex(self.ctl("queue list"), r"\n@ +ok +1 +7 +\d+ +7 +0 +2 +0 +@/#\n")
        self.assertRegex(self.ctl("queue show @"), r"(?s)\nretry.attempts +9\n.*\nMEMBER +IN_FLIGHT\n@ +7\n")
        self.assertEqual(self.ctl("stream read @.dead").count(" rejected "), 2)
        self.assertEqual(self.ctl("queue retry @"), "retried 2 dead letters\n")
        self.assertCountEqual([worker.expect_publish().payload for _ in range(2)], [job.payload for job in jobs[:2]])
        self.await_metric("ternmq_dead_letters_total", 2, consumer=self.name)
        self.assertEqual(self.ctl("queue purge @"), "purged 9 messages\n")
        self.await_info("/queues/@", lag_messages="0", lag_s=0, dead_letters="0", dead_letters_total="2", lost="0")
        self.assertEqual(self.ctl("queue delete @"), "deleted queue @\n")
        self.call("POST", "/queues", info["definition"])
        self.await_info("/queues/@", definition=info["definition"], dead_letters_total="0")

    def test_explain_agrees_with_deliveries(self):
        def explain(**query):
            def fetch():
                answer = self.call("GET", "/explain/message", topic="@/1", **query)
                return None if answer["missing"] else answer
            return wait_for(fetch, "a complete answer", DEADLINE_S, 0.05)

        member = self.connect("$share/@q/@/1", client_id=f"{self.name}m")
        self.assertEqual(len(explain()["groups"]), 1)
        self.ctl("stream add @ @/# --max-bytes 1MiB --keep-qos0 false")
        self.ctl("queue add @q @/1 --stream @ --dead-letters-max-bytes 1MiB")
        self.ctl("queue add @other @/2 --stream @ --dead-letters-max-bytes 1MiB")
        readers = [self.connect("$stream/@"), self.connect("$stream/@/+/1", props={"session_expiry_interval": 100})]
        self.connect("$stream/@/+/2")
        answer = explain()
        self.assertEqual(answer["groups"], [])
        self.assertEqual(answer["summary"], "It would be queued for 2 subscribers, kept in 1 stream and kept in 1 queue.")
        self.assertIn("waits in the work queue", explain(to="@m")["summary"])
        self.assertRegex(self.ctl("explain --topic @/1"), r"\n@q +queue +0 +kept .*\$share/@q/@/1")
        answer = explain(qos=0)
        self.assertEqual(([row["outcome"] for row in answer["streams"]], len(answer["groups"])), (["skipped"] * 2, 1))
        self.ctl("publish @/1 -m zero")
        member.expect_publish(b"zero")
        self.assertEqual(self.ctl("publish @/1 -q 1 -m one"), "published\n")
        for client in (member, *readers):
            client.expect_publish(b"one")
        self.assertIn("Nobody would get it, because $stream/", self.ctl("explain --topic $queue/x"))
        self.assertIn("reserved", self.call("POST", "/publish", {"topic": "$queue/x"}, status=400)["message"])

    def test_a_full_stream_refuses_publishes(self):
        self.ctl("queue add @ @/# --max-bytes 4KiB --dead-letters-max-bytes 1MiB")
        self.publish([0, 1], size=2500)
        self.await_info("/queues/@", full=True)
        self.await_metric("ternmq_stream_full", 1, stream=self.name)

        def await_refusal(text):
            wait_for(lambda: all(self.call("GET", "/explain/message", topic="@/1")["refusal"] == text for _ in self.nodes),
                     f"the refusal '{text}' on all nodes", DEADLINE_S, 0.05)
        await_refusal(f"stream {self.name} is full")
        self.assertIn("a matching stream is full", self.ctl("publish @/1 -q 1 -r -m x", code=1))
        self.call("GET", "/retained/@%2F1", status=404)
        self.await_metric("ternmq_messages_dropped_total", 1, reason="stream_full")
        self.assertEqual(self.ctl("queue purge @"), "purged 2 messages\n")
        await_refusal("")
        self.ctl("publish @/1 -q 1 -m x")


class OneNode(CommonCases, StreamCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = [cls.enterClassContext(BrokerProcess())]

    def test_statistics_are_kept_without_a_subscriber(self):
        self.nodes = [self.enterContext(BrokerProcess(settings={"mqtt.sys_interval": 1}))]
        self.ctl("stream add @ $SYS/broker/uptime --max-bytes 1MiB")
        wait_for(lambda: "$SYS/broker/uptime" in self.ctl("stream read @"), "a statistic", DEADLINE_S, 0.1)

    def test_a_message_keeps_its_properties_and_stays_text(self):
        self.ctl("stream add @ @ --max-bytes 1MiB")
        props = {"content_type": "a/b", "user_property": [("k", "v")], "message_expiry_interval": 1000}
        self.connect(client_id="sensor").publish_acked(self.name, b"a\n\x1b\xff", props=props)
        message, = self.read_pages(max_payload_bytes=1)[0]
        expected = {"payload": "YQ==", "payload_bytes": 4, "publisher": "sensor", "qos": 1, "content_type": "a/b",
                    "user_properties": [{"name": "k", "value": "v"}]}
        self.assertEqual({key: message[key] for key in expected}, expected)
        self.assertLessEqual(message["expires_in_s"], 1000)
        self.assertRegex(self.ctl("stream read @"), r"Z +0:0 +@ +a\\x0a\\x1b\\xff\n$")

    def test_a_mistyped_selection_changes_nothing(self):
        self.ctl("queue add @ @/# --max-bytes 1MiB --dead-letters-max-bytes 1MiB")
        self.publish([0])
        self.fail_jobs(1)
        self.await_info("/queues/@", dead_letters="1")
        self.assertIn("to delete all, purge the stream @.dead", self.ctl("queue discard @", 1))
        mistakes = {"filter": ["", "a/#/b"], "reason": ["", "e"], "topic": ["a"],
                    "offsets": ["", "0", "1:0", "0:0,", "0:-1", "earliest", "0:0,latest", ",".join(["0:0"] * 101)]}
        for action in ("retry", "discard"):
            for field, values in mistakes.items():
                for value in values:
                    self.assertIn(field, self.call("POST", f"/queues/@/{action}", {field: value}, 400)["message"])
            unset = subprocess.run([*self.make_command(f"queue {action} @ --filter"), ""], capture_output=True, check=False)
            self.assertNotEqual(unset.returncode, 0)
        self.await_info("/queues/@", dead_letters="1", lag_messages="0")

    def test_a_retry_reports_expired_messages_and_a_full_queue(self):
        self.ctl("queue add @ @/# --max-bytes 8KiB --dead-letters-max-bytes 1MiB")
        self.connect().publish_acked(f"{self.name}/x", b"x", props={"message_expiry_interval": 1})
        wait_for(lambda: not self.read("@"), "the expiry", DEADLINE_S, 0.1)
        for _ in range(2):
            self.publish(range(2), size=3000)
            self.fail_jobs(2)
            self.await_info("/queues/@", lag_messages="0", bytes="0")
        self.await_info("/queues/@", dead_letters="5")
        self.assertEqual(self.call("POST", "/queues/@/retry"), {"retried": "2", "expired": "1", "remaining": "2", "full": True})
        self.assertRegex(self.ctl("queue retry @", 1), r"retried 0 dead letters; left out 1 expired message\n.*: 2; .* is full")
        self.ctl("queue purge @")
        self.assertEqual(self.ctl("queue retry @"), "retried 2 dead letters; left out 1 expired message\n")
        self.assertEqual(self.ctl("queue discard @ --reason expired"), "discarded 1 dead letter\n")

    def test_the_list_of_readers_says_when_it_is_cut(self):
        self.nodes = [self.enterContext(BrokerProcess({"cluster.shards": 1}))]
        self.ctl("stream add @ @/# --max-bytes 1MiB")
        for _ in range(70):
            self.connect(*(f"$stream/@/{number}" for number in range(16)), **DURABLE).disconnect()
        wait_for(lambda: "these are the worst 100 of 1120 durable readers\n" in self.ctl("stream show @"), "all readers",
                 DEADLINE_S, 0.1)

    def test_a_shared_group_is_warned_of_the_history(self):
        self.ctl("stream add @ @/# --max-bytes 1MiB")
        self.connect("$share/@a/@/#", "$share/@b/@/#")
        for line, warns in (("@a @/#", True), ("@b @/# --start latest", False), ("@c @/#", False)):
            self.assertEqual("whole history" in self.ctl(f"queue add {line} --stream @ --dead-letters-max-bytes 1MiB"), warns)

    def test_explain_names_a_refused_subscription(self):
        self.ctl("queue add @ @/# --max-bytes 1MiB --dead-letters-max-bytes 1MiB")
        self.connect(client_id=self.name).subscribe(f"$queue/{self.name}", qos=0)
        for line in ("explain --client @", "explain --topic @/1 --to @"):
            self.assertIn("subscription to $queue/@: a member of a queue needs QoS 1", self.ctl(line))

    def test_bad_input_names_its_cause(self):
        self.ctl("stream add @ @ --max-bytes 1MiB")
        for line, code, cause in (("stream read @ a/#/b", 1, "filter: "), ("stream read @ --to 0:0", 1, "to: expected"),
                                  ("stream read @ --from yesterday", 1, "from: the start must be"),
                                  ("stream read @ --from 1:0", 1, "a partition that the stream has"),
                                  ("stream read @ --to 1h", 1, "to: expected"),
                                  ("stream read @ --from -1h --to -2h", 1, "before from"),
                                  ("stream read none --follow", 1, "no stream named none"), ("stream purge none", 1, "no stream"),
                                  ("queue show @", 1, "no queue named @"), ("queue purge @", 1, "no queue"),
                                  ("queue retry @", 1, "no queue"),
                                  ("stream set @ --max-bytes lots", 1, "max_bytes"), ("queue add q q --order fifo", 1, "order"),
                                  ("stream add x", 2, "FILTER"), ("stream add x x --partitions -1", 2, "--partitions"),
                                  ("stream set @ --keep-qos0 maybe", 2, "--keep-qos0"), ("stream set @", 2, "what to change")):
            self.assertIn(cause, self.ctl(line, code), line)
        cursor = self.call("GET", "/export/streams/@")["resume"]
        for bad in ("!", "AAAA", cursor[:-3]):
            self.assertIn("cursor", self.call("GET", "/export/streams/@", status=400, cursor=bad)["message"])
        self.ctl("stream delete @")
        self.ctl("stream add @ @ --max-bytes 1MiB")
        self.assertIn("recreated", self.call("GET", "/export/streams/@", status=409, cursor=cursor)["message"])

    def test_payloads_need_the_write_role_and_reads_are_audited(self):
        viewer, admin = "r" * 32, "w" * 32
        tokens = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print(f"{viewer} read viewer\n{admin} write admin", file=tokens, flush=True)
        node = self.enterContext(BrokerProcess({"admin.token_file": tokens.name}))
        self.assertEqual(ask(node, "POST", "/publish", {"topic": "$queue/x"}, token=admin)[0], 200)
        self.assertEqual(ask(node, "POST", "/queues", {"name": "q", "filter": "q"}, token=admin)[0], 200)
        self.assertEqual(ask(node, "GET", "/queues/q", token=viewer)[0], 200)
        for verb, path, method in (("GET", "/export/streams/q", "ReadStream"), ("POST", "/streams/q/purge", "PurgeStream"),
                                   ("POST", "/queues/q/retry", "RetryQueue")):
            self.assertEqual([ask(node, verb, path, token=token)[0] for token in (viewer, admin)], [403, 200])
            self.assertIn("name=q", node.await_lines(method, 2)[1])


class ThreeNodes(CommonCases, StreamCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3)).nodes
        wait_for(lambda: are_leaders_spread(cls.nodes), "spread leaders", DEADLINE_S, 0.05)


class LargeRecords(unittest.TestCase):
    def test_a_page_advances_although_finding_the_oldest_record_takes_all_its_time(self):
        node = self.enterContext(BrokerProcess({"mqtt.max_packet_size": "8MiB", "node.workers": 1}))
        stream = {"name": "large", "filters": ["#"], "partitions": 16, "max_bytes": "256MiB"}
        self.assertEqual(ask(node, "POST", "/streams", stream)[0], 200)
        topics = [f"camera/{number}" for number in range(3)]
        with RawClient(node.port) as client:
            for topic in topics:
                client.publish_acked(topic, bytes(4 << 20))
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        read, cursor = [], ""
        while len(read) < len(topics):
            with stop_store_thread(node):
                call = pool.submit(ask, node, "GET", f"/export/streams/large?max_payload_bytes=1&cursor={cursor}")
                concurrent.futures.wait([call], 0.7)  # A page has 0.5 s.
            page = call.result()[1]
            self.assertTrue(page["messages"], page)
            read += [message["topic"] for message in page["messages"]]
            cursor = page["resume"]
        self.assertEqual(read, topics)


class Access(StreamCase):
    def test_explain_names_a_missing_right_to_a_stream_or_queue(self):
        acl = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print("topic readwrite a/#\ntopic read $stream/s\ntopic read $queue/q", file=acl, flush=True)
        self.nodes = [self.enterContext(BrokerProcess({"auth.acl_file": acl.name}))]
        self.ctl("stream add s a/# --max-bytes 1MiB")
        self.ctl("queue add q a/# --stream s")
        self.connect("$stream/s", client_id="reader")
        self.connect("$queue/q", client_id="worker", props={"session_expiry_interval": 600})
        self.connect(client_id="idle")
        cases = {"reader": "$stream/NAME", "worker": "$queue/NAME", "idle": "$stream/s, $queue/q"}
        for client in cases:
            self.assertNotIn("lacks", self.ctl(f"explain --topic a/1 --to {client}"))
        print("topic deny $stream/s\ntopic deny $queue/q", file=acl, flush=True)
        self.ctl("config reload")
        for client, missing in cases.items():
            self.assertIn(f"lacks read access to {missing}", self.ctl(f"explain --topic a/1 --to {client}"))


class Failures(StreamCase):
    def test_operation_through_the_loss_of_nodes(self):
        self.nodes = list(self.enterContext(Cluster(3)).nodes)
        self.ctl("stream add @ @/# --partitions 16 --max-bytes 16MiB")
        self.ctl("queue add dead @/0 --stream @ --dead-letters-max-bytes 1MiB")
        self.ctl("queue add full full --max-bytes 1KiB")
        self.ctl("queue add lossy lossy --max-bytes 1KiB --full drop_oldest")
        follow = self.make_command("stream read @ --follow")
        follow[2] = ",".join(f"127.0.0.1:{node.admin_port}" for node in self.nodes)
        follower = self.enterContext(Program(follow))
        sent = self.publish(range(10))
        worker = self.connect("$queue/dead")
        worker.ack(PUBACK, worker.expect_publish().packet_id, PAYLOAD_INVALID)
        worker.publish_acked("full", b"x" * 2000)

        def list_problems():
            worker.publish_acked("lossy", b"x" * 600)
            return {(item["kind"], item["subject"]) for item in self.call("GET", "/problems")["problems"]}
        expected = {("stream_full", "full"), ("consumer_losing", "lossy"), ("dead_letters", "dead")}
        wait_for(lambda: expected <= list_problems(), "the problems", DEADLINE_S, 0.2)
        lost = self.await_info("/queues/lossy", lag_messages="1")["lost"]

        self.nodes.pop(0).kill()
        sent += self.publish(range(10, 30))
        wait_for(lambda: len(follower.lines()) > len(sent), "all messages", DEADLINE_S)
        self.assertCountEqual([line.split()[-1] for line in follower.lines()[1:]], sent)
        follower.kill()
        self.await_metric("ternmq_dead_letters_total", 1, consumer="dead")
        self.await_metric("ternmq_consumer_lost_total", int(lost), consumer="lossy")

        wait_for(lambda: self.nodes[1].metric("ternmq_stream_bytes", stream=self.name) is not None, "a led partition", DEADLINE_S)
        silent = self.nodes.pop()
        silent.pause()
        self.assertRegex(self.ctl("stream list", code=1), r"(?s)\n@ +stream +partial +16 .*the figures are incomplete")
        silent.process.send_signal(signal.SIGCONT)
        self.await_info("/streams/@", messages="30")


if __name__ == "__main__":
    main()
