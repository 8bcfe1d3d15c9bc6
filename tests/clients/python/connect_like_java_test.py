# Braid, Apache-2.0.
"""The same records go through Kafka's transforms and converters, or a real Debezium, and through a translation."""

import base64
import functools
import json
import os
import pathlib
import random
import struct
import subprocess
import tempfile
import urllib.parse

from broker import eventually
from connect_migration_test import JSON, MigrationCase, transforms
from connect_web_case import CACHE, StandIn
from databases import Postgres

TIME_MS = 1_700_000_000_000
SOURCE = pathlib.Path(__file__).resolve().parents[1] / "connect_reference/Reference.java"
DATA = "org.apache.kafka.connect.data."
NUMBERS = [0, 1, -1, 200, 2**31, -(2**40)]
REALS = [-1.5, 0.4, 2.0, 1e10, 1e-5, 1e30, 0.1234567891]
# The type of each field, and its values.
FIELDS = {
    "n": ({"type": "int64"}, NUMBERS),
    "r": ({"type": "double"}, [*REALS, 3]),
    "s": ({"type": "string"}, ["", "7", "-1.5", "TRUE", "yes", "it's ${é}", "2024-03-01 10:20:30.5", "007"]),
    "b": ({"type": "boolean"}, [True, False]),
    "at": ({"type": "string"}, ["2024-03-01 10:20:30.456", "1969-12-31 23:59:59.999"]),
    "ms": ({"type": "int64", "name": DATA + "Timestamp"}, [TIME_MS + 5, 86_400_000 * 20_000, 1500]),
    "day": ({"type": "int32", "name": DATA + "Date"}, [20454, 1]),
    "price": ({"type": "bytes", "name": DATA + "Decimal", "parameters": {"scale": "2"}}, ["AeI=", "/2o=", "AA=="]),
    "raw": ({"type": "bytes"}, [base64.b64encode(b"\1\2\3").decode()]),
    "usual": ({"type": "int32", "default": 9}, [4]),
}
NESTED = {"type": "struct", "field": "in", "optional": True, "fields": [{"field": "x", "type": "int32"}]}
SCHEMA = [{"field": name, "optional": True} | kind for name, (kind, _) in FIELDS.items()]
FORMAT = "yyyy-MM-dd HH:mm:ss.SSS"
TOMBSTONE = {
    "predicates": "gone",
    "predicates.gone.type": "org.apache.kafka.connect.transforms.predicates.RecordIsTombstone",
}
CHAINS = [
    [],
    *([("Cast$Value", {"spec": f"s:{kind}"})] for kind in ("int8", "float32", "boolean")),
    *(
        [("Cast$Value", {"spec": ",".join(f"{field}:{kind}" for field in ("n", "r", "b", "ms", "day", "absent"))})]
        for kind in ("int8", "int32", "int64", "float32", "float64", "boolean", "string")
    ),
    [("Cast$Value", {"spec": "price:string,raw:string"})],
    [("Cast$Value", {"spec": "price:int32"})],
    [("MaskField$Value", {"fields": "n,r,s,b,ms,price,absent"})],
    [("MaskField$Value", {"fields": "n,r,s", "replacement": "42"})],
    [("ReplaceField$Value", {"include": "n,s,absent", "renames": "n:count,absent:s2"})],
    [("ReplaceField$Value", {"exclude": "r", "renames": "n:s,s:n,absent:b"})],
    [("InsertField$Value", {"static.field": "by", "static.value": "it's", "timestamp.field": "t",
                            "offset.field": "o"})],
    [("InsertField$Value", {"static.field": "n", "static.value": "1"})],
    [("HoistField$Value", {"field": "all"})],
    [("ExtractField$Value", {"field": "s"}), ("HoistField$Value", {"field": "only"})],
    [("ExtractField$Value", {"field": "in"})],
    [("Flatten$Value", {"delimiter": "_"})],
    *(
        [("TimestampConverter$Value", {"field": field, "target.type": target, "format": FORMAT})]
        for field, target in (("at", "unix"), ("at", "Timestamp"), ("s", "unix"), ("ms", "string"), ("day", "string"))
    ),
    [("RegexRouter", {"regex": "(.*?)[0-9]*", "replacement": "x-$1-"})],
    [("RegexRouter", {"regex": "t(\\d+)", "replacement": "$0.$1"}), ("InsertField$Value", {"topic.field": "from"})],
    [("Filter", {"predicate": "gone"}), ("HoistField$Value", {"field": "all"})],
]


