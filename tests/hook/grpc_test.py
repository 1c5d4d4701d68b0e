"""The real broker against a gRPC hook service whose answers the test chooses (support/scripted_hook.py)."""

import base64
import collections
import json
import os
import signal
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))

from harness import BrokerTest, OwnBrokerTest, SLOWNESS, broker_program, free_port, main, run, wait_for  # noqa: E402
from raw_client import CONNACK, PUBACK, Closed, RawClient, connect_packet, unique  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.cluster import Cluster  # noqa: E402
from support.hook_service import HookService  # noqa: E402

NONSENSE = {"empty": "invalid_response", "garbage": "invalid_response", "error": "service_error: INTERNAL: scripted"}


def log_in(broker, user, version=5, client_id=None, **options):
    """Returns the CONNACK's reason code."""
    with RawClient(broker.port, version, connect=False, deadline_s=30) as client:
        client.send(connect_packet(client_id or client.client_id, version, username=user, **{"password": "p", **options}))
        return client.expect(CONNACK).reason


def get_hook(broker, name):
    return next(hook for hook in ask(broker, "GET", "/hooks")[1]["hooks"] if hook["name"] == name)


def get_events(service, client_id):
    return [event for request in service.get_requests("Observe") for event in request["events"]
            if event.get("client", {}).get("client_id") == client_id]


def publish(broker, topic, payload=b"x"):
    with RawClient(broker.port, deadline_s=30) as client:
        return client.publish_acked(topic, payload).reason


def await_success(broker, topic):
    wait_for(lambda: publish(broker, topic) < 0x80, f"a publish on {topic} to succeed", 20, 0.05)


