"""Starts, watches and stops one broker process for a test.

A test that talks to a real broker needs a free port, a data directory of its own, proof that the
broker listens before the first client comes, its log when something fails, and no process left
behind however the test ends. BrokerProcess gives these; it knows nothing of MQTT packets.

    with BrokerProcess(settings={"mqtt.max_inflight": 4}) as broker:
        ... connect to 127.0.0.1, broker.port ...
        broker.metric("ternmq_connections")

Life: start() returns when /readyz answers 200 (mosquitto: when it accepts); stop() sends SIGTERM and
raises if the exit code is not 0. The broker gets a session (process group) of its own and dies with
the test process, even if that is killed: PR_SET_PDEATHSIG is tied to the thread that starts it, so
start() belongs on the main thread.

Which broker: the environment variable TERNMQ holds the path of the program. The value `mosquitto`
starts Debian's mosquitto with the nearest settings instead, to show that a test is right before our
broker is; what only ours has (metrics, exit codes) is guarded with `ternmq_only`.
"""

import collections
import contextlib
import ctypes
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.request

_HERE = os.path.dirname(os.path.abspath(__file__))
_DEFAULT_PROGRAM = os.path.join(_HERE, "..", "..", "build", "release", "bin", "ternmq")

START_DEADLINE_S = 20.0
STOP_DEADLINE_S = 5.0

# Sanitizer builds run five to fifteen times slower; ctest sets this for them.
SLOWNESS = float(os.environ.get("TERNMQ_TEST_SLOWNESS", "1"))
# Runs any test with this many shard threads.
WORKERS = int(os.environ.get("TERNMQ_TEST_WORKERS", "0"))
WORKER_SETTINGS = {"node.workers": WORKERS} if WORKERS else {}


def broker_program():
    return os.environ.get("TERNMQ", _DEFAULT_PROGRAM)


def is_ternmq():
    return os.path.basename(broker_program()) != "mosquitto"


ternmq_only = unittest.skipUnless(is_ternmq(), "shows what only TernMQ has; the broker here is mosquitto")


def wait_for(condition, what, deadline_s=10.0, poll_s=0.01):
    """Polls until condition() is true and returns its value; raises with `what` after the deadline."""
    begin = time.monotonic()
    end = begin + deadline_s * SLOWNESS
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"waited {deadline_s * SLOWNESS:.1f} s in vain for: {what}")
        # A long wait polls less often, so that it leaves the CPU to other tests.
        time.sleep(max(poll_s, min((time.monotonic() - begin) / 10, 10 * poll_s, 0.1)))


_claims = collections.deque(maxlen=100)


def free_port():
    """A TCP port of 127.0.0.1 that nobody listens on, above the ephemeral range so that no client's
    own port can take it meanwhile. It stays this process's: until a broker listens there, other tests
    know it by a UDP socket of the same number."""
    for _ in range(200):
        port = random.SystemRandom().randrange(61001, 65500)
        claim = socket.socket(type=socket.SOCK_DGRAM)
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                claim.bind(("127.0.0.1", port))
                probe.bind(("127.0.0.1", port))
                _claims.append(claim)
                return port
            except OSError:
                claim.close()
    raise AssertionError("no free port between 61001 and 65500")


def die_with_parent():
    """For preexec_fn: the kernel kills this process when the thread that started it ends."""
    ctypes.CDLL(None).prctl(1, signal.SIGKILL, 0, 0, 0)


def nested(settings):
    """{'mqtt.max_inflight': 4} as {'mqtt': {'max_inflight': 4}}."""
    tree = {}
    for key, value in settings.items():
        parts = key.split(".")
        node = tree
        for part in parts[:-1]:
            node = node.setdefault(part, {})
        node[parts[-1]] = value
    return tree


def parse_metrics(text, prefix=""):
    """Prometheus text as a list of (name, labels, value), for the names that begin with `prefix`."""
    series = []
    for line in text.splitlines():
        if not line.startswith(prefix) or not line or line.startswith("#"):
            continue
        head, _, value = line.rpartition(" ")
        name, brace, rest = head.partition("{")
        labels = {}
        if brace:
            for item in rest.rstrip("}").split('",'):
                if item:
                    key, _, quoted = item.partition("=")
                    labels[key.strip()] = quoted.strip().strip('"')
        series.append((name.strip(), labels, float(value)))
    return series


