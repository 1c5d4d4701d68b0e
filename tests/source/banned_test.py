"""Calls that have a better replacement, and using directives where they reach everybody.

Usage: banned_test.py SOURCE_DIR
"""

import pathlib
import re
import sys

import tree

# (pattern, what to use instead, only in these suffixes, folders where it is fine)
BANNED = [
    (r"\bv?sprintf\s*\(", "snprintf, or fmt in a .cc", None, ()),
    (r"\b(?:strcpy|strcat|strncpy|strncat|stpcpy|gets)\s*\(", "std::string", None, ()),
    (r"\bstrtok\s*\(", "std::string_view::find", None, ()),
    (r"(?<![\w.>:])(?:std::)?(?:rand|srand|drand48)\s*\(", "<random> with a seed that is handed in", None, ()),
    (r"\b(?:gettimeofday|ftime)\s*\(", "the time that is handed in, or std::chrono in a shell", None,
     ("tests/nemesis/clock",)),  # defines it, for libraries
    (r"(?<![\w.>:])(?:std::)?(?:localtime|gmtime|asctime|ctime)\s*\(", "fmt::gmtime, which is safe in threads", None, ()),
    (r"(?<![\w.>:])(?:std::)?(?:atoi|atol|atoll|atof)\s*\(", "std::from_chars, which reports errors", None, ()),
    (r"\bstd::regex\b", "plain code: std::regex is slow and recursive", None, ()),
    (r"\bstd::endl\b", "'\\n'", None, ()),
    (r"\bstd::bind\s*\(", "a lambda", None, ()),
    (r"(?<![\w.>:])assert\s*\(", "TERN_CHECK, which stays on in release builds", None, ()),
    (r"#\s*include\s*<iostream>", "<iosfwd>, or streams in the .cc", (".h",), ()),
    (r"\busing\s+namespace\s+std\b", "names with std:: in front", None, ()),
    (r"\busing\s+namespace\b", "a using declaration inside a function", (".h",), ()),
]


def main():
    top = pathlib.Path(sys.argv[1])
    rules = [(re.compile(pattern), instead, suffixes, fine) for pattern, instead, suffixes, fine in BANNED]
    wrong, checked = [], 0
    for path in tree.cpp_files(top):
        checked += 1
        code = tree.code_only((top / path).read_text())
        for pattern, instead, suffixes, fine in rules:
            if (suffixes and path.suffix not in suffixes) or any(path.is_relative_to(folder) for folder in fine):
                continue
            for match in pattern.finditer(code):
                line = code.count("\n", 0, match.start()) + 1
                wrong.append(f"{path}:{line}: {match.group(0).strip()[:40]} is banned here; use {instead}")
    tree.report(wrong, checked, "files")


if __name__ == "__main__":
    main()
