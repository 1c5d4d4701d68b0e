"""Sinks through backup, restore and forced recovery, into a real PostgreSQL server."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))

from stream_backup_test import SMALL, StreamCase  # noqa: E402
from harness import main, wait_for  # noqa: E402
from contents import DEADLINE_S  # noqa: E402
from lost_quorum_test import CONFIRM, force_new_cluster, is_replicated  # noqa: E402
from sink_contents import SinkContents, make_sinks  # noqa: E402
from stream_contents import LIMITS  # noqa: E402
from support.cluster import Cluster  # noqa: E402
from support.http_service import HttpService, accept  # noqa: E402
from support.postgresql import Postgresql  # noqa: E402

LOG = {"name": "log", "filters": ["log/#"], **LIMITS}


class OwnStream(StreamCase):
    def test_it_is_restored_only_into_the_same_sink(self):
        service = self.enterContext(HttpService())
        settings = make_sinks(service, ["own"])
        source, _ = self.start_node(settings)
        manifest = SinkContents([source]).write_sink("own", service)
        self.assertIn("1 sink, 0 streams and 0 queues with 3 records", self.ctl(source, "backup"))
        self.assertNotIn(service.url, self.file.read_text())
        for other, problem in (({}, "the broker's configuration lacks it"),
                               ({"sinks": [{**settings["sinks"][0], "partitions": 2}]}, "it exists with partitions 2, not 1")):
            self.assertIn(f"cannot restore sink own-sink: {problem}", self.ctl(self.start_node(other)[0], "restore", code=1))
        service.answer = accept
        target, _ = self.start_node(settings)
        self.assertIn("sink own-sink stays paused", self.ctl(target, "restore"))
        SinkContents([target]).check_sink(self, "own", manifest, service)


class SharedStream(StreamCase):
    def setUp(self):
        super().setUp()
        self.database = self.enterContext(Postgresql())
        self.database.query("CREATE TABLE readings (n int, time bigint)")
        self.settings = {**SMALL, "streams": [LOG], "sinks": [{
            "name": "db", "stream": "log", "batch": {"wait": 0}, "retry": {"max": "100ms"}, "dead_letters": LIMITS,
            "postgresql": {"url": self.database.url, "table": "readings", "columns": {"n": "{2}", "time": "{time}"}}}]}

    def fill(self, nodes):
        """0 and 1 are written, and 2 and 3 wait for the table."""
        contents = SinkContents(nodes)
        contents.await_sink("db")
        contents.publish_all("log", [0, "bad", 1])
        contents.await_sink("db", lag_messages=0)
        self.database.query("ALTER TABLE readings RENAME TO away")
        contents.publish_all("log", [2, 3])

    def assert_numbers(self, node, numbers):
        SinkContents([node]).await_sink("db", lag_messages=0, paused=0)
        self.assertEqual([n for n, in self.database.select("SELECT n FROM readings ORDER BY n")], numbers)

    def test_a_restore_repeats_only_what_was_written_since_the_backup(self):
        source = self.start(self.settings)
        self.fill([source])
        self.ctl(source, "backup", "--history")
        self.database.query("ALTER TABLE away RENAME TO readings")
        self.assert_numbers(source, [0, 1, 2, 3])

        # The sink takes effect only when the restore has created its stream.
        target = self.start({**self.settings, "streams": []})
        self.assertNotIn("warning", self.ctl(target, "restore"))
        self.ctl(target, "restore", "--replace")
        self.assert_numbers(target, [0, 1, 2, 2, 3, 3])
        self.assertEqual(*(SinkContents([node]).read("db.dead") for node in (source, target)))

        # This sink is running, and has written a newer message.
        target, contents = self.start_node(self.settings)
        contents.publish_all("log", [4])
        self.assert_numbers(target, [0, 1, 2, 2, 3, 3, 4])
        self.assertIn("already had newer records", self.ctl(target, "restore"))
        self.assert_numbers(target, [0, 1, 2, 2, 2, 3, 3, 3, 4])
        self.assertEqual(len(self.database.select("SELECT DISTINCT n, time FROM readings")), 5)

    def test_a_restore_skips_no_unwritten_message(self):
        source = self.start(self.settings)
        self.fill([source])
        self.ctl(source, "backup", "--history")
        source.kill()
        target, contents = self.start_node(self.settings)
        contents.publish_all("log", [4])
        self.assertRegex(self.ctl(target, "restore"), r"db already had unwritten messages.*\n.*db stays paused")
        self.database.query("ALTER TABLE away RENAME TO readings")
        contents.post("/sinks/db/resume", {})
        self.assert_numbers(target, [0, 0, 1, 1, 2, 3, 4])

    def test_a_recovered_sink_continues_at_its_position(self):
        with Cluster(3, self.settings) as nodes:
            self.fill(nodes)
            wait_for(lambda: is_replicated(nodes[2]), "replication", DEADLINE_S)
            for node in nodes:
                node.kill()
            done = force_new_cluster(nodes[2].data_dir, CONFIRM)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.database.query("ALTER TABLE away RENAME TO readings")
            self.assert_numbers(nodes[2].start_again().await_ready(DEADLINE_S), [0, 1, 2, 3])


if __name__ == "__main__":
    main()
