"""tools/test-times, behind a real ctest that measures its tests as in tools/test."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
TESTS = f"""
include({TOP}/tests/support/environment.cmake)
add_test(busy sh -c "{sys.executable} -c 'import time\\nwhile time.process_time() < 1: pass'; true")
add_test([[idle 100%e\\n]] sleep 1)
add_test(suite sh -c "echo '0% tests passed, 7 tests failed out of 7'; kill -SEGV $$")
add_test(skipped sh -c "exit 77")
set_tests_properties(busy PROPERTIES LABELS "both;computes")
set_tests_properties([[idle 100%e\\n]] PROPERTIES LABELS "both;waits")
set_tests_properties(skipped PROPERTIES SKIP_RETURN_CODE 77)
"""


class Times(unittest.TestCase):
    def run_ctest(self, arguments=""):
        build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (build / "CTestTestfile.cmake").write_text(TESTS)
        (build / "times").mkdir()
        (build / "times/start").touch()
        (build / "times/phases").write_text("10,2 15,0 3,1 build the broker\n")
        command = f"set -o pipefail; ctest -j4 --output-on-failure --no-label-summary {arguments} | '{TOP}/tools/test-times' ."
        return subprocess.run(["bash", "-c", command], cwd=build, env={**os.environ, "TERN_TEST_TIMES": str(build / "times")},
                              capture_output=True, text=True)

    def test_a_run_without_failures_has_its_times_too(self):
        done = self.run_ctest("-R skipped")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r"(?s)PHASE.* total\n\n100% tests passed")

    def test_phases_and_labels_precede_an_unchanged_summary(self):
        done = self.run_ctest()
        self.assertEqual(done.returncode, 8, done.stderr)
        self.assertRegex(done.stdout, r"(?s)out of 7\n.*LABEL.* total\n\n75% tests passed, 1 tests failed out of 4\n.*Skipped")
        rows = {name: (int(wall), int(cpu)) for wall, cpu, name in re.findall(r"(?m)^ +(\d+) +(\d+)  (.*)$", done.stdout)}
        self.assertEqual(rows["build the broker"], (10, 18))
        self.assertGreaterEqual(rows["computes (1)"][1], 1)
        self.assertEqual(rows["waits (1)"][1], 0)
        self.assertGreaterEqual(rows["both (2)"][0], 2)
        self.assertGreaterEqual(rows["total"][1], 19)


if __name__ == "__main__":
    unittest.main()
