# Braid, Apache-2.0.
#
# No client stops the others: everything in greedy_clients.py at once, while one ordinary client of each protocol works
# on. What is asserted does not depend on how busy the machine is: that all are served all the time, and that the process
# takes no more than its budget and 100 MiB. The long form asks for more, and for no handler over 10 ms of CPU time. How
# long the ordinary clients waited is printed.
#
# What is defined has a quarter of the budget: a partition counts 192 bytes, a retained message 296 and its own. So
# 256 MiB hold 218,000 small retained messages or 348,000 partitions, and the largest cases (a million partitions, and
# 300,000 retained messages with a snapshot of more than 256 MiB) need 2 GiB.
import collections
import concurrent.futures
import multiprocessing
import os
import pathlib
import re
import select
import statistics
import time
import unittest
import urllib.request

import paho.mqtt.client as paho
import pika
from kafka import KafkaProducer

import greedy_clients as greedy
from broker import AMQP, BOOTSTRAP, HOST, HTTP, MQTT, broker_pid, eventually, http, unique

ROOM_MIB = 100
DIRECTORY = pathlib.Path(os.environ["BRAID_DIRECTORY"])
LONG = bool(os.environ.get("BRAID_LONG"))
# What the log says of those that hear nothing of their effect themselves.
SIGNS = ["inflate beyond the limit", "this peer used more than others", "members were removed",
         "retained: refused", "amqp: closed: 506 RESOURCE_ERROR", "http: refused: the request took too long"]
OPTIMIZED = os.environ.get("BRAID_OPTIMIZED") == "1"
SNAPSHOT_FACTOR = 4  # of actors/log/state_log.hpp

Snapshot = collections.namedtuple("Snapshot", "bytes replaced_bytes partition")


def metrics(start):
    with urllib.request.urlopen(f"http://{HOST}:{HTTP}/metrics", timeout=60) as answer:
        return [line for line in answer.read().decode().splitlines() if line.startswith(start)]


def metric(name):
    return int(metrics(name + " ")[0].split()[1])


def long_handlers():
    """What had an event loop for itself for more than 10 ms of CPU time."""
    return [line for line in metrics('braid_loop_long_handlers_total{clock="cpu"') if not line.endswith(" 0")]


class Log:
    """What the broker says from now on."""

    def __init__(self):
        self.begin = (DIRECTORY / "log").stat().st_size

    def text(self):
        return (DIRECTORY / "log").read_bytes()[self.begin:].decode(errors="replace")

    def snapshots(self, partition=r"\d+"):
        """Of the broker's own state, in their order."""
        found = re.findall(rf"(\d+) bytes of log are replaced by a snapshot of (\d+) partition=({partition})\b", self.text())
        return [Snapshot(int(size), int(replaced), of) for replaced, size, of in found]


def checkpoints():
    """The newest whole one of each journal, as {journal: (number, bytes)}."""
    return {path.parent: (int(path.name.partition("-")[2], 16), path.stat().st_size)
            for path in (max(journal.glob("checkpoint-*[!p]")) for journal in
                         {path.parent for path in DIRECTORY.glob("data/**/checkpoint-*[!p]")})}


