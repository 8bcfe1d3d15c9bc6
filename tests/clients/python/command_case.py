# Braid, Apache-2.0.
#
# What the tests of the commands share: a broker of their own, and a shell in an empty directory that finds it.
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest
import warnings

import confluent_kafka
import pika

import launch
from broker import HOST, eventually
from secured import Mqtt
from tls_case import PATIENCE_S

BINARY = os.environ["BRAID_BINARY"]


class CommandCase(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.here = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-commands-")))
        self.env = dict(os.environ, PATH=f"{os.path.dirname(BINARY)}:{os.environ['PATH']}",
                        XDG_CONFIG_HOME=str(self.here / "config"), XDG_DATA_HOME=str(self.here / "share"))

    def new_broker(self, *settings, tls=False):
        broker = launch.Broker(BINARY, ["node.loops=2", *settings], tls)
        self.addCleanup(self.end, broker)
        return broker

    def end(self, broker):
        try:
            if broker.process and broker.process.poll() is None:
                self.assertEqual(broker.stop(), 0, broker.text())
        finally:
            shutil.rmtree(broker.directory)

    def ask(self, broker):
        """From now on."""
        self.broker = broker
        self.env["BRAID_BROKER"] = f"{HOST}:{broker.ports['http']}"

    def start(self, *settings, tls=False):
        self.ask(self.new_broker(*settings, tls=tls))
        self.broker.start()

    def tries(self, line, **options):
        return subprocess.run(["bash", "-c", line], cwd=self.here, env=self.env, capture_output=True, text=True,
                              timeout=120, **options)

    def sh(self, line, code=0, **options):
        """What it prints; its complaint if it is to fail."""
        done = self.tries(line, **options)
        self.assertEqual(done.returncode, code, f"{line}\n{done.stdout}{done.stderr}")
        return done.stdout if code == 0 else done.stderr

    def json(self, line):
        return json.loads(self.sh(line + " -o json"))

    def begin(self, line):
        """In the background; `said()` is all that it has printed."""
        output = tempfile.TemporaryFile("w+")
        process = subprocess.Popen(["bash", "-c", "exec " + line], cwd=self.here, env=self.env, stdin=subprocess.DEVNULL,
                                   stdout=output, stderr=output)
        process.said = lambda: os.pread(output.fileno(), 1 << 20, 0).decode()
        process.says = lambda text: eventually(lambda: text in process.said(), lambda: f"{text!r} in\n{process.said()}")
        self.addCleanup(process.wait)
        self.addCleanup(process.send_signal, signal.SIGKILL)
        return process

    def mqtt(self, **options):
        client = Mqtt(self.broker.ports["mqtt"], **options)
        self.addCleanup(client.close)
        return client

    def channel(self):
        channel = pika.BlockingConnection(pika.ConnectionParameters(HOST, self.broker.ports["amqp"])).channel()
        channel.confirm_delivery()
        return channel

    def kafka(self, kind, **settings):
        return kind({"bootstrap.servers": f"{HOST}:{self.broker.ports['kafka']}", "log_level": 0, **settings})

    def commit(self, group, topic, offset):
        consumer = self.kafka(confluent_kafka.Consumer, **{"group.id": group})
        consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, offset)], asynchronous=False)
        consumer.close()

    def kcat(self, words, **options):
        return self.sh(f"kcat -b {HOST}:{self.broker.ports['kafka']} -q {words}", **options)

    def ends_well(self, process):
        self.assertEqual(process.wait(PATIENCE_S), 0, process.said())
