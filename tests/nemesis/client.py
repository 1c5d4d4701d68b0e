"""One MQTT client as the specification wants it: what it keeps over connections, what it sends again.

Client knows both sides of QoS 1 and 2, tells the history everything at the moment it happens, and decides
nothing about when to connect, publish or leave: its subclasses in actors.py do that in act().

Durable clients keep their packet identifiers and take their flows up again ([MQTT-4.4.0-1]). A client
without a session sends QoS 1 messages that were not acknowledged once more as new ones, in their order,
and gives up those of QoS 2, which it could only send twice.

A client named LABEL:ID connects as ID. The history and its payloads have the whole name (checks_tenants.py).
"""

import collections
import struct

from raw_client import (CONNACK, DISCONNECT, PINGREQ, PINGRESP, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, SUBACK, SUBSCRIBE, UNSUBACK,
                        UNSUBSCRIBE, connect_packet, packet, properties, publish_packet, text)
from history import Message

AWAY, CONNECTING, UP, LEAVING = "away", "connecting", "up", "leaving"
_ACK_NAMES = {PUBACK: "PUBACK", PUBREC: "PUBREC", PUBCOMP: "PUBCOMP"}


def encode(message, size):
    """The payload that names a message: its text, then as many bytes as `size` asks for."""
    head = f"{message.publisher} {message.qos} {message.number}|".encode()
    return head + filler(message.number, size - len(head))


def filler(number, size):
    return bytes([65 + number % 26]) * max(0, size)


def decode(topic, payload):
    """(message, whether its bytes are damaged)"""
    try:
        head, _, rest = payload.partition(b"|")
        publisher, qos, number = head.decode().split(" ")
        message = Message(publisher, topic, int(qos), int(number))
        return message, rest != filler(message.number, len(rest))
    except ValueError:
        return None, True


class Outgoing:
    """A PUBLISH of QoS 1 or 2 that is not finished."""

    def __init__(self, message, payload, retain):
        self.message, self.payload, self.retain = message, payload, retain
        self.received = False  # the PUBREC has come
        self.accepted = False


