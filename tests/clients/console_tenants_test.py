"""Tenants in the console, in headless Chromium: their section, the selector, and a confined token."""

import pathlib
import tempfile
import unittest

from browser_driver import Browser
from harness import Program, main, wait_for
from mqttjs_test import HERE, installed_modules
from raw_client import CONNACK, RawClient, connect_packet
from support.admin_port import ask, part
from support.broker_process import BrokerProcess, free_port

import console_test
from console_test import DURABLE, HOSTILE, READER, WRITER

CONFINED = "confined-confined-confined"
FIRST_CELLS = "main tbody td:first-child"
# Each view of a confined token, and a text that it shows in acme when it has loaded.
VIEWS = {
    "clients?": "acme-offline", "clients/acme-offline?": "Queued messages", "clients/meter-1?": "1 message, 12 B",
    "subscriptions?": "status/acme", "groups?": "acme-workers", "topics?topic=status%2Facme&": "History in acme-log",
    "streams?": "acme-jobs", "streams/acme-log?": "sent by acme", "queues/acme-jobs?": "No member", "publish?": "Payload",
}


class TenantsTest(unittest.TestCase):
    settings = {}
    go = console_test.Console.go
    get = console_test.Console.get
    confirm = console_test.Console.confirm
    check_page = console_test.Console.check_page
    enter_token = console_test.Console.enter_token
    screenshot = console_test.Console.screenshot

    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())
        tokens = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "tokens")
        tokens.write_text(f"{WRITER} write alice\n{READER} read bob\n{CONFINED} write carol tenant=acme\n")
        broker = BrokerProcess({"admin.token_file": str(tokens), **cls.settings})
        cls.ports = {tenant: broker.add_listener(tenant=tenant) for tenant in ("acme", "beta")}
        cls.websocket_port = broker.add_listener(type="ws", tenant="acme")
        cls.nodes = [cls.enterClassContext(broker)]
        cls.browser.call("emulate", *console_test.DESKTOP)

    def tearDown(self):
        self.assertEqual(self.browser.call("takeProblems"), [])

    @classmethod
    def post(cls, path, body):
        status, answer, _ = ask(cls.nodes[0], "POST", path, body, token=WRITER)
        assert status == 200, answer

    def log_in(self, token, route):
        self.browser.call("open", "about:blank")
        self.browser.call("open", f"http://127.0.0.1:{self.nodes[0].admin_port}/#/{route}")
        self.browser.evaluate("performance.setResourceTimingBufferSize(1e6)")
        self.enter_token(token)
        self.addCleanup(self.browser.evaluate, "sessionStorage.clear()")
        self.browser.wait_until("main h1", bool, "is shown")


class Section(TenantsTest):
    def test_the_first_tenant_is_added_limited_disabled_and_deleted(self):
        browser = self.browser
        self.log_in(WRITER, "users")
        browser.click("main button", "Add user")
        browser.wait_for_text("dialog", "Password")
        self.assertEqual(browser.texts("[name=tenant]"), [])
        self.go("tenants")
        browser.wait_for_text("main", "No tenants.")
        browser.click("main button", "Add tenant")
        browser.wait_for_text("dialog", "no longer admitted anonymously")
        browser.fill("dialog", name="a/b", max_connections="1", max_stored_bytes="much")
        browser.press("Enter")
        browser.wait_for_text("dialog .notice", "Stored bytes: expected a whole number")
        browser.fill("dialog", max_stored_bytes="1,536MiB")
        browser.press("Enter")
        browser.wait_for_text("dialog .notice", "1 to 64 letters")
        self.check_page("tenant-form")
        browser.fill("dialog", name="acme")
        self.confirm("Add tenant")

        client = self.enterContext(RawClient(self.ports["acme"], keepalive=0))
        browser.click("tbody a", "acme")
        browser.wait_for_text("tbody tr", "Connections 1 of 1")
        with RawClient(self.ports["acme"], connect=False) as second:
            second.send(connect_packet("second"))
            second.expect(CONNACK, reason=0x97)
        browser.wait_for_text("tbody tr", "1 rejected connection")
        browser.wait_for_texts("main .badge", ["at quota: connections"])
        browser.wait_for_text("main", "Retained messages")
        self.check_page("tenant")

        browser.click("main button", "Edit quotas")
        self.post("/tenants/acme", {"max_sessions": 7})
        browser.fill("dialog", max_connections="0", publish_rate="50")
        self.confirm("Save")
        browser.wait_for_texts("[data-title=Limit]", ["unlimited", "7", "unlimited", "1.5 GiB", "50/s", "unlimited"])
        browser.click("main button", "Edit quotas")
        browser.fill("dialog", max_stored_bytes="1000TiB")
        self.confirm("Save")
        browser.wait_for_text("main .notice", "max_stored_bytes add up to 1000TiB")
        for action, state in (("Disable", "disabled"), ("Enable", "enabled")):
            browser.click("main button", action)
            self.confirm(action)
            browser.wait_for_texts("main .badge", [state])
        client.expect_closed()

        browser.click("main button", "Delete")
        browser.fill("dialog", name="beta")
        browser.press("Enter")
        browser.wait_for_text("dialog .notice", "does not match")
        self.assertEqual(self.get("/tenants/acme")[1]["state"], "enabled")
        browser.fill("dialog", name="acme")
        self.confirm("Delete tenant")
        browser.wait_for_text("main", "There is no tenant named acme")


