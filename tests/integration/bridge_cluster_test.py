"""One node of three runs a bridge, and another takes over when it fails or leaves (G1, G2, G5, G8)."""

import json
import signal
import time

from bridge_case import DEADLINE_S, NAME, STATE_TOPIC, BridgeCase, make_bridge, make_payloads
from harness import main, wait_for
from support.bridge_log import CONNECTED, RUNS, BridgeLog
from support.cluster import cluster_settings
from support.mosquitto import needs_mosquitto


@needs_mosquitto
class TakeoverTest(BridgeCase):
    def setUp(self):
        super().setUp()
        self.remote = self.make_mosquitto().start()
        self.nodes = [self.start_ternmq(make_bridge(self.remote.port), settings=own, ready=False) for own in cluster_settings(3)]
        self.logs = {node: BridgeLog(node) for node in self.nodes}
        for node in self.nodes:
            node.await_ready()
        self.runner = self.await_runner(self.nodes)
        self.others = [node for node in self.nodes if node is not self.runner]
        self.await_state(self.others[0], b"1")
        self.witness = self.connect(self.remote, "out/held")
        self.connect(self.others[0], "in/held", client_id="device", durable=True).disconnect()

    def tearDown(self):
        """No clean stop: the last nodes would wait for a quorum."""
        self.assertEqual([node.process.poll() for node in self.others], [None] * len(self.others))

    def await_runner(self, nodes):
        return wait_for(lambda: next((node for node in nodes if self.logs[node].find(CONNECTED)), None),
                        "a node to connect the bridge", DEADLINE_S)

    def check_takeover(self, name, fault):
        """The fault hits with messages in flight to the remote, which then publishes while no node runs the bridge."""
        self.remote.process.send_signal(signal.SIGSTOP)
        self.publish(self.others[0], "out/held", *make_payloads(50), qos=2)
        begin = time.monotonic()
        fault()
        self.remote.process.send_signal(signal.SIGCONT)
        self.publish(self.remote, "in/held", *make_payloads(50), qos=2)
        successor = self.await_runner(self.others)
        print(f"takeover after {name}: {time.monotonic() - begin:.2f} s", flush=True)

        successor.await_ready()
        self.publish(successor, "out/held", b"end", qos=2)
        self.publish(self.remote, "in/held", b"end", qos=2)
        for client in (self.witness, self.connect(successor, client_id="device", durable=True)):
            self.assertEqual([message.payload for message in client.read_until(b"end")], make_payloads(50))
        for broker in (successor, self.remote):
            self.await_state(broker, b"1")
        return successor

    def count_connections(self):
        return self.remote.log().count(f" as {NAME} ")

    def test_exactly_one_node_runs_it_and_another_after_kill(self):
        for node in self.nodes:
            self.assert_carries_both_ways(node, self.remote)
        self.assertEqual([node for node in self.nodes if self.logs[node].find(RUNS)], [self.runner])
        self.assertEqual(self.count_connections(), 1)
        self.check_takeover("kill -9", self.runner.kill)

    def test_a_paused_runner_is_replaced_and_does_not_come_back(self):
        successor = self.check_takeover("SIGSTOP", self.runner.pause)
        connections = self.count_connections()
        self.runner.process.send_signal(signal.SIGCONT)
        wait_for(lambda: self.serves(self.runner), "the resumed node to serve again", DEADLINE_S)
        self.assert_carries_both_ways(successor, self.remote)
        self.assertEqual(self.count_connections(), connections)
        for broker in (successor, self.remote):
            self.assertEqual(self.connect(broker, STATE_TOPIC).read().payload, b"1")

    def test_a_runner_without_a_lease_does_not_report_the_bridge_as_connected(self):
        def is_connected():
            return self.runner.metric("ternmq_bridge_connected", bridge=NAME) == 1

        wait_for(is_connected, "the metric to show the connection", DEADLINE_S)
        for node in self.others:
            node.pause()
        wait_for(lambda: self.runner.get("/readyz")[0] != 200, "the lease to expire", DEADLINE_S)
        self.assertFalse(is_connected())
        for node in self.others:
            node.process.send_signal(signal.SIGCONT)
        self.runner.await_ready()
        self.assert_carries_both_ways(self.runner, self.remote)

    def test_a_standby_node_without_a_lease_reports_the_bridge_as_blocked(self):
        def find_blocked():
            status, text = self.others[0].get("/api/v1/bridges", timeout_s=DEADLINE_S)
            return status == 200 and next((one for one in json.loads(text)["bridges"] if one["state"] == "blocked"), None)

        self.runner.kill()
        self.others.pop().kill()
        self.assertIn("serving lease", wait_for(find_blocked, "the bridge to be blocked", DEADLINE_S)["last_error"])

    def test_a_drained_runner_hands_over(self):
        path = f"/api/v1/cluster/members/{self.runner.settings['node.name']}/drain"
        self.check_takeover("drain", lambda: self.assertEqual(self.others[0].post(path)[0], 200))
        self.assertTrue(self.runner.alive())

    def test_a_stopped_runner_hands_over(self):
        self.check_takeover("SIGTERM", self.runner.process.terminate)
        self.assertEqual(self.runner.wait_exit(DEADLINE_S), 0)

    def serves(self, node):
        try:
            self.publish(node, "probe", b"", retain=True)
            return True
        except (AssertionError, OSError):
            return False


if __name__ == "__main__":
    main()
