"""A web page in a real browser: headless Chromium with MQTT.js talks to the broker over WebSocket.

Skipped, saying so, where chromium, node or the npm packages are missing.
"""

import json
import os
import shutil
import unittest

from mqttjs_test import installed_modules
from harness import BrokerTest, free_port, main, run
from support.certificates import secure_listener

PAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "browser_page.js")


class Browser(BrokerTest):
    scheme = "ws"

    @classmethod
    def transport(cls):
        return {"type": "ws"}

    @classmethod
    def setUpClass(cls):
        cls.chromium = shutil.which("chromium") or shutil.which("chromium-browser")
        if cls.chromium is None:
            raise unittest.SkipTest("chromium is not installed")
        cls.modules = installed_modules()
        cls.page_port = free_port()
        cls.listener = {**cls.transport(), "path": "/mqtt", "allowed_origins": [f"http://127.0.0.1:{cls.page_port}"]}
        super().setUpClass()

    def talk(self, page_port, path="/mqtt"):
        url = f"{self.scheme}://127.0.0.1:{self.port}{path}"
        out = run(["node", PAGE, self.chromium, str(page_port), url], deadline_s=90, env={"NODE_PATH": self.modules})
        return json.loads(out)

    def test_a_page_publishes_and_subscribes(self):
        outcome = self.talk(self.page_port)
        self.assertEqual(outcome, {"received": [
            ["browser/large", 300000, "xxxxxxxxxx"],
            ["browser/one", 13, "at least o"],
            ["browser/two", 12, "exactly on"],
            ["browser/zero", 15, "fire and f"],
        ]})

    def test_a_page_of_another_origin_is_refused(self):
        outcome = self.talk(free_port())
        self.assertIn("error", outcome)
        self.broker.await_lines("is not allowed")

    def test_another_path_is_refused(self):
        self.assertIn("error", self.talk(self.page_port, "/other"))


class BrowserOverTls(Browser):
    scheme = "wss"

    @classmethod
    def transport(cls):
        return secure_listener(cls)[0]


if __name__ == "__main__":
    main()
