"""Publishers that do not behave like the others: one leaves without waiting for answers, one provokes refusals."""

from actors import Publisher
from client import AWAY, UP, Client, encode
from history import Message
from raw_client import DISCONNECT, packet, publish_packet


class FireAndLeave(Client):
    """A short script, run again and again: it connects, pipelines a burst with one retained message, and closes. It never
    resends. checks_delivery.unanswered() says when the burst is owed all the same."""

    RETAINED_TOPICS = 8

    def __init__(self, world, name, durable):
        super().__init__(world, name, version=4, durable=durable)
        self._runs, self._next = 0, 0.0

    def act(self, now):
        super().act(now)
        if self.state == AWAY and not self.world.draining and now >= self._next:
            self.connect(now)
        elif self.state == UP:
            self._fire()
            self._next = now + self.random.choice((0, 0.5, 1.0))

    def idle(self):
        return self.state == AWAY

    def _fire(self):
        self._runs += 1
        count = self.random.choice((1, 2, 5, 5, 80))  # the last is above the broker's receive maximum
        retained = self.random.randrange(count)
        for index in range(count):
            topic = f"x/{self.name}"
            if index == retained:
                topic += f"/{self._runs % self.RETAINED_TOPICS}"
                self.world.retained.setdefault(topic, None)  # so that it is deleted at the end of the act
            message = Message(self.name, topic, 1, self._next_number(topic, 1))
            self._tell("send", message, retain=index == retained, unanswered=True)
            self.link.send(publish_packet(topic, encode(message, 20), 1, index + 1, self.version, retain=index == retained))
        if self.random.random() < 0.5:
            self._tell("disconnect")
            self.link.send(packet(DISCONNECT, 0, b""))
        self.link.flush()
        self.drop()


class OftenRefused(Publisher):
    """A durable QoS 2 publisher that often breaks its connection and reuses its packet identifiers at once. Half of its
    repeats, and some new messages, have more user properties than the broker takes."""

    def __init__(self, world, name, rate):
        super().__init__(world, name, rate, durable=True, breaks_s=0.3)
        self.qos, self.window = (2,), 2

    def publish_properties(self, again):
        return {"user_property": [("k", "v")] * 200} if self.random.random() < (0.5 if again else 0.1) else None

    def _next_packet_id(self):
        self._packet_id = 0
        return super()._next_packet_id()
