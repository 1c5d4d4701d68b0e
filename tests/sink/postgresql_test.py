"""Sinks into a real PostgreSQL server."""

import hashlib
import json
import random
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

from target_case import SECRET, TargetCase, main, numbers, wait_for
from support.admin_port import ask
from support.certificates import Authority
from support.postgresql import Postgresql
from support.programs import Program

NUMBERS = "CREATE TABLE readings (n int, place serial);"
DEADLINE_S = 30


def make_trigger(body):
    """It runs during the commit."""
    return f"""CREATE FUNCTION react() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN {body}; RETURN NULL; END$$;
               CREATE CONSTRAINT TRIGGER react AFTER INSERT ON readings INITIALLY DEFERRED
               FOR EACH ROW EXECUTE FUNCTION react();"""


class PostgresqlSink(TargetCase):
    @classmethod
    def setUpClass(cls):
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="ternmq-sink-")))
        cls.database = cls.enterClassContext(Postgresql(cls.authority.issue("server", "localhost"), synchronous_commit="off"))

    def prepare(self, schema, columns=(("n", "{payload}"),), timeout="60s", **target):
        self.database.query(f"DROP SCHEMA public CASCADE; CREATE SCHEMA public; {schema}")
        target = {"url": self.database.url, "table": "readings", **({"columns": dict(columns)} if columns else {}), **target}
        self.start(timeout=timeout, postgresql=target)

    def count(self, figure):
        return int(self.call("GET", "")[figure])

    def await_session(self, condition):
        wait_for(lambda: self.database.query(f"SELECT 1 FROM pg_stat_activity WHERE {condition}"), condition, DEADLINE_S)

    def assert_rows(self, sql, expected):
        wait_for(lambda: not self.count("lag_messages") and len(self.database.select(sql)) >= len(expected), sql, DEADLINE_S)
        self.assertEqual(self.database.select(sql), expected)

    def assert_numbers(self, numbers):
        self.assert_rows("SELECT n FROM readings ORDER BY place", [(number,) for number in numbers])

    def assert_dead_letters(self, *expected):
        """Each is a payload and a part of its reason."""
        for (payload, words), letter in zip(expected, self.read_dead_letters(len(expected))):
            self.assertEqual(letter[0], payload)
            self.assertIn(words, letter[1])
        self.assertEqual(self.count("dead_letters"), len(expected))

    def test_a_read_only_host_is_passed_over(self):
        standby = self.enterContext(Postgresql(default_transaction_read_only="on"))
        self.prepare(NUMBERS, url=self.database.url.replace("@", f"@127.0.0.1:{standby.port},"))
        self.publish(numbers(3))
        self.assert_numbers(range(3))

    def test_default_columns_take_any_bytes(self):
        self.prepare("CREATE DOMAIN blob AS bytea;"
                     "CREATE TABLE readings (time timestamptz, topic text, client_id text, payload blob)", columns=None)
        payloads = [b"", bytes(range(256)) * 3000]
        self.publish([each.decode(errors="surrogateescape") for each in payloads])
        self.assert_rows("SELECT time BETWEEN now() - interval '1h' AND now(), topic, client_id, md5(payload) FROM readings"
                         " ORDER BY time", [(True, "in/a", "publisher", hashlib.md5(each).hexdigest()) for each in payloads])

    def test_values_suit_the_column_types(self):
        self.prepare("CREATE TABLE readings (at timestamptz, us bigint, n numeric, ok bool, gone int,"
                     " name jsonb, list json, raw jsonb)",
                     {"at": "{time}", "us": "{time}", "n": "{payload/n}", "ok": "{retain}", "gone": "{payload/x?}",
                      "name": "{payload/a/0}", "list": "{payload/a}", "raw": "{payload}"})
        payload = '{"n": 0.10000000000000000001,\n"a": ["\\"x", 2]}'
        self.publish([payload])
        self.assert_rows("SELECT extract(epoch FROM at) * 1000000 = us, n::text, ok, gone, name, list, raw FROM readings",
                         [(True, "0.10000000000000000001", False, None, '"x', ['"x', 2], json.loads(payload))])

    def test_an_escaped_nul_is_replaced_where_it_cannot_be_stored(self):
        self.prepare("CREATE TABLE readings (t text, b bytea, part jsonb, whole jsonb, raw json)",
                     {"t": "{payload/s}", "b": "{payload/s}", "part": "{payload/s}", "whole": "{payload}", "raw": "{payload}"})
        payload = json.dumps({"s": "a\0\0", "\0": "\\u0000\\\0"})
        self.publish([payload])
        text = "a\ufffd\ufffd"
        self.assert_rows("SELECT t, b, part, whole, raw::text FROM readings",
                         [(text, "\\x610000", text, {"s": text, "\ufffd": "\\u0000\\\ufffd"}, payload)])

    def test_text_stays_data(self):
        table, topic = '"My Plant"."it\'s ""a\\ table"', "in/'); DROP TABLE x; --\\"
        self.prepare(f'CREATE SCHEMA "My Plant"; CREATE TABLE {table} ("Se""lect" text, "from" text, place serial)',
                     {'Se"lect': "{payload}", "from": "{topic}"}, table='My Plant.it\'s "a\\ table',
                     offsets_table="My Plant.Order")
        texts = ["\\N", "\\.", "a\tb\r\n\\.\nc", "", "\\", "{topic} %s $1 \x1b é 🐦"]
        self.publish([(topic, text) for text in ("a\0b", *texts, "\udcc3")])
        self.assert_rows(f'SELECT "Se""lect", "from" FROM {table} ORDER BY place', [(text, topic) for text in texts])
        self.assert_dead_letters(("a\0b", "NUL"), ("\udcc3", "UTF-8"))

    def test_one_bad_record_in_a_thousand(self):
        self.prepare("CREATE TABLE readings (n int CHECK (n % 1000 <> 617), place serial)")
        self.call("POST", "/pause", {})
        payloads = [f"{number:200}" for number in range(2000)]
        self.publish([*payloads, "warm"])
        self.call("POST", "/resume", {})
        self.assert_numbers(number for number in range(2000) if number % 1000 != 617)
        self.assert_dead_letters((payloads[617], "23514"), (payloads[1617], "23514"), ("warm", "column n"))

    def test_other_errors_that_a_row_causes(self):
        self.prepare("CREATE TABLE readings (n text UNIQUE, words tsvector, place serial); CREATE SEQUENCE tries;"
                     + make_trigger("""RAISE WARNING 'chatter'; IF NEW.n = 'veto' THEN RAISE 'not this one'; END IF;
                                       ASSERT NEW.n <> 'assert'; IF NEW.n = 'own' THEN RAISE SQLSTATE 'TM001'; END IF;
                                       IF NEW.n = 'b' AND nextval('tries') < 5 THEN RAISE serialization_failure; END IF"""),
                     {"n": "{payload}", "words": "{payload}"})
        too_long_for_index = random.Random(1).randbytes(8000).hex(" ", 20)
        self.publish(["a", too_long_for_index, "'open", "veto", "assert", "own", "b"])
        self.assert_numbers("ab")
        self.assert_dead_letters((too_long_for_index, "54000"), ("'open", "42601"), ("veto", "not this one"),
                                 ("assert", "P0004"), ("own", "TM001"))
        self.assertNotIn("chatter", self.broker.log())

    def test_faults_of_the_table_cost_only_time(self):
        self.prepare("")
        self.publish(["1", "2"])
        self.wait_for_error('relation "readings" does not exist')
        self.database.query("CREATE TABLE readings (place smallserial); SELECT setval('readings_place_seq', 32767)")
        self.wait_for_error('has no column "n"')
        self.database.query("ALTER TABLE readings ADD n int")
        self.wait_for_error("2200H")
        self.database.query("SELECT setval('readings_place_seq', 1)")
        self.assert_numbers([1, 2])

    def test_a_column_may_change_its_type(self):
        self.prepare("CREATE TABLE readings (n bytea, place serial)")
        self.publish(["a"])
        self.assert_numbers(["\\x61"])
        self.database.query("ALTER TABLE readings ALTER n TYPE text USING convert_from(n, 'UTF8')")
        self.publish(["b"])
        self.assert_numbers("ab")

    def test_a_test_tries_the_row_and_leaves_nothing(self):
        self.prepare("CREATE TABLE known (n int PRIMARY KEY); INSERT INTO known VALUES (1), (2);"
                     "CREATE TABLE readings (n int UNIQUE REFERENCES known INITIALLY DEFERRED, place serial);"
                     "INSERT INTO readings VALUES (2)")
        for text, error in (("1", "^$"), ("warm", "22P02"), ("2", "23505"), ("3", "23503")):
            trial = self.try_message("in/a", text)
            self.assertEqual(trial["target_error"], "")
            self.assertRegex(trial["record_error"], error)
        self.assert_numbers([2])

    def test_a_missing_table_is_suggested_and_takes_typed_values(self):
        self.prepare("", {"at": "{payload/ts}", "n": "{payload/n}", "on": "{payload/on}", "t": "{payload/t}", "raw": "{payload}"},
                     types={"at": "unix_s", "n": "integer", "on": "boolean"})
        payload = '{"ts": 1798861234, "n": 21.0, "on": "ON", "t": 1.5}'
        self.database.query(self.try_message("in/a", payload)["create_table"])
        self.publish([payload.replace("ON", "dim"), payload])
        self.assert_rows('SELECT extract(epoch FROM at) AS s, n, "on", t, raw FROM readings',
                         [(1798861234, 21, True, 1.5, json.loads(payload))])
        self.assert_dead_letters((payload.replace("ON", "dim"), "does not have the type boolean"))
        self.assertEqual(self.try_message("in/a", payload)["create_table"], "")

    def test_a_number_without_a_type_is_no_date(self):
        self.prepare("CREATE TABLE readings (n timestamptz, place serial)")
        self.publish(["1798861204"])
        self.assert_dead_letters(("1798861204", "unix_s"))

    def test_an_upsert_keeps_the_latest_row_also_against_a_retry(self):
        self.prepare("CREATE TABLE readings (device int PRIMARY KEY, at timestamptz, n int CONSTRAINT small CHECK (n < 100))",
                     {"device": "{2}", "at": "{time}", "n": "{payload}"}, upsert=["device"])
        self.publish([("in/1", "100"), ("in/2", "1"), ("in/2", "200")])
        self.assert_dead_letters(("100", "23514"), ("200", "23514"))
        self.call("POST", "/pause", {})
        self.publish([(f"in/{'0' * (number % 2)}1", str(number)) for number in range(50)])
        self.call("POST", "/resume", {})
        self.assert_rows("SELECT device, n FROM readings ORDER BY device", [(1, 49), (2, 1)])
        self.database.query("ALTER TABLE readings DROP CONSTRAINT small")
        self.call("POST", "/retry", {})
        self.assert_rows("SELECT device, n FROM readings ORDER BY device", [(1, 49), (2, 200)])

    def test_a_missing_partition_is_awaited_unless_other_rows_wait_behind_it(self):
        self.prepare("CREATE TABLE readings (n int, place serial) PARTITION BY RANGE (n)")
        self.publish(["1", "2"])
        self.wait_for_error("no partition")
        self.database.query("CREATE TABLE small PARTITION OF readings FOR VALUES FROM (0) TO (10)")
        self.publish(["99", "3"])
        self.assert_numbers([1, 2, 3])
        self.assert_dead_letters(("99", "no partition"))

    def test_a_restored_table_is_written_only_after_pg_restore_has_finished(self):
        self.prepare(NUMBERS)
        self.publish(["1"])
        self.assert_numbers([1])
        command = [*self.database.psql, "-c", "SET application_name = pg_restore", "-f", "-"]
        with Program(command, stdin=subprocess.PIPE) as restore, restore.process.stdin:
            self.await_session("application_name = 'pg_restore'")
            self.database.query("DROP TABLE readings")
            self.publish(["1", "2"])
            self.wait_for_error("does not exist")
            self.database.query(NUMBERS + "INSERT INTO readings VALUES (1)")
            self.wait_for_error("pg_restore")
            self.database.query("ALTER TABLE readings ADD PRIMARY KEY (n)")
        self.assert_numbers([1, 2])

    def test_a_view_with_a_trigger_is_written(self):
        self.prepare(NUMBERS + """CREATE VIEW front AS SELECT n FROM readings;
                                  CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql
                                  AS 'BEGIN INSERT INTO readings VALUES (NEW.n); RETURN NEW; END';
                                  CREATE TRIGGER pass INSTEAD OF INSERT ON front FOR EACH ROW EXECUTE FUNCTION pass()""",
                     table="front")
        self.publish(["1"])
        self.assert_numbers([1])

    def test_a_host_that_hangs_is_passed_over(self):
        hung = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.prepare(NUMBERS, url=self.database.url.replace("@", f"@127.0.0.1:{hung.getsockname()[1]},") + "?connect_timeout=1")
        self.publish(["1"])
        self.assert_numbers([1])

    def test_tls_scram_and_the_least_rights(self):
        password, ca = Path(self.folder, "password"), Path(self.folder, "trusted.crt")
        password.write_text(f"wrong {SECRET}\n")
        ca.write_text(Path(Authority(self.folder, "stranger").cert).read_text())
        self.prepare(NUMBERS + f"CREATE USER guest PASSWORD '{SECRET}'; GRANT USAGE ON SCHEMA public TO guest",
                     url=f"{self.database.url.replace('ternmq', 'guest')}?sslmode=verify-full&channel_binding=require"
                     f"&sslrootcert={ca}", password_file=str(password))
        self.publish(["1"])
        self.wait_for_error("certificate verify failed")
        ca.write_text(Path(self.authority.cert).read_text())
        self.wait_for_error("password authentication failed")
        password.write_text(f"{SECRET}\r\n")
        self.wait_for_error("cannot create the offsets table")
        self.assertIn("cannot create the offsets table", self.try_message("in/a", "1")["target_error"])
        self.database.query("CREATE TABLE ternmq_offsets (sink text, stream_id text, partition integer, generation bigint,"
                            " next_offset bigint, PRIMARY KEY (sink, stream_id, partition));"
                            "GRANT SELECT, INSERT, UPDATE ON ternmq_offsets TO guest")
        self.wait_for_error("permission denied for table readings")
        self.assertIn("permission denied for table readings", self.try_message("in/a", "1")["target_error"])
        self.database.query("GRANT INSERT ON readings TO guest; GRANT USAGE ON readings_place_seq TO guest")
        trial = self.try_message("in/a", "7")
        self.assertEqual((trial["target_error"], trial["record"].strip()), ("", "n: 7"))
        self.assert_numbers([1])

    def test_another_session_creates_the_offsets_table(self):
        self.prepare(NUMBERS)
        self.publish(["1"])
        self.assert_numbers([1])
        self.call("POST", "/pause", {})
        self.database.query("ALTER TABLE ternmq_offsets RENAME TO model; TRUNCATE readings")
        with Program(self.database.psql, stdin=subprocess.PIPE) as rival, rival.process.stdin as commands:
            commands.write(b"BEGIN; CREATE TABLE ternmq_offsets (LIKE model INCLUDING ALL); SELECT 'created';\n")
            commands.flush()
            rival.wait_line("created")
            self.call("POST", "/seek", {"start": "earliest"})
            self.await_session("wait_event_type = 'Lock'")
            commands.write(b"COMMIT;\n")
            commands.flush()
            self.call("POST", "/resume", {})
            self.assert_numbers([1])
        self.assertNotIn("cannot write", self.broker.log())

    def test_a_crash_and_a_hang_lose_nothing(self):
        self.prepare(NUMBERS + "ALTER TABLE readings ADD CHECK (current_setting('synchronous_commit') = 'on')", timeout="1s")
        self.publish(["1"])
        self.assert_numbers([1])
        self.database.crash()
        self.publish(["2"])
        self.wait_for_error("Connection refused")
        self.database.start()
        self.assert_numbers([1, 2])
        self.database.pause()
        self.addCleanup(self.database.resume)
        self.publish(["3"])
        self.wait_for_error("did not respond within 1000 ms")
        self.database.resume()
        self.assert_numbers([1, 2, 3])

    def test_a_commit_that_outlives_the_broker_is_not_repeated(self):
        self.prepare(NUMBERS + "CREATE TABLE gate ();"
                     + make_trigger("WHILE NOT EXISTS (TABLE gate) LOOP PERFORM pg_sleep(0.02); END LOOP"))
        self.publish(["1"])
        self.await_session("wait_event = 'PgSleep'")
        self.broker.stop()
        self.broker.start_again().await_ready()
        self.publish(["2"])
        self.await_session("wait_event_type = 'Lock'")
        self.database.query("INSERT INTO gate DEFAULT VALUES")
        self.assert_rows("SELECT n, place FROM readings ORDER BY place", [(1, 1), (2, 2)])

    def test_a_writer_that_froze_during_copy_is_ended(self):
        self.prepare(NUMBERS, timeout="1s")
        self.publish(["1"])
        self.assert_numbers([1])
        batch = "SET LOCAL statement_timeout = 1000; UPDATE ternmq_offsets SET next_offset = 2; COPY readings FROM STDIN"
        with Program([*self.database.psql, "-c", batch], stdin=subprocess.PIPE) as frozen, frozen.process.stdin:
            self.await_session("application_name = 'psql' AND backend_xid IS NOT NULL")
            self.publish(["2"])
            self.assert_numbers([1, 2])
        self.assertIn("terminating connection due to administrator command", self.database.log())

    def test_a_restore_and_a_seek_refill_the_table(self):
        self.prepare(NUMBERS)
        self.publish(["1", "2"])
        self.assert_numbers([1, 2])
        # As release 0.8 moves the position.
        self.database.query("DELETE FROM readings WHERE n > 1; UPDATE ternmq_offsets SET next_offset = 1 WHERE stream_id !~ ':'")
        self.publish(["3"])
        self.assert_numbers([1, 2, 3])
        dump = self.database.dump()
        self.database.query("DROP TABLE ternmq_offsets")
        self.publish(["4"])
        self.wait_for_error("has no position for this sink")
        self.database.query(dump)
        self.assert_numbers([1, 2, 3, 4])
        self.call("POST", "/pause", {})
        self.database.query("TRUNCATE readings")
        self.call("POST", "/seek", {"start": "earliest"})
        self.call("POST", "/resume", {})
        self.assert_numbers([1, 2, 3, 4])

    def test_a_broker_that_boots_from_a_snapshot_writes_each_message_once(self):
        self.prepare(NUMBERS)
        self.publish(["1"])
        self.assert_numbers([1])
        self.call("POST", "/pause", {})
        dump = self.database.dump()
        self.publish(["2"])
        self.broker.stop()
        shutil.copytree(self.broker.data_dir, self.folder / "snapshot")
        self.broker.start_again().await_ready()
        self.call("POST", "/resume", {})
        self.publish(["3", "bad", "4"])
        self.assert_numbers([1, 2, 3, 4])
        self.broker.stop()
        shutil.rmtree(self.broker.data_dir)
        shutil.move(self.folder / "snapshot", self.broker.data_dir)
        self.broker.start_again().await_ready()
        self.publish(numbers(5, 11))
        self.call("POST", "/resume", {})
        self.assert_numbers(range(1, 11))
        self.assertEqual(self.count("lost"), 1)
        wait_for(lambda: "consumer_losing" in self.broker.get("/api/v1/problems")[1], "the problem", DEADLINE_S, 0.2)
        self.broker.stop()
        self.database.query(dump)
        self.broker.start_again().await_ready()
        self.publish(["11"])
        self.assert_numbers([1, 2, *range(5, 12)])
        self.assertEqual(self.count("lost"), 1 + 3)

    def test_dead_letters_that_may_be_in_the_table_are_not_retried(self):
        self.prepare(NUMBERS)
        self.publish(["bad", "1"])
        self.assert_numbers([1])
        self.database.query("UPDATE ternmq_offsets SET generation = generation + 1 WHERE stream_id !~ ':'")
        self.publish(["2"])
        self.wait_for_error("may already be in the table")
        self.assertEqual(ask(self.broker, "POST", "/sinks/out/retry", {})[0], 409)
        self.call("POST", "/pause", {})
        self.assertEqual(ask(self.broker, "POST", "/sinks/out/retry", {})[0], 409)
        self.call("POST", "/seek", {"start": "latest"})
        self.call("POST", "/resume", {})
        self.assert_numbers([1, 2])
        self.call("POST", "/retry", {})

    def test_a_stop_is_a_problem_and_outlasts_a_restart(self):
        self.prepare(NUMBERS)
        self.publish(["1"])
        self.assert_numbers([1])
        self.database.query("UPDATE ternmq_offsets SET next_offset = 4 WHERE stream_id !~ ':'")
        self.publish(["2"])
        self.wait_for_error("ahead of the stream")
        self.publish(numbers(3, 7))
        self.broker.stop()
        self.broker.start_again().await_ready()
        wait_for(lambda: "sink_stopped" in self.broker.get("/api/v1/problems")[1], "the problem", DEADLINE_S, 0.2)
        self.assertEqual((self.call("GET", "")["state"], self.broker.metric("ternmq_sink_up")), ("stopped", 0))
        self.call("POST", "/pause", {})
        self.database.query("TRUNCATE readings")
        self.call("POST", "/seek", {"start": "earliest"})
        self.call("POST", "/resume", {})
        self.assert_numbers(range(1, 7))

    def test_a_retried_dead_letter_keeps_its_time(self):
        self.prepare("CREATE TABLE readings (n int CONSTRAINT odd CHECK (n <> 2), at timestamptz, place serial)",
                     {"n": "{payload}", "at": "{time}"})
        self.publish(["1", "2", "3"])
        self.assert_numbers([1, 3])
        self.database.query("ALTER TABLE readings DROP CONSTRAINT odd")
        self.call("POST", "/retry", {})
        self.assert_numbers([1, 3, 2])
        self.assert_rows("SELECT n FROM readings ORDER BY at", [(1,), (2,), (3,)])


if __name__ == "__main__":
    main()
