"""The directory and the serving lease have their own thread, beside the store thread."""

import contextlib
import ctypes
import os
import unittest
from pathlib import Path

from harness import main, ternmq_only, wait_for
from raw_client import PUBACK, PUBLISH, RawClient
from support.cluster import Cluster

DURABLE = {"session_expiry_interval": 1000}
DEADLINE_S = 60
MIB = 1 << 20
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000
EPOLL_WAITS = {"x86_64": ("232", "281"), "aarch64": ("22",)}.get(os.uname().machine)
libc = ctypes.CDLL(None)


@contextlib.contextmanager
def stop_store_thread(node):
    """Stops it in epoll_wait, where it holds no lock that other threads need."""
    task = next(task for task in Path(f"/proc/{node.process.pid}/task").iterdir() if (task / "comm").read_text() == "store\n")
    thread = int(task.name)

    def try_stop():
        if not EPOLL_WAITS or libc.ptrace(PTRACE_SEIZE, thread, None, None) != 0:
            raise unittest.SkipTest("ptrace is not available")
        libc.ptrace(PTRACE_INTERRUPT, thread, None, None)
        os.waitpid(thread, WAIT_FOR_THREADS)
        if (task / "syscall").read_text().split()[0] in EPOLL_WAITS:
            return True
        libc.ptrace(PTRACE_DETACH, thread, None, None)
        return False

    try:
        wait_for(try_stop, "the store thread to sleep", DEADLINE_S)
        yield
    finally:
        libc.ptrace(PTRACE_DETACH, thread, None, None)


@ternmq_only
class ControlThread(unittest.TestCase):
    def connect(self, node, **options):
        return self.enterContext(RawClient(node.port, deadline_s=DEADLINE_S, **options))

    def test_a_node_whose_store_thread_hangs_is_declared_down_and_returns(self):
        with Cluster(3) as nodes:
            reader, publisher = self.connect(nodes[0], client_id="reader", props=DURABLE), self.connect(nodes[1])
            reader.subscribe("t", qos=1)
            with stop_store_thread(nodes[0]):
                wait_for(lambda: nodes[0].metric("ternmq_store_stalls_total"), "the stall to be noticed", DEADLINE_S)
                publisher.publish_acked("t", b"kept", qos=1)
                reader = self.connect(nodes[2], client_id="reader", props=DURABLE, clean=False)
                reader.expect_publish(b"kept")
                self.assertEqual(nodes[0].metric("ternmq_lease_remaining_seconds"), 0)
            self.connect(nodes[0].await_ready(DEADLINE_S)).publish_acked("t", b"again", qos=1)
            reader.expect_publish(b"again")

    def test_old_entries_of_the_directory_do_not_pin_the_journal(self):
        settings = {"storage.checkpoint_interval": "1d", "storage.journal_bytes": "16MiB", "storage.segment_bytes": "16MiB",
                    "mqtt.max_packet_size": "1MiB"}
        with Cluster(2, settings) as nodes:
            client = self.connect(nodes[0], props=DURABLE)
            client.subscribe("t", qos=1)
            publisher = self.connect(nodes[0])
            for _ in range(1200):
                publisher.publish_acked("t", bytes(MIB // 10), qos=1)
                client.ack(PUBACK, client.expect(PUBLISH).packet_id)
            wait_for(lambda: all(node.metric("ternmq_journal_bytes") <= 80 * MIB for node in nodes), "free segments", DEADLINE_S)


if __name__ == "__main__":
    main()
