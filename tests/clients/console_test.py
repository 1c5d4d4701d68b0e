"""The web console in headless Chromium, on three nodes, used as an operator would.

With CONSOLE_SCREENSHOTS=FOLDER it also saves a screenshot of every view there, at desktop and phone width.
"""

import json
import os
import re
import tempfile
import unittest

from browser_driver import Browser
from harness import free_port, main, wait_for
from raw_client import DISCONNECT, RawClient
from support import nginx
from support.admin_port import ask, part
from support.broker_process import BrokerProcess
from support.cluster import Cluster

WRITER = "writer-writer-writer"
READER = "reader-reader-reader"
MARKUP = "<img src=x onerror=alert(1)>"
HOSTILE = f"{MARKUP}\u202egnp.exe?a=%2F&b"
HOSTILE_SHOWN = f"{MARKUP}‹U+202E›gnp.exe?a=%2F&b"
LONG = "w" * 20_000 + "-end"
DURABLE = {"session_expiry_interval": 3600}
DESKTOP = (1280, 800, "light")
PHONE = (390, 800, "dark")

# Each view, and a text that it shows when it has loaded.
VIEWS = {
    "overview": "tern-2", "nodes": "follower", "clients": "backlog", f"clients/{part(HOSTILE)}": "Topic filter",
    f"clients/{LONG}": "-end", f"topics?filter=hostile%2F%23&topic={part('hostile/' + HOSTILE)}": "Retained message",
    "publish": "Payload", "trace": "Topic filter", "bridges": "central", "bridges/central": "uplink/#", "hooks": "audit",
    "users": MARKUP, "roles": "visitors", "files?list=rules": "no rules", "bans": MARKUP,
    "clients/backlog": "Queued messages", "subscriptions": "work/#", "groups": "No shared group",
    f"explain?topic=quiet%2F{part(HOSTILE)}&from={LONG}": "Recipients", f"explain?to={part(HOSTILE)}": "Last refusal",
}


