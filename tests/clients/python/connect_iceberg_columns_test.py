# Braid, Apache-2.0.
#
# Where a table's columns come from, and what happens to a message that does not fit them.
import datetime
import decimal
import json

import yaml
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from broker import HOST
from connect_iceberg_case import IcebergCase, plain, values_of

NOON = datetime.datetime(2026, 5, 1, 12, 0, 0, 123456, datetime.UTC)


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": it} for key, it in fields.items()]}


class Columns(IcebergCase):
    def setUp(self):
        self.begin()

    def registry(self):
        return self.enterContext(SchemaRegistryClient({"url": f"http://{HOST}:{self.broker.ports['http']}"}))

    def test_types_are_inferred_from_json(self):
        value = {"n": 1, "t": -0.5, "ok": True, "at": NOON.isoformat(), "day": "2026-05-01", "huge": 10**25,
                 "place": {"x": 1, "tags": ["a", None]}, "grid": [[1, 2.5], []], "a.b": 1, "_offset": 9,
                 "unknown": None, "empty": [], "nothing": {}}
        self.produce("sensors", [json.dumps(value), '{"N": 2, "place": {}}'])
        self.create_table()
        self.assertEqual(self.types(), {
            "n": "double", "t": "double", "ok": "boolean", "at": "timestamp", "day": "string", "huge": "double",
            "place": "struct<x double, tags list<string>>", "grid": "list<list<double>>", "a_b": "double"})
        first, second = self.by_all()
        self.assertEqual(values_of(first), {
            "n": 1, "t": -0.5, "ok": True, "at": plain(NOON), "day": "2026-05-01", "huge": 1e25,
            "place": value["place"], "grid": value["grid"], "a_b": 1})
        self.assertEqual((first["_offset"], first["_offset_"]), (0, 9))
        self.assertEqual(values_of(second), {"n": 2, "place": {"x": None, "tags": None}})

    def test_declared_columns_have_every_type_and_can_partition(self):
        self.create_table(partition_column="at", new_fields="ignore", time_unit="s", columns=(
            "small INT, f: float, a decimal(5,2), b decimal(18,4), c decimal(38,10), day date, clock time, "
            "local timestamp_ntz, raw bytes, text, counts map<string, list<long>>"))
        value = {"small": -7, "f": 1.5, "a": -1.25, "b": "12345678901234.5678", "c": "-1e27", "day": "1969-12-31",
                 "clock": "12:34:56.789012", "local": "2026-05-01 12:00:00", "raw": "hi", "text": {"any": 1},
                 "counts": {"x": [1, 2], "y": []}, "at": 1_777_636_800, "other": 1}
        status = self.append([value, {"a": 3}])
        self.assertEqual(status["ignored_fields"], 1)
        self.assertEqual([values_of(row) for row in self.by_all()], [{
            "small": -7, "f": 1.5, "a": "decimal -1.25", "b": "decimal 12345678901234.5678",
            "c": f"decimal -{10**27}.{'0' * 10}", "day": "1969-12-31", "clock": "45296789012us of the day",
            "local": "1777636800000000us", "raw": "0x6869", "text": '{"any":1}', "counts": value["counts"],
            "at": "1777636800000000us UTC"}, {"a": "decimal 3.00"}])
        self.assertCountEqual([each.partition[0] for each in self.data_files()], [1_777_636_800 // 86400, None])
        for condition, count in (("a < -1.24", 1), ("a < -1.25", 0), ("c > 0.0000000000", 0), ("c < 0.0000000000", 1)):
            self.assertEqual(len(list(self.load().scan(condition).plan_files())), count, condition)

    def test_an_avro_schema_gives_columns_even_without_values(self):
        fields = {"n": "int", "price": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
                  "at": {"type": "long", "logicalType": "timestamp-micros"}, "ratio": "double", "raw": "bytes",
                  "labels": {"type": "map", "values": "long"}, "note": ["null", "string"],
                  "lines": {"type": "array", "items": record("Line", sku="string", next=["null", "Line"])}}
        value = {"n": 1, "price": decimal.Decimal("12.50"), "at": NOON, "ratio": float("inf"), "raw": b"\0\xff",
                 "labels": {"a": 1}, "note": None, "lines": []}
        registry, context = self.registry(), SerializationContext("sensors", MessageField.VALUE)
        registry.set_compatibility(level="NONE")
        self.create_table()
        self.append([AvroSerializer(registry, json.dumps(record("Order", **fields)))(value, context)])
        self.assertEqual(self.types(), {
            "n": "long", "price": "decimal(38, 2)", "at": "timestamp", "ratio": "double", "raw": "binary",
            "labels": "map<string, long>", "note": "string", "lines": "list<struct<sku string, next string>>"})
        serialize = AvroSerializer(registry, json.dumps(record("Order", **fields, extra=["null", "boolean"])))
        self.append([serialize(value | {"ratio": 2.0, "extra": None, "labels": {"b": 2}}, context)])
        self.assertEqual(self.types()["extra"], "boolean")
        self.assertEqual(self.by_pyiceberg()[0]["ratio"], float("inf"))
        self.assertEqual([values_of(row) for row in self.by_all(at_least=("_offset", 1))],
                         [plain(values_of(value) | {"ratio": 2.0, "labels": {"b": 2}})])

    def test_protobuf_and_json_schemas_give_columns(self):
        proto = """syntax = "proto3"; import "google/protobuf/timestamp.proto";
            message Reading { uint64 n = 1; map<string, double> values = 2; google.protobuf.Timestamp at = 3; }"""
        document = {"type": "object", "$defs": {"real": {"type": ["number", "null"]}}, "properties": {
            "t": {"$ref": "#/$defs/real"}, "day": {"type": "string", "format": "date"},
            "labels": {"type": "object", "additionalProperties": {"type": "string"}}}}
        registry = self.registry()
        for topic, schema, payload in (
                ("sensors", Schema(proto, "PROTOBUF"), b"\0\x08\x07\x1a\x02\x08\x05"),
                (self.topic("rooms"), Schema(json.dumps(document), "JSON"), b'{"t": 21, "labels": {"a": "b"}}')):
            self.produce(topic, [b"\0" + registry.register_schema(f"{topic}-value", schema).to_bytes(4) + payload])
            self.create_table(topic)
        self.assertEqual(self.types(), {"n": "decimal(20, 0)", "values": "map<string, double>", "at": "timestamp"})
        self.assertEqual(values_of(self.by_all()[0]), {"n": "decimal 7", "values": {}, "at": "5000000us UTC"})
        self.assertEqual(self.types("braid.rooms"), {"t": "double", "day": "date", "labels": "map<string, string>"})
        self.assertEqual(values_of(self.by_all("braid.rooms")[0]), {"t": 21.0, "labels": {"a": "b"}})

    def test_what_fits_no_column_is_in_the_overflow_exactly(self):
        self.create_table()
        self.append([{"t": 21, "at": {"x": 1}, "list": [1]}])
        misfits = [{"t": "two"}, {"t": 2**53 + 1}, {"at": {"x": [True]}}, {"list": [2, "a"]}, {"": 1}, {"at": 5}]
        status = self.append([*misfits, {"T": 1, "t": 21.5}, '{"t": 0.12345678901234567890123}', None])
        self.assertEqual((status["overflow_fields"], status["dead_letters"]), (8, 0))
        rows = self.by_all()
        self.assertEqual([json.loads(row["_overflow"]) for row in rows[1:-1]], [*misfits, {"T": 1}])
        self.assertEqual(rows[-1]["_overflow"], '{"t":0.12345678901234567890123}')
        self.assertEqual([row["t"] for row in rows], [21, *6 * [None], 21.5, None])

    def test_a_full_table_takes_every_message(self):
        self.create_table()
        self.append([{f"c{i}": i for i in range(1100)}, {"c0": 1, "late": {"a": 2}}])
        first, second = self.by_pyiceberg()
        self.assertEqual(values_of(first) | json.loads(first["_overflow"]), {f"c{i}": i for i in range(1100)})
        self.assertEqual((values_of(second), second["_overflow"]), ({"c0": 1}, '{"late":{"a":2}}'))

    def test_plain_text_bare_values_and_bytes_have_columns(self):
        self.create_table()
        self.append(["21.5", "ON", b"\xff\1", '{"cut": ', "", "22"])
        self.assertEqual([values_of(row) for row in self.by_all()], [
            {"value": 21.5}, {"value_text": "ON"}, {"value_bytes": "0xff01"}, {"value_text": '{"cut": '},
            {"value_text": ""}, {"value": 22}])

    def test_a_long_becomes_a_double_in_all_files_unless_that_would_change_a_value(self):
        self.create_table(whole_numbers="long")
        for day in range(3):
            self.append([{"t": day, "id": 2**60 + day, "deep": [{"x": day}]}], timestamp=(1 + day) * 86_400_000)
        snapshot = self.load().current_snapshot().snapshot_id
        self.append([{"t": 3, "deep": [{"x": 3}]}, {"t": 3.5, "id": 0.5, "deep": [{"x": 0.5}]}])
        self.assertEqual(self.types(), {"t": "double", "id": "long", "deep": "list<struct<x double>>"})
        rows = self.by_all()
        self.assertEqual([row["t"] for row in rows], [0, 1, 2, 3, 3.5])
        self.assertEqual([row["deep"][0]["x"] for row in rows], [0, 1, 2, 3, 0.5])
        self.assertEqual((rows[2]["id"], rows[4]["_overflow"]), (2**60 + 2, '{"id":0.5}'))
        self.assertEqual([row["t"] for row in self.by_java(snapshot=snapshot)], [0, 1, 2])

    def test_a_misfit_of_a_declared_column_is_a_dead_letter_and_adds_no_column(self):
        self.create_table(columns="n long, t long")
        self.append([{"n": 1, "t": 21}, {"n": "two", "new": 1}, {"n": 3, "t": 21.5}, {"n": 6}])
        self.assertEqual([reason[:15] for _, reason in self.dead_letters("sensors", 2)],
                         ["'n' is a text t", "'t' is a number"])
        self.assertEqual((self.types(), self.numbers()), ({"n": "long", "t": "long"}, [1, 6]))

        self.create_table(columns="n long, t double")
        self.braid("connect", "replay", "sensors")
        self.wait_for("sensors", lambda it: it["messages"] == 3 and it["dead_letters"] == 1)
        self.assertEqual([(row["_offset"], values_of(row)) for row in self.by_all()],
                         [(0, {"n": 1, "t_long": 21}), (2, {"n": 3, "t": 21.5}), (3, {"n": 6})])

    def test_it_holds_before_a_run_of_misfits_and_loses_none_of_them(self):
        self.create_table(hold_after=3, columns="n long")
        self.append([{"n": 0}])
        self.produce("sensors", [json.dumps({"n": n}) for n in (1, 2.5, 3.5, 4.5, 5)])
        self.wait_for("sensors", lambda it: it["holding"])
        self.assertEqual(self.numbers(), [0, 1])
        self.create_table(hold_after=3, columns="n double")
        self.assertEqual([row["n"] for row in self.by_pyiceberg()], [None, None, 2.5, 3.5, 4.5, 5])

    def test_a_rule_reshapes_messages_first(self):
        self.create_table("warm", whole_numbers="double", **{"from.topics": "", "fields.site": "north"})
        rule = {"name": "warm", "actions": [{"connector": "warm"}],
                "sql": 'SELECT topic AS room, payload.c AS celsius FROM "sensors/#" WHERE payload.c > 20'}
        self.braid("rule", "apply", "-", input=yaml.safe_dump(rule))
        self.publish("sensors/hall", ['{"c": 19}', '{"c": 22}'])
        self.wait_for("warm", lambda it: it["messages"] == 1)
        self.assertEqual([values_of(row) for row in self.by_all("braid.warm")],
                         [{"room": "sensors/hall", "celsius": 22.0, "site": "north"}])
        self.assertEqual(self.types("braid.warm")["celsius"], "double")

    def test_a_wrong_definition_is_refused_with_its_reason(self):
        for options, words in (({"columns": "a list<"}, "columns"), ({"columns": "a long, A long"}, "twice"),
                               ({"columns": "_offset string"}, "reserved"), ({"tasks": 2}, "one writer"),
                               ({"path": "../x"}, "path"), ({"url": "http://x"}, "requires `store`"),
                               ({"partition_column": "n", "columns": "n long"}, "must be a timestamp"),
                               ({"catalog.token": "abcd"}, "requires catalog.url")):
            status, answer = self.post_file("apply", self.table_settings(**options))
            self.assertEqual(status, 400, options)
            self.assertIn(words, answer["detail"])
        self.assertEqual(self.tries("table", "create", "missing").returncode, 4)
        self.assertIn("must not be an argument", self.tries(
            "table", "create", "sensors", "--option", "store=azure", "--option", "url=http://x/y",
            "--option", "secret=abcd").stderr)
        self.create_table()
        self.assertIn("already", self.tries("table", "create", "sensors").stderr)
        self.apply(self.table_settings(partition="hour"))
        self.wait_for("sensors", lambda it: "partitioned by _time_day" in it["error"])
