# Braid, Apache-2.0.
#
# Three nodes of Braid, of Apache Kafka and of RabbitMQ, set up alike: all on one core, every message on each of them.
import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

import brokers
import measure

CORE, LOAD_CORE = "0", "1"
PACKAGES = brokers.ROOT / "build/clients/python/packages"  # has librdkafka for Python
sys.path.append(str(PACKAGES))


def wait_until(holds, what, limit_s=300, every_s=0.25):
    until = time.monotonic() + limit_s
    while not holds():
        if time.monotonic() > until:
            raise measure.Failed(f"not within {limit_s} s: {what}")
        time.sleep(every_s)


class BraidNode(brokers.Braid):
    offsets = {"http": 0, "kafka": 1, "amqp": 2, "mqtt": 3, "cluster": 4}
    further = {}

    def command(self, directory, port, protocol, durability):
        settings = {"storage.path": f"{directory}/data", "node.id": self.ports.index(port) + 1, "node.loops": 1,
                    "cluster.seeds": ",".join(f"127.0.0.1:{each + self.offsets['cluster']}" for each in self.ports[:3]),
                    **{f"listeners.{name}.port": port + offset for name, offset in self.offsets.items()}, **self.further}
        return [self.binary, "serve", *(f"--set={name}={value}" for name, value in settings.items())], {}

    def after_start(self, directory, port, protocol, durability):
        wait_until(lambda: "; ready" in self.log.read_text() or self.ended(), "a node is ready", every_s=0.05)


class RocketMqBraidNode(BraidNode):
    offsets = {**BraidNode.offsets, "rocketmq": 5}


class AllCachingBraidNode(BraidNode):
    further = {"storage.page_cache_bytes_per_second": "1TiB"}


class KafkaNode(brokers.Kafka):
    offsets = {"kafka": 0}
    between = "PLAINTEXT"

    def java(self):
        # It may start and warm up on both cores, and is to have the threads that suit one.
        return [*super().java(), "-XX:ActiveProcessorCount=1"]

    def command(self, directory, port, protocol, durability):
        config, pem = directory / "server.properties", directory.parent / "broker.pem"
        config.write_text(
            f"process.roles=broker,controller\nnode.id={port}\n"
            f"controller.quorum.voters={','.join(f'{each}@127.0.0.1:{each + 1}' for each in self.ports)}\n"
            f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1},NODES://127.0.0.1:{port + 2}\n"
            f"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NODES:{self.between}\n"
            f"controller.listener.names=CONTROLLER\ninter.broker.listener.name=NODES\nlog.dirs={directory}/data\n"
            "default.replication.factor=3\nmin.insync.replicas=2\nlog.segment.delete.delay.ms=0\n"
            f"ssl.keystore.type=PEM\nssl.keystore.location={pem}\nssl.truststore.type=PEM\nssl.truststore.location={pem}\n"
            "ssl.endpoint.identification.algorithm=\n")
        if not (directory / "data").exists():
            subprocess.run([*self.java(), "kafka.tools.StorageTool", "format", "--cluster-id", "4L6g3nShT-eMCtK--X86sw",
                            "--config", str(config)], check=True, capture_output=True)
        return [*self.java(), "kafka.Kafka", config], {}


class EncryptingKafkaNode(KafkaNode):
    """Braid's nodes always speak TLS to each other."""
    between = "SSL"


class ShortLivedKafkaNode(KafkaNode):
    """With Java's quick compiler only: the other would have the core after each start, and Kafka none for its clients."""

    def java(self):
        return [*super().java(), "-XX:TieredStopAtLevel=1"]


class RabbitNode(brokers.RabbitMQ):
    offsets = {"amqp": 0}

    def command(self, directory, port, protocol, durability):
        command, environment = super().command(directory, port, protocol, durability)
        with open(directory / "rabbitmq.conf", "a") as config:
            config.write("cluster_formation.peer_discovery_backend = classic_config\n")
            config.writelines(f"cluster_formation.classic_config.nodes.{each} = bench{each}@localhost\n" for each in self.ports)
        if not (cookie := directory / ".erlang.cookie").exists():
            cookie.write_text("bench")
            cookie.chmod(0o400)
        self.epmd_port = self.ports[0] + 2000
        self.environment = dict(environment, ERL_EPMD_PORT=str(self.epmd_port))
        return command, self.environment

    def control(self, *words):
        done = subprocess.run([self.home / "sbin/rabbitmqctl", *words, "--formatter", "json"],
                              env=dict(os.environ, **self.environment), capture_output=True, text=True)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def queues(self):
        return self.control("list_queues", "leader", "online") or []

    def running_nodes(self):
        return len((self.control("cluster_status") or {}).get("running_nodes", []))


