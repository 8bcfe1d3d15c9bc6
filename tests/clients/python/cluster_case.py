# Braid, Apache-2.0.
#
# What the tests of a cluster share: real processes, each with ports and a directory of its own, and their operator.
import base64
import contextlib
import ctypes
import fcntl
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import unittest
import urllib.error
import urllib.request
import warnings

import launch
from broker import HOST, eventually
from namespaces import shell
from tls_case import PATIENCE_S, run

SECRET = "cluster.secret=long enough not to be guessed"


class Node(launch.Broker):
    def __init__(self, case, number, *settings):
        super().__init__(os.environ["BRAID_BINARY"], [f"node.id={number}", "node.loops=2", *settings], case.HAS_TLS)
        self.case, self.id, self.held_for_nodes = case, number, launch.Ports()
        self.ports["cluster"] = self.held_for_nodes.numbers[0]
        self.address, self.data = f"{HOST}:{self.ports['cluster']}", self.directory / "data"

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def tries(self, *words, **options):
        return run(self.binary, *words, "--broker", f"{self.host}:{self.ports['http']}", env={**os.environ, **self.case.login}, **options)

    def braid(self, *words, **options):
        """The answer of a command that has to succeed."""
        done = self.tries(*words, "-o", "json", **options)
        self.case.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def tells(self, *words):
        """Its first answer to a question. While it restarts, or misses a leader, it gives none."""
        return json.loads(eventually(lambda: self.tries(*words, "-o", "json").stdout, lambda: self.tries(*words).stderr))

    def on_data(self, *words):
        return run(self.binary, *words, "--set", f"storage.path={self.data}")

    def topics(self):
        return {each["name"] for each in self.tells("topic", "list") if not each["internal"]}

    def probe(self, path):
        try:
            return urllib.request.urlopen(f"http://{self.host}:{self.ports['http']}{path}", timeout=PATIENCE_S).status
        except urllib.error.HTTPError as refusal:
            return refusal.code
        except (ConnectionError, urllib.error.URLError):
            return None  # a node that loses the shards starts anew, and lets its clients go

    def metrics(self):
        return self.open("/metrics").read().decode()

    def listens(self, protocol):
        with socket.socket() as probe:
            return probe.connect_ex((self.host, self.ports[protocol])) == 0

    def figure_of_shards(self, what):
        return self.figure("shards_" + what)

    def figure(self, name):
        return int(re.search(f"^braid_{re.escape(name)} (.*)", self.metrics(), re.M)[1])

    def status(self):
        """As `braid cluster status`, which takes a process each time."""
        return self.get("/api/v1/cluster")

    def open(self, path):
        request = urllib.request.Request(f"http://{self.host}:{self.ports['http']}{path}")
        if login := self.case.login:
            request.add_header("Authorization", "Basic " + base64.b64encode(f"{login['BRAID_USER']}:{login['BRAID_PASSWORD']}".encode()).decode())
        return urllib.request.urlopen(request, timeout=PATIENCE_S)

    def get(self, path):
        """None while it starts anew."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            return json.load(self.open(path))

    def leads(self):
        """Whether it leads shard 0, and runs the cluster's services."""
        said = self.text()[self.logged:]
        began, ended = said.rfind("and runs the cluster's services"), max(map(said.rfind, ("starts again from its journals", "no longer runs the cluster's services")))
        has_grown = 0 <= said.find("; ready") < said.find("cluster on")
        return self.runs() and (began > ended if began != ended else has_grown)

    def says(self, words):
        """Since its last start."""
        eventually(lambda: words in self.text()[self.logged:], lambda: f"node {self.id} says '{words}':\n{self.text()[-3000:]}")

    def has_written(self, value):
        """A majority need not include it, even while it is in sync."""
        def finds():
            with contextlib.suppress(FileNotFoundError):
                return any(value.encode() in path.read_bytes() for path in self.data.glob("journal/*/*.journal"))

        eventually(finds, f"node {self.id} has '{value}'", pause_s=0.1)

    def ends_with(self, words):
        self.says(words)
        self.case.assertEqual(self.process.wait(PATIENCE_S), 1)

    def binary_of(self, oldest, newest, original=None):
        """Returns a copy of the binary that speaks these versions of the cluster protocol (cluster/nodes/traits.cpp)."""
        words = b" are the versions of the protocol between Braid's nodes"
        with open(original or self.binary, "rb") as own:
            before, _, behind = own.read().partition(words)
        copy, versions = self.directory / f"braid-{newest}", b"%02d to %02d" % (oldest, newest)
        copy.write_bytes(before[:-len(versions)] + versions + words + behind)
        shutil.copymode(self.binary, copy)
        return copy

    def peak_mib(self):
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1]) >> 10

    @contextlib.contextmanager
    def without_its_second_loop(self):
        """That stands still meanwhile."""
        threads = pathlib.Path(f"/proc/{self.process.pid}/task").iterdir()
        loop = min(int(it.name) for it in threads if (it / "comm").read_text() == "braid-loop-1\n")
        seize, interrupt, detach = 0x4206, 0x4207, 17  # no signal stops one thread alone
        trace = lambda request: self.case.assertEqual(ctypes.CDLL(None).ptrace(request, loop, None, None), 0)
        trace(seize)
        try:
            trace(interrupt)
            yield
        finally:
            trace(detach)

    def empty(self):
        self.kill()
        shutil.rmtree(self.data)


