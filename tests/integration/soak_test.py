"""Several dozen clients that mix everything for less than a minute, and an account of every message.

Shown: each acknowledged QoS 1 and 2 message reaches every subscriber that had its SUBACK before it was
sent (G1 without crashes, G3), QoS 2 exactly once (G2) although publishers and durable subscribers
break their connections all the time, the order of first copies per publisher, topic and QoS (G4), one
value of a retained message (G7), one publication of each will (G6). Four reactors, so that most
messages pass from one to another.

The random choices come from one seed, which is printed; TERN_TEST_SEED repeats a run as far as
threads allow, TERNMQ_SOAK_MESSAGES (per publisher) makes it longer.
"""

import collections
import os
import random
import struct
import threading
import time

from harness import OwnBrokerTest, SLOWNESS, is_ternmq, main, wait_for
from raw_client import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, SUBSCRIBE, Closed, RawClient, packet, text, unique
from support.seed import SEED

MESSAGES = int(os.environ.get("TERNMQ_SOAK_MESSAGES", "700"))
PUBLISHERS, TOPICS = 8, 3
DEADLINE_S = 60

BODY = struct.Struct("!HBBI")  # publisher, topic, QoS, number of its (publisher, topic, QoS)


class Stop(Exception):
    pass


class Account:
    """What one receiver got: checks order and repetition as messages come. Fed by one thread."""

    def __init__(self, name, exactly_once=True):
        self.name, self.exactly_once = name, exactly_once
        self.last = collections.defaultdict(lambda: -1)  # stream -> highest number seen
        self.seen = collections.Counter()  # stream -> different numbers
        self.repeated = collections.Counter()
        self.faults = []

    def add(self, body):
        publisher, topic, qos, number = BODY.unpack_from(body)
        stream = (publisher, topic, qos)
        if number <= self.last[stream]:
            # Only QoS 1 may come again. A first copy behind a later one would be missing in `seen`.
            self.repeated[qos] += 1
            if qos != 1:
                self.faults.append(f"{self.name}: QoS {qos} message {number} of {stream} came again or too late")
            return
        if qos and number != self.last[stream] + 1:
            self.faults.append(f"{self.name}: {stream} jumped from {self.last[stream]} to {number}")
        self.last[stream] = number
        self.seen[stream] += 1


class Worker(threading.Thread):
    """A thread whose failure fails the test."""

    def __init__(self, soak, name):
        super().__init__(name=name, daemon=True)
        self.soak, self.random = soak, random.Random(f"{SEED} {name}")
        self.error = None

    def run(self):
        try:
            self.work()
        except Stop:
            pass
        except Exception as error:  # pylint: disable=broad-except
            self.error = f"{self.name}: {type(error).__name__}: {error}"
            self.soak.failed.set()

    def check(self):
        if self.soak.failed.is_set() or time.monotonic() > self.soak.end:
            raise Stop


class Publisher(Worker):
    """Durable; publishes all QoS to its topics in a window of 20, and now and then breaks its connection
    and takes its unacknowledged flows up again."""

    def __init__(self, soak, number):
        super().__init__(soak, f"publisher-{number}")
        self.number, self.version = number, 4 + number % 2
        self.client_id = unique("soak-publisher")
        self.numbers = collections.Counter()
        self.open = {}  # packet id -> [QoS, topic, body, PUBREC has come]
        self.cuts = 0
        self.client = self.connect(False)

    def connect(self, present):
        options = {"props": {"session_expiry_interval": 300}} if self.version == 5 else {}
        client = RawClient(self.soak.port, self.version, self.client_id, clean=False, deadline_s=20, **options)
        if client.connack.session_present != present:
            raise AssertionError(f"session present {client.connack.session_present}")
        return client

    def work(self):
        for _ in range(MESSAGES):
            self.check()
            while len(self.open) >= 20:
                self.step()
            self.publish()
            if self.random.random() < 0.005:
                self.cut()
        while self.open:
            self.check()
            self.step()
        for topic in range(TOPICS):
            self.client.publish_acked(self.soak.topic(self.number, topic) + "/last", str(self.number), retain=True)
        self.client.disconnect()

    def publish(self):
        topic, qos = self.random.randrange(TOPICS), self.random.choice((0, 1, 1, 2, 2))
        stream = (self.number, topic, qos)
        size = self.random.choice((0, 0, 50, 500, 3000))
        body = BODY.pack(*stream, self.numbers[stream]) + b"." * size
        self.numbers[stream] += 1
        name = self.soak.topic(self.number, topic)
        packet_id = None
        if qos:
            packet_id = self.client.packet_id()
            while packet_id in self.open:
                packet_id = self.client.packet_id()
            self.open[packet_id] = [qos, name, body, False]
        self.client.publish(name, body, qos, packet_id)

    def step(self):
        got = self.client.receive()
        flow = self.open.get(got.packet_id) if got.kind in (PUBACK, PUBREC, PUBCOMP) else None
        # A PUBREL that went out again on a new connection may find its identifier done with.
        forgotten = got.kind == PUBCOMP and got.reason == 0x92
        if flow is None or got.reason >= 0x80 and not forgotten:
            raise AssertionError(f"unexpected {got}")
        if got.kind == PUBREC:
            flow[3] = True
            self.client.ack(PUBREL, got.packet_id)
        else:
            del self.open[got.packet_id]

    def cut(self):
        self.cuts += 1
        (self.client.close if self.random.random() < 0.5 else self.client.reset)()
        self.client = self.connect(True)
        # The flows go on in their order; a PUBREC that was lost with the connection comes again.
        for packet_id, (qos, name, body, received) in list(self.open.items()):
            if received:
                self.client.ack(PUBREL, packet_id)
            else:
                self.client.publish(name, body, qos, packet_id, dup=True)


