"""Runs Debian's Mosquitto as the other broker of a bridge.

    with Mosquitto(bridge_config("up", broker.port, ["sensors/# out 1"])) as edge:
        ... connect to 127.0.0.1, edge.port ...
        edge.restart()

The ports are chosen by the constructor and never change, so they can be configured elsewhere before
start(). The process dies with the thread that started it: call start() on the main thread.
"""

import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

from support.broker_process import SLOWNESS, STOP_DEADLINE_S, die_with_parent, free_port, wait_for

PROGRAM = shutil.which("mosquitto") or shutil.which("mosquitto", path="/usr/sbin:/usr/local/sbin")
# Debian 12 has (2, 0, 11), and Debian 13 has (2, 0, 21).
VERSION = tuple(map(int, re.search(rb"version (\d+)\.(\d+)\.(\d+)", subprocess.run(
    [PROGRAM, "-h"], stdout=subprocess.PIPE, check=False).stdout).groups())) if PROGRAM else ()

needs_mosquitto = unittest.skipUnless(PROGRAM, "not installed: mosquitto")


def bridge_config(name, ports, topics, **options):
    """The lines of a bridge that dials 127.0.0.1 at one port or a list of ports.

    topics   rules such as "sensors/# out 1"
    options  further keys of mosquitto.conf, such as bridge_protocol_version="mqttv50"
    """
    addresses = " ".join(f"127.0.0.1:{port}" for port in ([ports] if isinstance(ports, int) else ports))
    lines = [f"connection {name}", f"address {addresses}", *(f"topic {rule}" for rule in topics)]
    return lines + [f"{key} {str(value).lower() if isinstance(value, bool) else value}" for key, value in options.items()]


class Mosquitto:
    """One Mosquitto process with a plain listener on `port` and a temporary `folder`.

    config       further lines of mosquitto.conf; read again at each start
    persistence  keep sessions and retained messages across stop(); kill() loses what is not yet saved
    tls          keys of a second listener on `tls_port`, such as {"certfile": ..., "keyfile": ...}
    anonymous    allow_anonymous
    """

    def __init__(self, config=(), persistence=False, tls=None, anonymous=True):
        self.config = list(config)
        self.persistence = persistence
        self.tls = tls
        self.anonymous = anonymous
        self.host = "127.0.0.1"
        self.port = free_port()
        self.tls_port = free_port() if tls else None
        self.process = None
        self.folder = tempfile.mkdtemp(prefix="ternmq-mosquitto-")
        self.log_path = os.path.join(self.folder, "mosquitto.log")

    def start(self):
        """Returns when all listeners accept connections. The log continues across starts."""
        path = os.path.join(self.folder, "mosquitto.conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write("\n".join(self._make_config()) + "\n")
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen([PROGRAM, "-c", path], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            cwd=self.folder, start_new_session=True, preexec_fn=die_with_parent)
        wait_for(self._accepts, "Mosquitto to listen")
        return self

    def stop(self):
        """SIGTERM: Mosquitto saves its state and exits."""
        self.process.terminate()
        self.process.wait(STOP_DEADLINE_S * SLOWNESS)

    def kill(self):
        if self.alive():
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def restart(self):
        if self.alive():
            self.stop()
        return self.start()

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def log_tail(self, lines=60):
        return "\n".join(self.log().splitlines()[-lines:])

    def cleanup(self):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.cleanup()
            raise

    def __exit__(self, kind, error, trace):
        if kind is not None:
            print(f"--- Mosquitto's log ---\n{self.log_tail()}\n---", flush=True)
        self.cleanup()

    def _make_config(self):
        # Started by root, Mosquitto would change to a user who cannot read the test's files.
        lines = ["user root"] if os.getuid() == 0 else []
        lines.append(f"allow_anonymous {str(self.anonymous).lower()}")
        if self.persistence:
            lines += ["persistence true", f"persistence_location {self.folder}/"]
        # Listeners open in this order, so the plain one is the last to accept.
        if self.tls:
            lines += [f"listener {self.tls_port} {self.host}", *(f"{key} {value}" for key, value in self.tls.items())]
        return [*lines, f"listener {self.port} {self.host}", *self.config]

    def _accepts(self):
        if not self.alive():
            raise AssertionError(f"Mosquitto exited with {self.process.returncode}\n{self.log_tail()}")
        try:
            socket.create_connection((self.host, self.port), timeout=1).close()
            return True
        except OSError:
            return False
