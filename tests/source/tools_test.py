"""Locks, threads, atomics and slow libraries may be named only where tools_allowed.txt says so.

Usage: tools_test.py SOURCE_DIR
"""

import fnmatch
import pathlib
import re
import sys

import tree

WORDS = {
    "mutex": r"\bstd::(?:\w*mutex|condition_variable\w*|call_once|once_flag|\w*semaphore\w*|latch|barrier)\b|\bpthread_(?:mutex|cond|rwlock|spin|barrier|once)\w*"
             r"|#\s*include\s*<(?:mutex|shared_mutex|condition_variable|semaphore|latch|barrier)>",
    "thread": r"\bstd::j?thread\b|\bstd::async\b|#\s*include\s*<(?:thread|future)>",
    "atomic": r"\bstd::atomic\w*\b|\b__atomic_\w+|\b__sync_\w+|#\s*include\s*<atomic>",
    "grpc": r"#\s*include\s*[<\"]grpc",
    "rocksdb": r"#\s*include\s*[<\"]rocksdb/",
    "json": r"#\s*include\s*[<\"]nlohmann/",
    "yaml": r"#\s*include\s*[<\"]yaml-cpp/",
    "cli11": r"#\s*include\s*[<\"]CLI/",
    "spdlog": r"#\s*include\s*[<\"]spdlog/",
    "fmt": r"#\s*include\s*[<\"]fmt/",
    "boost": r"#\s*include\s*[<\"]boost/",
    "prometheus": r"#\s*include\s*[<\"]prometheus/",
}
# Their headers cost seconds, so they stay out of headers of ours whoever is allowed to use them.
NOT_IN_HEADERS = {"grpc", "rocksdb", "json", "yaml", "cli11", "spdlog", "fmt", "boost", "prometheus"}
# Free to use in .cc files; a header needs a reason.
IN_HEADERS = {"absl": re.compile(r"#\s*include\s*[<\"]absl/")}


def read_allowed(path):
    allowed, wrong = [], []
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        parts = line.split(None, 2)
        if len(parts) < 3 or parts[0] not in WORDS | IN_HEADERS:
            wrong.append(f"{path.name}:{number}: expected a word of {', '.join(WORDS)}, a path and a reason")
        else:
            allowed.append((number, parts[0], parts[1]))
    return allowed, wrong


def main():
    top = pathlib.Path(sys.argv[1])
    list_path = pathlib.Path(__file__).parent / "tools_allowed.txt"
    allowed, wrong = read_allowed(list_path)
    patterns = {word: re.compile(pattern) for word, pattern in WORDS.items()}
    used, checked = set(), 0
    for path in tree.cpp_files(top, tree.LAYERS):
        checked += 1
        code = tree.code_only((top / path).read_text())
        header = path.suffix == ".h"
        for word, pattern in (patterns | IN_HEADERS if header else patterns).items():
            match = pattern.search(code)
            if not match:
                continue
            line = code.count("\n", 0, match.start()) + 1
            if word in NOT_IN_HEADERS and header:
                wrong.append(f"{path}:{line}: {word} headers stay out of headers")
            here = [number for number, a_word, a_path in allowed
                    if a_word == word and fnmatch.fnmatchcase(str(path), a_path)]
            used.update(here)
            if not here:
                wrong.append(f"{path}:{line}: names {word} ({match.group(0)}); if that is right, say so with the "
                             f"reason in tests/source/{list_path.name}")
    wrong += [f"{list_path.name}:{number}: {path} uses no {word} any more"
              for number, word, path in allowed if number not in used and "*" not in path]
    tree.report(wrong, checked, "files")


if __name__ == "__main__":
    main()
