# Braid, Apache-2.0.
"""No server converts a value into another, and a table that a sink creates takes every message."""

import json

from databases import DatabaseCase, MySql, Postgres


class ExactTargets:
    def rows(self, query):
        return self.server.sql(query)

    def test_a_value_that_the_server_would_change_is_a_dead_letter(self):
        self.rows("CREATE TABLE exact (n INT, r DOUBLE PRECISION, day DATE, clock TIME, at TIMESTAMP NULL)")
        misfits = [{"n": "00110"}, {"n": True}, {"n": " 1"}, {"r": "0x10"}, {"r": False}, {"day": "tomorrow"}]
        misfits += [{"day": "01/02/03"}, {"clock": 123}, {"clock": "now"}, {"at": "now"}]
        self.sink("exact", map(json.dumps, [*misfits, {"n": "110", "r": "1.5"}]), table="exact")
        self.assertEqual([json.loads(it) for it, _ in self.dead_letters("exact", len(misfits))], misfits)
        self.assertEqual(self.rows("SELECT n, r FROM exact"), [("110", "1.5")])

    def test_a_table_that_it_creates_takes_every_message(self):
        misfits = [{"t": "00110"}, {"t": True}, {"t": "1.10"}, {"t": 2**53 + 1}, {"naïve`": [1]}]
        self.sink("every", ['{"t": 21, "switch:0": "on"}'], table="every", auto_create=True)
        self.produce("every", [*map(json.dumps, misfits), '{"t": 21.5}', "7", "ON", b"\xff", "{}"])
        status = self.drained("every")
        self.assertEqual((status["dead_letters"], status["overflow_fields"]), (0, len(misfits)))
        found = self.rows("SELECT _overflow FROM every WHERE _overflow IS NOT NULL")
        self.assertCountEqual([json.loads(it) for (it,) in found], misfits)
        counts = f"count(*), avg(t), count({self.QUOTE}switch:0{self.QUOTE}), max(value_text), count(value_bytes)"
        self.assertEqual(self.rows(f"SELECT {counts} FROM every"), [("11", "21.25", "1", "ON", "1")])

    def test_a_column_of_whole_numbers_becomes_a_double_unless_that_would_change_one(self):
        self.sink("wide", [json.dumps({"t": 21, "id": 2**60})], table="wide", auto_create=True, whole_numbers="long")
        self.produce("wide", ['{"t": 21.5, "id": 0.5}'])
        self.drained("wide")
        self.assertEqual(self.rows("SELECT t, id FROM wide WHERE t = 21"), [("21", str(2**60))])
        self.assertEqual(self.rows("SELECT t, _overflow FROM wide WHERE t > 21"), [("21.5", '{"id":0.5}')])

    def test_a_missing_partition_is_waited_for(self):
        self.rows(self.PARTITIONED)
        self.sink("parts", ['{"n": 1}'], table="parts")
        self.produce("parts", ['{"n": 11}', '{"n": 2}'])
        self.wait_for("parts", lambda it: "partition" in it["error"])
        self.rows(self.NEXT_PARTITION)
        self.assertEqual(self.drained("parts")["dead_letters"], 0)
        self.assertEqual(self.rows("SELECT count(*) FROM parts"), [("3",)])

    def test_positions_tell_a_recreated_topic_whose_times_are_old(self):
        self.rows("CREATE TABLE again (n INT)")
        self.sink("again", table="again", positions="places")
        for n in range(2):
            self.produce("again", [json.dumps({"n": n})], timestamp=1_700_000_000_000)
            self.wait_for("again", lambda it, count=n + 1: it["messages"] == count)
            self.braid("topic", "delete", "again", "--yes")
            self.topic("again", **{"retention.ms": -1})
        self.assertEqual(self.rows("SELECT n FROM again ORDER BY n"), [("0",), ("1",)])


class OfPostgreSql(ExactTargets, DatabaseCase):
    TYPE, make_server, QUOTE = "postgresql", Postgres, '"'
    NEXT_PARTITION = "CREATE TABLE parts_2 PARTITION OF parts FOR VALUES FROM (10) TO (20)"
    PARTITIONED = (
        "CREATE TABLE parts (n INT) PARTITION BY RANGE (n);"
        "CREATE TABLE parts_1 PARTITION OF parts FOR VALUES FROM (0) TO (10)"
    )


class OfMySql(ExactTargets, DatabaseCase):
    TYPE, make_server, QUOTE = "mysql", MySql, "`"
    NEXT_PARTITION = "ALTER TABLE parts ADD PARTITION (PARTITION b VALUES LESS THAN (20))"
    PARTITIONED = "CREATE TABLE parts (n INT) PARTITION BY RANGE (n) (PARTITION a VALUES LESS THAN (10))"