def resident_peak_mib():
    with open(f"/proc/{broker_pid()}/status") as status:
        return next(int(line.split()[1]) // 1024 for line in status if line.startswith("VmHWM"))


class Ordinary(multiprocessing.Process):
    """Does one small thing again and again, and notes how long each took. As a thread it would wait for the interpreter,
    which the greedy ones have."""

    def __init__(self, name, connect):
        super().__init__(name=name, daemon=True)
        self.connect, self.times, self.took_ms = connect, multiprocessing.RawValue("i"), multiprocessing.RawArray("d", 100_000)

    def run(self):
        once = self.connect()
        while True:
            begun = time.monotonic()
            once()
            self.took_ms[self.times.value] = 1000 * (time.monotonic() - begun)
            self.times.value += 1
            time.sleep(0.05)


def ordinary_device():
    device = paho.Client()
    device.connect(HOST, MQTT)
    device.loop_start()

    def publish():
        sent = device.publish("ordinary/device", "21.5", qos=1)
        sent.wait_for_publish(60)  # which says nothing when the time is over
        assert sent.is_published(), "no PUBACK"

    return publish


def ordinary_producer():
    producer, topic = KafkaProducer(bootstrap_servers=BOOTSTRAP, acks="all", request_timeout_ms=60000), unique("ordinary")
    return lambda: producer.send(topic, b"21.5").get(60)


def ordinary_worker():
    channel = pika.BlockingConnection(pika.ConnectionParameters(HOST, AMQP)).channel()
    queue = channel.queue_declare("", exclusive=True).method.queue
    channel.confirm_delivery()
    return lambda: (channel.basic_publish("", queue, b"21.5"), channel.basic_get(queue, auto_ack=True))


def ordinary_probe():
    return lambda: urllib.request.urlopen(f"http://{HOST}:{HTTP}/healthz", timeout=60).read()


class GreedyClients(unittest.TestCase):
    def until_served(self, ordinary):
        """Each of them three times from now on."""
        for client, before in [(client, client.times.value) for client in ordinary]:
            eventually(lambda: client.times.value > before + 3 or not client.is_alive(), f"{client.name} is served")
            self.assertTrue(client.is_alive(), client.name)

    def all_at_once(self, times, lamps, lamp_bytes, partitions):
        """Returns how many partitions there were, and the bytes of the snapshot."""
        budget_mib = metric("braid_memory_budget_bytes") >> 20
        more = budget_mib // 256  # for the cases that are to fill it
        ordinary = [Ordinary("MQTT", ordinary_device), Ordinary("Kafka", ordinary_producer), Ordinary("AMQP", ordinary_worker),
                    Ordinary("HTTP", ordinary_probe)]
        for client in ordinary:
            client.start()
            self.addCleanup(client.kill)
        self.until_served(ordinary)
        topic = unique("inflated")
        KafkaProducer(bootstrap_servers=BOOTSTRAP).send(topic, b"so that it exists").get(30)
        greedy.patterns_that_backtrack(50)
        self.assertEqual(len(http("GET", "/api/policies")[1]), 50)
        log, lamps = Log(), greedy.Lamps(lamps, lamp_bytes)
        of_retained = eventually(log.snapshots, "a first snapshot")[0].partition
        self.assertGreaterEqual(metric("braid_mqtt_retained_messages"), lamps.count)

        def set_until_snapshot(log):
            limit = lamps.sent + 7 * lamps.count + 100_000
            while not any(each.bytes > lamps.count * (lamp_bytes + 60) for each in log.snapshots(of_retained)):
                self.assertLess(lamps.sent, limit, "no snapshot has all retained messages")
                for _ in range(5):
                    lamps.set_some()
            return []

        # The next is due after a gigabyte, which would take many minutes in the crowd: most of it is written before.
        set_until_snapshot(log)
        so_far = log.snapshots(of_retained)
        due_bytes = sum(each.replaced_bytes for each in so_far) + SNAPSHOT_FACTOR * so_far[-1].bytes
        while lamps.sent < lamps.count * (due_bytes / so_far[-1].bytes - 0.2):
            lamps.set_some()
        partitions = greedy.Partitions(partitions)
        audience = greedy.Audience(200 * times if LONG else 100)
        filters = greedy.OverlappingFilters(16 if LONG else 13)
        bombs = [greedy.batch_of_zeros(2_000_000_000 if LONG else 512 << 20, greedy.ZSTD)]
        bombs += [greedy.batch_of_zeros(512 << 20, greedy.GZIP)] if LONG else []
        print(f"{partitions.count()} partitions and {lamps.count} retained messages; resident {resident_peak_mib()} MiB")
        log = Log()

        def checkpoint():
            eventually(lambda: len(checkpoints()) == len(metrics("braid_loop_busy_seconds_total")), "checkpoints")
            before, deadline = checkpoints(), time.monotonic() + 300
            # The next one may have begun already.
            while any(number < before[journal][0] + 2 for journal, (number, _) in checkpoints().items()):
                self.assertLess(time.monotonic(), deadline, "no checkpoint is written")
                partitions.write_some()
            self.assertGreater(sum(size for _, size in checkpoints().values()), 20 * partitions.count())
            return []

        # The former say for themselves that they have happened. In the long form the latter begin anew until then.
        once = [lambda: set_until_snapshot(log), checkpoint, audience.publish]
        once += [greedy.subscriber_that_only_pings] if LONG else []
        again = [
            lambda: greedy.wills(100 * times * more),
            lambda: greedy.subscribers_without_acknowledgement(2000 * times),
            lambda: greedy.subscribers_that_do_not_read(10, 200 * times),
            lambda: greedy.retained_messages(1000 * times, 60000),
            lambda: greedy.joins_with_large_metadata(6 * times, 90 << 20),
            lambda: greedy.joins_with_large_metadata(6 * times, 20 << 20),
            lambda: greedy.joins_with_large_metadata(6 * times, 1 << 20),
            lambda: greedy.long_names(100 * times),
            lambda: greedy.fetch_sessions(80 * times, 5000),
            lambda: greedy.offsets_of_many_groups(topic, 1000 * times),
            *(lambda bomb=bomb: greedy.inflating_batches(topic, 3 * times, bomb) for bomb in bombs),
            lambda: greedy.bodies_begun(200 * times, 3 << 20),
            lambda: greedy.bindings(300 * times, 100000),
            lambda: greedy.patterns_that_backtrack(50),
            lambda: greedy.half_a_request(60),
        ]

        def repeat(case):
            held = case()
            while LONG and concurrent.futures.wait(awaited, 10).not_done:
                held, before = case(), held
                for connection in before:
                    connection.close()
            return held

        calm = [client.times.value for client in ordinary]
        # It goes on for seconds. First, since its subscriber keeps most, and is the first to go when memory is short.
        flooder, = filters.publish(1000)
        with concurrent.futures.ThreadPoolExecutor(len(once) + len(again)) as threads:
            awaited = [threads.submit(case) for case in once]
            repeated = [threads.submit(repeat, case) for case in again]
        self.until_served(ordinary)
        medians = []
        for client, before in zip(ordinary, calm):
            client.kill()
            took_ms = client.took_ms[before:client.times.value]
            medians.append(statistics.median(took_ms))
            print(f"{client.name}: median {medians[-1]:.1f} ms, longest {max(took_ms):.0f} ms, {len(took_ms)} times")
        peak, snapshot_bytes = resident_peak_mib(), max((each.bytes for each in log.snapshots(of_retained)), default=0)
        longest = sorted(metrics('braid_loop_handler_longest_seconds{clock="cpu"'), key=lambda line: -float(line.split()[-1]))
        print(f"a snapshot of {snapshot_bytes >> 20} MiB", f"resident at most {peak} MiB", *long_handlers(), *longest[:4], sep="\n")
        for case in awaited + repeated:
            for connection in case.result():
                connection.close()
        for connection in [*audience.subscribers, filters.subscriber, flooder, lamps.publisher, partitions.connection]:
            connection.close()
        for sign in SIGNS if LONG else SIGNS[:1]:
            self.assertTrue(re.search(sign, log.text()), sign)
        if OPTIMIZED:
            self.assertLess(peak, budget_mib + ROOM_MIB)
        if OPTIMIZED and LONG:
            self.assertEqual(long_handlers(), [])
            self.assertLess(max(medians), 100)
        return partitions.count(), snapshot_bytes

    def test_all_at_once_harm_nobody(self):
        if LONG:
            self.all_at_once(times=5, lamps=200_000, lamp_bytes=1, partitions=1_000_000)
        else:
            self.all_at_once(times=1, lamps=20_000, lamp_bytes=200, partitions=2000)

    @unittest.skipUnless(LONG, "takes minutes")
    def test_the_largest_too(self):
        partitions, snapshot_bytes = self.all_at_once(times=5, lamps=300_000, lamp_bytes=830, partitions=1_000_000)
        self.assertEqual(partitions, 999_000)  # catalog.max_partitions is a million, the broker's own included
        self.assertGreater(snapshot_bytes, 256 << 20)


class Flood(unittest.TestCase):
    """Nobody waits for the end of one read that matches very many filters. On one loop, so that all meet at one router."""

    def setUp(self):
        self.filters, self.other, self.ordinary = greedy.OverlappingFilters(16 if OPTIMIZED else 13), greedy.mqtt(), greedy.mqtt()
        greedy.subscribe(self.other, ["other"])
        self.flooder, = self.filters.publish(1500)
        greedy.send(self.flooder, greedy.packet(0xC0, b""))  # is read when the flood is over
        for connection in (self.filters.subscriber, self.other, self.ordinary, self.flooder):
            self.addCleanup(connection.close)

    def publish_before_its_end(self):
        for _ in range(10):
            greedy.exchange(self.ordinary, greedy.packet(0x32, greedy.text("ordinary") + b"\0\1x"), 4)
        self.assertEqual(select.select([self.flooder], [], [], 0)[0], [], "the flood was over first")
        self.assertEqual(greedy.receive(self.flooder, 2), b"\xd0\0")

    def test_one_subscriber_goes_and_another_comes(self):
        self.other.close()
        for number in range(10):
            greedy.subscribe(self.ordinary, [f"new/{number}"])
        self.publish_before_its_end()

    def test_publishes_pass_an_unsubscribe_that_waits(self):
        greedy.send(self.other, greedy.packet(0xA2, b"\0\1" + greedy.text("other")))
        self.publish_before_its_end()
        self.assertEqual(greedy.receive(self.other, 4), b"\xb0\2\0\1")


class Inflating(unittest.TestCase):
    @unittest.skipUnless(OPTIMIZED, "sanitizers keep what is freed")
    def test_an_alias_does_not_make_one_read_hundreds_of_megabytes(self):
        client = self.enterContext(greedy.connect(MQTT))
        hello = greedy.packet(0x10, greedy.text("MQTT") + bytes([5, 2, 0, 0, 0]) + greedy.text(unique("aliases")))
        greedy.receive(client, greedy.exchange(client, hello, 2)[1])
        name, alias = greedy.text(unique("aliased") + "x" * 65000), b"\3\x23\0\1"
        pathlib.Path(f"/proc/{broker_pid()}/clear_refs").write_text("5")  # the peak begins anew
        before = resident_peak_mib()
        flood = greedy.packet(0x31, name + alias + b"x") + greedy.packet(0x31, greedy.text("") + alias + b"x") * 5000
        clear = greedy.packet(0x33, greedy.text("") + b"\0\1" + alias)
        self.assertEqual(greedy.exchange(client, flood + clear, 4)[0], 0x40)
        self.assertLess(resident_peak_mib() - before, 300)

    def test_others_are_routed_while_a_batch_is_inflated(self):
        """This process may stall and lose the race; behind a router that blocks it always does."""
        self.assertTrue(any(self.others_come_first() for _ in range(3)), "the batches were over first")

    def others_come_first(self):
        topic, ordinary = unique("inflated"), self.enterContext(greedy.mqtt())
        self.assertEqual(http("POST", "/api/v1/topics", {"name": topic})[0], 201)
        greedy.subscribe(self.enterContext(greedy.mqtt()), ["ordinary"])
        subscriber, producer = map(self.enterContext, greedy.inflating_batches(topic, 20, greedy.batch_of_zeros(64 << 20, greedy.GZIP)))
        greedy.produce(producer, topic, greedy.batch_of_zeros(1, greedy.PLAIN))
        for _ in range(100):
            greedy.exchange(ordinary, greedy.packet(0x32, greedy.text("ordinary") + b"\0\1x"), 4)
        were_first = not select.select([subscriber], [], [], 0)[0]
        self.assertEqual(greedy.receive(subscriber, 1), b"\x30")
        return were_first


if __name__ == "__main__":
    unittest.main()
