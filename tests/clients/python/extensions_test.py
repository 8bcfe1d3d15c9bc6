# Braid, Apache-2.0.
#
# Hooks, parts and verbs of extensions through real clients, with tests/extensions/probe.cpp, which does what the words in a
# message say; what becomes of one that fails; Lua; loading.
import base64
import concurrent.futures
import itertools
import json
import os
import pathlib
import struct
import tempfile
import unittest
import urllib.error
import urllib.request
import uuid

import confluent_kafka
import paho.mqtt.client as paho
import pika
import stomp
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from proton import Delivery, Message, symbol
from proton.reactor import Selector
from proton.utils import LinkDetached

import amqp10_wire
import kafka_groups
from broker import HOST, eventually
from cluster_case import ClusterCase
from extension_case import BUILT, ExtensionCase, loading, polled
from mqtt_case import port_of
from proton_client import send_all
from secured import PASSWORD, basic
from tls_case import PATIENCE_S, packet, receive, run

REFUSED, NO_SUBSCRIBERS = 0x83, 0x10
# Each fate at once and later, and what is left of that.
SENT = ["1", "2 later", "3 change", "4 drop", "5 later change", "6 later drop", "7 route", "8 later route", "9"]
stored = lambda by: ["1", "2 later", f"3 changed by {by}", f"5 later changed by {by}", "9"]
ROUTED = ["7 route", "8 later route"]
# Larger than what sessions copy.
LARGE = "x" * 200_000


def ask(broker, path, body=None, headers=basic("admin")):
    request = urllib.request.Request(f"http://{HOST}:{broker.ports['http']}/ext/probe{path}",
                                     None if body is None else body.encode(), headers)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()
    except OSError as error:  # of an entrance whose data node has gone
        return None, str(error)


class ProbeCase(ExtensionCase):
    def start(self, *settings):
        super().start(loading("probe"), *settings)

    def ask(self, *words, **options):
        return ask(self.broker, *words, **options)

    def noted(self, *lines):
        eventually(lambda: set(lines) <= set(self.ask("")[1].splitlines()), lambda: f"{lines} in {self.ask('')}")


