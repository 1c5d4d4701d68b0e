"""Three nodes that share the store's work: each leads a part of the sessions, and each may die (G1, G2)."""

import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBCOMP, PUBLISH, PUBREC, RawClient, unique
from support.admin_port import ask, part
from support.cluster import Cluster, are_leaders_spread

AWAY = {"session_expiry_interval": 1000}
DEADLINE_S = 60


def take(client, count):
    """The payloads of so many messages of QoS 2, each through its whole exchange."""
    got, done = [], 0
    while done < count:
        packet = client.receive()
        if packet.kind == PUBLISH:
            got.append(packet.payload.decode())
            client.ack(PUBREC, packet.packet_id)
        else:
            client.ack(PUBCOMP, packet.packet_id)
            done += 1
    return got


@ternmq_only
class StoreLeaders(unittest.TestCase):
    def test_each_node_leads_a_part_and_may_die(self):
        with Cluster(3, {"cluster.store_leaders": 3}) as nodes:
            def shared():
                return are_leaders_spread(nodes)

            wait_for(shared, "each node to lead a part", DEADLINE_S)
            topic = unique("parts")
            alone, group = [unique("alone") for _ in range(9)], [unique("member") for _ in range(6)]
            for number, name in enumerate(alone + group):
                client = RawClient(nodes[number % 3].port, client_id=name, props=AWAY)
                client.subscribe(f"{topic}/#" if name in alone else f"$share/g/{topic}/#", qos=2)
                client.disconnect()
            publisher = unique("publisher")
            sent = []
            for number, node in enumerate(nodes):
                port = nodes[(number + 1) % 3].port
                # A durable one, whose messages of QoS 2 come out of its shard's outbox, and one that is not.
                for props in (AWAY, None):
                    sender = RawClient(port, client_id=publisher if props else None, props=props, deadline_s=DEADLINE_S)
                    for dead in (False, True):
                        if dead and node.alive():
                            node.kill()
                        for _ in range(5):
                            sent.append(str(len(sent)))
                            sender.publish_acked(f"{topic}/x", sent[-1], qos=2)
                    sender.disconnect()
                node.start().await_ready()
            wait_for(shared, "the parts to be shared again", DEADLINE_S)

            def resumed(number, name):
                client = RawClient(nodes[number % 3].port, client_id=name, props=AWAY, clean=False, deadline_s=DEADLINE_S)
                self.addCleanup(client.close)
                self.assertTrue(client.connack.session_present, name)
                return client

            for number, name in enumerate(alone):
                client = resumed(number, name)
                self.assertEqual(take(client, len(sent)), sent)
                self.assertEqual(client.ping(), [])
            # Each message has one member.
            members = []
            for number, name in enumerate(group):
                queued = ask(nodes[number % 3], "GET", f"/sessions/{part(name)}")[1]["queued"]
                members += take(resumed(number, name), queued)
            self.assertEqual(sorted(members, key=int), sent)
            leaders = {shard["leader"] for shard in ask(nodes[0], "GET", "/cluster/shards")[1]["shards"]}
            self.assertEqual(len(leaders), 3)


if __name__ == "__main__":
    main()
