#!/usr/bin/python3
"""Three nodes keep a stream and two queues. Kills them with -9 and pauses them, while clients publish and read, and one
queue scales from 1 member to 50 and back.

    TERNMQ=build/release/bin/ternmq tests/nemesis/stream_nemesis.py --kills 100 --seed 7

Checks G11 (checks_streams.py), that no member is idle beside a backlog, and that all consumers reach the end.
The seed repeats the choices, but not the brokers' timing.
Exit code: 0 passed, 1 violations, 2 the run did not finish.
"""

import argparse
import collections
import json
import os
import sys
import urllib.request

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from scripted_run import BROKER_SETTINGS, DEADLINE_S, ScriptedRun  # noqa: E402  (makes the test support importable)
from actors import Publisher  # noqa: E402
from checks_streams import check  # noqa: E402
from cluster import Cluster  # noqa: E402
from stream_actors import MEMBER_WINDOW, Member, Reader  # noqa: E402
from support.seed import SEED  # noqa: E402

MESSAGES_PER_S = 70  # of each publisher
MEMBERS_MAX = 50
BACKLOG = 2 * MEMBERS_MAX * MEMBER_WINDOW
RETRY = {"attempts": 4, "min": "10ms", "max": "100ms"}
STREAM = {"name": "all", "filters": ["n/#"], "partitions": 4, "max_bytes": "1GiB"}
# No timeout hides a job of the first queue that the broker has forgotten.
QUEUES = ({"name": "jobs", "filter": "n/#", "partitions": 3, "max_bytes": "256MiB", "ack_timeout": "1h", "retry": RETRY},
          {"name": "ordered", "filter": "n/+/0", "stream": "all", "start": "earliest", "order": "topic", "ack_timeout": "2s",
           "retry": RETRY})


class CountingPublisher(Publisher):
    accepted = 0

    def on_finished(self, out, reason):
        self.accepted += reason < 0x80


