# Braid, Apache-2.0.
#
# RabbitMQ's Python client for AMQP 1.0: management, outcomes, streams, direct replies and recovery.
import contextlib
import datetime
import unittest

import rabbitmq_amqp_python_client as rabbit
from rabbitmq_amqp_python_client import AddressHelper, Message, OutcomeState
from rabbitmq_amqp_python_client.qpid.proton import ConnectionException
from rabbitmq_amqp_python_client.qpid.proton.utils import SendException

from broker import AMQP, HOST, eventually, order, unique


class Finished(Exception):
    pass


class Collector(rabbit.AMQPMessagingHandler):
    """Gives each message the next of the outcomes, and stops after the last."""

    def __init__(self, outcomes):
        super().__init__()
        self.outcomes, self.messages = list(outcomes), []

    def on_amqp_message(self, event):
        self.messages.append(event.message)
        name, *arguments = self.outcomes.pop(0)
        if name:
            getattr(self.delivery_context, name)(event, *arguments)
        if not self.outcomes:
            raise Finished


class Client(unittest.TestCase):
    def setUp(self):
        recovery = rabbit.RecoveryConfiguration(back_off_reconnect_interval=datetime.timedelta(seconds=1))
        environment = rabbit.Environment(f"amqp://guest:guest@{HOST}:{AMQP}/", recovery_configuration=recovery)
        self.addCleanup(environment.close)
        self.connection = environment.connection()
        self.connection.dial()
        self.management = self.connection.management()

    def declare(self, kind=rabbit.QuorumQueueSpecification, **arguments):
        return self.management.declare_queue(kind(name=unique("app:q"), **arguments)).name

    def publish(self, address, *messages):
        publisher = self.connection.publisher(address)
        states = [publisher.publish(each).remote_state for each in messages]
        publisher.close()
        return states

    def consume(self, queue, *outcomes, options=None):
        collector = Collector(outcomes)
        consumer = self.connection.consumer(AddressHelper.queue_address(queue), collector, options, credit=1)
        with contextlib.suppress(Finished):
            consumer.run()
        consumer.close()
        return collector.messages

    def test_it_declares_binds_inspects_purges_and_deletes(self):
        exchange, queue = unique("x"), self.declare(max_len=5, leader_locator="random")
        self.management.declare_exchange(rabbit.ExchangeSpecification(exchange))
        binding = self.management.bind(rabbit.ExchangeToQueueBindingSpecification(exchange, queue, "a key"))
        address = AddressHelper.exchange_address(exchange, "a key")
        self.assertEqual(self.publish(address, Message(b"a"), Message(b"b")), [OutcomeState.ACCEPTED] * 2)
        info = self.management.queue_info(queue)
        self.assertEqual((info.name, info.queue_type, info.message_count, info.arguments["x-max-length"]),
                         (queue, rabbit.QueueType.quorum, 2, 5))
        self.assertEqual(self.management.purge_queue(queue), 2)
        self.management.unbind(binding)
        with self.assertRaises(SendException) as unrouted:
            self.publish(address, Message(b"c"))
        self.assertEqual(unrouted.exception.state, OutcomeState.RELEASED)
        self.management.delete_exchange(exchange)
        self.management.delete_queue(queue)
        self.assertRaises(rabbit.ValidationCodeException, self.management.queue_info, queue)

    def test_it_requeues_and_discards_with_annotations(self):
        dead = self.declare()
        queue = self.declare(dead_letter_exchange="", dead_letter_routing_key=dead)
        self.publish(AddressHelper.queue_address(queue), Message(b"a"))
        got = self.consume(queue, ("requeue_with_annotations", {"x-opt-try": 1}),
                           ("discard_with_annotations", {"x-opt-why": "bad"}))
        self.assertEqual(got[1].annotations["x-opt-try"], 1)
        [letter] = self.consume(dead, ("accept",))
        [death] = letter.annotations["x-opt-deaths"].elements
        self.assertEqual((letter.annotations["x-opt-why"], death["queue"], death["reason"]), ("bad", queue, "rejected"))

    def test_it_reads_a_stream_from_an_offset_with_a_filter(self):
        stream = self.declare(rabbit.StreamSpecification)
        self.publish(AddressHelper.queue_address(stream), *(Message(b"a", subject=f"s{n % 2}") for n in range(6)))
        options = rabbit.StreamConsumerOptions(2, rabbit.StreamFilterOptions(sql="properties.subject = 's1'"))
        got = self.consume(stream, ("accept",), ("accept",), options=options)
        self.assertEqual([each.annotations["x-stream-offset"] for each in got], [3, 5])

    def test_it_gets_a_direct_reply(self):
        collector = Collector([(None,)])  # A reply comes settled.
        options = rabbit.ConsumerOptions(rabbit.ConsumerSettleStrategy.DirectReplyTo)
        consumer = self.connection.consumer(message_handler=collector, consumer_options=options)
        with contextlib.suppress(Finished):
            self.publish(consumer.address, Message(b"reply"))
            consumer.run()
        self.assertEqual([bytes(each.body) for each in collector.messages], [b"reply"])

    def test_it_gives_up_on_a_virtual_host_that_does_not_exist(self):
        connection = rabbit.Connection(f"amqp://guest:guest@{HOST}:{AMQP}/nowhere")
        self.assertRaises(ConnectionException, connection.dial)

    def test_it_recovers_its_publisher_and_management_after_a_restart(self):
        # This client reconnects only when the broker has closed the connection, not when it is cut.
        queue = self.declare()
        publisher = self.connection.publisher(AddressHelper.queue_address(queue))
        publisher.publish(Message(b"before"))
        order("restart")

        def is_published():
            with contextlib.suppress(rabbit.ConnectionClosed):
                return publisher.publish(Message(b"after")).remote_state == OutcomeState.ACCEPTED

        eventually(is_published)
        self.assertEqual(self.management.queue_info(queue).message_count, 2)
