# Braid, Apache-2.0.
"""Mirrors of another Braid by its HTTP port and by Kafka's protocol, and of Apache Kafka."""

import json
import shutil
import signal
import subprocess
import time

import confluent_kafka
import pika
from broker import HOST, eventually
from confluent_kafka.admin import NewPartitions
from connect_kafka_test import ApacheKafka
from link_case import numbers
from mirror_case import MirrorCase
from tls_case import PATIENCE_S


class OfAnySource:
    def test_records_keep_their_offsets_and_transactions_their_outcome(self):
        self.create(self.origin, "t.records", 3, **{"retention.ms": "987654321"})
        self.create(self.origin, "other")
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            records = [{"key": f"k{n}", "value": codec * n, "headers": [("h", b"\xff")]} for n in range(50)]
            self.produce(
                self.origin, "t.records", [*records, {"key": "gone", "value": None}], {"compression.type": codec}
            )
        self.transaction(self.origin, "a", "t.records", ["aborted"]).abort_transaction(PATIENCE_S)
        self.transaction(self.origin, "b", "t.records", ["committed"]).commit_transaction(PATIENCE_S)
        self.mirror(topics=r"t\.records.*")
        self.assert_equal_logs("t.records")
        self.assertEqual(self.copy.topics(), {"t.records"})
        self.assertEqual(self.copy.get("/api/v1/topics/t.records")["settings"]["retention.ms"]["value"], "987654321")

        self.admin(self.origin).create_partitions([NewPartitions("t.records", 4)])["t.records"].result(PATIENCE_S)
        self.create(self.origin, "t.records.later")
        for topic, partition in (("t.records", 3), ("t.records.later", 0)):
            self.produce(self.origin, topic, numbers(0, 5), partition=partition)
            self.assert_equal_logs(topic)
        self.status(
            lambda it: (it["state"], it["lag_records"]) == ("following", 0) and it["newest_record_age_seconds"] < 60
        )

    def test_the_gaps_of_compaction_and_a_later_start_are_kept(self):
        hasty = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01"}
        self.create(self.origin, "t.compact", **hasty)
        self.create(self.origin, "t.trimmed")
        self.produce(self.origin, "t.trimmed", numbers(0, 10), {"linger.ms": 200})
        start = confluent_kafka.TopicPartition("t.trimmed", 0, 4)
        self.admin(self.origin).delete_records([start])[start].result(PATIENCE_S)
        self.produce(
            self.origin, "t.compact", [{"key": str(n % 5 if n else "first"), "value": str(n)} for n in range(200)]
        )

        def is_compacted():
            self.produce(self.origin, "t.compact", [{"key": str(time.time()), "value": "rolls"}])
            return self.read(self.origin, "t.compact")[1].offset() > 100

        eventually(is_compacted, timeout_s=90, pause_s=0.3)
        self.mirror(topics=r"t\.(compact|trimmed)")
        self.assert_equal_logs("t.compact")
        self.assert_equal_logs("t.trimmed")
        self.assertEqual(self.copy.get("/api/v1/topics/t.trimmed")["partitions"][0]["log_start"], 4)

    def test_group_offsets_follow_but_never_pass_the_copy_or_go_back(self):
        self.create(self.origin, "t.groups")
        self.create(self.origin, "unrelated")
        self.produce(self.origin, "t.groups", numbers(0, 10))
        for group, topic, offset in (
            ("g", "t.groups", 4),
            ("far", "t.groups", 1000),
            ("g", "unrelated", 0),
            ("not", "t.groups", 1),
        ):
            self.commit(self.origin, group, topic, offset)
        self.mirror("--groups", "g|far", topics=r"t\.groups")
        self.copy.braid("mirror", "sync", "m")
        self.assertEqual([self.committed(self.copy, group, "t.groups") for group in ("g", "far", "not")], [4, 10, -1])
        self.commit(self.copy, "g", "t.groups", 8)
        self.copy.restart(by_force=True)
        self.status(lambda it: it["last_sync"])
        self.assertEqual(self.committed(self.copy, "g", "t.groups"), 8)

    def test_a_recreated_topic_stops_and_starts_again_when_its_copy_is_deleted(self):
        self.create(self.origin, "t.again")
        self.produce(self.origin, "t.again", ["old"])
        self.mirror(topics=r"t\.again")
        self.assert_equal_logs("t.again")
        self.admin(self.origin).delete_topics(["t.again"])["t.again"].result(PATIENCE_S)
        self.error_says("no such topic")
        self.create(self.origin, "t.again")
        self.produce(self.origin, "t.again", ["new", "newer"])
        self.assertEqual(self.error_says("created again")["state"], "stopped")
        self.assert_values(self.copy, "t.again", ["old"])
        eventually(lambda: "the mirror m is stopped" in self.health(self.copy), lambda: self.health(self.copy))
        self.assertIn('braid_extension_mirrors_failing{mirror="m"} 1', self.copy.metrics())
        self.assertIn("only a failover", self.copy.tries("mirror", "promote", "m").stderr)
        self.copy.braid("topic", "delete", "t.again", "--yes")
        self.status(lambda it: it["state"] == "following")
        self.assert_equal_logs("t.again")

    def test_promotion_waits_for_an_open_transaction(self):
        self.create(self.origin, "t.promoted")
        open_one = self.transaction(self.origin, "c", "t.promoted", ["late"])
        self.mirror(topics=r"t\.promoted")
        self.status(lambda it: it["topics"])
        self.copy.tries("mirror", "promote", "m", "--timeout", "100ms")
        self.error_says("transaction is still open")
        open_one.commit_transaction(PATIENCE_S)
        self.assertEqual(self.copy.braid("mirror", "promote", "m")["state"], "promoted")
        # The new producers can have the ids that the source's had.
        for value in "abc":
            self.produce(self.copy, "t.promoted", [value])
        self.assert_values(self.copy, "t.promoted", ["late", "a", "b", "c"])


