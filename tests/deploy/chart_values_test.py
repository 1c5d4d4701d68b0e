"""What the chart's values do to the manifests, that released values keep working, and that wrong ones are refused by name.

helm_test.py checks the same renderings against the schemas of Kubernetes and with the broker's own check.
"""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from helm_test import CHART, HERE, SETS, TERNCTL, TOKEN, TOP, main, manifests, notes, of_kind, render, variables, yaml
from harness import broker_program

NINE = SETS["nine nodes"]
PUBLIC = SETS["public"]
SELECTOR = {"app.kubernetes.io/name": "ternmq", "app.kubernetes.io/instance": "release"}
REFUSED = [
    ({"config": {"mqqt": {}}}, "at '/config': additional properties 'mqqt' not allowed"),
    ({"config": {"mqtt": {"max_inflite": 5}}}, "at '/config/mqtt': additional properties 'max_inflite' not allowed"),
    ({"config": {"mqtt": {"max_inflight": 70000}}}, "at '/config/mqtt/max_inflight': maximum"),
    ({"config": {"mqtt": {"max_queued_bytes": "lots"}}}, "at '/config/mqtt/max_queued_bytes': 'lots'"),
    ({"config": {"mqtt": {"connect_timeout": "1 moment"}}}, "at '/config/mqtt/connect_timeout': '1 moment'"),
    ({"config": {"mqtt": {"retain_available": "maybe"}}}, "at '/config/mqtt/retain_available': 'maybe'"),
    ({"config": {"log": {"level": "verbose"}}}, "at '/config/log/level': 'verbose'"),
    ({"config": {"log": {"level": True}}}, "at '/config/log/level': got boolean"),
    ({"config": {"admin": {"http": False}}}, "at '/config/admin/http': got boolean"),
    ({"config": {"bridges": [{"topics": [{"qos": 3}]}]}}, "at '/config/bridges/0/topics/0/qos': maximum"),
    ({"config": {"hooks": [{"grcp": "a:1"}]}}, "at '/config/hooks/0': additional properties 'grcp' not allowed"),
    ({"listeners": {"mqtt": {"config": {"unix_mode": 0o660}}}}, "at '/listeners/mqtt/config/unix_mode': minimum"),
    ({"listeners": {"mqtt": {"forwardedFor": True}}}, "at '/listeners/mqtt': additional properties 'forwardedFor'"),
    ({"config": {"tenants": [{"name": "a", "publish_rate": -1}]}}, "at '/config/tenants/0/publish_rate': minimum"),
    ({"listeners": {"mqtts": {"config": {"tls": {"tenant": "cn"}}}}}, "at '/listeners/mqtts/config/tls/tenant': 'cn'"),
    ({"image": {"digest": "abc"}}, "at '/image/digest': 'abc'"),
    ({"podSecurityContext": {"runAsUsr": 1}}, "at '/podSecurityContext': additional properties 'runAsUsr'"),
    ({"sidecars": [{"name": "a"}]}, "at '/sidecars/0': missing property 'image'"),
    ({"updateStrategy": {"rollingUpdate": {"maxUnavailable": 2}}}, "at '/updateStrategy/rollingUpdate/maxUnavailable'"),
]
INCONSISTENT = [
    ({"rebalance": {"enabled": True}}, "rebalance needs admin.tokenSecret.name"),
    ({**PUBLIC, "replicaCount": 0}, "replicaCount 0 would delete all data"),
    ({"resources": {"requests": {"memory": "1.1G"}}}, "resources.requests.memory is 1.1G, which exceeds"),
    ({"config": {"node": {"memory": "1025 MiB"}}}, "config.node.memory is 1025 MiB, which exceeds resources.limits.memory (1Gi)"),
    ({"config": {"node.memory": 2**31}}, "config.node.memory is"),
    ({"config": {"admin": {"http": "127.0.0.1:18080"}}}, "which the probes would not reach"),
    ({"config": {"admin.http": "127.0.0.1:8080"}, "admin": TOKEN}, "which the probes would not reach"),
    ({"tls": {"certManager": {**PUBLIC["tls"]["certManager"], "dnsNames": []}}}, "the certificate would have no name"),
    ({"tls": {"certManager": {"privateKey": {"size": 2048}}}}, "privateKey.size must be 256"),
    ({"extraListeners": [{"name": "mqtt", "type": "mqtt", "port": 1884}]}, "extraListeners[0].name is mqtt"),
    ({"extraListeners": [{"name": "a", "type": "mqtts", "port": 8884}]}, "need a certificate"),
    ({"listeners": {"mqtt": {"proxyProtocol": True}}}, "listeners.mqtt.proxyProtocol needs trustedProxies"),
    ({"listeners": {"mqtt": {"nodePort": 31883}}}, "listeners.mqtt.nodePort needs service.type"),
    ({"listeners": {"mqtt": {"config": {"bind": "1884"}}}}, "listeners.mqtt.config.bind: cannot be set"),
    ({"listeners": {"ws": {"enabled": True, "servicePort": 1883}}}, "listeners.ws.servicePort is 1883"),
    ({"listeners": {"mqtt": {"internal": True}}}, "listeners: all are internal"),
    ({"listeners": {"ws": {"enabled": True, "internal": True, "nodePort": 31883}}, "service": {"type": "NodePort"}},
     "listeners.ws.nodePort would expose an internal listener"),
    *(({"config": {"node": {"data_dir": path}}, "extraVolumeMounts": [{"name": "a", "mountPath": "/a", "readOnly": True}]},
       f"config.node.data_dir: {path} is not on a volume")
      for path in ("/data", "data", "/var/lib/ternmq2", "/var/lib/ternmq/../other", "/a/data")),
    ({"service": {"loadBalancerClass": "a"}}, "service.loadBalancerClass needs service.type LoadBalancer"),
    ({"service": {"ipFamilies": ["IPv6"]}}, "set ipv6: true"),
    ({"ingress": {"ws": {"enabled": True}}}, "ingress.ws.hosts is empty"),
    ({"ingress": {"ws": {"enabled": True, "hosts": ["a"]}}}, "ingress.ws needs listeners.ws.enabled"),
    ({"ingress": {"console": {"enabled": True, "hosts": ["a"]}}}, "ingress.console needs admin.tokenSecret.name"),
    ({"config": {"admin": {"jwt": {"jwks_file": "/a"}}}}, "config.admin.jwt needs admin.tokenSecret.name"),
    ({"admin": {"tls": {"secretName": "a"}}}, "admin.tls needs admin.tokenSecret.name"),
    ({"admin": {**TOKEN, "tls": {"certManager": {"enabled": True}}}}, "admin.tls.certManager needs issuerRef.name"),
    ({"config": {"admin": {"tls": {"cert": "a"}}}}, "config.admin.tls.cert: cannot be set"),
    ({"commonLabels": {"app.kubernetes.io/name": "a"}}, "commonLabels.app.kubernetes.io/name: cannot be set"),
    ({"admin": TOKEN, "rebalance": {"enabled": True}, "service": {"sessionAffinity": "ClientIP"}}, "back to the same pod"),
    ({"config": {"node": {"shutdown_drain": "2m"}}}, "raise terminationGracePeriodSeconds"),
    ({"extraVolumes": [{"name": "data"}]}, "extraVolumes: the chart uses the name data"),
    ({"updateStrategy": {"type": "OnDelete", "rollingUpdate": {"partition": 1}}}, "updateStrategy.rollingUpdate needs"),
]


