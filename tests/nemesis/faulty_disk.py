"""The disk beneath a broker that forgets what was not synced, fails to sync, is slow or is full: the library
disk/faulty_disk.cc, preloaded into the broker. Needs no rights, no mounts."""

import os

from power_loss import lose_power


class FaultyDisk:
    def __init__(self, library, forgets):
        self.library, self.forgets = library, forgets
        self.failing = self.full = False
        self.was_failing = self.was_full = False  # at some time since the process was started
        self.lost = self.torn = 0  # writes, so far
        self._data = self._undo = self._fail = self._full = self._slow = None

    def put_beneath(self, broker):
        """Before its first start."""
        self._data = broker.data_dir
        self._undo, self._fail, self._full = (os.path.join(broker.folder, name) for name in ("undo", "fail", "full"))
        broker.preload(self.library, TERN_DISK_FOLDER=self._data, TERN_DISK_FAIL=self._fail, TERN_DISK_FULL=self._full)
        self._slow = broker.env["TERN_DISK_SLOW"] = os.path.join(broker.folder, "slow")
        if self.forgets:
            broker.env["TERN_DISK_UNDO"] = self._undo

    def before_start(self, random):
        """The machine has been without power since the process ended."""
        self.was_failing, self.was_full = self.failing, self.full
        if self.forgets:
            lost, torn = lose_power(self._data, self._undo, random)
            self.lost, self.torn = self.lost + lost, self.torn + torn

    def fail(self, on):
        self.failing = on
        self.was_failing |= on
        _switch(self._fail, on)

    def slow(self, seconds):
        """Each sync takes so much longer, including one that is in progress."""
        with open(self._slow + ".new", "w", encoding="ascii") as file:
            file.write(str(round(seconds * 1000)))
        os.replace(self._slow + ".new", self._slow)

    def fill(self, on):
        self.full = on
        self.was_full |= on
        _switch(self._full, on)


def _switch(path, on):
    if on:
        with open(path, "w", encoding="ascii"):
            pass
    elif os.path.exists(path):
        os.remove(path)
