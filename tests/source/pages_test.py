"""Links in Markdown lead somewhere inside the repository, README.md links to the manual's index, that lists every page, the index of
the decision records lists every record, and whoever names such a page names one that is there.

Usage: pages_test.py SOURCE_DIR
"""

import pathlib
import re
import sys

import tree

LINK = re.compile(r"(?<!!)\[[^\]]*\]\(([^)\s]+)\)")
NAMED = re.compile(r"\b(?:deploy/)?docs/[\w./-]+\.md\b")


def prose(text):
    """Without code: what stands in it is no link."""
    return re.sub(r"^    .*$|`[^`\n]*`", "", text, flags=re.MULTILINE)


def anchors(text):
    """What GitHub calls the headings: lower case, a dash for each blank, nothing else but letters, digits, - and _."""
    found = set()
    for heading in re.findall(r"^#+ (.*)$", text, re.MULTILINE):
        name = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        number = 0
        while (name if number == 0 else f"{name}-{number}") in found:
            number += 1
        found.add(name if number == 0 else f"{name}-{number}")
    return found


def main():
    top = pathlib.Path(sys.argv[1]).resolve()
    wrong, checked = [], 0
    for path in tree.files(top):
        try:
            text = (top / path).read_text()
        except UnicodeDecodeError:
            continue
        wrong += [f"{path}: there is no {name}" for name in NAMED.findall(text) if not (top / name).exists()]
        if path.suffix != ".md":
            continue
        for link in LINK.findall(prose(text)):
            if "://" in link:
                continue
            checked += 1
            name, _, anchor = link.partition("#")
            target = (top / path.parent / name).resolve() if name else top / path
            if not target.is_relative_to(top):
                wrong.append(f"{path}: {link} leads out of the repository")
            elif not target.exists():
                wrong.append(f"{path}: {link} leads nowhere")
            elif anchor and anchor not in anchors(target.read_text()):
                wrong.append(f"{path}: {link}: there is no such heading")
    if "deploy/docs/README.md" not in LINK.findall((top / "README.md").read_text()):
        wrong.append("README.md does not link to deploy/docs/README.md")
    for index, folder in (("deploy/docs/README.md", "deploy/docs"), ("deploy/docs/decisions/README.md", "deploy/docs/decisions")):
        listed = {(top / index).parent / link for link in LINK.findall((top / index).read_text())} | {top / index}
        wrong += [f"{index} does not list {page.relative_to(top)}" for page in sorted((top / folder).glob("*.md"))
                  if page not in listed]
    tree.report(wrong, checked, "links")


if __name__ == "__main__":
    main()
