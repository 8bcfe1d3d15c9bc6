# Braid, Apache-2.0.
"""Runs the examples of docs/clients/ai.md against the real broker. Only the port numbers are replaced."""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import launch
from broker import eventually
from streams_case import PASSWORD, StreamsCase

ROOT = pathlib.Path(__file__).resolve().parents[3]
CACHE = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"])


class Guide(StreamsCase):
    def setUp(self):
        super().setUp()
        self.held = launch.Ports()
        self.app_port = self.held.numbers[0]
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def save_examples(self):
        """Saves each block under the name in its first line, and returns the output that the page promises for it."""
        ports = {"8000": self.app_port, "8080": self.at.ports["http"], "1883": self.at.ports["mqtt"]}
        ports |= {"9092": self.at.ports["kafka"], "5672": self.at.ports["amqp"]}
        page = (ROOT / "docs/clients/ai.md").read_text()
        page = re.sub(rf"\b({'|'.join(ports)})\b", lambda port: str(ports[port[0]]), page)
        outputs, name = {}, None
        for language, code in re.findall(r"^```(\w+)\n(.*?)^```$", page, re.DOTALL | re.MULTILINE):
            if language in ("python", "html"):
                name = re.search(r"\w+\.(py|html)", code)[0]
                (self.folder / name).write_text(code)
            elif language == "text":
                outputs[name] = code
        return outputs

    def assert_prints_as_promised(self, name):
        promised = self.save_examples()[name]
        done = subprocess.run(
            [sys.executable, name], cwd=self.folder, capture_output=True, text=True, timeout=120, check=False
        )
        self.assertEqual(done.stdout, promised, done.stderr)

    def test_a_chat_reply_resumes_after_a_reload_in_a_browser(self):
        self.serve_secured(f"streams.cors_origins=http://127.0.0.1:{self.app_port}")
        self.at.braid("topic", "create", "chat")
        self.user("app", "read topic:chat", "write topic:chat")
        self.save_examples()
        server = self.enterContext(
            subprocess.Popen(
                [sys.executable, "-u", "chat.py"],
                cwd=self.folder,
                env=os.environ | {"BRAID_PASSWORD": PASSWORD},
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                text=True,
            )
        )
        self.addCleanup(server.kill)
        url = server.stdout.readline().split()[-1]
        seen = json.loads(
            subprocess.check_output(
                ["node", ROOT / "tests/clients/streams/reload.cjs", url],
                env=os.environ | {"NODE_PATH": str(CACHE / "browser/node_modules")},
                timeout=120,
            )
        )
        records = eventually(lambda: self.read(self.at, "chat"))
        self.assertEqual(seen["after"], "".join(it.value().decode() for it in records if it.value()))
        self.assertTrue(seen["after"].startswith(seen["before"]) and seen["after"] != seen["before"], seen)
        self.assertEqual(["offset=-1" in each for each in seen["reads"]], [True, False])

    def test_agents_with_mailboxes(self):
        self.serve()
        self.assert_prints_as_promised("agents.py")

    def test_a_work_queue_with_priorities_and_deadlines(self):
        self.serve("amqp.consumer_timeout_action=cancel_consumer")
        self.assert_prints_as_promised("jobs.py")

    def test_reading_in_batches_for_training(self):
        self.serve()
        self.at.braid("topic", "create", "examples", "--partitions", "3")
        self.produce(self.at, "examples", [json.dumps({"text": f"example {number}"}) for number in range(2500)])
        self.assert_prints_as_promised("train.py")
