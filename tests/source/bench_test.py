"""The command line of tools/bench. No case starts a broker."""

import contextlib
import importlib
import io
import pathlib
import shlex
import subprocess
import sys
import unittest
from unittest import mock

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP / folder) for folder in (".", "tests", "tests/integration", "tests/nemesis")]
sys.dont_write_bytecode = True

from tools.benchmarks import BENCHMARKS, command  # noqa: E402

OLD_NAMES = "backup bridge cluster compare durable hook limits scale search small start storm users".split()


def run_tool(name, *arguments):
    return subprocess.run([TOP / "tools" / name, *arguments], capture_output=True, text=True, timeout=60, check=False)


class Bench(unittest.TestCase):
    def test_help_lists_every_module(self):
        modules = {path.stem for path in (TOP / "tools/benchmarks").glob("*.py")} - {"__init__", "command"}
        self.assertEqual(modules, {*BENCHMARKS, "all"})
        text = run_tool("bench", "--help").stdout
        for name in modules:
            self.assertRegex(text, rf"\n  {name} +\w")

    def test_an_unknown_or_missing_name_is_a_usage_error(self):
        for arguments in (["nothing"], ["harness"], []):
            done = run_tool("bench", *arguments)
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn("usage: tools/bench NAME", done.stderr)

    def test_every_benchmark_has_help(self):
        for name in (*BENCHMARKS, "all"):
            done = run_tool("bench", name, "--help")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(f"usage: tools/bench {name} ", done.stdout)

    def test_an_old_name_runs_its_benchmark(self):
        for name in OLD_NAMES:
            self.assertEqual((TOP / f"tools/bench-{name}").resolve(), TOP / "tools/bench")
            self.assertIn(name, BENCHMARKS)
        self.assertEqual(run_tool("bench-durable", "--list", "--only", "drain").stdout.split()[0], "drain")
        done = run_tool("bench-hook", "--ternmq", "/nowhere")
        self.assertEqual(done.returncode, 2)
        self.assertIn("bench-hook: error: ternmq is not at /nowhere", done.stderr)

    def test_every_run_of_all_has_valid_options(self):
        lines = run_tool("bench", "all", "--list", "--old", sys.executable, "--rabbitmq", sys.executable).stdout.splitlines()
        self.assertEqual({line.split()[1] for line in lines}, set(BENCHMARKS))
        for argv in map(shlex.split, lines):
            with mock.patch.object(importlib.import_module(f"tools.benchmarks.{argv[1]}"), "run", return_value=0):
                self.assertEqual(command.main(argv), 0)

    def test_all_goes_on_after_a_failed_run(self):
        with (mock.patch("tools.benchmarks.all.run_command", side_effect=[(1, "first"), (0, "second")]),
              contextlib.redirect_stdout(io.StringIO()) as report):
            self.assertEqual(command.main(["tools/bench", "all", "--only", "hook", "users"]), 1)
        self.assertRegex(report.getvalue(), r"(?s)Commit: .*Date: .*Machine: .*first.*second.*hook` \| FAILED.*users` \| ok")


if __name__ == "__main__":
    unittest.main(verbosity=2)
