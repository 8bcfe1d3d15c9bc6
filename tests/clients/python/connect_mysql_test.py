# Braid, Apache-2.0.
#
# The sink for MySQL, against MariaDB; in the long suite against MySQL too.
import json

from databases import DatabaseCase, MySql
from sql_case import SqlSinkTests


class Sink(SqlSinkTests, DatabaseCase):
    TYPE, make_server = "mysql", MySql
    TIME, BYTES, HEX, SILENCE = "TIMESTAMP(3) NULL", "BLOB", "lower(hex(raw))", "Lost connection"
    PRESETS, ENCRYPTED = ["mysql", "mariadb", "tidb"], []

    def test_a_table_without_transactions_is_refused(self):
        self.sql("CREATE TABLE old (n INT) ENGINE=MyISAM")
        self.assertIn("no transactions", self.probe(self.sink_settings("old", table="old")))

    def test_what_is_larger_than_a_packet_is_a_dead_letter(self):
        self.sql("CREATE TABLE large (n INT, s LONGTEXT)")
        self.sink("large", [json.dumps({"n": n, "s": "x" * size}) for n, size in enumerate([300_000, 300_000, 600_000, 1])], table="large")
        self.assertCountEqual(self.numbers("large"), [0, 1, 3])
        self.assertIn("max_allowed_packet", self.dead_letters("large", 1)[0][1])

    def test_a_key_of_another_alphabet_and_a_row_too_wide_are_dead_letters(self):
        wide = [f"c{n}" for n in range(20)]
        self.sql("SET innodb_strict_mode = 0; CREATE TABLE narrow (id VARCHAR(9) CHARSET utf8mb3 PRIMARY KEY, n INT, "
                 + " TEXT, ".join(wide) + " TEXT) ROW_FORMAT=COMPACT")
        self.sink("narrow", [("🚀", None), ("a", '{"n": 1}'), (b"\xff", None), ("b", json.dumps(dict.fromkeys(wide, "x" * 700))),
                             ("c", '{"n": 2}')], table="narrow", keys="id")
        self.assertCountEqual(self.numbers("narrow"), [1, 2])

    def test_collations_that_clash_for_every_row_are_waited_out(self):
        self.sql("CREATE TABLE counted (id VARCHAR(9) COLLATE utf8mb4_unicode_ci, n INT); INSERT INTO counted VALUES ('a', 0);"
                 "CREATE PROCEDURE count_up(k VARCHAR(9) CHARSET utf8mb4 COLLATE utf8mb4_general_ci) UPDATE counted SET n = n + 1 WHERE id = k")
        self.produce(self.topic("counted", 1), ['{"id": "a"}'])
        self.apply(self.sink_settings("counted", statement="CALL count_up(${payload.id})"))
        self.await_complaint("counted", "collations")
        self.sql("ALTER TABLE counted MODIFY id VARCHAR(9) COLLATE utf8mb4_general_ci")
        self.drained("counted")
        self.assertEqual(self.numbers("counted"), [1])

    def test_bits_and_years_are_numbers(self):
        self.sql("CREATE TABLE bits (id BIT(8), y YEAR, ok BIT(1), PRIMARY KEY (id, y)); INSERT INTO bits VALUES (0, 0, 0)")
        row = lambda id, ok: json.dumps({"id": id, "y": 2030, "ok": ok})
        self.sink("bits", [row(1, False), row(200, 0), row(3, 1), ('{"id": 3, "y": 2030}', None), row(1, True),
                           ('{"id": "none", "y": 0}', None), ('{"id": 0, "y": "none"}', None),
                           ('{"id": 0, "y": "nan"}', None), ('{"id": 1.5, "y": 2030}', None)], table="bits", keys="id, y")
        self.assertEqual(self.sql("SELECT id + 0, ok + 0 FROM bits ORDER BY id"), [("0", "0"), ("1", "1"), ("200", "0")])

    def test_a_procedure_may_answer_with_rows(self):
        self.sql("CREATE TABLE called (n INT);\nDELIMITER //\nCREATE PROCEDURE take(m INT, ok BOOLEAN)"
                 " BEGIN SELECT 1; INSERT INTO called VALUES (m + ok); SELECT 2; END//")
        self.sink("called", ['{"n": 10, "ok": true}', '{"n": 20, "ok": false}'], statement="CALL take(${payload.n}, ${payload.ok})")
        self.assertCountEqual(self.numbers("called"), [11, 20])
