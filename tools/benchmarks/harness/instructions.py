"""Counts a node's instructions with Valgrind, which resolves smaller differences than CPU time does."""

import re
import shlex
import subprocess
import tempfile
from pathlib import Path
from typing import Iterable

from .nodes import run_cluster
from .ternbench import run_ternbench


def count_instructions(ternmq: str, ternbench: str, workloads: Iterable[str], messages: int) -> list[float]:
    """Per message of each workload, in user space."""
    with tempfile.TemporaryDirectory(prefix="ternmq-callgrind-") as folder:
        wrapper = Path(folder, "ternmq")
        command = ["valgrind", "--tool=callgrind", "--fair-sched=yes", f"--callgrind-out-file={folder}/counts", ternmq]
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        wrapper.chmod(0o700)
        counts = []
        with run_cluster(str(wrapper), 1, {"node.threads": 1}) as nodes:
            def tell_valgrind(request: str) -> None:
                subprocess.run(["vgdb", f"--pid={nodes[0].process.pid}", request], capture_output=True, check=True)

            for number, workload in enumerate(workloads, 1):
                tell_valgrind("zero")
                result = run_ternbench(ternbench, nodes, workload, "-n", messages)
                tell_valgrind("dump")
                total = re.findall(r"^totals: (\d+)", Path(folder, f"counts.{number}").read_text(), re.MULTILINE)[0]
                counts.append(int(total) / result["delivered_in_all"])
        return counts
