# Braid, Apache-2.0.
"""Data passes between event loops directly, and a crowd that subscribes at once gets no node fenced."""
import os
import pathlib
import re

import confluent_kafka

from broker import eventually
from cluster_clients import kafka_settings
from cluster_sessions_test import SessionsCase
from tls_case import PATIENCE_S

CLIENTS = 15_000 if os.environ["BRAID_OPTIMIZED"] == "1" else 1500
MIB = 1 << 20


def bytes_read_by_loops(node):
    """Returns what the catalog's loop has read, which starts first, and what the other loops have read together."""
    threads = sorted(pathlib.Path(f"/proc/{node.process.pid}/task").iterdir(), key=lambda thread: int(thread.name))
    first, *others = [int(re.search(r"rchar: (\d+)", (thread / "io").read_text())[1]) for thread in threads
                      if (thread / "comm").read_text().startswith("braid-loop-")]
    return first, sum(others)


class DataLinks(SessionsCase):
    def test_replication_bypasses_the_catalogs_thread_even_between_unlike_nodes(self):
        nodes = self.seeds()
        for loops, node in enumerate(nodes, 1):
            node.settings.append(f"node.loops={loops}")
        self.whole(*self.start(*nodes))
        self.spread(*nodes)
        nodes[0].braid("topic", "create", "bulk", "--partitions", "24")
        before = [bytes_read_by_loops(node) for node in nodes]

        producer = confluent_kafka.Producer(kafka_settings(nodes, enable_idempotence=True))
        for number in range(960):
            producer.produce("bulk", bytes(100_000), partition=number % 24)
        self.assertEqual(producer.flush(2 * PATIENCE_S), 0)

        for node, earlier in zip(nodes, before, strict=True):
            def read_since(node=node, earlier=earlier):
                return [now - then for now, then in zip(bytes_read_by_loops(node), earlier, strict=True)]

            eventually(lambda: read_since()[1] >= 960 * 100_000, read_since)
            self.assertLess(read_since()[0], 8 * MIB)
        self.assertEqual(len(self.kcat(nodes[0], "-C", "-e", "-q", "-t", "bulk", "-f", "%o\\n").split()), 960)


class Crowd(SessionsCase):
    def test_a_crowd_subscribes_at_once_and_no_node_is_fenced(self):
        nodes = self.formed()
        publisher = self.device(nodes[0])
        names = [[f"device-{node.id}-{number}" for number in range(CLIENTS // 3)] for node in nodes]
        fleets = [self.fleet(node, own, lasting=lambda number: number % 2 == 0)
                  for node, own in zip(nodes, names, strict=True)]
        # With this callback Paho only queues a packet. So all requests are written in a fraction of a second.
        for fleet, own in zip(fleets, names, strict=True):
            for client, name in zip(fleet.clients, own, strict=True):
                client.on_socket_register_write = lambda *_: None
                client.subscribe([(f"devices/{name}/#", 1), (f"groups/+/{name}", 1)])
                client.on_socket_register_write = None
        with fleets[0].lock, fleets[1].lock, fleets[2].lock:
            for clients in zip(*(fleet.clients for fleet in fleets), strict=True):
                for client in clients:
                    client.loop_write()
        eventually(lambda: sum(fleet.subscribed for fleet in fleets) == CLIENTS, "every SUBACK")

        for own in names:
            for name in own:
                publisher.client.publish(f"devices/{name}/commands", "on", 1)
        eventually(lambda: all(fleet.received == CLIENTS // 3 for fleet in fleets),
                   lambda: [fleet.received for fleet in fleets], 3 * PATIENCE_S)
        self.assertEqual([fleet.ended for fleet in fleets], [[], [], []])
        for node in nodes:
            self.assertNotIn("fenced", node.text())
