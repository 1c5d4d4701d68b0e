"""Makes one thread of a BrokerProcess hang, while its other threads run."""

import contextlib
import ctypes
import os
import re
import unittest
from pathlib import Path

from support.broker_process import wait_for

DEADLINE_S = 60
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000
EPOLL_WAITS = {"x86_64": ("232", "281"), "aarch64": ("22",)}.get(os.uname().machine)
libc = ctypes.CDLL(None)


def find_thread(node, name):
    """Returns the folder in /proc of the first thread that matches the pattern `name`. Others may end during the search."""
    for task in Path(f"/proc/{node.process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if re.fullmatch(name, (task / "comm").read_text().strip()):
                return task
    return None


def stop_store_thread(node):
    return stop_thread(node, "store")


@contextlib.contextmanager
def stop_thread(node, name):
    """Stops it in epoll_wait, where it holds no lock that other threads need."""
    task = wait_for(lambda: find_thread(node, name), f"the {name} thread")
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
        wait_for(try_stop, f"the {name} thread to sleep", DEADLINE_S)
        yield
    finally:
        if libc.ptrace(PTRACE_DETACH, thread, None, None) != 0:
            # If the broker has died, it cannot be reaped before its traced thread.
            with contextlib.suppress(ChildProcessError):
                os.waitpid(thread, WAIT_FOR_THREADS)
