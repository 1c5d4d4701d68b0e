"""The same bytes and the same files for Mosquitto and for TernMQ. Both must answer alike, except where a case
names one of the intended differences of deploy/docs/mosquitto.md.
"""

import os
import struct
import tempfile
import unittest

from harness import main, run, ternmq_only
from listener_options_test import make_broker, write_passwords, write_text
from raw_client import (CONNACK, CONNECT, DISCONNECT, NAMES, PINGREQ, PINGRESP, PUBACK, PUBREL, SUBSCRIBE, UNSUBSCRIBE,
                        Closed, RawClient, connect_packet, packet, publish_packet, text, unique)
from support.broker_process import free_port
from support.certificates import Authority
from support.mosquitto import VERSION, Mosquitto, needs_mosquitto

ALL = (3, 4, 5)
PACKET_ID = b"\0\1"

STANDARD = "3.1.1 and 5.0 require that the connection is closed"
MALFORMED_31 = "a 3.1 packet that is malformed in more than its flags closes the connection"
CONTROL_CHARACTERS = "control characters are accepted, as the standard allows"
RESERVED = "$events, $bridge and $CONTROL are reserved"
NOT_RESERVED = "only the whole first level decides whether a topic is reserved"
UNVERIFIED = "a user name that nobody verified gets the rights of anonymous clients"
SLASH = "a name with '/' gets nothing from a pattern"
SUBSCRIPTION = "a subscription that matches no readable topic is rejected"
FLAGS_31 = "reserved header flags are ignored in 3.1"
# Mosquitto 2.0.11 ignores these, and later versions close the connection.
NEWLY_CHECKED = ("DUP with QoS 0", "header flags of UNSUBSCRIBE", "header flags of PUBACK",
                 *(f"header flags {flags} of SUBSCRIBE" for flags in (0, 3, 10)))


def build_connect(version, flags=0x02, payload=None, header=0, keep_alive=60, name=None, level=None):
    """`payload`: what follows the client identifier."""
    head = text(name or ("MQIsdp" if version == 3 else "MQTT")) + bytes([level or version, flags]) + struct.pack("!H", keep_alive)
    return packet(CONNECT, header, head + no_properties(version) + text(unique()) + (payload or b""))


def no_properties(version):
    return b"\0" if version == 5 else b""


def pad_length(data):
    """The packet with its remaining length in two bytes."""
    return data[:1] + bytes([data[1] | 0x80, 0]) + data[2:]


def connect(client_id=None, **options):
    return lambda v: connect_packet(unique() if client_id is None else client_id, v, **options)


def raw_connect(*arguments, **options):
    return lambda v: build_connect(v, *arguments, **options)


def then(make, first=connect()):
    return lambda v: first(v) + make(v)


def publish(topic, payload=b"x", qos=1, client=connect(), **options):
    return then(lambda v: publish_packet(topic, payload, qos, 1, v, **options), client)


def subscribe(topic, options=0, flags=2, client=connect()):
    return then(lambda v: packet(SUBSCRIBE, flags, PACKET_ID + no_properties(v) + text(topic) + bytes([options])), client)


def login(user, password, client_id=None):
    return connect(client_id, username=user, password=password)


