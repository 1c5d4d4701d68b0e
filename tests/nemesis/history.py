"""What the clients of a run saw, as one list of events, and the same facts in tables for the checks.

All clients live in one thread, so their events have one order, and "sent after the SUBACK" is a
comparison of two places in the list. An event stands where it may be relied on: what a client sends is
entered before the first byte leaves, what it gets when it has read it.

    connect     conn opens with {clean, durable, expiry_s}, and with a will: message, {delay_s}
    connack     {present, reason}
    gone        the connection has ended; {by: "client" | "broker"}
    routed      conn is at the node in client; a balancer says so only when conn has ended
    thrown out  the balancer says that it has ended conn itself; before or after the client's "gone"
    disconnect  DISCONNECT is sent
    subscribe, suback, unsubscribe, unsuback       {filter, qos}; the suback has what was granted
    send        a PUBLISH of message; {retain, again, empty}; {unanswered}: its client leaves without waiting
    acked       {by: "PUBACK" | "PUBREC" | "PUBCOMP", reason}
    got         a PUBLISH that the application is given; {qos, dup, retain, topic, empty, damaged}
    overheard   a PUBLISH on a connection that the client has given up for a newer one; nobody is given it
    repeated    a PUBLISH of QoS 2 that the client knew by its identifier and passed over
    vain        a subscriber waited for message, and its connection stood all the time
    read        a reader of retained messages has finished with {topic}
    start, kill, ended    of a node (its name in client); ended {code} when nobody killed it
    pause, resume, term, left, cut, mended         of a node, see nodes.py and cluster.py
    slow, lossy                                    its line to the others, until it is mended
    slow disk                                      its syncs take `sync_s` longer, for a while
    full                                           its disk, for a while
    failing                                        its next sync, which ends the process
    clock                                          its time of day is {offset_s} ahead; this excuses nothing
    lease expired, declared down                   its log says so, and {logged_at} when (lease_log.py)
    copied                                         {took_s} after its start with an empty disk no copy is missing
    join, leave                                    a node comes to the cluster, or is told to go for good
    fault       a packet that the protocol does not allow here, or a client that waited in vain; {text}
    lasting     {faults} are in place; repeated until their repair
    outage      the cluster did not serve in time, under these faults or after them; {text}
    drained     everything was answered and quiet, all durable sessions were connected

The tables know nothing of time-outs or sockets, and the checks see nothing else: a history is data.
"""

import bisect
import collections
import typing


# After these a node may have carried out what it did not tell, or not what it was told.
NODE_FAULTS = frozenset(("kill", "ended", "pause", "term", "cut", "slow", "lossy", "full", "slow disk", "failing", "leave",
                         "lasting"))


class Message(typing.NamedTuple):
    """Names one message of the run; it can be read from its topic and payload."""
    publisher: str
    topic: str
    qos: int
    number: int

    def __str__(self):
        return f"{self.topic} {self.publisher}/q{self.qos}#{self.number}"

    @property
    def stream(self):
        return self.publisher, self.topic, self.qos


class Event(typing.NamedTuple):
    at: float  # seconds since the run began
    kind: str
    client: str
    conn: int = 0  # number of the connection, unique in the run
    message: typing.Optional[Message] = None
    info: dict = {}

    def __str__(self):
        parts = [f"{self.at:9.4f}", f"{self.client}" + (f"@{self.conn}" if self.conn else ""), self.kind]
        if self.message:
            parts.append(str(self.message))
        parts += [f"{key}={value}" for key, value in self.info.items() if value not in (False, None)]
        return " ".join(parts)


class Violation(typing.NamedTuple):
    kind: str  # lost, duplicated, overtaken, ...
    promise: str  # G1 to G14
    text: str
    evidence: tuple = ()  # places in the history

    def lines(self, history):
        yield f"{self.promise} {self.kind}: {self.text}"
        for place in self.evidence:
            yield f"    [{place}] {history[place]}"


def matches(topic_filter, topic):
    """Whether a subscription of this filter, shared or not, gets the topic."""
    if topic_filter.startswith("$share/"):
        topic_filter = topic_filter.split("/", 2)[2]
    wanted, levels = topic_filter.split("/"), topic.split("/")
    for at, level in enumerate(wanted):
        if level == "#":
            return True
        if at >= len(levels) or level not in ("+", levels[at]):
            return False
    return len(wanted) == len(levels)


class Subscription:
    """One filter of a session, from its SUBSCRIBE on."""

    def __init__(self, topic_filter, qos):
        self.filter, self.qos = topic_filter, qos
        self.since = None  # place of the first SUBACK
        self.leaving = None  # place of the UNSUBSCRIBE
        self.left = None  # place of the UNSUBACK

    @property
    def shared(self):
        return self.filter.startswith("$share/")


class Session:
    """What a client is owed: a durable one lives over connections, any other as long as one."""

    def __init__(self, client, durable, since):
        self.client, self.durable, self.since = client, durable, since
        self.subscriptions = []
        self.got = collections.defaultdict(list)  # message -> places
        self.streams = collections.defaultdict(list)  # stream -> messages in the order of their first copies
        self.gone = None  # an ephemeral session's end

    def granted(self):
        """Subscriptions that were acknowledged."""
        return [one for one in self.subscriptions if one.since is not None]

    def __str__(self):
        return f"{self.client} ({'durable' if self.durable else 'ephemeral'})"


class Connection:
    def __init__(self, number, client, place, event):
        self.number, self.client, self.opened, self.connect = number, client, place, event
        self.connack = None  # place; accepted ones only
        self.disconnect = None
        self.gone = None
        self.gone_by = None
        self.fired = False  # its client published without waiting for answers
        self.session = None


