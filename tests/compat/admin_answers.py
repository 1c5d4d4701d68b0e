#!/usr/bin/python3
"""Makes every call of the admin API on two programs, with one node and with three, and compares the answers.

    TERNMQ=build/release/bin/ternmq TERNMQ_OLD=$(tools/build-old COMMIT) tests/compat/admin_answers.py [1 | 3]

Both programs run side by side and get the calls of admin_calls.py. On three nodes, the queried node does not lead the directory.
The exit code is 1 if an answer differs, or if a call of the OpenAPI description has not both succeeded and failed.
"""

import contextlib
import difflib
import http.client
import json
import os
import pathlib
import re
import sys
import tempfile
import time
import urllib.parse

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent), str(HERE.parent / "integration"), str(HERE.parent / "ternctl")]

from admin_calls import STEPS  # noqa: E402
from bridge_case import make_bridge, make_rule  # noqa: E402
from confinement_test import ACL, ADMIN, DURABLE, READ, TOKENS, EveryCall  # noqa: E402
from raw_client import PUBACK, RawClient  # noqa: E402
from support.admin_port import ask, part  # noqa: E402
from support.broker_process import SLOWNESS, BrokerProcess, broker_program, free_port, wait_for  # noqa: E402
from support.cluster import Cluster  # noqa: E402
from support.http_service import HttpService  # noqa: E402

DEADLINE_S = 40
SHARDS = 3

# The outcomes that cannot occur, as (call, number of nodes, outcome), with the reason.
NOT_COVERED = {(name, 1, "success"): "A standalone node has no members, and answers 409."
               for name in ("ListMembers", "DrainMember", "ResumeMember", "RemoveMember")}
NOT_COVERED |= {("SplitShards", count, "success"): "It needs a restart; see split_test.py." for count in (1, 3)}

# For the calls that match a pattern, the fields whose values vary between two runs of one program. A name stands for the end
# of a field's path. The field's presence and type are still compared.
VARYING = {
    ".*": "idle_s lag_s age_s expires_in_s",
    "OpenAPI": "info.version",
    "ExportUsers": "password_hash",
    "(List|Get)Bridges?": "failures",
    "GetClusterStatus": "version lease_ms",
    "GetOverview": "version uptime_s cpu memory_bytes disk_free_bytes ack_buckets findings.items",
    "GetHistory": "points",
    "ListShards": "log_bytes",
    "ListTopicMetrics": "messages_per_s payload_bytes_per_s",
    "ListProblems": "resolved",
    ".*Streams?": "id resume",
    "ExportRecords": "time_us",
    "DeleteSink": "revision",
}
# These estimates are present only after enough samples.
SPORADIC = {"full_in_s"}
TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")
PORT = re.compile(r"(?<=127\.0\.0\.1:)\d+")
FOLDER = re.compile(re.escape(tempfile.gettempdir()) + r"/ternmq-test-\w+")


def normalize(call, value, path=""):
    names = [name for calls, names in VARYING.items() if re.fullmatch(calls, call) for name in names.split()]
    if any(path.endswith("." + name) for name in names):
        return "<number>" if isinstance(value, (int, float)) else f"<{type(value).__name__}>"
    if isinstance(value, dict):
        return {name: normalize(call, field, f"{path}.{name}") for name, field in value.items() if name not in SPORADIC}
    if isinstance(value, list):
        return [normalize(call, item, path) for item in value]
    if not isinstance(value, str):
        return value
    if path == ".next":
        return value and "<cursor>"
    if (call, path) == ("TestSink", ".record"):
        value = re.sub(r'(?<="id":")\d+', "<stream>", value)
    return FOLDER.sub("<folder>", PORT.sub("<port>", TIME.sub("<time>", value)))


def list_fields(value, path=""):
    """One line for each field, with its whole path."""
    if not value or not isinstance(value, (dict, list)):
        return [f"{path} = {json.dumps(value)}"]
    items = sorted(value.items()) if isinstance(value, dict) else enumerate(value)
    return [line for name, item in items for line in list_fields(item, f"{path}.{name}")]


def answer_sink(request):
    return {"good": 204, "stuck": 500}.get(json.loads(request.body)["topic"].split("/")[1], 400), {}, b""


