# Braid, Apache-2.0.
#
# Transactions of the first generation, by librdkafka; what readers over MQTT and AMQP get of them; and its consumers
# of KIP-848.
import json
import unittest

import paho.mqtt.client as paho
import pika
from confluent_kafka import Consumer, ConsumerGroupType, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from broker import BOOTSTRAP, HOST, MQTT, eventually, order, unique
from pika_client import Consumer as AmqpConsumer, parameters


class Transactions(unittest.TestCase):
    def setUp(self):
        self.admin = AdminClient({"bootstrap.servers": BOOTSTRAP})

    def topic(self, partitions=1):
        name = unique("txn")
        self.admin.create_topics([NewTopic(name, partitions, 1)])[name].result(30)
        return name

    def producer(self, name=None, **settings):
        producer = Producer({"bootstrap.servers": BOOTSTRAP, "transactional.id": name or unique("id"), "log_level": 0, **settings})
        producer.init_transactions(30)
        return producer

    def begin(self, producer, topic, *values):
        producer.begin_transaction()
        producer.list_topics(topic, 30)
        for value in values:
            producer.produce(topic, value.encode(), partition=0)
        self.assertEqual(producer.flush(30), 0)

    def consumer(self, topic, group=None, **settings):
        consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": group or unique("g"), "auto.offset.reset": "earliest",
                             "enable.auto.commit": False, "log_level": 0, **settings})
        consumer.subscribe([topic])
        self.addCleanup(consumer.close)
        return consumer

    def read_until(self, consumer, last):
        values = []
        def come():
            values.extend(each.value().decode() for each in consumer.consume(1000, 0.1) if not each.error())
            return last in values
        eventually(come, lambda: f"{last}; there are {values[-20:]}")
        return values

    def test_producers_take_turns_and_only_what_is_committed_is_read(self):
        topic, producers, expected = self.topic(), [self.producer(**{"compression.type": codec}) for codec in ("none", "zstd")], []
        early = self.consumer(topic)
        for turn in range(30):
            for i, producer in enumerate(producers):
                self.begin(producer, topic, f"{turn}-{i}")
            if turn == 15:
                order("crash")
            for i, producer in enumerate(producers):
                commits = (turn + i) % 3 != 0
                (producer.commit_transaction if commits else producer.abort_transaction)(30)
                expected += [f"{turn}-{i}"] * commits
        for consumer in (early, self.consumer(topic), self.consumer(topic, **{"max.partition.fetch.bytes": 200})):
            self.assertEqual(self.read_until(consumer, expected[-1]), expected)

    def test_a_consumer_behind_an_open_transaction_is_told_the_high_watermark_with_each_fetch(self):
        topic, producer, fetches = self.topic(), self.producer(), []
        self.begin(producer, topic, "first")
        producer.commit_transaction(30)

        def note(text):
            statistics = json.loads(text)
            partition = statistics["topics"].get(topic, {}).get("partitions", {}).get("0", {})
            fetches.append((sum(each["req"].get("Fetch", 0) for each in statistics["brokers"].values()),
                            partition.get("hi_offset")))

        consumer = self.consumer(topic, **{"stats_cb": note, "statistics.interval.ms": 20, "fetch.wait.max.ms": 20})
        self.read_until(consumer, "first")
        producer.begin_transaction()
        for end in (3, 4):
            producer.produce(topic, b"open", partition=0)
            self.assertEqual(producer.flush(30), 0)
            fetches.clear()
            consumer.consume(1000, 0.1)
            eventually(lambda: (consumer.poll(0.02), fetches and fetches[-1][0] > fetches[0][0] + 10)[1])
            self.assertEqual(fetches[-1][1], end)
        producer.abort_transaction(30)

    def test_a_producer_is_fenced_by_its_successor(self):
        topic, name = self.topic(), unique("id")
        old = self.producer(name)
        self.begin(old, topic, "old")
        new = self.producer(name)
        with self.assertRaises(KafkaException) as caught:
            old.commit_transaction(30)
        self.assertEqual(caught.exception.args[0].code(), KafkaError._FENCED)
        self.begin(new, topic, "new")
        new.commit_transaction(30)
        self.assertEqual(self.read_until(self.consumer(topic), "new"), ["new"])

    def test_offsets_go_with_their_transaction_in_groups_of_either_protocol(self):
        topic, producer = self.topic(), self.producer()
        self.begin(producer, topic, "a")
        producer.commit_transaction(30)
        for protocol in ("classic", "consumer"):
            consumer = self.consumer(topic, **{"group.protocol": protocol})
            self.read_until(consumer, "a")
            for offset, end in ((1, producer.commit_transaction), (2, producer.abort_transaction)):
                producer.begin_transaction()
                producer.send_offsets_to_transaction([TopicPartition(topic, 0, offset)], consumer.consumer_group_metadata(), 30)
                with self.assertRaises(KafkaException):
                    consumer.committed([TopicPartition(topic, 0)], 0.5)
                end(30)
                self.assertEqual(consumer.committed([TopicPartition(topic, 0)], 30)[0].offset, 1)

    def test_a_group_that_has_only_pending_offsets_is_deleted_with_them(self):
        topic, producer, group = self.topic(), self.producer(), unique("g")
        consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": group})
        self.addCleanup(consumer.close)
        self.begin(producer, topic, "a")
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, 1)], consumer.consumer_group_metadata(), 30)
        self.admin.delete_consumer_groups([group])[group].result(30)
        producer.commit_transaction(30)
        self.assertLess(consumer.committed([TopicPartition(topic, 0)], 30)[0].offset, 0)

    def subscriber(self, topic, name, values):
        client = paho.Client(client_id=name, clean_session=False)
        granted = []
        client.on_message = lambda _, __, message: values.append(message.payload.decode())
        client.on_subscribe = lambda *_: granted.append(True)
        client.connect(HOST, MQTT)
        client.subscribe(f"{topic}/#", 1)
        client.loop_start()
        self.addCleanup(client.loop_stop)
        self.addCleanup(client.disconnect)
        eventually(lambda: granted)
        return client

    def test_readers_over_mqtt_and_amqp_get_a_transaction_when_it_is_committed(self):
        topic, first, second, values = self.topic(), self.producer(**{"batch.num.messages": 10}), self.producer(), []
        self.subscriber(topic, unique("live"), values)
        connection = pika.BlockingConnection(parameters())
        self.addCleanup(connection.close)
        channel = connection.channel()
        channel.basic_qos(prefetch_count=10000)
        stream = AmqpConsumer(channel, topic, arguments={"x-stream-offset": "first"})
        large = [f"{i}".ljust(200, ".") for i in range(3000)]
        self.begin(first, topic, *large)
        self.begin(second, topic, "aborted")
        second.abort_transaction(30)
        self.begin(second, topic, "quick")
        second.commit_transaction(30)
        eventually(lambda: values)
        connection.process_data_events(0.2)
        self.assertEqual((values, stream.messages), (["quick"], []))
        first.commit_transaction(30)
        eventually(lambda: len(values) > len(large))
        self.assertEqual(values, ["quick", *large])
        self.assertEqual([each.body.decode() for each in stream.wait(len(large) + 1)], [*large, "quick"])

    def test_a_queue_that_is_unbound_behind_a_commit_has_all_of_it(self):
        topic, producer = self.topic(), self.producer(**{"batch.num.messages": 1})
        channel = self.enterContext(pika.BlockingConnection(parameters())).channel()
        channel.queue_declare(topic, durable=True)
        channel.queue_bind(topic, "amq.topic", topic + ".#")
        self.begin(producer, topic, *["x" * 100_000] * 12)
        producer.commit_transaction(30)
        channel.queue_unbind(topic, "amq.topic", topic + ".#")
        self.assertEqual(channel.queue_delete(topic).method.message_count, 12)

    def test_a_session_that_is_away_gets_what_was_written_before_a_crash_and_committed_behind_it(self):
        topic, producer, name, values = self.topic(), self.producer(), unique("away"), []
        away = self.subscriber(topic, name, values)
        away.disconnect()
        away.loop_stop()
        self.begin(producer, topic, "kept")
        order("crash")
        producer.commit_transaction(30)
        order("crash")
        self.subscriber(topic, name, values)
        self.assertEqual(set(eventually(lambda: values)), {"kept"})

    def test_consumers_of_the_new_protocol_share_the_topics_of_a_pattern(self):
        topic, group = self.topic(4), unique("g")
        members = [self.consumer(f"^{topic[:-1]}.", group, **{"group.protocol": "consumer"}) for _ in range(2)]
        def shared():
            for member in members:
                member.poll(0.05)
            return sorted(each.partition for member in members for each in member.assignment()[:2]) == [0, 1, 2, 3]
        eventually(shared)
        order("crash")
        described = AdminClient({"bootstrap.servers": BOOTSTRAP, "log_level": 0})
        describe = lambda: described.describe_consumer_groups([group])[group]
        eventually(lambda: not describe().exception(30), "the coordinator has read its log")
        found = describe().result(30)
        self.assertEqual((found.type, found.partition_assignor), (ConsumerGroupType.CONSUMER, "uniform"))
        self.assertEqual([len(member.assignment.topic_partitions) for member in found.members], [2, 2])
