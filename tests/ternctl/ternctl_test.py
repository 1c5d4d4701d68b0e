"""ternctl as people and scripts use it: what it prints, to the letter, and how it ends."""

import json
import os
import pty
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import BrokerTest, OwnBrokerTest, Program, SLOWNESS, free_port, main, needs, run, wait_for  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support.broker_process import broker_program, die_with_parent  # noqa: E402

TOP = os.path.join(HERE, "../..")
TERNCTL = os.environ.get("TERNCTL", os.path.join(HERE, "../../build/release/bin/ternctl"))


def ternctl(*arguments, stdin="", env=None):
    """(exit code, stdout, stderr)."""
    clean = {key: value for key, value in os.environ.items() if not key.startswith("TERNMQ_")}
    done = subprocess.run([TERNCTL, *arguments], input=stdin, capture_output=True, text=True, env={**clean, **(env or {})},
                          timeout=60 * SLOWNESS, check=False)
    return done.returncode, done.stdout, done.stderr


class Usage(unittest.TestCase):
    def test_version(self):
        code, out, err = ternctl("version")
        self.assertEqual((code, err), (0, ""))
        self.assertRegex(out, r"^ternctl \d+\.\d+\.\d+\n$")
        self.assertEqual(ternctl("--output", "json", "version"), (0, '{"ternctl":"%s"}\n' % out.split()[1], ""))
        self.assertEqual(ternctl("version", "--output", "json")[1], '{"ternctl":"%s"}\n' % out.split()[1])

    def test_what_is_wrong_is_usage(self):
        for arguments in ((), ("nothing",), ("--output", "xml", "version"), ("passwd", "file"), ("config",),
                          ("passwd", "file", "user", "--iterations", "0"), ("passwd", "-c", "-D", "file", "user")):
            code, out, err = ternctl(*arguments)
            self.assertEqual((code, out), (2, ""), arguments)
            self.assertRegex(err, r"^ternctl: .+\nTry ternctl --help\.\n$")

    def test_a_wrong_word_is_answered_with_the_nearest(self):
        for arguments, sentence in (
                (("clinets", "list"), "unknown command clinets; did you mean clients?"),
                (("clients", "lst"), "unknown command lst; did you mean list?"),
                (("clients", "list", "--ouput", "json"), "unknown option --ouput; did you mean --output?"),
                (("sessions", "list", "--limits=3"), "unknown option --limits=3; did you mean --limit?"),
                (("xyzzy",), "unknown command xyzzy")):
            self.assertEqual(ternctl(*arguments), (2, "", f"ternctl: {sentence}\nTry ternctl --help.\n"))
        for arguments in (("clients", "show"), ("clients", "list", "--limit", "many"), ("publish", "t", "--qos", "3"),
                          ("publish", "t", "-m", "a", "-f", "b"), ("trace", "client"), ("clients", "list", "extra")):
            code, out, err = ternctl(*arguments)
            self.assertEqual((code, out), (2, ""), arguments)
            self.assertRegex(err, r"^ternctl: .+\nTry ternctl --help\.\n$")

    def test_output_that_nobody_can_take_is_a_failure(self):
        with open("/dev/full", "w", encoding="ascii") as full:
            self.assertEqual(subprocess.run([TERNCTL, "version"], stdout=full, check=False).returncode, 1)


def next_words(*words):
    """What may follow these words, as completion sees it: (commands, options)."""
    found = ternctl("complete", *words)[1].split()
    return [word for word in found if not word.startswith("--")], {word for word in found if word.startswith("--")}


def all_commands(*words):
    """Every command as the list of its words, with the options that it has beyond those of all."""
    commands, options = next_words(*words)
    if not commands:
        return {" ".join(words): options - next_words()[1]}
    return {path: own for command in commands for path, own in all_commands(*words, command).items()}


