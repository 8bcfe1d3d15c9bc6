# Braid, Apache-2.0.
#
# Old records go to an object store and come back (docs/storage.md). BRAID_STORE says which store it is.
import concurrent.futures
import itertools
import json
import os
import re
import socket
import subprocess
import time
import urllib.request

import confluent_kafka
from confluent_kafka import TopicPartition
from kafka.record import MemoryRecordsBuilder

import launch
import object_stores
from authority import Authority
from broker import HOST, eventually
from cluster_clients import amqp_channel
from kafka_requests import ask, found
from tier_case import HASTY, TIERED, TierCase, bytes_below, values
from tls_case import PATIENCE_S, content_of

SHARES_SOON = "kafka.group_share_heartbeat_interval=200ms"


class Reading(TierCase):
    def test_records_leave_the_disk_and_all_readers_get_them_back(self):
        node = self.alone("tier.object_bytes=5MiB", "tier.upload_interval=1s", SHARES_SOON)
        self.create("t")
        records, began = values(0, 24000), int(time.time() * 1000) - 10000
        for part, timestamp in enumerate([began, began + 2000, began + 1000]):
            self.produce("t", records[part * 8000:][:8000], timestamp=timestamp)
        self.wait_until_cold("t")
        eventually(lambda: bytes_below(node.data / "journal") < 8 << 20, "the journals give their files back")
        node.restart(by_force=True)
        self.assertEqual([self.offset("t", which) for which in (-1, -2, -3, -4, -5, -6)], [24000, 0, 8000, 24000, 23999, 24000])
        self.assertEqual([self.offset("t", began + later) for later in (0, 1, 2001)], [0, 8000, -1])
        self.assertEqual(node.braid("topic", "describe", "t")["partitions"][0]["log_start"], 0)
        self.assertReads("t", records)
        self.assertReads("t", records[12345:], offset=12345)
        channel = amqp_channel(node)
        channel.basic_qos(prefetch_count=1000)
        stream = channel.consume("t", arguments={"x-stream-offset": 7990}, inactivity_timeout=PATIENCE_S)
        self.assertEqual([body for _, _, body in itertools.islice(stream, 20)], records[7990:8010])
        self.configure("sharing", {"share.auto.offset.reset": "earliest"}, "group")
        self.assertEqual(self.share("t")[0], records[0])
        with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
            self.assertEqual(found(ask(connection, "DescribeLogDirs", 4, topic="t", partitions=[0]), "partition_size"), [0])
        shown = json.load(urllib.request.urlopen(f"http://{node.host}:{node.ports['http']}/api/v1/topics/t/messages?from=start&limit=2"))
        self.assertEqual([each["offset"] for each in shown["messages"]], [0, 1])
        self.assertGreater(self.figure(node, 'tier_got_bytes_total{topic="t"}'), 24000000)
        eventually(lambda: self.counts_objects(node, "t"))

    def test_each_topic_has_its_store_its_part_on_the_disk_and_its_bill(self):
        other = self.stores.partition("[")[2][:-1].replace("name: cold", "name: other").replace(self.prefix, self.prefix + "/other")
        self.stores = f"{self.stores[:-1]}, {other}]"
        node = self.alone("storage.file_bytes=64MiB")  # of a full file retention takes all or nothing
        self.create("aged", TIERED | {"local.retention.ms": "500"})
        self.create("sized", {"remote.storage.enable": "true", "local.retention.bytes": "500000", "remote.storage.name": "other"})
        self.produce("aged", values(0, 1000))
        self.produce("aged", values(1000, 1300), timestamp=int(time.time() + 600) * 1000)
        self.produce("sized", values(0, 2000))
        on_disk = lambda topic: self.offset(topic, -1) - self.offset(topic, -4)
        eventually(lambda: [self.offset(topic, -5) for topic in ("aged", "sized")] == [1299, 1999] and on_disk("aged") <= 300 and on_disk("sized") < 550)
        self.assertEqual(on_disk("aged"), 300)
        self.assertGreater(on_disk("sized"), 450)
        with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
            size, = found(ask(connection, "DescribeLogDirs", 4, topic="aged", partitions=[0]), "partition_size")
        self.assertAlmostEqual(size, 305000, delta=5000)
        for topic, count, is_other in ("aged", 1300, False), ("sized", 2000, True):
            self.assertReads(topic, values(0, count))
            stored = lambda: sum(len(self.store.read(key)) for key in self.objects() if ("/other/" in key) == is_other)
            eventually(lambda: 1000 * count < (self.tried(stored) or 0) < 1100 * count)

        def is_billed(counted, monthly):
            """The first hour counts whole, and a month has 720."""
            return 0 < 720 * self.figure(node, f'tier_{counted}_total{{topic="aged"}}') == self.figure(node, f'tier_monthly_{monthly}{{topic="aged"}}')

        for names in ("puts", "writes"), ("gets", "reads"), ("put_bytes", "put_bytes"), ("got_bytes", "got_bytes"):
            eventually(lambda: is_billed(*names), names[0])

    def test_the_disk_cache_spares_the_store(self):
        node = self.alone("limits.memory_budget_bytes=32MiB", "tier.read_ahead_bytes=0")
        self.create("t")
        self.produce("t", values(0, 8000))
        self.wait_until_cold("t")
        self.assertReads("t", values(0, 8000))
        self.assertLess(sum("@" in file.name and file.stat().st_size for file in (node.data / "cache").iterdir()), 4000000,
                        "blocks that are read once pass the disk by")
        self.assertReads("t", values(0, 8000))
        eventually(lambda: self.figure(node, "tier_cache_bytes") > 8000000)
        fetched = self.figure(node, "tier_cache_misses_total")
        self.assertReads("t", values(0, 8000))
        self.assertEqual(self.figure(node, "tier_cache_misses_total"), fetched)
        for block in (node.data / "cache").iterdir():
            block.write_bytes(block.read_bytes().replace(b"0007", b"0008"))
        self.assertReads("t", values(0, 8000))

    def test_what_is_read_ahead_past_the_memory_waits_on_the_disk(self):
        node = self.alone("limits.memory_budget_bytes=32MiB")
        self.create("t")
        self.produce("t", values(0, 8000))
        self.wait_until_cold("t")
        with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
            stand_still = lambda: ask(connection, "Fetch", 11, topic="t", partition=0, fetch_offset=0, partition_max_bytes=1000, max_bytes=1000,
                                      replica_id=-1, session_epoch=-1, current_leader_epoch=-1, forgotten_topics_data=[])
            eventually(lambda: stand_still() and self.figure(node, "tier_cache_bytes") > 1000000)
        self.assertReads("t", values(0, 8000))
        eventually(lambda: self.figure(node, "tier_cache_hits_total") > 0)

    def test_transactions_are_what_they_were(self):
        node = self.alone()
        self.create("t")
        producers = [self.kafka(confluent_kafka.Producer, transactional_id=name) for name in "ab"]
        for producer in producers:
            producer.init_transactions(PATIENCE_S)
            producer.begin_transaction()
        for round in range(2):
            for name, producer in zip("ab", producers):
                producer.produce("t", f"{name}{round}")
                producer.flush(PATIENCE_S)
        producers[1].abort_transaction(PATIENCE_S)
        self.create("other")
        self.produce("other", [b"x"])
        self.wait_until_cold("other")
        self.assertEqual(self.offset("t", -5), -1, "what is open is not uploaded")
        producers[0].commit_transaction(PATIENCE_S)
        eventually(lambda: self.offset("t", -4) == 6)
        node.restart(by_force=False)
        self.assertReads("t", [b"a0", b"a1"])
        self.assertReads("t", [b"a0", b"b0", b"a1", b"b1"], isolation_level="read_uncommitted")

    def test_settings_that_cannot_hold_are_refused(self):
        node = self.alone()
        for config, words in [({"cleanup.policy": "compact"}, "compacted"), ({"remote.storage.name": "warm"}, "no store 'warm'")]:
            self.assertRaisesRegex(confluent_kafka.KafkaException, f"INVALID_CONFIG.*{words}", self.create, "t", TIERED | config)
        self.create("t")
        self.produce("t", [b"kept"])
        self.wait_until_cold("t")
        node.settings.remove(self.stores)
        node.restart(by_force=False)
        self.assertRaisesRegex(confluent_kafka.KafkaException, "INVALID_CONFIG.*names no object store", self.create, "u")
        consumer = self.consumer("t")
        eventually(lambda: "tier.stores does not name it" in self.problems(node))
        self.assertIsNone(consumer.poll(0), "what cannot be read is not passed over")
        node.settings.append(self.stores)
        node.restart(by_force=False)
        self.assertEqual(eventually(lambda: (message := consumer.poll(1)) and not message.error() and message.value()), b"kept")
        consumer.close()


