# Braid, Apache-2.0.
#
# Work for seconds that comes all at once, by whatever way it gets to the data node: the catalog's changes pass it, and so
# the cluster does not take that node for dead.
import concurrent.futures
import os
import random
import re
import resource
import ssl
import time

import confluent_kafka
from proton import Described, symbol

import amqp10_wire
import greedy_clients as greedy
from broker import HOST
from cluster_clients import kafka_settings
from cluster_floods_test import FloodCase, next_answer, request
from greedy_clients import packet, text


class Crowds(FloodCase):
    HAS_TLS = True

    def setUp(self):
        super().setUp()
        _, self.most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (self.most_files, self.most_files))
        self.data, self.other, _ = self.formed("cluster.spread_leaders=false", "node.loops=1")

    def tearDown(self):
        self.assertFalse("no longer runs the cluster's services" in self.data.text(), "the data node was deposed")
        turns = dict(re.findall(r'loop_turn_seconds_bucket{clock="cpu",le="(.*)"} (.*)', self.data.metrics()))
        if os.environ["BRAID_OPTIMIZED"] == "1":
            self.assertEqual(turns["0.262144"], turns["+Inf"], "a turn has worked for over a quarter of a second")

    def change_catalog(self):
        self.other.braid("topic", "create", "meanwhile")
        self.other.braid("acl", "allow", "user:somebody", "read", "topic:meanwhile")

    def crowd(self, protocol, count, tls=False):
        context = ssl.create_default_context(cafile=self.data.authority.certificate)
        for _ in range(min(count, self.most_files - 400)):
            client = greedy.connect((self.data.tls_ports if tls else self.data.ports)[protocol])
            client.settimeout(greedy.ANSWER_S)
            yield self.enterContext(context.wrap_socket(client, server_hostname=HOST) if tls else client)

    def subscribers(self, count, tls=False, of="all"):
        for client in self.crowd("mqtt", count, tls):
            greedy.exchange(client, packet(0x10, text("MQTT") + bytes([4, 2, 0, 0]) + text("")), 4)
            greedy.subscribe(client, [of])
            yield client

    def test_batches_that_take_every_thread_to_compress(self):
        self.data.braid("topic", "create", "t", "--config", "compression.type=zstd", "--config", "compression.zstd.level=19")
        value = bytes(random.choices(b"abcd", k=900_000))
        producers = [confluent_kafka.Producer(kafka_settings([self.data])) for _ in range(16)]
        for producer in producers:
            producer.list_topics("t")
        for producer in producers:
            producer.produce("t", value)
        time.sleep(0.3)
        self.change_catalog()
        self.assertEqual({producer.flush(greedy.ANSWER_S) for producer in producers}, {0})

    def fan_out(self, clients, size):
        message = packet(0x30, text("all") + random.randbytes(size))
        greedy.exchange(clients[0], message, 0)
        self.change_catalog()
        self.assertTrue(all(greedy.receive(client, len(message)) == message for client in clients))

    def test_a_large_message_for_many(self):
        self.fan_out(list(self.subscribers(500)), 2_500_000)

    def test_a_large_message_for_many_over_tls(self):
        self.fan_out(list(self.subscribers(1000, tls=True)), 1_000_000)

    def test_thousands_of_sessions_that_are_ready_beside_a_flood(self):
        clients, flooders = list(self.subscribers(5000)), list(self.subscribers(200, of="nothing"))
        message, ping, rounds = packet(0x30, text("all") + b"x"), packet(0xC0, b""), 40
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for number in range(rounds):
                for flooder in flooders:
                    flooder.setblocking(False)
                    greedy.send(flooder, ping * 20_000)
                clients[0].sendall(message)
                time.sleep(0.1)
                if number == 5:
                    changing = pool.submit(self.change_catalog)
            changing.result()
        self.assertEqual(greedy.receive(clients[-1], rounds * len(message)), rounds * message)

    def test_requests_that_tls_has_decrypted_already(self):
        clients, api_versions, each = list(self.crowd("kafka", 500, tls=True)), request(18, 0, b""), 800
        for client in clients:
            client.sendall(api_versions * each)
        self.change_catalog()
        for client in clients:
            greedy.exchange(client, b"", (4 + len(next_answer(client))) * (each - 1))

    def test_selectors_that_take_long(self):
        self.data.braid("topic", "create", "t")
        self.fill(self.data, "t", ['{"a": "%s"}' % ("a" * 2000)] * 10 + ['{"a": "b"}'])
        filters = {"apache.org:selector-filter:string": " OR ".join(["upper(payload.a) LIKE '%B%'"] * 100), "rabbitmq:stream-offset-spec": "first"}
        attach = amqp10_wire.receiver(0, "/queues/t", filters={symbol(name): Described(symbol(name), value) for name, value in filters.items()})
        wires = [amqp10_wire.Wire((HOST, self.data.ports["amqp"]), amqp10_wire.opening() + attach) for _ in range(600)]
        for wire in wires:
            self.addCleanup(wire.close)
            wire.expect("attach")
        for wire in wires:
            wire.send(amqp10_wire.flow(0, 0, 100))
        self.change_catalog()
        for wire in wires:
            wire.expect("transfer")
