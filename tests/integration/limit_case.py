"""The frame of the tests of limits: each at its edge. The last thing allowed works, the first thing beyond it
gets its answer, others notice nothing, and /metrics counts it.
"""

import contextlib

from harness import OwnBrokerTest, wait_for
from raw_client import CONNACK, PUBACK, Closed, RawClient, connect_packet
from support.admin_port import ask

DROPPED = "ternmq_messages_dropped_total"
DISCONNECTED = "ternmq_disconnections_total"
DURABLE = {"clean": False, "props": {"session_expiry_interval": 3600}}


def attempt(port, version=5, client_id=None, source=None, **options):
    """The reason code of a CONNACK, or None where the connection was closed without one."""
    try:
        client = RawClient(port, version, client_id, connect=False, source=source)
    except OSError:
        return None
    try:
        client.send(connect_packet(client.client_id, version, **options))
        return client.expect(CONNACK).reason
    except (Closed, OSError):
        return None
    finally:
        client.close()


def publish_numbers(publisher, topic, count, size=0, **options):
    for number in range(count):
        assert publisher.publish_acked(topic, str(number).ljust(size), **options).reason < 0x80


def acknowledge_numbers(subscriber, count, size=0):
    for number in range(count):
        subscriber.ack(PUBACK, subscriber.expect_publish(str(number).ljust(size)).packet_id)


class LimitTest(OwnBrokerTest):
    def tearDown(self):
        self.doCleanups()  # clients first: the broker waits for those that it said goodbye to
        for broker in self._brokers:
            if broker.alive():
                broker.stop()

    def client(self, version=5, **options):
        client = RawClient(self.broker.port, version, **options)
        self.addCleanup(client.close)
        return client

    def await_client(self, **options):
        def connect():
            with contextlib.suppress(OSError, AssertionError):
                return self.client(**options)

        return wait_for(connect, "a client to be accepted", 30)

    def await_metric(self, name, value, **labels):
        wait_for(lambda: self.broker.metric(name, **labels) == value, f"{name}{labels} to be {value}")

    def call(self, verb, path, body=None):
        status, answer, _ = ask(self.broker, verb, path, body)
        self.assertEqual(status, 200, answer)
        return answer

    def reload(self, settings):
        self.broker.settings.update(settings)
        with open(self.broker.config_path, "w", encoding="utf-8") as file:
            file.write(self.broker._configuration())
        self.assertEqual(self.call("POST", "/config/reload", {})["problems"], [])

    def start(self, settings=None, **options):
        self.broker = super().start(settings, **options)
        return self.broker

    @contextlib.contextmanager
    def counts(self, name, by, **labels):
        """The metric grows by exactly `by` in the block."""
        before = self.broker.metric(name, **labels) or 0
        yield
        wait_for(lambda: (self.broker.metric(name, **labels) or 0) >= before + by, f"{name}{labels} to count {by} more")
        self.assertEqual(self.broker.metric(name, **labels), before + by)