class Subscriber(Worker):
    """Subscribes and keeps an account. A durable one breaks its connection now and then."""

    def __init__(self, soak, number, filters, version, durable=False, qos=2):
        super().__init__(soak, f"{'durable' if durable else 'steady'}-{number}")
        self.filters, self.version, self.durable, self.qos = filters, version, durable, qos
        self.client_id = unique("soak-subscriber")
        self.account = Account(self.name)
        self.received = set()  # packet ids of QoS 2 that PUBREL has not released
        self.cuts = 0
        self.client = self.connect(False)
        for one in filters:
            if self.client.subscribe(one, qos=qos).reasons != [qos]:
                raise AssertionError("SUBACK refused")

    def connect(self, present):
        options = {"clean": not self.durable}
        if self.durable and self.version == 5:
            options["props"] = {"session_expiry_interval": 300, "receive_maximum": 50}
        client = RawClient(self.soak.port, self.version, self.client_id, deadline_s=20, **options)
        if client.connack.session_present != present:
            raise ValueError(f"session present {client.connack.session_present}")
        return client

    def work(self):
        while not self.soak.finished.is_set():
            try:
                self.take(self.client.receive(0.5))
            except Closed:
                raise
            except AssertionError:
                self.check()
                continue
            if self.durable and self.random.random() < 0.001:
                self.cuts += 1
                (self.client.close if self.random.random() < 0.5 else self.client.reset)()
                self.client = self.connect(True)
        self.client.close()

    def take(self, got):
        if got.kind == PUBREL:
            self.received.discard(got.packet_id)
            self.client.ack(PUBCOMP, got.packet_id)
        elif got.kind == PUBLISH and got.topic.endswith("/last"):
            if got.qos:
                self.client.ack(PUBACK, got.packet_id)
        elif got.kind == PUBLISH:
            if got.qos != 2 or got.packet_id not in self.received:
                self.account.add(got.payload)
            if got.qos == 1:
                self.client.ack(PUBACK, got.packet_id)
            elif got.qos == 2:
                self.received.add(got.packet_id)
                self.client.ack(PUBREC, got.packet_id)
        else:
            raise ValueError(f"unexpected {got}")


class Member(Subscriber):
    """Member of a shared group: order and completeness hold for the group, so it only collects."""

    def __init__(self, soak, number, version):
        self.bodies = collections.Counter()
        super().__init__(soak, number, [f"$share/soakers/{soak.stem}/+/+"], version)
        self.name = f"member-{number}"
        self.account.add = lambda body: self.bodies.update([BODY.unpack_from(body)])


class WillWatcher(Subscriber):
    """Counts wills. Each comes from a client of its own, so no order is promised between them."""

    def __init__(self, soak):
        self.bodies = collections.Counter()
        super().__init__(soak, "wills", [soak.stem + "-wills"], 5, qos=1)
        self.account.add = lambda body: self.bodies.update([BODY.unpack_from(body)])


