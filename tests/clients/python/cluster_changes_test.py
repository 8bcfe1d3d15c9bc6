# Braid, Apache-2.0.
#
# An operator changes the way of messages while they are on it. All that were acknowledged arrive.
import concurrent.futures
import contextlib
import itertools
import socket
import time

from broker import eventually
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel
from mqtt_case import set_shared
from mqtt_puppets import PahoPython

NAMES = [f"plant{number}" for number in range(6)]  # of both loops


class Changes(ShardsCase):
    def setUp(self):
        super().setUp()
        self.nodes = self.formed("cluster.spread_leaders=false")
        self.data = self.serving(*self.nodes)
        self.numbers = itertools.count()

    def mqtt(self, *name, **options):
        return self.enterContext(contextlib.closing(PahoPython(self.data.ports["mqtt"], *name, **options)))

    def a_session_misses_nothing(self, publish, change):
        """`publish` is given pairs of name and body, and returns when they are acknowledged."""
        device, sent, got = self.mqtt("device", lasting=True), set(), set()
        device.client.on_message = lambda client, data, message: got.add(message.payload.decode())
        for name in NAMES:
            device.subscribe(f"{name}/#", 1)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            changing = pool.submit(lambda: [(time.sleep(0.1), change(name)) for name in NAMES])
            while not changing.done():
                messages = [(name, str(next(self.numbers))) for name in 3 * NAMES]
                publish(messages)
                sent.update(body for _, body in messages)
            changing.result()
        eventually(lambda: sent <= got, lambda: f"{len(sent - got)} of {len(sent)} are missing")

    def test_routes_are_removed(self):
        for name in NAMES:
            self.data.braid("topic", "create", f"of-{name}")
        routes, sender = [{"filter": f"{name}/#", "topic": f"of-{name}"} for name in NAMES], self.mqtt()
        set_shared(self.data, "routes", routes)

        def publish(messages):
            for sent in [sender.client.publish(f"{name}/x", body, 1) for name, body in messages]:
                sent.wait_for_publish(30)

        self.a_session_misses_nothing(publish, lambda name: set_shared(self.data, "routes", routes[NAMES.index(name) + 1:]))

    def a_bound_stream_misses_nothing(self, publish):
        channel, sent = amqp_channel(self.data), set()
        channel.queue_declare("all", durable=True, arguments={"x-queue-type": "stream"})
        channel.queue_bind("all", "amq.topic", "plant.#")
        self.data.braid("topic", "create", "plant")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            changing = pool.submit(lambda: [set_shared(self.data, "routes", each) for each in 8 * [[{"filter": "plant/#", "topic": "all"}], []]])
            while not changing.done():
                bodies = [str(next(self.numbers)) for _ in range(20)]
                publish(bodies)
                sent.update(bodies)
            changing.result()
        missing = lambda: len(sent - set(self.records(self.data, "all")))
        eventually(lambda: not missing(), lambda: f"{missing()} of {len(sent)} are missing", pause_s=0.2)

    def test_a_route_to_a_bound_stream_comes_and_goes_under_mqtt(self):
        sender = self.mqtt().client
        self.a_bound_stream_misses_nothing(
            lambda bodies: [sent.wait_for_publish(30) for sent in [sender.publish("plant/x", body, 1) for body in bodies]])

    def test_a_route_to_a_bound_stream_comes_and_goes_under_amqp(self):
        channel = amqp_channel(self.data).connection.channel()
        channel.tx_select()
        self.a_bound_stream_misses_nothing(
            lambda bodies: ([channel.basic_publish("amq.topic", "plant.x", body, PERSISTENT) for body in bodies], channel.tx_commit()))

    def test_topics_are_deleted_under_a_publisher_of_amqp(self):
        for name in NAMES:
            self.data.braid("topic", "create", name)
        channel = amqp_channel(self.data).connection.channel()
        channel.tx_select()

        def publish(messages):
            for name, body in messages:
                channel.basic_publish("amq.topic", f"{name}.x", body, PERSISTENT)
            channel.tx_commit()

        self.a_session_misses_nothing(publish, lambda name: self.data.braid("topic", "delete", name, "-y"))

    def test_a_stream_consumer_goes_by_a_size_limit_that_is_raised(self):
        self.data.braid("topic", "create", "t", "-p", 1, "--config", "max.message.bytes=65536")
        self.fill(self.data, "t", ["first"])
        channel = amqp_channel(self.data)
        channel.basic_qos(prefetch_count=10)
        deliveries = channel.consume("t", arguments={"x-stream-offset": "first"}, inactivity_timeout=30)
        self.assertEqual(next(deliveries)[2], b"first")
        self.data.braid("topic", "alter", "t", "--config", "max.message.bytes=5000000")
        self.fill(self.data, "t", ["x" * 2_000_000], "-z", "gzip", "-X", "message.max.bytes=5000000")
        self.fill(self.data, "t", ["last"])
        self.assertEqual(len(next(deliveries)[2]), 2_000_000)

    def test_qos_2_that_is_sent_again_behind_more_partitions_and_a_failover_is_stored_once(self):
        def publish(flags):  # by hand, since a client would take the PUBREC
            for name in "abcdefgh":
                with socket.create_connection((self.data.host, self.data.ports["mqtt"]), 30) as device:
                    device.sendall(f"\x10\x0d\0\4MQTT\4\0\0\0\0\1{name}{flags}\x08\0\3t/{name}\0\1{name}".encode())
                    self.assertEqual(device.makefile("rb").read(8)[3:], b"\0\x50\2\0\1")

        self.data.braid("topic", "create", "t", "-p", 2)
        publish("\x34")
        self.data.braid("topic", "alter", "t", "-p", 7)
        _, self.data = self.killed(self.nodes)
        publish("\x3c")
        self.assertEqual(sorted(self.records(self.data, "t")), list("abcdefgh"))

    def test_a_new_stored_subscription_ends_with_the_newest_retained_messages(self):
        sender = self.mqtt()
        for number in range(30):
            names, device = [f"r{number}/{each}" for each in range(50)], self.mqtt(f"device{number}", lasting=True)
            for _ in [sender.client.publish(name, "old", 1, True) for name in names]:
                sender.answer()
            device.client.subscribe(f"r{number}/#", 1)
            for _ in [None, *(device.client.publish(name, "new", 1, True) for name in names)]:
                device.answer()
            sender.publish(f"r{number}", "end")
            self.assertEqual(set(dict(iter(device.next, (f"r{number}", "end"))).values()), {"new"})

    def test_a_policy_moves_backlogs_by_dead_letters(self):
        channel = amqp_channel(self.data)
        channel.queue_declare("dead", durable=True)
        for name in NAMES:
            channel.queue_declare(name, durable=True)
            for _ in range(11):
                channel.basic_publish("", name, "x", PERSISTENT)
        channel.queue_bind("dead", "amq.fanout")
        self.data.braid("policy", "set", "move", "--pattern", "^plant", "--define", "max-length=1", "--define", "dead-letter-exchange=amq.fanout")
        letters = lambda: channel.queue_declare("dead", passive=True).method.message_count
        eventually(lambda: letters() == 10 * len(NAMES), letters)
