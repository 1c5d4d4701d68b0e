"""Checks G12 in the history of a sink run.

Additional events, in which address is (partition, offset):

    defined    the sink in client exists; {filter}
    row        a row of a sink's table, in the order of insertion; {source, address}
    record     a reader gets a dead letter; {source, address}
"""

import checker
from checks_streams import find_copies, find_reordering, select
from history import Tables, Violation, matches

BAD_EVERY = 97  # The tables reject each message whose number is a multiple of this.


def check(history):
    tables = Tables(history)
    return checker.check(history) + [violation._replace(promise="G12") for place, event in select(history, "defined")
                                     for violation in check_sink(tables, event.client, event.info["filter"], place)]


def check_sink(tables, name, topic_filter, since):
    rows, dead, last_offsets = {}, {}, {}
    for place, event in select(tables.history, "row", "record"):
        partition, offset = event.info["address"]
        if event.info["source"] == name:
            if offset <= last_offsets.get(partition, -1):
                yield Violation("written again", "G12", f"the row follows offset {last_offsets[partition]}", (place,))
            rows[place], last_offsets[partition] = event.message, offset
        elif event.info["source"] == f"{name}.dead":
            dead[partition, offset] = event.message
        else:
            continue
        if (place in rows) == (event.message.number % BAD_EVERY == 0) or not matches(topic_filter, event.message.topic):
            yield Violation("misplaced", "G12", f"{event.info['source']} has {event.message}", (place,))
    yield from find_copies(tables, name, rows | dead)
    yield from find_reordering(tables, name, rows)
    if tables.drained:
        kept, owed = {*rows.values(), *dead.values()}, list(tables.accepted(topic_filter, since))
        yield from (Violation("lost", "G12", f"{name} lost {one}", tables.told(one)) for one in owed if one not in kept)
        if not owed:
            yield Violation("unused", "G12", f"no message for {name} was acknowledged")
