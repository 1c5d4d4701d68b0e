"""Installs TernMQ as a new user would. Too slow for tools/test; `tools/soak package` runs it.

  Clone      builds a clone of the last commit with tools/package, installs it under a prefix and deletes the clone
  FreshRoot  installs that .deb with apt in a fresh minimal Debian 12 root: without systemd, and then under a real one, beside
             Mosquitto. Needs root and Debian's mirror. Brokers run only in network namespaces of their own.

TERNMQ_DEB        a .deb to test instead; no clone is built
TERNMQ_BASE_ROOT  the result of `debootstrap --variant=minbase bookworm DIR` to copy, instead of making one
"""

import functools
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness import Program, main, run, wait_for  # noqa: E402
from installation import PROGRAMS, TOP, VERSION, carry_message  # noqa: E402

DEB = os.environ.get("TERNMQ_DEB")
ENVIRONMENT = ["env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive"]
SHELL = ["bash", "-eux", "-o", "pipefail", "-c"]
APT = "apt-get -q -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io"
CLIENT = "-h 127.0.0.1 -u alice -P secret -q 1 -t a"
ADD_USER = "echo secret | ternctl passwd /etc/ternmq/passwd alice"
READ_RETAINED = f'test "$(mosquitto_sub {CLIENT} -C 1 -W 30)" = kept'


def make_folder():
    return pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="ternmq-fresh-")))


@functools.cache
def build_clone():
    """Returns a folder with prefix/ and packages/, and the commit. The clone is gone by then."""
    folder = make_folder()
    clone = folder / "clone"
    run(["git", "clone", "--quiet", f"file://{TOP}", str(clone)], deadline_s=120)
    commit = run(["git", "-C", str(clone), "rev-parse", "HEAD"]).decode()[:12]
    run(["tools/package"], cwd=clone, deadline_s=3600)
    run(["cmake", "--install", "build/release", "--prefix", str(folder / "prefix")], cwd=clone, deadline_s=120)
    shutil.move(clone / "build/packages", folder)
    shutil.rmtree(clone)
    return folder, commit


@unittest.skipIf(DEB, "TERNMQ_DEB is set")
class Clone(unittest.TestCase):
    def test_its_installation_carries_a_message(self):
        folder, commit = build_clone()
        for name in PROGRAMS:
            printed = run([str(folder / "prefix/bin" / name), "--version"]).decode()
            self.assertEqual(printed, f"{name} {VERSION} (commit {commit})\n")
        carry_message(folder / "prefix", folder)


@unittest.skipIf(os.geteuid() != 0, "needs root")
class FreshRoot(unittest.TestCase):
    def setUp(self):
        self.root = make_folder() / "root"
        if base := os.environ.get("TERNMQ_BASE_ROOT"):
            run(["cp", "-a", base, str(self.root)], deadline_s=300)
        else:
            run(["debootstrap", "--variant=minbase", "bookworm", str(self.root), "http://deb.debian.org/debian"], deadline_s=1200)
        shutil.copy(DEB or next((build_clone()[0] / "packages").glob("*.deb")), self.root / "ternmq.deb")

    def run_in_chroot(self, script, online=False):
        """Whatever the script starts ends with it."""
        enter = ('mount -t proc proc "$0/proc" && ' + ("" if online else "ip link set lo up && ") + 'exec chroot "$0" "$@"')
        return run([*ENVIRONMENT, "unshare", "--mount", "--pid", "--fork", "--kill-child", *([] if online else ["--net"]),
                    "sh", "-c", enter, str(self.root), *SHELL, script], deadline_s=900).decode()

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
        self.check_without_systemd()
        self.run_in_chroot(f"{APT} install systemd-sysv; {APT} install --download-only mosquitto", online=True)
        self.boot()
        self.check_service()
        self.check_replacing_mosquitto()

    def check_without_systemd(self):
        self.run_in_chroot(f"apt-get -q update; {APT} install /ternmq.deb", online=True)
        self.run_in_chroot("test -s /etc/ssl/certs/ca-certificates.crt")
        self.run_in_chroot("; ".join(f"{name} --version" for name in PROGRAMS))
        self.run_in_chroot(f"{APT} install mosquitto-clients", online=True)
        start = ("setpriv --reuid ternmq --regid ternmq --init-groups ternmq --config /etc/ternmq/ternmq.yaml & "
                 "until ternctl health; do kill -0 $!; sleep 0.2; done")
        self.run_in_chroot(f"{ADD_USER}; {start}; mosquitto_pub {CLIENT} -r -m kept; {READ_RETAINED}; kill $!; wait $!")
        self.run_in_chroot(f"{APT} purge ternmq; test ! -e /var/lib/ternmq; test ! -e /etc/ternmq")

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


if __name__ == "__main__":
    main()
