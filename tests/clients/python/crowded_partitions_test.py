# Braid, Apache-2.0.
#
# More partitions are in use than the memory budget lets stay awake (256 in 16 MiB): readers wait at some that rest, and
# notice nothing of it.
import os
import time
import unittest

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import greedy_clients as greedy
from broker import BOOTSTRAP, broker_cpu_s, broker_memory, eventually, unique

PARTITIONS = 1000
FETCH_WAIT_S = 25  # whoever is not woken waits for so long


class CrowdedPartitions(unittest.TestCase):
    def setUp(self):
        self.topic, self.admin = unique("crowded"), AdminClient({"bootstrap.servers": BOOTSTRAP})
        self.admin.create_topics([NewTopic(self.topic, PARTITIONS, 1)])[self.topic].result(30)
        self.producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
        self.consumers = [self.consumer(), self.consumer()]

    def consumer(self):
        consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": unique("group"), "enable.auto.commit": False,
                             "fetch.wait.max.ms": 1000 * FETCH_WAIT_S})
        consumer.assign([TopicPartition(self.topic, index, 0) for index in range(PARTITIONS)])
        self.addCleanup(consumer.close)
        return consumer

    def pass_on(self, partitions, within_s):
        for index in partitions:
            self.producer.produce(self.topic, str(index), partition=index)
        self.assertEqual(self.producer.flush(60), 0)
        for consumer in self.consumers:
            read = []
            eventually(lambda: read.extend(consumer.consume(PARTITIONS, 0.01)) or len(read) >= len(partitions),
                       "all are read", within_s)
            self.assertEqual(sorted(int(message.value()) for message in read), list(partitions))

    def until_the_broker_is_quiet(self):
        def is_quiet():
            before = broker_cpu_s()
            time.sleep(0.5)
            return broker_cpu_s() - before < 0.03

        eventually(is_quiet, "partitions and readers have stopped waking each other")

    def test_readers_are_woken_by_partitions_that_rested(self):
        self.pass_on(range(PARTITIONS), 3 * FETCH_WAIT_S)
        for index in (PARTITIONS - 1, PARTITIONS // 2, PARTITIONS - 1, 0):
            self.until_the_broker_is_quiet()
            self.pass_on([index], FETCH_WAIT_S / 2)


class ManyPartitions(unittest.TestCase):
    def test_those_that_were_written_to_take_no_actors_worth_of_memory(self):
        before = broker_memory()
        partitions = greedy.Partitions(15_000)
        partitions.connection.close()
        self.assertEqual(partitions.count(), 15_000)
        if os.environ.get("BRAID_OPTIMIZED") == "1":
            self.assertLess(broker_memory() - before, 2000 * partitions.count())


if __name__ == "__main__":
    unittest.main()
