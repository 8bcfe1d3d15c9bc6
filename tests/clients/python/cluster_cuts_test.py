# Braid, Apache-2.0.
#
# Each node in a network namespace and on a small volume of its own, with this process as the router between them and as
# their clients: the network is really cut, one way too, and disks are really full.
import contextlib
import errno
import functools
import itertools
import json
import os
import random
import re
import socket
import subprocess
import time
import unittest

import kafka_requests
from broker import eventually
from cluster_clients import PERSISTENT, amqp_channel
from cluster_load import LoadCase
from cluster_witnesses import CACHE, CLIENTS, LONG, Witnesses, programs
from kafka_requests import ask
from namespaces import enter_namespaces, shell
from secured import Mqtt
from tls_case import PATIENCE_S

NOT_COORDINATOR = 16


def refuses_kafka(node):
    with socket.socket() as connection:
        return connection.connect_ex((node.host, node.ports["kafka"])) == errno.ECONNREFUSED


def setUpModule():
    programs()  # while their libraries can still be fetched
    enter_namespaces()


class CutsCase(LoadCase):
    def node(self, number, *settings):
        node = super().node(number, "limits.disk_free_bytes=8MiB", *settings, "security.authentication=off",
                            *(f"listeners.{name}.bind=0.0.0.0" for name in ("mqtt", "kafka", "amqp", "http")))
        node.host, node.before_command = f"10.77.{number}.2", ["/sbin/ip", "netns", "exec", f"n{number}"]
        node.address = f"{node.host}:{node.ports['cluster']}"
        node.data.mkdir()
        shell(f"""ip netns add n{number}
                  ip link add to{number} type veth peer name out netns n{number}
                  ip address add 10.77.{number}.1/24 dev to{number}; ip link set to{number} up
                  ip -n n{number} address add {node.host}/24 dev out; ip -n n{number} link set out up; ip -n n{number} link set lo up
                  ip -n n{number} route add default via 10.77.{number}.1
                  mount -t tmpfs -o size=200m,mode=700 data {node.data}""")
        self.addCleanup(shell, f"ip link delete to{number}; ip netns delete n{number}")
        return node

    def cut(self, ways):
        """Packets vanish. The clients go on reaching all."""
        rules = lambda verb: shell("\n".join(f"ip rule {verb} from {a.host} to {b.host} blackhole" for a, b in ways))
        rules("add")
        heal = functools.cache(lambda: rules("delete"))
        self.addCleanup(heal)  # or a run that fails would take the next ones with it
        return heal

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

    def isolate_another(self, nodes):
        victim = self.another(nodes)
        heal = self.cut([way for way in itertools.permutations(nodes, 2) if victim in way])
        time.sleep(3)
        return heal

    def part_two(self, nodes):
        """The third reaches both."""
        heal = self.cut(list(itertools.permutations(random.sample(nodes, 2))))
        time.sleep(4)
        return heal

    def unplug_leader(self, nodes):
        """From its clients too, who find out by their time-outs."""
        leader = self.serving(*nodes)
        rule = lambda verb: shell(f"ip -n n{leader.id} rule {verb} iif lo to 10.77.0.0/16 blackhole")
        rule("add")
        self.serving(*(node for node in nodes if node is not leader))
        return lambda: rule("delete")

    def fill_disk(self, victim):
        said = len(victim.text())
        subprocess.run(["dd", "if=/dev/zero", f"of={victim.data}/filler", "bs=1M"], capture_output=True)
        eventually(lambda: re.search("publishers are blocked|disk error", victim.text()[said:]), "the node finds its disk full")
        time.sleep(2 if LONG else 0.5)
        (victim.data / "filler").unlink()

        def heal():
            eventually(lambda: not victim.runs() or victim.probe("/readyz") == 200, "it goes on, or ends")
            victim.runs() or self.start(victim)

        return heal

    def fill_leaders_disk(self, nodes):
        return self.fill_disk(self.serving(*nodes))

    def fill_another_disk(self, nodes):
        return self.fill_disk(self.another(nodes))