class Client:
    def __init__(self, world, name, version=5, durable=False, expiry_s=3600):
        self.world, self.name, self.version, self.durable, self.expiry_s = world, name, version, durable, expiry_s
        self.random = world.random
        self.state, self.link = AWAY, None
        self.clean_start = not durable
        self.window = 20  # less than the broker's receive maximum
        self.connect_properties = {}
        self.filters = {}  # filter -> QoS: what it wants to be subscribed to
        self.subscribed = set()
        self.ack_delay_s = 0.0
        self.retry_at = 0.0
        self.patience_s = world.patience_s
        self.flow = collections.OrderedDict()  # packet identifier -> Outgoing
        self._numbers = collections.Counter()
        self._packet_id = 0
        self._asked = {}  # packet identifier -> (SUBSCRIBE or UNSUBSCRIBE, filter)
        self._inbound = set()  # identifiers of QoS 2 messages between PUBLISH and PUBREL
        self._answers = collections.deque()  # (due, kind, packet identifier)
        self._refused = collections.deque()  # (when to ask again, filter)

    # What subclasses use

    def act(self, now):
        """Called every round; subclasses call this first."""
        self._mind_silence(now)
        while self._refused and self._refused[0][0] <= now and self.state == UP:
            topic_filter = self._refused.popleft()[1]
            if topic_filter in self.filters:
                self._ask(SUBSCRIBE, topic_filter)
        while self._answers and self._answers[0][0] <= now and self.state == UP:
            _, kind, packet_id = self._answers.popleft()
            self.link.send(_ack(kind, packet_id))

    def connect(self, now, will=None, delay_s=0):
        """Begins a connection unless it failed a moment ago. will: (message, payload, retain)"""
        if now < self.retry_at:
            return False
        link = self.world.open(self, self.shunned())
        if link is None:
            self.retry_at = now + 0.02
            return False
        self._begin(link, will, delay_s)
        return True

    def publish(self, topic, qos, size=40, retain=False, empty=False):
        """Sends a new message; its name."""
        message = Message(self.name, topic, qos, self._next_number(topic, qos))
        payload = b"" if empty else encode(message, size)
        out = Outgoing(message, payload, retain)
        if qos:
            self.flow[self._next_packet_id()] = out
            self._send_publish(self._packet_id, out)
        else:
            self._tell("send", message, retain=retain)
            self.link.send(publish_packet(topic, payload, 0, None, self.version, retain=retain))
        return message

    def subscribe(self, topic_filter, qos):
        self.filters[topic_filter] = qos
        self._ask(SUBSCRIBE, topic_filter)

    def unsubscribe(self, topic_filter):
        del self.filters[topic_filter]
        self._ask(UNSUBSCRIBE, topic_filter)

    def settled(self):
        """All filters that it wants are acknowledged, and no others."""
        return self.state == UP and not self._asked and self.subscribed == set(self.filters)

    def leave(self):
        """DISCONNECT; the client is away when the broker has closed."""
        self._tell("disconnect")
        self.link.send(packet(DISCONNECT, 0, b""))
        self.state = LEAVING

    def drop(self):
        """Ends the connection without a word."""
        link, self.link = self.link, None
        link.close()
        self.state = AWAY
        self.world.tell("gone", self.name, link.number, by="client")
        self._forget_connection()

    def vanish(self):
        """Ends whatever connections it has."""
        if self.link:
            self.drop()

    def idle(self):
        """Nothing of its own is unfinished."""
        return not self.flow and self.state in (UP, AWAY) and not self._answers and not self._asked

    # Hooks

    def shunned(self):
        """A node that it would rather not be connected to."""
        return None

    def publish_properties(self, again):
        """Those of its next PUBLISH of QoS 1 or 2."""
        return None

    def on_up(self):
        """CONNACK has come, flows were taken up, subscriptions asked for."""

    def on_got(self, topic, message, published):
        pass

    # What the link calls

    def on_gone(self, link):
        self.world.tell("gone", self.name, link.number, by="broker")
        if link is self.link:
            self.link, self.state = None, AWAY
            self._forget_connection()

    def on_packet(self, link, got):
        if link is not self.link:
            self.on_old_packet(link, got)
        elif got.kind == CONNACK and self.state == CONNECTING:
            self._connack(got)
        elif got.kind == DISCONNECT:
            self._tell("told to go", reason=got.reason)
        elif self.state == LEAVING:
            # What comes now is not taken; a durable session gets it again.
            self._overheard(link, got)
        elif got.kind == PUBLISH:
            self._publish(got)
        elif got.kind in _ACK_NAMES:
            self._acked(got)
        elif got.kind == PUBREL:
            self._inbound.discard(got.packet_id)
            self._answer(PUBCOMP, got.packet_id)
        elif got.kind in (SUBACK, UNSUBACK):
            self._answered(got)
        elif got.kind == PINGRESP:
            pass
        else:
            self._fault(f"unexpected {got}")

    def on_old_packet(self, link, got):
        """A connection that this client has given up for a newer one."""
        if got.kind == PUBLISH:
            self._overheard(link, got)

    # Inside

    def _mind_silence(self, now):
        """A node that hangs closes nothing: its clients ask, and go when nothing comes."""
        if not self.patience_s or self.state == AWAY:
            return
        if now - self.link.heard > self.patience_s:
            self.drop()
        elif self.state == UP and now - max(self.link.heard, self.link.asked) > self.patience_s / 3:
            self.link.asked = now
            self.link.send(packet(PINGREQ, 0, b""))

    def _begin(self, link, will, delay_s):
        self.link, self.state = link, CONNECTING
        clean = self.clean_start
        info = {"delay_s": delay_s} if will else {}
        self._tell("connect", will[0] if will else None, clean=clean, durable=self.durable, version=self.version,
                   node=link.node.name, **info)
        options = {}
        if will:
            message, payload, retain = will
            options["will"] = {"topic": message.topic, "payload": payload, "qos": message.qos, "retain": retain}
            if self.version == 5 and delay_s:
                options["will"]["props"] = {"will_delay_interval": delay_s}
        if self.version == 5:
            options["props"] = {"session_expiry_interval": self.expiry_s if self.durable else 0, **self.connect_properties}
        link.send(connect_packet(self.name.rpartition(":")[2], self.version, clean=clean, keepalive=0, **options))

    def _connack(self, got):
        self._tell("connack", present=got.session_present, reason=got.reason)
        if got.reason:
            self.drop()
            self.retry_at = self.world.now() + 0.05
            return
        self.state = UP
        if not got.session_present:
            self._inbound.clear()
            self.subscribed.clear()
        self._take_up(got.session_present)
        asked, self._asked = list(self._asked.values()), {}
        for kind, topic_filter in asked:
            if kind == UNSUBSCRIBE:
                self._ask(kind, topic_filter)
        for topic_filter in self.filters:
            if topic_filter not in self.subscribed:
                self._ask(SUBSCRIBE, topic_filter)
        self.on_up()

    def _take_up(self, present):
        flow, self.flow = self.flow, collections.OrderedDict()
        for packet_id, out in flow.items():
            if present:
                self.flow[packet_id] = out
                if out.received:
                    self.link.send(_ack(PUBREL, packet_id))
                else:
                    self._send_publish(packet_id, out, again=True, dup=True)
            elif out.message.qos == 1 or self.durable:
                # A durable session that is gone is a violation by itself; its messages go on as new ones.
                if not out.received:
                    self.flow[packet_id] = out
                    self._send_publish(packet_id, out, again=True)

    def _send_publish(self, packet_id, out, again=False, dup=False):
        self._tell("send", out.message, retain=out.retain, again=again, empty=not out.payload)
        self.link.send(publish_packet(out.message.topic, out.payload, out.message.qos, packet_id, self.version, dup=dup,
                                      retain=out.retain, props=self.publish_properties(again)))

    def _publish(self, got):
        message, damaged = decode(got.topic, got.payload) if got.payload else (None, False)
        kind = "got"
        if got.qos == 2:
            kind = "repeated" if got.packet_id in self._inbound else "got"
            self._inbound.add(got.packet_id)
        self._tell(kind, message, qos=got.qos, dup=got.dup, retain=got.retain, topic=got.topic,
                   empty=not got.payload, damaged=damaged)
        if got.qos:
            self._answer(PUBACK if got.qos == 1 else PUBREC, got.packet_id)
        if kind == "got":
            self.on_got(got.topic, message, got)

    def _answer(self, kind, packet_id):
        due = self.world.now() + (self.random.random() * self.ack_delay_s if self.ack_delay_s else 0)
        if self._answers:
            due = max(due, self._answers[-1][0])  # in their order [MQTT-4.6.0-2]
        self._answers.append((due, kind, packet_id))

    def _acked(self, got):
        out = self.flow.get(got.packet_id)
        name = _ACK_NAMES[got.kind]
        if out is None or (got.kind == PUBACK) != (out.message.qos == 1) or (got.kind == PUBCOMP and not out.received):
            self._fault(f"{name} for packet identifier {got.packet_id}, which waits for no such thing")
            return
        self._tell("acked", out.message, by=name, reason=got.reason)
        if got.kind == PUBREC and got.reason < 0x80:
            out.received = True
            self.link.send(_ack(PUBREL, got.packet_id))
        else:
            del self.flow[got.packet_id]
            self.on_finished(out, got.reason)

    def on_finished(self, out, reason):
        """The flow of a message of its own has ended."""

    def _ask(self, kind, topic_filter):
        packet_id = self._next_packet_id()
        self._asked[packet_id] = (kind, topic_filter)
        body = struct.pack("!H", packet_id) + (properties(None) if self.version == 5 else b"") + text(topic_filter)
        if kind == SUBSCRIBE:
            qos = self.filters[topic_filter]
            body += bytes([qos])
            self._tell("subscribe", filter=topic_filter, qos=qos)
        else:
            self._tell("unsubscribe", filter=topic_filter)
        self.link.send(packet(kind, 2, body))

    def _answered(self, got):
        kind, topic_filter = self._asked.pop(got.packet_id, (None, None))
        if (got.kind, kind) not in ((SUBACK, SUBSCRIBE), (UNSUBACK, UNSUBSCRIBE)):
            self._fault(f"{got} answers nothing")
        elif kind == SUBSCRIBE:
            self._tell("suback", filter=topic_filter, qos=got.reasons[0])
            if got.reasons[0] <= 2:
                self.subscribed.add(topic_filter)
            else:
                self._refused.append((self.world.now() + 0.1, topic_filter))
        else:
            self._tell("unsuback", filter=topic_filter)
            self.subscribed.discard(topic_filter)

    def _overheard(self, link, got):
        if got.kind == PUBLISH and got.payload:
            self.world.tell("overheard", self.name, link.number, decode(got.topic, got.payload)[0])

    def _fault(self, what):
        self._tell("fault", text=what)

    def _tell(self, kind, message=None, **info):
        self.world.tell(kind, self.name, self.link.number, message, **info)

    def _forget_connection(self):
        self._answers.clear()
        self._refused.clear()
        self.retry_at = self.world.now() + 0.01

    def _next_number(self, topic, qos):
        self._numbers[topic, qos] += 1
        return self._numbers[topic, qos]

    def _next_packet_id(self):
        while True:
            self._packet_id = self._packet_id % 65535 + 1
            if self._packet_id not in self.flow and self._packet_id not in self._asked:
                return self._packet_id


def _ack(kind, packet_id):
    return packet(kind, 2 if kind == PUBREL else 0, struct.pack("!H", packet_id))
