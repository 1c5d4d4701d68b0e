"""What a bridge subscribes to and keeps: shared subscriptions, many rules, and a queue that ends with the connection."""

from bridge_case import NAME, BridgeCase, make_bridge, make_payloads, make_rule
from harness import main, wait_for
from scripted_remote import ScriptedRemote
from support.admin_port import ask
from support.mosquitto import needs_mosquitto

DISCARDING = {"keep_offline": False}


@needs_mosquitto
class SubscriptionTest(BridgeCase):
    def assert_shares(self, source, target, target_topic):
        """The bridge and a client of `source` are the two members of the group g."""
        member, beyond = self.connect(source, "$share/g/jobs/#", qos=1), self.connect(target, target_topic)
        self.publish(source, "jobs/a", *make_payloads(10))
        self.assertCountEqual(member.read_payloads(5) + beyond.read_payloads(5), make_payloads(10))

    def test_an_in_rule_takes_its_share(self):
        for version in ("5.0", "3.1.1"):
            with self.subTest(version=version):
                remote = self.make_mosquitto().start()
                rule = make_rule("jobs/#", "in", local_prefix="l/", remote_prefix="$share/g/")
                self.assert_shares(remote, self.start_connected(make_bridge(remote.port, rule, version=version)), "l/jobs/a")

    def test_an_out_rule_takes_its_share_also_during_an_outage(self):
        remote = self.make_mosquitto(persistence=True).start()
        acl = self.write_file("acl", "topic readwrite #\ntopic read $SYS/#\n")
        local = self.start_connected(make_bridge(remote.port, make_rule("$share/g/jobs/#"), make_rule("$share/h/alone")),
                                     settings={"auth.acl_file": acl})
        self.assert_shares(local, remote, "jobs/a")
        self.connect(remote, "alone", client_id="device", durable=True).disconnect()
        remote.stop()
        self.await_state(local, b"0")
        self.publish(local, "alone", *make_payloads(3))
        self.assertEqual(self.connect(remote.start(), client_id="device", durable=True).read_payloads(3), make_payloads(3))

    def test_300_rules(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port, *(make_rule(f"t/{number}", "both") for number in range(300))))
        self.assert_carries(local, remote, "t/298")
        self.assert_carries(remote, local, "t/299")


class RemoteQueueTest(BridgeCase):
    def test_an_in_rule_joins_a_queue_that_is_created_later(self):
        remote = self.start_ternmq()
        self.assertEqual(ask(remote, "POST", "/queues", {"name": "other", "filter": "other", "max_bytes": "1MiB"})[0], 200)
        local = self.start_connected(make_bridge(remote.port, make_rule("$queue/jobs", "in")))
        self.assertIn("refused the filter", ask(local, "GET", f"/bridges/{NAME}")[1]["bridge"]["last_error"])
        worker = self.connect(local, "jobs/#", qos=1)
        self.assertEqual(ask(remote, "POST", "/queues", {"name": "jobs", "filter": "jobs/#", "max_bytes": "1MiB"})[0], 200)
        self.publish(remote, "jobs/a", *make_payloads(20))
        self.assertEqual(worker.read_payloads(20), make_payloads(20))
        wait_for(lambda: not ask(local, "GET", f"/bridges/{NAME}")[1]["bridge"]["last_error"], "the error to end")


class DiscardingQueueTest(BridgeCase):
    @needs_mosquitto
    def test_only_retained_values_outlast_an_outage(self):
        remote = self.make_mosquitto(persistence=True).start()
        local = self.start_connected(make_bridge(remote.port, queue=DISCARDING))
        self.connect(remote, "out/#", client_id="device", durable=True).disconnect()
        remote.stop()
        self.await_state(local, b"0")
        self.publish(local, "out/command", b"old")
        self.publish(local, "out/value", b"outdated", b"current", retain=True)
        device = self.connect(remote.start(), client_id="device", durable=True)
        self.assertEqual(device.read().payload, b"current")
        self.await_state(local, b"1")
        self.publish(local, "out/command", b"new")
        self.assertEqual(device.read().payload, b"new")
        self.assert_carries_both_ways(local, remote)

    def check_backlog_is_discarded(self, interrupt):
        remote = self.enterContext(ScriptedRemote())
        local = self.start_disconnected(make_bridge(remote.port, queue=DISCARDING, session_expiry=0, state={"remote": False},
                                                    remote={"max_inflight": 2}))
        connection = remote.accept().send_connack()
        self.await_state(local, b"1")
        self.publish(local, "out/a", *make_payloads(10))
        connection.expect("PUBLISH", payload=b"0")
        interrupt(local, connection)
        connection = remote.accept()
        self.await_state(local, b"0")
        connection.send_connack()
        self.await_state(local, b"1")
        self.publish(local, "out/a", b"new")
        connection.expect("PUBLISH", payload=b"new")

    def test_the_backlog_ends_with_the_connection(self):
        self.check_backlog_is_discarded(lambda _, connection: connection.close())

    def test_the_backlog_ends_with_the_process(self):
        def restart(local, _):
            local.kill()
            local.start_again().await_ready()

        self.check_backlog_is_discarded(restart)

    @needs_mosquitto
    def test_a_removed_rule_is_unsubscribed_at_the_remote_broker(self):
        remote = self.make_mosquitto(["log_type all"]).start()
        local = self.start_connected(make_bridge(remote.port, make_rule("a", "in"), make_rule("b", "in"), queue=DISCARDING))
        self.reload_bridges(local, make_bridge(remote.port, make_rule("a", "in"), queue=DISCARDING))
        self.await_log(local, "bridge connected", 2)
        self.assertRegex(remote.log(), rf"UNSUBSCRIBE from {NAME}\n\d+: \tb\n")


if __name__ == "__main__":
    main()
