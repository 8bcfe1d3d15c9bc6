# Braid, Apache-2.0.
"""A failover ends at whole transactions, wherever the source is lost."""

import collections
import contextlib
import itertools
import threading

import confluent_kafka
from broker import HOST, eventually
from mirror_case import MirrorCase
from tls_case import PATIENCE_S

PARTITIONS, ROUNDS = 6, 8


class Failovers(MirrorCase):
    def commit_for_ever(self, name, topic, is_over):
        """Each transaction has one record in each of three partitions."""
        producer = confluent_kafka.Producer(self.kafka(self.origin, **{"transactional.id": name, "linger.ms": 0}))
        producer.init_transactions(PATIENCE_S)
        for number in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count()):
            producer.begin_transaction()
            for step in range(3):
                producer.produce(topic, f"{name}:{number}", partition=(number + step) % PARTITIONS)
                producer.flush(PATIENCE_S)
            producer.commit_transaction(PATIENCE_S)

    @contextlib.contextmanager
    def load(self, topic):
        is_over = threading.Event()
        threads = [threading.Thread(target=self.commit_for_ever, args=(f"{topic}{it}", topic, is_over)) for it in "abc"]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            is_over.set()
            for thread in threads:
                thread.join()

    def test_no_transaction_is_committed_in_only_some_partitions(self):
        self.origin, self.copy = self.formed()[0], self.broker()
        for turn in range(ROUNDS):
            topic, line = f"t{turn}", self.line(self.origin.ports["http"], delay_s=0.005)
            self.origin.braid("topic", "create", topic, "--partitions", str(PARTITIONS))
            source = f"http://{HOST}:{line.port}" if turn % 2 else self.kafka_url(self.origin)
            self.copy.braid("mirror", "create", topic, "--from", source, "--topics", topic)
            with self.load(topic):
                eventually(lambda topic=topic: len(self.read(self.copy, topic)) > 100, pause_s=0.1)
                if turn % 2:
                    line.cut()
                mirror = self.copy.braid("mirror", "failover", topic, "--yes")
            self.assertTrue(mirror["has_whole_transactions"])
            counts = collections.Counter(it.value() for it in self.read(self.copy, topic))
            self.assertEqual({name: count for name, count in counts.items() if count != 3}, {})

    def test_a_backlog_of_transactions_is_copied_and_ends_whole(self):
        self.pair()
        self.origin, self.copy = self.cloud, self.edge
        self.origin.braid("topic", "create", "t", "--partitions", "2")
        producer = confluent_kafka.Producer(self.kafka(self.origin, **{"transactional.id": "large"}))
        producer.init_transactions(PATIENCE_S)
        for _ in range(30):
            producer.begin_transaction()
            for partition in 0, 1:
                producer.produce("t", "x" * 500_000, partition=partition)
            producer.commit_transaction(PATIENCE_S)
        self.mirror(source=self.url(self.origin))
        self.assert_equal_logs("t")
        self.status(lambda it: it["lag_records"] == 0 and it["has_whole_transactions"])
