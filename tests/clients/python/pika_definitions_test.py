# Braid, Apache-2.0.
#
# Definitions as RabbitMQ exports them. rabbitmq_definitions.json is what RabbitMQ 3.10 gave (but for secrets): two virtual
# hosts, policies of a cluster, and queues of every type.
import json
import pathlib
import urllib.parse

import pika
from pika import BasicProperties

from broker import eventually, http, order, unique
from pika_client import AmqpTest, Consumer

EXPORT = json.loads((pathlib.Path(__file__).parent / "rabbitmq_definitions.json").read_text())
LISTS = ["vhosts", "parameters", "policies", "queues", "exchanges", "bindings"]


def in_order(definitions, what, **more):
    """A list of an export without regard to its order."""
    return sorted(json.dumps({**more, **each}, sort_keys=True) for each in definitions[what])


class Definitions(AmqpTest):
    def tearDown(self):
        http("DELETE", "/api/vhosts/dev")
        for kind in ["policies", "operator-policies"]:
            for policy in http("GET", f"/api/{kind}/%2F")[1]:
                http("DELETE", f"/api/{kind}/%2F/" + urllib.parse.quote(policy["name"], safe=""))
        channel = self.channel()
        for each in http("GET", "/api/definitions")[1]["queues"]:
            channel.queue_delete(each["name"])
        for each in http("GET", "/api/definitions")[1]["exchanges"]:
            channel.exchange_delete(each["name"])

    def import_export(self):
        status, answer = http("POST", "/api/definitions", EXPORT)
        self.assertEqual(status, 200, answer)
        left_out = [each for each in answer["left_out"] if each != "user 'guest': it exists and has a role, so it is not replaced"]
        self.assertEqual(left_out, ["the password of user 'app': its hash type is unknown"])

    def test_what_rabbitmq_has_exported_is_there_and_works(self):
        for _ in range(2):  # a second time it is all there
            self.import_export()
        dev, main = self.channel(self.connect(virtual_host="dev")), self.channel()
        for channel, queue, arguments in [(main, "quorum", {"x-queue-type": "quorum", "x-delivery-limit": 5}),
                                          (main, "lazy.jobs", {"x-queue-mode": "lazy"}),
                                          (dev, "orders", {"x-queue-type": "quorum"})]:
            channel.queue_declare(queue, durable=True, arguments=arguments)
        main.confirm_delivery()
        for number in range(8):
            main.basic_publish("", "lazy.jobs", str(number))
        self.assertEqual(self.counts(main, "lazy.jobs")[0], 5)  # its policy
        main.basic_publish("orders", "eu.de", b"x", BasicProperties(headers={"kind": "invoice", "count": 3}))
        self.assertEqual([self.counts(main, queue)[0] for queue in ("prio", "quorum")], [1, 1])
        dev.confirm_delivery()
        dev.basic_publish("", "orders", b"bad")
        dev.basic_reject(self.get(dev, "orders", auto_ack=False).method.delivery_tag, requeue=False)
        self.assertEqual(self.wait_get(dev, "dead letters/é").body, b"bad")

    def test_what_was_imported_is_exported_again_after_a_restart_too(self):
        self.import_export()
        order("restart")
        ours = http("GET", "/api/definitions")[1]
        for what in LISTS[1:]:
            expected = in_order(EXPORT, what)
            if what == "queues":  # one that is not durable went with the restart
                expected = [each for each in expected if '"passing"' not in each]
            self.assertEqual(in_order(ours, what), expected)
        self.assertEqual([vhost["name"] for vhost in ours["vhosts"]], ["/", "dev"])
        of_dev = http("GET", "/api/definitions/dev")[1]
        self.assertEqual(in_order(of_dev, "queues", vhost="dev"),
                         [each for each in in_order(ours, "queues") if '"vhost": "dev"' in each])
        self.assertEqual(http("GET", "/api/definitions/nowhere")[0], 404)

    def test_definitions_go_into_another_virtual_host(self):
        self.assertIn(http("PUT", "/api/vhosts/dev", {"description": "of developers", "tags": "a,b",
                                                      "default_queue_type": "quorum"})[0], (201, 204))
        self.assertEqual(http("GET", "/api/vhosts/dev")[1], {"name": "dev", "description": "of developers", "tags": ["a", "b"],
                                                             "default_queue_type": "quorum",
                                                             "cluster_state": {"braid@1": "running"}})
        status, answer = http("POST", "/api/definitions/dev", {
            "queues": [{"name": "q", "durable": True, "auto_delete": False, "arguments": {}}],
            "exchanges": [{"name": "e", "type": "topic", "durable": True, "auto_delete": False, "internal": False,
                           "arguments": {}}],
            "bindings": [{"source": "e", "destination": "q", "destination_type": "queue", "routing_key": "#", "arguments": {}}]})
        self.assertEqual((status, answer), (204, None))
        channel = self.channel(self.connect(virtual_host="dev"))
        channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})  # the default type
        self.channel_refuses(406, "x-queue-type", lambda channel: channel.queue_declare(
            "q", durable=True, arguments={"x-queue-type": "classic"}), self.channel(channel.connection))
        self.queue(channel, exclusive=True)
        channel.confirm_delivery()
        channel.basic_publish("e", "x", b"there", mandatory=True)
        self.assertEqual(self.drain(channel, "q"), [b"there"])

    def test_what_cannot_be_defined_is_told(self):
        for definitions, reason in [
                ({"queues": [{"name": "q", "vhost": "/", "durable": True, "arguments": {"x-max-priority": 1000}}]},
                 "queue 'q' in vhost '/': invalid arg 'x-max-priority'"),
                ({"bindings": [{"source": "e", "vhost": "/", "destination": "q", "destination_type": "queue"}]},
                 "the binding from 'e' to 'q' in vhost '/': no exchange 'e'"),
                ({"exchanges": [{"name": "e", "vhost": "nowhere", "type": "topic"}]}, "vhost 'nowhere' not found"),
                ({"vhosts": [{"name": "wordy", "description": "x" * (5 << 20)}]}, "too large"),
                ({"bindings": [{"source": "amq.direct", "destination": "amq.fanout", "destination_type": "exchange", "vhost": "/",
                                "routing_key": "x" * (5 << 20)}]}, "too large"),
                ({"exchanges": [{"name": "e" * 256, "vhost": "/", "type": "topic"}]}, "at most 255 bytes"),
                ([], "expected an object")]:
            status, answer = http("POST", "/api/definitions", definitions)
            self.assertEqual(status, 400, answer)
            self.assertIn(reason, answer["reason"])

    def test_what_a_policy_says_to_plugins_does_not_keep_the_rest_out(self):
        policy = {"vhost": "/", "pattern": "^jobs", "apply-to": "queues", "priority": 0}
        status, answer = http("POST", "/api/definitions", {"policies": [
            {**policy, "name": "events", "definition": {"max-age": "7D", "stream-max-segment-size-bytes": 500000}},
            {**policy, "name": "jobs", "definition": {"max-age": "7D", "federation-upstream-set": "all", "max-length": 5}}]})
        self.assertEqual(status, 200, answer)
        self.assertEqual([text.split(" in vhost")[0] for text in answer["left_out"]], ["'federation-upstream-set' of policy 'jobs'"])
        self.assertEqual([(each["name"], each["definition"]) for each in http("GET", "/api/policies")[1]],
                         [("events", {"max-age": "7D", "stream-max-segment-size-bytes": 500000}),
                          ("jobs", {"max-age": "7D", "max-length": 5})])

    def test_a_policy_of_which_nothing_is_left_keeps_weaker_ones_off(self):
        channel = self.publisher()
        channel.queue_declare("federated", durable=True)
        channel.basic_publish("", "federated", b"x")
        status, answer = http("POST", "/api/definitions", {"policies": [
            {"vhost": "/", "name": "all", "pattern": "", "priority": 0, "definition": {"max-length": 0}},
            {"vhost": "/", "name": "far", "pattern": "^federated", "priority": 1, "definition": {"federation-upstream-set": "all"}}]})
        self.assertEqual(status, 200, answer)
        self.assertEqual(self.drain(channel, "federated"), [b"x"])

    def test_limits_come_behind_their_exceptions_and_the_way_of_their_dead_letters(self):
        channel, queues = self.publisher(), ["work.limited", "work.of-operator", "work.spared"]
        for queue in queues:
            channel.queue_declare(queue, durable=True)
            for _ in range(10):
                channel.basic_publish("", queue, b"x")
        policy = lambda name, pattern, priority, rules: {"vhost": "/", "name": name, "pattern": pattern, "priority": priority, "definition": rules}
        self.assertEqual(http("POST", "/api/definitions", {
            "parameters": [{"vhost": "/", "name": "o", "component": "operator_policy", "value": policy("o", "operator", 0, {"max-length": 1})}],
            "policies": [policy("all", "^work", 0, {"max-length": 2, "dead-letter-exchange": "out"}),
                         *(policy(f"other {i}", "^other", 1, {"max-length": 5}) for i in range(70)),
                         policy("spare", "spared", 9, {"max-length": 99})],
            "queues": [{"vhost": "/", "name": "dead", "durable": True}],
            "exchanges": [{"vhost": "/", "name": "out", "type": "fanout", "durable": True}],
            "bindings": [{"vhost": "/", "source": "out", "destination": "dead", "destination_type": "queue"}]}), (204, None))
        lengths = lambda: [channel.queue_declare(queue, passive=True).method.message_count for queue in [*queues, "dead"]]
        eventually(lambda: lengths() == [2, 1, 10, 17], lengths)

    def test_a_large_export_is_taken(self):
        count = 2000
        name = "long enough to fill more than a usual body has " * 5
        definitions = {"vhosts": [{"name": "dev"}],
                       "queues": [{"name": f"{name}{i}", "vhost": "dev", "durable": True, "auto_delete": False, "arguments": {}}
                                  for i in range(count)],
                       "bindings": [{"source": "amq.direct", "vhost": "dev", "destination": f"{name}{i}", "arguments": {},
                                     "destination_type": "queue", "routing_key": str(i)} for i in range(count)]}
        self.assertGreater(len(json.dumps(definitions)), 1 << 20)
        self.assertEqual(http("POST", "/api/definitions", definitions), (204, None))
        channel = self.publisher(self.connect(virtual_host="dev"))
        channel.basic_publish("amq.direct", str(count - 1), b"x", mandatory=True)
        self.assertEqual(self.drain(channel, f"{name}{count - 1}"), [b"x"])
        self.assertEqual(len(http("GET", "/api/definitions/dev")[1]["bindings"]), count)


