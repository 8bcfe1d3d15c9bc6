# Braid, Apache-2.0.
#
# An operator changes the way of messages while they are on it. All that were acknowledged arrive.
import concurrent.futures
import contextlib
import itertools
import time

from broker import eventually
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel
from mqtt_case import set_shared
from mqtt_puppets import PahoPython

NAMES = [f"plant{number}" for number in range(6)]  # of both loops


class Changes(ShardsCase):
    def setUp(self):
        super().setUp()
        self.data = self.serving(*self.formed("cluster.spread_leaders=false"))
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
