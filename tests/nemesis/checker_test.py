"""Is the checker awake? For each promise a history that keeps it and one that breaks it."""

import os
import sys
import tempfile
import time
import unittest
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from world import World  # noqa: E402  (makes the test support importable)
from account import find_pending_will_delay_s  # noqa: E402
from actors import Contender  # noqa: E402
from checker import check, check_account  # noqa: E402
from figures import Figures  # noqa: E402
from history import Event, Message, matches  # noqa: E402
from lease_log import LeaseLog  # noqa: E402
from raw_client import CONNACK, PUBACK, PUBLISH, Packet  # noqa: E402


class Story:
    """Writes histories: one line of a test for each thing that happens."""

    def __init__(self):
        self.history = []
        self.conns = 0

    def tell(self, kind, client, conn=0, message=None, **info):
        self.history.append(Event(len(self.history) * 0.01, kind, client, conn, message, info))

    def opens(self, client, durable=True, clean=False, present=None, will=None, **info):
        """A connection with its CONNACK; its number."""
        self.conns += 1
        known = any(event.client == client and event.kind == "connack" for event in self.history)
        self.tell("connect", client, self.conns, will, durable=durable, clean=clean or not durable, **info)
        self.tell("connack", client, self.conns, present=(known and durable) if present is None else present, reason=0)
        return self.conns

    def subscribes(self, client, conn, topic_filter, qos=2):
        self.tell("subscribe", client, conn, filter=topic_filter, qos=qos)
        self.tell("suback", client, conn, filter=topic_filter, qos=qos)

    def sends(self, conn, message, again=False, **info):
        self.tell("send", message.publisher, conn, message, again=again, **info)

    def acked(self, conn, message):
        self.tell("acked", message.publisher, conn, message, by="PUBACK" if message.qos == 1 else "PUBREC", reason=0)

    def publishes(self, conn, message, **info):
        self.sends(conn, message, **info)
        self.acked(conn, message)

    def gets(self, client, conn, message, qos=None, **info):
        self.tell("got", client, conn, message, qos=message.qos if qos is None else qos, topic=message.topic, **info)

    def gone(self, client, conn, by="broker"):
        self.tell("gone", client, conn, by=by)

    def drained(self):
        self.tell("drained", "test")


def message(number, qos=1, topic="n/1/0", publisher="p"):
    return Message(publisher, topic, qos, number)


