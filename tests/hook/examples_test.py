"""The plugins in deploy/plugins against the real broker, and the commands of deploy/docs/plugins.md as typed.

In the manual's commands, npm is a stand-in: the scratch machine has no network, so the packages of the lock file are installed
beforehand.
"""

import os
import pathlib
import pwd
import shutil
import signal
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP / "tests" / folder) for folder in ("integration", "clients", "deploy")]

import commands_test  # noqa: E402
from grpc_test import log_in  # noqa: E402
from harness import BrokerTest, Program, free_port, main, needs, run, wait_for  # noqa: E402
from mqttjs_test import MODULES, installed_modules  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support.hook_service import generate_stubs  # noqa: E402
from vernemq_webhooks_test import try_login  # noqa: E402

PLUGINS = TOP / "deploy/plugins"
POSTGRES = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=pathlib.Path("/missing/initdb")).parent
INITDB = [str(POSTGRES / "initdb"), "--no-sync", "--auth=trust", "--username=test", "--encoding=UTF8", "--no-locale"]
SERVER_OPTIONS = ["-c", "listen_addresses=", "-c", "fsync=off", "-c", "shared_buffers=8MB"]
# PostgreSQL refuses to run as root. Changing the user clears the signal for the parent's death, so it is set again.
UNPRIVILEGED = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=KILL"] if os.getuid() == 0 else []


def install_node_modules():
    return installed_modules(PLUGINS / "fahrenheit", os.path.join(MODULES, "fahrenheit"))


def use_example_configuration(test_class, example, address):
    """The example's own file, with the test's addresses."""
    test_class.options = {
        "config_text": (PLUGINS / example / "ternmq.yaml").read_text() + """
node: {data_dir: "{data_dir}", threads: 1}
storage: {segment_bytes: 32MiB}
admin: {http: "127.0.0.1:{admin_port}"}
listeners: [{type: mqtt, bind: "127.0.0.1:{port}"}]
""", "args": ["--set", f"hooks[0].grpc={address}", "--set", "hooks[0].timeout=25s"]}


class Fahrenheit(BrokerTest):
    @classmethod
    def setUpClass(cls):
        address = f"127.0.0.1:{free_port()}"
        plugin = Program(["node", str(PLUGINS / "fahrenheit/plugin.js"), address], env={"NODE_PATH": install_node_modules()})
        cls.enterClassContext(plugin).wait_line(f"listening on {address}", 30)
        use_example_configuration(cls, "fahrenheit", address)
        super().setUpClass()

    def test_numbers_are_converted_and_anything_else_is_refused(self):
        with RawClient(self.port) as subscriber, RawClient(self.port) as client:
            subscriber.subscribe("sensors/#")
            for payload in (b"warm", b"\xff", b"1e999", b"0x10", b" "):
                self.assertEqual(client.publish_acked("sensors/a/fahrenheit", payload).reason, 0x99, payload)
            for fahrenheit, celsius in (("212", "100.0"), ("-40\n", "-40.0"), ("31.99", "0.0"), ("", "")):
                client.publish_acked("sensors/a/fahrenheit", fahrenheit)
                subscriber.expect_publish(celsius, topic="sensors/a/celsius", properties={})
            properties = {"content_type": "text/plain", "correlation_data": b"\xff", "user_property": [("k", "v")]}
            client.publish_acked("sensors/a/fahrenheit", "50", props=properties)
            subscriber.expect_publish("10.0", properties=properties)


