# Braid, Apache-2.0.
#
# What a cluster must not lose under default settings (docs/cluster/guarantees.md). Real processes.
import concurrent.futures
import glob
import json
import os
import queue
import shutil
import signal
import threading
import time
import unittest.mock

import paho.mqtt.client as paho
from broker import eventually
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel, drained, kafka_settings
from confluent_kafka import Producer
from tls_case import PATIENCE_S, run


def connect(node, name, will=None):
    """Returns an MQTT client with a clean session, whose CONNACK has come. It has no thread."""
    client = paho.Client(name, reconnect_on_failure=False)
    if will:
        client.will_set(will, name, qos=1)
    client.connect(node.host, node.ports["mqtt"], keepalive=0)
    eventually(lambda: client.loop(0.05) == 0 and client.is_connected(), pause_s=0)
    return client


def problems(node):
    return " ".join((node.status() or {"problems": []})["problems"])


class Clocks(ShardsCase):
    def test_a_node_whose_clock_is_ahead_deletes_nothing_early(self):
        one, _, ahead = nodes = self.formed("storage.retention_check_interval=200ms")
        for name in ("fresh", "brief"):
            one.braid("topic", "create", name, "--partitions", 6, "--config", "retention.ms=3600000")
            self.fill(one, name, [f"{n}:{n}" for n in range(60)], "-K", ":")
        self.assertEqual(ahead.stop(), 0)
        fake = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0],
                "FAKETIME": "+2h", "NO_FAKE_STAT": "1",
                "DONT_FAKE_MONOTONIC": "1", "ASAN_OPTIONS": "verify_asan_link_order=0"}
        with unittest.mock.patch.dict(os.environ, fake):
            ahead.launch()
        self.spread(*nodes)
        self.assertIn("clock", problems(ahead))

        # When these are gone, retention has run at every leader.
        one.braid("topic", "alter", "brief", "--config", "retention.ms=1")
        eventually(lambda: not self.records(one, "brief"))
        self.assertEqual(len(self.records(one, "fresh")), 60)


class Histories(ShardsCase):
    def test_two_nodes_acknowledge_one_copy_only_when_the_second_is_out_of_sync(self):
        one, = self.start(self.node(1))
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        self.whole(one, two, voters=1)
        one.braid("topic", "create", "both", "--config", "min.insync.replicas=2")
        answers = queue.Queue()
        producer = Producer(kafka_settings([one], retries=0, linger_ms=0))

        def send(topic):
            producer.produce(topic, "value", on_delivery=lambda error, _: answers.put(error and error.name()))
            producer.flush(PATIENCE_S)
            return answers.get_nowait()

        self.assertEqual((send("both"), send("any")), (None, None))
        two.freeze()
        self.assertIn(send("both"), ("NOT_ENOUGH_REPLICAS_AFTER_APPEND", "NOT_ENOUGH_REPLICAS"))
        two.process.send_signal(signal.SIGCONT)
        self.whole(one, two, voters=1)
        two.freeze()
        self.assertIsNone(send("any"))
        self.assertIn("under-replicated", problems(one))

    def test_the_first_of_two_nodes_serves_after_a_restart_without_the_second(self):
        one, = self.start(self.node(1))
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        self.whole(one, two, voters=1)
        self.fill(one, "kept", ["before"])
        one.kill()
        two.kill()
        self.start(one)
        self.fill(one, "kept", ["after"])
        self.assertEqual(self.records(one, "kept"), ["before", "after"])

    def test_a_node_keeps_what_the_others_have_lost_with_an_old_copy(self):
        witness, forgetful, unaware = nodes = self.formed("cluster.spread_leaders=false")
        self.fill(witness, "kept", ["before"])
        unaware.kill()
        eventually(lambda: "is down" in problems(witness))
        self.assertEqual(forgetful.stop(), 0)
        copy = shutil.copytree(forgetful.data, forgetful.directory / "copy")
        self.start(forgetful)
        self.fill(self.serving(witness, forgetful), "kept", ["acknowledged"])
        witness.kill()
        forgetful.empty()
        copy.rename(forgetful.data)
        self.start(forgetful, unaware)
        self.fill(self.serving(forgetful, unaware), "kept", ["other"])

        witness.launch()
        for node in nodes:
            eventually(lambda node=node: f"Node {witness.id} keeps its own history" in problems(node), node.status)
        self.fill(unaware, "kept", ["more"])
        self.only_with_what_it_has(witness, nodes)
        self.assertEqual(self.records(witness, "kept"), ["before", "acknowledged"])


