# Braid, Apache-2.0.
#
# A verdict asks for service only behind the healing. Here one node's fault does not heal, and comes at a bad moment.
import itertools
import json
import subprocess
import unittest

from simulation_test import BINARY, SEEDS

TOPICS = ["t0", "t1", "t2", "t3"]
KAFKA = [{"name": name, "protocol": "kafka", "publish": name, "every": "500ms"} for name in TOPICS]
OTHERS = [{"name": "pump", "protocol": "mqtt", "publish": "t0/pump", "every": "500ms"},
          {"name": "boss", "protocol": "amqp", "publish": "jobs", "every": "500ms"}]
FROM_MS, UNTIL_MS = 8000, 21_000
# What has just happened, and whom the fault strikes then.
MOMENTS = {
    "none": ([], 1),
    "none, at a follower": ([], 2),
    "the catalog changes": ([{"at": "8200ms", "do": "request", "node": 2, "line": "PATCH /api/v1/settings",
                              "body": '{"settings": {"topic_defaults.retention": "3d"}}'}], 1),
    "another has come back": ([{"at": "5s", "do": "crash", "node": 2, "for": "2900ms"}], 1),
    "it is to be the data node": ([{"at": "8s", "do": "transfer", "node": 2}], 2),
    "the data node stops": ([{"at": "8s", "do": "stop", "node": 1, "for": "2s"}], 2),
}


class Lasting(unittest.TestCase):
    def events(self, seed, **scenario):
        scenario = {"shards": 8, "duration": f"{UNTIL_MS}ms", "disk_delay": ["3ms", "30ms"], "delay": ["2ms", "20ms"],
                    "topics": dict.fromkeys(TOPICS, 1), **scenario}
        done = subprocess.run([BINARY, "simulate", f"--seed={seed}", "/dev/stdin"], input=json.dumps(scenario), capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout[-2000:] + done.stderr)
        return list(map(json.loads, done.stdout.splitlines()))

    def check_pauses(self, seed, clients, beside=(), of="acknowledged", **scenario):
        events = self.events(seed, clients=[*clients, *beside], **scenario)
        for name in (client["name"] for client in clients):
            times = [event["ms"] for event in events if (event["event"], event.get("client")) == (of, name)]
            times = [FROM_MS, *(ms for ms in times if FROM_MS < ms < UNTIL_MS), UNTIL_MS]
            self.assertLess(max(b - a for a, b in itertools.pairwise(times)), 10_000, name)

    def test_no_publisher_pauses_for_ten_seconds(self):
        kinds = ("crash", "hang_disk", "fill_disk", "crowd_disk")
        for kind, (moment, (faults, node)), seed in itertools.product(kinds, MOMENTS.items(), range(1, min(SEEDS // 100 + 2, 20))):
            with self.subTest(kind, moment=moment, seed=seed):
                self.check_pauses(seed, KAFKA + OTHERS * (seed % 2), faults=[*faults, {"at": "8100ms", "do": kind, "node": node, "for": "1m"}])

    def test_a_new_cluster_of_256_shards_does_not_copy_them_eight_at_a_time(self):
        events = self.events(1, shards=256, duration="1s", clients=KAFKA[:1], settings={"node.loops": 1})
        self.assertLess(next(event["ms"] for event in events if event["event"] == "acknowledged"), 4000)

    def test_a_leader_whose_reads_hang_makes_way(self):
        readers = [{"name": "reader-" + name, "protocol": "kafka", "subscribe": name} for name in TOPICS]
        for node in 1, 2:
            with self.subTest(node=node):
                self.check_pauses(node + 1, readers, beside=KAFKA, of="received", settings={"storage.tail_cache_bytes": 0},
                                  faults=[{"at": "8s", "do": "hang_reads", "node": node, "for": "1m"}])

    def test_a_data_node_that_is_cut_off_from_two_of_five_makes_way(self):
        """The seed says from which: they may be both other keepers, and it may lead the catalog.
        The others keep a shard at home; they dial by chance, also a node that is not ready."""
        for seed in range(1, min(SEEDS // 8 + 2, 200)):
            with self.subTest(seed=seed):
                self.check_pauses(seed, KAFKA, beside=OTHERS, nodes=5, faults=[{"at": "8s", "do": "cut", "node": 1, "for": "1m"}] * 2)
