# Braid, Apache-2.0.
#
# Kills, stops, pauses, lost disks and upgrades under load.
import random
import shutil

from broker import eventually
from cluster_clients import amqp_channel
from cluster_load import LONG, LoadCase


class Faults(LoadCase):
    def kill_all(self, nodes):
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.kill()
        self.start(*nodes)
        return lambda: None

    def empty_another(self, nodes):
        victim = random.choice([node for node in nodes if node is not self.serving(*nodes)])
        victim.empty()
        return lambda: self.start(victim)

    def test_nothing_acknowledged_is_lost_or_doubled(self):
        harms = [self.kill, self.stop, self.pause, self.kill_all, self.empty_another]
        harms = harms * 8 + [self.kill] * 12 if LONG else harms
        self.under_load(self.formed(*self.SETTINGS), random.sample(harms, len(harms)))


class Upgrades(LoadCase):
    def binary_of(self, node, versions):
        """A copy that calls itself another version (cluster/nodes/traits.cpp)."""
        words = b" are the versions between Braid's nodes"
        with open(node.binary, "rb") as own:
            before, _, behind = own.read().partition(words)
        copy = node.directory / versions
        copy.write_bytes(before[:-len(versions)] + versions.encode() + words + behind)
        shutil.copymode(node.binary, copy)
        return copy

    def restart(self, node, binary):
        self.assertEqual(node.stop(), 0)
        node.binary = binary
        node.launch()

    def test_node_by_node_with_a_way_back_until_the_last(self):
        one, two, three = nodes = self.formed(*self.SETTINGS)
        own, next_one = one.binary, self.binary_of(one, "04 to 05")

        def step(node, binary, version, behind):
            def check():
                node.says("; ready")
                told = lambda status: (status["version"], sorted(status["to_upgrade"]))
                eventually(lambda: told(node.braid("cluster", "status")) == (version, sorted(each.id for each in behind)))

            def upgrade(_):
                self.restart(node, binary)
                return check

            return upgrade

        self.under_load(nodes, [step(one, next_one, 4, [two, three]), step(one, own, 4, []), step(two, next_one, 4, [one, three]),
                                step(three, next_one, 4, [one]), step(one, next_one, 5, [])])
        self.restart(two, own)
        two.says("there is no way back")

    def test_what_is_new_waits_for_the_last_node(self):
        one, two, three = nodes = self.seeds()
        own, three.binary = three.binary, self.binary_of(three, "02 to 02")
        self.whole(*self.start(*nodes))
        self.assertIn("first upgrade all nodes", one.tries("settings", "set", "cluster.replicas", 5).stderr)
        self.assertIn("first upgrade all nodes", one.tries("node", "drain", two.id, "-y").stderr)
        self.assertIn("first upgrade all nodes", one.tries("ban", "add", "--client", "eve").stderr)
        self.assertRaises(Exception, amqp_channel, two)
        two.says("until all nodes are upgraded")
        self.restart(three, own)
        eventually(lambda: two.braid("cluster", "status")["version"] == 4)
        amqp_channel(two).queue_declare("work")
        origin = lambda: {each["setting"]: each["from"] for each in two.braid("settings", "list")["settings"]}["cluster.replicas"]
        eventually(lambda: origin() == "cluster")
