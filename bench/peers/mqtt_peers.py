# Braid, Apache-2.0.
"""MQTT brokers beside Mosquitto: rmqtt, and those that a user adds with --peer-binary."""

import argparse
import pathlib
import shlex
import shutil

import brokers
import workloads

Command = tuple[list[str | pathlib.Path], dict[str, str]]


class Rmqtt(brokers.Broker):
    name = "rmqtt"

    def prepare(self) -> str:
        if not (binary := brokers.PROGRAMS.get(self.name)):
            brokers.debian("protoc", "protobuf-compiler")
            binary = brokers.fetched("rmqtt", "bench/peers/fetch_peers.py") / "rmqttd"
        self.binary = binary
        return str(brokers.version_of(self.binary, "--version")).partition("-")[0].replace("/", " ")

    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> Command:
        pem = brokers.certificate(directory) if self.tls else None
        (directory / "rmqtt.toml").write_text(
            f'rpc.server_addr = "127.0.0.1:{port + 1}"\nplugins.dir = "{directory}"\nlog.to = "console"\n'
            'log.level = "warn"\nnode.busy.check_enable = false\n'
            f'[listener.{"tls" if self.tls else "tcp"}.external]\naddr = "127.0.0.1:{port}"\nallow_anonymous = true\n'
            "nodelay = true\nmax_inflight = 1024\nmax_mqueue_len = 1000000\n"
            + (f'cert = "{pem}"\nkey = "{pem}"\n' if pem else "")
        )
        (directory / "rmqtt-acl.toml").write_text('rules = [["allow", "all"]]\n')
        (directory / "rmqtt-session-storage.toml").write_text(
            f'storage.type = "sled"\nstorage.sled.path = "{directory}/sessions"\nstorage.sled.cache_capacity = "1G"\n'
        )
        self.write_cluster(directory, [port])
        return [self.binary, "-f", directory / "rmqtt.toml"], {}

    def write_cluster(self, directory: pathlib.Path, ports: list[int]) -> None:
        calls, raft = ([f"{id}@127.0.0.1:{port + step}" for id, port in enumerate(ports, 1)] for step in (1, 2))
        (directory / "rmqtt-cluster-raft.toml").write_text(
            f"worker_threads = 1\nleader_id = 1\nnode_grpc_addrs = {calls}\nraft_peer_addrs = {raft}\n"
            "raft.grpc_reuseaddr = true\n"
        )

    def settings(self, protocol: str, durability: str) -> str:
        return "in memory; nodelay, max_inflight 1024, max_mqueue_len 1000000, no check for overload"


class FlashMq(brokers.Broker):
    name = "flashmq"

    def prepare(self) -> str:
        self.binary = brokers.PROGRAMS[self.name]
        return str(brokers.version_of(self.binary, "--version"))

    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> Command:
        pem = brokers.certificate(directory) if self.tls else None
        (directory / "flashmq.conf").write_text(
            "thread_count 1\nallow_anonymous true\nlog_level error\nmax_qos_msg_pending_per_client 65530\n"
            "max_qos_bytes_pending_per_client 67108864\nclient_max_write_buffer_size 67108864\n"
            f"listen {{\nprotocol mqtt\ninet_protocol ip4\ninet4_bind_address 127.0.0.1\nport {port}\n"
            + (f"fullchain {pem}\nprivkey {pem}\n" if pem else "")
            + "tcp_nodelay true\n}\n"
        )
        return [self.binary, "--config-file", directory / "flashmq.conf"], {}

    def settings(self, protocol: str, durability: str) -> str:
        return "in memory; one thread, tcp_nodelay, 65,530 messages and 64 MiB pending for each client"


class UsersBroker(brokers.Broker):
    """Any MQTT broker that a command line starts."""

    words: list[str]

    def prepare(self) -> str:
        return str(self.name)

    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> Command:
        return [word.replace("{port}", str(port)).replace("{directory}", str(directory)) for word in self.words], {}

    def settings(self, protocol: str, durability: str) -> str:
        return "as its command line sets it up; Braid keeps these messages in memory"


def add_program(argument: str) -> str:
    """Handles --peer-binary NAME=PROGRAM."""
    name, _, line = argument.partition("=")
    words = shlex.split(line)
    if not name or not words:
        raise argparse.ArgumentTypeError("expected NAME=PROGRAM, such as flashmq=/usr/local/bin/flashmq")
    if not (found := shutil.which(words[0])):
        raise argparse.ArgumentTypeError(f"{words[0]} is not a program")
    words[0] = str(pathlib.Path(found).absolute())
    if name in ("flashmq", "mosquitto", "nats", "rmqtt") and len(words) == 1:
        brokers.PROGRAMS[name] = words[0]
        if name == "flashmq":
            brokers.BROKERS[name] = FlashMq
            workloads.add_mqtt_peer(name)
    elif name in brokers.BROKERS:
        raise argparse.ArgumentTypeError(f"a peer is already called {name}; choose another name for this command")
    elif "{port}" not in line:
        raise argparse.ArgumentTypeError(f"the command for {name} needs {{port}} where it takes its MQTT port")
    else:
        brokers.BROKERS[name] = type("Added", (UsersBroker,), {"name": name, "words": words})
        workloads.add_mqtt_peer(name, has_tls=False)
    return name


brokers.BROKERS[Rmqtt.name] = Rmqtt
