"""A fleet's messages share commits, and all that were acknowledged survive kill -9 (G1)."""

import itertools
import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, RawClient, packet
from support.broker_process import BrokerProcess
from support.cluster import Cluster

DURABLE = {"session_expiry_interval": 1000}
DEADLINE_S = 60
DEVICES = 150
# Long enough that a busy machine still reaches the rate at which commits are grouped.
GROUPED = {"storage.group_commit": "100ms"}


def count_delayed(nodes):
    return sum(node.metric("ternmq_group_commit_publishes_total") for node in nodes)


@ternmq_only
class GroupCommit(unittest.TestCase):
    def connect(self, node, **options):
        return self.enterContext(RawClient(node.port, deadline_s=DEADLINE_S, **options))

    def subscribe_offline(self, node):
        reader = self.connect(node, client_id="reader", props=DURABLE)
        reader.subscribe("fleet/#", qos=1)
        reader.disconnect()

    def run_fleet(self, nodes):
        self.subscribe_offline(nodes[0])
        devices = [self.connect(nodes[number % len(nodes)]) for number in range(DEVICES)]
        packet_ids = [device.publish(f"fleet/{number}", "on", qos=1) for number, device in enumerate(devices)]
        for device, packet_id in zip(devices, packet_ids):
            device.expect(PUBACK, packet_id=packet_id)

    def check_fleet_survives_a_crash(self, nodes):
        self.run_fleet(nodes)
        self.assertGreater(count_delayed(nodes), 0)
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start(ready=False)
        reader = self.connect(nodes[0].await_ready(DEADLINE_S), client_id="reader", props=DURABLE, clean=False)
        topics = []
        while len(topics) < DEVICES:
            message = reader.expect(PUBLISH)
            reader.ack(PUBACK, message.packet_id)
            topics.append(message.topic)
        self.assertCountEqual(topics, [f"fleet/{number}" for number in range(DEVICES)])

    def test_on_one_node(self):
        with BrokerProcess(GROUPED) as node:
            self.check_fleet_survives_a_crash([node])

    def test_consecutive_pubrels_share_a_log_entry_and_survive_a_crash(self):
        def release(client, identifiers):
            client.send(b"".join(packet(PUBREL, 2, each.to_bytes(2, "big")) for each in identifiers))
            return [client.expect(PUBCOMP, packet_id=each).reason for each in identifiers]

        single_entry_bytes = 20
        with BrokerProcess() as node:
            writer = self.connect(node, client_id="writer", props=DURABLE)
            for identifier in [writer.publish("t", "x", qos=2, packet_id=each) for each in range(1, 403)]:
                writer.expect(PUBREC, packet_id=identifier)
            before = node.metric("ternmq_journal_written_bytes_total")
            self.assertEqual(release(writer, range(2, 402)), [0] * 400)
            written = node.metric("ternmq_journal_written_bytes_total") - before
            self.assertLess(written, 400 * single_entry_bytes)
            node.kill()
            writer = self.connect(node.start(), client_id="writer", props=DURABLE, clean=False)
            self.assertEqual(release(writer, range(1, 403)), [0, *[0x92] * 400, 0])
            self.assertEqual(release(writer, [1, 1, 2, 1, 2]), [0x92] * 5, "each repeat is answered")

    def test_on_three_nodes(self):
        with Cluster(3, GROUPED) as nodes:
            self.check_fleet_survives_a_crash(nodes)

    def test_acknowledgements_wait_unless_the_window_is_small(self):
        with BrokerProcess(GROUPED) as node:
            devices = itertools.cycle([self.connect(node) for _ in range(DEVICES)])

            def count_held_after_a_message(reader, topic):
                next(devices).publish(topic, "on", qos=1)
                reader.ack(PUBACK, reader.expect(PUBLISH).packet_id)
                reader.ping()
                node.get("/api/v1/sessions")  # The store takes the acknowledgement in its next turn.
                return node.metric("ternmq_group_commit_held_acknowledgements")

            wide = self.connect(node, client_id="wide", props=DURABLE)
            narrow = self.connect(node, client_id="narrow", props={**DURABLE, "receive_maximum": 1})
            wide.subscribe("wide", qos=1)
            narrow.subscribe("narrow", qos=1)
            self.run_fleet([node])
            self.assertEqual([count_held_after_a_message(narrow, "narrow") for _ in range(5)], [0] * 5)
            wait_for(lambda: count_held_after_a_message(wide, "wide"), "a held acknowledgement", DEADLINE_S)

    def test_zero_turns_it_off(self):
        with BrokerProcess({"storage.group_commit": 0}) as node:
            self.run_fleet([node])
            self.assertEqual(count_delayed([node]), 0)

    def test_a_fast_publisher_is_not_delayed_and_its_delivered_messages_leave_the_log(self):
        with BrokerProcess({**GROUPED, "storage.checkpoint_interval": "1d"}) as node:
            reader, publisher = self.connect(node, client_id="reader", props=DURABLE), self.connect(node)
            reader.subscribe("fleet/#", qos=1)
            before = node.rss_bytes()
            for sent in range(1400):  # A single node checkpoints early at 64 MiB.
                publisher.publish_acked("fleet/fast", bytes(50_000), qos=1)
                reader.ack(PUBACK, reader.expect(PUBLISH).packet_id)
                if sent == 1200:
                    self.assertLess(node.rss_bytes() - before, 25_000_000, "applied entries leave the memory at once")
            self.assertEqual(count_delayed([node]), 0)
            wait_for(lambda: node.metric("ternmq_log_bytes") < 10_000_000, "an early checkpoint", DEADLINE_S)


if __name__ == "__main__":
    main()
