"""Polls each node's readiness as a load balancer does, and sends new clients to the nodes that are ready."""

import concurrent.futures
import itertools

from actors import Subscriber
from checks_service import Attempt
from client import AWAY, Client
from support.broker_process import SLOWNESS
from world import Link

TOPIC = "service"
SIZES = (40, 6000)
TIMEOUT_S = 5 * SLOWNESS
POLL_S = 0.3
CLIENT_INTERVAL_S = 1.0


def compute_shard(client_id, shards):
    """ShardOf in broker/store/protocol/shard_map.h, which stored data depends on."""
    value = 0xCBF29CE484222325
    for byte in client_id.encode():
        value = (value ^ byte) * 0x100000001B3 % 2**64
    for factor in (0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53):
        value = (value ^ value >> 33) * factor % 2**64
    return (value >> 32) * shards >> 32


def make_subscribers(world, shards):
    """Returns an offline durable subscriber of TOPIC for each shard, so that a PUBACK needs all shards."""
    names = (f"s-shard-{number}" for number in itertools.count())
    return [Subscriber(world, next(name for name in names if compute_shard(name, shards) == shard), [(TOPIC, 1)],
                       durable=True, away=True) for shard in range(shards)]


class Canary(Client):
    """Opens a new durable session on one node and publishes a message of each size. It never retries."""

    def __init__(self, world, node):
        super().__init__(world, f"canary-{world.connections}", durable=True, expiry_s=1)
        self.attempt = Attempt(node.name, world.now(), failure="no successful CONNACK")
        try:
            self._begin(Link(world, self, node), None, 0)
        except OSError as error:
            self.attempt = self.attempt._replace(failure=str(error))

    def act(self, now):
        if self.state != AWAY and now > self.attempt.began + TIMEOUT_S:
            self.drop()

    def on_up(self):
        self.attempt = self.attempt._replace(failure="no PUBACK")
        for size in SIZES:
            self.publish(TOPIC, 1, size)

    def on_finished(self, out, reason):
        if reason:
            self.attempt = self.attempt._replace(failure=f"PUBACK {reason:#x}")
            self.drop()
        elif not self.flow:
            self.attempt = self.attempt._replace(served_at=self.world.now(), failure="")
            self.leave()


class ServiceMonitor:
    """The readiness checks run on threads, so that a node that does not answer delays no client."""

    def __init__(self, world):
        self.ready = set()  # node names
        self.unready = []  # (node name, time)
        self._world = world
        self._canaries = []
        self._pool = concurrent.futures.ThreadPoolExecutor(len(world.nodes))
        self._checks = {}
        self._check_at = dict.fromkeys(world.nodes, 0.0)
        self._connect_at = dict.fromkeys(world.nodes, 0.0)

    def list_attempts(self):
        return [canary.attempt for canary in self._canaries]

    def act(self, now):
        for canary in self._canaries:
            canary.act(now)
        for node in self._world.nodes:
            if node in self._checks and self._checks[node].done():
                self._record_check(node, self._checks.pop(node).result(), now)
            if node not in self._checks and now >= self._check_at[node]:
                self._checks[node], self._check_at[node] = self._pool.submit(node.ready), now + POLL_S

    def close(self):
        self._pool.shutdown()
        for canary in self._canaries:
            canary.vanish()

    def _record_check(self, node, is_ready, now):
        if not is_ready:
            self.ready.discard(node.name)
            self.unready.append((node.name, now))
            return
        self.ready.add(node.name)
        if not node.is_arbiter and now >= self._connect_at[node]:
            self._connect_at[node] = now + CLIENT_INTERVAL_S
            self._canaries.append(Canary(self._world, node))
