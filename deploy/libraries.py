# Braid, Apache-2.0.
"""Finds the libraries that the tar and the image carry, with their licences and package records.

The broker is built on Debian 12, whose librdkafka cannot log in to Kafka 4 by SCRAM and whose libssh2 lacks the
algorithms of today's SSH servers. So a library comes from Debian 13 if that has the same soname among the packages
below, and otherwise from the system that the broker was built against.
"""

import pathlib
import re
import shutil
import subprocess
import tempfile

# These bring the newer C library and whatever else they depend on.
NEWER_PACKAGES = ("libcurl4t64", "librdkafka1", "libldap2", "libjq1", "libpq5", "libstdc++6")
# The broker loads these when a setting, connector or rule needs them.
LOADED_AT_FIRST_USE = (
    "libcurl.so.4",
    "libhiredis.so.0.14",
    "libjq.so.1",
    "libldap.so.2",
    "libmariadb.so.3",
    "libmongoc-1.0.so.0",
    "libnats.so.3.4",
    "libpq.so.5",
    "librdkafka.so.1",
)


def output(*command: object) -> str:
    return subprocess.run(list(map(str, command)), check=True, stdout=subprocess.PIPE, text=True).stdout


def fetch_newer(architecture: str, root: pathlib.Path) -> None:
    """Unpacks Debian 13's packages into `root`, unless it exists, and keeps their archives there."""
    if root.exists():
        return
    root.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=root.parent) as scratch:
        fetched = pathlib.Path(scratch, "root")
        output(
            "mmdebstrap",
            "--quiet",
            "--mode=chrootless",
            "--variant=extract",
            "--skip=essential/unlink,cleanup/apt",
            f"--architectures={architecture}",
            f"--include={' '.join(NEWER_PACKAGES)}",
            "trixie",
            fetched,
        )
        fetched.rename(root)


class Libraries:
    """The libraries that a binary needs, with its loader, by soname."""

    def __init__(self, binary: pathlib.Path, triplet: str, built_root: pathlib.Path, newer_root: pathlib.Path) -> None:
        self.newer_root = newer_root
        folders = [root / prefix / triplet for root in (newer_root, built_root) for prefix in ("lib", "usr/lib")]

        def find(name: str) -> pathlib.Path:
            return next(folder / name for folder in folders if (folder / name).exists())

        # MySQL 8 lets nobody in without one of these.
        self.mysql_plugins = sorted((built_root / "usr/lib" / triplet / "libmariadb3/plugin").iterdir())
        self.paths = {name: find(name) for name in LOADED_AT_FIRST_USE}
        unread = [binary, *self.mysql_plugins, *self.paths.values()]
        while unread:
            for name in re.findall(r"NEEDED\s+(\S+)", output(f"{triplet}-objdump", "-p", unread.pop())):
                if name not in self.paths:
                    self.paths[name] = find(name)
                    unread.append(self.paths[name])

    def copy_licences(self, share: pathlib.Path) -> dict[str, str]:
        """Returns the record of each package that the libraries are from, as in dpkg's status file."""
        records = {}
        for root, packages in (
            (pathlib.Path("/"), self._installed_packages()),
            (self.newer_root, self._newer_packages()),
        ):
            for package, record in packages.items():
                (share / "doc" / package).mkdir(parents=True, exist_ok=True)
                shutil.copyfile(root / "usr/share/doc" / package / "copyright", share / "doc" / package / "copyright")
                records[package] = record
        shutil.copytree("/usr/share/common-licenses", share / "common-licenses")
        return records

    def _names(self, *, are_newer: bool) -> list[str]:
        return [name for name, path in self.paths.items() if path.is_relative_to(self.newer_root) == are_newer]

    def _installed_packages(self) -> dict[str, str]:
        # One pattern for all, because dpkg walks through every file of the machine for each pattern.
        lines = output("dpkg-query", "--search", "*-linux-gnu/lib*").splitlines()
        native = output("dpkg", "--print-architecture").strip()
        packages: set[str] = set()
        for name in self._names(are_newer=False):
            owners = "\n".join(line for line in lines if line.endswith(f"-linux-gnu/{name}"))
            if not owners:
                raise SystemExit(f"no package of Debian has {name}")
            packages.update(re.findall(rf"^([^:\s]+)(?::{native})?: ", owners, re.MULTILINE))
        return {package: output("dpkg-query", "--status", f"{package}:{native}") for package in sorted(packages)}

    def _newer_packages(self) -> dict[str, str]:
        wanted = set(self._names(are_newer=True))
        records = {}
        for archive in sorted((self.newer_root / "var/cache/apt/archives").glob("*.deb")):
            if wanted & set(re.findall(r"-linux-gnu/([^/\s]+)", output("dpkg-deb", "--contents", archive))):
                first, _, rest = output("dpkg-deb", "--field", archive).partition("\n")
                records[first.removeprefix("Package: ")] = f"{first}\nStatus: install ok installed\n{rest}"
        return records
