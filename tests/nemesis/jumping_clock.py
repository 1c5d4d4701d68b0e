"""A broker's time of day, which can be set without that of the machine: the library clock/jumping_clock.cc,
preloaded into the broker."""

import os
import struct


class JumpingClock:
    """Made before the broker's first start. Stays as it was set when the broker starts again."""

    def __init__(self, library, broker):
        self._path = os.path.join(broker.folder, "clock")
        with open(self._path, "wb") as file:
            file.write(bytes(8))
        broker.preload(library, TERN_CLOCK_OFFSET=self._path)

    def set(self, offset_s):
        """So many seconds ahead of the machine's from now on."""
        with open(self._path, "r+b") as file:
            file.write(struct.pack("q", offset_s))
