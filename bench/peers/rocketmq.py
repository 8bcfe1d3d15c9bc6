# Braid, Apache-2.0.
"""Measures RocketMQ's Java client on Braid and on RocketMQ. The broker has one core, and the client another."""

import argparse
import contextlib
import pathlib
import subprocess
import tempfile
import time

import brokers
import clusters
import laps
import measure
import tables

import launch
from namespaces import enter_isolated_network
from rocketmq_reference import ReferenceBroker

CLIENT_CORE, BROKER_CORE = ("taskset", "-c", clusters.LOAD_CORE), ("taskset", "-c", clusters.CORE)
BODY_BYTES, BATCHES = 1024, (1, 32)
# Both acknowledge a message after it is synced. The longer waits keep RocketMQ from rejecting sends under load.
REFERENCE_SETTINGS = ("flushDiskType=SYNC_FLUSH", "waitTimeMillsInSendQueue=30000", "osPageCacheBusyTimeOutMills=30000")
# The master waits until one of its two slaves has a message. A slave confirms before its own sync.
REPLICATION_SETTINGS = ("brokerRole=SYNC_MASTER", "totalReplicas=3", "inSyncReplicas=2")


def run_load(options: argparse.Namespace, server: str, pids: list[int], batch: int) -> laps.Window:
    with (
        tempfile.TemporaryDirectory() as home,
        subprocess.Popen(
            [
                *CLIENT_CORE,
                "java",
                "-Xmx1g",
                "-XX:+UseSerialGC",
                "-Djava.net.preferIPv4Stack=true",
                f"-Duser.home={home}",
                "-Drocketmq.serialize.type=" + options.headers,
                "-cp",
                f"{options.jars}/*",
                pathlib.Path(__file__).with_name("RocketMqLoad.java"),
                server,
                f"load{batch}",
                str(BODY_BYTES),
                str(batch),
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as client,
    ):

        def sample() -> list[float]:
            assert client.stdin and client.stdout
            print(file=client.stdin, flush=True)
            counts = map(float, client.stdout.readline().split())
            return [*counts, time.monotonic(), measure.usage(pids)[0], measure.usage([client.pid])[0]]

        sample()
        time.sleep(options.warm)
        before = sample()
        time.sleep(options.seconds)
        received, failed, seconds, broker_s, client_s = (
            end - start for start, end in zip(before, sample(), strict=True)
        )
    if failed:
        raise measure.Failed(f"{failed:.0f} sends to {server} have failed")
    return laps.Window(received / seconds, broker_s / received * 1e6, 0, client_s / seconds)


def start_braid(stack: contextlib.ExitStack, options: argparse.Namespace) -> tuple[str, list[int]]:
    brokers.Braid.binary = options.binary
    if options.nodes == 3:
        cluster = stack.enter_context(clusters.three(clusters.RocketMqBraidNode))
        return cluster.addresses("rocketmq").replace(",", ";"), cluster.pids()
    broker, directory = brokers.Braid(), stack.enter_context(tempfile.TemporaryDirectory())
    broker.more = ("listeners.rocketmq.port=9876",)
    stack.callback(broker.stop)
    broker.start(pathlib.Path(directory), 9092, "kafka", "sync", clusters.CORE)
    return "127.0.0.1:9876", broker.roots()


def start_reference(stack: contextlib.ExitStack, options: argparse.Namespace) -> tuple[str, list[int]]:
    settings = REFERENCE_SETTINGS + REPLICATION_SETTINGS * (options.nodes == 3)
    broker = stack.enter_context(ReferenceBroker(options.jars, *settings, before_command=BROKER_CORE))
    pids = [broker.process.pid]
    for number in range(1, options.nodes):
        _, _, replication, port = launch.Ports().numbers
        slave = broker.start_broker(
            f"127.0.0.{2 + number}", port, replication, "brokerRole=SLAVE", f"brokerId={number}"
        )
        pids.append(slave.pid)
    time.sleep(10 * (options.nodes == 3))  # A slave tries to reach its master every five seconds.
    return broker.server, pids


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=str(brokers.BUILD / "braid"))
    parser.add_argument("--jars", type=pathlib.Path, default=brokers.ROOT / "build/clients/rocketmq/java5")
    parser.add_argument("--headers", choices=("JSON", "ROCKETMQ"), default="JSON")
    parser.add_argument("--only", choices=("Braid", "RocketMQ"))
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="which share one core")
    parser.add_argument("--warm", type=float, default=30, help="seconds for Java's compiler")
    parser.add_argument("--seconds", type=float, default=10)
    options = parser.parse_args()
    enter_isolated_network()
    version = next(options.jars.glob("rocketmq-broker-*.jar")).stem.rpartition("-")[2]
    sides = []
    for name, start in ("Braid", start_braid), ("RocketMQ", start_reference):
        if options.only in (None, name):
            with contextlib.ExitStack() as stack:
                server, pids = start(stack, options)
                sides.append([tables.median(name, [run_load(options, server, pids, batch)]) for batch in BATCHES])
    if not options.only:
        tables.table(f"1 KiB, beside RocketMQ {version}", *tables.SIDE_BY_SIDE)
        for batch, ours, theirs in zip(BATCHES, *sides, strict=True):
            tables.row(f"batches of {batch}" if batch > 1 else "single messages", *tables.side_by_side(ours, theirs))


if __name__ == "__main__":
    main()
