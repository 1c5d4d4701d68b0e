"""The checker of tenant runs notices each fault that is planted in a history."""

import unittest

from checker_test import Story, message
from checks_tenants import BACK_END, TAKEN_OVER, check

OWN = message(1, 2, "n/0", "a@1:p")
PREFIXED = OWN._replace(topic="$tenant/a/n/0")


class TenantHistory(unittest.TestCase):
    def setUp(self):
        self.story = Story()
        self.conns = {name: self.story.opens(name) for name in ("a@1:s", "a@2:s", "b@1:s", "s", BACK_END)}
        for name, conn in self.conns.items():
            self.story.subscribes(name, conn, "$tenant/+/n/#" if name == BACK_END else "#")
        self.story.publishes(self.story.opens(OWN.publisher), OWN)

    def find_faults(self, changes=None):
        """`changes`: what clients get instead of what they should."""
        for name, messages in {"a@1:s": [OWN], BACK_END: [PREFIXED], **(changes or {})}.items():
            for one in messages:
                self.story.gets(name, self.conns[name], one)
        self.story.drained()
        return [violation.kind for violation in check(self.story.history)]

    def test_separate_tenants_pass(self):
        self.assertEqual(self.find_faults(), [])

    def test_a_message_reaches_another_tenant_a_successor_and_a_global_client(self):
        self.assertEqual(self.find_faults({"b@1:s": [OWN], "a@2:s": [OWN], "s": [PREFIXED]}).count("crossed"), 3)

    def test_a_client_sees_its_prefix(self):
        self.assertEqual(self.find_faults({"a@1:s": [PREFIXED]}), ["wrong prefix"])

    def test_the_back_end_sees_the_prefix_of_another_tenant(self):
        self.assertIn("wrong prefix", self.find_faults({BACK_END: [OWN._replace(topic="$tenant/b/n/0")]}))

    def test_a_loss_and_a_duplicate_count_for_tenants_and_the_back_end(self):
        self.assertEqual(self.find_faults({BACK_END: [], "a@1:s": [OWN, OWN]}), ["lost", "duplicated"])

    def test_a_deleted_tenant_is_owed_nothing_but_must_not_leak(self):
        self.story.tell("deleting", "a@1")
        self.assertEqual(self.find_faults({"a@1:s": [], "a@2:s": [OWN]}), ["crossed", "stranger"])

    def test_an_inherited_session(self):
        self.story.opens("a@2:p", present=True)
        self.assertEqual(self.find_faults(), ["foreign session"])

    def test_a_takeover_by_another_tenant(self):
        self.story.tell("told to go", "b@1:s", self.conns["b@1:s"], reason=TAKEN_OVER)
        self.assertEqual(self.find_faults(), ["taken over"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
