"""Services written for VerneMQ's webhooks: the requests that they get, and what each of their responses does."""

import base64
import contextlib
import http.server
import json
import os
import signal
import ssl
import tempfile
import threading
import time

from harness import BrokerTest, OwnBrokerTest, SLOWNESS, main, mosquitto_pub, run, ternmq_only, wait_for
from raw_client import CONNACK, DISCONNECT, PUBACK, RawClient, connect_packet, unique
from support.certificates import Authority

OK = {"result": "ok"}
NEXT = {"result": "next"}
ERROR = {"result": {"error": "not_allowed"}}
HANG = object()  # no response until the service closes
ENDLESS = object()  # "ok", followed by blanks without end
AUTH_HOOKS = ["auth_on_register", "auth_on_subscribe", "auth_on_publish"]
EVENT_HOOKS = ["on_register", "on_subscribe", "on_unsubscribe", "on_publish"]
SESSION_HOOKS = ["on_client_wakeup", "on_client_offline", "on_client_gone"]


def encode(text):
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


def modified(**modifiers):
    return {"result": "ok", "modifiers": modifiers}


class Handler(http.server.BaseHTTPRequestHandler):
    """Python's defaults, as in many small services: HTTP/1.0, one connection per request."""

    def do_POST(self):
        name = self.headers["vernemq-hook"]
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.requests.append((name, request))
        response = self.server.responses.get((name.removesuffix("_m5"), request["client_id"]), OK)
        self.server.host_header = self.headers["Host"]
        if response is HANG:
            self.server.closed.wait()
        elif response is ENDLESS:
            self.send_endless_body()
        else:
            self.send_body(response)

    def send_endless_body(self):
        self.send_response(200)
        self.end_headers()
        with contextlib.suppress(ConnectionError):
            self.wfile.write(json.dumps(OK).encode())
            while not self.server.closed.is_set():
                self.wfile.write(b" " * 2**20)

    def send_body(self, response):
        status, body, headers = response if isinstance(response, tuple) else (200, response, {})
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for header in {"Content-Length": str(len(body)), **headers}.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Service(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests = []
        self.responses = {}  # by hook and client ID
        self.host_header = None  # of the last request
        self.closed = threading.Event()
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}/hook"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.closed.set()
        self.shutdown()
        self.server_close()

    def find_requests(self, name, client_id):
        return [request for hook, request in list(self.requests) if hook == name and request["client_id"] == client_id]

    def await_request(self, name, client_id):
        wait_for(lambda: self.find_requests(name, client_id), name)
        return self.find_requests(name, client_id)[0]


def make_settings(service, hooks, vernemq=(), **hook):
    return {"auth.allow_anonymous": False,
            "hooks": [{"name": "legacy", "vernemq": {"url": service.url, "hooks": hooks, **dict(vernemq)}, **hook}]}


def try_login(port, client_id="someone", version=5, **options):
    """Returns the reason code of the CONNACK."""
    with RawClient(port, version, connect=False) as client:
        client.send(connect_packet(client_id, version, **{"username": "alice", "password": "secret", **options}))
        return client.expect(CONNACK).reason


