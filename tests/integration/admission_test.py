"""Who may come in, and how often: rates, bans, flapping clients, a budget for memory. Each limit at its
edge, with the reason code that the client gets, the metric and the line in the log."""

import json
import os
import signal
import tempfile
import time

from harness import OwnBrokerTest, main, needs, run, ternmq_only, wait_for
from limit_case import DURABLE, attempt
from raw_client import PUBACK, RawClient, publish_packet
from support.admin_port import ask
from support.broker_process import free_port
from support.certificates import secure_listener

RATE_EXCEEDED, BANNED, BUSY, QUOTA_EXCEEDED = 0x9F, 0x8A, 0x89, 0x97

# So many connections, one after the other, are faster than the rate even where each takes 0.2 s.
RATE, TRIES = 5, 100


@ternmq_only
class Rates(OwnBrokerTest):
    def test_3_1_1_is_told_that_the_server_is_unavailable(self):
        broker = self.start({"limits.connect_rate": RATE})
        answers = [attempt(broker.port, 4) for _ in range(TRIES)]
        self.assertIn(3, answers)


@ternmq_only
class Bans(OwnBrokerTest):
    def test_clients_and_networks_and_reload(self):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "bans")
            with open(path, "w", encoding="ascii") as file:
                file.write("# nobody likes them\nclient bad\nuser mallory\nnetwork 127.0.0.66/32\n")
            broker = self.start({"limits.ban_file": path})
            self.assertEqual(attempt(broker.port, client_id="bad"), BANNED)
            self.assertEqual(attempt(broker.port, client_id="good"), 0)
            self.assertEqual(attempt(broker.port, source="127.0.0.66"), BANNED)
            for name in ("rejected", "turned_away"):
                self.assertEqual(broker.metric(f"ternmq_clients_{name}_total", reason="banned"), 1)
                self.assertEqual(broker.metric(f"ternmq_connections_{name}_total", reason="banned_network"), 1)
            broker.await_lines("banned")
            # Who is connected stays; a file with a mistake changes nothing.
            connected = RawClient(broker.port, 5, "later")
            self.rewrite(broker, path, "client later\n", "ban list loaded", 2)
            connected.ping()
            self.assertEqual(attempt(broker.port, client_id="bad"), 0)
            self.assertEqual(attempt(broker.port, client_id="later"), BANNED)
            self.rewrite(broker, path, "clients x\n", "failed to reload the ban list", 1)
            self.assertEqual(attempt(broker.port, client_id="later"), BANNED)

    @needs("mosquitto_passwd")
    def test_a_user_is_banned_under_each_client_identifier_once_the_password_is_right(self):
        with tempfile.TemporaryDirectory() as folder:
            passwords, bans = os.path.join(folder, "passwd"), os.path.join(folder, "bans")
            for number, name in enumerate(("mallory", "alice")):
                run(["mosquitto_passwd", *(["-c"] if number == 0 else []), "-b", passwords, name, "secret"])
            os.chmod(passwords, 0o600)
            with open(bans, "w", encoding="ascii") as file:
                file.write("user mallory\n")
            broker = self.start({"limits.ban_file": bans, "auth.password_file": passwords})
            for client_id in ("one", "two"):
                self.assertEqual(attempt(broker.port, client_id=client_id, username="mallory", password="secret"), BANNED)
            self.assertEqual(attempt(broker.port, 4, client_id="old", username="mallory", password="secret"), 5)
            self.assertEqual(attempt(broker.port, client_id="mallory", username="alice", password="secret"), 0)
            # Who does not prove to be mallory does not learn that there is a ban.
            self.assertEqual(attempt(broker.port, client_id="three", username="mallory", password="guess"), 0x86)
            self.assertEqual(broker.metric("ternmq_clients_turned_away_total", reason="banned"), 3)
            line = broker.await_lines("client=one ")[0]
            for word in ("user=mallory", "peer=127.0.0.1:", "reason=banned", "user is banned"):
                self.assertIn(word, line)
            # Anonymous clients that call themselves so are nobody, and users who are connected stay.
            connected = RawClient(broker.port, 5, "stays", username="alice", password="secret")
            self.rewrite(broker, bans, "user alice\n", "ban list loaded", 2)
            connected.ping()
            self.assertEqual(attempt(broker.port, client_id="again", username="alice", password="secret"), BANNED)
            self.assertEqual(attempt(broker.port, client_id="one", username="mallory", password="secret"), 0)

    def rewrite(self, broker, path, text, line, times):
        with open(path, "w", encoding="ascii") as file:
            file.write(text)
        broker.process.send_signal(signal.SIGHUP)
        broker.await_lines(line, times)


