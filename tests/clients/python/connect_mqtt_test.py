# Braid, Apache-2.0.
#
# Connectors to and from MQTT, with Mosquitto.
import getpass
import shutil
import signal
import socket
import subprocess
import threading

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from authority import Authority
from broker import HOST, eventually, unique
from connect_case import PATIENCE_S, Server, free_port, reading
from connect_peer_case import PASSWORD, PeerCase, number_in

CONNACK = b"\x20\3\0\0\0"


class Mosquitto(Server):
    def __init__(self, folder, more):
        port, self.saved = free_port(), folder / "mosquitto.db"
        (folder / "mosquitto.conf").write_text(f"""user {getpass.getuser()}
persistence true
persistence_location {folder}/
max_queued_messages 0
queue_qos0_messages true
set_tcp_nodelay true
log_type all
allow_anonymous true
listener {port} {HOST}
{more}
""")
        super().__init__([shutil.which("mosquitto", path="/usr/sbin:/usr/bin"), "-c", folder / "mosquitto.conf"], port)

    def save(self):
        """It acknowledges what it has in memory only, and writes that down now and then."""
        self.saved.unlink(missing_ok=True)
        self.process.send_signal(signal.SIGUSR1)
        eventually(self.saved.exists, "Mosquitto has saved")


class Mqtt(PeerCase):
    def mosquitto(self, more=""):
        self.far = Mosquitto(self.folder, more)
        self.addCleanup(self.far.stop)
        self.port = self.far.start().port

    def client(self, names=None, qos=1):
        """With a lasting session. `got` has its messages."""
        client, ready = paho.Client(unique("test"), protocol=paho.MQTTv5), threading.Event()
        client.got = []
        client.on_message = lambda _, __, message: client.got.append(message)
        client.on_subscribe = lambda *_: ready.set()
        client.reconnect_delay_set(0.1, 0.1)
        lasting = Properties(PacketTypes.CONNECT)
        lasting.SessionExpiryInterval = 3600
        client.connect(HOST, self.port, keepalive=3600, clean_start=False, properties=lasting)
        client.loop_start()
        self.addCleanup(client.loop_stop)
        self.addCleanup(client.disconnect)
        if names:
            client.subscribe(names, qos)
            self.assertTrue(ready.wait(PATIENCE_S))
        return client

    def send(self, name, payloads, **more):
        client = paho.Client(protocol=paho.MQTTv5)
        client.connect(HOST, self.port)
        client.socket().setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for sent in [client.publish(name, each, 1, **more) for each in payloads]:
            while not sent.is_published():
                self.assertEqual(client.loop(1), 0)
        client.disconnect()

    def send_numbers(self, numbers):
        self.send("orders/7", [reading(each)[1] for each in numbers])

    def source(self, preset="mqtt-source", port=None, **changes):
        name = self.connector(preset, port or self.port, **changes)
        wanted = changes.get("topics", "orders/#")
        self.wait_for(name, lambda status: str(status["positions"]).count(wanted) == changes.get("tasks", 1))
        return name

    def test_names_and_properties_at_each_qos_and_version(self):
        self.mosquitto("max_packet_size 3000")
        far = self.client("site7/#", 2)
        self.topic("sensors")
        headers = [("unit", b"C"), ("braid.content-type", b"text/plain"), ("bytes", b"\xff")]
        self.produce("sensors", [("a/1", str(n), headers) for n in range(60)])
        for version, qos in ("5", 0), ("5", 1), ("5", 2), ("3.1.1", 1), ("3.1.1", 2):
            far.got.clear()
            self.connector("mqtt", self.port, name=f"v{version[0]}-{qos}", version=version, qos=qos)
            eventually(lambda: len(far.got) >= 60)
            self.assertEqual([(each.topic, each.qos, int(each.payload)) for each in far.got], [("site7/a/1", qos, n) for n in range(60)])
            self.assertEqual(far.got[0].properties.json(), {"ContentType": "text/plain", "UserProperty": [("unit", "C")]} if version == "5" else {})
        self.topic("odd")
        self.produce("odd", [("a/#", "wildcard"), ("a", "x" * 4000), ("a", "fine")])
        letters = self.dead_letters(self.connector("mqtt", self.port, **{"from.topics": "odd"}), 2)
        self.assertRegex(str([reason for _, reason in letters]), "not a valid MQTT topic.*too large")
        eventually(lambda: far.got[-1].payload == b"fine")
        name = self.connector("mqtt", self.port, name="parts", topic="d-${payload.id}", retain=True, **{"from.topics": "odd"})
        self.assertEqual(self.drained(name)["messages"], 0)

    def test_a_source_keeps_its_session_through_probes_and_follows_its_settings(self):
        self.mosquitto()
        properties = Properties(PacketTypes.PUBLISH)
        properties.UserProperty, properties.ResponseTopic = ("a", "b"), "answers/1"
        self.send("orders/kept", ["retained"], retain=True)
        self.source(qos=2)
        self.assertEqual(self.complaint("mqtt-source", self.port), "")
        self.send("orders/1", ["first"], properties=properties)
        self.assertEqual([(each.key(), each.value(), sorted(each.headers() or [])) for each in self.records("orders", 2)],
                         [(b"orders/kept", b"retained", []), (b"orders/1", b"first", [("a", b"b"), ("braid.reply-to", b"answers/1")])])
        self.assertNotIn("already connected", self.far.text())
        self.source(topics="other/#", version="3.1.1")
        self.send("orders/1", ["no longer"])
        self.send("other/1", ["second"])
        got = self.records("orders", lambda got: got and got[-1].value() == b"second")
        self.assertNotIn(b"no longer", [each.value() for each in got])
        self.source(name="shared", tasks=2, topics="orders/7", **{"to.topic": "shared"})
        self.send_numbers(range(100))
        self.assert_all_here("shared", 100, once=True)
        self.assertEqual(self.post_file("apply", self.status("shared")["settings"] | {"tasks": 1})[1]["code"], "fewer_tasks")

    def test_a_source_counts_a_gap_when_its_session_is_gone(self):
        self.mosquitto()
        name = self.source()
        self.send_numbers(range(3))
        self.assertEqual(self.wait_for(name, lambda status: status["messages"] == 3)["gaps"], 0)
        self.far.kill()
        self.far.start()
        self.assert_gap(name, "dropped the session")
        self.assertIn(f'braid_extension_connect_gaps_total{{connector="{name}"}} 1', self.http("GET", "/metrics")[1])

    def test_a_sink_loses_nothing_when_mosquitto_is_killed(self):
        self.mosquitto()
        far = self.client("site7/#", 0)  # so it gets each before Mosquitto acknowledges it
        self.far.save()
        self.topic("sensors", 2)
        self.kill_the_target(self.connector("mqtt", self.port), "sensors", self.far, lambda: [number_in(each.payload) for each in far.got])

    def test_a_source_loses_nothing_when_either_is_killed(self):
        self.mosquitto()
        name, kill = self.source(), self.far.kill
        self.far.kill = lambda: (self.far.save(), kill())
        self.kill_braid(name, "orders", self.send_numbers, self.kill_the_origin(name, "orders", self.far, self.send_numbers))

    def test_silence_is_noticed_and_idle_connections_are_no_trouble(self):
        self.mosquitto()
        self.topic("sensors")
        self.produce("sensors", [reading(0)])
        source = self.source(topics="site7/#", keep_alive="1s", timeout="1s")
        sink = self.connector("mqtt", self.port, timeout="1s")
        self.stand_still(self.far, [sink, source], lambda: self.produce("sensors", [reading(1)]))
        self.assert_all_here("orders", 2)
        self.topic("rare")
        self.produce("rare", [reading(2)])
        idle = self.connector("mqtt", self.port, name="idle", **{"from.topics": "rare"})
        self.drained(idle)
        usurper = paho.Client("braid-idle")
        usurper.connect(HOST, self.port)
        eventually(lambda: "as braid-idle (p2" in self.far.text())
        before = self.logs(idle)
        self.produce("rare", [reading(3)])
        self.assert_all_here("orders", 4)
        self.assertEqual(self.logs(idle), before)

    def test_each_service_logs_in_its_way(self):
        authority, encrypted, mutual = Authority(self.folder, "far"), free_port(), free_port()
        identity, site = authority.issue("localhost", address=HOST), authority.issue("site")
        subprocess.run(["mosquitto_passwd", "-b", "-c", self.folder / "users", "braid", PASSWORD], check=True)
        tls = f"certfile {identity.certificate}\nkeyfile {identity.key}\ncafile {authority.certificate}"
        self.mosquitto(f"password_file {self.folder}/users\nlistener {encrypted} {HOST}\n{tls}\n"
                       f"listener {mutual} {HOST}\n{tls}\nrequire_certificate true\nuse_identity_as_username true")
        trust = {"tls.ca": authority.certificate}
        shown = trust | {"tls.certificate": site.certificate, "tls.key": site.key}
        self.source("aws-iot-core-source", mutual, topics="sensors/#", **shown)
        self.topic("sensors")
        self.publish("sensors/1", ["x" * 100_000])
        self.example("emqx", servers=f"{HOST}:{free_port()},{HOST}:{self.port}")
        self.connector("hivemq", encrypted, **trust), self.connector("aws-iot-core", mutual, **shown)
        self.drained(self.connector("mosquitto", self.port))
        self.assertEqual([(each.key(), len(each.value())) for each in self.records("orders", 4)], [(b"sensors/1", 100_000)] * 4)
        late = self.client("sensors/#")
        self.assertTrue(eventually(lambda: late.got)[0].retain)
        self.assertIn("connection is refused", self.complaint("hivemq", encrypted, password="wrong", **trust))
        self.assertIn("certificate of", self.complaint("hivemq", encrypted))
        self.assertIn(f"{HOST}:{mutual}", self.complaint("hivemq", mutual, **trust))

    def test_a_batch_gets_through_a_quota_that_is_smaller(self):
        self.topic("sensors")
        self.produce("sensors", map(reading, range(4)))
        first_is_taken, second_is_over_quota = b"\x40\2\0\1", b"\x40\3\0\2\x97"
        name = self.connector("mqtt", self.liar(CONNACK, first_is_taken + second_is_over_quota))
        status = self.wait_for(name, lambda status: status["messages"] == 4)
        self.assertEqual(status["dead_letters"], 0)

    def test_what_was_acknowledged_before_a_connection_failed_is_not_sent_again(self):
        self.topic("sensors")
        self.produce("sensors", map(reading, range(3)))
        first_is_taken = b"\x40\2\0\1"
        self.drained(self.connector("mqtt", self.liar(CONNACK, first_is_taken), timeout="500ms"))

    def test_what_a_server_says_is_not_believed(self):
        self.assertIn("the broker's packet", self.complaint("mqtt", self.liar(b"HTTP/1.1 400 Bad Request\r\n\r\n")))
        self.complains(self.connector("mqtt-source", self.liar(CONNACK, b"\x32\xff\xff\xff\x7f\0\1a\0\1\0")), "too large")
        self.complains(self.connector("mqtt-source", self.liar(CONNACK, b"\x90\4\0\1\0\0"), name="weak"), "only QoS 0")
