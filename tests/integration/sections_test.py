"""Five nodes that store parts: later nodes take their share, a node holds only what it keeps, whoever leaves
gives it away, and any node may die (G1)."""

import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient, unique
from support.admin_port import ask, part
from support.cluster import Cluster

AWAY = {"session_expiry_interval": 1000}
DEADLINE_S = 60
SESSIONS = 60
WILL = {"topic": "will", "props": {"will_delay_interval": 1000}}
WITH_WILL = 0x04


def shards(node):
    return ask(node, "GET", "/cluster/shards")[1]["shards"]


def spread(node):
    """How many shards each node has a copy of; empty while somebody copies or is on his way."""
    held = {}
    for shard in shards(node):
        copies = shard.get("copies", [])
        if len(copies) != 3 or not all(copy.get("votes") for copy in copies) or not shard.get("leader"):
            return {}
        for copy in copies:
            held[copy["node"]] = held.get(copy["node"], 0) + 1
    return held


def forgotten(node):
    """Shards whose copy it has removed."""
    return node.log().count("removing the local replica")


def list_clients(node, path, rows):
    """The client identifiers on all pages, sorted; None if a page fails or is partial."""
    found, cursor = [], ""
    while True:
        status, page, _ = ask(node, "GET", f"{path}cursor={cursor}")
        if status != 200 or page.get("missing"):
            return None
        found += [row["client_id"] for row in page[rows]]
        cursor = page["next"]
        if not cursor:
            return sorted(found)


@ternmq_only
class Sections(unittest.TestCase):
    def await_spread(self, node, names):
        def even():
            held = spread(node)
            return sorted(held) == names and max(held.values()) - min(held.values()) <= 1
        wait_for(even, f"the shards to be spread over {names}", 2 * DEADLINE_S)

    def test_sections_follow_the_nodes(self):
        with Cluster(3) as nodes:
            self.await_spread(nodes[0], ["tern-0", "tern-1", "tern-2"])
            topic, names = unique("parts"), [unique("away") for _ in range(SESSIONS)]
            for number, name in enumerate(names):
                with RawClient(nodes[number % 3].port, client_id=name, props=AWAY, will=WILL) as client:
                    client.subscribe(topic, qos=1)
                    client.disconnect(WITH_WILL)
            sent = []

            def publish(node):
                with RawClient(node.port, deadline_s=DEADLINE_S) as client:
                    for _ in range(5):
                        sent.append(str(len(sent)))
                        client.expect(PUBACK, packet_id=client.publish(topic, sent[-1], qos=1))

            publish(nodes[0])
            for _ in range(2):
                publish(nodes.join())
            everybody = [f"tern-{number}" for number in range(5)]
            self.await_spread(nodes[4], everybody)
            publish(nodes[3])
            # A node has nothing that it does not keep any more.
            held = spread(nodes[0])
            wait_for(lambda: all(forgotten(node) == 16 - held[node.settings["node.name"]] for node in nodes[:3]),
                     "the old copies to go", DEADLINE_S)
            self.assertEqual(len({shard["leader"] for shard in shards(nodes[0])}), 5)
            # No node has all shards now, yet lists, and with them backups, are complete.
            for path, rows in [("/sessions?", "sessions"), ("/sessions?limit=7&", "sessions"), ("/export/wills?", "wills"),
                               ("/subscriptions?limit=7&", "subscriptions"), ("/search/clients?kind=durable&", "clients")]:
                listed = wait_for(lambda path=path, rows=rows: list_clients(nodes[1], path, rows), path, DEADLINE_S)
                self.assertEqual(listed, sorted(names), path)
            for name in names[:10]:
                wait_for(lambda name=name: list_clients(nodes[1], f"/subscriptions?client_id={part(name)}&", "subscriptions"),
                         f"the subscription of {name}", DEADLINE_S)
            # Whoever has given a part away gets it back when others leave.
            self.assertEqual(nodes[0].post("/api/v1/cluster/members/tern-4/leave")[0], 200)
            self.assertEqual(nodes[4].wait_exit(2 * DEADLINE_S), 0, nodes[4].log_tail())
            self.await_spread(nodes[0], everybody[:4])
            publish(nodes[1])
            nodes[3].kill()
            publish(nodes[2])
            for number, name in enumerate(names):
                with RawClient(nodes[number % 3].port, client_id=name, props=AWAY, clean=False,
                               deadline_s=DEADLINE_S) as client:
                    self.assertTrue(client.connack.session_present, name)
                    got = []
                    while len(got) < len(sent):
                        message = client.receive()
                        client.ack(PUBACK, message.packet_id)
                        got.append(message.payload.decode())
                    self.assertEqual(got, sent)
                    client.disconnect()


if __name__ == "__main__":
    main()