class Delivery(unittest.TestCase):
    def setUp(self):
        self.story = Story()
        self.p = self.story.opens("p", durable=False)
        self.s = self.story.opens("s")
        self.story.subscribes("s", self.s, "n/#")

    def found(self, drained=True):
        if drained:
            self.story.drained()
        return [violation.kind for violation in check(self.story.history)]

    def test_everything_delivered_is_clean(self):
        for number, qos in enumerate((1, 2, 0)):
            self.story.publishes(self.p, message(number, qos))
            self.story.gets("s", self.s, message(number, qos))
        self.assertEqual(self.found(), [])

    def test_lost(self):
        self.story.publishes(self.p, message(1))
        self.assertEqual(self.found(), ["lost"])

    def test_lost_names_the_lines_that_prove_it(self):
        self.story.publishes(self.p, message(1))
        self.story.drained()
        lines = list(check(self.story.history)[0].lines(self.story.history))
        self.assertIn("G1 lost: s (durable) never got n/1/0 p/q1#1", lines[0])
        self.assertTrue(any("acked" in line for line in lines) and any("suback" in line for line in lines))

    def test_lost_after_pubrec(self):
        self.story.publishes(self.p, message(1, qos=2))
        self.assertEqual(self.found(), ["lost"])

    def test_not_acknowledged_is_not_lost(self):
        self.story.sends(self.p, message(1))
        self.assertEqual(self.found(), [])

    def test_sent_before_leaving_is_owed_without_an_answer(self):
        self.story.sends(self.p, message(1), unanswered=True)
        self.story.sends(self.p, message(2), unanswered=True)
        self.story.gone("p", self.p, by="client")
        self.story.gets("s", self.s, message(1))
        self.assertEqual(self.found(), ["read and lost"])

    def test_sent_before_leaving_is_not_owed_when_a_node_dies(self):
        self.story.sends(self.p, message(1), unanswered=True)
        self.story.gone("p", self.p, by="client")
        self.story.tell("kill", "node-0")
        self.assertEqual(self.found(), [])

    def test_sent_before_the_suback_is_not_owed(self):
        self.story.sends(self.p, message(1, topic="m"))
        self.story.subscribes("s", self.s, "m")
        self.story.acked(self.p, message(1, topic="m"))
        self.assertEqual(self.found(), [])

    def test_taken_over_behind_the_unsubscribe_is_not_owed(self):
        self.story.sends(self.p, message(1))
        self.story.tell("unsubscribe", "s", self.s, filter="n/#")
        self.story.acked(self.p, message(1))
        self.assertEqual(self.found(), [])

    def test_sent_after_the_unsuback_is_a_stranger(self):
        self.story.tell("unsubscribe", "s", self.s, filter="n/#")
        self.story.tell("unsuback", "s", self.s, filter="n/#")
        self.story.publishes(self.p, message(1))
        self.story.gets("s", self.s, message(1))
        self.assertEqual(self.found(), ["stranger"])

    def test_a_new_subscription_may_deliver_before_its_suback(self):
        self.story.tell("unsubscribe", "s", self.s, filter="n/#")
        self.story.tell("unsuback", "s", self.s, filter="n/#")
        self.story.tell("subscribe", "s", self.s, filter="n/#", qos=2)
        self.story.publishes(self.p, message(1))
        self.story.gets("s", self.s, message(1))
        self.assertEqual(self.found(), [])

    def test_never_sent_is_a_stranger(self):
        self.story.gets("s", self.s, message(1))
        self.assertEqual(self.found(), ["stranger"])

    def test_damaged_is_a_stranger(self):
        self.story.publishes(self.p, message(1))
        self.story.gets("s", self.s, message(1), damaged=True)
        self.assertEqual(self.found(), ["stranger"])

    def test_qos_2_twice_also_over_connections(self):
        self.story.publishes(self.p, message(1, qos=2))
        self.story.gets("s", self.s, message(1, qos=2))
        self.story.gone("s", self.s)
        again = self.story.opens("s")
        self.story.gets("s", again, message(1, qos=2), dup=True)
        self.assertEqual(self.found(), ["duplicated"])

    def test_qos_2_twice_through_failover(self):
        for durable, expected in ((True, ["duplicated"]), (False, [])):
            with self.subTest(durable=durable):
                story = Story()
                for node in ("tern-0", "tern-1"):
                    story.tell("start", node)
                publisher, subscriber = story.opens("p", durable=durable), story.opens("s")
                story.subscribes("s", subscriber, "n/#")
                story.publishes(publisher, message(1, 2))
                story.gets("s", subscriber, message(1, 2))
                story.tell("kill", "tern-0")
                story.gets("s", subscriber, message(1, 2))
                self.assertEqual([violation.kind for violation in check(story.history)], expected)

    def test_awaited_in_vain(self):
        self.story.publishes(self.p, message(1))
        self.story.gets("s", self.s, message(1))
        self.story.tell("vain", "s", self.s, message(1))
        self.assertEqual(self.found(), ["missed"])

    def test_qos_1_may_come_again_with_dup(self):
        self.story.publishes(self.p, message(1))
        self.story.gets("s", self.s, message(1))
        self.story.gets("s", self.s, message(1), dup=True)
        self.assertEqual(self.found(), [])

    def test_qos_1_may_come_again_when_it_was_sent_again(self):
        self.story.sends(self.p, message(1))
        self.story.publishes(self.p, message(1), again=True)
        self.story.gets("s", self.s, message(1))
        self.story.gets("s", self.s, message(1))
        self.assertEqual(self.found(), [])

    def test_qos_1_again_for_no_reason(self):
        self.story.publishes(self.p, message(1))
        self.story.gets("s", self.s, message(1))
        self.story.gets("s", self.s, message(1))
        self.assertEqual(self.found(), ["unmarked"])

    def test_the_retained_value_and_the_live_message_are_two_deliveries(self):
        self.story.publishes(self.p, message(1, qos=2))
        self.story.gets("s", self.s, message(1, qos=2), retain=True)
        self.story.gets("s", self.s, message(1, qos=2))
        self.assertEqual(self.found(), [])

    def test_qos_0_twice(self):
        self.story.sends(self.p, message(1, qos=0))
        self.story.gets("s", self.s, message(1, qos=0))
        self.story.gets("s", self.s, message(1, qos=0))
        self.assertEqual(self.found(), ["duplicated"])

    def test_overtaken(self):
        for number in (1, 2):
            self.story.publishes(self.p, message(number))
        for number in (2, 1):
            self.story.gets("s", self.s, message(number))
        self.assertEqual(self.found(), ["overtaken"])

    def test_only_the_repeat_of_what_a_hook_may_have_failed_on_comes_late(self):
        for version, fault, repeated, expected in ((5, True, True, []), (4, True, True, ["overtaken"]),
                                                   (5, False, True, ["overtaken"]), (5, True, False, ["overtaken"])):
            self.setUp()
            self.story.gone("p", self.p, by="client")
            old = self.story.opens("p", durable=False, version=version)
            if fault:
                self.story.tell("hook paused", "hook")
            for number in (1, 2):
                self.story.sends(old, message(number))
            self.story.gone("p", old, by="client")
            self.story.gets("s", self.s, message(2))
            if repeated:
                self.story.publishes(self.story.opens("p", durable=False), message(1), again=True)
            self.story.gets("s", self.s, message(1))
            self.assertEqual(self.found(), expected)

    def test_what_is_sent_again_may_come_late_only_across_an_unsubscribe(self):
        for crossed, expected in ((False, ["overtaken"]), (True, [])):
            self.setUp()
            self.story.sends(self.p, message(1))
            if crossed:
                for kind in ("unsubscribe", "unsuback"):
                    self.story.tell(kind, "s", self.s, filter="n/#")
                self.story.subscribes("s", self.s, "n/#")
            for number in (2, 1):
                self.story.publishes(self.p, message(number), again=number == 1)
                self.story.gets("s", self.s, message(number))
            self.assertEqual(self.found(), expected)

    def test_other_topics_and_qos_may_overtake_and_so_may_second_copies(self):
        for one in (message(1), message(2), message(1, qos=2), message(1, topic="n/2/0")):
            self.story.publishes(self.p, one)
        for one in (message(1, topic="n/2/0"), message(1, qos=2), message(1), message(2)):
            self.story.gets("s", self.s, one)
        self.story.gets("s", self.s, message(1), dup=True)
        self.assertEqual(self.found(), [])

    def test_what_was_sent_before_the_suback_may_come_late(self):
        self.story.sends(self.p, message(1, topic="m"))
        self.story.subscribes("s", self.s, "m")
        for number in (2, 1):
            self.story.publishes(self.p, message(number, topic="m"), again=number == 1)
        for number in (2, 1):
            self.story.gets("s", self.s, message(number, topic="m"))
        self.assertEqual(self.found(), [])

    def test_session_lost(self):
        self.story.gone("s", self.s)
        self.story.opens("s", present=False)
        self.assertEqual(self.found(), ["session lost"])

    def test_clean_start_may_end_a_session(self):
        self.story.gone("s", self.s)
        self.story.opens("s", present=False, clean=True)
        self.assertEqual(self.found(), [])

    def test_process_ended(self):
        self.story.tell("ended", "node-0", code=-6)
        self.assertEqual(self.found(), ["process ended"])


