"""Checks of an installed TernMQ, shared by package_test.py and fresh_install.py."""

import pathlib
import re

from harness import BrokerProcess, mosquitto_pub, mosquitto_sub, run

TOP = pathlib.Path(__file__).resolve().parents[2]
VERSION = re.search(r"project\(ternmq VERSION (\S+)", (TOP / "CMakeLists.txt").read_text()).group(1)
PROGRAMS = ("ternmq", "ternctl", "ternbench")


def carry_message(prefix, folder):
    """The installed ternctl creates a user, and the installed broker carries a message for that user."""
    passwd = f"{folder}/passwd"
    run([f"{prefix}/bin/ternctl", "passwd", "--create", passwd, "alice"], stdin_bytes=b"secret\n", cwd="/")
    client = ["-u", "alice", "-P", "secret", "-q", "1", "-t", "a"]
    with BrokerProcess(program=f"{prefix}/bin/ternmq", settings={"auth.password_file": passwd}) as broker:
        with mosquitto_sub(broker, *client) as subscriber:
            mosquitto_pub(broker, *client, "-m", "installed")
            subscriber.wait_line("installed")


def list_files(root):
    return sorted(str(path.relative_to(root)) for path in root.rglob("*") if not path.is_dir())