class Cuts(CutsCase):
    LONGER_S = {"kafkajs reads": 30}  # by its own timers: docs/cluster.md says which

    def for_300_s(self):
        """Round after round of all harms, from when the first is asked for."""
        until = time.monotonic() + 300
        harms = [self.kill, self.stop, self.pause, self.isolate_leader, self.mute_leader, self.deafen_leader, self.part_two,
                 self.kill_another, self.isolate_another, self.fill_leaders_disk, self.fill_another_disk]
        rounds = itertools.chain.from_iterable(random.sample(harms, len(harms)) for _ in itertools.count())
        yield from itertools.takewhile(lambda _: time.monotonic() < until, rounds)

    def test_nothing_acknowledged_is_lost_or_doubled(self):
        """`BRAID_RUNS` times 300 s in the long form; else a harm of each kind."""
        if not LONG:
            cut = random.choice([self.isolate_leader, self.mute_leader, self.deafen_leader, self.part_two])
            harms = [self.kill, self.pause, cut, random.choice([self.fill_leaders_disk, self.fill_another_disk])]
            self.under_load(self.formed(*self.SETTINGS), random.sample(harms, len(harms)))
        for run in range(int(os.environ.get("BRAID_RUNS", 10)) if LONG else 0):
            with self.subTest(run=run):
                pauses = self.under_load(self.formed(*self.SETTINGS), self.for_300_s())
                self.assertEqual({name: pause_s for name, pause_s in pauses.items() if pause_s >= self.LONGER_S.get(name, 10)}, {})
            self.doCleanups()


@unittest.skipUnless(LONG, "five nodes")
class CutsApart(Cuts):
    """The same with five nodes, which share out what only Kafka's clients use."""
    SETTINGS = (*Cuts.SETTINGS, "node.loops=1")

    def formed(self, *settings):
        nodes = (*super().formed(*settings), *(self.joined(number, *settings, "node.roles=broker,journal") for number in (4, 5)))
        eventually(lambda: min(each["keeps"] for each in nodes[0].status()["nodes"]) >= 151, nodes[0].status, pause_s=0.2)
        return self.whole(*nodes)


class NarrowLinks(CutsCase):
    def test_the_data_node_stays_while_a_message_takes_seconds_to_reach_the_others(self):
        data = self.serving(*self.formed())
        channel = amqp_channel(data)
        channel.queue_declare("bulky", durable=True)
        try:
            shell(f"tc -n n{data.id} qdisc add dev out root tbf rate 16mbit burst 64kb latency 50ms")
        except subprocess.CalledProcessError:
            self.skipTest("this machine narrows no link")
        channel.basic_publish("", "bulky", bytes(8 << 20), PERSISTENT)  # eight seconds for the two copies
        self.assertNotIn("no longer runs the cluster's services", data.text())


