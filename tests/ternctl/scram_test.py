"""ternctl passwd --scram."""

import base64
import pathlib
import re
import runpy
import tempfile
import unittest

from ternctl_test import TERNCTL, TOP, main, run, ternctl

# An independent implementation, with whose entries tests/conformance logs in.
make_entry = runpy.run_path(f"{TOP}/tools/scram-user")["entry"]


class ScramUsers(unittest.TestCase):
    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "scram")
        self.assertEqual(self.passwd("--create", "alice", stdin="one\n"), (0, f"{self.file}: alice added\n", ""))

    def passwd(self, *arguments, stdin=""):
        return ternctl("passwd", "--scram", str(self.file), *arguments, stdin=stdin)

    def assert_entry(self, line, name, password, iterations=4096):
        salt = base64.b64decode(re.search(r":([^:$]+)\$[^$]+$", line).group(1))
        self.assertEqual(len(salt), 16)
        self.assertEqual(line, make_entry(name, password, salt, iterations))

    def test_users_are_added_changed_and_deleted(self):
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        self.assert_entry(self.file.read_text().strip(), "alice", "one")
        self.assertEqual(self.passwd("bob", "--iterations", "5000", stdin="two\n")[0], 0)
        # A combining accent and a Roman numeral, both of which NFKC changes.
        self.assertEqual(self.passwd("alice", stdin="e\u0301\u2168\n")[0], 0)
        alice, bob = self.file.read_text().splitlines()
        self.assert_entry(alice, "alice", "\u00e9IX")
        self.assert_entry(bob, "bob", "two", 5000)
        self.assertEqual(ternctl("config", "check", "--set", f"auth.scram_file={self.file}")[0], 0)
        self.assertEqual(self.passwd("--delete", "alice")[0], 0)
        self.assertEqual(self.file.read_text(), bob + "\n")

    def test_bad_input_changes_nothing(self):
        before = self.file.read_text()
        for arguments, stdin, reason in ((("bob", "--iterations", "4095"), "x\n", "at least 4096"), (("bob",), "\n", "is empty"),
                                         (("a:b",), "x\n", "not a valid user name"), (("bob", "--create"), "x\n", "exists")):
            code, _, error = self.passwd(*arguments, stdin=stdin)
            self.assertEqual(code, 1)
            self.assertIn(reason, error)
        run([TERNCTL, "passwd", "--scram", str(self.file), "bob"], stdin_bytes=b"\xff\n", expect=1)
        self.assertIn("the file was not changed", ternctl("passwd", str(self.file), "bob", stdin="x\n")[2])
        self.assertEqual(self.file.read_text(), before)

        self.file.unlink()
        ternctl("passwd", "--create", str(self.file), "alice", stdin="x\n")
        self.assertIn("the file was not changed", self.passwd("bob", stdin="x\n")[2])


if __name__ == "__main__":
    main()
