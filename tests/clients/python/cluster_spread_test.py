# Braid, Apache-2.0.
#
# Who leads a partition: any node, unless its topic needs the data node.
import collections
import contextlib
import itertools
import socket
import struct
import subprocess
import tempfile
import threading

import confluent_kafka

import kafka_groups
import kafka_requests
from broker import HOST, eventually
from cluster_clients import ShardsCase, amqp_channel, kafka_settings
from secured import Mqtt
from tls_case import PATIENCE_S, run

PARTITIONS = 6
INVALID_FACTOR, INVALID_ASSIGNMENT, NOT_AVAILABLE, NOT_NEEDED, NONE_IN_PROGRESS = 38, 39, 80, 84, 85


class SpreadCase(ShardsCase):
    def ask(self, node, request, version, **values):
        with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
            return kafka_requests.ask(connection, request, version, **values)

    def places(self, node, topic):
        """Leader and epoch, by partition."""
        return [(each.leader_id, each.leader_epoch) for each in self.ask(node, "Metadata", 9, name=topic).topics[0].partitions]

    def leaders(self, node, topic):
        return [leader for leader, _ in self.places(node, topic)]

    def is_spread(self, topic, *nodes):
        def leaders():
            answer = self.ask(nodes[0], "Metadata", 9, name=topic)  # none in a long election of the catalog
            return answer and {each.leader_id for each in answer.topics[0].partitions}

        eventually(lambda: leaders() == {node.id for node in nodes}, lambda: (topic, leaders()))

    def created(self, nodes, topic, *words):
        nodes[0].braid("topic", "create", topic, "--partitions", PARTITIONS, *words)
        return topic

    @contextlib.contextmanager
    def load(self, nodes, topic, **settings):
        """Numbers, to one partition after the other; gives those that were sent so far."""
        producer, sent, failures, over = confluent_kafka.Producer(kafka_settings(nodes, linger_ms=0, **settings)), [], [], threading.Event()

        def send():
            for number in itertools.takewhile(lambda _: not over.wait(0.002), itertools.count()):
                sent.append(number)
                producer.produce(topic, str(number), partition=number % PARTITIONS, on_delivery=lambda error, _: error and failures.append(error))
                producer.poll(0)

        thread = threading.Thread(target=send)
        thread.start()
        try:
            eventually(lambda: len(sent) > 10 * PARTITIONS > 2 * len(producer))
            yield sent
        finally:
            over.set()
            thread.join()
        self.assertEqual((producer.flush(PATIENCE_S), failures), (0, []))

    def has_each_once(self, node, topic, sent):
        self.assertEqual(sorted(map(int, self.records(node, topic))), sent)


