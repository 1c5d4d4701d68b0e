"""What somebody who runs the broker meets: configuration and its errors, exit codes, data directory,
health, logs and a clean stop."""

import collections
import json
import math
import os
import pwd
import re
import signal
import socket
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

from harness import OwnBrokerTest, broker_program, free_port, main, parse_metrics, run, ternmq_only, wait_for
from raw_client import RawClient, connect_packet, publish_packet, unique

GOOD = """node: {{name: test, data_dir: "{data_dir}", threads: 2}}
listeners:
  - {{type: mqtt, bind: "127.0.0.1:{port}"}}
auth: {{allow_anonymous: true}}
admin: {{http: "127.0.0.1:{admin_port}"}}
""".replace("{{", "{").replace("}}", "}")

CONFIGURATION, DATA_DIRECTORY, OTHER = 2, 3, 1


class OperatingTest(OwnBrokerTest):
    def refuses(self, code, *words, **options):
        """The broker ends by itself with `code` and says all of `words`."""
        broker = self.start(ready=False, **options)
        self.assertEqual(broker.wait_exit(), code, broker.log())
        for word in words:
            self.assertIn(word, broker.log())
        return broker


@ternmq_only
class Configuration(OperatingTest):
    def test_unknown_key_names_file_line_and_nearest_key(self):
        broker = self.refuses(CONFIGURATION, "ternmq.yaml:7", "mqtt.max_inflght", "did you mean mqtt.max_inflight",
                              config_text=GOOD + "mqtt:\n  max_inflght: 3\n")
        self.assertFalse(os.path.exists(broker.data_dir), "a refused configuration touches nothing")

    def test_a_password_in_a_url_is_shown_nowhere(self):
        service = f"127.0.0.1:{free_port()}/login"
        broker = self.start({"auth.http.url": f"http://tern:first-secret@{service}"})
        checked = run([broker_program(), "--config", broker.config_path, "--check"]).decode()
        self.assertIn(f'url: "http://{service}"', checked)
        with open(broker.config_path, "r+", encoding="utf-8") as file:
            text = file.read().replace("first-secret", "other-secret")
            file.seek(0)
            file.write(text)
        status, reloaded = broker.post("/api/v1/config/reload")
        self.assertEqual(status, 200, reloaded)
        self.assertIn("auth.http.url", broker.await_lines("changed setting requires a restart")[0])
        effective = broker.get("/api/v1/config")[1]
        self.assertIn(service, effective)
        refused = self.refuses(CONFIGURATION, "auth.http.url", settings={"auth.http.url": f"ftp://tern:a-secret@{service}"})
        for shown in (checked, reloaded, effective, broker.log(), refused.log()):
            self.assertNotIn("-secret", shown)

    def test_a_token_in_a_bridge_address_stays_out_of_the_log_and_the_api(self):
        address = f"ws://127.0.0.1:{free_port()}/mqtt"
        broker = self.start({"bridges": [{"name": "b", "addresses": [f"{address}?token=first-secret"],
                                          "topics": [{"filter": "a"}]}]})
        with open(broker.config_path, "r+", encoding="utf-8") as file:
            text = file.read().replace("first-secret", "other-secret")
            file.seek(0)
            file.write(text)
        status, reloaded = broker.post("/api/v1/config/reload")
        self.assertEqual(status, 200, reloaded)
        broker.await_lines("bridge connection failed")

        def read_bridge():
            """The reload restarts the bridge, which shows no address until it has tried one."""
            answer = broker.get("/api/v1/bridges/b")[1]
            self.assertNotIn("-secret", answer)
            return answer if address in answer else None

        bridge = wait_for(read_bridge, "the bridge to show its address")
        for shown in (reloaded, broker.get("/api/v1/config")[1], bridge, broker.log()):
            self.assertIn(address, shown)
            self.assertNotIn("-secret", shown)

    def test_all_errors_are_said_at_once(self):
        self.refuses(CONFIGURATION, "mqtt.max_inflight", "mqtt.queue_full", "mqtt.max_packet_size", "log.format",
                     config_text=GOOD + "mqtt: {max_inflight: many, queue_full: sometimes, max_packet_size: 1GiB}\n"
                                        "log: {format: xml}\n")

    def test_wrong_types_name_the_key_and_what_is_expected(self):
        for line, key in (("mqtt: {max_inflight: many}", "mqtt.max_inflight"),
                          ("mqtt: {max_inflight: -1}", "mqtt.max_inflight"),
                          ("mqtt: {max_inflight: 70000}", "mqtt.max_inflight"),
                          ("mqtt: {max_inflight: [1]}", "mqtt.max_inflight"),
                          ("mqtt: {retain_available: perhaps}", "mqtt.retain_available"),
                          ("mqtt: {max_session_expiry: 7 moons}", "mqtt.max_session_expiry"),
                          ("mqtt: {shared_subscriptions: {strategy: fair}}", "mqtt.shared_subscriptions.strategy"),
                          ("mqtt: 5", "mqtt")):
            with self.subTest(line=line):
                self.refuses(CONFIGURATION, key, "expected", config_text=GOOD + line + "\n")

    def test_text_that_is_no_yaml_names_the_line(self):
        self.refuses(CONFIGURATION, "ternmq.yaml:8", config_text=GOOD + "mqtt:\n  max_inflight: 3\n bad: [\n")

    def test_missing_file_is_named(self):
        out = subprocess.run([broker_program(), "--config", "/nonexistent/ternmq.yaml"], capture_output=True, text=True,
                             timeout=20, check=False)
        self.assertEqual(out.returncode, CONFIGURATION)
        self.assertIn("/nonexistent/ternmq.yaml", out.stderr)

    def test_too_many_workers_are_refused(self):
        self.refuses(CONFIGURATION, "node.workers", "256", config_text=GOOD + "node.workers: 257\n")

    def test_command_line_that_makes_no_sense(self):
        for arguments in (["--nonsense"], ["--set"], ["--set", "mqtt.max_inflight"], ["--set", "mqtt.max_inflght=3"],
                          ["--set", "mqtt.max_inflight=many"], ["extra"]):
            with self.subTest(arguments=arguments):
                out = subprocess.run([broker_program(), *arguments], capture_output=True, text=True, timeout=20, check=False)
                self.assertEqual(out.returncode, CONFIGURATION, out.stderr)
                self.assertTrue(out.stderr.strip())

    def test_check_of_a_good_configuration_ends_with_0_and_starts_nothing(self):
        broker = self.start(ready=False, args=["--check"])
        self.assertEqual(broker.wait_exit(), 0, broker.log())
        self.assertFalse(os.path.exists(broker.data_dir))

    def test_check_of_a_bad_configuration_ends_with_2(self):
        self.refuses(CONFIGURATION, "ternmq.yaml:7", "mqtt.max_inflght", args=["--check"],
                     config_text=GOOD + "mqtt:\n  max_inflght: 3\n")

    def test_version_and_help(self):
        self.assertRegex(run([broker_program(), "--version"]).decode(), r"^ternmq \d+\.\d+\.\d+")
        self.assertIn("--config", run([broker_program(), "--help"]).decode())

    def test_environment_overrides_the_file_and_the_command_line_the_environment(self):
        broker = self.start({"mqtt.receive_maximum": 10}, env={"TERNMQ_MQTT__RECEIVE_MAXIMUM": "20"})
        with RawClient(broker.port) as client:
            self.assertEqual(client.connack.properties["receive_maximum"], 20)
        broker.stop()
        broker = self.start({"mqtt.receive_maximum": 10}, env={"TERNMQ_MQTT__RECEIVE_MAXIMUM": "20"},
                            args=["--set", "mqtt.receive_maximum=30"])
        with RawClient(broker.port) as client:
            self.assertEqual(client.connack.properties["receive_maximum"], 30)
        broker.stop()

    def test_unknown_variable_of_the_environment_is_refused(self):
        self.refuses(CONFIGURATION, "TERNMQ_MQTT__MAX_INFLGHT", "TERNMQ_MQTT__MAX_INFLIGHT", env={"TERNMQ_MQTT__MAX_INFLGHT": "3"})

    def test_file_that_does_not_allow_it_admits_no_anonymous_client(self):
        broker = self.start(config_text=GOOD.replace("auth: {allow_anonymous: true}\n", ""))
        for version, reason in ((4, 5), (5, 0x87)):
            with RawClient(broker.port, version, connect=False) as client:
                client.send(connect_packet("anonymous", version))
                self.assertEqual(client.receive().reason, reason)
                client.expect_closed()
        broker.stop()


