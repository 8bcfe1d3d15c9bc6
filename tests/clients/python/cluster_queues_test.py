# Braid, Apache-2.0.
"""An AMQP connection runs on the node that has accepted it, and outlives every change of the data node."""
import contextlib
import os
import pathlib
import threading
import time
import urllib.parse
import urllib.request

import pika
import pika.exceptions
from proton import Delivery, Message

from broker import HOST, eventually, unique
from cluster_sessions_test import SessionsCase
from pika_client import Consumer, pump
from proton_client import ProtonClients, bodies, close_quietly, drained, send_all

IS_LONG = bool(os.environ.get("BRAID_LONG"))
PERSISTENT = pika.BasicProperties(delivery_mode=2)


def parameters_of(node):
    return pika.ConnectionParameters(HOST, node.ports["amqp"])


class Counter(threading.Thread):
    """Publishes 0, 1, 2 and so on, with up to 200 messages unconfirmed, and never reconnects."""

    def __init__(self, node, exchange):
        super().__init__(daemon=True)
        self.exchange, self.channel = exchange, None
        self.sent = self.confirmed = 0
        self.problems, self.is_over = [], False
        self.connection = pika.SelectConnection(
            parameters_of(node), lambda it: it.channel(on_open_callback=self.begin),
            on_close_callback=lambda _, why: (self.problems.append(why), self.connection.ioloop.stop()))
        self.start()

    def run(self):
        self.connection.ioloop.start()

    def begin(self, channel):
        self.channel = channel
        channel.add_on_close_callback(lambda _, why: self.problems.append(why))
        channel.confirm_delivery(self.answered, lambda _: self.publish())

    def answered(self, frame):
        if isinstance(frame.method, pika.spec.Basic.Nack):
            self.problems.append(frame.method)
        self.confirmed = max(self.confirmed, frame.method.delivery_tag)

    def publish(self):
        if self.is_over or self.problems:
            return
        for _ in range(min(3, 200 - self.sent + self.confirmed)):
            self.channel.basic_publish(self.exchange, "", str(self.sent), PERSISTENT)
            self.sent += 1
        self.connection.ioloop.call_later(0.005, self.publish)

    def finish(self):
        self.is_over = True
        eventually(lambda: self.problems or (time.sleep(0.05), self.confirmed == self.sent)[1], "all confirms")
        self.connection.ioloop.add_callback_threadsafe(self.connection.ioloop.stop)
        return [str(number).encode() for number in range(self.sent)]


class QueuesCase(SessionsCase, ProtonClients):
    def channel(self, node):
        connection = pika.BlockingConnection(parameters_of(node))
        self.addCleanup(close_quietly, connection)
        channel = connection.channel()
        channel.confirm_delivery()
        return channel

    @staticmethod
    def taken(channel, queue):
        return list(iter(lambda: channel.basic_get(queue, auto_ack=True)[2], None))

    def exists(self, channel, queue):
        try:
            channel.connection.channel().queue_declare(queue, passive=True)
        except pika.exceptions.ChannelClosedByBroker as closed:
            return closed.reply_code != 404
        return True

    @contextlib.contextmanager
    def pumping(self, *connections):
        is_over = threading.Event()

        def run():
            while not is_over.is_set():
                for connection in connections:
                    pump(connection)

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()


class Acknowledging(Consumer):
    def on_message(self, channel, method, properties, body):
        super().on_message(channel, method, properties, body)
        channel.basic_ack(method.delivery_tag)


