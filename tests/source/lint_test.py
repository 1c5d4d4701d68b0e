"""tools/lint fails on a planted finding in a new file and ignores the same finding in an exempt file.

Each case runs a copy of the script in a small project of its own, without git.
"""

import hashlib
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]

NULL_AS_ZERO = "inline int* {}() {{ return 0; }}\n"
UNUSED_IMPORT = "import os\n"
UNTYPED = "def double(value):\n    return 2 * value\n"
UNQUOTED = "#!/usr/bin/env bash\nls $1\n"
PYTHON_SCRIPT = "#!/usr/bin/python3\n"


class Lint(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.write("tools/lint-exempt.txt", "broker/old.cc\nbroker/old.h\ntools/old.py\ntools/old\n")
        for name in ("tools/lint", ".clang-tidy", ".eslintrc.json", ".flake8"):
            shutil.copy(TOP / name, self.top / name)
        self.commands = []

    def write(self, name, text):
        (self.top / name).parent.mkdir(parents=True, exist_ok=True)
        (self.top / name).write_text(text)

    def add_target(self, name, sources, flags="", unity=True):
        """Writes the sources, and their compile commands as CMake does for g++."""
        for source, text in sources.items():
            self.write(source, text)
        files = list(sources)
        if unity:
            files = [f"build/release/{name}.dir/Unity/unity_0_cxx.cxx"]
            self.write(files[0], "".join(f'#include "{self.top / source}"\n' for source in sources))
        self.commands += [{"file": str(self.top / file),
                           "command": f"g++ {flags} -I{self.top} -Wlogical-op -Werror -o {name}.dir/a.o -c {self.top / file}"}
                          for file in files]
        self.write("build/release/compile_commands.json", json.dumps(self.commands))

    def lint(self, exit_code, *arguments):
        result = subprocess.run([self.top / "tools/lint", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                text=True, check=False)
        self.assertEqual(result.returncode, exit_code, result.stdout)
        return result.stdout

    def test_exempt_files_are_ignored_even_when_a_new_file_includes_them(self):
        self.write("broker/old.h", NULL_AS_ZERO.format("OldHeader"))
        self.add_target("a", {"broker/old.cc": NULL_AS_ZERO.format("Old"), "broker/new.cc": '#include "broker/old.h"\n'})
        self.write("tools/old.py", UNUSED_IMPORT + UNTYPED)
        self.write("tools/new.py", "import old\n\nprint(old)\n")
        self.write("tools/old", UNQUOTED)
        self.write("tools/new", "#!/usr/bin/env bash\n. tools/old\n")
        self.assertEqual(len(re.findall(r": [12] files, no findings", self.lint(0))), 4)

    def test_clang_tidy_reports_sources_headers_and_tests_at_their_own_lines(self):
        self.write("broker/unused.h", "#pragma once\n" + NULL_AS_ZERO.format("Header"))
        self.add_target("a", {"broker/a.cc": "constexpr int kLimit = LIMIT;\n",
                              "broker/b.cc": "\n\nint Read() { int* p = nullptr; return *p; }\n"}, flags="-DLIMIT=1")
        self.add_target("b", {"tests/c_test.cc": "int BadName;\n"}, unity=False)
        output = self.lint(1, "clang-tidy")
        self.assertRegex(output, r"broker/unused.h:2:\d+: error: .*modernize-use-nullptr")
        self.assertRegex(output, r"broker/b.cc:3:\d+: error: .*clang-analyzer-core.NullDereference")
        self.assertRegex(output, r"tests/c_test.cc:1:\d+: error: .*readability-identifier-naming")
        self.assertNotIn("broker/a.cc:", output)

    def test_a_clean_result_without_the_analyzer_does_not_hide_its_findings(self):
        self.add_target("a", {"broker/a.cc": "int Read() { int* p = nullptr; return *p; }\n"})
        self.lint(0, "clang-tidy", "--no-analyzer")
        self.assertIn("clang-analyzer-core.NullDereference", self.lint(1, "clang-tidy"))

    def test_only_a_deep_analysis_follows_a_call_into_a_larger_function(self):
        branches = "".join(f"  if (n == {number}) return {number};\n" for number in range(1, 9))
        source = f"int Get(int n) {{\n{branches}  return 0;\n}}\nint Use() {{ return 1 / Get(0); }}\n"
        self.add_target("a", {"broker/a.cc": source})
        self.lint(0, "clang-tidy")
        self.assertIn("clang-analyzer-core.DivideZero", self.lint(1, "clang-tidy", "--deep"))

    def test_only_a_deep_analysis_runs_the_analyzer_on_tests(self):
        self.add_target("a", {"tests/a_test.cc": "int Read() { int* p = nullptr; return *p; }\n"})
        self.lint(0, "clang-tidy")
        self.assertIn("clang-analyzer-core.NullDereference", self.lint(1, "clang-tidy", "--deep"))

    def test_only_a_deep_analysis_runs_the_slowest_checks(self):
        self.add_target("a", {"broker/a.cc": "void __reserved();\n"})
        self.assertNotIn("bugprone-reserved-identifier", self.lint(0, "clang-tidy"))
        self.assertIn("bugprone-reserved-identifier", self.lint(1, "clang-tidy", "--deep"))

    def test_fuzzers_share_a_translation_unit(self):
        entry = 'extern "C" int LLVMFuzzerTestOneInput(const char*, long) { return 0; }\n'
        self.add_target("a", {"tests/a_fuzz.cc": entry})
        self.add_target("b", {"tests/b_fuzz.cc": entry + NULL_AS_ZERO.format("Second")})
        output = self.lint(1, "clang-tidy")
        self.assertEqual(output.count("analysed"), 1)
        self.assertRegex(output, r"tests/b_fuzz.cc:2:\d+: error: .*modernize-use-nullptr")

    def test_targets_share_a_translation_unit_unless_their_names_collide(self):
        self.add_target("a", {"broker/a.cc": "static int count;\n"})
        self.add_target("b", {"cluster/b.cc": "static int total;\n"})
        self.assertEqual(self.lint(0, "clang-tidy").count("analysed"), 1)
        self.write("cluster/b.cc", "static bool count;\n")
        self.assertEqual(self.lint(0, "clang-tidy").count("analysed"), 2)

    def test_a_clean_result_is_cached_until_an_included_file_changes(self):
        self.write("broker/old.h", "using Result = int;\n")
        self.add_target("a", {"broker/a.cc": '#include "broker/old.h"\nResult Get() { return 0; }\n'})
        self.assertIn("analysed", self.lint(0, "clang-tidy"))
        self.assertNotIn("analysed", self.lint(0, "clang-tidy"))
        self.write("broker/old.h", "using Result = int*;\n")
        for _ in range(2):
            self.assertIn("modernize-use-nullptr", self.lint(1, "clang-tidy"))

    def test_code_that_cannot_be_analysed_is_not_clean(self):
        self.write("broker/a.cc", '#include "broker/old.h"\n')
        self.assertIn("compile_commands.json does not exist", self.lint(2, "clang-tidy"))
        self.write("broker/old.h", '#include "missing.h"\n')
        self.add_target("a", {"broker/a.cc": '#include "broker/old.h"\n'})
        self.assertIn("'missing.h' file not found", self.lint(1, "clang-tidy"))

    def test_flake8_covers_tests_and_scripts_and_allows_130_columns(self):
        self.write("tests/a_test.py", f"# {'a ' * 63}aa\n# {'a ' * 63}aaa\n")
        self.write("tools/script", PYTHON_SCRIPT + UNUSED_IMPORT)
        output = self.lint(1, "flake8")
        self.assertNotIn("tests/a_test.py:1:", output)
        self.assertIn("tests/a_test.py:2:131: E501", output)
        self.assertIn("tools/script:2:1: F401", output)

    def test_eslint_bans_markup_in_the_console_and_skips_vendored_libraries(self):
        for name in ("broker/admin/page/lib/new.js", "broker/admin/page/vendor/library/old.js"):
            self.write(name, "export const text = document.body?.title ?? misspelled\ndocument.body.innerHTML = text\n")
        output = self.lint(1, "eslint")
        self.assertRegex(output, r"new.js:1:.*no-undef")
        self.assertRegex(output, r"new.js:2:.*innerHTML")
        self.assertNotIn("old.js", output)

    def test_mypy_is_strict_outside_tests(self):
        self.write("tests/a_test.py", UNTYPED)
        self.write("deploy/some-script", PYTHON_SCRIPT + UNTYPED)
        output = self.lint(1, "mypy", "--only", self.top / "tests", "--only", self.top / "deploy")
        self.assertRegex(output, r"deploy/some-script:2: .*no-untyped-def")
        self.assertNotIn("a_test.py", output)

    def test_shellcheck_covers_scripts_with_and_without_an_extension(self):
        for name in (".ci/script", "tests/script.sh"):
            self.write(name, UNQUOTED)
        output = self.lint(1, "shellcheck")
        self.assertRegex(output, r"\.ci/script:2:.*SC2086")
        self.assertRegex(output, r"tests/script.sh:2:.*SC2086")

    def test_the_list_of_exempt_files_does_not_change_unnoticed(self):
        names = [line for line in (TOP / "tools/lint-exempt.txt").read_text().splitlines() if not line.startswith("#")]
        self.assertEqual(hashlib.sha256("\n".join(names).encode()).hexdigest()[:16], "ba7933ab927ae33b")


if __name__ == "__main__":
    unittest.main(verbosity=2)
