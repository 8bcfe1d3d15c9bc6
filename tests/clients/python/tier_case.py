# Braid, Apache-2.0.
#
# What the tests of tiering share: nodes with a store behind a proxy, small objects, and records that say where they belong.
import contextlib
import json
import os
import re
import socket
import urllib.request

import confluent_kafka
import confluent_kafka.admin
from confluent_kafka import TopicPartition

import object_stores
from broker import eventually, unique
from cluster_clients import ShardsCase, kafka_settings
from kafka_requests import ask, found
from tls_case import PATIENCE_S

HASTY = ["tier.object_bytes=256KiB", "tier.upload_interval=300ms", "tier.describe_interval=200ms", "tier.timeout=2s",
         "tier.gather_interval=20ms", "storage.retention_check_interval=100ms", "storage.file_bytes=1MiB",
         "topic_defaults.max_message_bytes=1MiB"]
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "0"}
SHARES_SOON = "kafka.group_share_heartbeat_interval=200ms"


def values(first, end, size=1000):
    return [f"{number:0{size}}".encode() for number in range(first, end)]


def bytes_below(directory):
    def size(path):
        try:
            return os.path.getsize(path)
        except FileNotFoundError:
            return 0
    return sum(size(f"{at}/{name}") for at, _, names in os.walk(directory) for name in names)


