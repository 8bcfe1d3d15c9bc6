# Braid, Apache-2.0.
#
# Small volumes, which the nodes fill themselves (docs/cluster.md, "Disks that run low").
import shutil
import time

import confluent_kafka
import paho.mqtt.publish

from broker import eventually
from cluster_apart_test import APART, ApartCase
from cluster_clients import PERSISTENT, amqp_channel, kafka_settings
from namespaces import enter_namespaces, shell

LIMIT_MIB = 24
SETTINGS = (f"limits.disk_free_bytes={LIMIT_MIB}MiB", "storage.retention_check_interval=500ms", "storage.file_bytes=4MiB",
            "topic_defaults.max_message_bytes=1MiB")
SMALL, LARGE = 80, 600


def setUpModule():
    enter_namespaces()


def free_mib(node):
    return shutil.disk_usage(node.data).free >> 20


class SmallDisks(ApartCase):
    def on_disk(self, node, mib):
        node.data.mkdir()
        shell(f"mount -t tmpfs -o size={mib}m,mode=700 data {node.data}")
        return node

    def on_disks(self, *sizes, settings=()):
        """The first is the data node."""
        nodes = self.whole(*self.start(*map(self.on_disk, self.seeds(*SETTINGS, *settings), sizes)))
        if "cluster.spread_leaders=false" not in settings:
            self.spread(*nodes)
        return self.whole(*nodes)

    def pour(self, nodes, topic, mb, partitions=6, patience_s=30):
        """Some 20 MB a second. How many are left unacknowledged."""
        producer = confluent_kafka.Producer(kafka_settings(nodes, enable_idempotence=True))
        for number in range(10 * mb):
            producer.produce(topic, "x" * 100_000, partition=number % partitions)
            time.sleep(0.005)
        left = producer.flush(patience_s)
        producer.purge()
        return left / 10

    def recover(self, nodes):
        """With no disk ever full."""
        eventually(lambda: min(map(free_mib, nodes)) > LIMIT_MIB, lambda: list(map(free_mib, nodes)), pause_s=0.2)
        for node in self.whole(*nodes):
            self.assertNotRegex(node.text(), "disk error|storage has failed|bytes of the reserve")

    def offsets(self, node, topic):
        return sorted(self.kcat(node, "-C", "-e", "-q", "-t", topic, "-f", "%p:%o ").split())

    def test_a_follower_falls_behind_keeps_its_vote_and_follows_a_deletion(self):
        one, two, small = nodes = self.on_disks(LARGE, LARGE, SMALL)
        self.assertEqual(self.pour(nodes, self.created(nodes, "bulk"), 100), 0)
        eventually(lambda: f"node {small.id} has less free disk space" in str(one.status()), one.status)
        one.kill()
        eventually(lambda: two.tries("topic", "delete", "bulk", "-y").returncode == 0)
        self.start(one)
        self.recover(nodes)

    def test_a_data_node_makes_way_for_one_with_room_and_has_all_when_its_disk_has_grown(self):
        small, two, three = nodes = self.on_disks(SMALL, LARGE, LARGE)
        self.assertEqual(self.pour(nodes, self.created(nodes, "bulk"), 100), 0)
        channel = amqp_channel(self.serving(two, three))
        channel.basic_publish("", channel.queue_declare("jobs", durable=True).method.queue, "goes on", PERSISTENT)
        shell(f"mount -o remount,size={LARGE}m {small.data}")
        self.recover(nodes)
        two.braid("settings", "set", "cluster.spread_leaders", "false")
        two.braid("partition", "transfer", small.id)
        eventually(lambda: set(self.leaders(small, "bulk")) == {small.id})
        self.assertEqual(len(self.offsets(small, "bulk")), 1000)

    def test_publishers_wait_for_low_disks_that_are_needed_until_retention_makes_room(self):
        for sizes in [(LARGE, SMALL, SMALL), (SMALL, SMALL, LARGE), (SMALL, SMALL, SMALL)]:
            with self.subTest(sizes):
                one, *_ = nodes = self.on_disks(*sizes)
                self.assertGreater(self.pour(nodes, self.created(nodes, "bulk"), 100, patience_s=2), 25)
                one.braid("topic", "alter", "bulk", "--config", "retention.ms=500")
                self.recover(nodes)
                self.assertEqual(self.pour(nodes, "bulk", 1), 0)
                self.assertNotIn("leads the shards now", one.text())
            self.doCleanups()

    def test_nodes_with_a_large_catalog_start_on_low_disks(self):
        one, *_ = nodes = self.on_disks(160, 160, 160, settings=["limits.disk_free_bytes=4MiB"])
        channel = amqp_channel(one)
        for number in range(60):
            channel.exchange_declare(str(number), durable=True, arguments={"a": "x" * 120_000})
        self.assertGreater(self.pour(nodes, self.created(nodes, "bulk"), 160, patience_s=2), 0)
        for node in nodes:
            node.kill()
        self.start(*nodes)
        eventually(lambda: one.tries("topic", "delete", "bulk", "-y").returncode == 0)
        self.recover(nodes)

    def test_a_start_gets_as_much_of_the_reserve_as_the_catalog_takes(self):
        one, _, full = self.on_disks(SMALL, SMALL, SMALL)
        channel = amqp_channel(one)
        for number in range(60):
            channel.exchange_declare(str(number), durable=True, arguments={"a": "x" * 120_000})
        full.stop()
        shell(f"fallocate -l {shutil.disk_usage(full.data).free} {full.data}/ballast")
        self.start(full)
        # If another node stopped first, the third would be left with a follower that can store nothing.
        self.assertEqual(full.stop(), 0)

    def test_a_leader_takes_no_more_than_followers_that_are_slow_have_room_for(self):
        one, *followers = nodes = self.on_disks(SMALL, SMALL, SMALL, settings=["cluster.spread_leaders=false"])
        one.braid("topic", "create", "bulk", "--partitions", 1)
        producer = confluent_kafka.Producer(kafka_settings([one]))
        producer.produce("bulk", "it is connected")
        self.assertEqual(producer.flush(30), 0)
        before_mib = free_mib(one)
        for node in followers:
            node.freeze()
        for _ in range(400):
            producer.produce("bulk", "x" * 100_000)
        time.sleep(1)
        self.assertLess(before_mib - free_mib(one), before_mib / 2)  # a third, and what it had read by then; of 38

    def test_what_is_moved_to_make_room_does_not_fill_the_disks(self):
        one, *_ = nodes = self.on_disks(150, 150, 150)
        for topic in ("kept", "dropped"):
            one.braid("topic", "create", topic, "--partitions", 2)
        producer = confluent_kafka.Producer(kafka_settings(nodes))
        for number in range(1080):  # two fifths of each file stay
            producer.produce("kept" if number % 5 < 2 else "dropped", "x" * 100_000, partition=number % 2)
            self.assertEqual(producer.flush(30), 0)
        one.braid("topic", "delete", "dropped", "-y")
        eventually(lambda: min(map(free_mib, nodes)) > 70, lambda: list(map(free_mib, nodes)), pause_s=0.2)
        self.recover(nodes)

    def test_a_follower_gets_the_room_of_retained_messages_that_are_cleared(self):
        one, _, small = nodes = self.on_disks(LARGE, LARGE, SMALL)
        for payload in ("x" * 200_000, ""):
            messages = [(f"lamp/{number}", payload, 1, True) for number in range(250)]
            paho.mqtt.publish.multiple(messages, one.host, one.ports["mqtt"])
            small.says("publishers are blocked")
        self.recover(nodes)

    def test_a_node_that_was_away_drops_what_is_deleted_to_make_room_for_what_is_new(self):
        one, two, away = nodes = self.on_disks(130, 130, 130)
        for topic in ("new", "old"):  # in this order their shards are copied
            one.braid("topic", "create", topic, "--partitions", 60)
        self.assertEqual(self.pour(nodes, "old", 75, 60), 0)
        away.stop()
        one.braid("topic", "delete", "old", "-y")
        self.assertEqual(self.pour([one, two], "new", 75, 60), 0)
        self.start(away)
        self.recover(self.whole(*nodes))

    def test_a_move_that_waits_for_room_ends_behind_a_deletion(self):
        one, two, three = self.on_disks(LARGE, LARGE, LARGE, settings=APART)
        small, = self.start(self.on_disk(self.node(4, self.seed_list, *SETTINGS), SMALL))
        self.is_shared_out(one, two, three, small)
        self.assertEqual(self.pour([one], self.placed(one, "big", [two, one, three]), 70, 1), 0)
        self.assertEqual(self.reassign(one, "big", [two, one, small]), {0})
        small.says("publishers are blocked")
        one.braid("topic", "delete", "big", "-y")
        self.recover([one, two, three, small])