class BrokerProcess:
    """See the file comment.

    settings     dotted configuration keys, written to a configuration file
    listener     more keys of the one listener, such as max_connections
    args         further command-line arguments, such as ["--set", "mqtt.max_inflight=4"]
    config_text  a whole configuration file instead of settings ({port}, {admin_port}, {data_dir} replaced)
    env          further environment variables
    preexec      called in the child before exec, such as to lower a limit
    own_session  False: only a process group of its own, so that it competes for the CPU with the test's other processes
    """

    def __init__(self, settings=None, listener=None, args=(), config_text=None, env=None, preexec=None,
                 data_dir=None, program=None, own_session=True):
        self.program = program or broker_program()
        self.is_ternmq = os.path.basename(self.program) != "mosquitto"
        self.settings = dict(settings or {})
        self.listener = dict(listener or {})
        self.more_listeners = []
        self.args = list(args)
        self.config_text = config_text
        self.env = dict(env or {})
        self.preexec = preexec
        self.own_session = own_session
        self.host = "127.0.0.1"
        self.port = None
        self.admin_port = None
        self.process = None
        self.folder = tempfile.mkdtemp(prefix="ternmq-test-")
        self.data_dir = data_dir or os.path.join(self.folder, "data")
        self.log_path = os.path.join(self.folder, "broker.log")
        self.config_path = os.path.join(self.folder, "ternmq.yaml" if self.is_ternmq else "mosquitto.conf")

    # Life

    def add_listener(self, **keys):
        """Adds a listener from the next start on, and returns its port."""
        port = free_port()
        self.more_listeners.append({"type": "mqtt", "bind": f"127.0.0.1:{port}", **keys})
        return port

    def preload(self, library, **env):
        """From the next start on this library stands between the broker and the system; env: what it is told."""
        self.env.update(env, LD_PRELOAD=f"{self.env.get('LD_PRELOAD', '')} {library}".strip())

    def start(self, ready=True):
        """Starts the broker; with ready, waits until it accepts clients. A port that was taken between
        choosing and binding is tried again with another."""
        for attempt in range(5):
            self.port, self.admin_port = free_port(), free_port()
            self._spawn()
            if not ready:
                return self
            try:
                self._await_listening()
                return self
            except AssertionError:
                taken = any(words in self.log().lower() for words in ("in use", "clashes with"))
                self._reap()
                if not taken or attempt == 4:
                    self.cleanup()
                    raise
        raise AssertionError("unreachable")

    def start_again(self):
        """Starts it on the ports and the data that it had; waits for nothing. The log goes on."""
        self._spawn(log_mode="ab")
        return self

    def await_ready(self, deadline_s=START_DEADLINE_S):
        """After start(ready=False): waits until it accepts clients."""
        self._await_listening(deadline_s)
        return self

    def stop(self, expect=0, deadline_s=STOP_DEADLINE_S):
        """SIGTERM, then the exit code must be `expect` before the deadline. Returns the seconds it took."""
        begin = time.monotonic()
        if self.process.poll() is not None:
            raise AssertionError(f"the broker ended by itself with {self.process.returncode}\n{self.log_tail()}")
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(deadline_s * SLOWNESS)
        except subprocess.TimeoutExpired:
            self._reap()
            raise AssertionError(f"no exit within {deadline_s} s of SIGTERM\n{self.log_tail()}") from None
        if self.process.returncode != expect:
            raise AssertionError(f"exit code {self.process.returncode}, expected {expect}\n{self.log_tail()}")
        return time.monotonic() - begin

    def kill(self):
        """kill -9, then reap."""
        self._reap()

    def pause(self):
        """SIGSTOP. Returns when every thread has stopped: until then a reactor may still read."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def wait_exit(self, deadline_s=START_DEADLINE_S):
        """Waits until the broker ends by itself; its exit code."""
        try:
            return self.process.wait(deadline_s * SLOWNESS)
        except subprocess.TimeoutExpired:
            self._reap()
            raise AssertionError(f"still running after {deadline_s} s\n{self.log_tail()}") from None

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def cleanup(self):
        """Ends what still runs and removes the folder; the log goes with it, so read it before."""
        self._reap()
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, error, trace):
        try:
            if kind is None:
                self.stop()
            else:
                print(f"--- broker log ({self.program}) ---\n{self.log_tail()}\n--- end of broker log ---", flush=True)
        finally:
            self.cleanup()

    # Watching it

    def log(self):
        try:
            with open(self.log_path, encoding="utf-8", errors="replace") as file:
                return file.read()
        except FileNotFoundError:
            return ""

    def await_lines(self, words, count=1):
        """The lines of the log that have these words, once there are `count`: a thread of its own writes them, later."""
        def found():
            lines = [line for line in self.log().splitlines() if words in line]
            return lines if len(lines) >= count else None

        return wait_for(found, f"{count} lines with '{words}' in the log")

    def log_tail(self, lines=60):
        return "\n".join(self.log().splitlines()[-lines:])

    def get(self, path, headers=None, timeout_s=10.0):
        """(status, body) of an HTTP GET on the admin port."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.admin_port}{path}", headers=headers or {})
        try:
            with urllib.request.urlopen(request, timeout=timeout_s * SLOWNESS) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()

    def post(self, path, timeout_s=30.0):
        """(status, body) of an HTTP POST of nothing on the admin port."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.admin_port}{path}", data=b"{}",
                                         headers={"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=timeout_s * SLOWNESS) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()

    def metrics(self, prefix=""):
        status, body = self.get("/metrics")
        if status != 200:
            raise AssertionError(f"/metrics answered {status}: {body[:200]}")
        return parse_metrics(body, prefix)

    def metric(self, name, **labels):
        """Sum of the series of this name that carry these labels; None when there is none."""
        values = [value for found, have, value in self.metrics(name)
                  if found == name and all(have.get(key) == want for key, want in labels.items())]
        return sum(values) if values else None

    def rss_bytes(self):
        return self._status_kib("VmRSS") * 1024

    def anonymous_bytes(self):
        """The resident set without program code, which is mapped and unmapped as it is used."""
        return self._status_kib("RssAnon") * 1024

    def peak_rss_bytes(self):
        return self._status_kib("VmHWM") * 1024

    def reset_peak_rss(self):
        with open(f"/proc/{self.process.pid}/clear_refs", "w", encoding="ascii") as file:
            file.write("5")

    def list_written_files(self):
        """The log and all that is in the data directory, as a set that changes with every write."""
        paths = [self.log_path]
        for folder, _, names in os.walk(self.data_dir):
            paths += [folder, *(os.path.join(folder, name) for name in names)]
        files = set()
        for path in paths:
            with contextlib.suppress(FileNotFoundError):
                status = os.stat(path)
                files.add((path, status.st_size, status.st_ctime_ns))
        return files

    def cpu_seconds(self):
        with open(f"/proc/{self.process.pid}/stat", encoding="ascii") as file:
            fields = file.read().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def open_files(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    # Inside

    def _status_kib(self, key):
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as file:
            for line in file:
                if line.startswith(key + ":"):
                    return int(line.split()[1])
        raise AssertionError(f"/proc/{self.process.pid}/status has no {key}")

    def _spawn(self, log_mode="wb"):
        with open(self.config_path, "w", encoding="utf-8") as file:
            file.write(self._configuration())
        if self.is_ternmq:
            command = [self.program, "--config", self.config_path, *self.args]
        else:
            command = [shutil.which("mosquitto") or "/usr/sbin/mosquitto", "-c", self.config_path]
        env = {key: value for key, value in os.environ.items() if not key.startswith("TERNMQ_")}
        env.update(self.env)

        def prepare():
            die_with_parent()
            if not self.own_session:
                os.setpgrp()
            if self.preexec:
                self.preexec()

        with open(self.log_path, log_mode) as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env,
                                            cwd=self.folder, start_new_session=self.own_session, preexec_fn=prepare)

    def _await_listening(self, deadline_s=START_DEADLINE_S):
        def listening():
            if self.process.poll() is not None:
                raise AssertionError(f"the broker ended with {self.process.returncode}\n{self.log_tail()}")
            try:
                # A try of the listener would be among the connections that tests count and limit, sooner or later.
                if self.is_ternmq:
                    return self.get("/readyz", timeout_s=2)[0] == 200
                socket.create_connection((self.host, self.port), timeout=1).close()
            except OSError:
                return False
            return True

        try:
            wait_for(listening, "the broker to listen and be ready", deadline_s)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log_tail()}") from None

    def _reap(self):
        if self.process is None:
            return
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.process.wait()

    def _configuration(self):
        if self.config_text is not None:
            return (self.config_text.replace("{port}", str(self.port))
                    .replace("{admin_port}", str(self.admin_port)).replace("{data_dir}", self.data_dir))
        if not self.is_ternmq:
            return self._mosquitto_configuration()
        settings = {
            "node.name": "test-node",
            "node.data_dir": self.data_dir,
            "node.threads": 2,
            "auth.allow_anonymous": True,
            "admin.http": f"127.0.0.1:{self.admin_port}",
            # The broker's own topics would be among the messages that tests count.
            "mqtt.sys_interval": 0,
            "log.level": "info",
            **WORKER_SETTINGS,
            **self.settings,
        }
        # Each start writes a file of the journal, and tests start many brokers.
        if "mqtt.max_packet_size" not in settings:
            settings.setdefault("storage.segment_bytes", "16MiB")
        tree = nested(settings)
        tree["listeners"] = [{"type": "mqtt", "bind": f"127.0.0.1:{self.port}", **self.listener}, *self.more_listeners]
        return json.dumps(tree, indent=2) + "\n"  # JSON is YAML

    def _mosquitto_configuration(self):
        names = {
            "mqtt.max_packet_size": "max_packet_size",
            "mqtt.max_inflight": "max_inflight_messages",
            "mqtt.max_queued_messages": "max_queued_messages",
            "mqtt.max_keepalive": "max_keepalive",
            "mqtt.topic_alias_maximum": "max_topic_alias",
            "mqtt.retain_available": "retain_available",
        }
        lines = [f"listener {self.port} 127.0.0.1", "allow_anonymous true", "persistence false"]
        if os.getuid() == 0:
            lines.append("user root")
        for key, value in self.settings.items():
            if key in names:
                lines.append(f"{names[key]} {str(value).lower() if isinstance(value, bool) else bytes_of(value)}")
        return "\n".join(lines) + "\n"


def bytes_of(value):
    """4 and '1MiB' as numbers, as the configuration reads sizes."""
    units = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
    text = str(value)
    for unit, factor in units.items():
        if text.endswith(unit):
            return int(text[:-len(unit)]) * factor
    return int(text)
