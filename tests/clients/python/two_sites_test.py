# Braid, Apache-2.0.
"""Two clusters of three, with a mirror and a link between them, under all protocols and many faults."""

import itertools
import os
import random
import signal
import threading
import time

import confluent_kafka
import pika
from broker import HOST, eventually
from mirror_case import MirrorCase
from mqtt_puppets import PahoPython

FAULTS = int(os.environ.get("BRAID_FAULTS", "50"))
TOPICS = "orders", "devices", "jobs", "events", "linked"
ATTEMPT_S = 5


class Writer(threading.Thread):
    """Writes numbered messages through any node, and connects again after each failure."""

    def __init__(self, case, topic, nodes, write):
        super().__init__(daemon=True)
        self.case, self.topic, self.nodes, self.write = case, topic, nodes, write
        self.acknowledged, self.is_over = set(), False
        self.values = (f"{topic}-{id(self)}-{number}" for number in itertools.count())
        self.start()

    def run(self):
        for node in itertools.cycle(self.nodes):
            try:
                for values in self.write(self, node):
                    self.acknowledged.update(values)
                    if self.is_over:
                        return
                    time.sleep(0.05)
            except Exception:  # noqa: BLE001 - each client has its own errors
                time.sleep(0.2)
            if self.is_over:
                return

    def by_kafka(self, node):
        servers = ",".join(f"{HOST}:{each.ports['kafka']}" for each in self.nodes)
        settings = {"bootstrap.servers": servers, "transactional.id": self.topic, "transaction.timeout.ms": 10_000}
        producer = confluent_kafka.Producer(self.case.kafka(node, **settings))
        producer.init_transactions(ATTEMPT_S)
        while True:
            values = [next(self.values) for _ in range(3)]
            producer.begin_transaction()
            for partition, value in enumerate(values):
                producer.produce(self.topic, value, partition=partition)
            producer.commit_transaction(ATTEMPT_S)
            yield values

    def by_mqtt(self, node):
        client = PahoPython(node.ports["mqtt"])
        try:
            for number, value in enumerate(self.values):
                client.client.publish(f"{self.topic}/{number % 7}", value, 1, True)
                yield [value] if client.answers.get(timeout=ATTEMPT_S) < 0x80 else []
        finally:
            client.close()

    def by_amqp(self, node):
        parameters = pika.ConnectionParameters(HOST, node.ports["amqp"], heartbeat=2, stack_timeout=ATTEMPT_S)
        with pika.BlockingConnection(parameters) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            for value in self.values:
                channel.basic_publish("amq.topic", f"{self.topic}.a", value, pika.BasicProperties(delivery_mode=2))
                yield [value]

    def by_http(self, node):
        for value in self.values:
            answer = self.case.http(node, "POST", f"/api/v1/topics/{self.topic}/messages", {"value": value})
            yield [] if "detail" in answer else [value]


class TwoSites(MirrorCase):
    def write(self, nodes, topics):
        ways = Writer.by_kafka, Writer.by_mqtt, Writer.by_amqp, Writer.by_http, Writer.by_mqtt
        return [Writer(self, topic, nodes, way) for topic, way in zip(topics, ways, strict=False)]

    def go_on(self, writers):
        counts = [len(each.acknowledged) for each in writers]
        for writer, count in zip(writers, counts, strict=True):
            eventually(lambda it=writer, count=count: len(it.acknowledged) > count, writer.topic, timeout_s=120)

    def stop(self, writers):
        self.go_on(writers)
        for writer in writers:
            writer.is_over = True
        for writer in writers:
            writer.join()

    def assert_complete(self, node, writers):
        for writer in writers:

            def missing(it=writer):
                return it.acknowledged - {record.value().decode() for record in self.read(node, it.topic)}

            eventually(lambda missing=missing: not missing(), missing, timeout_s=120, pause_s=0.5)

    def assert_no_difference(self, node):
        done = node.tries("mirror", "verify", "m")
        self.assertIn("no difference", done.stdout, done.stderr)

    def break_something(self, chance, sites, lines, writers):
        nodes, fault = chance.choice(sites), chance.choice(["kill", "pause", "cut"])
        node, cut = chance.choice(nodes), chance.sample(lines, chance.choice([1, len(lines)]))
        if fault == "kill":
            node.kill()
        elif fault == "pause":
            node.freeze()
        else:
            for line in cut:
                line.cut()
        time.sleep(chance.uniform(0.2, 4))
        if fault == "kill":
            self.start(node)
        node.process.send_signal(signal.SIGCONT)
        for line in cut:
            line.restore()
        self.whole(*nodes)
        self.go_on(writers)

    def test_nothing_that_was_acknowledged_is_missing_after_a_promotion_and_a_reversal(self):
        seed = int(os.environ.get("BRAID_SEED", random.randrange(1 << 32)))
        print("BRAID_SEED", seed, flush=True)
        chance, first, second = random.Random(seed), self.formed(), self.formed()
        for topic in TOPICS:
            first[0].braid("topic", "create", topic, "--partitions", "1" if topic == "jobs" else "3")
        first[0].braid("acl", "allow", "user:ada", "read", "topic:orders")
        self.http(first[0], "POST", "/subjects/unused-value/versions", {"schema": '"string"'})
        lines = [self.line(node.ports["http"]) for node in first]
        through_lines = ",".join(f"http://{HOST}:{line.port}" for line in lines)
        self.copy = second[0]
        self.mirror(topics="|".join(TOPICS[:-1]), source=through_lines)
        self.copy.braid("link", "create", "cloud", "--to", through_lines, "--pull", "linked", "--keep-alive", "1s")
        writers = self.write(first, TOPICS)
        for number in range(FAULTS):
            self.break_something(chance, [first, second], lines, writers)
            if number % 10 == 0:
                self.commit(first[0], "readers", "orders", number + 1)
        self.stop(writers)

        self.copy.braid("mirror", "promote", "m")
        self.assert_no_difference(self.copy)
        self.assert_complete(self.copy, writers)
        linked = sorted(it.value() for it in self.read(first[0], "linked"))
        eventually(lambda: sorted(it.value() for it in self.read(self.copy, "linked")) == linked, pause_s=0.5)
        state = {name: it for name, it in self.retained(first[0]).items() if name.startswith("linked/")}
        self.assert_retained(self.copy, state)

        later = self.write(second, TOPICS[:-1])
        self.go_on(later)
        plan = first[0].braid("mirror", "reverse", "m", "--from", ",".join(map(self.url, second)), "--yes")
        self.assertEqual(plan["cut"], 0)
        self.stop(later)
        self.assert_complete(first[0], writers + later)
        self.assert_no_difference(first[0])
