"""paho-mqtt for Python against the broker, MQTT 3.1, 3.1.1 and 5.0."""

import os
import queue
import sys
import threading
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))

from harness import BrokerTest, SLOWNESS, main, wait_for  # noqa: E402
from raw_client import unique  # noqa: E402
from support.certificates import secure_listener  # noqa: E402
from support.seed import RANDOM  # noqa: E402

try:
    import paho.mqtt.client as mqtt
    from paho.mqtt.packettypes import PacketTypes
    from paho.mqtt.properties import Properties
    from paho.mqtt.subscribeoptions import SubscribeOptions
except ImportError:
    mqtt = None

VERSIONS = (3, 4, 5)


class Paho:
    """A paho client with its own network thread; what happens to it lands in queues."""

    def __init__(self, port, version, client_id=None, clean=True, expiry=None, will=None, connect=True, manual_ack=False,
                 transport="tcp", authority=None):
        self.version, self.port = version, port
        self.client_id = client_id or unique("paho")[:23]
        options = {} if version == 5 else {"clean_session": clean}
        self.client = mqtt.Client(client_id=self.client_id, protocol=version, transport=transport, **options)
        if transport == "websockets":
            self.client.ws_set_options(path="/mqtt")
        if authority:
            self.client.tls_set(ca_certs=authority)
        self.client.reconnect_delay_set(0.05, 0.2)
        self.messages, self.acknowledged, self.granted = queue.Queue(), set(), {}
        self.connects, self.disconnects = [], []
        self.client.on_message = lambda client, userdata, message: self.messages.put(message)
        self.client.on_publish = lambda client, userdata, mid: self.acknowledged.add(mid)
        if version == 5:
            self.client.on_connect = lambda c, u, flags, reason, props: self.connects.append((flags, reason, props))
            self.client.on_subscribe = lambda c, u, mid, reasons, props: self.granted.update({mid: [r.value for r in reasons]})
            self.client.on_disconnect = lambda c, u, reason, props=None: self.disconnects.append(reason)
        else:
            self.client.on_connect = lambda c, u, flags, code: self.connects.append((flags, code, None))
            self.client.on_subscribe = lambda c, u, mid, granted: self.granted.update({mid: list(granted)})
            self.client.on_disconnect = lambda c, u, code: self.disconnects.append(code)
        if will:
            self.client.will_set(*will)
        self.connect_options = {}
        if version == 5:
            self.connect_options["clean_start"] = clean
            if expiry is not None:
                self.connect_options["properties"] = properties("CONNECT", SessionExpiryInterval=expiry)
        if connect:
            self.connect()

    def connect(self):
        before = len(self.connects)
        self.client.connect("127.0.0.1", self.port, 30, **self.connect_options)
        self.client.loop_start()
        wait_for(lambda: len(self.connects) > before, f"{self.client_id} to get its CONNACK")
        flags, code, _ = self.connects[-1]
        if code != 0:
            raise AssertionError(f"CONNACK {code}")
        return bool(flags["session present"])

    def subscribe(self, *arguments, **options):
        code, mid = self.client.subscribe(*arguments, **options)
        if code:
            raise AssertionError(f"subscribe answered {code}")
        return wait_for(lambda: self.granted.get(mid), f"{self.client_id} to get its SUBACK")

    def publish(self, topic, payload, qos=0, retain=False, **props):
        """Publishes and waits until it is acknowledged."""
        options = {"properties": properties("PUBLISH", **props)} if props else {}
        info = self.client.publish(topic, payload, qos, retain, **options)
        wait_for(info.is_published, f"the acknowledgement of {topic}")

    def next(self):
        return self.messages.get(timeout=10 * SLOWNESS)

    def bodies(self, count):
        return [self.next().payload.decode() for _ in range(count)]

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()

    def drop(self):
        """The socket breaks without a DISCONNECT; paho's thread is stopped."""
        self.client._thread_terminate = True
        sock = self.client.socket()
        if sock is not None:
            sock.shutdown(2)
        self.client.loop_stop()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def properties(kind, **values):
    props = Properties(getattr(PacketTypes, kind))
    for name, value in values.items():
        for one in value if name == "UserProperty" and isinstance(value, list) else [value]:
            setattr(props, name, one)
    return props