class TierCase(ShardsCase):
    @classmethod
    def setUpClass(cls):
        cls.store = object_stores.started(cls)

    def setUp(self):
        super().setUp()
        self.prefix, self.proxy = unique("braid") + "/tier", self.store.port and object_stores.Proxy(self.store.port)
        if self.proxy:
            self.addCleanup(self.proxy.close)
        self.stores = f"tier.stores=[{{name: cold, prefix: {self.prefix}, {self.store.setting(self.proxy and self.proxy.port)}}}]"

    def alone(self, *settings):
        self.nodes = self.start(self.node(1, self.stores, *HASTY, *settings))
        return self.nodes[0]

    def set_mood(self, mood):
        """A directory can only be away."""
        if self.proxy:
            self.proxy.mood = mood
            return
        here, away = self.store.root, self.store.root.with_name("away")
        if (mood == "well") == away.exists():
            away.rename(here) if mood == "well" else here.rename(away)
        self.addCleanup(lambda: away.exists() and away.rename(here))

    def kafka(self, kind, **settings):
        return kind(kafka_settings(self.nodes, reconnect_backoff_max_ms=200, **settings))

    def admin(self):
        self.asked = self.kafka(confluent_kafka.admin.AdminClient)
        return self.asked

    def create(self, name, config=TIERED, partitions=1):
        self.admin().create_topics([confluent_kafka.admin.NewTopic(name, partitions, config=config)])[name].result()

    def configure(self, name, config, kind="topic"):
        api = confluent_kafka.admin
        entries = [api.ConfigEntry(key, value, incremental_operation=api.AlterConfigOpType.SET) for key, value in config.items()]
        for each in self.admin().incremental_alter_configs([api.ConfigResource(kind, name, incremental_configs=entries)]).values():
            each.result()

    def produce(self, topic, records, partition=0, **more):
        producer, failures = self.kafka(confluent_kafka.Producer, enable_idempotence=True, batch_size=20000), []
        for value in records:
            producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: error and failures.append(error), **more)
        self.assertEqual((producer.flush(PATIENCE_S), failures), (0, []))

    def consumer(self, topic, offset=confluent_kafka.OFFSET_BEGINNING, partition=0, **settings):
        consumer = self.kafka(confluent_kafka.Consumer, **dict(group_id="readers", enable_auto_commit=False, enable_partition_eof=True,
                                                               auto_offset_reset="error", check_crcs=True, fetch_wait_max_ms=50) | settings)
        consumer.assign([TopicPartition(topic, partition, offset)])
        return consumer

    def share(self, topic):
        """The first that a new member of the share group `sharing` gets, and accepts."""
        member = self.kafka(confluent_kafka.ShareConsumer, group_id="sharing")
        member.subscribe([topic])
        got = [each.value() for each in eventually(lambda: list(member.poll(0.2)))]
        member.commit_sync()
        member.close()
        return got

    def to_end(self, consumer):
        read = []
        while not (message := eventually(lambda: consumer.poll(1) or None, f"more than {len(read)} records")).error():
            read.append(message.value())
        self.assertEqual(message.error().code(), confluent_kafka.KafkaError._PARTITION_EOF, message.error())
        consumer.close()
        return read

    def assertReads(self, topic, wanted, **options):
        read = self.to_end(self.consumer(topic, **options))
        short = lambda records: [each.lstrip(b"0") for each in records]
        self.assertTrue(read == wanted, f"{len(read)} records, not {len(wanted)}: {short(read[:3] + read[-3:])}")

    def offset(self, topic, timestamp, partition=0):
        """Kafka's: -2 the first, -4 the first on the disks, -5 the last in the store."""
        def of_leader():
            for node in self.nodes:
                with contextlib.suppress(OSError), socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
                    answer = ask(connection, "ListOffsets", 11, name=topic, partition_index=partition, timestamp=timestamp, replica_id=-1,
                                 current_leader_epoch=-1, timeout_ms=1000 * PATIENCE_S)
                    if answer and found(answer, "error_code") == [0]:
                        return found(answer, "offset")

        return eventually(of_leader)[0]

    def wait_until_cold(self, topic, partition=0):
        eventually(lambda: self.offset(topic, -4, partition) == self.offset(topic, -1, partition), lambda: self.nodes[0].text()[-3000:])

    def objects(self):
        """Of partitions, in the order of their offsets; then the packs."""
        return [key for key in self.store.keys(self.prefix) if re.search(r"/([0-9a-f]{32}|packs)/\d+-[\d-]+$", key)]

    def keys_with(self, folder):
        return [key for key in self.store.keys(self.prefix) if f"/{folder}/" in key]

    def tried(self, question):
        try:
            return question()
        except Exception:  # each client has its own for what has just gone
            return None

    def problems_found(self, node):
        return sorted(each["problem"] for each in json.loads(node.tries("storage", "check", "-o", "json").stdout)["findings"])

    def spread_records(self, records):
        """Lists by topic and partition, all at once."""
        producer, failures = self.kafka(confluent_kafka.Producer, enable_idempotence=True, batch_size=20000), []
        for (topic, partition), some in records.items():
            for value in some:
                producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: error and failures.append(error))
        self.assertEqual((producer.flush(PATIENCE_S), failures), (0, []))

    def assertHas(self, records):
        consumer, read, ended = self.consumer(next(iter(records))[0]), {place: [] for place in records}, set()
        consumer.assign([TopicPartition(*place, confluent_kafka.OFFSET_BEGINNING) for place in records])
        while len(ended) < len(records):
            message, = eventually(lambda: [it for it in [consumer.poll(1)] if it is not None], lambda: f"the ends of {set(records) - ended}")
            place = message.topic(), message.partition()
            ended.add(place) if message.error() else read[place].append(message.value())
        consumer.close()
        self.assertEqual([place for place in records if read[place] != records[place]], [])

    def is_tidy(self, node):
        return node.tells("storage", "status")["loose_objects"] == 0 and node.tries("storage", "check").returncode == 0

    def figure(self, node, name):
        return int(re.search(rf"^braid_{re.escape(name)} (\d+)$", node.metrics(), re.M)[1])

    def counts_objects(self, node, topic):
        """Of the only one. On a slow machine small objects come about, and are merged: a pack counts for each of up to eight."""
        return 0 <= self.figure(node, f'tier_objects{{topic="{topic}"}}') - len(self.objects()) <= 7 * len(self.keys_with("packs"))

    def problems(self, node):
        try:
            return urllib.request.urlopen(f"http://{node.host}:{node.ports['http']}/healthz", timeout=PATIENCE_S).read() and ""
        except urllib.error.HTTPError as refusal:
            return refusal.read().decode()
