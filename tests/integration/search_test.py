"""Searching clients and sessions, the lists of what files contain, and the log line of a connect."""

import base64
import hashlib
import json
import os
import signal
import subprocess
import tempfile
import unittest
import urllib.parse

from harness import SLOWNESS, BrokerProcess, broker_program, main, ternmq_only, wait_for
from raw_client import RawClient, unique
from support.admin_port import ask
from support.cluster import Cluster

DURABLE = {"session_expiry_interval": 1000}
QUEUE_MAX = 10
DEADLINE_S = 60
READ_TOKEN, WRITE_TOKEN = "r" * 32, "w" * 32
SALT = base64.b64encode(b"twelve bytes").decode()
DIGEST = base64.b64encode(hashlib.pbkdf2_hmac("sha512", b"secret", b"twelve bytes", 1)).decode()


def write_settings(folder):
    files = {"auth.password_file": b"".join(b"%s:$7$1$%s$%s\n" % (name, SALT.encode(), DIGEST.encode())
                                            for name in (b"ann", b"bob")),
             "auth.acl_file": b"topic readwrite #\npattern read own/%c\nuser ann\ntopic readwrite #\ntopic deny secret/#\n",
             "limits.ban_file": b"client thief # since Monday\nnetwork 203.0.113.0/24\nuser m\xfcller\n",
             "admin.token_file": f"{READ_TOKEN} read viewer\n{WRITE_TOKEN} write admin\n".encode()}
    settings = {"auth.allow_anonymous": True, "node.threads": 2, "mqtt.max_inflight": 2, "mqtt.output_high_water": "4KiB",
                "mqtt.max_queued_messages": QUEUE_MAX}
    for key, content in files.items():
        settings[key] = os.path.join(folder, key)
        with open(os.open(settings[key], os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.write(content)
    return settings


def list_ids(rows):
    return [row["client_id"].rpartition("/")[2] for row in rows]


class SearchCases:
    """What holds on one node and on a cluster. Each test has clients with a prefix of its own."""

    nodes = []

    def setUp(self):
        self.prefix = unique("search") + "/"

    def get(self, path, node=0, status=200, **query):
        query = {name.removeprefix("on_"): value for name, value in query.items()}
        got, answer, _ = ask(self.pick(node), "GET", f"{path}?{urllib.parse.urlencode(query)}", token=READ_TOKEN)
        self.assertEqual(got, status, answer)
        return answer

    def pick(self, number):
        return self.nodes[number % len(self.nodes)]

    def name_of(self, number):
        return self.get("/files/bans", number)["node"]

    def search(self, path="/search/clients", **query):
        """All rows, each page from another node. Starts again if a leader change makes a page partial."""
        def read_pages():
            rows, cursor = [], ""
            for number in range(1000):
                page = self.get(path, number, prefix=self.prefix, cursor=cursor, **query)
                if page["missing"]:
                    return None
                rows += page["sessions" if path == "/sessions" else "clients"]
                cursor = page["next"]
                if not cursor:
                    return [rows]
            raise AssertionError("the pages do not end")
        return wait_for(read_pages, "a complete result", DEADLINE_S, 0.1)[0]

    def await_rows(self, expected, *fields, **query):
        seen = []

        def matches():
            rows = self.search(**query)
            seen[:] = [(name, *(row[field] for field in fields)) for name, row in zip(list_ids(rows), rows)]
            return seen == expected
        try:
            wait_for(matches, "the expected rows", DEADLINE_S / 2, 0.1)
        except AssertionError:
            self.assertEqual(seen, expected)
            raise

    def connect(self, name, node=0, durable=False, **options):
        client = RawClient(self.pick(node).port, client_id=self.prefix + name, props=DURABLE if durable else None,
                           deadline_s=DEADLINE_S, keepalive=0, **options)
        self.addCleanup(client.close)
        return client

    def run_ternctl(self, *arguments, node=0):
        program = os.path.join(os.path.dirname(broker_program()), "ternctl")
        with tempfile.NamedTemporaryFile("w") as token:
            token.write(READ_TOKEN)
            token.flush()
            return subprocess.run([program, "--endpoint", f"127.0.0.1:{self.pick(node).admin_port}", "--token-file", token.name,
                                   *arguments], capture_output=True, text=True, timeout=DEADLINE_S * SLOWNESS, check=False)

    def test_filters(self):
        self.connect("a", 0, username="ann", password="secret")
        self.connect("b", 1, durable=True, source="127.1.0.1")
        self.connect("c", 2, source="127.1.0.2")
        self.connect("d", 2, durable=True, username="ann", password="secret").disconnect()
        self.connect("e", 2, durable=True)
        names = [self.name_of(number) for number in range(3)]
        self.await_rows([("a", True, False, names[0], "ann"), ("b", True, True, names[1], ""), ("c", True, False, names[2], ""),
                         ("d", False, True, "", "ann"), ("e", True, True, names[2], "")],
                        "connected", "durable", "node", "user_name")
        on_last = "ce" if len(self.nodes) > 1 else "abce"
        for path, query, expected in [
                ("/search/clients", {"limit": 2}, "abcde"), ("/search/clients", {"user": "ann"}, "ad"),
                ("/search/clients", {"user": "an"}, ""), ("/search/clients", {"address": "127.1.0.0/16"}, "bc"),
                ("/search/clients", {"address": "127.1.0.1"}, "b"), ("/search/clients", {"address": "::1"}, ""),
                ("/search/clients", {"on_node": names[2]}, on_last), ("/search/clients", {"state": "offline"}, "d"),
                ("/search/clients", {"kind": "ephemeral"}, "ac"), ("/search/clients", {"kind": "durable", "user": "ann"}, "d"),
                ("/search/clients", {"state": "offline", "address": "127.0.0.0/8"}, ""),
                ("/clients", {"limit": 3}, "abce"), ("/clients", {"user": "ann"}, "a"),
                ("/sessions", {"limit": 1}, "bde"), ("/sessions", {"address": "127.1.0.0/16"}, "b")]:
            with self.subTest(path=path, **query):
                self.assertEqual("".join(list_ids(self.search(path, **query))), expected)
        wait_for(lambda: self.get("/search/clients", prefix=self.prefix, limit=1)["matched"] == 5, "a count of all pages")

    def test_slow_consumers_of_every_kind_come_first(self):
        sent = {"ephemeral": 15, "durable": 7, "offline": 30, "idle": 0}
        for number, name in enumerate(sent):
            client = self.connect(name, number, durable=name in ("durable", "offline"))
            client.subscribe(self.prefix + name, qos=1)
            if name == "offline":
                client.disconnect()
        publisher = RawClient(self.pick(0).port, deadline_s=DEADLINE_S)
        self.addCleanup(publisher.close)
        for name, count in sent.items():
            for _ in range(count):
                publisher.publish_acked(self.prefix + name, "x")
        rows = {"ephemeral": (QUEUE_MAX + 2, "3"), "durable": (7, "0"), "offline": (QUEUE_MAX, "20"), "idle": (0, "0")}
        for sort, order in [("queued", ["ephemeral", "offline", "durable", "idle"]),
                            ("dropped", ["offline", "ephemeral", "durable", "idle"])]:
            for limit in (1, 100):
                self.await_rows([(name, *rows[name], 1) for name in order], "queued", "dropped", "subscriptions",
                                sort=sort, limit=limit)
        self.await_rows([("ephemeral", QUEUE_MAX, 2), ("durable", 5, 2), ("idle", 0, 0)], "queued", "inflight",
                        path="/clients", sort="queued")

        def list_top():
            done = self.run_ternctl("clients", "search", "--prefix", self.prefix, "--sort", "dropped", "--limit", "1")
            return done.returncode == 0 and done.stdout.splitlines()
        _, top = wait_for(list_top, "a complete list", DEADLINE_S)
        self.assertEqual(top.split(), [self.prefix + "offline", "no", "yes", "1", str(QUEUE_MAX), "20"])

    def test_qos0_drops_of_a_durable_client_count(self):
        self.connect("a-healthy", 0, durable=True)
        self.connect("stuck", 1, durable=True, receive_buffer=4096).subscribe(self.prefix + "t")
        publisher = self.connect("publisher", 1)

        def find_drops():
            for _ in range(20):
                publisher.publish(self.prefix + "t", b"x" * 50_000)
            top = self.search(sort="dropped")[0]
            return top if top["dropped"] != "0" else None
        top = wait_for(find_drops, "the output buffer to fill", DEADLINE_S)
        self.assertEqual((list_ids([top]), top["connection"]["dropped_slow"]), (["stuck"], top["dropped"]))

    def test_bad_parameters_are_named(self):
        for path in ("/search/clients", "/clients", "/sessions"):
            for name, value in [("address", "127.0.0.1:1883"), ("address", "10.1.2.3/8"), ("sort", "age"), ("on_node", "nobody")]:
                self.assertRegex(self.get(path, status=400, **{name: value})["message"], f"^{name.removeprefix('on_')}: ")
        for name in ("state", "kind", "cursor"):
            self.assertRegex(self.get("/search/clients", status=400, **{name: "other"})["message"], f"^{name}: ")
        self.assertIn("cursor", self.get("/files/users", status=400, cursor="-1")["message"])
        self.assertIn("nobody", self.get("/files/users", status=400, on_node="nobody")["message"])

    def test_files_are_listed_without_secrets(self):
        users = self.get("/files/users", on_node=self.name_of(1))
        self.assertEqual(([user["name"] for user in users["users"]], users["node"]), (["ann", "bob"], self.name_of(1)))
        for secret in (SALT, DIGEST, "$7$"):
            self.assertNotIn(secret, json.dumps(users))
        first = self.get("/files/rules", limit=3)
        rest = self.get("/files/rules", cursor=first["next"])
        rules = first["rules"] + rest["rules"]
        self.assertEqual([(rule["scope"], rule["user"], rule["access"], rule["filter"]) for rule in rules],
                         [("anonymous", "", "readwrite", "#"), ("pattern", "", "read", "own/%c"),
                          ("user", "ann", "deny", "secret/#"), ("user", "ann", "readwrite", "#")])
        self.assertEqual(rest["next"], "")
        self.assertEqual([(ban["kind"], ban["value"]) for ban in self.get("/files/bans", on_node=self.name_of(1))["bans"]],
                         [("client", "thief"), ("network", "203.0.113.0/24"), ("user", "m?ller")])
        self.assertEqual(self.run_ternctl("files", "users", "--prefix", "b").stdout.split()[3:5], ["bob", "password"])


@ternmq_only
class Standalone(SearchCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.nodes = [cls.enterClassContext(BrokerProcess(write_settings(folder)))]

    def test_a_scan_of_several_turns_misses_no_session(self):
        names = [f"{number:04}" for number in range(2500)]
        for first in range(0, len(names), 500):
            body = {"sessions": [{"session": {"client_id": self.prefix + name, "session_expiry_s": 1000}}
                                 for name in names[first:first + 500]]}
            wait_for(lambda body=body: ask(self.nodes[0], "POST", "/import/sessions", body, token=WRITE_TOKEN)[0] == 200,
                     "the import", DEADLINE_S)
        self.assertEqual(list_ids(self.search(limit=1000, sort="queued")), names)
        self.assertEqual(self.get("/search/clients", prefix=self.prefix + "1")["matched"], 1000)

    def test_users_and_bans_by_prefix(self):
        for name in ("dev", "dev-1", "ops"):
            for path, body in [("/users", {"name": name}), ("/bans", {"kind": "client", "value": name})]:
                self.assertEqual(ask(self.nodes[0], "POST", path, body, token=READ_TOKEN)[0], 403)
                self.assertEqual(ask(self.nodes[0], "POST", path, body, token=WRITE_TOKEN)[0], 200)
        self.assertEqual([user["name"] for user in self.get("/users", prefix="dev")["users"]], ["dev", "dev-1"])
        bans = json.loads(self.run_ternctl("--output", "json", "ban", "list", "--prefix", "o").stdout)["bans"]
        self.assertEqual([ban["value"] for ban in bans], ["ops"])

    def test_connects_are_logged_unless_the_level_is_warn(self):
        port = self.connect("logged", username="ann", password="secret").socket.getsockname()[1]
        self.nodes[0].await_lines(f"client connected client={self.prefix}logged peer=127.0.0.1:{port} user=ann listener=mqtt "
                                  "protocol=5.0 clean_start=true keep_alive_s=0 session_present=false")
        quiet = BrokerProcess({"log.level": "warn"})
        self.addCleanup(quiet.cleanup)
        RawClient(quiet.start().port).disconnect()
        quiet.stop()
        self.assertNotIn("connected", quiet.log())


@ternmq_only
class ThreeNodes(SearchCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.nodes = cls.enterClassContext(Cluster(3, {**write_settings(folder), "cluster.store_leaders": 3}))


@ternmq_only
class FailingNode(unittest.TestCase):
    def test_a_silent_node_makes_the_result_partial_until_it_is_down(self):
        with Cluster(3) as nodes:
            clients = [RawClient(node.port, client_id=f"on-{number}", keepalive=0) for number, node in enumerate(nodes)]
            RawClient(nodes[0].port, client_id="stored", props=DURABLE).disconnect()
            nodes[2].pause()
            complete = []

            def search():
                status, answer, _ = ask(nodes[0], "GET", "/search/clients")
                if status != 200 or answer["missing"]:
                    return False
                complete[:] = list_ids(answer["clients"])
                return True
            try:
                # Whenever it claims to be complete, it is: the session is there, and the node has been declared down.
                wait_for(search, "a complete result", DEADLINE_S, 0.1)
                self.assertIn("stored", complete)
                self.assertNotIn("on-2", complete)
                members = ask(nodes[0], "GET", "/cluster/members")[1]["members"]
                self.assertEqual([member["state"] for member in members if member["name"] == "tern-2"], ["down"])
                # Without a quorum nobody declares the next one down.
                nodes[1].kill()
                answer = ask(nodes[0], "GET", "/search/clients")[1]
                self.assertIn("tern-1", [missing["node"] for missing in answer["missing"]])
            finally:
                nodes[2].process.send_signal(signal.SIGCONT)
                for client in clients:
                    client.close()


if __name__ == "__main__":
    main()
