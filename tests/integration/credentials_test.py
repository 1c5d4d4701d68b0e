"""Tokens and an HTTP service as what clients are known by, with clients that others wrote."""

import base64
import hmac
import http.server
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from harness import OwnBrokerTest, main, mosquitto_sub, needs, ternmq_only, wait_for  # noqa: E402

try:
    import paho.mqtt.client as paho
except ImportError:
    paho = None

SECRET = b"0123456789abcdef0123456789abcdef"


def url64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def token(claims, sign, alg, **header):
    text = url64(json.dumps({"alg": alg, **header}).encode()) + "." + url64(json.dumps(claims).encode())
    return text + "." + url64(sign(text.encode()))


def hs256(secret):
    return lambda text: hmac.digest(secret, text, "sha256")


def rs256(key):
    return lambda text: subprocess.run(["openssl", "dgst", "-sha256", "-sign", key], input=text, capture_output=True,
                                       check=True).stdout


def claims(name="alice", seconds=600, **more):
    return {"sub": name, "exp": int(time.time()) + seconds, **more}


def pub(broker, *arguments, topic="x"):
    done = subprocess.run(["mosquitto_pub", "-h", broker.host, "-p", str(broker.port), "-V", "mqttv5", "-t", topic, "-m", "m",
                           *arguments], capture_output=True, text=True, timeout=60)
    return done.returncode, done.stderr + done.stdout


