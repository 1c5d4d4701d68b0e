"""Compares `explain` with real publishes, for random clients on listeners with tenants, mount points and ACL files."""

import itertools
import pathlib
import random
import sys
import tempfile
import unittest
import urllib.parse

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "integration")]

from harness import BrokerProcess, main, wait_for  # noqa: E402
from raw_client import PUBACK, RawClient  # noqa: E402
from support.admin_port import ask, part  # noqa: E402
from support.seed import SEED  # noqa: E402

TOPICS = ["heat", "a/b", "site", "site/", "site/heat", "secret", "$own/x", "$tenant/acme/heat", "$tenant/acme/site/heat"]
FILTERS = ["#", "#", "+", "heat", "+/heat", "site/#", "a/+", "$own/#", "$tenant/+/heat", "$tenant/#"]
OPEN = "".join(f"topic readwrite {each}\n" for each in ("#", "$own/#", "$tenant/#"))
STRICT = "topic readwrite #\ntopic deny secret\ntopic deny site/heat\n"


class Generated(unittest.TestCase):
    def setUp(self):
        self.random = random.Random(SEED)
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "open").write_text(OPEN)
        (folder / "strict").write_text(STRICT)
        self.node = BrokerProcess({"tenants": [{"name": "acme"}, {"name": "beta"}], "auth.acl_file": str(folder / "open"),
                                   "cluster.shards": 1, "node.threads": 1, "mqtt.max_payload_size": 100})
        self.listeners = [(tenant, mount, self.node.add_listener(tenant=tenant or "$global", mount_point=mount, **acl))
                          for tenant, mount, acl in itertools.product(
                              ("", "acme", "beta"), ("", "site/"), ({}, {"acl_file": str(folder / "strict")}))]
        self.enterContext(self.node)

    def explain(self, **query):
        status, answer, _ = ask(self.node, "GET", "/explain/message?" + urllib.parse.urlencode({"limit": 100, **query}))
        self.assertEqual(status, 200, answer)
        return answer

    def subscribe(self, number):
        tenant, _, port = self.random.choice(self.listeners)
        client = self.enterContext(RawClient(port, client_id=f"reader-{number}", keepalive=0,
                                             props={"session_expiry_interval": self.random.choice((0, 600))}))
        client.subscribe("end", *self.random.sample(FILTERS, 3), qos=1)
        return (f"$tenant/{tenant}/" if tenant else "") + f"reader-{number}", client

    def forecast_and_publish(self, number):
        """Returns the payload, and who is said to get it."""
        tenant, _, port = self.random.choice(self.listeners)
        prefix = f"$tenant/{tenant}/" if tenant else ""
        topic = self.random.choice(TOPICS[:-2] if tenant else TOPICS)
        payload = f"{number} {tenant} {topic}".encode().ljust(self.random.choice((50, 50, 50, 100, 101)))
        query = {"topic": topic, "payload_bytes": len(payload)}
        with RawClient(port, client_id=f"writer-{number}") as writer:
            if self.random.random() < 0.5:
                writer.disconnect()
                path = f"/explain/clients/{part(prefix + f'writer-{number}')}"
                wait_for(lambda: "last_disconnect" in ask(self.node, "GET", path)[1]["client"], "its end")
            answer = self.explain(**query, **{"from": f"{prefix}writer-{number}"})
            said = {row["client_id"] for row in answer["recipients"] if row["outcome"] != "dropped"}
            if tenant:
                inside = self.explain(**query, tenant=tenant, **{"from": f"writer-{number}"})
                own = {prefix + row["client_id"] for row in inside["recipients"] if row["outcome"] != "dropped"}
                self.assertEqual(own, {each for each in said if each.startswith(prefix)})
                self.assertEqual(inside["outside_tenant"], len(said - own))
        with RawClient(port, client_id=f"writer-{number}") as writer:
            writer.publish(topic, payload, 1)
            is_refused = writer.receive().reason >= 0x80
        self.assertEqual(answer["summary"].startswith("Nobody"), is_refused, (payload, answer))
        return payload, set() if is_refused else said

    def test_exactly_the_named_subscribers_get_each_message(self):
        readers = dict(map(self.subscribe, range(30)))
        said = dict(map(self.forecast_and_publish, range(120)))
        for tenant, mount, _ in self.listeners[::2]:
            self.assertEqual(ask(self.node, "POST", "/publish", {"tenant": tenant, "topic": mount + "end", "qos": 1})[0], 200)
        real = {payload: set() for payload in said}
        for name, reader in readers.items():
            while (message := reader.expect_publish()).payload:
                real[message.payload].add(name)
                reader.ack(PUBACK, message.packet_id)
        for payload in said:
            self.assertEqual(said[payload], real[payload], payload)
        self.assertGreater(sum(map(len, real.values())), 30)


if __name__ == "__main__":
    main()
