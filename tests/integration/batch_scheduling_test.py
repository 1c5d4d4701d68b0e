"""A node switches its threads to SCHED_BATCH under load and back afterwards, where it is allowed to."""

import ctypes
import errno
import os
import time
import unittest

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, RawClient
from support.broker_process import BrokerProcess

DEADLINE_S = 60
THREE_UPDATES_S = 3
WARNING = "cannot switch to batch scheduling"
# Actions of seccomp(2).
ALLOW, KILL_PROCESS, KILL_THREAD, REFUSE = 0x7FFF0000, 0x80000000, 0, 0x00050000 | errno.EPERM


def make_filter(system_call, action):
    """Returns a function that installs the filter in its process."""
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p

    def install():
        context = ctypes.c_void_p(library.seccomp_init(ALLOW))
        number = library.seccomp_syscall_resolve_name(system_call.encode())
        assert library.seccomp_rule_add_array(context, ctypes.c_uint32(action), number, 0, None) == 0
        assert library.seccomp_load(context) == 0

    return install


@ternmq_only
@unittest.skipUnless(os.sched_getscheduler(0) == os.SCHED_OTHER, "a node keeps an inherited scheduling policy")
class BatchScheduling(unittest.TestCase):
    def start(self, preexec=None, rate=1):
        self.node = self.enterContext(BrokerProcess({"node.batch_scheduling_rate": rate}, preexec=preexec))
        self.client = self.enterContext(RawClient(self.node.port, deadline_s=DEADLINE_S))

    def read_state(self):
        try:
            policies = {os.sched_getscheduler(int(thread)) for thread in os.listdir(f"/proc/{self.node.process.pid}/task")}
        except ProcessLookupError:
            return self.read_state()  # A thread has just ended.
        return policies, self.node.metric("ternmq_batch_scheduling")

    def publish_and_read_state(self):
        self.client.expect(PUBACK, packet_id=self.client.publish("state", "on", qos=1, retain=True))
        return self.read_state()

    def assert_follows_the_load(self):
        wait_for(lambda: self.publish_and_read_state() == ({os.SCHED_BATCH}, 1), "batch scheduling", DEADLINE_S)
        wait_for(lambda: self.read_state() == ({os.SCHED_OTHER}, 0), "normal scheduling", DEADLINE_S)

    def assert_keeps(self, policy, warnings):
        end = time.monotonic() + THREE_UPDATES_S

        def check_state():
            self.assertEqual(self.publish_and_read_state(), ({policy}, 0))
            return time.monotonic() > end and self.node.log().count(WARNING) == warnings

        wait_for(check_state, f"{warnings} warnings", DEADLINE_S)

    def test_the_policy_follows_the_load(self):
        self.start()
        self.assert_follows_the_load()

    def test_it_does_so_under_a_filter_of_other_calls(self):
        self.start(make_filter("swapon", KILL_PROCESS))
        self.assert_follows_the_load()

    def test_a_filter_that_forbids_the_call_gives_one_warning(self):
        for action in (REFUSE, KILL_PROCESS, KILL_THREAD):
            with self.subTest(action=hex(action)):
                self.start(make_filter("sched_setscheduler", action))
                self.assert_keeps(os.SCHED_OTHER, warnings=1)

    def test_a_rate_of_zero_does_not_probe_the_filter(self):
        self.start(make_filter("sched_setscheduler", KILL_PROCESS), rate=0)
        self.assert_keeps(os.SCHED_OTHER, warnings=0)

    def test_an_inherited_policy_stays(self):
        self.start(lambda: os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0)))
        self.assert_keeps(os.SCHED_BATCH, warnings=0)


if __name__ == "__main__":
    main()
