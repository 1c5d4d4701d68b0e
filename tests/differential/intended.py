"""Recognises the intended differences. Each explanation names its row of the table in deploy/docs/mosquitto.md.

An explanation removes from a Difference the events that it accounts for, and nothing else. A final one ends the
comparison of its script, because the brokers then hold different state. Rows without one are not generated.
"""

import dataclasses
import re
import typing

from support.mosquitto import VERSION

from client import Answer, Message
from script import LONG_S, SIDES, get_side, matches


def get_mount_point(script, outcome, client):
    return script.get("listener", {}).get("mount_point", "") if outcome.options.get(client, {}).get("listener") else ""


@dataclasses.dataclass
class Difference:
    """In what one client saw during one step; without a client, the step stalled."""

    script: dict
    number: int
    client: str
    theirs: object  # Mosquitto's Outcome
    ours: object
    missing: list  # only with Mosquitto
    extra: list  # only with TernMQ
    read_log: typing.Callable
    is_stall_explained: bool = False

    def remains(self):
        return bool(self.missing or self.extra) if self.client else not self.is_stall_explained

    @property
    def step(self):
        return self.script["steps"][self.number - 1] if self.number else {"do": "start"}

    @property
    def version(self):
        return self.theirs.options.get(self.client, {}).get("version", 4)

    @property
    def mount_point(self):
        return get_mount_point(self.script, self.theirs, self.client)

    def list_matching(self, message):
        held = self.theirs.subscriptions.get(self.client, {})
        return [one for topic_filter, one in held.items() if matches(topic_filter, message.topic, bool(self.mount_point))]

    def drop(self, events, kind, predicate):
        events[:] = [one for one in events if not (isinstance(one, kind) and predicate(one))]

    def pair(self, kind, predicate):
        """Removes each missing event together with an extra one for which predicate(missing, extra) holds."""
        for theirs in [one for one in self.missing if isinstance(one, kind)]:
            ours = next((one for one in self.extra if isinstance(one, kind) and predicate(theirs, one)), None)
            if ours is not None:
                self.missing.remove(theirs)
                self.extra.remove(ours)


class Explanation(typing.NamedTuple):
    row: str
    explain: typing.Callable
    is_final: bool

    def apply(self, difference):
        """Returns whether it explained anything."""
        before = (list(difference.missing), list(difference.extra), difference.is_stall_explained)
        self.explain(difference)
        return before != (difference.missing, difference.extra, difference.is_stall_explained)


EXPLANATIONS = []


def explains(row, is_final=False):
    return lambda explain: EXPLANATIONS.append(Explanation(row, explain, is_final))


def list_copies(outcome, client, message):
    return [one for one in outcome.seen.get(client, []) if isinstance(one, Message) and one[:2] == message[:2]]


@explains("The same password or ACL file named twice", is_final=True)
def explain_repeated_file(d):
    if (d.number, d.theirs.stalled, d.ours.stalled) == (0, "the broker to start", None):
        d.is_stall_explained = bool(d.script.get("listener", {}).get("same_files") and
                                    (d.script.get("passwords") or "acl" in d.script) and
                                    not d.script.get("settings", {}).get("per_listener_settings"))


@explains("MQTT 5 bridge with a `$share` rule", is_final=True)
def explain_shared_rule(d):
    if d.number == 0 and d.theirs.stalled and not d.ours.stalled and VERSION > (2, 0, 11):
        d.is_stall_explained = any(bridge.get("bridge_protocol_version") == "mqttv50" and "$share/" in rule
                                   for bridge in d.script.get("bridges", []) for rule in bridge["topics"])


@explains("Wrong password")
def explain_wrong_password(d):
    if "password" in d.step or "dynsec" in d.script:
        d.pair(Answer, lambda theirs, ours: theirs.kind == ours.kind == "CONNACK" and
               (theirs.value, ours.value) in ((5, 4), (0x87, 0x86)))


@explains("Payload above `message_size_limit`, MQTT 5")
def explain_size_code(d):
    d.pair(Answer, lambda theirs, ours: (theirs, ours) == (("acknowledged", 0x95), ("acknowledged", 0x83)))


