"""The admin API of a running node: what it shows of real clients, what it does to them, who may ask, and
what bad requests are answered with. deploy/docs/admin-api.md describes it."""

import base64
import os
import re
import signal
import socket
import tempfile
import threading
import time
import urllib.parse

from harness import BrokerTest, OwnBrokerTest, main, ternmq_only, wait_for
from raw_client import PUBACK, PUBLISH, RawClient, unique
from support.admin_port import ask, part
from support.seed import RANDOM

ALICE, GRAFANA = "alice-alice-alice-alice", "grafana-grafana-grafana"


class ApiTest(BrokerTest):
    def get(self, path, **query):
        status, answer, _ = ask(self.broker, "GET", path + ("?" + urllib.parse.urlencode(query) if query else ""))
        self.assertEqual(status, 200, answer)
        return answer

    def do(self, verb, path, body=None):
        status, answer, _ = ask(self.broker, verb, path, body)
        self.assertEqual(status, 200, answer)
        return answer

    def refused(self, status, code, verb, path, body=None, **options):
        got, answer, headers = ask(self.broker, verb, path, body, **options)
        self.assertEqual((got, answer["code"]), (status, code), answer)
        self.assertTrue(answer["message"])
        return headers

    def pages(self, path, rows, **query):
        """All rows, page by page; every page but the last has a cursor."""
        found, cursor = [], ""
        while True:
            answer = self.get(path, cursor=cursor, **query)
            self.assertLessEqual(len(answer[rows]), query.get("limit", 100))
            found += answer[rows]
            cursor = answer["next"]
            if not cursor:
                return found

    def connect(self, name=None, expiry_s=0, clean=True):
        props = {"session_expiry_interval": expiry_s} if expiry_s else None
        return self.connect_with(name, clean=clean, props=props)

    def connect_with(self, name, **options):
        client = RawClient(self.port, client_id=name, **options)
        self.addCleanup(client.close)
        return client


@ternmq_only
class Clients(ApiTest):
    def test_a_client_is_shown_as_it_is(self):
        name = unique("shown/by its name")
        began = time.gmtime(time.time() - 0.002)  # The broker counts whole milliseconds.
        client = self.connect(name, expiry_s=100)
        client.subscribe("a/#", "b", qos=1)
        shown = self.get(f"/clients/{part(name)}")
        self.assertEqual(shown["client_id"], name)
        self.assertEqual(shown["address"], "127.0.0.1:%d" % client.socket.getsockname()[1])
        self.assertEqual((shown["listener"], shown["protocol"], shown["tls"]), ("mqtt", "5.0", ""))
        self.assertEqual((shown["session_expiry_s"], shown["durable"], shown["subscriptions"]), (100, True, 2))
        self.assertTrue(began[:6] <= time.strptime(shown["connected_at"], "%Y-%m-%dT%H:%M:%SZ")[:6] <= time.gmtime()[:6], shown)
        self.assertIn(shown, [{**other, "idle_s": shown["idle_s"]} for other in self.pages("/clients", "clients")])

    def test_what_a_client_has_not_acknowledged_is_counted(self):
        for expiry_s in (0, 100):
            name, topic = unique(), unique("t")
            client = self.connect_with(name, props={"receive_maximum": 2, "session_expiry_interval": expiry_s})
            client.subscribe(topic, qos=1)
            for _ in range(5):
                self.do("POST", "/publish", {"topic": topic, "text": "x", "qos": 1})
            client.expect(PUBLISH)
            client.expect(PUBLISH)

            def counted():
                # The last messages may still be on their way between two threads.
                shown = self.get(f"/clients/{name}")
                return (shown["inflight"], shown["queued"]) == (2, 3)

            wait_for(counted, f"2 in flight and 3 queued with expiry {expiry_s}")

    def test_pages_have_every_client_once(self):
        names = {unique("paged") for _ in range(25)}
        for name in names:
            self.connect(name)
        found = [client["client_id"] for client in self.pages("/clients", "clients", limit=7)]
        self.assertEqual(sorted(name for name in found if name in names), sorted(names))

    def test_a_kicked_client_is_told_and_may_come_back(self):
        name = unique()
        client = self.connect(name, expiry_s=100)
        self.do("DELETE", f"/clients/{name}")
        client.expect_closed(0x98)
        wait_for(lambda: not self.get(f"/sessions/{name}")["connected"], "the session to be without a client")
        self.refused(404, "not_found", "DELETE", f"/clients/{name}")
        self.connect(name, expiry_s=100, clean=False)


