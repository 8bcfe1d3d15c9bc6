# Braid, Apache-2.0.
#
# No client stops the others: everything in greedy_clients.py at once, while one ordinary client of each protocol works
# on. What is asserted does not depend on how busy the machine is: that all are served all the time, and that the process
# takes no more than its budget and 100 MiB. The long form asks for more, and for no handler over 10 ms of CPU time. How
# long the ordinary clients waited is printed.
import os
import statistics
import threading
import time
import unittest
import urllib.request

import paho.mqtt.client as paho
import pika
from kafka import KafkaProducer

import greedy_clients as greedy
from broker import AMQP, BOOTSTRAP, HOST, HTTP, MQTT, broker_pid, eventually, unique

BUDGET_MIB, ROOM_MIB = 256, 100
LONG = bool(os.environ.get("BRAID_LONG"))
OPTIMIZED = os.environ.get("BRAID_OPTIMIZED") == "1"


def long_handlers():
    """What had an event loop for itself for more than 10 ms of CPU time."""
    with urllib.request.urlopen(f"http://{HOST}:{HTTP}/metrics", timeout=60) as answer:
        return [line for line in answer.read().decode().splitlines()
                if line.startswith('braid_loop_long_handlers_total{clock="cpu"') and not line.endswith(" 0")]


def resident_peak_mib():
    with open(f"/proc/{broker_pid()}/status") as status:
        return next(int(line.split()[1]) // 1024 for line in status if line.startswith("VmHWM"))


class Ordinary(threading.Thread):
    """Does one small thing again and again, and notes how long each took."""

    def __init__(self, name, once):
        super().__init__(daemon=True)
        self.name, self.once, self.took_ms, self.failure, self.over = name, once, [], None, False

    def run(self):
        try:
            while not self.over:
                begun = time.monotonic()
                self.once()
                self.took_ms.append(1000 * (time.monotonic() - begun))
                time.sleep(0.05)
        except Exception as error:  # shown by the test
            self.failure = error


def ordinary_clients():
    device = paho.Client()
    device.connect(HOST, MQTT)
    device.loop_start()
    producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, acks="all", request_timeout_ms=60000)
    channel = pika.BlockingConnection(pika.ConnectionParameters(HOST, AMQP)).channel()
    queue = channel.queue_declare("", exclusive=True).method.queue
    channel.confirm_delivery()
    topic = unique("ordinary")

    def publish():
        sent = device.publish("ordinary/device", "21.5", qos=1)
        sent.wait_for_publish(60)  # which says nothing when the time is over
        assert sent.is_published(), "no PUBACK"

    return [
        Ordinary("MQTT", publish),
        Ordinary("Kafka", lambda: producer.send(topic, b"21.5").get(60)),
        Ordinary("AMQP", lambda: (channel.basic_publish("", queue, b"21.5"), channel.basic_get(queue, auto_ack=True))),
        Ordinary("HTTP", lambda: urllib.request.urlopen(f"http://{HOST}:{HTTP}/healthz", timeout=60).read()),
    ]


class GreedyClients(unittest.TestCase):
    def until_served(self, ordinary):
        """Each of them three times from now on."""
        for client, before in [(client, len(client.took_ms)) for client in ordinary]:
            eventually(lambda: len(client.took_ms) > before + 3 or client.failure, f"{client.name} is served")
            self.assertIsNone(client.failure, client.name)

    def test_all_at_once_harm_nobody(self):
        ordinary = ordinary_clients()
        for client in ordinary:
            client.start()
        self.until_served(ordinary)
        topic = unique("inflated")
        KafkaProducer(bootstrap_servers=BOOTSTRAP).send(topic, b"so that it exists").get(30)
        times = 5 if LONG else 1
        cases = [
            lambda: greedy.wills(100 * times),
            lambda: greedy.overlapping_filters(16 if LONG else 13, 1000),
            lambda: greedy.subscribers_without_acknowledgement(2000 * times),
            lambda: greedy.subscribers_that_do_not_read(10, 200 * times),
            lambda: greedy.retained_messages(1000 * times, 60000),
            lambda: greedy.joins_with_large_metadata(6 * times, 90 << 20),
            lambda: greedy.joins_with_large_metadata(6 * times, 20 << 20),
            lambda: greedy.long_names(100 * times),
            lambda: greedy.fetch_sessions(80 * times, 5000),
            lambda: greedy.offsets_of_many_groups(topic, 1000 * times),
            lambda: greedy.inflating_batches(topic, 3 * times, 512 << 20),
            lambda: greedy.bodies_begun(200 * times, 3 << 20),
            lambda: greedy.bindings(300 * times, 100000),
            lambda: greedy.patterns_that_backtrack(50),
            lambda: greedy.half_a_request(60),
        ]
        held = []
        threads = [threading.Thread(target=lambda case=case: held.extend(case())) for case in cases]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(240)
            self.assertFalse(thread.is_alive(), "a greedy client is still at it")
        self.until_served(ordinary)
        for client in ordinary:
            client.over = True
            client.join(60)
            print(f"{client.name}: median {statistics.median(client.took_ms):.1f} ms, longest {max(client.took_ms):.0f} ms, "
                  f"{len(client.took_ms)} times")
        peak = resident_peak_mib()
        print(f"resident at most {peak} MiB", *long_handlers(), sep="\n")
        if OPTIMIZED:
            self.assertLess(peak, BUDGET_MIB + ROOM_MIB)
        if OPTIMIZED and LONG:
            self.assertEqual(long_handlers(), [])
            self.assertLess(max(statistics.median(client.took_ms) for client in ordinary), 100)
        for connection in held:
            connection.close()


if __name__ == "__main__":
    unittest.main()
