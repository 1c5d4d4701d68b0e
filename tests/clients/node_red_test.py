"""What deploy/docs/streams.md says of Node-RED: its MQTT-in node takes work and history through $share, and only there."""

import json
import os
import pathlib
import tempfile

from mqttjs_test import HERE, MODULES, installed_modules
from harness import Program, main
from streams_test import StreamsTest, numbers

SETTINGS = {"httpAdminRoot": False, "httpNodeRoot": False, "telemetry": {"enabled": False}, "credentialSecret": False}


class NodeRed(StreamsTest):
    def start_flow(self, version, **subscriptions):
        """Each subscription gets an MQTT-in node with the default QoS of 2, whose messages are printed as `got KEY PAYLOAD`."""
        modules = installed_modules(os.path.join(HERE, "node_red"), os.path.join(MODULES, "node-red"))
        flow = [{"id": "tern", "type": "mqtt-broker", "broker": "127.0.0.1", "port": self.port, "protocolVersion": version},
                {"id": "flow", "type": "tab"}]
        for key, topic in subscriptions.items():
            placed = {"z": "flow", "x": 0, "y": 0}
            flow += [{"id": key, "type": "mqtt in", "broker": "tern", "topic": topic, "wires": [[f"print-{key}"]], **placed},
                     {"id": f"print-{key}", "type": "function", "func": f"console.log('got {key}', msg.payload)", **placed}]
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "flows.json").write_text(json.dumps(flow))
        (folder / "settings.js").write_text(f"module.exports = {json.dumps(SETTINGS)}")
        return self.enterContext(Program(["node", os.path.join(modules, "node-red/red.js"), "-u", str(folder), "flows.json"]))

    def check_version(self, version):
        jobs, log, replay, ignored, unread = (f"{name}{version}" for name in ("jobs", "log", "replay", "ignored", "unread"))
        for name, add in ((jobs, self.add_queue), (ignored, self.add_queue), (log, self.add_stream), (unread, self.add_stream)):
            add(name)
            self.publish(f"{name}/a", numbers(3))
        self.add_queue(replay, filter=f"{log}/#", stream=log, start="earliest", order="topic")
        node_red = self.start_flow(version, stream=f"$stream/{unread}@earliest/{unread}/#", queue=f"$queue/{ignored}/{ignored}/#",
                                   work=f"$share/{jobs}/{jobs}/#", history=f"$share/{replay}/{log}/#")
        node_red.wait_line("got history 2", 90)
        self.wait_for_queue(ignored, finished=3)
        self.wait_for_queue(jobs, finished=3)
        self.publish(f"{log}/a", ["3"])
        got = {}
        for _, key, payload in (line.split() for line in node_red.wait_line("got history 3") if line.startswith("got ")):
            got.setdefault(key, []).append(payload)
        self.assertEqual(got, {"work": numbers(3), "history": numbers(4)})

    def test_mqtt_3_1_1(self):
        self.check_version(4)

    def test_mqtt_5(self):
        self.check_version(5)


if __name__ == "__main__":
    main()