RELOADED = """node: {name: test, data_dir: "{data_dir}", memory: %(memory)s}
listeners:
  - {type: mqtt, bind: "127.0.0.1:{port}", connect_rate: %(listener_rate)s}
%(tls)sauth: {allow_anonymous: true%(auth)s}
limits: {%(limits)s}
admin: {http: "127.0.0.1:{admin_port}"}
"""


@ternmq_only
class Reload(OwnBrokerTest):
    """SIGHUP takes limits and the budget over while clients are connected, and names what it cannot."""

    def write(self, broker=None, memory="0", listener_rate=0, tls="", auth="", limits=""):
        text = RELOADED % {"memory": memory, "listener_rate": listener_rate, "tls": tls, "auth": auth, "limits": limits}
        if broker is None:
            return self.start(config_text=text)
        text = text.replace("{port}", str(broker.port)).replace("{admin_port}", str(broker.admin_port))
        with open(broker.config_path, "w", encoding="utf-8") as file:
            file.write(text.replace("{data_dir}", broker.data_dir))
        said = broker.log().count("configuration reloaded")
        broker.process.send_signal(signal.SIGHUP)
        broker.await_lines("configuration reloaded", said + 1)
        return broker

    def test_limits_change_under_connected_clients(self):
        broker = self.write()
        sender, receiver = RawClient(broker.port, 5), RawClient(broker.port, 5)
        receiver.subscribe("reload/#", qos=0)
        self.write(broker, limits="publish_rate: 50, connect_rate_per_address: 5, flapping_connects: 3, flapping_window: 1h")
        for key in ("limits.publish_rate value=50", "limits.connect_rate_per_address value=5",
                    "limits.flapping_connects value=3", "limits.flapping_window value=1h"):
            self.assertIn(f"reloaded key={key}", broker.log())
        sender.ping()  # Its reactor has heard of the limits when it answers.
        begin = time.monotonic()
        for number in range(150):
            sender.publish("reload/topic", str(number))
        for number in range(150):
            self.assertEqual(receiver.expect_publish(deadline_s=30).payload, str(number).encode())
        self.assertGreater(time.monotonic() - begin, 1.8)
        answers = [attempt(broker.port, source="127.0.0.77") for _ in range(TRIES)]
        self.assertIn(RATE_EXCEEDED, answers)
        answers = [attempt(broker.port, client_id="flapper", source=f"127.0.0.{100 + n}") for n in range(5)]
        self.assertEqual(answers, [0, 0, 0, RATE_EXCEEDED, RATE_EXCEEDED])
        # And back.
        self.write(broker)
        self.assertEqual([attempt(broker.port, client_id="flapper") for _ in range(30)], [0] * 30)
        for number in range(2000):
            sender.publish("reload/topic", str(number))
        for number in range(2000):
            self.assertEqual(receiver.expect_publish(deadline_s=30).payload, str(number).encode())
        sender.ping()

    def test_the_memory_budget(self):
        broker = self.write()
        self.assertEqual(attempt(broker.port), 0)
        self.write(broker, memory="1MiB")
        self.assertIn("reloaded key=node.memory value=1MiB", broker.log())
        wait_for(lambda: attempt(broker.port) == BUSY, "new clients to be told that the server is busy")
        self.assertEqual(broker.metric("ternmq_memory_budget_bytes"), 1 << 20)
        self.write(broker, memory="0")
        wait_for(lambda: attempt(broker.port) == 0, "clients to be welcome again")

    def test_an_exhausted_budget_admits_only_clients_that_resume_a_session(self):
        broker = self.write()
        client = RawClient(broker.port, 5, "backlog", **DURABLE)
        client.subscribe("backlog", qos=1)
        client.disconnect()
        watcher = RawClient(broker.port, 5)
        watcher.subscribe("will")
        for _ in range(20):
            watcher.publish_acked("backlog", b"x" * 10_000)
        self.write(broker, memory="1MiB")
        wait_for(lambda: "budget is exhausted" in broker.get("/readyz")[1], "/readyz to name the problem")
        self.assertEqual(broker.get("/readyz")[0], 200, "a load balancer must let the subscriber through")
        self.assertEqual(attempt(broker.port, client_id="backlog"), BUSY, "a clean start")
        self.assertEqual(attempt(broker.port, client_id="new", will={"topic": "will", "payload": b"gone"}, **DURABLE), BUSY)
        client = RawClient(broker.port, 5, "backlog", **DURABLE)
        for _ in range(20):
            client.ack(PUBACK, client.expect_publish().packet_id)
        wait_for(lambda: broker.get("/readyz")[0] == 503, "/readyz to fail when draining cannot help")
        watcher.ping()  # No will precedes the answer.
        self.write(broker)
        wait_for(lambda: json.loads(broker.get("/readyz")[1]) == {"ready": True}, "the node to be ready")
        self.assertFalse(RawClient(broker.port, 5, "new", **DURABLE).connack.session_present)

    def test_another_ban_file_and_none(self):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "bans")
            with open(path, "w", encoding="ascii") as file:
                file.write("client bad\n")
            broker = self.write()
            self.assertEqual(attempt(broker.port, client_id="bad"), 0)
            self.write(broker, limits=f"ban_file: {path}")
            wait_for(lambda: attempt(broker.port, client_id="bad") == BANNED, "the ban")
            self.write(broker)
            wait_for(lambda: attempt(broker.port, client_id="bad") == 0, "the end of the ban")

    def test_what_needs_a_restart_is_named_each_time(self):
        files = secure_listener(type(self))[0]["tls"]
        tls = '  - {type: mqtts, bind: "127.0.0.1:0", tls: {cert: %s, key: %s%s}}\n'
        broker = self.write(tls=tls % (files["cert"], files["key"], ""))
        for times in (1, 2):
            self.write(broker, listener_rate=5, tls=tls % (files["cert"], files["key"], ", min_version: 1.3, ciphersuites: TLS_AES_256_GCM_SHA384"),
                       auth=", acl_file: acl, password_file: passwd, jwt: {skew: 5s}")
            for key, value in (("listeners[0].connect_rate", "5"), ("listeners[1].tls.min_version", "1.3"),
                               ("listeners[1].tls.ciphersuites", "TLS_AES_256_GCM_SHA384"), ("auth.acl_file", "/acl"),
                               ("auth.password_file", "/passwd"), ("auth.jwt.skew", "5s")):
                lines = [line for line in broker.log().splitlines() if f"key={key} " in line and line.endswith(value)]
                self.assertEqual(len(lines), times, key)
                self.assertIn("WARN  changed setting requires a restart", lines[0])
        self.assertEqual([attempt(broker.port) for _ in range(20)], [0] * 20, "nothing of it is in force")

    def test_a_configuration_with_a_mistake_changes_nothing(self):
        broker = self.write(limits="flapping_connects: 2, flapping_window: 1h")
        with open(broker.config_path, "a", encoding="utf-8") as file:
            file.write("limits: {flapping_connects: 1000}\n")  # The key is there already.
        broker.process.send_signal(signal.SIGHUP)
        broker.await_lines("failed to reload the configuration")
        self.assertEqual([attempt(broker.port, client_id="c") for _ in range(3)], [0, 0, RATE_EXCEEDED])


