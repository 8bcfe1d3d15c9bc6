# Braid, Apache-2.0.
"""Writes the fixtures in tests/compatibility/data with a released binary. CONTRIBUTING.md has the command.

It takes the release's name, and optionally the names of some of its fixtures.
"""
import itertools
import math
import os
import shutil
import signal
import sys
import tarfile
import time

import confluent_kafka
import confluent_kafka.admin
import pika
from confluent_kafka.schema_registry import Schema

import released_data as data
import released_features
from broker import eventually
from cluster_case import ClusterCase
from tls_case import PATIENCE_S

RULE = """
name: hot
sql: SELECT payload.t AS t FROM "sensors/#" WHERE payload.t > 30
actions: [{publish: {name: alarms/hot}}]
"""
CONNECTOR = """
name: archive
type: file
from: {topics: [sensors]}
directory: .
"""


def pack(folder, archive):
    def anonymous(entry):
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = ""
        return entry

    with tarfile.open(archive, "w:xz") as tar:
        for path in sorted(folder.iterdir()):
            tar.add(path, path.name, filter=anonymous)
    print(f"{archive.name}: {archive.stat().st_size} bytes")


class Writer:
    def __init__(self, case, fixture):
        self.fixture, self.site = fixture, data.Deployment(case, fixture)
        self.node = self.site.nodes[0]
        self.connected = []  # These clients are still connected when the nodes end.

    def write(self):
        fixture, site = self.fixture, self.site
        folders = [f"node-{node.id}" for node in site.nodes] + ["store", "files"] * fixture.has_integrations
        for name in folders + ["peer/node-1"] * fixture.has_features:
            (site.root / name).mkdir()
        site.start()
        self.write_plain_topic()
        self.write_mqtt()
        self.write_queues()
        if not fixture.is_first_release:
            self.write_accounts_and_schemas()
            self.write_compacted_topic()
        if fixture.has_integrations:
            self.write_integrations()
        timers_due = released_features.write_all(self.node.case, site) if fixture.has_features else math.inf
        if not fixture.is_first_release:
            self.write_transactions()
        time.sleep(2)  # Consumers' acknowledgements get no answer that says that they are stored.
        if fixture.name == "three-nodes-stopped":
            self.write_backup()
        assert self.is_placed_as_named()
        codes = site.end_all_at_once(signal.SIGKILL if fixture.is_killed else signal.SIGTERM)
        assert set(codes) == {-signal.SIGKILL if fixture.is_killed else 0}, codes
        assert time.monotonic() < timers_due
        pack(site.root, fixture.path)

    def create(self, topic, partitions=1, **config):
        admin = self.site.kafka(confluent_kafka.admin.AdminClient)
        config = {name.replace("_", "."): value for name, value in config.items()}
        wanted = confluent_kafka.admin.NewTopic(topic, partitions, config=config)
        admin.create_topics([wanted])[topic].result(PATIENCE_S)

    def is_placed_as_named(self):
        """Returns whether guests lead partitions of `plain`, or its replicas are spread, if the fixture says so."""
        if self.fixture.nodes <= 3:
            return True
        admin = self.site.kafka(confluent_kafka.admin.AdminClient)
        partitions = admin.list_topics("plain", PATIENCE_S).topics["plain"].partitions.values()
        leaders = {each.leader for each in partitions}
        if len(leaders) != self.fixture.nodes or any(sorted(each.isrs) != sorted(each.replicas) for each in partitions):
            return False
        if "guests" in self.fixture.name:
            return [each["shards"] for each in self.node.status()["nodes"]].count("guest") == 2
        return len({frozenset(each.replicas) for each in partitions}) > 3

    def write_plain_topic(self):
        self.create("plain", data.PARTITIONS)
        eventually(self.is_placed_as_named, "the partitions are spread", timeout_s=300, pause_s=1)
        self.site.produce("plain", [{"partition": partition, "key": value.upper(), "value": value,
                                     "headers": {"h": value}}
                                    for partition, values in data.PLAIN.items() for value in values])
        # Offsets expire at most ten years after their group has become empty. So this group keeps its member.
        member = self.site.kafka(confluent_kafka.Consumer, group_id="billing", enable_auto_commit=False)
        member.subscribe(["plain"])
        eventually(lambda: (member.poll(0.1), len(member.assignment()))[1] == data.PARTITIONS)
        offsets = [confluent_kafka.TopicPartition("plain", *each) for each in data.COMMITTED_OFFSETS.items()]
        assert not any(each.error for each in member.commit(offsets=offsets, asynchronous=False))
        self.connected.append(member)

    def write_compacted_topic(self):
        promptly = {"segment_ms": "1"} if self.fixture.has_features else {}
        self.create("compacted", cleanup_policy="compact", min_cleanable_dirty_ratio="0.01", **promptly)
        for number in range(10):
            self.site.produce("compacted", [{"key": key, "value": f"{key} {number}"} for key in "abcd"])
        self.site.produce("compacted", [{"key": "d", "value": None}])
        eventually(lambda: len(self.site.read("compacted")[0]) < 10, "the topic is compacted", pause_s=0.5)

    def write_transactions(self):
        self.create("ledger")
        producer = self.site.kafka(confluent_kafka.Producer, transactional_id="bank")
        producer.init_transactions(PATIENCE_S)
        for values, end in [(data.LEDGER[:2], producer.commit_transaction), (["aborted"], producer.abort_transaction),
                            (data.LEDGER[2:], producer.commit_transaction), (["open"], lambda _: None)]:
            producer.begin_transaction()
            self.site.produce("ledger", [{"value": value} for value in values], producer)
            end(PATIENCE_S)
        self.connected.append(producer)

    def write_mqtt(self):
        for client_id, version in data.SESSIONS.items():
            with self.site.mqtt(client_id, version) as device:
                assert device.subscribe("devices/#")
        time.sleep(1)  # A DISCONNECT gets no answer.
        with self.site.mqtt() as device:
            for topic, payload in data.QUEUED:
                device.publish(topic, payload)
            for topic, payload in [("state/pump", "off"), ("state/gone", "here"), ("state/gone", ""),
                                   *data.RETAINED.items()]:
                device.publish(topic, payload, retain=True)

    def write_queues(self):
        channel = self.site.amqp()
        channel.exchange_declare("events", "topic", durable=True)
        for name, arguments in data.QUEUES.items():
            channel.queue_declare(name, durable=True, arguments=arguments)
            channel.queue_bind(name, "events", "work.#")
        for job in data.JOBS:
            channel.basic_publish("events", "work.new", job, pika.BasicProperties(delivery_mode=2, headers={"h": job}))
        for name, number in itertools.product(data.QUEUES, range(data.ACKNOWLEDGED + data.UNACKNOWLEDGED)):
            delivery, _, _ = channel.basic_get(name)
            if number < data.ACKNOWLEDGED:
                channel.basic_ack(delivery.delivery_tag)
        self.connected.append(channel)

    def write_accounts_and_schemas(self):
        self.node.braid("user", "create", "ada", "--password-file", "-", "--role", "operators", input=data.PASSWORD)
        self.node.braid("acl", "allow", "ada", "read", "topic:plain")
        self.node.braid("acl", "allow", "ada", "read", "group:reader")
        self.node.braid("acl", "allow", "role:operators", "read", "mqtt:state/#")
        registry = self.site.registry()
        assert [registry.register_schema("readings-value", Schema(text, "AVRO")) for text in data.SCHEMAS] == [1, 2]

    def write_integrations(self):
        self.create("tiered", remote_storage_enable="true", local_retention_ms="0")
        self.site.produce("tiered", [{"value": value} for value in data.TIERED])
        self.create("sensors")
        self.node.braid("rule", "apply", "-", input=RULE)
        self.node.braid("connect", "apply", "-", input=CONNECTOR)
        with self.site.mqtt() as device:
            for reading in data.READINGS:
                device.publish("sensors/room", reading)
        eventually(lambda: self.site.written_by_connector() == data.READINGS)
        eventually(lambda: self.node.braid("connect", "describe", "archive")["lag"] == 0, pause_s=0.5)
        eventually(self.is_only_in_store, pause_s=0.5)

    def is_only_in_store(self):
        """Returns whether the tiered records have left the journals of all nodes."""
        try:
            journals = [path.read_bytes() for path in self.site.root.glob("node-*/journal/*/*.journal")]
        except FileNotFoundError:
            return False
        return not any(data.TIERED[-1].encode() in journal for journal in journals)

    def write_backup(self):
        folder = self.node.directory / "for-backup"
        folder.mkdir()
        self.node.braid("backup", folder / "backup")
        shutil.copytree(self.site.root / "store", folder / "store")
        for name in ["files", "peer"] * self.fixture.has_features:
            shutil.copytree(self.site.root / name, folder / name)
        pack(folder, self.fixture.backup_path)


def main(release, *names):
    writers = []
    for fixture in data.FIXTURES.values():
        if fixture.release == release and (not names or fixture.name in names):
            case = ClusterCase()
            try:
                writers.append(Writer(case, fixture))
                writers[-1].write()
            finally:
                case.doCleanups()
    sys.stdout.flush()
    os._exit(0)  # The clients that stayed connected would wait for their brokers.


if __name__ == "__main__":
    main(*sys.argv[1:])
