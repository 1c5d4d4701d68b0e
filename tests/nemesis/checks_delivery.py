"""G1, G2, G3, G4: every session gets what it is owed, QoS 2 once, in order, and nothing else."""

import bisect
import collections
import math

from history import NODE_FAULTS, Violation, matches

TROUBLE_S = 20.0  # so long after a node's fault another one may still be taking over
HOOK_RECOVERY_S = 3.0  # so long after a hook service is back, calls to it may still fail


def lost(tables):
    """A durable session that was subscribed before the message was sent never got it, although its
    publisher was told that it is safe (G1); judged when everything has been drained."""
    if tables.drained is None:
        return
    for session in tables.sessions:
        if not session.durable:
            continue
        for subscription in session.granted():
            if subscription.shared or not subscription.qos:
                continue
            for message in tables.accepted(subscription.filter, subscription.since, subscription.leaving):
                if message not in session.got:
                    yield Violation("lost", "G1", f"{session} never got {message}",
                                    (subscription.since, *tables.told(message)))


def unanswered(tables):
    """What a client sent before it left takes effect although nobody waited for the answer, unless a node or a hook failed
    meanwhile or shortly before. The client's next CONNACK shows that the broker is done with the connection."""
    if tables.drained is None:
        return
    history = tables.history
    kinds = NODE_FAULTS | {"resume", "mended", "join", "hook killed", "hook paused", "hook back"}
    troubles = [place for place, event in enumerate(history) if event.kind in kinds]

    def undisturbed(connection):
        done = min((later.connack for later in tables.of_client[connection.client]
                    if later.opened > connection.opened and later.connack is not None), default=tables.drained)
        # A node that is paused or cut off for longer is not connected to; a full disk lasts for seconds.
        since = history[connection.opened].at - TROUBLE_S
        return connection.gone_by == "client" and not any(history[place].at > since and place < done for place in troubles)

    calm = {number for number, connection in tables.connections.items() if connection.fired and undisturbed(connection)}
    for message, sent in tables.sent.items():
        if history[sent.first].conn not in calm:
            continue
        for session in tables.sessions:
            if session.gone is None and message not in session.got and any(
                    one.qos and not one.shared and one.leaving is None and one.since < sent.first
                    and matches(one.filter, message.topic) for one in session.granted()):
                yield Violation("read and lost", "G1", f"{session} never got {message}", tables.told(message))


def missed(tables):
    """The same for sessions that end with their connection (G3): what came before the end may be cut
    off, but not what stands before a message that did come, and nothing when the connection still stood."""
    for session in tables.sessions:
        if session.durable:
            continue
        for subscription in session.granted():
            if subscription.shared or not subscription.qos:
                continue
            alive = session.gone is None and tables.drained is not None
            before = subscription.leaving if subscription.leaving is not None else session.gone
            for message in tables.accepted(subscription.filter, subscription.since, before):
                if message in session.got:
                    continue
                later = next((other for other in session.streams.get(message.stream, ())
                              if other.number > message.number), None)
                if alive or later:
                    yield Violation("missed", "G3", f"{session} never got {message}"
                                    + (f" but {later}" if later else "") + ", sent after its SUBACK",
                                    (subscription.since, *tables.told(message)))


def awaited(tables):
    """A subscriber's connection stood, and what was sent after its SUBACK did not come in a long time (G3)."""
    for place, event in tables.vain:
        yield Violation("missed", "G3", f"{event.client} waited in vain for {event.message}",
                        (*tables.told(event.message), place))


def duplicated(tables):
    """QoS 2 twice, QoS 0 twice, or QoS 1 twice where neither DUP nor the publisher accounts for it (G2).

    The value of a retained topic, which a new subscription is given, may be a message that comes live as
    well when both happen at once; the RETAIN flag tells the two apart."""
    for session in tables.sessions:
        for message, all_places in session.got.items():
            if len(all_places) < 2 or message not in tables.sent:
                continue
            places = [place for place in all_places if not tables.history[place].info.get("retain")]
            if len(places) < 2:
                continue
            qos = min(tables.history[place].info["qos"] for place in places)
            unmarked = sum(not tables.history[place].info.get("dup") for place in places)
            if (qos != 1 or unmarked > len(tables.sent[message].sends)) and _excused(tables, message, qos, session.durable,
                                                                                     places[-1]):
                continue
            if qos != 1:
                yield Violation("duplicated", "G2", f"{session} got {message} {len(places)} times",
                                tables.told(message))
            elif unmarked > len(tables.sent[message].sends):
                yield Violation("unmarked", "G2", f"{session} got {message} {unmarked} times without DUP",
                                tables.told(message))


