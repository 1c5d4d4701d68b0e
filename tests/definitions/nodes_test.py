"""Defining streams, queues and sinks through the API and in files, on one node and on a cluster."""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))

from harness import OwnBrokerTest, broker_program, main, wait_for  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster, cluster_settings, leading, newcomer_settings  # noqa: E402
from support.http_service import HttpService  # noqa: E402

SHARDS = {"cluster.shards": 2}
LOG = {"name": "log", "filters": ["a/#"], "partitions": 2, "max_bytes": "1MiB"}
JOBS = {"name": "jobs", "filter": "a/+", "stream": "log", "start": "latest"}


class DefinitionsCase(OwnBrokerTest):
    def call(self, node, verb, path, body=None):
        status, answer, _ = ask(node, verb, path, body)
        self.assertEqual(status, 200, answer)
        return answer

    def assert_rejected(self, node, verb, path, body, status, words):
        got, answer, _ = ask(node, verb, path, body)
        self.assertEqual(got, status, answer)
        self.assertIn(words, answer["message"])

    def show(self, node, path="/streams/log"):
        return self.call(node, "GET", path)

    def list_names(self, node):
        return [stream["definition"]["name"] for stream in self.show(node, "/streams")["streams"]]

    def publish(self, node, topic="a/1", **options):
        with RawClient(node.port) as client:
            self.assertLess(client.publish_acked(topic, b"x", **options).reason, 0x80)

    def reload(self, node, **settings):
        node.settings.update(settings)
        with open(node.config_path, "w", encoding="utf-8") as file:
            file.write(node._configuration())
        return self.call(node, "POST", "/config/reload", {})

    def assert_states(self, answer, states):
        self.assertEqual({change["key"]: change["state"] for change in answer["changes"]}, states, answer)
        self.assertEqual(bool(answer["problems"]), "refused" in states.values(), answer)

    def list_problems(self, node):
        return " ".join(one["message"] for one in self.show(node, "/problems")["problems"])


