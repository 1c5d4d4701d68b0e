"""A plain client library with automatic reconnect, HAProxy in front of three nodes, and the node behind it
is killed: nothing that was acknowledged is lost (G1), and the subscriber's session is where it was. And a
program that people run, collectd, which finds its way by itself."""

import collections
import os
import tempfile
import threading
import unittest

import paho.mqtt.client as paho

from harness import Program, main, needs, ternmq_only, wait_for
from raw_client import CONNACK, DISCONNECT, PUBACK, Closed, RawClient, connect_packet, packet, unique
from support import haproxy
from support.broker_process import SLOWNESS
from support.cluster import Cluster, leading

MESSAGES, KILLED_AT = 400, 150


COLLECTD = """Hostname "sea"
BaseDir "{folder}"
PIDFile "{folder}/pid"
TypesDB "/usr/share/collectd/types.db"
Interval 0.1
LoadPlugin uptime
LoadPlugin mqtt
<Plugin mqtt>
  <Publish "nodes">
    Host "127.0.0.1"
    Port "{port}"
    ClientId "collectd"
    QoS 1
  </Publish>
</Plugin>
"""


def newcomer(nodes, before):
    """The node that has more connections than it had; None as long as there is none."""
    return next((node for node, had in zip(nodes, before) if node.metric("ternmq_connections") > had), None)


def lets_in(proxy):
    try:
        RawClient(proxy.port).close()
        return True
    except (Closed, ConnectionError):
        return False


class Connected:
    """A paho client in a thread of its own, whose connections go through one port."""

    def __init__(self, port, on_message=None, topic=None):
        self.connections, self.present = 0, []
        self._topic, self._subscribed = topic, threading.Event()
        self.client = paho.Client(client_id=unique("failover"), clean_session=False)
        self.client.reconnect_delay_set(0.05, 0.2)
        self.client.max_queued_messages_set(0)
        self.client.on_connect = self._on_connect
        self.client.on_subscribe = lambda *_: self._subscribed.set()
        self.client.on_message = on_message
        self.client.connect("127.0.0.1", port, keepalive=5)
        self.client.loop_start()

    def await_subscribed(self):
        if not self._subscribed.wait(30 * SLOWNESS):
            raise AssertionError("no SUBACK")

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()

    def _on_connect(self, _client, _data, flags, code):
        if code:
            return
        self.connections += 1
        self.present.append(bool(flags["session present"]))
        if self._topic and self.connections == 1:
            self.client.subscribe(self._topic, 1)


@ternmq_only
class FailoverTest(unittest.TestCase):
    @unittest.skipUnless(haproxy.program(), "HAProxy is not installed")
    def test_nothing_is_lost_when_the_node_behind_the_proxy_dies(self):
        with Cluster(3) as nodes, haproxy.HAProxy(nodes) as proxy:
            topic, got = unique("failover/topic"), []
            subscriber = Connected(proxy.port, lambda _client, _data, message: got.append(int(message.payload)), topic)
            self.addCleanup(subscriber.close)
            subscriber.await_subscribed()
            before = [node.metric("ternmq_connections") for node in nodes]
            publisher = Connected(proxy.port)
            self.addCleanup(publisher.close)
            wait_for(lambda: publisher.connections, "the publisher's CONNACK", 30)
            behind = wait_for(lambda: newcomer(nodes, before), "the publisher to be connected somewhere")

            infos = []
            for number in range(MESSAGES):
                if number == KILLED_AT:
                    behind.kill()
                infos.append(publisher.client.publish(topic, str(number), qos=1))
            wait_for(lambda: all(info.is_published() for info in infos), "all messages to be acknowledged", 60)
            wait_for(lambda: len(set(got)) == MESSAGES, "all messages to arrive", 30)

            self.assertGreater(publisher.connections, 1, "its connection was not the one that was cut")
            self.assertTrue(all(publisher.present[1:] + subscriber.present[1:]), "a session was lost")
            first = list(dict.fromkeys(got))
            self.assertEqual(first, sorted(first), "first copies have overtaken each other (G4)")
            self.assertIsNotNone(wait_for(lambda: leading([node for node in nodes if node.alive()]), "a node to lead"))

    @unittest.skipUnless(haproxy.program(), "HAProxy is not installed")
    @needs("collectd")
    def test_collectd_goes_on_when_its_node_dies(self):
        with Cluster(3) as nodes, haproxy.HAProxy(nodes) as proxy, tempfile.TemporaryDirectory() as folder:
            got = []
            subscriber = Connected(proxy.port, lambda _client, _data, message: got.append(message.topic), "collectd/#")
            self.addCleanup(subscriber.close)
            subscriber.await_subscribed()
            before = [node.metric("ternmq_connections") for node in nodes]
            config = os.path.join(folder, "collectd.conf")
            with open(config, "w", encoding="ascii") as file:
                file.write(COLLECTD.format(folder=folder, port=proxy.port))
            with Program(["collectd", "-f", "-C", config]):
                wait_for(lambda: len(got) > 5, "what collectd measures", 30)
                wait_for(lambda: newcomer(nodes, before), "collectd to be connected somewhere").kill()
                seen = len(got)
                wait_for(lambda: len(got) > seen + 20, "collectd to go on", 60)
            self.assertEqual(set(got), {"collectd/sea/uptime/uptime"})


