"""Options of one listener: its own password and ACL files, client identifiers, QoS, address families."""

import ctypes
import errno
import json
import os
import platform
import signal
import socket
import struct
import tempfile
import unittest

from harness import BrokerProcess, free_port, main, run, ternmq_only, wait_for
from raw_client import CONNACK, PUBACK, PUBLISH, RawClient, connect_packet, unique
from support.broker_process import nested
from support.cluster import cluster_settings

NOT_AUTHORIZED, BAD_PASSWORD = 0x87, 0x86
DAY = {"session_expiry_interval": 86400}


def write_passwords(path, **users):
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{user}:{password}\n" for user, password in users.items())
    run(["mosquitto_passwd", "-U", path])


def write_text(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def make_broker(listeners, settings=None, **options):
    """`listeners`: the keys of each by a name; its port is then broker.ports[name]."""
    ports = {name: free_port() for name in listeners}
    tree = nested({"node.name": "test-node", "node.data_dir": "{data_dir}", "node.threads": 1, "mqtt.sys_interval": 0,
                   "admin.http": "127.0.0.1:{admin_port}", "storage.segment_bytes": "16MiB", **(settings or {})})
    tree["listeners"] = [{"bind": f"127.0.0.1:{ports[name]}", **keys} for name, keys in listeners.items()]
    broker = BrokerProcess(config_text=json.dumps(tree), **options)
    broker.ports = ports
    return broker


def reload_files(broker):
    status, text = broker.post("/api/v1/config/reload")
    assert status == 200, text


def request_connack(port, client_id="", version=5, **options):
    with RawClient(port, version, connect=False) as client:
        client.send(connect_packet(client_id, version, **options))
        return client.expect(CONNACK)


class FilesCase(unittest.TestCase):
    """Listeners `a` and `b` both know a user ann, with different passwords and rights. `free` has no files."""

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.listeners = {"free": {"allow_anonymous": True}}
        for name in "ab":
            write_passwords(self.path(f"{name}.passwd"), ann=name, bob=name)
            write_text(self.path(f"{name}.acl"), f"user ann\ntopic {name}/#\ntopic both/#\nuser bob\ntopic #\n")
            self.listeners[name] = {"password_file": self.path(f"{name}.passwd"), "acl_file": self.path(f"{name}.acl")}

    def path(self, name):
        return os.path.join(self.folder, name)

    def login(self, broker, listener, user="ann", **options):
        return self.enterContext(RawClient(broker.ports[listener], username=user, password=listener, **options))

    def revoke_both(self, listener):
        write_text(self.path(f"{listener}.acl"), f"user ann\ntopic {listener}/#\nuser bob\ntopic #\n")

    def list_retained(self, broker):
        """The retained topics under both/; both/z comes last and has no publisher."""
        client = self.login(broker, "free")
        client.publish_acked("both/z", "end", retain=True)
        client.subscribe("both/#")
        topics = []
        while (topic := client.expect(PUBLISH).topic) != "both/z":
            topics.append(topic)
        return topics


@ternmq_only
class Files(FilesCase):
    def start(self, settings=None):
        return self.enterContext(make_broker(self.listeners, settings))

    def test_each_listener_authenticates_and_authorizes_by_its_own_files(self):
        self.listeners["a"]["allow_anonymous"] = True
        broker = self.start()
        for listener, user, password, reason in (
                ("a", "ann", "a", 0), ("a", "ann", "b", BAD_PASSWORD), ("b", "ann", "b", 0), ("b", "ann", "a", BAD_PASSWORD),
                ("a", "eve", "a", BAD_PASSWORD), ("a", None, None, 0), ("b", None, None, NOT_AUTHORIZED),
                ("free", "ann", "anything", 0)):
            self.assertEqual(request_connack(broker.ports[listener], username=user, password=password).reason, reason,
                             (listener, user, password))
        # One client identifier and one user name throughout, so that a decision cached for another listener would show.
        for listener, allowed in (("a", {"a"}), ("b", {"b"}), ("free", {"a", "b"}), ("a", {"a"})):
            client = self.login(broker, listener, client_id="same")
            self.assertEqual({level for level in "ab" if client.publish_acked(f"{level}/x").reason < 0x80}, allowed)
            self.assertEqual({level for level in "ab" if client.subscribe(f"{level}/y").reasons == [0]}, allowed)
        self.assertEqual(self.login(broker, "a", user=None).publish_acked("a/x").reason, NOT_AUTHORIZED)
        self.assertEqual(request_connack(broker.ports["a"], username="ann", password="a", will={"topic": "b/will"}).reason,
                         NOT_AUTHORIZED)

        session = {"client_id": "mover", "clean": False, "props": DAY}
        first = self.login(broker, "a", **session)
        first.subscribe("#", qos=1)
        first.disconnect()
        publisher = self.login(broker, "free")
        for topic in ("a/1", "b/1", "both/1"):
            publisher.publish_acked(topic)
        moved = self.login(broker, "b", **session)
        self.assertTrue(moved.connack.session_present)
        self.assertEqual([moved.expect(PUBLISH).topic for _ in range(2)], ["b/1", "both/1"])

    def test_a_file_that_a_listener_does_not_name_is_that_of_auth(self):
        self.listeners = {"a": {"acl_file": self.path("b.acl")}, "b": {"password_file": self.path("b.passwd")}}
        broker = self.start({"auth.password_file": self.path("a.passwd"), "auth.acl_file": self.path("a.acl")})
        for listener, allowed in (("a", "b"), ("b", "a")):
            client = self.login(broker, listener)
            self.assertEqual([level for level in "ab" if client.publish_acked(f"{level}/x").reason < 0x80], [allowed])

    def test_a_reload_revokes_only_what_the_changed_file_granted(self):
        broker = self.start()
        watcher = self.login(broker, "free")
        watcher.subscribe("both/will/#")
        anns = {name: self.login(broker, name, will={"topic": f"both/will/{name}"}) for name in "ab"}
        bobs = {name: self.login(broker, name, "bob") for name in "ab"}
        for name, ann in anns.items():
            ann.publish_acked(f"both/{name}", "kept", retain=True)

        self.revoke_both("a")
        with open(self.path("a.passwd"), encoding="utf-8") as file:
            ann_line, bob_line = file.readlines()
        write_text(self.path("a.passwd"), ann_line)
        with open(self.path("b.passwd"), "a", encoding="utf-8") as file:
            file.write(bob_line.replace("bob", "carl"))
        reload_files(broker)
        bobs["a"].expect_closed(NOT_AUTHORIZED)
        bobs["b"].ping()
        self.assertEqual(anns["a"].publish_acked("both/x").reason, NOT_AUTHORIZED)
        self.assertLess(anns["b"].publish_acked("both/x").reason, 0x80)
        self.assertEqual(self.list_retained(broker), ["both/b"])
        anns["a"].cut()
        wait_for(lambda: broker.metric("ternmq_messages_dropped_total", reason="not_authorized") == 3,
                 "a publish, a retained message and the will to be dropped")
        anns["b"].cut()
        watcher.expect(PUBLISH, topic="both/will/b")

        write_text(self.path("b.acl"), "topik x\n")
        broker.process.send_signal(signal.SIGHUP)
        broker.await_lines("b.acl:1: listeners[2].acl_file")
        self.assertLess(bobs["b"].publish_acked("any").reason, 0x80)

    def test_retained_messages_of_a_file_that_is_gone_need_every_acl_file(self):
        broker = self.start()
        ann = self.login(broker, "a")
        for topic in ("both/open", "both/secret"):
            ann.publish_acked(topic, "kept", retain=True)
        ann.disconnect()
        broker.stop()
        os.rename(self.path("a.acl"), self.path("moved.acl"))
        write_text(self.path("b.acl"), "user ann\ntopic both/open\n")
        broker.config_text = broker.config_text.replace("a.acl", "moved.acl")
        broker.start_again().await_ready()
        self.assertEqual(self.list_retained(broker), ["both/open"])


@ternmq_only
class FilesInACluster(FilesCase):
    def test_another_node_judges_wills_and_retained_messages_by_the_same_file(self):
        nodes = [make_broker(self.listeners, {**own, "cluster.shards": 1}) for own in cluster_settings(3)]
        for node in nodes:
            self.addCleanup(node.cleanup)
            node.start(ready=False)
        for node in nodes:
            node.await_ready()
        leader, other, _ = nodes
        wait_for(lambda: leader.metric("ternmq_store_leader"), "the shard's preferred leader to lead", 60)
        watcher = self.login(leader, "free")
        watcher.subscribe("both/will/#")
        anns = {name: self.login(other, name, will={"topic": f"both/will/{name}"}) for name in "ab"}
        for name, ann in anns.items():
            ann.publish_acked(f"both/{name}", "kept", retain=True)
        self.revoke_both("a")
        reload_files(leader)
        self.assertEqual(self.list_retained(leader), ["both/b"])
        anns["a"].cut()
        wait_for(lambda: leader.metric("ternmq_messages_dropped_total", reason="not_authorized") == 2,
                 "a retained message and the will to be dropped")
        anns["b"].cut()
        watcher.expect(PUBLISH, topic="both/will/b")


@ternmq_only
class Identifiers(unittest.TestCase):
    """mosquitto_differences_test.py compares the simple cases with Mosquitto."""

    @classmethod
    def setUpClass(cls):
        acl = os.path.join(cls.enterClassContext(tempfile.TemporaryDirectory()), "acl")
        write_text(acl, "pattern dev/%c\n")
        cls.broker = cls.enterClassContext(make_broker(
            {"plain": {}, "named": {"user_name_as_client_id": True, "acl_file": acl}, "slow": {"max_qos": 1}},
            {"auth.allow_anonymous": True}))

    def test_the_user_name_is_the_identifier_for_takeover_sessions_and_rules(self):
        port = self.broker.ports["named"]
        with RawClient(port, client_id="one", username="ann", clean=False, props=DAY) as first:
            self.assertEqual(first.publish_acked("dev/one").reason, NOT_AUTHORIZED)
            self.assertLess(first.publish_acked("dev/ann").reason, 0x80)
            with RawClient(port, client_id="one", username="bob"):
                first.ping()
            with RawClient(port, client_id="", username="ann", clean=False, props=DAY) as second:
                self.assertTrue(second.connack.session_present)
                self.assertEqual(second.connack.properties["assigned_client_identifier"], "ann")
                first.expect_closed(0x8E)

    def test_a_user_name_cannot_claim_the_session_of_a_bridge(self):
        self.assertEqual(request_connack(self.broker.ports["named"], "x", username="$bridge/up").reason, 0x85)

    def test_max_qos_applies_to_its_listener_alone(self):
        with RawClient(self.broker.ports["slow"]) as slow, RawClient(self.broker.ports["plain"]) as plain:
            self.assertEqual([client.connack.properties.get("maximum_qos") for client in (slow, plain)], [1, None])
            self.assertEqual(slow.subscribe("q", qos=2).reasons, [1])
            plain.publish_acked("q", qos=2)
            slow.ack(PUBACK, slow.expect(PUBLISH, qos=1).packet_id)
            slow.publish("q", qos=2)
            slow.expect_closed(0x9B)


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


def disable_ipv6():
    """For preexec: socket(AF_INET6) fails in this process as on a kernel without IPv6."""
    socket_call = {"x86_64": 41, "aarch64": 198}[platform.machine()]
    load, jump_if_equal, give = 0x20, 0x15, 0x06
    steps = [(load, 0, 0, 0), (jump_if_equal, 0, 3, socket_call), (load, 0, 0, 16), (jump_if_equal, 0, 1, socket.AF_INET6),
             (give, 0, 0, 0x0005_0000 | errno.EAFNOSUPPORT), (give, 0, 0, 0x7FFF_0000)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    libc, no_new_privileges, seccomp = ctypes.CDLL(None), 38, 22
    libc.prctl(no_new_privileges, 1, 0, 0, 0)
    assert libc.prctl(seccomp, 2, struct.pack("HP", len(steps), ctypes.addressof(code)), 0, 0) == 0


@ternmq_only
@unittest.skipUnless(has_ipv6(), "this machine has no IPv6")
class AddressFamilies(unittest.TestCase):
    def list_served(self, port):
        """The loopback addresses at which the broker answers. It lets nobody in."""
        served = []
        for host in ("127.0.0.1", "::1"):
            try:
                with socket.create_connection((host, port), timeout=10) as client:
                    client.sendall(connect_packet(unique(), 4))
                    self.assertEqual(client.recv(4), bytes([0x20, 2, 0, 5]))
                    served.append(host)
            except ConnectionRefusedError:
                pass
        return served

    def test_both_families_on_one_port(self):
        pair, star, six = free_port(), free_port(), free_port()
        binds = (f"0.0.0.0:{pair}", f"[::]:{pair}", f"*:{star}", f"[::]:{six}")
        with make_broker({bind: {"bind": bind} for bind in binds}):
            self.assertEqual([self.list_served(port) for port in (pair, star, six)],
                             [["127.0.0.1", "::1"], ["127.0.0.1", "::1"], ["::1"]])

    @unittest.skipUnless(platform.machine() in ("x86_64", "aarch64"), "the number of socket() is not known")
    def test_a_star_needs_no_ipv6(self):
        port = free_port()
        with make_broker({"star": {"bind": f"*:{port}"}}, preexec=disable_ipv6):
            self.assertEqual(self.list_served(port), ["127.0.0.1"])


if __name__ == "__main__":
    main()
