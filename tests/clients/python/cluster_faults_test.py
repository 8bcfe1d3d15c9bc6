# Braid, Apache-2.0.
#
# Kills, stops, pauses, lost disks and upgrades under load.
import random

from cluster_load import LoadCase


class Faults(LoadCase):
    """Long only: each of these is also in the short form of `Upgrades`, or of cluster_cuts_test.py."""

    def test_nothing_acknowledged_is_lost_or_doubled(self):
        harms = [self.kill, self.stop, self.pause, self.kill_all, self.empty_another] * 8 + [self.kill] * 12
        self.under_load(self.formed(*self.SETTINGS), random.sample(harms, len(harms)))


class Upgrades(LoadCase):
    def test_one_stop_of_all_nodes_loses_nothing_under_load(self):
        one, two, _ = nodes = self.formed(*self.SETTINGS)
        own, version = one.binary, one.status()["version"]
        next_one = one.binary_of(version + 1)

        def upgrade(_):
            for node in nodes:
                self.assertEqual(node.stop(), 0)
                node.binary = next_one
            self.start(*nodes)
            return lambda: None

        self.under_load(nodes, [upgrade, self.stop, self.kill_all, self.empty_another])
        self.assertEqual((one.status()["version"], one.status()["to_upgrade"]), (version + 1, []))
        self.assertEqual(two.stop(), 0)
        two.binary = own
        two.launch()
        two.ends_with("was last used by a newer release")