# listener: [(name, versions, bytes, TernMQ's answer, [Mosquitto's answer, the intended difference])]
CASES = {
    "open": [
        ("long identifier", ALL, connect("x" * 1000), "accepted"),
        ("identifier with wildcards and blanks", ALL, connect("a/+# b"), "accepted"),
        ("identifier that is not UTF-8", ALL, connect(b"a\xe4"), "closed"),
        ("identifier with a control character", ALL, connect(b"a\1"), "accepted", "closed", CONTROL_CHARACTERS),
        ("empty identifier", (3,), connect(""), "closed"),
        ("empty identifier", (4, 5), connect(""), "accepted"),
        ("empty identifier, no clean session", (4,), connect("", clean=False), "closed"),
        ("empty identifier, no clean start", (5,), connect("", clean=False), "accepted"),
        ("keep alive 0", ALL, raw_connect(keep_alive=0), "accepted"),
        ("keep alive 65535", ALL, raw_connect(keep_alive=65535), "accepted"),
        ("user name flag without a name", (3,), raw_connect(0x82), "accepted"),
        ("user name flag without a name", (4, 5), raw_connect(0x82), "closed"),
        ("password flag without a password", (3,), raw_connect(0xC2, text("u")), "accepted"),
        ("password flag without a password", (4, 5), raw_connect(0xC2, text("u")), "closed"),
        ("password without a user name", (3, 4), raw_connect(0x42, text("p")), "closed"),
        ("user name that is not UTF-8", (3,), raw_connect(0x82, text(b"\xff")), "closed", "accepted", MALFORMED_31),
        ("bytes after the payload", ALL, raw_connect(payload=b"\0"), "closed"),
        ("reserved connect flag", (3,), raw_connect(0x03), "accepted"),
        ("reserved connect flag", (4, 5), raw_connect(0x03), "closed"),
        ("header flags of CONNECT", (3,), raw_connect(header=0x0A), "accepted"),
        ("header flags of CONNECT", (4, 5), raw_connect(header=0x0A), "closed"),
        ("name of another version", (3,), raw_connect(name="MQTT"), "closed"),
        ("name of another version", (4,), raw_connect(name="MQIsdp"), "closed"),
        ("bridge bit", (3, 4), lambda v: build_connect(v, level=v | 0x80), "accepted"),
        ("padded length of CONNECT", (3, 4), lambda v: pad_length(build_connect(v)), "accepted"),
        ("padded length of CONNECT", (5,), lambda v: pad_length(build_connect(v)), "closed", "accepted", STANDARD),
        ("padded length of PUBLISH", (3, 4), then(lambda v: pad_length(publish_packet("a", b"x", 1, 1, v))), "accepted PUBACK"),
        ("will QoS and retain without a will", (3,), raw_connect(0x2A), "accepted"),
        ("will with an empty payload", ALL, connect(will={"topic": "w"}), "accepted"),
        ("will with an empty topic", ALL, connect(will={"topic": ""}), "closed"),
        ("will with a wildcard", ALL, connect(will={"topic": "w/#"}), "closed"),
        ("will with QoS 3", ALL, connect(will={"topic": "w", "qos": 3}), "closed"),
        ("will under $aws", ALL, connect(will={"topic": "$aws/w"}), "accepted"),
        ("will under $SYS", ALL, connect(will={"topic": "$SYS/w"}), "accepted"),
        ("DUP with QoS 1", ALL, publish("a", dup=True), "accepted PUBACK"),
        ("DUP with QoS 0", (3,), publish("a", qos=0, dup=True), "accepted"),
        ("DUP with QoS 0", (4, 5), publish("a", qos=0, dup=True), "closed", "accepted", STANDARD),
        *((f"header flags {flags} of SUBSCRIBE", (3,), subscribe("a", flags=flags), "accepted SUBACK") for flags in (0, 3, 10)),
        ("header flags of SUBSCRIBE", (4, 5), subscribe("a", flags=0), "closed"),
        ("header flags of UNSUBSCRIBE", (3,), then(lambda v: packet(UNSUBSCRIBE, 0, PACKET_ID + text("a"))), "accepted UNSUBACK"),
        ("header flags of PUBREL", (3,), then(lambda v: packet(PUBREL, 0, PACKET_ID), publish("a", qos=2)),
         "accepted PUBREC PUBCOMP"),
        ("header flags of PUBACK", (3,), then(lambda v: packet(PUBACK, 2, PACKET_ID)), "accepted"),
        ("header flags of PUBACK", (4, 5), then(lambda v: packet(PUBACK, 2, PACKET_ID)), "closed", "accepted", STANDARD),
        ("PUBACK for nothing", ALL, then(lambda v: packet(PUBACK, 0, PACKET_ID)), "accepted"),
        ("SUBSCRIBE without a filter", (3,), then(lambda v: packet(SUBSCRIBE, 2, PACKET_ID)), "closed", "accepted SUBACK",
         MALFORMED_31),
        ("invalid filter", ALL, subscribe("a#"), "closed"),
        *((f"publish to {topic}", (5,), publish(topic), "accepted PUBACK") for topic in ("$aws/things/1", "$", "$iothub/x")),
        *((f"publish to {topic}", (5,), publish(topic), "accepted PUBACK denied") for topic in ("$SYS/x", "$share/a/b")),
        *((f"publish to {topic}", (5,), publish(topic), "accepted PUBACK denied", "accepted PUBACK", RESERVED)
          for topic in ("$events/x", "$bridge/x", "$CONTROL/dynamic-security/v1")),
        ("publish to $SYSTEM", (5,), publish("$SYSTEM/x"), "accepted PUBACK", "accepted PUBACK denied", NOT_RESERVED),
        ("payload at the limit", ALL, publish("a", b"x" * 100), "accepted PUBACK"),
        ("payload above the limit", (3, 4), publish("a", b"x" * 101), "accepted PUBACK"),
        ("payload above the limit", (5,), publish("a", b"x" * 101), "accepted PUBACK denied"),
        ("will above the limit", ALL, connect(will={"topic": "w", "payload": b"x" * 101}), "closed"),
    ],
    "files": [
        ("right password", ALL, login("ann", "a"), "accepted"),
        ("wrong password", ALL, login("ann", "b"), "closed"),
        ("empty password", ALL, login("ann", ""), "closed"),
        ("no password", ALL, login("ann", None), "closed"),
        ("unknown user", ALL, login("eve", "a"), "closed"),
        ("empty user name", ALL, login("", None), "accepted"),
        ("empty user name and password", ALL, login("", ""), "accepted"),
        ("password alone", (5,), login(None, "a"), "accepted"),
        ("empty user name has anonymous rights", (5,), publish("public", client=login("", "a")), "accepted PUBACK"),
        ("empty user name has no others", (5,), publish("ann/1", client=login("", "a")), "accepted PUBACK denied"),
        ("user name with a blank", (5,), publish("two words", client=login("mary jo", "m")), "accepted PUBACK"),
        ("duplicate user, first line", ALL, login("twice", "old"), "closed"),
        ("duplicate user, last line", ALL, login("twice", "new"), "accepted"),
        ("field after the hash", ALL, login("noted", "n"), "accepted"),
        ("empty user section", (5,), publish("public", client=login("noted", "n")), "accepted PUBACK denied"),
        *((f"user section twice, {topic}", (5,), publish(topic, client=login("ann", "a")), "accepted PUBACK")
          for topic in ("ann/1", "ann/2")),
        ("# grants no $ topic", (5,), publish("$aws/x", client=login("twice", "new")), "accepted PUBACK denied"),
        ("rule for a $ topic", (5,), publish("$aws/ann", client=login("ann", "a")), "accepted PUBACK"),
        ("rule for $SYS", (5,), publish("$SYS/x", client=login("ann", "a")), "accepted PUBACK denied"),
        ("pattern", (5,), publish("dev/d1", client=connect("d1")), "accepted PUBACK"),
        ("pattern and a slash", (5,), publish("dev/d/2", client=connect("d/2")), "accepted PUBACK denied", "accepted PUBACK",
         SLASH),
        ("denied will", ALL, connect(will={"topic": "secret"}), "accepted"),
        ("denied subscription", (4, 5), subscribe("secret"), "accepted SUBACK denied", "accepted SUBACK", SUBSCRIPTION),
    ],
    "acl alone": [
        ("user name", (5,), publish("ann/1", client=login("ann", None)), "accepted PUBACK denied", "accepted PUBACK", UNVERIFIED),
    ],
    "named": [
        ("user name", ALL, login("ann", None), "accepted"),
        ("no user name", ALL, connect(), "closed"),
        ("empty user name", ALL, login("", None), "closed"),
        ("empty identifier", (5,), login("ann", None, ""), "accepted as ann"),
    ],
    "strict": [
        ("empty identifier", (4, 5), connect(""), "closed"),
        ("QoS 2", ALL, publish("a", qos=2), "closed"),
        ("will with QoS 2", ALL, connect(will={"topic": "w", "qos": 2}), "closed"),
        ("subscription with QoS 2", ALL, subscribe("a", 2), "accepted SUBACK 1"),
    ],
    "prefixed": [
        ("identifier with the prefix", ALL, connect("s-1"), "accepted"),
        ("identifier without it", ALL, connect("t-1"), "closed"),
        ("assigned identifier", (5,), connect(""), "accepted as s-"),
    ],
}


