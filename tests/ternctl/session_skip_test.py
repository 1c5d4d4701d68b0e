"""A message that stops a subscriber is a listed problem, and `ternctl sessions skip` discards it."""

import os
import subprocess
import sys
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import BrokerProcess, main, wait_for  # noqa: E402
from raw_client import PUBACK, RawClient  # noqa: E402
from support.admin_port import ask  # noqa: E402


class StuckSession(unittest.TestCase):
    def test_the_message_is_named_and_skipped(self):
        broker = self.enterContext(BrokerProcess(settings={"auth.allow_anonymous": True, "mqtt.reject_control_characters": True}))

        def connect():
            return self.enterContext(RawClient(broker.port, 4, "logger", clean=False))

        def ternctl(*words):
            command = [os.environ["TERNCTL"], "--endpoint", f"127.0.0.1:{broker.admin_port}", *words]
            return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60).stdout

        client = connect()
        client.subscribe("home/#", qos=1)
        self.assertIn("no undelivered message", ternctl("sessions", "skip", "logger"))
        self.assertIn("no session of nobody", ternctl("sessions", "skip", "nobody"))
        for topic, status in ("home/\t", 400), ("home/poison", 200), ("home/forced", 200), ("home/next", 200):
            self.assertEqual(ask(broker, "POST", "/publish", {"topic": topic, "text": "ab", "qos": 1})[0], status)
        self.assertIn("would be disconnected", ternctl("explain", "--topic", "home/\t"))
        for _ in range(3):
            client.expect_publish(topic="home/poison")
            client = connect()
        wait_for(lambda: "home/poison" in ternctl("health"), "the problem", 60, 0.2)
        self.assertIn("same message, on topic home/poison", ternctl("explain", "--client", "logger"))
        self.assertIn("session is stuck", ternctl("explain", "--topic", "home/x", "--to", "logger"))
        self.assertEqual(ternctl("sessions", "skip", "logger"), "skipped home/poison (QoS 1, 2 bytes)\n")
        self.assertIn("not known to be stuck", ternctl("sessions", "skip", "logger"))
        self.assertIn("skipped home/forced", ternctl("sessions", "skip", "logger", "--force"))
        client = connect()
        client.ack(PUBACK, client.expect_publish(topic="home/next").packet_id)
        wait_for(lambda: "home/poison" not in str(ask(broker, "GET", "/problems")[1]["problems"]), "its end", 60, 0.2)
        self.assertNotIn("stuck", ternctl("explain", "--client", "logger"))

    def test_a_rejected_publish_is_counted_logged_and_listed(self):
        broker = self.enterContext(BrokerProcess(settings={"mqtt.reject_control_characters": True}))
        with RawClient(broker.port, 4, "device") as device:
            device.publish("home/\tkitchen", b"x", 0)
            self.assertIn("kitchen", broker.await_lines("forbids a character in it")[0])
        self.assertEqual(broker.metric("ternmq_messages_dropped_total", reason="control_character"), 1)
        wait_for(lambda: "control_character" in str(ask(broker, "GET", "/problems")[1]), "the problem", 60, 0.2)

    def test_a_retained_tab_is_listed_and_the_setting_drops_stored_ones(self):
        broker = self.enterContext(BrokerProcess(settings={"auth.allow_anonymous": True}))
        with RawClient(broker.port, 4, "logger", clean=False) as client:
            client.subscribe("home/#", qos=1)
            client.disconnect()
        with RawClient(broker.port) as device:
            device.publish("home/\t", b"x", 0, retain=True)
            for topic in ("home/\t1", "home/\t2", "home/good"):
                device.publish_acked(topic, b"x", retain=topic == "home/good")
        wait_for(lambda: "retained_control_character" in str(ask(broker, "GET", "/problems")[1]), "the problem", 60, 0.2)

        broker.stop()
        broker.settings["mqtt.reject_control_characters"] = True
        broker.start()
        self.enterContext(RawClient(broker.port, 4, "logger", clean=False)).expect_publish(topic="home/good")
        with RawClient(broker.port) as client:
            client.subscribe("home/#")
            self.assertEqual(client.expect_publish().topic, "home/good")
        wait_for(lambda: broker.metric("ternmq_messages_dropped_total", reason="control_character") == 3, "the drops")


if __name__ == "__main__":
    main()