class Descriptions(unittest.TestCase):
    """The command line is described in several places; --help and completion are made from the program."""

    @classmethod
    def setUpClass(cls):
        cls.commands = all_commands()

    def test_there_are_commands(self):
        self.assertIn("clients list", self.commands)
        self.assertEqual(self.commands["clients list"],
                         {"--prefix", "--user", "--address", "--node", "--sort", "--limit", "--tenant"})
        self.assertGreaterEqual(len(self.commands), 20)

    def test_help_has_every_command_and_option(self):
        for path, options in self.commands.items():
            code, out, err = ternctl(*path.split(), "--help")
            self.assertEqual((code, err), (0, ""), path)
            for option in options:
                self.assertIn(option, out)
        code, out, _ = ternctl("--help")
        for command in {path.split()[0] for path in self.commands}:
            self.assertRegex(out, rf"\n  {command}(, \w+)? ")

    def test_the_help_command_shows_the_same_without_type_names(self):
        for path in ("", "cluster", *self.commands):
            code, out, err = ternctl("help", *path.split())
            self.assertEqual((code, err), (0, ""), path)
            self.assertNotRegex(out, r"TEXT|UINT|REQUIRED|Excludes:|Needs:|Env:", path)
        self.assertEqual(ternctl("help", "cluster", "leave"), ternctl("cluster", "leave", "--help"))
        self.assertEqual(ternctl("help", "clinets"),
                         (2, "", "ternctl: unknown command clinets; did you mean clients?\nTry ternctl --help.\n"))

    def described(self, text, command_lines):
        """Each command line of the text starts with a command that there is and names only its options."""
        found = {}
        for line in command_lines:
            path = max((path for path in self.commands if (line + " ").startswith(path + " ")), key=len, default=None)
            self.assertIsNotNone(path, f"there is no command {line}")
            found[path] = set(re.findall(r"--[a-z0-9-]+", line))
        self.assertEqual(found.keys(), self.commands.keys())
        general = next_words()[1]
        for path, options in self.commands.items():
            self.assertLessEqual(found[path], options, path)
            for option in options:
                self.assertIn(option, text, f"{option} of {path}")
        for option in general:
            self.assertIn(option, text)

    def test_the_man_page_is_true(self):
        with open(os.path.join(TOP, "tools/ternctl/ternctl.1"), encoding="utf-8") as file:
            page = file.read()
        plain = re.sub(r"\\f[A-Z]", "", page).replace("\\-", "-")
        plain = re.sub(r"^\.[BI]+ ", "", plain, flags=re.MULTILINE)
        body = plain[plain.index(".SH CLIENTS"):plain.index(".SH EXIT STATUS")]
        self.described(plain, re.findall(r"^\.TP\n(.+)$", body, re.MULTILINE))
        if shutil.which("groff"):
            checked = subprocess.run(["groff", "-man", "-ww", "-z"], input=page, capture_output=True, text=True, check=False)
            self.assertEqual((checked.returncode, checked.stderr), (0, ""))

    def test_the_docs_are_true(self):
        with open(os.path.join(TOP, "deploy/docs/ternctl.md"), encoding="utf-8") as file:
            page = file.read()
        self.described(page, re.findall(r"^\| `([a-z].*?)` \|", page, re.MULTILINE))

    def test_bash_completes_commands_options_and_values(self):
        script = """
source <("$TERNCTL" completion bash)
complete_line() {
  COMP_WORDS=("$TERNCTL" "$@"); COMP_CWORD=$#; COMPREPLY=(); _ternctl; echo "${COMPREPLY[*]}"
}
complete_line cli
complete_line clients ""
complete_line clients list --li
complete_line --output json sessions d
complete_line --output ""
complete_line passwd /etc/pass
"""
        done = subprocess.run(["bash", "-c", script], env={**os.environ, "TERNCTL": TERNCTL}, capture_output=True, text=True,
                              check=True, timeout=60 * SLOWNESS)
        lines = done.stdout.splitlines()
        self.assertEqual(lines[0], "clients")
        self.assertLessEqual({"list", "show", "kick"}, set(lines[1].split()))
        self.assertEqual(lines[2:], ["--limit", "delete", "json table", ""])


