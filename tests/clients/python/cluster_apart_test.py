# Braid, Apache-2.0.
#
# cluster.spread_replicas: shards that are kept apart, each by a replica set of its own.
import collections
import json
import socket
import tempfile

import confluent_kafka

import kafka_requests
from broker import HOST, eventually
from cluster_clients import amqp_channel, kafka_settings
from cluster_spread_test import INVALID_ASSIGNMENT, PARTITIONS, SpreadCase
from secured import Mqtt
from tls_case import PATIENCE_S

APART = ("cluster.spread_replicas=true",)
SMALL_FILES = ("storage.retention_check_interval=200ms", "storage.checkpoint_interval=1s", "storage.file_bytes=2MiB",
               "topic_defaults.max_message_bytes=1MiB")


class ApartCase(SpreadCase):
    def five(self, *settings):
        nodes = (*self.formed(*APART, *settings), self.joined(4, *settings), self.joined(5, *settings))
        self.is_shared_out(*nodes)
        return nodes

    def is_shared_out(self, *nodes):
        """Shard 0 stays with the first three nodes."""
        def is_even():
            status = nodes[0].status()
            kept = {each["id"]: each["keeps"] for each in status["nodes"] if each["keeps"]} if status else {}
            return (set(kept) == {node.id for node in nodes} and status["state"] == "healthy"
                    and sum(kept.values()) == 3 * 256 and max(kept.values()) - min(kept.values()) <= 3
                    and status["replica_sets_to_move"] == 0)

        eventually(is_even, nodes[0].status, timeout_s=2 * PATIENCE_S, pause_s=0.1)

    def replicas(self, node, topic):
        return [each.replica_nodes for each in self.ask(node, "Metadata", 9, name=topic).topics[0].partitions]

    def reassign(self, node, topic, *wishes, first=0):
        Request = kafka_requests.MESSAGES["AlterPartitionReassignmentsRequest"]
        Topic = Request.fields["topics"].data_class
        places = [Topic.fields["partitions"].data_class(partition_index=at, replicas=wish and [each.id for each in wish])
                  for at, wish in enumerate(wishes, first)]
        with socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S) as connection:
            answer = kafka_requests.exchange(connection, "AlterPartitionReassignments", 1, Request(topics=[Topic(name=topic, partitions=places)]))
        return {each.error_code for each in answer.responses[0].partitions}

    def placed(self, node, topic, *wishes):
        """A new topic with a partition for each list of nodes."""
        node.braid("topic", "create", topic, "--partitions", len(wishes))
        self.assertEqual(self.reassign(node, topic, *wishes), {0})
        told = lambda: (self.replicas(node, topic), self.leaders(node, topic))
        eventually(lambda: told() == ([[each.id for each in wish] for wish in wishes], [wish[0].id for wish in wishes]), told, pause_s=0.05)
        return topic

    def fill_each(self, nodes, topic, value, times=1):
        """A new topic with a partition in each shard."""
        nodes[0].braid("topic", "create", topic, "--partitions", 128)
        producer = confluent_kafka.Producer(kafka_settings(nodes, enable_idempotence=True))
        for number in range(128 * times):
            producer.produce(topic, value, partition=number % 128)
        self.assertEqual(producer.flush(PATIENCE_S), 0)


