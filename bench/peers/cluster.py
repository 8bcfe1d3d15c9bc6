# Braid, Apache-2.0.
#
# `./dev bench cluster`: three nodes of each broker on one core together, and the load on the other. Every message is on
# three nodes. Braid and RabbitMQ acknowledge when a majority has synced it, Kafka when all three have written it, or
# with flush.messages=1 synced it.
import argparse
import concurrent.futures
import contextlib
import pathlib
import signal
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import brokers
import measure

LOADS = brokers.BUILD / "bench/peers"
PORTS = (19200, 19210, 19220)  # each node has the next ones too


class BraidNode(brokers.Braid):
    def command(self, directory, port, protocol, durability):
        settings = {"storage.path": f"{directory}/data", "node.id": PORTS.index(port) + 1, "node.loops": 1,
                    "cluster.seeds": ",".join(f"127.0.0.1:{each + 4}" for each in PORTS),
                    **{f"listeners.{name}.port": port + i for i, name in enumerate(["http", "kafka", "amqp", "mqtt", "cluster"])}}
        return [self.binary, "serve", *(f"--set={name}={value}" for name, value in settings.items())], {}

    def after_start(self, directory, port, protocol, durability):
        while "; ready" not in self.log.read_text() and not self.ended():
            time.sleep(0.05)


class KafkaNode(brokers.Kafka):
    def command(self, directory, port, protocol, durability):
        config = directory / "server.properties"
        config.write_text(
            f"process.roles=broker,controller\nnode.id={port}\n"
            f"controller.quorum.voters={','.join(f'{each}@127.0.0.1:{each + 1}' for each in PORTS)}\n"
            f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}\n"
            f"controller.listener.names=CONTROLLER\nlog.dirs={directory}/data\n"
            "default.replication.factor=3\nmin.insync.replicas=2\n")
        subprocess.run([*self.java(), "kafka.tools.StorageTool", "format", "--cluster-id", "4L6g3nShT-eMCtK--X86sw",
                        "--config", str(config)], check=True, capture_output=True)
        return [*self.java(), "kafka.Kafka", config], {}

    def after_start(self, directory, port, protocol, durability):
        while not self.ended() and " 3 brokers" not in subprocess.run(["kcat", "-L", "-b", f"127.0.0.1:{port}"], capture_output=True, text=True).stdout:
            time.sleep(0.5)


class RabbitNode(brokers.RabbitMQ):
    def command(self, directory, port, protocol, durability):
        command, environment = super().command(directory, port, protocol, durability)
        with open(directory / "rabbitmq.conf", "a") as config:
            config.write("cluster_formation.peer_discovery_backend = classic_config\n")
            config.writelines(f"cluster_formation.classic_config.nodes.{each} = bench{each}@localhost\n" for each in PORTS)
        cookie = directory / ".erlang.cookie"
        cookie.write_text("bench")
        cookie.chmod(0o400)
        self.epmd_port = PORTS[0] + 2000
        return command, dict(environment, ERL_EPMD_PORT=str(self.epmd_port))


@contextlib.contextmanager
def three(kind):
    """Yields their processes."""
    nodes = [kind() for _ in PORTS]
    for node in nodes:
        version = node.prepare()
    print(version, file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="braid-cluster-") as directory:
        def start(node, port):
            own = pathlib.Path(directory, str(port))
            own.mkdir()
            node.start(own, port, "", "sync", "0")

        try:
            # RabbitMQ's nodes join the one that is there; the others wait for each other.
            with concurrent.futures.ThreadPoolExecutor(1 if kind is RabbitNode else 3) as pool:
                list(pool.map(start, nodes, PORTS))
            yield [node.process.pid for node in nodes]
        finally:
            for node in reversed(nodes):
                node.process and node.process.kill()
                node.stop()


