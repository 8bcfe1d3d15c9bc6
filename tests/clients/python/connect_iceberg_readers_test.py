# Braid, Apache-2.0.
#
# PyIceberg, DuckDB and Iceberg's Java library read the same rows: from each store, and through each catalog.
import datetime
import json
import pathlib
import tempfile

import object_stores
from broker import HOST, eventually
from connect_case import Server, free_port, reading
from connect_iceberg_case import (JAVA, SOURCES, IcebergCase, in_order, open_duckdb, plain, read_by_java, rows_of,
                                  values_of)

MIDNIGHT = datetime.datetime(2026, 5, 1, tzinfo=datetime.UTC)
MIDNIGHT_MS, HOUR_MS = int(MIDNIGHT.timestamp()) * 1000, 3_600_000


class ReaderTests:
    def test_pruning_time_travel_and_a_schema_change(self):
        self.begin(partitions=2)
        for hour in range(3):
            values = [json.dumps({"n": 10 * hour + i, "at": {"x": i}}) for i in range(10)]
            self.produce("sensors", values, timestamp=MIDNIGHT_MS + hour * HOUR_MS)
        self.create_table(partition="hour")
        before = self.by_all()
        self.assertEqual(sorted(row["n"] for row in before), list(range(30)))
        snapshot = self.load().current_snapshot().snapshot_id

        new = {"n": 30, "at": {"x": 1, "y": 2.5}, "tags": ["a", "b"]}
        self.append([new], timestamp=MIDNIGHT_MS + 3 * HOUR_MS)
        after = {row["n"]: values_of(row) for row in self.by_all()}
        self.assertEqual((len(after), after[30], after[7]), (31, new, {"n": 7, "at": {"x": 7, "y": None}}))
        for read in (self.by_pyiceberg, self.by_duckdb, self.by_java):
            self.assertEqual([row["n"] for row in read(snapshot=snapshot)], [row["n"] for row in before])

        # A reader that does not prune fails on the files that are missing.
        first_hour = MIDNIGHT_MS // HOUR_MS
        self.assertEqual({each.partition[0] - first_hour for each in self.data_files()}, {0, 1, 2, 3})
        for each in self.data_files():
            if each.partition[0] < first_hour + 2:
                self.delete(each.file_path)
        for at_least in (("_time", "2026-05-01T02:00:00+00:00"), ("n", 20)):
            self.assertEqual(sorted(row["n"] for row in self.by_all(at_least=at_least)), list(range(20, 31)))
        self.assertRaises(FileNotFoundError, self.by_pyiceberg)

    def test_merged_files_have_the_same_rows_with_the_columns_that_came_later(self):
        self.begin()
        self.create_table(columns="price decimal(20,2), attributes map<string, struct<a long>>")
        values = [{"n": n, "price": f"-{n}.25", "ok": n % 3 == 0, "note": "ü" * 40 + str(n)} for n in range(12)]
        for n in range(3, 12):
            values[n] |= {"parts": [{"id": 1}, None, {"id": 2}], "attributes": {"k": {"a": n}, "none": None}}
        for n in range(6, 12):
            values[n] |= {"parts": [{"id": 1, "sizes": [[1], [], [2, 3]]}], "attributes": {"k": {"a": n, "b": "x"}}}
        for each in values:
            self.append([each])
        self.assertIn("replace", [each.summary.operation.value for each in self.load().snapshots()])
        self.assertLess(len(self.data_files()), 8)
        rows = self.by_duckdb()
        self.assertEqual(self.by_java(), rows)
        # PyIceberg turns a null list or map of structs into an empty one.
        self.assertEqual(self.by_pyiceberg(), [row | {"parts": [], "attributes": {}} for row in rows[:3]] + rows[3:])
        self.assertEqual([(row["n"], row["price"], row["ok"]) for row in rows],
                         [(n, f"decimal -{n}.25", n % 3 == 0) for n in range(12)])
        self.assertEqual((rows[0]["parts"], rows[0]["attributes"]), (None, None))
        self.assertEqual(rows[3]["parts"], [{"id": 1, "sizes": None}, None, {"id": 2, "sizes": None}])
        self.assertEqual(rows[3]["attributes"], {"k": {"a": 3, "b": None}, "none": None})
        self.assertEqual((rows[6]["parts"], rows[6]["attributes"]), (values[6]["parts"], values[6]["attributes"]))
        self.assertEqual(len(self.by_all(at_least=("note", "ü" * 40 + "9"))), 1)


