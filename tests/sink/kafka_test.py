"""The Kafka target against librdkafka's mock cluster, read back by kcat."""

import time

from target_case import HOSTILE, PROPERTIES, SECRET, TargetCase, main, numbers, wait_for
from support import kafka
from support.programs import needs, run


@needs("kcat")
class Kafka(TargetCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.enterContext(kafka.MockKafka())
        self.cluster.create_topic("lake", partitions=4)

    def target(self, *lines, **keys):
        text = "\n".join([f"bootstrap.servers = {self.cluster.servers}", f"sasl.password={SECRET}", *lines])
        return {"properties_file": self.write("kafka.properties", text), "topic": "lake", **keys}

    def read_without_repeats(self):
        return list({record["headers"][1]: record["payload"] for record in self.cluster.read("lake")}.values())

    def test_a_record_has_the_message_unchanged(self):
        self.start(kafka=self.target("acks=all", "compression.type=lz4"))
        self.assertIn("key: in/a", self.try_message("in/a", "unsent")["record"])
        topic = f"in/{HOSTILE}"
        self.publish([(topic, HOSTILE)], client_id=HOSTILE, retain=True, props=PROPERTIES)
        self.publish([(topic, "\udcff\0"), (topic, "")])
        self.wait_for_written(3)
        records = self.cluster.read("lake")
        self.assertEqual([(each["key"], each["payload"]) for each in records],
                         [(topic, HOSTILE), (topic, "\udcff\0"), (topic, "")])
        self.assertAlmostEqual(records[0]["ts"] / 1000, time.time(), delta=3600)
        headers = dict(zip(records[0]["headers"][::2], records[0]["headers"][1::2]))
        self.assertRegex(headers.pop("ternmq-id"), r"^[\w-]+:0:0$")
        self.assertEqual(headers, {
            "mqtt.topic": topic, "mqtt.qos": "1", "mqtt.retain": "true", "mqtt.client_id": HOSTILE, "mqtt.payload_format": "1",
            "mqtt.content_type": HOSTILE, "mqtt.response_topic": "re/ply", "mqtt.correlation_data": "\udcff\1", HOSTILE: HOSTILE,
            "mqtt.user.ternmq-id": "forged", "mqtt.user.mqtt.topic": "forged"})

    def test_keys_are_partitioned_with_murmur2(self):
        self.start(kafka=self.target(key="{2}"))
        self.publish([(f"in/{key}", "ours") for key in numbers(20)])
        run(["kcat", "-b", self.cluster.servers, "-P", "-t", "lake", "-K:", "-X", "partitioner=murmur2"],
            stdin_bytes="".join(f"{key}:theirs\n" for key in numbers(20)).encode())
        self.wait_for_written(20)
        places = [(each["key"], each["partition"]) for each in self.cluster.read("lake")]
        self.assertEqual((len(places), len(set(places))), (40, 20))

    def test_a_missing_topic_and_an_outage_cost_only_time_G12(self):
        self.cluster.set_topic_error("lake", kafka.UNKNOWN_TOPIC)
        self.start(kafka=self.target(), timeout="2s")
        self.publish(numbers(20))
        self.wait_for_error("topic lake: Broker: Unknown topic")
        self.cluster.set_topic_error("lake", 0)
        self.wait_for_written(20)
        self.cluster.set_up(False)
        self.publish(numbers(20, 40))
        self.wait_for_error("Connection refused")
        self.cluster.set_up(True)
        self.wait_for_written(40)
        self.assertEqual(self.read_without_repeats(), numbers(40))

    def test_no_record_overtakes_one_that_failed_G12(self):
        self.start(kafka=self.target("message.max.bytes=1000"), batch={"messages": 20, "wait": "1s"})
        codes = (kafka.NOT_LEADER, kafka.NOT_AUTHORIZED, kafka.OUT_OF_ORDER_SEQUENCE, kafka.MESSAGE_TOO_LARGE)
        for turn, code in enumerate(codes):
            self.cluster.fail_next_writes(0, code)
            self.publish(numbers(turn * 20, turn * 20 + 20))
            self.wait_for_written(turn * 20 + 20)
        self.assertEqual(self.read_without_repeats(), numbers(80))

    def test_records_that_are_too_large_become_dead_letters(self):
        self.cluster.fail_next_writes(kafka.MESSAGE_TOO_LARGE)
        self.start(kafka=self.target("message.max.bytes=2000"))
        self.publish(["refused", "x" * 2000, "fits"])
        self.wait_for_written(1)
        by_server, by_sink = self.read_dead_letters(2)
        self.assertEqual(by_server, ("refused", "the record is too large for the Kafka topic"))
        self.assertIn("message.max.bytes is 2000", by_sink[1])
        self.assertEqual([each["payload"] for each in self.cluster.read("lake")], ["fits"])

    def test_a_batch_in_flight_delays_no_stop_and_is_written_later(self):
        self.start(kafka=self.target(), timeout="10m", batch={"messages": 1})
        self.publish(["0"])
        self.wait_for_written(1)
        self.cluster.set_up(False)
        self.publish(numbers(1, 40))
        self.broker.stop()
        self.broker.start_again().await_ready()
        self.cluster.set_up(True)
        wait_for(lambda: len(self.read_without_repeats()) == 40, "the records", 30, 0.2)
        self.assertEqual(self.read_without_repeats(), numbers(40))

    def test_bad_settings_are_refused(self):
        for line in ("acks=1", "request.required.acks=0", "topic.acks=0", "enable.idempotence=false", "partitioner=random",
                     "delivery.timeout.ms=1", "transactional.id=a", "test.mock.num.brokers=1", "plugin.library.paths=none",
                     "ssl.engine.location=none", "ssl.providers=none", "sasl.kerberos.kinit.cmd=true", "socket.nothing=1",
                     f"security.protocol={SECRET}", f"sasl.jaas.config={SECRET}"):
            self.assert_refused(f"line 3: {line.partition('=')[0]}", kafka=self.target(line))
        self.assert_refused("line 3: expected name=value", kafka=self.target(f"{SECRET}=="))
        self.assert_refused("bootstrap.servers is missing", kafka=self.target("bootstrap.servers="))
        self.assert_refused("kafka.topic", kafka=self.target(topic="{topic}"))
        self.assert_refused("kafka.key", kafka=self.target(key="{nothing}"))


if __name__ == "__main__":
    main()
