# Braid, Apache-2.0.
#
# What JMS needs from AMQP 1.0, seen through Proton and the other protocols: stored selectors, delays, message groups,
# temporary topics, and outcomes that follow a detach.
import json
import time
import urllib.request

import paho.mqtt.publish
import pika
from proton import Delivery, Message, Terminus, symbol, timestamp
from proton.reactor import Container, LinkOption, Selector

from broker import HOST, HTTP, MQTT, eventually, order, unique
from proton_client import Option, ProtonCase, bodies, drained, filtered, send_all


class Capability(LinkOption):
    def __init__(self, name):
        self.name = name

    def apply(self, link):
        (link.source if link.is_receiver else link.target).capabilities.put_object(symbol(self.name))


DURABLE = Option(source__durability=Terminus.DELIVERIES, source__expiry_policy=Terminus.EXPIRE_NEVER)


def now_ms():
    return int(time.time() * 1000)


class Subscriptions(ProtonCase):
    def test_a_durable_subscription_stores_only_what_its_selector_takes_from_any_protocol(self):
        container, key = Container(), unique("orders")
        container.container_id = unique("app")
        away = self.proton(container=container)
        away.create_receiver(key, 0, name="sub", options=[Capability("topic"), DURABLE, Selector("payload.n > 1")])
        away.close()
        sender = self.connection.create_sender(f"/exchanges/amq.topic/{key}")
        for n in (1, 2):
            body = json.dumps({"n": n})
            self.assertEqual(send_all(sender, [body]), [Delivery.ACCEPTED])
            self.channel.basic_publish("amq.topic", key, body, mandatory=True)
            paho.mqtt.publish.single(key, body, qos=1, hostname=HOST, port=MQTT)
        queue = f"subscription:{container.container_id}:sub"
        self.await_ready(queue, 3)
        self.assertEqual([json.loads(self.channel.basic_get(queue)[2])["n"] for _ in range(3)], [2, 2, 2])
        self.assertEqual(self.channel.basic_get(queue), (None, None, None))

    def test_a_subscription_of_an_earlier_release_keeps_its_messages(self):
        container, key = Container(), unique("orders")
        container.container_id = unique("app")
        queue = f"subscription:{container.container_id}:sub"
        self.channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "classic"})
        self.channel.queue_bind(queue, "amq.topic", key)
        for region in ("us", "eu"):
            self.channel.basic_publish("amq.topic", key, region, pika.BasicProperties(headers={"region": region}))
        options = [Capability("topic"), DURABLE, Selector("region = 'eu'")]
        receiver = self.proton(container=container).create_receiver(key, 0, name="sub", options=options)
        self.assertEqual(bodies(drained(receiver)), [b"eu"])

    def test_a_filter_argument_that_makes_no_sense_lets_everything_through(self):
        for text in ("%", "%C1", "%C1%FF%02", "%A1%01a", "%C1%03%02%40%40"):
            queue = self.queue(subscription_filter=text)
            self.fill(queue, ["a"])
            self.await_ready(queue, 1)

    def test_no_local_is_refused_for_a_queue(self):
        self.assert_refused("amqp:not-implemented", self.receiver, self.queue(),
                            filtered(**{"apache.org:no-local-filter:list": []}))

    def test_a_temporary_topic_belongs_to_its_connection_and_ends_with_it(self):
        owner = self.proton()
        made = owner.create_receiver(None, 0, dynamic=True, options=Capability("temporary-topic"))
        address, topic = made.link.remote_source.address, Capability("topic")
        self.assert_refused("amqp:resource-locked", self.connection.create_receiver, address, options=topic)
        self.assert_refused("amqp:not-allowed", owner.create_receiver, address, options=[topic, DURABLE])
        sender = self.connection.create_sender(address, options=topic)
        send_all(sender, ["a"])
        self.assertEqual(bodies(drained(made)), ["a"])
        owner.close()

        def send_until_detached():
            eventually(lambda: not sender.send(Message("b"), error_states=[]))

        self.assert_refused("amqp:not-found", send_until_detached)