class Console(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())
        tokens = os.path.join(cls.enterClassContext(tempfile.TemporaryDirectory()), "tokens")
        with open(tokens, "w", encoding="ascii") as file:
            file.write(f"{WRITER} write alice\n{READER} read bob\n")
        nobody = f"127.0.0.1:{free_port()}"
        cls.nodes = cls.enterClassContext(Cluster(3, {
            "admin.token_file": tokens,
            "bridges": [{"name": "central", "addresses": [f"mqtt://{nobody}"],
                         "topics": [{"filter": "uplink/#", "direction": "out", "qos": 1}]}],
            "hooks": [{"name": "audit", "grpc": nobody, "intercept": {"topics": ["audited/#"]}}]}))
        cls.publisher = cls.connect(1, "publisher")
        cls.connect(1, HOSTILE, props=DURABLE).subscribe(f"quiet/{HOSTILE}", f"quiet/{LONG}")
        cls.connect(2, LONG)
        backlog = cls.connect(2, "backlog", props=DURABLE)
        backlog.subscribe("work/#", qos=1)
        backlog.disconnect()
        for _ in range(7):
            cls.publisher.publish_acked("work/item", b"x")
        cls.publisher.publish_acked(f"hostile/{HOSTILE}", json.dumps({HOSTILE: LONG}, ensure_ascii=False).encode(), retain=True)
        cls.publisher.publish_acked(f"hostile/{LONG}", HOSTILE.encode(), retain=True)
        for path, body in (("/roles", {"name": "visitors"}), ("/users", {"name": HOSTILE}),
                           ("/bans", {"kind": "client", "value": HOSTILE + "!", "reason": HOSTILE})):
            status, answer, _ = ask(cls.nodes[0], "POST", path, body, token=WRITER)
            assert status == 200, answer
        cls.url = f"http://127.0.0.1:{cls.nodes[0].admin_port}/"
        cls.browser.call("open", cls.url)
        cls.token = None

    @classmethod
    def connect(cls, node, client_id, **options):
        client = RawClient(cls.nodes[node].port, client_id=client_id, keepalive=0, **options)
        cls.addClassCleanup(client.close)
        return client

    def setUp(self):
        self.browser.call("emulate", *DESKTOP)
        self.log_in(WRITER)

    def tearDown(self):
        self.assertEqual(self.browser.call("takeProblems"), [])

    def enter_token(self, token):
        self.browser.call("fill", "#token", token)
        self.browser.press("Enter")

    def log_in(self, token):
        if Console.token == token:
            return
        if Console.token:
            self.browser.click("#logout")
        self.enter_token(token)
        self.browser.wait_for_text("#served-by", "tern-0")
        Console.token = token

    def go(self, route):
        """Follows a link, and returns when the view has been replaced."""
        self.browser.evaluate("""new Promise((resolve) => {
            addEventListener('hashchange', () => resolve(), { once: true })
            history.replaceState(null, '', '#/elsewhere')
            location.hash = %s })""" % json.dumps(f"#/{route}"))

    def get(self, path):
        return ask(self.nodes[0], "GET", path, token=WRITER)[:2]

    def confirm(self, action):
        self.browser.click("dialog button", action)
        self.browser.wait_for_texts("dialog", [])

    def post(self, path, body):
        status, answer, _ = ask(self.nodes[0], "POST", path, body, token=WRITER)
        self.assertEqual(status, 200, answer)

    def delete_later(self, collection, name):
        self.addCleanup(ask, self.nodes[0], "DELETE", f"/{collection}/{part(name)}", token=WRITER)

    def check_page(self, name):
        """The view fits a phone and a desktop, and shows what clients chose as text."""
        for width, height, scheme in (PHONE, DESKTOP):
            self.browser.call("emulate", width, height, scheme)
            self.assertLessEqual(self.browser.evaluate("document.documentElement.scrollWidth"), width)
            self.screenshot(f"{width}-{name}")
        self.assertEqual(self.browser.evaluate("document.images.length"), 0)
        self.assertNotIn("\u202e", self.browser.evaluate("document.body.textContent"))

    def read_tiles(self):
        return dict(zip(self.browser.texts(".tile dt"), self.browser.texts(".tile dd")))

    def wait_for_tiles(self, expected):
        self.browser.wait_until(".tile", lambda _: expected.items() <= self.read_tiles().items(), f"has {expected}")

    def screenshot(self, name):
        if folder := os.environ.get("CONSOLE_SCREENSHOTS"):
            self.browser.call("screenshot", os.path.join(folder, re.sub(r"\W+", "-", name)[:40] + ".png"), True)

    def test_a_deep_link_survives_the_login_and_a_wrong_token_is_refused(self):
        self.browser.click("#logout")
        Console.token = None
        self.browser.call("open", "about:blank")
        self.browser.call("open", f"{self.url}#/clients?prefix=back")
        self.enter_token("a-wrong-token-that-is-long-enough")
        self.browser.wait_for_text("#login-error", "not valid")
        self.log_in(WRITER)
        self.browser.wait_for_texts("tbody td:first-child", ["backlog"])
        self.go("clients/%ff")
        self.browser.wait_for_text("h1", "Page not found")

    def test_every_view_fits_the_screen_keeps_client_text_as_text_and_locks_actions_for_a_read_token(self):
        self.log_in(READER)
        actions = set()
        for route, text in VIEWS.items():
            with self.subTest(route[:40]):
                self.go(route)
                self.browser.wait_for_text("main", text)
                self.check_page(route)
                self.assertEqual(self.browser.texts("[data-action]:enabled"), [])
                actions.update(self.browser.texts("[data-action]:disabled"))
        self.assertLessEqual({"Drain", "Disconnect", "Ban", "Delete session", "Delete retained", "Publish", "Start trace",
                              "Add user", "Edit", "Delete", "Lift", "Add role", "Add ban", "Discard first message",
                              "Show payloads", "Rebalance"}, actions)

    def test_a_rebalance_is_started_and_stopped(self):
        # Durable clients are moved first, so those of the other tests stay.
        for number in range(30):
            self.addCleanup(self.connect(0, f"surplus-{number}", props={"session_expiry_interval": 1}).close)
        self.go("nodes")
        self.browser.click("main button", "Rebalance")
        self.confirm("Rebalance")
        self.browser.wait_for_text("main", "waiting for 10 of the last 10 clients")
        self.browser.click("main button", "Stop")
        self.confirm("Stop")
        self.browser.wait_for_text("main", "an operator stopped the rebalance")

    def test_clients_are_searched_and_sorted(self):
        self.go("clients")
        self.browser.wait_for_text("tbody", HOSTILE_SHOWN)
        self.browser.click("th button", "Queued")
        self.browser.wait_until("tbody tr", lambda rows: rows and re.match(r"backlog offline .* 7 0$", rows[0]), "backlog first")
        self.browser.fill("form", node="tern-2", prefix="ww")
        self.browser.wait_for_texts("tbody td:first-child", ["w" * 60 + "…" + "w" * 16 + "-end"])
        wait_for(lambda: self.browser.evaluate("location.hash") == "#/clients?prefix=ww&node=tern-2&sort=queued",
                 "the URL has the search", 30, 0.1)
        self.browser.fill("form", address="nonsense")
        self.browser.wait_for_text(".notice.bad", "address")
        self.assertEqual(self.browser.texts("tbody tr"), [])

    def test_destructive_actions_ask_first(self):
        name = "victim/" + HOSTILE
        victim = self.connect(2, name, props=DURABLE)
        self.go("clients?prefix=victim")
        self.browser.click("tbody a")
        self.browser.click("main button", "Disconnect")
        self.browser.wait_for_text("dialog", HOSTILE_SHOWN)
        self.browser.press("Enter")  # the focus is on Cancel
        self.browser.wait_for_texts("dialog", [])
        self.assertEqual(victim.ping(), [])
        self.browser.click("main button", "Disconnect")
        self.confirm("Disconnect")
        victim.expect(DISCONNECT, reason=0x98)
        self.browser.wait_for_text(".subject", "offline")

        self.browser.click("main button", "Ban")
        self.confirm("Ban")
        self.assertEqual([ban["value"] for ban in self.get("/bans?prefix=victim")[1]["bans"]], [name])
        self.browser.click("main button", "Delete session")
        self.confirm("Delete session")
        self.browser.wait_for_text(".subject", "not connected")
        self.go("bans?prefix=victim")
        self.browser.click("tbody button", "Lift")
        self.confirm("Lift ban")
        self.browser.wait_for_text("main", "Nothing matches")

    @unittest.skipUnless(nginx.PROGRAM, "not installed: nginx")
    def test_behind_nginx_a_delete_removes_the_topic_that_is_shown(self):
        proxy = self.enterContext(nginx.Nginx(self.nodes[0]))
        self.addCleanup(self.browser.call, "open", self.url)
        for topic in ("lamp", "/lamp", ".."):
            self.publisher.publish_acked(topic, f"value of {topic}".encode(), retain=True)
        self.browser.call("open", proxy.url)
        self.enter_token(WRITER)
        self.browser.wait_for_text("#served-by", "tern-0")
        for number, topic in enumerate(("/lamp", "..")):
            self.browser.call("open", f"{proxy.url}?{number}#/topics?filter={part(topic)}&topic={part(topic)}")
            self.browser.wait_for_texts(".payload", [f"value of {topic}"])
            self.browser.click("main button", "Delete retained")
            self.confirm("Delete")
            self.assertEqual(self.get(f"/retained/{part(topic)}")[0], 404)
        self.assertEqual(ask(self.nodes[0], "DELETE", "/retained/lamp", token=WRITER)[0], 200)

    def test_the_topic_tree_shows_retained_and_live_messages_and_plots_numbers(self):
        self.publisher.publish_acked("plant/config", b'{"serial":12345678901234567890}', retain=True)
        self.go("topics?filter=plant%2F%23")
        self.browser.wait_for_text(".row", '{"serial":1234')
        self.browser.click(".row .name", "config")
        self.browser.wait_for_texts(".payload", ['{ "serial": 12345678901234567890 }'])
        self.browser.click(".segmented button", "Hex")
        self.browser.wait_for_text(".payload", "0000 7b 22 73 65")
        self.browser.click(".segmented button", "Auto")
        self.browser.click("main button", "Delete retained")
        self.confirm("Delete")
        self.assertEqual(self.get("/retained/plant%2Fconfig")[0], 404)
        self.browser.wait_for_texts(".row abbr", [])

        def publish_until_shown(rows):
            self.publisher.publish_acked("plant/heat", b'{"celsius":21.5,"volts":3}')
            return any("celsius" in row for row in rows)

        self.browser.wait_until(".row", publish_until_shown, "the live message")
        self.browser.click(".row .name", "config")
        self.browser.press("ArrowDown")
        self.browser.wait_for_text(".details .u-legend", "celsius21.5")
        self.assertIn("topic=plant%2Fheat", self.browser.evaluate("location.hash"))
        self.browser.wait_for_texts(".details dd a", ["publisher"])
        self.screenshot("live-topic")
        self.browser.click(".segmented button", "volts")
        self.browser.wait_for_text(".details .u-legend", "volts3")
        self.browser.click("main button", "Pause")
        self.publisher.publish_acked("plant/heat", b"later")
        self.publisher.publish_acked("plant/wind", b"5")
        self.browser.wait_for_text(".tree-summary", "3 topics")
        self.assertEqual(self.browser.texts(".row .name"), ["plant", "config", "heat"])
        self.browser.click("main button", "Resume")
        self.browser.wait_for_texts(".payload", ["later"])
        self.browser.click(".recent button:last-child")
        self.browser.wait_for_text(".payload", "21.5")
        self.browser.click("main button", "Show the latest")
        self.browser.wait_for_texts(".payload", ["later"])
        self.browser.fill("main", find="hea")
        self.browser.wait_for_texts(".row .name", ["plant", "heat"])
        self.browser.click(".details a", "Watch only this")
        self.browser.wait_for_text(".details", "No message since")
        self.browser.click(".details a", "Explain")
        self.browser.wait_for_text(".summary", "No subscription matches")

    def test_the_topic_tree_offers_reserved_topics_and_publishes(self):
        listener = self.connect(2, "lamp")
        listener.subscribe("lamps/1")
        self.go("topics")
        self.screenshot("all-topics")
        self.browser.click(".reserved a", "$SYS/#")
        self.browser.wait_for_text(".row", "state")
        self.browser.fill("main", filter="lamps/#")
        self.browser.click("main button", "Watch")
        self.browser.wait_for_text(".tree", "No topics yet")
        self.browser.click("main button", "Publish")
        self.browser.click("dialog summary")
        self.browser.fill("dialog", topic="lamps/1", payload="on", content_type="text/plain", user_properties="room=hall")
        self.browser.click("dialog [name=retain]")
        self.confirm("Publish")
        listener.expect_publish("on", properties={"content_type": "text/plain", "user_property": [("room", "hall")]})
        self.go("topics?filter=lamps%2F%23&topic=lamps%2F1")
        self.browser.wait_for_texts(".payload", ["on"])
        self.browser.click(".details a", "Subscribers")
        self.browser.wait_for_texts("td[data-title=Client]", ["lamp"])
        self.go("publish?topic=lamps%2F1")
        self.browser.click("main [name=retain]")
        self.browser.click("main button", "Publish")
        self.confirm("Publish and delete")
        self.assertEqual(self.get("/retained/lamps%2F1")[0], 404)

    def test_explain_names_the_rule_the_recipients_and_the_near_misses(self):
        user = "u" + HOSTILE
        self.delete_later("roles", "sensors")
        self.delete_later("users", user)
        self.delete_later("sessions", "sleeper")
        self.post("/roles", {"name": "sensors", "add_rules": [{"access": "write", "filter": "uplink/%c/#"}]})
        self.post("/users", {"name": user, "password": "secret", "add_roles": ["sensors"]})
        self.connect(1, "probe", username=user, password="secret")
        self.connect(0, "screen").subscribe("uplink/+/heat", qos=1)
        worker = self.connect(2, "worker")
        self.addCleanup(worker.disconnect)
        worker.subscribe("$share/pool/uplink/#", qos=1)
        self.connect(2, "typo" + HOSTILE).subscribe("/uplink/probe/heat")
        sleeper = self.connect(2, "sleeper", props=DURABLE)
        sleeper.subscribe("uplink/probe/#", qos=1)
        sleeper.disconnect()
        self.log_in(READER)

        self.go("explain")
        self.browser.fill("main", **{"topic": "uplink/probe/heat", "from": "probe"})
        self.browser.click("main button", "Explain")
        self.browser.wait_for_text(".summary.warn", "sent to 1 subscriber, queued for 2 subscribers and offered to 1 shared")
        self.assertEqual(self.browser.evaluate("location.hash"), "#/explain?topic=uplink%2Fprobe%2Fheat&from=probe")
        self.browser.wait_for_text(".facts", f"User u{HOSTILE_SHOWN} May publish allowed write uplink/%c/# role sensors")
        for row in ("$bridge/central queued the bridge is not connected uplink/#", "sleeper queued it is offline",
                    "screen sent", "$share/pool/uplink/# sent", f"typo{HOSTILE_SHOWN}"):
            self.browser.wait_for_text("tbody tr", row)
        self.check_page("explain-recipients")
        self.browser.click("tbody a", "$bridge/central")
        self.browser.wait_for_text("h1", "Bridge")
        self.browser.evaluate("history.back()")
        self.browser.wait_for_text(".summary", "sent to 1 subscriber")

        self.browser.fill("main", to="sleeper", qos="0")
        self.browser.click("main button", "Explain")
        self.browser.wait_for_text(".summary.bad", "sleeper would not get it: it is offline")
        self.check_page("explain-dropped")
        self.go(f"explain?topic=audited%2Fdoor&user={part(user)}")
        self.browser.wait_for_text(".summary.bad", f"publishing as user u{HOSTILE_SHOWN} is denied")
        self.browser.wait_for_text(".facts", "May publish denied")
        self.browser.wait_for_text(".notice", "hook audit intercepts")
        self.check_page("explain-denied")
        self.go(f"explain?topic=a&to={LONG}")
        self.browser.wait_for_text(".summary", "w-end would not get it: it has no subscription.")
        self.go("explain?topic=a%2F%23")
        self.browser.wait_for_text(".notice.bad", "topic: ")

    def test_a_client_that_is_gone_still_has_its_history(self):
        name = "gone/" + HOSTILE
        client = self.connect(2, name)
        client.subscribe("echo")
        client.publish("echo", b"12345")
        client.expect_publish("12345")
        client.publish_acked(f"void/{HOSTILE}", b"123")
        self.go(f"clients/{part(name)}")
        self.browser.wait_for_text(".facts", "Received from it 2 messages, 8 B Sent to it 1 message, 5 B")
        self.screenshot("connected-client")
        client.disconnect()

        self.go("bans?prefix=gone")
        self.browser.click("main button", "Add ban")
        self.browser.fill("dialog", value=name, reason="too loud")
        self.confirm("Ban")
        self.delete_later("bans/client", name)
        self.browser.wait_for_text("tbody tr", f"gone/{HOSTILE_SHOWN} client too loud")
        with self.assertRaisesRegex(AssertionError, "refused"):
            self.connect(0, name)

        self.go(f"clients/{part(name)}")
        self.browser.wait_for_text(".subject", "not connected")
        for pattern in (r"Last disconnect .*on tern-2 .* Last refusal", r"Last refusal .*banned.* on tern-0"):
            self.browser.wait_until(".facts", lambda texts: re.search(pattern, " ".join(texts)), pattern)
        self.browser.wait_for_text("tbody tr", f"void/{HOSTILE_SHOWN} from client no subscriber 1")
        self.check_page("gone-client")
        self.browser.click("main a.button", "Explain")
        self.browser.wait_for_text(".summary", f"gone/{HOSTILE_SHOWN} is not connected and has no durable session. It last left")
        self.browser.click("tbody a")
        self.browser.wait_for_text(".summary.bad", "the client identifier is banned")

    def test_a_queue_shows_its_payloads_only_to_a_write_token(self):
        name = "hoarder/" + HOSTILE
        self.delete_later("sessions", name)
        client = self.connect(2, name, props=DURABLE)
        client.subscribe("hoard/#", qos=1)
        client.disconnect()
        self.publisher.publish_acked(f"hoard/{HOSTILE}", f"secret {HOSTILE}", props={"message_expiry_interval": 7000})
        for _ in range(20):
            self.publisher.publish_acked("hoard/more", b"1234")
        self.go(f"clients/{part(name)}")
        self.browser.wait_for_text(".queue", "oldest 20 of 21")
        self.browser.wait_for_text(".queue tbody tr:first-child", f"hoard/{HOSTILE_SHOWN} 1 53 B 1 h")
        self.browser.click("main button", "Show payloads")
        self.browser.wait_for_texts(".payload", [f"secret {HOSTILE_SHOWN}"] + ["1234"] * 19)
        self.check_page("queue-payloads")
        self.browser.click("main button", "Hide payloads")
        self.browser.wait_for_texts(".payload", [])
        self.log_in(READER)
        self.browser.wait_for_texts(".queue button:disabled", ["Show payloads"])
        self.assertNotIn("secret", self.browser.evaluate("document.body.textContent"))

    def test_subscriptions_are_searched_paged_and_grouped(self):
        self.delete_later("sessions", "member-0")
        for number in range(12):
            member = self.connect(number % 3, f"member-{number}", props=DURABLE if number == 0 else None)
            member.subscribe("$share/crew/jobs/+")
        self.connect(1, "odd" + HOSTILE).subscribe(f"$share/{MARKUP}\u202e/jobs/{LONG}")
        # More than one step of the search for groups, and on a node before those of other members.
        collector = self.connect(0, "collector")
        for first in range(0, 5100, 100):
            collector.subscribe(*(f"jobs/{number}" for number in range(first, first + 100)))

        self.go("subscriptions?client_id=collector")
        self.browser.wait_for_text("tbody tr", "collector jobs/49 ")
        self.browser.click(".pager button", "Next")
        self.browser.wait_for_text("tbody tr:first-child", "collector jobs/50 ")
        self.browser.click(".pager button", "Previous")
        self.browser.wait_for_text("tbody tr:first-child", "collector jobs/0 ")
        self.browser.fill("form", client_id="nobody")
        self.browser.wait_for_text("main", "No subscription matches.")
        self.go("subscriptions")
        self.browser.press("/", *"jobs/7")
        self.browser.wait_until("td[data-title=Client]", lambda ids: len(ids) == 13 and "collector" in ids, "13 subscribers")
        self.browser.click(".tabs a", "Shared groups")
        self.browser.wait_for_texts("td[data-title=Group]", ["crew"])

        self.go("groups")
        self.browser.wait_for_texts("td[data-title=Members]", ["1", "12"])
        self.browser.wait_for_text("tbody tr", f"odd{HOSTILE_SHOWN}")
        self.check_page("groups-found")
        self.browser.click("tbody a", "and 2 more")
        self.browser.wait_for_texts("td[data-title='Topic filter']", ["$share/crew/jobs/+"] * 12)
        self.browser.fill("form", filter="a/#/b")
        self.browser.wait_for_text(".notice.bad", "filter: ")
        collector.disconnect()

    def test_a_bridge_is_reached_from_its_session_and_its_queue_is_edited(self):
        self.publisher.publish_acked(f"uplink/{HOSTILE}", b"x")
        self.go("clients?prefix=%24bridge")
        self.browser.wait_for_text("tbody tr", "$bridge/central bridge queue durable –")
        self.browser.click("tbody a")
        self.browser.wait_for_text(".queue tbody", f"uplink/{HOSTILE_SHOWN}")
        self.browser.click("main button", "Discard first message")
        self.confirm("Discard message")
        self.browser.wait_for_texts(".queue", [])
        self.assertEqual(self.get("/bridges/central")[1]["bridge"]["queue"]["messages"], 0)

        self.post("/import/sessions", {"sessions": [{"session": {
            "client_id": "$bridge/old", "session_expiry_s": 4294967295, "bridge": {"max_messages": 10, "max_bytes": 100000}}}]})
        self.go("clients/%24bridge%2Fold")
        self.browser.click("main button", "Delete")
        self.confirm("Delete bridge")
        self.browser.wait_for_text("main", "There is no bridge named old")

    def test_addresses_stay_on_one_line_and_a_hook_failure_has_a_line_on_a_phone(self):
        self.publisher.publish_acked("audited/door", b"x")
        for route, text in (("bridges", "central"), ("hooks", "intercept:")):
            self.go(route)
            self.browser.wait_for_text("tbody", text)
            self.check_page(f"{route}-failing")
            self.assertLess(self.browser.evaluate("document.querySelector('.address .name').offsetHeight"), 25)
        self.browser.call("emulate", *PHONE)
        self.assertGreater(self.browser.evaluate("document.querySelector('[data-title=\"Last failure\"]').offsetWidth"), 300)

    def test_roles_are_edited(self):
        self.go("roles?prefix=pump")
        self.browser.click("main button", "Add role")
        self.browser.fill("dialog", name="pumps", rules=f"read {HOSTILE}")
        self.confirm("Add role")
        self.browser.wait_for_text("tbody .rules", HOSTILE_SHOWN)
        self.browser.click("tbody button", "Edit")
        self.browser.fill("dialog", rules="write pumps/%u")
        self.confirm("Save")
        self.assertEqual(self.get("/roles/pumps")[1]["rules"], [{"access": "write", "filter": "pumps/%u"}])
        self.browser.click("tbody button", "Delete")
        self.confirm("Delete role")
        self.assertEqual(self.get("/roles/pumps")[0], 404)

    def test_an_unrestricted_user_is_shown_with_all_topics_or_the_acl_file(self):
        self.go("users?prefix=%3Cimg")
        self.browser.wait_for_texts("td[data-title=Access]", ["all topics"])
        self.browser.click("main button", "Add user")
        self.browser.wait_for_text("dialog", "may use all topics")
        self.browser.click("dialog button", "Cancel")

        acl = self.enterContext(tempfile.NamedTemporaryFile("w", encoding="utf-8"))
        print(f"pattern read {MARKUP}", file=acl, flush=True)
        node = self.enterContext(BrokerProcess({"auth.acl_file": acl.name}))
        self.assertEqual(ask(node, "POST", "/users", {"name": "plain"})[0], 200)
        self.addCleanup(self.browser.wait_for_text, "#served-by", "tern-0")
        self.addCleanup(self.browser.call, "open", self.url)
        self.browser.call("open", f"http://127.0.0.1:{node.admin_port}/#/users")
        self.browser.click("td[data-title=Access] a", "ACL file")
        self.browser.wait_for_text("tbody tr", f"everybody read {MARKUP}")

    def test_the_theme_is_switched(self):
        for scheme in ("dark", ""):
            self.browser.click("#theme")
            self.assertEqual(self.browser.evaluate("document.documentElement.style.colorScheme"), scheme)

    def test_publish_and_trace(self):
        subscriber = self.connect(2, "listener")
        subscriber.subscribe("command/#")
        self.go("publish?topic=command%2Fvalve")
        self.browser.fill("main", payload="0", format="hex")
        self.browser.click("main button", "Publish")
        self.browser.wait_for_text("main [role=alert]", "not hex")
        self.browser.fill("main", payload="00 ff")
        self.browser.click("main button", "Publish")
        subscriber.expect_publish(b"\x00\xff", topic="command/valve")

        self.go("trace?filter=command%2F%23")
        self.browser.click("main button", "Start trace")
        self.browser.wait_for_text("main", "Running")
        self.publisher.publish_acked(f"command/{HOSTILE}", b"x")
        self.browser.wait_for_text("tbody tr", f"sent listener command/{HOSTILE_SHOWN} tern-2")
        self.screenshot("running-trace")
        self.browser.click("main button", "Stop")
        self.browser.wait_for_text("main", "Ended")

    def test_users_and_rules_are_edited(self):
        self.go("users?prefix=meter")
        self.browser.click("main button", "Add user")
        self.browser.fill("dialog", name="meter", password="correct horse", rules="publish a/#")
        self.browser.click("dialog button", "Add user")
        self.browser.wait_for_text("dialog [role=alert]", "is not a rule")
        self.browser.fill("dialog", rules="write meters/%c/#\nread config/#")
        self.browser.click("dialog [name=role]")
        self.screenshot("user-dialog")
        self.confirm("Add user")
        self.browser.click("tbody button", "Edit")
        self.browser.fill("dialog", rules="deny config/secret\nread config/#")
        self.confirm("Save")
        user = self.get("/users/meter")[1]
        self.assertEqual((user["has_password"], user["restricted"], user["roles"]), (True, True, ["visitors"]))
        self.assertCountEqual([f"{rule['access']} {rule['filter']}" for rule in user["rules"]],
                              ["deny config/secret", "read config/#"])
        client = self.connect(1, "meter-1", username="meter", password="correct horse")
        self.go("clients/meter-1")
        self.browser.click("main button", "Ban")
        self.browser.fill("dialog", kind="user")
        self.confirm("Ban")
        client.expect_closed()
        self.assertEqual(ask(self.nodes[0], "DELETE", "/bans/user/meter", token=WRITER)[0], 200)
        self.go("users?prefix=meter")
        self.browser.click("tbody button", "Delete")
        self.confirm("Delete user")
        self.assertEqual(self.get("/users/meter")[0], 404)

    # Last, because it ends the cluster.
    def test_when_nodes_die_figures_become_unknown_or_stale_and_never_zero(self):
        self.go("overview")
        self.browser.wait_for_text("#health", "3 of 3 ready")
        stored = {"Retained": "3", "Queued": "7"}  # one retained message is the bridge's state
        self.wait_for_tiles(stored)
        self.browser.wait_for_text(".u-legend", "Queued messages7")
        self.browser.evaluate("""window.shown = new Set()
            new MutationObserver(() => {
              for (const tile of document.querySelectorAll('.tile')) shown.add(tile.textContent)
            }).observe(document.body, { subtree: true, childList: true, characterData: true })""")

        self.nodes[2].kill()
        self.browser.wait_for_text("#health", "2 of 3 ready")
        self.browser.wait_for_text("tbody tr", "tern-2 down")
        self.assertEqual(self.browser.texts("tbody tr:last-child [data-title=Clients]"), ["unknown"])
        self.wait_for_tiles(stored)
        self.screenshot("one-node-down")

        self.nodes[1].kill()
        self.browser.wait_for_text("#alerts", "quorum is lost")
        self.wait_for_tiles({"Retained": "unknown", "Queued": "unknown"})
        self.screenshot("quorum-lost")
        self.go("explain?topic=work%2Fitem")
        self.browser.wait_for_text(".notice.warn", "Incomplete")
        self.go("overview")
        self.browser.wait_for_text(".u-legend", "Queued messages")

        self.nodes[0].kill()
        self.browser.wait_for_text("#alerts", "No data from tern-0")
        self.browser.wait_for_texts("tbody .badge", ["unknown"] * 3)
        self.browser.wait_for_text(".stale .tile", "Retained")
        self.browser.wait_for_text(".stale .chart", "Queued messages")
        self.screenshot("own-node-down")
        self.assertEqual({"Retained0", "Queued0", "Durable sessions0"} & set(self.browser.evaluate("[...shown]")), set())

        for node in self.nodes:
            node.start_again()
        self.browser.wait_for_text("#health", "3 of 3 ready")
        self.wait_for_tiles(stored)
        wait_for(lambda: not self.browser.texts(".stale"), "nothing is stale", 30, 0.1)

    def test_the_files_need_no_token_and_nothing_else_is_served(self):
        served = ("/", "/page.js", "/page.css", "/vendor/uplot/uPlot.esm.js")
        absent = ("/index.html", "/../page.js", "/lib/../page.js", "/page.cc", "/lib/")
        self.assertEqual({path: self.nodes[0].get(path)[0] for path in served + absent},
                         {**dict.fromkeys(served, 200), **dict.fromkeys(absent, 404)})


if __name__ == "__main__":
    main()
