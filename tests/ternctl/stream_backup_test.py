"""Streams and queues through backup and restore, forced recovery, repair and changes of the cluster."""

import json
import pathlib
import shutil
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "integration"), str(HERE.parent / "compat")]

from harness import OwnBrokerTest, main, wait_for  # noqa: E402
from backup_test import Leaderless  # noqa: E402
from contents import DEADLINE_S, DURABLE, SETTINGS  # noqa: E402
from lost_quorum_test import CONFIRM, force_new_cluster, get_name, is_replicated  # noqa: E402
from members_test import await_keepers  # noqa: E402
from raw_client import PUBACK  # noqa: E402
from stream_contents import LIMITS, REJECT, StreamContents, get_property, take  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster, cluster_settings  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

SMALL = {**SETTINGS, "cluster.shards": 2}
JOBS = {"name": "jobs", "filter": "jobs/#", "max_bytes": "16MiB", "dead_letters": LIMITS}


class StreamCase(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "backup")

    def ctl(self, node, command, *flags, code=0):
        got, out, err = ternctl("--endpoint", f"127.0.0.1:{node.admin_port}", command, str(self.file), *flags)
        self.assertEqual(got, code, err)
        return out + err

    def start_node(self, settings=(), queue=None):
        node = self.start({**SMALL, **dict(settings)})
        contents = StreamContents([node])
        if queue:
            contents.post("/queues", queue)
        return node, contents

    def read_lines(self, kind):
        return [line[kind] for line in map(json.loads, self.file.read_text().splitlines()) if kind in line]


