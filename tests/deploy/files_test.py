"""The files of deploy/ that are no rules and dashboards, used: every configuration is taken, the nodes of the compose file are
one broker behind HAProxy, `prepare` makes secrets, and the systemd unit lets the broker do all that it does."""

import json
import os
import pathlib
import re
import shutil
import stat
import subprocess
import sys
import tempfile
import time
import unittest

import yaml

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

from harness import Program, broker_program, free_port, main, needs, run, wait_for  # noqa: E402
from loopback_nodes import Node, free_addresses  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.postgresql import Postgresql  # noqa: E402

DEPLOY = HERE.parents[1] / "deploy"
TERNCTL = os.environ.get("TERNCTL", str(HERE.parents[1] / "build/release/bin/ternctl"))
# shutil.which() as a user: not everybody's PATH has sbin.
HAPROXY = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")


class FolderTest(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="ternmq-deploy-")
        self.addCleanup(temporary.cleanup)
        self.folder = pathlib.Path(temporary.name)

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return str(self.folder / name)


def compose_nodes():
    """The variables of each node in compose.yaml, by its name."""
    text = (DEPLOY / "compose/compose.yaml").read_text()
    found = re.findall(r"^  (tern-\d):\n    <<: \*node\n    environment: \{(.*)\}$", text, re.MULTILINE)
    return {name: dict(re.findall(r'(\w+): "?([^",]+)"?', variables)) for name, variables in found}


class Configurations(FolderTest):
    def check(self, source, *replacements, environment=None):
        text = source.read_text()
        for old, new in replacements:
            self.assertIn(old, text)
            text = text.replace(old, new)
        done = subprocess.run([TERNCTL, "config", "check", self.write("ternmq.yaml", text)], capture_output=True, text=True,
                              check=False, env={**os.environ, **(environment or {})})
        self.assertEqual((done.returncode, done.stderr), (0, ""), source)
        return done.stdout

    def passwd(self):
        path = str(self.folder / "passwd")
        run([TERNCTL, "passwd", "--create", path, "alice"], stdin_bytes=b"geheim\n")
        return path

    def test_of_the_image(self):
        # It cannot know who may connect; it says so, and lets nobody in.
        self.assertRegex(self.check(DEPLOY / "container/ternmq.yaml"), r"^warning: no client can connect: ")

    def test_of_systemd(self):
        self.passwd()
        self.assertEqual(self.check(DEPLOY / "systemd/ternmq.yaml"), "the configuration is valid\n")

    @needs("openssl")
    def test_of_systemd_with_what_it_says_about_clusters(self):
        self.passwd()
        Authority(str(self.folder), "nodes-ca").issue("node", "tern-0", san="DNS:tern-0.example.org")
        commented = re.findall(r"^# (?:cluster:|  .*)$|^  # name: .*$", (DEPLOY / "systemd/ternmq.yaml").read_text(), re.MULTILINE)
        self.assertEqual(len(commented), 7)
        self.assertEqual(self.check(DEPLOY / "systemd/ternmq.yaml", *((line, line.replace("# ", "", 1)) for line in commented)),
                         "the configuration is valid\n")

    def test_of_compose(self):
        token = self.write("admin-token", "token-token-token\n")
        passwd, nodes = self.passwd(), compose_nodes()
        self.assertEqual(list(nodes), ["tern-0", "tern-1", "tern-2"])
        for name, environment in nodes.items():
            self.assertEqual(environment, {"TERNMQ_NODE__NAME": name, "TERNMQ_CLUSTER__ADVERTISE": f"{name}:7883"})
            said = self.check(DEPLOY / "compose/ternmq.yaml", ("/run/secrets/passwd", passwd),
                              ("/run/secrets/admin-token", token), ("/run/secrets/postgres-writer", token),
                              environment=environment)
            self.assertRegex(said, r"^warning: cluster\.tls is not set: anyone who can reach .*\nthe configuration is valid\n$")

    @needs("promtool")
    def test_of_prometheus(self):
        for source in ("prometheus/prometheus.yml", "compose/prometheus.yml"):
            shutil.copy(DEPLOY / source, self.folder / "prometheus.yml")
            for rules in (DEPLOY / "prometheus").glob("*.rules.yml"):
                shutil.copy(rules, self.folder)
            run(["promtool", "check", "config", str(self.folder / "prometheus.yml")])

    def test_compose_names_files_that_are_there(self):
        text = (DEPLOY / "compose/compose.yaml").read_text()
        files = re.findall(r"^ +- (\.\.?/[^:\s]+):", text, re.MULTILINE)
        self.assertGreater(len(files), 4)
        for name in [*files, "../../deploy/container/Dockerfile"]:
            self.assertTrue((DEPLOY / "compose" / name).exists(), name)

    @needs("docker-compose")
    def test_compose_is_understood(self):
        home = self.folder / "deploy"
        shutil.copytree(DEPLOY, home)
        for name in ("admin-token", "passwd", "grafana", "postgres-admin", "postgres-writer", "postgres-reader"):
            (home / "compose/secrets").mkdir(exist_ok=True)
            (home / "compose/secrets" / name).write_text("x\n")
        # Debian's docker-compose is version 1, which knows all of the file but its name.
        path = home / "compose/compose.yaml"
        path.write_text(re.sub(r"^name: .*$", "", path.read_text(), flags=re.MULTILINE))
        run(["docker-compose", "-f", str(path), "config"])


