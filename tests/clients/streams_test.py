"""Streams and work queues with mosquitto_sub, Paho and MQTT.js, each with its default settings."""

import datetime
import importlib.util
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import unittest

from mqttjs_test import HERE, installed_modules
from harness import BrokerTest, OwnBrokerTest, Program, main, needs, run, ternmq_only, wait_for
from raw_client import RawClient
from support.admin_port import ask

VERSIONS = ("311", "5")
WINDOW = 8  # the jobs that a new worker gets
MANUAL = pathlib.Path(HERE).parents[1] / "deploy/docs/streams.md"


def numbers(*bounds):
    return [str(number) for number in range(*bounds)]


@ternmq_only
class StreamsTest(BrokerTest):
    token = None

    def call(self, verb, path, body=None):
        status, answer, _ = ask(self.broker, verb, path, body, token=self.token)
        self.assertEqual(status, 200, answer)
        return answer

    def add_stream(self, name, **keys):
        self.call("POST", "/streams", {"name": name, "filters": [f"{name}/#"], "max_bytes": "4MiB", **keys})

    def add_queue(self, name, **keys):
        size = {} if "stream" in keys else {"max_bytes": "4MiB"}
        self.call("POST", "/queues", {"name": name, "filter": f"{name}/#", **size, **keys})

    def wait_for_queue(self, name, **expected):
        def read():
            queue = self.call("GET", f"/queues/{name}")
            return {key: int(queue[key]) for key in expected}

        try:
            wait_for(lambda: read() == expected, f"{name} to have {expected}", 30, 0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}; it has {read()}") from None

    def publish(self, topic, payloads, **options):
        with RawClient(self.port, **options) as client:
            for payload in payloads:
                client.publish_acked(topic, payload.encode())

    def mosquitto(self, role, *arguments):
        return [f"mosquitto_{role}", "-h", "127.0.0.1", "-p", str(self.port), *arguments]

    def read(self, subscription, count, *arguments):
        return run(self.mosquitto("sub", "-t", subscription, "-C", str(count), *arguments)).decode().splitlines()