class Tidiness(TierCase):
    def test_what_is_deleted_leaves_no_object(self):
        node = self.alone()
        for name in ("size", "time", "off"):
            self.create(name)
            self.produce(name, values(0, 2000))
        self.create("quick", {"storage": "object"}, 3)
        self.produce("quick", values(0, 10), partition=2)
        for name in ("size", "time", "off"):
            self.wait_until_cold(name)
        held = lambda name: next((each for each in node.braid("storage", "status")["topics"] if each["name"] == name))
        next(iter(self.admin().delete_records([TopicPartition("size", 0, 777)]).values())).result()
        node.restart(by_force=True)
        self.assertReads("size", values(777, 2000))
        self.configure("size", {"retention.bytes": "300000"})
        eventually(lambda: 0 < held("size")["stored_bytes"] < 900000)
        self.assertGreaterEqual(held("size")["stored_bytes"], 300000)
        self.assertReads("size", values(self.offset("size", -2), 2000))
        self.configure("time", {"retention.ms": "1"})
        eventually(lambda: self.offset("time", -2) == 2000)
        compacted = {"remote.storage.enable": "false", "cleanup.policy": "compact"}
        self.assertRaisesRegex(confluent_kafka.KafkaException, "INVALID_CONFIG.*delete.on.disable", self.configure, "off", compacted)
        self.configure("off", {"remote.log.copy.disable": "true"})
        self.produce("off", [b"stays"], key=b"key")
        self.assertReads("off", values(0, 2000) + [b"stays"])
        self.configure("off", compacted | {"remote.log.delete.on.disable": "true"})
        eventually(lambda: self.offset("off", -2) == 2000)
        self.assertReads("off", [b"stays"])
        for each in self.admin().delete_topics(["size", "time", "quick"]).values():
            each.result()
        eventually(lambda: not self.store.keys(self.prefix), lambda: self.store.keys(self.prefix))

    def test_a_check_finds_and_mends_and_damage_is_never_served(self):
        node = self.alone("tier.cache_bytes=0")
        self.create("t")
        self.produce("t", values(0, 2000))
        self.wait_until_cold("t")
        eventually(lambda: self.is_tidy(node) and self.counts_objects(node, "t"))
        records_in = lambda key: int(key.rpartition("/")[2].split("-")[2]) - int(key.rpartition("/")[2].split("-")[1])
        first, second, *_ = [key for key in self.objects() if records_in(key) >= 262]  # too large to be merged
        content, stray, foreign = self.store.read(second), first.rpartition("-")[0] + "-1", self.prefix + "/notes.txt"
        self.store.write(stray, self.store.read(first))
        self.store.write(foreign, b"not Braid's")
        self.store.write(second, content.replace(b"0000", b"0001", 1))
        consumer = self.consumer("t")
        eventually(lambda: "does not match its checksum" in self.problems(node))
        self.store.write(second, content)
        self.assertEqual(self.to_end(consumer), values(0, 2000))
        eventually(lambda: not self.problems(node))

        self.store.delete(second)
        findings = lambda: sorted(json.loads(node.tries("storage", "check", "-o", "json").stdout)["findings"], key=lambda each: each["problem"])
        missing, _ = both = findings()
        self.assertEqual([(each["problem"], f"{self.prefix}/{each['key']}") for each in both], [("missing", second), ("stray", stray)])
        self.assertEqual((node.tries("storage", "check").returncode, stray in self.objects()), (3, True))
        node.braid("storage", "check", "--mend", "--yes")
        self.assertEqual((findings(), stray in self.objects(), self.store.read(foreign)), ([], False, b"not Braid's"))
        self.assertReads("t", values(0, missing["first"]) + values(missing["end"], 2000))
        self.store.write(second, content)
        self.assertEqual([each["problem"] for each in findings()], ["unlisted"])
        node.braid("storage", "check", "--mend", "--yes")
        self.assertReads("t", values(0, 2000))


