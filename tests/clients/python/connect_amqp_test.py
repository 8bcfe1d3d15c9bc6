# Braid, Apache-2.0.
#
# Connectors to and from AMQP 0-9-1 and 1.0. The other side is another Braid, and with BRAID_LONG RabbitMQ.
import signal
import struct
import threading
import time

import pika
import proton
import proton.handlers
import proton.reactor
from pika import frame, spec
from proton.utils import BlockingConnection

from broker import HOST, eventually, unique
from connect_case import LONG, PATIENCE_S, free_port, reading
from connect_peer_case import FarBraid, PeerCase, number_in
from rabbitmq_server import RabbitMQ

NOW_S = int(time.time())


def queue_address(queue):
    return f"/queues/{queue}"


def exchange_address(exchange):
    return f"/exchanges/{exchange}/order.1"


def frames_of(*methods):
    return b"".join(frame.Method(int(each.NAME.split(".")[0] != "Connection"), each).marshal() for each in methods)


# What a broker says before a first publish. Its last is also for a client that has only come to log in.
OPENING = [frames_of(spec.Connection.Start(server_properties={})), frames_of(spec.Connection.Tune()), frames_of(spec.Connection.OpenOk()),
           frames_of(spec.Channel.OpenOk()), frames_of(spec.Confirm.SelectOk(), spec.Connection.CloseOk())]


