# Braid, Apache-2.0.
#
# The Schema Registry as confluent-kafka sees it: its serializers, its client, and plain HTTP for what that never sends.
import base64
import concurrent.futures
import http.client
import itertools
import json
import pathlib
import threading
import time
import unittest

import confluent_kafka
from confluent_kafka.schema_registry import (Metadata, MetadataProperties, Schema, SchemaReference, SchemaRegistryClient,
                                             SchemaRegistryError, header_schema_id_serializer)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format, timestamp_pb2

from broker import IN_CLUSTER, BOOTSTRAP, HOST, HTTP, eventually, order, unique
from secured import PASSWORD, SecuredCase, basic

V1 = "application/vnd.schemaregistry.v1+json"


def client(port=HTTP, user=None):
    """One that remembers nothing."""
    made = SchemaRegistryClient({"url": f"http://{HOST}:{port}", "max.retries": 0} |
                                ({"basic.auth.user.info": f"{user}:{PASSWORD}"} if user else {}))
    unittest.addModuleCleanup(made.close)
    return made


def ask(method, path, body=None, headers={}):
    """(status, content type, JSON)"""
    connection = http.client.HTTPConnection(HOST, HTTP, 60)
    try:
        connection.request(method, path, body and json.dumps(body).encode(), {"Content-Type": V1} | headers)
        answer = connection.getresponse()
        return answer.status, answer.headers["Content-Type"], json.loads(answer.read())
    finally:
        connection.close()


def record(name="Order", references=(), **fields):
    """A type in a tuple has a default."""
    return Schema(json.dumps({"type": "record", "name": name, "fields": [
        {"name": field, "type": of[0], "default": of[1]} if isinstance(of, tuple) else {"name": field, "type": of}
        for field, of in fields.items()]}), "AVRO", list(references))


def value_of(topic, headers=None):
    return SerializationContext(topic, MessageField.VALUE, headers)


def compiled(*files):
    """What protoc would make of these, as a function from a message's name to its class."""
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    for each in files:
        pool.Add(text_format.Parse(each, descriptor_pb2.FileDescriptorProto(syntax="proto3")))
    return lambda name: message_factory.GetMessageClass(pool.FindMessageTypeByName(name))


class RegistryCase:
    def refused(self, code, call, *arguments):
        with self.assertRaises(SchemaRegistryError) as raised:
            call(*arguments)
        self.assertEqual((raised.exception.error_code, raised.exception.http_status_code), (code, int(str(code)[:3])), raised.exception)
        return raised.exception.error_message


