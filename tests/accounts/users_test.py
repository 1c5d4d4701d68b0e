"""Run-time users, roles and bans, through ternctl and the API, on one node and on a cluster."""

import json
import os
import signal
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "ternctl"), os.path.join(HERE, "..", "integration")]

from harness import OwnBrokerTest, main, needs, run, wait_for  # noqa: E402
from raw_client import CONNACK, RawClient, connect_packet, unique  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster, cluster_settings, leading, newcomer_settings  # noqa: E402
from support.hung_thread import stop_thread  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

BAD_LOGIN, NOT_AUTHORIZED, BANNED = 0x86, 0x87, 0x8A
CLOSED = {"auth.allow_anonymous": False, "cluster.shards": 2}


class UsersCase(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def ctl(self, broker, *arguments, code=0, **options):
        got, out, err = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", *arguments, **options)
        self.assertEqual(got, code, err)
        return err if code else out

    def call(self, broker, verb, path, body=None, status=200, **options):
        got, answer, _ = ask(broker, verb, path, body, **options)
        self.assertEqual(got, status, answer)
        return answer

    def add_user(self, broker, name, *options):
        self.ctl(broker, "user", "add", name, "--iterations", "1", *options, stdin=f"{name}-secret\n")

    def connect(self, broker, user, **options):
        client = RawClient(broker.port, username=user, password=f"{user}-secret" if user else None, **options)
        self.addCleanup(client.close)
        return client

    def log_in(self, broker, user, password=None, client_id=None):
        """The reason code of the CONNACK."""
        with RawClient(broker.port, connect=False) as client:
            client.send(connect_packet(client_id or unique(), username=user, password=password or f"{user}-secret"))
            return client.expect(CONNACK).reason

    def may_publish(self, client, topic, **options):
        return client.publish_acked(topic, b"x", **options).reason < 0x80


class OneNode(UsersCase):
    def test_users_are_the_only_logins_and_changes_reach_connected_clients(self):
        broker = self.start(CLOSED)
        self.assertEqual(self.log_in(broker, "ann"), BAD_LOGIN)
        self.add_user(broker, "ann")
        self.assertEqual([self.log_in(broker, "ann"), self.log_in(broker, "ann", "wrong"),
                          self.log_in(broker, "bob", "ann-secret")], [0, BAD_LOGIN, BAD_LOGIN])
        for change, refusal, undo in [
                (["user", "disable", "ann"], NOT_AUTHORIZED, ["user", "enable", "ann"]),
                (["user", "set", "ann", "--client-id", "other"], NOT_AUTHORIZED, ["user", "set", "ann", "--client-id", ""]),
                (["ban", "add", "user", "ann", "--reason", "test"], BANNED, ["ban", "delete", "user", "ann"]),
                (["ban", "add", "client", "a/b"], BANNED, ["ban", "delete", "client", "a/b"]),
                (["ban", "add", "network", "127.0.0.0/8"], BANNED, ["ban", "delete", "network", "127.0.0.0/8"]),
                (["user", "passwd", "ann"], BAD_LOGIN, None)]:
            client = self.connect(broker, "ann", client_id="a/b")
            self.ctl(broker, *change, stdin="new\n")
            client.expect_closed(NOT_AUTHORIZED)
            self.assertEqual(self.log_in(broker, "ann", client_id="a/b"), refusal, change)
            if undo:
                self.ctl(broker, *undo)
        self.assertEqual(self.log_in(broker, "ann", "new"), 0)

        self.ctl(broker, "ban", "add", "user", "ann", "--duration", "1")
        wait_for(lambda: self.log_in(broker, "ann", "new") == 0, "the ban to expire")
        self.assertEqual(self.call(broker, "GET", "/bans")["bans"], [])
        self.ctl(broker, "user", "delete", "ann")
        self.assertEqual(self.log_in(broker, "ann", "new"), BAD_LOGIN)
        self.assertEqual(broker.metric("ternmq_auth_revoked_total"), 6)

    def test_rules_apply_to_open_subscriptions_and_to_nobody_else(self):
        broker = self.start({"auth.allow_anonymous": True})
        anonymous = self.connect(broker, None)
        self.add_user(broker, "ann")
        self.assertEqual([self.log_in(broker, "stranger"), self.log_in(broker, "ann", "wrong")], [0, BAD_LOGIN])
        ann = self.connect(broker, "ann")
        ann.subscribe("in/#")
        self.ctl(broker, "role", "add", "device")
        self.ctl(broker, "role", "add-rule", "device", "read", "in/%u")
        self.ctl(broker, "user", "add-role", "ann", "device")
        self.assertTrue(self.may_publish(anonymous, "in/bob") and self.may_publish(anonymous, "in/ann"))
        ann.expect_publish(topic="in/ann")
        self.assertFalse(self.may_publish(ann, "out/1"))
        self.ctl(broker, "user", "add-rule", "ann", "write", "out/+")
        self.assertTrue(self.may_publish(ann, "out/1", retain=True))
        self.assertRegex(self.ctl(broker, "user", "show", "ann"),
                         r"roles +device\nrule +write out/\+\nrole_rule +device: read in/%u\n$")
        self.assertIn("assigned to 1 users", self.ctl(broker, "role", "delete", "device", code=1))

        self.ctl(broker, "user", "remove-rule", "ann", "write", "out/+")
        self.ctl(broker, "user", "remove-role", "ann", "device")
        self.assertFalse(self.may_publish(ann, "out/1"))
        anonymous.subscribe("out/#")
        wait_for(lambda: broker.metric("ternmq_acl_denied_total", action="retained"), "the retained message to be withheld")
        self.assertEqual(anonymous.ping(), [])

    def test_deleting_a_restricted_user_does_not_free_its_entry_in_the_password_file(self):
        passwords = self.write("passwd", "")
        self.assertEqual(ternctl("passwd", "--iterations", "1", passwords, "ann", stdin="ann-secret\n")[0], 0)
        broker = self.start({**CLOSED, "auth.password_file": passwords})
        for name in ("ann", "bob"):
            self.add_user(broker, name, "--restricted")
            self.ctl(broker, "user", "delete", name)
        self.assertEqual([(ban["value"], ban["reason"]) for ban in self.call(broker, "GET", "/bans")["bans"]],
                         [("ann", "deleted while restricted")])
        self.assertEqual(self.log_in(broker, "ann"), BANNED)
        self.ctl(broker, "ban", "delete", "user", "ann")
        self.assertEqual(self.log_in(broker, "ann"), 0)

    def test_another_ban_neither_ends_that_of_a_deleted_user_nor_lifts_its_restriction(self):
        broker = self.start(CLOSED)
        ban, delete = ["ban", "add", "user", "ann", "--duration", "3600"], ["user", "delete", "ann"]
        self.ctl(broker, "user", "add", "ann", "--no-password", "--restricted")
        for commands in (delete, ban), (ban, delete):
            for command in commands:
                self.ctl(broker, *command)
            self.assertEqual([(each["reason"], each.get("expires_at")) for each in self.call(broker, "GET", "/bans")["bans"]],
                             [("deleted while banned and restricted", None)])
            self.ctl(broker, "user", "add", "ann", "--no-password")
            self.ctl(broker, "ban", "delete", "user", "ann")
            self.assertTrue(self.call(broker, "GET", "/users/ann")["restricted"])

    def test_deleting_a_user_withholds_what_it_retained_before_it_was_restricted(self):
        broker = self.start({"auth.allow_anonymous": True, "auth.acl_file": self.write("acl", "pattern #\n")})
        self.add_user(broker, "ann")
        self.assertTrue(self.may_publish(self.connect(broker, "ann"), "a", retain=True))
        self.ctl(broker, "user", "add-rule", "ann", "deny", "a")
        self.ctl(broker, "user", "delete", "ann")
        reader = self.connect(broker, None)
        reader.subscribe("#")
        reader.publish("end", b"x")
        self.assertEqual(reader.receive().topic, "end")

    def test_deleting_a_user_does_not_release_its_withheld_retained_message(self):
        broker = self.start({"auth.allow_anonymous": True})
        self.add_user(broker, "ann")
        self.ctl(broker, "user", "add-rule", "ann", "write", "a")
        self.assertTrue(self.may_publish(self.connect(broker, "ann"), "a", retain=True))

        def read_first_topic():
            reader = self.connect(broker, None)
            reader.subscribe("#")
            reader.publish("end", b"x")
            return reader.receive().topic

        self.assertEqual(read_first_topic(), "a")
        self.ctl(broker, "user", "remove-rule", "ann", "write", "a")
        self.assertEqual(read_first_topic(), "end")
        self.ctl(broker, "user", "delete", "ann")
        self.assertEqual(read_first_topic(), "end")
        broker.stop()
        broker.start()
        self.assertEqual(read_first_topic(), "end")

    def test_an_emptied_acl_file_keeps_its_deny_rules(self):
        broker = self.start({**CLOSED, "auth.acl_file": self.write("acl", "user ann\ntopic deny secret\n")})
        self.add_user(broker, "ann")
        self.ctl(broker, "user", "add-rule", "ann", "write", "#")
        ann = self.connect(broker, "ann")
        self.assertEqual([self.may_publish(ann, topic) for topic in ("open", "secret")], [True, False])
        for count in (1, 2):
            self.write("acl", "")
            self.ctl(broker, "config", "reload")
            broker.await_lines("previous deny rules stay in force", count)
            self.assertFalse(self.may_publish(ann, "secret"))
        self.write("acl", "# no rules\n")
        self.ctl(broker, "config", "reload")
        wait_for(lambda: self.may_publish(ann, "secret"), "the deny rule to end")

    def test_a_crash_keeps_users_and_judges_wills_by_them(self):
        broker = self.start(CLOSED)
        for name in ("ann", "bob", "cid"):
            self.add_user(broker, name)
        broker.stop()
        broker.start()
        for name in ("ann", "bob"):
            self.connect(broker, name, will={"topic": f"will/{name}", "payload": b"x", "qos": 1, "retain": True})
        self.ctl(broker, "user", "add-rule", "ann", "deny", "will/#")
        self.ctl(broker, "user", "delete", "cid")
        broker.kill()
        broker.start()
        self.assertEqual([self.log_in(broker, name) for name in ("ann", "cid")], [0, BAD_LOGIN])
        topics = wait_for(lambda: self.call(broker, "GET", "/retained")["topics"], "a will")
        self.assertEqual([topic["topic"] for topic in topics], ["will/bob"])

    def test_bad_input_and_read_tokens(self):
        writer, reader = "w" * 32, "r" * 32
        broker = self.start({**CLOSED, "admin.token_file": self.write("tokens", f"{writer} write w\n{reader} read r\n")})
        self.call(broker, "POST", "/users", {"name": "ann", "password": "hunter2"}, token=writer)
        self.assertEqual(self.log_in(broker, "ann", "hunter2"), 0)
        for verb, path, body, status in [
                ("POST", "/users", {"name": "ann"}, 409),
                ("POST", "/users", {"name": "b" * 257}, 400),
                ("POST", "/users", {"name": "bob", "password": ""}, 400),
                ("POST", "/users", {"name": "bob", "password_hash": "hunter2"}, 400),
                ("POST", "/users", b'{"name": "bob", "password": hunter2}', 400),
                ("POST", "/users", {"name": "bob", "add_roles": ["none"]}, 404),
                ("POST", "/users/ann", {"add_rules": [{"access": "all", "filter": "a"}]}, 400),
                ("POST", "/users/ann", {"add_rules": [{"access": "read", "filter": "a#"}]}, 400),
                ("POST", "/bans", {"kind": "network", "value": "example"}, 400),
                ("POST", "/import/accounts", {"users": [{"name": "bob"}, {"name": "cid", "roles": ["none"]}]}, 404),
                ("POST", "/import/accounts", {"users": [{"name": "bob"}] * 1001}, 413),
                ("DELETE", "/bans/user/ann", None, 404),
                ("GET", "/users?cursor=*", None, 400),
                ("GET", "/accounts?min_revision=x", None, 400)]:
            self.call(broker, verb, path, body, status, token=writer)
        for verb, path in [("GET", "/export/users"), ("POST", "/users"), ("DELETE", "/users/ann"), ("POST", "/bans")]:
            self.call(broker, verb, path, status=403, token=reader)
        users = self.call(broker, "GET", "/users", token=reader)["users"]
        self.assertEqual([(user["name"], user["has_password"]) for user in users], [("ann", True)])
        broker.stop()
        for secret in ("hunter2", "$7$1"):
            self.assertNotIn(secret, json.dumps(users) + broker.log())

    def test_imported_files_then_backup_and_restore(self):
        passwords = os.path.join(self.folder, "passwd")
        ternctl("passwd", "--create", "--iterations", "1", passwords, "ann", stdin="ann-secret\n")
        broker = self.start({**CLOSED, "auth.password_file": passwords})
        ann = self.connect(broker, "ann")
        acl = self.write("acl", "user ann\ntopic write a\n" + "".join(f"user u{n}\n" for n in range(1100)))
        files = ["user", "import", "--password-file", passwords, "--acl-file", acl]
        for _ in range(2):
            self.assertEqual(self.ctl(broker, *files), "imported 1101 users and 0 roles\n")
        self.assertEqual([self.may_publish(ann, topic) for topic in "ab"], [True, False])
        self.ctl(broker, "user", "passwd", "ann", "--iterations", "1", stdin="new\n")
        ann.expect_closed(NOT_AUTHORIZED)
        self.assertEqual(self.log_in(broker, "ann"), BAD_LOGIN)
        self.assertIn("--replace", self.ctl(broker, *files, code=1))
        self.ctl(broker, "role", "add", "r")
        self.ctl(broker, "user", "add-role", "u7", "r")
        self.ctl(broker, "ban", "add", "client", "c", "--duration", "1h", "--reason", "test")

        backup = os.path.join(self.folder, "backup")
        self.assertIn(", 1101 users, 1 role, 1 ban\n", self.ctl(broker, "backup", backup))
        restored = self.start(CLOSED)
        self.assertIn(", 1101 users, 1 role, 1 ban\n", self.ctl(restored, "restore", backup))
        for kind, count in [("user", 1101), ("role", 1), ("ban", 1)]:
            rows = [json.loads(self.ctl(each, "--output", "json", kind, "list"))[kind + "s"] for each in (broker, restored)]
            self.assertEqual((rows[0], len(rows[0])), (rows[1], count))
        self.assertEqual([self.log_in(restored, "ann", "new", client_id) for client_id in "bc"], [0, BANNED])

    @needs("mosquitto_ctrl")
    def test_a_file_of_mosquittos_dynamic_security(self):
        path = os.path.join(self.folder, "dynamic-security.json")
        run(["mosquitto_ctrl", "dynsec", "init", path, "admin", "admin-secret"])
        broker = self.start(CLOSED)
        self.assertIn("would import 1 user and", self.ctl(broker, "user", "import", "--dynsec", path, "--dry-run"))
        self.assertEqual(self.log_in(broker, "admin"), BAD_LOGIN)
        self.ctl(broker, "user", "import", "--dynsec", path)
        admin = self.connect(broker, "admin")
        self.assertEqual(admin.subscribe("any/#").reasons, [0])
        self.assertFalse(self.may_publish(admin, "any"))


class SeveralNodes(UsersCase):
    def test_a_change_is_in_force_on_all_nodes_also_on_those_that_missed_it(self):
        with Cluster(3, {**CLOSED, "cluster.store_leaders": 2}) as nodes:
            for number, node in enumerate(nodes):
                self.add_user(node, f"u{number}")
                self.assertEqual([self.log_in(other, f"u{number}") for other in nodes], [0, 0, 0])
            clients = [self.connect(node, "u0") for node in nodes]
            self.call(nodes[1], "DELETE", "/users/u0")
            self.assertEqual([node.metric("ternmq_auth_revoked_total") for node in nodes], [1, 1, 1])
            for client in clients:
                client.expect_closed(NOT_AUTHORIZED)

            leader = wait_for(lambda: leading(nodes), "a leader")
            paused, other = [node for node in nodes if node is not leader]
            paused.pause()
            self.call(other, "POST", "/users/u1", {"disabled": True})
            with RawClient(paused.port, connect=False, deadline_s=30) as early:
                early.send(connect_packet("early", username="u1", password="u1-secret"))
                paused.process.send_signal(signal.SIGCONT)
                # The node closes the connections of its old incarnation, or rejects the user.
                last = early.expect_closed()
                self.assertTrue(last is None or last.reason == NOT_AUTHORIZED, last)
            self.assertEqual(self.log_in(paused.await_ready(30), "u1"), NOT_AUTHORIZED)

            leader.kill()
            wait_for(lambda: ask(other, "POST", "/bans", {"kind": "user", "value": "u2"})[0] == 200, "a new leader", 30)
            self.assertEqual(self.log_in(leader.start_again().await_ready(30), "u2"), BANNED)

            leader.kill()
            paused.kill()
            wait_for(lambda: ask(other, "GET", "/users")[0] == 503, "the lease to end")
            self.assertRegex(self.ctl(other, "role", "add", "r", code=1), "nothing was changed|may or may not take effect")

    def test_a_change_that_a_node_does_not_confirm_is_reported_as_committed(self):
        with Cluster(2, CLOSED) as nodes:
            leader = wait_for(lambda: leading(nodes), "a leader")
            slow = next(node for node in nodes if node is not leader)
            self.add_user(leader, "ann")
            client = self.connect(slow, "ann")
            with stop_thread(slow, "reactor-.*"):  # The other threads run, so the node keeps its lease.
                error = self.ctl(leader, "user", "disable", "ann", code=1)
            self.assertRegex(error, f"committed as revision 2 and need not be repeated, .* on {slow.settings['node.name']};")
            client.expect_closed(NOT_AUTHORIZED)
            self.assertEqual(self.call(slow, "GET", "/accounts?min_revision=2")["revision"], "2")
            self.assertEqual([self.log_in(node, "ann") for node in nodes], [NOT_AUTHORIZED] * 2)

    def test_a_standalone_node_grows_into_a_cluster_with_its_users(self):
        # With more shards the second node would soon get some.
        first = self.start({**CLOSED, "node.name": "tern-0", "cluster.replication_factor": 1, "cluster.shards": 1})
        self.add_user(first, "ann")
        first.stop()
        first.start()
        self.add_user(first, "bob")
        first.kill()
        first.settings.update({**cluster_settings(1)[0], "cluster.expect": 3})
        first.start()
        self.assertFalse(os.path.exists(os.path.join(first.data_dir, "ACCOUNTS")))
        # It hosts no shard, and gets ann from a snapshot and bob from the log.
        second = self.start({**first.settings, **newcomer_settings(1)}, ready=False).await_ready(60)
        self.assertEqual([self.log_in(second, name) for name in ("ann", "bob")], [0, 0])
        second.await_lines("receiving a snapshot")
        self.assertFalse(self.call(second, "GET", "/cluster/members")["members"][1]["keeps"])
        self.ctl(second, "user", "delete", "ann")
        self.assertEqual([self.log_in(node, "ann") for node in (first, second)], [BAD_LOGIN, BAD_LOGIN])


if __name__ == "__main__":
    main()
