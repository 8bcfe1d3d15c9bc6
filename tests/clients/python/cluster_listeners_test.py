# Braid, Apache-2.0.
#
# Kafka's listeners in a cluster, as for one address inside, another outside (docs/cluster.md, "Addresses for Kafka").
import json
import socket
import ssl

from confluent_kafka import Consumer, Producer

from broker import HOST, eventually
from cluster_clients import ShardsCase
from kafka_requests import ask
from tls_case import PATIENCE_S


def outer_port(node):
    return node.held_for_nodes.numbers[1]


def add_listener(node, **fields):
    node.settings.append("listeners.more=" + json.dumps([{"name": "outside", "protocol": "kafka", "port": outer_port(node), **fields}]))


def advertise(*nodes, **fields):
    for node in nodes:
        add_listener(node, advertised=f"localhost:{outer_port(node)}", **fields)


def outer_addresses(nodes):
    return {node.id: ("localhost", outer_port(node)) for node in nodes}


class Listeners(ShardsCase):
    HAS_TLS = True

    def assertTells(self, port, wanted, authority=None):
        def told():
            connection = socket.create_connection((HOST, port), PATIENCE_S)
            if authority:
                connection = ssl.create_default_context(cafile=authority.certificate).wrap_socket(connection, server_hostname=HOST)
            with connection:
                answer = ask(connection, "Metadata", 9, topics=[])
                return answer and {each.node_id: (each.host, each.port) for each in answer.brokers}

        eventually(lambda: told() == wanted, told)

    def test_one_that_is_not_advertised_sends_clients_to_the_usual_ports_of_its_own_kind(self):
        _, two, three = nodes = self.seeds()
        add_listener(two)
        add_listener(three, tls=True)
        self.serving(*self.whole(*self.start(*nodes)))
        self.assertTells(outer_port(two), {node.id: (HOST, node.ports["kafka"]) for node in nodes})
        self.assertTells(outer_port(three), {node.id: (HOST, node.tls_ports["kafka"]) for node in nodes}, three.authority)

    def test_clients_outside_need_no_address_inside_also_across_a_failover(self):
        nodes = self.seeds()
        advertise(*nodes)
        for node in nodes:
            node.settings.append(f"kafka.advertised={HOST}:{node.id}")  # where nobody listens
        first = self.serving(*self.whole(*self.start(*nodes)))
        first.braid("topic", "create", "t", "--partitions", 12)
        self.spread(*nodes)
        for node in self.whole(*nodes):
            self.assertTells(outer_port(node), outer_addresses(nodes))
            self.assertTells(node.ports["kafka"], {each.id: (HOST, each.id) for each in nodes})
        outside = {"bootstrap.servers": ",".join(f"{HOST}:{outer_port(node)}" for node in nodes), "log_level": 0,
                   "broker.address.family": "v4"}
        producer, sent = Producer({**outside, "enable.idempotence": True}), []

        def write(word):
            for partition in range(12):
                sent.append(f"{word} {partition}".encode())
                producer.produce("t", sent[-1], partition=partition)
            self.assertEqual(producer.flush(PATIENCE_S), 0)

        write("before")
        self.killed(nodes)
        write("behind")
        consumer = Consumer({**outside, "group.id": "g", "auto.offset.reset": "earliest"})
        self.addCleanup(consumer.close)
        consumer.subscribe(["t"])
        self.assertCountEqual([each.value() for each in consumer.consume(len(sent), PATIENCE_S)], sent)

    def test_a_node_that_lacks_it_is_not_named_and_leads_nothing_until_it_has_it(self):
        one, two, three = nodes = self.seeds()
        advertise(one, two, tls=True)
        self.whole(*self.start(*nodes))
        self.serving(one)
        eventually(lambda: two.figure_of_shards("led") in range(126, 130), "two nodes share the shards")
        self.assertEqual(three.figure_of_shards("led"), 0)
        self.assertTells(outer_port(two), outer_addresses([one, two]), two.authority)
        one.says("nodes differ in which of listeners.more they advertise")
        self.assertEqual(three.stop(), 0)
        advertise(three, tls=True)
        self.start(three)
        self.assertTells(outer_port(two), outer_addresses(nodes), two.authority)
        self.spread(*nodes)

    def test_a_keeper_that_has_it_takes_over_from_a_data_node_that_does_not(self):
        one, two, three = nodes = self.seeds()
        advertise(two, three)
        self.start(*nodes)
        self.serving(two, three)
        self.whole(*nodes)
        self.assertTells(outer_port(two), outer_addresses([two, three]))
        self.assertIn("lacks a Kafka listener", two.tries("partition", "transfer", one.id, "-y").stderr)

    def test_nodes_that_advertise_the_same_address_are_warned_of(self):
        nodes = self.seeds()
        for node in nodes:
            add_listener(node, advertised="balancer:9094")
        self.start(*nodes)[0].says("nodes 1, 2, 3 advertise balancer:9094")

    def test_a_node_that_does_not_get_its_port_back_ends(self):
        *others, three = self.formed("cluster.spread_leaders=false")
        for node in others:
            node.kill()
        eventually(lambda: not three.listens("kafka"), "it has no majority", pause_s=0.1)
        with socket.create_server((HOST, three.ports["kafka"])):
            self.start(*others)
            three.ends_with("the listener kafka cannot reopen its port")

    def test_a_node_alone_tells_each_listeners_own_address(self):
        node = self.node(1, "kafka.advertised=inside:9092")
        advertise(node)
        self.start(node)
        self.assertTells(outer_port(node), outer_addresses([node]))
        self.assertTells(node.ports["kafka"], {1: ("inside", 9092)})
        with socket.create_connection((HOST, outer_port(node)), PATIENCE_S) as connection:
            config, = ask(connection, "DescribeConfigs", 2, resource_type=4, resource_name="1",
                          configuration_keys=["advertised.listeners"]).results[0].configs
        self.assertEqual(config.value, f"PLAINTEXT://inside:9092,outside://localhost:{outer_port(node)}")
