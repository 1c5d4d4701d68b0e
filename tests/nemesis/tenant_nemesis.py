#!/usr/bin/python3
"""Three tenants and global clients use the same identifiers and topics on three nodes, which are killed and paused. A
global back end reads and writes the topics of all tenants. One tenant is deleted under load and created again. In the
end a backup is restored into an empty cluster, and the clients go on there.

    TERNMQ=build/release/bin/ternmq tests/nemesis/tenant_nemesis.py --faults 40 --seed 7

Checks G13, and G1 to G7 within each tenant (checks_tenants.py). ternctl must lie beside ternmq. The seed repeats the
choices, but not the brokers' timing.
Exit code: 0 passed, 1 violations, 2 the run did not finish.
"""

import argparse
import collections
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from world import Stuck  # noqa: E402  (makes the test support importable)
from actors import Subscriber  # noqa: E402
from checks_tenants import BACK_END, check, get_label  # noqa: E402
from client import UP  # noqa: E402
from cluster import Cluster  # noqa: E402
from scripted_run import BROKER_SETTINGS, DEADLINE_S, ScriptedRun  # noqa: E402
from support.admin_port import ask  # noqa: E402
from support.broker_process import SLOWNESS, broker_program  # noqa: E402
from support.seed import SEED  # noqa: E402
from tenant_actors import Tenant  # noqa: E402

# The name of the one that is deleted is a prefix of the others, whose keys sort before and after its own.
DELETED = "acme"
TENANTS = (DELETED, "acme-eu", "acme2")
# Shuffled and played in full, again and again.
FAULTS = ("kill", "pause", "delete")


