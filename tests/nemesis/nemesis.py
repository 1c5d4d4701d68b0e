#!/usr/bin/python3
"""Kills ternmq with -9 at random moments under a mixed load of real clients, starts it again on the same
data directory, and judges afterwards whether it kept its promises (G1 to G7).

    TERNMQ=build/release/bin/ternmq tests/nemesis/nemesis.py --kills 200 [--seed N] [--report FILE]

--disk says what else is wrong, by a library that is preloaded into the broker (TERN_FAULTY_DISK names it,
build/release/tests/nemesis/libfaulty_disk.so): `forgetful`, each kill is a loss of power that takes what was
not synced; `failing`, some kills are a sync that fails, after which the process has to end by itself; `full`,
now and then files cannot grow for a while. Of these a cluster takes `forgetful` only.

--cluster 3 runs several nodes that are one broker, with clients that go from one to another (through HAProxy
with --haproxy). --fault says what happens to them, several with commas; --kills counts these faults:
`kill`, -9 of a random node; `leader`, of the one that leads; `pause`, SIGSTOP for up to 30 s; `hang`, for 5 s of the one that leads;
`all`, all are killed at once; `rolling`, SIGTERM one after the other; `cut`, packets are lost between nodes, one way or both;
`slow` and `lossy`, what one of them sends the others comes late, or some of it not at all; `full`, the files of one
cannot grow for a while; `lost`, a node comes back with an empty disk; `join`, one more node comes, with an empty disk
or with the one that it has left with; `leave`, a node is told to go for good; `clock`, the time of day of one jumps by
up to 400 days (libjumping_clock.so, which lies beside the other library); `slow-disk`, the syncs of one or all are slow or
hang for a while; `everything`, all of these.

--lasting leaves faults in place around a core of nodes that holds every quorum, and requires service meanwhile (G14,
lasting.py); --kills counts its rounds. Without --cluster the seed chooses 3 nodes, 5, or two servers and an arbiter.
--lasting KIND injects only that fault, on one node or in both directions of one link.

--large BYTES makes one message in 50 large, up to that size, and --fan-out N adds N durable subscribers of one topic.

--hook sends every message and will through an intercepting gRPC hook, whose service is killed and paused as well.

--upgrade-from PROGRAM starts the cluster with an older ternmq; its only fault is a rolling upgrade (upgrade.py).
--splits N then doubles the shards N times, while one node after the other is killed.

--mixed-with PROGRAM runs every second node with another ternmq, and goes on until each node has been killed.

--seconds ends the killing earlier or, with --kills 0, is the length of an undisturbed run. --acts N does that
N times to the same nodes, each time with new clients that are judged by themselves, so a run can last as long
as one likes. The seed is
printed; it repeats the choices of the clients and of the killer as far as the broker's timing allows.
Exit code 0: all promises kept; 1: some were not, each printed with the lines of the history that prove it;
2: the run itself did not come to an end.

world.py runs the clients of actors.py, which tell a history; checker.py judges it.
"""

import argparse
import collections
import json
import os
import random
import shutil
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from world import Stuck, World  # noqa: E402  (makes the test support importable)
import account  # noqa: E402
from actors import cast, make_fan_out  # noqa: E402
from checker import check  # noqa: E402
from cluster import Cluster, Front  # noqa: E402
import faults  # noqa: E402
from faulty_disk import FaultyDisk  # noqa: E402
from farewell import say_farewell  # noqa: E402
from figures import Figures  # noqa: E402
from hook_faults import HookFaults  # noqa: E402
from impatient import FireAndLeave, OftenRefused  # noqa: E402
from lasting import LAYOUTS, LastingFaults  # noqa: E402
import lasting_plan  # noqa: E402
import network  # noqa: E402
from nodes import Node  # noqa: E402
from support import haproxy  # noqa: E402
from support.broker_process import SLOWNESS, broker_program  # noqa: E402
from upgrade import Upgrade  # noqa: E402

SETTINGS = {"mqtt.max_queued_messages": 1000000, "mqtt.max_queued_bytes": "1GiB"}
LIBRARY = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..",
                       "build/release/tests/nemesis/libfaulty_disk.so")
