"""The InfluxDB target against influxd."""

import itertools
import json
import re

from target_case import HOSTILE, SECRET, TargetCase, main, numbers
from support.http_service import HttpService, accept
from support.influxdb import Influxdb

MAPPING = {"measurement": "climate", "fields": {"value": "{payload}"}}


class Influx(TargetCase):
    def test_values_keep_their_types_and_bad_records_become_dead_letters(self):
        database = self.enterContext(Influxdb())
        self.start(influxdb={"url": database.url, "measurement": "climate", "tags": {"the room": "{2}"},
                             "fields": {"t, in=C": "{payload/t?}", "on": "{payload/on?}", "more": "{payload/more?}"}})
        self.publish([("in/hall", '{"t": 21.5, "on": true, "more": {"a": [1]}}')])
        self.wait_for_written(1)
        bad = {'{"t": "warm"}': "field type conflict", '{"t": null}': "no field has a value", "{": "JSON"}
        self.publish([("in/", '{"t": 21}'), *bad, '{"t": -1E+30, "more": "7"}'])
        self.wait_for_written(3)
        rows = database.select("SELECT * FROM climate")
        self.assertEqual([{key: row[key] for key in row.keys() - {"time", "_name"}} for row in rows], [
            {"topic": "in/hall", "the room": "hall", "t, in=C": 21.5, "on": True, "more": '{"a":[1]}'},
            {"topic": "in/", "t, in=C": 21}, {"topic": "in/a", "the room": "a", "t, in=C": -1e30, "more": "7"}])
        for payload, reason in self.read_dead_letters(3):
            self.assertIn(bad.pop(payload), reason)

    def test_a_key_that_changes_its_type_gets_another_field(self):
        database = self.enterContext(Influxdb())
        self.start(influxdb={"url": database.url, "measurement": "lamp", "fields": {"*": "{payload}"}})
        self.publish(['{"a b": "previous", "n": 1, "t": "nan"}', '{"a b": 100, "n": true, "t": 20}', '{"a b": 7, "n": "x"}'])
        self.wait_for_written(3)
        rows = database.select("SELECT * FROM lamp")
        self.assertEqual([{key: row[key] for key in row.keys() - {"time", "_name", "topic"}} for row in rows], [
            {"a b": "previous", "n": 1}, {"a b_float": 100, "n_boolean": True, "t": 20}, {"a b_float": 7, "n_text": "x"}])

    def test_any_text_is_stored_unchanged_or_becomes_a_dead_letter(self):
        database = self.enterContext(Influxdb())
        self.start(influxdb={"url": database.url, "measurement": "{payload/_name}", "tags": {"tag": "{payload/tag}"},
                             "fields": {"first": "{payload/first}", "last": "{payload/last}"}})
        texts = ["".join(each) for size in (1, 2, 3) for each in itertools.product('n\\", =\n', repeat=size)]
        texts += [HOSTILE, "#a", "a#", "\ta", "a\0", "a#!~#b", "é😀", '"\nforged first="1" 1\n']
        plain = {"_name": "m", "tag": "t", "first": "f", "last": "l"}
        good, bad = [{**plain, "first": text, "last": text} for text in texts], []
        for key, pattern in (("tag", r"\\([, =]|$)"), ("_name", r"\\|^[#\t]")):
            for text in texts:
                (bad if re.search(rf"\n|#!~#|{pattern}", text) else good).append({**plain, key: text})
        self.publish([json.dumps(each) for each in bad + good])
        self.assertEqual([json.loads(payload) for payload, _ in self.read_dead_letters(len(bad))], bad)
        self.wait_for_written(len(good))
        rows = sorted(database.select("SELECT * FROM /.*/"), key=lambda row: row["time"])
        for each in good:
            each.update({key: each[key].replace("\0", "\ufffd") for key in ("tag", "_name")})
        self.assertEqual([{key: row.get(key) for key in plain} for row in rows], good)

    def test_failures_cost_only_time_and_repeats_are_invisible_G12(self):
        database = self.enterContext(Influxdb(SECRET))
        database.select("DROP DATABASE plant")
        self.start(influxdb={"url": database.url, "token_file": self.write("token", f"ternmq:not{SECRET}\n"), **MAPPING})
        self.publish(numbers(20))
        self.wait_for_error("HTTP 401")
        self.write("token", f"ternmq:{SECRET}\n")
        self.wait_for_error("database not found")
        self.assertIn("database not found", self.try_message("in/a", "7")["target_error"])
        database.select("CREATE DATABASE plant")
        tried = self.try_message("in/a", "7")
        self.assertEqual((tried["target_error"], tried["record"].split()[:2]), ("", ["climate,topic=in/a", "value=7"]))
        self.wait_for_written(20)
        database.kill()
        self.publish(numbers(20, 40))
        self.wait_for_error("connect to server")
        database.start()
        self.wait_for_written(40)
        self.call("POST", "/pause", {})
        self.call("POST", "/seek", {"start": "earliest"})
        self.call("POST", "/resume", {})
        self.wait_for_written(80)
        rows = database.select("SELECT value FROM climate WHERE time > now() - 1h AND time < now() + 1h")
        self.assertEqual([row["value"] for row in rows], list(range(40)))

    def test_a_token_is_sent_and_a_rejected_url_makes_no_dead_letters(self):
        service = self.enterContext(HttpService())
        service.answer = lambda _: (400, {}, b"no organization")
        self.start(influxdb={"url": f"{service.url}?bucket=b", "token_file": self.write("token", SECRET), **MAPPING})
        self.publish(numbers(4))
        self.wait_for_error("no organization")
        service.answer = lambda request: accept(request) if request.body else (400, {}, b"no organization")
        self.wait_for_written(4)
        self.assertEqual(service.accepted[0].headers["Authorization"], f"Token {SECRET}")

    def test_a_web_page_is_no_acknowledgement(self):
        service = self.enterContext(HttpService())
        service.answer = lambda _: (200, {}, b"<title>Log in</title>")
        self.start(influxdb={"url": f"{service.url}?bucket=b", **MAPPING})
        self.publish(numbers(4))
        self.wait_for_error("HTTP 200 instead of 204")
        self.assertIn("HTTP 200", self.try_message("in/a", "1")["target_error"])
        service.answer = accept
        self.wait_for_written(4)

    def test_bad_settings_are_refused(self):
        url = self.enterContext(HttpService()).url
        for words, keys in (("/write?db=", {"url": f"{url}?p={SECRET}"}), ("precision", {"url": f"{url}?db=a&precision=s"}),
                            ("influxdb.measurement", {"measurement": "#a"}), ("influxdb.tags.topic", {"tags": {"topic": "{1}"}}),
                            ("influxdb.fields.time", {"fields": {"time": "{time}"}}), ("influxdb.fields", {"fields": {}}),
                            ("influxdb.fields.a", {"fields": {"a": "{nothing}"}}),
                            ("influxdb.types.value", {"types": {"value": "number"}}), ("influxdb.time", {"time": "{clock}"}),
                            ("influxdb.token_file", {"token_file": "missing"})):
            self.assert_refused(words, influxdb={"url": f"{url}?db=a", **MAPPING, **keys})


if __name__ == "__main__":
    main()