class SerializersTest(RegistryCase, unittest.TestCase):
    def through_a_crash(self, topic, *values):
        """The values, as a consumer gets them after the broker was killed."""
        producer = confluent_kafka.Producer({"bootstrap.servers": BOOTSTRAP, "log_level": 0})
        for value in values:
            producer.produce(topic, value, partition=0)
        self.assertEqual(producer.flush(40), 0)
        order("crash")
        consumer = confluent_kafka.Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": topic, "log_level": 0})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        return [message.value() for message in consumer.consume(len(values), 40)]

    def test_avro_with_a_reference_and_a_second_version(self):
        topic, shared = unique("avro"), unique("shared/address.avsc")
        client().register_schema(shared, record("Address", city="string"))
        to = [SchemaReference("Address", shared, 1)]
        first, second = record(references=to, to="Address"), record(references=to, to="Address", count=("int", 1))
        values = self.through_a_crash(topic, AvroSerializer(client(), first)({"to": {"city": "Oslo"}}, value_of(topic)),
                                      AvroSerializer(client(), second)({"to": {"city": "Rome"}, "count": 7}, value_of(topic)))
        read = AvroDeserializer(client(), second)
        self.assertEqual([read(value, value_of(topic)) for value in values],
                         [{"to": {"city": "Oslo"}, "count": 1}, {"to": {"city": "Rome"}, "count": 7}])
        said = self.refused(409, AvroSerializer(client(), record(price="int")), {"price": 1}, value_of(topic))
        self.assertIn("READER_FIELD_MISSING_DEFAULT_VALUE at #/price", said)
        for settings in ({}, {"use.latest.version": True}):
            write = AvroSerializer(client(), second, conf={"auto.register.schemas": False} | settings)
            self.assertEqual(write({"to": {"city": "Rome"}, "count": 7}, value_of(topic)), values[1])

    def test_a_guid_in_a_header_in_the_place_of_an_id(self):
        context = value_of(unique("guid"), {})
        value = AvroSerializer(client(), record(n="string"), conf={"schema.id.serializer": header_schema_id_serializer})({"n": "twelve"}, context)
        self.assertEqual((value, AvroDeserializer(client())(value, context)), (b"\14twelve", {"n": "twelve"}))

    def test_json_with_a_reference(self):
        topic, shared = unique("json"), unique("city")
        client().register_schema(shared, Schema('{"type": "string", "maxLength": 9}', "JSON"))

        def schema(**more):
            return Schema(json.dumps({"title": "Order", "type": "object", "properties": {"city": {"$ref": "city.json"}} | more}),
                          "JSON", [SchemaReference("city.json", shared, 1)])

        [value] = self.through_a_crash(topic, JSONSerializer(schema(), client())({"city": "Oslo"}, value_of(topic)))
        read = JSONDeserializer(None, schema_registry_client=client())
        self.assertEqual(read(value, value_of(topic)), {"city": "Oslo"})
        with self.assertRaisesRegex(confluent_kafka.KafkaException, "too long"):
            read(value.replace(b"Oslo", b"Oslo" * 3), value_of(topic))
        said = self.refused(409, JSONSerializer(schema(n={"type": "integer"}), client()), {}, value_of(topic))
        self.assertIn("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL at #/properties/n", said)

    def test_protobuf_with_imports_and_a_nested_message_behind_a_map(self):
        topic = unique("proto")
        common = 'name: "shop/common.proto" package: "shop" message_type { name: "Money" field { name: "cents" number: 1 type: TYPE_INT64 } }'
        orders = """name: "orders.proto" package: "shop" dependency: ["shop/common.proto", "google/protobuf/timestamp.proto"]
            message_type { name: "Order"
              field { name: "tags" number: 1 label: LABEL_REPEATED type_name: ".shop.Order.TagsEntry" }
              nested_type { name: "TagsEntry" options { map_entry: true }
                            field { name: "key" number: 1 type: TYPE_STRING } field { name: "value" number: 2 type: TYPE_STRING } }
              nested_type { name: "Line" field { name: "price" number: 1 type_name: ".shop.Money" }
                            field { name: "at" number: 2 type_name: ".google.protobuf.Timestamp" }
                            field { name: "item_count" number: 3 type: %s } } }"""
        Line = compiled(common, orders % "TYPE_INT32")("shop.Order.Line")
        line = Line(price={"cents": 250}, at={"seconds": 9}, item_count=2)
        [value] = self.through_a_crash(topic, ProtobufSerializer(Line, client())(line, value_of(topic)))
        self.assertEqual(ProtobufDeserializer(Line, schema_registry_client=client())(value, value_of(topic)), line)
        self.assertEqual(ProtobufSerializer(Line, client(), {"auto.register.schemas": False})(line, value_of(topic)), value)

        # Others get a text, and find the same version by it.
        kept = client().get_latest_version(f"{topic}-value")
        self.assertIn(".shop.Money price = 1;", kept.schema.schema_str)
        respelled = Schema("// a comment\n" + kept.schema.schema_str.replace(".shop.Money", "Money"), "PROTOBUF", kept.schema.references)
        self.assertEqual(client().lookup_schema(f"{topic}-value", respelled).schema_id, kept.schema_id)
        file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(client().get_schema(kept.schema_id, fmt="serialized").schema_str))
        self.assertEqual([each.name for each in file.message_type[0].nested_type], ["TagsEntry", "Line"])

        Other = compiled(common, orders % "TYPE_STRING")("shop.Order.Line")
        self.assertIn("#/Order.Line/item_count", self.refused(409, ProtobufSerializer(Other, client()), Other(), value_of(topic)))


