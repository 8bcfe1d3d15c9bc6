# Braid, Apache-2.0.
"""A node gets the shards and gives them up again without a restart, and its clients stay connected."""
import contextlib
import json
import pathlib
import re
import signal
import socket
import time
import urllib.request

import confluent_kafka

from broker import HOST, eventually
from cluster_queues_test import IS_LONG, Acknowledging, Counter, QueuesCase
from cluster_writers import IMPATIENT, TransactionWriter, Worker, kafka_settings
from kafka_requests import ask
from tls_case import PATIENCE_S

NOT_COORDINATOR = 16
ALL_ON_ONE_NODE = "cluster.spread_leaders=false"


class GroupReader(Worker):
    def __init__(self, nodes, topic):
        super().__init__("group")
        self.values, self.assignments = [], 0
        self.consumer = confluent_kafka.Consumer(
            kafka_settings(nodes, group_id="readers", auto_offset_reset="earliest", auto_commit_interval_ms=100,
                           heartbeat_interval_ms=200, **IMPATIENT))
        self.consumer.subscribe([topic], on_assign=self.assigned)

    def assigned(self, *_):
        self.assignments += 1

    def step(self):
        self.values += [each.value().decode() for each in self.consumer.consume(1000, 0.02) if not each.error()]


def resident_mib(node):
    return int(re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) >> 10


