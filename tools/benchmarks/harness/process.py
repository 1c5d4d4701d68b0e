"""Readings from /proc and /sys: CPU time, wake-ups, memory and disk writes."""

import contextlib
import dataclasses
import os
import re
from pathlib import Path
from typing import Iterable

STORE_PREFIX = "store"

CpuSample = dict[tuple[int, str], int]  # (thread ID, name) -> nanoseconds


@dataclasses.dataclass(frozen=True)
class Shares:
    """In percent."""

    store_of_store: float  # the busiest store thread, of all store threads
    busiest_of_all: float  # the busiest thread of any kind, of all threads


def read_cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def read_memory_mib(pid: int) -> dict[str, float]:
    """By field of /proc/PID/status, such as VmRSS."""
    status = Path(f"/proc/{pid}/status").read_text()
    return {key: int(kib) / 1024 for key, kib in re.findall(r"^(\w+):\s+(\d+) kB", status, re.MULTILINE)}


def read_device_writes(path: Path) -> int:
    """Bytes written to the block device that holds the path, by all processes."""
    device = path.stat().st_dev
    return int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6]) * 512


def count_written_bytes(pid: int, thread_prefix: str) -> int:
    """Bytes that the threads of this name have passed to write calls."""
    return sum(int(Path(f"/proc/{pid}/task/{thread}/io").read_text().split()[3])
               for thread, name in sample_threads([pid]) if name.startswith(thread_prefix))


def evict_from_page_cache(folder: Path) -> None:
    for path in filter(Path.is_file, folder.rglob("*")):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def sample_threads(pids: Iterable[int]) -> CpuSample:
    sample = {}
    for pid in pids:
        for task in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has exited
                sample[int(task.name), (task / "comm").read_text().strip()] = int((task / "schedstat").read_text().split()[0])
    return sample


def count_wakeups(pid: int) -> int:
    """How often the threads of the process have gone to sleep, and so been woken."""
    count = 0
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = dict(line.split(":", 1) for line in (task / "status").read_text().splitlines())
            count += int(fields["voluntary_ctxt_switches"])
    return count


def count_store_threads(pid: int) -> int:
    return sum(name.startswith(STORE_PREFIX) for _, name in sample_threads([pid]))


def compute_shares(before: CpuSample, after: CpuSample) -> Shares:
    used = {thread: time - before.get(thread, 0) for thread, time in after.items()}
    store = [time for (_, name), time in used.items() if name.startswith(STORE_PREFIX)]
    if not sum(store):
        raise OSError(f"/proc/PID/task/*/schedstat shows no CPU time for threads named {STORE_PREFIX}*")
    return Shares(100 * max(store) / sum(store), 100 * max(used.values()) / sum(used.values()))
