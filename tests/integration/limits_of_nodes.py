"""Scenarios of limits_test.py for rates, and for what all clients of a node share. That file has their settings."""

import time

from harness import wait_for
from limit_case import DROPPED, attempt, publish_numbers
from raw_client import unique

RATE_EXCEEDED, BUSY, QUOTA_EXCEEDED = 0x9F, 0x89, 0x97
RATE = 5
SOURCES = (f"127.0.0.{host}" for host in range(2, 255))


def fill_retained_store(test):
    def retain(topic, payload, **options):
        return sender.publish_acked(topic, payload, retain=True, **options).reason

    sender = test.client()
    for payload, capacity, free_room in (
            ("x", 5, lambda: retain("0", "")),
            ("x" * 20_000, 3, lambda: test.call("DELETE", "/retained/0")),
            ("x", 5, lambda: retain("0", "x", props={"message_expiry_interval": 1}))):
        topics = [str(number) for number in range(capacity + 1)]
        with test.counts(DROPPED, 1, reason="quota"):
            test.assertEqual([retain(topic, payload) for topic in topics], [0x10] * capacity + [QUOTA_EXCEEDED])
        test.await_metric("ternmq_retained_messages", capacity)
        test.broker.await_lines("the retained store is full; delete retained messages")
        test.assertLess(retain("1", payload), 0x80, "a replacement takes no room")
        free_room()
        wait_for(lambda: retain(topics[-1], payload) < 0x80, "room for another topic")
        reader = test.client()
        reader.subscribe("+")
        test.assertCountEqual([reader.expect_publish(payload).topic for _ in range(capacity)], topics[1:])
        reader.unsubscribe("+")
        for topic in topics:
            retain(topic, "")


def fill_listener(test):
    clients = [test.await_client() for _ in range(10)]
    for end in (clients[0].disconnect, clients[1].reset, lambda: test.call("DELETE", f"/clients/{clients[2].client_id}")):
        test.assertNotEqual(attempt(test.broker.port), 0)
        test.await_metric("ternmq_connections", 10)
        end()
        test.await_client()
    for client in clients[3:]:
        test.assertEqual(client.ping(), [])


def exceed_connect_rate(test, reason):
    begin = time.monotonic()
    answers = [attempt(test.broker.port) for _ in range(100)]
    test.assertLessEqual(answers.count(0), RATE + RATE * (time.monotonic() - begin) + 1)
    test.assertEqual(set(answers) - {0, None}, {RATE_EXCEEDED})
    test.assertGreater(test.broker.metric("ternmq_connections_turned_away_total", reason=reason), 0)
    test.broker.await_lines("connection refused")
    if reason == "address_rate":
        test.assertEqual([attempt(test.broker.port, source=source) for source in [next(SOURCES)] * RATE], [0] * RATE)
    test.await_client()


def exceed_node_rate(test):
    exceed_connect_rate(test, "node_rate")


def exceed_listener_rate(test):
    exceed_connect_rate(test, "listener_rate")


def exceed_address_rate(test):
    exceed_connect_rate(test, "address_rate")


def exceed_publish_rates(test):
    receiver, topic = test.client(), unique()
    receiver.subscribe(topic)
    payloads = [str(number).ljust(1000) for number in range(75)]
    for messages, size in ((50, 0), (0, 50_000)):
        test.reload({"limits.publish_rate": messages, "limits.publish_bytes_rate": size})
        sender, begin = test.client(), time.monotonic()
        for payload in payloads:
            sender.publish(topic, payload)
        for payload in payloads:
            receiver.expect_publish(payload)
        test.assertGreater(time.monotonic() - begin, 0.45, "50 at once, and 25 at 50 a second")
    test.assertGreater(test.broker.metric("ternmq_reading_paused_total", cause="rate"), 0)

    # A higher limit also ends a pause that has begun, here one of a minute.
    sender.publish_acked("large", "x" * 3_000_000)
    sender.publish(topic, "paused")
    test.client().publish(topic, "another client")
    receiver.expect_publish("another client")
    test.reload({"limits.publish_bytes_rate": "100MiB"})
    receiver.expect_publish("paused")


def flap(test):
    client_id, begin = unique(), time.monotonic()
    with test.counts("ternmq_clients_turned_away_total", 1, reason="flapping"):
        test.assertEqual([attempt(test.broker.port, client_id=client_id) for _ in range(4)], [0, 0, 0, RATE_EXCEEDED])
    test.assertEqual(attempt(test.broker.port), 0)
    test.await_client(client_id=client_id)  # Its attempts do not prolong the ban.
    test.assertGreater(time.monotonic() - begin, 0.9)


def exhaust_memory(test):
    """A subscriber that does not read holds the memory, and an operator disconnects it."""
    def is_publisher_paused():
        before = test.broker.metric("ternmq_reading_paused_total", cause="overload")
        publisher.publish_acked("other")
        return test.broker.metric("ternmq_reading_paused_total", cause="overload") > before

    stalled, publisher = test.client(receive_buffer=65536), test.client()
    stalled.subscribe("t", qos=1)
    publish_numbers(publisher, "t", 120, 1_000_000)
    test.reload({"node.memory": test.broker.anonymous_bytes()})
    wait_for(lambda: attempt(test.broker.port) == BUSY, "new clients to be rejected")
    wait_for(is_publisher_paused, "backpressure")
    test.call("DELETE", f"/clients/{stalled.client_id}")
    test.await_client()
    wait_for(lambda: not is_publisher_paused(), "the end of backpressure", 30)
    test.reload({"node.memory": 0})
