# Braid, Apache-2.0.
"""Makes the clang-tidy commands for some C++ files, with the flags that the build has for them."""
import json
import re
import shlex
from dataclasses import dataclass, field
from pathlib import Path


@dataclass
class Unit:
    """One compilation of the build: a source file, or a batch that includes several."""

    sources: list[Path]
    flags: list[str]
    checked: list[Path] = field(default_factory=list)


def clang_flags(command: list[str]) -> list[str]:
    flags = []
    for before, word in zip(command, command[1:], strict=False):
        if word.startswith(("-I", "-D", "-std=")):
            flags.append(word)
        elif before == "-isystem":
            flags += [before, word]
        elif before == "-include":
            # Clang cannot read GCC's precompiled header, so it gets the library headers that are in it.
            for header in re.findall(r"#include <(.*)>", Path(word).read_text()):
                flags += ["-include", header]
    return flags


def read_units(root: Path, build: Path) -> list[Unit]:
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        sources = [Path(entry["file"])]
        if "batches" in sources[0].parts:
            names = re.findall(r'#include "(.*)"', sources[0].read_text())
            sources = [root / name if (root / name).exists() else root / "tests" / name for name in names]
        units.append(Unit(sources, clang_flags(shlex.split(entry["command"]))))
    return units


def unit_for(path: Path, units: list[Unit]) -> Unit:
    """Returns the unit that compiles the file. A header goes with a checked source that includes it, or the nearest."""
    for unit in units:
        if path in unit.sources:
            return unit
    # Other sources may not compile with it: some headers define templates that only their includers may instantiate.
    include = f'/{path.parent.name}/{path.name}"'
    for unit in units:
        if any(source.parent == path.parent and include in source.read_text() for source in unit.checked):
            return unit
    for folder in path.parents:
        near = [unit for unit in units if unit.sources[0].is_relative_to(folder)]
        if near:
            # A header in an include directory of its own may clash with the one that other sources use.
            own = {f"-I{each}" for each in path.parents if folder in each.parents}
            near = [unit for unit in near if own & set(unit.flags)] or near
            return max(near, key=lambda unit: (unit.sources[0].parent == folder, bool(unit.checked)))
    raise SystemExit(f"lint: the build compiles nothing near {path}")


def commands(root: Path, build: Path, files: list[Path], scratch: Path) -> list[list[str]]:
    """Files of one batch are checked together, because most of the time goes into the headers that they share."""
    units = read_units(root, build)
    for path in sorted(files, key=lambda path: path.suffix != ".cpp"):
        unit_for(root / path, units).checked.append(root / path)
    own_files = "/(" + "|".join(re.escape(str(path)) for path in files) + ")$"
    result = []
    for number, unit in enumerate(unit for unit in units if unit.checked):
        # The static analyzer looks into included sources only if the main file has this name.
        main = scratch / f"UnifiedSource{number}.cpp"
        main.write_text("".join(f'#include "{path}"  // NOLINT\n' for path in unit.checked))
        # In a test the analyzer spends minutes on the branches of the assertion macros.
        checks = ["--checks=-clang-analyzer-*"] if unit.checked[0].is_relative_to(root / "tests") else []
        result.append(["clang-tidy-14", "--quiet", f"--config-file={root}/.clang-tidy", *checks,
                       "--warnings-as-errors=*", f"--header-filter={own_files}", str(main), "--", *unit.flags])
    return result
