"""Plays a script on Mosquitto, then on TernMQ, and finds the first difference that the manual does not explain."""

import collections
import dataclasses
import time

from support.broker_process import SLOWNESS, broker_program

from client import Message
from intended import EXPLANATIONS, LOOP_MARK, MOUNTED_TOPIC, Difference, remove_loop_marks, remove_mount_points
from player import Player
from world import World

PATIENCE_S = 15 * SLOWNESS


@dataclasses.dataclass
class Verdict:
    steps: int = 0  # how many were compared
    explained: collections.Counter = dataclasses.field(default_factory=collections.Counter)
    kind: tuple = ()  # of the unexplained difference; shrinking preserves it
    report: str = ""
    log: str = ""


def subtract(events, others):
    return list((collections.Counter(events) - collections.Counter(others)).elements())


def find_reordered(steps, theirs, ours):
    """MQTT orders the live messages of one publisher with one topic and QoS. Returns those that came in another order."""
    def list_flows(events):
        flows = collections.defaultdict(list)
        for one in dict.fromkeys(events):
            if one in common and isinstance(one, Message) and one.payload and not one.retain and "will" not in one.payload:
                publisher, number = one.payload.split(":")[:2]
                flows[one.topic, one.qos, steps[int(number) - 1].get("qos"), one.identifiers, publisher].append(one)
        return flows

    common = set(theirs) & set(ours)
    found = list_flows(ours)
    return [(flow, found[key]) for key, flow in list_flows(theirs).items() if flow != found[key]]


def judge(script, number, theirs, ours, log):
    """Returns the verdict on one step, and whether later steps can still be compared."""
    verdict, goes_on, lines = Verdict(1), not theirs.stalled and not ours.stalled, []
    if theirs.stalled == ours.stalled == "the broker to start":
        return verdict, False
    if ours != (ours := remove_loop_marks(script, ours)):
        verdict.explained[LOOP_MARK] += 1
    if theirs != (theirs := remove_mount_points(script, theirs)):
        verdict.explained[MOUNTED_TOPIC] += 1
    # If only one run made a survey, its observer saw a retained message that the other's did not.
    names = {*theirs.seen, *ours.seen} - {name for name in {*theirs.seen} ^ {*ours.seen} if name.endswith(" retained")}
    for name in sorted(names) if goes_on else [None]:
        expected, found = theirs.seen.get(name, []), ours.seen.get(name, [])
        difference = Difference(script, number, name, theirs, ours, subtract(expected, found), subtract(found, expected), log)
        for explanation in EXPLANATIONS:
            if difference.remains() and explanation.apply(difference):
                verdict.explained[explanation.row] += 1
                goes_on &= not explanation.is_final
        if difference.remains() and name is None:
            verdict.kind = ("stalled", theirs.stalled, ours.stalled)
            lines += [f"  {who} waited in vain for {one.stalled}" for who, one in (("Mosquitto", theirs), ("TernMQ", ours))
                      if one.stalled]
        elif difference.remains():
            verdict.kind = verdict.kind or tuple(type(events[0]).__name__ if events else None
                                                 for events in (difference.missing, difference.extra))
            lines += [f"  {name}, only with Mosquitto: {one}" for one in difference.missing]
            lines += [f"  {name}, only with TernMQ:    {one}" for one in difference.extra]
        elif name != "workers":
            for flows in find_reordered(script["steps"], expected, found):
                verdict.kind = verdict.kind or ("order",)
                lines += [f"  {name}, order with {who}: {[one.payload for one in flow]}"
                          for who, flow in zip(("Mosquitto", "TernMQ"), flows)]
    verdict.report = "\n".join(lines)
    return verdict, goes_on


def compare(script, nodes=1, patience_s=PATIENCE_S):
    steps = [{"do": "start"}, *script["steps"]]
    expected = []
    with World(script, "mosquitto", 1, max(PATIENCE_S, 15)) as world:
        player = Player(script, world)
        while len(expected) < len(steps) and not (expected and expected[-1].stalled):
            expected.append(player.play(len(expected), steps[len(expected)]))

    total = Verdict()
    with World(script, broker_program(), nodes, patience_s) as world:
        player, read_log = Player(script, world), world.brokers["local"].read_log
        for number, (step, theirs) in enumerate(zip(steps, expected)):
            ours = player.play(number, step)
            verdict, goes_on = judge(script, number, theirs, ours, read_log)
            # No barrier covers all of TernMQ's threads and nodes, so what is missing may still come.
            end, pause_s = time.monotonic() + patience_s / 3, 0.005
            while verdict.kind and not ours.stalled and time.monotonic() < end:
                ours = player.look_again(pause_s)
                verdict, goes_on = judge(script, number, theirs, ours, read_log)
                pause_s = min(2 * pause_s, 0.5)
            total.steps += 1
            total.explained += verdict.explained
            if verdict.kind:
                total.kind, total.report, total.log = verdict.kind, f"step {number}: {step}\n{verdict.report}", read_log()
            if verdict.kind or not goes_on:
                break
    return total