class Folder(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory(prefix="ternmq-credentials-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def path(self, name, content=None):
        path = os.path.join(self.folder, name)
        if content is not None:
            with open(path, "wb") as file:
                file.write(content)
        return path

    def reload(self, broker):
        before = broker.metric("ternmq_auth_reloads_total", result="done")
        broker.process.send_signal(signal.SIGHUP)
        wait_for(lambda: broker.metric("ternmq_auth_reloads_total", result="done") > before, "a reload")


@ternmq_only
@needs("mosquitto_pub", "mosquitto_sub", "openssl")
class Tokens(Folder):
    def test_a_token_is_the_password(self):
        broker = self.start({"auth.allow_anonymous": False, "auth.jwt.key_file": self.path("secret", SECRET)})
        good = token(claims(acl=["write a/#", "read a/+", "deny a/secret"]), hs256(SECRET), "HS256")
        self.assertEqual(pub(broker, "-u", "anything", "-P", good, topic="a/b")[0], 0)
        self.assertIn("RC:135", pub(broker, "-u", "x", "-P", good, "-q", "1", "-d", topic="b")[1])
        for bad in (token(claims(seconds=-600), hs256(SECRET), "HS256"), token(claims(), hs256(b"x" * 32), "HS256"),
                    token(claims(), lambda text: b"", "none"), good[:-4], "password"):
            code, said = pub(broker, "-u", "alice", "-P", bad)
            self.assertNotEqual(code, 0)
            self.assertNotIn("Server unavailable", said)
        broker.await_lines("the token has expired")
        self.assertIn("user=x", broker.log().replace("user=alice", "user=x"))
        self.assertNotIn(good, broker.log())

    def test_an_unchecked_audience_is_accepted_with_one_warning(self):
        broker = self.start({"auth.allow_anonymous": False, "auth.jwt.key_file": self.path("secret", SECRET)})
        for extra in ({}, {"aud": "web", "sub": "first"}, {"aud": "web", "sub": "second"}):
            self.assertEqual(pub(broker, "-u", "u", "-P", token({**claims(), **extra}, hs256(SECRET), "HS256"))[0], 0)
        warnings = broker.await_lines("set auth.jwt.audience")
        self.assertEqual(["user=first" in line for line in warnings], [True])

    @needs("mosquitto_sub")
    def test_paho_with_a_token_and_its_end(self):
        if paho is None:
            self.skipTest("python3-paho-mqtt is not installed")
        broker = self.start({"auth.allow_anonymous": False, "auth.jwt.key_file": self.path("secret", SECRET),
                             "auth.jwt.skew": "0"})
        client = paho.Client(client_id="paho", protocol=paho.MQTTv5)
        client.username_pw_set("paho", token(claims(seconds=4), hs256(SECRET), "HS256"))
        seen = {}
        client.on_connect = lambda c, u, f, reason, p: seen.setdefault("connected", reason.value)
        client.on_disconnect = lambda c, u, reason, p=None: seen.setdefault("ended", getattr(reason, "value", reason))
        client.connect(broker.host, broker.port)
        client.loop_start()
        self.addCleanup(client.loop_stop)
        wait_for(lambda: seen.get("connected") == 0, "paho to connect")
        wait_for(lambda: seen.get("ended") == 0x87, "the token to end the connection", deadline_s=30)
        broker.await_lines("the credentials have expired")

    def test_keys_change_in_turn(self):
        keys = {}
        for name in ("one", "two"):
            keys[name] = self.path(name)
            subprocess.run(["openssl", "genrsa", "-out", keys[name], "2048"], check=True, capture_output=True)

        def jwks(*names):
            entries = []
            for name in names:
                modulus = subprocess.run(["openssl", "rsa", "-in", keys[name], "-noout", "-modulus"], check=True,
                                         capture_output=True, text=True).stdout.strip().partition("=")[2]
                entries.append({"kty": "RSA", "kid": name, "use": "sig", "alg": "RS256", "e": "AQAB",
                                "n": url64(bytes.fromhex(modulus))})
            return self.path("jwks.json", json.dumps({"keys": entries}).encode())

        broker = self.start({"auth.allow_anonymous": False, "auth.jwt.jwks_file": jwks("one")})
        one = token(claims(), rs256(keys["one"]), "RS256", kid="one")
        two = token(claims(), rs256(keys["two"]), "RS256", kid="two")
        self.assertEqual(pub(broker, "-u", "u", "-P", one)[0], 0)
        self.assertNotEqual(pub(broker, "-u", "u", "-P", two)[0], 0)
        jwks("one", "two")
        self.reload(broker)
        self.assertEqual(pub(broker, "-u", "u", "-P", one)[0], 0)
        self.assertEqual(pub(broker, "-u", "u", "-P", two)[0], 0)
        jwks("two")
        self.reload(broker)
        self.assertNotEqual(pub(broker, "-u", "u", "-P", one)[0], 0)
        self.assertEqual(pub(broker, "-u", "u", "-P", two)[0], 0)


class Service:
    """An HTTP service whose answer a test sets; it remembers the questions."""

    def __init__(self):
        service = self
        self.status, self.answer, self.delay, self.questions = 200, {"result": "allow"}, 0, []
        self.stop_waiting = threading.Event()

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                service.questions.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                if service.delay:
                    service.stop_waiting.wait(service.delay)
                body = json.dumps(service.answer).encode()
                self.send_response(service.status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                try:
                    self.wfile.write(body)
                except BrokenPipeError:
                    pass  # the broker did not wait for it

            def log_message(self, *arguments):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}/auth"
        self.thread = threading.Thread(target=self.server.serve_forever, daemon=True)
        self.thread.start()

    def close(self):
        self.stop_waiting.set()
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()


@ternmq_only
@needs("mosquitto_pub", "mosquitto_sub")
class HttpService(Folder):
    def setUp(self):
        super().setUp()
        self.service = Service()
        self.addCleanup(self.service.close)

    def start_with(self, **settings):
        return self.start({"auth.allow_anonymous": False, "auth.http.url": self.service.url, "auth.http.cache_ttl": "0",
                           **{key.replace("__", "."): value for key, value in settings.items()}})

    def test_the_service_decides_and_gives_rules(self):
        broker = self.start_with()
        self.service.answer = {"result": "allow", "user_name": "real", "acl": ["read a/%u/#", "write #"]}
        with mosquitto_sub(broker, "-u", "u", "-P", "p", "-i", "sub", "-t", "a/#", "-F", "%t") as subscriber:
            self.assertEqual(pub(broker, "-u", "u", "-P", "p", topic="a/other/x")[0], 0)
            self.assertEqual(pub(broker, "-u", "u", "-P", "p", topic="a/real/x")[0], 0)
            subscriber.wait_line("a/real/x")
            self.assertNotIn("a/other/x", subscriber.lines())
        question = self.service.questions[0]
        self.assertEqual((question["client_id"], question["user_name"], question["password"]), ("sub", "u", "p"))
        self.assertTrue(question["peer"].startswith("127.0.0.1:"))
        self.service.answer = {"result": "deny"}
        self.assertIn("bad user name", pub(broker, "-u", "u", "-P", "p")[1].lower())
        self.assertNotEqual(pub(broker)[0], 0, "nobody asks the service about clients without credentials")

    def test_a_service_that_fails_is_unavailable_and_never_yes_or_no(self):
        broker = self.start_with(auth__http__timeout="500ms", auth__http__breaker_failures=3,
                                 auth__http__breaker_pause="1s")
        for status in (500, 404):
            self.service.status = status
            self.assertIn("unavailable", pub(broker, "-u", "u", "-P", "p")[1].lower())
        self.service.status = 200
        self.service.delay = 20
        before = time.monotonic()
        with_password = pub(broker, "-u", "u", "-P", "p")[1]
        self.assertIn("unavailable", with_password.lower())
        self.assertEqual([broker.metric(f"ternmq_auth_http_{name}") for name in ("breaker_open", "broken")], [1, 1])
        self.assertLess(time.monotonic() - before, 15, "the broker waited for the service's own time")
        asked = len(self.service.questions)
        self.assertIn("unavailable", pub(broker, "-u", "u", "-P", "p")[1].lower())
        self.assertLessEqual(len(self.service.questions), asked + 1)
        self.service.delay = 0
        self.service.stop_waiting.set()
        wait_for(lambda: pub(broker, "-u", "u", "-P", "p")[0] == 0, "the broker to find the service back", deadline_s=30)
        self.assertGreaterEqual(broker.metric("ternmq_auth_total", provider="http", result="unavailable"), 4)

    def test_old_clients_hear_server_unavailable(self):
        broker = self.start_with()
        self.service.status = 503
        done = subprocess.run(["mosquitto_pub", "-h", broker.host, "-p", str(broker.port), "-V", "mqttv311", "-u", "u", "-P",
                               "p", "-t", "x", "-m", "m"], capture_output=True, text=True, timeout=60)
        self.assertIn("unavailable", (done.stdout + done.stderr).lower())


if __name__ == "__main__":
    main()
