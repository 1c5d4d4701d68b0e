"""The admin API and ternctl behind a reverse proxy that rewrites paths."""

import json
import os
import sys
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import OwnBrokerTest, main  # noqa: E402
from raw_client import RawClient  # noqa: E402
from support import nginx  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

NAMES = ["/lamp", "a//b", "a/../lamp", "../users/lamp", "..", ".", "-", "lamp/", "%6Camp", "a?id=lamp&b", "a b;c"]


@unittest.skipUnless(nginx.PROGRAM, "not installed: nginx")
class BehindNginx(OwnBrokerTest):
    def test_every_name_means_itself(self):
        broker = self.start()
        proxy = self.enterContext(nginx.Nginx(broker))

        def run(*words):
            code, out, err = ternctl("--endpoint", proxy.url, "--output", "json", *words)
            self.assertEqual(code, 0, (words, err))
            return [json.loads(line) for line in out.splitlines()]

        for name in ["lamp", *NAMES]:
            with RawClient(broker.port, client_id=name, props={"session_expiry_interval": 600}) as client:
                client.publish_acked(name, b"on", retain=True)
            run("role", "add", name)
        exported = [line["session"]["client_id"] for line in run("export", "-") if "session" in line]
        self.assertCountEqual(exported, ["lamp", *NAMES])
        for name in NAMES:
            run("role", "add-rule", name, "read", "t")
            run("role", "delete", name)
            run("retained", "delete", name)
            run("sessions", "delete", name)
        run("ban", "add", "network", "192.0.2.0/24")
        run("ban", "delete", "network", "192.0.2.0/24")
        left = run("export", "-")
        self.assertEqual([next(iter(line)) for line in left], ["role", "retained", "session"])
        self.assertEqual((left[0]["role"]["name"], left[0]["role"]["rules"]), ("lamp", []))
        self.assertEqual((left[1]["retained"]["topic"], left[2]["session"]["client_id"]), ("lamp", "lamp"))

    def test_without_tokens_only_local_clients_of_the_proxy_are_served(self):
        broker = self.start()
        for address, expected in (("$proxy_add_x_forwarded_for", 0), ("192.0.2.7", 1)):
            with nginx.Nginx(broker, f"proxy_set_header X-Forwarded-For {address};") as proxy:
                code, _, err = ternctl("--endpoint", proxy.url, "clients", "list")
            self.assertEqual((code, "admin.token_file is not set" in err), (expected, bool(expected)), err)


if __name__ == "__main__":
    main()
