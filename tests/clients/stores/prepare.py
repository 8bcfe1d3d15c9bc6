#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Brings the object stores that tiering is tested against, as ../prepare.py does the clients.
#
#   prepare.py moto|minio|hadoop|azurite --cache DIRECTORY
import os
import pathlib
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import prepare  # noqa: E402

MINIO, AZURITE = "minio-server=2025.01.20.14.49.07", "azurite@3.35.0"
# Its sources need a newer Go than Debian's, which comes as a module too.
MINIO_MODULE, GO_MODULE = "github.com/minio/minio@v0.0.0-20260212201848-7aac2a2c5b7c", "golang.org/toolchain@v0.0.1-go1.24.13.linux-"


def moto(target):
    prepare.run("/usr/bin/python3", "-m", "pip", "install", "--quiet", "--no-input", "--disable-pip-version-check", "--no-deps",
                "--no-compile", "--target", target / "packages", "--requirement", HERE / "requirements.txt", cwd=target)


def minio(target):
    """conda-forge's, where there is micromamba; else it is compiled, which takes minutes."""
    if shutil.which("micromamba"):
        return prepare.run("micromamba", "create", "--quiet", "--yes", "--prefix", target / "packages", "--channel", "conda-forge", MINIO, cwd=target)
    work, toolchain = target / "work", GO_MODULE + subprocess.check_output(["go", "env", "GOARCH"], text=True).strip()
    settings = dict(GOPATH=str(work), GOMODCACHE=str(work / "modules"), GOCACHE=str(work / "cache"), GOFLAGS="-modcacherw", CGO_ENABLED="0")
    prepare.run("go", "mod", "download", toolchain, cwd=target, **settings)
    root = work / "modules" / toolchain
    for program in [*root.glob("bin/*"), *root.glob("pkg/tool/*/*")]:
        os.chmod(program, 0o755)
    prepare.run(root / "bin/go", "install", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", MINIO_MODULE, cwd=target, GOROOT=str(root),
                GOBIN=str(target / "packages/bin"), **settings)
    shutil.rmtree(work)


def hadoop(target):
    prepare.run("mvn", "-q", "-B", f"-Dmaven.repo.local={target}/repository", "-f", HERE / "pom.xml", prepare.MAVEN_COPY,
                f"-DoutputDirectory={target}/jars", cwd=target)
    shutil.rmtree(target / "repository")


def azurite(target):
    prepare.run("npm", "install", "--prefix", target, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", AZURITE,
                cwd=target)


prepare.KINDS.update(moto=(moto, ["stores/requirements.txt"], ["/usr/bin/python3"]),
                     minio=(minio, ["stores/prepare.py"], ["go"]),
                     hadoop=(hadoop, ["stores/pom.xml"], ["java", "mvn"]),
                     azurite=(azurite, ["stores/prepare.py"], ["node", "npm"]))
sys.exit(prepare.main())