class OfApacheKafka(OfAnySource, MirrorCase):
    @classmethod
    def setUpClass(cls):
        cls.origin = ApacheKafka("log.cleaner.backoff.ms=200")
        cls.origin.host = HOST
        cls.addClassCleanup(cls.origin.end)

    def setUp(self):
        super().setUp()
        self.copy = self.broker()

    def source_url(self):
        return self.kafka_url(self.origin)


class OfBraid(OfAnySource):
    def setUp(self):
        super().setUp()
        self.origin, self.copy = self.start(self.node(1, "storage.retention_check_interval=100ms"), self.node(1))

    def with_stale_disk(self):
        """The source goes back to a copy of its disk that lacks the last five records."""
        self.create(self.origin, "t")
        self.produce(self.origin, "t", numbers(0, 5))
        self.assertEqual(self.origin.stop(), 0)
        shutil.copytree(self.origin.data, self.origin.directory / "earlier")
        self.start(self.origin)
        self.produce(self.origin, "t", numbers(5, 10))
        self.mirror()
        self.assert_equal_logs("t")
        self.copy.kill()
        self.origin.kill()
        shutil.rmtree(self.origin.data)
        (self.origin.directory / "earlier").rename(self.origin.data)
        self.start(self.origin)

    def test_a_source_that_has_lost_its_end_stops_the_mirror(self):
        self.with_stale_disk()
        self.start(self.copy)
        self.assertIn("lost the end", self.status(lambda it: it["state"] == "stopped")["error"])

    def test_a_source_that_has_lost_its_end_and_grown_again_stops_the_mirror(self):
        self.with_stale_disk()
        self.produce(self.origin, "t", numbers(100, 120))
        self.start(self.copy)
        self.assertIn("other records", self.status(lambda it: it["state"] == "stopped")["error"])
        self.assert_values(self.copy, "t", numbers(0, 10))

    def test_acls_of_mirrored_topics_and_groups_follow_and_grant_nothing_else(self):
        def acls():
            return {
                (it["effect"], it["subject"], it["verb"], it["resource"])
                for it in self.copy.get("/api/v1/rules")["rules"]
            }

        self.create(self.origin, "t")
        self.commit(self.origin, "g", "t", 0)
        own = ("allow", "user:eve", "read", "topic:t")
        self.copy.braid("acl", *own)
        for acl in (
            own,
            ("allow", "user:ada", "read", "topic:*"),
            ("deny", "*", "write", "topic:t"),
            ("allow", "role:r", "read", "group:g*"),
            ("allow", "user:ada", "alter", "cluster"),
            ("allow", "user:ada", "write", "topic:u"),
            ("allow", "user:ada", "read", "group:h"),
        ):
            self.origin.braid("acl", *acl)
        self.mirror()
        kept = {own, ("allow", "user:ada", "read", "topic:t"), ("allow", "role:r", "read", "group:g")}
        eventually(lambda: acls() == kept | {("deny", "*", "write", "topic:t")}, lambda: (acls(), self.status()))
        removed = [
            {"effect": "deny", "subject": "*", "verb": "write", "resource": "topic:t"},
            dict(zip(("effect", "subject", "verb", "resource"), own, strict=True)),
        ]
        self.http(self.origin, "POST", "/api/v1/rules", {"remove": removed})
        eventually(lambda: acls() == kept, acls)