class Churner(Worker):
    """Connects, subscribes here and there, takes itself over, leaves retained messages and breaks off
    in every way: must disturb nobody."""

    def __init__(self, soak, number):
        super().__init__(soak, f"churner-{number}")
        self.rounds = 0

    def work(self):
        client_id = unique("soak-churner")
        while not self.soak.finished.is_set():
            self.check()
            version = self.random.choice((4, 5))
            clean = self.random.random() < 0.5
            options = {"props": {"session_expiry_interval": self.random.choice((0, 1, 60))}} if version == 5 else {}
            client = RawClient(self.soak.port, version, client_id, clean=clean, deadline_s=20, **options)
            with client:
                for _ in range(self.random.randrange(4)):
                    wanted = self.random.choice((f"{self.soak.stem}/#", f"{self.soak.stem}/1/+", "churn/+/x", "churn/#",
                                                 f"$share/churn/{self.soak.stem}/#"))
                    self.request(client, wanted)
                for _ in range(self.random.randrange(4)):
                    client.publish(f"churn/{self.random.randrange(50)}/x", b"c" * self.random.randrange(3000),
                                   retain=self.random.random() < 0.5)
                if self.random.random() < 0.3:
                    RawClient(self.soak.port, version, client_id, clean=True).close()  # takes over
                elif self.random.random() < 0.5:
                    client.reset()
            self.rounds += 1
            time.sleep(self.random.random() * 0.1)

    def request(self, client, wanted):
        """Sends SUBSCRIBE and never looks at the answer."""
        body = struct.pack("!H", client.packet_id()) + (b"\0" if client.version == 5 else b"")
        client.send(packet(SUBSCRIBE, 2, body + text(wanted) + bytes([self.random.randrange(3)])))


class Doomed(Worker):
    """Connects with a will and dies, again and again; each will must be published once."""

    def __init__(self, soak, number):
        super().__init__(soak, f"doomed-{number}")
        self.number, self.deaths = number, 0

    def work(self):
        while not self.soak.finished.is_set() and self.deaths < 60:
            self.check()
            body = BODY.pack(1000 + self.number, 0, 1, self.deaths)
            client = RawClient(self.soak.port, 4 + self.deaths % 2, unique("soak-doomed"), deadline_s=20,
                               will={"topic": self.soak.stem + "-wills", "payload": body, "qos": 1})
            client.publish_acked(f"churn/{self.number}/doomed", b"alive")
            (client.close if self.deaths % 2 else client.reset)()
            self.deaths += 1
            time.sleep(0.05)


