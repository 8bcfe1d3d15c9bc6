# Braid, Apache-2.0.
#
# Each value of typed_values.py, from each format, into each family of sink that has a real server or reader here.
# It is read back with the target's own client. It must be equal, or else be a dead letter that the class expects.
import base64
import csv
import datetime
import json
import sqlite3

from confluent_kafka.schema_registry import SchemaRegistryClient

import connect_mongodb_test
import connect_redis_test
from broker import HOST
from connect_web_case import WebCase, query
from databases import MySql, Postgres, output_of
from typed_values import CASES, COLUMNS, ENCODERS, MESSAGES, UTC, Decimal, encoded_messages, read_back
from web_databases import ClickHouse, InfluxDb

BEYOND_THE_COLUMNS = {"fraction for a long", "45 digits", "long fraction"}
FILE_COLUMNS = ("n long, whole long, wide decimal(38,0), amount decimal(30,10), ratio double, flag boolean, "
                "note string, raw bytes, day date, clock time, at timestamp_us")


def exact_json(text):
    return json.loads(text, parse_float=Decimal)


def with_bytes(row, decode):
    return row | {"raw": decode(row["raw"])} if row.get("raw") is not None else row


class ValueTests:
    """A subclass has create(name), which returns a sink's settings, and read(name), which returns its rows."""

    REFUSED = BEYOND_THE_COLUMNS

    def setUp(self):
        self.files = self.scratch()
        self.start(f"extensions.connect.files={self.files}")

    def expected(self, form, case):
        return case.value

    def publish_all(self):
        with SchemaRegistryClient({"url": f"http://{HOST}:{self.broker.ports['http']}"}) as registry:
            registry.set_compatibility(level="NONE")
            for form in ENCODERS:
                self.produce(form, encoded_messages(form, registry))

    def assert_exact_or_refused(self, sink):
        status = self.wait_for(sink, lambda it: it["messages"] + it["dead_letters"] == len(MESSAGES))
        reasons = [reason for _, reason in self.dead_letters(sink, status["dead_letters"])] if self.REFUSED else []
        self.assertTrue(all(reasons))
        rows = {int(row["n"]): row for row in self.read(sink)}
        self.assertEqual(len(rows), status["messages"])
        for number, (form, name) in enumerate(MESSAGES, 1):
            with self.subTest(name, format=form):
                case = CASES[name]
                self.assertEqual(number not in rows, name in self.REFUSED, reasons)
                if number in rows:
                    self.assertEqual(read_back(case.column, rows[number].get(case.column)), self.expected(form, case))

    def test_from_topics(self):
        topics = [self.topic(form) for form in ENCODERS]
        self.publish_all()
        source = {"name": "direct", "from": {"topics": topics, "decode": True}, "batch.time": "20ms"}
        self.assert_exact_or_refused(self.apply(source | self.create("direct")))

    def test_through_a_rule(self):
        topics = ", ".join(f'"{self.topic(form)}"' for form in ENCODERS)
        selected = ", ".join(f"payload.{each} AS {each}" for each in ["n", *COLUMNS])
        rule = {"name": "pass", "sql": f"SELECT {selected} FROM {topics}", "actions": [{"connector": "ruled"}]}
        self.apply({"name": "ruled", "batch.time": "20ms"} | self.create("ruled"))
        self.assertEqual(self.http("POST", "/ext/rules/v1/apply", {"text": json.dumps(rule)})[0], 200)
        self.publish_all()
        self.assert_exact_or_refused("ruled")


