"""Measures resident memory and the CONNECT rate with few and with many run-time users, and prints a Markdown table.

    tools/bench users [--users 100 100000] [--seconds N]

Each size gets a new broker. Its users share one role and have hashes of one PBKDF2 iteration, so that the lookup is not hidden
by the cost of hashing. Memory is measured after the import, and again after a restart; "change" is the median time of
disabling or enabling one user. Exit code: 0 passed, 1 a run failed, 2 usage error.
"""

import argparse
import base64
import hashlib
import statistics
import time
from typing import Any

from support.broker_process import BrokerProcess  # type: ignore[import]

from .harness.errors import UsageError
from .harness.nodes import MIB, Node, call_api, run_broker
from .harness.options import add_programs, add_seconds, require_programs
from .harness.report import print_header, print_row
from .harness.ternbench import run_ternbench

PASSWORD = "secret"
BATCH = 1000
SETTINGS = {"auth.allow_anonymous": False, "node.threads": 0, "log.level": "warn"}


def make_name(number: int) -> str:
    return f"device-{number:012}"


def make_user(number: int) -> dict[str, Any]:
    salt = hashlib.sha256(make_name(number).encode()).digest()[:12]
    digest = hashlib.pbkdf2_hmac("sha512", PASSWORD.encode(), salt, 1)
    password_hash = f"$7$1${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}"
    return {"name": make_name(number), "password_hash": password_hash, "roles": ["device"]}


def import_users(broker: Node, count: int) -> None:
    call_api(broker, "POST", "/roles", {"name": "device", "add_rules": [{"access": "readwrite", "filter": "devices/%u/#"}]})
    for first in range(0, count, BATCH):
        users = [make_user(number) for number in range(first, min(first + BATCH, count))]
        call_api(broker, "POST", "/import/accounts", {"users": users})


def measure_change_ms(broker: Node) -> float:
    times = []
    for number in range(20):
        start = time.monotonic()
        call_api(broker, "POST", f"/users/{make_name(0)}", {"disabled": number % 2 == 0})
        times.append(time.monotonic() - start)
    return statistics.median(times) * 1000


def measure_users(options: argparse.Namespace, count: int) -> None:
    with run_broker(BrokerProcess(SETTINGS, program=options.ternmq)) as broker:
        empty = broker.rss_bytes()
        start = time.monotonic()
        import_users(broker, count)
        import_s = time.monotonic() - start
        imported = broker.rss_bytes()
        change_ms = measure_change_ms(broker)
        broker.stop()
        restarted = broker.start().rss_bytes()
        result = run_ternbench(options.ternbench, [broker], "connect -c 32", "--user", make_name(count // 2),
                               "--password", PASSWORD, "-s", options.seconds)
    print_row(f"{count:,}", *(f"{size / MIB:.0f}" for size in (empty, imported, restarted)), f"{import_s:.1f}",
              f"{change_ms:.1f}", f"{result['work']['per_second']:,.0f}")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--users", type=int, nargs="+", default=[100, 100_000], help="numbers of users")
    add_seconds(parser)
    add_programs(parser, "ternmq", "ternbench")


def run(options: argparse.Namespace) -> int:
    if min(options.users) < 1:
        raise UsageError("--users must be at least 1")
    require_programs(options, "ternmq", "ternbench")
    print_header("users", "MiB empty", "MiB after import", "MiB after restart", "import, s", "change, ms", "CONNECT/s", left=0)
    for count in options.users:
        measure_users(options, count)
    return 0
