# Braid, Apache-2.0.
"""Finds the files that were added after a baseline commit. A file that was only moved is not new."""
import subprocess
from pathlib import Path


def git(root: Path, *arguments: str) -> list[str]:
    """Returns the fields of git's output, which the arguments must ask for with -z."""
    output = subprocess.run(["git", *arguments], cwd=root, check=True, capture_output=True, text=True).stdout
    return [field.strip("\n") for field in output.split("\0") if field.strip("\n")]


def has_commit(root: Path, commit: str) -> bool:
    command = ["git", "cat-file", "-e", f"{commit}^{{commit}}"]
    return subprocess.run(command, cwd=root, capture_output=True, check=False).returncode == 0


def follow_moves(old: set[str], renames: list[str]) -> None:
    """Adds the new names of old files. `renames` has three fields for each: the status, the source and the target."""
    for source, target in zip(renames[1::3], renames[2::3], strict=True):
        if source in old:
            old.add(target)


def new_files(root: Path, baseline: str) -> list[Path]:
    """Returns paths relative to `root`, including those of files that are not committed yet."""
    old = set(git(root, "ls-tree", "-r", "-z", "--name-only", baseline))
    renames = ("-z", "--find-renames", "--name-status", "--diff-filter=R", "-l0")
    # Following each commit recognizes a file that was moved first and rewritten later.
    follow_moves(old, git(root, "log", "--reverse", "--topo-order", "--format=", *renames, f"{baseline}..HEAD"))
    follow_moves(old, git(root, "diff", *renames, "HEAD"))
    present = git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(Path(name) for name in set(present) - old if (root / name).is_file())
