# Braid, Apache-2.0.
#
# Limits of tenants and users (docs/reference/limits.md, "Tenants and users").
import json

import confluent_kafka
import pika
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from proton import ConnectionException, Delivery, Message

from broker import eventually
from secured import PASSWORD, PATIENCE_S
from tenant_case import EVERYTHING, QUOTA_EXCEEDED, TenantCase
from tls_case import CONNACK, packet, receive

POLICY_VIOLATION = 44
ClosedChannel, ClosedConnection = pika.exceptions.ChannelClosedByBroker, pika.exceptions.AMQPConnectionError


class LimitsCase(TenantCase):
    def limit(self, *words):
        ran = self.braid("quota", "set", *words)
        self.assertEqual(ran.returncode, 0, ran.stderr)

    def account(self, name, kind="tenant"):
        return next(each for each in self.admin("GET", f"/api/v1/usage/{kind}s")[kind + "s"] if each[kind] == name)

    def used(self, name, kind="tenant"):
        return self.account(name, kind)["used"]

    def await_use(self, name, resource, amount, kind="tenant"):
        eventually(lambda: self.used(name, kind)[resource] == amount, lambda: self.used(name, kind))

    def kafka_error(self, futures):
        error = next(iter(futures.values())).exception(PATIENCE_S)
        return error.args[0].code() if error else 0


