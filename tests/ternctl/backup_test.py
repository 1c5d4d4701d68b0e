"""Backup and restore with ternctl: what clients find in the new broker, and which files are refused."""

import base64
import concurrent.futures
import http.client
import http.server
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from harness import OwnBrokerTest, main, wait_for  # noqa: E402
from raw_client import PUBACK, PUBCOMP, PUBREC, PUBREL, RawClient, publish_packet  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.cluster import Cluster, are_leaders_spread  # noqa: E402
from support.seed import RANDOM  # noqa: E402
from ternctl_test import TERNCTL, ternctl  # noqa: E402

DAY = {"session_expiry_interval": 86400}


class Leaderless(http.server.HTTPServer):
    """The admin port of `broker`, but every other request finds the store between two leaders;
    without `broker` each does. With `status` 504 those requests time out instead."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.server.requests += 1
            status, text = self.server.status, b'{"message": "the session store has no leader (election in progress or quorum lost)"}'
            if self.server.broker and self.server.requests % 2 == 0:
                behind = http.client.HTTPConnection("127.0.0.1", self.server.broker.admin_port, timeout=30)
                behind.request(self.command, self.path, body, dict(self.headers))
                answer = behind.getresponse()
                status, text = answer.status, answer.read()
                behind.close()
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(text)

        do_GET = do_POST = answer

    def __init__(self, broker, status=503):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.broker, self.admin_port, self.requests, self.status = broker, self.server_port, 0, status
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        super().__exit__(*error)


class Backup(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = os.path.join(folder.name, "backup")

    def ctl(self, broker, *arguments, code=0, **options):
        got, out, err = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", *arguments, **options)
        self.assertEqual(got, code, err)
        return err if code else out

    def connect(self, broker, name, **options):
        client = RawClient(broker.port, client_id=name, **options)
        self.addCleanup(client.close)
        return client

    def queue(self, broker, name, count, payload=b"x"):
        """A session that is away, with messages 0 to count - 1."""
        client = self.connect(broker, name, props=DAY)
        client.subscribe(f"{name}/+", qos=1)
        client.disconnect()
        with RawClient(broker.port) as publisher:
            for number in range(count):
                publisher.publish_acked(f"{name}/{number}", payload, props={"content_type": "text/x", "user_property": ("k", "v")})

    def received(self, broker, name, count):
        client = self.connect(broker, name, clean=False, props=DAY)
        self.assertTrue(client.connack.session_present)
        topics = []
        for _ in range(count):
            packet = client.expect_publish()
            topics.append(packet.topic)
            client.ack(PUBACK, packet.packet_id)
            self.assertEqual(packet.properties["content_type"], "text/x")
        client.ping()
        return topics

    def test_sessions_that_never_expire_keep_their_queued_qos_0(self):
        settings = {"mqtt.max_session_expiry": "never", "mqtt.queue_qos0": True}
        options = {"v4": {"version": 4, "clean": False}, "v5": {"clean": False, "props": {"session_expiry_interval": 0xFFFFFFFF}}}
        old = self.start(settings)
        for name, own in options.items():
            client = self.connect(old, name, **own)
            self.assertNotIn("session_expiry_interval", client.connack.properties)
            client.subscribe("t", qos=1)
            client.disconnect()
        with RawClient(old.port) as publisher:
            publisher.publish("t", b"a")
            publisher.publish_acked("t", b"b")
        old.kill()
        old.start_again().await_ready()
        self.assertIn("2 sessions with 4 queued messages", self.ctl(old, "backup", self.file))

        new = self.start(settings)
        self.ctl(new, "restore", self.file)
        for broker in (old, new):
            sessions = json.loads(self.ctl(broker, "--output", "json", "sessions", "list"))["sessions"]
            self.assertEqual([(each["session_expiry_s"], each.get("expires_in_s")) for each in sessions], [(0xFFFFFFFF, None)] * 2)
            for name, own in options.items():
                client = self.connect(broker, name, **own)
                client.expect_publish(b"a", qos=0, dup=False)
                client.expect_publish(b"b", qos=1)

    def test_payloads_that_are_stored_once_are_in_every_session(self):
        payloads = [RANDOM.randbytes(size) for size in (40_000, 5, 100_000, 1_200_000)]
        old = self.start({"cluster.shards": 1})
        for name in "ab":
            client = self.connect(old, name, props=DAY)
            client.subscribe("t", qos=1)
            client.disconnect()
        with RawClient(old.port) as publisher:
            for payload in payloads:
                publisher.publish_acked("t", payload)
        old.stop()
        old.start_again().await_ready()
        self.assertEqual(old.metric("ternmq_stored_bodies"), 3)
        self.assertIn("2 sessions with 8 queued messages", self.ctl(old, "backup", self.file))
        new = self.start()
        self.ctl(new, "restore", self.file)
        for broker in (old, new):
            for name in "ab":
                client = self.connect(broker, name, clean=False, props=DAY)
                self.assertTrue([client.expect_publish().payload for _ in payloads] == payloads, "the payloads differ")

    def test_a_shared_payload_is_saved_once_and_restored_once_per_shard(self):
        payloads = [RANDOM.randbytes(size) for size in (600_000, 3000, 20_000)]
        names = [f"device-{number}" for number in range(8)]
        old = self.start()
        for name in names:
            client = self.connect(old, name, props=DAY)
            client.subscribe("t", qos=1)
            client.disconnect()
        with RawClient(old.port) as publisher:
            for payload in payloads:
                publisher.publish_acked("t", payload, retain=len(payload) == 20_000)
        self.ctl(old, "backup", self.file)
        self.assertLess(os.path.getsize(self.file), 1.4 * sum(map(len, payloads)))

        new = self.start({"cluster.shards": 1})
        for _ in range(2):
            self.ctl(new, "restore", "--replace", self.file)
            wait_for(lambda: new.metric("ternmq_stored_bodies") == len(payloads), "one body for each payload")
        new.kill()
        new.start_again().await_ready()
        for name in names:
            client = self.connect(new, name, clean=False, props=DAY)
            for payload in payloads:
                packet = client.expect_publish()
                self.assertTrue(packet.payload == payload, "the payloads differ")
                client.ack(PUBACK, packet.packet_id)
        wait_for(lambda: new.metric("ternmq_stored_bodies") == 0, "the bodies to be deleted")
        exported = [json.loads(line) for line in self.ctl(old, "export", "-").splitlines()]
        self.assertEqual(sum("payload" in line.get("queued", {}) for line in exported), len(names) * len(payloads))

    def test_a_restore_ends_connections_as_a_crash_does(self):
        def will(name, delay_s):
            return {"topic": f"will/{name}", "payload": b"gone", "qos": 1, "props": {"will_delay_interval": delay_s}}

        def observe(broker):
            watcher = self.connect(broker, "watcher", clean=False, props=DAY)
            seen = {}
            for _ in range(8):  # 3 connected, 3 disconnected, 2 wills
                packet = watcher.expect_publish()
                event = json.loads(packet.payload) if packet.topic.startswith("$") else {}
                event.pop("time", None)
                seen.setdefault(packet.topic.rsplit("/", 1)[1], []).append((event, packet.properties))
            watcher.ping()
            late = self.connect(broker, "late")
            late.subscribe("$events/clients/dev-plain")
            retained = json.loads(late.expect_publish(retain=True).payload)["reason"]
            waiting = json.loads(self.ctl(broker, "--output", "json", "sessions", "show", "dev-patient"))
            repeated = self.connect(broker, "slow", clean=False, props=DAY).expect_publish(b"in flight").dup
            return seen, retained, waiting["will_topic"], waiting["will_delay_s"], "expires_in_s" in waiting, repeated

        settings = {"presence.clients": ["dev-*"]}
        old = self.start(settings)
        watcher = self.connect(old, "watcher", props=DAY)
        watcher.subscribe("will/+", "$events/clients/+", qos=1)
        watcher.disconnect()
        self.connect(old, "dev-plain")
        self.connect(old, "dev-ephemeral", will=will("dev-ephemeral", 3600))
        self.connect(old, "dev-patient", props=DAY, will=will("dev-patient", 3600))
        slow = self.connect(old, "slow", props=DAY, will=will("slow", 0))
        slow.subscribe("t", qos=1)
        self.ctl(old, "publish", "t", "-m", "in flight", "-q", "1")
        slow.expect_publish(b"in flight")
        wait_for(lambda: old.metric("ternmq_queued_messages") == 4, "the connected events")
        self.assertIn("3 wills", self.ctl(old, "backup", self.file))
        old.kill()
        crashed = observe(old.start_again().await_ready())
        self.assertEqual(crashed[1:], ("node_lost", "will/dev-patient", 3600, True, True))

        new = self.start(settings)
        self.ctl(new, "restore", self.file)
        self.assertEqual(observe(new), crashed)
        self.assertEqual((new.metric("ternmq_presence_events_total"), new.metric("ternmq_wills_published_total")), (3, 2))

    def join_group(self, broker, name):
        member = self.connect(broker, name, props=DAY)
        member.subscribe("$share/g/job", qos=1)
        return member

    def test_restored_messages_of_a_shared_group_go_to_another_member(self):
        old = self.start()
        self.join_group(old, "first").disconnect()
        self.ctl(old, "publish", "job", "-m", "work", "-q", "1")
        self.ctl(old, "backup", self.file)
        new = self.start()
        self.ctl(new, "restore", self.file)
        second = self.join_group(new, "second")
        self.ctl(new, "sessions", "delete", "first")
        second.expect_publish(b"work")

        session = {"session": {"client_id": "c", "session_expiry_s": 60}}
        for group in ("", "job", "$share/g", "$share/g/#/x"):
            status, answer, _ = ask(new, "POST", "/import/sessions", {"sessions": [{**session, "queued": [{"topic": "job", "group": group}]}]})
            self.assertEqual((status, answer["message"]), (400, "session of c: group: expected $share/NAME/FILTER"))

    def test_replacing_members_of_a_shared_group_duplicates_nothing(self):
        broker = self.start()
        for name in ("m1", "m2", "m3"):
            self.join_group(broker, name).disconnect()
        with RawClient(broker.port) as publisher:
            for number in range(9):
                publisher.publish_acked("job", b"%d" % number)
        self.ctl(broker, "backup", self.file)
        before = self.ctl(broker, "export", "-")
        outsider = self.join_group(broker, "outsider")
        for _ in range(2):
            self.ctl(broker, "restore", "--replace", self.file)
            self.assertEqual(outsider.ping(), [])
        outsider.disconnect()
        self.ctl(broker, "sessions", "delete", "outsider")
        self.assertEqual(self.ctl(broker, "export", "-"), before)
        self.assertEqual(broker.metric("ternmq_messages_dropped_total", reason="session_ended"), 18)

    def take_ends(self, watcher, count):
        """Will payloads and reasons of presence events. Nothing else may follow."""
        ends = []
        for _ in range(count):
            packet = watcher.expect_publish()
            ends.append(json.loads(packet.payload).get("reason", "connected") if packet.topic.startswith("$") else packet.payload.decode())
        self.assertEqual(watcher.ping(), [])
        return ends

    def test_replacing_a_connected_client_ends_its_connection_once(self):
        broker = self.start({"presence.clients": ["dev"]})
        watcher = self.connect(broker, "watcher")
        watcher.subscribe("will", "$events/clients/+")
        self.connect(broker, "dev", props=DAY, will={"topic": "will", "payload": b"gone"}).subscribe("will", "commands/#")
        self.ctl(broker, "backup", self.file)
        for _ in range(2):
            self.ctl(broker, "restore", "--replace", self.file)
        self.connect(broker, "dev")
        self.assertEqual(self.take_ends(watcher, 4), ["connected", "taken_over", "gone", "connected"])

    def test_restored_sessions_and_topics_get_the_end_of_a_replaced_connection(self):
        broker = self.start({"presence.clients": ["dev"]})
        self.connect(broker, "dev", props=DAY, will={"topic": "state/dev", "payload": b"gone", "qos": 1, "retain": True})
        self.ctl(broker, "publish", "state/dev", "-m", "online", "-r", "-q", "1")
        # They expire sooner, so they follow the device in the backup.
        filters = {"exact": "state/dev", "wild": "+/dev/#", "member": "$share/g/state/#", "events": "$events/#"}
        for name, topic_filter in filters.items():
            watcher = self.connect(broker, name, props={"session_expiry_interval": 3000})
            watcher.subscribe(topic_filter, qos=1, options=2 << 4)  # without retained messages
            watcher.disconnect()
        self.ctl(broker, "backup", self.file)
        for reason in ("taken_over", "node_lost"):
            self.ctl(broker, "restore", "--replace", self.file)
            for name in filters:
                watcher = self.connect(broker, name, clean=False, props=DAY)
                self.assertEqual(self.take_ends(watcher, 1), [reason if name == "events" else "gone"], name)
                watcher.disconnect()
            self.assertEqual(self.ctl(broker, "retained", "get", "state/dev", "--raw"), "gone")

    def test_sessions_that_expire_soon_are_restored_last(self):
        broker = self.start()
        for name, expiry_s in (("a", 100), ("b", 3000), ("c", 86400), ("d", 200)):
            self.connect(broker, name, props={"session_expiry_interval": expiry_s}).ping()
        records = map(json.loads, self.ctl(broker, "export", "-").splitlines())
        self.assertEqual([each["session"]["client_id"] for each in records if "session" in each], ["c", "b", "d", "a"])

    def test_a_cluster_saves_and_ends_each_connection_once(self):
        names = [f"dev-{number}" for number in range(12)]
        with Cluster(3, {"presence.clients": ["dev-*"]}) as nodes:
            wait_for(lambda: are_leaders_spread(nodes), "the leaders to settle, since a move can count an event twice", 60)
            clients = [self.connect(nodes[number % 3], name) for number, name in enumerate(names)]
            self.ctl(nodes[0], "backup", self.file)
            watcher = self.connect(nodes[1], "watcher")
            for client in clients:
                client.disconnect()
            wait_for(lambda: sum(node.metric("ternmq_presence_events_total") for node in nodes) == 24, "the disconnects")
            watcher.subscribe("$events/clients/+")
            self.ctl(nodes[2], "restore", "--replace", self.file)
            lost = []
            while len(lost) < len(names):
                event = json.loads(watcher.expect_publish().payload)
                lost += [event["client_id"]] if event.get("reason") == "node_lost" else []
            self.assertCountEqual(lost, names)

    def test_only_a_write_token_makes_a_backup_and_only_its_owner_reads_it(self):
        tokens = {"read": "r" * 32, "write": "w" * 32, "wrong": "x" * 32}
        for name, text in {**tokens, "tokens": f"{tokens['read']} read r\n{tokens['write']} write w\n", "part": ""}.items():
            with open(f"{self.file}.{name}", "w", encoding="ascii") as file:
                file.write(text)
        os.chmod(self.file + ".part", 0o666)
        broker = self.start({"admin.token_file": self.file + ".tokens"})
        self.addCleanup(os.umask, os.umask(0))
        self.ctl(broker, "--token-file", self.file + ".write", "backup", self.file)
        self.assertEqual(os.stat(self.file).st_mode & 0o777, 0o600)
        os.remove(self.file)
        for name, why in (("read", "write role"), ("wrong", "not in admin.token_file")):
            self.assertIn(why, self.ctl(broker, "--token-file", f"{self.file}.{name}", "backup", self.file, code=1))
            self.assertFalse(os.path.exists(self.file) or os.path.exists(self.file + ".part"))

    def test_a_link_or_a_named_pipe_is_written_and_not_replaced(self):
        broker = self.start()
        self.queue(broker, "short", 3)
        link, pipe = self.file + ".link", self.file + ".pipe"
        os.symlink(os.path.basename(self.file), link)
        self.ctl(broker, "backup", link)
        self.assertTrue(os.path.islink(link))
        os.mkfifo(pipe)
        with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader, open(self.file, "rb") as file:
            self.ctl(broker, "backup", pipe)
            self.assertEqual(reader.read().count(b"\n"), file.read().count(b"\n"))
        self.assertFalse(os.path.isfile(pipe))
        self.assertIn("Is a directory", self.ctl(broker, "backup", os.path.dirname(self.file) + "/", code=1))
        self.assertIn("missing/x: No such file", self.ctl(broker, "backup", self.file + ".missing/x", code=1))

    def test_a_running_backup_owns_its_name_and_leaves_nothing_when_it_is_stopped(self):
        broker = self.start()
        with socket.create_server(("127.0.0.1", 0)) as silent:
            silent.settimeout(30)
            first = subprocess.Popen([TERNCTL, "--endpoint", f"127.0.0.1:{silent.getsockname()[1]}", "backup", self.file])
            self.addCleanup(first.kill)
            with silent.accept()[0]:
                self.assertIn("another backup is writing", self.ctl(broker, "backup", self.file, code=1))
                self.assertTrue(os.path.exists(self.file + ".part"))
                first.terminate()
                self.assertEqual(first.wait(30), -signal.SIGTERM)
        self.assertFalse(os.path.exists(self.file) or os.path.exists(self.file + ".part"))

    def test_everything_durable_is_there_again_in_a_broker_of_another_size(self):
        old = self.start({"cluster.shards": 16, "storage.queue_memory": 0, "storage.checkpoint_interval": "1s"})
        self.queue(old, "short", 3)
        self.queue(old, "long", 600, b"y" * 4000)
        with RawClient(old.port) as publisher:
            for number in range(300):
                publisher.publish_acked(f"kept/{number}", b"%d" % number, retain=True)
        # So it has to be read from the tables, beside what is still in memory.
        wait_for(lambda: old.metric("ternmq_queue_memory_bytes") == 0, "queued messages to leave the memory", 60)
        self.assertEqual(self.ctl(old, "backup", self.file), "saved 2 sessions with 603 queued messages, 300 retained messages, 0 wills\n")
        self.assertFalse(os.path.exists(self.file + ".part"))

        new = self.start({"cluster.shards": 3})
        self.assertEqual(self.ctl(new, "restore", self.file), "restored 2 sessions with 603 queued messages, 300 retained messages, 0 wills\n")
        self.assertEqual(self.received(new, "short", 3), [f"short/{number}" for number in range(3)])
        self.assertEqual(self.received(new, "long", 600), [f"long/{number}" for number in range(600)])
        self.assertEqual(self.ctl(new, "retained", "get", "kept/299", "--raw"), "299")
        self.assertEqual(len(json.loads(self.ctl(new, "--output", "json", "retained", "list"))["topics"]), 300)
        # Its subscriptions work on.
        with RawClient(new.port) as publisher:
            publisher.publish_acked("short/new", b"z", props={"content_type": "text/x"})
        self.assertEqual(self.received(new, "short", 1), ["short/new"])

        self.assertIn("--replace", self.ctl(new, "restore", self.file, code=1))
        self.ctl(new, "restore", "--replace", self.file)
        self.assertEqual(self.received(new, "short", 3), [f"short/{number}" for number in range(3)])

    def test_between_a_node_alone_and_a_cluster(self):
        alone = self.start()
        self.queue(alone, "s", 20)
        self.ctl(alone, "publish", "kept", "-m", "one", "-r", "-q", "1")
        self.ctl(alone, "backup", self.file)
        with Cluster(3) as nodes:
            # Whoever is asked finds the node that has to do it.
            for node in nodes:
                self.ctl(node, "restore", "--replace", self.file)
                self.assertEqual(self.ctl(node, "backup", self.file), "saved 1 session with 20 queued messages, 1 retained message, 0 wills\n")
            self.assertEqual(self.received(nodes[1], "s", 20), [f"s/{number}" for number in range(20)])
            self.assertEqual(self.ctl(nodes[2], "retained", "get", "kept", "--raw"), "one")

    def test_backup_and_restore_outlast_a_change_of_the_leader(self):
        old, new = self.start(), self.start()
        self.queue(old, "s", 2)
        self.ctl(old, "publish", "kept", "-m", "one", "-r", "-q", "1")
        with Leaderless(old) as port:
            self.assertEqual(self.ctl(port, "backup", self.file), "saved 1 session with 2 queued messages, 1 retained message, 0 wills\n")
        with Leaderless(new) as port:
            self.ctl(port, "restore", self.file)
        self.assertEqual(self.received(new, "s", 2), ["s/0", "s/1"])
        self.assertEqual(self.ctl(new, "retained", "get", "kept", "--raw"), "one")

    def test_a_backup_repeats_a_read_that_timed_out(self):
        broker = self.start()
        self.queue(broker, "s", 2)
        with Leaderless(broker, status=504) as port:
            self.assertIn("saved 1 session with 2 queued messages", self.ctl(port, "backup", self.file))

    def test_a_backup_gives_up_when_no_leader_comes(self):
        with Leaderless(None) as port:
            self.assertIn("the session store has no leader", self.ctl(port, "backup", self.file, code=1))
        self.assertGreater(port.requests, 1)
        self.assertEqual(os.listdir(os.path.dirname(self.file)), [])

    def test_exchanges_of_qos_2_go_on_where_they_were(self):
        old = self.start()
        subscriber = self.connect(old, "subscriber", props=DAY)
        subscriber.subscribe("t", qos=2)
        publisher = self.connect(old, "publisher", props=DAY)

        def publish(client, payload):
            packet_id = client.publish("t", payload, qos=2)
            client.expect(PUBREC, packet_id=packet_id)
            client.ack(PUBREL, packet_id)
            client.expect(PUBCOMP, packet_id=packet_id)

        def take(client, payload, **fields):
            packet = client.expect_publish(payload, **fields)
            client.ack(PUBREC, packet.packet_id)
            client.expect(PUBREL, packet_id=packet.packet_id)
            client.ack(PUBCOMP, packet.packet_id)

        for payload in (b"1", b"2"):
            publish(publisher, payload)
            take(subscriber, payload)
        # One is received and not released, one is sent and not received, one waits for its publisher's PUBREL.
        publish(publisher, b"3")
        owed = subscriber.expect_publish(b"3").packet_id
        subscriber.ack(PUBREC, owed)
        subscriber.expect(PUBREL, packet_id=owed)
        open_id = publisher.publish("t", b"4", qos=2)
        publisher.expect(PUBREC, packet_id=open_id)
        sent = subscriber.expect_publish(b"4").packet_id
        subscriber.close()
        publisher.close()
        wait_for(lambda: old.metric("ternmq_connections") == 0, "both to be gone")
        self.ctl(old, "backup", self.file)

        new = self.start()
        self.ctl(new, "restore", self.file)
        self.ctl(new, "restore", "--replace", self.file)
        subscriber = self.connect(new, "subscriber", clean=False, props=DAY)
        subscriber.expect(PUBREL, packet_id=owed)
        subscriber.ack(PUBCOMP, owed)
        take(subscriber, b"4", packet_id=sent, dup=True)
        publisher = self.connect(new, "publisher", clean=False, props=DAY)
        publisher.send(publish_packet("t", b"4", qos=2, packet_id=open_id, dup=True))
        publisher.expect(PUBREC, packet_id=open_id)
        publisher.ack(PUBREL, open_id)
        publisher.expect(PUBCOMP, packet_id=open_id, reason=0)
        publish(publisher, b"5")
        take(subscriber, b"5", dup=False)

    def test_wills_are_published_when_it_is_time(self):
        def will(topic, **props):
            return {"topic": topic, "payload": b"gone", "qos": 1, "props": props}

        old = self.start()
        watcher = self.connect(old, "watcher", props=DAY)
        watcher.subscribe("will/+", qos=1)
        watcher.disconnect()
        self.connect(old, "ephemeral", will=will("will/ephemeral"))
        self.connect(old, "durable", props=DAY, will=will("will/durable"))
        self.connect(old, "patient", props=DAY, will=will("will/patient", will_delay_interval=3600)).close()
        wait_for(lambda: old.metric("ternmq_connections") == 2, "one to be cut off")
        self.assertIn(" 3 wills", self.ctl(old, "backup", self.file))

        new = self.start()
        for _ in range(2):
            self.ctl(new, "restore", "--replace", self.file)
            watcher = self.connect(new, "watcher", clean=False, props=DAY)
            topics = set()
            for _ in range(2):
                message = watcher.expect_publish(b"gone")
                watcher.ack(PUBACK, message.packet_id)
                topics.add(message.topic)
            self.assertEqual(topics, {"will/ephemeral", "will/durable"})
            watcher.ping()
            watcher.disconnect()
            waits = json.loads(self.ctl(new, "--output", "json", "sessions", "show", "patient"))
            self.assertEqual(waits["will_topic"], "will/patient")

    def test_messages_of_any_size(self):
        large = {"mqtt.max_packet_size": "8MiB"}
        payload = RANDOM.randbytes(5 << 20)
        old = self.start(large)
        self.queue(old, "s", 2, payload)
        with RawClient(old.port) as publisher:
            publisher.publish_acked("kept", payload, retain=True)
        self.ctl(old, "backup", self.file)
        with Cluster(3, large) as nodes:
            for node in nodes:
                self.ctl(node, "restore", "--replace", self.file)
                self.assertIn("with 2 queued messages, 1 retained", self.ctl(node, "backup", self.file))
            self.assertEqual(self.received(nodes[0], "s", 2), ["s/0", "s/1"])
        small = self.start({"mqtt.max_packet_size": "1MiB"})
        problems = self.ctl(small, "restore", self.file, code=1)
        self.assertEqual(problems.count("skipped a message that is too large for the node"), 3, problems)
        self.assertEqual(self.received(small, "s", 0), [])

    def test_many_sessions_at_once(self):
        """A request has hundreds of them; what is wrong with one is no harm to the others."""
        settings = {"mqtt.max_queued_messages": 3, "mqtt.max_packet_size": "1KiB", "cluster.store_leaders": 3, "mqtt.max_subscriptions": 2}
        messages = dict.fromkeys(range(1200), 1) | {200: 5, 1199: 7}  # 2 and 4 too many
        lines = []
        for number, count in messages.items():
            filters = [f"t/{number}"] + (["a", "b"] if number == 900 else [])
            lines.append({"session": {"client_id": f"c{number}", "session_expiry_s": 86400,
                                      "subscriptions": [{"filter": one, "qos": 1} for one in filters]}})
            payload = base64.b64encode(b"x" * (2000 if number == 700 else 10)).decode()
            lines += [{"queued": {"topic": f"t/{number}", "payload": payload, "qos": 1}}] * count
        with Cluster(3, settings) as nodes:
            problems = self.ctl(nodes[1], "import", "-", code=1, stdin="".join(json.dumps(line) + "\n" for line in lines))
            self.assertEqual(problems.splitlines(), [
                "ternctl: 2 messages did not fit into the queue of c200",
                "ternctl: skipped a message that is too large for the node, on topic t/700",
                "ternctl: session of c900: the client connected during the import, or the session exceeds mqtt.max_subscriptions",
                "ternctl: 4 messages did not fit into the queue of c1199"])
            queued = {}
            for line in self.ctl(nodes[2], "export", "-").splitlines():
                (kind, content), = json.loads(line).items()
                if kind == "session":
                    self.assertEqual(len(content["subscriptions"]), 2 if content["client_id"] == "c900" else 1)
                    queued[int(content["client_id"][1:])] = 0
                else:
                    queued[int(content["topic"][2:])] += 1
            self.assertEqual(queued, {number: min(count, 3) for number, count in messages.items()} | {700: 0})

    def test_a_request_has_500_sessions_at_most(self):
        broker = self.start()
        sessions = [{"session": {"client_id": f"c{number}", "session_expiry_s": 60}} for number in range(501)]
        status, answer, _ = ask(broker, "POST", "/import/sessions", {"sessions": sessions})
        self.assertEqual((status, answer["message"]), (400, "sessions: expected at most 500"))
        self.assertEqual(broker.metric("ternmq_sessions"), 0)
        status, answer, _ = ask(broker, "POST", "/import/sessions", {"sessions": sessions[1:]})
        self.assertEqual((status, len(answer["sessions"])), (200, 500))

    def test_a_backup_of_an_earlier_version(self):
        broker = self.start()
        # As ternctl wrote it when wills and open exchanges were not saved yet.
        saved = self.ctl(broker, "restore", os.path.join(HERE, "version_1.jsonl"))
        self.assertEqual(saved, "restored 1 session with 3 queued messages, 1 retained message, 0 wills\n")
        self.assertEqual(self.ctl(broker, "retained", "get", "plant/name", "--raw"), "Süd")
        self.assertEqual(self.received(broker, "press", 3), [f"plant/{number}/state" for number in range(3)])
        # Its subscriptions work on.
        with RawClient(broker.port) as publisher:
            publisher.publish_acked("plant/9/state", b"new", props={"content_type": "text/x"})
        self.assertEqual(self.received(broker, "press", 1), ["plant/9/state"])

    def test_files_that_are_not_good_change_nothing(self):
        broker = self.start()
        self.queue(broker, "s", 2)
        self.ctl(broker, "backup", self.file)
        self.ctl(broker, "sessions", "delete", "s")
        with open(self.file, encoding="utf-8") as file:
            lines = file.readlines()
        for changed, reason in (
                (lines[:-1], "the backup is truncated"),
                ([lines[0].replace('"ternmq_backup":4', '"ternmq_backup":7'), *lines[1:]],
                 f"the backup was written by a newer ternctl ({json.loads(lines[0])['program']}); use that version"),
                ([line.replace("s/1", "s/2") for line in lines], "the backup is corrupted"),
                (lines[:2] + lines[3:], "the backup is corrupted"),
                *(([*lines[:3], '{"queued":{"payload_at":%s}}\n' % at, *lines[3:]], "line 4: the backup is corrupted")
                  for at in (0, 7, len(lines[0]), 2 ** 64 - 1, -1, '"x"')),
                (["{}\n"], "not a TernMQ backup file"),
                (["\x00\x01\n"], "not a JSON object"),
                ([], "is truncated")):
            with open(self.file, "w", encoding="utf-8") as file:
                file.writelines(changed)
            self.assertIn(reason, self.ctl(broker, "restore", self.file, code=1))
        self.assertEqual(json.loads(self.ctl(broker, "--output", "json", "sessions", "list")), {"sessions": []})
        with open(self.file, "w", encoding="utf-8") as file:
            file.writelines(lines)
        self.ctl(broker, "restore", self.file)
        self.assertEqual(self.received(broker, "s", 2), ["s/0", "s/1"])

    def fill(self, broker, count, expiry_s=lambda number: 86400):
        """Returns the lines of `count` sessions with up to three messages; every 97th queue is larger than a page."""
        lines = []
        for number in range(count):
            lines.append({"session": {"client_id": f"d{number}", "session_expiry_s": expiry_s(number),
                                      "subscriptions": [{"filter": f"cmd/d{number}", "qos": 1}]}})
            payloads = [RANDOM.randbytes(30_000) for _ in range(20)] if number % 97 == 0 else [b"x" * 300] * (number % 4)
            lines += [{"queued": {"topic": f"cmd/d{number}/{n}", "qos": 1, "payload": base64.b64encode(payload).decode()}}
                      for n, payload in enumerate(payloads)]
        self.ctl(broker, "import", "-", stdin="".join(json.dumps(line) + "\n" for line in lines))
        return self.group(lines)

    def group(self, lines):
        """The topics and payloads by client identifier, in the order of the lines."""
        queues = {}
        for line in lines:
            if "session" in line:
                self.assertNotIn(line["session"]["client_id"], queues)
                queue = queues[line["session"]["client_id"]] = []
            else:
                queue.append((line["queued"]["topic"], line["queued"]["payload"]))
        return queues

    def export(self, broker, **options):
        return self.group(map(json.loads, self.ctl(broker, "export", "-", **options).splitlines()))

    def test_sessions_are_read_in_bulk(self):
        broker = self.start({"cluster.shards": 5})
        saved = self.fill(broker, 2000, lambda number: (86400, 3000, 600)[number % 3])
        broker.stop()
        broker.start_again().await_ready()  # The queues are on disk now.
        exported = self.export(broker)
        self.assertEqual(exported, saved)
        kinds = [int(name[1:]) % 3 for name in exported]
        self.assertEqual(kinds, sorted(kinds))
        self.assertEqual(self.export(broker, env={"TMPDIR": self.file}), saved, "without a temporary file")
        with Leaderless(broker) as proxy:
            self.assertEqual(self.export(proxy), saved)
            self.assertLess(proxy.requests, 300)
        self.assertEqual([ask(broker, "GET", f"/export/shards/{rest}")[0] for rest in ("4", "5", "x", "0?cursor=zz")], [200, 400, 400, 400])

    def test_a_cluster_that_may_have_older_nodes(self):
        cluster = self.enterContext(Cluster(3, {"cluster.formats": 12}))
        wait_for(lambda: are_leaders_spread(cluster.nodes), "settled leaders", 60, 0.1)
        saved = self.fill(cluster.nodes[0], 30)
        self.assertEqual(ask(cluster.nodes[1], "GET", "/export/shards/0")[0], 404)
        self.assertEqual(self.export(cluster.nodes[1]), saved)

    def test_a_deposed_leader_exports_nothing(self):
        def find_leader(among):
            return wait_for(lambda: next((node for node in among if node.metric("ternmq_store_leader")), None), "a leader", 60, 0.05)

        def is_refused(path):
            """The call waits in a paused leader's socket. It may still run before that learns of its successor."""
            # Each attempt has a new cluster, because a resumed leader reports that it leads until its links are back.
            with Cluster(3, {"cluster.shards": 1}) as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
                nodes = cluster.nodes
                self.fill(nodes[0], 1)
                wait_for(lambda: all(ask(node, "GET", path)[0] == 200 for node in nodes), "an export on every node", 60, 0.1)
                leader = find_leader(nodes)
                others = [node for node in nodes if node is not leader]
                leader.pause()
                call = pool.submit(ask, others[0], "GET", path)
                # A call that is refused within its first second is repeated on the successor, which would hide the refusal.
                time.sleep(1.1)
                find_leader(others)
                leader.process.send_signal(signal.SIGCONT)
                status, answer, _ = call.result()
            return status == 503 and "has no leader" in answer["message"]

        for path in ("/export/shards/0", "/export/sessions/d0"):
            self.assertTrue(any(is_refused(path) for _ in range(20)), path)

    def test_compressed_files_and_pipes(self):
        old = self.start()
        saved = self.fill(old, 20)
        for ending, program in ((".zst", "zstd"), (".gz", "gzip")):
            file = self.file + ending
            self.ctl(old, "backup", file)
            plain = subprocess.run([program, "-dc", file], capture_output=True, text=True, check=True).stdout
            self.assertIn("payload_at", plain)
            new = self.start()
            self.assertIn("No such file or directory; set TMPDIR", self.ctl(new, "restore", file, code=1, env={"TMPDIR": self.file}))
            self.ctl(new, "restore", file)
            self.assertEqual(self.export(new), saved)

            # Several frames from the real program, whole and damaged.
            text = self.ctl(old, "export", "-").encode()
            packed = b"".join(subprocess.run([program, "-c"], input=part, capture_output=True, check=True).stdout
                              for part in (text[:1000], text[1000:]))
            flipped = packed[:-6] + bytes([packed[-6] ^ 1]) + packed[-5:]
            for data, problem in ((packed[:-2], "truncated"), (flipped, ""), (packed + b"garbage", "invalid"), (packed, None)):
                with open(self.file + "-lines", "wb") as lines:
                    lines.write(data)
                self.assertIn(problem or "", self.ctl(new, "import", self.file + "-lines", code=int(problem is not None)))
            self.assertEqual(self.export(new), saved)
        piped = self.ctl(old, "backup", "-")
        new = self.start()
        self.assertIn("the backup is truncated", self.ctl(new, "restore", "-", code=1, stdin=piped[:piped.rindex("{\"end")]))
        self.ctl(new, "restore", "-", stdin=piped)
        self.assertEqual(self.export(new), saved)
        self.assertEqual(sorted(os.listdir(os.path.dirname(self.file))), ["backup-lines", "backup.gz", "backup.zst"])

    def test_a_restore_in_a_read_only_container(self):
        script = 'mount -t tmpfs -o ro none /var/tmp && unset TMPDIR && exec "$@"'
        container = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"]
        if subprocess.run([*container, "true"], capture_output=True, check=False).returncode:
            self.skipTest("cannot create a mount namespace")
        old, new, volume = self.start(), self.start(), os.path.dirname(self.file)
        saved = self.fill(old, 3)
        subprocess.run([*container, os.path.abspath(TERNCTL), "--endpoint", f"127.0.0.1:{new.admin_port}", "restore", "-"],
                       input=self.ctl(old, "backup", "-"), text=True, cwd=volume, timeout=120, check=True)
        self.assertEqual(self.export(new), saved)
        self.assertEqual(os.listdir(volume), [])

    def test_lines_for_other_programs(self):
        broker = self.start()
        self.queue(broker, "s", 1)
        self.ctl(broker, "publish", "kept", "-m", "one", "-r", "-q", "1")
        lines = [json.loads(line) for line in self.ctl(broker, "export", "-").splitlines()]
        self.assertEqual([next(iter(line)) for line in lines], ["retained", "session", "queued"])
        lines[0]["retained"]["topic"] = "other"
        self.ctl(broker, "import", "-", stdin=json.dumps(lines[0]) + "\n")
        self.assertEqual(self.ctl(broker, "retained", "get", "other", "--raw"), "one")
        self.assertIn("unexpected queued record", self.ctl(broker, "import", "-", code=1, stdin='{"queued":{}}\n'))


if __name__ == "__main__":
    main()
