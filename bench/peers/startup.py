# Braid, Apache-2.0.
"""Measures the time from the start of a broker's process until it has acknowledged a Kafka record.

The broker has one core. Its data is not in the page cache, but its program is.
"""

import argparse
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tempfile
import time

import brokers
import clusters
import measure
import tables

PORT, PARTITIONS, RECORD_BYTES = 29092, 6, 1000
IMPATIENT = {
    "bootstrap.servers": f"127.0.0.1:{PORT}",
    "log_level": 0,
    "linger.ms": 0,
    "retry.backoff.ms": 5,
    "retry.backoff.max.ms": 20,
    "topic.metadata.refresh.interval.ms": 20,
}


class RestartingKafka(brokers.Kafka):
    """Formats its directory only once, and before the clock starts."""

    def command(self, directory: pathlib.Path, port: int, protocol: str, durability: str) -> object:
        if not (directory / "data").exists():
            self.first_command = super().command(directory, port, protocol, durability)
        return self.first_command


def write_to_each_partition(topic: str, partitions: int) -> None:
    import confluent_kafka

    producer, errors = confluent_kafka.Producer(IMPATIENT), []
    for partition in range(partitions):
        producer.produce(topic, b"first", partition=partition, on_delivery=lambda error, _: errors.append(error))
    if producer.flush(300) or any(errors):
        raise measure.Failed(f"a record was not acknowledged: {errors}")


def fill(gigabytes: float, config: dict[str, str]) -> None:
    import confluent_kafka.admin

    address = {"bootstrap.servers": f"127.0.0.1:{PORT}"}
    admin = confluent_kafka.admin.AdminClient(address)
    admin.create_topics([confluent_kafka.admin.NewTopic("large", PARTITIONS, 1, config=config)])["large"].result(60)
    producer, value = confluent_kafka.Producer(address | {"linger.ms": 50}), random.randbytes(RECORD_BYTES)
    count = round(gigabytes * 1e9 / RECORD_BYTES)
    for number in range(count):
        producer.produce("large", value, partition=number // 500 % PARTITIONS)
        while number % 1000 == 0 and len(producer) > 50_000:
            producer.poll(0.01)
    producer.flush(300)
    consumer = confluent_kafka.Consumer(address | {"group.id": "none"})
    ends = (consumer.get_watermark_offsets(confluent_kafka.TopicPartition("large", it))[1] for it in range(PARTITIONS))
    if sum(ends) != count:
        raise measure.Failed("the topic lacks records")
    consumer.close()


def evict(directory: pathlib.Path) -> None:
    os.sync()
    for path in filter(pathlib.Path.is_file, directory.rglob("*")):
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def start(broker: brokers.Broker, directory: pathlib.Path) -> float:
    """Returns when the process began."""
    evict(directory)
    broker.start(directory, PORT, "kafka", "sync", clusters.CORE)
    return float(time.monotonic() - broker.started_in_ms / 1000)


def time_start(broker: brokers.Broker, directory: pathlib.Path, topic: str, partitions: int) -> float:
    began = start(broker, directory)
    write_to_each_partition(topic, partitions)
    return time.monotonic() - began


def time_local_starts(broker: brokers.Broker, gigabytes: float) -> list[float]:
    """Returns the times for an empty directory, after a kill, and after a clean stop."""
    with tempfile.TemporaryDirectory(prefix="braid-startup-") as name:
        directory = pathlib.Path(name)
        try:
            empty_s = time_start(broker, directory, "first", 1)
            fill(gigabytes, {})
            assert broker.process
            broker.process.send_signal(signal.SIGKILL)
            broker.stop()
            killed_s = time_start(broker, directory, "large", PARTITIONS)
            broker.stop()
            return [empty_s, killed_s, time_start(broker, directory, "large", PARTITIONS)]
        finally:
            broker.stop()


def time_start_from_store(gigabytes: float) -> float:
    broker = brokers.Braid()

    def tell(*words: str) -> bytes:
        return subprocess.check_output([broker.binary, *words, "--broker", f"127.0.0.1:{broker.port_of('http')}"])

    def is_uploaded() -> bool:
        topics = [it for it in json.loads(tell("storage", "status", "-o", "json"))["topics"] if it["name"] == "large"]
        return bool(topics and topics[0]["objects"] and not topics[0]["waiting_bytes"])

    with tempfile.TemporaryDirectory(prefix="braid-startup-") as name:
        directory = pathlib.Path(name)
        (directory / "bucket").mkdir()
        broker.more = (
            f"tier.stores=[{{name: cold, kind: directory, url: {directory}/bucket}}]",
            "tier.upload_interval=2s",
            "tier.describe_interval=1s",
        )
        try:
            start(broker, directory)
            fill(gigabytes, {"remote.storage.enable": "true", "local.retention.bytes": str(64 << 20)})
            clusters.wait_until(is_uploaded, "all records are uploaded")
            time.sleep(3)
            broker.stop()
            shutil.rmtree(directory / "data")
            began = start(broker, directory)
            tell("restore", "--store", "cold")
            write_to_each_partition("large", PARTITIONS)
            return time.monotonic() - began
        finally:
            broker.stop()


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench startup", description=__doc__)
    parser.add_argument("--gigabytes", type=float, default=10)
    gigabytes = parser.parse_args().gigabytes
    import confluent_kafka  # noqa: F401 (Loading it is not the broker's time.)

    os.sched_setaffinity(0, {int(clusters.LOAD_CORE)})
    kafka, size = RestartingKafka(), f"{gigabytes:g} GB"
    tables.table("Seconds until the first acknowledgement", "Braid", kafka.prepare())
    titles = "Empty", f"With {size}, after SIGKILL", f"With {size}, after a clean stop"
    sides = (time_local_starts(broker, gigabytes) for broker in (brokers.Braid(), kafka))
    for title, *seconds in zip(titles, *sides, strict=True):
        tables.row(title, *(f"{each:.2f}" for each in seconds))
    from_store_s = time_start_from_store(gigabytes)
    tables.row(f"With {size} in an object store, and an empty disk", f"{from_store_s:.2f}", "Not possible")


if __name__ == "__main__":
    main()