class Directory(ReaderTests, IcebergCase):
    def delete(self, uri):
        pathlib.Path(uri.removeprefix("file://")).unlink()

    def test_the_folder_is_a_table_without_the_broker(self):
        self.begin()
        self.create_table()
        self.assertEqual(self.by_all(), [])
        self.append(map(reading, range(50)))
        rows = self.by_all()
        self.assertEqual(self.broker.stop(), 0)
        self.assertEqual(read_by_java(folder=str(self.table_folder)), rows)
        with open_duckdb() as database:
            found = database.sql(f"FROM iceberg_scan('{self.table_folder}')").to_arrow_table()
        self.assertEqual(in_order(rows_of(found)), rows)

    def test_one_command_takes_in_what_mqtt_devices_have_sent(self):
        self.begin()
        self.publish("sensors/hall/temperature", ['{"celsius": 21}', '{"celsius": 21.5}', "17"])
        self.produce("sensors", [(b"\xff", "{}", [("unit", "C"), ("raw", b"\xfe")])], timestamp=MIDNIGHT_MS)
        self.braid("table", "create", "sensors", "--interval", "200ms")
        self.drained("sensors")
        rows = self.by_all()
        self.assertEqual([values_of(row) for row in rows], [{"celsius": 21.0}, {"celsius": 21.5}, {"value": 17}, {}])
        self.assertEqual([row["_mqtt_topic"] for row in rows], ["sensors/hall/temperature"] * 3 + [None])
        self.assertEqual({name: value for name, value in rows[3].items() if value is not None},
                         {"_time": plain(MIDNIGHT), "_topic": "sensors", "_partition_id": 0, "_offset": 3,
                          "_key": "base64:/w==", "_headers": {"unit": "C", "raw": "base64:/g=="}})

        described = self.braid("table", "describe", "sensors")
        self.assertEqual((described["rows"], described["partition"]), (4, ["_time_day"]))
        *statements, last = described["readers"]["PyIceberg"].split("\n")
        names = {}
        exec("\n".join(statements), names)
        self.assertEqual(eval(last, names).num_rows, 4)
        self.assertEqual([each["name"] for each in self.braid("table", "list")], ["sensors"])


class S3(ReaderTests, IcebergCase):
    @classmethod
    def setUpClass(cls):
        cls.server = object_stores.started(cls, "moto")
        cls.keys = {"s3.access-key-id": cls.server.USER, "s3.secret-access-key": cls.server.SECRET}

    def setUp(self):
        self.store = {"store": "s3", "url": f"http://{HOST}:{self.server.port}/old", "path": self._testMethodName,
                      "user": self.server.USER, "secret": self.server.SECRET}

    def delete(self, uri):
        self.server.delete(uri.removeprefix("s3://old/"))

    def test_the_example_and_its_purge(self):
        self.begin(ACCESS_KEY=self.server.USER, SECRET_KEY=self.server.SECRET)
        self.produce("sensors", map(reading, range(20)))
        settings = self.example_settings("iceberg", url=self.store["url"], **{"batch.time": "20ms"})
        self.assertEqual((self.probe(settings), self.server.keys("tables")), ("", []))
        self.drained(self.apply(settings))
        self.assertEqual(self.numbers("braid.readings"), list(range(20)))
        self.server.write("tables/readings/data/foreign.parquet", b"kept")
        self.braid("table", "delete", "readings", "--purge")
        self.assertEqual(self.server.keys("tables"), ["tables/readings/data/foreign.parquet"])

    def test_a_version_that_another_writer_has_created_is_not_replaced(self):
        self.begin()
        self.create_table()
        folder = f"{self.store['path']}/sensors/metadata"
        theirs = json.loads(self.server.read(f"{folder}/v1.metadata.json")) | {"properties": {"owner": "other"}}
        self.server.write(f"{folder}/v2.metadata.json", json.dumps(theirs).encode())
        self.append(map(reading, range(5)))
        self.assertIn("another writer", self.logs("sensors"))
        self.assertEqual((self.numbers(), self.load().properties["owner"]), (list(range(5)), "other"))


