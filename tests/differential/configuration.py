"""Writes a script's mosquitto.conf and the files that it names, adding only what the test needs to observe."""

import base64
import copy
import glob
import hashlib
import json
import os
import socket

from support.certificates import Authority
from support.mosquitto import bridge_config

from script import MARKERS, OBSERVER, PASSWORD, USERS

PLUGIN = next(iter(glob.glob("/usr/lib/*/mosquitto_dynamic_security.so")), "mosquitto_dynamic_security.so")
OBSERVED = ("#", "$SYS/#", "$data/#", MARKERS + "#")
SALT, ITERATIONS = b"twelve bytes", 101
HASH = {"salt": base64.b64encode(SALT).decode(), "iterations": ITERATIONS,
        "password": base64.b64encode(hashlib.pbkdf2_hmac("sha512", PASSWORD.encode(), SALT, ITERATIONS)).decode()}


def format_keys(keys):
    return [f"{key} {str(value).lower() if isinstance(value, bool) else value}" for key, value in keys.items()]


def get_state_topic(bridge):
    client_id = bridge.get("remote_clientid", f"{socket.gethostname()}.{bridge['name']}")
    return bridge.get("notification_topic", f"$SYS/broker/connection/{client_id}/state")


def complete_dynsec(dynsec):
    dynsec = {"clients": [], "groups": [], "roles": [], **copy.deepcopy(dynsec)}
    dynsec["roles"].append({"rolename": OBSERVER, "acls": [
        {"acltype": kind, "topic": topic, "allow": True, "priority": 0}
        for kind in ("publishClientSend", "publishClientReceive", "subscribePattern") for topic in OBSERVED]})
    dynsec["clients"].append({"username": OBSERVER, "roles": [{"rolename": OBSERVER}]})
    for client in dynsec["clients"]:
        client.update(HASH)
    return dynsec


def write_files(script, folder):
    """Returns the lines that name the files."""
    def write(name, lines):
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in lines)
        return os.path.join(folder, name)

    lines = []
    if script.get("passwords") or "acl" in script:
        entries = [f"{user}:$7${ITERATIONS}${HASH['salt']}${HASH['password']}" for user in (*USERS, OBSERVER)]
        lines.append(f"password_file {write('passwords', entries)}")
    if "acl" in script:
        own = [f"user {OBSERVER}", *(f"topic {topic}" for topic in OBSERVED)]
        lines.append(f"acl_file {write('acl', script['acl'] + own)}")
    if "dynsec" in script:
        path = write("dynamic-security.json", [json.dumps(complete_dynsec(script["dynsec"]), indent=1)])
        lines += [f"plugin {PLUGIN}", f"plugin_opt_config_file {path}"]
    return lines


def make_configuration(script, folder, data_dir, ports, line_port):
    settings = {"allow_anonymous": True, **script.get("settings", {})}
    per_listener = settings.pop("per_listener_settings", False)
    security = format_keys({"allow_anonymous": settings.pop("allow_anonymous")}) + write_files(script, folder)
    lines = ["per_listener_settings true"] if per_listener else []
    lines += ["user root"] if os.getuid() == 0 else []
    lines += ["set_tcp_nodelay true", f"persistence_location {data_dir}/", *format_keys(settings)]
    lines += [f"listener {ports[0]} 127.0.0.1", *security]
    if "listener" in script:
        keys = dict(script["listener"])
        # With per_listener_settings, the second listener is otherwise open. Without, Mosquitto refuses the repetition.
        repeated = security if keys.pop("same_files", False) else ["allow_anonymous true"] if per_listener else []
        lines += [f"listener {ports[1]} 127.0.0.1", *repeated, *format_keys(keys)]
    if "transport" in script:
        lines += [f"listener {ports[2]} 127.0.0.1", "socket_domain ipv4", *(security if per_listener else [])]
        if script["transport"].get("websocket"):
            lines.append("protocol websockets")
        if script["transport"].get("tls"):
            lines += format_keys(dict(zip(("certfile", "keyfile"), Authority(folder).issue("server", "localhost"))))
    for number, bridge in enumerate(script.get("bridges", [])):
        keys = {key: value for key, value in bridge.items() if key not in ("name", "topics")}
        markers = [f"{MARKERS}local/{number} out 2", f"{MARKERS}remote/{number} in 2"]
        lines += bridge_config(bridge["name"], line_port, bridge["topics"] + markers, restart_timeout=1, **keys)
    return "\n".join(lines) + "\n"
