"""The broker's own topics under $SYS, as users of Mosquitto read them."""

import os
import re
import tempfile

from harness import (BrokerTest, OwnBrokerTest, Program, broker_program, free_port, main, mosquitto_pub, mosquitto_sub,
                     needs, run, wait_for)
from raw_client import SUBSCRIBE, RawClient, packet, text
from support.admin_port import ask
from support.cluster import Cluster

# What a broker has of Mosquitto's names; deploy/docs/monitoring.md lists them, and those that are missing.
LOADS = ["bytes/received", "bytes/sent", "connections", "publish/dropped", "publish/received", "publish/sent", "sockets",
         "messages/received", "messages/sent"]
NAMES = {
    "version", "uptime", "clients/total", "clients/maximum", "clients/connected", "clients/active",
    "clients/disconnected", "clients/inactive", "clients/expired", "bytes/received", "bytes/sent",
    "publish/messages/received", "publish/messages/sent", "publish/messages/dropped", "subscriptions/count",
    "retained messages/count", "messages/received", "messages/sent", "messages/stored", "store/messages/count",
    "publish/bytes/received", "publish/bytes/sent", "heap/current", "heap/maximum",
} | {f"load/{load}/{minutes}min" for load in LOADS for minutes in (1, 5, 15)}
ROOT = "$SYS/broker/"
TERNCTL = os.path.join(os.path.dirname(broker_program()), "ternctl")


def sys_lines(lines):
    """The last value of each topic under $SYS/broker/ that `mosquitto_sub -v` printed."""
    found = {}
    for line in lines:
        # A topic may contain a blank; no value begins like one.
        match = re.fullmatch(r"\$SYS/broker/(retained messages/count|\S+) (.*)", line)
        if match:
            found[match.group(1)] = match.group(2)
    return found


def watch(broker, *arguments):
    return mosquitto_sub(broker, "-v", "-t", "$SYS/#", *arguments)


@needs("mosquitto_sub", "mosquitto_pub")
class SysTopics(BrokerTest):
    settings = {"mqtt.sys_interval": "1s"}

    def value(self, program, name):
        return sys_lines(program.lines()).get(name)

    def test_all_values_are_there_at_once_and_retained(self):
        with watch(self.broker, "--retained-only") as watcher:
            wait_for(lambda: sys_lines(watcher.lines()).keys() >= NAMES, f"all of {sorted(NAMES)}")
            self.assertEqual(sys_lines(watcher.lines()).keys() - NAMES, set())
            values = sys_lines(watcher.lines())
        self.assertRegex(values["version"], r"^ternmq version \d+\.\d+\.\d+$")
        self.assertRegex(values["uptime"], r"^\d+ seconds$")
        for name, value in values.items():
            if name not in ("version", "uptime"):
                self.assertRegex(value, r"^\d+\.\d\d$" if name.startswith("load/") else r"^\d+$", name)

    def test_values_follow_what_happens(self):
        with watch(self.broker) as watcher:
            received = int(self.value_of(watcher, "publish/messages/received"))
            sent = int(self.value_of(watcher, "bytes/sent"))
            connected = int(self.value_of(watcher, "clients/connected"))
            with mosquitto_sub(self.broker, "-t", "a/#"):
                mosquitto_pub(self.broker, "-t", "a/b", "-m", "1", "--repeat", "5", "--repeat-delay", "0")
                wait_for(lambda: int(self.value(watcher, "publish/messages/received")) >= received + 5, "publishes")
                wait_for(lambda: int(self.value(watcher, "bytes/sent")) > sent, "bytes")
                wait_for(lambda: int(self.value(watcher, "clients/connected")) > connected - 1, "the subscriber")
                wait_for(lambda: float(self.value(watcher, "load/publish/received/1min")) > 0, "the load")
                wait_for(lambda: int(self.value(watcher, "subscriptions/count")) >= 2, "subscriptions")
            wait_for(lambda: int(self.value(watcher, "clients/maximum") or 0) >= 2, "the highest number of clients")

    def value_of(self, watcher, name):
        return wait_for(lambda: self.value(watcher, name), name)

    def test_sessions_that_wait_for_their_clients_are_disconnected_clients(self):
        run(["mosquitto_sub", "-h", self.broker.host, "-p", str(self.port), "-i", "away", "-c", "-q", "1", "-t", "x", "-E"])
        with watch(self.broker) as watcher:
            wait_for(lambda: self.value(watcher, "clients/disconnected") == "1", "the client that is away")
            wait_for(lambda: self.value(watcher, "clients/inactive") == "1", "its older name")
        run(["mosquitto_sub", "-h", self.broker.host, "-p", str(self.port), "-i", "away", "-t", "x", "-E"])
        with watch(self.broker) as watcher:
            wait_for(lambda: self.value(watcher, "clients/disconnected") == "0", "it to be gone")

    def test_updates_come_without_the_retain_flag(self):
        with mosquitto_sub(self.broker, "-t", "$SYS/broker/uptime", "-F", "%r %p") as watcher:
            wait_for(lambda: any(re.match(r"1 \d+ seconds", line) for line in watcher.lines()), "the retained value")
            wait_for(lambda: any(re.match(r"0 \d+ seconds", line) for line in watcher.lines()), "an update")

    def test_a_wildcard_at_the_front_does_not_match_them(self):
        with mosquitto_sub(self.broker, "-v", "-t", "#", "-t", "+/broker/uptime", subscriptions=1) as all_topics, \
                watch(self.broker) as watcher:
            first = self.value_of(watcher, "uptime")
            wait_for(lambda: self.value(watcher, "uptime") != first, "another value")
            mosquitto_pub(self.broker, "-t", "last", "-m", "one")
            all_topics.wait_line("last one")
            self.assertEqual([line for line in all_topics.lines() if line.startswith("$SYS")], [])

    def test_clients_may_not_publish_there(self):
        done = run(["mosquitto_pub", "-V", "5", "-h", self.broker.host, "-p", str(self.port), "-q", "1", "-d",
                    "-t", "$SYS/broker/uptime", "-m", "forged"], expect=None)
        self.assertIn(b"RC:135", done)
        with watch(self.broker) as watcher:
            self.value_of(watcher, "uptime")
            self.assertNotIn("forged", [self.value(watcher, name) for name in NAMES])


