"""The clients of a run, by what they do with their lives.

Topics: n/<publisher>/<0..2> carries the mixed load, r/<n> retained values, w/<n> wills, x/<n> what the
older one of two connections still says, p/<prober>/<n> one message each, q/<n> what fills queues of clients that stay away.

Each act() is one small step of a state machine; `world.draining` tells all of them to come to an end.
"""

from client import AWAY, CONNECTING, UP, Client, encode
from history import Message
from paho_clients import PahoClient, PahoPublisher
from raw_client import PUBACK, publish_packet
from support.broker_process import SLOWNESS

SIZES = (16, 40, 40, 200, 200, 1000, 5000)
TOPICS = 3
LARGE_SHARE = 0.02


def draw_size(client):
    largest = client.world.large_bytes
    if largest and client.random.random() < LARGE_SHARE:
        return client.random.randint(largest // 20, largest)
    return client.random.choice(SIZES)


class Publisher(Client):
    """Publishes QoS 0, 1 and 2 at some rate, in flight at once what the window allows, and sometimes
    breaks its own connection in the middle of that."""

    def __init__(self, world, name, rate, durable, version=5, breaks_s=0.0, topics=None):
        super().__init__(world, name, version, durable)
        self.rate, self.breaks_s = rate, breaks_s
        self.topics = topics or [f"n/{name}/{number}" for number in range(TOPICS)]
        self.qos = (0, 1, 1, 2, 2)
        self._credit, self._last = 0.0, 0.0

    def act(self, now):
        super().act(now)
        self._credit = min(self._credit + (now - self._last) * self.rate, 50)
        step, self._last = now - self._last, now
        if self.state == AWAY:
            self.connect(now)
        elif self.state == UP and not self.world.draining:
            while self._credit >= 1 and len(self.flow) < self.window and self.link.unsent() < 1 << 18:
                self._credit -= 1
                self.publish(self.random.choice(self.topics), self.random.choice(self.qos),
                             draw_size(self))
            if self.breaks_s and self.random.random() < step / self.breaks_s:
                self.drop()

    def idle(self):
        return self.state == UP and super().idle()


class Subscriber(Client):
    """Keeps its filters. stays_s and away_s: mean times of a connection and between two; None: always
    there. `away` ones connect, subscribe, leave, and come back when the run drains."""

    def __init__(self, world, name, filters, durable, version=5, stays_s=None, away_s=1.0, away=False, ack_delay_s=0.0):
        super().__init__(world, name, version, durable)
        self.filters = dict(filters)
        self.stays_s, self.away_s, self.away = stays_s, away_s, away
        self.ack_delay_s = ack_delay_s
        self.fetch = False  # come back, although away
        self.taken = 0  # messages
        self._until = 0.0
        self._settled_once = False

    def act(self, now):
        super().act(now)
        if self.state == AWAY:
            wanted = self.world.draining or not self._settled_once or now >= self._until
            if wanted and not (self.away and self._settled_once and not self.fetch):
                self.connect(now)
        elif self.state == UP and self.settled() and not self.world.draining:
            self._settled_once = True
            if self.away:
                self.leave()
            elif self.stays_s and now >= self._until:
                self._until = now + self.random.expovariate(1 / self.away_s)
                self.drop() if self.random.random() < 0.6 else self.leave()

    def has_been(self):
        """It subscribed, and left."""
        return self._settled_once and self.state == AWAY

    def on_got(self, topic, message, published):
        self.taken += 1

    def on_up(self):
        if self.stays_s:
            self._until = self.world.now() + self.random.expovariate(1 / self.stays_s)

    def idle(self):
        if self.away and not self.fetch:
            return self.state == AWAY
        return self.settled() and super().idle()


class Toggler(Subscriber):
    """A durable subscriber that unsubscribes one filter and subscribes it again, over and over."""

    def __init__(self, world, name, steady, toggled, **options):
        super().__init__(world, name, [steady, toggled], durable=True, **options)
        self._toggled = toggled
        self._next = 0.0

    def act(self, now):
        super().act(now)
        if self.settled() and now >= self._next:
            self._next = now + self.random.uniform(0.05, 0.6)
            topic_filter, qos = self._toggled
            if topic_filter not in self.filters:
                self.subscribe(topic_filter, qos)
            elif not self.world.draining:
                self.unsubscribe(topic_filter)


class Prober(Client):
    """Subscribes a filter that is new, and publishes to it as soon as the SUBACK has come, through another
    node where there is one; over and over."""

    PATIENCE_S = 30.0

    def __init__(self, world, name):
        super().__init__(world, name)
        self.voice = Voice(world, name + "-voice", self)
        self._probes, self._sent, self._at = 0, None, 0.0
        self._next = 0.0

    def act(self, now):
        super().act(now)
        self.voice.act(now)
        if self.state == AWAY:
            self._sent = None
            self._asked.clear()  # Its session has ended, so no answer is owed.
            if not self.world.draining:
                self.filters = {self._next_topic(): 1}
                self.connect(now)
        elif self.state == UP and not self.filters:
            if now >= self._next and not self.world.draining:
                self.subscribe(self._next_topic(), 1)
        elif self.settled() and self.voice.state == UP:
            if self._sent is None and not self.world.draining:
                self._sent, self._at = self.voice.publish(next(iter(self.filters)), 1), now
            elif self._sent and now - max(self._at, self.voice.repeated_at) > self.PATIENCE_S * SLOWNESS + self.world.outage_s:
                self._tell("vain", self._sent)
                self.drop()

    def on_got(self, topic, message, published):
        if message == self._sent:
            self._sent = None
            self.unsubscribe(topic)
            self._next = self.world.now() + self.random.uniform(0, 0.3)

    def on_refused(self, message):
        """A full disk takes nothing, so nothing is owed: it is said again."""
        if message == self._sent:
            self._sent = None

    def vanish(self):
        super().vanish()
        self.voice.vanish()

    def idle(self):
        return self._sent is None and super().idle() and self.voice.idle()

    def _next_topic(self):
        self._probes += 1
        return f"p/{self.name}/{self._probes}"


class Voice(Client):
    """What a prober publishes with."""

    def __init__(self, world, name, prober):
        super().__init__(world, name)
        self._prober = prober
        self.repeated_at = 0.0

    def on_up(self):
        if self.flow:
            self.repeated_at = self.world.now()

    def act(self, now):
        super().act(now)
        if self.state == AWAY:
            self.connect(now)

    def on_finished(self, out, reason):
        counts = self.world.counts
        if (reason == 0x97 and counts.get("full")) or (reason == 0x80 and counts.get("hook killed")):
            self._prober.on_refused(out.message)

    def shunned(self):
        return self._prober.link and self._prober.link.node

    def idle(self):
        return self.state == UP and super().idle()


class RetainedWriter(Client):
    """Sets and deletes the retained value of its topics, one write at a time, so that its writes of a
    topic have an order that everybody agrees on."""

    def __init__(self, world, name, topics, durable, rate=20):
        super().__init__(world, name, 5, durable)
        self.topics, self.rate = topics, rate
        self._next = 0.0

    def act(self, now):
        super().act(now)
        if self.state == AWAY:
            self.connect(now)
        elif self.state == UP and not self.flow and now >= self._next and not self.world.draining:
            self._next = now + self.random.expovariate(self.rate)
            topic, empty = self.random.choice(self.topics), self.random.random() < 0.25
            shared = self.world.retained.setdefault(topic, {"set": False, "deletes": 0})
            shared["deletes"] += empty
            self.publish(topic, self.random.choice((1, 2)), draw_size(self), retain=True, empty=empty)

    def on_finished(self, out, reason):
        if reason < 0x80:  # a delete that was refused may still come
            shared = self.world.retained[out.message.topic]
            shared["deletes"] -= not out.payload
            shared["set"] = bool(out.payload)

    def idle(self):
        return self.state == UP and super().idle()


class RetainedReader(Client):
    """Subscribes one retained topic anew, waits for its value, tells what it read, and begins again.

    When it reads nothing it has to decide how long to wait: long while the last write that was acknowledged
    is a set and no delete is under way, else not for long, and then it has learnt nothing."""

    LONG_S, SHORT_S, LINGER_S = 20.0, 0.25, 0.05

    def __init__(self, world, name, topics):
        super().__init__(world, name, 5, durable=False)
        self.topics = topics
        self._topic, self._read = None, 0
        self._since, self._until = None, 0.0  # the SUBACK
        self._early = False  # a live copy came before it: the stored value is still to come
        self._left = list(topics)  # to be read once more in the end

    def act(self, now):
        super().act(now)
        if self.state == AWAY and (not self.world.draining or self._left):
            self._topic = self._left[-1] if self.world.draining else self.random.choice(self.topics)
            self.filters, self._read, self._since = {self._topic: 2}, 0, None
            self._early = False
            self.connect(now)
        elif self.settled():
            long_s = self.LONG_S + self.world.outage_s
            if self._since is None:
                self._since, self._until = now, now + self.SHORT_S
            elif now >= self._until and not (now < self._since + long_s and self._must_come()):
                if self._read or now >= self._since + long_s:
                    self._tell("read", topic=self._topic)
                if self.world.draining and self._topic in self._left:
                    self._left.remove(self._topic)
                self.drop() if self.random.random() < 0.5 else self.leave()
            elif self._read == 1:
                self._read = 2
                self._until = now + self.LINGER_S

    def _must_come(self):
        shared = self.world.retained.get(self._topic)
        return not self._read and (self._early or shared and shared["set"] and not shared["deletes"])

    def on_got(self, topic, message, published):
        if self.settled():
            self._read = self._read or 1
        else:
            self._early = True

    def idle(self):
        return not self._left and self.state == AWAY


class Mortals(Client):
    """One client after another that connects with a will and dies in its own way: without a word, by
    DISCONNECT, with the broker, or returning before its will's delay has passed."""

    def __init__(self, world, name):
        super().__init__(world, name)
        self.stem, self.lives = name, 0
        self._end, self._how, self._delay = 0.0, "drop", 0
        self._born = False

    def act(self, now):
        super().act(now)
        if self.state == AWAY:
            if self._born and self._how == "resume":
                self._resume(now)
            elif not self.world.draining:
                self._next_life(now)
        elif self.state == UP and now >= self._end:
            if self._how == "resumed" or self._how == "leave":
                self.leave()
            else:
                self.drop()

    def on_up(self):
        self._born = True

    def idle(self):
        return self.state == AWAY and not (self._born and self._how == "resume")

    def _next_life(self, now):
        if now < self.retry_at:
            return
        self.lives += 1
        self.name = f"{self.stem}-{self.lives}"
        self._born = False
        self._how = self.random.choices(("drop", "leave", "stay", "resume"), (5, 3, 3, 2))[0]
        self.durable = self._how == "resume"
        self.expiry_s, self._delay = 30, 8 if self.durable else 0
        self.clean_start = True
        self._end = now + (3.0 if self._how == "stay" else self.random.uniform(0.0, 0.5))
        qos = self.random.choice((1, 2, 2))
        will = Message(self.name, f"w/{self.lives % 4}", qos, 1)
        self.connect(now, (will, encode(will, self.random.choice(SIZES)), False), self._delay)

    def _resume(self, now):
        # A crash before the CONNACK leaves nothing to resume; then this is a first connection without a will.
        self.clean_start = False
        if self.connect(now):
            self._how, self._end = "resumed", now


class Contender(Subscriber):
    """Takes its own session over from its own older connection, which still speaks when it has lost."""

    def __init__(self, world, name, filters, durable):
        super().__init__(world, name, filters, durable)
        self._next, self._said, self._old = 0.0, 0, []

    def act(self, now):
        super().act(now)
        if self.state == UP and self.settled() and now >= self._next and not self.world.draining:
            self._next = now + self.random.uniform(0.2, 1.0)
            link = self.world.open(self)
            if link:
                self._old.append(self.link)
                self._forget_connection()
                self._begin(link, None, 0)
        if self.state != CONNECTING:  # the newer one has its CONNACK, or has failed
            for link in self._old:
                if not link.closed:
                    self._speak_late(link)

    def vanish(self):
        super().vanish()
        while self._old:
            self._old.pop().close()

    def on_old_packet(self, link, got):
        super().on_old_packet(link, got)
        if got.kind == PUBACK:
            self.world.tell("acked", self.name, link.number, self._late(got.packet_id - 60000), by="PUBACK", reason=got.reason)

    def on_gone(self, link):
        super().on_gone(link)
        if link in self._old:
            self._old.remove(link)

    def idle(self):
        return not self._old and super().idle()

    def _late(self, number):
        return Message(self.name, "x/late", 1, number)

    def _speak_late(self, link):
        if self._said < 5000 and link.unsent() < 1000:
            self._said += 1
            message = self._late(self._said)
            self.world.tell("send", self.name, link.number, message)
            link.send(publish_packet(message.topic, encode(message, 20), 1, 60000 + self._said, self.version))


def make_fan_out(world, count):
    """Durable subscribers of one topic that come and go."""
    return [Subscriber(world, f"s-fan-{number}", [("n/p-eph/0", 1)], durable=True, stays_s=2, away_s=3)
            for number in range(count)]


def cast(world, load=1.0):
    """The mixed load: every kind of client at least once. load: a factor for what is published."""
    everything = [("n/#", 2)]
    return [
        Publisher(world, "p-eph", 120 * load, durable=False, breaks_s=3),
        Publisher(world, "p-eph4", 120 * load, durable=False, version=4),
        Publisher(world, "p-dur", 120 * load, durable=True, breaks_s=2),
        Publisher(world, "p-dur4", 120 * load, durable=True, version=4),
        Publisher(world, "p-few", 20, durable=True, topics=["q/0"], breaks_s=4),
        Subscriber(world, "s-dur", everything + [("x/#", 2), ("r/#", 2)], durable=True),
        Subscriber(world, "s-dur4", everything, durable=True, version=4, ack_delay_s=0.05),
        Subscriber(world, "s-q1", [("n/p-dur/+", 1), ("n/+/0", 1)], durable=True, ack_delay_s=0.02),
        Subscriber(world, "s-flaky", everything, durable=True, stays_s=0.5, away_s=0.5),
        Subscriber(world, "s-seldom", [("n/+/1", 2)], durable=True, version=4, stays_s=0.3, away_s=4),
        Subscriber(world, "s-away", [("q/#", 2)], durable=True, away=True),
        Subscriber(world, "s-eph", everything, durable=False),
        Subscriber(world, "s-eph4", [("n/+/2", 2), ("x/#", 1)], durable=False, version=4, stays_s=0.8, away_s=0.1),
        Subscriber(world, "s-wills", [("w/#", 2)], durable=True, ack_delay_s=0.01),
        Subscriber(world, "s-wills-away", [("w/#", 2)], durable=True, stays_s=0.2, away_s=2),
        Toggler(world, "s-toggle", ("n/+/0", 2), ("n/+/1", 2)),
        Subscriber(world, "g-1", [("$share/g/n/#", 2)], durable=True),
        Subscriber(world, "g-2", [("$share/g/n/#", 2)], durable=True, stays_s=0.4, away_s=0.4),
        Subscriber(world, "g-3", [("$share/g/n/#", 2)], durable=True, ack_delay_s=0.03, stays_s=2, away_s=2),
        RetainedWriter(world, "r-w1", ["r/1", "r/2"], durable=False),
        RetainedWriter(world, "r-w2", ["r/3", "r/4"], durable=True),
        RetainedWriter(world, "r-w3", ["r/5"], durable=False),
        RetainedWriter(world, "r-w4", ["r/5"], durable=True),
        *(RetainedReader(world, f"r-r{number}", [f"r/{topic}" for topic in range(1, 6)]) for number in range(3)),
        *(Prober(world, f"probe-{number}") for number in range(3)),
        Mortals(world, "m-a"), Mortals(world, "m-b"), Mortals(world, "m-c"),
        Contender(world, "c-dur", [("n/+/0", 2)], durable=True),
        PahoPublisher(world, "paho-p", 40 * load),
        PahoClient(world, "paho-s", [("n/+/0", 2), ("n/+/1", 1)]),
        Contender(world, "c-eph", [("n/+/2", 1)], durable=False),
    ]
