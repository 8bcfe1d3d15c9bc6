# Braid, Apache-2.0.
"""Remembers the inputs with which a check has passed. All checkouts of a user share it."""
import hashlib
import os
from collections.abc import Iterable
from pathlib import Path

DEFAULT_FOLDER = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "braid/lint"


class Cache:
    def __init__(self, root: Path, folder: Path) -> None:
        self.root, self.folder = root, folder
        self.digests: dict[Path, bytes] = {}

    def key(self, words: Iterable[str], inputs: Iterable[Path]) -> str:
        """`inputs` are the files that the check reads, and `words` all else that decides its result."""
        key = hashlib.sha256("\0".join(words).replace(str(self.root), "").encode())
        for path in sorted(self.root / path for path in inputs):
            if path not in self.digests:
                self.digests[path] = hashlib.sha256(path.read_bytes()).digest()
            key.update(str(path).removeprefix(str(self.root)).encode() + self.digests[path])
        return key.hexdigest()

    def has_passed(self, key: str) -> bool:
        return (self.folder / key).exists()

    def record_pass(self, key: str) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        (self.folder / key).touch()
