# Braid, Apache-2.0.
"""The same things happen to a record whichever way it comes in, and whichever way it goes out.

The rows of the two tables are the entrances and the readers, and the columns are the concerns. A cell is `x` if it is
checked, or the number of the reason why it is skipped. Each checked cell is a test such as `test_in__link__rule`, so
`-k in__link__` selects a row and `-k __rule` a column. A new entrance or reader is not done until it is a row.
"""

import inspect
import re
import unittest

import core_checks_in
import core_checks_out
import core_entrances
import core_readers
from core_scene import Brokers

IN = """
              topic_acl key_acl tenant quota schema schema_dlq hook rule subscriber binding retained trace copy
mqtt          x         x       x      x     x      x          x    x    x          x       x        x     x
mqtt3         x         x       x      x     x      x          x    x    x          x       x        x     x
mqtt_qos0     x         x       x      x     x      x          x    x    x          x       x        x     10
delayed       x         x       x      x     x      x          x    x    x          x       x        x     x
will          x         x       x      x     x      x          x    x    x          x       x        x     10
will3         x         x       x      x     x      x          x    x    x          x       x        x     10
kafka         x         x       x      x     x      x          x    x    x          x       1        x     x
amqp          x         x       2      x     x      x          x    x    x          x       1        x     x
amqp10        x         x       2      x     x      x          x    x    x          x       1        x     x
amqp_stream   x         x       x      x     x      x          x    x    x          3       1        x     x
rocketmq      x         x       x      x     x      x          x    x    x          x       1        x     x
http_messages x         x       x      x     x      x          x    x    x          x       1        x     x
http_mqtt     x         x       x      x     x      x          x    x    x          x       x        x     x
streams       x         x       x      x     x      x          x    x    x          x       1        x     x
webhook       x         4       4      4     x      x          5    5    x          x       1        6     x
link          x         x       x      x     x      x          x    x    x          x       x        x     x
mirror        4         4       x      4     8      8          8    8    x          x       1        6     9
rule_output   4         4       x      4     x      x          5    5    x          x       x        6     x
"""

OUT = """
              topic_acl key_acl tenant history revocation aborted compressed tiered gap
subscription  x         x       x      x       x          x       x          11     11
replay        x         x       x      x       x          x       x          x      x
kafka         x         x       x      x       x          x       x          x      x
share_group   x         x       x      x       x          x       x          x      x
binding       x         x       2      x       12         x       x          11     11
amqp_stream   x         x       x      x       x          x       x          x      x
rocketmq      x         x       x      x       x          x       x          x      x
http_messages x         x       x      x       x          x       x          x      x
streams       x         x       x      x       x          x       x          x      x
link          x         x       x      x       x          x       x          x      x
sink          4         4       4      4       4          x       x          x      x
"""

REASONS = {
    1: "The entrance has no retain flag.",
    2: "amq.topic is connected to topics only in the virtual host /, which no tenant has.",
    3: "A message for a stream was not published to amq.topic, so it does not reach that exchange's bindings.",
    4: "A connector, rule or mirror acts with its own authority, not with a user's ACLs, tenant or quota.",
    5: "Hooks and rules do not see the records of sources or the outputs of rules, so that nothing loops.",
    6: "The trace describes a client's publish, and this entrance skips some of those stages.",
    8: "A mirror skips the schema check, hooks and rules, because its copy must be equal to the source.",
    9: "The mirror is the one writer of its copy.",
    10: "The sender gets no acknowledgement that could be withheld.",
    11: "A live reader gets records as they are appended, and has no position in the log.",
    12: "A binding keeps the authority that its creator had when it was made.",
}


class Table:
    def __init__(self, way, text, base, checks):
        self.way, self.checks = way, checks
        self.columns, *lines = (line.split() for line in text.strip().splitlines())
        self.rows = {row: marks for row, *marks in lines}
        # By their names in snake case.
        self.classes = {
            re.sub(r"(?<=.)([A-Z])", r"_\1", name).lower(): each
            for name, each in inspect.getmembers(inspect.getmodule(base), inspect.isclass)
            if issubclass(each, base) and each not in BASES
        }

    def cells(self):
        """(row, column, mark), where the mark of a cell that the table lacks is None."""
        for row in self.classes | self.rows:
            marks = dict(zip(self.columns, self.rows.get(row, ()), strict=False))
            yield from ((row, column, marks.get(column)) for column in self.columns)

    def test_of(self, row, column, mark):
        def test(case):
            case.assertEqual(mark, "x", "the cell is neither checked nor skipped for one of the reasons")
            getattr(self.checks, column)(case, self.classes[row])

        reason = REASONS.get(int(mark)) if mark and mark.isdigit() else None
        return unittest.skip(reason)(test) if reason else test


BASES = (core_entrances.Entrance, core_entrances.Http, core_readers.Reader, core_readers.AmqpConsumer)
TABLES = (
    Table("in", IN, core_entrances.Entrance, core_checks_in),
    Table("out", OUT, core_readers.Reader, core_checks_out),
)


class Cells:
    NODES = None

    def __init_subclass__(cls):
        super().__init_subclass__()
        for table in TABLES:
            for row, column, mark in table.cells():
                setattr(cls, f"test_{table.way}__{row}__{column}", table.test_of(row, column, mark))

    @classmethod
    def setUpClass(cls):
        cls.brokers = Brokers(cls.NODES)
        cls.addClassCleanup(cls.brokers.close)

    def test_the_tables_are_complete(self):
        for table in TABLES:
            functions = inspect.getmembers(table.checks, inspect.isfunction)
            checks = [name for name, each in functions if list(inspect.signature(each).parameters) == ["case", "row"]]
            self.assertCountEqual(table.columns, checks)
            self.assertCountEqual(table.rows, table.classes)
            self.assertEqual({len(marks) for marks in table.rows.values()}, {len(table.columns)})
        marks = {mark for table in TABLES for _, _, mark in table.cells()}
        self.assertEqual(marks, {"x", *map(str, REASONS)})


class OneNode(Cells, unittest.TestCase):
    NODES = 1


class ThreeNodes(Cells, unittest.TestCase):
    """The writer and the reader connect to different nodes."""

    NODES = 3
