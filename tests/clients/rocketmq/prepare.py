#!/usr/bin/env python3
# Braid, Apache-2.0.
"""Downloads RocketMQ's clients, as ../prepare.py does the others: prepare.py rocketmq --cache DIRECTORY.

It also compiles the programs that use them, because the tests run in a network namespace without a route out.
"""
import pathlib
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import prepare  # noqa: E402

PROGRAMS = {"java4": "Puppet.java", "java5": "Puppet.java", "spring": "SpringApp.java"}


def bring(target: pathlib.Path) -> None:
    for name, program in PROGRAMS.items():
        prepare.run("mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", "-f", HERE / f"{name}.xml",
                    prepare.MAVEN_COPY, f"-DoutputDirectory={target / name}", cwd=target)
        prepare.run("javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", f"{target / name}/*", "-d",
                    target / name / "classes", HERE / program, cwd=target)
    shutil.rmtree(target / "repository")
    prepare.run("go", "test", "-c", "-vet=off", "-o", target / "go-tests", ".", cwd=HERE / "go")


PINS = [*(f"{name}.xml" for name in PROGRAMS), "Puppet.java", "SpringApp.java", "go/go.sum", "go/client_test.go"]
prepare.KINDS["rocketmq"] = (bring, [f"rocketmq/{name}" for name in PINS], ["java", "javac", "mvn", "go"])
sys.exit(prepare.main())