@needs("mosquitto_sub", "mosquitto_pub")
class Mosquitto(StreamsTest):
    def test_a_replay_passes_to_live_messages_without_gap_or_repeat_G11(self):
        self.add_stream("sensors", partitions=4)
        self.publish("sensors/8/heat", ["another sensor"])
        publisher = self.enterContext(
            Program(self.mosquitto("pub", "-q", "1", "-l", "-t", "sensors/7/heat"), stdin=subprocess.PIPE))
        sent = []

        def publish(count):
            for number in numbers(len(sent), len(sent) + count):
                publisher.process.stdin.write(f"{number}\n".encode())
                sent.append(f"sensors/7/heat {number}")
            publisher.process.stdin.flush()

        publish(2000)
        wait_for(lambda: self.call("GET", "/streams/sensors")["messages"] == "2001", "the history", 30)
        command = self.mosquitto("sub", "-v", "-t", "$stream/sensors@-1h/sensors/7/#")
        readers = [self.enterContext(Program([*command, "-V", version, "-q", qos])) for version in VERSIONS for qos in "01"]

        def publish_during_replay():
            publish(2)
            return all(len(reader.lines()) > 2100 for reader in readers)

        wait_for(publish_during_replay, "the readers to pass the history", 60)
        for _ in range(2):
            publish(10)
            for reader in readers:
                self.assertEqual(reader.wait_line(sent[-1], 30), sent)

    def test_every_form_of_a_start(self):
        self.add_stream("starts")
        self.publish("starts/a", numbers(3))
        properties = self.read("$stream/starts@earliest", 2, "-V", "5", "-F", "%P")[1]
        micros, = re.fullmatch(r"ts:(\d+) ternmq-offset:0:1", properties).groups()
        time = datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=int(micros))
        for start, first in (("earliest", "0"), ("-1h", "0"), ("1", "0"), (micros, "1"), (f"{time.isoformat()}Z", "1")):
            with self.subTest(start):
                for version in VERSIONS:
                    self.assertEqual(self.read(f"$stream/starts@{start}", 1, "-V", version), [first])
                option = ["-D", "subscribe", "user-property", "stream-offset", start]
                self.assertEqual(self.read("$stream/starts", 1, "-V", "5", *option), [first])
        for subscription in ("$stream/starts", "$stream/starts@latest/starts/+"):
            with Program(self.mosquitto("sub", "-d", "-v", "-t", subscription)) as reader:
                reader.wait_line("Subscribed (mid: 1): 0")
                self.publish("starts/a", [subscription])
                live = f"starts/a {subscription}"
                self.assertEqual([line for line in reader.wait_line(live) if line.startswith("starts/")], [live])

    def test_a_durable_reader_resumes_although_it_subscribes_again(self):
        for version in VERSIONS:
            name = f"resume{version}"
            self.add_stream(name)
            command = self.mosquitto("sub", "-d", "-V", version, "-c", "-i", name, "-q", "1", "-t", f"$stream/{name}@earliest")
            for batch in (numbers(5), numbers(5, 10), numbers(10, 15)):
                self.publish(f"{name}/a", batch)
                # It sends each PUBACK before it prints the message.
                with Program(command) as reader:
                    lines = reader.wait_lines([batch[-1], "Subscribed (mid: 1): 1"])
                    self.assertEqual([line for line in lines if line.isdigit()], batch)
                wait_for(lambda: self.broker.metric("ternmq_connections") == 0, "the reader to be offline")

    def test_bad_subscriptions_fail_and_the_log_says_why(self):
        self.add_queue("strict")
        for subscription, qos, code, cause in (("$stream/absent", "1", 0x8F, "no stream with this name"),
                                               ("$stream/strict@yesterday", "1", 0x8F, "the start must be"),
                                               ("$queue/strict/other/#", "1", 0x8F, "not the queue's filter"),
                                               ("$queue/strict", "0", 0x83, "QoS 1")):
            def subscribe_until_logged():  # The log is rate-limited.
                for version, expected in (("311", 0x80), ("5", code)):
                    self.assertIn(f"Subscribed (mid: 1): {expected}", self.read(subscription, 1, "-d", "-V", version, "-q", qos))
                return cause in self.broker.log()

            wait_for(subscribe_until_logged, cause, 30, 0.1)


@unittest.skipIf(importlib.util.find_spec("paho") is None, "not installed: python3-paho-mqtt")
class Paho(StreamsTest):
    def start_worker(self, name, mode="work"):
        command = [sys.executable, os.path.join(HERE, "paho_worker.py"), str(self.port), f"$share/{name}/{name}/#", mode]
        worker = self.enterContext(Program(command))
        worker.wait_error("subscribed", 30)
        return worker

    def test_a_running_group_becomes_a_queue_and_a_group_again(self):
        workers = [self.start_worker("orders") for _ in range(2)]

        def check_batch(first, end):
            self.publish("orders/new", numbers(first, end))
            wait_for(lambda: sum(len(worker.lines()) for worker in workers) >= end, f"{end} messages")
            self.assertCountEqual([line for worker in workers for line in worker.lines()], numbers(end))

        check_batch(0, 20)
        self.add_queue("orders")
        check_batch(20, 40)
        self.wait_for_queue("orders", finished=20, member_count=2)
        self.call("DELETE", "/queues/orders")
        check_batch(40, 60)

    def test_a_stalled_worker_holds_one_window_until_it_is_killed_G11(self):
        self.add_queue("killed", ack_timeout="1h")
        self.publish("killed/job", numbers(200))
        stalled = self.start_worker("killed", "stall")
        self.wait_for_queue("killed", in_flight=WINDOW)
        healthy = self.start_worker("killed")
        self.wait_for_queue("killed", finished=200 - WINDOW, in_flight=WINDOW)
        stalled.kill()
        self.wait_for_queue("killed", finished=200, lag_messages=0, dead_letters=0)
        self.assertCountEqual(healthy.wait_lines(numbers(200)), numbers(200))

    def test_a_stalled_worker_loses_its_messages_at_the_timeout_G11(self):
        self.add_queue("stalled", ack_timeout="1s", retry={"min": "100ms", "attempts": 50})
        self.publish("stalled/job", numbers(50))
        self.start_worker("stalled", "stall").wait_line("0")
        self.start_worker("stalled").wait_lines(numbers(50), 30)
        self.wait_for_queue("stalled", finished=50, member_count=2, in_flight=WINDOW, dead_letters=0)


