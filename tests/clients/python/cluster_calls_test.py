# Braid, Apache-2.0.
"""Every protocol uses partitions that the data node neither leads nor has a replica of."""
import collections
import contextlib
import itertools
import json
import random
import signal
import time
import urllib.request

import confluent_kafka
import confluent_kafka.admin

from broker import eventually
from cluster_apart_test import APART, ApartCase
from cluster_clients import amqp_channel, kafka_settings
from cluster_witnesses import LONG
from cluster_writers import PADDING, AmqpWriter, MqttWriter, ShareReader, TransactionWriter, retrying
from secured import Mqtt
from tls_case import PATIENCE_S

STREAM = {"x-queue-type": "stream"}


class CallsCase(ApartCase):
    def six(self, *settings):
        """Returns the shard voters, of which the first is the data node, and three further nodes."""
        voters = self.formed(*APART, *settings)
        others = [self.joined(number, *settings) for number in (4, 5, 6)]
        self.is_shared_out(*voters, *others)
        return voters, others

    def elsewhere(self, data_node, topic, others):
        return self.placed(data_node, topic, random.sample(others, 3))

    def by_writer(self, node, topic):
        numbers = collections.defaultdict(list)
        for value in self.records(node, topic):
            name, number, _ = value.split(":")
            numbers[name].append(int(number))
        return numbers

    def go_on(self, workers):
        wanted = {each: each.done + 6 for each in workers}

        def stuck():
            return [(each.name, each.failure) for each in workers if each.done < wanted[each]]

        eventually(lambda: not stuck() or any(each.failure for each in workers), stuck, 2 * PATIENCE_S, 0.05)
        self.assertEqual([(each.name, each.failure) for each in workers if each.failure], [])