@ternmq_only
class WithoutConfiguration(OperatingTest):
    def test_defaults_serve_anonymous_clients_of_this_machine(self):
        """No file: only ports and data directory are moved, so that the test disturbs nobody."""
        port, admin = free_port(), free_port()
        broker = self.start(ready=False, config_text="")
        broker.kill()
        broker.log_path += ".defaults"
        with open(broker.log_path, "wb") as log:
            broker.process = subprocess.Popen(
                [broker.program, "--set", f"listeners[0].bind=127.0.0.1:{port}", "--set", f"admin.http=127.0.0.1:{admin}"],
                cwd=broker.folder, stdout=log, stderr=log, start_new_session=True)
        broker.port, broker.admin_port = port, admin

        def ready():
            try:
                return broker.get("/readyz")[0] == 200
            except OSError:
                return False

        wait_for(ready, "the broker to be ready")
        with RawClient(port, 4) as client:
            self.assertEqual(client.ping(), [])
        self.assertTrue(os.path.isdir(os.path.join(broker.folder, "data")))
        broker.stop()


@ternmq_only
class StartErrors(OperatingTest):
    def test_used_port_says_which_listener(self):
        with socket.socket() as taken:
            taken.bind(("127.0.0.1", 0))
            taken.listen()
            port = taken.getsockname()[1]
            broker = self.start(ready=False, config_text=GOOD.replace("{port}", str(port)))
            self.assertEqual(broker.wait_exit(), OTHER, broker.log())
            self.assertIn(f"127.0.0.1:{port}", broker.log())
            self.assertIn("listener", broker.log())
            self.assertIn("in use", broker.log())

    def test_used_admin_port_is_named(self):
        with socket.socket() as taken:
            taken.bind(("127.0.0.1", 0))
            taken.listen()
            port = taken.getsockname()[1]
            broker = self.start(ready=False, config_text=GOOD.replace("{admin_port}", str(port)))
            self.assertEqual(broker.wait_exit(), OTHER, broker.log())
            self.assertIn("admin.http", broker.log())
            self.assertIn(str(port), broker.log())

    def test_address_that_is_not_ours(self):
        broker = self.start(ready=False, config_text=GOOD.replace("127.0.0.1:{port}", "192.0.2.1:{port}"))
        self.assertEqual(broker.wait_exit(), OTHER, broker.log())
        self.assertIn("192.0.2.1", broker.log())

    def test_file_where_the_data_directory_should_be(self):
        folder = self.start(ready=False, args=["--check"])
        folder.wait_exit()
        path = os.path.join(folder.folder, "in-the-way")
        with open(path, "w", encoding="ascii") as file:
            file.write("not a directory")
        for data_dir in (path, os.path.join(path, "below")):
            self.refuses(DATA_DIRECTORY, data_dir, data_dir=data_dir)

    @unittest.skipUnless(os.getuid() == 0, "needs root, to run as somebody who may not write")
    def test_unwritable_data_directory_says_so(self):
        broker = self.start(ready=False, args=["--check"])
        broker.wait_exit()
        os.mkdir(broker.data_dir, 0o755)
        os.chmod(broker.folder, 0o755)
        nobody = pwd.getpwnam("nobody")

        def become_nobody():
            os.chmod(".", 0o755)  # the folder with the configuration
            os.setgroups([])
            os.setgid(nobody.pw_gid)
            os.setuid(nobody.pw_uid)

        refused = self.start(ready=False, data_dir=broker.data_dir, preexec=become_nobody, program=self.for_all())
        code = refused.wait_exit()
        self.assertEqual(code, DATA_DIRECTORY, refused.log())
        self.assertIn(broker.data_dir, refused.log())
        self.assertRegex(refused.log(), "(?i)writ|permission")

    def for_all(self):
        """A copy of the program that everybody may run, whatever the build folder's mode."""
        folder = tempfile.mkdtemp(prefix="ternmq-test-")
        self.addCleanup(shutil.rmtree, folder, True)
        os.chmod(folder, 0o755)
        path = os.path.join(folder, "ternmq")
        shutil.copy(broker_program(), path)
        os.chmod(path, 0o755)
        return path

    def test_second_instance_on_one_data_directory_is_refused(self):
        first = self.start()
        second = self.refuses(DATA_DIRECTORY, first.data_dir, str(first.process.pid), data_dir=first.data_dir)
        self.assertIsNotNone(second)
        with RawClient(first.port) as client:
            self.assertEqual(client.ping(), [], "the first one notices nothing")
        first.stop()
        third = self.start(data_dir=first.data_dir)
        third.stop()

    def test_data_directory_of_a_killed_instance_is_taken_over(self):
        first = self.start()
        first.kill()
        second = self.start(data_dir=first.data_dir)
        second.stop()

    def test_data_directory_is_for_its_owner_alone(self):
        broker = self.start()
        self.assertEqual(os.stat(broker.data_dir).st_mode & 0o777, 0o700)
        for name in os.listdir(broker.data_dir):
            self.assertEqual(os.stat(os.path.join(broker.data_dir, name)).st_mode & 0o077, 0, name)
        broker.stop()


