# Braid, Apache-2.0.
#
# The broker's readers of payloads beside fastavro, Google's protobuf and the JSON Schema Test Suite.
import base64
import decimal
import io
import json
import os
import pathlib
import random
import re

import fastavro
import jsonschema
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from google.protobuf import json_format

from schema_checks_case import ChecksCase, framed
from schema_registry_test import ask, client, compiled, record, value_of

SEED = int(os.environ.get("BRAID_TEST_SEED", 1))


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
