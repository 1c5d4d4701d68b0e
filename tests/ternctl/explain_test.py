"""`ternctl explain` and its API, on one node and on three. Each forecast is compared with what then happens."""

import base64
import hashlib
import json
import os
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import BrokerProcess, free_port, main, wait_for  # noqa: E402
from raw_client import RawClient, connect_packet, unique  # noqa: E402
from support.admin_port import ask, part  # noqa: E402
from support.certificates import secure_listener  # noqa: E402
from support.cluster import Cluster  # noqa: E402

DURABLE = {"session_expiry_interval": 1000}
QUEUE_MAX = 3
DEADLINE_S = 60
NO_LOCAL = 0x04
READ_TOKEN, WRITE_TOKEN = "r" * 32, "w" * 32
SALT = base64.b64encode(b"twelve bytes").decode()
DIGEST = base64.b64encode(hashlib.pbkdf2_hmac("sha512", b"secret", b"twelve bytes", 1)).decode()
ACL = """topic readwrite #
pattern readwrite own/%c
user ann
topic readwrite #
topic deny +/secret
user bob
topic read +/public
user edge
topic read out/#
topic deny out/secret
"""
ANN = {"username": "ann", "password": "secret"}
BOB = {"username": "bob", "password": "secret"}


def write_settings(folder):
    files = {"auth.password_file": "".join(f"{name}:$7$1${SALT}${DIGEST}\n" for name in ("ann", "bob")),
             "auth.acl_file": ACL, "admin.token_file": f"{READ_TOKEN} read viewer\n{WRITE_TOKEN} write admin\n"}
    settings = {"auth.allow_anonymous": True, "node.threads": 2, "mqtt.output_high_water": "4KiB",
                "mqtt.max_queued_messages": QUEUE_MAX,
                "bridges": [{"name": "up", "addresses": [f"mqtt://127.0.0.1:{free_port()}"], "local_user": "edge",
                             "topics": [{"filter": "out/#", "qos": 1}]}]}
    for key, content in files.items():
        settings[key] = os.path.join(folder, key)
        with open(os.open(settings[key], os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
            file.write(content)
    return settings


def fetch_complete(node, path, **query):
    """Repeats the call while a change of leaders makes it partial."""
    def fetch():
        status, answer, _ = ask(node, "GET", f"{path}?{urllib.parse.urlencode(query)}", token=READ_TOKEN)
        assert status == 200, answer
        return None if answer["missing"] else answer
    return wait_for(fetch, "a complete answer", DEADLINE_S, 0.05)


def find_client_report(node, client_id):
    status, answer, _ = ask(node, "GET", f"/explain/clients/{client_id}")
    return answer["client"] if status == 200 and not answer["missing"] else None


def list_drops(client):
    return {(drop["direction"], drop["reason"], drop["topic"], int(drop["count"])) for drop in client["drops"]}


class ExplainCases:
    nodes = []

    def setUp(self):
        self.root = unique("t")
        self.calls = 0

    def pick(self):
        """Another node for each connection and call."""
        self.calls += 1
        return self.nodes[self.calls % len(self.nodes)]

    def name(self, suffix):
        return f"{self.root}/{suffix}"

    def connect(self, suffix, *filters, qos=1, options=0, **arguments):
        client = RawClient(self.pick().port, client_id=self.name(suffix), keepalive=0, **arguments)
        self.addCleanup(client.close)
        if filters:
            client.subscribe(*filters, qos=qos, options=options)
        return client

    def explain(self, topic, sender=None, to=None, **query):
        names = {key: self.name(suffix) for key, suffix in (("from", sender), ("to", to)) if suffix}
        return fetch_complete(self.pick(), "/explain/message", topic=topic, **names, **query)

    def forecast(self, topic, **query):
        return {row["client_id"].rpartition("/")[2]: (row["outcome"], row["reason"])
                for row in self.explain(topic, **query)["recipients"]}

    def await_client(self, suffix, condition):
        def fetch():
            client = fetch_complete(self.pick(), f"/explain/clients/{part(self.name(suffix))}")["client"]
            return client if condition(client) else None
        return wait_for(fetch, f"the history of {suffix}", DEADLINE_S, 0.05)

    def post(self, path, body):
        wait_for(lambda: ask(self.pick(), "POST", path, body, token=WRITE_TOKEN)[0] == 200, path, DEADLINE_S, 0.1)

    def ternctl(self, *arguments, expect=0):
        node = self.pick()

        def run():
            done = subprocess.run([os.environ["TERNCTL"], "--endpoint", f"127.0.0.1:{node.admin_port}", "--token-file",
                                   node.settings["admin.token_file"], *arguments], capture_output=True, text=True, timeout=60)
            return None if "leader" in done.stderr else done
        done = wait_for(run, "an answer of all leaders", DEADLINE_S)
        self.assertEqual(done.returncode, expect, done.stderr)
        return done.stdout + done.stderr

    def test_each_subscriber_fares_as_forecast(self):
        topic = self.name("heat")
        live = self.connect("live", self.name("#"), topic)
        stored = self.connect("stored", topic, props=DURABLE)
        self.connect("away", topic, props=DURABLE).disconnect()
        self.connect("away0", topic, qos=0, props=DURABLE).disconnect()
        self.connect("denied", self.name("+"), **BOB)
        self.connect("denied-away", self.name("+"), props=DURABLE, **BOB).disconnect()
        publisher = self.connect("self", topic, options=NO_LOCAL)
        self.assertEqual(self.forecast(topic, sender="self"), {
            "live": ("sent", ""), "stored": ("sent", ""), "away": ("queued", ""), "away0": ("dropped", "offline_qos0"),
            "denied": ("dropped", "not_authorized"), "denied-away": ("dropped", "not_authorized"),
            "self": ("dropped", "no_local")})
        self.assertIn("takes room in the queue", self.explain(topic, to="denied-away")["summary"])
        self.assertEqual(live.ping(), [], "explaining sends nothing")

        publisher.publish_acked(topic, b"12345")
        live.expect_publish(b"12345")
        stored.expect_publish(b"12345")
        self.connect("away", clean=False, props=DURABLE).expect_publish(b"12345")
        self.connect("denied-away", clean=False, props=DURABLE, **BOB)
        for suffix, reason in [("away0", "offline_qos0"), ("denied", "not_authorized"), ("denied-away", "not_authorized")]:
            self.assertEqual(list_drops(self.await_client(suffix, list_drops)), {("to_client", reason, topic, 1)})
        self.assertEqual(live.ping() + publisher.ping(), [])
        counters = ("messages_received", "payload_bytes_received", "messages_sent", "payload_bytes_sent")
        for suffix, expected in [("self", "1 5 0 0"), ("live", "0 0 1 5"), ("stored", "0 0 1 5")]:
            connection = self.await_client(suffix, bool)["connection"]
            self.assertEqual([connection[counter] for counter in counters], expected.split())

    def test_the_forecast_follows_a_queue_until_it_is_full(self):
        topic = self.name("q")
        self.connect("ephemeral", topic, props={"receive_maximum": 1})
        self.connect("offline", topic, props=DURABLE).disconnect()
        publisher = self.connect("publisher")
        expected = [("sent", "queued"), ("queued", "queued"), ("queued", "queued"), ("queued", "dropped"), ("dropped", "dropped")]
        for number, outcomes in enumerate(expected):
            def follows(outcomes=outcomes):
                forecast = self.forecast(topic)
                return (forecast["ephemeral"][0], forecast["offline"][0]) == outcomes
            wait_for(follows, f"the forecast for message {number}", DEADLINE_S)
            publisher.publish_acked(topic, b"hidden" * number, props={"message_expiry_interval": 500})
        for suffix, count in [("ephemeral", 1), ("offline", 2)]:
            drops = {("to_client", "queue_full", topic, count)}
            self.await_client(suffix, lambda client, drops=drops: list_drops(client) == drops)

        path = f"/sessions/{part(self.name('offline'))}/messages"
        queue = wait_for(lambda: (got := ask(self.pick(), "GET", path + "?limit=2", token=READ_TOKEN))[0] == 200 and got[1], path)
        self.assertEqual(queue["queued"], QUEUE_MAX)
        self.assertEqual([(row["topic"], row["payload_bytes"]) for row in queue["messages"]], [(topic, 0), (topic, 6)])
        self.assertNotIn("payload", queue["messages"][1])
        self.assertLessEqual(queue["messages"][1]["expires_in_s"], 500)
        self.assertEqual(self.ternctl("sessions", "queue", self.name("offline")).count(topic), QUEUE_MAX)
        self.assertIn("no durable session", self.ternctl("sessions", "queue", self.name("ephemeral"), expect=1))

        self.connect("offline")  # a clean start discards the queue
        self.await_client("offline", lambda client: ("to_client", "session_ended", "", QUEUE_MAX) in list_drops(client))

    def test_expired_messages_do_not_make_a_queue_full(self):
        topic = self.name("q")
        self.connect("offline", topic, props=DURABLE).disconnect()
        publisher = self.connect("publisher")
        for _ in range(QUEUE_MAX):
            publisher.publish_acked(topic, props={"message_expiry_interval": 1})
        wait_for(lambda: self.forecast(topic)["offline"] == ("queued", ""), "the expiry", DEADLINE_S, 0.1)
        publisher.publish_acked(topic, b"fresh")
        client = self.connect("offline", clean=False, props=DURABLE)
        while client.expect_publish().payload != b"fresh":
            pass

    def test_a_slow_reader_is_forecast_to_lose_qos_0(self):
        topic = self.name("flood")
        self.connect("ephemeral", topic, receive_buffer=2048)
        self.connect("durable", topic, receive_buffer=2048, props=DURABLE)
        publisher = self.connect("publisher")

        def flood():
            for _ in range(200):
                publisher.publish(topic, bytes(2000))
            publisher.ping()
            return set(self.forecast(topic, qos=0).values()) == {("dropped", "slow_subscriber")}
        wait_for(flood, "both to fall behind", DEADLINE_S)
        publisher.publish(topic, bytes(2000))
        for suffix in ("ephemeral", "durable"):
            self.await_client(suffix, lambda client: "slow_subscriber" in [drop["reason"] for drop in client["drops"]])

    def test_the_deciding_rule_and_its_source_are_named(self):
        user, role = unique("user"), unique("role")
        self.post("/roles", {"name": role, "add_rules": [{"access": "write", "filter": self.name("%u/#")}]})
        self.post("/users", {"name": user, "password": "secret", "add_roles": [role],
                             "add_rules": [{"access": "deny", "filter": self.name(f"{user}/off")}]})
        clients = {"ann": self.connect("ann", **ANN), "bob": self.connect("bob", **BOB), "anybody": self.connect("anybody"),
                   "user": self.connect("user", username=user, password="secret")}
        for sender, topic, expected in [
                ("ann", self.name("x"), (True, "auth.acl_file (user ann)", "readwrite #")),
                ("ann", self.name("secret"), (False, "auth.acl_file (user ann)", "deny +/secret")),
                ("bob", self.name("public"), (False, "", "")),
                ("anybody", self.name("x"), (True, "auth.acl_file (anonymous clients)", "readwrite #")),
                ("anybody", "$SYS/x", (False, "", "")),
                ("user", self.name(f"{user}/on"), (True, f"role {role}", f"write {self.name('%u/#')}")),
                ("user", self.name(f"{user}/off"), (False, f"user {user}", f"deny {self.name(user)}/off")),
                ("user", self.name("x"), (False, "", ""))]:
            with self.subTest(sender=sender, topic=topic):
                answer = self.explain(topic, sender)
                decision = answer["publisher"]["may_publish"]
                self.assertEqual((decision["allowed"], decision["source"], decision["rule"]), expected)
                self.assertEqual(answer["summary"].startswith("Nobody would get it"), not expected[0])
                self.assertEqual(clients[sender].publish_acked(topic).reason == 0x87, not expected[0])
        self.assertEqual(list_drops(self.await_client("ann", bool)),
                         {("from_client", "no_subscriber", self.name("x"), 1),
                          ("from_client", "not_authorized", self.name("secret"), 1)})
        line = (f"publish denied client={self.name('ann')} user=ann topic={self.name('secret')} "
                "rule=\"denied by the rule 'deny +/secret'")
        wait_for(lambda: any(line in node.log() for node in self.nodes), "the log line")

        # A client that has left is judged as its last user, and any other as the user that is named.
        clients["ann"].disconnect()
        self.await_client("ann", lambda client: "last_disconnect" in client)
        self.assertEqual(self.explain(self.name("secret"), "ann")["publisher"]["may_publish"]["rule"], "deny +/secret")
        self.assertIn("anonymous client", self.explain(self.name("x"), "stranger")["notes"][0])
        rights = self.explain(self.name("public"), user="bob")["publisher"]
        self.assertEqual((rights["may_publish"]["allowed"], rights["may_read"]["rule"]), (False, "read +/public"))
        pattern = fetch_complete(self.pick(), "/explain/message", topic="own/m1", user="bob", **{"from": "m1"})
        self.assertEqual(pattern["publisher"]["may_publish"]["source"], "auth.acl_file (patterns)")
        self.post(f"/users/{user}", {"disabled": True})
        self.assertIn("cannot connect", self.explain(self.name(f"{user}/on"), user=user)["summary"])

    def test_a_group_counts_its_members_on_all_nodes(self):
        topic, group = self.name("job"), f"$share/g/{self.name('+')}"
        self.connect("denied", group, **BOB)
        self.connect("offline", group, props=DURABLE).disconnect()
        [row] = self.explain(topic)["groups"]
        self.assertEqual((row["filter"], row["members"], row["denied"], row["outcome"]), (group, 2, 1, "queued"))
        worker = self.connect("worker", group)
        self.assertEqual(self.explain(topic)["groups"][0]["detail"], "it goes to the only connected member")
        self.assertIn("another member may get the message", self.explain(topic, to="offline")["summary"])
        self.connect("publisher").publish_acked(topic, b"1")
        worker.expect_publish(b"1")

    def test_a_bridge_is_a_recipient_with_the_rights_of_its_user(self):
        def find_bridge(topic, **query):
            rows = self.explain(topic, **query)["recipients"]
            return rows and "may_read" in rows[0] and (rows[0]["client_id"], rows[0]["outcome"], rows[0]["detail"])
        self.assertEqual(wait_for(lambda: find_bridge("out/x"), "the bridge", DEADLINE_S),
                         ("$bridge/up", "queued", "the bridge is not connected"))
        self.assertIn("bridge up has a rule for this topic and is", self.explain("out/x")["notes"][0])
        self.assertEqual(self.explain("in/x")["notes"], [])
        self.assertIn("is the session of a bridge", self.ternctl("explain", "--client", "$bridge/up"))
        self.assertIn("keep_qos0", wait_for(lambda: find_bridge("out/x", qos=0), "the bridge", DEADLINE_S)[2])
        self.assertIn("'deny out/secret'", wait_for(lambda: find_bridge("out/secret"), "the bridge", DEADLINE_S)[2])

    def test_a_subscriber_that_gets_nothing_is_shown_its_nearest_filters(self):
        topic = self.name("7/heat")
        filters = [self.name("7/Heat"), "/" + topic, self.name("heat"), self.name("8/heat")]
        self.connect("live", *reversed(filters))
        self.connect("stored", *filters, props=DURABLE).disconnect()
        for suffix in ("live", "stored"):
            answer = self.explain(topic, to=suffix)
            self.assertEqual([miss["filter"] for miss in answer["near_misses"]], filters)
            self.assertIn("letter case", answer["summary"])
        self.assertIn("No subscription matches the topic. The nearest filter is", self.explain(topic)["summary"])
        self.assertEqual(self.connect("refused", **BOB).subscribe(topic).reasons, [0x87])
        self.assertIn("no subscription. A subscription may have been refused", self.explain(topic, to="refused")["summary"])
        self.assertIn("not connected and has no durable session", self.explain(topic, to="stranger")["summary"])

    def test_the_last_disconnect_and_refusal_are_kept(self):
        began = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() - 1))
        self.connect("c", **ANN).disconnect()
        end = self.await_client("c", lambda client: "last_disconnect" in client)["last_disconnect"]
        self.assertEqual((end["cause"], end["by_client"], end["user_name"]), ("disconnect", True, "ann"))
        self.assertTrue(began <= end["time"] <= time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1)), end)
        self.connect("c").cut()
        self.await_client("c", lambda client: client["last_disconnect"]["cause"] == "connection_lost")
        self.connect("c")
        self.connect("c")
        self.await_client("c", lambda client: client["last_disconnect"]["cause"] == "taken_over")
        with self.assertRaises(AssertionError):
            self.connect("c", username="ann", password="wrong")
        client = self.await_client("c", lambda client: "last_refusal" in client)
        self.assertEqual([client["last_refusal"][field] for field in ("detail", "setting", "user_name")],
                         ["wrong password", "auth.password_file", "ann"])
        self.assertEqual((client["state"], client["last_disconnect"]["cause"]), ("connected", "taken_over"))
        wait_for(lambda: any("cause=authentication" in node.log() for node in self.nodes), "the log line")
        self.post("/bans", {"kind": "client", "value": self.name("banned")})
        with self.assertRaises(AssertionError):
            self.connect("banned", **BOB)
        refusal = self.await_client("banned", lambda client: "last_refusal" in client)["last_refusal"]
        self.assertEqual((refusal["reason_code"], refusal["user_name"]), ("banned", "bob"))
        with self.assertRaises(AssertionError):
            self.connect("wrong", username="ann", password="wrong")
        self.await_client("wrong", lambda client: "last_refusal" in client)
        self.assertIn("was refused when it last tried to connect", self.explain(self.name("x"), "wrong")["summary"])

    def test_ternctl_keeps_text_as_text_and_names_bad_input(self):
        hostile = "e\x1b[2J\u202e%2F?"
        self.connect(hostile, self.name("\x1b"), self.name("X\x1b"), version=4).disconnect()
        self.connect(hostile, self.name("\x1b"), self.name("X\x1b"), version=4)
        for arguments in (["--topic", self.name("\x1b"), "--from", self.name(hostile)], ["--client", self.name(hostile)],
                          ["--topic", self.name("x\x1b"), "--to", self.name(hostile)]):
            output = self.ternctl("explain", *arguments)
            self.assertIn("e\\x1b[2J\\u202e%2F?", output)
            self.assertFalse({"\x1b", "\u202e"} & set(output), output)
        self.assertEqual(json.loads(self.ternctl("-o", "json", "explain", "--topic", self.name("\x1b")))["sent"], 1)
        self.assertIn("wildcards", self.ternctl("explain", "--topic", "a/#", expect=1))
        self.assertIn("max_topic_levels", self.ternctl("explain", "--topic", "/" * 200, expect=1))
        for arguments in ([], ["--to", "c"], ["--topic", "a", "--client", "c"], ["--topic", "a", "--qos", "3"]):
            self.ternctl("explain", *arguments, expect=2)
        for query in ("", "topic=a&qos=3", "topic=a&to=%ff"):
            self.assertEqual(ask(self.pick(), "GET", f"/explain/message?{query}", token=READ_TOKEN)[0], 400, query)
        self.assertEqual(ask(self.pick(), "GET", "/explain/message?topic=a")[0], 401)

    def test_a_live_message_names_its_publisher(self):
        path = f"/feeds/{self.root}?filter={part(self.name('#'))}"
        ask(self.nodes[0], "GET", path, token=READ_TOKEN)
        self.connect("ephemeral").publish_acked(self.name("1"))
        self.connect("durable", props=DURABLE).publish_acked(self.name("2"), qos=2)
        self.post("/publish", {"topic": self.name("3"), "qos": 1})
        seen = {}

        def read():
            rows = ask(self.nodes[0], "GET", path, token=READ_TOKEN)[1]["messages"]
            seen.update({row["topic"]: row["publisher"] for row in rows})
            return len(seen) == 3
        wait_for(read, "three messages")
        self.assertEqual([seen[self.name(number)] for number in "123"], [self.name("ephemeral"), self.name("durable"), ""])


