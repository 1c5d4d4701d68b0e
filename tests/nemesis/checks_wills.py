"""G6: wills fire, once."""

from history import NODE_FAULTS, Violation, matches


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
        return (0, 0) if connection.gone_by == "broker" and not _killed(tables, connection) else (0, 1)
    delay = connection.connect.info.get("delay_s", 0)
    resumed = next((other for other in connections[at + 1:] if other.connack is not None), None)
    if delay and resumed:
        away = tables.history[resumed.connack].at - tables.history[connection.gone].at
        return (0, 0) if away < delay / 2 else (0, 1)
    if delay and len(connections) > at + 1:
        return 0, 1  # an attempt to resume whose answer never came
    return 1, 1


def _killed(tables, connection):
    """The end of the connection was the balancer's doing, or may have been the end of the process: what the client
    sent before it noticed, its DISCONNECT too, reached nobody."""
    return connection.number in tables.thrown_out or any(tables.history[place].kind in NODE_FAULTS
                                                         for place in range(connection.opened, connection.gone))
