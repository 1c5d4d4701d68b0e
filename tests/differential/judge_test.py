"""The parts of the differential test that need no broker: the table, the verdicts, the generator and the shrinker."""

import json
import pathlib
import sys
import unittest
from unittest import mock

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS / "integration")]

from client import Answer, Message  # noqa: E402
from compare import judge  # noqa: E402
from generate import generate  # noqa: E402
from intended import EXPLANATIONS, LOOP_MARK, MOUNTED_TOPIC  # noqa: E402
from player import Outcome  # noqa: E402
from script import LONG_S, SIDES, format_script  # noqa: E402
from shrink import shrink  # noqa: E402

FIRST, SECOND = Message("a/x", "c2:1:0", 1, False), Message("a/x", "c2:1:1", 1, False)
PUBLISH = {"do": "publish", "client": "c2", "topic": "a/x"}
WITH_WILL = {"do": "connect", "client": "c1", "will": {"topic": "a/x"}}


def find_kind(theirs, ours, step=PUBLISH, held=(), stalled=None, client="c1", resent=(), log="", earlier=(), **script):
    subscriptions = {client: {one["filter"]: one for one in held}}
    outcomes = [Outcome({client: seen}, {}, subscriptions, set(), set(resent), stall)
                for seen, stall in ((theirs, None), (ours, stalled))]
    return judge({**script, "steps": [*earlier, step]}, len(earlier) + 1, *outcomes, lambda: log)[0].kind


def find_kind_after_outage(theirs, ours, writes, rule, **bridge):
    """`theirs` and `ours` are the payloads that the local and the remote side retain on a/x in the end, or None."""
    outcomes = [Outcome({f"{side} retained": [Message("a/x", payload, 1, True)] if payload else []
                         for side, payload in zip(SIDES, payloads)}, {}, {}, set(), set(), None) for payloads in (theirs, ours)]
    steps = [{"do": "cut"}, *({**PUBLISH, "retain": True, **write} for write in writes), {"do": "mend"}]
    return judge({"bridges": [{"topics": [rule], **bridge}], "steps": steps}, len(steps), *outcomes, lambda: "")[0].kind


class Table(unittest.TestCase):
    def setUp(self):
        table = (TESTS.parent / "deploy/docs/mosquitto.md").read_text().split("\n## Differences\n")[1].split("\n## ")[0]
        self.rows = [line[2:-2].split(" | ") for line in table.splitlines() if line.startswith("| ")][1:]

    def test_every_explanation_is_a_row(self):
        self.assertEqual({LOOP_MARK, MOUNTED_TOPIC, *(one.row for one in EXPLANATIONS)} - {row[0] for row in self.rows}, set())

    def test_every_row_has_a_reason(self):
        self.assertEqual([row for row in self.rows if len(row) != 4 or not all(row)], [])


