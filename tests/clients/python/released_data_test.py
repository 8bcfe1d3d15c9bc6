# Braid, Apache-2.0.
"""Data that a released binary wrote opens whole, and a cluster is upgraded only as a whole."""
import contextlib
import os
import signal
import time

import confluent_kafka

import released_data as data
import released_features
from broker import eventually
from cluster_case import SECRET, ClusterCase
from tls_case import PATIENCE_S

PROTOCOL_VERSION = 19


def values_of(records):
    return [record.value().decode() for record in records]


def files_of(node):
    return {path.relative_to(node.data): path.is_file() and path.read_bytes() for path in node.data.rglob("*")}


class ReleasedCase(ClusterCase):
    def site_of(self, name, release="45a63ad7"):
        return data.Deployment(self, data.FIXTURES[release, name]).unpack()

    def check_everything(self, site):
        self.check_plain_topic(site)
        self.check_retained_messages(site)
        self.check_queues(site)
        if not site.fixture.is_first_release:
            self.check_sessions(site)
            self.check_compaction_and_transactions(site)
            self.check_accounts(site)
            self.check_schemas(site)
        if site.fixture.has_features:
            released_features.check_all(self, site)

    def check_plain_topic(self, site):
        site.produce("plain", [{"partition": partition, "key": "NEW", "value": "new", "headers": {"h": "new"}}
                               for partition in data.PLAIN])
        found = {partition: [(each.offset(), each.key().decode(), each.value().decode(), each.headers())
                             for each in records]
                 for partition, records in site.read("plain", data.PARTITIONS).items()}
        self.assertEqual(found, {partition: [(offset, value.upper(), value, [("h", value.encode())])
                                             for offset, value in enumerate([*values, "new"])]
                                 for partition, values in data.PLAIN.items()})
        with contextlib.closing(site.kafka(confluent_kafka.Consumer, group_id="billing")) as consumer:
            asked = [confluent_kafka.TopicPartition("plain", partition) for partition in data.PLAIN]
            offsets = {each.partition: each.offset for each in consumer.committed(asked, PATIENCE_S)}
        self.assertEqual(offsets, data.COMMITTED_OFFSETS)

    def check_compaction_and_transactions(self, site):
        records = site.read("compacted")[0]
        newest = {each.key().decode(): each.value() for each in records}
        self.assertEqual({key: value.decode() for key, value in newest.items() if value}, data.COMPACTED)
        self.assertLess(len(records), 10)
        # This aborts the transaction that was left open.
        producer = site.kafka(confluent_kafka.Producer, transactional_id="bank")
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        site.produce("ledger", [{"value": "new"}], producer)
        producer.commit_transaction(PATIENCE_S)
        eventually(lambda: "new" in values_of(site.read("ledger")[0]))
        self.assertEqual(values_of(site.read("ledger")[0]), [*data.LEDGER, "new"])

    def check_retained_messages(self, site):
        with site.mqtt() as publisher:
            self.assertTrue(publisher.subscribe("state/#"))
            self.assertEqual(dict(publisher.take(len(data.RETAINED))), data.RETAINED)
            publisher.publish("state/end", "end")
            self.assertEqual(publisher.take(1), [("state/end", "end")])

    def check_sessions(self, site):
        with site.mqtt() as publisher:
            publisher.publish("devices/pump", "new")
        for client_id, version in data.SESSIONS.items():
            with site.mqtt(client_id, version) as device:
                self.assertTrue(device.has_session)
                self.assertEqual(device.take(len(data.QUEUED) + 1), [*data.QUEUED, ("devices/pump", "new")])

    def check_queues(self, site):
        channel = site.amqp()
        with contextlib.closing(channel.connection):
            channel.basic_publish("events", "work.new", "new")
            for name, arguments in data.QUEUES.items():
                count = channel.queue_declare(name, durable=True, arguments=arguments).method.message_count
                messages = [channel.basic_get(name, auto_ack=True) for _ in range(count)]
                self.assertEqual([body.decode() for _, _, body in messages], [*data.JOBS[data.ACKNOWLEDGED:], "new"])
                for delivery, properties, body in messages[:data.UNACKNOWLEDGED]:
                    self.assertEqual((delivery.redelivered, properties.headers["h"]), (True, body.decode()))

    def check_accounts(self, site):
        self.assertEqual(values_of(site.read("plain", user="ada")[0]), [*data.PLAIN[0], "new"])
        denied = site.kafka(confluent_kafka.Producer, "ada").list_topics("compacted", PATIENCE_S).topics["compacted"]
        self.assertEqual(denied.error.code(), confluent_kafka.KafkaError.TOPIC_AUTHORIZATION_FAILED)
        with site.mqtt(user="ada") as device:
            self.assertEqual((device.subscribe("state/#"), device.subscribe("devices/#")), (True, False))
        with site.mqtt(user="ada", password="wrong") as device:
            self.assertFalse(device.is_accepted)

    def check_schemas(self, site):
        registry = site.registry()
        stored = [registry.get_version("readings-value", each) for each in registry.get_versions("readings-value")]
        self.assertEqual([(each.schema_id, each.schema.schema_str) for each in stored],
                         list(enumerate(data.SCHEMAS, start=1)))

    def check_integrations(self, site):
        self.assertEqual(values_of(site.read("tiered")[0]), data.TIERED)
        with site.mqtt() as device:
            self.assertTrue(device.subscribe("alarms/#"))
            device.publish("sensors/room", '{"t": 40}')
            self.assertEqual(device.take(1), [("alarms/hot", '{"t":40}')])
        eventually(lambda: site.written_by_connector() == [*data.READINGS, '{"t": 40}'], site.written_by_connector)
        described = site.nodes[0].braid("connect", "describe", "archive")
        self.assertNotIn("escape_formulas", described["settings"])

    def opens(self, name, release="45a63ad7"):
        site = self.site_of(name, release)
        site.start()
        self.check_everything(site)
        if site.fixture.has_integrations:
            self.check_integrations(site)
        for node in site.nodes:
            eventually(lambda node=node: node.probe("/healthz") == 200, lambda node=node: node.tries("health").stderr)
            status = node.status()
            self.assertEqual((status["version"], status["to_upgrade"]), (PROTOCOL_VERSION, []))
        return site

    def restores(self, release):
        site = data.Deployment(self, data.FIXTURES[release, "one-node-stopped"])
        data.unpack(site.fixture.backup_path, site.root)
        for name in ("node-1", "files"):
            (site.root / name).mkdir(exist_ok=True)
        restored = site.nodes[0].on_data("restore", site.root / "backup")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        site.start()
        self.check_everything(site)
        self.assertEqual(values_of(site.read("tiered")[0]), data.TIERED)


