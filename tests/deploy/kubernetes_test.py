"""The chart in a real Kubernetes (real_kubernetes.py): installed by Helm, upgraded, its pods killed, while clients publish
through its service; nothing that was acknowledged may be missing.

Where the programs are not there the test says so and is skipped; tools/install-kubernetes gets them.
"""

import os
import pathlib
import sys
import time
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

import small_image  # noqa: E402
from harness import broker_program, main, run, wait_for  # noqa: E402
from meter import Load, mqtt  # noqa: E402
from real_kubernetes import CLASS, INSIDE, Kubernetes, enter, why_not  # noqa: E402
from support.certificates import Authority  # noqa: E402

CHART = HERE.parents[1] / "helm/ternmq"
TERNCTL = os.environ.get("TERNCTL", str(HERE.parents[1] / "build/release/bin/ternctl"))
TAG, PAUSE = "localhost/ternmq:test", "localhost/pause:test"
RELEASE = "sea"
NAME = f"{RELEASE}-ternmq"
TOKEN = "token-token-token"
KILL = ("--grace-period=0", "--force")
VALUES = {
    "replicaCount": 3, "image.repository": "localhost/ternmq", "image.tag": "test", "auth.allowAnonymous": "true",
    "admin.tokenSecret.name": "admin", "cluster.tls.secretName": "nodes", "persistence.storageClass": CLASS, "persistence.size": "1Gi",
    # The machine of a test is small, and its nodes are quick.
    "resources.requests.cpu": "10m", "resources.requests.memory": "64Mi", "preStopSeconds": 2, "probes.startup.periodSeconds": 1,
    "probes.readiness.periodSeconds": 1, "config.storage.segment_bytes": "16MiB",
}


