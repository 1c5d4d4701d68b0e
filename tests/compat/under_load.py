"""Nodes that were killed under load: how a release gets into that state, and how a later version is checked against it.

Durable publishers send QoS 2 messages, and other clients leave wills. Both pass through the outbox of a shard, and both go
to a shared group and to one plain subscriber, all durable and offline. The nodes are killed when some of these messages have
reached only a part of their subscribers. In a cluster one node was stopped before, so the replicas' logs end differently.

Fixtures are never rewritten, so the checks here must stay true for all of them.
"""

import contextlib

from contents import COPIES, DEADLINE_S, DURABLE, Contents
from raw_client import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Closed
from support.broker_process import wait_for

PUBLISHERS = [f"publisher-{number}" for number in range(24)]
MEMBERS = [f"member-{number}" for number in range(COPIES)]
WILLS = [f"will-{number}" for number in range(72)]
# Packet identifiers, which are also the numbers of a publisher's messages.
COMPLETED, INTERRUPTED = range(1, 4), range(4, 12)


def make_topic(sender, number=0):
    return f"load/{sender}/{number}"


def read_to_end(client):
    packets = []
    with contextlib.closing(client), contextlib.suppress(Closed):
        while True:
            packets.append(client.receive())
    return packets


class Load(Contents):
    def __init__(self, nodes):
        super().__init__(nodes)
        # The last one is paused before the kill, so it must not be the only store leader.
        self._all = sorted(nodes, key=lambda node: -(node.metric("ternmq_store_leader") or 0))

    def run_and_kill(self):
        """Returns the publishers' state for the manifest, or None if the kill came too early or too late."""
        for names, topic_filter in ((["all"], "load/#"), (MEMBERS, "$share/group/load/#")):
            for name in names:
                with self.connect(name, props=DURABLE) as client:
                    client.subscribe(topic_filter, f"end/{names[0]}", qos=1)
                    client.disconnect()
        publishers = {name: self.connect(name, props=DURABLE) for name in PUBLISHERS}
        wills = [self.connect(name, will={"topic": make_topic(name), "payload": b"", "qos": 1}) for name in WILLS]
        for name, client in publishers.items():
            for number in COMPLETED:
                client.publish_acked(make_topic(name, number), qos=2, packet_id=number)
        for client in wills[0::3]:
            client.cut()

        # An outbox item stays unfinished while a node with a subscriber has not confirmed it.
        witnesses = [Contents([node]).connect(f"witness-{number}") for number, node in enumerate(self._all)]
        for witness in witnesses:
            witness.subscribe(*(make_topic(name, "+") for name in (*PUBLISHERS, *WILLS[1::3])), qos=1)
        if len(self._all) > 1:
            self._all[-1].pause()
        # Each wave follows the first delivery of the one before, so the waves are at different stages.
        seen = set()
        for wave, number in enumerate(INTERRUPTED):
            for client in wills[1::3][wave::len(INTERRUPTED)]:
                client.close()
            for name, client in publishers.items():
                client.publish(make_topic(name, number), qos=2, packet_id=number)
            while not any(topic.endswith(f"/{number}") for topic in seen):
                packet = witnesses[0].expect_publish()
                witnesses[0].ack(PUBACK, packet.packet_id)
                seen.add(packet.topic)
        for node in self._all:
            node.kill()

        received = {name: [packet.packet_id for packet in read_to_end(client) if packet.kind == PUBREC]
                    for name, client in publishers.items()}
        for client in (*wills, *witnesses):
            client.close()
        unanswered = {make_topic(name, number) for name in PUBLISHERS for number in INTERRUPTED if number not in received[name]}
        return received if seen & unanswered and seen & set(map(make_topic, WILLS)) else None


class LoadChecker(Contents):
    """Checks that each message reaches the plain subscriber and one member of the group, once (G1, G2, G4, G6)."""

    def __init__(self, test, nodes):
        super().__init__(nodes)
        self._test = test

    def check_all(self, received):
        for name in PUBLISHERS:
            self._finish_publishing(name, received[name])
        ordered = {name: [make_topic(name, number) for number in (*COMPLETED, *INTERRUPTED)] for name in PUBLISHERS}
        wanted = [*(topic for topics in ordered.values() for topic in topics), *map(make_topic, WILLS)]
        plain, group = self._take_queues(["all"], len(wanted)), self._take_queues(MEMBERS, len(wanted))
        self._test.assertCountEqual(plain, wanted)
        self._test.assertCountEqual(group, wanted)
        for topics in ordered.values():
            self._test.assertEqual([topic for topic in plain if topic in topics], topics)

    def _resume(self, name):
        client = self.connect(name, clean=False, props=DURABLE)
        self._test.assertTrue(client.connack.session_present, f"the session of {name} is lost")
        return client

    def _finish_publishing(self, name, received):
        with self._resume(name) as client:
            for number in INTERRUPTED:
                if number not in received:
                    client.publish(make_topic(name, number), qos=2, packet_id=number, dup=True)
                    client.expect(PUBREC, packet_id=number, reason=0)
                client.ack(PUBREL, number)
                client.expect(PUBCOMP, packet_id=number, reason=0)

    def _take_queues(self, names, count):
        """Returns the topics in these sessions' queues: waits for `count`, and then takes all that precede a last message."""
        taken = []

        def take(client, packet):
            self._test.assertEqual(packet.kind, PUBLISH)
            client.ack(PUBACK, packet.packet_id)
            # A leader may still move, and the next one retransmits what is in flight.
            if not (packet.dup and (client, packet.topic) in taken):
                taken.append((client, packet.topic))

        def has_all():
            for client in clients:
                for packet in client.ping():
                    take(client, packet)
            return len(taken) >= count

        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(self._resume(name)) for name in names]
            wait_for(has_all, f"{count} messages for {names}", DEADLINE_S)
            with self.connect("last") as last:
                last.publish_acked(f"end/{names[0]}")
            for client in clients:
                while not (packet := client.receive()).topic.startswith("end/"):
                    take(client, packet)
        return [topic for _, topic in taken]