class QueueFailover(QueuesCase):
    def test_clients_of_other_nodes_notice_nothing_when_the_leader_is_killed(self):
        four, five = self.cluster()
        near, far = self.channel(four), self.channel(five)
        far.exchange_declare("all", "fanout", auto_delete=True)
        for channel, name, options in ((far, "stored", {"durable": True}), (far, "shared", {"durable": True}),
                                       (far, "transient", {"auto_delete": True}), (near, "near", {"exclusive": True}),
                                       (far, "far", {"exclusive": True}),
                                       (far, "single", {"arguments": {"x-single-active-consumer": True}})):
            channel.queue_declare(name, **options)
            channel.queue_bind(name, "all")
        for channel in (near, far):
            channel.basic_qos(prefetch_count=50)
        sharing = [Acknowledging(channel, "shared") for channel in (near, far)]
        active, waiting = (Acknowledging(channel, "single") for channel in (far, near))
        unacknowledging = Consumer(near, "transient", auto_ack=True)

        counter = Counter(four, "all")
        with self.pumping(near.connection, far.connection):
            for _ in range(10):
                before = counter.confirmed
                eventually(lambda: counter.confirmed > before + 50 or counter.problems)  # noqa: B023
                self.replace_data_node()
            sent = counter.finish()
            self.assertEqual(counter.problems, [])
            eventually(lambda: sum(len(each.messages) for each in sharing) >= len(sent))
        for consumer in (active, unacknowledging):
            consumer.wait(len(sent))
            self.assertEqual(consumer.bodies(), sent)
        self.assertEqual(waiting.bodies(), [])
        self.assertEqual(sorted(sharing[0].bodies() + sharing[1].bodies(), key=int), sent)
        for channel, name in ((near, "stored"), (near, "near"), (far, "far")):
            self.assertEqual(channel.queue_declare(name, passive=True).method.message_count, len(sent), name)
            self.assertEqual([each.body for each in Consumer(channel, name, auto_ack=True).wait(len(sent))], sent)

    def test_a_late_acknowledgement_removes_its_own_message(self):
        four, five = self.cluster()
        slow, other = self.channel(four), self.channel(five)
        other.queue_declare("jobs", durable=True)
        for body in ("held", "rejected", "returned"):
            other.basic_publish("", "jobs", body, PERSISTENT)
        tags = [slow.basic_get("jobs")[0].delivery_tag for _ in range(3)]
        for how in ("kill", "freeze", "stop"):
            self.replace_data_node(how)
            other.basic_publish("", "jobs", how, PERSISTENT)
        slow.basic_ack(tags[0])
        slow.basic_reject(tags[1], requeue=False)
        slow.basic_reject(tags[2], requeue=True)
        self.assertEqual(self.taken(slow, "jobs"), [b"returned", b"kill", b"freeze", b"stop"])

    def test_a_transaction_and_an_exclusive_consumer_outlive_the_leader(self):
        four, five = self.cluster()
        mover, other = self.channel(four).connection.channel(), self.channel(five)
        for name in ("from", "to"):
            other.queue_declare(name, durable=True)
        other.basic_publish("", "from", "money", PERSISTENT)
        mover.tx_select()
        consumer = Consumer(mover, "from", exclusive=True)
        mover.basic_ack(consumer.wait(1)[0].method.delivery_tag)
        mover.basic_publish("", "to", "money", PERSISTENT)
        self.replace_data_node(meanwhile=mover.tx_commit)
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "in exclusive use"):
            Consumer(other.connection.channel(), "from")
        mover.close()
        self.assertEqual((self.taken(other, "from"), self.taken(other, "to")), ([], [b"money"]))

    def test_links_of_amqp_1_0_stay_attached(self):
        four, five = self.cluster()
        self.channel(four).queue_declare("jobs", durable=True)
        sender = self.proton(f"amqp://{HOST}:{four.ports['amqp']}").create_sender("/queues/jobs")
        receiver = self.proton(f"amqp://{HOST}:{five.ports['amqp']}").create_receiver("/queues/jobs", 0)
        self.assertEqual(send_all(sender, ["before"]), [Delivery.ACCEPTED])
        self.assertEqual(bodies(drained(receiver)), ["before"])
        outcomes = []
        self.replace_data_node(meanwhile=lambda: outcomes.extend(send_all(sender, [Message("meanwhile")])))
        receiver.accept()
        self.assertEqual((outcomes, bodies(drained(receiver))), ([Delivery.ACCEPTED], ["meanwhile"]))
        receiver.close()
        self.assertEqual(self.taken(self.channel(four), "jobs"), [b"meanwhile"])

    def test_what_belongs_to_the_clients_of_a_lost_node_goes_with_it(self):
        four, five = self.cluster()
        watcher = self.channel(five)
        watcher.queue_declare("jobs", durable=True)
        for node in (four, self.serving(*self.stores)):
            lost = self.channel(node)
            lost.exchange_declare("theirs", "fanout", auto_delete=True)
            lost.queue_declare("own", exclusive=True)
            lost.queue_declare("passing", auto_delete=True)
            for name in ("own", "passing"):
                lost.queue_bind(name, "theirs")
            consumer = Consumer(lost, "passing")
            watcher.basic_publish("theirs", "", "hello")
            watcher.basic_publish("", "jobs", "held", PERSISTENT)
            consumer.wait(1)
            self.assertEqual(lost.basic_get("jobs")[2], b"held")
            node.kill()
            watcher.basic_publish("", "own", "is confirmed when the node is fenced")
            eventually(lambda: not self.exists(watcher, "own") and not self.exists(watcher, "passing"))
            self.assertEqual(eventually(lambda: self.taken(watcher, "jobs")), [b"held"])
            with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "no exchange"):
                watcher.connection.channel().exchange_declare("theirs", passive=True)


