"""Where a client's tenant comes from: listener, certificate, user, token, HTTP service, gRPC hook and VerneMQ webhook."""

import json
import pathlib
import ssl
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from credentials_test import SECRET, claims, hs256, token  # noqa: E402
from harness import OwnBrokerTest, free_port, main, needs, wait_for  # noqa: E402
from raw_client import CONNACK, RawClient, connect_packet  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.hook_service import HookService  # noqa: E402
from support.http_service import HttpService  # noqa: E402
from vernemq_webhooks_test import AUTH_HOOKS, ERROR, EVENT_HOOKS, OK, Service, make_settings, modified  # noqa: E402

GLOBAL, REFUSED, UNAVAILABLE = "$global", 0x87, 0x88
INVALID_NAMES = ["acme/x", "+", "#", "acme$", GLOBAL, "acme:x", "acme ", "acme\0", "é", "a" * 65]
WRONG_TYPES = [7, False, ["acme"], {"name": "acme"}]
# With it, an invalid name is not refused merely for being unknown.
AUTO_CREATE = {"tenancy.auto_create": True}


def sign(**more):
    return {"username": "u", "password": token(claims(**more), hs256(SECRET), "HS256")}


class SourceTest(OwnBrokerTest):
    """The tenants acme and beta, and listeners that are named after their tenant; "open" has none."""

    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-tenants-")))
        (self.folder / "secret").write_bytes(SECRET)
        self.jwt = {"auth.jwt.key_file": str(self.folder / "secret"), "auth.jwt.tenant_claim": "org"}

    def boot(self, settings, **listeners):
        (self.folder / "acl").write_text("topic read $tenant/#\ntopic read #\n")
        listeners.update({name: {"tenant": name} for name in ("acme", "beta", GLOBAL)}, open={})
        self.ports = {name: free_port() for name in listeners}
        sets = [f"listeners[{index}]=" + json.dumps({"bind": f"127.0.0.1:{self.ports[name]}", **keys})
                for index, (name, keys) in enumerate(listeners.items(), 1)]
        self.broker = self.start({"tenants": [{"name": "acme"}, {"name": "beta"}], **settings},
                                 listener={"tenant": GLOBAL, "allow_anonymous": True, "acl_file": str(self.folder / "acl")},
                                 args=[word for one in sets for word in ("--set", one)])
        wait_for(lambda: self.list_tenants() == ["acme", "beta"], "the tenants")
        self.observer = self.enterContext(RawClient(self.broker.port))
        self.assertEqual(self.observer.subscribe("$tenant/+/where", "where").reasons, [0, 0])

    def list_tenants(self):
        return [one["name"] for one in ask(self.broker, "GET", "/tenants")[1].get("tenants", [])]

    def connect(self, listener, **options):
        return self.enterContext(RawClient(self.ports[listener], client_id="meter", username="u", **options))

    def locate(self, listener="open", tls=None, session=None, **options):
        """Returns the tenant in which the client's message arrives, or the reason code that refuses it."""
        with RawClient(self.ports[listener], connect=False) as client:
            if tls:
                client.socket = tls.wrap_socket(client.socket, server_hostname="localhost", session=session)
            client.send(connect_packet("meter", 5, **options))
            if reason := client.expect(CONNACK).reason:
                return reason
            self.tls_session = tls and client.socket.session
            client.publish("where")
            levels = self.observer.expect_publish().topic.split("/")
            return levels[1] if len(levels) > 1 else GLOBAL

    def check_source(self, locate):
        """locate(listener, name) connects a client for which the source names that tenant."""
        cases = [("open", "acme", "acme"), ("open", "beta", "beta"), ("acme", "acme", "acme"), ("open", "new", "new"),
                 ("beta", "acme", REFUSED), ("beta", "unborn", REFUSED), (GLOBAL, "acme", REFUSED),
                 *((listener, name, REFUSED) for name in INVALID_NAMES for listener in ("open", "acme", GLOBAL))]
        for listener, name, expected in cases:
            self.assertEqual(locate(listener, name), expected, (listener, name))
        self.assertEqual(self.list_tenants(), ["acme", "beta", "new"])