class Backup(StreamCase):
    def test_history_is_restored_into_a_cluster_with_other_shards(self):
        source, contents = self.start_node({"cluster.shards": 4})
        self.assertNotIn("--history", self.ctl(source, "backup"))
        self.assertEqual(self.read_lines("ternmq_backup"), [4])
        self.assertNotIn("streams", self.read_lines("end")[0])
        manifest = contents.write_stage("log")
        self.assertRegex(self.ctl(source, "backup", "--history"), r"1 stream and 2 queues with 21 records.*\n\Z")
        self.assertEqual(self.read_lines("ternmq_backup"), [5])
        with Cluster(3, SMALL) as nodes:
            self.assertNotIn("warning", self.ctl(nodes[0], "restore"))
            self.assertIn("skipped 21 stream records", self.ctl(nodes[1], "restore", "--replace"))
            contents = StreamContents(nodes)
            contents.check(self, "log", manifest, has_new_id=True)
            self.ctl(nodes[2], "restore", "--replace")
            for queue in ("log-audit", "log-jobs"):
                contents.await_queue(queue, lag_messages=0, dead_letters=1)

    def test_an_interrupted_restore_is_completed_where_a_file_defines_the_stream(self):
        source, contents = self.start_node()
        manifest = contents.write_stage("log")
        target, contents = self.start_node({"streams": manifest["definitions"][:1]})
        wait_for(lambda: contents.get("/streams")["streams"], "the file's stream")
        self.ctl(source, "export")
        self.file.write_text("".join(self.file.read_text().splitlines(keepends=True)[:8]))
        self.assertIn("with 5 records", self.ctl(target, "import"))
        self.assertRegex(self.ctl(source, "backup"), "with 14 records.*\nthe history of streams is left out; --history")
        self.assertIn("with 9 records", self.ctl(target, "restore"))
        contents.check(self, "log", manifest, has_new_id=True, has_history=False)

    def test_deleted_queues_come_back_in_their_own_broker(self):
        node, contents = self.start_node()
        manifest = contents.write_stage("log")
        self.ctl(node, "backup", "--history")
        for queue in ("log-audit", "log-jobs"):
            self.assertEqual(ask(node, "DELETE", f"/queues/{queue}")[0], 200)
        self.ctl(node, "restore", "--replace")
        contents.check(self, "log", manifest)

    def test_jobs_follow_those_that_were_published_first_and_come_once(self):
        source, contents = self.start_node()
        manifest = contents.write_stage("log")
        self.ctl(source, "backup", "--history")
        target, contents = self.start_node()
        contents.post("/streams", manifest["definitions"][0])
        contents.post("/queues", manifest["definitions"][1])
        contents.publish_all("log", "abcdef")
        self.assertIn("stream log already had newer records", self.ctl(target, "restore"))
        self.assertIn("with 0 records", self.ctl(target, "restore", "--replace"))
        self.assertEqual(len(contents.read("log")), 18)
        contents.await_queue("log-audit", lag_messages=12)
        contents.post("/queues/log-audit", {"prefetch": 12})
        jobs = take(contents.join("$queue/log-audit"), 12)
        self.assertCountEqual(jobs, [*"abcdef1389", "10", "11"])
        self.assertEqual(get_property(jobs["3"], "ternmq-attempt"), "2")

    def test_a_job_that_dies_or_is_retried_during_a_backup_is_in_it(self):
        node, contents = self.start_node(queue=JOBS)
        contents.publish_all("jobs", ["dies", "retried", "stays"])
        worker = contents.join("$queue/jobs")
        jobs = take(worker, 3)
        worker.ack(PUBACK, jobs["retried"].packet_id, REJECT)
        contents.await_queue("jobs", dead_letters=1)

        class Meddler(Leaderless.Handler):
            def do_GET(self):
                if "/export/records/jobs?" in self.path and "dies" in jobs:
                    contents.post("/queues/jobs/retry", {})
                    worker.ack(PUBACK, jobs.pop("dies").packet_id, REJECT)
                    wait_for(lambda: contents.get("/streams/jobs")["partitions"][0]["first_offset"] == "2", "the trim")
                self.answer()

        with Leaderless(node) as proxy:
            proxy.RequestHandlerClass = Meddler
            self.ctl(proxy, "backup")
        self.assertCountEqual([(record["stream"], record["message"]["topic"]) for record in self.read_lines("record")],
                              [("jobs.dead", "jobs/dies"), ("jobs.dead", "jobs/retried"), ("jobs", "jobs/stays")])

    def test_a_kept_job_and_the_details_of_dead_letters_are_restored(self):
        source, contents = self.start_node(queue={**JOBS, "max_bytes": "32KiB"})
        worker = contents.join("$queue/jobs")
        with contents.connect("source") as publisher:
            for name, expiry_s in (("open", 1000), ("lasting", 1000), ("brief", 2)):
                publisher.publish_acked(f"jobs/{name}", b"x", props={"message_expiry_interval": expiry_s})
                job = worker.expect_publish()
                if name != "open":
                    worker.ack(PUBACK, job.packet_id, REJECT)
            expired_at = time.monotonic() + 2.1
            for _ in range(20):
                publisher.publish_acked("jobs/done", bytes(1000))
                worker.ack(PUBACK, worker.expect_publish().packet_id)
        contents.await_queue("jobs", lag_messages=1, dead_letters=2)
        wait_for(lambda: contents.get("/streams/jobs")["partitions"][0]["first_offset"] != "0", "the trim", DEADLINE_S)
        time.sleep(max(0, expired_at - time.monotonic()))
        self.ctl(source, "backup")

        def list_dead(holder):
            return [[each[key] for key in ("topic", "time", "original_time", "attempts")]
                    for each in holder.get("/export/streams/jobs.dead")["messages"]]

        target, restored = self.start_node()
        self.ctl(target, "restore")
        restored.await_queue("jobs", lag_messages=1, dead_letters=2)
        self.assertEqual(list_dead(restored), list_dead(contents))
        self.assertEqual([letter[-1] for letter in list_dead(restored)], [1, 1])
        retry = ask(target, "POST", "/queues/jobs/retry")[1]
        self.assertEqual((retry["retried"], retry["expired"]), ("1", "1"))
        jobs = take(restored.join("$queue/jobs"), 2)
        self.assertCountEqual(jobs, ["open", "lasting"])
        for job in jobs.values():
            self.assertIn(job.properties["message_expiry_interval"], range(800, 1001))

    def test_a_reader_resumes_also_in_a_partition_that_was_in_the_future(self):
        source, contents = self.start_node()
        for name, ahead_s in (("plain", -60), ("future", 10**8)):
            contents.post("/streams", {"name": name, "filters": [f"{name}/#"], **LIMITS})
            record = {"time_us": int((time.time() + ahead_s) * 1e6), "message": {"topic": f"{name}/first"}}
            contents.post("/import/records", {"stream": name, "records": [record]})
            contents.publish_all(name, "ab")
            contents.join(f"$stream/{name}", name, props=DURABLE).disconnect()
            contents.publish_all(name, "cd")
        self.ctl(source, "backup", "--history")
        target, restored = self.start_node()
        self.ctl(target, "restore")
        for name in ("plain", "future"):
            self.assertEqual(restored.read(name), contents.read(name))
            readers = restored.get(f"/streams/{name}")["readers"]
            self.assertEqual((readers["partial"], [row["lag_messages"] for row in readers["worst"]]), (False, ["2"]))
            restored.publish_all(name, "e")
            self.assertEqual(list(take(restored.connect(name, clean=False, props=DURABLE), 3)), list("cde"))

    def test_many_pages_and_what_does_not_fit(self):
        source, contents = self.start_node(queue=JOBS)
        with contents.connect("source") as publisher:
            for number in range(40):
                publisher.publish_acked(f"jobs/{number}", bytes([number]) * (100_000 if number == 7 else 30_000))
        self.ctl(source, "backup")
        target, restored = self.start_node({"mqtt.max_packet_size": "64KiB"}, {**JOBS, "max_bytes": "1MiB"})
        output = self.ctl(target, "restore", code=1)
        for words in ("exceed mqtt.max_packet_size", "exceeds its max_bytes", "keeps its settings", "with 39 records"):
            self.assertIn(words, output)
        self.assertEqual(restored.read("jobs"), [record for record in contents.read("jobs") if record[1] != "jobs/7"])

    def test_a_conflicting_definition_stops_the_restore_before_any_change(self):
        source, contents = self.start_node(queue=JOBS)
        contents.post("/streams", {"name": "first", "filters": ["first"], **LIMITS})
        self.ctl(source, "backup")
        target, contents = self.start_node()
        for path, definition, words in (("/queues", {**JOBS, "partitions": 2}, "partitions 2, not 1"),
                                        ("/queues", {**JOBS, "filter": "other"}, 'filter "other"'),
                                        ("/streams", {"name": "jobs", "filters": ["a"]}, "a stream has that name")):
            contents.post(path, definition)
            self.assertIn(words, self.ctl(target, "restore", code=1))
            ask(target, "DELETE", f"{path}/jobs")
            self.assertEqual(contents.get("/streams")["streams"], [])

    def test_bad_records_are_refused_and_expired_ones_become_dead_letters(self):
        node, contents = self.start_node(queue=JOBS)
        good = {"stream": "jobs", "time_us": 5, "message": {"topic": "jobs/a", "expires_in_s": 0}}
        for change, words in (({"time_us": 5}, "time_us"), ({"time_us": 2**64 - 1}, "time_us"),
                              ({"message": {"topic": "jobs/#"}}, "topic"), ({"reason": "a\0"}, "reason"),
                              ({"message": {"topic": "a", "properties": "/w=="}}, "properties"),
                              ({"only_for": "other"}, "only_for"), ({"progress": [{"queue": "other"}]}, "progress"),
                              ({"stream": "other"}, "no stream named other"), ({"partition": 1}, "partition: expected 0 to 0")):
            records = ({**good, "time_us": 4, **change}, good)
            self.file.write_text("".join(json.dumps({"record": each}) + "\n" for each in records))
            self.assertIn(words, self.ctl(node, "import", code=1))
        for offset, status in ((2**40, 200), (2**64 - 1, 200), (2**64, 400), (-1, 400)):
            self.assertEqual(ask(node, "GET", f"/export/records/jobs?from_offset={offset}")[0], status)
        reader = {"filter": "$stream/jobs", "position": {"times_us": [1] * 257}}
        self.file.write_text(json.dumps({"session": {"client_id": "a", "session_expiry_s": 9, "subscriptions": [reader]}}))
        self.assertIn("position: expected", self.ctl(node, "import", code=1))
        contents.await_queue("jobs", lag_messages=0, dead_letters=0)
        self.file.write_text(json.dumps({"record": good}) + "\n")
        self.ctl(node, "import")
        with contents.join("$queue/jobs"):
            contents.await_queue("jobs", lag_messages=0, dead_letters=1)
        self.assertEqual(contents.read("jobs.dead")[0][-1], "expired")