class BeforeStore(ProbeCase):
    def test_mqtt(self):
        self.start()
        self.topic("in")
        self.topic("elsewhere")
        device = self.device()
        self.assertEqual(device.publish_all(("in/1", each) for each in SENT), [0] * len(SENT))
        self.assertEqual([device.publish("in/1", each) for each in ("refuse", "later refuse")], [REFUSED] * 2)
        self.assertEqual(self.device(client_id="kept", lasting=True).publish("in/1", "later change", qos=2,
                                                                               UserProperty=[("unit", "C"), ("a", "b")]), 0)
        records = polled(self.consumer("in"), 6)
        self.assertEqual([each.value().decode() for each in records], [*stored("mqtt"), "later changed by mqtt"])
        self.assertEqual(records[-1].headers(), [("a", b"b"), ("was", b"C")])
        self.assertEqual(self.values("elsewhere", 2), ROUTED)

        reader = self.device(subscribed="wills")
        for words in ("change", "later change"):
            self.device(will={"topic": "wills", "payload": words}).client.socket().shutdown(2)
            self.assertEqual(reader.next(), ("wills", words + "d by mqtt"))
        self.assertEqual(self.device(will={"topic": "wills", "payload": "refuse"}).code, REFUSED)
        old = self.device(version=paho.MQTTv311)
        old.client.publish("wills", "later, and gone at once", 0)
        old.client.disconnect()
        self.assertEqual(reader.next()[1], "later, and gone at once")

    def test_a_will_is_seen_as_one_and_under_the_name_that_it_will_have(self):
        self.start('mqtt.rewrites=[{filter: old, pattern: ".*", to: new}]')
        self.user("ada", "all mqtt:new")
        self.assertEqual(self.device("ada", will={"topic": "old", "payload": "later no will"}).code, REFUSED)
        self.assertEqual(self.device("ada").publish("old", "no will"), NO_SUBSCRIBERS)

    def test_rights_change_while_a_hook_has_the_will(self):
        self.start()
        self.user("ada", "write mqtt:w", tenant="dev")
        reader, connection = self.device(subscribed="dev.w"), self.tcp(self.broker.ports["mqtt"])
        texts = b"".join(bytes([0, len(each)]) + each.encode() for each in ("c", "w", "never", "ada", PASSWORD))
        connection.sendall(packet(0x10, b"\0\4MQTT\4\xc6\0\0" + texts))
        self.noted("never")
        self.rules("allow user:ada read mqtt:w")
        self.assertEqual(receive(connection, 4), b"\x20\2\0\0")
        connection.close()
        self.assertEqual(reader.next(), ("dev.w", "never"))

    def test_the_verdict_on_a_transfer_that_became_forbidden_is_not_that_of_the_next(self):
        self.start()
        self.channel("admin", "in")
        self.user("ada", "all queue:*", "all exchange:*")
        frame = amqp10_wire.frame
        wire = amqp10_wire.Wire((HOST, self.broker.ports["amqp"]), b"".join([
            amqp10_wire.SASL_HEADER, frame("init", symbol("PLAIN"), f"\0ada\0{PASSWORD}".encode()), amqp10_wire.AMQP_HEADER,
            frame("open", "c"), frame("begin", None, 0, 9, 9), amqp10_wire.sender(0, None)]))
        self.addCleanup(wire.close)
        transfer = lambda number, to, body: amqp10_wire.transfer(0, number, Message(body, address=to).encode())
        wire.expect("flow")
        wire.send(transfer(0, "/exchanges/amq.direct/key", "never"))
        self.noted("never")
        self.rules("deny user:ada write exchange:amq.direct")
        wire.expect("disposition")
        wire.send(amqp10_wire.flow(0, 0), transfer(1, "/queues/in", "refuse"))  # with the delivery-count of the first
        self.assertEqual(amqp10_wire.NAMES[wire.expect("disposition")[4].descriptor], "rejected")

    def test_kafka(self):
        self.start()
        self.topic("elsewhere")
        for topic, codec, config in (("plain", "none", {}), ("packed", "gzip", {}), ("repacked", "none", {"compression.type": "lz4"})):
            self.topic(topic, **config)
            producer = self.producer(**{"compression.type": codec, "linger.ms": 50})
            for values in (SENT, ["drop"], [LARGE + " change"]):
                self.assertEqual(self.produced(producer, topic, values, headers={"unit": "C"}), [0] * len(values))
            records = polled(self.consumer(topic), 6)
            self.assertEqual([each.value().decode() for each in records], [*stored("kafka"), LARGE + " changed by kafka"])
            self.assertEqual([each.offset() for each in records], [0, 1, 2, 4, 8, 10])
            self.assertEqual([each.headers() for each in records[1:3]], [[("unit", b"C")], [("was", b"C")]])
        self.assertEqual(self.values("elsewhere", 6), ROUTED * 3)
        for value in ("refuse", "later refuse"):
            self.assertEqual(self.produced(self.producer(), "plain", [value]), [confluent_kafka.KafkaError.INVALID_RECORD])

        self.assertEqual(self.produced(self.producer(), "plain", ["x"], headers=[("", "")] * 10_001), [confluent_kafka.KafkaError.INVALID_RECORD])

        self.topic("whole")
        producer = self.producer(**{"transactional.id": "t"})
        producer.init_transactions(PATIENCE_S)
        for end in (producer.abort_transaction, producer.commit_transaction):
            producer.begin_transaction()
            self.produced(producer, "whole", ["drop", f"{end.__name__} later change"])
            end(PATIENCE_S)
        self.assertEqual(self.values("whole", 1), ["commit_transaction later changed by kafka"])

    def test_amqp(self):
        self.start()
        channel = self.channel("admin", "in", "elsewhere")
        quick = channel.connection.channel()  # without confirms, so that many are under way
        for each in [*SENT, LARGE + " later change"]:
            quick.basic_publish("", "in", each, pika.BasicProperties(headers={"unit": "C", "n": 7}))
        got = self.consumed(channel, "in", 6)
        self.assertEqual([body for body, _ in got], [*stored("amqp"), LARGE + " later changed by amqp"])
        self.assertEqual(got[2][1], {"n": 7, "was": "C"})
        self.assertEqual([body for body, _ in self.consumed(channel, "elsewhere", 2)], ROUTED)
        channel.basic_publish("", "in", "later drop")
        self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "in", "refuse")
        quick.basic_publish("", "in", "refuse")
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403", quick.queue_declare, "in", passive=True)

        connection = self.proton()
        messages = [Message(each, id=7, properties={"unit": "C", "n": 7}) for each in [*SENT, "later refuse"]]
        self.assertEqual(send_all(connection.create_sender("/queues/in"), messages),
                         [Delivery.ACCEPTED] * len(SENT) + [Delivery.REJECTED])
        receiver = connection.create_receiver("/queues/in")
        got = [receiver.receive() for _ in range(5)]
        self.assertEqual([each.body for each in got], stored("amqp"))
        self.assertEqual((got[2].id, got[2].properties), (7, {"n": 7, "was": "C"}))
        self.assertEqual([body for body, _ in self.consumed(channel, "elsewhere", 2)], ROUTED)

    def test_routing_needs_the_clients_rights(self):
        self.start()
        self.topic("in")
        self.topic("elsewhere")
        self.user("ada", "all topic:in")
        self.assertEqual(self.device("ada").publish("in/1", "route"), 0x87)
        self.assertEqual(self.produced(self.producer("ada"), "in", ["route"]), [confluent_kafka.KafkaError.INVALID_RECORD])
        self.assertEqual(self.http("POST", "/api/v1/topics/in/messages", {"value": "route"}, basic("ada"))[0], 403)