def observe(port, version, data):
    """What the broker answers before the PINGRESP that follows, or "closed"; reason codes only as granted or denied."""
    words = []
    with RawClient(port, version, connect=False) as client:
        client.send(data + packet(PINGREQ, 0, b""))
        try:
            while (got := client.receive()).kind != PINGRESP:
                code = getattr(got, "reasons", None) or [got.reason]
                if got.kind == DISCONNECT or (got.kind == CONNACK and got.reason):
                    return "closed"
                words.append("accepted" if got.kind == CONNACK else NAMES[got.kind])
                assigned = got.properties.get("assigned_client_identifier", "auto-")
                if not assigned.startswith("auto-"):
                    words.append("as " + "".join(assigned.partition("-")[:2]))
                if code[0] >= 0x80 or code == [1]:
                    words.append("denied" if code[0] >= 0x80 else "1")
        except Closed:
            return "closed"
    return " ".join(words)


@ternmq_only
@needs_mosquitto
class Differences(unittest.TestCase):
    SUBJECT = "OU=Plant\\, north,O=M\\C3\\83\\C2\\BCller,CN=device 1"

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        passwords, acl, psk = (os.path.join(folder, name) for name in ("passwd", "acl", "psk"))
        write_passwords(passwords, **{"ann": "a", "mary jo": "m", "twice": "old", "again": "new", "noted": "n"})
        with open(passwords, encoding="utf-8") as file:
            write_text(passwords, file.read().replace("again:", "twice:").rstrip() + ":a note\n")
        write_text(acl, "topic public\nuser noted\nuser ann\ntopic ann/1\nuser mary jo\ntopic write two words\n"
                        "user ann\ntopic ann/2\ntopic $aws/ann\ntopic $SYS/#\nuser twice\ntopic #\npattern dev/%c\n")
        write_text(psk, "twice:1111\ntwice:2222\nodd:abc\n")
        authority = Authority(folder)
        cert, key = authority.issue("server", "localhost")
        cls.ca = authority.cert
        cls.device = authority.issue("device", "device 1/O=Müller/OU=Plant, north")

        # Mosquitto's keys and ours.
        listeners = {
            "open": ([], {}),
            "files": ([f"password_file {passwords}", f"acl_file {acl}"], {"password_file": passwords, "acl_file": acl}),
            "acl alone": ([f"acl_file {acl}"], {"acl_file": acl}),
            "named": (["use_username_as_clientid true"], {"user_name_as_client_id": True}),
            "strict": (["allow_zero_length_clientid false", "max_qos 1"], {"allow_empty_client_id": False, "max_qos": 1}),
            "subject": ([f"cafile {cls.ca}", f"certfile {cert}", f"keyfile {key}", "require_certificate true",
                         "use_subject_as_username true", "use_username_as_clientid true"],
                        {"type": "mqtts", "user_name_as_client_id": True,
                         "tls": {"cert": cert, "key": key, "client_ca": cls.ca, "user_name": "subject"}}),
            "psk": (["psk_hint hint", f"psk_file {psk}"], {"type": "mqtts", "tls": {"psk_file": psk}}),
        }
        cls.theirs = {name: free_port() for name in listeners}
        lines = ["per_listener_settings true", *(["user root"] if os.getuid() == 0 else []), "message_size_limit 100"]
        for name, (keys, _) in listeners.items():
            lines += [f"listener {cls.theirs[name]} 127.0.0.1", "allow_anonymous true", *keys]
        mosquitto = Mosquitto()
        # per_listener_settings must come first. The listener that start() waits for comes last.
        mosquitto._make_config = lambda: [*lines, f"listener {mosquitto.port} 127.0.0.1"]
        cls.enterClassContext(mosquitto)
        cls.theirs["prefixed"] = cls.enterClassContext(Mosquitto(["clientid_prefixes s-", "auto_id_prefix s-"])).port

        ours = {name: keys for name, (_, keys) in listeners.items()}
        ours["prefixed"] = {"client_id_prefix": "s-", "assigned_id_prefix": "s-"}
        cls.broker = cls.enterClassContext(
            make_broker(ours, {"auth.allow_anonymous": True, "auth.deny_will": "drop", "mqtt.max_payload_size": 100}))
        cls.both = (("TernMQ", cls.broker.ports), ("Mosquitto", cls.theirs))

    def test_answers(self):
        for listener, cases in CASES.items():
            for name, versions, make, ours, *difference in cases:
                theirs, why = difference or (ours, "no difference is intended")
                if name in NEWLY_CHECKED and VERSION > (2, 0, 11):
                    theirs, why = "closed", FLAGS_31
                for version in versions:
                    with self.subTest(listener=listener, case=name, version=version):
                        self.assertEqual([observe(ports[listener], version, make(version)) for _, ports in self.both],
                                         [ours, theirs], why)

    def test_what_is_accepted_but_dropped_reaches_nobody(self):
        for name, ports in self.both:
            with self.subTest(name), RawClient(ports["open"]) as watcher:
                watcher.subscribe("secret")
                RawClient(ports["files"], will={"topic": "secret", "payload": "denied"}).cut()
                with RawClient(ports["open"], 4) as publisher:
                    publisher.publish_acked("secret", b"x" * 101)
                    publisher.publish_acked("secret", "end")
                watcher.expect_publish("end")

    def test_doubtful_lines_and_dropped_wills_are_logged(self):
        RawClient(self.broker.ports["files"], will={"topic": "secret"}).close()
        for words in ("passwd:4: listeners[1].password_file: duplicate user", "line 2: duplicate identity",
                      "line 3: the key has an odd number of digits", "will ignored"):
            self.broker.await_lines(words)

    def test_a_certificates_subject_is_the_same_user_name(self):
        for name, ports in self.both:
            with self.subTest(name):
                output = run(["mosquitto_pub", "-h", "127.0.0.1", "-p", str(ports["subject"]), "--cafile", self.ca,
                              "--cert", self.device[0], "--key", self.device[1], "-V", "5", "-d", "-u", "other", "-t", "a", "-n"])
                self.assertIn(f"Client {self.SUBJECT} received CONNACK (0)", output.decode())

    def test_pre_shared_keys(self):
        for name, ports in self.both:
            for identity, key, accepted in (("twice", "1111", True), ("twice", "2222", False), ("odd", "abc", True)):
                with self.subTest(name, identity=identity, key=key):
                    output = run(["mosquitto_pub", "-h", "127.0.0.1", "-p", str(ports["psk"]), "--psk-identity", identity,
                                  "--psk", key, "-d", "-t", "a", "-n"], expect=None)
                    self.assertEqual(b"received CONNACK (0)" in output, accepted)


if __name__ == "__main__":
    main()
