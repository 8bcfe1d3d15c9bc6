# Braid, Apache-2.0.
"""The brokers that the cells of the core matrix share, and the topic and users that each cell has for itself."""

import base64
import collections
import contextlib
import functools
import hmac
import json
import os
import re
import socket
import tempfile
import urllib.error
import urllib.parse
import urllib.request
import uuid
import zlib

import confluent_kafka
import kafka_requests
import pika
import rocketmq_wire
from broker import eventually
from cluster_case import ClusterCase
from mqtt_puppets import PahoPython
from proton_client import close_quietly
from streams_case import JSON, PASSWORD, basic
from tls_case import PATIENCE_S

# A cell that fails often waits this long, so lower it while many do.
TIMEOUT_S = float(os.environ.get("BRAID_CELL_TIMEOUT_S", PATIENCE_S))
SETTINGS = (
    "security.authentication=required",
    f"security.admin_password={PASSWORD}",
    "kafka.auto_create_topics=false",
    "kafka.group_share_heartbeat_interval=100ms",
    "storage.retention_check_interval=100ms",
    "tier.upload_interval=100ms",
)
HOOK = """extensions.judge.lua=function before_store(m)
  if braid.find(m.value, "unwanted") then return "refuse" end
  if braid.find(m.value, "junk") then return "drop" end
end"""
EARLIEST_LOCAL, LATEST = -4, -1

Answer = collections.namedtuple("Answer", "status headers body")


def wait(condition, what):
    return eventually(condition, what, TIMEOUT_S)


def fresh(prefix):
    """A name that is the same as an MQTT topic level and as a word of a routing key."""
    return prefix + uuid.uuid4().hex[:10]


def label_of(value):
    return json.loads(value)["label"]


def request(node, method, path, body=None, user="admin", headers=JSON):
    data = body if body is None else (body if isinstance(body, str) else json.dumps(body)).encode()
    url = f"http://{node.host}:{node.ports['http']}{path}"
    try:
        response = urllib.request.urlopen(
            urllib.request.Request(url, data, headers | basic(user), method=method), timeout=PATIENCE_S
        )
    except urllib.error.HTTPError as refusal:
        response = refusal
    with response:
        return Answer(response.status, response.headers, response.read().decode())


def admin(node, method, path, body=None):
    """The JSON of a request that has to succeed."""
    answer = request(node, method, path, body)
    if answer.status >= 300:
        raise AssertionError(f"{method} {path}: {answer.status} {answer.body}")
    return answer.body and json.loads(answer.body)


def messages(node, topic, **query):
    """All messages of a topic, which need not exist."""
    found, position = [], {"from": "start"}
    while True:
        answer = request(node, "GET", f"/api/v1/topics/{topic}/messages?" + urllib.parse.urlencode(query | position))
        if answer.status == 404:
            return []
        if answer.status != 200:
            raise AssertionError(f"reading {topic}: {answer.status} {answer.body}")
        page = json.loads(answer.body)
        found, position = found + page["messages"], {"after": page["next"]}
        if page["at_end"]:
            return found


def kafka_settings(node, user, **more):
    return {
        "bootstrap.servers": f"{node.host}:{node.ports['kafka']}",
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.username": user,
        "sasl.password": PASSWORD,
        "log_level": 0,
        "retry.backoff.ms": 10,
        **{name.replace("_", "."): value for name, value in more.items()},
    }


def produce(producer, topic, records):
    """Sends (key, value) pairs. Returns the first error's code, or None."""
    errors = []
    producer.list_topics(topic, TIMEOUT_S)
    for key, value in records:
        producer.produce(topic, value, key, partition=0, on_delivery=lambda error, _: errors.append(error))
    if producer.flush(TIMEOUT_S):
        producer.purge()
        raise AssertionError(f"no answer to a produce request for {topic}")
    return next((error.code() for error in errors if error), None)


