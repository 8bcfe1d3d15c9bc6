# Braid, Apache-2.0.
"""What does not depend on the data node: the choice of leaders, most of the admin API, and topics in memory."""
import itertools
import json
import random
import signal
import subprocess
import sys
import urllib.request

import confluent_kafka
import confluent_kafka.admin

from broker import eventually
from cluster_apart_test import ApartCase
from cluster_clients import kafka_settings
from cluster_spread_test import PARTITIONS, SpreadCase
from cluster_state_shards_test import coordinator
from secured import Mqtt
from shares_test import HOLDER
from tls_case import PATIENCE_S


class WithoutDataNode(ApartCase):
    def test_shards_get_new_leaders_while_no_node_can_become_the_data_node(self):
        nodes = self.five("node.loops=1")
        data_node = self.serving(*nodes)
        second, last_voter = random.sample([node for node in nodes[:3] if node is not data_node], 2)
        survivors = [last_voter, *nodes[3:]]
        topic = self.placed(data_node, "orders", [data_node, *nodes[3:]], [second, last_voter, nodes[3]])
        for partition in (0, 1):
            self.fill(data_node, topic, ["before"], "-p", partition)
        data_node.kill()
        second.kill()

        def leaders():
            answer = self.ask(nodes[4], "Metadata", 9, name=topic)
            return {each.leader_id for each in answer.topics[0].partitions} if answer else {-1}

        eventually(lambda: leaders() <= {node.id for node in survivors}, leaders)
        producer, failures = confluent_kafka.Producer(kafka_settings(survivors)), []
        for partition in (0, 1):
            producer.produce(topic, "after", partition=partition, on_delivery=lambda error, _: failures.append(error))
        self.assertEqual((producer.flush(PATIENCE_S), failures), (0, [None, None]))
        self.assertCountEqual(self.records(nodes[4], topic), ["before", "after"] * 2)
        self.assertFalse(any(node.leads() for node in survivors))
        for node in survivors:
            self.assertEqual([each["end"] for each in node.braid("topic", "describe", topic)["partitions"]], [2, 2])
            self.assertEqual(len(node.get(f"/api/v1/topics/{topic}/messages")["messages"]), 4)


class AdminOnAnyNode(SpreadCase):
    def call(self, node, method, path, body=None):
        """Returns the answer, which that node must have given itself."""
        request = urllib.request.Request(f"http://{node.host}:{node.ports['http']}/api/v1/{path}", method=method,
                                         data=body and json.dumps(body).encode(),
                                         headers={"Content-Type": "application/json"})
        response = urllib.request.urlopen(request, timeout=PATIENCE_S)
        self.assertEqual(response.headers["Braid-Node"], str(node.id), path)
        return response

    def test_a_node_without_replicas_serves_messages_groups_and_sessions_itself(self):
        nodes = self.formed("cluster.spread_replicas=false")
        node = self.joined(4)
        topic = self.created(nodes, "orders")

        def ask(*request):
            return json.load(self.call(node, *request))

        for partition in range(PARTITIONS):
            stored = ask("POST", f"topics/{topic}/messages", {"value": "old", "partition": partition})
            self.assertEqual(stored["offset"], 0)
        self.assertEqual(ask("POST", f"topics/{topic}/trim", {"before": "end"})["records"], PARTITIONS)
        ask("POST", "groups/readers/seek", {"topic": topic, "to": "start"})
        subscriber = Mqtt(nodes[1].ports["mqtt"])
        subscriber.subscribe(f"{topic}/#")
        ask("POST", "mqtt/messages", {"name": f"{topic}/1", "value": "new", "retain": True})
        self.assertEqual(subscriber.next()[1], "new")
        self.assertEqual([each["value"] for each in ask("GET", "mqtt/retained")["messages"]], ["new"])
        self.assertEqual([each["value"] for each in ask("GET", f"topics/{topic}/messages")["messages"]], ["new"])
        self.assertEqual(ask("GET", f"topics?stats=true&search={topic}")["topics"][0]["records"], 1)
        self.assertEqual([(each["name"], each["lag"]) for each in ask("GET", "groups")["groups"]], [("readers", 1)])
        self.assertEqual(ask("DELETE", "groups/readers"), {"deleted": "readers"})
        self.assertEqual(ask("GET", "clients?protocol=mqtt")["total"], 1)
        self.assertEqual(ask("GET", "sessions")["total"], 0)

    def test_a_tail_goes_on_when_the_data_node_dies(self):
        nodes = self.formed()
        data_node = self.serving(*nodes)
        reader, writer = random.sample([node for node in nodes if node is not data_node], 2)
        topic = self.created(nodes, "orders")
        tails = [self.call(reader, "GET", path) for path in (f"topics/{topic}/tail", f"mqtt/tail?name={topic}/%23")]
        data_node.kill()
        self.write_each(writer, topic, "after")
        for tail in tails:
            events = (json.loads(line[6:]) for line in tail if line.startswith(b"data: "))
            values = (each["value"] for each in events if "value" in each)
            self.assertEqual(list(itertools.islice(values, PARTITIONS)), ["after"] * PARTITIONS)

    def write_each(self, node, topic, value):
        for partition in range(PARTITIONS):
            self.fill(node, topic, [value], "-p", partition, "-X", "enable.idempotence=true")

    def test_a_tail_ends_when_its_node_is_fenced(self):
        nodes = self.formed()
        node = random.choice([each for each in nodes if each is not self.serving(*nodes)])
        tail = self.call(node, "GET", "mqtt/tail?name=live/%23")
        node.freeze()
        self.serving(*nodes).says(f"node {node.id} is fenced")
        node.process.send_signal(signal.SIGCONT)
        self.assertIn(b"lost touch with the cluster", tail.read())
        self.whole(*nodes)


