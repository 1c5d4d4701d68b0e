"""A mosquitto.conf that loads the dynamic security plugin: the import at the first start, and its rights compared
with those that the real plugin gives."""

import base64
import glob
import hashlib
import json
import re
import unittest

from users_test import BAD_LOGIN, CLOSED, UsersCase
from harness import main
from support.broker_process import free_port
from support.cluster import Cluster
from support.mosquitto import Mosquitto, needs_mosquitto
from support.seed import RANDOM
from ternctl_test import ternctl

PLUGIN = next(iter(glob.glob("/usr/lib/*/mosquitto_dynamic_security.so")), None)
DEFAULTS = {"publishClientSend": False, "publishClientReceive": True, "subscribe": False, "unsubscribe": True}
NO_RETAINED = 0x20  # live messages would wait for the replay
TOPICS = ["a", "b", "a/a", "a/b", "b/b", "a/b/c", "$x/a"]
FILTERS = ["#", "a/#", "a/+", "+/b", "a/b", "b/#", "a", "$x/#"]
GROUP_FILTERS = ["$share/#", "$share/g/#", "$share/g/a/#", "$share/+/a/b"]
JOINS = ["$share/g/a/b", "$share/h/a/b", "$share/g/b/b"]


def make_client(name, roles=(), **more):
    salt = b"twelve bytes"
    digest = hashlib.pbkdf2_hmac("sha512", f"{name}-secret".encode(), salt, 1)
    return {"username": name, "password": base64.b64encode(digest).decode(), "salt": base64.b64encode(salt).decode(),
            "iterations": 1, "roles": [{"rolename": role} for role in roles], **more}


def make_role(name, *acls):
    return {"rolename": name, "acls": [{"acltype": kind, "topic": topic, "allow": allow} for kind, topic, allow in acls]}


def generate_file(users):
    """Each user has roles and groups of its own, whose names begin with the user's name."""
    def rank(entry):
        return {**entry, "priority": RANDOM.randrange(2)} if RANDOM.random() < 0.6 else entry

    def generate_acl():
        kind = RANDOM.choice(["publishClientSend", "publishClientReceive", "subscribePattern", "subscribeLiteral"])
        shared = kind == "subscribePattern" and RANDOM.random() < 0.3
        return rank({"acltype": kind, "topic": RANDOM.choice(GROUP_FILTERS if shared else FILTERS),
                     "allow": RANDOM.random() < 0.75})

    everything = [(kind, topic, True) for kind in ("publishClientSend", "publishClientReceive") for topic in ("#", "$x/#")]
    file = {"defaultACLAccess": {**{key: RANDOM.random() < 0.5 for key in DEFAULTS}, "unsubscribe": True},
            "clients": [make_client("root", ["root"])], "groups": [], "roles": [make_role("root", *everything)],
            "anonymousGroup": "anonymous-g0"}
    for user in ["anonymous", *users]:
        roles = [f"{user}-r{number}" for number in range(3)]
        for role in roles:
            acls = {(acl["acltype"], acl["topic"]): acl for acl in (generate_acl() for _ in range(RANDOM.randrange(5)))}
            file["roles"].append({"rolename": role, "acls": list(acls.values())})
        own, *of_groups = ([rank({"rolename": role}) for role in RANDOM.sample(roles, RANDOM.randrange(3))] for _ in range(3))
        members = [] if user == "anonymous" else [user]
        file["clients"] += [{**make_client(member), "roles": own} for member in members]
        file["groups"] += [{"groupname": f"{user}-g{number}", "roles": chosen,
                            "clients": [rank({"username": one}) for one in members]}
                           for number, chosen in enumerate(of_groups)]
    return file


