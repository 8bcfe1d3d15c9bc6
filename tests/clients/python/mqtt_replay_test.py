# Braid, Apache-2.0.
"""Subscriptions to $stream/TOPIC/FILTER, through Paho."""

import datetime
import queue
import threading
import time

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from broker import eventually
from streams_case import PASSWORD, StreamsCase
from tls_case import PATIENCE_S


class Replayer:
    def __init__(self, node, user=None, version=paho.MQTTv5, **connect):
        self.answers, self.messages = queue.Queue(), queue.Queue()
        self.may_read = threading.Event()
        self.may_read.set()
        self.client = client = paho.Client(f"replayer{id(self)}", protocol=version, reconnect_on_failure=False)
        client.on_connect = client.on_unsubscribe = lambda *_: self.answers.put(None)
        client.on_subscribe = lambda _, __, ___, codes, *____: self.answers.put(getattr(codes[0], "value", codes[0]))
        client.on_disconnect = lambda _, __, code, *___: self.answers.put(getattr(code, "value", code))
        client.on_message = lambda _, __, message: self.may_read.wait() and self.messages.put(message)
        if user:
            client.username_pw_set(user, PASSWORD)
        properties = Properties(PacketTypes.CONNECT) if connect else None
        for name, value in connect.items():
            setattr(properties, name, value)
        client.connect(node.host, node.ports["mqtt"], properties=properties)
        client.loop_start()
        self.answer()

    def answer(self):
        return self.answers.get(timeout=PATIENCE_S)

    def subscribe(self, names, start=None, qos=1):
        properties = None
        if start is not None:
            properties = Properties(PacketTypes.SUBSCRIBE)
            properties.UserProperty = ("stream-offset", str(start))
        self.client.subscribe(names, qos, properties=properties)
        return self.answer()

    def next(self):
        return self.messages.get(timeout=PATIENCE_S)

    def take(self, count):
        return [self.next().payload.decode() for _ in range(count)]

    def close(self):
        self.may_read.set()
        self.client.disconnect()
        self.client.loop_stop()


class ReplayCase(StreamsCase):
    def replayer(self, *words, node=None, **options):
        client = Replayer(node or self.at, *words, **options)
        self.addCleanup(client.close)
        return client

    def store(self, name, values, node=None, **fields):
        self.produce(node or self.at, "plant", map(str, values), {"partitioner": "murmur2"}, key=name, **fields)


