# Braid, Apache-2.0.
"""The short form of a run of `./dev bench peers`, with one row for each workload. The manual's report includes it."""

import typing

import brokers
from samples import Sample, short, time_of
from workloads import Workload

if typing.TYPE_CHECKING:
    from run import Bench

CLIENT_LIMIT = 0.9


def table(titles: list[str], rows: list[list[str]]) -> list[str]:
    lines = [f"| {' | '.join(cells)} |" for cells in (titles, *rows)]
    return [lines[0], "|---" * len(titles) + "|", *lines[1:], ""] if rows else []


def throughput_of(sample: Sample) -> str:
    is_limited_by_client = (sample.median("client_cpu_share") or 0) > CLIENT_LIMIT
    return sample.text("throughput") + " †" * is_limited_by_client


def p99_of(sample: Sample) -> str:
    return time_of(sample.median("p99_us")) if all(sample.values("kept_pace")) else "falls behind"


def load_row(bench: "Bench", workload: Workload) -> list[str]:
    most, paced = (
        [Sample(bench.runs, workload, name, phase) for name in ("braid", workload.peer)] for phase in ("max", "rate")
    )
    ours, theirs = (sample.median("throughput") for sample in most)
    return [
        workload.title,
        workload.peer,
        *map(throughput_of, most),
        short(ours / theirs) if ours and theirs else "-",
        "; ".join(short(sample.median("cpu_us")) for sample in (paced if workload.rate else most)),
        "; ".join(map(p99_of, paced)) if any(paced) else "-",
        p99_of(Sample(bench.runs, workload, "braid", "half")),
    ]


def idle_row(bench: "Bench", workload: Workload) -> list[str]:
    is_idle = workload.kind == "idle"
    sides = [Sample(bench.runs, workload, name, "idle" if is_idle else "max") for name in ("braid", workload.peer)]
    return [
        workload.title,
        workload.peer,
        "; ".join(f"{sample.median('bytes_each'):,.0f}" if sample else "-" for sample in sides),
        "; ".join(f"{sample.median('broker_cpu_share'):.1%}" if sample and is_idle else "-" for sample in sides),
    ]


def settings_rows(bench: "Bench", workloads: list[Workload]) -> list[list[str]]:
    rows = {
        (name, protocol, brokers.BROKERS[name]().settings(protocol, workload.durability))
        for workload in workloads
        for name, protocol in (
            ("braid", workload.protocol),
            (workload.peer, workload.peer_protocol or workload.protocol),
        )
        if name not in bench.absent
    }
    return [list(each) for each in sorted(rows)]


def summarize(bench: "Bench", workloads: list[Workload], counted: list[tuple[str, float]]) -> str:
    measured = [it for it in workloads if any(run["workload"] == it.name for run in bench.runs)]
    peers = (version for name, version in bench.versions.items() if name != "braid")
    lines = [f"Peers: {'; '.join(peers)}.", ""] if measured else []
    lines += [f"**{name} is absent:** {why}.\n" for name, why in bench.absent.items()]
    lines += [f"**{name} failed in `{workload}`:** {why[0]}\n" for (workload, name), why in bench.notes.items()]
    lines += table(
        [
            "Workload",
            "Peer",
            "Braid, messages a second",
            "Peer, messages a second",
            "Times",
            "CPU for each, us: Braid; peer",
            "p99 at the same rate: Braid; peer",
            "Braid's p99 at half of its own rate",
        ],
        [load_row(bench, it) for it in measured if it.kind == "load"],
    )
    lines += [bench.rocketmq, ""] if bench.rocketmq else []
    lines += table(
        ["Idle cost", "Peer", "Resident bytes for each: Braid; peer", "Of a core: Braid; peer"],
        [idle_row(bench, it) for it in measured if it.count],
    )
    lines += table(["Path", "Instructions for each message"], [[title, f"{count:,.0f}"] for title, count in counted])
    lines += table(["Broker", "Protocol", "Durability and settings"], settings_rows(bench, measured))
    return "\n".join(lines)
