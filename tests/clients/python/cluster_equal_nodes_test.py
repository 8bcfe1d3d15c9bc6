# Braid, Apache-2.0.
"""With default settings all nodes store and lead equal shares, and any of them can be taken out."""
import collections
import random

from broker import eventually
from cluster_queues_test import Acknowledging, Counter
from cluster_state_shards_test import StateShardsCase, coordinator
from cluster_transfers_test import GroupReader
from cluster_writers import TransactionWriter
from tls_case import PATIENCE_S


class EqualNodesCase(StateShardsCase):
    def even_cluster(self, count, *settings):
        settings = ("node.loops=1", "kafka.group_initial_rebalance_delay=0ms", *settings)
        nodes = [*self.formed(*settings), *(self.joined(number, *settings) for number in range(4, count + 1))]
        self.await_even(nodes)
        return nodes

    def await_even(self, nodes):
        def count():
            shards = nodes[0].tells("shard", "list")["shards"]
            return [(collections.Counter(each["leader"] for each in part),
                     collections.Counter(node for each in part for node in each["replicas"]))
                    for part in (shards[:128], shards[128:])]

        def is_even():
            return all(
                abs(led[node.id] - 128 / len(nodes)) <= 3 and abs(kept[node.id] - 384 / len(nodes)) <= 2
                for led, kept in count() for node in nodes) and not nodes[0].get("/api/v1/cluster/moves")["moves"]

        eventually(is_even, count, 3 * PATIENCE_S, 0.5)


class EqualNodes(EqualNodesCase):
    def test_any_three_of_six_nodes_are_drained_and_removed_under_load(self):
        nodes = self.even_cluster(6)
        self.assertEqual({coordinator(nodes[0], f"group-{number}") for number in range(200)}, set(range(1, 7)))
        random.shuffle(nodes)
        leaving, staying = nodes[:3], nodes[3:]
        print("leaving:", [node.id for node in leaving])
        staying[0].braid("topic", "create", "ledger", "--partitions", "6")
        channel = self.channel(staying[0])
        names = self.bound_queues(channel, 6)
        consumers = [Acknowledging(channel, name) for name in names]
        subscribers = [self.device(staying[1], f"reader-{number}", True) for number in range(4)]
        for subscriber in subscribers:
            subscriber.subscribe("live/#")
        publisher = self.device(staying[2])
        writer, reader = TransactionWriter(staying, ["ledger"]), GroupReader(staying, "ledger")
        self.addCleanup(reader.consumer.close)
        for worker in (writer, reader):
            worker.start()
        eventually(lambda: reader.values)

        counter = Counter(staying[1], "all")
        with self.pumping(channel.connection), self.counting(publisher, "live/1", 2, pause_s=0.05) as sent:
            for node in leaving:
                staying[0].braid("node", "drain", node.id, "-y")
                self.assertEqual(node.stop(), 0)
                eventually(lambda node=node: staying[0].tries("node", "remove", node.id, "-y").returncode == 0)
            confirmed = counter.finish()
            writer.finish()

        self.whole(*staying)
        self.await_even(staying)
        self.assertEqual((counter.problems, writer.failure), ([], None))
        for consumer in consumers:
            consumer.wait(len(confirmed))
            self.assertEqual(consumer.bodies(), confirmed)
        for subscriber in subscribers:
            eventually(lambda it=subscriber: len(set(it.texts())) >= len(sent))
            self.assertEqual(list(dict.fromkeys(subscriber.texts())), [str(number) for number in range(len(sent))])
        self.assertFalse(any(device.has_ended for device in (publisher, *subscribers)))
        eventually(lambda: len(reader.values) >= writer.done)
        reader.finish()
        self.assertCountEqual(reader.values, map(writer.value, range(writer.done)))

    def test_the_doctor_says_when_nodes_are_left_without_replicas(self):
        nodes = self.formed("cluster.spread_replicas=false")
        self.assertNotIn("spread_replicas", nodes[0].tries("doctor").stdout)
        fourth = self.joined(4)
        eventually(lambda: "only 3 of 4 nodes store and lead shards" in fourth.tries("doctor").stdout)
        self.assertEqual([each["keeps"] for each in fourth.status()["nodes"]], [256, 256, 256, 0])
