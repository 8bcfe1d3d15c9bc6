# Braid, Apache-2.0.
"""RocketMQ's clients with the rest of Braid: logins, ACLs, tenants, quotas, hooks, restarts, and other clients."""

import re
import subprocess
import time

from broker import HOST, eventually
from namespaces import enter_isolated_network
from rocketmq_case import CACHE, JAVA, ClientError, RocketMqCase, bodies, numbers
from tls_case import run

setUpModule = enter_isolated_network
KEY = "a secret key of some length"


class SecuredCase(RocketMqCase):
    def setUp(self):
        super().setUp()
        self.serve("security.authentication=required")
        self.login = {
            "BRAID_USER": "admin",
            "BRAID_PASSWORD": re.search(r"admin has the password (\w+)", self.broker.text())[1],
        }

    def user(self, name, *rules, tenant=None):
        """Returns the options of its clients."""
        self.broker.braid(
            "user", "create", name, "--password-file", "-", *["--tenant", tenant] if tenant else [], input=KEY
        )
        self.broker.braid("user", "secret-key", name, "--from-file", "-", input=KEY)
        for rule in rules:
            self.broker.braid("acl", "allow", name, *rule.split())
        return {"accessKey": name, "secretKey": KEY}


class Access(SecuredCase):
    HAS_TLS = True

    def test_a_request_needs_the_signature_of_a_present_key(self):
        ada = self.user("ada", "all topic:*")
        for keys in {}, ada | {"secretKey": "another secret key"}, ada | {"accessKey": "nobody"}:
            with self.subTest(keys), self.assertRaises(ClientError):
                self.client("producer", **keys).send("orders", "x")
        self.assertNotIn("orders", self.broker.topics())
        producer = self.client("producer", **ada)
        producer.send("orders", "x")
        generated = self.broker.braid("user", "secret-key", "ada")["secret_key"]
        with self.assertRaisesRegex(ClientError, "CODE: 16.*signature is wrong"):
            producer.send("orders", "y")
        self.broker.restart(by_force=True)
        self.client("producer", **ada | {"secretKey": generated}).send("orders", "z")
        self.assertNotIn(generated, str(self.broker.braid("user", "list")) + self.broker.text())
        self.broker.braid("user", "secret-key", "ada", "--revoke")
        with self.assertRaises(ClientError):
            self.client("producer", **ada | {"secretKey": generated}).send("orders", "z")

    def test_tls_carries_both_the_name_server_and_the_broker(self):
        self.options = self.user("ada", "all topic:*", "all group:*") | {"tls": True}
        self.server = f"{HOST}:{self.broker.tls_ports['rocketmq']}"
        self.client("producer").send("orders", "secret")
        self.assertEqual(bodies(self.client("push", topic="orders").awaits(1)), ["secret"])
        self.assertEqual(
            {each["encrypted"] for each in self.broker.get("/api/v1/clients?protocol=rocketmq")["clients"]}, {True}
        )

    def test_acls_decide_and_a_group_has_its_retries(self):
        self.broker.braid("topic", "create", "orders")
        writer, reader = (
            self.user("shop", "write topic:orders"),
            self.user("billing", "read topic:orders", "read group:billing"),
        )
        (sent,) = self.client("producer", **writer).send("orders", "x", fails="99")
        with self.assertRaisesRegex(ClientError, "CODE: 16.*no ACL"):
            self.client("producer", **reader).send("orders", "y")
        for keys, group in (writer, "billing"), (reader, "other"):
            with self.assertRaisesRegex(ClientError, "CODE: 16.*no ACL"):
                self.client("puller", group, **keys)("pull", topic="orders")
        self.assertNotIn("Queue Offset", self.mqadmin(f"queryMsgById -t orders -i {sent['offset_id']}", **writer))
        self.assertIn("no ACL", self.mqadmin("deleteTopic -c DefaultCluster -t orders", **reader))
        self.assertEqual(
            bodies(self.client("push", "billing", topic="orders", maxRetries=1, **reader).awaits(2)), ["x", "x"]
        )
        eventually(lambda: "_dlq_billing" in self.broker.topics())
        with self.assertRaises(ClientError):
            self.client("puller", "billing", **reader)("pull", topic="%DLQ%billing")

    def test_tenants_share_no_topic_group_message_or_transaction(self):
        red, blue = (self.user(name, "all topic:*", "all group:*", tenant=name) for name in ("red", "blue"))
        producers = [self.client("producer", "shop", **keys) for keys in (red, blue)]
        (sent,) = producers[0].send("orders", "red")
        producers[1].send("orders", "blue", mode="transaction", local="UNKNOW", check="COMMIT_MESSAGE")
        for keys in red, blue:
            self.assertEqual(
                bodies(self.client("push", "billing", topic="orders", **keys).awaits(1)), [keys["accessKey"]]
            )
        self.assertEqual(producers[0].received(), [])
        self.assertLessEqual({"red.orders", "blue.orders", "red._retry_billing"}, self.broker.topics())
        self.assertCountEqual(self.mqadmin("topicList", **blue).split(), ["orders", "%RETRY%billing"])
        self.assertIn("Queue Offset", self.mqadmin(f"queryMsgById -t orders -i {sent['offset_id']}", **red))
        self.assertNotIn("Queue Offset", self.mqadmin(f"queryMsgById -t orders -i {sent['offset_id']}", **blue))

    def test_a_quota_slows_a_producer_down(self):
        ada = self.user("ada", "all topic:*")
        self.broker.braid("quota", "set", "producer_byte_rate=2000", "--user", "ada")
        self.client("producer", **ada).send("orders", *["x" * 2000] * 14)
        self.assertGreater(self.broker.figure("quota_pauses_total"), 0)