PATIENCE_S = 3.0
SHOWN = 5  # violations of one kind that are printed


class Killer:
    """Chooses moments: after a random time, at once or at the next thing of some kind that clients see,
    such as an acknowledgement; sometimes while the node is still starting."""

    MOMENTS = ("now", "now", "acked", "got", "connack", "suback", "send", "gone")
    busy = False  # a kill takes no time

    def __init__(self, world, node, options):
        self.world, self.node, self.pace_s, self.disk = world, node, options.pace, options.disk
        self._at, self._moment, self._seen = None, "now", 0
        self._room_at = None  # when a full disk has room again

    @property
    def count(self):
        return self.node.kills

    def act(self, now):
        """Kills the node if the moment has come."""
        if "full" in self.disk:
            self._fill(now)
        if not self.node.up or (self.node.disk and self.node.disk.failing):
            self._at = None
        elif self._at is None:
            soon = self.world.random.random() < 0.1
            self._at = now + (self.world.random.uniform(0, 0.1) if soon else 0.1 + self.world.random.expovariate(1 / self.pace_s))
            self._moment = "now" if soon else self.world.random.choice(self.MOMENTS)
        elif now >= self._at:
            seen = self.world.counts.get(self._moment, 0)
            if self._moment != "now" and self._seen == 0:
                self._seen = seen
            elif self._moment == "now" or seen > self._seen or now > self._at + 2:
                self._seen, self._at = 0, None
                self._strike()

    def calm(self):
        """No more faults."""
        if self.node.disk:
            self.node.disk.fill(False)
            self.node.disk.fail(False)

    def _fill(self, now):
        disk = self.node.disk
        if disk.full and now >= self._room_at:
            disk.fill(False)
        elif not disk.full and self.world.random.random() < 0.002:
            disk.fill(True)
            self._room_at = now + self.world.random.uniform(0.1, 2)
            self.world.tell("full", self.node.name)

    def _strike(self):
        if "failing" in self.disk and self.world.random.random() < 0.5:
            self.node.fail_sync()
        else:
            self.node.kill(self.world.random.choice((0, 0, 0.05, 0.3)))