class Runs:
    def __init__(self, options):
        self.options, self.topics = options, 0

    def median(self, pids, load, warm_up_s=1, **arguments):
        """Messages a second, the brokers' CPU microseconds for each, p99 in milliseconds, the share of the load's core."""
        all = []
        for i in range(self.options.runs):
            self.topics += 1
            named = {"topic": f"t{self.topics}"} if load == "kafka" else {}
            events = measure.generate(LOADS / f"bench_{load}_load", {**arguments, **named, "seconds": self.options.seconds,
                                      "warmup": warm_up_s if i == 0 else 1}, "1", pids)
            if load == "amqp":  # what is left in it would be counted as the next run's
                subprocess.run(["amqp-delete-queue", "--server=127.0.0.1", f"--port={arguments['port']}", "-q", "bench-0"], check=True,
                               stdout=subprocess.DEVNULL)
            result, cpu_s = events["result"], events["end"]["broker_cpu_s"] - events["begin"]["broker_cpu_s"]
            all.append((result["delivered"] / result["seconds"], cpu_s * 1e6 / result["delivered"], result["p99_us"] / 1000,
                        result["client_cpu_s"] / result["seconds"]))
        return [statistics.median(each) for each in zip(*all)]

    def produce(self, pids, port, configs, warm_up_s):
        """By topic's settings and payload: as quick as it goes, then p99 at a rate that all can take."""
        figures = {}
        for config in configs:
            for payload in (100, 1024):
                load = {"port": port, "partitions": 6, "payload": payload, "topic-config": config}
                most = self.median(pids, "kafka", warm_up_s if not figures else 1, window=50000, **load)
                most[2] = self.median(pids, "kafka", rate=5000, **load)[2]
                figures[config, payload] = most
        return figures

    def confirm(self, pids, port):
        return {payload: self.median(pids, "amqp", 2, port=port, persistent=1, quorum=1, payload=payload, window=1000)
                for payload in (100, 1024)}


def row(title, ours, theirs):
    cells = [f"{rate:,.0f}, {cpu_us:.2f} µs, {p99_ms:.1f} ms ({share:.0%})" for rate, cpu_us, p99_ms, share in (ours, theirs)]
    print(f"| {title} | {' | '.join(cells)} | {', '.join(f'{a / b:.2f}' for a, b in zip(ours[:3], theirs))} |", flush=True)


def idle():
    with three(BraidNode) as pids:
        time.sleep(3)
        before = [measure.usage([pid])[1] for pid in pids]
        subprocess.run([BraidNode.binary, "topic", "create", "wide", "--partitions", "10000", "--broker", f"127.0.0.1:{PORTS[0]}"],
                       check=True, stdout=subprocess.DEVNULL)
        time.sleep(2)
        began = [measure.usage([pid])[0] for pid in pids]
        time.sleep(20)
        for pid, cpu_s, kib in zip(pids, began, before):
            now = measure.usage([pid])
            print(f"idle with 10,000 empty partitions: {(now[0] - cpu_s) / 20:.1%} of a core, {(now[1] - kib) / 10000:.2f} KiB for each")


def main():
    parser = argparse.ArgumentParser(prog="./dev bench cluster")
    parser.add_argument("--only", choices=["kafka", "amqp", "idle"])
    parser.add_argument("--warm-up", type=int, default=60, metavar="SECONDS", help="for Kafka (default 60)")
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # the brokers are in sessions of their own, and have to be ended
    runs = Runs(options)
    print("| what | Braid: messages a second, CPU for each, p99 (load's core) | the other | ratios |\n|---|---|---|---|")
    if options.only in (None, "kafka"):
        with three(BraidNode) as pids:
            ours = runs.produce(pids, PORTS[0] + 1, [""], 2)
        with three(KafkaNode) as pids:
            for (config, payload), theirs in runs.produce(pids, PORTS[0], ["", "flush.messages=1"], options.warm_up).items():
                row(f"produce, acks=all, {payload} B; Kafka {config or 'without a sync'}", ours["", payload], theirs)
    if options.only in (None, "amqp"):
        with three(BraidNode) as pids:
            ours = runs.confirm(pids, PORTS[0] + 2)
        with three(RabbitNode) as pids:
            for payload, theirs in runs.confirm(pids, PORTS[0]).items():
                row(f"a quorum queue, confirms and acks, {payload} B; RabbitMQ", ours[payload], theirs)
    if options.only in (None, "idle"):
        idle()


if __name__ == "__main__":
    main()
