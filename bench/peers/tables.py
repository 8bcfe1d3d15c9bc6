# Braid, Apache-2.0.
"""Prints Markdown tables of measurements, row by row."""

import statistics
import sys

import laps

SIDE_BY_SIDE = ("messages a second: Braid; peer (the load's core)", "times", "CPU for each, us", "ratio")


def table(*titles: str) -> None:
    print(f"\n| {' | '.join(titles)} |\n{'|---' * len(titles)}|")


def row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def median(title: str, windows: list[laps.Window]) -> laps.Window:
    """Returns the median of each figure, and shows all windows on the standard error."""
    shown = (f"{it.rate:.0f}/s {it.cpu_us:.2f} us p99 {it.p99_ms:.1f} ms ({it.load_share:.0%})" for it in windows)
    print(title, *shown, sep="; ", file=sys.stderr)
    return laps.Window(*map(statistics.median, zip(*windows, strict=True)))


def side_by_side(ours: laps.Window, theirs: laps.Window) -> tuple[str, ...]:
    """Returns the cells below SIDE_BY_SIDE."""
    return (
        f"{ours.rate:,.0f}; {theirs.rate:,.0f} ({ours.load_share:.0%}; {theirs.load_share:.0%})",
        f"{ours.rate / theirs.rate:.2f}",
        f"{ours.cpu_us:.2f}; {theirs.cpu_us:.2f}",
        f"{ours.cpu_us / theirs.cpu_us:.2f}",
    )