class StreamRun(ScriptedRun):
    def __init__(self, options):
        super().__init__(options)
        self.publishers, self.readers = [], []
        self.members = []  # of the queue that scales

    def play(self):
        cluster = Cluster(self.world, 3, BROKER_SETTINGS)
        self.world.nodes = cluster.nodes
        cluster.start()
        self._define("streams", STREAM, STREAM["filters"][0])
        for queue in QUEUES:
            self._define("queues", queue, queue["filter"])
        self._start_clients()
        while self.faults["kill"] < self.options.kills:
            self._scale_up_beside_backlog()
            self._pause_node()
            self._kill_nodes()
            self._scale(1)
            self._kill_nodes()
        self._drain()

    def summarize(self, violations):
        return {"seed": self.options.seed, "seconds": round(self.world.now(), 1), "faults": self.faults,
                "acknowledged": self._count_accepted(), "jobs_delivered": self.world.counts.get("job", 0),
                "records_read": {reader.name: len(reader.addresses) for reader in self.readers},
                "violations": collections.Counter(f"{one.promise} {one.kind}" for one in violations)}

    def _define(self, kind, definition, topic_filter):
        request = urllib.request.Request(f"http://127.0.0.1:{self.world.nodes[0].process.admin_port}/api/v1/{kind}",
                                         json.dumps(definition).encode(), {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=DEADLINE_S):
            self.world.tell("defined", definition["name"], filter=topic_filter, is_queue=kind == "queues")

    def _start_clients(self):
        world = self.world
        self.publishers = [CountingPublisher(world, f"p-{number}", MESSAGES_PER_S, durable, version, breaks_s=10)
                           for number, (durable, version) in enumerate(((True, 5), (True, 4), (False, 5)))]
        self.readers = [Reader(world, "r-durable", "all", durable=True, stays_s=3),
                        Reader(world, "r-recent", "all", start="-2s", stays_s=3),
                        *(Reader(world, f"r-{queue['name']}-dead", f"{queue['name']}.dead", durable=True) for queue in QUEUES)]
        world.actors = [*self.publishers, *self.readers,
                        *(Member(world, f"o-{number}", "ordered", "$queue/ordered", durable=number == 0, stays_s=3)
                          for number in range(3))]
        self._scale(1)

    def _scale(self, count):
        while len(self.members) > count:
            member = self.members.pop()
            member.vanish()
            self.world.actors.remove(member)
        for number in range(len(self.members), count):
            subscription = "$share/jobs/n/#" if number % 5 == 4 else "$queue/jobs"
            self.members.append(Member(self.world, f"m-{number}", "jobs", subscription, durable=number % 2 == 1))
            self.world.actors.append(self.members[-1])

    def _scale_up_beside_backlog(self):
        """Publishers rest meanwhile, because each append would wake a member that the broker has overlooked."""
        self._set_traffic(MESSAGES_PER_S, are_members_stalled=True)
        wanted = self._count_accepted() + BACKLOG
        self._run_until(lambda: self._count_accepted() >= wanted, "a backlog")
        self._scale(MEMBERS_MAX)
        self._set_traffic(0, are_members_stalled=True)
        self._kill_nodes()
        self._run_until(lambda: all(member.has_full_window() for member in self.members), "idle members to get the backlog")
        self._set_traffic(MESSAGES_PER_S, are_members_stalled=False)

    def _set_traffic(self, rate, are_members_stalled):
        for publisher in self.publishers:
            publisher.rate = rate
        for member in self.members:
            member.is_stalled = are_members_stalled

    def _count_accepted(self):
        return sum(publisher.accepted for publisher in self.publishers)

    def _kill_nodes(self):
        self._run_for(self.random.uniform(0, self.random.choice((0.05, 1))))
        count = min(self.random.choice((1, 1, 1, 1, 2, 3)), self.options.kills - self.faults["kill"])
        for node in self.random.sample(self.world.nodes, count):
            node.kill(self.random.choice((0, 0.3, 3)))
            self.faults["kill"] += 1
            print(f"{self.world.now():7.1f} s  kill {self.faults['kill']}: {node.name}; members: {len(self.members)}", flush=True)
        self._wait_for_nodes()

    def _pause_node(self):
        node = self.random.choice(self.world.nodes)
        self._run_for(self.random.uniform(0, 0.5))
        node.pause()
        self.faults["pause"] += 1
        self._run_for(self.random.uniform(0.1, 4))
        node.resume()
        self._wait_for_nodes()

    def _wait_for_nodes(self):
        self._run_until(lambda: all(node.ready() for node in self.world.nodes), "all nodes to be ready", poll_s=0.05)

    def _drain(self):
        world = self.world
        world.draining = True
        self.readers.append(Reader(world, "r-final", "all"))
        world.actors.append(self.readers[-1])
        self._scale(MEMBERS_MAX)
        self._run_until(lambda: all(publisher.idle() for publisher in self.publishers), "all messages to be acknowledged")
        # A QoS 2 message may still be in an outbox after its PUBCOMP.
        for quiet_s in (0, 3, 15):
            self._run_for(quiet_s)
            self._run_until(self._is_consumed, "all consumers to reach the end", poll_s=0.2,
                            deadline_s=DEADLINE_S + self.options.kills)
            world.tell("drained", "run")
            if not any(violation.kind == "lost" for violation in check(world.history)):
                return

    def _is_consumed(self):
        try:
            queues, streams = (self.world.nodes[0].ask(f"/api/v1/{kind}")[kind] for kind in ("queues", "streams"))
        except OSError:
            return False
        sizes = {stream["definition"]["name"]: int(stream.get("messages", 0)) for stream in streams}
        return (not any(one.get("partial") or int(one.get("lag_messages", 0)) for one in queues + streams)
                and all(len(reader.addresses) == sizes[reader.source] for reader in self.readers if reader.start == "earliest"))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kills", type=int, default=3, help="number of node kills (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=SEED, help="default: TERN_TEST_SEED, or 1")
    parser.add_argument("--logs", metavar="FOLDER", help="save the brokers' logs and the history in this directory")
    return StreamRun(parser.parse_args()).execute(check)


if __name__ == "__main__":
    sys.exit(main())