class OtherClients(SecuredCase):
    def test_the_go_client(self):
        keys = self.user("ada", "all topic:*", "all group:*")
        for topic in "ways", "ordered", "transactions":
            self.broker.braid("topic", "create", topic, "-p", 4)
        done = subprocess.run(
            [CACHE / "go-tests", "-test.v"],
            capture_output=True,
            text=True,
            timeout=400,
            check=False,
            env={
                "SERVER": self.server,
                "ACCESS_KEY": keys["accessKey"],
                "SECRET_KEY": keys["secretKey"],
                "HOME": self.broker.directory,
            },
        )
        self.assertEqual(
            (done.returncode, done.stdout.count("--- PASS")), (0, 3), done.stdout[-4000:] + done.stderr[-4000:]
        )

    def test_the_starter_of_spring_boot(self):
        self.user("ada", "all topic:*", "all group:*")
        self.broker.braid("topic", "create", "orders", "-p", 4)
        keys = [
            f"--rocketmq.{side}.{name}={value}"
            for side in ("producer", "consumer")
            for name, value in (("access-key", "ada"), ("secret-key", KEY))
        ]
        done = subprocess.run(
            [
                *JAVA,
                f"-Duser.home={self.broker.directory}",
                "-cp",
                f"{CACHE}/spring/*:{CACHE}/spring/classes",
                "example.SpringApp",
                f"--rocketmq.name-server={self.server}",
                "--rocketmq.producer.group=shop",
                "--rocketmq.producer.send-message-timeout=15000",
                *keys,
            ],
            capture_output=True,
            text=True,
            timeout=400,
            check=False,
        )
        self.assertIn(
            "received [first, oneway, orderly, plain, retried, second, timer, transaction]",
            done.stdout[-4000:] + done.stderr[-4000:],
        )