@needs("mosquitto_sub")
class MqttJs(StreamsTest):
    def start_worker(self, name, subscription, **codes_by_topic):
        self.add_queue(name, retry={"attempts": 3, "min": "100ms"})
        for topic, codes in codes_by_topic.items():
            self.publish(f"{name}/{topic}", [json.dumps(codes)])
        command = ["node", os.path.join(HERE, "mqttjs_worker.js"), str(self.port), subscription]
        return self.enterContext(Program(command, {"NODE_PATH": installed_modules()}))

    def read_reasons(self, name, count):
        lines = self.read(f"$stream/{name}.dead@earliest", count, "-V", "5", "-F", "%t %P")
        return dict(re.match(r"(\S+) .*ternmq-reason:(\w+)", line).groups() for line in lines)

    def test_reason_codes_finish_retry_or_reject_G11(self):
        worker = self.start_worker("jobs", "$queue/jobs", good=[0], flaky=[0x80, 0], broken=[0x80, 0x83, 0x97], invalid=[0x99])
        self.wait_for_queue("jobs", lag_messages=0, dead_letters=2)
        attempts = [f"jobs/{each}" for each in ("good 1", "flaky 1", "flaky 2", "broken 1", "broken 2", "broken 3", "invalid 1")]
        self.assertCountEqual(worker.wait_lines(attempts), attempts)
        self.assertEqual(self.read_reasons("jobs", 2), {"jobs/invalid": "rejected", "jobs/broken": "failed"})

        worker.kill()
        self.assertEqual(self.call("POST", "/queues/jobs/retry", {})["retried"], "2")
        self.assertCountEqual(self.read("$queue/jobs", 2, "-q", "1", "-F", "%t"), ["jobs/invalid", "jobs/broken"])
        self.wait_for_queue("jobs", lag_messages=0, dead_letters=0)

    def test_through_share_any_error_makes_a_dead_letter(self):
        worker = self.start_worker("group", "$share/group/group/#", flaky=[0x80, 0])
        self.assertEqual(self.read_reasons("group", 1), {"group/flaky": "rejected"})
        self.assertEqual(worker.wait_line("group/flaky 1"), ["group/flaky 1"])


