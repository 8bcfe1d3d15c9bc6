# Braid, Apache-2.0.
"""Runs the code blocks of the quick start, and of the README's "First five minutes", against the real broker.

A block of Python, Java or Go is saved under the file name in its first line. A block of shell commands is run, and a
`text` block that follows it is the output that the page promises. Only the port numbers are replaced.

Environment: that of launch.py, and BRAID_CLIENTS_CACHE, whose folder java/jars has the Kafka client.
"""
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import textwrap
import unittest

import broker

ROOT = pathlib.Path(__file__).resolve().parents[3]
PORTS = {"1883": broker.MQTT, "9092": broker.KAFKA, "5672": broker.AMQP}
TIMEOUT_S = 180


def code_blocks(markdown):
    """Returns (language, code) for each fenced block, with the ports of the broker under test."""
    markdown = re.sub(rf"\b({'|'.join(PORTS)})\b", lambda port: str(PORTS[port[0]]), markdown)
    blocks = re.findall(r"^ *```(\w+)\n(.*?)^ *```$", markdown, re.DOTALL | re.MULTILINE)
    return [(language, textwrap.dedent(code)) for language, code in blocks]


class PageCase(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="braid-quick-start-")
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        programs = self.directory / "build/release"
        programs.mkdir(parents=True)
        (programs / "braid").symlink_to(pathlib.Path(os.environ["BRAID_BINARY"]).resolve())
        # Debian's Python and Go come first, because only they see Debian's client libraries.
        self.environment = dict(os.environ, PATH=f"{programs}:/usr/bin:{os.environ['PATH']}",
                                BRAID_BROKER=f"{broker.HOST}:{broker.HTTP}")
        self.addCleanup(broker.http, "DELETE", "/api/v1/topics/sensors")

    def shell(self, commands):
        """Runs the commands and returns their output. A client that hangs is killed together with its shell."""
        with subprocess.Popen(["bash", "-e", "-o", "pipefail", "-c", commands], cwd=self.directory,
                              env=self.environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              start_new_session=True) as process:
            try:
                output, errors = process.communicate(timeout=TIMEOUT_S)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                output, errors = process.communicate()
        self.assertEqual(process.returncode, 0, f"{commands}\n{output}\n{errors}")
        return output

    def follow(self, blocks):
        """Carries out the blocks in their order, and returns how many outputs it has compared."""
        compared, commands, output = 0, "", ""
        for language, code in blocks:
            if language == "sh":
                commands, output = code, self.shell(code)
            elif language == "text":
                self.assertEqual(output.strip(), code.strip(), commands)
                compared += 1
            else:
                (self.directory / code.splitlines()[0].split()[-1]).write_text(code)
        return compared


class Readme(PageCase):
    def test_first_five_minutes(self):
        section = (ROOT / "README.md").read_text().partition("\n## First five minutes\n")[2].partition("\n## ")[0]
        self.assertGreaterEqual(self.follow(code_blocks(section)), 2)


class QuickStart(PageCase):
    def test_commands_and_programs(self):
        cache = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"]).resolve()
        # The page names two jars, so the program has to run without any other.
        (self.directory / "lib").mkdir()
        for name in ("kafka-clients", "slf4j-api"):
            jar = max((cache / "java/jars").glob(f"{name}-*.jar"))
            (self.directory / "lib" / jar.name).symlink_to(jar)
        self.environment.update(GO111MODULE="off", GOFLAGS="", GOPATH="/usr/share/gocode",
                                GOCACHE=str(cache / "go/cache"))

        start, *blocks = code_blocks((ROOT / "docs/start/quick-start.md").read_text())
        self.assertEqual(start, ("sh", "braid serve\n"))  # launch.py has done that
        self.assertEqual({language for language, _ in blocks}, {"sh", "text", "python", "java", "go"})
        self.assertGreaterEqual(self.follow(blocks), 7)
