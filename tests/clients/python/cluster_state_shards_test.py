# Braid, Apache-2.0.
"""State shards move one by one, and their queues and coordinators move with them."""
import concurrent.futures
import contextlib
import json
import random
import socket
import time
import urllib.error
import urllib.request

import pika

from broker import HOST, eventually
from cluster_queues_test import IS_LONG, PERSISTENT, Acknowledging, Counter, QueuesCase
from cluster_transfers_test import GroupReader, resident_mib
from cluster_writers import TransactionWriter
from kafka_requests import ask
from tls_case import PATIENCE_S


def request(node, method, path, body=None, root="api/v1/"):
    """Returns the status and the answer."""
    asked = urllib.request.Request(f"http://{HOST}:{node.ports['http']}/{root}{path}",
                                   body and json.dumps(body).encode(), {"Content-Type": "application/json"},
                                   method=method)
    try:
        with urllib.request.urlopen(asked, timeout=PATIENCE_S) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def leaders(node):
    return [each["leader"] for each in request(node, "GET", "shards")[1]["shards"]]


def ask_to_lead(node, shard):
    return request(node, "PUT", f"shards/{shard}/leader", {"node": node.id})[0] < 300


def coordinator(node, key, is_transaction=False):
    with socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S) as connection:
        return ask(connection, "FindCoordinator", 2, key=key, key_type=int(is_transaction)).node_id


class StateShardsCase(QueuesCase):
    def spread_cluster(self, *settings):
        """Returns the data node first."""
        nodes = self.formed("cluster.spread_leaders=true",
                            "kafka.group_initial_rebalance_delay=0ms", *settings)
        self.spread(*nodes)
        return sorted(nodes, key=lambda node: not node.leads())

    def place(self, nodes, choose, shards=range(1, 128)):
        """Gives each shard to the node that `choose` returns. The result has their leaders."""
        wanted = {shard: choose() for shard in shards}
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda shard: eventually(lambda: ask_to_lead(wanted[shard], shard), str(shard)), shards))
        placed = {shard: node.id for shard, node in wanted.items()}
        self.await_leaders(nodes, placed)
        return placed

    @staticmethod
    def await_leaders(nodes, placed):
        def differences():
            return [(node.id, shard, found[shard]) for node in nodes for found in [leaders(node)]
                    for shard, leader in placed.items() if found[shard] != leader]

        eventually(lambda: not differences(), differences)

    def bound_queues(self, channel, count):
        channel.exchange_declare("all", "fanout", durable=True)
        names = [f"queue-{number}" for number in range(count)]
        for name in names:
            channel.queue_declare(name, durable=True)
            channel.queue_bind(name, "all")
        return names


