"""Every TLS client finds the system's CAs where other distributions store them, although its libraries are Debian's."""

import os
import pathlib
import shutil
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

import fail_closed_test  # noqa: E402
from harness import broker_program, free_port, main, needs, run, wait_for  # noqa: E402
from raw_client import CONNACK, RawClient, connect_packet  # noqa: E402
from scratch_machine import skip_unless_possible  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.hook_service import HookService  # noqa: E402

# Hides Debian's CAs, and adds the files of a folder to /etc.
LAUNCHER = """#!/bin/sh -e
[ -n "$INSIDE" ] || INSIDE=1 exec unshare --mount "$0" "$@"
unset SSL_CERT_FILE SSL_CERT_DIR GRPC_DEFAULT_SSL_ROOTS_FILE_PATH
mount -t overlay overlay -o "lowerdir={etc}:/etc" /etc
for folder in /etc/ssl/certs /usr/lib/ssl /usr/share/grpc; do
  [ ! -d $folder ] || mount -t tmpfs empty $folder
done
exec "{program}" "$@"
"""
FEDORA = "pki/ca-trust/extracted/pem/tls-ca-bundle.pem"
SUSE = "ssl/ca-bundle.pem"


@needs("openssl", "protoc", "grpc_python_plugin")
class SystemCas(fail_closed_test.FailClosedTest):
    def probe_clients(self, bundle, ca):
        """Returns which clients reach their servers on a system that has `ca` in /etc/`bundle`."""
        skip_unless_possible()
        etc = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-etc-", dir="/dev/shm")))
        (etc / bundle).parent.mkdir(parents=True)
        shutil.copy(ca.cert, etc / bundle)
        launchers = {}
        for name, program in (("ternmq", broker_program()), ("ternctl", os.environ["TERNCTL"])):
            launchers[name] = self.write(name, LAUNCHER.format(etc=etc, program=os.path.abspath(program)).encode())
            os.chmod(launchers[name], 0o700)

        remote = self.start(listener={"type": "mqtts", "tls": {"cert": self.cert, "key": self.key}})
        service = self.start_service((self.cert, self.key))
        hook = self.enterContext(HookService("--only", "pass", "--tls", self.cert, self.key, self.ca.cert,
                                             address=f"127.0.0.1:{free_port()}")).start()
        admin = f"127.0.0.1:{free_port()}"
        node = self.start({"admin.http": admin, "admin.tls.cert": self.cert, "admin.tls.key": self.key}, ready=False)
        node.await_lines("serving ")
        broker = self.start({
            "auth.http.url": service, "auth.allow_anonymous": True,
            "bridges": [{"name": "b", "addresses": [f"mqtts://localhost:{remote.port}"],
                         "topics": [{"filter": "a", "direction": "out"}]}],
            "hooks": [{"name": "h", "grpc": hook.address, "timeout": "25s", "intercept": {"topics": ["hooked"]},
                       "tls": {"cert": self.cert, "key": self.key}}]}, program=launchers["ternmq"])

        members = run([launchers["ternctl"], "--endpoint", f"https://{admin}", "cluster", "members"], expect=None)
        reached = {"ternctl": b"test-node" in members}
        with RawClient(broker.port, connect=False, deadline_s=30) as client:
            client.send(connect_packet(client.client_id, 5, username="u", password="right"))
            reached["auth"] = client.expect(CONNACK).reason == 0
        with RawClient(broker.port, deadline_s=30) as client:
            reached["hook"] = client.publish_acked("hooked", b"x").reason < 0x80
        wait_for(lambda: "bridge connected" in broker.log() or "the system's CAs were used" in broker.log(),
                 "the bridge to dial", 30)
        reached["bridge"] = "bridge connected" in broker.log()
        return {name for name, success in reached.items() if success}

    def test_fedora(self):
        self.assertEqual(self.probe_clients(FEDORA, self.ca), {"auth", "bridge", "hook", "ternctl"})

    def test_suse(self):
        self.assertEqual(self.probe_clients(SUSE, self.ca), {"auth", "bridge", "hook", "ternctl"})

    def test_a_server_of_another_ca_is_rejected(self):
        self.assertEqual(self.probe_clients(FEDORA, Authority(self.folder, "other")), set())


if __name__ == "__main__":
    main()