class Healing(CutsCase):
    def test_a_client_identifier_lives_once_when_a_cut_has_healed(self):
        one, two, three = nodes = self.formed()
        connect = lambda node: Mqtt(node.ports["mqtt"], host=node.host, client_id="only", lasting=True, version=4)
        before = connect(one)
        before.subscribe("orders")
        heal = self.isolate_leader(nodes)
        meanwhile = connect(self.serving(two, three))
        heal()
        before.ends.get(timeout=PATIENCE_S)
        self.whole(*nodes)
        Mqtt(one.ports["mqtt"], host=one.host).publish("orders", "once")
        self.assertEqual(meanwhile.next(), ("orders", "once"))
        self.assertEqual([len(node.braid("client", "list", "--search", "only")) for node in nodes], [1, 1, 1])

    def test_a_node_that_is_cut_off_from_the_catalogs_leader_alone_leads_no_partition(self):
        nodes = self.formed()
        leader, data, lonely = sorted(nodes, key=lambda node, leader=nodes[0].status()["leader"]: node.id != leader)
        if (before := self.serving(*nodes)) is not data:
            data.braid("partition", "transfer", data.id, "-y")
            before.says("no longer runs the cluster's services")
        self.spread(*self.whole(*nodes))
        connection, member = (self.enterContext(socket.create_connection((lonely.host, lonely.ports["kafka"]), PATIENCE_S)) for _ in range(2))
        self.assertTrue(ask(connection, "ApiVersions", 0) and ask(member, "ApiVersions", 0))
        heal = self.cut(list(itertools.permutations([leader, lonely])))
        data.braid("topic", "create", "orders", "--partitions", 3)
        for partition in range(3):
            self.fill(data, "orders", [str(partition)], "-p", partition)
        self.assertEqual(sorted(self.records(data, "orders")), ["0", "1", "2"])
        eventually(lambda: ask(connection, "Metadata", 9, name="orders") is None, "it stops naming itself")
        eventually(lambda: refuses_kafka(lonely), "it takes no new client")
        self.assertEqual(ask(member, "Heartbeat", 3, group_id="any").error_code, NOT_COORDINATOR)
        self.assertEqual(member.recv(1), b"")
        heal()
        eventually(lambda: not refuses_kafka(lonely), "it listens again")

    def test_a_borrower_that_is_cut_off_hangs_up_on_what_it_cannot_finish(self):
        """Told that it does not lead, kafkajs would ask it who does, and keep to it when that fails."""
        data, lonely, _ = nodes = self.formed()
        data.braid("topic", "create", "orders", "--partitions", 24)
        connection = self.enterContext(socket.create_connection((lonely.host, lonely.ports["kafka"]), PATIENCE_S))
        index = kafka_requests.found(ask(connection, "Metadata", 9, name="orders"), "leader_id").index(lonely.id)
        heal = self.cut([way for way in itertools.permutations(nodes, 2) if lonely in way])
        self.assertIsNone(ask(connection, "Fetch", 4, replica_id=-1, topic="orders", partition=index, max_wait_ms=20_000, min_bytes=1))
        heal()

    def test_a_consumer_of_kafkajs_that_joins_while_all_nodes_are_parted_does_not_end(self):
        nodes = self.formed()
        self.fill(nodes[0], "orders", ["one"])
        joiner = self.enterContext(subprocess.Popen(
            ["node", CLIENTS / "node/joiner.js", ",".join(f"{node.host}:{node.ports['kafka']}" for node in nodes)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, env={**os.environ, "NODE_PATH": f"{CACHE}/node/node_modules"}))
        self.addCleanup(joiner.kill)
        joiner.stdout.readline()
        heal = self.cut(list(itertools.permutations(nodes, 2)))

        def hangs_up(node):
            with contextlib.suppress(OSError), socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
                return ask(connection, "FindCoordinator", 3, key="any") is None

        eventually(lambda: all(refuses_kafka(node) or hangs_up(node) for node in nodes), "none knows who leads")
        joiner.stdin.write(b"join")
        time.sleep(1)
        heal()
        self.assertEqual(joiner.wait(90), 0)

    def test_who_is_said_to_lead_is_among_the_brokers_also_out_of_reach(self):
        nodes = self.formed()
        leader, asked, other = sorted(nodes, key=lambda node, leader=nodes[0].status()["leader"]: node.id != leader)
        if (before := self.serving(*nodes)) is not leader:
            leader.braid("partition", "transfer", leader.id, "-y")
            before.says("no longer runs the cluster's services")
        self.spread(*self.whole(*nodes))
        leader.braid("topic", "create", "orders", "--partitions", 24)
        self.cut(list(itertools.permutations([asked, other])))
        eventually(lambda: "unreachable" in [each["state"] for each in asked.status()["nodes"]])
        with socket.create_connection((asked.host, asked.ports["kafka"]), PATIENCE_S) as connection:
            answer = ask(connection, "Metadata", 6, name="orders")
        self.assertLessEqual(set(kafka_requests.found(answer, "leader_id")), {each.node_id for each in answer.brokers})

    def test_clients_begin_though_the_first_node_that_they_know_is_cut_off(self):
        nodes, heals = self.formed(*self.SETTINGS), []

        def isolate_first():
            heals.append(self.cut([way for way in itertools.permutations(nodes, 2) if nodes[0] in way]))
            self.serving(*nodes[1:])
            eventually(lambda: refuses_kafka(nodes[0]), "it finds out")

        load = Witnesses(self, nodes, isolate_first)
        self.go_on(load)
        heals[0]()
        self.whole(*nodes)
        load.check()

    @unittest.skipUnless(LONG, "clients wait for half a minute and more")
    def test_clients_go_on_while_their_leader_stays_silent(self):
        self.waits_for_healing = ("kafkajs",)  # a time-out does not make it ask who leads
        self.under_load(self.formed(*self.SETTINGS), [self.unplug_leader])
