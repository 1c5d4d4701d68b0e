"""Carries out the steps of a script in one world."""

import signal
import typing

import raw_client as raw

from client import Answer, Message
from loop import Stalled
from script import PASSWORD, SHORT_S, SIDES, get_side

# Mosquitto counts whole seconds, and checks its timers once in each.
SHORT_TIMER_FIRED_S = SHORT_S + 2.2
CONNACK_DEFAULTS = {"maximum_qos": 2, "retain_available": 1, "server_keep_alive": None}


class Outcome(typing.NamedTuple):
    """Of one step."""

    seen: dict  # client: its Messages and Answers
    options: dict  # client: the step that connected it
    subscriptions: dict  # client: {filter: its options}
    refused: set  # each client and filter that a SUBACK has refused so far
    resent: set  # the payloads that were published with RETAIN before a bridge last reconnected
    stalled: str  # what the step waited for in vain, if anything


def convert_properties(properties):
    return {name: [tuple(pair) for pair in value] if name == "user_property" else value for name, value in properties.items()}


class Player:
    def __init__(self, script, world):
        self._script, self._world = script, world
        self._options, self._subscriptions = {}, {}
        self._refused, self._retained, self._resent = set(), set(), set()
        self._number, self._step, self._stalled = None, None, None
        self._timed = set()  # connections whose end starts a short timer
        self._is_timer_running = False
        self._requests = {}  # client: the last live message that it received

    def play(self, number, step):
        # Retained and queued messages come in no defined order, so nobody replies to them.
        for name, seen in self._world.seen.items():
            self._requests.update({name: one for one in seen if isinstance(one, Message) and
                                   one.payload.startswith(f"{self._step.get('client')}:{self._number}:0")})
        self._number, self._step = number, step
        for side in SIDES:
            self._world.seen.pop(f"{side} retained", None)
        for seen in self._world.seen.values():
            seen.clear()
        name = step.get("client")
        client = self._world.clients.get(name)
        if name is None or step["do"] == "connect":
            return self._settle(lambda: getattr(self, step["do"])(step))
        return self._settle(lambda: client and client.is_open and getattr(self, step["do"])(step, client))

    def look_again(self, seconds):
        """The outcome of the last step, with what has arrived late."""
        return self._settle(lambda: self._world.loop.run(seconds))

    def start(self, step):
        for side in self._world.brokers:
            self._world.start(side)
        if self._world.line:
            self._world.link()

    def connect(self, step):
        name = step["client"]
        broker = self._world.brokers.get(get_side(name))
        if broker is None:
            return
        will = step.get("will") and {**step["will"], "payload": f"{name}:{self._number}:will",
                                     "props": convert_properties(step["will"].get("properties", {}))}
        port = broker.get_port(self._number, step.get("listener", 0) if "listener" in self._script else 0)
        transport = self._script.get("transport", {}) if step.get("transport") else {}
        if transport:
            port = broker.get_port(self._number, 2)
        old = self._world.clients.get(name)
        seen = self._get_seen(name)
        client = self._world.connect(port, name, step, seen, clean=not step.get("resume"), keepalive=step.get("keepalive", 600),
                                     props=step.get("properties"), will=will, username=step.get("user"), **transport,
                                     password=step.get("password", PASSWORD) if "user" in step else None)
        connack = client.connack
        if connack is None or connack.reason:
            seen += [Answer("CONNACK", connack.reason)] if connack else []
            return
        seen.append(Answer("session present", connack.session_present))
        seen += [Answer(key, connack.properties[key]) for key, default in CONNACK_DEFAULTS.items()
                 if connack.properties.get(key, default) != default]
        if old:
            self._world.loop.wait(lambda: not old.is_open, "the end of a connection that was taken over")
        # MQTT 3.1 has no Session Present.
        resumed = connack.session_present or client.version == 3 and step.get("resume") and old and old.options.get("resume")
        self._world.clients[name], self._options[name] = client, step
        if not resumed:
            self._subscriptions[name] = {}
        timers = (step.get("properties", {}).get("session_expiry_interval"), will and will["props"].get("will_delay_interval"))
        if client.version == 5 and SHORT_S in timers:
            self._timed.add(client)

    def disconnect(self, step, client):
        with_will = step.get("with_will") and client.version == 5
        client.leave(raw.packet(raw.DISCONNECT, 0, b"\4" if with_will else b""))

    def drop(self, step, client):
        client.leave(b"")

    def subscribe(self, step, client):
        def encode(one):
            flags = one.get("no_local", 0) << 2 | one.get("retain_as_published", 0) << 3 | one.get("retain_handling", 0) << 4
            return one["filter"], bytes([one.get("qos", 0) | (flags if client.version == 5 else 0)])

        if not step["filters"]:
            return
        identifier = step.get("identifier") if client.version == 5 else None
        reasons = client.change_subscriptions(raw.SUBSCRIBE, map(encode, step["filters"]),
                                              identifier and {"subscription_identifier": identifier})
        for one, reason in zip(step["filters"], reasons):
            client.seen.append(Answer("SUBACK", (one["filter"], reason)))
            if reason < 0x80:
                self._subscriptions[step["client"]][one["filter"]] = {**one, "qos": reason, "identifier": identifier}
            else:
                self._refused.add((step["client"], one["filter"]))

    def unsubscribe(self, step, client):
        reasons = client.change_subscriptions(raw.UNSUBSCRIBE, [(step["filter"], b"")])
        client.seen += [Answer("UNSUBACK", (step["filter"], reason)) for reason in reasons]
        self._subscriptions[step["client"]].pop(step["filter"], None)

    def publish(self, step, client):
        """With `reply`, it passes on the user properties of the last live message that the client received."""
        properties = convert_properties(step.get("properties", {}))
        if step.get("reply"):
            request = self._requests[step["client"]].properties if step["client"] in self._requests else ()
            properties["user_property"] = [value for name, value in request if name == "user_property"]
        payloads = ["" if step.get("empty") else f"{step['client']}:{self._number}:{index}".ljust(step.get("size", 0), ".")
                    for index in range(step.get("count", 1))]
        reasons = client.publish_all(step["topic"], payloads, step.get("qos", 0), retain=step.get("retain"), props=properties)
        client.seen += [Answer("acknowledged", reason) for reason in reasons]
        client.synchronize()
        self._is_timer_running = client.version == 5 and properties.get("message_expiry_interval") == SHORT_S

    def cut(self, step):
        if self._world.is_linked():
            self._world.line.cut()
            self._world.await_state("0")

    def mend(self, step):
        if self._world.line and self._world.line.is_cut():
            self._world.line.listen()
            self._world.link()

    def restart(self, step):
        """With `wipe`, the broker loses its data."""
        world, side = self._world, step["side"]
        if side not in world.brokers:
            return
        # Whether a will still leaves a broker that shuts down is a race.
        for name, client in world.clients.items():
            if get_side(name) == side and client.is_open and ("will" in client.options or client in self._timed):
                self.disconnect({}, client)
        self._await_timers()
        if side == "local":
            world.commit()
        leaving = [world.observers[side], *(client for name, client in world.clients.items() if get_side(name) == side)]
        for client in leaving:
            client.synchronize()
            client.seen = []
        if world.is_linked():
            world.line.hold()
        world.brokers[side].stop(step.get("wipe"))
        for client in leaving:
            client.close()
        if world.is_linked():
            world.line.await_closed()
            world.await_state("0", set(world.brokers) - {side})
        world.start(side)
        if world.is_linked():
            world.link()

    def signal(self, step):
        self._world.brokers["local"].send_signal(signal.Signals[step["name"]])

    def survey(self, step):
        """Nothing happens, and the retained messages are compared."""

    def _get_seen(self, name):
        # Which member of a group gets a message is the broker's choice.
        return self._world.seen["workers" if name.startswith("w") else name]

    def _await_timers(self):
        ended = {client for client in self._timed if not client.is_open}
        if ended or self._is_timer_running:
            self._world.loop.run(SHORT_TIMER_FIRED_S)
        self._timed -= ended
        self._is_timer_running = False

    def _settle(self, action):
        world = self._world
        try:
            if not self._stalled:
                action()
                world.drain()
                self._await_timers()
                if world.is_linked() and self._step["do"] not in ("subscribe", "unsubscribe"):
                    world.cross(get_side(self._step.get("client", "")))
                world.drain()
                retained = [one for side in SIDES for one in world.seen[f"{side} observer"]
                            if isinstance(one, Message) and one.retain]
                self._retained |= {one.payload for one in retained}
                # Only a survey shows that a retained message without an acknowledgement has been stored.
                if self._step["do"] in ("mend", "restart", "survey") or any(
                        one.qos == 0 or one.payload.endswith(":will") for one in retained):
                    world.survey()
                if self._step["do"] in ("mend", "restart") and world.is_linked():
                    self._resent = set(self._retained)
        except Stalled as error:
            self._stalled = str(error)
        return Outcome({name: list(seen) for name, seen in world.seen.items()}, dict(self._options),
                       {name: dict(held) for name, held in self._subscriptions.items()}, set(self._refused),
                       set(self._resent), self._stalled)
