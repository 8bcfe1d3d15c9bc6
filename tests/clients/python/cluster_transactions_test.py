# Braid, Apache-2.0.
#
# The leader is lost in the middle of each step of a transaction, in both generations of the protocol. The followers
# stand still while the step is sent, so it is appended and not answered; then they either get it, or lose it too.
import concurrent.futures
import shutil
import signal
import subprocess
import time

import confluent_kafka
from confluent_kafka import TopicPartition

from broker import eventually
from cluster_clients import ShardsCase, kafka_settings
from cluster_witnesses import CLIENTS, JAVA, LONG
from secured import Mqtt
from tls_case import PATIENCE_S


class Librdkafka:
    def __init__(self, nodes):
        soon = {"reconnect_backoff_max_ms": 200, "retry_backoff_max_ms": 200}
        soon["metadata_recovery_strategy"] = "none"  # else it hangs when all nodes were down (docs/kafka.md, Transactions)
        self.producer = confluent_kafka.Producer(kafka_settings(nodes, transactional_id="puppet", transaction_timeout_ms=300_000, **soon))
        self.producer.list_topics(timeout=PATIENCE_S)
        self.group = confluent_kafka.Consumer(kafka_settings(nodes, group_id="g")).consumer_group_metadata()

    def send(self, topic, value):
        self.producer.produce(topic, value)
        assert self.producer.flush(PATIENCE_S) == 0

    def do(self, step, *words):
        it = self.producer
        {"init": it.init_transactions, "begin": it.begin_transaction, "send": self.send, "commit": it.commit_transaction,
         "offset": lambda offset: it.send_offsets_to_transaction([TopicPartition("in", 0, offset)], self.group),
         "abort": it.abort_transaction}[step](*words)


class Java:
    def __init__(self, nodes):
        self.process = subprocess.Popen([*JAVA, CLIENTS / "java/Puppet.java", kafka_settings(nodes)["bootstrap.servers"]],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout.readline()

    def do(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        assert self.process.stdout.readline(), f"it has failed at {words}"


class EveryStep(ShardsCase):
    def lose_leader_during(self, step, nodes, is_lost):
        leader = self.serving(*nodes)
        followers = [node for node in nodes if node is not leader]
        for node in followers:
            node.freeze()
        done = self.threads.submit(step)
        time.sleep(0.3)
        self.assertFalse(done.done(), "it was answered without a majority")
        leader.kill()
        for node in followers:
            node.kill() if is_lost else node.process.send_signal(signal.SIGCONT)
        if is_lost:
            self.start(*followers)
        eventually(done.done, lambda: "\n".join(node.text()[-2500:] for node in nodes), PATIENCE_S / 2)
        done.result()
        self.start(leader)
        self.whole(*nodes)

    def walk(self, kind):
        nodes = self.formed()
        for topic in ("in", "left", "right"):
            nodes[0].braid("topic", "create", topic)
        self.threads, client = concurrent.futures.ThreadPoolExecutor(1), kind(nodes)
        if kind is Java:
            self.addCleanup(client.process.kill)
        group = confluent_kafka.Consumer(kafka_settings(nodes, group_id="g", reconnect_backoff_max_ms=200))
        self.addCleanup(group.close)
        left, right, offset = [], [], None
        rounds = [("commit", False), ("abort", False), ("commit", True), ("abort", True)] if LONG else [("commit", False)]
        for number, (end, is_lost) in enumerate(rounds):
            # The first of a kind enrols a partition or the group; the second has only its own write.
            steps = [("send", "left", f"{number}a"), ("send", "left", f"{number}b"), ("send", "right", f"{number}c"),
                     ("offset", 2 * number + 1), ("offset", 2 * number + 2), (end,)]
            if number == 0:
                self.lose_leader_during(lambda: client.do("init"), nodes, is_lost)
            client.do("begin")
            for step in steps:
                self.lose_leader_during(lambda: client.do(*step), nodes, is_lost)
            if end == "commit":
                left, right, offset = [*left, f"{number}a", f"{number}b"], [*right, f"{number}c"], 2 * number + 2
            client.do("begin")  # behind the markers
            client.do("send", "in", "x")
            client.do("commit")
            leader = self.serving(*nodes)
            self.assertEqual((self.records(leader, "left"), self.records(leader, "right")), (left, right))
            self.assertEqual(group.committed([TopicPartition("in", 0)], PATIENCE_S)[0].offset, offset)

    def test_the_first_generation_with_librdkafka(self):
        self.walk(Librdkafka)

    def test_the_second_with_java(self):
        self.walk(Java)


class GivenUp(ShardsCase):
    def two_nodes(self):
        one, = self.start(self.node(1))
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        eventually(lambda: two.figure_of_shards("followed") == 256)
        one.braid("topic", "create", "orders", "-p", 1)
        return one, two

    def give_up(self, one, two):
        one.kill()
        shutil.rmtree(one.data / "journal")
        one.launch()
        self.start(two)
        eventually(lambda: two.tries("node", "remove", 1, "--force").returncode == 0)
        one.ends_with("was removed from the cluster")
        self.serving(two)

    def test_a_message_at_qos_2_is_not_taken_for_one_whose_release_an_heir_lacks(self):
        one, two = self.two_nodes()
        device = lambda node: Mqtt(node.ports["mqtt"], client_id="pump", lasting=True, version=4)  # begins with the same identifier
        before = device(one)
        before.client._send_pubrel = lambda mid: 0
        before.client.publish("orders/1", "long-released", 2)
        two.has_written("long-released")
        self.assertEqual(two.stop(), 0)
        self.give_up(one, two)
        device(two).publish("orders/1", "new", 2)
        self.assertEqual(self.records(two, "orders"), ["long-released", "new"])

    def test_a_producer_commits_no_part_of_what_an_heir_lacks(self):
        one, two = self.two_nodes()
        before = Librdkafka([one, two])
        for step in [("init",), ("begin",), ("send", "orders", "first-half")]:
            before.do(*step)
        two.has_written("first-half")
        self.assertEqual(two.stop(), 0)
        before.do("send", "orders", "second-half")
        self.give_up(one, two)
        with self.assertRaises(confluent_kafka.KafkaException) as caught:
            before.do("commit", PATIENCE_S)
        self.assertFalse(caught.exception.args[0].retriable())

        behind = Librdkafka([two])
        for step in [("init",), ("begin",), ("send", "orders", "whole")]:
            behind.do(*step)
        two.settings = [each for each in two.settings if "join_token" not in each]
        two.kill()
        self.serving(*self.start(two))
        behind.do("commit", PATIENCE_S)
        self.assertEqual(eventually(lambda: self.records(two, "orders")), ["whole"])