class Features(CallsCase):
    def test_each_use_works_and_moves_no_leader(self):
        voters, others = self.six("kafka.delayed_topics=delays")
        uses = (self.streams, self.delays, self.schemas, self.http, self.retained)
        for use in uses:
            with self.subTest(use.__name__):
                topic = self.elsewhere(voters[0], use.__name__, others)
                before = self.places(voters[0], topic)
                use(topic, voters, others)
                self.assertEqual(self.places(voters[0], topic), before)

    def streams(self, topic, voters, others):
        channel = amqp_channel(others[0])
        channel.queue_declare(topic, durable=True, arguments=STREAM)
        channel.basic_publish("", topic, "a")
        channel.basic_qos(prefetch_count=10)
        deliveries = channel.consume(topic, arguments={"x-stream-offset": "first"}, inactivity_timeout=PATIENCE_S)
        self.assertEqual(next(deliveries)[2], b"a")
        time.sleep(0.3)  # The consumer is at the end now.
        self.fill(voters[0], topic, "b")
        self.assertEqual(next(deliveries)[2], b"b")
        self.assertEqual(voters[0].get(f"/api/queues/%2F/{topic}")["arrived"], 2)

    def delays(self, topic, voters, others):
        Mqtt(voters[1].ports["mqtt"]).publish(f"$delayed/2/{topic}/a", "by-mqtt")
        self.fill(voters[0], topic, ["by-kafka"], "-H", "braid.delay=1000")
        self.fill(voters[0], topic, ["at-once"])
        eventually(lambda: len(self.records(voters[0], topic)) == 3)
        first, *later = self.records(voters[0], topic)
        self.assertEqual((first, sorted(later)), ("at-once", ["by-kafka", "by-mqtt"]))

    def schemas(self, topic, voters, others):
        def register(most):
            body = {"schemaType": "JSON", "schema": json.dumps({"maximum": most})}
            address = f"http://{voters[0].host}:{voters[0].ports['http']}/subjects/{topic}-value/versions"
            urllib.request.urlopen(urllib.request.Request(
                address, json.dumps(body).encode(), {"Content-Type": "application/json"}), timeout=PATIENCE_S)

        def error_of(value):
            errors = []
            producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error and error.name()))
            producer.flush(PATIENCE_S)
            return errors[0]

        producer = confluent_kafka.Producer(kafka_settings(voters))
        voters[0].braid("topic", "alter", topic, "--config", "confluent.value.schema.validation=true",
                        "--config", "schema.payload.format=bare")
        register(45)
        self.assertEqual([error_of("40"), error_of("50")], [None, "INVALID_RECORD"])
        register(60)
        self.assertEqual([error_of("50"), error_of("70")], [None, "INVALID_RECORD"])
        device = Mqtt(voters[1].ports["mqtt"])
        for value in ("80", "55"):
            device.publish(f"{topic}/a", value)
        self.assertEqual(self.records(voters[0], topic), ["40", "50", "55"])

    def http(self, topic, voters, others):
        with others[0].open(f"/api/v1/topics/{topic}/tail") as tail:
            next(line for line in tail if b"caught_up" in line)
            self.assertEqual(voters[1].tries("produce", topic, "a").returncode, 0)
            self.assertIn(b'"a"', next(line for line in tail if b'"offset"' in line))

    def retained(self, topic, voters, others):
        Mqtt(voters[1].ports["mqtt"]).publish(f"{topic}/state", "on", retain=True)
        self.assertEqual(self.records(voters[0], topic), ["on"])
        self.assertIn(f"{topic}/state", str(voters[0].get("/api/v1/mqtt/retained")))

    def test_a_page_of_messages_has_what_was_just_acknowledged_by_another_leader(self):
        nodes = self.formed()
        topic, device = self.created(nodes, "feed"), Mqtt(nodes[0].ports["mqtt"])
        for count in range(1, 31):
            device.publish(f"{topic}/{count}", "x")
            self.assertEqual(len(nodes[0].get(f"/api/v1/topics/{topic}/messages?from=start")["messages"]), count)

    def test_a_malformed_call_closes_the_connection_and_loses_nothing(self):
        nodes = self.seeds()
        for node in nodes:
            node.before_command = ["env", "BRAID_TEST_DAMAGE_CALLS=1"]
        self.spread(*self.whole(*self.start(*nodes)))
        topic = self.created(nodes, "feed")
        device, numbers = Mqtt(nodes[0].ports["mqtt"]), [str(number) for number in range(120)]
        for number in numbers:
            device.publish(f"{topic}/{number}", number)
        self.assertIn("it sent a call that cannot be read", "".join(node.text() for node in nodes))
        self.assertEqual(sorted(self.records(nodes[0], topic), key=int), numbers)

    def test_a_late_marker_of_a_deposed_coordinator_does_not_end_the_next_transaction(self):
        voters, others = self.six()
        deposed = voters[0]
        topic = self.placed(deposed, "ledger", others)
        producer = TransactionWriter(voters[1:], [topic]).producer
        producer.begin_transaction()
        producer.produce(topic, "committed")
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        for node in others[:2]:
            node.kill()
        producer.commit_transaction(PATIENCE_S)  # Its marker waits for a leader.
        deposed.freeze()
        self.start(*others[:2])
        successor = self.serving(*voters[1:])
        eventually(lambda: self.records(successor, topic) == ["committed"])

        producer.begin_transaction()
        producer.produce(topic, "aborted")
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        deposed.process.send_signal(signal.SIGCONT)
        self.is_shared_out(*voters[::-1], *others)
        retrying(producer.abort_transaction)
        self.fill(successor, topic, ["last"])
        eventually(lambda: "last" in self.records(successor, topic))
        self.assertEqual(self.records(successor, topic), ["committed", "last"])

    def test_a_stalled_shard_holds_up_only_its_own_publishers_within_the_memory_budget(self):
        voters, others = self.six("limits.memory_budget_bytes=64MiB", "node.loops=1")
        data_node = voters[0]
        stalled = self.elsewhere(data_node, "stalled", others)
        sound = self.placed(data_node, "sound", [voters[1], voters[2], others[2]])
        # These connect first, because their identifiers may belong to a state shard that stalls too.
        floods = [Mqtt(data_node.ports["mqtt"], version=4) for _ in range(2)]
        writers = [MqttWriter(data_node, sound, 1, False), AmqpWriter("amqp", data_node, "amq.topic", f"{sound}.a")]
        for node in others[:2]:
            node.freeze()
        peak_mib = data_node.peak_mib()
        for (qos, device), number in itertools.product(enumerate(floods), range(1000)):
            device.client.publish(f"{stalled}/a", f"qos{qos}:{number}:{'x' * 100_000}", qos)
        waiting = AmqpWriter("amqp", data_node, "amq.topic", f"{stalled}.a")
        for each in (waiting, *writers):
            each.start()
        until = time.monotonic() + 3
        while time.monotonic() < until:
            self.go_on(writers)
        self.assertEqual((waiting.done, floods[1].answers.qsize()), (0, 0))
        self.assertLess(data_node.peak_mib() - peak_mib, 64)

        for node in others[:2]:
            node.process.send_signal(signal.SIGCONT)
        for _ in range(1000):
            floods[1].answers.get(timeout=PATIENCE_S)
        for each in (waiting, *writers):
            each.finish()
        expected = {"qos0": list(range(1000)), "qos1": list(range(1000)), "amqp": list(range(waiting.done))}
        eventually(lambda: self.by_writer(data_node, stalled) == expected)