@unittest.skipIf(mqtt is None, "python3-paho-mqtt is not installed")
class PahoPython(BrokerTest):
    def test_publish_and_subscribe_every_version_and_qos(self):
        for version in VERSIONS:
            with self.subTest(version=version), Paho(self.port, version) as receiver, Paho(self.port, version) as sender:
                topic = unique("p/pair")
                self.assertEqual(receiver.subscribe(topic, 2), [2])
                for qos in (0, 1, 2):
                    sender.publish(topic, f"to {qos}", qos)
                    got = receiver.next()
                    self.assertEqual((got.topic, got.payload, got.qos, bool(got.retain)), (topic, f"to {qos}".encode(), qos, False))

    def test_thousand_messages_of_each_qos_in_order(self):
        for version in (4, 5):
            for qos in (0, 1, 2):
                with self.subTest(version=version, qos=qos), Paho(self.port, version) as receiver, \
                        Paho(self.port, version) as sender:
                    topic = unique("p/many")
                    receiver.subscribe(topic, qos)
                    infos = [sender.client.publish(topic, str(number), qos) for number in range(1000)]
                    self.assertEqual(receiver.bodies(1000), [str(number) for number in range(1000)])
                    wait_for(lambda: all(info.is_published() for info in infos), "all acknowledgements")

    def test_retained(self):
        for version in VERSIONS:
            with self.subTest(version=version), Paho(self.port, version) as sender, Paho(self.port, version) as receiver:
                topic = unique("p/retained")
                sender.publish(topic, "kept", 1, True)
                receiver.subscribe(topic, 1)
                got = receiver.next()
                self.assertEqual((got.payload, bool(got.retain)), (b"kept", True))
                sender.publish(topic, "", 1, True)
                self.assertEqual(receiver.next().payload, b"")

    def test_will_after_a_broken_connection(self):
        for version in VERSIONS:
            with self.subTest(version=version), Paho(self.port, version) as observer:
                topic = unique("p/will")
                observer.subscribe(topic, 1)
                Paho(self.port, version, will=(topic, "gone", 1, False)).drop()
                self.assertEqual(observer.next().payload, b"gone")

    def test_persistent_session_keeps_subscription_and_offline_messages(self):
        for version in VERSIONS:
            for qos in (1, 2):
                with self.subTest(version=version, qos=qos), Paho(self.port, version) as sender:
                    topic, client_id = unique("p/offline"), unique("pp")[:23]
                    keep = {"client_id": client_id, "clean": False, "expiry": 60 if version == 5 else None}
                    first = Paho(self.port, version, **keep)
                    first.subscribe(topic, qos)
                    first.close()
                    for number in range(50):
                        sender.publish(topic, str(number), qos)
                    second = Paho(self.port, version, connect=False, **keep)
                    self.assertIs(second.connect() or version == 3, True)
                    self.assertEqual(second.bodies(50), [str(number) for number in range(50)])
                    sender.publish(topic, "live", qos)
                    self.assertEqual(second.next().payload, b"live")
                    second.close()

    def test_takeover_by_the_same_client_id(self):
        client_id, topic = unique("p-take"), unique("p/take")
        with Paho(self.port, 5) as sender:
            old = Paho(self.port, 5, client_id=client_id)
            old.client.reconnect_delay_set(30, 30)
            with Paho(self.port, 5, client_id=client_id) as new:
                wait_for(lambda: old.disconnects, "the old one to be told")
                old.client.loop_stop()
                new.subscribe(topic, 1)
                sender.publish(topic, "for the new one", 1)
                self.assertEqual(new.next().payload, b"for the new one")

    def test_reconnect_after_a_broken_connection_resumes(self):
        for version in (4, 5):
            with self.subTest(version=version), Paho(self.port, version) as sender:
                topic = unique("p/again")
                client = Paho(self.port, version, clean=False, expiry=60 if version == 5 else None)
                client.subscribe(topic, 1)
                client.client.socket().shutdown(2)  # paho notices and connects again by itself
                wait_for(lambda: len(client.connects) == 2, "paho to connect again")
                self.assertTrue(client.connects[1][0]["session present"] if version == 4 else True)
                sender.publish(topic, "after", 1)
                self.assertEqual(client.next().payload, b"after")
                client.close()

    def test_shared_subscription(self):
        for version in (4, 5):
            with self.subTest(version=version), Paho(self.port, version) as one, Paho(self.port, version) as two, \
                    Paho(self.port, version) as sender:
                topic, group = unique("p/shared"), unique("group")
                for member in (one, two):
                    member.subscribe(f"$share/{group}/{topic}", 1)
                for number in range(60):
                    sender.publish(topic, str(number), 1)
                wait_for(lambda: one.messages.qsize() + two.messages.qsize() == 60, "60 messages at two members")
                counts = [one.messages.qsize(), two.messages.qsize()]
                self.assertEqual(sorted(map(int, one.bodies(counts[0]) + two.bodies(counts[1]))), list(range(60)))
                self.assertGreaterEqual(min(counts), 15)

    def test_properties_of_5_arrive(self):
        with Paho(self.port, 5) as receiver, Paho(self.port, 5) as sender:
            topic = unique("p/properties")
            receiver.subscribe(topic, 1)
            pairs = [("colour", "red"), ("colour", "blue"), ("größe", "12 µm")]
            sender.publish(topic, "body", 1, ContentType="text/plain", CorrelationData=b"\0\xff", ResponseTopic="a/b",
                           PayloadFormatIndicator=1, UserProperty=pairs, MessageExpiryInterval=100)
            props = receiver.next().properties
            self.assertEqual(props.ContentType, "text/plain")
            self.assertEqual(props.CorrelationData, b"\0\xff")
            self.assertEqual(props.ResponseTopic, "a/b")
            self.assertEqual(props.PayloadFormatIndicator, 1)
            self.assertEqual(props.UserProperty, pairs)
            self.assertIn(props.MessageExpiryInterval, (98, 99, 100))

    def test_request_and_response_of_5(self):
        with Paho(self.port, 5) as responder, Paho(self.port, 5) as requester:
            question, answer = unique("p/question"), unique("p/answer")
            responder.subscribe(question, 1)
            requester.subscribe(answer, 1)

            def respond():
                for _ in range(10):
                    asked = responder.next()
                    responder.publish(asked.properties.ResponseTopic, b"re: " + asked.payload, 1,
                                      CorrelationData=asked.properties.CorrelationData)

            thread = threading.Thread(target=respond)
            thread.start()
            for number in range(10):
                requester.publish(question, str(number), 1, ResponseTopic=answer, CorrelationData=bytes([number]))
            got = {bytes(m.properties.CorrelationData): m.payload for m in (requester.next() for _ in range(10))}
            thread.join()
            self.assertEqual(got, {bytes([number]): f"re: {number}".encode() for number in range(10)})

    def test_topic_alias_of_5(self):
        with Paho(self.port, 5) as receiver, Paho(self.port, 5) as sender:
            topic = unique("p/alias")
            receiver.subscribe(topic, 1)
            self.assertGreaterEqual(sender.connects[0][2].TopicAliasMaximum, 1)
            sender.publish(topic, "first", 1, TopicAlias=1)
            sender.publish("", "second", 1, TopicAlias=1)
            self.assertEqual([(m.topic, m.payload) for m in (receiver.next(), receiver.next())],
                             [(topic, b"first"), (topic, b"second")])

    def test_subscription_options_and_identifier_of_5(self):
        with Paho(self.port, 5) as both, Paho(self.port, 5) as other:
            topic = unique("p/options")
            other.publish(topic, "old", 1, True)
            options = SubscribeOptions(qos=1, noLocal=True, retainAsPublished=True, retainHandling=2)
            code, mid = both.client.subscribe(topic, options=options, properties=properties("SUBSCRIBE", SubscriptionIdentifier=77))
            wait_for(lambda: mid in both.granted, "the SUBACK")
            both.publish(topic, "own", 1)
            other.publish(topic, "new", 1, True)
            got = both.next()
            self.assertEqual((got.payload, bool(got.retain)), (b"new", True))
            self.assertEqual(got.properties.SubscriptionIdentifier, [77])
            self.assertTrue(both.messages.empty())

    def test_keep_alive_holds_an_idle_connection(self):
        client = Paho(self.port, 4, connect=False)
        client.client.connect("127.0.0.1", self.port, 1)
        client.client.loop_start()
        wait_for(lambda: client.connects, "the CONNACK")
        time.sleep(2.5)  # two keep alive times and a half: the time is the subject
        self.assertEqual(client.disconnects, [])
        client.close()


