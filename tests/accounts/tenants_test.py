"""Creating, changing, deleting and restoring tenants, on one node and on a cluster."""

import concurrent.futures
import json
import os
import pathlib

from users_test import BANNED, NOT_AUTHORIZED, UsersCase
from harness import broker_program, free_port, main, run, wait_for
from lost_quorum_test import CONFIRM
from raw_client import CONNACK, RawClient, connect_packet
from support.admin_port import ask, part
from support.cluster import Cluster, leading

SETTINGS = {"cluster.shards": 3, "presence.clients": ["meter"]}
DURABLE = {"clean": False, "props": {"session_expiry_interval": 9000}}


def read_connack(port):
    with RawClient(port, connect=False) as client:
        client.send(connect_packet(""))
        return client.expect(CONNACK).reason


class TenantsCase(UsersCase):
    def show(self, node, name="acme"):
        return self.call(node, "GET", f"/tenants/{name}")

    def reload(self, node, settings):
        node.settings.update(settings)
        pathlib.Path(node.config_path).write_text(node._configuration())
        self.call(node, "POST", "/config/reload", {})

    def populate(self, node, tenant):
        """Creates a tenant with one of everything, and returns its connected client."""
        self.ctl(node, "tenant", "add", tenant, "--max-connections", "70")
        self.add_user(node, tenant, "--tenant", tenant)
        self.ctl(node, "ban", "add", "client", "bad", "--tenant", tenant)
        self.call(node, "POST", f"/queues?tenant={tenant}", {"name": "jobs", "filter": "a"})
        will = {"topic": "will", "payload": b"x", "qos": 1, "retain": True}
        away = self.connect(node, tenant, client_id="away", will={**will, "props": {"will_delay_interval": 900}}, **DURABLE)
        away.subscribe("a", qos=1)
        away.cut()
        client = self.connect(node, tenant, client_id="meter", will=will)
        for topic in ("a", "$own/a"):
            self.assertLess(client.publish_acked(topic, tenant.encode(), retain=True).reason, 0x80)
        return client

    def assert_whole(self, node, tenant):
        self.assertEqual(self.show(node, tenant)["max_connections"], "70")
        self.assertEqual(self.log_in(node, tenant, client_id="bad"), BANNED)
        self.assertEqual(self.call(node, "GET", f"/queues/jobs?tenant={tenant}")["lag_messages"], "1")
        client = self.connect(node, tenant, client_id="away", **DURABLE)
        client.expect_publish(tenant.encode(), topic="a")
        client.subscribe("$own/a")
        client.expect_publish(tenant.encode(), retain=True)

    def assert_deleted(self, node):
        wait_for(lambda: ask(node, "GET", "/tenants/acme")[0] == 404, "the deletion", 60)
        # An export omits unknown tenants.
        self.ctl(node, "tenant", "add", "acme")
        lines = self.ctl(node, "export", "-").replace("acme2", "").splitlines()
        self.assertEqual([line[:9] for line in lines if "acme" in line], ['{"tenant"'], lines[:20])
        self.assertEqual(self.call(node, "GET", "/retained?filter=" + part("$tenant/acme$/#"))["topics"], [])

    def add_sessions(self, node, count):
        for first in range(0, count, 500):
            sessions = [{"session": {"client_id": f"c{first + i}", "session_expiry_s": 9000}} for i in range(500)]
            self.call(node, "POST", "/import/sessions?tenant=acme", {"sessions": sessions})


