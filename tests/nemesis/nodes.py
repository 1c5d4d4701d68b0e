"""The brokers of a run: one, or several that are one (cluster.py). Killing one and starting it again takes
no time away from the clients."""

import contextlib
import json
import os
import shutil
import signal
import time

from lease_log import LeaseLog
from support.broker_process import SLOWNESS, BrokerProcess, free_port
from world import Stuck


class Node:
    """One broker process and its data directory, which every start takes up again.

    up: clients may try it
    paused: it is stopped by a signal, and does not know
    member: it belongs to the cluster, whether it runs or not
    leaving: it was told to leave the cluster; balancers send it nobody
    disk: a FaultyDisk beneath it, or None
    place: where its process and its sockets are, see network.py"""

    def __init__(self, world, name, settings, program=None, disk=None, place=None):
        self.world, self.name, self.disk = world, name, disk
        self.place = place or contextlib.nullcontext()
        self.process = BrokerProcess(settings=settings, program=program)
        self.lease_log = LeaseLog(world, name, self.process.log_path)
        if disk:
            disk.put_beneath(self.process)
        self.up = self.paused = self.leaving = False
        self.member = True
        self.starts, self.kills = 0, 0
        self._told_at = 0  # its starts, when it was told to leave
        self._restart_at = None
        self._leaving_s = None  # SIGTERM was sent; it starts again so long after its end

    def start(self, ready=True):
        """The first start; with `ready`, waits until it is."""
        with self.place:
            self.process.start(ready)
        self._started()

    @property
    def port(self):
        return self.process.port

    @property
    def is_arbiter(self):
        return self.process.settings.get("node.role") == "arbiter"

    def kill(self, away_s, **info):
        """kill -9; starts again after away_s."""
        self.world.tell("kill", self.name, **info)
        os.killpg(self.process.process.pid, signal.SIGKILL)
        self.process.process.wait()
        self.kills += 1
        self.up = self.paused = False
        self._leaving_s = None
        self._restart_at = self.world.now() + away_s

    def restart(self):
        """Ends the downtime that kill() was given."""
        self._restart_at = self.world.now()

    def pause(self, **info):
        """SIGSTOP: connections stand, and nothing is said on them."""
        self.world.tell("pause", self.name, **info)
        os.killpg(self.process.process.pid, signal.SIGSTOP)
        self.paused = True

    def resume(self):
        if self.paused:
            self.world.tell("resume", self.name)
            os.killpg(self.process.process.pid, signal.SIGCONT)
            self.paused = False

    def send_away(self, away_s, **info):
        """SIGTERM; starts again away_s after its end, which must be a clean one."""
        self.world.tell("term", self.name, **info)
        self.process.process.send_signal(signal.SIGTERM)
        self._leaving_s = away_s

    def stay_away(self):
        """Instead of the first start: it is none of the founders. Its ports are known already."""
        self.member = False
        self.process.port, self.process.admin_port = free_port(), free_port()

    def join(self):
        """Comes to the cluster with what it has: nothing, or the disk that it has left with."""
        self.world.tell("join", self.name)
        self.member, self._restart_at = True, self.world.now()

    def leave(self, through, **info):
        """Is told to leave for good, by a call of `through`'s API; whether it was taken. It ends by itself then."""
        if not self.leaving:
            self.world.tell("leave", self.name, **info)
        self.leaving, self._told_at = True, self.starts
        try:
            with through.place:
                return through.process.post(f"/api/v1/cluster/members/{self.name}/leave", timeout_s=5)[0] == 200
        except OSError:
            return False

    def lose_disk(self):
        """While it does not run."""
        shutil.rmtree(self.process.data_dir)

    def fail_sync(self):
        """The next sync fails: the process has to end by itself, and starts again on a disk that works."""
        # Told now: clients may see their connections close before the process can be reaped.
        self.world.tell("failing", self.name)
        self.disk.fail(True)

    def stop(self):
        """SIGTERM; the exit code must be 0, and soon."""
        if not self.up:
            return
        self.up = False
        try:
            self.process.stop(deadline_s=30)
        except AssertionError as error:
            self.world.tell("fault", self.name, text=str(error).partition("\n")[0])

    def act(self, now):
        self.lease_log.read()
        if self.up and self.process.process.poll() is not None:
            self.up = False
            code = self.process.process.returncode
            self._restart_at = now + 0.2
            if self._leaving_s is not None and code == 0:
                self.world.tell("left", self.name)
                self._restart_at = now + self._leaving_s
            elif self.leaving and (code == 0 or self._others_had_it_leave(code)):
                self.world.tell("left", self.name, code=code)
                self._restart_at, self.member, self.leaving = None, False, False
                if code:
                    self.lose_disk()
            elif self._disk_ended_it(code):
                self.world.tell("kill", self.name, code=code)
                self.kills += 1
                self.disk.fail(False)
            else:
                self.world.tell("ended", self.name, code=code)
            self._leaving_s = None
        if self._restart_at is not None and now >= self._restart_at:
            self._restart_at = None
            if self.disk:
                self.disk.before_start(self.world.random)
            with self.place:
                self.process.start_again()
            self._started()

    def _disk_ended_it(self, code):
        """A sync that fails ends the process with 1; one that fails at the start, or a disk that is full then,
        with 3. The disk may work again by the time that this is seen."""
        if not self.disk:
            return False
        no_room = self.disk.full or (self.disk.was_full and "No space left on device" in self.process.log_tail(1))
        no_sync = self.disk.failing or (self.disk.was_failing and "Input/output error" in self.process.log_tail(5))
        return (no_sync and code in (1, 3)) or (no_room and code == 3)

    def _others_had_it_leave(self, code):
        """It was killed, or stood still, before its disk knew that nobody lacks it, and the others did not wait.
        Whoever runs it has to empty that disk."""
        return code == 3 and "empty it" in self.process.log_tail(1)

    def wait_settled(self, deadline_s=90.0):
        """Lets the world turn until then."""
        end = time.monotonic() + deadline_s * SLOWNESS
        while time.monotonic() < end:
            self.world.round()
            if self.settled():
                return
        self.world.tell("fault", self.name, text=f"not ready after {deadline_s} s")
        raise Stuck(self.name)

    def settled(self):
        """It serves clients and will go on, or does not belong to the cluster."""
        if not self.member:
            return True
        if not self.ready():
            return False
        if self.leaving and self.starts > self._told_at:
            # Killed when its disk knew already that it has left, it has come back by itself.
            self.leaving = self._duty() != "full"
        return not self.leaving

    def ready(self):
        if not self.up or self.paused:
            return False
        try:
            with self.place:
                return self.process.get("/healthz" if self.is_arbiter else "/readyz", timeout_s=2)[0] == 200
        except OSError:
            return False

    def ask(self, path):
        """What its API answers. Raises OSError."""
        with self.place:
            status, text = self.process.get(path, timeout_s=2)
        if status != 200:
            raise OSError(f"{path}: {status} {text}")
        return json.loads(text)

    def _duty(self):
        try:
            return next(one["duty"] for one in self.ask("/api/v1/cluster/members")["members"] if one.get("answers"))
        except OSError:
            return None

    def metrics(self):
        with self.place:
            return self.process.metrics()

    def _started(self):
        self.starts += 1
        self.up = True
        self.world.tell("start", self.name)