class OfBraidByKafka(OfBraid, MirrorCase):
    def source_url(self):
        return self.kafka_url(self.origin)


class OfBraidByHttp(OfBraid, MirrorCase):
    def source_url(self):
        return self.url(self.origin)

    def test_no_protocol_can_write_a_mirrored_topic(self):
        self.create(self.origin, "t")
        self.produce(self.origin, "t", ["theirs"])
        self.mirror()
        self.assert_equal_logs("t")
        failures = []
        producer = confluent_kafka.Producer(self.kafka(self.copy))
        producer.produce("t", "x", on_delivery=lambda error, _: failures.append(error.code()))
        producer.flush(PATIENCE_S)
        self.assertEqual(failures, [confluent_kafka.KafkaError.INVALID_RECORD])
        self.transaction(self.copy, "refused", "t", ["x"]).abort_transaction(PATIENCE_S)
        self.assertIn("read-only until the mirror 'm'", self.copy.tries("produce", "t", input="x\n").stderr)
        self.assertIn("read-only", self.http(self.copy, "POST", "/api/v1/topics/t/messages", {"value": "x"})["detail"])
        command = [
            "mosquitto_pub",
            "-V",
            "5",
            "-q",
            "1",
            "-h",
            HOST,
            "-p",
            str(self.copy.ports["mqtt"]),
            "-t",
            "t/a",
            "-m",
            "x",
        ]
        self.assertIn("failed", subprocess.run(command, capture_output=True, text=True, check=False).stderr)
        with pika.BlockingConnection(pika.ConnectionParameters(HOST, self.copy.ports["amqp"])) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            self.assertRaises(pika.exceptions.AMQPError, channel.basic_publish, "amq.topic", "t.a", b"x")
        with pika.BlockingConnection(pika.ConnectionParameters(HOST, self.copy.ports["amqp"])) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.queue_declare("t", durable=True, arguments={"x-queue-type": "stream"})
            self.assertRaises(pika.exceptions.AMQPError, channel.basic_publish, "", "t", b"x")
        self.produce(self.origin, "t", ["theirs again"])
        self.assert_equal_logs("t")

    def test_a_topic_that_exists_here_is_left_alone(self):
        for node in (self.origin, self.copy):
            self.create(node, "t")
            self.produce(node, "t", [node.directory.name])
        self.mirror()
        self.error_says("exists here")
        self.produce(self.copy, "t", ["ours"])
        self.assert_values(self.copy, "t", [self.copy.directory.name, "ours"])

    def register(self, node, subject, field):
        schema = {"type": "record", "name": "R", "fields": [{"name": field, "type": "int", "default": 0}]}
        return self.http(node, "POST", f"/subjects/{subject}/versions", {"schema": json.dumps(schema)})["id"]

    def test_schemas_keep_their_ids_and_a_conflict_stops_the_mirror(self):
        self.create(self.origin, "t")
        for field in "ab":
            self.register(self.origin, "t-value", field)
        self.http(self.origin, "DELETE", "/subjects/t-value/versions/1")
        self.mirror()
        self.copy.braid("mirror", "sync", "m")
        for path in ("/schemas/ids/1", "/schemas/ids/2", "/subjects/t-value/versions"):
            self.assertEqual(self.copy.get(path), self.origin.get(path))
        self.assertEqual(
            (self.register(self.copy, "t-value", "ours"), self.register(self.origin, "t-value", "theirs")), (3, 3)
        )
        self.assertEqual(self.error_says("schema 3")["state"], "stopped")
        self.produce(self.origin, "t", ["for the other schema"])
        contact = self.status()["last_contact"]
        self.status(lambda it: it["last_contact"] > contact + 1000)
        self.assertEqual(self.read(self.copy, "t"), [])
        self.assertIn("ours", self.copy.get("/schemas/ids/3")["schema"])

    def test_failover_aborts_open_transactions_and_reverse_asks_before_it_cuts_off(self):
        self.create(self.origin, "t")
        self.create(self.origin, "t.equal")
        for topic in ("t", "t.equal"):
            self.produce(self.origin, topic, ["both"])
        open_one = self.transaction(self.origin, "open", "t", ["open"])
        self.mirror()
        self.status(lambda it: [topic["ends"] for topic in it["topics"]] == [[2], [1]])
        self.origin.freeze()
        said = self.copy.tries("mirror", "failover", "m", "--yes").stdout
        self.assertRegex(said, r"\nt +at least 0 +1\nt.equal +at least 0 +0\n")
        self.origin.process.send_signal(signal.SIGCONT)
        open_one.commit_transaction(PATIENCE_S)
        self.produce(self.origin, "t", ["lost"])
        for topic in ("t", "t.equal"):
            self.produce(self.copy, topic, ["after"])
        self.assert_values(self.copy, "t", ["both", "after"])

        reverse = "mirror", "reverse", "m", "--from", self.url(self.copy), "--interval", "200ms"
        unconfirmed = self.origin.tries(*reverse)
        self.assertNotEqual(unconfirmed.returncode, 0)
        self.assertRegex(unconfirmed.stderr, r"t +deleted and copied again +partition 0: 2 to 3\nt.equal +kept +none")
        self.assertEqual(
            self.http(self.origin, "POST", "/api/v1/mirrors/m/reverse", {"from": self.url(self.copy), "cut": 1})[
                "status"
            ],
            409,
        )
        self.assert_values(self.origin, "t", ["both", "open", "lost"])
        kept_id = self.origin.get("/api/v1/topics/t.equal")["topic"]["id"]
        self.origin.braid(*reverse, "--yes")
        for topic in ("t", "t.equal"):
            self.assert_equal_logs(topic, self.copy, self.origin)
        self.assertEqual(self.origin.get("/api/v1/topics/t.equal")["topic"]["id"], kept_id)


