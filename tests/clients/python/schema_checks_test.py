# Braid, Apache-2.0.
#
# Topics that ask for schemas, by every way into them; and the broker's readers beside fastavro, Google's protobuf and the
# JSON Schema Test Suite.
import base64
import decimal
import io
import json
import os
import pathlib
import queue
import random
import re
import struct
import subprocess
import unittest
import urllib.parse
import urllib.request
import warnings

import confluent_kafka
import confluent_kafka.admin
import fastavro
import jsonschema
import paho.mqtt.client as paho
import pika
from confluent_kafka.schema_registry import (Schema, SchemaReference, record_subject_name_strategy,
                                             topic_record_subject_name_strategy)
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format
from proton import Delivery, Message

from broker import AMQP, BOOTSTRAP, HOST, HTTP, MQTT, eventually, http, order, unique
from connect_case import ConnectCase
from proton_client import ProtonClients, close_quietly
from schema_registry_test import ask, client, compiled, record, value_of
from secured import SecuredCase, basic

PATIENCE_S = 60
INVALID_RECORD = confluent_kafka.KafkaError.INVALID_RECORD
HEAT = {"type": "object", "properties": {"t": {"type": "number", "maximum": 100}}, "required": ["t"]}
GOOD, BAD, WHY = b'{"t":21}', b'{"t":"warm"}', "at /t: expected number, not a text"
SEED = int(os.environ.get("BRAID_TEST_SEED", 1))


def framed(schema_id, payload):
    return struct.pack(">bi", 0, schema_id) + payload


class ChecksCase(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)

    def topic(self, action="refuse", payloads="confluent", checks=True, **more):
        name = unique("checked")
        config = {"confluent.value.schema.validation": str(checks).lower(), "schema.validation.action": action,
                  "schema.payload.format": payloads} | more
        status, answer = http("POST", "/api/v1/topics", {"name": name, "partitions": 1, "config": config})
        self.assertEqual(status, 201, answer)
        return name

    def register(self, topic, schema, language="JSON"):
        self.assertEqual(ask("PUT", f"/config/{topic}-value", {"compatibility": "NONE"})[0], 200)
        text = schema if isinstance(schema, str) else json.dumps(schema)
        status, _, answer = ask("POST", f"/subjects/{topic}-value/versions", {"schema": text, "schemaType": language})
        self.assertEqual(status, 200, answer)
        return answer["id"]

    def heat_topic(self, action="refuse"):
        topic = self.topic(action, "bare")
        self.register(topic, HEAT)
        return topic

    def produce(self, topic, *values, producer=None, **more):
        """The errors' numbers, or 0."""
        if not hasattr(self, "producer"):
            self.producer = confluent_kafka.Producer({"bootstrap.servers": BOOTSTRAP, "log_level": 0, "enable.idempotence": True,
                                                      "compression.type": "zstd", "message.max.bytes": 5_000_000})
        producer, codes = producer or self.producer, []
        producer.list_topics(topic, PATIENCE_S)
        for value in values:
            producer.produce(topic, value, partition=0, on_delivery=lambda error, _: codes.append(error.code() if error else 0), **more)
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        return codes

    def post(self, topic, value):
        """Why it is refused; empty when it is stored."""
        status, answer = http("POST", f"/api/v1/topics/{topic}/messages", {"value": base64.b64encode(value).decode(), "value_encoding": "base64"})
        self.assertLess(status, 500, answer)
        return "" if status < 300 else answer["detail"]

    def shown(self, topic, **query):
        messages, page = [], {"next": "", "at_end": False}
        while not page["at_end"]:
            status, page = http("GET", f"/api/v1/topics/{topic}/messages?" + urllib.parse.urlencode(
                query | {"limit": 1000} | ({"after": page["next"]} if page["next"] else {})))
            if status == 404:
                return []
            self.assertEqual(status, 200, page)
            messages += page["messages"]
        return messages

    def stored(self, topic):
        return [base64.b64decode(it["value"]) if it["value_encoding"] == "base64" else it["value"] and it["value"].encode()
                for it in self.shown(topic)]

    def decoded(self, topic, **query):
        return [json.loads(it["decoded"]["json"]) for it in self.shown(topic, **query)]

    def dead_letters(self, topic):
        return [(it["value"].encode(), {each["name"]: each["value"] for each in it["headers"]}) for it in self.shown(f"{topic}-dlq")]

    def braid(self, *words):
        done = subprocess.run([os.environ["BRAID_BINARY"], *words, "--broker", f"{HOST}:{HTTP}"], capture_output=True, text=True, timeout=PATIENCE_S)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout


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
                ({"pattern": "(?=a)"}, "JSON", b"1", "RE2"), ({}, "JSON", b"[" * 200 + b"]" * 200, "nested too deeply"),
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
    EXTENSIONS = "connect, rules"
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


