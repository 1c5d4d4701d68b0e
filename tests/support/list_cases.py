"""Writes the parts of a unittest file that ctest runs one by one, a line each (tern_python_test in tests/CMakeLists.txt).

A part is a case, `Class.test_name`; or a whole class where its cases share what setUpClass() starts.

Usage: list_cases.py FILE LIST
"""

import importlib
import pathlib
import sys
import unittest


def part_of(case):
    kind = type(case)
    shares = kind.setUpClass.__func__ is not unittest.TestCase.setUpClass.__func__
    name = case.id().partition(".")[2]
    return name.partition(".")[0] if shares else name


def main():
    file, target = map(pathlib.Path, sys.argv[1:])
    sys.path[0] = str(file.parent)
    classes = unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(file.stem))
    parts = sorted({part_of(case) for cases in classes for case in cases})
    if not parts:
        sys.exit(f"{file} has no test")
    target.write_text("".join(f"{part}\n" for part in parts))


if __name__ == "__main__":
    main()