class Run:
    def __init__(self, options):
        self.options = options
        self.world = World(options.seed, options.rest)
        self.world.large_bytes = options.large
        self.cluster = self.lasting = None
        settings, program = {**SETTINGS, **dict(options.set)}, options.upgrade_from or os.environ.get("TERNMQ")
        self.hook = HookFaults(self.world) if options.hook else None
        if self.hook:
            settings.update(self.hook.get_settings())
        if options.cluster:
            self.world.patience_s = PATIENCE_S * SLOWNESS
            later = faults.LATER if {"join", "leave"} & set(options.fault) else 0
            cuttable = bool(options.lasting or faults.OF_NETWORK & set(options.fault))
            self.cluster = Cluster(self.world, options.cluster, settings, program, cuttable, self._disk, later)
            if options.arbiter:
                self.cluster.members[-1].process.settings["node.role"] = "arbiter"
            self.world.nodes = self.cluster.nodes
            for node in self.cluster.nodes[1::2] if options.mixed_with else ():
                node.process.program = options.mixed_with
            if "clock" in options.fault:
                self.cluster.give_clocks(options.clock_library)
        else:
            self.world.nodes = [Node(self.world, "node-0", settings, program, self._disk())]
        self.figures = Figures()
        self.events = 0  # in the histories of acts that are over
        self.earlier = []  # violations in them
        self._shown_at = 0.0

    def _disk(self):
        """One node's."""
        options = self.options
        return FaultyDisk(options.library, "forgetful" in options.disk) if _needs_faulty_disk(options) else None

    def play(self):
        """The whole run; violations."""
        world = self.world
        if self.hook:
            self.hook.service.start()
        if self.cluster:
            self.cluster.start()
            world.front = Front(self.cluster) if self.options.haproxy else None
        else:
            world.nodes[0].start()
        violations = []
        for act in range(self.options.acts):
            if violations:
                self._set_aside(act, violations)
            if act:
                self.events += len(world.history)
                say_farewell(world, self._settle)
            violations = self._act()
        numbers = {}
        if not violations:
            wrong, numbers = account.run(world, self._settle)
            if self.hook:
                self.hook.check_used()
            for node in world.nodes:
                node.stop()
            violations = wrong or check(world.history)
        return violations, numbers

    def _act(self):
        """Its violations."""
        world = self.world
        world.actors = [*cast(world, self.options.load), FireAndLeave(world, "f-eph", durable=False),
                        FireAndLeave(world, "f-dur", durable=True), OftenRefused(world, "p-refused", 20),
                        *make_fan_out(world, self.options.fan_out)]
        self._kill()
        self._drain()
        self.figures.add(world.history)
        return check(world.history)

    def _set_aside(self, act, violations):
        """Tells what an act has found before its history is forgotten: the hours after it may find more."""
        show(violations, self.world.history)
        self.earlier += violations
        if self.options.history:
            write(f"{self.options.history}.{act}", self.world.history)
        if self.options.logs:
            os.makedirs(self.options.logs, exist_ok=True)
            write(os.path.join(self.options.logs, f"history.{act}"), self.world.history)

    def keep_logs(self, folder):
        os.makedirs(folder, exist_ok=True)
        write(os.path.join(folder, "history"), self.world.history)
        for node in self.world.nodes:
            if not node.starts:
                continue
            shutil.copy(node.process.log_path, os.path.join(folder, f"{node.name}.log"))
            for name in os.listdir(node.process.folder):
                if name.startswith("core"):
                    shutil.move(os.path.join(node.process.folder, name), os.path.join(folder, f"{node.name}.{name}"))

    def close(self):
        if self.lasting:
            self.lasting.calm()
        if self.hook:
            self.hook.service.cleanup()
        if self.world.front:
            self.world.front.close()
        if self.cluster:
            self.cluster.close()
        else:
            self.world.nodes[0].process.cleanup()

    def log_tail(self):
        return "\n".join(node.process.log_tail() for node in self.world.nodes)

    @property
    def kills(self):
        return sum(node.kills for node in self.world.nodes)

    def _kill(self):
        options, world = self.options, self.world
        if options.upgrade_from:
            killer = Upgrade(world, self.cluster, os.path.abspath(broker_program()), options.splits)
        elif options.lasting:
            killer = self.lasting = LastingFaults(world, self.cluster, options)
        elif self.cluster:
            killer = faults.Faults(world, self.cluster, options.fault, options.pace, options.overlap)
        else:
            killer = Killer(world, world.nodes[0], options)
        end = world.now() + options.seconds if options.seconds else float("inf")

        def wants_more():
            is_node_spared = options.mixed_with and not all(node.kills for node in world.nodes)
            return killer.count < options.kills or not options.kills or is_node_spared

        while killer.busy or (wants_more() and world.now() < end):
            self._turn()
            if options.kills:
                killer.act(world.now())
            if self.hook:
                self.hook.act(world.now())
        killer.calm()
        if self.hook:
            self.hook.calm()

    def _drain(self):
        """All flows end, everybody who was away comes back, and then it is quiet."""
        world = self.world
        for node in world.nodes:
            node.wait_settled()
        world.draining = True
        for actor in world.actors:
            actor.fetch = True
        self._settle("everything to be answered", until=lambda: all(actor.idle() for actor in world.actors))
        # What is still missing after one quiet second may be late; it is lost after many.
        for quiet_s in (1, 3, 15):
            # The last client may have died just now, and nobody has listened while the history was checked.
            world.last_news = world.now()
            self._settle(f"{quiet_s} s without news", until=lambda: world.now() - world.last_news > quiet_s * SLOWNESS)
            world.tell("drained", "run")
            if all(one.kind == "outage" for one in check(world.history)):
                return
            world.history.pop()
        world.tell("drained", "run")

    def _settle(self, what, until, deadline_s=120):
        end = self.world.now() + deadline_s * SLOWNESS
        while not until():
            if self.world.now() > end:
                waiting = [f"{actor.name} ({actor.state}, {len(actor.flow)} unfinished)"
                           for actor in self.world.actors if not actor.idle()]
                self.world.tell("fault", "run", text=f"waited {deadline_s} s in vain for {what}: {', '.join(waiting)}")
                raise Stuck(what)
            self._turn()

    def _turn(self):
        self.world.round()
        if not self.lasting and time.monotonic() - self._shown_at > 5:
            self._shown_at = time.monotonic()
            counts = self.world.counts
            print(f"{self.world.now():7.1f} s  kills {self.kills}  sent {counts.get('send', 0)}  acknowledged "
                  f"{counts.get('acked', 0)}  got {counts.get('got', 0)}  connections {self.world.connections}", flush=True)


