# Braid, Apache-2.0.
"""Finds what has changed since the last commit that is known to pass the linters.

That commit is named in a file of the repository, so that a fresh clone with an empty cache need not check everything.
"""
from pathlib import Path

from new_files import git, has_commit

MARKER = Path(".ci/lint/passed_at.txt")
# A passing run over more C++ files than this moves the marker, which bounds the time of a run without a cache.
MAX_CHECKED_FILES = 40


def changed_files(root: Path) -> set[Path] | None:
    """Includes deleted files and uncommitted changes. Returns None if the marker names no commit of this clone."""
    if not (root / MARKER).is_file() or not has_commit(root, commit := (root / MARKER).read_text().strip()):
        return None
    return set(map(Path, git(root, "diff", "-z", "--name-only", "--no-renames", commit)
                   + git(root, "ls-files", "-z", "--others", "--exclude-standard")))


def move_marker(root: Path) -> bool:
    """Records that HEAD passes. It does nothing if the files that were checked are not those of HEAD."""
    if git(root, "status", "-z", "--porcelain"):
        return False
    (root / MARKER).parent.mkdir(parents=True, exist_ok=True)
    (root / MARKER).write_text(git(root, "rev-parse", "HEAD")[0] + "\n")
    return True
