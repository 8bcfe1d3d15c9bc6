# Braid, Apache-2.0.
"""Each name that a release had is still there, and an extension that was built for it still works."""
import base64
import os
import pathlib
import re
import socket
import unittest
import urllib.request

from broker import HOST, eventually
from extension_case import ExtensionCase, loading
from mqtt_case import port_of
from released_interface import Sample, described_names, sampled_names
from secured import PASSWORD
from tls_case import PATIENCE_S

ROOT = pathlib.Path(__file__).resolve().parents[3]


class Names(unittest.TestCase):
    def test_no_recorded_name_is_missing(self):
        records = list(ROOT.glob("tests/compatibility/interface_*.txt"))
        self.assertTrue(records)
        recorded = {line for path in records for line in path.read_text().splitlines()}
        with Sample(os.environ["BRAID_BINARY"]) as sample:
            missing = recorded - described_names(sample)

            def finds_the_rest():
                missing.difference_update(sampled_names(sample))
                return not missing

            eventually(finds_the_rest, lambda: "these names of a release are missing:\n" + "\n".join(sorted(missing)),
                       pause_s=1)


def virtual_functions(header):
    """Returns the names of each class's virtual functions, in the order that their callers were compiled for."""
    code = re.sub(r"//.*", "", header.read_text())
    classes = re.findall(r"^class (\w+)[^;{]*\{(.*?)^\};", code, re.M | re.S)
    return {name: re.findall(r"virtual [^(]*?(\w+)\(", body) for name, body in classes}


class Extension(ExtensionCase):
    def test_the_header_has_only_appended_functions(self):
        current = virtual_functions(ROOT / "include/braid/extension.hpp")
        released = virtual_functions(ROOT / "tests/extensions/45a63ad7/braid/extension.hpp")
        self.assertEqual(released["Postponed"], ["message", "answer"])
        for name, functions in released.items():
            self.assertEqual(current[name][:len(functions)], functions, name)

    def works(self, file):
        self.start(loading(file), "listeners.more=[{name: released, protocol: extension, port: 0}]")
        with socket.create_connection((HOST, port_of(self.broker, "released")), PATIENCE_S) as connection:
            self.assertEqual(connection.recv(10), b"hello")
        self.topic("in", 3)
        self.topic("out")
        device = self.device(subscribed="later")
        self.assertEqual(device.publish("in/1", "sent"), 0)
        self.assertEqual(self.values("out", 1), ["sent by a role"])
        device.publish("later", "now")
        self.assertEqual(device.next(), ("later", "postponed"))
        url = f"http://{HOST}:{self.broker.ports['http']}/in/released?topic=in"
        login = base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
        request = urllib.request.Request(url, b"posted", {"Authorization": f"Basic {login}"})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            self.assertEqual(answer.read(), b"POST by anybody: 3 plain")

    def test_one_that_was_built_for_the_release_works(self):
        self.works("released")

    def test_its_source_works_with_the_current_header(self):
        self.works("released_rebuilt")
