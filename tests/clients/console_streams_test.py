"""Streams, work queues, sinks and the history of a topic in the console, in headless Chromium."""

import base64
import json
import pathlib
import re
import tempfile
import time

from browser_driver import Browser
from harness import main
from raw_client import PUBACK, RawClient
from streams_test import StreamsTest, numbers
from support.admin_port import part
from support.http_service import HttpService, accept

import console_test
from console_test import HOSTILE, HOSTILE_SHOWN, LONG, MARKUP, READER, WRITER

MESSAGES = "main > .card tbody"


class Streams(StreamsTest):
    token = WRITER
    go = console_test.Console.go
    confirm = console_test.Console.confirm
    check_page = console_test.Console.check_page
    enter_token = console_test.Console.enter_token
    screenshot = console_test.Console.screenshot

    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())
        tokens = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "tokens")
        tokens.write_text(f"{WRITER} write alice\n{READER} read bob\n")
        cls.service = cls.enterClassContext(HttpService())
        sink = {"name": "app", "filter": "app/#", "max_bytes": "4MiB", "retry": {"max": "100ms"},
                "http": {"url": cls.service.url}}
        cls.settings = {"admin.token_file": str(tokens), "sinks": [sink]}
        super().setUpClass()
        cls.browser.call("emulate", *console_test.DESKTOP)
        cls.browser.call("open", f"http://127.0.0.1:{cls.broker.admin_port}/")

    def tearDown(self):
        self.browser.evaluate("document.getElementById('toasts').replaceChildren()")  # They may cover a button.
        self.assertEqual(self.browser.call("takeProblems"), [])

    def log_in(self, token):
        self.enter_token(token)
        self.browser.wait_for_text("#served-by", "test-node")
        self.addCleanup(self.browser.click, "#logout")

    def test_a_sink_shows_errors_as_text_and_is_paused_and_retried(self):
        browser = self.browser
        self.log_in(WRITER)
        browser.click("header nav a", "Sinks")
        browser.wait_for_texts("tbody .badge", ["running"])
        self.service.answer = lambda request: (400 if b"invalid" in request.body else 503, {}, (MARKUP + LONG).encode())
        self.publish("app/a", ["invalid"])
        browser.wait_for_text("tbody", "running 0 – – 1 a message became a dead letter")
        self.publish("app/a", numbers(5))
        browser.wait_for_texts("tbody .badge", ["retrying"])
        browser.wait_for_text("[aria-label='Lag in messages'] .u-legend", "5")
        self.check_page("sinks")

        browser.click("tbody a", "app")
        browser.wait_for_text("main .notice", MARKUP)
        browser.wait_for_text(MESSAGES, MARKUP)
        browser.wait_until(".facts", lambda texts: re.search(r"Full in \d", " ".join(texts)), "has the time until it is full")
        browser.wait_for_text("[aria-label='Messages written'] .u-legend", "0/s")
        self.check_page("sink")
        self.service.answer = accept
        for label, action, text in (("Pause", "Pause", "paused"), ("Retry dead letters", "Retry", "Dead letters 0"),
                                    ("Resume", "Resume", "Written 6")):
            browser.click("main button", label)
            self.confirm(action)
            browser.wait_for_text(".facts", text)

    def test_a_queue_shows_members_and_dead_letters_and_is_retried_and_purged(self):
        browser = self.browser
        self.add_queue("jobs", ack_timeout="1h")
        self.publish(f"jobs/{HOSTILE}", [HOSTILE + LONG, *numbers(5)], client_id=HOSTILE)
        member = self.enterContext(RawClient(self.port, client_id=HOSTILE, keepalive=0, props={"receive_maximum": 2}))
        member.subscribe("$queue/jobs", qos=1)
        member.ack(PUBACK, member.expect_publish().packet_id, 0x99)
        self.wait_for_queue("jobs", dead_letters=1, in_flight=2)

        self.log_in(WRITER)
        browser.click("header nav a", "Streams")
        browser.wait_until("tbody tr", lambda rows: any(re.fullmatch("jobs jobs/# 5 .* 1 2 1", row) for row in rows),
                           "has the lag, members, messages in flight and dead letters")
        browser.click("tbody a", "jobs")
        browser.wait_for_texts("main > .panel tbody td", [HOSTILE_SHOWN, "2"])
        browser.wait_for_texts(f"{MESSAGES} :is(a, .badge)", [f"jobs/{HOSTILE_SHOWN}", "rejected", HOSTILE_SHOWN])
        browser.wait_for_text(f"{MESSAGES} .preview", HOSTILE_SHOWN)
        self.check_page("queue")

        browser.click("main button", "Retry dead letters")
        self.confirm("Retry")
        browser.wait_for_text(".facts", "Lag 6 messages")
        browser.wait_for_texts("main > .card .empty", ["No messages."])
        browser.click("main button", "Purge")
        self.confirm("Purge")
        self.wait_for_queue("jobs", lag_messages=0, dead_letters=0)
        self.call("DELETE", "/queues/jobs")
        browser.wait_for_texts(".empty", ["There is no work queue named jobs."])

    def test_a_queue_is_added_and_its_dead_letters_are_selected(self):
        browser = self.browser
        self.log_in(WRITER)
        self.go("streams")
        browser.click("main button", "Add queue")
        browser.fill("dialog", name="mail", filter="mail/#", max_bytes="much")
        browser.press("Enter")
        browser.wait_for_text("dialog .notice", "max_bytes")
        browser.fill("dialog", max_bytes="1MiB")
        self.confirm("Add queue")
        self.addCleanup(self.call, "DELETE", "/queues/mail")
        member = self.enterContext(RawClient(self.port, keepalive=0))
        member.subscribe("$queue/mail", qos=1)
        for topic in "abc":
            self.publish(f"mail/{topic}", [topic])
            member.ack(PUBACK, member.expect_publish().packet_id, 0x99)
        self.wait_for_queue("mail", dead_letters=3)
        browser.click("tbody a", "mail")
        browser.wait_until(f"{MESSAGES} tr", lambda rows: re.search(r"mail/b .* 0:1 2\S+ \S+ 1 rejected", " ".join(rows)),
                           "has the offset, the original time and the attempts")
        browser.click("main button", "Delete dead letters")
        browser.click("dialog button", "Delete")
        browser.wait_for_text("dialog .notice", "select dead letters by")
        browser.fill("dialog", offsets="0:1")
        self.check_page("delete-dead-letters")
        self.confirm("Delete")
        browser.wait_for_texts(f"{MESSAGES} .preview", ["a", "c"])
        browser.click("main button", "Retry dead letters")
        browser.fill("dialog", filter="+/c")
        self.confirm("Retry")
        browser.wait_for_texts(f"{MESSAGES} .preview", ["a"])
        member.expect_publish(b"c")

    def test_a_stream_is_added_and_shows_what_a_reader_lost(self):
        browser = self.browser
        self.log_in(WRITER)
        self.go("streams")
        browser.click("main button", "Add stream")
        browser.fill("dialog", name="audit-log", filters="log/a\nlog/b\n", partitions="1", max_bytes="1MiB")
        self.confirm("Add stream")
        self.addCleanup(self.call, "DELETE", "/streams/audit-log")
        with RawClient(self.port, client_id=HOSTILE, props={"session_expiry_interval": 600}) as reader:
            reader.subscribe("$stream/audit-log", qos=1)
            reader.disconnect()
        self.publish("log/a", numbers(2))
        self.call("POST", "/streams/audit-log/purge")
        self.publish("log/b", numbers(2, 5))
        browser.click("tbody a", "audit-log")
        browser.wait_for_text("tbody tr", f"{HOSTILE_SHOWN} losses $stream/audit-log offline 3 2")
        self.check_page("readers")
        browser.fill("main", **{"from": "0:3"})
        browser.wait_for_texts(f"{MESSAGES} .preview", ["3", "4"])

    def test_a_stream_shows_its_size_consumers_and_messages_and_is_purged(self):
        browser = self.browser
        self.add_stream("plant.v2", filters=["plant/#", HOSTILE], partitions=2)
        self.add_queue("billing", filter="plant/#", stream="plant.v2")
        self.publish("plant/a", numbers(24))
        self.publish(f"plant/{LONG}", ["last"])
        self.log_in(WRITER)
        self.go("streams")
        browser.wait_for_text("tbody tr", f"plant.v2 plant/# {HOSTILE_SHOWN}")
        browser.wait_for_text("tbody tr", "billing no members plant/# 25")
        self.check_page("streams")

        browser.click("tbody a", "plant.v2")
        browser.wait_for_text(".facts", "KiB of 4 MiB Oldest message 2")
        browser.wait_for_text("tbody tr", "billing 25")
        browser.wait_for_texts(f"{MESSAGES} .preview", numbers(20))
        browser.click(".pager button", "Next")
        browser.wait_for_texts(f"{MESSAGES} .preview", [*numbers(20, 24), "last"])
        self.check_page("stream")
        browser.fill("main", filter="plant/b")
        browser.wait_for_texts("main > .card .empty", ["No messages."])
        browser.fill("main", **{"from": "x"})
        browser.wait_for_text("main .notice", "RFC 3339")

        browser.click("main button", "Purge")
        self.confirm("Purge")
        browser.wait_for_text(".facts", "Messages 0 Size 0 B")

    def test_topics_plots_the_history_and_continues_with_live_messages(self):
        browser = self.browser
        self.add_stream("heat", filters=["heat/+"])
        topic = f"heat/{HOSTILE}"
        records = []
        for hours in range(100, 0, -1):
            payload = json.dumps({"celsius": 13 + abs(hours % 24 - 12), HOSTILE: hours}).encode()
            records.append({"time_us": int((time.time() - (hours - 0.5) * 3600) * 1e6),
                            "message": {"topic": topic, "payload": base64.b64encode(payload).decode()}})
        self.call("POST", "/import/records", {"stream": "heat", "records": records})
        self.publish("heat/plain", ["1.5", "no number", "2.5"])
        self.log_in(WRITER)
        self.go(f"topics?topic={part(topic)}")
        browser.wait_for_text(".history", "History in heat: 1 message")
        for period, count in (("24 h", 24), ("7 d", 100)):
            browser.click(".history button", period)
            browser.wait_for_text(".history", f": {count} messages")
        browser.wait_for_text(".details .u-legend", "celsius24")
        self.check_page("history")
        browser.click(".segmented button", "<img")
        browser.wait_for_text(".details .u-legend", "&b1")

        self.go("topics?topic=heat%2Fplain")
        browser.wait_for_text(".details .u-legend", "value2.5")
        browser.wait_for_text(".tree-summary", "live message")
        self.publish("heat/plain", ["7"])
        browser.wait_for_text(".details .u-legend", "value7")
        browser.click(".history button", "All")
        browser.wait_for_text(".history", "4 messages")
        browser.click(".history a")
        browser.wait_for_texts(f"{MESSAGES} .preview", ["1.5", "no number", "2.5", "7"])

    def test_explain_and_the_problem_list_name_a_full_queue(self):
        browser = self.browser
        self.add_queue("small", max_bytes="1KiB")
        self.log_in(WRITER)
        self.go("explain?topic=small%2Fa&to=nobody")
        browser.wait_for_text(".summary.bad", "nobody")
        self.go("explain?topic=small%2Fa")
        browser.wait_for_text("tbody tr", "small queue kept")
        self.assertEqual(len(browser.texts(".summary.good")), 1)
        self.publish("small/a", ["x" * 2000])
        self.wait_for_queue("small", full=True)
        browser.click("main button", "Explain")
        browser.wait_for_text("tbody .badge", "refused")
        browser.wait_for_text(".summary.bad", "full")
        self.check_page("explain-full")
        self.go("overview")
        browser.click("#problems [data-kind=stream_full] a")
        browser.wait_for_texts(".subject", ["small full"])

    def test_a_read_token_sees_figures_but_no_payloads_and_changes_nothing(self):
        self.add_stream("secret")
        self.add_queue("audit", filter="secret/#", stream="secret")
        self.publish("secret/a", ["4711"])
        self.log_in(READER)
        for route, figure, buttons in (("streams/secret", "Messages 1", ["Purge"]),
                                       ("queues/audit", "Lag 1 message", ["Retry dead letters", "Delete dead letters", "Purge"])):
            self.go(route)
            self.browser.wait_for_text(".facts", figure)
            self.assertEqual(self.browser.texts("main button:disabled"), buttons)
            self.browser.wait_for_text(".empty", "requires a token with the write role")
        self.go("topics?topic=secret%2Fa")
        self.browser.wait_for_texts(".history", ["History in secret: requires a token with the write role"])


if __name__ == "__main__":
    main()
