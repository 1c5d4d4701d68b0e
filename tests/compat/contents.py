"""The MQTT state that every fixture holds: how a release writes it, and how a later version is checked against it.

It is written in two stages. Stage "tables" is followed by a checkpoint; stage "journal" is not, and also changes and
deletes state of the first stage. Everything that expires lasts 100 years, so the date of the test does not matter.

Fixtures are never rewritten, so the checks here must stay true for all of them. To cover more in a later release,
record the addition in the manifest that write_stage() returns, and check it where the manifest has it.
"""

import itertools
import json

from raw_client import CONNACK, PUBACK, PUBCOMP, PUBREC, PUBREL, RawClient, connect_packet
from support.admin_port import ask
from support.broker_process import wait_for

STAGES = ("tables", "journal")
CENTURY_S = 100 * 365 * 86400
DURABLE = {"session_expiry_interval": CENTURY_S}
SETTINGS = {"mqtt.max_session_expiry": "4294967295s", "storage.segment_bytes": "16MiB"}
WRITER_SETTINGS = {"mqtt.queue_qos0": True, "presence.clients": ["present-*"]}
DEADLINE_S = 60

# Enough sessions and topics to reach the shards of every store leader.
COPIES = 8
UNRELEASED_ID = 77
BRIDGE_QUEUE = 3
# Retained messages that have a check of their own.
OWN_TOPICS = ("$SYS/broker/connection/", "$events/clients/present-", "bodies/")
# The period is a prime, so that swapped chunks show.
SHARED_BODY = bytes(range(251)) * 100
CHUNKED_BODY = bytes(range(251)) * 9000
# How much of it is written. 2 MiB of chunks start a checkpoint, so the journal stage has room for only one copy.
CHUNKED_BYTES = 1_200_000


def make_payload(topic):
    return topic.encode() + b"\x00\xff"


def make_properties(topic):
    return {"content_type": "application/x-fixture", "response_topic": f"reply/{topic}", "correlation_data": b"\x00\x01\xfe",
            "user_property": [("key", topic), ("key", "zwölf")], "message_expiry_interval": CENTURY_S}


def make_subscription(number):
    """Returns the options of session `number` as the admin API shows them."""
    return {"filter": "data/#", "qos": 2 - number % 2, "no_local": bool(number & 2), "retain_as_published": bool(number & 4),
            "subscription_identifier": 1000 + number}


def list_queued(stage):
    """Returns (topic, QoS) of what a stage publishes to data/#."""
    return [(f"data/{stage}/a", 1), (f"data/{stage}/b", 2), (f"data/{stage}/c", 1), (f"data/{stage}/unreleased", 2)]


def make_bridge(stage, port):
    """A bridge to a port on which nobody listens."""
    return {"name": stage, "addresses": [f"mqtt://127.0.0.1:{port}"], "queue": {"messages": BRIDGE_QUEUE, "keep_qos0": True},
            "topics": [{"filter": f"bridged/{stage}"}]}


def get_bridge_path(stage):
    return f"/sessions/%24bridge%2F{stage}"


def await_leaders(nodes, count):
    def is_spread():
        led = [node.metric("ternmq_store_leader") for node in nodes]
        return sum(led) == count and sum(sets > 0 for sets in led) == min(count, len(nodes))

    wait_for(is_spread, f"{count} store leaders", DEADLINE_S)


class Contents:
    """Spreads its connections over `nodes`, a list of BrokerProcess."""

    def __init__(self, nodes):
        self._nodes = itertools.cycle(nodes)

    def connect(self, client_id, **options):
        return RawClient(next(self._nodes).port, client_id=client_id, deadline_s=DEADLINE_S, **options)

    def get(self, path):
        status, body, _ = ask(next(self._nodes), "GET", path)
        if status != 200:
            raise AssertionError(f"GET {path} answered {status}: {body}")
        return body

    @staticmethod
    def publish(client, topic, qos, **options):
        answer = client.publish_acked(topic, make_payload(topic), qos, props=make_properties(topic), **options)
        if answer.reason >= 0x80:
            raise AssertionError(f"the publish to {topic} was refused: {answer}")


