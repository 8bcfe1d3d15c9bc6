# Braid, Apache-2.0.
#
# Object stores for the tests of tiering, each with a way to look into it that is not Braid's, and a proxy that makes trouble.
import base64
import contextlib
import hashlib
import hmac
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

import launch
from broker import HOST, eventually

CACHE = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"])
STORES = pathlib.Path(__file__).parents[1] / "stores"


class Proxy:
    """`mood` is what becomes of requests: well, failing (503), cutting (done, but not answered), hanging (never passed on),
    late (passed on when the mood changes, though their sender may be gone), spoiling (a bit of a long answer flips)."""

    def __init__(self, target, bytes_per_s=None):
        self.target, self.mood, self.bytes_per_s, self.free_at, self.troubled = target, "well", bytes_per_s, 0, 0
        self.first_byte_s = 0
        self.listener, self.lock = socket.create_server((HOST, 0), backlog=128), threading.Lock()
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.mood = "well"
        self.listener.shutdown(socket.SHUT_RDWR)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.pass_requests, args=self.listener.accept()[:1], daemon=True).start()

    def pass_requests(self, client):
        with client, contextlib.suppress(OSError), socket.create_connection((HOST, self.target)) as server:
            for each in (client, server):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            answers = threading.Thread(target=self.pass_answers, args=(server, client), daemon=True)
            answers.start()
            while data := client.recv(1 << 20):
                self.troubled += self.mood != "well"
                if self.mood == "failing":
                    client.sendall(b"HTTP/1.1 503 Slow Down\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                if self.mood in ("failing", "hanging"):
                    while client.recv(1 << 20):
                        pass
                while self.mood == "late":
                    time.sleep(0.02)
                server.sendall(data)
            answers.join(1)
            server.shutdown(socket.SHUT_RDWR)

    def pass_answers(self, server, client):
        with contextlib.suppress(OSError):
            while (data := server.recv(1 << 20)) and (self.mood != "cutting" or data.startswith(b"HTTP/1.1 100")):
                if self.mood == "spoiling" and len(data) > 4096:
                    data = data[:-99] + bytes([data[-99] ^ 1]) + data[-98:]
                if self.first_byte_s and data.startswith(b"HTTP/1.1 2"):
                    time.sleep(self.first_byte_s)
                if self.bytes_per_s:
                    with self.lock:
                        due = self.free_at = max(self.free_at, time.monotonic()) + len(data) / self.bytes_per_s
                    time.sleep(max(0, due - time.monotonic()))
                client.sendall(data)
            client.shutdown(socket.SHUT_RDWR)


def fetch(method, url, body=None, headers={}):
    with urllib.request.urlopen(urllib.request.Request(url, body, headers, method=method), timeout=60) as answer:
        return answer.read()


class Store:
    """`keys`, `read`, `write` and `delete` take whole keys; `setting(port)` is its part of tier.stores."""

    port = process = None

    def __init__(self, below=None):
        self.directory, self.held = pathlib.Path(tempfile.mkdtemp(prefix="braid-store-", dir=below)), launch.Ports()

    def serve(self, *command, ready, **environment):
        with open(self.directory / "log", "w") as log:
            self.process = subprocess.Popen(list(map(str, command)), env=os.environ | environment, cwd=self.directory,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        said = (self.directory / "log").read_text
        eventually(lambda: ready in said() or self.process.poll() is not None, said, 300)
        assert self.process.poll() is None, said()

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.directory)


class Directory(Store):
    def start(self):
        self.root = self.directory / "objects"
        self.root.mkdir()

    def setting(self, _):
        return f"kind: directory, url: {self.root}"

    def keys(self, prefix):
        return sorted(os.path.relpath(f"{at}/{name}", self.root) for at, _, names in os.walk(self.root / prefix) for name in names)

    def read(self, key):
        return (self.root / key).read_bytes()

    def write(self, key, data):
        (self.root / key).parent.mkdir(parents=True, exist_ok=True)
        (self.root / key).write_bytes(data)

    def delete(self, key):
        (self.root / key).unlink()


class S3(Store):
    USER, SECRET = "braid", "a/secret+of-some=length"

    def connect(self):
        sys.path.append(str(CACHE / "moto/packages"))
        import boto3
        self.client = boto3.client("s3", "us-east-1", endpoint_url=f"http://{HOST}:{self.port}", aws_access_key_id=self.USER,
                                   aws_secret_access_key=self.SECRET)
        self.client.create_bucket(Bucket="old")

    def setting(self, port):
        return f"kind: s3, url: 'http://{HOST}:{port}/old', user: {self.USER}, secret: '{self.SECRET}'"

    def keys(self, prefix):
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket="old", Prefix=prefix + "/")
        return sorted(each["Key"] for page in pages for each in page.get("Contents", []))

    def read(self, key):
        return self.client.get_object(Bucket="old", Key=key)["Body"].read()

    def write(self, key, data):
        self.client.put_object(Bucket="old", Key=key, Body=data)

    def delete(self, key):
        self.client.delete_object(Bucket="old", Key=key)