class Prepare(FolderTest):
    def prepare(self, *arguments, password=b"geheim\n", expect=0):
        return run([str(self.folder / "prepare"), *arguments], stdin_bytes=password, env={"TERNCTL": TERNCTL}, expect=expect)

    def setUp(self):
        super().setUp()
        shutil.copy(DEPLOY / "compose/prepare", self.folder)
        self.secrets = self.folder / "secrets"

    def test_secrets_are_made_once_and_differ(self):
        self.prepare("alice")
        token, grafana = (self.secrets / "admin-token").read_text(), (self.secrets / "grafana").read_text()
        for secret in (token, grafana):
            self.assertRegex(secret, r"^[\w-]{32}\n$")
        self.assertNotEqual(token, grafana)
        self.assertEqual(stat.S_IMODE(self.secrets.stat().st_mode), 0o700)
        self.prepare("bob")
        self.assertEqual((self.secrets / "admin-token").read_text(), token)
        self.assertEqual([line.partition(":")[0] for line in (self.secrets / "passwd").read_text().splitlines()], ["alice", "bob"])

    def test_it_says_how_it_is_used(self):
        self.prepare(expect=2)


@unittest.skipIf(HAPROXY is None, "not installed: haproxy")
@needs("mosquitto_sub", "mosquitto_pub")
class Compose(FolderTest):
    """The nodes and the balancer of the compose file without containers."""

    def setUp(self):
        super().setUp()
        names = compose_nodes()
        self.hosts = dict(zip(names, free_addresses(len(names))))
        run([shutil.copy(DEPLOY / "compose/prepare", self.folder), "alice"], stdin_bytes=b"geheim\n", env={"TERNCTL": TERNCTL})
        self.secrets = self.folder / "secrets"
        self.database = self.enterContext(Postgresql())
        config = (DEPLOY / "compose/ternmq.yaml").read_text()
        places = {"/run/secrets": self.secrets, "172.30.83.0/24": "127.0.0.0/8",
                  "postgres:5432": f"127.0.0.1:{self.database.port}"}
        self.nodes = [Node(name, self.folder, config, variables, self.hosts, places) for name, variables in names.items()]
        for node in self.nodes:
            self.addCleanup(node.kill)
            node.start()

    def balancer(self, port):
        text = (DEPLOY / "proxy/haproxy.cfg").read_text()
        for name, address in self.hosts.items():
            self.assertIn(f" {name}:1883 check", text)
            text = text.replace(f" {name}:1883 check", f" {address}:1883 check")
        for old, new in (("bind 0.0.0.0:1883", f"bind 127.0.0.1:{port}"), ("maxconn 100000", "maxconn 1000")):
            self.assertIn(old, text)
            text = text.replace(old, new)
        config = self.write("haproxy.cfg", text)
        run([HAPROXY, "-c", "-q", "-f", config])
        return Program([HAPROXY, "-db", "-f", config])

    def test_the_panel_shows_readings_from_before_the_database_was_set_up(self):
        def read(name):
            return (DEPLOY / "compose/readings" / name).read_text().replace("/run/secrets", str(self.secrets))

        compose = yaml.safe_load((DEPLOY / "compose/compose.yaml").read_text())
        self.assertCountEqual(compose["secrets"], os.listdir(self.secrets))
        for node in self.nodes:
            wait_for(node.answers, f"{node.name} to be ready", 40)
        port = free_port()
        publish = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(port), "-u", "alice", "-P", "geheim", "-q", "1",
                   "-m", '{"temp": 21.5}']
        with self.balancer(port):
            wait_for(lambda: subprocess.call([*publish, "-t", "a"], stderr=subprocess.DEVNULL) == 0, "HAProxy", 20)
            for name in self.hosts:
                run([*publish, "-t", f"sensors/{name}/climate"])
        self.database.query(read("schema.sql"))

        (source,) = yaml.safe_load(read("datasource.yaml"))["datasources"]
        (panel,) = json.loads(read("dashboard.json"))["panels"]
        self.assertEqual(panel["datasource"]["uid"], source["uid"])
        password = pathlib.Path(re.fullmatch(r"\$__file\{(.*)\}", source["secureJsonData"]["password"])[1]).read_text().strip()
        url = f"postgresql://{source['user']}:{password}@127.0.0.1:{self.database.port}/{source['jsonData']['database']}"
        psql = [self.database.psql[0], "-XAt", url, "-c"]
        sql = panel["targets"][0]["rawSql"].replace("$__timeFilter(time)", "time > now() - interval '15 min'")
        sql = sql.replace("$__timeGroupAlias(time, $__interval)", 'floor(extract(epoch from time)) AS "time"')
        wait_for(lambda: len(run([*psql, sql]).split()) >= 3, "the rows", 60, 0.1)
        self.assertCountEqual([row.split("|")[1:] for row in run([*psql, sql]).decode().split()],
                              [[name, "21.5"] for name in self.hosts])
        run([*psql, "DELETE FROM readings"], expect=1)

    def test_clients_of_a_dead_node_find_everything_on_another(self):
        port = free_port()
        client = ["-h", "127.0.0.1", "-p", str(port), "-u", "alice", "-P", "geheim", "-q", "1"]

        def publishes(text):
            return subprocess.run(["mosquitto_pub", *client, "-t", "a", "-r", "-m", text], capture_output=True, check=False).returncode == 0

        def retained():
            done = subprocess.run(["mosquitto_sub", *client, "-t", "a", "-C", "1", "-W", "5"], capture_output=True, check=False)
            return done.stdout

        with self.balancer(port):
            for node in self.nodes:
                wait_for(node.answers, f"{node.name} to be ready", 40)
            wait_for(lambda: publishes("before"), "a client to come through HAProxy", 20)
            for dead in self.nodes[:2]:
                dead.kill()
                # Clients that come while HAProxy has not yet marked the node down may be refused, but must not hang.
                early = []
                for _ in range(10):
                    early.append(subprocess.Popen(["mosquitto_pub", *client, "-t", "b", "-n"], stderr=subprocess.DEVNULL))
                    self.addCleanup(early[-1].kill)
                    time.sleep(0.2)
                wait_for(lambda early=early: None not in [each.poll() for each in early], "the early clients to end", 40)
                wait_for(lambda dead=dead: publishes(f"without {dead.name}"), "a client to come through to another node", 20)
                # More often than there are nodes: whoever is asked has it.
                self.assertEqual({retained() for _ in range(4)}, {f"without {dead.name}\n".encode()})
                dead.start()
                wait_for(dead.answers, f"{dead.name} to be back", 40)


