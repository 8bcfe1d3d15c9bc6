# Braid, Apache-2.0.
#
# What a node alone does at once may wait in a cluster: for a majority, a shard, or another loop. However much a client
# sends meanwhile, little of it piles up.
import contextlib
import os
import re
import resource
import select
import signal
import struct
import threading
import time

import confluent_kafka
from pika import frame, spec

import greedy_clients as greedy
import kafka_requests
from broker import eventually
from cluster_clients import ShardsCase, amqp_channel, kafka_settings
from greedy_clients import packet, text
from tls_case import PATIENCE_S

PRODUCE, METADATA, ADD_OFFSETS_TO_TXN, TXN_OFFSET_COMMIT = 0, 3, 25, 28


def request(key, version, body):
    whole = struct.pack(">hhi", key, version, 1) + text("flood") + body
    return struct.pack(">i", len(whole)) + whole


def next_answer(connection):
    return greedy.exchange(connection, b"", struct.unpack(">i", greedy.exchange(connection, b"", 4))[0])


def publish(exchange, key):
    header = frame.Header(1, 0, spec.BasicProperties(delivery_mode=2))
    return greedy.method(1, spec.Basic.Publish(exchange=exchange, routing_key=key)) + header.marshal()


class FloodCase(ShardsCase):
    def kafka(self, node):
        client = self.enterContext(greedy.connect(node.ports["kafka"]))
        client.settimeout(PATIENCE_S)
        return client

    @contextlib.contextmanager
    def growing_less(self, node, mib):
        before = node.peak_mib()
        yield
        if os.environ["BRAID_OPTIMIZED"] == "1":  # sanitizers keep what is freed
            self.assertLess(node.peak_mib() - before, mib)

    def has_short_handlers(self, node):
        """Five times the rule's 10 ms, which a node that shares its cores does not always keep."""
        longest = re.findall(r'handler_longest_seconds{clock="cpu",handler="(.*)"} (.*)', node.metrics())
        long_handlers = [each for each in longest if float(each[1]) > 0.05]
        if os.environ["BRAID_OPTIMIZED"] == "1":
            self.assertEqual(long_handlers, [])


class Kafka(FloodCase):
    def test_floods_of_metadata_do_not_depose_the_data_node(self):
        one, *_ = self.formed("cluster.spread_leaders=false", "node.loops=1")
        one.braid("topic", "create", "wide", "--partitions", 800)
        _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        for connections, each in [(1, 5000), (min(3000, most_files - 200), 8)]:  # work for longer than a data node may stand still
            clients = [self.kafka(one) for _ in range(connections)]
            with self.growing_less(one, 128):
                for client in clients:
                    client.sendall(request(METADATA, 1, struct.pack(">i", 1) + text("wide")) * each)
                self.assertGreater(min(len(next_answer(client)) for _ in range(each) for client in clients), 20_000)
        self.assertNotIn("clients are let go", one.text())

    def test_what_one_read_asks_of_a_node_alone_is_answered_in_portions(self):
        node, = self.start(self.node(1))
        node.braid("topic", "create", "wide", "--partitions", 900)
        client = self.kafka(node)
        client.sendall(request(METADATA, 1, struct.pack(">i", 1) + text("wide")) * 2000)
        self.assertGreater(min(len(next_answer(client)) for _ in range(2000)), 20_000)
        self.has_short_handlers(node)

    def test_reassignments_of_one_client_take_turns_and_those_of_many_are_bounded(self):
        one, *_ = self.formed()
        one.braid("topic", "create", "t")
        values = dict(name="t", replicas=[1, 2, 3])
        answers = kafka_requests.ask_at_once(self.kafka(one), *[("AlterPartitionReassignments", 0, values)] * 100)
        self.assertEqual(set(kafka_requests.found(answers, "error_code")), {0})

        wish = kafka_requests.framed(kafka_requests.filled(kafka_requests.MESSAGES["AlterPartitionReassignmentsRequest"], 0, values), 0)
        clients = [self.kafka(one) for _ in range(20)]

        def is_any_refused():
            for client in clients:
                client.sendall(wish * 8)
            return b"too many requests" in b"".join(next_answer(client) for client in clients for _ in range(8))

        eventually(is_any_refused)
        self.assertEqual(set(kafka_requests.found(kafka_requests.ask(clients[0], "AlterPartitionReassignments", 0, **values), "error_code")), {0})

    def test_a_topic_is_sent_home_once_however_often_it_is_named(self):
        one, two, _ = self.formed()
        one.braid("topic", "create", "t", "--partitions", 40_000)
        eventually(lambda: "t" in two.topics())
        client = self.kafka(two)
        client.sendall(request(PRODUCE, 3, text("till") + struct.pack(">hii", -1, 1000, 490) + (text("t") + bytes(4)) * 490) * 10)
        for _ in range(10):
            next_answer(client)
        self.has_short_handlers(two)
        eventually(lambda: one.figure_of_shards("led") == 256)

    def test_steps_of_a_transaction_that_have_waited_for_a_commit_go_on_in_portions(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "t")
        first, *clients = [self.kafka(one) for _ in range(9)]
        kafka_requests.ask(first, "FindCoordinator", 1, key="till", key_type=1)
        begun = lambda: kafka_requests.ask(first, "InitProducerId", 0, transactional_id="till", transaction_timeout_ms=60_000)
        eventually(lambda: begun().error_code == 0)
        answer = begun()
        producer = struct.pack(">qh", answer.producer_id, answer.producer_epoch)
        commit = text("till") + text("g") + producer + struct.pack(">i", 1) + text("t") + struct.pack(">iiqh", 1, 0, 1, -1)
        go_on = threading.Timer(0.5, lambda: [node.process.send_signal(signal.SIGCONT) for node in others])  # before they are missed
        for node in others:
            node.process.send_signal(signal.SIGSTOP)
        go_on.start()
        first.sendall(request(ADD_OFFSETS_TO_TXN, 0, text("till") + producer + text("g")))
        time.sleep(0.05)
        for client in clients:
            client.sendall(request(TXN_OFFSET_COMMIT, 0, commit) * 3000)
        self.assertIn(bytes(2), {next_answer(client)[-2:] for client in clients for _ in range(3000)})
        self.has_short_handlers(one)


