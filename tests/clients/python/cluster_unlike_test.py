# Braid, Apache-2.0.
#
# Nodes that are not alike: what one has acknowledged, its successor keeps (docs/cluster.md, "Shared settings").
import os
import pathlib
import time

from broker import eventually
from cluster_clients import ShardsCase
from mqtt_puppets import PahoPython


class Unlike(ShardsCase):
    def with_others(self, *settings):
        """The data node, and two with these."""
        first, *others = nodes = self.seeds("cluster.spread_leaders=false")
        for node in others:
            node.settings += settings
        self.whole(*self.start(*nodes))
        self.serving(first)
        return nodes

    def paho(self, node, *name, **options):
        client = PahoPython(node.ports["mqtt"], *name, **options)
        self.addCleanup(client.close)
        return client

    def test_a_successor_with_less_memory_keeps_all_sessions(self):
        first, *_ = nodes = self.with_others("limits.memory_budget_bytes=16MiB")
        names = [f"device-{number}" for number in range(20)]
        for name in names:
            device = self.paho(first, name, lasting=True)
            device.client.subscribe([("all", 1), *((f"{name}/{i}/" + "x" * 1000, 1) for i in range(400))])
            self.assertEqual(device.answer(), 1)
            device.close()
        self.assertEqual(self.paho(first).publish("all", "kept"), 0)
        _, successor = self.killed(nodes)
        for name in names:
            device = self.paho(successor, name, lasting=True)
            self.assertTrue(device.resumed, name)
            self.assertEqual(device.next(), ("all", "kept"))
        successor.says("all stay")

    def test_a_successor_lets_retained_messages_expire_by_the_clusters_setting(self):
        first, *_ = nodes = self.with_others("mqtt.retained_expiry=1s")
        self.paho(first).publish("state/lamp", "on", retain=True)
        time.sleep(1)
        _, successor = self.killed(nodes)

        reader = self.paho(successor)
        reader.subscribe("state/+")
        self.assertEqual(reader.next(), ("state/lamp", "on"))
        successor.braid("settings", "set", "mqtt.retained_expiry", "1s")
        reader = self.paho(successor)
        reader.subscribe("state/+")
        reader.publish("state/lamp", "", retain=True)  # It cannot overtake the retained message of its own topic.
        self.assertEqual(reader.until(""), [])

    def test_what_cannot_be_shared_is_compared(self):
        probe = pathlib.Path(os.environ["BRAID_BINARY"]).parent / "examples" / "probe.so"
        settings = (f"extensions=[{probe}]", "limits.memory_budget_bytes=32MiB", "mqtt.session_durability=os")
        first, *_ = nodes = self.with_others(*settings)
        told = lambda: [sentence.split()[3] for sentence in first.status()["differences"]]
        eventually(lambda: told() == [setting.split("=")[0] + ":" for setting in settings], told)
        first.says("nodes differ in extensions")
        self.assertEqual(first.stop(), 0)
        first.settings += settings
        self.start(first)
        self.whole(*nodes)
        eventually(lambda: not any(node.status()["differences"] for node in nodes))

    def test_a_store_that_is_each_machines_own_directory_is_found_out(self):
        nodes = self.seeds("tier.stores=[{name: old, kind: directory, url: /proc/self/cwd/old}]")
        first, _, third = nodes = sorted(nodes, key=lambda node: node.id)
        for node, machine in zip(nodes, (first, first, third)):
            (machine.directory / "old").mkdir(exist_ok=True)
            node.before_command = ["env", "-C", str(machine.directory)]
        self.whole(*self.start(*nodes))
        first.says("which directory they have at /proc/self/cwd/old: 1, 2 against 3")
        self.assertEqual(third.stop(), 0)
        third.before_command = first.before_command
        self.start(third)
        eventually(lambda: not first.status()["differences"])

    def test_a_node_without_a_port_for_kafka_leads_only_for_want_of_others(self):
        first, second, _ = nodes = self.with_others("listeners.kafka.enabled=false")
        self.fill(first, "orders", ["kept"])
        self.assertIn("lacks a Kafka listener", first.tries("partition", "transfer", second.id, "-y").stderr)
        self.killed(nodes)[1].says("lacks a Kafka listener")
        self.serving(*self.start(first))
        self.whole(*nodes)
        self.assertEqual(self.records(first, "orders"), ["kept"])
