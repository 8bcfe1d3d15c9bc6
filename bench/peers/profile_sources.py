# Braid, Apache-2.0.
"""Finds the sources that run for each message and are not optimized.

It samples the broker's user time with perf under each load of profile_loads.py, and prints the share of unoptimized
code. That is the most that optimizing all sources could gain. The exit code is 1 if a load is above the limit.
"""
import argparse
import fnmatch
import functools
import itertools
import re
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import brokers
import profile_loads

LIST = brokers.ROOT / "cmake/hot_sources/message_paths.txt"
# Optimized code is about this many times as fast.
SPEEDUP = 6
# A process starts in this time, and a command ends in it. Neither is work for a message.
START_S = 0.7
# Neither are the quiet periods around a load, which have less than this share of the samples of the busiest period.
PERIOD_S, QUIET = 0.25, 0.25
LEAST_SAMPLES = 500


@dataclass
class Sample:
    process: int
    time_s: float
    stack: list[str]  # The symbols of the functions, the innermost first. Those of libraries are empty.


def output_of(*command: object, text: str = "") -> str:
    return subprocess.run(list(map(str, command)), input=text, check=True, capture_output=True, text=True).stdout


def functions_in(file: Path) -> set[str]:
    rows = map(str.split, output_of("nm", "--defined-only", "--portability", file).splitlines())
    return {row[0] for row in rows if row[1] in ("T", "t", "W")}


@functools.cache
def sources_of(batch: Path) -> dict[str, str]:
    """Returns the text of each source of a batch, by its path."""
    names = re.findall(r'#include "(.*)"', batch.read_text()) if "batches" in batch.parts else []
    return {name: (brokers.ROOT / name).read_text() for name in names}


def source_of(name: str, batch: Path) -> str | None:
    """Returns the source that defines a function of Braid, or the one that a lambda is written in."""
    name = name.replace("(anonymous namespace)::", "")
    found = re.search(r"braid::(?:([a-z_\d]+)::)*(?:([A-Z]\w*)::)*(~?\w+)(?:\[abi:\w+\])?\(", name)
    if not found:
        return None
    namespace, owner, function = found.groups()
    patterns = [rf"^namespace (\w+::)*{namespace or 'braid'} ",
                rf"\b{owner}::{function}\(|^(class|struct) (\w+::)?{owner} " if owner else rf"^\w.* {function}\("]
    return next((path for path, text in sources_of(batch).items()
                 if all(re.search(pattern, text, re.M) for pattern in patterns)), None)


class Program:
    """It has no line tables, so the source of a function is found by its name among those of its batch."""

    def __init__(self, binary: Path) -> None:
        self.binary = binary
        commands = output_of("ninja", "-C", binary.parent, "-t", "commands", binary.name)
        objects = {binary.parent / output: Path(source)
                   for output, source in re.findall(r" -o (\S+\.o) -c (\S+)", commands)}
        hot = {symbol for path in objects if "_hot.dir/" in str(path) for symbol in functions_in(path)}
        # The batch of each unoptimized function. Of an inline function, it is one of those that have it.
        self.cold = {symbol: batch for path, batch in objects.items() for symbol in functions_in(path) - hot}
        self.names: dict[str, str] = {}
        self.sources: dict[str, str | None] = {}

    def look_up(self, symbols: set[str]) -> None:
        wanted = list(symbols & self.cold.keys() - self.names.keys())
        for symbol, name in zip(wanted, output_of("c++filt", text="\n".join(wanted)).splitlines(), strict=True):
            self.names[symbol] = name
            self.sources[symbol] = source_of(name, self.cold[symbol])

    def cause(self, stack: list[str]) -> str:
        """Returns the source whose unoptimized code runs. A function of a header counts for its caller."""
        frames = list(itertools.takewhile(self.cold.__contains__, stack))
        # If that caller is optimized, a person must find the source that instantiates the function.
        unknown = f"{self.cold[frames[-1]].stem}: {self.names[frames[-1]][:150]}"
        return next(filter(None, map(self.sources.get, frames)), unknown)