class Writer(Contents):
    def post(self, path, body):
        status, answer, _ = ask(next(self._nodes), "POST", path, body)
        if status != 200:
            raise AssertionError(f"POST {path} answered {status}: {answer}")

    def write_stage(self, stage):
        """Returns the manifest of the stage: the values that the broker chose."""
        self._write_sessions(stage)
        publisher = self.connect("publisher")
        *complete, (unreleased, _) = list_queued(stage)
        for topic, qos in complete:
            self.publish(publisher, topic, qos)
        self.publish(publisher, f"jobs/{stage}", 1)
        for number in range(COPIES):
            self.publish(publisher, f"retained/{stage}/{number}", number % 2 + 1, retain=True)

        sender = self.connect(f"{stage}-sender", props=DURABLE)
        sender.publish(unreleased, make_payload(unreleased), 2, UNRELEASED_ID, props=make_properties(unreleased))
        sender.expect(PUBREC, packet_id=UNRELEASED_ID)
        sender.cut()

        topic = f"will/{stage}"
        self.connect(f"{stage}-will", props=DURABLE, will={
            "topic": topic, "payload": make_payload(topic), "qos": 1, "retain": True,
            "props": {**make_properties(topic), "will_delay_interval": CENTURY_S}}).cut()

        if stage == "tables":
            self.connect("deleted", props=DURABLE).disconnect()
            self.publish(publisher, "retained/deleted", 1, retain=True)
        else:
            self.connect("deleted").disconnect()
            publisher.publish_acked("retained/deleted", b"", retain=True)
        packet_ids = self._write_in_flight(stage, publisher)
        wait_for(lambda: ask(next(self._nodes), "GET", get_bridge_path(stage))[1].get("subscriptions"), "the bridge", DEADLINE_S)
        self.publish(publisher, f"bridged/{stage}", 1)
        self._write_queued_qos0(stage, publisher)
        self._write_bodies(stage, publisher)
        publisher.disconnect()
        self._write_accounts(stage)
        # It stays connected until its node is killed, if the caller keeps this object.
        self.present = self.connect(f"present-{stage}")
        return {"in_flight_packet_ids": packet_ids, "bridge": True, "format_8": True, "format_9": True,
                "chunked_bytes": CHUNKED_BYTES, "chunked_is_queued": stage == "tables"}

    def _write_bodies(self, stage, publisher):
        """One body for all sessions, and one of several chunks that is retained and, in the tables, queued."""
        for number in range(COPIES):
            with self.connect(f"{stage}-bodies-{number}", props=DURABLE) as client:
                client.subscribe("bodies/tables/#" if (stage, number) == ("tables", 0) else f"bodies/{stage}/shared", qos=1)
                client.disconnect()
        publisher.publish_acked(f"bodies/{stage}/shared", SHARED_BODY, 1)
        publisher.publish_acked(f"bodies/{stage}/chunked", CHUNKED_BODY[:CHUNKED_BYTES], 1, retain=True)

    def _write_queued_qos0(self, stage, publisher):
        client = self.connect(f"{stage}-qos0", props=DURABLE)
        topic = f"qos0/{stage}"
        client.subscribe(topic)
        client.disconnect()
        self.publish(publisher, topic, 1)

    def _write_accounts(self, stage):
        self.post("/roles", {"name": stage, "add_rules": [{"access": "write", "filter": "users/%u/#"}]})
        self.post("/users", {"name": stage, "password": f"{stage}-secret", "add_roles": [stage],
                             "add_rules": [{"access": "deny", "filter": f"users/{stage}/denied"}]})
        self.post("/bans", {"kind": "client", "value": f"{stage}-banned"})

    def _write_sessions(self, stage):
        for number in range(COPIES):
            wanted = make_subscription(number)
            client = self.connect(f"{stage}-{number}", props=DURABLE)
            retain_handling = number % 3
            client.subscribe(wanted["filter"], qos=wanted["qos"],
                             props={"subscription_identifier": wanted["subscription_identifier"]},
                             options=wanted["no_local"] << 2 | wanted["retain_as_published"] << 3 | retain_handling << 4)
            client.disconnect()
        client = self.connect(f"{stage}-v311", version=4, clean=False)
        client.subscribe("data/#", qos=1)
        client.disconnect()
        client = self.connect(f"{stage}-worker", props=DURABLE)
        client.subscribe(f"$share/workers/jobs/{stage}", qos=1)
        client.disconnect()

    def _write_in_flight(self, stage, publisher):
        """Leaves three deliveries unfinished: waiting for PUBCOMP, for PUBACK and for PUBREC."""
        client = self.connect(f"{stage}-receiver", props=DURABLE)
        client.subscribe(f"flight/{stage}/#", qos=2)
        packet_ids = []
        for number, qos in enumerate((2, 1, 2)):
            self.publish(publisher, f"flight/{stage}/{number}", qos)
            packet_ids.append(client.expect_publish(topic=f"flight/{stage}/{number}").packet_id)
        client.ack(PUBREC, packet_ids[0])
        client.expect(PUBREL, packet_id=packet_ids[0])
        client.cut()
        return packet_ids


