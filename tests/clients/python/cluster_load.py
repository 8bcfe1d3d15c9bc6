# Braid, Apache-2.0.
#
# A test does harm to the nodes while real clients are at work (cluster_witnesses.py); afterwards all that was
# acknowledged to them is looked for.
import collections
import contextlib
import random
import signal
import statistics
import time

from broker import eventually
from cluster_clients import ShardsCase
from cluster_witnesses import LONG, Witnesses


class LoadCase(ShardsCase):
    SETTINGS = ("storage.file_bytes=8MiB", "storage.checkpoint_interval=2s", "mqtt.max_queued_messages=1000000")
    waits_for_healing = ()  # clients that cannot go on before

    def under_load(self, nodes, harms):
        """Each harm is a function of the nodes that returns how to heal it. Returns each client's longest pause."""
        load, pauses = Witnesses(self, nodes), collections.defaultdict(list)
        self.go_on(load)
        for harm in harms:
            began = time.monotonic()
            with self.noting(harm.__name__, nodes):
                heal = harm(nodes)
                self.go_on(load, self.waits_for_healing)
                heal()
                self.whole(*nodes)
                if LONG:  # a pause that healing makes counts for this harm
                    self.go_on(load)
            for name, pause_s in load.longest_pauses(began).items():
                pauses[harm.__name__, name].append(pause_s)
        print("\nsteps:", {name: len(times) for name, times in load.steps.items()})
        for (harm, name), all in sorted(pauses.items()):
            print(f"{harm}, {name}: paused for {statistics.median(all):.2f} s, at worst {max(all):.2f} s of {len(all)}")
        with self.noting("the end", nodes):
            load.check()
        return {name: max(max(all) for (_, its), all in pauses.items() if its == name) for name in load.steps}

    def go_on(self, load, but=()):
        """Waits until each client has got something through that it cannot have had on its way."""
        began = time.monotonic()
        stuck = lambda: [name for name in load.stuck_since(began) if not name.startswith(but)]
        said = lambda: list(load.consumer_said) if "librdkafka reads" in stuck() else []
        eventually(lambda: load.failures or not stuck(), lambda: "\n".join([f"{stuck()} stand still", *said()]), 120, 0.1)
        self.assertEqual(load.failures, [])

    @contextlib.contextmanager
    def noting(self, moment, nodes):
        try:
            yield
        except AssertionError as failure:
            failure.add_note(f"at {moment}:\n" + "\n".join(f"node {node.id}:\n{node.text()[-4000:]}" for node in nodes))
            raise

    def kill(self, nodes):
        leader = self.serving(*nodes)
        leader.kill()
        return lambda: self.start(leader)

    def stop(self, nodes):
        leader = self.serving(*nodes)
        self.assertEqual(leader.stop(), 0)
        return lambda: self.start(leader)

    def pause(self, nodes):
        leader = self.serving(*nodes)
        leader.freeze()
        self.serving(*(node for node in nodes if node is not leader))
        leader.process.send_signal(signal.SIGCONT)
        return lambda: None

    def kill_all(self, nodes):
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.kill()
        self.start(*nodes)
        return lambda: None

    def another(self, nodes):
        """Than the data node. It leads partitions too."""
        return random.choice([node for node in nodes if node is not self.serving(*nodes)])

    def kill_another(self, nodes):
        victim = self.another(nodes)
        victim.kill()
        return lambda: self.start(victim)

    def empty_another(self, nodes):
        victim = self.another(nodes)
        victim.empty()
        return lambda: self.start(victim)
