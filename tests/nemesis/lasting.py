"""Rounds of faults that stay in place while the cluster must serve (G14). After each repair, all nodes must serve again."""

import contextlib

from checks_service import find_last_outage
from faults import HEAL_DEADLINE_S, POLL_S, Faults
from lasting_plan import LINK_KINDS, draw_plan, get_deadline_s
from service_monitor import TIMEOUT_S, ServiceMonitor, make_subscribers
from support.broker_process import SLOWNESS
from support.hung_thread import stop_store_thread
from world import Stuck

# Nodes, whether the last is an arbiter, and settings. With the last layout, each shard is on three of the five nodes.
LAYOUTS = ((3, False, []), (3, True, []), (5, False, []), (5, False, [("cluster.store_leaders", "2")]))
HOLDS_S = (15, 15, 15, 60)
REMINDER_S = 5


class LastingFaults(Faults):
    def __init__(self, world, cluster, options):
        super().__init__(world, cluster, [options.lasting], options.pace, overlap=0)
        self._role, self._hold_s = options.at, options.hold
        self._repairs = contextlib.ExitStack()
        self._subscribers = make_subscribers(world, len(cluster.nodes[0].ask("/api/v1/cluster/shards")["shards"]))
        world.actors += self._subscribers
        world.outage_s = 30 * SLOWNESS

    def calm(self):
        self._repairs.close()
        super().calm()

    def _strike(self, kind):
        yield from self._until(lambda: all(one.has_been() for one in self._subscribers), "a subscriber in every shard")
        yield from self._pass(self.random.expovariate(1 / self.pace_s))
        yield from self._await_full_service()
        leader, groups = yield from self._until(self._read_placement, "a directory leader and three voters per group", POLL_S)
        core, faults = draw_plan(self.random, len(self.cluster.nodes), groups, leader, kind, self._role)
        self.count += 1
        self._print(f"leader {leader}, core {sorted(core)}: {', '.join(map(str, faults))}")
        yield from self._hold(faults)
        self.calm()
        repaired_at = self.world.now()
        yield from self._await_full_service()
        self._print(f"full recovery {self.world.now() - repaired_at:.1f} s after the repair")

    def _read_placement(self):
        """Returns the directory's leader and the voters of each group as node numbers, or None while they are incomplete."""
        leader, names = self.cluster.leading(), [node.name for node in self.cluster.nodes]
        with contextlib.suppress(OSError):
            if leader and min(map(len, groups := self.cluster.list_voters(leader))) > 2:
                return names.index(leader.name), [set(map(names.index, voters)) for voters in groups]
        return None

    def _hold(self, faults):
        deadline_s = get_deadline_s(faults) * SLOWNESS
        for fault in faults:
            self._inject(fault)
        began = self.world.now()
        ended = began + deadline_s + (self._hold_s or self.random.choice(HOLDS_S)) * SLOWNESS
        remind_at = began
        with contextlib.closing(ServiceMonitor(self.world)) as monitor:
            while (now := self.world.now()) < ended:
                if now >= remind_at:
                    self.world.tell("lasting", "run", faults=", ".join(map(str, faults)))
                    remind_at = now + REMINDER_S
                self._flap(faults, now - began)
                monitor.act(now)
                yield
        attempts = monitor.list_attempts()
        outage = find_last_outage(attempts, monitor.unready, began, ended, TIMEOUT_S)
        waits = [one.served_at - one.began for one in attempts if not one.failure]
        details = (f"limit {deadline_s:.0f} s, held {ended - began:.0f} s; {len(waits)} of {len(attempts)} clients served within "
                   f"{max(waits, default=0):.1f} s; ready: {' '.join(sorted(monitor.ready)) or 'none'}")
        if outage.until > began + deadline_s:
            self._fail(f"{outage.reason} ({details})")
        else:
            self._print(f"service after {outage.until - began:.1f} s ({details})")

    def _inject(self, fault):
        node = self.cluster.nodes[fault.nodes[0]]
        if fault.kind in LINK_KINDS:
            for sender, receiver in fault.list_directions():
                self._break_link(fault, sender, receiver)
        elif fault.kind == "hung-disk":
            node.disk.slow(86400)
        elif fault.kind == "hung-thread":
            self._repairs.enter_context(stop_store_thread(node.process))
        else:
            node.pause()

    def _break_link(self, fault, sender, receiver):
        network = self.cluster.network
        if fault.kind in ("cut", "flapping"):
            self.cluster.cut(sender, receiver)
            return
        self.cluster.weak.update((sender, receiver))
        if fault.kind == "reset":
            network.reset_link(sender, receiver)
        elif fault.kind == "slow":
            network.throttle_link(sender, receiver, fault.value)
        elif fault.kind == "lossy":
            network.drop_random_packets(sender, receiver, fault.value / 100)
        else:
            network.drop_large_packets(sender, receiver, fault.value)

    def _flap(self, faults, elapsed_s):
        for fault in faults:
            if fault.kind == "flapping":
                switch = self.cluster.cut if elapsed_s % fault.value < fault.value / 2 else self.cluster.repair_cut
                for sender, receiver in fault.list_directions():
                    switch(sender, receiver)

    def _await_full_service(self):
        """Waits until all nodes are ready and every server has served a new client."""
        end = self.world.now() + HEAL_DEADLINE_S * SLOWNESS
        missing = names = {node.name for node in self.cluster.nodes}
        servers = {node.name for node in self.cluster.nodes if not node.is_arbiter}
        with contextlib.closing(ServiceMonitor(self.world)) as monitor:
            while missing:
                if self.world.now() > end:
                    self._fail(f"no service on {' '.join(sorted(missing))} after {HEAL_DEADLINE_S:.0f} s without faults")
                    raise Stuck("full recovery")
                monitor.act(self.world.now())
                yield
                missing = (names - monitor.ready) | (servers - {one.node for one in monitor.list_attempts() if not one.failure})

    def _fail(self, text):
        self._print(f"FAILED: {text}")
        self.world.tell("outage", "run", text=f"round {self.count}: {text}")

    def _print(self, text):
        print(f"{self.world.now():7.1f} s  round {self.count}: {text}", flush=True)
