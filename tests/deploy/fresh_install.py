"""Installs TernMQ as a new user would. Too slow for tools/test; `tools/soak package` runs it.

  Clone       builds a clone of the last commit with tools/package, installs it under a prefix and deletes the clone
  Folder      the checksums and versions of a release
  Debian1...  for each Debian version and architecture: lintian; the .deb with apt in a fresh root, without systemd, and then
              under a real one beside Mosquitto (not when emulated); the tarball in a bare root; the image in a chroot

TERNMQ_RELEASE  the folder that tools/release wrote (default: build/dist). Tests of files that it lacks are skipped.

Needs root and Debian's mirror. Brokers run only in network namespaces of their own.
"""

import json
import os
import pathlib
import re
import shutil
import signal
import sys
import tarfile
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness import Program, main, run, wait_for  # noqa: E402
from installation import PROGRAMS, TOP, VERSION, carry_message  # noqa: E402

RELEASE = pathlib.Path(os.environ.get("TERNMQ_RELEASE", TOP / "build/dist")).resolve()
ROOTS = pathlib.Path(os.environ.get("TERN_ROOTS", TOP / "build/roots")).resolve()
MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
ENVIRONMENT = ["env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive"]
SHELL = ["bash", "-eux", "-o", "pipefail", "-c"]
APT = "apt-get -q -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io"
CLIENT = "-h 127.0.0.1 -u alice -P secret -q 1 -t a"
ADD_USER = "echo secret | ternctl passwd /etc/ternmq/passwd alice"
READ_RETAINED = f'test "$(mosquitto_sub {CLIENT} -C 1 -W 30)" = kept'
ENABLED = "/etc/systemd/system/multi-user.target.wants/ternmq.service"
AWAIT_BROKER = "until ternctl health; do kill -0 $!; sleep 0.2; done"


