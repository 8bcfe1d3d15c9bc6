# Braid, Apache-2.0.
#
# Braid's own bridge, towards Mosquitto and towards another Braid; and `braid migrate mosquitto`.
import getpass
import os
import socket
import unittest

import confluent_kafka

import launch
from authority import Authority
from broker import HOST, eventually
from mqtt_case import *
from tls_case import PATIENCE_S

TOPICS = [{"bridge": "hq", "filter": "#", "local_prefix": "up/", "remote_prefix": "site/7/"},
          {"bridge": "hq", "filter": "valve/+", "direction": "in", "local_prefix": "down/", "remote_prefix": "orders/"},
          {"bridge": "hq", "filter": "both/#", "direction": "both"}]


class Bridges(MqttCase):
    def mosquitto(self, more=""):
        return self.running(Server(self.here, "mosquitto", f"""user {getpass.getuser()}
persistence true
persistence_location {self.here}/
max_queued_messages 0
allow_anonymous true
listener {{port}} {HOST}
{more}""", "-c"))

    def bridge_to(self, address, settings={}, **more):
        self.start({"mqtt.bridges": [{"name": "hq", "address": address, **more}], "mqtt.bridge_topics": TOPICS, **settings})

    def state_is(self, state):
        watcher = self.subscriber("$SYS/broker/connection/hq/state")
        watcher.until(state)
        watcher.close()

    def test_prefixes_retained_messages_and_no_echo_in_every_version(self):
        for version in "5", "3.1.1", "3.1":
            with self.subTest(version):
                far = self.paho(port=(port := self.mosquitto().port))
                self.bridge_to(f"{HOST}:1,{HOST}:{port}", version=version)
                self.state_is("1")
                near = self.subscriber("#")
                far.subscribe("#")
                near.publish("up/t", "out", retain=True, UserProperty=("a", "b"))
                self.assertEqual([near.next(), far.next()], [("up/t", "out"), ("site/7/t", "out")])
                self.assertEqual(getattr(far.last.properties, "UserProperty", None), [("a", "b")] if version == "5" else None)
                self.assertEqual(self.subscriber("site/#", port=port).next(), ("site/7/t", "out"))
                far.publish("orders/other", "stays")
                far.publish("orders/valve/3", "in")
                self.assertEqual(near.next(), ("down/valve/3", "in"))
                far.until("in")
                for sender, payload in (near, "1"), (far, "2"), (near, "3"), (far, "4"):
                    sender.publish("both/x", payload)
                    self.assertEqual([near.next(), far.next()], [("both/x", payload)] * 2)

    def test_nothing_is_lost_while_either_side_is_away(self):
        hq = self.mosquitto()
        numbers = [str(number) for number in range(600)]
        self.subscriber("site/#", "far", port=hq.port, lasting=True).close()
        hq.stop()
        self.bridge_to(f"{HOST}:{hq.port}", version="3.1.1")
        self.state_is("0")
        self.subscriber("down/#", "near", lasting=True).close()
        self.paho().publish_all(("up/n", it) for it in numbers)
        self.broker.restart(by_force=True)
        hq.start()
        far = self.paho("far", port=hq.port, lasting=True)
        self.assertEqual([far.next()[1] for _ in numbers], numbers)

        self.state_is("1")
        self.broker.kill()
        far.publish_all(("orders/valve/1", it) for it in numbers)
        self.broker.start()
        near = self.paho("near", lasting=True)
        self.assertEqual([near.next()[1] for _ in numbers], numbers)

    def overflowed(self, limit, payloads):
        """The other broker is away while a topic takes more than the bridge's queue does."""
        hq = self.mosquitto()
        self.subscriber("site/#", "far", port=hq.port, lasting=True).close()
        hq.stop()
        self.bridge_to(f"{HOST}:{hq.port}", limit)
        self.sh("braid topic create up")
        self.state_is("0")
        self.paho().publish_all(("up/n", it) for it in payloads)
        return hq

    def test_it_catches_up_from_the_topic_when_its_queue_has_overflowed(self):
        numbers = [str(number) for number in range(3000)]
        hq = self.overflowed({"mqtt.max_queued_messages": 100}, numbers)
        self.paho().publish("up/state", "on", retain=True, UserProperty=("a", "b"))
        eventually(lambda: "will catch up from the topics" in self.broker.text())
        self.broker.restart(by_force=True)
        hq.start()
        far = self.paho("far", port=hq.port, lasting=True)
        self.assertEqual(far.until("on"), numbers)
        self.assertEqual(far.last.properties.UserProperty, [("a", "b")])
        self.assertEqual(self.subscriber("site/#", port=hq.port).next(), ("site/7/state", "on"))
        eventually(lambda: "it has caught up" in self.broker.text())
        self.paho().publish("up/n", "last")
        self.assertEqual(far.until("last"), [])

    def test_it_catches_up_when_the_bytes_of_its_queue_have_overflowed(self):
        payloads = [f"{number:1000}" for number in range(1000)]
        hq = self.overflowed({"mqtt.max_queued_bytes": 100_000}, payloads)
        hq.start()
        far = self.paho("far", port=hq.port, lasting=True)
        self.assertEqual(sorted(set(far.until(payloads[-1]))), payloads[:-1])

    def test_what_only_its_queue_still_has_goes_before_the_rest_of_the_topic(self):
        numbers = [str(number) for number in range(300)]
        hq = self.overflowed({"mqtt.max_queued_messages": 100}, numbers)
        eventually(lambda: "will catch up from the topics" in self.broker.text())
        self.sh("braid topic trim up --before 200 --yes")
        self.broker.restart(by_force=False)
        hq.start()
        far = self.paho("far", port=hq.port, lasting=True)
        self.assertEqual(far.until("299"), numbers[:100] + numbers[200:299])

    def test_catching_up_does_not_send_back_what_came_over_the_bridge(self):
        hq = self.mosquitto()
        self.bridge_to(f"{HOST}:{hq.port}", {"mqtt.max_queued_messages": 100})
        self.sh("braid topic create both")
        self.broker.restart(by_force=False)  # so that the bridge knows the topic from its start
        self.state_is("1")
        far, near = self.subscriber("both/#", "far", port=hq.port, lasting=True), self.subscriber("both/#")
        near.publish("both/x", "first")
        far.until("first")
        far.publish("both/x", "from there")
        near.until("from there")
        far.until("from there")
        numbers = [str(number) for number in range(500)]
        with standing_still(hq.process):
            self.paho().publish_all(("both/x", it) for it in numbers)
            eventually(lambda: "will catch up from the topics" in self.broker.text())
        self.assertEqual(set(far.until("499")) - {"first"}, set(numbers[:-1]))

    def test_a_new_one_brings_all_retained_messages_though_the_broker_ends_meanwhile(self):
        hq = self.mosquitto()
        hq.stop()
        self.start()
        near, numbers = self.paho(), {str(number) for number in range(400)}
        for number in numbers:
            near.publish(f"up/{number}", number, retain=True, qos=int(number) % 2)
        near.publish("behind/them", retain=True)
        self.broker.settings += [setting("mqtt.bridges", [{"name": "hq", "address": f"{HOST}:{hq.port}"}]), setting("mqtt.bridge_topics", TOPICS)]
        for _ in range(3):
            self.broker.restart(by_force=False)
            self.state_is("0")
        hq.start()
        far = self.subscriber("site/#", port=hq.port)
        self.assertEqual({far.next()[1] for _ in numbers}, numbers)

    def test_before_version_5_old_retained_messages_replace_none_that_waited_here(self):
        hq = self.mosquitto()
        self.bridge_to(f"{HOST}:{hq.port}", version="3.1.1")
        self.state_is("1")
        near, far = self.subscriber("both/#"), self.subscriber("both/#", port=hq.port)
        near.publish("both/x", "old", retain=True)
        far.until("old")
        hq.stop()
        self.state_is("0")
        near.publish("both/x", "new", retain=True)
        near.until("new")
        hq.start()
        self.assertEqual(near.next(), ("both/x", "new"))  # as the other has it when the bridge subscribes

    def test_nothing_is_lost_when_the_other_is_killed_under_load(self):
        hq = self.new_broker("mqtt.receive_maximum=5", "mqtt.max_packet_bytes=1KiB")
        hq.start()
        self.subscriber("site/#", "far", port=hq.ports["mqtt"], lasting=True).close()
        self.bridge_to(f"{HOST}:{hq.ports['mqtt']}")
        self.state_is("1")
        self.assertEqual(self.paho("$bridge/hq").code, 0x85)
        numbers = [str(number) for number in range(900)]
        self.paho().publish_all([("up/large", "x" * 2000), *(("up/n", it) for it in numbers)])
        hq.restart(by_force=True)
        far = self.paho("far", port=hq.ports["mqtt"], lasting=True)
        self.assertEqual(list(dict.fromkeys(far.until(numbers[-1]))), numbers[:-1])
        self.assertGreaterEqual(self.metric('mqtt_bridge_messages_total{outcome="dropped"}'), 1)
        self.assertGreaterEqual(self.metric("mqtt_bridge_failures_total"), 1)

    def test_what_is_beyond_the_limits_here_holds_nothing_up_and_no_limit_ends_its_session(self):
        hq = self.mosquitto()
        self.subscriber("site/#", "far", port=hq.port, lasting=True).close()
        hq.stop()
        self.bridge_to(f"{HOST}:{hq.port}", {"mqtt.max_topic_levels": 5, "mqtt.max_user_properties": 1, "mqtt.max_session_expiry_s": 0})
        self.state_is("0")
        self.paho().publish("up/a", "kept")
        hq.start()
        far = self.paho("far", port=hq.port, lasting=True)
        self.assertEqual(far.next(), ("site/7/a", "kept"))
        self.state_is("1")
        near = self.subscriber("both/#")
        far.publish("both/1/2/3/4/5")
        far.publish("both/a", UserProperty=[("a", "1"), ("b", "2")])
        far.publish("both/a", "last")
        self.assertEqual(near.until("last"), [])

    def test_what_is_too_large_for_its_topic_or_cannot_be_retained_here_holds_nothing_up(self):
        far = self.paho(port=(port := self.mosquitto().port))
        self.bridge_to(f"{HOST}:{port}", {"mqtt.max_retained_payload_bytes": 1500, "mqtt.max_retained_bytes": "16KiB"})
        self.sh("braid topic create down --config max.message.bytes=1024")
        self.state_is("1")
        near = self.subscriber("#")
        far.publish("orders/valve/1", "x" * 2000)
        payloads = ["x" * 2000, *(letter * 1400 for letter in "abcdefghijkl")]
        for number, payload in enumerate(payloads):
            far.publish(f"both/{number}", payload, retain=True)
        far.publish("both/a", "last")
        self.assertEqual(near.until("last"), payloads)
        self.assertGreaterEqual(self.metric('mqtt_not_retained_total{reason="limit"}'), 2)
        self.assertEqual([self.metric('mqtt_bridge_messages_total{outcome="dropped"}'), self.metric("mqtt_bridge_failures_total")], [1, 0])

    def test_its_session_stays_when_no_more_of_clients_are_kept(self):
        hq = self.mosquitto()
        self.subscriber("site/#", "far", port=hq.port, lasting=True).close()
        self.bridge_to(f"{HOST}:{hq.port}", {"mqtt.max_offline_sessions": 0})
        self.state_is("1")
        hq.stop()
        self.state_is("0")
        self.paho().publish("up/a", "kept")
        hq.start()
        far = self.paho("far", port=hq.port, lasting=True)
        self.state_is("1")
        self.paho().publish("up/a", "last")
        self.assertEqual(far.until("last"), ["kept"])

    def test_filters_that_are_taken_out_are_unsubscribed_from_at_both_brokers(self):
        hq = self.new_broker()
        hq.start()
        far = self.subscriber("site/#", port=hq.ports["mqtt"])
        self.bridge_to(f"{HOST}:{hq.ports['mqtt']}")
        self.state_is("1")
        self.subscriber("down/#", "near", lasting=True).close()
        self.broker.kill()
        far.publish("orders/valve/1", "waited")
        self.broker.settings = [*self.broker.settings, setting("mqtt.bridge_topics", TOPICS[:2])]
        self.broker.start()
        near = self.paho("near", lasting=True)
        self.assertEqual(near.next(), ("down/valve/1", "waited"))
        for sender in near, far:
            eventually(lambda: sender.publish("both/x") == NO_SUBSCRIBERS, "nobody has the filter", PATIENCE_S, 0.1)
        near.publish("up/a", "out")
        far.publish("orders/valve/1", "in")
        self.assertEqual([far.next()[1], near.next()[1]], ["out", "in"])

    def test_a_record_with_very_many_headers_holds_nothing_up(self):
        hq = self.new_broker("mqtt.max_user_properties=65535")
        hq.start()
        self.bridge_to(f"{HOST}:{hq.ports['mqtt']}")
        self.state_is("1")
        far = self.subscriber("both/last", port=hq.ports["mqtt"])
        producer = confluent_kafka.Producer({"bootstrap.servers": f"{HOST}:{self.broker.ports['kafka']}"})
        producer.produce("both", "crowded", headers=[("a", "")] * 65_536)
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        self.paho().publish("both/last", "last")
        self.assertEqual(far.until("last"), [])

    def test_names_may_be_as_deep_as_the_setting_says(self):
        hq = self.new_broker("mqtt.max_topic_levels=200")
        hq.start()
        self.bridge_to(f"{HOST}:{hq.ports['mqtt']}", {"mqtt.max_topic_levels": 200})
        self.state_is("1")
        near, far = self.subscriber("both/#"), self.subscriber("both/#", port=hq.ports["mqtt"])
        deep = "both" + "/a" * 150
        for sender in near, far:
            sender.publish(deep, "deep")
            sender.publish(deep[:6], "last")
            self.assertEqual([near.until("last"), far.until("last")], [["deep"]] * 2)

    def test_a_message_beyond_a_quota_there_is_sent_again(self):
        hq = self.new_broker("limits.max_delayed_bytes=1KiB")
        hq.start()
        far = self.subscriber("a", port=hq.ports["mqtt"])
        self.bridge_to(f"{HOST}:{hq.ports['mqtt']}", {"mqtt.bridge_topics": [{"bridge": "hq", "filter": "a", "remote_prefix": "$delayed/1/"}]})
        self.state_is("1")
        near, payloads = self.paho(), [letter * 600 for letter in "abc"]

        def one_was_refused():  # unless the first has left before the last comes
            for payload in payloads:
                near.publish("a", payload)
            self.assertEqual(set(far.until(payloads[-1])), set(payloads[:-1]))
            return self.metric("mqtt_bridge_failures_total") >= 1

        eventually(one_was_refused)

    @unittest.skipUnless(os.environ.get("BRAID_LONG"), "it takes two minutes")
    def test_a_message_beyond_a_quota_is_dropped_only_if_those_behind_it_are_taken(self):
        hq = self.enterContext(socket.create_server((HOST, 0)))
        hq.settimeout(PATIENCE_S)
        self.bridge_to(f"{HOST}:{hq.getsockname()[1]}", {"mqtt.bridge_topics": TOPICS[:1]})
        self.state_is("0")
        self.paho().publish_all(("up/a", it) for it in "xy")
        dropped = lambda: self.metric('mqtt_bridge_messages_total{outcome="dropped"}')

        def answer(*reasons):
            far = self.enterContext(hq.accept()[0])
            far.settimeout(PATIENCE_S)
            said = self.enterContext(far.makefile("rb"))
            said.read(said.read(2)[1])
            far.sendall(b"\x20\x03\0\0\0")
            self.assertEqual([said.read(said.read(2)[1])[-1:] for _ in reasons], [b"x", b"y"])
            far.sendall(b"".join(b"\x40\x03\0%c%c" % it for it in enumerate(reasons, 1)))

        for reasons in [(QUOTA_EXCEEDED, QUOTA_EXCEEDED)] * 9 + [(QUOTA_EXCEEDED, 0)] * 9:
            self.assertEqual(dropped(), 0)
            answer(*reasons)
        eventually(lambda: dropped() == 1)

    def test_full_windows_both_ways_do_not_wait_for_each_other(self):
        hq = self.enterContext(socket.create_server((HOST, 0)))
        hq.settimeout(PATIENCE_S)
        self.bridge_to(f"{HOST}:{hq.getsockname()[1]}", {"mqtt.receive_maximum": 1})
        far = self.enterContext(hq.accept()[0])
        far.sendall(b"\x20\x06\0\0\x03\x21\0\x01" b"\x90\x05\xff\xff\0\x01\x01")  # Receive Maximum 1; SUBACK
        self.state_is("1")
        near = self.subscriber("both/#")
        near.publish("up/a")
        eventually(lambda: self.metric('mqtt_bridge_messages_total{outcome="out"}') == 1)
        near.publish("up/b", qos=0)
        near.publish("nowhere")
        far.sendall(b"".join(b"\x32\x0c\0\x06both/a\0%c\0%d" % (it, it) for it in (1, 2)) + b"\x40\x02\0\x01")
        self.assertEqual(near.until("2"), ["1"])

    def test_a_subscription_that_is_refused_is_asked_for_again_alone(self):
        hq = self.enterContext(socket.create_server((HOST, 0)))
        hq.settimeout(PATIENCE_S)
        self.bridge_to(f"{HOST}:{hq.getsockname()[1]}", version="3.1.1")
        far = self.enterContext(hq.accept()[0])
        far.settimeout(PATIENCE_S)
        said = self.enterContext(far.makefile("rb"))
        next_packet = lambda: said.read(said.read(2)[1])
        next_packet()
        far.sendall(b"\x20\x02\0\0")
        self.assertIn(b"orders/valve/+", next_packet())
        far.sendall(b"\x90\x04\xff\xff\x01\x80")
        self.assertEqual(next_packet(), b"\xff\xff\0\x06both/#\x01")
        far.sendall(b"\x90\x03\xff\xff\x01")
        self.state_is("1")

    def test_over_tls_with_a_certificate_and_a_password_and_only_to_the_right_name(self):
        authority = Authority(self.here, "bridges")
        theirs, ours = authority.issue("localhost"), authority.issue("site-7")
        self.sh("mosquitto_passwd -c -b passwords site secret; echo secret > secret")
        hq = self.mosquitto(f"cafile {authority.certificate}\ncertfile {theirs.certificate}\nkeyfile {theirs.key}\n"
                            f"require_certificate true\npassword_file {self.here}/passwords\n")
        files = {"ca": authority.certificate, "certificate": ours.certificate, "key": ours.key, "user": "site"}
        for host, password, logged in ((HOST, "secret", "no TLS handshake"), ("localhost", "wrong", "refused: Not authorized"),
                                       ("localhost", f"${{file:{self.here}/secret}}", "connected to localhost")):
            self.bridge_to(f"{host}:{hq.port}", password=password, **files)
            eventually(lambda: logged in self.broker.text(), self.broker.text)


