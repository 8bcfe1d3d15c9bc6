# Braid, Apache-2.0.
#
# Bytes go bad in the journal of one node, and are fetched from another: when a reader meets them, or nobody does.
# And a catalog that cannot be written.
import concurrent.futures
import os
import re
import resource
import socket
import subprocess
import time
import unittest

import confluent_kafka

from broker import HOST, eventually
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel, drained, kafka_settings
from kafka_requests import ask
from secured import Mqtt
from tls_case import PATIENCE_S


def spoil(node, word):
    for path in node.data.glob("journal/*/*.journal"):
        with open(path, "r+b") as file:
            for found in re.finditer(word.encode(), file.read()):
                file.seek(found.start())
                file.write(b"?")


class Damage(ShardsCase):
    def test_damage_is_repaired_from_another_replica(self):
        first, *others = nodes = self.formed("cluster.spread_leaders=false")  # so that it can say who reads
        one = min(others, key=lambda node: node.id)
        self.fill(first, "kept", ["precious"])
        time.sleep(1)  # who knows that all is committed stops with a checkpoint, and does not read it at its start
        self.assertEqual(one.stop(), 0)
        spoil(one, "precious")
        self.start(one)
        # Nobody knows before it is read, and only a leader reads.
        self.whole(*nodes)
        eventually(lambda: one.tries("partition", "transfer", one.id, "-y").returncode == 0, "it is in sync")
        self.serving(one)
        self.whole(*nodes)
        consumer = confluent_kafka.Consumer(kafka_settings(nodes, group_id="g"))
        consumer.assign([confluent_kafka.TopicPartition("kept", 0, 0)])
        eventually(lambda: (got := consumer.poll(1)) is not None and got.value() == b"precious")
        consumer.close()
        eventually(lambda: re.search("is repaired from another replica|gets a snapshot transfer", one.text()), one.text)
        eventually(lambda: one.probe("/healthz") == 200, lambda: one.tries("health").stderr)
        self.only_with_what_it_has(one, self.whole(*nodes))
        self.assertEqual(self.records(one, "kept"), ["precious"])

    SCRUBBING = ("storage.scrub_interval=1s", "storage.tail_cache_bytes=0")

    def test_what_nobody_reads_is_repaired_at_each_node_in_turn(self):
        one, *_ = nodes = self.formed(*self.SCRUBBING)
        one.braid("topic", "create", "kept", "--partitions", 3)
        channel, words = amqp_channel(one), [f"precious{number}" for number in range(4)]
        channel.queue_declare("kept", durable=True)
        for body in ("x" * 200_000, words[3]):  # the second is beyond a round's first read
            channel.basic_publish("", "kept", body, PERSISTENT)
        for partition in range(3):
            self.fill(one, "kept", [words[partition]], "-p", partition)
        for node in reversed(nodes):
            for word in words:
                node.has_written(word)
            spoil(node, "precious")
            for word in words:
                node.has_written(word)
            self.whole(*nodes)
        self.only_with_what_it_has(one, nodes)
        self.assertEqual(sorted(self.records(one, "kept")) + drained(amqp_channel(one), "kept")[1:], words)

    def test_nothing_is_lost_that_one_node_can_read_and_no_client_notices(self):
        one, *_ = nodes = self.formed("storage.tail_cache_bytes=0")
        channel, words = amqp_channel(one), [f"precious{number}" for number in range(3)]
        session = lambda: Mqtt(one.ports["mqtt"], client_id="away", lasting=True, version=4)
        away = session()
        away.subscribe("news")
        away.close()
        for queue in ("east", "west"):
            channel.queue_declare(queue, durable=True)
            channel.queue_bind(queue, "amq.fanout")
        one.braid("topic", "create", "stamped", "--config", "message.timestamp.type=LogAppendTime")
        for word in words:
            channel.basic_publish("amq.fanout", "", word, PERSISTENT)
            Mqtt(one.ports["mqtt"]).publish("news", word)
            for topic in ("kept", "stamped"):
                self.fill(one, topic, [word], "-p", 0, "-X", "enable.idempotence=true")
        time.sleep(1)  # until the slowest has written all
        for node, sound in zip(nodes, words):
            spoil(node, "|".join(set(words) - {sound}))
        self.assertEqual([self.records(one, topic) for topic in ("kept", "stamped")], [words] * 2)
        self.assertEqual([drained(channel.connection.channel(), queue) for queue in ("east", "west")], [words] * 2)
        back = session()
        self.assertEqual([back.next()[1] for _ in words], words)
        for node in self.whole(*nodes):
            eventually(lambda: node.probe("/healthz") == 200, lambda: node.tries("health").stderr)
            self.assertNotRegex(node.text(), "is damaged from offset|cannot be read")

    def test_compaction_does_not_thin_out_what_the_others_need_for_their_patches(self):
        one, *_ = nodes = self.formed("storage.tail_cache_bytes=0", "storage.retention_check_interval=2s")
        one.braid("topic", "create", "keys", "--partitions", 1)
        words = [f"precious{number}" for number in range(3)]
        for word in words:
            self.fill(one, "keys", [f"{word}:kept", "shared:old"], "-K:", "-X", "linger.ms=100")
        self.fill(one, "keys", ["shared:" + "x" * 500_000] * 10, "-K:")  # worth a file of its own
        for node, word in zip(nodes, words):
            node.has_written(word)
            spoil(node, word)
        one.braid("topic", "alter", "keys", "--config", "cleanup.policy=compact", "--config", "segment.ms=1")
        for node in nodes:
            node.says("repaired from another replica")
            self.assertNotIn("is damaged from offset", node.text())
        eventually(lambda: self.records(one, "keys")[:3] == ["kept"] * 3, "it is compacted")

    def test_the_third_node_goes_on_when_two_that_have_lost_entries_are_removed(self):
        one, *others = nodes = self.formed()
        self.fill(one, "kept", ["precious"])
        self.fill(one, "kept", ["later"])
        for node in nodes:
            node.has_written("later")
        for node in nodes:
            node.kill()
        for node in others:
            for path in node.data.glob("journal/*/*.journal"):  # with the entry's header
                path.write_bytes(re.sub(b"(?s).{150}precious", bytes(158), path.read_bytes()))
        for node in nodes:
            node.launch()
        for node in others:
            node.says("has lost entries")
        standing = lambda: sorted(each["shards"] for each in one.tells("node", "list")["nodes"])
        eventually(lambda: standing() == ["behind", "behind", "leader"], standing)
        for node in others:
            eventually(lambda: one.tries("node", "remove", node.id, "--force", "-y").returncode == 0, "it is removed")
        self.assertEqual(self.records(self.serving(one), "kept"), ["precious", "later"])

    def with_full_file(self, *settings, first=lambda node: None):
        """Nodes, the third, which is stopped, its file with "precious", and all records. Checkpoints have passed that file."""
        one, _, three = nodes = self.formed("storage.tail_cache_bytes=0", "storage.file_bytes=1MiB", "cluster.spread_leaders=false",
                                            "storage.retention_check_interval=100ms", "topic_defaults.max_message_bytes=512KiB", *settings)
        first(one)
        words = ["precious", *["x" * 500_000] * 10, "later"]
        for word in words:
            self.fill(one, "kept", [word], "-p", 0)
        three.has_written("later")
        time.sleep(1)
        self.assertEqual(three.stop(), 0)
        return nodes, three, next(path for path in three.data.glob("journal/*/*.journal") if b"precious" in path.read_bytes()), words

    def has_all(self, node, nodes, words):
        for word in ("the_last", "afterwards"):  # for a moment it passes for in sync while it copies
            self.fill(nodes[0], "kept", [word], "-p", 0)
            node.has_written(word)
            time.sleep(0.5)  # until it knows that this is committed
        self.only_with_what_it_has(node, self.whole(*nodes))
        self.assertEqual([len(each) for each in self.records(node, "kept") if each != "afterwards"],
                         [len(each) for each in (*words, "the_last")])

    def test_a_file_that_was_cut_short_is_fetched_behind_the_start(self):
        nodes, three, path, words = self.with_full_file()
        os.truncate(path, 100_000)
        self.start(three)
        three.says("is repaired from another replica")
        eventually(lambda: not path.exists(), "nothing lives in it")
        self.has_all(three, nodes, words)

    def test_all_of_a_missing_file_is_fetched_without_scrubbing_however_many_logs_it_had(self):
        def write_widely(node):
            node.braid("topic", "create", "wide", "--partitions", 2500)
            producer = confluent_kafka.Producer(kafka_settings([node]))
            for partition in range(2500):
                producer.produce("wide", f"wide{partition}.", partition=partition)
            self.assertEqual(producer.flush(PATIENCE_S), 0)

        def kept():
            return len(set(subprocess.getoutput(f"grep -ahos 'wide[0-9]*\\.' {three.data}/journal/*/*.journal").split()))

        _, three, *_ = self.with_full_file("node.loops=1", "storage.scrub_interval=0s", first=write_widely)
        max(three.data.glob("journal/*/*.journal"), key=lambda path: path.read_bytes().count(b"wide")).unlink()
        self.assertLess(kept(), 1400)
        self.start(three)
        eventually(lambda: kept() == 2500, kept)
        eventually(lambda: three.probe("/healthz") == 200, lambda: three.tries("health").stderr)

    def test_a_file_that_is_removed_under_a_node_is_written_anew(self):
        nodes, three, path, words = self.with_full_file()
        self.start(three)
        path.unlink()
        three.says("was removed; its live data is being rewritten")
        eventually(lambda: str(path) not in subprocess.getoutput(f"ls -l /proc/{three.process.pid}/fd"), "it is emptied")
        self.has_all(three, nodes, words)

    def test_scrubbing_finds_damage_to_an_index_that_its_last_round_has_read(self):
        nodes, three, path, words = self.with_full_file("storage.scrub_interval=5s")
        self.start(three)
        eventually(lambda: re.search(r"scrubbed: \d{7}", three.text()), "a round has read it")
        os.truncate(path, path.read_bytes().rindex(b"x" * 1000) + 1001)  # behind the last record
        three.says("is repaired from another replica")
        eventually(lambda: not path.exists(), "nothing lives in it")
        self.has_all(three, nodes, words)

    def test_the_first_of_two_nodes_repairs_from_the_second(self):
        one, = self.start(self.node(1, "storage.tail_cache_bytes=0"))
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        eventually(lambda: two.figure_of_shards("followed") == 256)
        self.fill(one, "kept", ["precious"])
        two.has_written("precious")
        spoil(one, "precious")
        self.assertEqual(self.records(one, "kept"), ["precious"])

    def test_a_node_whose_copy_lacks_records_is_not_healthy_until_that_is_accepted(self):
        one, = self.start(self.node(1, "storage.tail_cache_bytes=0"))
        for word in ("precious", "later"):
            self.fill(one, "kept", [word], "-p", 0)
        spoil(one, "precious")
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        two.has_written("later")
        time.sleep(1.5)  # other damage is forgotten within a second of its repair
        self.assertRegex(str(two.status()["own_problems"]), "topic kept, .* 0 to 0 could not be fetched from any replica")
        two.braid("health", "accept")
        self.assertEqual(two.status()["own_problems"], [])

    def test_no_copy_is_given_up_for_it_while_the_majority_needs_it(self):
        one, two, three = self.formed(*self.SCRUBBING)
        self.fill(one, "kept", ["precious"])
        two.has_written("precious")
        two.says("has been scrubbed")
        three.kill()
        eventually(lambda: two.status()["state"] == "degraded")
        spoil(two, "precious")
        time.sleep(3)
        self.assertNotIn("damaged", two.text())
        self.start(three)
        two.says("is repaired from another replica")

    def test_a_job_that_cleans_up_logs_on_all_nodes_does_not_end_the_cluster_at_the_next_power_cut(self):
        one, *_ = nodes = self.formed("cluster.spread_leaders=false")
        self.fill(one, "before", ["before"])
        (one.data / "catalog.log.new").mkdir()
        for node in nodes:
            (node.data / "catalog.log").unlink()
        one.says("cannot be written again yet")
        self.assertIn("cannot be written again yet", one.tries("health").stderr)
        self.fill(one, "meanwhile", ["meanwhile"])
        (one.data / "catalog.log.new").rmdir()
        for node in nodes:
            node.says("has been written again")
            (node.data / "catalog.votes").unlink()
        for node in nodes:
            node.says("catalog.votes was removed, and has been written again")
        self.whole(*nodes)
        self.fill(one, "behind", ["behind"])
        for node in nodes[1:]:
            node.kill()
        (one.data / "catalog.log").unlink()
        self.assertEqual(one.stop(), 0)
        leader = self.serving(*self.whole(*self.start(*nodes)))
        for name in ("before", "meanwhile", "behind"):
            self.assertEqual(self.records(leader, name), [name])
        for node in nodes:
            self.assertNotIn("have lost what this node had acknowledged", node.text())

    @unittest.skipIf(os.environ.get("BRAID_OPTIMIZED") == "0", "without a pipe UBSan takes every vptr for invalid")
    def test_a_node_that_has_to_start_anew_without_descriptors_ends_with_a_sentence(self):
        one, *_ = self.formed("cluster.spread_leaders=false")
        self.fail_a_write(one, lambda: resource.prlimit(one.process.pid, resource.RLIMIT_NOFILE, (3, 3)))
        one.ends_with("cannot start: no event loop")

    def test_a_node_whose_catalog_has_failed_names_all_brokers_and_denies_no_topic(self):
        one, two, _ = nodes = self.formed("cluster.spread_leaders=false")
        connection = self.enterContext(socket.create_connection((HOST, two.ports["kafka"]), PATIENCE_S))
        named = lambda: sorted(each.node_id for each in ask(connection, "Metadata", 9, topics=[]).brokers)
        eventually(lambda: named() == [1, 2, 3])
        (two.data / "catalog.log.new").mkdir()
        resource.prlimit(two.process.pid, resource.RLIMIT_FSIZE, (16_000, resource.RLIM_INFINITY))
        # Not waited for: some seconds behind the failure the node hangs up instead.
        self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(one.tries, "topic", "create", "any")
        two.says("the catalog's storage has failed")
        resource.prlimit(two.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
        answer = ask(connection, "Metadata", 9, name="any", allow_auto_topic_creation=False)
        self.assertEqual(sorted(each.node_id for each in answer.brokers), [1, 2, 3])
        self.assertEqual(answer.topics[0].error_code, confluent_kafka.KafkaError.LEADER_NOT_AVAILABLE)  # the others have it
        self.assertEqual(two.probe("/readyz"), 503)
        (two.data / "catalog.log.new").rmdir()
        self.whole(*nodes)
