"""The tables of all settings (deploy/docs/configuration.md) and of all metrics (deploy/docs/monitoring.md) are what the program says
itself, and promtool finds nothing wrong with the metrics.

Usage: reference_test.py SOURCE_DIR TERNMQ [--update]      --update writes the tables anew
"""

import itertools
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).parents[1]))

from support.broker_process import free_port, wait_for  # noqa: E402
from support.certificates import Authority  # noqa: E402
from support.cluster import Cluster  # noqa: E402


def configuration(program):
    """The table of `ternmq --help-config`, cut into one for each section of the configuration."""
    text = subprocess.run([program, "--help-config"], check=True, capture_output=True, text=True).stdout
    head, line, *rows = text.splitlines()
    tables = []
    for section, group in itertools.groupby(rows, lambda row: re.match(r"\| `(\w+)", row).group(1)):
        tables.append("\n".join([f"\n### `{section}`\n", head, line, *group]) + "\n")
    return "".join(tables) + "\n"


def metrics(text):
    """A table of the families in Prometheus text: name with its labels, type, help."""
    families = {}
    for line in text.splitlines():
        if line.startswith("# HELP "):
            _, _, name, help_text = line.split(" ", 3)
            families[name] = {"help": help_text, "type": "", "labels": set()}
        elif line.startswith("# TYPE "):
            _, _, name, kind = line.split(" ", 3)
            families[name]["type"] = kind
        elif line:
            series = re.match(r"(\w+)(?:\{(.*)\})? ", line)
            name = re.sub(r"_(bucket|sum|count)$", "", series.group(1)) if series.group(1) not in families else series.group(1)
            families[name]["labels"] |= set(re.findall(r'(\w+)="', series.group(2) or "")) - {"le"}
    rows = ["| metric | type | meaning |", "|---|---|---|"]
    for name, family in sorted(families.items()):
        labels = "{" + ",".join(sorted(family["labels"])) + "}" if family["labels"] else ""
        rows.append(f"| `{name}{labels}` | {family['type']} | {family['help']} |")
    return "\n".join(rows) + "\n"


def live_metrics(program):
    """/metrics of a cluster's node with a TLS listener, a service that knows clients and a bridge, so that all metrics are there."""
    with tempfile.TemporaryDirectory(prefix="ternmq-reference-") as folder:
        cert, key = Authority(folder).issue("server", "localhost")
        settings = {"auth.http.url": "http://127.0.0.1:9/"}
        if "`bridges[]" in configuration(program):  # tests/compat also describes earlier releases
            settings["bridges"] = [{"name": "b", "addresses": [f"127.0.0.1:{free_port()}"], "topics": [{"filter": "t"}]}]
        if "`hooks[]" in configuration(program):
            settings["hooks"] = [{"name": "h", "grpc": "unix:hook.sock", "intercept": {"topics": ["hooked"]}}]
        if "`admin.topic_metrics`" in configuration(program):
            settings["admin.topic_metrics"] = ["t"]
        if "`queues[]" in configuration(program):
            settings["queues"] = [{"name": "q", "filter": "q", "partitions": 16}]
        if "`sinks[]" in configuration(program):
            settings["sinks"] = [{"name": "s", "filter": "s", "http": {"url": f"http://127.0.0.1:{free_port()}/"}}]
        with Cluster(2, settings, program=program, listener={"type": "mqtts", "tls": {"cert": cert, "key": key}}) as nodes:
            wait_for(lambda: "queues" not in settings or all(node.get("/api/v1/queues/q")[0] == 200 for node in nodes), "the queue")
            whole = wait_for(lambda: [node for node in nodes if "bridges" not in settings
                                      or node.metric("ternmq_bridge_queue_max_bytes")], "the bridge's queue")
            status, body = whole[0].get("/metrics")
    if status != 200:
        sys.exit(f"/metrics answered {status}")
    return body


def with_section(path, name, content):
    page = path.read_text()
    begin = re.search(rf"^<!-- {name}: .*-->\n", page, re.MULTILINE)
    if not begin:
        sys.exit(f"{path} has no section {name}")
    end = page.index("<!-- end -->", begin.end())
    return page[:begin.end()] + content + page[end:]


def main():
    top, program = pathlib.Path(sys.argv[1]), str(pathlib.Path(sys.argv[2]).resolve())
    live = live_metrics(program)
    wrong = False
    for page, name, content in (("deploy/docs/configuration.md", "configuration", configuration(program)),
                                ("deploy/docs/monitoring.md", "metrics", metrics(live))):
        before, after = (top / page).read_text(), with_section(top / page, name, content)
        if "--update" in sys.argv:
            (top / page).write_text(after)
            continue
        wrong = wrong or before != after
        old, new = set(before.splitlines()), set(after.splitlines())
        for line in sorted(old - new):
            print(f"{page} has: {line}")
        for line in sorted(new - old):
            print(f"the program says: {line}")
    if shutil.which("promtool"):
        checked = subprocess.run(["promtool", "check", "metrics"], input=live, text=True, capture_output=True)
        if checked.returncode != 0:
            sys.exit(f"promtool does not like /metrics:\n{checked.stdout}{checked.stderr}")
    else:
        print("promtool (Debian package prometheus) is not installed: /metrics was not given to it")
    if wrong:
        sys.exit("put it right with: tests/source/reference_test.py SOURCE_DIR TERNMQ --update")


if __name__ == "__main__":
    main()
