# Braid, Apache-2.0.
"""A backup through any node has all shards of a cluster as they were at one moment, and restores onto one node."""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import random
import re
import tempfile
import threading

import confluent_kafka

from broker import eventually
from cluster_apart_test import ApartCase
from cluster_clients import PERSISTENT, amqp_channel, drained, kafka_settings
from tls_case import PATIENCE_S

PARTITIONS, STAGES = 10, 6


class Load:
    """Three writers. Each counts what has been acknowledged to it."""

    def __init__(self, nodes):
        self.nodes, self.over = nodes, threading.Event()
        self.acknowledged = dict.fromkeys(("chain", "transactions", "letters"), 0)

    def numbers(self, name):
        for number in itertools.takewhile(lambda _: not self.over.is_set(), itertools.count()):
            yield number
            self.acknowledged[name] = number + 1

    def chain(self):
        """Each number goes to the next partition when the one before it is acknowledged."""
        producer = confluent_kafka.Producer(kafka_settings(self.nodes, linger_ms=0, enable_idempotence=True))
        for number in self.numbers("chain"):
            producer.produce("chain", str(number), partition=number % PARTITIONS)
            assert producer.flush(PATIENCE_S) == 0

    def transactions(self):
        """Each writes its number to all partitions. Every third is aborted."""
        producer = confluent_kafka.Producer(kafka_settings(self.nodes, linger_ms=0, transactional_id="books"))
        producer.init_transactions(PATIENCE_S)
        for number in self.numbers("transactions"):
            producer.begin_transaction()
            for partition in range(PARTITIONS):
                producer.produce("books", str(number), partition=partition)
            assert producer.flush(PATIENCE_S) == 0
            (producer.commit_transaction if number % 3 else producer.abort_transaction)(PATIENCE_S)

    def letters(self):
        """Each message expires in one queue after the other, until it reaches the last."""
        channel = amqp_channel(self.nodes[-1])
        for number in self.numbers("letters"):
            channel.basic_publish("", "stage-0", str(number), PERSISTENT)

    @contextlib.contextmanager
    def running(self):
        with concurrent.futures.ThreadPoolExecutor() as threads:
            writers = [threads.submit(getattr(self, name)) for name in self.acknowledged]
            try:
                yield
            finally:
                self.over.set()
            for writer in writers:
                writer.result()

    def await_more(self):
        before = dict(self.acknowledged)
        eventually(lambda: all(self.acknowledged[name] > count + 10 for name, count in before.items()),
                   self.acknowledged)
        return dict(self.acknowledged)


def restore_as_founder(node, backup):
    settings = (*node.settings, f"listeners.cluster.port={node.ports['cluster']}")
    return node.on_data("restore", backup, "--new-cluster", *(word for each in settings for word in ("--set", each)))


