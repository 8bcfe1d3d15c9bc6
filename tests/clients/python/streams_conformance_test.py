# Braid, Apache-2.0.
"""Runs the Durable Streams protocol's own conformance suite. Its webhook tests are off, as they are by default."""

import json
import os
import pathlib
import subprocess
import tempfile

from streams_case import StreamsCase

MODULES = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"]) / "streams/node_modules"
SUITE = """import { runConformanceTests } from "@durable-streams/server-conformance-tests";
runConformanceTests({ baseUrl: process.env.STREAMS_URL });
"""
SETTINGS = ("streams.long_poll_timeout=2s", "kafka.default_partitions=4")
WEBHOOK_TESTS, OTHER_TESTS = 6, 332


class Conformance(StreamsCase):
    def assert_conforms(self, node, path):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "node_modules").symlink_to(MODULES)
        (folder / "suite.test.mjs").write_text(SUITE)
        done = subprocess.run(
            [MODULES / ".bin/vitest", "run", "--reporter=json", "--outputFile=result.json", "--testTimeout=60000"],
            cwd=folder,
            env=os.environ | {"STREAMS_URL": f"http://{node.host}:{node.ports['http']}{path}"},
            capture_output=True,
            text=True,
            check=False,
        )
        self.assertTrue((folder / "result.json").exists(), done.stdout + done.stderr)
        result = json.loads((folder / "result.json").read_text())
        failures = [
            f"{test['fullName']}: {test['failureMessages'][0][:400]}"
            for test in result["testResults"][0]["assertionResults"]
            if test["status"] == "failed"
        ]
        self.assertFalse(failures, "\n".join(["", *failures]))
        self.assertEqual((result["numPassedTests"], result["numPendingTests"]), (OTHER_TESTS, WEBHOOK_TESTS))

    def test_a_single_node(self):
        self.assert_conforms(self.broker(*SETTINGS), "/streams/chat")

    def test_a_cluster(self):
        self.assert_conforms(self.formed(*SETTINGS)[1], "/streams")
