"""Makes the script of a seed. Each script has only a few features, so that they meet often."""

import random

from support.mosquitto import VERSION

from script import LONG_S, SHORT_S, USERS, get_side

TOPICS = ["a", "a/x", "a/y", "a/x/z", "a//x", "b/x", "b/y", "b/é x", "$data/x", "dev/c1", "dev/alice"]
ODD_TOPICS = ["a/ ", "a/", "/x", "a/\ufeffx", "a/\U0001f600", "a/e\u0301", "a/\u2028", "a/\xa0", "a/%c",
              "a/$x", "a/\\\"'*", "A/X"]
# Lower seeds, which ctest runs, have only fast TCP clients and plain topics.
FIRST_DEVICE_SEED = 1000
FILTERS = ["#", "a/#", "a/+", "a/x", "a/x/#", "+/x", "+/+", "b/#", "b/x", "+", "a/+/x", "$data/#", "dev/#"]
ACL_FILTERS = ["#", "#", "a/#", "a/#", "a/+", "a/x", "b/#", "+/x", "$data/#", "dev/#"]
LIMIT = 400  # of sizes; messages are far below or far above it
FEATURES = {"bridges": 0.5, "retained": 0.7, "wills": 0.4, "timers": 0.1, "shared": 0.3, "properties": 0.5, "sizes": 0.3,
            "restarts": 0.3, "small queues": 0.15, "listener": 0.25}


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.features = {name for name, share in FEATURES.items() if self.chance(share)}
        self.script = {}
        # Of the second listener. Drawn apart, so that the other choices of a seed do not depend on it.
        self.mount_point = random.Random(f"mount {seed}").choice(["", "a/", "a/", "b/"]) if "listener" in self.features else ""
        self.topics = {side: self.random.sample(TOPICS, 4) for side in ("local", "remote")}
        self.filters = {side: ["#", *self.random.sample(FILTERS, 4)] for side in ("local", "remote")}
        self.users, self.versions, self.options, self.online = {}, {}, {}, set()
        self.is_cut = False
        self.slow_steps = 3  # that may still wait for a timer or a reconnect
        self.worker = {"version": self.pick(4, 5), "qos": self.pick(0, 1, 2), "user": self.pick(*USERS)}

    def chance(self, share):
        return self.random.random() < share

    def pick(self, *choices):
        return self.random.choice(choices)

    def some(self, share, **choices):
        """Each key with this probability, and one of its values."""
        return {key: self.pick(*values) for key, values in choices.items() if self.chance(share)}

    def has(self, feature, share=1):
        return feature in self.features and self.chance(share)

    def is_mounted(self, name):
        return name == "c3" and "mount_point" in self.script.get("listener", {})

    def pick_topic(self, name, choices):
        """A topic or filter of the client's side. A mounted client omits its prefix, and so meets the others."""
        return self.pick(*choices[get_side(name)]).removeprefix(self.mount_point if self.is_mounted(name) else "")

    def take_slow_step(self):
        self.slow_steps -= 1
        return self.slow_steps >= 0

    def make_script(self):
        self.script["settings"] = self.make_settings()
        security = self.pick(None, None, None, "passwords", "acl", "acl", "dynsec")
        if security:
            self.script[security] = {"passwords": lambda: True, "acl": self.make_acl, "dynsec": self.make_dynsec}[security]()
            self.script["settings"].update(self.some(0.3, allow_anonymous=[False], check_retain_source=[False]))
        if self.has("listener"):
            self.script["listener"] = self.some(0.5, max_qos=[0, 1], max_connections=[100])
            if self.mount_point and security != "dynsec":
                self.script["listener"]["mount_point"] = self.mount_point
                # Its parent level matches a mounted `#`, and Mosquitto 2.0.11 delivers it.
                self.topics["local"] = [topic for topic in self.topics["local"] if topic + "/" != self.mount_point]
            self.script["settings"].update(self.some(0.4 if security != "dynsec" else 0, per_listener_settings=[True]))
            if security != "dynsec" and self.chance(0.6 if "per_listener_settings" in self.script["settings"] else 0.05):
                self.script["listener"]["same_files"] = True
        if self.has("bridges"):
            self.add_bridges()
        names = ["c1", "c2", "c3"] + ["w1", "w2"] * self.has("shared") + ["r1", "r2"] * self.has("bridges")
        for name in names:
            self.versions[name] = self.worker["version"] if name[0] == "w" else self.pick(3, 4, 4, 5, 5, 5)
            # Mosquitto tells a client of MQTT 3.1 that a subscription is granted which the plugin has refused.
            if security == "dynsec" and get_side(name) == "local":
                self.versions[name] = max(4, self.versions[name])
            if security and get_side(name) == "local":
                self.users[name] = self.worker["user"] if name[0] == "w" else self.pick(*USERS, None)
        steps = []
        for _ in range(self.random.randrange(15, 35)):
            steps += self.make_event() or self.make_client_steps(self.pick(*names))
        steps += [{"do": "mend"}] * self.is_cut
        steps += [self.make_connect(name) for name in names if name not in self.online and name[0] != "w"]
        return {**self.script, "steps": [*steps, {"do": "survey"}]}

    def make_settings(self):
        settings = self.some(0.15, max_inflight_messages=[1, 5, 0], queue_qos0_messages=[True], max_keepalive=[1000],
                             persistent_client_expiration=["1d"], sys_interval=[0, 1])
        # Mosquitto 2.0.11 loses a queued message beyond the in-flight limit if one of QoS 0 follows it.
        if settings.get("queue_qos0_messages") and settings.get("max_inflight_messages"):
            del settings["max_inflight_messages"]
        settings.update(self.some(0.8, persistence=[True]))
        if not self.has("retained") and not self.has("bridges"):
            settings.update(self.some(0.3, retain_available=[False]))
        if self.has("sizes"):
            settings.update(self.some(0.4, message_size_limit=[LIMIT], max_packet_size=[LIMIT]))
        # Mosquitto fills a bridge's queue with retained messages, once for each attempt to connect.
        if self.has("small queues") and not self.has("bridges"):
            settings.update(max_queued_messages=self.pick(4, 6), max_inflight_messages=20)
        return settings

    def make_acl(self):
        def make_rules(least):
            return [f"topic {self.pick('read', 'write', 'readwrite', 'readwrite', 'readwrite', 'deny')} {self.pick(*ACL_FILTERS)}"
                    for _ in range(self.random.randint(least, 4))]

        lines = make_rules(0)
        for user in USERS:
            lines += [f"user {user}", *make_rules(1)]
        access = self.pick("read", "write", "readwrite")
        return lines + [f"pattern {access} dev/{one}" for one in ("%u", "%c") if self.chance(0.4)]

    def make_dynsec(self):
        def make_acl():
            kind = self.pick("publishClientSend", "publishClientSend", "publishClientReceive", "subscribePattern",
                             "subscribePattern", "subscribeLiteral")
            shared = self.pick("$share/g/", "$share/c1/") if kind.startswith("subscribe") and self.has("shared", 0.4) else ""
            return {"acltype": kind, "topic": shared + self.pick(*ACL_FILTERS), "allow": self.chance(0.85)}

        def rank(entries):
            return [{**one, "priority": priority} for one, priority in zip(entries, self.random.sample(range(10), len(entries)))]

        def pick_roles(least):
            return rank([{"rolename": name} for name in self.random.sample(roles, self.random.randint(least, 2))])

        roles = ["role1", "role2", "role3"]
        return {"defaultACLAccess": {"publishClientSend": self.chance(0.3), "publishClientReceive": self.chance(0.8),
                                     "subscribe": self.chance(0.3), "unsubscribe": True},
                "roles": [{"rolename": name, "acls": rank([make_acl() for _ in range(self.random.randint(2, 5))])}
                          for name in roles],
                "clients": [{"username": user, "roles": pick_roles(1), **self.some(0.07, disabled=[True], clientid=["c1"])}
                            for user in USERS],
                "groups": [{"groupname": "group", "roles": pick_roles(0),
                            "clients": [{"username": user} for user in USERS if self.chance(0.3)]}],
                **self.some(0.4, anonymousGroup=["group"])}

    def add_bridges(self):
        roots = self.pick([["a", "b"]], [["a", "b"]], [["a"]], [[""]], [["a"], ["b"]])
        names = self.pick(*[["one", "two"]] * 5, ["один", "два"])
        self.topics = {"local": ["dev/c1"], "remote": ["dev/c1"]}
        self.script["bridges"] = [self.make_bridge(name, own) for name, own in zip(names, roots)]
        remote = self.script["remote"] = self.some(0.7, persistence=[True])
        if self.has("sizes"):
            remote.update(self.some(0.6, message_size_limit=[LIMIT]))

    def make_bridge(self, name, roots):
        bridge = {"name": name, "topics": [rule for root in roots for rule in self.make_rules(root)]}
        bridge.update(self.some(0.6, bridge_protocol_version=["mqttv50", "mqttv50", "mqttv50", "mqttv311", "mqttv31"]))
        bridge.update(self.some(0.3, cleansession=[True, True, False], remote_clientid=[f"edge-{name}"]))
        bridge.update(self.some(0.1, local_cleansession=[True, False], notifications=[False], notifications_local_only=[True],
                                notification_topic=[f"$sync/state/{name}"], bridge_outgoing_retain=[False],
                                keepalive_interval=[30], local_clientid=[f"local-{name}"]))
        if bridge.get("bridge_protocol_version") == "mqttv50" and self.script["settings"].get("max_inflight_messages") == 0:
            # Mosquitto 2.0.11 would send a Receive Maximum of 0, and never connect.
            del self.script["settings"]["max_inflight_messages"]
        if self.has("sizes", 0.2):
            bridge["bridge_max_packet_size"] = LIMIT
        return bridge

    def make_rules(self, root):
        local, remote = self.pick(("", ""), ("", ""), ("", "far/"), ("near/", ""), ("near/", "far/"))
        pattern = f"{root}/{self.pick('#', '#', '+', 'x')}" if root else "#"
        for side, prefix in (("local", local), ("remote", remote)):
            self.topics[side] += [f"{prefix}{root or 'a'}/{level}" for level in ("x", "x", "y")]
            self.filters[side].append(prefix + pattern)
        direction = self.pick("out", "in", "both")
        if direction == "in" and not local and not remote and self.chance(0.15):
            pattern = "$share/edge/" + pattern
        prefixes = " " + " ".join(prefix or '""' for prefix in (local, remote)) if local or remote else ""
        return [f"{pattern} {direction} {self.pick(0, 1, 1, 2)}{prefixes}"]

    def make_event(self):
        if self.has("bridges", 0.1) and (self.is_cut or self.take_slow_step()):
            self.is_cut = not self.is_cut
            return [{"do": "cut" if self.is_cut else "mend"}]
        if self.has("restarts", 0.06) and self.take_slow_step():
            side = self.pick("local", "remote") if self.has("bridges") else "local"
            self.online = {name for name in self.online if get_side(name) != side}
            return [{"do": "restart", "side": side, **self.some(0.2, wipe=[True])}]
        if self.chance(0.005):
            return [{"do": "signal", "name": self.pick("SIGUSR1", "SIGUSR2")}]
        return []

    def make_client_steps(self, name):
        if name not in self.online:
            return [self.make_connect(name)] + [self.make_subscribe(name) for _ in range(self.pick(0, 1, 1, 2))]
        action = self.pick(*["publish"] * 12, *["subscribe", "disconnect", "drop"] * 2, "unsubscribe", "connect")
        if action in ("disconnect", "drop"):
            self.online.remove(name)
            return [{"do": action, "client": name, **self.some(0.2 if action == "disconnect" else 0, with_will=[True])}]
        # Mosquitto cannot end a subscription under a mount point, nor share one.
        if action == "unsubscribe" and self.is_mounted(name):
            return []
        if action == "unsubscribe":
            return [{"do": action, "client": name, "filter": self.pick_topic(name, self.filters)}]
        return [getattr(self, f"make_{action}")(name)]

    def pick_timer(self):
        return SHORT_S if self.has("timers", 0.3) and self.take_slow_step() else LONG_S

    def make_connect(self, name):
        step = {"do": "connect", "client": name, "version": self.versions[name]}
        if self.users.get(name):
            step.update(user=self.users[name], **self.some(0.03, password=["wrong"]))
        if "password" not in step:
            self.online.add(name)
        if name[0] == "w":
            return step
        step.update(self.some(0.7, resume=[True]))
        if name == "c3" and self.has("listener"):
            step["listener"] = 1
        if step["version"] == 5:
            few = 20 if self.script["settings"].get("queue_qos0_messages") else 2  # see make_settings()
            step["properties"] = {**self.some(0.8, session_expiry_interval=[self.pick_timer()]),
                                  **self.some(0.15, receive_maximum=[few, 100]),
                                  **self.some(0.3 * self.has("sizes"), maximum_packet_size=[LIMIT])}
            step.update(self.some(0.1, keepalive=[2000]))
            # Mosquitto 2.0.21 can time out a client at once if its keep alive is max_keepalive.
            if VERSION > (2, 0, 11) and "max_keepalive" in self.script["settings"]:
                step.pop("keepalive", None)
        if self.has("wills", 0.6):
            step["will"] = {"topic": self.pick_topic(name, self.topics), "qos": self.pick(0, 1, 2),
                            **self.some(0.4 * self.has("retained"), retain=[True])}
            if step["version"] == 5:
                step["will"]["properties"] = {**self.make_properties(), **self.some(0.3, will_delay_interval=[self.pick_timer()])}
        return step

    def make_subscribe(self, name):
        def make_filter():
            topic_filter = self.pick_topic(name, self.filters)
            # In Mosquitto 2.0.11, a shared subscription matches no topic that starts with `$`.
            if name[0] == "w":
                return {"filter": "$share/g/" + self.filters["local"][1].lstrip("$"), "qos": self.worker["qos"]}
            if self.has("shared", 0.2) and not topic_filter.startswith("$") and not self.is_mounted(name):
                return {"filter": f"$share/{name}/{topic_filter}", "qos": self.pick(0, 1, 2)}
            # Mosquitto 2.0.11 does not replace these options when a client subscribes again.
            options = self.options.setdefault((name, topic_filter), self.some(0.2, no_local=[1], retain_as_published=[1]))
            options = {**options, **self.some(0.2, retain_handling=[1, 2])}
            return {"filter": topic_filter, "qos": self.pick(0, 1, 1, 2), **(options if self.versions[name] == 5 else {})}

        step = {"do": "subscribe", "client": name, "filters": [make_filter()]}
        if self.versions[name] == 5 and name[0] != "w":
            step.update(self.some(0.5, identifier=[1, 2, 3, 70000]))
        return step

    def make_properties(self):
        return self.some(0.3 * self.has("properties"), content_type=["text/plain"], payload_format_indicator=[1],
                         response_topic=["b/reply"], correlation_data=["42"],
                         user_property=[[["k", "v"]], [["k", "2"], ["j", ""], ["k", "1"]]])

    def make_publish(self, name):
        step = {"do": "publish", "client": name, "topic": self.pick_topic(name, self.topics), "qos": self.pick(0, 1, 1, 2)}
        if self.has("retained", 0.4) or self.chance(0.02):
            step.update(retain=True, **self.some(0.2, empty=[True]))
        elif self.chance(0.2):
            # Mosquitto drops the QoS 2 messages of a client that exceed max_inflight_messages.
            step["count"] = 1 if step["qos"] == 2 and self.script["settings"].get("max_inflight_messages") == 1 else 3
        if self.has("sizes", 0.25):
            step["size"] = 3 * LIMIT
        if self.versions[name] == 5:
            step["properties"] = {**self.make_properties(), **self.some(0.25, message_expiry_interval=[self.pick_timer()])}
            if name[0] == "r" and self.has("properties", 0.1):
                step["properties"]["response_topic"] = "b/+"
            if name[0] != "w" and self.has("properties", 0.3):
                step["reply"] = True
        return step


def add_devices(script, chooser):
    """Moves c2 to TLS or WebSocket, slows a client down, and gives some messages odd topics."""
    transport = {key: True for key in ("tls", "websocket") if chooser.random() < 0.4}
    # Mosquitto 2.0.11 does not apply this limit over WebSocket, and its DISCONNECT may not reach a TLS client.
    if "max_packet_size" in script["settings"]:
        transport = {}
    if transport:
        script["transport"] = transport
    slow, odd = chooser.choice(["c1", "c2", "c2", None]), chooser.sample(ODD_TOPICS, 2)
    for step in script["steps"]:
        if step["do"] == "connect":
            if transport and step["client"] == "c2":
                step["transport"] = True
            if step["client"] == slow:
                step["slow"] = True
        elif step["do"] == "publish" and chooser.random() < 0.15:
            step["topic"] = chooser.choice(odd)


def generate(seed):
    script = Generator(seed).make_script()
    if seed >= FIRST_DEVICE_SEED:
        add_devices(script, random.Random(f"devices {seed}"))
    return script
