# Braid, Apache-2.0.
#
# Connectors to and from Kafka. The other side is another Braid, and with BRAID_LONG Apache Kafka.
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import uuid

import confluent_kafka
import pika
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

from authority import Authority
from broker import HOST, eventually, unique
from connect_case import LONG, PATIENCE_S, Server, free_port, reading
from connect_peer_case import PASSWORD, FarBraid, PeerCase, number_in


class ApacheKafka(Server):
    def __init__(self, *more_settings):
        cache = os.environ["BRAID_CLIENTS_CACHE"]
        subprocess.run(["/usr/bin/python3", pathlib.Path(__file__).parents[1] / "prepare.py", "java", "--cache", cache], check=True)
        self.directory, port, controller = pathlib.Path(tempfile.mkdtemp()), free_port(), free_port()
        self.ports = {"kafka": port}
        settings = self.directory / "server.properties"
        listeners = f"PLAINTEXT://{HOST}:{port},CONTROLLER://{HOST}:{controller}"
        settings.write_text(f"""process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers={HOST}:{controller}
listeners={listeners}
advertised.listeners={listeners}
controller.listener.names=CONTROLLER
log.dirs={self.directory}/data
auto.create.topics.enable=false
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
""" + "\n".join(more_settings))
        java = ["java", "-Xmx512M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
                os.environ.get("BRAID_KAFKA_JARS", f"{cache}/java/jars") + "/*"]  # The variable chooses another version.
        subprocess.run([*java, "kafka.tools.StorageTool", "format", "--standalone", "--cluster-id", "4L6g3nShT-eMCtK--X86sw",
                        "--config", settings], check=True, capture_output=True)
        super().__init__([*java, "kafka.Kafka", settings], port)
        self.start()

    def end(self):
        self.kill()
        shutil.rmtree(self.directory)


def whole(record):
    return record.key(), record.value(), record.headers(), record.timestamp()[1]