class Version010(ReleasedCase):
    def test_one_node_that_was_stopped(self):
        self.opens("one-node-stopped", "7dd9d532")

    def test_one_node_that_was_killed(self):
        self.opens("one-node-killed", "7dd9d532")

    def test_three_nodes_that_were_stopped(self):
        self.opens("three-nodes-stopped", "7dd9d532")

    def test_three_nodes_that_were_killed(self):
        self.opens("three-nodes-killed", "7dd9d532")

    def test_the_backup_of_a_cluster_is_restored(self):
        self.restores("7dd9d532")


class Opening(ReleasedCase):
    def test_one_node_of_the_first_release(self):
        self.opens("one-node-killed", "5db9e99")

    def test_one_node_that_was_stopped(self):
        self.opens("one-node-stopped")

    def test_one_node_that_was_killed(self):
        self.opens("one-node-killed")

    def test_three_nodes_that_were_stopped(self):
        self.opens("three-nodes-stopped")

    def test_three_nodes_that_were_killed(self):
        self.opens("three-nodes-killed")

    def test_the_shards_of_guests_go_to_the_replica_set_and_the_guests_free_their_disks(self):
        site = self.opens("five-nodes-with-guests-killed")

        def shards():
            return site.nodes[0].braid("shard", "list")["shards"]

        eventually(lambda: len({node for each in shards() for node in each["replicas"]}) == 3, shards, pause_s=0.2)
        replicas = shards()[0]["replicas"]
        eventually(lambda: {each["leader"] for each in shards()} == set(replicas), shards, pause_s=0.2)
        for node in site.nodes:
            if node.id not in replicas:
                eventually(lambda node=node: node.figure_of_shards("followed") + node.figure_of_shards("led") == 0)

    def test_six_nodes_keep_their_spread_replicas(self):
        site = self.opens("six-nodes-spread-stopped")
        partitions = site.nodes[0].braid("topic", "describe", "plain")["partitions"]
        self.assertEqual({node for each in partitions for node in each["replicas"]}, {1, 2, 3, 4, 5, 6})

        def state_leaders():
            return {each["leader"] for each in site.nodes[0].tells("shard", "list")["shards"][:128]}

        eventually(lambda: len(state_leaders()) == 6, state_leaders, 2 * PATIENCE_S, 0.3)

    def test_the_backup_of_a_cluster_is_restored(self):
        self.restores("45a63ad7")

    def single_node_for(self, source):
        """Returns an empty node with the object store and the connectors' files of `source`."""
        site = data.Deployment(self, data.FIXTURES["45a63ad7", "one-node-stopped"])
        (site.root / "node-1").mkdir()
        for name in ("store", "files"):
            (source.root / name).mkdir(exist_ok=True)
            (site.root / name).symlink_to(source.root / name)
        return site

    def test_a_new_backup_of_an_upgraded_cluster_is_restored(self):
        cluster = self.site_of("three-nodes-killed")
        cluster.start()
        cluster.nodes[1].braid("backup", cluster.root / "backup")
        for node in cluster.nodes:
            node.kill()
        site = self.single_node_for(cluster)
        restored = site.nodes[0].on_data("restore", cluster.root / "backup")
        self.assertEqual((restored.returncode, restored.stderr), (0, ""))
        site.start()
        self.check_everything(site)
        self.assertEqual(values_of(site.read("tiered")[0]), data.TIERED)

    def test_the_directories_of_six_nodes_are_recovered_as_one(self):
        cluster = self.site_of("six-nodes-spread-stopped")
        site = self.single_node_for(cluster)
        survivors = [word for node in cluster.nodes for word in ("--from", node.data)]
        recovered = site.nodes[0].on_data("cluster", "recover", "--force", *survivors)
        self.assertIn("complete: 256 shards", recovered.stdout, recovered.stderr)
        site.start()
        self.check_everything(site)


