"""What an operator sees of tenants, and how the admin API is divided between them."""

import concurrent.futures
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "integration")]

from harness import BrokerProcess, main, wait_for  # noqa: E402
from raw_client import CONNACK, RawClient, connect_packet  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.http_service import HttpService  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

TENANTS = [{"name": "acme"}, {"name": "beta"}]
OPERATOR, ACME, BETA = "o" * 32, "a" * 32, "b" * 32


class OperatorCase(unittest.TestCase):
    def start(self, settings=None):
        self.node = BrokerProcess({"cluster.shards": 2, "node.threads": 1, **(settings or {})})
        self.ports = {name: self.node.add_listener(tenant=name) for name in ("acme", "beta", "$global")}
        self.enterContext(self.node)

    def ctl(self, line):
        code, out, err = ternctl("--endpoint", f"127.0.0.1:{self.node.admin_port}", *line.split())
        self.assertEqual(code, 0, err)
        return out + err

    def await_text(self, line, text):
        wait_for(lambda: text in self.ctl(line), text, 30, 0.2)

    def log_in(self, port, user):
        with RawClient(port, connect=False) as client:
            client.send(connect_packet("plug", username=user, password="factory"))
            return client.expect(CONNACK).reason


class Division(OperatorCase):
    def test_calls_wait_and_a_stalled_tenant_holds_up_only_itself(self):
        tokens = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tokens")
        tokens.write_text(f"{OPERATOR} write op\n{ACME} write a tenant=acme\n{BETA} write b tenant=beta\n")
        self.start({"tenants": TENANTS, "admin.token_file": str(tokens)})
        for _ in range(100):
            stalled = self.enterContext(socket.create_connection(("127.0.0.1", self.node.admin_port)))
            stalled.sendall(f"POST /api/v1/publish HTTP/1.1\r\nAuthorization: Bearer {ACME}\r\n"
                            "Content-Type: application/json\r\nContent-Length: 9\r\n\r\n".encode())
        wait_for(lambda: self.node.metric("ternmq_admin_connections_dropped_total", reason="busy") >= 68, "refusals")
        self.assertGreater(self.node.metric("ternmq_admin_calls_waiting"), 0)
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            codes = pool.map(lambda token: ask(self.node, "POST", "/publish", {"topic": "t", "qos": 1}, token=token)[0],
                             [BETA, OPERATOR] * 40)
            self.assertEqual(set(codes), {200})
        self.node.await_lines("tenant acme: 32 calls are already open")

    def test_each_tenant_gets_a_trace_and_a_feed_whatever_the_others_hold(self):
        self.start({"tenants": [{"name": f"t{number}"} for number in range(9)]})

        def trace(tenant, **fields):
            return ask(self.node, "POST", "/traces", {"tenant": tenant, "filter": "#", **fields})[0]
        self.assertEqual([trace("t0", events_max=10_000) for _ in range(2)], [200, 409])
        self.assertEqual([trace(f"t{number // 4}") for number in range(1, 34)], [200] * 32 + [409])
        self.assertEqual([ask(self.node, "GET", f"/feeds/{number}?tenant=t{number // 8}")[0] for number in range(66)],
                         [200] * 65 + [409])


class Warnings(OperatorCase):
    def test_the_first_tenant_says_whom_it_locks_out_and_spares_a_global_listener(self):
        self.start()
        with open((ends := os.openpty())[0], "r+b", 0) as keyboard, open(ends[1], "r+b", 0) as terminal:
            keyboard.write(b"n\n")
            done = subprocess.run([os.environ["TERNCTL"], "--endpoint", f"127.0.0.1:{self.node.admin_port}", "tenant", "add",
                                   "acme"], stdin=terminal, stderr=terminal, timeout=60)
        self.assertEqual((done.returncode, self.log_in(self.node.port, "factory")), (1, 0))
        self.assertIn(f"anonymously on 127.0.0.1:{self.node.port};", self.ctl("tenant add acme"))
        self.assertEqual(self.ctl("tenant add beta"), "added tenant beta\n")
        self.assertEqual([self.log_in(port, "factory") for port in (self.ports["$global"], self.node.port)], [0, 0x86])
        self.await_text("explain --client plug", "since the first tenant")

    def test_quotas_beyond_the_node_are_reported_wherever_they_are_set(self):
        self.start({"tenants": [{"name": "acme", "max_stored_bytes": "1000TiB"}], "node.memory": "1GiB"})
        words = "max_stored_bytes add up to 1000TiB"
        self.node.await_lines(words)
        self.assertIn(words, self.ctl("config reload"))
        checked = subprocess.run([self.node.program, "--config", self.node.config_path, "--check"],
                                 capture_output=True, text=True, timeout=60)
        self.assertIn(words, checked.stderr)
        self.assertIn("but the nodes have 1GiB", self.ctl("tenant add beta --max-sessions 2_000_000"))
        self.assertNotIn("memory", self.ctl("tenant set beta --max-sessions unlimited --publish-bytes-rate 5MiB/s"))


