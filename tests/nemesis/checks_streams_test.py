"""The checkers of stream and sink runs notice each fault that is planted in a history."""

import unittest

import checks_sinks
from checker_test import Story, message
from checks_streams import FAILED, FINISHED, REJECTED, check


class HistoryCase(unittest.TestCase):
    """Messages 1 to 3 are acknowledged after the stream or queue "s" was created."""

    IS_QUEUE = False

    def setUp(self):
        self.story = Story()
        self.story.tell("defined", "s", filter="n/#", is_queue=self.IS_QUEUE)
        self.publisher = self.story.opens("p")
        for number in (1, 2, 3):
            self.story.publishes(self.publisher, message(number))

    def read(self, numbers, offsets=None, source="s", qos=1, durable=True):
        conn = self.story.opens("reader", durable)
        for number, offset in zip(numbers, offsets or range(len(numbers))):
            self.story.tell("record", "reader", conn, message(number, qos), source=source, address=(qos, offset))
        self.story.gone("reader", conn)

    def assert_found(self, *kinds):
        self.story.drained()
        self.assertEqual([violation.kind for violation in check(self.story.history)], list(kinds))


class Streams(HistoryCase):
    def test_a_resume_may_repeat(self):
        self.read([1, 2])
        self.read([2, 3], [1, 2])
        self.assert_found()

    def test_a_resume_may_not_skip(self):
        self.read([1, 2, 3], durable=False)
        self.read([1])
        self.read([3], [2])
        self.assert_found("gap")

    def test_a_gap_on_a_connection(self):
        self.read([1, 2, 3])
        self.read([1, 3], [0, 2])
        self.assert_found("gap")

    def test_a_repeat_on_a_connection(self):
        self.read([1, 2, 2, 3], [0, 1, 1, 2])
        self.assert_found("repeat")

    def test_a_lost_message(self):
        self.read([1, 3])
        self.assert_found("lost")

    def test_a_message_that_is_appended_twice(self):
        self.read([1, 2, 3, 2])
        self.assert_found("appended twice")

    def test_only_a_qos1_retransmission_is_a_new_record(self):
        self.story.sends(self.publisher, message(2), again=True)
        self.read([1, 2, 3, 2])
        self.assert_found()
        for again in (False, True):
            self.story.sends(self.publisher, message(1, 2), again)
        self.read([1, 1], qos=2)
        self.assert_found("appended twice")

    def test_records_out_of_order(self):
        self.read([1, 3, 2])
        self.assert_found("overtaken")

    def test_an_offset_with_two_records(self):
        self.read([1, 2, 3])
        self.read([1, 3])
        self.assert_found("offset reused")

    def test_a_stream_without_traffic(self):
        self.read([1, 2, 3])
        self.story.tell("defined", "other", filter="other/#", is_queue=False)
        self.assert_found("unused")


class Queues(HistoryCase):
    IS_QUEUE = True

    def setUp(self):
        super().setUp()
        self.work(1, FINISHED)
        self.work(2, FINISHED)

    def work(self, number, reason, attempt=1, conn=None):
        conn = conn or self.story.opens("member")
        self.story.tell("job", "member", conn, message(number), source="s", address=(0, number), attempt=attempt)
        self.story.tell("settle", "member", conn, source="s", address=(0, number), reason=reason)
        self.story.gone("member", conn)

    def test_a_failed_job_must_return(self):
        self.work(3, FAILED)
        self.assert_found("lost")
        self.work(3, FINISHED, attempt=2)
        self.assert_found()

    def test_a_rejected_job_is_exactly_one_dead_letter(self):
        self.work(3, REJECTED)
        self.assert_found("lost")
        self.read([3], source="s.dead")
        self.assert_found()
        self.read([3, 3], source="s.dead")
        self.assert_found("appended twice")

    def test_only_an_older_connection_may_get_an_older_attempt(self):
        paused = self.story.opens("paused")
        self.work(3, FAILED, attempt=2)
        self.work(3, FINISHED, conn=paused)
        self.assert_found()
        self.work(3, FINISHED)
        self.assert_found("attempt fell")


class Sinks(unittest.TestCase):
    def test_planted_faults(self):
        bad = checks_sinks.BAD_EVERY
        for rows, dead, offsets, kinds in (
                ([1, 2], [bad], [0, 1, 2], []),
                ([1], [bad], [0, 2], ["lost"]),
                ([1, 2], [], [0, 1], ["lost"]),
                ([1, 2, 2], [bad], [0, 1, 1, 2], ["written again", "appended twice"]),
                ([1, 2], [bad, bad], [0, 1, 2, 3], ["appended twice"]),
                ([2, 1], [bad], [0, 1, 2], ["overtaken"]),
                ([1], [2, bad], [0, 1, 2], ["misplaced"])):
            with self.subTest(rows=rows, dead=dead):
                story = Story()
                story.tell("defined", "s", filter="n/#")
                publisher = story.opens("p")
                for number in (1, 2, bad):
                    story.publishes(publisher, message(number))
                for place, (number, offset) in enumerate(zip(rows + dead, offsets)):
                    kind, source = ("row", "s") if place < len(rows) else ("record", "s.dead")
                    story.tell(kind, "reader", 0, message(number), source=source, address=(0, offset))
                story.drained()
                self.assertEqual([violation.kind for violation in checks_sinks.check(story.history)], kinds)


if __name__ == "__main__":
    unittest.main(verbosity=2)
