# Braid, Apache-2.0.
"""`braid cluster recover` takes the longest log of each shard among the survivors, and says what may be lost."""
import hashlib
import re
import resource
import subprocess

from cluster_apart_test import ApartCase
from cluster_clients import PERSISTENT, amqp_channel, drained


def fingerprint(*nodes):
    return {path: (path.stat().st_mtime_ns, hashlib.sha256(path.read_bytes()).digest())
            for node in nodes for path in node.data.rglob("*") if path.is_file()}


def from_each(*nodes):
    return [word for node in nodes for word in ("--from", node.data)]


def shards_that(verdict, report):
    listed = re.search(rf"^{verdict}.*\((.*)\)$", report, re.M)
    ranges = [each.split("-") for each in listed[1].split(", ")] if listed else []
    return {shard for each in ranges for shard in range(int(each[0]), int(each[-1]) + 1)}


class Recover(ApartCase):
    def recovered(self, *survivors):
        """Returns a running node that was built from these, and the command's report."""
        node, before = self.node(9), fingerprint(*survivors)
        done = node.on_data("cluster", "recover", "--force", *from_each(*survivors))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(fingerprint(*survivors), before)
        return self.start(node)[0], done.stdout

    def in_partition(self, node, topic, partition):
        return self.kcat(node, "-C", "-e", "-q", "-t", topic, "-p", partition).split()

    def test_three_nodes_recover_from_one_survivor_and_lose_nothing_with_two(self):
        one, two, behind = nodes = self.formed()
        self.fill(one, self.created(nodes, "orders"), ["early"])
        behind.has_written("early")
        behind.kill()
        late = [f"late-{number}" for number in range(30)]
        self.fill(one, "orders", [f"{value}:{value}" for value in late], "-K", ":")
        self.fill(one, "unheard", ["new"])
        channel = amqp_channel(one)
        channel.queue_declare("jobs", durable=True)
        channel.basic_publish("", "jobs", "job", PERSISTENT)
        one.kill()
        two.kill()

        for survivors in ((behind, two), (two, behind), (two,)):
            with self.subTest(survivors=[node.id for node in survivors]):
                node, report = self.recovered(*survivors)
                verdict = "complete" if len(survivors) == 2 else "may have lost their end"
                self.assertIn(f"{verdict}: 256 shards", report)
                self.assertEqual(sorted(self.records(node, "orders")), sorted(["early", *late]))
                self.assertEqual(self.records(node, "unheard"), ["new"])
                self.assertEqual(drained(amqp_channel(node), "jobs"), ["job"])
                node.stop()

        in_place = behind.on_data("cluster", "recover", "--force")
        self.assertEqual(shards_that("may have lost their end", in_place.stdout), set(range(256)))
        behind.settings.remove(self.seed_list)
        behind.start()
        self.assertEqual(self.records(behind, "orders"), ["early"])

    def test_five_nodes_recover_from_two_survivors_and_grow_again(self):
        one, two, three, four, five = nodes = self.five()
        topic = self.placed(one, "orders", [one, four, five], [one, two, four], [two, three, five], [one, two, three])
        shards = [each["shard"] for each in one.braid("topic", "partitions", topic)]
        for partition in range(4):
            self.fill(one, topic, [f"early-{partition}"], "-p", partition)
        four.has_written("early-1")
        five.has_written("early-2")
        four.kill()
        for partition in (0, 1):
            self.fill(one, topic, [f"late-{partition}"], "-p", partition)
        for node in nodes:
            node.kill()

        alone = five.on_data("cluster", "recover")
        self.assertEqual(alone.returncode, 1)
        self.assertIn("name all with --from", alone.stderr)
        self.assertIn(shards[1], shards_that("lost, because", alone.stdout))

        node, report = self.recovered(four, five)
        truncated, lost = shards_that("may have lost their end", report), shards_that("lost, because", report)
        self.assertEqual([(shard in truncated, shard in lost) for shard in shards],
                         [(False, False), (True, False), (True, False), (False, True)], report)
        expected = [["early-0", "late-0"], ["early-1"], ["early-2"], []]
        self.assertEqual([self.in_partition(node, topic, partition) for partition in range(4)], expected)

        token = "cluster.join_token=" + node.braid("cluster", "join-token")["token"]
        others = self.start(self.node(7, token), self.node(8, token))
        self.whole(node, *others)
        for partition in range(4):
            self.fill(others[0], topic, ["new"], "-p", partition)
        self.assertEqual([self.in_partition(others[1], topic, partition) for partition in range(4)],
                         [[*each, "new"] for each in expected])

    def test_bad_input_and_a_full_disk_change_no_survivor(self):
        one, two, three = nodes = self.formed()
        self.fill_each(nodes, "bulky", "x" * 100_000)
        stranger, node = self.start(self.node(4))[0], self.node(9)

        def refusal(*words, on=node):
            done = on.on_data("cluster", "recover", *words)
            self.assertNotEqual(done.returncode, 0, done.stdout)
            return done.stderr

        self.assertIn("in use by another process", refusal("--force", *from_each(one)))
        for each in (*nodes, stranger):
            each.kill()
        self.assertIn("not the data directory of a cluster's node", refusal("--force", *from_each(one, stranger)))
        stranger.start()
        stranger.braid("cluster", "join-token")
        stranger.kill()
        before = fingerprint(*nodes)
        self.assertIn("different clusters", refusal("--force", *from_each(one, stranger)))
        self.assertIn("twice", refusal("--force", *from_each(one, one)))
        self.assertIn("cannot be opened", refusal("--force", "--from", node.directory / "missing"))
        self.assertIn("overlap", refusal("--force", *from_each(one, two), on=one))
        self.assertIn("is not empty", refusal("--force", *from_each(one, two), on=three))
        self.assertIn("add --force", refusal(*from_each(one, two)))
        self.assertFalse(node.data.exists())

        command = [node.binary, "cluster", "recover", "--force", *from_each(one, two),
                   "--set", f"storage.path={node.data}"]
        full = subprocess.run(command, capture_output=True, text=True, check=False,
                              preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (2 << 20, 2 << 20)))
        self.assertEqual(full.returncode, 1)
        self.assertIn("cannot write the journals", full.stderr)
        self.assertRaises(RuntimeError, node.start)
        self.assertEqual(fingerprint(*nodes), before)
        again = node.on_data("cluster", "recover", "--force", "--progress", *from_each(one, two))
        self.assertIn("(100%)", again.stderr)
        self.assertEqual(len(self.records(self.start(node)[0], "bulky")), 128)

    def test_damaged_records_come_from_another_survivor_or_are_named(self):
        one, two, three = nodes = self.formed()
        one.braid("topic", "create", "orders", "--partitions", 1)
        for value in ("before", "victim", "after"):
            self.fill(one, "orders", [value])
        for node in nodes:
            node.has_written("after")
        for node in nodes:
            node.kill()
        journal = next(path for path in two.data.glob("journal/*/*.journal") if b"victim" in path.read_bytes())
        journal.write_bytes(journal.read_bytes().replace(b"victim", b"broken"))

        self.assertEqual(self.records(self.recovered(two, three)[0], "orders"), ["before", "victim", "after"])
        node = self.node(9)
        self.assertIn("skipping offsets 1 to 1", node.on_data("cluster", "recover", "--force", *from_each(two)).stderr)
        self.assertEqual(self.records(self.start(node)[0], "orders"), ["before", "after"])
