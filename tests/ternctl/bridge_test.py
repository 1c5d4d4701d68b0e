"""Operating bridges: `ternctl bridge`, the metrics, backup and restore, on one node and on three."""

import json
import os
import socket
import socketserver
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import OwnBrokerTest, free_port, main, wait_for  # noqa: E402
from raw_client import CONNACK, CONNECT, PUBACK, PUBLISH, Packet, RawClient, packet, properties  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

NEVER = 4294967295


def define_bridge(port, **keys):
    return {"name": "up", "addresses": [f"mqtt://127.0.0.1:{port}"], "version": "5.0", "state": {"remote": False},
            "reconnect": {"min": "100ms", "max": "200ms"},
            "topics": [{"filter": "#", "qos": 1, "local_prefix": "out/", "remote_prefix": "edge/"}], **keys}


class ScriptedRemote(socketserver.ThreadingTCPServer):
    """An MQTT 5.0 broker that closes at the topic edge/close, falls silent at edge/stall, and takes its time for edge/slow."""

    daemon_threads = True

    class Handler(socketserver.StreamRequestHandler):
        def read_packet(self):
            first, length, shift = self.rfile.read(1)[0], 0, 0
            while True:
                byte = self.rfile.read(1)[0]
                length, shift = length | (byte & 127) << shift, shift + 7
                if byte < 128:
                    return first >> 4, first & 15, self.rfile.read(length)

        def handle(self):
            try:
                while self.serve_packet(*self.read_packet()):
                    pass
                self.rfile.read()
            except (IndexError, OSError):
                pass

        def serve_packet(self, kind, flags, body):
            if kind == CONNECT:
                self.wfile.write(packet(CONNACK, 0, self.server.connack))
            elif kind == PUBLISH:
                message = Packet(kind, flags, body, 5)
                self.server.seen.append(message.topic)
                if message.topic == "edge/close":
                    self.connection.shutdown(socket.SHUT_WR)
                if message.topic in ("edge/close", "edge/stall"):
                    return False
                if message.topic == "edge/slow":
                    time.sleep(0.1)
                self.wfile.write(packet(PUBACK, 0, message.packet_id.to_bytes(2, "big")))
            return True

    def __init__(self, connack=b"\0\0\0"):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.port, self.connack, self.seen = self.server_address[1], connack, []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        super().__exit__(*error)


