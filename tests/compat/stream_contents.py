"""Streams, queues, dead letters and a durable reader in a known state, and the check that a broker has them.

Fixtures are never rewritten, so the checks here must stay true for all of them.
"""

from contents import DEADLINE_S, DURABLE, Contents, Writer, make_payload, make_properties
from raw_client import PUBACK
from support.broker_process import wait_for

RECORDS = 12
READ = 8  # of them, by the durable reader
REJECT = 0x99
LIMITS = {"max_age": "never", "max_bytes": "4MiB"}


def get_property(packet, name):
    return dict(packet.properties["user_property"])[name]


def take(client, count):
    """Returns the next deliveries by the last level of their topics."""
    return {packet.topic.rsplit("/", 1)[1]: packet for packet in (client.expect_publish() for _ in range(count))}


class StreamContents(Contents):
    post = Writer.post

    def join(self, subscription, client_id=None, **options):
        client = self.connect(client_id, **options)
        client.subscribe(subscription, qos=1)
        return client

    def publish_all(self, prefix, names):
        with self.connect("source") as publisher:
            for name in names:
                self.publish(publisher, f"{prefix}/{name}", 1)

    def read(self, stream):
        """Returns what a restore keeps of each record."""
        records, page = [], {"next": ""}
        while True:
            page = self.get(f"/export/streams/{stream}?limit=1000&cursor={page['next']}")
            records += [[each[key] for key in ("time", "topic", "payload", "user_properties", "publisher", "reason")]
                        for each in page["messages"]]
            if not page["next"]:
                return records

    def await_queue(self, name, **figures):
        def has_figures():
            queue = self.get(f"/queues/{name}")
            return not queue["partial"] and all(int(queue[key]) == value for key, value in figures.items())

        wait_for(has_figures, f"queue {name} to have {figures}", DEADLINE_S)

    def write_stage(self, name):
        """Creates the stream NAME, the queue NAME-audit on it, and the queue NAME-jobs. Returns their manifest."""
        self.post("/streams", {"name": name, "filters": [f"{name}/#"], "partitions": 3, **LIMITS})
        self.post("/queues", {"name": f"{name}-audit", "stream": name, "filter": f"{name}/#", "start": "latest",
                              "dead_letters": LIMITS})
        self.post("/queues", {"name": f"{name}-jobs", "filter": f"jobs/{name}/#", "partitions": 2, "max_bytes": "4MiB",
                              "order": "topic", "retry": {"attempts": 7}, "dead_letters": LIMITS})
        self.publish_all(name, range(READ))
        reader = self.join(f"$stream/{name}@earliest", f"{name}-reader", props=DURABLE)
        for packet in take(reader, READ).values():
            reader.ack(PUBACK, packet.packet_id)
        reader.disconnect()
        self.publish_all(f"jobs/{name}", range(READ))
        for queue, prefix in ((f"{name}-audit", name), (f"{name}-jobs", f"jobs/{name}")):
            self._work(queue)
            self.publish_all(prefix, range(READ, RECORDS))
        # From data format 13 on, a dead letter has its attempts and its message's expiry.
        has_details = bool(self.get(f"/export/streams/{name}-jobs.dead")["messages"][0].get("attempts"))
        return {"definitions": self._get_definitions(name), "id": self.get(f"/streams/{name}")["id"],
                "retry_keeps_expiry": has_details,
                "records": {stream: self.read(stream) for stream in (name, f"{name}-audit.dead", f"{name}-jobs.dead")}}

    def _work(self, queue):
        """Job 1 becomes a dead letter and is retried, and 2 stays one. 1 and 3 then fail once. The others finish."""
        worker = self.join(f"$queue/{queue}")
        jobs = take(worker, READ)
        worker.ack(PUBACK, jobs.pop("1").packet_id, REJECT)
        self.await_queue(queue, dead_letters=1)
        self.post(f"/queues/{queue}/retry", {})
        worker.expect_publish()
        worker.ack(PUBACK, jobs.pop("2").packet_id, REJECT)
        del jobs["3"]
        for packet in jobs.values():
            worker.ack(PUBACK, packet.packet_id)
        worker.cut()
        self.await_queue(queue, dead_letters=1, lag_messages=2)
        wait_for(lambda: self._count_failures(queue) == 2, "the attempts to be logged", DEADLINE_S)

    def _count_failures(self, queue):
        info = self.get(f"/queues/{queue}")
        path = f"/export/partitions/{info['definition'].get('stream', queue)}"
        return sum(sum(self.get(f"{path}?partition={each['partition']}")["queues"][0]["job_failures"])
                   for each in info["partitions"])

    def _get_definitions(self, name):
        return [self.get(path)["definition"] for path in (f"/streams/{name}", f"/queues/{name}-audit", f"/queues/{name}-jobs")]

    def check(self, test, name, manifest, has_new_id=False, has_history=True):
        """Checks that all is there exactly once, and still works. Consumes it."""
        for found, wanted in zip(self._get_definitions(name), manifest["definitions"]):
            test.assertEqual({key: found[key] for key in wanted}, wanted)
        test.assertEqual(self.get(f"/streams/{name}")["id"] != manifest["id"], has_new_id)
        unread = [str(number) for number in range(READ, RECORDS)]
        for stream, records in manifest["records"].items():
            test.assertEqual(len(records), RECORDS if stream == name else 1)
            if stream == name and not has_history:
                records = [record for record in records if record[1].split("/")[1] in ("3", *unread)]
            test.assertEqual(self.read(stream), records)
        for queue, prefix in ((f"{name}-audit", name), (f"{name}-jobs", f"jobs/{name}")):
            self.publish_all(prefix, ["new"])
            attempts = {"1": "2", "3": "2", "new": "1", **dict.fromkeys(unread, "1")}
            with self.join(f"$queue/{queue}") as worker:
                jobs = take(worker, len(attempts))
                test.assertEqual({job: get_property(packet, "ternmq-attempt") for job, packet in jobs.items()}, attempts)
                for job, packet in jobs.items():
                    test.assertEqual(packet.payload, make_payload(packet.topic))
                    test.assertEqual(packet.properties["correlation_data"], make_properties(packet.topic)["correlation_data"])
                    test.assertEqual("message_expiry_interval" in packet.properties,
                                     job != "1" or manifest.get("retry_keeps_expiry", False))
                    worker.ack(PUBACK, packet.packet_id)
                self.await_queue(queue, lag_messages=0, lost=0, dead_letters=1)
        with self.connect(f"{name}-reader", clean=False, props=DURABLE) as reader:
            test.assertCountEqual(take(reader, len(unread) + 1), [*unread, "new"])
