"""MQTT.js (npm package mqtt) against the broker, MQTT 3.1, 3.1.1 and 5.0.

The packages are installed from package-lock.json into an ignored folder (TERNMQ_CLIENT_MODULES, by
default build/client-modules) the first time; without npm or a registry the tests are skipped and say
so. What is tested stands in mqttjs_scenarios.js.
"""

import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import BrokerTest, main, run  # noqa: E402
from support.certificates import secure_listener  # noqa: E402

SCENARIOS = os.path.join(HERE, "mqttjs_scenarios.js")
MODULES = os.environ.get("TERNMQ_CLIENT_MODULES", os.path.join(HERE, "..", "..", "build", "client-modules"))


def installed_modules(source=HERE, folder=MODULES):
    """Path of node_modules with the packages of the lock file in `source`; raises SkipTest with the reason."""
    for program in ("node", "npm"):
        if shutil.which(program) is None:
            raise unittest.SkipTest(f"{program} is not installed")
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(source, "package-lock.json"), "rb") as file:
        want = hashlib.sha256(file.read()).hexdigest()
    stamp = os.path.join(folder, "installed")
    with open(os.path.join(folder, "lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        try:
            with open(stamp, encoding="ascii") as file:
                have = file.read()
        except FileNotFoundError:
            have = None
        if have != want:
            for name in ("package.json", "package-lock.json"):
                shutil.copy(os.path.join(source, name), folder)
            done = subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=folder,
                                  capture_output=True, text=True, timeout=180, check=False)
            if done.returncode:
                raise unittest.SkipTest(f"npm ci failed (no registry?): {done.stderr.strip().splitlines()[-3:]}")
            with open(stamp, "w", encoding="ascii") as file:
                file.write(want)
    return os.path.join(folder, "node_modules")


class Scenarios(BrokerTest):
    """Its tests are made by add_tests()."""
    transport = "mqtt"
    environment = {}

    @classmethod
    def setUpClass(cls):
        cls.modules = installed_modules()
        super().setUpClass()

    def scenario(self, version, name):
        out = run(["node", SCENARIOS, str(self.port), str(version), name, self.transport], deadline_s=40,
                  env={"NODE_PATH": self.modules, **self.environment})
        self.assertEqual(out, b"ok\n")


class MqttJs(Scenarios):
    transport = "mqtt"


class MqttJsOverWebSocket(Scenarios):
    transport = "ws"
    listener = {"type": "ws", "path": "/mqtt"}


class MqttJsOverSecureWebSocket(Scenarios):
    """The client verifies the broker's certificate."""
    transport = "wss"

    @classmethod
    def setUpClass(cls):
        cls.listener, authority = secure_listener(cls)
        cls.environment = {"NODE_EXTRA_CA_CERTS": authority}
        super().setUpClass()


def add_tests(test_class, versions):
    """One test per scenario and version, test_<scenario>_of_<version>, from the names in the file."""
    with open(SCENARIOS, encoding="utf-8") as file:
        common, only5 = file.read().split("const scenariosOf5")
    pattern = re.compile(r"^  async (\w+) \(\) \{", re.M)
    for names, of in ((pattern.findall(common), versions), (pattern.findall(only5), (5,))):
        for name in names:
            for version in of:
                def test(self, version=version, name=name):
                    self.scenario(version, name)
                setattr(test_class, f"test_{name}_of_{version}", test)


add_tests(MqttJs, (3, 4, 5))
add_tests(MqttJsOverWebSocket, (3, 4, 5))
add_tests(MqttJsOverSecureWebSocket, (5,))

if __name__ == "__main__":
    main()
