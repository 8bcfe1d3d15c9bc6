#!/usr/bin/env python3
# Braid, Apache-2.0.
"""Downloads the conformance suite of Durable Streams and the MCP SDK: prepare.py streams --cache DIRECTORY."""

import pathlib
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import prepare  # noqa: E402

NODE_PINS = ["package.json", "package-lock.json"]


def bring(target: pathlib.Path) -> None:
    for name in NODE_PINS:
        shutil.copy(HERE / name, target)
    prepare.run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", cwd=target)
    prepare.run(
        "/usr/bin/python3",
        "-m",
        "pip",
        "install",
        "--quiet",
        "--no-input",
        "--disable-pip-version-check",
        "--no-deps",
        "--target",
        target / "packages",
        "--requirement",
        HERE / "requirements.txt",
        cwd=target,
    )


PINS = [f"streams/{name}" for name in [*NODE_PINS, "requirements.txt"]]
prepare.KINDS["streams"] = (bring, PINS, ["node", "npm", "/usr/bin/python3"])
sys.exit(prepare.main())