class ClusterCase(unittest.TestCase):
    HAS_TLS = False

    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.login = {}

    def node(self, number, *settings):
        node = Node(self, number, *settings)
        self.addCleanup(self.end, node)
        return node

    def end(self, node):
        """The last ones have no majority, and stop in order all the same."""
        try:
            if node.runs():
                node.process.send_signal(signal.SIGCONT)
                self.assertEqual(node.stop(), 0, node.text())
            self.assertNotRegex(node.text(), "Sanitizer|runtime error|Assertion `|has failed(?!, and is tried again)")
        finally:
            if node.data.is_mount():  # not sooner: a node ends when its directory is gone
                shell(f"umount --lazy {node.data}")
            shutil.rmtree(node.directory)

    def seeds(self, *settings):
        """Three that do not run yet; the first is the one that will form the cluster, and lead the shards."""
        nodes = sorted((self.node(number, *settings) for number in (1, 2, 3)), key=lambda node: node.address)
        self.seed_list = "cluster.seeds=" + ",".join(node.address for node in reversed(nodes))
        for node in nodes:
            node.settings.append(self.seed_list)
        return nodes

    def start(self, *nodes):
        for node in nodes:
            node.launch()
        for node in nodes:
            node.says("; ready")
        return nodes

    @contextlib.contextmanager
    def reading_its_journals(self, node):
        """Stops it and starts it again; it gets no further meanwhile."""
        self.assertEqual(node.stop(), 0)
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        with open(min(node.data.glob("journal/*/*.journal"))) as file:
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)  # who opens it waits until it is closed here
            node.launch()
            eventually(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) == fcntl.F_UNLCK, node.text)
            yield

    def formed(self, *settings):
        nodes = self.whole(*self.start(*self.seeds(*settings)))
        self.serving(*nodes)
        eventually(lambda: all(node.probe("/readyz") == 200 for node in nodes), "the others have heard who serves")
        if not any(setting.startswith(("extensions", "cluster.spread_leaders")) for setting in settings):
            self.spread(*nodes)
            self.whole(*nodes)
        return nodes

    def spread(self, *nodes):
        def has_its_share(node):
            with contextlib.suppress(OSError, http.client.HTTPException):  # it may be starting anew
                return node.figure_of_shards("led") >= 84

        eventually(lambda: all(map(has_its_share, nodes)), "leaders are spread", pause_s=0.03)

    def whole(self, *nodes, voters=3):
        """Waits until each sees these and no others, and so many of them vote."""
        def is_whole(status):
            if not status:
                return False
            voting = [each for each in status["nodes"] if each["role"] in ("leader", "voter")]
            return (status["state"] == "healthy" and len(voting) == voters
                    and [each["id"] for each in status["nodes"]] == sorted(node.id for node in nodes))

        for node in nodes:
            eventually(lambda: is_whole(node.status()), node.status, pause_s=0.03)
        return nodes

    def serving(self, *nodes):
        """Waits until one of these leads the shards."""
        return eventually(lambda: [node for node in nodes if node.leads()],
                          lambda: "\n".join(node.text()[-2000:] for node in nodes), pause_s=0.02)[0]

    def joined(self, number, *settings):
        return self.start(self.node(number, self.seed_list, *settings))[0]

    def kcat(self, node, *words, **options):
        done = run("kcat", "-b", f"{node.host}:{node.ports['kafka']}", *words, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def records(self, node, topic):
        return self.kcat(node, "-C", "-e", "-q", "-t", topic).split()
