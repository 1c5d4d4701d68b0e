"""The benchmarks of tools/bench, one module each. What they share is in harness/.

To add one, write NAME.py and add a line to BENCHMARKS. The module's docstring is its --help, and it has two functions:
add_arguments(parser), and run(options), which returns the exit code or raises UsageError or RunFailed.
"""

# Name -> its line in --help, then the options of each run that `tools/bench all` makes for deploy/docs/performance.md.
# {folder} is a new directory for each run; {old} and {rabbitmq} pass on the options of `all`.
BENCHMARKS: dict[str, tuple[str, ...]] = {
    "compare": ("In-memory messages, connections, TLS and WebSocket on one node, against Mosquitto",
                "--only 64 --only qos1-pipelined-1024 --seconds 1 --warmup 0.3",
                "--only idle --repetitions 1",
                "--only connect --seconds 1 --warmup 0.3",
                "--only s-qos0-pipelined --load 0 --seconds 1 --warmup 0.3"),
    "durable": ("Durable messages on one node, against Mosquitto and RabbitMQ", "--seconds 2.5 --queued 50000 {rabbitmq}"),
    "cluster": ("Three nodes, against RabbitMQ", "--seconds 3 {rabbitmq}"),
    "scale": ("CPU time per message, load per thread and failover on 1 to 9 nodes, against an older release",
              "--only durable ephemeral fleet saturated --nodes 1 3 --rounds 7 --seconds 3 {old}",
              "--only share --seconds 2 {old}",
              "--only idle failover --seconds 10 {old}"),
    "bridge": ("Bridge throughput against Mosquitto's, and a long bridge queue",
               "--seconds 4 --remote ternmq", "--seconds 4 --remote mosquitto", "--backlog 1000000 --remote ternmq"),
    "start": ("Startup time and memory with many sessions", "{folder} --fill 1000000 5"),
    "hook": ("CPU time per message with and without an intercepting hook", ""),
    "users": ("Memory and CONNECT rate with few and with many run-time users", ""),
    "limits": ("Wide fan-out, large messages, backlogs, subscriptions and a slow disk", "", "--scale 0.1"),
    "small": ("Memory and disk writes on a small machine", "--only idle large small fanout --minutes 5"),
    "search": ("Searches of many sessions, and the latency of MQTT clients meanwhile", "--nodes 3"),
    "storm": ("Recovery after all nodes are killed under 200,000 clients", "", "--ephemeral"),
    "backup": ("Backup and restore, and the latency of MQTT clients meanwhile", "{folder} --fill 100000 10"),
}