@ternmq_only
class AllHooks(BrokerTest):
    @classmethod
    def setUpClass(cls):
        cls.service = Service()
        cls.addClassCleanup(cls.service.close)
        paired = AUTH_HOOKS + EVENT_HOOKS
        cls.settings = make_settings(cls.service, paired + [name + "_m5" for name in paired] + SESSION_HOOKS)
        super().setUpClass()

    def connect(self, version=5, client_id=None, **options):
        client = RawClient(self.port, version, client_id, username="alice", password="secret", **options)
        self.addCleanup(client.close)
        return client

    def respond(self, name, client_id, response):
        self.service.responses[name, client_id] = response

    def watch(self, topic):
        watcher = self.connect()
        watcher.subscribe(topic, qos=1, options=0x08)  # Retain As Published
        return watcher

    def test_requests_of_a_311_client(self):
        name = unique('quote " and \\ and é')
        client = self.connect(4, name, clean=False)
        session = {"mountpoint": "", "client_id": name}
        user = {**session, "username": "alice"}
        peer = {**user, "peer_addr": "127.0.0.1", "peer_port": client.socket.getsockname()[1]}
        client.subscribe("a/+", qos=1)
        client.publish_acked("b/c", b"\x00\xff", retain=True)
        client.unsubscribe("a/+")
        client.disconnect()
        subscription = {**user, "topics": [{"topic": "a/+", "qos": 1}]}
        message = {**user, "topic": "b/c", "qos": 1, "retain": True, "payload": "AP8="}
        listener = {"listener_addr": "127.0.0.1", "listener_port": self.port, "listener_type": "mqtt"}
        expected = {"auth_on_register": {**peer, **listener, "password": "secret", "clean_session": False}, "on_register": peer,
                    "auth_on_subscribe": subscription, "on_subscribe": subscription, "auth_on_publish": message,
                    "on_publish": message, "on_unsubscribe": {**user, "topics": ["a/+"]}, "on_client_wakeup": session,
                    "on_client_offline": session}
        self.assertEqual({hook: self.service.await_request(hook, name) for hook in expected}, expected)
        self.assertEqual(self.service.find_requests("on_client_gone", name), [])

    def test_requests_of_a_5_client(self):
        client = self.connect(props={"user_property": [("site", "7")]})
        client.publish_acked("b/c", "x", props={"content_type": "text/plain", "message_expiry_interval": 60,
                                                "payload_format_indicator": 1, "user_property": [("k", "v")]})
        client.disconnect()
        login = self.service.await_request("auth_on_register_m5", client.client_id)
        self.assertEqual((login["clean_start"], login["properties"]),
                         (True, {"p_user_property": [{"key": encode("site"), "val": encode("7")}]}))
        self.assertEqual(self.service.await_request("auth_on_publish_m5", client.client_id)["properties"],
                         {"p_content_type": "text/plain", "p_message_expiry_interval": 60, "p_payload_format_indicator": "utf8",
                          "p_user_property": [{"key": encode("k"), "val": encode("v")}]})
        self.service.await_request("on_client_gone", client.client_id)
        self.assertEqual(self.service.find_requests("auth_on_register", client.client_id), [])

    def test_the_service_decides_about_clients_without_credentials(self):
        name = unique()
        self.assertEqual(try_login(self.port, name, username=None, password=None), 0)
        login = self.service.await_request("auth_on_register_m5", name)
        self.assertEqual((login["username"], login["password"]), (None, None))

    def test_responses_to_a_login(self):
        accepted = [OK, modified(), {"result": "ok", "modifiers": []}, modified(mountpoint="", username=None),
                    modified(max_message_size=65535, max_inflight_messages=10000, retry_interval=20000),
                    modified(clean_start=True, max_message_rate=0), modified(max_drain_time=100, max_message_size=1e3)]
        denied = [ERROR, NEXT, {"result": {}}, modified(mountpoint="unknown")]
        failed = [b"", b"ok", b"[]", {}, {"result": True}, {"result": "OK "}, (500, OK, {}), (204, b"", {}),
                  (302, OK, {"Location": self.service.url}), b"[" * 100_000, modified(mountpoint=7),
                  modified(subscriber_id={"mountpoint": "", "client_id": ""}), modified(clean_start=False),
                  modified(max_message_rate=-5), modified(max_message_size=-1), modified(username=7), modified(new_limit=1),
                  modified(properties={"p_max_qos": 0}), {"result": "ok", "modifiers": "none"}]
        for responses, reasons in ((accepted, [0]), (denied, [0x86, 0x87]), (failed, [0x88])):
            for response in responses:
                with self.subTest(str(response)[:100]):
                    name = unique()
                    self.respond("auth_on_register", name, response)
                    self.assertIn(try_login(self.port, name), reasons)

    def test_a_password_that_json_cannot_carry_is_denied(self):
        self.assertIn(try_login(self.port, unique(), password=b"\xff"), [0x86, 0x87])

    def test_a_login_can_rename_the_user_and_limit_its_messages(self):
        name = unique()
        self.respond("auth_on_register", name, modified(username="bob", max_message_size=10))
        client = self.connect(client_id=name)
        self.assertLess(client.publish_acked("t", "x" * 10).reason, 0x80)
        self.assertEqual(self.service.await_request("auth_on_publish_m5", name)["username"], "bob")
        self.assertGreaterEqual(client.publish_acked("t", "x" * 11).reason, 0x80)

    def test_responses_to_a_subscribe(self):
        def granted(*pairs):
            return [{"topic": topic, "qos": qos} for topic, qos in pairs]

        cases = [(granted(("s/a", 0), ("s/b", 128)), [0, 0x87]), (granted(("s/b", 1)), [0x87, 1]),
                 (granted(("s/b", 135), ("s/a", 1)), [1, 0x87]), ([], [1, 1]),
                 (granted(("s/a", 0x97), ("s/b", 0xFF)), [0x97, 0x87]),
                 (granted(("s/other", 1)), [0x80, 0x80]), (granted(("s/a", 3), ("s/b", 1)), [0x80, 0x80]),
                 (granted(("s/a", 1), ("s/b", 1), ("#", 1)), [0x80, 0x80]), (["s/a"], [0x80, 0x80])]
        for topics, reasons in cases:
            for version, response in ((4, {"result": "ok", "topics": topics}), (5, modified(topics=topics))):
                with self.subTest(response):
                    client = self.connect(version)
                    self.respond("auth_on_subscribe", client.client_id, response)
                    self.assertEqual(client.subscribe("s/a", "s/b", qos=1).reasons,
                                     reasons if version == 5 else [min(reason, 0x80) for reason in reasons])
        for response in (ERROR, NEXT):
            client = self.connect()
            self.respond("auth_on_subscribe", client.client_id, response)
            self.assertEqual(client.subscribe("s/a").reasons, [0x87])

    def test_a_rewritten_subscription_receives(self):
        client = self.connect(4)
        self.respond("auth_on_subscribe", client.client_id, {"result": "ok", "topics": [{"topic": "real/#", "qos": 0}]})
        self.assertEqual(client.subscribe("asked/#").reasons, [0])
        mosquitto_pub(self.broker, "-u", "alice", "-P", "secret", "-t", "real/1", "-m", "hello")
        client.expect_publish("hello", topic="real/1")

    def test_an_unsubscribe_is_rewritten(self):
        for version, clean in ((4, True), (4, False), (5, True)):
            for topics in (["u/real"], ["u/none", "u/real"]):
                client = self.connect(version, clean=clean)
                self.respond("on_unsubscribe", client.client_id, {**modified(topics=topics), "topics": topics})
                client.subscribe("u/real", "u/asked")
                self.assertEqual(list(client.unsubscribe("u/asked").reasons or []), [0] if version == 5 else [])
                for topic in ("u/real", "u/asked"):
                    client.publish(topic, topic)
                client.expect_publish("u/asked")
                hooks = [hook.removesuffix("_m5") for hook, body in list(self.service.requests)
                         if body["client_id"] == client.client_id]
                self.assertLess(hooks.index("on_subscribe"), hooks.index("on_unsubscribe"))
                client.disconnect()

    def test_other_responses_leave_an_unsubscribe_unchanged(self):
        client = self.connect()
        for response in (OK, NEXT, ERROR, b"", (500, OK, {}), modified(topics=["a/#/b"]), modified(topics=[7])):
            self.respond("on_unsubscribe", client.client_id, response)
            client.subscribe("plain")
            self.assertEqual(client.unsubscribe("plain", "never").reasons, [0, 0x11], response)

    def test_subscription_options_and_properties_are_sent_and_applied(self):
        client = self.connect()
        granted = {"topic": "o/own", "qos": 0, "no_local": True, "rap": True, "retain_handling": "dont_send"}
        other = {**granted, "topic": "o/other", "no_local": False}
        refused = {"topic": "o/no", "qos": 128}
        self.respond("auth_on_subscribe", client.client_id, modified(topics=[granted, other, refused]))
        client.subscribe("o/own", "o/other", "o/no", options=0x18,
                         props={"subscription_identifier": [7], "user_property": [("k", "v")]})
        for topic in ("o/own", "o/other"):
            client.publish(topic, topic)
        client.expect_publish("o/other")
        asked, told = (self.service.await_request(hook, client.client_id) for hook in ("auth_on_subscribe_m5", "on_subscribe_m5"))
        self.assertEqual(asked["topics"][0], {**granted, "no_local": False, "retain_handling": "send_if_new_sub"})
        self.assertEqual(told["topics"], [granted, other, refused])
        for request in (asked, told):
            self.assertEqual(request["properties"],
                             {"p_subscription_id": [7], "p_user_property": [{"key": encode("k"), "val": encode("v")}]})

    def test_a_login_can_change_client_id_and_session_expiry(self):
        name, renamed = unique(), unique()
        self.respond("auth_on_register", name,
                     modified(client_id=renamed, mountpoint="", properties={"p_session_expiry_interval": 60}))
        self.connect(client_id=name, props={"receive_maximum": 9, "request_problem_information": 0}).disconnect()
        self.assertEqual(self.service.await_request("auth_on_register_m5", name)["properties"],
                         {"p_receive_max": 9, "p_request_problem_info": False})
        self.assertEqual(self.service.await_request("on_register_m5", renamed)["properties"], {"p_session_expiry_interval": 60})
        self.service.await_request("on_client_offline", renamed)
        self.respond("auth_on_register", name, modified(client_id="$bridge/b"))
        self.assertEqual(try_login(self.port, name), 0x85)

    def test_a_login_can_force_a_clean_session(self):
        name = unique()
        self.respond("auth_on_register", name, modified(clean_session=True))
        self.connect(4, name, clean=False).disconnect()
        self.service.await_request("on_client_gone", name)

    def test_a_login_can_limit_the_lifetime_of_the_connection(self):
        name = unique()
        self.respond("auth_on_register", name, modified(max_connection_lifetime=1))
        self.connect(client_id=name).expect(DISCONNECT, reason=0x87)

    def test_rate_and_throttle_delay_a_publisher_and_lose_nothing(self):
        for hook, response in (("auth_on_register", modified(max_message_rate=4)), ("auth_on_publish", modified(throttle=100))):
            name = unique()
            self.respond(hook, name, response)
            client = self.connect(client_id=name)
            began = time.monotonic()
            for _ in range(7):
                self.assertLess(client.publish_acked("slow").reason, 0x80)
            self.assertGreater(time.monotonic() - began, 0.4)  # a lower bound, which load cannot break

    def test_the_delay_of_a_will_is_sent_and_can_be_changed(self):
        watcher, name = self.watch("will/#"), unique()
        self.respond("auth_on_publish", name, modified(properties={"p_will_delay_interval": 0}))
        self.connect(client_id=name, props={"session_expiry_interval": 900},
                     will={"topic": "will/1", "payload": "gone", "props": {"will_delay_interval": 600}}).close()
        self.assertEqual(self.service.await_request("auth_on_publish_m5", name)["properties"], {"p_will_delay_interval": 600})
        watcher.expect_publish("gone")

    def test_a_message_is_rewritten(self):
        watcher, client = self.watch("rewritten/#"), self.connect()
        self.respond("auth_on_publish", client.client_id, modified(
            topic="rewritten/1", payload=encode(b"\x00new"), retain=True, qos=2,
            properties={"p_content_type": "new", "p_user_property": [{"key": encode("k"), "val": encode("v")}]}))
        self.assertEqual(client.publish_acked("original", "old", props={"response_topic": "gone"}).reason, 0)
        watcher.expect_publish(b"\x00new", topic="rewritten/1", qos=1, retain=True,
                               properties={"content_type": "new", "user_property": [("k", "v")]})

    def test_binary_correlation_data_survives_a_service_that_hands_it_back(self):
        watcher, client = self.watch("binary"), self.connect()
        self.respond("auth_on_publish", client.client_id, modified(properties={"p_correlation_data": "\ufffd\x01"}))
        client.publish_acked("binary", "request", props={"correlation_data": b"\xff\x01"})
        watcher.expect_publish("request", properties={"correlation_data": b"\xff\x01"})

    def test_a_message_that_is_not_allowed_is_not_delivered(self):
        watcher, client = self.watch("refused/#"), self.connect()
        cases = [(ERROR, 0x87), (NEXT, 0x87), ((503, OK, {}), 0x80), (modified(payload="not base64!"), 0x80),
                 (modified(mountpoint="tenant"), 0x80), (modified(throttle="1"), 0x80), (modified(topic="refused/#"), 0x80),
                 (modified(retain="yes"), 0x80), (modified(properties={"p_content_type": "x" * 70_000}), 0x80)]
        for response, reason in cases:
            with self.subTest(str(response)[:100]):
                self.respond("auth_on_publish", client.client_id, response)
                self.assertEqual(client.publish_acked("refused/1", "bad").reason, reason)
        self.assertEqual(client.publish_acked("$aws/things/1", "bad").reason, 0x80)
        self.respond("auth_on_publish", client.client_id, OK)
        client.publish_acked("refused/1", "good")
        watcher.expect_publish("good")

    def test_a_burst_reaches_service_and_subscriber_in_order(self):
        watcher, client = self.watch("burst"), self.connect(4)
        numbers = [str(number) for number in range(100)]
        for number in numbers:
            client.publish("burst", number, qos=1)
        for number in numbers:
            client.expect(PUBACK)
            watcher.ack(PUBACK, watcher.expect_publish(number).packet_id)
        asked = self.service.find_requests("auth_on_publish", client.client_id)
        self.assertEqual([request["payload"] for request in asked], [encode(number) for number in numbers])

    def test_max_age_caches_what_was_allowed(self):
        cached = {"Cache-Control": "private, max-age=600"}
        watcher, name = self.watch("cache/#"), unique()
        for hook in ("auth_on_register", "auth_on_subscribe"):
            self.respond(hook, name, (200, OK, cached))
        self.respond("auth_on_publish", name, (200, modified(topic="cache/to"), cached))
        # Each reactor caches subscriptions for itself, and the next connection may get another.
        for payload, filters in (("1", ["cached", "cached"]), ("2", [])):
            client = self.connect(4, name)
            for topic_filter in filters:
                self.assertEqual(client.subscribe(topic_filter).reasons, [0])
            client.publish_acked("cache/from", payload)
            watcher.expect_publish(payload, topic="cache/to")
            client.disconnect()
        self.assertEqual([len(self.service.find_requests(hook, name)) for hook in AUTH_HOOKS], [1, 1, 1])
        self.respond("auth_on_register", name, ERROR)
        self.assertNotEqual(try_login(self.port, name, version=4, password="another"), 0)

    def test_max_age_caches_neither_errors_nor_payloads(self):
        client = self.connect()
        self.respond("auth_on_publish", client.client_id, (200, OK, {"Cache-Control": "No-Store, max-age=600"}))
        client.publish_acked("uncached", "old")
        for response in (ERROR, modified(payload=encode("new"))) * 2:
            self.respond("auth_on_publish", client.client_id, (200, response, {"Cache-Control": "max-age=600"}))
            client.publish_acked("uncached", "old")
        self.assertEqual(len(self.service.find_requests("auth_on_publish_m5", client.client_id)), 5)


