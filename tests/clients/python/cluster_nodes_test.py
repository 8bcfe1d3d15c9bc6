# Braid, Apache-2.0.
#
# Real processes form a cluster, go on without one, and take new ones (docs/cluster.md).
import concurrent.futures
import contextlib
import http.client
import itertools
import os
import pathlib
import random
import re
import signal
import socket
import ssl
import subprocess
import threading
import time

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer
from kafka.admin import NewTopic

import launch
from broker import HOST, eventually
from cluster_case import SECRET, ClusterCase
from cluster_clients import ShardsCase
from secured import Mqtt
from tls_case import PATIENCE_S, packet, receive, run

ROOT = pathlib.Path(__file__).resolve().parents[3]


class Forming(ClusterCase):
    def test_in_any_order_and_only_when_all_have_answered(self):
        for order in itertools.permutations(range(3)) if os.environ.get("BRAID_LONG") else [(0, 1, 2), (2, 0, 1), (1, 2, 0)]:
            with self.subTest(order=order):
                nodes = self.seeds()
                *early, last = (nodes[i] for i in order)
                for node in early:
                    node.launch()
                    node.says("http on")
                for node in early:
                    node.says(f"waiting for {last.address}:")
                    eventually(lambda: last.address in node.tries("node", "status").stdout)
                    self.assertEqual(node.tries("node", "status", last.id).returncode, 3, "it cannot know that there is none")
                    self.assertEqual((node.probe("/livez"), node.probe("/readyz")), (200, 503))
                    for change in (["topic", "create", "early"], ["node", "remove", 1], ["cluster", "join-token"]):
                        self.assertIn("does not serve yet", node.tries(*change).stderr)
                last.launch()
                for node in nodes:
                    node.says("; ready")
                self.whole(*nodes)
                self.assertEqual(len({node.braid("cluster", "status")["cluster_id"] for node in nodes}), 1)
                self.assertEqual(["forms cluster" in node.text() for node in nodes], [True, False, False])
                self.doCleanups()

    def test_a_signal_between_two_nodes_of_a_process_spares_it_the_journals(self):
        *others, late = self.seeds()
        late.launch()
        late.says("http on")
        # The node that waits for its cluster does not end before this request has.
        with socket.create_connection((HOST, late.ports["http"]), PATIENCE_S) as slow:
            slow.sendall(b"POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                         b"Content-Length: 2\r\nExpect: 100-continue\r\n\r\n")
            self.assertIn(b" 100 ", slow.recv(100))
            for node in others:
                node.launch()
            eventually(lambda: not late.listens("http"), late.text)
            late.process.send_signal(signal.SIGTERM)
            late.says("signal 15")
        self.assertEqual(late.process.wait(PATIENCE_S), 0, late.text())
        self.assertNotIn("mqtt on", late.text())

    def is_stopped_while_it_reads(self, node):
        with self.reading_its_journals(node):
            self.assertEqual(node.stop(), 0, node.text())
        self.assertNotIn("mqtt on", node.text()[node.logged:])
        node.start()

    def test_a_signal_does_not_wait_for_the_journals_to_be_read(self):
        one, two, _ = nodes = self.formed()
        self.kcat(one, "-P", "-t", "kept", input="before")
        two.has_written("before")
        self.is_stopped_while_it_reads(two)
        self.whole(*nodes)
        self.assertEqual(self.records(two, "kept"), ["before"])

    def test_a_node_alone_heeds_a_signal_while_it_reads_its_journals(self):
        """The system ends no container's first process for a signal that it has not asked for."""
        one, = self.start(self.node(1))
        self.kcat(one, "-P", "-t", "kept", input="before")
        self.is_stopped_while_it_reads(one)
        self.assertEqual(self.records(one, "kept"), ["before"])

    def test_no_connection_of_the_admin_port_spoils_a_stop(self):
        """A browser opens some that it may never use."""
        one, = self.start(self.node(1))
        silent, slow = (self.enterContext(socket.create_connection((one.host, one.ports["http"]))) for _ in range(2))
        slow.sendall(b"GET /healthz HTTP/1.1\r\n")
        for _ in range(20):  # each loop has taken what came before
            one.probe("/healthz")
        self.assertEqual(one.stop(), 0, one.text())
        self.assertEqual((silent.recv(12), slow.recv(12)), (b"", b"HTTP/1.1 503"))

    def test_a_node_whose_journals_are_taken_from_under_it_is_not_well(self):
        """It goes on writing to the files that it has open."""
        one, = self.start(self.node(1))
        for path in (one.data, one.data / "journal"):
            path.rename(one.directory / "elsewhere")
            eventually(lambda: "data directory is missing" in one.tries("health").stderr, "it misses them", pause_s=0.2)
            (one.directory / "elsewhere").rename(path)
            eventually(lambda: one.probe("/healthz") == 200, "it has them again")

    def test_two_emptied_nodes_found_nothing_and_the_third_can_go_on_alone(self):
        one, *others = self.formed()
        self.kcat(one, "-P", "-t", "kept", input="before")
        one.has_written("before")
        for node in others:
            node.empty()
        for node in others:
            node.launch()
        for node in others:
            node.says("waiting for a majority")
        eventually(lambda: one.tells("cluster", "status")["state"] == "no majority")
        self.assertIsNone(one.tells("cluster", "status")["leader"])
        self.assertIn("in use by another process", one.on_data("cluster", "recover", "--force").stderr)
        self.assertEqual(one.stop(), 0)
        self.assertIn("are lost", one.on_data("cluster", "recover").stderr)
        self.assertEqual(one.on_data("cluster", "recover", "--force").returncode, 0)
        one.settings.remove(self.seed_list)
        one.start()
        self.assertEqual(self.records(one, "kept"), ["before"])
        token = one.braid("cluster", "join-token")["token"]
        for node in others:
            node.empty()
            node.settings.append(f"cluster.join_token={token}")
        self.whole(one, *self.start(*others))

    def test_a_node_whose_journals_are_ahead_of_its_catalog_can_go_on_alone(self):
        one, = self.start(self.node(1))
        self.kcat(one, "-P", "-t", "kept", input="before")
        one.braid("cluster", "join-token")
        self.assertEqual(one.stop(), 0)
        earlier = {path: path.read_bytes() for path in one.data.glob("catalog.*")}
        self.serving(*self.start(one))
        self.kcat(one, "-P", "-t", "unheard", input="lost")
        self.assertEqual(one.stop(), 0)
        for path, content in earlier.items():  # as if its writes had hung since
            path.write_bytes(content)
        self.assertEqual(one.on_data("cluster", "recover", "--force").returncode, 0)
        one.start()
        self.assertEqual(one.topics(), {"kept"})
        self.kcat(one, "-P", "-t", "new", input="after")
        self.assertEqual((self.records(one, "kept"), self.records(one, "new")), (["before"], ["after"]))

    def test_one_node_grows_to_three_while_a_client_works(self):
        one = self.node(1, "kafka.default_partitions=2")
        one.start()
        self.assertFalse(one.listens("cluster"))
        self.assertEqual(one.braid("cluster", "status")["state"], "alone")
        one.braid("topic", "create", "plant")
        device, sent, over = Mqtt(one.ports["mqtt"]), [], threading.Event()

        def work():
            while not over.is_set():
                device.publish("plant/pump", str(len(sent)))
                sent.append(one.tries("topic", "create", f"t{len(sent)}").returncode)

        worker = threading.Thread(target=work, daemon=True)
        worker.start()
        with socket.create_server((HOST, one.ports["cluster"])):
            self.assertIn("is in use", one.tries("cluster", "join-token").stderr)
        token = one.tries("cluster", "join-token").stdout.strip()
        nodes = self.whole(one, *self.start(*(self.node(number, f"cluster.join_token={token}") for number in (2, 3))))
        over.set()
        worker.join()
        self.assertEqual(set(sent), {0})
        self.assertTrue(device.ends.empty())
        for node in nodes:
            node.kill()
        self.whole(*self.start(*nodes))
        self.assertEqual(self.records(nodes[2], "plant"), [str(i) for i in range(len(sent))])
        self.assertEqual(len(nodes[1].topics()), len(sent) + 1)
        self.assertEqual(nodes[2].braid("topic", "create", "late")["partitions"], 2)

    def test_no_publish_is_refused_while_a_node_grows(self):
        one, = self.start(self.node(1))
        one.braid("topic", "create", "plant")
        answers, over = [], threading.Event()

        def publish(number):
            with socket.create_connection((HOST, one.ports["mqtt"]), PATIENCE_S) as device:
                device.sendall(packet(0x10, b"\0\4MQTT\5\2\0\0\0\0\2%02d" % number))
                receive(device, receive(device, 2)[1])
                while not over.wait(0.001 * number):  # So that some publish meets each step.
                    device.sendall(packet(0x32, b"\0\5plant\0\1\0x"))
                    answers.append(receive(device, receive(device, 2)[1])[2:3])

        with concurrent.futures.ThreadPoolExecutor(30) as threads:
            publishers = threads.map(publish, range(1, 31))
            try:
                eventually(lambda: len(answers) > 100)
                one.braid("cluster", "join-token")
                so_far = len(answers)
                eventually(lambda: len(answers) > so_far + 100)
            finally:
                over.set()
            list(publishers)
        self.assertLess(max(answers), b"\x80")
        self.assertEqual(len(self.records(one, "plant")), len(answers))

    def test_offsets_that_a_node_gave_out_alone_do_not_come_again_when_it_has_grown(self):
        one, = self.start(self.node(1, "storage.retention_check_interval=100ms"))
        one.braid("topic", "create", "brief", "--partitions", 1, "--config", "durability=memory")
        self.kcat(one, "-P", "-t", "brief", input="a\nb")
        token = one.braid("cluster", "join-token")["token"]
        _, *others = self.whole(one, *self.start(*(self.node(number, f"cluster.join_token={token}") for number in (2, 3))))
        self.assertEqual(one.stop(), 0)
        successor = self.serving(*others)
        self.kcat(successor, "-P", "-t", "brief", input="c")
        # Each leader that comes skips more of them.
        self.assertRegex(self.kcat(successor, "-C", "-e", "-q", "-t", "brief", "-f", "%o %s\n"), r"(?m)^\d{7,} c$")

    def test_dev_cluster_does_what_it_says(self):
        held = [launch.Ports() for _ in range(5)]
        ports = " ".join(str(each.numbers[0]) for each in held)
        output = self.node(0).log
        with open(output, "w") as file:
            script = subprocess.Popen([ROOT / ".ci/cluster", os.environ["BRAID_BINARY"]], stdin=subprocess.PIPE, stdout=file,
                                      env=dict(os.environ, BRAID_FIRST_PORTS=ports), text=True)
        self.addCleanup(script.terminate)
        eventually(lambda: "Ctrl-C" in output.read_text(), output.read_text)
        advice = re.findall(r"^    (.*)", output.read_text(), re.M)
        answers = [run("sh", "-c", line) for line in advice]
        self.assertEqual([each.returncode for each in answers], [0] * len(advice), answers)
        eventually(lambda: "unreachable" in run("sh", "-c", advice[-1]).stdout, output.read_text)
        print(file=script.stdin, flush=True)
        eventually(lambda: "healthy" in run("sh", "-c", advice[-1]).stdout, output.read_text)
        script.terminate()
        script.wait(PATIENCE_S)
        self.assertNotEqual(run("sh", "-c", advice[-1]).returncode, 0)


class GoingOn(ShardsCase):
    def test_who_was_told_created_finds_the_topic_on_every_node(self):
        one, two, three = nodes = self.formed()
        for number, (maker, late) in enumerate([(three, two), (one, three), (two, one)]):
            late.freeze()
            maker.braid("topic", "create", f"t{number}")
            late.process.send_signal(signal.SIGCONT)
            self.assertIn(f"t{number}", late.topics())
            self.whole(*nodes)
        KafkaAdminClient(bootstrap_servers=f"{HOST}:{two.ports['kafka']}").create_topics([NewTopic("orders", 1, 1)])
        for node in nodes:
            self.assertIn('topic "orders"', self.kcat(node, "-L"))
            self.kcat(node, "-P", "-X", "enable.idempotence=true", "-t", "orders", input="kcat")
            KafkaProducer(bootstrap_servers=f"{HOST}:{node.ports['kafka']}").send("orders", b"python").get(PATIENCE_S)
        group = KafkaConsumer("orders", bootstrap_servers=f"{HOST}:{three.ports['kafka']}", group_id="g", auto_offset_reset="earliest")
        self.assertEqual([next(group).value for _ in range(6)], [b"kcat", b"python"] * 3)
        group.close()
        for node in nodes:
            node.braid("vhost", "list")
        eventually(lambda: [node.probe(path) for node in nodes for path in ("/healthz", "/metrics")] == [200] * 6)

    def test_with_each_killed_in_turn(self):
        nodes = self.formed(SECRET)
        self.kcat(nodes[0], "-P", "-t", "kept", input="before")
        for dead in nodes:
            dead.kill()
            a, b = (node for node in nodes if node is not dead)
            a.braid("topic", "create", f"without{dead.id}")
            self.assertIn(f"without{dead.id}", b.topics())
            eventually(lambda: b.probe("/healthz") == 503)
            self.start(dead)
            self.assertEqual(dead.topics(), a.topics())
            self.whole(*nodes)
        self.assertEqual(self.records(nodes[1], "kept"), ["before"])

    def test_a_node_that_starts_again_shows_its_certificate_to_the_first_who_comes(self):
        *_, node = self.formed()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

        def certificate():
            # It listens for an instant to see that the port is free.
            with contextlib.suppress(ConnectionError, ssl.SSLEOFError, ssl.SSLZeroReturnError):
                with socket.create_connection((HOST, node.ports["cluster"]), PATIENCE_S) as tcp, context.wrap_socket(tcp) as peer:
                    return peer.getpeercert(binary_form=True)

        for _ in range(5):
            node.kill()
            node.launch()
            eventually(certificate, pause_s=0)
        node.says("; ready")

    def test_a_new_node_for_a_dead_one(self):
        one, two, three = self.formed(SECRET)
        self.kcat(one, "-P", "-t", "kept", input="before")
        two.empty()
        self.whole(one, *self.start(two), three)
        three.kill()
        eventually(lambda: one.probe("/healthz") == 503)
        self.assertIn("too few nodes are reachable", one.tries("node", "remove", two.id).stderr)
        two.braid("node", "remove", three.id)
        self.assertEqual(len(two.braid("node", "list")["nodes"]), 2)
        _, _, four = self.whole(one, two, *self.start(self.node(4, SECRET, self.seed_list)))
        three.launch()
        three.ends_with("was removed from the cluster")
        two.kill()
        four.braid("topic", "create", "later")
        self.assertEqual(self.records(four, "kept"), ["before"])
        self.assertEqual(four.tries("node", "remove", 9).returncode, 4)
        self.whole(one, *self.start(two), four)
        said = []  # who has just come back may be found behind only now
        eventually(lambda: said.append(four.tries("node", "remove", four.id).stderr) or "wait for those" not in said[-1], lambda: said[-1])
        self.assertRegex(said[-1], "^$|was interrupted")  # it may end before it knows
        four.ends_with("was removed from the cluster")

    def test_the_leaders_id_alone_takes_nothing_over(self):
        one, two, three = self.formed()
        self.kcat(one, "-P", "-t", "kept", input="before")
        one.kill()
        one.data.rename(one.directory / "not mounted")
        self.whole(*self.start(one), two, three)
        self.assertIsNot(self.serving(one, two, three), one)
        self.kcat(one, "-P", "-t", "kept", input="meanwhile")
        one.empty()
        (one.directory / "not mounted").rename(one.data)
        self.whole(*self.start(one), two, three)
        self.assertEqual(self.records(one, "kept"), ["before", "meanwhile"])

    def test_either_of_the_last_two_voters_is_removed_without_a_loss(self):
        one, two, three = self.formed()
        self.kcat(one, "-P", "-t", "kept", input="before")
        one.kill()
        two.braid("node", "remove", one.id)
        leader = self.serving(two, three)
        heir, = {two, three} - {leader}
        eventually(lambda: heir.probe("/healthz") == 200, lambda: heir.tries("health").stderr)
        self.kcat(heir, "-P", "-t", "kept", input="later")
        heir.braid("node", "remove", leader.id)
        leader.ends_with("was removed from the cluster")
        self.serving(heir)
        eventually(lambda: heir.probe("/healthz") == 200, lambda: heir.tries("health").stderr)
        self.assertEqual(self.records(heir, "kept"), ["before", "later"])

    def test_the_last_node_is_not_told_that_another_would_go_on(self):
        one, = self.start(self.node(1))
        one.braid("cluster", "join-token")
        for force in ([], ["--force"]):
            self.assertIn("is the cluster's last", one.tries("node", "remove", one.id, *force).stderr)

    def test_two_removals_at_once_give_up_no_majority_of_the_copies(self):
        one, two, three = self.formed()
        asking = {node: http.client.HTTPConnection(three.host, three.ports["http"], timeout=PATIENCE_S) for node in (two, one)}
        three.process.send_signal(signal.SIGSTOP)  # so that it finds both together
        for node, connection in asking.items():
            self.addCleanup(connection.close)
            connection.request("DELETE", f"/api/v1/nodes/{node.id}")
        three.process.send_signal(signal.SIGCONT)
        removed = []
        for node, connection in asking.items():
            with contextlib.suppress(ConnectionError):  # a node that has served and is left alone starts anew
                removed += [node] if connection.getresponse().status == 200 else []
        eventually(lambda: not (one.runs() and two.runs()), "one of them is removed")
        for node in removed:
            node.ends_with("was removed from the cluster")
        self.assertNotIn("recovered after quorum was lost", self.serving(one, two, three).text())
        for node in asking:  # one whose answer was cut off may be about to end with 1
            node.kill()

    def test_a_node_that_is_starting_anew_stops_in_order(self):
        leader = self.serving(*self.formed("cluster.spread_leaders=false"))
        before = len(leader.text())

        def is_worst_moment_or_over():
            caught = pathlib.Path(f"/proc/{leader.process.pid}/status").read_text().partition("SigCgt:")[2].split()[0]
            return (not int(caught, 16) >> (signal.SIGTERM - 1) & 1
                    or "http on" in leader.text()[before:].partition("starts again from its journals")[2])

        self.fail_a_write(leader)
        eventually(is_worst_moment_or_over, leader.text, pause_s=0.001)
        self.assertEqual(leader.stop(), 0)

    def five_that_vote(self):
        """The first three keep the shards."""
        nodes = (*self.formed("cluster.spread_replicas=false"), *self.start(self.node(4, self.seed_list), self.node(5, self.seed_list)))

        def all_vote(status):
            return (status and status["state"] == "healthy"
                    and sum(each["role"] in ("leader", "voter") for each in status["nodes"]) == 5)

        for node in nodes:
            eventually(lambda: all_vote(node.status()), node.status)
        return nodes

    def misses(self, asked, *dead):
        ids = {node.id for node in dead}

        def knows(status):
            return (status and status["leader"] not in (None, *ids)
                    and {each["id"] for each in status["nodes"] if each["state"] == "unreachable"} == ids)

        eventually(lambda: knows(asked.status()), asked.status)

    def test_the_two_others_that_have_lent_shards_are_given_up_only_by_force(self):
        *keepers, four, _ = self.five_that_vote()
        two, three = set(keepers) - {self.serving(*keepers)}
        for node in (two, three):
            node.kill()
        self.misses(four, two, three)
        four.braid("node", "remove", two.id)
        self.assertIn("--force", four.tries("node", "remove", three.id).stderr)

    def test_a_keeper_is_not_removed_while_the_shards_need_it_for_their_majority(self):
        *keepers, four, _ = self.five_that_vote()
        two, three = set(keepers) - {self.serving(*keepers)}
        three.kill()
        self.misses(four, three)
        eventually(lambda: any(each["id"] == two.id and each["shards"] == "in sync" for each in four.tells("node", "list")["nodes"]))
        self.assertIn("too few replicas", four.tries("node", "remove", two.id).stderr)
        four.braid("node", "remove", three.id)

    def test_nothing_acknowledged_is_lost_while_nodes_die_at_any_moment(self):
        nodes, made, over = self.formed(SECRET), [], threading.Event()

        def work(node):
            for number in itertools.takewhile(lambda _: not over.is_set(), itertools.count()):
                if node.tries("topic", "create", f"t{node.id}-{number}").returncode == 0:
                    made.append(f"t{node.id}-{number}")

        self.addCleanup(over.set)
        workers = [threading.Thread(target=work, args=[node]) for node in nodes]
        for worker in workers:
            worker.start()
        rounds = 60 if os.environ.get("BRAID_LONG") else 4
        for _ in range(rounds):
            victims = random.sample(nodes, random.choice([1, 1, 2, 3]))
            for node in victims:
                node.kill()
                node.launch()
            time.sleep(random.random())  # and again in the middle of their start
            for node in victims:
                node.kill()
            self.start(*victims)
            eventually(lambda before=len(made): len(made) > before + 5)
        over.set()
        for worker in workers:
            worker.join()
        for node in self.whole(*nodes):
            self.assertEqual(set(made) - node.topics(), set())
            self.assertNotRegex(node.text(), "from an old copy|have lost")
        print(f"{len(made)} topics acknowledged in {rounds} rounds")
