# Braid, Apache-2.0.
"""Copies a topic of Apache Kafka into Braid with a mirror and with MirrorMaker 2, and compares rate and CPU time."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator

import launch

JAVA = ["java", "-Xmx1G", "-cp", "build/clients/java/jars/*"]
RECORD_BYTES, PARTITIONS = 1000, 8


@contextlib.contextmanager
def running(*command: object) -> Iterator[int]:
    """Yields the id of the process."""
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield process.pid
        finally:
            process.kill()


def run(*command: object) -> None:
    subprocess.run(list(map(str, command)), check=True, capture_output=True)


def write_properties(path: pathlib.Path, properties: dict[str, object]) -> pathlib.Path:
    path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
    return path


def cpu_seconds(*processes: int) -> float:
    fields = [pathlib.Path(f"/proc/{each}/stat").read_text().rpartition(")")[2].split() for each in processes]
    return sum(int(each[11]) + int(each[12]) for each in fields) / os.sysconf("SC_CLK_TCK")


def copied(http_port: int) -> int:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{http_port}/api/v1/topics/load") as answer:
            return sum(each["end"] or 0 for each in json.load(answer)["partitions"])
    except urllib.error.HTTPError:
        return 0


def measure(name: str, http_port: int, records: int, *processes: int) -> None:
    """The first tenth of the records is left out, so that starting and warming up do not count."""
    while (first := copied(http_port)) < records // 10:
        time.sleep(0.05)
    began_s, began_cpu_s = time.monotonic(), cpu_seconds(*processes)
    while copied(http_port) < records:
        time.sleep(0.05)
    gigabytes = (records - first) * RECORD_BYTES / 1e9
    rate, cpu = 1000 * gigabytes / (time.monotonic() - began_s), (cpu_seconds(*processes) - began_cpu_s) / gigabytes
    print(f"{name:14}{rate:8.0f} MB/s{cpu:8.2f} CPU seconds per GB", flush=True)


@contextlib.contextmanager
def braid(binary: str) -> Iterator[launch.Broker]:
    broker = launch.Broker(binary, [])
    broker.start()
    try:
        yield broker
    finally:
        broker.kill()
        shutil.rmtree(broker.directory)


@contextlib.contextmanager
def kafka_with_records(folder: pathlib.Path, records: int) -> Iterator[str]:
    """Yields its address."""
    ports = launch.Ports()
    address, controller = (f"127.0.0.1:{port}" for port in ports.numbers[:2])
    listeners = f"PLAINTEXT://{address},CONTROLLER://{controller}"
    settings = write_properties(
        folder / "kafka.properties",
        {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.bootstrap.servers": controller,
            "listeners": listeners,
            "advertised.listeners": listeners,
            "controller.listener.names": "CONTROLLER",
            "log.dirs": folder / "kafka",
            "num.partitions": PARTITIONS,
            "offsets.topic.replication.factor": 1,
        },
    )
    run(*JAVA, "kafka.tools.StorageTool", "format", "--standalone", "-t", "A" * 21 + "w", "-c", settings)
    producer = write_properties(folder / "producer.properties", {"bootstrap.servers": address, "max.block.ms": 300_000})
    with running(*JAVA, "kafka.Kafka", settings):
        run(
            *JAVA,
            "org.apache.kafka.tools.ProducerPerformance",
            "--topic",
            "load",
            "--num-records",
            records,
            "--record-size",
            RECORD_BYTES,
            "--throughput",
            -1,
            "--producer.config",
            producer,
        )
        yield address


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--braid", default="build/release/braid")
    parser.add_argument("--records", type=int, default=2_000_000, help=f"of {RECORD_BYTES} bytes")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, kafka_with_records(pathlib.Path(name), options.records) as source:
        with braid(options.braid) as target:
            run(
                options.braid,
                "mirror",
                "create",
                "load",
                "--from",
                f"kafka://{source}",
                "--topics",
                "load",
                "--broker",
                f"127.0.0.1:{target.ports['http']}",
            )
            measure("mirror", target.ports["http"], options.records, target.process.pid)
        with braid(options.braid) as target:
            internal = (
                "",
                "checkpoints.topic.",
                "heartbeats.topic.",
                "offset-syncs.topic.",
                "offset.storage.",
                "status.storage.",
                "config.storage.",
            )
            settings = write_properties(
                pathlib.Path(name, "mm2.properties"),
                {
                    "clusters": "old, braid",
                    "old.bootstrap.servers": source,
                    "braid.bootstrap.servers": f"127.0.0.1:{target.ports['kafka']}",
                    "old->braid.enabled": "true",
                    "old->braid.topics": "load",
                    "tasks.max": 2,
                    "sync.topic.acls.enabled": "false",
                    "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
                }
                | {f"{each}replication.factor": 1 for each in internal},
            )
            with running(*JAVA, "org.apache.kafka.connect.mirror.MirrorMaker", settings) as process:
                measure("MirrorMaker 2", target.ports["http"], options.records, target.process.pid, process)


if __name__ == "__main__":
    main()
