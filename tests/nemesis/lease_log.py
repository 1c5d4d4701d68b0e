"""What a node logs about its serving lease, as events of the history."""

import datetime
import os
import re
import time

KINDS = {b"serving lease expired": "lease expired", b"this node was declared down": "declared down",
         b"a peer reports that this node was declared down": "declared down"}
# As text or as JSON.
_LINE = re.compile(rb'^(?:{"time":")?([\d:.T-]+)Z(?: WARN +|","level":"warn","message":")(%b)' % b"|".join(KINDS), re.MULTILINE)


class LeaseLog:
    """A line may be read after the clients have seen its effects, so each event has the line's own time, `logged_at`,
    on the world's clock."""

    def __init__(self, world, node_name, path):
        self._world, self._node_name, self._path = world, node_name, path
        self._read_bytes = 0
        self._offset_s = 0

    def set_clock(self, offset_s):
        """The node's time of day is about to be so far ahead."""
        self.read()
        self._offset_s = offset_s

    def read(self):
        """Tells the complete lines that are new."""
        if not os.path.exists(self._path) or os.path.getsize(self._path) <= self._read_bytes:
            return
        with open(self._path, "rb") as log:
            log.seek(self._read_bytes)
            text = log.read()
        text = text[:text.rfind(b"\n") + 1]
        self._read_bytes += len(text)
        for stamp, sentence in _LINE.findall(text):
            logged = datetime.datetime.fromisoformat(stamp.decode() + "+00:00").timestamp() - self._offset_s
            # In this order, a delay between the two clocks makes the event earlier and never later than its effects.
            logged_at = self._world.now() - (time.time() - logged)
            self._world.tell(KINDS[sentence], self._node_name, logged_at=round(logged_at, 4))
