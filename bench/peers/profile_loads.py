# Braid, Apache-2.0.
"""The loads of `./dev bench profile`: the benchmarks of every message path, on Braid alone and in short."""
import contextlib
import functools
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import amqp10
import brokers
import clusters
import instructions
import links
import measure
import replicated_mqtt
import transactions
import workloads
from paho.mqtt import client as mqtt

import launch

SECONDS = 3
PORT = 21883
BINARY = str(brokers.Braid.binary)
HERE = Path(__file__).resolve().parent
MQTT: dict[str, Any] = {"qos": 1, "publishers": 10, "subscribers": 10, "topics": 10, "payload": 64, "window": 20}
KAFKA: dict[str, Any] = {"partitions": 6, "payload": 100, "window": 5000, "idempotent": 1}
QUORUM_QUEUES = {"nodes": 3, "publishers": 6, "subscribers": 6, "topics": 6, "window": 200, "persistent": 1,
                 "quorum": 1}
READING = json.dumps({"id": "pump-7", "t": 35.5, "rpm": 1450, "ok": True})
RULE = """name: hot
sql: SELECT payload.t AS t, upper(payload.id) AS id FROM "bench/#" WHERE payload.t > 30 AND payload.id LIKE 'pump%'
actions: [{publish: {name: "alarms/${id}"}}]
"""
JSON_SCHEMA = {"type": "object", "properties": {"id": {"type": "string"}, "t": {"type": "number"}}, "required": ["id"]}
AVRO_SCHEMA = {"type": "record", "name": "Reading", "fields": [{"name": "id", "type": "string"}]}
# A schema of each type, and a payload that fits it.
SCHEMAS = {"JSON": (json.dumps(JSON_SCHEMA), READING), "AVRO": (json.dumps(AVRO_SCHEMA), "\x0cpump-7"),
           "PROTOBUF": ('syntax = "proto3"; message Reading { string id = 2; }', "\x12\x06pump-7")}


def generate(protocol: str, port: int, arguments: dict[str, Any]) -> None:
    arguments = {**arguments, "port": port, "warmup": 0, "seconds": SECONDS}
    measure.generate(brokers.BUILD / f"bench/peers/bench_{protocol}_load", arguments, "1", [])


def one_node(protocol: str, durability: str, arguments: dict[str, Any]) -> None:
    broker, port = brokers.Braid(), PORT
    broker.tls = "tls" in arguments
    if protocol in ("kafka", "across"):
        arguments = {**arguments, "topic-config": broker.topic_config(durability)}
    if protocol == "across":
        arguments["kafka-port"] = port + 1
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        stack.callback(broker.stop)
        broker.start(Path(directory), port, protocol, durability, "0")
        generate(protocol, port, arguments)


def three_nodes(protocol: str, arguments: dict[str, Any], topic: str = "") -> None:
    with clusters.three(clusters.BraidNode) as cluster:
        if topic:
            command(cluster.ports_of("http")[0], "topic", "create", topic, "--partitions", "6")
        generate(protocol, cluster.ports_of(protocol)[0], arguments)


