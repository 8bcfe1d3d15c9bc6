# Braid, Apache-2.0.
"""Shards without a majority are flooded, and the clients that do not need them go on."""

import itertools
import os
import queue
import resource
import threading
import time

import confluent_kafka
from kafka.partitioner.default import murmur2

from broker import eventually
from cluster_apart_test import ApartCase
from cluster_clients import PERSISTENT, amqp_channel, kafka_settings
from cluster_flooders import Flood, amqp_flooder, mqtt_flooder
from cluster_sessions_test import SessionsCase
from cluster_transfers_test import resident_mib
from tls_case import PATIENCE_S

IS_OPTIMIZED = os.environ["BRAID_OPTIMIZED"] == "1"
BUDGET_MIB, STATE_SHARDS = 256, 128
QUEUES = "amqp:/\0"  # The broker puts this before the name of a queue in the default virtual host.
FLOOD_S, FLOODERS_OF_A_KIND = (60, 50) if IS_OPTIMIZED else (20, 20)
# When memory is short, a read of more than 4 KiB waits. So these messages show whether it is.
MESSAGE = bytes(10_000)
LONGEST_PAUSE_S = 15


def names_in(is_wanted, prefix, scope=""):
    """Yields the client ids, or with a scope the names of queues, whose state shards are wanted."""
    names = (f"{prefix}-{number}" for number in itertools.count())
    return (name for name in names if is_wanted((murmur2((scope + name).encode()) & 0x7FFFFFFF) % STATE_SHARDS))


class Bystander(threading.Thread):
    """It makes one round trip after the other, and records when each began and how long it took."""

    def __init__(self, name, round_trip):
        super().__init__(name=name, daemon=True)
        self.round_trip, self.trips, self.is_over = round_trip, [], threading.Event()
        self.start()

    def run(self):
        while not self.is_over.wait(0.01):
            began = time.monotonic()
            self.round_trip()
            self.trips.append((began, time.monotonic() - began))

    def took_s(self, since, until):
        return sorted(took for began, took in self.trips if since <= began < until)


