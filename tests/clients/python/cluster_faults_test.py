# Braid, Apache-2.0.
#
# Kills, stops, pauses, lost disks and upgrades under load.
import os
import random

from broker import eventually
from cluster_load import LoadCase


class Faults(LoadCase):
    """Long only: each of these is also in the short form of `Upgrades`, or of cluster_cuts_test.py."""

    def test_nothing_acknowledged_is_lost_or_doubled(self):
        harms = [self.kill, self.stop, self.pause, self.kill_all, self.empty_another] * 8 + [self.kill] * 12
        self.under_load(self.formed(*self.SETTINGS), random.sample(harms, len(harms)))


class Upgrades(LoadCase):
    def restart_with(self, binary, node, nodes, check):
        """Returns a harm that follows docs/cluster/upgrade.md for one node."""
        def replace_binary(_):
            self.assertEqual(node.stop(), 0)
            node.binary = binary

            def start():
                self.start(node)
                eventually(lambda: node.probe("/readyz?in_sync") == 200, node.text)
                for each in nodes:
                    eventually(lambda each=each: check(each.status()), each.status)

            return start

        return replace_binary

    def test_a_rolling_upgrade_and_a_rollback_lose_nothing_under_load(self):
        nodes = self.formed(*self.SETTINGS)
        one, two, three = random.sample(nodes, 3)
        own, version = one.binary, one.status()["version"]
        next_one = one.binary_of(version, version + 1, os.environ["BRAID_NEXT_BINARY"])

        def step(binary, node, in_use, *to_upgrade):
            expected = (in_use, sorted(each.id for each in to_upgrade))
            return self.restart_with(binary, node, nodes, lambda it: (it["version"], sorted(it["to_upgrade"])) == expected)

        upgrade_two = [step(next_one, one, version, two, three), step(next_one, two, version, three)]
        roll_back = [step(own, one, version, one, three), step(own, two, version)]
        self.under_load(nodes, [*upgrade_two, self.kill, *roll_back, *upgrade_two, step(next_one, three, version + 1),
                                self.kill_all, self.empty_another])

        # After the last node there is no way back, neither with the directory nor without it.
        self.assertEqual(two.stop(), 0)
        two.binary = own
        two.launch()
        two.ends_with("has been upgraded by a newer release")
        two.empty()
        two.launch()
        two.says(f"the cluster has been upgraded to version {version + 1}")
        self.assertEqual(one.status()["version"], version + 1)
        two.kill()
        two.binary = next_one
        self.start(two)
        self.whole(*nodes)
