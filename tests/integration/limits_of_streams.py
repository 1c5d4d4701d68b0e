"""Scenarios of limits_test.py for streams, work queues and sinks."""

import json

from harness import wait_for
from limit_case import DURABLE, acknowledge_numbers
from raw_client import PUBACK, unique
from support.admin_port import ask
from support.http_service import HttpService, accept

QUOTA_EXCEEDED = 0x97
SMALL = {"partitions": 1, "max_bytes": "16KiB", "full": "refuse"}
SIZE = 2000


def publish_until_full(test, topic):
    """Waits until the stream accepts a message, and fills it. Returns how many it accepted."""
    def publish(number):
        return publisher.publish_acked(topic, str(number).ljust(SIZE)).reason

    publisher = test.client()
    wait_for(lambda: publish(0) < 0x80, "the stream to have room")
    for count in range(1, 1000):
        if publish(count) == QUOTA_EXCEEDED:
            return count
    test.fail("the stream never refused a message")


def fill_stream(test):
    test.call("POST", "/streams", {"name": "log", "filters": ["log"], **SMALL})
    publish_until_full(test, "log")
    test.call("POST", "/streams/log/purge", {})
    count = publish_until_full(test, "log")
    test.call("POST", "/streams/log", {"max_bytes": f"{(count + 10) * 4}KiB"})
    publish_until_full(test, "log")
    test.call("POST", "/streams/log", {"max_age": "1s"})
    publisher = test.client()
    wait_for(lambda: publisher.publish_acked("log").reason < 0x80, "old messages to make room")
    test.call("DELETE", "/streams/log")

    test.call("POST", "/queues", {"name": "jobs", "filter": "jobs", **SMALL})
    publish_until_full(test, "jobs")
    test.call("POST", "/queues/jobs/purge", {})
    count = publish_until_full(test, "jobs")
    worker = test.client()
    worker.subscribe("$queue/jobs", qos=1)
    acknowledge_numbers(worker, count, SIZE)
    publish_until_full(test, "jobs")
    test.call("DELETE", "/queues/jobs")
    test.assertLess(publisher.publish_acked("jobs").reason, 0x80)


def fill_stream_subscriptions(test):
    test.call("POST", "/streams", {"name": "log", "filters": ["+"], **SMALL})
    for options in ({}, DURABLE):
        reader, topics = test.client(**options), [unique() for _ in range(17)]
        filters = [f"$stream/log/{topic}" for topic in topics]
        test.assertEqual(reader.subscribe(*filters, qos=1).reasons, [1] * 16 + [QUOTA_EXCEEDED])
        reader.unsubscribe(filters[0])
        test.assertEqual(reader.subscribe(filters[-1], qos=1).reasons, [1])
        test.client().publish_acked(topics[-1], "served")
        reader.expect_publish("served")
    test.call("DELETE", "/streams/log")


def block_queue(test):
    """Long topics reach the bound with few messages."""
    test.call("POST", "/queues", {"name": "jobs", "filter": "jobs/#", "partitions": 1, "max_bytes": "64MiB", "ack_timeout": "1h",
                                  "prefetch": 1000})
    worker, publisher = test.client(props={"receive_maximum": 1000}), test.client()
    worker.subscribe("$queue/jobs", qos=1)
    for unblock in (lambda: acknowledge_numbers(worker, 260), lambda: test.call("POST", "/queues/jobs/purge", {})):
        for number in range(260):
            publisher.publish_acked(f"jobs/{number:065000}", str(number))
        wait_for(lambda: test.call("GET", "/queues/jobs")["blocked"], "the queue to be blocked")
        unblock()
        publisher.publish_acked("jobs/next", "served")
        while (job := worker.expect_publish()).payload != b"served":
            pass
        worker.ack(PUBACK, job.packet_id)
        wait_for(lambda: not test.call("GET", "/queues/jobs")["blocked"], "the queue to be unblocked")
    test.call("DELETE", "/queues/jobs")


def add_sink(test, **keys):
    """Returns its name, which is also its topic."""
    name = unique()
    test.reload({"sinks": [{"name": name, "filter": name, "retry": {"min": "20ms", "max": "100ms"}, **SMALL, **keys}]})
    wait_for(lambda: ask(test.broker, "GET", f"/streams/{name}")[0] == 200, "the sink to be defined")
    return name


def fill_sink(test):
    """A batch holds one message, so most of the backlog is beyond what the sink keeps in memory."""
    service = test.enterContext(HttpService())
    service.answer = lambda _: (503, {}, b"")
    topic = add_sink(test, http={"url": service.url}, batch={"messages": 1})
    count = publish_until_full(test, topic)
    service.answer = accept
    publisher = test.client()
    wait_for(lambda: publisher.publish_acked(topic, str(count)).reason < 0x80, "the stream to have room")
    wait_for(lambda: len(service.accepted) > count, "all messages to be written")
    test.assertEqual([int(json.loads(request.body)["text"]) for request in service.accepted], list(range(count + 1)))


def exceed_json_depth(test):
    exceed_json_limit(test, "[" * 65 + "]" * 65)


def exceed_fields(test):
    exceed_json_limit(test, json.dumps({"list": [0] * 257}))


def exceed_json_limit(test, excess):
    service = test.enterContext(HttpService())
    url = f"http://127.0.0.1:{service.port}/write?db=test"
    topic = add_sink(test, influxdb={"url": url, "measurement": "m", "fields": {"*": "{payload}"}})
    for payload in (excess, '{"value": "served"}'):
        test.client().publish_acked(topic, payload)
    wait_for(lambda: any(b"served" in request.body for request in service.accepted), "the next message to be written")
    wait_for(lambda: int(test.call("GET", f"/streams/{topic}.dead")["messages"]) == 1, "a dead letter")
