"""Starts ternbench, and mosquitto for it to talk to."""

import json
import os
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
sys.path.append(os.path.join(sys.path[0], "integration"))

from support.broker_process import BrokerProcess  # noqa: E402

TERNBENCH = os.environ["TERNBENCH"]
SKIPPED = 77  # the exit code that ctest shows as skipped


def run(*arguments, timeout=60):
    """Exit code and the JSON result of one run (None if there is none), and what it printed."""
    with tempfile.NamedTemporaryFile(suffix=".json") as file:
        done = subprocess.run([TERNBENCH, *map(str, arguments), "-q", "--json", file.name],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout)
        text = file.read()
    return done.returncode, json.loads(text) if text else None, done.stdout


def mosquitto():
    """A running mosquitto that drops nothing; cleanup() ends it."""
    return BrokerProcess(program="mosquitto", settings={"mqtt.max_queued_messages": 0}).start()


def has_mosquitto():
    return shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin") is not None


def address(broker):
    return f"{broker.host}:{broker.port}"
