# Braid, Apache-2.0.
#
# Each batch has a bound for what it inflates to, and a request of some kilobytes has hundreds of batches. Whoever looks
# into them, the data node stays within its memory and keeps the lead. So it does when a message grows by the number of
# shards that get it.
import concurrent.futures
import contextlib
import itertools
import os
import struct
import time

import zstandard

import greedy_clients as greedy
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel
from greedy_clients import text, varint
from mqtt_puppets import PahoPython

BUDGET_MIB = 256


def zeros(records=30, size=500_000):
    bodies = (b"\0\0" + varint(i) + varint(-1) + varint(size) + bytes(size) + b"\0" for i in range(records))
    squeezer, now = zstandard.ZstdCompressor(1).compressobj(), int(1000 * time.time())
    checked = struct.pack(">hiqqqhii", greedy.ZSTD, records - 1, now, now, -1, -1, -1, records)
    checked += b"".join(squeezer.compress(varint(len(body)) + body) for body in bodies) + squeezer.flush()
    return struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, greedy.crc32c(checked)) + checked


class InflatingCase(ShardsCase):
    def begin(self, node):
        self.data, self.kafka = node, self.enterContext(greedy.connect(node.ports["kafka"]))

    def create(self, *options, partitions=1):
        self.data.braid("topic", "create", "t", "--partitions", partitions, *options)

    def produce(self, partitions, batch, timeout_ms=60000, errors=()):
        answer = greedy.kafka_answer(self.kafka, 0, 7, struct.pack(">hhii", -1, 1, timeout_ms, 1), text("t"), struct.pack(">i", len(partitions)),
                                     *(struct.pack(">ii", partition, len(batch)) + batch for partition in partitions))
        self.assertEqual({error for _, error, *_ in struct.iter_unpack(">ihqqq", answer[11:-4])} - {0}, set(errors))

    def stream(self, begin, count):
        """The offsets of so many messages."""
        channel = amqp_channel(self.data)
        channel.basic_qos(prefetch_count=1)
        for method, properties, _ in itertools.islice(channel.consume("t", arguments={"x-stream-offset": begin}, inactivity_timeout=20), count):
            self.assertIsNotNone(method, "nothing more comes")
            channel.basic_ack(method.delivery_tag)
            yield properties.headers["x-stream-offset"]


class BoundedCase(InflatingCase):
    def setUp(self):
        super().setUp()
        self.begin(self.formed("cluster.spread_leaders=false", f"limits.memory_budget_bytes={BUDGET_MIB}MiB")[0])

    def tearDown(self):
        self.data.braid("topic", "create", "other")
        self.assertNotIn("no longer runs the cluster's services", self.data.text())
        if os.environ["BRAID_OPTIMIZED"] == "1":  # sanitizers keep what is freed
            self.assertLess(self.data.peak_mib(), BUDGET_MIB)


class Inflating(BoundedCase):
    def test_for_a_stream(self):
        self.create()
        self.produce([0] * 50, zeros())
        self.assertEqual(list(self.stream("first", 70)), list(range(70)))

    def test_for_a_bound_queue(self):
        self.create()
        channel = amqp_channel(self.data)
        channel.queue_declare("bound", durable=True)
        channel.queue_bind("bound", "amq.topic", "t")
        self.produce([0] * 40, zeros())
        self.assertEqual(channel.queue_declare("bound", passive=True).method.message_count, 1200)

    def test_for_a_stored_session_from_batches_that_are_small(self):
        self.create()
        device = PahoPython(self.data.ports["mqtt"], "device", lasting=True)
        device.subscribe("t")
        device.close()
        self.produce([0] * 4000, zeros(1, 120_000))

    def test_for_a_topic_without_compression(self):
        self.create("--config", "compression.type=uncompressed")
        self.produce([0] * 500, zeros(2))

    def test_what_waits_for_that_beyond_its_time_out_is_not_appended(self):
        self.create("--config", "compression.type=uncompressed")
        request_timed_out = 7
        self.produce([0] * 100, zeros(2), timeout_ms=1, errors=[request_timed_out])
        self.produce([0], zeros(1, 1))
        self.assertLess(next(self.stream("last", 1)), 200)

    def test_for_the_times_of_their_records(self):
        self.create("--config", "message.timestamp.before.max.ms=86400000")
        self.produce([0] * 490, zeros())

    def test_for_a_search_by_time(self):
        self.create(partitions=1000)
        self.produce(range(1000), zeros())
        greedy.kafka_request(self.kafka, 2, 1, struct.pack(">ii", -1, 1), text("t"), struct.pack(">i", 1000),
                             *(struct.pack(">iq", partition, 1) for partition in range(1000)))
        self.data.braid("topic", "create", "meanwhile")
        greedy.receive(self.kafka, 4)