def report(run, violations, numbers, seed):
    world = run.world
    kinds = collections.Counter(f"{one.promise} {one.kind}" for one in run.earlier + violations)
    disks = [node.disk for node in world.nodes if node.disk]
    return {"seed": seed, "kills": run.kills, "writes lost with the power": sum(disk.lost for disk in disks),
            "of them torn": sum(disk.torn for disk in disks), "seconds": round(world.now(), 1),
            "events": run.events + len(world.history),
            "counts": world.counts, "connections": world.connections, "violations": kinds, "account": numbers,
            **({"hook": run.hook.get_report()} if run.hook else {}),
            **({"figures": run.figures.summary()} if run.cluster else {})}


def show(violations, history):
    shown = collections.Counter()
    for one in violations:
        shown[one.kind] += 1
        if shown[one.kind] <= SHOWN:
            print("\n".join(one.lines(history)))
    for kind, count in shown.items():
        if count > SHOWN:
            print(f"... {count - SHOWN} more: {kind}")


def write(path, lines):
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{line}\n" for line in lines)


def arguments():
    parser = argparse.ArgumentParser(description="kill -9 in a loop under load; see the file comment")
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--seconds", type=float, default=0)
    parser.add_argument("--acts", type=int, default=1, help="how often --kills and --seconds are gone through")
    parser.add_argument("--pace", type=float, default=0.6, help="mean seconds from a start to the next kill")
    parser.add_argument("--overlap", type=float, default=0.3, help="share of a cluster's faults that come before it is whole again")
    parser.add_argument("--seed", type=int, default=None)
    parser.add_argument("--report", help="write the JSON report to this file, too")
    parser.add_argument("--history", help="write the last act's history to this file, that of act N with violations to FILE.N")
    parser.add_argument("--logs", help="keep the history, the nodes' logs, and cores, in this folder")
    parser.add_argument("--set", action="append", default=[], type=lambda text: tuple(text.split("=", 1)),
                        help="KEY=VALUE for the broker's configuration")
    parser.add_argument("--disk", default="", help="forgetful, failing, full, or several with commas")
    parser.add_argument("--cluster", type=int, default=0, metavar="NODES", help="run several nodes that are one broker")
    parser.add_argument("--fault", default="kill,leader,pause", help=", ".join(faults.KINDS) + ", several with commas, or everything")
    parser.add_argument("--lasting", nargs="?", const="random", choices=("random", *lasting_plan.KINDS),
                        help="leave faults in place and require service, by default with --load 0.03 --rest 0.15")
    parser.add_argument("--at", choices=("leader", "follower"), help="whether lasting faults hit or spare the directory's leader")
    parser.add_argument("--hold", type=float, metavar="SECONDS", help="how long they outlast the deadline (default: 15 or 60)")
    parser.add_argument("--arbiter", action="store_true", help="the last node of --cluster is an arbiter")
    parser.add_argument("--upgrade-from", type=os.path.abspath, metavar="PROGRAM", help="the older ternmq to upgrade")
    parser.add_argument("--splits", type=int, default=0, metavar="N", help="with --upgrade-from: doublings of the shards")
    parser.add_argument("--mixed-with", type=os.path.abspath, metavar="PROGRAM", help="the ternmq of every second node")
    parser.add_argument("--haproxy", action="store_true", help="all clients of the cluster go through HAProxy")
    parser.add_argument("--hook", action="store_true", help="intercept the load with a service that is killed and paused too")
    parser.add_argument("--load", type=float, default=1.0, help="factor for what is published: 1 is 500 messages a second")
    parser.add_argument("--large", type=int, default=0, metavar="BYTES", help="size of the largest of some large messages")
    parser.add_argument("--fan-out", type=int, default=0, metavar="N", help="further durable subscribers of one topic")
    parser.add_argument("--rest", type=float, default=0.0, metavar="SECONDS",
                        help="clients act in bursts so far apart, which leaves the machine room for other work")
    if parser.parse_args().lasting:
        parser.set_defaults(load=0.03, rest=0.15)
    options = parser.parse_args()
    if options.seed is None:
        options.seed = random.SystemRandom().randrange(1 << 32)
    if options.lasting:
        _check_lasting(parser, options)
    options.disk = [word for word in options.disk.split(",") if word]
    _check_cluster(parser, options)
    options.library = os.path.abspath(os.environ.get("TERN_FAULTY_DISK", LIBRARY))
    if set(options.disk) - {"forgetful", "failing", "full"}:
        parser.error("--disk takes forgetful, failing and full")
    if _needs_faulty_disk(options) and not os.path.exists(options.library):
        parser.error(f"{options.library} is not built: TERN_FAULTY_DISK names the library")
    options.clock_library = os.path.join(os.path.dirname(options.library), "libjumping_clock.so")
    if "clock" in options.fault and not os.path.exists(options.clock_library):
        parser.error(f"{options.clock_library} is not built")
    if options.upgrade_from:
        if not options.cluster or options.acts != 1 or not os.access(options.upgrade_from, os.X_OK):
            parser.error("--upgrade-from needs an executable program, --cluster, and a single act")
        options.kills, options.seconds = 1, 0
    if options.mixed_with and not ("kill" in options.fault and os.access(options.mixed_with, os.X_OK)):
        parser.error("--mixed-with needs an executable program, --cluster, and the fault kill")
    if not options.kills and not options.seconds:
        options.seconds = 10
    return options


