# Braid, Apache-2.0.
#
# MQTT beyond the specification (docs/mqtt.md): limits, crashes, rights, clusters and the other protocols.
import json
import socket
import time

import confluent_kafka
import paho.mqtt.client as paho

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
        self.sh("braid topic create middling --config max.message.bytes=8192")
        self.assertEqual(client.publish("$delayed/1/middling", "x" * 5490, UserProperty=[("braid.x", "v")] * 128), QUOTA_EXCEEDED)
        self.assertIn("only MQTT clients", self.sh(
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

    def test_sessions_that_have_ended_take_nothing_back_at_a_start(self):
        self.start({"mqtt.max_queued_messages": 1})
        self.subscriber("$share/g/t", "full", lasting=True).close()
        names = [str(number) for number in range(12)]
        for name in names:
            former = self.subscriber(f"$exclusive/{name}", f"former{name}", lasting=True)
            former.subscribe("$share/g/t")
            former.close()
        client = self.paho()
        for _ in range(3 * len(names)):
            client.publish("t")  # what no other member has room for keeps a session in the log
        for name in names:
            self.paho(f"former{name}").close()
            holder = self.paho(f"holder{name}", lasting=True)
            eventually(lambda: holder.subscribe(f"$exclusive/{name}") == 1)
            holder.close()
        self.broker.restart(by_force=True)
        self.assertEqual(self.paho().publish_all((name, name) for name in names), [0] * len(names))
        for name in names:
            self.assertEqual(self.paho(f"holder{name}", lasting=True).next(), (name, name))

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

    def test_an_automatic_subscription_does_not_lower_the_qos_of_a_stored_one(self):
        self.start({"mqtt.auto_subscriptions": [{"filter": "orders"}]})
        device = lambda: self.paho("device", version=paho.MQTTv311, lasting=True)
        self.assertEqual(device().subscribe("orders"), 1)
        again = device()
        self.paho("sender").publish("orders", "one")
        self.assertEqual((again.until("one"), again.last.qos), ([], 1))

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
    def test_a_start_with_too_little_for_all_sessions_ends_none_and_lets_none_grow_large(self):
        self.start({"node.loops": 2})
        self.subscriber("small", "small", lasting=True).close()
        for number in range(12):
            large = self.paho(f"large-{number}", lasting=True)
            large.client.subscribe([(f"a/{i}/" + "x" * 30_000, 1) for i in range(30)])
            self.assertEqual(large.answer(), 1)
            large.close()
        self.broker.settings = [*self.broker.settings, "limits.memory_budget_bytes=16MiB"]
        self.broker.restart(by_force=True)
        eventually(lambda: "all stay, and none may grow large" in self.broker.text())
        self.assertEqual(self.paho().publish("small", "kept"), 0)
        self.assertEqual(self.paho("small", lasting=True, will={"topic": "will", "payload": "x" * 30_000}).code, 0x88)
        small = self.paho("small", lasting=True)
        self.assertEqual(small.next(), ("small", "kept"))
        self.assertEqual([small.subscribe(names) for names in ("more", "x" * 30_000)], [1, 0x97])
        for number in range(12):
            large = self.paho(f"large-{number}", lasting=True, will={"topic": "will"})
            self.assertTrue(large.resumed)
            self.assertEqual(large.subscribe("a/0/" + "x" * 30_000), 1)
            large.close()
        for number in range(12):
            self.paho(f"large-{number}").close()
        self.assertEqual(small.subscribe("x" * 30_000), 1)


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
        eventually(lambda: any("and runs the cluster's services" in it.text() for it in cluster.keepers if it is not leader), "another leader")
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
        eventually(lambda: near.publish("up", "first") == 0, "the new bridge has subscribed")
        self.assertEqual(far.next(), ("up", "first"))
        eventually(lambda: far.publish("down", "first") == 0, "it has subscribed at the other broker")
        self.assertEqual(near.next(), ("down", "first"))
        near.close()

        # While the other broker stands still, some are in flight and the rest waits in the cluster.
        with standing_still(hq.process):
            self.assertEqual(set(self.paho().publish_all(("up", it) for it in numbers)), {0})
            leader.kill()
        self.assertEqual(set(far.publish_all(("down", it) for it in numbers)), {0})
        eventually(lambda: any("and runs the cluster's services" in it.text() for it in cluster.keepers if it is not leader), "another leader")
        for reader in far, self.paho("near", lasting=True):
            self.assertEqual(list(dict.fromkeys(["first", *reader.until(numbers[-1])])), ["first", *numbers[:-1]])