class Brokers(ClusterCase):
    """Each is started when a cell first needs it, and runs until `close`."""

    def __init__(self, size):
        super().__init__()
        self.setUp()
        self.size, self.cleanups = size, contextlib.ExitStack()
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}

    def addCleanup(self, function, *arguments):
        self.cleanups.callback(function, *arguments)

    def close(self):
        self.cleanups.close()

    def node(self, number, *settings):
        node = super().node(number, *SETTINGS, *settings)
        node.ports["rocketmq"] = node.held_for_nodes.numbers[1]
        return node

    def under_test(self, *settings):
        return self.formed(*settings) if self.size > 1 else self.start(self.node(1, *settings))

    @functools.cached_property
    def plain(self):
        """These have no hook, so that the paths that never open a batch are tested too."""
        store = self.cleanups.enter_context(tempfile.TemporaryDirectory(prefix="braid-store-"))
        return self.under_test(f"tier.stores=[{{name: cold, kind: directory, url: {store}}}]")

    @functools.cached_property
    def hooked(self):
        return self.under_test(HOOK)

    @functools.cached_property
    def remote(self):
        """The edge of all links, and the source of all mirrors."""
        return self.start(self.node(1))[0]


class Scene:
    """One topic with its users. Clients write at the node `entry`, and read at the node `exit`.

    A record is known by the label in its value. `topic` is the name that the users see, and `full_topic` includes the
    tenant. In an ACL, `{t}` stands for the former.
    """

    def __init__(self, case, tenant=None, hooked=False, topic=None):
        self.case, self.brokers, self.tenant = case, case.brokers, tenant
        self.nodes = self.brokers.hooked if hooked else self.brokers.plain
        first = zlib.crc32(case.id().encode())
        self.entry, self.exit = (self.nodes[(first + step) % len(self.nodes)] for step in (0, 1))
        self.topic = topic or fresh("t")
        self.full_topic, self.vhost = self.in_full(self.topic), tenant or "/"
        self.ada, self.bob = f"{self.topic}/ada/1", f"{self.topic}/bob/1"

    def in_full(self, name):
        return f"{self.tenant}.{name}" if self.tenant else name

    def admin(self, method, path, body=None):
        return admin(self.entry, method, path, body)

    def create(self, topic=None, node=None, config=None):
        body = {"name": topic or self.full_topic, "partitions": 1, "config": config or {}}
        admin(node or self.entry, "POST", "/api/v1/topics", body)
        return self

    def mirror(self):
        """Creates the topic as the copy of one at the remote broker."""
        source, name = self.brokers.remote, fresh("m")
        self.create(node=source)
        definition = {
            "from": f"http://{source.host}:{source.ports['http']}",
            "user": "admin",
            "password": PASSWORD,
            "topics": re.escape(self.full_topic),
            "acls": False,
            "schemas": False,
        }
        self.admin("PUT", f"/api/v1/mirrors/{name}", definition)
        self.case.addCleanup(self.admin, "DELETE", f"/api/v1/mirrors/{name}")
        path = f"/api/v1/topics/{self.full_topic}"
        wait(
            lambda: all(request(node, "GET", path).status == 200 for node in self.nodes),
            lambda: self.admin("GET", f"/api/v1/mirrors/{name}"),
        )
        return self

    def link(self, node, user, **topics):
        """Links the remote broker to a node, and returns the link's path there."""
        path = f"/api/v1/links/{fresh('l')}"
        definition = {"to": f"http://{node.host}:{node.ports['http']}", "user": user, "password": PASSWORD}
        admin(self.brokers.remote, "PUT", path, definition | topics)
        self.case.addCleanup(admin, self.brokers.remote, "DELETE", path)
        return path

    def connector(self, definition):
        """Returns the connector's path."""
        wait(lambda: request(self.entry, "GET", "/ext/connect/v1/connectors").status == 200, "connectors have started")
        self.admin("POST", "/ext/connect/v1/apply", definition)
        path = f"/ext/connect/v1/connectors/{definition['name']}"
        self.case.addCleanup(wait, lambda: request(self.entry, "DELETE", path).status < 300, f"{path} is deleted")
        return path

    def rule(self, name, source, action, **more):
        rule = {"name": name, "sql": f'SELECT * FROM "{source}"', "actions": [action], **more}
        self.admin("POST", "/ext/rules/v1/apply", {"text": json.dumps(rule | self.of_tenant())})
        self.case.addCleanup(self.admin, "DELETE", f"/ext/rules/v1/rules/{name}")

    def of_tenant(self):
        return {"tenant": self.tenant} if self.tenant else {}

    def user(self, *acls):
        name = fresh("u")
        self.admin("POST", "/api/v1/users", {"name": name, "password": PASSWORD} | self.of_tenant())
        self.acls(name, add=acls)
        return name

    def acls(self, user, add=(), remove=()):
        """Each is like "allow read topic:{t}"."""

        def acl(text):
            effect, verb, resource = text.format(t=self.topic).split()
            return {"effect": effect, "subject": f"user:{user}", "verb": verb, "resource": resource}

        if add or remove:
            self.admin("POST", "/api/v1/rules", {"add": list(map(acl, add)), "remove": list(map(acl, remove))})

    def value(self, label, padding=0):
        return json.dumps({"label": label, "topic": self.topic, "padding": "x" * padding})

    def write(self, name, label, padding=0, node=None, topic=None):
        """Appends a record as the administrator."""
        path = f"/api/v1/topics/{topic or self.full_topic}/messages"
        admin(node or self.entry, "POST", path, {"key": name, "value": self.value(label, padding)})

    def labels(self, topic=None):
        """Those of this scene's records in a topic, by default its own."""
        found = messages(self.exit, topic or self.full_topic, contains=self.topic)
        return [label_of(each["value"]) for each in found if each["value"]]

    def labels_until(self, last, topic=None):
        return wait(
            lambda: last in (labels := self.labels(topic)) and labels,
            lambda: f"'{last}' in {topic or self.full_topic}, which has {self.labels(topic)}",
        )

    def metric(self, name):
        """The sum over all nodes and labels."""
        pattern = re.compile(rf"^{name}(?:{{.*}})? (\d+)$", re.MULTILINE)
        return sum(int(value) for node in self.nodes for value in pattern.findall(node.metrics()))

    def health(self):
        """The problems of all nodes."""
        answers = [request(node, "GET", "/healthz") for node in self.nodes]
        return "\n".join(answer.body for answer in answers if answer.status != 200)

    def is_only_in_the_store(self):
        def offset(connection, timestamp):
            fields = {"partition_index": 0, "replica_id": -1, "current_leader_epoch": -1, "timeout_ms": 10_000}
            answer = kafka_requests.ask(
                connection, "ListOffsets", 11, name=self.full_topic, timestamp=timestamp, **fields
            )
            return kafka_requests.found(answer, "error_code") == [0] and kafka_requests.found(answer, "offset")

        for node in self.nodes:
            with socket.create_connection((node.host, node.ports["kafka"]), PATIENCE_S) as connection:
                kafka_requests.log_in(connection, f"\0admin\0{PASSWORD}")
                if end := offset(connection, LATEST):
                    return offset(connection, EARLIEST_LOCAL) == end
        return False

    def producer(self, user="admin", **settings):
        return confluent_kafka.Producer(kafka_settings(self.entry, user, **settings))

    def paho(self, node, user, client_id=None, **options):
        client = PahoPython(node.ports["mqtt"], client_id or fresh("c"), user, PASSWORD, **options)
        self.case.addCleanup(client.close)
        return client

    def channel(self, node, user):
        login = pika.PlainCredentials(user, PASSWORD)
        connection = pika.BlockingConnection(
            pika.ConnectionParameters(node.host, node.ports["amqp"], self.vhost, login, heartbeat=0)
        )
        self.case.addCleanup(close_quietly, connection)
        return connection.channel()

    def rocketmq(self, node, user):
        """Returns a function that sends a request with the user's signature, and returns the response."""
        self.admin("POST", f"/api/v1/users/{user}/secret-key", {"secret_key": rocketmq_wire.KEY})
        connection = self.case.enterContext(socket.create_connection((node.host, node.ports["rocketmq"]), PATIENCE_S))

        def ask(code, body=b"", **fields):
            fields["AccessKey"] = user
            content = "".join(str(fields[name]) for name in sorted(fields)).encode() + body
            signature = base64.b64encode(hmac.digest(rocketmq_wire.KEY.encode(), content, "sha1")).decode()
            return rocketmq_wire.ask(connection, rocketmq_wire.frame(code, body, Signature=signature, **fields))

        return ask
