# Braid, Apache-2.0.
#
# Topics that ask for schemas, by every way into them.
import json
import os
import queue
import re
import subprocess
import urllib.request

import confluent_kafka
import confluent_kafka.admin
import paho.mqtt.client as paho
import pika
from confluent_kafka.schema_registry import SchemaReference, record_subject_name_strategy, topic_record_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from proton import Delivery, Message

from broker import AMQP, BOOTSTRAP, HOST, HTTP, MQTT, eventually, http, order, unique
from connect_case import ConnectCase
from proton_client import ProtonClients, close_quietly
from schema_checks_case import BAD, GOOD, HEAT, INVALID_RECORD, PATIENCE_S, WHY, ChecksCase, framed
from schema_registry_test import ask, client, compiled, record, value_of
from secured import SecuredCase, basic


class WaysTest(ChecksCase, ProtonClients):
    def publish(self, name, *payloads, retain=False):
        """(reason code, reason string) of each PUBACK."""
        answers = queue.Queue()

        class Client(paho.Client):
            def _handle_pubackcomp(self, kind):  # this version does not pass on what a PUBACK says
                packet = bytes(self._in_packet["packet"])
                answers.put((packet[2] if len(packet) > 2 else 0, packet[3:].decode(errors="replace")))
                self._in_packet["remaining_length"], self._in_packet["packet"] = 2, packet[:2]
                return super()._handle_pubackcomp(kind)

        device = Client(protocol=paho.MQTTv5)
        device.connect(HOST, MQTT)
        device.loop_start()
        try:
            for payload in payloads:
                device.publish(name, payload, 1, retain)
            return [answers.get(timeout=PATIENCE_S) for _ in payloads]
        finally:
            device.disconnect()
            device.loop_stop()

    def channel(self):
        connection = pika.BlockingConnection(pika.ConnectionParameters(HOST, AMQP))
        self.addCleanup(close_quietly, connection)
        return connection.channel()

    def confirming(self):
        channel = self.channel()
        channel.confirm_delivery()
        return channel

    def counted(self, outcome):
        text = urllib.request.urlopen(f"http://{HOST}:{HTTP}/metrics", timeout=PATIENCE_S).read().decode()
        return int(re.search(rf'^braid_schema_checks_total{{outcome="{outcome}"}} (\d+)', text, re.M)[1])

    def test_each_protocol_is_refused_in_its_own_words(self):
        topic = self.heat_topic()
        self.assertEqual(self.produce(topic, GOOD) + self.produce(topic, BAD) + self.produce(topic, b"") + self.produce(topic, None, key="gone"),
                         [0, INVALID_RECORD, INVALID_RECORD, 0])
        complaint = subprocess.run([os.environ["BRAID_BINARY"], "produce", topic, BAD, "--broker", f"{HOST}:{HTTP}"],
                                   capture_output=True, text=True, timeout=PATIENCE_S)
        self.assertIn(WHY, complaint.stderr)

        [good, bad] = self.publish(f"{topic}/hall", GOOD, BAD)
        self.assertTrue(good[0] < 0x80 <= bad[0] and WHY in bad[1], (good, bad))
        self.assertLess(self.publish(unique("live"), BAD)[0][0], 0x80)

        channel = self.confirming()
        channel.queue_declare(topic, durable=True, arguments={"x-queue-type": "stream"})
        for exchange, key in (("amq.topic", f"{topic}.hall"), ("", topic)):
            channel.basic_publish(exchange, key, GOOD)
            self.assertRaises(pika.exceptions.NackError, channel.basic_publish, exchange, key, BAD)
        unconfirmed = self.channel()
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, WHY):
            unconfirmed.basic_publish("", topic, BAD)
            unconfirmed.queue_declare(topic, passive=True)

        sender = self.proton().create_sender(f"/queues/{topic}")
        self.assertEqual(sender.send(Message(GOOD, inferred=True)).remote_state, Delivery.ACCEPTED)
        rejected = sender.send(Message(BAD, inferred=True), error_states=[])
        self.assertEqual(rejected.remote_state, Delivery.REJECTED)
        self.assertIn(WHY, rejected.remote.condition.description)

        self.assertEqual(self.post(topic, GOOD), "")
        self.assertIn(WHY, self.post(topic, BAD))
        for path, body in (("/api/v1/mqtt/messages", {"name": f"{topic}/hall", "value": BAD.decode()}),
                           ("/api/exchanges/%2F/amq.default/publish",
                            {"routing_key": topic, "properties": {}, "payload": BAD.decode(), "payload_encoding": "string"})):
            status, answer = http("POST", path, body)
            self.assertTrue(400 <= status < 500 and WHY in str(answer), (path, status, answer))
        eventually(lambda: self.stored(topic).count(GOOD) == 6, lambda: self.stored(topic))
        self.assertEqual(set(self.stored(topic)), {GOOD, None})

    def test_what_is_dropped_is_acknowledged_and_counted(self):
        topic, before = self.heat_topic("drop"), self.counted("dropped")
        self.assertEqual(self.produce(topic, BAD, GOOD, BAD) + self.produce(topic, BAD) + self.produce(topic, GOOD), [0] * 5)
        self.assertEqual([code < 0x80 for code, _ in self.publish(f"{topic}/hall", BAD, GOOD)], [True, True])
        channel = self.confirming()
        others = channel.queue_declare("", exclusive=True).method.queue
        channel.queue_bind(others, "amq.topic", f"{topic}.*")
        for body in (BAD, GOOD):
            channel.basic_publish("amq.topic", f"{topic}.hall", body)
        eventually(lambda: len(self.stored(topic)) >= 4)
        self.assertEqual((self.stored(topic), self.counted("dropped") - before, self.dead_letters(topic)), ([GOOD] * 4, 5, []))
        self.assertIn(BAD, [channel.basic_get(others, auto_ack=True)[2] for _ in range(4)])
        # What cannot be checked is not known to be wrong.
        self.assertIn("has no schema", self.post(self.topic("drop", "bare"), GOOD))

    def test_a_dead_letter_is_durable_when_it_is_acknowledged(self):
        topic = self.heat_topic("dead-letter")
        wrong = [b'{"t":%d}' % (101 + n) for n in range(500)]
        self.assertEqual(self.produce(topic, *wrong, GOOD, headers={"shift": "late"}), [0] * 501)
        self.assertEqual(len(self.dead_letters(topic)), 500)
        self.assertLess(self.publish(f"{topic}/hall", BAD)[0][0], 0x80)
        order("crash")
        letters = eventually(lambda: http("GET", f"/api/v1/topics/{topic}-dlq/messages")[0] == 200 and self.dead_letters(topic))
        self.assertEqual([value for value, _ in letters], wrong + [BAD])
        self.assertEqual((letters[0][1]["shift"], letters[0][1]["schema-error-user"]), ("late", "ANONYMOUS"))
        self.assertIn("at /t: it breaks maximum 100", letters[0][1]["schema-error"])
        self.assertIn(WHY, letters[-1][1]["schema-error"])
        # The check is there from the start, and a letter that cannot be written is not acknowledged.
        self.assertEqual(self.post(topic, BAD), "")
        self.braid("topic", "alter", f"{topic}-dlq", "--config", "cleanup.policy=compact")
        self.assertGreaterEqual(self.publish(f"{topic}/hall", BAD)[0][0], 0x80)
        self.assertEqual((self.stored(topic), len(self.dead_letters(topic))), ([GOOD], 502))

    def test_a_dead_letter_of_what_came_out_of_amqp_does_not_come_back_to_fail_again(self):
        topic, channel = self.heat_topic("dead-letter"), self.confirming()
        channel.queue_declare(topic, durable=True, arguments={"x-queue-type": "stream"})
        watching = channel.queue_declare("", exclusive=True).method.queue
        for each in (topic, watching):
            channel.queue_bind(each, "amq.topic", f"{topic}-dlq")
        self.addCleanup(channel.queue_unbind, topic, "amq.topic", f"{topic}-dlq")
        channel.basic_publish("", topic, BAD)
        eventually(lambda: self.dead_letters(topic))
        self.assertEqual(self.post(topic, b"{}"), "")
        self.assertEqual(eventually(lambda: channel.basic_get(watching, auto_ack=True)[2]), b"{}")
        eventually(lambda: len(self.dead_letters(topic)) >= 3)
        self.assertEqual([value for value, _ in self.dead_letters(topic)], [BAD, b"{}", b"{}"])

    def test_what_a_queue_passes_on_is_checked_too_and_not_lost(self):
        topic, channel = self.heat_topic(), self.confirming()
        waiting = channel.queue_declare(unique("expiring"), durable=True, arguments={
            "x-message-ttl": 0, "x-dead-letter-exchange": "amq.topic", "x-dead-letter-routing-key": f"{topic}.hall"}).method.queue
        for body in (GOOD, BAD, GOOD):
            channel.basic_publish("", waiting, body)
        eventually(lambda: len(self.stored(topic)) >= 2)
        self.assertEqual((self.stored(topic), [value for value, _ in self.dead_letters(topic)]), ([GOOD] * 2, [BAD]))

    def test_a_will_is_checked_when_it_is_made(self):
        topic, codes = self.heat_topic("dead-letter"), []
        for will in (GOOD, BAD):
            device = paho.Client(protocol=paho.MQTTv5)
            device.on_connect = lambda _, __, ___, code, ____: codes.append(code.value < 0x80)
            device.will_set(f"{topic}/hall", will, 1)
            device.connect(HOST, MQTT)
            count = len(codes)
            eventually(lambda: (device.loop(0.1), len(codes) > count)[1])
            if device.socket():
                device.socket().close()
        self.assertEqual((codes, eventually(lambda: self.stored(topic)), self.dead_letters(topic)), ([True, False], [GOOD], []))

    def test_a_retained_message_can_be_cleared(self):
        name = f"{self.heat_topic()}/hall"
        self.assertEqual([code < 0x80 for code, _ in self.publish(name, GOOD, BAD, b"", retain=True) + self.publish(name, b"")], [True, False, True, False])

    def test_settings_and_versions_hold_when_they_are_answered(self):
        topic = self.topic(payloads="bare", checks=False)
        self.register(topic, HEAT)
        self.assertEqual(self.post(topic, BAD), "")
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": BOOTSTRAP, "log_level": 0})

        def alter(kind, name, key, value):
            entry = confluent_kafka.admin.ConfigEntry(key, value, incremental_operation=confluent_kafka.admin.AlterConfigOpType.SET)
            [future] = admin.incremental_alter_configs([confluent_kafka.admin.ConfigResource(kind, name, incremental_configs=[entry])]).values()
            future.result(PATIENCE_S)

        self.assertRaisesRegex(confluent_kafka.KafkaException, "dead-letter", alter, "topic", topic, "schema.validation.action", "ignore")
        alter("topic", topic, "confluent.value.schema.validation", "true")
        for version in range(10):
            self.assertIn("does not fit", self.post(topic, b"%d" % version))
            self.register(topic, {"const": version})
            self.assertEqual(self.post(topic, b"%d" % version), "")
        self.braid("topic", "alter", topic, "--config", "confluent.value.schema.validation=false")
        self.assertEqual(self.post(topic, BAD), "")

    def test_large_payloads_keep_their_order_and_endless_ones_end(self):
        topic = self.topic("dead-letter", "bare")
        self.register(topic, {"items": {"type": "integer"}})
        values = [json.dumps([n] * (50_000 if n % 3 == 0 else 1) + (["x"] if n % 2 else [])).encode() for n in range(8)]
        self.assertEqual(self.produce(topic, *values), [0] * 8)
        self.assertEqual([[it["value"][1] for it in self.shown(each, max_value_bytes=2)] for each in (topic, f"{topic}-dlq")], [list("0246"), list("1357")])
        topic = self.topic(payloads="bare")
        doubling = {f"d{n}": {"allOf": [{"$ref": f"#/$defs/d{n + 1}"}] * 2} for n in range(60)} | {"d60": True}
        for schema, language, payload, reason in (
                ({"$defs": doubling, "$ref": "#/$defs/d0"}, "JSON", b"1", "too much work"), ({"$ref": "#"}, "JSON", b"1", "too much work"),
                ({}, "JSON", b"[" * 200 + b"]" * 200, "nested too deeply"),
                ({"type": "array", "items": "null"}, "AVRO", b"\xfe" + b"\xff" * 7 + b"\x01\0", "too much work"),
                (record("Loop", next="Loop").schema_str, "AVRO", b"\0", "nested too deeply"),
                ("message M { optional M m = 1; }", "PROTOBUF", b"\x0b" * 1000, "nested too deeply")):
            self.register(topic, schema, language)
            self.assertIn(reason, self.post(topic, payload))


