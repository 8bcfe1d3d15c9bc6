# Braid, Apache-2.0.
"""Makes the clang-tidy commands for some C++ files, with the flags that the build has for them."""
import functools
import json
import re
import shlex
from dataclasses import dataclass, field
from pathlib import Path

from cache import Cache
from check import Check

PROGRAM = "clang-tidy-14"


@dataclass
class Unit:
    """One compilation of the build: a source file, or a batch that includes several."""

    sources: list[Path]
    flags: list[str]
    checked: list[Path] = field(default_factory=list)


def clang_flags(command: list[str]) -> list[str]:
    flags = []
    command = [word for word in command if word != "-Xclang"]
    for before, word in zip(command, command[1:], strict=False):
        if word.startswith(("-I", "-D", "-std=")):
            flags.append(word)
        elif before == "-isystem":
            flags += [before, word]
        elif before == "-include":
            # Only the compiler can read its precompiled header, so clang-tidy gets the library headers that are in it.
            for header in re.findall(r"#include <(.*)>", Path(word).read_text()):
                flags += ["-include", header]
    return flags


@functools.cache
def direct_includes(root: Path, path: Path) -> list[Path]:
    names = re.findall(r'^\s*#\s*include\s*["<](.*)[">]', path.read_text(), re.M)
    folders = (path.parent, root, root / "tests", root / "include")
    return [folder / name for name in names for folder in folders if (folder / name).is_file()]


def included_files(root: Path, path: Path) -> set[Path]:
    """Returns the file and all files of the repository that it includes, also through others."""
    found, waiting = {path}, [path]
    while waiting:
        more = set(direct_includes(root, waiting.pop())) - found
        found |= more
        waiting += more
    return found


def read_units(root: Path, build: Path) -> list[Unit]:
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        sources = [Path(entry["file"])]
        if "batches" in sources[0].parts:
            names = re.findall(r'#include "(.*)"', sources[0].read_text())
            sources = [root / name if (root / name).exists() else root / "tests" / name for name in names]
        units.append(Unit(sources, clang_flags(shlex.split(entry["command"]))))
    return units


def unit_for(root: Path, path: Path, units: list[Unit]) -> Unit:
    """Returns the unit that compiles the file. A header goes with a neighbor that includes it, or the nearest."""
    for unit in units:
        if path in unit.sources:
            return unit
    # Other sources may not compile with it: some headers define templates that only their includers may instantiate.
    for unit in sorted(units, key=lambda unit: not unit.checked):
        for source in unit.sources:
            if source.parent == path.parent and path in direct_includes(root, source):
                return unit
    for folder in path.parents:
        near = [unit for unit in units if unit.sources[0].is_relative_to(folder)]
        if near:
            # A header in an include directory of its own may clash with the one that other sources use.
            own = {f"-I{each}" for each in path.parents if folder in each.parents}
            near = [unit for unit in near if own & set(unit.flags)] or near
            return max(near, key=lambda unit: (unit.sources[0].parent == folder, bool(unit.checked)))
    raise SystemExit(f"lint: the build compiles nothing near {path}")


def checks(root: Path, build: Path, files: list[Path], scratch: Path, cache: Cache) -> list[Check]:
    """Files of one batch are checked together, because most of the time goes into the headers that they share."""
    units = read_units(root, build)
    keys = {}
    for path in sorted((root / path for path in files), key=lambda path: path.suffix != ".cpp"):
        unit = unit_for(root, path, units)
        macros = [flag for flag in unit.flags if flag.startswith("-D") and path.suffix == ".cpp"]
        keys[path] = cache.key([PROGRAM, str(path), *macros], [root / ".clang-tidy", *included_files(root, path)])
        if not cache.has_passed(keys[path]):
            unit.checked.append(path)
    result = []
    for number, unit in enumerate(unit for unit in units if unit.checked):
        # The static analyzer looks into included sources only if the main file has this name.
        main = scratch / f"UnifiedSource{number}.cpp"
        main.write_text("".join(f'#include "{path}"  // NOLINT\n' for path in unit.checked))
        own_files = "/(" + "|".join(re.escape(str(path.relative_to(root))) for path in unit.checked) + ")$"
        # In a test the analyzer spends minutes on the branches of the assertion macros.
        skipped = ["--checks=-clang-analyzer-*"] if unit.checked[0].is_relative_to(root / "tests") else []
        command = [PROGRAM, "--quiet", f"--config-file={root}/.clang-tidy", *skipped, "--warnings-as-errors=*",
                   f"--header-filter={own_files}", str(main), "--", *unit.flags]
        result.append(Check(command, keys=[keys[path] for path in unit.checked]))
    return result
