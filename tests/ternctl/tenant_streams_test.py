"""Two tenants with the same names for their streams, queues and sinks."""

import base64
import json
import pathlib
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "integration")]

from harness import BrokerProcess, main, wait_for  # noqa: E402
from raw_client import PUBACK, RawClient  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster  # noqa: E402
from support.http_service import HttpService  # noqa: E402
from support.postgresql import Postgresql  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

DEADLINE_S = 60
PAYLOAD_INVALID = 0x99
TENANTS = ("acme", "beta")
SETTINGS = {"cluster.shards": 2, "tenants": [{"name": name, "max_stored_bytes": "64MiB"} for name in TENANTS]}
DURABLE = {"client_id": "reader", "clean": False, "props": {"session_expiry_interval": 600}}


class TenantCase(unittest.TestCase):
    def start(self, count=1, **settings):
        """ternctl uses the first node, and clients the last."""
        settings = {**SETTINGS, **settings}
        nodes = Cluster(count, settings) if count > 1 else [BrokerProcess(settings)]
        self.ports = {name: nodes[-1].add_listener(tenant=name) for name in TENANTS}
        self.enterContext(nodes if count > 1 else nodes[0])
        self.node, self.ports[""] = nodes[0], nodes[-1].port

    def ctl(self, line, tenant="", code=0):
        scope = ["--tenant", tenant] if tenant else []
        got, out, err = ternctl("--endpoint", f"127.0.0.1:{self.node.admin_port}", *line.split(), *scope)
        self.assertEqual(got, code, (line, err))
        return out + err

    def connect(self, tenant, *filters, **options):
        client = self.enterContext(RawClient(self.ports[tenant], keepalive=0, deadline_s=DEADLINE_S, **options))
        if filters:
            self.assertEqual(client.subscribe(*filters, qos=1).reasons, [1] * len(filters))
        return client

    def publish(self, topic, tenants=TENANTS):
        """The payload names the tenant."""
        for tenant in tenants:
            with self.connect(tenant, client_id="meter") as client:
                client.publish_acked(topic, tenant.encode())

    def read(self, stream, tenant):
        messages = map(json.loads, self.ctl(f"-o json stream read {stream}", tenant).splitlines())
        return [(each["topic"], each["publisher"], base64.b64decode(each["payload"]).decode()) for each in messages]

    def list_streams(self, tenant=""):
        return [each["definition"]["name"] for each in json.loads(self.ctl("-o json stream list", tenant))["streams"]]


