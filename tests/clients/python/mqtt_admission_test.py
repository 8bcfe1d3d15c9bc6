# Braid, Apache-2.0.
#
# Who gets in, and by which way (docs/mqtt.md): bans, rates, redirection, proxies and further listeners.
import json
import socket
import ssl
import stat
import struct
import time

import paho.mqtt.client as paho
import pika

from broker import HOST, eventually
from mqtt_case import *
from tls_case import PATIENCE_S


class Admission(MqttCase):
    def comes_in_soon(self, client_id):
        """How often it was banned before."""
        for refusals in range(200):
            if (code := self.paho(client_id).code) == 0:
                return refusals
            self.assertEqual(code, BANNED)
            time.sleep(0.2)
        self.fail("the ban does not end")

    def test_bans_that_are_added_at_once_all_hold(self):
        self.start()
        self.sh("seq 12 | xargs -P 12 -n 1 braid ban add --client")
        self.assertEqual(sorted(int(each["client"]) for each in self.json("braid ban list")), list(range(1, 13)))

    def test_bans_by_user_address_and_pattern_outlive_a_crash_and_end(self):
        self.start()
        self.sh("braid ban add --of-user eve --reason spam; braid ban add --from 127.0.1.0/24; "
                "braid ban add --client-pattern 'bot-[0-9]+' --user-pattern 'a.*'")
        self.assertIn("not a regular expression", self.sh("braid ban add --client-pattern '('", code=1))
        self.broker.restart(by_force=True)
        codes = [self.paho(user="eve").code, self.paho(source="127.0.1.9").code, self.paho("bot-7", user="ada").code,
                 self.paho("bot-7", user="bob").code, self.paho("bot-7x", user="ada").code, self.paho(source="127.0.2.9").code]
        self.assertEqual(codes, [BANNED] * 3 + [0] * 3)
        self.assertEqual(self.paho("old", user="eve", version=paho.MQTTv311).code, 5)
        self.assertEqual(self.metric('mqtt_turned_away_total{reason="banned"}'), 4)
        began = time.monotonic()
        self.sh("braid ban remove --of-user eve; braid ban add --client short --for 2s")
        self.comes_in_soon("short")
        self.assertGreater(time.monotonic() - began, 0.99)
        self.assertEqual(self.paho(user="eve").code, 0)
        self.assertEqual(len(self.json("braid ban list")), 2)
        self.assertEqual(self.paho("x" * 1025, user="ada").code, BANNED)

    def crowd_is_sent_away_by(self, name, value):
        """The change meets some before their CONNECT, some behind their CONNACK, and some between the two."""
        self.start({"node.loops": 1})
        change = json.dumps({"settings": {name: value}}).encode()
        dial = lambda port: self.enterContext(socket.create_connection((HOST, self.broker.ports[port]), PATIENCE_S))
        admin, crowd = dial("http"), [dial("mqtt") for _ in range(300)]
        admin.sendall(b"PATCH /api/v1/settings HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                      b"Content-Length: %d\r\n\r\n" % len(change))
        for number, connection in enumerate(crowd):
            connection.sendall(b"\x10\x0f\x00\x04MQTT\x04\x00\x00\x00\x00\x03%03d" % number)
            if number == len(crowd) // 2:
                admin.sendall(change)
        self.assertIn(b" 200 ", admin.makefile("rb").readline())
        for connection in crowd:
            connection.makefile("rb").read()  # to its end

    def test_a_ban_ends_clients_that_wait_for_their_connack(self):
        self.crowd_is_sent_away_by("mqtt.bans", json.dumps([{"address": HOST}]))

    def test_a_redirection_ends_clients_that_wait_for_their_connack(self):
        self.crowd_is_sent_away_by("mqtt.redirect", "elsewhere:1883")

    def test_a_flapping_client_comes_in_again_when_its_ban_is_over(self):
        self.start({"mqtt.flapping.connects": 1, "mqtt.flapping.ban": "1s"})
        self.assertEqual(self.paho("a").code, 0)
        began, refusals = time.monotonic(), self.comes_in_soon("a")
        self.assertGreater(time.monotonic() - began, 0.99)
        self.assertEqual(self.metric('mqtt_turned_away_total{reason="flapping"}'), refusals)

    def test_who_tries_until_a_rate_lets_it_in_does_not_flap(self):
        self.start({"mqtt.flapping.connects": 1, "mqtt.rates": [{"per": "user", "connections": 1}]})
        for name in "abc":
            eventually(lambda: self.paho(name, user="ada").code == 0, pause_s=0.1)

    def test_a_rate_is_shared_by_the_connections_of_a_user_or_a_listener(self):
        self.start({"listeners.more": [{"name": "guests", "port": 0}],
                    "mqtt.rates": [{"per": "user", "name": "ada", "messages": 100},
                                   {"per": "listener", "name": "guests", "messages": 100, "connections": 2}]})
        guests = port_of(self.broker, "guests")
        for options in {"port": guests}, {"user": "ada"}, {"user": "bob"}:
            pair, pauses, began = [self.paho(**options) for _ in range(2)], self.metric("mqtt_rate_pauses_total"), time.monotonic()
            if "port" in options:
                eventually(lambda: self.paho(**options).code == RATE_EXCEEDED, "a third within its time")
            for client in pair:
                self.assertEqual(client.publish_all([("a", "x")] * 80), [NO_SUBSCRIBERS] * 80)
                client.publish("a")  # waits, however many came in one read
            if options == {"user": "bob"}:
                self.assertEqual(self.metric("mqtt_rate_pauses_total"), pauses)
            else:
                self.assertGreater(time.monotonic() - began, 0.55)

    def test_connecting_again_gains_nothing_on_a_rate(self):
        self.start({"mqtt.rates": [{"per": "client", "bytes": 1000}]})
        began = time.monotonic()
        self.paho("a").publish("a", "x" * 1600)
        self.paho("a").publish("a")
        self.assertGreater(time.monotonic() - began, 0.55)

    def test_clients_are_sent_elsewhere_while_they_are_connected(self):
        self.start({"mqtt.redirect_is_permanent": "true"})
        client = self.paho()
        self.sh("braid settings set mqtt.redirect new.example:1883")
        self.assertEqual((client.ended(), client.disconnect.ServerReference), (SERVER_MOVED, "new.example:1883"))
        late = self.paho()
        self.assertEqual((late.code, late.connack.ServerReference), (SERVER_MOVED, "new.example:1883"))
        self.assertEqual(self.paho("old", version=paho.MQTTv311).code, 3)

    def test_max_qos_and_retain_available_are_told_and_held(self):
        self.start({"mqtt.max_qos": 0, "mqtt.retain_available": "false"})
        for qos, retain, code in (1, False, QOS_NOT_SUPPORTED), (0, True, RETAIN_NOT_SUPPORTED):
            client = self.paho()
            self.assertEqual((client.connack.MaximumQoS, client.connack.RetainAvailable, client.subscribe("a", 2)), (0, 0, 0))
            client.client.publish("a", "x", qos, retain)
            self.assertEqual(client.ended(), code)
            self.assertEqual(self.paho(will={"topic": "a", "qos": qos, "retain": retain}).code, code)
        self.assertEqual(self.metric('mqtt_turned_away_total{reason="unsupported"}'), 4)


class Listeners(MqttCase):
    def test_every_protocol_sees_its_client_behind_haproxy(self):
        protocols = "mqtt", "mqtt_websocket", "kafka", "amqp", "http"
        listeners = [{"name": f"lb-{it}", "protocol": it, "port": 0, "proxy_protocol": True} for it in protocols[1:]]
        self.start({"security.authentication": "off", "listeners.mqtt.proxy_protocol": "true", "listeners.more": listeners,
                    "limits.max_connections_per_address": 4}, tls=True)
        ports = {"mqtt": self.broker.ports["mqtt"], "tls": self.broker.tls_ports["mqtt"]} | {it: port_of(self.broker, f"lb-{it}") for it in protocols[1:]}
        context = ssl.create_default_context(cafile=self.broker.authority.certificate)
        for sends, source in ("send-proxy", "127.0.3.1"), ("send-proxy-v2", "127.0.3.2"):
            front = {name: self.running(haproxy(self.here, port, sends)).port for name, port in ports.items()}
            for name, options in ("mqtt", {}), ("tls", {"tls": context}), ("mqtt_websocket", {"transport": "websockets"}):
                self.assertEqual(self.paho(name + source, front[name], source=source, **options).code, 0)
            seen = self.json(f"braid client list --search {source} --broker {HOST}:{front['http']}")
            self.assertEqual([it["peer"].split(":")[0] for it in seen], [source] * 3)
            pika.BlockingConnection(pika.ConnectionParameters(HOST, front["amqp"])).close()
            self.assertIn(f"{HOST}:{front['kafka']}", self.sh(f"kcat -L -b {HOST}:{front['kafka']}").partition("brokers")[2])

    def test_a_header_is_needed_and_believed_of_proxies_only(self):
        self.start({"security.authentication": "off", "listeners.mqtt.proxy_protocol": "true", "listeners.proxies": HOST,
                    "limits.handshake_timeout": "3s"})
        connect, header = b"\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01a", b"PROXY TCP6 2001:db8::1 2001:db8::2 7 1883\r\n"

        def answer(source, *pieces):
            with socket.create_connection((HOST, self.broker.ports["mqtt"]), PATIENCE_S, (source, 0)) as connection:
                try:
                    for piece in pieces:
                        connection.sendall(piece)
                        time.sleep(0.01)
                    return connection.recv(4)
                except ConnectionError:
                    return b""

        self.assertEqual(answer(HOST, header[:9], header[9:] + connect), b"\x20\x02\0\0")
        self.assertEqual([answer(HOST, connect), answer(HOST, header[:9]), answer("127.0.0.2", header + connect)], [b""] * 3)
        self.assertEqual(self.metric('proxy_headers_total{outcome="refused"}'), 3)

    def test_a_connection_that_is_reset_before_it_is_accepted_does_not_pass_a_ban_of_its_address(self):
        self.start({"node.loops": 1})
        self.sh("braid ban add --from 127.0.0.2")
        reader = self.subscriber("a")
        with standing_still(self.broker.process):
            with socket.create_connection((HOST, self.broker.ports["mqtt"]), PATIENCE_S, ("127.0.0.2", 0)) as connection:
                connection.sendall(b"\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01a" b"\x30\x09\x00\x01abanned")
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.paho().publish("a", "allowed")
        self.assertEqual(reader.next(), ("a", "allowed"))

    def test_a_proxy_that_resets_its_check_is_not_taken_for_a_stranger(self):
        self.start({"security.authentication": "off", "listeners.mqtt.proxy_protocol": "true", "listeners.proxies": HOST, "node.loops": 1})
        with standing_still(self.broker.process), socket.create_connection((HOST, self.broker.ports["mqtt"])) as check:
            check.sendall(b"PROXY UNKNOWN\r\n")
            check.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.assertEqual(self.paho(port=self.running(haproxy(self.here, self.broker.ports["mqtt"], "send-proxy")).port).code, 0)
        self.assertEqual(self.metric('proxy_headers_total{outcome="refused"}'), 0)

    def test_unix_sockets_and_a_listeners_own_limit(self):
        mqtt, http = self.here / "mqtt.sock", self.here / "http.sock"
        self.start({"listeners.more": [{"name": "near", "path": str(mqtt), "path_users": "group"},
                                       {"name": "admin", "protocol": "http", "path": str(http)},
                                       {"name": "few", "port": 0, "max_connections": 1}]})
        self.broker.restart(by_force=True)  # which leaves the sockets behind
        self.assertEqual([stat.S_IMODE(it.stat().st_mode) for it in (mqtt, http)], [0o660, 0o600])
        self.sh(f"mosquitto_pub --unix {mqtt} -q 1 -r -t a -m near")
        self.assertEqual(self.sh(f"mosquitto_sub --unix {mqtt} -t a -C 1"), "near\n")
        self.assertIn("braid_healthy 1", self.sh(f"curl -s --unix-socket {http} http://localhost/metrics"))
        few = port_of(self.broker, "few")
        only = self.paho(port=few)
        self.assertNotEqual(self.tries(f"mosquitto_pub -p {few} -t a -n").returncode, 0)
        only.close()
        eventually(lambda: self.tries(f"mosquitto_pub -p {few} -t a -n").returncode == 0, "there is room again")
        self.assertEqual(self.broker.stop(), 0)
        self.assertFalse(mqtt.exists())
