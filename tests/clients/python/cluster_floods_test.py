# Braid, Apache-2.0.
#
# What a node alone does at once may wait in a cluster: for a majority, a shard, or another loop. However much a client
# sends meanwhile, little of it piles up.
import base64
import contextlib
import os
import re
import resource
import select
import signal
import struct
import threading
import time
import uuid

import confluent_kafka
from pika import exceptions, frame, spec

import greedy_clients as greedy
import kafka_groups
import kafka_requests
from broker import eventually
from cluster_clients import ShardsCase, amqp_channel, kafka_settings
from greedy_clients import packet, text
from tls_case import PATIENCE_S

PRODUCE, METADATA, OFFSET_COMMIT, JOIN_GROUP, SYNC_GROUP, DELETE_GROUPS = 0, 3, 8, 11, 14, 42
ADD_PARTITIONS_TO_TXN, ADD_OFFSETS_TO_TXN, END_TXN, TXN_OFFSET_COMMIT = 24, 25, 26, 28


def request(key, version, body):
    whole = struct.pack(">hhi", key, version, 1) + text("flood") + body
    return struct.pack(">i", len(whole)) + whole


def next_answer(connection):
    return greedy.exchange(connection, b"", struct.unpack(">i", greedy.exchange(connection, b"", 4))[0])


def publish(exchange, key):
    header = frame.Header(1, 0, spec.BasicProperties(delivery_mode=2))
    return greedy.method(1, spec.Basic.Publish(exchange=exchange, routing_key=key)) + header.marshal()


def hold_up(nodes):
    """From now on, and not until they are missed."""
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    threading.Timer(0.5, lambda: [node.process.send_signal(signal.SIGCONT) for node in nodes]).start()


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
        self.assertNotIn("no longer runs the cluster's services", one.text())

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

    def test_a_transaction_that_names_a_wide_topic_very_often_takes_no_long_handler(self):
        one, two, _ = self.formed()
        one.braid("topic", "create", "t", "--partitions", 40_000)
        eventually(lambda: "t" in two.topics())
        client = self.kafka(two)
        client.sendall(request(PRODUCE, 3, text("till") + struct.pack(">hii", -1, 1000, 490) + (text("t") + bytes(4)) * 490) * 10)
        for _ in range(10):
            next_answer(client)
        self.has_short_handlers(two)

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
        hold_up(others)
        first.sendall(request(ADD_OFFSETS_TO_TXN, 0, text("till") + producer + text("g")))
        time.sleep(0.05)
        for client in clients:
            client.sendall(request(TXN_OFFSET_COMMIT, 0, commit) * 3000)
        self.assertIn(bytes(2), {next_answer(client)[-2:] for client in clients for _ in range(3000)})
        self.has_short_handlers(one)

    def test_wide_transactions_that_end_together_have_few_markers_under_way(self):
        node, = self.start(self.node(1, "node.loops=1"))
        node.braid("topic", "create", "t", "--partitions", 100)
        client, producers = self.kafka(node), [dict(transactional_id=f"till-{number}", transaction_timeout_ms=60_000) for number in range(400)]
        kafka_requests.ask(client, "FindCoordinator", 1, key="till", key_type=1)
        begun = lambda: kafka_requests.ask_at_once(client, *(("InitProducerId", 0, each) for each in producers))
        eventually(lambda: not any(answer.error_code for answer in begun()))
        named = [text(each["transactional_id"]) + struct.pack(">qh", answer.producer_id, answer.producer_epoch)
                 for each, answer in zip(producers, begun())]
        steps = [(ADD_PARTITIONS_TO_TXN, struct.pack(">i", 1) + text("t") + struct.pack(">101i", 100, *range(100))), (END_TXN, b"\1")]
        for key, rest in steps * 2:  # the first markers wait for their partitions to open
            client.sendall(b"".join(request(key, 0, each + rest) for each in named))
            self.assertEqual({next_answer(client)[-2:] for _ in named}, {bytes(2)})
        end = lambda: kafka_requests.found(kafka_requests.ask(client, "ListOffsets", 1, replica_id=-1, name="t", timestamp=-1), "offset")
        eventually(lambda: end() == [800], end)
        self.has_short_handlers(node)


