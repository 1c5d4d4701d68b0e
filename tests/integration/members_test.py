"""The life of a cluster: nodes that come while clients work, a disk that is lost, nodes that leave."""

import json
import os
import signal
import socket
import unittest

from harness import BrokerProcess, main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient, unique
from support.cluster import Cluster, cluster_settings, newcomer_settings

LONG = {"session_expiry_interval": 3600}


def members(node):
    """By name, as this node knows them; those that have gone are left out."""
    status, text = node.get("/api/v1/cluster/members")
    if status != 200:
        return {}
    return {one["name"]: one for one in json.loads(text)["members"] if one["state"] not in ("left", "replaced")}


def ask(node, name, duty):
    status, text = node.post(f"/api/v1/cluster/members/{name}/{duty}")
    if status != 200:
        raise AssertionError(f"{duty} {name}: {status} {text}")


def keepers(node):
    return sorted(name for name, one in members(node).items() if one.get("keeps"))


def await_keepers(node, names):
    wait_for(lambda: keepers(node) == sorted(names), f"{names} to keep the sessions", 60)


def move(node):
    """Kills it; it will have another address."""
    node.kill()
    node.settings.update({**newcomer_settings(0), "node.name": node.settings["node.name"]})


def has_ipv6():
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
        return True
    except OSError:
        return False


class Meter:
    """A durable subscriber that is away, and what was acknowledged to publishers meanwhile."""

    def __init__(self, node):
        self.client, self.topic, self.sent = unique("meter"), unique("topic"), []
        with RawClient(node.port, client_id=self.client, props=LONG) as client:
            client.subscribe(self.topic, qos=1)

    def publish(self, node, count=20):
        with RawClient(node.port, deadline_s=30) as client:
            for _ in range(count):
                payload = str(len(self.sent)).encode()
                packet_id = client.publish(self.topic, payload, qos=1)
                client.expect(PUBACK, packet_id=packet_id)
                self.sent.append(payload)

    def read(self, node):
        """Resumes the session there, takes all that was acknowledged, and goes away again."""
        with RawClient(node.port, client_id=self.client, clean=False, props=LONG, deadline_s=30) as client:
            if not client.connack.session_present:
                raise AssertionError("the session is lost")
            got = []
            while set(got) < set(self.sent):
                message = client.receive()
                client.ack(PUBACK, message.packet_id)
                got.append(message.payload)
            client.disconnect()
        if got != self.sent:
            raise AssertionError(f"{got} came, {self.sent} were acknowledged")
        self.sent = []


