# Braid, Apache-2.0.
#
# Nodes beyond those that keep the shards: each leads its share of what only Kafka's clients use.
import collections
import socket

import confluent_kafka.admin

import kafka_requests
from broker import HOST, eventually
from cluster_clients import kafka_settings
from cluster_spread_test import INVALID_ASSIGNMENT, INVALID_FACTOR, PARTITIONS, SOON, SpreadCase
from secured import Mqtt
from tls_case import PATIENCE_S

SMALL_FILES = ("storage.retention_check_interval=200ms", "storage.checkpoint_interval=1s", "storage.file_bytes=2MiB",
               "topic_defaults.max_message_bytes=1MiB")

IN_PROGRESS = 60


class Guests(SpreadCase):
    def has_its_share(self, guest, share=32):
        eventually(lambda: guest.figure_of_shards("led") == share, lambda: guest.figure_of_shards("led"))

    def partitions(self, nodes, topic):
        admin = confluent_kafka.admin.AdminClient(kafka_settings(nodes))
        return admin.list_topics(topic, PATIENCE_S).topics[topic].partitions

    def test_new_nodes_take_their_share_under_load_and_leave_no_outcome_unknown(self):
        one, *_ = keepers = self.formed()
        topic = self.created(keepers, "orders")
        with self.load(keepers, topic, enable_idempotence=False) as sent:
            four = self.joined(4)
            self.has_its_share(four)
            eventually(lambda: four.figure("records_appended_total") > 0)
            five = self.joined(5)
            self.has_its_share(five, 25)
            self.has_its_share(four, 26)
            self.assertEqual(four.stop(), 0)
        self.has_each_once(one, topic, sent)

        listed = lambda: [(each["shards"], each["leads"]) for each in one.braid("node", "list")["nodes"] if each["id"] > 3]
        eventually(lambda: listed() == [("guest", 0), ("guest", 25)], listed)
        eventually(lambda: [one.figure_of_shards(f'node_behind{{node="{number}"}}') for number in (4, 5)] == [1, 0])
        one.braid("topic", "create", "wide", "--partitions", 128)
        told = lambda: collections.Counter((each.leader == 5, *sorted(each.replicas), "in sync", *sorted(each.isrs))
                                           for each in self.partitions([one], "wide").values())
        eventually(lambda: told() == {(False, 1, 2, 3, "in sync", 1, 2, 3): 77, (False, 1, 2, 3, 4, "in sync", 1, 2, 3): 26,
                                      (True, 1, 2, 3, 5, "in sync", 1, 2, 3, 5): 25}, told, pause_s=0.2)
        eventually(lambda: len(self.ask(five, "DescribeLogDirs", 2, topic="wide", partitions=list(range(128))).results[0].topics[0].partitions) == 25)

    def test_a_guest_and_the_data_node_die_together(self):
        one, two, three = keepers = self.formed()
        topic, four = self.created(keepers, "orders"), self.joined(4)
        self.has_its_share(four)
        self.assertIn(four.id, self.leaders(one, topic))
        epoch = one.figure("cluster_data_epoch")
        with self.load(keepers, topic, enable_idempotence=True) as sent:
            one.kill()
            four.empty()
            self.is_spread(topic, two, three)
            eventually(lambda: two.figure("cluster_data_epoch") == three.figure("cluster_data_epoch") > epoch)
            self.start(one, four)
            self.has_its_share(four)
        self.has_each_once(four, topic, sent)

    def test_a_guests_shard_comes_home_and_returns_without_a_copy(self):
        one, *_ = keepers = self.formed(SOON)
        topic, four = self.created(keepers, "feed"), self.joined(4, SOON)
        self.has_its_share(four)
        with self.load(keepers, topic, enable_idempotence=True) as sent:
            copied, device = four.figure("shard_copied_bytes_total"), Mqtt(four.ports["mqtt"])
            device.subscribe("feed/#")
            owed = set(range(len(sent), len(sent) + 100))
            self.assertEqual(set(self.leaders(one, topic)), {one.id})
            while owed:
                owed.discard(int(device.next()[1]))
            device.close()
            self.has_its_share(four)
            self.assertEqual(four.figure("shard_copied_bytes_total"), copied)
        self.has_each_once(four, topic, sent)

    def test_who_is_drained_gives_its_room_back(self):
        one, two, three = keepers = self.formed(*SMALL_FILES)
        topic = self.created(keepers, "bulky")
        for partition in range(PARTITIONS):
            self.fill(one, topic, ["x" * 100_000] * 120, "-p", partition)
        four, on_disk = self.joined(4, *SMALL_FILES), lambda node: node.figure("journal_bytes") >> 20
        self.has_its_share(four)
        self.assertIn(on_disk(four), range(11, 36), "one or two partitions of six")
        for drained, other in ((four, three), (three, four)):
            two.braid("node", "undrain", other.id)
            two.braid("node", "drain", drained.id, "-y")
            self.assertEqual(drained.figure_of_shards("followed") + drained.figure_of_shards("led"), 0)
            eventually(lambda: on_disk(drained) < 6, lambda: on_disk(drained))
        self.assertEqual(len(self.records(three, topic)), 120 * PARTITIONS)

    def test_kafkas_tools_give_a_shard_to_a_guest_and_take_it_back(self):
        one, two, three = keepers = self.formed()
        topic, four = self.created(keepers, "orders"), self.joined(4, "cluster.copy_bytes_per_second=1MiB")
        one.braid("settings", "set", "cluster.copy_bytes_per_second", "1MiB")
        self.has_its_share(four)
        at = next(index for index, leader in enumerate(self.leaders(one, topic)) if leader != four.id)
        self.fill(one, topic, ["x" * 100_000] * 70, "-p", at)
        Request = kafka_requests.MESSAGES["AlterPartitionReassignmentsRequest"]

        def reassign(wish, **options):
            Topic = Request.fields["topics"].data_class
            place = Topic.fields["partitions"].data_class(partition_index=at, replicas=wish)
            with socket.create_connection((HOST, three.ports["kafka"]), PATIENCE_S) as connection:
                answer = kafka_requests.exchange(connection, "AlterPartitionReassignments", 1, Request(topics=[Topic(name=topic, partitions=[place])], **options))
            return answer.responses[0].partitions[0].error_code

        def moving():
            topics = self.ask(two, "ListPartitionReassignments", 0, topics=None).topics
            return [(each.partition_index, each.adding_replicas) for one in topics for each in one.partitions]

        def becomes(wish):
            told = lambda each: (each.leader, each.replicas, sorted(each.isrs))
            eventually(lambda: told(self.partitions([two], topic)[at]) == (wish[0], wish, sorted(wish)) and not moving())

        self.assertEqual((reassign([4, 3, 1, 2], allow_replication_factor_change=False), moving()), (INVALID_FACTOR, []))
        self.assertEqual((reassign([9, 1, 2, 3]), reassign([4, 3, 1, 2]), moving()), (INVALID_ASSIGNMENT, 0, [(at, [4])]))
        self.assertEqual((reassign([3, 2, 1]), reassign([4, 3, 1, 2])), (IN_PROGRESS, 0))
        self.assertEqual((reassign(None), moving()), (0, []))
        for wish in ([4, 3, 1, 2], [2, 4, 1, 3], [3, 2, 1]):
            self.assertEqual(reassign(wish), 0)
            becomes(wish)
        self.assertEqual(len(self.records(four, topic)), 70)

    def test_there_is_no_guest_before_the_last_node_is_upgraded(self):
        one, two, three = keepers = self.seeds()
        own, three.binary = three.binary, three.binary_of("02 to 08")
        self.spread(*self.whole(*self.start(*keepers)))
        four = self.joined(4)
        with self.assertRaises(AssertionError):
            eventually(lambda: four.figure_of_shards("followed") + four.figure_of_shards("led") > 0, timeout_s=5)
        self.assertEqual(three.stop(), 0)
        three.binary = own
        self.start(three)
        self.has_its_share(four)