class Quotas(LimitsCase):
    def test_partitions_are_limited_over_every_protocol(self):
        self.start()
        self.limit("max_partitions=5", "--tenant", "blue")
        admin = AdminClient(self.librdkafka("blue"))
        self.assertEqual(self.kafka_error(admin.create_topics([NewTopic("a", 6)])), POLICY_VIOLATION)
        self.assertEqual(self.kafka_error(admin.create_topics([NewTopic("a", 4)])), 0)
        self.assertEqual(self.kafka_error(admin.create_partitions([NewPartitions("a", 6)])), POLICY_VIOLATION)
        self.assertEqual(self.kafka_error(admin.create_partitions([NewPartitions("a", 5)])), 0)
        self.assertEqual(self.kafka_error(admin.create_topics([NewTopic("a", 1)])), 36)  # It exists.
        status, problem = self.ask("blue", "POST", "/api/v1/topics", {"name": "b", "partitions": 1})
        self.assertEqual((status, problem["code"]), (429, "over_quota"))
        self.assertIn("the tenant 'blue' has reached its limit max_partitions (5)", problem["detail"])
        with self.assertRaisesRegex(ClosedChannel, "406.*max_partitions"):
            self.channel("blue").queue_declare("s", durable=True, arguments={"x-queue-type": "stream"})
        self.assertEqual(self.create_topic("red", "a", partitions=50), 201)
        self.ask("blue", "DELETE", "/api/v1/topics/a")
        self.assertEqual(self.create_topic("blue", "b", partitions=5), 201)

    def test_a_user_has_limits_of_its_own_and_a_default(self):
        self.start()
        for name in ("ada", "bob"):
            self.user(name, *EVERYTHING)
        self.limit("max_partitions=2", "max_queues=1", "--user", "*")
        self.limit("max_partitions=unlimited", "--user", "bob")
        self.assertEqual([self.create_topic(each, each, partitions=3) for each in ("ada", "bob", "red")],
                         [429, 201, 429])
        channel = self.channel("ada")
        channel.queue_declare("first")
        self.assertRaisesRegex(ClosedChannel, "406.*user 'ada'.*max_queues", channel.queue_declare, "second")
        self.channel("bob").queue_declare("second")
        self.channel("bob").queue_delete("first")
        self.channel("ada").queue_declare("third")
        for wrong in (("producer_byte_rate=1", "--tenant", "red"), ("max_queues=1", "--client-id", "c"),
                      ("max_mice=1", "--tenant", "red"), ("max_queues=1", "--tenant", "red", "--user", "ada")):
            self.assertNotEqual(self.braid("quota", "set", *wrong).returncode, 0, wrong)

    def test_connections_of_all_protocols_count_together(self):
        self.start()
        self.limit("max_connections=2", "--tenant", "blue")
        self.await_use("blue", "connections", 0)
        first, amqp = self.device("blue", "pump"), self.pika("blue")
        self.assertEqual(self.device("blue").code, QUOTA_EXCEEDED)
        self.assertRaisesRegex(ClosedConnection, r"530.*connection limit \(2\) is reached", self.pika, "blue")
        self.assertRaisesRegex(ConnectionException, "resource-limit-exceeded", self.amqp10, "blue")
        self.assertNotEqual(self.kcat(self.librdkafka("blue"), "-L", "-m", "1").returncode, 0)
        self.assertEqual((first.code, self.device("blue", "pump").code), (0, 0), "a device replaces its own connection")
        self.assertEqual(self.device("red").code, 0)
        amqp.close()
        self.await_use("blue", "connections", 1)
        self.assertEqual(self.kcat(self.librdkafka("blue"), "-L").returncode, 0)

    def test_sessions_and_subscriptions(self):
        self.start()
        self.limit("max_sessions=1", "max_subscriptions=3", "--tenant", "blue")
        stored, passing = self.device("blue", "a", persistent=True), self.device("blue")
        self.assertEqual(self.device("blue", "b", persistent=True).code, QUOTA_EXCEEDED)
        self.assertEqual([stored.listen("x", "y"), passing.listen("z"), passing.listen("z")], [1, 1, 1])
        self.assertEqual([stored.listen("w"), passing.listen("w")], [QUOTA_EXCEEDED] * 2)
        passing.unsubscribe("z")
        passing.next_code()
        self.assertEqual(stored.listen("w"), 1)
        self.assertTrue(self.device("blue", "a", persistent=True).is_resumed)
        self.assertEqual(self.device("red", "b", persistent=True).listen(*"abcdef"), 1)
        self.device("blue", "a").close()
        self.await_use("blue", "sessions", 0)
        self.await_use("blue", "subscriptions", 0)
        self.await_use("blue", "session_bytes", 0)

    def test_retained_messages(self):
        self.start()
        self.limit("max_retained_messages=2", "max_retained_bytes=10KiB", "--tenant", "blue")
        blue, red = self.device("blue"), self.device("red")
        self.assertEqual([blue.send(name, retain=True) for name in "abca"], [0, 0, QUOTA_EXCEEDED, 0])
        self.assertEqual(blue.send("a", "x" * 20000, retain=True), QUOTA_EXCEEDED)
        self.assertEqual([red.send(name, retain=True) for name in "abc"], [0, 0, 0])
        self.assertEqual([blue.send("a", "", retain=True), blue.send("c", retain=True)], [0, 0])
        kept = self.ask("blue", "GET", "/api/v1/mqtt/retained")[1]["messages"]
        self.assertEqual(sorted(each["name"] for each in kept), ["b", "c"])

    def test_a_tenant_over_its_disk_limit_cannot_publish_but_can_consume(self):
        self.start()
        self.limit("max_disk_bytes=100KiB", "--tenant", "blue")
        for tenant in ("red", "blue"):
            self.create_topic(tenant, "t")
            self.channel(tenant).queue_declare("q", durable=True)
        self.channel("blue").basic_publish("", "q", "waits")
        self.assertEqual(self.produce(self.librdkafka("blue"), "t", "x" * 200000), 0)
        eventually(lambda: self.used("blue")["disk_bytes"] > 200000)
        self.assertEqual(self.produce(self.librdkafka("blue"), "t"), POLICY_VIOLATION)
        self.assertEqual([self.device("blue").send(name) for name in ("t/1", "$delayed/5/a")], [QUOTA_EXCEEDED] * 2)
        self.assertRaisesRegex(ClosedChannel, "406.*max_disk_bytes", self.channel("blue").basic_publish, "", "q", "x")
        delivery = self.amqp10("blue").create_sender("/queues/q").send(Message("x"), error_states=[])
        self.assertEqual((delivery.remote_state, delivery.remote.condition.name),
                         (Delivery.REJECTED, "amqp:resource-limit-exceeded"))
        self.assertEqual(self.ask("blue", "POST", "/api/v1/topics/t/messages", {"value": "x"})[0], 429)
        self.assertEqual(self.channel("blue").basic_get("q", auto_ack=True)[2], b"waits")
        self.assertEqual(len(self.records("blue", "t")), 1)
        self.assertEqual(self.produce(self.librdkafka("red"), "t", "x" * 200000), 0)
        self.ask("blue", "DELETE", "/api/v1/topics/t")
        eventually(lambda: self.device("blue").send("live") == 0, pause_s=0.2)

    def test_queues_sessions_and_delays_count_as_disk(self):
        self.start()
        channel, device, large = self.channel("blue"), self.device("blue"), "x" * 100000
        self.create_topic("blue", "later")
        away = self.device("blue", "away", persistent=True)
        away.listen("news")
        away.close()
        channel.queue_declare("q", durable=True)
        steps = (lambda: channel.basic_publish("", "q", large), lambda: device.send("news", large),
                 lambda: device.send("$delayed/3600/a", large))
        for count, step in enumerate(steps, 1):
            step()
            eventually(lambda count=count: self.used("blue")["disk_bytes"] // 100000 == count,
                       lambda: self.used("blue"))
        self.assertEqual(self.used("red")["disk_bytes"], 0)

    def test_metadata_of_every_kind_is_counted_and_limited(self):
        self.start()
        self.create_topic("blue", "t")
        channel, settings = self.channel("blue"), self.librdkafka("blue")

        def commit(group):
            consumer = confluent_kafka.Consumer(settings | {"group.id": group})
            self.addCleanup(consumer.close)
            consumer.commit(offsets=[confluent_kafka.TopicPartition("t", 0, 0)], asynchronous=False)

        def register(subject):
            schema = json.dumps({"type": "fixed", "name": subject, "size": 1})
            self.assertEqual(self.ask("blue", "POST", f"/subjects/{subject}/versions", {"schema": schema})[0], 200)
            self.assertIn(subject, self.ask("blue", "GET", "/subjects")[1])

        def begin(name):
            confluent_kafka.Producer(settings | {"transactional.id": name}).init_transactions(PATIENCE_S)

        makers = {commit: confluent_kafka.KafkaException, register: AssertionError,
                  begin: confluent_kafka.KafkaException,
                  lambda name: channel.exchange_declare(name * 200): ClosedChannel}
        for make in makers:
            before = self.used("blue")["metadata_bytes"]
            make("a")
            self.assertGreater(self.used("blue")["metadata_bytes"], before, make)
        self.limit("max_metadata_bytes=1", "--tenant", "blue")
        for make, refusal in makers.items():
            self.assertRaises(refusal, make, "b")
        commit("a")
        self.assertEqual(self.create_topic("blue", "b"), 429)

    def test_use_is_known_again_after_a_crash(self):
        self.start()
        self.create_topic("blue", "t", partitions=3)
        self.channel("blue").queue_declare("q", durable=True)
        device = self.device("blue", "pump", persistent=True)
        device.listen("a", "b")
        device.send("state", retain=True)
        self.limit("max_queues=1", "--user", "blue")
        self.broker.restart(True)
        expected = {"partitions": 3, "queues": 1, "sessions": 1, "subscriptions": 2, "retained_messages": 1}
        for kind in ("tenant", "user"):
            eventually(lambda kind=kind: expected.items() <= self.used("blue", kind).items(), lambda: self.used("blue"))
        self.assertRaises(ClosedChannel, self.channel("blue").queue_declare, "second")
        self.assertEqual(self.ask("blue", "GET", "/api/v1/topics")[1]["topics"][0]["config"], {})

    def test_topics_that_are_older_than_their_tenant_count_for_it(self):
        self.start()
        self.create_topic("admin", "green.orders", partitions=7)
        self.user("green", tenant="green")
        self.await_use("green", "partitions", 7)

    def test_operators_see_who_uses_what(self):
        self.start()
        self.limit("max_partitions=4", "--tenant", "blue")
        self.assertEqual([self.create_topic("blue", name, partitions=3) for name in "ab"], [201, 429])
        self.assertRegex(self.braid("quota", "usage").stdout, r"\nblue +partitions +3 +4\n")
        self.assertRegex(self.braid("quota", "usage", "--users", "--tenant", "blue").stdout,
                         r"\nblue +blue +partitions +3")
        metrics = self.admin("GET", "/metrics/detail?tenant=*")
        for line in ('usage{tenant="blue",resource="partitions"} 3', 'limit{tenant="blue",resource="partitions"} 4',
                     'refusals_total{tenant="blue"} 1', 'usage{tenant="red",resource="partitions"} 0'):
            self.assertIn(f"braid_tenant_{line}\n", metrics)
        self.assertEqual(self.ask("red", "GET", "/api/v1/usage/tenants")[0], 403)
        self.user("boss", tenant="red", roles=["administrator"])
        for kind in ("tenants", "users"):
            seen = self.ask("boss", "GET", f"/api/v1/usage/{kind}" + "?tenant=blue" * (kind == "users"))[1][kind]
            self.assertEqual({each["tenant"] for each in seen}, {"red"})

    def test_rabbitmqs_limits_are_the_same_quotas(self):
        self.start()
        self.user("ada", *EVERYTHING)
        for path, value in (("vhost-limits/%2F/max-queues", 1), ("vhost-limits/%2F/max-connections", -7),
                            ("user-limits/ada/max-channels", 2), ("user-limits/ada/max-connections", 1)):
            self.assertEqual(self.http("PUT", "/api/" + path, {"value": value})[0], 204)
        self.assertEqual(self.admin("GET", "/api/vhost-limits/%2F"),
                         [{"vhost": "/", "value": {"max-connections": -1, "max-queues": 1}}])
        self.assertEqual(self.admin("GET", "/api/user-limits"),
                         [{"user": "ada", "value": {"max-connections": 1, "max-channels": 2}}])
        self.assertRegex(self.braid("quota", "list").stdout, "tenant=/ .*max_queues=1")
        self.assertEqual([self.http("PUT", "/api/" + path, {"value": 1})[0] for path in
                          ("vhost-limits/none/max-queues", "user-limits/none/max-channels",
                           "user-limits/ada/max-mice")],
                         [404, 404, 400])
        connection = self.pika("ada")
        self.assertRaisesRegex(ClosedConnection, r"user connection limit \(1\) is reached", self.pika, "ada")
        channel = connection.channel()
        channel.queue_declare("a")
        self.assertRaisesRegex(ClosedChannel, r"queue limit in vhost '/' \(1\) is reached", channel.queue_declare, "b")
        self.assertTrue(connection.channel().is_open and connection.channel().is_open)
        self.assertRaisesRegex(ClosedConnection, r"maximum allowed user limit of \(2\)", connection.channel)

        exported = self.admin("GET", "/api/definitions")
        self.admin("DELETE", "/api/vhost-limits/%2F/max-queues")
        self.channel("admin").queue_declare("b")
        self.admin("POST", "/api/definitions", {"parameters": exported["parameters"]})
        self.assertRaises(ClosedChannel, self.channel("admin").queue_declare, "c")


