# Braid, Apache-2.0.
#
# The requests to the broker's own actors, their events, and the policies that an extension can replace
# (tests/extensions/governor.cpp).
import confluent_kafka
import pika

from actor_case import ActorCase, ask_extension
from broker import eventually
from cluster_case import ClusterCase
from extension_case import loading

DENIED, NOT_FOUND, INVALID = "code 1", "code 2", "code 3"


class OnOneNode(ActorCase):
    def start(self, *settings):
        super().start(loading("governor"), *settings)

    def answers(self, name, *verbs):
        return [self.ask(f"governor/{verb}", name) for verb in verbs]

    def test_partitions_and_groups_answer(self):
        self.start()
        self.topic("news")
        self.produced(self.producer(), "news", ["a", "b", "c"])
        consumer = confluent_kafka.Consumer(self.librdkafka("admin") | {"group.id": "a/group"})
        consumer.commit(offsets=[confluent_kafka.TopicPartition("news", 0, 1)], asynchronous=False)
        consumer.close()
        self.assertEqual(self.answers("a/group", "group", "delete_group", "group"), ["Empty news 2", "done", NOT_FOUND])
        self.assertEqual(self.answers("news", "partition", "trim", "partition"), ["0 3 1", "done", "2 3 1"])
        self.assertEqual(self.answers("missing", "partition") + self.answers("", "group"), [NOT_FOUND, INVALID])

    def test_queues_and_sessions_answer_and_are_observed(self):
        self.start()
        channel = self.channel("admin", "jobs")
        for body in ("one", "four"):
            channel.basic_publish("", "jobs", body)
        channel.basic_get("jobs")
        self.assertEqual(self.answers("jobs", "queue", "purge", "queue"), ["1 1 4", "done", "0 1 0"])
        channel.queue_delete("jobs")
        self.device(client_id="pump", lasting=True, subscribed="a/#").close()
        self.device(client_id="brief", lasting=1).close()
        self.device().publish("a/1")
        eventually(lambda: self.answers("pump", "session") == ["away 1 a/#"])
        self.assertEqual(self.answers("pump", "delete_session", "session"), ["done", NOT_FOUND])
        events = {"declared /jobs", "deleted /jobs", "created pump", "ended pump", "created brief", "expired brief"}
        eventually(lambda: set(self.ask("governor").splitlines()) == events, lambda: self.ask("governor"))

    def test_a_role_limits_its_requests(self):
        self.start("extensions.governor.role=watcher")
        self.topic("news")
        self.assertEqual(self.answers("news", "partition"), [DENIED])
        self.rules("allow role:watcher describe_configs topic:news")
        self.assertEqual(self.answers("news", "partition", "trim"), ["0 0 1", DENIED])

    def test_a_policy_admits_and_drops(self):
        self.start()
        channel = self.channel("admin", "plain", "dropped")
        channel.queue_declare(
            "picky", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dropped"}
        )
        for body in ("a", "bb", "ccc", "dd", "e"):
            channel.basic_publish("", "picky", body)
            channel.basic_publish("", "plain", body)
        with self.assertRaises(pika.exceptions.NackError):
            channel.basic_publish("", "picky", "fff")
        self.assertEqual([channel.basic_get("picky", auto_ack=True)[2] for _ in range(2)], [b"a", b"ccc"])
        self.assertEqual([body for body, _ in self.consumed(channel, "picky", 1)], ["e"])
        dropped = [(body, headers["x-first-death-reason"]) for body, headers in self.consumed(channel, "dropped", 2)]
        self.assertEqual(dropped, [("bb", "maxlen"), ("dd", "maxlen")])
        self.assertEqual([body for body, _ in self.consumed(channel, "plain", 5)], ["a", "bb", "ccc", "dd", "e"])
        self.assertEqual([self.total(f"extensions_{it}_total") for it in ("refused", "dropped")], [1, 2])


class InCluster(ClusterCase):
    def test_a_policy_places_leaders_and_a_failed_favourite_is_replaced(self):
        nodes = self.formed(loading("governor"), "extensions.governor.favourite=2")
        favourite, other = (next(node for node in nodes if node.id == number) for number in (2, 3))

        def last_leaders():
            return {it["leader"] for it in (other.get("/api/v1/shards") or {"shards": []})["shards"][240:]}

        eventually(lambda: last_leaders() == {2}, last_leaders, pause_s=0.2)
        other.braid("topic", "create", "wide", "--partitions", "200")
        leader = other.get("/api/v1/topics/wide")["partitions"][0]["leader"]
        self.assertEqual({ask_extension(node, "governor/partition", "wide") for node in nodes}, {f"0 0 {leader}"})
        favourite.kill()
        eventually(lambda: last_leaders() in ({1}, {3}, {1, 3}), last_leaders, pause_s=0.2)
        eventually(lambda: "led wide" in ask_extension(other, "governor"))