class SerializersTest(ChecksCase):
    def test_the_payload_behind_an_id_is_checked_and_decoded(self):
        shared = unique("address")
        client().register_schema(shared, record("Address", city="string"))
        avro = record(references=[SchemaReference("Address", shared, 1)], to="Address", t="int")
        Line = compiled('name: "%s.proto" package: "shop" message_type { name: "Money" field { name: "cents" number: 1 type: TYPE_INT64 } }' % shared,
                        """name: "orders.proto" package: "shop" dependency: "%s.proto" message_type { name: "First" }
                           message_type { name: "Order" nested_type { name: "Line" field { name: "price" number: 1 type_name: ".shop.Money" }
                                                                                   field { name: "t" number: 2 type: TYPE_INT32 } } }""" % shared)("shop.Order.Line")
        for write, make, more in ((AvroSerializer(client(), avro), dict, {"to": {"city": "Oslo"}}),
                                  (JSONSerializer(json.dumps(HEAT | {"title": "Heat"}), client()), dict, {}),
                                  (ProtobufSerializer(Line, client()), Line, {"price": {"cents": 2 ** 62 + 1}})):
            topic, values = self.topic(), [more | {"t": t} for t in (0, 40, 20)]
            written = [write(make(**value), value_of(topic)) for value in values]
            self.assertEqual(self.produce(topic, *written), [0, 0, 0])
            self.assertEqual(self.produce(topic, written[1][:-1]), [INVALID_RECORD])
            self.assertIn("does not begin with a schema id", self.post(topic, b'{"t":1}'))
            self.assertIn("not registered for this topic", self.post(self.topic(), written[0]))
            self.assertEqual((self.stored(topic), self.decoded(topic), self.decoded(topic, where="payload.t > 30")), (written, values, values[1:2]))
            printed = self.braid("consume", topic, "--decode", "-o", "start:end", "--filter", "payload.t < 30")
            self.assertEqual([json.loads(line) for line in printed.splitlines()], values[::2])
            # A topic that asks for nothing is decoded too, but not by the schemas of another.
            other = self.topic(checks=False)
            self.produce(other, written[0])
            self.assertNotIn("decoded", self.shown(other)[0])
            # What is deleted is not taken any more, and can still be read.
            ask("DELETE", f"/subjects/{topic}-value")
            self.assertIn("not registered", self.post(topic, written[0]))
            self.assertEqual(self.decoded(topic), values)

    def test_keys_and_the_strategies_of_names(self):
        name = "shop.R" + unique("")[1:]
        for strategy, of_serializer in (("RecordNameStrategy", record_subject_name_strategy),
                                        ("io.confluent.kafka.serializers.subject.TopicRecordNameStrategy", topic_record_subject_name_strategy)):
            topic = self.topic(**{"confluent.value.subject.name.strategy": strategy, "confluent.key.schema.validation": "true"})
            key = AvroSerializer(client(), '"long"')(7, SerializationContext(topic, MessageField.KEY))
            value = AvroSerializer(client(), record(name, t="int"), conf={"subject.name.strategy": of_serializer})({"t": 1}, value_of(topic))
            by_topic = AvroSerializer(client(), record(name, u="int"))({"u": 1}, value_of(topic))
            self.assertEqual([self.produce(topic, each, key=its)[0] for its, each in ((key, value), (None, value), (b"7", value), (key, by_topic))],
                             [0, 0, INVALID_RECORD, INVALID_RECORD])
            self.assertEqual(self.decoded(topic), [{"t": 1}] * 2)

    def test_a_bare_payload_is_of_the_latest_version_and_one_with_an_id_of_its_own(self):
        topic = self.topic(payloads="any")
        first = self.register(topic, record(a="string").schema_str, "AVRO")
        self.register(topic, record(n="long", a="string").schema_str, "AVRO")
        self.assertEqual([self.post(topic, each) for each in (framed(first, b"\2x"), b"\0\6xyz")], ["", ""])
        self.assertIn("at /a: the payload ends too early", self.post(topic, b"\2x"))
        self.assertEqual(self.decoded(topic), [{"a": "x"}, {"n": 0, "a": "xyz"}])
        self.assertEqual(self.braid("consume", topic, "--decode", "-o", "start:end"), '{"a":"x"}\n{"n":0,"a":"xyz"}\n')
        body = {"name": f"{topic}/hall", "value": "\4\2y", "retain": True}
        self.assertLess(http("POST", "/api/v1/mqtt/messages", body)[0], 300)
        self.assertEqual(self.braid("mqtt", "retained", f"{topic}/#", "--filter", "payload.n = 2", "-f", "%v"), '{"n":2,"a":"y"}')


