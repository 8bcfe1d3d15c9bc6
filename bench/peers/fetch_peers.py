# Braid, Apache-2.0.
"""Builds the peers that have no current package: fetch_peers.py nats|rmqtt --cache DIRECTORY.

It works like tests/clients/prepare.py, so a second run uses what the first one built.
"""

import os
import pathlib
import re
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/clients"))
import prepare

NATS_VERSION = "2.15.3"
RMQTT_VERSION = "0.24.0"
RMQTT_PLUGINS = ("acl", "counter", "session-storage", "cluster-raft")
RMQTT_LIBRARIES = ("conf", "net")


def build_nats(target: pathlib.Path) -> None:
    module = f"github.com/nats-io/nats-server/v2@v{NATS_VERSION}"
    prepare.run("go", "install", module, cwd=target, GOBIN=str(target), CGO_ENABLED="0")


def is_needed(section: str) -> bool:
    """Tells whether a section of rmqttd's manifest stays. Its bridges and other plugins would triple the build time."""
    plugin = re.match(r"\[(?:dependencies|package\.metadata\.plugins)\.rmqtt-([\w-]+)\]", section)
    return not plugin or plugin[1] in RMQTT_PLUGINS + RMQTT_LIBRARIES


def use_installed_protoc(source: pathlib.Path) -> str:
    """Writes a crate that takes the place of the one that compiles protoc, and returns the manifest lines for it."""
    crate = source / "protoc"
    (crate / "src").mkdir(parents=True)
    (crate / "Cargo.toml").write_text('[package]\nname = "protobuf-src"\nversion = "1.1.0"\nedition = "2021"\n')
    (crate / "src/lib.rs").write_text(
        f'pub fn protoc() -> std::path::PathBuf {{ "{shutil.which("protoc")}".into() }}\n'
        'pub fn include() -> std::path::PathBuf { "/usr/include".into() }\n'
    )
    return '\n[patch.crates-io]\nprotobuf-src = { path = "protoc" }\n'


def build_rmqtt(target: pathlib.Path) -> None:
    prepare.run("cargo", "info", "--quiet", f"rmqttd@{RMQTT_VERSION}", cwd=target)
    home = pathlib.Path(os.environ.get("CARGO_HOME", pathlib.Path.home() / ".cargo"))
    source = target / "source"
    shutil.copytree(next(home.glob(f"registry/src/*/rmqttd-{RMQTT_VERSION}")), source)
    manifest = source / "Cargo.toml"
    sections = re.split(r"^(?=\[)", manifest.read_text(), flags=re.MULTILINE)
    text = re.sub(r' *"redis(-cluster)?",\n', "", "".join(filter(is_needed, sections)))
    manifest.write_text(text + use_installed_protoc(source))
    prepare.run("cargo", "build", "--release", cwd=source)
    shutil.copy(source / "target/release/rmqttd", target)
    shutil.rmtree(source)


if __name__ == "__main__":
    PINS = ["../../bench/peers/fetch_peers.py"]
    prepare.KINDS["nats"] = (build_nats, PINS, ["go"])
    prepare.KINDS["rmqtt"] = (build_rmqtt, PINS, ["cargo", "protoc"])
    sys.exit(prepare.main())