@unittest.skipUnless(POSTGRES.exists(), "not installed: postgresql")
class Postgres(BrokerTest):
    ROWS = [("", "*", "alice", "any", '[{"pattern": "u/%u/%c"}, {"pattern": "%m/m"}]', '[{"pattern": "u/%u/#"}]'),
            ("", "special", "alice", "own", '[{"pattern": "s", "max_qos": 2, "allowed_retain": true}]', "null"),
            ("", "*", "o''hara", "pässword", "[]", "[]"),
            ("tenant", "*", "mounted", "any", '[{"pattern": "#"}]', "[]"),
            ("tenant", "*", "alice", "other", '[{"pattern": "%m/m"}, {"pattern": "u/%u/%c"}]', "[]"),
            ("", "*", "modified", "any", '[{"pattern": "#", "modifiers": {"mountpoint": "other"}}]', "[]"),
            ("", "*", "limited", "any", "[]", '[{"pattern": "#", "max_qos": 0}]')]

    @classmethod
    def setUpClass(cls):
        folder = cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="ternmq-postgres-"))
        generate_stubs(folder)
        if UNPRIVILEGED:
            os.chown(folder, pwd.getpwnam("nobody").pw_uid, -1)
        cls.environment = {"PGHOST": folder, "PGPORT": "5432", "PGUSER": "test", "PGDATABASE": "postgres", "PYTHONPATH": folder}
        run([*UNPRIVILEGED, *INITDB, "data"], 120, cwd=folder)
        cls.start_database()
        inserts = "".join("INSERT INTO vmq_auth_acl VALUES ('{}', '{}', '{}', crypt('{}', gen_salt('bf', 4)), '{}', '{}');"
                          .format(*row) for row in cls.ROWS)
        inserts += """INSERT INTO vmq_auth_acl VALUES ('', '*', 'md5', crypt('any', gen_salt('md5')), '[]', '[]'),
                                                      ('', '*', 'locked', '!', '[]', '[]');"""
        run([str(POSTGRES / "psql"), "-v", "ON_ERROR_STOP=1", "-f", str(PLUGINS / "postgres/schema.sql"), "-f", "-"],
            stdin_bytes=inserts.encode(), env={**cls.environment, "PGCLIENTENCODING": "UTF8"})
        address = f"unix:{folder}/hook.sock"
        cls.plugin = cls.enterClassContext(Program([str(PLUGINS / "postgres/plugin.py"), address], env=cls.environment))
        cls.plugin.wait_line(f"listening on {address}", 30)
        use_example_configuration(cls, "postgres", address)
        cls.tenant_port = free_port()
        cls.options["args"] += ["--set", f"listeners[1].bind=127.0.0.1:{cls.tenant_port}", "--set", "listeners[1].tenant=tenant",
                                "--set", "tenancy.auto_create=true"]
        super().setUpClass()

    @classmethod
    def start_database(cls):
        command = [*UNPRIVILEGED, str(POSTGRES / "postgres"), "-D", "data", "-k", cls.folder, *SERVER_OPTIONS]
        cls.database = cls.enterClassContext(Program(command, env=cls.environment, cwd=cls.folder))
        cls.addClassCleanup(cls.stop_database)
        cls.database.wait_error("ready to accept connections", 60)

    @classmethod
    def stop_database(cls):
        """SIGKILL would leave its shared memory behind."""
        cls.database.process.send_signal(signal.SIGINT)
        cls.database.wait_exit()

    def connect(self, client_id, user, password):
        return self.enterContext(RawClient(self.port, client_id=client_id, username=user, password=password))

    def assert_denied(self, user, password, client_id="c"):
        self.assertIn(log_in(self.broker, user, client_id=client_id, password=password), (0x86, 0x87), (user, password))

    def test_rules_come_from_the_row_with_placeholders(self):
        client = self.connect("c1", "alice", "any")
        self.assertEqual(client.subscribe("u/alice/#", "u/bob/#").reasons, [0, 0x87])
        self.assertEqual([client.publish_acked(topic).reason < 0x80 for topic in ("/m", "u/alice/c2", "s")], [True, False, False])
        client.publish("u/alice/c1", "mine")
        client.expect_publish("mine")
        self.assertEqual(self.connect("#", "alice", "any").publish_acked("u/alice/c1").reason, 0x87)

    def test_the_row_of_a_client_takes_precedence(self):
        client = self.connect("special", "alice", "own")
        self.assertLess(client.publish_acked("s").reason, 0x80)
        self.assertEqual(client.subscribe("#").reasons, [0x87])

    def test_the_row_for_any_client_applies_if_only_its_password_fits(self):
        self.assert_denied("alice", "own", "other")
        client = self.connect("special", "alice", "any")
        self.assertEqual([client.publish_acked(topic).reason < 0x80 for topic in ("u/alice/special", "s")], [True, False])

    def test_the_tenant_of_the_listener_selects_the_mountpoint(self):
        self.assert_denied("alice", "other")
        self.assertEqual(try_login(self.tenant_port, password="any"), 0x86)
        outside = self.connect("c4", "alice", "any")
        outside.subscribe("u/alice/#")
        with RawClient(self.tenant_port, client_id="c4", username="alice", password="other") as inside:
            self.assertEqual([inside.publish_acked(topic).reason < 0x80 for topic in ("tenant/m", "/m", "u/alice/c4")],
                             [True, False, True])
        outside.publish("u/alice/c4", "global")
        outside.expect_publish("global")

    def test_other_crypt_hashes_are_checked_by_the_database(self):
        self.connect("c", "md5", "any")
        for user, password in (("md5", "wrong"), ("md5", b"\xff"), ("locked", "!")):
            self.assert_denied(user, password)

    def test_client_text_is_data(self):
        self.assertEqual(self.connect("x' OR ''='", "o'hara", "pässword").publish_acked("t").reason, 0x87)
        for user, password in (("alice", "wrong"), ("alice", b"any\0"), ("alice", b"\xff"), ("alice", None), (None, None),
                               ("alice' --", "any"), ("%", "any")):
            self.assert_denied(user, password)

    def test_what_cannot_be_enforced_is_denied(self):
        for user in ("mounted", "modified", "limited"):
            self.assert_denied(user, "any")
        self.plugin.wait_error("modifiers in a rule is not supported")

    def test_a_database_that_is_down_is_a_failure(self):
        connected = self.connect("c3", "alice", "any")
        self.stop_database()
        self.assertEqual(log_in(self.broker, "alice", password="any"), 0x88)
        self.broker.await_lines("the database query failed")
        self.assertLess(connected.publish_acked("u/alice/c3").reason, 0x80)
        self.start_database()
        wait_for(lambda: log_in(self.broker, "alice", password="any") == 0, "a login", 20, 0.1)