class TenThousandTenants(TenantsTest):
    @classmethod
    def setUpClass(cls):
        cls.settings = {
            "tenants": [{"name": "acme", "max_connections": 10, "max_stored_bytes": "1GiB"}, {"name": "beta"}],
            "sinks": [{"name": f"{tenant}-app", "tenant": tenant, "filter": "app/#", "max_bytes": "4MiB",
                       "http": {"url": f"http://127.0.0.1:{free_port()}/"}} for tenant in ("acme", "beta")]}
        super().setUpClass()
        others = [{"name": f"site-{number:04}"} for number in range(9998)]
        for first in range(0, len(others), 1000):
            cls.post("/import/tenants", {"tenants": others[first:first + 1000]})
        for tenant, port in cls.ports.items():
            cls.post("/users", {"name": f"{tenant}-user", "tenant": tenant})
            cls.post(f"/streams?tenant={tenant}", {"name": f"{tenant}-log", "filters": ["status/#"], "max_bytes": "4MiB"})
            cls.post(f"/queues?tenant={tenant}", {"name": f"{tenant}-jobs", "filter": "jobs", "max_bytes": "4MiB"})
            with RawClient(port, client_id=f"{tenant}-offline", props=DURABLE) as offline:
                offline.subscribe(f"status/{tenant}", f"$share/{tenant}-workers/work", qos=1)
            meter = cls.enterClassContext(RawClient(port, client_id="meter-1", keepalive=0))
            meter.publish_acked(f"status/{tenant}", f"sent by {tenant}".encode(), retain=True)

    def check_views(self, views):
        for route, text in views.items():
            with self.subTest(route):
                self.go(f"{route}tenant=acme")
                self.browser.wait_for_text("main", text)
                self.assertNotRegex(self.browser.texts("main")[0], r"beta|\$tenant|acme:\w|Not available|Unknown:")

    def check_no_call_was_denied(self):
        calls = self.browser.evaluate("performance.getEntriesByType('resource').map((call) => [call.responseStatus, call.name])")
        self.assertTrue(any(status == 200 and "tenant=acme" in url for status, url in calls))
        self.assertEqual([url for status, url in calls if status in (400, 403)], [])

    def test_the_list_is_paged_and_searched_and_a_read_token_changes_nothing(self):
        browser = self.browser
        self.log_in(READER, "tenants")
        browser.wait_for_text("tbody tr", "acme from the file enabled 1 of 10")
        self.check_page("tenants")
        browser.click(".pager button", "Next")
        browser.wait_for_texts(FIRST_CELLS, [f"site-{number:04}" for number in range(48, 98)])
        browser.fill("main", prefix="site-9997")
        browser.wait_for_texts(FIRST_CELLS, ["site-9997"])
        browser.click("tbody a")
        browser.wait_for_texts("[data-action]:disabled", ["Edit quotas", "Disable", "Delete"])

    def test_the_selector_is_in_the_url_and_applies_to_the_views(self):
        browser = self.browser
        self.log_in(WRITER, "clients?prefix=%24tenant%2Fbeta")
        browser.wait_for_texts(FIRST_CELLS, ["$tenant/beta/beta-offline", "$tenant/beta/meter-1"])
        self.go("topics?filter=%24tenant%2F%23")
        browser.wait_for_text("main", "sent by beta")
        self.go("clients?state=offline")
        browser.fill("#tenant", tenant="be")
        wait_for(lambda: browser.evaluate("[...document.querySelectorAll('#tenant option')].map((o) => o.value)") == ["beta"],
                 "the suggestion", poll_s=0.1)
        browser.press("t", "a", "Enter")
        browser.wait_for_texts(FIRST_CELLS, ["beta-offline"])
        browser.fill("main", state="connected")
        browser.wait_for_texts(FIRST_CELLS, ["meter-1"])
        self.assertEqual(browser.evaluate("location.hash"), "#/clients?tenant=beta&state=connected")
        self.check_page("tenant-selector")
        browser.click("header nav a", "Sinks")
        browser.wait_for_texts("tbody a", ["beta-app"])
        browser.click("#tenant button", "Show all")
        browser.click("tbody a", "acme:acme-app")
        browser.click("main button", "Pause")
        self.confirm("Pause")
        self.assertTrue(self.get("/sinks/acme-app?tenant=acme")[1]["paused"])

        self.check_views({**VIEWS, "sinks/acme-app?": "app/#", "users?": "acme-user"})
        self.go("explain?topic=status%2Facme&tenant=acme")
        browser.wait_for_texts("tbody a", ["acme-offline", "acme-log"])
        browser.click("#tenant a", "Usage")
        browser.wait_for_texts("[data-action]:disabled", ["Edit quotas", "Delete"])
        self.check_no_call_was_denied()
        self.go(f"clients?tenant={part(HOSTILE)}")
        browser.wait_for_text("#tenant", "no such tenant")
        browser.wait_for_text("main", "Not available")
        self.check_page("unknown-tenant")

    def test_all_tenants_are_searched_and_watched_and_a_choice_is_kept(self):
        browser = self.browser
        self.log_in(WRITER, "clients?prefix=beta-")
        browser.wait_for_texts(FIRST_CELLS, ["$tenant/beta/beta-offline"])
        self.go("explain?to=beta-offline")
        browser.wait_for_text("main", "is known in tenant beta")
        self.go("topics")
        browser.wait_for_text("main", "sent by beta")
        self.go("publish")
        browser.fill("main", topic="typed")
        self.go("publish?tenant=beta")
        self.assertEqual(browser.evaluate("document.querySelector('[name=topic]').value"), "typed")
        self.go("overview")
        browser.click("header nav a", "Sinks")
        browser.wait_for_texts("tbody a", ["beta-app"])

    def test_users_and_bans_belong_to_their_tenant(self):
        browser = self.browser
        self.log_in(WRITER, "users?prefix=new")
        browser.wait_for_text("#tenant", "Tenant")
        browser.click("main button", "Add user")
        browser.fill("dialog", tenant="beta", name="new-1")
        self.check_page("tenant-user-form")
        self.confirm("Add user")
        browser.wait_for_texts(FIRST_CELLS, ["new-1 tenant beta"])
        self.go("users?prefix=new&tenant=acme")
        browser.click("main button", "Add user")
        browser.fill("dialog", name="new-2")
        self.confirm("Add user")
        browser.wait_for_texts(FIRST_CELLS, ["new-2 tenant acme"])
        self.go("clients/intruder?tenant=acme")
        browser.click("main button", "Ban")
        self.confirm("Ban")
        self.assertEqual([ban["value"] for ban in self.get("/bans")[1]["bans"]], ["$tenant/acme/intruder"])

    def test_a_confined_token_sees_only_its_tenant_and_reaches_an_mqttjs_client_over_websocket(self):
        browser = self.browser
        self.log_in(CONFINED, "")
        browser.wait_for_text("tbody tr", "Connections 1 of 10")
        self.assertEqual(browser.texts("header nav a"),
                         ["Tenants", "Clients", "Subscriptions", "Topics", "Streams", "Publish", "Trace"])
        self.assertEqual(browser.texts("[data-action]"), [])
        self.check_page("confined")
        for route in ("overview", "users", "explain?to=meter-1", "sinks", "tenants/beta", "clients?tenant=beta"):
            self.go(route)
            self.assertEqual(browser.texts("main h1, #tenant"), ["No access"])
        self.check_views(VIEWS)
        self.go("clients/acme-offline")
        browser.wait_for_text("main", "Queued messages")
        browser.wait_for_texts("main :is(button, .button)", ["Trace", "Disconnect", "Delete session"])

        command = ["node", f"{HERE}/mqttjs_lines.js", "sub", str(self.websocket_port), "5", "1", "web", "commands", "ws"]
        web = self.enterContext(Program(command, env={"NODE_PATH": installed_modules()}))
        wait_for(lambda: self.get("/subscriptions?tenant=acme&topic=commands")[1]["subscriptions"], "MQTT.js", 45, 0.1)
        self.go("trace?filter=commands")
        browser.click("main button", "Start trace")
        browser.wait_for_text("main", "Running")
        for tenant in ("beta", "acme"):
            with RawClient(self.ports[tenant], client_id=f"{tenant}-sender") as sender:
                sender.publish_acked("commands", tenant.encode())
        browser.wait_until("[data-title=Client]", lambda ids: set(ids) - {"–"} == {"acme-sender", "web"}, "has both clients")
        self.go("publish?topic=commands")
        browser.fill("main", payload="console")
        browser.click("main button", "Publish")
        self.assertEqual(web.wait_line("console"), ["acme", "console"])
        self.check_no_call_was_denied()


if __name__ == "__main__":
    main()
