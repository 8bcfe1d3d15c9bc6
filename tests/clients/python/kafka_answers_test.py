# Braid, Apache-2.0.
#
# Answers that are in no document of Kafka's. Apache Kafka 4.3.1 with one broker gives the same: with BRAID_KAFKA set to
# its port these tests pass too.
import socket
import unittest
import uuid

import kafka_groups
from broker import HOST, KAFKA, eventually, unique
from kafka_requests import MESSAGES, ask, exchange, filled, found

CLIENT_METRICS, GROUP = 16, 32
SET, DELETE, APPEND = range(3)


class Answers(unittest.TestCase):
    def setUp(self):
        self.connection = self.enterContext(socket.create_connection((HOST, KAFKA), 30))
        self.name = unique("answers")
        self.ask("CreateTopics", 7, name=self.name, num_partitions=2, replication_factor=1, assignments=[], configs=[], timeout_ms=30000)
        eventually(lambda: self.errors("ListOffsets", 1, name=self.name, timestamp=-1, replica_id=-1) == [0])

    def ask(self, request, version, **values):
        return ask(self.connection, request, version, **values)

    def errors(self, request, version, **values):
        return found(self.ask(request, version, **values), "error_code")

    def alter(self, kind, name, value, operation=SET):
        return self.errors("IncrementalAlterConfigs", 1, resource_type=kind, resource_name=self.name, name=name, value=value, config_operation=operation)[0]

    def described(self, kind):
        configs = self.ask("DescribeConfigs", 4, resource_type=kind, resource_name=self.name, configuration_keys=None).results[0].configs
        return {each.name: (each.value, each.config_source) for each in configs}

    def test_settings_of_a_group(self):
        self.assertEqual(len(self.described(GROUP)), 17)
        self.assertEqual(self.described(GROUP)["share.record.lock.duration.ms"], ("30000", 5))
        for name, good, bad in (("consumer.session.timeout.ms", ["45000", "60000"], ["44999", "60001", "soon"]),
                                ("share.heartbeat.interval.ms", ["15000"], ["4999"]),
                                ("share.delivery.count.limit", ["2", "10"], ["1", "11"]),
                                ("share.partition.max.record.locks", ["100", "4000"], ["99", "4001"]),
                                ("share.record.lock.duration.ms", ["15000"], ["14999", "60001"]),
                                ("share.renew.acknowledge.enable", ["FALSE"], ["no"]),
                                ("share.isolation.level", ["read_committed"], ["READ_COMMITTED"]),
                                ("share.auto.offset.reset", ["earliest", "by_duration:P1DT2H3M4.5S", "by_duration:pt0s"],
                                 ["none", "EARLIEST", "by_duration", "by_duration:P", "by_duration:P1DT", "by_duration:-PT1H", "by_duration:P1M"]),
                                ("streams.num.standby.replicas", ["2"], ["3"]), ("no.such.setting", [], ["1"])):
            with self.subTest(name):
                self.assertEqual([self.alter(GROUP, name, value) for value in good + bad], [0] * len(good) + [40] * len(bad))
        self.assertEqual([self.alter(GROUP, "no.such.setting", None, DELETE), self.alter(GROUP, "share.isolation.level", "x", APPEND)], [0, 40])
        eventually(lambda: self.described(GROUP)["share.delivery.count.limit"] == ("10", 8))
        listed = lambda: self.name in found(self.ask("ListConfigResources", 1, resource_types=[GROUP]), "resource_name")
        self.assertTrue(listed())
        self.assertEqual(self.errors("AlterConfigs", 2, resource_type=GROUP, resource_name=self.name, configs=[]), [0])
        eventually(lambda: self.described(GROUP)["share.delivery.count.limit"] == ("5", 5))
        self.assertFalse(listed())

    def test_settings_of_a_subscription(self):
        self.assertEqual([self.alter(CLIENT_METRICS, *each) for each in (
            ("interval.ms", "99"), ("interval.ms", "3600001"), ("no.such.setting", "1"), ("match", "client_id"), ("match", "colour=red"),
            ("match", "client_id=("), ("match", "client_id=nobody"), ("metrics", "a,b"), ("metrics", "c", APPEND))],
            [42, 42, 42, 40, 40, 40, 0, 0, 40])
        expected = {"interval.ms": ("300000", 5), "match": ("client_id=nobody", 7), "metrics": ("a,b", 7)}
        eventually(lambda: self.described(CLIENT_METRICS) == expected, lambda: self.described(CLIENT_METRICS), 10)
        self.assertIn(self.name, found(self.ask("ListConfigResources", 0), "resource_name"))
        self.assertEqual(self.errors("AlterConfigs", 2, resource_type=CLIENT_METRICS, resource_name=self.name, configs=[]), [0])

    def test_that_a_topic_exists_is_said_before_what_is_wrong_with_the_wish(self):
        create = lambda name, partitions, factor: self.errors("CreateTopics", 7, name=name, num_partitions=partitions, replication_factor=factor,
                                                              assignments=[], configs=[], timeout_ms=30000)
        self.assertEqual([create(self.name, 1, 3), create(self.name, 0, 1), create(unique("answers"), 1, 3)], [[36], [36], [38]])

    def test_a_partition_can_be_assigned_to_where_it_is(self):
        for version in (0, 1):
            reassign = lambda replicas, **more: self.errors("AlterPartitionReassignments", version, **{"name": self.name, "replicas": replicas, **more})
            self.assertEqual([reassign([1]), reassign([2]), reassign([1, 1]), reassign([]), reassign(None), reassign([1], partition_index=2),
                              reassign([1], name="nowhere")], [[0, each] for each in (0, 39, 39, 39, 85, 3, 3)])

    def test_and_moved_to_the_directory_that_it_is_in(self):
        (path,) = found(self.ask("DescribeLogDirs", 4, topics=[]), "log_dir")
        for version in (1, 2):
            move = lambda to, *partitions: self.errors("AlterReplicaLogDirs", version, path=to, name=self.name, partitions=partitions)
            self.assertEqual([move(path, 0), move(path, 2), move("/elsewhere", 0), move("/elsewhere", 2)], [[0], [3], [57], [57]])

    def test_the_quorum(self):
        for version in (0, 1, 2):
            quorum = self.ask("DescribeQuorum", version, topic_name="__cluster_metadata").topics[0].partitions[0]
            self.assertEqual((quorum.error_code, quorum.leader_id, found(quorum.current_voters, "replica_id"), quorum.observers), (0, 1, [1], []))
            self.assertGreaterEqual(quorum.current_voters[0].log_end_offset, quorum.high_watermark)
            self.assertGreater(quorum.high_watermark, 0)
            self.assertEqual(self.errors("DescribeQuorum", version, topic_name=self.name), [0, 3])

    def test_a_feature_can_be_set_to_what_it_is(self):
        for version in (0, 1, 2):
            update = lambda feature, level: self.errors("UpdateFeatures", version, feature=feature, max_version_level=level)
            self.assertEqual([update("transaction.version", 2), update("transaction.version", 3), update("transaction.version", 1), update("no.version", 1)],
                             [[0, 0] if version < 2 else [0], [95], [95], [95]])

    def test_partitions_are_added_to_a_transaction_and_verified(self):
        self.ask("FindCoordinator", 3, key=self.name, key_type=1)
        begin = lambda: self.ask("InitProducerId", 2, transactional_id=self.name, transaction_timeout_ms=60000)
        producer = eventually(lambda: (answer := begin()).error_code == 0 and answer)
        own = dict(transactional_id=self.name, producer_id=producer.producer_id, producer_epoch=producer.producer_epoch, name=self.name)
        add = lambda version, *partitions, **more: found(self.ask("AddPartitionsToTxn", version, **own | more, partitions=partitions), "partition_error_code")
        self.assertEqual([add(4, 0, verify_only=True), add(4, 0), add(5, 0, verify_only=True), add(5, 1, verify_only=True), sorted(add(5, 1, 2))],
                         [[120], [0], [0], [120], [3, 55]])
        for verify_only in (False, True):
            self.assertEqual([add(5, 0, verify_only=verify_only, **other) for other in (dict(producer_epoch=9), dict(producer_id=1 << 40), dict(transactional_id="nobody"))],
                             [[90], [49], [49]])
        kind = MESSAGES["AddPartitionsToTxnRequest"].fields["transactions"].data_class
        several = [filled(kind, 5, own | dict(partitions=[1]) | other) for other in ({}, dict(transactional_id="nobody"))]
        answer = exchange(self.connection, "AddPartitionsToTxn", 5, MESSAGES["AddPartitionsToTxnRequest"](transactions=several))
        self.assertEqual({each.transactional_id: found(each, "partition_error_code") for each in answer.results_by_transaction}, {self.name: [0], "nobody": [49]})

    def test_a_member_that_fetches_offsets_is_the_one_it_says(self):
        self.ask("FindCoordinator", 3, key=self.name)
        fetch = lambda member, epoch: self.ask("OffsetFetch", 9, group_id=self.name, member_id=member, member_epoch=epoch, topics=None).groups[0].error_code
        eventually(lambda: fetch("anybody", 7) == 0)
        self.assertEqual(kafka_groups.ask(self.connection, "ConsumerGroupHeartbeat", 1, self.name, uuid.UUID(int=0)), 0)
        self.assertEqual([fetch(None, -1), fetch("stranger", 1), fetch("", -1)], [0, 25, 25])
        self.assertEqual(sorted(fetch(self.name, epoch) for epoch in range(-1, 5)), [0] + [113] * 5)
