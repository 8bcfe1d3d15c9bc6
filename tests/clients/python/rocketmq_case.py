# Braid, Apache-2.0.
"""What the tests of RocketMQ share: Java's clients under remote control, and brokers with the port for them."""

import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import tempfile

from broker import HOST, eventually
from cluster_case import ClusterCase

CACHE = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"]) / "rocketmq"
JAVA = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.net.preferIPv4Stack=true"]
# Level 3 is the first retry's.
DELAYS = "1s 2s 1s 1s 1s"
QUICK = [
    "rocketmq.delay_levels=" + DELAYS.replace(" ", ","),
    "rocketmq.transaction_timeout=500ms",
    "rocketmq.transaction_check_interval=500ms",
]
SERIALS = itertools.count()


def bodies(messages):
    return [each["body"] for each in messages]


def numbers(first, end):
    return [str(number) for number in range(first, end)]


class ClientError(Exception):
    pass


class Puppet(contextlib.ExitStack):
    """A process of tests/clients/rocketmq/Puppet.java."""

    def __init__(self, version, *properties):
        super().__init__()
        home = self.enter_context(tempfile.TemporaryDirectory(prefix="braid-rocketmq-"))
        (pathlib.Path(home) / "conf").mkdir()
        (pathlib.Path(home) / "conf/logback_tools.xml").write_text("<configuration/>")  # mqadmin 4 requires it.
        self.log = pathlib.Path(home) / "errors"
        self.process = self.enter_context(
            subprocess.Popen(
                [
                    *JAVA,
                    f"-Duser.home={home}",
                    f"-Drocketmq.home.dir={home}",
                    *properties,
                    "-cp",
                    f"{CACHE / version}/*:{CACHE / version}/classes",
                    "Puppet",
                ],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self.enter_context(self.log.open("w")),
                text=True,
            )
        )
        self.callback(self.process.kill)

    def __call__(self, action, **fields):
        print(json.dumps({"action": action, **fields}), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        answer = json.loads(line) if line else {"error": self.log.read_text()[-3000:]}
        if "error" in answer:
            raise ClientError(answer["error"])
        return answer["result"]


class Client:
    def __init__(self, puppet, kind, **options):
        self.puppet, self.id, self.is_running = puppet, f"{kind}{next(SERIALS)}", True
        puppet(kind, id=self.id, **options)

    def __call__(self, action, **fields):
        return self.puppet(action, id=self.id, **fields)

    def send(self, topic, *messages, mode="sync", queue=-1, **properties):
        """A message is a body, or a dictionary of its fields."""
        fields = [each if isinstance(each, dict) else {"body": each} for each in messages]
        return self(
            "send",
            mode=mode,
            messages=[{"topic": topic, "queue": queue, "properties": properties, **each} for each in fields],
        )

    def received(self):
        return self("received")

    def awaits(self, count, timeout_s=60):
        return eventually(
            lambda: len(got := self.received()) >= count and got,
            lambda: f"{count} messages, not {bodies(self.received())}"[:2000],
            timeout_s=timeout_s,
            pause_s=0.05,
        )

    def stop(self):
        if self.is_running and self.puppet.process.poll() is None:
            self.is_running = False
            self("stop")


class RocketMqCase(ClusterCase):
    VERSION, PROPERTIES = "java5", ()

    @classmethod
    def setUpClass(cls):
        cls.puppet = cls.enterClassContext(Puppet(cls.VERSION, *cls.PROPERTIES))

    def setUp(self):
        super().setUp()
        self.options = {}

    def node(self, number, *settings):
        node = super().node(number, *QUICK, *settings)
        node.ports["rocketmq"] = node.held_for_nodes.numbers[1]
        if self.HAS_TLS:
            node.tls_ports["rocketmq"] = node.held_for_nodes.numbers[2]
        return node

    def serve(self, *settings):
        (self.broker,) = self.start(self.node(1, *settings))
        self.connect_to(self.broker)

    def connect_to(self, *nodes):
        self.server = ";".join(f"{HOST}:{node.ports['rocketmq']}" for node in nodes)

    def client(self, kind, group=None, **options):
        client = Client(
            self.puppet,
            kind,
            **{"server": self.server, "group": group or f"group{next(SERIALS)}", **self.options, **options},
        )
        self.addCleanup(client.stop)
        return client

    def mqadmin(self, line, **options):
        return self.puppet("mqadmin", words=[*line.split(), "-n", self.server], **self.options | options)

    def topic(self, queues=1):
        name = f"topic{next(SERIALS)}"
        self.assertIn("success", self.mqadmin(f"updateTopic -c DefaultCluster -t {name} -r {queues} -w {queues}"))
        return name

    def progress(self, group, topic):
        """Returns each queue's end and the group's offset."""
        rows = [line.split() for line in self.mqadmin(f"consumerProgress -g {group}").splitlines()]
        return [(int(row[3]), int(row[4])) for row in rows if row[:1] == [topic]]
