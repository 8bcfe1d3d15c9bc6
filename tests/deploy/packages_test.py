# Braid, Apache-2.0.
#
# What `./dev package` makes, used as its users would. Packages listen on the usual ports and on all addresses, so the
# tests run in a network of their own that has nothing but loopback.
import base64
import ctypes
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.request

import yaml

DEPLOY = pathlib.Path(__file__).resolve().parents[2] / "deploy"
BINARY = os.environ["BRAID_BINARY"]
IS_ROOT = os.geteuid() == 0
IS_LONG = "BRAID_LONG" in os.environ
PASSWORD = "correct horse"
CLONE_NEWNET, CLONE_NEWUSER, CLONE_NEWUTS = 0x40000000, 0x10000000, 0x04000000
unshare = ctypes.CDLL(None).unshare
scratch = None


def run(*command, **options):
    done = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == 0, f"{command}: {done.stdout}"
    return done.stdout


def package(*arguments):
    return run(DEPLOY / "package.py", "--braid", BINARY, "--into", scratch, "--cache", scratch, "--compression", 1, *arguments).split()


def setUpModule():
    global scratch, deb, tar, image, symbols
    scratch = pathlib.Path(tempfile.mkdtemp(prefix="braid-packages-"))
    unittest.addModuleCleanup(shutil.rmtree, scratch)
    scratch.chmod(0o755)
    deb, tar, image, symbols = package()
    if IS_LONG and IS_ROOT:
        # While there is a network: a fresh Debian, and what the package depends on in its cache.
        run("mmdebstrap", "--variant=minbase", "--skip=cleanup/apt", "bookworm", scratch / "debian")
        shutil.copy(deb, scratch / "debian/tmp/first.deb")
        run("chroot", scratch / "debian", "apt-get", "install", "-y", "--download-only", "/tmp/first.deb")

    user, group = os.geteuid(), os.getegid()
    if unshare(CLONE_NEWNET | (0 if IS_ROOT else CLONE_NEWUSER)) != 0:
        raise unittest.SkipTest("the packages were made, but this machine gives no network namespace to try them in")
    if not IS_ROOT:
        for name, text in (("setgroups", "deny"), ("uid_map", f"0 {user} 1"), ("gid_map", f"0 {group} 1")):
            pathlib.Path("/proc/self", name).write_text(text)
    run(shutil.which("ip", path="/usr/sbin:/usr/bin"), "link", "set", "lo", "up")


def get(url):
    """Nothing unless it is answered with 200."""
    login = {"Authorization": "Basic " + base64.b64encode(f"admin:{PASSWORD}".encode()).decode()}
    try:
        with urllib.request.urlopen(urllib.request.Request(url, headers=login), timeout=5) as answer:
            return answer.read().decode()
    except OSError:
        return None


class Case(unittest.TestCase):
    def start(self, *command, **options):
        self.log = tempfile.NamedTemporaryFile("r", dir=scratch, delete=False)
        self.addCleanup(self.log.close)
        with open(self.log.name, "a") as log:
            process = subprocess.Popen(list(map(str, command)), stdout=log, stderr=log, **options)
        self.addCleanup(lambda: (process.kill(), process.wait()))
        return process

    def await_that(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            if time.monotonic() > deadline:
                self.fail(self.log.read())
            time.sleep(0.05)

    def serve(self, *command, **options):
        process = self.start(*command, **options)
        self.await_that(lambda: get("http://127.0.0.1:8080/readyz"))
        return process

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(60), 0)


