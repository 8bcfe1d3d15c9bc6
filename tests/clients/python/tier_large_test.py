# Braid, Apache-2.0.
#
# Tiering at full size, with the default objects: the figures of docs/benchmarks.md.
import concurrent.futures
import os
import statistics
import subprocess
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
        node, = self.nodes = self.start(self.node(1, self.stores, "storage.file_bytes=64MiB", "storage.retention_check_interval=500ms"))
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


class ColdReads(LargeCase):
    def tail_p99_ms(self, goes_on):
        producer, consumer, times = self.kafka(confluent_kafka.Producer, linger_ms=0), self.consumer("hot", self.offset("hot", -1), enable_partition_eof=False), []
        while goes_on():
            began = time.monotonic()
            producer.produce("hot", b"x" * 100)
            self.assertIsNone(consumer.poll(300).error())
            times.append(1000 * (time.monotonic() - began))
            time.sleep(0.004)
        consumer.close()
        return f"{statistics.median(times[10:]):.1f} ms, p99 {statistics.quantiles(times[10:], n=100)[-1]:.1f} ms"

    def test_they_get_what_the_network_gives(self):
        node, = self.nodes = self.start(self.node(1, self.stores, "storage.retention_check_interval=500ms"))
        self.create("t", SMALL_DISK)
        self.create("hot", {"durability": "os"})
        self.fill(node, "t", 2400)
        count = eventually(lambda: (start := self.offset("t", -4)) >= 1500 and start)
        self.proxy.bytes_per_s = 100e6
        url_of = lambda key: self.store.client.generate_presigned_url("get_object", {"Bucket": "old", "Key": key})
        fetches = [word for key in self.objects()[:24] for word in ("-o", os.devnull, url_of(key).replace(f":{self.store.port}/", f":{self.proxy.port}/"))]
        given, beside_curl = self.measure("curl", "-fZ", "--no-progress-meter", "--parallel-immediate", "-w", "%{size_download} ", *fetches)
        read, beside_reader = self.measure("kcat", "-C", "-q", "-b", f"{node.host}:{node.ports['kafka']}", "-t", "t", "-c", str(count), "-f", "%S ")
        print(f"\ncurl gets {given / 1e6:.0f} MB/s, the tail beside it {beside_curl}; kcat {read / 1e6:.0f} MB/s, the tail beside it {beside_reader}")
        self.assertGreater(read, given / 2)

    def measure(self, *command):
        """The bytes a second of a command that prints sizes, and the times of a client at the tail meanwhile."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            began = time.monotonic()
            running = pool.submit(lambda: sum(map(int, subprocess.check_output(command, timeout=300).split())) / (time.monotonic() - began))
            tail = self.tail_p99_ms(lambda: not running.done())
        return running.result(), tail
