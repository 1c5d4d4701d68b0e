"""The store's code and comments use standard terms, and the shard is its only unit.

Usage: words_test.py SOURCE_DIR
"""

import pathlib
import re
import sys

import tree

FOLDER = "broker/store"
EXEMPT = ("broker/store/state", "broker/store/upgrade")  # They describe stored data of old releases.

# The singular, and what to write instead.
BANNED = {
    "section": "shard",
    "shard set": "shard",
    "founding": "bootstrap",
    "office": "leadership",
    "neighbour": "peer, or route exchange",
    "neighbor": "peer, or route exchange",
    "seat": "replica assignment",
    "keeper": "replica",
    "door": "failover, or gate",
    "way": "transport, direction, or in flight",
}

# Identifiers of other folders, and public names.
ALLOWED = (
    "session::SectionName",
    "session::SectionOf",
    "pick.section",  # ShardOutbox::Item::Pick
    "record.sections",  # life::Record
    "setup.founding",  # group::GroupSetup
    "raft::FoundingMembership",
    "member_.TakeSeats",  # life::Member
    '{"section",',  # a key of log lines
)

ALLOWED_PATTERN = re.compile("|".join(re.escape(name) + (r"\b" if name[-1].isalpha() else "") for name in ALLOWED))
WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
JOINT = re.compile(r"[-_ ]?|\n *// ")


def find_banned(text):
    """(line, term) for each banned term, also in the plural or as a part of an identifier."""
    text = ALLOWED_PATTERN.sub("?", text)
    found, previous = [], None
    for match in WORD.finditer(text):
        word = match.group(0).lower().removesuffix("s")
        terms = [word]
        if previous and JOINT.fullmatch(text, previous.end(), match.start()):
            terms.append(f"{previous.group(0).lower()} {word}")
        found += [(text.count("\n", 0, match.start()) + 1, term) for term in terms if term in BANNED]
        previous = match
    return found


def check_planted_violations():
    cases = {
        "int a;\n// It takes office.": [(2, "office")],
        "void OpenDoors(Way* way_);": [(1, "door"), (1, "way"), (1, "way")],
        "ShardSet shard_sets;": [(1, "shard set"), (1, "shard set")],
        "// of a shard\n  // set": [(2, "shard set")],
        "auto section = session::SectionOf(to);": [(1, "section")],
        "session::SectionOfTopic(to);": [(1, "section")],
        'Info("always away", {{"section", shard}}); shard.Set(1);': [],
    }
    return [f"the check itself is broken: {text!r} gives {find_banned(text)}, not {expected}"
            for text, expected in cases.items() if find_banned(text) != expected]


def main():
    top = pathlib.Path(sys.argv[1])
    paths = [path for path in tree.cpp_files(top)
             if path.is_relative_to(FOLDER) and not any(path.is_relative_to(folder) for folder in EXEMPT)]
    wrong = check_planted_violations()
    for path in paths:
        for line, term in find_banned((top / path).read_text()):
            wrong.append(f'{path}:{line}: "{term}" is banned here; use {BANNED[term]}')
    tree.report(wrong, len(paths), "files")


if __name__ == "__main__":
    main()
