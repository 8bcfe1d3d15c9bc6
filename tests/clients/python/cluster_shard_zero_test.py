# Braid, Apache-2.0.
#
# Admin requests and the clients of extensions' protocols, away from the leader of shard 0 and while it changes.
import concurrent.futures
import contextlib
import http.client
import json
import queue
import signal
import socket
import threading
import time

import stomp

from broker import HOST, eventually
from cluster_case import ClusterCase
from cluster_clients import amqp_channel
from extension_case import loading
from mqtt_case import port_of
from secured import PASSWORD, Mqtt, basic
from tls_case import PATIENCE_S


class ShardZeroCase(ClusterCase):
    def connect(self, node):
        connection = http.client.HTTPConnection(HOST, node.ports["http"], PATIENCE_S)
        self.addCleanup(connection.close)
        return connection

    def ask(self, node, method, path, body=None, headers=None):
        """Returns the status, the parsed body and the headers. Without `headers`, it asks as the administrator."""
        if headers is None:
            headers = basic("admin") if self.login else {}
        with contextlib.closing(http.client.HTTPConnection(HOST, node.ports["http"], PATIENCE_S)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body),
                               {"Content-Type": "application/json", **headers})
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read() or "null"), answer.headers

    def split(self, nodes):
        """Returns the leader of shard 0, followed by the other nodes."""
        def find():
            known = [node.get("/api/v1/shards") for node in nodes]
            leaders = {each and each["shards"][0]["leader"] for each in known}
            return [node for node in nodes if leaders == {node.id}]

        leader, = eventually(find, "all nodes name the same leader of shard 0")
        return leader, *(node for node in nodes if node is not leader)

    def is_job_routed(self, node):
        message = {"routing_key": "jobs", "payload": "x", "payload_encoding": "string", "properties": {}}
        return self.ask(node, "POST", "/api/exchanges/%2F/amq.topic/publish", message)[1]["routed"]

    def move_shard_zero(self, nodes, to):
        eventually(lambda: self.ask(to, "PUT", "/api/v1/shards/0/leader", {"node": to.id})[0] == 200)
        eventually(lambda: self.split(nodes)[0] is to)