class InterfaceTest(RegistryCase, unittest.TestCase):
    def setUp(self):
        self.subject = unique("s")
        self.name = self.subject.replace("-", "_")

    def test_versions_are_listed_found_and_deleted_in_two_steps(self):
        subject, other = self.subject, unique("other")
        one, two = record(self.name, a="int"), record(self.name, a="long")
        ids = [client().register_schema(subject, each) for each in (one, two, one)]
        self.assertEqual((ids[2], client().register_schema(other, one), client().get_versions(subject)), (ids[0], ids[0], [1, 2]))
        self.assertEqual(client().get_subjects(subject_prefix=subject), [subject])
        self.assertEqual(client().get_subjects_by_schema_id(ids[0]), [other, subject])
        self.assertEqual([(each.subject, each.version) for each in client().get_schema_versions(ids[1])], [(subject, 2)])
        self.assertEqual(client().get_version(subject, -1).schema_id, ids[1])
        self.assertEqual(client().get_versions(subject, offset=1, limit=5), [2])
        self.assertEqual(ask("GET", f"/subjects/{subject}/versions/1/schema"), (200, V1, json.loads(one.schema_str)))
        self.assertEqual([each["id"] for each in ask("GET", f"/schemas?subjectPrefix={subject}&latestOnly=true")[2]], [ids[1]])
        self.refused(40402, client().get_version, subject, 3)
        self.refused(42202, client().get_version, subject, 0)
        self.refused(40403, client().lookup_schema, subject, record(b="int"))
        self.refused(42201, client().register_schema, subject, Schema('"text"', "AVRO"))
        self.refused(42208, client().register_schema, ":.other:s", one)

        self.refused(40407, client().delete_version, subject, 2, True)
        self.assertEqual(client().delete_version(subject, 2), 2)
        self.refused(40406, client().delete_version, subject, 2)
        self.assertEqual(client().get_latest_version(subject).version, 1)
        self.refused(40405, client().delete_subject, subject, True)
        self.assertEqual(client().delete_subject(subject), [1])
        self.refused(40404, client().delete_subject, subject)
        self.refused(40401, client().get_versions, subject)
        self.assertEqual(client().get_subjects(subject_prefix=subject, deleted=True), [subject])
        self.assertEqual(json.loads(client().get_schema(ids[1]).schema_str), json.loads(two.schema_str))
        self.assertEqual(client().delete_subject(subject, True), [1, 2])
        self.refused(40403, client().get_schema, ids[1])
        client().get_schema(ids[0])  # the other subject has it

    def test_what_is_referred_to_stays(self):
        shared = unique("shared")
        client().register_schema(shared, record("Part"))
        self.refused(42201, client().register_schema, self.subject, record(references=[SchemaReference("Part", shared, 2)], a="Part"))
        number = client().register_schema(self.subject, record(references=[SchemaReference("Part", shared, 1)], a="Part"))
        self.assertEqual(client().get_referenced_by(shared, 1), [number])
        self.refused(42206, client().delete_subject, shared)
        client().delete_subject(self.subject)
        client().delete_subject(shared)
        self.refused(42206, client().delete_subject, shared, True)

    def test_config_compatibility_and_normalize(self):
        subject = self.subject
        self.assertEqual(client().get_compatibility(), "BACKWARD")
        self.refused(40408, client().get_compatibility, subject)
        self.refused(42203, client().set_compatibility, subject, "sideways")
        self.assertTrue(client().test_compatibility(subject, record(a="int")))
        client().register_schema(subject, record(a="int"))
        self.assertTrue(client().test_compatibility(subject, record(a="long")))
        self.assertEqual(client().set_compatibility(subject, "full"), {"compatibility": "FULL"})
        self.assertFalse(client().test_compatibility_all_versions(subject, record(a="long")))
        self.assertEqual(ask("POST", f"/compatibility/subjects/{subject}/versions/1?verbose=true", {"schema": record(a="long").schema_str})[2],
                         {"is_compatible": False, "messages": [
                             "TYPE_MISMATCH at #/a: the writer's 'long' cannot be read as 'int' (reader: version 1, writer: the new schema)"]})
        self.assertEqual(ask("PUT", f"/config/{subject}", {"alias": "x"})[2]["error_code"], 42205)
        self.assertEqual(client().delete_config(subject).compatibility_level, "FULL")
        self.assertEqual(ask("GET", f"/config/{subject}?defaultToGlobal=true")[2], {"compatibilityLevel": "BACKWARD"})

        subject = unique("normal")
        one, other = Schema('{"title": "t", "type": "null"}', "JSON"), Schema('{"type": "null", "title": "t"}', "JSON")
        number = client().register_schema(subject, other)
        self.refused(40403, client().lookup_schema, subject, one)
        self.assertEqual(client().register_schema(subject, one, normalize_schemas=True), number)
        ask("PUT", f"/config/{subject}", {"normalize": True})
        self.assertEqual(client().lookup_schema(subject, one).schema_id, number)

    def test_metadata_is_kept_and_goes_on_to_the_next_version(self):
        owned = Schema('"int"', "AVRO", metadata=Metadata(None, MetadataProperties({"owner": "ada"}), None))
        number = client().register_schema(self.subject, owned)
        self.assertEqual(client().register_schema(self.subject, Schema('"int"', "AVRO")), number)
        client().register_schema(self.subject, Schema('"long"', "AVRO"))
        self.assertEqual(client().get_latest_version(self.subject).schema.metadata.properties.properties, {"owner": "ada"})

    def test_import_and_read_only(self):
        subject, versions = self.subject, f"/subjects/{self.subject}/versions"
        wanted = client().register_schema(unique("last"), record(self.name)) + 100
        imported = {"schema": '{"type": "int"}', "id": wanted, "version": 7}
        self.assertEqual(ask("POST", versions, imported)[2]["error_code"], 42205)
        self.refused(42204, client().update_mode, subject, "SIDEWAYS")
        client().update_mode(subject, "IMPORT")
        self.assertEqual(ask("POST", versions, imported)[2]["id"], wanted)
        self.assertEqual(ask("POST", versions, imported | {"schema": '"null"', "version": 8})[2]["error_code"], 42205)
        self.refused(42205, client().register_schema, subject, Schema('"long"', "AVRO"))
        client().update_mode(subject, "READONLY")
        self.assertEqual(client().register_schema(subject, Schema('"int"', "AVRO")), wanted)
        self.refused(42205, client().register_schema, subject, Schema('"long"', "AVRO"))
        self.refused(42205, client().delete_subject, subject)
        self.refused(42205, client().update_mode, subject, "IMPORT")
        self.assertEqual(client().delete_mode(subject), "READONLY")
        self.refused(40409, client().get_mode, subject)
        added = client().register_schema_full_response(subject, Schema(json.dumps({"type": "long", "x": subject}), "AVRO"))
        self.assertEqual((added.schema_id, client().get_versions(subject), client().get_global_mode()), (wanted + 1, [7, 8], "READWRITE"))

    def test_content_types_and_errors_of_http(self):
        self.assertEqual(ask("GET", "/schemas/types/", headers={"Accept": "application/json"}), (200, "application/json", ["JSON", "PROTOBUF", "AVRO"]))
        versions = f"/subjects/{self.subject}/versions"
        self.assertEqual(ask("POST", versions, {"schema": '"int"'}, {"Content-Type": "text/plain"})[:2], (415, V1))
        self.assertEqual(ask("PUT", versions)[2]["error_code"], 405)
        self.assertEqual(ask("POST", versions, {"schema": '"int"' + " " * (1 << 20)})[2]["error_code"], 42209)

    def test_a_comparison_that_has_no_end_holds_up_no_reader(self):
        number = client().register_schema(self.subject, Schema('{"type": "null"}', "JSON"))
        levels = {f"d{i}": {"anyOf": [{"$ref": f"#/$defs/d{i + 1}"}] * 2} for i in range(60)} | {"d60": False}
        endless = {"schemaType": "JSON", "schema": json.dumps({"$ref": "#/$defs/d0", "$defs": levels})}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            began, slowest = time.monotonic(), 0
            asked = pool.submit(ask, "POST", f"/subjects/{self.subject}/versions", endless)
            while not asked.done():
                before = time.monotonic()
                self.assertEqual(ask("GET", f"/schemas/ids/{number}")[0], 200)
                slowest = max(slowest, time.monotonic() - before)
            self.assertEqual(asked.result()[2]["error_code"], 42209)
            self.assertLess(slowest, 0.8 * (time.monotonic() - began))

    def test_every_answer_holds_at_once_and_over_kill_9(self):
        answered, stop = {}, threading.Event()

        def register(writer):
            for n in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                schema = record(self.name, **{f"f{writer}_{n}": ("int", 0)}).schema_str
                try:
                    status, _, said = ask("POST", f"/subjects/{self.subject}/versions", {"schema": schema})
                    if status == 503 and IN_CLUSTER:  # between two leaders
                        continue
                    self.assertEqual(status, 200, said)
                    self.assertEqual(answered.setdefault(said["id"], (said["version"], schema)), (said["version"], schema))
                    self.assertIn(ask("GET", f"/schemas/ids/{said['id']}")[0], (200, 503) if IN_CLUSTER else (200,))
                except (OSError, http.client.HTTPException):
                    time.sleep(0.02)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(register, writer) for writer in range(4)]
            try:
                for _ in range(3):
                    enough = len(answered) + 30
                    eventually(lambda: len(answered) >= enough or any(each.done() for each in writers))
                    order("crash")
            finally:
                stop.set()
            for each in writers:
                each.result()
        kept = {each["id"]: (each["version"], json.loads(each["schema"])) for each in ask("GET", f"/schemas?subjectPrefix={self.subject}")[2]}
        self.assertEqual({number: kept.get(number) for number in answered},
                         {number: (version, json.loads(schema)) for number, (version, schema) in answered.items()})