class Ephemeral(Delivery):
    """The same subscriber without a session, where that makes a difference."""

    def setUp(self):
        self.story = Story()
        self.p = self.story.opens("p", durable=False)
        self.s = self.story.opens("s", durable=False)
        self.story.subscribes("s", self.s, "n/#")

    def test_lost(self):
        self.story.publishes(self.p, message(1))
        self.assertEqual(self.found(), ["missed"])

    test_lost_after_pubrec = test_lost

    def test_lost_names_the_lines_that_prove_it(self):
        self.story.publishes(self.p, message(1))
        self.story.drained()
        self.assertIn("G3 missed", next(check(self.story.history)[0].lines(self.story.history)))

    def test_cut_off_by_the_end_is_not_missed(self):
        self.story.publishes(self.p, message(1))
        self.story.gone("s", self.s)
        self.assertEqual(self.found(), [])

    def test_a_gap_is_missed_although_the_connection_ended(self):
        for number in (1, 2):
            self.story.publishes(self.p, message(number))
        self.story.gets("s", self.s, message(2))
        self.story.gone("s", self.s)
        self.assertEqual(self.found(), ["missed"])

    def test_qos_2_twice_also_over_connections(self):
        self.story.publishes(self.p, message(1, qos=2))
        self.story.gets("s", self.s, message(1, qos=2))
        self.story.gets("s", self.s, message(1, qos=2))
        self.assertEqual(self.found(), ["duplicated"])

    def test_session_lost(self):
        self.story.gone("s", self.s)
        self.story.opens("s", durable=False, present=False)
        self.assertEqual(self.found(), [])


