"""A throw-away machine on which a test can run installation commands as root.

It has its own network, mount, PID, UTS and IPC namespaces. Its root is a tmpfs with copy-on-write overlays of this machine's
/usr and /etc, so fixed ports and writes below / reach nothing outside, and all of it is gone when the test ends. /src holds a
copy of the scripts and pages of the repository, with the built programs in /src/build/release/bin.
Their libraries keep their paths.
"""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from harness import Program, run, wait_for

TOP = pathlib.Path(__file__).resolve().parents[2]
NAMESPACES = ["--net", "--mount", "--pid", "--uts", "--ipc"]
PATH = "/stand-ins:/usr/sbin:/usr/bin:/sbin:/bin"

# Arguments: an empty folder, the repository, ternmq, ternctl. Prints its pid as the test sees it, then stays as process 1.
BOOT = r"""
set -eu
read -r pid _ < /proc/self/stat
mount -t tmpfs scratch "$1"
cd "$1"
mkdir -p root/{dev,proc,root,run,stand-ins,tmp,var/lib/dpkg,var/log,src/build/release/bin}
chmod 1777 root/tmp
for folder in usr etc bin sbin lib lib64; do
  if [ -L /$folder ]; then
    cp -P /$folder root/
  elif [ -d /$folder ]; then
    mkdir upper-$folder work-$folder root/$folder
    mount -t overlay overlay -o lowerdir=/$folder,upperdir=upper-$folder,workdir=work-$folder root/$folder
  fi
done
[ ! -d /var/lib/dpkg ] || mount --bind -o ro /var/lib/dpkg root/var/lib/dpkg
mount -t proc proc root/proc
for device in null zero random urandom; do
  touch root/dev/$device
  mount --bind /dev/$device root/dev/$device
done
ln -s /proc/self/fd root/dev/fd
tar -C "$2" --exclude=secrets -c README.md ARCHITECTURE.md deploy helm tools | tar -C root/src -x
touch root/src/build/release/bin/{ternmq,ternctl}
mount --bind -o ro "$3" root/src/build/release/bin/ternmq
mount --bind -o ro "$4" root/src/build/release/bin/ternctl
for library in $(ldd "$3" 2>/dev/null | grep -o '/[^ ]*'); do
  if [ ! -e "root$library" ]; then
    install -D /dev/null "root$library"
    mount --bind -o ro "$library" "root$library"
  fi
done
ip link set lo up
exec chroot root sh -c "cd /src && echo $pid && exec sleep infinity"
"""

# Hides a TernMQ that is installed on this machine, and resolves names from /etc/hosts alone: there is no name server.
RESET = """
sed -i '/^ternmq:/d' /etc/passwd /etc/group /etc/shadow /etc/gshadow
rm -rf /etc/ternmq /etc/default/ternmq /etc/hosts /etc/resolv.conf /usr/{,local/}bin/tern{mq,ctl}
rm -rf /{etc,usr/lib,usr/local/lib}/systemd/system/ternmq.service*
mkdir -p /etc/systemd/system
echo '127.0.0.1 localhost' > /etc/hosts
echo 'nameserver 127.0.0.1' > /etc/resolv.conf
sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf
"""


def skip_unless_possible():
    programs = ("unshare", "nsenter", "ip", "chroot", "setpriv", "useradd")
    missing = [name for name in programs if shutil.which(name, path=PATH) is None]
    if missing:
        raise unittest.SkipTest(f"not installed: {', '.join(missing)}")
    if os.geteuid() != 0:
        raise unittest.SkipTest("needs root, to run the commands in namespaces of their own")
    with tempfile.TemporaryDirectory(prefix="ternmq-probe-") as folder:
        probe = ('mount -t tmpfs probe "$0" && cd "$0" && mkdir u w m && mount -t proc proc m && '
                 "ip link add one type veth peer name two && ip link add hub type bridge && "
                 "mount -t overlay overlay -o lowerdir=/usr,upperdir=u,workdir=w m")
        done = subprocess.run(["unshare", *NAMESPACES, "--fork", "sh", "-c", probe, folder], capture_output=True, text=True,
                              check=False, env={"PATH": PATH})
    if done.returncode != 0:
        raise unittest.SkipTest(f"namespaces, overlays or virtual links are not available here: {done.stderr.strip()}")


class ScratchMachine:
    def __init__(self, test, name, programs):
        """Lives until `test` ends. `programs`: the paths of ternmq and ternctl."""
        folder = test.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-machine-"))
        init = test.enterContext(Program(["env", "-i", f"PATH={PATH}", "unshare", *NAMESPACES, "--fork", "--kill-child",
                                          "--propagation", "private", "bash", "-c", BOOT, "boot", folder, str(TOP), *programs]))
        wait_for(lambda: init.lines() or init.process.poll() is not None, "the scratch machine to start", 30)
        test.assertTrue(init.lines(), bytes(init.errors).decode())
        self.name = name
        self.pid = int(init.lines()[0])
        self.root = pathlib.Path(f"/proc/{self.pid}/root")
        # RESET deletes files, so never run it without proof that the root is the scratch one.
        test.assertFalse(self.root.samefile("/"))
        self.run(f"{RESET}hostname {name}")

    def command(self, script):
        return ["nsenter", "--target", str(self.pid), *NAMESPACES, "--root", "--wd", "env", "-i", f"PATH={PATH}", "HOME=/root",
                "bash", "-e", "-o", "pipefail", "-c", script]

    def run(self, script, stdin=""):
        """Runs a script in /src and returns its output. At the first command that fails, prints the logs below /tmp and fails."""
        try:
            return run(self.command(script), deadline_s=60, stdin_bytes=stdin.encode()).decode()
        except AssertionError:
            print(run(self.command("find /tmp -name '*.log' -exec tail -v -n 30 {} +")).decode(), flush=True)
            raise

    def wait_until(self, script):
        self.run(f"until {{ {script}; }} > /dev/null 2>&1; do sleep 0.2; done")

    def add_program(self, name):
        """Provides the program that the test's PATH has, even if that is outside /usr."""
        program = os.path.realpath(shutil.which(name))
        for path in [program, *re.findall(r"=> (/\S+)", run(["ldd", program]).decode())]:
            if not os.path.realpath(path).startswith("/usr/"):
                copy = self.root / os.path.normpath(path).lstrip("/")
                copy.parent.mkdir(parents=True, exist_ok=True)
                if not copy.exists():
                    shutil.copy(path, copy)
        (self.root / "stand-ins" / name).symlink_to(program)

    def add_stand_in(self, name, script):
        path = self.root / "stand-ins" / name
        path.write_text(f"#!/bin/bash\nset -eu\n{script}\n")
        path.chmod(0o755)


def connect(machines, domain):
    """Puts the machines on one private network, where each is NAME.DOMAIN."""
    hub = ["nsenter", "--target", str(machines[0].pid), "--net", shutil.which("ip", path=PATH), "link"]
    run([*hub, "add", "hub", "up", "type", "bridge"])
    hosts = "".join(f"192.0.2.{i + 1} {machine.name}.{domain} {machine.name}\n" for i, machine in enumerate(machines))
    for i, machine in enumerate(machines):
        run([*hub, "add", f"port{i}", "up", "master", "hub", "type", "veth", "peer", "name", "eth0", "netns", str(machine.pid)])
        machine.run(f"ip address add 192.0.2.{i + 1}/24 dev eth0; ip link set eth0 up; cat >> /etc/hosts", hosts)
