"""A hook service that intercepts the whole load, and is killed and paused at random moments."""

from support.broker_process import SLOWNESS, wait_for
from support.hook_service import HookService

NAME = "hook"


class HookFaults:
    """The service replaces each message with itself, so the checker's rules hold as they are."""

    def __init__(self, world):
        self.world = world
        self.service = HookService("--only", "replace")
        self.kills = self.pauses = self.refusals = 0
        self._timeout_s = min(25, SLOWNESS)
        self._seen = 0  # events of the history
        self._unnoticed = False
        self._recover = None  # ends the fault in progress
        self._next = None

    def get_settings(self):
        return {"hooks": [{"name": NAME, "grpc": self.service.address, "intercept": {"topics": ["#"]},
                           "timeout": f"{int(1000 * self._timeout_s)}ms"}]}

    def act(self, now):
        """Once in every turn, while faults are wanted. A fault begins only while messages flow, and a killed service stays away
        until a client has noticed."""
        random = self.world.random
        acks = [event for event in self.world.history[self._seen:] if event.kind == "acked"]
        self._seen = len(self.world.history)
        refusals = sum(event.info.get("reason") == 0x80 for event in acks)
        self.refusals += refusals
        self._unnoticed = self._unnoticed and not refusals
        if self._next is None:
            if self.service.is_ready():
                self._next = now + random.uniform(1, 3)
        elif now < self._next or self._unnoticed:
            return
        elif self._recover:
            self._end_fault()
        elif acks and self.kills <= self.pauses:
            self.world.tell("hook killed", NAME)
            self.service.kill()
            self.kills += 1
            self._unnoticed = True
            self._recover, self._next = lambda: self.service.start(ready=False), now + random.choice((0, 0.3, 1))
        elif acks:
            self.world.tell("hook paused", NAME)
            self.service.pause()
            self.pauses += 1
            self._recover, self._next = self.service.resume, now + random.choice((0.5, 1.5, 3)) * self._timeout_s

    def get_report(self):
        return {"kills": self.kills, "pauses": self.pauses, "refusals": self.refusals}

    def check_used(self):
        series = [one for node in self.world.nodes if node.up for one in node.metrics()]
        if not any(name == "ternmq_hook_items_total" and labels["result"] == "replaced" and value
                   for name, labels, value in series):
            self.world.tell("fault", NAME, text="no message went through the hook")

    def calm(self):
        self._end_fault()
        wait_for(lambda: self.world.round() or self.service.is_ready(), "the hook service to listen", 30, 0)

    def _end_fault(self):
        if self._recover:
            self.world.tell("hook back", NAME)
            self._recover()
        self._recover = self._next = None
        self._unnoticed = False
