"""The everyday uses of MQTT, with the programs that people really type.

The cases follow the introduction that many users start from: watch everything, say hello, leave a
retained message, a shell script that reports its progress, a Python program whose will is published
when it dies, and payloads that are no text.
"""

import hashlib
import signal
import struct
import sys
import tempfile
import zlib

from harness import BrokerTest, Program, main, mosquitto_pub, mosquitto_sub, needs, run, wait_for
from support.seed import RANDOM

WATCHER = """
import sys
import paho.mqtt.client as mqtt

def connected(client, userdata, flags, code):
    client.subscribe("house/#", qos=1)

def subscribed(client, userdata, packet_id, granted):
    print("subscribed", flush=True)

def message(client, userdata, message):
    print(message.topic, message.payload.decode(), flush=True)

client = mqtt.Client(client_id=sys.argv[2])
client.on_connect, client.on_subscribe, client.on_message = connected, subscribed, message
client.will_set("house/watcher/state", "gone", qos=1, retain=True)
client.connect("127.0.0.1", int(sys.argv[1]), keepalive=60)
client.loop_forever()
"""

PROGRESS = r"""
set -eu
total=$1; port=$2
for step in $(seq 1 "$total"); do
  percent=$((step * 100 / total))
  mosquitto_pub -h 127.0.0.1 -p "$port" -t backup/percent -m "$percent" -q 1
done
mosquitto_pub -h 127.0.0.1 -p "$port" -t backup/state -m done -q 1 -r
"""


def png(width=64, height=48):
    """A small but whole PNG picture: binary, with zeros and all that text tools stumble over."""
    def chunk(kind, data):
        return struct.pack("!I", len(data)) + kind + data + struct.pack("!I", zlib.crc32(kind + data))

    rows = b"".join(b"\0" + bytes((x * y) % 256 for x in range(width * 3)) for y in range(height))
    return (b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", struct.pack("!IIBBBBB", width, height, 8, 2, 0, 0, 0))
            + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b""))


@needs("mosquitto_sub", "mosquitto_pub")
class Article(BrokerTest):
    def test_subscriber_of_everything_sees_hello_world(self):
        with mosquitto_sub(self.broker, "-v", "-t", "#") as watcher:
            mosquitto_pub(self.broker, "-t", "linux/magazine", "-m", "Hello world")
            watcher.wait_line("linux/magazine Hello world")

    def test_hello_world_is_not_kept_without_retain(self):
        mosquitto_pub(self.broker, "-t", "linux/unretained", "-m", "Hello world")
        with mosquitto_sub(self.broker, "-v", "-t", "linux/unretained") as late:
            mosquitto_pub(self.broker, "-t", "linux/unretained", "-m", "marker")
            self.assertNotIn("linux/unretained Hello world", late.wait_line("linux/unretained marker"))

    def test_retained_hello_world_is_seen_by_a_later_subscriber(self):
        mosquitto_pub(self.broker, "-t", "linux/retained", "-m", "Hello world", "-r")
        out = run(["mosquitto_sub", "-p", str(self.port), "-t", "linux/retained", "-C", "1", "-F", "%t %r %p"])
        self.assertEqual(out, b"linux/retained 1 Hello world\n")
        mosquitto_pub(self.broker, "-t", "linux/retained", "-n", "-r")  # an empty one deletes it
        with mosquitto_sub(self.broker, "-v", "-t", "linux/retained") as late:
            mosquitto_pub(self.broker, "-t", "linux/retained", "-m", "marker")
            self.assertNotIn("linux/retained Hello world", late.wait_line("linux/retained marker"))

    def test_shell_script_publishes_its_progress(self):
        with mosquitto_sub(self.broker, "-v", "-q", "1", "-t", "backup/#") as watcher:
            run(["sh", "-c", PROGRESS, "progress", "20", str(self.port)], deadline_s=60)
            watcher.wait_line("backup/state done")
            shown = [int(line.split()[1]) for line in watcher.lines() if line.startswith("backup/percent ")]
            self.assertEqual(shown, list(range(5, 101, 5)))
        out = run(["mosquitto_sub", "-p", str(self.port), "-t", "backup/+", "-C", "1"])
        self.assertEqual(out, b"done\n")

    def test_pipe_of_lines_becomes_one_message_each_in_order(self):
        lines = [f"line {number}" for number in range(500)]
        with mosquitto_sub(self.broker, "-q", "2", "-t", "pipe/lines") as watcher:
            mosquitto_pub(self.broker, "-t", "pipe/lines", "-q", "2", "-l", stdin_bytes="\n".join(lines).encode() + b"\n")
            watcher.wait_line(lines[-1])
            self.assertEqual([line for line in watcher.lines() if line.startswith("line ")], lines)

    def test_python_subscriber_hears_and_its_will_is_published_when_it_is_killed(self):
        with mosquitto_sub(self.broker, "-v", "-q", "1", "-t", "house/watcher/state") as observer, \
                Program([sys.executable, "-c", WATCHER, str(self.port), "house-watcher"]) as watcher:
            watcher.wait_line("subscribed")
            mosquitto_pub(self.broker, "-t", "house/kitchen/light", "-m", "on", "-q", "1")
            watcher.wait_line("house/kitchen/light on")
            watcher.kill(signal.SIGKILL)
            observer.wait_line("house/watcher/state gone")
        out = run(["mosquitto_sub", "-p", str(self.port), "-t", "house/watcher/state", "-C", "1"])
        self.assertEqual(out, b"gone\n")

    def test_clean_end_of_a_client_publishes_no_will(self):
        with mosquitto_sub(self.broker, "-v", "-t", "polite/#") as observer:
            mosquitto_pub(self.broker, "-t", "polite/hello", "-m", "1", "--will-topic", "polite/will", "--will-payload", "x")
            mosquitto_pub(self.broker, "-t", "polite/marker", "-m", "2")
            self.assertNotIn("polite/will x", observer.wait_line("polite/marker 2"))