@explains("Overlapping subscriptions of one client")
def explain_overlap(d):
    """TernMQ must have sent one copy for each identifier and shared subscription, with the highest QoS."""
    def is_right(message):
        matching, copies = d.list_matching(message), list_copies(d.ours, d.client, message)
        plain = [one for one in matching if not one["filter"].startswith("$share/")]
        most = len({one["identifier"] for one in plain}) + len(matching) - len(plain)
        theirs = list_copies(d.theirs, d.client, message)
        return (len(matching) > 1 and d.step["do"] != "subscribe" and theirs and 0 < len(copies) <= most and
                {one.identifiers for one in theirs} - {()} <= {one.identifiers for one in copies} and
                {one.identifiers for one in copies} - {()} <= {(one["identifier"],) for one in matching} and
                {one.properties for one in copies} == {one.properties for one in theirs} and
                max(one.qos for one in theirs) <= max(one.qos for one in copies) <= max(one["qos"] for one in matching))

    d.drop(d.missing, Message, is_right)
    d.drop(d.extra, Message, is_right)


LOOP_MARK = "Message that crosses an MQTT 5 bridge"


def remove_loop_marks(script, outcome):
    def unmark(one):
        kept = tuple(pair for pair in one.properties if pair[0] != "user_property" or pair[1][0] != "ternmq-via")
        return one._replace(properties=kept)

    if not any(bridge.get("bridge_protocol_version") == "mqttv50" for bridge in script.get("bridges", [])):
        return outcome
    return outcome._replace(seen={name: [unmark(one) if isinstance(one, Message) else one for one in seen]
                                  for name, seen in outcome.seen.items()})


MOUNTED_TOPIC = "`mount_point`: topic of a delivered message"


def remove_mount_points(script, outcome):
    """Does to Mosquitto 2.0.11's deliveries what later versions do themselves."""
    def unmount(prefix, seen):
        return [one._replace(topic=one.topic[len(prefix):]) if isinstance(one, Message) else one
                for one in seen if not isinstance(one, Message) or len(one.topic) > len(prefix)]

    if VERSION > (2, 0, 11):
        return outcome
    return outcome._replace(seen={name: unmount(get_mount_point(script, outcome, name), seen)
                                  for name, seen in outcome.seen.items()})


@explains("`mount_point`: UNSUBSCRIBE", is_final=True)
def explain_mounted_unsubscribe(d):
    if d.mount_point:
        d.pair(Answer, lambda theirs, ours: theirs.kind == ours.kind == "UNSUBACK" and
               (theirs.value[1], ours.value[1]) == (0x11, 0))


@explains("`mount_point`: shared subscription")
def explain_mounted_group(d):
    if d.mount_point:
        d.drop(d.extra, Message, lambda one: d.extra.count(one) == sum(
            held["filter"].startswith("$share/") for held in d.list_matching(one)))


@explains("`mount_point` without a final `/`: filter that starts with a wildcard")
def explain_mounted_wildcard(d):
    if d.mount_point and not d.mount_point.endswith("/"):
        d.pair(Answer, lambda theirs, ours: theirs.kind == ours.kind == "SUBACK" and theirs.value[0][0] in "+#" and
               ours.value[1] in (0x80, 0x8F))


@explains("Connection that is taken over")
def explain_takeover(d):
    if d.step["do"] == "connect":
        d.pair(Answer, lambda theirs, ours: (theirs, ours) == (("closed", None), ("closed", 0x8E)))


def is_will_of(client, message):
    return message.payload.startswith(client + ":") and message.payload.endswith(":will")


def was_closed(outcome, client):
    return any(isinstance(one, Answer) and one.kind == "closed" for one in outcome.seen.get(client, []))


@explains("Will that matches its own client's subscription")
def explain_own_will(d):
    """Mosquitto writes it to the connection that ends. With QoS 0, it is then missing from the session's queue."""
    if not d.client or d.step.get("client") != d.client:
        return
    if was_closed(d.theirs, d.client):
        d.drop(d.missing, Message, lambda one: is_will_of(d.client, one))
    if d.step.get("resume") and d.script.get("settings", {}).get("queue_qos0_messages"):
        d.drop(d.extra, Message, lambda one: is_will_of(d.client, one) and one.qos == 0)


