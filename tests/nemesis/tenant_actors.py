"""The clients of one tenant. All tenants, and the global clients, use the same identifiers and topics."""

import types

from world import Link  # makes the test support importable
from actors import Contender, Mortals, Publisher, RetainedReader, RetainedWriter, Subscriber
from checks_tenants import get_prefix
from client import AWAY, UP, Client, encode
from history import Message

MESSAGES_PER_S = 15  # of each publisher
RETAINED_TOPICS = ["r/1", "r/2"]


class Resident(Client):
    """Always has a retained message and a retained will, whose topics no successor overwrites."""

    wills = 0
    has_stored = False

    def act(self, now):
        super().act(now)
        if self.state == AWAY and not self.world.draining:
            self.wills += 1
            will = Message(self.name, f"w/{self.name}", 2, self.wills)
            self.connect(now, (will, encode(will, 0), True))
        elif self.state == UP and not self.flow:
            if not self.has_stored:
                self.publish(f"k/{self.name}", 1, retain=True)
            elif self.world.draining:
                self.leave()

    def on_finished(self, out, reason):
        self.has_stored = reason < 0x80

    def idle(self):
        return self.state == AWAY


class Tenant:
    """The world as a tenant's clients see it. `ports`: its listener on each node. The label is empty for global clients."""

    def __init__(self, world, label, ports):
        self._world, self.label, self._ports = world, label, ports
        self.retained = {}
        self.is_deleted = False
        self.resident = Resident(self, self._qualify("resident"))
        self.watcher = Subscriber(self, self._qualify("s-all"), [("#", 2)], durable=True)
        self.absentee = Subscriber(self, self._qualify("s-away"), [("n/#", 2), ("w/#", 2)], durable=True, away=True)
        self.clients = [self.resident, self.watcher, self.absentee, *self._make_load()]
        # A global client, whose messages belong to the tenant.
        self.commanders = [Publisher(world, self._qualify(f"commander-{label}"), MESSAGES_PER_S, durable=True,
                                     topics=[get_prefix(label) + "n/commands"])] if label else []
        world.actors += self.clients + self.commanders

    def __getattr__(self, name):
        return getattr(self._world, name)

    def open(self, owner, _elsewhere=None):
        node = self.random.choice(self.nodes)
        if self.is_deleted or not node.up:
            return None
        try:
            link = Link(self._world, owner, types.SimpleNamespace(name=node.name, place=node.place, port=self._ports[node]))
        except OSError:
            return None
        self.tell("routed", node.name, link.number)
        return link

    def has_data(self):
        return self.resident.has_stored and self.absentee.has_been() and self.watcher.taken > 10

    def make_reader(self, name):
        return RetainedReader(self, self._qualify(name), RETAINED_TOPICS)

    def _qualify(self, name):
        return f"{self.label}:{name}" if self.label else name

    def _make_load(self):
        name = self._qualify
        return [
            Publisher(self, name("p-dur"), MESSAGES_PER_S, durable=True, breaks_s=3, topics=["n/0", "n/1"]),
            Publisher(self, name("p-eph4"), MESSAGES_PER_S, durable=False, version=4, topics=["n/0", "n/1"]),
            Subscriber(self, name("s-flaky4"), [("n/#", 2)], durable=True, version=4, stays_s=1),
            Subscriber(self, name("s-eph"), [("n/+", 2)], durable=False),
            Subscriber(self, name("g-1"), [("$share/g/n/#", 2)], durable=True),
            Subscriber(self, name("g-2"), [("$share/g/n/#", 2)], durable=True, stays_s=1),
            RetainedWriter(self, name("r-w"), RETAINED_TOPICS, durable=True, rate=5),
            self.make_reader("r-r"),
            Mortals(self, name("m")),
            Contender(self, name("c-dur"), [("n/0", 2)], durable=True),
        ]
