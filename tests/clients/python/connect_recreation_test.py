# Braid, Apache-2.0.
"""Nothing is overwritten, skipped or counted wrongly after a reset, a replay or the recreation of a topic."""

import contextlib
import json
import sqlite3

from broker import HOST, eventually
from connect_case import ConnectCase
from connect_web_case import StandIn


class Recreation(ConnectCase):
    def setUp(self):
        self.start()
        self.recreate()

    def recreate(self, *values):
        self.tries("topic", "delete", "t", "--yes")
        self.topic("t", **{"retention.ms": -1})
        for value in values:
            self.assertEqual(self.http("POST", "/api/v1/topics/t/messages", {"value": value})[0] // 100, 2)

    def sink(self, kind, **options):
        return self.apply({"name": "out", "type": kind, "from.topics": "t", "batch.time": "20ms"} | options)

    def write_twice_and_reset(self, stored):
        for count, value in enumerate(['{"n":1}', '{"n":2}'], 1):
            self.recreate(value)
            eventually(lambda count=count: len(stored()) == count, stored)
            self.drained("out")
        before = stored()
        self.braid("connect", "reset", "out", "--to", "earliest")
        self.wait_for("out", lambda it: it["messages"] == 3)
        self.assertEqual(stored(), before)

    def test_no_object_is_overwritten(self):
        objects = {}

        def bucket(request):
            if request.method == "GET":
                return objects.get(request.path, "<ListBucketResult></ListBucketResult>")
            if request.path in objects and request.headers["If-None-Match"] == "*":
                return 412, ""
            objects[request.path] = request.body
            return None

        self.sink("s3", url=StandIn(self, bucket).url + "/b", user="a", secret="b")
        self.write_twice_and_reset(objects.copy)
        self.assertEqual(list(objects.values()), [b'{"n":1}\n', b'{"n":2}\n'])

    def test_no_file_is_overwritten(self):
        self.sink("parquet-file")
        self.write_twice_and_reset(lambda: {it: it.read_bytes() for it in self.folder.rglob("*.parquet")})

    def test_a_source_reads_a_recreated_topic_from_its_beginning_although_that_has_grown(self):
        self.recreate("a", "b")
        servers = f"{HOST}:{self.broker.ports['kafka']}"
        self.topic("copy", **{"retention.ms": -1})
        self.apply({"name": "in", "type": "kafka-source", "servers": servers, "topics": "t", "to.topic": "copy"})
        self.records("copy", 2)
        self.braid("connect", "restart", "in")
        self.produce("t", ["c"])
        self.records("copy", 3)
        with self.paused("in"):
            self.recreate(*"defg")
        self.assertEqual(b"".join(it.value() for it in self.records("copy", 7)), b"abcdefg")
        self.assertEqual(self.status("in")["gaps"], 1)

    def test_dead_letters_are_those_that_wait_and_a_replayed_one_keeps_its_identity(self):
        self.sink("sqlite", file="rows.db", columns="n long")
        for value in (1, "2.5", 3, "4.5", '"five"'):
            self.produce("t", [f'{{"n": {value}}}'])
            self.drained("out")
        self.broker.restart(by_force=False)
        self.await_connect()
        self.wait_for("out", lambda it: it["dead_letters"] == 3)
        self.sink("sqlite", file="rows.db", columns="n double")
        self.braid("connect", "replay", "out")
        self.wait_for("out", lambda it: it["dead_letters"] == 1 and it["lag"] == 0)
        self.braid("connect", "discard", "out", "--yes")
        self.assertEqual(self.status("out")["dead_letters"], 0)
        self.braid("connect", "reset", "out", "--to", "earliest")
        self.drained("out")
        with contextlib.closing(sqlite3.connect(self.folder / "data/files/rows.db")) as database:
            rows = database.execute("SELECT _offset, n FROM messages ORDER BY 1").fetchall()
        self.assertEqual(rows, [(0, 1), (1, 2.5), (2, 3), (3, 4.5)])
        self.assertIn("no column named more", self.probe(self.status("out")["settings"] | {"columns": "more"}))

    def test_sqlite_makes_no_number_of_a_text(self):
        (folder := self.folder / "data/files").mkdir(exist_ok=True)
        with contextlib.closing(sqlite3.connect(folder / "rows.db")) as database:
            origin = "_topic, _partition, _offset, _time"
            database.execute(f"CREATE TABLE messages (mask INTEGER, {origin}, UNIQUE ({origin}))")
        self.produce("t", [json.dumps({"mask": it}) for it in ("00110", "110", "x")])
        self.drained(self.sink("sqlite", file="rows.db", columns="mask"))
        self.assertEqual([it for it, _ in self.dead_letters("out", 1)], [b'{"mask": "00110"}'])

    def test_records_that_a_paused_sink_has_lost_are_a_health_problem(self):
        self.sink("file")
        with self.paused("out"):
            self.produce("t", ["a", "b"])
            self.braid("topic", "trim", "t", "--before", "end", "--yes")
            eventually(lambda: "retention has deleted" in str(self.http("GET", "/healthz")))
        eventually(lambda: "retention has deleted" not in str(self.http("GET", "/healthz")))
        self.assertEqual(self.status("out")["missed"], 2)

    def test_a_probe_names_missing_topics(self):
        servers = f"{HOST}:{self.broker.ports['kafka']}"
        sink = {"name": "a", "type": "kafka", "servers": servers, "from.topics": "t, lost"}
        self.assertEqual(
            self.post_file("probe", sink)[1]["connectors"][0]["notes"],
            ["there is no topic lost", "the other cluster has no topic lost that this user may see"],
        )
        source = {"name": "a", "type": "kafka-source", "servers": f"{HOST}:{self.broker.ports['kafka']}"}
        self.assertEqual(self.probe(source | {"topics": "t", "to.topic": "copy"}), "")
        self.assertIn("lost", self.probe(source | {"topics": "lost", "to.topic": "copy", "timeout": "3s"}))
