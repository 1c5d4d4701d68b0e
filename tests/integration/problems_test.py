"""The list of problems in the API and in `ternctl health`, and the drain of the last serving node."""

import json
import concurrent.futures
import os
import pathlib
import re
import signal
import tempfile
import time
import unittest

from device import Device
from harness import OwnBrokerTest, free_port, main, wait_for
from lost_quorum_test import run_ternctl
from raw_client import CONNACK, RawClient, connect_packet
from support.admin_port import ask
from support.certificates import Authority
from support.cluster import Cluster, cluster_settings

SOURCE = pathlib.Path(__file__).resolve().parents[2]
READER = "reader-reader-reader"
HEALTHY = "CHECK  STATE  REASON\nlive   ok\nready  ok\n"


def list_problems(node, token=None):
    status, answer, _ = ask(node, "GET", "/problems", token=token)
    assert status == 200, answer
    return answer


def name_items(items):
    return {(item["kind"], item["subject"]) for item in items}


def await_problems(node, current, resolved=(), token=None):
    """Returns the items by kind, once the list has `current` and `resolved` and none of the latter is current."""
    def look():
        answer = list_problems(node, token)
        now, past = name_items(answer["problems"]), name_items(answer["resolved"])
        if set(current) <= now and set(resolved) <= past - now:
            return {item["kind"]: item for item in answer["resolved"] + answer["problems"]}
        return None

    try:
        return wait_for(look, f"{current}, and resolved {resolved}", 60, 0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}: {list_problems(node, token)}") from None


def await_complete_check(node):
    """Returns the list of a check that is later than this call and has heard every node."""
    def is_ready(each):
        return each["state"] == "up" and each.get("report", {}).get("serving")

    wait_for(lambda: all(map(is_ready, ask(node, "GET", "/overview")[1]["nodes"])), "all nodes", 60, 0.2)
    before = list_problems(node).get("time")
    return wait_for(lambda: (answer := list_problems(node)).get("time") != before and not answer["missing"] and answer,
                    "a complete check", 60, 0.2)


class Runbooks(unittest.TestCase):
    def test_every_kind_is_documented_and_has_a_runbook(self):
        table = (SOURCE / "broker/admin/overview/problem_kinds.h").read_text()
        kinds = re.findall(r'\{"(\w+)", k\w+, "\w+", "#([\w-]+)"\}', table)
        self.assertEqual(len(kinds), table.count('"#'))
        self.assertTrue(kinds)
        headings = re.findall(r"^## (.+)$", (SOURCE / "deploy/docs/runbooks.md").read_text(), re.MULTILINE)
        proto = (SOURCE / "proto/ternmq/admin/v1/problems.proto").read_text()
        for kind, anchor in kinds:
            self.assertIn(anchor, [heading.lower().replace(" ", "-") for heading in headings])
            self.assertRegex(proto, rf"string kind = .*\b{kind}\b")


