# Braid, Apache-2.0.
"""Finds the invariants in READMEs that name no assertion in the code, and no check of the simulator."""
import pathlib
import re
from collections.abc import Iterator

GUARDED = ("actors/log/calls", "actors/routing/origin", "actors/sessions/remote", "actors/vhosts/remote",
           "cluster/leases")


def find_unguarded(root: pathlib.Path, code: str) -> Iterator[str]:
    """`code` is the text of all sources."""
    checks = (root / "docs/reference/simulation.md").read_text(encoding="utf-8").partition("## The checks")[2]
    joined = re.sub(r'"\s+"', "", code)
    for folder in GUARDED:
        path = f"{folder}/README.md"
        section = (root / path).read_text(encoding="utf-8").partition("## Invariants\n\n")[2].partition("\n\n")[0]
        for invariant in re.split(r"\n(?=- )", section):
            guards = re.findall(r'^  - (?:Assertion: (".+")|Check: (`\w+`))$', invariant, re.MULTILINE)
            if not guards:
                yield f"{path}:1: this invariant names no assertion and no check: {invariant[:60]}"
            for assertion, check in guards:
                if assertion and f"{assertion});" not in joined:
                    yield f"{path}:1: no assertion says {assertion}"
                if check and check not in checks:
                    yield f"{path}:1: the simulator has no check {check}"
