"""The one thread that all clients of a run share: its clock, its sockets, its history.

A round of the loop reads what has come, lets every actor and every node act, and writes what they have
to say. Nothing blocks for longer than a local connect, so the history's order is what really happened
first, as far as the clients can tell.
"""

import errno
import os
import random
import selectors
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))

from raw_client import Packet  # noqa: E402
from history import Event  # noqa: E402


class Stuck(Exception):
    """The run did not come to its end."""


class World:
    """front: a proxy that all clients go through, or None
    patience_s: how long clients of a cluster wait for a node that says nothing; 0: for ever
    rest_s: how long all clients do nothing before each round"""

    def __init__(self, seed, rest_s=0.0):
        self.rest_s = rest_s
        self.random = random.Random(seed)
        self.history = []
        self.nodes = []
        self.front, self.patience_s = None, 0.0
        self.outage_s = 0.0  # how long a fault may delay a message on a connection that stays open
        self.actors = []
        self.selector = selectors.DefaultSelector()
        self.touched = set()  # links with bytes to write
        self.connections = 0
        self.at_port = {}  # a client's port -> number of the last connection from there
        self.retained = {}  # topic -> what readers may wait for, see RetainedWriter
        self.large_bytes = 0  # largest payload, if there are to be large ones
        self.draining = False
        self.counts = {}  # kind of event -> how many
        self._began = time.monotonic()
        self.last_news = 0.0  # when a client was last given or acknowledged something

    def now(self):
        return time.monotonic() - self._began

    def tell(self, kind, client, conn=0, message=None, **info):
        self.history.append(Event(self.now(), kind, client, conn, message, info))
        self.counts[kind] = self.counts.get(kind, 0) + 1
        if kind in ("got", "acked", "repeated"):
            self.last_news = self.history[-1].at

    def round(self, wait_s=0.004):
        if self.rest_s:
            time.sleep(self.rest_s)
        for key, mask in self.selector.select(wait_s):
            if mask & selectors.EVENT_WRITE:
                self.touched.add(key.data)
            if mask & selectors.EVENT_READ:
                key.data.readable()
        now = self.now()
        for node in self.nodes:
            node.act(now)
        if self.front:
            self.front.act()
        for actor in list(self.actors):
            actor.act(now)
        touched, self.touched = self.touched, set()
        for link in touched:
            link.flush()

    def open(self, owner, elsewhere=None):
        """A link to a random node that takes connections, rather not to `elsewhere` or to one that leaves; None when
        there is none now."""
        nodes = [self.front] if self.front else self.random.sample(self.nodes, len(self.nodes))
        for node in sorted(nodes, key=lambda one: (one.leaving, one is elsewhere)):
            if node.up:
                try:
                    link = Link(self, owner, node)
                except OSError:
                    continue
                if not self.front:
                    self.tell("routed", node.name, link.number)
                return link
        return None


class Link:
    """One connection's bytes. The owner gets on_packet(link, packet) and on_gone(link)."""

    def __init__(self, world, owner, node):
        self.world, self.owner, self.node = world, owner, node
        self.version = owner.version
        with node.place:
            self.socket = socket.create_connection(("127.0.0.1", node.port), timeout=5)
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        world.connections += 1
        self.number = world.at_port[self.socket.getsockname()[1]] = world.connections
        self.closed = False
        self.heard = self.asked = world.now()  # when something came, and when the owner asked for it
        self._in, self._out = bytearray(), bytearray()
        self._mask = selectors.EVENT_READ
        world.selector.register(self.socket, self._mask, self)

    def send(self, data):
        self._out += data
        self.world.touched.add(self)

    def unsent(self):
        return len(self._out)

    def flush(self):
        if self.closed:
            return
        try:
            while self._out:
                done = self.socket.send(self._out)
                del self._out[:done]
        except BlockingIOError:
            pass
        except OSError:
            self._out.clear()  # the reading side will say that it is over
        mask = selectors.EVENT_READ | (selectors.EVENT_WRITE if self._out else 0)
        if mask != self._mask:
            self._mask = mask
            self.world.selector.modify(self.socket, mask, self)

    def readable(self):
        over = False
        try:
            while not self.closed and not over:
                chunk = self.socket.recv(1 << 18)
                over = not chunk
                self.heard = self.world.now()
                self._in += chunk
                if len(chunk) < 1 << 18:
                    break
        except BlockingIOError:
            pass
        except OSError as error:
            if error.errno not in (errno.ECONNRESET, errno.EPIPE, errno.ETIMEDOUT):
                raise
            over = True
        while not self.closed and (packet := self._take()):
            self.owner.on_packet(self, packet)
        if over and not self.closed:
            self.close()
            self.owner.on_gone(self)

    def close(self):
        """Ends it without a word."""
        if not self.closed:
            self.closed = True
            self.world.selector.unregister(self.socket)
            self.socket.close()

    def _take(self):
        length, shift = 0, 0
        for at in range(1, 5):
            if at >= len(self._in):
                return None
            length |= (self._in[at] & 127) << shift
            shift += 7
            if self._in[at] < 128:
                break
        begin = at + 1
        if len(self._in) < begin + length:
            return None
        first, body = self._in[0], bytes(self._in[begin:begin + length])
        del self._in[:begin + length]
        return Packet(first >> 4, first & 15, body, self.version)