class Defaults(LimitsCase):
    def test_no_tenant_takes_all_partitions(self):
        self.start("limits.memory_budget_bytes=64MiB")
        made = 0
        for size in (10000, 1000, 100, 10, 1):
            while self.create_topic("blue", f"t{made}", partitions=size) == 201:
                made += 1
        self.assertEqual(self.create_topic("red", "orders", partitions=1000), 201)
        self.assertEqual(self.ask("red", "POST", "/subjects/orders-value/versions", {"schema": '"int"'})[0], 200)
        self.assertEqual(self.braid("settings", "set", "limits.tenant_share_percent", "100").returncode, 0)
        eventually(lambda: self.create_topic("blue", "more") == 201)

    def test_no_tenant_ends_the_session_of_another(self):
        self.start("limits.memory_budget_bytes=64MiB")
        backend = self.device("red", "backend", persistent=True)
        for first in range(0, 6000, 500):
            backend.listen(*(f"devices/{n}/state" for n in range(first, first + 500)))
        backend.close()
        self.assertEqual(self.device("red").send("devices/1/state", "on"), 0)
        for count in range(1000):
            other = self.device("blue", f"b{count}", persistent=True)
            if other.code or other.listen(*(f"{count}/{n}/" + "x" * 10000 for n in range(10))) == QUOTA_EXCEEDED:
                break
            other.disconnect()
        self.assertLess(count, 100)
        # Connections that send half a packet take the rest of the memory.
        for _ in range(80):
            hog = self.tcp(self.broker.ports["mqtt"])
            hog.sendall(packet(0x10, b"\0\4MQTT\4\xc2\0\0\0\0\0\4blue\0\x0d" + PASSWORD.encode()))
            self.assertEqual(receive(hog, 4), CONNACK)
            hog.sendall(b"\x30\xff\xff\x7f" + b"\0\1a" + bytes(500000))
        eventually(lambda: self.used("blue")["connections"] < 80)
        self.assertEqual(self.device("red", "backend", persistent=True).next(), ("devices/1/state", "on"))

    def test_every_pool_has_a_default_and_only_for_tenants(self):
        self.start("limits.max_connections=1000", "mqtt.max_offline_sessions=10", "mqtt.max_retained_messages=8")
        self.user("ada", *EVERYTHING)
        self.device("ada")
        limits = eventually(lambda: "disk_bytes" in self.account("red")["limits"] and self.account("red")["limits"])
        self.assertEqual([limits[each] for each in ("connections", "sessions", "retained_messages", "partitions")],
                         [500, 5, 4, 500000])
        self.assertLessEqual({"retained_bytes", "session_bytes", "metadata_bytes"}, set(limits))
        self.assertEqual(self.account("ada", "user")["limits"], {})
