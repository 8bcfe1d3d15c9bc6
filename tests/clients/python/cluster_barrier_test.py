# Braid, Apache-2.0.
"""Clients subscribe or bind while a fault strikes, and a producer sends to every leader once that is confirmed."""
import concurrent.futures
import contextlib
import functools
import itertools
import os
import pathlib
import queue
import random
import signal
import threading
import time

import confluent_kafka
import paho.mqtt.client as paho

from broker import eventually
from cluster_clients import AMQP_ENDS, amqp_channel, drained, kafka_settings
from cluster_cuts_test import CutsCase
from cluster_spread_test import PARTITIONS, SpreadCase
from cluster_witnesses import LONG
from namespaces import enter_namespaces
from tls_case import PATIENCE_S

LONGEST_REQUEST_S = 15 if os.environ.get("BRAID_OPTIMIZED") == "1" else PATIENCE_S
STALL_LIBRARY = pathlib.Path(os.environ["BRAID_BINARY"]).parent / "examples" / "stalled_catalog.so"


def setUpModule():
    enter_namespaces()


def in_time(request, more_s=0):
    """Returns the result of a blocking call. It raises TimeoutError if the call does not end."""
    result = concurrent.futures.Future()

    def run():
        try:
            result.set_result(request())
        except AMQP_ENDS:
            result.set_result(None)

    threading.Thread(target=run, daemon=True).start()
    return result.result(LONGEST_REQUEST_S + more_s)


class Device:
    """An MQTT client whose requests raise queue.Empty if they end neither with an answer nor with the connection."""

    def __init__(self, node, received, name=""):
        self.answers, self.has_ended = queue.Queue(), threading.Event()
        self.client = client = paho.Client(name, clean_session=not name, reconnect_on_failure=False)
        client.on_connect = lambda _, __, ___, code: self.answers.put(code == 0)
        client.on_subscribe = lambda _, __, ___, codes: self.answers.put(codes[0] == 1)
        client.on_disconnect = lambda *_: (self.has_ended.set(), self.answers.put(False))
        client.on_message = lambda _, __, message: received.add(message.payload.decode())
        self.is_connected = False
        with contextlib.suppress(OSError):
            client.connect(node.host, node.ports["mqtt"])
            client.loop_start()
            self.is_connected = self.answers.get(timeout=LONGEST_REQUEST_S)

    def subscribe(self, names):
        is_sent = self.is_connected and self.client.subscribe(names, 1)[0] == 0
        return is_sent and self.answers.get(timeout=LONGEST_REQUEST_S)

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


class Barrier(CutsCase, SpreadCase):
    def node(self, number, *settings):
        node = super().node(number, *settings)
        node.before_command += ["env", f"LD_PRELOAD={STALL_LIBRARY}", f"STALL_CATALOG_WHILE={node.directory}/stall",
                                f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"]
        return node

    # Each harm returns the nodes that clients can still use, and how to heal it.
    def killing(self, victim):
        victim.kill()
        return [node for node in self.nodes if node is not victim], lambda: self.start(victim)

    def pausing(self, victim):
        victim.freeze()
        return [node for node in self.nodes if node is not victim], lambda: victim.process.send_signal(signal.SIGCONT)

    def stalling(self, victim):
        flag = victim.directory / "stall"
        flag.touch()
        self.addCleanup(flag.unlink, missing_ok=True)
        return self.nodes, flag.unlink

    def cutting(self, sender, receiver):
        return self.nodes, self.cut([(sender, receiver)])

    def produce(self, number):
        """Returns the values, when all are acknowledged."""
        values, errors = {f"{number}:{partition}" for partition in range(PARTITIONS)}, []
        for value in values:
            self.producer.produce("feed", value, f"feed/{number}", int(value[-1]),
                                  lambda error, _: errors.append(error))
        self.assertEqual((self.producer.flush(LONGEST_REQUEST_S), errors), (0, [None] * PARTITIONS))
        return values

    def subscribe_persistently(self, node, number):
        with contextlib.closing(Device(node, self.received, "panel")) as device:
            return device.subscribe(f"feed/{number}") and self.produce(number)

    def subscribe_cleanly(self, node, number):
        """Such a subscriber is owed its messages only while its connection lasts."""
        with contextlib.closing(Device(node, self.received)) as device:
            values = device.subscribe(f"feed/{number}") and self.produce(number)
            if not values:
                return None
            eventually(lambda: values <= self.received or device.has_ended.is_set(), lambda: values - self.received)
            return values <= self.received and values

    def bind(self, node, number):
        # A stalled node cannot see its own fence. It ends the request after cluster.close_connections_after.
        more_s = 12 if (node.directory / "stall").exists() else 0
        channel = in_time(lambda: amqp_channel(node), more_s)
        is_bound = channel and in_time(lambda: channel.queue_bind("tap", "amq.topic", f"feed.{number}"), more_s)
        return is_bound and self.produce(number)

    def begin(self):
        self.nodes = nodes = self.formed()
        self.created(nodes, "feed")
        amqp_channel(*nodes).queue_declare("tap", durable=True)
        # It has to leave a paused leader by itself.
        self.producer = confluent_kafka.Producer(kafka_settings(
            nodes, enable_idempotence=True, linger_ms=0, request_timeout_ms=3000, socket_timeout_ms=3000,
            socket_connection_setup_timeout_ms=1000, topic_metadata_refresh_interval_ms=500,
            reconnect_backoff_max_ms=500))
        self.received = set()
        return nodes

    def test_a_binding_that_a_new_data_node_confirms_while_it_loads_gets_all_later_records(self):
        nodes, numbers = self.begin(), itertools.count()
        for harm in (self.killing, self.pausing, self.pausing) * (5 if LONG else 1):
            self.is_spread("feed", *self.whole(*nodes))
            self.produce(next(numbers))
            usable, heal = harm(self.serving(*nodes))
            owed = eventually(lambda usable=usable: self.bind(random.choice(usable), next(numbers)), pause_s=0.1)
            heal()
            channel = amqp_channel(self.serving(*self.whole(*nodes)))
            self.assertEqual(owed - set(drained(channel, "tap")), set())
            channel.connection.close()

    def test_all_that_is_acknowledged_arrives_and_every_request_ends(self):
        """The long form harms each node in each way, and cuts each link in each direction."""
        nodes, owed, numbers = self.begin(), set(), itertools.count()
        kinds = [[functools.partial(harm, node) for node in nodes]
                 for harm in (self.killing, self.pausing, self.stalling)]
        kinds.append([functools.partial(self.cutting, *way) for way in itertools.permutations(nodes, 2)])
        for harm in itertools.chain(*kinds) if LONG else map(random.choice, kinds):
            self.is_spread("feed", *self.whole(*nodes))
            self.produce(next(numbers))
            victims = [node.id for node in harm.args]
            print(harm.func.__name__, victims, "with the data node", self.serving(*nodes).id, flush=True)
            usable, heal = harm()
            for use in random.sample([self.subscribe_persistently, self.subscribe_cleanly, self.bind], 3):
                began = time.monotonic()
                owed |= eventually(lambda use=use, usable=usable: use(random.choice(usable), next(numbers)),
                                   use.__name__, pause_s=0.1)
                print(f"  {use.__name__}: {time.monotonic() - began:.1f} s", flush=True)
            heal()

        data_node = self.serving(*self.whole(*nodes))
        self.received.update(drained(amqp_channel(data_node), "tap"))
        with contextlib.closing(Device(data_node, self.received, "panel")):
            eventually(lambda: owed <= self.received, lambda: owed - self.received)