class ServerCase(WebCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.make_server()
        cls.addClassCleanup(cls.server.remove)


class SqlTests(ValueTests):
    def create(self, name):
        self.server.sql(f"CREATE TABLE {name} (n INT, whole BIGINT, wide DECIMAL(38), amount DECIMAL(30, 10),"
                        f"ratio FLOAT8, flag BOOLEAN, note TEXT, day DATE, clock TIME(6), {self.OWN_COLUMNS})")
        return {"type": self.TYPE, "table": name} | self.server.settings()

    def read(self, name):
        columns = ["n", *COLUMNS]
        rows = self.server.sql(f"SELECT {', '.join(columns).replace('raw', self.HEX)} FROM {name}")
        return [with_bytes({column: cell for column, cell in zip(columns, row, strict=True) if cell != "NULL"},
                           bytes.fromhex) for row in rows]

    def test_a_missing_field_gets_the_default_and_a_null_does_not(self):
        self.server.sql("CREATE TABLE defaults (n INT, unit VARCHAR(9) DEFAULT 'C')")
        self.produce(self.topic("in"), ['{"n": 1}', '{"n": 2, "unit": null}'])
        ways = {"fields": {}, "patterns": {"columns": {"n": "${payload.n}", "unit": "${payload.unit}"}}}
        for name, way in ways.items():
            self.drained(self.apply({"name": name, "type": self.TYPE, "from.topics": "in", "table": "defaults"}
                                    | self.server.settings() | way))
        self.assertEqual(self.server.sql("SELECT * FROM defaults ORDER BY n"), 2 * [("1", "C")] + 2 * [("2", "NULL")])


class ToPostgres(SqlTests, ServerCase):
    TYPE, make_server = "postgresql", Postgres
    OWN_COLUMNS, HEX = "raw BYTEA, at TIMESTAMPTZ", "encode(raw, 'hex')"


class ToMySql(SqlTests, ServerCase):
    TYPE, make_server = "mysql", MySql
    OWN_COLUMNS, HEX = "raw BLOB, at TIMESTAMP(6) NULL", "hex(raw)"


class ToRedis(ValueTests, ServerCase):
    REFUSED, make_server = set(), connect_redis_test.Redis

    def create(self, name):
        return {"type": "redis", "into": "hash", "key": name + ":${payload.n}", "time_format": "text",
                **self.server.settings()}

    def read(self, name):
        def field(key, column):
            return output_of(*self.server.client_command("--raw", "HGET", key, column), encoding="latin-1")[:-1]

        for key in self.server.ask("KEYS", f"{name}:*"):
            row = {column: field(key, column).encode("latin-1") for column in self.server.ask("HKEYS", key)}
            yield {column: cell if column == "raw" else cell.decode() for column, cell in row.items()}


class ToMongoDb(ValueTests, ServerCase):
    REFUSED, make_server = {"45 digits"}, connect_mongodb_test.Mongo

    def create(self, name):
        return {"type": "mongodb", "collection": name} | self.server.settings()

    def expected(self, form, case):
        """MongoDB's dates have milliseconds. A time in JSON is a string or a number, and stays one."""
        is_date = case.column == "at" and form != "json"
        return case.value.replace(microsecond=case.value.microsecond // 1000 * 1000) if is_date else case.value

    def read(self, name):
        with self.server.connect() as client:
            return [row | {"clock": self.time_of_day(row.get("clock"))} for row in client.shop[name].find()]

    @staticmethod
    def time_of_day(stored):
        """MongoDB has no such type, so it stays as its format encodes it."""
        if isinstance(stored, dict):
            return datetime.time(stored["hours"], stored["minutes"], stored["seconds"], stored["nanos"] // 1000)
        if isinstance(stored, int):
            return (datetime.datetime.min + datetime.timedelta(microseconds=stored)).time()
        return stored


class ToClickHouse(ValueTests, ServerCase):
    make_server = ClickHouse

    def create(self, name):
        types = {"whole": "Int64", "wide": "Decimal(38, 0)", "amount": "Decimal(30, 10)", "ratio": "Float64",
                 "flag": "UInt8", "note": "String", "raw": "String", "day": "Date", "clock": "String", "at": "DateTime"}
        columns = ", ".join(f"{column} Nullable({its_type})" for column, its_type in types.items())
        self.server.sql(f"CREATE TABLE {name} (n Int32, {columns}) ENGINE = MergeTree ORDER BY n")
        return {"type": "clickhouse", "table": name, "time_unit": "ms", "time_format": "text",
                **self.server.settings()}

    def expected(self, form, case):
        """Debian's server has no type for fractions of a second."""
        return case.value.replace(microsecond=0) if case.column == "at" else case.value

    def read(self, name):
        lines = self.server.sql(f"SELECT n, {', '.join(COLUMNS).replace('raw', 'hex(raw)')} FROM {name} "
                                "FORMAT JSONEachRow").splitlines()
        return [with_bytes(row | {"raw": row["hex(raw)"]}, bytes.fromhex) for row in map(exact_json, lines)]


class ToInfluxDb(ValueTests, ServerCase):
    """Its numbers are longs or doubles."""

    REFUSED, make_server = {"fraction for a long", "unsigned long", "30 digits", "45 digits", "decimal"}, InfluxDb

    def create(self, name):
        # A field has one type, and a time in JSON may be a string or a number.
        fields = {each: f"${{payload.{each}}}" for each in ["n", *COLUMNS] if each != "at"}
        return {"type": "influxdb", "measurement": name, "integers": "n, whole", "time_format": "text",
                "fields": fields, "tags": {"id": "${payload.n}", "at": "${payload.at}"}} | self.server.settings()

    def read(self, name):
        return [with_bytes(row, base64.b64decode) for row in self.server.rows(f"SELECT * FROM {name}")]


class ToSqlite(ValueTests, WebCase):
    def create(self, name):
        return {"type": "sqlite", "directory": ".", "file": "values.db", "table": name, "columns": FILE_COLUMNS}

    def read(self, name):
        database = sqlite3.connect(self.files / "values.db")
        self.addCleanup(database.close)
        database.row_factory = sqlite3.Row
        return [with_microseconds(dict(row)) for row in database.execute(f"SELECT * FROM {name}")]


def with_microseconds(row):
    if row.get("at") is None:
        return row
    return row | {"at": datetime.datetime.fromtimestamp(0, UTC) + datetime.timedelta(microseconds=int(row["at"]))}


class ToCsv(ValueTests, WebCase):
    def create(self, name):
        return {"type": "csv", "directory": ".", "path": name, "columns": FILE_COLUMNS}

    def read(self, name):
        rows = [row for path in (self.files / name).glob("*.csv")
                for row in csv.DictReader(path.read_text().splitlines(keepends=True))]
        return [with_bytes(with_microseconds({column: cell for column, cell in row.items() if cell}), base64.b64decode)
                for row in rows]


class ToParquet(ValueTests, WebCase):
    def create(self, name):
        return {"type": "parquet-file", "directory": ".", "path": name, "columns": FILE_COLUMNS}

    def read(self, name):
        selected = {each: f'"{each}"' for each in ["n", *COLUMNS]} | {"at": 'epoch_us("at")', "clock": "clock::TIME"}
        rows = query(f"SELECT {', '.join(selected.values())} FROM '{self.files / name}/*.parquet'")
        return [with_microseconds(dict(zip(selected, row, strict=True))) for row in rows]


class ToJsonLines(ValueTests, WebCase):
    """JSON keeps Protobuf's wrappers as objects."""

    REFUSED = set()

    def create(self, name):
        return {"type": "jsonl", "directory": ".", "path": name, "time_format": "text"}

    def read(self, name):
        rows = [exact_json(line) for path in (self.files / name).glob("*.jsonl") for line in path.open()]
        return [with_bytes({column: cell["value"] if isinstance(cell, dict) else cell for column, cell in row.items()},
                           base64.b64decode) for row in rows]
