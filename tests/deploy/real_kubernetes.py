"""A Kubernetes of one machine: etcd, API server, controllers, scheduler, kubelet, proxy and DNS, all real, with containerd
below them.

It runs in namespaces of its own (network, mounts, processes), which enter() makes: nothing of it can be reached from
outside, nothing outside from it, and when the first process ends everything else does. What is left then, folders and
control groups, enter() removes.

    if __name__ == "__main__":
        enter()                     # a second process, inside; the first one ends with its exit code
        ...
        with Kubernetes(folder, images) as kubernetes:
            kubernetes.kubectl("get", "nodes")

Programs: Debian's containerd, runc, conntrack and iptables, and what tools/install-kubernetes gets; others on PATH do as well.
"""

import contextlib
import glob
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

from support.broker_process import die_with_parent, wait_for

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubectl", "helm",
            "coredns", "containerd", "containerd-shim-runc-v2", "ctr", "runc", "conntrack", "iptables", "ip", "unshare")
INSTALLED = pathlib.Path(__file__).resolve().parents[2] / "build/kubernetes"
INSIDE = "TERNMQ_INSIDE_KUBERNETES"
NODE = "10.201.0.1"
PODS = "10.202.0.0/16"
SERVICES = "10.203.0.0/16"
CLASS = "disk"

KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
    "cgroupDriver": "cgroupfs", "enforceNodeAllocatable": ["pods"], "failSwapOn": False, "failCgroupV1": False,
    "clusterDNS": [NODE], "clusterDomain": "cluster.local", "makeIPTablesUtilChains": False, "localStorageCapacityIsolation": False,
    "evictionHard": {"memory.available": "1%", "nodefs.available": "0%", "imagefs.available": "0%", "nodefs.inodesFree": "0%"},
    "imageGCHighThresholdPercent": 100, "syncFrequency": "5s",
}
NETWORK = {
    "cniVersion": "0.4.0", "name": "pods", "plugins": [
        {"type": "bridge", "bridge": "pods0", "isGateway": True, "hairpinMode": True,
         "ipam": {"type": "host-local", "ranges": [[{"subnet": PODS}]], "routes": [{"dst": "0.0.0.0/0"}]}}]}
CONTAINERD = """version = 2
root = "{folder}/containerd"
state = "{folder}/run"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[grpc]
address = "{folder}/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
disable_apparmor = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{plugins}"
conf_dir = "{folder}/cni"
"""
DNS = """.:53 {{
  bind {node}
  errors
  kubernetes cluster.local {{
    kubeconfig {folder}/kubeconfig
    ttl 0
  }}
}}
"""


def plugins():
    """Where the network plugins of containers are."""
    folders = (f"{INSTALLED}/bin", f"{INSTALLED}/lib/cni", "/usr/lib/cni", "/opt/cni/bin")
    return next((folder for folder in folders if os.path.exists(f"{folder}/bridge")), None)


def why_not():
    """Why this machine cannot run it; empty if it can."""
    os.environ["PATH"] = f"{INSTALLED}/bin:{os.environ['PATH']}:/usr/sbin:/sbin"
    if os.getuid() != 0:
        return "containers and namespaces are made as root here"
    missing = [name for name in PROGRAMS if shutil.which(name) is None]
    if plugins() is None:
        missing.append("network plugins of containers")
    return f"not installed: {', '.join(missing)}" if missing else ""


