# Braid, Apache-2.0.
#
# Each node in a network namespace and on a small volume of its own, with this process as the router between them and as
# their clients: the network is really cut, one way too, and disks are really full.
import ctypes
import itertools
import os
import pathlib
import random
import subprocess
import time
import unittest

from cluster_load import LONG, LoadCase

NEW_MOUNTS, NEW_USERS, NEW_NETWORK = 0x20000, 0x10000000, 0x40000000


def shell(lines):
    subprocess.run(["sh", "-ec", lines], check=True, env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})


def setUpModule():
    """Nothing of what follows is seen outside this process and its children."""
    user, group, unshare = os.getuid(), os.getgid(), ctypes.CDLL(None).unshare
    if unshare(NEW_MOUNTS | NEW_NETWORK) != 0:
        if unshare(NEW_USERS | NEW_MOUNTS | NEW_NETWORK) != 0:
            raise unittest.SkipTest("this machine gives no namespaces")
        for name, text in [("setgroups", "deny"), ("uid_map", f"0 {user} 1"), ("gid_map", f"0 {group} 1")]:
            pathlib.Path("/proc/self", name).write_text(text)
    shell("mount --make-rprivate /; mount -t tmpfs run /run; ip link set lo up; echo 1 > /proc/sys/net/ipv4/ip_forward")


class Cuts(LoadCase):
    def node(self, number, *settings):
        node = super().node(number, *settings, "security.authentication=off", "limits.disk_free_bytes=8MiB",
                            *(f"listeners.{name}.bind=0.0.0.0" for name in ("mqtt", "kafka", "amqp", "http")))
        node.host, node.before_command = f"10.77.{number}.2", ["/sbin/ip", "netns", "exec", f"n{number}"]
        node.address = f"{node.host}:{node.ports['cluster']}"
        node.data.mkdir()
        shell(f"""ip netns add n{number}
                  ip link add to{number} type veth peer name out netns n{number}
                  ip address add 10.77.{number}.1/24 dev to{number}; ip link set to{number} up
                  ip -n n{number} address add {node.host}/24 dev out; ip -n n{number} link set out up; ip -n n{number} link set lo up
                  ip -n n{number} route add default via 10.77.{number}.1
                  mount -t tmpfs -o size=400m,mode=700 data {node.data}""")
        self.addCleanup(shell, f"ip link delete to{number}; ip netns delete n{number}; umount --lazy {node.data}")
        return node

    def cut(self, ways):
        """Packets vanish. The clients go on reaching all."""
        rules = lambda verb: shell("\n".join(f"ip rule {verb} from {a.host} to {b.host} blackhole" for a, b in ways))
        rules("add")
        return lambda: rules("delete")

    def cut_leader(self, nodes, ways_of):
        leader = self.serving(*nodes)
        others = [node for node in nodes if node is not leader]
        heal = self.cut([way for other in others for way in ways_of(leader, other)])
        self.serving(*others)
        return heal

    def isolate_leader(self, nodes):
        return self.cut_leader(nodes, lambda leader, other: [(leader, other), (other, leader)])

    def mute_leader(self, nodes):
        return self.cut_leader(nodes, lambda leader, other: [(leader, other)])

    def deafen_leader(self, nodes):
        return self.cut_leader(nodes, lambda leader, other: [(other, leader)])

    def part_two(self, nodes):
        """The third reaches both."""
        heal = self.cut(list(itertools.permutations(random.sample(nodes, 2))))
        time.sleep(4)
        return heal

    def fill_a_disk(self, nodes):
        victim = random.choice(nodes)
        subprocess.run(["dd", "if=/dev/zero", f"of={victim.data}/filler", "bs=1M"], capture_output=True)
        time.sleep(3)
        (victim.data / "filler").unlink()
        return lambda: victim.runs() or self.start(victim)

    def test_nothing_acknowledged_is_lost_or_doubled(self):
        """`BRAID_RUNS` times 300 s in the long form."""
        harms = [self.isolate_leader, self.mute_leader, self.deafen_leader, self.part_two, self.fill_a_disk]

        def for_300_s():
            until = time.monotonic() + 300
            while time.monotonic() < until:
                yield random.choice([*harms, self.kill, self.pause])

        for _ in range(int(os.environ.get("BRAID_RUNS", 10)) if LONG else 1):
            pause_s = self.under_load(self.formed(*self.SETTINGS), for_300_s() if LONG else random.sample(harms, 3))
            self.doCleanups()
            if LONG:
                self.assertLess(pause_s, 10)