class Sent:
    """All that happened to one message on its publisher's side."""

    def __init__(self, first):
        self.first = first
        self.sends = []
        self.acked = None  # place of the first acknowledgement that takes it over: PUBACK or PUBREC


class Tables:
    """One pass over a history."""

    def __init__(self, history):
        self.history = history
        self.connections = {}
        self.of_client = collections.defaultdict(list)  # client -> connections in their order
        self.sessions = []
        self.sent = {}  # message -> Sent
        self.by_topic = collections.defaultdict(list)  # topic -> messages in the order of their first sends
        self.present_answers = []  # (place, session that should be there, present)
        self.drained = None
        self.ended, self.faults, self.vain = [], [], []
        several = len({event.client for event in history if event.kind == "start"}) > 1
        self.failovers = [place for place, event in enumerate(history) if several and event.kind in NODE_FAULTS]
        self.thrown_out = {event.conn for event in history if event.kind == "thrown out"}
        self.node_of = {event.conn: event.client for event in history if event.kind == "routed"}
        self.lease_events = [event for event in history if event.kind in ("lease expired", "declared down")]
        self._firsts = collections.defaultdict(list)  # topic -> places of those sends
        self._told = None
        self._matching = {}  # filter -> topics
        self._open = {}  # client -> its durable session
        for place, event in enumerate(history):
            getattr(self, "_" + event.kind, self._ignore)(place, event)

    def accepted(self, topic_filter, after, before=None):
        """Messages of QoS 1 and 2 that match, sent after one place and taken over before another."""
        before = len(self.history) if before is None else before
        for topic in self._topics(topic_filter):
            messages = self.by_topic[topic]
            firsts = self._firsts[topic]
            for at in range(bisect.bisect(firsts, after), bisect.bisect(firsts, before)):
                acked = self.sent[messages[at]].acked
                if messages[at].qos and acked is not None and acked < before:
                    yield messages[at]

    def _topics(self, topic_filter):
        """Those that match, of which there may be very many."""
        if not any(sign in topic_filter for sign in "+#$"):
            return [topic_filter] if topic_filter in self.by_topic else []
        if topic_filter not in self._matching:
            self._matching[topic_filter] = [topic for topic in self.by_topic if matches(topic_filter, topic)]
        return self._matching[topic_filter]

    def told(self, message):
        """Places of all events of a message."""
        if self._told is None:
            self._told = collections.defaultdict(list)
            for place, event in enumerate(self.history):
                self._told[event.message].append(place)
        return tuple(self._told[message])

    # Inside: one method for each kind of event

    def _ignore(self, place, event):
        pass

    def _connect(self, place, event):
        connection = Connection(event.conn, event.client, place, event)
        self.connections[event.conn] = connection
        self.of_client[event.client].append(connection)

    def _connack(self, place, event):
        if event.info.get("reason"):
            return
        connection = self.connections[event.conn]
        connection.connack = place
        info = connection.connect.info
        known = self._open.get(event.client)
        if not info.get("clean") and known:
            self.present_answers.append((place, known, event.info["present"]))
        if known and event.info["present"]:
            connection.session = known
        else:
            connection.session = Session(event.client, info["durable"], place)
            self.sessions.append(connection.session)
        if info["durable"]:
            self._open[event.client] = connection.session
        else:
            self._open.pop(event.client, None)

    def _gone(self, place, event):
        connection = self.connections[event.conn]
        connection.gone, connection.gone_by = place, event.info.get("by")
        if connection.session and not connection.session.durable:
            connection.session.gone = place

    def _disconnect(self, place, event):
        self.connections[event.conn].disconnect = place

    def _subscribe(self, _place, event):
        session = self.connections[event.conn].session
        if not self._subscription(session, event):
            session.subscriptions.append(Subscription(event.info["filter"], event.info["qos"]))

    def _suback(self, place, event):
        session = self.connections[event.conn].session
        subscription = self._subscription(session, event)
        if event.info["qos"] > 2:
            session.subscriptions.remove(subscription)
        elif subscription.since is None:
            subscription.since, subscription.qos = place, event.info["qos"]

    def _unsubscribe(self, place, event):
        subscription = self._subscription(self.connections[event.conn].session, event)
        if subscription:
            subscription.leaving = place

    def _unsuback(self, place, event):
        for subscription in self.connections[event.conn].session.subscriptions:
            if subscription.filter == event.info["filter"] and subscription.left is None:
                subscription.left = place

    @staticmethod
    def _subscription(session, event):
        for subscription in session.subscriptions:
            if subscription.filter == event.info["filter"] and subscription.leaving is None:
                return subscription
        return None

    def _send(self, place, event):
        sent = self.sent.get(event.message)
        if not sent:
            sent = self.sent[event.message] = Sent(place)
            if not event.info.get("empty"):  # who gets one cannot tell which it was
                self.by_topic[event.message.topic].append(event.message)
                self._firsts[event.message.topic].append(place)
        sent.sends.append(place)
        if event.info.get("unanswered"):
            self.connections[event.conn].fired = True

    def _acked(self, place, event):
        sent = self.sent[event.message]
        if sent.acked is None and event.info.get("reason", 0) < 0x80:
            sent.acked = place

    def _got(self, place, event):
        session = self.connections[event.conn].session
        if event.message is None or session is None:
            return
        places = session.got[event.message]
        places.append(place)
        if len(places) == 1:
            session.streams[event.message.stream].append(event.message)

    def _ended(self, place, event):
        self.ended.append((place, event))

    def _fault(self, place, event):
        self.faults.append((place, event))

    def _vain(self, place, event):
        self.vain.append((place, event))

    def _drained(self, place, _event):
        self.drained = place
