#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Brings what the connectors over HTTP and files are tested with and Debian does not have, as ../prepare.py does the clients.
#
#   prepare.py targets|large_targets --cache DIRECTORY
import pathlib
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
import prepare  # noqa: E402


def targets(target):
    """A reader of Parquet; and S3 and Kinesis in servers that keep their data when they are killed."""
    prepare.run("/usr/bin/python3", "-m", "pip", "install", "--quiet", "--no-input", "--disable-pip-version-check", "--no-deps",
                "--target", target / "packages", "duckdb==2.0.0", cwd=target)
    prepare.run("npm", "install", "--prefix", target, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error",
                "kinesalite@3.3.3", "s3rver@3.7.1", cwd=target)


def large_targets(target):
    prepare.run("micromamba", "create", "--quiet", "--yes", "--no-deps", "--prefix", target / "opensearch", "--channel", "conda-forge",
                "opensearch=2.19.1", cwd=target)
    prepare.run("mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", prepare.MAVEN_COPY.removesuffix("-dependencies"),
                "-Dartifact=org.questdb:questdb:8.2.0", f"-DoutputDirectory={target}/jars", cwd=target)
    shutil.rmtree(target / "repository")


prepare.KINDS.update(targets=(targets, ["targets/prepare.py"], ["/usr/bin/python3", "node", "npm"]),
                     large_targets=(large_targets, ["targets/prepare.py"], ["micromamba", "java", "mvn"]))
sys.exit(prepare.main())
