# Braid, Apache-2.0.
#
# `./dev bench sinks [--beside BINARY]`: a topic is filled once, and a new connector with one task writes all of it in
# each round. The time runs from `apply` until the connector has counted every message.
import argparse
import os
import pathlib
import statistics
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / each) for each in ("tests/clients", "tests/clients/python", "build/clients/python/packages")]
from connect_case import ConnectCase, reading  # noqa: E402
from databases import Postgres  # noqa: E402

COLUMNS = "n long, id, t double"


def cpu_seconds(pid: int) -> float:
    ticks = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def start_broker(binary: str, messages: int) -> ConnectCase:
    os.environ["BRAID_BINARY"] = binary
    case = ConnectCase()
    folder = case.enterContext(tempfile.TemporaryDirectory())
    case.start("extensions=[connect]", f"extensions.connect.files={folder}")
    case.produce(case.topic("readings"), map(reading, range(messages)))
    return case


def measure(case: ConnectCase, sink: dict[str, object], messages: int) -> tuple[float, float]:
    """Returns the messages a second, and the broker's microseconds of CPU for each."""
    name, pid = f"round-{time.monotonic_ns()}", case.broker.process.pid
    began, cpu_before = time.monotonic(), cpu_seconds(pid)
    case.apply({"name": name, "from.topics": "readings", "batch.count": 5000, "batch.time": "20ms"} | sink)
    case.wait_for(name, lambda status: status["messages"] == messages, 600)
    figures = messages / (time.monotonic() - began), 1e6 * (cpu_seconds(pid) - cpu_before) / messages
    case.braid("connect", "delete", name, "--yes")
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench sinks")
    parser.add_argument("--messages", type=int, default=600_000, help="in each round")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--beside", help="another braid binary, which takes turns with this one")
    options = parser.parse_args()
    binaries = [os.environ["BRAID_BINARY"], *([options.beside] if options.beside else [])]
    cases = {binary: start_broker(binary, options.messages) for binary in binaries}
    database = Postgres("fsync=on")
    try:
        database.sql("CREATE TABLE readings (n BIGINT PRIMARY KEY, id TEXT, t FLOAT8)")
        table = {"type": "postgresql", "table": "readings"} | database.settings()
        sinks = {"postgresql insert": table, "postgresql upsert": table | {"keys": "n"}, "jsonl": {"type": "jsonl"},
                 "csv": {"type": "csv", "columns": COLUMNS}, "parquet": {"type": "parquet-file", "columns": COLUMNS}}
        print("| sink | binary | messages a second, median | CPU for each |\n|---|---|---|---|")
        for title, sink in sinks.items():
            rounds: dict[str, list[tuple[float, float]]] = {binary: [] for binary in binaries}
            for binary in binaries * options.rounds:
                database.sql("TRUNCATE readings")
                rounds[binary].append(measure(cases[binary], sink, options.messages))
            for binary, figures in rounds.items():
                rate, cost = map(statistics.median, zip(*figures, strict=True))
                print(f"| {title} | {binary} | {round(rate, -3):,.0f} | {cost:.2f} µs |", flush=True)
    finally:
        database.remove()
        for case in cases.values():
            case.doCleanups()


if __name__ == "__main__":
    main()