def find(values, kind, name=None):
    found = [each for each in of_kind(manifests(values), kind) if name in (None, each["metadata"]["name"])]
    assert len(found) == 1, found
    return found[0]


def get_pod(values, kind="StatefulSet"):
    spec = find(values, kind)["spec"]
    return spec if kind == "Pod" else spec["template"]["spec"]


def get_config_text(values):
    return find(values, "ConfigMap", "release-ternmq")["data"]["ternmq.yaml"]


def read_mounted_config(pod, objects):
    """The file that the kubelet projects for `pod` while `objects` exist. Of two with one name, the later counts."""
    maps = {each["metadata"]["name"]: each["data"] for each in of_kind(objects, "ConfigMap")}
    text = None
    for source in (each["configMap"] for each in pod["volumes"][0]["projected"]["sources"]):
        text = maps.get(source["name"], {}).get(source["items"][0]["key"] if "items" in source else "ternmq.yaml", text)
    return text


@unittest.skipIf(yaml is None, "not installed: python3-yaml")
class Values(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """Makes the tests share one process, and so their renderings."""
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))

    def test_the_schema_matches_the_settings_of_the_broker(self):
        done = subprocess.run([TOP / "tools/chart-schema", broker_program(), "--check"], capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_quotas_have_the_spellings_of_the_broker(self):
        tenant = {"name": "a", "max_sessions": "10_000", "publish_bytes_rate": "5MiB/s", "max_stored_bytes": "unlimited"}
        self.assertIn("5MiB/s", get_config_text({"config": {"tenants": [tenant]}}))

    def test_wrong_values_are_refused_by_name(self):
        for values, reason in REFUSED + INCONSISTENT:
            with self.subTest(values):
                code, out, err = render(values)
                self.assertEqual((code, out), (1, ""))
                self.assertIn(reason, err)

    def test_config_takes_the_spellings_of_the_broker(self):
        config = {
            "log": {"level": False, "format": "JSON"}, "storage": {"sync": "interval:50ms", "journal_bytes": "1.5 GiB"},
            "mqtt": {"max_inflight": "64", "max_queued_messages": 20000000, "max_queued_bytes": "2Gi", "queue_qos0": "yes",
                     "max_session_expiry": "never", "connect_timeout": "1m30s", "sys_interval": 0, "retain_available": False},
            "limits.connect_rate": 5, "presence": {"clients": "dev-*"}, "hooks": None}
        values = {"config": config, "auth": {"allowAnonymous": True}}
        path = self.folder / "ternmq.yaml"
        path.write_text(get_config_text(values))
        done = subprocess.run([TERNCTL, "config", "check", path], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        written = yaml.safe_load(path.read_text())
        self.assertEqual((written["log"]["level"], written["mqtt"]["retain_available"]), ("off", False))

    def test_config_takes_every_default_of_the_broker(self):
        reference = subprocess.run([broker_program(), "--help-config"], capture_output=True, text=True, check=True).stdout
        config = {}
        for key, default in re.findall(r"^\| `(\S+)` \| .+? \| `(.+?)` \|", reference, re.MULTILINE):
            *sections, name = key.split(".")
            place = config
            for section in sections:
                place = place.setdefault(section[:-2], [{}])[0] if section.endswith("[]") else place.setdefault(section, {})
            place[name] = default
        del config["cluster"]["expect"], config["node"]["role"], config["node"]["data_dir"]
        self.assertGreater(len(config["mqtt"]), 20)
        self.assertEqual(render({"config": config})[::2], (0, ""))

    def test_scaling_changes_nothing_that_restarts_a_pod(self):
        def get_stable_parts(count):
            values = {**NINE, "replicaCount": count}
            return {**find(values, "StatefulSet")["spec"], "replicas": None}, of_kind(manifests(values), "Certificate")

        for count in (0, 2, 3, 5, 32):
            self.assertEqual(get_stable_parts(count), get_stable_parts(9), count)
        templates = [find({**NINE, "config": {"cluster": {"replace_after": "1h"}}}, "StatefulSet"), find(NINE, "StatefulSet")]
        self.assertNotEqual(*(each["spec"]["template"] for each in templates))

    def test_reloadable_keys_reach_the_running_pods(self):
        values = {"config": {"log": {"level": "warn"}, "limits.connect_rate": 5, "tenancy": {"defaults": {"max_sessions": 9}},
                             "streams": [{"name": "a", "filters": ["#"]}]}}
        self.assertEqual(find(values, "StatefulSet"), find({}, "StatefulSet"))
        self.assertIn("--watch-config", get_pod({})["containers"][0]["args"])
        without_hooks = manifests(values, command=("template", "--no-hooks"))
        self.assertEqual(read_mounted_config(get_pod({}), manifests({}) + without_hooks), get_config_text(values))

    def test_each_pod_reads_the_configuration_of_its_own_revision(self):
        reloadable = {"config": {"log": {"level": "warn"}}}
        for values in ({"config": {"log": {"format": "text"}}}, {**reloadable, "image": {"tag": "9.9.9"}},
                       {**reloadable, "sinkSecrets": ["db"]}):
            for each in ({}, values):
                self.assertEqual(read_mounted_config(get_pod(each), manifests({}) + manifests(values)), get_config_text(each))

    def test_an_image_of_0_8_gets_no_newer_option_and_restarts_for_every_key(self):
        values = {"replicaCount": 3, "image": {"tag": "stable", "version": "0.8.0"}}
        self.assertNotRegex(str(get_pod(values)), "watch-config|SHUTDOWN_DRAIN")
        self.assertNotEqual(get_pod(values), get_pod({**values, "config": {"log": {"level": "warn"}}}))

    def test_clients_are_shed_within_the_grace_period(self):
        for values, expected in (({}, "40s"), ({"terminationGracePeriodSeconds": 10}, "0s"),
                                 ({"config": {"node.shutdown_drain": "9s"}}, None)):
            broker = get_pod({"replicaCount": 3, **values})["containers"][0]
            self.assertEqual(variables(broker, "pod").get("TERNMQ_NODE__SHUTDOWN_DRAIN"), expected)

    def test_the_rebalance_job_waits_for_the_rollout_and_fails_only_without_it(self):
        _, job = of_kind(manifests(PUBLIC), "Job")
        container, = job["spec"]["template"]["spec"]["containers"]
        environment = {**variables(container, ""), "TIMEOUT_SECONDS": "0", "DELAY_SECONDS": "0", "PATH": os.environ["PATH"]}
        self.assertEqual(find(PUBLIC, "Service", environment["UPDATED_PODS"])["spec"]["selector"],
                         find(PUBLIC, "StatefulSet")["spec"]["template"]["metadata"]["labels"])
        for ready, code, message in ((0, 1, "0 of 3 pods are updated"), (2, 0, "not rebalancing: 2 of 3"),
                                     (3, 0, "but the rebalance is not")):
            script = f"getent() {{ seq {ready}; }}; timeout() {{ false; }}\n{container['command'][-1]}"
            done = subprocess.run(["bash", "-c", script], env=environment, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, code)
            self.assertIn(message, done.stderr)
        canary = {**PUBLIC, "updateStrategy": {"rollingUpdate": {"partition": 2}}}
        self.assertIn("-leave-", find(canary, "Job")["metadata"]["name"])

    def test_scaling_to_zero_removes_no_member(self):
        values = {**NINE, "replicaCount": 0}
        self.assertEqual((find(values, "StatefulSet")["spec"]["replicas"], of_kind(manifests(values), "Job")), (0, []))
        self.assertIn("THE BROKER IS STOPPED", notes(values))

    def test_memory_up_to_the_limit_and_a_reachable_admin_address_are_accepted(self):
        for values in ({"resources": {"requests": {"memory": "858993459200m"}}, "config": {"node": {"memory": "1024MiB"}}},
                       {"resources": {"requests": {"memory": "2Gi"}, "limits": None}},
                       {"admin": TOKEN, "config": {"admin": {"http": "*:8080"}}}):
            self.assertEqual(render(values)[::2], (0, ""), values)

    def test_a_certificate_for_a_public_ca_and_older_devices(self):
        spec = find(PUBLIC, "Certificate")["spec"]
        self.assertEqual(spec["dnsNames"], ["mqtt.example.org"])
        self.assertEqual(spec["privateKey"], {"algorithm": "RSA", "size": 2048, "rotationPolicy": "Always"})
        self.assertIn("key encipherment", spec["usages"])

    def test_the_network_policy_admits_the_pods_of_the_chart(self):
        clients, admin, _ = find(PUBLIC, "NetworkPolicy")["spec"]["ingress"]
        jobs = [(admin, job["spec"]["template"]) for job in of_kind(manifests(PUBLIC), "Job")]
        for rule, pod in [(clients, find(PUBLIC, "Pod")), *jobs]:
            self.assertIn({"podSelector": {"matchLabels": pod["metadata"]["labels"]}}, rule["from"])

    def test_a_second_listener_of_one_type(self):
        _, first, second = yaml.safe_load(get_config_text(PUBLIC))["listeners"]
        self.assertEqual(second, {**first, "bind": "0.0.0.0:8884", "max_connections": 20000000})
        ports = find(PUBLIC, "Service", "release-ternmq")["spec"]["ports"]
        self.assertEqual([(port["targetPort"], port["port"], port.get("appProtocol")) for port in ports[1:]],
                         [("mqtts", 8883, "tls"), ("devices", 8884, None)])
        self.assertIn({"port": "devices", "protocol": "TCP"}, find(PUBLIC, "NetworkPolicy")["spec"]["ingress"][0]["ports"])

    def test_fields_of_kubernetes_are_passed_through(self):
        spec = find(PUBLIC, "StatefulSet")["spec"]
        self.assertEqual((spec["minReadySeconds"], spec["persistentVolumeClaimRetentionPolicy"]), (0, {"whenScaled": "Delete"}))
        self.assertEqual(spec["volumeClaimTemplates"][0]["metadata"],
                         {"name": "data", "labels": {**SELECTOR, "backup": "no"}, "annotations": {"a": "b"}})
        self.assertEqual(find(PUBLIC, "PodDisruptionBudget")["spec"]["unhealthyPodEvictionPolicy"], "AlwaysAllow")
        service = find({"service": {"trafficDistribution": "PreferClose"}}, "Service", "release-ternmq")
        self.assertEqual(service["spec"]["trafficDistribution"], "PreferClose")
        self.assertEqual(find(PUBLIC, "ServiceMonitor")["spec"]["endpoints"][0]["metricRelabelings"],
                         PUBLIC["serviceMonitor"]["metricRelabelings"])

    def test_no_template_asks_the_cluster(self):
        for path in (CHART / "templates").rglob("*.*"):
            self.assertNotIn("lookup", path.read_text(), path)

    def test_immutable_fields_are_those_of_release_0_1_0(self):
        for values in ({}, NINE):
            stateful = find(values, "StatefulSet", "release-ternmq")["spec"]
            self.assertEqual(stateful["selector"], {"matchLabels": SELECTOR})
            self.assertEqual((stateful["serviceName"], stateful["podManagementPolicy"]), ("release-ternmq-headless", "Parallel"))
            self.assertEqual(stateful["volumeClaimTemplates"], [{
                "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data", "labels": SELECTOR},
                "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}}])
        self.assertEqual(set(find({}, "Service", "release-ternmq")["spec"]), {"type", "selector", "ports"})

    def test_the_defaults_of_release_0_1_0_give_the_same_manifests(self):
        """`helm upgrade --reuse-values` uses them instead of the chart's own."""
        chart = shutil.copytree(CHART, self.folder / "reused")
        shutil.copy(HERE / "values-0.1.0.yaml", chart / "values.yaml")
        for name in ("default", "production", "three nodes in production"):
            objects = [manifests(SETS[name], chart=each) for each in (chart, CHART)]
            for job in (of_kind(each, "Job")[0] for each in objects):
                del job["metadata"]["name"]
            self.assertEqual(*objects, name)
        self.assertEqual(render(NINE, chart=chart)[::2], (0, ""))

    def test_as_a_subchart(self):
        parent = self.folder / "parent"
        shutil.copytree(CHART, parent / "charts/ternmq")
        version = yaml.safe_load((CHART / "Chart.yaml").read_text())["version"]
        (parent / "Chart.yaml").write_text(yaml.safe_dump({
            "apiVersion": "v2", "name": "parent", "version": "1.0.0",
            "dependencies": [{"name": "ternmq", "version": version, "condition": "ternmq.enabled"}]}))
        self.assertEqual(manifests({"global": {"region": "eu"}, "ternmq": {**NINE, "enabled": True}}, chart=parent),
                         manifests(NINE))
        self.assertEqual(manifests({"ternmq": {"enabled": False}}, chart=parent), [])

    def test_the_examples_of_the_readme_render(self):
        examples = re.findall(r"```yaml\n(# values.yaml\n.*?)```", (CHART / "README.md").read_text(), re.DOTALL)
        self.assertGreater(len(examples), 4)
        for example in examples:
            self.assertEqual(render(yaml.safe_load(example))[::2], (0, ""), example)

    def test_common_labels_and_annotations_are_everywhere(self):
        objects = manifests(NINE)
        for each in objects + [each["spec"]["template"] for each in objects if each["kind"] in ("StatefulSet", "Job")]:
            self.assertEqual((each["metadata"]["labels"]["team"], each["metadata"]["annotations"]["owner"]), ("iot", "iot"))

    def test_additions_to_the_pod(self):
        pod = get_pod(NINE)
        broker, sidecar = pod["containers"]
        self.assertEqual(broker["image"].split("@")[1], NINE["image"]["digest"])
        self.assertEqual((pod["initContainers"], [sidecar], broker["envFrom"]),
                         (NINE["initContainers"], NINE["sidecars"], NINE["envFrom"]))
        self.assertIn(NINE["extraVolumes"][0], pod["volumes"])
        self.assertIn(NINE["extraVolumeMounts"][0], broker["volumeMounts"])
        self.assertEqual(find(NINE, "StatefulSet")["spec"]["updateStrategy"],
                         {"type": "RollingUpdate", "rollingUpdate": {"partition": 8}})

    def test_every_pod_is_scheduled_and_confined_alike(self):
        openshift = {"podSecurityContext": {"runAsUser": None, "runAsGroup": None, "fsGroup": 7},
                     "securityContext": {"readOnlyRootFilesystem": False}}
        for kind in ("StatefulSet", "Job", "Pod"):
            pod = get_pod(NINE, kind)
            for key in ("tolerations", "nodeSelector", "schedulerName", "dnsConfig", "hostAliases"):
                self.assertEqual(pod[key], NINE[key], kind)
            self.assertEqual(pod["imagePullSecrets"], [{"name": "registry"}])
            pod = get_pod(openshift, kind)
            self.assertEqual(pod["securityContext"], {"runAsNonRoot": True, "fsGroup": 7, "fsGroupChangePolicy": "OnRootMismatch",
                                                      "seccompProfile": {"type": "RuntimeDefault"}})
            self.assertEqual(pod["containers"][0]["securityContext"], {
                "allowPrivilegeEscalation": False, "readOnlyRootFilesystem": False, "capabilities": {"drop": ["ALL"]}})

    def test_auto_rejoin_is_on_unless_it_is_turned_off_or_the_image_lacks_it(self):
        for values, expected in (({}, True), ({"image": {"tag": "0.10.0"}}, True), ({"cluster": {"autoRejoin": False}}, None),
                                 ({"image": {"tag": "0.7.7"}}, None)):
            with self.subTest(values):
                config = yaml.safe_load(get_config_text({"replicaCount": 3, **values}))
                self.assertEqual(config["cluster"].get("auto_rejoin"), expected)

    def test_listeners_and_service(self):
        config = yaml.safe_load(get_config_text(NINE))
        self.assertEqual(config["listeners"], [
            {"type": "mqtt", "bind": "*:1883", "proxy_protocol": True, "proxy_from": ["10.0.0.0/8"]},
            {"type": "mqtts", "bind": "*:8883",
             "tls": {"cert": "/etc/ternmq/tls/tls.crt", "key": "/etc/ternmq/tls/tls.key", "min_version": 1.3}},
            {"type": "ws", "bind": "*:8083", "path": "/mqtt", "forwarded_for_from": ["10.0.0.0/8"]}])
        self.assertEqual((config["admin"]["http"], config["cluster"]["listen"]), ("*:8080", "[::]:7883"))
        service = find(NINE, "Service", "release-ternmq")
        self.assertEqual({**service["spec"], "labels": {"lb": service["metadata"]["labels"]["lb"]}, "ports": None},
                         {**NINE["service"], "selector": SELECTOR, "ports": None})
        self.assertEqual([(port["port"], port.get("nodePort")) for port in service["spec"]["ports"]],
                         [(1883, 31883), (443, None), (8083, None)])
        self.assertIn("release-ternmq.iot.svc.k8s.example.org", find(NINE, "Certificate", "release-ternmq")["spec"]["dnsNames"])

    def test_internal_listeners_are_not_on_the_load_balancer(self):
        values = SETS["internal listeners"]
        public, internal = (find(values, "Service", name)["spec"] for name in ("release-ternmq", "release-ternmq-internal"))
        self.assertEqual((public["type"], [port["name"] for port in public["ports"]]), ("LoadBalancer", ["mqtts"]))
        self.assertEqual((internal.get("type"), [port["name"] for port in internal["ports"]]), (None, ["mqtt", "ws", "wss"]))
        self.assertEqual(internal["selector"], SELECTOR)
        route, = find(values, "Ingress")["spec"]["rules"][0]["http"]["paths"]
        self.assertEqual(route["backend"]["service"]["name"], "release-ternmq-internal")
        self.assertIn("release-ternmq-internal.iot.svc", find(values, "Certificate")["spec"]["dnsNames"])
        self.assertIn("/dev/tcp/release-ternmq-internal/1883", get_pod(values, "Pod")["containers"][0]["command"][-1])
        self.assertIn("mqtt://release-ternmq-internal.iot.svc:1883", notes(values))
        self.assertNotIn("release-ternmq-internal", [each["metadata"]["name"] for each in manifests(NINE)])

    def test_the_data_directory_may_be_on_any_writable_volume(self):
        for path in ("/var/lib/ternmq", "/var/lib/ternmq/node/", "/fast/ternmq"):
            values = {"config": {"node": {"data_dir": path}}, "extraVolumeMounts": [{"name": "fast", "mountPath": "/fast/"}]}
            self.assertEqual(yaml.safe_load(get_config_text(values))["node"]["data_dir"], path)

    def test_notes_show_how_to_reach_ternctl_and_the_console(self):
        plain = notes({"admin": {"port": 9090}})
        self.assertIn("exec -it release-ternmq-0 -c ternmq -- ternctl --endpoint 127.0.0.1:9090 user add alice", plain)
        self.assertIn("kubectl -n iot port-forward release-ternmq-0 8080:9090", plain)
        self.assertIn("--token-file /etc/ternmq/admin/token --ca-file /etc/ternmq/admin-tls/ca.crt "
                      "--tls-server-name release-ternmq-headless.iot.svc user add", notes(NINE))
        self.assertIn("https://127.0.0.1:8080/", notes(NINE))

    def test_each_ingress_leads_to_ready_pods(self):
        for name, path, port in (("ws", "/mqtt", "ws"), ("console", "/", "admin")):
            rule, = find(NINE, "Ingress", f"release-ternmq-{name}")["spec"]["rules"]
            route, = rule["http"]["paths"]
            backend = route["backend"]["service"]
            self.assertEqual(([rule["host"]], route["path"], backend["port"]),
                             (NINE["ingress"][name]["hosts"], path, {"name": port}))
            service = find(NINE, "Service", backend["name"])["spec"]
            self.assertIn(port, [each["name"] for each in service["ports"]])
            self.assertNotIn("publishNotReadyAddresses", service)

    def test_every_user_of_the_admin_port_knows_about_its_tls(self):
        certificate = find(NINE, "Certificate", "release-ternmq-admin")["spec"]
        name, = certificate["dnsNames"]
        broker = get_pod(NINE)["containers"][0]
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            self.assertEqual(broker[probe]["httpGet"]["scheme"], "HTTPS")
        endpoint, = find(NINE, "ServiceMonitor")["spec"]["endpoints"]
        self.assertEqual((endpoint["scheme"], endpoint["tlsConfig"]),
                         ("https", {"serverName": name, "ca": {"secret": {"name": certificate["secretName"], "key": "ca.crt"}}}))
        self.assertIn({"name": "TERNCTL_TLS_SERVER_NAME", "value": name}, get_pod(NINE, "Job")["containers"][0]["env"])
        for kind in ("StatefulSet", "Job"):
            volume, = (each for each in get_pod(NINE, kind)["volumes"] if each["name"] == "admin-tls")
            self.assertEqual(volume["secret"]["secretName"], certificate["secretName"])

    def test_the_scale_down_job(self):
        job = find(NINE, "Job")
        self.assertEqual(job["metadata"]["annotations"]["helm.sh/hook"], "pre-upgrade,pre-rollback")
        labels = job["spec"]["template"]["metadata"]["labels"]
        self.assertFalse(SELECTOR.items() <= labels.items())
        rule, = (each for each in find(NINE, "NetworkPolicy")["spec"]["ingress"] if each["ports"][0]["port"] == "admin")
        self.assertTrue(any(peer["podSelector"]["matchLabels"].items() <= labels.items() for peer in rule["from"]))
        # Argo CD runs it before the first sync has created any Secret or service account.
        self.assertEqual([volume["secret"]["optional"] for volume in get_pod(NINE, "Job")["volumes"]], [True, True])
        self.assertNotIn("serviceAccountName", get_pod(NINE, "Job"))
        self.assertNotEqual(job["metadata"]["name"], find({**NINE, "replicaCount": 3}, "Job")["metadata"]["name"])
        self.assertEqual(of_kind(manifests({"scaleDown": {"enabled": False}}), "Job"), [])

    def test_notes_do_not_promise_more_than_the_replication_factor(self):
        self.assertIn("9 nodes tolerates one node failure.", notes({"replicaCount": 9}))
        self.assertIn("9 nodes tolerates two node failures.",
                      notes({"replicaCount": 9, "config": {"cluster": {"replication_factor": 5}}}))


if __name__ == "__main__":
    main()