@ternmq_only
class Stopping(OperatingTest):
    def test_sigterm_tells_every_client_and_ends_with_0_in_time(self):
        broker = self.start()
        fives = [RawClient(broker.port, 5) for _ in range(50)]
        olds = [RawClient(broker.port, 4) for _ in range(50)]
        half = RawClient(broker.port, connect=False)
        half.send(connect_packet("half", 5)[:5])
        took = broker.stop()
        self.assertLess(took, 5)
        for client in fives:
            client.expect_closed(0x8B)
        for client in [*olds, half]:
            self.assertIsNone(client.expect_closed())

    def test_a_disconnect_that_crosses_the_stop_takes_the_will_back_G6(self):
        broker = self.start()
        clients = {name: RawClient(broker.port, version, will={"topic": f"will/{name}", "payload": b"gone", "retain": True})
                   for name, version in (("polite-5", 5), ("polite-4", 4), ("closes", 5), ("stays", 4))}
        broker.process.send_signal(signal.SIGTERM)
        for client in clients.values():
            client.expect_closed()
        clients["polite-5"].disconnect()
        clients["polite-4"].disconnect()
        clients["closes"].close()
        self.assertEqual(broker.wait_exit(5), 0)
        with RawClient(broker.start_again().await_ready().port) as watcher:
            watcher.subscribe("will/#")
            self.assertCountEqual([will.topic for will in watcher.drain()], ["will/closes", "will/stays"])

    def test_sigint_is_the_same(self):
        broker = self.start()
        client = RawClient(broker.port, 5)
        broker.process.send_signal(signal.SIGINT)
        self.assertEqual(broker.wait_exit(5), 0)
        client.expect_closed(0x8B)

    def test_client_that_does_not_read_cannot_hold_up_the_stop(self):
        broker = self.start()
        stuck, publisher = RawClient(broker.port, 4, receive_buffer=4096), RawClient(broker.port, 4)
        stuck.subscribe("stop/#")
        for _ in range(1000):
            publisher.publish("stop/topic", b"x" * 10_000)
        publisher.ping()
        self.assertLess(broker.stop(), 5)

    def test_stop_under_load(self):
        broker = self.start()
        clients = [RawClient(broker.port, 5) for _ in range(10)]
        for client in clients:
            client.subscribe("load/#", qos=1)
        for client in clients:
            client.send(publish_packet("load/topic", b"x" * 1000) * 500)
        broker.stop()

    def test_sighup_does_not_end_it(self):
        broker = self.start()
        broker.process.send_signal(signal.SIGHUP)
        with RawClient(broker.port) as client:
            self.assertEqual(client.ping(), [])
        broker.stop()


