# Braid, Apache-2.0.
#
# The clients that people have, over TLS. All of them check the certificate, which has `localhost` and no address.
import os
import queue
import re
import xml.etree.ElementTree

import paho.mqtt.client as paho
import pika

from tls_case import HOST, PATIENCE_S, TlsCase, run, showing


class TlsClientsTest(TlsCase):
    def braid(self, *words, host="localhost"):
        return run(self.broker.binary, *words, "--broker", f"https://{host}:{self.ports['http']}")

    def kcat(self, *words, host="localhost", **options):
        return self.output(run("kcat", "-b", f"{host}:{self.ports['kafka']}", "-X", "security.protocol=ssl", "-X",
                               f"ssl.ca.location={self.ca}", "-m", PATIENCE_S, *words, **options))

    def output(self, ran):
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return ran.stdout

    def test_from_mosquitto_pub_to_a_group_of_kcat_without_any_plain_port(self):
        self.start(*(f"listeners.{name}.port=off" for name in self.ports))
        self.assertEqual(re.findall(r"(\w+) on 127", self.broker.text()), [f"{name}_tls" for name in self.ports])
        self.output(self.braid("topic", "create", "sensors", "--ca", self.ca))
        self.output(run("mosquitto_pub", "-h", "localhost", "-p", self.ports["mqtt"], "--cafile", self.ca, "-q", 1,
                        "-t", "sensors/a", "-m", "21.5"))
        lines = "".join(os.urandom(500).hex() + "\n" for _ in range(5000))
        self.kcat("-P", "-t", "sensors", input=lines)
        self.assertTrue(self.kcat("-G", "g", "-X", "auto.offset.reset=earliest", "-c", 5001, "sensors") == "21.5\n" + lines)

    def test_kafka_names_what_was_dialled(self):
        self.start(*showing(self.authority.issue("localhost", address=HOST)), "kafka.advertised=localhost:1")
        for host in ("localhost", HOST):
            self.assertIn(f"broker 1 at {host}:{self.ports['kafka']}", self.kcat("-L", host=host))

    def test_advertised_tls_is_for_the_tls_port_alone(self):
        self.start("kafka.advertised_tls=localhost:2")
        self.assertIn("broker 1 at localhost:2 ", self.kcat("-L"))
        plain = f"{HOST}:{self.broker.ports['kafka']}"
        self.assertIn(f"broker 1 at {plain}", self.output(run("kcat", "-b", plain, "-m", PATIENCE_S, "-L")))

    def test_paho_directly_and_over_both_ports_for_websocket(self):
        self.start("listeners.mqtt_websocket.enabled=true", "listeners.mqtt_websocket.port=off",
                   "listeners.mqtt_websocket.tls_port=0")
        own_port = int(re.search(r"mqtt_websocket_tls on [\d.]+:(\d+)", self.broker.text())[1])
        for transport, port in (("tcp", self.ports["mqtt"]), ("websockets", self.ports["http"]), ("websockets", own_port)):
            payload, received = os.urandom(100_000), queue.Queue()
            client = paho.Client(transport=transport)
            client.tls_set(self.ca)
            client.on_connect = lambda *_: client.subscribe("echo", 2)
            client.on_subscribe = lambda *_: client.publish("echo", payload, 2)
            client.on_message = lambda _, __, message: received.put(message.payload)
            client.connect("localhost", port)
            client.loop_start()
            self.assertEqual(received.get(timeout=PATIENCE_S), payload)
            client.disconnect()
            client.loop_stop()

    def test_pika_with_a_certificate_of_its_own(self):
        self.start(f"tls.client_ca={self.ca}")
        options = pika.SSLOptions(self.context(self.authority.issue("service")), "localhost")
        with pika.BlockingConnection(pika.ConnectionParameters(HOST, self.ports["amqp"], ssl_options=options)) as connection:
            channel, body = connection.channel(), os.urandom(3 << 20)
            channel.queue_declare("work", durable=True)
            channel.confirm_delivery()
            channel.basic_publish("", "work", body)
            self.assertTrue(channel.basic_get("work")[2] == body)

    def test_the_commands_check_the_broker_and_show_their_certificate(self):
        self.start(f"tls.client_ca={self.ca}")
        operator = self.authority.issue("operator")
        own = ("--certificate", operator.certificate, "--key", operator.key)
        self.output(self.braid("topic", "list", "--ca", self.ca, *own))
        for ran, said in ((self.braid("health", *own), "unknown CA"),
                          (self.braid("health", "--ca", self.ca, *own, host=HOST), "does not match that host"),
                          (self.braid("health", "--ca", self.ca), "whether it requires --certificate"),
                          (self.braid("health", "--certificate", self.ca, "--key", self.ca), "and its key"),
                          (run(self.broker.binary, "health", "--ca", self.ca), "need --broker https://")):
            self.assertGreater(ran.returncode, 0)
            self.assertIn(said, ran.stderr)

    def test_a_slow_curve_is_only_for_who_knows_no_quick_one(self):
        self.start(*showing(self.authority.issue("localhost", rsa_bits=2048)))
        for version in ("-tls1_2", "-tls1_3"):
            for offered, taken in (("P-384:X25519", "X25519"), ("P-384", "ECDH, secp384r1")):
                self.assertIn(f"Temp Key: {taken}", self.output(run(
                    "openssl", "s_client", "-connect", f"{HOST}:{self.ports['mqtt']}", version, "-groups", offered, input="")))

    def test_sslscan_finds_nothing_weak(self):
        self.start(*showing(self.authority.issue("localhost", rsa_bits=2048)))  # old ciphers need RSA
        found = xml.etree.ElementTree.fromstring(self.output(
            run("sslscan", "--xml=-", f"--timeout={PATIENCE_S}", f"{HOST}:{self.ports['mqtt']}")))
        self.assertEqual({each.get("version") for each in found.iterfind(".//protocol[@enabled='1']")}, {"1.2", "1.3"})
        ciphers = [each.get("cipher") for each in found.iter("cipher")]
        self.assertEqual(len(ciphers), 6, ciphers)
        for cipher in ciphers:
            self.assertRegex(cipher, r"^(TLS_|ECDHE-).*(GCM|POLY1305)")
        self.assertGreaterEqual(min(int(each.get("bits")) for each in found.iter("group")), 128)
        self.assertEqual(found.find(".//renegotiation").get("supported"), "0")
        self.assertEqual({each.get("vulnerable") for each in found.iter("heartbleed")}, {"0"})
