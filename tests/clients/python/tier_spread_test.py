# Braid, Apache-2.0.
"""Each leader uploads and reads its own shards, and an object stays while any shard needs it."""
import collections
import random
import threading
import time

import confluent_kafka

from broker import eventually
from cluster_equal_nodes_test import EqualNodesCase
from cluster_queues_test import IS_LONG
from cluster_state_shards_test import ask_to_lead, coordinator, leaders
from tier_case import HASTY, TIERED, TierCase, values
from tls_case import PATIENCE_S


class SpreadTierCase(TierCase, EqualNodesCase):
    def shards_of(self, topic):
        return [each["shard"] for each in self.nodes[0].tells("topic", "describe", topic)["partitions"]]

    def move(self, shard, node):
        eventually(lambda: ask_to_lead(node, shard))
        self.await_leaders(self.nodes, {shard: node.id})

    def trim(self, topic, partition, offset):
        for each in self.admin().delete_records([confluent_kafka.TopicPartition(topic, partition, offset)]).values():
            each.result()


class SharedObjects(SpreadTierCase):
    def packed(self, records):
        """Uploads the first partitions of these topics as one pack, and gives their shards to different nodes."""
        self.nodes = self.formed(self.stores, *HASTY, "node.loops=1", "tier.timeout=1s", "tier.upload_interval=2s",
                                 "tier.object_bytes=4MiB")
        for topic in records:
            self.create(topic)
        shards = [self.shards_of(topic)[0] for topic in records]
        self.assertEqual(len(set(shards)), len(shards))
        for shard in shards:
            self.move(shard, self.nodes[1])
        self.spread_records({(topic, 0): some for topic, some in records.items()})
        for topic in records:
            self.wait_until_cold(topic)
        pack, = self.objects()
        self.assertIn("/packs/", pack)
        for shard, node in zip(shards, self.nodes, strict=False):
            self.move(shard, node)
        return pack

    def test_a_pack_stays_as_it_is_while_the_shards_of_other_nodes_need_it(self):
        records = {"a": values(0, 10), "b": values(0, 100), "c": values(0, 100)}
        pack = self.packed(records)
        self.trim("a", 0, 10)
        eventually(lambda: self.is_tidy(self.nodes[0]))
        time.sleep(1)  # Each node looks at its objects ten times.
        self.assertEqual(self.objects(), [pack])
        for topic in "bc":
            self.assertReads(topic, records[topic])
        for node in self.nodes:
            stored = {each["name"]: each["objects"] for each in node.tells("storage", "status")["topics"]}
            self.assertEqual([stored.get(topic, 0) for topic in "abc"], [0, 1, 1])

        self.trim("b", 0, 100)
        self.trim("c", 0, 100)
        eventually(lambda: not self.objects(), self.objects)

    def test_the_records_of_a_deleted_topic_leave_a_pack_that_other_nodes_use(self):
        records = {"secret": [b"must go"], "b": values(0, 100), "c": values(0, 100)}
        pack = self.packed(records)
        self.admin().delete_topics(["secret"])["secret"].result()
        eventually(lambda: pack not in self.objects() and self.is_tidy(self.nodes[2]), self.objects)
        self.assertFalse(any(b"must go" in self.store.read(key) for key in self.objects()))
        for topic in "bc":
            self.assertReads(topic, records[topic])

    def test_a_node_that_started_without_the_store_never_skips_what_the_store_has(self):
        self.nodes = self.seeds(*HASTY)
        for node in self.nodes[:2]:
            node.settings.append(self.stores)
        self.spread(*self.start(*self.nodes))
        self.nodes[0].braid("topic", "create", "t", "--partitions", 1,
                            *(word for key, value in TIERED.items() for word in ("--config", f"{key}={value}")))
        shard, = self.shards_of("t")
        self.move(shard, self.nodes[1])
        self.produce("t", values(0, 300))
        self.wait_until_cold("t")
        self.move(shard, self.nodes[2])
        self.assertEqual(self.offset("t", -2), 0)
        self.move(shard, self.nodes[0])
        self.assertReads("t", values(0, 300))