@explains("Will of a connection whose session is taken over and resumed", is_final=True)
def explain_takeover_will(d):
    if d.step["do"] == "connect" and d.step.get("resume") and was_closed(d.theirs, d.step["client"]):
        d.drop(d.extra, Message, lambda one: is_will_of(d.step["client"], one))


@explains("Delayed will of a session that ends first", is_final=True)
def explain_delayed_will(d):
    def is_due(message):
        if not message.payload.endswith(":will"):
            return False
        owner, number = message.payload.split(":")[:2]
        origin = d.script["steps"][int(number) - 1]
        delay = origin["will"].get("properties", {}).get("will_delay_interval", 0)
        outlasts_session = delay > origin.get("properties", {}).get("session_expiry_interval", 0)
        # No barrier waits for a will, so it may arrive some steps after the one that ended its connection.
        has_ended = d.step.get("client") == owner
        for step in (*d.script["steps"][int(number):d.number - 1], d.step):
            if step.get("client") != owner:
                continue
            if step["do"] == "connect":
                return outlasts_session if step.get("resume") else delay > 0
            if step["do"] == "disconnect" and not step.get("with_will"):
                return False
            has_ended |= step["do"] in ("drop", "disconnect")
        return has_ended and outlasts_session

    d.drop(d.extra, Message, is_due)


@explains("Delayed will that is pending when the broker stops", is_final=True)
def explain_early_will(d):
    def is_early(message):
        if not message.payload.endswith(":will") or get_side(message.payload) != "local":
            return False
        origin, *later = d.script["steps"][int(message.payload.split(":")[1]) - 1:d.number]
        return (origin["will"].get("properties", {}).get("will_delay_interval") == LONG_S and
                origin.get("properties", {}).get("session_expiry_interval") == LONG_S and
                any(step["do"] == "restart" and step["side"] == "local" for step in later))

    replaced = {one.topic for one in d.missing if isinstance(one, Message) and one.retain and is_early(one)}
    d.drop(d.missing, Message, is_early)
    d.drop(d.extra, Message, lambda one: one.retain and one.topic in replaced)


@explains("Full queue of an offline session", is_final=True)
def explain_longer_queue(d):
    settings = d.script.get("settings", {})
    if "max_queued_messages" in settings and d.step["do"] == "connect" and d.step["client"] == d.client:
        theirs, ours = (sum(isinstance(one, Message) for one in outcome.seen.get(d.client, [])) for outcome in (d.theirs, d.ours))
        limit = settings["max_queued_messages"]
        if theirs >= limit and ours <= limit + settings.get("max_inflight_messages", 20):
            d.drop(d.extra, Message, lambda queued: True)


@explains("Offline session with `per_listener_settings true`", is_final=True)
def explain_offline_queue(d):
    """TernMQ may send one copy for each matching subscription. Empty messages look alike, so they are not counted."""
    def is_queued(message):
        return (len(list_copies(d.ours, d.client, message)) if message.payload else 1) <= len(d.list_matching(message))

    if (VERSION > (2, 0, 11) and d.script.get("settings", {}).get("per_listener_settings") and
            d.step["do"] == "connect" and d.step.get("resume") and d.step["client"] == d.client):
        d.drop(d.extra, Message, is_queued)


@explains("Message above a subscriber's Maximum Packet Size", is_final=True)
def explain_lost_window(d):
    """Enough such messages to fill the window must have come before."""
    announced = d.theirs.options.get(d.client, {}).get("properties", {})
    window = min(announced.get("receive_maximum", 20), d.script.get("settings", {}).get("max_inflight_messages") or 20)
    too_large = sum(step.get("count", 1) for step in d.script["steps"][:d.number]
                    if step.get("qos") and step.get("size", 0) > announced.get("maximum_packet_size", step.get("size", 0)))
    if too_large >= window:
        d.drop(d.extra, Message, lambda one: one.qos > 0)


