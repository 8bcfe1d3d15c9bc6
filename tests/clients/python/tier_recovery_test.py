# Braid, Apache-2.0.
#
# Going on from what a store holds: in a new cluster, and after mishaps. BRAID_STORE says which store it is.
import os
import shutil
import socket
import time

import confluent_kafka
from confluent_kafka import TopicPartition

from broker import eventually
from kafka_requests import ask, found
from tier_case import HASTY, SHARES_SOON, TIERED, TierCase, values
from tls_case import PATIENCE_S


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
        node.braid("storage", "check", "--repair", "--yes")
        self.produce("t", [b"new"])
        self.wait_until_cold("t")
        self.store.write(key, content)
        self.assertEqual(self.problems_found(node), ["unlisted"])
        node.braid("storage", "check", "--repair", "--yes")
        self.assertReads("t", [b"old", b"new"])

    def test_a_copied_data_directory_deletes_no_object(self):
        node = self.alone()
        self.create("cold")
        self.produce("cold", [b"old"])
        self.wait_until_cold("cold")
        node.kill()
        there = self.store.keys(self.prefix)
        shutil.copytree(node.data.rename(node.directory / "original"), node.data)
        self.start(node)
        self.assertReads("cold", [b"old"])
        self.admin().delete_topics(["cold"])["cold"].result()
        eventually(lambda: "started from a backup" in self.problems(node) and node.tells("storage", "status")["loose_objects"])
        time.sleep(1)  # ten sweeps
        self.assertEqual(self.store.keys(self.prefix), there)

    def test_a_copy_from_a_backup_changes_nothing_until_it_takes_over(self):
        node = self.alone()
        self.create("t", {"remote.storage.enable": "true"})
        self.create("cold")
        self.spread_records({("t", 0): [b"before"], ("cold", 0): [b"old"]})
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

        node.braid("storage", "check", "--repair", "--yes")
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
        self.spread_records({("t", partition): [b"old"] for partition in range(count)})
        held = lambda storage: sum(each["objects"] for each in storage["topics"])
        eventually(lambda: held(node.get("/api/v1/storage")) == count)
        for _ in range(6):
            node.kill()
            node.launch()
            self.assertEqual(held(eventually(lambda: node.get("/api/v1/storage"), pause_s=0)), count)

    def test_the_admin_port_names_no_start_of_a_log_before_the_manifests_are_read(self):
        node, count = self.alone(), 300
        self.create("t", partitions=count)
        self.spread_records({("t", partition): [b"old"] for partition in range(count)})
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
        node.braid("storage", "check", "--repair", "--yes")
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