class Groups(unittest.TestCase):
    def setUp(self):
        self.story = Story()
        self.p = self.story.opens("p", durable=False)
        self.members = {name: self.story.opens(name) for name in ("a", "b")}
        for name, conn in self.members.items():
            self.story.subscribes(name, conn, "$share/g/n/#")

    def found(self):
        self.story.drained()
        return [violation.kind for violation in check(self.story.history)]

    def test_each_to_one_is_clean_in_any_order(self):
        for number in (1, 2, 3):
            self.story.publishes(self.p, message(number, qos=2))
        for name, number in (("a", 2), ("b", 3), ("a", 1)):
            self.story.gets(name, self.members[name], message(number, qos=2))
        self.assertEqual(self.found(), [])

    def test_lost(self):
        self.story.publishes(self.p, message(1))
        self.assertEqual(self.found(), ["lost"])

    def test_qos_2_to_both(self):
        self.story.publishes(self.p, message(1, qos=2))
        for name, conn in self.members.items():
            self.story.gets(name, conn, message(1, qos=2))
        self.assertEqual(self.found(), ["duplicated"])


class Owners(unittest.TestCase):
    def setUp(self):
        self.story = Story()
        self.p = self.story.opens("p", durable=False)
        self.old = self.story.opens("x")
        self.story.subscribes("x", self.old, "n/#")
        self.new = self.story.opens("x")

    def found(self):
        self.story.drained()
        return [violation.kind for violation in check(self.story.history)]

    def test_the_old_one_may_still_read_what_was_sent_before(self):
        story = Story()
        p, old = story.opens("p", durable=False), story.opens("x")
        story.subscribes("x", old, "n/#")
        story.publishes(p, message(1))
        story.opens("x")
        story.tell("overheard", "x", old, message(1))
        story.gets("x", 3, message(1), dup=True)
        story.gone("x", old)
        story.drained()
        self.assertEqual(check(story.history), [])

    def test_two_connections_at_the_end(self):
        self.assertEqual(self.found(), ["double owner"])

    def test_the_old_one_is_sent_what_came_later(self):
        self.story.publishes(self.p, message(1))
        self.story.gets("x", self.old, message(1))
        self.story.gone("x", self.old)
        self.assertEqual(self.found(), ["double owner"])

    def test_the_old_one_is_sent_what_came_later_and_takes_no_notice(self):
        self.story.publishes(self.p, message(1))
        self.story.tell("overheard", "x", self.old, message(1))
        self.story.gets("x", self.new, message(1))
        self.story.gone("x", self.old)
        self.assertEqual(self.found(), ["double owner"])

    def test_what_the_old_one_sends_is_delivered(self):
        self.story.sends(self.old, message(1, publisher="x"))
        self.story.gone("x", self.old)
        self.story.gets("x", self.new, message(1, publisher="x"))
        self.assertEqual(self.found(), ["double owner"])

    def test_what_the_old_one_sends_is_acknowledged(self):
        self.story.publishes(self.old, message(1, publisher="x", topic="m"))
        self.story.gone("x", self.old)
        self.assertEqual(self.found(), ["double owner"])