class Standalone(OwnBrokerTest):
    def test_a_full_disk(self):
        device = Device(self, "160m")
        broker = self.start({"storage.free_bytes_min": "40MiB"}, data_dir=os.path.join(device.path, "data"))
        device.fill(leave=20 << 20)
        await_problems(broker, {("disk_full", "test-node")})
        device.give_back()
        await_problems(broker, (), {("disk_full", "test-node")})

    def test_every_user_of_tls_reports_an_expired_ca_until_it_is_replaced(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        authority = Authority(folder)
        cert, key = authority.issue("server", "localhost", days=1)
        old, _ = authority.issue_expired("old", "old")
        nobody, kafka = f"127.0.0.1:{free_port()}", pathlib.Path(folder, "kafka")
        kafka.write_text(f"bootstrap.servers={nobody}\nssl.ca.location={old}\n", encoding="ascii")
        bundle = pathlib.Path(folder, "bundle")
        bundle.write_bytes(pathlib.Path(authority.cert).read_bytes() + pathlib.Path(old).read_bytes())
        public = pathlib.Path(folder, "public")
        public.write_bytes(bundle.read_bytes() * 30)
        targets = {"http": {"url": f"https://{nobody}/", "tls": {"ca": old}},
                   "kafka": {"properties_file": str(kafka), "topic": "t"},
                   "postgresql": {"url": f"postgresql://u@{nobody}/d?sslrootcert={old}", "table": "t"}}
        broker = self.start({
            **cluster_settings(1)[0], "cluster.tls.cert": cert, "cluster.tls.key": key, "cluster.tls.ca": str(bundle),
            "auth.http.url": f"https://{nobody}/", "auth.http.ca_file": old,
            "bridges": [{"name": name, "addresses": [f"mqtts://{nobody}"], "tls": {"ca": ca}, "topics": [{"filter": name}]}
                        for name, ca in (("private", old), ("public", str(public)))],
            "hooks": [{"name": "audit", "grpc": nobody, "tls": {"ca": old}, "intercept": {"topics": ["audited"]}}],
            "sinks": [{"name": name, "filter": name, name: target} for name, target in targets.items()],
        }, listener={"type": "mqtts", "tls": {"cert": cert, "key": key, "client_ca": old}})

        def list_expiring():
            return {(item["subject_type"], item["subject"]) for item in list_problems(broker)["problems"]
                    if item["kind"] == "certificate_expiring"}

        expected = {("cluster", ""), ("auth", ""), ("bridge", "private"), ("hook", "audit"),
                    ("listener", f"127.0.0.1:{broker.port}"), *(("sink", name) for name in targets)}
        self.assertEqual(wait_for(list_expiring, "the first check", 60, 0.2), expected)
        self.assertEqual(time.gmtime(broker.metric("ternmq_tls_expiry_timestamp_seconds", type="bridge")).tm_year, 2020)
        authority.issue("old", "old")
        wait_for(lambda: list_expiring() == {("cluster", "")}, "the renewal", 60, 0.2)
        self.assertEqual(len(broker.await_lines("must be renewed")), len(expected))

    def test_queue_bridge_hook_and_certificate_with_a_read_token(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        tokens, wrong = os.path.join(folder, "tokens"), os.path.join(folder, "wrong")
        pathlib.Path(tokens).write_text(f"{READER} read bob\n", encoding="ascii")
        pathlib.Path(wrong).write_text("wrong-wrong-wrong-wrong\n", encoding="ascii")
        authority = Authority(folder)
        cert, key = authority.issue_expired("server", "localhost")
        secure = self.start(listener={"type": "mqtts", "tls": {"cert": cert, "key": key}})
        nobody = f"127.0.0.1:{free_port()}"
        broker = self.start({
            "admin.token_file": tokens, "mqtt.durable_queue_messages": 2,
            "bridges": [{"name": "central", "addresses": [f"mqtt://{nobody}"], "queue": {"messages": 5},
                         "topics": [{"filter": "work/#", "direction": "out", "qos": 1}]}],
            "hooks": [{"name": "audit", "grpc": nobody, "intercept": {"topics": ["audited/#"]}}]})
        slow = "slow\u202e<b>"
        with RawClient(broker.port, client_id=slow, props={"session_expiry_interval": 600}) as client:
            client.subscribe("work/#", qos=1)
            client.disconnect()
        publisher = self.enterContext(RawClient(broker.port, keepalive=0))
        wait_for(lambda: "queue" in ask(broker, "GET", "/bridges", token=READER)[1]["bridges"][0], "the bridge's queue")
        for _ in range(6):
            publisher.publish_acked("work/item", b"secret")
        publisher.publish("audited/item", b"secret")

        address = f"127.0.0.1:{secure.port}"
        found = await_problems(secure, {("certificate_expiring", address)})
        self.assertEqual(found["certificate_expiring"]["runbook"], "runbooks.md#ternmqcertificateexpiresnow")
        authority.issue("server", "localhost", days=30)

        expected = {("queue_full", slow), ("bridge_disconnected", "central"), ("bridge_queue_full", "central"),
                    ("hook_failing", "audit")}
        found = await_problems(broker, expected, token=READER)
        self.assertEqual(name_items(found.values()), expected)
        self.assertIn("unreachable", found["hook_failing"]["message"])
        self.assertNotIn("secret", json.dumps(found))

        done = run_ternctl(broker, "--token-file", tokens, "health")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertRegex(done.stdout, rf"^{HEALTHY}\nPROBLEM .*\ncritical +\S+Z +bridge central +runbooks.md#\w+ +the queue")
        self.assertIn("client slow\\u202", done.stdout)
        shown = json.loads(run_ternctl(broker, "--token-file", tokens, "--output", "json", "health").stdout)
        self.assertEqual((shown["ready"], name_items(shown["problems"])), ({"ok": True}, expected))
        done = run_ternctl(broker, "--token-file", tokens, "health", "--live")
        self.assertEqual(done.stdout, HEALTHY.removesuffix("ready  ok\n"))

        self.assertEqual(ask(broker, "GET", "/problems")[0], 401)
        done = run_ternctl(broker, "health")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, HEALTHY, ""))
        self.assertIn("token", json.loads(run_ternctl(broker, "--output", "json", "health").stdout)["problems_error"])
        for file in (os.path.join(folder, "absent"), wrong):
            done = run_ternctl(broker, "--token-file", file, "health")
            self.assertEqual((done.returncode, done.stdout), (0, HEALTHY))
            self.assertIn("cannot list problems", done.stderr)
        self.assertEqual(len(broker.await_lines("admin call refused")), 1, "only the wrong token is logged")

        await_problems(secure, (), {("certificate_expiring", address)})
        done = run_ternctl(secure, "health")
        self.assertEqual(done.returncode, 0)
        self.assertRegex(done.stdout, rf"\nRESOLVED .*\n\S+Z +\S+Z +listener {address} ")


