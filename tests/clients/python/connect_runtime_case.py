# Braid, Apache-2.0.
#
# What the tests of the connectors' runtime share: a web server that can be told to refuse, to fail and to hang, and a file
# that grows.
import collections
import http.server
import json
import pathlib
import re
import tempfile
import threading

from broker import HOST
from connect_case import ConnectCase

Line = collections.namedtuple("Line", "topic partition offset key value")


class Target(http.server.ThreadingHTTPServer):
    """Keeps the lines of each request. It refuses one that has `poison` in it, and fails while `status` says so."""

    def __init__(self, case):
        super().__init__((HOST, 0), self.Handler)
        self.batches, self.status, self.poison, self.token, self.waiting = [], 200, "poison", None, 0
        self.answers = threading.Event()
        self.answers.set()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        for each in (self.server_close, self.shutdown, self.answers.set):
            case.addCleanup(each)

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            it, length = self.server, int(self.headers["Content-Length"])
            body = self.rfile.read(length).decode()
            if len(body.encode()) < length:
                return  # its sender was killed
            it.waiting += 1
            it.answers.wait()
            token = self.headers["Authorization"]
            status = 401 if it.token and token != it.token else 400 if it.poison in body else it.status
            if status == 200:
                it.batches.append([Line(topic, int(partition), int(offset), key, value) for topic, partition, offset, key, value
                                   in (line.split(" ", 4) for line in body.splitlines())])
            said = f"not with {token}".encode() if status == 401 else b""
            self.wfile.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(said)}\r\n\r\n".encode() + said)

        def log_message(self, *_):
            pass

    def handle_error(self, *_):
        pass

    def sink(self, name="out", **more):
        return {"name": name, "type": "webhook", "url": f"http://{HOST}:{self.server_port}", "request": "lines",
                "content_type": "text/plain", "body": "${topic} ${partition} ${offset} ${key} ${payload}",
                "batch.count": 1000, "retry.most": "300ms", "from.topics": "in", **more}

    def lines(self):
        return [line for batch in list(self.batches) for line in batch]

    def values(self):
        return [line.value for line in self.lines()]

    def assert_whole_and_in_order(self, case, count):
        """What is repeated behind a crash aside."""
        of_key = collections.defaultdict(dict)
        for line in self.lines():
            of_key[line.key].setdefault(json.loads(line.value)["n"])
        case.assertEqual(sorted(n for each in of_key.values() for n in each), list(range(count)))
        for each in of_key.values():
            case.assertEqual(list(each), sorted(each))


class RuntimeCase(ConnectCase):
    def setUp(self):
        self.target = Target(self)
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *settings, **more):
        super().start(*[f"extensions.connect.{each}={self.files}" for each in ("files", "secrets")], *settings, **more)

    def metric(self, name, connector="out"):
        found = re.search(rf'^braid_extension_connect_{name}{{connector="{connector}"}} (\d+)$', self.http("GET", "/metrics")[1], re.M)
        return found and int(found[1])

    def tail(self, name="lines", **more):
        return {"name": name, "type": "file-source", "files": "*.log", **more}

    def write(self, lines):
        with open(self.files / "a.log", "a") as file:
            file.write("".join(f"{each}\n" for each in lines))