class Confinement(ApartCase, SessionsCase):
    def cluster_with_a_weak_rack(self):
        """Nodes 4 and 5 share a rack, so only the shards that the test moves there depend on both."""
        settings = (f"limits.memory_budget_bytes={BUDGET_MIB}MiB", "mqtt.max_queued_messages=1000000")
        nodes = self.seeds(*settings)
        for node in nodes:
            node.settings.append(f"node.rack=rack-{node.id}")
        self.whole(*self.start(*nodes))
        nodes += [self.joined(number, "node.rack=weak", *settings) for number in (4, 5)]
        self.whole(*nodes, voters=5)
        self.await_rest(nodes[0])
        return nodes

    def await_rest(self, node):
        def is_at_rest():
            status = node.status()
            return (
                all(each["keeps"] for each in status["nodes"])
                and status["replica_sets_to_move"] == 0
                and not node.get("/api/v1/cluster/moves")["moves"]
            )

        eventually(is_at_rest, node.status, 4 * PATIENCE_S, 0.3)

    def place_state_shard(self, node, replicas):
        """Moves the shard of a partition of the groups' offsets, and returns its number."""
        partitions = node.braid("topic", "describe", "__consumer_offsets")["partitions"]
        chosen = partitions[-1]
        self.assertNotEqual(chosen["shard"], 0)
        self.assertEqual(self.reassign(node, "__consumer_offsets", replicas, first=len(partitions) - 1), {0})
        return chosen["shard"]

    def mqtt_round_trip(self, sender, receiver, topic):
        arrivals = queue.SimpleQueue()
        receiver.subscribe(topic)
        sender.client.on_publish = receiver.client.on_message = lambda *_: arrivals.put(None)
        return lambda: (sender.client.publish(topic, MESSAGE, 1), arrivals.get(), arrivals.get())

    def amqp_round_trip(self, node, name):
        channel = amqp_channel(node)
        channel.queue_declare(name, durable=True)

        def round_trip():
            channel.basic_publish("", name, MESSAGE, PERSISTENT)
            eventually(lambda: channel.basic_get(name, auto_ack=True)[0], pause_s=0.001)

        return round_trip

    def kafka_round_trip(self, nodes, topic):
        producer = confluent_kafka.Producer(kafka_settings(nodes, linger_ms=0, enable_idempotence=True))

        def round_trip():
            errors = []
            producer.produce(topic, MESSAGE, on_delivery=lambda error, _: errors.append(error))
            producer.flush()
            self.assertEqual(errors, [None])

        return round_trip

    def start_bystanders(self, nodes, down_shard):
        one, two, three = nodes
        names = names_in(lambda shard: shard != down_shard, "bystander")
        self.placed(one, "healthy", [one, two, three])
        round_trips = {
            "MQTT, clean session": self.mqtt_round_trip(
                self.device(one, next(names)), self.device(two, next(names)), "live/clean"
            ),
            "MQTT, topic and persistent session": self.mqtt_round_trip(
                self.device(two, next(names)), self.device(three, next(names), True), "healthy/persistent"
            ),
            "AMQP": self.amqp_round_trip(three, next(names_in(lambda shard: shard != down_shard, "jobs", QUEUES))),
            "Kafka": self.kafka_round_trip(nodes, "healthy"),
        }
        bystanders = [Bystander(name, round_trip) for name, round_trip in round_trips.items()]
        for each in bystanders:
            self.addCleanup(each.is_over.set)
        return bystanders

    def test_clients_of_other_shards_go_on_and_memory_stays_within_the_budget(self):
        _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        *staying, four, five = nodes = self.cluster_with_a_weak_rack()
        one, two, three = staying
        # One shard loses its leader, and the leader of the other loses its followers.
        self.placed(one, "stalled", [four, five, one])
        shard = self.place_state_shard(one, [two, four, five])

        def find_weak():
            return [each["shard"] for each in one.braid("shard", "list")["shards"] if {4, 5} <= set(each["in_sync"])]

        eventually(lambda: shard in find_weak(), find_weak, pause_s=0.2)
        self.await_rest(one)
        self.assertEqual(len(find_weak()), 2)

        stalled_queue = next(names_in(lambda each: each == shard, "stalled", QUEUES))
        reader = self.device(three, next(names_in(lambda each: each == shard, "reader")), True)
        reader.subscribe("inbox/patient", 2)
        away = self.device(three, next(names_in(lambda each: each == shard, "away")), True)
        away.subscribe("inbox/flood")
        away.close()
        amqp_channel(one).queue_declare(stalled_queue, durable=True)
        self.assertEqual(one.braid("queue", "describe", stalled_queue)["shard"], shard)
        patient = self.device(one, next(names_in(lambda each: each != shard, "patient")))
        bystanders = self.start_bystanders(staying, shard)

        phases = {"healthy": self.during(lambda: time.sleep(8))}
        four.kill()
        five.kill()
        waiting = [patient.client.publish(name, "patient", 2).mid for name in ("inbox/patient", "stalled/patient")]
        time.sleep(6)  # The other shards that those nodes led find new leaders.
        phases["shards down"] = self.during(lambda: time.sleep(8))
        kinds = [(mqtt_flooder, name, qos) for name in ("stalled/flood", "inbox/flood") for qos in (0, 1)]
        kinds += [(amqp_flooder, stalled_queue, confirms) for confirms in (False, True)]
        flood = Flood([make(node, *words) for make, *words in kinds for node in staying] * FLOODERS_OF_A_KIND)
        before_mib = [resident_mib(node) for node in staying]
        flood.start()
        self.addCleanup(flood.finish)
        phases["down and flooded"] = self.during(lambda: time.sleep(FLOOD_S))
        growth_mib = [node.peak_mib() - before for node, before in zip(staying, before_mib, strict=True)]
        self.report(bystanders, phases, flood, growth_mib)

        self.assertIsNone(flood.failure)
        for each in bystanders:
            self.assertTrue(each.is_alive(), each.name)
            ends = [began + took for began, took in each.trips] + [time.monotonic()]
            self.assertLess(
                max(later - earlier for earlier, later in itertools.pairwise(ends)), LONGEST_PAUSE_S, each.name
            )
        self.assertEqual((patient.acknowledged, patient.has_ended, reader.has_ended), (set(), False, False))
        for node in staying:
            self.assertNotRegex(node.text(), "node [123] is fenced")
        if IS_OPTIMIZED:  # Sanitizers are slow, and keep what is freed.
            self.assertGreater(flood.sent_bytes >> 20, len(staying) * BUDGET_MIB)
            self.assertLess(max(growth_mib), BUDGET_MIB)

        flood.finish()
        self.start(four, five)
        eventually(lambda: patient.acknowledged == set(waiting), lambda: patient.acknowledged)
        self.assertEqual(reader.awaits(1), ["patient"])
        # Flooders' messages that waited on other nodes may come first.
        keys = self.kcat(one, "-C", "-q", "-e", "-t", "stalled", "-f", "%k\n").split()
        self.assertEqual(keys.count("stalled/patient"), 1)
        self.whole(*nodes, voters=5)

    @staticmethod
    def during(wait):
        began = time.monotonic()
        wait()
        return began, time.monotonic()

    @staticmethod
    def report(bystanders, phases, flood, growth_mib):
        """`./dev bench confinement` shows this."""
        print(f"\nThe flood sent {flood.sent_bytes >> 20} MiB. The nodes grew by at most {growth_mib} MiB.")
        for each, (phase, times) in itertools.product(bystanders, phases.items()):
            took = each.took_s(*times) or [float("inf")]
            print(
                f"{each.name}, {phase}: {len(took)} round trips, median {1000 * took[len(took) // 2]:.1f} ms, "
                f"p99 {1000 * took[len(took) * 99 // 100]:.1f} ms, longest {1000 * took[-1]:.0f} ms"
            )