class OneNode(DefinitionsCase):
    def test_changes_survive_restarts_and_a_recreated_stream_is_empty(self):
        node = self.start(SHARDS)
        self.assertEqual(self.call(node, "POST", "/streams", LOG)["warnings"], [])
        self.publish(node)
        self.call(node, "POST", "/queues", {**JOBS, "retry": {"min": "2s"}})
        self.publish(node)
        first_id = self.show(node)["id"]
        for attempts, end in enumerate((node.kill, node.stop, node.kill), 1):
            self.call(node, "POST", "/queues/jobs", {"retry": {"attempts": attempts}})
            end()
            node.start()
            queue = self.show(node, "/queues/jobs")
            self.assertEqual(queue["definition"]["retry"], {"attempts": attempts, "min": "2s", "max": "1m"})
            self.assertEqual(int(queue["lag_messages"]), 1)
        self.assertEqual((self.show(node)["id"], int(self.show(node)["messages"])), (first_id, 2))
        self.assertEqual(node.metric("ternmq_accounts_revision"), 0)

        self.call(node, "DELETE", "/queues/jobs")
        self.call(node, "DELETE", "/streams/log")
        node.stop()
        node.start()
        self.assertEqual(self.list_names(node), [])
        self.call(node, "POST", "/streams", LOG)
        self.assertNotEqual(self.show(node)["id"], first_id)
        self.assertEqual(int(self.show(node)["messages"]), 0)

    def test_warnings_and_bad_definitions(self):
        node = self.start(SHARDS)
        self.publish(node, "$stream/old", retain=True)
        with RawClient(node.port) as client:
            client.subscribe("$queue/#")
            retained, subscriptions = self.call(node, "POST", "/streams", LOG)["warnings"]
            self.assertIn("$stream/ is now reserved, and has retained messages", retained)
            self.assertIn("$queue/ is now reserved, and has subscriptions", subscriptions)
            client.subscribe("$share/jobs/a/+", qos=1)
            client.subscribe("$share/jobs/a/1", "$share/z/z", qos=0)
            self.assertEqual(self.call(node, "POST", "/queues", JOBS)["warnings"], [])
            members, = self.call(node, "POST", "/queues", {"name": "z", "filter": "z"})["warnings"]
            self.assertIn("$share/z/z is now a queue, and has members with QoS 0", members)
        before = self.show(node, "/streams")
        for case in [("POST", "/streams", {}, 400, "name: is required"),
                     ("POST", "/streams", {"name": "s", "filters": ["x" * 70000]}, 400, "filters: "),
                     ("POST", "/streams", {**LOG, "name": "s", "partitions": 0}, 400, "partitions: "),
                     ("POST", "/streams", {**LOG, "name": "jobs"}, 409, "already exists"),
                     ("POST", "/streams/log", {"max_age": "soon"}, 400, "max_age: expected a duration"),
                     ("POST", "/streams/log", {"max_bytes": "1024TiB"}, 409, "70 % of the disk"),
                     ("POST", "/streams/log", {"partitions": 3}, 409, "partitions: is fixed"),
                     ("POST", "/streams/none", {}, 404, "does not exist"),
                     ("POST", "/queues/jobs", {"retry": {"max": "-1"}}, 400, "retry.max: "),
                     ("DELETE", "/streams/log", None, 409, "delete its queues first")]:
            self.assert_rejected(node, *case)
        self.assertEqual(self.show(node, "/streams"), before)

    def test_entries_of_the_file(self):
        node = self.start({**SHARDS, "streams": [LOG], "queues": [JOBS]})
        self.publish(node)
        self.assertEqual(int(self.show(node, "/queues/jobs")["lag_messages"]), 1)
        self.assert_rejected(node, "POST", "/streams/log", {"max_age": "1h"}, 409, "configuration file")
        self.assert_rejected(node, "DELETE", "/queues/jobs", None, 409, "configuration file")

        # Entries that cannot take effect keep neither the node nor other entries from starting.
        node.stop()
        node.settings["streams"] = [{**LOG, "partitions": 3}, {**LOG, "name": "huge", "max_bytes": "1024TiB"},
                                    {**LOG, "name": "ok"}]
        node.start()
        self.publish(node)
        self.assertEqual(self.list_names(node), ["jobs.dead", "log", "ok"])
        node.await_lines("70 % of the disk")
        node.await_lines("partitions: is fixed")

        self.reload(node, streams=[{**LOG, "max_age": "never"}], queues=[])
        wait_for(lambda: self.show(node)["definition"]["max_age"] == "never", "the change")
        self.assertEqual(int(self.show(node, "/queues/jobs")["lag_messages"]), 2)
        self.call(node, "DELETE", "/queues/jobs")

    def test_a_reload_reports_what_is_in_force(self):
        own = {**LOG, "tenant": "t", "max_bytes": "8MiB"}
        node = self.start({**SHARDS, "tenants": [{"name": "t"}], "streams": [LOG, own], "queues": [JOBS]})
        first = self.reload(node, tenants=[{"name": "t", "max_stored_bytes": "4MiB"}], streams=[{**LOG, "max_age": "1h"}, own],
                            queues=[{**JOBS, "filter": "a/b"}], **{"mqtt.max_inflight": 3},
                            sinks=[{"name": "out", "stream": "none", "http": {"url": f"http://127.0.0.1:{node.admin_port}"}}])
        self.assert_states(first, {"tenants[0].max_stored_bytes": "refused", "streams[0].max_age": "in_force",
                                   "queues[0].filter": "refused", "sinks": "refused", "mqtt.max_inflight": "needs_restart"})
        self.assertIn("queue jobs is refused: filter: is fixed", first["problems"][1])
        self.assertEqual(self.reload(node)["problems"], first["problems"])
        node.await_lines("configured entry is refused", 6)
        self.assertEqual(node.metric("ternmq_auth_reloads_total", result="failed"), 2)
        self.assertNotIn("key=queues", node.log())
        self.assertIn("not in force", self.show(node, "/config?prefix=queues")["settings"][0]["origin"])

        # The tenant's quota fits only after its stream has shrunk.
        fixed = self.reload(node, streams=[LOG, {**own, "max_bytes": "1MiB"}], queues=[JOBS], sinks=[])
        self.assertEqual((fixed["problems"], fixed["waiting"]), ([], []))

    def test_added_and_removed_entries_have_a_row_for_each_state(self):
        def reload(*streams):
            changes = self.reload(node, streams=streams)["changes"]
            return [(row["before"], row["after"], row["state"]) for row in changes]

        node = self.start({**SHARDS, "streams": [LOG]})
        self.assertEqual(reload({**LOG, "name": "huge", "max_bytes": "1024TiB"}, LOG, {**LOG, "name": "ok"}),
                         [("log", "log,ok", "in_force"), ("log,ok", "huge,log,ok", "refused")])
        self.assertEqual(reload(LOG), [("huge,log,ok", "log,ok", "in_force"), ("log,ok", "log", "not_deleted")])