class Storm(CallsCase):
    def read_shares_from_the_start(self, nodes):
        admin = confluent_kafka.admin
        entry = admin.ConfigEntry("share.auto.offset.reset", "earliest",
                                  incremental_operation=admin.AlterConfigOpType.SET)
        client = admin.AdminClient(kafka_settings(nodes))
        resource = admin.ConfigResource("group", "workers", incremental_configs=[entry])
        client.incremental_alter_configs([resource])[resource].result(PATIENCE_S)

    def leader_among(self, nodes, asked, topic):
        return eventually(lambda: [each for each in nodes if [each.id] == self.leaders(asked, topic)])[0]

    @contextlib.contextmanager
    def harmed(self, node, is_killed):
        node.kill() if is_killed else node.freeze()
        yield
        self.start(node) if is_killed else node.process.send_signal(signal.SIGCONT)

    def test_kills_and_pauses_of_the_leaders_lose_and_repeat_nothing(self):
        voters, others = self.six("kafka.group_share_heartbeat_interval=200ms",
                                  "kafka.share_record_lock_duration=15s")
        data_node = voters[0]
        topics = feed, events, left, right = [self.elsewhere(data_node, each, others)
                                              for each in ("feed", "events", "left", "right")]
        amqp_channel(data_node).queue_declare(events, durable=True, arguments=STREAM)
        self.read_shares_from_the_start(voters)
        publishers = [MqttWriter(random.choice(voters), feed, qos, lasting)
                      for qos in (0, 1, 2) for lasting in (False, True)]
        publishers.append(AmqpWriter("amqp", random.choice(voters), "amq.topic", f"{feed}.a"))
        stream = AmqpWriter("stream", random.choice(voters), "", events)
        bank, reader = TransactionWriter(voters, [left, right]), ShareReader(voters, events)
        writers = [*publishers, stream, bank]
        bytes_before = data_node.figure("journal_bytes")
        for each in (*writers, reader):
            each.start()
        self.go_on([*writers, reader])

        for number in range(30 if LONG else 4):
            topic = topics[number // 2 % len(topics)] if LONG else (feed, left, events, feed)[number]
            with self.harmed(self.leader_among(others, data_node, topic), is_killed=number % 2 == 0):
                self.go_on(writers)
            self.is_shared_out(*voters, *others)
            self.go_on([*writers, reader])
        for each in writers:
            each.finish()

        expected = {feed: publishers, events: [stream], left: [bank], right: [bank]}
        for topic, its_writers in expected.items():
            wanted = {each.name: list(range(each.done)) for each in its_writers}
            with contextlib.suppress(AssertionError):  # QoS 0 and the last markers may be on their way.
                eventually(lambda topic=topic, wanted=wanted: self.by_writer(data_node, topic) == wanted, timeout_s=10)
            self.assertEqual(self.by_writer(data_node, topic), wanted)
            self.assertEqual(set(self.replicas(data_node, topic)[0]), {each.id for each in others})
        eventually(lambda: reader.failure or len(reader.seen) == stream.done, lambda: (len(reader.seen), stream.done))
        reader.finish()
        reader.consumer.close()
        payload_bytes = sum(each.done for each in writers) * len(PADDING)
        grown_bytes = data_node.figure("journal_bytes") - bytes_before
        print(f"\n{payload_bytes} bytes of payload, and the data node's journals grew by {grown_bytes}")
        self.assertLess(grown_bytes, payload_bytes / 4)