class StateShards(StateShardsCase):
    def test_shards_move_under_queues_groups_and_transactions(self):
        nodes = self.spread_cluster()
        nodes[0].braid("topic", "create", "ledger", "--partitions", "3")
        channels = [self.channel(node) for node in nodes]
        names = self.bound_queues(channels[0], 12)
        for channel in channels:
            channel.basic_qos(prefetch_count=50)
        consumers = [Acknowledging(channels[number % 3], name) for number, name in enumerate(names)]
        subscriber, publisher = self.device(nodes[1], "reader", True), self.device(nodes[2])
        subscriber.subscribe("live/#", 1)
        writer, reader = TransactionWriter(nodes, ["ledger"]), GroupReader(nodes, "ledger")
        self.addCleanup(reader.consumer.close)
        for worker in (writer, reader):
            worker.start()
        eventually(lambda: reader.values)

        counter = Counter(nodes[0], "all")
        with (self.pumping(*(channel.connection for channel in channels)),
              self.counting(publisher, "live/1", 1, pause_s=0.02) as sent):
            for node in (*nodes, None):
                self.place(nodes, lambda node=node: node or random.choice(nodes))
            memory = []
            for move in range(1500 if IS_LONG else 25):
                ask_to_lead(random.choice(nodes), random.randrange(256))
                time.sleep(0.2)
                if move % 500 == 499:
                    memory.append(sum(map(resident_mib, nodes)))
            confirmed = counter.finish()
            writer.finish()

        if memory:
            self.assertLess(memory[-1], memory[0] * 1.5, memory)
        self.assertEqual(counter.problems, [])
        for consumer in consumers:
            consumer.wait(len(confirmed))
            self.assertEqual(consumer.bodies(), confirmed)
            self.assertFalse(any(each.method.redelivered for each in consumer.messages))
        self.assertEqual(subscriber.awaits(len(sent)), [str(number) for number in range(len(sent))])
        eventually(lambda: len(reader.values) >= writer.done)
        reader.finish()
        self.assertCountEqual(reader.values, map(writer.value, range(writer.done)))
        self.assertEqual(reader.assignments, 1)
        self.assertFalse(subscriber.has_ended or publisher.has_ended)

    def test_the_queues_of_a_killed_leader_go_on_elsewhere(self):
        _, doomed, other = nodes = self.spread_cluster()
        channel = self.channel(other)
        names = self.bound_queues(channel, 8)
        self.place(nodes, lambda: doomed)
        channel.basic_qos(prefetch_count=50)
        consumers = [Acknowledging(channel, name) for name in names]
        counter = Counter(other, "all")
        with self.pumping(channel.connection):
            eventually(lambda: counter.confirmed > 300)
            doomed.kill()
            before = counter.sent
            eventually(lambda: counter.problems or counter.confirmed > before + 300)
            confirmed = counter.finish()
        self.assertEqual(counter.problems, [])
        for consumer in consumers:
            consumer.wait(len(confirmed))
            self.assertEqual(consumer.bodies(), confirmed)

    def test_queues_of_other_leaders_serve_while_the_data_node_is_replaced(self):
        data_node, leader, other = nodes = self.spread_cluster()
        channel = self.channel(other)
        channel.queue_declare("jobs", durable=True)
        shard = other.braid("queue", "describe", "jobs")["shard"]
        eventually(lambda: other.tries("shard", "move", shard, leader.id).returncode == 0)
        self.await_leaders(nodes, {shard: leader.id})
        data_node.kill()
        number = 0
        while number < 20 or not (leader.leads() or other.leads()):
            channel.basic_publish("", "jobs", str(number), PERSISTENT)
            self.assertEqual(int(channel.basic_get("jobs", auto_ack=True)[2]), number)
            number += 1
        self.assertEqual(leaders(other)[shard], leader.id)
        channel.queue_declare("later", durable=True)
        self.assertEqual({each["name"] for each in other.braid("queue", "list")}, {"jobs", "later"})

    def test_find_coordinator_names_the_leader_of_the_shard(self):
        data_node, leader, other = nodes = self.spread_cluster()
        nodes[0].braid("topic", "create", "ledger")
        writer, reader = TransactionWriter(nodes, ["ledger"]), GroupReader(nodes, "ledger")
        self.addCleanup(reader.consumer.close)
        writer.step()
        eventually(lambda: reader.step() or reader.values)
        usual = coordinator(other, "readers")
        leader = data_node if usual == leader.id else leader
        self.place(nodes, lambda: leader)
        for node in nodes:
            self.assertEqual((coordinator(node, "readers"), coordinator(node, "bank", True)), (leader.id,) * 2)
        writer.step()
        eventually(lambda: reader.step() or len(reader.values) == 2)
        eventually(lambda: [each["name"] for each in other.braid("group", "list")] == ["readers"])
        eventually(lambda: reader.step() or other.braid("group", "describe", "readers")["group"]["lag"] in (0, 1))

        self.assertEqual(leaders(other)[other.braid("group", "describe", "readers")["shard"]], leader.id)

        other.braid("cluster", "rebalance")
        eventually(lambda: coordinator(other, "readers") == usual)
        writer.step()
        eventually(lambda: reader.step() or len(reader.values) == 3)
        self.assertEqual(reader.assignments, 1)

    def test_dead_letters_delays_and_topics_work_on_other_leaders(self):
        nodes = self.spread_cluster()
        nodes[0].braid("topic", "create", "plant")
        channel = self.channel(nodes[0])
        channel.exchange_declare("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "fanout"})
        channel.queue_declare("dead", durable=True)
        channel.queue_declare("brief", durable=True, arguments={
            "x-message-ttl": 50, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
        channel.queue_bind("brief", "later")
        channel.queue_declare("bound", durable=True)
        channel.queue_bind("bound", "amq.topic", "hall.#")
        channel.queue_declare("stream", durable=True, arguments={"x-queue-type": "stream"})
        subscriber, publisher = self.device(nodes[0], "reader", True), self.device(nodes[1])
        for name in ("plant/#", "live", "due"):
            subscriber.subscribe(name, 1)
        for round_, node in enumerate(nodes[1:]):
            channel.basic_publish("later", "", "waited", pika.BasicProperties(headers={"x-delay": 1500}))
            publisher.publish("$delayed/2/due", "due")
            self.place(nodes, lambda node=node: node)
            for exchange, key in (("amq.topic", "plant.pump"), ("amq.topic", "live"), ("", "stream")):
                channel.basic_publish(exchange, key, key, PERSISTENT)
            publisher.publish("hall/door", "door")
            self.assertEqual(self.taken(channel, "bound"), [b"door"])
            self.assertEqual(eventually(lambda: self.taken(channel, "dead")), [b"waited"])
            self.assertCountEqual(subscriber.awaits(3 * round_ + 3), ["plant.pump", "live", "due"] * (round_ + 1))
        for topic in ("plant", "stream"):
            self.assertEqual(nodes[0].braid("topic", "describe", topic)["partitions"][0]["end"], 2)

    def test_the_schema_registry_writes_at_any_leader(self):
        def register(node, number):
            schema = {"schema": json.dumps({"type": "fixed", "name": f"f{number}", "size": 1})}
            with contextlib.suppress(OSError):
                status, answer = request(node, "POST", f"subjects/s{number}/versions", schema, root="")
                return status == 200 and answer["id"]

        data_node, leader, other = nodes = self.spread_cluster()
        ids = [register(other, 0)]
        for node in (leader, other, leader):
            self.place(nodes, lambda node=node: node)
            self.assertEqual(data_node.braid("topic", "describe", "_schemas")["partitions"][0]["leader"], node.id)
            ids.append(register(other, len(ids)))
        data_node.kill()
        ids.append(eventually(lambda: register(other, 4)))
        self.assertEqual(ids, [1, 2, 3, 4, 5])
