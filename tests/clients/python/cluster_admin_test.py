# Braid, Apache-2.0.
"""The admin API describes the whole cluster through any node, and names the nodes that do not answer."""
import collections
import json
import signal
import socket
import uuid

import confluent_kafka

import kafka_groups
from broker import HOST, eventually
from cluster_clients import kafka_settings
from cluster_equal_nodes_test import EqualNodesCase
from cluster_state_shards_test import StateShardsCase, coordinator, request
from kafka_requests import ask
from secured import Mqtt
from tls_case import PATIENCE_S

PASSWORD = "a long enough password"
UNANSWERED = "Braid-Unanswered-Nodes"


def commit(nodes, group, topic):
    consumer = confluent_kafka.Consumer(kafka_settings(nodes, group_id=group))
    consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, 0)], asynchronous=False)
    consumer.close()


def read_event(stream):
    """Returns the name and the data of the next event. A step has no name."""
    name = ""
    for line in stream:
        if line.startswith(b"event: "):
            name = line[7:].strip().decode()
        if line.startswith(b"data: "):
            return name, json.loads(line[6:])
    return None


class Totals(StateShardsCase):
    def answer_of_all(self, nodes, path):
        first, *others = (node.get(path) for node in nodes)
        self.assertEqual(others, [first] * len(others), path)
        return first

    def test_totals_and_lists_cover_all_nodes(self):
        nodes = self.formed("mqtt.sys_interval=off")
        nodes[0].braid("topic", "create", "orders", "--partitions", 6)
        for node in nodes:
            for number in range(node.id):
                self.device(node, f"device-{node.id}-{number}", True).publish(f"orders/{number}", "x")
            channel = self.channel(node)
            channel.queue_declare(f"queue-{node.id}", durable=True)
            channel.basic_publish("", f"queue-{node.id}", "x")
        for node in nodes:
            protocols = node.get("/api/v1/overview")["protocols"]
            self.assertEqual([(protocols[name]["connections"], protocols[name]["messages_in"])
                              for name in ("mqtt", "amqp")], [(6, 6), (3, 3)])
        eventually(lambda: [node.get("/api/v1/topics?stats=true&search=orders")["topics"][0].get("records")
                            for node in nodes] == [6] * 3)
        self.assertEqual(self.answer_of_all(nodes, "/api/v1/sessions")["total"], 6)
        self.assertEqual(self.answer_of_all(nodes, "/api/queues?columns=messages"), [{"messages": 1}] * 3)
        self.assertEqual(self.answer_of_all(nodes, "/api/nodes?columns=name,os_pid"),
                         [{"name": f"braid@{node.id}", "os_pid": str(node.process.pid)}
                          for node in sorted(nodes, key=lambda node: node.id)])
        exported = self.serving(*nodes).open("/metrics/compat?as=rabbitmq").read().decode()
        self.assertIn("rabbitmq_connections 3", exported)

    def test_a_trace_has_the_subscribers_and_the_steps_of_all_nodes(self):
        nodes = self.formed()
        names = []
        for node in nodes:
            for number in range(4):
                names.append(f"reader-{node.id}-{number}")
                self.device(node, names[-1], number % 2 == 0).subscribe("news/#" if number < 2 else "+/today")
        self.device(nodes[1], "member").subscribe("$share/desk/news/#")
        trace = self.answer_of_all(nodes, "/api/v1/trace?name=news/today")
        self.assertTrue(trace["complete"])
        self.assertCountEqual([step["name"] for step in trace["steps"] if step["gets"]], [*names, "$share/desk/news/#"])

        with nodes[2].open("/api/v1/trace/steps?name=alarms/%23") as stream:
            self.assertEqual(read_event(stream)[0], "ready")
            for node in nodes:
                self.device(node, f"sensor-{node.id}").publish(f"alarms/{node.id}", "x")
            seen = set()
            while len(seen) < 3:
                step = read_event(stream)[1]
                seen.add((step["node"], step["client_id"]))
            self.assertEqual(seen, {(node.id, f"sensor-{node.id}") for node in nodes})

    def test_a_node_that_does_not_answer_is_named(self):
        _, silent, other = self.spread_cluster()
        self.device(silent, "lost")
        self.device(other, "kept")
        with other.open("/api/v1/trace/steps") as stream:
            self.assertEqual(read_event(stream)[0], "ready")
            silent.freeze()
            self.assertEqual(other.get("/api/v1/overview")["unanswered_nodes"], [silent.id])
            while (event := read_event(stream))[0] == "":
                pass
            self.assertEqual(event, ("unanswered", {"nodes": [silent.id]}))
        for path in ("clients", "overview", "trace?name=a", "usage/tenants", "usage/users"):
            self.assertEqual(other.get(f"/api/v1/{path}")["unanswered_nodes"], [silent.id], path)
        for path in ("connections", "overview", "nodes"):
            self.assertEqual(other.open(f"/api/{path}").headers[UNANSWERED], str(silent.id), path)
        listed = other.tries("client", "list")
        self.assertEqual((listed.returncode, "kept" in listed.stdout, "lost" in listed.stdout), (0, True, False))
        self.assertIn(f"these nodes did not answer: {silent.id}", listed.stderr)
        silent.process.send_signal(signal.SIGCONT)
        eventually(lambda: other.open("/api/v1/overview").headers[UNANSWERED] is None, pause_s=0.2)

    def test_a_node_that_coordinates_nothing_forwards_requests_about_groups(self):
        nodes = self.formed("cluster.spread_leaders=false")
        nodes[0].braid("topic", "create", "orders")
        commit(nodes, "clerks", "orders")
        other = next(node for node in nodes if not node.leads())
        with socket.create_connection((HOST, other.ports["kafka"]), PATIENCE_S) as connection:
            group, = ask(connection, "DescribeGroups", 3, groups=["clerks"]).groups
            self.assertEqual((group.error_code, group.group_state), (0, "Empty"))
            deleted = ask(connection, "OffsetDelete", 0, group_id="clerks", name="orders", partition_index=0)
            self.assertEqual((deleted.error_code, deleted.topics[0].partitions[0].error_code), (0, 0))
            commit(nodes, "clerks", "orders")
            self.assertEqual(ask(connection, "DeleteGroups", 1, groups_names=["clerks"]).results[0].error_code, 0)
        self.assertEqual(other.get("/api/v1/groups")["groups"], [])

    def test_every_node_describes_groups_of_the_newer_protocols_alike(self):
        nodes = self.formed()
        connections = {node.id: self.enterContext(socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S))
                       for node in nodes}
        for kind, version in (("Consumer", 1), ("Share", 1), ("Streams", 0)):
            nodes[0].braid("topic", "create", kind, "--partitions", 2)
            home, any_id = connections[coordinator(nodes[0], kind)], uuid.uuid4()
            self.assertEqual(kafka_groups.ask(home, f"{kind}GroupHeartbeat", version, kind, any_id), 0)
            describe = f"{kind}GroupDescribe"
            fields, _ = kafka_groups.layout(describe, version, kind, any_id.bytes)
            self.assertEqual(kafka_groups.ask(home, describe, version, kind, any_id), 0)
            eventually(lambda it=(describe, version, fields): 1 == len(
                {kafka_groups.exchange(each, *it) for each in connections.values()}), describe)

    def test_each_node_applies_the_limit_of_offline_sessions_to_its_own_shards(self):
        nodes = self.formed("mqtt.max_offline_sessions=4")
        for number in range(60):
            self.device(nodes[number % 3], f"device-{number}", True).close()
        eventually(lambda: nodes[0].get("/api/v1/sessions")["total"] == 12, lambda: nodes[0].get("/api/v1/sessions"))

    def test_usage_is_the_highest_count_of_any_node(self):
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        nodes = self.formed("security.authentication=required", f"security.admin_password={PASSWORD}")
        nodes[0].braid("user", "create", "ada", "--tenant", "red", "--password-file", "-", input=PASSWORD)
        for number in range(30):
            self.addCleanup(Mqtt(nodes[0].ports["mqtt"], "ada", PASSWORD, f"device-{number}", 4, lasting=True).close)
        shards = nodes[0].get("/api/v1/shards")["shards"]
        counts = collections.Counter(shards[each["shard"]]["leader"]
                                     for each in nodes[0].get("/api/v1/sessions")["sessions"])
        for node in nodes:
            for kind in ("tenants", "users"):
                self.assertEqual([each["used"]["sessions"] for each in node.get(f"/api/v1/usage/{kind}")[kind]
                                  if each["tenant"] == "red"], [max(counts.values())])