class Packing(TierCase):
    def test_slow_partitions_share_objects_which_are_merged_and_keep_nothing_that_is_deleted(self):
        node = self.alone("node.loops=1")
        records = {(topic, partition): [] for topic in ("kept", "gone", "old") for partition in range(20)}
        for topic in ("kept", "gone", "old"):
            self.create(topic, partitions=20)
        for round in range(9):
            more = {place: [f"of-{place[0]}-{place[1]}-{round}".encode()] for place in records}
            self.spread(more)
            for place in records:
                records[place] += more[place]
            self.wait_until_cold("old", 19)
        for place in records:
            self.wait_until_cold(*place)
        puts = sum(map(int, re.findall(r"^braid_tier_puts_total\S* (\d+)$", node.metrics(), re.M)))
        self.assertLess(puts, 60, "one for each partition would be 540")
        eventually(lambda: len(self.objects()) < 8 and self.is_tidy(node), self.objects)
        self.assertHas(records)

        # The heir has packs of another's, and counts their sections from the store alone.
        node.empty()
        node = self.alone("node.loops=3")
        node.braid("restore", "--store", "cold", "--yes")
        self.assertHas(records)
        lacks = lambda text: self.tried(lambda: all(text not in self.store.read(key) for key in self.objects()))
        self.admin().delete_topics(["gone"])["gone"].result()
        node.restart(by_force=True)
        eventually(lambda: lacks(b"of-gone") and self.is_tidy(node), self.objects)
        node.empty()
        node = self.alone()
        node.braid("restore", "--store", "cold", "--yes")
        self.assertHas({place: some for place, some in records.items() if place[0] != "gone"})
        self.configure("old", {"retention.ms": "1"})
        eventually(lambda: lacks(b"of-old"), self.objects)
        self.assertHas({place: some for place, some in records.items() if place[0] == "kept"})
        self.configure("kept", {"retention.ms": "1"})
        eventually(lambda: not self.objects(), self.objects)

    def test_a_pack_that_was_given_up_is_put_back(self):
        node = self.alone("node.loops=1", "tier.upload_interval=1h")
        self.create("t", {"remote.storage.enable": "true", "remote.log.copy.disable": "true", "local.retention.ms": "0"}, 4)
        records = {("t", partition): values(0, 70) for partition in range(4)}
        self.spread(records)
        self.configure("t", {"remote.log.copy.disable": "false"})
        key, = eventually(lambda: self.keys_with("packs") == self.objects() and self.objects())
        eventually(lambda: all(self.offset("t", -4, partition) > 0 for partition in range(4)))
        content = self.store.read(key)
        self.store.delete(key)
        self.assertEqual(self.problems_found(node), ["missing"] * 4)
        node.braid("storage", "check", "--mend", "--yes")
        self.store.write(key, content[:-1] + bytes([content[-1] ^ 1]))
        self.assertEqual([each["problem"] for each in node.braid("storage", "check", "--mend", "--yes")["findings"]], ["unreadable"])
        self.assertEqual(self.objects(), [key])
        self.store.write(key, content)
        self.assertEqual(self.problems_found(node), ["unlisted"] * 4)
        node.braid("storage", "check", "--mend", "--yes")
        self.assertEqual((self.problems_found(node), self.objects()), ([], [key]))
        self.assertHas(records)


