# Braid, Apache-2.0.
#
# What the tests of connectors share: a broker of their own, its commands, a server that can be
# killed, and the proof that nothing is lost meanwhile.
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request
import uuid
import warnings

import confluent_kafka
import paho.mqtt.client as paho
import yaml

import launch
from broker import HOST, eventually

PATIENCE_S = 60
LONG = bool(os.environ.get("BRAID_LONG"))
AWAY_S = 20 if LONG else 2
EXAMPLES = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/connectors"
_held, _free = [], []


def free_port():
    """One that no other test has while this process lives."""
    if not _free:
        _held.append(launch.Ports())
        _free.extend(_held[-1].numbers)
    return _free.pop()


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


def flat(settings, prefix=""):
    """{"batch": {"count": 1}} is {"batch.count": 1}."""
    pairs = {}
    for key, value in settings.items():
        pairs.update(flat(value, f"{prefix}{key}.") if isinstance(value, dict) else {prefix + key: value})
    return pairs


def reading(n):
    """The key and value of message n of a load."""
    return f"device-{n % 16}", json.dumps({"n": n, "id": f"device-{n % 16}", "t": n % 100})


class Server:
    """A program of somebody else's, in a process group of its own. `is_ready`: else when its port listens."""

    def __init__(self, command, port, is_ready=None, **options):
        self.command, self.port, self.options = list(map(str, command)), port, options
        self.is_ready, self.process = is_ready or (lambda: listens(port)), None
        self.log = tempfile.TemporaryFile("a+b")

    def text(self):
        self.log.seek(0)
        return self.log.read().decode(errors="replace")

    def start(self):
        self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log,
                                        start_new_session=True, **self.options)
        eventually(lambda: self.process.poll() is not None or self.is_ready(), lambda: self.text()[-3000:], 3 * PATIENCE_S)
        if self.process.poll() is not None:
            raise AssertionError(f"{self.command[0]} has ended:\n{self.text()[-3000:]}")
        return self

    def kill(self):
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    stop = kill


class Load(threading.Thread):
    """Calls send(numbers) with the next `step` numbers again and again; what it returns from is acknowledged."""

    def __init__(self, send, step=50, pause_s=0.02):
        super().__init__(daemon=True)
        self.send, self.step, self.pause_s = send, step, pause_s
        self.count, self.ending, self.failure = 0, threading.Event(), None
        self.start()

    def run(self):
        try:
            while not self.ending.wait(self.pause_s):
                self.send(range(self.count, self.count + self.step))
                self.count += self.step
        except Exception as failure:
            self.failure = failure

    def end(self):
        self.ending.set()
        self.join()
        if self.failure:
            raise self.failure
        return self.count


