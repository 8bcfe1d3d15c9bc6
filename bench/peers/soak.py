# Braid, Apache-2.0.
"""Runs three nodes under all protocols, with clients that come and go, and tells whether memory and p99 stay level.

The first third of the time lets caches fill and retention begin. The last third is compared with the middle one.
"""

import argparse
import collections
import contextlib
import functools
import itertools
import math
import multiprocessing
import multiprocessing.queues
import os
import pathlib
import signal
import statistics
import sys
import time
import typing

import brokers
import cluster
import clusters
import laps
import measure
import pika
import plots
import soak_clients
import tables

MOST_MEMORY_GROWTH, MOST_P99_GROWTH = 1.1, 1.5
RETENTION = "retention.ms=120000"
# The load generators connect again for each window.
GENERATORS: dict[str, tuple[str, dict[str, float | str]]] = {
    "MQTT, live": ("mqtt", {"name": "live", "qos": 1, "publishers": 50, "subscribers": 50, "topics": 50, "rate": 300}),
    "MQTT, stored": (
        "mqtt",
        {"name": "stored", "qos": 1, "lasting": 1, "publishers": 12, "subscribers": 12, "topics": 12, "rate": 100},
    ),
    "AMQP 0-9-1": ("amqp", {"persistent": 1, "quorum": 1, "publishers": 3, "subscribers": 3, "topics": 3, "rate": 100}),
}
KAFKA_LOAD = {"payload": 1024, "rate": 1000, "linger_ms": 10, "idempotent": 1}
COLORS = ("#1f6feb", "#b7791f", "#2da44e", "#cf222e", "#8250df", "#1b7c83", "#57606a")

Series = dict[str, list[tuple[float, float]]]  # A name has points of minutes and a value.


class Sample(typing.NamedTuple):
    name: str
    at_s: float
    messages: int = 0
    connections: int = 0
    p99_ms: float | None = None
    failure: str = ""


class SoakNode(clusters.RocketMqBraidNode):
    further = {"storage.file_bytes": "64MiB"}


def run_generator(name: str, port: int, window_s: float, samples: "multiprocessing.queues.Queue[Sample]") -> None:
    protocol, arguments = GENERATORS[name]
    arguments = {**arguments, "port": port, "nodes": 3, "payload": 200, "window": 1000, "seconds": window_s}
    while True:
        try:
            events = measure.generate(brokers.BUILD / f"bench/peers/bench_{protocol}_load", arguments, "0,1", [])
        except measure.Failed as failure:
            samples.put(Sample(name, time.monotonic(), failure=str(failure)))
            time.sleep(1)
            continue
        result, connections = events["result"], 2 * int(arguments["publishers"])
        lost = f"{result['lost']} messages were lost" if result["lost"] else ""
        samples.put(Sample(name, time.monotonic(), result["all_messages"], connections, result["p99_us"] / 1000, lost))