class TenantRun(ScriptedRun):
    def __init__(self, options, folder):
        super().__init__(options)
        self.backup, acl = folder / "backup.jsonl", folder / "acl"
        acl.write_text("topic readwrite #\ntopic readwrite $tenant/#\n")
        self.cluster = Cluster(self.world, 3, {**BROKER_SETTINGS, "auth.acl_file": str(acl)})
        self.world.nodes = self.cluster.nodes
        self.ports = {name: {node: node.process.add_listener(tenant=name or "$global") for node in self.world.nodes}
                      for name in (*TENANTS, "")}
        self.tenants = {}

    def play(self):
        self.cluster.start()
        for name in TENANTS:
            self._create_tenant(name)
        self.tenants[""] = Tenant(self.world, "", self.ports[""])
        back_end = Subscriber(self.world, BACK_END, [("$tenant/+/n/#", 2), ("$tenant/+/w/#", 2)], durable=True)
        self.world.actors.append(back_end)
        self._run_until(lambda: back_end.taken, "the back end's first message")
        deck = []
        while self.faults.total() < self.options.faults:
            deck = deck or self.random.sample(FAULTS, len(FAULTS))
            self._inject_fault(deck.pop())
        self._restore_into_empty_cluster()
        self._drain()

    def summarize(self, violations):
        receivers = (event.client for event in self.world.history if event.kind == "got")
        return {"seed": self.options.seed, "seconds": round(self.world.now(), 1), "faults": self.faults,
                "delivered": collections.Counter(name if name == BACK_END else get_label(name) or "global" for name in receivers),
                "violations": collections.Counter(f"{one.promise} {one.kind}" for one in violations)}

    def _inject_fault(self, fault):
        self._await_service()
        self._run_for(self.random.uniform(0, 0.8))
        self.faults[fault] += 1
        print(f"{self.world.now():7.1f} s  fault {self.faults.total()}: {fault}", flush=True)
        if fault == "delete":
            self._delete_tenant()
            self._create_tenant(DELETED)
        else:
            self._strike_node(fault)

    def _strike_node(self, fault):
        node = self.random.choice(self.world.nodes)
        if fault == "kill":
            node.kill(self.random.choice((0, 0.3, 3)))
        elif fault == "pause":
            node.pause()
            self._run_for(self.random.choice((0.3, 1, 4)))
            node.resume()

    def _create_tenant(self, name):
        self._call_until((200, 409), "POST", "/tenants", {"name": name})
        self._call_until((200,), "GET", f"/tenants/{name}")
        self.tenants[name] = Tenant(self.world, f"{name}@{self.faults['delete'] + 1}", self.ports[name])

    def _delete_tenant(self):
        """Its clients keep trying until it is gone."""
        tenant = self.tenants[DELETED]
        self.world.tell("deleting", tenant.label)
        self._call_until((200, 404), "DELETE", f"/tenants/{DELETED}")
        self._strike_node(self.random.choice(("kill", "kill", "pause", None)))
        self._call_until((404,), "GET", f"/tenants/{DELETED}")
        self._run_until(lambda: all(client.state != UP for client in tenant.clients), "its clients to be disconnected")
        # A packet that a node has yet to read would rightly reach the next tenant of this name.
        tenant.is_deleted = True
        for commander in tenant.commanders:
            commander.rate = 0
        self._run_until(lambda: not any(one.link for one in tenant.clients) and all(one.idle() for one in tenant.commanders),
                        "its last packets to be refused")
        for client in tenant.clients + tenant.commanders:
            client.vanish()
            self.world.actors.remove(client)

    def _restore_into_empty_cluster(self):
        """No client is connected meanwhile, so every guarantee holds across it. The absentees' queues have the whole run."""
        world = self.world
        self._await_service()
        self._await_quiet(1)
        actors, world.actors = world.actors, []
        for actor in actors:
            actor.vanish()
        self._run_ternctl("backup")
        for node in world.nodes:
            node.kill(0)
            node.lose_disk()
        self._await_service()
        self._run_ternctl("restore")
        world.actors = [tenant.make_reader("r-restored") for tenant in self.tenants.values()]
        self._await_quiet(0)
        world.actors, world.draining = actors, False
        for tenant in self.tenants.values():
            tenant.watcher.taken = 0
        self._await_service()

    def _drain(self):
        for tenant in self.tenants.values():
            tenant.absentee.fetch = True
        # A message that is missing after one quiet second may only be late.
        for quiet_s in (1, 3, 15):
            self._await_quiet(quiet_s)
            self.world.tell("drained", "run")
            if not check(self.world.history):
                return

    def _await_service(self):
        self._run_until(lambda: all(node.ready() for node in self.world.nodes), "all nodes to be ready", poll_s=0.05)
        self._run_until(lambda: all(tenant.has_data() for tenant in self.tenants.values()), "traffic in every tenant")
        for node in self.world.nodes:
            if node.process.metric("ternmq_deliveries_outside_mount_total") != 0:
                self.world.tell("fault", node.name, text="messages were routed to another tenant")

    def _await_quiet(self, quiet_s):
        world = self.world
        world.draining, world.last_news = True, world.now()
        self._run_until(lambda: all(one.idle() for one in world.actors) and world.now() - world.last_news > quiet_s * SLOWNESS,
                        "all exchanges to end")

    def _call_until(self, statuses, verb, path, body=None):
        """Repeats an API call on random nodes, while the clients go on."""
        def call():
            answer = pool.submit(ask, self.world.random.choice(self.world.nodes).process, verb, path, body)
            self._run_until(answer.done, f"an answer to {verb} {path}")
            return not answer.exception() and answer.result()[0] in statuses

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            self._run_until(call, f"{verb} {path} to return one of {statuses}", poll_s=0.05)

    def _run_ternctl(self, command):
        print(f"{self.world.now():7.1f} s  {command}", flush=True)
        endpoint = f"127.0.0.1:{self.world.nodes[0].process.admin_port}"
        ternctl = pathlib.Path(broker_program()).with_name("ternctl")
        result = subprocess.run([ternctl, "--endpoint", endpoint, command, self.backup],
                                capture_output=True, text=True, timeout=DEADLINE_S * SLOWNESS, check=False)
        if result.returncode:
            self.world.tell("fault", "run", text=f"ternctl {command} failed: {result.stderr}")
            raise Stuck(command)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", type=int, default=len(FAULTS), help="number of faults (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=SEED, help="default: TERN_TEST_SEED, or 1")
    parser.add_argument("--logs", metavar="FOLDER", help="save the brokers' logs and the history in this directory")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        return TenantRun(options, pathlib.Path(folder)).execute(check)


if __name__ == "__main__":
    sys.exit(main())
