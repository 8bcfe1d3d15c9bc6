# Braid, Apache-2.0.
"""What the fixtures in tests/compatibility/data hold, and how their nodes are started.

released_data_writer.py writes the fixtures with a released binary, and released_data_test.py opens them.
"""
import contextlib
import dataclasses
import pathlib
import queue
import shutil
import signal
import tarfile
import tempfile

import confluent_kafka
import paho.mqtt.client as paho
import pika
from confluent_kafka.schema_registry import SchemaRegistryClient
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from broker import HOST, eventually
from cluster_case import SECRET, Node
from tls_case import PATIENCE_S

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "compatibility/data"
PASSWORD = "correct horse"
# A data directory is bound to its node's address. So each fixture has its own addresses on the loopback network.
CLUSTER_PORT = 7467
# Links and mirrors store the address of their other end, and a table stores the paths of its files.
HTTP_PORT = 7468
FIXED_ROOT = pathlib.Path("/tmp/braid-fixture")

PARTITIONS = 24
PLAIN = {partition: [f"plain {partition}.{number}" for number in range(10)] for partition in range(PARTITIONS)}
COMMITTED_OFFSETS = {partition: 1 + partition % 9 for partition in range(PARTITIONS)}
# The writer overwrites each key several times, and deletes a fourth one.
COMPACTED = {"a": "a 9", "b": "b 9", "c": "c 9"}
# The writer also aborts one transaction, and leaves one open.
LEDGER = ["committed 1", "committed 2", "committed 3"]
TIERED = [f"{number:01000}" for number in range(200)]
SESSIONS = {"panel-5": paho.MQTTv5, "panel-311": paho.MQTTv311}
QUEUED = [("devices/pump", f"offline {number}") for number in range(5)]
RETAINED = {"state/pump": "on", "state/valve": "closed"}
QUEUES = {"jobs": {}, "orders": {"x-queue-type": "quorum"}}
JOBS = [f"job {number}" for number in range(10)]
# Of each queue's messages the first three are acknowledged, and the next three are delivered but not acknowledged.
ACKNOWLEDGED, UNACKNOWLEDGED = 3, 3
SCHEMAS = [
    '{"type":"record","name":"Reading","fields":[{"name":"t","type":"int"}]}',
    '{"type":"record","name":"Reading","fields":[{"name":"t","type":"int"},{"name":"u","type":"int","default":0}]}',
]
READINGS = ['{"t": 21}', '{"t": 35}']
TALLY = """
local Tally = braid.actor("Tally", {topic = "clicks"})

function Tally:record(record)
  self.state.count = (self.state.count or 0) + 1
  self:append("tallies", self.key, self.key .. " " .. self.state.count)
  local delay = record.value:match("remind (%d+)")
  if delay then self:after(tonumber(delay), "remind") end
end

function Tally:remind() self:append("tallies", self.key, self.key .. " reminded at " .. self.state.count) end
"""


@dataclasses.dataclass(frozen=True)
class Fixture:
    release: str
    name: str
    nodes: int
    is_killed: bool
    network: int = 0
    has_integrations: bool = False  # a tiered topic, a connector and a rule
    settings: tuple = ()

    @property
    def path(self):
        return FOLDER / f"{self.release}-{self.name}.tar.xz"

    @property
    def is_first_release(self):
        """That one stored no MQTT sessions, and had no users, transactions, compaction or schemas."""
        return self.release == "5db9e99"

    @property
    def has_features(self):
        """Whether it holds what released_features.py writes."""
        return self.release == "7dd9d532"

    @property
    def backup_path(self):
        return FOLDER / f"{self.release}-three-nodes-backup.tar.xz"


FIXTURES = {(each.release, each.name): each for each in [
    Fixture("5db9e99", "one-node-killed", 1, True),
    Fixture("45a63ad7", "one-node-stopped", 1, False, has_integrations=True),
    Fixture("45a63ad7", "one-node-killed", 1, True, has_integrations=True),
    Fixture("45a63ad7", "three-nodes-stopped", 3, False, network=1, has_integrations=True),
    Fixture("45a63ad7", "three-nodes-killed", 3, True, network=2, has_integrations=True),
    Fixture("45a63ad7", "five-nodes-with-guests-killed", 5, True, network=3),
    Fixture("45a63ad7", "six-nodes-spread-stopped", 6, False, network=4,
            settings=("cluster.spread_replicas=true", "cluster.spread_replicas_after=0s")),
    Fixture("7dd9d532", "one-node-stopped", 1, False, network=5, has_integrations=True),
    Fixture("7dd9d532", "one-node-killed", 1, True, network=5, has_integrations=True),
    Fixture("7dd9d532", "three-nodes-stopped", 3, False, network=5, has_integrations=True),
    Fixture("7dd9d532", "three-nodes-killed", 3, True, network=5, has_integrations=True),
]}
PEER = Fixture("7dd9d532", "peer", 1, False, network=6)


