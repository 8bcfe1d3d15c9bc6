# Braid, Apache-2.0.
"""A mirror copies what applies at its source, names what it cannot copy, and gives nobody more rights."""

import concurrent.futures
import json

from broker import eventually
from mirror_case import MirrorCase


class Wholeness(MirrorCase):
    def setUp(self):
        super().setUp()
        self.origin, self.copy = self.start(self.node(1, "storage.retention_check_interval=100ms"), self.node(1))

    def source_url(self):
        return self.url(self.origin)

    def sync(self):
        self.copy.braid("mirror", "sync", "m")

    def copied(self, topic):
        return [each.value().decode() for each in self.read(self.copy, topic)]

    def config(self, topic):
        return self.copy.get(f"/api/v1/topics/{topic}")["topic"]["config"]

    def acls(self):
        rules = self.copy.get("/api/v1/rules")["rules"]
        return {" ".join(each[field] for field in ("effect", "subject", "verb", "resource")) for each in rules}

    def add_user(self, node, name, tenant=""):
        self.assertEqual(self.http(node, "POST", "/api/v1/users", {"name": name, "tenant": tenant})["name"], name)

    def trim(self, topic, offset):
        self.origin.braid("topic", "trim", topic, "--before", str(offset), "--yes")

    def test_the_default_retention_follows_and_one_that_is_set_here_wins(self):
        self.origin.braid("settings", "set", "topic_defaults.retention=forever")
        for topic in ("t", "t.own"):
            self.create(self.origin, topic)
            self.produce(self.origin, topic, ["a", "b"])
        self.mirror()
        self.sync()
        self.assertEqual(self.config("t")["retention.ms"], "-1")
        self.copy.braid("topic", "alter", "t.own", "--config", "retention.ms=999999999")
        self.copy.restart(by_force=True)
        self.origin.braid("settings", "set", "topic_defaults.retention=1d")
        for topic in ("t.own", "t"):
            self.trim(topic, 1)
        eventually(lambda: self.copied("t") == ["b"] and self.config("t")["retention.ms"] == "86400000")
        self.sync()
        self.assertEqual(self.config("t.own")["retention.ms"], "999999999")
        self.assertEqual(self.copied("t.own"), ["a", "b"])

    def test_an_archive_loses_nothing_until_it_is_told_to(self):
        self.create(self.origin, "t", **{"retention.ms": "-1"})
        self.produce(self.origin, "t", ["a", "b"])
        self.commit(self.origin, "g", "t", 1)
        self.mirror("--keep-deleted")
        self.sync()
        self.origin.braid("topic", "alter", "t", "--config", "retention.ms=3600000")
        self.trim("t", 1)
        self.origin.braid("group", "delete", "g", "--yes")
        self.mirror("--replace")
        self.sync()
        self.sync()
        self.assertEqual((self.config("t")["retention.ms"], self.copied("t")), ("-1", ["a", "b"]))
        self.assertEqual(self.committed(self.copy, "g", "t"), 1)
        self.mirror("--replace", "--follow-deletions")
        eventually(lambda: (self.config("t")["retention.ms"], self.copied("t")) == ("3600000", ["b"]))

    def test_groups_follow_backwards_and_into_deletion_unless_they_were_used_here(self):
        self.create(self.origin, "t")
        self.produce(self.origin, "t", list("abcdef"))
        groups = ("back", "gone", "used back", "used gone")
        for group in groups:
            self.commit(self.origin, group, "t", 4)
        self.mirror()
        self.sync()
        self.copy.restart(by_force=True)
        for group in groups[2:]:
            self.commit(self.copy, group, "t", 5)
        for group in groups:
            if "back" in group:
                self.commit(self.origin, group, "t", 1)
            else:
                self.origin.braid("group", "delete", group, "--yes")
        self.sync()
        self.assertEqual([self.committed(self.copy, group, "t") for group in groups], [1, -1, 5, 5])

    def test_acls_that_narrow_follow_and_a_tenant_keeps_its_own_names(self):
        for topic in ("t", "red.t", "other"):
            self.create(self.origin, topic)
        self.add_user(self.origin, "bob", "red")
        for acl in (
            "allow user:pump write topic:t",
            "allow user:pump write mqtt:t/%u/#",
            "allow user:site replay mqtt:+/7/#",
            "deny user:panel read mqtt:t/lab/#",
            "deny user:panel write topic:~^t$",
            "deny user:panel read mqtt:other/#",
            "allow user:bob read topic:*",
        ):
            self.origin.braid("acl", *acl.split())
        self.mirror(topics="t|red.t")
        self.assertIn("--tenant red", self.status(lambda it: it["problems"])["problems"][0])
        copied = {
            "allow user:pump write topic:t",
            "allow user:pump write mqtt:t/%u/#",
            "allow user:site replay mqtt:t/7/#",
            "allow user:site replay mqtt:red.t/7/#",
            "deny user:panel read mqtt:t/lab/#",
            "deny user:panel write topic:t",
        }
        self.assertEqual(self.acls(), copied)
        self.add_user(self.copy, "bob", "red")
        self.status(lambda it: not it["problems"])
        self.assertEqual(self.acls(), copied | {"allow user:bob read topic:t"})
        self.origin.braid("acl", "remove", "allow", "user:site", "replay", "mqtt:+/7/#")
        eventually(lambda: not any("site" in each for each in self.acls()), self.acls)

    def test_an_allow_waits_for_the_route_that_its_deny_needs(self):
        routes = "routes=[{filter: plant/+/temp, topic: t}]"
        self.create(self.origin, "t")
        self.origin.braid("settings", "set", routes)
        allow, other = "allow user:a read topic:t", "allow user:b read topic:t"
        deny = "deny user:a read mqtt:plant/lab/#"
        for acl in (allow, deny, other):
            self.origin.braid("acl", *acl.split())
        self.mirror()
        self.assertIn("routes", self.status(lambda it: it["problems"])["problems"][0])
        self.assertEqual(self.acls(), {deny, other})
        self.copy.braid("settings", "set", routes)
        eventually(lambda: self.acls() == {allow, deny, other}, self.acls)

    def test_a_subject_that_is_registered_again_holds_up_nothing(self):
        def register(kind):
            return self.http(self.origin, "POST", "/subjects/t-value/versions", {"schema": json.dumps(kind)})["id"]

        self.create(self.origin, "t")
        old = register("string")
        self.mirror()
        self.sync()
        for query in ("", "?permanent=true"):
            self.http(self.origin, "DELETE", "/subjects/t-value" + query)
        new = register("int")
        self.produce(self.origin, "t", ["a"])
        self.sync()
        self.copy.restart(by_force=True)
        self.sync()
        copied = [self.copy.get(f"/schemas/ids/{each}")["schema"] for each in (old, new)]
        self.assertEqual(copied, ['"string"', '"int"'])
        self.assertEqual((self.copy.get("/subjects/t-value/versions"), self.copied("t")), ([1, 2], ["a"]))

    def test_a_copy_that_has_missed_tombstones_says_so(self):
        config = {"cleanup.policy": "compact", "delete.retention.ms": "1", "segment.ms": "1"}
        self.create(self.origin, "t", **config)
        self.origin.braid("produce", "t", "value", "--message-key", "deleted")
        self.mirror()
        self.status(lambda it: it["topics"] and it["topics"][0]["ends"] == [1])
        self.copy.stop()
        self.http(self.origin, "POST", "/api/v1/topics/t/messages", {"key": "deleted", "value": None})

        def has_lost_the_tombstone():
            self.origin.braid("produce", "t", "value", "--message-key", "other")
            messages = self.origin.get("/api/v1/topics/t/messages?from=start")["messages"]
            return all(each["key"] == "other" for each in messages)

        eventually(has_lost_the_tombstone)
        self.copy.start()
        problems = self.status(lambda it: it["problems"])["problems"]
        self.assertIn("may have keys that its source has deleted", problems[0])

    def test_promotion_includes_new_topics_and_names_those_that_it_cannot_copy(self):
        self.create(self.origin, "t")
        self.copy.braid("mirror", "create", "m", "--from", self.source_url(), "--topics", "t.*", "--interval", "1h")
        self.status(lambda it: it["last_sync"])
        for topic in ("t.new", "t.taken"):
            self.create(self.origin, topic)
            self.produce(self.origin, topic, ["a"])
        self.create(self.copy, "t.taken")
        promoted = self.copy.tries("mirror", "promote", "m")
        self.assertEqual(promoted.returncode, 1, promoted)
        self.assertIn("the topic 't.taken' is not copied", promoted.stderr)
        self.produce(self.copy, "t.new", ["b"])
        self.assert_values(self.copy, "t.new", ["a", "b"])

    def test_the_lag_is_unknown_while_the_source_is_silent(self):
        self.create(self.origin, "t")
        self.mirror()
        self.status(lambda it: it["topics"] and it["lag_records"] == 0)
        self.origin.stop()
        self.assertIsNone(self.status(lambda it: it["lag_records"] is None)["topics"][0]["lag_records"])
        self.assertIn("unknown", self.copy.tries("mirror", "list").stdout)
        eventually(lambda: "mirrors_lag_records{" not in self.copy.metrics())
        self.origin.start()
        self.status(lambda it: it["lag_records"] == 0)

    def test_verify_finds_no_difference_under_load_and_then_each_kind_of_difference(self):
        for topic in ("t", "t.short"):
            self.create(self.origin, topic, 2)
            self.produce(self.origin, topic, list("abcdef"))
        self.transaction(self.origin, "aborted", "t", ["x"]).abort_transaction()
        self.commit(self.origin, "g", "t", 1)
        self.origin.braid("acl", "deny", "user:a", "read", "mqtt:t/a/#")
        self.mirror()
        self.sync()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            verified = pool.submit(self.copy.braid, "mirror", "verify", "m")
            while not verified.done():
                self.produce(self.origin, "t", ["more"])
        self.assertEqual((verified.result()["topics"], verified.result()["differences"]), (2, []))
        self.assertGreaterEqual(verified.result()["records"], 14)

        self.copy.braid("mirror", "promote", "m")
        self.produce(self.copy, "t", ["own"])
        self.assertEqual(self.copy.braid("mirror", "verify", "m")["differences"], [])
        self.origin.braid("topic", "delete", "t.short", "--yes")
        self.create(self.origin, "t.short", 2)
        self.produce(self.origin, "t.short", list("abcxef"))
        self.create(self.origin, "t.new")
        self.origin.braid("produce", "t", "late", "--partition", "0")
        self.origin.braid("topic", "alter", "t", "--config", "retention.ms=-1")
        self.origin.braid("acl", "deny", "user:b", "read", "topic:t")
        self.commit(self.origin, "g", "t", 2)
        self.http(self.origin, "POST", "/subjects/t-value/versions", {"schema": '"int"'})
        done = self.copy.tries("mirror", "verify", "m")
        self.assertEqual(done.returncode, 1, done)
        for difference in (
            "'t.new' is not copied",
            "of 't.short': the records at offset 0 differ",
            "partition 0 of 't': the source ends at",
            "retention.ms of 't' is -1 at the source",
            "'deny user:b read topic:t' is missing",
            "the group 'g' is behind",
            "the schema 1 of 't-value'",
        ):
            self.assertIn(difference, done.stdout)
