"""A bridge whose local_user is taken away, and who may write a bridge's state topic."""

import base64

from bridge_case import DEADLINE_S, NAME, STATE_TOPIC, BridgeCase, make_bridge, make_payloads, make_rule
from harness import main, wait_for
from raw_client import RawClient
from support.admin_port import ask
from support.bridge_log import BridgeLog
from support.cluster import cluster_settings

BLOCKED = "bridge is blocked and keeps its queue"
NOT_AUTHORIZED = 0x87
RULES = [{"access": "readwrite", "filter": "+/open"}]


class AccessCase(BridgeCase):
    def call(self, broker, verb, path, body=None, status=200):
        got, answer, _ = ask(broker, verb, path, body)
        self.assertEqual(got, status, answer)
        return answer


class LocalUserTest(AccessCase):
    def setUp(self):
        super().setUp()
        self.remote = self.start_ternmq()
        self.bridge = make_bridge(self.remote.port, local_user="partner")
        self.witness = self.connect(self.remote, "out/#")

    def await_blocked(self, broker, why):
        def is_blocked():
            shown = ask(broker, "GET", f"/bridges/{NAME}")[1].get("bridge", {})
            return shown.get("state") == "blocked" and why in shown["last_error"]

        wait_for(is_blocked, f"the bridge to be blocked: {why}", DEADLINE_S)
        log = BridgeLog(broker)
        wait_for(lambda: any(why in event["why"] for event in log.find(BLOCKED, local_user="partner")), "the log line")

    def check_outage(self, local, why, restore):
        """What is published on both sides while the bridge is blocked crosses afterwards, if it is allowed."""
        self.await_blocked(local, why)
        for broker in (local, self.remote):
            self.await_state(broker, b"0")
        self.connect(local, "in/#", client_id=why, durable=True).disconnect()
        for broker, prefix in ((local, "out"), (self.remote, "in")):
            self.publish(broker, f"{prefix}/secret", b"secret", qos=2)
            self.publish(broker, f"{prefix}/open", *make_payloads(3), qos=2)
        self.publish(self.remote, "out/marker", b"marker")
        self.assertEqual(self.witness.read_until(b"marker"), [])
        restore()
        device = self.connect(local, client_id=why, durable=True)
        self.publish(local, "out/open", b"end", qos=2)
        self.publish(self.remote, "in/open", b"end", qos=2)
        for client in (self.witness, device):
            self.assertEqual([message.payload for message in client.read_until(b"end")], make_payloads(3))
        device.disconnect()

    def create_user(self, broker):
        self.call(broker, "POST", "/users", {"name": "partner", "add_rules": RULES})
        self.await_state(broker, b"1")

    def create_user_again(self, broker):
        """A user without rules must neither open the queue nor drop it."""
        self.call(broker, "POST", "/users", {"name": "partner"})
        self.await_blocked(broker, "no rule allows")
        self.call(broker, "POST", "/users/partner", {"add_rules": RULES})

    def test_one_node(self):
        local = self.start_ternmq(self.bridge)
        self.await_blocked(local, "does not exist")
        self.create_user(local)
        self.call(local, "POST", "/users/partner", {"disabled": True})
        self.check_outage(local, "disabled", lambda: self.call(local, "POST", "/users/partner", {"disabled": False}))
        self.call(local, "POST", "/bans", {"kind": "user", "value": "partner"})
        self.check_outage(local, "banned", lambda: self.call(local, "DELETE", "/bans/user/partner"))

        def restart_and_create():
            local.kill()
            local.start()
            self.await_blocked(local, "deleted")
            self.create_user_again(local)

        self.call(local, "DELETE", "/users/partner")
        self.check_outage(local, "deleted", restart_and_create)
        self.assertEqual(self.call(local, "GET", "/bans")["bans"], [])

    def test_an_emptied_acl_file_keeps_the_queue(self):
        anonymous = "topic #\ntopic read $SYS/#\n"
        acl = anonymous + "user partner\ntopic +/open\n"
        local = self.start_connected(self.bridge, settings={"auth.acl_file": self.write_file("acl", acl)})

        def reload_acl(text):
            self.write_file("acl", text)
            self.reload_bridges(local, self.bridge)

        reload_acl("")
        self.await_blocked(local, "no rule allows")
        reload_acl(anonymous)
        self.check_outage(local, "no rule allows", lambda: reload_acl(acl))

    def test_three_nodes(self):
        nodes = [self.start_ternmq(self.bridge, settings=own, ready=False) for own in cluster_settings(3)]
        for node in nodes:
            node.await_ready()
        self.create_user(nodes[0])
        self.call(nodes[1], "DELETE", "/users/partner")
        nodes[2].kill()
        nodes[2].start_again()
        for node in nodes:
            node.await_ready()
            self.await_blocked(node, "deleted")
        self.check_outage(nodes[0], "deleted", lambda: self.create_user_again(nodes[2]))
        for node in nodes:
            node.kill()


class StateTopicTest(AccessCase):
    def check_only_the_bridge_writes(self, local, topic):
        watcher = self.connect(local, topic, "end")
        self.assertEqual(watcher.read().payload, b"1")
        will = {"topic": topic, "payload": b"forged", "qos": 1, "retain": True}
        with RawClient(local.port, client_id=NAME, will=will) as client:
            for payload in (b"forged", b""):
                self.assertEqual(client.publish_acked(topic, payload, retain=True).reason, NOT_AUTHORIZED)
        self.call(local, "POST", "/publish", {"topic": topic, "text": "forged", "retain": True}, 400)
        message = {"topic": topic, "payload": base64.b64encode(b"forged").decode(), "qos": 1, "retain": True}
        self.call(local, "POST", "/import/wills", {"wills": [{"client_id": NAME, "message": message}]})
        self.call(local, "POST", "/import/retained", {"messages": [message]}, 400 if topic.startswith("$") else 200)
        self.publish(local, "end", b"end")
        self.assertEqual(watcher.read_until(b"end"), [])
        self.assertEqual(self.connect(local, topic).read().payload, b"1")

    def test_the_default_topic(self):
        local = self.start_connected(make_bridge(self.start_ternmq().port))
        self.check_only_the_bridge_writes(local, STATE_TOPIC)

    def test_an_ordinary_topic_that_an_in_rule_matches(self):
        remote = self.start_ternmq()
        local = self.start_ternmq()
        self.reload_bridges(local, make_bridge(remote.port, make_rule("in/#", "in"), state={"topic": "in/state"}))
        self.await_state(local, b"1", "in/state")
        subscriber = self.connect(local, "in/#")
        self.publish(remote, "in/state", b"forged", retain=True)
        self.publish(remote, "in/end", b"end")
        self.assertEqual([message.payload for message in subscriber.read_until(b"end")], [b"1"])
        self.check_only_the_bridge_writes(local, "in/state")
        self.reload_bridges(local)
        self.publish(local, "in/state", b"free again")

    def test_an_import_cannot_write_reserved_topics(self):
        broker = self.start_ternmq()
        for topic in ("$SYS/broker/uptime", "$events/clients/c", "$SYS/broker/connection/other/state"):
            message = {"topic": topic, "payload": "eA==", "qos": 1}
            self.call(broker, "POST", "/import/retained", {"messages": [message]}, 400)
            self.call(broker, "POST", "/import/wills", {"wills": [{"client_id": "c", "message": message}]}, 400)
        self.call(broker, "POST", "/import/wills", {"wills": [{"client_id": "other", "message": message}]})


if __name__ == "__main__":
    main()
