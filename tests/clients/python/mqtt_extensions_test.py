# Braid, Apache-2.0.
#
# MQTT beyond the specification (docs/mqtt.md): limits, crashes, rights, clusters and the other protocols.
import json
import socket
import ssl
import stat
import struct
import time

import confluent_kafka
import paho.mqtt.client as paho
import pika

import launch
from broker import HOST, eventually
from command_case import BINARY
from mqtt_case import *
from secured import PASSWORD
from tls_case import PATIENCE_S


class Delays(MqttCase):
    def test_a_message_waits_through_a_crash_with_its_flags_and_properties(self):
        self.start()
        self.subscriber("later/#", "away", lasting=True).close()
        began = time.monotonic()
        self.assertEqual(self.paho().publish("$delayed/2/later/a", "kept", retain=True, MessageExpiryInterval=600,
                                             UserProperty=("why", "because")), 0)
        self.broker.restart(by_force=True)
        away = self.paho("away", lasting=True)
        self.assertEqual(away.next(), ("later/a", "kept"))
        self.assertGreater(time.monotonic() - began, 1.99)
        self.assertGreater(away.last.properties.MessageExpiryInterval + time.monotonic() - began, 600.99, "it began with the delay's end")
        self.assertEqual((away.last.qos, away.last.properties.UserProperty), (1, [("why", "because")]))
        self.assertEqual(self.subscriber("later/a").next(), ("later/a", "kept"))

    def test_many_of_one_delay_keep_their_order_and_many_delays_are_taken(self):
        self.start()
        client = self.subscriber("n")
        numbers = [str(number) for number in range(300)]
        self.assertEqual(set(client.publish_all((f"$delayed/{1000 + int(it)}/n", it) for it in numbers)), {0})
        self.assertEqual(set(client.publish_all(("$delayed/1/n", it) for it in numbers)), {0})
        self.assertEqual([client.next()[1] for _ in numbers], numbers)
        eventually(lambda: self.metric('delayed_messages_total{outcome="released"}') == 300)
        self.assertEqual(self.metric('delayed_messages_total{outcome="taken"}'), 600)

    def test_what_is_beyond_the_limits_is_refused(self):
        self.start({"limits.max_delay": "100d", "limits.max_delayed_bytes": "1KiB"})
        client = self.paho()
        self.assertEqual(client.publish(f"$delayed/{100 * 86400}/a"), 0)
        for name in f"{100 * 86400 + 1}/a", "5", "5/", "-1/a", "/a", "1.5/a", "99999999999/a", "1/$delayed/1/a":
            self.assertEqual(client.publish("$delayed/" + name), NAME_INVALID, name)
        self.assertEqual(client.publish("$delayed/1/$SYS/broker/version"), NOT_AUTHORIZED)
        self.assertEqual([client.publish("$delayed/60/a", "x" * 600) for _ in range(3)][::2], [0, QUOTA_EXCEEDED])
        self.assertEqual(self.paho(will={"topic": "$delayed/1/a"}).code, NAME_INVALID)

    def test_what_could_not_be_kept_is_not_acknowledged(self):
        self.start({"limits.memory_budget_bytes": "16MiB"})
        self.sh("braid topic create small --config max.message.bytes=1000")
        client = self.paho()
        self.assertEqual([client.publish("$delayed/1/small", "x" * size) for size in (500, 2000)], [0, QUOTA_EXCEEDED])
        self.assertIn("only clients of MQTT", self.sh(
            """curl -s -H 'Content-Type: application/json' -d '{"name": "$delayed/1/a", "value": "x"}' $BRAID_BROKER/api/v1/mqtt/messages"""))
        delays = [*range(1000, 10000), *range(10000, 100000, 10)]
        self.assertTrue(any(QUOTA_EXCEEDED in client.publish_all((f"$delayed/{it}/a", "x") for it in delays[at:at + 500])
                            for at in range(0, len(delays), 500)), "each delay has a queue")
        self.assertEqual(client.publish("$delayed/1000/a"), 0)

    def test_prefixes_that_are_turned_off_are_refused(self):
        self.start({f"mqtt.{name}": "false" for name in ("delayed_publishes", "queue_subscriptions", "exclusive_subscriptions")})
        client = self.paho()
        self.assertEqual([client.publish("$delayed/1/a"), client.subscribe("$queue/a"), client.subscribe("$exclusive/a")],
                         [NAME_INVALID, FILTER_INVALID, FILTER_INVALID])

    def produce(self, producer, topic, *records):
        """(value, delay or None) each; the errors' names, or None."""
        errors = []
        for value, delay in records:
            headers = [("own", "1")] + ([] if delay is None else [("braid.delay", delay)])
            producer.produce(topic, value, "key", headers=headers, on_delivery=lambda it, _: errors.append(it and it.name()))
        producer.flush(PATIENCE_S)
        return errors

    def test_the_next_batch_does_not_acknowledge_a_record_that_has_found_no_room(self):
        self.start({"kafka.delayed_topics": "jobs", "limits.max_delayed_bytes": "1KiB"})
        self.sh("braid topic create jobs")
        patient = self.kafka(confluent_kafka.Producer, **{"enable.idempotence": True})
        self.assertEqual([self.produce(patient, "jobs", ("x" * 600, "60000")) for _ in range(2)], [[None]] * 2)
        producer = self.kafka(confluent_kafka.Producer, **{"enable.idempotence": True, "batch.num.messages": 1, "message.timeout.ms": 2000})
        self.assertIsNotNone(self.produce(producer, "jobs", ("y" * 900, "60000"), ("behind it", None))[0])

    def test_a_kafka_record_waits_by_its_header(self):
        self.start({"kafka.delayed_topics": "jobs"})
        self.sh("braid topic create jobs; braid topic create plain")
        subscriber = self.subscriber("jobs")
        for codec in "none", "zstd":
            producer = self.kafka(confluent_kafka.Producer, **{"enable.idempotence": True, "compression.type": codec, "linger.ms": 50})
            began = time.monotonic()
            self.assertEqual(self.produce(producer, "jobs", ("never", "3600000"), ("a" * 500, None), ("b", "0"), ("later", "600")), [None] * 4)
            self.assertEqual(subscriber.until("later"), ["a" * 500, "b"])
            for value, delay in ("alone" * 100, "300"), ("c", None):
                self.assertEqual(self.produce(producer, "jobs", (value, delay)), [None])
                self.assertEqual(subscriber.until(value), [])
            self.assertGreater(time.monotonic() - began, 0.89)
        self.assertEqual(self.produce(producer, "jobs", ("x", "soon")), ["INVALID_RECORD"])
        transactional = self.kafka(confluent_kafka.Producer, **{"transactional.id": "t"})
        transactional.init_transactions()
        transactional.begin_transaction()
        self.assertEqual(self.produce(transactional, "jobs", ("x", "5")), ["INVALID_RECORD"])
        self.assertEqual(self.produce(producer, "plain", ("at once", "60000")), [None])
        self.assertEqual(self.produce(self.kafka(confluent_kafka.Producer), "jobs", ("crashed", "1000")), [None])
        self.broker.restart(by_force=True)
        read = lambda topic: self.kcat(f"-C -e -X isolation.level=read_uncommitted -X fetch.wait.max.ms=10 -X check.crcs=true -t {topic} -f '%o %S %h\n'").splitlines()
        self.assertEqual(read("plain"), ["0 7 own=1,braid.delay=60000"])
        eventually(lambda: read("jobs")[-1].endswith(" 7 own=1"), "the record of before the crash")
        self.assertEqual(read("jobs")[:5], ["1 500 own=1", "2 1 own=1,braid.delay=0", "4 5 own=1", "6 500 own=1", "7 1 own=1"])


