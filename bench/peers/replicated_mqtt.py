# Braid, Apache-2.0.
"""MQTT QoS 1 with persistent sessions on three nodes, beside the MQTT of RabbitMQ, NATS and rmqtt.

Publishers are on all nodes, and each subscriber is on another node than its publisher.
"""

import argparse
import functools
import pathlib
import sys
import typing
import urllib.request

import brokers
import clusters
import laps
import measure
import mqtt_peers
import plots
import tables
from mqtt_peers import Command

LOAD = {"nodes": 3, "publishers": 30, "subscribers": 30, "topics": 30, "payload": 64, "window": 20, "warmup": 3}


class BraidNode(clusters.BraidNode):
    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> Command:
        if self.tls:
            pem = brokers.certificate(directory)
            self.further = {
                "tls.certificate": pem,
                "tls.key": pem,
                **{f"listeners.{name}.tls_port": "off" for name in ("http", "kafka", "amqp", "mqtt_websocket")},
                "listeners.mqtt.port": "off",
                "listeners.mqtt.tls_port": port + self.offsets["mqtt"],
            }
        return typing.cast(Command, super().command(directory, port, protocol, durability))


class RabbitNode(clusters.RabbitNode):
    offsets = {"amqp": 0, "mqtt": 1}
    plugins = "rabbitmq_mqtt"

    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> Command:
        command: Command = super().command(directory, port, protocol, durability)
        settings = "mqtt.durable_queue_type = quorum\nmqtt.prefetch = 1024\n"
        if self.tls:
            pem = brokers.certificate(directory)
            settings += f"ssl_options.certfile = {pem}\nssl_options.keyfile = {pem}\nmqtt.listeners.tcp = none\n"
        with open(directory / "rabbitmq.conf", "a") as file:
            file.write(f"{settings}mqtt.listeners.{'ssl' if self.tls else 'tcp'}.default = 127.0.0.1:{port + 1}\n")
        return command


class NatsNode(brokers.Nats):
    offsets = {"nats": 0, "mqtt": 1}
    ports: list[int]

    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> Command:
        command: Command = super().command(directory, port, protocol, durability)
        routes = [f"nats://127.0.0.1:{each + 2}" for each in self.ports]
        tls = ', tls {{ cert_file: "{0}", key_file: "{0}" }}'.format(brokers.certificate(directory)) * self.tls
        with open(directory / "nats.conf", "a") as file:
            file.write(
                f'server_name: n{port}\nhttp: "127.0.0.1:{port + 3}"\n'
                f'cluster {{ name: bench, listen: "127.0.0.1:{port + 2}", routes: {routes} }}\n'
                f'mqtt {{ listen: "127.0.0.1:{port + 1}", stream_replicas: 3, consumer_replicas: 3{tls} }}\n'
            )
        return command

    def after_start(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> None:
        def is_healthy() -> bool:
            try:
                urllib.request.urlopen(f"http://127.0.0.1:{port + 3}/healthz", timeout=5).close()
            except OSError:
                return False
            return True

        clusters.wait_until(is_healthy, "JetStream has a leader", 60)


class RmqttNode(mqtt_peers.Rmqtt):
    offsets = {"mqtt": 0}
    ports: list[int]

    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> Command:
        words, environment = super().command(directory, port, protocol, durability)
        self.write_cluster(directory, self.ports)
        words += ["--id", str(self.ports.index(port) + 1)]
        for plugin in "rmqtt-cluster-raft", "rmqtt-session-storage":
            words += ["--plugins-default-startups", plugin]
        return words, environment


class Peer(typing.NamedTuple):
    kind: type[brokers.Broker]
    durability: str
    protocol: str = "mqtt"


BRAID = Peer(BraidNode, "")
PEERS = [
    Peer(RabbitNode, "Equal: quorum queues"),
    Peer(NatsNode, "Equal: three replicas, `sync_interval: always`"),
    Peer(NatsNode, "Equal, with JetStream's own protocol instead of MQTT", "nats"),
    Peer(RmqttNode, "**Lower:** a message is in one node's memory"),
]


def admit_first_clients(cluster: clusters.Cluster, has_tls: bool) -> None:
    """NATS creates its MQTT streams for a node's first client, and drops clients if several nodes do so at once."""

    def is_admitted(port: int) -> bool:
        arguments = {"port": port, "idle": 1, "warmup": 0, "seconds": 0.1, "tls": +has_tls}
        try:
            measure.generate(brokers.BUILD / "bench/peers/bench_mqtt_load", arguments, clusters.LOAD_CORE, [])
        except measure.Failed:
            return False
        return True

    for port in cluster.ports_of("mqtt"):
        clusters.wait_until(functools.partial(is_admitted, port), "an MQTT client is admitted", 60)


def run(peer: Peer, has_tls: bool, options: argparse.Namespace) -> tuple[str, list[laps.Window]]:
    """Returns the broker's version and its windows."""
    with clusters.three(type(peer.kind.__name__, (peer.kind,), {"tls": has_tls})) as cluster:
        arguments = {**LOAD, "port": cluster.ports_of(peer.protocol)[0], "seconds": options.seconds, "tls": +has_tls}
        if peer.protocol == "mqtt":
            arguments |= {"qos": 1, "lasting": 1}
            admit_first_clients(cluster, has_tls)
        generator = brokers.BUILD / f"bench/peers/bench_{peer.protocol}_load"
        return cluster.version, [
            laps.window_of(measure.generate(generator, arguments, clusters.LOAD_CORE, cluster.pids()))
            for _ in range(options.runs)
        ]


def compare(options: argparse.Namespace) -> None:
    tables.table("30 pairs, 64 B, beside", "the peer's durability", *tables.SIDE_BY_SIDE)
    bars = []
    for has_tls in False, True:
        suffix = ", TLS" * has_tls
        windows = run(BRAID, has_tls, options)[1]
        ours = tables.median(f"Braid{suffix}", windows)
        bars.append((f"Braid{suffix}", [it.rate for it in windows], plots.OURS))
        for peer in (it for it in PEERS if it.protocol == "mqtt" or not has_tls):
            try:
                version, windows = run(peer, has_tls, options)
            except (brokers.Absent, measure.Failed, RuntimeError) as why:
                print(why, file=sys.stderr)
                tables.row(peer.kind.name + suffix, peer.durability, f"No result: {why}".splitlines()[0], "", "", "")
                continue
            title = version + ", JetStream" * (peer.protocol == "nats") + suffix
            tables.row(title, peer.durability, *tables.side_by_side(ours, tables.median(title, windows)))
            bars.append((title, [it.rate for it in windows], plots.THEIRS))
    plots.bars(options.plot, bars)
