#!/usr/bin/python3
"""Starves a cluster with mTLS of CPU time. Three nodes serve; then thirty busy processes share two cores with them, while
the other nodes join all at once and one of the three is killed and restarted.

    TERNMQ=build/release/bin/ternmq tests/nemesis/starvation.py --nodes 9 --seed 7

Checks that the first nodes never lose their quorum, and that every node serves within 15 s after the load ends.
The seed chooses the node that restarts, and when.
Exit code: 0 passed, 1 failed.
"""

import argparse
import contextlib
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, ".."), os.path.join(HERE, "..", "integration")]

from raw_client import RawClient  # noqa: E402
from support.broker_process import BrokerProcess, die_with_parent, wait_for  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.cluster import Cluster, newcomer_settings  # noqa: E402
from support.seed import SEED  # noqa: E402

FOUNDERS = 3
CORES = 2
RECOVERY_S = 15
QUORUM_LOST = "quorum is lost"


@contextlib.contextmanager
def run_busy_processes(count):
    processes = []
    try:
        for _ in range(count):
            processes.append(subprocess.Popen(["sh", "-c", "while :; do :; done"], preexec_fn=die_with_parent))
        yield
    finally:
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()


def serves(node):
    """Whether the node is ready, and delivers a QoS 1 message to a durable session."""
    try:
        if node.get("/readyz", timeout_s=2)[0] != 200:
            return False
        with RawClient(node.port, version=4, clean=False, deadline_s=2) as client:
            client.subscribe(client.client_id, qos=1)
            with RawClient(node.port, deadline_s=2) as publisher:
                publisher.publish_acked(client.client_id, "served")
            client.expect_publish("served")
        return True
    except (OSError, AssertionError):
        return False


def starve(cluster, options):
    """Returns the failures."""
    choices = random.Random(options.seed)
    restarted = cluster[choices.randrange(FOUNDERS)]
    restart_at_s = options.seconds * choices.uniform(0.4, 0.7)
    starts = {node: len(node.log()) for node in cluster.nodes}
    logs = {}
    with run_busy_processes(options.busy):
        for number in range(FOUNDERS, options.nodes):
            cluster.nodes.append(BrokerProcess(settings={**cluster[0].settings, **newcomer_settings(number)}, own_session=False))
            cluster[-1].start(ready=False)
        time.sleep(restart_at_s)
        restarted.kill()
        # A new process has no quorum until it has connected.
        logs[restarted] = restarted.log()
        restarted.start_again()
        time.sleep(options.seconds - restart_at_s)
    load_ended = time.monotonic()
    failures = []
    try:
        wait_for(lambda: all(map(serves, cluster.nodes)), "every node to serve", RECOVERY_S, poll_s=0.2)
        print(f"{options.nodes} nodes serve {time.monotonic() - load_ended:.1f} s after the load ended")
    except AssertionError as error:
        failures.append(f"{error}; not serving: {[node.settings['node.name'] for node in cluster.nodes if not serves(node)]}")
    for node, start in starts.items():
        log = logs.get(node, node.log())[start:]
        print(f"{node.settings['node.name']}: {log.count('serving lease expired')} leases expired, "
              f"{log.count('no connection to peer')} connections failed")
        failures += [f"{node.settings['node.name']}: {line}" for line in log.splitlines() if QUORUM_LOST in line][:1]
    return failures


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=9, help="size of the cluster after the joins (default: 9)")
    parser.add_argument("--busy", type=int, default=30, help="busy processes (default: 30)")
    parser.add_argument("--seconds", type=float, default=60, help="duration of the load (default: 60)")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--logs", metavar="FOLDER", help="keep the nodes' logs there")
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:CORES])
    with tempfile.TemporaryDirectory(prefix="ternmq-starvation-") as folder:
        authority = Authority(folder)
        cert, key = authority.issue("node", "node")
        tls = {"cluster.tls.ca": authority.cert, "cluster.tls.cert": cert, "cluster.tls.key": key}
        # Linux shares CPU time among sessions first, which would protect a node in a session of its own.
        with Cluster(FOUNDERS, tls, own_session=False) as cluster:
            failures = starve(cluster, options)
            if options.logs:
                os.makedirs(options.logs, exist_ok=True)
                for node in cluster.nodes:
                    shutil.copy(node.log_path, os.path.join(options.logs, f"{node.settings['node.name']}.log"))
    print(*failures, "FAILED" if failures else "passed", sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
