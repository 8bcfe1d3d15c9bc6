# Braid, Apache-2.0.
"""Java's consumer group and transactional producer move between clusters under load, while both sides are killed."""

import subprocess
import threading

from broker import HOST, eventually
from cluster_witnesses import CLIENTS, JAVA, compiled
from connect_kafka_test import ApacheKafka
from mirror_case import MirrorCase

PARTITIONS = 4


class Client:
    """A run of java/Mover.java, whose numbers go into a list."""

    def __init__(self, case, numbers, role, nodes, *more):
        address = ",".join(f"{HOST}:{node.ports['kafka']}" for node in nodes)
        command = [*JAVA[:-1], f"{JAVA[-1]}:{compiled(CLIENTS / 'java/Mover.java')}", "Mover", role, address, *more]
        self.case, self.numbers = case, numbers
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        case.addCleanup(self.process.kill)
        self.reader = threading.Thread(
            target=lambda: numbers.extend(int(line) for line in self.process.stdout if line[0] in "-0123456789"),
            daemon=True,
        )
        self.reader.start()

    def goes_on(self):
        count = len(self.numbers)
        eventually(lambda: len(self.numbers) > count + 10, timeout_s=120)

    def stop(self):
        self.process.stdin.close()
        self.case.assertEqual(self.process.wait(180), 0)
        self.reader.join()


class Moves(MirrorCase):
    def setUp(self):
        super().setUp()
        self.produced, self.consumed = [0], []

    def start_producer(self, nodes):
        self.producer = Client(self, self.produced, "produce", nodes, str(self.produced[-1]))
        self.producer.goes_on()

    def start_consumer(self, nodes):
        self.consumer = Client(self, self.consumed, "consume", nodes)
        self.consumer.goes_on()

    def kill_in_turn(self, nodes):
        for node in nodes:
            node.kill()
            node.start()
            if len(nodes) > 1:
                self.whole(*nodes)
            self.producer.goes_on()

    def move(self, sources, targets):
        self.copy = targets[0]
        self.status(lambda it: it["topics"] and it["last_sync"])
        self.kill_in_turn(sources)
        self.consumer.stop()
        self.copy.braid("mirror", "sync", "m", "--timeout", "35s")
        self.start_consumer(targets)
        self.kill_in_turn(targets)
        self.producer.stop()
        self.copy.braid("mirror", "promote", "m", "--timeout", "35s")
        self.start_producer(targets)

    def assert_each_record_once(self):
        self.producer.stop()
        count = self.produced[-1]
        eventually(lambda: len(self.consumed) >= count, lambda: f"{len(self.consumed)} of {count}")
        self.consumer.stop()
        self.assertEqual(len(self.consumed), count)
        for partition in range(PARTITIONS):
            self.assertEqual(
                [it for it in self.consumed if it % PARTITIONS == partition], list(range(partition, count, PARTITIONS))
            )

    def test_from_apache_kafka(self):
        kafka = ApacheKafka("group.initial.rebalance.delay.ms=0")
        kafka.host = HOST
        self.addCleanup(kafka.end)
        nodes = self.formed()
        self.create(kafka, "orders", PARTITIONS)
        self.start_producer([kafka])
        self.start_consumer([kafka])
        self.copy = nodes[0]
        self.mirror(topics="orders", source=self.kafka_url(kafka))
        self.move([kafka], nodes)
        self.assert_each_record_once()

    def test_between_two_clusters_and_back(self):
        first, second = self.formed(), self.formed()
        self.create(first[0], "orders", PARTITIONS)
        schema = self.http(first[0], "POST", "/subjects/orders-value/versions", {"schema": '"string"'})
        self.start_producer(first)
        self.start_consumer(first)
        self.copy = second[0]
        self.mirror(topics="orders", source=",".join(map(self.url, first)))
        self.move(first, second)
        self.assertEqual(second[1].get(f"/schemas/ids/{schema['id']}")["schema"], '"string"')
        plan = first[0].braid(
            "mirror", "reverse", "m", "--from", ",".join(map(self.url, second)), "--interval", "200ms", "--yes"
        )
        self.assertEqual(plan["topics"], [{"name": "orders", "copied_again": False, "cut": []}])
        self.move(second, first)
        self.assert_each_record_once()