def run_visits(
    name: str, nodes: list[soak_clients.Ports], window_s: float, samples: "multiprocessing.queues.Queue[Sample]"
) -> None:
    numbers = itertools.count()
    while True:
        times, connections, until = [], 0, time.monotonic() + window_s
        while time.monotonic() < until:
            number = next(numbers)
            try:
                times += soak_clients.VISITS[name](nodes[number % len(nodes)], number)
                connections += 1
            except Exception as failure:
                samples.put(Sample(name, time.monotonic(), failure=repr(failure)))
                time.sleep(1)
        p99_ms = sorted(times)[len(times) * 99 // 100] * 1000 if times else None
        samples.put(Sample(name, time.monotonic(), len(times), connections, p99_ms))


def end_group(process: multiprocessing.process.BaseProcess) -> None:
    assert process.pid
    for pid in measure.tree([process.pid]):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    process.join()


def create_topics(nodes: clusters.Cluster) -> None:
    for topic, partitions in ("stored", 3), ("rocketmq", 1), ("streams", 3):
        cluster.tell(nodes, "topic", "create", topic, "--partitions", str(partitions), "--config", RETENTION)
    with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", nodes.ports_of("amqp")[0])) as connection:
        connection.channel().queue_declare("soak", durable=True)


def soak(nodes: clusters.Cluster, minutes: float, window_s: int) -> tuple[list[Sample], Series, float]:
    """Returns the clients' samples, each node's resident MiB, and the time at which it began."""
    context = multiprocessing.get_context("spawn")
    queue: multiprocessing.queues.Queue[Sample] = context.Queue()
    ports = [{name: port + offset for name, offset in SoakNode.offsets.items()} for port in nodes.ports]
    jobs = [
        *(functools.partial(run_generator, name, ports[0][protocol]) for name, (protocol, _) in GENERATORS.items()),
        *(functools.partial(run_visits, name, ports) for name in soak_clients.VISITS),
    ]
    samples: list[Sample] = []
    memory: Series = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        for job in jobs:
            process = context.Process(target=job, args=(window_s, queue))
            process.start()
            stack.callback(end_group, process)
        kafka = stack.enter_context(laps.load(nodes, topic_config=RETENTION, **KAFKA_LOAD))
        began = time.monotonic()
        while time.monotonic() < began + minutes * 60:
            window = kafka.next(window_s)
            first, now = len(samples), time.monotonic()
            samples.append(Sample("Kafka", now, round(window.rate * window_s), 0, window.p99_ms))
            while not queue.empty():
                samples.append(queue.get())
            for number, node in enumerate(nodes.nodes.values(), 1):
                if node.ended():
                    raise measure.Failed(f"node {number} has ended:\n{node.log.read_text()[-3000:]}")
                memory[f"Node {number}"].append(((now - began) / 60, measure.usage([node.process.pid])[1] / 1024))
            news = (
                f"{it.name} {it.failure or f'{it.p99_ms:.1f}'}" for it in samples[first:] if it.failure or it.p99_ms
            )
            resident = (f"{points[-1][1]:.1f} MiB" for points in memory.values())
            print(f"{(now - began) / 60:.1f} min", *resident, *news, sep="; ", file=sys.stderr, flush=True)
    return samples, memory, began


def print_thirds(title: str, series: Series, minutes: float, most_growth: float) -> bool:
    """Prints the median of each third of the time, and returns whether all series are level."""
    tables.table(title, "First third", "Middle third", "Last third", "Level")
    verdicts = []
    for name, points in series.items():
        thirds = [
            statistics.median([value for at, value in points if min(2, int(3 * at / minutes)) == third] or [math.nan])
            for third in range(3)
        ]
        verdicts.append(thirds[2] <= thirds[1] * most_growth)
        tables.row(name, *(f"{each:.1f}" for each in thirds), "Yes" if verdicts[-1] else "**No**")
    return all(verdicts)


def plot(path: pathlib.Path, panels: dict[str, Series], minutes: float) -> None:
    left, right, height = 60, plots.WIDTH - 130, 180
    parts = []
    for number, (title, series) in enumerate(panels.items()):
        bottom = 30 + height + number * (height + 60)
        most = max(value for points in series.values() for _, value in points)
        parts.append(plots.text(left, bottom - height - 12, title))
        for step in range(5):
            x, y = left + (right - left) * step / 4, bottom - height * step / 4
            parts.append(f'<line x1="{left}" y1="{y}" x2="{right}" y2="{y}" stroke="#ddd"/>')
            parts.append(plots.text(left - 6, y + 4, f"{most * step / 4:.0f}", "end", 11))
            parts.append(plots.text(x, bottom + 16, f"{minutes * step / 4:g} min", "middle", 11))
        for row, ((name, points), color) in enumerate(zip(series.items(), COLORS, strict=False)):
            line = " ".join(
                f"{left + (right - left) * min(1, at / minutes):.0f},{bottom - height * value / most:.0f}"
                for at, value in points
            )
            y = bottom - height + 18 * row
            parts.append(f'<polyline points="{line}" fill="none" stroke="{color}"/>')
            parts.append(f'<rect x="{right + 10}" y="{y}" width="12" height="12" fill="{color}"/>')
            parts.append(plots.text(right + 28, y + 10, name, size=11))
    plots.picture(path, len(panels) * (height + 60), parts)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench soak", description=__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--window", type=int, default=60, metavar="SECONDS", help="of each p99 (default 60)")
    parser.add_argument("--plot", type=pathlib.Path, default=brokers.ROOT / "build/soak.svg")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with clusters.three(SoakNode, "0,1") as nodes:
        create_topics(nodes)
        samples, memory, began = soak(nodes, options.minutes, options.window)
    latency: Series = collections.defaultdict(list)
    for sample in sorted(samples):
        if sample.p99_ms is not None:
            latency[sample.name].append(((sample.at_s - began) / 60, sample.p99_ms))
    failures = [f"{sample.name}: {sample.failure}" for sample in samples if sample.failure]
    print(
        f"\nIn {options.minutes:g} minutes, clients received {sum(sample.messages for sample in samples):,} messages "
        f"and made {sum(sample.connections for sample in samples):,} connections, with {len(failures)} failures."
    )
    for failure, count in collections.Counter(failures).items():
        print(f"\n- {failure} ({count} times)")
    is_level = print_thirds("Resident MiB", memory, options.minutes, MOST_MEMORY_GROWTH)
    is_level &= print_thirds("p99, ms", latency, options.minutes, MOST_P99_GROWTH)
    plot(options.plot, {"Resident memory, MiB": memory, "p99 of each window, ms": latency}, options.minutes)
    return 0 if is_level and not failures else 1


if __name__ == "__main__":
    sys.exit(main())