class Verdicts(unittest.TestCase):
    def test_a_lost_repeated_or_changed_message_differs(self):
        self.assertFalse(find_kind([FIRST], [FIRST]))
        for ours in ([], [FIRST, FIRST], [FIRST._replace(qos=0)], [FIRST._replace(retain=True)]):
            self.assertTrue(find_kind([FIRST], ours), ours)

    def test_a_stall_differs(self):
        self.assertTrue(find_kind([], [], stalled="a marker"))

    def test_order_counts_for_one_publisher_only(self):
        other = FIRST._replace(payload="c3:1:0")
        self.assertEqual(find_kind([FIRST, SECOND], [SECOND, FIRST]), ("order",))
        self.assertFalse(find_kind([FIRST, other], [other, FIRST]))

    def test_overlap_excuses_no_loss_lower_qos_or_merged_identifiers(self):
        held = [{"filter": "a/#", "qos": 0, "identifier": None}, {"filter": "a/x", "qos": 1, "identifier": None}]
        theirs = [FIRST._replace(qos=0), FIRST]
        self.assertFalse(find_kind(theirs, [FIRST], held=held))
        self.assertTrue(find_kind(theirs, [], held=held))
        self.assertTrue(find_kind(theirs, theirs[:1], held=held))
        held = [{**one, "identifier": number} for number, one in enumerate(held, 1)]
        self.assertTrue(find_kind([FIRST._replace(identifiers=(1,)), FIRST._replace(identifiers=(2,))],
                                  [FIRST._replace(identifiers=(1, 2))], held=held))

    def test_a_reconnect_excuses_only_copies_of_retained_values(self):
        options = {"step": {"do": "mend"}, "resent": [FIRST.payload], "bridges": []}
        self.assertFalse(find_kind([FIRST], [], **options))
        self.assertTrue(find_kind([SECOND], [], **options))
        self.assertTrue(find_kind([FIRST], [], client="local retained", **options))

    def test_a_restart_excuses_only_a_will_that_is_not_due(self):
        will, restart = FIRST._replace(payload="c2:1:will"), {"do": "restart", "side": "local"}
        for delay, step, differs in ((LONG_S, restart, False), (0, restart, True), (LONG_S, PUBLISH, True)):
            connect = {"do": "connect", "client": "c2", "properties": {"session_expiry_interval": LONG_S},
                       "will": {"properties": {"will_delay_interval": delay}}}
            self.assertEqual(bool(find_kind([will], [], step, earlier=[connect])), differs)

    def test_a_will_of_an_ended_session_may_arrive_during_a_later_step(self):
        will = FIRST._replace(payload="c1:1:will")
        drop, leave, subscribe, clean = ({"do": do, "client": "c1"} for do in ("drop", "disconnect", "subscribe", "connect"))
        resume = {**clean, "resume": True}
        for expiry, steps, differs in ((0, [drop], False), (0, [{**leave, "with_will": True}], False),
                                       (LONG_S, [drop, clean], False), (LONG_S, [drop], True), (0, [subscribe], True),
                                       (0, [leave], True), (0, [leave, clean], True), (LONG_S, [drop, resume, clean], True)):
            connect = {**clean, "properties": {"session_expiry_interval": expiry},
                       "will": {"properties": {"will_delay_interval": LONG_S}}}
            self.assertEqual(bool(find_kind([], [will], client="c3", earlier=[connect, *steps])), differs, steps)

    def test_a_closed_connection_excuses_only_its_own_will(self):
        step, closed = {**PUBLISH, "client": "c1"}, Answer("closed", 0x95)
        for payload, answers, differs in (("c1:1:will", [closed], False), ("c2:1:will", [closed], True), ("c1:1:will", [], True)):
            self.assertEqual(bool(find_kind([FIRST._replace(payload=payload), *answers], answers, step,
                                            earlier=[WITH_WILL])), differs)

    def test_a_takeover_excuses_the_will_with_and_without_disconnect(self):
        step, will = {"do": "connect", "client": "c1", "resume": True}, FIRST._replace(payload="c1:1:will")
        for answers, differs in (([Answer("closed", None)], False), ([Answer("closed", 0x8E)], False), ([], True)):
            self.assertEqual(bool(find_kind(answers, [*answers, will], step, earlier=[WITH_WILL])), differs)

    def test_an_offline_queue_excuses_no_duplicate_and_no_other_topic(self):
        options = {"step": {"do": "connect", "client": "c1", "resume": True}, "held": [{"filter": "a/#", "identifier": None}],
                   "settings": {"per_listener_settings": True}}
        with mock.patch("intended.VERSION", (2, 0, 21)):
            self.assertFalse(find_kind([], [FIRST, SECOND], **options))
            other = FIRST._replace(topic="b")
            for theirs, ours in (([], [FIRST, FIRST]), ([FIRST], [FIRST, FIRST]), ([], [other]), ([FIRST], [])):
                self.assertTrue(find_kind(theirs, ours, **options), ours)
        with mock.patch("intended.VERSION", (2, 0, 11)):
            self.assertTrue(find_kind([], [FIRST], **options))

    def test_a_replaced_value_of_qos_2_must_be_the_newer_on_both_sides(self):
        old, new = "c2:2:0", "c2:3:0"
        for qos, ours, differs in ((2, (new, new), False), (2, (old, old), True), (2, (new, None), True), (1, (new, new), True)):
            kind = find_kind_after_outage((new, old), ours, [{"qos": qos}, {"qos": 1}], "a/# out 2")
            self.assertEqual(bool(kind), differs, ours)

    def test_a_remote_session_excuses_only_a_value_that_was_deleted(self):
        for write, differs in (({"qos": 1, "empty": True}, False), ({"qos": 1}, True)):
            self.assertEqual(bool(find_kind_after_outage(("r1:1:0", "r1:1:0"), (None, None), [{"client": "r1", **write}],
                                                         "a/# both 1", bridge_protocol_version="mqttv50")), differs)

    def test_no_shared_group_may_be_joined_that_the_plugin_refuses(self):
        for topic_filter, differs in (("a/#", False), ("$share/g/a/#", True)):
            step = {"do": "subscribe", "client": "c1", "filters": [{"filter": topic_filter}]}
            theirs, ours = ([Answer("SUBACK", (topic_filter, code))] for code in (0x87, 0))
            self.assertEqual(bool(find_kind(theirs, ours, step, dynsec={})), differs)

    def test_a_warning_excuses_only_the_filters_of_its_own_group(self):
        log = r'role r: the literal grant of \"$share/g/a/+\" also allows joining that group with narrower filters'
        for topic_filter, differs in (("$share/g/a/x", False), ("$share/h/a/x", True), ("$share/g/b/x", True)):
            step = {"do": "subscribe", "client": "c1", "filters": [{"filter": topic_filter}]}
            theirs, ours = ([Answer("SUBACK", (topic_filter, code))] for code in (0x87, 0))
            self.assertEqual(bool(find_kind(theirs, ours, step, log=log, dynsec={})), differs)


class Scripts(unittest.TestCase):
    def test_a_seed_has_one_script_which_survives_its_file(self):
        for seed in range(50):
            self.assertEqual(json.loads(format_script(generate(seed))), generate(seed))
        self.assertNotEqual(generate(1), generate(2))

    def test_shrinking_keeps_only_what_the_failure_needs(self):
        def fails(script):
            return any(step.get("qos") == 2 for step in script["steps"]) and {"do": "cut"} in script["steps"]

        steps = [PUBLISH, {"do": "cut"}, {"do": "cut"}, {**PUBLISH, "qos": 2, "retain": True}, {"do": "mend"}]
        self.assertEqual(shrink({"settings": {"persistence": True}, "steps": steps}, lambda scripts: map(fails, scripts)),
                         {"steps": [{"do": "cut"}, {**PUBLISH, "qos": 2}]})


if __name__ == "__main__":
    unittest.main()
