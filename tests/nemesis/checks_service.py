"""G14: finds the time from which a cluster served while a fault lasted. Pure; service_monitor.py collects the input."""

import itertools
import math
import typing


class Attempt(typing.NamedTuple):
    """A new client that connected to a ready node and published."""

    node: str
    began: float
    served_at: float = math.inf  # when its last message was acknowledged
    failure: str = ""


class Outage(typing.NamedTuple):
    until: float  # infinite if service did not return
    reason: str


def find_last_outage(attempts, unready, began, ended, timeout_s):
    """Returns the last outage under a fault that lasted from `began` to `ended`.

    Some node must serve a client at least every `timeout_s`. A ready node has as long to serve each client, or else to stop
    being ready. `unready` has a pair (node, time) for each failed readiness check."""
    attempts = [one for one in attempts if one.began >= began]
    served = sorted(one.served_at for one in attempts if one.served_at <= ended)
    outages = [Outage(after, f"no node served a client from {before - began:.1f} s to {min(after, ended) - began:.1f} s")
               for before, after in itertools.pairwise([began, *served, math.inf])
               if before == began or min(after, ended) - before > timeout_s]
    for one in attempts:
        due = one.began + timeout_s
        if due <= ended and due < one.served_at and not any(node == one.node and one.began <= at <= due for node, at in unready):
            outages.append(Outage(one.began, f"{one.node} was ready at {one.began - began:.1f} s, but its client got "
                                             f"{one.failure or 'a late PUBACK'}"))
    return max(outages)
