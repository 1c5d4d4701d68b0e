"""The benchmarks of tools/bench, one module each. What they share is in harness/.

To add one, write NAME.py and add a line to BENCHMARKS. The module's docstring is its --help, and it has two functions:
add_arguments(parser), and run(options), which returns the exit code or raises UsageError or RunFailed.
"""

# Name -> its line in --help.
BENCHMARKS = {
    "all": "Measures the tables of deploy/docs/performance.md, and rewrites them",
    "messages": "CPU time and rate of messages on one node and on three, against Mosquitto; at saturation or from a fleet",
    "compare": "In-memory messages, connections, TLS and WebSocket on one node, against Mosquitto",
    "scale": "CPU time per message against the previous release, and load per thread on 1 to 9 nodes",
    "mix": "A mixed load on one node and on three, which trains the profile-guided build",
    "memory": "Memory of an empty node, a durable session, a subscription and a retained message",
    "failover": "How long clients wait after a node crashes, hangs or restarts",
    "bridge": "Bridge throughput against Mosquitto's, and a long bridge queue",
    "start": "Startup time and memory with many sessions",
    "hook": "CPU time per message with and without an intercepting hook",
    "limits": "Wide fan-out, large messages, backlogs, subscriptions and a slow disk",
    "small": "Memory and disk writes on a small machine",
    "search": "Searches and explanations with many sessions, and the latency of MQTT clients meanwhile",
    "streams": "Streams and work queues: append and replay against JetStream, redelivery, disk and memory",
    "sinks": "Sinks: PostgreSQL against psql's \\copy, HTTP and Kafka; latency, failover and an outage",
    "tenants": "Tenants: CPU time and memory, a tenant above its rate, creation and deletion",
    "storm": "Recovery after all nodes are killed under 200,000 clients",
    "backup": "Backup and restore, and the latency of MQTT clients meanwhile",
}
