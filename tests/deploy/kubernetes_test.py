"""The chart in a real Kubernetes (real_kubernetes.py): installed by Helm, upgraded, its pods killed, while clients publish
through its service; nothing that was acknowledged may be missing.

Where the programs are not there the test says so and is skipped; tools/install-kubernetes gets them.
"""

import contextlib
import functools
import json
import os
import pathlib
import re
import sys
import time
import unittest
import unittest.mock

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

import small_image  # noqa: E402
from harness import broker_program, main, run, wait_for  # noqa: E402
from helm_test import SETS  # noqa: E402
from meter import Client, Load, mqtt  # noqa: E402
from real_kubernetes import CLASS, INSIDE, INSTALLED, Kubernetes, enter, why_not  # noqa: E402
from support.certificates import Authority  # noqa: E402

CHART = HERE.parents[1] / "helm/ternmq"
TERNCTL = os.environ.get("TERNCTL", str(HERE.parents[1] / "build/release/bin/ternctl"))
TAG, PAUSE = "localhost/ternmq:test", "localhost/pause:test"
RELEASE = "mqtt"
NAME = f"{RELEASE}-ternmq"
TOKEN = "token-token-token"
KILL = ("--grace-period=0", "--force")
VALUES = {
    "replicaCount": 3, "image.repository": "localhost/ternmq", "image.tag": "test", "auth.allowAnonymous": "true",
    "admin.tokenSecret.name": "admin", "cluster.tls.secretName": "mqtt-nodes", "persistence.storageClass": CLASS, "persistence.size": "1Gi",
    # The machine of a test is small, and its nodes are quick.
    "resources.requests.cpu": "10m", "resources.requests.memory": "64Mi", "preStopSeconds": 2, "probes.startup.periodSeconds": 1,
    "probes.readiness.periodSeconds": 1, "config.storage.segment_bytes": "16MiB", "minReadySeconds": 1,
}


@functools.cache
def start_kubernetes():
    folder = pathlib.Path(os.environ[INSIDE].split(":")[0])
    archive = folder / "images.tar"
    small_image.make(archive, [broker_program(), TERNCTL], {TAG: ["ternmq"], PAUSE: ["sleep", "infinity"]})
    kubernetes = Kubernetes(archive, PAUSE, disks=23)
    try:
        unittest.enterModuleContext(kubernetes)
    except AssertionError as error:  # Nothing of ours runs yet.
        print(f"[  SKIPPED ] Kubernetes does not run on this machine: {error}", flush=True)
        raise unittest.SkipTest("Kubernetes does not run on this machine") from None
    Authority(str(folder), "nodes-ca").issue(
        "nodes", "nodes", san=",".join(f"DNS:{NAME}-{number}.{NAME}-headless" for number in range(9)))
    kubernetes.kubectl("create", "secret", "generic", "admin", f"--from-literal=token={TOKEN}")
    kubernetes.kubectl("create", "secret", "generic", "mqtt-nodes", f"--from-file=tls.crt={folder}/nodes.crt",
                       f"--from-file=tls.key={folder}/nodes.key", f"--from-file=ca.crt={folder}/nodes-ca.crt")
    return kubernetes


