"""The console's list of problems and its drain dialog, in headless Chromium on three nodes."""

import os
import unittest

from browser_driver import Browser
from harness import free_port, main, wait_for
from raw_client import RawClient
from support.admin_port import ask
from support.cluster import Cluster

import console_test

HEIGHT = 850


class Problems(unittest.TestCase):
    go = console_test.Console.go
    confirm = console_test.Console.confirm

    def screenshot(self, name):
        if folder := os.environ.get("CONSOLE_SCREENSHOTS"):
            self.browser.call("screenshot", os.path.join(folder, f"{name}.png"), False)

    def click_in_row(self, number, action):
        self.browser.click(f"tbody tr:nth-child({number}) button", action)

    def test_problems_come_and_go_and_the_last_drain_needs_force(self):
        self.browser = browser = self.enterContext(Browser())
        nodes = self.enterContext(Cluster(3, {
            "cluster.shards": 3, "mqtt.durable_queue_messages": 1,
            "hooks": [{"name": "audit", "grpc": f"127.0.0.1:{free_port()}", "intercept": {"topics": ["audited/#"]}}]}))
        browser.call("emulate", 1360, HEIGHT, "light")
        browser.call("open", f"http://127.0.0.1:{nodes[0].admin_port}/")
        browser.wait_for_texts("#problems h2", ["No problems"])

        nodes[2].kill()
        browser.wait_for_text("#problems li:first-child", "node tern-2 is down")
        with RawClient(nodes[0].port, client_id=console_test.HOSTILE, props=console_test.DURABLE) as client:
            client.subscribe("work/#", qos=1)
            client.disconnect()
        with RawClient(nodes[0].port) as client:
            for _ in range(3):
                client.publish_acked("work/item", b"x")
            client.publish("audited/item", b"x")
            browser.wait_for_text("#problems [data-kind=hook_failing]", "audit")
        browser.wait_for_text("#problems [data-kind=queue_full] a", console_test.HOSTILE_SHOWN)
        self.assertEqual(browser.evaluate("document.images.length"), 0)
        browser.click("#problems [data-kind=node_down] a", "Runbook")
        browser.wait_for_texts("dialog.runbook h2", ["TernmqNodeDown"])
        self.assertIn("Mitigation.", browser.texts("dialog.runbook strong"))
        self.screenshot("runbook")
        browser.click("dialog.runbook button", "Close")
        self.assertLess(browser.evaluate("document.querySelector('#problems').getBoundingClientRect().bottom"), HEIGHT)
        self.assertEqual(browser.texts("#health .warn"), ["2 of 3 ready"])
        self.screenshot("problems")
        browser.call("emulate", *console_test.PHONE)
        self.assertLessEqual(browser.evaluate("document.documentElement.scrollWidth"), console_test.PHONE[0])
        self.screenshot("problems-phone")
        browser.call("emulate", 1360, HEIGHT, "light")

        nodes[2].start_again()
        browser.wait_for_text("#problems summary", "resolved in the last 24 hours")
        browser.wait_for_texts("#problems [data-kind=node_down]", [])
        browser.click("#problems summary")
        browser.wait_for_text("#problems details [data-kind=node_down]", "resolved tern-2")

        self.go("nodes")
        browser.wait_for_text("#health", "3 of 3 ready")
        for number in (3, 2):
            self.click_in_row(number, "Drain")
            self.confirm("Drain")
            browser.wait_for_text("tbody tr", f"tern-{number - 1} drained")
        self.click_in_row(1, "Drain")
        browser.wait_for_text("dialog .notice", "stops all clients and bridges")
        browser.click("dialog button", "Drain")
        browser.wait_for_text("dialog [role=alert]", "Force the drain")
        self.assertEqual(ask(nodes[0], "GET", "/overview")[1]["nodes"][0]["duty"], "full")
        self.screenshot("drain-last")
        browser.click("dialog [name=force]")
        self.confirm("Drain")
        browser.wait_for_texts("#health .bad", ["0 of 3 ready"])
        self.click_in_row(1, "Resume")
        self.confirm("Resume")
        wait_for(lambda: nodes[0].get("/readyz")[0] == 200, "the resumed node", 30)
        self.assertEqual(browser.call("takeProblems"), [])


if __name__ == "__main__":
    main()
