# Braid, Apache-2.0.
"""With default settings the nodes lead equal shares of all shards, and a node that stops hands its own over first."""
import collections
import time

import paho.mqtt.client as paho

from broker import HOST, eventually
from cluster_queues_test import Acknowledging, Counter
from cluster_state_shards_test import StateShardsCase, coordinator, leaders, request


class Balancer(StateShardsCase):
    def await_even(self, nodes):
        def counts():
            return collections.Counter(leaders(nodes[0]))

        eventually(lambda: all(83 <= counts()[node.id] <= 87 for node in nodes), counts)
        eventually(lambda: request(nodes[0], "GET", "cluster/moves")[1] == {"moves": []})

    def test_each_node_leads_a_third_and_coordinates_groups(self):
        nodes = self.formed()
        self.await_even(nodes)
        for node in nodes:
            self.assertEqual({coordinator(node, f"group-{number}") for number in range(40)}, {1, 2, 3})

    def test_the_overview_counts_the_sessions_of_all_leaders(self):
        nodes = self.formed("mqtt.sys_interval=off")
        self.await_even(nodes)
        for number in range(12):
            device = self.device(nodes[1], f"device-{number}", True)
            device.subscribe(f"orders/{number}")
            device.publish(f"state/{number}", "on", retain=True)
        for node in nodes:
            counts = request(node, "GET", "overview")[1]["counts"]
            self.assertEqual([counts[name] for name in ("sessions", "subscriptions", "retained")], [12] * 3)

    def test_a_dry_run_shows_what_a_rebalance_then_moves(self):
        nodes = self.formed()
        self.await_even(nodes)
        usual = leaders(nodes[0])
        dry_run = ("cluster", "rebalance", "--dry-run")
        self.assertEqual(nodes[1].braid(*dry_run), {"moves": []})
        moved = self.place(nodes, lambda: nodes[2], range(100, 160))
        wanted = [(shard, nodes[2].id, usual[shard]) for shard in moved if usual[shard] != nodes[2].id]
        for node in nodes:
            eventually(lambda node=node: wanted == [(each["shard"], each["leader"], each["next_leader"])
                                                    for each in node.braid(*dry_run)["moves"]])
        self.assertEqual({leaders(nodes[0])[shard] for shard in moved}, {nodes[2].id})
        nodes[1].braid("cluster", "rebalance")
        eventually(lambda: leaders(nodes[0]) == usual)

    def test_a_rolling_restart_disconnects_only_the_clients_of_the_node_that_stops(self):
        nodes = self.formed()
        names = self.bound_queues(self.channel(nodes[0]), 6)
        for stopping in nodes:
            self.await_even(nodes)
            one, two = (node for node in nodes if node is not stopping)
            reasons = self.disconnection_reasons(stopping)
            readers = [self.device(two, f"reader-{stopping.id}-{number}", True) for number in range(6)]
            for reader in readers:
                reader.subscribe(f"count/{stopping.id}")
            channel = self.channel(two)
            consumers = [Acknowledging(channel, name) for name in names]
            counter, writer = Counter(one, "all"), self.device(one)
            topic = f"count/{stopping.id}"
            with self.pumping(channel.connection), self.counting(writer, topic, 1, pause_s=0.02) as sent:
                time.sleep(0.5)
                self.assertEqual(stopping.stop(), 0)
                self.assertNotIn(stopping.id, leaders(one)[1:])
                self.start(stopping)
                eventually(lambda one=one: one.braid("cluster", "status")["leaders_to_move"] > 0, pause_s=0.02)
                self.await_even(nodes)
                confirmed = counter.finish()
            self.assertEqual((reasons, counter.problems), (["Server shutting down"], []))
            for reader in readers:
                self.assertEqual(reader.awaits(len(sent)), [str(number) for number in range(len(sent))])
                self.assertFalse(reader.has_ended)
            for consumer in consumers:
                consumer.wait(len(confirmed))
                self.assertEqual(consumer.bodies(), confirmed)
            channel.connection.close()

    def disconnection_reasons(self, node):
        reasons, accepted = [], []
        client = paho.Client(protocol=paho.MQTTv5, reconnect_on_failure=False)
        client.on_connect = lambda *_: accepted.append(True)
        client.on_disconnect = lambda _, __, reason, properties=None: reasons.append(str(reason))
        client.connect(HOST, node.ports["mqtt"])
        client.loop_start()
        self.addCleanup(client.loop_stop)
        eventually(lambda: accepted)
        return reasons
