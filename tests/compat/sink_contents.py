"""A sink in a known state, and the check that a broker has it.

Fixtures are never rewritten, so the checks here must stay true for all of them.
"""

import json

from contents import DEADLINE_S
from stream_contents import LIMITS, StreamContents
from support.broker_process import wait_for


def make_sinks(service, stages):
    return {"sinks": [{"name": f"{stage}-sink", "filter": f"sink/{stage}/#", "max_bytes": "4MiB", "dead_letters": LIMITS,
                       "exclude": ["sink/+/skipped"], "batch": {"messages": 1}, "http": {"url": service.url}}
                      for stage in stages]}


def get_level(request):
    return json.loads(request.body)["topic"].rsplit("/", 1)[1]


class SinkContents(StreamContents):
    def await_sink(self, name, **figures):
        def has_figures():
            return any(sink["name"] == name and not sink["partial"] and all(int(sink[key]) == figures[key] for key in figures)
                       for sink in self.get("/sinks")["sinks"])

        wait_for(has_figures, f"sink {name} to have {figures}", DEADLINE_S)

    def write_sink(self, stage, service):
        """Leaves it paused, with a dead letter, a retried one and another unwritten message. Returns its manifest."""
        name, prefix = f"{stage}-sink", f"sink/{stage}"
        statuses = {"written": 204, "retried": 400, "dead": 400}
        service.answer = lambda request: (statuses[get_level(request)], {}, b"")
        self.await_sink(name)
        self.publish_all(prefix, ["skipped", "written", "retried"])
        self.await_sink(name, lag_messages=0, dead_letters=1)
        self.post(f"/sinks/{name}/pause", {})
        self.publish_all(prefix, ["dead"])
        self.post(f"/sinks/{name}/retry", {})
        statuses["retried"] = 503
        self.post(f"/sinks/{name}/resume", {})
        self.await_sink(name, dead_letters=1, dead_letters_total=2)
        self.post(f"/sinks/{name}/pause", {})
        self.publish_all(prefix, ["unwritten"])
        return {"dead": self.read(f"{name}.dead"), "skipped": 1,
                "times": {get_level(request): json.loads(request.body)["time"] for request in service.requests}}

    def check_sink(self, test, stage, manifest, service):
        """Consumes it."""
        name = f"{stage}-sink"
        service.accepted.clear()
        self.await_sink(name, paused=1)
        # A backup has no totals.
        if int(self.get(f"/sinks/{name}")["written"]):
            self.await_sink(name, skipped=manifest.get("skipped", 0))
        test.assertEqual(self.read(f"{name}.dead"), manifest["dead"])
        self.post(f"/sinks/{name}/retry", {})
        self.post(f"/sinks/{name}/resume", {})
        self.await_sink(name, lag_messages=0, dead_letters=0)
        # A change of the leader may repeat a request.
        times = {get_level(request): json.loads(request.body)["time"] for request in service.accepted}
        test.assertEqual(list(times), ["retried", "unwritten", "dead"])
        for level in ("retried", "dead"):
            test.assertEqual(times[level], manifest["times"][level])
