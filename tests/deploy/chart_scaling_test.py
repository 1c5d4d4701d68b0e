"""The chart's bootstrap settings and its scale-down script, with real processes on loopback addresses instead of pods.

Stand-ins for `getent` and `ternctl` replace the cluster's DNS. kubernetes_test.py does the same in a real Kubernetes.
"""

import contextlib
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import unittest
import urllib.request

from helm_test import SLOWNESS, TERNCTL, main, manifests, of_kind, variables, yaml
from harness import needs, wait_for
from loopback_nodes import ADMIN, Node, free_addresses
from meter import Load, mqtt
from support.certificates import Authority

NAME = "release-ternmq"
HEADLESS = f"{NAME}-headless"
PODS = [f"{NAME}-{ordinal}" for ordinal in range(6)]
VALUES = {
    "replicaCount": len(PODS), "auth": {"allowAnonymous": True},
    "admin": {"tokenSecret": {"name": "admin", "key": "tokens"}, "tls": {"secretName": "admin-tls"}},
    # Several shards put replicas on the nodes that are removed.
    "config": {"node": {"threads": 1}, "cluster": {"shards": 4, "store_leaders": 2}}}
TOKEN = "write-write-write"
TOKENS = f"# token role name\nread-read-read-read read grafana\n{TOKEN} write ops"
GETENT = '#!/bin/sh\ngrep " $2\\$" "$HOSTS"\n'
RESOLVING_TERNCTL = f"""#!/bin/bash
if [ "$1" = --endpoint ]; then
  read -r address _ < <(getent hosts "${{2%:*}}") || exit 1
  set -- --endpoint "$address:${{2#*:}}" "${{@:3}}"
fi
exec {TERNCTL} "$@"
"""