class ReleaseTest(unittest.TestCase):
    """One release for all tests of a class; each leaves three ready pods."""

    values = VALUES

    @classmethod
    def setUpClass(cls):
        cls.kubernetes = start_kubernetes()
        cls.addClassCleanup(cls.kubernetes.kubectl, "delete", "pvc", "--all", deadline_s=300)
        cls.addClassCleanup(cls.kubernetes.helm, "uninstall", RELEASE, deadline_s=300)
        cls.begin = time.monotonic()
        cls.release("install")
        cls.say("installed")
        cls.service = cls.kubernetes.get("service", NAME)["spec"]["clusterIP"]

    @classmethod
    def format_values(cls, more):
        return [part for key, value in {**cls.values, **more}.items() for part in ("--set", f"{key}={value}")]

    @classmethod
    def say(cls, what):
        print(f"{time.monotonic() - cls.begin:5.1f} s  {what}", flush=True)

    @classmethod
    def release(cls, verb, **more):
        settings = cls.format_values(more)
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
        with contextlib.suppress(AssertionError):
            text += "\n".join(map(str, cls.members().values()))
        for pod in cls.kubernetes.get("pods")["items"]:
            name = pod["metadata"]["name"]
            for more in ((), ("--previous",)):
                try:
                    text += f"--- {name} {' '.join(more)}\n{cls.kubernetes.kubectl('logs', name, '--tail=40', *more)}"
                except AssertionError:
                    pass
        return text

    def load(self):
        self.addresses = [self.service]
        load = Load(lambda: self.addresses)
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
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in self.kubernetes.get("pods", "-l", "app.kubernetes.io/name=ternmq")["items"]}

    def list_processes(self):
        """Pod name -> what changes when the pod or its container is restarted."""
        pods = self.kubernetes.get("pods", "-l", "app.kubernetes.io/name=ternmq")["items"]
        return {pod["metadata"]["name"]: (pod["metadata"]["uid"],
                                          [each["restartCount"] for each in pod["status"].get("containerStatuses", [])])
                for pod in pods}

    def connect_clients(self, count):
        for number in range(count):
            client = Client(f"device-{number}", lambda: [self.service], clean=False)
            self.addCleanup(client.stop)
            self.shown(client.start)

    def replace(self, load, name, *how):
        """Deletes a pod, and waits for its successor: the StatefulSet may still count the old one as ready."""
        before = self.uids()[name]
        self.kubernetes.kubectl("delete", "pod", name, *how)
        self.goes_on(load)
        self.shown(lambda: wait_for(lambda: self.uids().get(name, before) != before, f"a new {name}", 120, poll_s=0.5))
        self.shown(lambda: self.kubernetes.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=480s", deadline_s=500))
        self.settled()

    @classmethod
    def members(cls):
        """What `ternctl cluster members` says: name -> the last member that had it."""
        return {member["name"]: member for member in json.loads(cls.ternctl(0, "-o", "json", "cluster", "members"))["members"]}

    @classmethod
    def ternctl(cls, ordinal, *arguments, token=TOKEN):
        return cls.kubernetes.kubectl("exec", f"{NAME}-{ordinal}", "--", "bash", "-c",
                                      'ternctl --token-file <(echo "$0") "$@"', token, *arguments)

    def await_success(self, action, what):
        def succeeds():
            with contextlib.suppress(AssertionError):
                action()
                return True
            return False

        self.shown(lambda: wait_for(succeeds, what, 240, poll_s=0.5))


class InKubernetes(ReleaseTest):
    def test_its_own_test_passes(self):
        self.kubernetes.helm("test", RELEASE, "--timeout", "120s", deadline_s=150)

    def test_nodes_are_one_broker_behind_the_service(self):
        self.assertLessEqual({f"{NAME}-{number}" for number in range(3)}, set(self.members()))

    def test_an_upgrade_spreads_the_clients_again_and_loses_nothing_G1(self):
        before = self.uids()
        load = self.load()
        self.connect_clients(60)
        settings = self.format_values({"config.mqtt.max_inflight": 20, "rebalance.enabled": "true", "rebalance.delaySeconds": 5})
        # Without --wait, the Job starts while the old pods still run.
        self.shown(lambda: self.kubernetes.helm("upgrade", RELEASE, CHART, *settings, "--timeout", "480s", deadline_s=500))
        self.say(self.kubernetes.kubectl("logs", f"job/{NAME}-rebalance"))  # With one name, an upgrade replaces the last Job.
        nodes = json.loads(self.ternctl(0, "-o", "json", "cluster", "status"))["nodes"]
        self.assertGreaterEqual(min(node["connections"] for node in nodes), 8, nodes)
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

    def test_the_api_server_accepts_the_optional_objects(self):
        # This Kubernetes has one IP family, and no custom resources.
        values = {**SETS["nine nodes"], "tls": {"secretName": "a"}, "cluster": {}, "serviceMonitor": {},
                  "admin": {"tokenSecret": {"name": "a"}, "tls": {"secretName": "b"}}}
        values["service"] = {**values["service"], "ipFamilyPolicy": "PreferDualStack", "ipFamilies": [],
                             "trafficDistribution": "PreferClose"}
        objects = self.kubernetes.helm("template", "other", CHART, "--values", "-", text=json.dumps(values))
        self.assertIn("/other-ternmq-console ", self.kubernetes.kubectl("create", "--dry-run=server", "-f", "-", text=objects))

    def test_the_budget_protects_the_quorum_while_a_lost_volume_is_filled_G1(self):
        load = self.load()
        before = self.uids()[f"{NAME}-1"]
        self.kubernetes.kubectl("delete", "pvc", f"data-{NAME}-1", "--wait=false")
        self.kubernetes.kubectl("delete", "pod", f"{NAME}-1", deadline_s=120)
        self.await_success(lambda: self.assertIn("nodeName", self.kubernetes.get("pod", f"{NAME}-1")["spec"]), "a new pod")
        self.assertNotEqual(self.uids()[f"{NAME}-1"], before)
        # The evicted pod must stay away, so that every shard depends on the new volume.
        self.kubernetes.kubectl("cordon", "machine")
        self.addCleanup(self.settled)
        self.addCleanup(self.kubernetes.kubectl, "uncordon", "machine")
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": f"{NAME}-2"},
                    "deleteOptions": {"gracePeriodSeconds": 1}}
        path = f"/api/v1/namespaces/default/pods/{NAME}-2/eviction"
        self.await_success(lambda: self.kubernetes.kubectl("create", "--raw", path, "-f", "-", text=json.dumps(eviction)),
                           "the budget to allow an eviction")
        self.await_success(lambda: self.assertNotIn("nodeName", self.kubernetes.get("pod", f"{NAME}-2")["spec"]), "the eviction")
        self.connect_clients(60)
        self.goes_on(load)
        self.check(load)

    def test_a_new_admin_token_applies_by_itself(self):
        for old, new in ((TOKEN, "other-other-other"), ("other-other-other", TOKEN)):
            self.kubernetes.kubectl("patch", "secret", "admin", "-p", json.dumps({"stringData": {"token": new}}))
            for ordinal in range(3):
                self.await_success(lambda: self.ternctl(ordinal, "cluster", "members", token=new), "the new token")
                self.assertRaises(AssertionError, self.ternctl, ordinal, "cluster", "members", token=old)


