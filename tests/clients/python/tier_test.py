# Braid, Apache-2.0.
#
# Old records go to an object store and come back (docs/storage.md). BRAID_STORE says which store it is.
import concurrent.futures
import itertools
import json
import socket
import subprocess
import time
import urllib.request

import confluent_kafka
from confluent_kafka import TopicPartition

import launch
import object_stores
from authority import Authority
from broker import HOST, eventually
from cluster_clients import amqp_channel
from kafka_requests import ask, found
from tier_case import HASTY, SHARES_SOON, TIERED, TierCase, bytes_below, values
from tls_case import PATIENCE_S, content_of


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
        node.braid("storage", "check", "--repair", "--yes")
        self.assertEqual((findings(), stray in self.objects(), self.store.read(foreign)), ([], False, b"not Braid's"))
        self.assertReads("t", values(0, missing["first"]) + values(missing["end"], 2000))
        self.store.write(second, content)
        self.assertEqual([each["problem"] for each in findings()], ["unlisted"])
        node.braid("storage", "check", "--repair", "--yes")
        self.assertReads("t", values(0, 2000))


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
