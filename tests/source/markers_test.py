"""No left-over markers: work that is not done is an issue, not a comment.

Usage: markers_test.py SOURCE_DIR
"""

import pathlib
import re
import sys

import tree

# Written apart, so that this file does not find itself.
MARKERS = re.compile(r"\b(?:TO" r"DO|FIX" r"ME|X" r"XX|HA" r"CK)\b|^(?:<<<" r"<<<<|>>>" r">>>>) ", re.MULTILINE)
# mktemp() wants six of that letter; they are no word of their own there.
TEXT = {".h", ".cc", ".py", ".txt", ".cmake", ".md", ".sh", ".js", ".yaml", ".yml", ".json", ".proto", ""}


def main():
    top = pathlib.Path(sys.argv[1])
    wrong, checked = [], 0
    for path in tree.files(top):
        if path.suffix not in TEXT or path.parts[0] == "LICENSE" or "vendor" in path.parts:
            continue
        try:
            text = (top / path).read_text()
        except UnicodeDecodeError:
            continue
        checked += 1
        for match in MARKERS.finditer(text):
            wrong.append(f"{path}:{text.count(chr(10), 0, match.start()) + 1}: left-over marker {match.group(0).strip()}")
    tree.report(wrong, checked, "files")


if __name__ == "__main__":
    main()