def record(name: str, binary: Path) -> list[Sample]:
    with tempfile.TemporaryDirectory() as folder:
        data = f"{folder}/perf.data"
        subprocess.run(["perf", "record", "--quiet", "--no-buildid", "--event=cpu-clock:u", "--freq=4000", "-g",
                        "--output", data, "--", sys.executable, "-B", profile_loads.__file__, name], check=True)
        text = output_of("perf", "script", "--input", data, "--no-demangle", "--no-inline", "--max-stack=100",
                         "--fields=pid,time,ip,sym,dso")
    samples, processes = [], set()
    for block in filter(str.strip, text.split("\n\n")):
        head, *frames = block.strip().splitlines()
        process, time_s = head.rstrip(": ").split()
        stack = [frame.split()[1] if frame.endswith(f"({binary})") else "" for frame in frames]
        samples.append(Sample(int(process), float(time_s), stack))
        if any(stack):
            processes.add(int(process))
    return [sample for sample in samples if sample.process in processes and sample.stack]


def under_load(samples: list[Sample]) -> list[Sample]:
    began = {sample.process: sample.time_s for sample in reversed(samples)}
    samples = [sample for sample in samples if sample.time_s > began[sample.process] + START_S]
    periods = Counter(sample.time_s // PERIOD_S for sample in samples)
    least = QUIET * max(periods.values(), default=0)
    return [sample for sample in samples if periods[sample.time_s // PERIOD_S] >= least]


def to_optimize(causes: Counter[str], total: float, most_share: float) -> list[str]:
    """Returns the costliest sources, as many as bring the share of the others below the limit."""
    chosen, cold = [], causes.total()
    for source, count in causes.most_common():
        if cold <= most_share * total:
            break
        cold -= count
        total -= count - count / SPEEDUP
        if source.endswith(".cpp"):
            chosen.append(source)
    return chosen


def add_to_list(sources: set[str]) -> None:
    lines = LIST.read_text().splitlines()
    comments = [line for line in lines if line.startswith("#")]
    LIST.write_text("\n".join(comments + sorted({*lines, *sources} - {*comments})) + "\n")


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench profile", description=__doc__)
    parser.add_argument("--only", nargs="+", metavar="PATTERN", default=["*"], help="loads, such as 'cluster-*'")
    parser.add_argument("--most", type=float, default=3, metavar="PERCENT", help="the limit (default 3)")
    parser.add_argument("--write", action="store_true", help=f"add the sources that exceed it to {LIST.name}")
    options = parser.parse_args()
    names = [name for name in profile_loads.LOADS if any(fnmatch.fnmatch(name, pattern) for pattern in options.only)]
    if not names:
        parser.error("no load matches; there are: " + " ".join(profile_loads.LOADS))
    brokers.debian("perf", "linux-perf")
    program, above = Program(brokers.Braid.binary), []
    for name in names:
        try:
            samples = under_load(record(name, program.binary))
        except subprocess.CalledProcessError:
            samples = []
        if len(samples) < LEAST_SAMPLES:
            print(f"{name}: failed, or gave the broker too little work", flush=True)
            above.append(name)
            continue
        stacks = [sample.stack for sample in samples if sample.stack[0] in program.cold]
        program.look_up({symbol for stack in stacks for symbol in stack})
        causes = Counter(map(program.cause, stacks))
        print(f"{name}: {len(stacks) / len(samples):.1%} of {len(samples):,} samples", flush=True)
        if 100 * len(stacks) / len(samples) > options.most:
            above.append(name)
            for cause, count in causes.most_common(8):
                print(f"  {count / len(samples):6.1%}  {cause}", flush=True)
            if options.write:
                add_to_list(set(to_optimize(causes, len(samples), options.most / 100)))
    if above:
        print(f"above {options.most:g} %, or failed: {' '.join(above)}")
    return 1 if above else 0


if __name__ == "__main__":
    sys.exit(main())