class BeforeDelivery(ProbeCase):
    def test_each_protocol_gets_what_the_hook_leaves(self):
        self.each_gets_what_is_left("")

    def test_also_in_its_order_when_the_hook_answers_later(self):
        self.each_gets_what_is_left("slowly ")

    def each_gets_what_is_left(self, how):
        self.start()
        self.topic("out")
        sent = ["withhold", how + "withhold", "withhold", how + "1", f"2 {how}show", "withhold", f"{LARGE} {how}show", LARGE, how + "withhold", "3"]
        shown = lambda to: [how + "1", f"2 {how}shown to {to}", f"{LARGE} {how}shown to {to}", LARGE, "3"]
        devices = [self.device(subscribed="out/#"), self.device(subscribed="out/#", ReceiveMaximum=1),
                   self.device(client_id="kept", lasting=True, subscribed="out/#"), self.device(), self.device(client_id="kept too", lasting=True)]
        self.assertEqual([each.subscribe("out/#", 0) for each in devices[3:]], [0, 0])
        channel = self.channel("admin", "pushed", "shared", "pulled", "linked")
        for queue in ("pushed", "shared", "pulled", "linked"):
            channel.queue_bind(queue, "amq.topic", "out.#")
        earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        admin = AdminClient(self.librdkafka("admin"))
        for done in admin.incremental_alter_configs([ConfigResource("group", "g", incremental_configs=[earliest])]).values():
            done.result(PATIENCE_S)
        self.produced(self.producer(**{"compression.type": "zstd", "linger.ms": 50}), "out", sent, key="out/1")

        for device in devices:
            self.assertEqual([device.next()[1] for _ in range(5)], shown("mqtt"))
        records = polled(self.consumer("out"), 5)
        self.assertEqual([each.value().decode() for each in records], shown("kafka"))
        self.assertEqual((records[1].offset(), records[1].headers()), (4, [("shown", b"yes")]))
        sharer, shared = confluent_kafka.ShareConsumer(self.librdkafka("admin") | {"group.id": "g"}), []
        self.addCleanup(sharer.close)
        sharer.subscribe(["out"])
        eventually(lambda: shared.extend(each.value().decode() for each in sharer.poll(0.1)) or len(shared) >= 5)
        self.assertEqual(shared, shown("kafka"))

        # What is withheld takes no room of a prefetch, and is gone.
        ready = lambda queue: channel.queue_declare(queue, passive=True).method.message_count
        eventually(lambda: ready("pulled") == len(sent))
        pulled = [channel.basic_get("pulled", auto_ack=True)[2] for _ in sent]
        self.assertEqual([each.decode() for each in pulled if each], shown("amqp"))
        for queue, options in (("pushed", {}), ("out", {"arguments": {"x-stream-offset": "first"}}), ("shared", {})):
            reader = self.channel()
            reader.basic_qos(prefetch_count=2, global_qos=queue == "shared")
            got = self.consumed(reader, queue, 5, **options)
            self.assertEqual([body for body, _ in got], shown("amqp"))
            self.assertEqual(got[1][1]["shown"], "yes")
            reader.close()
        self.assertEqual((ready("pushed"), ready("shared")), (0, 0))
        connection = self.proton()
        receiver = connection.create_receiver("/queues/linked", credit=2)
        self.assertEqual([bytes(receiver.receive().body).decode() for _ in range(5)], shown("amqp"))
        connection.create_sender("/queues/linked").send(Message(how + "show", subject="s", properties={"n": 7}))
        got = receiver.receive()
        self.assertEqual((got.body, got.subject, got.properties), (how + "shown to amqp", "s", {"n": 7, "shown": "yes"}))

        # A selector sees what its reader would.
        channel.queue_declare("selected", durable=True)
        for each in sent:
            channel.basic_publish("", "selected", each)
        receiver = connection.create_receiver("/queues/selected", options=Selector("shown = 'yes'"))
        self.assertEqual([bytes(receiver.receive().body).decode() for _ in range(2)], shown("amqp")[1:3])

    def test_a_share_fetch_acquires_nothing_that_became_forbidden_while_a_hook_thought(self):
        self.start("node.loops=1", "extensions.probe.patient=true")
        self.topic("t", 2)
        earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        admin, producer = AdminClient(self.librdkafka("admin")), self.producer()
        for done in admin.incremental_alter_configs([ConfigResource("group", "t", incremental_configs=[earliest])]).values():
            done.result(PATIENCE_S)
        topic_id = uuid.UUID(bytes=base64.urlsafe_b64decode(self.admin("GET", "/api/v1/topics/t")["topic"]["id"] + "=="))
        kafka, epochs, seen = self.kafka(self.user("ada", "read topic:t", "read group:t")), itertools.count(1), bytearray()
        eventually(lambda: kafka_groups.ask(kafka, "ShareGroupHeartbeat", 1, "t", topic_id) == 0)
        eventually(lambda: kafka_groups.ask(kafka, "ShareFetch", 1, "t", topic_id) == 0)  # a session with partition 0
        second = kafka_groups.one(topic_id.bytes, kafka_groups.one(struct.pack(">i", 1), b"\1"))
        # Group, member, epoch, time to wait, bytes, records.
        fetch = lambda: kafka_groups.exchange(
            kafka, "ShareFetch", 1, b"\2t" * 2 + struct.pack(">6i", next(epochs), 100, 1, 1 << 20, 10, 10) + second + b"\1")
        for index in range(2):
            self.produced(producer, "t", [f"begun {index}"], partition=index)
        eventually(lambda: seen.extend(fetch()) or seen.count(b"begun") == 2)
        for index, value in enumerate(("ponder", "secret")):
            self.produced(producer, "t", [value], partition=index)
        decider = self.device()  # before: the hook has five seconds
        with concurrent.futures.ThreadPoolExecutor() as beside:
            answer = beside.submit(fetch)
            self.noted("ponder")
            self.rules("deny user:ada read topic:t")
            decider.subscribe("hook/decide")
            self.assertNotIn(b"secret", answer.result())
        self.assertIn(struct.pack(">ih", 1, 29), answer.result())  # the partition, TOPIC_AUTHORIZATION_FAILED
        self.assertEqual(answer.result().count(struct.pack(">qqh", 1, 1, 1)), 1)  # acquired: first, last, delivery

    def test_a_batch_that_is_changed_stays_compressed(self):
        self.start()
        self.topic("out")
        self.produced(self.producer(**{"compression.type": "zstd"}), "out", [LARGE + " show"])
        stats = []
        consumer = confluent_kafka.Consumer(self.librdkafka("admin") | {
            "group.id": "g", "statistics.interval.ms": 50, "stats_cb": lambda text: stats.append(json.loads(text))})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition("out", 0, 0)])
        self.assertEqual(polled(consumer, 1)[0].value().decode(), LARGE + " shown to kafka")
        eventually(lambda: consumer.poll(0.05) or stats and stats[-1]["rxmsgs"])
        self.assertLess(stats[-1]["rx_bytes"], len(LARGE) / 2)