def _needs_faulty_disk(options):
    return options.disk or options.lasting in ("random", "hung-disk") or faults.OF_DISK & set(options.fault)


def _check_lasting(parser, options):
    if not options.cluster:
        options.cluster, has_arbiter, settings = LAYOUTS[options.seed % len(LAYOUTS)]
        options.arbiter, options.set = options.arbiter or has_arbiter, settings + options.set
    if options.cluster < 3 or (options.hold is not None and options.hold <= 5):
        parser.error("--lasting needs at least 3 nodes, and a --hold above the 5 s that a client waits")
    if trouble := network.trouble():
        print(f"[  SKIPPED ] no lasting faults: {trouble}", flush=True)
        sys.exit(0)
    print(f"{options.cluster} nodes{', the last an arbiter' if options.arbiter else ''}", *map("=".join, options.set), flush=True)


def _check_cluster(parser, options):
    options.fault = list(faults.KINDS) if options.fault == "everything" else options.fault.split(",")
    if set(options.fault) - set(faults.KINDS):
        parser.error(f"--fault takes {', '.join(faults.KINDS)}")
    networked = faults.OF_NETWORK & set(options.fault)
    if options.haproxy and not haproxy.program():
        parser.error("--haproxy needs HAProxy")
    if not options.cluster:
        options.fault = []
    elif set(options.disk) - {"forgetful"}:
        parser.error("the disks of a cluster may be forgetful only")
    if networked and (trouble := network.trouble()):
        print(f"no {', '.join(sorted(networked))}: {trouble}", flush=True)
        options.fault = [kind for kind in options.fault if kind not in networked]
        if not options.fault:
            sys.exit(0)


def main():
    options = arguments()
    print(f"seed {options.seed}", flush=True)
    run, numbers, stuck = Run(options), {}, False
    try:
        try:
            violations, numbers = run.play()
        except (Stuck, KeyboardInterrupt):
            stuck, violations = True, check(run.world.history)
        text = json.dumps(report(run, violations, numbers, options.seed), indent=2)
        show(violations, run.world.history)
        if violations:
            print(f"--- the end of the broker's log\n{run.log_tail()}\n---")
        print(text)
        for path, lines in ((options.report, [text]), (options.history, run.world.history)):
            if path:
                write(path, lines)
    finally:
        try:
            if options.logs:
                run.keep_logs(options.logs)
        finally:
            run.close()
    return 2 if stuck else 1 if violations or run.earlier else 0


if __name__ == "__main__":
    sys.exit(main())
