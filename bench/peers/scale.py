# Braid, Apache-2.0.
"""Counts what a delivered message costs in simulated clusters whose clients grow with their nodes."""
import argparse
import dataclasses
import json
import math
import pathlib
import statistics
import subprocess
import sys
import tempfile
from typing import Any

import plots

ROOT = pathlib.Path(__file__).resolve().parents[2]
MEASURES = {"messages": "messages between nodes", "bytes": "bytes between nodes", "handler_calls": "handler calls"}
COLORS = ("#1f6feb", "#b7791f", "#2da44e")
PAYLOAD_BYTES = 200
# The clients for each node. Each sender has a receiver, and both connect to any node.
DEVICES, QUEUES, PRODUCERS, PARTITIONS = 20, 5, 1, 8


@dataclasses.dataclass(frozen=True)
class Run:
    """The `costs` of one verdict, as docs/reference/simulation.md describes them."""

    nodes: int
    costs: dict[str, Any]

    def per_message(self, count: float) -> float:
        return count / float(self.costs["delivered"])

    def by_node(self, measure: str) -> list[float]:
        return [self.per_message(node[measure]) for node in self.costs["nodes"].values()]

    def total(self, measure: str) -> float:
        return sum(self.by_node(measure))

    def busiest_to_mean(self, measure: str) -> float:
        return max(self.by_node(measure)) / statistics.mean(self.by_node(measure))


