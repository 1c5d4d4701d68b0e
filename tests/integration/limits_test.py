"""Every limit in deploy/docs/limits.md has a way out that needs no restart.

A scenario reaches its limit, removes the cause as the page says, and sees service return. It runs twice on one broker, so
that room which is not given back shows in the second round.
"""

import collections
import pathlib
import re
import unittest

from harness import main, ternmq_only
import limits_of_clients as clients
import limits_of_nodes as nodes
import limits_of_streams as streams
from limit_case import DURABLE, LimitTest

TOP = pathlib.Path(__file__).resolve().parents[2]

Scenario = collections.namedtuple("Scenario", "play settings listener", defaults=({}, {}))
# Another test shows the way out, because it needs a stalled store, a special disk, or too much time with a real process.
ShownBy = collections.namedtuple("ShownBy", "file test")
NoLastingState = collections.namedtuple("NoLastingState", "reason")

BAD_DEFINITION = NoLastingState("The definition is validated on its own, before anything is stored.")
DEFINITION_TOTALS = ShownBy("definitions/editor_test.cc", "TotalsAreBoundedUntilOneIsDeleted")
MEMORY = Scenario(nodes.exhaust_memory, {"mqtt.max_queued_bytes": "128MiB"})

# The keys are the first cells of the page's rows.
LIMITS = {
    "Packet size": Scenario(clients.exceed_packet_size, {"mqtt.max_packet_size": 4096}),
    "Payload size": Scenario(clients.exceed_payload_size, {"mqtt.max_payload_size": 10, "mqtt.receive_maximum": 1}),
    "User properties per packet":
        Scenario(clients.exceed_user_properties, {"mqtt.max_user_properties": 3, "mqtt.receive_maximum": 1}),
    "Topic levels": Scenario(clients.exceed_topic_levels, {"mqtt.max_topic_levels": 8}),
    "Subscriptions per session": Scenario(clients.fill_subscriptions, {"mqtt.max_subscriptions": 5}),
    "In-flight messages to a client": Scenario(clients.fill_send_window, {"mqtt.max_inflight": 4}),
    "In-flight messages from a client": Scenario(clients.exceed_receive_maximum, {"mqtt.receive_maximum": 5}),
    "Queue of an ephemeral session":
        Scenario(clients.fill_ephemeral_queue, {"mqtt.max_queued_messages": 10, "mqtt.max_queued_bytes": "64KiB"}),
    "Queue of a durable session":
        Scenario(clients.fill_durable_queue, {"mqtt.durable_queue_messages": 10, "mqtt.durable_queue_bytes": "64KiB"}),
    "Unsent output per connection, soft": Scenario(clients.congest_output, {"mqtt.max_output_bytes": "1MiB"}),
    "Unsent output per connection, hard": NoLastingState("The output belongs to the connection, which the limit closes."),
    "Time until CONNECT": Scenario(clients.delay_connect, {"mqtt.connect_timeout": "500ms"}),
    "Time without acknowledging any in-flight message":
        Scenario(clients.withhold_acknowledgements, {"mqtt.progress_timeout": "1s"}),
    "Session expiry": Scenario(clients.outstay_session_expiry, {"mqtt.max_session_expiry": "1s"}),
    "Retained messages in total, with about 50 `$SYS` topics on a single node":
        Scenario(nodes.fill_retained_store, {"mqtt.retain_max_messages": 5, "mqtt.retain_max_bytes": "64KiB"}),
    "Connections per listener": Scenario(nodes.fill_listener, listener={"max_connections": 10}),
    "Concurrent handshakes": ShownBy("integration/tls_test.py", "test_handshakes_that_never_end_do_not_keep_others_out"),

    "Publishes of a client that wait for the store":
        ShownBy("session/publish_window_test.cc", "OnlyAFewClientsOfAReactorExceedIt_G9"),
    "Wait for an acknowledgement from the store":
        ShownBy("session/limits_test.cc", "APublisherThatTheStoreKeptWaitingIsServedAfterReconnecting"),
    "QoS 0 messages for streams and durable sessions that wait for the log":
        ShownBy("store/leader/bridge_claim_test.cc", "Qos0IsDroppedAndCountedWhileTheLogIsFarBehind"),
    "Retained QoS 0 messages that wait for the log":
        ShownBy("store/leader/bodies_test.cc", "RetainedQos0BehindABackloggedLogKeepsOnlyTheLatestValue_G9"),
    "Retained QoS 0 messages on the way to a shard's leader":
        ShownBy("store/body/bodies_test.cc", "RetainedQos0ForASlowLeaderIsBounded_G9"),

    "Streams, including those that queues and sinks own": DEFINITION_TOTALS,
    "Name": BAD_DEFINITION,
    "Filters of a stream": BAD_DEFINITION,
    "Queues and sinks of a stream": DEFINITION_TOTALS,
    "Partitions": DEFINITION_TOTALS,
    "`max_bytes`": ShownBy("integration/full_disk_test.py", "FreeingSpaceTest"),
    "Messages in a stream": Scenario(streams.fill_stream),
    "`ack_timeout`, and pauses between attempts": BAD_DEFINITION,
    "Subscriptions of a client to streams and queues": Scenario(streams.fill_stream_subscriptions),
    "Messages of a queue that are in flight, retrying or waiting": Scenario(streams.block_queue),

    "Sinks": NoLastingState("Only the entries of the file are counted, each time that it is loaded."),
    "Unwritten messages": Scenario(streams.fill_sink),
    "Messages in memory": Scenario(streams.fill_sink),
    "JSON that a placeholder reads": Scenario(streams.exceed_json_depth),
    'Fields that `"*"` takes from one message': Scenario(streams.exceed_fields),
    "HTTP responses": ShownBy("sink/http_test.py", "test_failures_cost_only_time_G12"),

    "New connections per second and node": Scenario(nodes.exceed_node_rate, {"limits.connect_rate": nodes.RATE}),
    "New connections per second and listener": Scenario(nodes.exceed_listener_rate, listener={"connect_rate": nodes.RATE}),
    "New connections per second and client address":
        Scenario(nodes.exceed_address_rate, {"limits.connect_rate_per_address": nodes.RATE}),
    "Messages and bytes per second, per client": Scenario(nodes.exceed_publish_rates),
    "Connects per client identifier (flapping)":
        Scenario(nodes.flap, {"limits.flapping_connects": 3, "limits.flapping_window": "30s", "limits.flapping_ban": "1s"}),

    "Memory budget": MEMORY,
    "Free disk space": ShownBy("integration/full_disk_test.py", "FreeingSpaceTest"),
    "65 %": ShownBy("integration/admission_test.py", "test_a_backlog_larger_than_the_budget_fills_and_drains_within_it"),
    "80 %": MEMORY,
    "95 %": MEMORY,
}