class Logins(MirrorCase):
    HAS_TLS = True
    PASSWORD = "long enough for a test"

    def test_a_cluster_that_requires_a_login_copies_schemas_on_any_node(self):
        self.origin = self.broker()
        self.origin.braid("topic", "create", "t")
        self.http(self.origin, "POST", "/subjects/t-value/versions", {"schema": '"string"'})
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": self.PASSWORD}
        nodes = self.formed("security.authentication=required", f"security.admin_password={self.PASSWORD}")
        served = set()
        for name in map(str, range(30)):
            nodes[0].braid("mirror", "create", name, "--from", self.url(self.origin), "--topics", "t")
            nodes[0].braid("mirror", "sync", name)
            self.assertIn("no difference", nodes[0].tries("mirror", "verify", name).stdout)
            served.add(nodes[0].tells("mirror", "describe", name)["node"])
            nodes[0].braid("mirror", "delete", name)
            nodes[0].braid("topic", "delete", "t")
            if len(served) > 1:
                return
        self.fail("all mirrors ran on one node")

    def test_each_way_of_logging_in_needs_its_permissions(self):
        self.origin, self.copy = self.start(
            self.node(1, "security.authentication=required", f"security.admin_password={self.PASSWORD}"), self.node(1)
        )
        (secret := self.copy.directory / "password").write_text(self.PASSWORD)
        admin = {"BRAID_USER": "admin", "BRAID_PASSWORD": self.PASSWORD}

        def at_origin(*words, **options):
            self.login = admin
            done = self.origin.tries(*words, **options)
            self.login = {}
            self.assertEqual(done.returncode, 0, done.stderr)

        at_origin("user", "create", "site", "--password-file", secret)
        at_origin("topic", "create", "t")
        for operations, resource in (
            ("read,describe_configs", "topic:*"),
            ("describe", "group:*"),
            ("describe", "cluster"),
        ):
            at_origin("acl", "allow", "user:site", operations, resource)
        login = (
            "--replace",
            "--user",
            "site",
            "--password-file",
            secret,
            "--remote-ca",
            self.origin.authority.certificate,
        )
        by_kafka, by_http = (
            f"{scheme}://localhost:{self.origin.tls_ports[port]}"
            for scheme, port in (("kafkas", "kafka"), ("https", "http"))
        )
        for count, mechanism in enumerate(("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"), 1):
            self.mirror(*login, "--mechanism", mechanism, source=by_kafka)
            at_origin("produce", "t", input="x\n")
            self.awaited(self.copy, "t", count)
        self.assertNotIn(self.PASSWORD, json.dumps(self.status()))
        self.mirror(*login, source=by_http)
        self.error_says("cluster_action")
        at_origin("acl", "allow", "user:site", "cluster_action", "cluster")
        at_origin("produce", "t", input="x\n")
        self.awaited(self.copy, "t", 4)
        secret.write_text("wrong")
        self.mirror(*login, source=by_kafka)
        self.error_says("login")
