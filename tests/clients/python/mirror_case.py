# Braid, Apache-2.0.
"""What the tests of mirrors share."""

import json
import urllib.error
import urllib.request

import confluent_kafka
from broker import HOST, eventually
from confluent_kafka.admin import AdminClient, NewTopic
from link_case import LinkCase
from tls_case import PATIENCE_S


def whole(record):
    return record.partition(), record.offset(), record.timestamp(), record.key(), record.value(), record.headers()


class MirrorCase(LinkCase):
    """`self.copy` has the mirror "m" of `self.origin`."""

    def url(self, node):
        return f"http://{HOST}:{node.ports['http']}"

    def kafka_url(self, node):
        return f"kafka://{HOST}:{node.ports['kafka']}"

    def mirror(self, *options, topics="t.*", source=None):
        source = source or self.source_url()
        self.copy.braid("mirror", "create", "m", "--from", source, "--topics", topics, "--interval", "200ms", *options)

    def status(self, condition=lambda _: True, node=None):
        def describe():
            return (node or self.copy).get("/api/v1/mirrors/m")

        return eventually(lambda: (it := describe()) and condition(it) and it, describe, pause_s=0.05)

    def error_says(self, words, node=None):
        return self.status(lambda it: words in (it["error"] or ""), node)

    def admin(self, node):
        self.kept_admin = AdminClient(self.kafka(node))
        return self.kept_admin

    def create(self, node, name, partitions=1, **config):
        admin = self.admin(node)
        admin.create_topics([NewTopic(name, partitions, 1, config=config)])[name].result(PATIENCE_S)
        eventually(lambda: len(admin.list_topics(name, PATIENCE_S).topics[name].partitions) == partitions)

    def assert_equal_logs(self, topic, first=None, second=None):
        expected = [whole(it) for it in self.read(first or self.origin, topic)]
        self.assertEqual([whole(it) for it in self.awaited(second or self.copy, topic, len(expected))], expected)

    def transaction(self, node, name, topic, values):
        """Returns its producer, with the transaction still open."""
        producer = confluent_kafka.Producer(self.kafka(node, **{"transactional.id": name}))
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        for value in values:
            producer.produce(topic, value, "key", partition=0)
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        return producer

    def commit(self, node, group, topic, offset):
        consumer = confluent_kafka.Consumer(self.kafka(node, **{"group.id": group}))
        consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, offset)], asynchronous=False)
        consumer.close()

    def committed(self, node, group, topic):
        consumer = confluent_kafka.Consumer(self.kafka(node, **{"group.id": group}))
        (found,) = consumer.committed([confluent_kafka.TopicPartition(topic, 0)], PATIENCE_S)
        consumer.close()
        return max(found.offset, -1)

    def http(self, node, method, path, body=None):
        data = body and json.dumps(body).encode()
        request = urllib.request.Request(
            self.url(node) + path, data, {"Content-Type": "application/json"}, method=method
        )
        try:
            return json.load(urllib.request.urlopen(request, timeout=PATIENCE_S))
        except urllib.error.HTTPError as refusal:
            return json.load(refusal)
