"""The command line of tools/bench, and how `all` rewrites the manual. No case starts a broker."""

import contextlib
import importlib
import io
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP / folder) for folder in (".", "tests", "tests/integration", "tests/nemesis")]
sys.dont_write_bytecode = True

from tools.benchmarks import BENCHMARKS, all as bench_all, command, scale  # noqa: E402
from tools.benchmarks.harness import page, report  # noqa: E402
from tools.benchmarks.harness.errors import RunFailed  # noqa: E402
from support.broker_process import wait_for  # noqa: E402

OLD_NAMES = "backup bridge compare hook limits scale search small start storm".split()


def run_tool(name, *arguments):
    return subprocess.run([TOP / "tools" / name, *arguments], capture_output=True, text=True, timeout=60, check=False)


class Bench(unittest.TestCase):
    def test_help_lists_every_module(self):
        modules = {path.stem for path in (TOP / "tools/benchmarks").glob("*.py")} - {"__init__", "command"}
        self.assertEqual(modules, set(BENCHMARKS))
        text = run_tool("bench", "--help").stdout
        for name in modules:
            self.assertRegex(text, rf"\n  {name} +\w")

    def test_an_unknown_or_missing_name_is_a_usage_error(self):
        for arguments in (["nothing"], ["harness"], []):
            done = run_tool("bench", *arguments)
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn("usage: tools/bench NAME", done.stderr)

    def test_every_benchmark_has_help(self):
        for name in BENCHMARKS:
            done = run_tool("bench", name, "--help")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(f"usage: tools/bench {name} ", done.stdout)

    def test_an_old_name_runs_its_benchmark(self):
        for name in OLD_NAMES:
            self.assertEqual((TOP / f"tools/bench-{name}").resolve(), TOP / "tools/bench")
            self.assertIn(name, BENCHMARKS)
        self.assertIn("--repetitions", run_tool("bench-compare", "--help").stdout)
        done = run_tool("bench-hook", "--ternmq", "/nowhere")
        self.assertEqual(done.returncode, 2)
        self.assertIn("bench-hook: error: ternmq is not at /nowhere", done.stderr)

    def test_every_run_of_all_has_valid_options(self):
        *lines, total = run_tool("bench", "all", "--list").stdout.splitlines()
        self.assertEqual([line.split()[0] for line in lines], list(bench_all.RUNS))
        self.assertLess(int(total.split()[2]), 0.85 * 24 * 60)
        lines += run_tool("bench", "all", "--list", "--only", *bench_all.EXTRA_RUNS).stdout.splitlines()[:-1]
        for argv in (line.split()[3:] for line in lines):
            with mock.patch.object(importlib.import_module(f"tools.benchmarks.{argv[1]}"), "run", return_value=0):
                self.assertEqual(command.main(argv), 0)

    def test_a_machine_that_slows_down_within_a_round_does_not_change_the_ratio(self):
        self.assertEqual(scale.compute_ratio([1, 1, 3], [2, 6, 6]), 0.5)

    def test_the_manual_quotes_the_tables_of_the_page(self):
        tables, quoted = (TOP / page.PAGE).read_text(), set()
        for path in page.QUOTING_PAGES:
            text = (TOP / path).read_text()
            self.assertEqual(page.quote_figures(text, tables), text, path)
            quoted |= set(page.QUOTE.findall(text))
        self.assertEqual(quoted, set(page.FIGURES))

    def test_the_charts_show_the_tables_of_the_page(self):
        for path, chart in page.draw_charts((TOP / page.PAGE).read_text()).items():
            self.assertEqual((TOP / path).read_text(), chart, path)
            self.assertNotIn("not measured", chart)

    def test_the_page_gets_figures_without_targets(self):
        def measure(add):
            add(report.at_most("x | y", 2126, 2, "ms"))
            add(report.Row("append", "1", cells={"case": "1,024 B", "CPU": "0.3233", "per s": ""}))
            add(report.all_of("rows", 7, 7))
            add(report.at_most("only a verdict", 1, 2).with_cells({}))
            add(report.duration("time", 1.5))
            raise RunFailed("no broker")

        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.assertEqual(report.run_parts([("a", 60, measure)], is_on_page=True), 1)
        self.assertIn("| a | x \\| y | 2,126 ms | at most 2 ms | MISSED |\n", output.getvalue())
        self.assertEqual(page.extract_tables(output.getvalue()),
                         "| what | measured |\n|---|---:|\n| x \\| y | 2,130 ms |\n| time | 1.5 s |\n\n"
                         "| case | CPU | per s |\n|---|---:|---:|\n| 1,024 B | 0.323 |  |\n\n"
                         "| not measured | reason |\n|---|---:|\n| a | no broker |")
        self.assertNotRegex((TOP / page.PAGE).read_text(), r"MISSED|\| (target|part) \|")

    def test_a_stopped_run_prints_its_tables(self):
        parts = [("a", 60, lambda add: add(report.Row("time", "1 s"))), ("b", 60, lambda add: sys.exit(143))]
        with contextlib.redirect_stdout(io.StringIO()) as output, self.assertRaises(SystemExit):
            report.run_parts(parts, is_on_page=True)
        self.assertEqual(page.extract_tables(output.getvalue()), "| what | measured |\n|---|---:|\n| time | 1 s |")


