"""The vocabulary of a script, and its file.

A script is JSON. Every key is optional, except those in REQUIRED, and a step that cannot apply is skipped, so that any
part can be removed.

    settings   general keys of mosquitto.conf
    listener   keys of a second listener
    transport  whether a third listener, for steps that connect with `transport`, has `tls` and `websocket`
    passwords  whether there is a password file, with USERS and PASSWORD
    acl        lines of the ACL file
    dynsec     the file of the dynamic security plugin, without passwords
    bridges    each with its `name`, its `topics`, and further keys of mosquitto.conf
    remote     keys of the remote Mosquitto
    steps      each with `do`, which names a method of player.Player

Clients whose name starts with `r` connect to the remote broker. Those with `w` are equal members of shared groups.
"""

import json

REQUIRED = {"do", "client", "topic", "filter", "filters", "side", "name", "steps", "topics",
            "username", "rolename", "groupname", "acltype", "allow", "defaultACLAccess", "publishClientSend",
            "publishClientReceive", "subscribe", "unsubscribe"}
SIDES = ("local", "remote")
USERS = ("alice", "bob", "carol")
PASSWORD = "secret"
# The test's own user and topics. No wildcard of a script matches a topic that starts with `$`.
OBSERVER = "observer"
MARKERS = "$sync/"
# A step that starts a SHORT timer lasts until that has fired. A LONG one never fires.
SHORT_S, LONG_S = 2, 1000


def get_side(client):
    return "remote" if client.startswith("r") else "local"


def matches(topic_filter, topic, is_mounted=False):
    if topic_filter.startswith("$share/"):
        topic_filter = topic_filter.split("/", 2)[2]
    if topic.startswith("$") and not topic_filter.startswith("$") and not is_mounted:
        return False
    wanted, levels = topic_filter.split("/"), topic.split("/")
    if wanted[-1] == "#":
        wanted, levels = wanted[:-1], levels[:len(wanted) - 1]
    return len(wanted) == len(levels) and all(one in ("+", level) for one, level in zip(wanted, levels))


def format_script(script):
    """One line for each key and each step."""
    head = "".join(f" {json.dumps(key)}: {json.dumps(value)},\n" for key, value in script.items() if key != "steps")
    steps = ",\n".join(f"  {json.dumps(step)}" for step in script["steps"])
    return f'{{\n{head} "steps": [\n{steps}\n ]\n}}\n'
