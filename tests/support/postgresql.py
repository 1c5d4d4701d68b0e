"""A PostgreSQL server on the loopback, with its files in a temporary folder.

    with Postgresql() as database:
        database.query("CREATE TABLE readings (topic text)")
        ... connect to database.url ...

The superuser `ternmq` needs no password; all other users need SCRAM. Start it on the main thread, with which it dies.
"""

import contextlib
import glob
import json
import os
import pwd
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from support.broker_process import SLOWNESS, die_with_parent, free_port, wait_for

PROGRAMS = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=""))
ACCESS = "host all ternmq 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"


class Postgresql:
    """tls: the paths of a certificate and its key. settings: of the server."""

    def __init__(self, tls=None, **settings):
        if not PROGRAMS:
            raise unittest.SkipTest("not installed: postgresql")
        self.port = free_port()
        self.url = f"postgresql://ternmq@127.0.0.1:{self.port}/postgres"
        self.psql = [f"{PROGRAMS}/psql", "-XqAt", "-v", "ON_ERROR_STOP=1", f"{self.url}?client_encoding=UTF8&sslmode=disable"]
        self.process = None
        self.folder = Path(tempfile.mkdtemp(prefix="ternmq-postgresql-"))
        self._tls = tls
        self._settings = {"port": self.port, "listen_addresses": "127.0.0.1", "unix_socket_directories": "", "fsync": "off",
                          "dynamic_shared_memory_type": "mmap", "ssl": "on" if tls else "off", **settings}
        # The server refuses to run as root.
        nobody = pwd.getpwnam("nobody")
        self._owner = {"user": nobody.pw_uid, "group": nobody.pw_gid} if os.getuid() == 0 else {}

    def __enter__(self):
        try:
            self._create()
            return self.start()
        except BaseException:
            self.__exit__()
            raise

    def __exit__(self, *_):
        self.crash()
        shutil.rmtree(self.folder, ignore_errors=True)

    def start(self, ready=True):
        self.process = self._spawn("postgres", *(f"--{key}={value}" for key, value in self._settings.items()))
        if ready:
            wait_for(self.is_ready, "PostgreSQL to start", 60, poll_s=0.05)
        return self

    def is_ready(self):
        if self.process.poll() is not None:
            raise AssertionError(f"PostgreSQL exited:\n{self.log()[-2000:]}")
        return subprocess.call([f"{PROGRAMS}/pg_isready", "-q", "-d", self.url]) == 0

    def crash(self):
        """All its processes exit at once and flush nothing. Unlike SIGKILL, this leaves no shared memory behind."""
        if self.process and self.process.poll() is None:
            self._signal_all(signal.SIGQUIT)
            self.resume()
            self.process.wait()

    def pause(self):
        self._signal_all(signal.SIGSTOP)

    def resume(self):
        self._signal_all(signal.SIGCONT)

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def query(self, sql):
        """Returns what psql prints."""
        done = subprocess.run(self.psql, input=sql, capture_output=True, encoding="utf-8", timeout=120 * SLOWNESS, check=False)
        if done.returncode != 0:
            raise AssertionError(f"{sql[:200]}: {done.stderr}")
        return done.stdout.strip()

    def dump(self):
        """Returns statements for query() that restore the present contents, one at a time."""
        return subprocess.check_output([f"{PROGRAMS}/pg_dump", "--clean", "--if-exists", self.psql[-1]], encoding="utf-8")

    def select(self, sql):
        """Returns the rows as tuples of JSON values. The columns need distinct names."""
        return [tuple(row.values()) for row in json.loads(self.query(f"SELECT json_agg(found) FROM ({sql}) found") or "[]")]

    def _create(self):
        self._hand_over(self.folder)
        if self._spawn("initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-U", "ternmq").wait() != 0:
            raise AssertionError(f"initdb failed:\n{self.log()}")
        (self.folder / "data/pg_hba.conf").write_text(ACCESS)
        for source, name in zip(self._tls or (), ("server.crt", "server.key")):
            self._hand_over(shutil.copy(source, self.folder / "data" / name))

    def _hand_over(self, path):
        if self._owner:
            shutil.chown(path, **self._owner)

    def _spawn(self, program, *arguments):
        with open(self.folder / "log", "ab") as log:
            return subprocess.Popen([f"{PROGRAMS}/{program}", "-D", "data", *arguments], cwd=self.folder, stdout=log, stderr=log,
                                    stdin=subprocess.DEVNULL, start_new_session=True, preexec_fn=die_with_parent, **self._owner)

    def _signal_all(self, number):
        """Each child of the server has its own process group."""
        self.process.send_signal(number)
        for path in glob.glob("/proc/[0-9]*/stat"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                status = Path(path).read_bytes()
                if int(status.rpartition(b")")[2].split()[1]) == self.process.pid:
                    os.kill(int(status.split()[0]), number)
