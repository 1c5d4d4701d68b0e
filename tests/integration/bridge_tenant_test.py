"""Bridges between tenants and Mosquitto."""

from bridge_case import DEADLINE_S, NAME, BridgeCase, make_bridge, make_rule
from harness import main, wait_for
from raw_client import PUBACK
from support.admin_port import ask

NOT_AUTHORIZED = 0x87


class TenantBridgeTest(BridgeCase):
    def setUp(self):
        super().setUp()
        self.remote = self.make_mosquitto()
        self.local = self.start_ternmq(settings={"tenants": [{"name": "beta"}]})
        self.local.stop()
        self.acme, self.beta = (self.local.add_listener(tenant=name) for name in ("acme", "beta"))
        self.local.start()

    def call(self, verb, path, body=None):
        status, answer, _ = ask(self.local, verb, path, body)
        self.assertEqual(status, 200, answer)
        return answer

    def configure(self, *rules, **keys):
        self.reload_bridges(self.local, make_bridge(self.remote.port, *rules, **keys))

    def await_bridge(self, state, why=""):
        def fetch():
            shown = self.call("GET", f"/bridges/{NAME}")["bridge"]
            return shown if shown["state"] == state and why in shown["last_error"] else None
        return wait_for(fetch, f"the bridge to be {state}: {why}", DEADLINE_S)

    def queue_for_acme(self):
        self.call("POST", "/tenants", {"name": "acme"})
        self.configure(tenant="acme")
        self.await_state(self.acme, b"0")
        self.publish(self.acme, "out/a", b"queued")

    def start_witness(self):
        self.remote.start()
        return self.connect(self.remote, "out/#", "$tenant/#")

    def test_it_carries_only_its_tenant(self):
        witness = self.start_witness()
        self.configure(make_rule("out/#", qos=2), make_rule("in/#", "in", 2), make_rule("#", "in", remote_prefix="any/"),
                       tenant="acme", state={"topic": "link"})
        self.assertEqual(self.await_bridge("blocked", "tenant")["tenant"], "acme")
        others = {port: self.connect(port, "in/#", "link") for port in (self.beta, self.local.port)}
        self.call("POST", "/tenants", {"name": "acme"})
        for side in (self.acme, self.remote):
            self.await_state(side, b"1", "link")
        for port in others:
            self.publish(port, "out/a", b"foreign")
        self.publish(self.remote, "any/$tenant/beta/in/a", b"foreign")
        self.assert_carries_both_ways(self.acme, self.remote)
        self.assertEqual(witness.read().topic, "out/0")
        for port, other in others.items():
            self.publish(port, "link", b"end")
            self.assertEqual(other.read_until(b"end"), [])
        device = self.connect(self.acme)
        device.publish("link", b"0", 1)
        device.expect(PUBACK, reason=NOT_AUTHORIZED)
        self.assertNotIn("acme", self.local.get("/metrics")[1])
        self.reload_bridges(self.local)
        self.await_state(self.acme, b"0", "link")

    def test_a_disabled_tenant_keeps_its_queue_through_a_restart(self):
        self.queue_for_acme()
        self.call("POST", "/tenants/acme", {"disabled": True})
        self.await_bridge("blocked", "disabled")
        witness = self.start_witness()
        self.local.stop()
        self.local.start()
        self.assertEqual(self.await_bridge("blocked", "disabled")["queue"]["messages"], 1)
        self.call("POST", "/tenants/acme", {"disabled": False})
        self.assertEqual(witness.read().payload, b"queued")
        self.await_state(self.remote, b"1")

    def test_a_changed_tenant_discards_the_queue(self):
        self.queue_for_acme()
        self.reload_bridges(self.local)
        self.await_bridge("unconfigured")
        witness = self.start_witness()
        self.configure(make_rule("$tenant/+/out/#"))
        self.await_log(self.local, "bridge discards its queue, because its tenant changed")
        self.await_state(self.local, b"1")
        self.publish(self.beta, "out/a", b"new", retain=True)
        self.assertEqual(witness.read().topic, "$tenant/beta/out/a")
        self.configure(tenant="beta")
        replayed = witness.read()
        self.assertEqual((replayed.topic, replayed.payload), ("out/a", b"new"))

    def test_a_new_tenant_of_the_same_name_inherits_no_queue(self):
        self.queue_for_acme()
        self.reload_bridges(self.local)
        self.call("DELETE", "/tenants/acme")
        wait_for(lambda: ask(self.local, "GET", "/tenants/acme")[0] == 404, "the deletion", DEADLINE_S)
        witness = self.start_witness()
        self.call("POST", "/tenants", {"name": "acme"})
        self.configure(tenant="acme")
        self.await_state(self.acme, b"1")
        self.publish(self.acme, "out/a", b"new")
        self.assertEqual(witness.read().payload, b"new")

    def test_a_global_bridge_carries_only_the_tenant_topics_that_it_names(self):
        witness = self.start_witness()
        rules = [{"access": "readwrite", "filter": text} for text in ("#", "$tenant/#")]
        self.call("POST", "/users", {"name": "partner", "add_rules": rules})
        self.configure(make_rule("#"), make_rule("#", "in", remote_prefix="any/"),
                       make_rule("+/commands", "in", remote_prefix="to/", local_prefix="$tenant/"), local_user="partner")
        self.await_state(self.local, b"1")
        self.publish(self.beta, "out/a", b"unnamed")
        self.publish(self.local, "out/a", b"global")
        self.assertEqual(witness.read().payload, b"global")
        device = self.connect(self.beta, "#")
        for topic in ("any/$tenant/beta/other", "to/unknown/commands", "to/beta/commands"):
            self.publish(self.remote, topic, topic.encode())
        self.assertEqual(device.read().payload, b"to/beta/commands")

    def test_a_full_tenant_holds_up_only_a_bridge_that_serves_nobody_else_G13(self):
        self.remote.start()
        self.call("POST", "/tenants", {"name": "acme", "max_stored_bytes": 1})
        self.publish(self.acme, "value", b"x", retain=True)
        wait_for(lambda: self.local.metric("ternmq_tenants_full") == 1, "a full tenant", DEADLINE_S)
        self.configure(make_rule("+/commands", "in", remote_prefix="to/", local_prefix="$tenant/"))
        self.await_state(self.local, b"1")
        device = self.connect(self.beta, "#")
        for tenant in ("acme", "beta"):
            self.publish(self.remote, f"to/{tenant}/commands", tenant.encode())
        self.assertEqual(device.read().payload, b"beta")
        self.await_log(self.local, "bridge dropped a message", topic="to/acme/commands", reason="refused")

        self.publish(self.remote, "own/acme/commands", b"waits", retain=True)
        self.configure(make_rule("acme/commands", "in", remote_prefix="own/", local_prefix="$tenant/"), make_rule("site/#", "in"))
        wait_for(lambda: "which stays at the remote broker" in self.local.log(), "the message to wait", DEADLINE_S)


if __name__ == "__main__":
    main()
