"""librdkafka's mock cluster, in this process and on the loopback. It keeps about the last 5 MB of each partition."""

import ctypes
import json

from support.programs import run

# Kafka's error codes.
UNKNOWN_TOPIC, NOT_LEADER, MESSAGE_TOO_LARGE, NOT_AUTHORIZED, OUT_OF_ORDER_SEQUENCE = 3, 6, 10, 29, 45
_PRODUCER = 0
_PRODUCE_REQUEST = 0


class MockKafka:
    """`servers` is the value of bootstrap.servers."""

    def __init__(self, brokers=1):
        self._brokers = brokers
        self._library = ctypes.CDLL("librdkafka.so.1")

    def __enter__(self):
        conf = self._create("conf_new")
        self._library.rd_kafka_conf_set_log_cb(conf, None)
        self._handle = self._create("new", _PRODUCER, conf, ctypes.create_string_buffer(512), ctypes.c_size_t(512))
        self._cluster = self._create("mock_cluster_new", self._handle, self._brokers)
        self.servers = ctypes.string_at(self._create("mock_cluster_bootstraps", self._cluster)).decode()
        return self

    def __exit__(self, *_):
        self._control("cluster_destroy")
        self._library.rd_kafka_destroy(self._handle)

    def create_topic(self, topic, partitions=1):
        self._control("topic_create", topic.encode(), partitions, self._brokers)

    def set_topic_error(self, topic, code):
        self._control("topic_set_error", topic.encode(), code)

    def fail_next_writes(self, *codes):
        """0 lets a request pass."""
        self._control("push_request_errors_array", _PRODUCE_REQUEST, ctypes.c_size_t(len(codes)),
                      (ctypes.c_int * len(codes))(*codes))

    def set_up(self, is_up):
        for broker in range(1, self._brokers + 1):
            self._control("broker_set_up" if is_up else "broker_set_down", broker)

    def read(self, topic):
        """The records as kcat's JSON: partition, ts, key, headers, payload. Bytes that are not UTF-8 become surrogates."""
        output = run(["kcat", "-b", self.servers, "-C", "-t", topic, "-o", "0", "-eqJ", "-X", "fetch.wait.max.ms=10"], 60)
        return [json.loads(line.decode(errors="surrogateescape")) for line in output.splitlines()]

    def _control(self, name, *arguments):
        self._library[f"rd_kafka_mock_{name}"](self._cluster, *arguments)

    def _create(self, name, *arguments):
        function = self._library[f"rd_kafka_{name}"]
        function.restype = ctypes.c_void_p
        pointer = ctypes.c_void_p(function(*arguments))
        if not pointer:
            raise AssertionError(f"rd_kafka_{name} failed")
        return pointer
