# Braid, Apache-2.0.
#
# What outlives the node that leads, and what Kafka's clients are told before and after. All stories share one cluster
# and one death: each is told up to its `yield`, then the leader is killed, and they go on.
import socket
import ssl
import time

import confluent_kafka
import pika
from confluent_kafka import TopicPartition
from kafka.record.default_records import DefaultRecordBatchBuilder

from broker import HOST, eventually
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel, drained, kafka_settings
from kafka_requests import ask, batch, found, key_coordinated_by
from secured import Mqtt
from tls_case import PATIENCE_S

NOT_LEADER, NOT_COORDINATOR, OUT_OF_ORDER = 6, 16, 45


def numbered_batch(sequence):
    builder = DefaultRecordBatchBuilder(2, 0, False, 7, 0, sequence, 1024)
    builder.append(0, None, None, b"x", [])
    return bytes(builder.build())


class Outliving(ShardsCase):
    HAS_TLS = True

    def test_all_stories(self):
        nodes = self.seeds()
        last = nodes[2]
        last.settings += [f"kafka.advertised=localhost:{last.ports['kafka']}", f"kafka.advertised_tls=localhost:{last.tls_ports['kafka']}"]
        for node in nodes:
            node.settings[:2] = nodes[0].settings[:2]  # one certificate
        self.ca = nodes[0].authority.certificate
        self.serving(*self.whole(*self.start(*nodes)))
        self.spread(*nodes)
        for node in nodes:
            eventually(lambda: ask(self.kafka(node), "Metadata", 9, topics=[]), "it has heard where the leader listens")
        stories = [story(nodes) for story in (self.metadata_waits_for_the_next_leader, self.each_listener_has_its_addresses,
                                              self.others_name_the_leader, self.amqp, self.exchanges_that_are_not_durable, self.mqtt,
                                              self.policies_and_quotas, self.durabilities)]
        for story in stories:
            next(story)
        self.killed_at = time.monotonic()
        nodes[0].kill()
        for story in stories:
            with self.subTest(story.__name__):
                next(story, None)

    def kafka(self, node):
        return self.enterContext(socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S))

    def metadata_waits_for_the_next_leader(self, nodes):
        dead, asked, _ = nodes
        yield
        eventually(lambda: asked.figure("cluster_nodes_unreachable") == 1)
        for software, named in [("librdkafka", nodes), ("kgo", nodes[1:]), ("sarama", nodes[1:]), (None, nodes[1:])]:
            connection = self.kafka(asked)
            if software:
                ask(connection, "ApiVersions", 3, client_software_name=software, client_software_version="1")
            told = ask(connection, "Metadata", 9, topics=[])
            if time.monotonic() - self.killed_at < 2.4:  # behind a longer election it says what it has, or ends the connection
                self.assertEqual({each.node_id: each.port for each in told.brokers}, {node.id: node.ports["kafka"] for node in named})
                self.assertNotEqual(told.controller_id, dead.id)
        self.serving(*nodes)

    def each_listener_has_its_addresses(self, nodes):
        def addresses(connection):
            return [(each.host, each.port) for node in nodes for each in ask(connection, "Metadata", 9, topics=[]).brokers if each.node_id == node.id]

        hosts, asked = [HOST, HOST, "localhost"], nodes[1]
        plain = self.kafka(asked)
        eventually(lambda: addresses(plain) == [(host, node.ports["kafka"]) for host, node in zip(hosts, nodes)], lambda: addresses(plain))
        with socket.create_connection((HOST, asked.tls_ports["kafka"]), PATIENCE_S) as tcp:
            encrypted = ssl.create_default_context(cafile=self.ca).wrap_socket(tcp, server_hostname=HOST)
            self.assertEqual(addresses(encrypted), [(host, node.tls_ports["kafka"]) for host, node in zip(hosts, nodes)])
        over_tls = ["-b", f"{HOST}:{asked.tls_ports['kafka']}", "-X", "security.protocol=ssl", "-X", f"ssl.ca.location={self.ca}",
                    "-X", "ssl.endpoint.identification.algorithm=none"]
        self.fill(asked, "secret", ["before"], *over_tls)
        yield
        self.assertEqual(self.kcat(asked, *over_tls, "-C", "-e", "-q", "-t", "secret"), "before\n")

    def others_name_the_leader(self, nodes):
        def leader_of(name, asked=nodes[1]):
            leader, = found(ask(self.kafka(asked), "Metadata", 9, name=name), "leader_id")
            return next(node for node in nodes if node.id == leader)

        def check(leader, living):
            connection, topic = self.kafka(next(node for node in living if node is not leader)), dict(name=name, topic=name, topic_id=topic_id)
            for request, version, more in [("Produce", 10, dict(acks=-1, records=batch())), ("Fetch", 16, dict(forgotten_topics_data=[]))]:
                told = ask(connection, request, version, **topic, **more)
                self.assertEqual((found(told, "error_code")[-1], found(told, "leader_id"), found(told, "port")),
                                 (NOT_LEADER, [leader.id], [leader.ports["kafka"]]))
            for request, version in [("ListOffsets", 7), ("OffsetForLeaderEpoch", 4), ("DeleteRecords", 2)]:
                self.assertEqual(found(ask(connection, request, version, **topic), "error_code"), [NOT_LEADER])
            coordinator, other, *_ = sorted(living, key=lambda node: not node.leads())
            eventually(lambda: coordinator.status()["leaders_to_move"] == 0)
            connection = self.kafka(other)
            group, producer = (key_coordinated_by(connection, coordinator, each) for each in (False, True))
            for request, version in [("JoinGroup", 7), ("SyncGroup", 3), ("Heartbeat", 4), ("LeaveGroup", 2), ("OffsetCommit", 8)]:
                self.assertIn(NOT_COORDINATOR, found(ask(connection, request, version, group_id=group, **topic), "error_code"), request)
            # aiokafka's producer takes no other hint: where a connection ends it asks the same node again, for ever.
            transaction = dict(transactional_id=producer, v3_and_below_transactional_id=producer, group_id=group, **topic)
            for request in ("AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn"):
                self.assertEqual(found(ask(connection, request, 3, **transaction), "error_code"), [NOT_COORDINATOR], request)
            told_of_partitions = ask(connection, "AddPartitionsToTxn", 3, partitions=[0], **transaction)
            self.assertEqual(found(told_of_partitions, "partition_error_code"), [NOT_COORDINATOR])
            # Without a word of the members: kafkajs cannot catch both errors.
            self.assertEqual(found(ask(connection, "LeaveGroup", 3, group_id=group), "error_code"), [NOT_COORDINATOR])
            return found(told, "leader_epoch")

        name = next(name for name in map("told{}".format, range(6)) if nodes[0].braid("topic", "create", name) and leader_of(name) is nodes[0])
        topic_id = ask(self.kafka(nodes[0]), "Metadata", 12, name=name).topics[0].topic_id
        first_epoch = check(nodes[0], nodes)
        connection = self.kafka(nodes[0])
        produce = lambda sequence: found(ask(connection, "Produce", 9, name=name, acks=-1, records=numbered_batch(sequence)), "error_code")
        # A gap is told only when it lasts: librdkafka would begin a new epoch.
        self.assertEqual([produce(0), produce(2), produce(1)], [[0], [NOT_LEADER], [0]])
        time.sleep(1.1)  # the next gap has a second of its own
        self.assertEqual(produce(3), [NOT_LEADER])
        yield
        eventually(lambda: nodes[0] is not leader_of(name) is leader_of(name, nodes[2]))
        self.assertGreater(check(leader_of(name), nodes[1:]), first_epoch)
        connection = self.kafka(leader_of(name))
        self.assertEqual([produce(1), produce(3)], [[0], [NOT_LEADER]])
        eventually(lambda: produce(3) == [OUT_OF_ORDER], pause_s=0.1)
        self.assertEqual(self.records(nodes[1], name), ["x", "x"])

    def amqp(self, nodes):
        """Definitions, messages, and what was acknowledged."""
        channel = amqp_channel(*nodes)
        channel.exchange_declare("jobs", "fanout", durable=True)
        for name in ("work", "copy", "gone"):
            channel.queue_declare(name, durable=True)
            channel.queue_bind(name, "jobs")
        for body in "abc":
            channel.basic_publish("jobs", "", body, PERSISTENT)
        worker = channel.connection.channel()
        worker.tx_select()  # commit-ok tells that the acknowledgement is kept
        worker.basic_ack(worker.basic_get("work")[0].delivery_tag)
        worker.tx_commit()
        channel.queue_delete("gone")
        channel.connection.close()
        self.assertEqual(amqp_channel(*nodes).basic_get("work")[2], b"b")  # and held
        yield
        channel = amqp_channel(*nodes)
        channel.basic_publish("jobs", "", "d", PERSISTENT)
        self.assertEqual((drained(channel, "work"), drained(amqp_channel(*nodes), "copy")), (list("bcd"), list("abcd")))
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "NOT_FOUND", drained, amqp_channel(*nodes), "gone")

    def exchanges_that_are_not_durable(self, nodes):
        channel = amqp_channel(*nodes)
        channel.queue_declare("orders", durable=True)
        for name in ("plain", "deleted", "automatic"):
            channel.exchange_declare(name, auto_delete=name == "automatic")
            for key in ("bound", "unbound"):
                channel.queue_bind("orders", name, key)
        channel.queue_unbind("orders", "plain", "unbound")
        channel.exchange_delete("deleted")
        yield
        channel = amqp_channel(*nodes)
        channel.exchange_declare("plain")  # as a publisher does that is back before the consumer who binds
        for key in ("bound", "unbound"):
            channel.basic_publish("plain", key, key, PERSISTENT)
        self.assertEqual(drained(channel, "orders"), ["bound"])
        channel.exchange_declare("automatic", passive=True)  # The other nodes remember it.
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "NOT_FOUND", channel.exchange_declare, "deleted", passive=True)

    def mqtt(self, nodes):
        """Sessions and retained messages."""
        lasting = {"client_id": "away", "lasting": True, "version": 4}
        device = Mqtt(nodes[0].ports["mqtt"], **lasting)
        device.subscribe("plant/#")
        device.close()
        sender = Mqtt(nodes[0].ports["mqtt"])
        sender.publish("plant/pump", "on", 2)
        sender.publish("state", "kept", retain=True)
        yield
        leader = self.serving(*nodes)
        sender = Mqtt(leader.ports["mqtt"])
        sender.publish("plant/valve", "open")
        sender.subscribe("state")
        self.assertEqual(sender.next(), ("state", "kept"))
        device = Mqtt(leader.ports["mqtt"], **lasting)
        self.assertEqual([device.next(), device.next()], [("plant/pump", "on"), ("plant/valve", "open")])

    def policies_and_quotas(self, nodes):
        nodes[1].braid("policy", "set", "short", "--pattern", "^short", "--define", "max-length=1")
        nodes[2].braid("quota", "set", "producer_byte_rate=1KiB", "--client-id", "slow")
        yield
        channel = amqp_channel(*nodes)
        channel.queue_declare("short")
        for body in "ab":
            channel.basic_publish("", "short", body)
        self.assertEqual(drained(channel, "short"), ["b"])
        pauses = []
        producer = confluent_kafka.Producer(kafka_settings(nodes[1:], client_id="slow", throttle_cb=pauses.append))
        producer.produce("throttled", b"x" * 100_000)
        eventually(lambda: producer.poll(0.1) and pauses)

    def durabilities(self, nodes):
        """`os` is replicated. `memory` is the leader's alone, and its offsets never come again."""
        ids, first = sorted(node.id for node in nodes), nodes[0]
        for name in ("os", "memory"):
            created = first.braid("topic", "create", name, "--config", f"durability={name}")
            first.braid("shard", "move", first.braid("topic", "describe", created["name"])["partitions"][0]["shard"], first.id)
            self.fill(first, name, ["a", "b"])
        for request, version in [("Metadata", 9), ("DescribeTopicPartitions", 0)]:
            told = lambda name, what: sorted(*found(ask(self.kafka(nodes[1]), request, version, name=name, cursor=None), what))
            seen = lambda: [told(name, what) for name in ("os", "memory") for what in ("replica_nodes", "isr_nodes")]
            eventually(lambda: seen() == [ids, ids, [first.id], [first.id]], seen)
        sizes = lambda node: {topic.name: topic.partitions[0].partition_size for topic in ask(self.kafka(node), "DescribeLogDirs", 4, topics=None).results[0].topics}
        self.assertGreater(min(sizes(first)["os"], sizes(first)["memory"]), 0)
        for node in nodes[1:]:
            eventually(lambda: sizes(node).get("os") == sizes(first)["os"])
            self.assertNotIn("memory", sizes(node))
        consumer = confluent_kafka.Consumer(kafka_settings(nodes, group_id="g", auto_offset_reset="error"))
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition("memory", 0, 0)])
        read = lambda count: [(each.offset(), each.value()) for each in consumer.consume(count, PATIENCE_S)]
        self.assertEqual(read(2), [(0, b"a"), (1, b"b")])
        place = consumer.position([TopicPartition("memory", 0)])
        self.assertIsNotNone(place[0].leader_epoch)
        yield
        self.assertEqual([self.records(nodes[1], name) for name in ("os", "memory")], [["a", "b"], []])
        self.fill(nodes[1], "memory", ["c"])
        self.assertEqual(read(1), [(1_000_000, b"c")])
        heir = self.serving(*nodes)
        self.only_with_what_it_has(heir, nodes)
        self.fill(heir, "memory", ["d"])
        self.assertEqual(self.kcat(heir, "-C", "-e", "-q", "-t", "memory", "-f", "%o %s"), "2000000 d")
        # Who has last read two leaders ago is not told of a truncation either.
        consumer = confluent_kafka.Consumer(kafka_settings([heir], group_id="g", auto_offset_reset="error"))
        self.addCleanup(consumer.close)
        consumer.assign(place)
        self.assertEqual(read(1), [(2_000_000, b"d")])