@ternmq_only
class PresenceTest(unittest.TestCase):
    """Devices leave "offline" as a retained will, and say "online" as soon as they are connected."""

    DEVICES = 300

    def come_online(self, node):
        devices = [self.enterContext(RawClient(node.port, client_id=f"status/{number}", connect=False, deadline_s=30))
                   for number in range(self.DEVICES)]
        for device in devices:
            will = {"topic": device.client_id, "payload": b"offline", "qos": 1, "retain": True}
            device.send(connect_packet(device.client_id, will=will))
            device.publish(device.client_id, b"online", qos=1, retain=True)
        for device in devices:
            device.expect(CONNACK, reason=0)
            device.expect(PUBACK)

    def test_a_fleet_whose_node_dies_ends_online_G6_G7(self):
        with Cluster(3) as nodes:
            dying = wait_for(lambda: leading(nodes), "a node to lead")
            others = [node for node in nodes if node is not dying]
            self.come_online(dying)
            dying.kill()
            self.come_online(others[0])
            wait_for(lambda: sum(node.metric("ternmq_wills_published_total") for node in others) >= self.DEVICES, "the wills")
            with RawClient(others[1].port) as reader:
                reader.subscribe("status/#")
                values = collections.Counter(reader.expect_publish().payload for _ in range(self.DEVICES))
            self.assertEqual(values, {b"online": self.DEVICES})


@ternmq_only
class LastNodeTest(unittest.TestCase):
    def test_it_stops_cleanly_though_its_clients_cannot_be_seen_off(self):
        will = {"topic": "will", "payload": b"gone"}
        with Cluster(3) as nodes, RawClient(nodes[0].port, will=will), RawClient(nodes[0].port, will=will) as polite:
            for node in nodes[1:]:
                node.kill()
            polite.send(packet(DISCONNECT, 0, b""))
            nodes[0].stop(deadline_s=15)  # It waits 2 s for its clients and 3 s for the others.


@ternmq_only
@unittest.skipUnless(haproxy.program(), "HAProxy is not installed")
class NotReadyTest(unittest.TestCase):
    """What HAProxy does, with the checks of deploy/proxy/haproxy.cfg, to the clients of a node that is not ready."""

    def test_a_drained_node_gets_no_clients_and_lets_its_own_go_itself(self):
        with Cluster(3) as nodes, haproxy.HAProxy(nodes[:1]) as proxy:
            # They go for some seconds, far longer than HAProxy needs to notice.
            clients = [self.enterContext(RawClient(proxy.port, deadline_s=60)) for _ in range(30)]
            self.assertEqual(nodes[1].post("/api/v1/cluster/members/tern-0/drain")[0], 200)
            for client in clients:
                client.expect_closed(reason=0x9C)
            self.assertEqual(proxy.thrown_out(), [])
            self.assertFalse(lets_in(proxy))
            self.assertEqual(nodes[1].post("/api/v1/cluster/members/tern-0/resume")[0], 200)
            wait_for(lambda: lets_in(proxy), "it to get clients again", 30)

    def test_clients_of_a_node_without_a_lease_are_thrown_out_G8(self):
        with Cluster(3) as nodes, haproxy.HAProxy(nodes[:1]) as proxy, RawClient(proxy.port, deadline_s=30) as client:
            port = client.socket.getsockname()[1]
            for node in nodes[1:]:
                node.kill()
            client.expect_closed()
            wait_for(lambda: port in proxy.thrown_out(), "HAProxy to say that it was its doing")


if __name__ == "__main__":
    main()