class InMemory(SpreadCase):
    def spread_topic(self, nodes):
        topic = self.created(nodes, "brief", "--config", "durability=memory")
        self.is_spread(topic, *nodes)
        self.write(nodes[0], topic, "first")
        return topic

    def write(self, node, topic, value):
        for partition in range(PARTITIONS):
            self.fill(node, topic, [value], "-p", partition)

    def read(self, node, topic):
        """Returns the offsets and values of each partition."""
        found = [[] for _ in range(PARTITIONS)]
        for line in self.kcat(node, "-C", "-e", "-q", "-t", topic, "-f", "%p %o %s\n").splitlines():
            partition, offset, value = line.split()
            found[int(partition)].append((int(offset), value))
        return found

    def test_all_protocols_and_the_admin_api_find_the_records_at_their_leaders(self):
        nodes = self.formed()
        topic = self.spread_topic(nodes)
        places = self.places(nodes[0], topic)
        told = self.ask(nodes[1], "Metadata", 9, name=topic).topics[0].partitions
        self.assertEqual([each.replica_nodes for each in told], [[leader] for leader, _ in places])
        subscriber, publisher = Mqtt(nodes[1].ports["mqtt"]), Mqtt(nodes[2].ports["mqtt"])
        subscriber.subscribe(f"{topic}/#")
        for number in range(30):
            publisher.publish(f"{topic}/{number}", "second")
            self.assertEqual(subscriber.next()[1], "second")
        for node in nodes:
            self.assertEqual(len(self.records(node, topic)), PARTITIONS + 30)
            self.assertEqual(sum(each["end"] for each in node.braid("topic", "partitions", topic)), PARTITIONS + 30)
            self.assertEqual(len(node.get(f"/api/v1/topics/{topic}/messages?limit=100")["messages"]), PARTITIONS + 30)
        self.assertEqual(self.places(nodes[0], topic), places)

    def test_a_failure_loses_only_its_leaders_records_and_no_offset_comes_again(self):
        nodes = self.formed()
        topic = self.spread_topic(nodes)
        victim, *others = random.sample(nodes, 3)
        before = self.leaders(victim, topic)
        victim.kill()
        self.is_spread(topic, *others)
        self.write(others[0], topic, "second")
        after = self.leaders(others[0], topic)
        self.start(victim)
        eventually(lambda: victim.figure_of_shards("led") >= 80 and others[0].status()["leaders_to_move"] == 0)
        self.assertEqual(self.leaders(victim, topic), after)
        self.assertEqual(self.read(victim, topic),
                         [[(1_000_000, "second")] if leader == victim.id else [(0, "first"), (1, "second")]
                          for leader in before])

    def test_records_do_not_return_with_their_former_leader(self):
        nodes = self.formed()
        topic = self.spread_topic(nodes)
        partition = random.randrange(PARTITIONS)
        shard = nodes[0].braid("topic", "describe", topic)["partitions"][partition]["shard"]
        first = self.leaders(nodes[0], topic)[partition]
        for number, leader in enumerate((first % 3 + 1, first), 1):
            nodes[0].braid("shard", "move", shard, leader)
            self.fill(nodes[0], topic, ["later"], "-p", partition)
            self.assertEqual(self.read(nodes[0], topic)[partition], [(number * 1_000_000, "later")])


class SharedRecords(SpreadCase):
    def test_the_stop_of_a_leader_counts_no_delivery_at_a_coordinator_elsewhere(self):
        nodes = self.formed("kafka.group_share_heartbeat_interval=200ms")
        nodes[0].braid("topic", "create", "jobs", "--partitions", 1)
        leader = next(node for node in nodes if [node.id] == self.leaders(nodes[0], "jobs"))
        others = [node for node in nodes if node is not leader]
        group = next(name for name in map(str, itertools.count()) if coordinator(nodes[0], name) != leader.id)
        admin = confluent_kafka.admin.AdminClient(kafka_settings(others))
        earliest = confluent_kafka.admin.ConfigEntry("share.auto.offset.reset", "earliest",
                                                     incremental_operation=confluent_kafka.admin.AlterConfigOpType.SET)
        resource = confluent_kafka.admin.ConfigResource("group", group, incremental_configs=[earliest])
        admin.incremental_alter_configs([resource])[resource].result()
        self.fill(leader, "jobs", ["held"])
        command = [sys.executable, "-c", HOLDER, kafka_settings(others)["bootstrap.servers"], group, "jobs"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as holder:
            try:
                self.assertEqual(holder.stdout.readline(), b"holds\n")
                holder.send_signal(signal.SIGSTOP)
                self.assertEqual(leader.stop(), 0)
            finally:
                holder.kill()
        consumer = confluent_kafka.ShareConsumer(kafka_settings(others, group_id=group))
        self.addCleanup(consumer.close)
        consumer.subscribe(["jobs"])
        self.assertEqual([each.delivery_count() for each in eventually(lambda: list(consumer.poll(0.2)))], [1])