class Soak(OwnBrokerTest):
    def topic(self, publisher, topic):
        return f"{self.stem}/{publisher}/{topic}"

    def paho(self, number):
        """A paho client with its own thread that keeps an account."""
        import paho.mqtt.client as mqtt
        account = Account(f"paho-{number}")
        client = mqtt.Client(client_id=unique("soak-paho"), protocol=4 + number % 2)
        ready = threading.Event()
        client.on_connect = lambda c, *_: c.subscribe(f"{self.stem}/+/+", 2)
        client.on_subscribe = lambda *_: ready.set()
        client.on_message = lambda c, u, message: account.add(message.payload)
        client.connect("127.0.0.1", self.port)
        client.loop_start()
        self.addCleanup(client.loop_stop)
        self.addCleanup(client.disconnect)
        self.assertTrue(ready.wait(20), "paho got no SUBACK")
        return account

    def test_every_acknowledged_message_arrives(self):
        print(f"seed {SEED}, {PUBLISHERS} publishers with {MESSAGES} messages each")
        broker = self.start({"node.threads": 4, "mqtt.max_queued_messages": 1_000_000, "mqtt.max_queued_bytes": "1GiB",
                             "mqtt.max_output_bytes": "256MiB", "mqtt.output_high_water": "128MiB"})
        self.port, self.stem = broker.port, unique("soak")
        self.failed, self.finished = threading.Event(), threading.Event()
        begin = time.monotonic()
        self.end = begin + DEADLINE_S * SLOWNESS
        everything, mine = f"{self.stem}/+/+", [f"{self.stem}/{number}/+" for number in range(PUBLISHERS)]
        steady = [Subscriber(self, number, filters, 4 + number % 2) for number, filters in
                  enumerate([[everything], [everything], mine[:4], mine[4:], [f"{self.stem}/#"], [f"{self.stem}/+/1"]])]
        durable = [Subscriber(self, number, filters, 4 + number % 2, durable=True) for number, filters in
                   enumerate([[everything], [everything], mine[::2], mine[1::2], [f"{self.stem}/+/2"]])]
        members = [Member(self, number, 4 + number % 2) for number in range(4)]
        wills = WillWatcher(self)
        pahos = [self.paho(number) for number in range(2)]
        publishers = [Publisher(self, number) for number in range(PUBLISHERS)]
        doomed = [Doomed(self, number) for number in range(2)]
        churners = [Churner(self, number) for number in range(4)]
        receivers = [*steady, *durable, *members, wills]
        workers = [*receivers, *publishers, *doomed, *churners]
        for worker in workers:
            worker.start()
        for worker in [*publishers, *doomed]:
            worker.join()
        published = time.monotonic() - begin
        sent = collections.Counter()
        for publisher in publishers:
            sent.update(publisher.numbers)
        accounts = [(one.account, one.filters) for one in [*steady, *durable]]
        accounts += [(account, [everything]) for account in pahos]
        deaths = collections.Counter((1000 + one.number, 0, 1, death) for one in doomed for death in range(one.deaths))
        if not self.failed.is_set():
            self.settle(accounts, members, wills, sent, deaths)
        self.finished.set()
        for worker in workers:
            worker.join(30)
        faults = [worker.error for worker in workers if worker.error]
        if time.monotonic() > self.end:
            faults.append(f"not finished after {DEADLINE_S} s")
        for account, filters in accounts:
            faults += account.faults[:3] + self.missing(account, filters, sent)[:3]
        faults += self.group_faults(members, sent)
        if wills.bodies != deaths:
            faults.append(f"wills missing: {list(deaths - wills.bodies)[:5]}, too many: {list(wills.bodies - deaths)[:5]}")
        print(f"{sum(sent.values())} messages in {published:.1f} s, {sum(sum(a.seen.values()) for a, _ in accounts)} counted "
              f"arrivals, {sum(p.cuts for p in publishers)} + {sum(s.cuts for s in durable)} broken connections, "
              f"{sum(c.rounds for c in churners)} rounds of churn, {sum(deaths.values())} wills, QoS 1 repeated "
              f"{sum(a.repeated[1] for a, _ in accounts)} times")
        if faults:
            self.fail(f"seed {SEED}\n" + "\n".join(faults))
        self.assertGreater(sum(p.cuts for p in publishers), 5)
        self.retained_are_the_last(broker)
        broker.stop()

    def streams(self, filters, sent):
        """The (publisher, topic, QoS) of QoS 1 and 2 that these filters match."""
        wanted = []
        for publisher, topic, qos in sent:
            name = self.topic(publisher, topic).split("/")
            for one in filters:
                levels = one.split("/")
                if levels[-1] == "#" or all(level in ("+", part) for level, part in zip(levels, name)):
                    wanted.append((publisher, topic, qos))
                    break
        return [stream for stream in wanted if stream[2]]

    def missing(self, account, filters, sent):
        return [f"{account.name}: {account.seen[stream]} of {sent[stream]} of {stream}"
                for stream in self.streams(filters, sent) if account.seen[stream] != sent[stream]]

    def group_faults(self, members, sent):
        """Each acknowledged message at one member: QoS 1 at least once, QoS 2 exactly once."""
        total = sum((member.bodies for member in members), collections.Counter())
        faults = []
        for stream, count in sent.items():
            numbers = [total[(*stream, number)] for number in range(count)]
            if stream[2] == 1 and 0 in numbers:
                faults.append(f"group: {numbers.count(0)} of {stream} are missing")
            if stream[2] == 2 and set(numbers) - {1}:
                faults.append(f"group: {stream} came {sorted(set(numbers))} times")
        if min(sum(member.bodies.values()) for member in members) == 0:
            faults.append("group: a member got nothing")
        return faults[:5]

    def settle(self, accounts, members, wills, sent, deaths):
        """Waits until everything has arrived, or long enough to call it lost."""
        def arrived():
            if self.failed.is_set():
                return True
            return (not any(self.missing(account, filters, sent) for account, filters in accounts)
                    and not self.group_faults(members, sent) and wills.bodies == deaths)

        try:
            wait_for(arrived, "all messages to arrive", max(10, self.end - time.monotonic()), poll_s=0.1)
        except AssertionError:
            pass  # told in detail by the caller

    def retained_are_the_last(self, broker):
        with RawClient(broker.port, 5) as late:
            late.subscribe(f"{self.stem}/+/+/last", qos=1)
            got = {}
            for _ in range(PUBLISHERS * TOPICS):
                one = late.expect(PUBLISH)
                late.ack(PUBACK, one.packet_id)
                got[one.topic] = one.payload
        self.assertEqual(got, {self.topic(publisher, topic) + "/last": str(publisher).encode()
                               for publisher in range(PUBLISHERS) for topic in range(TOPICS)})
        if is_ternmq():
            self.assertGreaterEqual(broker.metric("ternmq_retained_messages"), PUBLISHERS * TOPICS)


if __name__ == "__main__":
    main()
