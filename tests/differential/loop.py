"""The one event loop of a run: clients and the line make progress whenever anything waits."""

import select
import time


class Stalled(Exception):
    """What a step waited for did not happen."""


class Loop:
    def __init__(self, patience_s):
        self.patience_s = patience_s
        self._poll = select.poll()
        self._handlers = {}

    def add(self, sock, on_readable):
        self._handlers[sock.fileno()] = on_readable
        self._poll.register(sock, select.POLLIN)

    def remove(self, sock):
        if self._handlers.pop(sock.fileno(), None):
            self._poll.unregister(sock)

    def run(self, seconds, until=lambda: False):
        """Returns whether the condition came true in time."""
        end = time.monotonic() + seconds
        while not until():
            left = end - time.monotonic()
            if left <= 0:
                return False
            # A condition may also be about a process, which wakes no socket.
            for descriptor, _ in self._poll.poll(min(left, 0.02) * 1000)[:1]:
                self._handlers[descriptor]()
        return True

    def wait(self, condition, what):
        if not self.run(self.patience_s, condition):
            raise Stalled(what)