class WithoutDisks(TierCase):
    def on_disks(self, text):
        files = (file for node in self.nodes for file in (node.data / "journal").rglob("*"))
        return any(text in (self.tried(file.read_bytes) or b"") for file in files)

    def write(self, node, sequence):
        batch = MemoryRecordsBuilder(2, 0, 1024, producer_id=4242, producer_epoch=0, base_sequence=sequence)
        batch.append(None, None, b"number %d" % sequence)
        batch.close()
        with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
            answer = ask(connection, "Produce", 7, name="t", index=0, records=bytes(batch.buffer()), acks=-1,
                         timeout_ms=1000 * PATIENCE_S, transactional_id=None)
        return found(answer, "error_code")[0], found(answer, "base_offset")[0]

    def test_no_journal_has_the_records_and_every_node_serves_them(self):
        self.nodes = self.formed(self.stores, *HASTY, "tier.upload_interval=1h", "tier.gather_interval=200ms", "node.loops=1")
        records = {(topic, partition): [b"in the store only %d" % n for n in range(50)] for topic in "abc" for partition in range(10)}
        for topic in "abc":
            self.create(topic, {"storage": "object"}, 10)
        self.create("plain", {})
        self.spread(records | {("plain", 0): [b"on the disks"]})
        self.assertLess(len(self.keys_with("ahead")), 15, "30 partitions share requests")
        self.assertEqual((self.on_disks(b"in the store only"), self.on_disks(b"on the disks")), (False, True))
        self.assertHas(records)
        self.killed(self.nodes)
        self.assertHas(records)
        eventually(lambda: not self.keys_with("ahead"), "its successor uploads them for good")
        self.assertHas(records)
        self.assertFalse(self.on_disks(b"in the store only"))

    def test_transactions_retries_and_times_are_as_on_the_disks_and_in_a_restore(self):
        node = self.alone("tier.upload_interval=1h", "tier.gather_interval=100ms", "tier.timeout=1m")  # `write` does not try again
        self.create("t", {"storage": "object"})
        producer = self.kafka(confluent_kafka.Producer, transactional_id="a", compression_type="gzip")
        producer.init_transactions(PATIENCE_S)
        began = int(time.time() * 1000) + 600000  # later than the markers
        for number, end in enumerate([producer.abort_transaction, producer.commit_transaction]):
            producer.begin_transaction()
            producer.produce("t", values(number, number + 1)[0], timestamp=began + number)
            producer.flush(PATIENCE_S)
            end(PATIENCE_S)
        eventually(lambda: self.offset("t", -1) == 4)
        self.assertEqual(self.offset("t", began + 1), 2)

        self.assertEqual(self.write(node, 0), (0, 4))
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            self.assertEqual(list(pool.map(self.write, [node] * 5, [1, 1, 7, 0, 1])), [(0, 5), (0, 5), (45, -1), (0, 4), (0, 5)])
        for _ in range(2):
            self.assertReads("t", values(1, 2) + [b"number 0", b"number 1"])
            self.assertReads("t", values(0, 2) + [b"number 0", b"number 1"], isolation_level="read_uncommitted")
            node.empty()
            node = self.alone()
            node.braid("restore", "--store", "cold", "--yes")

    def test_nothing_overtakes_a_batch_that_the_store_has_not_taken(self):
        node = self.alone("tier.timeout=1s")
        self.create("t", {"storage": "object"})
        self.set_mood("failing")
        self.assertEqual(self.write(node, 0), (7, -1))
        self.set_mood("well")
        self.assertEqual(self.write(node, 1), (7, -1))
        for sequence in range(2):
            eventually(lambda: self.write(node, sequence) == (0, sequence))

    def test_a_topic_goes_back_to_the_disks(self):
        node = self.alone("tier.upload_interval=1h")
        self.create("t", {"storage": "object"})
        self.produce("t", [b"in the store"])
        self.configure("t", {"storage": "disk", "remote.storage.enable": "true"})
        self.produce("t", [b"on the disks"])
        eventually(lambda: self.offset("t", -4) > 0)
        node.restart(by_force=True)
        eventually(lambda: not self.keys_with("ahead"))
        self.assertReads("t", [b"in the store", b"on the disks"])
        self.assertEqual((self.on_disks(b"in the store"), self.on_disks(b"on the disks")), (False, True))

    def test_records_of_a_lost_object_are_waited_for_until_they_are_given_up(self):
        node = self.alone("tier.upload_interval=1h")
        self.create("t", {"storage": "object"})
        self.produce("t", [b"lost"])
        self.produce("t", [b"kept"])
        node.kill()
        self.store.delete(self.keys_with("ahead")[0])
        self.start(node)
        eventually(lambda: "has lost records" in self.problems(node), lambda: self.problems(node))
        self.assertEqual((self.problems_found(node), self.offset("t", -2)), (["missing"], 0))
        node.braid("storage", "check", "--mend", "--yes")
        self.assertReads("t", [b"kept"])
        eventually(lambda: not self.keys_with("ahead"))


