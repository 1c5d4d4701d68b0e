"""Whose a session is, and which member of a shared group gets a message, on one node and on three."""

import base64
import hmac
import json
import time

from users_test import CLOSED, NOT_AUTHORIZED, UsersCase, main, wait_for
from raw_client import CONNACK, PUBACK, RawClient, connect_packet
from support.cluster import Cluster

DURABLE = {"clean": False, "props": {"session_expiry_interval": 600}}
GROUP = "$share/g/+/jobs"
SECRET = "s" * 40


def make_token(user, readable):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
    claims = {"sub": user, "exp": 4_000_000_000, "acl": [f"read {readable}"]}
    signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return signed + "." + encode(hmac.digest(SECRET.encode(), signed.encode(), "sha256"))


class Checks:
    """`nodes` has three entries, which may be one broker."""

    def fill(self, node, topic, count):
        source = self.connect(node, "source")
        for number in range(count):
            self.assertEqual(source.publish_acked(topic, str(number).encode()).reason, 0)
        source.disconnect()

    def expect_all(self, client, count):
        for number in range(count):
            client.ack(PUBACK, client.expect_publish(str(number)).packet_id)
        self.assertEqual(client.ping(), [])

    def leave_session(self, node, user, client_id, topic):
        client = self.connect(node, user, client_id=client_id, **DURABLE)
        client.subscribe(topic, qos=1)
        client.disconnect()

    def check_shared_groups(self, nodes):
        self.add_user(nodes[0], "source")
        for user, readable in ("worker", "billing/#"), ("guest", "public/#"), ("former", "#"):
            self.add_user(nodes[0], user)
            self.ctl(nodes[0], "user", "add-rule", user, "read", readable)
        members = [("guest", {}), ("guest", DURABLE), ("former", {}), ("former", DURABLE)]
        others = [self.connect(nodes[number % 3], user, **session) for number, (user, session) in enumerate(members)]
        for client in others:
            client.subscribe(GROUP, qos=1)
        self.ctl(nodes[0], "user", "add-rule", "former", "deny", "billing/#")
        for user, lock in ("disabled", ("user", "disable")), ("banned", ("ban", "add", "user")):
            self.add_user(nodes[0], user)
            self.leave_session(nodes[0], user, user, GROUP)
            self.ctl(nodes[0], *lock, user)
        self.leave_session(nodes[1], "worker", "worker", GROUP)
        self.fill(nodes[2], "billing/jobs", 12)
        worker = self.connect(nodes[1], "worker", client_id="worker", **DURABLE)
        self.assertEqual(len({worker.expect_publish().payload for _ in range(12)}), 12)
        worker.unsubscribe(GROUP)
        worker.disconnect()
        for client in others:
            self.assertEqual(client.ping(), [])

        self.ctl(nodes[0], "ban", "delete", "user", "banned")
        self.ctl(nodes[0], "user", "add-rule", "banned", "read", "public/#")
        self.ctl(nodes[0], "ban", "add", "user", "banned")
        self.fill(nodes[2], "billing/jobs", 12)  # Only the disabled user's rules allow these.
        self.ctl(nodes[0], "user", "enable", "disabled")
        self.expect_all(self.connect(nodes[1], "disabled", client_id="disabled", **DURABLE), 12)

    def check_bound_identifier(self, nodes):
        for user in "owner", "spare":
            self.add_user(nodes[0], user, "--client-id", "archive")
        self.leave_session(nodes[0], "owner", "archive", "data")
        self.fill(nodes[1], "data", 3)
        self.assertEqual(self.log_in(nodes[2], "source", client_id="archive"), NOT_AUTHORIZED)
        self.ctl(nodes[0], "user", "delete", "spare")
        self.assertEqual(self.log_in(nodes[2], "source", client_id="archive"), NOT_AUTHORIZED)
        owner = self.connect(nodes[2], "owner", client_id="archive", **DURABLE)
        self.expect_all(owner, 3)
        owner.disconnect()

        self.fill(nodes[1], "data", 2)
        self.ctl(nodes[0], "user", "set", "owner", "--client-id", "")
        stranger = self.connect(nodes[2], "source", client_id="archive")
        line = "client=archive old_user=owner new_user=source messages_lost=2"
        wait_for(lambda: any(line in node.log() for node in nodes), "the warning")
        self.ctl(nodes[0], "user", "set", "owner", "--client-id", "archive")
        stranger.expect_closed(NOT_AUTHORIZED)

    def check_deleted_user(self, nodes):
        self.add_user(nodes[0], "tom")
        phones = [f"phone-{number}" for number in range(20)]
        for phone in phones:
            self.leave_session(nodes[0], "tom", phone, "inbox")
        self.leave_session(nodes[0], "source", "kept", "inbox")
        self.fill(nodes[1], "inbox", 1)
        connected = self.connect(nodes[1], "tom", client_id=phones[0], **DURABLE)
        self.ctl(nodes[2], "user", "delete", "tom")
        connected.expect_closed(NOT_AUTHORIZED)
        self.add_user(nodes[1], "tom")
        for phone in phones:
            self.assertFalse(self.connect(nodes[0], "tom", client_id=phone, **DURABLE).connack.session_present, phone)
        self.expect_all(self.connect(nodes[0], "source", client_id="kept", **DURABLE), 1)
        self.assertFalse(any("old_user=tom" in node.log() for node in nodes))

    def prepare_protected_sessions(self, nodes):
        """Returns the connections of ephemeral sessions, whose identifiers spread over the shards."""
        for user in "source", "owner":
            self.add_user(nodes[0], user)
        self.leave_session(nodes[0], "owner", "away", "data")
        self.fill(nodes[0], "data", 3)
        return [self.connect(nodes[0], "owner", client_id=f"live-{number}") for number in range(12)]

    def check_protected_sessions(self, node, live):
        for client_id in "away", *(client.client_id for client in live):
            self.assertEqual(self.log_in(node, "source", client_id=client_id), NOT_AUTHORIZED, client_id)
        for client in live:
            self.assertEqual(client.ping(), [])
        self.expect_all(self.connect(node, "owner", client_id="away", **DURABLE), 3)
        self.assertEqual(self.log_in(node, "owner", client_id="live-0"), 0)
        self.ctl(node, "sessions", "delete", "away")
        self.assertEqual(self.log_in(node, "source", client_id="away"), 0)

    def connect_with_token(self, node, user):
        client = RawClient(node.port, client_id=user, username=user, password=make_token(user, f"{user}/#"), **DURABLE)
        self.addCleanup(client.close)
        return client

    def leave_token_members(self, node):
        for user in "eu", "us", "asia":
            client = self.connect_with_token(node, user)
            client.subscribe(GROUP, qos=1)
            client.disconnect()

    def check_token_members(self, node):
        self.fill(node, "us/jobs", 9)
        self.expect_all(self.connect_with_token(node, "us"), 9)

    def get_protected_settings(self):
        return {**CLOSED, "cluster.shards": 4, "auth.protect_sessions": True, "auth.jwt.key_file": self.write("key", SECRET)}