class Deleting(AmqpTest):
    def in_new_dev(self):
        http("DELETE", "/api/vhosts/dev")
        self.addCleanup(http, "DELETE", "/api/vhosts/dev")
        self.assertEqual(http("PUT", "/api/vhosts/dev")[0], 201)
        return self.connect(virtual_host="dev")

    def test_a_connection_does_nothing_in_the_successor_of_its_virtual_host(self):
        old = self.channel(self.in_new_dev())
        new = self.channel(self.in_new_dev())
        new.queue_declare("jobs", durable=True)
        self.connection_refuses(320, "is deleted", lambda channel: channel.queue_delete("jobs"), old)
        new.queue_declare("jobs", passive=True)

    def test_delayed_messages_go_with_their_virtual_host(self):
        for body in (b"of the first", b"of the second"):
            with self.in_new_dev() as connection:
                channel = self.publisher(connection)
                channel.exchange_declare("later", "x-delayed-message", arguments={"x-delayed-type": "fanout"})
                channel.queue_bind(channel.queue_declare("due", durable=True).method.queue, "later")
                channel.basic_publish("later", "", body, BasicProperties(headers={"x-delay": 2000}))
        self.assertEqual(Consumer(self.channel(self.connect(virtual_host="dev")), "due").wait(1)[0].body, body)

    def test_a_topic_that_outlives_its_stream_has_all_that_was_committed(self):
        for deleted in ("/api/queues/dev/{}", "/api/vhosts/dev"):
            stream, count = unique("meters"), 15_000
            with self.subTest(deleted):
                channel = self.channel(self.in_new_dev())
                self.assertEqual(http("POST", "/api/v1/topics", {"name": f"dev.{stream}", "partitions": 1})[0], 201)
                self.addCleanup(http, "DELETE", f"/api/v1/topics/dev.{stream}")
                channel.queue_declare(stream, durable=True, arguments={"x-queue-type": "stream"})
                channel.tx_select()
                for _ in range(count):
                    channel.basic_publish("", stream, b"x")
                channel.tx_commit()
                self.assertEqual(http("DELETE", deleted.format(stream))[0], 204)
                self.assertEqual(http("GET", f"/api/v1/topics/dev.{stream}")[1]["partitions"][0]["end"], count)