class Parts(ProbeCase):
    def test_events(self):
        self.start()
        self.user("ada", roles=["administrator"])
        self.topic("news")
        device, channel, connection = self.device(subscribed="a/#"), self.channel("admin", "q", "r"), self.proton("ada")
        channel.basic_cancel(channel.basic_consume("q", print))
        connection.create_receiver("/queues/r").close()
        device.unsubscribe("a/#")
        consumer = confluent_kafka.Consumer(self.librdkafka("admin") | {"group.id": "g"})
        consumer.subscribe(["news"])
        eventually(lambda: consumer.poll(0.05) or consumer.assignment())
        for each in (device, channel.connection, connection, consumer):
            each.close()
        self.admin("DELETE", "/api/v1/topics/news")
        self.noted(*(f"{what} {who}" for what in ("connected", "disconnected") for who in ("mqtt admin", "kafka admin", "amqp admin", "amqp ada")),
                   "subscribed mqtt admin a/#", "subscribed amqp admin q", "subscribed amqp ada r", "created news", "deleted news",
                   "unsubscribed mqtt admin a/#", "unsubscribed amqp admin q", "unsubscribed amqp ada r", "group g Stable", "group g Empty")

    def test_a_source_of_users_and_a_strategy(self):
        self.start()
        self.rules("allow role:device write mqtt:devices/#")
        device = self.device("pump", "key of pump")
        self.assertEqual((device.code, device.publish("devices/pump"), device.publish("other")), (0, NO_SUBSCRIBERS, 0x87))
        self.assertEqual([self.device(*each).code for each in (("pump", "wrong"), ("admin", "key of admin"))], [0x87] * 2)
        members = [self.device(subscribed="$share/sized/jobs") for _ in range(2)]
        self.device().publish_all(("jobs", each) for each in ("aa", "bb", "cc", "d"))
        self.assertEqual([[each.next()[1] for _ in range(count)] for each, count in zip(members, (3, 1))], [["aa", "bb", "cc"], ["d"]])

    def test_verbs_and_state(self):
        self.start("extensions.probe.patience=2s")
        self.assertEqual(self.ask("/append/log", "x")[0], 400)
        for path, body in (("/topic/log", ""), ("/topic/log", ""), ("/queue/log2", ""), ("/subscribe/log2/%23", ""), ("/append/log", "first drop"),
                           ("/publish/log/1", "second"), ("/publish/log2/1", "to a queue")):
            self.assertEqual(self.ask(path, body), (200, ""), path)
        self.assertEqual(self.values("log", 2), ["first drop", "second"])
        self.assertEqual(self.ask("/read/log?from=1", ""), (200, "1 second"))
        self.assertEqual(self.consumed(self.channel(), "log2", 1)[0][0], "to a queue")
        self.noted("to a queue")
        self.assertEqual(self.metrics()["extension_probe_patience"], 2000)
        self.user("ada")
        self.assertEqual([self.ask("", headers=each)[0] for each in ({}, basic("ada"))], [401, 403])
        self.assertEqual(self.http("GET", "/ext/nobody")[0], 404)

        add = lambda shard, text: eventually(lambda: (it := self.ask(f"?shard={shard}", text))[0] == 200 and it[1])
        self.assertEqual([add(0, "a"), add(1, "b"), add(0, "c")], ["node 1 has a", "node 1 has b", "node 1 has ac"])
        self.broker.restart(by_force=True)
        self.assertEqual([add(0, "d"), add(1, "e")], ["node 1 has acd", "node 1 has be"])
        self.assertNotIn("__extension", self.kcat(self.librdkafka("admin"), "-L").stdout)

    def test_a_role_limits_what_it_may(self):
        self.start("extensions.probe.role=helper")
        self.topic("log")
        paths = ("/topic/new", "/queue/new", "/append/log", "/publish/log/1", "/subscribe/log/1", "/read/log?from=0")
        self.assertEqual([self.ask(path, "x")[0] for path in paths], [300] * len(paths))
        self.rules("allow role:helper all topic:log")
        self.assertEqual([self.ask(path, "x")[0] for path in paths], [300, 300, 200, 200, 200, 200])