@needs("mosquitto_sub", "mosquitto_pub")
class BinaryPayloads(BrokerTest):
    def round_trip(self, payload, name, *arguments):
        """Publishes the bytes from a file, retained, and compares what a subscriber writes."""
        topic = f"binary/{name}"
        with tempfile.NamedTemporaryFile() as file:
            file.write(payload)
            file.flush()
            mosquitto_pub(self.broker, "-t", topic, "-r", "-f", file.name, *arguments)
        got = run(["mosquitto_sub", "-p", str(self.port), "-t", topic, "-C", "1", "-N", *arguments])
        self.assertEqual(hashlib.sha256(got).hexdigest(), hashlib.sha256(payload).hexdigest(),
                         f"{len(payload)} bytes sent, {len(got)} received")

    def test_every_byte_value(self):
        self.round_trip(bytes(range(256)) * 3, "all")

    def test_picture(self):
        for qos in "012":
            for version in ("311", "5"):
                self.round_trip(png(), f"png-{qos}-{version}", "-q", qos, "-V", version)

    def test_one_zero_byte(self):
        self.round_trip(b"\0", "zero")

    def test_sizes_around_buffer_and_length_field_edges(self):
        for size in (1, 126, 127, 128, 2047, 2048, 2049, 16383, 16384, 65535, 65536, 262144, 1000000):
            self.round_trip(RANDOM.randbytes(size), f"size-{size}", "-q", "1")

    def test_empty_payload_is_delivered_as_empty(self):
        with mosquitto_sub(self.broker, "-t", "binary/empty", "-F", "got %l bytes") as watcher:
            mosquitto_pub(self.broker, "-t", "binary/empty", "-n", "-q", "1")
            watcher.wait_line("got 0 bytes")


class LongTopics(BrokerTest):
    """Topic names and filters may have 65,535 bytes; mqtt.max_topic_levels bounds their levels only."""

    def test_topic_of_65535_bytes_matches_exact_wildcard_and_retained(self):
        from raw_client import RawClient
        topic = "long/" + "x" * (65535 - 5)
        for version in (4, 5):
            with RawClient(self.port, version) as exact, RawClient(self.port, version) as wild, \
                    RawClient(self.port, version) as publisher, RawClient(self.port, version) as late:
                self.assertEqual(exact.subscribe(topic, qos=1).reasons, [1])
                self.assertEqual(wild.subscribe("long/+", qos=1).reasons, [1])
                publisher.publish_acked(topic, b"payload", qos=1, retain=True)
                for receiver in (exact, wild):
                    receiver.expect_publish(b"payload", topic=topic)
                self.assertEqual(late.subscribe("long/#", qos=1).reasons, [1])
                late.expect_publish(b"payload", topic=topic, retain=True)
                publisher.publish_acked(topic, b"", qos=1, retain=True)

    def test_filters_that_differ_in_the_last_of_65535_bytes(self):
        from raw_client import RawClient
        stem = "y" * 65534
        with RawClient(self.port) as one, RawClient(self.port) as two, RawClient(self.port) as publisher:
            one.subscribe(stem + "1", qos=1)
            two.subscribe(stem + "2", qos=1)
            publisher.publish_acked(stem + "2", b"for two")
            two.expect_publish(b"for two")
            self.assertEqual(one.ping(), [])

    @needs("mosquitto_pub")
    def test_paho_receives_a_topic_of_65535_bytes(self):
        import paho.mqtt.client as mqtt
        topic = "p" * 65535
        got, ready = [], []
        client = mqtt.Client(client_id="long-topic-paho")
        client.on_message = lambda c, u, message: got.append((len(message.topic), message.payload))
        client.on_connect = lambda c, u, flags, code: c.subscribe(topic, 1)
        client.on_subscribe = lambda c, u, packet_id, granted: ready.append(granted)
        client.connect("127.0.0.1", self.port)
        client.loop_start()
        try:
            wait_for(lambda: ready, "the SUBACK")
            client.publish(topic, b"hello", 1)
            wait_for(lambda: got, "the message")
        finally:
            client.disconnect()
            client.loop_stop()
        self.assertEqual(got, [(65535, b"hello")])


if __name__ == "__main__":
    main()