class Calls(BrokerTest):
    """The timeout is so long that no call misses it."""

    @classmethod
    def setUpClass(cls):
        cls.service = cls.enterClassContext(HookService()).start()
        hook = {"grpc": cls.service.address, "timeout": "25s"}
        cls.settings = {"log.format": "json", "mqtt.max_packet_size": "6MiB", "hooks": [
            {**hook, "name": "policy", "authenticate": True, "authorize": {"publish": ["a/#"], "subscribe": True},
             "intercept": {"topics": ["i/#"]}, "events": ["connected", "disconnected", "subscribed", "unsubscribed"]},
            {**hook, "name": "lenient", "intercept": {"topics": ["p/#"], "on_failure": "pass"}}]}
        super().setUpClass()

    def connect(self, user="user", version=5, **options):
        return self.enterContext(RawClient(self.port, version, username=user, password="p", **options))

    def subscribe(self, topic_filter):
        client = self.connect()
        self.assertEqual(client.subscribe(topic_filter, qos=2).reasons, [2])
        return client

    def get_publishes(self, client):
        return [item for request in self.service.get_requests("Intercept") for item in request["publishes"]
                if item["client"]["client_id"] == client.client_id]

    def test_a_login_carries_client_password_and_properties(self):
        client_id, password = "'\"é\\", b"\xff\x00'"
        self.assertEqual(log_in(self.broker, "user", client_id=client_id, password=password,
                                props={"user_property": [("k", "1"), ("k", "2")]}), 0)
        request = self.service.get_requests("Authenticate")[-1]
        self.assertGreater(request["client"].pop("port"), 0)
        self.assertEqual(request, {
            "client": {"client_id": client_id, "user_name": "user", "address": "127.0.0.1", "protocol_level": 5,
                       "clean_start": True},
            "password": base64.b64encode(password).decode(),
            "user_properties": [{"key": "k", "value": "1"}, {"key": "k", "value": "2"}]})

    def test_a_denial_and_an_abstention_admit_nobody(self):
        for user in ("deny", "next"):
            self.assertIn(log_in(self.broker, user), (0x86, 0x87), user)

    def test_nonsense_about_a_login_means_unavailable(self):
        for user, cause in {**NONSENSE, "unknown": "unknown value 77", "expired": "valid_for_seconds",
                            "bad-rule": "Rule.access is not set"}.items():
            with self.subTest(user):
                self.assertEqual((log_in(self.broker, user), log_in(self.broker, user, 4)), (0x88, 3))
                self.assertRegex(get_hook(self.broker, "policy")["last_error"], f"^authenticate: .*{cause}")

    def test_name_rules_and_attributes_of_a_login_apply(self):
        client = self.connect("tenant")
        self.assertLess(client.publish_acked("i/pass/renamed").reason, 0x80)
        self.assertEqual(client.publish_acked("i/pass/tenant").reason, 0x87)
        self.assertEqual(client.publish_acked("i/move/renamed", "elsewhere").reason, 0x87)
        seen = self.get_publishes(client)
        self.assertEqual([item["message"]["topic"] for item in seen], ["i/pass/renamed", "i/move/renamed"])
        self.assertEqual((seen[0]["client"]["user_name"], seen[0]["client"]["attributes"]), ("renamed", {"tenant": "blue"}))
        self.assertEqual(self.connect("no-rights").publish_acked("free").reason, 0x87)

    def test_a_login_expires_and_is_cached_as_the_service_says(self):
        self.connect("brief").expect_closed()
        before = len(self.service.get_requests("Authenticate"))
        self.assertEqual([log_in(self.broker, "cached", client_id="same") for _ in range(3)], [0, 0, 0])
        self.assertEqual(len(self.service.get_requests("Authenticate")), before + 1)

    def test_each_filter_and_publish_is_authorized(self):
        client = self.connect()
        self.assertEqual(client.subscribe("s/allow", "s/deny", "s/allow/#", qos=1).reasons, [1, 0x87, 1])
        self.assertEqual(client.publish_acked("a/deny").reason, 0x87)
        self.assertLess(client.publish_acked("a/allow").reason, 0x80)
        for word in (*NONSENSE, "skip"):
            self.assertEqual(client.subscribe(f"s/{word}", "s/allow").reasons, [0x80, 0x80], word)
            self.assertEqual(client.publish_acked(f"a/{word}").reason, 0x80, word)

    def test_a_replacement_keeps_qos_and_properties(self):
        subscriber, client = self.subscribe("i/upper/properties"), self.connect()
        properties = {"payload_format_indicator": 0, "content_type": "", "response_topic": "r", "correlation_data": b"\xff",
                      "user_property": [("b", "1"), ("a", "2"), ("b", "3")]}
        client.publish_acked("i/upper/properties", b"a\xff\x00", 2, props={**properties, "message_expiry_interval": 1000})
        received = subscriber.expect_publish(b"A\xff\x00", qos=2).properties
        self.assertIn(received.pop("message_expiry_interval"), range(900, 1001))
        self.assertEqual(received, properties)

    def test_a_message_above_the_default_size_of_grpc_is_replaced(self):
        subscriber = self.subscribe("i/upper/large")
        self.connect().publish_acked("i/upper/large", b"a" * (5 << 20))
        self.assertTrue(subscriber.expect_publish().payload == b"A" * (5 << 20))

    def test_dropped_and_refused_messages_are_not_delivered(self):
        subscriber, client = self.subscribe("i/+/outcomes"), self.connect()
        self.assertLess(client.publish_acked("i/drop/outcomes").reason, 0x80)
        for code, reason in ((0, 0x87), (0x99, 0x99), (0x10, 0x80), (0x199, 0x80)):
            self.assertEqual(client.publish_acked("i/refuse/outcomes", str(code)).reason, reason)
        client.publish_acked("i/pass/outcomes")
        subscriber.expect_publish(topic="i/pass/outcomes")

    def test_nonsense_about_a_message_is_never_acknowledged_G1(self):
        subscriber, client = self.subscribe("i/+/nonsense"), self.connect()
        for word, cause in {**NONSENSE, "unset": "action is not set", "unknown": "unknown value 77", "twice": "received 2",
                            "no-message": "requires Outcome.message", "pass-message": "use REPLACE",
                            "long-property": "65535", "move": "invalid_response"}.items():
            with self.subTest(word):
                self.assertEqual(client.publish_acked(f"i/{word}/nonsense", "wild/#").reason, 0x80)
                error = get_hook(self.broker, "policy")["last_error"]
                self.assertRegex(error, f"^intercept: .*{cause}")
                self.assertNotIn("\x1b", error)
                with self.assertRaises(Closed):
                    self.connect(version=4).publish_acked(f"i/{word}/nonsense", "wild/#")
        client.publish_acked("i/pass/nonsense")
        subscriber.expect_publish(topic="i/pass/nonsense")
        for line in self.broker.log().split("\n")[:-1]:
            json.loads(line)  # neither gRPC nor protobuf has written to stderr

    def test_on_failure_pass_publishes_the_original_but_heeds_a_refusal(self):
        subscriber, client = self.subscribe("p/#"), self.connect()
        self.assertEqual(client.publish_acked("p/refuse", "1").reason, 0x80)
        self.assertEqual(client.publish_acked("p/garbage", "original").reason, 0)
        subscriber.expect_publish("original")

    def test_a_will_is_intercepted_at_connect(self):
        subscriber = self.subscribe("i/upper/will")
        client = self.connect(will={"topic": "i/upper/will", "payload": "gone"})
        self.assertEqual([item.get("will") for item in self.get_publishes(client)], [True])
        client.close()
        subscriber.expect_publish("GONE")

    def test_a_slow_answer_holds_its_client_in_order_and_nobody_else_G4(self):
        subscriber, client, other = self.subscribe("+/+/order"), self.connect(), self.connect()
        topics = ["i/hold-order/order"] + ["free/pass/order", "i/pass/order", "a/allow/order"] * 10
        packet_ids = [client.publish(topic, str(number), 1) for number, topic in enumerate(topics)]
        wait_for(lambda: self.get_publishes(client), "the call to arrive")
        for topic in ("free/pass/order", "i/pass/order"):
            other.publish_acked(topic, "other")
            subscriber.expect_publish("other")
        self.assertEqual(client.ping(), [])
        self.service.release("order")
        for number, packet_id in enumerate(packet_ids):
            client.expect(PUBACK, packet_id=packet_id, reason=0)
            subscriber.ack(PUBACK, subscriber.expect_publish(str(number)).packet_id)

    def test_events_arrive_numbered_and_in_order(self):
        client = self.connect()
        client.subscribe("e/1", qos=1)
        client.unsubscribe("e/1")
        client.disconnect()
        wait_for(lambda: len(get_events(self.service, client.client_id)) == 4, "four events")
        events = get_events(self.service, client.client_id)
        self.assertEqual([event["kind"] for event in events], ["CONNECTED", "SUBSCRIBED", "UNSUBSCRIBED", "DISCONNECTED"])
        self.assertEqual(events[1]["topics"], [{"topic": "e/1", "qos": 1}])
        requests = self.service.get_requests("Observe")
        numbers = [int(event["number"]) for request in requests for event in request["events"]]
        self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        self.assertEqual({request["node"] for request in requests}, {"test-node"})

    def test_a_disconnection_has_a_cause_as_in_presence_events(self):
        clients = {cause: self.connect() for cause in ("disconnect", "connection_lost", "taken_over", "protocol_error")}
        clients["disconnect"].disconnect()
        clients["connection_lost"].close()
        self.connect(client_id=clients["taken_over"].client_id)
        clients["protocol_error"].send(b"\x00\x00")
        for cause, client in clients.items():
            connected, ended = wait_for(lambda: (events := get_events(self.service, client.client_id))[1:] and events[:2], cause)
            self.assertEqual((connected.get("cause"), ended["cause"]), (None, cause))
        self.assertEqual(get_events(self.service, clients["disconnect"].client_id)[1]["reason"], "the client disconnected")