class Tar(Case):
    def test_it_serves_from_anywhere_with_no_library_of_this_machine(self):
        (home := scratch / "a folder").mkdir()
        run("tar", "-C", home, "--strip-components=1", "-xf", tar)
        (link := scratch / "braid").symlink_to(home / "bin/braid")
        broker = self.serve(link, "serve", "--set", f"storage.path={home}/data")
        run(link, "topic", "create", "sensors")
        loaded = re.findall(r" (/.*\.so.*)", pathlib.Path(f"/proc/{broker.pid}/maps").read_text())
        self.assertEqual({os.path.dirname(path) for path in loaded}, {str(home / "lib")})
        environment = dict(each.split("=", 1) for each in pathlib.Path(f"/proc/{broker.pid}/environ").read_text().split("\0") if each)
        self.assertIn("BEGIN CERTIFICATE", pathlib.Path(environment["SSL_CERT_FILE"]).read_text())
        self.assertIn("BEGIN CERTIFICATE", (home / "share/braid/ca-certificates.crt").read_text())
        self.assertTrue((home / "lib/libmariadb3/plugin/caching_sha2_password.so").exists())
        # The function jq starts the program once more, through the tar's loader.
        rule = {"name": "r", "sql": "SELECT jq('.a + 1', payload) AS b FROM \"t\"",
                "tests": [{"message": {"topic": "t", "payload": '{"a": 1}'}, "rows": [{"b": [2]}]}]}
        run(link, "rule", "test", "-", input=yaml.safe_dump(rule))
        self.stop(broker)


class Symbols(Case):
    def test_the_binary_is_stripped_and_the_separate_file_names_its_addresses(self):
        run("dpkg-deb", "--extract", deb, home := scratch / "stripped")
        binary = home / "usr/bin/braid"
        self.assertNotRegex(run("readelf", "--sections", "--wide", binary), r"\.symtab|\.debug_")
        address = re.search(r"^(\w+) [Tt] _ZN5braid6Router7publishE\w+$", run("nm", BINARY), re.M)[1]
        name_it = lambda: run("addr2line", "--functions", "--demangle", "--exe", binary, address)
        self.assertNotIn("Router::publish", name_it())
        run("tar", "-C", binary.parent, "-xf", symbols)
        self.assertIn("Router::publish", name_it())
        # Only the optimized build has line numbers.
        if ".debug_line" in run("readelf", "--sections", "--wide", BINARY):
            self.assertRegex(name_it(), r"router_delivery\.cpp:\d+")


