# Braid, Apache-2.0.
#
# Each way of addressing a message stays within the sender's tenant and rights (docs/reference/security.md, "The border
# of a tenant"). The tenant blue tries, and red watches.
import socket

import confluent_kafka
import pika
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from proton import Message
from proton.utils import LinkDetached

from broker import eventually
from secured import PATIENCE_S
from tenant_case import NOT_AUTHORIZED, TenantCase

REPLY_TO = "amq.rabbitmq.reply-to"
DEAD_LETTERS = {"schema.validation.action": "dead-letter", "confluent.value.schema.validation": "true"}


class Borders(TenantCase):
    def setUp(self):
        super().setUp()
        self.start("mqtt.delayed_publishes=true")

    def assert_empty(self, queue):
        self.assertEqual(self.channel("red").queue_declare(queue, passive=True).method.message_count, 0)

    def test_mqtt_topics_delays_wills_and_shared_subscriptions(self):
        self.rules("allow * all mqtt:$app/#", "allow * all mqtt:$red.app/#")
        red, outsider = self.device("red"), self.device("admin")
        red.listen("#", "$share/g/t", "$app/#")
        outsider.listen("#", "$blue.app/#")
        blue = self.device("blue", will="red.will")
        blue.listen("$share/g/t", "$share/red.g/red.t", "red.t")
        for name in ("red.t", "$red.app/1", "$app/1", "../red.t", "$delayed/1/red.late"):
            blue.send(name, retain=True)
        self.assertEqual([blue.send(name) for name in ("$SYS/broker/x", "$events/x")], [NOT_AUTHORIZED] * 2)
        blue.socket().shutdown(socket.SHUT_RDWR)
        self.assertCountEqual([outsider.next()[0] for _ in range(5)],
                              ["blue.red.t", "$blue.app/1", "blue.../red.t", "blue.red.will", "blue.red.late"])
        red.send("t", "own")
        self.assertEqual([red.next(), red.next()], [("t", "own")] * 2)

    def test_a_client_identifier(self):
        red = self.device("red", "pump", persistent=True)
        for name in ("pump", "red.pump", "red/pump"):
            self.assertFalse(self.device("blue", name, persistent=True).is_resumed)
        self.assertEqual(red.send("still/here"), 0)

    def test_kafka_names_of_topics_groups_and_transactions(self):
        self.create_topic("red", "t")
        red, blue = self.librdkafka("red"), self.librdkafka("blue")
        producer = confluent_kafka.Producer(red | {"transactional.id": "x"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("t", "own")
        for name in ("t", "red.t"):
            self.assertEqual(self.create_topic("blue", name), 201)
            self.assertEqual(self.produce(blue, name, "foreign"), 0)
            confluent_kafka.Producer(blue | {"transactional.id": name[:-1] + "x"}).init_transactions(PATIENCE_S)
            consumer = confluent_kafka.Consumer(blue | {"group.id": name})
            consumer.commit(offsets=[confluent_kafka.TopicPartition(name, 0, 1)], asynchronous=False)
            consumer.close()
        producer.commit_transaction(PATIENCE_S)
        self.assertEqual(self.records("red", "t"), ["own"])
        self.assertEqual(self.ask("red", "GET", "/api/v1/groups")[1]["groups"], [])

    def test_amqp_queues_exchanges_dead_letters_and_addresses(self):
        red = self.channel("red")
        red.queue_declare("q", durable=True)
        red.exchange_declare("x", "fanout")
        red.queue_bind("q", "x")
        self.create_topic("red", "t")
        self.assertRaises(pika.exceptions.AMQPConnectionError, self.pika, "blue", vhost="red")
        blue = self.channel("blue")
        blue.exchange_declare("own", "direct", arguments={"alternate-exchange": "x"})
        for name, exchange in (("dies", "x"), ("dies-too", "")):
            blue.queue_declare(name, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": exchange,
                                                "x-dead-letter-routing-key": "q"})
            blue.basic_publish("", name, "foreign")
        for exchange, key in (("", "q"), ("", "red.t"), ("own", "q"), ("amq.topic", "red.t"), ("amq.topic", "t")):
            blue.basic_publish(exchange, key, "foreign", pika.BasicProperties(headers={"CC": ["q"], "BCC": ["red.t"]}))
        for address in ("/queues/q", "/exchanges/x", "/queues/red.t", "/queues/..%2Fred%2Fq"):
            self.assertRaises(LinkDetached, self.amqp10("blue").create_sender, address)
        self.amqp10("blue").create_sender(None).send(Message("foreign", address="/queues/q"), error_states=[])
        eventually(lambda: blue.queue_declare("dies-too", passive=True).method.message_count == 0)
        self.assert_empty("q")
        self.assertEqual(self.records("red", "t"), [])

    def test_addresses_that_the_broker_generates(self):
        asker, replies = self.channel("red"), []
        private = asker.queue_declare("").method.queue
        asker.basic_consume(REPLY_TO, lambda *delivery: replies.append(delivery[3]), auto_ack=True)
        asker.basic_publish("", private, "question", pika.BasicProperties(reply_to=REPLY_TO))
        address = asker.basic_get(private, auto_ack=True)[1].reply_to
        for user in ("blue", "admin"):
            for key in (address, private):
                with self.assertRaises(pika.exceptions.UnroutableError):
                    self.channel(user).basic_publish("", key, "foreign", mandatory=True)
            self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "404",
                                   self.channel(user).queue_declare, address, True)
        self.channel("red").basic_publish("", address, "own")
        eventually(lambda: asker.connection.process_data_events() or replies)
        self.assertEqual(replies, [b"own"])
        self.assert_empty(private)

    def test_the_dead_letters_of_a_schema(self):
        self.user("ada", "all topic:orders", tenant="blue")
        self.assertEqual(self.create_topic("ada", "orders", config=DEAD_LETTERS), 403)
        admin = AdminClient(self.librdkafka("ada"))
        creation = admin.create_topics([NewTopic("orders", 1, config=DEAD_LETTERS)])["orders"]
        self.assertIsNotNone(creation.exception(PATIENCE_S))
        self.assertEqual(self.create_topic("ada", "orders"), 201)
        self.assertEqual(self.ask("ada", "PATCH", "/api/v1/topics/orders", {"config": DEAD_LETTERS})[0], 403)
        resource = ConfigResource("topic", "orders", DEAD_LETTERS)
        self.assertIsNotNone(admin.alter_configs([resource])[resource].exception(PATIENCE_S))
        self.rules("allow user:ada write topic:orders-dlq")
        self.assertEqual(self.ask("ada", "PATCH", "/api/v1/topics/orders", {"config": DEAD_LETTERS})[0], 200)
        self.produce(self.librdkafka("ada"), "orders", "no schema")
        self.assertEqual(self.records("admin", "blue.orders-dlq"), ["no schema"])

    def test_schema_subjects_ids_and_references(self):
        schema = '{"type": "fixed", "name": "Secret", "size": 1}'
        number = self.ask("red", "POST", "/subjects/s/versions", {"schema": schema})[1]["id"]
        for path in (f"/schemas/ids/{number}", "/subjects/s/versions", "/subjects/red.s/versions"):
            self.assertEqual(self.ask("blue", "GET", path)[0], 404, path)
        reference = {"schema": '"Secret"', "references": [{"name": "Secret", "subject": "red.s", "version": 1}]}
        self.assertGreaterEqual(self.ask("blue", "POST", "/subjects/own/versions", reference)[0], 400)
