# Braid, Apache-2.0.
#
# What clients set and name stops neither the catalog nor the broker's own topics.
import confluent_kafka
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from cluster_clients import ShardsCase, kafka_settings
from kafka_requests import set_default

INVALID_CONFIG = 40


class Settings(ShardsCase):
    def test_defaults_that_no_topic_could_have_are_refused(self):
        node, *_ = self.formed()
        self.assertEqual(set_default(node, "log.cleaner.min.compaction.lag.ms", "2"), 0)
        for number, (name, value) in enumerate(
            {
                "leader.replication.throttled.replicas": "0:" + "1" * 5000,
                "log.cleaner.max.compaction.lag.ms": "1",
                "compression.gzip.level": "00",
            }.items()
        ):
            with self.subTest(name):
                code = set_default(node, name, value)
                node.braid("topic", "create", f"t{number}")
                self.assertEqual(code, INVALID_CONFIG)

    def test_no_topic_takes_the_place_of_one_that_the_broker_makes_later(self):
        (node,) = self.start(self.node(1))
        admin = AdminClient(kafka_settings([node]))
        for name in "__transaction.state", "_.spill-1", "_.audit", "..tier", ".schemas", "__extension_x":
            with self.subTest(name), self.assertRaisesRegex(confluent_kafka.KafkaException, "collides"):
                admin.create_topics([NewTopic(name, 1)])[name].result()
        node.braid("topic", "create", "_.spilled")
        confluent_kafka.Producer(kafka_settings([node], transactional_id="a")).init_transactions(20)

    def test_settings_of_groups_are_weighed_before_they_are_stored_and_by_a_successor(self):
        nodes = self.formed("limits.memory_budget_bytes=64MiB", "node.loops=1")
        entries = [
            ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)
            for key, value in [("share.auto.offset.reset", "earliest"), ("share.isolation.level", "read_committed")]
        ]

        def refusals(node, numbers):
            admin = AdminClient(kafka_settings([node]))
            answers = admin.incremental_alter_configs(
                [ConfigResource("group", f"{it:01000}", incremental_configs=entries) for it in numbers]
            )
            return {it.exception() and it.exception().args[0].code() for it in answers.values()}

        self.assertEqual(refusals(nodes[0], range(1000)), {None})
        _, successor = self.killed(nodes)
        self.assertIn(INVALID_CONFIG, refusals(successor, range(1000, 2000)))
        self.assertEqual(refusals(successor, range(1000)), {None})

    def test_settings_of_topics_take_a_bounded_part_of_the_catalog(self):
        (node,) = self.start(self.node(1, "limits.memory_budget_bytes=64MiB"))
        admin, config = (
            AdminClient(kafka_settings([node])),
            {"leader.replication.throttled.replicas": "0:" + "1" * 4090, "retention.ms": "9"},
        )
        with self.assertRaisesRegex(confluent_kafka.KafkaException, "INVALID_CONFIG.*catalog"):
            for lot in range(60):
                admin.create_topics([NewTopic(f"t{lot}-{number}", 1, config=config) for number in range(100)])[
                    f"t{lot}-0"
                ].result()
        with self.assertRaisesRegex(confluent_kafka.KafkaException, "INVALID_CONFIG.*catalog"):
            for number in range(300):
                admin.create_topics([NewTopic(f"last{number}", 1, config=config)])[f"last{number}"].result()
        node.stop()
        self.start(node)
        node.braid("topic", "create", "plain")
        node.braid("topic", "alter", "t0-0", "--config", "retention.ms=86400000")
        one_more = (
            "topic",
            "alter",
            "plain",
            "--config",
            "follower.replication.throttled.replicas=0:" + "1" * 4090,
            "--config",
            "leader.replication.throttled.replicas=0:" + "1" * 4090,
        )
        self.assertIn("may not grow past 16", node.tries(*one_more).stderr)
        admin = AdminClient(kafka_settings([node]))
        admin.delete_topics([f"t0-{number}" for number in range(100)])["t0-0"].result()
        node.braid(*one_more)
