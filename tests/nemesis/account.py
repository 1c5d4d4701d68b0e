"""in = delivered + queued + dropped by reason: the broker's metrics against a small load that is known
message by message, after everything else has become quiet."""

import time

from actors import Publisher, Subscriber
from checker import check_account

ROUNDS, UNWANTED = 300, 50


class _Numbers:
    """The metrics of one moment, summed over all nodes."""

    def __init__(self, nodes):
        self._series = [series for node in nodes if node.up for series in node.metrics()]

    def of(self, name, **labels):
        return int(sum(value for found, have, value in self._series
                       if found == name and all(have.get(key) == want for key, want in labels.items())))


def find_pending_will_delay_s(history):
    """The longest delay of a will that nobody has received and whose session was not resumed; 0 if there is none."""
    pending = {}
    for event in history:
        if event.kind == "connect" and event.info.get("delay_s"):
            pending[event.client] = event
        elif event.kind == "connack" and event.client in pending and event.conn != pending[event.client].conn:
            del pending[event.client]
        elif event.kind == "got" and event.message:
            pending.pop(event.message.publisher, None)
    return max((event.info["delay_s"] for event in pending.values()), default=0)


def run(world, settle):
    """Violations of the account, and the account itself. `settle` lets the world turn until it is quiet."""
    if delay_s := find_pending_will_delay_s(world.history):
        due = world.now() + delay_s + 1
        settle("the delayed wills", until=lambda: world.now() > due and all(actor.idle() for actor in world.actors))
    online = Subscriber(world, "a-online", [("a/wanted", 2)], durable=True)
    direct = Subscriber(world, "a-direct", [("a/wanted", 2)], durable=False)
    away = Subscriber(world, "a-away", [("a/wanted", 2)], durable=True, away=True)
    publisher = Publisher(world, "a-publisher", 0, durable=False)
    everybody = world.actors
    world.actors = [online, direct, away, publisher]  # the others keep still
    world.draining = False
    settle("the account's clients", until=lambda: away.has_been() and online.settled()
           and direct.settled() and publisher.idle())
    begin, place = _Numbers(world.nodes), len(world.history)
    by_qos = [0, 0, 0]
    for number in range(ROUNDS + UNWANTED):
        qos = number % 3
        settle("room in the window", until=lambda: len(publisher.flow) < publisher.window)
        publisher.publish("a/unwanted" if number >= ROUNDS else "a/wanted", qos)
        by_qos[qos] += 1
    settle("the account's messages", until=publisher.idle)

    def expected():
        got = sum(event.kind in ("got", "repeated", "overheard") for event in world.history[place:])
        now = _Numbers(world.nodes)

        def delta(name, **labels):
            return now.of(name, **labels) - begin.of(name, **labels)

        account = {f"received QoS {qos}": (delta("ternmq_messages_received_total", qos=str(qos)), by_qos[qos])
                   for qos in range(3)}
        account["sent"] = (delta("ternmq_messages_sent_total"), got)
        account["queued"] = (delta("ternmq_queued_messages"), 2 * ROUNDS // 3)
        account["dropped, no subscriber"] = (delta("ternmq_messages_dropped_total", reason="no_subscriber"), UNWANTED)
        account["dropped, offline"] = (delta("ternmq_messages_dropped_total", reason="offline_qos0"), ROUNDS // 3)
        account["in = delivered + queued + dropped"] = (
            delta("ternmq_messages_sent_total") + delta("ternmq_queued_messages")
            + delta("ternmq_messages_dropped_total"), 3 * ROUNDS + UNWANTED)
        return account

    account = _until_right(world, expected)
    away.fetch = world.draining = True
    settle("the account's last messages", until=lambda: away.taken == 2 * ROUNDS // 3 and away.idle())
    world.actors = everybody + world.actors
    account.update(_until_right(world, lambda: {"queued in the end": (_Numbers(world.nodes).of("ternmq_queued_messages"),
                                                                      0)}))
    return check_account(account), account


def _until_right(world, read, deadline_s=10.0):
    """Numbers of several threads need a moment to agree."""
    end = time.monotonic() + deadline_s
    while check_account(account := read()) and time.monotonic() < end:
        for _ in range(20):
            world.round()
    return account