class QueueFeatures(QueuesCase):
    def test_each_request_has_a_reply_queue_and_none_reaches_the_catalog(self):
        nodes = self.formed()
        leader = self.serving(*nodes)
        asker, server = (self.channel(node).connection.channel() for node in nodes if node is not leader)
        server.queue_declare("requests", durable=True)
        server.basic_consume("requests", lambda _, __, it, body: server.basic_publish("", it.reply_to, body), True)

        def index():
            return max(node["catalog_index"] for node in leader.status()["nodes"])

        count, at_once = 10_000 if IS_LONG or os.environ.get("BRAID_OPTIMIZED") == "1" else 500, 50
        before = index()
        with self.pumping(server.connection):
            for _ in range(count // at_once):
                queues = [asker.queue_declare("", exclusive=True, auto_delete=True).method.queue
                          for _ in range(at_once)]
                consumers = [Consumer(asker, queue, auto_ack=True) for queue in queues]
                for queue in queues:
                    asker.basic_publish("", "requests", queue, pika.BasicProperties(reply_to=queue))
                for queue, consumer in zip(queues, consumers, strict=True):
                    self.assertEqual((consumer.messages or consumer.wait(1))[0].body.decode(), queue)
                    asker.basic_cancel(consumer.tag)
        self.assertLess(index() - before, 100)
        eventually(lambda: [each["name"] for each in leader.get("/api/v1/queues")["queues"]] == ["requests"])

    def test_direct_replies_find_their_node(self):
        channels = [self.channel(node) for node in self.formed()]
        channels[0].queue_declare("requests")
        for asker, server in zip(channels, channels[1:] + channels[:1], strict=True):
            replies = Consumer(asker, "amq.rabbitmq.reply-to", auto_ack=True)
            asker.basic_publish("", "requests", "ping", pika.BasicProperties(reply_to="amq.rabbitmq.reply-to"))
            address = server.basic_get("requests", auto_ack=True)[1].reply_to
            self.assertTrue(self.exists(server, address))
            server.basic_publish("", address, "one")
            server.basic_publish("", address, "two", mandatory=True)
            self.assertEqual([each.body for each in replies.wait(2)], [b"one", b"two"])
            asker.basic_cancel(replies.tag)
            self.assertFalse(self.exists(server, address))
            with self.assertRaises(pika.exceptions.UnroutableError):
                server.basic_publish("", address, "late", mandatory=True)

    def test_a_name_has_one_queue_whatever_the_node(self):
        channels = [self.channel(node) for node in self.formed()]
        for _ in range(30):
            name, winners = unique("q"), []

            def declare(number, name=name, winners=winners):
                with contextlib.suppress(pika.exceptions.ChannelClosedByBroker):
                    channels[number].connection.channel().queue_declare(name, exclusive=number > 0)
                    winners.append(number)

            threads = [threading.Thread(target=declare, args=(number,)) for number in range(3)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            self.assertEqual(len(winners), 1)

    def test_a_binding_holds_on_every_node_when_it_is_answered(self):
        channels = [self.channel(node) for node in self.formed()]
        for number in range(90):
            binder, publisher = channels[number % 3], channels[(number + 1 + number // 3 % 2) % 3]
            queue = binder.queue_declare("", exclusive=number % 2 == 0).method.queue
            binder.queue_bind(queue, "amq.direct", str(number))
            publisher.basic_publish("amq.direct", str(number), "there", mandatory=True)
            self.assertEqual(self.taken(binder, queue), [b"there"])

    def test_an_exclusive_queue_has_policies_dead_letters_and_an_operator(self):
        nodes = self.formed()
        leader = self.serving(*nodes)
        home, third = (node for node in nodes if node is not leader)
        owner, other = self.channel(home), self.channel(third)
        other.queue_declare("dead", exclusive=True)
        owner.queue_declare("own", exclusive=True, arguments={"x-dead-letter-exchange": "",
                                                              "x-dead-letter-routing-key": "dead"})
        for number in range(3):
            other.basic_publish("", "own", str(number))
        self.assertEqual(len(third.get("/api/v1/queues/%2F/own/messages")["messages"]), 3)
        third.braid("policy", "set", "short", "--pattern", "^own$", "--define", "max-length=1")
        self.assertEqual([each.body for each in Consumer(other, "dead", auto_ack=True).wait(2)], [b"0", b"1"])
        self.assertEqual({each["name"]: each["messages_ready"] for each in third.get("/api/v1/queues")["queues"]},
                         {"own": 1, "dead": 0})
        third.braid("queue", "purge", "own", "--yes")
        self.assertEqual(self.taken(owner, "own"), [])

    def test_the_management_api_lists_and_closes_the_connections_of_all_nodes(self):
        nodes = self.formed()
        leader = self.serving(*nodes)
        far = next(node for node in nodes if node is not leader)
        self.channel(leader).queue_declare("jobs", durable=True)
        # The other node needs several answers for so many consumers.
        channels = [self.channel(far) for _ in range(5)]
        for channel in channels:
            for _ in range(500):
                channel.basic_consume("jobs", print)
        listed = leader.get("/api/connections")
        self.assertCountEqual([each["node"] for each in listed], [f"braid@{node.id}" for node in [leader] + [far] * 5])
        self.assertEqual(len({each["consumer_tag"] for each in far.get("/api/consumers")}), 2500)
        totals = leader.get("/api/overview")["object_totals"]
        self.assertEqual([totals[name] for name in ("connections", "channels", "consumers")], [6, 6, 2500])
        details = leader.get("/api/queues/%2F/jobs")["consumer_details"]
        self.assertEqual({each["channel_details"]["node"] for each in details}, {f"braid@{far.id}"})
        name = urllib.parse.quote(next(each["name"] for each in listed if each["node"] == f"braid@{far.id}"))
        address = f"http://{HOST}:{leader.ports['http']}/api/connections/{name}"
        self.assertEqual(urllib.request.urlopen(urllib.request.Request(address, method="DELETE")).status, 204)
        eventually(lambda: len(leader.get("/api/consumers")) == 2000)

    def test_a_long_exclusive_queue_goes_to_the_disk_of_its_node_alone(self):
        nodes = self.formed()
        home = next(node for node in nodes if node is not self.serving(*nodes))
        owner, writer = self.channel(home), self.channel(self.serving(*nodes))
        owner.queue_declare("own", exclusive=True)
        sent = [os.urandom(500_000) for _ in range(100)]
        for body in sent:
            writer.basic_publish("", "own", body)

        def spilled_bytes(node):
            return sum(file.stat().st_size for file in pathlib.Path(node.directory).glob("**/exclusive/*"))

        self.assertEqual([spilled_bytes(node) > 40e6 for node in nodes], [node is home for node in nodes])
        self.assertTrue(self.taken(owner, "own") == sent)
        home.kill()
        self.start(home)
        eventually(lambda: spilled_bytes(home) == 0)
