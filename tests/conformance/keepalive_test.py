#!/usr/bin/python3
"""Keep alive, PINGREQ and PINGRESP (3.1.2.10, 3.12)."""

import time

import wire
import harness
from harness import shows, mosquitto_deviates


class KeepAlive(harness.Case):
    @shows(v3="3.12.4-1", v5="3.12.4-1")
    def each_pingreq_is_answered(self, v):
        client = self.connect(v)
        client.send(wire.pingreq() * 50)
        for _ in range(50):
            client.expect("PINGRESP")
        client.ping()

    @shows(v3="3.1.2-24", v5="3.1.2-22 3.2.2-22")
    def a_silent_client_is_let_go_after_one_and_a_half_times(self, v):
        begin = time.monotonic()  # before the server's last packet from the client
        client = self.connect(v, keep_alive=2)
        client.expect_error(0x8D, timeout=8)
        self.assertGreater(time.monotonic() - begin, 2.8)
        self.assertLess(time.monotonic() - begin, 6.5 * harness.SLOWNESS)

    @shows(v3="3.1.2-24", v5="3.1.2-22")
    def every_packet_keeps_it_alive(self, v):
        client = self.connect(v, keep_alive=1)
        for step in (client.ping, lambda: client.publish(self.topic(), "x"), lambda: client.subscribe(self.topic("s")),
                     lambda: client.publish(self.topic(), "x", 1), client.ping):
            time.sleep(0.5)
            step()
        client.ping()

    @shows(v3="3.1.2-24", v5="3.1.2-22")
    @mosquitto_deviates("looks only every five seconds")
    def what_the_server_sends_does_not_count(self, v):
        client, publisher = self.connect(v, keep_alive=1), self.connect(v)
        client.subscribe(self.topic())
        begin = time.monotonic()
        try:
            while time.monotonic() - begin < 5:
                publisher.publish(self.topic(), "x")
                time.sleep(0.1)
                client.message()
        except AssertionError:
            pass
        self.assertLess(time.monotonic() - begin, 4.5)

    @shows(v3="3.1.2-24", v5="3.1.2-22")
    def silence_in_the_middle_of_a_packet_counts(self, v):
        client = self.connect(v, keep_alive=1)
        client.send(wire.publish(v, self.topic(), b"x" * 120)[:-1])
        client.expect_error(0x8D, timeout=8)

    @shows(v3="", v5="")
    def zero_turns_it_off(self, v):
        client = self.connect(v, keep_alive=0)
        time.sleep(2.5)
        client.ping()

    @shows(v5="3.2.2-22")
    @mosquitto_deviates("the broker is configured in our terms")
    def server_keep_alive_replaces_the_clients(self, v):
        broker = self.own_broker(mqtt__max_keepalive="1s")
        client = self.connect(v, broker=broker, keep_alive=600)
        self.assertEqual(client.connack.prop("server_keep_alive"), 1)
        client.expect_error(0x8D, timeout=5)
        short = self.connect(v, broker=broker, keep_alive=1)
        self.assertIsNone(short.connack.prop("server_keep_alive"))


if __name__ == "__main__":
    harness.main()