@explains("Restart with a session that began with Clean Start", is_final=True)
def explain_saved_session(d):
    if d.step["do"] != "connect" or d.step["client"] != d.client or d.version != 5:
        return
    earlier = d.script["steps"][:d.number - 1]
    last = max((at for at, step in enumerate(earlier) if step["do"] == "connect" and step["client"] == d.client and
                "password" not in step), default=None)
    if last is not None and not earlier[last].get("resume") and {"do": "restart", "side": "local"} in earlier[last:]:
        if ("session present", False) in d.missing and ("session present", True) in d.extra:
            d.pair(Answer, lambda theirs, ours: theirs.kind == ours.kind == "session present")
            d.drop(d.extra, Message, lambda queued: True)


@explains("Restart with a shared subscription", is_final=True)
def explain_saved_group(d):
    """One copy for each shared subscription that the client has not repeated since the last restart."""
    steps = d.script["steps"][:d.number]
    restarts = [at for at, step in enumerate(steps) if step["do"] == "restart" and step["side"] == "local"]
    if not restarts or not d.client or get_side(d.client) != "local":
        return
    repeated = {one["filter"] for step in steps[restarts[-1]:] if step.get("client") == d.client
                for one in step.get("filters", [])}

    def is_through_group(message):
        shared = {one["filter"] for one in d.list_matching(message) if one["filter"].startswith("$share/")}
        surplus = len(list_copies(d.ours, d.client, message)) - len(list_copies(d.theirs, d.client, message))
        return 0 < surplus <= len(shared - repeated)

    d.drop(d.extra, Message, is_through_group)


@explains("Subscription that matches no readable topic")
def explain_refused_subscription(d):
    """If it did match one, Mosquitto's deliveries are a difference of their own."""
    def is_refusal(theirs, ours):
        if not theirs.kind == ours.kind or theirs.kind not in ("SUBACK", "UNSUBACK"):
            return False
        if theirs.kind == "SUBACK":
            return theirs.value[1] < 0x80 and ours.value[1] in (0x80, 0x87)
        return (theirs.value[1], ours.value[1]) == (0, 0x11) and (d.step["client"], d.step["filter"]) in d.ours.refused

    if "acl" in d.script or "dynsec" in d.script:
        d.pair(Answer, is_refusal)


@explains("Retained messages for a shared subscription")
def explain_shared_retained(d):
    if d.step["do"] == "subscribe" and all(one["filter"].startswith("$share/") for one in d.step["filters"]):
        d.drop(d.missing, Message, lambda one: one.retain)


def list_retained(outcome, side):
    return {one.topic: one.payload for one in outcome.seen.get(f"{side} retained", [])}


@explains("Bridge that reconnects")
def explain_repeated_retained(d):
    """Mosquitto queues the current values at each attempt. Which value each side retains is compared as usual."""
    def is_resent(message):
        return message.payload in d.theirs.resent | d.ours.resent

    d.pair(Message, lambda theirs, ours: is_resent(theirs) and theirs.retain and ours.retain and theirs[:2] == ours[:2])
    if d.step["do"] in ("mend", "restart", "connect") and d.client and not d.client.endswith(" retained"):
        d.drop(d.missing, Message, is_resent)
        d.drop(d.extra, Message, is_resent)


@explains("Remote session of an MQTT 5 bridge", is_final=True)
def explain_remote_session(d):
    """What remote clients published during the outage arrives only with TernMQ."""
    def is_from_outage(message):
        if not message.payload or message.payload.endswith(":will"):
            return not message.payload.startswith(("c", "w"))
        before = [step["do"] for step in d.script["steps"][:int(message.payload.split(":")[1])] if step["do"] in ("cut", "mend")]
        return get_side(message.payload) == "remote" and before[-1:] == ["cut"]

    def is_deleted_in_outage(message):
        return any(direction != "out" and step.get("empty") and step.get("qos") for direction, topics in list_rules(d, message)
                   for step in list_outage_writes(d, "remote", topics["remote"])[-1:])

    if not any(bridge.get("bridge_protocol_version") == "mqttv50" and not bridge.get("cleansession")
               for bridge in d.script.get("bridges", [])):
        return
    if d.step["do"] == "mend":
        d.drop(d.extra, Message, is_from_outage)
        if d.client in ("local retained", "remote retained"):  # With a `both` rule, Mosquitto sends the old value back.
            d.drop(d.missing, Message, is_deleted_in_outage)
    elif d.step == {"do": "restart", "side": "remote"}:  # it publishes pending wills when it stops
        d.drop(d.extra, Message, lambda one: one.payload.endswith(":will") and get_side(one.payload) == "remote")


