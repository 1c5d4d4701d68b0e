"""A bridge dials a real broker: protocol versions, transports, credentials, addresses and the state topic."""

from bridge_case import NAME, STATE_TOPIC, BridgeCase, make_bridge, make_payloads, make_rule, make_url
from harness import free_port, main, needs, run
from support.bridge_log import CONNECTED, FAILED, BridgeLog
from support.certificates import Authority
from support.mosquitto import needs_mosquitto


@needs_mosquitto
class VersionTest(BridgeCase):
    def check_version(self, version, mosquitto_protocol):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(remote.port, version=version))
        self.assert_carries_both_ways(local, remote)
        self.assertIn(f" as {NAME} ({mosquitto_protocol}, c0, k60", remote.log())

        # Mosquitto drops what exceeds its queue of 1,000 for the bridge, so its publishers are paced.
        self.assert_streams_arrive([(local, remote, "out/burst/1", 1, 2000), (local, remote, "out/burst/2", 2, 2000),
                                    (remote, local, "in/burst/1", 1, 400), (remote, local, "in/burst/2", 2, 400)], 2000)
        self.assertEqual(BridgeLog(local).find(FAILED), [])

    def test_mqtt_5_carries_bursts_both_ways(self):
        self.check_version("5.0", "p5")

    def test_mqtt_311_carries_bursts_both_ways(self):
        self.check_version("3.1.1", "p2")

    def test_the_default_is_mqtt_5(self):
        remote = self.make_mosquitto().start()
        local = self.start_connected(make_bridge(f"mqtt://localhost:{remote.port}", client_id="plant-7",
                                                 state={"topic": STATE_TOPIC}))
        self.assert_carries_both_ways(local, remote)
        self.assertIn(" as plant-7 (p5, c0", remote.log())


@needs_mosquitto
@needs("openssl")
class TransportTest(BridgeCase):
    def start_tls_mosquitto(self, authority, **certificate):
        cert, key = authority.issue("server", "localhost", **certificate)
        return self.make_mosquitto(tls={"cafile": authority.cert, "certfile": cert, "keyfile": key,
                                        "require_certificate": "true", "use_identity_as_username": "true"}).start()

    def make_client_tls(self, authority):
        cert, key = authority.issue("client", "plant-7")
        return {"ca": authority.cert, "cert": cert, "key": key}

    def assert_rejects_certificate(self, remote, tls):
        local = self.start_disconnected(make_bridge(make_url(remote.tls_port, "mqtts"), tls=tls))
        failure = self.await_log(local, FAILED, bridge=NAME, address=make_url(remote.tls_port, "mqtts"))[0]
        self.assertRegex(failure["error"], "(?i)certificate")
        self.assertNotIn(f" as {NAME} ", remote.log())
        return local

    def test_tls_with_a_client_certificate(self):
        authority = Authority(self.folder)
        remote = self.start_tls_mosquitto(authority)
        local = self.start_connected(make_bridge(make_url(remote.tls_port, "mqtts"), tls=self.make_client_tls(authority)))
        self.assert_carries_both_ways(local, remote)
        self.assertIn("u'plant-7'", remote.log())

    def test_a_certificate_of_another_ca_is_rejected(self):
        authority = Authority(self.folder)
        self.assert_rejects_certificate(self.start_tls_mosquitto(authority),
                                        {**self.make_client_tls(authority), "ca": Authority(self.folder, "other").cert})

    def test_a_certificate_for_another_name_needs_server_name(self):
        authority = Authority(self.folder)
        remote, tls = self.start_tls_mosquitto(authority, san="DNS:central.test"), self.make_client_tls(authority)
        local = self.assert_rejects_certificate(remote, tls)
        self.reload_bridges(local, make_bridge(make_url(remote.tls_port, "mqtts"), tls={**tls, "server_name": "central.test"}))
        self.await_state(local, b"1")

    def test_without_verify_name_only_the_ca_counts(self):
        authority = Authority(self.folder)
        remote = self.start_tls_mosquitto(authority, san="DNS:central.test")
        tls = {**self.make_client_tls(authority), "verify_name": False}
        local = self.assert_rejects_certificate(remote, {**tls, "ca": Authority(self.folder, "other").cert})
        self.reload_bridges(local, make_bridge(make_url(remote.tls_port, "mqtts"), tls=tls))
        self.await_state(local, b"1")

    def test_tls_with_a_pre_shared_key(self):
        keys = self.write_file("keys", "plant-7:00112233445566778899aabbccddeeff\n")
        remote = self.make_mosquitto([f"psk_file {keys}"], tls={"psk_hint": "central", "use_identity_as_username": "true"})
        local = self.start_connected(make_bridge(make_url(remote.start().tls_port, "mqtts"), tls={"psk_file": keys}))
        self.assert_carries_both_ways(local, remote)
        self.assertIn("u'plant-7'", remote.log())

    def test_websocket(self):
        port = free_port()
        remote = self.make_mosquitto([f"listener {port} 127.0.0.1", "protocol websockets", "socket_domain ipv4"]).start()
        local = self.start_connected(make_bridge(make_url(port, "ws") + "/mqtt"))
        self.assert_carries_both_ways(local, remote)
        self.assert_streams_arrive([(local, remote, "out/large", 1, 3), (remote, local, "in/large", 1, 3)], 3, size=70_000)