class Manual(commands_test.PageTest):
    @needs("node", "protoc", str(POSTGRES / "initdb"))
    def test_commands_run_as_typed(self):
        machine = self.boot()
        shutil.copytree(TOP / "proto", machine.root / "src/proto", dirs_exist_ok=True)
        shutil.copytree(install_node_modules(), machine.root / "root/node_modules", symlinks=True)
        machine.add_program("node")
        machine.add_stand_in("npm", '[ "$1" = ci ]; rm -rf node_modules; mv /root/node_modules .')
        as_nobody = " ".join(UNPRIVILEGED[:-1])
        machine.run(f"""rm -rf deploy/plugins/*/{{data,*.log}}; cd /tmp; {as_nobody} {' '.join(INITDB)} db
                        {as_nobody} {POSTGRES}/pg_ctl start -D db -l db.log -o '-k /tmp {' '.join(SERVER_OPTIONS)}'""")
        # A busy machine may miss the default timeout of a hook.
        setup = commands_test.Block("export PGHOST=/tmp PGUSER=test TERNMQ_HOOKS__0__TIMEOUT=25s\n", None)
        blocks = commands_test.read_blocks("deploy/docs/plugins.md")
        self.assertGreaterEqual(sum(block.output is not None for block in blocks), 4)
        output = self.type(machine, setup, *blocks)
        self.assertRegex(output, r"shout +\S+ +failing .* intercept: unreachable")
        self.assertEqual(machine.run("pgrep -x 'ternmq|node|python3|plugin.py' -r R,S,D || true"), "")


if __name__ == "__main__":
    main()
