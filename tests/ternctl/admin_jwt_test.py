"""JWTs as credentials of the admin port: for the API, for ternctl, and from a login proxy."""

import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import types
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, "..", "integration"))

from credentials_test import SECRET, claims, hs256, rs256, token, url64  # noqa: E402
from harness import SLOWNESS, OwnBrokerTest, broker_program, main, needs, wait_for  # noqa: E402
from support import nginx  # noqa: E402
from support.admin_port import ask  # noqa: E402
from ternctl_test import ternctl  # noqa: E402

FILE_TOKEN = "writer-writer-writer"
MESSAGE = {"topic": "t", "text": "x"}


def make_jwt(role="write", secret=SECRET, **more):
    """A claim that is None is left out."""
    wanted = {**claims(), "aud": "console", "role": role, **more}
    return token({name: value for name, value in wanted.items() if value is not None}, hs256(secret), "HS256")


class AdminJwt(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.settings = {"admin.jwt.key_file": self.write("key", SECRET), "admin.jwt.audience": "console"}

    def write(self, name, content):
        (self.folder / name).write_bytes(content)
        return str(self.folder / name)

    def assert_refused(self, answer, status, words):
        self.assertEqual(answer[0], status, answer)
        self.assertIn(words, answer[1]["message"])

    def test_roles_apply_and_the_log_names_the_user_and_no_token(self):
        broker = self.start(self.settings)
        reader, writer, nobody = make_jwt("read", sub="zoë %\r\nX: y"), make_jwt(["staff", "write"]), make_jwt("staff")
        status, _, headers = ask(broker, "GET", "/clients", token=reader)
        self.assertEqual((status, headers["TernMQ-Role"], headers["TernMQ-User"]), (200, "read", "zo%C3%AB%20%25%0D%0AX:%20y"))
        self.assert_refused(ask(broker, "POST", "/publish", MESSAGE, token=reader), 403, "requires the write role")
        self.assert_refused(ask(broker, "GET", "/export/retained", token=reader), 403, "requires the write role")
        self.assert_refused(ask(broker, "GET", "/clients", token=nobody), 403, "no admin role: the claim role of user alice")
        code, _, err = ternctl("--endpoint", f"127.0.0.1:{broker.admin_port}", "--token-file", self.write("jwt", writer.encode()),
                               "role", "add", "visitors")
        self.assertEqual((code, err), (0, ""))
        broker.stop()
        self.assertRegex(broker.log(), r"who=jwt:alice .*call=CreateRole .*outcome=done")
        self.assertNotIn("\nX: y", broker.log())
        for jwt in (reader, writer, nobody):
            for part in jwt.split(".")[1:]:
                self.assertNotIn(part, broker.log())

    def test_only_a_current_token_for_this_audience_is_accepted(self):
        broker = self.start({**self.settings, "admin.jwt.issuer": "login", "auth.jwt.audience": "devices",
                             "auth.jwt.key_file": self.settings["admin.jwt.key_file"]})
        self.assert_refused(ask(broker, "GET", "/clients"), 401, "missing bearer token; send a JWT")
        self.assert_refused(ask(broker, "GET", "/clients", token=FILE_TOKEN), 401, "invalid token; send a JWT")
        self.assertEqual(ask(broker, "GET", "/clients", token=make_jwt(iss="login", aud=["web", "console"]))[0], 200)
        for changes, words in (({"aud": "devices"}, "audience"), ({"aud": None}, "audience"), ({"iss": "other"}, "issuer"),
                               ({"exp": None}, "no valid exp"), ({"exp": 1}, "expired"), ({"sub": None}, "user name"),
                               ({"secret": b"x" * 32}, "signature")):
            self.assert_refused(ask(broker, "GET", "/clients", token=make_jwt(**{"iss": "login", **changes})), 401, words)
        unsigned = token(claims(aud="console", iss="login", role="write"), lambda _: b"", "none")
        self.assert_refused(ask(broker, "GET", "/clients", token=unsigned), 401, "algorithm")

    def test_a_reload_rotates_keys_and_changes_roles_and_a_bad_file_keeps_the_keys(self):
        def write_keys(secret):
            return self.write("jwks", json.dumps({"keys": [{"kty": "oct", "k": url64(secret)}]}).encode())

        broker = self.start({"admin.jwt.jwks_file": write_keys(SECRET), "admin.jwt.audience": "console"})
        write_keys(b"n" * 32)
        broker.process.send_signal(signal.SIGHUP)
        wait_for(lambda: ask(broker, "GET", "/clients", token=make_jwt())[0] == 401, "the old key to be void")
        self.write("jwks", b"{")
        path = pathlib.Path(broker.config_path)
        configuration = json.loads(path.read_text())
        configuration["admin"]["jwt"]["write_roles"] = ["operators"]
        path.write_text(json.dumps(configuration))
        problem, = ask(broker, "POST", "/config/reload", token=make_jwt(secret=b"n" * 32))[1]["problems"]
        self.assertIn("admin.jwt.jwks_file", problem)
        self.assertEqual([ask(broker, "GET", "/clients", token=make_jwt(role, b"n" * 32))[0] for role in ("write", "operators")],
                         [403, 200])

    def test_check_names_the_wrong_key(self):
        def check(settings):
            options = [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
            return ternctl("config", "check", *options)

        self.assertEqual(check({**self.settings, "admin.http": "0.0.0.0:8080"})[0], 0)
        for changes, words in (({"admin.jwt.audience": ""}, "admin.jwt.audience: is required"),
                               ({"auth.jwt.audience": "console"}, "admin.jwt.audience: must differ"),
                               ({"admin.jwt.key_file": ""}, "admin.jwt.jwks_file is required"),
                               ({"admin.jwt.role_claim": ""}, "admin.jwt.role_claim: expected"),
                               ({"admin.jwt.header": "X-Jwt:"}, "admin.jwt.header: "),
                               ({"admin.jwt.jwks_file": self.folder / "absent"}, "admin.jwt.jwks_file: cannot be read")):
            code, _, err = check({**self.settings, **changes})
            self.assertEqual((code, words in err), (1, True), err)
        done = subprocess.run([broker_program(), "--check", "--set", f"admin.jwt.key_file={self.write('short', b'short')}",
                               "--set", "admin.jwt.audience=console"], capture_output=True, text=True, timeout=60 * SLOWNESS)
        self.assertEqual((done.returncode, "admin.jwt.key_file" in done.stderr), (2, True), done.stderr)

    @needs("openssl")
    @unittest.skipUnless(nginx.PROGRAM, "not installed: nginx")
    def test_behind_a_proxy_that_turns_a_cookie_into_the_header(self):
        private, public = str(self.folder / "private"), str(self.folder / "public")
        subprocess.run(["openssl", "genpkey", "-algorithm", "RSA", "-out", private], check=True, capture_output=True)
        subprocess.run(["openssl", "pkey", "-in", private, "-pubout", "-out", public], check=True)
        broker = self.start({**self.settings, "admin.jwt.key_file": public, "admin.jwt.header": "X-Login-Jwt",
                             "admin.jwt.user_claim": "email", "admin.jwt.role_claim": "realm_access.roles",
                             "admin.token_file": self.write("tokens", FILE_TOKEN.encode())})
        directives = "proxy_set_header X-Login-Jwt $cookie_session; proxy_set_header Origin '';"
        proxy = self.enterContext(nginx.Nginx(broker, directives))
        port = types.SimpleNamespace(admin_port=proxy.port, path_prefix="/mqtt")
        jwt = token(claims(aud="console", email="ann@example.org", realm_access={"roles": ["write"]}), rs256(private), "RS256")

        def publish(**headers):
            return ask(port, "POST", "/publish", MESSAGE, {"Cookie": f"session={jwt}", **headers})

        self.assert_refused(ask(port, "GET", "/clients"), 401, "send a JWT or one from admin.token_file")
        self.assertEqual(ask(port, "GET", "/clients", token=FILE_TOKEN)[0], 200)
        self.assertEqual(ask(port, "GET", "/clients", token=jwt)[0], 200)
        for headers in ({}, {"Authorization": "Basic YTpi"}, {"Sec-Fetch-Site": "same-origin"}):
            status, _, answered = publish(**headers)
            self.assertEqual((status, answered.get("TernMQ-User")), (200, "ann@example.org"))
        for site in ("cross-site", "same-site"):
            self.assert_refused(publish(**{"Sec-Fetch-Site": site}), 403, "another site")
        # What a page can send without a preflight, where the browser does not name its site.
        for content_type in ("text/plain", ""):
            headers = {"Cookie": f"session={jwt}", "Content-Type": content_type}
            self.assert_refused(ask(port, "POST", "/config/reload", None, headers), 400, "Content-Type")
        status, _, headers = ask(port, "OPTIONS", "/publish", None, {"Cookie": f"session={jwt}"})
        self.assertEqual((status, [name for name in headers if name.startswith("Access-Control")]), (405, []))


if __name__ == "__main__":
    main()
