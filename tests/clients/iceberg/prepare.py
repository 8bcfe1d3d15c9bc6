#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Installs the independent readers of Iceberg tables, as ../prepare.py does the clients.
#
#   prepare.py iceberg --cache DIRECTORY
import pathlib
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import prepare  # noqa: E402


def iceberg(target):
    pip = ["/usr/bin/python3", "-m", "pip", "install", "--quiet", "--no-input", "--disable-pip-version-check"]
    prepare.run(*pip, "--no-deps", "--target", target / "packages", "-r", HERE / "requirements.txt", cwd=target)
    maven = ["mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", "-f", HERE / "pom.xml"]
    prepare.run(*maven, prepare.MAVEN_COPY, f"-DoutputDirectory={target}/jars", cwd=target)
    shutil.rmtree(target / "repository")


PINS = ["iceberg/requirements.txt", "iceberg/pom.xml"]
prepare.KINDS.update(iceberg=(iceberg, PINS, ["/usr/bin/python3", "java", "javac", "mvn"]))
sys.exit(prepare.main())