class Lending(SpreadCase):
    def test_each_node_leads_its_share_and_looking_moves_nothing(self):
        one, two, three = nodes = self.formed()
        topic = self.created(nodes, "orders")
        places = self.places(three, topic)
        self.assertEqual(collections.Counter(leader for leader, _ in places), {node.id: 2 for node in nodes})
        with self.load(nodes, topic, retries=0) as sent:
            pass
        self.has_each_once(two, topic, sent)
        self.assertTrue(all(node.figure("records_appended_total") > 0 for node in nodes))
        led = {each["id"]: each["leads"] for each in one.braid("node", "list")["nodes"]}
        self.assertEqual((led, sum(led.values())), ({node.id: node.figure_of_shards("led") for node in nodes}, 256))

        eventually(lambda: sum(each["end"] for each in one.braid("topic", "partitions", topic)) == len(sent))
        eventually(lambda: len(two.get(f"/api/v1/topics/{topic}/messages?limit=20")["messages"]) == 20)
        self.assertEqual(self.places(one, topic), places)

        one.braid("settings", "set", "cluster.spread_leaders", "false")
        self.is_spread(topic, one)
        self.has_each_once(two, topic, sent)

    def test_a_share_group_that_nobody_reads_has_its_lag_where_another_node_leads(self):
        one, *_ = self.formed()
        for topic in (f"jobs{number}" for number in itertools.count()):
            one.braid("topic", "create", topic, "--partitions", 1)
            if self.leaders(one, topic) != [one.id]:
                break
        places = self.places(one, topic)
        self.fill(one, topic, ["a", "b", "c"])
        connection = self.enterContext(socket.create_connection((HOST, one.ports["kafka"]), PATIENCE_S))

        def ask(request, version):
            return kafka_groups.exchange(connection, request, version, kafka_groups.layout(request, version, topic, b"")[0])

        def lag():
            ask("AlterShareGroupOffsets", 0)
            return struct.unpack_from(">q", ask("DescribeShareGroupOffsets", 1), -18)[0]

        eventually(lambda: lag() == 3, lag)
        self.assertEqual(self.places(one, topic), places)

    def test_a_node_that_dies_disturbs_only_what_it_has_led_and_gets_it_back(self):
        one, two, three = nodes = self.formed()
        topic = self.created(nodes, "orders")
        with self.load(nodes, topic, enable_idempotence=True) as sent:
            for victim in (three, one):
                before = self.places(two, topic)
                victim.kill()
                self.is_spread(topic, *(node for node in (two, one, three) if node is not victim))
                for (leader, epoch), now in zip(before, self.places(two, topic)):
                    self.assertGreater(now[1], epoch) if leader == victim.id else self.assertEqual(now, (leader, epoch))
                self.start(victim)
                self.is_spread(topic, two, one, three)
        self.has_each_once(two, topic, sent)

    def test_the_metrics_count_elections(self):
        nodes = self.formed()
        before = nodes[0].status()
        dead, *others = sorted(nodes, key=lambda node: node.id != before["leader"])
        won = lambda: sum(node.figure("shard_terms_won_total") for node in others)
        won_before, led = won(), dead.figure_of_shards("led")
        dead.kill()
        eventually(lambda: won() >= won_before + led and all(node.figure("cluster_term") > before["term"] for node in others), won)

    def test_metadata_names_no_node_whose_connections_have_ended(self):
        """franz-go asks at once, and not again for five seconds."""
        nodes = self.formed()
        for _ in range(4):
            needed = {nodes[0].status()["leader"], self.serving(*nodes).id}
            victim = next(node for node in nodes if node.id not in needed)
            with socket.create_connection((HOST, self.serving(*nodes).ports["kafka"]), PATIENCE_S) as connection:
                victim.kill()
                told = kafka_requests.ask(connection, "Metadata", 9, topics=[])
            self.assertNotIn(victim.id, [each.node_id for each in told.brokers])
            self.start(victim)
            self.whole(*nodes)

    def test_a_borrower_that_stops_leaves_no_outcome_unknown(self):
        """So even a producer that is not idempotent doubles nothing."""
        one, two, three = nodes = self.formed()
        topic = self.created(nodes, "orders")
        with self.load(nodes, topic, enable_idempotence=False) as sent:
            self.assertEqual(two.stop(), 0)
            self.assertNotIn(two.id, self.leaders(one, topic))
            self.start(two)
            self.is_spread(topic, *nodes)
        self.has_each_once(one, topic, sent)

    def test_a_borrower_applies_retention(self):
        one, *_ = nodes = self.formed("storage.retention_check_interval=200ms")
        brief = self.created(nodes, "brief", "--config", "retention.ms=500")
        with self.load(nodes, brief):
            pass
        eventually(lambda: not self.records(one, brief))
        eventually(lambda: all(each["log_start"] == each["end"] > 0 for each in one.braid("topic", "partitions", brief)))

    def test_a_deleted_topic_leaves_the_disks_of_all_nodes(self):
        one, *_ = nodes = self.formed("storage.retention_check_interval=200ms", "storage.checkpoint_interval=1s",
                                      "storage.file_bytes=2MiB", "topic_defaults.max_message_bytes=1MiB")
        topic = self.created(nodes, "bulky")
        for partition in range(PARTITIONS):
            self.fill(one, topic, ["x" * 100_000] * 80, "-p", partition)
        on_disk = lambda: [node.figure("journal_bytes") >> 20 for node in nodes]
        eventually(lambda: min(on_disk()) >= 45, on_disk)
        one.braid("topic", "delete", topic, "-y")
        eventually(lambda: max(on_disk()) < 12, on_disk)  # two partitions, as each node leads, have 15

    def test_a_borrower_heeds_min_insync_replicas(self):
        one, two, three = nodes = self.formed()
        topic = self.created(nodes, "all", "--config", "min.insync.replicas=3")
        three.kill()
        self.is_spread(topic, one, two)
        for partition in range(PARTITIONS):  # each loop of each leader misses the dead one by its own clock
            produce = ["kcat", "-b", f"{HOST}:{two.ports['kafka']}", "-P", "-t", topic, "-p", str(partition), "-X", "retries=0"]
            eventually(lambda: "Not enough in-sync replicas" in run(*produce, input="x").stderr, f"partition {partition} refuses")
        one.braid("node", "remove", three.id, "-y")
        eventually(lambda: len(self.ask(two, "Metadata", 9, name=topic).topics[0].partitions[0].replica_nodes) == 2)
        self.is_spread(topic, one)
        # It may not lead yet what has come home. But it takes nothing.
        eventually(lambda: self.assertTrue((tried := run(*produce, input="x")).returncode) or "Not enough in-sync replicas" in tried.stderr)

    def test_a_client_of_a_borrower_is_listed_and_kicked_there(self):
        _, two, _ = self.formed()
        connection = self.enterContext(socket.create_connection((HOST, two.ports["kafka"]), PATIENCE_S))
        kafka_requests.ask(connection, "ApiVersions", 0)
        listed, = two.braid("client", "list", "--here")
        self.assertEqual(two.braid("client", "describe", listed["id"], "--here")["peer"], "%s:%d" % connection.getsockname())
        two.braid("client", "kick", listed["id"], "--here")
        self.assertEqual(connection.recv(1), b"")

    def test_kafkas_tools_choose_the_leader_of_a_shard(self):
        one, two, three = nodes = self.formed()
        one.braid("topic", "create", "wide", "--partitions", 130)  # 0 and 128 are in one shard
        before = self.leaders(one, "wide")
        wish = sorted((node.id for node in nodes), key=lambda number: number == before[0])
        Request = kafka_requests.MESSAGES["AlterPartitionReassignmentsRequest"]

        def reassign(wishes, told="error_code"):
            Topic = Request.fields["topics"].data_class
            places = [Topic.fields["partitions"].data_class(partition_index=at, replicas=each) for at, each in wishes.items()]
            with socket.create_connection((HOST, three.ports["kafka"]), PATIENCE_S) as connection:
                answer = kafka_requests.exchange(connection, "AlterPartitionReassignments", 0, Request(topics=[Topic(name="wide", partitions=places)]))
            return [getattr(each, told) for each in answer.responses[0].partitions]

        self.assertEqual(reassign({0: wish, 128: wish[::-1]}), [INVALID_ASSIGNMENT] * 2)
        self.assertIn("are in one shard", reassign({0: wish, 128: wish[::-1]}, "error_message")[0])
        self.assertEqual(reassign({0: wish, 1: wish[::-1], 2: None}), [0, 0, NONE_IN_PROGRESS])
        elect = lambda: kafka_requests.found(self.ask(two, "ElectLeaders", 2, topic="wide", partitions=[0]), "error_code")[-1]
        self.assertTrue(any(elect() in (0, NOT_NEEDED) for _ in range(3)), "each waits 4 s, and a stall begins the lender's 3 s anew")
        wanted = [{0: wish[0], 1: wish[-1]}.get(at % 128, leader) for at, leader in enumerate(before)]
        self.assertEqual(self.leaders(two, "wide"), wanted)
        self.assertEqual(self.ask(two, "Metadata", 9, name="wide").topics[0].partitions[128].replica_nodes, wish)

        preferred = next(node for node in nodes if node.id == wish[0])
        self.assertEqual(preferred.stop(), 0)
        two, = itertools.islice((node for node in nodes if node is not preferred), 1)
        eventually(lambda: elect() == NOT_AVAILABLE)
        eventually(lambda: self.ask(two, "ElectLeaders", 2, topic_partitions=None).error_code == NOT_AVAILABLE)
        self.start(preferred)
        eventually(lambda: self.leaders(two, "wide")[0] == preferred.id)