def command(http_port: int, *words: str) -> None:
    subprocess.run([BINARY, *words, "--broker", f"127.0.0.1:{http_port}"], check=True, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def node(*settings: str) -> Iterator[launch.Broker]:
    """A broker with default settings, and so with a loop for each core."""
    with links.Bench(BINARY) as bench:
        yield bench.braid(*settings)


def feed(*client: object, line: str = READING) -> None:
    """Gives a client that publishes lines the same line again and again."""
    with subprocess.Popen(["yes", line], stdout=subprocess.PIPE) as lines:
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run(list(map(str, client)), stdin=lines.stdout, timeout=SECONDS, check=True)
        lines.kill()


def feed_kafka(broker: launch.Broker, *options: str, line: str = READING) -> None:
    feed("kcat", "-P", "-b", f"127.0.0.1:{broker.ports['kafka']}", "-t", "bench", *options, line=line)


def feed_mqtt(broker: launch.Broker, *options: str) -> None:
    feed("mosquitto_pub", "-h", "127.0.0.1", "-p", broker.ports["mqtt"], "-t", "bench/7", "-l", *options)


def default_loops(protocol: str, arguments: dict[str, Any]) -> None:
    with node() as broker:
        generate(protocol, broker.ports[protocol], arguments)


def with_acls() -> None:
    with node("security.authentication=required", "security.allow_anonymous=true",
              "security.admin_password=correct-horse") as broker:
        os.environ.update(BRAID_USER="admin", BRAID_PASSWORD="correct-horse")
        command(broker.ports["http"], "topic", "create", "bench")
        for resource in "mqtt:#", "topic:bench":
            command(broker.ports["http"], "acl", "allow", "ANONYMOUS", "read,write", resource)
        generate("mqtt", broker.ports["mqtt"], MQTT)


def with_rule() -> None:
    with node("extensions=[rules]") as broker:
        (rule := broker.directory / "rule.yaml").write_text(RULE)
        command(broker.ports["http"], "rule", "apply", str(rule))
        feed_mqtt(broker)


def with_schema(kind: str) -> None:
    schema, payload = SCHEMAS[kind]
    with node() as broker:
        links.request(broker, "/subjects/bench-value/versions", {"schemaType": kind, "schema": schema})
        command(broker.ports["http"], "topic", "create", "bench", "--config", "confluent.value.schema.validation=true",
                "--config", "schema.payload.format=bare")
        feed_kafka(broker, "-z", "lz4", line=payload)


def retained() -> None:
    with node() as broker:
        feed_mqtt(broker, "--retain")


def compacted() -> None:
    with node("storage.retention_check_interval=100ms") as broker:
        settings = "cleanup.policy=compact,segment.ms=500"
        generate("kafka", broker.ports["kafka"], {**KAFKA, "keyed": 1, "consumers": 0, "topic-config": settings})


def websocket() -> None:
    with node("listeners.mqtt_websocket.enabled=true", f"listeners.mqtt_websocket.port={PORT}"):
        client = mqtt.Client(transport="websockets")
        client.connect("127.0.0.1", PORT)
        client.subscribe("bench/#")
        until = time.monotonic() + 2 * SECONDS
        while time.monotonic() < until:
            client.publish("bench/7", READING)
            client.loop(0)


def tiered() -> None:
    with tempfile.TemporaryDirectory() as store, node(f"tier.stores=[{{name: cold, kind: directory, url: {store}}}]",
                                                      "tier.upload_interval=300ms") as broker:
        settings = "remote.storage.enable=true,local.retention.ms=1"
        generate("kafka", broker.ports["kafka"], {**KAFKA, "topic-config": settings})


def bound_queue() -> None:
    with node() as broker:
        command(broker.ports["http"], "topic", "create", "bench")
        subprocess.run(["amqp-declare-queue", "-u", f"amqp://127.0.0.1:{broker.ports['amqp']}", "-d", "-q", "all"],
                       check=True, stdout=subprocess.DEVNULL)
        command(broker.ports["http"], "binding", "create", "amq.topic", "all", "--routing-key", "bench.#")
        generate("mqtt", broker.ports["mqtt"], MQTT)


def link() -> None:
    with node() as cloud, node() as edge:
        command(cloud.ports["http"], "topic", "create", "bench")
        links.api(edge, "links", {"name": "cloud", "to": f"http://127.0.0.1:{cloud.ports['http']}", "site": "plant7",
                                  "push": ["bench"]})
        generate("mqtt", edge.ports["mqtt"], MQTT)


def mirror() -> None:
    with node() as source, node() as copy:
        command(source.ports["http"], "topic", "create", "bench", "--partitions", "6")
        command(copy.ports["http"], "mirror", "create", "copy", "--from", f"kafka://127.0.0.1:{source.ports['kafka']}",
                "--topics", "bench")
        feed_kafka(source)


def commits() -> None:
    subprocess.run(["go", "build", "-o", transactions.LIGHT, HERE / "transaction_load.go"], check=True)
    transactions.measure(brokers.Braid(), [transactions.LIGHT], [(50, 1)], 0)


def script(name: str, *arguments: str) -> None:
    subprocess.run([sys.executable, "-B", HERE / name, *arguments], check=True, stdout=subprocess.DEVNULL)


def sinks() -> None:
    subprocess.run([sys.executable, "-B", launch.__file__, "--braid", BINARY, "--", sys.executable, "-B",
                    HERE / "sinks.py", "--messages", "100000", "--rounds", "1"], check=True, stdout=subprocess.DEVNULL)


def name_of(title: str) -> str:
    return re.sub(r"\W+", "-", title.lower())


partial = functools.partial
LOADS: dict[str, Callable[[], object]] = {
    **{name_of(path.title): partial(one_node, path.protocol, path.durability, path.arguments)
       for path in instructions.PATHS},
    **{load.name: partial(one_node, load.protocol, load.durability, load.arguments) for load in workloads.WORKLOADS
       if load.name in ("kafka-w3", "kafka-w6", "tls-mqtt-pairs-qos1", "amqp-persistent-1k")},
    "loops-mqtt": partial(default_loops, "mqtt", {**MQTT, "lasting": 1}),
    "loops-kafka": partial(default_loops, "kafka", KAFKA),
    "loops-amqp": partial(default_loops, "amqp", {**QUORUM_QUEUES, "nodes": 1}),
    "cluster-mqtt-live": partial(three_nodes, "mqtt", replicated_mqtt.LOAD | {"qos": 1}),
    "cluster-mqtt-stored": partial(three_nodes, "mqtt", replicated_mqtt.LOAD | {"qos": 1}, "bench"),
    "cluster-mqtt-sessions": partial(three_nodes, "mqtt", replicated_mqtt.LOAD | {"qos": 1, "lasting": 1}),
    "cluster-mqtt-shared": partial(three_nodes, "mqtt", MQTT | {"nodes": 3, "filter": "shared"}),
    "cluster-kafka": partial(three_nodes, "kafka", KAFKA),
    "cluster-amqp": partial(three_nodes, "amqp", QUORUM_QUEUES | {"payload": 100}),
    "amqp10": partial(amqp10.measure_broker, brokers.Braid(), "/queues/", [100], SECONDS),
    "rocketmq": partial(script, "rocketmq.py", "--only", "Braid", "--warm", "0", "--seconds", "5"),
    "transactions": commits,
    "streams": partial(script, "streams.py", "--only", "Braid", "--seconds", "1", "--idle", "0"),
    "actors": partial(script, "actors.py", "--clicks", "100000", "--keys", "10000"),
    "sinks": sinks,
    "iceberg": partial(script, "iceberg.py", "--braid", BINARY, "--only", "backlog", "--rows", "500000"),
    "acls": with_acls,
    "rule": with_rule,
    **{f"schema-{kind.lower()}": partial(with_schema, kind) for kind in SCHEMAS},
    "retained": retained,
    "compacted": compacted,
    "websocket": websocket,
    "tiered": tiered,
    "bound-queue": bound_queue,
    "link": link,
    "mirror": mirror,
}

if __name__ == "__main__":
    LOADS[sys.argv[1]]()
