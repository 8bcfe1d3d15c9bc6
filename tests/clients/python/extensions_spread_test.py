# Braid, Apache-2.0.
"""The instance of an extension's shard runs at that shard's leader, and can do everything there."""
import signal

from broker import eventually
from cluster_clients import drained
from cluster_state_shards_test import StateShardsCase, ask_to_lead
from extension_case import loading
from probe_case import ask
from secured import Mqtt


class ShardsOnAnyNode(StateShardsCase):
    def setUp(self):
        super().setUp()
        self.nodes = self.spread_cluster(loading("probe"), "extensions.probe.hooks=false")
        eventually(lambda: self.ask(0, "", "")[0] == 200)
        described = self.nodes[0].braid("topic", "describe", "__extension.probe")
        self.shards = [each["shard"] for each in described["partitions"]]
        for index in (0, 1):
            self.move(index, self.nodes[index + 1])

    def ask(self, index, path, body=None):
        return ask(self.nodes[0], f"{path}?shard={index}" + "&from=0" * path.startswith("/read"), body, {})

    def move(self, index, node):
        eventually(lambda: ask_to_lead(node, self.shards[index]))
        self.await_leaders(self.nodes, {self.shards[index]: node.id})
        eventually(lambda: self.ask(index, "", "")[1].startswith(f"node {node.id} has"))

    def notes(self, index):
        return self.ask(index, "/notes")[1].split()

    def test_every_operation_works_away_from_the_data_node(self):
        for path in ("/topic/news", "/queue/news", "/subscribe/news%2F%23"):
            self.assertEqual(self.ask(1, path, ""), (200, ""), path)
        self.assertEqual(self.ask(0, "/publish/news/1", "published"), (200, ""))
        self.assertEqual(self.ask(0, "/append/news", "appended"), (200, ""))
        self.assertEqual(self.ask(1, "/read/news", ""), (200, "0 published"))
        self.assertEqual(self.records(self.nodes[0], "news"), ["published", "appended"])
        self.assertEqual(drained(self.channel(self.nodes[0]), "news")[:1], ["published"])
        eventually(lambda: self.notes(1)[:1] == ["published"], lambda: self.notes(1))

    def test_instances_on_different_nodes_share_a_subscription(self):
        for index in (0, 1):
            self.assertEqual(self.ask(index, "/subscribe/$share/workers/jobs", ""), (200, ""))
        device, jobs = Mqtt(self.nodes[1].ports["mqtt"]), [str(number) for number in range(20)]
        for job in jobs:
            device.publish("jobs", job)
        self.assertCountEqual(self.notes(0) + self.notes(1), jobs)
        self.assertTrue(self.notes(0) and self.notes(1))

        self.move(0, self.nodes[0])  # The new instance has not subscribed.
        before = self.notes(1)
        for job in jobs:
            device.publish("jobs", job)
        self.assertEqual(self.notes(1), before + jobs)

    def test_each_commit_that_was_answered_survives_moves_and_a_frozen_leader(self):
        state = ""
        for round_number in range(6):
            node = self.nodes[round_number % 3]
            self.move(1, node)
            state += str(round_number)
            self.assertEqual(self.ask(1, "", str(round_number)), (200, f"node {node.id} has {state}"))
        frozen = self.nodes[2]
        frozen.freeze()
        eventually(lambda: self.ask(1, "", "")[0] == 200)
        self.assertRegex(self.ask(1, "", "x")[1], f" has {state}x$")
        frozen.process.send_signal(signal.SIGCONT)
        self.whole(*self.nodes)
        self.move(1, frozen)
        self.assertEqual(self.ask(1, "", "y"), (200, f"node {frozen.id} has {state}xy"))