class Streams(AmqpTest):
    def test_a_stream_of_a_virtual_host_is_a_topic_of_its_name_in_that(self):
        vhost, stream = unique("dev"), unique("orders")
        self.assertEqual(http("PUT", f"/api/vhosts/{vhost}")[0], 201)
        self.addCleanup(http, "DELETE", f"/api/vhosts/{vhost}")
        there, main = self.publisher(self.connect(virtual_host=vhost)), self.publisher()
        for channel, body in [(there, b"of dev"), (main, b"of all")]:
            channel.queue_declare(stream, durable=True, arguments={"x-queue-type": "stream"})
            channel.basic_publish("", stream, body)
        topics = [topic["name"] for topic in http("GET", "/api/v1/topics")[1]["topics"]]
        self.assertLessEqual({stream, f"{vhost}.{stream}"}, set(topics))
        for channel, body in [(there, b"of dev"), (main, b"of all")]:
            channel.basic_qos(prefetch_count=10)
            consumer = Consumer(channel, stream, arguments={"x-stream-offset": "first"})
            self.assertEqual(consumer.wait(1)[0].body, body)
        # What is another virtual host's cannot be had from here.
        self.channel_refuses(406, f"is that of a stream in vhost '{vhost}'", lambda channel: channel.queue_declare(
            f"{vhost}.{stream}", durable=True, arguments={"x-queue-type": "stream"}))
        self.channel_refuses(404, "no queue", lambda channel: channel.queue_declare(f"{vhost}.{stream}", passive=True))
        main.queue_delete(stream)
        self.assertEqual(http("DELETE", f"/api/vhosts/{vhost}")[0], 204)