class Page(unittest.TestCase):
    def test_each_row_has_an_entry_and_a_way_out(self):
        page = re.sub(r"\[([^\]]+)\]\([^)]+\)", r"\1", (TOP / "deploy/docs/limits.md").read_text())
        names = []
        for table in re.findall(r"(?m)(?:^\|.*\n)+", page):
            header, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
            self.assertIn(header[-1], ("way out", "ends below"))
            for row in rows:
                self.assertTrue(len(row) == len(header) and row[-1], f"'{row[0]}' names no way out")
                names.append(row[0])
        self.assertCountEqual(names, LIMITS)
        for entry in LIMITS.values():
            if isinstance(entry, ShownBy):
                self.assertTrue(re.search(rf" {entry.test}[()]", (TOP / "tests" / entry.file).read_text()), f"no {entry}")


@ternmq_only
class WayOut(LimitTest):
    def check(self, scenario):
        self.start(scenario.settings, listener=scenario.listener)
        for _ in range(2):
            scenario.play(self)
            self.doCleanups()
            self.await_metric("ternmq_connections", 0)
        subscriber = self.await_client(**DURABLE)
        subscriber.subscribe("afterwards", qos=1)
        self.assertEqual(self.await_client().publish_acked("afterwards", "served").reason, 0)
        subscriber.expect_publish("served")
        self.assertEqual(self.broker.get("/readyz")[0], 200)


for each in LIMITS.values():
    if isinstance(each, Scenario):
        setattr(WayOut, f"test_{each.play.__name__}", lambda self, scenario=each: self.check(scenario))

if __name__ == "__main__":
    main()