class Cluster:
    def __init__(self, kind, first_port, directory):
        self.kind, self.directory = kind, directory
        self.ports = [first_port + 10 * i for i in range(3)]  # each node has the next ones too
        self.nodes = {port: kind() for port in self.ports}
        for node in self.nodes.values():
            node.ports = self.ports
            self.version = node.prepare()

    def ports_of(self, protocol):
        return [port + self.kind.offsets[protocol] for port in self.ports]

    def addresses(self, protocol):
        return ",".join(f"127.0.0.1:{port}" for port in self.ports_of(protocol))

    def pids(self):
        return [node.process.pid for node in self.nodes.values() if node.process]

    def start(self, port, cores=CORE):
        own = self.directory / str(port)
        own.mkdir(exist_ok=True)
        self.nodes[port].start(own, port, "", "sync", cores)

    def grow(self):
        """Of Braid."""
        self.ports.append(port := self.ports[-1] + 10)
        self.nodes[port] = self.kind()
        self.nodes[port].ports = self.ports
        self.nodes[port].prepare()
        self.start(port)

    def start_all(self, cores=CORE):
        # The nodes of RabbitMQ 3 join the one that is there; the others wait for each other.
        with concurrent.futures.ThreadPoolExecutor(1 if self.version.startswith("RabbitMQ 3") else 3) as pool:
            list(pool.map(lambda port: self.start(port, cores), self.ports))

    def kill(self, port):
        node = self.nodes[port]
        if process := node.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        node.process = None

    def pin(self):
        for pid in self.pids():
            # Twice: a thread may be started meanwhile by one that is not pinned yet.
            for _ in range(2):
                subprocess.run(["taskset", "-a", "-p", "-c", CORE, str(pid)], capture_output=True)

    def admin(self):
        from confluent_kafka.admin import AdminClient
        return AdminClient({"bootstrap.servers": self.addresses("kafka"), "log_level": 0})

    def leader_when_whole(self):
        """The port of the node that leads most; None while a node lacks anything."""
        if issubclass(self.kind, BraidNode):
            try:
                with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[0]}/api/v1/cluster") as answer:
                    status = json.load(answer)
            except OSError:
                return None
            leaders = [self.ports[node["id"] - 1] for node in status["nodes"] if node["shards"] == "leader"]
            whole = status["state"] == "healthy"
        elif self.kind is RabbitNode:
            queues = self.nodes[self.ports[0]].queues()
            leaders = [int("".join(filter(str.isdigit, queue["leader"])) or 0) for queue in queues]
            whole = all(len(queue["online"]) == 3 for queue in queues)
        else:
            topics = self.admin().list_topics(timeout=60).topics.values()
            partitions = [each for topic in topics for each in topic.partitions.values()]
            leaders = [each.leader for each in partitions]
            whole = all(len(each.isrs) == 3 for each in partitions)
        return collections.Counter(leaders).most_common(1)[0][0] if whole and leaders else None


def claim_ports(holder):
    """The first of a hundred that are ours while `holder` is open, so that several parts can run side by side."""
    for first in range(19200, 20000, 100):
        with contextlib.suppress(OSError):
            holder.bind(("127.0.0.1", first + 99))
            return first
    raise measure.Failed("no ports are free")


@contextlib.contextmanager
def three(kind, cores=CORE):
    with socket.socket() as holder, tempfile.TemporaryDirectory(prefix="braid-cluster-") as directory:
        cluster = Cluster(kind, claim_ports(holder), pathlib.Path(directory))
        print(cluster.version, file=sys.stderr)
        brokers.certificate(cluster.directory)
        try:
            cluster.start_all(cores)
            if issubclass(kind, BraidNode):
                wait_until(cluster.leader_when_whole, "three nodes are in sync")
            elif issubclass(kind, KafkaNode):
                admin = cluster.admin()
                wait_until(lambda: len(admin.list_topics(timeout=120).brokers) == 3, "three brokers")
                del admin
            elif issubclass(kind, RabbitNode):
                wait_until(lambda: cluster.nodes[cluster.ports[0]].running_nodes() == 3, "three nodes have joined")
            yield cluster
        finally:
            for port in cluster.ports:
                cluster.kill(port)
            if issubclass(kind, RabbitNode):
                cluster.nodes[cluster.ports[0]].end_name_service()