class Config(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)
        self.file = os.path.join(self.folder.name, "ternmq.yaml")

    def write(self, text):
        with open(self.file, "w", encoding="utf-8") as file:
            file.write(text)

    def test_a_good_one(self):
        self.write("auth: {allow_anonymous: true}\n")
        self.assertEqual(ternctl("config", "check", self.file), (0, "the configuration is valid\n", ""))
        self.assertEqual(ternctl("--output", "json", "config", "check", self.file),
                         (0, '{"ok":true,"problems":[],"warnings":[]}\n', ""))

    def test_a_wrong_key_is_named_with_its_line_and_the_nearest(self):
        self.write("mqtt:\n  max_inflite: 3\nauth: {allow_anonymous: true}\n")
        problem = f"{self.file}:2: mqtt.max_inflite: unknown key; did you mean mqtt.max_inflight?"
        self.assertEqual(ternctl("config", "check", self.file), (1, "", problem + "\n"))
        code, out, err = ternctl("config", "check", self.file, "--output", "json")
        self.assertEqual((code, json.loads(out), err), (1, {"ok": False, "problems": [problem], "warnings": []}, ""))

    def test_what_is_allowed_but_hardly_meant_is_a_warning(self):
        self.write("auth: {allow_anonymous: false}\n")
        code, out, err = ternctl("config", "check", self.file)
        self.assertEqual((code, err), (0, ""))
        self.assertRegex(out, r"^warning: no client can connect: .*\nthe configuration is valid\n$")

    def test_the_files_that_it_names_count(self):
        with open(os.path.join(self.folder.name, "passwd"), "w", encoding="ascii") as file:
            file.write("alice:secret\n")
        self.write("auth: {password_file: passwd}\n")
        code, _, err = ternctl("config", "check", self.file)
        self.assertEqual(code, 1)
        self.assertIn("passwd:1: ", err)

    def test_set_and_the_environment_override_it(self):
        self.write("mqtt: {max_inflight: 3}\n")
        self.assertEqual(ternctl("config", "check", self.file, "--set", "mqtt.max_inflight=0")[0], 1)
        self.assertEqual(ternctl("config", "check", self.file, env={"TERNMQ_MQTT__MAX_INFLIGHT": "0"})[0], 1)
        self.assertEqual(ternctl("config", "check", os.path.join(self.folder.name, "none.yaml"))[0], 1)


