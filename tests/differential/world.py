"""One run's brokers, line and observers, and the barriers that bring them to rest."""

import collections
import contextlib
import itertools
import time

from raw_client import SUBSCRIBE

from brokers import Local, Remote
from client import Answer, Client
from configuration import get_state_topic
from line import Line
from loop import Loop, Stalled
from script import MARKERS, OBSERVER, PASSWORD, SIDES

QOS_2_RETAIN_AS_PUBLISHED = bytes([2 | 8])


class World(contextlib.ExitStack):
    """On each side an observer subscribes to everything. `seen` has what each client saw in the current step."""

    def __init__(self, script, program, nodes, patience_s):
        super().__init__()
        self.loop = Loop(patience_s)
        self.bridges = script.get("bridges", [])
        self.seen = collections.defaultdict(list)
        self.clients, self.observers, self.brokers = {}, {}, {}
        self.line = None
        self._nodes = nodes
        self._numbers = itertools.count()
        if self.bridges:
            self.brokers["remote"] = self._own(Remote(script))
            self.line = self._own(Line(self.loop, self.brokers["remote"].get_port()))
        self.brokers["local"] = self._own(Local(script, program, nodes, self.loop, self.line and self.line.port))

    def is_linked(self):
        return self.line is not None and not self.line.is_cut()

    def connect(self, port, client_id, options, seen, **connect):
        try:
            return self._own(Client(self.loop, port, client_id, options, seen, **connect))
        except ConnectionError:
            raise Stalled("the broker to accept a connection") from None

    def start(self, side):
        if not self.brokers[side].start():
            raise Stalled("the broker to start")
        filters = ["#", "$data/#", f"{MARKERS}{'remote' if side == 'local' else 'local'}/#", *map(get_state_topic, self.bridges)]
        self.observers[side] = self._observe(side, f"{side} observer", filters, self.seen[f"{side} observer"])

    def link(self):
        """Lets the bridges connect, and waits until they have exchanged what waited."""
        self.line.forward()
        self.loop.wait(lambda: self.line.count_bridges() == len(self.bridges), "the bridge to connect")
        self.await_state("1")
        # A resumed session carries markers before the bridge has subscribed again, if it does, and replayed retained values.
        self.loop.run(self.loop.patience_s / 3, self.line.has_subscribed)
        if not all(bridge.get("notifications", True) for bridge in self.bridges):
            # Only the state topic tells when TernMQ has exchanged two-way retained values, which takes a few quiet 250 ms.
            self.loop.run(1.5)
        for side in SIDES * 2:
            self.cross(side)

    def await_state(self, value, sides=SIDES):
        for bridge, side in itertools.product(self.bridges, sides):
            if bridge.get("notifications", True) and (side == "local" or not bridge.get("notifications_local_only")):
                self.loop.wait(lambda: self.observers[side].markers.get(get_state_topic(bridge)) == value,
                               f"the {side} state topic to be {value}")

    def cross(self, side):
        """Sends markers from this side through the bridges, and back for as long as other messages cross too."""
        for _ in range(10):
            other = "remote" if side == "local" else "local"
            for number in range(len(self.bridges)):
                self._send_marker(self.observers[side], self.observers[other], f"{MARKERS}{side}/{number}")
            if not self.line.messages:
                return
            side, self.line.messages = other, 0
        raise Stalled("messages to stop circling")

    def drain(self):
        """Each acknowledgement may release further messages, so this repeats until a round brings nothing."""
        count = None
        while count != (count := sum(map(len, self.seen.values()))):
            for client in (*self.clients.values(), *self.observers.values()):
                client.synchronize()

    def commit(self):
        """A retained value of QoS 0 is logged within a second. A cluster loses it if all nodes stop earlier."""
        if self._nodes == 1 or not self.observers["local"].connack.properties.get("retain_available", 1):
            return
        self.loop.run(1.5)
        for number in range(8):
            self.observers["local"].publish_all(f"{MARKERS}commit/{number}", ["1"], 1, retain=True)

    def survey(self):
        """Writes down the retained messages of both sides. They come before a live marker."""
        for side in self.brokers:
            seen = self.seen[f"{side} retained"] = []
            client = self._observe(side, "survey", [MARKERS + "survey", "#", "$data/#"], seen)
            self._send_marker(client, client, MARKERS + "survey")
            client.leave(b"")

    def _own(self, part):
        self.callback(part.close)
        return part

    def _observe(self, side, name, filters, seen):
        client = self.connect(self.brokers[side].get_port(), name.replace(" ", "-"), {"version": 5}, seen,
                              keepalive=600, username=OBSERVER, password=PASSWORD, props={"receive_maximum": 1000})
        if not client.is_open:
            seen.append(Answer("CONNACK", client.connack and client.connack.reason))
            raise Stalled("the observer to be accepted")
        client.change_subscriptions(SUBSCRIBE, [(one, QOS_2_RETAIN_AS_PUBLISHED) for one in filters])
        return client

    def _send_marker(self, sender, receiver, topic):
        """A full queue drops a marker, and so does a bridge that has not subscribed yet. The last one must arrive."""
        end, pause_s = time.monotonic() + self.loop.patience_s, 0.25
        while (left := end - time.monotonic()) > 0:
            number = str(next(self._numbers))
            sender.publish_all(topic, [number], sender.connack.properties.get("maximum_qos", 2))
            if self.loop.run(min(pause_s, left), lambda: receiver.markers.get(topic) == number):
                return
            pause_s *= 2
        raise Stalled(f"a marker on {topic}")
