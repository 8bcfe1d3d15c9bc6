# Braid, Apache-2.0.
#
# What the tests of Iceberg tables share: the three independent readers, and one form for the rows that they return.
import atexit
import datetime
import decimal
import functools
import json
import os
import pathlib
import subprocess
import tempfile

import duckdb
import duckdb_extensions
import pyarrow
from pyiceberg.catalog import load_catalog

from broker import HOST
from connect_case import ConnectCase

# No reader may look for credentials or a region beyond what the test gives it.
os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
CACHE = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"])
JAVA = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{CACHE}/iceberg/jars/*"]
SOURCES = pathlib.Path(__file__).resolve().parents[1] / "iceberg"
EPOCH = datetime.datetime(1970, 1, 1)
MICROSECOND = datetime.timedelta(microseconds=1)
EXTENSIONS = tempfile.TemporaryDirectory(prefix="braid-duckdb-")
atexit.register(EXTENSIONS.cleanup)


def plain(value, arrow_type=None):
    """A value as JSON that shows its type. TableReader.java has the same."""
    if value is None:
        return None
    if arrow_type is not None and pyarrow.types.is_map(arrow_type):
        return {key: plain(each, arrow_type.item_type) for key, each in value}
    if isinstance(value, dict):
        return {key: plain(each, arrow_type and arrow_type.field(key).type) for key, each in value.items()}
    if isinstance(value, list):
        return [plain(each, arrow_type and arrow_type.value_type) for each in value]
    if isinstance(value, datetime.datetime) and value.tzinfo:
        return f"{(value - EPOCH.replace(tzinfo=datetime.UTC)) // MICROSECOND}us UTC"
    if isinstance(value, datetime.datetime):
        return f"{(value - EPOCH) // MICROSECOND}us"
    if isinstance(value, datetime.time):
        return f"{(datetime.datetime.combine(EPOCH, value) - EPOCH) // MICROSECOND}us of the day"
    if isinstance(value, datetime.date):
        return value.isoformat()
    if isinstance(value, decimal.Decimal):
        return f"decimal {value:f}"
    return "0x" + value.hex() if isinstance(value, bytes) else value


def rows_of(table):
    return [plain(row, pyarrow.struct(table.schema)) for row in table.to_pylist()]


def in_order(rows):
    return sorted(rows, key=lambda row: (row["_topic"], row["_partition_id"], row["_offset"]))


def values_of(row):
    """The columns of the message's value that are not null."""
    return {name: value for name, value in row.items() if not name.startswith("_") and value is not None}


def open_duckdb():
    database = duckdb.connect(config={"extension_directory": EXTENSIONS.name, "autoinstall_known_extensions": False})
    for name in ("avro", "httpfs", "iceberg"):
        if not list(pathlib.Path(EXTENSIONS.name).rglob(f"{name}.duckdb_extension")):
            duckdb_extensions.import_extension(name, con=database)
        database.load_extension(name)
    return database


@functools.cache
def java_reader():
    log = tempfile.TemporaryFile("a+")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log, "encoding": "utf-8"}
    process = subprocess.Popen([*JAVA, SOURCES / "TableReader.java"], **pipes)
    atexit.register(process.communicate)
    return process, log


def read_by_java(**request):
    process, log = java_reader()
    print(json.dumps(request), file=process.stdin, flush=True)
    answer = json.loads(process.stdout.readline() or "{}")
    log.seek(0)
    assert "rows" in answer, f"{answer}\n{log.read()[-3000:]}"
    return in_order(answer["rows"])


class Reading:
    """For a test case with a `broker`. `store` has the options of a table, and `keys` the readers' S3 credentials."""

    store, keys, token = {}, {}, None

    def catalog_properties(self):
        token = {"token": self.token} if self.token else {}
        return {"uri": f"http://{HOST}:{self.broker.ports['http']}/iceberg", **self.keys, **token}

    def table_settings(self, name="sensors", **options):
        usual = {"name": name, "type": "iceberg", "from.topics": name, "batch.time": "20ms", "retry.most": "200ms"}
        return usual | self.store | options

    def create_table(self, name="sensors", **options):
        self.apply(self.table_settings(name, **options))
        self.drained(name)

    def append(self, values, topic="sensors", **more):
        """Returns when the table has them. A dict is sent as JSON."""
        self.produce(topic, [json.dumps(each) if isinstance(each, dict) else each for each in values], **more)
        return self.drained(topic)

    def load(self, table="braid.sensors"):
        return load_catalog("lake", **self.catalog_properties()).load_table(table)

    def types(self, table="braid.sensors"):
        columns = self.braid("table", "describe", table.split(".")[1])["columns"]
        return {each["column"]: each["type"] for each in columns if not each["column"].startswith("_")}

    def by_pyiceberg(self, table="braid.sensors", snapshot=None, at_least=None):
        condition = f"{at_least[0]} >= {at_least[1]!r}" if at_least else "true"
        return in_order(rows_of(self.load(table).scan(condition, snapshot_id=snapshot).to_arrow()))

    def attach(self, database, table):
        """Runs the lines that `braid table describe` prints."""
        lines = self.braid("table", "describe", table.split(".")[1])["readers"]["DuckDB"]
        for placeholder, name in (("ACCESS_KEY", "s3.access-key-id"), ("SECRET_KEY", "s3.secret-access-key")):
            lines = lines.replace(placeholder, self.keys.get(name, ""))
        database.sql(lines.replace("YOUR_TOKEN", self.token or ""))

    def by_duckdb(self, table="braid.sensors", snapshot=None, at_least=None):
        version = f" AT (VERSION => {snapshot})" if snapshot else ""
        condition = f" WHERE {at_least[0]} >= {at_least[1]!r}" if at_least else ""
        with open_duckdb() as database:
            self.attach(database, table)
            return in_order(rows_of(database.sql(f"SELECT * FROM lake.{table}{version}{condition}").to_arrow_table()))

    def by_java(self, table="braid.sensors", snapshot=None, at_least=None):
        return read_by_java(properties=self.catalog_properties(), table=table, snapshot=snapshot, at_least=at_least)

    def by_all(self, table="braid.sensors", **how):
        """The rows, on which the three readers must agree."""
        rows = self.by_pyiceberg(table, **how)
        for name, read in (("DuckDB", self.by_duckdb), ("Java", self.by_java)):
            others = read(table, **how)
            self.assertEqual(len(others), len(rows), name)
            for other, row in zip(others, rows, strict=True):
                self.assertEqual(other, row, name)
        return rows

    def numbers(self, table="braid.sensors"):
        return sorted(self.load(table).scan(selected_fields=("n",)).to_arrow()["n"].to_pylist())

    def data_files(self, table="braid.sensors"):
        return [task.file for task in self.load(table).scan().plan_files()]


class IcebergCase(Reading, ConnectCase):
    maxDiff = None

    def begin(self, *settings, partitions=1, **environment):
        self.start(*settings, environment=environment)
        self.topic("sensors", partitions, **{"retention.ms": -1})
        self.table_folder = self.folder / "data/files/tables/sensors"
