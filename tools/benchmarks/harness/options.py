"""Options that several benchmarks have, and the programs that they name."""

import argparse
import json
import os
import shutil
import subprocess
from pathlib import Path

from .errors import RunFailed, UsageError

TOP = Path(__file__).resolve().parents[3]
BIN = TOP / "build/release/bin"
MOSQUITTO = shutil.which("mosquitto", path=os.environ.get("PATH", "") + ":/usr/sbin")


def make_absolute(path: str) -> str:
    """Nodes run in a directory of their own."""
    return os.path.abspath(path)


def add_programs(parser: argparse.ArgumentParser, *names: str) -> None:
    for name in names:
        parser.add_argument(f"--{name}", type=make_absolute, default=str(BIN / name), metavar="PROGRAM",
                            help=f"default: build/release/bin/{name}")


def is_program(path: str | None) -> bool:
    return path is not None and os.path.isfile(path) and os.access(path, os.X_OK)


def require_programs(options: argparse.Namespace, *names: str) -> None:
    """Checks the options of these names, and makes their paths absolute."""
    for name in names:
        path = getattr(options, name)
        if not is_program(path):
            raise UsageError(f"{name} is not at {path}; build it, or name it with --{name}")
        setattr(options, name, make_absolute(path))


def require_mosquitto() -> None:
    if not MOSQUITTO:
        raise UsageError("mosquitto is not installed; run tools/install-packages test")


def build_old_release() -> str:
    """Returns the path of the previous release, to which the targets are ratios. It is built only once."""
    built = subprocess.run([TOP / "tools/build-old"], stdout=subprocess.PIPE, text=True, check=False)
    if built.returncode:
        raise UsageError("tools/build-old failed; name the older ternmq with --old")
    return built.stdout.strip()


def add_seconds(parser: argparse.ArgumentParser, default: float = 5) -> None:
    parser.add_argument("--seconds", type=float, default=default, help=f"duration of each run (default {default})")


def add_payload(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--payload", type=int, default=200, help="payload size in bytes (default 200)")


def parse_setting(text: str) -> tuple[str, str]:
    key, equals, value = text.partition("=")
    if not equals:
        raise argparse.ArgumentTypeError(f"{text}: expected KEY=VALUE")
    return key, value


def add_settings(parser: argparse.ArgumentParser, help_text: str = "configuration override") -> None:
    parser.add_argument("--set", action="append", default=[], type=parse_setting, metavar="KEY=VALUE", help=help_text)


def add_cases(parser: argparse.ArgumentParser, brokers: str) -> None:
    """The options of a comparison with other brokers."""
    parser.add_argument("--only", action="append", default=[], metavar="WORD",
                        help="run only cases whose name contains WORD; may be repeated")
    parser.add_argument("--list", action="store_true", help="list the cases and exit")
    parser.add_argument("--brokers", type=lambda text: text.split(","), default=brokers,
                        help=f"brokers to measure (default {brokers})")
    parser.add_argument("--json", metavar="FILE", help="write all results to this file")


def is_selected(options: argparse.Namespace, case_name: str) -> bool:
    return not options.only or any(word in case_name for word in options.only)


def write_json(options: argparse.Namespace, results: object) -> None:
    if options.json:
        Path(options.json).write_text(json.dumps(results, indent=1))


def add_data_dir(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("folder", type=make_absolute, help="a data directory that shard_start_bench has filled")
    parser.add_argument("--fill", nargs=2, type=int, metavar=("SESSIONS", "MESSAGES"),
                        help="run shard_start_bench first, with this many sessions and queued messages per session")
    add_settings(parser)


def prepare_data_dir(options: argparse.Namespace) -> dict[str, str]:
    """Returns the settings of a node that can open the directory."""
    if options.fill and subprocess.call([BIN / "shard_start_bench", "fill", options.folder, *map(str, options.fill)]):
        raise RunFailed(f"shard_start_bench cannot fill {options.folder}")
    return {"node.name": "tern-0", **dict(options.set)}  # the name that shard_start_bench writes