# What the outside may rely on, of a node by itself: name, type, labels. Metrics of consensus, of the disk
# and of other nodes come with these.
CONTRACT_METRICS = (
    ("ternmq_connections", "gauge", set()),
    ("ternmq_connections_total", "counter", {"listener"}),
    ("ternmq_disconnections_total", "counter", {"reason"}),
    ("ternmq_messages_received_total", "counter", {"qos"}),
    ("ternmq_messages_sent_total", "counter", {"qos"}),
    ("ternmq_messages_dropped_total", "counter", {"reason"}),
    ("ternmq_bytes_received_total", "counter", set()),
    ("ternmq_bytes_sent_total", "counter", set()),
    ("ternmq_sessions", "gauge", {"kind"}),
    ("ternmq_subscriptions", "gauge", set()),
    ("ternmq_retained_messages", "gauge", set()),
    ("ternmq_queued_messages", "gauge", set()),
    ("ternmq_publish_ack_seconds", "histogram", {"path"}),
    ("ternmq_auth_total", "counter", {"provider", "result"}),
    ("ternmq_turn_seconds", "histogram", set()),
    ("ternmq_build_info", "gauge", {"version", "compiler"}),
)

Family = collections.namedtuple("Family", "kind labels")


def families(text):
    """Prometheus text by the names of its families."""
    found = {}
    for line in text.splitlines():
        words = line.split(" ", 3)
        if words[:2] == ["#", "TYPE"]:
            found[words[2]] = Family(words[3], set())
    for name, labels, _ in parse_metrics(text):
        family = found.get(name) or found[re.sub("_(bucket|count|sum)$", "", name)]
        family.labels.update(labels.keys() - {"le"})
    return found


