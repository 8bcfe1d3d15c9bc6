# Braid, Apache-2.0.
#
# Brings what package-lock.json pins, as the clients are brought: prepare.py browser --cache DIRECTORY
import pathlib
import runpy
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
PINS = [HERE / "package.json", HERE / "package-lock.json"]
clients = runpy.run_path(str(HERE.parent / "clients/prepare.py"))


def bring(target):
    for path in PINS:
        shutil.copy(path, target)
    clients["run"]("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", cwd=target)


clients["KINDS"]["browser"] = (bring, PINS, ["node", "npm"])
sys.exit(clients["main"]())