@unittest.skipIf(yaml is None or mqtt is None, "not installed: python3-yaml, python3-paho-mqtt")
@needs("openssl")
class Scaling(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-scaling-")))
        for name in ("admin", "admin-tls", "bin"):
            (self.folder / name).mkdir()
        (self.folder / "admin/tokens").write_text(TOKENS)
        Authority(str(self.folder / "admin-tls")).issue("tls", "admin", san=f"DNS:{HEADLESS}.iot.svc")
        for name, script in (("getent", GETENT), ("ternctl", RESOLVING_TERNCTL)):
            (self.folder / "bin" / name).write_text(script)
            (self.folder / "bin" / name).chmod(0o755)
        self.addresses = dict(zip(PODS, free_addresses(len(PODS))))

    def create_pod(self, name, values=VALUES):
        objects = manifests(values)
        config = of_kind(objects, "ConfigMap")[0]["data"]["ternmq.yaml"].replace(f".{HEADLESS}:", ":")
        container = of_kind(objects, "StatefulSet")[0]["spec"]["template"]["spec"]["containers"][0]
        environment = {key: value.replace(f".{HEADLESS}:", ":") for key, value in variables(container, name).items()}
        pod = Node(name, self.folder, config, environment, self.addresses, {"/etc/ternmq": self.folder})
        self.addCleanup(pod.kill)
        return pod

    def run_ternctl(self, pod, *arguments):
        return subprocess.run(
            [TERNCTL, "--endpoint", f"{pod.address}:{ADMIN}", "--ca-file", self.folder / "admin-tls/ca.crt", "--tls-server-name",
             f"{HEADLESS}.iot.svc", "--token-file", "/dev/stdin", "--output", "json", *arguments],
            input=TOKEN, capture_output=True, text=True, timeout=60 * SLOWNESS, check=False)

    def is_ready(self, pod):
        context = ssl.create_default_context(cafile=self.folder / "admin-tls/ca.crt")
        context.check_hostname = False
        url = f"https://{pod.address}:{ADMIN}/readyz"
        with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=2, context=context):
            return True
        return False

    def await_members(self, pod, expected):
        def has_them():
            done = self.run_ternctl(pod, "cluster", "members")
            members = json.loads(done.stdout)["members"] if done.returncode == 0 else []
            return sorted(each["name"] for each in members if each["state"] == "up") == expected

        wait_for(has_them, f"the members {expected}", 90, poll_s=0.5)

    def run_job(self, count, pods, dns=True, **values):
        """Runs the Job for `count` replicas while DNS knows `pods`. Returns its exit code and output."""
        lines = ["127.0.0.1 kubernetes.default.svc\n"] if dns else []
        lines += [f"{self.addresses[pod]} {name}\n" for pod in pods for name in (HEADLESS, f"{pod}.{HEADLESS}")]
        labels = of_kind(manifests(VALUES), "StatefulSet")[0]["spec"]["template"]["metadata"]["labels"]
        lines += [f"{self.addresses[pod]} {NAME}-{labels['ternmq/revision']}\n" for pod in pods]
        (self.folder / "hosts").write_text("".join(lines))
        job, = of_kind(manifests({**VALUES, "replicaCount": count, **values}), "Job")
        container, = job["spec"]["template"]["spec"]["containers"]
        environment = {each["name"]: each["value"].replace("/etc/ternmq", str(self.folder)) for each in container["env"]}
        environment.update(HOSTS=str(self.folder / "hosts"), PATH=f"{self.folder}/bin:{os.environ['PATH']}")
        done = subprocess.run(container["command"], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=180 * SLOWNESS, check=False)
        return done.returncode, done.stdout

    def test_without_a_cluster_the_job_blocks_only_the_deletion_of_pods(self):
        quick = {"scaleDown": {"timeoutSeconds": 1}}
        for pods in ([], PODS[:1], PODS[:3]):
            self.assertEqual(self.run_job(3, pods, **quick), (0, "there are no pods beyond the first 3\n"))
        for pods, options, reason in (([PODS[0], PODS[4]], {}, "no remaining node is ready"),
                                      (PODS, {"admin": {}}, "requires a write token in admin.tokenSecret"),
                                      ([], {"dns": False}, "DNS does not answer")):
            code, output = self.run_job(3, pods, **quick, **options)
            self.assertEqual(code, 1, output)
            self.assertIn(reason, output.splitlines()[-1])

    def test_an_upgrade_to_twice_the_shards_and_a_split_lose_nothing_G1(self):
        def make_values(shards):
            return {**VALUES, "replicaCount": 3, "config": {"node": {"threads": 1}, "cluster": {"shards": shards}}}

        def count_shards():
            return len(json.loads(self.run_ternctl(pods[0], "cluster", "shards").stdout or "{}").get("shards", []))

        pods = [self.create_pod(name, make_values(4)) for name in PODS[:3]]
        for pod in pods:
            pod.start()
        self.await_members(pods[0], PODS[:3])
        load = Load(lambda: [pod.address for pod in pods if pod.runs()])
        load.start()
        load.goes_on()
        for pod in reversed(pods):
            pod.terminate()
            pod.wait_end(60)
            (pod.home / "data").rename(self.folder / "volume")
            shutil.rmtree(pod.home)
            pods[pods.index(pod)] = pod = self.create_pod(pod.name, make_values(8))
            (self.folder / "volume").rename(pod.home / "data")
            pod.start()
            wait_for(lambda: self.is_ready(pod), f"{pod.name} to be ready", 60, 0.1)
        wait_for(lambda: self.run_ternctl(pods[0], "cluster", "split", "--yes").returncode == 0, "the split to begin", 30, 0.5)
        wait_for(lambda: count_shards() == 8, "8 shards", 60, 0.2)
        load.goes_on()
        load.end()
        wait_for(lambda: not load.missing(), "every acknowledged message to arrive", 60)
        load.subscriber.stop()

    def test_a_bootstrap_needs_every_pod_and_scaling_down_loses_nothing_G1(self):
        pods = [self.create_pod(name) for name in PODS]
        # The first pod might have a cluster's data. The others would be a quorum if each seed were listed once.
        for pod in pods[1:]:
            pod.start()
        missing = f'from cluster.seeds on every node: {pods[0].address}:7883"'
        for pod in pods[1:]:
            wait_for(lambda pod=pod: missing in pod.log(), f"{pod.name} to wait for the first pod", 60)
        pods[0].start()
        self.await_members(pods[0], PODS)

        load = Load(lambda: [pod.address for pod in pods[:2]])
        load.start()
        load.goes_on()
        self.assertEqual(self.run_job(6, PODS)[0], 0)
        self.await_members(pods[0], PODS)
        pods[5].kill()
        self.await_members(pods[0], PODS[:5])
        code, output = self.run_job(3, PODS)
        self.assertEqual(code, 0, output)
        self.assertIn(f"delete the claim data-{PODS[5]} ", output)
        for pod in pods[3:]:
            pod.kill()
        self.await_members(pods[0], PODS[:3])
        load.goes_on()

        pods[0].kill()
        self.await_members(pods[1], PODS[1:3])
        update = {"scaleDown": {"timeoutSeconds": 1}, "image": {"tag": "9.9.9"}}
        code, output = self.run_job(3, PODS[:3], **update)
        self.assertEqual(code, 1, output)
        self.assertIn(f"cannot start a rolling update: {PODS[0]} is down", output)
        (self.folder / "admin/next").write_text("next-next-next-next")
        next_token = {**VALUES["admin"], "tokenSecret": {"name": "admin-2", "key": "next"}}
        code, output = self.run_job(3, PODS[:3], **update, admin=next_token)
        self.assertEqual(code, 1, output)
        self.assertIn(f"cannot start a rolling update: {PODS[0]} is not ready", output)
        self.assertEqual(self.run_job(3, PODS[1:3])[0], 0, "no pod restarts")
        self.assertEqual(self.run_job(3, PODS[:3], **update, updateStrategy={"type": "OnDelete"})[0], 0)
        pods[0].start()
        self.assertEqual(self.run_job(3, PODS[:3], image=update["image"])[0], 0)
        self.assertEqual(self.run_job(3, PODS[:3], admin=next_token)[0], 0)

        # Two nodes tolerate no failure, so ternctl has to be forced.
        code, output = self.run_job(2, PODS[:3])
        self.assertEqual(code, 0, output)
        pods[2].kill()
        load.goes_on()
        code, output = self.run_job(1, PODS[:2])
        self.assertEqual(code, 1, output)
        self.assertIn("a cluster cannot become a standalone node", output)
        self.await_members(pods[0], PODS[:2])
        load.end()
        wait_for(lambda: not load.missing(), "every acknowledged message to arrive", 60)
        load.subscriber.stop()


if __name__ == "__main__":
    main()
