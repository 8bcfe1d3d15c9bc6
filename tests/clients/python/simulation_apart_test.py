# Braid, Apache-2.0.
#
# How long Kafka's producers pause when their shards are kept apart, in virtual time.
import itertools
import json
import subprocess
import unittest

from simulation_test import BINARY, SEEDS


class Apart(unittest.TestCase):
    def longest_pause_ms(self, fault, seed):
        """With a producer for each shard that is lent."""
        topics = [f"topic{number}" for number in range(6)]
        scenario = {"nodes": 5, "shards": 12, "duration": "22s", "disk_delay": ["3ms", "30ms"], "delay": ["2ms", "20ms"],
                    "settings": {"cluster.spread_replicas": True},
                    "topics": dict.fromkeys(topics, 1), "faults": [{"at": "10s", **fault}],
                    "clients": [{"name": name, "protocol": "kafka", "publish": name, "every": "200ms"} for name in topics]}
        done = subprocess.run([BINARY, "simulate", f"--seed={seed}", "/dev/stdin"], input=json.dumps(scenario), capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout[-2000:] + done.stderr)
        *events, verdict = map(json.loads, done.stdout.splitlines())
        self.assertGreater(verdict["kept_elsewhere"], 0)
        times_of = lambda name: [event["ms"] for event in events if event["event"] == "acknowledged" and event["client"] == name]
        return max(b - a for name in topics for a, b in itertools.pairwise(times_of(name)))

    def test_partitions_are_served_while_a_fault_lasts(self):
        kinds = ("crash", "stop", "pause", "hang_disk", "fail_disk", "fill_disk", "crowd_disk", "drain", "cut", "isolate", "mute", "deafen", "wipe", "replace")
        for kind, node, seed in itertools.product(kinds, ("leader", 5), range(1, SEEDS // 1000 + 2)):
            with self.subTest(kind, node=node, seed=seed):
                self.assertLess(self.longest_pause_ms({"do": kind, "node": node, "for": "12s"}, seed), 10_000)
