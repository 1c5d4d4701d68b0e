"""An InfluxDB 1.x server on the loopback, with the database `plant`. Start it on the main thread, with which it dies."""

import contextlib
import http.client
import json
import shutil
import tempfile
import unittest
import urllib.parse
from pathlib import Path

from support.broker_process import SLOWNESS, free_port, wait_for
from support.programs import Program

# Debian's build and the makers' name the first setting differently.
CONFIGURATION = """
reporting-enabled = false
reporting-disabled = true
bind-address = "127.0.0.1:{backup_port}"
[meta]
dir = "meta"
[data]
dir = "data"
wal-dir = "wal"
[monitor]
store-enabled = false
[http]
bind-address = "127.0.0.1:{port}"
auth-enabled = {has_password}
log-enabled = false
"""


class Influxdb:
    """With a password, only the user `ternmq` has access. `url` is where a sink writes."""

    def __init__(self, password=""):
        if not shutil.which("influxd"):
            raise unittest.SkipTest("not installed: influxd")
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}/write?db=plant"
        self._password = password

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self._folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="ternmq-influxdb-")))
            (self._folder / "influxdb.conf").write_text(
                CONFIGURATION.format(port=self.port, backup_port=free_port(), has_password=json.dumps(bool(self._password))))
            stack.callback(self.kill)
            self.start()
            if self._password:
                self.select(f"CREATE USER ternmq WITH PASSWORD '{self._password}' WITH ALL PRIVILEGES")
            self.select("CREATE DATABASE plant")
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    def start(self):
        self._program = Program(["influxd", "run", "-config", "influxdb.conf"], cwd=self._folder)
        wait_for(lambda: b"Listening for signals" in self._program.errors, "InfluxDB to start", 60)

    def kill(self):
        self._program.kill()

    def select(self, query):
        """Returns the rows as dictionaries without null values, with `time` in microseconds and the measurement as `_name`."""
        parameters = urllib.parse.urlencode({"db": "plant", "epoch": "u", "u": "ternmq", "p": self._password, "q": query})
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60 * SLOWNESS)) as connection:
            connection.request("POST", f"/query?{parameters}")
            answer = json.load(connection.getresponse())
        result = answer.get("results", [answer])[0]
        if "error" in result:
            raise AssertionError(f"{query}: {result['error']}")
        return [{"_name": series["name"], **{key: value for key, value in zip(series["columns"], row) if value is not None}}
                for series in result.get("series", []) for row in series["values"]]
