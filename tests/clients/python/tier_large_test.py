# Braid, Apache-2.0.
#
# Tiering at full size, with the default objects: the figures of docs/benchmarks.md.
import os
import statistics
import subprocess
import sys
import threading
import time

import confluent_kafka

from broker import eventually
from tier_case import TierCase, bytes_below

RECORD_BYTES = 500_000
SMALL_DISK = {"remote.storage.enable": "true", "local.retention.bytes": str(64 << 20), "durability": "os"}


class LargeCase(TierCase):
    def fill(self, node, topic, count):
        """As quickly as the store takes it: the disks' limit cannot hold against a store that is slower than the writers."""
        producer, rest = self.kafka(confluent_kafka.Producer, acks=1, queue_buffering_max_kbytes=100_000), os.urandom(RECORD_BYTES - 8)
        for number in range(count):
            producer.produce(topic, number.to_bytes(8, "big") + rest, partition=0)
            if number % 100 == 99:
                self.assertEqual(producer.flush(300), 0)
                eventually(lambda: (number - self.offset(topic, -5)) * RECORD_BYTES < 200e6, "the store takes it", 300)

    def read_all(self, topic, count):
        """Bytes a second."""
        consumer, began = self.consumer(topic, enable_partition_eof=False, check_crcs=False, fetch_queue_backoff_ms=5), time.monotonic()
        for number in range(count):
            message = consumer.poll(300)
            self.assertEqual((len(message), message.value()[:8]), (RECORD_BYTES, number.to_bytes(8, "big")))
        took = time.monotonic() - began
        consumer.close()
        return count * RECORD_BYTES / took


class TwentyGigabytes(LargeCase):
    def test_they_keep_less_than_one_on_the_disk(self):
        node, = self.nodes = self.start(self.node(1, self.stores, "storage.retention_check_interval=500ms"))
        self.create("t", SMALL_DISK)
        count, sizes, ends = int(os.environ.get("BRAID_GIGABYTES", 20)) * 10**9 // RECORD_BYTES, [0], threading.Event()
        self.addCleanup(ends.set)
        threading.Thread(target=lambda: [sizes.append(bytes_below(node.data)) for _ in iter(lambda: ends.wait(0.2), True)]).start()
        began = time.monotonic()
        self.fill(node, "t", count)
        written, while_writing = count * RECORD_BYTES / (time.monotonic() - began), max(sizes)
        read = self.read_all("t", count)
        print(f"\n{len(self.objects())} objects; written at {written / 1e6:.0f} MB/s with {while_writing / 1e6:.0f} MB on the disk at most; "
              f"read at {read / 1e6:.0f} MB/s; with the cache {max(sizes) / 1e6:.0f} MB")
        self.assertLess(max(sizes), 1e9)


class ObjectSizes(LargeCase):
    def test_many_slow_partitions_make_objects_of_16_to_128_mib(self):
        node, = self.nodes = self.start(self.node(1, self.stores, "storage.retention_check_interval=200ms", "tier.upload_interval=1s", "tier.timeout=2s"))
        self.create("t", {"remote.storage.enable": "true", "local.retention.ms": "0", "durability": "os"}, 500)
        records = {("t", partition): [] for partition in range(500)}
        for _ in range(20):
            more = {place: [os.urandom(20_000)] for place in records}
            self.spread_records(more)
            for place in records:
                records[place] += more[place]
            time.sleep(0.5)
        for place in records:
            self.wait_until_cold(*place)
        sizes = lambda: self.tried(lambda: sorted((self.store.root / key).stat().st_size / 2**20 for key in self.objects())) or [0] * 8
        is_merged = lambda small: len(small) < 8 and sum(small) < 16
        eventually(lambda: is_merged([size for size in sizes() if size < 16]) and self.is_tidy(node), sizes)
        print(f"\n200 MB of 500 partitions, none of which may wait over a second, in objects of MiB: {[round(size, 1) for size in sizes()]}")
        self.assertLessEqual(max(sizes()), 128)
        self.assertHas(records)


