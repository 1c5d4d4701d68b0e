"""One page of a headless Chromium, used with the pointer and the keyboard. browser_driver.js executes the commands."""

import json
import os
import shutil
import subprocess
import unittest

from mqttjs_test import installed_modules
from harness import SLOWNESS, wait_for
from support.broker_process import die_with_parent

DRIVER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "browser_driver.js")
DEADLINE_S = 45


class Browser:
    """A context manager. Raises SkipTest where chromium, node or the npm packages are missing."""

    def __init__(self):
        chromium = shutil.which("chromium") or shutil.which("chromium-browser")
        if chromium is None:
            raise unittest.SkipTest("chromium is not installed")
        self.process = subprocess.Popen(["node", DRIVER, chromium, str(int(DEADLINE_S * 1000 * SLOWNESS))],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8",
                                        env={**os.environ, "NODE_PATH": installed_modules()}, preexec_fn=die_with_parent)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        try:
            self.process.communicate(timeout=DEADLINE_S)
        finally:
            self.process.kill()

    def call(self, *command):
        print(json.dumps(command), file=self.process.stdin, flush=True)
        reply = json.loads(self.process.stdout.readline() or '{"error": "the browser has ended"}')
        if "error" in reply:
            raise AssertionError(f"{command}: {reply['error']}")
        return reply.get("value")

    def evaluate(self, expression):
        return self.call("evaluate", expression)

    def texts(self, selector):
        """The text of each visible element that matches, with white space collapsed."""
        found = self.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})]"
                              ".filter((element) => element.checkVisibility()).map((element) => element.innerText)")
        return [" ".join(text.split()) for text in found]

    def wait_until(self, selector, condition, what):
        """Waits until condition(texts(selector)) holds."""
        try:
            wait_for(lambda: condition(self.texts(selector)), f"{selector}: {what}", DEADLINE_S, 0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}; found {self.texts(selector)}; the page says {self.texts('body')}") from None

    def wait_for_text(self, selector, text):
        self.wait_until(selector, lambda texts: any(text in each for each in texts), f"contains {text!r}")

    def wait_for_texts(self, selector, expected):
        self.wait_until(selector, lambda texts: texts == expected, f"is {expected}")

    def click(self, selector, text=None):
        self.call("click", selector if text is None else f"{selector}::-p-text({json.dumps(text)})")

    def fill(self, scope, **values):
        """Fills the form controls with these names."""
        for name, value in values.items():
            self.call("fill", f"{scope} [name={name}]", value)

    def press(self, *keys):
        for key in keys:
            self.call("press", key)
