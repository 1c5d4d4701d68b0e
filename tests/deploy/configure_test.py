"""The broker's build can be configured whichever test libraries a machine has (tools/run installs none of them), and
with compilers other than CI's."""

import os
import pathlib
import platform
import re
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]


class WithoutTestLibraries(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # One build folder for all cases, so that the compiler is probed once.
        cls.folder = tempfile.TemporaryDirectory(prefix="ternmq-configure-")
        cls.addClassCleanup(cls.folder.cleanup)

    def assert_configures_without(self, target, *options):
        build = pathlib.Path(self.folder.name, "build")
        done = subprocess.run(["cmake", "--preset", "release", "-B", build, "-UCMAKE_DISABLE_FIND_PACKAGE_*", "-UGTest_DIR",
                               *options], cwd=TOP, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, f"The tests are not built. Missing: .*{target}")
        rules = (build / "build.ninja").read_text()
        self.assertIn("build bin/ternmq:", rules)
        self.assertIn("build bin/ternctl:", rules)

    def test_each_package_hidden(self):
        for package, target in (("GTest", "GTest::gtest"), ("wslay", "wslay")):
            with self.subTest(package):
                self.assert_configures_without(target, f"-DCMAKE_DISABLE_FIND_PACKAGE_{package}=ON")

    def test_googletest_without_googlemock(self):
        """Debian has them in two packages."""
        config = pathlib.Path(self.folder.name, "GTestConfig.cmake")
        config.write_text("add_library(GTest::gtest INTERFACE IMPORTED)\n")
        self.assert_configures_without("GTest::gmock", f"-DGTest_DIR={config.parent}")

    def test_no_folder_of_tests_requires_a_package_of_its_own(self):
        requiring = [str(path.relative_to(TOP)) for path in (TOP / "tests").rglob("CMakeLists.txt")
                     if "node_modules" not in path.parts and re.search(r"\bREQUIRED\b", path.read_text())]
        self.assertEqual(requiring, [], "look the library up in the top CMakeLists.txt")


class OnOtherSystems(unittest.TestCase):
    def configure(self, *options, **environment):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-configure-")))
        inherited = {name: value for name, value in os.environ.items() if name != "TERN_WERROR"}
        return subprocess.run(["cmake", "--preset", "release", "-B", self.build, "-DBUILD_TESTING=OFF", *options],
                              cwd=TOP, env=inherited | environment, capture_output=True, text=True, check=False)

    def test_a_release_build_has_warnings_only_on_request(self):
        for environment, expected in (({}, False), ({"TERN_WERROR": "ON"}, True)):
            done = self.configure(**environment)
            self.assertEqual(done.returncode, 0, done.stderr)
            commands = (self.build / "compile_commands.json").read_text()
            self.assertEqual(("-Wall" in commands, "-Werror" in commands), (expected, expected))

    @unittest.skipUnless(platform.machine() == "x86_64", "the compiler has no -m32")
    def test_a_32_bit_compiler_is_refused_in_one_sentence(self):
        # Without linking, the probes need no 32-bit libraries.
        done = self.configure("-DCMAKE_TRY_COMPILE_TARGET_TYPE=STATIC_LIBRARY", CFLAGS="-m32", CXXFLAGS="-m32")
        self.assertNotEqual(done.returncode, 0)
        self.assertEqual(done.stderr.count("CMake Error"), 1, done.stderr)
        self.assertIn("TernMQ needs a 64-bit system", done.stderr)


if __name__ == "__main__":
    unittest.main()