class StandingLoop(FloodCase):
    def test_a_follower_keeps_little_of_what_is_sent_to_it(self):
        one, _, three = nodes = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "t", "--partitions", 128)
        producer, value = confluent_kafka.Producer(kafka_settings([one])), bytes(900_000)
        with three.without_its_second_loop(), self.growing_less(three, 150):
            for _ in range(4):
                for partition in range(128):
                    producer.produce("t", value, partition=partition)
                    if partition % 8 == 7:
                        self.assertEqual(producer.flush(PATIENCE_S), 0)
        self.whole(*nodes)

    def served(self, clients, question):
        """One of these, whose loop turns."""
        for client in clients:
            self.enterContext(client).sendall(question)
        return select.select(clients, [], [], PATIENCE_S)[0][0]

    def test_unsubscriptions_that_wait_for_a_router_stop_their_client(self):
        """On a node alone: a router waits for another loop as it does for a shard that comes home."""
        node, = self.start(self.node(1))
        clients = [greedy.mqtt(port=node.ports["mqtt"]) for _ in range(20)]
        wish = packet(0xA2, b"\0\1" + text("x" * 65_000) * 15)
        with node.without_its_second_loop():
            first = self.served(clients, packet(0xC0, b""))
            first.sendall(packet(0x82, b"\0\1" + text("new") + b"\0"))
            clients.remove(first)
            second = self.served(clients, b"")
            greedy.exchange(second, wish * 50, 0)
            self.assertFalse(all(greedy.send(second, wish) for _ in range(150)))
        self.assertEqual(greedy.receive(second, 2 + 4 * 50), b"\xd0\0" + packet(0xB0, b"\0\1") * 50)

    @contextlib.contextmanager
    def amqp_client(self):
        """And its node, whose definitions cannot change meanwhile. Channel 1 is open."""
        node, = self.start(self.node(1))
        clients = [greedy.amqp(2047, node.ports["amqp"]) for _ in range(20)]
        for client in clients:
            greedy.skip_frame(client)
        channel = amqp_channel(node)
        for number in range(20):  # on both loops
            channel.queue_declare(f"q{number}", durable=True)
            channel.queue_bind(f"q{number}", "amq.fanout")
        with node.without_its_second_loop():
            yield node, self.served(clients, greedy.method(1, spec.Channel.Open()))

    def test_definitions_that_wait_stop_their_client(self):
        large = {"text": "x" * 120_000}
        for before, declare in [(b"", spec.Exchange.Declare(exchange="x", type="direct", arguments=large)),
                                (publish("amq.fanout", ""), spec.Queue.Declare(queue="x", arguments=large))]:
            with self.subTest(declare.NAME):
                with self.amqp_client() as (node, client):
                    client.sendall(before)
                    wishes = (greedy.method(number, spec.Channel.Open()) + greedy.method(number, declare) for number in range(2, 1500))
                    self.assertFalse(all(greedy.send(client, wish) for wish in wishes))
                eventually(lambda: node.figure("memory_used_bytes") < 16 << 20)

    def test_publishes_that_have_waited_behind_a_definition_go_on_in_portions(self):
        with self.amqp_client() as (node, client):
            client.settimeout(PATIENCE_S)
            client.sendall(greedy.method(1, spec.Exchange.Declare(exchange="x", type="direct")) + publish("", "q0") * 200_000)
            client.sendall(greedy.method(2, spec.Channel.Open()))
            for _ in range(2):
                greedy.skip_frame(client)
        channel = amqp_channel(node)
        eventually(lambda: channel.queue_declare("q0", passive=True).method.message_count == 200_000)
        self.has_short_handlers(node)
