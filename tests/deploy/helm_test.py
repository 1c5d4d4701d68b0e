"""The chart: rendered for every use that it is meant for, each manifest against the schemas of Kubernetes, each
configuration by ternmq's own check, and wrong values refused with the reason.

Helm comes from PATH or from tools/install-kubernetes, the schemas from npm (manifests/package-lock.json). What is missing is
said, and its tests are skipped. kubernetes_test.py installs the chart for real.

`helm_test.py --update` writes three_pods.json, from which lifecycle_test.py starts real processes.
"""

import fcntl
import functools
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

try:
    import yaml
except ImportError:
    yaml = None

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

from harness import OwnBrokerTest, SLOWNESS, main, run  # noqa: E402
from support.certificates import Authority  # noqa: E402

TOP = HERE.parents[1]
CHART = TOP / "helm/ternmq"
TERNCTL = os.environ.get("TERNCTL", str(TOP / "build/release/bin/ternctl"))
THREE_PODS = HERE / "three_pods.json"
MODULES = os.environ.get("TERNMQ_MANIFEST_MODULES", str(TOP / "build/manifest-modules"))

TOKEN = {"tokenSecret": {"name": "ternmq-admin"}}
USERS = {"passwordSecret": {"name": "mqtt-users"}}
TLS = {"mqtts": {"enabled": True}, "wss": {"enabled": True}}
ISSUER = {"enabled": True, "issuerRef": {"name": "nodes", "kind": "AWSPCAClusterIssuer", "group": "awspca.cert-manager.io"}}
# What people install. Each is rendered and checked whole.
SETS = {
    "default": {},
    "production": {
        "listeners": {"mqtt": {"enabled": False}, **TLS},
        "tls": {"certManager": {"enabled": True, "issuerRef": {"name": "issuer"}, "dnsNames": ["mqtt.example.org"]},
                "clientCa": True, "requireClientCert": True},
        "auth": {**USERS, "aclConfigMap": {"name": "mqtt-acl"}},
        "admin": TOKEN,
        "service": {"type": "LoadBalancer", "externalTrafficPolicy": "Local", "loadBalancerSourceRanges": ["192.0.2.0/24"],
                    "annotations": {"example.org/lb": "internal"}},
        "networkPolicy": {"enabled": True, "clientsFrom": [{"ipBlock": {"cidr": "192.0.2.0/24"}}],
                          "monitoringFrom": [{"namespaceSelector": {"matchLabels": {"name": "monitoring"}}}]},
        "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
        "prometheusRule": {"enabled": True, "labels": {"release": "prometheus"}},
        "persistence": {"size": "100Gi", "storageClass": "fast"},
        "priorityClassName": "system-cluster-critical",
        "image": {"repository": "registry.example.org/ternmq", "tag": "0.2.0-1", "pullSecrets": ["registry"]},
    },
    "tls from a secret": {"listeners": TLS, "tls": {"secretName": "mqtt-tls"}, "auth": USERS},
    "every listener": {"listeners": {"ws": {"enabled": True}, **TLS}, "tls": {"secretName": "mqtt-tls"}, "auth": USERS},
    "websocket only": {"listeners": {"mqtt": {"enabled": False}, "ws": {"enabled": True, "port": 9001, "path": "/"}},
                       "auth": {"allowAnonymous": True}},
    "ephemeral for tests": {"persistence": {"enabled": False}, "auth": {"allowAnonymous": True},
                            "resources": {}, "podDisruptionBudget": {"enabled": False}},
    "minimal": {"serviceAccount": {"create": False}, "podDisruptionBudget": {"enabled": False}, "resources": {},
                "auth": {"allowAnonymous": True}, "persistence": {"enabled": False}},
    "monitored": {"admin": TOKEN, "auth": USERS, "serviceMonitor": {"enabled": True, "interval": "30s"},
                  "prometheusRule": {"enabled": True}, "networkPolicy": {"enabled": True}},
    "placed": {"nodeSelector": {"disk": "ssd"}, "tolerations": [{"key": "mqtt", "operator": "Exists", "effect": "NoSchedule"}],
               "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
                   {"matchExpressions": [{"key": "zone", "operator": "In", "values": ["a"]}]}]}}},
               "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}],
               "podAnnotations": {"a": "b"}, "podLabels": {"team": "iot"}, "auth": USERS},
    "own configuration": {"config": {"mqtt": {"max_queued_messages": 5, "queue_full": "drop_oldest"}, "log": {"level": "warn"},
                                     "auth": {"allow_anonymous": True}},
                          "extraEnv": [{"name": "TERNMQ_LIMITS__CONNECT_RATE", "value": "100"}]},
    "bridged": {"auth": USERS, "bridgeSecrets": ["central", "central.tls"], "config": {"bridges": [{
        "name": "central", "addresses": ["mqtts://central.example.org"], "version": 5.0, "queue": {"messages": 20000000},
        "user_name": "plant-7", "password_file": "/etc/ternmq/bridges/central/password",
        "tls": {"ca": "/etc/ternmq/bridges/central.tls/ca.crt"},
        "topics": [{"filter": "#", "direction": "out", "qos": 1, "local_prefix": "", "remote_prefix": "plant7/"}]}]}},
    "with a hook": {"hookSecrets": ["policy"], "auth": USERS, "config": {"hooks": [{
        "name": "policy", "grpc": "policy.example.org:50051", "authenticate": True,
        "tls": {"ca": "/etc/ternmq/hooks/policy/ca.crt"}}]}},
    "with a sink": {"sinkSecrets": ["db"], "auth": USERS, "config": {"sinks": [{
        "name": "db", "filter": "sensors/#", "postgresql": {
            "url": "postgresql://ternmq@postgres/plant", "password_file": "/etc/ternmq/sinks/db/password", "table": "readings",
            "columns": {"time": "{time}", "celsius": "{payload/temp}"}}}]}},
    "zones": {"replicaCount": 5, "auth": USERS, "cluster": {"zoneFromPodLabel": True},
              "config": {"cluster": {"replication_factor": 5, "replace_after": "30m"}}},
    "three nodes": {"replicaCount": 3, "auth": {"allowAnonymous": True}, "admin": TOKEN,
                    "cluster": {"tls": {"secretName": "mqtt-nodes"}}},
    "three nodes in production": {
        "replicaCount": 3, "listeners": TLS, "auth": USERS, "admin": TOKEN, "cluster": {"tls": {"certManager": ISSUER}},
        "tls": {"certManager": {"enabled": True, "issuerRef": {"name": "issuer"}}, "clientCa": True},
        "networkPolicy": {"enabled": True}, "serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}},
    "five nodes": {"replicaCount": 5, "auth": USERS, "networkPolicy": {"enabled": True}, "config": {"cluster": {"shards": 64}}},
    "internal listeners": {
        "listeners": {"mqtt": {"internal": True}, "mqtts": {"enabled": True}, "ws": {"enabled": True, "internal": True},
                      "wss": {"enabled": True, "internal": True}},
        "tls": {"certManager": ISSUER}, "auth": USERS, "service": {"type": "LoadBalancer"},
        "ingress": {"ws": {"enabled": True, "hosts": ["mqtt.example.org"]}}},
    "public": {
        "replicaCount": 3, "auth": USERS, "admin": TOKEN, "minReadySeconds": 0, "rebalance": {"enabled": True},
        "listeners": {"mqtts": {"enabled": True, "appProtocol": "tls"}},
        "extraListeners": [{"name": "devices", "type": "mqtts", "port": 8884, "config": {"max_connections": 20000000}}],
        "tls": {"certManager": {**ISSUER, "dnsNames": ["mqtt.example.org"], "serviceNames": False,
                                "privateKey": {"algorithm": "RSA"}}},
        "persistence": {"labels": {"backup": "no"}, "annotations": {"a": "b"}, "retentionPolicy": {"whenScaled": "Delete"}},
        "podDisruptionBudget": {"unhealthyPodEvictionPolicy": "AlwaysAllow"},
        "networkPolicy": {"enabled": True, "clientsFrom": [{"ipBlock": {"cidr": "192.0.2.0/24"}}],
                          "monitoringFrom": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]},
        "serviceMonitor": {"enabled": True, "metricRelabelings": [{"action": "labeldrop", "regex": "container"}]}},
    "two nodes": {"replicaCount": 2, "auth": USERS},
    "nine nodes": {
        "replicaCount": 9, "auth": USERS, "ipv6": True, "clusterDomain": "k8s.example.org", "trustedProxies": ["10.0.0.0/8"],
        "image": {"digest": "sha256:" + 64 * "a", "pullSecrets": ["registry"]},
        "commonLabels": {"team": "iot"}, "commonAnnotations": {"owner": "iot"},
        "listeners": {"mqtt": {"proxyProtocol": True, "nodePort": 31883},
                      "mqtts": {"enabled": True, "servicePort": 443, "config": {"tls": {"min_version": 1.3}}},
                      "ws": {"enabled": True, "forwardedFor": True}},
        "tls": {"certManager": ISSUER}, "cluster": {"tls": {"certManager": ISSUER}},
        "admin": {**TOKEN, "tls": {"certManager": ISSUER}}, "serviceMonitor": {"enabled": True},
        "service": {"type": "LoadBalancer", "labels": {"lb": "public"}, "loadBalancerIP": "192.0.2.7",
                    "loadBalancerClass": "example.org/lb", "sessionAffinity": "ClientIP", "internalTrafficPolicy": "Local",
                    "ipFamilyPolicy": "RequireDualStack", "ipFamilies": ["IPv6", "IPv4"]},
        "ingress": {"ws": {"enabled": True, "className": "nginx", "hosts": ["mqtt.example.org"], "annotations": {"a": "b"},
                           "tls": [{"secretName": "web", "hosts": ["mqtt.example.org"]}]},
                    "console": {"enabled": True, "hosts": ["console.example.org"]}},
        "networkPolicy": {"enabled": True, "monitoringFrom": [{"podSelector": {"matchLabels": {"app": "prometheus"}}}]},
        "extraVolumes": [{"name": "jwt", "secret": {"secretName": "jwt"}}],
        "extraVolumeMounts": [{"name": "jwt", "mountPath": "/etc/ternmq/jwt"}],
        "initContainers": [{"name": "prepare", "image": "prepare"}], "sidecars": [{"name": "policy", "image": "policy"}],
        "envFrom": [{"secretRef": {"name": "settings"}}], "updateStrategy": {"rollingUpdate": {"partition": 8}},
        "tolerations": [{"key": "mqtt", "operator": "Exists"}], "nodeSelector": {"disk": "ssd"}, "schedulerName": "other",
        "dnsConfig": {"options": [{"name": "ndots", "value": "2"}]}, "hostAliases": [{"ip": "192.0.2.9", "hostnames": ["hub"]}]},
}
# (values, what the refusal must say)
BAD = [
    ({"replicaCount": -1}, "at '/replicaCount': minimum: got -1, want 0"),
    ({"replicaCount": 33}, "at '/replicaCount': maximum: got 33, want 32"),
    ({"replicaCount": "3"}, "at '/replicaCount': got string, want integer"),
    ({"replicaCount": 3, "persistence": {"enabled": False}}, "every pod restart would lose a replica"),
    ({"replicaCount": 3, "config": {"cluster": {"expect": 5}}}, "config.cluster.expect: cannot be set; the chart generates it"),
    ({"config": {"node": {"role": "arbiter"}}}, "config.node.role: cannot be set"),
    ({"config": {"cluster": {"seeds": ["a:7883"]}}}, "config.cluster.seeds: cannot be set; the chart generates it"),
    ({"replicaCount": 3, "listeners": {"ws": {"enabled": True, "port": 7883}}}, "listeners.ws.port is 7883, which"),
    ({"replicaCount": 3, "cluster": {"tls": {"certManager": {"enabled": True}}}}, "cluster.tls.certManager needs issuerRef.name"),
    ({"replicaCount": 3, "listeners": TLS, "tls": {"secretName": "one", "clientCa": True}, "cluster": {"tls": {"secretName": "one"}}},
     "any client could impersonate a node"),
    ({"replicaCount": 3, "listeners": TLS, "tls": {"certManager": ISSUER, "clientCa": True}, "cluster": {"tls": {"certManager": ISSUER}}},
     "any client could impersonate a node"),
    ({"replicas": 3}, "additional properties 'replicas' not allowed"),
    ({"listeners": {"mqtt": {"prot": 1883}}}, "at '/listeners/mqtt': additional properties 'prot' not allowed"),
    ({"listeners": {"mqtt": {"port": "1883"}}}, "at '/listeners/mqtt/port': got string, want integer"),
    ({"listeners": {"mqtt": {"port": 883}}}, "at '/listeners/mqtt/port': minimum: got 883, want 1,024"),
    ({"persistence": {"size": "10 GB"}}, "at '/persistence/size': '10 GB' does not match pattern"),
    ({"persistence": {"accessModes": ["ReadWriteMany"]}}, "at '/persistence/accessModes/0': value must be one of"),
    ({"service": {"type": "ExternalName"}}, "at '/service/type': value must be one of"),
    ({"listeners": {"mqtt": {"enabled": False}}}, "listeners: none is enabled"),
    ({"listeners": {"mqtts": {"enabled": True}}}, "set tls.secretName"),
    ({"listeners": {"ws": {"enabled": True, "port": 1883}}},
     "which is already used by another listener, the admin port or the cluster port"),
    ({"listeners": {"mqtts": {"enabled": True}}, "tls": {"certManager": {"enabled": True}}}, "needs issuerRef.name"),
    ({"tls": {"requireClientCert": True}}, "tls.requireClientCert needs tls.clientCa"),
    ({"serviceMonitor": {"enabled": True}}, "serviceMonitor needs admin.tokenSecret.name"),
    ({"hookSecrets": ["../tls"]}, "at '/hookSecrets/0': '../tls' does not match pattern"),
    ({"sinkSecrets": ["../tls"]}, "at '/sinkSecrets/0': '../tls' does not match pattern"),
    ({"bridgeSecrets": ["../tls"]}, "at '/bridgeSecrets/0': '../tls' does not match pattern"),
    ({"preStopSeconds": 60}, "terminationGracePeriodSeconds must be longer than preStopSeconds"),
]