@ternmq_only
class Sessions(ApiTest):
    def test_a_session_is_shown_while_its_client_is_away(self):
        name = unique()
        client = self.connect(name, expiry_s=100)
        client.subscribe("s/+", qos=1)
        self.assertNotIn("expires_in_s", self.get(f"/sessions/{name}"))
        client.disconnect()
        self.do("POST", "/publish", {"topic": "s/1", "text": "x", "qos": 1})
        shown = self.get(f"/sessions/{name}")
        self.assertEqual((shown["connected"], shown["subscriptions"], shown["queued"]), (False, 1, 1))
        self.assertTrue(90 <= shown["expires_in_s"] <= 100, shown)
        self.refused(404, "not_found", "GET", f"/clients/{name}")

    def test_a_client_without_a_session_has_none(self):
        name = unique()
        self.connect(name)
        self.refused(404, "not_found", "GET", f"/sessions/{name}")

    def test_deleting_one_disconnects_its_client(self):
        name = unique()
        client = self.connect(name, expiry_s=100)
        client.subscribe("d", qos=1)
        self.do("DELETE", f"/sessions/{name}")
        client.expect_closed(0x98)
        self.refused(404, "not_found", "GET", f"/sessions/{name}")
        self.refused(404, "not_found", "DELETE", f"/sessions/{name}")
        self.assertFalse(self.connect(name, expiry_s=100, clean=False).connack.session_present)

    def test_deleting_one_whose_client_is_away(self):
        name = unique()
        client = self.connect(name, expiry_s=100)
        client.subscribe("gone", qos=1)
        client.disconnect()
        self.do("DELETE", f"/sessions/{name}")
        self.assertEqual(self.get("/subscriptions", topic="gone")["subscriptions"], [])
        self.assertFalse(self.do("POST", "/publish", {"topic": "gone", "text": "x"})["matched"])

    def test_a_deleted_session_publishes_its_will(self):
        name, topic = unique(), unique("will")
        watcher = self.connect()
        watcher.subscribe(topic)
        self.connect_with(name, props={"session_expiry_interval": 100},
                          will={"topic": topic, "payload": b"bye", "props": {"will_delay_interval": 50}})
        shown = self.get(f"/sessions/{name}")
        self.assertEqual((shown["will_topic"], shown["will_delay_s"]), (topic, 50))
        self.do("DELETE", f"/sessions/{name}")
        watcher.expect_publish(b"bye")

    def test_pages_have_every_session_once(self):
        names = {unique("stored") for _ in range(600)}
        for name in names:
            self.connect(name, expiry_s=100).disconnect()
        found = [session["client_id"] for session in self.pages("/sessions", "sessions", limit=50)]
        self.assertEqual(sorted(name for name in found if name in names), sorted(names))


