"""Presence events on $events/clients/ID: their content, who may read them, and their order when nodes are killed."""

import datetime
import json
import os
import tempfile
import time

from harness import OwnBrokerTest, main, ternmq_only, wait_for
from raw_client import PINGREQ, PUBACK, RawClient, packet
from support.admin_port import ask
from support.cluster import Cluster, leading

SETTINGS = {"presence.clients": ["dev*", "auto-*"]}
ALL = "$events/clients/+"


class Watcher:
    """A durable subscriber. It skips redeliveries, which keep their packet identifier."""

    def __init__(self, case, broker):
        self.case, self.seen = case, set()
        self.connect(broker)
        self.client.subscribe(ALL, qos=1)

    def connect(self, broker):
        self.client = self.case.connect(broker, "watcher", clean=False, props={"session_expiry_interval": 600})

    def take(self):
        while True:
            self.last = self.client.expect_publish(qos=1)
            self.client.ack(PUBACK, self.last.packet_id)
            if self.last.packet_id not in self.seen:
                self.seen.add(self.last.packet_id)
                return json.loads(self.last.payload)

    def expect(self, client_id, *expected):
        """Each is "connected" or the reason of a disconnect."""
        events = [self.take() for _ in expected]
        self.case.assertEqual([(each["client_id"], each.get("reason", each["event"])) for each in events],
                              [(client_id, each) for each in expected])


@ternmq_only
class Presence(OwnBrokerTest):
    def connect(self, broker, client_id, **options):
        client = RawClient(broker.port, client_id=client_id, deadline_s=20, **options)
        self.addCleanup(client.close)
        return client

    def read_retained(self, broker, client_id):
        client = self.connect(broker, None)
        client.subscribe(f"$events/clients/{client_id}")
        return json.loads(client.expect_publish(retain=True).payload)

    def test_fields_reasons_and_a_restart(self):
        broker = self.start(SETTINGS)
        watcher = Watcher(self, broker)
        self.connect(broker, "other").disconnect()
        odd = 'dev/+#%"\\\n\u00e4'
        client = self.connect(broker, odd, version=4)
        event = watcher.take()
        self.assertEqual(watcher.last.topic, '$events/clients/dev%2F%2B%23%25"\\%0A\u00e4')
        self.assertAlmostEqual(datetime.datetime.fromisoformat(event.pop("time")).timestamp(), time.time(), delta=120)
        self.assertEqual(event, {"event": "connected", "client_id": odd, "user_name": "",
                                 "address": f"127.0.0.1:{client.socket.getsockname()[1]}"})
        client.disconnect()
        watcher.expect(odd, "disconnect")

        ends = {"connection_lost": lambda client: client.close(),
                "protocol_error": lambda client: client.send(packet(PINGREQ, 1, b"")),
                "kicked": lambda client: ask(broker, "DELETE", "/clients/dev")}
        for reason, end in ends.items():
            end(self.connect(broker, "dev"))
            watcher.expect("dev", "connected", reason)

        longest = self.connect(broker, "dev" + "#" * 60000)
        longest.disconnect()
        watcher.expect("dev" + "#" * 1021, "connected", "disconnect")
        assigned = self.connect(broker, "")
        assigned.disconnect()
        watcher.expect(assigned.connack.properties["assigned_client_identifier"], "connected", "disconnect")
        self.assertEqual(broker.metric("ternmq_presence_retained"), 3)

        self.connect(broker, "dev")
        self.connect(broker, "dev")
        watcher.expect("dev", "connected", "taken_over", "connected")
        broker.kill()
        broker.start_again().await_ready()
        watcher.connect(broker)
        watcher.expect("dev", "node_lost")
        self.assertEqual(self.read_retained(broker, "dev")["reason"], "node_lost")

    def test_the_acl_decides_who_reads_and_nobody_writes(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        acl = os.path.join(folder.name, "acl")
        with open(acl, "w", encoding="ascii") as file:
            file.write("topic readwrite #\npattern readwrite $events/clients/%c\n")
        broker = self.start({**SETTINGS, "auth.acl_file": acl})
        client = self.connect(broker, "dev-1")
        self.assertEqual(client.subscribe("$events/clients/dev-2").reasons, [0x87])
        self.assertEqual(client.publish_acked("$events/clients/dev-1", b"forged", retain=True).reason, 0x87)
        wait_for(lambda: broker.metric("ternmq_presence_retained") == 1, "the retained event")
        client.subscribe("$events/clients/dev-1")
        self.assertEqual(json.loads(client.expect_publish().payload)["event"], "connected")

    def test_events_alternate_through_failover_drain_and_the_loss_of_all_nodes(self):
        with Cluster(3, SETTINGS) as cluster:
            for node in cluster:
                wait_for(lambda node=node: node.metric("ternmq_formats") >= 8, "the cluster format")
            leader = wait_for(lambda: leading(cluster), "a leader")
            one, other = (node for node in cluster if node is not leader)
            watcher = Watcher(self, one)
            self.connect(other, "dev")
            self.connect(leader, "dev")
            watcher.expect("dev", "connected", "taken_over", "connected")
            leader.kill()
            watcher.expect("dev", "node_lost")

            leader.start_again().await_ready()
            self.connect(other, "dev")
            self.assertEqual(ask(one, "POST", f"/cluster/members/{other.settings['node.name']}/drain", {})[0], 200)
            watcher.expect("dev", "connected", "server_shutdown")

            self.connect(one, "dev")
            for node in cluster:
                node.kill()
            for node in cluster:
                node.start_again()
            for node in (one, leader):
                node.await_ready()
            watcher.connect(leader)
            watcher.expect("dev", "connected", "node_lost")
            self.assertEqual(self.read_retained(one, "dev")["reason"], "node_lost")


if __name__ == "__main__":
    main()
