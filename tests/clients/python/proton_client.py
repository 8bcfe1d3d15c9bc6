# Braid, Apache-2.0.
#
# What the suites of AMQP 1.0 share: Qpid Proton's blocking client, and queues that are made over AMQP 0-9-1.
import unittest

import pika
from proton import Delivery, Described, Message, symbol
from proton.reactor import Filter, LinkOption
from proton.utils import BlockingConnection, LinkDetached

from broker import HOST, eventually, next_amqp_port, unique


class Option(LinkOption):
    """Sets attributes of the link: `source__durability=2` is its source's."""

    def __init__(self, **attributes):
        self.attributes = attributes

    def apply(self, link):
        for name, value in self.attributes.items():
            owner, _, attribute = name.rpartition("__")
            setattr(getattr(link, owner) if owner else link, attribute, value)


def filtered(**filters):
    """By the names of their descriptors, as far as these differ."""
    names = {"offset": "rabbitmq:stream-offset-spec", "sql": "amqp:sql-filter", "values": "rabbitmq:stream-filter",
             "unfiltered": "rabbitmq:stream-match-unfiltered", "properties": "amqp:properties-filter",
             "application": "amqp:application-properties-filter", "selector": "apache.org:selector-filter:string"}
    return Filter({symbol(key): Described(symbol(names.get(key, key)), value) for key, value in filters.items()})


def drained(receiver, credit=10000):
    """All that there is for it now, unsettled."""
    receiver.link.drain(credit)
    receiver.connection.wait(lambda: not receiver.link.draining() and not receiver.link.queued)
    return [receiver.fetcher.pop() for _ in range(receiver.fetcher.has_message)]


def bodies(messages):
    return [message.body for message in messages]


def send_all(sender, messages):
    """The outcomes; none is waited for before the last is sent."""
    deliveries = [sender.link.send(each if isinstance(each, Message) else Message(each, durable=True)) for each in messages]
    sender.connection.wait(lambda: all(delivery.settled for delivery in reversed(deliveries)))
    return [delivery.remote_state for delivery in deliveries]


def close_quietly(connection):
    connection.timeout = 0.2
    try:
        connection.close()
    except Exception:  # the broker has ended it, or was ended
        pass


class ProtonClients:
    def proton(self, url=None, **options):
        connection = BlockingConnection(url or f"amqp://{HOST}:{next_amqp_port()}",  timeout=30, **options)
        self.addCleanup(close_quietly, connection)
        return connection

    def assert_refused(self, condition, attempt, *words, **options):
        with self.assertRaises(LinkDetached) as caught:
            attempt(*words, **options)
        self.assertEqual(caught.exception.condition, condition, caught.exception)


class ProtonCase(unittest.TestCase, ProtonClients):
    def setUp(self):
        self.connection = self.proton()
        old = pika.BlockingConnection(pika.ConnectionParameters(HOST, next_amqp_port()))
        self.addCleanup(close_quietly, old)
        self.channel = old.channel()
        self.channel.confirm_delivery()

    def queue(self, **arguments):
        name = unique("q")
        self.channel.queue_declare(name, durable=True, arguments={"x-" + key.replace("_", "-"): value
                                                                  for key, value in arguments.items()})
        return name

    def sender(self, queue, **options):
        return self.connection.create_sender(f"/queues/{queue}", name=unique("sender"), **options)

    def receiver(self, queue, *options, connection=None):
        return (connection or self.connection).create_receiver(f"/queues/{queue}", 0, name=unique("receiver"),
                                                               options=list(options))

    def fill(self, queue, messages):
        sender = self.sender(queue)
        self.assertEqual(set(send_all(sender, messages)), {Delivery.ACCEPTED})
        sender.close()

    def await_ready(self, queue, count):
        ready = lambda: self.channel.queue_declare(queue, passive=True).method.message_count
        eventually(lambda: ready() == count, lambda: f"{ready()} are ready, not {count}")
