# Braid, Apache-2.0.
"""One run of a linter."""
import subprocess
from dataclasses import dataclass, field
from pathlib import Path


@dataclass
class Check:
    command: list[str]
    # If this is set, only output lines that start with one of these count. tsc also reports on imported older files.
    only_lines: tuple[str, ...] = ()
    # These go into the cache if it finds nothing.
    keys: list[str] = field(default_factory=list)

    def findings(self, root: Path) -> str:
        done = subprocess.run(self.command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        if done.returncode == 0:
            return ""
        if self.only_lines and "error TS" in done.stdout:
            return "\n".join(line for line in done.stdout.splitlines() if line.startswith(self.only_lines))
        return done.stdout.strip() or f"{self.command[0]} ended with exit code {done.returncode}"