class ReadersTest(ChecksCase):
    def setUp(self):
        super().setUp()
        self.dice = random.Random(SEED)

    def passing(self, topic, payloads):
        self.assertEqual(set(self.produce(topic, *payloads)), {0})
        return self.stored(topic)

    def damaged(self, payload):
        at = self.dice.randrange(len(payload))
        return self.dice.choice([payload[:at] + bytes([self.dice.randrange(256)]) + payload[at + 1:], payload[:at + 1], payload + payload[at:]])

    def test_avro_as_fastavro_reads_it(self):
        dice, topic = self.dice, self.topic("drop", "bare")
        schema = json.loads(record("All", flag="boolean", small="int", large="long", real="double", short="float", text="string", raw="bytes",
                                   kind={"type": "enum", "name": "Kind", "symbols": ["Z", "A", "M"]}, two={"type": "fixed", "name": "Two", "size": 2},
                                   price={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
                                   counts={"type": "map", "values": {"type": "array", "items": "long"}}, next=["null", "string", "All"]).schema_str)
        self.register(topic, schema, "AVRO")
        schema = fastavro.parse_schema(schema)

        def value():
            return {"flag": dice.random() < .5, "small": dice.randrange(-2 ** 31, 2 ** 31), "large": dice.randrange(-2 ** 63, 2 ** 63),
                    "real": dice.uniform(-1e9, 1e9), "short": dice.randrange(-999, 999) / 4, "text": "ä€😀"[:dice.randrange(4)], "raw": dice.randbytes(3),
                    "kind": dice.choice("ZAM"), "two": dice.randbytes(2), "price": decimal.Decimal(dice.randrange(-10 ** 8, 10 ** 8)) / 100,
                    "counts": {f"k{n}": list(range(n)) for n in range(dice.randrange(4))}, "next": dice.choice([lambda: None, lambda: "end", value])()}

        def written(it):
            fastavro.schemaless_writer(out := io.BytesIO(), schema, it)
            return out.getvalue()

        values = [value() for _ in range(200)]
        good = [written(each) for each in values]
        self.assertEqual(self.passing(topic, good), good)
        plain = lambda it: base64.b64encode(it).decode() if isinstance(it, bytes) else float(it)
        self.assertEqual(self.decoded(topic), json.loads(json.dumps(values, default=plain)))
        # Of damaged ones all that pass are whole to fastavro, and all pass that it would write so itself.
        damaged = [self.damaged(dice.choice(good)) for _ in range(1000)]
        passed = set(self.passing(topic, damaged))
        for payload in damaged:
            try:
                read = fastavro.schemaless_reader(rest := io.BytesIO(payload), schema)
                is_whole, is_exact = rest.read() == b"", False
                is_exact = is_whole and fastavro.validate(read, schema, raise_errors=False) and written(read) == payload
            except (EOFError, IndexError, ValueError, MemoryError, OverflowError, TypeError) as error:
                is_whole, is_exact = "precision" in str(error), False
            self.assertTrue(is_whole if payload in passed else not is_exact, payload.hex())

    def test_protobuf_as_google_reads_it(self):
        dice, topic = self.dice, self.topic("drop")
        kinds = "INT32 SINT32 SFIXED32 UINT32 FIXED32 INT64 SINT64 SFIXED64 UINT64 FIXED64 BOOL DOUBLE FLOAT STRING BYTES".split()
        All = compiled('name: "all.proto" enum_type { name: "Kind" value { name: "Z" number: 0 } value { name: "A" number: -4 } } message_type { name: "All" ' +
                       "".join(f'field {{ name: "of_{kind.lower()}" number: {n + 1} type: TYPE_{kind} }}' for n, kind in enumerate(kinds)) + """
            field { name: "kind" number: 20 type_name: ".Kind" } field { name: "many" number: 21 type: TYPE_SINT32 label: LABEL_REPEATED }
            field { name: "names" number: 22 label: LABEL_REPEATED type_name: ".All.NamesEntry" }
            nested_type { name: "NamesEntry" options { map_entry: true } field { name: "key" number: 1 type: TYPE_INT32 } field { name: "value" number: 2 type: TYPE_STRING } }
            oneof_decl { name: "rest" } field { name: "next" number: 23 type_name: ".All" oneof_index: 0 } field { name: "end" number: 24 type: TYPE_STRING oneof_index: 0 } }""")("All")

        def value():
            of = {"BOOL": True, "DOUBLE": dice.random(), "FLOAT": dice.randrange(999) / 10, "STRING": "ä€", "BYTES": dice.randbytes(4)}
            number = lambda kind: dice.randrange(0 if kind[0] in "UF" else -2 ** (int(kind[-2:]) - 1), 2 ** (int(kind[-2:]) - 1))
            return All(**{f"of_{kind.lower()}": of[kind] if kind in of else number(kind) for kind in dice.sample(kinds, 6)}, kind=dice.choice("ZA"),
                       many=range(-2, dice.randrange(-2, 3)), names={n: "x" * n for n in range(dice.randrange(3))},
                       **dice.choice([lambda: {}, lambda: {"end": ""}, lambda: {"next": value()}])())

        def with_numbers(it):
            return {name: int(each) if name.endswith("64") else with_numbers(each) if name == "next" else each for name, each in it.items()}

        prefix = ProtobufSerializer(All, client())(All(), value_of(topic))
        # Two behind each other are one, merged.
        good = [prefix + b"".join(value().SerializeToString() for _ in range(1 + n % 3)) for n in range(200)]
        self.assertEqual(self.passing(topic, good), good)
        self.assertEqual(self.decoded(topic), [with_numbers(json_format.MessageToDict(
            All.FromString(each[len(prefix):]), always_print_fields_with_no_presence=True, preserving_proto_field_name=True)) for each in good])
        single = [each[len(prefix):] for each in good[::3]]
        damaged = [self.damaged(dice.choice(single)) for _ in range(1000)]
        passed = set(self.passing(topic, [prefix + each for each in damaged]))
        for payload in damaged:
            try:
                read = All.FromString(payload)
            except Exception:
                # A choice of a oneof that a later one replaces is not looked into here.
                self.assertTrue(prefix + payload not in passed or len(re.findall(b"[\xba\xc2]\x01", payload)) > 1, payload.hex())
                continue
            read.DiscardUnknownFields()
            self.assertTrue(prefix + payload in passed or read.SerializeToString() != payload, payload.hex())
        other = self.topic(payloads="bare")
        self.register(other, "message M { required int32 a = 1; reserved 5; }", "PROTOBUF")
        self.assertIn("has no field 99", self.post(other, b"\x08\1\x98\6\1"))
        self.assertEqual([self.post(other, each).rpartition(": ")[2] for each in (b"\x08\1\x28\1", b"\x28\1", b"\x0a\0")], ["", "'a' is missing", "'a' is no int32"])

    def test_the_json_schema_test_suite(self):
        """Debian's ends with draft 7; BRAID_JSON_SCHEMA_SUITE may name a newer copy. Left out: what has to be fetched."""
        suite = pathlib.Path(os.environ.get("BRAID_JSON_SCHEMA_SUITE", "/usr/share/json-schema-test-suite")) / "tests"
        topic, wrong, count = self.topic(payloads="bare"), [], 0
        self.register(topic, {})
        for draft in ("draft4", "draft6", "draft7", "draft2019-09", "draft2020-12") if "BRAID_JSON_SCHEMA_SUITE" in os.environ else ("draft4", "draft7"):
            for file in sorted((suite / draft).glob("*.json")):
                for case in json.loads(file.read_text()):
                    schema = case["schema"]
                    if file.stem in ("refRemote", "vocabulary") or re.search(r'"\$ref": "https?://json-schema.org', json.dumps(schema)):
                        continue
                    if isinstance(schema, dict) and "-" not in draft:
                        schema = {"$schema": f"http://json-schema.org/draft-0{draft[-1]}/schema#"} | schema
                    # One that is there already would not become the latest.
                    schema = schema | {"$comment": str(count)} if isinstance(schema, dict) else {"allOf": [schema], "$comment": str(count)}
                    status, _, answer = ask("POST", f"/subjects/{topic}-value/versions", {"schema": json.dumps(schema), "schemaType": "JSON"})
                    if status != 200 and "localhost:1234" in json.dumps(schema):
                        continue
                    for test in case["tests"]:
                        count += 1
                        said = self.post(topic, json.dumps(test["data"]).encode()) if status == 200 else answer["message"]
                        if (said != "" if test["valid"] else "does not fit" not in said):
                            wrong.append(f"{draft}/{file.stem}: {case['description']}: {test['description']}: {said}")
        print(f"{count} cases")
        self.assertGreater(count, 500)
        self.assertFalse(wrong, "\n".join(wrong))

    def test_json_schema_2020_as_python_reads_it(self):
        dice, topic = self.dice, self.topic("drop")

        def document(depth=2):
            of = [lambda: dice.choice([None, True, 0, 1, 1.0, 2.5, "", "a", "ab"])]
            return dice.choice(of + [lambda: [document(depth - 1) for _ in range(dice.randrange(4))],
                                     lambda: {name: document(depth - 1) for name in dice.sample("abc", dice.randrange(4))}] * depth)()

        def schema(depth):
            below, some = lambda: schema(depth - 1), lambda: [schema(depth - 1) for _ in range(2)]
            words = {"type": lambda: dice.sample(["null", "integer", "number", "string", "array", "object"], 3), "minimum": lambda: 1, "maxLength": lambda: 1,
                     "uniqueItems": lambda: True, "minContains": lambda: dice.randrange(3), "required": lambda: ["a"], "dependentRequired": lambda: {"b": ["c"]}}
            if depth > 0:
                words |= dict.fromkeys("not if then else items contains propertyNames additionalProperties unevaluatedItems unevaluatedProperties".split(), below)
                words |= dict.fromkeys(["allOf", "anyOf", "oneOf", "prefixItems"], some)
                words |= dict.fromkeys(["properties", "patternProperties", "dependentSchemas"], lambda: {dice.choice("abc"): below()})
            return dice.random() < .6 if depth < 3 and dice.random() < .2 else {word: words[word]() for word in dice.sample(sorted(words), depth + 1)}

        payloads, valid = [], []
        for each in (schema(3) for _ in range(100)):
            schema_id = self.register(topic, each)
            for it in (document() for _ in range(20)):
                payloads.append(framed(schema_id, json.dumps(it).encode()))
                valid += payloads[-1:] if jsonschema.Draft202012Validator(each).is_valid(it) else []
        self.assertEqual(self.passing(topic, payloads), valid)
