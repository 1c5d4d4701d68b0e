"""Runs the Paho and MQTT.js programs of deploy/docs/recipes.md, changed only in the broker's port."""

import importlib.util
import os
import pathlib
import re
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "integration"), str(HERE.parent / "clients")]

from harness import Program, main, run, wait_for  # noqa: E402
from mqttjs_test import installed_modules  # noqa: E402
from support.broker_process import BrokerProcess  # noqa: E402

TOP = HERE.parents[1]
TERNCTL = os.environ.get("TERNCTL", str(TOP / "build/release/bin/ternctl"))


def read_recipe(language):
    page = (TOP / "deploy/docs/recipes.md").read_text()
    recipe, = re.findall(rf"^```{language}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    return recipe


class Recipes(unittest.TestCase):
    def check_recipe(self, interpreter, language, env=None):
        """The program receives its own message, and after a restart the one that was queued for it."""
        broker = self.enterContext(BrokerProcess({"auth.allow_anonymous": False}))
        ternctl = [TERNCTL, "--endpoint", f"127.0.0.1:{broker.admin_port}"]
        run([*ternctl, "user", "add", "alice"], stdin_bytes=b"secret\n")
        command = [*interpreter, read_recipe(language).replace("1883", str(broker.port))]
        with Program(command, env) as client:
            client.wait_line("sensors/attic 21.5")
        wait_for(lambda: broker.metric("ternmq_connections") == 0, "the client to be offline")
        run([*ternctl, "publish", "sensors/cellar", "--message", "12.0", "--qos", "1"])
        with Program(command, env) as client:
            client.wait_line("sensors/cellar 12.0")

    @unittest.skipIf(importlib.util.find_spec("paho") is None, "not installed: python3-paho-mqtt")
    def test_paho(self):
        self.check_recipe([sys.executable, "-c"], "python")

    def test_mqtt_js(self):
        self.check_recipe(["node", "-e"], "js", {"NODE_PATH": installed_modules()})


if __name__ == "__main__":
    main()
