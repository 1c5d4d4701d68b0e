"""Several nodes that are one broker, and what can be done to them together."""

import contextlib

from jumping_clock import JumpingClock
import network
from nodes import Node
from support import haproxy
from support.cluster import cluster_settings, newcomer_settings


class Cluster:
    """Nodes on the loopback, or on a network of their own whose links can be cut. So many as `count` found the
    cluster, `later` ones can join it. make_disk: for each node a FaultyDisk beneath it, or None."""

    def __init__(self, world, count, settings, program=None, cuttable=False, make_disk=lambda: None, later=0):
        self.world, self.founders = world, count
        self.network = network.Network(count + later) if cuttable else None
        hosts = self.network.hosts if cuttable else ["127.0.0.1"] * (count + later)
        places = self.network.places if cuttable else [None] * (count + later)
        each = cluster_settings(count, hosts[:count])
        each += [{**each[0], **newcomer_settings(number, hosts[number])} for number in range(count, count + later)]
        self.nodes = [Node(world, own["node.name"], {**settings, **own}, program, make_disk(), place)
                      for own, place in zip(each, places)]
        for node in self.nodes[count:]:
            node.stay_away()
        self.cuts = set()  # (number of the sender, of the receiver)
        self.weak = set()  # numbers of nodes whose lines are slow or lossy
        self._clocks = {}  # by node

    @property
    def members(self):
        """Without those that have not come yet, or have left."""
        return [node for node in self.nodes if node.member]

    def give_clocks(self, library):
        """Before start(): each node has a time of day of its own."""
        self._clocks = {node: JumpingClock(library, node.process) for node in self.nodes}

    def set_clock(self, node, offset_s):
        self.world.tell("clock", node.name, offset_s=offset_s)
        node.lease_log.set_clock(offset_s)
        self._clocks[node].set(offset_s)

    def start(self):
        for node in self.members:
            node.start(ready=False)
        for node in self.members:
            node.wait_settled()

    def leading(self):
        """The directory's leader; None while none says so."""
        for node in self.nodes:
            try:
                if node.up and not node.paused and any(
                        one.get("answers") and one.get("leads") for one in node.ask("/api/v1/cluster/members")["members"]):
                    return node
            except (OSError, AssertionError):
                pass
        return None

    def join(self, node):
        """All find each other by those that are there now, as by a name that stands for all of them: a founder that
        loses its disk may be the last one."""
        node.join()
        for each in self.members:
            each.process.settings["cluster.seeds"] = [one.process.settings["cluster.advertise"] for one in self.members]

    def has_copies_besides(self, node):
        """Whoever needs a majority of what this member keeps has one without it, whoever else dies then: so it is
        for each that lives, as one that has just come may know an older membership."""
        try:
            return all(node.name not in copies or len(copies) > 2 for asked in self.members for copies in self.list_voters(asked))
        except OSError:
            return False

    def has_all_copies(self):
        """Any one member could lose its disk."""
        try:
            return all(len(copies) > 2 for asked in self.members for copies in self.list_voters(asked))
        except OSError:
            return False

    @staticmethod
    def list_voters(asked):
        """Of the directory and of each shard: the names of the nodes that have it whole and vote."""
        members = asked.ask("/api/v1/cluster/members")["members"]
        names = {one["name"] for one in members}
        kept = [{one["name"] for one in members if one.get("keeps")}]
        # Copies on disks that are gone have no node's name.
        kept += [{copy["node"] for copy in shard["copies"] if copy.get("votes") and not copy.get("copying")} & names
                 for shard in asked.ask("/api/v1/cluster/shards")["shards"]]
        return kept

    def cut(self, sender, receiver):
        if (sender, receiver) not in self.cuts:
            self.world.tell("cut", self.nodes[sender].name, to=self.nodes[receiver].name)
            self.network.cut(sender, receiver)
            self.cuts.add((sender, receiver))

    def repair_cut(self, sender, receiver):
        if (sender, receiver) in self.cuts:
            self.world.tell("mended", self.nodes[sender].name, to=self.nodes[receiver].name)
            self.network.mend(sender, receiver)
            self.cuts.remove((sender, receiver))

    def slow(self, sender, kbit):
        self.world.tell("slow", self.nodes[sender].name, kbit=kbit)
        self.network.slow(sender, kbit)
        self.weak.add(sender)

    def lose(self, sender, share):
        self.world.tell("lossy", self.nodes[sender].name, share=share)
        self.network.lose(sender, share)
        self.weak.add(sender)

    def mend(self):
        """All cuts and weak lines."""
        for sender, receiver in sorted(self.cuts):
            self.repair_cut(sender, receiver)
        for sender in sorted(self.weak):
            self.world.tell("mended", self.nodes[sender].name)
            self.network.strengthen(sender)
        self.weak.clear()

    def close(self):
        for node in self.nodes:
            node.process.cleanup()
        if self.network:
            self.network.close()


class Front:
    """HAProxy, as clients see it: a node that is always up."""

    name, up, leaving, place = "haproxy", True, False, contextlib.nullcontext()

    def __init__(self, cluster):
        self._proxy = haproxy.HAProxy([node.process for node in cluster.nodes],
                                      cluster.network and [place.name for place in cluster.network.places],
                                      check_timeout="200ms")
        self.port = self._proxy.port
        self._world = cluster.world

    def act(self):
        for port, node, was_down in self._proxy.read_ended():
            conn = self._world.at_port.get(port, 0)
            self._world.tell("routed", node, conn)
            if was_down:
                self._world.tell("thrown out", self.name, conn)

    def close(self):
        self._proxy.close()
