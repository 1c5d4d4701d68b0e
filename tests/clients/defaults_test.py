"""What users really send passes without configuration, on one node and on three: large messages, many user properties
and bursts from MQTT.js (mqttjs_defaults.js), and topics that start with '$'."""

import os
import unittest

from mqttjs_test import HERE, installed_modules

from harness import BrokerProcess, main, run, ternmq_only, wait_for
from raw_client import AUTH, PUBLISH, RawClient, connect_packet, varint
from support.admin_port import ask, part
from support.cluster import Cluster, leading

MIB = 1 << 20
DAY = {"session_expiry_interval": 86400}


class Checks:
    """`publishing` and `subscribing` are the nodes of the clients."""

    def test_mqttjs(self):
        output = run(["node", os.path.join(HERE, "mqttjs_defaults.js"), str(self.publishing.port), str(self.subscribing.port)],
                     deadline_s=120, env={"NODE_PATH": installed_modules()})
        self.assertEqual(output, b"ok\n")

    def test_qos_0_messages_behind_a_large_one_are_not_dropped(self):
        """As zigbee2mqtt starts: its device list, then the states."""
        for name, session in (("ephemeral", {}), ("durable", {"clean": False, "props": DAY})):
            with RawClient(self.subscribing.port, receive_buffer=1 << 16, **session) as reader, \
                    RawClient(self.publishing.port) as publisher:
                reader.subscribe(f"{name}/#", qos=1)
                publisher.publish(f"{name}/devices", bytes(6_000_000))
                for number in range(50):
                    publisher.publish(f"{name}/state", str(number))
                publisher.publish_acked(f"{name}/state", "end")
                # Between nodes, QoS 1 may overtake QoS 0.
                received = [got.payload for got in (reader.expect(PUBLISH) for _ in range(52)) if got.qos == 0]
                self.assertEqual([len(received[0]), *map(int, received[1:])], [6_000_000, *range(50)])

    def test_dollar_topics_are_ordinary_ones(self):
        session = {"client_id": "shadow", "clean": False, "props": DAY}
        with RawClient(self.subscribing.port, **session) as durable:
            durable.subscribe("$aws/things/+/shadow", qos=1)
            durable.disconnect()
        with RawClient(self.subscribing.port) as live, RawClient(self.subscribing.port) as blind:
            live.subscribe("$aws/#")
            blind.subscribe("+/things/#")
            with RawClient(self.publishing.port, will={"topic": "$aws/things/gone"}) as device:
                device.publish_acked("$aws/things/1/shadow", "state", retain=True)
                device.publish_acked("aws/things/end")
            live.expect_publish("state")
            live.expect(PUBLISH, topic="$aws/things/gone")
            blind.expect(PUBLISH, topic="aws/things/end")
        with RawClient(self.subscribing.port, **session) as durable:
            durable.expect_publish("state")
        with RawClient(self.subscribing.port) as late:
            late.subscribe("$aws/things/1/#")
            late.expect_publish("state", retain=True)

    def test_an_export_has_retained_dollar_topics(self):
        # Several pages of each kind, and topics on both sides of '$'.
        topics = [f"{first}/export/{number}" for first in ("!", "$app", "app") for number in range(20)]
        with RawClient(self.publishing.port, client_id="edge") as publisher:
            for topic in (*topics, "$SYS/broker/connection/edge/state"):
                publisher.publish_acked(topic, b"x" * 100_000, retain=True)
        exported, cursor = [], ""
        while True:
            page = ask(self.subscribing, "GET", f"/export/retained?cursor={part(cursor)}")[1]
            exported += [message["topic"] for message in page["messages"]]
            if not (cursor := page.get("next")):
                break
        self.assertCountEqual([topic for topic in exported if "/export/" in topic or topic.startswith("$SYS")], topics)


@ternmq_only
class OneNode(Checks, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.publishing = cls.subscribing = cls.enterClassContext(BrokerProcess())


@ternmq_only
class ThreeNodes(Checks, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        nodes = cls.enterClassContext(Cluster(3))
        leader = wait_for(lambda: leading(nodes), "a store leader", 60)
        cls.publishing, cls.subscribing = (node for node in nodes if node is not leader)


@ternmq_only
class BeforeAuthentication(unittest.TestCase):
    def test_an_exchange_cannot_make_the_broker_buffer_a_large_packet(self):
        broker = BrokerProcess({"auth.scram_file": os.devnull})
        with broker, RawClient(broker.port, connect=False) as client:
            client.send(connect_packet("c", props={"authentication_method": "SCRAM-SHA-256"}))
            client.expect(AUTH)
            client.send(bytes([AUTH << 4]) + varint(128 << 10))
            client.expect_closed(deadline_s=3)


if __name__ == "__main__":
    main()