class Outages(OwnBrokerTest):
    def start_with(self, service, timeout="25s", **keys):
        return self.start({"hooks": [{"name": "h", "grpc": service.address, "timeout": timeout,
                                      "intercept": {"topics": ["i/#"]}, **keys}]})

    def test_down_at_start_then_killed_during_a_call(self):
        service = self.enterContext(HookService(address=f"127.0.0.1:{free_port()}"))
        # A proxy that refuses connections must not be used.
        broker = self.start({"hooks": [{"name": "h", "grpc": service.address, "timeout": "25s", "authenticate": True,
                                        "intercept": {"topics": ["i/#"]}}]},
                            env={"grpc_proxy": f"http://127.0.0.1:{free_port()}", "no_proxy": "", "no_grpc_proxy": ""})
        self.assertEqual(get_hook(broker, "h")["state"], "idle")
        self.assertEqual({log_in(broker, "user") for _ in range(8)}, {0x88})
        self.assertEqual(get_hook(broker, "h")["state"], "unavailable")
        self.assertRegex("\n".join(broker.await_lines("hook=h")), "unreachable")
        self.assertEqual(broker.metric("ternmq_hook_failures_total", hook="h", call="authenticate"), 8)
        service.start()
        wait_for(lambda: log_in(broker, "user") == 0, "a login", 20, 0.05)

        clients = [self.enterContext(RawClient(broker.port, version, username="user", password="p")) for version in (5, 4)]
        for client in clients:
            client.publish("i/hold-never", qos=1)
        wait_for(lambda: service.get_requests("Intercept"), "a call to arrive")
        service.kill()
        clients[0].expect(PUBACK, reason=0x80)
        self.assertIsNone(clients[1].expect_closed())
        self.assertLess(clients[0].publish_acked("free").reason, 0x80)
        service.start()
        wait_for(lambda: clients[0].publish_acked("i/pass").reason < 0x80, "a publish", 20, 0.05)
        broker.stop()

    def test_a_service_that_answers_unavailable_is_not_called_unreachable(self):
        service = self.enterContext(HookService()).start()
        broker = self.start_with(service, events=["connected"])
        await_success(broker, "i/pass")
        self.assertEqual({publish(broker, "i/unavailable") for _ in range(5)}, {0x80})
        hook = get_hook(broker, "h")
        self.assertEqual((hook["state"], hook["last_error"]),
                         ("unavailable", "intercept: service_error: UNAVAILABLE: the database is down"))
        self.assertEqual(broker.metric("ternmq_hook_failures_total", call="intercept", cause="service_error"), 5)
        RawClient(broker.port, client_id="unavailable").disconnect()
        wait_for(lambda: len(get_events(service, "unavailable")) > 1, "the event to be sent again", 20, 0.1)
        broker.stop()

    def test_a_paused_service_times_out_and_does_not_block_the_stop(self):
        service = self.enterContext(HookService("--only", "pass")).start()
        broker = self.start_with(service, f"{int(300 * SLOWNESS)}ms")
        await_success(broker, "i/pass")
        for recover in (True, False):
            service.pause()
            self.assertEqual(publish(broker, "i/pass", b"x" * 900_000), 0x80)  # more than the socket's buffer takes
            self.assertRegex(get_hook(broker, "h")["last_error"], "^intercept: timeout")
            wait_for(lambda: publish(broker, "i/pass") == 0x80 and "stopped reading" in get_hook(broker, "h")["last_error"],
                     "calls to fail at once", 20, 0.2)
            if recover:
                service.resume()
                await_success(broker, "i/pass")
        broker.stop()

    def test_the_event_stream_is_opened_again_after_a_stall_an_error_and_its_end(self):
        service = self.enterContext(HookService()).start()
        broker = self.start_with(service, f"{int(500 * SLOWNESS)}ms", events=["connected"])

        def is_event_received(client_id):
            RawClient(broker.port, client_id=client_id).disconnect()
            return get_events(service, client_id)

        for instruction, cause in (("hold-never", "timeout"), ("error", "service_error"), ("garbage", "invalid_response"),
                                   ("end-stream", "")):
            wait_for(lambda: is_event_received(instruction) and cause in get_hook(broker, "h")["last_error"],
                     f"the effect of {instruction}", 20, 0.2)
            client_id = unique()
            wait_for(lambda: is_event_received(client_id), f"an event after {instruction}", 20, 0.1)
        self.assertGreater(broker.metric("ternmq_hook_events_dropped_total"), 0)
        broker.stop()

    def test_dropped_events_count_the_drops_of_reactors_and_store(self):
        service = self.enterContext(HookService()).start()
        broker = self.start({"mqtt.max_queued_messages": 1, "hooks": [
            {"name": "h", "grpc": service.address, "timeout": "25s", "intercept": {"topics": ["i/#"]}, "events": ["dropped"]}]})
        with RawClient(broker.port, 4, clean=False) as away:
            away.subscribe("queued", qos=1)
            away.disconnect()
        for topic in ["i/drop"] * 3 + ["$SYS/x"] + ["queued"] * 3:
            publish(broker, topic)
        counts = collections.Counter()

        def have_all_arrived():
            counts.clear()
            for request in service.get_requests("Observe"):
                for event in request["events"]:
                    counts[event["kind"], event["reason"], "client" in event] += int(event["count"])
            return counts.total() >= 6

        wait_for(have_all_arrived, "six drops to be reported", poll_s=0.1)
        self.assertEqual(counts, {("DROPPED", "hook_dropped", False): 3, ("DROPPED", "not_authorized", False): 1,
                                  ("DROPPED", "queue_full", False): 2})

    def test_ternctl_shows_a_missing_method_on_the_node_that_called_it(self):
        service = self.enterContext(HookService("--only", "pass")).start()
        hooks = [{"name": "h", "grpc": service.address, "authenticate": True, "timeout": "25s"}]
        with Cluster(2, {"hooks": hooks, "cluster.shards": 1}) as nodes:
            self.assertEqual(log_in(nodes[1], "user"), 0x88)

            def list_hooks():
                lines = run([os.environ["TERNCTL"], "--endpoint", f"127.0.0.1:{nodes[0].admin_port}", "hook", "list"]).decode()
                return lines.splitlines() if lines.count("\n") == 3 else None

            titles, idle, failing = wait_for(list_hooks, "both nodes to be listed")
        self.assertEqual(titles.split(), ["HOOK", "NODE", "STATE", "ITEMS", "FAILURES", "LAST_ERROR_TIME", "LAST_ERROR"])
        self.assertRegex(idle, r"^h +\S+0 +idle +0 +0 *$")
        self.assertRegex(failing, r"^h +\S+1 +failing +1 +1 +\d{4}-\S+Z +authenticate: service_error: UNIMPLEMENTED \(implement")

    def test_tls_trusts_only_the_given_ca_and_name(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-hook-tls-"))
        ca, other = Authority(folder), Authority(folder, "other")
        cert, key = ca.issue("broker", "broker")
        identity = ca.issue("service", "service", san="DNS:hook.test")
        service = self.enterContext(HookService("--only", "pass", "--tls", *identity, ca.cert,
                                                address=f"127.0.0.1:{free_port()}")).start()
        good = {"ca": ca.cert, "cert": cert, "key": key, "server_name": "hook.test"}
        cases = {"good": good, "system-ca": {**good, "ca": ""}, "other-ca": {**good, "ca": other.cert},
                 "other-name": {**good, "server_name": ""}, "no-cert": {**good, "cert": "", "key": ""}, "plain": {}}
        broker = self.start({"hooks": [{"name": name, "grpc": service.address, "timeout": "25s", "tls": tls,
                                        "intercept": {"topics": [name]}} for name, tls in cases.items()]},
                            env={"GRPC_DEFAULT_SSL_ROOTS_FILE_PATH": ca.cert})
        self.assertEqual({name for name in cases if publish(broker, name) < 0x80}, {"good", "system-ca"})
        self.assertRegex(get_hook(broker, "other-ca")["last_error"], "(?i)certificate.verify")

        with open(broker.config_path, encoding="utf-8") as file:
            text = file.read()
        with open(broker.config_path, "w", encoding="utf-8") as file:
            file.write(text.replace(other.cert, key))
        broker.process.send_signal(signal.SIGHUP)
        self.assertIn("hooks[2].tls.ca", broker.await_lines("requires a restart")[0])
        checked = run(["sh", "-c", '"$0" --check --config "$1" 2>&1', broker_program(), broker.config_path], expect=2)
        self.assertIn(b"hooks[2].tls.ca: ", checked)
        broker.stop()


if __name__ == "__main__":
    main()