class LatePublishes(unittest.TestCase):
    """A Contender publishes on its older connection, and the subscriber gets nothing."""

    def find_violations(self, taken_over, reason):
        story, world = Story(), World(seed=1)
        self.addCleanup(world.selector.close)
        story.subscribes("s", story.opens("s"), "x/#")
        old, new = (mock.Mock(number=number, closed=False, unsent=lambda: 0) for number in (2, 3))
        world.tell, world.open = story.tell, mock.Mock(side_effect=(old, new, None))
        contender = Contender(world, "c", [], durable=False)
        connack = Packet(CONNACK, 0, bytes(3), 5)
        contender.act(0)
        contender.on_packet(old, connack)
        contender.act(0)
        if taken_over:
            contender.on_packet(new, connack)
        else:
            contender.on_gone(new)
        contender.act(0)
        publish = Packet(PUBLISH, 2, old.send.call_args.args[0][2:], 5)
        contender.on_packet(old, Packet(PUBACK, 0, publish.packet_id.to_bytes(2, "big") + bytes([reason]), 5))
        contender.on_gone(old)
        story.drained()
        return [violation.kind for violation in check(story.history)]

    def test_refused_after_a_failed_takeover_is_not_lost(self):
        for reason in (0x80, 0x97):
            self.assertEqual(self.find_violations(taken_over=False, reason=reason), [])

    def test_accepted_after_a_failed_takeover_is_lost(self):
        for reason in (0, 0x10):
            self.assertEqual(self.find_violations(taken_over=False, reason=reason), ["lost"])

    def test_any_answer_after_a_takeover_shows_two_owners(self):
        for reason in (0, 0x80):
            self.assertIn("double owner", self.find_violations(taken_over=True, reason=reason))


class Wills(unittest.TestCase):
    def setUp(self):
        self.story = Story()
        self.s = self.story.opens("s")
        self.story.subscribes("s", self.s, "w/#")
        self.will = message(1, qos=2, topic="w/1", publisher="m")

    def mortal(self, **info):
        return self.story.opens("m", durable=False, will=self.will, **info)

    def found(self):
        self.story.drained()
        return [violation.kind for violation in check(self.story.history)]

    def test_once(self):
        self.story.gone("m", self.mortal(), by="client")
        self.story.gets("s", self.s, self.will)
        self.assertEqual(self.found(), [])

    def test_missing(self):
        self.story.gone("m", self.mortal(), by="client")
        self.assertEqual(self.found(), ["will missing"])

    def test_missing_after_a_crash(self):
        conn = self.mortal()
        self.story.tell("kill", "node-0")
        self.story.gone("m", conn)
        self.assertEqual(self.found(), ["will missing"])

    def test_twice(self):
        self.story.gone("m", self.mortal(), by="client")
        self.story.gets("s", self.s, self.will)
        self.story.gets("s", self.s, self.will, dup=True)
        self.assertEqual(self.found(), ["will double"])

    def test_a_second_copy_of_a_will_of_qos_1_is_marked(self):
        for dup, expected in ((True, []), (False, ["will double"])):
            self.setUp()
            self.will = self.will._replace(qos=1)
            self.story.gone("m", self.mortal(), by="client")
            self.story.gets("s", self.s, self.will)
            self.story.gets("s", self.s, self.will, dup=dup)
            self.assertEqual(self.found(), expected)

    def test_after_a_clean_end(self):
        conn = self.mortal()
        self.story.tell("disconnect", "m", conn)
        self.story.gone("m", conn)
        self.story.gets("s", self.s, self.will)
        self.assertEqual(self.found(), ["will unwanted"])

    def test_a_disconnect_that_a_crash_cut_off_decides_nothing(self):
        for fired in (0, 1):
            self.setUp()
            conn = self.mortal()
            self.story.tell("disconnect", "m", conn)
            self.story.tell("kill", "node-0")
            self.story.gone("m", conn)
            for _ in range(fired):
                self.story.gets("s", self.s, self.will)
            self.assertEqual(self.found(), [])

    def test_a_disconnect_that_was_sent_to_a_dead_broker_decides_nothing(self):
        for fired in (0, 1):
            self.setUp()
            conn = self.mortal()
            self.story.tell("kill", "node-0")
            self.story.tell("disconnect", "m", conn)
            self.story.gone("m", conn)
            for _ in range(fired):
                self.story.gets("s", self.s, self.will)
            self.assertEqual(self.found(), [])

    def test_the_balancer_excuses_only_the_connection_that_it_has_ended(self):
        for other, expected in ((0, []), (1, ["will unwanted"])):
            self.setUp()
            conn = self.mortal()
            self.story.tell("disconnect", "m", conn)
            self.story.gone("m", conn)
            self.story.tell("thrown out", "haproxy", conn + other)
            self.story.gets("s", self.s, self.will)
            self.assertEqual(self.found(), expected)

    def test_after_a_resume_in_time(self):
        conn = self.story.opens("m", will=self.will, delay_s=5)
        self.story.gone("m", conn, by="client")
        self.story.opens("m")
        self.story.gets("s", self.s, self.will)
        self.assertEqual(self.found(), ["will unwanted"])


