#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Brings the databases that Debian does not package, from conda-forge, for the long suite; and the plugin of Kafka
# Connect that a benchmark puts beside our connector. As ../prepare.py does it.
#
#   prepare.py databases|jdbc-sink --cache DIRECTORY
import pathlib
import shutil
import sys

sys.path[0] = str(pathlib.Path(__file__).resolve().parent.parent)
import prepare  # noqa: E402

PACKAGES = {"mongodb": ["mongodb=8.3.7"], "valkey": ["valkey-server=9.1.0"], "mysql": ["mysql-server=9.6.0"]}


def databases(target):
    for name, packages in PACKAGES.items():  # apart, since they want different versions of their libraries
        prepare.run("micromamba", "create", "--quiet", "--yes", "--prefix", target / name, "--channel", "conda-forge", *packages, cwd=target)


def jdbc_sink(target):
    prepare.run("mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", "-f", prepare.HERE / "databases/pom.xml", prepare.MAVEN_COPY,
                f"-DoutputDirectory={target}/plugins/jdbc", "-DexcludeGroupIds=com.fasterxml.jackson",  # the worker has it
                cwd=target)
    shutil.rmtree(target / "repository")


prepare.KINDS.update({"databases": (databases, ["databases/prepare.py"], ["micromamba"]),
                      "jdbc-sink": (jdbc_sink, ["databases/pom.xml"], ["java", "mvn"])})
sys.exit(prepare.main())
