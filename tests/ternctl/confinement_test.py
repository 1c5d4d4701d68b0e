"""G13 for the admin API: confined tokens, the parameter `tenant`, and `ternctl --tenant`.

Whatever does not belong to the tenant under test has "foreign" in its name or its content.
"""

import base64
import http.client
import itertools
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.parse

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import BrokerProcess, main, wait_for  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support.admin_port import ask, part  # noqa: E402
from support.cluster import Cluster, are_leaders_spread  # noqa: E402

CONFINED_CALLS = set("""ListClients GetClient KickClient SearchClients ListSessions GetSession ListQueuedMessages DeleteSession
    ListSubscriptions ListRetained GetRetained DeleteRetained Publish StartTrace ReadTrace StopTrace ReadFeed ExportFeed
    ListStreams GetStream PurgeStream ReadStream ListQueues GetQueue PurgeQueue RetryQueue DiscardQueueDeadLetters
    ListTenants GetTenant GetTenantMetrics PurgeRetained SkipSessionMessage""".split())
OTHER = "acme-foreign"
TENANTS = ("a-foreign", "acme", OTHER)  # neighbours in every sorted list
ADMIN, READ, WRITE, LATE = (letter * 32 for letter in "arwl")
TOKENS = {ADMIN: "write admin", READ: "read ann tenant=acme", WRITE: "write bob tenant=acme", LATE: "write tenant=late"}
ACL = "topic readwrite #\ntopic readwrite $own/#\ntopic readwrite $tenant/#\ntopic read $stream/#\ntopic read $queue/#\n"
DURABLE = {"session_expiry_interval": 10_000}
LISTS = {"/clients": "clients", "/sessions": "sessions", "/search/clients": "clients", "/subscriptions": "subscriptions",
         "/retained": "topics", "/streams": "streams", "/queues": "queues"}
NAMES = ["foreign", "foreign-jobs", OTHER, f"$tenant/{OTHER}/same", f"$tenant/{OTHER}$/$own/same", f"{OTHER}:same",
         f"../{OTHER}/same", f"$share/{OTHER}:g/#", "$tenant/#", "$tenant/acme/same", "", "#", "+/#", "$#", "$share/#",
         "$SYS/#", "$own/#", "acme", "same", "same-jobs"]


def reveal(text):
    """The text, followed by whatever is base64-encoded in it, at any depth."""
    words = [word for word in re.findall(r"[A-Za-z0-9+/_-]{8,}", text) if len(word) % 4 != 1]
    return " ".join([text] + [reveal(base64.urlsafe_b64decode(word + "==").decode("latin-1")) for word in words])