def unpack(archive, folder):
    with tarfile.open(archive) as tar:
        tar.extractall(folder)


class Deployment:
    """The nodes of one fixture, and clients that log in to them. `case` is the running ClusterCase."""

    def __init__(self, case, fixture):
        self.fixture = fixture
        if fixture.has_features:
            self.root = FIXED_ROOT / "peer" if fixture is PEER else FIXED_ROOT
            shutil.rmtree(self.root, ignore_errors=True)
            self.root.mkdir()
        else:
            self.root = pathlib.Path(tempfile.mkdtemp(prefix="braid-fixture-"))
        case.addCleanup(shutil.rmtree, self.root)
        self.has_login = not fixture.is_first_release
        case.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD} if self.has_login else {}
        self.nodes = [self.make_node(case, number) for number in range(1, fixture.nodes + 1)]
        self.peer = Deployment(case, PEER) if fixture.has_features and fixture is not PEER else None
        self.url = f"http://{self.nodes[0].host}:{self.nodes[0].ports['http']}"

    def address_of(self, number):
        return f"127.67.{self.fixture.network}.{number}:{CLUSTER_PORT}"

    def make_node(self, case, number):
        settings = ["storage.file_bytes=1MiB", "topic_defaults.max_message_bytes=512KiB", "limits.disk_free_bytes=1MiB",
                    "storage.retention_check_interval=200ms", "topic_defaults.retention=forever",
                    "kafka.offsets_retention=3650d", *self.fixture.settings]
        if self.has_login:
            settings += ["security.authentication=required", f"security.admin_password={PASSWORD}"]
        if self.fixture.has_integrations:
            settings += [f"tier.stores=[{{name: cold, kind: directory, url: {self.root}/store}}]",
                         "tier.object_bytes=64KiB", "tier.upload_interval=300ms", "extensions=[connect, rules]",
                         f"extensions.connect.files={self.root}/files"]
        if self.fixture.nodes > 1:
            settings += [SECRET, f"cluster.advertised={self.address_of(number)}",
                         "cluster.seeds=" + ",".join(self.address_of(seed) for seed in (1, 2, 3))]
        node = Node(case, number, *settings)
        case.addCleanup(case.end, node)
        node.ports["cluster"] = CLUSTER_PORT
        if self.fixture.nodes == 1:
            del node.ports["cluster"]
        if self.fixture.has_features:
            node.host, node.ports["http"] = self.address_of(number).partition(":")[0], HTTP_PORT
            node.settings.append(f"listeners.http.bind={node.host}")
        if self.fixture.has_features and self.fixture is not PEER:
            node.ports["rocketmq"] = node.held_for_nodes.numbers[1]
            node.settings += ["extensions=[connect, rules, tally]", f"extensions.tally.lua={TALLY}"]
        node.data.symlink_to(self.root / f"node-{number}")
        return node

    def unpack(self):
        unpack(self.fixture.path, self.root)
        return self

    def start(self):
        if self.peer:
            self.peer.start()
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.says("; ready")
        if self.fixture.nodes > 1:
            self.wait_until_healthy()

    def wait_until_healthy(self):
        for node in self.nodes:
            eventually(lambda node=node: (node.status() or {}).get("state") == "healthy"
                       and node.probe("/readyz") == 200,
                       node.status, pause_s=0.1)

    def end_all_at_once(self, number):
        """Kills are preceded by SIGSTOP, so that no node outlives another."""
        for node in self.nodes if number == signal.SIGKILL else []:
            node.freeze()
        for node in self.nodes:
            node.process.send_signal(number)
        return [node.process.wait(PATIENCE_S) for node in self.nodes]

    def kafka(self, kind, user="admin", **settings):
        login = {"security.protocol": "sasl_plaintext", "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user,
                 "sasl.password": PASSWORD} if self.has_login else {}
        return kind({"bootstrap.servers": ",".join(f"{HOST}:{node.ports['kafka']}" for node in self.nodes),
                     "log_level": 0, "reconnect.backoff.max.ms": 200, **login,
                     **{name.replace("_", "."): value for name, value in settings.items()}})

    def produce(self, topic, records, producer=None):
        """`records` are the keyword arguments of Producer.produce."""
        producer, errors = producer or self.kafka(confluent_kafka.Producer, enable_idempotence=True), []
        for record in records:
            producer.produce(topic, on_delivery=lambda error, _: errors.append(error), **record)
        assert producer.flush(3 * PATIENCE_S) == 0 and not any(errors), errors

    def read(self, topic, partitions=1, user="admin"):
        """Returns the committed records of each partition, from its start to its end."""
        consumer = self.kafka(confluent_kafka.Consumer, user, group_id="reader", enable_auto_commit=False,
                              enable_partition_eof=True, isolation_level="read_committed", fetch_wait_max_ms=50)
        records, unfinished = {index: [] for index in range(partitions)}, set(range(partitions))
        with contextlib.closing(consumer):
            consumer.assign([confluent_kafka.TopicPartition(topic, index, confluent_kafka.OFFSET_BEGINNING)
                             for index in unfinished])
            while unfinished:
                record = consumer.poll(PATIENCE_S)
                assert record is not None, f"partitions {unfinished} of {topic} do not end"
                if not record.error():
                    records[record.partition()].append(record)
                elif record.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                    unfinished.discard(record.partition())
                else:
                    raise confluent_kafka.KafkaException(record.error())
        return records

    def amqp(self):
        login = pika.PlainCredentials(*(("admin", PASSWORD) if self.has_login else ("guest", "guest")))
        address = pika.ConnectionParameters(HOST, self.nodes[-1].ports["amqp"], credentials=login, heartbeat=0)
        channel = pika.BlockingConnection(address).channel()
        channel.confirm_delivery()
        return channel

    def registry(self):
        return SchemaRegistryClient({"url": self.url, "basic.auth.user.info": f"admin:{PASSWORD}"})

    def mqtt(self, client_id="", version=paho.MQTTv5, user="admin", password=PASSWORD):
        """With a client id the session is persistent."""
        return Device(self.nodes[-1].ports["mqtt"], client_id, version, (user, password) if self.has_login else None)

    def written_by_connector(self):
        return [line for path in sorted(self.root.glob("files/sensors/*.txt"))
                for line in path.read_text().splitlines()]


