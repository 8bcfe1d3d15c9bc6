# Braid, Apache-2.0.
#
# A data node that does not know yet of its successor, or is just becoming one, gives no answer that a client would take
# for the last word (docs/cluster.md).
import concurrent.futures
import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import threading
import types

import pika

from amqp10_wire import Wire, composite, frame, opening
from broker import HOST, eventually
from cluster_clients import AMQP_ENDS, PERSISTENT, ShardsCase, amqp_channel
from kafka_requests import ask, batch, found, key_coordinated_by
from tls_case import PATIENCE_S, packet, receive

CHECKED = ("--partitions", "1", "--config", "confluent.value.schema.validation=true")
OFFSET_OUT_OF_RANGE, INVALID_RECORD = 1, 87


def call(node, method, path, body=None):
    """(status, body); no status when the connection ends."""
    with contextlib.suppress(ConnectionError), contextlib.closing(admin_connection(node)) as connection:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        return answer.status, answer.read()
    return None, b""


def admin_connection(node):
    return http.client.HTTPConnection(HOST, node.ports["http"], timeout=PATIENCE_S)


def framed(schema_id):
    return b"\0" + struct.pack(">i", schema_id) + b"1"


class Deposed(ShardsCase):
    def overtaken(self, node, others):
        """It sleeps until the test wakes it; its successor."""
        node.freeze()
        return self.serving(*others)

    def registered(self, node, title):
        schema = {"schemaType": "JSON", "schema": json.dumps({"type": "number", "title": title})}
        answer = eventually(lambda: (it := call(node, "POST", "/subjects/checked-value/versions", schema))[0] == 200 and it[1])
        return json.loads(answer)["id"]

    def mqtt3(self, node, client_id, flags=b"\2"):
        connection = self.enterContext(socket.create_connection((HOST, node.ports["mqtt"]), PATIENCE_S))
        connection.sendall(packet(0x10, b"\0\4MQTT\4" + flags + b"\0\0" + struct.pack(">H", len(client_id)) + client_id))
        self.assertEqual(receive(connection, 4), b"\x20\2\0\0")
        return connection

    def asked_asleep(self, node, questions):
        """Each is given a function to call when it has sent its request. What they return, by name; None for an end."""
        sent = threading.Barrier(len(questions), lambda: node.process.send_signal(signal.SIGCONT), PATIENCE_S)

        def answer(question):
            with contextlib.suppress(ConnectionError):
                return question(sent.wait)

        with concurrent.futures.ThreadPoolExecutor(len(questions)) as threads:
            return dict(zip(questions, threads.map(answer, questions.values())))

    def kafka_question(self, node, request, version, field, **values):
        connection = self.enterContext(socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S))
        ask(connection, "ApiVersions", 0)
        over = lambda sent: types.SimpleNamespace(sendall=lambda data: (connection.sendall(data), sent()), recv=connection.recv)
        return lambda sent: found(ask(over(sent), request, version, **values), field)

    def test_it_acknowledges_no_publish_that_has_a_subscriber_only_at_the_successor(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        device = self.mqtt3(one, b"device")
        subscriber = self.mqtt3(self.overtaken(one, others), b"stored", flags=b"\0")
        subscriber.sendall(packet(0x82, b"\0\1\0\4news\1"))
        self.assertEqual(receive(subscriber, 5), b"\x90\3\0\1\1")
        device.sendall(packet(0x32, b"\0\4news\0\1x"))
        one.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            if receive(device, 4)[:1] == b"\x40":
                self.assertEqual(receive(subscriber, 11), packet(0x32, b"\0\4news\0\1x"))

    def test_it_neither_confirms_nor_returns_nor_denies_what_only_the_successor_has_a_queue_for(self):
        one, *others = self.formed("cluster.spread_leaders=false")

        def question(act):
            channel = amqp_channel(one)

            def put(sent):
                channel.connection._impl.ioloop.call_later(0, lambda: channel.connection._impl.ioloop.call_later(0, sent))
                try:
                    act(channel)
                    return "done"
                except (pika.exceptions.ChannelClosedByBroker, pika.exceptions.UnroutableError) as refusal:
                    return repr(refusal)
                except AMQP_ENDS:
                    return None

            return put

        questions = {"publish": question(lambda it: it.basic_publish("amq.direct", "new", b"x", PERSISTENT)),
                     "mandatory": question(lambda it: it.basic_publish("", "new", b"x", PERSISTENT, mandatory=True)),
                     "passive": question(lambda it: it.queue_declare("new", passive=True))}
        channel = amqp_channel(self.overtaken(one, others))
        channel.queue_declare("new", durable=True)
        channel.queue_bind("new", "amq.direct", "new")
        self.assertEqual(self.asked_asleep(one, questions), dict.fromkeys(questions))

    def test_as_a_follower_it_sends_who_asks_for_offsets_as_kafkajs_does_to_the_coordinator(self):
        one, follower, _ = self.formed()
        follower.braid("topic", "create", "log")
        eventually(lambda: one.status()["leaders_to_move"] == 0)
        connection = self.enterContext(socket.create_connection((HOST, follower.ports["kafka"]), PATIENCE_S))
        not_coordinator, group = 16, key_coordinated_by(connection, one)
        for version in range(1, 5):
            answer = ask(connection, "OffsetFetch", version, group_id=group, name="log", partition_indexes=[0])
            self.assertIn(not_coordinator, found(answer, "error_code"))

    def test_it_tells_a_consumer_of_kafka_no_offset_of_before(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "log", "--partitions", "1")

        def commit(node, offset):
            with socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S) as connection:
                eventually(lambda: found(ask(connection, "OffsetCommit", 2, group_id="g", generation_id_or_member_epoch=-1, member_id="",
                                             name="log", partition_index=0, committed_offset=offset), "error_code") == [0])

        self.fill(one, "log", ["a"])
        commit(one, 1)
        questions = {"committed": self.kafka_question(one, "OffsetFetch", 1, "committed_offset", group_id="g", name="log", partition_indexes=[0]),
                     "end": self.kafka_question(one, "ListOffsets", 1, "offset", replica_id=-1, name="log", partition_index=0, timestamp=-1),
                     "error": self.kafka_question(one, "Fetch", 4, "error_code", replica_id=-1, topic="log", partition=0, fetch_offset=3)}
        successor = self.overtaken(one, others)
        self.fill(successor, "log", ["b", "c"])
        commit(successor, 3)
        stale = {"committed": [1], "end": [1], "error": [OFFSET_OUT_OF_RANGE]}
        self.assertEqual(dict(it for it in self.asked_asleep(one, questions).items() if it in stale.items()), {})

    def test_nor_does_one_that_has_given_up_its_residents_and_finds_a_majority_again(self):
        """It has assigned shards, so it takes requests for partitions. This one's shard is led by the data node."""
        one, *others = self.formed("node.loops=1")
        one.braid("topic", "create", "log", "--partitions", "1")
        subscriber = self.mqtt3(one, b"stored", flags=b"\0")
        subscriber.sendall(packet(0x82, b"\0\1\0\3log\1"))
        self.assertEqual(receive(subscriber, 5), b"\x90\3\0\1\1")
        self.fill(one, "log", ["a"])
        self.fill(self.overtaken(one, others), "log", ["b", "c"])
        for node in others:
            node.freeze()
        one.process.send_signal(signal.SIGCONT)
        one.says("no longer runs the cluster's services")
        for node in others:
            node.process.send_signal(signal.SIGCONT)
        ends = set()

        def asks_until_it_follows():
            with contextlib.suppress(ConnectionError), socket.create_connection((HOST, one.ports["kafka"]), PATIENCE_S) as connection:
                ends.update(found(ask(connection, "ListOffsets", 1, replica_id=-1, name="log", partition_index=0, timestamp=-1), "offset"))
            return one.probe("/readyz?in_sync") == 200

        eventually(asks_until_it_follows, one.text, pause_s=0)
        self.assertNotIn(1, ends)

    def test_one_that_has_stood_still_and_has_no_successor_answers_what_it_was_sent_meanwhile(self):
        one, *others = nodes = self.formed("cluster.spread_leaders=false")
        device = self.mqtt3(one, b"device")
        for node in nodes:
            node.freeze()
        device.sendall(packet(0xC0, b""))
        device.settimeout(2)  # for as long as makes it doubt
        self.assertRaises(TimeoutError, device.recv, 1)
        device.settimeout(PATIENCE_S)
        one.process.send_signal(signal.SIGCONT)
        self.assertEqual(receive(device, 2), b"\xd0\0")
        for node in others:
            node.process.send_signal(signal.SIGCONT)

    def test_one_that_has_given_up_the_shards_is_ready_again_without_waiting_for_a_request(self):
        """As for that of a probe, which it does not read if it has stood still."""
        one, *others = self.formed("cluster.spread_leaders=false")
        for node in others:
            node.freeze()
        one.says("no longer runs the cluster's services")
        with socket.create_connection((HOST, one.ports["http"]), PATIENCE_S):
            self.assertEqual(one.probe("/livez"), 200)  # so the one before it is accepted
            for node in others:
                node.process.send_signal(signal.SIGCONT)
            eventually(lambda: one.probe("/readyz?in_sync") == 200, one.text)
        self.assertNotIn("starts again from its journals", one.text())

    def test_one_that_makes_way_refuses_no_durable_subscription_of_amqp_10(self):
        one, two, _ = self.formed("cluster.spread_leaders=false")
        durable = composite("source", "/exchanges/amq.topic/news", 2)
        wire, errors = self.enterContext(contextlib.closing(Wire((HOST, one.ports["amqp"]), opening()))), []
        end = threading.Event()

        def subscribe_until_the_end():
            while not end.is_set():
                wire.send(frame("attach", "news", 0, True, None, None, durable, composite("target")), frame("detach", 0, True))
                while (answer := wire.next()).name != "detach":
                    self.assertNotIn(answer.name, ("close", "gone"), answer)
                errors.append(answer.fields[2])

        subscribing = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(subscribe_until_the_end)
        self.addCleanup(end.set)
        eventually(lambda: errors)
        eventually(lambda: two.tries("partition", "transfer", two.id, "-y") and two.leads())
        so_far = len(errors)
        eventually(lambda: len(errors) > so_far + 10 or subscribing.done())
        end.set()
        subscribing.result(PATIENCE_S)
        self.assertEqual({str(each.value) for each in errors if each is not None}, set())

    def test_it_refuses_no_publish_and_no_durable_subscription_of_amqp_10_that_it_had_begun(self):
        """A client tries again what was not answered, and not what was refused. The others may yet answer the first step of
        each, so each has a second: a stored session, and the definition behind its read index."""
        one, *others = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "kept")
        subscriber = self.mqtt3(one, b"stored", flags=b"\0")
        subscriber.sendall(packet(0x82, b"\0\1\0\4kept\1"))
        self.assertEqual(receive(subscriber, 5), b"\x90\3\0\1\1")
        device = self.enterContext(socket.create_connection((HOST, one.ports["mqtt"]), PATIENCE_S))
        device.sendall(packet(0x10, b"\0\4MQTT\5\2\0\0\0\0\6device"))
        receive(device, receive(device, 2)[1])
        wire = self.enterContext(contextlib.closing(Wire((HOST, one.ports["amqp"]), opening())))
        wire.up_to("begin")
        for node in others:
            node.freeze()
        wire.send(frame("attach", "news", 0, True, None, None, composite("source", "/exchanges/amq.topic/news", 2), composite("target")))
        device.sendall(packet(0x32, b"\0\4kept\0\1\0") + packet(0xC0, b""))
        self.assertEqual(receive(device, 2), b"\xd0\0")  # so it has read them
        one.freeze()
        for node in others:
            node.process.send_signal(signal.SIGCONT)
        self.serving(*others)
        one.process.send_signal(signal.SIGCONT)
        with self.subTest("MQTT"), contextlib.suppress(ConnectionError):
            head = receive(device, 2)
            if head[:1] == b"\x40":
                self.assertLess(receive(device, head[1])[2:3], b"\x80")
        with self.subTest("AMQP"), contextlib.suppress(ConnectionError):
            answer = wire.next()
            if answer.name not in ("close", "gone"):  # An attach without a source is a refusal.
                self.assertEqual((answer.name, answer.fields[5].value[0]), ("attach", "/exchanges/amq.topic/news"))

    def test_a_record_is_not_refused_for_a_schema_that_only_the_successor_has(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "checked", *CHECKED)
        connection = self.enterContext(socket.create_connection((HOST, one.ports["kafka"]), PATIENCE_S))
        produce = lambda over, schema_id: found(ask(over, "Produce", 7, transactional_id=None, acks=-1, timeout_ms=30_000,
                                                    name="checked", index=0, records=batch(framed(schema_id))), "error_code")
        old = self.registered(one, "old")
        self.assertEqual([produce(connection, old), produce(connection, old + 1)], [[0], [INVALID_RECORD]])
        new = self.registered(self.overtaken(one, others), "new")
        send_and_wake = lambda request: (connection.sendall(request), one.process.send_signal(signal.SIGCONT))
        with contextlib.suppress(ConnectionError):
            self.assertNotIn(INVALID_RECORD, produce(types.SimpleNamespace(sendall=send_and_wake, recv=connection.recv), new))

    def test_nor_is_a_message_acknowledged_and_dropped(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "checked", *CHECKED, "--config", "schema.validation.action=drop")
        device, old = self.mqtt3(one, b"device"), self.registered(one, "old")
        publish = lambda schema_id: device.sendall(packet(0x32, b"\0\7checked\0\1" + framed(schema_id)))
        for schema_id in (old, old + 1):
            publish(schema_id)
            self.assertEqual(receive(device, 4), b"\x40\2\0\1")
        successor = self.overtaken(one, others)
        publish(new := self.registered(successor, "new"))
        one.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            if receive(device, 4)[:1] == b"\x40":
                self.assertEqual(self.records(successor, "checked"), [framed(it).decode() for it in (old, new)])

    def test_its_admin_port_does_not_deny_what_only_the_successor_has(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        connection = self.enterContext(contextlib.closing(admin_connection(one)))
        connection.request("GET", "/api/v1/sessions")
        connection.getresponse().read()
        self.mqtt3(self.overtaken(one, others), b"device", flags=b"\0")
        connection.request("GET", "/api/v1/sessions/device")
        one.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            self.assertIn(connection.getresponse().status, (200, 503))

    def test_an_extension_whose_shard_is_moving_is_not_said_to_be_missing(self):
        nodes = self.formed("extensions=[rules]")
        statuses = []

        def answers(node):
            statuses.append(call(node, "GET", "/ext/rules/v1/rules")[0])
            return statuses[-1] == 200

        eventually(lambda: answers(nodes[0]))
        leader = self.serving(*nodes)
        leader.kill()
        eventually(lambda: answers(next(node for node in nodes if node is not leader)), pause_s=0)
        self.assertNotIn(404, statuses)
        self.assertEqual(call(self.serving(*nodes), "GET", "/ext/rules/v1/rules?shard=1")[0], 404)


class Stuck(ShardsCase):
    def test_a_data_node_with_a_loop_that_stands_still_is_replaced_though_nothing_changes(self):
        data, *others = nodes = self.seeds("cluster.spread_leaders=false", "node.loops=2")
        self.whole(*self.start(*nodes))
        self.serving(data)
        with data.without_its_second_loop():
            self.serving(*others)
        self.whole(*nodes)

    def test_a_data_node_whose_log_nobody_reads_serves_on(self):
        data, *_ = nodes = self.seeds("cluster.spread_leaders=false")
        pipe = data.directory / "pipe"
        os.mkfifo(pipe)
        data.before_command = ["sh", "-c", f'exec "$@" >{pipe} 2>&1', "-"]
        reader = subprocess.Popen(["cat", pipe], stdout=self.enterContext(open(data.log, "ab")))  # it ends with the node
        self.addCleanup(reader.send_signal, signal.SIGCONT)
        self.whole(*self.start(*nodes))
        reader.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, reader.pid, os.WSTOPPED)
        with open(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK), "wb", buffering=0) as filler:
            while filler.write(b" "):
                pass

        def cause_a_line():
            with socket.create_connection((HOST, data.ports["kafka"]), PATIENCE_S) as stranger:
                stranger.sendall(b"GET / HTTP/1.0\r\n\r\n")
                self.assertEqual(stranger.recv(1), b"")

        cause_a_line()
        self.fill(data, "orders", ["kept"])
        reader.send_signal(signal.SIGCONT)
        eventually(lambda: cause_a_line() or "log lines were dropped" in data.log.read_text())

    def test_a_node_whose_directory_is_removed_ends_and_comes_back_empty(self):
        """Writes to its open files go on succeeding, and it would count as a replica."""
        nodes = self.formed()
        self.fill(nodes[0], "orders", ["kept"])
        for node in nodes[1], nodes[0]:
            node.freeze()
            shutil.rmtree(node.data)
            node.process.send_signal(signal.SIGCONT)
            node.ends_with("was removed while the node was running")
            self.start(node)
            self.whole(*nodes)
        self.assertEqual(self.records(nodes[0], "orders"), ["kept"])