class Streams(TenantCase):
    def test_a_qualified_stream_takes_a_local_filter(self):
        self.start()
        self.ctl("stream add log # --max-bytes 1MiB", "acme")
        self.publish("a/1")
        self.publish("b/1")
        for wanted in ("a/#", "$tenant/acme/a/#"):
            self.assertEqual([row[0] for row in self.read(f"acme:log {wanted}", "")], ["$tenant/acme/a/1"])

    def test_replay_and_durable_readers_in_a_cluster(self):
        self.start(3)
        for tenant in self.ports:
            self.ctl("stream add log # --max-bytes 1MiB", tenant)
        self.publish("a/1", self.ports)
        self.publish("b/1", self.ports)
        for tenant in self.ports:
            reader = self.connect(tenant, "$stream/log@earliest/a/#", **DURABLE)
            reader.ack(PUBACK, reader.expect_publish(tenant.encode(), topic="a/1").packet_id)
            reader.ping()
            reader.disconnect()
        self.publish("a/2", self.ports)
        for tenant in self.ports:
            readers = json.loads(self.ctl("-o json stream show log", tenant))["readers"]
            self.assertEqual([readers["count"], *((row["client_id"], row["subscription"]) for row in readers["worst"])],
                             [1, ("reader", "$stream/log@earliest/a/#")])
            self.connect(tenant, **DURABLE).expect_publish(tenant.encode(), topic="a/2")
            self.assertEqual(self.read("log", tenant), [(topic, "meter", tenant) for topic in ("a/1", "b/1", "a/2")])
            self.assertGreaterEqual(self.connect(tenant).subscribe("$stream/acme:log", qos=1).reasons[0], 0x80)
        self.assertEqual(self.list_streams("acme"), ["log"])
        self.assertEqual(self.list_streams(), ["acme:log", "beta:log", "log"])

    def test_queues_take_over_shared_groups_and_keep_dead_letters(self):
        self.start(queues=[{"name": "jobs", "tenant": "beta", "filter": "jobs/#"}])
        workers = {"acme": self.connect("acme", "$share/jobs/jobs/#", client_id="worker"),
                   "beta": self.connect("beta", "$queue/jobs", client_id="worker")}
        self.connect("acme").subscribe("$share/jobs/jobs/#", qos=0)
        self.assertIn(" $share/jobs/jobs/# is now a queue", self.ctl("queue add jobs jobs/#", "acme"))
        for tenant in ("", "beta"):
            suback = self.connect(tenant).subscribe("$queue/acme:jobs", "$share/acme:jobs/$tenant/acme/jobs/#", qos=1)
            self.assertGreaterEqual(min(suback.reasons), 0x80)
        self.publish("jobs/1")
        for tenant, worker in workers.items():
            worker.ack(PUBACK, worker.expect_publish(tenant.encode(), topic="jobs/1").packet_id, PAYLOAD_INVALID)
            letter = self.connect(tenant, "$stream/jobs.dead@earliest").expect_publish(tenant.encode(), topic="jobs/1")
            self.assertEqual(dict(letter.properties["user_property"])["ternmq-reason"], "rejected")
            self.assertEqual(self.read("jobs.dead", tenant), [("jobs/1", "meter", tenant)])
            self.assertIn("no dead letter of jobs matches", self.ctl("queue discard jobs --filter jobs/2", tenant, code=1))
            self.assertEqual(self.ctl("queue retry jobs --filter jobs/+", tenant), "retried 1 dead letter\n")
            worker.expect_publish(tenant.encode(), topic="jobs/1")
            shown = self.ctl("queue show jobs", tenant) + self.ctl("queue list", tenant)
            self.assertIn("worker", shown)
            self.assertNotRegex(shown, "acme|beta")
        wait_for(lambda: self.node.metric("ternmq_dead_letters_total", consumer="#1") == 1, "the series", DEADLINE_S)
        self.assertNotRegex(self.node.get("/metrics")[1], 'acme|beta|"jobs')
        self.assertIn('ternmq_tenant_stream_info{tenant="beta",name="jobs",id="#1"} 1',
                      self.node.get("/api/v1/tenant-metrics")[1])

    def test_definitions_follow_their_tenant(self):
        self.start(streams=[{"name": "log", "tenant": "beta", "filters": ["#"]}])
        self.assertIn('tenant "late" does not exist', self.ctl("stream add late:log $tenant/late/#", code=1))
        self.assertIn("only topics of tenant acme", self.ctl("stream add acme:log #", code=1))
        self.assertIn("must not begin with $tenant", self.ctl("stream add log $tenant/beta/#", "acme", code=1))
        self.assertIn("does not exist", self.ctl("queue add jobs # --stream beta:log", "acme", code=1))
        self.assertIn("90 % of its max_stored_bytes", self.ctl("stream add log # --max-bytes 60MiB", "acme", code=1))
        self.assertIn("no stream named log\n", self.ctl("stream show log", "acme", code=1))
        self.assertIn("the history of all counts towards", self.ctl("stream add all $tenant/+/a --full refuse --max-bytes 1MiB"))
        self.assertIn("1 stream", self.ctl("explain --topic a --from meter", "acme"))
        record = {"time_us": 1, "message": {"topic": "$tenant/acme/a"}}
        status, answer, _ = ask(self.node, "POST", "/import/records", {"stream": "beta:log", "records": [record]})
        self.assertEqual(status, 400)
        self.assertIn("does not belong to the stream's tenant", str(answer))
        self.ctl("tenant add late")
        self.assertIn("name a quota", self.ctl("tenant set late", code=2))
        self.ctl("queue add jobs # --max-bytes 1MiB", "late")
        self.assertIn("lower their max_bytes first", self.ctl("tenant set late --max-stored-bytes 1MiB", code=1))
        self.assertIn("can displace", self.ctl("stream add small $tenant/+/b --max-bytes 1MiB"))
        self.assertIn("more than the max_bytes of small", self.ctl("tenant add full --max-stored-bytes 1"))
        self.ctl("publish a -q 1 -r -m x", "full")
        wait_for(lambda: "max_stored_bytes" in ask(self.node, "GET", "/explain/message?tenant=full&topic=a")[1]["summary"],
                 "a full tenant")
        self.assertEqual(ask(self.node, "DELETE", "/tenants/late")[0], 200)
        wait_for(lambda: self.list_streams() == ["all", "beta:log", "small"], "the deletion", DEADLINE_S)

    def test_a_backup_keeps_tenants_and_an_export_moves_one(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        service = self.enterContext(HttpService())
        sink = {"name": "out", "stream": "log", "http": {"url": service.url}}
        self.start(streams=[{"name": "log", "tenant": tenant, "filters": ["a/#"], "partitions": 4} for tenant in TENANTS],
                   sinks=[{**sink, "tenant": "acme"}])
        self.ctl("sink pause out", "acme")
        topics = [f"a/{number}" for number in range(6)]
        for topic in topics:
            self.publish(topic)
        self.ctl(f"backup {folder}/all --history")
        self.ctl(f"export {folder}/one --history", "acme")
        self.assertNotRegex(pathlib.Path(folder, "one").read_text(), r"\$tenant|acme:|beta")

        self.start(sinks=[{**sink, "tenant": "acme"}])
        self.ctl(f"restore {folder}/all")
        for tenant in TENANTS:
            self.assertEqual(self.read("log", tenant), [(topic, "meter", tenant) for topic in topics])

        self.start(sinks=[{**sink, "tenant": "beta"}])
        self.assertIn('"tenant":"acme"', self.ctl(f"restore {folder}/all", code=1))
        self.assertIn("ternctl sink resume beta:out", self.ctl(f"import {folder}/one", "beta"))
        self.assertEqual(self.read("log", "beta"), [(topic, "meter", "acme") for topic in topics])
        self.ctl("sink resume beta:out")
        wait_for(lambda: sorted(json.loads(line)["topic"] for each in service.accepted for line in each.body.splitlines())
                 == topics, "the imported messages", DEADLINE_S)


class Sinks(TenantCase):
    def test_each_tenant_has_its_table_and_one_sink_serves_all(self):
        database = self.enterContext(Postgresql())

        def make_sink(table, level, **keys):
            database.query(f"CREATE TABLE {table} (tenant text, topic text, client text, n int)")
            columns = {"tenant": "{tenant}", "topic": "{topic}", "client": "{client_id}", "n": level}
            return {"name": "db", "max_bytes": "1MiB", **keys,
                    "postgresql": {"url": database.url, "table": table, "columns": columns}}

        def assert_rows(table, rows):
            sql = f"SELECT * FROM {table} ORDER BY n"
            wait_for(lambda: len(database.select(sql)) >= len(rows), sql, DEADLINE_S)
            self.assertEqual(database.select(sql), rows)

        self.start(sinks=[make_sink("everyone", "{4}", filter="$tenant/+/a/#"),
                          *(make_sink(tenant, "{2}", tenant=tenant, filter="a/#") for tenant in TENANTS)])
        self.ctl("sink pause db", "beta")
        for topic, tenant in (("a/0", ""), ("a/bad", "acme"), ("a/1", "acme"), ("a/2", "beta")):
            self.publish(topic, [tenant])
        assert_rows("acme", [("acme", "a/1", "meter", 1)])
        assert_rows("everyone", [("acme", "$tenant/acme/a/1", "$tenant/acme/meter", 1),
                                 ("beta", "$tenant/beta/a/2", "$tenant/beta/meter", 2)])
        assert_rows("beta", [])
        self.ctl("sink resume db", "beta")
        assert_rows("beta", [("beta", "a/2", "meter", 2)])
        self.assertEqual((self.read("db.dead", "acme"), self.read("db.dead", "beta")), ([("a/bad", "meter", "acme")], []))
        self.assertRegex(self.ctl("sink test db --topic a/7 --client-id c", "acme"), r"topic: a/7\s+client: c\s+n: 7")
        self.assertEqual([each["name"] for each in json.loads(self.ctl("-o json sink list", "acme"))["sinks"]], ["db"])
        self.assertNotRegex(self.node.get("/metrics")[1], "acme|beta")


if __name__ == "__main__":
    main()