class BuiltInSources(SourceTest):
    def test_listeners_and_users(self):
        self.boot({}, unknown={"tenant": "unknown"})
        listeners = ("open", "acme", "beta", GLOBAL, "unknown")
        self.assertEqual([self.locate(one) for one in listeners], [GLOBAL, "acme", "beta", GLOBAL, REFUSED])
        self.assertEqual(self.locate(props={"user_property": [("tenant", "acme")]}), GLOBAL)
        for name, tenant, expected in (("ann", "acme", ["acme", "acme", REFUSED, REFUSED, REFUSED]),
                                       ("bob", "", [GLOBAL, REFUSED, REFUSED, GLOBAL, REFUSED])):
            self.assertEqual(ask(self.broker, "POST", "/users", {"name": name, "password": "p", "tenant": tenant})[0], 200)
            self.assertEqual([self.locate(one, username=name, password="p") for one in listeners], expected)

    def test_a_required_tenant(self):
        self.boot({"tenancy.required": True, **self.jwt, "auth.jwt.tenant_claim": "org.id"})
        self.assertEqual([self.locate(one) for one in ("open", "acme", GLOBAL)], [REFUSED, "acme", GLOBAL])
        self.assertEqual([self.locate(**sign(org={"id": name})) for name in ("acme", "ACME")], ["acme", REFUSED])
        with RawClient(self.ports["open"], 4, connect=False) as client:
            client.send(connect_packet("meter", 4))
            client.expect(CONNACK, reason=5)

    def test_a_mount_point_lies_inside_the_tenant(self):
        self.boot({}, mounted={"tenant": "acme", "mount_point": "site/"})
        self.observer.subscribe("$tenant/#")
        client = self.connect("mounted")
        client.subscribe("#")
        client.publish("t")
        client.expect_publish(topic="t")
        self.observer.expect_publish(topic="$tenant/acme/site/t")

    def test_token(self):
        self.boot({**self.jwt, **AUTO_CREATE})
        self.assertEqual(self.locate(**sign(org="expired", seconds=-600)), 0x86)
        self.check_source(lambda listener, name: self.locate(listener, **sign(org=name)))
        for more in ({}, *({"org": value} for value in ("", None, *WRONG_TYPES))):
            self.assertEqual([self.locate(one, **sign(**more)) for one in ("open", "acme", GLOBAL)], [REFUSED] * 3, more)

    @needs("openssl")
    def test_certificate(self):
        authority = Authority(str(self.folder))
        cert, key = authority.issue("server", "localhost")

        def listen(attribute, **keys):
            return {"type": "mqtts", "tls": {"cert": cert, "key": key, "client_ca": authority.cert, "tenant": attribute}, **keys}

        def issue(attributes):
            context = ssl.create_default_context(cafile=authority.cert)
            context.load_cert_chain(*authority.issue("client", "meter" + attributes))
            return context

        self.boot({**self.jwt, **AUTO_CREATE}, o=listen("o"), ou=listen("ou"), fixed=listen("o", tenant="beta"))
        context = issue("/O=acme/OU=beta")
        self.assertEqual([self.locate(one, context) for one in ("o", "ou", "fixed")], ["acme", "beta", REFUSED])
        self.assertEqual([self.locate("o", context, **sign(org=name)) for name in ("acme", "beta")], ["acme", REFUSED])
        # A TLS session must not carry its tenant to another listener.
        self.assertEqual([self.locate(one, context, self.tls_session) for one in ("o", "ou")], ["acme", "beta"])
        self.assertEqual(self.locate("fixed", issue("/O=beta")), "beta")
        for attributes in ("/OU=acme", "/O=acme/O=beta", "/O=acme+O=beta", ",O=acme", r"\\,O=acme", r"\+O=acme", "/O=Acme Inc",
                           r"/O=acme\/x", "/O=#", "/O=$global"):
            self.assertEqual(self.locate("o", issue(attributes)), REFUSED, attributes)
        without = ssl.create_default_context(cafile=authority.cert)
        self.assertEqual([self.locate(one, without, **sign(org="beta")) for one in ("o", "fixed")], [REFUSED] * 2)
        self.assertEqual(self.list_tenants(), ["acme", "beta"])


