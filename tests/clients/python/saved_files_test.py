# Braid, Apache-2.0.
#
# Files as editors and other tools save them: with a byte order mark, CRLF, comments, or True and FALSE.
import json
import subprocess

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.error import SchemaRegistryError

from broker import HOST, eventually
from secured import PASSWORD, SecuredCase

BOM = "\ufeff"
LINES = f"{BOM}one\r\n{BOM}two\r\nthree"


def record(name, space, /, **fields):
    return {"type": "record", "name": name, "namespace": space,
            "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


class TextFiles(SecuredCase):
    def values(self, topic):
        return [each["value"] for each in self.admin("GET", f"/api/v1/topics/{topic}/messages?from=start")["messages"]]

    def test_produce_drops_the_mark_and_carriage_returns_unless_it_is_raw(self):
        self.start()
        for topic, flags in (("text", ()), ("raw", ("--raw",))):
            self.admin("POST", "/api/v1/topics", {"name": topic, "partitions": 1})
            subprocess.run([self.broker.binary, "produce", topic, *flags,
                            "--broker", f"{HOST}:{self.broker.ports['http']}"],
                           input=LINES.encode(), env={"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}, check=True)
        self.assertEqual(self.values("text"), ["one", BOM + "two", "three"])
        self.assertEqual(self.values("raw"), LINES.split("\n"))

    def test_so_does_the_file_source(self):
        folder = self.broker.directory / "files"
        folder.mkdir()
        (folder / "log.txt").write_bytes((LINES + "\n").encode())
        self.start(f"extensions.connect.files={folder}")
        for topic, raw, expected in (("text", "FALSE", ["one", BOM + "two", "three"]),
                                     ("raw", "True", LINES.split("\n"))):
            self.admin("POST", "/api/v1/topics", {"name": topic, "partitions": 1})
            text = f"name: {topic}\ntype: file-source\nfiles: log.txt\nraw: {raw}\nto.topic: {topic}\n"
            self.admin("POST", "/ext/connect/v1/apply", {"text": text})
            eventually(lambda topic=topic: len(self.values(topic)) == 3)
            self.assertEqual(self.values(topic), expected)

    def test_settings_and_rules_take_the_booleans_of_yaml(self):
        self.start("kafka.auto_create_topics=FALSE")
        self.assertNotEqual(self.braid("produce", "missing", "x").returncode, 0)
        for spelling, state in (("False", "disabled"), ("TRUE", "enabled")):
            text = f'name: r\nenabled: {spelling}\nsql: SELECT * FROM "a"\nactions: [drop]\n'
            self.admin("POST", "/ext/rules/v1/apply", {"text": text})
            self.assertEqual(self.admin("GET", "/ext/rules/v1/rules/r")["state"], state)
        self.assertEqual(self.http("POST", "/ext/rules/v1/apply", {"text": text.replace("TRUE", "tRue")})[0], 400)


class Schemas(SecuredCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.registry = SchemaRegistryClient({"url": f"http://{HOST}:{self.broker.ports['http']}",
                                              "basic.auth.user.info": f"admin:{PASSWORD}"})

    def register(self, subject, schema, *references):
        named = [SchemaReference(name, name, 1) for name in references]
        return self.registry.register_schema(subject, Schema(json.dumps(schema), "AVRO", named))

    def test_an_avro_schema_is_found_with_its_references_written_out(self):
        city = record("City", "geo", name="string")
        self.register("geo.City", city)
        self.register("shop.Address", record("Address", "shop", city="geo.City", next=["null", "Address"]), "geo.City")
        order = record("Order", "shop", to="Address", sender=["null", "shop.Address"], hub="geo.City")
        number = self.register("orders", order, "shop.Address")
        address = record("Address", "shop", city=city, next=["null", "Address"])
        whole = record("Order", "shop", to=address, sender=["null", "Address"], hub="geo.City")
        for normalize in (False, True):
            found = self.registry.lookup_schema("orders", Schema(json.dumps(whole), "AVRO"), normalize)
            self.assertEqual((found.schema_id, found.version), (number, 1))
        self.assertEqual(self.register("orders", whole), number)
        resolved = self.admin("GET", f"/schemas/ids/{number}?format=resolved")["schema"]
        self.assertEqual(self.admin("POST", "/subjects/orders", {"schema": resolved})["id"], number)
        city["fields"][0]["type"] = "bytes"
        self.assertRaises(SchemaRegistryError, self.registry.lookup_schema, "orders", Schema(json.dumps(whole), "AVRO"))

    def test_avro_with_comments_and_protobuf_with_a_byte_order_mark(self):
        text = '/* "a */ {"type": "fixed", // b\r\n "name": "F", "doc": "http://x/* \\" //", "size": 1} // c'
        number = self.registry.register_schema("a", Schema(text, "AVRO"))
        self.assertEqual(json.loads(self.admin("GET", f"/schemas/ids/{number}")["schema"])["doc"], 'http://x/* " //')
        self.assertRaises(SchemaRegistryError, self.registry.register_schema, "b", Schema('"int" /* open', "AVRO"))
        proto = 'syntax = "proto3";\r\nmessage M { int32 n = 1; }\r\n'
        self.assertEqual(*(self.registry.register_schema("p", Schema(mark + proto, "PROTOBUF")) for mark in (BOM, "")))

    def test_a_schema_that_no_check_could_evaluate_is_refused(self):
        status, answer = self.http("POST", "/subjects/s/versions",
                                   {"schemaType": "JSON", "schema": '{"pattern": "^(?!x)"}'})
        self.assertEqual((status, answer["error_code"]), (422, 42201))
        self.assertIn("RE2", answer["message"])

    def test_the_root_is_json_for_who_asks_for_json(self):
        for accepted in ("application/json", "application/vnd.schemaregistry.v1+json, application/json"):
            self.assertEqual(self.http("GET", "/", None, {"Accept": accepted}), (200, {}))
        for accepted in ("*/*", "text/html,application/json;q=0.9"):
            self.assertIn("<html", self.http("GET", "/", None, {"Accept": accepted})[1])
