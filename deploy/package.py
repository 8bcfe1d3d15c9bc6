#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Makes a .deb, a tar, a container image and the symbols of a built broker; `./dev package` calls it. It needs neither root nor a
# container daemon, and runs nothing of the architecture that it packs for: man pages, completion and the list of Debian's
# packages come from this machine's own build.
#
#   package.py --braid BINARY --into DIRECTORY [--foreign ARCHITECTURE BINARY ROOT] [--revision N] [--compression 1..9]
#              [--cache DIRECTORY] [deb] [tar] [image] [symbols]
import argparse
import functools
import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import shutil
import string
import subprocess
import tarfile
import tempfile

import libraries

HERE = pathlib.Path(__file__).resolve().parent
# Debian's name, which images have too: the GNU triplet, and where programs look for the dynamic loader.
ARCHITECTURES = {"amd64": ("x86_64-linux-gnu", "lib64/ld-linux-x86-64.so.2"),
                 "arm64": ("aarch64-linux-gnu", "lib/ld-linux-aarch64.so.1")}
COMPLETIONS = {"bash": "bash-completion/completions/braid", "zsh": "zsh/vendor-completions/_braid",
               "fish": "fish/vendor_completions.d/braid.fish"}
IMAGE_USER = 10001
# Of every file in every package, so that the same binary makes the same bytes.
MODIFIED = int(os.environ.get("SOURCE_DATE_EPOCH", 1_700_000_000))