class OneNode(TenantsCase):
    def test_commands_and_bad_input(self):
        node = self.start({**SETTINGS, "tenancy.defaults.max_sessions": 5})
        client = self.populate(node, "acme")
        self.ctl(node, "tenant", "set", "acme", "--publish-bytes-rate", "5MiB")
        self.ctl(node, "tenant", "disable", "acme")
        client.expect_closed(NOT_AUTHORIZED)
        for end in (node.kill, node.stop):
            end()
            node.start()
            self.assertEqual(self.log_in(node, "acme"), NOT_AUTHORIZED)
        self.assertRegex(self.ctl(node, "tenant", "show", "acme"), r"(?s)max_sessions +\d +5 .*bytes_rate +0 +5242880 ")
        self.assertRegex(self.ctl(node, "tenant", "list"), r"\nacme +disabled ")
        self.ctl(node, "tenant", "enable", "acme")
        self.assert_whole(node, "acme")
        for *request, words in [
                ("POST", "/tenants", {"name": "a/b"}, 400, "1 to 64 letters"),
                ("POST", "/tenants", {"name": "acme"}, 409, "already exists"),
                ("POST", "/tenants/acme", {"max_sessions": 2**60}, 400, "max_sessions: expected at most"),
                ("POST", "/tenants/none", {}, 404, "does not exist"),
                ("DELETE", "/tenants/none", None, 404, "does not exist"),
                ("POST", "/import/accounts", {"users": [{"name": "u", "tenant": "none"}]}, 404, "does not exist"),
                ("POST", "/bans", {"kind": "network", "value": "10.0.0.1", "tenant": "acme"}, 400, "omit the tenant")]:
            self.assertIn(words, self.call(node, *request)["message"])
        self.assertIn("KiB", self.ctl(node, "tenant", "set", "acme", "--max-stored-bytes", "much", code=2))

    def test_users_and_bans_stay_within_their_tenant(self):
        passwords = self.write("passwd", "")
        node = self.start({**SETTINGS, "auth.password_file": passwords})
        self.ctl(node, "passwd", "--iterations", "1", passwords, "ann", stdin="ann-secret\n")
        self.reload(node, {})
        self.populate(node, "acme2")
        self.ctl(node, "tenant", "add", "acme")
        self.ctl(node, "user", "import", "--password-file", passwords, "--tenant", "acme")
        self.assertEqual([user["name"] for user in self.call(node, "GET", "/users?tenant=acme")["users"]], ["ann"])
        self.assertEqual([ban["value"] for ban in self.call(node, "GET", "/bans?tenant=acme2")["bans"]], ["bad"])
        self.assertEqual(self.log_in(node, "ann", client_id="bad"), 0)
        self.assertIn("not in tenant", self.ctl(node, "user", "delete", "ann", "--tenant", "acme2", code=1))

        statuses = {"c": 200, "$tenant/acme/c": 200, "$tenant/acme2/c": 404}
        self.call(node, "POST", "/import/sessions", {"sessions": [
            {"session": {"client_id": name, "user_name": "acme2", "session_expiry_s": 900}} for name in statuses]})
        self.ctl(node, "user", "delete", "acme2")
        self.assertEqual({name: ask(node, "GET", f"/sessions/{part(name)}")[0] for name in statuses}, statuses)

        self.ctl(node, "tenant", "delete", "acme")
        self.assert_deleted(node)
        self.assertEqual(self.log_in(node, "ann"), BANNED, "the entry of the password file must not become global")

    def test_entries_of_the_file_and_a_deletion_across_a_crash(self):
        bridge = {"name": "up", "tenant": "acme", "addresses": [f"mqtt://127.0.0.1:{free_port()}"], "topics": [{"filter": "a"}]}
        node = self.start({**SETTINGS, "tenants": [{"name": "acme", "publish_rate": 9}],
                           "streams": [{"name": "log", "tenant": "acme", "filters": ["a"]}],
                           "bridges": [bridge, {**bridge, "name": "global", "tenant": ""}]}, listener={"tenant": "acme"})
        self.assertEqual(read_connack(node.port), 0)
        self.call(node, "GET", "/streams/log?tenant=acme")
        self.assertIn("configuration file", self.ctl(node, "tenant", "set", "acme", "--publish-rate", "1", code=1))
        self.reload(node, {"tenants": [{"name": "acme", "publish_rate": 8}]})
        wait_for(lambda: self.show(node)["publish_rate"] == "8", "the new quota")
        wait_for(lambda: "$bridge/up" in self.ctl(node, "subscriptions", "list"), "the bridge's session")
        self.add_sessions(node, 2000)
        for key, words in (("tenants", "tenant acme"), ("streams", "acme:log"), ("bridges", "acme:up")):
            self.assertIn(f"defines {words}", self.ctl(node, "tenant", "delete", "acme", code=1))
            self.reload(node, {key: []})
        wait_for(lambda: not self.show(node)["from_file"], "the release from the file")
        self.ctl(node, "tenant", "delete", "acme")
        node.kill()
        node.start()
        self.assert_deleted(node)
        self.assertEqual([one["name"] for one in self.call(node, "GET", "/bridges")["bridges"]], ["global"])

    def test_auto_create_stops_at_the_limit(self):
        node = self.start({**SETTINGS, "tenancy.auto_create": True})
        for first in range(2, 10_000, 1000):
            self.call(node, "POST", "/import/tenants", {"tenants": [{"name": str(i)} for i in range(10_000)[first:first + 1000]]})
        node.stop()
        ports = [node.add_listener(tenant=f"new{i}") for i in range(3)]
        node.start()
        self.reload(node, {"tenancy.defaults.max_sessions": 5})
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            self.assertEqual(sorted(pool.map(read_connack, ports * 4)), [0] * 8 + [NOT_AUTHORIZED] * 4)
        self.assertEqual([one["max_sessions"] for one in self.call(node, "GET", "/tenants?prefix=new")["tenants"]], ["5", "5"])
        node.await_lines("limit of 10000 tenants")

    def test_a_backup_has_all_tenants_but_those_being_deleted(self):
        node, target = self.start(SETTINGS), self.start(SETTINGS)
        for tenant in ("acme", "acme2"):
            self.populate(node, tenant)
        self.ctl(node, "tenant", "disable", "acme2")
        self.ctl(node, "tenant", "delete", "acme")
        path = os.path.join(self.folder, "backup")
        self.assertIn("1 tenant, 1 user, 0 roles, 1 ban", self.ctl(node, "backup", path))
        self.assertEqual(json.loads(pathlib.Path(path).read_text().splitlines()[0])["ternmq_backup"], 6)
        self.ctl(target, "restore", path)
        self.assert_deleted(target)
        self.assertEqual(self.show(target, "acme2")["state"], "disabled")
        self.ctl(target, "tenant", "set", "acme2", "--max-connections", "1")
        self.ctl(target, "restore", "--replace", path)
        self.ctl(target, "tenant", "enable", "acme2")
        self.assert_whole(target, "acme2")


