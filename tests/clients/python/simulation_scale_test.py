# Braid, Apache-2.0.
"""What simulated clusters cost as they grow, and a crowd that subscribes at once."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import simulation_test

CROWD = """
duration: 6s
settings: {limits.memory_budget_bytes: 4GiB}
clients:
  - {name: device$i, times: %d, protocol: mqtt, subscribe: devices/$i/commands, from: 3s}
  - {name: service, protocol: mqtt, publish: devices/1/commands}
"""
COUNTED = """
shards: 8
duration: 8s
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, size: 1000, node: 1}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', node: 2}
"""


class Scale(unittest.TestCase):
    simulate = simulation_test.Simulation.simulate
    events = simulation_test.Simulation.events
    log = simulation_test.Simulation.log

    def test_no_node_is_fenced_for_a_crowd_that_subscribes_at_once(self):
        """The run passes only when every client has its SUBACK."""
        count = 100_000 if os.environ.get("BRAID_LONG") else 10_000
        self.assertNotIn("fenced", self.log(CROWD % count, "--seeds=1..1", "--set=log.level=warn"))
        paused = CROWD % 1 + "faults: [{at: 3s, do: pause, node: 2, for: 10s}]"
        self.assertIn("fenced", self.log(paused.replace("6s", "14s"), "--set=log.level=warn"))

    def test_counting_changes_nothing_and_adds_up(self):
        plain, counted = (self.events(COUNTED + more)[-1] for more in ("", "count_from: 4s"))
        costs = counted.pop("costs")
        self.assertEqual(counted, plain)
        self.assertEqual(costs["ms"], 4000)
        self.assertAlmostEqual(costs["delivered"], 40, delta=1)
        for measure in ("messages", "bytes"):
            totals = [sum(each[measure] for each in costs[part].values()) for part in ("nodes", "kinds")]
            self.assertEqual(*totals)
        self.assertEqual(
            sum(each["handler_calls"] for each in costs["nodes"].values()), sum(costs["handlers"].values())
        )
        # The session's shard sends each message to its two followers.
        self.assertTrue(2000 < costs["kinds"]["shard append"]["bytes"] / costs["delivered"] < 4000, costs)
        self.assertIn("within the duration", self.simulate(COUNTED + "count_from: 8s", code=2))

    def test_the_benchmark_writes_its_report_and_plot(self):
        out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(
            [
                sys.executable,
                "-B",
                simulation_test.ROOT / "bench/peers/scale.py",
                "--nodes",
                "3",
                "4",
                "--settle",
                "20",
                "--count",
                "1",
                "--binary",
                simulation_test.BINARY,
                "--out",
                out,
            ],
            check=True,
            capture_output=True,
        )
        self.assertRegex((out / "report.md").read_text(), r"\| bytes between nodes, all nodes \| [\d,]+ \| [\d,]+ \|")
        self.assertEqual((out / "scale.svg").read_text().count("<polyline"), 3)
