"""Scenarios of limits_test.py for the limits of one packet, connection or session. That file has their settings."""

import time

from harness import wait_for
from limit_case import DISCONNECTED, DROPPED, DURABLE, acknowledge_numbers, attempt, publish_numbers
from raw_client import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, connect_packet, publish_packet, unique

# A payload size, and how many such messages fit a queue of 10 messages and 64 KiB.
QUEUE_CAPACITIES = ((0, 10), (10_000, 6))


def subscribe(test, version=5, qos=1, **options):
    """Returns a new subscriber and its topic."""
    subscriber, topic = test.client(version, **options), unique()
    subscriber.subscribe(topic, qos=qos)
    return subscriber, topic


def resume(test, client, **options):
    again = test.client(client.version, client_id=client.client_id, **DURABLE, **options)
    test.assertTrue(again.connack.session_present)
    return again


def exceed_packet_size(test):
    for version in (4, 5):
        receiver, topic = subscribe(test, version)
        sender = test.client(version, **DURABLE)
        if version == 5:
            test.assertEqual(sender.connack.properties["maximum_packet_size"], 4096)
        largest = "x" * (4096 + 200 - len(publish_packet(topic, "x" * 200, version=version)))
        with test.counts(DISCONNECTED, 1):
            sender.publish(topic, largest + "x")
            sender.expect_closed(0x95 if version == 5 else None)
        resume(test, sender).publish(topic, largest)
        receiver.expect_publish(largest)


def exceed_payload_size(test):
    receiver, topic = subscribe(test)
    for version, reason in ((4, 0), (5, 0x83)):
        sender = test.client(version, **DURABLE)
        for qos in (1, 2):
            test.assertEqual(sender.publish_acked(topic, "x" * 11, qos, packet_id=1).reason, reason)
            sender.publish_acked(topic, "x" * 10, qos, packet_id=1)
            receiver.expect_publish("x" * 10)


def exceed_user_properties(test):
    receiver, topic = subscribe(test)
    sender = test.client()
    for qos in (1, 2):
        for count, reason in ((4, 0x97), (3, 0)):
            answer = sender.publish_acked(topic, qos=qos, packet_id=1, props={"user_property": [("a", "b")] * count})
            test.assertEqual(answer.reason, reason)
        test.assertEqual(len(receiver.expect(PUBLISH).properties["user_property"]), 3)


def exceed_topic_levels(test):
    deep = unique() + "/x" * 7
    receiver, sender = test.client(), test.client(**DURABLE)
    test.assertEqual(receiver.subscribe(deep + "/x", deep, qos=1).reasons, [0x8F, 1])
    test.assertEqual(test.client(4).subscribe(deep + "/x", deep, qos=1).reasons, [0x80, 1])
    sender.publish(deep + "/x", "deeper", 1)
    sender.expect_closed(0x90)
    resume(test, sender).publish_acked(deep, "deep")
    receiver.expect_publish("deep")


def fill_subscriptions(test):
    with test.counts("ternmq_subscriptions", 10):  # Those of the two durable sessions remain.
        for version, refusal in ((4, 0x80), (5, 0x97)):
            for options in ({}, DURABLE):
                client, topics = test.client(version, **options), [unique() for _ in range(6)]
                test.assertEqual([client.subscribe(topic, qos=1).reasons[0] for topic in topics], [1] * 5 + [refusal])
                test.assertEqual(client.subscribe(topics[4], qos=0).reasons, [0], "a replacement takes no room")
                client.unsubscribe(topics[0])
                test.assertEqual(client.subscribe(topics[5], qos=1).reasons, [1])
                client.publish(topics[5], "served")
                client.expect_publish("served")
                client.disconnect()
        test.await_metric("ternmq_sessions", 0, kind="ephemeral")


def fill_send_window(test):
    for version in (4, 5):
        for qos in (1, 2):
            topic = unique()
            receiver = test.client(version)
            receiver.subscribe(topic, qos=qos)
            publish_numbers(test.client(), topic, 10, qos=qos)
            sent = [receiver.expect_publish(str(number)) for number in range(4)]
            test.assertEqual(receiver.ping(), [])
            if qos == 1:
                receiver.ack(PUBACK, sent[1].packet_id)  # any one makes room for one
            else:
                receiver.ack(PUBREC, sent[0].packet_id)
                receiver.expect(PUBREL)
                test.assertEqual(receiver.ping(), [], "PUBREC alone makes no room")
                receiver.ack(PUBCOMP, sent[0].packet_id)
            receiver.expect_publish("4")
            test.assertEqual(receiver.ping(), [])