class Restoring(TierCase):
    def test_a_new_cluster_goes_on_from_the_store_alone(self):
        lost = self.alone("tier.upload_interval=1h", "topic_defaults.retention=30d", SHARES_SOON)
        self.create("t", partitions=2)
        self.create("quick", {"storage": "object"})
        self.produce("t", values(0, 2000), partition=1)
        eventually(lambda: self.offset("t", -5, 1) > 1500)
        next(iter(self.admin().delete_records([TopicPartition("t", 1, 10)]).values())).result()
        self.produce("quick", values(0, 1))
        self.configure("sharing", {"share.auto.offset.reset": "earliest"}, "group")
        self.assertEqual(self.share("quick"), values(0, 1))
        catalogs = lambda: [key for key in self.store.keys(self.prefix) if "/catalog/" in key]
        for group, offset in ("behind", 500), ("ahead", 2000):
            consumer = self.kafka(confluent_kafka.Consumer, group_id=group)
            consumer.commit(offsets=[TopicPartition("t", 1, offset, "a note")], asynchronous=False)
            consumer.close()
            eventually(lambda: len(keys := catalogs()) == 1 and self.tried(lambda: group.encode() in self.store.read(keys[0])))
        self.produce("quick", values(1, 100))
        lost.empty()

        self.nodes = self.formed(self.stores, *HASTY, SHARES_SOON)
        entrance = self.nodes[1]
        self.assertEqual((entrance.braid("restore", "--store", "cold", "--dry-run")["groups"], entrance.topics()), (3, set()))
        entrance.braid("restore", "--store", "cold", "--yes")
        self.killed(self.nodes)
        end = self.offset("t", -1, 1)
        self.assertGreater(end, 1500)
        self.assertReads("quick", values(0, 100))
        self.assertEqual(self.share("quick")[:1], values(1, 2))
        self.produce("t", [b"new"], partition=1)
        self.assertReads("t", values(10, end) + [b"new"], partition=1)
        for group, first in ("behind", 500), ("ahead", end):
            self.assertReads("t", values(first, end) + [b"new"], partition=1, offset=confluent_kafka.OFFSET_STORED, group_id=group)
        self.assertEqual(self.serving(*self.nodes).braid("topic", "describe", "t")["settings"]["retention.ms"]["value"], str(30 * 86400000))

        # And once more, from objects of two clusters.
        self.wait_until_cold("t", 1)
        for node in self.nodes:
            node.empty()
        third = self.alone()
        third.braid("restore", "--store", "cold", "--yes")
        self.assertReads("t", values(10, end) + [b"new"], partition=1)
        self.assertReads("quick", values(0, 100))


