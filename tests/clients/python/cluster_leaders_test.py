# Braid, Apache-2.0.
"""Operators see where each shard is led, move single leaders, and get no stale status."""
import json
import logging
import random

import confluent_kafka.admin

from broker import eventually
from cluster_clients import kafka_settings
from cluster_spread_test import PARTITIONS, SpreadCase
from tls_case import PATIENCE_S


def placement(row):
    return row["leader"], row["replicas"], row["in_sync"]


class Leaders(SpreadCase):
    def told_to_kafka(self, nodes, topic):
        admin = confluent_kafka.admin.AdminClient(kafka_settings(nodes))
        partitions = admin.list_topics(topic, PATIENCE_S).topics[topic].partitions
        return [(each.leader, sorted(each.replicas), sorted(each.isrs)) for _, each in sorted(partitions.items())]

    def refusal(self, node, *words):
        done = node.tries("shard", "move", *words)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_every_node_describes_a_topic_alike_and_as_kafka_sees_it(self):
        nodes = self.formed()
        topic = self.created(nodes, "orders")
        self.fill(nodes[0], topic, ["a", "b"], "-p", 1)

        def described(node):
            return node.braid("topic", "describe", topic)["partitions"]

        eventually(lambda: described(nodes[0])[1]["end"] == 2)
        partitions = described(nodes[0])
        self.assertEqual([described(node) for node in nodes], [partitions] * 3)
        self.assertEqual(len({node.tries("topic", "describe", topic).stdout for node in nodes}), 1)
        self.assertRegex(nodes[1].tries("topic", "partitions", topic).stdout, "LEADER +REPLICAS +IN SYNC")
        self.assertEqual([placement(each) for each in partitions], self.told_to_kafka(nodes, topic))
        shards = nodes[2].braid("shard", "list")["shards"]
        self.assertEqual([each["kind"] for each in shards], ["state"] * 128 + ["topic"] * 128)
        self.assertEqual([placement(shards[each["shard"]]) for each in partitions], list(map(placement, partitions)))

        nodes[2].kill()
        living = sorted(node.id for node in nodes[:2])
        eventually(lambda: all(each["in_sync"] == living and each["leader"] in living for each in described(nodes[1])))
        self.assertEqual({len(each["replicas"]) for each in described(nodes[1])}, {3})

    def test_a_leader_that_was_placed_stays_and_the_move_loses_nothing(self):
        nodes = self.formed()
        topic = self.created(nodes, "orders")
        shards = [each["shard"] for each in nodes[0].braid("topic", "describe", topic)["partitions"]]
        with self.load(nodes, topic, enable_idempotence=False) as sent:
            for _ in range(2):
                placed = [random.choice(nodes).id for _ in range(PARTITIONS)]
                for shard, leader in zip(shards, placed, strict=True):
                    self.assertEqual(random.choice(nodes).braid("shard", "move", shard, leader)["leader"], leader)
                self.assertEqual(self.leaders(nodes[0], topic), placed)
        self.has_each_once(nodes[0], topic, sent)

        # After a restart the cluster spreads its leaders again, but not these.
        restarted = nodes[2]
        self.assertEqual(restarted.stop(), 0)
        self.start(restarted)
        eventually(lambda: restarted.figure_of_shards("led") >= 42 - PARTITIONS)
        eventually(lambda: self.leaders(nodes[0], topic) == placed, lambda: (self.leaders(nodes[0], topic), placed))
        nodes[1].braid("cluster", "rebalance")
        self.assertEqual({each["preferred_leader"] for each in nodes[0].braid("shard", "list")["shards"]}, {None})

    def move_all(self, nodes, topic):
        for each in nodes[0].braid("topic", "describe", topic)["partitions"]:
            other = random.choice([node.id for node in nodes if node.id != each["leader"]])
            nodes[0].braid("shard", "move", each["shard"], other)

    def test_no_client_is_told_of_a_storage_error_when_leaders_move(self):
        nodes = self.formed()
        topic, logger = self.created(nodes, "orders"), logging.getLogger("librdkafka")
        with self.assertLogs(logger, "DEBUG") as logs:
            consumer = confluent_kafka.Consumer(kafka_settings(nodes, group_id="g", debug="fetch"), logger=logger)
            consumer.assign([confluent_kafka.TopicPartition(topic, each, 0) for each in range(PARTITIONS)])
            with self.load(nodes, topic, enable_idempotence=True, debug="msg", logger=logger) as sent:
                for _ in range(4):
                    self.move_all(nodes, topic)
                    consumer.consume(100_000, 0.1)
            consumer.close()
        self.assertTrue(any("Not leader" in line for line in logs.output))
        self.assertEqual([line for line in logs.output if "Disk error" in line or "STORAGE_ERROR" in line], [])
        self.has_each_once(nodes[0], topic, sent)

    def test_running_clients_follow_a_topic_that_is_deleted_and_created_again(self):
        nodes = self.formed()
        topic = self.created(nodes, "orders")
        self.move_all(nodes, topic)
        producer = confluent_kafka.Producer(kafka_settings(nodes))
        consumer = confluent_kafka.Consumer(kafka_settings(nodes, group_id="g", auto_offset_reset="earliest"))
        self.addCleanup(consumer.close)
        consumer.subscribe([topic])

        def passes_through_every_partition(value):
            seen = set()

            def exchange():
                for partition in range(PARTITIONS):
                    producer.produce(topic, value, partition=partition)
                self.assertEqual(producer.flush(PATIENCE_S), 0)
                seen.update(each.partition() for each in consumer.consume(100, 0.2) if each.value() == value)
                return len(seen) == PARTITIONS

            eventually(exchange, lambda: seen)

        passes_through_every_partition(b"old")
        highest = max(epoch for _, epoch in self.places(nodes[0], topic))
        nodes[0].braid("topic", "delete", topic, "--yes")
        self.created(nodes, topic)
        self.assertGreater(min(epoch for _, epoch in self.places(nodes[0], topic)), highest)
        passes_through_every_partition(b"new")

    def test_the_leader_of_a_shard_with_its_own_replica_set_moves_within_that_set(self):
        nodes = [*self.formed(), self.joined(4)]

        def on_the_new_node():
            rows = nodes[0].tells("shard", "list")["shards"]
            return [each for each in rows if 4 in each["in_sync"] and len(each["replicas"]) == 3]

        eventually(on_the_new_node, pause_s=0.2)
        eventually(lambda: nodes[0].status()["replica_sets_to_move"] == 0, nodes[0].status, 2 * PATIENCE_S, 0.2)
        row = on_the_new_node()[0]
        outsider, = {1, 2, 3} - set(row["replicas"])
        self.assertIn("has no replica", self.refusal(nodes[0], row["shard"], outsider))
        for leader in row["replicas"]:
            moved = nodes[1].braid("shard", "move", row["shard"], leader)
            self.assertEqual((moved["leader"], moved["replicas"]), (leader, row["replicas"]))

    def test_what_cannot_move_singly_is_refused_with_the_reason(self):
        data_node, other, last = self.formed()
        self.assertIn("there is no shard 256", self.refusal(other, 256, other.id))
        self.assertIn("no node 9", self.refusal(other, 255, 9))
        last.kill()
        eventually(lambda: last.id not in data_node.braid("shard", "list")["shards"][255]["in_sync"])
        self.assertIn("not in sync", self.refusal(other, 255, last.id))
        self.assertEqual({each["preferred_leader"] for each in other.braid("shard", "list")["shards"]}, {None})

    def check_knows_nothing(self, node):
        done = node.tries("cluster", "status", "-o", "json")
        status = json.loads(done.stdout)
        self.assertEqual((done.returncode, status["has_majority"]), (3, False))
        self.assertEqual({(each["shards"], each["leads"]) for each in status["nodes"]}, {("unknown", None)})
        self.assertNotIn("in sync", node.tries("cluster", "status").stdout)

    def test_without_a_majority_the_status_makes_no_stale_claim_and_exits_with_3(self):
        one, two, three = self.formed()
        three.kill()
        eventually(lambda: "2 of 3" in two.tries("cluster", "status").stdout)
        self.assertTrue(two.braid("cluster", "status")["has_majority"])
        one.kill()
        eventually(lambda: two.status()["state"] == "no majority")
        self.check_knows_nothing(two)
        self.assertNotIn("leads the shards", str(two.status()["problems"]))
        self.assertNotEqual(two.tries("shard", "list").returncode, 0)
        self.assertEqual(two.stop(), 0)
        two.launch()
        eventually(lambda: len((two.status() or {}).get("nodes", [])) == 3)
        self.check_knows_nothing(two)

    def test_the_same_holds_when_only_the_shards_have_lost_their_majority(self):
        replicas = self.formed("cluster.spread_replicas=false")
        others = [self.joined(4), self.joined(5)]
        self.whole(*replicas, *others, voters=5)
        for node in replicas[1:]:
            node.kill()
        eventually(lambda: "the shards have no majority" in str(others[0].status()))
        self.check_knows_nothing(others[0])