class OwnBrokerTest(RegistryCase, SecuredCase):
    def registry(self, user):
        return client(self.broker.ports["http"], user)

    def test_the_rules_of_a_topic_hold_for_its_subjects_and_lead_along_references(self):
        self.start()
        admin, to = self.registry("admin"), [SchemaReference("Part", "part", 1)]
        part, secret = (admin.register_schema("part", record("Part", n=of)) for of in ("int", "long"))
        writer, reader = self.user("writer", "write topic:orders"), self.user("reader", "read topic:orders")
        self.refused(401, self.registry(None).get_subjects)
        # Else a reference would be a way to read anything.
        self.refused(40301, self.registry(writer).register_schema, "orders-value", record(references=to, a="Part"))
        self.refused(40403, self.registry(reader).get_schema, part)
        self.rules("allow user:writer describe topic:part")
        value = AvroSerializer(self.registry(writer), record(references=to, a="Part"))({"a": {"n": 1}}, value_of("orders"))
        self.assertEqual(AvroDeserializer(self.registry(reader))(value, value_of("orders")), {"a": {"n": 1}})
        self.assertEqual(self.registry(reader).get_subjects(), ["orders-value"])
        self.refused(40301, self.registry(reader).register_schema, "orders-key", record())
        self.refused(40301, self.registry(reader).get_version, "part", 2)
        self.refused(40301, self.registry(reader).get_latest_version, "part")
        self.refused(40403, self.registry(reader).get_schema, secret)
        admin.update_mode("orders-key", "IMPORT")
        self.assertEqual(self.http("POST", "/subjects/orders-key/versions", {"schema": '"int"', "id": 2**31 - 1}, basic(writer))[0], 403)
        self.rules("deny user:reader describe topic:part")
        self.refused(40301, self.registry(reader).get_version, "part", 1)
        eventually(lambda: ("reader", "denied", "describe topic:part") in {(e["user"], e["event"], e["what"]) for e in self.audit()})

    def test_tenants_have_subjects_and_ids_of_their_own(self):
        self.start()
        ada, bob = self.user("ada", "all topic:*", tenant="dev"), self.user("bob", "all topic:*", tenant="ops")
        part = self.registry(ada).register_schema("part", record("Part"))
        whole = self.registry(ada).register_schema("orders-value", record(references=[SchemaReference("Part", "part", 1)], a="Part"))
        self.assertEqual(self.registry(ada).get_schema(whole).references[0].subject, "part")
        self.assertEqual(self.registry(bob).get_subjects(), [])
        self.refused(40403, self.registry(bob).get_schema, part)
        self.refused(40403, self.registry(bob).get_schema_by_guid, self.registry(ada).get_latest_version("part").guid)
        self.refused(42201, self.registry(bob).register_schema, "x", record(references=[SchemaReference("Part", "dev.part", 1)], a="Part"))
        self.refused(40301, self.registry(bob).set_compatibility, None, "NONE")
        self.assertGreater(self.registry(bob).register_schema("part", record("Part")), whole)
        self.assertEqual(self.registry("admin").get_subjects(), ["dev.orders-value", "dev.part", "ops.part"])

    def test_the_topic_is_made_by_the_first_change_and_takes_nobody_elses_records(self):
        self.start()
        self.assertEqual(self.registry("admin").get_subjects(), [])
        self.assertEqual(self.http("GET", "/api/v1/topics/_schemas")[0], 404)
        self.registry("admin").register_schema("s", Schema('"int"', "AVRO"))
        self.assertEqual(self.admin("GET", "/api/v1/topics/_schemas")["topic"]["config"]["cleanup.policy"], "compact")
        self.assertEqual([json.loads(line) for line in self.records("admin", "_schemas")],
                         [{"subject": "s", "version": 1, "id": 1, "schema": '"int"', "deleted": False}])
        self.assertEqual(self.produce(self.librdkafka("admin"), "_schemas"), 17)

    def test_no_id_comes_again_when_compaction_has_taken_its_schema(self):
        self.start("storage.retention_check_interval=100ms")
        # With the usual ratio a pass that comes in between leaves too little that is new for another.
        self.admin("POST", "/api/v1/topics", {"name": "_schemas", "config": {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 1}})
        admin = self.registry("admin")
        self.assertEqual([admin.register_schema(name, record(name)) for name in ("stays", "goes")], [1, 2])
        admin.delete_subject("goes")
        admin.delete_subject("goes", True)
        admin.set_compatibility("stays", "NONE")
        eventually(lambda: not any("goes" in line for line in self.records("admin", "_schemas")))
        self.broker.kill()
        self.broker.start()
        admin = self.registry("admin")
        self.assertEqual((admin.get_subjects(deleted=True), admin.register_schema("stays", Schema('"int"', "AVRO"))), (["stays"], 3))

    def test_the_id_of_a_damaged_record_is_not_given_again(self):
        self.start()
        admin = self.registry("admin")
        self.assertEqual([admin.register_schema(name, record(name)) for name in ("stays", "Unreadable")], [1, 2])
        for _ in range(3):  # else it would be a torn end
            admin.set_compatibility("stays", "NONE")
        self.broker.stop()
        damaged = 0
        for path in filter(pathlib.Path.is_file, pathlib.Path(self.broker.directory).rglob("*")):
            with path.open("r+b") as file:
                if (at := file.read(1 << 20).find(b"Unreadable")) >= 0:
                    file.seek(at)
                    damaged += file.write(b"?")
        self.assertTrue(damaged)
        self.broker.start()
        admin = self.registry("admin")
        self.assertEqual(admin.get_subjects(), ["stays"])
        self.assertGreater(admin.register_schema("next", record("Next")), 2)

    def test_a_topic_that_was_copied_from_another_registry_is_followed_and_written_on(self):
        self.start()
        self.admin("POST", "/api/v1/topics", {"name": "_schemas", "partitions": 1, "config": {"cleanup.policy": "delete"}})
        self.assertIn("cleanup.policy=compact", self.refused(50001, self.registry("admin").register_schema, "s", record()))
        self.admin("DELETE", "/api/v1/topics/_schemas")
        self.admin("POST", "/api/v1/topics", {"name": "_schemas", "partitions": 1, "config": {"cleanup.policy": "compact"}})
        producer = confluent_kafka.Producer(self.librdkafka("admin") | {"compression.type": "lz4"})

        def copy(key, value):
            producer.produce("_schemas", value and json.dumps(value), json.dumps(key))
            self.assertEqual(producer.flush(40), 0)

        text = 'syntax = "proto3";\n\nmessage M {\n  int32 a = 1;\n}\n' + "\n" * 200
        copy({"keytype": "NOOP", "magic": 0}, None)
        copy({"keytype": "SCHEMA", "subject": "s", "version": 4, "magic": 1},
             {"subject": "s", "version": 4, "id": 41, "schemaType": "PROTOBUF", "schema": text, "deleted": False})
        self.assertEqual(self.registry("admin").get_schema(41).schema_str, text)
        copy({"keytype": "CONTEXT", "tenant": "default", "context": ".x", "magic": 0}, {"context": ".x"})
        copy({"keytype": "CONFIG", "subject": "s", "magic": 0}, {"compatibilityLevel": "FULL"})
        self.assertEqual(self.registry("admin").get_compatibility("s"), "FULL")
        self.assertEqual([self.registry("admin").register_schema("s", Schema(f'syntax="proto3"; message M {{ {field} = 1; }}', "PROTOBUF"))
                          for field in ("int32 a", "int64 a")], [41, 42])
        self.admin("DELETE", "/api/v1/topics/_schemas")
        self.assertEqual(self.registry("admin").get_subjects(), [])