@ternmq_only
class Health(OperatingTest):
    def test_probes_and_unknown_paths(self):
        broker = self.start()
        self.assertEqual(broker.get("/livez")[0], 200)
        self.assertEqual(broker.get("/readyz")[0], 200)
        self.assertIn(broker.get("/nothing")[0], (401, 403, 404))
        broker.stop()

    def test_metrics_of_the_contract_are_there(self):
        broker = self.start()
        with RawClient(broker.port) as client:
            client.subscribe("health/#", qos=1)
            with RawClient(broker.port) as publisher:
                publisher.publish_acked("health/a", b"x")
                publisher.publish_acked("health/r", b"x", retain=True)
                publisher.disconnect()
            for _ in range(2):
                client.expect_publish(b"x")
            wait_for(lambda: broker.metric("ternmq_connections") == 1, "the publisher to be gone")
            shown = families(broker.get("/metrics")[1])
            for name, kind, labels in CONTRACT_METRICS:
                self.assertIn(name, shown)
                self.assertEqual(shown[name].kind, kind, name)
                self.assertEqual(shown[name].labels, labels, name)
            self.assertEqual(broker.metric("ternmq_publish_ack_seconds_count", path="direct"), 1)
            self.assertEqual(broker.metric("ternmq_publish_ack_seconds_count", path="durable"), 1)
            self.assertGreater(broker.metric("ternmq_publish_ack_seconds_sum", path="direct"), 0)
            self.assertEqual(broker.metric("ternmq_connections"), 1)
            self.assertEqual(broker.metric("ternmq_subscriptions"), 1)
            self.assertEqual(broker.metric("ternmq_retained_messages"), 1)
            self.assertEqual(broker.metric("ternmq_messages_received_total", qos="1"), 2)
            self.assertEqual(broker.metric("ternmq_messages_sent_total", qos="1"), 2)
        broker.stop()

    def test_promtool_finds_nothing_wrong_with_the_metrics(self):
        if subprocess.run(["which", "promtool"], capture_output=True, check=False).returncode:
            self.skipTest("promtool is not installed")
        broker = self.start()
        with RawClient(broker.port) as client:
            client.publish_acked("health/a", b"x")
            body = broker.get("/metrics")[1]
        run(["promtool", "check", "metrics"], stdin_bytes=body.encode())
        broker.stop()

    def test_many_scrapes_at_once_leave_clients_alone(self):
        broker = self.start()
        answers = []
        scrapers = [threading.Thread(target=lambda: answers.extend(broker.get("/metrics")[0] for _ in range(25))) for _ in range(8)]
        for scraper in scrapers:
            scraper.start()
        with RawClient(broker.port) as client:
            while any(scraper.is_alive() for scraper in scrapers):
                client.publish_acked("health/busy", b"x")
        self.assertEqual(answers, [200] * 200)
        broker.stop()


