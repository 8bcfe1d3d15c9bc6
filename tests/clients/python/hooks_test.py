# Braid, Apache-2.0.
#
# The gate that all messages pass (actors/hooks/), with tests/extensions/probe.cpp: every way in and out, answers that are held,
# turns of the loop, and clients and hooks that come and go.
import os
import re
import socket
import time
import unittest

import confluent_kafka
import kafka
import paho.mqtt.client as paho
import pika
import stomp
from proton import Delivery, Message, symbol
from proton.reactor import AtMostOnce

from broker import HOST, eventually
from examples_test import Frames
from extension_case import ExtensionCase, loading, polled
from http_calls import Events
from mqtt_case import port_of
from probe_case import NO_SUBSCRIBERS, REFUSED, ProbeCase
from proton_client import send_all
from secured import PASSWORD, basic
from tls_case import PATIENCE_S

REPLIES = "amq.rabbitmq.reply-to"
# All calls of the admin port by which a message comes or goes, each with a path and the body for a value.
PUBLISHES = {
    "POST /api/v1/topics/{topic}/messages": ("/api/v1/topics/t/messages", lambda value: {"value": value}),
    "POST /api/v1/mqtt/messages": ("/api/v1/mqtt/messages", lambda value: {"name": "t/1", "value": value}),
    "POST /api/exchanges/{vhost}/{exchange}/publish": ("/api/exchanges/%2F/amq.topic/publish", lambda value: {
        "routing_key": "t.1", "payload": value, "payload_encoding": "string", "properties": {}})}
PAGES = {"GET /api/v1/topics/{topic}/messages": "/api/v1/topics/t/messages", "GET /api/v1/mqtt/retained": "/api/v1/mqtt/retained?name=t/%23",
         "GET /api/v1/queues/{vhost}/{queue}/messages": "/api/v1/queues/%2F/q/messages"}
TAILS = {"GET /api/v1/topics/{topic}/tail": "/api/v1/topics/t/tail", "GET /api/v1/mqtt/tail": "/api/v1/mqtt/tail?name=t/%23",
         "GET /api/v1/queues/{vhost}/{queue}/tail": "/api/v1/queues/%2F/q/tail"}
TAKE = "POST /api/queues/{vhost}/{queue}/get"


def flush(link):
    """Proton writes only while it waits."""
    link.connection.wait(lambda: not link.connection.conn.transport.pending())


class GateCase(ProbeCase):
    def start(self, *settings):
        """With the topic t, and a queue q that gets what is published under t/..."""
        super().start(*settings)
        self.topic("t")
        self.channel("admin", "q").queue_bind("q", "amq.topic", "t.#")

    def post(self, call, value):
        path, body = PUBLISHES[call]
        return self.http("POST", path, body(value))

    def kafka_python(self):
        return dict(bootstrap_servers=f"{HOST}:{self.broker.ports['kafka']}", security_protocol="SASL_PLAINTEXT",
                    sasl_mechanism="PLAIN", sasl_plain_username="admin", sasl_plain_password=PASSWORD)

    def only_once(self):
        return self.producer(**{"enable.idempotence": False, "retries": 0})