class Clone(unittest.TestCase):
    def test_its_installation_carries_a_message(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-fresh-")))
        clone = folder / "clone"
        run(["git", "clone", "--quiet", f"file://{TOP}", str(clone)], deadline_s=120)
        commit = run(["git", "-C", str(clone), "rev-parse", "HEAD"]).decode()[:12]
        run(["tools/package"], cwd=clone, deadline_s=3600)
        self.assertEqual(sorted(path.suffix for path in (clone / "build/packages").iterdir()), [".deb", ".gz"])
        run(["cmake", "--install", "build/release", "--prefix", str(folder / "prefix")], cwd=clone, deadline_s=120)
        shutil.rmtree(clone)
        for name in PROGRAMS:
            printed = run([str(folder / "prefix/bin" / name), "--version"]).decode()
            self.assertEqual(printed, f"{name} {VERSION} (commit {commit})\n")
        carry_message(folder / "prefix", folder)


class Folder(unittest.TestCase):
    def test_every_file_has_its_checksum(self):
        checked = run(["sha256sum", "--check", "--strict", "SHA256SUMS"], cwd=RELEASE, env={"LC_ALL": "C"}).decode()
        self.assertEqual({*re.findall(r"^(.*): OK$", checked, re.MULTILINE), "SHA256SUMS"}, set(os.listdir(RELEASE)))

    def test_apt_upgrades_to_each_package(self):
        for deb in RELEASE.glob("*.deb"):
            version = run(["dpkg-deb", "--field", str(deb), "Version"]).decode().strip()
            for older in ("0.7.7", VERSION, *([f"{VERSION}+deb12"] if "deb13" in deb.name else [])):
                run(["dpkg", "--compare-versions", older, "lt", version])


@unittest.skipIf(os.geteuid() != 0, "needs root")
class FreshRoot:
    """The tests for one Debian version and architecture. For an emulated one, the root is native and uses multiarch."""

    def __init_subclass__(cls, suite, number, architecture):
        super().__init_subclass__()
        cls.suite, cls.architecture = suite, architecture
        cls.emulated = MACHINES[architecture] != os.uname().machine
        cls.deb = f"ternmq_{VERSION}+deb{number}_{architecture}.deb"
        cls.tarball = f"ternmq-{VERSION}-linux-{MACHINES[architecture]}.tar.gz"

    def find_file(self, name):
        if not (RELEASE / name).exists():
            self.skipTest(f"{RELEASE} has no {name}")
        return RELEASE / name

    def create_root(self):
        name = f"{self.suite}-install"
        run([str(TOP / "tools/debian-root"), "--fresh", name, "dpkg", "--add-architecture", self.architecture], deadline_s=1200)
        self.addCleanup(run, ["rm", "-rf", "--one-file-system", str(ROOTS / name)], deadline_s=300)
        self.root = ROOTS / name / "root"

    def run_in_chroot(self, script, online=False):
        """Whatever the script starts ends with it."""
        enter = ('mount -t proc proc "$0/proc" && ' + ("" if online else "ip link set lo up && ") + 'exec chroot "$0" "$@"')
        return run([*ENVIRONMENT, *([str(TOP / "tools/with-arm64")] if self.emulated else []),
                    "unshare", "--mount", "--pid", "--fork", "--kill-child", *([] if online else ["--net"]),
                    "sh", "-c", enter, str(self.root), *SHELL, script], deadline_s=900).decode()

    def assert_versions(self):
        printed = self.run_in_chroot("; ".join(f"{name} --version" for name in PROGRAMS))
        self.assertEqual(re.findall(rf"^(\w+) {VERSION} \(commit [0-9a-f]{{12}}", printed, re.MULTILINE), list(PROGRAMS), printed)

    def test_lintian_finds_no_error(self):
        deb = self.find_file(self.deb)
        enter = [str(TOP / "tools/debian-root"), f"{self.suite}-lintian", *ENVIRONMENT, "LANG=C.UTF-8", *SHELL]
        run([*enter, f"command -v lintian || {{ apt-get -q update; {APT} install lintian; }}"], deadline_s=1200)
        shutil.copy(deb, ROOTS / f"{self.suite}-lintian/build/ternmq.deb")
        run([*enter, "lintian --allow-root --fail-on error --display-level '>=error' build/ternmq.deb"], deadline_s=900)

    def test_the_tarball_needs_only_glibc(self):
        tarball = self.find_file(self.tarball)
        self.create_root()
        if self.emulated:
            self.run_in_chroot(f"apt-get -q update; {APT} install libc6:{self.architecture}", online=True)
        shutil.copy(tarball, self.root / "ternmq.tar.gz")
        for prefix in ("/opt/any where", "/usr/local"):
            self.run_in_chroot(f"""rm -rf /opt/*; mkdir -p '{prefix}'; tar -C '{prefix}' --strip-components=1 -xf /ternmq.tar.gz
                PATH='{prefix}/bin':$PATH
                cd "$(mktemp -d)"
                echo secret | ternctl passwd --create passwd alice
                ternmq --set auth.password_file=passwd --set node.data_dir=data --set admin.http=127.0.0.1:8080 & {AWAIT_BROKER}
                ternbench one-to-one --user alice --password secret --pairs 1 --qos 1 --count 10 --warmup 0
                grep -o '/.*\\.so.*' /proc/$!/maps > /loaded
                kill $!; wait $!""")
            glibc = {os.path.basename(path) for path in self.run_in_chroot(f"dpkg-query -L libc6:{self.architecture}").split()}
            loaded = set((self.root / "loaded").read_text().splitlines())
            self.assertIn(f"{prefix}/lib/ternmq/libcrypto.so.3", loaded)
            self.assertLessEqual({os.path.basename(path) for path in loaded if not path.startswith(prefix)}, glibc)
        self.assert_versions()

    def test_the_image_carries_messages(self):
        if self.suite != "bookworm":
            self.skipTest("the image is of Debian 12")
        path = self.find_file(f"ternmq-{VERSION}-image-{self.architecture}.tar")
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-image-")))
        with tarfile.open(path) as archive:
            manifest, = json.load(archive.extractfile("manifest.json"))
            image = json.load(archive.extractfile(manifest["Config"]))
            for layer in manifest["Layers"]:
                run(["tar", "-C", str(self.root), "--numeric-owner", "-x"], 300, stdin_bytes=archive.extractfile(layer).read())
        self.assertEqual((image["architecture"], image["config"]["User"]), (self.architecture, "10001:10001"))
        self.root.chmod(0o755)
        run(["cp", "-a", "--remove-destination", "/dev/null", "/dev/urandom", str(self.root / "dev")])
        self.assertEqual(self.run_in_chroot("dpkg --print-architecture").strip(), self.architecture)
        command = " ".join(image["config"]["Entrypoint"] + image["config"]["Cmd"])
        self.run_in_chroot(f"""TERNMQ_AUTH__ALLOW_ANONYMOUS=true setpriv --reuid 10001 --regid 10001 --clear-groups {command} &
            {AWAIT_BROKER}; ternbench one-to-one --pairs 1 --qos 1 --count 10 --warmup 0; kill $!; wait $!""")

    def boot(self):
        # Only a host that runs systemd can give the container a scope.
        scope = [] if os.path.isdir("/run/systemd/system") else ["--keep-unit"]
        container = self.enterContext(Program(["systemd-nspawn", "--quiet", "--boot", "--private-network", "--register=no",
                                               *scope, "--link-journal=no", "--directory", str(self.root)]))
        self.addCleanup(container.wait_exit, 120)
        self.addCleanup(container.process.send_signal, signal.SIGTERM)
        children = pathlib.Path(f"/proc/{container.process.pid}/task/{container.process.pid}/children")

        def find_init():
            self.assertIsNone(container.process.poll(), bytes(container.errors + container.output).decode())
            return [pid for pid in children.read_text().split() if os.path.exists(f"/proc/{pid}/root/run/systemd/private")
                    and os.path.exists(f"/proc/{pid}/root/ternmq.deb")]

        self.init = wait_for(find_init, "systemd to start", 60, 0.2)[0]
        self.run_booted("systemctl is-system-running --wait || true")

    def run_booted(self, script):
        command = [*ENVIRONMENT, "nsenter", "--target", self.init, "--all", "--root", "--wd", *SHELL]
        try:
            return run([*command, script], deadline_s=300).decode()
        except AssertionError:
            print(run([*command, "journalctl -n 60 --no-pager"]).decode(), flush=True)
            raise

    def assert_states(self, **expected):
        for unit, state in expected.items():
            found = self.run_booted(f"systemctl is-enabled {unit} || true; systemctl is-active {unit} || true").split()
            self.assertEqual(" ".join(found), state, unit)

    def test_the_package(self):
        deb = self.find_file(self.deb)
        self.create_root()
        shutil.copy(deb, self.root / "ternmq.deb")
        self.check_without_systemd()
        if self.emulated:
            return
        self.run_in_chroot(f"{APT} install systemd-sysv; {APT} install --download-only mosquitto", online=True)
        self.boot()
        self.check_service()
        self.check_replacing_mosquitto()

    def check_without_systemd(self):
        self.run_in_chroot(f"apt-get -q update; {APT} install /ternmq.deb", online=True)
        self.run_in_chroot("test -s /etc/ssl/certs/ca-certificates.crt")
        self.run_in_chroot(f"test -e {ENABLED}")
        self.assert_versions()
        self.run_in_chroot(f"{APT} install mosquitto-clients", online=True)
        start = f"setpriv --reuid ternmq --regid ternmq --init-groups ternmq --config /etc/ternmq/ternmq.yaml & {AWAIT_BROKER}"
        self.run_in_chroot(f"{ADD_USER}; {start}; mosquitto_pub {CLIENT} -r -m kept; {READ_RETAINED}; kill $!; wait $!")
        self.run_in_chroot(f"{APT} purge ternmq; test ! -e /var/lib/ternmq; test ! -e /etc/ternmq; test ! -L {ENABLED}")
        self.assertIn("because mosquitto.service is enabled", self.run_in_chroot(
            f"{APT} install mosquitto; {APT} install /ternmq.deb; test ! -L {ENABLED}; {APT} purge ternmq mosquitto",
            online=True))

    def check_service(self):
        self.run_booted(f"{APT} install /ternmq.deb; ternctl health")
        self.assert_states(ternmq="enabled active")
        self.assertEqual(self.run_booted("systemctl show -P StatusText ternmq"), "Serving clients\n")
        self.run_booted(f"{ADD_USER}; systemctl reload ternmq; "
                        f"timeout 30 sh -c 'until mosquitto_pub {CLIENT} -r -m kept; do sleep 0.2; done'")

        before = self.run_booted("echo TERNMQ_LOG__LEVEL=warn >> /etc/default/ternmq; systemctl show -P MainPID ternmq")
        self.run_booted(f"{APT} install --reinstall /ternmq.deb; {READ_RETAINED}; ternctl config show log.level | grep warn")
        self.assertNotEqual(self.run_booted("systemctl show -P MainPID ternmq"), before)

        self.run_booted("echo 'no_such_key: 1' >> /etc/ternmq/ternmq.yaml; if systemctl restart ternmq; then false; fi")
        self.assert_states(ternmq="enabled failed")
        self.run_booted("sed -i '$d' /etc/ternmq/ternmq.yaml; systemctl start ternmq")

        self.run_booted(f"{APT} remove ternmq; test \"$(systemctl is-active ternmq)\" = inactive")
        self.run_booted(f"{APT} install /ternmq.deb; {READ_RETAINED}")
        self.run_booted(f"systemctl disable --now ternmq; {APT} install --reinstall /ternmq.deb")
        self.assert_states(ternmq="disabled inactive")
        self.run_booted("systemctl enable --now ternmq")
        self.check_purge()

    def check_purge(self):
        self.assertEqual(self.run_booted(f"{APT} purge ternmq >&2; find /etc /usr /var/lib -name '*tern[mcb][qte]*'"), "")

    def check_replacing_mosquitto(self):
        self.run_booted(f"""{APT} install mosquitto
            cd /etc/mosquitto
            printf 'listener 1883\\npassword_file /etc/mosquitto/passwd\\n' > conf.d/local.conf
            mosquitto_passwd -c -b passwd alice secret; chown mosquitto: passwd; chmod 600 passwd
            systemctl restart mosquitto""")
        self.assertIn("ternmq-replace-mosquitto", self.run_booted(f"{APT} install /ternmq.deb"))
        self.assert_states(mosquitto="enabled active", ternmq="disabled inactive")

        # A failure in the check, and one in the start.
        for path, line, reason in (("/etc/mosquitto/conf.d/local.conf", "acl_file /missing", "nothing was changed"),
                                   ("/etc/default/ternmq", "TERNMQ_NODE__DATA_DIR=/usr/data", "as they were")):
            self.assertIn(reason, self.run_booted(
                f"echo {line} >> {path}; if ternmq-replace-mosquitto 2>&1; then false; fi; sed -i '$d' {path}"))
            self.assert_states(mosquitto="enabled active", ternmq="disabled inactive")

        self.run_booted(f"ternmq-replace-mosquitto; mosquitto_pub {CLIENT} -r -m kept; "
                        "if mosquitto_pub -h 127.0.0.1 -t a -m anonymous; then false; fi")
        self.assert_states(mosquitto="disabled inactive", ternmq="enabled active")
        self.run_booted(f"sed -i 's/^#TERNMQ_ADMIN/TERNMQ_ADMIN/' /etc/default/ternmq; {APT} install --reinstall /ternmq.deb; "
                        f"{READ_RETAINED}; ternctl health")
        self.run_booted(f"ternmq-replace-mosquitto --undo; mosquitto_pub {CLIENT} -m back")
        self.assert_states(mosquitto="enabled active", ternmq="disabled inactive")
        self.run_booted(f"ternmq-replace-mosquitto; {READ_RETAINED}")
        self.check_purge()


class Debian12Amd64(FreshRoot, unittest.TestCase, suite="bookworm", number=12, architecture="amd64"):
    pass


class Debian13Amd64(FreshRoot, unittest.TestCase, suite="trixie", number=13, architecture="amd64"):
    pass


class Debian12Arm64(FreshRoot, unittest.TestCase, suite="bookworm", number=12, architecture="arm64"):
    pass


class Debian13Arm64(FreshRoot, unittest.TestCase, suite="trixie", number=13, architecture="arm64"):
    pass


if __name__ == "__main__":
    main()