class ThreeNodes(TenantsCase):
    def test_the_first_tenant_needs_a_free_prefix_and_equal_files(self):
        with Cluster(3, SETTINGS) as nodes:
            def assert_refused(words):
                wait_for(lambda: words in self.ctl(nodes[0], "tenant", "add", "acme", code=1), words)

            self.assertTrue(self.may_publish(self.connect(nodes[1], None), "$tenant/x", retain=True))
            client = self.connect(nodes[1], None, client_id="$tenant/x/y", **DURABLE)
            assert_refused("client $tenant/x/y is connected")
            client.disconnect()
            assert_refused("session $tenant/x/y exists")
            self.ctl(nodes[0], "sessions", "delete", "$tenant/x/y")
            self.add_user(nodes[0], "backend")
            self.ctl(nodes[0], "user", "add-rule", "backend", "read", "$tenant/#")
            for text, options in (("$tenant/+/a", {}), ("$share/g/$tenant/#", DURABLE)):
                self.assertEqual(list(self.connect(nodes[2], "backend", **options).subscribe("$tenant/+/a").reasons), [0])
                client = self.connect(nodes[2], None, client_id="spy", **options)
                client.subscribe(text)
                assert_refused(f"client spy subscribes to {text}")
                client.unsubscribe(text)
            assert_refused("$tenant/x has a retained message")
            self.ctl(nodes[0], "retained", "delete", "$tenant/x")

            for node in nodes:
                self.call(node, "GET", "/tenants/acme", status=404)
                self.reload(node, {"tenants": [{"name": "acme"}]})
                nodes[0].await_lines("differs or is missing in the configuration of")
            wait_for(lambda: ask(nodes[0], "GET", "/tenants/acme")[0] == 200, "the entry of the files")
            for number, node in enumerate(nodes):
                self.call(node, "POST", "/tenants", {"name": str(number)})
                self.assertEqual([self.show(other, number)["state"] for other in nodes], ["enabled"] * 3)

    def test_a_deletion_outlives_its_leader_and_a_recovery_keeps_the_rest(self):
        with Cluster(3, SETTINGS) as nodes:
            leader = wait_for(lambda: leading(nodes), "a leader", 30)
            node, other = (one for one in nodes if one is not leader)
            self.populate(node, "acme2")
            client = self.populate(other, "acme")
            self.add_sessions(node, 4000)
            self.ctl(node, "tenant", "delete", "acme")
            client.expect_closed(NOT_AUTHORIZED)
            wait_for(lambda: ask(node, "GET", "/sessions/" + part("$tenant/acme/c0"))[0] == 404, "the deletion to begin", 30)
            leader.kill()
            self.assert_deleted(node)

            node.kill()
            other.kill()
            run([broker_program(), "--set", f"node.data_dir={node.data_dir}", "--force-new-cluster", CONFIRM], 60)
            node.start_again()
            self.assert_whole(node.await_ready(60), "acme2")


if __name__ == "__main__":
    main()