@ternmq_only
class Subscriptions(ApiTest):
    def test_of_both_kinds_of_sessions(self):
        top = unique("top")
        for name, expiry_s in ((f"{top}-e", 0), (f"{top}-d", 100)):
            client = self.connect(name, expiry_s=expiry_s)
            client.subscribe(f"{top}/+", qos=1, options=0x0C, props={"subscription_identifier": 7})
            client.subscribe(f"$share/g/{top}/x")
        rows = self.pages("/subscriptions", "subscriptions", filter=f"{top}/#", limit=1)
        self.assertEqual({(row["client_id"], row["filter"], row["qos"], row["durable"]) for row in rows},
                         {(f"{top}-{kind}", text, qos, kind == "d") for kind in "ed"
                          for text, qos in ((f"{top}/+", 1), (f"$share/g/{top}/x", 0))})
        plain = next(row for row in rows if row["qos"] == 1)
        self.assertEqual((plain["no_local"], plain["retain_as_published"], plain["subscription_identifier"]),
                         (True, True, 7))

    def test_by_topic_and_by_client(self):
        top, names = unique("top"), [unique("one"), unique("two")]
        for name, filters in zip(names, ((f"{top}/a", f"{top}/#"), (f"{top}/b",))):
            self.connect(name).subscribe(*filters)

        def filters(**query):
            return sorted(row["filter"] for row in self.pages("/subscriptions", "subscriptions", **query))
        self.assertEqual(filters(topic=f"{top}/b"), [f"{top}/#", f"{top}/b"])
        self.assertEqual(filters(client_id=names[0]), [f"{top}/#", f"{top}/a"])
        self.assertEqual(filters(client_id=names[0], topic=f"{top}/b"), [f"{top}/#"])
        self.refused(404, "not_found", "GET", "/subscriptions?client_id=nobody")
        self.refused(400, "invalid", "GET", "/subscriptions?filter=a%23")

    def test_a_client_with_many_comes_in_pages(self):
        for expiry_s in (0, 100):
            name, top = unique(), unique("many")
            client = self.connect(name, expiry_s=expiry_s)
            wanted = [f"{top}/{i}" for i in range(120)]
            client.subscribe(*wanted)
            rows = self.pages("/subscriptions", "subscriptions", client_id=name, limit=50)
            self.assertEqual(sorted(row["filter"] for row in rows), sorted(wanted))


@ternmq_only
class Messages(ApiTest):
    settings = {"mqtt.max_packet_size": "1MiB"}

    def test_publishing_reaches_subscribers_as_from_a_client(self):
        topic = unique("t")
        client = self.connect()
        client.subscribe(topic, qos=1)
        body = {"topic": topic, "payload": base64.b64encode(b"\x00\xff").decode(), "qos": 1, "message_expiry_s": 30,
                "content_type": "x/y", "response_topic": "r", "user_properties": [{"name": "a", "value": "1"}]}
        self.assertEqual(self.do("POST", "/publish", body), {"matched": True})
        got = client.expect_publish(b"\x00\xff", qos=1)
        self.assertEqual(got.properties, {"message_expiry_interval": 30, "content_type": "x/y", "response_topic": "r",
                                          "user_property": [("a", "1")]})
        client.ack(PUBACK, got.packet_id)

    def test_a_retained_message_comes_and_goes(self):
        for qos in (0, 1, 2):
            topic = unique("kept/under a name")
            self.do("POST", "/publish", {"topic": topic, "text": "hällo", "qos": qos, "retain": True,
                                         "content_type": "text/plain"})
            shown = self.get(f"/retained/{part(topic)}")
            self.assertEqual((shown["topic"], shown["qos"], shown["content_type"]), (topic, qos, "text/plain"))
            self.assertEqual(base64.b64decode(shown["payload"]).decode(), "hällo")
            rows = self.pages("/retained", "topics", filter="kept/#", limit=1)
            self.assertIn({"topic": topic, "qos": qos, "payload_bytes": 6, "publisher": ""}, rows)
            self.do("DELETE", f"/retained/{part(topic)}")
            self.refused(404, "not_found", "GET", f"/retained/{part(topic)}")
            self.refused(404, "not_found", "DELETE", f"/retained/{part(topic)}")
            client = self.connect()
            client.subscribe(topic)
            client.expect_nothing(0.1)

    def test_a_large_payload(self):
        payload = RANDOM.randbytes(300_000)
        self.do("POST", "/publish", {"topic": "large", "payload": base64.b64encode(payload).decode(), "retain": True})
        self.assertEqual(base64.b64decode(self.get("/retained/large")["payload"]), payload)

    def test_what_no_client_could_publish(self):
        for body in ({"text": "x"}, {"topic": "a/#", "text": "x"}, {"topic": "$SYS/x", "text": "x"},
                     {"topic": "t", "qos": 3}, {"topic": "t\0"}, {"topic": "t", "response_topic": "+"},
                     {"topic": "t", "payload": "not base64!"}, {"topic": "t", "nonsense": 1}, [], "text"):
            self.refused(400, "invalid", "POST", "/publish", body)
        large = base64.b64encode(b"x" * 1_100_000).decode()
        self.refused(413, "too_large", "POST", "/publish", {"topic": "t", "payload": large})


