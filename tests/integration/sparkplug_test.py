"""mqtt.sparkplug_aware: which messages are copied, and who may read the copies."""

import pathlib
import tempfile
import unittest

from harness import main, needs, ternmq_only
from listener_options_test import make_broker, write_passwords
from raw_client import RawClient

COPIES = "$sparkplug/certificates/"
NODE, DEVICE = "spBv1.0/g/NBIRTH/n", "spBv1.0/g/DBIRTH/n/d"
AWARE = {"mqtt.sparkplug_aware": True, "auth.allow_anonymous": True}


def read_retained(port, count=0, **login):
    with RawClient(port, **login) as host:
        host.subscribe("$sparkplug/#", "#")
        return {one.topic: one.payload for one in [host.expect_publish() for _ in range(count)] + host.drain()}


@ternmq_only
class Sparkplug(unittest.TestCase):
    def test_only_births_are_copied_within_their_tenant(self):
        tenants = [{"name": name} for name in "ab"]
        with make_broker({name: {"tenant": name} for name in "ab"}, {**AWARE, "tenants": tenants}) as broker:
            with RawClient(broker.ports["a"]) as edge, RawClient(broker.ports["a"]) as host:
                host.subscribe("#")
                topics = [NODE, DEVICE, "spBv1.0/g/NDATA/n", NODE + "/d", "spBv1.0/g/DBIRTH/n", "spBv1.0/NBIRTH/n",
                          "spBv1.0//NBIRTH/n", "spBv1.0/g/NBIRTH/", "spBv1.0/g", "spAv1.0/g/NBIRTH/n"]
                for topic in topics:
                    edge.publish(topic, b"old")
                self.assertEqual([host.expect_publish().topic for _ in topics], topics)
                edge.publish_acked(NODE, b"new" * 5000)
            self.assertEqual(read_retained(broker.ports["a"], 2), {COPIES + NODE: b"new" * 5000, COPIES + DEVICE: b"old"})
            self.assertEqual(read_retained(broker.ports["b"]), {})

    @needs("mosquitto_passwd")
    def test_the_acl_decides_on_the_birth_and_on_the_reader(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "acl").write_text(f"topic {NODE}\nuser host\ntopic read $sparkplug/#\n")
        write_passwords(str(folder / "passwords"), host="secret")
        with make_broker({"a": {"acl_file": str(folder / "acl"), "password_file": str(folder / "passwords")}}, AWARE) as broker:
            with RawClient(broker.ports["a"]) as edge:
                edge.publish(DEVICE, b"denied")
                edge.publish_acked(NODE, b"allowed")
            self.assertEqual(read_retained(broker.ports["a"], 1, username="host", password="secret"), {COPIES + NODE: b"allowed"})
            self.assertEqual(read_retained(broker.ports["a"]), {})

    def test_it_is_off_by_default(self):
        with make_broker({"a": {"allow_anonymous": True}}) as broker, RawClient(broker.ports["a"]) as edge:
            edge.publish_acked(NODE, b"x")
            self.assertEqual(read_retained(broker.ports["a"]), {})


if __name__ == "__main__":
    main()