def output(*command, **options):
    return subprocess.run(list(map(str, command)), check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def put(path, content, mode=0o644):
    """`content`: a text, bytes, or the path of a file."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if isinstance(content, pathlib.Path):
        content = content.read_bytes()
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    path.chmod(mode)


def archive(tree, owners={}):
    """The bytes of a tar of all that is in `tree`, which is root's but for `owners`."""
    def neutral(entry):
        entry.uid = entry.gid = owners.get(entry.name, 0)
        entry.uname = entry.gname = ""
        entry.mtime = MODIFIED
        return entry

    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for path in sorted(tree.iterdir()):
            tar.add(path, path.name, filter=neutral)
    return packed.getvalue()


def zipped(content, level=6):
    return gzip.compress(content, level, mtime=0)


class Build:
    """A broker of some architecture, and the tree of Debian that it was built against."""

    def __init__(self, native, architecture, binary, root, scratch, cache):
        self.newer_root = cache / f"debian13-{architecture}"
        self.native, self.architecture, self.root = native, architecture, root
        self.triplet, self.loader = ARCHITECTURES[architecture]
        self.version = re.search(r"\d+(\.\d+)+", output(native, "version")).group()
        self.binary = scratch / "braid"
        # gdb and addr2line find the symbols under this name next to the binary.
        self.symbols = scratch / "braid.debug"
        output(f"{self.triplet}-objcopy", "--only-keep-debug", "--compress-debug-sections", binary, self.symbols)
        output(f"{self.triplet}-objcopy", "--strip-all", f"--add-gnu-debuglink={self.symbols}", binary, self.binary)

    @functools.cached_property
    def libraries(self):
        libraries.fetch_newer(self.architecture, self.newer_root)
        return libraries.Libraries(self.binary, self.triplet, self.root, self.newer_root)

    def put_documents(self, share):
        put(share / "doc/braid/copyright", HERE.parent / "LICENSE")
        for header in sorted((HERE.parent / "include/braid").glob("*.hpp")):
            if header.name != "built_in.hpp":
                put(share.parent / "include/braid" / header.name, header)
        for shell, path in COMPLETIONS.items():
            put(share / path, output(self.native, "completion", shell))
        (share / "man/man1").mkdir(parents=True)
        output(self.native, "man", share / "man/man1")
        for page in list((share / "man/man1").iterdir()):
            put(page.with_name(page.name + ".gz"), zipped(page.read_bytes()))
            page.unlink()

    def put_libraries(self, folder, share):
        """With their licences. Returns what dpkg knows of each package that they are from."""
        for name, path in self.libraries.paths.items():
            put(folder / name, path, 0o755)
        for plugin in self.libraries.mysql_plugins:
            put(folder / "libmariadb3/plugin" / plugin.name, plugin, 0o755)
        return self.libraries.copy_licences(share)


def authorities():
    """Mozilla's, and none that somebody has added to this machine."""
    return b"".join(path.read_bytes() for path in sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").iterdir()))


def make_deb(build, tree, options):
    version = f"{build.version}-{options.revision}"
    put(tree / "debian/control", "")  # dpkg-shlibdeps asks for one
    needed = output("dpkg-shlibdeps", "-O", build.native, cwd=tree, stderr=subprocess.DEVNULL).partition("=")[2].strip()
    shutil.rmtree(tree / "debian")

    put(tree / "usr/bin/braid", build.binary, 0o755)
    put(tree / "etc/braid/braid.yaml", HERE / "debian/braid.yaml")
    put(tree / "lib/systemd/system/braid.service", HERE / "debian/braid.service")
    build.put_documents(tree / "usr/share")
    kibibytes = sum(path.stat().st_size for path in tree.rglob("*")) // 1024
    put(tree / "DEBIAN/control", string.Template((HERE / "debian/control").read_text()).substitute(
        version=version, architecture=build.architecture, kibibytes=kibibytes, libraries=needed))
    put(tree / "DEBIAN/conffiles", "/etc/braid/braid.yaml\n")
    for script in ("postinst", "prerm", "postrm"):
        put(tree / "DEBIAN" / script, HERE / "debian" / script, 0o755)
    made = options.into / f"braid_{version}_{build.architecture}.deb"
    output("dpkg-deb", "--root-owner-group", "-Zgzip", f"-z{options.compression}", "--build", tree, made,
           env=dict(os.environ, SOURCE_DATE_EPOCH=str(MODIFIED)))
    return made


def make_tar(build, tree, options):
    """For any Linux: it brings its own C library, and so has to start by its own loader."""
    top = tree / f"braid-{build.version}"
    put(top / "libexec/braid", build.binary, 0o755)
    put(top / "bin/braid", f"""#!/bin/sh
top=$(dirname "$(readlink -f "$0")")/..
# The libraries look for CA certificates only where Debian has them. The system's come before the tar's.
for file in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem /etc/ssl/cert.pem \\
  "$top/share/braid/ca-certificates.crt"; do
  [ -r "$file" ] && break
done
export SSL_CERT_FILE="${{SSL_CERT_FILE:-$file}}"
exec "$top/lib/{os.path.basename(build.loader)}" --library-path "$top/lib" "$top/libexec/braid" "$@"
""", 0o755)
    build.put_libraries(top / "lib", top / "share")
    build.put_documents(top / "share")
    put(top / "share/braid/ca-certificates.crt", authorities())
    for name in ("braid.yaml", "braid.service"):
        put(top / "share/braid" / name, HERE / "debian" / name)
    made = options.into / f"braid-{build.version}-linux-{build.architecture}.tar.gz"
    put(made, zipped(archive(tree), options.compression))
    return made


def image_layer(build, tree):
    """The broker, its libraries and a user: no shell, no package manager."""
    put(tree / "usr/bin/braid", build.binary, 0o755)
    put(tree / "usr/share/doc/braid/copyright", HERE.parent / "LICENSE")
    # Where scanners look for what is in an image without dpkg.
    for package, status in build.put_libraries(tree / "usr/lib" / build.triplet, tree / "usr/share").items():
        put(tree / "var/lib/dpkg/status.d" / package,
            re.sub(r"(?m)^Architecture: .*", f"Architecture: {build.architecture}", status))
    # Scanners compare all packages with this release, so they may report what Debian 12 has fixed in its own.
    put(tree / "etc/os-release", 'ID=debian\nVERSION_ID="13"\nVERSION_CODENAME=trixie\nPRETTY_NAME="Debian GNU/Linux 13"\n')
    (tree / build.loader).parent.mkdir()
    (tree / build.loader).symlink_to(f"../usr/lib/{build.triplet}/{os.path.basename(build.loader)}")
    put(tree / "usr/lib/ssl/cert.pem", authorities())
    put(tree / "etc/ssl/certs/ca-certificates.crt", tree / "usr/lib/ssl/cert.pem")  # where libcurl looks
    put(tree / "etc/passwd", f"braid:x:{IMAGE_USER}:{IMAGE_USER}::/var/lib/braid:/nonexistent\n")
    put(tree / "etc/group", f"braid:x:{IMAGE_USER}:\n")
    for folder, mode in (("var/lib/braid", 0o700), ("tmp", 0o1777)):
        (tree / folder).mkdir()
        (tree / folder).chmod(mode)
    return archive(tree, {"var/lib/braid": IMAGE_USER})


def make_image(build, tree, options):
    """An OCI image layout in a tar, with the manifest.json that older versions of `docker load` ask for."""
    layout = tree / "layout"

    def blob(kind, content):
        content = content if isinstance(content, bytes) else json.dumps(content).encode()
        digest = hashlib.sha256(content).hexdigest()
        put(layout / "blobs/sha256" / digest, content)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(content)}

    files = image_layer(build, tree / "root")
    platform = {"os": "linux", "architecture": build.architecture}
    # Loopback is of no use in a container. So clients have to log in.
    binds = [f"BRAID_LISTENERS__{name}__BIND=0.0.0.0" for name in ("MQTT", "KAFKA", "AMQP", "HTTP")]
    layer = blob("layer.v1.tar+gzip", zipped(files, options.compression))
    config = blob("config.v1+json", {
        **platform,
        "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(files).hexdigest()]},
        "config": {"Entrypoint": ["/usr/bin/braid"], "Cmd": ["serve"], "User": f"{IMAGE_USER}:{IMAGE_USER}",
                   "Env": ["PATH=/usr/bin", "BRAID_STORAGE__PATH=/var/lib/braid", *binds],
                   "ExposedPorts": {f"{port}/tcp": {} for port in (1883, 5672, 8080, 9092)},
                   "Volumes": {"/var/lib/braid": {}},
                   "Labels": {"org.opencontainers.image.version": build.version,
                              "org.opencontainers.image.licenses": "Apache-2.0"}}})
    manifest = blob("manifest.v1+json", {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                                         "config": config, "layers": [layer]})
    name = f"braid:{build.version}"
    names = {"org.opencontainers.image.ref.name": build.version, "io.containerd.image.name": f"docker.io/library/{name}"}
    put(layout / "oci-layout", json.dumps({"imageLayoutVersion": "1.0.0"}))
    put(layout / "index.json",
        json.dumps({"schemaVersion": 2, "manifests": [{**manifest, "platform": platform, "annotations": names}]}))
    path_of = lambda descriptor: "blobs/" + descriptor["digest"].replace(":", "/")
    put(layout / "manifest.json", json.dumps([{"Config": path_of(config), "RepoTags": [name], "Layers": [path_of(layer)]}]))
    made = options.into / f"braid-{build.version}-image-{build.architecture}.tar"
    put(made, archive(layout))
    return made


def make_symbols(build, tree, options):
    """The symbols and line tables that the binary in the other packages was stripped of."""
    put(tree / build.symbols.name, build.symbols)
    made = options.into / f"braid-{build.version}-symbols-{build.architecture}.tar.gz"
    put(made, zipped(archive(tree), options.compression))
    return made


KINDS = {"deb": make_deb, "tar": make_tar, "image": make_image, "symbols": make_symbols}


def main():
    absolute = lambda text: pathlib.Path(text).resolve()
    parser = argparse.ArgumentParser()
    parser.add_argument("--braid", required=True, type=absolute)
    parser.add_argument("--into", required=True, type=absolute)
    parser.add_argument("--foreign", nargs=3, metavar=("ARCHITECTURE", "BINARY", "ROOT"))
    parser.add_argument("--cache", type=absolute, help="keeps the libraries of Debian 13; by default they are fetched anew")
    parser.add_argument("--revision", default=1, type=int, help="of the .deb")
    parser.add_argument("--compression", default=6, type=int, choices=range(1, 10), help="gzip's level")
    parser.add_argument("kinds", nargs="*", choices=[[], *KINDS])
    options = parser.parse_args()
    architecture, binary, root = options.foreign or (output("dpkg", "--print-architecture").strip(), options.braid, "/")

    os.umask(0o022)
    options.into.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        build = Build(options.braid, architecture, binary, absolute(root), absolute(scratch),
                      options.cache or absolute(scratch))
        for kind in options.kinds or KINDS:
            print(KINDS[kind](build, absolute(scratch) / kind, options))


if __name__ == "__main__":
    main()
