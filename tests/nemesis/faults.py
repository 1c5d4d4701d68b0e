"""What happens to the nodes of a cluster: one fault after another, chosen at random, with a calm now and
then in which everything must heal.

A fault is a generator that is continued once in every turn of the world, so it reads from top to bottom
and takes no time away from the clients.
"""

from support.broker_process import SLOWNESS
from world import Stuck

KINDS = ("kill", "leader", "pause", "hang", "all", "rolling", "cut", "slow", "lossy", "full", "lost", "join", "leave", "clock",
         "slow-disk")
OF_DISK = frozenset(("full", "slow-disk"))  # these need faulty_disk.py
OF_NETWORK = frozenset(("cut", "slow", "lossy"))  # these need network.py
LATER = 3  # nodes that can join
HEAL_DEADLINE_S = 90.0  # clients of a node that leaves have 30
HANG_S = 5.0
POLL_S = 0.1
JUMPS_S = (0, 2, 60, 3600, 400 * 86400)


class Faults:
    """kinds: some of KINDS; pace_s: mean time between the end of a fault and the next one; overlap: the share of
    faults after which the next one does not wait until all nodes are ready."""

    def __init__(self, world, cluster, kinds, pace_s, overlap):
        self.world, self.cluster, self.kinds, self.pace_s, self.overlap = world, cluster, kinds, pace_s, overlap
        self.random = world.random
        self.count = 0
        self._whole = True  # all nodes were ready when last seen, and nothing was done to them since
        self._running, self._calm_at = None, self._next_calm()

    def act(self, now):
        """Once in every turn."""
        if self._running is None:
            if now >= self._calm_at:
                self._running = self._heal()
            else:
                self._running = self._strike(self.random.choice(self.kinds))
        try:
            next(self._running)
        except StopIteration:
            self._running = None

    @property
    def busy(self):
        """In the middle of a fault, such as between two words to a node that is to leave."""
        return self._running is not None

    def calm(self):
        """Takes back what lasts: everything runs and is linked again."""
        self.cluster.mend()
        for node in self.cluster.nodes:
            node.resume()
            if node.disk:
                node.disk.fill(False)
                node.disk.slow(0)

    # The faults

    def _strike(self, kind):
        yield from self._pass(self.random.expovariate(1 / self.pace_s))
        self.count += 1
        yield from getattr(self, "_" + kind.replace("-", "_"))()
        if self._lets_heal():
            yield from self._until_ready()

    def _lets_heal(self):
        """Else the next fault meets a cluster that has not got over this one."""
        return self.random.random() >= self.overlap

    def _kill(self):
        self._kill_one(self.random.choice(self.cluster.members))
        yield

    def _leader(self):
        node = self.cluster.leading()
        if node:
            self._kill_one(node)
        yield

    def _kill_one(self, node):
        if node.up:
            node.kill(self._away(), **self._facts(node))
            self._whole = False

    def _pause(self):
        """Up to 30 s, half of the times within a lease."""
        yield from self._pause_one(self.random.choice(self.cluster.members), 0.1 * 300 ** self.random.random())

    def _hang(self):
        """The leading node, for so long that the others have to go on without it."""
        yield from self._pause_one(self.cluster.leading(), HANG_S)

    def _pause_one(self, node, seconds):
        if not node or not node.up:
            return
        node.pause(**self._facts(node))
        self._whole = False
        yield from self._pass(seconds)
        node.resume()

    def _all(self):
        self._whole = False
        for node in self.cluster.nodes:
            if node.up:
                node.kill(self._away())
        yield

    def _rolling(self):
        yield from self._until_ready()
        for node in self.cluster.members:
            starts = node.starts
            node.send_away(self.random.choice((0, 0.3, 2)), **self._facts(node))
            self._whole = False
            yield from self._until(lambda: node.starts > starts, f"{node.name} to end after SIGTERM")
            yield from self._until_ready()

    def _lost(self):
        """A node comes back with an empty disk. Two such at a time are more than three copies bear, so the others
        have everything before."""
        yield from self._until_ready()
        node = self.random.choice(self.cluster.members)
        yield from self._until(lambda: self.cluster.has_copies_besides(node), f"others to have what {node.name} has", POLL_S)
        self._kill_one(node)
        node.lose_disk()
        if self._lets_heal():
            yield from self._until(lambda: node.up, f"{node.name} to start")
            began = self.world.now()
            yield from self._until(lambda: node.ready() and self.cluster.has_all_copies(), "three copies again", POLL_S)
            self.world.tell("copied", node.name, took_s=self.world.now() - began)

    def _join(self):
        """A node comes that has an empty disk, or the one that it has left with. One at a time: so many as found a
        cluster could found another one. Where all are there, one leaves."""
        yield from self._until_ready()
        away = [node for node in self.cluster.nodes if not node.member]
        if away:
            self.cluster.join(self.random.choice(away))
            self._whole = False
        else:
            yield from self._leave()

    def _leave(self):
        """One of all nodes goes for good, founders too. Where only so many are there as founded it, one joins."""
        yield from self._until_ready()
        members = self.cluster.members
        if len(members) > self.cluster.founders:
            node, through = self.random.choice(members), self.random.choice(members)
            facts = self._facts(node)
            self._whole = False
            yield from self._until(lambda: not node.member or node.leave(through, **facts),
                                   f"{through.name} to have {node.name} leave", POLL_S)
        else:
            yield from self._join()

    def _cut(self):
        """One direction, both, or a node from all others."""
        self._whole = False
        numbers = [number for number, node in enumerate(self.cluster.nodes) if node.member]
        one, other = self.random.sample(numbers, 2)
        how = self.random.choice(("one way", "both ways", "alone", "deaf", "mute"))
        for peer in numbers:
            if peer == one or (how in ("one way", "both ways") and peer != other):
                continue
            if how != "deaf":
                self.cluster.cut(one, peer)
            if how in ("both ways", "alone", "deaf"):
                self.cluster.cut(peer, one)
        yield from self._pass(self.random.choice((0.3, 1.0, 3.0, 8.0)) * self.random.uniform(0.5, 1))
        self.cluster.mend()

    def _slow(self):
        """A node's line to the others is narrow: at the narrowest less gets through than clients send."""
        self._whole = False
        self.cluster.slow(self._number(), self.random.choice((200, 1000, 5000)))
        yield from self._pass(self.random.choice((1.0, 3.0, 8.0)))
        self.cluster.mend()

    def _lossy(self):
        self._whole = False
        self.cluster.lose(self._number(), self.random.choice((0.01, 0.05, 0.2)))
        yield from self._pass(self.random.choice((1.0, 3.0, 8.0)))
        self.cluster.mend()

    def _full(self):
        """A node's files cannot grow."""
        self._whole = False
        node = self.random.choice(self.cluster.members)
        self.world.tell("full", node.name)
        node.disk.fill(True)
        yield from self._pass(self.random.choice((0.5, 2.0, 6.0)))
        node.disk.fill(False)

    def _slow_disk(self):
        """The syncs of the leader, of any node or of all nodes are slow or hang, often for long enough to move leadership."""
        self._whole = False
        members = self.cluster.members
        one = self.random.choice(members)
        nodes = self.random.choice(([self.cluster.leading() or one], [one], members))
        sync_s = self.random.choice((0.4, 1.0, 60.0))
        for node in nodes:
            self.world.tell("slow disk", node.name, sync_s=sync_s)
            node.disk.slow(sync_s)
        yield from self._pass(self.random.choice((2.0, 7.0, 10.0)))
        for node in nodes:
            node.disk.slow(0)

    def _clock(self):
        """A node's time of day jumps, and stays wrong through all that follows."""
        self.cluster.set_clock(self.random.choice(self.cluster.members), self.random.choice(JUMPS_S) * self.random.choice((-1, 1)))
        yield

    # The calm

    def _heal(self):
        self.calm()
        yield from self._until_ready()
        yield from self._pass(self.random.uniform(0.5, 2))
        self._calm_at = self._next_calm()

    def _next_calm(self):
        return self.world.now() + self.random.uniform(5, 15)

    # Waiting

    def _pass(self, seconds):
        end = self.world.now() + seconds
        yield
        while self.world.now() < end:
            yield

    def _until(self, condition, what, poll_s=0.0):
        end = self.world.now() + HEAL_DEADLINE_S * SLOWNESS
        while not (value := condition()):
            if self.world.now() > end:
                self.world.tell("fault", "run", text=f"waited {HEAL_DEADLINE_S} s in vain for {what}")
                raise Stuck(what)
            yield from self._pass(poll_s)
        return value

    def _until_ready(self):
        for node in self.cluster.nodes:
            yield from self._until(node.settled, f"{node.name} to be ready, or to have left", POLL_S)
        self._whole = True

    # Facts

    def _number(self):
        """Of a random member."""
        return self.random.choice([number for number, node in enumerate(self.cluster.nodes) if node.member])

    def _away(self):
        return self.random.choice((0, 0.1, 0.5, 3, 6))

    def _facts(self, node):
        """For figures.py: whether this hit the leading node of a whole cluster."""
        return {"whole": self._whole, "leads": self.cluster.leading() is node}
