"""Limits of one connection and of a listener: times, keep alive, how many there are."""

import time

from harness import main, ternmq_only, wait_for
from limit_case import DISCONNECTED, LimitTest
from raw_client import Closed, connect_packet, unique


@ternmq_only
class Times(LimitTest):
    def test_max_keepalive_is_told_and_kept(self):
        self.start({"mqtt.max_keepalive": "2s"})
        for asked, told in ((1, None), (2, None), (3, 2), (0, 2)):
            client = self.client(keepalive=asked)
            self.assertEqual(client.connack.properties.get("server_keep_alive"), told, f"keep alive {asked}")
            client.disconnect()
        wait_for(lambda: self.broker.metric("ternmq_connections") == 0, "these connections to be gone")
        with self.counts(DISCONNECTED, 1):
            begin = time.monotonic()
            client = self.client(keepalive=0)  # told 2, so 3 s without a packet end it
            client.expect_closed(0x8D, deadline_s=8)
            self.assertGreater(time.monotonic() - begin, 2.5)

    def test_no_session_outlives_its_connection_when_the_longest_expiry_is_0(self):
        self.start({"mqtt.max_session_expiry": 0})
        for version in (4, 5):
            options = {"clean": False, "client_id": unique()}
            if version == 5:
                options["props"] = {"session_expiry_interval": 60}
            client = self.client(version, **options)
            if version == 5:
                self.assertEqual(client.connack.properties["session_expiry_interval"], 0)
            client.disconnect()
            self.assertFalse(self.client(version, **options).connack.session_present)

    def test_keep_alive_is_held_by_any_packet(self):
        self.start()
        client = self.client(keepalive=1)
        for _ in range(8):
            time.sleep(0.4)  # the time is the subject
            client.publish("l/alive", b"x")
        self.assertEqual(client.ping(), [])

    def test_single_bytes_prolong_the_connect_timeout_only_tenfold(self):
        self.start({"mqtt.connect_timeout": "200ms"})
        client = self.client(connect=False)
        begin = time.monotonic()
        with self.assertRaises((OSError, Closed)):
            for byte in connect_packet("x" * 200, 5):
                client.send(bytes([byte]))
                time.sleep(0.05)
            client.receive()
        self.assertLess(time.monotonic() - begin, 4.5)


@ternmq_only
class Connections(LimitTest):
    def test_connections_are_counted_and_named(self):
        self.start()
        client = self.client()
        wait_for(lambda: self.broker.metric("ternmq_connections") == 1, "one connection")
        client.disconnect()
        wait_for(lambda: self.broker.metric("ternmq_connections") == 0, "no connection")
        self.assertEqual(self.broker.metric("ternmq_connections_total"), 1)
        self.assertTrue(all("listener" in labels for name, labels, _ in self.broker.metrics()
                            if name == "ternmq_connections_total"))


if __name__ == "__main__":
    main()