class AdminRequests(ShardZeroCase):
    def secured(self):
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        return self.formed("security.authentication=required", f"security.admin_password={PASSWORD}")

    def test_every_node_gives_the_same_answer_about_queues_and_schemas(self):
        nodes = self.formed()
        leader, two, three = self.split(nodes)
        self.assertEqual(self.ask(two, "PUT", "/api/exchanges/%2F/orders", {"type": "fanout"})[0], 201)
        self.assertEqual(self.ask(three, "PUT", "/api/queues/%2F/tasks", {})[0], 201)
        self.assertEqual(self.ask(two, "POST", "/api/bindings/%2F/e/orders/q/tasks", {})[0], 201)
        policy = {"pattern": ".", "definition": {"max-length": 9}}
        self.assertEqual(self.ask(two, "PUT", "/api/policies/%2F/short", policy)[0], 201)
        self.assertEqual(self.ask(three, "POST", "/subjects/a-value/versions", {"schema": '"string"'})[1]["id"], 1)
        holder = amqp_channel(three)
        holder.queue_declare("mine", exclusive=True)
        tail = self.connect(two)
        tail.request("GET", "/api/v1/queues/%2F/tasks/tail")
        events = tail.getresponse()
        self.assertEqual(events.readline(), b"event: ready\n")

        message = {"routing_key": "", "payload": "first", "payload_encoding": "string", "properties": {}}
        self.assertEqual(self.ask(three, "POST", "/api/exchanges/%2F/orders/publish", message)[1], {"routed": True})
        self.assertTrue(any(b"first" in line for line in events))
        for path in ("/api/queues?columns=name,node,messages,policy", "/api/exchanges", "/api/bindings",
                     "/api/policies", "/api/definitions", "/api/connections?columns=name,node",
                     "/api/v1/queues/%2F/tasks/messages", "/api/v1/trace?exchange=orders&routing_key=a",
                     "/subjects", "/schemas/ids/1"):
            expected = self.ask(leader, "GET", path)[:2]
            self.assertEqual(expected[0], 200, path)
            self.assertEqual([self.ask(node, "GET", path)[:2] for node in (two, three)], [expected] * 2, path)
        self.assertEqual(self.ask(two, "GET", "/api/queues/%2F/mine")[1]["node"], f"braid@{three.id}")
        how = {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}
        taken = self.ask(two, "POST", "/api/queues/%2F/tasks/get", how)
        self.assertEqual([each["payload"] for each in taken[1]], ["first"])
        for name in ("tasks", "mine"):
            self.assertEqual(self.ask(two, "DELETE", f"/api/queues/%2F/{name}")[0], 204)
        self.assertEqual(self.ask(three, "GET", "/api/queues")[1], [])

    def test_a_message_for_a_shared_subscription_counts_as_routed_on_every_node(self):
        nodes = self.formed()

        def routed():
            return [self.is_job_routed(node) for node in nodes]

        self.assertEqual(routed(), [False] * 3)
        Mqtt(nodes[0].ports["mqtt"]).subscribe("$share/crew/jobs")
        self.assertEqual(routed(), [True] * 3)

    def test_one_connection_carries_local_forwarded_and_large_requests(self):
        _, two, _ = self.split(self.formed())
        connection = self.connect(two)
        schema = json.dumps({"type": "record", "name": "r", "doc": "x" * 500_000, "fields": []})
        requests = [("POST", "/subjects/large/versions", json.dumps({"schema": schema})),
                    ("GET", "/api/v1/queues", None), ("POST", "/subjects/large/versions", "{"),
                    ("HEAD", "/subjects", None), ("GET", "/schemas/ids/1", None)]
        statuses = []
        for method, path, body in requests:
            connection.request(method, path, body, {"Content-Type": "application/json"})
            answer = connection.getresponse()
            statuses.append(answer.status)
            text = answer.read()
            self.assertFalse(answer.will_close)
        self.assertEqual(statuses, [200, 200, 400, 200, 200])
        self.assertEqual(answer.headers["Content-Type"], "application/vnd.schemaregistry.v1+json")
        self.assertEqual(len(json.loads(json.loads(text)["schema"])["doc"]), 500_000)
        eventually(lambda: two.figure("relayed_connections") == 0)

    def test_a_live_list_of_virtual_hosts_follows_shard_zero(self):
        nodes = self.formed()
        _, two, three = self.split(nodes)
        connection = self.connect(two)
        connection.request("GET", "/api/v1/vhosts", headers={"Accept": "text/event-stream"})
        pages = (json.loads(line[5:]) for line in connection.getresponse() if line.startswith(b"data:"))
        self.assertEqual(next(pages), {})  # The first event says that the stream is ready.
        self.assertEqual([each["name"] for each in next(pages)["vhosts"]], ["/"])
        self.move_shard_zero(nodes, three)
        self.assertEqual(self.ask(two, "PUT", "/api/vhosts/new", {})[0], 201)
        self.assertEqual([each["name"] for each in next(pages)["vhosts"]], ["/", "new"])

    def test_a_forwarded_request_has_the_permissions_and_the_address_of_its_sender(self):
        _, two, three = self.split(self.secured())
        self.assertEqual(self.ask(two, "POST", "/api/v1/users", {"name": "ada", "password": PASSWORD})[0], 201)
        three.braid("acl", "allow", "ada", "write", "topic:near", "--from", HOST)
        three.braid("acl", "allow", "ada", "write", "topic:far", "--from", "192.0.2.1")

        def register(topic, headers):
            return self.ask(two, "POST", f"/subjects/{topic}-value/versions", {"schema": '"string"'}, headers)[0]

        self.assertEqual([register(topic, basic("ada")) for topic in ("near", "far", "other")], [200, 403, 403])
        self.assertEqual(register("near", {}), 401)
        self.assertEqual(self.ask(two, "PUT", "/api/vhosts/new", {}, basic("ada"))[0], 403)

    def test_a_cookie_works_on_every_node_until_its_session_ends(self):
        nodes = self.secured()
        leader, two, three = self.split(nodes)

        def log_in(node):
            return {"Cookie": self.ask(node, "POST", "/api/v1/session")[2]["Set-Cookie"].partition(";")[0]}

        def statuses(cookie, asked=nodes):
            return {self.ask(node, "GET", path, None, cookie)[0]
                    for node in asked for path in ("/api/v1/session", "/subjects")}

        first, second = log_in(two), log_in(three)
        self.assertEqual(statuses(first), {200})
        for wrong in (f"{two.id}.wrong", "9.wrong", "-1.", "wrong", f"{two.id}." + "x" * 1000):
            self.assertEqual(statuses({"Cookie": f"braid_session={wrong}"}, [three]), {401})
        self.move_shard_zero(nodes, two)
        self.assertEqual(statuses(first), {200})
        self.assertEqual(self.ask(leader, "DELETE", "/api/v1/session", None, first)[0], 204)
        self.assertEqual((statuses(first), statuses(second)), ({401}, {200}))
        three.kill()
        eventually(lambda: statuses(second, [leader, two]) == {401})

    def test_a_planned_move_of_shard_zero_fails_no_request_and_repeats_none(self):
        nodes = self.formed()
        leader, two, three = self.split(nodes)
        has_moved = threading.Event()

        def create_until_moved(path):
            statuses, body = [], {"pattern": "^none$", "definition": {"max-length": 1}}
            while not has_moved.is_set():
                statuses.append(self.ask(three, "PUT", path.format(len(statuses)), body)[0])
                time.sleep(0.01)
            return set(statuses)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            paths = ("/api/policies/%2F/p{}", "/api/queues/%2F/q{}")
            results = [pool.submit(create_until_moved, path) for path in paths]
            try:
                for node in (two, three, leader):
                    self.move_shard_zero(nodes, node)
            finally:
                has_moved.set()
        self.assertEqual([each.result() for each in results], [{201}, {201}])  # A second execution would answer 204.

    def test_a_request_waits_for_the_next_leader_and_fails_without_one(self):
        leader, two, three = self.split(self.formed())
        self.assertEqual(self.ask(two, "POST", "/subjects/a/versions", {"schema": '"string"'})[0], 200)
        leader.kill()
        began = time.monotonic()
        status = self.ask(two, "GET", "/subjects")[0]
        self.assertIn(status, [200] if time.monotonic() - began < 3 else [200, 503])  # A busy machine can take longer.
        eventually(lambda: self.ask(two, "GET", "/subjects")[1] == ["a"])
        successor, alone = self.split([two, three])
        successor.kill()
        self.assertEqual(self.ask(alone, "PUT", "/api/vhosts/new", {})[0], 503)
        self.assertEqual(self.ask(alone, "GET", "/ext/connect/v1/connectors")[0], 503)

    def test_a_change_whose_leader_does_not_answer_is_not_sent_again(self):
        leader, two, _ = self.split(self.formed())
        leader.freeze()
        status, problem, _ = self.ask(two, "POST", "/ext/connect/v1/apply", {})
        self.assertEqual((status, problem["code"]), (503, "unknown_outcome"))