def helm(*arguments):
    program = shutil.which("helm", path=f"{TOP}/build/kubernetes/bin:{os.environ['PATH']}")
    if program is None:
        raise unittest.SkipTest("not installed: helm (tools/install-kubernetes gets it)")
    done = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=60 * SLOWNESS, check=False)
    return done.returncode, done.stdout, done.stderr


@functools.lru_cache(None)
def rendered(values, command, name, chart):
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(values)  # JSON is YAML
        file.flush()
        return helm(*command, name, str(chart), "--namespace", "iot", "--values", file.name)


def render(values, command=("template",), name="release", chart=CHART):
    """(exit code, stdout, stderr)."""
    return rendered(json.dumps(values), command, name, chart)


def notes(values):
    """What an installation says in the end."""
    code, out, err = render(values, ("install", "--dry-run=client"))
    if code:
        raise AssertionError(err)
    return out.split("\nNOTES:\n", 1)[1]


def manifests(values, **options):
    code, out, err = render(values, **options)
    if code:
        raise AssertionError(err)
    return [one for one in yaml.safe_load_all(out) if one]


def variables(container, pod):
    """What a pod of this name finds in its environment."""
    found = {}
    for one in container["env"]:
        value = one.get("value", pod if "valueFrom" in one else "")
        found[one["name"]] = re.sub(r"\$\((\w+)\)", lambda match: found[match.group(1)], value)
    return found


