"""Checks G11 in the history of a stream run. Readers have no filter, and nothing that they read is trimmed.

Additional events, in which address is (partition, offset):

    defined    the creation of the stream or queue in client has returned; {filter, is_queue}
    record     a reader gets a message; {source, address}
    job        a member gets a message; {source, address, attempt}
    settle     a member sends PUBACK; {source, address, reason}
"""

import collections

import checker
from history import Tables, Violation

FINISHED, FAILED, REJECTED = 0x00, 0x80, 0x99


def check(history):
    tables = Tables(history)
    records = collections.defaultdict(dict)  # source -> address -> message
    found = checker.check(history)
    for place, event in select(history, "record", "job"):
        first = records[event.info["source"]].setdefault(event.info["address"], event.message)
        if first != event.message:
            found.append(Violation("offset reused", "G11", f"{first} had the same offset", (place,)))
    found += [*find_gaps(tables), *find_falling_attempts(tables)]
    for source, messages in records.items():
        found += find_copies(tables, source, messages)
    for place, event in select(history, "defined") if tables.drained else ():
        name = event.client
        if event.info["is_queue"]:
            kept = {records[name][settle.info["address"]] for _, settle in select(history, "settle")
                    if settle.info["source"] == name and settle.info["reason"] == FINISHED}
            kept.update(records[f"{name}.dead"].values())
        else:
            kept = set(records[name].values())
            found += find_reordering(tables, name, records[name])
        owed = list(tables.accepted(event.info["filter"], place))
        found += [Violation("lost", "G11", f"{name} lost {one}", tables.told(one)) for one in owed if one not in kept]
        if not owed:
            found.append(Violation("unused", "G11", f"no message for {name} was acknowledged"))
    return found


def select(history, *kinds):
    return ((place, event) for place, event in enumerate(history) if event.kind in kinds)


def find_copies(tables, source, messages):
    """Only a QoS 1 publisher's own retransmission is a new record, and a record is at most one dead letter."""
    for message, copies in collections.Counter(messages.values()).items():
        sends = len(tables.sent[message].sends) if message in tables.sent else 0
        if copies > sends or (copies > 1 and message.qos != 1):
            yield Violation("appended twice", "G11", f"{source} has {message} {copies} times", tables.told(message))


def find_reordering(tables, source, messages):
    latest = {}
    for message in dict.fromkeys(messages[address] for address in sorted(messages)):
        before = latest.get(message.stream, message)
        if message.number < before.number:
            yield Violation("overtaken", "G11", f"{source} has {message} after {before}", tables.told(message))
        latest[message.stream] = message


def find_gaps(tables):
    """A connection reads consecutive offsets. The next one of its session may go back, but not ahead."""
    expected, ends = {}, {}  # the next offset of each partition: by connection, and by session
    for place, event in select(tables.history, "record"):
        partition, offset = event.info["address"]
        session = tables.connections[event.conn].session
        end = ends.get((session, partition), offset)
        wanted = expected.get((event.conn, partition), min(offset, end))
        if offset != wanted:
            yield Violation("gap" if offset > wanted else "repeat", "G11", f"{event.client} expected offset {wanted}", (place,))
        expected[event.conn, partition] = offset + 1
        ends[session, partition] = max(end, offset + 1)


def find_falling_attempts(tables):
    """A paused node may deliver an old attempt late, but not on the connection of a later one, or on a newer connection."""
    deliveries = collections.defaultdict(list)
    for place, event in select(tables.history, "job"):
        earlier = deliveries[event.info["source"], event.info["address"]]
        for first_place, first in earlier:
            is_ordered = first.conn == event.conn or first_place < tables.connections[event.conn].opened
            if is_ordered and event.info["attempt"] < first.info["attempt"]:
                yield Violation("attempt fell", "G11", str(event.message), (first_place, place))
        earlier.append((place, event))