class Clients(ShardsCase):
    def test_the_wills_of_clean_sessions_wait_for_their_topic(self):
        nodes = self.whole(*self.formed("cluster.close_connections_after=never"), *map(self.joined, (4, 5)), voters=5)
        nodes[0].braid("topic", "create", "wills", "--partitions", 8)
        eventually(lambda: nodes[0].status()["replica_sets_to_move"] == 0, timeout_s=180)
        zero = nodes[0].get("/api/v1/shards")["shards"][0]
        doomed = [node for node in nodes if node.id in zero["replicas"] and node.id != zero["leader"]]
        survivor = next(node for node in nodes if node not in doomed)
        clients = [connect(doomed[n % 2], f"device{n}", f"wills/{n}") for n in range(200)]
        for node in doomed:
            node.kill()
        time.sleep(15)  # Longer than a publish waits for a leader.
        self.start(*doomed)
        self.whole(*nodes, voters=5)
        eventually(lambda: len(set(self.records(survivor, "wills"))) == len(clients), timeout_s=90)

    def test_the_last_event_of_a_device_that_has_moved_says_connected(self):
        nodes = self.formed()
        nodes[0].braid("topic", "create", "presence", "--partitions", 1)
        rule = {"name": "presence", "actions": [{"publish": {"topic": "presence", "key": "${clientid}"}}],
                "sql": 'SELECT event, clientid AS client_id '
                       'FROM "$events/client_connected", "$events/client_disconnected"'
                       " WHERE protocol = 'mqtt'"}
        nodes[0].braid("rule", "apply", "-", input=json.dumps(rule))
        connected = []
        for n in range(60):
            connect(nodes[n % 3], f"pump{n}").disconnect()
            connected.append(connect(nodes[(n + 1) % 3], f"pump{n}"))

        def read(topic):
            return [json.loads(line) for line in self.kcat(nodes[0], "-C", "-e", "-q", "-t", topic).splitlines()]

        eventually(lambda: len(read("presence")) == 180)
        self.assertEqual(set({it["client_id"]: it["event"] for it in read("presence")}.values()), {"client.connected"})

    def test_an_auto_delete_queue_that_is_declared_again_outlives_its_lost_consumer(self):
        def start_service(channel, name):
            channel.queue_declare(name, auto_delete=True)
            channel.queue_bind(name, "amq.fanout")
            channel.basic_consume(name, lambda *_: None)

        _, other, dying = self.formed()
        names = [f"service{n}" for n in range(12)]
        before, after = [amqp_channel(dying) for _ in range(13)], [amqp_channel(other) for _ in names]
        list(map(start_service, before, [*names, "abandoned"]))
        dying.kill()
        list(concurrent.futures.ThreadPoolExecutor(len(names)).map(start_service, after, names))
        eventually(lambda: sorted(it["name"] for it in other.get("/api/queues") or []) == sorted(names))

    def test_delayed_messages_and_dead_letters_are_stored_once_through_a_failover(self):
        nodes = self.formed()
        channel = amqp_channel(nodes[0])
        nodes[0].braid("topic", "create", "due", "--partitions", 4)
        channel.queue_declare("dead", durable=True)
        devices = connect(nodes[0], "devices")
        devices.loop_start()
        began, count = time.monotonic(), 1500
        for n in range(12):
            channel.queue_declare(f"dying{n}", durable=True, arguments={
                "x-message-ttl": 6000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
        for n in range(count):
            sent = devices.publish(f"$delayed/{6 + n % 3}/due/{n}", str(n), qos=1)
            channel.basic_publish("", f"dying{n % 12}", str(n), PERSISTENT)
        sent.wait_for_publish(PATIENCE_S)
        devices.loop_stop()
        time.sleep(max(began + 7 - time.monotonic(), 0))
        nodes[2].kill()
        self.start(nodes[2])
        self.whole(*nodes)
        expected = sorted(map(str, range(count)))
        eventually(lambda: len(set(self.records(nodes[0], "due"))) == count)
        self.assertEqual(sorted(self.records(nodes[0], "due")), expected)
        channel = amqp_channel(nodes[0])
        eventually(lambda: not any(channel.queue_declare(f"dying{n}", passive=True).method.message_count
                                   for n in range(12)))
        eventually(lambda: channel.queue_declare("dead", passive=True).method.message_count >= count)
        self.assertEqual(sorted(drained(channel, "dead")), expected)


class Operators(ShardsCase):
    def test_reads_wait_through_planned_moves(self):
        nodes = self.formed()
        failures, done = [], threading.Event()

        def read(node, path):
            while not done.wait(0.01):
                if (status := node.probe(path)) != 200:
                    failures.append((path, status))

        readers = [threading.Thread(target=read, args=(node, path))
                   for node in nodes for path in ("/subjects", "/api/v1/queues", "/api/v1/groups")]
        for reader in readers:
            reader.start()
        try:
            for _ in range(8):
                former = self.serving(*nodes)
                target = nodes[(nodes.index(former) + 1) % 3]
                eventually(lambda former=former, target=target:
                           former.tries("partition", "transfer", target.id).returncode == 0)
                eventually(target.leads)
                eventually(lambda former=former: not former.leads())
        finally:
            done.set()
            for reader in readers:
                reader.join()
        self.assertEqual(failures, [])

    def test_a_restart_logs_no_error(self):
        nodes = self.formed()
        self.fill(nodes[0], "rows", ['{"a": 1}'])
        rule = {"name": "r", "sql": 'SELECT * FROM "in/#"', "actions": [{"publish": {"topic": "rows"}}]}
        nodes[0].braid("rule", "apply", "-", input=json.dumps(rule))
        self.assertEqual(nodes[2].stop(), 0)
        self.start(nodes[2])
        self.whole(*nodes)
        self.assertEqual([line for line in nodes[2].text().splitlines() if line.split()[1:2] == ["error"]], [])

    def test_a_node_without_quorum_says_once_that_it_closes_connections(self):
        one, two, three = self.formed("cluster.close_connections_after=1s")
        clients = [connect(one, f"device{n}") for n in range(20)]
        two.kill()
        three.kill()
        eventually(lambda: all(client.loop(0.01) != 0 for client in clients))
        self.assertIn(one.text().count("closing client connections"), (1, 2))  # It has two loops.

    def test_a_node_that_lacks_a_filter_of_a_bridge_keeps_its_messages(self):
        hub, = self.start(self.node(9))
        hub.braid("topic", "create", "readings")
        self.assertEqual(hub.stop(), 0)
        bridge = f"mqtt.bridges=[{{name: hub, address: '{hub.host}:{hub.ports['mqtt']}'}}]"
        knowing, lacking, _ = nodes = self.seeds(bridge, "cluster.spread_leaders=false")
        for node in nodes:
            name = "others" if node is lacking else "readings"
            node.settings.append(f"mqtt.bridge_topics=[{{bridge: hub, filter: '{name}/#', direction: out}}]")
        self.whole(*self.start(*nodes))
        self.assertIs(self.serving(*nodes), knowing)
        knowing.says("not connected")
        sent = run("mosquitto_pub", "-h", knowing.host, "-p", knowing.ports["mqtt"], "-q", 1,
                   "-t", "readings/a", "-m", "waits")
        self.assertEqual(sent.returncode, 0, sent.stderr)
        knowing.braid("partition", "transfer", lacking.id)
        lacking.says("this node lacks one of its filters")
        self.start(hub)
        eventually(lambda: lacking.tries("partition", "transfer", knowing.id).returncode == 0)
        eventually(lambda: self.records(hub, "readings") == ["waits"])