class Recovery(StreamCase):
    def test_a_node_is_repaired_by_snapshot_and_then_recovered_alone(self):
        with Cluster(3, {**SMALL, "storage.checkpoint_interval": "1s"}) as nodes:
            manifests = {"snapshot": StreamContents(nodes).write_stage("snapshot")}
            wait_for(lambda: not any(node.metric("ternmq_log_bytes") for node in nodes), "empty logs", DEADLINE_S)
            survivor = nodes[2]
            survivor.settings["storage.checkpoint_interval"] = "1d"
            survivor.kill()
            shutil.rmtree(survivor.data_dir)
            survivor.start_again().await_ready(DEADLINE_S)
            await_keepers(survivor, list(map(get_name, nodes)))
            self.assertGreater(survivor.metric("ternmq_snapshot_bytes_total", direction="in"), 0)
            manifests["journal"] = StreamContents(nodes).write_stage("journal")
            wait_for(lambda: is_replicated(survivor), "replication", DEADLINE_S)
            self.assertEqual([node.metric("ternmq_replicas_differ_total") for node in nodes], [0, 0, 0])
            for node in nodes:
                node.kill()
            done = force_new_cluster(survivor.data_dir, CONFIRM)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("streams, with those of queues and dead letters: 8", done.stdout)
            contents = StreamContents([survivor.start_again().await_ready(DEADLINE_S)])
            for name, manifest in manifests.items():
                contents.check(self, name, manifest, has_new_id=True)
            contents.check(self, "later", contents.write_stage("later"))

    def test_a_single_node_founds_a_cluster_with_its_streams(self):
        node, contents = self.start_node({"node.name": "tern-0"})
        manifest = contents.write_stage("log")
        node.stop()
        founder = self.start({**SMALL, **cluster_settings(1)[0]}, data_dir=node.data_dir)
        StreamContents([founder]).check(self, "log", manifest)


if __name__ == "__main__":
    main()
