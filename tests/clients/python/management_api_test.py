# Braid, Apache-2.0.
#
# RabbitMQ's management API, as its tools use it.
import functools
import os
import pathlib

import pika

from broker import HOST, eventually
from secured import PASSWORD, PATIENCE_S
from tenant_case import TenantCase
from tls_case import run

STREAM = {"x-queue-type": "stream"}


class Management(TenantCase):
    def setUp(self):
        super().setUp()
        self.start()

    def policy(self, user, vhost, name="p", **definition):
        body = {"pattern": "^s", "apply-to": "all",
                "definition": {key.replace("_", "-"): it for key, it in definition.items()}}
        return self.ask(user, "PUT", f"/api/policies/{vhost}/{name}", body)[0]

    def retention(self, topic):
        config = self.admin("GET", f"/api/v1/topics/{topic}")["topic"]["config"]
        return int(config.get("retention.ms", 0)), int(config.get("retention.bytes", 0))

    def test_a_queue_has_counters_rates_and_its_policies(self):
        channel = self.channel("admin")
        channel.queue_declare("s1", durable=True)
        self.policy("admin", "%2F", max_length=1000)
        for _ in range(10):
            channel.basic_publish("", "s1", "x" * 1000)
        channel.basic_nack(channel.basic_get("s1")[0].delivery_tag)
        channel.basic_ack(channel.basic_get("s1")[0].delivery_tag)
        channel.basic_get("s1")

        def with_rates(path):
            answer = self.admin("GET", path)
            return answer["message_stats"]["ack_details"]["rate"] == 1 / 5 and answer

        queue = eventually(lambda: with_rates("/api/queues/%2F/s1"), pause_s=0.2)
        self.assertEqual([queue["message_stats"][each] for each in ("publish", "deliver_get", "redeliver", "ack")],
                         [10, 3, 1, 1])
        self.assertEqual((queue["policy"], queue["messages"]), ("p", 9))
        self.assertAlmostEqual(queue["message_bytes"], 9500, delta=700)
        self.assertTrue(with_rates("/api/overview"))

    def test_what_typed_clients_require_of_the_overview_a_queue_and_a_vhost(self):
        channel = self.channel("admin")
        channel.queue_declare("s1", durable=True)

        def grows(path, *names):
            for _ in range(3):
                channel.basic_publish("", "s1", "x")
            channel.basic_get("s1", auto_ack=True)
            answer = self.admin("GET", path)
            return functools.reduce(dict.get, names, answer)["messages_details"]["rate"] > 0 and answer

        queue = eventually(lambda: grows("/api/queues/%2F/s1"), pause_s=0.2)
        self.assertLess(queue["messages_details"]["rate"], queue["message_stats"]["publish_details"]["rate"])
        overview = eventually(lambda: grows("/api/overview", "queue_totals"), pause_s=0.2)
        self.assertLessEqual({"direct", "fanout", "topic", "headers"},
                             {each["name"] for each in overview["exchange_types"]})
        for vhost in (self.admin("GET", "/api/vhosts")[0], self.admin("GET", "/api/vhosts/%2F")):
            self.assertEqual(vhost["cluster_state"], {"braid@1": "running"})

    def test_the_connections_of_one_user_are_listed_and_closed(self):
        own, others = self.channel("admin"), [self.channel("red"), self.channel("red")]
        self.assertEqual([each["user"] for each in self.admin("GET", "/api/connections/username/red")], ["red"] * 2)
        self.assertEqual(self.http("DELETE", "/api/connections/username/red")[0], 204)
        for channel in others:
            self.assertRaises(pika.exceptions.AMQPConnectionError, channel.connection.sleep, PATIENCE_S)
        own.queue_declare("still-open")
        eventually(lambda: self.admin("GET", "/api/connections/username/red") == [])

    def test_a_stream_shows_its_messages_and_follows_its_policies(self):
        self.topic("shared")
        channel = self.channel("admin")
        channel.queue_declare("s1", durable=True, arguments=STREAM | {"x-max-length-bytes": 5000})
        channel.queue_declare("shared", durable=True, arguments=STREAM)
        self.assertEqual(self.policy("admin", "%2F", max_age="1h", max_length_bytes=9000, max_length=1, message_ttl=0),
                         201)
        channel.queue_declare("s2", durable=True, arguments=STREAM)
        self.assertEqual([self.retention("s1"), self.retention("shared")], [(3600000, 5000), (0, 0)])
        eventually(lambda: self.retention("s2") == (3600000, 9000))
        for _ in range(3):
            channel.basic_publish("", "s1", "x")
        eventually(lambda: self.admin("GET", "/api/queues/%2F/s1")["messages"] == 3)
        self.broker.restart(True)
        self.admin("DELETE", "/api/policies/%2F/p")
        self.assertEqual([self.retention("s1"), self.retention("s2")], [(-1, 5000), (-1, -1)])

    def test_an_import_fails_rather_than_drop_a_limit(self):
        policy = {"name": "p", "vhost": "/", "pattern": "", "apply-to": "rivers"}
        self.assertEqual([self.http("POST", "/api/definitions", {"policies": [policy | {"definition": each}]})[0]
                          for each in ({"max-length": 5}, {"queue-mode": "lazy"})], [400, 200])

    def test_an_export_of_rabbitmq_4(self):
        self.admin("POST", "/api/definitions", {
            "vhosts": [{"name": "v", "limits": [], "metadata": {"tags": [], "default_queue_type": "quorum"}}],
            "exchanges": [{"name": "amq.rabbitmq.log", "vhost": "v", "type": "topic"}],
            "queues": [{"name": "q", "vhost": "v", "durable": True,
                        "arguments": {"x-queue-leader-locator": "random"}}]})
        self.assertEqual(self.admin("GET", "/api/queues/v/q")["type"], "quorum")

    def test_tags_open_only_the_users_own_virtual_hosts(self):
        for tag in ("management", "policymaker", "untagged"):
            self.user(tag, "all queue:*", "all exchange:*", tenant="red", roles=[tag])
        self.policy("admin", "blue", "secret", max_length=1)
        channels = {name: self.channel(name) for name in ("management", "red", "blue")}
        for name, channel in channels.items():
            channel.queue_declare(name)
            channel.basic_consume(name, print)

        def seen(path, field="name"):
            return sorted(str(each[field]) for each in self.ask("management", "GET", "/api/" + path)[1])

        self.assertEqual((seen("vhosts"), seen("policies")), (["red"], []))
        self.assertEqual((seen("connections", "user"), seen("channels", "user")), (["management"], ["management"]))
        self.assertEqual(len(seen("consumers", "queue")), 2)
        self.assertNotIn("object_totals", self.ask("management", "GET", "/api/overview")[1])
        for path in ("vhosts/blue", "policies/blue", "policies/blue/secret", "users", "nodes"):
            self.assertEqual(self.ask("policymaker", "GET", "/api/" + path)[0], 403, path)
        self.assertEqual(self.ask("untagged", "GET", "/api/overview")[0], 403)
        self.assertEqual([self.policy(user, vhost, dead_letter_exchange="x") for user, vhost in
                          (("policymaker", "red"), ("policymaker", "blue"), ("management", "red"))], [201, 403, 403])
        self.assertEqual([self.ask("policymaker", "DELETE", "/api/" + path)[0] for path in
                          ("policies/blue/secret", "operator-policies/red/p", "policies/red/p")], [403, 403, 204])

    def test_a_policymaker_cannot_lead_messages_into_topics(self):
        self.user("ada", "all queue:*", "all exchange:*", roles=["policymaker"])
        self.assertEqual([self.policy("ada", "%2F", max_length=1),
                          self.policy("ada", "%2F", dead_letter_exchange="amq.topic")], [201, 403])

    def test_the_checks_of_a_ready_node(self):
        for check, status in (("is-in-service", 200), ("ready-to-serve-clients", 200),
                              ("protocol-listener/amqp%2Fssl", 200),
                              ("certificate-expiration/1/hours", 400)):
            self.assertEqual(self.http("GET", "/api/health/checks/" + check)[0], status, check)


class RabbitHole(TenantCase):
    def test_the_go_library_of_terraforms_provider(self):
        self.start()
        program = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"]) / "go/rabbit_hole"
        built = run("/usr/bin/go", "build", "-buildvcs=false", "-o", program,
                    cwd=pathlib.Path(__file__).parents[1] / "go/rabbit_hole")
        self.assertEqual(built.returncode, 0, built.stderr)
        ran = run(program, f"http://{HOST}:{self.broker.ports['http']}", PASSWORD, self.broker.ports["amqp"])
        self.assertEqual((ran.returncode, ran.stdout), (0, ""), ran.stderr)