@needs("mosquitto_sub", "mosquitto_pub")
class SysTopicsOtherwise(OwnBrokerTest):
    def test_an_interval_of_0_publishes_nothing(self):
        broker = self.start({"mqtt.sys_interval": 0})
        with watch(broker) as watcher:
            mosquitto_pub(broker, "-t", "x", "-m", "kept", "-r")
            with mosquitto_sub(broker, "-v", "-t", "x") as other:
                other.wait_line("x kept")
            self.assertEqual(sys_lines(watcher.lines()), {})
        self.assertEqual(broker.metric("ternmq_retained_messages"), 1)

    def test_packets_payload_bytes_and_stored_messages_are_counted(self):
        broker = self.start({"mqtt.sys_interval": "1s"})

        def read(name):
            """Without a subscription, which would be traffic itself."""
            return run([TERNCTL, "--endpoint", f"127.0.0.1:{broker.admin_port}", "retained", "get", ROOT + name, "--raw"],
                       expect=None).decode()

        with RawClient(broker.port, 4, "away", clean=False) as away:
            away.subscribe("a", qos=1)
            away.disconnect()
        with RawClient(broker.port) as client:
            client.subscribe("a")
            client.publish("a", b"12345", qos=1, packet_id=1)
            client.receive()
            client.receive()
            client.ping()
            for name, value in (("messages/received", 7), ("messages/sent", 7), ("publish/bytes/received", 5),
                                ("publish/bytes/sent", 5), ("messages/stored", len(NAMES) + 1)):
                wait_for(lambda: read(name) == str(value), f"{name} to be {value}")
            self.assertGreater(int(read("heap/current")), 1 << 20)

    def test_the_admin_api_cannot_delete_them(self):
        broker = self.start({"mqtt.sys_interval": "1s"})
        path = "/retained/%24SYS%2Fbroker%2Fversion"
        wait_for(lambda: ask(broker, "GET", path)[0] == 200, "the version")
        self.assertEqual([ask(broker, verb, path)[0] for verb in ("DELETE", "GET")], [400, 200])

    def test_nobody_who_listens_is_no_message_dropped(self):
        broker = self.start({"mqtt.sys_interval": "1s"})
        with mosquitto_sub(broker, "-t", "$SYS/broker/uptime") as watcher:
            wait_for(lambda: sum("PUBLISH" in line for line in watcher.lines()) >= 3, "two more looks")
        self.assertEqual(broker.metric("ternmq_messages_dropped_total", reason="no_subscriber"), 0)

    def test_in_a_cluster_an_offline_member_of_a_shared_group_queues_none(self):
        with Cluster(1, {"mqtt.sys_interval": "1s", "mqtt.queue_qos0": True, "cluster.shards": 1}) as nodes:
            with RawClient(nodes[0].port, 4, "away", clean=False) as away:
                away.subscribe(f"$share/g/{ROOT}uptime")
            wait_for(lambda: nodes[0].metric("ternmq_messages_dropped_total", reason="offline_qos0") >= 2, "two updates")
            self.assertEqual(nodes[0].metric("ternmq_queued_messages"), 0)

    def test_without_retained_messages_updates_still_come(self):
        broker = self.start({"mqtt.sys_interval": "1s", "mqtt.retain_available": False})
        with mosquitto_sub(broker, "-t", "$SYS/broker/uptime", "-F", "%r %p") as watcher:
            wait_for(lambda: any(line.startswith("0 ") for line in watcher.lines()), "an update")
        self.assertEqual(broker.metric("ternmq_retained_messages"), 0)

    @needs("mosquitto")
    def test_the_names_are_those_of_mosquitto(self):
        port = free_port()
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as conf:
            conf.write(f"listener {port} 127.0.0.1\nallow_anonymous true\nsys_interval 1\n")
            conf.flush()
            with Program(["mosquitto", "-c", conf.name]) as broker:
                broker.wait_error("running")
                with Program(["mosquitto_sub", "-h", "127.0.0.1", "-p", str(port), "-v", "-t", "$SYS/#"]) as watcher:
                    wait_for(lambda: sys_lines(watcher.lines()).keys() >= NAMES,
                             f"mosquitto to publish under all of {sorted(NAMES)}", 20)


class SysTopicsInACluster(OwnBrokerTest):
    def test_a_durable_session_gets_the_statistics_of_its_own_node_only(self):
        with Cluster(3, {"mqtt.sys_interval": "1s", "cluster.shards": 3}) as nodes:
            monitors = []
            # Node N has N clients, so each value names its source.
            for count, node in enumerate(nodes, 1):
                for _ in range(count):
                    client = RawClient(node.port, props={"session_expiry_interval": 600})
                    self.addCleanup(client.close)
                    monitors.append((client, str(count)))
            for client, _ in monitors:
                client.send(packet(SUBSCRIBE, 2, b"\0\1\0" + text("$SYS/broker/node/clients/connected") + b"\0"))
            for client, count in monitors:
                packets = [client.receive() for _ in range(4)]
                self.assertEqual([each.payload.decode() for each in packets if hasattr(each, "topic")], [count] * 3)


if __name__ == "__main__":
    main()
