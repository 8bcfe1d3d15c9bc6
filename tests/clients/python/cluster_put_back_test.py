# Braid, Apache-2.0.
#
# A node comes back from a snapshot of its running machine, or its journals do (docs/cluster.md). Real processes.
import shutil
import signal

from broker import eventually
from cluster_clients import ShardsCase


def snapshot(node, part=""):
    """What puts it back, and leaves the node down."""
    node.freeze()
    copy = shutil.copytree(node.data / part, node.directory / "snapshot")
    node.process.send_signal(signal.SIGCONT)

    def put_back():
        node.kill()
        shutil.rmtree(node.data / part)
        copy.rename(node.data / part)

    return put_back


class PutBack(ShardsCase):
    def test_a_node_that_is_put_back_while_the_catalog_is_quiet_makes_no_majority_with_one_that_lags(self):
        def fill_until_marked(node):
            def votes():
                self.fill(gone, "kept", ["meanwhile"])
                return (node.data / "catalog.votes").read_bytes()

            seen = set()  # a write that is under way shows two contents
            eventually(lambda: seen.add(votes()) or len(seen) > 4, f"node {node.id} notes how far all have come", pause_s=0.2)

        gone, forgetful, lagging = nodes = self.formed("cluster.spread_leaders=false")
        self.fill(gone, "kept", ["before"])
        put_back = snapshot(forgetful)
        fill_until_marked(forgetful)
        fill_until_marked(lagging)
        lagging.kill()
        self.fill(gone, "kept", ["acknowledged"])
        gone.kill()
        put_back()
        forgetful.launch()
        lagging.launch()
        forgetful.says("restored from an old copy")
        self.assertFalse(forgetful.leads() or lagging.leads())
        self.start(gone)
        self.assertIn("acknowledged", self.records(self.serving(*self.whole(*nodes)), "kept"))

    def test_a_node_whose_journals_are_put_back_fetches_what_it_has_forgotten(self):
        one, two, three = nodes = self.formed("cluster.spread_leaders=false")
        self.fill(one, "kept", ["before"])
        two.has_written("before")
        put_back = snapshot(two, "journal")
        for value in ("forgotten", "another"):  # with the second written, the first is acknowledged
            self.fill(one, "kept", [value])
            two.has_written(value)
        put_back()
        self.start(two)
        two.has_written("forgotten")
        self.whole(*nodes)
        three.kill()
        self.fill(one, "kept", ["after"])
        self.assertEqual(self.records(two, "kept"), ["before", "forgotten", "another", "after"])

    def test_two_nodes_whose_logs_contradict_each_other_are_not_well_until_one_is_emptied(self):
        """The first votes alone, so it goes on from its old journals, and the second has entries that it has forgotten."""
        def problems(node):
            return (node.status() or {"problems": ["it starts anew"]})["problems"]

        def are_together():
            return not problems(one) and not problems(two) and "braid_shards_followed 256" in two.metrics()

        one, = self.start(self.node(1, "cluster.spread_leaders=false"))
        self.fill(one, "kept", ["before"])
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        eventually(are_together, pause_s=0.1)
        put_back = snapshot(one, "journal")
        for value in ("forgotten", "another", "a third"):  # each tells that those before are committed
            self.fill(one, "kept", [value])
            two.has_written(value)
        put_back()
        one.launch()
        eventually(lambda: one.probe("/healthz") == 503 and "contradict" in str(problems(one)), one.status)
        two.empty()
        self.start(two)
        eventually(are_together, one.status, pause_s=0.1)