@ternmq_only
class Logs(OperatingTest):
    """Each disconnect is one line with client id, peer and reason."""

    def ends(self, broker):
        """Ends connections in different ways; [(client id, peer, word that the reason must have)]."""
        expected = []

        def peer(client):
            return "%s:%d" % client.socket.getsockname()

        polite = RawClient(broker.port, 5, "polite-client")
        expected.append(("polite-client", peer(polite), "."))
        polite.disconnect()
        broken = RawClient(broker.port, 5, "broken-client")
        expected.append(("broken-client", peer(broken), "."))
        broken.close()
        wrong = RawClient(broker.port, 5, "wrong-client")
        expected.append(("wrong-client", peer(wrong), "(?i)malformed|protocol"))
        wrong.send(b"\x00\x00")  # no such packet
        wrong.expect_closed()
        silent = RawClient(broker.port, 5, "silent-client", keepalive=1)
        expected.append(("silent-client", peer(silent), "(?i)keep.?alive"))
        silent.expect_closed(0x8D)
        old = RawClient(broker.port, 5, "taken-client")
        expected.append(("taken-client", peer(old), "(?i)taken"))
        with RawClient(broker.port, 5, "taken-client"):
            old.expect_closed(0x8E)
        return expected

    def test_text_lines_name_client_peer_and_reason(self):
        broker = self.start()
        for client, peer, reason in self.ends(broker):
            def line():
                return [one for one in broker.log().splitlines()
                        if client in one and peer in one and "reason" in one and re.search("(?i)disconnect|closed", one)]

            wait_for(line, f"a line about the end of {client} from {peer}", 5)
            self.assertRegex(line()[0], reason)
        broker.stop()

    def test_json_lines_name_client_peer_and_reason(self):
        broker = self.start({"log.format": "json"})
        for client, peer, reason in self.ends(broker):
            def line():
                lines = [json.loads(one) for one in broker.log().splitlines()]  # every line is JSON
                return [one for one in lines if one.get("client") == client and one.get("peer") == peer and one.get("reason")]

            wait_for(line, f"a line about the end of {client} from {peer}", 5)
            self.assertRegex(line()[0]["reason"], reason)
        broker.stop()

    def test_client_id_cannot_forge_a_line(self):
        for form in ("text", "json"):
            broker = self.start({"log.format": form})
            evil = 'evil"\n2026-01-01T00:00:00.000Z error forged line'
            lines = len(broker.log().splitlines())
            client = RawClient(broker.port, 5, connect=False)
            # A line feed is a control character that the broker may refuse; either way it is written escaped.
            client.send(connect_packet(evil, 5))
            try:
                client.receive()
                client.disconnect()
            except (AssertionError, OSError):
                pass
            with RawClient(broker.port, 5, "after-evil") as after:
                after.disconnect()
            wait_for(lambda: "after-evil" in broker.log(), "the line about the next client", 5)
            self.assertGreater(len(broker.log().splitlines()), lines)
            self.assertFalse([one for one in broker.log().splitlines() if one.startswith("2026-01-01T00:00:00.000Z")])
            broker.stop()

    def test_flood_of_disconnects_is_rate_limited_but_counted(self):
        broker = self.start({"node.threads": 1})
        begin = time.monotonic()
        for _ in range(2000):
            with RawClient(broker.port, 4, connect=False) as client:
                client.send(connect_packet(unique("flood"), 4))
                client.close()
        wait_for(lambda: (broker.metric("ternmq_disconnections_total") or 0) >= 2000, "2000 disconnects to be counted")
        seconds_touched = math.ceil(time.monotonic() - begin) + 1
        with RawClient(broker.port, 5) as client:
            self.assertEqual(client.ping(), [])
        broker.stop()
        for are_connects in (True, False):
            lines = [one for one in broker.log().splitlines() if "flood" in one and ("client connected" in one) == are_connects]
            self.assertLessEqual(len(lines), 200 * seconds_touched)  # for each reactor
            self.assertLess(len(lines), 2000, "no line was held back")


if __name__ == "__main__":
    main()
