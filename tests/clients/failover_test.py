"""MQTT.js and Mosquitto's clients behind HAProxy, with their own ways to reconnect and send again. The publisher's node is
killed, then the subscriber's, each while messages wait in its sockets: none is lost (G1) or overtaken (G4), and with QoS 2
none comes twice (G2). Paho is in tests/integration/failover_test.py."""

import json
import os
import signal
import subprocess
import sys
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import Program, main, needs, ternmq_only, wait_for  # noqa: E402
from mqttjs_test import installed_modules  # noqa: E402
from support import haproxy  # noqa: E402
from support.cluster import Cluster  # noqa: E402

TOPIC = "failover"
BATCH = 100


def node_of(nodes, client_id):
    """Where it is connected; None while nowhere."""
    status, text = nodes[0].get(f"/api/v1/clients/{client_id}")
    return next(node for node in nodes if node.settings["node.name"] == json.loads(text)["node"]) if status == 200 else None


def unread_bytes(node):
    """What clients have sent to a node and it has not read."""
    with open("/proc/net/tcp", encoding="ascii") as file:
        rows = [line.split() for line in file]
    return sum(int(row[4].split(":")[1], 16) for row in rows if row[1].endswith(f":{node.port:04X}") and row[3] == "01")


class Failover:
    """For test cases with program(role, port, version, qos, **options): a Program whose client identifier is its role. "pub"
    publishes the lines of its input, "sub" prints messages as lines."""

    def test_qos_1_of_5_0_loses_nothing_G1_G4(self):
        got, sent = self.fail_over(version=5, qos=1)
        self.assertEqual(list(dict.fromkeys(got)), sent)

    def test_qos_2_of_3_1_1_comes_once_G2(self):
        got, sent = self.fail_over(version=4, qos=2)
        self.assertEqual(got, sent)

    def fail_over(self, version, qos):
        """The lines that came, and those that were sent."""
        with (Cluster(3) as nodes, haproxy.HAProxy(nodes) as proxy, self.program("sub", proxy.port, version, qos) as subscriber,
              self.program("pub", proxy.port, version, qos, stdin=subprocess.PIPE) as publisher):
            sent = []

            def publish(count=BATCH):
                lines = [str(len(sent) + number) for number in range(count)]
                sent.extend(lines)
                publisher.process.stdin.write("".join(f"{line}\n" for line in lines).encode())
                publisher.process.stdin.flush()

            wait_for(lambda: sum(node.metric("ternmq_subscriptions") for node in nodes), "the subscription", 30)
            publish()
            subscriber.wait_lines(sent, 30)
            # Behind one more the publisher is done with these; while it waits for an answer it may send nothing new.
            publish(1)
            subscriber.wait_lines(sent, 30)

            # What the publisher sends is never read.
            dying = wait_for(lambda: node_of(nodes, "pub"), "the publisher to be connected")
            dying.pause()
            publish()
            wait_for(lambda: unread_bytes(dying), "messages to wait for the node")
            dying.kill()
            subscriber.wait_lines(sent, 60)
            dying.start_again().await_ready(60)

            # What the subscriber is sent is never acknowledged.
            dying = wait_for(lambda: node_of(nodes, "sub"), "the subscriber to be connected")
            before = dying.metric("ternmq_messages_sent_total")
            subscriber.kill(signal.SIGSTOP)
            publish()
            wait_for(lambda: dying.metric("ternmq_messages_sent_total") > before, "messages to wait for the subscriber")
            dying.kill()
            subscriber.kill(signal.SIGCONT)
            subscriber.wait_lines(sent, 60)

            # Whatever comes again comes before these.
            publish()
            return subscriber.wait_lines(sent, 60), sent


@ternmq_only
@needs("haproxy", "mosquitto_pub", "mosquitto_sub")
class Mosquitto(Failover, unittest.TestCase):
    def program(self, role, port, version, qos, **options):
        return Program([f"mosquitto_{role}", "-h", "127.0.0.1", "-p", str(port), "-V", {4: "311", 5: "5"}[version], "-q", str(qos),
                        "-c", "-i", role, "-t", TOPIC, *(["-l"] if role == "pub" else [])], **options)


@ternmq_only
@needs("haproxy")
class MqttJs(Failover, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.modules = installed_modules()

    # Not for mosquitto_sub 2.0.11: it counts a PUBLISH that comes again against its receive maximum once more and gives up,
    # also with Mosquitto's own broker.
    def test_qos_2_of_5_0_comes_once_G2(self):
        got, sent = self.fail_over(version=5, qos=2)
        self.assertEqual(got, sent)

    def program(self, role, port, version, qos, **options):
        return Program(["node", os.path.join(HERE, "mqttjs_lines.js"), role, str(port), str(version), str(qos), role, TOPIC],
                       env={"NODE_PATH": self.modules}, **options)


if __name__ == "__main__":
    main()