@unittest.skipIf(importlib.util.find_spec("paho") is None, "not installed: python3-paho-mqtt")
class WorkersTest(StreamsTest):
    """Two of the manual's workers in each language, with another port and queue name. A payload is "NUMBER SECONDS"."""

    JOBS = {
        "python": ([sys.executable, "-uc"],
                   "import time\ndef run(job): time.sleep(float(job.split()[1])); print(job.decode())\n"),
        "js": (["node", "-e"], "async function run (job) {\n"
               "  await new Promise((resolve) => setTimeout(resolve, `${job}`.split(' ')[1] * 1000))\n"
               "  console.log(`${job}`)\n}\n"),
    }

    def check_each_job_runs_once(self, count, seconds, keep_alive=60, **keys):
        jobs = [f"{number} {seconds}" for number in range(count)]
        workers = {}
        for language, (command, definition) in self.JOBS.items():
            name = f"{language}{count}"
            self.add_queue(name, partitions=3, **keys)
            snippet = re.search(f"```{language}\n(.*?)```", MANUAL.read_text(), re.S)[1]
            snippet = snippet.replace("1883)", f"1883, {keep_alive})").replace("1883')", f"1883', {{ keepalive: {keep_alive} }})")
            source = definition + snippet.replace("1883", str(self.port)).replace("$queue/jobs", f"$queue/{name}")
            workers[name] = [self.enterContext(Program([*command, source], {"NODE_PATH": installed_modules()})) for _ in range(2)]
            self.wait_for_queue(name, member_count=2)
            for topic in range(10):
                self.publish(f"{name}/{topic}", jobs[topic::10])
        for name, (first, second) in workers.items():
            wait_for(lambda: len(first.lines() + second.lines()) >= count, f"the jobs of {name}", 30 + count * seconds, 0.1)
            self.wait_for_queue(name, finished=count, dead_letters=0)
            self.assertCountEqual(first.lines() + second.lines(), jobs)


class FastWorkers(WorkersTest):
    def test_jobs_of_a_millisecond(self):
        self.check_each_job_runs_once(500, 0.001)

    def test_jobs_that_wait_longer_than_the_timeout(self):
        self.check_each_job_runs_once(16, 0.7, ack_timeout="4s")


class HangingJob(WorkersTest):
    def test_it_ends_the_worker_before_the_queue_gives_it_to_another(self):
        for language, (command, definition) in self.JOBS.items():
            self.add_queue(language)
            self.publish(f"{language}/a", ["1 1000"])
            snippet = re.search(f"```{language}\n(.*?)```", MANUAL.read_text(), re.S)[1]
            snippet, limits = re.subn(r"\b25(000)?\)", r"1\1)", snippet)
            self.assertEqual(limits, 1)
            source = definition + snippet.replace("1883", str(self.port)).replace("$queue/jobs", f"$queue/{language}")
            done = subprocess.run([*command, source], env={**os.environ, "NODE_PATH": installed_modules()}, timeout=25)
            self.assertIn(done.returncode, (1, -signal.SIGALRM))
            self.wait_for_queue(language, finished=0, lag_messages=1, member_count=0)


class SlowWorkers(WorkersTest):
    def test_jobs_of_2_seconds(self):
        self.check_each_job_runs_once(70, 2)

    def test_held_jobs_that_outlast_the_keep_alive(self):
        self.check_each_job_runs_once(40, 1, keep_alive=6, prefetch=20)

    def test_jobs_of_10_seconds(self):
        self.check_each_job_runs_once(30, 10)


@ternmq_only
class ReaderMemory(OwnBrokerTest):
    def test_slow_readers_stay_within_the_budget_G9(self):
        broker = self.start({"node.memory": "96MiB", "node.threads": 2, "cluster.shards": 4})
        source = self.enterContext(RawClient(broker.port))
        for name, count, size in (("small", 400, 4000), ("large", 4, 2 << 20)):
            stream = {"name": name, "filters": [f"{name}/#"], "partitions": 4, "max_bytes": "64MiB"}
            self.assertEqual(ask(broker, "POST", "/streams", stream)[0], 200)
            for number in range(count):
                source.publish_acked(f"{name}/{number}", bytes(size))
            readers = [self.enterContext(RawClient(broker.port, receive_buffer=4096)) for _ in range(150)]
            for reader in readers:
                reader.subscribe(f"$stream/{name}@earliest", qos=1)
            self.assertEqual(len(readers[0].expect_publish().payload), size)
            for reader in readers:
                reader.close()
            last = self.enterContext(RawClient(broker.port, deadline_s=30))
            last.subscribe(f"$stream/{name}@earliest")
            self.assertEqual(len({last.expect_publish().topic for _ in range(count)}), count)
        self.assertLess(broker.peak_rss_bytes(), 112 << 20)


if __name__ == "__main__":
    main()