class FanningOut(BoundedCase):
    BODIES = ["first", "x" * 3_000_000, "last"]
    COPIES = range(1, 9)  # one for each loop and 256 queues

    def tearDown(self):
        written = sum(path.read_bytes().count(self.BODIES[1].encode()) for path in self.data.data.glob("journal/*/*.journal"))
        self.assertIn(written, self.COPIES)
        super().tearDown()

    def test_to_queues(self):
        channel, queues = amqp_channel(self.data), [f"q{number}" for number in range(300)]
        for queue in queues:
            channel.queue_declare(queue, durable=True)
            channel.queue_bind(queue, "amq.fanout")
        poller = amqp_channel(self.data)
        poller.queue_declare("in use", arguments={"x-expires": 1500})
        for _ in range(5):
            time.sleep(0.26)
            poller.basic_get("in use")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            publishing = pool.submit(lambda: [channel.basic_publish("amq.fanout", "", body, PERSISTENT) for body in self.BODIES])
            while not publishing.done():
                time.sleep(0.4)  # its timer comes first
                poller.basic_get("in use")  # it does not expire while this waits
            publishing.result()
        self.assertEqual({channel.queue_declare(queue, passive=True).method.message_count for queue in queues}, {3})

    def test_to_stored_sessions(self):
        def connect(*name, **options):
            return contextlib.closing(PahoPython(self.data.ports["mqtt"], *name, **options))

        names = [f"device-{number}" for number in range(300)]
        for name in names:
            with greedy.connect(self.data.ports["mqtt"]) as device:
                greedy.exchange(device, greedy.packet(0x10, text("MQTT") + bytes([4, 0, 0, 0]) + text(name)), 4)
                greedy.subscribe(device, ["all"], 1)
        with connect() as publisher:
            for sent in [publisher.client.publish("all", body, 1) for body in self.BODIES]:
                sent.wait_for_publish(60)
        for name in names[::60]:
            with connect(name, lasting=True) as device:
                self.assertTrue([device.next()[1] for _ in self.BODIES] == self.BODIES, name)


class CopyingWhatIsShared(ShardsCase):
    def test_an_emptied_node_needs_little_more_disk_than_the_others(self):
        nodes = data, _, emptied = self.formed("cluster.spread_leaders=false")
        channel, bodies = amqp_channel(data), [os.urandom(100_000) for _ in range(80)]
        for number in range(1, 256):
            channel.queue_declare(f"q{number}", durable=True)
            for bit in range(8):
                if number >> bit & 1:
                    channel.queue_bind(f"q{number}", "amq.direct", str(bit))
        for number, body in enumerate(bodies):
            channel.basic_publish("amq.direct", str(number % 8), body, PERSISTENT)
        emptied.empty()
        self.start(emptied)
        self.whole(*nodes)
        written = b"".join(path.read_bytes() for path in emptied.data.glob("journal/*/*.journal"))
        self.assertIn(written.count(bodies[-1]), range(1, 32))  # 2 if all shards begin together; each queue by itself: 128
        self.only_with_what_it_has(emptied, nodes)
        channel = amqp_channel(emptied)
        for queue, expected in ("q255", bodies), ("q4", bodies[2::8]):
            self.assertTrue([channel.basic_get(queue, auto_ack=True)[2] for _ in expected] == expected, queue)


class Unreadable(InflatingCase):
    def test_a_stream_goes_on_behind_what_cannot_be_opened_wherever_it_begins(self):
        node, = self.start(self.node(1, f"limits.memory_budget_bytes={BUDGET_MIB}MiB"))
        self.begin(node)
        self.create()
        self.produce([0], zeros(40))
        for value in "one", "precious", "three":
            self.fill(node, "t", [value])
        self.assertEqual(node.stop(), 0)
        for path in node.data.glob("journal/*/*.journal"):
            path.write_bytes(path.read_bytes().replace(b"precious", b"precioos"))
        self.start(node)
        for begin in "first", "1h":
            with self.subTest(begin):
                self.assertEqual(list(self.stream(begin, 2)), [40, 42])