class Backup(ApartCase):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def restored(self, backup, *settings):
        node = self.node(9, *settings)
        done = node.on_data("restore", backup)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return self.start(node)[0]

    def check_whole(self, node, acknowledged):
        chain = sorted(map(int, self.records(node, "chain")))
        self.assertGreaterEqual(len(chain), acknowledged["chain"])
        self.assertEqual(chain, list(range(len(chain))))

        # A new transaction is readable only when all that the restore found open have ended.
        producer = confluent_kafka.Producer(kafka_settings([node], transactional_id="after"))
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        for partition in range(PARTITIONS):
            producer.produce("books", "-1", partition=partition)
        producer.commit_transaction(PATIENCE_S)
        eventually(lambda: self.records(node, "books").count("-1") == PARTITIONS)
        books = collections.Counter(int(each) for each in self.records(node, "books") if each != "-1")
        last = max(*books, acknowledged["transactions"] - 1)
        self.assertEqual(books, {number: PARTITIONS for number in range(last + 1) if number % 3})

        channel = amqp_channel(node)
        letters = set()

        def has_all_letters():
            letters.update(map(int, iter(lambda: channel.basic_get(f"stage-{STAGES}", auto_ack=True)[2], None)))
            return len(letters) >= acknowledged["letters"] and letters == set(range(len(letters)))

        eventually(has_all_letters, lambda: set(range(max(acknowledged["letters"], *letters))) - letters)

    def test_a_backup_under_transactions_and_dead_lettering_restores_whole(self):
        nodes = self.five()
        self.assertLess(max(each["keeps"] for each in nodes[0].status()["nodes"]), 256)
        for topic in ("chain", "books"):
            nodes[0].braid("topic", "create", topic, "--partitions", PARTITIONS)
        channel = amqp_channel(nodes[0])
        for stage in range(STAGES):
            channel.queue_declare(f"stage-{stage}", durable=True, arguments={
                "x-message-ttl": 20, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"stage-{stage + 1}"})
        channel.queue_declare(f"stage-{STAGES}", durable=True)

        load, backups = Load(nodes), []
        with load.running():
            for node in random.sample(nodes, len(nodes)):
                backups.append((self.folder / f"through-{node.id}", load.await_more()))
                node.braid("backup", backups[-1][0])
            load.await_more()
        self.assertLess(max(each["keeps"] for each in nodes[0].status()["nodes"]), 256)
        self.assertGreater(len(set(self.leaders(nodes[0], "chain"))), 2)
        for node in nodes:
            node.kill()

        for backup, acknowledged in backups[1:]:
            with self.subTest(backup=backup.name):
                node = self.restored(backup)
                self.check_whole(node, acknowledged)
                node.braid("health")
                node.stop()

        backup, acknowledged = backups[0]
        first, *others = self.seeds()
        self.assertIn("on its first seed", restore_as_founder(others[0], backup).stderr)
        self.assertIn("needs cluster.seeds", first.on_data("restore", backup, "--new-cluster").stderr)
        others[0].launch()
        done = restore_as_founder(first, backup)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        others[0].says("waiting for")
        self.start(first, others[1])
        self.whole(first, *others)
        first.kill()
        self.serving(*others)
        self.check_whole(others[0], acknowledged)
        self.whole(*self.start(first), *others)

    def test_logs_keep_their_starts_their_age_and_their_shared_bodies(self):
        one, two, three = nodes = self.formed()
        self.created(nodes, "trimmed")
        self.fill(one, "trimmed", map(str, range(100)), "-p", 0)
        one.braid("topic", "create", "imported", "--partitions", 1, "--config", "retention.ms=3600000")
        one.braid("topic", "create", "fleeting", "--partitions", 1)
        producer = confluent_kafka.Producer(kafka_settings(nodes))
        for topic in ("imported", "fleeting"):
            producer.produce(topic, "old", timestamp=1000)
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        channel, queues = amqp_channel(two), [f"copy-{number}" for number in range(200)]
        for queue in queues:
            channel.queue_declare(queue, durable=True)
            channel.queue_bind(queue, "amq.fanout")
        bodies = [random.randbytes(50_000).hex() for _ in range(10)]
        for body in bodies:
            channel.basic_publish("amq.fanout", "", body, PERSISTENT)
        one.braid("topic", "trim", "trimmed", "--partition", 0, "--before", 60, "-y")
        three.braid("backup", self.folder / "copy")

        node = self.restored(self.folder / "copy", "storage.retention_check_interval=100ms")
        self.assertLess(node.figure("journal_bytes"), len(queues) * sum(map(len, bodies)) / 4)
        for _ in range(2):
            self.assertEqual(self.records(node, "trimmed"), [str(number) for number in range(60, 100)])
            node.kill()
            node.start()
        for queue in random.sample(queues, 5):
            self.assertEqual(drained(amqp_channel(node), queue), bodies)
        node.braid("topic", "alter", "fleeting", "--config", "retention.ms=1")
        eventually(lambda: not self.records(node, "fleeting"))
        self.assertEqual(self.records(node, "imported"), ["old"])

    def test_a_backup_shows_progress_fetches_only_what_is_new_and_is_checked_by_the_restore(self):
        one, two, three = nodes = self.formed("storage.file_bytes=4MiB", "topic_defaults.max_message_bytes=1MiB")
        self.fill_each(nodes, "bulky", "x" * 100_000, 2)
        copy = self.folder / "copy"
        first = two.tries("backup", copy, "--progress", "-o", "json")
        percents = [int(each) for each in re.findall(r"^backing up: .* of .* \((\d+)%\)$", first.stderr, re.M)]
        self.assertEqual((first.returncode, percents, percents[-1]), (0, sorted(set(percents)), 100), first.stderr)
        self.assertGreater(len(percents), 5)
        self.assertEqual(three.tries("backup", copy).stderr, "")
        # Files that were just filled still get their footers.
        eventually(lambda: one.braid("backup", copy)["new_bytes"] < json.loads(first.stdout)["new_bytes"] / 10)

        one.kill()
        self.fill(two, "late", ["kept"])
        two.braid("backup", copy)
        files = json.loads((copy / "manifest.json").read_text())["files"]
        block = next(copy.glob("blocks/*/" + max((each for each in files if each["name"].endswith(".journal")),
                                                key=lambda each: each["bytes"])["blocks"][0]))
        content, node = block.read_bytes(), self.node(9)
        block.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        self.assertIn("is damaged", node.on_data("restore", copy).stderr)
        self.assertRaises(RuntimeError, node.start)
        block.write_bytes(content)
        self.assertIn("(100%)", node.on_data("restore", copy, "--progress").stderr)
        node.start()
        self.assertEqual((len(self.records(node, "bulky")), self.records(node, "late")), (2 * 128, ["kept"]))

    def test_a_backup_is_refused_while_a_shard_has_no_quorum_and_the_last_one_stays(self):
        one, two, three, four, five = self.five()
        self.fill(one, self.placed(one, "orders", [four, five, two]), ["kept"])
        copy = self.folder / "copy"
        one.braid("backup", copy)
        manifest = (copy / "manifest.json").read_text()
        four.kill()
        five.kill()
        refused = one.tries("backup", copy)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("cannot start a backup", refused.stderr)
        self.assertEqual((copy / "manifest.json").read_text(), manifest)
        self.assertEqual(self.records(self.restored(copy), "orders"), ["kept"])