class BridgeTest(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def ctl(self, broker, *arguments, code=0, **options):
        got, out, err = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", *arguments, **options)
        self.assertEqual(got, code, out + err)
        return err if code else out

    def await_bridge(self, broker, what, condition):
        def check():
            status, body, _ = ask(broker, "GET", "/bridges/up")
            return status == 200 and "queue" in body["bridge"] and condition(body["bridge"]) and body["bridge"]

        return wait_for(check, what, 20, 0.05)

    def await_queueing(self, broker):
        """The bridge dials only after it has subscribed."""
        return self.await_bridge(broker, "an attempt", lambda bridge: bridge["failures"] != "0" or bridge["state"] == "connected")

    def await_stopped(self, broker):
        wait_for(lambda: not ask(broker, "GET", "/sessions/%24bridge%2Fup")[1]["connected"], "the bridge to stop")

    def publish(self, broker, *names, payload=b"12345"):
        with RawClient(broker.port) as client:
            for name in names:
                client.publish_acked(f"out/{name}", payload)

    def reconfigure(self, broker, bridges):
        with open(broker.config_path, encoding="utf-8") as file:
            config = json.load(file)
        with open(broker.config_path, "w", encoding="utf-8") as file:
            json.dump({**config, "bridges": bridges}, file)
        return self.ctl(broker, "config", "reload")

    def bridge_metrics(self, broker):
        return {name for name, _, _ in broker.metrics() if name.startswith("ternmq_bridge_")}


class OneNode(BridgeTest):
    def test_without_bridges(self):
        broker = self.start()
        self.assertEqual(self.ctl(broker, "bridge", "list", "--output", "json"), '{"bridges":[]}\n')
        for command in ("show", "skip", "delete"):
            self.assertIn("no bridge named up", self.ctl(broker, "bridge", command, "up", code=1))
        self.assertEqual(self.bridge_metrics(broker), set())

    def test_a_connected_bridge_is_shown_with_its_traffic(self):
        remote = self.start()
        broker = self.start({"bridges": [define_bridge(remote.port)]})
        self.await_bridge(broker, "a connection", lambda bridge: bridge["state"] == "connected")
        self.publish(broker, "a", "b")
        bridge = self.await_bridge(broker, "an empty queue", lambda bridge: bridge["queue"]["messages"] == 0)
        self.assertEqual((bridge["protocol"], bridge["connects"], bridge["last_error"]), ("5.0", "1", ""))
        self.assertEqual(bridge["outgoing"], {"messages": "2", "bytes": "10", "drops": []})
        self.assertEqual([line.split() for line in self.ctl(broker, "bridge", "list").splitlines()], [
            ["BRIDGE", "STATE", "NODE", "ADDRESS", "QUEUED", "AGE_S", "DROPPED", "DIFFERS_ON", "LAST_ERROR"],
            ["up", "connected", "test-node", f"mqtt://127.0.0.1:{remote.port}", "0", "0", "0"]])
        shown = self.ctl(broker, "bridge", "show", "up")
        self.assertRegex(shown, r"\nsince +20\d\d-")
        self.assertRegex(shown, r"\noutgoing.messages +2\n")
        self.assertRegex(shown, r"\n\nFILTER +DIRECTION +QOS +LOCAL_PREFIX +REMOTE_PREFIX\n# +out +1 +out/ +edge/\n$")
        for name, labels, value in (("running", {}, 1), ("connected", {}, 1), ("connects_total", {}, 1),
                                    ("messages_total", {"direction": "out"}, 2), ("messages_total", {"direction": "in"}, 0),
                                    ("payload_bytes_total", {}, 10), ("dropped_total", {}, 0)):
            self.assertEqual(broker.metric(f"ternmq_bridge_{name}", bridge="up", **labels), value, name)
        self.assertIn("no undelivered message", self.ctl(broker, "bridge", "skip", "up", code=1))

    def test_a_queue_outlives_its_definition_until_it_is_deleted(self):
        broker = self.start({"bridges": [define_bridge(free_port(), queue={"messages": 3, "bytes": "1MiB"})]})
        self.await_queueing(broker)
        self.publish(broker, "first\x1b", "b", "c", "d", "e")
        bridge = self.await_bridge(broker, "an age", lambda bridge: bridge["queue"]["age_s"] >= 1)
        queue = bridge["queue"]
        self.assertEqual((queue["messages"], queue["dropped"], queue["max_messages"], queue["max_bytes"]), (3, "2", 3, "1048576"))
        self.assertIn("refused", bridge["last_error"])
        self.assertRegex(self.ctl(broker, "bridge", "show", "up"), r"\nfirst_message +out/first\\x1b \(QoS 1, 5 bytes\)\n")
        expected = {"messages": 3, "bytes": int(queue["bytes"]), "max_messages": 3, "max_bytes": 1 << 20, "dropped_total": 2}
        wait_for(lambda: {name: broker.metric(f"ternmq_bridge_queue_{name}") for name in expected} == expected, "the metrics")
        wait_for(lambda: 1 <= broker.metric("ternmq_bridge_queue_age_seconds") < 600, "the age")
        self.assertEqual(broker.metric("ternmq_bridge_connected"), 0)

        self.assertIn("it is configured on test-node", self.ctl(broker, "bridge", "delete", "up", code=1))
        self.reconfigure(broker, [])
        self.assertRegex(self.ctl(broker, "bridge", "list"), r"\nup +unconfigured +3 ")
        self.assertRegex(self.ctl(broker, "bridge", "show", "up"), r"\nstate +unconfigured\n")
        self.assertIsNone(broker.metric("ternmq_bridge_connected"))
        self.assertEqual(broker.metric("ternmq_bridge_queue_messages"), 3)
        self.await_stopped(broker)
        self.assertEqual(self.ctl(broker, "bridge", "delete", "up"), "deleted the bridge's session and 3 queued messages\n")
        self.assertEqual(ask(broker, "GET", "/sessions")[1]["sessions"], [])
        wait_for(lambda: not self.bridge_metrics(broker), "the metrics to go")

    def test_failures_are_still_counted_after_a_reload(self):
        remote = self.start()
        broker = self.start({"bridges": [define_bridge(free_port())]})
        failures = int(self.await_queueing(broker)["failures"])
        self.reconfigure(broker, [define_bridge(remote.port)])
        bridge = self.await_bridge(broker, "a connection", lambda bridge: bridge["state"] == "connected")
        self.assertGreaterEqual(int(bridge["failures"]), failures)
        self.assertEqual(broker.metric("ternmq_bridge_failures_total"), int(bridge["failures"]))

    def test_skip_unblocks_the_queue(self):
        for blocker in ("close", "stall"):
            with self.subTest(blocker), ScriptedRemote() as remote:
                broker = self.start({"bridges": [define_bridge(remote.port)]})
                self.await_queueing(broker)
                self.publish(broker, blocker, "next")
                wait_for(lambda: remote.seen, "the first message")
                self.assertEqual(self.ctl(broker, "bridge", "skip", "up"), f"skipped out/{blocker} (QoS 1, 5 bytes)\n")
                self.await_bridge(broker, "an empty queue", lambda bridge: bridge["queue"]["messages"] == 0)
                self.assertEqual(remote.seen[-1], "edge/next")
                self.assertIn(f"out/{blocker}", broker.await_lines("an administrator discarded")[0])
                wait_for(lambda: broker.metric("ternmq_queued_messages") == 0, "the store's own count")

    def test_skip_is_refused_while_the_bridge_makes_progress(self):
        with ScriptedRemote() as remote:
            broker = self.start({"bridges": [define_bridge(remote.port)]})
            self.await_queueing(broker)
            self.publish(broker, *["slow"] * 300)
            self.assertIn("is making progress", self.ctl(broker, "bridge", "skip", "up", code=1))
            self.assertEqual(broker.metric("ternmq_bridge_connects_total"), 1)

    def test_skip_reads_a_message_from_disk_and_survives_a_crash(self):
        broker = self.start({"bridges": [define_bridge(free_port())]})
        self.await_queueing(broker)
        self.publish(broker, "a", "b")
        broker.stop()
        broker.start_again().await_ready()
        self.assertEqual(json.loads(self.ctl(broker, "bridge", "skip", "up", "--output", "json")),
                         {"skipped": {"topic": "out/a", "qos": 1, "payload_bytes": 5}})
        broker.kill()
        broker.start_again().await_ready()
        self.assertEqual(self.await_queueing(broker)["first_message"]["topic"], "out/b")

    def test_a_read_token_sees_no_secret_and_changes_nothing(self):
        files = {"tokens": "r" * 32 + " read r\n", "token": "r" * 32, "password": "secret-password\n"}
        for name, text in files.items():
            with open(os.path.join(self.folder, name), "w", encoding="ascii") as file:
                file.write(text)
        port = free_port()
        definition = define_bridge(0, addresses=[f"ws://127.0.0.1:{port}/mqtt?key=secret-query"], user_name="u",
                                   password_file=os.path.join(self.folder, "password"))
        broker = self.start({"bridges": [definition], "admin.token_file": os.path.join(self.folder, "tokens")})
        wait_for(lambda: broker.metric("ternmq_bridge_failures_total"), "an attempt")
        token = ("--token-file", os.path.join(self.folder, "token"))
        for command in (("list",), ("show", "up")):
            shown = self.ctl(broker, *token, "--output", "json", "bridge", *command)
            self.assertIn(f'"ws://127.0.0.1:{port}/mqtt"', shown)
            self.assertNotIn("secret", shown)
        for command in ("skip", "delete"):
            self.assertIn("write role", self.ctl(broker, *token, "bridge", command, "up", code=1))

    def test_the_remote_brokers_words_do_not_control_the_terminal(self):
        with ScriptedRemote(b"\0\x87" + properties({"reason_string": "go\x1b[2J\x9b\naway"})) as remote:
            broker = self.start({"bridges": [define_bridge(remote.port)]})
            error = self.await_queueing(broker)["last_error"]
            self.assertIn("away", error)
            self.assertTrue(error.isprintable(), error)


class Restore(BridgeTest):
    NAMES = [str(number) for number in range(60)]
    SMALL_QUEUES = {"mqtt.max_queued_messages": 10, "mqtt.max_session_expiry": "1h"}

    def make_backup(self):
        """Large enough for several requests."""
        source = self.start({"bridges": [define_bridge(free_port(), state={"topic": "state", "remote": False})]})
        self.await_queueing(source)
        self.publish(source, *self.NAMES, payload=b"x" * 50_000)
        file = os.path.join(self.folder, "backup")
        self.assertIn("1 session with 60 queued messages, 1 retained message, 0 wills", self.ctl(source, "backup", file))
        source.stop()
        return file

    def assert_delivered(self, remote):
        wait_for(lambda: "edge/59" in remote.seen, "the last message", 20)
        self.assertEqual(list(dict.fromkeys(remote.seen)), [f"edge/{name}" for name in self.NAMES])

    def test_before_the_bridge_is_configured(self):
        file, broker = self.make_backup(), self.start(self.SMALL_QUEUES)
        self.ctl(broker, "restore", file)
        self.assertIn("use --replace", self.ctl(broker, "restore", file, code=1))
        self.ctl(broker, "restore", file, "--replace")
        self.assertRegex(self.ctl(broker, "bridge", "list"), r"\nup +unconfigured +60 ")
        session = ask(broker, "GET", "/sessions")[1]["sessions"][0]
        self.assertEqual((session["session_expiry_s"], session.get("expires_in_s")), (NEVER, None))
        with ScriptedRemote() as remote:
            self.reconfigure(broker, [define_bridge(remote.port)])
            self.assert_delivered(remote)

    def test_into_a_cluster_that_runs_the_bridge(self):
        file = self.make_backup()
        with ScriptedRemote() as remote:
            definition = define_bridge(remote.port, state={"topic": "state", "remote": False})
            with Cluster(3, {**self.SMALL_QUEUES, "bridges": [definition]}) as nodes:
                self.await_bridge(nodes[0], "a connection", lambda bridge: bridge["state"] == "connected")
                self.assertIn("60 queued messages, 0 retained", self.ctl(nodes[1], "restore", file))
                self.assert_delivered(remote)
                self.await_bridge(nodes[2], "a connection", lambda bridge: bridge["state"] == "connected")
                self.assertEqual(ask(nodes[2], "GET", "/export/wills")[1]["wills"], [])

    def test_a_queue_that_is_too_small_and_an_old_format_are_reported(self):
        file = self.make_backup()
        with open(file, encoding="utf-8") as backup:
            lines = "".join(backup.readlines()[1:-1])
        broker = self.start()
        self.assertIn("payload_at works only in a whole backup", self.ctl(broker, "import", "-", stdin=lines, code=1))
        self.ctl(broker, "restore", file, "--replace")
        smaller = self.ctl(broker, "export", "-").replace('"max_messages":1000000', '"max_messages":50')
        self.assertIn("10 messages did not fit", self.ctl(self.start(), "import", "-", stdin=smaller, code=1))

    def test_imports_cannot_pose_as_a_bridge(self):
        broker = self.start({"bridges": [define_bridge(free_port())]})
        self.await_queueing(broker)
        self.publish(broker, "kept")
        limits = {"max_messages": 5, "max_bytes": 5000}
        good = {"client_id": "$bridge/up", "session_expiry_s": NEVER, "bridge": limits}
        for session, status, why in (({**good, "bridge": None}, 409, "a bridge uses it"),
                                     ({**good, "client_id": "up"}, 400, "client_id"),
                                     ({**good, "client_id": "$bridge/"}, 400, "client_id"),
                                     ({**good, "session_expiry_s": 1}, 400, "never expires"),
                                     ({**good, "user_name": "u"}, 400, "user_name"),
                                     ({**good, "bridge": {}}, 400, "max_messages")):
            got, body, _ = ask(broker, "POST", "/import/sessions", {"sessions": [{"session": session}]})
            self.assertEqual(got, status, body)
            self.assertIn(why, body["message"])
        append = {"session": {**good, "client_id": "$bridge/other"}, "goes_on": True}
        appended = ask(broker, "POST", "/import/sessions", {"sessions": [append]})[1]
        self.assertIn("does not exist", appended["sessions"][0]["problem"])
        marker = {"topic": "$bridge/up/resync", "payload": "eA==", "qos": 1}
        for path, body in (("/import/retained", {"messages": [marker]}), ("/publish", marker),
                           ("/import/wills", {"wills": [{"client_id": "c", "message": marker}]})):
            self.assertEqual(ask(broker, "POST", path, body)[0], 400, path)
        self.reconfigure(broker, [])
        self.await_stopped(broker)
        will = {"client_id": "$bridge/up", "message": {"topic": "out/will", "qos": 1}}
        self.assertEqual(ask(broker, "POST", "/import/wills", {"wills": [will]})[0], 200)
        self.assertEqual(self.ctl(broker, "bridge", "skip", "up"), "skipped out/kept (QoS 1, 5 bytes)\n")
        self.assertIn("no undelivered message", self.ctl(broker, "bridge", "skip", "up", code=1))


class ThreeNodes(BridgeTest):
    def test_any_node_operates_the_bridge(self):
        definition = define_bridge(free_port())
        with Cluster(3, {"bridges": [definition], "cluster.store_leaders": 2}) as nodes:
            named = {node.settings["node.name"]: node for node in nodes}
            self.await_queueing(nodes[0])
            self.publish(nodes[0], *"abcde")
            for node, name in zip(nodes, "abc"):
                bridge = self.await_bridge(node, "the first message", lambda bridge: "first_message" in bridge)
                self.assertEqual((bridge["configured_on"], bridge["differs_on"]), (sorted(named), []))
                self.assertEqual(self.ctl(node, "bridge", "skip", "up"), f"skipped out/{name} (QoS 1, 5 bytes)\n")
            for metric, value in (("running", 1), ("queue_messages", 2)):
                wait_for(lambda: list(filter(None, (one.metric(f"ternmq_bridge_{metric}") for one in nodes))) == [value], metric)

            runner = named.pop(self.await_bridge(nodes[0], "a running node", lambda bridge: bridge["node"])["node"])
            (first_name, first), (second_name, second) = named.items()
            self.assertRegex(self.reconfigure(first, [{**definition, "keepalive": "7s"}]), r"7s +waiting\nbridge up is waiting: ")
            wait_for(lambda: "waiting" not in self.reconfigure(second, [definition]), "the running definition")
            self.await_bridge(second, "the difference", lambda bridge: bridge["differs_on"] == [first_name])
            self.assertEqual(first.metric("ternmq_bridge_definition_differs"), 1)

            runner.kill()
            self.await_bridge(first, "a takeover", lambda bridge: bridge["node"] in named)
            wait_for(lambda: not ask(first, "GET", "/bridges")[1]["missing"], "the node to be declared down")
            self.assertRegex(self.ctl(first, "bridge", "list"), r"\nup +\w+ +tern-\d +mqtt://\S+ +2 ")
            self.assertIn(f"still in the configuration of {second_name}", self.reconfigure(first, []))
            self.assertIn(f"configured on {second_name};", self.ctl(first, "bridge", "delete", "up", code=1))
            self.reconfigure(second, [])
            self.await_stopped(first)
            self.assertIn("2 queued messages", self.ctl(first, "bridge", "delete", "up"))
            self.assertEqual(ask(second, "GET", "/bridges")[1], {"bridges": [], "missing": []})

    def test_a_bridge_that_no_node_runs_speaks_of_all_nodes(self):
        with Cluster(2, {"bridges": [define_bridge(free_port())], "cluster.shards": 1}) as nodes:
            self.await_queueing(nodes[0])
            for name in ("tern-0", "tern-1"):
                wait_for(lambda: ask(nodes[0], "POST", f"/cluster/members/{name}/drain", {"force": True})[0] == 200, "a drain")
            self.await_bridge(nodes[0], "the reason", lambda bridge: bridge["last_error"] == "all nodes are drained")
            self.assertRegex(self.ctl(nodes[1], "bridge", "list"), r"\nup +blocked .* all nodes are drained\n")
            self.reconfigure(nodes[0], [])
            self.await_bridge(nodes[0], "the narrower reason",
                              lambda bridge: bridge["last_error"] == "all nodes with this bridge are drained")


if __name__ == "__main__":
    main()
