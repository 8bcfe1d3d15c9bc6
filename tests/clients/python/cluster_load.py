# Braid, Apache-2.0.
#
# Real clients at work while a test does harm to the nodes; afterwards all that was acknowledged to them is looked for.
import itertools
import os
import pathlib
import random
import signal
import statistics
import subprocess
import threading
import time

import confluent_kafka
import paho.mqtt.client as paho
import pika

from broker import eventually
from cluster_clients import AMQP_ENDS, PERSISTENT, ShardsCase, amqp_channel, drained, kafka_settings
from secured import Mqtt

CACHE = os.environ["BRAID_CLIENTS_CACHE"]
CLIENTS = pathlib.Path(__file__).resolve().parents[1]
LONG = bool(os.environ.get("BRAID_LONG"))
JAVA = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{CACHE}/java/jars/*"]


def witnesses():
    """Programs that print a line for each acknowledgement until their input ends, and then check what they read."""
    all = {"java": [*JAVA, CLIENTS / "java/Witness.java"], "kafkajs": ["node", CLIENTS / "node/witness.js"]}
    if LONG:  # its modules are fetched, and compiled
        all["franz-go"] = [f"{CACHE}/go/witness"]
        subprocess.run(["/usr/bin/go", "build", "-o", *all["franz-go"]], cwd=CLIENTS / "go/witness", check=True)
    return all


class Load:
    """A publisher of each protocol, and the witnesses, each with what was acknowledged to it."""

    def __init__(self, nodes):
        self.nodes, self.over, self.failures = nodes, threading.Event(), []
        self.witnesses = {name: subprocess.Popen([*command, kafka_settings(nodes)["bootstrap.servers"]], stdin=subprocess.PIPE,
                                                 stdout=subprocess.PIPE, text=True, env={**os.environ, "NODE_PATH": f"{CACHE}/node/node_modules"})
                          for name, command in witnesses().items()}
        self.acknowledged = {name: [] for name in ["kafka", "amqp", "mqtt", *self.witnesses]}
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.kafka, self.amqp, self.mqtt)]
        self.threads += [threading.Thread(target=self.listen_to, args=[name], daemon=True) for name in self.witnesses]
        for thread in self.threads:
            thread.start()

    def numbers(self):
        return map(str, itertools.takewhile(lambda _: not self.over.is_set(), itertools.count()))

    def kafka(self):
        # It remembers for ten seconds that a node was down, and here the same ones go down again sooner. Java's is a second.
        producer = confluent_kafka.Producer(kafka_settings(self.nodes, enable_idempotence=True, reconnect_backoff_max_ms=1000))
        report = lambda error, sent: self.failures.append(error) if error else self.acknowledged["kafka"].append(sent.value().decode())
        for number in self.numbers():
            producer.produce("load", number, partition=int(number) % 8, on_delivery=report)
            producer.poll(0)
            time.sleep(0.002)
        if producer.flush(120):
            self.failures.append("not flushed")

    def listen_to(self, name):
        for line in self.witnesses[name].stdout:
            self.acknowledged[name].append(line)
        if self.witnesses[name].wait() != 0:
            self.failures.append(f"{name} has failed")

    def amqp(self):
        channel = None
        for number in self.numbers():
            try:
                channel = channel or amqp_channel(*self.nodes, heartbeat=4, socket_timeout=1, stack_timeout=2)
                channel.basic_publish("", "load", number, PERSISTENT)
                self.acknowledged["amqp"].append(number)
            except (*AMQP_ENDS, pika.adapters.utils.connection_workflow.AMQPConnectorException):
                channel = None
            time.sleep(0.005 if channel else 0.05)

    def mqtt(self):
        client = None
        for number in self.numbers():
            if client is None:
                client = Publisher(random.choice(self.nodes))
            if client.publish("readings/all", number):
                self.acknowledged["mqtt"].append(number)
            else:
                client = None
            time.sleep(0.005 if client else 0.02)

    def goes_on(self):
        """Waits until each has got something through; for how long, by protocol."""
        began, took = time.monotonic(), {}
        before = {name: len(each) for name, each in self.acknowledged.items()}

        def look():
            for name, each in self.acknowledged.items():
                if len(each) > before[name] + (20 if name == "kafka" else 2):
                    took.setdefault(name, time.monotonic() - began)
            return len(took) == len(before)

        eventually(look, lambda: f"only {took} go on\n" + "\n".join(node.text()[-2500:] for node in self.nodes), 90)
        return took

    def end(self):
        self.over.set()
        for witness in self.witnesses.values():
            witness.stdin.close()
        for thread in self.threads:
            thread.join()


class Publisher:
    """Paho without a thread, for one connection."""

    def __init__(self, node):
        self.client = paho.Client()
        try:
            self.client.connect(node.host, node.ports["mqtt"])
        except OSError:
            self.client = None

    def publish(self, name, payload):
        sent, until = self.client and self.client.publish(name, payload, 1), time.monotonic() + 3
        while sent and sent.rc == 0 and not sent.is_published():
            if self.client.loop(0.1) != 0 or time.monotonic() > until:
                return False
        return bool(sent) and sent.rc == 0


class LoadCase(ShardsCase):
    LASTING = {"client_id": "away", "lasting": True, "version": 4}

    SETTINGS = ("storage.file_bytes=8MiB", "storage.checkpoint_interval=2s", "mqtt.max_queued_messages=1000000")

    def under_load(self, nodes, harms):
        """Each harm is a function of the nodes that returns how to heal it. Returns the longest pause of a client."""
        nodes[0].braid("topic", "create", "load", "--partitions", 8)
        for topic in ("plain", "left", "right", "kafkajs", "franz-go"):
            nodes[0].braid("topic", "create", topic)
        amqp_channel(*nodes).queue_declare("load", durable=True)
        device = Mqtt(nodes[0].ports["mqtt"], host=nodes[0].host, **self.LASTING)
        device.subscribe("readings/#")
        device.close()
        load, pauses = Load(nodes), {}
        self.addCleanup(load.over.set)
        for witness in load.witnesses.values():
            self.addCleanup(witness.kill)
        for harm in harms:
            load.goes_on()
            heal = harm(nodes)
            for name, took in load.goes_on().items():
                pauses.setdefault((harm.__name__, name), []).append(took)
            heal()
            self.whole(*nodes)
        load.end()
        self.assertEqual(load.failures, [])

        leader = self.serving(*nodes)
        partitions = {}
        for line in self.kcat(leader, "-C", "-e", "-q", "-t", "load", "-f", "%p %s\n").splitlines():
            partitions.setdefault(int(line.split()[0]), []).append(int(line.split()[1]))
        sent = len(load.acknowledged["kafka"])
        self.assertEqual(partitions, {number: list(range(number, sent, 8)) for number in range(8)})
        self.assert_among(load.acknowledged["amqp"], drained(amqp_channel(leader), "load"))
        Mqtt(leader.ports["mqtt"], host=leader.host).publish("readings/end", "end")
        device = Mqtt(leader.ports["mqtt"], host=leader.host, **self.LASTING)
        self.assert_among(load.acknowledged["mqtt"], list(iter(lambda: device.next()[1], "end")))
        print({name: len(each) for name, each in load.acknowledged.items()}, "acknowledged")
        for (harm, name), all in sorted(pauses.items()):
            print(f"{harm}, {name}: went on after {statistics.median(all):.2f} s, at worst {max(all):.2f} s of {len(all)}")
        return max(map(max, pauses.values()))

    def assert_among(self, acknowledged, found):
        """Nothing was sent twice, so nothing comes twice."""
        self.assertEqual(set(acknowledged) - set(found), set())
        self.assertEqual(len(set(found)), len(found))

    def kill(self, nodes):
        leader = self.serving(*nodes)
        leader.kill()
        return lambda: self.start(leader)

    def stop(self, nodes):
        leader = self.serving(*nodes)
        self.assertEqual(leader.stop(), 0)
        return lambda: self.start(leader)

    def pause(self, nodes):
        leader = self.serving(*nodes)
        leader.freeze()
        self.serving(*(node for node in nodes if node is not leader))
        leader.process.send_signal(signal.SIGCONT)
        return lambda: None