class Mishaps(TierCase):
    def test_one_place_under_two_names_loses_nothing(self):
        if self.proxy:
            self.skipTest("a directory is easy to disguise")
        first = self.stores
        twice = lambda path: f"{first[:-1]}, {{name: warm, prefix: {self.prefix}, kind: directory, url: {self.store.root}{path}}}]"
        self.assertIn("the prefix of another store", self.node(2).on_data("serve", "--set", twice("/")).stderr)
        self.stores = twice("/.")
        node = self.alone()
        self.create("t")
        self.produce("t", values(0, 1000))
        self.wait_until_cold("t")
        eventually(lambda: self.is_tidy(node), lambda: self.problems_found(node))
        node.empty()
        self.alone().braid("restore", "--store", "cold", "--yes")
        self.assertReads("t", values(0, 1000))

    def test_what_was_given_up_can_be_put_back_after_later_uploads(self):
        node = self.alone()
        self.create("t")
        self.produce("t", [b"old"])
        self.wait_until_cold("t")
        key, = self.objects()
        content = self.store.read(key)
        self.store.delete(key)
        node.braid("storage", "check", "--mend", "--yes")
        self.produce("t", [b"new"])
        self.wait_until_cold("t")
        self.store.write(key, content)
        self.assertEqual(self.problems_found(node), ["unlisted"])
        node.braid("storage", "check", "--mend", "--yes")
        self.assertReads("t", [b"old", b"new"])

    def test_a_copy_from_a_backup_changes_nothing_until_it_takes_over(self):
        node = self.alone()
        self.create("t", {"remote.storage.enable": "true"})
        self.create("cold")
        self.spread({("t", 0): [b"before"], ("cold", 0): [b"old"]})
        eventually(lambda: self.offset("t", -5) == 0)
        self.wait_until_cold("cold")
        node.braid("backup", node.directory / "backup")
        for _ in range(3):
            node.restart(by_force=False)
        self.produce("t", [b"behind", b"the backup"])
        eventually(lambda: self.offset("t", -5) == 2)
        node.empty()
        there = self.store.keys(self.prefix)
        self.assertEqual(node.on_data("restore", node.directory / "backup").returncode, 0)
        self.start(node)
        eventually(lambda: not (node.data / "from-backup").exists())
        node.restart(by_force=True)
        self.assertReads("cold", [b"old"])
        self.admin().delete_topics(["cold"])["cold"].result()
        self.produce("t", [b"new"])
        eventually(lambda: "started from a backup" in self.problems(node) and node.tells("storage", "status")["loose_objects"])
        time.sleep(1)  # ten sweeps, and three times what an upload waits
        self.assertIn("copy_of_a_cluster", self.problems_found(node))
        self.assertEqual(self.store.keys(self.prefix), there)

        node.braid("storage", "check", "--mend", "--yes")
        self.configure("t", {"local.retention.ms": "0"})
        self.create("later")
        self.produce("later", [b"x"])
        for topic in ("t", "later"):
            self.wait_until_cold(topic)
        self.assertReads("t", [b"before", b"new"])
        eventually(lambda: self.is_tidy(node) and not self.problems(node), lambda: self.problems_found(node))
        node.empty()
        self.assertEqual(len(self.alone().braid("restore", "--store", "cold", "--yes")["topics"]), 2)
        self.assertReads("t", [b"before", b"new"])

    def test_the_stores_are_not_said_to_hold_less_before_the_manifests_are_read(self):
        node, count = self.alone(), 300
        self.create("t", partitions=count)
        self.spread({("t", partition): [b"old"] for partition in range(count)})
        held = lambda storage: sum(each["objects"] for each in storage["topics"])
        eventually(lambda: held(node.get("/api/v1/storage")) == count)
        for _ in range(6):
            node.kill()
            node.launch()
            self.assertEqual(held(eventually(lambda: node.get("/api/v1/storage"), pause_s=0)), count)

    def test_the_admin_port_names_no_start_of_a_log_before_the_manifests_are_read(self):
        node, count = self.alone(), 300
        self.create("t", partitions=count)
        self.spread({("t", partition): [b"old"] for partition in range(count)})
        for partition in range(count):
            self.wait_until_cold("t", partition)
        for _ in range(6):
            node.kill()
            node.launch()
            listed = eventually(lambda: node.get("/api/v1/topics?prefix=t&figures=true"), pause_s=0)
            self.assertEqual([each["records"] for each in listed["topics"]], [count])

    def test_readers_wait_before_what_a_damaged_manifest_has_lost(self):
        node = self.alone("storage.file_bytes=64MiB")
        self.create("t")
        for number in range(3):
            self.produce("t", values(number, number + 1))
            self.wait_until_cold("t")
        lost = self.objects()[1].removeprefix(self.prefix + "/").encode()
        self.assertEqual(node.stop(), 0)
        for file in (node.data / "journal").rglob("*"):
            if file.is_file() and lost in (content := file.read_bytes()):
                file.write_bytes(content.replace(lost, lost.upper()))
        self.start(node)
        eventually(lambda: "a manifest is damaged" in self.problems(node), lambda: self.problems(node))
        reader = self.consumer("t")
        self.assertEqual(eventually(lambda: reader.poll(1)).value(), values(0, 1)[0])
        self.assertIsNone(reader.poll(1))
        self.assertEqual(self.problems_found(node), ["damaged_manifest", "unlisted"])
        node.braid("storage", "check", "--mend", "--yes")
        self.assertEqual(self.to_end(reader), values(1, 3))
        eventually(lambda: not self.problems(node), lambda: self.problems(node))
        node.restart(by_force=False)
        self.assertEqual(self.problems_found(node), [])
        self.assertReads("t", values(0, 3))

    def test_a_directory_that_hangs_is_named_and_does_not_hold_the_node(self):
        if self.proxy:
            self.skipTest("the others hang in Trouble")
        node = self.alone("tier.timeout=1s")
        self.create("t")
        self.produce("t", [b"x"])
        self.wait_until_cold("t")
        key, = self.objects()
        content = self.store.read(key)
        self.store.delete(key)
        os.mkfifo(self.store.root / key)  # who opens it waits for a writer
        reader = self.consumer("t")
        eventually(lambda: "cannot be read" in self.problems(node) and "does not answer" in self.problems(node), lambda: self.problems(node))
        self.store.delete(key)
        self.store.write(key, content)
        self.assertEqual((self.to_end(reader), node.stop()), ([b"x"], 0))

    def test_offsets_that_only_memory_had_are_not_taken_for_uploaded(self):
        node = self.alone()
        self.create("t", {"durability": "memory"})
        self.produce("t", values(0, 10))
        self.configure("t", {"durability": "sync", "remote.storage.enable": "true"})
        self.create("other")
        for _ in range(2):
            self.produce("other", [b"x"])
            self.wait_until_cold("other")
        node.restart(by_force=True)
        first = self.offset("t", -1)
        self.produce("t", [b"kept"])
        self.configure("t", TIERED)
        self.wait_until_cold("t")
        self.assertReads("t", [b"kept"], offset=first)

    def test_a_fetch_that_does_not_wait_is_not_held_up_by_the_store(self):
        node = self.alone()
        self.create("t")
        self.produce("t", [b"x"])
        self.wait_until_cold("t")
        self.set_mood("hanging")
        with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
            answer = ask(connection, "Fetch", 4, topic="t", partition=0, fetch_offset=0, replica_id=-1, max_wait_ms=0, min_bytes=1,
                         max_bytes=1000, partition_max_bytes=1000)
        self.assertEqual((found(answer, "error_code")[-1], found(answer, "high_watermark")), (0, [1]))
        self.set_mood("well")