class OneNode(ReplayCase):
    def setUp(self):
        super().setUp()
        self.serve()
        self.at.braid("topic", "create", "plant", "--partitions", "3")

    def test_history_is_followed_by_live_messages_without_a_gap_or_a_duplicate(self):
        self.store("plant/a", range(5000))
        self.store("plant/other", range(100))
        client, writer = self.replayer(ReceiveMaximum=7), self.paho(self.at)
        publishing = threading.Thread(target=lambda: [writer.publish("plant/a", str(n)) for n in range(5000, 5500)])
        publishing.start()
        self.assertEqual(client.subscribe("$stream/plant/+/a", "earliest", qos=2), 1)
        publishing.join()
        writer.publish("plant/a", "end")
        self.assertEqual(client.take(5501), [*map(str, range(5500)), "end"])

    def test_it_starts_at_the_end_or_at_a_time(self):
        now_s = int(time.time())
        for age_s in (300, 200, 100):
            self.store("plant/a", [age_s], timestamp=(now_s - age_s) * 1000)
        moment = datetime.datetime.fromtimestamp(now_s - 250, datetime.timezone(datetime.timedelta(hours=2)))
        starts = {
            None: [],
            "latest": [],
            0: ["300", "200", "100"],
            (now_s - 200) * 10**6: ["200", "100"],
            (now_s - 150) * 10**3: ["100"],
            now_s + 60: [],
            moment.isoformat(): ["200", "100"],
        }
        clients = {start: self.replayer() for start in starts}
        for start, client in clients.items():
            self.assertEqual(client.subscribe("$stream/plant", start), 1)
        self.store("plant/a", ["live"], timestamp=now_s * 1000)
        for start, history in starts.items():
            self.assertEqual(clients[start].take(len(history)), history, start)
            live = clients[start].next()
            self.assertEqual((live.topic, live.properties.UserProperty), ("plant/a", [("ts", str(now_s * 10**6))]))

    def test_older_versions_and_persistent_sessions(self):
        self.store("plant/a", ["old"])
        old, persistent = self.replayer(version=paho.MQTTv311), self.replayer(SessionExpiryInterval=60)
        self.assertEqual(old.subscribe("$stream/plant/#"), 1)
        self.assertEqual(persistent.subscribe("$stream/plant/#", "earliest"), 0)
        self.store("plant/a", ["new"])
        self.assertEqual((old.take(1), persistent.take(2)), (["new"], ["old", "new"]))

    def test_what_cannot_be_replayed_is_refused(self):
        client = self.replayer()
        self.assertEqual(client.subscribe("$stream/missing/#", "earliest"), 0x8F)
        self.assertEqual(client.subscribe("$stream/plant/#", "yesterday"), 0x8F)
        codes = [client.subscribe(f"$stream/plant/plant/{number}", "latest") for number in range(33)]
        self.assertEqual(codes, [1] * 32 + [0x97])

    def test_it_ends_with_its_subscription_its_connection_or_its_topic(self):
        first, second, third = (self.replayer() for _ in range(3))
        for client in (first, second, third, third):
            client.subscribe("$stream/plant/#", "latest")
        eventually(lambda: self.at.figure("mqtt_replays") == 3)
        first.client.unsubscribe("$stream/plant/#")
        second.close()
        eventually(lambda: self.at.figure("mqtt_replays") == 1)
        self.admin("DELETE", "/api/v1/topics/plant")
        self.assertNotEqual(third.answer(), 0)
        eventually(lambda: self.at.figure("mqtt_replays") == 0)

    def test_it_reads_partitions_that_are_added(self):
        client = self.replayer()
        client.subscribe("$stream/plant/#", "latest")
        self.admin("PATCH", "/api/v1/topics/plant", {"partitions": 4})
        self.store("plant/a", ["added"], partition=3)
        self.assertEqual(client.take(1), ["added"])

    def test_a_slow_client_holds_back_the_reading_and_loses_nothing(self):
        values = [f"{number:05}" * 10_000 for number in range(1000)]
        self.store("plant/a", values)
        slow, quick = self.replayer(), self.replayer()
        slow.may_read.clear()
        for client in (slow, quick):
            client.subscribe("$stream/plant/#", "earliest", qos=0)
        self.assertEqual(quick.take(1000), values)
        self.assertLess(self.at.figure('messages_sent_total{protocol="mqtt"}'), 1400)
        slow.may_read.set()
        self.assertEqual(slow.take(1000), values)


class Others(ReplayCase):
    def test_acls_filter_the_history(self):
        self.serve_secured()
        self.at.braid("topic", "create", "plant")
        self.store("plant/secret", ["no"])
        self.store("plant/ada", ["yes"])
        self.user("ada", "replay mqtt:plant/ada")
        self.user("bob", "read mqtt:plant/#")
        self.user("eve", "replay mqtt:#", tenant="acme")
        self.assertEqual(self.replayer("bob").subscribe("$stream/plant/#", "earliest"), 0x87)
        client = self.replayer("ada")
        self.assertEqual(client.subscribe("$stream/plant/plant/secret", "earliest"), 0x87)
        self.assertEqual(client.subscribe("$stream/plant/#", "earliest"), 1)
        self.assertEqual(client.take(1), ["yes"])
        self.assertEqual(self.replayer("eve").subscribe("$stream/plant/#", "earliest"), 0x8F)

    def test_a_replay_goes_on_when_other_nodes_are_killed(self):
        self.at, *others = self.formed()
        self.at.braid("topic", "create", "plant", "--partitions", "6")
        names, client = [f"plant/{number}" for number in range(12)], self.replayer()

        def store(first):
            records = [{"key": name, "value": str(n)} for name in names for n in range(first, first + 50)]
            self.produce(self.at, "plant", records)

        store(0)
        self.assertEqual(client.subscribe("$stream/plant/#", "earliest"), 1)
        for first, node in zip((50, 100), others, strict=True):
            node.kill()
            store(first)
            self.start(node)
            self.whole(self.at, *others)
        received = [client.next() for _ in range(150 * len(names))]
        for name in names:
            self.assertEqual([int(it.payload) for it in received if it.topic == name], list(range(150)))
