# Braid, Apache-2.0.
"""Measures what the broker costs to compile.

  report         prints the CPU seconds and the emitted functions of each module
  budget         prints the number of emitted functions, and fails if it is above the budget
  forget-cached  deletes the results that came from the compiler's cache, which have no CPU time

A function counts once for each object file that defines it, because each copy is compiled. The number depends on the
compiler and the libraries, but not on the machine: the budget is for Clang 19 on Debian 12.
"""
import argparse
import re
import subprocess
import sys
from collections import Counter, defaultdict
from pathlib import Path

BUDGET = Path(__file__).resolve().parents[2] / "cmake/function_budget.txt"


def compiled_files(build: Path) -> list[Path]:
    """Returns the object files and the precompiled headers that the broker needs."""
    commands = subprocess.run(["ninja", "-C", build, "-t", "commands", "braid"], check=True, capture_output=True,
                              text=True).stdout
    return [build / name for name in re.findall(r" -o (\S+) -c ", commands)]


def module_of(path: Path) -> str:
    target = next(part for part in path.parts if part.endswith(".dir")).removesuffix(".dir")
    if target.endswith("_headers"):
        return "(headers)"
    return "apps" if target in ("braid", "braid_code") else target.removeprefix("braid_").removesuffix("_hot")


def time_file(path: Path) -> Path:
    """cmake/compile.sh writes this file."""
    return path.with_name(f"{path.name}.cpu")


def cpu_seconds(path: Path) -> float:
    """Adds up the output of the shell's `times`."""
    times = re.findall(r"(\d+)m(\d+)[.,](\d+)s", time_file(path).read_text())
    return sum(60 * int(minutes) + float(f"{seconds}.{fraction}") for minutes, seconds, fraction in times)


def emitted_functions(path: Path) -> int:
    if path.suffix != ".o":
        return 0
    symbols = subprocess.run(["nm", "--defined-only", "--no-sort", "--portability", path], check=True,
                             capture_output=True, text=True).stdout
    return sum(line.split()[1] in ("T", "t", "W") for line in symbols.splitlines())


def report(files: list[Path]) -> None:
    if not all(time_file(path).exists() for path in files):
        sys.exit("dev: the CPU times are recorded only with ccache; install it, and delete the build folder")
    seconds, functions = defaultdict[str, float](float), Counter[str]()
    for path in files:
        seconds[module_of(path)] += cpu_seconds(path)
        functions[module_of(path)] += emitted_functions(path)
    print(f"{'module':<16}{'CPU seconds':>12}{'functions':>12}")
    for module in sorted(seconds, key=lambda module: -seconds[module]):
        print(f"{module:<16}{seconds[module]:>12.1f}{functions[module]:>12,}")
    print(f"{'sum':<16}{sum(seconds.values()):>12.1f}{functions.total():>12,}")


def check_budget(files: list[Path], budget_file: Path) -> None:
    try:
        budget = int(re.sub(r"#.*|,", "", budget_file.read_text()))
    except ValueError:
        sys.exit(f"budget: {budget_file} must have one number, apart from its comments")
    count = sum(map(emitted_functions, files))
    print(f"budget: the broker's objects emit {count:,} functions, and may emit {budget:,}", flush=True)
    if count > budget:
        sys.exit(f"budget: exceeded by {count - budget:,}; ./dev build --report shows the modules, and "
                 f"{budget_file} says when the budget may be raised")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=("report", "budget", "forget-cached"))
    parser.add_argument("build", type=Path)
    parser.add_argument("--budget", type=Path, default=BUDGET)
    options = parser.parse_args()
    files = compiled_files(options.build)
    if options.command == "report":
        report(files)
    elif options.command == "budget":
        check_budget(files, options.budget)
    else:
        for path in files:
            if not time_file(path).exists():
                path.unlink(missing_ok=True)


if __name__ == "__main__":
    main()
