"""Paho's Python client in the same thread and the same history: what a client that is not ours makes of
the broker. Its sockets are driven by the world's loop, its sessions are durable, so what it has to send
again after a connection it sends by itself.
"""

import selectors
import socket

import paho.mqtt.client as paho

from client import decode, encode
from history import Message


class RememberingPaho(paho.Client):
    """Paho 1.6 forgets, at a second attempt to connect, that a message of QoS 2 was received and that its
    PUBREL is owed: it sends PUBLISH again, which makes it another message [MQTT-4.3.3-1]."""

    def _messages_reconnect_reset_out(self):
        owed = [message for message in self._out_messages.values() if message.state == paho.mqtt_ms_resend_pubrel]
        super()._messages_reconnect_reset_out()
        for message in owed:
            message.state = paho.mqtt_ms_resend_pubrel


class PahoClient:
    """One paho client that is always connected or trying to be."""

    version = 4

    def __init__(self, world, name, filters=()):
        self.world, self.name, self.filters = world, name, list(filters)
        self.random = world.random
        self.up, self.number = False, 0
        self.flow = {}  # paho's message number -> Message
        self._asked = {}  # paho's message number -> filter
        self._subscribed = False
        self._socket, self._retry_at, self._misc_at = None, 0.0, 0.0
        self._client = RememberingPaho(client_id=name, clean_session=False, protocol=paho.MQTTv311)
        self._client.max_inflight_messages_set(20)
        self._client.on_connect = self._on_connect
        self._client.on_disconnect = lambda client, data, code: self._on_gone()
        self._client.on_publish = self._on_publish
        self._client.on_message = self._on_message
        self._client.on_subscribe = self._on_subscribe

    @property
    def state(self):
        return "up" if self.up else "away"

    def act(self, now):
        if self._socket is None:
            self._connect(now)
        elif now >= self._misc_at:
            self._misc_at = now + 0.5
            self._client.loop_misc()
        if self._socket is not None and self._client.want_write():
            self.world.touched.add(self)

    def publish(self, topic, qos, size):
        message = Message(self.name, topic, qos, self._next(topic, qos))
        self._tell("send", message)
        info = self._client.publish(topic, encode(message, size), qos)
        if qos:
            self.flow[info.mid] = message

    def idle(self):
        return self.up and not self.flow and not self._asked

    def vanish(self):
        if self._socket is not None:
            self._client.disconnect()
            self._client.loop_write()
            self._on_gone()

    # What the world's loop calls

    def readable(self):
        self._client.loop_read(64)

    def flush(self):
        if self._socket is not None:
            self._client.loop_write()

    # Inside

    def _next(self, topic, qos):
        raise NotImplementedError

    def _connect(self, now):
        node = self.world.front or self.random.choice(self.world.nodes)
        if now < self._retry_at or not node.up:
            return
        self._retry_at = now + 0.03
        try:
            # It sends CONNECT before it returns.
            self.world.connections += 1
            self.number = self.world.connections
            self._tell("connect", clean=False, durable=True, node=node.name)
            with node.place:
                self._client.connect("127.0.0.1", node.port, keepalive=int(self.world.patience_s))
        except OSError:
            self._tell("gone", by="broker")
            return
        self._socket = self._client.socket()
        if self._socket is None:  # Paho closes it if the CONNECT cannot be written.
            self._tell("gone", by="broker")
            return
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.world.selector.register(self._socket, selectors.EVENT_READ, self)

    def _on_connect(self, _client, _data, flags, code):
        self._tell("connack", present=bool(flags["session present"]), reason=code)
        if code:
            return
        self.up = True
        for message in self.flow.values():  # it sends them again by itself
            self._tell("send", message, again=True)
        if self.filters and not self._subscribed:
            for topic_filter, qos in self.filters:
                self._tell("subscribe", filter=topic_filter, qos=qos)
                self._asked[self._client.subscribe(topic_filter, qos)[1]] = topic_filter

    def _on_subscribe(self, _client, _data, mid, granted):
        topic_filter = self._asked.pop(mid, None)
        if topic_filter:
            self._tell("suback", filter=topic_filter, qos=granted[0])
            self._subscribed = not self._asked

    def _on_publish(self, _client, _data, mid):
        message = self.flow.pop(mid, None)
        if message:
            self._tell("acked", message, by="PUBACK" if message.qos == 1 else "PUBCOMP", reason=0)

    def _on_message(self, _client, _data, got):
        message, damaged = decode(got.topic, got.payload) if got.payload else (None, False)
        self._tell("got", message, qos=got.qos, dup=got.dup, retain=got.retain, topic=got.topic,
                   empty=not got.payload, damaged=damaged)

    def _on_gone(self):
        if self._socket is not None:
            self.world.selector.unregister(self._socket)
            self._socket = None
            self._tell("gone", by="broker")
        self.up = False
        self._asked.clear()

    def _tell(self, kind, message=None, **info):
        self.world.tell(kind, self.name, self.number, message, **info)


class PahoPublisher(PahoClient):
    """Publishes QoS 1 and 2 at some rate, a few in flight."""

    def __init__(self, world, name, rate):
        super().__init__(world, name)
        self.rate, self._numbers, self._credit, self._last = rate, {}, 0.0, 0.0

    def act(self, now):
        super().act(now)
        self._credit = min(self._credit + (now - self._last) * self.rate, 20)
        self._last = now
        while self.up and self._credit >= 1 and len(self.flow) < 15 and not self.world.draining:
            self._credit -= 1
            self.publish(f"n/{self.name}/{self.random.randrange(3)}", self.random.choice((1, 2)),
                         self.random.choice((20, 300)))

    def _next(self, topic, qos):
        self._numbers[topic, qos] = self._numbers.get((topic, qos), 0) + 1
        return self._numbers[topic, qos]
