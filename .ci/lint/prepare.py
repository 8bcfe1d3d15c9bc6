# Braid, Apache-2.0.
"""Installs the pinned linters as the tests install their clients: prepare.py lint_python|lint_node --cache DIRECTORY"""
import runpy
import shutil
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
NODE_PINS = [HERE / "package.json", HERE / "package-lock.json"]
clients = runpy.run_path(str(HERE.parents[1] / "tests/clients/prepare.py"))


def install_python(target: Path) -> None:
    clients["run"](sys.executable, "-m", "pip", "install", "--quiet", "--no-input", "--disable-pip-version-check",
                   "--root-user-action=ignore", "--no-deps", "--target", target, "--requirement",
                   HERE / "requirements.txt", cwd=target)


def install_node(target: Path) -> None:
    for path in NODE_PINS:
        shutil.copy(path, target)
    clients["run"]("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", cwd=target)


clients["KINDS"]["lint_python"] = (install_python, [HERE / "requirements.txt"], [])
clients["KINDS"]["lint_node"] = (install_node, NODE_PINS, ["node", "npm"])
sys.exit(clients["main"]())
