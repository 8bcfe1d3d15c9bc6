# Braid, Apache-2.0.
"""Measures an Iceberg table in a directory, on a broker that may use one core."""
import argparse
import json
import os
import pathlib
import random
import shutil
import subprocess
import time
from collections.abc import Callable
from typing import Any

import confluent_kafka

import launch

START_MS = 1_700_006_400_000  # A midnight.


def reading(number: int, dice: random.Random) -> str:
    """Returns about 200 bytes of JSON."""
    return json.dumps({
        "id": f"device-{dice.randrange(10_000):05}", "sequence": number, "celsius": round(dice.uniform(-20, 40), 2),
        "humidity": dice.randrange(100), "ok": dice.random() < 0.99, "firmware": "2.4.1",
        "position": {"lat": round(dice.uniform(45, 55), 5), "lon": round(dice.uniform(5, 15), 5)},
        "tags": ["hall", "north"], "trace": f"{dice.getrandbits(64):016x}"}, separators=(",", ":"))


class Bench:
    def __init__(self, binary: str) -> None:
        self.broker = launch.Broker(binary, ["node.loops=1"])
        self.broker.before_command = ["taskset", "-c", str(max(os.sched_getaffinity(0)))]
        self.broker.start()
        servers = f"127.0.0.1:{self.broker.ports['kafka']}"
        self.producer = confluent_kafka.Producer({"bootstrap.servers": servers, "linger.ms": 20, "log_level": 0})

    def braid(self, *words: str) -> Any:
        address = f"127.0.0.1:{self.broker.ports['http']}"
        return json.loads(subprocess.check_output([self.broker.binary, *words, "--broker", address, "-o", "json"]))

    def create_topic(self, name: str, partitions: int) -> None:
        self.braid("topic", "create", name, "-p", str(partitions), "--config", "retention.ms=-1")

    def wait(self, table: str, condition: Callable[[Any], bool], pause_s: float) -> None:
        while not condition(self.braid("connect", "describe", table)):
            time.sleep(pause_s)

    def process_file(self, name: str) -> str:
        return pathlib.Path(f"/proc/{self.broker.process.pid}/{name}").read_text()

    def cpu_seconds(self) -> float:
        return sum(map(int, self.process_file("stat").split()[13:15])) / os.sysconf("SC_CLK_TCK")

    def backlog(self, count: int) -> None:
        dice = random.Random(1)
        self.create_topic("backlog", 4)
        size = 0
        for number in range(count):
            value = reading(number, dice)
            size += len(value)
            self.producer.produce("backlog", value, f"backlog/{number % 1000}")
            if number % 50_000 == 0:
                self.producer.flush()
        self.producer.flush()
        self.broker.restart(by_force=False)  # So the peak memory is the table's.
        began, cpu_before = time.monotonic(), self.cpu_seconds()
        self.braid("table", "create", "backlog", "--interval", "1s")
        self.wait("backlog", lambda it: it["messages"] == count, 0.2)
        seconds, cpu = time.monotonic() - began, self.cpu_seconds() - cpu_before
        peak_mb = int(self.process_file("status").split("VmHWM:")[1].split()[0]) * 1024 / 1e6
        table = self.braid("table", "describe", "backlog")
        print(f"{table['rows']} rows of {size // count} bytes: {count / seconds:,.0f} a second, "
              f"{count / cpu:,.0f} a CPU second, {peak_mb:.0f} MB at most; "
              f"{table['files']} files with {table['bytes'] / count:.0f} bytes a row")

    def delay(self) -> None:
        self.create_topic("delay", 1)
        self.braid("table", "create", "delay")
        began = time.monotonic()
        self.producer.produce("delay", reading(0, random.Random(1)))
        self.producer.flush()
        while self.braid("table", "describe", "delay")["rows"] == 0:
            time.sleep(0.2)
        print(f"a row is visible after {time.monotonic() - began:.1f} s")

    def day(self) -> None:
        """Each commit gets the 30 messages that the default interval would give it."""
        dice = random.Random(1)
        self.create_topic("day", 1)
        for second in range(86_400):
            self.producer.produce("day", reading(second, dice), timestamp=START_MS + 1000 * second)
        self.producer.flush()
        for span in ("day", "hour"):
            self.braid("table", "create", "day", "--name", span, "--partition", span, "--option", "batch.count=30")
            self.wait(span, lambda it: it["messages"] == 86_400, 0.5)
            print(f"a day in partitions by {span}: {self.braid('table', 'describe', span)['files']} data files")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--braid", default="build/release/braid")
    parser.add_argument("--rows", type=int, default=3_000_000, help="the size of the backlog")
    parser.add_argument("--only", choices=["backlog", "delay", "day"])
    options = parser.parse_args()
    bench = Bench(options.braid)
    parts: dict[str, Callable[[], None]] = {
        "backlog": lambda: bench.backlog(options.rows), "delay": bench.delay, "day": bench.day}
    try:
        for name, part in parts.items():
            if options.only in (None, name):
                part()
    finally:
        bench.broker.stop()
        shutil.rmtree(bench.broker.directory)


if __name__ == "__main__":
    main()