class Operating(RocketMqCase):
    def test_groups_clients_and_metrics_are_visible(self):
        self.serve()
        topic, producer = self.topic(), self.client("producer")
        producer.send(topic, *numbers(0, 10))
        consumer = self.client("push", "billing", topic=topic)
        consumer.awaits(10)
        self.assertTrue(any(consumer.id in each["client_id"] for each in self.broker.braid("client", "list")))
        consumer.stop()
        producer.send(topic, *numbers(10, 13))
        eventually(
            lambda: (
                [(each["name"], each["lag"]) for each in self.broker.get("/api/v1/groups")["groups"]]
                == [("billing", 3)]
            ),
            lambda: self.broker.get("/api/v1/groups"),
        )
        self.assertIn(topic, self.broker.tries("group", "describe", "billing").stdout)
        self.assertEqual(
            [self.broker.figure(f'messages_{way}_total{{protocol="rocketmq"}}') for way in ("received", "sent")],
            [13, 10],
        )
        self.assertEqual(self.broker.get("/api/v1/overview")["protocols"]["rocketmq"]["messages_in"], 13)

    def test_the_port_is_off_unless_it_is_set(self):
        node = self.node(1)
        del node.ports["rocketmq"]
        self.assertNotIn("rocketmq on", self.start(node)[0].text())
        self.assertIn(
            "expected durations", run(node.binary, "serve", "--check", "--set", "rocketmq.delay_levels=1s,soon").stderr
        )

    def test_what_was_acknowledged_survives_a_kill(self):
        self.serve()
        topic, producer = self.topic(), self.client("producer", "shop")
        producer.send(topic, "plain")
        producer.send(topic, "delayed", TIMER_DELAY_SEC="3")
        producer.send(
            topic,
            "open",
            mode="transaction",
            local="UNKNOW",
            check="COMMIT_MESSAGE",
            CHECK_IMMUNITY_TIME_IN_SECONDS="3",
        )
        producer.stop()
        self.broker.restart(by_force=True)
        self.client("producer", "shop", isQuick=True).send(topic, "later")
        self.assertCountEqual(bodies(self.client("push", topic=topic).awaits(4)), ["plain", "delayed", "open", "later"])

    def test_a_transaction_without_an_outcome_is_rolled_back_in_the_end(self):
        self.serve("rocketmq.transaction_max_checks=3")
        topic, producer = self.topic(), self.client("producer")
        producer.send(topic, "never", mode="transaction", local="UNKNOW", check="UNKNOW")
        self.broker.says("3 checks have brought no outcome")
        self.assertEqual(bodies(producer.received()), ["never"] * 3)
        eventually(lambda: 'outcome="abandoned"} 1' in self.broker.metrics())
        self.assertEqual(self.client("puller")("pull", topic=topic)["messages"], [])

    def test_a_group_can_be_switched_off(self):
        self.serve()
        topic = self.topic()
        self.client("producer").send(topic, "x")
        self.assertIn("success", self.mqadmin("updateSubGroup -c DefaultCluster -g paused -s false"))
        consumer = self.client("push", "paused", topic=topic)
        time.sleep(3)
        self.assertEqual(consumer.received(), [])
        self.mqadmin("updateSubGroup -c DefaultCluster -g paused -s true")
        consumer.awaits(1)

    def test_limits_and_options_that_braid_lacks_are_explained(self):
        self.serve("rocketmq.auto_create_topics=false", "limits.max_delay=1h")
        self.broker.braid("topic", "create", "small", "--config", "max.message.bytes=2000")
        self.broker.braid(
            "topic",
            "create",
            "keyed.compacted",
            "--config",
            "cleanup.policy=compact",
            "--config",
            "compression.type=zstd",
        )
        producer = self.client("producer")
        for topic, body, properties, error in [
            ("missing", "x", {}, "No route info"),
            ("small", "x" * 3000, {}, "CODE: 13.*max.message.bytes"),
            ("small", "x" * 100_000, {}, "CODE: 13.*max.message.bytes"),
            ("keyed%compacted", "x", {}, "CODE: 13.*requires a key"),
            ("small", "x", {"TIMER_DELAY_SEC": "4000"}, "CODE: 13.*limits.max_delay"),
        ]:
            with self.subTest(error), self.assertRaisesRegex(ClientError, error):
                producer.send(topic, body, **properties)
        producer.send("keyed%compacted", "x" * 1000, KEYS="a")
        self.assertEqual(bodies(self.client("push", topic="keyed%compacted").awaits(1)), ["x" * 1000])
        self.assertIn("perm must be 6", self.mqadmin("updateTopic -c DefaultCluster -t small -p 4"))
        self.assertIn("cannot shrink", self.mqadmin(f"updateTopic -c DefaultCluster -t {self.topic(2)} -r 1 -w 1"))

    def test_rules_see_what_is_sent(self):
        self.serve()
        for topic in "orders", "large":
            self.broker.braid("topic", "create", topic)
        self.broker.braid(
            "rule",
            "apply",
            "-",
            input="""
name: odd
sql: SELECT * FROM "orders" WHERE payload.n % 2 = 1 AND protocol = 'rocketmq'
actions: [drop]
---
name: four
sql: SELECT 'four' * 2 AS impossible FROM "orders" WHERE payload.n = 4
on_failure: refuse
""",
        )
        producer = self.client("producer")
        producer.send("orders", *[f'{{"n":{n}}}' for n in range(4)], mode="batch")
        producer.send("orders", '{"n":5}')
        with self.assertRaisesRegex(ClientError, "CODE: 13"):
            producer.send("orders", '{"n":4}')
        producer.send("orders", '{"n":6}')
        self.assertCountEqual(
            bodies(self.client("push", topic="orders").awaits(3)), [f'{{"n":{n}}}' for n in (0, 2, 6)]
        )

    def test_delivery_hooks_see_what_is_pulled_and_what_is_retried(self):
        self.serve("""extensions.hide.lua=function before_delivery(message)
  if message.topic ~= "orders" then return end
  if message.value == "hidden" then return "drop" end
  message.value = message.value:upper()
end""")
        self.broker.braid("topic", "create", "orders", "--config", "compression.type=lz4")
        producer = self.client("producer")
        producer.send("orders", "first", "hidden", mode="batch")
        producer.send("orders", "committed", mode="transaction", local="COMMIT_MESSAGE", fails="1")
        self.assertCountEqual(
            bodies(self.client("push", topic="orders").awaits(3)), ["FIRST", "COMMITTED", "COMMITTED"]
        )


