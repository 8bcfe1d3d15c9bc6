# Braid, Apache-2.0.
#
# What the tests of TLS share. Each needs other certificates and settings, so each starts a broker of its own.
import os
import pathlib
import shutil
import socket
import ssl
import struct
import subprocess
import unittest
import urllib.request

import launch
from broker import HOST, eventually

PATIENCE_S = 40
OPTIMIZED = os.environ.get("BRAID_OPTIMIZED") == "1"
VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)
CONNECT, CONNACK = b"\x10\x0c\0\4MQTT\4\2\0\0\0\0", b"\x20\2\0\0"


def packet(first_byte, body):
    head, size = bytes([first_byte]), len(body)
    while size > 127:
        head, size = head + bytes([size & 127 | 128]), size >> 7
    return head + bytes([size]) + body


def publish(topic, payload):
    return packet(0x30, struct.pack(">H", len(topic)) + topic + payload)


def receive(connection, count):
    """So many bytes, or fewer when the connection ends."""
    data = bytearray()
    while len(data) < count and (part := connection.recv(min(count - len(data), 1 << 16))):
        data += part
    return bytes(data)


def replace(path, content):
    pathlib.Path(f"{path}.new").write_bytes(content)
    os.replace(f"{path}.new", path)


def content_of(path):
    return pathlib.Path(path).read_bytes()


def run(*command, **options):
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=120, **options)


def showing(*identities):
    """The settings of a broker with these certificates."""
    return ["tls.certificate=" + ",".join(each.certificate for each in identities),
            "tls.key=" + ",".join(each.key for each in identities)]


class TlsCase(unittest.TestCase):
    def setUp(self):
        self.broker = launch.Broker(os.environ["BRAID_BINARY"], ["node.loops=2"], tls=True)
        self.authority, self.ports = self.broker.authority, self.broker.tls_ports
        self.ca = self.authority.certificate
        self.broker.settings += showing(self.authority.issue("localhost"))  # without the address
        self.addCleanup(shutil.rmtree, self.broker.directory)
        self.addCleanup(self.broker.held.name.close)
        self.addCleanup(self.broker.held_for_tls.name.close)

    def tearDown(self):
        # With the test's connections still open, in whatever state they are.
        if self.broker.process:
            self.assertEqual(self.broker.stop(), 0, self.broker.text())

    def start(self, *settings):
        self.broker.settings += settings
        self.broker.start()

    def context(self, identity=None, version=None):
        context = ssl.create_default_context(cafile=self.ca)
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        if identity:
            context.load_cert_chain(identity.certificate, identity.key)
        if version:
            context.minimum_version = context.maximum_version = version
        return context

    def tcp(self, port=None):
        connection = self.enterContext(socket.create_connection((HOST, port or self.ports["mqtt"]), PATIENCE_S))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection

    def tls(self, context=None, name="localhost", port=None):
        return self.enterContext(
            (context or self.context()).wrap_socket(self.tcp(port), server_hostname=name, suppress_ragged_eofs=False))

    def mqtt(self, connection, subscribed=None):
        connection.sendall(CONNECT)
        self.assertEqual(receive(connection, 4), CONNACK)
        if subscribed:
            connection.sendall(packet(0x82, struct.pack(">HH", 1, len(subscribed)) + subscribed + b"\0"))
            self.assertEqual(receive(connection, 5), b"\x90\3\0\1\0")
        return connection

    def assert_served(self, connection):
        connection.sendall(b"\xc0\0")
        self.assertEqual(receive(connection, 2), b"\xd0\0")

    def metrics(self):
        with urllib.request.urlopen(f"http://{HOST}:{self.broker.ports['http']}/metrics", timeout=PATIENCE_S) as page:
            rows = [line.rpartition(" ") for line in page.read().decode().splitlines() if line.startswith("braid_")]
        return {name.removeprefix("braid_"): float(value) for name, _, value in rows}

    def await_metric(self, name, condition):
        eventually(lambda: condition(self.metrics()[name]), lambda: f"{name} is {self.metrics()[name]}")

    def await_log(self, text):
        eventually(lambda: text in self.broker.text(), lambda: f"{text!r} in\n{self.broker.text()}")
