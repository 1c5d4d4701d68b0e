"""The base of runs that follow a script: waiting while the clients go on, and the final report."""

import collections
import json
import os
import random
import shutil

from world import Stuck, World  # makes the test support importable
from nemesis import PATIENCE_S, SETTINGS, show, write
from support.broker_process import SLOWNESS

DEADLINE_S = 60
# Frequent checkpoints keep restarts short, however long the run is.
BROKER_SETTINGS = {**SETTINGS, "log.format": "json", "cluster.shards": 4, "storage.checkpoint_interval": "1s"}


class ScriptedRun:
    """A subclass has play() and summarize(violations)."""

    def __init__(self, options):
        self.options = options
        self.world = World(options.seed)
        self.world.patience_s = PATIENCE_S * SLOWNESS
        self.random = random.Random(options.seed)  # separate from the clients', whose draws depend on timing
        self.faults = collections.Counter()

    def execute(self, check):
        """Plays the run, checks its history and returns the exit code."""
        stuck = False
        try:
            try:
                self.play()
            except (Stuck, KeyboardInterrupt):
                stuck = True
            violations = check(self.world.history)
            show(violations, self.world.history)
            for node in self.world.nodes if violations else ():
                print(f"--- the log of {node.name} ends with\n{node.process.log_tail(30)}\n---")
            print(json.dumps(self.summarize(violations), indent=2))
            if self.options.logs:
                os.makedirs(self.options.logs, exist_ok=True)
                write(os.path.join(self.options.logs, "history"), self.world.history)
                for node in self.world.nodes:
                    shutil.copy(node.process.log_path, os.path.join(self.options.logs, f"{node.name}.log"))
        finally:
            for node in self.world.nodes:
                node.process.cleanup()
        return 2 if stuck else 1 if violations else 0

    def _run_round(self):
        self.world.round()

    def _run_for(self, seconds):
        end = self.world.now() + seconds
        self._run_round()
        while self.world.now() < end:
            self._run_round()

    def _run_until(self, condition, what, poll_s=0.0, deadline_s=DEADLINE_S):
        end = self.world.now() + deadline_s * SLOWNESS
        while not condition():
            if self.world.now() > end:
                self.world.tell("fault", "run", text=f"timed out waiting for {what}")
                raise Stuck(what)
            self._run_for(poll_s)