@ternmq_only
class Settings(OwnBrokerTest):
    def serve(self, tls=None):
        service = Service(tls)
        self.addCleanup(service.close)
        return service

    def test_one_variant_serves_all_versions_and_payloads_may_be_text(self):
        service = self.serve()
        broker = self.start(make_settings(service, AUTH_HOOKS, {"base64": False}))
        service.responses["auth_on_publish", "new"] = modified(payload="réponse")
        with RawClient(broker.port, 5, "new", username="alice", password="secret") as client:
            client.subscribe("t")
            client.publish("t", "café")
            client.expect_publish("réponse")
        self.assertEqual(service.await_request("auth_on_publish", "new")["payload"], "café")
        self.assertTrue(service.await_request("auth_on_register", "new")["clean_session"])

    def test_next_leaves_the_decision_to_the_acl_file(self):
        service = self.serve()
        service.responses = {(hook, "c"): NEXT for hook in ("auth_on_subscribe", "auth_on_publish")}
        with tempfile.TemporaryDirectory() as folder:
            acl = os.path.join(folder, "acl")
            with open(acl, "w", encoding="ascii") as file:
                file.write("user alice\ntopic mine/#\n")
            broker = self.start({**make_settings(service, AUTH_HOOKS), "auth.acl_file": acl})
        with RawClient(broker.port, 5, "c", username="alice", password="secret") as client:
            self.assertEqual(client.subscribe("mine/in", "other").reasons, [0, 0x87])
            self.assertEqual([client.publish_acked(topic).reason for topic in ("mine/out", "other")], [0x10, 0x87])

    def test_a_service_that_is_down_admits_nobody_and_is_named_in_the_log(self):
        service = Service()
        service.close()
        broker = self.start(make_settings(service, AUTH_HOOKS))
        self.assertEqual(try_login(broker.port), 0x88)
        wait_for(lambda: any("legacy" in line and "auth_on_register" in line for line in broker.log().splitlines()), "a log line")

    def check_failure(self, response, why, **hook):
        """`response` admits nobody, gets no message acknowledged or delivered, and is explained with `why`."""
        service = self.serve()
        service.responses = {("auth_on_register", "login"): response, ("auth_on_publish", "new"): response,
                             ("auth_on_publish", "old"): response}
        broker = self.start(make_settings(service, ["auth_on_register", "auth_on_publish"], **hook))
        watcher, new, old = (self.enterContext(RawClient(broker.port, version, name, username="alice", password="secret"))
                             for name, version in (("watcher", 5), ("new", 5), ("old", 4)))
        watcher.subscribe("t")
        for client in (new, old):
            client.publish("t", "failed", qos=1)
        self.assertEqual(try_login(broker.port, "login"), 0x88)
        new.expect(PUBACK, reason=0x80)
        self.assertIsNone(old.expect_closed())
        watcher.publish("t", "passed")
        watcher.expect_publish("passed")
        for name in ("auth_on_register", "auth_on_publish"):
            self.assertIn("hook=legacy", broker.await_lines(f"{name}: {why}")[0])
        listed = run([os.environ["TERNCTL"], "--endpoint", f"127.0.0.1:{broker.admin_port}", "hook", "list"]).decode()
        self.assertRegex(listed, rf"(?m)^legacy .* failing .* auth_on_\w+: {why}")

    def test_a_service_that_hangs_fails_closed_G1(self):
        self.check_failure(HANG, "no response in time", timeout=f"{int(1000 * SLOWNESS)}ms")

    def test_an_oversized_response_fails_closed_G1(self):
        self.check_failure(ENDLESS, "the response is too large", timeout="25s")

    def test_a_reload_clears_cached_publishes(self):
        service = self.serve()
        broker = self.start(make_settings(service, AUTH_HOOKS))
        with RawClient(broker.port, 5, "c", username="alice", password="secret") as client:
            for response in ((200, OK, {"Cache-Control": "max-age=600"}), ERROR):
                service.responses["auth_on_publish", "c"] = response
                self.assertLess(client.publish_acked("t").reason, 0x80)
            broker.process.send_signal(signal.SIGHUP)
            wait_for(lambda: client.publish_acked("t").reason == 0x87, "the service to be asked again", poll_s=0.05)

    def test_https_verifies_server_name_with_the_current_ca_file(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        authority, stranger = Authority(folder), Authority(folder, "stranger")
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(*authority.issue("service", "service", san="DNS:hook.test,IP:127.0.0.1"))
        service = self.serve(context)
        names = {"named": "hook.test", "misnamed": "other.test"}
        broker = self.start({"hooks": [
            {"name": name, "vernemq": {"url": service.url, "hooks": ["auth_on_publish"]}, "intercept": {"topics": [name]},
             "tls": {"ca": authority.cert, "server_name": server_name}} for name, server_name in names.items()]})
        client = self.enterContext(RawClient(broker.port))
        self.assertEqual([client.publish_acked(name).reason for name in names], [0x10, 0x80])
        self.assertEqual(service.host_header, f"127.0.0.1:{service.server_port}")
        os.replace(stranger.cert, authority.cert)
        self.assertEqual(client.publish_acked("named").reason, 0x80)

    def test_https_with_a_private_ca_and_a_client_certificate(self):
        with tempfile.TemporaryDirectory() as folder:
            authority, stranger = Authority(folder), Authority(folder, "stranger")
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.cert)
            context.load_cert_chain(*authority.issue("service", "service"))
            context.verify_mode = ssl.CERT_REQUIRED
            service = self.serve(context)
            cert, key = authority.issue("broker", "broker")
            for ca, reason in ((authority.cert, 0), (stranger.cert, 0x88)):
                broker = self.start(make_settings(service, AUTH_HOOKS, tls={"ca": ca, "cert": cert, "key": key}))
                self.assertEqual(try_login(broker.port), reason)


if __name__ == "__main__":
    main()