class DynamicSecurity(UsersCase):
    def write_file(self, **content):
        return self.write("dynamic-security.json", json.dumps({"defaultACLAccess": DEFAULTS, **content}, indent=1))

    def make_conf(self, path):
        return ("listener {port} 127.0.0.1\nallow_anonymous true\n"
                f"plugin /usr/lib/mosquitto_dynamic_security.so\nplugin_opt_config_file {path}\n")

    def start_conf(self, path):
        admin_port = free_port()
        broker = self.start(ready=False, config_text=self.make_conf(path), args=["--set", f"admin.http={admin_port}"])
        broker.admin_port = admin_port
        broker.await_ready().await_lines("take the place of $CONTROL")
        return broker

    def check(self, conf):
        code, out, err = ternctl("config", "check", self.write("mosquitto.conf", conf.replace("{port}", "1883")))
        return code, out + err

    def test_the_file_is_imported_once_and_governs_anonymous_clients(self):
        broker = self.start_conf(self.write_file(
            clients=[make_client("ann", ["all"]), make_client("bob")], anonymousGroup="guests",
            groups=[{"groupname": "guests", "roles": [{"rolename": "lobby"}]}],
            roles=[make_role("all", ("publishClientSend", "#", True), ("subscribeLiteral", "#", False),
                             ("subscribePattern", "#", True)),
                   make_role("lobby", ("publishClientSend", "lobby", True))]))
        ann, guest = self.connect(broker, "ann"), self.connect(broker, None)
        self.assertEqual([self.may_publish(*case) for case in [(ann, "x"), (guest, "lobby"), (guest, "x")]], [True, True, False])
        self.assertEqual(ann.subscribe("y").reasons + guest.subscribe("#").reasons, [0, 0x87])
        self.assertEqual([self.log_in(broker, "bob"), self.log_in(broker, "nobody")], [0, BAD_LOGIN])
        self.ctl(broker, "user", "delete", "bob")
        broker.kill()
        broker.start_again().await_ready()
        self.assertEqual([self.log_in(broker, "ann"), self.log_in(broker, "bob")], [0, BAD_LOGIN])

    def test_one_node_of_a_cluster_imports_and_all_wait_for_it(self):
        path = self.write_file(clients=[make_client("ann"), make_client("bob")])
        with Cluster(3, {**CLOSED, "auth.dynamic_security_file": path}) as nodes:
            self.assertEqual([self.log_in(node, "bob") for node in nodes], [0, 0, 0])
            self.ctl(nodes[0], "user", "delete", "bob")
            for node in nodes:
                node.kill()
            for node in nodes:
                node.start_again()
            self.assertEqual([self.log_in(node.await_ready(), user) for node in nodes for user in ("ann", "bob")],
                             [0, BAD_LOGIN] * 3)

    def test_the_check_reports_what_would_stop_the_start(self):
        conf = self.make_conf(self.write_file(clients=[make_client("ann", ["typo"])]))
        code, text = self.check(conf)
        self.assertEqual(code, 0, text)
        self.assertRegex(text, r'json:\d+: rolename: "typo" is not defined')
        code, text = self.check(f"per_listener_settings true\n{conf}listener 1884 127.0.0.1\n")
        self.assertEqual(code, 1)
        self.assertIn(":6: listener: has no dynamic security", text)
        for clients, expected in [([make_client("ann", disabled="yes")], r"json:\d+: disabled: expected true or false"),
                                  ([make_client("a" * 300)], "json: the user name is longer")]:
            self.write_file(clients=clients)
            code, text = self.check(conf)
            self.assertEqual(code, 1)
            self.assertRegex(text, expected)

    def probe(self, broker, users):
        """The set of (user, right, topic) that the broker grants."""
        rights, clients = set(), {}
        for user in ["anonymous", *users]:
            client = clients[user] = self.connect(broker, None if user == "anonymous" else user)
            rights |= {(user, "write", topic) for topic in TOPICS if self.may_publish(client, topic)}
            rights |= {(user, "join", join) for join, reason in zip(JOINS, client.subscribe(*JOINS).reasons) if reason < 0x80}
            client.unsubscribe(*JOINS)
        root = self.connect(broker, "root")
        for user, client in clients.items():
            client.subscribe(*FILTERS, *TOPICS, *(f"$share/g/{topic}" for topic in TOPICS), options=NO_RETAINED)
            for topic in TOPICS:
                self.assertTrue(self.may_publish(root, topic))
            rights |= {(user, "read", packet.topic) for packet in client.ping()}
            client.disconnect()
        return rights

    @needs_mosquitto
    @unittest.skipUnless(PLUGIN, "not installed: mosquitto_dynamic_security.so")
    def test_it_never_grants_more_than_the_plugin_and_warns_when_it_grants_less(self):
        users = [f"u{number:02}" for number in range(15)]
        exact = 0
        for _ in range(4):
            file = generate_file(users)
            path = self.write_file(**file)
            warnings = self.check(self.make_conf(path))[1]
            with Mosquitto([f"plugin {PLUGIN}", f"plugin_opt_config_file {path}", "set_tcp_nodelay true"]) as mosquitto:
                theirs = self.probe(mosquitto, users)
            broker = self.start({"auth.dynamic_security_file": path, "cluster.shards": 2, "node.threads": 1})
            ours = self.probe(broker, users)
            broker.kill()
            for user in ["anonymous", *users]:
                story = json.dumps([file["defaultACLAccess"], *(
                    entry for kind in ("clients", "groups", "roles") for entry in file[kind] if f'"{user}' in json.dumps(entry))])
                self.assertEqual({right for right in ours - theirs if right[0] == user}, set(), story)
                if re.search(f"{user}.*less access", warnings):
                    continue
                exact += 1
                # A group is refused here if it could deliver nothing that the client may read.
                self.assertEqual({(who, right, topic) for who, right, topic in theirs - ours if who == user and (
                    right != "join" or (user, "read", topic.split("/", 2)[2]) in ours)}, set(), story)
        self.assertGreater(exact, 20)


if __name__ == "__main__":
    main()