class Stalled(EqualNodesCase):
    def test_lists_go_on_without_the_shards_that_have_no_quorum(self):
        nodes = self.even_cluster(5)
        asked, lost = self.serving(*nodes), nodes[3:]
        asked.braid("topic", "create", "orders")
        channel = self.channel(asked)
        for number in range(40):
            channel.queue_declare(f"queue-{number}", durable=True)
            self.device(asked, f"device-{number}", True).close()
            commit(nodes, f"group-{number}", "orders")
        stalled = {each["shard"] for each in asked.get("/api/v1/shards")["shards"] if {4, 5} <= set(each["replicas"])}

        def split(path, prefix):
            names = {f"{prefix}-{number}" for number in range(40)}
            down = {name for name in names if asked.get(f"{path}/{name}")["shard"] in stalled}
            self.assertTrue(down and down != names, path)
            return names - down, down

        queues, sessions, groups = (split(*each) for each in (
            ("/api/queues/%2F", "queue"), ("/api/v1/sessions", "device"), ("/api/v1/groups", "group")))
        for node in lost:
            node.kill()
        eventually(lambda: "replica sets have no reachable" in str(asked.status()))

        def listed(path, key):
            status, page = eventually(lambda: (it := request(nodes[1], "GET", path))[0] == 200 and it, path)
            self.assertEqual((status, page["unanswered_nodes"]), (200, [4, 5]))
            return page[key]

        self.assertEqual({each["client_id"] for each in listed("sessions", "sessions")}, sessions[0])
        self.assertEqual({each["name"] for each in listed("groups", "groups")}, groups[0])
        for order in ("name", "messages"):
            self.assertEqual({each["name"]: each["state"] for each in listed(f"queues?sort={order}", "queues")},
                             dict.fromkeys(queues[0], "running") | dict.fromkeys(queues[1], "down"))
        self.assertIn(min(queues[1]), asked.tries("queue", "list").stdout)
        for path in (f"v1/sessions/{min(sessions[1])}", f"v1/groups/{min(groups[1])}", f"queues/%2F/{min(queues[1])}"):
            status, problem = request(asked, "GET", path, root="api/")
            self.assertEqual(status, 503, path)
            self.assertIn("these nodes do not answer: 4, 5", str(problem))
