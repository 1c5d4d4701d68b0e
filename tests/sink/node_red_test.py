"""A Node-RED flow receives NDJSON through its HTTP-in node."""

import json
import os
import pathlib
import sys

from target_case import HOSTILE, TargetCase, main, numbers
from harness import Program, free_port

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))

from mqttjs_test import HERE, MODULES, installed_modules  # noqa: E402

PRINT = """
for (const line of msg.payload.toString().trim().split('\\n'))
  console.log('got', Buffer.from(JSON.parse(line).text).toString('hex'));
return msg;
"""


class NodeRed(TargetCase):
    def test_a_flow_gets_what_was_published_before_it_started(self):
        modules = installed_modules(os.path.join(HERE, "node_red"), os.path.join(MODULES, "node-red"))
        port, texts = free_port(), [HOSTILE, *numbers(50)]
        self.start(http={"url": f"http://127.0.0.1:{port}/ingest"})
        self.publish(texts)
        nodes = [{"id": "in", "type": "http in", "url": "/ingest", "method": "post", "wires": [["print"]]},
                 {"id": "print", "type": "function", "func": PRINT, "wires": [["out"]]},
                 {"id": "out", "type": "http response", "statusCode": "204", "wires": []}]
        flow = [{"id": "flow", "type": "tab"}, *({"z": "flow", "x": 0, "y": 0, **each} for each in nodes)]
        self.write("flows.json", json.dumps(flow))
        settings = {"uiHost": "127.0.0.1", "uiPort": port, "httpAdminRoot": False, "telemetry": {"enabled": False},
                    "credentialSecret": False}
        self.write("settings.js", f"module.exports = {json.dumps(settings)}")
        expected = [f"got {text.encode().hex()}" for text in texts]
        with Program(["node", os.path.join(modules, "node-red/red.js"), "-u", str(self.folder), "flows.json"]) as node_red:
            self.assertEqual([line for line in node_red.wait_lines(expected, 90) if line.startswith("got ")], expected)
            self.wait_for_written(len(texts))


if __name__ == "__main__":
    main()
