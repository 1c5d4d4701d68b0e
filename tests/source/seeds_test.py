"""Tests take their randomness from tests/support/seed.h or seed.py, so that one commit always gets the same verdict.

Usage: seeds_test.py SOURCE_DIR
"""

import pathlib
import re
import sys

import tree

CPP = (r"\b(?:random_device|getrandom|getentropy|arc4random\w*|RAND_(?:priv_)?bytes|(?:Insecure)?BitGen)\b|\brandom_seed\(\)"
       r"|\b(?:mt19937\w*|minstd_rand0?|default_random_engine|Rng)\b[^;\n]*\b(?:now|time|getpid)\(")
PYTHON = (r"\b(?:SystemRandom|os\.urandom|os\.getrandom|uuid[14])\b|\bRandom\(\s*(?:\)|None|time\.|os\.getpid)"
          r"|^\s*(?:import secrets|from secrets import|from random import)\b")
# The functions of the module share a generator that the operating system seeds.
PYTHON_MODULE = r"(?<![\w.])random\.(?!Random\b|SystemRandom\b)\w+\("
COMMAND = r"--gtest_shuffle|--schedule-random|-max_total_time|-seed=0\b|\$S?RANDOM\b|/dev/u?random"
PATTERNS = {".h": CPP, ".cc": CPP, ".py": PYTHON, ".js": r"\bMath\.random\b|\brandom(?:Bytes|Int|UUID)\b",
            ".txt": COMMAND, ".cmake": COMMAND, "": COMMAND}

# path: (the one source of randomness that it may use, why)
ALLOWED = {
    "tests/support/seed.h": ("random_device", "TERN_TEST_SEED=random"),
    "tests/support/seed.py": ("SystemRandom", "TERN_TEST_SEED=random"),
    "tests/support/broker_process.py": ("SystemRandom", "parallel tests need different ports"),
    "tests/deploy/loopback_nodes.py": ("random.randrange(", "parallel tests need different loopback addresses"),
    "tests/deploy/image_test.py": ("uuid4", "parallel tests need different container names"),
    "tests/nemesis/nemesis.py": ("SystemRandom", "the default for manual runs; ctest passes --seed"),
}

# (suffix, text, whether it must be refused)
EXAMPLES = [
    (".cc", "auto seed = std::random_device{}();", True),
    (".cc", "std::mt19937 random(time(nullptr));", True),
    (".cc", "std::mt19937 random(TestSeed());  // not a random_device", False),
    (".py", "payload = os.urandom(5)", True),
    (".py", "generator = random.Random()", True),
    (".py", "import random\nrandom.choice(nodes)", True),
    (".py", "import random\nself.random = random.Random(SEED)\nself.random.choice(nodes)", False),
    (".js", "Math.random()", True),
    (".txt", "COMMAND a_fuzz -max_total_time=60", True),
    (".txt", "add_test(NAME a COMMAND ${dir}/nemesis.py --kills 5)", True),
    (".txt", "tern_nemesis_test(a --kills 5)", True),
    (".txt", "tern_nemesis_test(a --kills 5\n  --seed 1)", False),
]


def find_unseeded(suffix, text):
    """Returns (line, text) of each source of fresh randomness."""
    pattern = PATTERNS[suffix]
    if suffix in tree.CPP:
        text = tree.code_only(text)
    elif suffix == ".py" and re.search(r"^\s*import random\b", text, re.MULTILINE):
        pattern += "|" + PYTHON_MODULE
    elif suffix == ".txt":
        pattern += r"|(?:\btern_nemesis_test\(|/nemesis\.py )(?![^)]*(?:--seed|\$\{ARGN\}))"
    return [(text.count("\n", 0, match.start()) + 1, match.group(0)) for match in re.finditer(pattern, text, re.MULTILINE)]


def main():
    top = pathlib.Path(sys.argv[1])
    wrong = [f"the check misjudges its example {text!r}" for suffix, text, refused in EXAMPLES
             if bool(find_unseeded(suffix, text)) != refused]
    paths = [path for path in tree.files(top) if (path.parts[0] == "tests" or str(path) == "tools/test")
             and path.suffix in PATTERNS and "corpus" not in path.parts and path.name != "seeds_test.py"]
    for path in paths:
        allowed, _ = ALLOWED.get(str(path), (None, None))
        wrong += [f"{path}:{line}: {found.strip()} differs from run to run; use TestSeed() of tests/support/seed.h or "
                  "RANDOM of tests/support/seed.py, or move the search to tools/soak"
                  for line, found in find_unseeded(path.suffix, (top / path).read_text(errors="replace")) if found != allowed]
    tree.report(wrong, len(paths), "files")


if __name__ == "__main__":
    main()
