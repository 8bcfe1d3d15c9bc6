# Braid, Apache-2.0.
#
# A table has each message once, maintains itself, and is shown only to those who may read its topic.
import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import time

from pyiceberg.catalog import load_catalog
from pyiceberg.exceptions import ForbiddenError, NoSuchTableError, UnauthorizedError

import launch
from broker import HOST, eventually
from cluster_case import ClusterCase
from command_case import CommandCase
from connect_case import LONG, Connecting, Load, reading
from connect_iceberg_case import IcebergCase, Reading, open_duckdb, rows_of
from secured import PASSWORD, SecuredCase, basic

HOUR_MS = 3_600_000
EAGER = {"snapshots.keep": "0", "cleanup.delay": "0", "maintenance.interval": "100ms"}


class ExactlyOnce(IcebergCase):
    def test_each_message_is_a_row_or_a_dead_letter_once_through_kills(self):
        def message(n):
            return (str(n), json.dumps({"n": n if n % 50 != 49 else "misfit"}))

        self.begin(partitions=3)
        self.create_table(columns="n long", **EAGER, **{"batch.count": 170})
        seed, count = random.randrange(10**6), 0
        print("seed", seed)
        dice = random.Random(seed)
        for _ in range(25 if LONG else 6):
            with self.paused("sensors"):
                self.produce("sensors", map(message, range(count, count + 3000)))
            count += 3000
            time.sleep(dice.uniform(0, 0.1))
            self.broker.restart(by_force=True)
            self.await_connect()
        self.drained("sensors")
        self.assertEqual(self.numbers(), [n for n in range(count) if n % 50 != 49])
        dead = self.records("connect-dead-sensors", count // 50)
        self.assertEqual(sorted(int(each.key()) for each in dead), list(range(49, count, 50)))
        live = {pathlib.Path(each.file_path).name for each in self.data_files()}
        eventually(lambda: {each.name for each in self.table_folder.glob("data/*")} == live, "no orphan is left")

    def test_a_commit_that_the_broker_has_forgotten_is_not_repeated_but_its_misfits_are(self):
        self.begin()
        self.produce("sensors", [json.dumps({"n": n}) for n in (0, "misfit", 2)])
        self.create_table(columns="n long")
        self.braid("table", "delete", "sensors")
        self.assertRaises(NoSuchTableError, self.load)
        self.produce("sensors", [json.dumps({"n": 3})])
        self.create_table(columns="n long")
        self.assertEqual(self.numbers(), [0, 2, 3])
        self.assertEqual([value for value, _ in self.dead_letters("sensors", 2)], [b'{"n": "misfit"}'] * 2)

    def test_a_topic_that_is_created_again_starts_at_its_first_offset(self):
        self.begin()
        self.create_table()
        self.append(map(reading, range(3)), timestamp=HOUR_MS)
        self.braid("topic", "delete", "sensors")
        self.topic("sensors", **{"retention.ms": -1})
        self.braid("produce", "sensors", input='{"n": 3}\n')
        eventually(lambda: self.numbers() == [0, 1, 2, 3], self.numbers)

    def test_records_that_take_the_offsets_of_a_lost_end_are_rows_too(self):
        self.begin()
        self.create_table()
        self.append(map(reading, range(2)), timestamp=HOUR_MS)
        self.assertEqual(self.broker.stop(), 0)
        data, earlier = self.folder / "data", self.folder / "earlier"
        shutil.copytree(data, earlier, ignore=shutil.ignore_patterns("files"))
        self.broker.start()
        self.await_connect()
        self.append(map(reading, range(2, 5)), timestamp=2 * HOUR_MS)
        self.assertEqual(self.broker.stop(), 0)
        (data / "files").rename(earlier / "files")
        shutil.rmtree(data)
        earlier.rename(data)
        self.broker.start()
        self.await_connect()
        # The test's idempotent producer would refuse to go on after such a loss.
        self.braid("produce", "sensors", input='{"n": 5}\n{"n": 6}\n')
        self.drained("sensors")
        self.assertEqual(self.numbers(), list(range(7)))

    def test_one_snapshot_has_the_batches_of_all_partitions(self):
        self.begin(partitions=20)
        self.produce("sensors", [(str(n), json.dumps({"n": n})) for n in range(400)])
        self.create_table(**{"batch.time": "1s"})
        self.assertEqual((self.numbers(), len(self.load().snapshots())), (list(range(400)), 1))


class Maintenance(IcebergCase):
    def test_finished_partitions_are_merged_and_old_files_outlive_a_running_reader(self):
        self.begin()
        options = {"partition": "hour", "snapshots.keep": "0", "maintenance.interval": "100ms"}
        self.create_table(**options, **{"cleanup.delay": "1h"})
        self.append([reading(0)], timestamp=HOUR_MS)
        running = self.load().scan()
        for n in range(1, 24):
            self.append([reading(n)], timestamp=HOUR_MS * (1 + n // 6))
        eventually(lambda: len(self.data_files()) == 4 and len(self.load().snapshots()) == 1, self.data_files)
        self.assertEqual([row["n"] for row in rows_of(running.to_arrow())], [0])

        own = pathlib.Path(self.data_files()[0].file_path.removeprefix("file://"))
        prefix = own.name.rsplit("-", 2)[0]
        orphan, pending = (own.with_name(f"{prefix}-{sequence}-0.parquet") for sequence in (1, 1000))
        foreign = [own.with_name(name) for name in ("theirs.parquet", "braid-000000000000-1-0.parquet")]
        for each in (orphan, pending, *foreign):
            shutil.copy(own, each)
        self.create_table(**options, **{"cleanup.delay": "300ms"})
        kept = {pathlib.Path(each.file_path).name for each in self.data_files()}
        kept |= {each.name for each in (pending, *foreign)}
        eventually(lambda: {each.name for each in self.table_folder.glob("data/*")} == kept)
        # There are the hint, 11 versions, and one snapshot's list and manifest.
        eventually(lambda: len(list(self.table_folder.glob("metadata/*"))) == 14)
        self.assertEqual([row["n"] for row in self.by_all()], list(range(24)))

    def test_snapshots_within_the_limit_stay_readable(self):
        self.begin()
        self.create_table(**EAGER | {"snapshots.keep": "1h"})
        for n in range(14):
            self.append([reading(n)])
        eventually(lambda: not (self.table_folder / "metadata/v1.metadata.json").exists(), "the cleanup has run")
        table = self.load()
        counts = {table.scan(snapshot_id=each.snapshot_id).to_arrow().num_rows for each in table.snapshots()}
        self.assertEqual(counts, set(range(1, 15)))

    def test_many_partitions_are_sealed_into_several_manifests(self):
        self.begin()
        self.create_table(partition="hour", partition_column="at", **EAGER | {"cleanup.delay": "1h"})
        with self.paused("sensors"):
            self.produce("sensors", [json.dumps({"n": n, "at": 1_700_000_000_000 + n * HOUR_MS}) for n in range(800)])
        self.drained("sensors")
        self.braid("connect", "restart", "sensors")
        self.append([{"n": 800}])
        table = self.load()
        self.assertEqual(len(table.current_snapshot().manifests(table.io)), 2)
        self.assertEqual(len(self.data_files()), 801)
        for at_least, numbers in ((("n", 795), range(795, 801)), (("n", 540), range(540, 801))):
            self.assertEqual([row["n"] for row in self.by_all(at_least=at_least)], list(numbers))

    def test_a_damaged_file_is_reported_and_does_not_stop_the_table(self):
        self.begin()
        self.create_table()
        self.append([reading(0)])
        (damaged,) = self.table_folder.glob("data/*")
        content = bytearray(damaged.read_bytes())
        content[40] ^= 1
        damaged.write_bytes(content)
        for n in range(1, 12):
            status = self.append([reading(n)])
        self.assertIn(f"{damaged.name} cannot be merged", str(status["notes"]))
        self.assertLess(len(self.data_files()), 8)
        self.assertEqual(len(self.by_pyiceberg(at_least=("n", 1))), 11)


class Access(Reading, SecuredCase):
    def test_a_table_is_for_those_who_may_read_all_its_topics(self):
        self.start()
        for topic in ("sensors", "secrets"):
            self.topic(topic)
            self.admin("POST", f"/api/v1/topics/{topic}/messages", {"value": '{"n": 1}'})
            self.admin("POST", "/ext/connect/v1/apply", self.table_settings(topic))
            eventually(lambda name=topic: self.admin("GET", f"/ext/connect/v1/connectors/{name}")["messages"] == 1)

        def catalog(user, password=PASSWORD):
            auth = {"type": "basic", "basic": {"username": user, "password": password}}
            return load_catalog("lake", **self.catalog_properties(), auth=auth)

        reader = catalog(self.user("reader", "read topic:sensors", "describe topic:secrets", "describe cluster"))
        self.assertEqual(reader.list_namespaces(), [("braid",)])
        self.assertEqual(reader.list_tables("braid"), [("braid", "sensors")])
        self.assertEqual(reader.load_table("braid.sensors").scan().to_arrow()["n"].to_pylist(), [1])
        self.assertEqual((reader.table_exists("braid.sensors"), reader.table_exists("braid.none")), (True, False))
        self.assertRaises(ForbiddenError, reader.load_table, "braid.secrets")
        self.assertRaises(UnauthorizedError, catalog, "reader", "wrong")
        self.assertRaises(UnauthorizedError, self.load)
        self.assertEqual(self.http("GET", "/ext/connect/v1/connectors/secrets/table", None, basic("reader"))[0], 403)
        status, answer = self.http("DELETE", "/iceberg/v1/namespaces/braid/tables/sensors")
        self.assertEqual((status, answer["error"]["message"]), (405, "this catalog is read-only"))

        # The table still has the rows of its former topic.
        self.admin("POST", "/ext/connect/v1/apply", self.table_settings("secrets", **{"from.topics": "sensors"}))
        self.assertRaises(ForbiddenError, reader.load_table, "braid.secrets")

        self.token = self.braid("user", "token", "reader").stdout.strip()
        self.assertEqual([row["n"] for row in self.by_java()], [1])
        environment = os.environ | {"BRAID_TOKEN": self.token, "BRAID_BROKER": f"{HOST}:{self.broker.ports['http']}"}
        described = subprocess.check_output([self.broker.binary, "table", "describe", "sensors", "-ojson"],
                                            env=environment)
        with open_duckdb() as database:
            lines = json.loads(described)["readers"]["DuckDB"].replace("YOUR_TOKEN", self.token)
            self.assertEqual(len(database.sql(lines).fetchall()), 1)


class Cluster(Reading, Connecting, ClusterCase):
    def test_the_data_directory_is_refused(self):
        self.broker = self.serving(*self.formed())
        self.topic("sensors")
        self.assertIn("a cluster requires an object store", self.tries("table", "create", "sensors").stderr)

    def test_a_table_in_a_shared_directory_has_each_row_once_after_a_failover(self):
        nodes = self.formed(f"extensions.connect.files={self.enterContext(tempfile.TemporaryDirectory())}")
        self.broker = next(node for node in nodes if not node.leads())
        servers = ",".join(f"{HOST}:{node.ports['kafka']}" for node in nodes)
        self.kafka = lambda: {"bootstrap.servers": servers, "log_level": 0}
        self.topic("sensors", 4)
        eventually(lambda: self.post_file("apply", self.table_settings())[0] == 200)
        load = Load(lambda numbers: self.produce("sensors", map(reading, numbers)))
        self.addCleanup(load.ending.set)
        self.wait_for("sensors", lambda it: it["messages"] > 500)
        leader = self.serving(*nodes)
        leader.kill()
        others = [node for node in nodes if node is not leader]
        successor = self.broker = self.serving(*others)
        self.wait_for("sensors", lambda it: it["node"] != leader.id and it["messages"] > 500)
        count = load.end()
        self.drained("sensors")
        self.broker = next(node for node in others if node is not successor)
        self.assertEqual(self.numbers(), list(range(count)))


class Demo(CommandCase):
    def test_the_demo_has_a_table(self):
        ports = launch.Ports()
        free = "".join(f" --set listeners.{name}.port=0" for name in ("mqtt", "kafka", "amqp"))
        self.env.update(BRAID_BROKER=f"{HOST}:{ports.numbers[0]}", TMPDIR=str(self.here))
        self.begin(f"braid demo {free} --set listeners.http.port={ports.numbers[0]}").says("braid table describe")
        eventually(lambda: self.json("braid table describe sensors")["rows"] or time.sleep(0.2))
        with open_duckdb() as database:
            lines = self.json("braid table describe sensors")["readers"]["DuckDB"]
            rows = rows_of(database.sql(lines).to_arrow_table())
        self.assertIn(("sensors/kitchen/temperature", 17.0), [(row["_mqtt_topic"], row["celsius"]) for row in rows])
