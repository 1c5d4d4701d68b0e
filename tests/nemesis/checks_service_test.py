"""The verdict on G14 for made-up rounds, and the choice of faults under which G14 applies."""

import math
import random
import unittest

from checker import check
from checks_service import Attempt, find_last_outage
from history import Event
from lasting_plan import KINDS, Fault, draw_plan, get_deadline_s, list_cores


def serve(node, first, end):
    return [Attempt(node, at, at + 0.5) for at in range(first, end)]


def fail(node, first, end):
    return [Attempt(node, at, failure="no PUBACK") for at in range(first, end)]


def find_service_time(attempts, unready=()):
    return find_last_outage(attempts, unready, 100, 130, timeout_s=5).until - 100


class Verdict(unittest.TestCase):
    def test_service_begins_with_the_first_client_that_came_after_the_fault(self):
        self.assertEqual(find_service_time([Attempt("a", 99, 100.1), *fail("a", 100, 103), *serve("a", 103, 130)]), 3.5)

    def test_a_cluster_without_a_ready_node_does_not_serve(self):
        self.assertEqual(find_service_time([]), math.inf)

    def test_an_acknowledgement_after_the_repair_does_not_count(self):
        self.assertEqual(find_service_time([Attempt("a", 129, 131)]), math.inf)

    def test_service_must_last(self):
        self.assertEqual(find_service_time(serve("a", 100, 120)), math.inf)
        self.assertEqual(find_service_time(serve("a", 100, 112) + serve("a", 120, 130)), 20.5)

    def test_every_ready_node_must_serve_in_time(self):
        self.assertEqual(find_service_time(serve("a", 100, 130) + fail("b", 100, 130)), 25)
        self.assertEqual(find_service_time(serve("a", 100, 130) + [Attempt("b", 115, 121)]), 15)

    def test_a_node_is_excused_only_if_it_stops_being_ready_meanwhile(self):
        attempts = serve("a", 100, 130) + fail("b", 115, 116)
        self.assertEqual(find_service_time(attempts, [("b", 117)]), 0.5)
        self.assertEqual(find_service_time(attempts, [("b", 114), ("c", 117), ("b", 121)]), 15)

    def test_flapping_readiness_is_no_substitute_for_service(self):
        self.assertEqual(find_service_time(fail("a", 100, 130), [("a", at) for at in range(100, 130)]), math.inf)

    def test_an_outage_in_the_history_is_a_violation(self):
        self.assertEqual([one.promise for one in check([Event(1, "outage", "run", info={"text": "round 1"})])], ["G14"])


class Plan(unittest.TestCase):
    def test_a_core_has_a_quorum_of_every_group(self):
        self.assertEqual([core for core in list_cores(5, [{0, 1, 2}, {2, 3, 4}, {0, 1, 3}]) if len(core) < 4],
                         [{0, 2, 3}, {1, 2, 3}])

    def test_faults_of_every_kind_spare_the_core(self):
        kinds = set()
        for seed in range(300):
            core, faults = draw_plan(random.Random(seed), 5, [set(range(5))], 0, "random", None)
            self.assertTrue(faults)
            self.assertFalse([fault for fault in faults if core.issuperset(fault.nodes)])
            kinds.update(fault.kind for fault in faults)
        self.assertEqual(kinds, set(KINDS))

    def test_a_named_fault_hits_the_named_role(self):
        for seed in range(20):
            for role in ("leader", "follower"):
                _, (fault,) = draw_plan(random.Random(seed), 3, [{0, 1, 2}], 1, "cut", role)
                self.assertEqual(1 in fault.nodes, role == "leader")

    def test_only_a_degraded_link_extends_the_deadline(self):
        faults = [Fault("cut", (0, 1)), Fault("hung-disk", (0,))]
        self.assertEqual(get_deadline_s(faults), 10)
        self.assertEqual(get_deadline_s([*faults, Fault("lossy", (0, 2))]), 30)


if __name__ == "__main__":
    unittest.main()