def about(period_ms: int) -> list[str]:
    """The seed draws each client's period from these, so that the clients do not all send at the same moment."""
    return [f"{each}ms" for each in range(period_ms * 9 // 10, period_ms * 11 // 10 + 1)]


def scenario_of(nodes: int, settle_s: int, count_s: int) -> dict[str, Any]:
    """A node gets 100 messages a second: half of them for devices, and a quarter each for queues and topics."""
    start = {"from": f"{settle_s - 5}s"}
    sent = {"size": PAYLOAD_BYTES}
    mqtt = {"protocol": "mqtt", "times": DEVICES * nodes, **start}
    amqp = {"protocol": "amqp", "times": QUEUES * nodes, **start}
    kafka = {"protocol": "kafka", "times": PRODUCERS * nodes}
    return {
        "nodes": nodes,
        "duration": f"{settle_s + count_s}s",
        "count_from": f"{settle_s}s",
        "topics": {f"orders{number + 1}": PARTITIONS for number in range(PRODUCERS * nodes)},
        "clients": [
            {**mqtt, "name": "device$i", "subscribe": "devices/$i/#"},
            {**mqtt, **sent, "name": "service$i", "publish": "devices/$i/commands", "every": about(400)},
            {**amqp, "name": "worker$i", "subscribe": "jobs$i"},
            {**amqp, **sent, "name": "planner$i", "publish": "jobs$i", "every": about(200)},
            {**kafka, "name": "reader$i", "subscribe": "orders$i"},
            {**kafka, **sent, "name": "shop$i", "publish": "orders$i", "every": about(40)},
        ],
    }


def simulate(binary: pathlib.Path, scenario: dict[str, Any], seed: int) -> Run:
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump(scenario, file)
        file.flush()
        command = [str(binary), "simulate", "--seeds", f"{seed}..{seed}", file.name]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"scale: the run with {scenario['nodes']} nodes has failed:\n{done.stdout[:2000]}{done.stderr}")
    run = Run(scenario["nodes"], json.loads(done.stdout.splitlines()[0])["costs"])
    if "shard copy" in run.costs["kinds"]:
        sys.exit(f"scale: {run.nodes} nodes were still moving replicas while they were counted; raise --settle")
    return run


def table(title: str, runs: list[Run], rows: dict[str, list[float]]) -> str:
    def cell(value: float) -> str:
        return f"{value:,.0f}" if value >= 100 else f"{value:.2f}"

    lines = [[title, *(f"{run.nodes} nodes" for run in runs)], ["---"] * (len(runs) + 1)]
    lines += [[name, *map(cell, values)] for name, values in rows.items()]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def by_growth(rows: dict[str, list[float]], least: float) -> dict[str, list[float]]:
    """Sorts the rows by how much they grow, and drops those that stay below `least`."""
    kept = [(name, values) for name, values in rows.items() if max(values) >= least]
    return dict(sorted(kept, key=lambda row: row[1][0] - row[1][-1]))


def report(runs: list[Run]) -> str:
    totals: dict[str, list[float]] = {}
    for measure, name in MEASURES.items():
        totals[f"{name}, all nodes"] = [run.total(measure) for run in runs]
        totals[f"{name}, mean for a node"] = [run.total(measure) / run.nodes for run in runs]
        totals[f"{name}, busiest node to mean"] = [run.busiest_to_mean(measure) for run in runs]
    tables = [table("For each delivered message", runs, totals)]
    kinds = sorted({kind for run in runs for kind in run.costs["kinds"]})
    for measure, least in (("bytes", 1), ("messages", 0.01)):
        rows = {kind: [run.per_message(run.costs["kinds"].get(kind, {}).get(measure, 0)) for run in runs]
                for kind in kinds}
        tables.append(table(f"{measure.capitalize()} by kind", runs, by_growth(rows, least)))
    names = sorted({name for run in runs for name in run.costs["handlers"]})
    rows = {name: [run.per_message(run.costs["handlers"].get(name, 0)) for run in runs] for name in names}
    tables.append(table("Handler calls by name", runs, by_growth(rows, 0.05)))
    return "\n\n".join(tables) + "\n"


def plot(path: pathlib.Path, runs: list[Run]) -> None:
    """Draws each measure relative to the smallest cluster, over a logarithmic axis of nodes."""
    left, top, bottom, height = 70, 40, 320, 360
    curves = {name: [run.total(measure) / runs[0].total(measure) for run in runs] for measure, name in MEASURES.items()}
    highest = math.ceil(2 * max(map(max, curves.values())) + 1) / 2

    def across(nodes: int) -> float:
        span = math.log(runs[-1].nodes / runs[0].nodes) or 1
        return float(left + (plots.WIDTH - left - 60) * math.log(nodes / runs[0].nodes) / span)

    def up(ratio: float) -> float:
        return bottom - (bottom - top) * ratio / highest

    parts = [plots.text(left, 20, f"Cost of a delivered message on all nodes, relative to {runs[0].nodes} nodes")]
    for ratio in (half / 2 for half in range(int(2 * highest) + 1)):
        parts.append(f'<path d="M{left} {up(ratio):.1f}H{across(runs[-1].nodes):.1f}" stroke="#ddd"/>')
        parts.append(plots.text(left - 6, up(ratio) + 4, f"{ratio:.1f}", "end"))
    parts += [plots.text(across(run.nodes), bottom + 20, f"{run.nodes} nodes", "middle") for run in runs]
    for number, ((name, ratios), color) in enumerate(zip(curves.items(), COLORS, strict=True)):
        points = " ".join(f"{across(run.nodes):.1f},{up(ratio):.1f}" for run, ratio in zip(runs, ratios, strict=True))
        parts.append(f'<polyline points="{points}" fill="none" stroke="{color}" stroke-width="2"/>')
        parts.append(f'<rect x="{left + 10}" y="{bottom - 62 + 18 * number}" width="12" height="12" fill="{color}"/>')
        parts.append(plots.text(left + 28, bottom - 52 + 18 * number, name))
    plots.picture(path, height, parts)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench scale", description=__doc__)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 6, 12, 24], help="the sizes of the clusters")
    parser.add_argument("--settle", type=int, default=30, metavar="SECONDS", help="before counting (default 30)")
    parser.add_argument("--count", type=int, default=5, metavar="SECONDS", help="of counting (default 5)")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--binary", type=pathlib.Path, default=ROOT / "build/release/braid")
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/bench/scale", help="for the report and plot")
    options = parser.parse_args()
    runs = [simulate(options.binary, scenario_of(nodes, options.settle, options.count), options.seed)
            for nodes in sorted(options.nodes)]
    options.out.mkdir(parents=True, exist_ok=True)
    (options.out / "report.md").write_text(report(runs))
    plot(options.out / "scale.svg", runs)
    print(f"{report(runs)}\nThe report and its plot are in {options.out}.")


if __name__ == "__main__":
    main()