class Checker(Contents):
    """Checks that all state is there, exactly once, and that it still works. Consumes it."""

    def __init__(self, test, nodes):
        super().__init__(nodes)
        self._test = test

    def check_all(self, manifest, restored=False, other_sessions=(), other_topics=()):
        bridges = [stage for stage in STAGES if manifest[stage].get("bridge")]
        format_8 = all(manifest[stage].get("format_8") for stage in STAGES)
        if format_8 and not restored:
            self._check_presence()
        format_9 = all(manifest[stage].get("format_9") for stage in STAGES)
        self._check_lists(bridges, format_8, format_9, other_sessions)
        for stage in STAGES if format_9 else ():
            self._check_bodies(stage, CHUNKED_BODY[:manifest[stage].get("chunked_bytes")],
                               manifest[stage].get("chunked_is_queued", True))
        for stage in STAGES if format_8 else ():
            self._check_accounts(stage)
            with self._resume(f"{stage}-qos0") as client:
                self._check_message(client.expect_publish(qos=0), f"qos0/{stage}")
        for stage in bridges:
            self._check_bridge(stage, restored)
        self._check_retained(other_topics)
        for stage in STAGES:
            self._check_unreleased(stage)
            self._check_in_flight(stage, manifest[stage]["in_flight_packet_ids"], restored)
            self._check_will(stage, restored)
        # The last message of each queue shows that its subscription works, and that nothing came twice before it.
        with self.connect("publisher") as publisher:
            for topic in ("data/new", *(f"jobs/{stage}" for stage in STAGES)):
                self.publish(publisher, topic, 1)
        for index, stage in enumerate(STAGES):
            self._check_queues(stage, [message for later in STAGES[index:] for message in list_queued(later)])

    def _resume(self, client_id, **options):
        client = self.connect(client_id, clean=False, props=DURABLE, **options)
        self._test.assertTrue(client.connack.session_present, f"the session of {client_id} is lost")
        return client

    def _check_message(self, packet, topic, subscription_id=None):
        self._test.assertEqual((packet.topic, packet.payload), (topic, make_payload(topic)))
        wanted = make_properties(topic) | ({"subscription_identifier": [subscription_id]} if subscription_id else {})
        self._test.assertAlmostEqual(packet.properties.pop("message_expiry_interval"), wanted.pop("message_expiry_interval"),
                                     delta=CENTURY_S // 2)
        self._test.assertEqual(packet.properties, wanted)

    def _check_presence(self):
        """The client was connected when its node was killed. The event of the first stage may have expired."""
        with self.connect("presence-watcher") as watcher:
            watcher.subscribe("$events/clients/present-journal")
            while (event := json.loads(watcher.expect_publish().payload))["event"] == "connected":
                pass
        self._test.assertEqual((event["client_id"], event["reason"]), ("present-journal", "node_lost"))

    def _check_accounts(self, stage):
        with self.connect(f"{stage}-user", username=stage, password=f"{stage}-secret") as client:
            topics = (f"users/{stage}/allowed", f"users/{stage}/denied", "other")
            self._test.assertEqual([client.publish_acked(topic).reason for topic in topics], [0x10, 0x87, 0x87])
        for packet, reason in ((connect_packet("intruder", username=stage, password="wrong"), 0x86),
                               (connect_packet(f"{stage}-banned"), 0x8A)):
            with self.connect("unused", connect=False) as client:
                client.send(packet)
                client.expect(CONNACK, reason=reason)

    def _check_bodies(self, stage, chunked, is_queued):
        for number in range(COPIES):
            with self._resume(f"{stage}-bodies-{number}") as client:
                client.expect_publish(SHARED_BODY, topic=f"bodies/{stage}/shared", qos=1)
                if number == 0 and is_queued:
                    client.expect_publish(chunked, topic=f"bodies/{stage}/chunked", qos=1)
        with self.connect("reader") as client:
            client.subscribe(f"bodies/{stage}/#", qos=1)
            client.expect_publish(chunked, topic=f"bodies/{stage}/chunked", retain=True)

    def _check_lists(self, bridges, format_8, format_9, other_sessions):
        names = [*range(COPIES), "v311", "worker", "sender", "receiver", "will", *(["qos0"] if format_8 else []),
                 *(f"bodies-{number}" for number in range(COPIES) if format_9)]
        self._test.assertCountEqual([session["client_id"] for session in self.get("/sessions")["sessions"]],
                                    [f"{stage}-{name}" for stage in STAGES for name in names] +
                                    [f"$bridge/{stage}" for stage in bridges] + list(other_sessions))
        for stage, number in itertools.product(STAGES, range(COPIES)):
            self._test.assertEqual(self.get(f"/sessions/{stage}-{number}")["session_expiry_s"], CENTURY_S)
            found = self.get(f"/export/sessions/{stage}-{number}")["session"]["subscriptions"]
            wanted = make_subscription(number)
            self._test.assertEqual([{key: each[key] for key in wanted} for each in found], [wanted])

    def _check_bridge(self, stage, restored):
        """No node has the bridge in its file, so only the stored session knows its limit and keep_qos0."""
        self._test.assertEqual(self.get(get_bridge_path(stage))["queued"], 1)
        if restored:  # a backup leaves the limits to the bridge's definition
            return
        with self.connect("publisher") as publisher:
            for _ in range(BRIDGE_QUEUE):
                self.publish(publisher, f"bridged/{stage}", 1)
        session = self.get(get_bridge_path(stage))
        self._test.assertEqual((session["queued"], int(session["dropped"])), (BRIDGE_QUEUE, 1))

    def _check_retained(self, other_topics):
        wanted = {f"retained/{stage}/{number}": number % 2 + 1 for stage in STAGES for number in range(COPIES)}
        # No will is among them: each is still waiting for its delay.
        topics = [message["topic"] for message in self.get("/retained")["topics"]]
        self._test.assertCountEqual([topic for topic in topics if not topic.startswith(OWN_TOPICS)], [*wanted, *other_topics])
        with self.connect("reader") as client:
            client.subscribe("retained/#", qos=2)
            while wanted:
                packet = client.expect_publish(retain=True)
                self._test.assertEqual(packet.qos, wanted.pop(packet.topic))
                self._check_message(packet, packet.topic)

    def _check_unreleased(self, stage):
        topic, _ = list_queued(stage)[-1]
        with self._resume(f"{stage}-sender") as client:
            self.publish(client, topic, 2, packet_id=UNRELEASED_ID, dup=True)

    def _check_in_flight(self, stage, packet_ids, restored):
        with self._resume(f"{stage}-receiver") as client:
            client.expect(PUBREL, packet_id=packet_ids[0])
            # A backup has the packet identifiers of QoS 2 only; a QoS 1 message gets a new one.
            repeat = {} if restored else {"packet_id": packet_ids[1], "dup": True}
            unacknowledged = client.expect_publish(qos=1, **repeat)
            self._check_message(unacknowledged, f"flight/{stage}/1")
            self._check_message(client.expect_publish(qos=2, packet_id=packet_ids[2], dup=True), f"flight/{stage}/2")
            client.ack(PUBCOMP, packet_ids[0])
            client.ack(PUBACK, unacknowledged.packet_id)
            client.ack(PUBREC, packet_ids[2])
            client.expect(PUBREL, packet_id=packet_ids[2])

    def _check_will(self, stage, restored):
        # A backup records the delay that remained when it was taken.
        elapsed_s = CENTURY_S - self.get(f"/sessions/{stage}-will")["will_delay_s"]
        self._test.assertIn(elapsed_s, range(DEADLINE_S) if restored else [0])
        with self.connect(f"{stage}-watcher") as watcher:
            watcher.subscribe(f"will/{stage}", qos=2, options=1 << 3)
            # A clean start ends the session, and with it the delay.
            self.connect(f"{stage}-will").disconnect()
            self._check_message(watcher.expect_publish(qos=1, retain=True), f"will/{stage}")

    def _check_queues(self, stage, queued):
        queued = [*queued, ("data/new", 1)]
        for number in range(COPIES):
            subscription = make_subscription(number)
            with self._resume(f"{stage}-{number}") as client:
                for topic, qos in queued:
                    packet = client.expect_publish(qos=min(qos, subscription["qos"]))
                    self._check_message(packet, topic, subscription["subscription_identifier"])
        with self._resume(f"{stage}-v311", version=4) as client:
            for topic, _ in queued:
                client.expect_publish(make_payload(topic), topic=topic, qos=1)
        with self._resume(f"{stage}-worker") as client:
            for _ in ("stored", "new"):
                self._check_message(client.expect_publish(qos=1), f"jobs/{stage}")
