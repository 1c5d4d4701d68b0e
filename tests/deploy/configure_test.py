"""The broker's build can be configured whichever test libraries a machine has. tools/run installs none of them."""

import pathlib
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
        for package, target in (("GTest", "GTest::gtest"), ("benchmark", "benchmark::benchmark"), ("wslay", "wslay")):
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


if __name__ == "__main__":
    unittest.main()
