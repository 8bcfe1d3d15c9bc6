#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Brings the object stores that tiering is tested against, as ../prepare.py does the clients.
#
#   prepare.py moto|minio|hadoop|azurite --cache DIRECTORY
import pathlib
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import prepare  # noqa: E402

MINIO, AZURITE = "minio-server=2025.01.20.14.49.07", "azurite@3.35.0"


def moto(target):
    prepare.run("/usr/bin/python3", "-m", "pip", "install", "--quiet", "--no-input", "--disable-pip-version-check", "--no-deps",
                "--no-compile", "--target", target / "packages", "--requirement", HERE / "requirements.txt", cwd=target)


def minio(target):
    prepare.run("micromamba", "create", "--quiet", "--yes", "--prefix", target / "packages", "--channel", "conda-forge", MINIO, cwd=target)


def hadoop(target):
    prepare.run("mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", "-f", HERE / "pom.xml", prepare.MAVEN_COPY,
                f"-DoutputDirectory={target}/jars", cwd=target)
    shutil.rmtree(target / "repository")


def azurite(target):
    prepare.run("npm", "install", "--prefix", target, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", AZURITE,
                cwd=target)


prepare.KINDS.update(moto=(moto, ["stores/requirements.txt"], ["/usr/bin/python3"]),
                     minio=(minio, ["stores/prepare.py"], ["micromamba"]),
                     hadoop=(hadoop, ["stores/pom.xml"], ["java", "mvn"]),
                     azurite=(azurite, ["stores/prepare.py"], ["node", "npm"]))
sys.exit(prepare.main())