class Groups(FloodCase):
    def committed(self, node, partitions):
        """A client, and the request by which it has committed so many offsets for group `g`."""
        node.braid("topic", "create", "t", "--partitions", partitions)
        offsets = b"".join(struct.pack(">iqh", partition, 1, -1) for partition in range(partitions))
        commit = request(OFFSET_COMMIT, 2, text("g") + struct.pack(">ihqi", -1, 0, -1, 1) + text("t") + struct.pack(">i", partitions) + offsets)
        client = self.kafka(node)
        kafka_requests.ask(client, "FindCoordinator", 0, key="g")
        eventually(lambda: client.sendall(commit) or next_answer(client).endswith(bytes(2)))
        return client, commit

    def deleted(self, node):
        return kafka_requests.found(kafka_requests.ask(self.kafka(node), "DeleteGroups", 0, groups_names=["g"]), "error_code")

    def test_a_successor_reads_the_deletion_of_many_offsets_quickly(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        self.committed(one, 15_000)
        self.assertEqual(self.deleted(one), [0])
        one.kill()
        successor, group_id_not_found = self.serving(*others), 69
        eventually(lambda: self.deleted(successor) == [group_id_not_found])
        self.has_short_handlers(successor)

    def test_few_offsets_of_a_client_wait_for_a_commit(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        client, commit = self.committed(one, 500)
        hold_up(others)
        sender = threading.Thread(target=greedy.send, args=(client, commit * 500))
        with self.growing_less(one, 32):
            sender.start()
            self.assertEqual({next_answer(client)[-2:] for _ in range(500)}, {bytes(2)})

    def test_a_stop_answers_acknowledgements_that_came_with_a_fetch(self):
        node, = self.start(self.node(1))
        node.braid("topic", "create", "t")
        self.fill(node, "t", ["only"])
        client = self.kafka(node)
        topic_id = uuid.UUID(bytes=base64.urlsafe_b64decode(node.get("/api/v1/topics/t")["topic"]["id"] + "=="))
        kafka_requests.ask(client, "IncrementalAlterConfigs", 1, resource_type=32, resource_name="t", name="share.auto.offset.reset",
                           config_operation=0, value="earliest")
        eventually(lambda: kafka_groups.ask(client, "ShareGroupHeartbeat", 1, "t", topic_id) == 0)

        def fetch(epoch, acknowledgements):
            partitions = kafka_groups.one(topic_id.bytes, kafka_groups.one(bytes(4), acknowledgements))
            return kafka_groups.exchange(client, "ShareFetch", 1, b"\2t\2t" + struct.pack(">6i", epoch, 60_000, 1, 1000, 1, 1) + partitions + b"\1")

        self.assertIn(b"only", fetch(0, b"\1"))
        stop = threading.Timer(0.3, node.stop)
        stop.start()
        answer = fetch(1, kafka_groups.one(struct.pack(">qq", 0, 0), b"\2\1"))  # accepted
        stop.join()
        self.assertEqual(answer and struct.unpack_from(">hxh", answer, 38), (0, 0))  # the errors of the fetch, and of that

    def test_a_group_that_is_too_large_to_store_is_told(self):
        node, = self.start(self.node(1, "limits.memory_budget_bytes=4GiB", "kafka.group_initial_rebalance_delay=0s"))
        (client, _), large = self.committed(node, 1), struct.pack(">i", 65 << 20) + bytes(65 << 20)
        client.sendall(request(JOIN_GROUP, 0, text("large") + struct.pack(">i", 60_000) + text("") + text("any") + b"\0\0\0\1" + text("p") + large))
        joined = next_answer(client)
        generation, leader = joined[6:10], joined[13:15 + joined[14]]
        client.sendall(request(SYNC_GROUP, 0, text("large") + generation + leader + b"\0\0\0\1" + leader + large))
        self.assertEqual(struct.unpack_from(">h", next_answer(client), 4), (-1,))

    def test_requests_that_name_many_groups_take_turns(self):
        node, = self.start(self.node(1))
        client, _ = self.committed(node, 1)
        client.sendall(request(DELETE_GROUPS, 0, struct.pack(">i", 490) + b"".join(text(f"{number:x}") for number in range(490))) * 100)
        self.assertGreater(min(len(next_answer(client)) for _ in range(100)), 490 * 5)
        self.has_short_handlers(node)


class Successor(FloodCase):
    def test_definitions_with_very_many_arguments_are_restored_in_portions(self):
        nodes = self.formed()
        client = self.enterContext(greedy.amqp(1, nodes[0].ports["amqp"]))
        client.settimeout(PATIENCE_S)
        greedy.skip_frame(client)
        arguments = {f"{number:x}": None for number in range(15_000)}
        wishes = [greedy.method(1, each) for each in (spec.Queue.Declare(queue="name", durable=True, arguments=arguments),
                                                      spec.Queue.Bind(queue="name", exchange="amq.fanout", routing_key="", arguments=arguments))]
        for wish in [greedy.method(1, spec.Channel.Open())] + [each.replace(b"name", b"q%03d" % number) for number in range(200) for each in wishes]:
            client.sendall(wish)
            greedy.skip_frame(client)
        _, successor = self.killed(nodes)
        channel = amqp_channel(successor)
        channel.basic_publish("amq.fanout", "", b"x")
        self.assertEqual(channel.queue_declare("q199", passive=True).method.message_count, 1)
        self.has_short_handlers(successor)

    def test_definitions_take_a_bounded_part_of_the_catalog(self):
        nodes, large = self.formed("limits.memory_budget_bytes=128MiB", "node.loops=1"), {"a": "x" * 120_000}

        def count_taken(node, define):
            channel = amqp_channel(node)
            with self.assertRaisesRegex(exceptions.ChannelClosedByBroker, "406.*catalog"):
                for number in range(200):
                    define(channel, str(number))
            return number

        bind = lambda channel, name: channel.queue_bind("q", "amq.direct", name, large)
        declare = lambda channel, name: channel.exchange_declare(name, durable=True, arguments=large)
        amqp_channel(nodes[0]).queue_declare("q", durable=True)
        bindings = count_taken(nodes[0], bind)
        _, successor = self.killed(nodes)
        self.assertEqual([count_taken(successor, bind), count_taken(successor, declare)], [bindings, 0])
        channel = amqp_channel(successor)
        channel.queue_bind(channel.queue_declare("", exclusive=True).method.queue, "amq.direct")  # which is not stored
        channel.queue_delete("q")
        self.assertGreater(count_taken(successor, declare), bindings)
        channel.exchange_delete("0")
        declare(channel, "another")

    def test_names_that_are_too_hard_for_a_pattern_take_its_policy_from_no_other_queue(self):
        nodes = self.formed()
        nodes[0].braid("policy", "set", "long", "--pattern", r"^(\w+\.?)+$", "--priority", 1, "--define", "max-length=1000")
        nodes[0].braid("policy", "set", "short", "--pattern", ".", "--define", "max-length=1")
        channel, names = amqp_channel(nodes[0]), [f"orders.{number}" for number in range(10)]
        for name in names + [f"{'a' * 40}-{number}" for number in range(200)]:
            channel.queue_declare(name, durable=True)
        for name in names * 5:
            channel.basic_publish("", name, b"x", spec.BasicProperties(delivery_mode=2))
        channel = amqp_channel(self.killed(nodes)[1])
        self.assertEqual([channel.queue_declare(name, passive=True).method.message_count for name in names], [5] * len(names))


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
