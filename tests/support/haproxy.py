"""HAProxy in front of several brokers, as deploy/proxy/haproxy.cfg has it, but quicker to notice."""

import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile

from support.broker_process import die_with_parent, free_port, wait_for

_SHIPPED = pathlib.Path(__file__).resolve().parents[2] / "deploy/proxy/haproxy.cfg"
_CONFIGURATION = """
global
    maxconn 2000
defaults
    mode tcp
    timeout connect 1s
    timeout check {check_timeout}
    timeout client 1h
    timeout server 1h
    retries 3
    option redispatch 1
frontend mqtt
    bind 127.0.0.1:{port}
    default_backend ternmq
    log stdout format raw daemon
    log-format "ended %cp %s %ts"
backend ternmq
    balance leastconn
{checks}
    default-server inter 200ms fall 2 rise 1 on-marked-down shutdown-sessions
{servers}
"""


def program():
    """Its path; None where it is not installed."""
    return shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin:/usr/local/sbin")


class HAProxy:
    """brokers: BrokerProcesses that have their ports; namespaces: the name of each one's network namespace, if they have such.
    check_timeout: a node that twice takes longer to answer a health check loses its clients."""

    def __init__(self, brokers, namespaces=None, check_timeout="5s"):
        self.port = free_port()
        self.folder = tempfile.mkdtemp(prefix="ternmq-haproxy-")
        self.log_path = os.path.join(self.folder, "log")
        servers = "\n".join(f"    server tern-{number} 127.0.0.1:{broker.port} check port {broker.admin_port}"
                            + (f" namespace {namespaces[number]}" if namespaces else "")
                            for number, broker in enumerate(brokers))
        checks = "\n".join(re.findall(r"^ +(?:option httpchk|http-check) .*", _SHIPPED.read_text(), re.MULTILINE))
        path = os.path.join(self.folder, "haproxy.cfg")
        with open(path, "w", encoding="utf-8") as file:
            file.write(_CONFIGURATION.format(port=self.port, checks=checks, check_timeout=check_timeout, servers=servers))
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen([program(), "-db", "-f", path], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, start_new_session=True, preexec_fn=die_with_parent)
        self._log = open(self.log_path, encoding="utf-8", errors="replace")
        wait_for(self._accepts, "HAProxy to listen")

    def read_ended(self):
        """The connections that have ended since the last call: the client's port, the name of its broker, and whether
        HAProxy ended it because that broker was down."""
        lines = re.findall(r"^ended (\d+) (\S+) (.)", self._log.read(), re.MULTILINE)
        return [(int(port), server, cause == "D") for port, server, cause in lines]

    def thrown_out(self):
        """The ports of the clients whose connections it has ended since the last call, because their node was down."""
        return [port for port, _, was_down in self.read_ended() if was_down]

    def close(self):
        self._log.close()
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.close()

    def _accepts(self):
        if self.process.poll() is not None:
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                raise AssertionError(f"HAProxy ended with {self.process.returncode}\n{log.read()}")
        try:
            socket.create_connection(("127.0.0.1", self.port), timeout=1).close()
            return True
        except OSError:
            return False
