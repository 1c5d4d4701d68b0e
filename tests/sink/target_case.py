"""A broker whose sink `out` takes `in/#`, for the tests of the HTTP, InfluxDB and Kafka targets."""

import base64
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness import BrokerProcess, broker_program, main, wait_for  # noqa: E402,F401
from raw_client import PUBACK, PUBLISH, RawClient  # noqa: E402
from support.admin_port import ask  # noqa: E402

SECRET = "hunter2hunter2"
HOSTILE = '"\\n\' ,=%s{x}\r\nX-Forged: 1\t\x01é\u2028😀'
PROPERTIES = {"payload_format_indicator": 1, "content_type": HOSTILE, "response_topic": "re/ply", "correlation_data": b"\xff\x01",
              "user_property": [(HOSTILE, HOSTILE), ("ternmq-id", "forged"), ("mqtt.topic", "forged")]}


def numbers(*bounds):
    return [str(number) for number in range(*bounds)]


class TargetCase(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-sink-")))

    def write(self, name, text):
        (self.folder / "new").write_text(text)
        return str((self.folder / "new").rename(self.folder / name))

    def start(self, env=None, **keys):
        sink = {"name": "out", "stream": "in", "retry": {"min": "20ms", "max": "200ms"}, **keys}
        stream = {"name": "in", "filters": ["in/#"], "partitions": 1, "max_bytes": "64MiB"}
        settings = {"streams": [stream], "sinks": [sink], "log.level": "debug", "log.format": "json"}
        self.broker = self.enterContext(BrokerProcess(settings, env=env))
        self.addCleanup(self.check_output, self.broker)
        wait_for(lambda: ask(self.broker, "GET", "/streams/out.dead")[0] == 200, "the sink to be defined", 30)

    def check_output(self, broker):
        for path in ("/api/v1/sinks", "/api/v1/sinks/out", "/api/v1/config", "/metrics"):
            status, text = broker.get(path)
            self.assertEqual(status, 200, path)
            self.assertNotIn(SECRET, text)
        log = broker.log()
        self.assertNotIn(SECRET, log)
        self.assertEqual([line for line in log.splitlines() if not line.startswith("{")], [], "a library wrote to stderr")

    def call(self, verb, path, body=None):
        status, answer, _ = ask(self.broker, verb, f"/sinks/out{path}", body)
        self.assertEqual(status, 200, answer)
        self.assertNotIn(SECRET, json.dumps(answer))
        return answer

    def try_message(self, topic, text):
        return self.call("POST", "/test", {"topic": topic, "payload": base64.b64encode(text.encode()).decode()})

    def publish(self, messages, client_id="publisher", **options):
        """Each message is a payload for `in/a`, or a topic and a payload."""
        with RawClient(self.broker.port, client_id=client_id) as client:
            for first in range(0, len(messages), 16):
                for message in (window := messages[first:first + 16]):
                    topic, payload = message if isinstance(message, tuple) else ("in/a", message)
                    client.publish(topic, payload.encode(errors="surrogateescape"), qos=1, **options)
                for _ in window:
                    self.assertLess(client.expect(PUBACK).reason, 0x80)

    def wait_for_error(self, words):
        try:
            wait_for(lambda: words in self.call("GET", "")["last_error"], f"the error '{words}'", 30, 0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.call('GET', '')}") from None

    def wait_for_written(self, count):
        try:
            wait_for(lambda: self.broker.metric("ternmq_sink_written_total") == count, f"{count} written records", 30, 0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.call('GET', '')}") from None

    def read_dead_letters(self, count):
        """Their payloads and reasons."""
        with RawClient(self.broker.port, deadline_s=30) as client:
            client.subscribe("$stream/out.dead@earliest/#", qos=0)
            letters = [client.expect(PUBLISH) for _ in range(count)]
        return [(each.payload.decode(errors="surrogateescape"), dict(each.properties["user_property"])["ternmq-reason"])
                for each in letters]

    def assert_refused(self, words, **target):
        path = self.write("ternmq.yaml", json.dumps({"sinks": [{"name": "out", "filter": "in/#", **target}]}))
        done = subprocess.run([broker_program(), "--check", "--config", path], cwd=self.folder,
                              capture_output=True, text=True, check=False)
        self.assertGreater(done.returncode, 0, target)
        self.assertIn(words, done.stderr)
        self.assertNotIn(SECRET, done.stdout + done.stderr)