class Connecting:
    """For a test case whose `broker` runs."""

    login = {}  # the environment of commands

    def tries(self, *words, **options):
        return subprocess.run([os.environ["BRAID_BINARY"], *map(str, words), "--broker", f"{HOST}:{self.broker.ports['http']}"],
                              capture_output=True, text=True, timeout=2 * PATIENCE_S, env={**os.environ, **self.login}, **options)

    def braid(self, *words, **options):
        """The answer of a command that has to succeed."""
        done = self.tries(*words, "-o", "json", **options)
        self.assertEqual(done.returncode, 0, done.stderr + done.stdout)
        return json.loads(done.stdout or "null")

    def http(self, method, path, body=None, headers={}):
        """(status, JSON or text). A body of text or bytes goes as it is."""
        data = body if body is None or isinstance(body, bytes) else (body if isinstance(body, str) else json.dumps(body)).encode()
        request = urllib.request.Request(f"http://{HOST}:{self.broker.ports['http']}{path}", data, method=method,
                                         headers={"Content-Type": "application/json", **headers})
        try:
            answer = urllib.request.urlopen(request, timeout=PATIENCE_S)
        except urllib.error.HTTPError as refusal:
            answer = refusal
        with answer:
            text = answer.read().decode(errors="replace")
            return answer.status, json.loads(text) if text and "json" in answer.headers.get("Content-Type", "") else text

    def post_file(self, what, settings):
        text = settings if isinstance(settings, str) else yaml.safe_dump(settings, sort_keys=False)
        return self.http("POST", f"/ext/connect/v1/{what}", text)

    def apply(self, settings):
        """A mapping, or the text of a file. Returns the name of its first connector."""
        status, answer = self.post_file("apply", settings)
        self.assertEqual(status, 200, answer)
        return answer["connectors"][0]["name"]

    def probe(self, settings):
        """What is wrong with the settings or at the other side; empty when all is well."""
        status, answer = self.post_file("probe", settings)
        return answer["connectors"][0]["error"] if status == 200 else answer["detail"]

    def example_settings(self, preset, **changes):
        """Those of docs/connectors/PRESET.yaml, with dots in their names. A change to None leaves one out."""
        settings = flat(yaml.safe_load((EXAMPLES / f"{preset}.yaml").read_text())) | flat(changes)
        return {key: value for key, value in settings.items() if value is not None}

    def example(self, preset, **changes):
        return self.apply(self.example_settings(preset, **changes))

    def status(self, name):
        """state, error, lag, messages, dead_letters, positions, settings"""
        try:
            status, answer = self.http("GET", f"/ext/connect/v1/connectors/{name}")
        except OSError as error:  # a node that loses the shards starts anew
            status, answer = 0, error
        return answer if status == 200 else {"state": "unknown", "error": str(answer), "lag": None}

    def has_thread(self):
        """Of any task."""
        try:
            return any("braid-extension" in each.read_text() for each in pathlib.Path(f"/proc/{self.broker.process.pid}/task").glob("*/comm"))
        except OSError:  # one has just ended
            return self.has_thread()

    def logs(self, name):
        return "\n".join(each["text"] for each in self.http("GET", f"/ext/connect/v1/connectors/{name}/logs")[1]["lines"])

    def wait_for(self, name, condition, timeout_s=PATIENCE_S):
        """Until its status meets the condition."""
        def met():
            status = self.status(name)
            time.sleep(0.02)
            return status if status["state"] != "unknown" and condition(status) else None
        return eventually(met, lambda: f"{self.status(name)}\n{self.broker.text()[-2000:]}", timeout_s)

    def drained(self, name, timeout_s=PATIENCE_S):
        """Until a sink has committed all that its topics have now."""
        return self.wait_for(name, lambda status: status["lag"] == 0, timeout_s)

    @contextlib.contextmanager
    def paused(self, name):
        self.braid("connect", "pause", name)
        self.wait_for(name, lambda status: status["state"] == "paused")
        yield
        self.braid("connect", "resume", name)

    def assert_gap(self, name, words):
        self.assertIn(words, self.wait_for(name, lambda status: status["gaps"] > 0)["notes"][0])

    def topic(self, name, partitions=1, **config):
        status, answer = self.http("POST", "/api/v1/topics", {"name": name, "partitions": partitions, "config": config})
        self.assertIn(status, (200, 201), answer)
        return name

    def kafka(self):
        return {"bootstrap.servers": f"{HOST}:{self.broker.ports['kafka']}", "log_level": 0}

    def produce(self, topic, records, **more):
        """Each a value, (key, value) or (key, value, headers). Returns when all are acknowledged."""
        if not hasattr(self, "_producer"):
            self._producer = confluent_kafka.Producer(self.kafka() | {
                "enable.idempotence": True, "partitioner": "murmur2_random", "queue.buffering.max.messages": 2_000_000})
            self.addCleanup(delattr, self, "_producer")
        errors = []
        for each in records:
            key, value, headers = (*each, None)[:3] if isinstance(each, tuple) else (None, each, None)
            self._producer.produce(topic, value, key, headers=headers, on_delivery=lambda error, _: error and errors.append(error), **more)
        self.assertEqual((self._producer.flush(PATIENCE_S), errors), (0, []))

    def publish(self, name, payloads):
        """Over MQTT, at QoS 1."""
        client = paho.Client(protocol=paho.MQTTv5)
        client.connect(HOST, self.broker.ports["mqtt"])
        client.loop_start()
        for sent in [client.publish(name, each, 1) for each in payloads]:
            sent.wait_for_publish(PATIENCE_S)
            self.assertTrue(sent.is_published())
        client.disconnect()
        client.loop_stop()

    def records(self, topic, count, timeout_s=PATIENCE_S):
        """librdkafka's messages of all partitions, when there are `count`, or when count(messages) is true."""
        partitions = eventually(lambda: self.partitions(topic), f"the topic {topic}", timeout_s)
        consumer = confluent_kafka.Consumer(self.kafka() | {"group.id": uuid.uuid4().hex, "enable.auto.commit": False,
                                                           "fetch.wait.max.ms": 20})
        consumer.assign([confluent_kafka.TopicPartition(topic, each, confluent_kafka.OFFSET_BEGINNING) for each in range(partitions)])
        got = []
        def is_enough():
            got.extend(each for each in consumer.consume(10000, 0.05) if not each.error())
            return count(got) if callable(count) else len(got) >= count
        try:
            eventually(is_enough, lambda: f"{len(got)} records in {topic}\n{self.broker.text()[-2000:]}", timeout_s)
        finally:
            consumer.close()
        return got

    def partitions(self, topic):
        status, answer = self.http("GET", f"/api/v1/topics/{topic}")
        found = answer["partitions"] if status == 200 else 0
        return found if isinstance(found, int) else len(found)

    def dead_letters(self, name, count):
        """(value, reason) each."""
        return [(each.value(), dict(each.headers())["dead-reason"].decode()) for each in self.records(f"connect-dead-{name}", count)]

    def kill_the_target(self, name, topic, server, arrived, record=reading, once=False):
        """Under load the server is killed and away for a while. arrived(): the n of all that it has. Returns how many."""
        load = Load(lambda numbers: self.produce(topic, map(record, numbers)))
        self.addCleanup(load.ending.set)
        self.wait_for(name, lambda status: status["messages"] >= 200)
        server.kill()
        time.sleep(AWAY_S)
        before = load.count
        server.start()
        eventually(lambda: load.failure or load.count >= before + 200)
        count = load.end()
        self.drained(name)
        self.assert_all(count, arrived, once)
        return count

    def kill_the_origin(self, name, topic, server, send, number=lambda record: json.loads(record.value())["n"], once=False):
        """The same for a source. send(numbers) returns when the server has them for good; it is not called while that is away."""
        load = Load(send)
        self.addCleanup(load.ending.set)
        self.wait_for(name, lambda status: status["messages"] >= 200)
        count = load.end() + 2000
        send(range(count - 2000, count))  # so that it dies with some on their way
        server.kill()
        time.sleep(AWAY_S)
        server.start()
        send(range(count, count + 200))
        count += 200
        got = self.records(topic, lambda got: len(got) >= count and len(set(map(number, got))) >= count)
        self.assert_all(count, lambda: map(number, got), once)
        return count

    def assert_all(self, count, arrived, once=False):
        """Some targets show what they have a moment later."""
        missing = lambda: sorted(set(range(count)) - set(arrived()))
        eventually(lambda: not missing() or time.sleep(0.1), lambda: f"{len(missing())} of {count} are lost: {missing()[:20]}")
        if once:
            self.assertEqual(len(list(arrived())), count)


class ConnectCase(Connecting, unittest.TestCase):
    def start(self, *settings, environment={}):
        """A broker for this test; `self.folder` is for whatever else it needs."""
        warnings.simplefilter("ignore", ResourceWarning)
        self.broker = launch.Broker(os.environ["BRAID_BINARY"], ["node.loops=2", *settings])
        self.broker.before_command = ["env", *(f"{name}={value}" for name, value in environment.items())]
        self.folder = self.broker.directory
        self.addCleanup(self.end_broker, self.broker)
        self.broker.start()
        self.await_connect()

    def await_connect(self):
        eventually(lambda: self.http("GET", "/ext/connect/v1/connectors", headers=getattr(self, "as_admin", {}))[0] == 200, self.broker.text)

    def end_broker(self, broker):
        try:
            if broker.process.poll() is None:
                self.assertEqual(broker.stop(), 0, broker.text()[-3000:])
            self.assertNotRegex(broker.text(), "Sanitizer|runtime error|stopped, and not called any more")
        finally:
            broker.held.name.close()
            shutil.rmtree(broker.directory)