class EveryWay(GateCase):
    def test_into_the_admin_port(self):
        self.start()
        self.topic("elsewhere")
        for call in PUBLISHES:
            for value in ("change", "later change", "drop", "later drop", "later route"):
                self.assertLess(self.post(call, value)[0], 300, (call, value))
            for value in ("refuse, and explain", "later refuse, and explain"):
                status, answer = self.post(call, value)
                self.assertEqual((status, "that is why" in str(answer)), (422, True), answer)
        self.assertEqual(self.values("t", 6), ["changed by http", "later changed by http"] * 3)
        self.assertEqual(self.values("elsewhere", 3), ["later route"] * 3)

    def test_out_of_the_admin_port(self):
        self.start()
        described = self.admin("GET", "/api/openapi.json")["paths"]
        self.assertEqual({f"{method.upper()} {path}" for path in described for method in described[path]
                          if re.search("/(messages|tail|retained|get|publish)$", path) and method in ("get", "post")},
                         {*PUBLISHES, *PAGES, *TAILS, TAKE})
        sent = ["withhold", "1 slowly show", "slowly withhold", "2 show", "3"]
        shown = ["1 slowly shown to http", "2 shown to http", "3"]
        tails, device = [Events(self, path, basic("admin")) for path in TAILS.values()], self.device()
        for n, value in enumerate(sent):
            device.publish(f"t/{n}", value, retain=True)
        for tail in tails:
            self.assertEqual([tail.message()["value"] for _ in shown], shown)
        for path in PAGES.values():
            found = sorted(self.admin("GET", path)["messages"], key=lambda it: it["value"])
            self.assertEqual([each["value"] for each in found], shown, path)
            self.assertEqual([(each["name"], each["value"]) for each in found[0]["headers"] if each["name"] == "shown"], [("shown", "yes")])
        # Nor does a search find what is hidden.
        self.assertEqual(self.admin("GET", "/api/v1/topics/t/messages?contains=withhold")["messages"], [])
        taken = self.admin("POST", "/api/queues/%2F/q/get", {"count": 10, "ackmode": "ack_requeue_false", "encoding": "auto"})
        self.assertEqual([each["payload"] for each in taken], shown)

    def test_retained_messages_and_direct_replies(self):
        self.start()
        self.device().publish("r", "slowly show", retain=True)
        self.assertEqual(self.device(subscribed="r").next(), ("r", "slowly shown to mqtt"))
        asker, server, got = self.channel(), self.channel(), []
        asker.basic_consume(REPLIES, lambda *it: got.append(it[3].decode()), auto_ack=True)
        asker.basic_publish("", "q", "question", pika.BasicProperties(reply_to=REPLIES))
        address = eventually(lambda: server.basic_get("q", auto_ack=True)[1]).reply_to
        for value in ("withhold", "slowly show", "drop", "change", "slowly withhold", "show"):
            server.basic_publish("", address, value)
        eventually(lambda: asker.connection.process_data_events(0.05) or len(got) >= 3)
        self.assertEqual(got, ["slowly shown to amqp", "changed by amqp", "shown to amqp"])

    def test_further_routing_keys_are_no_way_round(self):
        self.start()
        channel = self.channel("admin", "guarded", "other", "elsewhere")
        also = lambda header, *keys: pika.BasicProperties(headers={header: list(keys)})
        for header in ("CC", "BCC"):
            for value in ("x", "later"):
                self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "q", value, also(header, "other", "guarded"))
            channel.basic_publish("", "q", "route", also(header, "other"))
            channel.basic_publish("", "q", "later", also(header, "other"))
        self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "q", "x", also("CC", *map(str, range(101))))
        self.assertEqual(self.http("POST", "/api/exchanges/%2F/amq.default/publish", {
            "routing_key": "q", "payload": "x", "payload_encoding": "string", "properties": {"headers": {"CC": ["guarded"]}}})[0], 422)
        sender = self.proton().create_sender("/queues/q")
        self.assertEqual(send_all(sender, [Message(value, annotations={symbol("x-cc"): [key]}) for value, key in (("x", "guarded"), ("route", "other"))]),
                         [Delivery.REJECTED] * 2)
        self.assertEqual([channel.queue_declare(each, passive=True).method.message_count for each in ("guarded", "q", "other", "elsewhere")],
                         [0, 2, 2, 2])