def tail(address):
    """Writes a record and reads it, again and again, and prints when that began and how long it took."""
    producer = confluent_kafka.Producer({"bootstrap.servers": address, "linger.ms": 0})
    consumer = confluent_kafka.Consumer({"bootstrap.servers": address, "group.id": "tail", "enable.auto.commit": False})
    consumer.assign([confluent_kafka.TopicPartition("hot", 0, 0)])
    while True:
        began = time.monotonic()
        producer.produce("hot", b"x" * 100)
        assert not consumer.poll(300).error()
        print(began, 1000 * (time.monotonic() - began), flush=True)
        producer.poll(0)
        time.sleep(0.002)


class ColdReads(LargeCase):
    ROUNDS, RECORDS = 7, 600
    STORE_BELOW = "/dev/shm"  # on the broker's disk its reads would stand in front of the journal's syncs

    def test_they_get_what_the_network_gives_and_leave_a_tail_alone_that_is_synced(self):
        self.compare_turns("sync")

    def test_and_one_that_is_not(self):
        self.compare_turns("os")

    def compare_turns(self, durability):
        """By turns nothing, curl past the broker, and a reader: so all three have the same machine. One loop has both topics."""
        node, = self.nodes = self.start(self.node(1, self.stores, "node.loops=1", "storage.retention_check_interval=200ms", "tier.upload_interval=2s"))
        address, topics = f"{node.host}:{node.ports['kafka']}", [f"t{number}" for number in range(self.ROUNDS)]
        self.create("hot", {"durability": durability})
        for topic in topics:
            self.create(topic, SMALL_DISK | {"local.retention.ms": "0"})
            self.fill(node, topic, self.RECORDS)
        for topic in topics:
            self.wait_until_cold(topic)
        os.sync()
        self.proxy.bytes_per_s, self.proxy.first_byte_s = 100e6, 0.02
        url_of = lambda key: self.store.client.generate_presigned_url("get_object", {"Bucket": "old", "Key": key})
        is_full = lambda key: self.tried(lambda: self.store.client.head_object(Bucket="old", Key=key)["ContentLength"] >= 32 << 20)
        fetches = [word for key in list(filter(is_full, self.objects()))[:9]
                   for word in ("-o", os.devnull, url_of(key).replace(f":{self.store.port}/", f":{self.proxy.port}/"))]
        with open(node.directory / "tail", "w") as file:
            tailing = subprocess.Popen([sys.executable, __file__, address], stdout=file)
        self.addCleanup(tailing.wait)
        self.addCleanup(tailing.kill)
        eventually((node.directory / "tail").read_text)
        # Store, network and reader stand for other machines: they have one core, the broker and its tail another.
        cores = sorted(os.sched_getaffinity(0))
        for core, processes in (cores[0], (node.process.pid, tailing.pid)), (cores[-1], (os.getpid(), self.store.process.pid)):
            for thread in (thread for process in processes for thread in os.listdir(f"/proc/{process}/task")):
                self.tried(lambda: os.sched_setaffinity(int(thread), {core}))
        turns = {"nothing": [], "curl": [], "reader": []}
        for topic in topics:
            turns["nothing"].append(self.timed("sleep", "3"))
            turns["curl"].append(self.timed("curl", "-fZ", "--no-progress-meter", "--parallel-immediate", "-w", "%{size_download} ", *fetches))
            turns["reader"].append(self.timed("kcat", "-C", "-q", "-b", address, "-t", topic, "-o", "0", "-c", str(self.RECORDS), "-f", "%S "))
        samples, rates, p99 = [tuple(map(float, line.split())) for line in (node.directory / "tail").read_text().splitlines()[:-1]], {}, {}
        for name, its in turns.items():
            times = [[ms for at, ms in samples if began <= at < ended] for began, ended, _ in its]
            rates[name] = statistics.median(size / (ended - began) for began, ended, size in its)
            p99[name] = statistics.median(statistics.quantiles(some, n=100)[-1] for some in times)
            print(f"\n{name}: {rates[name] / 1e6:.0f} MB/s; the tail beside it: median {statistics.median(sum(times, [])):.2f} ms, p99 {p99[name]:.2f} ms", end="")
        self.assertGreater(rates["reader"], 0.8 * rates["curl"])
        self.assertLess(p99["reader"], 1.25 * max(p99["nothing"], p99["curl"]) + 0.15)

    def timed(self, *command):
        """When it began and ended, and the sum of the sizes that it printed."""
        began, sizes = time.monotonic(), subprocess.check_output(command, timeout=300)
        return began, time.monotonic(), sum(map(int, sizes.split()))


if __name__ == "__main__":
    tail(sys.argv[1])
