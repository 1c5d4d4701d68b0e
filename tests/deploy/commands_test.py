"""Runs the `sh` blocks of the README, the tutorial, the guide to streams, the install page and the recovery runbook as typed, on
scratch machines. A `text` block that follows one directly is its exact output. A block that no test takes fails the test.

Not run, or not by the real program:

  tools/test              is what runs this test
  c++, cmake, cpack       build nothing: the programs are already built
  apt                     copies the package's files and runs its postinst; package_test.py installs the real package
  systemctl               a stand-in runs the installed unit's commands as its user, without the unit's sandbox
  docker, kubectl, helm   only the repository paths in their arguments are checked; image_test.py, files_test.py, helm_test.py
                          and kubernetes_test.py use the image, the Compose file and the chart
  kubectl in the runbook  a stand-in takes one machine for the surviving pod, and runs what `exec` is given there
  commands in running text
"""

import collections
import os
import pathlib
import re
import shutil
import signal
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

from harness import Program, broker_program, main, needs, wait_for  # noqa: E402
from scratch_machine import TOP, ScratchMachine, connect, skip_unless_possible  # noqa: E402

TERNCTL = os.environ.get("TERNCTL", str(TOP / "build/release/bin/ternctl"))
PASSWORD = "PASSWORD\n"  # the install page's placeholder

SYSTEMCTL = r"""
case $* in
  "enable --now ternmq" | "start ternmq.service" | "start ternmq") ;;
  "stop ternmq") pkill -F /run/ternmq.pid || true; exec flock /var/lib/ternmq/LOCK true ;;
  "--system daemon-reload") exit 0 ;;
  *) exit 1 ;;
esac
value() { sed -n "s/^$1=//p" /usr/lib/systemd/system/ternmq.service; }
install -d -o "$(value User)" -g "$(value Group)" -m "$(value StateDirectoryMode)" "/var/lib/$(value StateDirectory)"
cd "$(value WorkingDirectory)"
: > /tmp/ternmq.log
setsid env "$(value Environment)" setpriv --reuid "$(value User)" --regid "$(value Group)" --init-groups \
  sh -c "exec $(value ExecStart)" < /dev/null > /tmp/ternmq.log 2>&1 &
echo $! > /run/ternmq.pid
until grep -qs 'serving\|waiting' /tmp/ternmq.log; do kill -0 $!; sleep 0.1; done
"""
# What the package and `cmake --install` put in place, as far as the page uses it.
COPY_FILES = """
cp build/release/bin/{ternmq,ternctl} /usr/bin/
install -D -m 0644 deploy/systemd/ternmq.service /usr/lib/systemd/system/ternmq.service
"""
CMAKE = f"""[ "$1" != --version ] || echo 4.4
[ "$1" = --install ] || exit 0{COPY_FILES}install -D deploy/systemd/ternmq.yaml /usr/local/share/ternmq/ternmq.yaml"""
APT = f"""test -f "$2"{COPY_FILES}install -D deploy/systemd/ternmq.yaml /etc/ternmq/ternmq.yaml
mkdir -p /run/systemd/system
deploy/package/debian/postinst configure"""
CPACK = 'mkdir -p "$4" && touch "$4/ternmq_0_any.deb"'
CHECK_PATHS = 'for word in "$@"; do case $word in deploy/* | helm/*) ls "$word" > /dev/null ;; esac; done'
KUBECTL = r"""
echo "$*" >> /tmp/kubectl.calls
case $* in
  "upgrade mqtt "*" replicaCount=0") systemctl stop ternmq ;;
  "upgrade mqtt "*" replicaCount=3") systemctl start ternmq ;;
  "get statefulset mqtt-ternmq "*) printf registry/ternmq:1 ;;
  "apply -f -") cat > /tmp/pod.yaml ;;
  "exec ternmq-recovery -- "*) exec runuser -u ternmq -- "${@:4}" ;;
  "wait "* | "delete "* | "rollout status "*) ;;
  *) exit 1 ;;
esac
"""

Block = collections.namedtuple("Block", "commands output")