class Moto(S3):
    def start(self):
        self.port = self.held.numbers[0]
        self.serve(sys.executable, "-m", "moto.server", "-H", HOST, "-p", self.port, ready="Running on",
                   PYTHONPATH=str(CACHE / "moto/packages"), PYTHONDONTWRITEBYTECODE="", MOTO_S3_DEFAULT_MAX_KEYS="20")
        self.connect()


class Minio(S3):
    def start(self):
        self.port, console = self.held.numbers[:2]
        self.serve(CACHE / "minio/packages/bin/minio", "server", "--address", f"{HOST}:{self.port}", "--console-address",
                   f"{HOST}:{console}", self.directory / "objects", ready="API:", MINIO_ROOT_USER=self.USER,
                   MINIO_ROOT_PASSWORD=self.SECRET, MINIO_BROWSER="off", MINIO_UPDATE="off", HOME=str(self.directory))
        self.connect()


class Hadoop(Store):
    def start(self):
        self.port = self.held.numbers[0]
        self.serve("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.lang=ALL-UNNAMED", "-cp",
                   f"{CACHE}/hadoop/jars/*", STORES / "Hdfs.java", self.directory / "objects", self.port, ready="minicluster is up")

    def setting(self, port):
        return f"kind: webhdfs, url: 'http://{HOST}:{port}', user: braid"

    def url(self, key, operation):
        return f"http://{HOST}:{self.port}/webhdfs/v1/{key}?user.name=braid&op={operation}"

    def keys(self, prefix):
        try:
            found = json.loads(fetch("GET", self.url(prefix, "LISTSTATUS")))["FileStatuses"]["FileStatus"]
        except urllib.error.HTTPError as refusal:
            assert refusal.code == 404
            return []
        below = lambda each, key: [key] if each["type"] == "FILE" else self.keys(key)
        return sorted(key for each in found for key in below(each, f"{prefix}/{each['pathSuffix']}"))

    def read(self, key):
        return fetch("GET", self.url(key, "OPEN"))

    def write(self, key, data):
        fetch("PUT", json.loads(fetch("PUT", self.url(key, "CREATE&overwrite=true&noredirect=true")))["Location"], data)

    def delete(self, key):
        fetch("DELETE", self.url(key, "DELETE"))


class Azurite(Store):
    KEY = b"the key of an account of tests"

    def start(self):
        self.port = self.held.numbers[0]
        self.serve(CACHE / "azurite/node_modules/.bin/azurite-blob", "--blobHost", HOST, "--blobPort", self.port, "--silent",
                   "--disableTelemetry", "--location", self.directory, ready="successfully listens",
                   AZURITE_ACCOUNTS="braid:" + base64.b64encode(self.KEY).decode())
        terms = dict(sp="rwdlac", ss="b", srt="sco", se="2999-01-01T00:00:00Z", sv="2021-08-06")
        signed = "braid\n{sp}\n{ss}\n{srt}\n\n{se}\n\n\n{sv}\n\n".format(**terms).encode()
        self.signature = urllib.parse.urlencode(terms | {"sig": base64.b64encode(hmac.digest(self.KEY, signed, hashlib.sha256))})
        fetch("PUT", self.url("") + "&restype=container", b"")

    def setting(self, port):
        return f"kind: azure, url: 'http://{HOST}:{port}/braid/old', secret: '{self.signature}'"

    def url(self, key):
        return f"http://{HOST}:{self.port}/braid/old{key and '/'}{key}?{self.signature}"

    def keys(self, prefix):
        return sorted(re.findall("<Name>(.*?)</Name>", fetch("GET", self.url("") + f"&restype=container&comp=list&prefix={prefix}/").decode()))

    def read(self, key):
        return fetch("GET", self.url(key))

    def write(self, key, data):
        fetch("PUT", self.url(key), data, {"x-ms-blob-type": "BlockBlob", "Content-Type": "application/octet-stream"})

    def delete(self, key):
        fetch("DELETE", self.url(key))


def started(case, name=None):
    """The store that BRAID_STORE names, for as long as the tests of this class run."""
    store = {each.__name__.lower(): each for each in (Directory, Moto, Minio, Hadoop, Azurite)}[name or os.environ["BRAID_STORE"]](getattr(case, "STORE_BELOW", None))
    case.addClassCleanup(store.close)
    store.start()
    return store
