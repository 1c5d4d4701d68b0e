"""ternctl import --mosquitto-db: the real Mosquitto writes the file, and clients resume their sessions in TernMQ."""

import json
import os
import socket
import struct
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import OwnBrokerTest, free_port, main, run, wait_for  # noqa: E402
from raw_client import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, RawClient  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster  # noqa: E402
from support.mosquitto import VERSION, Mosquitto, bridge_config, needs_mosquitto  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

HOUR = {"session_expiry_interval": 3600}
NO_LOCAL, RETAIN_AS_PUBLISHED = 4, 8
PROPERTIES = {"user_property": [("k", "1"), ("a", "2"), ("k", "3")], "content_type": "text/x", "payload_format_indicator": 1,
              "response_topic": "reply/here", "correlation_data": b"\0\xff"}


@needs_mosquitto
class MosquittoImport(OwnBrokerTest):
    def start_mosquitto(self, *config):
        mosquitto = Mosquitto(config, persistence=True)
        self.addCleanup(mosquitto.cleanup)
        self.file = os.path.join(mosquitto.folder, "mosquitto.db")
        return mosquitto.start()

    def connect(self, broker, name, version=4, **options):
        client = RawClient(broker.port, version, name, clean=False, props=HOUR, **options)
        self.addCleanup(client.close)
        return client

    def resume(self, broker, name, version=4, **options):
        client = self.connect(broker, name, version, **options)
        self.assertTrue(client.connack.session_present, name)
        return client

    def subscribe_and_leave(self, broker, name, topic_filter, qos=1, **options):
        client = self.connect(broker, name, **options)
        client.subscribe(topic_filter, qos=qos)
        client.disconnect()

    def publish(self, broker, topic, *payloads, **options):
        with RawClient(broker.port) as publisher:
            for payload in payloads:
                publisher.publish_acked(topic, payload, **options)

    def expect_queue(self, broker, client, topic, payloads):
        """The client gets exactly these, and then a new message on `topic`."""
        self.publish(broker, topic, "live")
        for payload in [*payloads, "live"]:
            client.ack(PUBACK, client.expect_publish(payload, qos=1).packet_id)
        client.disconnect()

    def run_import(self, broker, *options, code=0):
        """The JSON summary, with stderr as one more field."""
        got, out, err = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", "--output", "json", "import", "--mosquitto-db",
                                self.file, *options)
        self.assertEqual(got, code, err)
        return {**json.loads(out or "{}"), "stderr": err}

    def get(self, broker, path):
        status, answer, _ = ask(broker, "GET", path)
        self.assertEqual(status, 200, answer)
        return answer

    def get_retained(self, broker, topic):
        return ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", "retained", "get", topic, "--raw")[1]

    def assert_empty(self, broker):
        self.assertEqual((self.get(broker, "/sessions")["sessions"], self.get(broker, "/retained")["topics"]), ([], []))

    def test_properties_options_and_expiry_are_carried_over(self):
        old = self.start_mosquitto("sys_interval 1", "queue_qos0_messages true")
        client = self.connect(old, "five", 5, username="unverified")
        client.subscribe("a/#", qos=1, options=NO_LOCAL | RETAIN_AS_PUBLISHED, props={"subscription_identifier": 300})
        client.disconnect()
        self.subscribe_and_leave(old, "zero", "/zero", qos=0)
        self.subscribe_and_leave(old, "sys", "$SYS/broker/uptime")
        RawClient(old.port, client_id="brief", clean=False, props={"session_expiry_interval": 2}).disconnect()
        self.publish(old, "a/brief", "gone", retain=True, props={"message_expiry_interval": 2})
        brief_end = time.time() + 2
        self.publish(old, "a/full", "é", qos=2, retain=True, props={**PROPERTIES, "message_expiry_interval": 1000})
        self.publish(old, "$aws/binary", bytes(range(256)), retain=True)
        self.publish(old, "/zero", "z1", "z2")
        with RawClient(old.port) as watcher:
            watcher.subscribe("$SYS/broker/uptime")
            while watcher.expect_publish().retain:
                pass
        old.stop()
        new = self.start()
        wait_for(lambda: time.time() > brief_end, "the short intervals to pass")

        summary = self.run_import(new)
        self.assertEqual([summary[key] for key in ("imported", "sessions", "subscriptions", "queued", "retained")],
                         [True, 3, 3, 3, 2])
        self.assertGreater(summary["skipped"]["sys_messages"], 0)
        self.assertEqual(ask(new, "GET", "/sessions/brief")[0], 404)
        self.assertIn(self.get(new, "/sessions/five")["expires_in_s"], range(3000, 3599))

        client = self.resume(new, "five", 5, username="unverified")
        queued = client.expect_publish("é", topic="a/full", qos=1, retain=True)
        self.assertIn(queued.properties.pop("message_expiry_interval"), range(500, 1000))
        self.assertEqual(queued.properties, {**PROPERTIES, "subscription_identifier": [300]})
        client.publish_acked("a/own", "not for its publisher")
        self.publish(new, "a/new", "new", retain=True)
        self.assertEqual(client.expect_publish("new", retain=True).properties, {"subscription_identifier": [300]})

        client = self.resume(new, "zero")
        client.expect_publish("z1", topic="/zero", qos=0)
        client.expect_publish("z2", qos=0)

        with RawClient(new.port) as reader:
            reader.subscribe("a/full", qos=2)
            retained = reader.expect_publish("é", qos=2, retain=True)
            self.assertIn(retained.properties.pop("message_expiry_interval"), range(500, 1000))
            self.assertEqual(retained.properties, PROPERTIES)
            reader.subscribe("a/brief", "$aws/#")
            reader.expect_publish(bytes(range(256)), retain=True)
        self.assertEqual(self.run_import(new)["skipped"]["existing_retained"], 2)

    def test_the_same_configuration_holds_a_full_queue_and_the_messages_in_flight(self):
        limits = ["max_inflight_messages 3", "max_queued_messages 5"]
        old = self.start_mosquitto(*limits)
        self.connect(old, "stalled").subscribe("jobs", qos=1)
        self.publish(old, "jobs", *"0123456789")
        old.stop()
        admin_port = free_port()

        def start_new(*args):
            node = self.start(config_text="\n".join([*limits, "allow_anonymous true", "listener {port} 127.0.0.1"]),
                              args=["--set", f"admin.http=127.0.0.1:{admin_port}", *args], ready=False)
            node.admin_port = admin_port
            node.await_lines("serving")
            return node

        new, queued = start_new(), "01234567"
        if VERSION > (2, 0, 11):
            # It keeps max_inflight_messages more for a connected client, so the import must say what to change.
            self.assertIn("mqtt.durable_queue_messages; raise it to 10", self.run_import(new, code=1)["stderr"])
            new.stop()
            new, queued = start_new("--set", "mqtt.durable_queue_messages=10"), "0123456789"
        self.assertEqual(self.run_import(new)["queued"], len(queued))
        client = self.resume(new, "stalled")
        for payload in queued:
            client.ack(PUBACK, client.expect_publish(payload, qos=1).packet_id)

    def test_exchanges_in_flight_complete_once_on_three_nodes(self):
        old = self.start_mosquitto("max_inflight_messages 3")
        self.subscribe_and_leave(old, "away", "in")
        one, two = self.connect(old, "one"), self.connect(old, "two")
        one.subscribe("one", qos=1)
        two.subscribe("two", qos=2)
        self.publish(old, "one", *"abcde")
        self.publish(old, "two", *"0123", qos=2)
        one.ack(PUBACK, one.expect_publish("a").packet_id)
        for payload in "bcd":
            one.expect_publish(payload)
        one.cut()
        ids = [two.expect_publish(payload).packet_id for payload in "012"]
        two.ack(PUBREC, ids[0])
        two.expect(PUBREL)
        two.ack(PUBCOMP, ids[0])
        ids.append(two.expect_publish("3").packet_id)
        two.ack(PUBREC, ids[1])
        two.expect(PUBREL)
        self.publish(old, "two", "4", qos=2)
        publisher = self.connect(old, "publisher")
        publisher.publish("in", "unreleased", qos=2, packet_id=50000, retain=True)
        publisher.expect(PUBREC)
        old.stop()

        with Cluster(3, {"cluster.store_leaders": 3}) as nodes:
            self.assertEqual(self.run_import(nodes[0])["queued"], 9)
            self.expect_queue(nodes[2], self.resume(nodes[1], "one"), "one", "bcde")
            two = self.resume(nodes[2], "two")
            two.expect(PUBREL, packet_id=ids[1])
            two.expect_publish("2", packet_id=ids[2], dup=True, qos=2)
            two.expect_publish("3", packet_id=ids[3], dup=True, qos=2)
            two.expect_publish("4", dup=False, qos=2)

            publisher = self.resume(nodes[1], "publisher")
            publisher.publish("in", "unreleased", qos=2, packet_id=50000, retain=True, dup=True)
            publisher.expect(PUBREC)
            publisher.ack(PUBREL, 50000)
            publisher.expect(PUBCOMP)
            self.expect_queue(nodes[2], self.resume(nodes[0], "away"), "in", ["unreleased"])
            self.assertEqual(self.get_retained(nodes[1], "in"), "unreleased")

    def test_high_packet_identifiers_are_restored_in_several_requests(self):
        broker = self.start()
        queued = [{"topic": "t", "qos": 2, "packet_id": 32000}]
        sessions = [{"session": {"client_id": f"c{n}", "session_expiry_s": 3600}, "queued": queued} for n in range(9)]
        self.assertEqual(ask(broker, "POST", "/import/sessions", {"sessions": sessions})[0], 413)
        self.assert_empty(broker)
        lines = "".join(json.dumps({"session": each["session"]}) + "\n" + json.dumps({"queued": queued[0]}) + "\n"
                        for each in sessions)
        self.assertEqual(ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", "import", "-", stdin=lines)[0], 0)
        self.resume(broker, "c8").expect_publish(packet_id=32000, dup=True)

    def test_users_and_anonymous_clients_find_their_sessions(self):
        old = self.start_mosquitto()
        passwords, acl = os.path.join(old.folder, "passwords"), os.path.join(old.folder, "acl")
        run(["mosquitto_passwd", "-c", "-b", passwords, "alice", "secret"])
        with open(acl, "w", encoding="ascii") as file:
            file.write("topic t\ntopic read r/#\nuser alice\ntopic t\ntopic r/allowed\n")
        alice = {"username": "alice", "password": "secret"}
        # Mosquitto 2.0.11 writes alice's name into the records of the anonymous sessions too.
        logins = {"named": alice, "anonymous1": {}, "anonymous2": {}}
        for name, login in logins.items():
            self.subscribe_and_leave(old, name, "t", **login)
        self.publish(old, "t", "queued")
        with RawClient(old.port, **alice) as publisher:
            publisher.publish_acked("r/allowed", "yes", retain=True)
            publisher.publish_acked("r/denied", "no", retain=True)
        old.stop()
        with open(self.file, "rb") as file:
            has_leftover_names = b"anonymous2alice" in file.read()

        new = self.start({"auth.password_file": passwords, "auth.acl_file": acl, "auth.allow_anonymous": True})
        if has_leftover_names:
            self.assertRegex(self.run_import(new, code=1)["stderr"], r"--default-owner .*\(1: anonymous2\)")
            self.assert_empty(new)
        self.run_import(new, "--owner", "anonymous2=")
        for name, login in logins.items():
            self.resume(new, name, **login).expect_publish("queued")
        with RawClient(new.port) as reader:
            reader.subscribe("r/denied", "r/allowed")
            reader.expect_publish("yes")
            self.assertEqual(reader.ping(), [])

    def test_a_psk_listener_verifies_user_names_only_if_the_identity_is_the_name(self):
        old = self.start_mosquitto()
        self.subscribe_and_leave(old, "device", "t", username="claimed")
        old.stop()
        keys = os.path.join(old.folder, "keys")
        with open(keys, "w", encoding="ascii") as file:
            file.write(f"device:{'ab' * 16}\n")
        for names_user, owner in ((True, "claimed"), (False, "")):
            new = self.start(listener={"type": "mqtts", "tls": {"psk_file": keys, "psk_user_name": names_user}})
            self.run_import(new)
            self.assertEqual([row["user_name"] for row in self.get(new, "/sessions")["sessions"]], [owner])

    def test_a_repeated_import_keeps_what_exists_unless_told_to_replace(self):
        old = self.start_mosquitto()
        self.subscribe_and_leave(old, "c", "t")
        self.publish(old, "t", "1", "2")
        self.publish(old, "r", "old", retain=True)
        old.stop()
        new = self.start()
        command = ("--endpoint", f"127.0.0.1:{new.admin_port}", "import", "--mosquitto-db", self.file)
        counts = "1 session with 1 subscription and 2 queued messages, 1 retained message, 0 messages for bridges\n"
        self.assertEqual(ternctl(*command, "--dry-run")[:2], (0, "would import " + counts))
        self.assert_empty(new)
        self.assertEqual(ternctl(*command)[:2], (0, "imported " + counts))
        self.expect_queue(new, self.resume(new, "c"), "t", "12")
        self.publish(new, "r", "new", retain=True)

        summary = self.run_import(new)
        self.assertEqual((summary["skipped"]["existing_sessions"], summary["skipped"]["existing_retained"]), (1, 1))
        self.assertIn("--replace-sessions", summary["stderr"])
        self.expect_queue(new, self.resume(new, "c"), "t", "")
        self.run_import(new, "--replace-sessions")
        self.expect_queue(new, self.resume(new, "c"), "t", "12")
        self.assertEqual(self.get_retained(new, "r"), "new")
        self.run_import(new, "--replace")
        self.assertEqual(self.get_retained(new, "r"), "old")

    def test_damage_and_exceeded_limits_import_nothing(self):
        old = self.start_mosquitto()
        self.subscribe_and_leave(old, "c", "t")
        self.publish(old, "t", *"1234")
        self.publish(old, "small", "x", retain=True)
        self.publish(old, "large", "x" * 2000, retain=True)
        old.stop()
        new = self.start({"mqtt.max_queued_messages": 3, "mqtt.max_packet_size": 1024})
        with open(self.file, "rb") as file:
            whole = file.read()
        last = len(whole) - 16
        for damaged, why in ((whole[:-1], f"damaged at offset {last}"), (whole[:last], "probably truncated.*offset"),
                             (whole[:-8] + b"\x7f" * 8, f"offset {last}: .* not in the file"), (b"", "offset 0"),
                             (whole[:19] + struct.pack("!I", 7) + whole[23:], "version 7"),
                             (whole, r"(?s)max_packet_size; raise it to 2037 \(1: large\).*max_queued_messages; raise it to 4")):
            with open(self.file, "wb") as file:
                file.write(damaged)
            problem = self.run_import(new, code=1)["stderr"]
            self.assertRegex(problem, why)
            self.assertIn("nothing was imported", problem)
            self.assert_empty(new)

        self.assertTrue(self.run_import(new, "--force", code=1)["imported"])
        self.assertEqual([row["topic"] for row in self.get(new, "/retained")["topics"]], ["small"])
        client = self.resume(new, "c")
        self.assertEqual([client.expect(PUBLISH).payload for _ in range(3)], [b"1", b"2", b"3"])

        for usage in ((), ("x", "--mosquitto-db", "y"), ("x", "--dry-run"), ("--mosquitto-db", "y", "--owner", "c")):
            self.assertEqual(ternctl("import", *usage)[0], 2, usage)
        self.assertIn("not a regular file", ternctl("import", "--mosquitto-db", old.folder)[2])

    def test_the_queue_of_a_bridge_is_forwarded_once(self):
        # A message that arrives while Mosquitto's bridge connects overtakes its queue, so that attempt must be over.
        with socket.create_server(("127.0.0.1", 0)) as server:
            server.settimeout(60)
            old = self.start_mosquitto(*bridge_config("up", server.getsockname()[1], ["# out 1 local/ remote/"],
                                                      restart_timeout=3600))
            with server.accept()[0] as attempt:
                attempt.settimeout(60)
                attempt.shutdown(socket.SHUT_WR)
                while attempt.recv(4096):
                    pass
        self.publish(old, "local/t", *"123")
        old.stop()
        remote = self.start()
        subscriber = self.connect(remote, "subscriber")
        subscriber.subscribe("remote/#", qos=1)
        self.assertIn("match no bridge", self.run_import(remote, code=1)["stderr"])
        rule = {"filter": "#", "qos": 1, "local_prefix": "local/", "remote_prefix": "remote/"}
        new = self.start({"bridges": [{"name": "up", "addresses": [f"mqtt://127.0.0.1:{remote.port}"], "topics": [rule]}]})
        wait_for(lambda: self.get(new, "/bridges/up")["bridge"]["state"] == "connected", "the bridge to connect")

        self.assertEqual(self.run_import(new)["bridge_queued"], 3)
        self.assertEqual(self.run_import(new, "--replace")["skipped"]["imported_bridge_queues"], 1)
        self.publish(new, "local/t", "4")
        for payload in "1234":
            subscriber.expect_publish(payload, topic="remote/t")
        self.assertEqual([row["client_id"] for row in self.get(new, "/sessions")["sessions"]], ["$bridge/up"])


if __name__ == "__main__":
    main()