class Services(SourceTest):
    def test_http_service(self):
        def locate(listener, name):
            return self.locate(listener, username="u", password=json.dumps({"result": "allow", "tenant": name}))

        service = self.enterContext(HttpService())
        service.answer = lambda request: (200, {}, json.loads(request.body)["password"].encode())
        self.boot({"auth.http.url": service.url, "auth.http.cache_ttl": "1h", "auth.http.timeout": "25s", **AUTO_CREATE})
        for _ in ("asked", "cached"):
            self.assertEqual([locate(one, None) for one in (GLOBAL, "acme", "beta")], [GLOBAL, "acme", "beta"])
            self.assertEqual(locate("open", "acme"), "acme")
            self.assertEqual([json.loads(one.body).get("tenant") for one in service.requests], [None, "acme", "beta", None])
        self.assertEqual([locate(one, "") for one in ("open", "acme")], [GLOBAL, "acme"])
        self.check_source(locate)
        self.assertEqual({locate("open", value) for value in WRONG_TYPES}, {REFUSED})

    def test_http_field_is_ignored_without_tenants(self):
        service = self.enterContext(HttpService())
        service.answer = lambda request: (200, {}, json.loads(request.body)["password"].encode())
        broker = self.start({"auth.http.url": service.url, "auth.http.timeout": "25s"})
        for value in ("acme", 7):
            with RawClient(broker.port, connect=False) as client:
                client.send(connect_packet("meter", 5, username="u", password=json.dumps({"result": "allow", "tenant": value})))
                self.assertEqual(client.expect(CONNACK).reason, 0)

    def test_grpc_hook(self):
        def locate(listener, name):
            return self.locate(listener, username="member", password=name)

        service = self.enterContext(HookService()).start()
        hook = {"name": "h", "grpc": service.address, "timeout": "25s", "authenticate": True,
                "intercept": {"topics": ["where"], "on_failure": "pass"}}
        self.boot({"hooks": [hook], **self.jwt, **AUTO_CREATE})
        for _ in ("asked", "cached"):
            self.assertEqual([locate(one, "") for one in (GLOBAL, "acme")], [GLOBAL, "acme"])
            self.assertEqual(locate("open", "beta"), "beta")
            self.assertEqual([one["client"].get("tenant") for one in service.get_requests("Authenticate")], [None, "acme", None])
        last = service.get_requests("Intercept")[-1]["publishes"][0]
        self.assertEqual((last["client"]["tenant"], last["client"]["client_id"], last["message"]["topic"]),
                         ("beta", "meter", "where"))
        self.check_source(locate)
        self.assertEqual(self.locate(**{**sign(org="beta"), "username": "next"}), "beta")
        service.kill()
        self.assertEqual([locate("open", name) for name in ("beta", "uncached")], ["beta", UNAVAILABLE])


class Vernemq(SourceTest):
    def setUp(self):
        super().setUp()
        self.service = Service()
        self.addCleanup(self.service.close)
        self.hooks = [*AUTH_HOOKS, *EVENT_HOOKS, "on_client_wakeup", "on_client_gone"]
        self.boot({**make_settings(self.service, self.hooks, timeout="25s"), **AUTO_CREATE})

    def respond(self, hook, response):
        self.service.responses[hook, "meter"] = response

    def test_modifiers_of_a_login(self):
        def locate(listener, name, **more):
            self.respond("auth_on_register", modified(mountpoint=name, **more))
            return self.locate(listener, username="u")

        self.check_source(locate)
        self.assertEqual([locate(one, "") for one in ("open", GLOBAL, "acme")], [GLOBAL, GLOBAL, REFUSED])
        renamed = {"mountpoint": "beta", "client_id": "other"}
        self.assertEqual([locate("open", name, subscriber_id=renamed) for name in (None, "acme", "", "beta", 7)],
                         ["beta", UNAVAILABLE, UNAVAILABLE, "beta", UNAVAILABLE])

    def test_every_request_has_the_mountpoint_and_local_names(self):
        client = self.connect("acme", will={"topic": "t", "payload": "gone"})
        client.subscribe("s", "$share/g/s")
        client.publish_acked("t")
        client.unsubscribe("s")
        client.disconnect()
        for hook in self.hooks:
            self.service.await_request(hook, "meter")
            for request in self.service.find_requests(hook, "meter"):
                self.assertEqual(request.pop("mountpoint"), "acme", hook)
                self.assertNotIn("acme", json.dumps(request), hook)

    def test_cached_responses_apply_to_one_tenant(self):
        clients = []
        for name in ("acme", "beta"):
            self.respond("auth_on_register", modified(mountpoint=name))
            clients.append(self.connect("open"))
        cached = (200, OK, {"cache-control": "max-age=600"})
        for client, response, is_allowed in ((clients[0], cached, True), (clients[0], ERROR, True), (clients[1], ERROR, False)):
            self.respond("auth_on_subscribe", response)
            self.respond("auth_on_publish", response)
            self.assertEqual([client.subscribe("s").reasons[0] < 0x80, client.publish_acked("t").reason < 0x80], [is_allowed] * 2)

    def test_a_message_stays_in_its_tenant(self):
        client = self.connect("acme")
        for modifiers in ({"mountpoint": "beta"}, {"mountpoint": ""}, {"topic": "$tenant/beta/where"}):
            self.respond("auth_on_publish", modified(**modifiers))
            self.assertGreaterEqual(client.publish_acked("where").reason, 0x80, modifiers)
        self.respond("auth_on_publish", modified(mountpoint="acme", topic="where"))
        client.publish("t", "moved")
        self.observer.expect_publish("moved", topic="$tenant/acme/where")


if __name__ == "__main__":
    main()