@ternmq_only
class Traces(ApiTest):
    def steps(self, trace_id):
        return [(event["step"], event["client_id"], event["reason"])
                for event in self.get(f"/traces/{trace_id}")["events"]]

    def test_of_a_topic_from_publisher_to_subscriber(self):
        topic, names = unique("t"), [unique("pub"), unique("sub")]
        subscriber = self.connect(names[1])
        subscriber.subscribe(topic, qos=1)
        trace_id = self.do("POST", "/traces", {"filter": topic})["trace_id"]
        self.addCleanup(lambda: ask(self.broker, "DELETE", f"/traces/{trace_id}"))
        self.connect(names[0]).publish_acked(topic, b"x")
        subscriber.ack(PUBACK, subscriber.expect_publish(b"x").packet_id)
        wanted = [("RECEIVED", names[0], ""), ("MATCHED", "", ""), ("SENT", names[1], ""),
                  ("ANSWERED", names[0], "success"), ("ACKNOWLEDGED", names[1], "success")]
        wait_for(lambda: len(self.steps(trace_id)) == len(wanted), "all events")
        self.assertEqual(sorted(self.steps(trace_id)), sorted(wanted))
        self.assertEqual(self.steps(trace_id)[:2], wanted[:2])
        rest = self.get(f"/traces/{trace_id}", cursor="2", limit=1)
        self.assertEqual((len(rest["events"]), rest["next"], rest["ended"]), (1, "3", False))

    def test_ends_by_itself_and_can_be_read_then(self):
        topic = unique("t")
        trace_id = self.do("POST", "/traces", {"filter": topic, "events_max": 3})["trace_id"]
        for _ in range(5):
            self.do("POST", "/publish", {"topic": topic, "text": "x"})
        seen = self.get(f"/traces/{trace_id}")
        self.assertEqual((len(seen["events"]), seen["ended"]), (3, True))
        self.do("DELETE", f"/traces/{trace_id}")
        self.refused(404, "not_found", "GET", f"/traces/{trace_id}")
        brief = self.do("POST", "/traces", {"filter": topic, "duration_s": 1})["trace_id"]
        wait_for(lambda: self.get(f"/traces/{brief}")["ended"], "the trace to end after a second")

    def test_only_some_at_once(self):
        self.refused(400, "invalid", "POST", "/traces", {})
        self.refused(400, "invalid", "POST", "/traces", {"filter": "t", "duration_s": 3601})
        begun = []
        for _ in range(4):
            status, answer, _ = ask(self.broker, "POST", "/traces", {"client_id": "c"})
            self.assertEqual(status, 200, answer)
            begun.append(answer["trace_id"])
        self.refused(409, "conflict", "POST", "/traces", {"client_id": "c"})
        for trace_id in begun:
            self.do("DELETE", f"/traces/{trace_id}")