class Passwords(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)
        self.file = os.path.join(self.folder.name, "passwd")

    def text(self):
        with open(self.file, encoding="ascii") as file:
            return file.read()

    def test_users_come_change_and_go(self):
        f = self.file
        self.assertEqual(ternctl("passwd", "--create", f, "alice", stdin="one\n"), (0, f"{f}: alice added\n", ""))
        self.assertEqual(os.stat(f).st_mode & 0o777, 0o600)
        self.assertRegex(self.text(), r"^alice:\$7\$10000\$[A-Za-z0-9+/]{16}\$[A-Za-z0-9+/]{86}==\n$")
        first = self.text()
        self.assertEqual(ternctl("passwd", f, "bob", "--iterations", "101", stdin="two"), (0, f"{f}: bob added\n", ""))
        self.assertTrue(self.text().startswith(first + "bob:$7$101$"))
        self.assertEqual(ternctl("passwd", f, "alice", stdin="one\n"), (0, f"{f}: alice has a new password\n", ""))
        alice, bob = self.text().splitlines()
        self.assertNotEqual(alice + "\n", first)  # another salt
        self.assertEqual(ternctl("passwd", "--delete", f, "alice"), (0, f"{f}: alice deleted\n", ""))
        self.assertEqual(self.text(), bob + "\n")
        self.assertEqual(os.listdir(self.folder.name), ["passwd"])

    def test_what_stands_in_the_file_stays(self):
        ternctl("passwd", "-c", self.file, "alice", stdin="one\n")
        alice = self.text()
        with open(self.file, "w", encoding="ascii") as file:
            file.write("# devices\n\n" + alice)
        os.chmod(self.file, 0o640)
        self.assertEqual(ternctl("passwd", self.file, "bob", stdin="two\n")[0], 0)
        self.assertTrue(self.text().startswith("# devices\n\n" + alice + "bob:"))
        self.assertEqual(os.stat(self.file).st_mode & 0o777, 0o640)

    def test_a_file_saved_on_windows_keeps_its_users_and_comments(self):
        ternctl("passwd", "-c", self.file, "alice", stdin="one\n")
        old_hash = self.text().strip().split(":")[1]
        for encoding in ("utf-8-sig", "utf-16"):
            with open(self.file, "w", encoding=encoding, newline="\r\n") as file:
                file.write(f"alice :{old_hash} # hall\n  bob:{old_hash}\n")
            self.assertEqual(ternctl("passwd", self.file, "alice", stdin="two\n")[1], f"{self.file}: alice has a new password\n")
            self.assertEqual(ternctl("passwd", "--delete", self.file, "bob")[0], 0)
            self.assertRegex(self.text(), r"^alice:\S+ # hall\n$")
            self.assertNotIn(old_hash, self.text())

    def test_a_link_stays_a_link(self):
        ternctl("passwd", "-c", self.file, "alice", stdin="one\n")
        link = os.path.join(self.folder.name, "link")
        os.symlink("passwd", link)
        self.assertEqual(ternctl("passwd", link, "bob", stdin="two\n")[0], 0)
        self.assertTrue(os.path.islink(link))
        self.assertIn("bob:", self.text())

    def test_refusals_change_nothing(self):
        f = self.file
        self.assertEqual(ternctl("passwd", f, "alice", stdin="one\n"),
                         (1, "", f"ternctl: {f} does not exist; use --create to create it\n"))
        ternctl("passwd", "-c", f, "alice", stdin="one\n")
        before = self.text()
        refused = [
            (("-c", f, "bob"), "two\n", f"ternctl: {f} already exists; omit --create\n"),
            ((f, "bob"), "", "ternctl: no password was given\n"),
            ((f, "bob"), "\n", "ternctl: the password is empty\n"),
            (("-D", f, "bob"), "", f"ternctl: {f} has no user bob\n"),
        ]
        for arguments, stdin, reason in refused:
            self.assertEqual(ternctl("passwd", *arguments, stdin=stdin), (1, "", reason))
        for name in ("a:b", "", "a\nb", "#a"):
            code, out, err = ternctl("passwd", f, name, stdin="two\n")
            self.assertEqual((code, out), (1, ""))
            self.assertIn("is not a valid user name", err)
        self.assertEqual(self.text(), before)

    def test_a_file_that_cannot_be_read_whole_is_left_alone(self):
        with open(self.file, "w", encoding="ascii") as file:
            file.write("carol:plain text\n")
        code, out, err = ternctl("passwd", self.file, "bob", stdin="two\n")
        self.assertEqual((code, out), (1, ""))
        self.assertTrue(err.startswith(f"ternctl: {self.file}:1: "), err)
        self.assertTrue(err.endswith("; the file was not changed\n"), err)
        self.assertEqual(self.text(), "carol:plain text\n")

    def type_on_a_terminal(self, *lines):
        """What the terminal showed and the exit code, with `lines` typed after each question."""
        pid, terminal = pty.fork()
        if pid == 0:
            os.execv(TERNCTL, [TERNCTL, "passwd", "-c", self.file, "alice"])
        shown, typed = b"", 0
        try:
            while select.select([terminal], [], [], 30 * SLOWNESS)[0]:
                try:
                    part = os.read(terminal, 4096)
                except OSError:
                    break
                if not part:
                    break
                shown += part
                while typed < len(lines) and shown.count(b": ") > typed:
                    os.write(terminal, lines[typed].encode() + b"\n")
                    typed += 1
        finally:
            os.close(terminal)
        return shown.decode(), os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])

    def test_a_terminal_is_asked_twice_and_shows_nothing(self):
        shown, code = self.type_on_a_terminal("geheim", "geheim")
        self.assertEqual(code, 0, shown)
        self.assertIn("Password: ", shown)
        self.assertNotIn("geheim", shown)

    def test_two_different_passwords_are_refused(self):
        shown, code = self.type_on_a_terminal("geheim", "geheimer")
        self.assertEqual(code, 1, shown)
        self.assertIn("the passwords do not match", shown)
        self.assertFalse(os.path.exists(self.file))


@needs("mosquitto_pub", "mosquitto_sub")
class PasswordsInUse(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)
        self.file = os.path.join(self.folder.name, "passwd")
        self.assertEqual(ternctl("passwd", "-c", self.file, "alice", stdin="geheim\n")[0], 0)
        os.chmod(self.folder.name, 0o755)
        os.chmod(self.file, 0o644)  # mosquitto gives up root before it reads

    def check(self, port):
        login = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(port), "-t", "x", "-m", "y", "-u", "alice", "-P"]
        run([*login, "geheim"])
        self.assertNotEqual(subprocess.run([*login, "geheimer"], capture_output=True, check=False).returncode, 0)

    def test_ternmq_takes_them(self):
        self.check(self.start({"auth.allow_anonymous": False, "auth.password_file": self.file}).port)

    def test_ternmq_takes_argon2id(self):
        with open(self.file, "w", encoding="ascii") as file:
            file.write("alice:$argon2id$v=19$m=64,t=2,p=4$c2FsdHNhbHQ$i4glstrTiPKr0345XbgXG/QpVTQJRtOmnWrZh1c0Kx4\n")
        port = self.start({"auth.allow_anonymous": False, "auth.password_file": self.file}).port
        login = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(port), "-t", "x", "-m", "y"]
        # mosquitto_pub exits with the CONNACK code. An unknown user is checked against alice's hash.
        for user, password, code in (("alice", "geheim ü", 0), ("alice", "geheim", 4), ("nobody", "geheim ü", 4)):
            done = subprocess.run([*login, "-u", user, "-P", password], capture_output=True, check=False)
            self.assertEqual(done.returncode, code, (user, password))

    @needs("mosquitto")
    def test_mosquitto_takes_them(self):
        port, conf = free_port(), os.path.join(self.folder.name, "mosquitto.conf")
        with open(conf, "w", encoding="ascii") as file:
            file.write(f"listener {port} 127.0.0.1\npassword_file {self.file}\n")
        with Program(["mosquitto", "-c", conf]) as broker:
            broker.wait_error("running")
            self.check(port)