def exceed_receive_maximum(test):
    def begin(packet_ids):
        for packet_id in packet_ids:
            sender.publish("t", "x", 2, packet_id)
            test.assertLess(sender.expect(PUBREC, packet_id=packet_id).reason, 0x80)

    def complete(packet_ids):
        for packet_id in packet_ids:
            sender.ack(PUBREL, packet_id)
            sender.expect(PUBCOMP, packet_id=packet_id, reason=0)

    for options in ({}, DURABLE):
        sender = test.client(**options)
        test.assertEqual(sender.connack.properties["receive_maximum"], 5)
        begin(range(1, 6))
        complete([1])
        begin([6])
        with test.counts(DISCONNECTED, 1):
            sender.publish("t", "x", 2, 7)
            sender.expect_closed(0x93)
        sender = test.client(client_id=sender.client_id, **options)
        if options:
            complete(range(2, 7))
        begin(range(7, 12))


def fill_ephemeral_queue(test):
    subscriber, topic = subscribe(test, props={"receive_maximum": 1})
    publisher = test.client()
    for size, capacity in QUEUE_CAPACITIES * 2:
        with test.counts(DROPPED, 3, reason="queue_full"):
            publish_numbers(publisher, topic, 1 + capacity + 3, size)
        acknowledge_numbers(subscriber, 1 + capacity, size)
        test.assertEqual(subscriber.ping(), [])


def fill_durable_queue(test):
    subscriber, topic = subscribe(test, **DURABLE)
    publisher = test.client()
    for size, capacity in QUEUE_CAPACITIES * 2:
        subscriber.disconnect()
        with test.counts(DROPPED, 3, reason="queue_full"):
            publish_numbers(publisher, topic, capacity + 3, size)
        test.await_metric("ternmq_queued_messages", capacity)
        subscriber = resume(test, subscriber)
        acknowledge_numbers(subscriber, capacity, size)
        test.await_metric("ternmq_queued_messages", 0)


def congest_output(test):
    subscriber, topic = subscribe(test, qos=0, receive_buffer=65536)
    publisher = test.client()
    before = test.broker.metric(DROPPED, reason="slow_subscriber")

    def is_dropping():
        publish_numbers(publisher, topic, 20, 100_000)
        return test.broker.metric(DROPPED, reason="slow_subscriber") > before

    wait_for(is_dropping, "drops", 30)
    while subscriber.ping():  # PINGRESP passes the messages that wait for the output.
        pass
    publisher.publish(topic, "served")
    wait_for(lambda: subscriber.expect(PUBLISH).payload == b"served", "the next message")

    # QoS 1 waits, although this window is larger than the hard limit and the socket's buffers together.
    subscriber, topic = subscribe(test, 4, receive_buffer=65536, **DURABLE)
    publish_numbers(publisher, topic, 20, 400_000)
    acknowledge_numbers(subscriber, 20, 400_000)


def delay_connect(test):
    healthy = test.client()
    whole = connect_packet(unique(), 5)
    for sent in (b"", whole[:1], whole[:-1]):
        with test.counts(DISCONNECTED, 1):
            begin = time.monotonic()
            client = test.client(connect=False)
            client.send(sent)
            client.expect_closed(deadline_s=5)
            test.assertGreater(time.monotonic() - begin, 0.3, f"after {len(sent)} bytes")
    test.assertEqual(healthy.ping(), [], "the timeout ends with CONNECT")
    test.assertEqual(attempt(test.broker.port), 0)


def withhold_acknowledgements(test):
    stuck, topic = subscribe(test, **DURABLE)
    healthy, publisher = test.client(), test.client()
    healthy.subscribe(topic, qos=1)
    begin = time.monotonic()
    with test.counts(DISCONNECTED, 1):
        publish_numbers(publisher, topic, 1)
        acknowledge_numbers(healthy, 1)
        stuck.expect_closed(0x83)
    test.assertGreater(time.monotonic() - begin, 0.7)
    again = resume(test, stuck)
    acknowledge_numbers(again, 1)
    publish_numbers(publisher, topic, 1)
    for subscriber in (again, healthy):
        acknowledge_numbers(subscriber, 1)


def outstay_session_expiry(test):
    with test.counts("ternmq_sessions_expired_total", 1):
        subscriber, topic = subscribe(test, **DURABLE)
        subscriber.disconnect()
        test.client().publish_acked(topic, "lost")
    again = test.client(client_id=subscriber.client_id, **DURABLE)
    test.assertFalse(again.connack.session_present)
    again.subscribe(topic, qos=1)
    test.client().publish_acked(topic, "served")
    again.expect_publish("served")
    test.call("DELETE", f"/sessions/{again.client_id}")
