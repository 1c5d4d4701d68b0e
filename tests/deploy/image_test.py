"""The container image: built from the Dockerfile, and run as it is meant to be run.

It builds the broker anew, so it is asked for: TERNMQ_BASE_IMAGE names the base (debian:bookworm-slim), which must be in
podman's store, because nothing is pulled; or TERNMQ_IMAGE names an image that was built before, or an archive of
tools/release. Needs root, buildah, podman, runc and micromamba. Whatever is missing, the test is skipped and says so. To make the
base where there is no registry:

    debootstrap --variant=minbase bookworm base http://deb.debian.org/debian
    tar -C base -c . | podman import - debian:bookworm-slim

TERNMQ_IMAGE_CCACHE: a folder for the compiler cache of the build.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import uuid

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

from harness import free_port, main, needs, run, wait_for  # noqa: E402
from installation import VERSION  # noqa: E402

TOP = HERE.parents[1]
BASE = os.environ.get("TERNMQ_BASE_IMAGE")
PODMAN = ["podman", "--runtime", "runc", "--cgroup-manager", "cgroupfs"]
# The defaults of both need more than many a machine allows.
ULIMITS = ["--ulimit", "nofile=20000:20000", "--ulimit", "nproc=20000:20000"]


def podman(*arguments, expect=0, deadline_s=60):
    return run([*PODMAN, *arguments], expect=expect, deadline_s=deadline_s).decode().strip()


def skip_unless_possible():
    if not BASE and not os.environ.get("TERNMQ_IMAGE"):
        raise unittest.SkipTest("not asked for: TERNMQ_BASE_IMAGE and TERNMQ_IMAGE are not set")
    if os.getuid() != 0:
        raise unittest.SkipTest("containers are run as root here")
    missing = [name for name in ("buildah", "podman", "runc") if shutil.which(name) is None]
    if missing:
        raise unittest.SkipTest(f"not installed: {', '.join(missing)}")
    if os.environ.get("TERNMQ_IMAGE"):
        return
    if shutil.which("micromamba") is None:
        raise unittest.SkipTest("not installed: micromamba")
    if subprocess.run(["podman", "image", "exists", BASE], capture_output=True, check=False).returncode:
        raise unittest.SkipTest(f"podman has no image {BASE}, see the top of this file")


def build():
    cache = os.environ.get("TERNMQ_IMAGE_CCACHE")
    volume = ["--volume", f"{os.path.abspath(cache)}:/var/cache/ccache"] if cache else []
    # This machine's micromamba stands in for the image that has it.
    micromamba = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="ternmq-micromamba-")))
    (micromamba / "bin").mkdir()
    shutil.copy(shutil.which("micromamba"), micromamba / "bin")
    run(["buildah", "bud", "--isolation", "chroot", "--network", "host", "--pull-never", *volume, "--build-arg", f"BASE={BASE}",
         "--build-context", f"micromamba={micromamba}",
         "--tag", "localhost/ternmq:test", "--file", str(TOP / "deploy/container/Dockerfile"), str(TOP)], deadline_s=1500)
    return "localhost/ternmq:test"


def load_archive(archive):
    """Loads it into a temporary store, where it replaces no image of the same name."""
    store = unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="ternmq-store-"))
    PODMAN.extend(["--root", f"{store}/root", "--runroot", f"{store}/run", "--tmpdir", f"{store}/tmp", "--storage-driver", "vfs"])
    podman("load", "--input", archive, deadline_s=300)
    image = f"ternmq:{VERSION}"
    architecture = podman("image", "inspect", "--format", "{{.Architecture}}", image)
    assert archive.endswith(f"-{architecture}.tar"), architecture
    return image


@needs("mosquitto_sub", "mosquitto_pub")
class Image(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        skip_unless_possible()
        cls.image = os.environ.get("TERNMQ_IMAGE") or build()
        if cls.image.endswith(".tar"):
            cls.image = load_archive(cls.image)

    def setUp(self):
        self.name = f"ternmq-test-{uuid.uuid4().hex[:12]}"
        self.port, self.admin = free_port(), free_port()
        temporary = tempfile.TemporaryDirectory(prefix="ternmq-image-")
        self.addCleanup(temporary.cleanup)
        self.folder = temporary.name
        self.addCleanup(lambda: subprocess.run([*PODMAN, "rm", "--force", "--time", "0", "--volumes", self.name],
                                               capture_output=True, check=False))

    def start(self, *options, anonymous="true"):
        """Detached, on this machine's network, with nothing that the image does not need."""
        podman("run", "--detach", "--name", self.name, "--network", "host", *ULIMITS, "--read-only", "--read-only-tmpfs=false",
               "--cap-drop", "all", "--security-opt", "no-new-privileges",
               "--env", f'TERNMQ_LISTENERS=[{{type: mqtt, bind: "127.0.0.1:{self.port}"}}]',
               "--env", f"TERNMQ_ADMIN__HTTP=127.0.0.1:{self.admin}", "--env", f"TERNMQ_AUTH__ALLOW_ANONYMOUS={anonymous}",
               *options, self.image)
        wait_for(lambda: self.health(self.admin) == 0, f"the container to be healthy: {self.log()}", 30)

    def health(self, port):
        done = subprocess.run([*PODMAN, "exec", self.name, "ternctl", "--endpoint", f"127.0.0.1:{port}", "health"],
                              capture_output=True, check=False)
        return done.returncode

    def log(self):
        done = subprocess.run([*PODMAN, "logs", self.name], capture_output=True, text=True, check=False)
        return done.stdout + done.stderr

    def state(self):
        return json.loads(podman("inspect", self.name))[0]["State"]

    def pub(self, *arguments, expect=0):
        return run(["mosquitto_pub", "-h", "127.0.0.1", "-p", str(self.port), *arguments], expect=expect)

    def test_it_serves_from_a_read_only_file_system_as_nobody_in_particular(self):
        self.start()
        self.pub("-t", "hello", "-m", "world", "-r", "-q", "1")
        out = run(["mosquitto_sub", "-h", "127.0.0.1", "-p", str(self.port), "-t", "hello", "-C", "1"])
        self.assertEqual(out, b"world\n")
        self.assertEqual(podman("exec", self.name, "id", "-u"), "10001")
        podman("exec", self.name, "sh", "-c", "touch /var/lib/ternmq/x && ! touch /tmp/x && ! touch /etc/ternmq/x && ! touch /usr/x")
        status = podman("exec", self.name, "cat", "/proc/1/status")
        self.assertIn("CapEff:\t0000000000000000", status)

    def test_its_health_check_passes(self):
        podman("run", "--detach", "--name", self.name, "--network", "none", *ULIMITS, self.image)
        wait_for(lambda: self.health(8080) == 0, "the default configuration to serve", 30)
        podman("healthcheck", "run", self.name)

    def test_a_stop_is_clean(self):
        self.start()
        podman("stop", "--time", "30", self.name)
        state = self.state()
        self.assertEqual((state["ExitCode"], state["Status"]), (0, "exited"), self.log())
        self.assertIn("stopped", self.log())

    def test_a_password_file_that_is_mounted_decides(self):
        # As its own ternctl writes it, into a folder that the user of the image may write to.
        os.chmod(self.folder, 0o777)
        run([*PODMAN, "run", "--rm", "--interactive", *ULIMITS, "--network", "host", "--volume", f"{self.folder}:/etc/secrets",
             "--entrypoint", "ternctl", self.image, "passwd", "--create", "/etc/secrets/passwd", "alice"], stdin_bytes=b"geheim\n")
        self.start("--volume", f"{self.folder}:/etc/secrets:ro", "--env", "TERNMQ_AUTH__PASSWORD_FILE=/etc/secrets/passwd",
                   anonymous="false")
        self.pub("-t", "a", "-m", "b", "-u", "alice", "-P", "geheim")
        # The return codes of CONNACK: bad user name or password, not authorized.
        self.pub("-t", "a", "-m", "b", "-u", "alice", "-P", "geheimer", expect=4)
        self.pub("-t", "a", "-m", "b", expect=5)

    def test_a_wrong_configuration_ends_it_with_its_reason(self):
        run([*PODMAN, "run", "--name", self.name, *ULIMITS, "--network", "host", "--env", "TERNMQ_MQTT__MAX_INFLITE=3", self.image],
            expect=2)
        self.assertIn("TERNMQ_MQTT__MAX_INFLITE", self.log())

    def test_it_has_ca_certificates_and_the_installed_files(self):
        podman("run", "--rm", *ULIMITS, "--network", "none", "--entrypoint", "sh", self.image, "-c",
               "test -s /etc/ssl/certs/ca-certificates.crt && test -s /usr/share/doc/ternmq/README.md && ternbench --version")

    def test_it_holds_no_compiler_and_no_source(self):
        out = podman("run", "--rm", *ULIMITS, "--network", "none", "--entrypoint", "sh", self.image, "-c",
                     "ls / /usr/bin; ls /var/lib/apt/lists | wc -l; find / -xdev -perm /6000 -type f 2>/dev/null | wc -l")
        for name in ("g++", "cmake", "source", "out"):
            self.assertNotIn(name, out.split())
        size = json.loads(podman("image", "inspect", self.image))[0]["Size"]
        print(f"the image has {size / 1e6:.0f} MB", flush=True)


if __name__ == "__main__":
    main()