class Failing(ProbeCase):
    def listed(self):
        return json.loads(self.braid("extension", "list", "-o", "json").stdout)["extensions"][0]

    def test_one_that_throws_is_stopped_and_the_broker_goes_on(self):
        self.start()
        device = self.device(subscribed="t")
        self.assertEqual(self.listed()["state"], "running")
        for value in ("throw", "drop"):
            device.publish("t", value)
            self.assertEqual(device.next(), ("t", value))
        self.assertRegex(self.braid("extension", "list").stdout, r"probe +stopped .*it has thrown: as it was told")
        self.assertEqual(self.metrics()['extensions_stopped{extension="probe"}'], 1)
        self.assertEqual(self.ask("")[0], 503)
        self.assertIn("not called any more", self.broker.text())

    def test_one_that_is_slow_again_and_again_is_stopped_and_may_fail_closed(self):
        self.start("extensions.probe.on_failure=refuse")
        device = self.device()
        self.assertEqual(device.publish("t", "sleep"), NO_SUBSCRIBERS)
        self.assertEqual(self.listed()["state"], "running")
        device.publish_all([("t", "sleep")] * 5)
        self.assertIn("slow again and again", self.listed()["why"])
        self.assertEqual(device.publish("t", "harmless"), REFUSED)

    def test_large_messages_are_no_excuse(self):
        self.start()
        self.device().publish_all([("t", "sleep " + LARGE)] * 6)
        self.assertIn("slow again and again", self.listed()["why"])

    def test_what_is_stored_outlasts_one_that_fails_closed(self):
        self.start("extensions.probe.on_failure=refuse")
        self.topic("out")
        channel = self.channel("admin", "pulled", "linked", "pushed")
        for queue in ("pulled", "linked", "pushed"):
            channel.basic_publish("", queue, "kept")
        self.device(client_id="kept", lasting=True, subscribed="out/#").close()
        self.device().publish("out/1", "kept")
        dropped = lambda: self.metrics()['extensions_dropped_total{extension="probe"}']
        self.device(subscribed="t").publish("t", "trip")
        eventually(lambda: dropped() >= 1)
        self.assertIsNone(channel.basic_get("pulled", auto_ack=True)[2])
        away = self.device(client_id="kept", lasting=True)
        eventually(lambda: dropped() >= 3)
        channel.basic_consume("pushed", lambda *_: self.fail("it is delivered"), auto_ack=True)
        eventually(lambda: channel.connection.process_data_events() or dropped() >= 4)
        self.assertEqual(self.http("GET", "/api/v1/topics/out/messages")[0], 503)
        with self.assertRaisesRegex(LinkDetached, "is stopped"):
            self.proton().create_receiver("/queues/linked").receive()
        before, consumer = dropped(), self.consumer("out")
        eventually(lambda: consumer.poll(0.05) or dropped() >= before + 2)  # it has asked for the same again
        away.close()
        self.broker.restart(by_force=False)
        self.assertEqual([self.consumed(self.channel(), queue, 1)[0][0] for queue in ("pulled", "linked", "pushed")], ["kept"] * 3)
        self.assertEqual(self.device(client_id="kept", lasting=True).next(), ("out/1", "kept"))

    def test_who_waits_for_an_answer_holds_up_nobody_else_and_not_for_ever(self):
        self.start("node.loops=1")
        waiting, other = self.device(), self.device(subscribed="t")
        waiting.client.publish("t", "never", 1)
        waiting.client.publish("t", "behind it", 1)
        self.noted("never")
        other.publish("t", "meanwhile")
        self.assertEqual([other.next()[1] for _ in range(3)], ["meanwhile", "never", "behind it"])