class StompClient(stomp.ConnectionListener):
    def __init__(self, node):
        self.messages, self.receipts, self.has_ended = queue.Queue(), queue.Queue(), threading.Event()
        self.connection = stomp.Connection12([(HOST, port_of(node, "stomp"))])
        self.connection.set_listener("", self)
        self.connection.connect(wait=True)

    def on_message(self, frame):
        self.messages.put(frame.body)

    def on_receipt(self, frame):
        self.receipts.put(frame)

    def on_disconnected(self):
        self.has_ended.set()

    def subscribe(self, names):
        self.connection.subscribe(names, id=names, receipt="subscribed")
        self.receipts.get(timeout=PATIENCE_S)

    def send(self, name, body):
        self.connection.send(name, body, receipt="sent")
        self.receipts.get(timeout=PATIENCE_S)

    def next(self):
        return self.messages.get(timeout=PATIENCE_S)


class ExtensionClients(ShardZeroCase):
    SETTINGS = (loading("stomp", "lines"),
                "listeners.more=[{name: stomp, protocol: extension, port: 0},"
                " {name: lines, protocol: extension, port: 0}]")

    def test_connections_and_subscriptions_survive_changes_of_leaders(self):
        nodes = self.formed(*self.SETTINGS)
        leader, two, three = self.split(nodes)
        sender, reader = StompClient(two), StompClient(three)
        reader.subscribe("events/#")
        workers = [StompClient(node) for node in (two, three)]
        for worker in workers:
            worker.subscribe("$share/crew/jobs")
        listed = three.get("/api/v1/nodes/self/clients")["clients"]
        self.assertEqual([each["protocol"] for each in listed], ["stomp"] * 2)

        def check(label):
            sender.send("events/1", label)
            self.assertEqual(reader.next(), label)
            jobs = [f"{label} {number}" for number in range(4)]
            for job in jobs:
                sender.send("jobs", job)
            self.assertCountEqual([worker.next() for worker in workers for _ in range(2)], jobs)

        check("at first")
        for node in (two, leader):
            self.move_shard_zero(nodes, node)
            check(f"at node {node.id}")
        leader.kill()
        check("after the crash")
        self.assertFalse(any(client.has_ended.is_set() for client in (sender, reader, *workers)))

        workers[0].connection.unsubscribe("$share/crew/jobs", receipt="left")
        workers[1].connection.disconnect()
        eventually(lambda: not self.is_job_routed(two))

    def test_all_calls_of_a_client_and_of_its_instance_work_on_every_node(self):
        nodes = self.formed(*self.SETTINGS)
        _, two, _ = self.split(nodes)
        clients = []
        for node in nodes:
            connection = self.enterContext(socket.create_connection((HOST, port_of(node, "lines")), PATIENCE_S))
            clients.append(lines := connection.makefile("rw"))
            for verb in ("login", "topic", "append", "read", "queue"):
                print(verb, f"n{node.id}", file=lines, flush=True)
                self.assertEqual(lines.readline(), "appended\n" if verb == "read" else "ok\n", verb)
        publisher = Mqtt(two.ports["mqtt"])
        for node in nodes:
            publisher.publish(f"n{node.id}/1", "bound")
            self.assertEqual(eventually(lambda name=f"n{node.id}": amqp_channel(two).basic_get(name)[2]), b"bound")
        publisher.publish("news/1", "before")
        self.move_shard_zero(nodes, two)
        publisher.publish("news/1", "after")
        self.assertEqual([[lines.readline() for _ in range(2)] for lines in clients], [["before\n", "after\n"]] * 3)

    def test_a_drained_node_and_a_fenced_one_close_their_connections(self):
        _, two, three = self.split(self.formed(*self.SETTINGS))
        client = StompClient(two)
        client.subscribe("events/#")
        two.freeze()
        StompClient(three).send("events/1", "This is acknowledged when the frozen node has been fenced.")
        two.process.send_signal(signal.SIGCONT)
        self.assertTrue(client.has_ended.wait(PATIENCE_S))

        client = StompClient(three)
        eventually(lambda: two.tries("node", "drain", three.id, "-y").returncode == 0)
        self.assertTrue(client.has_ended.wait(PATIENCE_S))

    def test_a_shared_subscription_from_before_the_cluster_follows_shard_zero(self):
        one, = self.start(self.node(1, *self.SETTINGS))
        worker = StompClient(one)
        worker.subscribe("$share/crew/jobs")
        token = one.braid("cluster", "join-token")["token"]
        others = [self.node(number, f"cluster.join_token={token}", *self.SETTINGS) for number in (2, 3)]
        nodes = [one, *self.start(*others)]
        self.whole(*nodes)
        self.move_shard_zero(nodes, nodes[1])
        StompClient(nodes[2]).send("jobs", "work")
        self.assertEqual(worker.next(), "work")
