"""Overlapping subscriptions of one client, with and without mqtt.copy_per_subscription_id."""

from harness import OwnBrokerTest, main, wait_for
from raw_client import PUBACK, PUBCOMP, PUBREC, PUBREL, RawClient
from support.cluster import Cluster, are_leaders_spread

PER_IDENTIFIER = {"mqtt.copy_per_subscription_id": True}
DURABLE = {"clean": False, "props": {"session_expiry_interval": 600}}
RETAIN_AS_PUBLISHED = 0x08
# Filter, identifier, QoS, other options.
SUBSCRIPTIONS = (("hall/light", 1, 0, 0), ("hall/#", 2, 0, RETAIN_AS_PUBLISHED), ("hall/+", None, 1, 0),
                 ("+/light", 2, 2, 0), ("+/+", None, 0, 0), ("hall/light/#", 3, 1, 0), ("garden/#", 4, 1, 0))
# Identifiers, QoS and RETAIN of each copy.
COPIES = [([], 1, False), ([1], 0, False), ([2], 2, True), ([3], 1, False)]


class Overlap(OwnBrokerTest):
    def subscribe(self, port, **options):
        client = self.enterContext(RawClient(port, **options))
        for topic_filter, identifier, qos, others in SUBSCRIPTIONS:
            client.subscribe(topic_filter, qos=qos, options=others, props=identifier and {"subscription_identifier": identifier})
        client.subscribe("end", qos=2)
        return client

    def publish(self, port):
        with RawClient(port) as publisher:
            publisher.publish_acked("hall/light", b"on", qos=2, retain=True)
            publisher.publish_acked("end", qos=2)

    def read_copies(self, client):
        copies = []
        while (packet := client.receive()).kind == PUBREL or packet.topic != "end":
            if packet.kind == PUBREL:
                client.ack(PUBCOMP, packet.packet_id)
                continue
            if packet.qos:
                client.ack(PUBACK if packet.qos == 1 else PUBREC, packet.packet_id)
            copies.append((sorted(packet.properties.get("subscription_identifier", [])), packet.qos, bool(packet.retain)))
        return sorted(copies)

    def test_by_default_one_copy_has_all_identifiers(self):
        port = self.start().port
        clients = [self.subscribe(port), self.subscribe(port, **DURABLE)]
        self.publish(port)
        self.assertEqual([self.read_copies(client) for client in clients], [[([1, 2, 2, 3], 2, True)]] * 2)

    def test_each_identifier_gets_a_copy_with_its_own_options_on_any_node(self):
        with Cluster(3, PER_IDENTIFIER) as nodes:
            wait_for(lambda: are_leaders_spread(nodes), "the leaders to settle, since QoS 0 may be lost at a move", 60)
            clients = [self.subscribe(node.port, **options) for node in nodes for options in ({}, {}, DURABLE, DURABLE)]
            self.publish(nodes[0].port)
            self.assertEqual([self.read_copies(client) for client in clients], [COPIES] * len(clients))

    def test_the_copies_wait_in_the_queue_through_a_crash(self):
        broker = self.start(PER_IDENTIFIER)
        self.subscribe(broker.port, client_id="away", **DURABLE).disconnect()
        self.publish(broker.port)
        broker.kill()
        broker.start_again().await_ready()
        with RawClient(broker.port, client_id="away", **DURABLE) as client:
            self.assertEqual(self.read_copies(client), [copy for copy in COPIES if copy[1] > 0])


if __name__ == "__main__":
    main()