def enter():
    """Returns inside the namespaces; outside it ends the process with the exit code of what ran inside."""
    if os.environ.get(INSIDE):
        os.makedirs("/run/netns", exist_ok=True)
        return
    with tempfile.TemporaryDirectory(prefix="ternmq-kubernetes-", ignore_cleanup_errors=True) as folder:
        group = f"ternmq-{os.getpid()}"
        done = subprocess.run(
            ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--propagation", "private",
             sys.executable, *sys.argv], env={**os.environ, INSIDE: f"{folder}:{group}"}, check=False)
        for controller in glob.glob("/sys/fs/cgroup/*/") + ["/sys/fs/cgroup/"]:
            for place, _, _ in os.walk(f"{controller}{group}", topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(place)
    sys.exit(done.returncode)


class Kubernetes:
    """`archive`: images for containerd, one of them named `pause`. `disks`: volumes of the class CLASS."""

    def __init__(self, archive, pause, disks=5):
        place, self.group = os.environ[INSIDE].split(":")
        self.folder = pathlib.Path(place)
        self.archive, self.pause, self.disks = archive, pause, disks
        self.children = []

    def __enter__(self):
        try:
            self._network()
            self._containers()
            self._control()
            self._node()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for child in reversed(self.children):
            child.terminate()
        for child in reversed(self.children):
            with contextlib.suppress(subprocess.TimeoutExpired):
                child.wait(10)
            child.kill()

    def run(self, *command, text=None, deadline_s=60):
        """What it prints; an error with all that it said if it fails."""
        done = subprocess.run([str(part) for part in command], input=text, capture_output=True, text=True, timeout=deadline_s, check=False)
        if done.returncode:
            raise AssertionError(f"{' '.join(map(str, command))}: {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def kubectl(self, *arguments, **options):
        return self.run("kubectl", "--kubeconfig", self.folder / "kubeconfig", *arguments, **options)

    def get(self, *arguments):
        return json.loads(self.kubectl("get", "-o", "json", *arguments))

    def helm(self, *arguments, **options):
        return self.run("helm", "--kubeconfig", self.folder / "kubeconfig", *arguments, **options)

    def apply(self, *objects):
        self.kubectl("apply", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)}))

    def log(self, name):
        return (self.folder / f"{name}.log").read_text(errors="replace")[-3000:]

    def _start(self, name, *arguments):
        with open(self.folder / f"{name}.log", "ab") as log:
            self.children.append(subprocess.Popen([name, *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                  cwd=self.folder, preexec_fn=die_with_parent))
        return self.children[-1]

    def _works(self, name, *command, deadline_s=90):
        """Until `command` succeeds; `name` must not have ended."""
        child = self.children[-1]

        def answers():
            if child.poll() is not None:
                raise AssertionError(f"{name} ended with {child.returncode}\n{self.log(name)}")
            return subprocess.run([str(part) for part in command], capture_output=True, timeout=60, check=False).returncode == 0

        try:
            wait_for(answers, f"{name} to work", deadline_s, poll_s=0.3)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log(name)}") from None

    def _network(self):
        self.run("ip", "link", "set", "lo", "up")
        self.run("ip", "link", "add", "node0", "type", "veth", "peer", "name", "node1")
        self.run("ip", "address", "add", f"{NODE}/24", "dev", "node0")
        for name in ("node0", "node1"):
            self.run("ip", "link", "set", name, "up")
        self.run("ip", "route", "add", "default", "via", NODE)
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")

    def _containers(self):
        (self.folder / "cni").mkdir()
        (self.folder / "cni/pods.conflist").write_text(json.dumps(NETWORK))
        (self.folder / "containerd.toml").write_text(CONTAINERD.format(folder=self.folder, pause=self.pause, plugins=plugins()))
        self._start("containerd", "--config", self.folder / "containerd.toml")
        ctr = ["ctr", "--address", self.folder / "containerd.sock", "--namespace", "k8s.io"]
        self._works("containerd", *ctr, "version")
        self.run(*ctr, "images", "import", self.archive, deadline_s=180)

    def _control(self):
        for command in (["genrsa", "-out", "accounts.key", "2048"], ["rsa", "-in", "accounts.key", "-pubout", "-out", "accounts.pub"]):
            subprocess.run(["openssl", *command], cwd=self.folder, capture_output=True, check=True)
        (self.folder / "tokens").write_text('operator-token,operator,1,"system:masters"\n')
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "here",
            "clusters": [{"name": "here", "cluster": {"server": f"https://{NODE}:6443", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "operator", "user": {"token": "operator-token"}}],
            "contexts": [{"name": "here", "context": {"cluster": "here", "user": "operator"}}]}))
        self._start("etcd", "--data-dir", self.folder / "etcd", "--unsafe-no-fsync")
        self._start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--advertise-address={NODE}",
                    f"--cert-dir={self.folder}/certificates", f"--service-cluster-ip-range={SERVICES}", "--authorization-mode=AlwaysAllow",
                    "--kubelet-preferred-address-types=InternalIP",
                    f"--token-auth-file={self.folder}/tokens", "--service-account-issuer=https://kubernetes",
                    f"--service-account-key-file={self.folder}/accounts.pub",
                    f"--service-account-signing-key-file={self.folder}/accounts.key")
        self._works("kube-apiserver", "kubectl", "--kubeconfig", self.folder / "kubeconfig", "get", "--raw", "/readyz")
        config = f"--kubeconfig={self.folder}/kubeconfig"
        self._start("kube-controller-manager", config, f"--service-account-private-key-file={self.folder}/accounts.key",
                    "--leader-elect=false")
        self._start("kube-scheduler", config, "--leader-elect=false")

    def _node(self):
        for controller in glob.glob("/sys/fs/cgroup/*/"):
            with contextlib.suppress(OSError):
                os.makedirs(f"{controller}{self.group}")
        (self.folder / "resolv.conf").write_text(f"nameserver {NODE}\n")
        (self.folder / "kubelet.json").write_text(json.dumps({
            **KUBELET, "cgroupRoot": f"/{self.group}", "containerRuntimeEndpoint": f"unix://{self.folder}/containerd.sock",
            "resolvConf": f"{self.folder}/resolv.conf"}))
        self._start("kubelet", f"--kubeconfig={self.folder}/kubeconfig", f"--config={self.folder}/kubelet.json",
                    f"--root-dir={self.folder}/kubelet", f"--node-ip={NODE}", "--hostname-override=machine")
        self._works("kubelet", "kubectl", "--kubeconfig", self.folder / "kubeconfig", "wait", "--for=condition=Ready", "node/machine",
                    "--timeout=1s")
        self._start("kube-proxy", f"--kubeconfig={self.folder}/kubeconfig", "--proxy-mode=iptables", f"--cluster-cidr={PODS}",
                    "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
                    "--hostname-override=machine")
        (self.folder / "Corefile").write_text(DNS.format(node=NODE, folder=self.folder))
        self._start("coredns", "-conf", self.folder / "Corefile")
        # Bound by the scheduler: a pod that was there before its claim had a volume would wait for minutes.
        self.apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": CLASS},
                    "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer",
                    "allowVolumeExpansion": True},
                   *(self._disk(number) for number in range(self.disks)))

    def _disk(self, number):
        folder = self.folder / f"disk-{number}"
        folder.mkdir()
        folder.chmod(0o777)
        return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"disk-{number}"},
                "spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": CLASS,
                         "hostPath": {"path": str(folder)}}}
