#!/usr/bin/python3
"""Three nodes write two sinks to PostgreSQL. Kills, pauses and restores, while clients publish.

    TERNMQ=build/release/bin/ternmq tests/nemesis/sink_nemesis.py --faults 100 --seed 7

Checks G12 (checks_sinks.py). The seed repeats the choices, but not the brokers' timing.
Exit code: 0 passed, 1 violations, 2 the run did not finish.
"""

import argparse
import collections
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from scripted_run import BROKER_SETTINGS, ScriptedRun  # noqa: E402  (makes the test support importable)
from actors import Publisher  # noqa: E402
from checks_sinks import BAD_EVERY, check  # noqa: E402
from client import decode  # noqa: E402
from cluster import Cluster  # noqa: E402
from stream_actors import Reader  # noqa: E402
from support.postgresql import Postgresql  # noqa: E402
from support.seed import SEED  # noqa: E402

MESSAGES_PER_S = 100  # of each publisher
STREAM = {"name": "all", "filters": ["n/#"], "partitions": 4, "max_bytes": "1GiB"}
SINKS = ({"name": "shared", "stream": "all", "filter": "n/#"}, {"name": "own", "filter": "n/+/0"})
# No unique index hides a repeat. The trigger keeps transactions open, so that most faults hit one.
TABLE = """
    CREATE TABLE {name} (place serial, id text, topic text,
                         payload text CHECK (substring(payload FROM ' ([0-9]+)[|]')::int % {bad_every} <> 0));
    CREATE OR REPLACE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.01); RETURN NULL; END';
    CREATE TRIGGER linger AFTER INSERT ON {name} EXECUTE FUNCTION linger();"""


class SinkRun(ScriptedRun):
    def __init__(self, options, database):
        super().__init__(options)
        self.database = database
        self.publishers, self.readers = [], []

    def play(self):
        self._start()
        faults = []
        for number in range(1, self.options.faults + 1):
            faults = faults or self.random.sample(
                [self._kill_nodes, self._kill_nodes, self._pause_node, self._crash_database, self._pause_database,
                 self._restore_database], 6)
            self._await_new_rows()
            self._run_for(self.random.uniform(0, 0.5))
            fault = faults.pop()
            name = fault.__name__.replace("_", " ").strip()
            self.faults[name] += 1
            print(f"{self.world.now():7.1f} s  fault {number}: {name}", flush=True)
            fault()
            self._run_until(lambda: all(node.ready() for node in self.world.nodes), "all nodes to be ready", poll_s=0.05)
        self._drain()

    def summarize(self, violations):
        return {"seed": self.options.seed, "seconds": round(self.world.now(), 1), "faults": self.faults,
                "rows": self.world.counts.get("row", 0), "dead_letters": sum(len(reader.addresses) for reader in self.readers),
                "frozen_sessions_ended": self.database.log().count("due to administrator command"),
                "violations": collections.Counter(f"{one.promise} {one.kind}" for one in violations)}

    def _start(self):
        world = self.world
        self.database.query("".join(TABLE.format(name=sink["name"], bad_every=BAD_EVERY) for sink in SINKS))
        target = {"url": self.database.url, "columns": {name: f"{{{name}}}" for name in ("id", "topic", "payload")}}
        sinks = [{**sink, "batch": {"wait": "1ms"}, "timeout": "2s", "retry": {"min": "50ms", "max": "300ms"},
                  "postgresql": {**target, "table": sink["name"]}} for sink in SINKS]
        cluster = Cluster(world, 3, {**BROKER_SETTINGS, "streams": [STREAM], "sinks": sinks})
        world.nodes = cluster.nodes
        cluster.start()
        self._run_until(lambda: all(map(self._is_written, world.nodes)), "the sinks to start", poll_s=0.1)
        for sink in SINKS:
            world.tell("defined", sink["name"], filter=sink["filter"])
        self.publishers = [Publisher(world, f"p-{number}", MESSAGES_PER_S, durable, version, breaks_s=10)
                           for number, (durable, version) in enumerate(((True, 5), (True, 4), (False, 5)))]
        world.actors = [*self.publishers]

    def _await_new_rows(self):
        count = "SELECT count(*) FROM shared"
        before = self.database.query(count)
        self._run_until(lambda: self.database.query(count) != before, "new rows", poll_s=0.2)

    def _kill_nodes(self):
        for node in self.random.sample(self.world.nodes, self.random.choice((1, 1, 1, 1, 2, 3))):
            node.kill(self.random.choice((0, 0.3, 2)))

    def _pause_node(self):
        self._pause(self.random.choice(self.world.nodes), 5)

    def _pause_database(self):
        self._pause(self.database, 3)

    def _pause(self, process, longest_s):
        process.pause()
        self._run_for(self.random.uniform(0.1, longest_s))
        process.resume()

    def _crash_database(self):
        self.database.crash()
        self.database.start(ready=False)
        self._run_until(self.database.is_ready, "PostgreSQL to recover", poll_s=0.2)

    def _restore_database(self):
        dump = self.database.dump()
        self._run_for(self.random.uniform(0.5, 2))
        if self.random.random() < 0.5:
            self._kill_nodes()
        self.database.query(dump + "CHECKPOINT")

    def _drain(self):
        world = self.world
        # An idle partition would notice a restore only after seconds.
        self._await_new_rows()
        self._run_for(2)
        world.draining = True
        self._run_until(lambda: all(publisher.idle() for publisher in self.publishers), "all messages to be acknowledged")
        # Only now, because a refill replaces dead letters.
        self._run_until(lambda: self._is_written(world.nodes[0]), "the sinks to reach the end", poll_s=0.2)
        self.readers = [Reader(world, f"r-{sink['name']}", f"{sink['name']}.dead", durable=True) for sink in SINKS]
        world.actors += self.readers
        seen = set()
        # A QoS 2 message may still be in an outbox after its PUBCOMP.
        for quiet_s in (0, 3, 15):
            self._run_for(quiet_s)
            self._run_until(lambda: self._is_written(world.nodes[0]), "the sinks to reach the end", poll_s=0.2)
            for sink in SINKS:
                self._read_rows(sink["name"], seen)
            world.tell("drained", "run")
            if not any(violation.kind == "lost" for violation in check(world.history)):
                return

    def _read_rows(self, table, seen):
        for line in self.database.query(f"SELECT * FROM {table} ORDER BY place").splitlines():
            place, record_id, topic, payload = line.split("|", 3)
            message, damaged = decode(topic, payload.encode())
            if damaged:
                self.world.tell("fault", table, text=f"damaged payload in row {place}")
            elif (table, place) not in seen:
                seen.add((table, place))
                self.world.tell("row", table, 0, message, source=table, address=tuple(map(int, record_id.split(":")[1:])))

    def _is_written(self, node):
        try:
            sinks = [node.ask(f"/api/v1/sinks/{sink['name']}") for sink in SINKS]
            return (all(sink["state"] == "running" and not sink["partial"] and not int(sink["lag_messages"]) for sink in sinks)
                    and all(len(reader.addresses) == int(sink["dead_letters"]) for reader, sink in zip(self.readers, sinks)))
        except OSError:
            return False


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", type=int, default=6, help="number of kills, pauses and restores (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=SEED, help="default: TERN_TEST_SEED, or 1")
    parser.add_argument("--logs", metavar="FOLDER", help="save the brokers' logs and the history in this directory")
    options = parser.parse_args()
    # A crash loses the last commits, unless the sink overrides this.
    with Postgresql(synchronous_commit="off") as database:
        return SinkRun(options, database).execute(check)


if __name__ == "__main__":
    sys.exit(main())
