#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# `./dev bench connect`: a topic is filled once. Then, round by round, a new connector with one task writes all of it into
# an empty table: Braid's own, or Debezium's JDBC sink in a Kafka Connect that stays up and reads from the same broker.
# The time is the database's, from the first row to the last, so nobody's start counts; CPU time is read between two looks
# at the table in that span.
import argparse
import json
import os
import pathlib
import statistics
import sys
import time
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
CLIENTS = ROOT / "build/clients"
sys.path += [str(each) for each in (ROOT / "tests/clients", ROOT / "tests/clients/python", CLIENTS / "python/packages")]
from broker import HOST, eventually  # noqa: E402
from connect_case import ConnectCase, Server, free_port, reading  # noqa: E402
from databases import PASSWORD, Postgres  # noqa: E402

BATCH = 5000
SCHEMA = {"type": "struct", "fields": [{"field": name, "type": kind} for name, kind in (("n", "int64"), ("id", "string"), ("t", "int32"))]}


def cpu_s(*pids):
    """Of these processes, with all their threads."""
    ticks = lambda pid: sum(map(int, pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]))
    return sum(map(ticks, pids)) / os.sysconf("SC_CLK_TCK")


def resident_mb(pid):
    return int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") / 1e6


class Own:
    title = "Braid"

    def __init__(self, case, database):
        self.case, self.database, self.pids = case, database, [case.broker.process.pid]

    def begin(self, name, way):
        more = {"insert": {}, "upsert": {"keys": "n"}, "insert, once": {"positions": "positions"}}[way]
        self.case.apply({"name": name, "type": "postgresql", "from.topics": "readings", "from.start": "earliest", "table": "readings",
                         "batch.count": BATCH} | self.database.settings() | more)

    def end(self, name):
        self.case.braid("connect", "delete", name, "--yes")


class KafkaConnect:
    """With what makes it quicker: large polls and batches, and one statement for each."""
    title = "Kafka Connect"

    def __init__(self, case, database):
        self.database, self.port = database, free_port()
        settings = case.folder / "worker.properties"
        settings.write_text(
            f"bootstrap.servers={case.kafka()['bootstrap.servers']}\nlisteners=http://{HOST}:{self.port}\n"
            f"plugin.path={CLIENTS}/jdbc-sink/plugins\nplugin.discovery=service_load\noffset.storage.file.filename={case.folder}/offsets\n"
            "key.converter=org.apache.kafka.connect.storage.StringConverter\nvalue.converter=org.apache.kafka.connect.json.JsonConverter\n"
            f"value.converter.schema.content={json.dumps(SCHEMA)}\nconsumer.max.poll.records={BATCH}\n")
        self.server = Server(["java", "-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "-cp", f"{CLIENTS}/java/jars/*",
                              "org.apache.kafka.connect.cli.ConnectStandalone", settings], self.port)
        case.addCleanup(self.server.stop)
        self.pids = [self.server.start().process.pid, case.broker.process.pid]
        eventually(self.is_up, self.server.text, 120)

    def call(self, method, path, body=None):
        request = urllib.request.Request(f"http://{HOST}:{self.port}/{path}", body and json.dumps(body).encode(),
                                         {"Content-Type": "application/json"}, method=method)
        return urllib.request.urlopen(request, timeout=120).read()

    def is_up(self):
        try:
            return self.call("GET", "health")
        except OSError:
            time.sleep(0.5)

    def begin(self, name, way):
        keys = {"primary.key.mode": "record_value", "primary.key.fields": "n"} if way == "upsert" else {}
        self.call("PUT", f"connectors/{name}/config", {
            "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": "readings", "insert.mode": way, "batch.size": BATCH,
            "connection.url": f"jdbc:postgresql://{HOST}:{self.database.port}/postgres?sslmode=disable&reWriteBatchedInserts=true",
            "connection.username": "braid", "connection.password": PASSWORD, "dialect.postgres.unnest.insert.enabled": True} | keys)

    def end(self, name):
        self.call("DELETE", f"connectors/{name}")


def one_round(writer, database, way, count):
    """Rows a second, and microseconds of CPU for each."""
    name = f"round-{time.monotonic_ns()}"
    database.sql("TRUNCATE readings")
    writer.begin(name, way)
    looks, deadline = [], time.monotonic() + 600
    while not looks or looks[-1][0] < count:
        assert time.monotonic() < deadline, f"{writer.title} has not ended"
        time.sleep(0.2)
        if rows := int(database.sql("SELECT coalesce(max(n) + 1, 0) FROM readings")[0][0]):
            looks.append((rows, cpu_s(*writer.pids)))
    writer.end(name)
    (rows, total, seconds), = database.sql("SELECT count(*), sum(t), extract(epoch FROM max(at) - min(at)) FROM readings")
    assert (int(rows), int(total)) == (count, sum(n % 100 for n in range(count))), f"{writer.title} has written something else"
    assert len(looks) > 1, "too few messages to measure"
    return count / float(seconds), 1e6 * (looks[-1][1] - looks[0][1]) / (count - looks[0][0])


def main():
    parser = argparse.ArgumentParser(prog="./dev bench connect")
    parser.add_argument("--messages", type=int, default=300_000, help="of a round")
    parser.add_argument("--rounds", type=int, default=5, help="that count")
    parser.add_argument("--warmup", type=int, default=2, help="rounds before them")
    options = parser.parse_args()
    case = ConnectCase()
    try:
        case.start()
        database = Postgres("fsync=on")
        case.addCleanup(database.remove)
        database.sql("CREATE TABLE readings (n BIGINT PRIMARY KEY, id TEXT, t INT, at TIMESTAMPTZ DEFAULT clock_timestamp())")
        case.produce(case.topic("readings"), map(reading, range(options.messages)))
        own, peer = Own(case, database), KafkaConnect(case, database)
        runs = {each: [] for each in ((own, "insert"), (peer, "insert"), (own, "insert, once"), (own, "upsert"), (peer, "upsert"))}
        for _ in range(options.warmup + options.rounds):  # by turns, so that all have the same weather
            for (writer, way), figures in runs.items():
                figures.append(one_round(writer, database, way, options.messages))
        print("| way | by | rows a second: median (least to most) | CPU for each | resident |\n|---|---|---|---|---|")
        for (writer, way), figures in runs.items():
            rates, costs = zip(*figures[options.warmup:])
            print(f"| {way} | {writer.title} | {round(statistics.median(rates), -3):,.0f} ({round(min(rates), -3):,.0f} to "
                  f"{round(max(rates), -3):,.0f}) | {statistics.median(costs):.1f} µs | {sum(map(resident_mb, writer.pids)):.0f} MB |")
    finally:
        case.doCleanups()


if __name__ == "__main__":
    main()