class TenantCase(unittest.TestCase):
    def start(self, count=1, **settings):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        settings.update({"auth.allow_anonymous": True, "auth.acl_file": self.write("acl", ACL), "node.threads": 1,
                         "admin.token_file": self.write("tokens", "".join(f"{key} {rest}\n" for key, rest in TOKENS.items()))})
        broker = Cluster(count, settings) if count > 1 else BrokerProcess(settings)
        self.nodes = broker.nodes if count > 1 else [broker]
        self.ports = {name: itertools.cycle([node.add_listener(tenant=name or "$global") for node in self.nodes])
                      for name in ("", *TENANTS)}
        self.enterContext(broker)
        if count > 1:
            wait_for(lambda: are_leaders_spread(self.nodes), "settled leaders", 60, 0.1)
        self.turns = itertools.cycle(self.nodes)
        for name in TENANTS:
            self.call("POST", "/tenants", name=name)

    def write(self, name, content):
        path = os.path.join(self.folder, name)
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
            file.write(content)
        return path

    def send(self, verb, path, token, fields):
        """(status, text), from the next node. Repeats a call that a change of leaders has disturbed."""
        fields = dict(fields)
        path = re.sub(r"{(\w+)}", lambda match: part(fields.pop(match[1])), path)
        query, body = ("", json.dumps(fields)) if verb == "POST" else ("?" + urllib.parse.urlencode(fields), None)

        def attempt():
            connection = http.client.HTTPConnection("127.0.0.1", next(self.turns).admin_port, timeout=60)
            try:
                connection.request(verb, f"/api/v1{path}{query}", body,
                                   {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
                response = connection.getresponse()
                text = response.read().decode()
                return None if response.status == 503 or '"missing":[{' in text else (response.status, text)
            finally:
                connection.close()
        return wait_for(attempt, path, 60, 0.05)

    def call(self, verb, path, token=ADMIN, expect=200, **fields):
        status, text = self.send(verb, path, token, fields)
        self.assertEqual(status, expect, f"{verb} {path} {fields}: {text}")
        return json.loads(text)

    def pages(self, path, token=ADMIN, **fields):
        pages = [self.call("GET", path, token, **fields)]
        while pages[-1].get("next"):
            pages.append(self.call("GET", path, token, cursor=pages[-1]["next"], **fields))
        return pages

    def rows(self, path, token=ADMIN, **fields):
        return [row for page in self.pages(path, token, **fields) for row in page[LISTS[path]]]

    def connect(self, tenant, client_id, *filters, **options):
        client = self.enterContext(RawClient(next(self.ports[tenant]), client_id=client_id, keepalive=0, **options))
        if filters:
            self.assertEqual(client.subscribe(*filters, qos=1).reasons, [1] * len(filters))
        return client

    def fill(self, tenant):
        """Gives a tenant one of everything that is called `same`, and one with its mark. Returns its connections."""
        mark = "own" if tenant == "acme" else "foreign"
        clients = []
        for name in ("same", mark):
            self.call("POST", "/streams", tenant=tenant, name=name, filters=[name], partitions=1, max_bytes="16MiB")
            self.call("POST", "/queues", tenant=tenant, name=f"{name}-jobs", filter=name, partitions=1, max_bytes="16MiB")
            self.connect(tenant, f"{name}-offline", name, f"$share/g/{name}", f"$stream/{name}", props=DURABLE).disconnect()
            will = {"topic": f"{mark}/will", "payload": mark, "props": {"will_delay_interval": 5000}}
            clients += [self.connect(tenant, f"{name}-ephemeral", f"{mark}/+", "$own/quiet"),
                        self.connect(tenant, name, f"{mark}/+", props=DURABLE, will=will)]
            for topic in (name, f"$own/{name}"):
                self.assertLess(clients[-1].publish_acked(topic, mark, retain=True).reason, 0x80)
        return clients

    def ternctl(self, *arguments, token=ADMIN, expect=0, stdin=None):
        done = subprocess.run([os.environ["TERNCTL"], "--endpoint", f"127.0.0.1:{self.nodes[0].admin_port}", "--token-file",
                               self.write("token", token), *arguments], capture_output=True, text=True, timeout=120, input=stdin)
        self.assertEqual(done.returncode, expect, f"{arguments}: {done.stderr}")
        return done.stdout + done.stderr

    def export(self, *arguments):
        return sorted(self.ternctl("export", "-", "--history", *arguments).splitlines())


class EveryCall(TenantCase):
    def list_calls(self):
        """(verb, path, description, names of its text parameters), those that only read first."""
        document = self.call("GET", "/openapi.json", READ)
        calls = []
        for path, verbs in document["paths"].items():
            for verb, call in verbs.items():
                fields = {each["name"]: each["schema"] for each in call.get("parameters", [])}
                if "requestBody" in call:
                    name = call["requestBody"]["content"]["application/json"]["schema"]["$ref"].rpartition("/")[2]
                    fields.update(document["components"]["schemas"][name].get("properties", {}))
                texts = [name for name, schema in fields.items() if schema.get("type") == "string" and "format" not in schema]
                calls.append((verb.upper(), path, call, texts))
        return sorted(calls, key=lambda call: (call[1] == "/purge/retained", ["GET", "POST", "DELETE"].index(call[0])))

    def probe(self, verb, path, token, fields, name):
        value = fields[name]
        status, text = self.send(verb, path, token, fields)
        where = f"{verb} {path} {fields}: {text}"
        self.assertLess(status, 500, where)
        is_trace = (path, status) == ("/traces", 200)
        if is_trace:
            self.call("DELETE", "/traces/{trace_id}", token, trace_id=json.loads(text)["trace_id"])
        unquoted = text.replace(value, "") if status != 200 or is_trace else text
        self.assertNotIn("foreign", reveal(unquoted), where)
        if status == 200:
            self.assertNotIn("$tenant", text, where)
        if name == "tenant" and value not in ("", "acme"):
            self.assertEqual(status, 403, where)
        if "foreign" in value and status not in (200, 409):
            twin = self.send(verb, path, token, {**fields, name: value.replace("foreign", "nowhere")})
            self.assertEqual(twin, (status, text.replace("foreign", "nowhere")), where)
        return status

    def check_lists(self):
        for path, count in zip(LISTS, (4, 4, 6, 12, 2, 6, 2)):
            limit = {} if path in ("/streams", "/queues") else {"limit": 1}
            self.assertEqual(len(self.rows(path, READ, **limit)), count, path)
            self.assertNotIn("foreign", reveal(json.dumps(self.pages(path, READ, **limit))), path)
            for page in self.pages(path, **limit)[:-1]:
                self.probe("GET", path, READ, {"cursor": page["next"], **limit}, "cursor")
        self.assertEqual(self.call("GET", "/search/clients", READ)["matched"], 6)
        for query, count in (({"filter": "$share/#"}, 2), ({"filter": "$own/#"}, 2), ({"topic": "same"}, 2)):
            self.assertEqual(len(self.rows("/subscriptions", READ, **query)), count, query)

    def test_a_confined_token_is_denied_or_stays_within_its_tenant(self):
        self.start(3)
        foreigners = [client for tenant in ("", "a-foreign", OTHER) for client in self.fill(tenant)]
        self.fill("acme")
        self.check_lists()
        traces = [(tenant, self.call("POST", "/traces", tenant=tenant, filter="#", duration_s=3600)["trace_id"])
                  for tenant in ("", OTHER)]
        trace_id = self.call("POST", "/traces", WRITE, filter="#", duration_s=3600)["trace_id"]

        def export_foreign():
            return [line for line in self.export() if not re.search(r"\$tenant/acme\$?/|acme:", line)]
        before = export_foreign()
        calls = self.list_calls()
        self.assertEqual({call["operationId"] for _, _, call, _ in calls if call["x-confined"]}, CONFINED_CALLS)
        for (verb, path, call, texts), token in itertools.product(calls, (READ, WRITE)):
            in_path = re.findall(r"{(\w+)}", path)
            own = {"queues": "same-jobs", "tenants": "acme", "traces": trace_id}.get(path.split("/")[1], "same")
            valid = {"/publish": {"topic": "same", "qos": 1}, "/traces": {"filter": "#"}}.get(path, dict.fromkeys(in_path, own))
            is_discard = path.endswith("/discard")  # The tenant has no dead letters, so none matches.
            valid.update({"filter": "#"} if is_discard or path == "/purge/retained" else {})
            is_skip = path == "/sessions/{client_id}/skip"  # No session is stuck.
            if not call["x-confined"] or (token, call["x-role"]) == (READ, "write"):
                self.call(verb, path, token, 403, **valid)
                self.call(verb, path, token, 403, **valid, tenant="acme")
                continue
            self.assertEqual(self.send(verb, path, token, valid)[0], 409 if is_discard or is_skip else 200, path)
            for name, value in itertools.product(texts, NAMES):
                self.probe(verb, path, token, {**valid, name: value}, name)
        self.assertEqual(export_foreign(), before)
        for client in foreigners:
            self.assertEqual(client.ping(), [])
        for tenant, trace_id in traces:
            self.assertEqual(self.call("GET", f"/traces/{trace_id}", tenant=tenant)["events"], [])


class OneNode(TenantCase):
    def test_a_cursor_does_not_name_the_next_tenants_topic(self):
        self.start()
        self.call("POST", "/import/retained", tenant=OTHER, messages=[{"topic": str(n), "payload": "eA=="} for n in range(200)])
        self.call("POST", "/publish", WRITE, topic="last", text="x", qos=1, retain=True)
        self.assertEqual(self.call("GET", "/retained", READ, limit=1)["next"], "")
        self.assertEqual(len(self.rows("/retained")), 201)

    def test_traces_and_feeds_have_their_own_names_and_limits_and_hide_global_clients(self):
        self.start()
        backend = self.connect("", "foreign-backend")
        self.connect("", "foreign-reader", "$tenant/+/#")
        device = self.connect("acme", "meter", "#")
        for tenant in ("", OTHER):
            for number in range(9):
                self.call("POST", "/traces", expect=200 if number < 4 else 409, tenant=tenant, filter="#", duration_s=3600)
                self.call("GET", f"/export/feeds/{number}", expect=200 if number < 8 else 409, tenant=tenant)
        self.call("GET", "/traces/1", WRITE, 404)
        self.call("DELETE", "/traces/1", WRITE, 404)
        self.assertEqual(self.call("POST", "/traces", WRITE, filter="#")["trace_id"], "1")
        self.call("GET", "/export/feeds/0", WRITE)
        for topic in ("foreign", f"$tenant/{OTHER}/foreign", "$tenant/acme/order"):
            backend.publish_acked(topic, "x", retain=True)
        device.expect_publish("x", topic="order")
        trace = self.call("GET", "/traces/1", READ)
        self.assertIn(("SENT", "meter", "order"), [(row["step"], row["client_id"], row["topic"]) for row in trace["events"]])
        self.assertEqual(int(trace["next"]), len(trace["events"]))
        feed = self.call("GET", "/export/feeds/0", WRITE)
        self.assertEqual([row["topic"] for row in feed["messages"]], ["order"])
        self.assertNotIn("foreign", json.dumps([trace, feed, self.call("GET", "/retained/order", READ)]))
        self.assertEqual(len(self.call("GET", "/export/feeds/0", tenant=OTHER)["messages"]), 1)

    def test_a_token_follows_the_state_of_its_tenant(self):
        self.start()
        self.call("GET", "/clients", LATE, 403)
        self.call("GET", "/clients", expect=404, tenant="late")
        self.call("GET", "/clients", expect=400, tenant="+")
        self.call("POST", "/tenants", name="late")
        self.call("POST", "/publish", LATE, topic="a")
        self.call("POST", "/tenants/late", disabled=True)
        self.call("POST", "/publish", LATE, 403, topic="a")
        self.call("GET", "/clients", LATE)
        self.assertEqual(ask(self.nodes[0], "GET", "/config", token=READ)[2]["TernMQ-Tenant"], "acme")
        wait_for(lambda: "ann tenant=acme" in self.nodes[0].log_tail(), "the audit log")

    def test_a_new_tenant_inherits_no_trace_or_feed_of_its_name(self):
        self.start()
        trace_id = self.call("POST", "/traces", WRITE, filter="#")["trace_id"]
        self.call("GET", "/feeds/a", READ)
        self.call("POST", "/publish", WRITE, topic="a")
        self.call("DELETE", "/tenants/acme")
        wait_for(lambda: self.send("POST", "/tenants", ADMIN, {"name": "acme"})[0] == 200, "the end of the deletion", 60, 0.1)
        self.call("GET", f"/traces/{trace_id}", READ, 404)
        self.assertEqual(self.call("GET", "/feeds/a", READ)["messages"], [])

    def test_writes_respect_the_prefix(self):
        self.start(**{"mqtt.max_topic_levels": 3})
        for topic in ("$tenant", "$tenant/acme", "$tenant/acme/", "$tenant/late/a", "$tenant/acme/$own", "$tenant/acme$/a",
                      "$tenant/acme$/$SYS/a", "$tenant/acme$/$tenant/a"):
            self.call("POST", "/publish", expect=400, topic=topic)
            self.call("POST", "/import/retained", expect=400, messages=[{"topic": topic, "payload": "eA=="}])
        for topic in ("", "$events/clients/a", "$queue/a", "a/b/c/d", "x" * 65_530):
            self.call("POST", "/publish", WRITE, 400, topic=topic)
        self.call("POST", "/publish", WRITE, topic="a/b/c")
        self.call("POST", "/publish", topic="$tenant/acme/a/b/c")
        self.call("POST", "/publish?tenant=acme", expect=400, topic="a", tenant=OTHER)
        for client_id, text in (("$tenant/late/a", "$tenant/late/#"), ("$tenant/acme/a", "#")):
            session = {"client_id": client_id, "session_expiry_s": 100, "subscriptions": [{"filter": text}]}
            self.call("POST", "/import/sessions", expect=400, sessions=[{"session": session}])
        self.call("POST", "/import/wills", expect=400, wills=[{"client_id": "$tenant/acme/a", "message": {"topic": "a"}}])

    def test_explain_judges_a_client_within_its_tenant(self):
        self.start()
        for tenant in ("acme", OTHER):
            self.connect(tenant, "meter", "status")
            self.connect(tenant, "typo", "/status", props=DURABLE)
        self.connect("", "backend", "$tenant/+/status")
        answer = self.call("GET", "/explain/message", tenant="acme", topic="status", **{"from": "typo"})
        self.assertTrue(answer["publisher"]["may_publish"]["allowed"])
        self.assertEqual((answer["sent"], [row["client_id"] for row in answer["recipients"]]), (1, ["meter"]))
        answer = self.call("GET", "/explain/message", topic="$tenant/acme/status", **{"from": f"$tenant/{OTHER}/meter"})
        self.assertFalse(answer["publisher"]["may_publish"]["allowed"])
        self.assertEqual(answer["sent"], 2)
        self.assertEqual([(row["client_id"], "leading slash" in row["difference"]) for row in answer["near_misses"]],
                         [("$tenant/acme/typo", True)])
        self.assertTrue(self.call("GET", "/explain/message", topic="$tenant/late/status")["refusal"])
        self.call("POST", "/users", tenant="acme", name="eve", add_rules=[{"access": "write", "filter": "status"}])
        answer = self.call("GET", "/explain/message", tenant="acme", topic="status", user="eve")
        self.assertTrue(answer["publisher"]["may_publish"]["allowed"])
        self.assertNotIn("$tenant", self.ternctl("explain", "--client", "meter", "--tenant", "acme"))

    def test_ternctl_takes_the_tenant_from_the_flag_or_the_token(self):
        self.start()
        for tenant in ("", "acme", OTHER):
            self.fill(tenant)
        for flag, token in ((["--tenant", "acme"], ADMIN), ([], WRITE)):
            for command in ("clients list", "clients search", "sessions list", "sessions queue own-offline", "subscriptions list",
                            "retained list", "retained get $own/same", "stream list", "stream read same", "queue show own-jobs"):
                output = self.ternctl(*command.split(), *flag, token=token)
                self.assertIn("own", output, command)
                self.assertNotRegex(output, r"foreign|\$tenant|acme:", command)
            with self.connect("acme", "listener", "news") as listener:
                self.ternctl("publish", "news", "-m", "hello", *flag, token=token)
                listener.expect_publish("hello")
            self.assertIn("TOPIC", self.ternctl("trace", "topic", "#", "--duration", "1", *flag, token=token))
        self.assertIn("confined", self.ternctl("export", "-", token=WRITE, expect=1))
        for command in ("cluster status --tenant acme", "backup - --tenant acme", "clients list --tenant a/b"):
            self.assertIn("--tenant", self.ternctl(*command.split(), expect=2))

    def test_export_and_import_move_a_global_installation_and_a_tenant(self):
        self.start()
        self.fill("")

        def move(lines, tenant):
            return self.ternctl("import", "-", "--tenant", tenant, stdin=lines)

        def comparable(lines):
            return [re.sub(r'"delay_s":\d+', "", line) for line in lines if not line.startswith('{"tenant')]
        original = self.export()
        self.call("POST", "/users", name="eve")
        self.assertIn("imports no users", move(self.ternctl("export", "-", "--history"), "acme"))
        self.assertIn("withheld", move(self.ternctl("export", "-", "--history", "--tenant", "acme"), OTHER))
        self.assertEqual(comparable(self.export("--tenant", OTHER)), comparable(original))
        self.assertIn(f"$tenant/{OTHER}$/$own/same", "".join(self.export()))
        client = self.connect(OTHER, "same-offline", clean=False, props=DURABLE)
        for _ in ("subscription", "group", "stream"):
            client.expect_publish("foreign", topic="same")


if __name__ == "__main__":
    main()
