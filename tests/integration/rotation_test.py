"""Changed files of credentials apply without a signal, and with --watch-config so does the configuration."""

import base64
import hashlib
import json
import os
import pathlib
import tempfile

from credentials_test import claims, hs256, token
from harness import OwnBrokerTest, main, ternmq_only, wait_for
from problems_test import await_problems
from raw_client import RawClient
from support.admin_port import ask
from support.certificates import Authority
from support.cluster import cluster_settings

OLD, NEW = "o" * 32, "n" * 32
SMALL = {"cluster.shards": 1, "node.threads": 1}


def password_line(password):
    salt = b"0123456789ab"
    digest = hashlib.sha512(password.encode() + salt).digest()
    return f"ann:$6${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}\n"


def may_connect(port, password, client_id=None):
    try:
        RawClient(port, client_id=client_id, username="ann", password=password.encode()).close()
    except AssertionError:
        return False
    return True


def is_admin(node, secret):
    return ask(node, "GET", "/cluster/status", token=secret)[0] != 401


@ternmq_only
class Rotation(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def mount(self, files):
        """Updates the files as the kubelet does. Each is named after its setting; returns those settings."""
        version = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        for name, text in files.items():
            (version / name).write_text(text)
            if not (self.folder / name).is_symlink():
                (self.folder / name).symlink_to("..data/" + name)
        (self.folder / "..next").symlink_to(version)
        (self.folder / "..next").rename(self.folder / "..data")
        return {name: str(self.folder / name) for name in files}

    def mount_secret(self, secret):
        return self.mount({"admin.token_file": secret, "auth.password_file": password_line(secret),
                           "auth.jwt.key_file": secret, "limits.ban_file": "client " + secret})

    def configure(self, node, limits):
        settings = json.loads(pathlib.Path(node.config_path).read_text())
        pathlib.Path(node.config_path + ".new").write_text(json.dumps({**settings, "limits": limits}))
        os.rename(node.config_path + ".new", node.config_path)

    def test_a_secret_rotates_and_a_bad_one_changes_nothing(self):
        node = self.start({**SMALL, **self.mount_secret(OLD)})

        def try_secret(secret):
            jwt = token(claims("ann"), hs256(secret.encode()), "HS256")
            return [is_admin(node, secret), may_connect(node.port, secret), may_connect(node.port, jwt)]

        self.mount({"admin.token_file": "short", "auth.password_file": "no hash", "auth.jwt.key_file": NEW})
        wait_for(lambda: node.metric("ternmq_auth_reloads_total", result="failed") >= 3, "three refusals", 30, 0.2)
        self.assertEqual(try_secret(OLD), [True] * 3)
        self.assertFalse(may_connect(node.port, OLD, client_id=OLD))

        self.configure(node, {"publish_rate": 7})
        self.mount_secret(NEW)
        wait_for(lambda: all(try_secret(NEW)) and may_connect(node.port, NEW, client_id=OLD), "the new secret", 30, 0.5)
        self.assertEqual(try_secret(OLD), [False] * 3)
        self.assertFalse(may_connect(node.port, NEW, client_id=NEW))
        self.assertNotIn("publish_rate", node.log(), "the configuration waits for a reload")

    def test_changes_while_the_node_waits_for_its_cluster(self):
        first, second = cluster_settings(2)
        node = self.start({**SMALL, **first, **self.mount_secret(OLD)}, ready=False)
        node.await_lines("admin port open")
        self.mount_secret(NEW)
        node.await_lines("admin tokens reloaded")
        self.assertEqual((is_admin(node, OLD), is_admin(node, NEW)), (False, True))
        self.start({**SMALL, **second})
        node.await_ready()
        wait_for(lambda: may_connect(node.port, NEW), "the new password", 30, 0.5)
        self.assertEqual((is_admin(node, OLD), is_admin(node, NEW)), (False, True))

    def test_invalid_files_of_the_cluster_are_listed_until_they_are_repaired(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        cert, key = authority.issue("node", "tern-0", san="IP:127.0.0.1")
        good, wrong = (pathlib.Path(path).read_text() for path in (key, authority.issue("other", "other")[1]))
        node = self.start({**SMALL, **cluster_settings(1)[0], "cluster.tls.ca": authority.cert, "cluster.tls.cert": cert,
                           "cluster.tls.key": self.mount({"key": good})["key"]})
        self.mount({"key": wrong})
        await_problems(node, {("reload_refused", "tern-0")})
        self.assertIn("does not match the certificate", node.log())
        self.mount({"key": good})
        await_problems(node, (), {("reload_refused", "tern-0")})

    def test_a_watched_configuration(self):
        node = self.start(SMALL, args=["--watch-config"])
        self.configure(node, {"no_such_key": 1})
        wait_for(lambda: "reload_refused" in node.get("/api/v1/problems")[1], "the problem", 30, 0.2)
        self.assertEqual(node.get("/readyz")[0], 200)
        self.configure(node, {"ban_file": self.mount({"bans": "client a"})["bans"]})
        wait_for(lambda: not may_connect(node.port, "", client_id="a"), "the ban", 30, 0.2)
        self.mount({"bans": "client b"})
        wait_for(lambda: may_connect(node.port, "", client_id="a"), "the new path to be watched", 30, 0.2)


if __name__ == "__main__":
    main()
