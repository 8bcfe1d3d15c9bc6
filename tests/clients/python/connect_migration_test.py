# Braid, Apache-2.0.
#
# Configurations of Kafka Connect are translated by the command and by the REST API, and then run against PostgreSQL and
# a mock of S3. The expected values are those that the connectors' documentation gives.
import json
import os
import re
import subprocess
import urllib.parse

import requests
import yaml
from kafka_connect import KafkaConnect

from broker import HOST, eventually
from connect_web_case import StandIn, lines_of
from databases import PASSWORD, DatabaseCase, Postgres

JDBC = "io.confluent.connect.jdbc.JdbcSinkConnector"
DEBEZIUM = "io.debezium.connector.postgresql.PostgresConnector"
JSON = "org.apache.kafka.connect.json.JsonConverter"
PLAIN_JSON = {
    "key.converter": JSON,
    "key.converter.schemas.enable": "false",
    "value.converter": JSON,
    "value.converter.schemas.enable": "false",
}


def transforms(*steps):
    """Each step is a class and its options."""
    config = {"transforms": ",".join(f"t{number}" for number in range(len(steps)))}
    for number, (name, options) in enumerate(steps):
        package = "io.debezium.transforms" if name == "ExtractNewRecordState" else "org.apache.kafka.connect.transforms"
        config |= {
            f"transforms.t{number}.{key}": value for key, value in ({"type": f"{package}.{name}"} | options).items()
        }
    return config


def with_schema(payload):
    fields = [{"field": name, "type": "int32"} for name in payload]
    return json.dumps({"schema": {"type": "struct", "fields": fields}, "payload": payload})


class MigrationCase(DatabaseCase):
    TYPE, make_server = "postgresql", Postgres

    def setUp(self):
        super().setUp()
        self.client = KafkaConnect(f"http://{HOST}:{self.broker.ports['http']}/ext/connect")
        self.sql = self.server.sql

    def jdbc(self, topics, **more):
        url = f"jdbc:postgresql://{HOST}:{self.server.port}/postgres?user=braid&ssl=false"
        return {
            "connector.class": JDBC,
            "topics": topics,
            "connection.url": url,
            "connection.password": PASSWORD,
        } | more

    def debezium(self, name, **more):
        server = {
            "hostname": HOST,
            "port": self.server.port,
            "dbname": "postgres",
            "user": "braid",
            "password": PASSWORD,
        }
        names = {"connector.class": DEBEZIUM, "topic.prefix": "db", "slot.name": name, "publication.name": name}
        return names | {f"database.{key}": value for key, value in server.items()} | PLAIN_JSON | more

    def create(self, name, config):
        try:
            self.client.create_connector({"name": name, "config": config})
        except requests.HTTPError as refusal:
            self.fail(refusal.response.text)
        return name

    def migrate(self, text, *options):
        (file := self.folder / "connect.json").write_text(text if isinstance(text, str) else json.dumps(text))
        return subprocess.run(
            [os.environ["BRAID_BINARY"], "migrate", "kafka-connect", file, *options],
            capture_output=True,
            text=True,
            check=False,
        )