class Kafka(PeerCase):
    @classmethod
    def setUpClass(cls):
        cls.far = ApacheKafka() if LONG else FarBraid("kafka.auto_create_topics=false")
        cls.addClassCleanup(cls.far.end)
        cls.port = cls.far.ports["kafka"]
        cls.reach = {"bootstrap.servers": f"{HOST}:{cls.port}", "log_level": 0, "reconnect.backoff.max.ms": 200}

    def far_topic(self, partitions=1, name=None, **config):
        admin, name = AdminClient(self.reach), name or unique("far")
        admin.create_topics([NewTopic(name, partitions, 1, config=config)])[name].result(PATIENCE_S)
        eventually(lambda: len(admin.list_topics(name, PATIENCE_S).topics[name].partitions) == partitions)
        return name

    def far_records(self, topic, partitions=1):
        """All that it has now."""
        consumer = confluent_kafka.Consumer(self.reach | {"group.id": uuid.uuid4().hex, "enable.auto.commit": False,
                                                         "enable.partition.eof": True, "fetch.wait.max.ms": 10})
        consumer.assign([confluent_kafka.TopicPartition(topic, each, 0) for each in range(partitions)])
        got, ended = [], set()
        def has_ended():
            for each in consumer.consume(10000, 0.02):
                if not each.error():
                    got.append(each)
                elif each.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                    ended.add(each.partition())
            return len(ended) == partitions
        eventually(has_ended)
        consumer.close()
        return got

    def far_sender(self, topic, **more):
        producer = confluent_kafka.Producer(self.reach | {"enable.idempotence": True, "linger.ms": 1})
        def send(numbers):
            for key, value in map(reading, numbers):
                producer.produce(topic, value, key, **more)
            self.assertEqual(producer.flush(PATIENCE_S), 0)
        return send

    def test_keys_headers_times_and_tombstones_go_there_and_back(self):
        self.topic("orders", 3), self.topic("payments")
        self.far_topic(3, "site7.orders")
        self.produce("orders", [(f"key-{n}", b"\0\xff%d" % n, [("a", b"1"), ("a", b"\xff")]) for n in range(30)]
                     + [("gone", None), ("empty", b""), (None, b"no key")], timestamp=int(time.time() * 1000) - 60_000)
        here = self.records("orders", 33)
        self.drained(self.connector("kafka", self.port))
        there = self.far_records("site7.orders", 3)
        self.assertCountEqual(map(whole, there), map(whole, here))
        places = lambda records: {each.key(): each.partition() for each in records if each.key()}
        self.assertEqual(places(there), places(here))
        self.connector("kafka-source", self.port, topics="site7.orders")
        self.assertCountEqual(map(whole, self.records("hq.site7.orders", 33)), map(whole, here))

    def test_a_time_that_the_topic_would_refuse_becomes_that_of_the_arrival(self):
        far, began_ms = self.far_topic(**{"message.timestamp.after.max.ms": str(2**63 - 1)}), int(time.time() * 1000)
        for number, ahead_ms in enumerate((10**12, -7_200_000, -60_000)):
            self.far_sender(far, timestamp=began_ms + ahead_ms)([number])
        self.topic("back", **{"message.timestamp.before.max.ms": "3600000"})
        self.connector("kafka-source", self.port, topics=far, **{"to.topic": "back"})
        late, early, kept = (each.timestamp()[1] for each in self.records("back", 3))
        self.assertTrue(began_ms <= late <= early <= time.time() * 1000, (began_ms, late, early))
        self.assertEqual(kept, began_ms - 60_000)
        with pika.BlockingConnection(pika.ConnectionParameters(HOST, self.broker.ports["amqp"])) as connection:  # the same way in
            connection.channel().basic_publish("amq.topic", "back", "x", pika.BasicProperties(timestamp=5))
        self.assertGreaterEqual(self.records("back", 4)[3].timestamp()[1], began_ms)

    def test_what_the_topic_refuses_is_a_dead_letter_and_a_missing_topic_is_waited_for(self):
        far = unique("late")
        self.topic("orders", 2)
        self.produce("orders", ["before", b"x" * 5000, "behind"], partition=1)
        name = self.connector("kafka", self.port, topic=far, key="n${offset}", partition="same", compression="none",
                              timeout="8s", **{"from.topics": "orders"})
        self.complains(name, f"topic '{far}'")
        self.far_topic(2, far, **{"max.message.bytes": "2000"})
        self.drained(name)
        self.assertEqual([(each.partition(), each.key(), each.value()) for each in self.far_records(far, 2)],
                         [(1, b"n0", b"before"), (1, b"n2", b"behind")])
        (value, reason), = self.dead_letters(name, 1)
        self.assertEqual(value, b"x" * 5000)
        self.assertIn("too large", reason)
        name = self.connector("kafka", self.port, name="keyless", topic=far, key="${key}", compression="none", **{"from.topics": "orders"})
        self.assertEqual(self.drained(name)["messages"], 2)

    def test_a_source_takes_what_is_committed_from_its_start_on_and_finds_new_partitions(self):
        far = self.far_topic()
        self.far_sender(far)([1000])
        name = self.connector("kafka-source", self.port, topics=far, start="latest", timeout="2s", **{"to.topic": "back"})
        self.wait_for(name, lambda status: far in str(status["positions"]))
        producer = confluent_kafka.Producer(self.reach | {"transactional.id": far})
        producer.init_transactions(PATIENCE_S)
        for number, end in (1001, producer.abort_transaction), (0, producer.commit_transaction):
            producer.begin_transaction()
            producer.produce(far, reading(number)[1])
            producer.flush(PATIENCE_S)
            end(PATIENCE_S)
        admin = AdminClient(self.reach)
        admin.create_partitions([NewPartitions(far, 2)])[far].result(PATIENCE_S)
        eventually(lambda: len(admin.list_topics(far, PATIENCE_S).topics[far].partitions) == 2)
        self.far_sender(far, partition=1)([1])
        self.assert_all_here("back", 2, once=True)

    def test_records_that_were_deleted_before_a_source_read_them_are_a_gap(self):
        send = self.far_sender(far := self.far_topic())
        send(range(3))
        name = self.connector("kafka-source", self.port, topics=far, **{"to.topic": "back"})
        self.assertEqual(self.wait_for(name, lambda status: status["messages"] == 3)["gaps"], 0)
        with self.paused(name):
            send(range(3, 10))
            admin = AdminClient(self.reach)
            for each in admin.delete_records([confluent_kafka.TopicPartition(far, 0, 8)]).values():
                each.result(PATIENCE_S)
        self.assert_gap(name, "offsets 3 to 7")
        self.assertCountEqual([number_in(each.value()) for each in self.records("back", 5)], [0, 1, 2, 8, 9])

    def test_nothing_is_lost_when_either_is_killed_and_a_source_brings_each_once(self):
        far = self.far_topic(3)
        self.topic("orders", 2)
        # Within its timeout it is the same producer that goes on.
        sink = self.connector("kafka", self.port, topic=far, timeout="5m", **{"from.topics": "orders"})
        source = self.connector("kafka-source", self.port, topics=far, **{"to.topic": "back"})
        count = self.kill_the_target(sink, "orders", self.far, lambda: [number_in(each.value()) for each in self.far_records(far, 3)], once=True)
        self.assert_all_here("back", count, once=True)
        self.kill_braid(source, "back", self.far_sender(far), count, once=True)

    def test_a_cluster_that_stands_still_is_noticed(self):
        far = self.far_topic()
        self.topic("orders")
        self.produce("orders", [reading(0)])
        names = [self.connector("kafka", self.port, topic=far, timeout="1s", **{"from.topics": "orders"}),
                 self.connector("kafka-source", self.port, topics=far, timeout="1s", **{"to.topic": "back"})]
        self.stand_still(self.far, names, lambda: self.produce("orders", [reading(1)]))
        self.assert_all_here("back", 2)

    def test_each_service_logs_in_its_way(self):
        far = FarBraid(users=["braid", "K7EXAMPLEKEY", "$ConnectionString"])
        self.addCleanup(far.end)
        port, trust = far.tls_ports["kafka"], {"tls.ca": far.authority.certificate}
        self.topic("orders")
        self.produce("orders", ["one"])
        for name in [self.connector("redpanda", far.ports["kafka"]),
                     *(self.connector(each, port, **trust) for each in ("confluent", "aws-msk", "azure-event-hubs")),
                     self.connector("aws-msk", port, name="certified", **far.shown_by("braid"))]:
            self.drained(name)
        self.connector("azure-event-hubs-source", port, **trust)
        self.assertEqual([each.value() for each in self.records("hub", 5)], [b"one"] * 5)
        self.assertRegex(self.complaint("confluent", port, password="wrong", **trust), "(?i)authentication")
        self.assertRegex(self.complaint("confluent", port, **{"tls.ca": Authority(self.folder, "other").certificate}), "certificate")
        self.assertIn("refused", self.complaint("kafka", free_port()))
        self.assertEqual(self.complaint("kafka", far.ports["kafka"], **{"properties.security.protocol": "sasl_plaintext",
                         "properties.sasl.mechanism": "PLAIN", "properties.sasl.username": "braid", "secrets.sasl.password": PASSWORD}), "")
        self.assertIn("no.such", self.complaint("kafka", self.port, **{"properties.no.such": "1"}))
        for runs_code in ("properties.plugin.library.paths", "properties.sasl.kerberos.principal"):
            self.assertIn("cannot be set by a connector", self.complaint("kafka", self.port, **{runs_code: "x"}))