MESSAGES = """| case | one node per s | three nodes CPU | three nodes per s |
|---|---:|---:|---:|
| QoS 0 | 2,345,678 | 1.28 | failed |
--- a log between the rows
| Durable QoS 1 | 394,000 | 12.0 | 135,100 |
"""
OTHER = "A heading\n\n| case | s |\n|---|---:|\n| first | 1 |\n\n| empty | table |\n|---|---:|\n"


class All(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.top / page.PAGE).parent.mkdir(parents=True)
        for path in (page.PAGE, *page.QUOTING_PAGES):
            shutil.copy(TOP / path, self.top / path)
        self.enterContext(mock.patch.multiple(bench_all, TOP=self.top, require_build=mock.Mock(), log=mock.Mock(),
                                              describe_setup=mock.Mock(return_value="the setup")))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def run_all(self, outcomes, *arguments):
        with mock.patch.object(bench_all, "run_command", side_effect=outcomes):
            return command.main(["tools/bench", "all", *arguments])

    def fill_page(self):
        outcomes = [bench_all.Outcome(0, MESSAGES if name == "messages" else OTHER, "progress") for name in bench_all.RUNS]
        self.assertEqual(self.run_all(lambda *_: bench_all.Outcome(0, OTHER, ""), "--only", *bench_all.EXTRA_RUNS), 0)
        shutil.rmtree(self.top / "build")
        self.assertEqual(self.run_all(outcomes), 0)

    def read(self, path):
        return (self.top / path).read_text()

    def read_section(self, name):
        return page.find_section(self.read(page.PAGE), name)[1]

    def test_a_run_writes_tables_quotes_and_a_report(self):
        self.fill_page()
        self.assertRegex(self.read_section("run"), r"^\nMeasured: the setup, in \d+\.\d minutes\.\n\n$")
        self.assertEqual(self.read_section("hook"),
                         "\n    tools/bench hook --seconds 5\n\n| case | s |\n|---|---:|\n| first | 1 |\n\n")
        self.assertNotIn(page.NOT_MEASURED, self.read(page.PAGE))
        self.assertIn("<!--qos0.rate1-->2,300,000<!--/--> | <!--qos0.rate3-->(not measured)<!--/-->", self.read("README.md"))
        for quote in ("<!--qos0.cpu3-->1.3 µs<", "<!--durable.cpu3-->12 µs<", "<!--capacity.3-->250,000<"):
            self.assertIn(quote, self.read("deploy/docs/sizing.md"))
        self.assertIn(">2,350,000<", self.read("deploy/docs/performance-rate.svg"))
        (log_file,) = (self.top / "build/bench").iterdir()
        self.assertRegex(log_file.read_text(), r"(?s)the setup.*a log between the rows.*progress")

    def test_a_bad_run_keeps_its_rows_and_the_other_tables(self):
        self.fill_page()
        others = [self.read_section(name) for name in ("run", "fleet")]
        bench_all.describe_setup.return_value = "another setup"
        outcomes = [bench_all.Outcome(1, "Traceback", ""), bench_all.Outcome(1, OTHER, "FAILED Target missed: too slow\n"),
                    bench_all.Outcome(None, OTHER, "")]
        self.assertEqual(self.run_all(outcomes, "--only", "messages", "hook", "start"), 1)
        self.assertIn("Not measured.\n\nThe run failed.\n\nThis table is of another setup.", self.read_section("messages"))
        self.assertNotIn("2,300,000", self.read("README.md"))
        self.assertIn("| first | 1 |\n\nThis table is of another setup.", self.read_section("hook"))
        self.assertIn("| first | 1 |\n\nThe run reached its deadline.", self.read_section("start"))
        self.assertEqual([self.read_section(name) for name in ("run", "fleet")], others)

    def test_an_interrupted_run_leaves_no_old_figure(self):
        self.fill_page()
        with self.assertRaises(KeyboardInterrupt):
            self.run_all([bench_all.Outcome(0, MESSAGES, ""), KeyboardInterrupt])
        self.assertEqual(self.read(page.PAGE).count(page.NOT_MEASURED), len(bench_all.RUNS) - 1)

    def test_runs_that_all_hang_stay_within_the_limit(self):
        deadlines = []

        def hang(_, deadline_s):
            deadlines.append(deadline_s)
            return bench_all.Outcome(None, "", "")

        with mock.patch("time.monotonic", lambda: sum(deadlines) + bench_all.STOP_S * len(deadlines)):
            self.assertEqual(self.run_all(hang), 1)
        self.assertLessEqual(sum(deadlines) + bench_all.STOP_S * len(deadlines), 24 * 60)
        for deadline_s, run in zip(deadlines, bench_all.RUNS.values(), strict=True):
            self.assertGreater(deadline_s, 0.7 * run.estimate_s)

    def test_a_command_leaves_no_process_or_file(self):
        outcome = bench_all.run_command(["sh", "-c", 'sleep 600 & touch "$0"; echo $! "$0"; exit 3', "FOLDER"], 60)
        self.assertEqual(outcome.code, 3)
        child, file = outcome.output.split()
        self.assertFalse(pathlib.Path(file).parent.exists())

        def has_ended():
            try:
                return ") Z " in pathlib.Path(f"/proc/{child}/stat").read_text()
            except OSError:
                return True

        wait_for(has_ended, "the child to end")

    def test_a_command_that_ignores_its_deadline_is_killed(self):
        with mock.patch.object(bench_all, "STOP_S", 0.1):
            self.assertIsNone(bench_all.run_command(["sh", "-c", "trap '' TERM; sleep 600"], 0.2).code)


if __name__ == "__main__":
    unittest.main(verbosity=2)
