"""Readers of streams and members of queues. checks_streams.py lists their events."""

import collections
import struct

from actors import Subscriber
from checks_streams import FAILED, FINISHED, REJECTED
from client import UP, decode
from raw_client import PUBACK, packet

MEMBER_WINDOW = 2


class Consumer(Subscriber):
    def __init__(self, world, name, source, subscription, **options):
        super().__init__(world, name, [(subscription, 1)], **options)
        self.source = source

    def _tell_delivery(self, kind, got):
        """Returns (partition, offset)."""
        message, damaged = decode(got.topic, got.payload)
        if damaged:
            self._fault(f"damaged payload on {got.topic}")
        properties = dict(got.properties["user_property"])
        address = tuple(map(int, properties["ternmq-offset"].split(":")))
        self._tell(kind, message, source=self.source, address=address, attempt=int(properties.get("ternmq-attempt", 0)))
        return address


class Reader(Consumer):
    def __init__(self, world, name, stream, start="earliest", durable=False, **options):
        super().__init__(world, name, stream, f"$stream/{stream}@{start}", durable=durable, **options)
        self.start = start
        self.addresses = set()

    def _publish(self, got):
        self.addresses.add(self._tell_delivery("record", got))
        self._answer(PUBACK, got.packet_id)


class Member(Consumer):
    """Finishes most jobs, and fails or rejects the others."""

    def __init__(self, world, name, queue, subscription, **options):
        super().__init__(world, name, queue, subscription, **options)
        self.connect_properties = {"receive_maximum": MEMBER_WINDOW}
        self.is_stalled = False
        self._jobs = collections.deque()  # (packet identifier, address)

    def act(self, now):
        super().act(now)
        while self._jobs and self.state == UP and not self.is_stalled:
            packet_id, address = self._jobs.popleft()
            reason, = self.random.choices((FINISHED, FAILED, REJECTED), (90, 9, 1))
            self._tell("settle", source=self.source, address=address, reason=reason)
            self.link.send(packet(PUBACK, 0, struct.pack("!HB", packet_id, reason)))

    def has_full_window(self):
        return len(self._jobs) == MEMBER_WINDOW

    def _publish(self, got):
        if self.has_full_window():
            self._fault("a job exceeds the Receive Maximum")
        self._jobs.append((got.packet_id, self._tell_delivery("job", got)))

    def _forget_connection(self):
        super()._forget_connection()
        self._jobs.clear()