class OneNode(UsersCase, Checks):
    def test_sessions_and_groups_follow_their_users(self):
        nodes = [self.start(CLOSED)] * 3
        self.check_shared_groups(nodes)
        self.check_bound_identifier(nodes)
        self.check_deleted_user(nodes)

    def test_owners_and_token_rules_outlive_a_restart(self):
        node = self.start(self.get_protected_settings())
        self.prepare_protected_sessions([node])
        self.leave_token_members(node)
        node.stop()
        node.start_again().await_ready()
        self.check_protected_sessions(node, [])
        self.check_token_members(node)

    def test_an_idle_node_hands_the_messages_of_a_lost_member_on(self):
        node = self.start({"auth.allow_anonymous": True, "mqtt.sys_interval": "0s", "mqtt.progress_timeout": "0s"})
        source = self.connect(node, None, keepalive=0)
        for number in range(5):
            lost, heir = self.connect(node, None, keepalive=0), self.connect(node, None, keepalive=0, **DURABLE)
            lost.subscribe(f"$share/g/{number}", qos=1)
            source.publish_acked(str(number), b"job")
            lost.expect_publish("job")
            heir.subscribe(f"$share/g/{number}", qos=1)
            lost.reset()
            heir.expect_publish("job")

    def test_messages_that_are_handed_on_keep_their_age(self):
        node = self.start({"auth.allow_anonymous": True})
        source, heir = self.connect(node, None), self.connect(node, None)
        lost = self.connect(node, None, props={"receive_maximum": 2})
        lost.subscribe("$share/g/jobs", qos=1)
        for expiry_s in (1, 1000, 1, 1000):  # two in flight, two queued
            source.publish_acked("jobs", b"%d" % expiry_s, props={"message_expiry_interval": expiry_s})
        time.sleep(2.1)
        heir.subscribe("$share/g/jobs", qos=1)
        lost.reset()
        for _ in range(2):
            self.assertLess(heir.expect_publish("1000").properties["message_expiry_interval"], 1000)
        self.assertEqual(heir.ping(), [])

    def test_an_anonymous_session_is_not_protected_and_takes_no_other(self):
        node = self.start({"auth.allow_anonymous": True, "auth.protect_sessions": True})
        self.add_user(node, "owner")
        self.leave_session(node, None, "device", "data")
        self.leave_session(node, "owner", "device", "data")
        with RawClient(node.port, connect=False) as client:
            client.send(connect_packet("device"))
            self.assertEqual(client.expect(CONNACK).reason, NOT_AUTHORIZED)


class ThreeNodes(UsersCase, Checks):
    def test_sessions_and_groups_follow_their_users(self):
        with Cluster(3, {**CLOSED, "cluster.shards": 4}) as nodes:
            self.check_shared_groups(nodes)
            self.check_bound_identifier(nodes)
            self.check_deleted_user(nodes)

    def test_owners_and_token_rules_outlive_a_failover(self):
        with Cluster(3, self.get_protected_settings()) as nodes:
            live = self.prepare_protected_sessions(nodes)
            self.leave_token_members(nodes[1])
            wait_for(lambda: nodes[1].metric("ternmq_store_leader"), "the node to lead a shard")
            nodes[1].kill()
            self.check_protected_sessions(nodes[2], live)
            self.check_token_members(nodes[2])


if __name__ == "__main__":
    main()
