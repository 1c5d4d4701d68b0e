"""The parts of the benchmark. Each starts its own nodes and reports its rows."""

import contextlib
import statistics
import time

from tools.bench_limits.harness import create_offline_sessions, open_client, sum_metric
from tools.bench_limits.report import Report, Row, at_most

from .harness import Options, Program, await_balance, list_pids, list_shards, run_balanced, run_ternbench
from .threads import compute_shares, count_store_threads, sample_threads

WORKERS_KEY = "node.workers"
# Enough clients and topics that the hash gives each shard about the same number.
SHARE_WORKLOADS = {
    "durable publishes": "one-to-one -c 576 -w 8 --qos 1 --durable",
    "retained writes": "publish -c 144 -w 16 --topics 16 --qos 1 --retain",
    "CONNECT + SUBSCRIBE": "connect -c 500 --subscribe",
}
IMBALANCE_MAX = 1.5
THREAD_PERCENT_MAX = {9: 9}  # of the cluster's CPU, by number of nodes

DURABLE_WORKLOAD = "one-to-one -c 32 -w 64 --qos 1 --durable"
DURABLE_RATIO_MAX = {1: 1.1, 3: 1.35}  # by number of nodes
EPHEMERAL_WORKLOADS = {"QoS 0": "one-to-one -c 32 -w 64", "QoS 1": "one-to-one -c 32 -w 16 --qos 1"}
EPHEMERAL_RATIO_MAX = 1.05  # no slower, within the noise between two runs of one program

PROBE_SESSIONS_PER_SHARD = 16  # so that the hash leaves no shard without one
FAILOVER_S_MAX = 1


def measure_shares(options: Options, report: Report, program: Program, count: int, has_targets: bool) -> None:
    with run_balanced(program, count) as nodes:
        pids = list_pids(nodes)
        workers = int(program.settings.get(WORKERS_KEY, 0)) or count_store_threads(pids[0])
        limit = 100 * IMBALANCE_MAX / min(count * workers, len(list_shards(nodes[0])))
        for name, workload in SHARE_WORKLOADS.items():
            before = sample_threads(pids)
            run_ternbench(options, nodes, workload)
            shares = compute_shares(before, sample_threads(pids))
            rows = [at_most(f"{name}: busiest store thread, of store CPU", shares.store_of_store, limit, "%", 1),
                    Row(f"{name}: busiest store thread, of all CPU", f"{shares.store_of_all:.1f} %")]
            if count in THREAD_PERCENT_MAX:
                rows.append(at_most(f"{name}: busiest thread ({shares.busiest_name}), of all CPU", shares.busiest_of_all,
                                    THREAD_PERCENT_MAX[count], "%", 1))
            for row in rows:
                report(row if has_targets else Row(row.figure, row.measured))


def compare_cpu(options: Options, report: Report, count: int, workloads: dict[str, str], ratio_max: float) -> None:
    """The two clusters take turns, so that both see the same noise. Reports the medians."""
    with run_balanced(options.old, count) as old_nodes, run_balanced(options.new, count) as new_nodes:
        for name, workload in workloads.items():
            rounds = [[run_ternbench(options, nodes, workload)["broker"]["cpu_us_per_work"] for nodes in (old_nodes, new_nodes)]
                      for _ in range(options.rounds)]
            old, new = (statistics.median(costs) for costs in zip(*rounds))
            report(at_most(f"CPU per {name} message: {new:.2f} us, older {old:.2f} us", new / old, ratio_max, "times", 2))


def measure_durable_cpu(options: Options, report: Report, count: int) -> None:
    compare_cpu(options, report, count, {"durable": DURABLE_WORKLOAD}, DURABLE_RATIO_MAX[count])


def measure_ephemeral_cpu(options: Options, report: Report, count: int) -> None:
    compare_cpu(options, report, count, EPHEMERAL_WORKLOADS, EPHEMERAL_RATIO_MAX)


def measure_failover(options: Options, report: Report, program: Program, has_targets: bool) -> None:
    """Kills the node that leads most, and times a message that every shard must store."""
    with run_balanced(program, 3) as nodes, contextlib.ExitStack() as stack:
        run_ternbench(options, nodes, f"connect -c 500 --durable --subscribe --warmup 0 -n {options.sessions}", seconds=3000)
        probes = [f"probe-{number}" for number in range(PROBE_SESSIONS_PER_SHARD * len(list_shards(nodes[0])))]
        create_offline_sessions(nodes, probes, lambda name: ["probe"])
        await_balance(nodes)
        sessions = sum(shard.get("sessions", 0) for shard in list_shards(nodes[0]))
        report(Row("durable sessions", f"{sessions:,}", f"at least {options.sessions:,}", sessions >= options.sessions))
        survivor, _, victim = sorted(nodes, key=lambda node: sum_metric([node], "ternmq_store_leader"))
        publisher = open_client(stack, survivor, "publisher").await_connack()
        publisher.send_publish("probe", b"before")
        publisher.await_puback()
        start = time.monotonic()
        victim.process.kill()
        publisher.send_publish("probe", b"after")
        publisher.await_puback()
        row = at_most("publishing resumes after kill -9", time.monotonic() - start, FAILOVER_S_MAX, "s", 2)
        report(row if has_targets else Row(row.figure, row.measured))
