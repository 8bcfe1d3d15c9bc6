# Braid, Apache-2.0.
#
# Messages, queues, sessions and offsets outlive the node that had them (docs/cluster.md). Real processes and clients.
import concurrent.futures
import contextlib
import datetime
import re
import resource
import shutil
import signal
import socket
import threading
import time

import confluent_kafka
import confluent_kafka.admin
import pika
import proton

from amqp10_wire import Wire, composite, opening, sender, transfer
from broker import HOST, eventually
from cluster_clients import AMQP_ENDS, PERSISTENT, ShardsCase, amqp_channel, drained, kafka_settings
from kafka_requests import ask, ask_at_once, found
from secured import Mqtt
from tls_case import PATIENCE_S, packet, receive, run


class Failover(ShardsCase):
    def test_kafka_keeps_records_producers_offsets_and_transactions(self):
        nodes = self.formed()
        admin = confluent_kafka.admin.AdminClient(kafka_settings(nodes[1:2]))
        eventually(lambda: len(admin.list_topics(timeout=PATIENCE_S).brokers) == 3)
        made = admin.create_topics([confluent_kafka.admin.NewTopic(name, 1, factor) for name, factor in [("orders", 3), ("more", 4)]])
        made["orders"].result()
        self.assertRaisesRegex(confluent_kafka.KafkaException, "INVALID_REPLICATION_FACTOR", made["more"].result)
        ids = sorted(node.id for node in nodes)
        told = admin.list_topics("orders", PATIENCE_S)
        place = told.topics["orders"].partitions[0]
        self.assertEqual((sorted(told.brokers), sorted(place.replicas), sorted(place.isrs), place.leader), (ids, ids, ids, place.replicas[0]))

        producer = confluent_kafka.Producer(kafka_settings(nodes[:1], transactional_id="till"))
        producer.init_transactions(PATIENCE_S)
        group = kafka_settings(nodes, group_id="g", auto_offset_reset="earliest", enable_auto_commit=False)
        for number, commits in enumerate([True, False, True]):
            producer.begin_transaction()
            producer.produce("orders", f"{number} before")
            self.assertEqual(producer.flush(PATIENCE_S), 0)
            dead, leader = self.killed(nodes)
            producer.produce("orders", f"{number} after")
            self.assertEqual(producer.flush(PATIENCE_S), 0)
            (producer.commit_transaction if commits else producer.abort_transaction)(PATIENCE_S)
            eventually(lambda: dead.id not in admin.list_topics("orders", PATIENCE_S).topics["orders"].partitions[0].isrs)
            if commits:
                consumer = confluent_kafka.Consumer(group)
                consumer.subscribe(["orders"])
                self.assertEqual([each.value().decode() for each in consumer.consume(2, PATIENCE_S)], [f"{number} before", f"{number} after"])
                consumer.commit(asynchronous=False)
                consumer.close()
            self.start(dead)
            self.whole(*nodes)
        self.assertEqual([each.group_id for each in admin.list_consumer_groups().result().valid], ["g"])

    def test_a_leader_that_stops_waits_for_no_client_before_it_hands_over(self):
        """An idle pika does not answer `connection.close`, and its session would wait a whole second for that."""
        nodes = self.formed("log.level=debug")

        def stops_sooner():
            leader = self.serving(*nodes)
            channel = amqp_channel(leader)
            channel.queue_declare("work", durable=True)
            channel.basic_publish("", "work", "kept", PERSISTENT)
            self.assertEqual(leader.stop(), 0)
            self.assertEqual(drained(amqp_channel(self.serving(*nodes)), "work")[-1], "kept")
            began, handed = (datetime.datetime.fromisoformat(re.findall(rf"(\S+) debug .*shutdown: {step}", leader.text())[-1])
                             for step in ("finish sessions", "hand over"))
            self.start(leader)
            self.whole(*nodes)
            return (handed - began).total_seconds() < 1

        self.assertTrue(any(stops_sooner() for _ in range(5)), "a machine may stall, but not each time")

    def test_a_leader_that_stops_tells_members_to_look_for_another_coordinator(self):
        """kafkajs would keep to the dead one. Each is refused once: librdkafka would give a commit up."""
        leader, not_coordinator = self.serving(*self.formed("cluster.spread_leaders=false")), 16
        leader.braid("topic", "create", "orders")
        connections = [self.enterContext(socket.create_connection((HOST, leader.ports["kafka"]), PATIENCE_S)) for _ in range(2)]
        requests = [("OffsetCommit", 5, dict(group_id="committed", generation_id_or_member_epoch=-1, name="orders")),
                    ("Heartbeat", 3, dict(group_id="beaten", member_id="any"))]
        join = ("JoinGroup", 5, dict(group_id="joined", session_timeout_ms=30000, protocol_type="any", name="any", metadata=b""))

        def refusals(connection, request):
            """Of the request, and of a join before and behind it. They go in one write, so all are answered or none."""
            answers = ask_at_once(connection, join, request, request, join)
            self.assertTrue(all(each is not None for each in answers), "it has gone without a word")
            return [not_coordinator in found(each, "error_code") for each in answers]

        def refusals_until_it_stops(connection, request):
            refused = []
            while not (told := refusals(connection, request))[0]:
                refused += told[1:3]
            return sum(refused + told[1:3]), told[3]

        for each in zip(connections, requests):
            self.assertEqual(refusals(*each), [False] * 4)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            outcomes = pool.map(refusals_until_it_stops, connections, requests)
            self.assertEqual(leader.stop(), 0)
            self.assertEqual(list(outcomes), [(1, True)] * 2)

    def lasting_mqtt5(self, node):
        connection = self.enterContext(socket.create_connection((HOST, node.ports["mqtt"]), PATIENCE_S))
        connection.sendall(packet(0x10, b"\0\4MQTT\5\0\0\0" + b"\5\x11\0\1\0\0" + b"\0\6device"))
        return connection

    def test_a_leader_that_loses_its_term_refuses_no_connect(self):
        """MQTT.js never comes again behind a CONNACK that refuses."""
        one, *others = self.formed()
        for node in others:
            node.freeze()
            self.addCleanup(node.process.send_signal, signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            self.assertEqual(receive(self.lasting_mqtt5(one), 4), b"")

    def test_a_leader_that_makes_way_refuses_no_publish(self):
        """A client sends again what was not answered, and not what was refused."""
        one, two, _ = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "kept")
        device, reasons = self.lasting_mqtt5(one), []
        receive(device, receive(device, 2)[1])

        def publish_until_the_end():
            publish = lambda number: device.sendall(packet(0x32, b"\0\4kept" + number + b"\0"))
            for number in range(1, 51):
                publish(number.to_bytes(2, "big"))
            while not end.is_set():
                head = receive(device, 2)
                self.assertEqual(head[:1], b"\x40")
                answer = receive(device, head[1])
                reasons.append(answer[2:3] or b"\0")
                publish(answer[:2])

        end = threading.Event()
        self.addCleanup(end.set)
        publishing = concurrent.futures.ThreadPoolExecutor().submit(publish_until_the_end)
        eventually(lambda: reasons)
        eventually(lambda: two.tries("partition", "transfer", two.id, "-y") and two.leads())
        so_far = len(reasons)
        eventually(lambda: len(reasons) > so_far + 100 or publishing.done())
        end.set()
        publishing.result(PATIENCE_S)
        self.assertLess(max(reasons), b"\x80")

    def test_a_leader_that_stops_doubles_no_dead_letter(self):
        one, *others = self.formed()
        channel = amqp_channel(one)
        channel.queue_declare("dead", durable=True)
        channel.queue_declare("expiring", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
        ready = lambda: channel.queue_declare("dead", passive=True).method.message_count
        bodies, together = [str(number) for number in range(4000)], channel.connection.channel()
        together.tx_select()  # their times begin with the commit, and one is over each millisecond
        for body in bodies:
            together.basic_publish("", "expiring", body, pika.BasicProperties(delivery_mode=2, expiration=body))
        together.tx_commit()
        eventually(ready)
        self.assertEqual(one.stop(), 0)
        channel = amqp_channel(self.serving(*others))
        eventually(lambda: ready() >= len(bodies))
        self.assertEqual(sorted(drained(channel, "dead"), key=int), bodies)

    def test_a_deposed_leader_rejects_no_message_of_amqp_10_and_so_lets_its_sender_fail_over(self):
        one, *others = self.formed()
        amqp_channel(one).queue_declare("work", durable=True)
        plain, committing = (Wire((HOST, one.ports["amqp"]), opening() + sender(0, "/queues/work")) for _ in range(2))
        message = lambda body: proton.Message(body, durable=True).encode()
        plain.expect("flow"), committing.expect("flow")
        committing.send(sender(1, "coordinator"))
        committing.expect("flow")
        committing.send(transfer(1, 0, message(composite("declare"))))
        name = committing.expect("disposition")[4].value[0]
        committing.send(transfer(0, 1, message("who knows"), state=composite("transactional", name)))
        committing.expect("disposition")
        one.freeze()
        self.serving(*others)
        plain.send(transfer(0, 0, message("who knows")))
        committing.send(transfer(1, 2, message(composite("discharge", name, False))))
        one.process.send_signal(signal.SIGCONT)
        accepted = 0
        for wire in (plain, committing):
            with contextlib.closing(wire), contextlib.suppress(ConnectionError):
                while (frame := wire.next()).name not in ("close", "gone", "disposition"):
                    pass
                if frame.name == "disposition":
                    self.assertEqual(frame.fields[4], composite("accepted"))
                    accepted += 1
        self.assertGreaterEqual(drained(amqp_channel(others[0]), "work").count("who knows"), accepted)

    def test_a_leader_whose_disk_refuses_makes_way(self):
        one, *others = nodes = self.formed()
        values = [f"{number:0999}" for number in range(3000)]
        self.fill(one, "kept", values, "-X", "enable.idempotence=true")
        resource.prlimit(one.process.pid, resource.RLIMIT_FSIZE, (2 << 20, resource.RLIM_INFINITY))
        self.fill(others[0], "kept", ["meanwhile"], "-X", "enable.idempotence=true")
        self.serving(*others)
        resource.prlimit(one.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
        self.assertEqual(self.records(self.serving(*self.whole(*nodes)), "kept"), [*values, "meanwhile"])

    def test_a_leader_that_cannot_open_its_catalog_again_lets_its_clients_go(self):
        one, *others = nodes = self.formed()
        connection = amqp_channel(one).connection
        (one.data / "catalog.log.new").mkdir()
        resource.prlimit(one.process.pid, resource.RLIMIT_FSIZE, (16_000, resource.RLIM_INFINITY))  # less than its votes
        others[0].tries("topic", "create", "any")
        self.serving(*others)
        resource.prlimit(one.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
        eventually(lambda: not one.listens("kafka"), "it names itself the leader no more", pause_s=0.1)
        self.assertRaises(AMQP_ENDS, eventually, connection.process_data_events)
        (one.data / "catalog.log.new").rmdir()
        self.whole(*nodes)

    def test_min_insync_replicas_metadata_health_and_metrics_know_who_is_missing(self):
        one, two, three = nodes = self.formed()
        one.braid("topic", "create", "all", "--config", "min.insync.replicas=3")
        self.fill(one, "all", ["three"])
        figures = lambda node, *names: [node.figure_of_shards(name) for name in names]
        behind = lambda: figures(two, *(f'node_behind{{node="{node.id}"}}' for node in nodes))
        sums = lambda nodes, *names: [sum(each) for each in zip(*(figures(node, *names) for node in nodes))]
        eventually(lambda: sums(nodes, "led", "followed", "under_replicated", "leaderless") == [256, 512, 0, 0] and behind() == [0, 0, 0])
        is_named = lambda: f"broker {three.id} at" in self.kcat(one, "-L")
        eventually(is_named)

        def offline(request, version):
            with socket.create_connection((HOST, two.ports["kafka"]), PATIENCE_S) as connection:
                told = ask(connection, request, version, name="all", cursor=None)
            return [(sorted(each), gone) for each, gone in zip(found(told, "replica_nodes"), found(told, "offline_replicas"))]

        def are_offline(*gone):
            for question in [("Metadata", 5), ("Metadata", 9), ("DescribeTopicPartitions", 0)]:
                seen = lambda: offline(*question)
                eventually(lambda: seen() == [(sorted(node.id for node in nodes), [node.id for node in gone])], seen)

        are_offline()
        began = time.monotonic()
        three.kill()
        eventually(lambda: sums([one, two], "under_replicated") == [256] and behind() == [0, 0, 1])
        self.assertRegex(two.tries("health").stderr, f"under-replicated.*node {three.id} is down")
        self.assertEqual({each["id"]: each["shards"] for each in two.braid("node", "list")["nodes"]},
                         {one.id: "leader", two.id: "in sync", three.id: "behind"})
        refused = run("kcat", "-b", f"{HOST}:{one.ports['kafka']}", "-P", "-t", "all", "-X", "retries=0", input="two")
        self.assertIn("Not enough in-sync replicas", refused.stderr)
        self.fill(one, "all", ["leader"], "-X", "acks=1")
        eventually(lambda: not is_named(), pause_s=0.2)
        self.assertGreater(time.monotonic() - began, 7, "a lost broker stays in Metadata for as long as in Kafka")
        are_offline(three)
        self.start(three)
        self.whole(*nodes)
        are_offline()
        self.fill(one, "all", ["again"])
        self.assertEqual(self.records(one, "all"), ["three", "leader", "again"])
        for node in (one, three):
            node.kill()
        eventually(lambda: figures(two, "leaderless") == [256] and "leaderless" in two.tries("health").stderr)
        with socket.create_connection((HOST, two.ports["kafka"]), PATIENCE_S) as connection:
            eventually(lambda: ask(connection, "Metadata", 9, topics=[]) is None, "it names no leader, and sends the client elsewhere")

    def test_without_a_majority_nothing_is_promised(self):
        one, *others = self.formed()
        channel = amqp_channel(one)
        channel.queue_declare("work", durable=True)
        channel.basic_publish("", "work", "kept", PERSISTENT)
        for node in others:
            node.kill()
        answer = concurrent.futures.ThreadPoolExecutor().submit(channel.basic_publish, "", "work", "who knows", PERSISTENT)
        eventually(lambda: not one.leads() and one.probe("/readyz") == 503)
        self.assertFalse(answer.done())
        self.start(others[0])
        ending = answer.exception(PATIENCE_S)
        left = drained(amqp_channel(self.serving(one, others[0])), "work")
        if ending:  # The node may have been fenced meanwhile.
            self.assertIsInstance(ending, AMQP_ENDS)
            self.assertEqual(left[0], "kept")
        else:
            self.assertEqual(left, ["kept", "who knows"])

    def test_a_transaction_ends_for_good_though_its_topic_has_gone_to_memory(self):
        one, *_ = nodes = self.formed()
        one.braid("topic", "create", "ledger")
        producer = confluent_kafka.Producer(kafka_settings(nodes, transactional_id="bank"))
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("ledger", "paid")
        producer.flush(PATIENCE_S)
        one.braid("topic", "alter", "ledger", "--config", "durability=memory")
        producer.commit_transaction(PATIENCE_S)
        producer.begin_transaction()  # which waits until the first is complete
        producer.produce("other", "x")
        producer.commit_transaction(PATIENCE_S)
        _, successor = self.killed(nodes)
        self.assertEqual(self.kcat(successor, "-C", "-e", "-q", "-t", "ledger", "-X", "isolation.level=read_committed"), "paid\n")

    def test_a_transaction_in_memory_that_another_node_ends_is_not_open_again_at_the_first(self):
        one, *others = nodes = self.formed()
        one.braid("topic", "create", "ledger")

        def begun(name):
            producer = confluent_kafka.Producer(kafka_settings(nodes, transactional_id=name))
            producer.init_transactions(PATIENCE_S)
            producer.begin_transaction()
            producer.produce("ledger", name)
            producer.flush(PATIENCE_S)
            return producer

        on_disk = begun("stored")
        one.braid("topic", "alter", "ledger", "--config", "durability=memory")
        in_memory = begun("fleeting")
        on_disk.commit_transaction(PATIENCE_S)  # its marker is stored behind the other's batch
        self.assertEqual(one.stop(), 0)
        successor = self.serving(*others)
        in_memory.commit_transaction(PATIENCE_S)
        self.whole(*self.start(one), *others)
        successor.braid("partition", "transfer", one.id, "-y")
        self.kcat(self.serving(one), "-P", "-t", "ledger", input="later\n")
        eventually(lambda: "later" in self.kcat(one, "-C", "-e", "-q", "-t", "ledger", "-X", "isolation.level=read_committed"))

    def test_what_is_due_at_a_start_reaches_queues_that_are_bound_to_amq_topic(self):
        one, = self.start(self.node(1))
        channel = amqp_channel(one)
        for name in ["jobs", *range(3000)]:  # which take their time to be read
            channel.queue_declare(str(name), durable=True)
        channel.queue_bind("jobs", "amq.topic", "plant.#")
        Mqtt(one.ports["mqtt"]).publish("$delayed/1/plant/pump", "overdue")
        one.kill()
        time.sleep(1.2)
        self.start(one)
        channel = amqp_channel(one)
        eventually(lambda: channel.queue_declare("jobs", passive=True).method.message_count == 1, timeout_s=10)

    def test_a_deletion_that_is_repeated_is_not_answered_before_the_first_is_committed(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        self.fill(one, "orders", ["old", "new"])
        self.fill(one, "other", ["x"])
        self.kcat(one, "-G", "billing", "-e", "-q", "-X", "auto.offset.reset=earliest", "orders", "other")
        device, *clearers = [Mqtt(one.ports["mqtt"], client_id=name, lasting=name == "device", version=4) for name in ("device", "a", "b")]
        device.publish("state", "on", retain=True)
        device.subscribe("commands")
        channels, pool = [amqp_channel(one) for _ in clearers], concurrent.futures.ThreadPoolExecutor()
        channels[0].queue_declare("work", durable=True)

        def answer_to(request, **values):
            with socket.create_connection((HOST, one.ports["kafka"]), 0.1) as connection, contextlib.suppress(TimeoutError):
                return ask(connection, request, 0, name="orders", partition_index=0, **values) and request

        for node in others:
            node.freeze()
            self.addCleanup(node.process.send_signal, signal.SIGCONT)
        answers, deletions = [], []
        for clearer, channel in zip(clearers, channels):
            deletions.append(pool.submit(channel.queue_delete, "work"))
            clearer.client.publish("state", "", 1, retain=True)
            device.client.unsubscribe("commands")
            answers += [answer_to("DeleteRecords", offset=1, timeout_ms=9000), answer_to("OffsetDelete", group_id="billing")]
        self.assertEqual((answers, [each.answers.qsize() for each in (device, *clearers)]), ([None] * 4, [0] * 3))
        self.assertEqual([each for each in deletions if each.done() and not each.exception()], [])

    def test_a_coordinator_that_may_be_deposed_refuses_no_transaction(self):
        """Its producer may have written to the successor, and commits where it still has a connection."""
        one, *others = self.formed("cluster.spread_leaders=false")
        with socket.create_connection((HOST, one.ports["kafka"]), PATIENCE_S) as connection:
            ask(connection, "FindCoordinator", 1, key="bank", key_type=1)
            init = lambda: ask(connection, "InitProducerId", 1, transactional_id="bank", transaction_timeout_ms=60_000)
            eventually(lambda: init().error_code == 0)
            producer = init()
            commit = lambda: ask(connection, "EndTxn", 5, transactional_id="bank", producer_id=producer.producer_id,
                                 producer_epoch=producer.producer_epoch, committed=True)
            self.assertEqual(commit().error_code, 48)  # INVALID_TXN_STATE
            for node in others:
                node.freeze()
                self.addCleanup(node.process.send_signal, signal.SIGCONT)
            # COORDINATOR_NOT_AVAILABLE; or NOT_COORDINATOR, if the node has just given up and not yet ended the connection.
            self.assertIn(getattr(commit(), "error_code", None), (None, 15, 16))

    def test_a_member_of_a_shared_subscription_that_begins_anew_takes_no_message_with_it(self):
        one, *_ = self.formed()
        member = lambda name, lasting=True: Mqtt(one.ports["mqtt"], client_id=name, lasting=lasting, version=4)
        heir, publisher, leavers, sent = member("heir"), Mqtt(one.ports["mqtt"]), [], 0
        heir.subscribe("$share/g/jobs")
        heir.close()
        for _ in range(30):
            goes = member("goes")
            goes.subscribe("$share/g/jobs")
            goes.close()
            leavers.append(goes)
            for sent in range(sent + 1, sent + 51):
                publisher.client.publish("jobs", sent, 1)
            member("goes", lasting=False).close()
            for _ in range(50):
                publisher.answers.get(timeout=PATIENCE_S)
        heir = member("heir")
        # While it subscribes it is a member like any other, and may be given what its predecessor has left.
        got = {goes.next()[1] for goes in leavers for _ in range(goes.messages.qsize())}
        while len(got) < sent:
            got.add(heir.next()[1])


class Copies(ShardsCase):
    SMALL = ("storage.file_bytes=8MiB", "storage.retention_check_interval=200ms", "limits.memory_budget_bytes=128MiB")

    def test_a_node_that_was_away_gets_what_it_lacks_and_loses_what_is_gone(self):
        one, two, three = nodes = self.formed(*self.SMALL)
        one.braid("topic", "create", "keys", "--config", "cleanup.policy=compact", "--config", "segment.ms=1", "--config", "delete.retention.ms=1",
                  "--config", "min.cleanable.dirty.ratio=0.01")
        values = [f"{number:0999}" for number in range(20_000)]
        self.fill(one, "long", values[:100])
        self.fill(one, "again", ["old"])
        self.fill(one, "keys", ["dies:1", "stays:1"], "-K:")
        self.assertEqual(three.stop(), 0)
        self.fill(one, "long", values[100:])
        one.braid("topic", "delete", "again")
        self.fill(one, "again", ["new"])
        self.fill(one, "keys", ["dies:", "stays:2"], "-K:", "-Z")
        eventually(lambda: self.fill(one, "keys", [f"more:{value}" for value in values[:1500]], "-K:") or
                   "dies" not in self.kcat(one, "-C", "-e", "-q", "-t", "keys", "-f", "%k\n"))
        self.start(three)
        self.whole(*nodes)
        self.only_with_what_it_has(three, nodes)
        self.assertEqual(self.records(three, "long"), values)
        self.assertEqual(self.records(three, "again"), ["new"])
        # A tombstone may still be there: who has got it with the tail compacts by itself.
        kept = [each for each in self.kcat(three, "-C", "-e", "-q", "-t", "keys", "-K:").split() if "more" not in each]
        self.assertEqual({key: value for key, value in dict(each.split(":") for each in kept).items() if value}, {"stays": "2"})

    def test_a_copy_of_a_compacted_log_knows_each_producers_next_sequence(self):
        one, two, three = nodes = self.formed(*self.SMALL, "cluster.spread_leaders=false")
        one.braid("topic", "create", "keys", "--config", "cleanup.policy=compact", "--config", "segment.ms=1", "--config", "min.cleanable.dirty.ratio=0.01")
        producer, answers = confluent_kafka.Producer(kafka_settings(nodes, enable_idempotence=True)), []

        def send(key):
            producer.produce("keys", "old", key, on_delivery=lambda error, _: answers.append(error))
            producer.flush(PATIENCE_S)

        send("stays")
        send("goes")
        eventually(lambda: self.fill(one, "keys", ["goes:" + "x" * 1000] * 1500, "-K:") or self.records(one, "keys").count("old") == 1)
        three.empty()
        self.start(three)
        self.whole(*nodes)
        one.braid("partition", "transfer", three.id, "-y")
        one.says("no longer runs the cluster's services")
        send("next")
        self.assertEqual(answers, [None] * 3)

    def test_a_log_is_not_compacted_while_its_shard_is_copied(self):
        """The copy might have a transaction's records already, and miss its marker."""
        one, two, three = nodes = self.formed(*self.SMALL, "cluster.spread_leaders=false", "cluster.copy_bytes_per_second=1MiB")
        one.braid("topic", "create", "keys")
        self.fill(one, "keys", ["key:" + "x" * 1000] * 12_000, "-K:")
        three.empty()
        self.start(three)
        copied = lambda: three.figure("shard_copied_bytes_total")
        eventually(lambda: copied() > 1_000_000, pause_s=0.1)
        self.assertIn("wait for those that are behind", one.tries("node", "remove", two.id).stderr)  # nor is it left one copy
        one.braid("topic", "alter", "keys", "--config", "cleanup.policy=compact", "--config", "segment.ms=1")
        eventually(lambda: one.figure("records_superseded_total") or copied() > 8_000_000, pause_s=0.1)
        self.assertTrue(one.figure("records_superseded_total") == 0 or copied() > 12_000_000, copied())
        self.whole(*nodes)
        eventually(lambda: one.figure("records_superseded_total"), pause_s=0.1)

    def test_a_node_that_has_lost_its_journals_is_a_new_replica(self):
        one, two, three = nodes = self.formed()
        self.fill(one, "kept", ["before"])
        one.kill()
        shutil.rmtree(one.data / "journal")
        self.start(one)
        self.fill(self.serving(*nodes), "kept", ["after"])
        self.whole(*nodes)
        one.has_written("after")
        self.only_with_what_it_has(one, nodes)
        self.assertEqual(self.records(one, "kept"), ["before", "after"])

    def test_the_number_of_a_queue_that_is_gone_never_comes_back(self):
        """Else a node that was away takes its old log for the beginning of the new one."""
        one, two, three = nodes = self.formed()
        channel = amqp_channel(one)
        channel.queue_declare("work")  # not durable: nothing but its log knows of it. What is past 4 MiB is written
        for _ in range(2):
            channel.basic_publish("", "work", b"o" * 5_000_000)
        time.sleep(0.5)
        self.assertEqual(three.stop(), 0)
        channel.queue_delete("work")
        for node in (two, one):
            self.assertEqual(node.stop(), 0)
        self.start(one, two)
        channel = amqp_channel(self.serving(one, two))
        channel.queue_declare("work", durable=True)
        for body in "abcdefgh":
            channel.basic_publish("", "work", body, PERSISTENT)
        # A new leader at first takes those nodes for in sync that were so before.
        eventually(lambda: f"node {three.id} is down" in str(one.status()), one.status)
        self.start(three)
        self.only_with_what_it_has(three, self.whole(*nodes))
        self.assertEqual(drained(amqp_channel(three), "work"), list("abcdefgh"))

    def test_a_node_that_alone_votes_clears_no_copy_for_what_it_has_lost(self):
        one = self.node(1, "amqp.max_message_bytes=128MiB")
        one.start()
        channel = amqp_channel(one)
        channel.queue_declare("work", durable=True)
        channel.basic_publish("", "work", b"x" * (70 << 20), PERSISTENT)
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        eventually(lambda: "braid_shards_followed 256" in two.metrics())
        one.kill()
        shutil.rmtree(one.data / "journal")
        one.launch()
        one.says("its journals have lost entries")
        eventually(lambda: {"braid_cluster_nodes_unreachable 0", "braid_shards_leaderless 256"} <= set(two.metrics().splitlines()),
                   "the other reaches it, and knows that it does not serve")
        self.assertIn("--force", two.tries("node", "remove", 1).stderr)
        two.braid("node", "remove", 1, "--force")
        self.assertEqual([len(each) for each in drained(amqp_channel(self.serving(two)), "work")], [70 << 20])
        eventually(lambda: "lost" in two.tries("health").stderr)
        self.assertRegex(two.tries("cluster", "status").stdout, "\nproblem of node 2 .* are lost")
        one.ends_with("was removed from the cluster")