class LostDisconnect(unittest.TestCase):
    """A client of tern-1 sends DISCONNECT, the broker closes, and the will fires."""

    def judge(self, *steps, copies=1):
        """steps: "open", "disconnect", "gone", or (kind, node); for a line of a log also how many steps ago it was written."""
        story = Story()
        watcher = story.opens("s")
        story.subscribes("s", watcher, "w/#")
        will = message(1, qos=2, topic="w/1", publisher="m")
        for step in steps:
            if step == "open":
                conn = story.opens("m", durable=False, will=will)
            elif step == "disconnect":
                story.tell("disconnect", "m", conn)
            elif step == "gone":
                story.gone("m", conn)
            else:
                kind, node, *late = step
                story.tell(kind, node, logged_at=(len(story.history) - sum(late)) * 0.01)
        story.tell("routed", "tern-1", conn)
        for _ in range(copies):
            story.gets("s", watcher, will)
        story.drained()
        return [violation.kind for violation in check(story.history)]

    CUT, EXPIRED, DOWN = ("cut", "tern-1"), ("lease expired", "tern-1"), ("declared down", "tern-1")

    def test_a_node_without_a_lease_that_is_declared_down_publishes_the_will_at_most_once(self):
        for copies, expected in ((0, []), (1, []), (2, ["will double"])):
            self.assertEqual(self.judge(self.CUT, "open", self.EXPIRED, "disconnect", self.DOWN, "gone", copies=copies), expected)

    def test_the_lease_may_expire_between_the_disconnect_and_its_commit(self):
        self.assertEqual(self.judge("open", "disconnect", self.EXPIRED, self.DOWN, "gone"), [])

    def test_the_client_may_not_have_noticed_the_close_yet(self):
        self.assertEqual(self.judge("open", self.EXPIRED, self.DOWN, "disconnect", "gone"), [])

    def test_the_log_may_be_read_late(self):
        self.assertEqual(self.judge("open", "disconnect", "gone", (*self.EXPIRED, 1.7), (*self.DOWN, 2.5)), [])

    def test_a_paused_node_need_not_notice_the_expiry(self):
        self.assertEqual(self.judge("open", ("pause", "tern-1"), "disconnect", self.DOWN, "gone"), [])

    def test_a_lease_that_comes_back_is_no_excuse(self):
        self.assertEqual(self.judge("open", self.CUT, self.EXPIRED, "disconnect", "gone"), ["will unwanted"])

    def test_a_node_that_had_its_lease_is_not_excused(self):
        self.assertEqual(self.judge("open", "disconnect", self.DOWN, "gone"), ["will unwanted"])
        self.assertEqual(self.judge("open", "disconnect", self.DOWN, self.EXPIRED, "gone"), ["will unwanted"])

    def test_a_close_before_the_node_is_declared_down_is_not_excused(self):
        self.assertEqual(self.judge("open", self.EXPIRED, "disconnect", "gone", self.DOWN), ["will unwanted"])

    def test_an_earlier_incarnation_is_no_excuse(self):
        self.assertEqual(self.judge(self.EXPIRED, self.DOWN, "open", "disconnect", "gone"), ["will unwanted"])

    def test_the_lease_of_another_node_is_no_excuse(self):
        for expired in ("tern-1", "tern-2"):
            self.assertEqual(self.judge("open", ("lease expired", expired), "disconnect", ("declared down", "tern-2"), "gone"),
                             ["will unwanted"])

    def test_only_the_end_of_its_own_node_is_an_excuse(self):
        for kind in ("kill", "failing", "term", "leave"):
            self.assertEqual(self.judge("open", "disconnect", (kind, "tern-1"), "gone"), [], kind)
            self.assertEqual(self.judge("open", "disconnect", (kind, "tern-2"), "gone"), ["will unwanted"], kind)

    def test_a_fault_that_the_node_survives_is_no_excuse(self):
        for kind in ("pause", "cut", "slow", "lossy", "full", "slow disk"):
            self.assertEqual(self.judge("open", (kind, "tern-1"), "disconnect", "gone"), ["will unwanted"], kind)


