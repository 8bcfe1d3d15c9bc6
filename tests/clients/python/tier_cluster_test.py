# Braid, Apache-2.0.
#
# What a cluster has to mind when logs begin later than their producers.
import itertools
import socket

import confluent_kafka
from kafka.record import MemoryRecordsBuilder
from proton import Delivery, Message, symbol, ulong

from broker import HOST, eventually
from cluster_clients import amqp_channel
from extension_case import loading
from kafka_requests import ask, found
from proton_client import ProtonClients, drained, filtered
from tier_case import HASTY, TIERED, TierCase, values
from tls_case import PATIENCE_S


class Copies(TierCase):
    def ask(self, node, request, version, **fields):
        with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
            return ask(connection, request, version, **fields)

    def write(self, node, topic, sequence):
        """Two records of the one producer: the error, and where they are."""
        batch = MemoryRecordsBuilder(2, 0, 1024, producer_id=self.producer, producer_epoch=0, base_sequence=sequence)
        for value in (b"a", b"b"):
            batch.append(None, None, value)
        batch.close()
        answer = self.ask(node, "Produce", 7, name=topic, index=0, records=bytes(batch.buffer()), acks=-1,
                          timeout_ms=1000 * PATIENCE_S, transactional_id=None)
        return found(answer, "error_code")[0], found(answer, "base_offset")[0]

    def test_a_new_replica_knows_retries_of_batches_that_it_never_had(self):
        self.nodes = self.formed(self.stores, *HASTY, "cluster.spread_leaders=false")
        leader = self.serving(*self.nodes)
        self.producer = self.ask(leader, "InitProducerId", 1, transactional_id=None, transaction_timeout_ms=1000).producer_id
        starts = {"tiered": None, "emptied": 4, "cut": 3}
        for topic, start in starts.items():
            self.create(topic, {} if start else TIERED)
            self.assertEqual([self.write(leader, topic, sequence) for sequence in (0, 2)], [(0, 0), (0, 2)])
            if start:
                for each in self.admin().delete_records([confluent_kafka.TopicPartition(topic, 0, start)]).values():
                    each.result()
        self.produce("tiered", values(0, 10))
        self.wait_until_cold("tiered")
        new = next(node for node in self.nodes if node is not leader)
        new.empty()
        self.start(new)
        self.whole(*self.nodes)
        for is_killed in (False, True):
            if is_killed:
                new.kill()
                self.start(new)
                self.whole(*self.nodes)
            eventually(lambda: leader.tries("partition", "transfer", new.id, "--yes").returncode == 0)
            self.serving(new)
            eventually(lambda: self.write(new, "tiered", 0)[0] != 6, "it has left off saying NOT_LEADER_OR_FOLLOWER")
            for topic, start in starts.items():
                self.assertEqual(self.offset(topic, -4), start or 14)
                self.assertEqual([self.write(new, topic, sequence) for sequence in (0, 2)], [(0, 0), (0, 2)], topic)
        self.assertEqual([self.write(new, topic, 4) for topic in starts], [(0, 14), (0, 4), (0, 4)])
        self.assertReads("tiered", [b"a", b"b"] * 2 + values(0, 10) + [b"a", b"b"])


class AnyNode(TierCase, ProtonClients):
    def test_clients_of_each_node_read_cold_records_whichever_leads(self):
        self.nodes = self.formed(self.stores, *HASTY, "cluster.spread_leaders=false")
        records = values(0, 600)
        self.create("t")
        self.produce("t", records)
        self.wait_until_cold("t")
        for leader in self.nodes:
            eventually(lambda: leader.tries("partition", "transfer", leader.id, "--yes") and leader.leads())
            self.whole(*self.nodes)
            entrance = self.nodes[self.nodes.index(leader) - 1]
            self.assertReads("t", records, bootstrap_servers=f"{entrance.host}:{entrance.ports['kafka']}")
            channel = amqp_channel(entrance)
            channel.basic_qos(prefetch_count=600)
            stream = channel.consume("t", arguments={"x-stream-offset": "first"}, inactivity_timeout=PATIENCE_S)
            self.assertTrue([body for _, _, body in itertools.islice(stream, 600)] == records)
            channel.connection.close()
            connection = self.proton(f"amqp://{HOST}:{entrance.ports['amqp']}")
            receiver = connection.create_receiver("/queues/t", 400, options=filtered(offset=ulong(200)))
            self.assertTrue([bytes(receiver.receive(PATIENCE_S).body) for _ in range(400)] == records[200:])
            connection.close()
            self.assertGreater(self.figure(leader, 'tier_got_bytes_total{topic="t"}'), 600000)


class OnceInMemory(TierCase):
    def test_its_reserved_offsets_keep_no_objects_of_other_topics(self):
        self.nodes = self.formed(self.stores, *HASTY)
        self.create("other", {"storage": "object"})
        self.create("t", {"durability": "memory"})
        for config in ({"durability": "sync"}, {"storage": "object"}):
            self.produce("t", values(0, 1))
            self.configure("t", config)
        self.produce("t", values(0, 1))
        self.killed(self.nodes)
        self.offset("t", -1)
        self.produce("other", values(0, 1))
        eventually(lambda: not self.keys_with("ahead"))