class Device:
    """A Paho client that waits for each answer."""

    def __init__(self, port, client_id, version, login):
        self.answers, self.messages = queue.Queue(), queue.Queue()
        is_v5, options = version == paho.MQTTv5, {}
        self.client = paho.Client(client_id, None if is_v5 else False, protocol=version, reconnect_on_failure=False)
        if is_v5 and client_id:
            options = {"clean_start": False, "properties": Properties(PacketTypes.CONNECT)}
            options["properties"].SessionExpiryInterval = 0xFFFFFFFF
        if login:
            self.client.username_pw_set(*login)
        self.client.on_connect = lambda _, __, flags, code, *___: self.answers.put((flags, code))
        self.client.on_subscribe = lambda _, __, ___, codes, *____: self.answers.put(codes[0])
        self.client.on_message = lambda _, __, message: self.messages.put(message)
        self.client.connect(HOST, port, **options)
        self.client.loop_start()
        flags, code = self.answers.get(timeout=PATIENCE_S)
        self.is_accepted, self.has_session = getattr(code, "value", code) == 0, bool(flags["session present"])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.disconnect()
        self.client.loop_stop()

    def subscribe(self, topic_filter):
        """Returns whether it is granted."""
        self.client.subscribe(topic_filter, 1)
        code = self.answers.get(timeout=PATIENCE_S)
        return getattr(code, "value", code) == 1

    def publish(self, topic, payload, retain=False):
        sent = self.client.publish(topic, payload, 1, retain)
        sent.wait_for_publish(PATIENCE_S)
        assert sent.is_published()

    def take(self, count):
        messages = [self.messages.get(timeout=PATIENCE_S) for _ in range(count)]
        return [(message.topic, message.payload.decode()) for message in messages]
