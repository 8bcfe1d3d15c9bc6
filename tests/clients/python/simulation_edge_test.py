# Braid, Apache-2.0.
"""A link between two simulated clusters, under cuts and kills on both sides."""
import collections
import json
import os
import pathlib
import unittest

import simulation_test

SCENARIO = pathlib.Path(__file__).parents[2] / "simulation/edge.yaml"
CUTS_AND_KILLS = ("cut_link", "kill", "crash", "blackout")


class Edge(unittest.TestCase):
    simulate = simulation_test.Simulation.simulate

    def test_a_thousand_cuts_and_kills_lose_nothing_and_repeat_nothing(self):
        wanted = 20_000 if os.environ.get("BRAID_LONG") else 1000
        struck, received, seed = collections.Counter(), 0, 1
        while sum(struck[kind] for kind in CUTS_AND_KILLS) < wanted:
            for line in self.simulate(SCENARIO, f"--seeds={seed}..{seed + 9}").splitlines():
                if (verdict := json.loads(line)).get("event") == "verdict":
                    self.assertTrue(verdict["passed"], verdict)
                    struck.update(verdict["faults"])
                    struck.update(verdict["edge_faults"])
                    received += verdict["received"]
            seed += 10
        self.assertGreater(received, 10 * wanted)
        print(f"{seed - 1} seeds, {received} messages received, faults: {dict(struck)}")

    def test_the_checker_notices_a_link_that_does_not_deliver(self):
        verdict = json.loads(self.simulate("""
nodes: 1
shards: 4
duration: 5s
topics: {sensors: 1}
edge: {push: sensors, rate: '100'}
clients:
  - {name: oven, protocol: kafka, publish: sensors, side: edge, every: 1ms, burst: 5}
  - {name: archive, protocol: kafka, subscribe: sensors}
""", code=1).splitlines()[-1])
        self.assertRegex(verdict["violations"][0], "^lost: archive lacks")