class Later(GateCase):
    def test_a_reader_that_waits_holds_up_nobody_and_loses_nothing_when_it_goes(self):
        self.start("node.loops=1", "extensions.probe.on_failure=pass")
        waiting, channel = self.device(subscribed="a"), self.channel()
        other = self.device(subscribed="b")
        for value in ("stuck", "behind it"):
            other.publish("a", value)
        other.publish("b", "meanwhile")
        self.assertEqual(other.next()[1], "meanwhile")
        channel.basic_publish("", "q", "stuck")
        tag = channel.basic_consume("q", lambda *_: None, auto_ack=True)
        eventually(lambda: self.ask("")[1].count("stuck") == 2)
        channel.basic_cancel(tag)
        eventually(lambda: channel.queue_declare("q", passive=True).method.message_count == 1)
        self.assertEqual([waiting.next()[1] for _ in range(2)], ["stuck", "behind it"])  # when the time for an answer is over

    def test_a_fetch_is_answered_with_what_is_judged_so_far(self):
        self.start()
        sent = [f"{n} slowly" for n in range(300)]
        self.produced(self.producer(**{"linger.ms": 200, "compression.type": "lz4"}), "t", sent)
        consumer = self.consumer("t")
        self.assertEqual([each.value().decode() for each in polled(consumer, len(sent))], sent)
        raw = kafka.KafkaConsumer(**self.kafka_python(), auto_offset_reset="earliest", max_poll_records=1000)
        self.addCleanup(raw.close)
        raw.assign([kafka.TopicPartition("t", 0)])
        self.assertLess(len(*eventually(lambda: raw.poll(100)).values()), len(sent) / 2)  # each takes 2 ms

    def test_also_when_it_is_of_many_partitions(self):
        self.start()
        count, producer = 25, self.producer()
        self.topic("wide", count)
        for each in range(count):
            self.produced(producer, "wide", ["very slowly"], partition=each)
        raw = kafka.KafkaConsumer(**self.kafka_python(), auto_offset_reset="earliest")
        self.addCleanup(raw.close)
        partitions = [kafka.TopicPartition("wide", each) for each in range(count)]
        raw.assign(partitions)
        for each in partitions:
            raw.seek(each, 0)
        answers = []
        eventually(lambda: answers.append(len(raw.poll(100))) or sum(answers) == count)
        self.assertLess(max(answers), count)  # each takes 100 ms

    def test_nothing_overtakes_the_last_message_of_a_hook(self):
        self.start("node.loops=1")
        channel = self.channel()
        for value in ("the last very slowly withhold", "1", "2"):
            channel.basic_publish("", "q", value)
        self.assertEqual([body for body, _ in self.consumed(channel, "q", 2)], ["1", "2"])

    def test_hooks_leave_the_loop_to_others(self):
        self.start("node.loops=1")
        count, channel = 150, self.channel("admin", "linked")
        channel.queue_bind("linked", "amq.topic", "t.#")
        self.device().publish_all([("in", "burn")] * count)
        quick = channel.connection.channel()
        for _ in range(count):
            quick.basic_publish("", "nobody", "burn")
        quick.close()
        connection = self.proton()
        send_all(connection.create_sender("/exchanges/amq.direct/nobody"), ["burn"] * count)
        readers = [self.device(subscribed="t/#"), self.device(client_id="kept", lasting=True, subscribed="t/#")]
        sent = [f"{n} burn, singe" for n in range(count)]
        self.produced(self.producer(**{"linger.ms": 100}), "t", sent, key="t/1")
        for reader in readers:
            self.assertEqual([reader.next()[1] for _ in sent], sent)
        self.assertEqual([body for body, _ in self.consumed(channel, "q", count)], sent)
        receiver = connection.create_receiver("/queues/linked", credit=count)
        self.assertEqual([bytes(receiver.receive().body).decode() for _ in sent], sent)
        self.assertEqual(self.values("t", count), sent)
        # Each takes a millisecond; a machine that is busy makes them fewer.
        self.assertIn(self.metrics()["extension_probe_most_in_a_turn"], range(1, count // 3))


class Going(GateCase):
    def test_readers_that_go_while_a_hook_thinks_lose_nothing(self):
        self.start("node.loops=1", "extensions.probe.patient=true")
        channel, sent = self.channel("admin", "doomed"), ["1 ponder", "2"]
        self.device(client_id="kept", lasting=True, subscribed="t/#").close()
        self.device().publish_all(("t/1", each) for each in sent)
        channel.basic_publish("", "doomed", sent[0])

        def asked(come):
            before = self.ask("")[1].count("ponder")
            reader = come()
            eventually(lambda: self.ask("")[1].count("ponder") > before)
            return reader

        def consuming(queue):
            its = self.channel()
            its.basic_consume(queue, lambda *_: None, auto_ack=True)
            return its

        def receiving(**options):
            receiver = self.proton().create_receiver("/queues/q", credit=5, **options)
            flush(receiver)
            return receiver

        def over_http(request):
            raw = socket.create_connection((HOST, self.broker.ports["http"]), PATIENCE_S)
            raw.sendall(f"GET {request} HTTP/1.1\r\nHost: {HOST}\r\nAuthorization: {basic('admin')['Authorization']}\r\n\r\n".encode())
            return raw

        [asked(lambda: self.device(client_id="kept", lasting=True)) for _ in range(2)][1].close()  # it takes the first over
        asked(lambda: consuming("q")).close()
        asked(lambda: consuming("q")).connection._impl._transport._sock.shutdown(socket.SHUT_RDWR)
        asked(lambda: consuming("doomed"))
        channel.queue_delete("doomed")
        asked(receiving).close()
        asked(lambda: receiving(options=AtMostOnce())).connection.close()
        for path in ("/api/v1/topics/t/messages", "/api/v1/queues/%2F/q/messages"):
            asked(lambda: over_http(path)).close()
        asked(lambda: self.consumer("t")).unassign()
        self.device(subscribed="hook/decide")
        self.assertEqual([body for body, _ in self.consumed(channel, "q", 2)], sent)
        kept = self.device(client_id="kept", lasting=True)
        self.assertEqual([kept.next()[1] for _ in sent], sent)

    def test_publishers_that_go_while_their_answers_are_held_leave_room(self):
        self.start("node.loops=1", "limits.max_inflight_bytes=1MiB", "mqtt.max_packet_bytes=1MiB")
        value = "pend " + "x" * 60_000
        device, quick, sender = self.device(), self.channel().connection.channel(), self.proton().create_sender("/exchanges/amq.topic/t.1")
        device.client.publish("t/1", value, 1)
        quick.tx_select()
        quick.basic_publish("amq.topic", "t.1", value)
        quick.tx_rollback()
        sender.link.send(Message(value))
        flush(sender)
        producer = self.only_once()
        producer.produce("t", value)
        self.values("t", 3)
        device.client.socket().shutdown(socket.SHUT_RDWR)
        quick.connection._impl._transport._sock.shutdown(socket.SHUT_RDWR)
        sender.link.close()
        producer.purge()
        del producer
        self.assertEqual(self.device().publish_all([("t/1", "go on"), *[("t/1", "linger " + "x" * 4000)] * 30]), [0] * 31)


class Waiting(ExtensionCase):
    """What has no queue of its own to wait in."""

    def start(self, *settings):
        super().start(loading("probe", "stomp"), "listeners.more=[{name: stomp, protocol: extension, port: 0}]",
                      "extensions.probe.patient=true", *settings)

    def stomp(self, subscribed):
        client, frames = stomp.Connection12([(HOST, port_of(self.broker, "stomp"))]), Frames()
        client.set_listener("", frames)
        client.connect("admin", PASSWORD)
        self.addCleanup(client.transport.disconnect_socket)
        frames.next()
        client.subscribe(subscribed, "s", receipt="r")
        frames.next()
        return client, frames

    def flood(self, name, count, size):
        """With messages for which the hook never answers."""
        device = self.device()
        for n in range(count):
            device.client.publish(name, f"{n} stuck " + "x" * size, 0)
        device.publish("all are read")

    def test_a_client_of_an_extensions_protocol_gets_them_in_order(self):
        self.start()
        client, frames = self.stomp("a")
        self.device().publish_all(("a", each) for each in ("1 very slowly show", "2", "slowly withhold", "3 slowly", "4 show"))
        self.assertEqual([frames.next().body for _ in range(4)], ["1 very slowly shown to stomp", "2", "3 slowly", "4 shown to stomp"])
        # Who goes takes along what waits.
        self.device().publish_all([("a", "very slowly")] * 3)
        client.transport.disconnect_socket()
        frames = self.stomp("a")[1]
        self.device().publish_all([("a", "very slowly, for the next")] * 3)
        self.assertEqual([frames.next().body for _ in range(3)], ["very slowly, for the next"] * 3)

    def test_it_has_the_size_of_a_send_buffer(self):
        self.start("limits.max_send_buffer_bytes=256KiB")
        reader, (client, _) = self.device(subscribed="a"), self.stomp("a")
        self.flood("a", 200, 10_000)
        eventually(lambda: "it does not keep up" in self.broker.text() and not client.is_connected())
        eventually(lambda: self.metrics()['messages_dropped_total{protocol="mqtt",reason="queue_full"}'] > 150)
        self.assertEqual(reader.publish("still there"), NO_SUBSCRIBERS)

    def test_retained_messages_that_were_asked_for_all_get_a_place_in_it(self):
        self.start("limits.max_send_buffer_bytes=256KiB")
        device, names = self.device(), {f"r/{n}" for n in range(60)}
        for name in names:
            device.publish(name, "slowly " + "x" * 10_000, retain=True)
        for lasting in (False, True):
            reader = self.device(client_id=f"reader-{lasting}", lasting=lasting)
            reader.subscribe("r/#", 0)
            self.assertEqual({reader.next()[0] for _ in names}, names)

    def test_and_counts_against_the_budget(self):
        self.start("limits.memory_budget_bytes=16MiB", "limits.max_send_buffer_bytes=64MiB")
        reader, (client, _), other = self.device(subscribed="a"), self.stomp("a"), self.device(subscribed="b")
        self.flood("a", 300, 100_000)
        reader.ends.get(timeout=PATIENCE_S)
        eventually(lambda: not client.is_connected())
        for words in ("this client uses a large share", "this client uses more than others"):
            eventually(lambda: "memory budget exceeded, and " + words in self.broker.text())
        eventually(lambda: self.metrics()["memory_used_bytes"] < 4 << 20)
        self.assertEqual((other.publish("b", "fine"), other.next()[1]), (0, "fine"))


class Holds(GateCase):
    """What says "pend" is answered when "go on" has come behind it; what says "spoil" fails when it has long been stored."""
    SENT = ["1 pend", "2 pend, drop", "3 later pend", "4 copy, drop", "5 go on"]
    STORED = ["1 pend", "3 later pend", "5 go on"]

    def start(self, *settings):
        super().start(*settings)
        self.topic("copies")

    def test_mqtt(self):
        self.start()
        device = self.device()
        self.assertEqual(device.publish_all(("t/1", each) for each in self.SENT), [0] * 5)
        self.assertEqual(len(self.admin("GET", "/api/v1/topics/copies/messages")["messages"]), 1)
        self.assertEqual([device.publish("t/1", each) for each in ("spoil", "spoil, drop", "later spoil", "fine")], [0x80] * 3 + [0])
        self.assertEqual(self.values("t", 6), [*self.STORED, "spoil", "later spoil", "fine"])
        # Those who cannot be told of it are cut off, and send it again.
        for client, qos in ((self.device(version=paho.MQTTv311), 1), (self.device(client_id="kept", lasting=True), 2)):
            client.client.publish("t/1", "spoil", qos)
            client.ends.get(timeout=PATIENCE_S)
            self.assertTrue(client.answers.empty())

    def test_kafka(self):
        self.start()
        self.assertEqual(self.produced(self.producer(**{"linger.ms": 200}), "t", self.SENT), [0] * 5)
        for value in ("spoil", "later spoil, drop"):
            self.assertEqual(self.produced(self.only_once(), "t", [value]), [confluent_kafka.KafkaError.KAFKA_STORAGE_ERROR])
        producer = self.producer(**{"transactional.id": "t"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        self.produced(producer, "t", ["copy"])
        producer.commit_transaction(PATIENCE_S)
        self.assertEqual((self.values("t", 5), self.values("copies", 2)), ([*self.STORED, "spoil", "copy"], ["4 copy, drop", "copy"]))

    def test_an_idempotent_producer_sends_again_what_has_failed_whatever_comes_behind_it(self):
        self.start("node.loops=1")
        producer = self.producer(**{"batch.num.messages": 2, "request.timeout.ms": 1000})
        sent = []
        for trouble in ("put off", "stumble, copy", "mislay, copy", "later put off"):
            values = [trouble, *(f"{len(sent)}.{n}" for n in range(5))]
            self.assertEqual(self.produced(producer, "t", values), [0] * len(values))
            sent += values
        page = lambda topic: [each["value"] for each in self.admin("GET", f"/api/v1/topics/{topic}/messages")["messages"]]
        self.assertEqual((page("t"), set(page("copies"))), (sent, {"stumble, copy", "mislay, copy"}))
        self.assertEqual(self.produced(self.only_once(), "t", ["put off, for another"]), [confluent_kafka.KafkaError.KAFKA_STORAGE_ERROR])

    def test_qos_2_is_stored_once_though_its_session_is_taken_over_or_cut_off(self):
        self.start("node.loops=1")
        first = self.device(client_id="kept", lasting=True)
        for value in ("1 pend", "2 stumble, copy"):
            first.client.publish("t/1", value, 2)
        self.assertEqual(self.values("t", 2), ["1 pend", "2 stumble, copy"])
        second = paho.Client("kept", clean_session=False)
        second.username_pw_set("admin", PASSWORD)
        second.reconnect_delay_set(0.05, 0.05)
        second.connect(HOST, self.broker.ports["mqtt"])
        again = [second.publish("t/1", value, 2) for value in ("1, once more", "2 stumble, copy")]  # with the same identifiers
        second.loop_start()
        self.addCleanup(second.loop_stop)
        first.ends.get(timeout=PATIENCE_S)  # or that one might finish its exchange, and free the identifier
        self.device().publish("t/1", "go on")
        eventually(lambda: all(each.is_published() for each in again))
        self.assertEqual([[each["value"] for each in self.admin("GET", f"/api/v1/topics/{topic}/messages")["messages"]] for topic in ("t", "copies")],
                         [["1 pend", "2 stumble, copy", "go on"], ["2 stumble, copy"]])

    @unittest.skipUnless(os.environ.get("BRAID_LONG"), "it takes 30 s")
    def test_what_is_never_released_fails_in_time(self):
        self.start()
        device, channel, sender = self.device(), self.channel(), self.proton().create_sender("/queues/q")
        began, errors = time.monotonic(), []
        device.client.publish("t/1", "mislay 1", 1)
        device.client.publish("t/1", "behind it", 1)
        producer = self.producer(**{"enable.idempotence": False, "retries": 0, "request.timeout.ms": 90_000, "socket.timeout.ms": 90_000})
        producer.produce("t", "mislay 2", on_delivery=lambda error, _: errors.append(error.code()))
        delivery = sender.link.send(Message("mislay 3"))
        flush(sender)
        self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "q", "mislay 4")
        self.assertGreater(time.monotonic() - began, 29)
        sender.connection.wait(lambda: delivery.remote_state)
        producer.flush(PATIENCE_S)
        self.assertEqual((device.answer(), device.answer(), errors, delivery.remote_state),
                         (0x80, 0, [confluent_kafka.KafkaError.KAFKA_STORAGE_ERROR], Delivery.REJECTED))
        self.assertEqual(device.publish("t/1", "copy"), 0)

    def test_amqp_and_http(self):
        self.start()
        channel, transactional = self.channel(), self.channel().connection.channel()
        for value in ("spoil", "later spoil, drop"):
            self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "q", value)
        channel.basic_publish("", "q", "copy, drop")
        transactional.tx_select()
        for value in self.SENT:
            transactional.basic_publish("", "q", value)
        transactional.tx_commit()
        transactional.basic_publish("", "q", "spoil, drop")
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "partial tx", transactional.tx_commit)
        self.assertEqual(send_all(self.proton().create_sender("/queues/q"), [*self.SENT, "spoil", "later spoil, drop"]),
                         [Delivery.ACCEPTED] * 5 + [Delivery.REJECTED] * 2)
        self.assertEqual([body for body, _ in self.consumed(channel, "q", 8)], ["spoil", *self.STORED * 2, "spoil"])
        for call in PUBLISHES:
            self.assertEqual([self.post(call, each)[0] // 100 for each in ("copy", "copy, drop", "spoil", "later spoil, drop")], [2, 2, 5, 5], call)
        self.assertEqual(len(self.admin("GET", "/api/v1/topics/copies/messages")["messages"]), 9)

    def test_who_has_too_many_open_waits(self):
        self.start("limits.max_inflight_bytes=1MiB", "mqtt.max_packet_bytes=1MiB")
        self.assertEqual(self.device().publish_all([("t/1", "linger " + "x" * 4000)] * 150), [0] * 150)
        self.assertIn(self.metrics()["extension_probe_most_held"], range(1, 20))


class Facts(GateCase):
    def test_what_a_hook_can_know(self):
        self.start()
        self.channel().queue_declare("s", durable=True, arguments={"x-queue-type": "stream"})
        reader, device, channel = self.device(subscribed="live"), self.device(), self.channel()
        device.publish("t/1", "tell", retain=True, qos=2)
        self.produced(self.producer(), "t", ["later tell"], timestamp=1234)
        channel.basic_publish("amq.topic", "t.1", "later tell")
        channel.basic_publish("", "s", "tell")
        device.client.publish("live", "tell", 0)
        told = [each.split(" at ") for each in (*self.values("t", 3), *self.values("s", 1), reader.next()[1])]
        self.assertEqual([facts for facts, _ in told], ["qos 2 retained in t", "qos 1 in t", "qos 1 in t and q", "qos 1 in s and s", "qos 0 in "])
        self.assertEqual([at == "1234" or abs(int(at) / 1000 - time.time()) < 600 and "now" for _, at in told], ["now", True, "now", "now", "now"])

    def test_a_reason_reaches_the_publisher(self):
        self.start()
        value = "later refuse, and explain"
        for wish in (1, 0):
            device, packets = self.device(RequestProblemInformation=wish), []
            device.client.on_publish = lambda client, *_: packets.append(bytes(client._in_packet["packet"]))
            device.client.publish("t/1", value, 1)
            self.assertEqual(eventually(lambda: packets)[0][2:], bytes([REFUSED]) + b"\x0e\x1f\0\x0bthat is why" * wish)
        self.assertEqual(self.device(will={"topic": "w", "payload": value}).connack.ReasonString, "that is why")
        producer = kafka.KafkaProducer(**self.kafka_python())
        self.addCleanup(producer.close)
        with self.assertRaisesRegex(kafka.errors.InvalidRecordError, "that is why"):
            producer.send("t", value.encode()).get(PATIENCE_S)
        quick = self.channel().connection.channel()
        quick.basic_publish("", "q", value)
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "that is why", quick.queue_declare, "q", passive=True)
        self.assertEqual(self.proton().create_sender("/queues/q").send(Message(value), error_states=[]).remote.condition.description, "that is why")

    def test_hooks_come_and_go_while_it_runs(self):
        self.start("node.loops=1")
        device = self.device(subscribed="a")
        self.assertEqual(device.publish_all(("a", each) for each in ("later unhook, change", "refuse", "withhold")), [0] * 3)
        self.assertEqual([device.next()[1] for _ in range(3)], ["later unhook, changed by mqtt", "refuse", "withhold"])
        self.assertEqual(self.produced(self.producer(), "t", ["refuse"]), [0])
        device.subscribe("hook/again")
        self.assertEqual([device.publish(name, each) for name, each in (("b", "refuse"), ("b", "x"), ("a", "show"))], [REFUSED, NO_SUBSCRIBERS, 0])
        self.assertEqual(device.next()[1], "shown to mqtt")