@ternmq_only
class Memory(OwnBrokerTest):
    def test_drained_clients_make_room_for_others_that_resume(self):
        broker = self.start({"node.threads": 1})
        for number in range(17):
            RawClient(broker.port, 5, f"c{number}", **DURABLE).disconnect()
        broker.stop()
        broker.settings["node.memory"] = "1MiB"
        broker.start_again()
        broker.await_lines("memory budget exhausted")
        clients = [RawClient(broker.port, 5, f"c{number}", **DURABLE) for number in range(17)]
        clients[0].expect_closed(BUSY)
        clients[1].ping()

    def test_a_backlog_larger_than_the_budget_fills_and_drains_within_it(self):
        probe = self.start({"node.threads": 2})
        budget = probe.rss_bytes() + (96 << 20)
        probe.stop()
        broker = self.start({"node.memory": budget, "node.threads": 2})
        names, payload, batch = [f"s{number}" for number in range(8)], b"x" * 50_000, 40
        rounds = 2 * budget // (len(names) * batch * len(payload))
        for name in names:
            client = RawClient(broker.port, 5, name, **DURABLE)
            client.subscribe(name, qos=1)
            client.disconnect()
        senders = {name: RawClient(broker.port, 5, deadline_s=60) for name in names}
        for _ in range(rounds):
            for name, sender in senders.items():
                for _ in range(batch):
                    sender.publish(name, payload, qos=1)
            for sender in senders.values():
                for _ in range(batch):
                    sender.expect(PUBACK, reason=0)
        for name in names:
            client = RawClient(broker.port, 5, name, deadline_s=60, **DURABLE)
            for _ in range(rounds * batch):
                client.ack(PUBACK, client.expect_publish(payload).packet_id)
        print(f"budget {budget >> 20} MiB, peak {broker.peak_rss_bytes() >> 20} MiB")
        self.assertLess(broker.peak_rss_bytes(), budget)
        self.assertEqual(broker.metric("ternmq_memory_pressure_total", level="full"), 0)

    def fill_queue(self, broker, total_bytes):
        """Publishes on `backlog` as fast as the broker acknowledges."""
        payload, batch = b"x" * 10_000, 50
        senders = [RawClient(broker.port, 5, deadline_s=60) for _ in range(4)]
        rounds = total_bytes // (len(senders) * batch * len(payload))
        for _ in range(rounds):
            for sender in senders:
                for _ in range(batch):
                    sender.publish("backlog", payload, qos=1)
            for sender in senders:
                for _ in range(batch):
                    sender.expect(PUBACK, reason=0)
        wait_for(lambda: broker.metric("ternmq_queued_messages") == rounds * len(senders) * batch, "all to be queued")

    def test_the_backlog_of_a_bridge_stays_within_the_budget(self):
        probe = self.start({"node.threads": 2})
        budget = probe.rss_bytes() + (96 << 20)
        probe.stop()
        bridge = {"name": "edge", "addresses": [f"mqtt://127.0.0.1:{free_port()}"], "queue": {"bytes": "1GiB"},
                  "topics": [{"filter": "backlog", "direction": "out", "qos": 1}]}
        broker = self.start({"node.memory": budget, "node.threads": 2, "bridges": [bridge]})
        with RawClient(broker.port) as watcher:
            watcher.subscribe("$SYS/broker/connection/edge/state")
            watcher.expect_publish(b"0")
        self.fill_queue(broker, 2 * budget)
        print(f"budget {budget >> 20} MiB, peak {broker.peak_rss_bytes() >> 20} MiB")
        self.assertLess(broker.peak_rss_bytes(), budget)

    def test_one_offline_backlog_takes_little_of_a_large_budget_and_returns_it(self):
        broker = self.start({"node.memory": "4GiB", "node.threads": 2})
        client = RawClient(broker.port, 5, "away", **DURABLE)
        client.subscribe("backlog", qos=1)
        client.disconnect()
        idle = broker.rss_bytes()
        self.fill_queue(broker, 360 << 20)
        print(f"idle {idle >> 20} MiB, peak {broker.peak_rss_bytes() >> 20} MiB")
        self.assertLess(broker.peak_rss_bytes() - idle, 300 << 20)
        wait_for(lambda: broker.rss_bytes() - idle < 96 << 20, "memory to be returned", 30)

    def test_long_filters_with_one_prefix_return_their_memory(self):
        broker = self.start({"node.memory": "128MiB"})
        with RawClient(broker.port, 5, "long", **DURABLE) as client:
            for number in range(400):
                client.subscribe(f"{'x' * 60_000}/{number}", qos=1)
        wait_for(lambda: broker.metric("ternmq_checkpoint_bytes_total") > 16 << 20, "the filters to be in the tables")
        self.assertEqual(ask(broker, "DELETE", "/sessions/long")[0], 200)
        wait_for(lambda: broker.metric("ternmq_table_memory_bytes", part="cache") < 32 << 20, "the cache to shrink", 30)
        wait_for(lambda: attempt(broker.port) == 0, "a new client to be accepted")

    def test_the_limits_of_a_small_machine_keep_it_open_to_new_clients(self):
        """The settings of "Small machines" in sizing.md, with stalled subscribers and too many retained messages."""
        broker = self.start({"node.memory": "96MiB", "node.threads": 2, "mqtt.max_queued_bytes": "8MiB",
                             "mqtt.durable_queue_bytes": "1GiB", "mqtt.max_output_bytes": "4MiB",
                             "mqtt.retain_max_bytes": "16MiB"})
        stalled = [RawClient(broker.port, 5) for _ in range(2)]
        for client in stalled:
            client.subscribe(client.client_id, qos=1)
        sender = RawClient(broker.port, 5, deadline_s=60)
        refusals = 0
        for number in range(800):
            sender.publish_acked(stalled[number % 2].client_id, b"x" * 100_000)
            refusals += sender.publish_acked(f"kept/{number}", b"x" * 100_000, retain=True).reason == QUOTA_EXCEEDED
        self.assertIn(800 - refusals, range(160, 168), "16 MiB of retained messages")
        self.assertEqual(attempt(broker.port), 0)
        print(f"peak {broker.peak_rss_bytes() >> 20} MiB")
        self.assertEqual(broker.metric("ternmq_memory_pressure_total", level="full"), 0)

    def test_at_the_budget_publishers_wait_and_nobody_new_comes_in(self):
        """Retained messages fill the memory: publishers are held back before, new clients are told that the
        server is busy, and when the messages are gone all is as before."""
        probe = self.start()
        idle = probe.rss_bytes()
        probe.stop()
        budget = idle + (64 << 20)
        broker = self.start({"node.memory": budget, "mqtt.retain_max_bytes": "1GiB"})
        sender = RawClient(broker.port, 5, deadline_s=60)
        cleaner = RawClient(broker.port, 5, deadline_s=60)
        sender.socket.settimeout(1)
        sent, unsent = -1, b""

        def is_busy_once_held_back():
            # Freed buffers may make room again, so the publisher goes on.
            nonlocal sent, unsent
            try:
                while True:
                    if not unsent:
                        sent += 1
                        self.assertLess(sent, 1500)
                        unsent = publish_packet(f"full/{sent}", b"x" * 100_000, 0, None, 5, retain=True)
                    unsent = unsent[sender.socket.send(unsent):]
            except TimeoutError:  # Held back: its bytes wait in the socket.
                return attempt(broker.port) == BUSY

        wait_for(is_busy_once_held_back, "new clients to be told that the server is busy", 60)
        self.assertGreater(broker.metric("ternmq_memory_pressure_total", level="high"), 0)
        self.assertGreater(broker.metric("ternmq_connections_turned_away_total", reason="memory"), 0)
        broker.await_lines("memory budget")
        cleaner.ping()
        sender.reset()
        peak = broker.peak_rss_bytes()
        print(f"budget {budget >> 20} MiB, peak {peak >> 20} MiB, {sent} messages of 100 kB sent")
        self.assertLess(peak, budget * 1.25)
        # Deletes are not held back.
        for number in range(sent + 1):
            cleaner.publish(f"full/{number}", b"", retain=True)
        wait_for(lambda: attempt(broker.port) == 0, "clients to be welcome again", 60)


if __name__ == "__main__":
    main()
