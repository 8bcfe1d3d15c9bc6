# Braid, Apache-2.0.
#
# A Kafka, an MQTT and an AMQP client that publish numbered messages over TLS, and remember what was acknowledged.
import contextlib
import itertools
import ssl
import threading
import time

import confluent_kafka
import paho.mqtt.client
import pika

PAUSE_S = 0.02


def kafka_settings(secret, authority, address="kafka"):
    return {"bootstrap.servers": secret[address], "security.protocol": "SASL_SSL", "ssl.ca.location": str(authority),
            "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": secret["username"], "sasl.password": secret["password"],
            "reconnect.backoff.max.ms": 500, "log_level": 0}


def read_topic(settings, topic):
    consumer = confluent_kafka.Consumer({**settings, "group.id": "readers", "enable.partition.eof": True,
                                         "enable.auto.commit": False})
    with contextlib.closing(consumer):
        unread = set(consumer.list_topics(topic, 60).topics[topic].partitions)
        start = confluent_kafka.OFFSET_BEGINNING
        consumer.assign([confluent_kafka.TopicPartition(topic, each, start) for each in unread])
        values, deadline = set(), time.monotonic() + 60
        while unread:
            assert time.monotonic() < deadline, f"the partitions {unread} of {topic} have no end"
            if (message := consumer.poll(1)) is None:
                continue
            if not message.error():
                values.add(message.value())
            elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                unread.discard(message.partition())
        return values


class Load:
    def __init__(self, secret, authority, hosts):
        self.secret, self.authority, self.hosts = secret, authority, hosts
        self.kafka = kafka_settings(secret, authority, "kafka-external")
        self.acknowledged = {"kafka": set(), "mqtt": set(), "amqp": set()}
        self.is_stopping = threading.Event()
        clients = (self.produce, self.publish, self.enqueue)
        self.threads = [threading.Thread(target=each, daemon=True) for each in clients]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.is_stopping.set()
        for thread in self.threads:
            thread.join()

    def counts(self):
        return {protocol: len(values) for protocol, values in self.acknowledged.items()}

    def values(self):
        for number in itertools.count():
            if self.is_stopping.wait(PAUSE_S):
                return
            yield str(number).encode()

    def produce(self):
        producer = confluent_kafka.Producer({**self.kafka, "acks": "all"})

        def on_delivery(error, message):
            if not error:
                self.acknowledged["kafka"].add(message.value())

        for value in self.values():
            producer.produce("orders", value, key=value, on_delivery=on_delivery)
            producer.poll(0)
        producer.flush(30)

    def publish(self):
        hosts, client = itertools.cycle(self.hosts), None
        for value in self.values():
            try:
                if not client:
                    # Version 3.1.1 has no negative acknowledgement, so each PUBACK is a promise.
                    client = paho.mqtt.client.Client(protocol=paho.mqtt.client.MQTTv311)
                    client.username_pw_set(self.secret["username"], self.secret["password"])
                    client.tls_set_context(ssl.create_default_context(cafile=self.authority))
                    client.connect(next(hosts), 8883)
                sent, deadline = client.publish("sensors/pump", value, qos=1), time.monotonic() + 5
                while sent.rc == 0 and not sent.is_published():
                    if client.loop(0.1) != 0 or time.monotonic() > deadline:
                        raise OSError("no acknowledgement")
                if sent.rc != 0:
                    raise OSError("not sent")
                self.acknowledged["mqtt"].add(value)
            except OSError:
                client = None
                time.sleep(0.2)

    def channel(self, host):
        options = pika.SSLOptions(ssl.create_default_context(cafile=self.authority), host)
        credentials = pika.PlainCredentials(self.secret["username"], self.secret["password"])
        return pika.BlockingConnection(pika.ConnectionParameters(host, 5671, "plant", credentials, ssl_options=options,
                                                                 heartbeat=5, stack_timeout=5)).channel()

    def enqueue(self):
        hosts, channel = itertools.cycle(self.hosts), None
        for value in self.values():
            try:
                if not channel:
                    channel = self.channel(next(hosts))
                    channel.confirm_delivery()
                persistent = pika.BasicProperties(delivery_mode=2)
                channel.basic_publish("events", "jobs.new", value, persistent, mandatory=True)
                self.acknowledged["amqp"].add(value)
            except (OSError, pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException):
                channel = None
                time.sleep(0.2)

    def stored(self):
        """Returns what the cluster has from each protocol. This empties the queue."""
        channel, queued = self.channel(self.hosts[0]), set()
        for method, _, body in channel.consume("jobs", auto_ack=True, inactivity_timeout=2):
            if not method:
                break
            queued.add(body)
        channel.connection.close()
        return {"kafka": read_topic(self.kafka, "orders"), "mqtt": read_topic(self.kafka, "sensors"), "amqp": queued}
