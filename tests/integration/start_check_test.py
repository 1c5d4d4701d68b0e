"""ternmq --check predicts the start, and the start takes Mosquitto's options and signals."""

import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from harness import SLOWNESS, Program, broker_program, free_port, main, run, ternmq_only
from raw_client import RawClient

OTHER, CONFIGURATION, DATA_DIRECTORY = 1, 2, 3
# Root without capabilities is bound by the permissions of its own files.
UNPRIVILEGED = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.getuid() == 0 else []


@ternmq_only
class StartTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="ternmq-check-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.port = free_port()
        self.write(f"listener {self.port} 127.0.0.1", "allow_anonymous true")

    def write(self, *lines):
        (self.folder / "mosquitto.conf").write_text("\n".join(lines) + "\n")

    def command(self, *arguments):
        return [os.path.abspath(broker_program()), "-c", "mosquitto.conf", "--set", "node.threads=1", "--set",
                "storage.segment_bytes=8MiB", *arguments]

    def finish(self, *arguments, prefix=()):
        done = subprocess.run([*prefix, *self.command(*arguments)], cwd=self.folder, capture_output=True, text=True,
                              timeout=60 * SLOWNESS, check=False)
        return done.returncode, done.stderr

    def start(self, *arguments):
        # Program preloads a library, which sanitizers refuse.
        broker = Program(["env", "-u", "LD_PRELOAD", *self.command(*arguments)], cwd=self.folder)
        self.addCleanup(broker.__exit__)
        broker.wait_error("serving node=", 30)
        return broker

    def stop(self, broker):
        broker.kill(signal.SIGTERM)
        self.assertEqual(broker.wait_exit(), 0)

    def assert_predicts(self, code, message, *arguments, prefix=()):
        """The check and the start both fail with this code."""
        checked, messages = self.finish("--check", *arguments, prefix=prefix)
        self.assertEqual(checked, code, messages)
        self.assertIn(message, messages)
        self.assertEqual(self.finish(*arguments, prefix=prefix)[0], code)