@needs("systemd-analyze")
class Systemd(FolderTest):
    def unit(self):
        """The unit with the programs that were built in the place of those in /usr/bin."""
        text = (DEPLOY / "systemd/ternmq.service").read_text()
        self.assertIn("/usr/bin/ternmq ", text)
        return self.write("ternmq.service", text.replace("/usr/bin/ternmq ", os.path.abspath(broker_program()) + " "))

    def test_systemd_understands_it(self):
        done = subprocess.run(["systemd-analyze", "verify", "--man=no", self.unit()], capture_output=True, text=True, check=False)
        ours = [line for line in (done.stdout + done.stderr).splitlines() if "ternmq.service" in line]
        self.assertEqual(ours, [], done.stderr)  # other units of this machine are not our concern

    def test_it_exposes_little(self):
        done = subprocess.run(["systemd-analyze", "security", "--offline=yes", "--no-pager", "--threshold=20", self.unit()],
                              capture_output=True, text=True, check=False)
        if "unrecognized option" in done.stderr or "Unknown" in done.stderr:
            self.skipTest(f"this systemd-analyze looks at no files: {done.stderr.strip()}")
        self.assertEqual(done.returncode, 0, done.stdout[-1500:] + done.stderr)

    def allowed_calls(self):
        """The system calls that SystemCallFilter= of the unit leaves."""
        known = {}
        current = None
        for line in run(["systemd-analyze", "syscall-filter"]).decode().splitlines():
            if line.startswith("@"):
                current = known.setdefault(line.strip(), [])
            elif current is not None and line.startswith("    ") and not line.strip().startswith("#"):
                current.append(line.strip())

        def calls(name):
            return {call for one in known[name] for call in calls(one)} if name.startswith("@") else {name}

        allowed = set()
        for line in re.findall(r"^SystemCallFilter=(.*)$", (DEPLOY / "systemd/ternmq.service").read_text(), re.MULTILINE):
            for name in line.lstrip("~").split():
                allowed = allowed - calls(name) if line.startswith("~") else allowed | calls(name)
        return allowed

    @needs("strace", "mosquitto_pub")
    @unittest.skipIf("asan" in broker_program() or "tsan" in broker_program(), "a sanitizer makes calls of its own")
    def test_the_broker_makes_no_call_that_the_unit_forbids(self):
        allowed = self.allowed_calls()
        self.assertIn("epoll_wait", allowed)
        self.assertIn("sched_setscheduler", allowed)  # only called under load
        self.assertNotIn("reboot", allowed)
        trace, port, seeds = str(self.folder / "trace"), free_port(), [f"127.0.0.1:{free_port()}" for _ in range(2)]
        commands = []
        for i, bind in enumerate((port, 0)):
            config = self.write(f"{i}.yaml", f'node: {{name: tern-{i}, data_dir: data-{i}}}\nauth: {{allow_anonymous: true}}\n'
                                             f'listeners: [{{type: mqtt, bind: "127.0.0.1:{bind}"}}]\nadmin: {{http: "127.0.0.1:0"}}\n'
                                             f'cluster: {{listen: "{seeds[i]}", expect: 2, seeds: {json.dumps(seeds)}}}\n')
            commands.append([broker_program(), "--config", config])
        with Program(["strace", "-f", "-qq", "-o", trace, *commands[0]]) as broker, Program(commands[1]):
            try:
                broker.wait_error("serving", 60)
            except AssertionError:
                if b"ptrace" in bytes(broker.errors):
                    self.skipTest(f"strace may not trace here: {bytes(broker.errors)[-200:]!r}")
                raise
            for _ in range(3):
                run(["mosquitto_pub", "-h", "127.0.0.1", "-p", str(port), "-q", "2", "-t", "a", "-m", "b", "-r"])
            broker.kill(15)
            broker.wait_exit()
        made = set(re.findall(r"^\d+\s+(?:<\.\.\. )?(\w+)(?:\(| resumed)", pathlib.Path(trace).read_text(errors="replace"), re.MULTILINE))
        self.assertIn("accept4", made)
        # The call that starts the program is systemd's own.
        self.assertEqual(made - allowed, set())


if __name__ == "__main__":
    main()