class Subscriptions(MqttCase):
    def test_a_session_keeps_its_exclusive_subscription_while_it_is_away_and_over_a_crash(self):
        self.start()
        self.paho().publish("lock", "retained", retain=True)
        owner = self.subscriber("$exclusive/lock", "owner", lasting=True)
        self.assertEqual(owner.next(), ("lock", "retained"))
        rival = self.paho("rival", lasting=True)
        self.assertEqual(rival.subscribe("$exclusive/lock"), QUOTA_EXCEEDED)
        self.assertEqual(self.metric("mqtt_exclusive_refusals_total"), 1)
        self.broker.restart(by_force=True)
        rival = self.paho("rival", lasting=True)
        self.assertEqual(rival.subscribe("$exclusive/lock"), QUOTA_EXCEEDED)
        rival.publish("lock", "kept")
        owner = self.paho("owner", lasting=True)
        owner.until("kept")
        self.assertEqual(owner.subscribe("$exclusive/lock", noLocal=True, retainHandling=2), 1)
        owner.publish("lock", "own")
        rival.publish("lock", "other")
        self.assertEqual(owner.until("other"), [])
        owner.unsubscribe("$exclusive/lock")
        self.assertEqual(rival.subscribe("$exclusive/lock"), 1)

    def test_exclusive_filters_are_judged_one_by_one_in_a_long_subscribe(self):
        self.start()
        for lasting in False, True:
            names = [f"$exclusive/{lasting}/{number}" for number in range(500)]
            first, second = self.paho(f"a{lasting}", lasting=lasting), self.paho(f"b{lasting}", lasting=lasting)
            for client, wanted, codes in (first, names[::3], [1] * 167), (second, names, ([QUOTA_EXCEEDED, 1, 1] * 167)[:500]):
                client.client.on_subscribe = lambda _, __, mid, codes, *___: client.answers.put([it.value for it in codes])
                client.client.subscribe([(name, paho.SubscribeOptions(1)) for name in wanted])
                self.assertEqual(client.answer(), codes)
        self.broker.restart(by_force=True)
        second = self.paho("bTrue", lasting=True)
        second.publish_all((f"True/{number}", str(number)) for number in range(500))
        self.assertEqual(second.until("499"), [str(number) for number in range(499) if number % 3])

    def shares(self, strategy, publish):
        """What each of three members gets of 60 messages."""
        set_shared(self.broker, "mqtt.shared_strategy", strategy)
        members = [self.subscriber(f"$share/g/{strategy}/#") for _ in range(3)]
        for number in range(60):
            publish(f"{strategy}/{number % 10}", number % 10, str(number))
        eventually(lambda: sum(member.messages.qsize() for member in members) == 60)
        return [[int(payload) for _, payload in member.messages.queue] for member in members]

    def test_strategies(self):
        self.start()
        publishers = [self.paho(f"publisher-{number}") for number in range(10)]
        by_one = lambda topic, _, payload: publishers[0].publish(topic, payload)
        by_many = lambda topic, who, payload: publishers[who].publish(topic[:-1], payload)
        in_turns = [list(range(first, 60, 3)) for first in range(3)]
        self.assertEqual(self.shares("round_robin", by_one), in_turns)
        self.assertEqual(sorted(map(len, self.shares("sticky", by_one))), [0, 0, 60])
        at_random = self.shares("random", by_one)
        self.assertTrue(all(at_random) and at_random != in_turns, at_random)
        for strategy, publish in ("hash_topic", by_one), ("hash_client", by_many):
            keys = [{number % 10 for number in its} for its in self.shares(strategy, publish)]
            self.assertEqual(sum(map(len, keys)), 10, keys)
            self.assertLess(max(map(len, keys)), 10, keys)
        self.assertEqual(self.metric("mqtt_shared_messages_total"), 300)

    def test_no_identifier_reaches_the_names_of_others(self):
        self.start({"mqtt.auto_subscriptions": [{"filter": "to/${clientid}", "qos": 1}, {"filter": "of/${username}"}, {"filter": "all"}],
                    "mqtt.rewrites": [{"filter": "me", "pattern": ".*", "to": "from/${clientid}", "on": "publish"},
                                      {"filter": "old/#", "pattern": "old/(.*)", "to": "new/$1"}]})
        plain, wild = self.paho("a", user="ada", version=paho.MQTTv311, will={"topic": "me", "payload": "gone"}), self.paho("+")
        watcher = self.subscriber("from/#")
        for name in "to/a", "of/ada", "all":
            watcher.publish(name, name)
        self.assertEqual((plain.until("all"), wild.until("all")), (["to/a", "of/ada"], []))
        self.assertEqual([wild.publish("me"), wild.publish("old/" + "x" * 1024)], [NAME_INVALID] * 2)
        plain.client.socket().shutdown(socket.SHUT_RDWR)
        self.assertEqual(watcher.until("gone"), ["all"])
        self.assertEqual(watcher.last.topic, "from/a")

    def test_rights_are_those_of_the_name_that_is_meant(self):
        self.start({"security.authentication": "required", "security.admin_password": PASSWORD,
                    "mqtt.rewrites": [{"filter": "open/trap", "pattern": ".*", "to": "secret"}]})
        self.env |= {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        (self.here / "acl").write_text("user ada\ntopic readwrite open/#\n")
        self.sh(f"echo '{PASSWORD}' | braid user create ada --tenant dev --password-file -; braid acl import acl")
        ada, admin = self.paho(user="ada", password=PASSWORD), self.subscriber("#", user="admin", password=PASSWORD)
        for name in "$delayed/1/secret", "open/trap", "$delayed/1/open/trap":
            self.assertEqual(ada.publish(name), NOT_AUTHORIZED, name)
        for names in "$queue/secret", "$exclusive/secret", "open/trap":
            self.assertEqual(ada.subscribe(names), NOT_AUTHORIZED, names)
        self.assertEqual([ada.subscribe("$exclusive/open/a"), admin.subscribe("$exclusive/open/a")], [1, 1])
        self.assertEqual(self.paho(user="ada", password=PASSWORD).subscribe("$exclusive/open/a"), QUOTA_EXCEEDED)
        self.assertEqual(ada.publish("$delayed/1/open/a"), 0)
        self.assertEqual((ada.next(), admin.next()), (("open/a", "x"), ("dev.open/a", "x")))

    def test_retained_messages_are_limited_in_number_and_age(self):
        self.start({"mqtt.max_retained_messages": 2})
        client, old = self.paho(), self.paho(version=paho.MQTTv311)
        self.assertEqual([client.publish(name, retain=True) for name in "abca"], [NO_SUBSCRIBERS] * 2 + [QUOTA_EXCEEDED, NO_SUBSCRIBERS])
        self.assertEqual(old.publish("d", retain=True), 0)
        self.assertEqual(self.metric('mqtt_not_retained_total{reason="limit"}'), 2)
        self.broker.settings.append("mqtt.retained_expiry=1s")
        self.broker.restart(by_force=False)
        eventually(lambda: self.metric('mqtt_not_retained_total{reason="expired"}') == 2, "nobody has to look for them")
        self.broker.settings.pop()
        self.broker.restart(by_force=False)
        self.assertEqual(self.paho().publish("c", "room", retain=True), NO_SUBSCRIBERS)
        self.assertEqual(self.subscriber("+").until("room"), [])


class Memory(MqttCase):
    def test_a_start_with_too_little_for_all_sessions_ends_some_and_keeps_the_others(self):
        self.start({"node.loops": 2})
        self.subscriber("small", "small", lasting=True).close()
        for number in range(12):
            large = self.paho(f"large-{number}", lasting=True)
            large.client.subscribe([(f"a/{i}/" + "x" * 30_000, 1) for i in range(30)])
            self.assertEqual(large.answer(), 1)
            large.close()
        self.broker.settings = [*self.broker.settings, "limits.memory_budget_bytes=16MiB"]
        self.broker.restart(by_force=True)
        eventually(lambda: "memory is short" in self.broker.text())
        self.assertEqual(self.paho().publish("small", "kept"), 0)
        self.assertEqual(self.paho("small", lasting=True).next(), ("small", "kept"))


class Watching(MqttCase):
    def event(self, watcher, kind):
        """The next of this kind that names no other client than "pump": those about others come in no order with it."""
        events = iter(lambda: json.loads(watcher.next()[1]), None)
        return next(each for each in events if (each["event"], each.get("client_id", "pump")) == (kind, "pump"))

    def test_events_reach_all_three_protocols_and_nobody_forges_them(self):
        self.start({"mqtt.events.client": "true", "routes": [{"filter": "$events/#", "topic": "events"}]})
        self.sh("braid topic create events")
        channel = self.channel()
        channel.queue_declare("q", durable=True)
        channel.queue_bind("q", "amq.topic", "$events.client.disconnected")
        watcher = self.subscriber("$events/client/disconnected")
        channel.basic_publish("amq.topic", "$events.client.connected", b"forged")
        client = self.paho("pump", user="ada")
        self.assertEqual(client.publish("$events/client/connected", "forged"), NOT_AUTHORIZED)
        client.close()
        payload = watcher.next()[1]
        event = json.loads(payload)
        self.assertEqual({name: event[name] for name in ("client_id", "user", "listener", "reason")},
                         {"client_id": "pump", "user": "ada", "listener": "mqtt", "reason": "normal"})
        self.assertEqual(eventually(lambda: channel.basic_get("q")[2]).decode(), payload)
        stored = self.kcat("-C -e -X fetch.wait.max.ms=10 -t events").splitlines()
        self.assertEqual((stored[-1], len(stored)), (payload, 3))

    def test_events_of_sessions_and_of_what_is_dropped(self):
        self.start({"mqtt.events.session": "true", "mqtt.events.message": "true", "mqtt.max_queued_messages": 2})
        watcher = self.paho()
        watcher.subscribe("$events/#", 0)
        client = self.subscriber("a", "pump", lasting=True, MaximumPacketSize=100)
        self.event(watcher, "session/created")
        self.assertEqual(self.event(watcher, "session/subscribed")["filters"], ["a"])
        watcher.publish("a", "x" * 200)
        dropped = self.event(watcher, "message/dropped")
        self.assertEqual((dropped["topic"], dropped["reason"]), ("a", "too_large"))
        client.subscribe("b")
        client.unsubscribe("b")
        self.assertEqual(self.event(watcher, "session/unsubscribed")["filters"], ["b"])
        client.close()
        watcher.publish_all([("a", "x")] * 3)
        self.assertEqual(self.event(watcher, "message/dropped")["reason"], "queue_full")
        self.paho("pump", lasting=1).close()
        self.event(watcher, "session/expired")

    def test_slow_subscribers_are_named(self):
        self.start({"mqtt.slow_after": "3s", "mqtt.events.client": "true"})
        watcher = self.subscriber("$events/client/slow")
        quick = self.subscriber("a", "quick")
        for name, lasting in ("stuck", False), ("stuck-session", True):
            self.subscriber("a", name, lasting=lasting).client._send_puback = lambda _: 0
        quick.publish("a")
        events = [json.loads(watcher.next()[1]) for _ in range(2)]
        self.assertEqual({(it["client_id"], it["topic"]) for it in events}, {("stuck", "a"), ("stuck-session", "a")})
        listed = self.json("braid client list --slow")
        self.assertEqual({it["client_id"] for it in listed if it["late_ms"] >= 2999}, {"stuck", "stuck-session"})
        self.assertEqual((len(listed), self.metric("mqtt_slow_findings_total")), (2, 2))

        deaf = self.paho("deaf")
        deaf.subscribe("b", 0)
        deaf.client.loop_stop()
        for _ in range(20):
            quick.publish("b", "x" * 1_000_000)
        eventually(lambda: quick.publish("b") == 0 and not watcher.messages.empty(), "it is named")
        self.assertEqual(json.loads(watcher.next()[1])["client_id"], "deaf")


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


class Cluster(MqttCase):
    def test_through_an_entrance_and_over_the_loss_of_the_leader(self):
        cluster = launch.Entrance(BINARY, ["node.loops=1", setting("listeners.more", [{"name": "narrow", "port": 0, "max_qos": 1}])])
        for node in cluster, *cluster.keepers:
            self.addCleanup(self.end, node)
        self.ask(cluster)
        cluster.start()
        leader = cluster.leader()
        self.assertEqual(self.paho(port=port_of(cluster, "narrow")).connack.MaximumQoS, 1)

        banned = self.paho(source="127.0.4.1")
        self.sh("braid ban add --from 127.0.4.1")
        self.assertEqual(banned.ended(), ADMINISTRATIVE_ACTION)
        self.subscriber("later", "away", lasting=True).close()
        self.assertEqual(self.paho().publish("$delayed/2/later", "kept"), 0)
        leader.kill()
        eventually(lambda: any("serves every protocol" in it.text() for it in cluster.keepers if it is not leader), "another leader")
        self.assertEqual(self.paho("away", lasting=True).next(), ("later", "kept"))
        self.assertEqual(self.paho(source="127.0.4.1").code, BANNED)

    def test_a_bridge_goes_on_without_loss_when_the_leader_is_killed(self):
        hq = self.new_broker()
        hq.start()
        cluster = launch.Entrance(BINARY, ["node.loops=1", setting("mqtt.bridges", [{"name": "hq", "address": f"{HOST}:{hq.ports['mqtt']}"}]),
                                           setting("mqtt.bridge_topics", [{"bridge": "hq", "filter": "up"},
                                                                          {"bridge": "hq", "filter": "down", "direction": "in"}])])
        for node in cluster, *cluster.keepers:
            self.addCleanup(self.end, node)
        self.ask(cluster)
        cluster.start()
        leader, numbers = cluster.leader(), [str(number) for number in range(300)]
        far, near = self.subscriber("up", port=hq.ports["mqtt"]), self.subscriber("down", "near", lasting=True)
        self.assertEqual(near.publish("up", "first"), 0)
        self.assertEqual(far.next(), ("up", "first"))
        far.publish("down", "first")
        self.assertEqual(near.next(), ("down", "first"))
        near.close()

        # While the other broker stands still, some are in flight and the rest waits in the cluster.
        with standing_still(hq.process):
            self.assertEqual(set(self.paho().publish_all(("up", it) for it in numbers)), {0})
            leader.kill()
        self.assertEqual(set(far.publish_all(("down", it) for it in numbers)), {0})
        eventually(lambda: any("serves every protocol" in it.text() for it in cluster.keepers if it is not leader), "another leader")
        for reader in far, self.paho("near", lasting=True):
            self.assertEqual(list(dict.fromkeys(["first", *reader.until(numbers[-1])])), ["first", *numbers[:-1]])
