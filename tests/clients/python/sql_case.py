# Braid, Apache-2.0.
#
# What the sinks of PostgreSQL and of MySQL both have to do.
import json
import time

from connect_case import reading
from databases import PowerCut

HOSTILE = ["'); DROP TABLE texts; --", "\\'; --", 'a\tb\nc\\N', "\\.", "$1 ? ${key} %s", "grüße 🚀", "", "NULL"]


class SqlSinkTests:
    """For a DatabaseCase. TIME and BYTES are types of its server, HEX shows the column `raw`."""

    def sql(self, text):
        return self.server.sql(text)

    def numbers(self, table):
        return [int(n) for n, in self.sql(f"SELECT n FROM {table}")]

    def test_fields_go_into_the_columns_of_their_names(self):
        self.sql(f"CREATE TABLE typed (n INT, big BIGINT, t FLOAT8, ok BOOLEAN, at {self.TIME}, doc JSON, unit VARCHAR(9) DEFAULT 'C')")
        self.sink("typed", map(json.dumps, [
            {"n": 1, "big": 2**63 - 1, "t": 0.1, "ok": True, "at": 1700000000123, "doc": {"a": [1, "b"]}, "unknown": 5},
            {"n": 1e5, "big": "7", "t": None, "ok": False, "at": "2024-02-29T12:00:00.456Z", "doc": ["x"], "unit": None}]), table="typed")
        first, second = self.sql("SELECT n, big, t, CASE WHEN ok THEN 'y' ELSE 'n' END, unit, at, doc FROM typed ORDER BY n")
        self.assertEqual((*first[:5], first[5][:23], json.loads(first[6])),
                         ("1", str(2**63 - 1), "0.1", "y", "C", "2023-11-14 22:13:20.123", {"a": [1, "b"]}))
        self.assertEqual((*second[:5], second[5][:23]), ("100000", "7", "NULL", "n", "NULL", "2024-02-29 12:00:00.456"))
        self.sql("ALTER TABLE typed ADD COLUMN unknown INT")
        self.produce("typed", ['{"n": 3, "unknown": 6}'])
        self.drained("typed")
        self.assertEqual(self.sql("SELECT unknown FROM typed WHERE n = 3"), [("6",)])

    def test_a_table_for_each_topic_is_created_and_gets_a_column_for_each_new_field(self):
        for topic in ("auto_a", "auto_b"):
            self.produce(self.topic(topic), [("1", '{"n": 1, "later": null, "a b; DROP": 1}'), ("2", '{"n": 2.5}')])
        self.apply(self.sink_settings("auto", **{"from.topics": "auto_a, auto_b"}, table="made_${topic}", keys="id", auto_create=True))
        self.drained("auto")
        self.produce("auto_b", [("1", '{"later": "now"}'), ("2", None)])
        self.drained("auto")
        self.assertEqual(self.sql("SELECT * FROM made_auto_a ORDER BY id"), [("1", "1", "1"), ("2", "2.5", "NULL")])
        self.assertEqual(self.sql("SELECT id, n, later FROM made_auto_b"), [("1", "1", "now")])
        self.assertIn("only `topic`", self.probe(self.sink_settings("auto", table="${payload.table}")))

    def test_case_does_not_matter_and_a_field_without_a_column_is_reported(self):
        self.sql("CREATE TABLE cased (deviceid TEXT, n INT)")
        self.sink("cased", ['{"deviceId": "a", "N": 2, "n": 1, "colour": "red"}'], table="cased")
        self.assertEqual(self.sql("SELECT * FROM cased"), [("a", "1")])
        status = self.wait_for("cased", lambda it: it["ignored_fields"] == 2)
        self.assertIn("N, colour", status["notes"][0])

    def test_a_time_has_a_unit_and_an_implausible_one_is_a_dead_letter(self):
        counts = {"s": 1767225600, "ms": 1767225600_000, "us": 1767225600_000_000, "ns": 1767225600_000_000_000}
        for unit in counts:
            self.sql(f"CREATE TABLE in_{unit} (unit TEXT, at {self.TIME})")
            self.sink(f"in_{unit}", [json.dumps({"unit": each, "at": count}) for each, count in counts.items()],
                      table=f"in_{unit}", time_unit=unit)
            self.assertEqual([(each, at[:19]) for each, at in self.sql(f"SELECT * FROM in_{unit}")],
                             [(unit, "2026-01-01 00:00:00")])
            self.assertEqual(["plausible" in reason for _, reason in self.dead_letters(f"in_{unit}", 3)], 3 * [True])

    def test_a_zone_can_be_set_and_rounding_allowed(self):
        self.sql(f"CREATE TABLE zoned (at {self.TIME}, price DECIMAL(5, 2))")
        self.sink("zoned", ['{"at": "2026-01-01 08:00:00", "price": 1.005}'], table="zoned", time_zone="+08:00", round=True)
        self.assertEqual([(at[:19], price) for at, price in self.sql("SELECT * FROM zoned")], [("2026-01-01 00:00:00", "1.01")])

    def test_only_an_explicit_null_deletes_a_row(self):
        self.sql("CREATE TABLE copied (id INT PRIMARY KEY)")
        self.sink("copied", [("1", '{"after": {}}'), ("2", '{"after": {}}'), ("1", '{"other": 1}'), ("2", '{"after": null}')],
                  table="copied", keys="id", row="${payload.after}")
        self.assertEqual((self.sql("SELECT * FROM copied"), self.status("copied")["dead_letters"]), ([("1",)], 1))

    def test_a_key_is_decoded_by_its_schema(self):
        schema = {"type": "record", "name": "Key", "fields": [{"name": "id", "type": "int"}]}
        number = self.http("POST", "/subjects/coded-key/versions", {"schema": json.dumps(schema)})[1]["id"]
        one, two = (b"\0" + number.to_bytes(4, "big") + each for each in (b"\2", b"\4"))
        self.sql("CREATE TABLE coded (id INT PRIMARY KEY, n INT)")
        self.sink("coded", [(one, '{"n": 1}'), (two, '{"n": 2}'), (one, None)], table="coded", keys="id", **{"from.decode": True})
        self.assertEqual(self.sql("SELECT * FROM coded"), [("2", "2")])

    def test_a_long_run_of_bad_rows_holds_it_until_the_table_takes_them(self):
        self.sql("CREATE TABLE held (n INT, CONSTRAINT small CHECK (n < 10))")
        self.produce(self.topic("held"), [json.dumps({"n": n}) for n in [*range(200), -1]])
        self.apply(self.sink_settings("held", table="held", positions="positions"))
        self.assertEqual(self.wait_for("held", lambda it: it["holding"] and it["failures"] > 1)["dead_letters"], 0)
        self.assertCountEqual(self.numbers("held"), range(10))
        with self.paused("held"):  # Otherwise it may go in the middle of a run of refusals.
            self.sql("ALTER TABLE held DROP CONSTRAINT small")
        self.drained("held")
        self.assertCountEqual(self.numbers("held"), range(-1, 200))

    def test_patterns_fill_columns_with_any_bytes(self):
        self.sql(f"CREATE TABLE blobs (n BIGINT, who TEXT, raw {self.BYTES})")
        values = [bytes([each, 0, 255, 92]) for each in range(40)]
        self.sink("blobs", [("k", each) for each in values], table="blobs",
                  columns={"n": "${offset}", "who": "${topic}:${key}", "raw": "${payload}"})
        self.assertEqual(self.sql(f"SELECT who, {self.HEX} FROM blobs ORDER BY n"), [("blobs:k", each.hex()) for each in values])
        self.sql("CREATE TABLE parts (id VARCHAR(9) PRIMARY KEY)")
        self.sink("parts", ["{}", '{"id": 1}'], table="parts", keys="id", columns={"id": "d-${payload.id}"})
        self.assertEqual(self.sql("SELECT id FROM parts"), [("d-1",)])  # no key that all without an id would share

    def test_no_text_and_no_name_of_a_message_becomes_sql(self):
        texts = HOSTILE * 3  # enough for COPY
        records = [json.dumps({"n": n, "s": each, 's") VALUES (1); --': 1, "s`)": 2}) for n, each in enumerate(texts)]
        self.sql("CREATE TABLE texts (n INT PRIMARY KEY, s TEXT)")
        ways = [{"table": "texts"}, {"table": "texts", "keys": "n"}, {"statement": "INSERT INTO texts VALUES (${payload.n}, ${payload.s})"}]
        for number, way in enumerate(ways):
            self.sink(f"texts{number}", records, **way)
            self.assertEqual([s for _, s in self.sql("SELECT n, s FROM texts ORDER BY n")], texts, way)
            self.sql("DELETE FROM texts")

    def test_keys_update_in_order_and_tombstones_delete(self):
        self.sql("CREATE TABLE stock (id INT PRIMARY KEY, n INT, note TEXT)")
        self.sink("stock", [("0", '{"n": 0}'), ("1", '{"n": 1, "note": "kept"}'), ("2", '{"n": 2}'), ("2", '{"n": 3}'), ("02", '{"n": 4}'),
                            ("1", '{"n": 5}'), ("3", '{"n": 6}'), ("4", '{"n": 7}'), ("3", None), ('{"id": 4}', None), ("4", '{"n": 8}'),
                            ("other", '{"id": 5, "n": 9}'), ("zero", None), (None, '{"n": 10}')], table="stock", keys="id")
        self.assertEqual(self.sql("SELECT * FROM stock ORDER BY id"),
                         [("0", "0", "NULL"), ("1", "5", "kept"), ("2", "3", "NULL"), ("4", "8", "NULL"), ("5", "9", "NULL")])
        self.assertCountEqual([value for value, _ in self.dead_letters("stock", 3)], [b'{"n": 4}', None, b'{"n": 10}'])

    def test_a_damaged_payload_deletes_no_row_and_a_long_key_stays_whole(self):
        self.sql("CREATE TABLE wide (id DECIMAL(30) PRIMARY KEY)")
        self.sink("wide", [("1", '{"after": {}}'), ("1", '{"after": {'), (None, '{"after": {"id": 18446744073709551615}}')],
                  table="wide", keys="id", row="${payload.after}")
        self.assertEqual(self.sql("SELECT * FROM wide ORDER BY id"), [("1",), ("18446744073709551615",)])

    def test_an_upsert_never_takes_the_row_of_another_key(self):
        self.sql("CREATE TABLE people (site INT, id INT, mail VARCHAR(9) UNIQUE, PRIMARY KEY (site, id))")
        rows = [json.dumps({"site": 1, "id": id, "mail": mail}) for id, mail in ((1, "a"), (2, "a"), (3, "b"))]
        self.sink("people", rows, table="people", keys="site, id")
        self.assertEqual(self.sql("SELECT id, mail FROM people ORDER BY id"), [("1", "a"), ("3", "b")])
        self.assertIn("unique", dict(self.dead_letters("people", 1))[rows[1].encode()])

    def test_bad_rows_become_dead_letters_and_their_neighbours_arrive(self):
        bad = {3: '{"n": 3, "s": "much too long"}', 10: '{"n": "ten"}', 11: "not JSON", 20: '{"n": 1, "s": "twice"}', 25: '{"n": -1}',
               30: '{"s": "no n"}', 31: '{"what": 1}', 39: None}
        for name, more in (("strict", {}), ("strict_once", {"positions": "positions"})):
            self.sql(f"CREATE TABLE {name} (n INT NOT NULL UNIQUE CHECK (n >= 0), s VARCHAR(5))")
            self.sink(name, [("k", bad.get(n, json.dumps({"n": n, "s": "ok"}))) for n in range(80)], table=name, **more)
            self.assertCountEqual(self.numbers(name), set(range(80)) - set(bad))
            letters = dict(self.dead_letters(name, len(bad)))
            self.assertCountEqual(letters, [each and each.encode() for each in bad.values()])
            self.assertIn("too long", letters[bad[3].encode()])
        # Had the crash lost their dead letters too, they would be made again.
        self.read_again("strict_once")
        self.assertEqual(len(self.dead_letters("strict_once", 2 * len(bad))), 2 * len(bad))

    def test_with_positions_a_statement_runs_once_for_each_message(self):
        self.sql("CREATE TABLE total (n INT); INSERT INTO total VALUES (0)")
        self.sink("total", ['{"n": 1}'] * 50, statement="UPDATE total SET n = n + ${payload.n}", positions="positions")
        self.read_again("total")
        self.assertEqual(self.numbers("total"), [50])
        # What the position is of was another topic, which had these offsets earlier.
        self.sql("UPDATE positions SET next_offset = 1000 WHERE connector = 'total'")
        self.produce("total", ['{"n": 1}'], timestamp=int(time.time() * 1000) + 1000)
        self.drained("total")
        self.assertEqual(self.numbers("total"), [51])

    def test_probe_says_what_is_wrong_and_changes_nothing(self):
        self.sql("CREATE TABLE probed (n INT)")
        probe = lambda **more: self.probe(self.sink_settings("probed", **{"table": "probed", "positions": "unmade"} | more))
        self.assertEqual(probe(), "")
        self.assertRaises(AssertionError, self.sql, "SELECT * FROM unmade")
        self.assertRegex(probe(password="wrong"), "authentication failed|Access denied")
        self.assertIn("no table", probe(table="absent"))
        self.assertIn("no column 'm'", probe(keys="m"))
        self.assertIn("either", probe(statement="SELECT 1"))
        self.assertIn("without quotes", probe(table="", statement="INSERT INTO probed VALUES ('${key}')"))
        self.assertIn("is in quotes", probe(table="", statement="SELECT 'a ${key} b'"))
        self.assertIn("syntax", probe(table="", statement="INSERT INTO"))

    def test_tls_checks_the_server_and_logs_in(self):
        self.sql("CREATE TABLE secured (n INT)")
        probe = lambda **more: self.probe(self.sink_settings("secured", table="secured", **more))
        tls, stranger, client = self.server.tls, self.server.stranger.certificate, self.server.client
        self.assertRegex(probe(**tls(ca=stranger)), "(?i)certificate")
        self.assertRegex(probe(host="localhost", **tls()), "(?i)certificate")
        self.assertEqual(probe(**tls(ca=stranger, verify=False)), "")
        self.assertNotEqual(probe(user="certified", password="", **tls()), "")
        self.sink("secured", ['{"n": 1}'], table="secured", user="certified", password="", **tls(certificate=client.certificate, key=client.key))
        self.assertEqual(self.numbers("secured"), [1])

    def test_a_frozen_server_is_given_up_within_the_timeout(self):
        self.sql("CREATE TABLE frozen (n INT)")
        self.sink("frozen", ['{"n": 0}'], table="frozen", positions="positions", timeout="1s")
        self.assert_gives_up_on_frozen_server("frozen", '{"n": 1}', self.SILENCE)
        self.assertCountEqual(self.numbers("frozen"), [0, 1])

    def test_the_locks_of_a_node_that_has_vanished_within_a_batch_do_not_stop_the_next_for_good(self):
        for name, count in ("cut_insert", 1), ("cut_copy", 20):
            cut = PowerCut(self.server.port, b"lights out")
            self.addCleanup(cut.close)
            self.sql(f"CREATE TABLE {name} (n INT, s TEXT)")
            self.sink(name, [json.dumps({"n": n, "s": "lights out"}) for n in range(count)], table=name, positions="positions",
                      port=cut.port, timeout="2s")
            self.assertTrue(cut.left_open)
            self.assertCountEqual(self.numbers(name), range(count))

    def test_kill_the_target(self):
        self.sql("CREATE TABLE loaded (n INT, id TEXT, t INT)")
        self.sink("loaded", partitions=4, table="loaded", positions="positions", tasks=2)
        self.kill_the_target("loaded", "loaded", self.server, lambda: self.numbers("loaded"), once=True)

    def test_each_example_runs(self):
        self.sql(f"CREATE TABLE readings (at {self.TIME}, device TEXT, t FLOAT8); CREATE TABLE devices (id VARCHAR(99) PRIMARY KEY, t FLOAT8)")
        self.produce(self.topic("sensors"), map(reading, range(20)))
        for preset in self.PRESETS:
            with self.subTest(preset):
                tls = self.server.tls() if preset in self.ENCRYPTED else {}
                where = self.server.settings() | {"password": "${env:DB_PASSWORD}", "name": preset, "batch.time": "5ms"} | tls
                self.drained(self.example(preset, **where, **{"from.start": "earliest"}))
                rows = self.sql("SELECT device, t FROM readings WHERE at > '2020-01-01' UNION ALL SELECT id, t FROM devices")
                first = 0 if len(rows) == 20 else 4  # a row for each reading, or the last of each device
                self.assertCountEqual(rows, [(f"device-{n % 16}", str(n)) for n in range(first, 20)])
                self.sql("DELETE FROM readings; DELETE FROM devices")
