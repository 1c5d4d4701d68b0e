"""The one list of Debian packages is in order, and nobody keeps a list of his own.

Usage: packages_test.py SOURCE_DIR
"""

import pathlib
import re
import subprocess
import sys

import tree

SECTIONS = ["build", "checks", "test", "package", "root", "run"]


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
    for path in tree.files(top):
        if path.parts[0] in ("tools", "deploy", ".ci", "tests") and path.name != "install-packages":
            if path.suffix in (".py", ".md", ".txt") or path.name == "packages.txt":
                continue
            text = (top / path).read_text(errors="ignore")
            if re.search(r"\bapt(?:-get)?\s+(?:-\S+\s+)*install\b", text):
                wrong.append(f"{path}: installs packages by itself; use tools/install-packages")
    tree.report(wrong, checked, "packages")


if __name__ == "__main__":
    main()
