#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Installs the reference broker, RabbitMQ, from conda-forge, and its Python client for AMQP 1.0 from PyPI. It works
# like ../prepare.py.
#
#   prepare.py rabbitmq --cache DIRECTORY
import pathlib
import sys

sys.path[0] = str(pathlib.Path(__file__).resolve().parent.parent)
import prepare  # noqa: E402


def rabbitmq(target: pathlib.Path) -> None:
    prepare.run("micromamba", "create", "--quiet", "--yes", "--prefix", target / "server", "--channel", "conda-forge",
                "rabbitmq-server=4.2.5", cwd=target)
    # The client needs a newer Proton than Debian has, which pip compiles.
    prepare.run("/usr/bin/python3", "-m", "pip", "install", "--quiet", "--no-input", "--disable-pip-version-check",
                "--target", target / "packages", "rabbitmq-amqp-python-client==1.0.1", "python-qpid-proton==0.40.0",
                cwd=target)


prepare.KINDS["rabbitmq"] = (rabbitmq, ["rabbitmq/prepare.py"], ["micromamba"])
sys.exit(prepare.main())