@needs("openssl")
class SecondTernMqTest(BridgeCase):
    def check_secure_bridge(self, scheme, **keys):
        """Returns the two brokers; `remote` is the port of the remote's plain listener."""
        authority, secure_port, remote = Authority(self.folder), free_port(), free_port()
        cert, key = authority.issue("server", "localhost")
        self.start(config_text=f"""
            node: {{data_dir: "{{data_dir}}", threads: 2}}
            auth: {{allow_anonymous: true}}
            admin: {{http: "127.0.0.1:{{admin_port}}"}}
            listeners:
              - {{type: mqtt, bind: "127.0.0.1:{remote}"}}
              - {{type: {scheme}, bind: "127.0.0.1:{secure_port}", tls: {{cert: "{cert}", key: "{key}"}}}}
            """)
        local = self.start_connected(make_bridge(make_url(secure_port, scheme), tls={"ca": authority.cert}, **keys))
        self.assert_carries_both_ways(local, remote)
        self.await_state(remote, b"1")
        return local, remote

    def test_plain_clients_exchange_messages_over_tls(self):
        self.check_secure_bridge("mqtts")

    def test_plain_clients_exchange_messages_over_secure_websocket_with_mqtt_311(self):
        self.check_secure_bridge("wss", version="3.1.1")

    def test_large_messages_both_ways_at_once_do_not_deadlock(self):
        remote = self.start_ternmq()
        local = self.start_connected(make_bridge(remote.port))
        self.assert_streams_arrive([(local, remote, "out/1", 1, 100), (local, remote, "out/2", 2, 100),
                                    (remote, local, "in/1", 1, 100), (remote, local, "in/2", 2, 100)], 100, size=200_000)
        self.assertEqual(BridgeLog(local).find(FAILED), [])


@needs_mosquitto
class CredentialsTest(BridgeCase):
    @needs("mosquitto_passwd")
    def test_a_wrong_password_is_logged_and_the_file_is_read_again_at_each_dial(self):
        passwords = self.write_file("passwords", "plant-7:correct horse\n")
        run(["mosquitto_passwd", "-U", passwords])
        remote = self.make_mosquitto([f"password_file {passwords}"]).start()
        subscriber = self.connect(remote, "out/#")
        local = self.start_disconnected(make_bridge(remote.port, user_name="plant-7",
                                                    password_file=self.write_file("secret", "battery staple\n")))
        self.publish(local, "out/a", *make_payloads(3))
        self.assertRegex(self.await_log(local, FAILED)[0]["error"], "(?i)not authori[sz]ed|password")

        self.write_file("secret", "correct horse\n")
        self.assertEqual(subscriber.read_payloads(3), make_payloads(3))
        self.assertRegex(remote.log(), rf" as {NAME} \(p5, .*u'plant-7'")
        self.assertNotRegex(local.log(), "battery staple|correct horse")


@needs_mosquitto
class AddressTest(BridgeCase):
    def test_the_second_address_is_used_until_the_first_is_back(self):
        first, second = self.make_mosquitto(), self.make_mosquitto().start()
        local = self.start_connected(make_bridge([make_url(first.port), make_url(second.port)]))
        self.await_log(local, FAILED, address=make_url(first.port))
        self.assert_carries_both_ways(local, second)

        self.await_state(first.start(), b"1")
        self.await_state(second, b"0")
        self.await_state(local, b"1")
        self.assert_carries_both_ways(local, first)
        self.assertEqual([event["address"] for event in self.await_log(local, CONNECTED, 2)],
                         [make_url(second.port), make_url(first.port)])

    def test_round_robin_moves_on_when_a_connection_is_lost(self):
        first, second = self.make_mosquitto().start(), self.make_mosquitto().start()
        local = self.start_connected(make_bridge([make_url(first.port), make_url(second.port)], round_robin=True))
        self.assert_carries(local, first, "out/a")
        first.kill()
        self.await_state(second, b"1")
        self.assert_carries(local, second, "out/b")


@needs_mosquitto
class StateTopicTest(BridgeCase):
    def read_retained_state(self, broker):
        message = self.connect(broker, STATE_TOPIC).read()
        self.assertTrue(message.retain)
        return message.payload

    def test_both_sides_follow_the_connection(self):
        remote = self.make_mosquitto()
        local = self.start_disconnected(make_bridge(remote.port))
        for broker in (remote.start(), local):
            self.await_state(broker, b"1")
            self.assertEqual(self.read_retained_state(broker), b"1")

        remote.kill()
        self.await_state(local, b"0")
        self.await_state(remote.start(), b"1")

        local.stop()
        self.await_state(remote, b"0")
        local.start_again().await_ready()
        self.await_state(remote, b"1")
        self.await_state(local, b"1")

        local.kill()
        self.await_state(remote, b"0")
        self.assertEqual(self.read_retained_state(remote), b"0")
        remote.kill()
        self.await_state(local.start_again().await_ready(), b"0")

    def test_a_custom_topic_that_is_local_only(self):
        remote = self.make_mosquitto().start()
        subscriber = self.connect(remote, "#", "$SYS/broker/connection/#")
        local = self.start_ternmq(make_bridge(remote.port, make_rule("out/#"), state={"topic": "links/up", "remote": False}))
        self.await_state(local, b"1", "links/up")
        self.publish(local, "out/a", b"first")
        self.assertEqual(subscriber.read_until(b"first"), [])


if __name__ == "__main__":
    main()