def read_blocks(page):
    text = (TOP / page).read_text()
    found = re.findall(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", text, re.MULTILINE | re.DOTALL)
    assert len(found) == len(re.findall(r"```(?:sh|bash|shell|console)\b", text)), f"{page}: use unindented sh blocks"
    return [Block(commands, output or None) for commands, output in found]


@needs("mosquitto_pub", "mosquitto_sub", "pgrep")
class PageTest(unittest.TestCase):
    def setUp(self):
        skip_unless_possible()

    def boot(self, name="machine"):
        machine = ScratchMachine(self, name, [os.path.abspath(broker_program()), os.path.abspath(TERNCTL)])
        machine.add_stand_in("c++", "echo 16.1")
        machine.add_stand_in("cmake", CMAKE)
        machine.add_stand_in("cpack", CPACK)
        machine.add_stand_in("apt", APT)
        machine.add_stand_in("deb-systemd-helper", "")
        machine.add_stand_in("deb-systemd-invoke", 'systemctl "$@"')
        machine.add_stand_in("systemctl", SYSTEMCTL)
        for program in ("docker", "kubectl", "helm"):
            machine.add_stand_in(program, CHECK_PATHS)
        return machine

    def take(self, page, *beginnings):
        """All blocks of a page, which must begin with these words, in this order."""
        blocks = read_blocks(page)
        self.assertEqual(len(blocks), len(beginnings), f"{page} has other blocks than this test runs")
        for block, beginning in zip(blocks, beginnings):
            self.assertTrue(block.commands.startswith(beginning), f"expected {beginning!r}, found {block.commands!r}")
        return blocks

    def type(self, machine, *blocks, stdin=""):
        """Runs the blocks in one shell, compares their output with the page's, and returns it."""
        output = machine.run("printf '\\0'\n".join(block.commands for block in blocks), stdin)
        for block, printed in zip(blocks, output.split("\0"), strict=True):
            if block.output is not None:
                self.assertEqual(printed, block.output, block.commands)
        return output


class Readme(PageTest):
    def serve(self, machine, block, nodes=1):
        """Runs a block that stays in the foreground, until its nodes are ready."""
        terminal = self.enterContext(Program(machine.command(block.commands)))
        try:
            for i in range(nodes):
                machine.wait_until(f"build/release/bin/ternctl --endpoint 127.0.0.1:{8080 + i} health")
        except AssertionError:
            print(bytes(terminal.errors).decode(), flush=True)
            raise
        return terminal

    def press_ctrl_c(self, machine, terminal):
        terminal.kill(signal.SIGINT)
        machine.wait_until("! pgrep -x -r R,S,D ternmq")

    def test_commands_run_as_typed(self):
        single, hello, _, cluster, public = self.take(
            "README.md", "tools/run ", "mosquitto_pub", "tools/test ", "tools/run --cluster 3", "cat > ternmq.yaml")
        machine = self.boot()
        connect([machine], "example.org")

        terminal = self.serve(machine, single)
        self.assertIsNotNone(hello.output)
        self.type(machine, hello)
        self.press_ctrl_c(machine, terminal)

        terminal = self.serve(machine, cluster, nodes=3)
        machine.run("mosquitto_pub -p 1883 -q 1 -r -t a -m across")
        for port in (1884, 1885):
            self.assertEqual(machine.run(f"mosquitto_sub -p {port} -t a -C 1"), "across\n")
        self.press_ctrl_c(machine, terminal)

        terminal = self.serve(machine, public)
        self.assertEqual(machine.run("mosquitto_sub -h machine.example.org -C 1 -v -t '#'"), hello.output)
        self.press_ctrl_c(machine, terminal)

    def test_the_guide_to_streams_continues_the_quick_start(self):
        machine = self.boot()
        machine.run("ln -s /src/build/release/bin/{ternmq,ternctl} /usr/bin/")
        terminal = self.serve(machine, read_blocks("README.md")[0])
        page = "deploy/docs/streams.md"
        self.type(machine, *self.take(page, "ternctl stream add", "mosquitto_sub", "ternctl queue add", "mosquitto_sub",
                                      "ternctl queue show"))
        self.press_ctrl_c(machine, terminal)
        definitions, = re.findall(r"^```yaml\n(.*?)^```", (TOP / page).read_text(), re.MULTILINE | re.DOTALL)
        machine.run("cat > streams.yaml; ternmq --check --config streams.yaml", definitions)


class Tutorial(PageTest):
    @needs("jq")
    def test_commands_run_as_typed_G1(self):
        machine = self.boot()
        blocks = read_blocks("deploy/docs/tutorial.md")
        self.assertTrue(any("kill -9" in block.commands for block in blocks))
        self.assertGreaterEqual(sum(block.output is not None for block in blocks), 3)
        self.type(machine, *blocks)
        self.assertEqual(machine.run("pgrep -x ternmq || true; ls /tmp"), "", "the last step leaves something behind")


@needs("openssl")
class Install(PageTest):
    def setUp(self):
        super().setUp()
        blocks = self.take("deploy/docs/install.md", "tools/package", "apt install", "ternctl user add", "ternctl health",
                           "tools/install-packages", "useradd", "openssl req", "node=", "ternctl cluster members",
                           "docker build", "docker run", "deploy/compose/prepare", "kubectl create secret")
        self.build, self.install, self.add_user, self.check = blocks[:4]
        self.from_source = blocks[4:6]
        self.certificates, self.configure, self.members = blocks[6:9]
        self.containers = blocks[9:]

    def test_one_machine(self):
        self.check_service(self.build, self.install)

    def test_without_the_package(self):
        self.check_service(*self.from_source)

    def check_service(self, *installation):
        machine = self.boot()
        self.type(machine, *installation, self.add_user, self.check, stdin=PASSWORD)
        self.assertEqual(machine.run("pgrep -c -u ternmq -x ternmq"), "1\n")
        self.assertIn("not authorised", machine.run("mosquitto_pub -t test -m anonymous 2>&1 || true"))

    def test_several_machines_and_their_recovery(self):
        machines = [self.boot(f"tern-{i}") for i in range(3)]
        connect(machines, "example.org")
        first = machines[0]
        self.type(first, self.certificates)
        for machine in machines[1:]:
            for name in ("nodes-ca.crt", f"{machine.name}.crt", f"{machine.name}.key"):
                shutil.copy(first.root / "src" / name, machine.root / "src")
        for machine in machines:
            self.type(machine, self.build, self.install, self.configure)
        for machine in machines:
            machine.wait_until("ternctl health")
        wait_for(lambda: len(re.findall(r"^tern-\d .* up ", self.type(first, self.members), re.MULTILINE)) == 3,
                 "three nodes that are up")
        self.type(first, self.add_user, stdin=PASSWORD)
        first.run("mosquitto_pub -u alice -P PASSWORD -q 1 -r -t a -m across")
        self.assert_has_retained(machines[2])
        blocks = self.take("deploy/docs/recovery.md", "ternctl cluster members", "systemctl stop", "runuser", "systemctl stop",
                           "ternctl cluster members", "rm -r", "survivor=", "image=", "kubectl exec", "kubectl delete pod")
        self.recover_with_systemd(machines, blocks[:6])
        self.recover_with_kubectl(first, blocks[6:])

    def assert_has_retained(self, machine):
        machine.wait_until("ternctl health")
        self.assertEqual(machine.run("mosquitto_sub -u alice -P PASSWORD -t a -C 1"), "across\n")

    def recover_with_systemd(self, machines, blocks):
        confirm, preview, recover, rejoin, check, clean_up = blocks
        survivor, *others = machines
        others[0].run("pkill -KILL -F /run/ternmq.pid")
        # Acknowledged by the two that are left, so the survivor has it.
        survivor.wait_until("mosquitto_pub -u alice -P PASSWORD -q 1 -r -t a -m across")
        others[1].run("pkill -KILL -F /run/ternmq.pid")
        survivor.wait_until("grep 'quorum is lost' /tmp/ternmq.log")
        self.assertEqual(re.findall(r"^(tern-\d) .* down ", self.type(survivor, confirm), re.MULTILINE), ["tern-1", "tern-2"])
        self.assertIn("retained messages: 1", self.type(survivor, preview))
        self.assertIn("not as root", survivor.run("! ternmq --config /etc/ternmq/ternmq.yaml --force-new-cluster 2>&1"))
        self.assertIn("only member of the new cluster", self.type(survivor, recover))
        self.assert_has_retained(survivor)
        for machine in others:
            self.type(machine, rejoin)
        for machine in others:
            self.assert_has_retained(machine)
        self.assertEqual(len(re.findall(r"^tern-\d .* up ", self.type(survivor, check), re.MULTILINE)), 3)
        self.type(survivor, clean_up)

    def recover_with_kubectl(self, survivor, blocks):
        for program in ("kubectl", "helm"):
            survivor.add_stand_in(program, KUBECTL)
        self.assertIn("only member of the new cluster", self.type(survivor, *blocks))
        self.assert_has_retained(survivor)
        self.assertEqual(re.findall(r"delete pvc (\S+)", survivor.run("cat /tmp/kubectl.calls")),
                         ["data-mqtt-ternmq-1", "data-mqtt-ternmq-2"])
        pod, chart = survivor.run("cat /tmp/pod.yaml"), (TOP / "helm/ternmq/templates/_broker-pod.tpl").read_text()
        chart += (TOP / "helm/ternmq/values.yaml").read_text()
        self.assertIn("claimName: data-mqtt-ternmq-0", pod)
        for setting in ("runAsUser: 10001", "runAsGroup: 10001", "{name: data, mountPath: /var/lib/ternmq}"):
            self.assertIn(setting, pod)
            self.assertIn(setting, chart)

    def test_what_surrounds_docker_and_helm(self):
        machine = self.boot()
        machine.run("ln -s /src/build/release/bin/ternctl /usr/bin/")
        for block in self.containers:
            self.type(machine, block, stdin=PASSWORD)
        self.assertEqual(machine.run("cut -d: -f1 deploy/compose/secrets/passwd"), "alice\n")


if __name__ == "__main__":
    main()
