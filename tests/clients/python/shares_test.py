# Braid, Apache-2.0.
#
# Share groups (KIP-932) by librdkafka, also over what came by MQTT.
import collections
import signal
import subprocess
import sys
import unittest

import paho.mqtt.client as paho
from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from broker import BOOTSTRAP, HOST, IN_CLUSTER, MQTT, eventually, order, unique

# Takes one poll's records, and waits to be killed.
HOLDER = """
import sys, time
from confluent_kafka import ShareConsumer
consumer = ShareConsumer({"bootstrap.servers": sys.argv[1], "group.id": sys.argv[2]})
consumer.subscribe([sys.argv[3]])
while not len(consumer.poll(0.1)):
    pass
print("holds", flush=True)
time.sleep(60)
"""


class Shares(unittest.TestCase):
    def setUp(self):
        self.topic, self.group, admin = unique("jobs"), unique("g"), AdminClient({"bootstrap.servers": BOOTSTRAP})
        admin.create_topics([NewTopic(self.topic, 1 if "held" in self.id() else 3, 1)])[self.topic].result(30)
        earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        for done in admin.incremental_alter_configs([ConfigResource("group", self.group, incremental_configs=[earliest])]).values():
            done.result(30)

    def fill(self, values, **settings):
        producer = Producer({"bootstrap.servers": BOOTSTRAP, "log_level": 0, **settings})
        for value in values:
            producer.produce(self.topic, str(value).encode(), partition=value % 3)
        self.assertEqual(producer.flush(30), 0)

    def consumer(self):
        consumer = ShareConsumer({"bootstrap.servers": BOOTSTRAP, "group.id": self.group, "log_level": 0,
                                  "share.acknowledgement.mode": "explicit", "fetch.wait.max.ms": 50})
        consumer.subscribe([self.topic])
        self.addCleanup(consumer.close)
        return consumer

    def accepted(self, consumer, verdict=lambda message: AcknowledgeType.ACCEPT):
        """Of one poll, what the broker has confirmed as accepted."""
        messages = [(each, verdict(each)) for each in consumer.poll(0.05) if not each.error()]
        for message, what in messages:
            consumer.acknowledge(message, what)
        confirmed = {partition.partition for partition, error in consumer.commit_sync().items() if not error}
        return [each for each, what in messages if what == AcknowledgeType.ACCEPT and each.partition() in confirmed]

    def test_four_share_three_partitions_and_each_record_is_accepted_once_though_the_broker_is_killed(self):
        consumers, done = [self.consumer() for _ in range(4)], collections.Counter()
        release_some = lambda each: AcknowledgeType.RELEASE if each.offset() % 7 == 0 and each.delivery_count() == 1 else AcknowledgeType.ACCEPT

        def have(count):
            for consumer in consumers:
                done.update(int(each.value()) for each in self.accepted(consumer, release_some))
            return len(done) >= count
        self.fill(range(20000), **{"compression.type": "lz4"})
        eventually(lambda: have(10000))
        order("crash")
        eventually(lambda: have(20000), lambda: f"{len(done)} records")
        self.assertEqual(done, collections.Counter(range(20000)))

    def test_what_a_consumer_held_when_it_was_killed_comes_again_at_once(self):
        """Of one partition, which both are assigned: the dead one keeps its own until its session is over."""
        self.fill([0])
        with subprocess.Popen([sys.executable, "-c", HOLDER, BOOTSTRAP, self.group, self.topic], stdout=subprocess.PIPE) as holder:
            try:
                self.assertEqual(holder.stdout.readline(), b"holds\n")
            finally:
                holder.kill()
        consumer, got = self.consumer(), []
        for _ in range(300):  # half of the lock's time
            got = got or self.accepted(consumer)
        self.assertEqual([(each.value(), each.delivery_count()) for each in got], [(b"0", 2)])

    @unittest.skipIf(IN_CLUSTER, "the node that stops may not be the holder's; see cluster_placement_test.SharedRecords")
    def test_a_stop_in_order_counts_no_delivery_of_what_is_held(self):
        self.fill([0])
        with subprocess.Popen([sys.executable, "-c", HOLDER, BOOTSTRAP, self.group, self.topic], stdout=subprocess.PIPE) as holder:
            try:
                self.assertEqual(holder.stdout.readline(), b"holds\n")
                holder.send_signal(signal.SIGSTOP)
                order("restart")
            finally:
                holder.kill()
        consumer = self.consumer()
        self.assertEqual([each.delivery_count() for each in eventually(lambda: self.accepted(consumer))], [1])

    def test_what_devices_publish_is_a_queue_of_work(self):
        device, consumer, got = paho.Client(), self.consumer(), []
        device.connect(HOST, MQTT)
        device.loop_start()
        self.addCleanup(device.loop_stop)
        for i in range(10):
            device.publish(f"{self.topic}/{i}", str(i), qos=1).wait_for_publish()
        eventually(lambda: got.extend(self.accepted(consumer)) or len(got) >= 10)
        self.assertEqual(sorted(int(each.value()) for each in got), list(range(10)))