class Upgrade(ReleasedCase):
    """The old nodes run BRAID_OLD_BINARY, or else a copy of the new binary that greets as the old version did."""

    RELEASE, OLDEST, NEWEST = "45a63ad7", 2, 16

    def setUp(self):
        super().setUp()
        self.site = self.site_of("three-nodes-killed", self.RELEASE)
        if self.site.peer:
            self.site.peer.start()
        self.new = self.site.nodes[0].binary
        self.old = os.environ.get("BRAID_OLD_BINARY") or self.site.nodes[0].binary_of(self.OLDEST, self.NEWEST)

    def launch(self, binary, *nodes):
        for node in nodes:
            node.binary = binary
            node.launch()

    def check_waits(self, node, reason):
        node.says(reason)
        self.assertEqual((node.probe("/livez"), node.probe("/readyz")), (200, 503))
        self.assertFalse(node.is_ready())

    def test_a_new_binary_among_old_nodes_changes_nothing_and_can_go_back(self):
        *others, last = self.site.nodes
        before = files_of(last)
        last.settings.remove(SECRET)  # The certificate authority in its catalog must be enough.
        self.launch(self.old, *others)
        self.launch(self.new, last)
        self.check_waits(last, ", ".join(f"{self.site.address_of(node.id)} (version {self.NEWEST})" for node in others))
        for node in others:
            node.says("; ready")
        self.assertEqual(last.stop(), 0)
        self.assertTrue(files_of(last) == before)

        self.launch(self.old, last)
        self.site.wait_until_healthy()
        self.assertEqual(self.site.end_all_at_once(signal.SIGTERM), [0, 0, 0])
        self.launch(self.new, *self.site.nodes)
        self.site.wait_until_healthy()
        self.check_everything(self.site)

    def test_the_upgrade_needs_a_majority_and_no_running_old_node(self):
        one, two, three = self.site.nodes
        before = [files_of(one), files_of(two)]
        self.launch(self.new, one)
        self.check_waits(one, "until a majority of the cluster's voters runs this release")
        self.launch(self.old, three)
        self.check_waits(one, "nodes with an older cluster protocol are running")
        self.launch(self.new, two)
        self.check_waits(two, "nodes with an older cluster protocol are running")
        time.sleep(2)  # The two have met by now, and would have gone on.
        self.assertTrue([files_of(one), files_of(two)] == before)

        three.kill()
        one.says("; ready")
        two.says("; ready")
        eventually(lambda: (one.status() or {}).get("to_upgrade") == [three.id], one.status)
        self.launch(self.new, three)
        self.site.wait_until_healthy()
        self.check_everything(self.site)


class UpgradeOf010(Upgrade):
    RELEASE, OLDEST, NEWEST = "7dd9d532", 18, 18