def pods(objects):
    """What decides how the pods of a stateful set begin, run and end."""
    spec = of_kind(objects, "StatefulSet")[0]["spec"]
    pod = spec["template"]["spec"]
    container = pod["containers"][0]
    return {
        "name": of_kind(objects, "StatefulSet")[0]["metadata"]["name"],
        **{key: spec[key] for key in ("replicas", "podManagementPolicy", "updateStrategy", "serviceName")},
        "terminationGracePeriodSeconds": pod["terminationGracePeriodSeconds"],
        "container": {key: container[key] for key in ("args", "env", "startupProbe", "livenessProbe", "readinessProbe", "lifecycle")},
        "ternmq.yaml": of_kind(objects, "ConfigMap")[0]["data"]["ternmq.yaml"].splitlines(),
    }


def of_kind(objects, kind):
    return [one for one in objects if one["kind"] == kind]


def schema_modules():
    for program in ("node", "npm"):
        if shutil.which(program) is None:
            raise unittest.SkipTest(f"not installed: {program}")
    os.makedirs(MODULES, exist_ok=True)
    want = hashlib.sha256((HERE / "manifests/package-lock.json").read_bytes()).hexdigest()
    stamp = pathlib.Path(MODULES, "installed")
    with open(os.path.join(MODULES, "lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != want:
            for name in ("package.json", "package-lock.json"):
                shutil.copy(HERE / "manifests" / name, MODULES)
            done = subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=MODULES, capture_output=True,
                                  text=True, timeout=240, check=False)
            if done.returncode:
                raise unittest.SkipTest(f"npm ci failed (no registry?): {done.stderr.strip().splitlines()[-3:]}")
            stamp.write_text(want)
    return os.path.join(MODULES, "node_modules")


class Sources(unittest.TestCase):
    """What can be seen without rendering."""

    def test_its_rules_are_those_of_deploy(self):
        for name in ("alerts.rules.yml", "recording.rules.yml"):
            self.assertEqual((CHART / "rules" / name).read_text(), (TOP / "deploy/prometheus" / name).read_text(),
                             f"copy deploy/prometheus/{name} to helm/ternmq/rules/")

    def test_its_version_is_that_of_the_broker(self):
        version = re.search(r"project\(ternmq VERSION (\S+)", (TOP / "CMakeLists.txt").read_text()).group(1)
        self.assertIn(f'appVersion: "{version}"\n', (CHART / "Chart.yaml").read_text())

    def test_the_schema_lets_nothing_unknown_through(self):
        def open_places(schema, place):
            if schema.get("type") == "object" and "properties" in schema:
                if schema.get("additionalProperties") is not False:
                    yield place
                for name, inner in schema["properties"].items():
                    yield from open_places(inner, f"{place}.{name}")

        schema = json.loads((CHART / "values.schema.json").read_text())
        self.assertEqual(list(open_places(schema, "")), [])


@unittest.skipIf(yaml is None, "not installed: python3-yaml")
class Rendered(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """The cases run in one process, so that each set of values is rendered once."""
        for values in SETS.values():
            render(values)

    def test_each_use_meets_the_schemas_of_kubernetes(self):
        everything = [{"set": name, "manifest": one} for name, values in SETS.items() for one in manifests(values)]
        self.assertGreater(len(everything), 50)
        self.check(everything)

    def check(self, everything, problems=()):
        done = subprocess.run(["node", str(HERE / "manifests/check.js")], input=json.dumps(everything), capture_output=True, text=True,
                              env={**os.environ, "NODE_PATH": schema_modules()}, timeout=120 * SLOWNESS, check=False)
        self.assertEqual(done.stderr, "")
        self.assertEqual(done.returncode, 1 if problems else 0, done.stdout)
        for problem in problems:
            self.assertIn(problem, done.stdout)

    def test_the_check_of_schemas_is_awake(self):
        """A wrong type and an unknown field are found, in objects of all three sources."""
        objects = manifests(SETS["production"])
        planted = {
            "StatefulSet": lambda one: one["spec"]["template"]["spec"]["containers"][0].__setitem__("imagePulPolicy", "Always"),
            "Service": lambda one: one["spec"]["ports"][0].__setitem__("port", "x"),
            "ServiceMonitor": lambda one: one["spec"]["endpoints"][0].__setitem__("pth", "/metrics"),
            "Certificate": lambda one: one["spec"].__setitem__("issuerRef", {}),
        }
        copies = []
        for kind, plant in planted.items():
            copies.append({"set": "planted", "manifest": json.loads(json.dumps(of_kind(objects, kind)[0]))})
            plant(copies[-1]["manifest"])
        self.check(copies, [f"planted: {kind} " for kind in planted])

    def test_each_configuration_is_taken_by_the_broker(self):
        with tempfile.TemporaryDirectory() as folder:
            authority = Authority(folder)
            authority.issue("tls", "localhost")
            os.rename(os.path.join(folder, "ca.crt"), os.path.join(folder, "tls-ca.crt"))
            run([TERNCTL, "passwd", "--create", os.path.join(folder, "passwd"), "alice"], stdin_bytes=b"geheim\n")
            for name, text in (("acl", "topic read #\n"), ("token", "token-token-token\n")):
                pathlib.Path(folder, name).write_text(text)
            places = {"/etc/ternmq/tls/ca.crt": "tls-ca.crt", "/etc/ternmq/tls/tls.crt": "tls.crt", "/etc/ternmq/tls/tls.key": "tls.key",
                      "/etc/ternmq/users/passwd": "passwd", "/etc/ternmq/acl/acl": "acl", "/etc/ternmq/admin/token": "token",
                      "/etc/ternmq/nodes/ca.crt": "tls-ca.crt", "/etc/ternmq/nodes/tls.crt": "tls.crt",
                      "/etc/ternmq/nodes/tls.key": "tls.key",
                      "/etc/ternmq/admin-tls/tls.crt": "tls.crt", "/etc/ternmq/admin-tls/tls.key": "tls.key",
                      "/etc/ternmq/bridges/central/password": "token", "/etc/ternmq/bridges/central.tls/ca.crt": "tls-ca.crt",
                      "/etc/ternmq/hooks/policy/ca.crt": "tls-ca.crt", "/etc/ternmq/sinks/db/password": "token"}
            for name, values in SETS.items():
                objects = manifests(values)
                text = of_kind(objects, "ConfigMap")[0]["data"]["ternmq.yaml"]
                for place, file in places.items():
                    text = text.replace(place, os.path.join(folder, file))
                self.assertNotIn("/etc/ternmq", text)
                config = pathlib.Path(folder, "ternmq.yaml")
                config.write_text(text)
                container = of_kind(objects, "StatefulSet")[0]["spec"]["template"]["spec"]["containers"][0]
                done = subprocess.run([TERNCTL, "config", "check", str(config)], capture_output=True, text=True, check=False,
                                      env={**os.environ, **variables(container, "release-ternmq-0")})
                self.assertEqual(done.returncode, 0, f"{name}: {done.stderr}\n{text}")
                self.assertEqual("no client can connect" in done.stdout, name == "default", name)
                open_port = values.get("replicaCount", 1) > 1 and "tls" not in values.get("cluster", {})
                self.assertEqual("can join the cluster or impersonate a node" in done.stdout, open_port, name)

    def test_wrong_values_are_refused_with_the_reason(self):
        for values, reason in BAD:
            with self.subTest(values):
                code, out, err = render(values)
                self.assertEqual((code, out), (1, ""))
                self.assertIn(reason, err)

    def test_the_values_of_a_parent_chart_change_nothing(self):
        self.assertEqual(manifests({"enabled": True, "global": {"region": "eu"}}), manifests({}))

    def test_the_number_of_nodes_can_change(self):
        """Of a stateful set nobody may change the templates of volumes."""
        templates = [of_kind(manifests({"replicaCount": count}), "StatefulSet")[0]["spec"]["volumeClaimTemplates"] for count in (1, 3, 5)]
        self.assertEqual(templates[0], templates[1])
        self.assertEqual(templates[1], templates[2])

    def test_nodes_find_one_another(self):
        for name, values in SETS.items():
            objects = manifests(values)
            stateful = of_kind(objects, "StatefulSet")[0]
            container = stateful["spec"]["template"]["spec"]["containers"][0]
            config = of_kind(objects, "ConfigMap")[0]["data"]["ternmq.yaml"]
            count = values.get("replicaCount", 1)
            self.assertEqual(stateful["spec"]["replicas"], count, name)
            self.assertEqual(stateful["spec"]["podManagementPolicy"], "Parallel")
            seeds = re.findall(r"^  - (\S+:7883)$", config, re.MULTILINE)
            if count == 1:
                self.assertNotIn("cluster:", config.replace("config.cluster", ""))
                continue
            self.assertIn(f"  expect: {count if count <= 5 else 3}\n", config)
            full = stateful["metadata"]["name"]
            names = [variables(container, f"{full}-{i}")["TERNMQ_CLUSTER__ADVERTISE"] for i in range(count)]
            self.assertEqual(list(dict.fromkeys(seeds)), names, name)
            headless = next(one for one in of_kind(objects, "Service") if one["metadata"]["name"] == stateful["spec"]["serviceName"])
            self.assertTrue(headless["spec"]["publishNotReadyAddresses"], "they meet before they are ready")
            self.assertEqual({one.split(".")[1] for one in names}, {headless["metadata"]["name"] + ":7883"})
            self.assertIn(7883, [port["port"] for port in headless["spec"]["ports"]])
            for certificate in of_kind(objects, "Certificate"):
                if certificate["metadata"]["name"].endswith("-nodes"):
                    self.assertEqual([one + ":7883" for one in certificate["spec"]["dnsNames"]][:count], names)
                    self.assertLessEqual({"server auth", "client auth"}, set(certificate["spec"]["usages"]))
            for policy in of_kind(objects, "NetworkPolicy"):
                rule = next(rule for rule in policy["spec"]["ingress"] if rule["ports"][0]["port"] == "cluster")
                self.assertEqual(rule["from"], [{"podSelector": policy["spec"]["podSelector"]}])

    def test_one_node_goes_at_a_time(self):
        for count in (1, 3, 5):
            spec = of_kind(manifests({"replicaCount": count}), "PodDisruptionBudget")[0]["spec"]
            self.assertEqual({key: value for key, value in spec.items() if key != "selector"}, {"maxUnavailable": 1})

    def test_lifecycle_test_runs_what_the_chart_says(self):
        self.assertEqual(json.loads(THREE_PODS.read_text()), pods(manifests(SETS["three nodes"])), "run helm_test.py --update")

    def test_secrets_of_bridges_and_hooks_are_mounted(self):
        for values, folder, names in (("bridged", "/etc/ternmq/bridges/", ["central", "central.tls"]),
                                      ("with a hook", "/etc/ternmq/hooks/", ["policy"])):
            pod = of_kind(manifests(SETS[values]), "StatefulSet")[0]["spec"]["template"]["spec"]
            secrets = {volume["name"]: volume["secret"]["secretName"] for volume in pod["volumes"] if "secret" in volume}
            mounted = {mount["mountPath"]: secrets[mount["name"]] for mount in pod["containers"][0]["volumeMounts"]
                       if mount["mountPath"].startswith(folder) and mount["readOnly"]}
            self.assertEqual(mounted, {folder + name: name for name in names})

    def test_no_secret_is_made(self):
        for name, values in SETS.items():
            self.assertEqual(of_kind(manifests(values), "Secret"), [], name)

    def test_ports_of_pods_services_and_policies_have_names_that_exist(self):
        for name, values in SETS.items():
            objects = manifests(values)
            pod = of_kind(objects, "StatefulSet")[0]["spec"]["template"]["spec"]
            names = {port["name"] for port in pod["containers"][0]["ports"]}
            asked = {port["targetPort"] for one in of_kind(objects, "Service") for port in one["spec"]["ports"]}
            for policy in of_kind(objects, "NetworkPolicy"):
                asked |= {port["port"] for rule in policy["spec"]["ingress"] for port in rule["ports"]}
            self.assertEqual(asked - names, set(), name)
            mounts = {mount["name"] for mount in pod["containers"][0]["volumeMounts"]}
            claims = {claim["metadata"]["name"] for claim in of_kind(objects, "StatefulSet")[0]["spec"].get("volumeClaimTemplates", [])}
            self.assertEqual(mounts, {volume["name"] for volume in pod["volumes"]} | claims, name)

    def test_selectors_find_the_pods_and_nothing_else(self):
        objects = manifests(SETS["production"])
        stateful = of_kind(objects, "StatefulSet")[0]
        labels = stateful["spec"]["template"]["metadata"]["labels"]
        others = [pod["metadata"]["labels"] for pod in of_kind(objects, "Pod")]
        selectors = [stateful["spec"]["selector"]["matchLabels"]]
        selectors += [one["spec"]["selector"] for one in of_kind(objects, "Service")]
        selectors += [of_kind(objects, "PodDisruptionBudget")[0]["spec"]["selector"]["matchLabels"],
                      of_kind(objects, "NetworkPolicy")[0]["spec"]["podSelector"]["matchLabels"]]
        for selector in selectors:
            self.assertLessEqual(selector.items(), labels.items())
            for other in others:
                self.assertFalse(selector.items() <= other.items(), other)
        monitored = of_kind(objects, "ServiceMonitor")[0]["spec"]["selector"]["matchLabels"]
        found = [one["metadata"]["name"] for one in of_kind(objects, "Service") if monitored.items() <= one["metadata"]["labels"].items()]
        self.assertEqual(found, [stateful["spec"]["serviceName"]])

    def test_pods_may_nothing(self):
        for name, values in SETS.items():
            for spec in [of_kind(manifests(values), "StatefulSet")[0]["spec"]["template"]["spec"], of_kind(manifests(values), "Pod")[0]["spec"]]:
                self.assertTrue(spec["securityContext"]["runAsNonRoot"], name)
                self.assertEqual(spec["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"})
                self.assertFalse(spec["automountServiceAccountToken"])
                self.assertEqual(spec["containers"][0]["securityContext"], {
                    "allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}})

    def test_probes_ask_where_the_admin_port_is_open(self):
        def probes(values):
            container = of_kind(manifests(values), "StatefulSet")[0]["spec"]["template"]["spec"]["containers"][0]
            return container["livenessProbe"], container["readinessProbe"]

        live, ready = probes({})
        self.assertEqual(live["exec"]["command"], ["ternctl", "--endpoint", "127.0.0.1:8080", "health", "--live"])
        self.assertEqual(ready["exec"]["command"], ["ternctl", "--endpoint", "127.0.0.1:8080", "health"])
        live, ready = probes({"admin": TOKEN})
        self.assertEqual(live["httpGet"], {"path": "/livez", "port": "admin"})
        self.assertEqual(ready["httpGet"], {"path": "/readyz", "port": "admin"})

    def test_an_upgrade_keeps_names_selectors_and_volumes(self):
        """What Kubernetes lets nobody change, and the name of the volume, does not depend on values or version."""
        def fixed(values):
            one = of_kind(manifests(values), "StatefulSet")[0]
            return (one["metadata"]["name"], one["spec"]["serviceName"], one["spec"]["selector"], one["spec"]["podManagementPolicy"],
                    [(claim["metadata"], claim["spec"]["accessModes"]) for claim in one["spec"]["volumeClaimTemplates"]])

        self.assertEqual(fixed({}), fixed({"image": {"tag": "9.9.9"}, "admin": TOKEN, "auth": USERS, "config": {"log": {"level": "warn"}}}))

    def test_alerts_arrive_whole(self):
        rule = of_kind(manifests(SETS["monitored"]), "PrometheusRule")[0]
        alerts = [one["alert"] for group in rule["spec"]["groups"] for one in group["rules"] if "alert" in one]
        self.assertEqual(alerts, re.findall(r"- alert: (\w+)", (CHART / "rules/alerts.rules.yml").read_text()))
        self.assertIn("{{ $labels.instance }}", json.dumps(rule))

    def test_names_stay_within_what_kubernetes_takes(self):
        long = "r" * 53
        for one in manifests({**SETS["public"], "nameOverride": "n" * 60}, name=long):
            self.assertLessEqual(len(one["metadata"]["name"]), 63, one["metadata"]["name"])

    def test_notes_say_what_matters(self):
        self.assertIn("NO CLIENT CAN CONNECT YET", notes({}))
        said = notes(SETS["production"])
        self.assertIn("mqtts://release-ternmq.iot.svc:8883", said)
        self.assertIn("wss://release-ternmq.iot.svc:8084/mqtt", said)
        self.assertNotIn("mqtt://", said)
        self.assertNotIn("NO CLIENT", said)
        self.assertIn("Anonymous access is enabled", notes({"auth": {"allowAnonymous": True}}))
        self.assertIn("Data is lost when the pod is deleted", notes({"persistence": {"enabled": False}}))
        self.assertIn("Single node: the broker is unavailable while its pod restarts", notes({}))
        for count, words in ((2, "tolerates no node failure"), (3, "tolerates one node failure."),
                             (4, "tolerates one node failure, the same as 3 nodes"), (5, "tolerates two node failures.")):
            said = notes({"replicaCount": count})
            self.assertIn(words, said)
            self.assertIn("ANYONE WHO CAN REACH PORT 7883 CAN IMPERSONATE A NODE", said)
        self.assertNotIn("ANYONE", notes(SETS["three nodes"]))
        self.assertNotIn("ANYONE", notes(SETS["five nodes"]))


class TestHook(OwnBrokerTest):
    """The script of `helm test`, run against a real broker."""

    def script(self, broker):
        command = of_kind(manifests({}), "Pod")[0]["spec"]["containers"][0]["command"]
        self.assertEqual(command[:2], ["bash", "-euc"])
        self.assertIn("/dev/tcp/release-ternmq/1883", command[2])
        script = command[2].replace("/dev/tcp/release-ternmq/1883", f"/dev/tcp/127.0.0.1/{broker.port}")
        return subprocess.run(["bash", "-euc", script], capture_output=True, text=True, timeout=60 * SLOWNESS, check=False)

    def test_a_broker_that_lets_everybody_in_or_nobody_passes(self):
        for anonymous in (True, False):
            done = self.script(self.start({"auth.allow_anonymous": anonymous}))
            self.assertEqual((done.returncode, done.stdout), (0, "answer: 20 02\n"), done.stderr)

    def test_nobody_there_fails(self):
        broker = self.start()
        broker.kill()
        self.assertNotEqual(self.script(broker).returncode, 0)


if __name__ == "__main__":
    if sys.argv[1:] == ["--update"]:
        THREE_PODS.write_text(json.dumps(pods(manifests(SETS["three nodes"])), indent=2) + "\n")
    else:
        main()
