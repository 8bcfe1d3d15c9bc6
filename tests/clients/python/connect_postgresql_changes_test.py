# Braid, Apache-2.0.
#
# The source of PostgreSQL's changes, against PostgreSQL.
import json
import time

from broker import eventually
from databases import DatabaseCase, Postgres


def brief(record):
    """(key, op, before, after), or the key alone of a tombstone."""
    key = record.key() and json.loads(record.key())
    if record.value() is None:
        return key
    event = json.loads(record.value())
    return key, event["op"], event["before"], event["after"]


def number_in(record):
    return json.loads(record.value())["after"]["n"]


class Changes(DatabaseCase):
    TYPE, make_server = "postgresql", Postgres

    def sql(self, text):
        return self.server.sql(text)

    def source_settings(self, table, **more):
        return {"name": table, "type": "postgresql-changes", "slot": table, "publication": table, "tables": table, "to.topic": table,
                "to.partitions": 1, "retry.first": "50ms", "retry.most": "200ms"} | self.server.settings() | more

    def source(self, table, **more):
        """Returns when its slot is there."""
        self.apply(self.source_settings(table, **more))
        eventually(lambda: self.confirmed(table), lambda: self.status(table))
        return table

    def confirmed(self, slot):
        rows = self.sql(f"SELECT confirmed_flush_lsn - '0/0' FROM pg_replication_slots WHERE slot_name = '{slot}'")
        return int(rows[0][0]) if rows and rows[0][0] != "NULL" else None

    def end_of_log(self):
        return int(self.sql("SELECT pg_current_wal_lsn() - '0/0'")[0][0])

    def test_the_snapshot_and_then_every_kind_of_change(self):
        self.sql("CREATE TABLE orders (id INT PRIMARY KEY, s TEXT); INSERT INTO orders VALUES (1, 'old')")
        self.records(self.source("orders"), 1)
        self.sql("INSERT INTO orders VALUES (2, NULL); BEGIN; DELETE FROM orders; ROLLBACK; UPDATE orders SET s = 'new' WHERE id = 1;"
                 "UPDATE orders SET id = 3 WHERE id = 2; ALTER TABLE orders REPLICA IDENTITY FULL, ADD m INT;"
                 "UPDATE orders SET m = 5 WHERE id = 3; DELETE FROM orders WHERE id = 1; TRUNCATE orders")
        records = self.records("orders", 10)
        one, two, three = ({"id": each} for each in (1, 2, 3))
        self.assertEqual(list(map(brief, records)), [
            (one, "r", None, one | {"s": "old"}), (two, "c", None, two | {"s": None}), (one, "u", None, one | {"s": "new"}),
            (two, "d", two, None), two, (three, "c", None, three | {"s": None}),
            (three, "u", three | {"s": None, "m": None}, three | {"s": None, "m": 5}),
            (one, "d", one | {"s": "new", "m": None}, None), one, (None, "t", None, None)])
        event = json.loads(records[1].value())
        self.assertEqual([event["source"][each] for each in ("db", "schema", "table")], ["postgres", "public", "orders"])
        self.assertAlmostEqual(event["ts_ms"] / 1000, time.time(), delta=600)

    def test_types_are_the_same_in_snapshot_and_stream_and_a_sink_makes_a_copy_of_them(self):
        self.sql("CREATE TABLE kinds (id BIGINT PRIMARY KEY, ok BOOL, f FLOAT8, nan REAL, price NUMERIC, at TIMESTAMPTZ, doc JSONB,"
                 " raw BYTEA, tags TEXT[], s TEXT, big TEXT); ALTER TABLE kinds ALTER big SET STORAGE EXTERNAL;"
                 "CREATE TABLE copied (LIKE kinds INCLUDING ALL)")
        row = """true, 0.1, 'NaN', 12345678901234567890.10, '2024-01-02 03:04:05+09', '{"a": [1]}', '\\x00ff', '{a,"b c"}', 'ü"\n', repeat('x', 9000)"""
        self.sql(f"INSERT INTO kinds VALUES (1, {row})")
        self.records(self.source("kinds", tombstones=False), 1)
        self.sql(f"INSERT INTO kinds VALUES (2, {row}), (3, {row}); DELETE FROM kinds WHERE id = 3; UPDATE kinds SET ok = false WHERE id = 2")
        read, created, _, _, updated = (brief(each)[3] for each in self.records("kinds", 5))
        self.assertEqual(read, {"id": 1, "ok": True, "f": 0.1, "nan": "NaN", "price": "12345678901234567890.10", "doc": {"a": [1]}, "s": 'ü"\n',
                                "at": "2024-01-01 18:04:05+00", "raw": "\\x00ff", "tags": '{a,"b c"}', "big": "x" * 9000})
        self.assertEqual(created, read | {"id": 2})
        self.assertNotIn("big", updated)
        self.drained(self.apply(self.sink_settings("copied", table="copied", keys="id", row="${payload.after}", **{"from.topics": "kinds"})))
        self.assertEqual(self.sql("SELECT * FROM copied ORDER BY id"), self.sql("SELECT * FROM kinds ORDER BY id"))

    def test_the_documented_copy_equals_the_table(self):
        columns = "id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n INT, large TEXT NOT NULL, doc JSONB"
        large = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 500) i)"
        self.sql(f"CREATE TABLE origin ({columns}); CREATE TABLE twin ({columns});"
                 "INSERT INTO origin (large) VALUES ('from the snapshot')")
        self.records(self.source("origin"), 1)
        self.apply(self.sink_settings("twin", table="twin", row="${payload.after}", keys="id", truncate="payload.op = 't'",
                                      **{"from.topics": "origin"}))
        rows = lambda table: self.sql(f"SELECT id, n, md5(large), doc FROM {table} ORDER BY id")
        for change in (f"INSERT INTO origin (large, doc) VALUES ({large}, 'null'), ('a', NULL), ('b', '[89014103211118510720, 1.10]')",
                       "UPDATE origin SET n = 1", "UPDATE origin SET id = DEFAULT WHERE id = 2", "DELETE FROM origin WHERE id = 3",
                       "TRUNCATE origin; INSERT INTO origin (large, doc) VALUES ('c', '\"text\"')"):
            self.sql(change)
            eventually(lambda: rows("twin") == rows("origin"), lambda: (change, rows("twin"), rows("origin"), self.status("twin")))
        self.assertEqual(self.status("twin")["dead_letters"], 0)

    def test_a_statement_timeout_does_not_end_the_snapshot(self):
        self.sql("CREATE TABLE slow (n INT PRIMARY KEY); INSERT INTO slow SELECT generate_series(1, 200000)")
        self.server.sql("ALTER ROLE braid SET statement_timeout = '150ms'", role="admin")
        self.addCleanup(self.server.sql, "ALTER ROLE braid RESET statement_timeout", role="admin")
        status = self.wait_for(self.source("slow"), lambda it: it["messages"] >= 200000)
        self.assertEqual(status["messages"], 200000)

    def test_the_example_reads_what_a_publication_of_the_users_says(self):
        self.sql("CREATE TABLE customers (id INT PRIMARY KEY, name TEXT, secret TEXT); CREATE TABLE payments (id INT PRIMARY KEY);"
                 "INSERT INTO customers VALUES (1, 'a', 'x'), (-1, 'b', 'x'); INSERT INTO payments VALUES (7);"
                 "CREATE PUBLICATION braid FOR TABLE customers (id, name) WHERE (id > 0), payments")
        self.example("postgresql-changes", **self.server.settings(), **self.server.tls())
        self.assertEqual([brief(each)[3] for each in self.records("shop.public.payments", 1)], [{"id": 7}])
        self.sql("INSERT INTO customers VALUES (-2, 'c', 'x'), (2, 'd', 'x')")
        self.assertCountEqual([brief(each)[3] for each in self.records("shop.public.customers", 2)], [{"id": 1, "name": "a"}, {"id": 2, "name": "d"}])

    def test_probe_says_what_is_wrong_and_changes_nothing(self):
        self.sql("CREATE TABLE probed (n INT PRIMARY KEY); CREATE TABLE keyless (n INT); CREATE PUBLICATION nothing")
        self.assertEqual(self.probe(self.source_settings("probed")), "")
        self.assertEqual((self.confirmed("probed"), self.sql("SELECT 1 FROM pg_publication WHERE pubname = 'probed'")), (None, []))
        self.assertIn("needs a primary key", self.probe(self.source_settings("keyless")))
        self.assertIn("lacks", self.probe(self.source_settings("probed", publication="nothing")))
        self.assertIn("lowercase letters", self.probe(self.source_settings("probed", slot="a'b")))

    def test_nothing_is_published_whose_updates_the_server_would_then_refuse(self):
        self.sql("CREATE TABLE lax (n INT PRIMARY KEY DEFERRABLE); CREATE TABLE parent (n INT PRIMARY KEY); CREATE TABLE child () INHERITS (parent);"
                 "CREATE TABLE whole (n INT) PARTITION BY LIST (n); ALTER TABLE whole REPLICA IDENTITY FULL;"
                 "CREATE TABLE branch PARTITION OF whole DEFAULT PARTITION BY LIST (n); CREATE TABLE leaf PARTITION OF branch DEFAULT")
        for table, culprit in ("lax", "lax"), ("parent", "child"), ("whole", "leaf"):
            self.assertIn(f"{culprit} needs a primary key", self.probe(self.source_settings(table)))
            self.sql(f"ALTER TABLE {culprit} REPLICA IDENTITY FULL")
            self.assertEqual(self.probe(self.source_settings(table)), "")

    def test_a_snapshot_does_not_pass_over_rows_that_a_policy_hides(self):
        self.server.sql("CREATE TABLE guarded (n INT PRIMARY KEY); INSERT INTO guarded VALUES (1), (2); GRANT SELECT ON guarded TO braid;"
                        "ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY some_rows ON guarded USING (n = 2);"
                        "CREATE PUBLICATION guarded FOR TABLE guarded", role="admin")
        self.await_complaint(self.source("guarded"), "row-level security")
        self.server.sql("ALTER TABLE guarded DISABLE ROW LEVEL SECURITY", role="admin")
        self.assertEqual(list(map(number_in, self.records("guarded", 2))), [1, 2])

    def test_the_slot_follows_what_is_durable_here_and_its_loss_is_told(self):
        self.sql("CREATE TABLE quiet (n INT PRIMARY KEY); CREATE TABLE busy (n INT); INSERT INTO quiet VALUES (0)")
        self.source("quiet", snapshot=False)
        self.sql("INSERT INTO quiet VALUES (1)")
        self.assertEqual(list(map(number_in, self.records("quiet", 1))), [1])
        self.sql("INSERT INTO busy VALUES (1)")  # of no interest, and not to be kept for us
        end = self.end_of_log()
        eventually(lambda: self.confirmed("quiet") >= end)
        stored = self.status("quiet")["positions"][0]["position"].split()[0]
        self.assertGreaterEqual(int(self.sql(f"SELECT '{stored}'::pg_lsn - '0/0'")[0][0]), end)
        self.braid("connect", "pause", "quiet")
        eventually(lambda: self.sql("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'quiet' AND NOT active"))
        self.sql("SELECT pg_drop_replication_slot('quiet')")
        self.braid("connect", "resume", "quiet")
        self.wait_for("quiet", lambda status: "is gone" in status["error"])
        self.sql("INSERT INTO quiet VALUES (2)")
        self.sql("SELECT pg_create_logical_replication_slot('quiet', 'pgoutput')")
        self.sql("INSERT INTO quiet VALUES (3)")
        offered = self.wait_for("quiet", lambda status: "was recreated" in status["error"])["error"].split("'")[-2]
        self.assertEqual(len(self.records("quiet", 1)), 1)
        self.braid("connect", "reset", "quiet", "--position", offered, "--yes")
        self.assertEqual(list(map(number_in, self.records("quiet", 2))), [1, 3])

    def test_a_long_transaction_comes_once_though_the_broker_is_killed_within_it(self):
        self.sql("CREATE TABLE long (n INT PRIMARY KEY)")
        self.source("long", snapshot=False, **{"batch.count": 25})
        self.sql("INSERT INTO long SELECT generate_series(0, 2999); INSERT INTO long VALUES (3000)")
        self.wait_for("long", lambda status: status["messages"] > 0)
        self.broker.kill()
        self.broker.start()
        records = self.records("long", lambda got: got and number_in(got[-1]) == 3000)
        self.assertEqual(list(map(number_in, records)), list(range(3001)))

    def test_a_snapshot_that_is_interrupted_leads_to_the_same_rows(self):
        self.sql("CREATE TABLE many (n INT PRIMARY KEY); INSERT INTO many SELECT generate_series(0, 1999)")
        self.source("many", **{"batch.count": 20})
        self.wait_for("many", lambda status: status["messages"] > 0)
        self.broker.kill()
        self.sql("DELETE FROM many WHERE n = 0; INSERT INTO many VALUES (2000)")
        self.broker.start()
        records = self.records("many", lambda got: got and got[-1].value() and brief(got[-1])[1] == "c")
        last = {json.loads(each.key())["n"]: each.value() for each in records}
        self.assertEqual(sorted(n for n, value in last.items() if value), list(range(1, 2001)))

    def test_a_frozen_server_is_given_up_within_the_timeout(self):
        self.sql("CREATE TABLE frozen (n INT PRIMARY KEY)")
        self.source("frozen", snapshot=False, timeout="1s")
        self.sql("INSERT INTO frozen VALUES (0)")
        self.records("frozen", 1)
        with self.server.frozen():
            self.await_complaint("frozen", "has not answered")
        self.sql("INSERT INTO frozen VALUES (1)")
        self.assertEqual(list(map(number_in, self.records("frozen", 2))), [0, 1])

    def test_kill_the_origin(self):
        self.sql("CREATE TABLE loaded (n INT PRIMARY KEY)")
        send = lambda numbers: self.sql(f"INSERT INTO loaded SELECT generate_series({numbers[0]}, {numbers[-1]})")
        self.kill_the_origin(self.source("loaded"), "loaded", self.server, send, number_in, once=True)