@ternmq_only
class MembersTest(unittest.TestCase):
    def test_later_nodes_serve_clients_and_take_the_place_of_the_dead(self):
        with Cluster(2) as nodes:
            meter = Meter(nodes[0])
            meter.publish(nodes[1])
            third = nodes.join()
            meter.publish(third)
            meter.read(third)
            await_keepers(third, ["tern-0", "tern-1", "tern-2"])
            fourth = nodes.join()
            with RawClient(fourth.port) as subscriber, RawClient(nodes[0].port) as publisher:
                subscriber.subscribe("live", qos=1)
                publisher.publish_acked("live", b"now")
                subscriber.expect_publish("now")
            await_keepers(fourth, ["tern-0", "tern-1", "tern-2", "tern-3"])
            # Two of three have everything.
            meter.publish(fourth)
            nodes[0].kill()
            meter.publish(fourth)
            meter.read(third)

    def test_a_lost_disk_is_replaced_and_the_old_one_is_told(self):
        with Cluster(3) as nodes:
            meter = Meter(nodes[0])
            meter.publish(nodes[0])
            lost = nodes[2]
            lost.kill()
            os.rename(lost.data_dir, lost.data_dir + "-lost")
            lost.start_again().await_ready(60)
            self.assertEqual(lost.metric("ternmq_under_replicated_shards"), 0, "ready means that the next node may go")
            nodes[1].kill()
            meter.publish(lost)
            meter.read(lost)
            nodes[1].start_again().await_ready(60)
            # The disk is found again.
            lost.kill()
            os.rename(lost.data_dir, lost.data_dir + "-new")
            os.rename(lost.data_dir + "-lost", lost.data_dir)
            lost.start_again()
            self.assertEqual(lost.wait_exit(60), 3, lost.log_tail())
            self.assertIn("empty it", lost.log_tail())

    def test_a_node_comes_back_to_a_leader_that_it_has_never_heard_of(self):
        with Cluster(2) as nodes:
            meter = Meter(nodes[0])
            nodes.join()
            await_keepers(nodes[0], ["tern-0", "tern-1", "tern-2"])
            away = nodes.join()
            await_keepers(nodes[0], ["tern-0", "tern-1", "tern-2", "tern-3"])
            away.kill()
            wait_for(lambda: members(nodes[0])["tern-3"]["state"] == "down", "tern-3 to be down", 30)
            stranger = nodes.join()
            ask(stranger, "tern-2", "leave")
            await_keepers(stranger, ["tern-0", "tern-1", "tern-3", "tern-4"])
            for name in ("tern-0", "tern-1"):
                ask(stranger, name, "drain")
            wait_for(lambda: members(stranger)["tern-4"].get("leads"), "tern-4 to lead", 30)
            meter.publish(away.start_again().await_ready(30))
            meter.read(away)

    def test_a_node_that_stood_still_hears_that_it_has_left(self):
        with Cluster(3) as nodes:
            fourth = nodes.join()
            fourth.process.send_signal(signal.SIGSTOP)
            wait_for(lambda: members(nodes[0])["tern-3"]["state"] == "down", "tern-3 to be down", 30)
            ask(nodes[0], "tern-3", "leave")
            wait_for(lambda: "tern-3" not in members(nodes[0]), "tern-3 to have left", 60)
            fourth.process.send_signal(signal.SIGCONT)
            self.assertEqual(fourth.wait_exit(60), 3, fourth.log_tail())
            self.assertIn("empty it", fourth.log_tail())

    def test_whoever_leaves_is_replaced_first_and_comes_back_as_a_new_node(self):
        with Cluster(3, {"node.instance": "one"}) as nodes:
            meter = Meter(nodes[0])
            meter.publish(nodes[0])
            fourth = nodes.join()
            leaver = nodes[0]
            ask(fourth, "tern-0", "leave")
            self.assertEqual(leaver.wait_exit(90), 0, leaver.log_tail())
            await_keepers(fourth, ["tern-1", "tern-2", "tern-3"])
            meter.publish(fourth)
            # It was one of three; without it two of the others are enough.
            dead = nodes[1]
            dead.kill()
            meter.publish(fourth)
            meter.read(nodes[2])
            wait_for(lambda: members(fourth)["tern-1"]["state"] == "down", "tern-1 to be down", 30)
            status, text = fourth.post("/api/v1/cluster/members/tern-2/leave")
            self.assertEqual(status, 409, text)
            self.assertIn("tern-1 is down", text)
            # Whoever runs it may start it again at once, which is no wish to have it back. To end would be a crash loop.
            leaver.start_again()
            wait_for(lambda: leaver.log().count("a different node.instance") > 1 or not leaver.alive(),
                     "it to say again why it waits", 60)
            self.assertNotIn("tern-0", members(fourth))
            leaver.stop()
            leaver.settings["node.instance"] = "two"
            leaver.start_again().await_ready(60)
            self.assertEqual([name for name in os.listdir(leaver.data_dir) if name.startswith("left-")], [])
            meter.publish(leaver)
            meter.read(leaver)
            # A node that was dead when it was told to leave has not given its disk away itself.
            ask(fourth, "tern-1", "leave")
            await_keepers(fourth, ["tern-0", "tern-2", "tern-3"])
            wait_for(lambda: "tern-1" not in members(fourth), "tern-1 to have left", 60)
            dead.settings["node.instance"] = "two"
            dead.start_again()
            self.assertEqual(dead.wait_exit(60), 3, dead.log_tail())
            self.assertIn("empty it", dead.log_tail())

    def test_a_drained_node_lets_its_clients_go_and_serves_again_when_asked(self):
        with Cluster(2) as nodes:
            drained = nodes[0]
            clients = [RawClient(drained.port, deadline_s=60) for _ in range(5)]
            ask(nodes[1], "tern-0", "drain")
            for client in clients:
                client.expect_closed(reason=0x9C)
                client.close()
            status, text = drained.get("/readyz")
            self.assertEqual((status, "drained" in text), (503, True), text)
            wait_for(lambda: members(nodes[1])["tern-1"].get("leads"), "the other one to lead", 30)
            ask(nodes[1], "tern-0", "resume")
            wait_for(lambda: drained.get("/readyz")[0] == 200, "it to be ready again", 30)
            with RawClient(drained.port) as client:
                client.publish_acked("t", b"m")

    def test_metrics_show_the_streams_to_a_dead_node(self):
        with Cluster(3) as nodes:
            def streams():
                return [nodes[0].metric("ternmq_cluster_streams", state=state, **{"class": "append"}) for state in ("up", "down")]

            wait_for(lambda: streams() == [2, 0], "streams to both others", 30)
            nodes[2].kill()
            wait_for(lambda: streams() == [1, 1], "one of them to be down", 30)

    def test_a_node_that_was_alone_founds_a_cluster_with_its_data(self):
        settings = cluster_settings(2)
        with BrokerProcess(settings={"node.name": "tern-0"}) as alone:
            meter = Meter(alone)
            meter.publish(alone)
            alone.stop()
            alone.settings.update({**settings[0], "node.name": "renamed"})
            alone.start()
            self.assertRegex(alone.log(), "node.name is ignored.* node=tern-0 configured=renamed")
            with BrokerProcess(settings=settings[1]) as second:
                await_keepers(alone, ["tern-0", "tern-1"])
                meter.publish(second)
                meter.read(second)
                self.assertNotIn("node.name is ignored", second.log())


