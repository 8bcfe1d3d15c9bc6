# Braid, Apache-2.0.
"""A table's files grow with its partitions, and its rows can expire."""

import collections
import time

from broker import eventually
from connect_iceberg_case import IcebergCase

DAY_MS = 86_400_000


class Upkeep(IcebergCase):
    def setUp(self):
        self.begin()
        self.now_ms = int(time.time() * 1000)

    def test_days_that_come_in_turn_end_in_one_file_each(self):
        options = {"partition_column": "at", "batch.time": "1s", "maintenance.interval": "500ms"}
        self.create_table(**options)
        days, sent = 700, []
        for turn in range(2):
            rows = [
                {"n": len(sent) + n, "at": self.now_ms - (2 + n % days) * DAY_MS, "tags": [str(n)] * (2 - n % 3)}
                for n in range(3 * days)
            ]
            self.append(rows)
            sent += rows
            if turn == 0:
                self.assertEqual(len(self.data_files()), days)
                self.braid("connect", "restart", "sensors")
        eventually(lambda: self.braid("table", "describe", "sensors")["files"] == days, timeout_s=180, pause_s=1)
        self.assertEqual(set(collections.Counter(it.partition[0] for it in self.data_files()).values()), {1})
        stored = [(it["n"], it["tags"]) for it in self.by_java()]
        self.assertTrue(stored == [(it["n"], it["tags"]) for it in sent])

    def test_partitions_expire_by_their_age(self):
        eager = {"maintenance.interval": "200ms", "snapshots.keep": "0", "cleanup.delay": "0"}
        self.create_table(**eager)
        for age in (9, 5, 2, 0):
            self.append([{"n": age}], timestamp=self.now_ms - age * DAY_MS)
        self.create_table(**eager, **{"rows.keep": "3d"})
        eventually(lambda: len(list(self.table_folder.glob("data/*.parquet"))) == 2)
        self.assertEqual([row["n"] for row in self.by_all()], [2, 0])
        self.braid("connect", "reset", "sensors", "--to", "earliest")
        self.drained("sensors")
        self.assertEqual(self.numbers(), [0, 2])
        wrong = self.table_settings("other", partition="none", **{"rows.keep": "1d"})
        self.assertIn("rows.keep", self.post_file("apply", wrong)[1]["detail"])
