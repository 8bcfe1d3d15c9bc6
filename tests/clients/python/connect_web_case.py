# Braid, Apache-2.0.
#
# What the tests of the connectors over HTTP and files share: a server that answers as it is told, and DuckDB as a reader.
import collections
import gzip
import http.server
import json
import os
import pathlib
import shutil
import socket
import ssl
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

import confluent_kafka

from broker import HOST
from connect_case import LONG, ConnectCase, Load, Server, reading

CACHE = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"])
SECRETS = dict(TOKEN="a-token", PASSWORD="a pass:word", ACCESS_KEY="braid", SECRET_KEY="a/secret+of-some=length")
Request = collections.namedtuple("Request", "method path headers body")


class StandIn(http.server.ThreadingHTTPServer):
    """answer(request) gives nothing, a body, (status, body) or (status, body, headers). What it raises fails the test."""

    def __init__(self, case, answer=lambda request: None, tls=None):
        super().__init__((HOST, 0), Answering)
        self.answer, self.requests, self.faults = answer, [], []
        self.url = f"http{'s' if tls else ''}://{HOST}:{self.server_port}"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()
        case.addCleanup(lambda: (self.shutdown(), self.server_close(), case.assertEqual(self.faults[:1], [])))

    def handle_error(self, request, address):
        if not isinstance(sys.exc_info()[1], (OSError, ssl.SSLError)):
            self.faults.append(repr(sys.exc_info()[1]))

    def posted(self):
        return [each for each in self.requests if each.method != "GET"]


class Answering(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        length = int(self.headers.get("Content-Length", 0))
        if len(body := self.rfile.read(length)) < length:
            return
        request = Request(self.command, self.path, self.headers, gzip.decompress(body) if self.headers["Content-Encoding"] == "gzip" else body)
        self.server.requests.append(request)
        said = self.server.answer(request)
        status, body, headers = (*said, {})[:3] if isinstance(said, tuple) else (200, said or "", {})
        body = body if isinstance(body, bytes) else (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_PUT = do_DELETE = do_GET

    def log_message(self, *_):
        pass


def ask(url, body=None, method=None, headers={}):
    """(status, text); the status is 0 when nobody answers."""
    try:
        with urllib.request.urlopen(urllib.request.Request(url, body.encode() if isinstance(body, str) else body, headers, method=method), timeout=60) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()
    except OSError as failure:
        return 0, str(failure)


def lines_of(body):
    assert body.endswith(b"\n"), body
    return [json.loads(line) for line in body.split(b"\n")[:-1]]


def query(sql):
    if (packages := str(CACHE / "targets/packages")) not in sys.path:
        sys.path.append(packages)
    import duckdb
    return duckdb.sql(sql).fetchall()


class WebCase(ConnectCase):
    def scratch(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="braid-target-"))
        self.addCleanup(shutil.rmtree, folder)
        return folder

    def serve(self, *arguments, **options):
        server = Server(*arguments, **options)
        self.addCleanup(server.kill)
        return server.start()

    def begin(self, *settings, readings=0, partitions=1, **environment):
        """A broker with the examples' secrets and their topic."""
        self.start(*settings, environment=SECRETS | environment)
        # An idempotent one waits half a second for its id, and nothing is produced while a broker is killed.
        self._producer = confluent_kafka.Producer(self.kafka() | {"max.in.flight": 1, "partitioner": "murmur2_random", "queue.buffering.max.messages": 2_000_000})
        self.addCleanup(delattr, self, "_producer")
        self.produce(self.topic("sensors", partitions), map(reading, range(readings)))

    def run_example(self, preset, **changes):
        name = self.example(preset, **{"batch.time": "20ms", "retry.most": "200ms"} | changes)
        self.drained(name)
        return name

    def assert_gives_up_on_a_frozen_server(self, preset, scheme="http", **changes):
        deaf = self.enterContext(socket.create_server((HOST, 0)))
        name = self.example(preset, name=f"frozen-{preset}", url=f"{scheme}://{HOST}:{deaf.getsockname()[1]}", timeout="200ms", **changes)
        self.wait_for(name, lambda status: "Timeout" in status["error"], 20)

    def kill_the_broker(self, names, times=10 if LONG else 2):
        """While it has a backlog and writes batches of other lengths each time. Returns how many messages there are."""
        count = 0
        for _ in range(times):
            load = Load(lambda numbers: self.produce("sensors", map(reading, (count + each for each in numbers))), step=37, pause_s=0.002)
            for name in names:
                seen = self.wait_for(name, lambda status: True)["messages"]
                self.wait_for(name, lambda status: status["messages"] >= seen + 200)
            count += load.end()
            self.produce("sensors", map(reading, range(count, count + 1000)))
            count += 1000
            time.sleep(0.01)
            self.broker.restart(by_force=True)
            self.await_connect()
        for name in names:
            self.drained(name)
        return count
