# Braid, Apache-2.0.
#
# The sink for PostgreSQL, against PostgreSQL.
import json
import unittest

from broker import eventually
from connect_case import LONG, reading
from databases import DatabaseCase, Postgres
from sql_case import SqlSinkTests


class Sink(SqlSinkTests, DatabaseCase):
    TYPE, make_server = "postgresql", Postgres
    TIME, BYTES, HEX, SILENCE = "TIMESTAMPTZ", "BYTEA", "encode(raw, 'hex')", "has not answered"
    ENCRYPTED = ["redshift", "supabase", "neon"]
    PRESETS = ["postgresql", "timescaledb", "cockroachdb", "yugabytedb", *ENCRYPTED]

    URL_EXTRAS = {"table": "by_url"}

    def test_a_url_names_the_server_and_the_database(self):
        self.sql("CREATE TABLE by_url (n INT)")
        self.assert_takes_url("postgres://braid:{password}@{host}:{port}/postgres?sslmode=disable")
        self.assertEqual(self.numbers("by_url"), [7])

    def test_lists_become_arrays_and_a_zero_byte_cuts_nothing_off(self):
        self.sql('CREATE SCHEMA "My app"; CREATE TABLE "My app".lists (tags TEXT[], grid INT[][], s TEXT)')
        tags = ['a"b', "c\\", "d,e", None, "NULL"]
        self.sink("lists", map(json.dumps, [{"tags": tags, "grid": [[1, 2], [3, 4]]}, {"s": "a\0b"}]), table="My app.lists")
        (got, grid), = self.sql('SELECT to_json(tags), grid FROM "My app".lists')
        self.assertEqual((json.loads(got), grid), (tags, "{{1,2},{3,4}}"))
        self.assertIn("zero byte", self.dead_letters("lists", 1)[0][1])

    def test_a_value_that_its_type_calls_a_syntax_error_is_a_dead_letter(self):
        self.sql("CREATE EXTENSION ltree; CREATE EXTENSION hstore; CREATE EXTENSION seg; CREATE EXTENSION intarray")
        bad = {3: {"q": "a b &"}, 10: {"v": "'a"}, 20: {"path": "$$$ ."}, 30: {"tree": "a..b"}, 35: {"pairs": "a="},
               40: {"tree": "a" * 2000}, 50: {"q": "(" * 100_000}, 60: {"span": "a"}, 70: {"ints": "a"}}
        good = {"q": "a & b", "v": "a b", "path": "$.a", "tree": "a.b", "pairs": "a=>b"}
        self.sql("CREATE TABLE parsed (n INT, q TSQUERY, v TSVECTOR, path JSONPATH, tree LTREE, pairs HSTORE, span SEG, ints QUERY_INT)")
        self.sink("parsed", [json.dumps({"n": n} | good | bad.get(n, {})) for n in range(80)], table="parsed")
        self.assertCountEqual(self.numbers("parsed"), set(range(80)) - set(bad))
        self.assertEqual(len(self.dead_letters("parsed", len(bad))), len(bad))

    def test_a_value_that_names_nothing_is_a_dead_letter_and_a_table_that_is_missing_is_not(self):
        bad = {1: {"t": "absent"}, 2: {"t": "a b"}, 3: {"t": "a.b.c.d"}, 4: {"t": "absent.a"}, 5: {"kind": "absent"}, 6: {"t": "a.b.c"}}
        self.sql("CREATE TABLE named (n INT, t REGCLASS, kind REGTYPE)")
        rows = [json.dumps({"n": n, "t": "named", "kind": "int"} | bad.get(n, {})) for n in range(40)]
        self.sink("named", rows, table="named")
        self.assertCountEqual(self.numbers("named"), set(range(40)) - set(bad))
        self.apply(self.sink_settings("nowhere", table="absent.named", **{"from.topics": "named"}))
        self.assertEqual(self.wait_for("nowhere", lambda status: "absent" in status["error"])["dead_letters"], 0)

    def test_copy_is_used_unless_it_is_turned_off(self):
        self.sql("CREATE TABLE ways (n INT, way TEXT DEFAULT left(current_query(), 4))")
        for copy in (True, False):
            self.sink(f"ways-{copy}".lower(), [json.dumps({"n": int(copy)})] * 100, table="ways", copy=copy)
        self.assertEqual(self.sql("SELECT DISTINCT n, way FROM ways ORDER BY n"), [("0", "INSE"), ("1", "COPY")])

    def test_a_large_batch_fares_as_a_small_one(self):
        self.sql("CREATE TABLE base (n INT); CREATE VIEW viewed AS SELECT * FROM base;"
                 "CREATE TABLE ruled (n INT); CREATE RULE away AS ON INSERT TO ruled DO INSTEAD INSERT INTO base VALUES (new.n);"
                 "CREATE TABLE guarded (n INT); ALTER TABLE guarded ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;"
                 "CREATE POLICY anybody ON guarded USING (true);"
                 "CREATE TABLE made (n INT, twice INT GENERATED ALWAYS AS (2 * n) STORED, id INT GENERATED ALWAYS AS IDENTITY)")
        rows = lambda **more: [json.dumps({"n": n} | more) for n in range(20)]
        for table in "viewed", "ruled", "guarded":
            self.sink(table, rows(), table=table)
        self.sink("made", rows(twice=1) + rows(id=1) + rows(), table="made")
        self.assertEqual([len(self.numbers(each)) for each in ("base", "guarded", "made")], [40, 20, 20])
        self.assertEqual(self.status("made")["dead_letters"], 40)

    def test_a_row_that_is_refused_at_the_commit_has_its_dead_letter_after_a_crash(self):
        self.sql("CREATE TABLE late (n INT UNIQUE DEFERRABLE INITIALLY DEFERRED)")
        self.sink("late", [json.dumps({"n": n}) for n in (1, 2, 1, 3)], table="late", positions="positions")
        self.read_again("late")
        self.assertCountEqual(self.numbers("late"), [1, 2, 3])
        self.assertEqual(self.status("late")["dead_letters"], 2)

    def test_a_try_that_was_given_up_does_not_stay_at_the_server(self):
        self.produce(self.topic("slow"), ['{"s": 600}'])
        self.apply(self.sink_settings("slow", statement="SELECT pg_sleep(${payload.s})", timeout="1s"))
        tries = lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'braid slow' AND wait_event = 'PgSleep'")
        first = eventually(tries, pause_s=0.1)[0]
        eventually(lambda: first not in tries(), tries, pause_s=0.1)

    def test_each_is_there_once_though_the_broker_is_killed(self):
        self.sql("CREATE TABLE crashed (n INT)")
        self.produce(self.topic("crashed", 2), map(reading, range(8000)))
        self.apply(self.sink_settings("crashed", table="crashed", positions="positions", **{"batch.count": 100}))
        self.wait_for("crashed", lambda status: status["messages"] > 0)
        self.broker.kill()
        self.broker.start()
        self.drained("crashed")
        self.assertEqual(sorted(self.numbers("crashed")), list(range(8000)))

    @unittest.skipUnless(LONG, "for the long suite")
    def test_a_million_messages_and_their_sums(self):
        count = 1_000_000
        self.sql("CREATE TABLE million (n BIGINT, id TEXT, t INT)")
        self.sink("million", partitions=4, table="million", positions="positions", tasks=2)
        for first in range(0, count, 50_000):
            self.produce("million", map(reading, range(first, first + 50_000)))
        self.drained("million", 600)
        of_device = lambda d: (f"device-{d}", *map(str, (count // 16, count // 16, sum(range(d, count, 16)), sum(n % 100 for n in range(d, count, 16)))))
        self.assertCountEqual(self.sql("SELECT id, count(*), count(DISTINCT n), sum(n), sum(t) FROM million GROUP BY id"), map(of_device, range(16)))
