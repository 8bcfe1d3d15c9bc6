# Braid, Apache-2.0.
#
# What a hook decides before a message is stored or delivered, as the clients of each protocol see it.
import base64
import concurrent.futures
import contextlib
import itertools
import json
import struct
import uuid

import confluent_kafka
import paho.mqtt.client as paho
import pika
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from proton import Delivery, Message, symbol
from proton.reactor import Selector

import amqp10_wire
import kafka_groups
from broker import HOST, eventually
from extension_case import polled
from probe_case import LARGE, NO_SUBSCRIBERS, REFUSED, ProbeCase
from proton_client import send_all
from secured import PASSWORD, basic
from tls_case import PATIENCE_S, packet, receive

# Each fate at once and later, and what is left of that.
SENT = ["1", "2 later", "3 change", "4 drop", "5 later change", "6 later drop", "7 route", "8 later route", "9"]
stored = lambda by: ["1", "2 later", f"3 changed by {by}", f"5 later changed by {by}", "9"]
ROUTED = ["7 route", "8 later route"]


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
        self.start("extensions.probe.on_failure=pass")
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
        self.assertEqual(self.http("POST", "/api/v1/topics/in/messages", {"value": "route"}, basic("ada"))[0], 422)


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
        with contextlib.closing(sharer):  # a cleanup comes behind the broker's end, and would wait for it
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
