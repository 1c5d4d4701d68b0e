"""G13: nothing crosses between tenants, and G1 to G7 hold within each.

A tenant's client is named LABEL:ID, and so are its payloads. The label is TENANT@N for the Nth tenant of that name, so
whatever a new tenant inherits from a deleted one is foreign to it. The event "deleting" has a label as its client.
"""

import collections

import checker
from history import Event, Violation

BACK_END = "back-end"  # a global subscriber of $tenant/+/...
TAKEN_OVER = 0x8E
_OMITTED = Event(0, "omitted", "")


def get_label(name):
    """Empty for a global client."""
    return name.rpartition(":")[0]


def get_prefix(label):
    return f"$tenant/{label.partition('@')[0]}/"


def check(history):
    found = [*_find_foreign_messages(history), *_find_foreign_sessions(history)]
    for label in sorted({"", *(get_label(event.client) for event in history)}):
        found += checker.check(list(_select_tenant(history, label)))
    return list(dict.fromkeys(found))  # Each tenant reports the faults of nodes.


def _find_foreign_messages(history):
    for place, event in enumerate(history):
        if event.kind not in ("got", "overheard", "repeated") or not event.message:
            continue
        origin, topic = get_label(event.message.publisher), event.message.topic
        if event.client != BACK_END and origin != get_label(event.client):
            yield Violation("crossed", "G13", f"{event.client} got {event.message}", (place,))
        elif not topic.startswith(get_prefix(origin)) if event.client == BACK_END else topic.startswith("$tenant"):
            yield Violation("wrong prefix", "G13", f"{event.client} got {event.message}", (place,))


def _find_foreign_sessions(history):
    """Only a client's own CONNECT explains a session or a takeover. An unanswered one may take effect at any time."""
    opened, unanswered = collections.defaultdict(list), collections.defaultdict(set)
    for place, event in enumerate(history):
        if event.kind == "connect":
            opened[event.client].append(event.conn)
            unanswered[event.client].add(event.conn)
        elif event.kind == "connack" and not event.info.get("reason"):
            unanswered[event.client].discard(event.conn)
            if event.info["present"] and len(opened[event.client]) == 1:
                yield Violation("foreign session", "G13", f"{event.client} resumed a session that it never began", (place,))
        elif event.kind == "told to go" and event.info["reason"] == TAKEN_OVER:
            if opened[event.client][-1] == event.conn and not unanswered[event.client]:
                yield Violation("taken over", "G13", f"{event.client} was taken over by a stranger", (place,))


def _select_tenant(history, label):
    """The history as if the tenant were alone and the back end were its client, up to its deletion. Places stay the same."""
    for event in history:
        if event.kind == "deleting" and event.client == label:
            return
        if event.client == BACK_END:
            belongs = label and (not event.message or get_label(event.message.publisher) == label)
        else:
            belongs = not event.conn or event.kind == "routed" or get_label(event.client) == label
        if not belongs:
            yield _OMITTED
        elif event.message:
            yield event._replace(message=event.message._replace(topic=event.message.topic.removeprefix(get_prefix(label))))
        elif "filter" in event.info:
            yield event._replace(info={**event.info, "filter": event.info["filter"].removeprefix("$tenant/+/")})
        else:
            yield event
