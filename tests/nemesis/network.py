"""Nodes on a network of their own, whose single directions can be cut, and where what a node sends can be slow or
get lost: one network namespace for each node and one for the bridge between them. Needs root, `ip netns`, `tc` and
`iptables`; the machine's own network is not touched.

Clients reach a node on the loopback of its namespace, so a node that is cut off from the others still has
its clients. A cut loses packets without a word: the sender believes that the receiver has another address.
"""

import contextlib
import ctypes
import os
import shutil
import subprocess

_CLONE_NEWNET = 0x40000000
_STEM = "ternmq-nemesis-"
_NOWHERE = "02:00:00:00:00:01"
_libc = ctypes.CDLL(None, use_errno=True)


def trouble():
    """Why this machine cannot do it; None if it can."""
    if os.getuid() != 0:
        return "network namespaces need root"
    for tool in ("ip", "tc", "iptables"):
        if not shutil.which(tool):
            return f"{tool} is not installed"
    name = f"{_STEM}{os.getpid()}-try"
    try:
        _ip("netns", "add", name)
        _ip("netns", "del", name)
    except (OSError, subprocess.CalledProcessError) as error:
        return f"no network namespaces here ({error})"
    return None


class Place:
    """`with place:` sockets and processes that this thread makes are there."""

    def __init__(self, name):
        self.name = name
        self._there = os.open(f"/run/netns/{name}", os.O_RDONLY | os.O_CLOEXEC)
        self._home = os.open("/proc/self/ns/net", os.O_RDONLY | os.O_CLOEXEC)

    def __enter__(self):
        self._go(self._there)
        return self

    def __exit__(self, kind, error, trace):
        self._go(self._home)

    def close(self):
        os.close(self._there)
        os.close(self._home)

    @staticmethod
    def _go(where):
        if _libc.setns(where, _CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns")


class Network:
    """hosts: the nodes' addresses for each other; places: where their processes belong."""

    def __init__(self, count):
        _sweep()
        stem = f"{_STEM}{os.getpid()}-"
        hub, names = f"{stem}hub", [f"{stem}{number}" for number in range(count)]
        self.hosts = [f"10.99.0.{number + 1}" for number in range(count)]
        self._all, self.places = [hub, *names], []
        self._throttled = set()  # senders
        _ip("netns", "add", hub)
        _ip("-n", hub, "link", "add", "bridge", "type", "bridge")
        _ip("-n", hub, "link", "set", "bridge", "up")
        for number, name in enumerate(names):
            _ip("netns", "add", name)
            _ip("-n", hub, "link", "add", f"n{number}", "type", "veth", "peer", "name", "eth0", "netns", name)
            _ip("-n", hub, "link", "set", f"n{number}", "master", "bridge", "up")
            _ip("-n", name, "address", "add", f"{self.hosts[number]}/24", "dev", "eth0")
            _ip("-n", name, "link", "set", "lo", "up")
            _ip("-n", name, "link", "set", "eth0", "up")
            self.places.append(Place(name))

    def cut(self, sender, receiver):
        """What one node (its number) sends another is lost from now on."""
        _ip("-n", self.places[sender].name, "neighbour", "replace", self.hosts[receiver], "lladdr", _NOWHERE, "dev", "eth0",
            "nud", "permanent")

    def mend(self, sender, receiver):
        _ip("-n", self.places[sender].name, "neighbour", "del", self.hosts[receiver], "dev", "eth0")

    def slow(self, sender, kbit):
        """What a node sends the others shares a line of so many kilobits a second; clients have their own."""
        _run("tc", "-n", self.places[sender].name, "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", f"{kbit}kbit",
             "burst", "16kb", "latency", "400ms")

    def lose(self, sender, share):
        """Of the packets that it sends the others this share is lost."""
        _run("ip", "netns", "exec", self.places[sender].name, "iptables", "-A", "OUTPUT", "-o", "eth0", "-m", "statistic",
             "--mode", "random", "--probability", str(share), "-j", "DROP")

    def throttle_link(self, sender, receiver, kbit):
        """Limits one direction of one link. Packets for other nodes match no class, and pass at once."""
        tc, flow = ("tc", "-n", self.places[sender].name), f"1:{receiver + 1}"
        if sender not in self._throttled:
            _run(*tc, *"qdisc add dev eth0 root handle 1: htb".split())
            self._throttled.add(sender)
        for command in (f"class add dev eth0 parent 1: classid {flow} htb rate 10mbit",
                        f"qdisc add dev eth0 parent {flow} tbf rate {kbit}kbit burst 4kb latency 400ms",
                        f"filter add dev eth0 parent 1: protocol ip u32 match ip dst {self.hosts[receiver]} flowid {flow}"):
            _run(*tc, *command.split())

    def reset_link(self, sender, receiver):
        """Resets pass, or else the same rule in the other direction would discard them."""
        self._filter_link(sender, receiver, "-p tcp ! --tcp-flags RST RST -j REJECT --reject-with tcp-reset")

    def drop_random_packets(self, sender, receiver, share):
        self._filter_link(sender, receiver, f"-m statistic --mode random --probability {share} -j DROP")

    def drop_large_packets(self, sender, receiver, mtu):
        self._filter_link(sender, receiver, f"-m length ! --length 0:{mtu} -j DROP")

    def _filter_link(self, sender, receiver, rule):
        """Filters at the receiver, because the sender's TCP would be told of a local drop."""
        _ip("netns", "exec", self.places[receiver].name, "iptables", "-w", "-A", "INPUT", "-s", self.hosts[sender], *rule.split())

    def strengthen(self, sender):
        """Removes a node's rate limits and packet filters."""
        self._throttled.discard(sender)
        subprocess.run(["tc", "-n", self.places[sender].name, "qdisc", "del", "dev", "eth0", "root"], check=False,
                       capture_output=True)
        _run("ip", "netns", "exec", self.places[sender].name, "iptables", "-w", "-F")

    def close(self):
        for place in self.places:
            place.close()
        for name in self._all:
            _ip("netns", "del", name)


def _ip(*words):
    _run("ip", *words)


def _run(*words):
    subprocess.run(words, check=True, capture_output=True, text=True)


def _sweep():
    """Removes what runs that were killed have left."""
    for name in os.listdir("/run/netns") if os.path.isdir("/run/netns") else []:
        process = name.removeprefix(_STEM).partition("-")[0]
        if name.startswith(_STEM) and not os.path.exists(f"/proc/{process}"):
            with contextlib.suppress(subprocess.CalledProcessError):  # Another run may have removed it first.
                _ip("netns", "del", name)
