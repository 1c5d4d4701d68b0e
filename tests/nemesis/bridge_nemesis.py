#!/usr/bin/python3
"""Three nodes are bridged to a remote TernMQ. Kills the node that runs the bridge, and the remote, with -9 at random
moments, while durable clients on both sides exchange numbered QoS 1 and 2 messages.

    TERNMQ=build/release/bin/ternmq tests/nemesis/bridge_nemesis.py --kills 100 --seed 7

Checks that no acknowledged message is lost, that QoS 2 arrives once and that first deliveries are in order
(checks_bridge.py), and reports the takeover times. The seed repeats the choices, but not the brokers' timing.
Exit code: 0 passed, 1 violations, 2 the run did not finish.
"""

import argparse
import collections
import math
import os
import statistics
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from world import Link  # noqa: E402  (makes the test support importable)
from actors import Publisher, Subscriber  # noqa: E402
from checks_bridge import check, measure_takeovers  # noqa: E402
from cluster import Cluster  # noqa: E402
from nodes import Node  # noqa: E402
from scripted_run import BROKER_SETTINGS, ScriptedRun  # noqa: E402
from support.bridge_log import CONNECTED, BridgeLog  # noqa: E402
from support.broker_process import SLOWNESS  # noqa: E402
from support.seed import SEED  # noqa: E402

DRAIN_DEADLINE_S = 600
MESSAGES_PER_S = 100  # of each of the four publishers
# Shuffled and played in full, again and again. "runner" stays down until another node has taken over; "restart" does not.
FAULTS = ("runner", "runner", "restart", "remote", "remote", "both")


class Side:
    """The world as the clients of one broker see it: they connect to that broker's nodes only."""

    def __init__(self, world, nodes):
        self._world, self._nodes = world, nodes

    def __getattr__(self, name):
        return getattr(self._world, name)

    def open(self, owner, _elsewhere=None):
        node = self.random.choice(self._nodes)
        try:
            return Link(self._world, owner, node) if node.up else None
        except OSError:
            return None


class BridgeRun(ScriptedRun):
    def __init__(self, options):
        super().__init__(options)
        self.runner = None  # the node whose bridge is connected
        self.logs = {}
        self.remote = Node(self.world, "remote", BROKER_SETTINGS)
        self.world.nodes = [self.remote]
        self.cluster = None

    def play(self):
        self._start_brokers()
        self._start_clients()
        deck = []
        while self.faults.total() < self.options.kills:
            deck = deck or self.random.sample(FAULTS, len(FAULTS))
            self._inject_fault(deck.pop())
        self._drain()

    def summarize(self, violations):
        history = self.world.history
        takeovers = measure_takeovers(history)
        deliveries = collections.Counter((event.client, event.message) for event in history if event.kind == "got")
        return {"seed": self.options.seed, "seconds": round(self.world.now(), 1), "kills": self.faults,
                "acknowledged": len({event.message for event in history if event.kind == "acked"}),
                "delivered": len(deliveries), "repeated": deliveries.total() - len(deliveries),
                "takeover_s": {"count": len(takeovers), "p50": round(statistics.median(takeovers), 2),
                               "max": round(max(takeovers), 2)} if takeovers else None,
                "violations": collections.Counter(f"{one.promise} {one.kind}" for one in violations)}

    def _start_brokers(self):
        self.remote.start()
        bridge = {"name": "edge", "addresses": [f"mqtt://127.0.0.1:{self.remote.port}"], "version": self.options.mqtt,
                  "reconnect": {"min": "50ms", "max": "200ms"},
                  "topics": [{"filter": f"{direction}/#", "direction": direction, "qos": 2}
                             for direction in ("out", "in", "both")]}
        self.cluster = Cluster(self.world, 3, {**BROKER_SETTINGS, "bridges": [bridge]})
        self.world.nodes += self.cluster.nodes
        self.cluster.start()
        self.logs = {node: BridgeLog(node.process) for node in self.cluster.nodes}
        self._run_until(lambda: self.runner, "the bridge to connect")

    def _start_clients(self):
        sides = (("local", Side(self.world, self.cluster.nodes), "out", "in"),
                 ("remote", Side(self.world, [self.remote]), "in", "out"))
        self.world.actors = [Subscriber(side, f"s-{name}", [(f"{receives}/#", 2), ("both/#", 2)], durable=True)
                             for name, side, _, receives in sides]
        self._run_until(lambda: all(actor.settled() for actor in self.world.actors), "the subscriptions")
        for name, side, sends, _ in sides:
            for version in (4, 5):
                publisher = Publisher(side, f"p-{name}{version}", MESSAGES_PER_S, durable=True, version=version,
                                      topics=[f"{sends}/{version}", f"both/{name}{version}"])
                publisher.qos = (1, 2)
                self.world.actors.append(publisher)

    def _inject_fault(self, fault):
        if fault != "remote":
            self._run_until(lambda: all(node.ready() for node in self.cluster.nodes), "all nodes to be ready", poll_s=0.05)
        # A short delay hits the backlog that the last outage has left.
        self._run_for(self.random.uniform(0, self.random.choice((0.05, 0.8))))
        runner, self.runner = self.runner, None
        if fault in ("remote", "both"):
            self.remote.kill(self.random.choice((0, 0.3)))
        if fault != "remote":
            runner.kill(math.inf if fault == "runner" else 0, stays_down=fault == "runner")
        self.faults[fault] += 1
        self._run_until(lambda: self.runner, f"the bridge to connect after the fault '{fault}'")
        if fault == "runner":
            runner.restart()
        print(f"{self.world.now():7.1f} s  kill {self.faults.total()}: {fault}; {self.runner.name} runs the bridge", flush=True)

    def _drain(self):
        world = self.world
        self._run_until(lambda: all(node.ready() for node in world.nodes), "all nodes to be ready", poll_s=0.05)
        world.draining = True
        self._run_until(lambda: all(actor.idle() for actor in world.actors), "all messages to be acknowledged")
        # A message that is missing after one quiet second may only be late.
        for quiet_s in (1, 3, 15):
            world.last_news = world.now()
            self._run_until(lambda: world.now() - world.last_news > quiet_s * SLOWNESS, "deliveries to end",
                            deadline_s=DRAIN_DEADLINE_S)
            world.tell("drained", "run")
            if not any(violation.kind == "lost" for violation in check(world.history)):
                return

    def _run_round(self):
        self.world.round()
        for node, log in self.logs.items():
            if any(event["message"] == CONNECTED for event in log.read_new()) and node.up:
                self.world.tell("bridged", node.name)
                self.runner = node


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kills", type=int, default=len(FAULTS), help="number of faults (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=SEED, help="default: TERN_TEST_SEED, or 1")
    parser.add_argument("--mqtt", choices=("5.0", "3.1.1"), default="5.0", help="the bridge's protocol version")
    parser.add_argument("--logs", metavar="FOLDER", help="save the brokers' logs and the history in this directory")
    options = parser.parse_args()
    return BridgeRun(options).execute(check)


if __name__ == "__main__":
    sys.exit(main())
