"""The table of calls in deploy/docs/admin-api.md is what the API says of itself.

Usage: docs_test.py SOURCE_DIR TERNMQ [--update]      --update writes the page anew
"""

import json
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[1]))

from support.broker_process import BrokerProcess  # noqa: E402


def calls(document):
    """A table with a row for each call: how it is asked, what it takes, what it does."""
    rows = ["| call | parameters | |", "|---|---|---|"]
    for path, verbs in document["paths"].items():
        for verb, call in verbs.items():
            names = [one["name"] for one in call.get("parameters", []) if one["in"] == "query"]
            if "requestBody" in call:
                reference = call["requestBody"]["content"]["application/json"]["schema"]["$ref"].rpartition("/")[2]
                names += document["components"]["schemas"][reference].get("properties", {})
            rows.append(f"| `{verb.upper()} {path}` | {', '.join(f'`{name}`' for name in names)} | {call['description']} |")
    return "\n".join(rows) + "\n"


def main():
    top, program = pathlib.Path(sys.argv[1]), str(pathlib.Path(sys.argv[2]).resolve())
    page = top / "deploy/docs/admin-api.md"
    before = page.read_text()
    with BrokerProcess(program=program) as broker:
        status, body = broker.get("/api/v1/openapi.json")
    if status != 200:
        sys.exit(f"/api/v1/openapi.json answered {status}")
    begin = re.search(r"^<!-- calls: .*-->\n", before, re.MULTILINE).end()
    after = before[:begin] + calls(json.loads(body)) + before[before.index("<!-- end -->", begin):]
    if "--update" in sys.argv:
        page.write_text(after)
    elif before != after:
        sys.exit(f"{page} is not true any more; put it right with: tests/admin/docs_test.py SOURCE_DIR TERNMQ --update")


if __name__ == "__main__":
    main()
