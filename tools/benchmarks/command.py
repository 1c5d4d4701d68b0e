"""The command line of tools/bench: selects a benchmark, prepares the process, and turns errors into exit codes."""

import argparse
import importlib
import resource
import signal
import sys
from pathlib import Path

from . import BENCHMARKS
from .harness.errors import RUN_ERRORS, UsageError, print_failures


def select_benchmark(arguments: list[str]) -> str:
    parser = argparse.ArgumentParser(
        prog="tools/bench", usage="%(prog)s NAME [OPTION]...", formatter_class=argparse.RawDescriptionHelpFormatter,
        description="Runs a benchmark on this machine. `tools/bench NAME --help` lists its options.\n\n"
        + "\n".join(f"  {name:8} {summary}" for name, summary in BENCHMARKS.items()))
    parser.add_argument("name", choices=BENCHMARKS, metavar="NAME", help="one of the names above")
    return str(parser.parse_args(arguments[:1]).name)


def main(argv: list[str]) -> int:
    link_name = Path(argv[0]).name.partition("bench-")[2]
    arguments = [link_name, *argv[1:]] if link_name else argv[1:]
    name = select_benchmark(arguments)
    # Imported on demand: a benchmark may need Python packages that the others do not.
    benchmark = importlib.import_module(f".{name}", __package__)
    parser = argparse.ArgumentParser(prog=None if link_name else f"tools/bench {name}", description=benchmark.__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    benchmark.add_arguments(parser)
    options = parser.parse_args(arguments[1:])
    _, open_files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files_max, open_files_max))
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))  # unwinds, which removes the nodes
    try:
        return int(benchmark.run(options))
    except UsageError as error:
        parser.error(str(error))
    except RUN_ERRORS as error:
        return print_failures([error])
