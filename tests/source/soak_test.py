"""tools/soak passes new seeds, reports a failure with a command that reproduces it, and never passes without running.

The programs that it starts here are shell scripts in a temporary build directory.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

TOP = pathlib.Path(__file__).resolve().parents[2]


class Soak(unittest.TestCase):
    def setUp(self):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "bin").mkdir()

    def add_program(self, name, body):
        path = self.build / "bin" / name
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)
        return path

    def soak(self, exit_code, *arguments, top=TOP):
        result = subprocess.run([top / "tools/soak", "--build", self.build, "--minutes", "0.000001", *arguments],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(result.returncode, exit_code, result.stdout)
        return result.stdout

    def test_seeds_are_new_unless_one_is_given(self):
        self.add_program("raft_sim", "")

        def list_seeds(*arguments):
            return re.search(r"--seeds (\d+)", self.soak(0, "raft", *arguments)).group(1)

        self.assertGreater(len({list_seeds() for _ in range(3)}), 1)
        self.assertEqual(list_seeds("--seed", "7"), list_seeds("--seed", "7"))

    def test_a_failure_can_be_reproduced_and_the_other_parts_still_run(self):
        program = self.add_program("a_test", 'echo "broken by $TERN_TEST_SEED $SETTING"; exit 1')
        (self.build / "CTestTestfile.cmake").write_text(
            f"add_test(a {program})\nset_tests_properties(a PROPERTIES ENVIRONMENT SETTING=on)\n")
        self.add_program("mqtt_sim", "")
        output = self.soak(1, "seeded", "mqtt")
        self.assertIn("mqtt: 1 runs passed", output)
        program.unlink()
        again = subprocess.run(re.search(r"reproduce: (.*)", output).group(1), shell=True, capture_output=True, text=True,
                               check=False)
        self.assertRegex(again.stdout, r"^broken by \d+ on\n")
        self.assertEqual(pathlib.Path(re.search(r"log: +(.*)", output).group(1)).read_text(), again.stdout)

    def test_edits_and_builds_do_not_disturb_a_run(self):
        top = self.build / "checkout"
        for folder in ("checkout/tools", "checkout/tests/nemesis", "checkout/tests/fuzz/corpus/a", "tests/nemesis",
                       "checkout/tests/compat"):
            (self.build / folder).mkdir(parents=True)
        shutil.copy(TOP / "tools/soak", top / "tools")
        ternmq, library = self.add_program("ternmq", ""), self.add_program("../tests/nemesis/libfaulty_disk.so", "")
        use_all = '"$TERNMQ" && "${TERNMQ%/*}/ternctl" && "${TERN_FAULTY_DISK:-$6}"'  # $6 is the older program
        script, old = self.add_program("../checkout/tests/a_test.py", f"{use_all} # support.seed"), self.add_program("old", "")
        listing = self.build / "CTestTestfile.cmake"
        files = [ternmq, library, script, old, listing, self.add_program("ternctl", ""),
                 self.add_program("a_fuzz", 'touch "$5/input"'),
                 self.add_program("../checkout/tests/compat/older_peers.py", '"$TERNMQ" && "$TERNMQ_OLD"'),
                 self.add_program("../checkout/tests/nemesis/nemesis.py", use_all)]
        listing.write_text(f"add_test(a /bin/sh {script})\n"
                           f'set_tests_properties(a PROPERTIES ENVIRONMENT "TERNMQ={ternmq};TERN_FAULTY_DISK={library}")\n')
        self.add_program("raft_sim", "\n".join(f"echo 'exit 1' >{path}" for path in files))
        self.soak(0, "raft", "seeded", "nemesis", "upgrade", "fuzz", "--old", old, top=top)
        self.assertEqual({path.read_text() for path in files}, {"exit 1\n"})
        self.assertEqual(os.listdir(self.build / "soak"), [], "a clean run removes its copy")
        self.assertEqual(os.listdir(self.build / "found/a"), ["input"])

    def test_the_wanted_number_of_seeds_runs_however_long_it_takes(self):
        self.add_program("cluster_sim", "")
        counts = re.findall(r"--wide .*--seeds \d+ (\d+)", self.soak(0, "wide", "--seeds", "777"))
        self.assertEqual(sum(map(int, counts)), 777)
        self.soak(2, "wide", "--seeds", "0")

    def test_scenarios_get_a_new_seed_in_each_mode(self):
        self.add_program("cluster_sim", "")
        self.assertEqual(len(set(re.findall(r"--scenario all (\d+)", self.soak(0, "scenario", "--seed", "7")))), 2)
        self.add_program("cluster_sim", '[ "$1" != --workers ]')
        self.assertRegex(self.soak(1, "scenario"), r"reproduce: .* --workers .*--scenario all \d+")

    def test_a_failed_upgrade_keeps_the_history_and_the_logs_of_the_nodes(self):
        old = self.add_program("old", "exit 1")
        with unittest.mock.patch.dict(os.environ, TERNMQ_TEST_SLOWNESS="0.01"):  # shortens the wait for ready nodes
            output = self.soak(1, "upgrade", "--old", old)
        kept = pathlib.Path(re.search(r"history and node logs: (.*)", output).group(1))
        self.assertIn("tern-0 start", (kept / "history").read_text())
        self.assertTrue((kept / "tern-0.log").is_file())

    def test_every_fuzzer_runs(self):
        names = re.findall(r"^tern_fuzz\((\w+)", (TOP / "tests/fuzz/CMakeLists.txt").read_text(), re.MULTILINE)
        for name in names:
            self.add_program(f"{name}_fuzz", "")
        self.assertIn(f"fuzz: {len(names)} runs passed", self.soak(0, "fuzz"))

    def test_missing_programs_are_an_error(self):
        self.assertIn("cluster_sim", self.soak(2, "cluster"))
        (self.build / "CTestTestfile.cmake").write_text("")
        self.assertIn("nothing to run", self.soak(1, "seeded"))

    def test_the_python_seed_is_fixed_unless_the_variable_is_set(self):
        def read_seed(**setting):
            environment = {name: value for name, value in os.environ.items() if name != "TERN_TEST_SEED"} | setting
            return subprocess.run([sys.executable, "-B", "-c", "from support.seed import SEED; print(SEED, end='')"],
                                  cwd=TOP / "tests", env=environment, capture_output=True, text=True, check=False).stdout

        self.assertEqual([read_seed(), read_seed(TERN_TEST_SEED="42"), read_seed(TERN_TEST_SEED="x")], ["1", "42", ""])
        self.assertGreater(len({read_seed(TERN_TEST_SEED="random") for _ in range(3)}), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
