"""The files of the project, and C++ text without comments and literals: shared by the source tests."""

import pathlib
import re
import subprocess
import sys

LAYERS = ("storage", "cluster", "broker")
CPP = (".h", ".cc")


def files(top):
    """Tracked and new files (not ignored ones), relative to `top`, sorted."""
    try:
        listed = subprocess.run(
            ["git", "-C", str(top), "-c", f"safe.directory={top}", "ls-files", "-co", "--exclude-standard"],
            check=True, capture_output=True, text=True).stdout.splitlines()
        found = {pathlib.Path(name) for name in listed}
    except (OSError, subprocess.CalledProcessError):  # an unpacked archive
        skip = {".git", "build", "data", "node_modules", "__pycache__"}
        found = {path.relative_to(top) for path in top.rglob("*")
                 if not skip & set(path.relative_to(top).parts)}
    return sorted(path for path in found if (top / path).is_file())


def cpp_files(top, folders=None):
    return [path for path in files(top) if path.suffix in CPP and (not folders or path.parts[0] in folders)]


TOKEN = re.compile(
    r'//[^\n]*|/\*.*?\*/|R"([^\s()\\]{0,16})\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])+\'', re.DOTALL)


def code_only(text):
    """The text with comments and literals blanked; lines stay where they are. Includes stay whole."""
    def blank(match):
        token = match.group(0)
        if token.startswith("'") and match.start() and text[match.start() - 1].isalnum():
            return token  # a digit separator: 10'000
        return re.sub(r"[^\n]", " ", token)
    lines = text.split("\n")
    include = re.compile(r"^\s*#\s*include")
    blanked = TOKEN.sub(blank, text).split("\n")
    return "\n".join(old if include.match(old) else new for old, new in zip(lines, blanked))


def report(wrong, checked, what):
    """Prints what is wrong and ends the test; a check that saw nothing is wrong itself."""
    print(f"{checked} {what} checked")
    if checked == 0:
        wrong = wrong + ["nothing was found to check: the check itself is broken"]
    for line in wrong:
        print(line)
    sys.exit(1 if wrong else 0)