class Sharing(ApartCase):
    def test_new_nodes_take_stored_data_off_the_others_under_load_and_give_it_back(self):
        one, two, three = keepers = self.formed(*APART, *SMALL_FILES)
        self.fill_each(keepers, "bulky", "x" * 100_000, 4)
        topic, on_disk = self.created(keepers, "orders"), lambda: [node.figure("journal_bytes") >> 20 for node in keepers]
        eventually(lambda: min(on_disk()) >= 48, on_disk)
        with self.load(keepers, topic, enable_idempotence=False) as sent:
            four, five, six = (self.joined(number, *SMALL_FILES) for number in (4, 5, 6))
            self.is_shared_out(*keepers, four, five, six)
        kept = collections.Counter(sum(self.replicas(four, "bulky"), []))
        self.assertEqual(kept, dict.fromkeys(range(1, 7), 64))
        sizes = self.ask(one, "DescribeLogDirs", 2, topic="bulky", partitions=list(range(128))).results[0].topics[0].partitions
        self.assertEqual([each.partition_size // 100_000 for each in sizes], [4] * 64)
        eventually(lambda: max(on_disk()) < 40, on_disk)
        self.has_each_once(four, topic, sent)

        one.braid("node", "drain", six.id, "-y")
        self.assertEqual(six.figure_of_shards("followed") + six.figure_of_shards("led"), 0)
        copy = self.enterContext(tempfile.TemporaryDirectory()) + "/copy"
        six.braid("backup", copy)
        alone = self.node(9)
        self.assertEqual(alone.on_data("restore", copy).returncode, 0)
        self.assertEqual(len(self.records(self.start(alone)[0], "bulky")), 4 * 128)

    def test_kafkas_tools_move_single_shards(self):
        one, two, three, four, five = self.five()
        topic = self.placed(two, "orders", [four, five, two], [three, one, five])
        self.fill(one, topic, ["x" * 100_000] * 80, "-p", 0)
        one.braid("settings", "set", "cluster.copy_bytes_per_second", "1MiB")

        def moving():
            topics = self.ask(two, "ListPartitionReassignments", 0, topics=None).topics
            return [(each.partition_index, each.adding_replicas, each.removing_replicas) for it in topics for each in it.partitions]

        self.assertEqual((self.reassign(two, topic, [four, five]), moving()), ({INVALID_ASSIGNMENT}, []))
        self.assertEqual((self.reassign(two, topic, [four, five, one]), moving()), ({0}, [(0, [one.id], [two.id])]))
        self.assertEqual((self.reassign(two, topic, None), moving()), ({0}, []))
        self.assertEqual(set(self.replicas(two, topic)[0]), {four.id, five.id, two.id})

        one.braid("topic", "alter", topic, "--config", "min.insync.replicas=3")
        two.kill()
        producer = confluent_kafka.Producer(kafka_settings([one], retries=0))

        def errors():
            told = {}
            for at in (0, 1):
                producer.produce(topic, "x", partition=at, on_delivery=lambda error, _, at=at: told.update({at: error and error.name()}))
            producer.flush(PATIENCE_S)
            return told

        eventually(lambda: "replica sets are under-replicated" in str(one.status()) and "down" in str(one.status()["problems"]))
        eventually(lambda: errors() == {0: "NOT_ENOUGH_REPLICAS", 1: None}, errors)

    def test_operators_see_what_the_data_node_does_not_have(self):
        one, two, three, four, five = nodes = self.five()
        topic = self.placed(one, "orders", [four, five, two])
        self.fill(one, topic, "abc")
        confluent_kafka.Consumer(kafka_settings(nodes, group_id="clerks")).commit(offsets=[confluent_kafka.TopicPartition(topic, 0, 1)], asynchronous=False)
        exported = lambda: one.open("/metrics/compat?as=kafka_exporter").read().decode()
        self.assertEqual([each["end"] for each in one.braid("topic", "partitions", topic)], [3])
        self.assertIn('kafka_consumergroup_lag{consumergroup="clerks",topic="orders",partition="0"} 2', exported())
        for position in ("start", "@1"):
            self.assertEqual([each["offset"] for each in one.get(f"/api/v1/topics/{topic}/messages?from={position}")["messages"]], [0, 1, 2])
        with one.open(f"/api/v1/topics/{topic}/tail") as tail:
            next(line for line in tail if b"caught_up" in line)
            self.fill(one, topic, "d")
            self.assertEqual(json.loads(next(line for line in tail if b'"offset"' in line).removeprefix(b"data:"))["offset"], 3)
        self.assertEqual(self.replicas(one, topic), [[four.id, five.id, two.id]])

        four.kill()
        five.kill()
        eventually(lambda: "replica sets have no reachable in-sync majority" in str(one.status()) and one.figure_of_shards("leaderless") > 0)
        self.assertEqual(one.probe(f"/api/v1/topics/{topic}/messages"), 503)
        self.assertNotIn('topic="orders",partition', exported())


class Gathering(ApartCase):
    def test_a_subscriber_gets_all_and_moves_no_replica(self):
        one, two, three, four, five = nodes = self.five()
        topic = self.placed(one, "feed", *[[four, five, two]] * PARTITIONS)
        with self.load(nodes, topic, enable_idempotence=True) as sent:
            device = Mqtt(four.ports["mqtt"])
            self.assertEqual(device.subscribe("feed/#"), 1)
            owed = set(range(len(sent), len(sent) + 100))
            while owed:
                owed.discard(int(device.next()[1]))
        self.assertEqual(self.replicas(one, topic), [[four.id, five.id, two.id]] * PARTITIONS)
        self.has_each_once(one, topic, sent)

    def test_what_is_published_goes_to_the_borrower_and_moves_nothing(self):
        one, two, three, four, five = self.five()
        topic = self.placed(one, "feed", [four, five, two])
        device, numbers = Mqtt(three.ports["mqtt"], will="feed/will"), [str(number) for number in range(500)]
        for number in numbers:
            device.client.publish("feed/a", number, 1)
        for _ in numbers:
            device.answers.get(timeout=PATIENCE_S)
        four.kill()
        device.publish("feed/state", "retained", retain=True)
        self.assertEqual(self.records(one, topic), [*numbers, "retained"])
        device.publish("$delayed/1/feed/a", "delayed")
        device.client.socket().shutdown(socket.SHUT_RDWR)
        amqp_channel(one).basic_publish("amq.topic", "feed.a", "bridged")
        eventually(lambda: sorted(self.records(one, topic)[501:]) == ["bridged", "delayed", "gone"])
        self.assertNotIn(one.id, self.replicas(one, topic)[0])
        panel = Mqtt(one.ports["mqtt"], client_id="panel", version=4, lasting=True)
        panel.publish("feed/a", "once", qos=2)
        self.assertEqual(self.records(one, topic)[504:], ["once"])
        self.assertNotIn(one.id, self.replicas(one, topic)[0])
        self.assertEqual((panel.subscribe("feed/#"), panel.next()), (1, ("feed/state", "retained")))

    def test_a_subscription_and_a_binding_need_no_copy_to_the_keepers(self):
        one, two, three, four, five = self.five("node.loops=1")
        topic = self.placed(one, "feed", [four, five, two])
        three.kill()  # so that the keepers could not have it
        device, channel = Mqtt(one.ports["mqtt"]), amqp_channel(one)
        self.assertEqual(device.subscribe("feed/#"), 1)
        channel.queue_declare("news")
        channel.queue_bind("news", "amq.topic", "feed.#")
        self.fill(one, topic, "a")
        self.assertEqual((device.next()[1], next(channel.consume("news"))[2]), ("a", b"a"))

    def test_no_stored_subscription_keeps_the_next_data_node_from_serving(self):
        one, two, three, four, five = nodes = self.five()
        device = Mqtt(one.ports["mqtt"], client_id="panel", version=4, lasting=True)
        self.assertEqual(device.subscribe("feed/#"), 1)
        device.close()
        one.braid("settings", "set", "cluster.copy_bytes_per_second", "1MiB")
        self.fill_each(nodes, "bulky", "x" * 100_000, 4)
        one.braid("topic", "create", "feed", "--partitions", 128)
        _, successor = self.killed(nodes)
        self.assertEqual(Mqtt(successor.ports["mqtt"]).subscribe("plant/#"), 1)


class Losing(ApartCase):
    def test_nodes_die_and_come_back_empty_under_load(self):
        one, two, three, four, five = nodes = self.five()
        topic = self.created(nodes, "orders")
        with self.load(nodes, topic, enable_idempotence=True) as sent:
            for victim in (four, one):
                victim.empty()
                eventually(lambda: victim.id not in self.leaders(two, topic), pause_s=0.1)
                self.start(victim)
                self.is_shared_out(victim, *(node for node in nodes if node is not victim))
            five.kill()
            eventually(lambda: two.tries("node", "remove", five.id, "-y").returncode == 0)
            self.is_shared_out(two, one, three, four)
        self.has_each_once(four, topic, sent)

    def outlives(self, *lost):
        nodes = self.five()
        self.fill_each(nodes, "wide", "kept")
        self.assertEqual(len(self.records(nodes[0], "wide")), 128)
        (first, second), left = [nodes[at] for at in lost], [node for at, node in enumerate(nodes) if at not in lost]
        first.empty()
        second.empty()
        eventually(lambda: left[0].tries("node", "remove", first.id, "-y").returncode == 0)
        self.assertIn("--force", left[0].tries("node", "remove", second.id, "-y").stderr)
        left[0].tries("node", "remove", second.id, "-y", "--force")  # it may start anew before it has answered
        left[0].says("with their own replica sets are recreated")
        self.is_shared_out(*left)
        for node in left:
            node.kill()
        self.is_shared_out(*self.start(*left))
        self.assertEqual(self.records(left[1], "wide"), ["kept"] * 128)

    def test_two_nodes_are_gone_for_good(self):
        self.outlives(3, 4)

    def test_two_keepers_are_gone_for_good(self):
        self.outlives(1, 0)