class Transfers(QueuesCase):
    def transfer(self, nodes):
        """Moves the shards to the next node, and returns that when it serves."""
        leader = self.serving(*nodes)
        successor = nodes[(nodes.index(leader) + 1) % len(nodes)]
        eventually(lambda: successor.tries("partition", "transfer", successor.id, "-y").returncode == 0)
        eventually(lambda: successor.leads() and not leader.leads(), leader.text, pause_s=0.02)
        return successor

    def assert_none_has_restarted(self, nodes):
        for node in nodes:
            self.assertNotIn("starts again from its journals", node.text())

    def test_fifty_transfers_end_no_connection(self):
        nodes = self.formed("kafka.group_initial_rebalance_delay=0ms", ALL_ON_ONE_NODE)
        nodes[0].braid("topic", "create", "ledger", "--partitions", "3")
        nodes[0].braid("topic", "create", "stored")
        watcher = self.device(nodes[0])
        watcher.subscribe("wills")
        mortals = [self.device(node, f"mortal-{node.id}-{lasting}", lasting, ("wills", "a false will", 1))
                   for node in nodes for lasting in (False, True)]
        subscribers = [self.device(node, f"reader-{node.id}-{lasting}", lasting)
                       for node in nodes for lasting in (False, True)]
        for subscriber in subscribers:
            for names in ("live/#", "stored/#"):
                subscriber.subscribe(names, 2)
        publishers = {"live/1": (self.device(nodes[0]), 1), "live/2": (self.device(nodes[1], "sender", True), 2),
                      "stored/1": (self.device(nodes[2]), 1)}

        channels = [self.channel(node) for node in nodes]
        channels[0].exchange_declare("all", "fanout")
        consumers = []
        for node, channel in zip(nodes, channels, strict=True):
            channel.basic_qos(prefetch_count=50)
            for name, options in ((f"stored-{node.id}", {"durable": True}), (f"own-{node.id}", {"exclusive": True})):
                channel.queue_declare(name, **options)
                channel.queue_bind(name, "all")
                consumers.append(Acknowledging(channel, name))

        kafka = [self.enterContext(socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S)) for node in nodes]
        writer, reader = TransactionWriter(nodes, ["ledger"]), GroupReader(nodes, "ledger")
        self.addCleanup(reader.consumer.close)
        for worker in (writer, reader):
            worker.start()
        eventually(lambda: reader.values)

        counter = Counter(nodes[0], "all")
        with contextlib.ExitStack() as running:
            running.enter_context(self.pumping(*(channel.connection for channel in channels)))
            sent = {name: running.enter_context(self.counting(device, name, qos, pause_s=0.02))
                    for name, (device, qos) in publishers.items()}
            for _ in range(500 if IS_LONG else 50):
                leader = self.transfer(nodes)
                for node, connection in zip(nodes, kafka, strict=True):
                    error = ask(connection, "Heartbeat", 2, group_id="any").error_code
                    self.assertTrue(node is leader or error == NOT_COORDINATOR, error)
            confirmed = counter.finish()
            writer.finish()

        self.assertEqual(counter.problems, [])
        for consumer in consumers:
            consumer.wait(len(confirmed))
            self.assertEqual(consumer.bodies(), confirmed)
            self.assertFalse(any(each.method.redelivered for each in consumer.messages))
        for subscriber in subscribers:
            subscriber.awaits(sum(map(len, sent.values())))
            for name, ids in sent.items():
                messages = [each for each in subscriber.messages if each.topic == name]
                self.assertEqual([int(each.payload) for each in messages], list(range(len(ids))),
                                 (name, subscribers.index(subscriber), [each.payload for each in messages if each.dup]))
        eventually(lambda: len(reader.values) >= writer.done)
        reader.finish()
        self.assertCountEqual(reader.values, map(writer.value, range(writer.done)))
        self.assertEqual(reader.assignments, 1)
        self.device(nodes[1], will=("other", "", 1)).publish("wills", "end")
        self.assertEqual(watcher.awaits(1), ["end"])
        devices = [watcher, *mortals, *subscribers, *(device for device, _ in publishers.values())]
        self.assertFalse(any(device.has_ended for device in devices))
        self.assert_none_has_restarted(nodes)

    def test_messages_that_wait_for_a_consumer_are_not_marked_as_redelivered(self):
        nodes = self.formed()
        channel = self.channel(nodes[0])
        channel.queue_declare("jobs", durable=True, auto_delete=True)
        for number in range(10):
            channel.basic_publish("", "jobs", str(number))
        channel.basic_qos(prefetch_count=1)
        messages = channel.consume("jobs", inactivity_timeout=PATIENCE_S)
        for number in range(10):
            method, _, body = next(messages)
            self.assertEqual((int(body), method.redelivered), (number, False))
            if number % 2:
                self.transfer(nodes)
            channel.basic_ack(method.delivery_tag)

    def test_a_former_leader_keeps_nothing_of_the_shards(self):
        nodes = self.formed("mqtt.sys_interval=off", ALL_ON_ONE_NODE)
        channel = self.channel(nodes[0])
        for number in range(1000):
            channel.queue_declare(f"queue-{number}-{'x' * 200}", durable=True)
        channel.connection.close()
        fleet = self.fleet(nodes[0], [f"device-{number}" for number in range(1000)], "wills", lambda _: True)
        holder = self.device(nodes[0], "holder", True)
        for number in range(200):
            holder.subscribe(f"filters/{number}/+")
            holder.publish(f"retained/{number}", bytes(20_000), retain=True)
        figures = {"mqtt_sessions": 1001, "mqtt_subscriptions": 200, "mqtt_retained_messages": 200}

        def go_round(times):
            for _ in range(times * len(nodes)):
                leader = self.transfer(nodes)
                for node in nodes:
                    wanted = {name: value if node is leader else 0 for name, value in figures.items()}
                    eventually(lambda: {name: node.figure(name) for name in figures} == wanted,  # noqa: B023
                               lambda: {name: node.figure(name) for name in figures})  # noqa: B023
            return sum(map(resident_mib, nodes))

        before = go_round(3)
        # Each epoch reads 4 MB of retained messages alone.
        self.assertLess(go_round(10) - before, 45)
        self.assertEqual(fleet.ended, [])

    def test_a_lost_election_ends_no_connection(self):
        leader, *others = nodes = self.formed("cluster.close_connections_after=never")
        reader, sender = self.device(leader, "reader", True), self.device(leader, will=("news", "a false will", 1))
        reader.subscribe("news", 2)
        channel = self.channel(leader)
        channel.queue_declare("jobs", durable=True)
        channel.basic_publish("", "jobs", "held")
        held = channel.basic_get("jobs")[0]
        for other in others:
            other.freeze()
        leader.says("no longer runs the cluster's services")
        late = sender.client.publish("news", "late", 2)
        time.sleep(0.5)
        self.assertFalse(late.is_published())
        for other in others:
            other.process.send_signal(signal.SIGCONT)
        self.assertEqual(reader.awaits(1), ["late"])
        channel.basic_ack(held.delivery_tag)
        channel.basic_publish("", "jobs", "next")
        self.assertEqual(self.taken(channel, "jobs"), [b"next"])
        self.assertFalse(reader.has_ended or sender.has_ended)
        self.assert_none_has_restarted(nodes)

    def test_a_former_leader_stops_in_order_alone_though_a_client_ignores_the_close(self):
        leader, *others = nodes = self.formed()
        self.channel(leader).queue_declare("own", exclusive=True)
        self.transfer(nodes)
        for other in others:
            other.kill()
        self.assertEqual(leader.stop(), 0, leader.text())

    def test_the_schema_registry_follows_the_shards(self):
        def register(node, number):
            schema = {"type": "fixed", "name": f"f{number}", "size": 1}
            request = urllib.request.Request(
                f"http://{HOST}:{node.ports['http']}/subjects/s{number}/versions",
                json.dumps({"schema": json.dumps(schema)}).encode(), {"Content-Type": "application/json"})
            with contextlib.suppress(OSError):
                return json.load(urllib.request.urlopen(request, timeout=PATIENCE_S))["id"]

        nodes = self.formed()
        ids = []
        for number in range(7):
            self.transfer(nodes)
            ids.append(eventually(lambda: register(nodes[0], number)))  # noqa: B023
        self.assertEqual(ids, list(range(1, 8)))