class Procedures(ReleaseTest):
    """The manual's commands as they are written, and what else depends on the version of Helm."""

    values = {**VALUES, "cluster.tls.secretName": "", "persistence.retentionPolicy.whenDeleted": "Delete"}

    def follow(self, page, heading):
        section = page.read_text().split(f"# {heading}\n")[1].split("\n#")[0]
        script = "".join(re.findall(r"```sh\n(.*?)```", section, re.DOTALL))
        self.shown(lambda: self.kubernetes.run("env", "-C", CHART.parents[1], f"KUBECONFIG={self.kubernetes.folder}/kubeconfig",
                                               "bash", "-ec", script, deadline_s=900))
        self.settled()
        self.say(heading)

    def upgrade(self, settings):
        self.shown(lambda: self.kubernetes.helm("upgrade", RELEASE, CHART, "--reuse-values", "--set", settings, deadline_s=320))

    def await_setting(self, key, values):
        for ordinal, value in enumerate(values):
            self.await_success(lambda: self.assertRegex(self.ternctl(ordinal, "config", "show", key), rf"{key}\s+{value}\s"),
                               f"{key} to be {value} in pod {ordinal}")

    def test_a_reload_restarts_no_pod_and_a_canary_changes_no_other(self):
        before = self.list_processes()
        self.upgrade("config.limits.connect_rate=701")
        self.await_setting("limits.connect_rate", [701, 701, 701])
        self.assertEqual(self.list_processes(), before)
        load = self.load()
        self.upgrade("config.limits.connect_rate=702,config.mqtt.max_inflight=20,updateStrategy.rollingUpdate.partition=2")
        self.await_setting("limits.connect_rate", [701, 701, 702])
        self.settled()
        self.replace(load, f"{NAME}-0")
        self.await_setting("limits.connect_rate", [701, 701, 702])
        self.shown(lambda: self.kubernetes.helm("rollback", RELEASE, deadline_s=320))
        self.await_setting("limits.connect_rate", [701, 701, 701])
        self.settled()
        self.check(load)

    def test_growing_the_volumes_restarts_no_pod(self):
        before = self.list_processes()
        self.follow(CHART / "README.md", "Growing the volumes")
        claims = self.kubernetes.get("pvc")["items"] + self.kubernetes.get("statefulset", NAME)["spec"]["volumeClaimTemplates"]
        self.assertEqual([(claim["spec"]["resources"]["requests"]["storage"], claim["metadata"].get("deletionTimestamp"))
                          for claim in claims], 4 * [("20Gi", None)])
        self.assertEqual(self.list_processes(), before)

    def test_scaling_to_zero_for_mtls_and_for_a_recovery_keeps_the_data(self):
        self.ternctl(0, "publish", "--retain", "--qos", "1", "kept", "--message", "since-the-start")
        self.follow(CHART / "README.md", "Stopping all pods")
        self.await_setting("cluster.tls.ca", 3 * ["/etc/ternmq/nodes/ca.crt"])
        self.follow(CHART.parents[1] / "deploy/docs/recovery.md", "With Helm")
        self.assertIn("since-the-start", self.ternctl(2, "retained", "get", "kept"))