class ComingHome(SpreadCase):
    def test_a_subscriber_gets_all_that_is_sent_behind_its_suback(self):
        one, two, three = nodes = self.formed()
        topic = self.created(nodes, "feed")
        with self.load(nodes, topic, enable_idempotence=True) as sent:
            for names in ("feed/#", "#"):
                self.is_spread(topic, *nodes)
                device = Mqtt(three.ports["mqtt"])
                device.subscribe(names)
                owed = set(range(len(sent), len(sent) + 100))
                while owed:
                    owed.discard(int(device.next()[1]))
                self.assertEqual(set(self.leaders(one, topic)), {node.id for node in nodes})
                device.close()
        self.has_each_once(two, topic, sent)

    def test_the_command_that_consumes_follows_its_partitions(self):
        one, *_ = nodes = self.formed()
        topic = self.created(nodes, "feed")
        command = [one.binary, "consume", topic, "--broker", f"{HOST}:{one.ports['http']}", "-n", str(1 + PARTITIONS), "-f", "%v\n"]
        reader = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(reader.kill)
        self.fill(one, topic, ["before"])
        self.assertEqual(reader.stdout.readline(), "before\n")
        one.braid("settings", "set", "cluster.spread_leaders", "false")
        self.is_spread(topic, one)
        for partition in range(PARTITIONS):
            self.fill(one, topic, ["after"], "-p", partition)
        self.assertEqual((reader.wait(PATIENCE_S), reader.stdout.read().split()), (0, ["after"] * PARTITIONS))

    def test_a_topic_that_is_made_behind_a_subscription_passes_nobody_by(self):
        one, two, three = self.formed("kafka.default_partitions=3")
        device = Mqtt(one.ports["mqtt"])
        for number in range(6):
            device.subscribe(f"new{number}/#")
            self.fill(two, f"new{number}", ["first"], "-p", number % 3)
            self.assertEqual(device.next()[1], "first")

    def test_other_protocols_transactions_and_share_groups_move_no_leader(self):
        one, two, three = nodes = self.formed("kafka.group_share_heartbeat_interval=200ms")

        def publish(topic):
            device = Mqtt(two.ports["mqtt"])
            for number in range(60):
                device.publish(f"{topic}/{number}", "x")

        def transact(topic):
            producer = confluent_kafka.Producer(kafka_settings(nodes, transactional_id="bank"))
            producer.init_transactions(PATIENCE_S)
            producer.begin_transaction()
            for partition in range(PARTITIONS):
                producer.produce(topic, "x", partition=partition)
            producer.commit_transaction(PATIENCE_S)

        def stream(topic):
            for partition in range(PARTITIONS):
                self.fill(one, topic, ["x"], "-p", partition)
            channel = amqp_channel(three)
            channel.basic_qos(prefetch_count=10)
            self.assertEqual(len(list(itertools.islice(channel.consume(topic, arguments={"x-stream-offset": "first"}), PARTITIONS))), PARTITIONS)
            channel.connection.close()

        def share(topic):
            consumer, got = confluent_kafka.ShareConsumer(kafka_settings(nodes, group_id="g", fetch_wait_max_ms=50)), set()
            consumer.subscribe([topic])
            with self.load(nodes, topic):
                eventually(lambda: got.update(each.partition() for each in consumer.poll(0.1) if not each.error()) or len(got) == PARTITIONS)
            consumer.close()

        topics = {use: self.created(nodes, use.__name__) for use in (publish, transact, stream, share)}
        for use, topic in topics.items():
            with self.subTest(topic):
                before = self.places(one, topic)
                use(topic)
                self.assertEqual(self.places(one, topic), before)
                eventually(lambda: self.records(three, topic))  # a commit is answered before its markers

    def test_a_backup_has_what_borrowers_have_acknowledged(self):
        one, *_ = nodes = self.formed()
        topic, folder = self.created(nodes, "orders"), self.enterContext(tempfile.TemporaryDirectory())
        with self.load(nodes, topic, enable_idempotence=True) as sent:
            pass
        places = self.places(one, topic)
        one.braid("backup", f"{folder}/copy")
        self.assertEqual(self.places(one, topic), places)
        alone = self.node(9)
        done = run(alone.binary, "restore", f"{folder}/copy", "--set", f"storage.path={alone.data}")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.has_each_once(self.start(alone)[0], topic, sent)
