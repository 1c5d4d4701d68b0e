"""Broker, raw clients and test cases of the conformance suite.

A test file holds Case classes and ends with harness.main(). One broker serves the whole file; the
cases run on a pool of threads, so that waiting for a keep alive or a will delay costs the file one
such wait and not their sum. Therefore each test uses its own client identifiers and topics:
self.connect() and self.topic() make them unique.

A test names the normative statements that it shows and the versions in which it runs:

    @shows(v3="3.3.1-5", v5="3.3.1-5 3.3.1-6")
    def retain_1_stores_the_message(self, v): ...

becomes test_MQTT311_3_3_1_5_retain_1_stores_the_message (v = 4) and test_MQTT5_3_3_1_5_... (v = 5); v31=True
adds test_MQTT31_... (v = 3), whose standard has no numbers.
Only what stands in @shows enters the table of tools/conformance-table; v3="" runs without naming one.

Which broker: the environment variable TERNMQ as tests/support/broker_process.py says, or
--broker PATH|mosquitto, or --host and --port for one that already runs. Debian's mosquitto 2.0.11
proves that the tests can pass; where it deviates from the standard or chooses otherwise, the test
says so with @mosquitto_deviates.

With --tenants, each test runs once in each named tenant, at the same time and with the same client
identifiers and topics (G13).
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import math
import os
import pathlib
import re
import socket
import sys
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))

import wire  # noqa: E402
from support import broker_process  # noqa: E402

SLOWNESS = broker_process.SLOWNESS
DEADLINE_S = 10.0 * SLOWNESS
PREFIX = {3: "MQTT31", 4: "MQTT311", 5: "MQTT5"}
_sequence = itertools.count(1)


def _make_unique():
    return f"{os.getpid()}-{next(_sequence)}"


class Closed(Exception):
    """The server closed the connection where a packet was expected."""


# ------------------------------------------------------------------------------------------- raw client

class Client:
    """One network connection with the bytes under the test's control.

    Every packet that arrives goes through wire.parse() and through the checks of _observe(), which
    know what this client announced (packet size, receive maximum, aliases, problem information,
    filters). Not thread-safe; a test closes it through Case.
    """

    lenient = False  # a missing DISCONNECT or CONNACK before the end is forgiven, as mosquitto 2.0.11 needs it

    def __init__(self, connected, version):
        """`connected`: a socket, or what can be used like one."""
        self.version = version
        self.socket = connected
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.data = bytearray()
        self.pending = []           # parsed packets that an earlier expect() passed over
        self.packet_ids = itertools.count(1)
        self.connack = None
        self.client_id = None
        self.filters = None         # topic filters ever asked for; None: unknown, a resumed session
        self.limits = {}            # what the CONNECT announced
        self.aliases = {}
        self.in_flight = set()      # packet ids of QoS 1 and 2 messages from the server, not yet answered
        self.asked = {}             # packet id of a SUBSCRIBE or UNSUBSCRIBE -> number of filters

    # Sending

    def send(self, *packets):
        self.socket.sendall(b"".join(packets))

    def next_id(self):
        return next(self.packet_ids)

    def start(self, client_id="", clean=True, props=None, **fields):
        """Sends CONNECT and returns the CONNACK, whatever it says."""
        self.client_id = client_id
        self.limits = dict(props or {}) if not isinstance(props, bytes) else {}
        self.send(wire.connect(self.version, client_id, clean=clean, props=props, **fields))
        answer = self.expect("CONNACK")
        self.filters = set() if not answer.session_present else None
        return answer

    def subscribe(self, *filters, props=None):
        """Subscribes to filters, each "topic" (QoS 0) or ("topic", qos or options byte); the reason codes."""
        pairs = [(f, 0) if isinstance(f, str) else f for f in filters]
        packet_id = self.next_id()
        self.asked[packet_id] = len(pairs)
        if self.filters is not None:
            self.filters.update(name for name, _ in pairs)
        self.send(wire.subscribe(self.version, packet_id, pairs, props))
        return self.expect("SUBACK", packet_id=packet_id).reasons

    def unsubscribe(self, *filters, props=None):
        packet_id = self.next_id()
        self.asked[packet_id] = len(filters)
        self.send(wire.unsubscribe(self.version, packet_id, list(filters), props))
        return self.expect("UNSUBACK", packet_id=packet_id).reasons

    def publish(self, topic, payload=b"", qos=0, retain=False, props=None, wait=True):
        """Publishes; with `wait` carries out the whole acknowledgement and returns the first answer."""
        packet_id = self.next_id() if qos else None
        self.send(wire.publish(self.version, topic, payload, qos, retain, packet_id=packet_id, props=props))
        if not wait or qos == 0:
            return packet_id
        answer = self.expect("PUBACK" if qos == 1 else "PUBREC", packet_id=packet_id)
        if qos == 2 and answer.reason < 0x80:
            self.send(wire.ack("PUBREL", self.version, packet_id))
            self.expect("PUBCOMP", packet_id=packet_id)
        return answer

    def disconnect(self, reason=None, props=None):
        """Leaves in order and waits until the server has closed, so that what follows comes after it."""
        self.send(wire.disconnect(self.version, reason, props))
        self.expect_closed(drain=True)

    def drop(self):
        """The network connection ends without a DISCONNECT."""
        self.socket.close()

    # Receiving

    def receive(self, timeout=None):
        """The next packet from the socket. Closed where the server ended the connection, TimeoutError else."""
        deadline = time.monotonic() + (DEADLINE_S if timeout is None else timeout)
        while True:
            size = wire.frame(self.data)
            if size is not None and len(self.data) >= size:
                raw = bytes(self.data[:size])
                del self.data[:size]
                return self._observe(wire.parse(raw, self.version))
            self.socket.settimeout(max(deadline - time.monotonic(), 0.001))
            try:
                chunk = self.socket.recv(1 << 20)
            except socket.timeout:
                raise TimeoutError(f"nothing came within the time; begun: {bytes(self.data[:40]).hex()}") from None
            except ConnectionError:
                chunk = b""
            if not chunk:
                wire.check(not self.data, f"the server closed in the middle of a packet: {bytes(self.data[:40]).hex()}")
                raise Closed()
            self.data += chunk

    def read_all(self):
        """The raw bytes until the server closes."""
        data = b""
        while True:
            try:
                chunk = self.socket.recv(4096)
            except ConnectionError:
                return data
            if not chunk:
                return data
            data += chunk

    def next(self, timeout=None):
        return self.pending.pop(0) if self.pending else self.receive(timeout)

    def expect(self, kind, timeout=None, **fields):
        """The next packet of this kind, with these fields. Only PUBLISH packets are passed over (and kept)."""
        for index, packet in enumerate(self.pending):
            if packet.kind == kind:
                del self.pending[index]
                return self._compare(packet, fields)
        while True:
            try:
                packet = self.receive(timeout)
            except Closed:
                raise AssertionError(f"expected {kind} {fields}, but the server closed") from None
            except TimeoutError as error:
                raise AssertionError(f"expected {kind} {fields}: {error}") from None
            if packet.kind == kind:
                return self._compare(packet, fields)
            wire.check(packet.kind == "PUBLISH", f"expected {kind} {fields}, got {packet}")
            self.pending.append(packet)

    def expect_any(self, kinds):
        """The next packet that is no PUBLISH; it must be one of `kinds`."""
        while True:
            packet = self.next()
            if packet.kind in kinds:
                return packet
            wire.check(packet.kind == "PUBLISH", f"expected one of {kinds}, got {packet}")

    def message(self, answer=True, timeout=None, **fields):
        """The next PUBLISH; with `answer` its acknowledgement is carried out to the end."""
        packet = self.expect("PUBLISH", timeout, **fields)
        if answer:
            self.answer(packet)
        return packet

    def answer(self, packet, reason=None):
        if packet.qos == 1:
            self.send_ack("PUBACK", packet.packet_id, reason)
        elif packet.qos == 2:
            self.send_ack("PUBREC", packet.packet_id, reason)
            if (reason or 0) < 0x80:
                self.expect("PUBREL", packet_id=packet.packet_id)
                self.send_ack("PUBCOMP", packet.packet_id)

    def send_ack(self, kind, packet_id, reason=None, props=None):
        if kind in ("PUBACK", "PUBCOMP") or (reason or 0) >= 0x80:
            self.in_flight.discard(packet_id)
        self.send(wire.ack(kind, self.version, packet_id, reason, props))

    def messages(self, count, answer=True):
        return [self.message(answer) for _ in range(count)]

    def ping(self):
        self.send(wire.pingreq())
        self.expect("PINGRESP")

    def expect_closed(self, timeout=None, drain=False):
        """The server ends the connection and sends nothing more (`drain`: messages under way do not matter)."""
        wire.check(drain or not self.pending, f"expected the end of the connection, got {self.pending}")
        try:
            while True:
                packet = self.receive(timeout)
                wire.check(drain and packet.kind == "PUBLISH", f"expected the end of the connection, got {packet}")
        except Closed:
            self.socket.close()
        except TimeoutError:
            raise AssertionError("the server did not close the connection") from None

    def expect_error(self, *reasons, timeout=None):
        """5.0: DISCONNECT with one of these reason codes, then closed. 3.x: closed without a packet.

        Messages that come before the error do not matter.
        """
        if self.version == 5 and not self.lenient:
            packet = self.expect("DISCONNECT", timeout)
            wire.check(packet.reason in reasons,
                       f"DISCONNECT {packet.reason:#x}, expected {' or '.join(f'{r:#x}' for r in reasons)}")
        if self.lenient:
            self.pending = []
            try:
                while self.receive(timeout).kind in ("DISCONNECT", "PUBLISH"):
                    pass
            except Closed:
                return
        self.pending = []
        self.expect_closed(timeout, drain=self.version != 5)

    def expect_nothing(self, via, qos=1, settle=0.05):
        """No message is on its way to this client.

        Waiting alone would prove little: `via`, the client whose messages must not come, publishes a
        marker by the same path (same QoS) and the marker must be what arrives next. Wills and stored
        messages come by a path of their own, hence `settle` seconds before it.
        """
        time.sleep(settle)
        marker = f"marker/{next(_sequence)}"
        # With a full window, the marker would be held for 5 s behind the replay of retained messages.
        skips_replay = self.version == 5 and self.in_flight
        self.subscribe((marker, wire.options(qos, retain_handling=2 if skips_replay else 0)))
        wire.check(not self.pending, f"expected no message, got {self.pending}")
        via.publish(marker, b"marker", qos)
        packet = self.message()
        wire.check(packet.topic == marker, f"expected no message, got {packet}")
        self.unsubscribe(marker)

    # Checks

    @staticmethod
    def _compare(packet, fields):
        for name, value in fields.items():
            have = getattr(packet, name)
            wire.check(have == value, f"{name} is {have!r}, expected {value!r}, in {packet}")
        return packet

    def _observe(self, packet):
        """Rules that need to know what this client sent before."""
        if packet.kind == "CONNACK":
            wire.check(self.connack is None, "a second CONNACK [MQTT-3.2.0-2]")
            self.connack = packet
            if packet.prop("assigned_client_id"):
                wire.check(self.client_id == "", "assigned client identifier though the client gave one")
        elif packet.kind != "AUTH":  # which comes first where CONNECT named a method
            wire.check(self.connack is not None, f"{packet.kind} before CONNACK [MQTT-3.2.0-1]")
        wire.check(packet.size <= self.limits.get("maximum_packet_size", 1 << 28),
                   f"{packet.kind} of {packet.size} bytes is above the client's maximum [MQTT-3.1.2-24]")
        if self.limits.get("request_problem_info") == 0 and packet.kind not in ("PUBLISH", "CONNACK", "DISCONNECT"):
            wire.check(not packet.props, f"{packet.kind} with problem information [MQTT-3.1.2-29]")
        if packet.kind == "PUBLISH":
            self._observe_publish(packet)
        if packet.kind in ("SUBACK", "UNSUBACK") and packet.packet_id in self.asked:
            count = self.asked.pop(packet.packet_id)
            wire.check(len(packet.reasons) == count or (self.version != 5 and packet.kind == "UNSUBACK"),
                       f"{len(packet.reasons)} codes for {count} filters")
        return packet

    def _observe_publish(self, packet):
        alias = packet.prop("topic_alias")
        if alias:
            wire.check(alias <= self.limits.get("topic_alias_maximum", 0), f"topic alias {alias} [MQTT-3.1.2-26]")
            if packet.topic:
                self.aliases[alias] = packet.topic
            wire.check(alias in self.aliases, f"topic alias {alias} was never given a topic")
            packet.topic = self.aliases[alias]
        if self.filters is not None:
            wire.check(any(wire.matches(f, packet.topic) for f in self.filters),
                       f"{packet.topic} matches none of {self.filters} [MQTT-3.3.2-3]")
        if packet.qos:
            wire.check(packet.dup or packet.packet_id not in self.in_flight,
                       f"packet identifier {packet.packet_id} is in use [MQTT-2.2.1-4]")
            self.in_flight.add(packet.packet_id)
            wire.check(len(self.in_flight) <= self.limits.get("receive_maximum", 65535),
                       f"{len(self.in_flight)} unanswered messages [MQTT-3.3.4-9]")


# ----------------------------------------------------------------------------------------------- cases

def shows(v3=None, v5=None, v31=False):
    """See the file comment. `v3` and `v5` are ids without "MQTT-", separated by blanks; 3.1 has no ids."""
    def mark(function):
        function.shows = {3: []} if v31 else {}
        if v3 is not None:
            function.shows[4] = [f"MQTT-{i}" for i in v3.split()]
        if v5 is not None:
            function.shows[5] = [f"MQTT-{i}" for i in v5.split()]
        return function
    return mark


def mosquitto_deviates(how, version=None):
    """mosquitto 2.0.11 fails this test (in this version only), for the reason given; it is skipped there."""
    def mark(function):
        function.deviation = (how, version)
        return function
    return mark


class Case(unittest.TestCase):
    """Base of the test classes; turns each @shows function into one test method a version."""

    file = None  # the File that runs this case
    tenant = None
    unique = None  # the same for a test's copies in all tenants

    def __init_subclass__(cls, **kwargs):
        super().__init_subclass__(**kwargs)
        for name, function in list(vars(cls).items()):
            for version, ids in getattr(function, "shows", {}).items():
                main = "_" + re.sub(r"[.-]", "_", ids[0][5:]) if ids else ""
                method = cls._method(function, version)
                method.__name__ = f"test_{PREFIX[version]}{main}_{name}"
                method.ids = [("5.0" if version == 5 else "3.1.1") + ":" + i for i in ids]
                if hasattr(cls, method.__name__):
                    raise TypeError(f"two tests are called {method.__name__}")
                setattr(cls, method.__name__, method)

    @staticmethod
    def _method(function, version):
        def method(self):
            how, only = getattr(function, "deviation", (None, None))
            if how and only in (None, version) and self.file.is_mosquitto:
                self.skipTest(f"mosquitto deviates: {how}")
            function(self, version)
        method.__doc__ = function.__doc__
        return method

    def setUp(self):
        self.unique = self.unique or _make_unique()
        self.count = itertools.count(1)

    def id(self):
        return super().id() + (f" in {self.tenant}" if self.tenant else "")

    def copy_into(self, tenant, unique):
        test = type(self)(self._testMethodName)
        test.tenant, test.unique = tenant, unique
        return test

    @property
    def broker(self):
        return self.file.tenants[self.tenant] if self.tenant else self.file.broker

    def topic(self, rest="t"):
        """A topic (or filter) below a level that only this test uses."""
        return f"{self.unique}/{rest}"

    def name(self):
        """A client identifier that nobody else uses."""
        return f"c{self.unique}-{next(self.count)}".replace("-", "x")

    def open(self, version, broker=None):
        """A network connection on which nothing has been sent."""
        broker = broker or self.broker
        client = Client(socket.create_connection((broker.host, broker.port), timeout=DEADLINE_S), version)
        self.addCleanup(client.drop)
        return client

    def connect(self, version, client_id=None, clean=True, broker=None, props=None, **fields):
        """A connected client. The CONNACK is in .connack."""
        client = self.open(version, broker)
        answer = client.start(self.name() if client_id is None else client_id, clean, props, **fields)
        self.assertEqual(answer.reason, 0, f"CONNECT was refused: {answer}")
        return client

    def durable(self, version, client_id, clean=False, props=None, **fields):
        """A client whose session outlives the connection; with clean=False an older one is resumed."""
        if version == 5:
            props = {"session_expiry": 120, **(props or {})}
        return self.connect(version, client_id, clean, props=props, **fields)

    def own_broker(self, **settings):
        """Another broker with these settings (dots in keys as double underscores), for this test only."""
        if self.file.external:
            self.skipTest("needs a broker with settings of its own, but the broker was given with --host")
        broker = broker_process.BrokerProcess({key.replace("__", "."): value for key, value in settings.items()},
                                              program=self.file.broker.program)
        if self.tenant:
            broker.settings["tenants"], broker.listener["tenant"] = [{"name": self.tenant}], self.tenant
        broker.start()
        self.addCleanup(broker.cleanup)
        self.addCleanup(broker.stop)
        return broker

    def assert_expiry(self, packet, interval_s, begin, waited_s=0):
        """The expiry interval has lost at least `waited_s`, and at most the time since `begin`, rounded up."""
        self.assertLessEqual(packet.prop("message_expiry"), interval_s - waited_s)
        self.assertGreaterEqual(packet.prop("message_expiry"), interval_s - math.ceil(time.monotonic() - begin))

    def expect_refused(self, client, *reasons):
        """The CONNACK has one of the codes, session present 0, and the connection ends. Returns the CONNACK."""
        if client.lenient:
            try:
                answer = client.receive()
            except Closed:
                return wire.Packet("CONNACK", session_present=False, reason=reasons[0])
        else:
            answer = client.expect("CONNACK")
        self.assertIn(answer.reason, reasons)
        client.expect_closed()
        return answer


class ExternalBroker:
    """A broker that runs elsewhere."""
    program = "external"

    def __init__(self, host, port):
        self.host, self.port = host, port


# ---------------------------------------------------------------------------------------------- running

class File:
    """Runs the cases of one test file on one broker. Exit code 1 when a test or the broker failed."""

    def __init__(self, arguments, settings, listener):
        self.external = arguments.host is not None
        program = arguments.broker or broker_process.broker_program()
        self.is_mosquitto = Client.lenient = os.path.basename(program) == "mosquitto"
        self.arguments, self.lock, self.failed, self.skipped, self.passed = arguments, threading.Lock(), 0, 0, 0
        self.tenants = {}  # their listeners, by name
        if self.external:
            self.broker = ExternalBroker(arguments.host, arguments.port)
        elif arguments.tenants:
            self.broker = broker_process.BrokerProcess(settings, program=program)
            self.broker.settings["tenants"] = [{"name": name} for name in arguments.tenants]
            for name in arguments.tenants:
                self.tenants[name] = ExternalBroker(self.broker.host, self.broker.add_listener(tenant=name, **(listener or {})))
        else:
            self.broker = broker_process.BrokerProcess(settings, listener, program=program)

    def run(self, tests):
        if not self.external:
            self.broker.start()
        try:
            with self.watch_for_leaks() if self.tenants else contextlib.nullcontext():
                with concurrent.futures.ThreadPoolExecutor(self.arguments.threads) as pool:
                    list(pool.map(self.run_in_tenants if self.tenants else self.run_one, tests))
            if not self.external:
                self.end_broker()
        finally:
            if not self.external:
                self.broker.cleanup()
        print(f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped")
        if self.passed + self.failed + self.skipped == 0:
            print("no test ran: the selection is empty")
            return 1
        return 1 if self.failed else 0

    @contextlib.contextmanager
    def watch_for_leaks(self):
        """A global subscriber of everything gets no message meanwhile, and no retained one afterwards."""
        with socket.create_connection((self.broker.host, self.broker.port), timeout=DEADLINE_S) as connected:
            outsider = Client(connected, 5)
            outsider.start("outsider")
            wire.check(outsider.subscribe("#") == [0], "the global client may not subscribe")
            yield
            outsider.subscribe("+/#")
            outsider.publish("marker", b"global")
            outsider.message(topic="marker", payload=b"global")
        wire.check(self.broker.metric("ternmq_deliveries_outside_mount_total") == 0, "messages were routed to another tenant")

    def run_in_tenants(self, test):
        unique = _make_unique()
        with concurrent.futures.ThreadPoolExecutor(len(self.tenants)) as pool:
            list(pool.map(self.run_one, [test.copy_into(tenant, unique) for tenant in self.tenants]))

    def end_broker(self):
        """The broker must have survived everything and stop in order."""
        try:
            self.broker.stop()
        except AssertionError as error:
            self.failed += 1
            print(f"FAIL the broker after the tests: {error}")

    def run_one(self, test):
        begin, result = time.monotonic(), unittest.TestResult()
        test.run(result)
        trouble = result.failures + result.errors
        with self.lock:
            if trouble:
                self.failed += 1
                print(f"FAIL {test.id()}")
                for _, trace in trouble:
                    print("    " + trace.rstrip().replace("\n", "\n    "))
            elif result.skipped:
                self.skipped += 1
                print(f"skip {test.id()}: {result.skipped[0][1]}")
            else:
                self.passed += 1
                if self.arguments.verbose:
                    print(f"ok   {test.id()} ({time.monotonic() - begin:.2f} s)")
            sys.stdout.flush()


def main(settings=None, listener=None):
    """Runs the cases of the calling file (module __main__). `listener`: more keys of the broker's listener."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--broker", help="path of ternmq, or mosquitto")
    where = parser.add_mutually_exclusive_group()
    where.add_argument("--tenants", nargs="+", metavar="NAME", help="run each test in all these tenants at once")
    where.add_argument("--host")
    parser.add_argument("--port", type=int, default=1883)
    parser.add_argument("--threads", type=int, default=12)
    parser.add_argument("-k", default="", help="only tests whose name contains this")
    parser.add_argument("-v", "--verbose", action="store_true")
    arguments = parser.parse_args()
    Case.file = File(arguments, settings, listener)
    suite = unittest.defaultTestLoader.loadTestsFromModule(sys.modules["__main__"])
    tests = [test for group in suite for test in group if arguments.k in test.id()]
    sys.exit(Case.file.run(tests))
