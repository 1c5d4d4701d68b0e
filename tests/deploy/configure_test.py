"""The broker's build can be configured whichever test libraries a machine has (tools/run installs none of them), and
with compilers other than CI's."""

import os
import pathlib
import platform
import re
import shutil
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

    def test_the_compiler_may_have_a_launcher(self):
        done = self.configure(CXX="ccache g++")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_an_old_compiler_is_refused_in_one_sentence(self):
        compiler = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-compiler-")), "old-g++")
        compiler.write_text('#!/bin/sh\n[ "$1" != -dumpfullversion ] || exec echo 14.2.0\nexec g++ "$@"\n')
        compiler.chmod(0o755)
        done = self.configure(CXX=str(compiler))
        self.assertEqual(done.stderr.count("CMake Error"), 1, done.stderr)
        self.assertIn(f"TernMQ needs GCC 16 or later, and {compiler} is GCC 14.2.0", " ".join(done.stderr.split()))


class Scripts(unittest.TestCase):
    def test_help_describes_them_and_does_nothing_else(self):
        # Each runs as a lone copy without apt or CMake in its PATH, so one that ignores --help can do no harm.
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-help-")))
        (top / "tools").mkdir()
        (top / "path").mkdir()
        for name in ("bash", "dirname", "readlink", "sed", "uname"):
            (top / "path" / name).symlink_to(shutil.which(name))
        scripts = [path for path in (TOP / "tools").iterdir()
                   if path.is_file() and path.read_text().startswith("#!/usr/bin/env bash\n")]
        self.assertIn(TOP / "tools/run", scripts)
        for script in scripts:
            with self.subTest(script.name):
                copy = pathlib.Path(shutil.copy(script, top / "tools"))
                done = subprocess.run([copy, "--help"], env={"PATH": str(top / "path"), "HOME": str(top)}, text=True,
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
                copy.unlink()
                self.assertEqual(done.stdout.splitlines()[0], script.read_text().splitlines()[1].removeprefix("# "))

    def test_they_configure_a_clone_that_was_moved(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq-moved-")))
        clone = folder / "first"
        clone.mkdir()
        (clone / "tools").symlink_to(TOP / "tools")
        shutil.copy(TOP / "CMakePresets.json", clone)
        (clone / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 4.4)\nproject(moved NONE)\n")
        for name in ("first", "second"):
            clone = clone.rename(folder / name)
            done = subprocess.run(["bash", "-c", ". tools/build-environment; configure release"], cwd=clone,
                                  capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertNotIn("Error", done.stderr)
            self.assertIn(f"CMAKE_HOME_DIRECTORY:INTERNAL={clone}\n", (clone / "build/release/CMakeCache.txt").read_text())


class InstallToolchain(unittest.TestCase):
    """A copy of tools/install-toolchain, with a PATH of stand-ins."""

    MICROMAMBA = """echo "$9" >> "$0.calls"; mkdir -p "$5/bin" "$5/lib/cmake/c-ares" "$5/lib/gcc/machine/16"; cd "$5/bin"
        : > ../lib/gcc/machine/16/specs
        for name in cmake node "$(uname -m)-conda-linux-gnu-c++"; do printf '#!/bin/sh\\necho 99.0' > $name; done
        chmod +x *"""

    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ternmq toolchain ")))
        (self.top / "tools").mkdir()
        (self.top / "path").mkdir()
        shutil.copy(TOP / "tools/install-toolchain", self.top / "tools")
        for name in ("bash", "chmod", "ln", "mkdir", "readlink", "rm", "sort", "uname"):
            (self.top / "path" / name).symlink_to(shutil.which(name))

    def install(self, *arguments, **scripts):
        for name, script in scripts.items():
            path = self.top / "path" / name.replace("cxx", "c++")
            path.write_text(f"#!/bin/sh\n{script}\n")
            path.chmod(0o755)
        # A shell cannot trap a signal that it inherits as ignored, which a background job does.
        return subprocess.run([shutil.which("env"), "--default-signal=INT", self.top / "tools/install-toolchain", *arguments],
                              env={"PATH": str(self.top / "path")}, capture_output=True, text=True, check=False)

    def test_programs_that_are_new_enough_need_no_micromamba(self):
        done = self.install("node", cxx="echo 16.1.0", cmake="echo cmake version 4.10.0", node="echo v26.0.0")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertFalse((self.top / "build").exists())

    def test_without_micromamba_it_names_what_is_missing(self):
        for gcc, cmake, missing in (("12.2.0", "4.4.0", "GCC 16"), ("16.1.0", "4.3.9", "CMake 4.4")):
            done = self.install(cxx=f"echo {gcc}", cmake=f"echo cmake version {cmake}")
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, f"needs {missing} or later.*micromamba")

    def test_it_installs_only_what_is_old_or_missing_and_only_once(self):
        for _ in range(2):
            done = self.install("node", cxx="echo 12.2.0", cmake="echo cmake version 4.4.0", micromamba=self.MICROMAMBA)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex((self.top / "path/micromamba.calls").read_text(), r"\Agxx_impl_linux-\w+=16\nnodejs=26\n\Z")

    def test_a_second_gcc_is_used_and_never_overwritten(self):
        done = self.install(cxx="echo 12.2.0", cmake="echo cmake version 4.4.0", **{"g++-16": "echo 16.1.0"})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.top / "build/toolchain/bin/c++").readlink(), self.top / "path/g++-16")
        done = self.install(micromamba=self.MICROMAMBA, **{"g++-16": "exit 1"})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.top / "path/g++-16").read_text(), "#!/bin/sh\nexit 1\n")

    def test_an_interrupt_ends_it_although_micromamba_succeeds(self):
        done = self.install(cxx="echo 12.2.0", micromamba="kill -INT $PPID")
        self.assertEqual(done.returncode, 130, done.stderr)
        self.assertEqual(list((self.top / "build/toolchain/bin").iterdir()), [])

    def test_it_removes_what_would_tie_the_programs_to_the_toolchain(self):
        done = self.install(cxx="echo 12.2.0", cmake="echo cmake version 3.25.1", micromamba=self.MICROMAMBA)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(list((self.top / "build/toolchain/gcc/lib/gcc/machine/16").iterdir()), [])
        self.assertFalse((self.top / "build/toolchain/cmake/lib/cmake").exists())


if __name__ == "__main__":
    unittest.main()
