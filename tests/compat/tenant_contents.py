"""The tenants that a fixture holds: one per stage (contents.py), all with the same identifiers and topics."""

from contents import DEADLINE_S, DURABLE
from raw_client import RawClient
from support.admin_port import ask
from support.broker_process import wait_for

QUOTAS = {"max_connections": "100", "max_sessions": "200", "max_subscriptions": "300", "publish_rate": "400",
          "publish_bytes_rate": "500000", "max_stored_bytes": "6000000000"}


class TenantContents:
    def __init__(self, nodes):
        self.node = nodes[-1]

    def call(self, verb, path, body=None):
        status, answer, _ = ask(self.node, verb, path, body)
        assert status == 200, answer
        return answer

    def connect(self, stage, client_id):
        return RawClient(self.node.port, client_id=client_id, username=stage, password="secret", clean=False, props=DURABLE)

    def write_stage(self, stage):
        self.call("POST", "/tenants", {"name": stage, **QUOTAS})
        self.call("POST", "/tenants", {"name": f"{stage}-disabled", "disabled": True})
        self.call("POST", "/tenants", {"name": f"{stage}-deleted"})
        self.call("DELETE", f"/tenants/{stage}-deleted")
        self.call("POST", "/users", {"name": stage, "tenant": stage, "password": "secret"})
        self.call("POST", "/bans", {"kind": "client", "value": "banned", "tenant": stage})
        self.call("POST", f"/queues?tenant={stage}",
                  {"name": "jobs", "filter": "status", "max_bytes": "1MiB", "dead_letters": {"max_bytes": "1MiB"}})
        with self.connect(stage, "reader") as reader, self.connect(stage, "writer") as writer:
            reader.subscribe("$share/group/status", qos=1)
            reader.disconnect()
            for topic in ("status", "$own"):
                writer.publish_acked(topic, stage.encode(), retain=True)
        wait_for(lambda: ask(self.node, "GET", f"/tenants/{stage}-deleted")[0] == 404, "the deletion", DEADLINE_S)
        return {"global_copies": self.write_global_copies(f"charged-{stage}")}

    def count_global_copies(self, name):
        return int(self.call("GET", f"/tenants/{name}")["usage"]["stored_by_kind"]["global_copies"])

    def write_global_copies(self, name):
        """Leaves a message in a global session, and one in a global stream. Returns what they count."""
        self.call("POST", "/tenants", {"name": name})
        self.call("POST", "/users", {"name": name, "password": "secret",
                                     "add_rules": [{"access": "read", "filter": "$tenant/#"}]})
        self.call("POST", "/streams", {"name": name, "filters": [f"$tenant/{name}/#"], "max_bytes": "1MiB", "max_age": "36500d"})
        with self.connect(name, name) as back_end:
            back_end.subscribe(f"$tenant/{name}/#", qos=1)
            back_end.disconnect()
        self.call("POST", f"/publish?tenant={name}", {"topic": "t", "text": "x" * 1000, "qos": 1})
        wait_for(lambda: self.count_global_copies(name) > 2000, "both copies to count", DEADLINE_S)
        return self.count_global_copies(name)

    def check_global_copies(self, name, expected):
        wait_for(lambda: self.count_global_copies(name) == expected, "both copies to count", DEADLINE_S)
        with self.connect(name, name) as back_end:
            back_end.expect_publish("x" * 1000)

    def check(self, test, stage):
        tenant, disabled = self.call("GET", f"/tenants?prefix={stage}")["tenants"]
        test.assertEqual({key: tenant[key] for key in QUOTAS}, QUOTAS)
        test.assertEqual(disabled["state"], "disabled")
        test.assertEqual([ban["value"] for ban in self.call("GET", f"/bans?tenant={stage}")["bans"]], ["banned"])
        with self.connect(stage, "reader") as reader, self.connect(stage, "writer") as writer:
            reader.expect_publish(stage.encode(), topic="status")
            for text, topic in (("#", "status"), ("$own", "$own"), ("$queue/jobs", "status")):
                writer.subscribe(text, qos=1)
                writer.expect_publish(stage.encode(), topic=topic)