@unittest.skipIf(mqtt is None, "python3-paho-mqtt is not installed")
class PahoOverWebSocket(BrokerTest):
    """What the way below MQTT may break: sizes, many messages at once, both directions."""
    listener = {"type": "ws"}
    way = {"transport": "websockets"}

    def pair(self, version):
        return Paho(self.port, version, **self.way), Paho(self.port, version, **self.way)

    def test_publish_and_subscribe_every_version_and_qos(self):
        for version in VERSIONS:
            receiver, sender = self.pair(version)
            with self.subTest(version=version), receiver, sender:
                topic = unique("p/ws")
                self.assertEqual(receiver.subscribe(topic, 2), [2])
                for qos in (0, 1, 2):
                    for payload in (b"", b"x", RANDOM.randbytes(125), RANDOM.randbytes(126), RANDOM.randbytes(66_000), RANDOM.randbytes(400_000)):
                        sender.publish(topic, payload, qos)
                        got = receiver.next()
                        self.assertEqual((got.payload, got.qos), (payload, qos))

    def test_thousand_messages_at_once(self):
        receiver, sender = self.pair(5)
        with receiver, sender:
            topic = unique("p/ws")
            receiver.subscribe(topic, 1)
            infos = [sender.client.publish(topic, str(number), 1) for number in range(1000)]
            self.assertEqual(receiver.bodies(1000), [str(number) for number in range(1000)])
            wait_for(lambda: all(info.is_published() for info in infos), "all acknowledgements")


class PahoOverSecureWebSocket(PahoOverWebSocket):
    @classmethod
    def setUpClass(cls):
        cls.listener, authority = secure_listener(cls)
        cls.way = {"transport": "websockets", "authority": authority}
        super().setUpClass()


class PahoOverTls(PahoOverWebSocket):
    @classmethod
    def setUpClass(cls):
        cls.listener, authority = secure_listener(cls, "mqtts")
        cls.way = {"authority": authority}
        super().setUpClass()


if __name__ == "__main__":
    main()
