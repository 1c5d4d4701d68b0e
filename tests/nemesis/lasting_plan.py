"""Chooses the faults of one round of lasting.py. They spare a core of nodes that holds a quorum of every Raft group."""

import itertools
import typing

# The unit and the possible values of each kind's parameter.
DEGRADATIONS = {"slow": ("kbit/s", (8, 32, 128)), "lossy": ("%", (20, 40, 70)),
                "flapping": ("s period", (0.6, 1.5, 3, 6, 14)), "large-packets": ("bytes", (576, 1280, 1400))}
LINK_KINDS = ("cut", "reset", *DEGRADATIONS)
NODE_KINDS = ("hung-disk", "hung-thread", "pause")
KINDS = LINK_KINDS + NODE_KINDS


class Fault(typing.NamedTuple):
    kind: str
    nodes: tuple  # the number of a node, or those of a sender and a receiver
    is_one_way: bool = False
    value: float = 0

    def list_directions(self):
        return [self.nodes] if self.is_one_way else [self.nodes, self.nodes[::-1]]

    def __str__(self):
        where = ("->" if self.is_one_way else "<->").join(map(str, self.nodes))
        return f"{self.kind} {where}" + (f" ({self.value} {DEGRADATIONS[self.kind][0]})" if self.value else "")


def get_deadline_s(faults):
    return 30 if any(fault.kind in DEGRADATIONS for fault in faults) else 10


def list_cores(count, groups):
    """Returns the proper subsets of the nodes that have a majority of each set of voters in `groups`."""
    return [set(core) for size in range(1, count) for core in itertools.combinations(range(count), size)
            if all(2 * len(voters.intersection(core)) > len(voters) for voters in groups)]


def draw_plan(random, count, groups, leader, kind, role):
    """Returns a core and the faults around it. `kind` is "random", or one of KINDS for a single fault. If `role` is
    "leader", the directory's leader is outside the core; if it is "follower", neither it nor its links have a fault."""
    spares_leader = role == "follower" if role else random.random() < 0.5
    core = random.choice([core for core in list_cores(count, groups) if (leader in core) == spares_leader])
    outside = sorted(set(range(count)) - core, key=lambda node: node != leader)
    faults = {}  # at most one per node and link
    for node in outside:
        peers = [peer for peer in range(count) if peer != node and (role != "follower" or peer != leader)]
        if kind != "random":
            return core, [_draw_fault(random, kind, (node, random.choice(peers)), False)]
        kinds = random.choices(KINDS, [4 if one == "cut" else 1 for one in KINDS], k=random.choice((1, 1, 2)))
        for peer in random.sample(peers, random.randint(1, len(peers))):
            fault = _draw_fault(random, random.choice(kinds), (node, peer), random.random() < 0.4)
            faults[frozenset(fault.nodes)] = fault
    return core, list(faults.values())


def _draw_fault(random, kind, link, is_one_way):
    if kind in NODE_KINDS:
        return Fault(kind, link[:1])
    value = random.choice(DEGRADATIONS[kind][1]) if kind in DEGRADATIONS else 0
    return Fault(kind, random.choice((link, link[::-1])), is_one_way, value)