class OtherCatalog(IcebergCase):
    token = "of-the-test"

    def setUp(self):
        self.port = free_port()
        self.server = Server([*JAVA, SOURCES / "CatalogServer.java", self.port], self.port)
        self.addCleanup(self.server.kill)
        self.server.start()
        self.store = {"catalog.url": f"http://{HOST}:{self.port}", "catalog.credential": "braid:a-secret",
                      "catalog.namespace": "plant", "catalog.table": "readings"}

    def catalog_properties(self):
        return {"uri": self.store["catalog.url"], "token": self.token}

    def by_java(self, table, **how):
        # The server keeps its metadata in memory, but the rest is in files.
        properties = self.catalog_properties() | {"io-impl": "org.apache.iceberg.hadoop.HadoopFileIO"}
        return read_by_java(properties=properties, table=table, **how)

    def attach(self, database, table):
        database.sql(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{self.store['catalog.url']}', TOKEN '{self.token}')")

    def test_it_creates_a_partitioned_table_with_nested_columns(self):
        self.begin()
        self.create_table(columns="place struct<x long>, tags list<string>", partition_column="at")
        value = {"place": {"x": 1, "y": 2}, "tags": ["a"]}
        self.append([value | {"at": MIDNIGHT_MS}])
        self.assertEqual([values_of(row) for row in self.by_all("plant.readings")], [value | {"at": plain(MIDNIGHT)}])
        (file,) = self.data_files("plant.readings")
        self.assertEqual(file.partition[0], MIDNIGHT_MS // HOUR_MS // 24)

    def test_it_commits_beside_another_writer_and_through_a_kill(self):
        self.begin()
        self.assertIn("no token", self.probe(self.table_settings(**{"catalog.credential": "braid:wrong"})))
        eager = {"snapshots.keep": "0", "cleanup.delay": "3s", "maintenance.interval": "200ms"}
        self.create_table(partition="none", **eager)  # PyIceberg needs a further package to write partitions.
        for n in range(10):
            self.append([{"n": n, f"field{n // 4}": {"x": n}}])

        table = self.load("plant.readings")
        theirs = table.scan("n = 0").to_arrow()
        table.append(theirs.set_column(theirs.schema.get_field_index("n"), "n", [[-1.0]]))
        self.load("plant.readings").update_schema().add_column("theirs", table.schema().find_type("n")).commit()
        self.append([{"n": 10, "theirs": 5}])
        self.broker.restart(by_force=True)
        self.await_connect()
        self.braid("connect", "reset", "sensors", "--to", "earliest")
        self.append([{"n": 11}])

        eventually(lambda: len(self.load("plant.readings").snapshots()) <= 2, "all but theirs and the current one")
        folder = self.table_folder.with_name("readings")
        eventually(lambda: len(list(folder.glob("metadata/braid-*-list.avro"))) == 1, "the old lists are deleted")
        self.assertEqual(self.numbers("plant.readings"), list(range(-1, 12)))
        for read in (self.by_duckdb, self.by_java):
            self.assertEqual(sorted(row["n"] for row in read("plant.readings")), list(range(-1, 12)))
        self.assertIn("another catalog", self.tries("table", "delete", "sensors", "--purge").stderr)


class OtherStores(IcebergCase):
    """The readers' plugins for these stores are not installed, so DuckDB reads a copy of the files."""

    def check(self, server, location, **store):
        self.begin()
        self.create_table(**store, **{"snapshots.keep": "0", "cleanup.delay": "0", "maintenance.interval": "200ms"})
        for n in range(10):
            self.append([reading(n)])
        self.braid("connect", "restart", "sensors")
        self.append([reading(10)])
        described = self.braid("table", "describe", "sensors")
        self.assertEqual((described["location"], described["rows"]), (f"{location}/tables/sensors", 11))
        eventually(lambda: len(server.keys("tables/sensors/data")) == described["files"] < 8)
        self.assertEqual(self.status("sensors")["failures"], 0)
        self.braid("connect", "pause", "sensors")
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for key in server.keys("tables"):
            (copy / key).parent.mkdir(parents=True, exist_ok=True)
            (copy / key).write_bytes(server.read(key))
        with open_duckdb() as database:
            rows = database.sql(f"SELECT n FROM iceberg_scan('{copy}/tables/sensors', allow_moved_paths = true)")
            self.assertEqual(sorted(n for (n,) in rows.fetchall()), list(range(11)))

    def test_azure(self):
        server = object_stores.started(type(self), "azurite")
        self.check(server, "abfss://old@braid.dfs.core.windows.net", store="azure",
                   url=f"http://{HOST}:{server.port}/braid/old", secret=server.signature)

    def test_hdfs(self):
        server = object_stores.started(type(self), "hadoop")
        address = f"{HOST}:{server.port}"
        self.check(server, f"webhdfs://{address}", store="webhdfs", url=f"http://{address}", user="braid")