class Cluster(RocketMqCase):
    def setUp(self):
        super().setUp()
        self.nodes = list(self.formed())
        self.connect_to(*self.nodes)
        self.options = {"isQuick": True}

    def send_until_acknowledged(self, producer, *arguments, **options):
        def tries():
            try:
                return producer.send(*arguments, **options)
            except ClientError:
                return None

        eventually(tries, pause_s=0.1)

    def test_members_at_different_nodes_share_a_group(self):
        topic, consumers = self.topic(6), []
        for node in self.nodes:
            self.connect_to(node)
            consumers.append(self.client("push", "spread", topic=topic))
        producer = self.client("producer")

        def is_shared():
            before = [len(each.received()) for each in consumers]
            producer.send(topic, *["probe"] * 6)
            time.sleep(1)
            return [len(each.received()) - count for each, count in zip(consumers, before, strict=True)] == [2, 2, 2]

        eventually(is_shared)

    def test_order_offsets_and_transactions_outlive_each_node(self):
        topic, producer = self.topic(4), self.client("producer")
        consumers = [self.client("push", "orderly", topic=topic, mode="orderly") for _ in range(2)]
        sent = 0

        def received():
            return sorted((each for consumer in consumers for each in consumer.received()), key=lambda each: each["at"])

        for node in self.nodes:
            self.send_until_acknowledged(
                producer,
                topic,
                f"open{node.id}",
                mode="transaction",
                local="UNKNOW",
                check="COMMIT_MESSAGE",
                CHECK_IMMUNITY_TIME_IN_SECONDS="2",
            )
            for step in range(40):
                if step == 10:
                    node.kill()
                self.send_until_acknowledged(producer, topic, str(sent), queue=sent % 4)
                sent += 1
            self.start(node)
            self.whole(*self.nodes)
        wanted = {*numbers(0, sent), *(f"open{node.id}" for node in self.nodes)}
        eventually(lambda: set(bodies(received())) == wanted, lambda: wanted - set(bodies(received())), timeout_s=120)
        for queue in range(4):
            firsts = dict.fromkeys(
                int(each["body"]) for each in received() if each["queue"] == queue and each["body"].isdigit()
            )
            self.assertEqual(list(firsts), list(range(queue, sent, 4)))
        for each in consumers:
            each.stop()
        producer.send(topic, *["last"] * 4)
        self.assertEqual(bodies(self.client("push", "orderly", topic=topic).awaits(4)), ["last"] * 4)