class Standalone(ExplainCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.nodes = [cls.enterClassContext(BrokerProcess(write_settings(folder)))]

    def test_a_queue_lists_the_size_of_a_payload_that_is_stored_apart(self):
        self.connect("offline", self.name("large"), props=DURABLE).disconnect()
        self.connect("publisher").publish_acked(self.name("large"), bytes(3_000_000))
        self.assertIn(" 3000000", self.ternctl("sessions", "queue", self.name("offline")))

    def test_a_scan_of_several_turns_counts_every_session(self):
        topic = self.name("all")
        for first in range(0, 2500, 500):
            self.post("/import/sessions", {"sessions": [
                {"session": {"client_id": self.name(str(number)), "session_expiry_s": 1000,
                             "subscriptions": [{"filter": topic, "qos": 1}]}}
                for number in range(first, first + 500)]})
        answer = self.explain(topic)
        self.assertEqual((answer["queued"], len(answer["recipients"])), (2500, 20))
        self.assertIn("and 2495 more", self.ternctl("explain", "--topic", topic, "--limit", "5"))


class ThreeNodes(ExplainCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.nodes = cls.enterClassContext(Cluster(3, write_settings(folder)))


class UnknownRights(unittest.TestCase):
    def test_an_imported_session_is_not_judged_by_a_file_that_may_not_be_its_listeners(self):
        with tempfile.NamedTemporaryFile("w") as acl:
            acl.write("topic readwrite own\n")
            acl.flush()
            with BrokerProcess(listener={"acl_file": acl.name}) as node:
                session = {"client_id": "imported", "session_expiry_s": 1000, "subscriptions": [{"filter": "#", "qos": 1}]}
                self.assertEqual(ask(node, "POST", "/import/sessions", {"sessions": [{"session": session}]})[0], 200)
                with RawClient(node.port, client_id="known", props=DURABLE) as client:
                    client.subscribe("#", qos=1)
                    client.disconnect()
                known, imported = ask(node, "GET", "/explain/message?topic=other")[1]["recipients"]
                self.assertEqual(known["may_read"]["detail"], "denied: no rule allows it in the listener's acl_file")
                self.assertNotIn("may_read", imported)
                self.assertIn("known only at delivery", imported["detail"])


class Tls(unittest.TestCase):
    def test_the_reason_of_a_tls_error_outlives_its_connection(self):
        with BrokerProcess(listener=secure_listener(type(self), "mqtts")[0]) as node:
            context = ssl.create_default_context()
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            for name in ("first", "second", "third"):
                with context.wrap_socket(socket.create_connection(("127.0.0.1", node.port), 30)) as client:
                    client.sendall(connect_packet(name))
                    client.recv(1)
                    os.write(client.fileno(), b"\x17\x03\x03\x00\x20" + bytes(32))
                    node.await_lines(f"client disconnected client={name} ")
            detail = find_client_report(node, "first")["last_disconnect"]["detail"]
            self.assertIn("tls: ", detail)
            self.assertIn(f'why="{detail}"', node.log())


class LostHistory(unittest.TestCase):
    def test_the_clients_of_a_lost_node_are_reported_by_the_others(self):
        with Cluster(3) as nodes:
            clients = [RawClient(nodes[2].port, client_id=f"c{number}", keepalive=0, props=DURABLE) for number in range(8)]
            nodes[2].pause()
            try:
                causes = set()
                for client in clients:
                    def find_cause(client=client):
                        report = find_client_report(nodes[0], client.client_id)
                        return report and report["state"] == "offline" and report["last_disconnect"]["cause"]
                    causes.add(wait_for(find_cause, f"the loss of {client.client_id}", DEADLINE_S, 0.1))
                    client.close()
                # The cause is not recorded by a leader that hands its shard over just then.
                self.assertEqual(causes - {"unknown"}, {"node_lost"})
                self.assertIn("tern-2 is down", ask(nodes[0], "GET", "/explain/clients/c0")[1]["summary"])
                # Without a quorum nobody declares the next one down.
                nodes[1].kill()
                answer = ask(nodes[0], "GET", "/explain/message?topic=a")[1]
                self.assertIn("tern-1", [missing["node"] for missing in answer["missing"]])
                self.assertRegex(answer["summary"], "^The answer is partial")
                self.assertNotIn("No subscription matches", answer["summary"])
            finally:
                nodes[2].process.send_signal(signal.SIGCONT)

    def test_an_earlier_disconnect_is_not_stated_to_be_the_last_after_another_node_restarted(self):
        doubt = "a later disconnect may be missing"
        clients = {"durable": DURABLE, "ephemeral": {}}
        with Cluster(3) as nodes:
            def find_end(name, node):
                end = (find_client_report(nodes[0], name) or {}).get("last_disconnect", {})
                return end.get("node") == node and end

            def visit(name, number):
                RawClient(nodes[number].port, client_id=name, props=clients[name]).disconnect()
                return wait_for(lambda: find_end(name, f"tern-{number}"), f"the disconnect of {name}", DEADLINE_S)

            for name in clients:
                visit(name, 0)
                self.assertNotIn(doubt, visit(name, 2)["detail"])
            nodes[2].stop()
            nodes[2].start_again().await_ready()
            for name in clients:
                wait_for(lambda name=name: doubt in (find_end(name, "tern-0") or {}).get("detail", ""), "the doubt", DEADLINE_S)
                self.assertNotIn(doubt, visit(name, 1)["detail"])

    def test_after_a_crash_the_time_is_that_of_the_restart_and_says_so(self):
        with BrokerProcess() as node:
            client = RawClient(node.port, client_id="c", props=DURABLE)
            node.kill()
            client.close()
            node.start_again().await_ready()
            end = wait_for(lambda: (find_client_report(node, "c") or {}).get("last_disconnect"), "the loss of the client")
            self.assertEqual(end["cause"], "node_lost")
            self.assertEqual(end["detail"],
                             "its node was found to have failed at that time; the connection may have ended earlier")

    def test_after_a_restart_a_session_still_tells_when_its_client_left(self):
        with BrokerProcess() as node:
            RawClient(node.port, client_id="c", props=DURABLE).disconnect()
            RawClient(node.port, client_id="ephemeral").disconnect()
            node.stop()
            node.start_again().await_ready()
            end = wait_for(lambda: find_client_report(node, "c"), "the session")["last_disconnect"]
            self.assertEqual(end["cause"], "unknown")
            self.assertIn("the time is an estimate", end["detail"])
            self.assertGreater(end["time"], time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() - 300)))
            self.assertIn("A node forgets them when it restarts", ask(node, "GET", "/explain/clients/ephemeral")[1]["summary"])


if __name__ == "__main__":
    main()
