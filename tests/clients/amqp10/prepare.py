#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Brings the clients of AMQP 1.0 that Debian does not package, as ../prepare.py does the others'.
#
#   prepare.py amqp10 --cache DIRECTORY
import pathlib
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import prepare  # noqa: E402


def bring(target):
    for name in ("package.json", "package-lock.json"):
        shutil.copy(HERE / name, target)
    prepare.run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", cwd=target)
    prepare.run("mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", "-f", HERE / "pom.xml", prepare.MAVEN_COPY,
                f"-DoutputDirectory={target}/jars", cwd=target)
    shutil.rmtree(target / "repository")


prepare.KINDS["amqp10"] = (bring, ["amqp10/package-lock.json", "amqp10/pom.xml"], ["node", "npm", "java", "javac", "mvn"])
sys.exit(prepare.main())