class Check(StartTest):
    def test_it_creates_nothing(self):
        self.write("allow_anonymous true", "listener 0 data/mqtt.sock", f"listener {self.port} lo", "protocol websockets")
        self.assertEqual(self.finish("--check")[0], 0)
        self.assertEqual(os.listdir(self.folder), ["mosquitto.conf"])
        self.stop(self.start())

    def test_addresses_that_cannot_be_bound(self):
        (self.folder / "file").touch()
        foreign = f"192.0.2.1:{self.port}"
        self.assert_predicts(OTHER, f"--set: admin.http: cannot listen on {foreign}", "--set", f"admin.http={foreign}",
                             "--set", f"admin.token_file={self.write_token()}")
        self.assert_predicts(OTHER, f"--set: cluster.listen: cannot listen on {foreign}", "--set", f"cluster.listen={foreign}",
                             "--set", f"cluster.advertise=127.0.0.1:{self.port}", "--set", f"cluster.seeds=127.0.0.1:{self.port}",
                             "--set", "listeners[0].bind=127.0.0.1:0", "--set", "node.data_dir=member")
        for address, message in ((f"{self.port} 192.0.2.1", f"cannot listen on {foreign}"),
                                 ("0 file", "file exists and is not a socket"),
                                 ("0 missing/mqtt.sock", "cannot create missing/mqtt.sock")):
            self.write(f"listener {address}")
            self.assert_predicts(OTHER, f"mosquitto.conf:1 (listener): listeners[0].bind: {message}")

    def write_token(self):
        (self.folder / "token").write_text("token-token-token\n")
        return "token"

    def test_a_low_limit_on_open_files(self):
        self.assert_predicts(OTHER, "the limit of 50 open files", prefix=["sh", "-c", 'ulimit -n 50; exec "$@"', "sh"])

    def test_what_a_running_broker_holds_is_a_warning(self):
        self.write(f"listener {self.port} 127.0.0.1", "listener 0 mqtt.sock", "allow_anonymous true")
        broker = self.start()
        code, messages = self.finish("--check")
        self.assertEqual(code, 0, messages)
        for text in (f"127.0.0.1:{self.port} is in use", "mqtt.sock is in use", f"another ternmq (pid {broker.process.pid})"):
            self.assertIn(text, messages)
        self.stop(broker)
        self.assertNotIn("node.data_dir: ", self.finish("--check")[1])

    def test_data_that_the_start_refuses(self):
        self.stop(self.start("--set", "node.name=one"))
        self.assertEqual(self.finish("--check")[0], 0)
        self.assert_predicts(DATA_DIRECTORY, "belongs to node one", "--set", "node.name=two")
        self.assert_predicts(DATA_DIRECTORY, "created with 16 shards", "--set", "cluster.shards=4")
        self.assert_predicts(DATA_DIRECTORY, "Not a directory", "--set", "node.data_dir=mosquitto.conf/data")
        shutil.rmtree(self.folder / "data/journal")
        self.assert_predicts(DATA_DIRECTORY, "the journal is missing")
        (self.folder / "data/IDENTITY").unlink()
        self.assert_predicts(DATA_DIRECTORY, "IDENTITY: is missing")

    def test_the_data_of_a_cluster_node(self):
        address = f"127.0.0.1:{free_port()}"
        cluster = ["--set", f"cluster.listen={address}", "--set", f"cluster.seeds={address}", "--set", "cluster.shards=1"]
        self.stop(self.start(*cluster))
        self.assertEqual(self.finish("--check", *cluster)[0], 0)
        self.assert_predicts(DATA_DIRECTORY, "belongs to a cluster node")

    def test_data_that_this_user_cannot_use(self):
        if subprocess.run([*UNPRIVILEGED, "true"], check=False).returncode != 0:
            self.skipTest("cannot drop capabilities")
        self.stop(self.start())
        for name in ("data", "data/LOCK", "data/journal"):
            path = self.folder / name
            mode = path.stat().st_mode
            path.chmod(0o500)
            try:
                self.assert_predicts(DATA_DIRECTORY, str(path), prefix=UNPRIVILEGED)
            finally:
                path.chmod(mode)

    def test_an_unreadable_file_is_named_with_the_line_that_names_it(self):
        self.write(f"listener {self.port} 127.0.0.1", f"acl_file {self.folder}")
        self.assert_predicts(CONFIGURATION, f"mosquitto.conf:2 (acl_file): {self.folder}: auth.acl_file: is a directory")

    def test_a_psk_file_of_more_than_4_mib(self):
        (self.folder / "psk").write_text("".join(f"device-{number}:{'ab' * 512}\n" for number in range(4200)))
        self.write(f"listener {self.port} 127.0.0.1", "psk_hint hint", "psk_file psk")
        code, messages = self.finish("--check")
        self.assertEqual(code, 0, messages)

    def test_rules_for_user_names_that_nobody_verifies(self):
        (self.folder / "passwd").touch()
        for rules, line, warns in (("user meter\ntopic write m", "", True), ("pattern write %u", "", True),
                                   ("topic read m\npattern write %c", "", False), ("user meter", "password_file passwd", False)):
            (self.folder / "acl").write_text(rules)
            for mode in ("false", "true"):
                self.write(f"per_listener_settings {mode}", f"listener {self.port} 127.0.0.1", "allow_anonymous true",
                           "acl_file acl", line)
                code, messages = self.finish("--check")
                self.assertEqual((code, "mosquitto.conf:4 (acl_file): " in messages), (0, warns), messages)


class AsMosquitto(StartTest):
    def test_port_and_verbose(self):
        self.write("allow_anonymous true")
        broker = self.start("-v", "-p", str(self.port))
        with RawClient(self.port) as client:
            client.ping()
        broker.wait_error(f"127.0.0.1:{self.port}")
        self.assertRegex(run(self.command("--check", "-v"), cwd=self.folder).decode(), r"level: \"?debug")

    def test_signals_that_scripts_send_do_not_stop_it(self):
        broker = self.start()
        with RawClient(self.port) as client:
            for number in (signal.SIGUSR2, signal.SIGRTMIN, signal.SIGUSR1):
                broker.kill(number)
            broker.wait_error("ignoring SIGUSR1")
            self.assertEqual(client.ping(), [])
        self.stop(broker)


if __name__ == "__main__":
    main()