class Diagnosis(OperatorCase):
    def test_a_tenant_at_its_quotas_is_listed_and_explained(self):
        self.start({"tenants": [{"name": "acme", "max_connections": 1, "max_stored_bytes": "10KiB"}]})
        meter = self.enterContext(RawClient(self.ports["acme"], client_id="meter", keepalive=0))
        meter.publish_acked("big", bytes(20_000), retain=True)
        self.await_text("tenant list", "max_connections,max_stored_bytes")
        self.assertRegex(self.ctl("tenant list"), r"connections=1/1,stored_bytes=[\d.]+KiB/10KiB")
        self.assertRegex(self.ctl("tenant show acme"), r"\nretained +(20\d\d\d|19\.\d+KiB)")
        self.assertRegex(self.ctl("explain --client meter --tenant acme"), r"max_connections \(1 of 1\).* of 10KiB")
        line = "explain --tenant acme --from meter --topic big --retain "
        self.assertRegex(self.ctl(line + "--qos 0"), r"^Nobody.*max_stored_bytes \(")
        self.assertNotIn("Nobody", self.ctl(line + "--size 0"))
        wait_for(lambda: {"tenant_full", "tenant_at_quota", "tenant_unknown"} <= {
            each["kind"] for each in ask(self.node, "GET", "/problems")[1]["problems"]}, "the problems", 60, 0.2)

    def test_explain_finds_a_client_in_its_tenant(self):
        self.start({"tenants": TENANTS})
        RawClient(self.ports["beta"], client_id="brief", props={"session_expiry_interval": 1}).disconnect()
        self.assertEqual(ask(self.node, "POST", "/users", {"name": "ann", "password": "new", "tenant": "acme"})[0], 200)
        self.assertEqual(self.log_in(self.node.port, "ann"), 0x86)
        self.await_text("explain --client plug --tenant acme", "wrong password")
        self.assertIn("known in tenant acme;", self.ctl("explain --client plug"))
        for name in ("beta", "$global"):
            self.enterContext(RawClient(self.ports[name], client_id="panel"))
        self.assertIn("among the global clients, in tenant beta;", self.ctl("explain --topic t --to panel --tenant acme"))
        self.await_text("explain --client brief --tenant beta", "Its session has expired")

    def test_explain_says_that_a_topic_is_outside_the_subscribers_tenant(self):
        self.start({"tenants": TENANTS})
        for name, props in (("clean", {}), ("durable", {"session_expiry_interval": 100})):
            self.enterContext(RawClient(self.ports["acme"], client_id=name, props=props)).subscribe("#")
            for topic in ("a/1", "$tenant/beta/a"):
                self.assertIn("none of its subscriptions matches. The topic lies outside the client's tenant.",
                              self.ctl(f"explain --topic {topic} --to $tenant/acme/{name}"))

    def test_explain_knows_sizes_the_retained_store_and_what_a_sink_excludes(self):
        service = self.enterContext(HttpService())
        self.start({"tenants": TENANTS, "mqtt.retain_max_messages": 1, "mqtt.max_packet_size": "1MiB", "mqtt.sys_interval": 0,
                    "sinks": [{"name": "app", "tenant": "acme", "filter": "a/#", "exclude": ["a/debug"], "max_bytes": "4MiB",
                               "http": {"url": service.url}}]})
        self.assertIn("kept for 1 sink", self.ctl("explain --tenant acme --topic a/heat"))
        self.assertRegex(self.ctl("explain --tenant acme --topic a/debug"), "skipped +the sink's exclude")
        self.assertIn("mqtt.max_packet_size", self.ctl("explain --topic t --size 1MiB"))
        with RawClient(self.node.port) as client:
            for topic, is_refused in (("one", False), ("one", False), ("two", True)):
                self.assertEqual("retained store is full" in self.ctl(f"explain --topic {topic} --retain"), is_refused)
                self.assertEqual(client.publish_acked(topic, b"x", retain=True).reason >= 0x80, is_refused)

    def test_explain_knows_a_tenants_share_of_the_retained_store(self):
        self.start({"tenants": TENANTS, "mqtt.retain_max_messages": 24})
        refusals = []
        with RawClient(self.ports["acme"]) as client:
            for number in range(24):
                forecast = self.ctl(f"explain --tenant acme --topic t/{number} --retain")
                refusals.append(client.publish_acked(f"t/{number}", b"x", retain=True).reason >= 0x80)
                self.assertEqual("share of the retained store" in forecast, refusals[-1], number)
        self.assertEqual(set(refusals), {False, True})
        self.assertNotIn("Nobody", self.ctl("explain --tenant beta --topic t --retain"))

    def test_explain_knows_that_qos_0_of_a_full_tenant_is_not_stored(self):
        self.start({"tenants": [{"name": "acme", "max_stored_bytes": "10KiB"}], "mqtt.queue_qos0": True})
        self.ctl("stream add all $tenant/+/t --max-bytes 4MiB --max-age 1d")
        with RawClient(self.ports["acme"], 4, "panel", clean=False) as panel:
            panel.subscribe("t", qos=1)
            panel.disconnect()
        line = "explain --topic $tenant/acme/t --qos 0"
        self.await_text(line, "queued for 1 subscriber and kept in 1 stream")
        with RawClient(self.ports["acme"]) as client:
            client.publish_acked("big", bytes(20_000), retain=True)
        self.await_text(line, "It would be dropped for 1 subscriber.")


if __name__ == "__main__":
    main()
