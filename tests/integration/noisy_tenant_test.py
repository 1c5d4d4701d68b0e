"""G13: one tenant does anything at random, as hard as it can, while every operation of a quiet one must succeed."""

import concurrent.futures
import contextlib
import os
import random
import tempfile
import unittest

from harness import BrokerProcess, main, wait_for
from raw_client import PUBACK, Closed, RawClient, publish_packet
from support.admin_port import ask
from support.cluster import Cluster, are_leaders_spread
from support.seed import SEED

TOKENS = {"admin": "a" * 32, "loud": "l" * 32, "quiet": "q" * 32}
DURABLE = {"clean": False, "props": {"session_expiry_interval": 10_000}}
QUOTAS = {"max_connections": 100, "max_sessions": 20, "max_subscriptions": 2000, "publish_bytes_rate": 40 << 20}
SETTINGS = {"auth.allow_anonymous": True, "node.threads": 2, "node.memory": "192MiB", "cluster.shards": 4,
            "mqtt.max_packet_size": "2MiB", "mqtt.retain_max_messages": 1000, "mqtt.retain_max_bytes": "4MiB",
            "mqtt.durable_queue_messages": 1000, "mqtt.max_queued_messages": 1000}
QUIET_ROUNDS_MAX = 60


class Noise:
    """Each act alone would exhaust a resource of the cluster. What it has opened stays open."""

    ACTS = ("stall_subscribers", "stall_uploads", "use_long_filters", "retain_many", "retain_large", "flood_sessions",
            "flood_queue", "leave_wills", "call_api")

    def __init__(self, case, tenant, seed):
        self.case, self.tenant, self.random = case, tenant, random.Random(seed)
        self.port = self.random.choice(case.ports[tenant])
        self.name = f"n{seed}"

    def play(self, act):
        with contextlib.suppress(AssertionError, Closed, OSError):  # The broker may refuse it anything.
            getattr(self, act)()

    def connect(self, **options):
        return self.case.enterContext(RawClient(self.port, deadline_s=30, **options))

    def flood(self, topics, size, **options):
        with self.connect() as client:
            for topic in topics:
                client.publish(topic, bytes(size), 1, **options)
            for _ in topics:
                client.expect(PUBACK)

    def stall_subscribers(self):
        for number in range(8):
            self.connect(version=self.random.choice((4, 5)), receive_buffer=4096).subscribe(f"{self.name}/{number}", qos=1)
        size = self.random.randrange(100_000, 1_000_000)
        self.flood([f"{self.name}/{number % 8}" for number in range(200_000_000 // size)], size)

    def stall_uploads(self):
        for _ in range(60):
            with contextlib.suppress(OSError):
                self.connect().send(publish_packet("upload", bytes(2_000_000))[:-1])

    def use_long_filters(self):
        client = self.connect(**self.random.choice(({}, DURABLE)))
        for batch in range(50):
            client.subscribe(*(f"{batch}/{number}/{'x' * 60_000}" for number in range(20)))

    def retain_many(self):
        self.flood([f"{self.name}/{number}" for number in range(1500)], 10, retain=True)

    def retain_large(self):
        for size in (self.random.randrange(20_000, 50_000), 200):
            self.flood([f"{self.name}/{size}/{number}" for number in range(250)], size, retain=True)

    def flood_sessions(self):
        self.flood(["status"] * 2500, self.random.randrange(1000))

    def flood_queue(self):
        self.flood(["job"] * 1000, self.random.randrange(3000, 6000))

    def leave_wills(self):
        for number in range(100):
            topic = self.random.choice(("status", "job", f"{self.name}/{number}"))
            self.connect(will={"topic": topic, "payload": bytes(50_000), "qos": self.random.randrange(3), "retain": True}).close()

    def call_api(self):
        def publish(_):
            ask(self.case.nodes[0], "POST", "/publish", {"topic": "status", "text": "x", "qos": 1}, token=TOKENS[self.tenant])

        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            list(pool.map(publish, range(200)))


class NoisyTenantTest(unittest.TestCase):
    def start(self, count, max_stored_bytes):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        settings = dict(SETTINGS)
        tokens = "".join(f"{token} write {name}{'' if name == 'admin' else f' tenant={name}'}\n"
                         for name, token in TOKENS.items())
        for key, text in (("auth.acl_file", "topic #\ntopic $tenant/#\ntopic $queue/#\n"), ("admin.token_file", tokens)):
            settings[key] = os.path.join(folder, key)
            with open(os.open(settings[key], os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
                file.write(text)
        broker = Cluster(count, settings) if count > 1 else BrokerProcess(settings)
        self.nodes = list(broker.nodes) if count > 1 else [broker]
        self.ports = {name: [node.add_listener(tenant=name) for node in self.nodes] for name in ("loud", "quiet")}
        self.enterContext(broker)
        if count > 1:
            wait_for(lambda: are_leaders_spread(self.nodes, 4), "settled leaders", 60, 0.1)
        for name in self.ports:
            self.call("admin", "/tenants", {"name": name, "max_stored_bytes": max_stored_bytes, **QUOTAS})
        self.call("admin", "/queues", {"name": "jobs", "filter": "$tenant/+/job", "max_bytes": "2MiB"})
        self.open_back_end("$tenant/+/status", client_id="away", **DURABLE).disconnect()
        self.slow_back_end = self.open_back_end("$tenant/+/status", props={"receive_maximum": 10})
        self.rounds = 0

    def call(self, caller, path, body=None):
        status, answer, _ = ask(self.nodes[0], "POST" if body else "GET", path, body, token=TOKENS[caller])
        self.assertEqual(status, 200, answer)
        return answer

    def open_back_end(self, topic_filter=None, **options):
        client = self.enterContext(RawClient(self.nodes[0].port, keepalive=0, deadline_s=30, **options))
        if topic_filter:
            client.subscribe(topic_filter, qos=1)
        return client

    def play_quiet_round(self):
        number, ports = self.rounds, self.ports["quiet"]
        payload = f"quiet {number}".ljust(500)
        with RawClient(ports[number % len(ports)], deadline_s=30, will={"topic": "gone", "payload": bytes(2000)}) as device:
            for topic in (f"state/{number}", "status", "job"):
                answer = device.publish_acked(topic, payload, retain=topic.startswith("state"))
                self.assertLess(answer.reason, 0x80, f"{topic} was refused")
        with RawClient(ports[0], 4, "panel", clean=number % 2 == 0, deadline_s=30) as panel:
            panel.subscribe(f"state/{number}", qos=1)
            panel.expect_publish(payload)
        self.call("quiet", "/clients")
        self.rounds += 1

    def check_back_end(self, client, topic):
        """Messages arrive in order, so the marker ends what was queued. It is sent once there is room for it."""
        arrived, count = set(), 0
        with RawClient(self.ports["quiet"][0], deadline_s=30) as device:
            while len(arrived) < self.rounds:
                message = client.expect_publish()
                self.assertNotEqual(message.payload, f"end {id(client)}".encode(), f"{topic} was lost")
                if message.qos:
                    client.ack(PUBACK, message.packet_id)
                if message.payload.startswith(b"quiet"):
                    arrived.add(message.payload)
                if (count := count + 1) % 100 == 0:
                    device.publish_acked(topic, f"end {id(client)}")

    def play(self, acts, tenant="loud"):
        choices = random.Random(SEED)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            running = [pool.submit(Noise(self, tenant, choices.getrandbits(32)).play, act)
                       for act in choices.sample(acts, len(acts))]
            while concurrent.futures.wait(running, 0.15).not_done and self.rounds < QUIET_ROUNDS_MAX:
                self.play_quiet_round()
        for act in running:
            act.result()
        for _ in range(5):
            self.play_quiet_round()
        self.explanation = self.call("admin", "/explain/message?tenant=loud&topic=status&qos=1")["summary"]
        self.check_back_end(self.open_back_end(client_id="away", **DURABLE), "status")
        self.check_back_end(self.slow_back_end, "status")
        self.check_back_end(self.open_back_end("$queue/jobs"), "job")

    def check_shares(self, count):
        self.start(count, 1 << 30)
        self.play(Noise.ACTS)
        for resource in ("memory", "retained_store", "global_stream"):
            self.assertTrue(any(node.metric("ternmq_shares_exceeded_total", resource=resource) for node in self.nodes), resource)

    def test_shares_on_a_small_node(self):
        self.check_shares(1)
        self.assertIn("dropped outside the tenant for", self.explanation)
        wait_for(lambda: "tenant_over_share" in str(self.call("admin", "/problems")), "the problem", 30, 0.2)

    def test_shares_on_three_nodes(self):
        self.check_shares(3)

    def test_a_low_quota(self):
        self.start(1, 1 << 20)
        self.play(Noise.ACTS)
        wait_for(lambda: self.nodes[0].metric("ternmq_quota_rejections_total", quota="max_stored_bytes"), "rejections")

    def test_planted_noise_that_is_charged_to_the_quiet_tenant_is_noticed(self):
        for act, finding in (("retain_many", "state/.* was refused"), ("flood_queue", "job was refused"),
                             ("flood_sessions", "status was lost")):
            self.start(1, 1 << 30)
            with self.subTest(act), self.assertRaisesRegex(AssertionError, finding):
                self.play([act], tenant="quiet")


if __name__ == "__main__":
    main()