@unittest.skipUnless((INSTALLED / "helm3").exists(), "not installed: Helm 3 (tools/install-kubernetes gets it)")
class ProceduresWithHelm3(Procedures):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(unittest.mock.patch.dict(os.environ, PATH=f"{INSTALLED}/helm3/bin:{os.environ['PATH']}"))
        super().setUpClass()


class Scaling(ReleaseTest):
    values = {**VALUES, "config.node.threads": 1, "probes.readiness.periodSeconds": 3}

    def render(self, *options, release=RELEASE, **more):
        return self.kubernetes.helm("template", release, CHART, *self.format_values(more), *options)

    def run_hook(self, **more):
        """Runs the scale-down Job as Argo CD runs a PreSync hook. Returns its log."""
        job = self.render("--show-only", "templates/leave.yaml", **more)
        name = self.kubernetes.kubectl("create", "-o", "name", "-f", "-", text=job).strip()

        def get_outcome():
            conditions = self.kubernetes.get(name)["status"].get("conditions", [])
            return {each["type"] for each in conditions} & {"Complete", "Failed"}

        self.shown(lambda: wait_for(get_outcome, f"{name} to end", 480, poll_s=2))
        log = self.kubernetes.kubectl("logs", name)
        self.assertEqual(get_outcome(), {"Complete"}, log)
        self.kubernetes.kubectl("delete", name, "--cascade=foreground", deadline_s=180)
        return log

    def sync(self, count):
        """What Argo CD does: render without a cluster, run the hook, apply the rest. As Helm's field manager, for the other tests."""
        self.run_hook(replicaCount=count)
        self.kubernetes.kubectl("apply", "--server-side", "--field-manager=helm", "-f", "-",
                                text=self.render("--no-hooks", replicaCount=count))

    def await_size(self, count):
        expected = {f"{NAME}-{number}": "up" if number < count else "left" for number in range(9)}
        self.settled()
        self.shown(lambda: wait_for(lambda: len(self.list_processes()) == count, f"{count} pods", 240, poll_s=2))
        self.shown(lambda: wait_for(lambda: {name: member["state"] for name, member in self.members().items()} == expected,
                                    f"{count} members", 120, poll_s=2))
        self.say(f"{count} nodes")

    def test_scaling_to_nine_and_back_restarts_no_pod_and_loses_nothing_G1(self):
        before = self.list_processes()
        load = self.load()
        with_helm = (lambda: self.release("upgrade", replicaCount=9),
                     lambda: self.shown(lambda: self.kubernetes.helm("rollback", RELEASE, "--timeout", "480s", deadline_s=500)))
        # The second time on the volumes of those that have left.
        for scale_up, scale_down in (with_helm, (lambda: self.sync(9), lambda: self.sync(3))):
            scale_up()
            self.await_size(9)
            # Move the subscriber to a pod that is going to be deleted.
            load.subscriber.stop()
            self.addresses = [self.kubernetes.get("pod", f"{NAME}-8")["status"]["podIP"]]
            load.subscriber.start()
            self.addresses = [self.service]
            self.goes_on(load)
            scale_down()
            self.await_size(3)
            self.goes_on(load)
            self.assertEqual(self.list_processes(), before)
        # Helm gives an upgrade up if it happens to see such a pod.
        events = self.kubernetes.get("events", "--field-selector", "reason=BackOff")["items"]
        self.assertEqual([event["message"] for event in events if event["involvedObject"]["name"] not in before], [])
        self.check(load)

    def test_the_hook_lets_a_first_sync_pass(self):
        log = self.run_hook(release="new", **{"admin.tokenSecret.name": "not-yet"})
        self.assertEqual(log, "there are no pods beyond the first 3\n")


if __name__ == "__main__":
    reason = why_not() or ("" if mqtt else "not installed: python3-paho-mqtt")
    if reason:
        print(f"[  SKIPPED ] {reason}")
        sys.exit(0)
    enter()
    main()
