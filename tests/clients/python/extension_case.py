# Braid, Apache-2.0.
#
# What the tests of extensions share: a broker that needs a log-in, and for each protocol a client that writes and reads.
import os
import pathlib
import uuid
import warnings

import confluent_kafka
from proton.utils import BlockingConnection

from broker import HOST, eventually
from mqtt_puppets import PahoPython
from proton_client import close_quietly
from secured import PASSWORD, SecuredCase
from tls_case import PATIENCE_S

BUILT = pathlib.Path(os.environ["BRAID_EXAMPLES"])


def loading(*names):
    return f"extensions=[{', '.join(str(BUILT / f'{name}.so') for name in names)}]"


def polled(consumer, count):
    """So many records."""
    records = []
    eventually(lambda: records.extend(it for it in consumer.consume(count - len(records), 0.05) if not it.error())
               or len(records) == count, lambda: f"{len(records)} records of {count}")
    return records


class ExtensionCase(SecuredCase):
    def start(self, *settings):
        warnings.simplefilter("ignore", ResourceWarning)
        super().start("kafka.group_consumer_heartbeat_interval=200ms", "kafka.group_share_heartbeat_interval=200ms",
                      *settings)

    def topic(self, name, partitions=1, **config):
        self.admin("POST", "/api/v1/topics", {"name": name, "partitions": partitions, "config": config})

    def device(self, user="admin", password=PASSWORD, client_id="", subscribed=None, **options):
        client = PahoPython(self.broker.ports["mqtt"], client_id, user, password, **options)
        self.addCleanup(client.close)
        if subscribed:
            self.assertEqual(client.subscribe(subscribed), 1)
        return client

    def channel(self, user="admin", *queues):
        connection = self.pika(user)
        self.addCleanup(close_quietly, connection)
        channel = connection.channel()
        channel.confirm_delivery()
        for queue in queues:
            channel.queue_declare(queue, durable=True)
        return channel

    def consumed(self, channel, queue, count, **options):
        """(body, headers) each."""
        got = []
        for method, properties, body in channel.consume(queue, inactivity_timeout=PATIENCE_S, **options):
            channel.basic_ack(method.delivery_tag)
            got.append((body.decode(), properties.headers or {}))
            if len(got) == count:
                channel.cancel()
                return got

    def proton(self, user="admin"):
        connection = BlockingConnection(f"amqp://{HOST}:{self.broker.ports['amqp']}", timeout=PATIENCE_S, user=user,
                                        password=PASSWORD, allowed_mechs="PLAIN", allow_insecure_mechs=True)
        self.addCleanup(close_quietly, connection)
        return connection

    def producer(self, user="admin", **settings):
        return confluent_kafka.Producer(self.librdkafka(user) | {"enable.idempotence": True} | settings)

    def produced(self, producer, topic, values, **more):
        """In one batch; the errors' numbers, or 0."""
        codes = []
        producer.list_topics(topic, PATIENCE_S)
        for value in values:
            producer.produce(topic, value, on_delivery=lambda error, _: codes.append(error.code() if error else 0), **more)
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        return codes

    def consumer(self, topic, user="admin", partitions=1):
        consumer = confluent_kafka.Consumer(self.librdkafka(user) | {
            "group.id": uuid.uuid4().hex, "enable.auto.commit": False, "fetch.wait.max.ms": 20, "check.crcs": True})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition(topic, each, 0) for each in range(partitions)])
        return consumer

    def values(self, topic, count, user="admin"):
        return [each.value().decode() for each in polled(self.consumer(topic, user), count)]