@explains("QoS 0 over a bridge with `queue_qos0_messages`", is_final=True)
def explain_raised_qos(d):
    if d.script.get("settings", {}).get("queue_qos0_messages") and d.client and get_side(d.client) == "remote":
        d.pair(Message, lambda theirs, ours: theirs.qos == 0 and ours == theirs._replace(qos=1) and
               get_side(ours.payload) == "local")


def list_rules(difference, message):
    """For each rule that covers a message of a survey: its direction, and the message's topic on each side."""
    for rule in (rule.split() for bridge in difference.script.get("bridges", []) for rule in bridge["topics"]):
        prefixes = dict(zip(SIDES, [word.strip('"') for word in rule[3:]] or ["", ""]))
        prefix = prefixes[difference.client.split()[0]]
        if matches(prefix + rule[0], message.topic):
            yield rule[1], {side: prefixes[side] + message.topic[len(prefix):] for side in SIDES}


def list_outage_writes(difference, side, topic):
    """The retained publishes of one side since the line was last cut."""
    steps = difference.script["steps"][:difference.number]
    cut = max((at for at, step in enumerate(steps) if step["do"] == "cut"), default=len(steps))
    return [step for step in steps[cut:] if step.get("retain") and step["topic"] == topic and get_side(step["client"]) == side]


def drop_if_sides_agree(difference, predicate):
    """predicate(direction, topics, Mosquitto's values, TernMQ's one value)"""
    def is_settled(message):
        for direction, topics in list_rules(difference, message):
            theirs, ours = ({list_retained(outcome, side).get(topics[side]) for side in SIDES}
                            for outcome in (difference.theirs, difference.ours))
            return len(ours) == 1 and predicate(direction, topics, theirs, *ours)
        return False

    if difference.step["do"] in ("mend", "restart") and difference.client and difference.client.endswith(" retained"):
        difference.drop(difference.missing, Message, is_settled)
        difference.drop(difference.extra, Message, is_settled)


@explains("Retained value that differs on the two sides of a `both` rule", is_final=True)
def explain_retained_conflict(d):
    drop_if_sides_agree(d, lambda direction, topics, theirs, ours: direction == "both" and (
        len(theirs) == 2 and ours in theirs or all(list_outage_writes(d, side, topics[side]) for side in SIDES)))


@explains("Retained value that is deleted with QoS 0 during an outage", is_final=True)
def explain_queued_deletion(d):
    drop_if_sides_agree(d, lambda direction, topics, theirs, ours: direction != "in" and ours is None and
                        any(step.get("empty") for step in list_outage_writes(d, "local", topics["local"])[-1:]))


@explains("Retained value of QoS 2 that is replaced during an outage", is_final=True)
def explain_overtaken_value(d):
    """The newer value is the one that Mosquitto has on its own side."""
    drop_if_sides_agree(d, lambda direction, topics, theirs, ours: direction == "out" and len(theirs) == 2 and
                        ours == list_retained(d.theirs, "local").get(topics["local"]) and
                        any(step.get("qos") == 2 for step in list_outage_writes(d, "local", topics["local"])[:-1]))


@explains("Incoming message with a wildcard in its Response Topic", is_final=True)
def explain_invalid_message(d):
    def is_invalid(message):
        origin = d.script["steps"][int(message.payload.split(":")[1]) - 1] if message.payload else d.step
        return "+" in origin.get("properties", {}).get("response_topic", "")

    if d.client == "local retained":  # TernMQ keeps the value that the message would have replaced.
        kept = {one.topic for one in d.missing if is_invalid(one)}
        d.drop(d.extra, Message, lambda one: one.topic in kept)
    if d.client and get_side(d.client) == "local":
        d.drop(d.missing, Message, is_invalid)


