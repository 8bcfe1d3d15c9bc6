# Braid, Apache-2.0.
"""Builds a broker whose wire forms have more fields than this tree's, for the test of a rolling upgrade.

It copies the sources into FOLDER, appends the fields there, and builds FOLDER/build/release/braid. The compiler's cache
has all objects but the few with these lists.
"""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Each new field repeats a member, so that no central header changes. They cover a payload, a text and numbers, in
# requests, replies, nested lists, the frames of streams and the notes of leases.
NEW_FIELDS = {
    "actors/log/calls/append_fields.hpp": {"AppendBatch": "batch", "Appended": "reason"},
    "actors/log/calls/stream.cpp": {"PushFrames": "first"},
    "actors/member/notes.cpp": {"leases::Incarnation": "number"},
    "actors/sessions/wire/session_frames.cpp": {"mqtt::SessionRequest": "number"},
    "actors/vhosts/wire/frames.cpp": {"QueueRequest": "number"},
}


def changed(name, content):
    for struct, member in NEW_FIELDS.get(name, {}).items():
        content, count = re.subn(rf"(FIELDS\({struct},[^)]*)\)".encode(), rf"\1, &S::{member})".encode(), content)
        assert count == 1, f"{name} has no list of fields for {struct}"
    return content


def main(folder):
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.check_output(listing, cwd=ROOT, text=True).split("\0")
    wanted = {folder / name: name for name in names if (ROOT / name).is_file()}
    for path in folder.rglob("*"):
        if path.is_file() and path not in wanted and not path.is_relative_to(folder / "build"):
            path.unlink()
    for path, name in wanted.items():
        content = changed(name, (ROOT / name).read_bytes())
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            path.chmod((ROOT / name).stat().st_mode)
    subprocess.run([folder / "dev", "build"], check=True)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
