"""The HTTP target against a scripted service."""

import base64
import datetime
import json
import pathlib
import signal
import ssl
import urllib.parse

from target_case import HOSTILE, PROPERTIES, SECRET, TargetCase, main, numbers, wait_for
from support.certificates import Authority
from support.http_service import HttpService, accept


def parse(requests):
    return [json.loads(line) for request in requests for line in request.body.splitlines()]


class Http(TargetCase):
    def setUp(self):
        super().setUp()
        self.service = self.enterContext(HttpService())

    def assert_arrives(self, texts):
        wait_for(lambda: len(parse(self.service.accepted)) >= len(texts), "the records", 30)
        self.assertEqual([record["text"] for record in parse(self.service.accepted)], texts)

    def test_ndjson_keeps_any_text_and_ignores_proxy_variables(self):
        proxy = self.enterContext(HttpService())
        self.start(http={"url": self.service.url},
                   env={"http_proxy": proxy.url, "ALL_PROXY": proxy.url, "no_proxy": "", "NO_PROXY": ""})
        self.publish([(f"in/{HOSTILE}", f"{HOSTILE}\0")], client_id=HOSTILE, retain=True, props=PROPERTIES)
        large = "\1" * 200_000  # over 1 MiB as JSON, where libcurl would ask for "100 Continue"
        self.publish(["\udcff\0", "", large])
        self.wait_for_written(4)
        first, *others = parse(self.service.accepted)
        self.assertRegex(first.pop("id"), r"^[\w-]+:0:0$")
        self.assertEqual(datetime.datetime.fromisoformat(first.pop("time")).tzinfo, datetime.timezone.utc)
        properties = {"payload_format": 1, "content_type": HOSTILE, "response_topic": "re/ply", "correlation_data": "/wE=",
                      "user_properties": [{"name": name, "value": value} for name, value in PROPERTIES["user_property"]]}
        self.assertEqual(first, {"topic": f"in/{HOSTILE}", "client_id": HOSTILE, "qos": 1, "retain": True,
                                 "properties": properties, "text": f"{HOSTILE}\0"})
        self.assertEqual([(each.get("payload"), each.get("text")) for each in others],
                         [("/wA=", None), (None, ""), (None, large)])
        self.assertEqual({(each.headers["Content-Type"], each.headers["Expect"]) for each in self.service.requests},
                         {("application/x-ndjson", None)})
        self.assertEqual(proxy.requests, [])

    def test_raw_posts_each_payload_alone(self):
        self.start(http={"url": self.service.url, "format": "raw",
                         "headers_file": self.write("headers", "# ours\r\ncontent-type: a/b\r\n")})
        self.assertIn("MQTT-Topic: in/a%20b", self.try_message("in/a b", "unsent")["record"])
        self.publish([(f"in/{HOSTILE}", "\udcff\0"), ("in/" + " " * 1400, "long"), ""])
        self.wait_for_written(2)
        self.assertEqual([(urllib.parse.unquote(each.headers["MQTT-Topic"]), each.headers["Idempotency-Key"][-4:],
                           each.headers.get_all("Content-Type"), each.body) for each in self.service.requests],
                         [(f"in/{HOSTILE}", ":0:0", ["a/b"], b"\xff\0"), ("in/a", ":0:2", ["a/b"], b"")])
        self.assertEqual(self.read_dead_letters(1), [("long", "the header MQTT-Topic would exceed 4096 bytes")])

    def test_failures_cost_only_time_G12(self):
        elsewhere = self.enterContext(HttpService())
        self.service.stop()
        self.start(http={"url": self.service.url})
        self.publish(numbers(50))
        self.wait_for_error("connect to server")
        self.service.answer = lambda _: (307, {"Location": elsewhere.url}, b"")
        self.service.start()
        self.wait_for_error("HTTP 307: redirects are not followed")
        for status in (404, 503):
            self.service.answer = lambda _, status=status: (status, {"Retry-After": "9" * 18}, b"\xff")
            self.wait_for_error(f"HTTP {status}")
        self.service.answer = lambda _: (200, {"Content-Length": 1 << 40}, b"x" * 100_000)
        self.wait_for_written(50)
        self.assert_arrives(numbers(50))
        self.assertEqual(len({(record["id"], record["text"]) for record in parse(self.service.requests)}), 50)
        self.assertEqual(elsewhere.requests, [])

    def test_retry_after_is_heeded(self):
        self.service.answer = lambda request: accept(request) if self.service.requests else (429, {"Retry-After": 1}, b"")
        self.start(http={"url": self.service.url}, retry={"min": "1ms", "max": "10s"})
        self.publish(["a"])
        self.assert_arrives(["a"])
        first, second = self.service.requests
        self.assertGreater(second.time - first.time, 0.9)

    def test_only_rejected_records_become_dead_letters_G12(self):
        bad = ["400", "413", "422"]
        self.service.answer = lambda request: (
            next((int(each["text"]) for each in parse([request]) if each["text"] in bad), 200), {}, b"no\n")
        self.start(http={"url": self.service.url})
        self.publish(numbers(350, 450))
        self.assert_arrives([text for text in numbers(350, 450) if text not in bad])
        self.assertEqual(self.read_dead_letters(3), [(status, f"HTTP {status}: no") for status in bad])

    def test_echoed_secrets_are_hidden_and_a_new_one_is_read(self):
        def answer(request):
            echo = f"{request.path} {request.headers['X-Key']} {request.headers['Authorization']}."
            return 200 if request.headers["X-Key"] == "new" else 401, {}, echo.encode()

        self.service.answer = answer
        url = self.service.url.replace("//", f"//user:a{SECRET}@") + f"?key=b{SECRET}"
        self.start(http={"url": url, "headers_file": self.write("headers", f"X-Key: c{SECRET}")})
        self.publish(["a"])
        self.wait_for_error("HTTP 401: /ingest?key=*** *** *** ***=.")
        self.write("headers", "X-Key: new")
        self.assert_arrives(["a"])
        self.assertEqual(base64.b64decode(self.service.accepted[0].headers["Authorization"].split()[1]).decode(),
                         f"user:a{SECRET}")

    def test_tls_verifies_both_sides(self):
        ours, other = Authority(str(self.folder)), Authority(str(self.folder), "other")
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=ours.cert)
        context.verify_mode = ssl.CERT_REQUIRED
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(*ours.issue("service", "localhost"))
        self.service = self.enterContext(HttpService(context))
        cert, key = ours.issue("sink", "sink")
        trusted = self.write("trusted", pathlib.Path(other.cert).read_text())
        self.start(http={"url": self.service.url, "tls": {"ca": trusted, "cert": cert, "key": key}})
        self.publish(["a"])
        self.wait_for_error("peer certificate")
        self.assertEqual(self.service.requests, [])
        self.write("trusted", pathlib.Path(ours.cert).read_text())
        self.assert_arrives(["a"])

    def test_a_hanging_service_delays_no_stop_start_or_reload(self):
        self.service.answer = lambda _: None
        self.start(http={"url": self.service.url}, timeout="10m")
        self.publish(["a"])
        wait_for(lambda: self.service.requests, "a request")
        self.broker.stop()
        self.broker.start_again().await_ready()
        wait_for(lambda: len(self.service.requests) > 1, "the request again")
        self.publish(["b"])
        config = pathlib.Path(self.broker.config_path)
        config.write_text(config.read_text().replace('"10m"', '"300ms"'))
        self.broker.process.send_signal(signal.SIGHUP)
        self.wait_for_error("no response in time")
        self.service.answer = accept
        self.wait_for_written(2)
        self.assertEqual(parse(self.service.accepted)[0], parse(self.service.requests)[0])

    def test_bad_settings_are_refused(self):
        url = self.service.url
        for bad in (url.replace("http", "ftp"), url.replace("//", f"//user:{SECRET}/ @"), url + "/{topic}"):
            self.assert_refused("http.url", http={"url": bad})
        self.assert_refused("https://", http={"url": url, "tls": {"ca": self.write("ca", "")}})
        self.assert_refused("http.tls.ca", http={"url": url.replace("http", "https"), "tls": {"ca": self.write("ca", "none")}})
        self.assert_refused("http.headers_file", http={"url": url, "headers_file": "missing"})
        for text, words in ((f"A: b\nBearer {SECRET}", "line 2: expected"),
                            ("content-length: 0", "Content-Length cannot be set")):
            self.assert_refused(words, http={"url": url, "headers_file": self.write("headers", text)})


if __name__ == "__main__":
    main()