class InKubernetes(unittest.TestCase):
    """One release for all tests; each leaves three ready pods."""

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(os.environ[INSIDE].split(":")[0])
        archive = folder / "images.tar"
        small_image.make(archive, [broker_program(), TERNCTL], {TAG: ["ternmq"], PAUSE: ["sleep", "infinity"]})
        cls.kubernetes = Kubernetes(archive, PAUSE, disks=8)
        try:
            cls.enterClassContext(cls.kubernetes)
        except AssertionError as error:  # Nothing of ours runs yet.
            print(f"[  SKIPPED ] Kubernetes does not run on this machine: {error}", flush=True)
            raise unittest.SkipTest("Kubernetes does not run on this machine") from None
        Authority(str(folder), "nodes-ca").issue(
            "nodes", "nodes", san=",".join(f"DNS:{NAME}-{number}.{NAME}-headless" for number in range(5)))
        cls.kubernetes.kubectl("create", "secret", "generic", "admin", f"--from-literal=token={TOKEN}")
        cls.kubernetes.kubectl("create", "secret", "generic", "nodes", f"--from-file=tls.crt={folder}/nodes.crt",
                               f"--from-file=tls.key={folder}/nodes.key", f"--from-file=ca.crt={folder}/nodes-ca.crt")
        cls.begin = time.monotonic()
        cls.release("install")
        cls.say("installed")
        cls.service = cls.kubernetes.get("service", NAME)["spec"]["clusterIP"]

    @classmethod
    def say(cls, what):
        print(f"{time.monotonic() - cls.begin:5.1f} s  {what}", flush=True)

    @classmethod
    def release(cls, verb, **more):
        settings = [part for key, value in {**VALUES, **more}.items() for part in ("--set", f"{key}={value}")]
        cls.shown(lambda: cls.kubernetes.helm(verb, RELEASE, CHART, *settings, "--wait", "--timeout", "480s", deadline_s=500))
        cls.settled()

    @classmethod
    def settled(cls):
        cls.shown(lambda: cls.kubernetes.kubectl("rollout", "status", f"statefulset/{NAME}", "--timeout=480s", deadline_s=500))

    @classmethod
    def shown(cls, action):
        try:
            action()
        except AssertionError as error:
            raise AssertionError(f"{error}\n{cls.picture()}") from None

    @classmethod
    def picture(cls):
        """What one asks first when something is wrong."""
        text = cls.kubernetes.kubectl("get", "pods,pvc,pv,events", "-o", "wide")
        text += "\n".join(cls.members().values())
        for pod in cls.kubernetes.get("pods")["items"]:
            name = pod["metadata"]["name"]
            for more in ((), ("--previous",)):
                try:
                    text += f"--- {name} {' '.join(more)}\n{cls.kubernetes.kubectl('logs', name, '--tail=40', *more)}"
                except AssertionError:
                    pass
        return text

    def load(self):
        load = Load(lambda: [self.service])
        load.start()
        self.goes_on(load)
        return load

    def goes_on(self, load):
        self.shown(load.goes_on)

    def check(self, load):
        load.end()
        try:
            wait_for(lambda: not load.missing(), "everything that was acknowledged to arrive", 60)
        except AssertionError:
            self.fail(f"acknowledged and not delivered: {load.missing()[:20]}\n{self.picture()}")
        self.say(f"{len(load.acknowledged)} messages acknowledged, all delivered")
        load.subscriber.stop()

    def uids(self):
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in self.kubernetes.get("pods", "-l", f"app.kubernetes.io/instance={RELEASE}")["items"]}

    def replace(self, load, name, *how):
        """Deletes a pod, and waits for its successor: the StatefulSet may still count the old one as ready."""
        before = self.uids()[name]
        self.kubernetes.kubectl("delete", "pod", name, *how)
        self.goes_on(load)
        self.shown(lambda: wait_for(lambda: self.uids().get(name, before) != before, f"a new {name}", 120, poll_s=0.5))
        self.shown(lambda: self.kubernetes.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=480s", deadline_s=500))
        self.settled()

    def test_its_own_test_passes(self):
        self.kubernetes.helm("test", RELEASE, "--timeout", "120s", deadline_s=150)

    def test_nodes_are_one_broker_behind_the_service(self):
        self.assertLessEqual({f"{NAME}-{number}" for number in range(3)}, set(self.members()))

    def test_an_upgrade_loses_nothing_G1(self):
        before = self.uids()
        load = self.load()
        self.release("upgrade", **{"config.mqtt.max_inflight": 20})
        self.goes_on(load)
        after = self.uids()
        self.assertEqual([name for name in before if before[name] == after[name]], [], "each pod was replaced")
        self.say("upgraded")
        self.check(load)

    def test_a_pod_that_is_killed_loses_nothing_G1(self):
        load = self.load()
        for number in range(3):
            self.replace(load, f"{NAME}-{number}", *KILL)
        self.check(load)

    @classmethod
    def members(cls):
        """What `ternctl cluster members` says: name -> the line of the last one that had it."""
        out = cls.kubernetes.kubectl("exec", f"{NAME}-0", "--", "ternctl", "--token-file", "/etc/ternmq/admin/token", "cluster", "members")
        return {line.split()[0]: line for line in out.splitlines() if line.startswith(NAME)}

    def test_more_nodes_and_fewer_again_lose_nothing_G1(self):
        load = self.load()
        leavers = (f"{NAME}-3", f"{NAME}-4")
        for _ in range(2):
            # The second time on the volumes of those that have left.
            self.release("upgrade", replicaCount=5)
            self.goes_on(load)
            self.say("five nodes")
            self.assertEqual([" up " in line for line in self.members().values()], 5 * [True])
            self.release("upgrade", replicaCount=3)
            self.goes_on(load)
            self.say("three nodes")
            self.assertEqual({name for name, line in self.members().items() if " left" in line}, set(leavers))
            # Helm gives an upgrade up if it happens to see such a pod.
            events = self.kubernetes.get("events", "--field-selector", "reason=BackOff")["items"]
            self.assertEqual([event["message"] for event in events if event["involvedObject"]["name"] in leavers], [])
        self.check(load)

    def test_a_lost_volume_is_filled_again_by_the_others_G1(self):
        load = self.load()
        self.kubernetes.kubectl("delete", "pvc", f"data-{NAME}-1", "--wait=false")
        self.replace(load, f"{NAME}-1")
        wait_for(lambda: "yes" in self.members()[f"{NAME}-1"], "the new volume to be one of three", 120)
        self.replace(load, f"{NAME}-0", *KILL)
        self.check(load)


if __name__ == "__main__":
    reason = why_not() or ("" if mqtt else "not installed: python3-paho-mqtt")
    if reason:
        print(f"[  SKIPPED ] {reason}")
        sys.exit(0)
    enter()
    main()