@explains("Incoming message above `max_packet_size`", is_final=True)
def explain_jammed_bridge(d):
    """Mosquitto's bridge stalls, or reconnects once and exchanges the retained messages again."""
    def is_old_retained(message):
        number = int(message.payload.split(":")[1]) if message.payload else d.number
        origin = d.script["steps"][number - 1]
        return number < d.number and origin.get("will", origin).get("retain")

    limit = d.script.get("settings", {}).get("max_packet_size")
    is_survey = d.client and d.client.endswith(" retained")
    if limit and d.step.get("size", 0) > limit and get_side(d.step["client"]) == "remote" and not is_survey:
        d.drop(d.missing, Message, is_old_retained)
    if limit and d.theirs.stalled and not d.ours.stalled:
        d.is_stall_explained = any(step.get("size", 0) > limit and get_side(step["client"]) == "remote"
                                   for step in d.script["steps"][:d.number])


@explains("Outgoing message above the remote broker's `message_size_limit`, MQTT 5", is_final=True)
def explain_rejected_outgoing(d):
    limit = d.script.get("remote", {}).get("message_size_limit")
    if limit and d.theirs.stalled and not d.ours.stalled and VERSION > (2, 0, 11):
        d.is_stall_explained = (any(one.get("bridge_protocol_version") == "mqttv50" for one in d.script["bridges"]) and
                                d.step.get("size", 0) > limit and get_side(d.step["client"]) == "local")


@explains("Dynamic security: a filter that the plugin refuses", is_final=True)
def explain_wider_filter(d):
    """Who may join a shared group must still be the same."""
    if "dynsec" in d.script:
        d.pair(Answer, lambda theirs, ours: theirs.kind == ours.kind == "SUBACK" and theirs.value[1] >= 0x80 > ours.value[1] and
               not theirs.value[0].startswith("$share/"))
        if not d.missing and d.step["do"] == "subscribe" and (d.client, d.step["filters"][0]["filter"]) in d.theirs.refused:
            d.drop(d.extra, Message, lambda one: one.retain)


@explains("Dynamic security: a literal grant for a shared group, with `+` or beside an overlapping grant", is_final=True)
def explain_narrower_group_filter(d):
    """The import must have warned of a grant that covers the filter."""
    def is_named(topic_filter):
        grants = re.findall(r'the literal grant of \\"\$(share/\S+)\\" also allows joining', d.read_log())
        return any(matches(grant, topic_filter[1:]) for grant in grants)

    d.pair(Answer, lambda theirs, ours: theirs.kind == ours.kind == "SUBACK" and theirs.value[1] >= 0x80 > ours.value[1] and
           is_named(theirs.value[0]))


@explains("Dynamic security: a denial in front of a wider grant", is_final=True)
def explain_less_access(d):
    """The import must have warned, and the topic must be one that the file denies to somebody."""
    def is_denied(topic):
        return any(not acl["allow"] and matches(acl["topic"], topic)
                   for role in d.script["dynsec"].get("roles", []) for acl in role.get("acls", []))

    def get_local_topic(message):
        """A bridge may have changed the prefix on the way to a remote client."""
        origin = d.script["steps"][int(message.payload.split(":")[1]) - 1] if message.payload else d.step
        if get_side(d.client) == "local" or get_side(origin.get("client", "")) == "remote":
            return message.topic
        return origin.get("will", origin).get("topic", message.topic)

    if "dynsec" in d.script and "less access" in d.read_log():
        d.drop(d.missing, Message, lambda one: is_denied(get_local_topic(one)))
        d.pair(Answer, lambda theirs, ours: ours == ("acknowledged", 0x87) and is_denied(d.step["topic"]))


@explains("Dynamic security: a client with a `clientid`", is_final=True)
def explain_bound_identifier(d):
    owners = [one["username"] for one in d.script.get("dynsec", {}).get("clients", []) if one.get("clientid", "") == d.client]
    if d.step["do"] == "connect" and owners and d.step.get("user") not in owners:
        if d.extra in ([("CONNACK", 5)], [("CONNACK", 0x87)]):
            d.missing, d.extra = [], []
