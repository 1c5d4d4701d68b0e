"""The folder tables of ARCHITECTURE.md and tests/README.md name the folders that are there, and no other.

Usage: folders_test.py SOURCE_DIR

A row of a table begins with | `folder/` |. Every folder below storage/, cluster/ and broker/ that
holds C++ needs one, and so does every folder directly below tests/ and every top folder. The top level is fixed.
"""

import pathlib
import re
import sys

import tree

TOP_LEVEL = {"broker", "cluster", "storage", "proto", "deploy", "helm", "tests", "tools", "CMakeLists.txt", "CMakePresets.json",
             "README.md", "ARCHITECTURE.md", "LICENSE"}


def main():
    top = pathlib.Path(sys.argv[1])
    here = set()
    for path in tree.files(top):
        parts = path.parts
        if len(parts) < 2 or parts[0].startswith("."):
            continue
        here.add(parts[0])
        if parts[0] in tree.LAYERS and path.suffix in tree.CPP and len(parts) > 2:
            here.add(str(path.parent))
        if parts[0] == "tests" and len(parts) > 2:
            here.add(f"tests/{parts[1]}")
    all_folders = {str(parent) for path in tree.files(top) for parent in path.parents}
    below_tests = {folder for folder in here if folder.startswith("tests/")}
    wrong = []
    for page, expected in (("ARCHITECTURE.md", here - below_tests), ("tests/README.md", below_tests)):
        named = set(re.findall(r"^\|\s*`([\w./-]+)/`\s*\|", (top / page).read_text(), re.MULTILINE))
        wrong += [f"{page}: {folder}/ is in the table but not there" for folder in sorted(named - all_folders)]
        wrong += [f"{page}: {folder}/ is missing in the table" for folder in sorted(expected - named)]
    top_level = {path.parts[0] for path in tree.files(top) if not path.parts[0].startswith(".")}
    wrong += [f"{name} does not belong to the top level" for name in sorted(top_level - TOP_LEVEL)]
    tree.report(wrong, len(here), "folders")


if __name__ == "__main__":
    main()