class TenantTest(SecuredCase):
    def test_a_tenant_has_its_own_subjects_and_dead_letters(self):
        self.start()
        ada = basic(self.user("ada", "all topic:*", "all mqtt:#", tenant="dev"))
        self.admin("POST", "/subjects/heat-value/versions", {"schema": "{}", "schemaType": "JSON"})
        config = ExtensionsTest.BARE | {"schema.validation.action": "dead-letter"}
        for path, body in (("/subjects/heat-value/versions", {"schema": json.dumps(HEAT), "schemaType": "JSON"}),
                           ("/api/v1/topics", {"name": "heat", "partitions": 1, "config": config}),
                           ("/api/v1/topics/heat/messages", {"value": BAD.decode()})):
            status, answer = self.http("POST", path, body, ada)
            self.assertLess(status, 300, answer)
        device = self.paho("ada")
        for payload in (BAD, GOOD):
            device.publish("heat/hall", payload)
        values = lambda topic: [it["value"].encode() for it in self.admin("GET", f"/api/v1/topics/{topic}/messages")["messages"]]
        self.assertEqual((values("dev.heat"), values("dev.heat-dlq")), ([GOOD], [BAD, BAD]))


class ExtensionsTest(ConnectCase):
    BARE = {"confluent.value.schema.validation": "true", "schema.payload.format": "bare"}

    def await_connect(self):
        super().await_connect()
        eventually(lambda: self.http("GET", "/ext/rules/v1/rules")[0] == 200, self.broker.text)

    def register(self, topic, schema, language):
        status, answer = self.http("POST", f"/subjects/{topic}-value/versions", {"schema": schema, "schemaType": language})
        self.assertEqual(status, 200, answer)
        return answer["id"]

    def values(self, topic, count):
        return [each.value() for each in self.records(topic, count)]

    def test_rules_and_sinks_see_decoded_values_and_what_they_write_is_checked(self):
        self.start()
        schema_id = self.register(self.topic("heat"), record(t="int").schema_str, "AVRO")
        self.register(self.topic("pump", **self.BARE), "syntax = 'proto3'; message Pump { int32 t = 1; }", "PROTOBUF")
        self.register(self.topic("hot", **self.BARE, **{"schema.validation.action": "dead-letter"}), json.dumps({"maximum": 45}), "JSON")
        rule = {"name": "hot", "sql": 'SELECT payload.t AS t FROM "heat", "pump/#" WHERE payload.t > 30',
                "actions": [{"publish": {"topic": "hot", "payload": "${t}"}}]}
        (self.folder / "hot.yaml").write_text(json.dumps(rule))
        self.braid("rule", "apply", self.folder / "hot.yaml")
        self.produce("heat", [framed(schema_id, each) for each in (b"\x28", b"\x50", b"\x80", b"\x64")])  # 20, 40, cut off, 50
        self.publish("pump/7", [b"\x08\x05", b"\x08\x21"])
        self.assertEqual((self.values("hot", 2), self.values("hot-dlq", 1)), ([b"40", b"33"], [b"50"]))
        self.apply({"name": "copy", "type": "kafka", "servers": self.kafka()["bootstrap.servers"], "topic": self.topic("copies"),
                    "from": {"topics": ["heat"], "decode": True}, "filter": "payload.t > 30", "transform": "${payload.t} C"})
        self.assertEqual(self.values("copies", 2), [b"40 C", b"50 C"])
        [(value, reason)] = self.dead_letters("copy", 1)
        self.assertEqual(value, framed(schema_id, b"\x80"))
        self.assertIn("at /t: the payload ends too early", reason)

    def test_what_a_source_commits_is_checked(self):
        self.start()
        self.produce(self.topic("raw"), [GOOD, BAD, GOOD, GOOD])
        for action in ("refuse", "dead-letter"):
            self.register(self.topic(action, **self.BARE, **{"schema.validation.action": action}), json.dumps(HEAT), "JSON")
            self.apply({"name": action, "type": "kafka-source", "servers": self.kafka()["bootstrap.servers"], "topics": "raw", "to": {"topic": action}})
            self.assertEqual(self.values(action, 3), [GOOD] * 3)
        self.assertEqual(self.values("dead-letter-dlq", 1), [BAD])
        self.assertIn(WHY, self.dead_letters("refuse", 1)[0][1])