class LeaseLines(unittest.TestCase):
    NOON = 1_798_632_000  # 2026-12-30T12:00:00Z

    def test_lines_are_told_once_and_complete_with_their_own_time(self):
        story = Story()
        story.now = lambda: 100.0
        with tempfile.NamedTemporaryFile("w", buffering=1) as file, mock.patch.object(time, "time", lambda: self.NOON + 10):
            log = LeaseLog(story, "tern-1", file.name)
            file.write('2026-12-30T12:00:01.000Z INFO  client connected client="serving lease expired"\n'
                       '{"time":"2026-12-30T12:00:02.250Z","level":"warn","message":"serving lease expired; clients are paused"}\n'
                       "2026-12-30T13:00:05.000Z WARN  this node was")
            log.set_clock(3600)
            file.write(" declared down; disconnecting its clients and registering again\n"
                       "2026-12-30T13:00:06.000Z WARN  a peer reports that this node was declared down; disconnecting its clients\n")
            log.read()
            log.read()
        self.assertEqual([(event.kind, event.client, event.info) for event in story.history],
                         [("lease expired", "tern-1", {"logged_at": 92.25}), ("declared down", "tern-1", {"logged_at": 95.0}),
                          ("declared down", "tern-1", {"logged_at": 96.0})])


class Retained(unittest.TestCase):
    TOPIC = "r/1"

    def setUp(self):
        self.story = Story()
        self.w = self.story.opens("w", durable=False)
        self.v = self.story.opens("v", durable=False)

    def value(self, number, publisher="w"):
        return message(number, topic=self.TOPIC, publisher=publisher)

    def set(self, number, empty=False):
        self.story.publishes(self.w, self.value(number), retain=True, empty=empty)

    def read(self, *values, name="reader"):
        conn = self.story.opens(name, durable=False)
        self.story.subscribes(name, conn, self.TOPIC)
        for value in values:
            if value is None:
                self.story.tell("got", name, conn, qos=1, topic=self.TOPIC, empty=True)
            else:
                self.story.gets(name, conn, value, retain=True)
        self.story.tell("read", name, conn, topic=self.TOPIC)
        self.story.gone(name, conn, by="client")

    def found(self):
        self.story.drained()
        return [violation.kind for violation in check(self.story.history)]

    def test_newest(self):
        self.set(1)
        self.set(2)
        self.read(self.value(2))
        self.set(3, empty=True)
        self.read()
        self.assertEqual(self.found(), [])

    def test_older(self):
        self.set(1)
        self.set(2)
        self.read(self.value(1))
        self.assertEqual(self.found(), ["stale retained"])

    def test_the_old_value_comes_last(self):
        self.set(1)
        self.set(2)
        self.read(self.value(2), self.value(1))
        self.assertEqual(self.found(), ["stale retained"])

    def test_deleted_value(self):
        self.set(1)
        self.set(2, empty=True)
        self.read(self.value(1))
        self.assertEqual(self.found(), ["stale retained"])

    def test_nothing_although_set(self):
        self.set(1)
        self.read()
        self.assertEqual(self.found(), ["stale retained"])

    def test_nothing_although_only_an_older_delete(self):
        self.set(1, empty=True)
        self.set(2)
        self.read()
        self.assertEqual(self.found(), ["stale retained"])

    def test_a_write_under_way_may_be_seen_or_not(self):
        for seen in (1, 2):
            self.setUp()
            self.set(1)
            self.story.sends(self.w, self.value(2), retain=True)
            self.read(self.value(seen))
            self.assertEqual(self.found(), [])

    def test_what_one_reader_saw_the_next_one_sees(self):
        self.set(1)
        self.story.sends(self.w, self.value(2), retain=True)
        self.read(self.value(2))
        self.read(self.value(1), name="second")
        self.assertEqual(self.found(), ["stale retained"])

    def test_writes_at_the_same_time_may_have_any_order(self):
        for last in ("v", "w"):
            self.setUp()
            self.story.sends(self.w, self.value(1), retain=True)
            self.story.sends(self.v, self.value(1, "v"), retain=True)
            self.story.acked(self.v, self.value(1, "v"))
            self.story.acked(self.w, self.value(1))
            self.read(self.value(1, last))
            self.assertEqual(self.found(), [])

    def test_a_write_that_is_sent_again_may_take_effect_again(self):
        self.story.sends(self.w, self.value(1), retain=True)
        self.read(self.value(1))
        self.story.publishes(self.v, self.value(1, "v"), retain=True)
        self.story.publishes(self.w, self.value(1), retain=True, again=True)
        self.read(self.value(1), name="second")
        self.assertEqual(self.found(), [])