class Encrypted(TierCase):
    HAS_TLS = True

    def test_a_client_with_tls_gets_old_records_beside_readers_that_leave_midway(self):
        node = self.alone("tier.object_bytes=5MiB", "tier.upload_interval=1s")
        self.create("t")
        self.produce("t", values(0, 8000))
        self.wait_until_cold("t")
        words = ["-b", f"localhost:{node.tls_ports['kafka']}", "-X", "security.protocol=ssl", "-X", f"ssl.ca.location={node.authority.certificate}"]
        with concurrent.futures.ThreadPoolExecutor() as others:
            first_only = [others.submit(self.kcat, node, *words * (number % 2), "-C", "-q", "-t", "t", "-c", "1") for number in range(6)]
            self.assertTrue(self.kcat(node, *words, "-C", "-e", "-q", "-t", "t", "-X", "check.crcs=true").encode().split() == values(0, 8000))
        self.assertEqual({each.result().strip().encode() for each in first_only}, set(values(0, 1)))

    def test_a_store_is_trusted_by_its_certificate_only(self):
        node = self.node(1, *HASTY)
        authority = Authority(node.directory, "stores")
        identity, held = authority.issue("localhost", address=HOST), launch.Ports()
        both = node.directory / "store.pem"
        both.write_bytes(content_of(identity.certificate) + content_of(identity.key))
        (node.directory / "haproxy").write_text(f"listen store\n bind {HOST}:{held.numbers[0]} ssl crt {both}\n server store {HOST}:{self.store.port}\n")
        front = subprocess.Popen(["haproxy", "-q", "-db", "-n", "100", "-f", node.directory / "haproxy"])
        self.addCleanup(front.wait)
        self.addCleanup(front.kill)
        setting = self.stores.replace(f"http://{HOST}:{self.proxy.port}", f"https://{HOST}:{held.numbers[0]}")
        node.settings.append(setting)
        self.nodes = self.start(node)
        self.create("t")
        self.produce("t", [b"secret"])
        eventually(lambda: "certificate" in self.problems(node), lambda: self.problems(node))
        self.assertEqual(self.store.keys(self.prefix), [])
        node.settings[-1] = setting.replace("}]", f", ca: {authority.certificate}}}]")
        node.restart(by_force=False)
        self.wait_until_cold("t")
        self.assertReads("t", [b"secret"])

    @classmethod
    def setUpClass(cls):
        cls.store = object_stores.started(cls, "moto")