class Lua(ExtensionCase):
    def script(self, text, *settings):
        self.start(f"extensions.small.lua={text}", *settings)
        return self.device(subscribed="#")

    def test_the_script_of_the_page(self):
        page = (pathlib.Path(__file__).parents[3] / "docs/extending.md").read_text()
        device = self.script(page.partition("lua: |\n")[2].partition("```")[0])
        self.assertEqual([device.publish("sensors/1", each) for each in ("nonsense", '{"t": -300}', '{"t": 95}', '{"t": 20}')], [REFUSED, 0, 0, 0])
        self.assertEqual([device.next(), device.next()], [("alarms", '{"t": 95}'), ("sensors/1", '{"t": 20}')])
        self.assertEqual(device.last.properties.UserProperty, [("checked", "yes")])

    def test_deliveries_json_and_events(self):
        device = self.script("""
            function before_delivery(m)
              local it = braid.from_json(m.value)
              if it and m:has_role("administrator") then it.user = m.user; it.gone = nil; m.value = braid.to_json(it) end
            end
            function on_event(e) if e.kind == "subscribed" then braid.publish("seen", e.protocol .. " " .. e.name) end end""")
        self.assertEqual(device.next(), ("seen", "mqtt #"))
        device.publish("t", '{"z": [], "gone": 1, "a": [1.5, null, {}]}')
        self.assertEqual(device.next()[1], '{"a":[1.5,null,{}],"user":"admin","z":[]}')

    def test_few_instructions_on_a_long_text_are_ended_too(self):
        device = self.script("function before_store(m) local text = m.value for i = 1, 80 do utf8.len(text) end end", "extensions.small.on_failure=refuse")
        self.assertEqual(device.publish("t", "x" * 3_000_000), REFUSED)
        self.assertIn("it takes too long", self.broker.text())

    def test_the_sandbox_holds(self):
        attempts = {"loop": "while true do end", "memory": "local s = 'x' while true do s = s .. s end",
                    "recursion": "local function f() return 1 + f() end f()", "files": "io.open('/etc/passwd')", "os": "os.exit(1)",
                    "load": "load('return 1')()", "catch": "while true do pcall(function() end) end",
                    "pattern": "('a'):find('.-.-b')", "json": "local t = {} for i = 1, 30 do t = {t, t} end braid.to_json(t)",
                    "verdict": "return 'later'", "field": "m.key = 'k'"}
        device = self.script("function before_store(m) " + " ".join(f"if m.value == '{name}' then ;{code} end" for name, code in attempts.items()) + " end",
                             "extensions.small.on_failure=refuse", "extensions.small.lua_memory=1MiB", "extensions.small.lua_instructions=5000")
        for name in attempts:
            # Enough quick calls for a busy machine not to get it stopped.
            self.assertEqual(device.publish_all([("t", name)] + [("t", "fine")] * 100), [REFUSED] + [0] * 100, name)
        self.assertEqual(self.metrics()["extension_small_errors_total"], len(attempts))
        for words in ("more instructions than lua_instructions", "not enough memory"):
            self.assertIn(words, self.broker.text())