class Amqp(PeerCase):
    @classmethod
    def setUpClass(cls):
        cls.far = RabbitMQ() if LONG else FarBraid()
        cls.addClassCleanup(cls.far.end)
        cls.port = cls.far.ports["amqp"]

    def channel(self):
        return pika.BlockingConnection(pika.ConnectionParameters(HOST, self.port, heartbeat=0)).channel()

    def exchange(self, *queues):
        """Bound to these under order.#"""
        channel, name = self.channel(), unique("orders")
        channel.exchange_declare(name, "topic", durable=True)
        for each in queues:
            channel.queue_declare(each, durable=True)
            channel.queue_bind(each, name, "order.#")
        channel.connection.close()
        return name

    def taken(self, queue):
        """(method, properties, body) of all that it has now."""
        channel, got = self.channel(), []
        count = channel.queue_declare(queue, passive=True).method.message_count
        channel.basic_consume(queue, lambda _, *message: got.append(message))
        eventually(lambda: channel.connection.process_data_events(0.02) or len(got) >= count)
        if got:  # what comes meanwhile stays there
            channel.basic_ack(got[-1][0].delivery_tag, multiple=True)
        channel.connection.close()
        return got

    def sender(self, exchanges):
        channel = self.channel()
        channel.tx_select()
        def send(numbers):
            for each in numbers:
                for exchange in exchanges:
                    channel.basic_publish(exchange, "order.1", reading(each)[1], pika.BasicProperties(delivery_mode=2))
            channel.tx_commit()
        return send

    def both(self, version, exchange, queue, topic="all-orders", **changes):
        """A sink from `orders` to the exchange, and a source from the queue to the topic."""
        back = changes | {"prefetch": 300, "to.topic": topic}
        if version == "1.0":
            return [self.connector("amqp10", self.port, address=exchange_address(exchange), **changes),
                    self.connector("amqp10-source", self.port, address=queue_address(queue), **back)]
        return [self.connector("rabbitmq", self.port, exchange=exchange, **changes),
                self.connector("rabbitmq-source", self.port, queue=queue, exchange=None, binding_keys=None, **back)]

    def test_properties_go_there_and_back_and_what_no_queue_gets_is_a_dead_letter(self):
        seen, large = unique("seen"), bytes(range(256)) * 2000
        exchange = self.exchange(seen)
        self.connector("rabbitmq-source", self.port, exchange=exchange, queue=(own := unique("own")))
        def is_bound():
            try:
                return self.channel().queue_declare(own, passive=True).method.consumer_count
            except pika.exceptions.ChannelClosedByBroker:
                return False
        eventually(is_bound)
        self.topic("orders")
        self.produce("orders", [("lost", "same"), ("order.1", "same", [("a", b"b"), ("braid.content-type", b"text/plain"), ("CC", b"x")]),
                                ("k" * 300, "long key"), ("lost", "same"), ("order.2", large)], timestamp=NOW_S * 1000)
        name = self.connector("rabbitmq", self.port, exchange=exchange, routing_key="${key}")
        self.drained(name)
        self.assertRegex(str(self.dead_letters(name, 3)), "same.*no queue gets.*long key.*255 bytes.*same.*no queue gets")
        (method, properties, body), (_, _, second) = self.taken(seen)
        self.assertEqual((method.routing_key, body, second), ("order.1", b"same", large))
        self.assertEqual((properties.headers, properties.content_type, properties.delivery_mode, properties.timestamp, properties.message_id),
                         ({"a": "b"}, "text/plain", 2, NOW_S, f"to-rabbitmq:orders:0:1:{NOW_S}000"))
        back = {each.key(): each for each in self.records("all-orders", 2)}
        self.assertEqual((back[b"order.2"].value(), dict(back[b"order.1"].headers())),
                         (large, {"a": b"b", "braid.content-type": b"text/plain", "message-id": properties.message_id.encode()}))
        dropping = self.connector("rabbitmq", self.port, name="dropping", exchange=exchange, routing_key="lost", unroutable="drop")
        self.assertEqual(self.drained(dropping)["dead_letters"], 0)
        self.complains(self.connector("rabbitmq", self.port, name="astray", exchange="nowhere"), "NOT_FOUND")

    def test_a_source_keeps_the_properties_and_reports_a_queue_that_was_deleted(self):
        exchange = self.exchange(queue := unique("own"))
        name = self.connector("rabbitmq-source", self.port, exchange=exchange, queue=queue)
        properties = {"content_encoding": "gzip", "type": "order", "priority": 3, "app_id": "shop"}
        self.channel().basic_publish(exchange, "order.1", b"a", pika.BasicProperties(**properties))
        self.assertEqual({key: value.decode() for key, value in self.records("all-orders", 1)[0].headers()},
                         {key.replace("_", "-"): str(value) for key, value in properties.items()})
        self.assertEqual(self.status(name)["gaps"], 0)
        with self.paused(name):
            self.channel().queue_delete(queue)
        self.assert_gap(name, "was deleted")

    def test_a_source_continues_at_its_offset_in_a_stream(self):
        channel, stream = self.channel(), unique("stream")
        channel.queue_declare(stream, durable=True, arguments={"x-queue-type": "stream"})
        channel.confirm_delivery()
        name = self.connector("rabbitmq-source", self.port, queue=stream, exchange=None, binding_keys=None)
        eventually(lambda: channel.basic_publish("", stream, b"first") or self.status(name).get("messages"))
        with self.paused(name):
            channel.basic_publish("", stream, b"meanwhile")
        self.records("all-orders", lambda got: got and got[-1].value() == b"meanwhile")

    def test_only_a_rejection_that_is_known_to_be_final_makes_a_dead_letter(self):
        port, taken, conditions = free_port(), [], {b"later": ["amqp:precondition-failed"] * 3, b"never": ["amqp:decode-error"] * 9}
        class Peer(proton.handlers.MessagingHandler):
            def on_start(self, event):
                event.container.listen(f"{HOST}:{port}")

            def on_link_opening(self, event):
                event.link.target.address = event.link.remote_target.address

            def on_message(self, event):
                if not conditions[body := bytes(event.message.body)]:
                    return taken.append(body), self.accept(event.delivery)
                event.delivery.local.condition = proton.Condition(conditions[body].pop())
                self.reject(event.delivery)
        threading.Thread(target=proton.reactor.Container(Peer(auto_accept=False)).run, daemon=True).start()
        self.produce(self.topic("orders"), list(conditions))
        name = self.connector("amqp10", port, user=None, password=None)
        self.assertEqual((self.drained(name)["dead_letters"], taken, self.dead_letters(name, 1)[0][0]), (1, [b"later"], b"never"))

    def test_a_full_queue_holds_a_sink_up(self):
        self.channel().queue_declare("jobs", durable=True, arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
        self.topic("jobs")
        self.produce("jobs", map(reading, range(5)))
        name, got = self.connector("lavinmq", self.port, **{"batch.count": 1}), []
        self.complains(name, "is its queue full")
        self.assert_all(5, lambda: got.extend(number_in(body) for *_, body in self.taken("jobs")) or got)

    def assert_passes_a_short_queue(self, start_sink, count=9):
        """start_sink(queue) gives the name of a sink from `jobs`, whose first message no queue may get."""
        self.channel().queue_declare(queue := unique("jobs"), durable=True, arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
        self.topic("jobs")
        self.produce("jobs", [("nowhere", reading(0)[1]), *((queue, reading(n)[1]) for n in range(count))])
        name, got = start_sink(queue), []
        self.assert_all(count, lambda: got.extend(number_in(body) for *_, body in self.taken(queue)) or got)
        return self.wait_for(name, lambda status: not self.taken(queue) and status["lag"] == 0)

    def test_a_batch_gets_through_a_queue_that_is_shorter(self):
        status = self.assert_passes_a_short_queue(lambda _: self.connector("lavinmq", self.port, routing_key="${key}"))
        self.assertEqual((status["messages"], status["dead_letters"]), (9, 1))

    def test_pauses_do_not_grow_while_each_try_gets_further(self):
        self.assert_passes_a_short_queue(lambda _: self.connector("lavinmq", self.port, routing_key="${key}", **{"retry.most": "1h"}), 40)

    def test_a_batch_of_amqp10_gets_through_a_queue_that_is_shorter(self):
        self.assert_passes_a_short_queue(lambda queue: self.connector("amqp10", self.port, address=queue_address(queue), **{"from.topics": "jobs"}))

    def test_proton_reads_what_a_link_sends_and_sends_what_one_reads(self):
        out, into, large = unique("out"), unique("in"), bytes(range(256)) * 3000
        self.exchange(out, into)
        self.topic("orders")
        self.produce("orders", [("1", large, [("a", b"b"), ("braid.correlation-id", b"c")])], timestamp=NOW_S * 1000 + 500)
        self.drained(self.connector("amqp10", self.port, address=queue_address(out), subject="s${key}"))
        far = BlockingConnection(f"amqp://guest:guest@{HOST}:{self.port}", PATIENCE_S)
        self.addCleanup(far.close)
        got = far.create_receiver(queue_address(out), 1).receive()
        self.assertEqual((bytes(got.body), got.durable, got.subject, got.properties, got.correlation_id, got.creation_time, got.id),
                         (large, True, "s1", {"a": "b"}, "c", NOW_S + 0.5, f"to-amqp10:orders:0:0:{NOW_S}500"))
        sender = far.create_sender(queue_address(into))
        sender.send(proton.Message(large, inferred=True, subject="s", id=7, properties={"n": 5, "yes": True}))
        sender.send(proton.Message("text", subject="s"))
        self.connector("amqp10-source", self.port, address=queue_address(into), prefetch=1)
        self.assertEqual([(each.key(), each.value(), dict(each.headers() or [])) for each in self.records("all-orders", 2)],
                         [(b"s", large, {"n": b"5", "yes": b"true", "message-id": b"7"}), (b"s", b"text", {})])
        self.complains(self.connector("amqp10-source", self.port, name="astray", address=queue_address("nowhere")), "ended the link")
        name = self.connector("amqp10", self.port, name="lost", address=exchange_address(self.exchange()))
        self.assertIn("no queue gets", self.dead_letters(name, 1)[0][1])

    def test_a_source_of_amqp10_with_a_short_timeout_is_let_in(self):
        queue = unique("hasty")
        self.exchange(queue)
        channel = self.channel()
        channel.confirm_delivery()
        channel.basic_publish("", queue, b"x")
        self.connector("amqp10-source", self.port, address=queue_address(queue), timeout="199ms")
        self.assertEqual(self.records("all-orders", 1)[0].value(), b"x")

    def test_nothing_is_lost_over_either_protocol_when_either_side_is_killed(self):
        self.topic("orders", 2)
        exchanges, names, arrived = [], [], []
        for version in "0-9-1", "1.0":
            seen, queue = unique("seen"), unique("queue")
            exchanges.append(self.exchange(seen, queue))
            names += self.both(version, exchanges[-1], queue, version)
            arrived.append(lambda seen=seen, got=[]: got.extend(number_in(body) for *_, body in self.taken(seen)) or got)
        count = self.kill_the_target(names[2], "orders", self.far, arrived[1])
        self.drained(names[0])
        self.assert_all(count, arrived[0])
        self.assert_all_here("0-9-1", count), self.assert_all_here("1.0", count)
        self.assert_all_here("0-9-1", self.kill_braid(names[3], "1.0", self.sender(exchanges), count))

    def test_a_broker_that_stands_still_is_noticed(self):
        queues = unique("a"), unique("b")
        exchange = self.exchange(*queues)
        self.topic("orders")
        names = self.both("0-9-1", exchange, queues[0], timeout="2s") + self.both("1.0", exchange, queues[1], timeout="2s")
        self.produce("orders", [reading(0)])
        self.stand_still(self.far, names, lambda: self.produce("orders", [reading(1)]))
        self.assert_all_here("all-orders", 2)

    def test_a_sink_that_is_blocked_says_why_and_waits_as_long_as_the_broker_is_there(self):
        far = FarBraid("limits.disk_free_bytes=1024TiB")
        self.addCleanup(far.end)
        self.topic("jobs")
        self.produce("jobs", [bytes(500_000)] * 40)  # more than a socket holds
        name = self.connector("lavinmq", far.ports["amqp"], timeout="2s", **{"batch.bytes": "16MiB", "batch.time": "1s"})
        self.complains(name, "blocks publishers: low on disk")
        before = self.status(name)["failures"]
        far.freeze()
        self.wait_for(name, lambda status: status["failures"] > before and "does not answer" in status["error"])
        far.process.send_signal(signal.SIGCONT)
        self.complains(name, "low on disk")
        self.braid("connect", "delete", name, "--yes")

    def test_a_batch_that_is_blocked_for_longer_than_the_timeout_is_sent_once(self):
        self.topic("jobs")
        self.produce("jobs", [reading(0)])
        # The second is its answer to the heartbeat that comes behind a timeout.
        port = self.liar(*OPENING, frames_of(spec.Connection.Blocked("low on memory")), frames_of(spec.Connection.Unblocked(), spec.Basic.Ack(1)))
        status = self.drained(self.connector("lavinmq", port, timeout="5s"))
        self.assertEqual((status["failures"], status["state"]), (0, "running"))

    def test_a_blocked_sink_that_is_deleted_ends_however_short_its_timeout(self):
        self.topic("jobs")
        self.produce("jobs", [reading(0)])
        name = self.connector("lavinmq", self.liar(*OPENING, frames_of(spec.Connection.Blocked("low on memory"))), timeout="100ms")
        self.complains(name, "low on memory")
        self.braid("connect", "delete", name, "--yes")
        eventually(lambda: not self.has_thread(), "the end of its thread")

    def test_a_node_that_blocks_for_want_of_a_majority_is_given_up(self):
        self.topic("jobs")
        self.produce("jobs", [reading(0)])
        name = self.connector("lavinmq", self.liar(*OPENING, frames_of(spec.Connection.Blocked("the node has no majority"))), timeout="1s")
        self.wait_for(name, lambda status: status["failures"] and "no majority" in status["error"])

    def test_what_was_confirmed_before_a_connection_failed_is_not_sent_again(self):
        self.topic("jobs")
        self.produce("jobs", map(reading, range(3)))
        self.drained(self.connector("lavinmq", self.liar(*OPENING, frames_of(spec.Basic.Ack(1))), timeout="500ms"))

    def test_each_service_logs_in_its_way(self):
        far = FarBraid("amqp.bare_addresses=true", users=["artemis", "RootManageSharedAccessKey"])
        self.addCleanup(far.end)
        plain, encrypted, trust = far.ports["amqp"], far.tls_ports["amqp"], {"tls.ca": far.authority.certificate}
        self.topic("orders")
        self.produce("orders", ["one"])
        self.connector("artemis", plain, address="a"), self.connector("artemis-source", plain, address="a")
        self.connector("azure-service-bus", encrypted, **trust), self.connector("azure-service-bus-source", encrypted, **trust)
        self.assertEqual([each.value() for each in self.records("all-orders", 2)], [b"one"] * 2)
        self.assertIn("authentication failed", self.complaint("artemis", plain, password="wrong"))
        self.assertEqual([self.complaint(each, encrypted, **far.shown_by("artemis")) for each in ("rabbitmq", "amqp10")], ["", ""])
        self.assertIn("nowhere", self.complaint("artemis", plain, hostname="vhost:nowhere"))
        self.assertIn("nowhere", self.complaint("rabbitmq", plain, user="artemis", vhost="nowhere"))
        trust["tls.enabled"] = True
        self.assertEqual(self.complaint("rabbitmq", encrypted, user="artemis", **trust), "")
        self.assertIn("ACCESS_REFUSED", self.complaint("rabbitmq", encrypted, user="artemis", password="wrong", **trust))

    def test_what_a_server_says_is_not_believed(self):
        self.assertIn("the broker's frame", self.complaint("rabbitmq", self.liar(struct.pack(">BHI", 1, 0, 1 << 30))))
        self.assertIn("larger than", self.complaint("amqp10", self.liar(b"AMQP\3\1\0\0" + struct.pack(">IBBH", 1 << 30, 2, 1, 0))))
        queue = unique("large")
        self.exchange(queue)
        channel = self.channel()
        channel.confirm_delivery()
        channel.basic_publish("", queue, b"x" * 50_000)
        for preset, place in ("rabbitmq-source", {"queue": queue, "exchange": None}), ("amqp10-source", {"address": queue_address(queue)}):
            name = self.connector(preset, self.port, max_size="10KiB", **place)
            self.complains(name, "too large")
            self.braid("connect", "pause", name)
        self.connector("rabbitmq-source", self.port, name="roomy", queue=queue, exchange=None)
        self.assertEqual(len(self.records("all-orders", 1)[0].value()), 50_000)
