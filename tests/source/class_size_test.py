"""No class in broker/session has more than 40 methods, or a friend.

Usage: class_size_test.py SOURCE_DIR

Constructors, destructors and overloads count; deleted methods do not.
"""

import pathlib
import re
import sys

import tree

METHODS_MAX = 40


def list_classes(code):
    """Yields each class's name and the declarations that stand directly in it."""
    for head in re.finditer(r"\b(?:class|struct) ([\w:]+)[^;{()]*\{", code):
        depth, members = 1, ""
        for char in code[head.end():]:
            if depth == 1:
                members += ";" if char == "{" else char
            depth += {"{": 1, "}": -1}.get(char, 0)
            if depth == 0:
                break
        yield head[1], members.split(";")


def is_method(member):
    return bool(re.match(r"[^=]*(operator\W+)?\(", member)) and not re.search(r"= delete|static_assert|^\s*std::function", member)


def main():
    top = pathlib.Path(sys.argv[1])
    wrong, checked = [], 0
    for path in tree.cpp_files(top):
        if path.parts[:2] != ("broker", "session"):
            continue
        for name, members in list_classes(tree.code_only((top / path).read_text())):
            checked += 1
            if (methods := sum(map(is_method, members))) > METHODS_MAX:
                wrong.append(f"{path}: {name} has {methods} methods; split it into parts")
            if any(re.search(r"\bfriend\b", member) for member in members):
                wrong.append(f"{path}: {name} has a friend")
    tree.report(wrong, checked, "classes")


if __name__ == "__main__":
    main()
