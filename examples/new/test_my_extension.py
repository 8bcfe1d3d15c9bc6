# The extension in a simulated cluster, and in a real broker. `make test` runs both.
import json
import os
import re
import subprocess
import unittest
import urllib.request

BRAID = os.environ.get("BRAID", "braid")
EXTENSION = "./my_extension.so"


def braid(*words):
    """What the command prints."""
    return subprocess.run([BRAID, *words], stdout=subprocess.PIPE, text=True, check=True, timeout=300).stdout


class Simulated(unittest.TestCase):
    def test_readings_arrive_and_spam_does_not_though_the_leader_crashes(self):
        lines = braid("simulate", "--seed", "1", "--extension", EXTENSION, "scenario.yaml").splitlines()
        values = lambda kind: {event["value"] for event in map(json.loads, lines) if event["event"] == kind}
        readings = {value for value in values("acknowledged") if "reading" in value}
        self.assertTrue(readings and readings < values("acknowledged"))
        self.assertLessEqual(readings, values("received"))
        self.assertFalse([value for value in values("received") if "spam" in value])


class Real(unittest.TestCase):
    def start(self, *settings):
        """A broker on free ports, whose data ends with it."""
        settings = [*settings, *(f"listeners.{name}.port=0" for name in ("mqtt", "kafka", "amqp", "http"))]
        broker = subprocess.Popen([BRAID, "dev", "--extension", EXTENSION, *(f"--set={each}" for each in settings)],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(broker.communicate)
        self.addCleanup(broker.terminate)
        said = ""
        while "; ready" not in said:
            said += broker.stdout.readline() or self.fail(said)
        self.ports = dict(re.findall(r"(\w+) on \S*:(\d+)", said))
        self.admin = f"127.0.0.1:{self.ports['http']}"

    def test_the_word_is_a_setting(self):
        self.start("extensions.my_extension.word=junk")
        braid("topic", "create", "sensors", "--broker", self.admin)
        braid("produce", "sensors", "one", "junk", "spam", "--broker", self.admin)
        self.assertEqual(braid("consume", "sensors", "-o", "start:end", "-f", r"%v\n", "--broker", self.admin), "one\nspam\n")
        with urllib.request.urlopen(f"http://{self.admin}/metrics") as answer:
            self.assertIn("braid_extension_my_extension_seen_total 3\n", answer.read().decode())