class Side:
    """The nodes of one program, with their clients and remote services. `stack` ends them."""

    write, list_calls = EveryCall.write, EveryCall.list_calls

    def __init__(self, stack, program, count):
        self.stack = stack
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="ternmq-test-"))
        service = stack.enter_context(HttpService())
        service.answer = answer_sink
        remote = BrokerProcess({"node.threads": 1, "cluster.shards": 1}, program=program)
        stack.callback(remote.cleanup)
        remote.start()
        settings = {
            "node.name": "tern-0", "node.threads": 1, "cluster.shards": SHARDS, "auth.allow_anonymous": True,
            "auth.acl_file": self.write("acl", ACL), "limits.ban_file": self.write("bans", "client outlaw\n"),
            "auth.password_file": self.write("passwords", f"filed:$7$101${'A' * 16}${'A' * 86}==\n"),
            "admin.token_file": self.write("tokens", "".join(f"{key} {rest}\n" for key, rest in TOKENS.items())),
            "admin.topic_metrics": ["data/#"],
            "hooks": [{"name": "audit", "grpc": f"127.0.0.1:{free_port()}", "intercept": {"topics": ["audited/#"]}}],
            "sinks": [{"name": "web", "filter": "sink/#", "max_bytes": "4MiB", "partitions": 1, "batch": {"messages": 1},
                       "dead_letters": {"max_bytes": "1MiB"}, "http": {"url": service.url}}]}
        self.bridges = [make_bridge(remote.port, make_rule("up/#"), name="up"),
                        make_bridge(free_port(), make_rule("down/#"), name="down")]
        broker = Cluster(count, settings, program=program) if count > 1 else BrokerProcess(settings, program=program)
        self.nodes = broker.nodes if count > 1 else [broker]
        self.queried = self.nodes[0]
        self.tenant_ports = [node.add_listener(tenant="acme") for node in self.nodes]
        for node in self.nodes:
            stack.callback(node.cleanup)
            node.start(ready=False)
        for node in self.nodes:
            node.await_ready(60)
        self.await_leaders()
        self.calls = {call["operationId"]: (verb, path, texts) for verb, path, call, texts in self.list_calls()}
        self.receivers = []

    def call(self, verb, path, token=ADMIN):
        return ask(self.queried, verb, path, token=token)[1]

    def await_leaders(self):
        """Waits for the preferred leaders, which are the same in every run. The last node leads the directory."""
        def are_preferred():
            shards, members = (self.call("GET", f"/cluster/{name}").get(name, []) for name in ("shards", "members"))
            return len({shard["leader"] for shard in shards} - {""}) == SHARDS and members and members[-1]["leads"]
        if len(self.nodes) > 1:
            wait_for(are_preferred, "the preferred leaders", 60, 0.1)

    def send(self, name, fields, token):
        """Returns the status, the content type and the body, which is a list of lines unless it is JSON."""
        if name not in self.calls:
            return {"status": 0, "body": "The description has no such call."}
        verb, path, _ = self.calls[name]
        fields = {key: value[self] if isinstance(value, BySide) else value for key, value in fields.items()}
        path = re.sub(r"{(\w+)}", lambda match: part(fields.pop(match[1])), path)
        query, body = ("", json.dumps(fields)) if verb == "POST" else ("?" + urllib.parse.urlencode(fields), None)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.queried.admin_port, timeout=60)) as connection:
            connection.request(verb, f"/api/v1{path}{query}", body,
                               {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
            response = connection.getresponse()
            text, kind = response.read().decode(), response.getheader("Content-Type", "")
        return {"status": response.status, "type": kind, "body": json.loads(text) if "json" in kind else text.splitlines()}

    def connect(self, port, client_id, topic_filter, **options):
        client = self.stack.enter_context(RawClient(port, client_id=client_id, keepalive=0, deadline_s=DEADLINE_S, **options))
        assert client.subscribe(topic_filter, qos=1).reasons == [1], f"{client_id} could not subscribe"
        return client

    def connect_clients(self):
        """Gives each of three nodes the same kinds of clients, so that an answer without one node differs."""
        for number in range(3):
            index = number % len(self.nodes)
            port = self.nodes[index].port
            self.connect(port, f"held-{number}", "$share/group/quiet", props=DURABLE, will={"topic": "will", "payload": "gone"})
            self.receivers.append(self.connect(port, f"live-{number}", f"data/{number}"))
            self.connect(self.tenant_ports[index], f"own-{number}", "quiet/+", props=DURABLE)
        for number in range(3):
            self.connect(self.nodes[number % len(self.nodes)].port, f"away-{number}", "data/#", props=DURABLE).disconnect()

    def exchange_messages(self):
        """Each node receives a message and delivers it to a client of the next node."""
        for number, client in enumerate(self.receivers):
            self.receivers[number - 1].publish_acked(f"data/{number}", f"value {number}", retain=True)
            client.ack(PUBACK, client.expect_publish().packet_id)
            client.ping()

    def publish_from_each_node(self, topic):
        for client in self.receivers:
            client.publish_acked(topic, "x")

    def reject_jobs(self, count):
        worker = self.connect(self.nodes[0].port, "worker", "$queue/jobs")
        for _ in range(count):
            worker.ack(PUBACK, worker.expect_publish().packet_id, 0x80)
        worker.ping()
        worker.disconnect()

    def reconfigure(self, **settings):
        """Changes the configuration of all nodes, and reloads it on all but the queried one."""
        for node in self.nodes:
            node.settings.update(settings)
            pathlib.Path(node.config_path).write_text(node._configuration())
            if node is not self.queried:
                assert ask(node, "POST", "/config/reload", {}, token=ADMIN)[0] == 200, "a reload failed"


class BySide(dict):
    """A value that each side has its own of, such as a cursor."""


class Comparison:
    def __init__(self, old, new):
        self.sides = (old, new)
        self.count = len(new.nodes)
        self.last_node = f"tern-{self.count - 1}"
        self.outcomes = set()
        self.compared = self.problems = 0

    def report(self, title, lines=()):
        self.problems += 1
        print(f"{self.count} node(s): {title}", *(f"    {line}" for line in lines), sep="\n", flush=True)

    def each(self, action):
        return BySide({side: action(side) for side in self.sides})

    def diff(self, name, answers):
        old, new = (list_fields({**answer, "body": normalize(name, answer["body"])}) for answer in answers.values())
        return [line for line in difflib.unified_diff(old, new, n=0, lineterm="") if not line.startswith(("@@", "---", "+++"))]

    def compare(self, name, fields, answers, outcome=None):
        """Reports a difference, or else an outcome that is not the expected one. Returns the bodies."""
        self.compared += 1
        answer = answers[self.sides[1]]
        found = "success" if answer["status"] == 200 else "failure"
        if answer["status"] not in (0, 401, 403):
            self.outcomes.add((name, found))
        title = f"{name} {json.dumps({key: '...' if isinstance(value, BySide) else value for key, value in fields.items()})}"
        if lines := self.diff(name, answers):
            self.report(f"{title} differs (- TERNMQ_OLD, + TERNMQ)", lines)
        elif outcome not in (None, found):
            self.report(f"{title} should be a {outcome}", [json.dumps(answer)])
        return self.each(lambda side: answers[side]["body"])

    def send(self, name, fields, token=ADMIN):
        return self.each(lambda side: side.send(name, fields, token))

    def ok(self, name, /, **fields):
        return self.compare(name, fields, self.send(name, fields), "success")

    def fails(self, name, /, **fields):
        self.compare(name, fields, self.send(name, fields), "failure")

    def pages(self, name, /, **fields):
        bodies = self.ok(name, **fields)
        while all(body.get("next") for body in bodies.values()):
            bodies = self.ok(name, **fields, cursor=self.each(lambda side: bodies[side]["next"]))

    def settled(self, name, condition=lambda body: True, /, **fields):
        """Repeats a read until both answers meet the condition and agree, or time is up. A failed run waits less."""
        end = time.monotonic() + (2 if self.problems else DEADLINE_S) * SLOWNESS

        def meets(answer):
            with contextlib.suppress(LookupError):
                return answer["status"] == 200 and condition(answer["body"])

        def attempt():
            answers = self.send(name, fields)
            is_met = all(map(meets, answers.values()))
            return (answers, is_met) if (is_met and not self.diff(name, answers)) or time.monotonic() > end else None
        answers, is_met = wait_for(attempt, name, 10 * DEADLINE_S, 0.1)
        self.compare(name, fields, answers, "success")
        if not is_met and not self.diff(name, answers):
            self.report(f"{name} {fields} did not reach the expected state", map(json.dumps, answers.values()))

    def make_common_failures(self):
        """Gives each call wrong tokens and parameters. A rejected token does not count towards coverage."""
        for name, (verb, path, texts) in self.sides[1].calls.items():
            unknown = dict.fromkeys(re.findall(r"{(\w+)}", path), "none")
            self.compare(name, unknown, self.send(name, unknown, "x" * 32), "failure")
            if verb != "GET":
                self.compare(name, unknown, self.send(name, unknown, READ), "failure")
            if unknown and "feed_id" not in unknown:
                self.compare(name, unknown, self.send(name, unknown))
            for parameter, value in (("tenant", "none"), ("cursor", "*")):
                if parameter in texts and verb == "GET":
                    self.compare(name, {**unknown, parameter: value}, self.send(name, {**unknown, parameter: value}))
            if not unknown and not texts or name in ("GetConfig", "GetAccountStatus"):
                self.fails(name, unknown_parameter=1)

    def run(self):
        self.compare("OpenAPI", {}, self.each(lambda side: {"status": 200, "body": side.call("GET", "/openapi.json")}))
        self.make_common_failures()
        for step in STEPS:
            step(self)
        for name in self.sides[1].calls:
            for outcome in ("success", "failure"):
                if (name, outcome) not in self.outcomes and (name, self.count, outcome) not in NOT_COVERED:
                    self.report(f"{name} has no {outcome}: add one to admin_calls.py")


def main():
    programs = [os.path.abspath(program) for program in (os.environ["TERNMQ_OLD"], broker_program())]
    problems = 0
    for count in map(int, sys.argv[1:] or (1, 3)):
        with contextlib.ExitStack() as stack:
            comparison = Comparison(*(Side(stack, program, count) for program in programs))
            comparison.run()
        print(f"{count} node(s): {len(comparison.sides[1].calls)} calls, {comparison.compared} answers compared, "
              f"{comparison.problems} problems", flush=True)
        problems += comparison.problems
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