class ThreeNodes(unittest.TestCase):
    def test_a_node_goes_down_and_returns_and_then_the_quorum_is_lost(self):
        with Cluster(3, {"cluster.shards": 3}) as nodes:
            for node in nodes[:2]:
                answer = await_complete_check(node)
                self.assertEqual((answer["problems"], answer["resolved"]), ([], []))
            nodes[2].kill()
            outage = {("node_down", "tern-2"), ("under_replicated", "")}
            since = min(await_problems(node, outage)["node_down"]["since"] for node in nodes[:2])
            done = run_ternctl(nodes[0], "health")
            self.assertEqual(done.returncode, 0)
            self.assertRegex(done.stdout, r"critical .* runbooks.md#ternmqnodedown +node tern-2 is down\n")

            nodes[2].start_again().await_ready(60)
            wait_for(lambda: await_problems(nodes[2], (), outage)["node_down"]["since"] == since, "both peers' lists", 60, 0.2)
            await_problems(nodes[0], (), outage)

            nodes[1].pause()
            nodes[2].pause()
            lost = {("quorum_lost", ""), ("node_unreachable", "tern-1"), ("node_unreachable", "tern-2")}
            await_problems(nodes[0], lost)
            self.assertEqual({each["node"] for each in list_problems(nodes[0])["missing"]}, {"tern-1", "tern-2"})
            done = run_ternctl(nodes[0], "health")
            self.assertEqual(done.returncode, 1)
            self.assertIn("runbooks.md#ternmqquorumlost", done.stdout)
            for node in nodes[1:]:
                node.process.send_signal(signal.SIGCONT)
            await_problems(nodes[0], (), lost)

    def test_simultaneous_drains_leave_one_node_serving(self):
        with Cluster(3, {"cluster.shards": 3}) as nodes, concurrent.futures.ThreadPoolExecutor(3) as pool:
            await_complete_check(nodes[0])
            drains = [pool.submit(ask, nodes[number], "POST", f"/cluster/members/tern-{number}/drain") for number in range(3)]
            statuses = [drain.result()[0] for drain in drains]
            self.assertEqual(sorted(statuses), [200, 200, 409])
            last = f"tern-{statuses.index(409)}"
            done = run_ternctl(nodes[0], "cluster", "drain", last, "--force", "--wait")
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_last_serving_node_is_drained_only_by_force(self):
        cluster = Cluster(3, {"cluster.shards": 3})
        cluster[2].settings["node.role"] = "arbiter"
        self.addCleanup(cluster.__exit__, None, None, None)
        for node in cluster:
            node.start(ready=False)
        for node in cluster:
            wait_for(lambda node=node: run_ternctl(node, "health").returncode == 0, "the node to serve", 60, 0.2)
        first, last, _ = cluster
        await_complete_check(last)
        self.assertEqual(run_ternctl(last, "cluster", "drain", "tern-0", "--wait").returncode, 0)

        for version, reason in ((5, 0x9C), (4, 3)):
            with RawClient(first.port, version, connect=False) as client:
                client.send(connect_packet("fixed", version))
                client.expect(CONNACK, reason=reason)
                client.expect_closed()
        self.assertIn("drained", ask(last, "GET", "/explain/clients/fixed")[1]["client"]["last_refusal"]["detail"])
        with RawClient(first.port, connect=False) as client:
            client.send(b"GET / HTTP/1.1\r\n\r\n")
            client.expect_closed()

        done = run_ternctl(last, "cluster", "drain", "tern-1")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "tern-1 is the last one that serves clients.*--force")
        self.assertEqual(ask(last, "POST", "/cluster/members/tern-1/drain", {"force": False})[0], 409)
        self.assertEqual(run_ternctl(last, "cluster", "drain", "tern-0").returncode, 0, "a repeated drain changes nothing")
        answer = await_complete_check(last)
        self.assertEqual((answer["problems"], answer["resolved"]), ([], []))
        RawClient(last.port).close()

        self.assertEqual(run_ternctl(last, "cluster", "drain", "tern-1", "--force").returncode, 0)
        await_problems(last, {("no_serving_node", "")})
        self.assertEqual(run_ternctl(last, "cluster", "resume", "tern-0").returncode, 0)
        await_problems(last, (), {("no_serving_node", "")})
        wait_for(lambda: first.get("/readyz")[0] == 200, "the resumed node", 30)
        RawClient(first.port).close()


if __name__ == "__main__":
    main()