class Faults(unittest.TestCase):
    def test_what_a_client_calls_wrong_is_reported(self):
        story = Story()
        story.tell("fault", "p", 1, text="PUBACK for a packet identifier that is not in use")
        self.assertEqual([one.kind for one in check(story.history)], ["protocol"])


class FailoverFigures(unittest.TestCase):
    def test_a_refusal_does_not_end_the_outage(self):
        story, figures = Story(), Figures()
        conn = story.opens("p", node="node-1")
        story.tell("kill", "node-0", whole=True, leads=True)
        story.sends(conn, message(1))
        story.tell("acked", "p", conn, message(1), by="PUBACK", reason=0x80)
        story.publishes(conn, message(2))
        figures.add(story.history)
        self.assertEqual(figures.summary()["kill -9 of the leading node"]["publish"]["max_ms"], 40)  # 10 ms per event


class Account(unittest.TestCase):
    def test_equal_numbers_are_clean_and_others_are_not(self):
        self.assertEqual(check_account({"received": (3, 3)}), [])
        self.assertEqual([one.kind for one in check_account({"received": (3, 3), "queued": (1, 0)})], ["account"])

    def test_a_delayed_will_is_pending_until_it_is_received_or_its_session_is_resumed(self):
        story, will = Story(), Message("dead", "w", 2, 1)
        story.opens("dead", will=will, delay_s=8)
        story.opens("resuming", will=Message("resuming", "w", 2, 1), delay_s=5)
        self.assertEqual(find_pending_will_delay_s(story.history), 8)
        story.gets("watcher", story.opens("watcher"), will)
        self.assertEqual(find_pending_will_delay_s(story.history), 5)
        story.opens("resuming")
        self.assertEqual(find_pending_will_delay_s(story.history), 0)


class Filters(unittest.TestCase):
    def test_filters(self):
        for topic_filter, topic, expected in (
                ("a/b", "a/b", True), ("a/b", "a/b/c", False), ("a/+", "a/b", True), ("a/+", "a", False),
                ("a/#", "a", True), ("a/#", "a/b/c", True), ("+/b", "a/b", True), ("$share/g/a/+", "a/b", True),
                ("#", "a", True), ("a/+/c", "a/b/d", False)):
            self.assertEqual(matches(topic_filter, topic), expected, (topic_filter, topic))


if __name__ == "__main__":
    unittest.main(verbosity=2)
