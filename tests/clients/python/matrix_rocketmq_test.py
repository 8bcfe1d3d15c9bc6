# Braid, Apache-2.0.
"""The whole matrix of matrix_test.py, with RocketMQ's Java client. With BRAID_WRITE_DOCS=1 it writes the page."""

import os
import pathlib
import re
from typing import ClassVar

import matrix_test
from matrix_rows import Seen
from matrix_test import BEGIN, END, PAGE
from rocketmq_case import Client, Puppet


class WithRocketMq(matrix_test.Matrix):
    readers: ClassVar = [*matrix_test.READERS, "RocketMQ"]
    writers: ClassVar = matrix_test.WRITERS | {"RocketMQ": "RocketMQ"}

    def setUp(self):
        super().setUp()
        server = re.search(r"rocketmq on (\S+)", pathlib.Path(os.environ["BRAID_DIRECTORY"], "log").read_text())[1]
        puppet = self.enterContext(Puppet("java5"))
        self.producer, self.puller = (
            Client(puppet, kind, server=server, group=kind) for kind in ("producer", "puller")
        )

    def write_other(self, topic, written):
        properties = {name: value.decode() for name, value in written.headers}
        if written.key is not None:
            properties["KEYS"] = written.key.decode().format(topic=topic)
        self.producer.send(topic, written.value.decode("latin-1"), **properties)

    def read_others(self, topics):
        seen = []
        for topic in topics:
            for each in self.puller("pull", topic=topic, count=1000)["messages"]:
                properties = {name: value.encode() for name, value in sorted(each["properties"].items())}
                seen.append(
                    Seen(
                        "RocketMQ",
                        topic,
                        properties.get("KEYS"),
                        each["body"].encode("latin-1"),
                        list(properties.items()),
                        {},
                        time_ms=each["stored"],
                    )
                )
        return {"RocketMQ": seen}

    def check(self, matrix):
        before, _, rest = PAGE.read_text().partition(BEGIN)
        old, _, after = rest.partition(END)
        if os.environ.get("BRAID_WRITE_DOCS") == "1":
            PAGE.write_text(before + BEGIN + matrix + END + after)
        else:
            self.assertEqual(
                old, matrix, "The page differs. Run this suite with BRAID_WRITE_DOCS=1, and read the diff."
            )
