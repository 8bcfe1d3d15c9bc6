#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Fetches a Kubernetes control plane, kubectl and Helm from conda-forge, as tests/clients/prepare.py fetches clients.
#
#   prepare.py kubernetes --cache DIRECTORY
import pathlib
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients"))
import prepare

PACKAGES = ["kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16", "kubernetes-helm=4.2.0"]
SKIPPED = 77


def kubernetes(target):
    prepare.run("micromamba", "create", "--quiet", "--yes", "--prefix", target / "packages", "--channel", "conda-forge",
                *PACKAGES, cwd=target)


if not shutil.which("micromamba"):
    print("prepare: the Kubernetes tests need micromamba, because Debian has no Kubernetes server")
    sys.exit(SKIPPED)
prepare.KINDS.update(kubernetes=(kubernetes, ["../deploy/kubernetes/prepare.py"], []))
sys.exit(prepare.main())