class Health(OwnBrokerTest):
    def test_a_node_that_serves(self):
        endpoint = f"127.0.0.1:{self.start().admin_port}"
        self.assertEqual(ternctl("--endpoint", endpoint, "health"), (0, "CHECK  STATE  REASON\nlive   ok\nready  ok\n", ""))
        self.assertEqual(ternctl("--endpoint", endpoint, "health", "--live"), (0, "CHECK  STATE  REASON\nlive   ok\n", ""))
        self.assertEqual(ternctl("--endpoint", endpoint, "--output", "json", "health"),
                         (0, '{"endpoint":"%s","live":{"ok":true},"ready":{"ok":true},'
                             '"problems":[],"resolved_problems":[],"unchecked_nodes":[]}\n' % endpoint, ""))

    def test_nobody_there(self):
        endpoint = f"127.0.0.1:{free_port()}"
        code, out, err = ternctl("--endpoint", endpoint, "health", "--live")
        self.assertEqual(code, 1)
        self.assertEqual(out, "CHECK  STATE  REASON\nlive   no     Couldn't connect to server\n")
        self.assertEqual(err, f"ternctl: {endpoint} is not live: Couldn't connect to server\n")

    def answer_with(self, answer):
        """The endpoint of something that gives this answer to each of two requests."""
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)

        def serve():
            for _ in range(2):
                connection, _ = listener.accept()
                with connection:
                    connection.recv(4096)
                    connection.sendall(answer)

        threading.Thread(target=serve, daemon=True).start()
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def test_a_node_that_should_get_no_clients_says_why(self):
        body = b'{"live":true,"ready":false,"reason":"draining"}'
        endpoint = self.answer_with(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\nConnection: close\r\n\r\n" % len(body) + body)
        code, out, err = ternctl("--endpoint", endpoint, "health")
        self.assertEqual((code, out), (1, "CHECK  STATE  REASON\nlive   ok\nready  no     draining\n"))
        self.assertEqual(err, f"ternctl: {endpoint} is not ready: draining\n")

    def test_something_else_at_the_port(self):
        endpoint = self.answer_with(b"HTTP/1.1 404 Not Found\r\nContent-Length: 3\r\nConnection: close\r\n\r\nno\n")
        code, _, err = ternctl("--endpoint", endpoint, "health")
        self.assertEqual(code, 1)
        self.assertEqual(err.splitlines()[0], f"ternctl: {endpoint} is not live: returned HTTP status 404 and no TernMQ "
                                              "response; check that --endpoint is the admin port")


class AdminCommands(BrokerTest):
    """Against a running node, to the letter where that does not change."""

    def ctl(self, *arguments, **options):
        return ternctl("--endpoint", f"127.0.0.1:{self.broker.admin_port}", *arguments, **options)

    def done(self, *arguments, **options):
        code, out, err = self.ctl(*arguments, **options)
        self.assertEqual((code, err), (0, ""))
        return out

    def connect(self, name, expiry_s=0):
        client = RawClient(self.port, client_id=name, props={"session_expiry_interval": expiry_s})
        self.addCleanup(client.close)
        return client

    def test_clients(self):
        client = self.connect("meter 1\x1b[2J")
        port = client.socket.getsockname()[1]
        client.subscribe("a")
        head, row = self.done("clients", "list").splitlines()
        self.assertEqual(head.split(), ["CLIENT", "USER", "NODE", "ADDRESS", "LISTENER", "MQTT", "CONNECTED", "SUBSCRIPTIONS", "QUEUED",
                                        "INFLIGHT", "DROPPED", "DROPPED_SLOW"])
        # What a terminal would obey is shown, not obeyed.
        self.assertRegex(row, rf"^meter 1\\x1b\[2J +\S+ +127\.0\.0\.1:{port} +mqtt +5\.0 +\S+Z +1 +0 +0 +0 +0$")
        shown = json.loads(self.done("--output", "json", "clients", "list"))
        self.assertEqual([row["client_id"] for row in shown["clients"]], ["meter 1\x1b[2J"])
        self.assertIn("\nprotocol                5.0\n", self.done("clients", "show", "meter 1\x1b[2J"))
        self.assertEqual(self.done("clients", "kick", "meter 1\x1b[2J"), "disconnected meter 1\\x1b[2J\n")
        client.expect_closed(0x98)
        self.assertEqual(self.done("--output", "json", "clients", "list"), '{"clients":[]}\n')
        self.assertEqual(self.ctl("clients", "kick", "nobody"), (1, "", "ternctl: no client nobody is connected\n"))

    def test_groups_of_commands_have_a_singular_and_a_plural(self):
        self.done("bans", "add", "client", "user")
        self.assertRegex(self.done("ban", "list"), r"\nclient +user ")
        self.done("bans", "delete", "client", "user")
        for name in ("client", "session", "subscription", "user", "role", "ban", "bridge", "hook"):
            with self.subTest(name):
                self.assertEqual(*(self.done(word, "list").splitlines()[0].split() for word in (name, f"{name}s")))
                self.assertEqual(self.done("help", name), self.done("help", f"{name}s"))
                self.assertEqual(next_words(name), next_words(f"{name}s"))
        self.assertEqual(self.done("file", "users"), self.done("files", "users"))
        self.assertIn("unknown command lst; did you mean list?", self.ctl("users", "lst")[2])

    def test_sessions_and_subscriptions(self):
        client = self.connect("s", expiry_s=100)
        client.subscribe("t/+", "t/#", qos=1)
        client.disconnect()
        self.assertEqual(self.done("publish", "t/1", "-m", "x", "-q", "1"), "published\n")
        self.assertRegex(self.done("sessions", "list"),
                         r"^CLIENT  USER  CONNECTED  EXPIRES_IN_S  SUBSCRIPTIONS  QUEUED  DROPPED\ns +no +(100|99) +2 +1 +0\n$")
        self.assertEqual(self.done("subscriptions", "list", "t/#"),
                         "CLIENT  FILTER  QOS  DURABLE\ns       t/#     1    yes\ns       t/+     1    yes\n")
        self.assertEqual(self.done("subscriptions", "list", "t/#", "--limit", "1").count("\n"), 2)
        self.assertEqual(self.done("subscriptions", "list", "--topic", "u"), "CLIENT  FILTER  QOS  DURABLE\n")
        self.assertEqual(self.done("sessions", "delete", "s"), "deleted the session of s\n")
        self.assertEqual(self.ctl("sessions", "show", "s"), (1, "", "ternctl: no session found for client s\n"))

    def test_messages(self):
        self.assertEqual(self.done("publish", "r/a b", "-m", "one", "-r"), "published; no matching subscribers\n")
        self.assertEqual(self.done("publish", "r/c", "-f", "-", "-r", "--property", "a=b", stdin="two\n"),
                         "published; no matching subscribers\n")
        self.assertEqual(self.done("retained", "list", "r/#"),
                         "TOPIC  QOS  BYTES  EXPIRES_IN_S  PUBLISHER\nr/a b  0    3\nr/c    0    4\n")
        self.assertEqual(self.done("retained", "get", "r/c", "--raw"), "two\n")
        self.assertIn("\npayload           two\\x0a\n", self.done("retained", "get", "r/c"))
        self.assertEqual(self.done("retained", "delete", "r/a b"), "deleted the retained message of r/a b\n")
        self.assertEqual(self.ctl("retained", "get", "r/a b"),
                         (1, "", "ternctl: no retained message found for topic r/a b\n"))
        self.assertEqual(self.ctl("publish", "a/#", "-m", "x")[0], 1)

    def test_durations_have_units(self):
        self.done("publish", "expiring", "-m", "x", "-r", "--expiry", "1h30m")
        row = self.done("--output", "TABLE", "retained", "list", "expiring").splitlines()[1].split()
        self.done("retained", "delete", "expiring")
        self.assertAlmostEqual(int(row[3]), 5400, delta=300)
        for arguments, sentence in ((("publish", "t", "--expiry", "1M"), "m (minutes)"),
                                    (("publish", "t", "--expiry", "1500ms"), "whole seconds"),
                                    (("publish", "t", "--expiry", "200y"), "--expiry"),
                                    (("trace", "client", "c", "--duration", "2h"), "3600")):
            code, _, err = self.ctl(*arguments)
            self.assertEqual(code, 2, arguments)
            self.assertIn(sentence, err)

    def test_a_list_longer_than_a_page(self):
        with RawClient(self.port) as client:
            for i in range(1100):
                client.publish(f"long/{i}", b"x", retain=True)
            client.ping()
        wait_for(lambda: self.done("retained", "list", "long/#").count("\n") == 1101, "all retained messages")
        self.assertEqual(len(json.loads(self.done("--output", "json", "retained", "list", "long/#"))["topics"]), 1100)

    def test_a_trace_is_written_as_it_happens(self):
        endpoint = f"127.0.0.1:{self.broker.admin_port}"
        with Program([TERNCTL, "--endpoint", endpoint, "trace", "topic", "tr/#"]) as trace:
            self.broker.await_lines("call=StartTrace")
            self.done("publish", "tr/a", "-m", "x")
            wait_for(lambda: len(trace.lines()) == 3, "two events")
            trace.kill(signal.SIGINT)
            self.assertEqual(trace.wait_exit(), 0)
        head, received, dropped = trace.lines()
        self.assertEqual(head.split(), ["TIME", "NODE", "STEP", "CLIENT", "TOPIC", "DETAILS"])
        self.assertRegex(received, r"^\d\d:\d\d:\d\d\.\d+ +\S+ +received +tr/a +qos 0, 1 bytes$")
        self.assertRegex(dropped, r" dropped +tr/a +no_subscriber, qos 0, 1 bytes$")
        self.assertEqual({head.index("TOPIC"), received.index("tr/a"), dropped.index("tr/a")}, {head.index("TOPIC")})
        self.assertEqual(head.index("DETAILS"), received.index("qos 0"))
        self.broker.await_lines("call=StopTrace")

    def test_configuration(self):
        self.assertEqual(self.done("config", "show", "mqtt.max_q"),
                         "KEY                       VALUE  ORIGIN\n"
                         "mqtt.max_qos              2      default\n"
                         "mqtt.max_queued_messages  10000  default\n"
                         "mqtt.max_queued_bytes     64MiB  default\n")
        self.assertEqual(self.done("config", "reload"), "reloaded; no setting has changed\n")
        self.assertEqual(self.ctl("config", "show", "mqt."), (1, "", "ternctl: no key begins with mqt.\n"))


class Reload(OwnBrokerTest):
    def test_a_removed_entry_is_reported_as_not_deleted(self):
        queues = [{"name": name, "filter": f"{name}/#", "max_bytes": "8MiB"} for name in ("job", "jobs")]
        broker = self.start({"queues": queues})
        with open(broker.config_path, encoding="utf-8") as file:
            config = json.load(file)
        with open(broker.config_path, "w", encoding="utf-8") as file:
            json.dump({**config, "queues": queues[1:]}, file)
        code, out, _ = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", "config", "reload")
        self.assertEqual((code, re.findall(r"(.*) is removed .* not deleted; use ternctl queue delete", out)), (0, ["queue job"]))

    def test_a_node_without_a_file_says_so(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        endpoint = f"127.0.0.1:{free_port()}"
        node = self.enterContext(subprocess.Popen([broker_program(), "-p", str(free_port()), "--set", f"admin.http={endpoint}"],
                                                  cwd=folder, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent))
        self.addCleanup(node.kill)
        wait_for(lambda: ternctl("--endpoint", endpoint, "health")[0] == 0, "the node to be ready", 20)
        code, _, err = ternctl("--endpoint", endpoint, "config", "reload")
        self.assertEqual(code, 0)
        self.assertIn("runs without a configuration file", err)


class RetainedPurge(OwnBrokerTest):
    def test_deletes_all_pages_of_one_tenant_while_the_memory_is_full(self):
        def run(*words):
            code, out, err = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", *words)
            self.assertEqual(code, 0, err)
            return out

        broker = self.start({"tenants": [{"name": "acme"}], "cluster.shards": 2})
        with RawClient(broker.port) as client:
            for topic in [f"old/{number}" for number in range(230)]:
                client.publish(topic, "x", retain=True)
            client.publish_acked("kept", "x", retain=True)
        run("publish", "old/1", "-m", "x", "-q", "1", "--retain", "--tenant", "acme")
        with open(broker.config_path, encoding="utf-8") as file:
            config = json.load(file)
        with open(broker.config_path, "w", encoding="utf-8") as file:
            json.dump({**config, "node": {**config["node"], "memory": broker.anonymous_bytes() // 2}}, file)
        run("config", "reload")
        wait_for(lambda: "memory budget is exhausted" in broker.get("/readyz")[1], "the memory to be full")

        self.assertEqual(run("retained", "purge", "#", "--tenant", "acme"), "deleted retained messages: 1\n")
        self.assertEqual(run("retained", "purge", "old/+"), "deleted retained messages: 230\n")
        self.assertEqual(run("retained", "purge", "$SYS/#"), "deleted retained messages: 0\n")
        self.assertEqual([row.split()[0] for row in run("retained", "list").splitlines()], ["TOPIC", "kept"])


class Aliases(OwnBrokerTest):
    NAMES = ("storage.dirty_bytes", "storage.young_bytes")

    def test_either_name_sets_both_and_the_memory_budget_does_not_lower_it(self):
        for given in self.NAMES:
            broker = self.start({given: "20MiB", "node.memory": "256MiB"})
            out = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", "-o", "json", "config", "show", "storage.")[1]
            rows = {row["key"]: (row["value"], row["origin"]) for row in json.loads(out)["settings"]}
            self.assertEqual(rows[self.NAMES[0]], rows[self.NAMES[1]])
            self.assertEqual(rows[given][0], "20MiB")

    def test_one_source_may_give_both_names_only_the_same_value(self):
        new, old = (f"--set={name}=" for name in self.NAMES)
        self.assertEqual(ternctl("config", "check", f"{new}4MiB", f"{old}4MiB")[0], 0)
        self.assertEqual(ternctl("config", "check", f"{new}4MiB", env={"TERNMQ_STORAGE__YOUNG_BYTES": "8MiB"})[0], 0)
        code, _, err = ternctl("config", "check", f"{new}4MiB", f"{old}8MiB")
        self.assertEqual(code, 1)
        self.assertIn("storage.young_bytes: is the same setting as storage.dirty_bytes", err)


class AdminAccess(OwnBrokerTest):
    def test_a_token_comes_from_a_file(self):
        with tempfile.TemporaryDirectory() as folder:
            file = os.path.join(folder, "token")
            with open(file, "w", encoding="utf-8-sig") as out:
                out.write("# mine\nalice-alice-alice write alice # laptop\n")
            broker = self.start({"admin.token_file": file})
            where = ("--endpoint", f"127.0.0.1:{broker.admin_port}")
            self.assertEqual(ternctl(*where, "clients", "list"),
                             (1, "", "ternctl: missing bearer token; send one from admin.token_file\n"))
            self.assertEqual(ternctl(*where, "--token-file", file, "sessions", "list")[0], 0)
            env = {"TERNCTL_ENDPOINT": where[1], "TERNCTL_TOKEN_FILE": file}
            self.assertEqual(ternctl("sessions", "list", env=env)[0], 0)
            self.assertEqual(ternctl(*where, "--token-file", folder + "/none", "clients", "list"),
                             (1, "", f"ternctl: {folder}/none: cannot be read: No such file or directory\n"))

    def test_nobody_there(self):
        endpoint = f"127.0.0.1:{free_port()}"
        self.assertEqual(ternctl("--endpoint", endpoint, "clients", "list"),
                         (1, "", f"ternctl: {endpoint}: Couldn't connect to server\n"))

    def test_a_failed_list_prints_no_partial_json(self):
        endpoint = f"127.0.0.1:{free_port()}"
        for command in (("clients", "list"), ("cluster", "members")):
            self.assertEqual(ternctl("--endpoint", endpoint, "-o", "json", *command),
                             (1, "", f"ternctl: {endpoint}: Couldn't connect to server\n"))


if __name__ == "__main__":
    main()
