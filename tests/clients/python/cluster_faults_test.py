# Braid, Apache-2.0.
#
# Kills, stops, pauses, lost disks and upgrades under load.
import random

from broker import eventually
from cluster_clients import amqp_channel
from cluster_load import LoadCase


class Faults(LoadCase):
    """Long only: each of these is also in the short form of `Upgrades`, or of cluster_cuts_test.py."""

    def test_nothing_acknowledged_is_lost_or_doubled(self):
        harms = [self.kill, self.stop, self.pause, self.kill_all, self.empty_another] * 8 + [self.kill] * 12
        self.under_load(self.formed(*self.SETTINGS), random.sample(harms, len(harms)))


class Upgrades(LoadCase):
    def restart(self, node, binary):
        self.assertEqual(node.stop(), 0)
        node.binary = binary
        node.launch()

    def test_node_by_node_with_a_way_back_until_the_last(self):
        one, two, three = nodes = self.formed(*self.SETTINGS)
        own, next_one = one.binary, one.binary_of("16 to 17")

        def step(node, binary, version, behind):
            def check():
                node.says("; ready")
                told = lambda status: (status["version"], sorted(status["to_upgrade"]))
                eventually(lambda: told(node.tells("cluster", "status")) == (version, sorted(each.id for each in behind)))

            def upgrade(_):
                self.restart(node, binary)
                return check

            return upgrade

        self.under_load(nodes, [step(one, next_one, 16, [two, three]), step(one, own, 16, []), step(two, next_one, 16, [one, three]),
                                step(three, next_one, 16, [one]), step(one, next_one, 17, []), self.kill_all, self.empty_another])
        self.restart(two, own)
        two.says("there is no way back")

    def test_what_is_new_waits_for_the_last_node(self):
        one, two, three = nodes = self.seeds()
        own, three.binary = three.binary, three.binary_of("02 to 02")
        self.whole(*self.start(*nodes))
        self.assertIn("first upgrade all nodes", one.tries("settings", "set", "cluster.replicas", 5).stderr)
        self.assertIn("first upgrade all nodes", one.tries("node", "drain", two.id, "-y").stderr)
        self.assertIn("first upgrade all nodes", one.tries("topic", "create", "t", "--config", "confluent.value.schema.validation=true").stderr)
        self.assertIn("first upgrade all nodes", one.tries("ban", "add", "--client", "eve").stderr)
        self.assertRaises(Exception, amqp_channel, two)
        two.says("until all nodes are upgraded")
        self.restart(three, own)
        eventually(lambda: two.tells("cluster", "status")["version"] == 16)
        amqp_channel(two).queue_declare("work")
        origin = lambda: {each["setting"]: each["from"] for each in two.braid("settings", "list")["settings"]}["cluster.replicas"]
        eventually(lambda: origin() == "cluster")
