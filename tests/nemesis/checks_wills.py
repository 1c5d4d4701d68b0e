"""G6: wills fire, once."""

from history import Violation, matches

# The process is killed, or shuts down and waits only briefly for commits.
PROCESS_ENDS = frozenset(("kill", "ended", "failing", "term", "leave"))


def wills(tables):
    watchers = [session for session in tables.sessions if session.durable and session.granted()]
    for connections in tables.of_client.values():
        for at, connection in enumerate(connections):
            if connection.connect.message is None:
                continue
            least, most = _expected(tables, connections, at)
            for session in watchers:
                yield from _judge(tables, connection, session, least, most)


def _judge(tables, connection, session, least, most):
    will = connection.connect.message
    watching = any(matches(one.filter, will.topic) and one.since < connection.opened and one.leaving is None
                   for one in session.granted())
    if not watching:
        return
    places = session.got.get(will, ())
    # A copy that may be a repetition says so, unless QoS 2 rules repetitions out.
    new = [place for place in places if will.qos == 2 or not tables.history[place].info.get("dup")]
    evidence = tuple(place for place in (connection.opened, connection.connack, connection.disconnect, connection.gone)
                     if place is not None) + tuple(places)
    if len(places) < least and tables.drained is not None:
        yield Violation("will missing", "G6", f"{session} never got the will {will}", evidence)
    elif len(new) > most:
        why = "of a connection that ended cleanly or was resumed" if not most else f"{len(new)} times"
        yield Violation("will unwanted" if not most else "will double", "G6", f"{session} got the will {will} {why}",
                        evidence)


def _expected(tables, connections, at):
    """(least, most) times that this connection's will may reach a durable watcher of QoS 2."""
    connection = connections[at]
    if connection.connack is None or connection.gone is None:
        return 0, 1
    if connection.disconnect is not None:
        # A clean end counts when it is committed; the broker closes only then.
        return (0, 0) if connection.gone_by == "broker" and not _may_have_lost_disconnect(tables, connection) else (0, 1)
    delay = connection.connect.info.get("delay_s", 0)
    resumed = next((other for other in connections[at + 1:] if other.connack is not None), None)
    if delay and resumed:
        away = tables.history[resumed.connack].at - tables.history[connection.gone].at
        return (0, 0) if away < delay / 2 else (0, 1)
    if delay and len(connections) > at + 1:
        return 0, 1  # an attempt to resume whose answer never came
    return 1, 1


def _may_have_lost_disconnect(tables, connection):
    """Whether the connection may have been closed without the commit (promises.md, "DISCONNECT and the will"): by the
    balancer, or because its own node ended or was declared down. No other fault is an excuse."""
    if connection.number in tables.thrown_out:
        return True
    meanwhile = [event for event in tables.history[connection.opened:connection.gone] if _is_at(tables, connection, event)]
    return any(event.kind in PROCESS_ENDS for event in meanwhile) or _was_declared_down(tables, connection, meanwhile)


def _was_declared_down(tables, connection, meanwhile):
    """The node lost its lease, and then learned that it was declared down while the connection stood. A node that was
    paused may learn that before it notices the expiry."""
    opened_at, gone_at = connection.connect.at, tables.history[connection.gone].at
    logged = [event for event in tables.lease_events
              if _is_at(tables, connection, event) and opened_at <= event.info["logged_at"] <= gone_at]
    without_lease = {event.client for event in meanwhile if event.kind == "pause"}
    for event in logged:
        if event.kind == "lease expired":
            without_lease.add(event.client)
        elif event.client in without_lease:
            return True
    return False


def _is_at(tables, connection, event):
    """The event is of the connection's node; of any node, if the history does not name that."""
    return tables.node_of.get(connection.number, event.client) == event.client
