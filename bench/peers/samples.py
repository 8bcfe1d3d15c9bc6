# Braid, Apache-2.0.
"""The repeats of a measurement, and how their figures are written."""

import collections.abc
import statistics
import typing

from workloads import Workload

Run = dict[str, typing.Any]


def short(value: float | None) -> str:
    """Writes three significant digits, with k and M."""
    if value is None:
        return "-"
    for limit, divisor, unit in ((999_500, 1e6, "M"), (1e4, 1e3, "k")):
        if abs(value) >= limit:
            return f"{value / divisor:.3g} {unit}"
    return f"{value:.0f}" if abs(value) >= 100 else f"{value:.3g}"


def time_of(us: float | None) -> str:
    if us is None:
        return "-"
    return f"{us:.0f} us" if us < 1000 else f"{us / 1000:.3g} ms" if us < 999_500 else f"{us / 1e6:.3g} s"


class Sample:
    """The repeats of one workload, broker and phase."""

    def __init__(self, runs: list[Run], workload: Workload, broker: str, phase: str) -> None:
        wanted = workload.name, broker, phase
        self.runs = [run for run in runs if (run["workload"], run["broker"], run["phase"]) == wanted]

    def __bool__(self) -> bool:
        return bool(self.runs)

    def values(self, field: str) -> list[float]:
        return [run[field] for run in self.runs if run.get(field) is not None]

    def median(self, field: str) -> float | None:
        values = self.values(field)
        return statistics.median(values) if values else None

    def text(self, field: str, form: collections.abc.Callable[[float], str] = short) -> str:
        values = self.values(field)
        if not values:
            return "-"
        spread = f" ({form(min(values))} to {form(max(values))})" if len(values) > 1 else ""
        return form(statistics.median(values)) + spread
