"""Tenants' quotas, usage and metrics on real nodes. tests/tenancy has the details and the timing."""

import itertools
import os
import subprocess
import tempfile
import unittest

from harness import BrokerProcess, main, wait_for
from raw_client import CONNACK, RawClient, connect_packet, publish_packet
from support.admin_port import ask
from support.broker_process import parse_metrics
from support.cluster import Cluster, are_leaders_spread
from support.programs import needs

ADMIN, CONFINED = "a" * 32, "c" * 32
DURABLE = {"clean": False, "props": {"session_expiry_interval": 10_000}}
QUOTA_EXCEEDED = 0x97


class QuotaCase(unittest.TestCase):
    def start(self, count, **quotas):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        settings = {"auth.allow_anonymous": True, "node.threads": 2}
        for key, text in (("auth.acl_file", "topic readwrite #\ntopic readwrite $tenant/#\n"),
                          ("admin.token_file", f"{ADMIN} write admin\n{CONFINED} write ann tenant=acme\n")):
            settings[key] = os.path.join(folder, key)
            with open(os.open(settings[key], os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
                file.write(text)
        broker = Cluster(count, settings) if count > 1 else BrokerProcess(settings)
        self.nodes = list(broker.nodes) if count > 1 else [broker]
        self.ports = [node.add_listener(tenant="acme") for node in self.nodes]
        self.enterContext(broker)
        if count > 1:
            wait_for(lambda: are_leaders_spread(self.nodes), "settled leaders", 60, 0.1)
        self.post("/tenants", name="acme", **quotas)

    def post(self, path, status=200, token=ADMIN, **body):
        got, response, _ = ask(self.nodes[0], "POST", path, body, token=token)
        self.assertEqual(got, status, response)
        return str(response)

    def join(self, node, name=None, **options):
        return self.enterContext(RawClient(self.ports[node], client_id=name, deadline_s=30, **options))

    def knock(self, node, name, version=5, **options):
        client = self.join(node, name, version=version, connect=False)
        client.send(connect_packet(name, version, **options))
        return client

    def await_usage(self, **expected):
        def matches(node):
            usage = ask(node, "GET", "/tenants/acme", token=CONFINED)[1]["usage"]
            return all(int({**usage["rejections"], **usage}[key]) == value for key, value in expected.items())
        wait_for(lambda: all(map(matches, self.nodes)), f"the usage {expected} on every node", 30, 0.05)

    def await_full(self, count):
        wait_for(lambda: all(node.metric("ternmq_tenants_full") == count for node in self.nodes), "ternmq_tenants_full", 30, 0.1)


class SingleNodeTest(QuotaCase):
    def test_expired_messages_of_an_offline_session_free_a_full_tenant(self):
        self.start(1, max_stored_bytes=10_000)
        away = self.join(0, "away", **DURABLE)
        away.subscribe("t", qos=1)
        away.disconnect()
        for client_id in ("$before", "behind"):
            with RawClient(self.nodes[0].port, client_id=client_id, **DURABLE) as other:
                other.subscribe("t", qos=1)
                other.disconnect()
        with RawClient(self.nodes[0].port) as other:
            other.publish_acked("t", b"x", props={"message_expiry_interval": 1})
        publisher = self.join(0)
        publisher.publish_acked("t", b"x" * 10_000, props={"message_expiry_interval": 4})
        self.await_full(1)
        self.await_full(0)
        self.assertEqual(self.nodes[0].metric("ternmq_messages_dropped_total", reason="expired"), 1, "others were swept too")
        wait_for(lambda: publisher.publish_acked("t", b"x").reason == 0, "an accepted publish")

    def test_mqtt_3_clients_are_refused_after_a_restart(self):
        self.start(1, max_sessions=1, max_subscriptions=1, max_stored_bytes=1000)
        client = self.join(0, "old", **DURABLE)
        client.subscribe("t", qos=1)
        client.disconnect()
        publisher = self.join(0)
        publisher.publish_acked("t", b"x" * 1000)
        publisher.disconnect()
        self.nodes[0].stop()
        self.nodes[0].start_again()
        self.nodes[0].await_ready()
        self.knock(0, "new", version=4, clean=False).expect(CONNACK, reason=3)
        client = self.join(0, version=4)
        self.assertEqual(client.subscribe("t").reasons, [0x80])
        client.publish("t", b"x", qos=1)
        self.assertIsNone(client.expect_closed(), "the message is not acknowledged")
        self.join(0, "old", **DURABLE).expect_publish(b"x" * 1000)
        self.await_usage(connections=1, sessions=1, max_sessions=1, max_subscriptions=1, max_stored_bytes=1)
        self.nodes[0].await_lines("a tenant has reached a quota", 3)
        self.assertEqual(self.nodes[0].metric("ternmq_quota_rejections_total", quota="max_sessions"), 1)

    def test_the_api_publishes_within_the_rate(self):
        self.start(1, publish_bytes_rate=1)
        self.post("/publish", token=CONFINED, topic="t", text="x" * 1000)
        self.assertIn("publish_bytes_rate", self.post("/publish", 503, CONFINED, topic="t", text="x"))
        self.post("/publish", topic="$tenant/acme/t", text="x")
        self.join(0).publish("t", b"a paused publisher does not keep the node from stopping")

    def test_the_usage_shows_what_the_api_publishes(self):
        self.start(1, publish_rate=5)
        accepted = []

        def is_reached():
            accepted.append(ask(self.nodes[0], "POST", "/publish", {"topic": "t", "text": "x"}, token=CONFINED)[0] == 200)
            return ask(self.nodes[0], "GET", "/tenants/acme", token=CONFINED)[1]["usage"].get("reached") == ["publish_rate"]
        wait_for(is_reached, "the rate in the usage", 30, 0.02)
        self.await_usage(messages_received=sum(accepted), publish_rate=0, publish_bytes_rate=0)

    @needs("promtool")
    def test_metrics_need_a_token_and_show_its_tenant(self):
        self.start(1, max_connections=5)
        self.post("/tenants", name="other")
        for tenant in ("acme", "other"):
            self.post("/streams", tenant=tenant, name="s", filters=["s"], partitions=1, max_bytes="16MiB")
        self.join(0).publish("t", b"x")
        self.await_usage(messages_received=1, bytes_received=7, stored_bytes=16 << 20)
        node = self.nodes[0]
        self.assertEqual(node.get("/api/v1/tenant-metrics")[0], 401)
        for token, tenants in ((ADMIN, {"acme", "other"}), (CONFINED, {"acme"})):
            text = node.get("/api/v1/tenant-metrics", {"Authorization": f"Bearer {token}"})[1]
            subprocess.run(["promtool", "check", "metrics"], input=text, text=True, check=True)
            series = parse_metrics(text)
            self.assertEqual({labels["tenant"] for _, labels, _ in series}, tenants)
            self.assertIn(("ternmq_tenant_quota_used", {"tenant": "acme", "quota": "max_connections"}, 1), series)
            self.assertIn(("ternmq_tenant_stream_info", {"tenant": "acme", "name": "s", "id": "#1"}, 1), series)
        self.assertNotIn("acme", str(node.metrics()))


class ClusterTest(QuotaCase):
    def test_counts_hold_in_a_burst_and_through_the_loss_of_a_node(self):
        self.start(3, max_connections=30, max_sessions=20, max_subscriptions=30)
        burst = [self.knock(i % 3, f"d{i}", **DURABLE) for i in range(90)]
        durable = [client for client in burst if client.expect(CONNACK).reason == 0]
        self.assertIn(len(durable), range(20, 24))
        self.await_usage(connections=len(durable), sessions=len(durable))
        for client in durable:
            self.assertEqual(client.subscribe("t").reasons, [0])
        self.await_usage(subscriptions=len(durable))
        codes = self.join(2).subscribe(*map(str, range(12))).reasons
        self.assertEqual(codes.count(0), 30 - len(durable))
        self.await_usage(subscriptions=30)
        for client in durable:
            self.assertEqual(client.subscribe("new", "t").reasons, [QUOTA_EXCEEDED, 0])
            client.disconnect()

        for i in range(29):
            self.join(2, f"e{i}")
        self.await_usage(connections=30)
        for i in range(6):
            self.knock(i % 3, f"excess{i}").expect(CONNACK, reason=QUOTA_EXCEEDED)
        self.join(0, "e0")

        killed = self.nodes.pop()
        killed.kill()
        for i, client in enumerate(durable):
            self.join(i % 2, client.client_id, **DURABLE)
        self.knock(0, "excess", **DURABLE).expect(CONNACK, reason=QUOTA_EXCEEDED)
        killed.start_again()
        self.nodes.append(killed.await_ready(60))
        self.await_usage(connections=len(durable) + 1, sessions=len(durable), subscriptions=len(durable))

    def test_stored_bytes_and_the_rate_hold_on_every_node(self):
        self.start(3, max_stored_bytes=10_000)
        clients = [self.join(node) for node in range(3)]
        back_end = self.enterContext(RawClient(self.nodes[1].port))
        back_end.publish_acked("$tenant/acme/r", b"x" * 10_000, retain=True)
        self.await_full(1)
        for client, topic in [*itertools.product(clients, ["t"]), (back_end, "$tenant/acme/t")]:
            self.assertEqual(client.publish_acked(topic, b"x").reason, QUOTA_EXCEEDED)
        self.assertLess(back_end.publish_acked("t", b"x").reason, 0x80)
        self.assertIn("max_stored_bytes", self.post("/publish", 503, topic="$tenant/acme/t", text="x", qos=1))
        self.post("/publish", token=CONFINED, topic="r", retain=True, qos=1)
        self.await_full(0)

        back_end.subscribe("$tenant/acme/t")
        self.post("/tenants/acme", publish_rate=200)
        for client in clients:
            client.send(publish_packet("t", b"x") * 300)
            client.close()
        for _ in range(900):
            back_end.expect_publish(b"x")
        self.await_usage(messages_received=904, max_stored_bytes=5, stored_bytes=0, connections=0)
        self.assertGreater(sum(node.metric("ternmq_quota_rejections_total", quota="publish_rate") for node in self.nodes), 0)


if __name__ == "__main__":
    main()
