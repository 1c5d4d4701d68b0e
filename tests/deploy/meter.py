"""A small load of QoS 1 on a service: one publisher, one durable subscriber, and what was acknowledged and not delivered."""

import threading

from loopback_nodes import MQTT
from support.broker_process import SLOWNESS, wait_for
from support.seed import RANDOM

try:
    import paho.mqtt.client as mqtt
except ImportError:
    mqtt = None


class Client:
    """A client that finds a pod that is ready as a service would, also after its connection has ended."""

    def __init__(self, identifier, ready, clean):
        self.ready = ready
        self.connects = 0
        self.client = mqtt.Client(client_id=identifier, clean_session=clean)
        self.client.reconnect_delay_set(0.05, 0.2)
        self.client.on_connect = self._connected

    def _choose(self, *_):
        self.client.connect_async(RANDOM.choice(self.ready()), MQTT, keepalive=10)

    def _connected(self, _client, _data, _flags, code):
        self.connects += code == 0

    def start(self):
        before = self.connects
        self.client.on_disconnect = self._choose
        self._choose()
        self.client.loop_start()
        wait_for(lambda: self.connects > before, "a client to be connected", 60)

    def stop(self):
        self.client.on_disconnect = None
        self.client.disconnect()
        self.client.loop_stop()


class Load:
    """A small QoS 1 load: one publisher, one durable subscriber, and what was acknowledged."""

    def __init__(self, ready):
        self.got, self.sent, self.answered = set(), {}, set()
        self.quit = threading.Event()
        self.subscribed = threading.Event()
        self.subscriber = Client("meter", ready, clean=False)
        self.subscriber.client.on_message = lambda _, __, message: self.got.add(int(message.payload))
        self.subscriber.client.on_subscribe = lambda *_: self.subscribed.set()
        self.publisher = Client("sensor", ready, clean=True)
        self.publisher.client.on_publish = self._published
        self.thread = threading.Thread(target=self._publish, daemon=True)

    # An answer may come before publish() has said which message it is for. No lock: paho has its own, and calls us with it.
    def _published(self, _client, _data, identifier):
        self.answered.add(identifier)

    @property
    def acknowledged(self):
        return {self.sent[identifier] for identifier in self.answered.copy() if identifier in self.sent}

    def _publish(self):
        number = 0
        while not self.quit.wait(0.02):
            if len(self.sent) - len(self.answered) < 100:
                self.sent[self.publisher.client.publish("meter/1", str(number), qos=1).mid] = number
                number += 1

    def start(self):
        self.subscriber.start()
        self.subscriber.client.subscribe("meter/#", 1)
        if not self.subscribed.wait(60 * SLOWNESS):
            raise AssertionError("no SUBACK")
        self.publisher.start()
        self.thread.start()

    def goes_on(self):
        before = len(self.acknowledged)
        wait_for(lambda: len(self.acknowledged) > before + 5, "publishes to be acknowledged", 60)

    def end(self):
        self.quit.set()
        self.thread.join()
        wait_for(lambda: len(self.acknowledged) == len(self.sent), "every publish to be acknowledged", 60)
        self.publisher.stop()

    def missing(self):
        return sorted(self.acknowledged - self.got)