class Delays(ProtonCase):
    def test_a_scheduled_message_survives_a_crash_and_is_not_early(self):
        queue, due = self.queue(), now_ms() + 3000
        self.fill(queue, [Message(key, durable=True, annotations={symbol(key): value}) for key, value in (
            ("x-opt-delivery-time", due), ("x-opt-scheduled-enqueue-time", timestamp(due)),
            ("x-opt-delivery-time", 2**63 - 1))])
        order("crash")
        receiver = self.receiver(queue, connection=self.proton())
        for _ in range(2):
            receiver.receive()
            self.assertGreaterEqual(now_ms(), due)
        self.assertEqual(drained(receiver), [])

    def test_a_time_in_the_past_or_of_another_type_delays_nothing(self):
        queue, values = self.queue(), (now_ms() - 1, -2**63, "tomorrow", None)
        self.fill(queue, [Message("a", annotations={symbol("x-opt-delivery-time"): each}) for each in values])
        self.assertEqual(len(drained(self.receiver(queue))), len(values))

    def test_the_time_to_live_of_jms_runs_during_the_delay_and_that_of_azure_after_it(self):
        dead = self.queue()
        queue, due = self.queue(dead_letter_exchange="", dead_letter_routing_key=dead), now_ms() + 1000
        self.fill(queue, [Message("jms", ttl=0.5, annotations={symbol("x-opt-delivery-time"): due}),
                          Message("azure", ttl=600, annotations={symbol("x-opt-scheduled-enqueue-time"): due})])
        self.assertEqual(self.receiver(dead).receive().body, "jms")
        self.assertEqual(self.receiver(queue).receive().body, "azure")


class Groups(ProtonCase):
    def fill_groups(self, address, texts):
        send_all(self.connection.create_sender(address), [Message(each, group_id=each[0]) for each in texts])

    def test_a_group_waits_for_its_busy_consumer_and_leaves_an_idle_one(self):
        queue = self.queue()
        self.fill_groups(queue, ["a1", "a2"])
        first, second = self.receiver(queue), self.receiver(queue)
        self.assertEqual(first.receive().body, "a1")
        self.assertEqual(drained(second), [])
        first.accept()
        self.assertEqual(second.receive().body, "a2")

    def test_a_waiting_group_does_not_lift_the_length_limit(self):
        queue = self.queue(max_length=2, overflow="reject-publish")
        self.fill_groups(queue, ["a1", "a2"])
        first, second = self.receiver(queue), self.receiver(queue)
        first.receive()
        second.link.flow(100)
        sender = self.sender(queue)
        self.assertEqual([send_all(sender, ["b"])[0] for _ in range(3)][-1], Delivery.REJECTED)

    def test_the_addresses_of_rabbitmq_have_no_groups(self):
        queue = self.queue()
        self.fill_groups(f"/queues/{queue}", ["a1", "a2"])
        self.assertEqual([self.receiver(queue).receive().body for _ in range(2)], ["a1", "a2"])


class Links(ProtonCase):
    def test_outcomes_after_a_detach_without_close_are_applied(self):
        dead = self.queue()
        queue = self.queue(dead_letter_exchange="", dead_letter_routing_key=dead)
        self.fill(queue, ["rejected", "released"] + ["accepted"] * 600 + ["unsettled"])
        receiver = self.receiver(queue)
        self.assertEqual(len(drained(receiver)), 603)
        receiver.link.detach()
        send_all(self.sender(self.queue()), ["the detach is sent by now"])
        self.await_ready(queue, 603)
        states = [Delivery.REJECTED, Delivery.RELEASED] + [Delivery.ACCEPTED] * 600
        for delivery, state in zip(receiver.fetcher.unsettled, states, strict=False):
            delivery.update(state)
            delivery.settle()
        send_all(self.sender(self.queue()), ["and so are the outcomes"])
        self.assertEqual(bodies(drained(self.receiver(queue))), ["released", "unsettled"])
        self.assertEqual(self.receiver(dead).receive().body, "rejected")

    def test_the_api_shows_the_name_container_and_properties_of_a_connection(self):
        container = Container()
        container.container_id = unique("box")
        self.proton(container=container, properties={symbol("connection_name"): "billing", symbol("product"): "mine"})
        request = urllib.request.Request(f"http://{HOST}:{HTTP}/api/connections")
        with urllib.request.urlopen(request) as answer:
            [shown] = [each for each in json.load(answer) if each.get("container_id") == container.container_id]
        self.assertEqual((shown["user_provided_name"], shown["client_properties"]),
                         ("billing", {"connection_name": "billing", "product": "mine"}))

    def test_a_stream_can_have_any_name_that_a_queue_can_have(self):
        names = [unique("app") + each for each in (":orders", "/orders", " é", "x" * 243)] + [".", ".."]
        for name in names:
            self.channel.queue_declare(name, durable=True, arguments={"x-queue-type": "stream"})
            self.channel.basic_publish("", name, name)
        order("crash")
        self.setUp()
        self.channel.basic_qos(prefetch_count=5)
        for name in names:
            _, _, body = next(self.channel.consume(name, arguments={"x-stream-offset": "first"}, inactivity_timeout=30))
            self.assertEqual(body.decode(), name)
            self.channel.cancel()
            self.channel.queue_delete(name)
        with urllib.request.urlopen(f"http://{HOST}:{HTTP}/api/v1/topics") as answer:
            topics = [each["name"] for each in json.load(answer)["topics"]]
        self.assertEqual([each for each in topics if each.startswith(("app", "_-"))], [])
