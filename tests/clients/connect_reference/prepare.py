#!/usr/bin/env python3
# Braid, Apache-2.0.
"""Installs Kafka Connect's transforms and Debezium, as ../prepare.py does the clients.

prepare.py connect_reference --cache DIRECTORY
"""

import pathlib
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import prepare  # noqa: E402


def connect_reference(target):
    maven = ["mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", "-f", HERE / "pom.xml"]
    prepare.run(*maven, prepare.MAVEN_COPY, f"-DoutputDirectory={target}/jars", cwd=target)
    shutil.rmtree(target / "repository")


prepare.KINDS.update(connect_reference=(connect_reference, ["connect_reference/pom.xml"], ["java", "javac", "mvn"]))
sys.exit(prepare.main())
