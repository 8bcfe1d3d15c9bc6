# Braid, Apache-2.0.
#
# Objects that partitions share: those of slow partitions, and of topics without disks. BRAID_STORE says which store it is.
import concurrent.futures
import re
import socket
import time

import confluent_kafka
from kafka.record import MemoryRecordsBuilder

from broker import eventually
from kafka_requests import ask, found
from tier_case import HASTY, TierCase, values
from tls_case import PATIENCE_S


class Packing(TierCase):
    def test_slow_partitions_share_objects_which_are_merged_and_keep_nothing_that_is_deleted(self):
        node = self.alone("node.loops=1")
        records = {(topic, partition): [] for topic in ("kept", "gone", "old") for partition in range(20)}
        for topic in ("kept", "gone", "old"):
            self.create(topic, partitions=20)
        for round in range(9):
            more = {place: [f"of-{place[0]}-{place[1]}-{round}".encode()] for place in records}
            self.spread_records(more)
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
        self.spread_records(records)
        self.configure("t", {"remote.log.copy.disable": "false"})
        key, = eventually(lambda: self.keys_with("packs") == self.objects() and self.objects())
        eventually(lambda: all(self.offset("t", -4, partition) > 0 for partition in range(4)))
        content = self.store.read(key)
        self.store.delete(key)
        self.assertEqual(self.problems_found(node), ["missing"] * 4)
        node.braid("storage", "check", "--repair", "--yes")
        self.store.write(key, content[:-1] + bytes([content[-1] ^ 1]))
        self.assertEqual([each["problem"] for each in node.braid("storage", "check", "--repair", "--yes")["findings"]], ["unreadable"])
        self.assertEqual(self.objects(), [key])
        self.store.write(key, content)
        self.assertEqual(self.problems_found(node), ["unlisted"] * 4)
        node.braid("storage", "check", "--repair", "--yes")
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
        self.spread_records(records | {("plain", 0): [b"on the disks"]})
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
        node.braid("storage", "check", "--repair", "--yes")
        self.assertReads("t", [b"kept"])
        eventually(lambda: not self.keys_with("ahead"))
