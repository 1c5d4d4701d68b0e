"""The keys that pages name exist: ternmq has every key of its own that README.md and deploy/docs/ name, and Mosquitto every key of
the left column of the table in deploy/docs/mosquitto.md."""

import pathlib
import re
import shutil
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

from harness import broker_program, main, run  # noqa: E402

TOP = HERE.parents[1]
MOSQUITTO = shutil.which("mosquitto") or shutil.which("mosquitto", path="/usr/sbin")


PAGES = [TOP / "README.md", *sorted((TOP / "deploy/docs").glob("*.md"))]


def rows():
    page = (TOP / "deploy/docs/mosquitto.md").read_text()
    table = page[page.index("<!-- mosquitto.conf: "):]
    table = table[:table.index("<!-- end -->")]
    return re.findall(r"^\| (`.*?) \| (.*) \|$", table, re.MULTILINE)


def known_keys():
    return set(re.findall(r"^\| `([^`]+)`", run([broker_program(), "--help-config"]).decode(), re.MULTILINE))


class Table(unittest.TestCase):
    def test_it_is_read(self):
        self.assertGreater(len(rows()), 35)

    def test_every_key_of_ours_exists(self):
        known = known_keys()
        self.assertGreater(len(known), 80)
        named = {key for _, ours in rows() for key in re.findall(r"`([a-z]+(?:\[\])?\.[a-z_0-9.]+)`", ours)}
        self.assertGreater(len(named), 35)
        self.assertEqual(named - known, set())

    def test_the_page_names_every_key_that_the_parser_knows(self):
        keys = re.findall(r'\{"([^"]+)", Scope::', (TOP / "broker/config/mosquitto_keys.cc").read_text())
        self.assertGreater(len(keys), 120)
        page = (TOP / "deploy/docs/mosquitto.md").read_text()
        self.assertEqual([key for key in keys if f"`{key}`" not in page], [])

    @unittest.skipIf(MOSQUITTO is None, "not installed: mosquitto")
    def test_every_key_of_mosquitto_exists(self):
        program = pathlib.Path(MOSQUITTO).read_bytes()
        named = {key for theirs, _ in rows() for key in re.findall(r"`([^`]+)`", theirs)}
        self.assertGreater(len(named), 60)
        self.assertEqual({key for key in named if key.encode() + b"\0" not in program}, set())


class Pages(unittest.TestCase):
    """`mqtt.max_inflight`, `mqtt.queue_full: drop_oldest` and `listeners[].tls` are keys; `tls.cert` is one of a listener."""

    def test_every_key_of_ours_exists(self):
        known = known_keys()
        sections = {key[:at.start()] for key in known for at in re.finditer(r"\.", key)}
        tops = {re.match(r"\w+", key).group() for key in known} | {"tls"}
        named = {}
        for page in PAGES:
            for key in re.findall(r"`([a-z]+(?:\[\])?\.[a-z_0-9.]+)(?:: [^`]*)?`", page.read_text()):
                if re.match(r"\w+", key).group() in tops and not re.search(r"\.(?:ya?ml|json|md|cc|h)$", key):
                    named.setdefault(key.replace("tls.", "listeners[].tls.", 1) if key.startswith("tls.") else key, page.name)
        self.assertGreater(len(named), 100)
        self.assertEqual({key: page for key, page in named.items() if key not in known | sections}, {})


if __name__ == "__main__":
    main()