class Migration(MigrationCase):
    def test_a_jdbc_sink_creates_a_table_for_each_topic_and_upserts_and_deletes_by_the_key(self):
        for topic in ("shop-orders", "shop-carts"):
            records = [
                (with_schema({"id": key}), value and with_schema({"n": value}))
                for key, value in ((1, 1), (2, 2), (1, 3), (2, None))
            ]
            self.produce(self.topic(topic), records)
        options = {
            "insert.mode": "upsert",
            "pk.mode": "record_key",
            "pk.fields": "id",
            "delete.enabled": "true",
            "auto.create": "true",
        }
        route = transforms(("RegexRouter", {"regex": "shop-(.*)", "replacement": "$1"}))
        self.drained(
            self.create(
                "jdbc", self.jdbc("shop-orders,shop-carts", **options, **route, **{"table.name.format": "t_${topic}"})
            )
        )
        self.assertEqual(
            [self.sql(f"SELECT id + 0, n FROM t_{name}") for name in ("orders", "carts")], 2 * [[("1", "3")]]
        )

    def test_without_delete_enabled_a_tombstone_deletes_nothing(self):
        self.produce(self.topic("kept"), [("a", '{"n": 1}'), ("a", None)])
        options = {"insert.mode": "upsert", "pk.mode": "record_key", "pk.fields": "id", "auto.create": "true"}
        self.drained(
            self.create(
                "kept",
                self.jdbc("kept", **options, **{"key.converter": "org.apache.kafka.connect.storage.StringConverter"}),
            )
        )
        self.assertEqual(self.sql("SELECT id, n FROM kept"), [("a", "1")])

    def test_avro_keeps_its_types_through_transforms(self):
        fields = [{"name": "day", "type": {"type": "int", "logicalType": "date"}}, {"name": "secret", "type": "int"}]
        schema = json.dumps({"type": "record", "name": "Row", "fields": fields})
        number = self.http("POST", "/subjects/typed-value/versions", {"schema": schema})[1]["id"]
        self.produce(self.topic("typed"), [b"\0" + number.to_bytes(4, "big") + b"\4\2"], timestamp=1_700_000_000_000)
        steps = transforms(
            ("ReplaceField$Value", {"exclude": "secret", "renames": "day:since"}),
            ("InsertField$Value", {"timestamp.field": "at"}),
        )
        self.drained(self.create("typed", self.jdbc("typed", **steps, **{"auto.create": "true"})))
        self.assertEqual(self.sql("SELECT * FROM typed"), [("1970-01-03", "2023-11-14 22:13:20+00")])

    def test_an_s3_sink_transforms_records_and_partitions_them_by_time(self):
        store = StandIn(self, lambda request: "<ListBucketResult></ListBucketResult>" * (request.method == "GET"))
        record = {
            "card": "4111",
            "pin": 7,
            "n": "5",
            "at": "2024-03-01 10:20:30",
            "where": {"site": {"id": 9}},
            "drop": 1,
        }
        self.produce(
            self.topic("pay"),
            [("a", json.dumps({"data": record}), {"keep": "1"}), ("b", '{"data": {}}')],
            timestamp=1_700_000_000_000,
        )
        steps = transforms(
            ("Filter", {"predicate": "kept", "negate": "true"}),
            ("ExtractField$Value", {"field": "data"}),
            ("MaskField$Value", {"fields": "card,pin"}),
            ("Flatten$Value", {"delimiter": "_"}),
            ("TimestampConverter$Value", {"field": "at", "target.type": "unix", "format": "yyyy-MM-dd HH:mm:ss"}),
            ("ReplaceField$Value", {"exclude": "drop"}),
            ("Cast$Value", {"spec": "n:int32"}),
            ("InsertField$Value", {"static.field": "by", "static.value": "it's ${me}", "offset.field": "offset!"}),
            ("HoistField$Value", {"field": "row"}),
        )
        config = {
            "connector.class": "S3SinkConnector",
            "topics": "pay",
            "store.url": store.url,
            "s3.bucket.name": "lake",
            "flush.size": 1,
            "aws.access.key.id": "a",
            "aws.secret.access.key": "b",
            "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
            "partitioner.class": "io.confluent.connect.storage.partitioner.TimeBasedPartitioner",
            "timestamp.extractor": "Record",
            "path.format": "'day'=YYYY-MM-dd/HHmm",
            "partition.duration.ms": 600_000,
            "timezone": "UTC",
            "locale": "en",
            "predicates": "kept",
            "predicates.kept.type": "org.apache.kafka.connect.transforms.predicates.HasHeaderKey",
            "predicates.kept.name": "keep",
        }
        self.drained(self.create("s3", config | PLAIN_JSON | steps))
        (put,) = store.posted()
        self.assertEqual(urllib.parse.unquote(put.path), f"/lake/topics/pay/day=2023-11-14/2210/pay+0+{0:019}.jsonl")
        row = {"card": "", "pin": 0, "n": 5, "at": 1709288430000, "where_site_id": 9, "by": "it's ${me}", "offset": 0}
        self.assertEqual(lines_of(put.body), [{"row": row}])

    def test_debezium_source_encodes_values_as_debezium_does_in_snapshot_and_stream(self):
        columns = {
            "day DATE": ("'2018-06-20'", 17702),
            "ms TIMESTAMP(3)": ("'2018-06-20 15:13:16.945'", 1529507596945),
            "us TIMESTAMP": ("'2018-06-20 15:13:16.945104'", 1529507596945104),
            "zoned TIMESTAMPTZ": ("'2018-06-20 15:13:16.9451+02'", "2018-06-20T13:13:16.945100Z"),
            "clock TIME": ("'01:00:00.5'", 3600500000),
            "zoned_clock TIMETZ": ("'01:15:00+02'", "23:15:00Z"),
            "span INTERVAL": ("'1 month -1 day 1.5 seconds'", 2629800000000 - 86400000000 + 1500000),
            "price NUMERIC(6, 2)": ("-1.5", "/2o="),
            "amount NUMERIC": ("12.340", {"scale": 3, "value": "MDQ="}),
            "raw BYTEA": ("'\\x00ff'", "AP8="),
            "doc JSONB": ("'{\"a\": 1}'", '{"a": 1}'),
            "tags TEXT[]": ("ARRAY['a', 'b \"c\"', NULL, 'NULL']", ["a", 'b "c"', None, "NULL"]),
            "ok BOOL": ("true", True),
        }
        row = ", ".join(value for value, _ in columns.values())
        self.sql(f"CREATE SCHEMA shop; CREATE TABLE shop.kinds (id INT PRIMARY KEY, {', '.join(columns)})")
        self.sql(f"INSERT INTO shop.kinds VALUES (1, {row})")
        self.create("kinds", self.debezium("kinds", **{"table.include.list": "shop\\.kinds"}))
        self.records("db.shop.kinds", 1)
        self.sql(f"TRUNCATE shop.kinds; INSERT INTO shop.kinds VALUES (2, {row})")
        expected = {column.split()[0]: value for column, (_, value) in columns.items()}
        events = [json.loads(each.value()) for each in self.records("db.shop.kinds", 2)]
        self.assertEqual(
            [(each["op"], each["after"]) for each in events], [("r", {"id": 1} | expected), ("c", {"id": 2} | expected)]
        )

    def test_flattened_changes_of_tables_that_match_a_pattern_reach_debeziums_jdbc_sink(self):
        self.sql(
            "ALTER ROLE braid SUPERUSER; CREATE DATABASE origin", "admin"
        )  # Only a superuser can publish all tables.
        self.addCleanup(self.sql, "ALTER ROLE braid NOSUPERUSER", "admin")
        in_origin = "\\connect origin\n"
        self.sql(
            in_origin + "CREATE TABLE item_a (id INT PRIMARY KEY, n INT); CREATE TABLE other (id INT PRIMARY KEY);"
            "INSERT INTO item_a VALUES (1, 1), (2, 2); INSERT INTO other VALUES (1)"
        )
        tables = {"database.dbname": "origin", "table.include.list": "public.item_.*"}
        unwrap = transforms(
            ("ExtractNewRecordState", {"add.fields": "op,table"}),
            ("RegexRouter", {"regex": r"db\.public\.(.*)", "replacement": "flat.$1"}),
        )
        self.create("flat", self.debezium("flat", **tables, **unwrap))
        self.create("whole", self.debezium("whole", **tables))
        for topic in ("flat.item_a", "db.public.item_a"):
            self.records(topic, 2)
        self.sql(in_origin + "UPDATE item_a SET n = 3 WHERE id = 1; DELETE FROM item_a WHERE id = 2")
        self.assertEqual(
            [each.value() and json.loads(each.value()) for each in self.records("flat.item_a", 4)][2:],
            [{"id": 1, "n": 3, "__op": "u", "__table": "item_a"}, None],
        )
        self.records("db.public.item_a", 5)
        options = {
            "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
            "insert.mode": "upsert",
            "delete.enabled": "true",
            "primary.key.mode": "record_key",
            "primary.key.fields": "id",
            "schema.evolution": "basic",
        }
        self.drained(self.create("copy", self.jdbc("flat.item_a,db.public.item_a") | options))
        self.assertEqual(
            [self.sql(f"SELECT id, n FROM {name}") for name in ("flat_item_a", "db_public_item_a")], 2 * [[("1", "3")]]
        )
        self.assertEqual((self.partitions("flat.other"), self.partitions("db.public.other")), (0, 0))

    def test_what_would_change_the_meaning_is_refused_by_name(self):
        for config, option in (
            (self.jdbc("t", **{"insert.mode": "update"}), "insert.mode"),
            (self.jdbc("t", **{"connection.url": "jdbc:oracle:thin:ada/hidden@db"}), "connection.url"),
            (self.jdbc("t", **{"db.timezone": "Europe/Paris"}), "db.timezone"),
            (self.jdbc("t", **{"connection.password": "${file:/etc/hidden:password}"}), "connection.password"),
            (self.jdbc("t", colour="red"), "colour"),
            (self.jdbc("t", **transforms(("ValueToKey", {}))), "transforms.t0.type"),
            (self.debezium("t", **{"value.converter": "io.confluent.connect.avro.AvroConverter"}), "value.converter"),
            (self.debezium("t", **{"value.converter.schemas.enable": "true"}), "value.converter"),
            (self.debezium("t", **{"column.exclude.list": "public.t.pin"}), "column.exclude.list"),
        ):
            with self.subTest(option):
                with self.assertRaises(requests.HTTPError) as caught:
                    self.client.create_connector({"name": "t", "config": config})
                self.assertEqual(caught.exception.response.status_code, 400)
                self.assertIn(option, caught.exception.response.text)
                checked = self.client.validate_connector_config(config["connector.class"], config | {"name": "t"})
                self.assertEqual(
                    [each["value"]["name"] for each in checked["configs"] if each["value"]["errors"]], [option]
                )
                done = self.migrate({"name": "t", "config": config}, "-o", "json")
                found = json.loads(done.stdout)["options"]
                self.assertEqual(
                    (done.returncode, [each["option"] for each in found if each["outcome"] == "refused"]), (1, [option])
                )
                self.assertLessEqual(set(config), {each["option"] for each in found})
                self.assertNotRegex(
                    done.stdout + caught.exception.response.text + json.dumps(checked), f"hidden|{re.escape(PASSWORD)}"
                )
        self.assertEqual(self.client.list_connectors(), [])

    def test_the_command_reads_each_form_and_writes_a_file_that_can_be_applied(self):
        config = self.jdbc("forms", name="forms", **PLAIN_JSON, **{"auto.create": "true"})
        escaped = {name: value.replace("\\", "\\\\") for name, value in config.items()}
        properties = "\ufeff# A comment\r\n\r\n" + "".join(
            f"{name} = \\\r\n  {value}\r\n" for name, value in escaped.items()
        )
        file, written = self.folder / "connectors.yaml", []
        for form in (
            config,
            [{"name": "forms", "config": config}],
            {"forms": {"info": {"name": "forms", "config": config}}},
            properties,
        ):
            file.unlink(missing_ok=True)
            done = self.migrate(form, "--write", file)
            self.assertEqual(done.returncode, 0, done.stderr + done.stdout)
            written.append(yaml.safe_load(file.read_text()))
        self.assertEqual((written, file.stat().st_mode & 0o777), (4 * written[:1], 0o600))
        for form, said in (
            (config, "already exists"),
            ("", "empty"),
            ("{", "not valid JSON"),
            ("[1]", "connector.class"),
            ("words", "NAME=VALUE"),
        ):
            self.assertIn(said, self.migrate(form, "--write", file).stderr)
        self.produce(self.topic("forms"), ['{"n": 1}'])
        self.braid("connect", "apply", file)
        eventually(lambda: self.status("forms")["lag"] == 0)
        self.assertEqual(self.sql("SELECT * FROM forms"), [("1",)])