def _excused(tables, message, qos, durable, until):
    """Through failover, once is promised for QoS 2 between durable sessions; all others have it while no node
    fails."""
    first = tables.sent[message].first
    publisher = tables.connections[tables.history[first].conn]
    if qos == 2 and durable and publisher.connect.info["durable"]:
        return False
    return _in_trouble(tables, first, until)


def _in_trouble(tables, first, until):
    """Whether one node may have taken over from another between two places."""
    since = tables.history[first].at - TROUBLE_S
    at = bisect.bisect(tables.failovers, since, key=lambda place: tables.history[place].at)
    return at < len(tables.failovers) and tables.failovers[at] < until


def overtaken(tables):
    """A first copy came behind that of a later message of its publisher, topic and QoS (G4).

    What was sent before the SUBACK, or was on its way when an UNSUBSCRIBE came, and is sent again because it was not
    acknowledged, may do that. So may the repeat of what a hook failed on (plugins.md, "Repeats")."""
    begins = [event.at for event in tables.history if event.kind in ("hook killed", "hook paused")]
    ends = [event.at + HOOK_RECOVERY_S for event in tables.history if event.kind == "hook back"]
    hook_faults = list(zip(begins, [*ends, math.inf]))
    for session in tables.sessions:
        if any(subscription.shared for subscription in session.subscriptions):
            continue
        for stream in session.streams.values():
            highest = None
            for message in stream:
                if not _sent_to_subscriber(tables, session, message):
                    continue
                if highest and message.number < highest.number:
                    if _may_repeat_refusal(tables, message, session.got[message][0], hook_faults):
                        continue
                    yield Violation("overtaken", "G4", f"{session} got {message} behind {highest}",
                                    (session.got[highest][0], session.got[message][0]))
                elif not highest or message.number > highest.number:
                    highest = message


def _may_repeat_refusal(tables, message, got, hook_faults):
    """Only MQTT 5.0 goes on after a refusal, and the refusal can be lost with the connection."""
    sends = tables.sent[message].sends
    first = tables.history[sends[0]]
    if len(sends) < 2 or got < sends[1] or tables.connections[first.conn].connect.info.get("version") != 5:
        return False
    return any(begin < tables.history[sends[1]].at and first.at < end for begin, end in hook_faults)


def _sent_to_subscriber(tables, session, message):
    if message not in tables.sent:
        return False
    first, last = tables.sent[message].first, tables.sent[message].sends[-1]
    return any(one.since < first and (one.left is None or first < one.left) and matches(one.filter, message.topic)
               and (last == first or one.leaving is None or last < one.leaving) for one in session.granted())


def groups(tables):
    """A shared group of durable members: each message to one of them, none lost (G1), QoS 2 once (G2)."""
    members = collections.defaultdict(list)
    for session in tables.sessions:
        for subscription in session.granted():
            if subscription.shared:
                members[subscription.filter].append((session, subscription))
    for shared_filter, have in members.items():
        since = max(subscription.since for _, subscription in have)
        got = collections.Counter()
        for session, _ in have:
            got.update({message: len(places) for message, places in session.got.items()})
        for message in tables.accepted(shared_filter, since):
            if tables.drained is not None and not got[message]:
                yield Violation("lost", "G1", f"no member of {shared_filter} got {message}", tables.told(message))
        for message, times in got.items():
            if times > 1 and message.qos == 2 and not _excused(tables, message, 2, True, len(tables.history)):
                yield Violation("duplicated", "G2", f"members of {shared_filter} got {message} {times} times",
                                tables.told(message))


def strangers(tables):
    """Messages that nobody sent, that are damaged, or that were sent after the UNSUBACK."""
    for place, event in enumerate(tables.history):
        if event.kind == "got" and event.info.get("damaged"):
            yield Violation("stranger", "G1", "a message whose bytes nobody sent", (place,))
    for session in tables.sessions:
        left = [one for one in session.subscriptions if one.left is not None]
        for message, places in session.got.items():
            sent = tables.sent.get(message)
            if sent is None:
                if not message.topic.startswith("w/"):
                    yield Violation("stranger", "G1", f"{session} got {message}, which nobody sent", tuple(places))
            elif left and not _wanted(session, message.topic, sent.first):
                yield Violation("stranger", "G3", f"{session} got {message}, sent after its UNSUBACK",
                                tables.told(message))


def _wanted(session, topic, sent):
    return any(matches(one.filter, topic) and (one.left is None or sent < one.left) for one in session.subscriptions)


def sessions(tables):
    """A durable session was there and is not any more (G1)."""
    for place, session, present in tables.present_answers:
        if not present:
            yield Violation("session lost", "G1", f"{session} was not there any more", (session.since, place))