@ternmq_only
class AddressTest(unittest.TestCase):
    """Nodes come back with another `cluster.advertise`, as pods do that tell their IP address."""

    def assert_one_broker(self, nodes, meter):
        addresses = {node.settings["node.name"]: node.settings["cluster.advertise"] for node in nodes}
        for node in nodes:
            node.await_ready(60)
        for node in nodes:
            wait_for(lambda: {name: one["address"] for name, one in members(node).items()} == addresses, "the new addresses", 30)
            meter.publish(node)
        meter.read(nodes[0])

    def test_one_moves_while_another_is_away_G1(self):
        with Cluster(3) as nodes:
            meter = Meter(nodes[0])
            meter.publish(nodes[0])
            nodes[2].kill()
            move(nodes[1])
            meter.publish(nodes[1].start_again().await_ready(60))
            # The only other one that is left is not where the last one has known it.
            nodes[0].kill()
            meter.publish(nodes[2].start_again().await_ready(60))
            nodes[0].start_again()
            self.assert_one_broker(nodes, meter)

    def test_all_move_at_once_and_meet_by_their_seeds_G1(self):
        with Cluster(3) as nodes:
            meter = Meter(nodes[0])
            meter.publish(nodes[0])
            for node in nodes:
                move(node)
            for node in nodes:
                node.settings["cluster.seeds"] = [each.settings["cluster.advertise"] for each in nodes]
                node.start_again()
            self.assert_one_broker(nodes, meter)

    def test_a_newcomer_that_told_a_wrong_address_is_put_right(self):
        with Cluster(2) as nodes:
            meter = Meter(nodes[0])
            wrong = {"cluster.advertise": newcomer_settings(2)["cluster.advertise"]}
            third = BrokerProcess(settings={**nodes[0].settings, **newcomer_settings(2), **wrong})
            nodes.nodes.append(third.start(ready=False))
            wait_for(lambda: "connected to peer" in third.log(), "it to have its place", 30)
            wait_for(lambda: wrong["cluster.advertise"] in nodes[0].log(), "the others to say where they look for it", 30)
            meter.publish(nodes[1])
            move(third)
            third.start_again()
            self.assert_one_broker(nodes, meter)

    @unittest.skipUnless(has_ipv6(), "no IPv6 on the loopback")
    def test_ipv6(self):
        nodes = Cluster(2)
        for node in nodes:
            node.settings = json.loads(json.dumps(node.settings).replace("127.0.0.1", "[::1]"))
        with nodes:
            self.assert_one_broker(nodes, Meter(nodes[0]))


if __name__ == "__main__":
    main()
