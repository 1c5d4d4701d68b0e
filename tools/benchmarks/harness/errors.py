"""How a benchmark fails. Figures go to stdout, and all else to stderr."""

import sys
from typing import Sequence

TARGET_MISSED = "Target missed: "  # begins the message of a RunFailed whose figures are complete


class UsageError(Exception):
    """The options are invalid. Exit code 2."""


class RunFailed(Exception):
    """A measurement cannot go on, or its result is wrong. Exit code 1."""


RUN_ERRORS = (RunFailed, OSError, AssertionError)  # the test helpers report timeouts as AssertionError


def log(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def print_failures(failures: Sequence[object]) -> int:
    """Returns the exit code."""
    for failure in failures:
        log(f"FAILED {failure}")
    return 1 if failures else 0
