# Braid, Apache-2.0.
"""Each node routes what it leads, so subscriptions, bindings and hooks move no leader."""
import collections
import os
import pathlib
import tempfile

import confluent_kafka

from broker import eventually
from cluster_apart_test import ApartCase
from cluster_clients import amqp_channel, drained, kafka_settings
from cluster_spread_test import PARTITIONS, SpreadCase
from secured import Mqtt
from tls_case import PATIENCE_S


class Routing(SpreadCase):
    def test_a_persistent_subscriber_and_a_binding_get_everything_once_and_move_no_leader(self):
        one, two, three = nodes = self.formed("mqtt.max_queued_messages=1000000")
        topic = self.created(nodes, "orders")
        places = self.places(one, topic)
        self.assertEqual(collections.Counter(leader for leader, _ in places), {node.id: 2 for node in nodes})
        device = Mqtt(two.ports["mqtt"], client_id="panel", version=4, lasting=True)
        self.assertEqual(device.subscribe("#"), 1)
        device.close()
        channel = amqp_channel(three)
        channel.queue_declare("all", durable=True)
        channel.queue_bind("all", "amq.topic", "#")
        with self.load(nodes, topic, enable_idempotence=True) as sent:
            eventually(lambda: len(sent) > 1000)

        device = Mqtt(three.ports["mqtt"], client_id="panel", version=4, lasting=True)
        for values in ([device.next()[1] for _ in sent], drained(channel, "all")):
            by_partition = sorted(map(int, values), key=lambda number: number % PARTITIONS)
            self.assertEqual(by_partition, sorted(sent, key=lambda number: number % PARTITIONS))
        self.assertEqual(self.places(one, topic), places)

    def test_a_hook_runs_once_on_the_node_of_the_session(self):
        stamp = pathlib.Path(os.environ["BRAID_BINARY"]).parent / "examples" / "stamp.so"
        one, two, three = nodes = self.formed(f"extensions=[{stamp}]")
        self.spread(*nodes)
        topic, copies = self.created(nodes, "orders"), self.created(nodes, "copies")
        places = self.places(one, topic)
        self.assertEqual({leader for leader, _ in places}, {node.id for node in nodes})
        device = Mqtt(three.ports["mqtt"])
        device.subscribe("orders/#")
        for partition in range(PARTITIONS):
            self.fill(two, topic, [str(partition)], "-p", partition)
            device.publish(f"orders/{partition}", f"m{partition}")

        stamped = sorted([*(f"{partition}@{leader}" for partition, (leader, _) in enumerate(places)),
                          *(f"m{partition}@{three.id}" for partition in range(PARTITIONS))])
        self.assertEqual(sorted(device.next()[1] for _ in stamped), stamped)
        self.assertEqual([sorted(self.records(three, each)) for each in (topic, copies)], [stamped, stamped])
        self.assertEqual(self.places(one, topic), places)

    def test_the_subscribers_of_a_single_node_miss_nothing_when_it_grows(self):
        one = self.start(self.node(1))[0]
        topic = self.created([one], "orders")
        device = Mqtt(one.ports["mqtt"])
        device.subscribe("orders/#")
        with self.load([one], topic, enable_idempotence=True) as sent:
            token = one.braid("cluster", "join-token")["token"]
            nodes = (one, *self.start(*(self.node(number, f"cluster.join_token={token}") for number in (2, 3))))
            self.is_spread(topic, *nodes)
            before = len(sent)
            eventually(lambda: len(sent) > before + 200)
        owed = set(sent)
        while owed:
            owed.discard(int(device.next()[1]))
        self.assertTrue(device.ends.empty())

    def test_a_backup_is_refused_without_a_majority(self):
        one, two, three = nodes = self.formed()
        self.fill(one, self.created(nodes, "orders"), ["kept"])
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "copy"
        two.freeze()
        three.freeze()
        self.assertNotEqual(one.tries("backup", copy).returncode, 0)
        self.assertEqual(list(copy.glob("**/*.journal")), [])


class ColdStart(ApartCase):
    def test_kafka_produces_after_a_cold_start_while_a_shard_has_no_majority(self):
        one, two, three, four, five = nodes = self.five()
        topic = self.placed(one, "orders", [four, five, two], [two, three, one], [three, one, four])
        for node in nodes:
            node.kill()
        self.start(one, two, three)
        producer, errors = confluent_kafka.Producer(kafka_settings([one, two, three])), {}
        for partition in range(3):
            producer.produce(topic, "x", partition=partition,
                             on_delivery=lambda error, message: errors.update({message.partition(): error}))
        eventually(lambda: producer.poll(0.1) is None or len(errors) >= 2, errors)
        self.assertEqual(errors, {1: None, 2: None})
        self.start(four)
        self.assertEqual((producer.flush(PATIENCE_S), errors[0]), (0, None))