class Loading(unittest.TestCase):
    def mistakes(self, *words):
        checked = run(os.environ["BRAID_BINARY"], "serve", "--check", *words)
        self.assertEqual(checked.returncode, 1, checked.stdout)
        return checked.stderr

    def test_what_cannot_be_loaded_is_refused_with_a_sentence(self):
        for file, words in ((BUILT / "future.so", "built for version 3 of the interface, and this broker has 2"),
                            (BUILT / "none.so", "cannot be loaded"), (__file__, "cannot be loaded"),
                            (next(pathlib.Path("/usr/lib").glob("*/libz.so.1")), "is no extension")):
            self.assertIn(words, self.mistakes("--extension", file))
        for setting, words in (("extensions=[window]", "none of that name is loaded"), ("extensions.a.lua=function (", "extensions.a.lua: line:1:"),
                               ("extensions.a.lua=x = 1", "expected a function before_store"), ("extensions.a.lua=while true do end", "more instructions"),
                               ("listeners.more=[{name: a, protocol: extension, port: 0}]", "none has that name")):
            self.assertIn(words, self.mistakes("--set", setting))

    def test_its_settings_are_checked_like_all_others(self):
        file = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=".yaml"))
        print(f"extensions:\n  mine:\n    file: {BUILT}/probe.so\n    patience: 1h\n    hoks: false", file=file, flush=True)
        said = self.mistakes("--config", file.name)
        self.assertRegex(said, r":4:15: .*extensions.mine.patience: expected a duration .* from 1ms to 5s")
        self.assertRegex(said, r":5:\d+: .*unknown setting 'extensions.mine.hoks', did you mean 'hooks'")

    def test_its_settings_are_shown_and_explained(self):
        said = lambda *words: run(os.environ["BRAID_BINARY"], "settings", *words, "--extension", BUILT / "probe.so").stdout
        self.assertRegex(said("show"), r"extensions.probe.patience +1s +default")
        self.assertIn("Only to be read.", said("explain", "extensions.probe.patience"))

    def test_a_new_one_builds_and_passes_its_tests(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.assertEqual(run(pathlib.Path(__file__).parents[3] / "dev", "new", "extension", "mine", cwd=folder).returncode, 0)
        tried = run("make", "-C", f"{folder}/mine", "test", f"BRAID={os.environ['BRAID_BINARY']}", "CXXFLAGS=-Wall -Werror")
        self.assertRegex(tried.stderr, r"Ran 2 tests.*\s+OK")


class InCluster(ClusterCase):
    def test_it_runs_on_each_node_and_its_state_moves_with_the_shards(self):
        nodes = self.formed(loading("probe", "stomp"), "listeners.more=[{name: stomp, protocol: extension, port: 0}]")
        for node in nodes:
            node.says(f"runs on node {node.id}")
        leader = self.serving(*nodes)
        others = [node for node in nodes if node is not leader]
        add = lambda text: eventually(lambda: (it := ask(others[0], "?shard=1", text, {}))[0] == 200 and it[1])
        self.assertEqual(add("a"), f"node {leader.id} has a")
        leader.kill()
        heir = self.serving(*others)
        eventually(lambda: ask(others[0], "?shard=1", "", {})[0] == 200)
        self.assertEqual(add("b"), f"node {heir.id} has ab")
        heir.braid("topic", "create", "t")
        entrance = next(node for node in others if node is not heir)
        for value in ("drop", "later change"):
            self.assertEqual(run("mosquitto_pub", "-p", entrance.ports["mqtt"], "-q", 1, "-t", "t/1", "-m", value).returncode, 0)
        client = stomp.Connection12([(HOST, port_of(entrance, "stomp"))])
        client.connect(wait=True)
        client.send("t/1", "change")
        client.disconnect()
        eventually(lambda: self.records(heir, "t") == "later changed by mqtt changed by stomp".split(), lambda: self.records(heir, "t"))
