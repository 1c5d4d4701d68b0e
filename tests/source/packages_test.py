"""The one list of Debian packages is in order, and nobody keeps a list of his own.

Usage: packages_test.py SOURCE_DIR
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import tree

SECTIONS = ["build", "checks", "test", "package", "root", "emulated", "release", "run"]


def check_cross_list(top):
    listed = subprocess.run([top / "tools/install-packages", "--list", "--arch", "arm64", "build", "package"],
                            capture_output=True, text=True, check=True).stdout.split()
    expected = {"binutils-aarch64-linux-gnu", "qemu-user", "librocksdb-dev:arm64", "prometheus-cpp-dev:arm64", "ccache",
                "dpkg-dev", "protobuf-compiler"}
    return [f"install-packages --arch arm64 omits {package}" for package in sorted(expected - set(listed))]


def check_without_apt(top, packages):
    """Runs it with a PATH that lacks apt-get, dpkg-query or both. The one that is there fails if it is called."""
    wrong = []
    for present in ((), ("apt-get",), ("dpkg-query",)):
        with tempfile.TemporaryDirectory() as folder:
            for program in ("awk", "bash", "dirname", "readlink", *present):
                pathlib.Path(folder, program).symlink_to(shutil.which("false" if program in present else program))
            result = subprocess.run([top / "tools/install-packages", "build"], env={"PATH": folder},
                                    capture_output=True, text=True, check=False)
        if result.returncode or result.stdout or not {*packages, "abseil-cpp", "openssl"} <= set(result.stderr.split()):
            wrong.append(f"install-packages without apt must name what to install and succeed: {result}")
    return wrong


def main():
    top = pathlib.Path(sys.argv[1])
    sections, wrong, checked = {}, [], 0
    name = None
    for number, line in enumerate((top / "tools/packages.txt").read_text().splitlines(), 1):
        if re.fullmatch(r"\[\w+\]", line):
            name = line[1:-1]
            sections[name] = []
        elif line and not line.startswith("#"):
            checked += 1
            line = re.sub(r" +# .+", "", line)
            if not re.fullmatch(r"[a-z0-9][a-z0-9+.-]+", line):
                wrong.append(f"packages.txt:{number}: {line!r} is no package name")
            if name is None:
                wrong.append(f"packages.txt:{number}: {line} stands before the first section")
            else:
                sections[name].append(line)
    if list(sections) != SECTIONS:
        wrong.append(f"packages.txt: expected the sections {SECTIONS}, found {list(sections)}")
    for name, packages in sections.items():
        if packages != sorted(set(packages)):
            wrong.append(f"packages.txt: [{name}] is not sorted or names a package twice")
        listed = subprocess.run([str(top / "tools/install-packages"), "--list", name],
                                capture_output=True, text=True, check=False).stdout.split()
        if listed != packages:
            wrong.append(f"install-packages --list {name} gives {listed}")
    wrong += check_cross_list(top) + check_without_apt(top, sections["build"])
    for path in tree.files(top):
        if path.parts[0] in ("tools", "deploy", ".ci", "tests") and path.name != "install-packages":
            if path.suffix in (".py", ".md", ".txt") or path.name == "packages.txt":
                continue
            text = (top / path).read_text(errors="ignore")
            # A .deb file brings its own list of dependencies.
            if re.search(r"\bapt(?:-get)?\s+(?:-\S+\s+)*install\b(?! \S+\.deb\b)", text):
                wrong.append(f"{path}: installs packages by itself; use tools/install-packages")
    tree.report(wrong, checked, "packages")


if __name__ == "__main__":
    main()
