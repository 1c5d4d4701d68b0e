"""The web console behind a login proxy, in headless Chromium on three nodes; and its panel of message rates.

nginx stands in for the proxy: it passes the cookie `session` on as the JWT, and redirects a request without one.
"""

import json
import pathlib
import tempfile
import unittest

from browser_driver import Browser
from console_test import DESKTOP, HOSTILE, HOSTILE_SHOWN, PHONE
from harness import main, wait_for
from credentials_test import SECRET, claims, hs256, token
from raw_client import RawClient
from support import nginx
from support.admin_port import ask
from support.cluster import Cluster

PROXY = 'proxy_set_header X-Login-Jwt $cookie_session; if ($cookie_session = "") { return 302 /login; }'


def make_jwt(group, name="ann@example.org", seconds=3600):
    return token(claims(name, seconds, aud="console", groups=["staff", group]), hs256(SECRET), "HS256")


@unittest.skipUnless(nginx.PROGRAM, "not installed: nginx")
class ConsoleBehindLoginProxy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())
        key = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())) / "key"
        key.write_bytes(SECRET)
        cls.nodes = cls.enterClassContext(Cluster(3, {
            "admin.jwt.key_file": str(key), "admin.jwt.audience": "console", "admin.jwt.header": "X-Login-Jwt",
            "admin.jwt.role_claim": "groups", "admin.jwt.read_roles": ["viewers"], "admin.jwt.write_roles": ["operators"]}))
        cls.proxy = cls.enterClassContext(nginx.Nginx(cls.nodes[0], PROXY))
        # Another origin of the same host: cookies ignore the port.
        cls.other_page = f"http://127.0.0.1:{cls.nodes[1].admin_port}/nothing"

    def setUp(self):
        self.browser.call("emulate", *DESKTOP)

    def tearDown(self):
        self.assertEqual(self.browser.call("takeProblems"), [])

    def set_session(self, jwt):
        self.browser.evaluate(f"document.cookie = 'session={jwt}; path=/'")

    def open(self, jwt, route):
        self.browser.call("open", self.other_page)
        self.set_session(jwt)
        self.browser.call("open", f"{self.proxy.url}#/{route}")

    def declare(self, node, filters):
        path = pathlib.Path(node.config_path)
        configuration = json.loads(path.read_text())
        configuration["admin"]["topic_metrics"] = filters
        path.write_text(json.dumps(configuration))
        self.assertEqual(ask(node, "POST", "/config/reload", token=make_jwt("operators"))[1]["problems"], [])

    def test_the_console_opens_without_a_form_and_acts_as_the_user(self):
        self.open(make_jwt("operators"), "publish")
        self.browser.wait_for_texts("#user", ["ann@example.org (write)"])
        self.assertEqual(self.browser.texts("#login, #logout"), [])
        self.browser.fill("main form", topic="from/console")
        self.browser.click("main button", "Publish")
        self.assertIn("who=jwt:ann@example.org", self.nodes[0].await_lines("topic=from/console")[0])

        self.set_session(make_jwt("viewers", HOSTILE))
        self.browser.wait_for_texts("#user", [f"{HOSTILE_SHOWN} (read)"])
        self.assertEqual(self.browser.texts("[data-action]:enabled"), [])
        self.browser.call("emulate", *PHONE)
        self.assertLessEqual(self.browser.evaluate("document.documentElement.scrollWidth"), PHONE[0])

    def test_an_ended_session_offers_a_new_login_and_returns_to_the_view(self):
        self.open(make_jwt("viewers"), "bans")
        self.browser.wait_for_texts("main h1", ["Bans"])
        for session, words in ((make_jwt("viewers", seconds=-600), "the token has expired"), ("", "Your session has ended.")):
            self.set_session(session)
            self.browser.wait_for_text("#login-error", words)
            self.assertEqual(self.browser.texts("#console, #token, #login button"), ["Log in again"])
            self.set_session(make_jwt("viewers"))
            self.browser.evaluate("window.isOldPage = true")
            self.browser.click("#reload")
            wait_for(self.has_reloaded, "the page to reload", 45, 0.1)
            self.browser.wait_for_texts("main h1", ["Bans"])

    def has_reloaded(self):
        try:
            return self.browser.evaluate("!window.isOldPage")
        except AssertionError:  # the page was replaced during the call
            return False

    def test_a_user_without_a_role_is_told_so(self):
        self.open(make_jwt("guests"), "")
        self.browser.wait_for_text("#login-error", "no admin role: the claim groups of user ann@example.org")

    def test_a_jwt_can_be_typed_without_a_proxy(self):
        self.browser.call("open", f"http://127.0.0.1:{self.nodes[2].admin_port}/#/bans")
        self.browser.call("fill", "#token", make_jwt("viewers"))
        self.browser.press("Enter")
        self.browser.wait_for_texts("#user", ["ann@example.org (read)"])
        self.browser.click("#logout")
        self.browser.wait_for_texts("#login button", ["Log in"])

    def test_another_page_cannot_use_the_session(self):
        self.browser.call("open", self.other_page)
        self.set_session(make_jwt("operators"))
        self.browser.evaluate(f"""fetch('{self.proxy.url}api/v1/cluster/members/tern-2/drain',
                                        {{ method: 'POST', mode: 'no-cors', credentials: 'include' }}).then(() => true)""")
        self.assertIn("/cluster/members/tern-2/drain", self.nodes[0].await_lines("another site")[0])
        self.assertNotIn("call=Drain", self.nodes[0].log())

    def test_message_rates_say_how_to_declare_filters_and_add_up_the_nodes(self):
        self.open(make_jwt("viewers"), "topics")
        self.browser.wait_for_text("#topic-rates", "admin.topic_metrics")
        for number, node in enumerate(self.nodes):
            self.declare(node, ["plant/#", HOSTILE] if number else ["plant/#"])
            with RawClient(node.port, deadline_s=30) as client:
                client.publish_acked("plant/1", b"12345")
        self.browser.wait_for_texts("#topic-rates [data-title=Messages]", ["3", "0"])
        self.assertEqual(self.browser.texts("#topic-rates [data-title=Payload]"), ["15 B", "0 B"])
        self.browser.wait_for_text("#topic-rates tbody tr", f"{HOSTILE_SHOWN} Not declared on tern-0")
        client = self.enterContext(RawClient(self.nodes[1].port, keepalive=0, deadline_s=30))
        self.browser.wait_until("#topic-rates [data-title='Message rate']",
                                lambda rates: client.publish_acked("plant/1", b"x") and rates[0] != "0/s", "a rate")
        self.browser.call("emulate", *PHONE)
        self.assertLessEqual(self.browser.evaluate("document.documentElement.scrollWidth"), PHONE[0])


if __name__ == "__main__":
    main()
