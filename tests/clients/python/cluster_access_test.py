# Braid, Apache-2.0.
#
# Who is let in, and who may what, through a node that has missed a change or only passes a request on; and what
# strangers can do to the port between nodes.
import contextlib
import http.client
import json
import os
import re
import resource
import select
import signal
import socket
import ssl

import pika

import kafka_requests
from broker import HOST, eventually
from cluster_case import SECRET, ClusterCase
from kafka_requests import ask, found
from secured import PASSWORD, Mqtt, basic, rule
from tls_case import PATIENCE_S

CLUSTER, LITERAL, ALL, ALLOW = 4, 3, 2, 3
AUTHENTICATION_FAILED = 58


class Access(ClusterCase):
    def setUp(self):
        super().setUp()
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        self.secured = ["node.loops=1", SECRET, "security.authentication=required", f"security.admin_password={PASSWORD}"]

    def send(self, node, method, path, body=None, **headers):
        """The connection, whose answer is still to be read."""
        connection = self.enterContext(contextlib.closing(http.client.HTTPConnection(HOST, node.ports["http"], PATIENCE_S)))
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json", **headers})
        return connection

    def administrator(self, node, name):
        node.braid("user", "create", name, "--role", "administrator", "--password-file", "-", input=PASSWORD)

    def kafka(self, node, user):
        eventually(lambda: node.listens("kafka"))
        connection = self.enterContext(socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S))
        self.assertEqual(kafka_requests.log_in(connection, f"\0{user}\0{PASSWORD}").error_code, 0)
        return connection

    @contextlib.contextmanager
    def away(self, node, *others):
        node.freeze()
        eventually(lambda: all(other.probe("/healthz") == 503 for other in others), "the others miss it")
        yield
        node.process.send_signal(signal.SIGCONT)

    def test_a_node_that_was_away_takes_no_password_or_token_that_has_been_replaced(self):
        one, two, three = self.formed(*self.secured)
        for name in ("ada", "bob", "eve"):
            self.administrator(one, name)
        token = json.load(self.send(one, "POST", "/api/v1/users/bob/token", **basic("admin")).getresponse())["token"]
        log_ins = [basic("ada"), {"Authorization": "Bearer " + token}, basic("eve")]
        self.assertEqual([self.send(two, "GET", "/api/v1/users", **each).getresponse().status for each in log_ins], [200] * 3)
        with self.away(two, one, three):
            one.braid("user", "set", "ada", "--password-file", "-", input="another one")
            self.assertEqual(self.send(one, "DELETE", "/api/v1/users/bob/token", **basic("admin")).getresponse().status, 200)
            one.braid("acl", "allow", "eve", "read", "topic:news")  # which is no reason to refuse her
            late = [self.send(two, "PUT", f"/api/users/heir{number}", {"password": PASSWORD, "tags": "administrator"}, **each)
                    for number, each in enumerate(log_ins)]
        self.assertEqual([each.getresponse().status for each in late], [401, 401, 201])

    def test_a_disk_quota_stops_a_user_who_fills_a_queue_through_any_node(self):
        nodes = self.formed(*self.secured)
        self.administrator(nodes[0], "ada")
        nodes[0].braid("quota", "set", "max_disk_bytes=100KiB", "--user", "ada", "--address", f"{HOST}:{nodes[0].ports['kafka']}")

        def is_refused(node):
            login = pika.PlainCredentials("ada", PASSWORD)
            with pika.BlockingConnection(pika.ConnectionParameters(HOST, node.ports["amqp"], credentials=login)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("hers", durable=True)
                try:
                    channel.basic_publish("", "hers", "x" * 10000)
                except pika.exceptions.ChannelClosedByBroker as closed:
                    return "max_disk_bytes" in closed.reply_text

        for node in nodes:
            eventually(lambda: is_refused(node), f"node {node.id} refuses", pause_s=0.05)

    def test_a_will_holds_again_when_its_right_is_back_also_for_the_next_data_node(self):
        one, *others = self.formed(*self.secured)
        self.administrator(self.serving(one), "ada")
        watcher = lambda node: Mqtt(node.ports["mqtt"], "admin", client_id="watcher", version=4, lasting=True)
        watcher(one).subscribe("gone/#")
        devices = [Mqtt(one.ports["mqtt"], "ada", client_id=name, version=4, will=f"gone/{name}", lasting=name == "stored")
                   for name in ("clean", "stored")]
        for each in devices:
            each.subscribe("$share/g/sign")
        one.braid("user", "set", "ada", "--no-roles")
        eventually(lambda: one.text().count("a shared subscription is removed") == 2, "both connections have heard of it")
        one.braid("user", "set", "ada", "--role", "administrator")
        written = lambda node, name: sum(len(re.findall(name + rb"\0*\x04gone", path.read_bytes()))  # with its payload, unlike in the audit
                                         for path in node.data.glob("journal/*/*.journal"))
        eventually(lambda: all(written(node, name) >= 2 for node in others for name in (b"gone/clean", b"gone/stored")))
        one.kill()
        back = watcher(self.serving(*others))
        self.assertEqual({back.next()[0] for _ in devices}, {"gone/clean", "gone/stored"})

    def test_a_node_that_waits_for_its_cluster_calls_no_password_or_cookie_wrong(self):
        """Clients of a Schema Registry try again after 503, and give up after 401."""
        one, *_ = nodes = self.formed(*self.secured)
        for node in nodes:
            node.kill()
        one.launch()
        one.says("http on")
        for headers in (basic("admin"), {"Cookie": "braid_session=of-the-data-node"}):
            for path in ("/subjects", "/metrics"):
                answer = self.send(one, "GET", path, **headers).getresponse()
                self.assertEqual((answer.status, answer.getheader("Set-Cookie")), (503, None))
        self.assertEqual(one.probe("/livez"), 200)
        self.assertNotIn("log in", one.text()[one.logged:])

    def test_a_node_that_waits_for_its_cluster_has_no_administrator_whatever_its_own_file_says(self):
        self.login = {}
        one, two, _ = nodes = self.formed("node.loops=1", SECRET, "security.authentication=off")
        self.administrator(one, "admin")
        one.tries("settings", "set", "security.authentication", "required")  # which ends its own connection
        eventually(lambda: all(node.probe("/metrics") == 401 for node in nodes))
        for node in nodes:
            node.kill()
        one.launch()
        eventually(lambda: one.probe("/metrics") == 503, "it goes by its copy of the catalog")
        one.kill()
        two.empty()
        two.launch()
        two.says("http on")
        for request in (("GET", "/api/v1/log/lines"), ("PATCH", "/api/v1/log", {"level": "off"}),
                        ("GET", "/api/v1/node/settings"), ("POST", "/api/v1/doctor", {})):
            self.assertEqual(self.send(two, *request).getresponse().status, 503, request)
        eventually(lambda: one.address in two.tries("node", "status").stdout)

    def test_a_node_knows_the_users_that_came_and_went_while_it_read_its_journals(self):
        """Kafka's clients give up for good when they are told that their password is wrong."""
        one, two, _ = self.formed(*self.secured)

        def add_rules(names):
            rules = [rule(f"allow user:{name} read topic:news") for name in names]
            self.assertLess(self.send(one, "POST", "/api/v1/rules", {"add": rules}, **basic("admin")).getresponse().status, 300)

        def log_in(user):
            with socket.create_connection((HOST, two.ports["kafka"]), PATIENCE_S) as connection:
                return kafka_requests.log_in(connection, f"\0{user}\0{PASSWORD}").error_code

        self.administrator(one, "eve")
        with self.reading_its_journals(two):
            for change in range(40):  # which the node goes through first
                add_rules(f"device-{change}-{number}" for number in range(100))
            self.administrator(one, "ada")
            one.braid("user", "delete", "eve")
        eventually(lambda: two.listens("kafka"), pause_s=0.001)
        self.assertEqual((log_in("eve"), log_in("ada")), (AUTHENTICATION_FAILED, 0))

    def test_a_node_that_was_away_changes_nothing_for_a_deleted_user_of_kafka(self):
        one, two, three = self.formed(*self.secured)
        self.administrator(one, "eve")
        one.braid("topic", "create", "orders")
        requests = [("DeleteTopics", 1, dict(topic_names=["orders"], timeout_ms=30_000)),
                    ("CreateAcls", 1, dict(resource_type=CLUSTER, resource_name="kafka-cluster", resource_pattern_type=LITERAL,
                                           principal="User:heir", host="*", operation=ALL, permission_type=ALLOW))]
        late = [self.kafka(two, "eve") for _ in requests]
        with self.away(two, one, three):
            one.braid("user", "delete", "eve")
            for connection, (name, version, values) in zip(late, requests):
                message = kafka_requests.filled(kafka_requests.MESSAGES[name + "Request"], version, values)
                message.API_VERSION = version
                message.with_header()
                connection.sendall(message.encode(header=True, framed=True))
        for connection in late:
            with contextlib.suppress(ConnectionError):
                while connection.recv(1024):
                    pass
        self.whole(one, two, three)
        self.assertEqual((two.topics(), "heir" in json.dumps(two.get("/api/v1/rules"))), ({"orders"}, False))
        for name, version, values in requests:
            self.assertEqual(found(ask(self.kafka(two, "admin"), name, version, **values), "error_code"), [0])

    def test_a_data_node_that_was_away_changes_nothing_for_a_deleted_user_of_amqp(self):
        one, *others = self.formed(*self.secured)
        self.administrator(one, "eve")
        connection = pika.BlockingConnection(pika.ConnectionParameters(
            HOST, one.ports["amqp"], credentials=pika.PlainCredentials("eve", PASSWORD), heartbeat=0))
        channel = connection.channel()
        channel.exchange_declare("orders", durable=True)
        with self.away(one):
            successor = self.serving(*others)
            successor.braid("user", "delete", "eve")
            channel._impl.exchange_delete("orders")  # which waits for no answer
            connection.process_data_events(0.01)
        one.says("no longer runs the cluster's services")
        self.whole(one, *others)
        # Only the next data node reads the definitions again.
        successor.braid("partition", "transfer", one.id, "-y")
        self.serving(one)
        self.assertIn("orders", [each["name"] for each in eventually(lambda: one.get("/api/exchanges"))])

    def test_which_names_the_admin_port_answers_to_is_for_the_node_that_was_dialled(self):
        _, two, _ = nodes = self.seeds(*self.secured)
        # Others reach it through that, so it has a name.
        two.settings += ["listeners.proxies=127.0.0.1", "listeners.more=" + json.dumps(
            [{"name": "balancer", "protocol": "http", "bind": HOST, "port": two.held_for_nodes.numbers[1], "proxy_protocol": True}])]
        self.serving(*self.whole(*self.start(*nodes)))
        eventually(lambda: all(node.probe("/readyz") == 200 for node in nodes))
        for path in ("/api/v1/users", "/api/v1/queues"):
            self.assertEqual([self.send(node, "GET", path, Host="broker.example", **basic("admin")).getresponse().status
                              for node in nodes], [421, 200, 421], path)

    def test_strangers_at_the_clusters_port_leave_descriptors_for_files(self):
        one, *_ = self.formed(*self.secured)
        in_use = lambda: len(os.listdir(f"/proc/{one.process.pid}/fd"))
        limit = in_use() + 200
        resource.prlimit(one.process.pid, resource.RLIMIT_NOFILE, (limit, limit))
        for number in range(300):
            last = self.enterContext(socket.create_connection((HOST, one.ports["cluster"]), PATIENCE_S, (f"127.0.1.{1 + number // 32}", 0)))
        counts = [in_use()]
        eventually(lambda: counts.append(in_use()) or select.select([last], [], [], 0)[0], "the last of them is sent away")
        self.assertLess(max(counts), limit - 32)

    def test_strangers_who_say_nothing_take_no_nodes_place_at_the_clusters_port(self):
        one, *_ = self.formed(*self.secured)
        for number in range(17 * 32):
            self.enterContext(socket.create_connection((HOST, one.ports["cluster"]), PATIENCE_S, (f"127.0.1.{1 + number // 32}", 0)))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        # From the nodes' address. That it has no certificate it would learn behind the handshake.
        with context.wrap_socket(socket.create_connection((HOST, one.ports["cluster"]), PATIENCE_S)) as peer:
            self.assertTrue(peer.getpeercert(binary_form=True))