class Writer(threading.Thread):
    """Keeps one record under way in each partition, so that none is written twice."""

    def __init__(self, producer, places):
        super().__init__()
        self.producer, self.ends, self.failures = producer, threading.Event(), []
        self.sent, self.acknowledged = {place: [] for place in places}, collections.Counter()

    def note_delivery(self, error, message):
        self.failures += [error] if error else []
        self.acknowledged[message.topic(), message.partition()] += 1

    def run(self):
        while not self.ends.wait(0.02):
            for place, sent in self.sent.items():
                if self.acknowledged[place] == len(sent):
                    sent += values(len(sent), len(sent) + 1)
                    self.producer.produce(place[0], sent[-1], partition=place[1], on_delivery=self.note_delivery)
            self.producer.poll(0)

    def await_progress(self):
        before = self.acknowledged.copy()
        eventually(lambda: all(self.acknowledged[place] > before[place] for place in self.sent), "writes go on", 90)

    def finish(self):
        self.ends.set()
        self.join()
        return self.producer.flush(PATIENCE_S), self.failures


class MovingLeaders(SpreadTierCase):
    def disturb(self, shards, writer):
        for step in range(100 if IS_LONG else 12):
            if step % 4 == 3:
                victim = random.choice(self.nodes)
                victim.kill()
                writer.await_progress()
                self.start(victim)
                self.whole(*self.nodes, voters=5)
            else:
                shard = self.nodes[0].tells("shard", "list")["shards"][random.choice(shards)]
                wanted = random.choice([each for each in shard["replicas"] if each != shard["leader"]])
                eventually(lambda it=shard, to=wanted: self.try_to_move(it["shard"], to))
                writer.await_progress()

    def try_to_move(self, shard, wanted):
        """A replica that the balancer has taken away meanwhile counts as a move, too."""
        replicas = self.nodes[0].tells("shard", "list")["shards"][shard]["replicas"]
        return wanted not in replicas or ask_to_lead(next(node for node in self.nodes if node.id == wanted), shard)

    def test_six_nodes_share_the_uploads_and_lose_nothing_when_leaders_move_or_die(self):
        settings = (self.stores, *HASTY, "tier.describe_interval=1s", "tier.upload_interval=1s", "tier.timeout=1s")
        self.nodes = self.even_cluster(6, *settings)
        self.create("tiered", partitions=12)
        self.create("direct", {"storage": "object"}, 6)
        places = [("tiered", number) for number in range(12)] + [("direct", number) for number in range(6)]
        shards = self.shards_of("tiered") + self.shards_of("direct")
        writer = Writer(self.kafka(confluent_kafka.Producer, enable_idempotence=True, linger_ms=0,
                                   retry_backoff_max_ms=200, topic_metadata_refresh_interval_ms=500), places)
        writer.start()
        self.addCleanup(writer.ends.set)
        writer.await_progress()
        self.await_even(self.nodes)
        with_records = {leaders(self.nodes[0])[shard] for shard in shards}
        self.assertGreaterEqual(len(with_records), 3)
        for node in self.nodes:
            if node.id in with_records:
                eventually(lambda it=node: 'braid_tier_put_bytes_total{topic="' in it.metrics())

        self.disturb(shards, writer)
        self.assertEqual(writer.finish(), (0, []))
        for place in places:
            self.wait_until_cold(*place)
        self.assertHas(writer.sent)
        eventually(lambda: not self.keys_with("ahead"), lambda: self.keys_with("ahead"))
        eventually(lambda: self.is_tidy(random.choice(self.nodes)), lambda: self.problems_found(self.nodes[0]))

        groups = {coordinator(self.nodes[0], f"group-{number}"): f"group-{number}" for number in range(30)}
        for group in groups.values():
            consumer = self.kafka(confluent_kafka.Consumer, group_id=group)
            consumer.commit(offsets=[confluent_kafka.TopicPartition("tiered", 0, 1)], asynchronous=False)
            consumer.close()
        eventually(lambda: self.tried(lambda: all(group.encode() in self.store.read(self.keys_with("catalog")[0])
                                                  for group in groups.values())))
        self.spread_records({place: [b"last"] for place in places[12:]})
        for node in self.nodes:
            node.empty()

        self.nodes = self.formed(*settings)
        restored = self.nodes[2].braid("restore", "--store", "cold", "--yes")
        self.assertEqual(restored["groups"], len(groups))
        self.assertHas({place: sent + [b"last"] * (place[0] == "direct") for place, sent in writer.sent.items()})
        for group in groups.values():
            self.assertReads("tiered", writer.sent["tiered", 0][1:], offset=confluent_kafka.OFFSET_STORED,
                             group_id=group)
