"""ternctl with several endpoints, its refusal of a harmful leave, and what it shows on a terminal."""

import http.server
import json
import os
import pathlib
import pty
import subprocess
import tempfile
import threading
import unittest

from ternctl_test import TERNCTL, ternctl
from harness import BrokerTest, SLOWNESS, free_port, main, wait_for
from support.cluster import Cluster

HANG_UP = None
ERASE_LINE = "\r\x1b[K"


def run_on_terminal(*arguments):
    """(exit code, stdout, what stderr wrote to its terminal). The output must fit into the terminal's buffer."""
    master, slave = pty.openpty()
    with open(master, "rb", buffering=0) as terminal:
        try:
            done = subprocess.run([TERNCTL, *arguments], stdout=subprocess.PIPE, stderr=slave, text=True, check=False,
                                  env={**os.environ, "TERM": "xterm"}, timeout=120 * SLOWNESS)
        finally:
            os.close(slave)
        shown = b""
        try:
            while chunk := terminal.read(4096):
                shown += chunk
        except OSError:  # EIO is a terminal's end of file
            pass
    return done.returncode, done.stdout, shown.decode()


class FakeNode(http.server.HTTPServer):
    """`routes` maps a path to (status, body), to HANG_UP, or to a list of those that are used in turn."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def respond(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            path = self.path.partition("?")[0].removeprefix("/api/v1")
            self.server.requests.append(f"{self.command} {path}")
            response = self.server.routes.get(path, (404, {"message": "unknown path"}))
            if isinstance(response, list):
                response = response.pop(0)
            if response is not HANG_UP:
                self.send_response(response[0])
                self.end_headers()
                self.wfile.write((response[1] if isinstance(response[1], str) else json.dumps(response[1])).encode())

        do_GET = do_POST = do_DELETE = respond

        def log_message(self, *_):
            pass

    def __init__(self, test, routes):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.routes, self.requests = {"/readyz": (200, {"ready": True}), **routes}, []
        self.endpoint = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        test.addCleanup(self.server_close)
        test.addCleanup(self.shutdown)


class Failover(unittest.TestCase):
    UNAVAILABLE = (503, {"message": "no quorum"})

    def test_a_change_skips_nodes_that_are_down_or_not_ready(self):
        starting = FakeNode(self, {"/readyz": (503, {"ready": False, "reason": "starting"})})
        good, down = FakeNode(self, {"/publish": (200, {"matched": True})}), f"127.0.0.1:{free_port()}"
        where = ("--endpoint", f"{down}, {starting.endpoint}", "--endpoint", f"http://{good.endpoint}")
        code, out, err = ternctl(*where, "publish", "t")
        self.assertEqual((code, out), (0, "published\n"))
        self.assertEqual(err, f"ternctl: {down}: Couldn't connect to server; trying the other endpoints\n"
                              f"ternctl: {starting.endpoint}: not ready: starting; trying the other endpoints\n")
        self.assertEqual((starting.requests, good.requests), (["GET /readyz"], ["GET /readyz", "POST /publish"]))

    def test_a_node_that_is_not_ready_is_better_than_none(self):
        drained = FakeNode(self, {"/readyz": (503, {"reason": "drained"}), "/cluster/members/a/resume": (200, {})})
        env = {"TERNCTL_ENDPOINT": f"{drained.endpoint},127.0.0.1:{free_port()}"}
        self.assertEqual(ternctl("cluster", "resume", "a", env=env)[:2], (0, "resumed a\n"))

    def test_a_change_that_was_sent_is_never_repeated(self):
        for response, words in ((HANG_UP, "may have taken effect"), (self.UNAVAILABLE, "no quorum"), ((504, "gateway"), "504")):
            for path, command in (("/publish", ("publish", "t")), ("/clients/c", ("clients", "kick", "c"))):
                first, second = FakeNode(self, {path: response}), FakeNode(self, {path: (200, {})})
                code, _, err = ternctl("--endpoint", f"{first.endpoint},{second.endpoint}", *command)
                self.assertEqual((code, len(first.requests), second.requests), (1, 2, []), err)
                self.assertIn(words, err)

    def test_a_list_continues_on_the_next_node(self):
        for failure in (HANG_UP, self.UNAVAILABLE):
            first = FakeNode(self, {"/sessions": [(200, {"sessions": [{"client_id": "a"}], "next": "1"}), failure]})
            second = FakeNode(self, {"/sessions": (200, {"sessions": [{"client_id": "b"}]})})
            self.assertEqual(ternctl("--endpoint", f"{first.endpoint},{second.endpoint}", "-o", "json", "sessions", "list")[:2],
                             (0, '{"sessions":[{"client_id":"a"},{"client_id":"b"}]}\n'))

    def test_a_refusal_is_final(self):
        first, second = FakeNode(self, {}), FakeNode(self, {})
        self.assertEqual(ternctl("--endpoint", f"{first.endpoint},{second.endpoint}", "clients", "show", "c"),
                         (1, "", "ternctl: the broker lacks this call; if it is older than ternctl, "
                                 "use the ternctl of its release\n"))
        self.assertEqual(second.requests, [])

    def test_a_url_may_have_a_path(self):
        node = FakeNode(self, {"/broker/api/v1/clients/c": (200, {})})
        self.assertEqual(ternctl("--endpoint", f"http://{node.endpoint}/broker/", "clients", "kick", "c")[0], 0)

    def test_invalid_endpoints_are_named(self):
        for endpoint in ("ftp://127.0.0.1:1", "::1:8080", "127.0.0.1:99999", "127.0.0.1:1,",
                         "http://u:p@127.0.0.1:1", "127.0.0.1:1?x"):
            code, _, err = ternctl("--endpoint", endpoint, "health")
            self.assertEqual(code, 1, endpoint)
            self.assertIn("is not valid; expected HOST:PORT", err)


class Leave(unittest.TestCase):
    def assert_leave(self, factor, members, refusal, metrics=True):
        """Removes the first of `members`, each given as a word: a state, a duty, a role or a zone."""
        fields = {"up": {}, "down": {"state": "down"}, "leaving": {"duty": "leaving"}, "arbiter": {"role": "arbiter"}}
        rows = [{"name": f"n{number}", "state": "up", "duty": "full", **fields.get(word, {"zone": word})}
                for number, word in enumerate(members.split())]
        node = FakeNode(self, {"/cluster/members": (200, {"members": rows}), "/cluster/members/n0/leave": (200, {}),
                               "/metrics": (200, f"#\nternmq_replication_factor {factor}\n" if metrics else "#\n"),
                               "/config": (200, {"settings": [{"value": "1" if metrics else str(factor)}]})})
        code, out, err = ternctl("--endpoint", node.endpoint, "cluster", "leave", "n0")
        sent = "POST /cluster/members/n0/leave" in node.requests
        self.assertEqual((code, out, sent), (1, "", False) if refusal else (0, "leaving: n0\n", True), (members, err))
        self.assertIn(refusal, err)

    def test_spare_and_dead_nodes_may_leave(self):
        for factor, members in ((3, "up up up up"), (3, "down up up"), (3, "leaving up up"), (3, "a a b c"), (3, "a a a b"),
                                (3, "arbiter up up up"), (1, "up up up"), (5, "a a a b b c")):
            self.assert_leave(factor, members, "")

    def test_a_loss_of_fault_tolerance_is_refused(self):
        for factor, members, refusal in ((3, "up up up", "2 nodes would remain up for a replication factor of 3, and no node"),
                                         (3, "up up", "1 node would remain"),
                                         (3, "up up up down", "2 nodes would remain"),
                                         (3, "up up up leaving", "2 nodes would remain"),
                                         (3, "arbiter up up", "2 nodes would remain"),
                                         (5, "up up up up up", "and 1 node could then fail"),
                                         (3, "up up arbiter arbiter", "serve clients"),
                                         (3, "c a a b", "loss of a zone")):
            self.assert_leave(factor, members, refusal)
        self.assert_leave(3, "up up up", "replication factor of 3", metrics=False)

    def test_nothing_is_decided_without_a_quorum(self):
        node = FakeNode(self, {"/cluster/members": (200, {"members": [], "quorum_problem": "quorum is lost"})})
        self.assertEqual(ternctl("--endpoint", node.endpoint, "cluster", "leave", "a"), (1, "", "ternctl: quorum is lost\n"))
        self.assertEqual(node.requests, ["GET /cluster/members"])


class Drain(unittest.TestCase):
    def start_node(self):
        states = [(200, {"nodes": [{"node": "a", "state": "up", "connections": clients, "leads": clients > 1}]})
                  for clients in (2, 1, 0)]
        return FakeNode(self, {"/cluster/members/a/drain": (200, {}), "/cluster/status": states})

    def test_a_terminal_shows_progress_until_the_end(self):
        code, out, shown = run_on_terminal("--endpoint", self.start_node().endpoint, "cluster", "drain", "a")
        self.assertEqual((code, out), (0, "draining a\n"))
        self.assertEqual(shown.split(ERASE_LINE), ["", "a: 2 clients left, still a leader (Ctrl-C stops waiting)",
                                                   "a: 1 client left (Ctrl-C stops waiting)", "a is drained\r\n"])

    def test_a_script_waits_only_on_request(self):
        for run, flags, requests in ((ternctl, (), 1), (ternctl, ("--wait",), 4), (run_on_terminal, ("--no-wait",), 1)):
            node = self.start_node()
            self.assertEqual(run("--endpoint", node.endpoint, "cluster", "drain", "a", *flags), (0, "draining a\n", ""))
            self.assertEqual(len(node.requests), requests)


class Tables(unittest.TestCase):
    def list_clients(self, *names):
        rows = [{"client_id": name, "filter": "f"} for name in names]
        node = FakeNode(self, {"/subscriptions": (200, {"subscriptions": rows})})
        return ternctl("--endpoint", node.endpoint, "subscriptions", "list")[1].splitlines()[1:]

    def test_invisible_characters_are_escaped(self):
        self.assertEqual(self.list_clients("a\u202eb\u2028\U000e0041"), ["a\\u202eb\\u2028\\U000e0041  f"])
        node = FakeNode(self, {"/clients/c": (404, {"message": "no client \x1b[2J\u202e"})})
        self.assertEqual(ternctl("--endpoint", node.endpoint, "clients", "show", "c")[2], "ternctl: no client \\x1b[2J\\u202e\n")

    def test_wide_and_combining_characters_line_up(self):
        self.assertEqual(self.list_clients("電表", "e\u0301", "abcd"), ["電表    f", "e\u0301       f", "abcd    f"])

    def test_one_long_identifier_widens_only_its_own_row(self):
        self.assertEqual(self.list_clients("a", "x" * 100, "b"), ["a       f", "x" * 100 + "  f", "b       f"])
        self.assertEqual(self.list_clients("y" * 60, "x" * 61), ["y" * 60 + "   f", "x" * 61 + "  f"])

    def test_standard_headings_follow_those_that_scripts_read(self):
        member = {"name": "a", "address": "h:1", "state": "up", "duty": "full", "keeps": True, "incarnation": 2, "leads": False,
                  "role": "server", "zone": "z"}
        copies = [{"node": "a", "votes": True}, {"node": "b", "votes": False}, {"node": "c", "votes": True}]
        node = FakeNode(self, {"/cluster/members": (200, {"members": [member, {**member, "duty": "draining", "leads": True}]}),
                               "/cluster/shards": (200, {"shards": [{"shard": 0, "copies": copies, "log_bytes": "7"}]}),
                               "/overview": (200, {"nodes": [{"node": "a", "state": "up", "report": {"led_shards": [1, 4]}}]})})

        def show(command):
            return [" ".join(line.split()) for line in ternctl("--endpoint", node.endpoint, "cluster", command)[1].splitlines()]

        self.assertEqual(show("members"), ["NODE ADDRESS STATE DUTY KEEPS INCARNATION LEADS ROLE ZONE MODE REPLICAS LEADER",
                                           "a h:1 up full yes 2 no server z active yes no",
                                           "a h:1 up draining yes 2 yes server z draining yes yes"])
        self.assertEqual(show("shards"), ["SHARD GROUP LEADER COPIES SESSIONS QUEUED RETAINED LOG_BYTES VOTERS SPLIT",
                                          "0 a, b (learner), c 7 2"])
        self.assertEqual(show("overview")[-2:],
                         ["NODE STATE VERSION CLIENTS REPLICAS LEADS CPU MEMORY_MIB DISK_FREE_GIB SHARDS_LED",
                          "a up unknown unknown unknown 2 unknown unknown unknown 2"])


class Standalone(BrokerTest):
    def test_it_is_its_only_member(self):
        code, out, _ = ternctl("--endpoint", f"127.0.0.1:{self.broker.admin_port}", "-o", "json", "cluster", "members")
        self.assertEqual((code, [(row["name"], row["state"]) for row in json.loads(out)["members"]]), (0, [("test-node", "up")]))

    def test_backup_and_restore_show_progress_on_a_terminal_only(self):
        where = ("--endpoint", f"127.0.0.1:{self.broker.admin_port}")
        self.assertEqual(ternctl(*where, "publish", "t", "-m", "x", "-r", "-q", "1")[0], 0)
        with tempfile.TemporaryDirectory() as folder:
            for command, words in ((("backup",), "saving: 0 sessions, 0 queued messages, 1 retained"),
                                   (("restore", "--replace"), "%: 0 sessions")):
                code, out, shown = run_on_terminal(*where, *command, f"{folder}/backup")
                self.assertIn(words, shown)
                self.assertTrue(shown.endswith(ERASE_LINE), shown)
                self.assertEqual((code, out, ""), ternctl(*where, *command, f"{folder}/backup"))
                self.assertEqual(code, 0)


class RealCluster(unittest.TestCase):
    def test_leave_needs_force_and_a_drain_ends(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        tokens = {"writer": "writer-writer-writer write w\n", "reader": "reader-reader-reader read r\n"}
        for name, text in {**tokens, "all": "".join(tokens.values())}.items():
            (folder / name).write_text(text)
        with Cluster(3, {"cluster.shards": 2, "admin.token_file": str(folder / "all")}) as nodes:
            endpoints = ",".join(f"127.0.0.1:{node.admin_port}" for node in nodes)

            def run(token, *command):
                return ternctl("--endpoint", endpoints, "--token-file", folder / token, "cluster", *command)

            # A paused node counts as down and may leave; the read token keeps that from taking effect.
            wait_for(lambda: "2 nodes would remain up" in run("reader", "leave", "tern-0")[2], "a refusal", 60, 0.1)
            wait_for(lambda: run("writer", "drain", "tern-0", "--wait")[0] == 0, "the drain", 120, 0.1)
            wait_for(lambda: not nodes[0].alive() or run("writer", "leave", "tern-0", "--force")[0] == 0, "the leave", 60, 0.1)
            self.assertEqual(nodes[0].wait_exit(60), 0)
            wait_for(lambda: "1 node would remain up" in run("reader", "leave", "tern-1")[2], "a refusal", 60, 0.1)


if __name__ == "__main__":
    main()