class Sinks(DefinitionsCase):
    def await_threads(self, node, count):
        """Returns the IDs of the sinks' threads."""
        found = set()

        def has_count():
            found.clear()
            for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
                with contextlib.suppress(OSError):
                    if (task / "comm").read_text() == "sink\n":
                        found.add(task.name)
            return len(found) == count

        wait_for(has_count, f"{count} sink threads")
        return found

    def test_a_reload_restarts_only_changed_sinks(self):
        service = self.enterContext(HttpService())

        def make_sink(name, path):
            return {"name": name, "stream": "log", "start": "latest", "http": {"url": f"{service.url}/{path}?key=hunter2"}}

        def assert_written(*paths):
            service.accepted.clear()
            self.publish(node)
            wait_for(lambda: not any(int(sink["lag_messages"]) for sink in self.show(node, "/sinks")["sinks"]), "no lag")
            self.assertCountEqual([each.path for each in service.accepted], [f"/ingest/{path}?key=hunter2" for path in paths])

        def reload(*sinks):
            self.reload(node, sinks=sinks)
            wait_for(lambda: [one["state"] for one in self.show(node, "/sinks")["sinks"]].count("running") == len(sinks), "sinks")
            return self.await_threads(node, len(sinks))

        node = self.start({**SHARDS, "streams": [LOG]})
        self.await_threads(node, 0)
        kept = reload(make_sink("a", "a"))
        before = reload(make_sink("a", "a"), make_sink("b", "old"))
        assert_written("a", "old")
        after = reload(make_sink("b", "new"), make_sink("a", "a"))
        self.assertEqual(before & after, kept)

        self.reload(node, sinks=[{**make_sink("a", "a"), "http": {"url": "user:hunter2@nowhere"}}])
        self.assertRegex(node.await_lines("ERROR")[0], r"yaml:\d+: sinks\[0\].http.url: expected")
        self.assertEqual(self.await_threads(node, 2), after)
        assert_written("a", "new")
        reload()
        self.assertEqual(self.list_names(node), ["a.dead", "b.dead", "log"])
        self.assertNotIn("hunter2", node.log())

    def test_the_examples_of_the_manual_are_valid(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in {"db.password": "x", "influx.token": "x", "app.headers": "Authorization: Bearer x",
                           "kafka.properties": "bootstrap.servers=127.0.0.1:9092"}.items():
            (folder / name).write_text(f"{text}\n")
        page = (pathlib.Path(__file__).resolve().parents[2] / "deploy/docs/sinks.md").read_text()
        examples = re.findall(r"^```yaml\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
        self.assertGreaterEqual(len(examples), 4)
        for example in examples:
            (folder / "ternmq.yaml").write_text(f"{example}admin: {{http: 'off'}}\nlisteners: [{{bind: '127.0.0.1:0'}}]\n")
            done = subprocess.run([broker_program(), "--check", "--config", "ternmq.yaml"], cwd=folder, capture_output=True,
                                  text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)


class SeveralNodes(DefinitionsCase):
    def test_concurrent_changes_reach_all_nodes_also_one_that_missed_them(self):
        with Cluster(3, SHARDS) as nodes:
            def create(number):
                self.call(nodes[number % 3], "POST", "/streams", {**LOG, "name": f"s{number}", "filters": [f"t/{number}"]})
                self.publish(nodes[(number + 1) % 3], f"t/{number}")
                return int(self.show(nodes[(number + 2) % 3], f"/streams/s{number}")["messages"])

            with concurrent.futures.ThreadPoolExecutor(6) as pool:
                self.assertEqual(list(pool.map(create, range(6))), [1] * 6)
            leader = wait_for(lambda: leading(nodes), "a leader")
            other = next(node for node in nodes if node is not leader)
            leader.stop()
            self.call(other, "POST", "/queues", {"name": "jobs", "filter": "a/#", "partitions": 2})
            self.call(other, "DELETE", "/streams/s0")
            self.publish(leader.start_again().await_ready())
            self.assertEqual(int(self.show(other, "/queues/jobs")["lag_messages"]), 1)
            self.assertEqual(self.list_names(leader), ["jobs", "jobs.dead", "s1", "s2", "s3", "s4", "s5"])

    def test_an_entry_takes_effect_when_all_live_nodes_have_it(self):
        with Cluster(3, {**SHARDS, "mqtt.sys_interval": 1, "streams": [LOG], "queues": [JOBS]}) as nodes:
            for node in nodes:
                self.publish(node)
            self.assertEqual(int(self.show(nodes[0], "/queues/jobs")["lag_messages"]), 3)
            # The first node already refuses what can never take effect, but not what depends on a waiting entry.
            answer = self.reload(nodes[0], tenants=[{"name": "t"}], streams=[LOG, {**LOG, "tenant": "t"}, {**LOG, "name": "new"}],
                                 queues=[{**JOBS, "filter": "a/b"}, {**JOBS, "tenant": "t"},
                                         {**JOBS, "name": "q", "stream": "new"}])
            self.assert_states(answer, {"tenants": "waiting", "streams": "waiting", "queues": "waiting",
                                        "queues[0].filter": "refused"})
            for node in nodes[:2]:
                answer = self.reload(node, tenants=[], streams=[{**LOG, "max_age": "1h"}], queues=[])
            self.assert_states(answer, {"streams[0].max_age": "waiting", "queues": "waiting"})
            self.assertRegex(self.reload(nodes[1])["waiting"][0], "stream log is waiting: .*tern-2")
            nodes[1].await_lines("differs or is missing in the configuration of tern-2")
            wait_for(lambda: "configuration of tern-2" in self.list_problems(nodes[1]), "the problem", 30, 0.1)
            self.assertEqual(self.show(nodes[1])["definition"]["max_age"], "7d")
            self.assert_rejected(nodes[1], "DELETE", "/queues/jobs", None, 409, "configuration file")

            nodes[2].stop()
            wait_for(lambda: self.show(nodes[1])["definition"]["max_age"] == "1h", "the change", 30, 0.1)
            self.assertEqual(self.show(nodes[1], "/queues/jobs")["source"], "api")
            wait_for(lambda: "not in effect" not in self.list_problems(nodes[1]), "the end of the problem", 30, 0.1)
            nodes[2].start_again().await_ready().await_lines("in the configuration of tern-0, tern-1")
            self.assertEqual(self.show(nodes[2])["definition"]["max_age"], "1h")

    def test_a_new_node_gets_the_definitions_of_a_former_standalone_node_from_a_snapshot(self):
        first = self.start({"node.name": "tern-0", "cluster.replication_factor": 1, "cluster.shards": 1})
        self.call(first, "POST", "/streams", LOG)
        self.publish(first)
        first.stop()
        first.settings.update({**cluster_settings(1)[0], "cluster.expect": 3})
        first.start()
        second = self.start({**first.settings, **newcomer_settings(1)}, ready=False).await_ready(60)
        self.publish(second)
        second.await_lines("receiving a snapshot")
        self.assertEqual(int(self.show(second)["messages"]), 2)


if __name__ == "__main__":
    main()