def some_row(chance):
    row = {name: chance.choice([*values, None]) for name, (_, values) in FIELDS.items() if chance.random() < 0.8}
    return row | chance.choice([{}, {"in": None}, {"in": {"x": 1}}])


def float32(digits):
    return struct.unpack("f", struct.pack("f", float(digits)))[0]


def with_schema(fields, payload, **more):
    return json.dumps({"schema": {"type": "struct", "fields": fields} | more, "payload": payload})


class LikeJava(MigrationCase):
    maxDiff = None
    make_server = functools.partial(Postgres, "max_wal_senders=20")

    def setUp(self):
        super().setUp()
        self.chance = random.Random(int(os.environ.get("BRAID_SEED", "1")))
        self.log = self.enterContext(tempfile.TemporaryFile("a+"))
        java = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{CACHE}/connect_reference/jars/*"]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": self.log, "encoding": "utf-8"}
        self.java = self.enterContext(subprocess.Popen([*java, SOURCE], **pipes))

    def by_java(self, config, values):
        records = [{"value": each, "timestamp": TIME_MS} for each in values]
        print(json.dumps({"config": config, "records": records}), file=self.java.stdin, flush=True)
        answer = self.java.stdout.readline()
        self.log.seek(0)
        return json.loads(answer or self.fail(self.log.read()))

    def is_refused(self, name, config):
        checked = self.client.validate_connector_config(config["connector.class"], config | {"name": name})
        return checked["error_count"] != 0

    def test_an_s3_sink_writes_what_java_does_or_makes_a_dead_letter(self):
        store = StandIn(self, lambda request: "<ListBucketResult></ListBucketResult>" * (request.method == "GET"))
        usual = {"connector.class": "S3SinkConnector", "store.url": store.url, "flush.size": 1, "value.converter": JSON}
        usual |= {"aws.access.key.id": "a", "aws.secret.access.key": "b", "format.class": "JsonFormat"} | TOMBSTONE
        compared, refused, dead = 0, [], []
        for number, (chain, has_schema) in enumerate((it, flag) for it in CHAINS for flag in (False, True)):
            name, rows = f"t{number}", [some_row(self.chance) for _ in range(25)]
            values = [None, *(with_schema([*SCHEMA, NESTED], it) if has_schema else json.dumps(it) for it in rows)]
            config = usual | transforms(*chain) | {"topics": name, "s3.bucket.name": name}
            config["value.converter.schemas.enable"] = str(has_schema).lower()
            if self.is_refused(name, config):
                refused.append((chain[0][0], has_schema))
                continue
            self.produce(self.topic(name, **{"retention.ms": -1}), values, timestamp=TIME_MS)
            count = self.drained(self.create(name, config))["dead_letters"]
            letters = self.records(f"connect-dead-{name}", count) if count else []
            offsets = {int(dict(each.headers())["dead-offset"]) for each in letters}
            self.client.delete_connector(name)
            # Before version 19, Java prints some floats with a digit more than they need.
            read = functools.partial(json.loads, parse_float=float32 if "float32" in str(chain) else float)
            puts = [(urllib.parse.unquote(it.path).split("/"), it.body) for it in store.posted()]
            ours = {int(path[-1][-25:-6]): (path[3], read(body)) for path, body in puts if path[1] == name}
            for offset, result in enumerate(self.by_java(config, values)):
                if "error" not in result and offset in offsets:
                    dead.append(rows[offset - 1].get("s"))
                elif "error" not in result:
                    expected = result.get("value") and (result["topic"], read(result["value"]))
                    self.assertEqual(ours.get(offset), expected, (chain, values[offset]))
                    compared += 1
        self.assertEqual(refused, [("Flatten$Value", True)])
        self.assertEqual(set(dead), {"2024-03-01 10:20:30.5"}, "only a time that Java reads leniently")
        self.assertGreater(compared, 1200)

    def test_a_jdbc_sink_ends_with_the_rows_that_java_would_bind(self):
        fields = [{"field": "id", "type": "int32"}, *SCHEMA]
        source = {"field": "source", "type": "struct", "fields": [{"field": "table", "type": "string"}]}
        envelope = [{"field": it, "type": "struct", "optional": True, "fields": fields} for it in ("before", "after")]
        envelope += [{"field": "op", "type": "string"}, source]
        records = []
        for _ in range(80):
            row = some_row(self.chance) | {"id": self.chance.randrange(20)}
            row.pop("in", None)
            kind = self.chance.choice(["c", "u", "u", "d", "tombstone"])
            event = {"op": kind, "before" if kind == "d" else "after": row, "source": {"table": "t"}}
            value = None if kind == "tombstone" else with_schema(envelope, event, name="t.Envelope")
            records.append((row["id"], value))
        options = {"insert.mode": "upsert", "pk.mode": "record_key", "pk.fields": "id", "delete.enabled": "true"}
        options |= {"key.converter": JSON, "value.converter": JSON}
        columns = "n, r, s, b, (extract(epoch FROM ms) * 1000)::bigint AS ms, (day - '1970-01-01') * 86400000::int8"
        columns += " AS day, price::text, encode(raw, 'hex') AS raw, usual, id"
        modes = ("tombstone", "delete-to-tombstone", "drop", "rewrite", "rewrite-with-tombstone")
        for number, mode in enumerate(modes):
            name = f"rows{number}"
            self.sql(
                f"CREATE TABLE {name} (id INT PRIMARY KEY, n BIGINT, r FLOAT8, s TEXT, b BOOL, ms TIMESTAMPTZ,"
                " day DATE, price NUMERIC, raw BYTEA, usual INT)"
            )
            chain = transforms(
                ("ExtractNewRecordState", {"delete.tombstone.handling.mode": mode}),
                ("ReplaceField$Value", {"exclude": "at,__deleted"}),
            )
            config = self.jdbc(name, **options, **chain)
            self.produce(self.topic(name), [(with_schema(fields[:1], {"id": key}), value) for key, value in records])
            self.assertEqual(self.drained(self.create(name, config))["dead_letters"], 0)
            expected = {}
            for (key, _), result in zip(records, self.by_java(config, [it for _, it in records]), strict=True):
                self.assertNotIn("error", result)
                if "value" in result:
                    expected[key] = result.get("columns")
            found = self.sql(f"SELECT row_to_json(it) FROM (SELECT {columns} FROM {name}) it")
            self.assertEqual(
                {row["id"]: row for row in (json.loads(it, parse_int=float) for (it,) in found)},
                {key: row for key, row in expected.items() if row},
                mode,
            )

    def test_a_source_writes_the_events_of_debezium(self):
        self.sql("ALTER ROLE braid SUPERUSER; CREATE DATABASE shop", "admin")
        self.addCleanup(self.sql, "ALTER ROLE braid NOSUPERUSER", "admin")

        def sql(text):
            self.sql(f"\\connect shop\n{text}")

        def insert(number):
            sql(
                f"INSERT INTO kinds VALUES ({number}, 7, 5, 1.5, 'a', '{{b}}', repeat('x', 3000),"
                " repeat('y', 3000)::bytea,"
                " ARRAY[repeat('z', 3000)], NULL, NULL, NULL, 1, 's', true, '2020-01-01', '2020-01-01 10:00:00.5Z', 2,"
                " '{}', 1, 1, ARRAY[1], -12.5, '1', '1000001100', '(1,2.5)', '1.2.3.4');"
                f"INSERT INTO events VALUES ({number}, '2026-05-05'); INSERT INTO whole VALUES ({number}, 'a', 1);"
                f"INSERT INTO other VALUES ({number})"
            )

        sql(
            "CREATE DOMAIN amount AS INT; CREATE DOMAIN price AS NUMERIC(6, 2); CREATE TYPE mood AS ENUM ('a', 'b');"
            "CREATE TABLE kinds (item INT, tenant INT, PRIMARY KEY (tenant, item), n amount, p price, m mood,"
            " ms mood[],"
            " body TEXT, raw BYTEA, tags TEXT[], seven INT DEFAULT -7, word VARCHAR(9) DEFAULT 'it''s',"
            " stamp TIMESTAMPTZ DEFAULT now(), a INT NOT NULL, b TEXT NOT NULL, c BOOL NOT NULL, d DATE NOT NULL,"
            " e TIMESTAMPTZ NOT NULL, f FLOAT8 NOT NULL, g JSONB NOT NULL, h NUMERIC(5, 1) NOT NULL,"
            " i INT NOT NULL DEFAULT 4, j INT[] NOT NULL, cash MONEY, flag BIT(1), bits BIT(10), place POINT, ip INET);"
            "ALTER TABLE kinds ALTER body SET STORAGE EXTERNAL, ALTER raw SET STORAGE EXTERNAL,"
            " ALTER tags SET STORAGE EXTERNAL;"
            "CREATE TABLE events (id INT, day DATE, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);"
            "CREATE TABLE events_2026 PARTITION OF events FOR VALUES FROM ('2026-01-01') TO ('2027-01-01');"
            "CREATE TABLE whole (b INT, s TEXT, a INT, PRIMARY KEY (a, b)); ALTER TABLE whole REPLICA IDENTITY FULL;"
            "CREATE TABLE other (id INT PRIMARY KEY)"
        )
        insert(1)

        def unwrap(mode, *more):
            options = {"delete.tombstone.handling.mode": mode, "add.fields": "op,table:t"}
            return transforms(("ExtractNewRecordState", options), *more)

        cast = ("Cast$Value", {"spec": "f:string,a:boolean,p:string"})
        variants = [
            {"table.exclude.list": "public.other"},
            {"table.include.list": "public.events_.*,public.whole", "tombstones.on.delete": "false"},
            {"table.include.list": "public.events,public.kinds", "publish.via.partition.root": "true"},
            {"value.converter.replace.null.with.default": "false", "skipped.operations": "none"},
            {"skipped.operations": "t,d"},
            unwrap("tombstone") | {"tombstones.on.delete": "false"},
            unwrap("drop", cast, ("MaskField$Value", {"fields": "b,s"})) | {"decimal.handling.mode": "double"},
            unwrap("rewrite-with-tombstone") | {"decimal.handling.mode": "string"},
        ]
        for number, variant in enumerate(variants):
            config = variant | {"database.dbname": "shop", "topic.prefix": f"v{number}", "plugin.name": "pgoutput"}
            self.create(f"ours{number}", self.debezium(f"ours{number}", **config))
            theirs = self.debezium(f"java{number}", **config) | {"name": f"java{number}"}
            request = {"config": theirs, "output": str(self.folder / f"{number}.jsonl")}
            print(json.dumps(request), file=self.java.stdin, flush=True)
        streaming = "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"
        eventually(lambda: len(self.sql(streaming, "admin")) == 2 * len(variants), timeout_s=90, pause_s=0.5)
        insert(2)
        sql(
            "BEGIN; UPDATE kinds SET n = 6 WHERE item = 2; UPDATE whole SET s = NULL; COMMIT;"
            "UPDATE kinds SET item = 3 WHERE item = 2; UPDATE whole SET b = 3 WHERE b = 2;"
            "DELETE FROM kinds WHERE item = 1; DELETE FROM events; DELETE FROM whole WHERE b = 1; TRUNCATE other"
        )
        insert(777)
        for number, variant in enumerate(variants):
            with self.subTest(variant):
                self.assert_same_events(number)

    def assert_same_events(self, number):
        def comparable(key, value):
            event = value and json.loads(value)
            if event and "source" in event:
                names = ("name", "db", "schema", "table") + (() if event["op"] == "r" else ("lsn", "txId", "ts_ms"))
                source = {name: event["source"][name] for name in names}
                event = {name: event[name] for name in ("before", "after", "op", "transaction")} | source
            return key, event

        def by_topic():
            found = {}
            for line in (self.folder / f"{number}.jsonl").read_text().split("\n")[:-1]:
                topic, key, value = json.loads(line)
                self.assertNotEqual(topic, "ended", key)
                found.setdefault(topic, []).append(comparable(key, value))
            # Debezium's snapshot has the rows of partitions once more, under their root.
            if len(root := found.get(f"v{number}.public.events", [])) == 1:
                self.assertIn('"id":1', root[0][0])
                del found[f"v{number}.public.events"]
            return found if found and all("777" in str(events[-1][0]) for events in found.values()) else None

        expected = eventually(by_topic, timeout_s=20, pause_s=0.2)
        for topic, events in expected.items():
            ours = self.records(topic, lambda got: got and b"777" in (got[-1].key() or b""))
            self.assertEqual([comparable(it.key() and it.key().decode(), it.value()) for it in ours], events, topic)
        topics = {it["name"] for it in self.braid("topic", "list") if it["name"].startswith(f"v{number}.")}
        self.assertEqual(topics, set(expected))
