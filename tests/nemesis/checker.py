"""Judges the history of a run: which promises were broken, and the lines that prove it.

Pure: a list of events in, a list of violations out. What it cannot catch, a run cannot show, so
checker_test.py breaks each promise once in a made-up history.
"""

import checks_delivery
import checks_owners
import checks_retained
import checks_wills
from history import Tables, Violation

CHECKS = (checks_delivery.lost, checks_delivery.unanswered, checks_delivery.missed, checks_delivery.awaited,
          checks_delivery.duplicated, checks_delivery.overtaken, checks_delivery.groups, checks_delivery.strangers,
          checks_delivery.sessions, checks_owners.owners, checks_wills.wills, checks_retained.retained)


def check(history):
    """All violations, in the order of CHECKS."""
    tables = Tables(history)
    found = [Violation("process ended", "G1", f"{event.client} ended by itself with {event.info.get('code')}", (place,))
             for place, event in tables.ended]
    found += [Violation("protocol", "G9", f"{event.client}: {event.info['text']}", (place,))
              for place, event in tables.faults]
    found += [Violation("outage", "G14", event.info["text"]) for event in history if event.kind == "outage"]
    for one in CHECKS:
        found += one(tables)
    return found


def check_account(account):
    """The broker's own numbers against what its clients saw since its last start, when all is quiet.

    account: pairs (broker, clients) by name, each a number that must be equal; see account.py."""
    return [Violation("account", "G9", f"{name}: the broker says {broker}, its clients {clients}")
            for name, (broker, clients) in account.items() if broker != clients]
