# Braid, Apache-2.0.
"""Delayed retries, and consumer timeouts that cancel the consumer, through pika.

Only lower bounds on times are asserted, so a busy machine does not fail these tests.
"""

import time

import pika

from broker import eventually
from pika_client import Consumer, pump
from streams_case import StreamsCase

HOUR_MS = 3_600_000


def retry(kind, min_ms, max_ms=None):
    arguments = {"x-delayed-retry-type": kind, "x-delayed-retry-min": min_ms, "x-delayed-retry-max": max_ms}
    return {name: value for name, value in arguments.items() if value is not None}


class JobsCase(StreamsCase):
    def channel(self, node=None):
        node = node or self.at
        channel = pika.BlockingConnection(pika.ConnectionParameters(node.host, node.ports["amqp"])).channel()
        channel.confirm_delivery()
        return channel

    def queue(self, name, arguments, *bodies):
        channel = self.channel()
        channel.queue_declare(name, durable=True, arguments={"x-queue-type": "quorum"} | arguments)
        for body in bodies:
            channel.basic_publish("", name, body, pika.BasicProperties(delivery_mode=2))
        return channel

    def take(self, channel, queue):
        """Returns the tag, the body and the count of failed deliveries."""
        method, properties, body = eventually(lambda: (got := channel.basic_get(queue))[0] and got)
        return method.delivery_tag, body, (properties.headers or {}).get("x-delivery-count", 0)


class DelayedRetries(JobsCase):
    def setUp(self):
        super().setUp()
        self.serve()

    def test_the_delay_grows_to_its_maximum_and_the_delivery_limit_ends_it(self):
        self.queue("dead", {})
        limit = {"x-delivery-limit": 3, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}
        channel = self.queue("jobs", retry("all", 300, 700) | limit, b"job")
        consumer = Consumer(channel, "jobs")
        for count, delay_s in enumerate((0.3, 0.6, 0.7), 1):
            tag, rejected = consumer.wait(count)[-1].method.delivery_tag, time.monotonic()
            channel.basic_reject(tag)
            self.assertEqual(consumer.wait(count + 1)[-1].properties.headers["x-delivery-count"], count)
            self.assertGreater(time.monotonic() - rejected, delay_s - 0.01)
        channel.basic_reject(consumer.tags()[-1])
        self.assertEqual(self.take(channel, "dead")[1], b"job")

    def test_the_type_says_which_returns_wait_and_others_go_ahead(self):
        for kind, waiting in {"all": "nack reject", "failed": "reject", "returned": "nack", "disabled": ""}.items():
            for verb in ("nack", "reject"):
                channel = self.queue(kind + verb, retry(kind, HOUR_MS), b"first", b"second")
                getattr(channel, "basic_" + verb)(self.take(channel, kind + verb)[0])
                self.assertEqual(self.take(channel, kind + verb)[1], b"second" if verb in waiting else b"first")

    def test_a_policy_sets_it_and_a_purge_drops_what_waits(self):
        definition = {name.removeprefix("x-"): value for name, value in retry("all", HOUR_MS).items()}
        channel = self.queue("jobs", {}, b"first", b"second")
        self.admin("PUT", "/api/policies/%2F/retry", {"pattern": "^jobs$", "definition": definition})
        self.assertEqual(self.admin("GET", "/api/queues/%2F/jobs")["effective_policy_definition"], definition)
        channel.basic_nack(self.take(channel, "jobs")[0])
        tag, body, _ = self.take(channel, "jobs")
        channel.basic_ack(tag)
        self.assertEqual((body, channel.queue_purge("jobs").method.message_count), (b"second", 1))

    def test_a_waiting_message_and_the_setting_outlive_a_kill(self):
        channel = self.queue("jobs", retry("all", HOUR_MS), b"first", b"second")
        channel.basic_reject(self.take(channel, "jobs")[0])
        channel.basic_publish("", "jobs", b"third", pika.BasicProperties(delivery_mode=2))
        self.restart()
        channel = self.channel()
        tag, body, _ = self.take(channel, "jobs")
        channel.basic_reject(tag)
        self.assertEqual((body, self.take(channel, "jobs")[1]), (b"first", b"second"))

    def test_a_wrong_argument_is_refused(self):
        for arguments in (retry("sometimes", 1), retry("all", -1), retry("all", 1, "1s")):
            with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406.*x-delayed-retry"):
                self.queue("jobs", arguments)


class CancellingTimeout(JobsCase):
    SETTINGS = ("amqp.consumer_timeout_action=cancel_consumer",)

    def assert_only_the_late_consumer_is_cancelled(self, name):
        self.queue("other" + name, {}, b"kept")
        channel, cancelled = self.queue(name, {"x-consumer-timeout": 300}, b"done", b"late"), []
        channel.add_on_cancel_callback(lambda frame: cancelled.append(frame.method.consumer_tag))
        other, late = Consumer(channel, "other" + name), Consumer(channel, name)
        channel.basic_ack(late.wait(2)[0].method.delivery_tag)
        eventually(lambda: pump(channel.connection) or cancelled)
        self.assertEqual(cancelled, [late.tag])

        # The late acknowledgement neither closes the channel nor takes the message from its next consumer.
        successor = self.channel()
        tag, body, failures = self.take(successor, name)
        self.assertEqual((body, failures), (b"late", 0))
        channel.basic_ack(late.tags()[1])
        channel.basic_ack(other.wait(1)[0].method.delivery_tag)
        self.assertEqual(channel.queue_declare(name, passive=True).method.consumer_count, 0)
        successor.basic_nack(tag)
        self.assertEqual(self.take(successor, name)[1], b"late")

    def test_on_a_single_node(self):
        self.serve(*self.SETTINGS)
        self.assert_only_the_late_consumer_is_cancelled("jobs")

    def test_in_a_cluster_with_delayed_retries(self):
        for node in self.formed(*self.SETTINGS):
            self.at = node
            self.assert_only_the_late_consumer_is_cancelled(f"jobs{self.at.id}")
            channel = self.queue(f"retried{self.at.id}", retry("returned", 300), b"job")
            tag, returned = self.take(channel, f"retried{self.at.id}")[0], time.monotonic()
            channel.basic_nack(tag)
            self.assertEqual(self.take(channel, f"retried{self.at.id}")[1], b"job")
            self.assertGreater(time.monotonic() - returned, 0.29)