class Migration(MqttCase):
    def migrated(self, *lines):
        (self.here / "conf").write_text("\n".join(lines))
        return self.sh("rm -f braid.yaml; braid migrate mosquitto conf --write braid.yaml > /dev/null && cat braid.yaml")

    def test_a_mosquitto_conf_becomes_a_broker_that_serves_its_clients(self):
        held, hq = launch.Ports(), self.new_broker()
        hq.start()
        plain, websocket, http = held.numbers[:3]
        self.sh("mkdir conf.d; mosquitto_passwd -c -b passwords ada secret")
        (self.here / "acl").write_text("user ada\ntopic readwrite plant/#\n")
        (self.here / "conf.d/bridge.conf").write_text(
            f"connection hq\naddress {HOST}:{hq.ports['mqtt']}\ntopic # out 2 plant/ site/\n"
            "remote_username site\nremote_password hush\ncleansession true\n")
        (self.here / "mosquitto.conf").write_text(f"""# of the plant
persistence true
listener {plain} localhost
listener {websocket} {HOST}
protocol websockets
max_qos 1
password_file passwords
acl_file acl
max_topic_alias 7
persistent_client_expiration 2d
max_keepalive many
plugin /usr/lib/auth.so
include_dir conf.d
""")
        said = self.json("braid migrate mosquitto mosquitto.conf --write braid.yaml")
        self.assertEqual([(it["place"], it["option"]) for it in said["options"] if it["outcome"] == "left out"],
                         [("mosquitto.conf:11", "max_keepalive"), ("mosquitto.conf:12", "plugin"), ("conf.d/bridge.conf:6", "cleansession")])
        self.assertEqual((said["conflicts"], said["users"], said["acl_lines"]), ([], 1, 2))
        self.assertNotIn("hush", self.sh("braid migrate mosquitto mosquitto.conf") + self.sh("braid settings show --config braid.yaml"))
        self.assertIn("already exists", self.sh("braid migrate mosquitto mosquitto.conf --write braid.yaml", code=1))

        self.env |= {"BRAID_BROKER": f"{HOST}:{http}", "BRAID_USER": "admin", "BRAID_PASSWORD": "first"}
        self.begin(f"braid serve --config braid.yaml --set listeners.http.port={http} --set listeners.kafka.enabled=false "
                   "--set listeners.amqp.enabled=false --set security.admin_password=first").says("connected to")
        self.sh("braid migrate mosquitto mosquitto.conf --import")
        self.assertEqual(self.paho(port=plain).code, NOT_AUTHORIZED)
        far, ada = self.subscriber("site/#", port=hq.ports["mqtt"]), self.paho("a", plain, user="ada", password="secret", lasting=999999)
        self.assertEqual((ada.connack.TopicAliasMaximum, ada.connack.SessionExpiryInterval), (7, 2 * 86400))
        self.assertEqual([ada.publish("other"), ada.publish("plant/t")], [NOT_AUTHORIZED, 0])
        self.assertEqual(far.next(), ("site/t", "x"))
        self.assertEqual(self.paho(port=websocket, user="ada", password="secret", transport="websockets").connack.MaximumQoS, 1)

    def test_a_listener_for_anybody_does_not_open_the_others(self):
        (self.here / "conf").write_text("per_listener_settings true\nlistener 1883\nlistener 1884 localhost\nallow_anonymous true\n")
        written = self.sh("braid migrate mosquitto conf --write braid.yaml > /dev/null; cat braid.yaml")
        self.assertIn("security.authentication: required", written)
        self.assertNotIn("allow_anonymous", written)

    def test_certificates_stay_required_when_their_authorities_are_left_out(self):
        written = self.migrated("listener 8884", "certfile c", "keyfile k", "capath ca", "require_certificate true", "allow_anonymous true")
        self.assertIn("tls.client_certificates: required", written)
        self.assertIn("tls.client_ca", self.sh("braid serve --check --config braid.yaml", code=1))

    def test_what_is_true_for_mosquitto_is_true(self):
        for true in ("1", "true # since May"):
            self.assertIn("tls.client_ca:", self.migrated("listener 8884", "certfile c", "keyfile k", "cafile ca", f"require_certificate {true}"))
            self.assertIn("security.authentication: required",
                          self.migrated(f"per_listener_settings {true}", "listener 1883", "listener 1884 localhost", "allow_anonymous true"))

    def test_only_a_listeners_own_last_word_opens_it(self):
        opens, closes = "allow_anonymous true", "allow_anonymous false"
        for lines, is_closed in {(opens, "listener 1883"): True, ("listener 1883", opens, closes, "listener 1884", opens): True,
                                 (opens, "port 1883"): False, ("listener 1883", opens, "listener 1884", opens): False}.items():
            self.assertEqual("authentication: required" in self.migrated("per_listener_settings true", *lines), is_closed, lines)

    def test_a_listener_of_one_interface_is_not_bound_to_all(self):
        self.assertNotIn("0.0.0.0", self.migrated("listener 1883", "bind_interface wg0", "allow_anonymous true"))

    def test_clients_are_checked_by_the_authority_of_the_listener_that_requires_certificates(self):
        tls = "certfile c", "keyfile k"
        written = self.migrated("listener 8884", *tls, "cafile public.pem", "crlfile public.crl",
                                "listener 8885", *tls, "cafile devices.pem", "require_certificate true")
        self.assertRegex(written, "tls.client_ca: .?devices.pem")
        self.assertEqual([line for line in written.splitlines() if "public" in line], ["tls.chain: public.pem"])

    def test_a_bridge_whose_kind_of_tls_is_left_out_does_not_go_without(self):
        bridge = "connection hq", "address hq:8883", "topic # out", "remote_username site", "remote_password hush"
        for line in ("bridge_capath /etc/ssl/certs", "bridge_psk abcdef", "bridge_tls_use_os_certs true"):
            self.assertIn(", ca: ", self.migrated(*bridge, line))
        for lines in (("bridge_cafile hq.pem", "bridge_capath certs"), ("bridge_capath certs", "bridge_cafile hq.pem")):
            self.assertIn("hq.pem", self.migrated(*bridge, *lines))

    def test_without_an_acl_file_users_may_everything_as_before(self):
        self.start({"security.authentication": "required", "security.admin_password": "first"})
        self.env |= {"BRAID_USER": "admin", "BRAID_PASSWORD": "first"}
        self.sh("mosquitto_passwd -c -b passwords ada secret; printf 'listener 1883\npassword_file passwords' > conf")
        self.assertIn("allow everything to everyone", self.sh("braid migrate mosquitto conf --import"))
        self.assertEqual(self.paho(user="ada", password="secret").publish("any/name"), NO_SUBSCRIBERS)
