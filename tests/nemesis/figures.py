"""How long a fault is felt, from the history of a run: for each kill -9, SIGSTOP and SIGTERM of a node of a
whole cluster, and when one is told to leave

    publish     until a message for durable sessions is acknowledged that a client of another node sends afterwards
    moved       the same where no publisher was on another node: they wait until their older connections have surely ended
    unanswered  where the next fault came before any acknowledgement: how long there had been none
    gap         the longest time without a message for a subscriber of everything whose connection is another node's

and for each lost disk, from the start of its node until no copy is missing. Behind a balancer nobody knows whose a
connection is, so there is only the last.
"""

import collections
import math

from history import NODE_FAULTS

FAULTS = {"kill": "kill -9", "pause": "SIGSTOP", "term": "SIGTERM", "leave": "leaving"}
WATCHED = ("s-eph", "s-dur")


class Figures:
    """Of all acts of a run."""

    def __init__(self):
        self._found = collections.defaultdict(lambda: collections.defaultdict(list))

    def add(self, history):
        _gather(history, self._found)

    def summary(self):
        return {name: {what: _summary(values) for what, values in each.items()} for name, each in sorted(self._found.items())}


def _gather(history, found):
    nodes = {event.conn: event.info.get("node") for event in history if event.kind == "connect"}
    standing, direct = set(), "haproxy" not in nodes.values()
    for place, event in enumerate(history):
        if event.kind == "suback" or (event.kind == "connack" and event.client not in WATCHED):
            standing.add(event.conn)
        if event.kind == "copied":
            found["lost disk"]["copied"].append(event.info["took_s"])
        if event.kind in FAULTS and event.info.get("whole") and direct:
            name = FAULTS[event.kind] + (" of the leading node" if event.info["leads"] else " of another node")
            for what, seconds in _felt(history, place, nodes, frozenset(standing)).items():
                found[name][what].append(seconds)


def _felt(history, place, nodes, standing):
    """Seconds, by the names of the file comment."""
    hit, sent, publish = history[place], set(), None
    last, gap, name = {}, None, "moved"
    for event in history[place:]:
        after = event.at - hit.at
        if (publish is not None and after > publish + 1) or (event.kind in NODE_FAULTS and event is not hit):
            break
        if nodes.get(event.conn, hit.client) == hit.client:
            continue
        if event.kind == "send" and event.message.qos and event.message.topic.startswith("n/"):
            sent.add(event.message)
            if event.conn in standing:
                name = "publish"
        elif event.kind == "acked" and publish is None and event.message in sent and event.info["reason"] < 0x80:
            publish = after
        elif event.kind == "got" and event.client in WATCHED and event.conn in standing:
            gap = max(gap or 0.0, event.at - last.get(event.conn, hit.at))
            last[event.conn] = event.at
    if publish is None:
        return {"unanswered": after} if sent else {}
    return {name: publish} if gap is None else {name: publish, "gap": gap}


def _summary(values):
    values = sorted(values)
    return {"count": len(values), "p50_ms": round(values[len(values) // 2] * 1000),
            "p99_ms": round(values[math.ceil(0.99 * len(values)) - 1] * 1000), "max_ms": round(values[-1] * 1000)}
