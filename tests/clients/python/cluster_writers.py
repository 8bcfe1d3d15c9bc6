# Braid, Apache-2.0.
"""Clients that work steadily and never reconnect or retry on their own behalf, so that any fault of the broker shows.

Each sends the values "NAME:NUMBER:PADDING", and counts how many were acknowledged."""
import threading
import time

import confluent_kafka

from cluster_clients import PERSISTENT, amqp_channel, kafka_settings
from secured import Mqtt
from tls_case import PATIENCE_S

PADDING = "x" * 2000
# With its defaults librdkafka waits a minute for a broker that is paused.
IMPATIENT = {"reconnect_backoff_max_ms": 200, "retry_backoff_max_ms": 200, "socket_timeout_ms": 3000,
             "topic_metadata_refresh_interval_ms": 500}


class Worker(threading.Thread):
    def __init__(self, name):
        super().__init__(name=name, daemon=True)
        self.done, self.failure, self.over = 0, None, threading.Event()

    def value(self, number):
        return f"{self.name}:{number}:{PADDING}"

    def run(self):
        try:
            while not self.over.wait(0.02):
                self.step()
        except Exception as failure:
            self.failure = failure

    def finish(self):
        self.over.set()
        self.join(2 * PATIENCE_S)
        assert not self.is_alive() and not self.failure, (self.name, self.failure)


class MqttWriter(Worker):
    def __init__(self, node, topic, qos, lasting):
        super().__init__(f"mqtt{qos}{'p' if lasting else 'c'}")
        self.topic, self.qos = topic, qos
        self.device = Mqtt(node.ports["mqtt"], client_id=self.name, version=4, lasting=lasting)

    def step(self):
        sent = [self.device.client.publish(f"{self.topic}/{self.name}", self.value(self.done + each), self.qos)
                for each in range(3)]
        for _ in sent:
            self.device.answers.get(timeout=PATIENCE_S)
        assert self.device.ends.empty(), "the connection has ended"
        self.done += len(sent)


class AmqpWriter(Worker):
    def __init__(self, name, node, exchange, key):
        super().__init__(name)
        self.channel, self.exchange, self.key = amqp_channel(node), exchange, key

    def step(self):
        self.channel.basic_publish(self.exchange, self.key, self.value(self.done), PERSISTENT)
        self.done += 1


def retrying(call):
    while True:
        try:
            return call(PATIENCE_S)
        except confluent_kafka.KafkaException as failure:
            if not failure.args[0].retriable():
                raise


class TransactionWriter(Worker):
    """Writes each value to all topics at once. Before every third it aborts a transaction."""

    def __init__(self, nodes, topics):
        super().__init__("bank")
        self.topics = topics
        self.producer = confluent_kafka.Producer(kafka_settings(nodes, transactional_id="bank", **IMPATIENT))
        self.producer.init_transactions(PATIENCE_S)

    def transact(self, value, end):
        self.producer.begin_transaction()
        for topic in self.topics:
            self.producer.produce(topic, value)
        assert self.producer.flush(PATIENCE_S) == 0, f"{value[:20]} is not delivered"
        retrying(end)

    def step(self):
        if self.done % 3 == 0:
            self.transact("aborted:0:", self.producer.abort_transaction)
        self.transact(self.value(self.done), self.producer.commit_transaction)
        self.done += 1


class ShareReader(Worker):
    """Accepts every record. `confirmed` has the offsets whose acceptance the broker has confirmed."""

    def __init__(self, nodes, topic):
        super().__init__("share")
        self.seen, self.confirmed = set(), set()
        self.consumer = confluent_kafka.ShareConsumer(kafka_settings(
            nodes, group_id="workers", share_acknowledgement_mode="explicit", fetch_wait_max_ms=50, **IMPATIENT))
        self.consumer.subscribe([topic])

    def step(self):
        try:
            messages = [each for each in self.consumer.poll(0.05) if not each.error()]
        except confluent_kafka.KafkaException:
            return time.sleep(0.1)
        for message in messages:
            assert message.offset() not in self.confirmed, f"offset {message.offset()} has come again"
            self.seen.add(message.value().decode())
            self.consumer.acknowledge(message, confluent_kafka.AcknowledgeType.ACCEPT)
        if messages and not any(self.consumer.commit_sync().values()):
            self.confirmed.update(each.offset() for each in messages)
        self.done += len(messages)
