"""What format 13 adds to a queue: a prefetch, a job that is kept behind finished ones, and a gap in the dead letters."""

from contents import DEADLINE_S, make_payload
from raw_client import PUBACK
from stream_contents import LIMITS, REJECT, StreamContents
from support.broker_process import wait_for


class QueueContents(StreamContents):
    def write_stage(self, name):
        self.post("/queues", {"name": name, "filter": f"{name}/#", "prefetch": 3, "max_bytes": "4KiB", "ack_timeout": "1h",
                              "dead_letters": LIMITS})
        worker = self.join(f"$queue/{name}")
        self.publish_all(name, ["open"])
        worker.expect_publish()
        for number in range(40):
            self.publish_all(name, [number])
            worker.ack(PUBACK, worker.expect_publish().packet_id, REJECT if number < 3 else None)
        self.await_queue(name, lag_messages=1, dead_letters=3)
        self.post(f"/queues/{name}/discard", {"offsets": "0:1"})
        wait_for(lambda: int(self.get(f"/streams/{name}")["messages"]) == 1, "the finished jobs to be trimmed", DEADLINE_S)
        worker.disconnect()

    def check(self, test, name):
        test.assertEqual(self.get(f"/queues/{name}")["definition"]["prefetch"], 3)
        dead = self.get(f"/export/streams/{name}.dead")["messages"]
        test.assertEqual([(each["topic"], each["attempts"]) for each in dead], [(f"{name}/0", 1), (f"{name}/2", 1)])
        self.await_queue(name, lag_messages=1)
        with self.join(f"$queue/{name}") as worker:
            job = worker.expect_publish(make_payload(f"{name}/open"))
            worker.ack(PUBACK, job.packet_id)
            self.await_queue(name, lag_messages=0, lost=0)