class Image(Case):
    """umoci reads the image and checks its digests; chroot stands in for the container's runtime."""

    def unpack(self, name):
        (home := scratch / name).mkdir()
        run("tar", "-C", home, "-xf", image)
        self.version = run("umoci", "list", "--layout", home).strip()
        run("umoci", "unpack", *([] if IS_ROOT else ["--rootless"]), "--image", f"{home}:{self.version}", home / "bundle")
        self.process = json.loads((home / "bundle/config.json").read_text())["process"]
        self.environment = dict(each.split("=", 1) for each in self.process["env"])
        return home / "bundle/rootfs"

    def entrypoint(self, root):
        user = ["--userspec={uid}:{gid}".format(**self.process["user"])] if IS_ROOT else []
        return [shutil.which("chroot", path="/usr/sbin"), *user, root, *self.process["args"]]

    def assert_client_libraries_load(self):
        """There is no server for them here: each gets as far as saying so."""
        examples = [(DEPLOY.parent / f"docs/reference/connectors/{each}.yaml").read_text()
                    for each in ("webhook", "postgresql", "mysql", "redis", "mongodb", "nats", "kafka")]
        file = [yaml.safe_load(re.sub(r"\$\{(env|file):.*?\}", "x", each)) | {"name": str(i), "timeout": "1s"} for i, each in enumerate(examples)]
        said = subprocess.run([BINARY, "connect", "probe", "-", "-o", "json"], input=yaml.safe_dump({"connectors": file}), text=True,
                              capture_output=True, env={"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD})
        self.assertEqual(len(json.loads(said.stdout)), len(examples))
        self.assertNotIn("install", said.stdout)

    def test_its_libraries_are_new_enough_for_kafka_4_and_current_ssh_servers(self):
        root = self.unpack("versions")
        for package, least in (("librdkafka1", "2.6.1"), ("libssh2-1t64", "1.11")):
            version = re.search(r"(?m)^Version: (.*)", (root / "var/lib/dpkg/status.d" / package).read_text())[1]
            run("dpkg", "--compare-versions", version, "ge", least)
            self.assertTrue((root / "usr/share/doc" / package / "copyright").exists())

    def test_it_serves_as_its_own_user_and_asks_for_a_log_in(self):
        root = self.unpack("image")
        self.assertEqual(self.process["user"]["uid"], 10001)
        broker = self.serve(*self.entrypoint(root), env={**self.environment, "BRAID_SECURITY__ADMIN_PASSWORD": PASSWORD,
                                                         "BRAID_EXTENSIONS": "[connect]"})
        self.assert_client_libraries_load()
        run("mosquitto_pub", "-h", "127.0.0.2", "-u", "admin", "-P", PASSWORD, "-q", "1", "-t", "a", "-m", "b")
        self.assertRaisesRegex(AssertionError, "not authori", run, "mosquitto_pub", "-t", "a", "-m", "b")
        self.stop(broker)
        self.assertTrue((root / "var/lib/braid/catalog.db").exists())

    def test_the_pods_of_the_stateful_set_form_a_cluster(self):
        objects = {each["kind"]: each for each in yaml.safe_load_all((DEPLOY / "kubernetes/braid.yaml").read_text()) if each["metadata"]["name"] == "braid"}
        pods = objects["StatefulSet"]["spec"]
        container = pods["template"]["spec"]["containers"][0]
        addresses = [f"127.0.0.{10 + number}" for number in range(pods["replicas"])]
        for number, address in enumerate(addresses):
            # What the kubelet and the cluster's DNS would do.
            root = self.unpack(f"pod-{number}")
            (root / "etc/hosts").write_text("".join(
                f"{each} braid-{at}.{objects['Service']['metadata']['name']}.plant.svc\n" for at, each in enumerate(addresses)))
            (root / "etc/braid").mkdir()
            (root / "etc/braid/cluster-secret").write_text("0123456789abcdef" * 3)
            (root / "etc/braid/admin-password").write_text(PASSWORD)
            known = {"metadata.name": f"braid-{number}", "metadata.namespace": "plant", "requests.cpu": "1",
                     "metadata.labels['apps.kubernetes.io/pod-index']": str(number)}
            given = self.environment
            for each in container["env"]:
                for source in each.get("valueFrom", {}).values():
                    each = {**each, "value": known[source.get("fieldPath") or source["resource"]]}
                given[each["name"]] = re.sub(r"\$\((\w+)\)", lambda name: given[name[1]], each["value"])
            # Here they share a network, so each has one address of it for all.
            self.start(*self.entrypoint(root), env={name: text.replace("0.0.0.0", address) for name, text in given.items()},
                       preexec_fn=lambda: unshare(CLONE_NEWUTS) == 0 and socket.sethostname(f"braid-{number}"))

        self.assertEqual(container["image"], f"braid:{self.version}")
        # A node of a cluster reads its journals when the startup probe has had its answer.
        patience_s = lambda probe: probe.get("periodSeconds", 10) * probe.get("failureThreshold", 3)
        self.assertGreaterEqual(patience_s(container["livenessProbe"]), patience_s(container["startupProbe"]))
        ports = {each["name"]: each["containerPort"] for each in container["ports"]}
        for address in addresses:
            for probe in (container[kind + "Probe"]["httpGet"] for kind in ("startup", "liveness", "readiness")):
                self.await_that(lambda: get(f"http://{address}:{ports[probe['port']]}{probe['path']}"))
        cluster = lambda: json.loads(get(f"http://{addresses[0]}:8080/api/v1/cluster") or "{}")
        self.await_that(lambda: cluster().get("state") == "healthy")
        self.assertEqual([node["id"] for node in cluster()["nodes"]], [0, 1, 2])


class Deb(Case):
    def test_each_setting_that_its_file_suggests_is_one(self):
        run("dpkg-deb", "--extract", deb, root := scratch / "deb")
        etc = root / "etc/braid"
        for name in ("admin-password", "secret"):
            (etc / name).write_text("0123456789abcdef" * 3)
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=a", "-keyout", etc / "broker.key",
            "-out", etc / "broker.pem")
        text = re.sub(r"(?m)^#(?=\w)", "", (etc / "braid.yaml").read_text())
        (etc / "braid.yaml").write_text(text.replace("/etc/braid", str(etc)))
        run(root / "usr/bin/braid", "serve", "--check", "--config", etc / "braid.yaml")

    @unittest.skipUnless(shutil.which("systemd-analyze"), "there is no systemd here")
    def test_systemd_has_no_complaint_about_its_unit(self):
        run("dpkg-deb", "--extract", deb, root := scratch / "unit")
        unit = root / "lib/systemd/system/braid.service"
        unit.write_text(unit.read_text().replace("=/usr/bin/", f"={root}/usr/bin/"))
        verified = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True)
        self.assertEqual((verified.returncode, [line for line in verified.stderr.splitlines() if "braid" in line]), (0, []))

    @unittest.skipUnless(IS_LONG, "fetches a Debian: ./dev test long packages")
    def test_it_is_installed_started_upgraded_with_its_data_and_removed(self):
        self.assertTrue(IS_ROOT, "this one needs root")
        root = scratch / "debian"
        inside = lambda *command: run("chroot", root, *command, env={"PATH": "/usr/sbin:/usr/bin", "DEBIAN_FRONTEND": "noninteractive"})
        wanted = root / "etc/systemd/system/multi-user.target.wants/braid.service"
        settings = root / "etc/braid/braid.yaml"

        def start_unit():
            unit = dict(re.findall(r"(?m)^(\w+)=(.*)", (root / "lib/systemd/system/braid.service").read_text()))
            return self.serve("chroot", f"--userspec={unit['User']}:{unit['Group']}", root, *shlex.split(unit["ExecStart"]),
                              env={"PATH": "/usr/sbin"})

        inside("apt-get", "install", "-y", "/tmp/first.deb")
        self.assertTrue(wanted.is_symlink())
        self.assertTrue((root / "usr/share/man/man1/braid.1.gz").exists())
        self.assertTrue((root / "usr/include/braid/extension.hpp").exists())
        self.assertTrue((root / "usr/include/braid/actor.hpp").exists())
        broker = start_unit()
        inside("braid", "topic", "create", "sensors")
        run("mosquitto_pub", "-q", "1", "-t", "sensors/kitchen", "-m", "21.5")
        self.assertEqual(inside("stat", "-c", "%U %a", "/var/lib/braid"), "braid 700\n")

        settings.write_text(settings.read_text() + "log.level: warn\n")
        shutil.copy(package("--revision", "2", "deb")[0], root / "tmp/second.deb")
        inside("apt-get", "install", "-y", "/tmp/second.deb")
        self.assertRegex(inside("dpkg-query", "--show", "braid"), r"-2$")
        self.assertIn("\nlog.level: warn", settings.read_text())
        self.stop(broker)
        broker = start_unit()
        self.assertEqual(run("kcat", "-C", "-q", "-e", "-b", "127.0.0.1", "-t", "sensors", "-K", "="), "sensors/kitchen=21.5\n")
        self.stop(broker)

        inside("apt-get", "remove", "-y", "braid")
        self.assertEqual([(root / "usr/bin/braid").exists(), settings.exists()], [False, True])
        self.assertIn("/var/lib/braid is left there", inside("apt-get", "purge", "-y", "braid"))
        self.assertEqual([wanted.is_symlink(), settings.exists(), (root / "var/lib/braid/catalog.db").exists()],
                         [False, False, True])