@ternmq_only
class BadRequests(ApiTest):
    def test_each_has_its_answer(self):
        self.refused(404, "not_found", "GET", "/nothing")
        headers = self.refused(405, "wrong_method", "PUT", "/clients")
        self.assertEqual(headers["Allow"], "GET, HEAD")
        self.refused(400, "invalid", "GET", "/clients?limit=many")
        self.refused(400, "invalid", "GET", "/clients?cursor=!")
        self.refused(400, "invalid", "GET", "/sessions?cursor=AAAA")
        self.refused(400, "invalid", "POST", "/publish", b"{")
        self.refused(400, "invalid", "POST", "/publish", {"topic": "t"}, headers={"Content-Type": "text/plain"})
        self.refused(403, "forbidden", "GET", "/clients", headers={"Host": "evil.example"})
        self.refused(413, "too_large", "POST", "/publish", b" " * 5_000_000)

    def test_a_body_that_drips_holds_up_nobody_else(self):
        with socket.create_connection(("127.0.0.1", self.broker.admin_port)) as slow:
            slow.sendall(b"POST /api/v1/publish HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                         b"Content-Length: 100\r\n\r\n{")
            self.get("/clients")
            self.assertEqual(self.broker.get("/livez")[0], 200)

    def test_it_describes_itself(self):
        document = self.get("/openapi.json")
        self.assertEqual(document["openapi"], "3.0.3")
        self.assertIn("/clients/{client_id}", document["paths"])


@ternmq_only
class Configuration(OwnBrokerTest):
    def test_it_is_shown_with_its_origin_and_reloaded(self):
        broker = self.start({"mqtt.max_inflight": 7, "limits.publish_rate": 100})
        settings = {row["key"]: row for row in ask(broker, "GET", "/config")[1]["settings"]}
        self.assertEqual(settings["mqtt.max_inflight"]["value"], "7")
        self.assertIn("ternmq.yaml:", settings["mqtt.max_inflight"]["origin"])
        self.assertEqual(settings["mqtt.max_qos"]["origin"], "default")
        self.assertEqual(settings["listeners[0].bind"]["value"], f"127.0.0.1:{broker.port}")

        with open(broker.config_path, encoding="utf-8") as file:
            text = file.read()
        with open(broker.config_path, "w", encoding="utf-8") as file:
            file.write(text.replace('"max_inflight": 7', '"max_inflight": 8').replace('"publish_rate": 100', '"publish_rate": 50'))
        status, answer, _ = ask(broker, "POST", "/config/reload")
        self.assertEqual((status, answer["problems"]), (200, []))
        self.assertEqual({(change["key"], change["before"], change["after"], change["needs_restart"])
                          for change in answer["changes"]},
                         {("mqtt.max_inflight", "7", "8", True), ("limits.publish_rate", "100", "50", False)})
        settings = {row["key"]: row["value"] for row in ask(broker, "GET", "/config")[1]["settings"]}
        self.assertEqual((settings["mqtt.max_inflight"], settings["limits.publish_rate"]), ("7", "50"))

        with open(broker.config_path, "w", encoding="utf-8") as file:
            file.write(text.replace("max_inflight", "max_inflite"))
        answer = ask(broker, "POST", "/config/reload")[1]
        self.assertEqual(answer["changes"], [])
        self.assertIn("mqtt.max_inflite: unknown key", answer["problems"][0])
        broker.stop()
        self.assertRegex(broker.log(), r"(?s)call=ReloadConfig [^\n]*outcome=done.*outcome=refused why=[^\n]*max_inflite")

    def test_a_reload_applies_bridges_and_an_invalid_rule_changes_nothing(self):
        remote = self.enterContext(socket.socket())
        remote.bind(("127.0.0.1", 0))  # not listening: it refuses the bridge
        broker = self.start({"bridges": [{"name": "up", "addresses": [f"127.0.0.1:{remote.getsockname()[1]}"],
                                          "topics": [{"filter": "old/#"}]}]})
        with open(broker.config_path, encoding="utf-8") as file:
            text = file.read()

        def reload_with(topic_filter):
            with open(broker.config_path, "w", encoding="utf-8") as file:
                file.write(text.replace("old/#", topic_filter))
            return ask(broker, "POST", "/config/reload")[1]

        key = "bridges[0].topics[0].filter"
        answer = reload_with("new/#")
        self.assertEqual(answer["changes"], [{"key": key, "before": "old/#", "after": "new/#", "needs_restart": False,
                                              "state": "in_force"}])
        self.assertIn(f"{key}: is not a valid topic filter", reload_with("#/new")["problems"][0])
        settings = {row["key"]: row["value"] for row in ask(broker, "GET", "/config")[1]["settings"]}
        self.assertEqual(settings[key], "new/#")
        broker.stop()


@ternmq_only
class Tokens(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = os.path.join(folder.name, "tokens")
        self.write(f"{ALICE} write alice\n{GRAFANA} read grafana\n")

    def write(self, text):
        with open(self.file, "w", encoding="ascii") as file:
            file.write(text)

    def test_who_may_do_what_and_what_the_log_says(self):
        # Lines about who changed what are there whatever the level.
        broker = self.start({"admin.token_file": self.file, "log.level": "error"})
        body = {"topic": "t", "text": "a secret"}
        self.assertEqual(ask(broker, "GET", "/clients")[0], 401)
        self.assertEqual(ask(broker, "GET", "/clients", token="alice-alice-alice-alicf")[0], 401)
        self.assertEqual(broker.get("/metrics")[0], 200)
        self.assertEqual(ask(broker, "GET", "/clients", token=GRAFANA)[0], 200)
        self.assertEqual(ask(broker, "POST", "/publish", body, token=GRAFANA)[0], 403)
        self.assertEqual(ask(broker, "POST", "/publish", body, token=ALICE)[0], 200)
        self.assertEqual(ask(broker, "DELETE", "/clients/nobody", token=ALICE)[0], 404)
        broker.stop()
        lines = [line for line in broker.log().splitlines() if "admin call" in line]
        self.assertEqual(len(lines), 3, lines)
        self.assertRegex(lines[0], r"who=grafana from=127\.0\.0\.1:\d+ call=Publish .*outcome=forbidden")
        self.assertRegex(lines[1], r'who=alice .*call=Publish with="topic=t text=<8 bytes>" outcome=done')
        self.assertRegex(lines[2], r'who=alice .*call=KickClient with="?client_id=nobody"? outcome=not_found')
        for secret in ("a secret", ALICE, GRAFANA):
            self.assertNotIn(secret, broker.log())

    def test_the_log_has_every_rule_of_a_long_change_and_no_hash_of_a_malformed_one(self):
        broker = self.start()
        rules = [{"access": "read", "filter": f"plant/{number}/#"} for number in range(100)]
        self.assertEqual(ask(broker, "POST", "/users", {"name": "tom", "password": "a secret", "add_rules": rules})[0], 200)
        self.assertEqual(ask(broker, "POST", "/import/accounts", b'{"users":[{"password_hash":a secret}]}')[0], 400)
        broker.stop()
        logged = "".join(re.findall(r'(?:call=CreateUser|part=\d/\d) with="([^"]*)"', broker.log()))
        expected = " ".join(f"{{access=read filter={rule['filter']}}}" for rule in rules)
        self.assertEqual(logged, f"name=tom password=<redacted> add_rules=[{expected}]")
        self.assertNotIn("a secret", broker.log())

    def test_new_tokens_come_with_a_reload_and_a_bad_file_changes_nothing(self):
        broker = self.start({"admin.token_file": self.file})
        self.write("bob-bob-bob-bob-bob write bob\n")
        broker.process.send_signal(signal.SIGHUP)
        wait_for(lambda: ask(broker, "GET", "/clients", token=ALICE)[0] == 401, "the old token to be void")
        self.write("short\n")
        answer = ask(broker, "POST", "/config/reload", token="bob-bob-bob-bob-bob")[1]
        self.assertIn("admin.token_file", answer["problems"][0])
        self.assertEqual(ask(broker, "GET", "/clients", token="bob-bob-bob-bob-bob")[0], 200)
        broker.stop()


@ternmq_only
class Overview(OwnBrokerTest):
    def test_a_standalone_node_is_a_cluster_of_one(self):
        broker = self.start({"mqtt.sys_interval": 0, "cluster.shards": 2})
        with RawClient(broker.port) as client:
            client.publish_acked("t", "v", retain=True)
            wait_for(lambda: ask(broker, "GET", "/overview")[1]["totals"]["connections"] == "1", "the connection")
        overview = ask(broker, "GET", "/overview")[1]
        self.assertEqual((overview["partial"], overview["totals"]["retained"]), (False, "1"))
        (node,) = overview["nodes"]
        self.assertEqual((node["state"], node["replicas"], node["report"]["led_shards"]), ("up", 2, [0, 1]))
        self.assertLessEqual(int(node["report"]["disk_free_bytes"]), int(node["report"]["disk_total_bytes"]))
        wait_for(lambda: any("retained" in point for point in ask(broker, "GET", "/overview/history")[1]["points"]), "a sample")
        broker.stop()


@ternmq_only
class Stopping(OwnBrokerTest):
    def test_a_broker_stops_while_it_is_asked(self):
        broker = self.start()
        done = threading.Event()

        def keep_asking():
            while not done.is_set():
                try:
                    ask(broker, "POST", "/publish", {"topic": "t", "text": "x", "qos": 1, "retain": True})
                except OSError:
                    pass

        askers = [threading.Thread(target=keep_asking) for _ in range(3)]
        for asker in askers:
            asker.start()
        try:
            wait_for(lambda: ask(broker, "GET", "/retained/t")[0] == 200, "a message to be published")
            broker.stop()
        finally:
            done.set()
            for asker in askers:
                asker.join()


if __name__ == "__main__":
    main()
