# Braid, Apache-2.0.
#
# No way leads around a rule: not another protocol, an exchange, a delay, a dead letter or a topic that is not there.
import pika

from secured import PATIENCE_S, SecuredCase


class DetoursTest(SecuredCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.root = self.paho("admin")

    def test_no_detour_leads_into_a_topic(self):
        self.topic("pay")
        self.user("ada", "all queue:jobs*", "all exchange:jobs*", "write exchange:amq.default", "write topic:pay", "write mqtt:pay/%c/#")
        self.rules("deny user:ada write queue:closed")
        self.root.subscribe("#")
        self.assertEqual(self.produce(self.librdkafka("ada"), "pay"), 29, "where it could choose any key")
        dying = {"x-message-ttl": 0, "x-dead-letter-exchange": ""}
        with self.pika("admin") as admin, self.pika("ada") as ada:
            admin.channel().queue_declare("stream", durable=True, arguments={"x-queue-type": "stream"})
            self.assert_403(ada, lambda c: c.queue_declare("jobs", arguments=dying | {"x-dead-letter-routing-key": "closed"}))
            self.assert_403(ada, lambda c: c.exchange_declare("jobs", arguments={"alternate-exchange": ""}))
            channel = ada.channel()
            channel.exchange_declare("jobs", "fanout")
            channel.queue_declare("jobs", arguments=dying)
            channel.queue_declare("jobs-dead")
            channel.queue_bind("jobs", "jobs")
            channel.basic_publish("jobs", "pay.bob", "x", pika.BasicProperties(headers={"CC": ["amq.topic.bridge", "stream", "jobs-dead"]}))
            self.assertEqual(next(channel.consume("jobs-dead"))[2], b"x")
        self.paho("ada", client_id="own").publish("pay/own", "own")
        self.assertEqual([self.records("admin", each) for each in ("stream", "pay")], [[], ["own"]])

    def test_no_delay_and_no_dead_letter_leads_through_the_exchanges_of_others_into_a_topic(self):
        for name in ("pay", "open"):
            self.topic(name)
        self.user("ada", "all queue:*", "all exchange:*", "write topic:*")
        self.rules("deny user:ada write topic:pay", "deny user:ada write topic:stream")
        self.root.subscribe("#")
        late = pika.BasicProperties(headers={"x-delay": 1})
        with self.pika("admin") as admin, self.pika("ada") as ada:
            channel = admin.channel()
            channel.queue_declare("stream", durable=True, arguments={"x-queue-type": "stream"})
            for name in ("to-topics", "to-stream", "harmless"):
                channel.exchange_declare(name, "fanout")
                channel.exchange_declare("else-" + name, arguments={"alternate-exchange": name})
                for way, to in (("late-", name), ("later-", "late-" + name)):
                    channel.exchange_declare(way + name, "x-delayed-message", arguments={"x-delayed-type": "fanout"})
                    channel.exchange_bind(to, way + name)
            channel.exchange_bind("amq.topic", "to-topics")
            channel.queue_bind("stream", "to-stream")
            channel.exchange_bind("later-harmless", "harmless")  # a circle

            def detours(to):
                return {"delay": lambda c: c.basic_publish(to, "pay.x", "forged", late),
                        "dead letters": lambda c: c.queue_declare("", arguments={"x-dead-letter-exchange": to}),
                        "alternate": lambda c: c.exchange_declare("own-" + to, arguments={"alternate-exchange": to}),
                        "binding": lambda c: c.exchange_bind(to, "amq.direct", "own")}
            for way in ("", "else-", "late-", "later-"):
                for to in (way + "to-topics", way + "to-stream"):
                    for name, call in detours(to).items():
                        with self.subTest(f"{name} to {to}"):
                            self.assert_403(ada, call)
                for call in detours(way + "harmless").values():
                    call(ada.channel())
            ada.channel().basic_publish("later-to-topics", "open.x", "allowed", late)
            self.assertEqual(self.root.until("open/x"), [])
            channel.queue_bind("stream", "amq.topic", "stream.#")
        with self.pika(self.user("bob", "write exchange:amq.topic", "write topic:stream", "write mqtt:stream/bob/#")) as bob:
            channel = bob.channel()
            channel.confirm_delivery()
            for properties in (None, late):  # he could not write to the stream, which is left out of either's way
                channel.basic_publish("amq.topic", "stream.bob.x", "own", properties)

    def test_no_queue_of_others_whose_dead_letters_keep_their_keys_leads_into_a_topic(self):
        for name in ("pay", "open"):
            self.topic(name)
        self.user("ada", "write exchange:to-*", "all queue:own", "write topic:*")
        self.rules("deny user:ada write topic:pay")
        self.root.subscribe("#")
        dying = lambda to: {"x-message-ttl": 0, "x-dead-letter-exchange": to}
        fixed = {"x-dead-letter-routing-key": "pay.fixed"}
        self.admin("PUT", "/api/policies/%2F/dead", {"pattern": "^policy", "definition": {"dead-letter-exchange": "amq.topic"}})
        with self.pika("admin") as admin, self.pika("ada") as ada:
            channel = admin.channel()
            for name, arguments in (("arguments", dying("amq.topic")), ("policy", {"x-message-ttl": 0}), ("chain", dying("to-policy")),
                                    ("circle", {"x-dead-letter-exchange": "to-circle"}), ("fixed", dying("amq.topic") | fixed)):
                channel.exchange_declare("to-" + name, "fanout")
                channel.queue_declare(name, arguments=arguments)
                channel.queue_bind(name, "to-" + name)
            allowed = ada.channel()
            for to in ("to-policy", "to-chain", "to-arguments"):
                self.assert_403(ada, lambda c: c.basic_publish(to, "pay.x", "forged"))
                self.assert_403(ada, lambda c: c.basic_publish(to, "x", "forged", pika.BasicProperties(headers={"BCC": ["pay.x"]})))
                self.assert_403(ada, lambda c: c.queue_declare("own", arguments=dying(to) | fixed))
                allowed.basic_publish(to, "open.x", "allowed")
                self.assertEqual(self.root.until("open/x"), [])
            for to in ("to-circle", "to-fixed"):
                allowed.basic_publish(to, "pay.x", "lent")
            self.assertEqual(self.root.until("pay/fixed"), [])

    def test_no_second_key_leads_to_those_who_are_bound_to_a_topic(self):
        self.topic("pay")
        self.user("ada", "write exchange:*")
        self.rules("deny user:ada write mqtt:chat/closed")
        with self.pika("admin") as admin, self.pika("ada") as ada:
            channel = admin.channel()
            channel.exchange_bind("amq.topic", "amq.fanout")
            channel.queue_declare("q")
            for key in ("pay.#", "chat.#"):
                channel.queue_bind("q", "amq.topic", key)
            for exchange in ("amq.topic", "amq.fanout"):
                for key, headers in (("x", {"CC": ["y", "pay.x"]}), ("", {"BCC": ["pay.x"]}), ("x", {"CC": ["chat.closed"]}),
                                     ("pay.no/name", None), ("x", {"CC": ["pay.+"]})):
                    with self.subTest(f"{exchange} {key} {headers}"):
                        self.assert_403(ada, lambda c: c.basic_publish(exchange, key, "forged", pika.BasicProperties(headers=headers)))
            many = ada.channel()
            many.confirm_delivery()
            self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406", many.basic_publish, "amq.topic", "x", "",
                                   pika.BasicProperties(headers={"CC": ["k"] * 33}))
            ada.channel().basic_publish("amq.topic", "no/name", "allowed", pika.BasicProperties(headers={"CC": ["chat.open"] * 32}))
            self.assertEqual(next(channel.consume("q", inactivity_timeout=PATIENCE_S))[2], b"allowed")

    def test_a_deny_for_a_topic_holds_before_it_is_there_and_when_it_is_gone(self):
        self.admin("PATCH", "/api/v1/settings", {"settings": {"routes": "[{filter: 'plant/vault/#', topic: vault}]"}})
        self.user("ada", "all mqtt:#")
        self.rules(*(f"deny user:ada all topic:{name}" for name in ("pay", "vault", "later")))
        for topic, name in (("pay", "pay/x"), ("vault", "plant/vault/x")):
            self.topic(topic)
            self.root.publish(name, "secret", retain=True)
            self.admin("DELETE", "/api/v1/topics/" + topic)
        ada = self.paho("ada")
        ada.publish("later/x", "forged", retain=True)
        ada.publish("plant/hall", "open", retain=True)
        self.assertEqual([ada.subscribe(each) for each in ("pay/#", "plant/vault/x", "#")], [0x87, 0x87, 1])
        self.assertEqual(ada.until("plant/hall"), [])
        self.root.publish("end")
        self.assertEqual(ada.until("end"), [])
        self.assertEqual([self.braid("acl", "test", "ada", "read", "mqtt:" + name).stdout for name in ("pay/x", "plant/vault/x")],
                         [f"denied: deny user:ada all topic:{name}\n" for name in ("pay", "vault")])
        self.assertNotIn("later/x", str(self.admin("GET", "/api/v1/mqtt/retained")))

    def test_the_rules_are_not_asked_about_more_keys_than_a_message_may_have(self):
        self.user("ada", "write exchange:amq.default")
        self.rules("deny user:ada write queue:closed")
        with self.pika("ada") as ada:
            def publish(keys):
                return lambda channel: channel.basic_publish("", "open", "x", pika.BasicProperties(headers={"CC": keys}))
            self.assert_403(ada, publish(["closed"]))
            self.assert_403(ada, publish(["k"] * 999 + ["closed"]))
            for keys in (["k" * 100] * 400, ["k"] * 1000):
                channel = ada.channel()
                channel.confirm_delivery()
                self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406", publish(keys + ["closed"]), channel)
        # Fewer where each takes long.
        self.user("bob", "write exchange:amq.default", *(f"write queue:{number}-*" for number in range(900)))
        self.user("eve", "write exchange:amq.default", *(f"write queue:~^{{username}}-{number}" for number in range(30)))
        for name in ("bob", "eve"):
            with self.pika(name) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                publish(["k"] * 30)(channel)
                self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406", publish(["k"] * 50), channel)

    def test_no_other_protocol_leads_into_a_topic_or_out_of_it(self):
        self.topic("payroll")
        self.user("eve", "write mqtt:#", "all queue:*", "all exchange:*")
        self.paho("eve").publish("payroll/x", "forged")
        with self.pika("eve") as connection:
            own = connection.channel()
            own.queue_declare("q")
            own.queue_bind("q", "amq.topic", "chat.#")
            own.basic_publish("amq.topic", "chat.x", b"live names are open, as in RabbitMQ")
            self.assertTrue(own.basic_get("q")[0])
            for call in (lambda c: c.basic_publish("amq.topic", "payroll.x", b"forged"),
                         lambda c: c.basic_publish("", "payroll.x", b"forged", pika.BasicProperties(headers={"CC": ["amq.topic.bridge"]})),
                         *(lambda c, key=key: c.queue_bind("q", "amq.topic", key) for key in ("payroll.#", "#", "*.x", "$SYS.#", "dev%2Eorders.#")),
                         lambda c: c.exchange_bind("amq.fanout", "amq.to\npic", "#"),
                         lambda c: c.exchange_bind("amq.topic", "amq.fanout"),
                         lambda c: c.exchange_declare("x", arguments={"alternate-exchange": "amq.topic"}),
                         lambda c: c.queue_declare("d", arguments={"x-dead-letter-exchange": "amq.topic"}),
                         lambda c: c.queue_declare("payroll", durable=True, arguments={"x-queue-type": "stream"})):
                self.assert_403(connection, call)
            self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "404", own.basic_consume, "payroll", print)
        self.assertEqual(self.records("admin", "payroll"), [])

    def test_a_stream_needs_its_topic_also_under_the_name_of_a_queue_that_is_there(self):
        self.topic("payroll")
        self.user("eve", "all queue:*")
        declare = lambda name: lambda c: c.queue_declare(name, durable=True, arguments={"x-queue-type": "stream"})
        with self.pika("eve") as eve, self.pika("admin") as admin:
            other = eve.channel()
            other.queue_declare("payroll")

            def behind_its_deletion(channel):
                other._impl.queue_delete("payroll")  # leaves with what follows
                declare("payroll")(channel)

            with self.subTest("a queue that is about to go"):
                self.assert_403(eve, behind_its_deletion)
            for connection in (admin, eve):
                declare("log")(connection.channel())
            self.admin("DELETE", "/api/v1/topics/log")
            self.assert_403(eve, declare("log"))

    def test_a_binding_with_wildcards_passes_names_with_a_dollar_by_whoever_else_wants_them(self):
        self.user("eve", "read mqtt:#", "all queue:eve", "read exchange:amq.topic")
        with self.pika("admin") as admin, self.pika("eve") as eve:
            channels = {"admin": admin.channel(), "eve": eve.channel()}
            for queue, key in (("admin", "$app.#"), ("eve", "#"), ("eve", "*.x"), ("eve", "#.x")):
                channels[queue].queue_declare(queue)
                channels[queue].queue_bind(queue, "amq.topic", key)
            for name in ("$app/x", "open"):
                self.root.publish(name)
            first = [next(channel.consume(queue, inactivity_timeout=PATIENCE_S))[0].routing_key for queue, channel in channels.items()]
            self.assertEqual(first, ["$app.x", "open"])

    def test_amqp_does_not_speak_under_the_brokers_names(self):
        for names in ("$SYS/forged", "last"):
            self.root.subscribe(names)
        with self.pika("admin") as admin:
            channel = admin.channel()
            for key in ("$SYS.forged", "last"):
                channel.basic_publish("amq.topic", key, b"")
            self.assertEqual(self.root.until("last"), [])
