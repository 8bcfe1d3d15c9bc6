# Braid, Apache-2.0.
#
# Producers and consumers of all three protocols, with the settings that their libraries come with. Those of MQTT and
# AMQP know one address, that of a TCP proxy. Each notes when it has got a step further, and checks at its end.
import bisect
import collections
import contextlib
import functools
import itertools
import logging
import os
import pathlib
import queue
import subprocess
import tempfile
import threading
import time
import traceback
import zlib

import confluent_kafka
import paho.mqtt.client as paho
import pika

import launch
from broker import HOST, eventually
from cluster_clients import AMQP_ENDS, PERSISTENT, amqp_channel, drained, kafka_settings
from secured import Mqtt

CACHE = os.environ["BRAID_CLIENTS_CACHE"]
CLIENTS = pathlib.Path(__file__).resolve().parents[1]
LONG = bool(os.environ.get("BRAID_LONG"))
JAVA = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{CACHE}/java/jars/*"]
PACE_S, PARTITIONS, LAST_WORD_S = 0.15 if LONG else 0.05, 8, 120


def compiled(source):
    """The folder of its classes: once for all suites, since compiling takes longer than the rest of its start."""
    classes = pathlib.Path(CACHE, "java", f"{source.stem}-{zlib.crc32(source.read_bytes()):08x}")
    if not classes.exists():
        made = tempfile.mkdtemp(dir=classes.parent)
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", *JAVA[-2:], "-d", made, source], check=True)
        with contextlib.suppress(OSError):  # another suite was quicker
            os.rename(made, classes)
    return classes


@functools.cache
def programs():
    """By name: the command, and the steps that are waited for. Each works until its input ends, and then checks what it has read."""
    java = [*JAVA[:-1], f"{JAVA[-1]}:{compiled(CLIENTS / 'java/Witness.java')}", "Witness"]
    all = {"Java": (java, ["sends", "commits", "reads"]),
           "kafkajs": (["node", CLIENTS / "node/witness.js"], ["sends", "sends once"])}
    if LONG:
        all["kafkajs"][1].append("reads")  # at each change of leader it sleeps for five seconds
        all["franz-go"] = ([f"{CACHE}/go/witness"], ["sends", "reads"])
        subprocess.run(["/usr/bin/go", "build", "-buildvcs=false", "-o", f"{CACHE}/go/witness"], cwd=CLIENTS / "go/witness", check=True)
    return all


def by_all_partitions(step):
    """Takes each partition that gets on, and steps when all have: else those of sound nodes would hide one that stands still."""
    seen = set()

    def note(partition):
        seen.add(partition)
        if len(seen) == PARTITIONS:
            seen.clear()
            step()

    return note


def without_gaps(step):
    """The same for who takes the partitions in turn and tells each record's number: it steps for those that leave none out."""
    early, due = set(), 0

    def note(number):
        nonlocal due
        early.add(number)
        while due in early:
            due += 1
            step()

    return note


class MendedPaho(paho.Client):
    """When a second attempt to connect follows one that got no CONNACK, Paho 1.6 forgets that it has sent a PUBREL, and
    publishes the message again [MQTT-4.3.3-6]. To any broker that has got the PUBREL it is a new one."""

    def _messages_reconnect_reset_out(self):
        for message in self._out_messages.values():
            if message.state == paho.mqtt_ms_resend_pubrel:
                message.state = paho.mqtt_ms_wait_for_pubcomp
        super()._messages_reconnect_reset_out()


class Proxy:
    """HAProxy as docs/operations.md has it."""

    def __init__(self, case, nodes):
        self.host, self.held = HOST, launch.Ports()
        self.ports = dict(zip(("mqtt", "amqp"), self.held.numbers))
        lines = ["defaults", "mode tcp", "timeout connect 1s", "timeout client 1h", "timeout server 1h", "option httpchk GET /readyz",
                 "default-server inter 500ms fall 2 rise 1 on-marked-down shutdown-sessions"]
        for protocol, port in self.ports.items():
            lines += [f"listen {protocol}", f"bind {HOST}:{port}"]
            for node in nodes:
                check = f"check port {node.ports['http']}" if protocol == "mqtt" else f"track mqtt/{node.id}"
                lines.append(f"server {node.id} {node.host}:{node.ports[protocol]} {check}")
        file = nodes[0].directory / "haproxy.cfg"
        file.write_text("\n".join([*lines, ""]))
        process = subprocess.Popen(["/usr/sbin/haproxy", "-db", "-q", "-f", file])
        case.addCleanup(process.wait)
        case.addCleanup(process.kill)


class Witnesses:
    AWAY = {"client_id": "away", "lasting": True, "version": 4}

    def __init__(self, case, nodes, before_they_start=lambda: None):
        self.consumer_said = collections.deque(maxlen=5000)  # librdkafka's, for when it stands still
        self.case, self.nodes, self.proxy = case, nodes, Proxy(case, nodes)
        self.over, self.is_given_up, self.failures, self.steps, self.threads = threading.Event(), False, [], {}, []
        self.sent, self.read = {}, {}
        case.addCleanup(self.give_up)
        self.declare()
        before_they_start()
        self.processes = [self.start_program(name, *how) for name, how in programs().items()]
        for work in (self.librdkafka_sends, self.librdkafka_reads, self.pika_sends, self.pika_reads, self.paho_sends, self.paho_reads):
            name = work.__name__.replace("_", " ")
            self.steps[name] = []
            self.start_thread(work, functools.partial(self.step, name))

    def declare(self):
        node = self.nodes[0]
        for topic in ("librdkafka", "plain", "kafkajs", "kafkajs-once", "franz-go"):  # so that each node leads a part
            node.braid("topic", "create", topic, "--partitions", PARTITIONS)
        for topic in ("left", "right"):
            node.braid("topic", "create", topic)
        channel = amqp_channel(*self.nodes)
        for name in ("read", "left alone"):
            channel.queue_declare(name, durable=True)
            channel.queue_bind(name, "amq.fanout")
        channel.connection.close()
        for session, names, qos in [(self.AWAY, "readings/#", 1), ({**self.AWAY, "client_id": "reads"}, "exact/#", 2)]:
            device = Mqtt(node.ports["mqtt"], host=node.host, **session)
            device.client.subscribe(names, qos)
            device.answers.get(timeout=LAST_WORD_S)
            device.close()

    def start_thread(self, work, *arguments):
        def run():
            try:
                work(*arguments)
            except Exception:
                self.failures.append(traceback.format_exc())

        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def start_program(self, name, command, steps):
        process = subprocess.Popen([*command, kafka_settings(self.nodes)["bootstrap.servers"], str(round(1000 * PACE_S)), str(PARTITIONS)],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={**os.environ, "NODE_PATH": f"{CACHE}/node/node_modules"})
        self.steps |= {f"{name} {step}": [] for step in steps}

        def listen():
            notes = {step: without_gaps(functools.partial(self.step, f"{name} {step}")) for step in steps}
            for line in process.stdout:
                step, _, number = line.rpartition(" ")
                if step in notes:
                    notes[step](int(number))
            assert process.wait() == 0, f"{name} has failed"

        self.start_thread(listen)
        return process

    def step(self, name):
        self.steps[name].append(time.monotonic())

    def stuck_since(self, moment):
        """What was on its way then comes at once, and only a client that goes on has steps later than that."""
        def goes_on(times):
            first = bisect.bisect(times, moment)
            return len(times) > first + 2 and times[-1] > times[first] + 3 * PACE_S

        return [name for name, times in self.steps.items() if not goes_on(times)]

    def longest_pauses(self, since):
        return {name: max(b - a for a, b in itertools.pairwise(times[bisect.bisect(times, since) - 1:])) for name, times in self.steps.items()}

    def numbers(self, pace_s=PACE_S):
        return itertools.takewhile(lambda _: not self.over.wait(pace_s), itertools.count())

    def lacks(self, client, read):
        """Whether a consumer has to go on: until it has read all that its producer has had acknowledged."""
        return not self.is_given_up and (client not in self.sent or not self.sent[client] <= read)

    def librdkafka_sends(self, step):
        log = logging.Logger("librdkafka")
        log.handle = lambda record: "epoch bump" in record.getMessage() and print("librdkafka:", record.getMessage())
        producer = confluent_kafka.Producer(kafka_settings(self.nodes, enable_idempotence=True, debug="eos"), logger=log)
        sent, step = set(), by_all_partitions(step)
        for number in self.numbers(PACE_S / 4):
            producer.produce("librdkafka", str(number), partition=number % PARTITIONS,
                             on_delivery=lambda error, record: self.failures.append(error) if error else step(record.partition()))
            producer.poll(0)
            sent.add(number)
        assert producer.flush(LAST_WORD_S) == 0
        self.sent["librdkafka"] = sent

    def librdkafka_reads(self, step):
        """Each record has the one offset that follows from its number, so none is lost, doubled or out of order."""
        log, read, step = logging.Logger("librdkafka"), set(), by_all_partitions(step)
        log.handle = lambda record: self.consumer_said.append(f"{record.created:.2f} {record.getMessage()}")
        debug = {"debug": "cgrp,topic,broker,metadata", "log_level": 7} if LONG else {}
        consumer = confluent_kafka.Consumer(kafka_settings(self.nodes, group_id="librdkafka", auto_offset_reset="earliest") | debug, logger=log)
        consumer.subscribe(["librdkafka"])
        while self.lacks("librdkafka", read):
            for record in consumer.consume(1000, PACE_S):
                assert not record.error(), record.error()
                number = int(record.value())
                assert (record.offset(), record.partition()) == divmod(number, PARTITIONS), f"{number} is at {record.offset()}"
                read.add(number)
                step(record.partition())
        consumer.close()

    def with_pika(self, work):
        """The loop of its documentation."""
        while not self.is_given_up:
            with contextlib.suppress(*AMQP_ENDS, pika.adapters.utils.connection_workflow.AMQPConnectorException):
                with pika.BlockingConnection(pika.ConnectionParameters(HOST, self.proxy.ports["amqp"])) as connection:
                    return work(connection.channel())
            time.sleep(0.1)

    def pika_sends(self, step):
        numbers, confirmed = self.numbers(), set()

        def publish(channel):
            channel.confirm_delivery()
            for number in numbers:
                channel.basic_publish("amq.fanout", "", str(number), PERSISTENT)
                confirmed.add(number)
                step()

        self.with_pika(publish)
        self.sent["pika"] = confirmed

    def pika_reads(self, step):
        read = set()

        def consume(channel):
            for delivery, _, body in channel.consume("read", inactivity_timeout=0.2):
                if delivery:
                    assert delivery.redelivered or int(body) not in read, f"{body} comes again, and does not say so"
                    read.add(int(body))
                    channel.basic_ack(delivery.delivery_tag)
                    step()
                if not self.lacks("pika", read):
                    return

        self.with_pika(consume)

    @contextlib.contextmanager
    def paho(self, client_id, **callbacks):
        """It connects anew by itself, and sends again what was not acknowledged."""
        client = MendedPaho(client_id, clean_session=False)
        for name, callback in callbacks.items():
            setattr(client, name, callback)
        client.connect_async(HOST, self.proxy.ports["mqtt"])
        client.loop_start()
        try:
            yield client
        finally:
            client.disconnect()

    def paho_sends(self, step):
        answers, sent = queue.Queue(), set()
        with self.paho("sends", on_publish=lambda *_: answers.put(True)) as client:
            for number in self.numbers():
                for name, qos in [("readings/all", 1), ("exact/all", 2)]:
                    client.publish(name, number, qos)
                    answers.get(timeout=LAST_WORD_S)
                sent.add(number)
                step()
        self.sent["paho"] = sent

    def paho_reads(self, step):
        read = []

        def note(_, __, message):
            if int(message.payload) != len(read):  # under the same identifier it was sent twice, else stored twice
                self.failures.append(f"at QoS 2: {message.payload} as {message.mid}, behind {read[-2:]}")
            read.append((int(message.payload), message.mid))
            step()

        with self.paho("reads", on_message=note):
            self.over.wait()
            eventually(lambda: not self.lacks("paho", set(dict(read))), "paho reads all", LAST_WORD_S)

    def give_up(self):
        self.is_given_up = True
        self.over.set()
        for process in getattr(self, "processes", []):
            process.kill()

    def check(self):
        """Ends the load, and reads what has waited all the time."""
        self.over.set()
        for process in self.processes:
            process.stdin.close()
        eventually(lambda: self.failures or not any(thread.is_alive() for thread in self.threads), "all is read", LAST_WORD_S + 10)
        case, leader = self.case, self.case.serving(*self.nodes)
        case.assertEqual(self.failures, [])
        case.assertEqual(len(case.records(leader, "librdkafka")), len(self.sent["librdkafka"]))
        waited = [int(body) for body in drained(amqp_channel(leader), "left alone")]
        case.assertEqual((self.sent["pika"] - set(waited), len(set(waited))), (set(), len(waited)))  # it sends nothing twice
        Mqtt(leader.ports["mqtt"], host=leader.host).publish("readings/end", "end")
        device = Mqtt(leader.ports["mqtt"], host=leader.host, **self.AWAY)
        case.assertEqual(set(map(int, iter(lambda: device.next()[1], "end"))), self.sent["paho"])
