# Braid, Apache-2.0.
#
# The extensions of examples/ with real clients: loaded into the broker, and compiled into one.
import collections
import json
import math
import os
import queue
import random
import socket
import time
import unittest

import confluent_kafka
import stomp

from broker import HOST, eventually
from extension_case import BUILT, ExtensionCase, loading, polled
from mqtt_case import port_of
from secured import PASSWORD, basic
from tls_case import PATIENCE_S, run


class Frames(stomp.ConnectionListener, queue.Queue):
    def on_message(self, frame):
        self.put(frame)

    on_receipt = on_error = on_connected = on_message

    def next(self):
        return self.get(timeout=PATIENCE_S)


class Loaded(ExtensionCase):
    def start_with(self, names, *settings):
        self.start(loading(*names), *settings)

    def test_redact(self):
        self.start_with(["redact"], "extensions.redact.field=ssn", "extensions.redact.role_to_see=doctor")
        self.user("clerk", roles=["administrator"])
        self.user("doctor", roles=["administrator", "doctor"])
        self.topic("patients")
        sent = ['{"name": "Ada", "ssn": 1, "kin": [{"\\u0073sn": 2, "t": 36.6}]}', "the ssn is no JSON", '{"ssn": 3, broken', '{"a":  1}', '\0\0\0\0\1{"ssn": 4}']
        sent.append('{"a":  "%s", "ssn": 5}' % ("x" * 20_000))  # for another thread
        hidden = ['{"name":"Ada","kin":[{"t":36.6}]}', sent[1], "null", sent[3], "null", '{"a":"%s"}' % ("x" * 20_000)]
        devices = {user: self.device(user, subscribed="patients/#") for user in ("clerk", "doctor")}
        self.device().publish_all(("patients/1", each) for each in sent)
        for user, wanted in (("clerk", hidden), ("doctor", sent)):
            self.assertEqual([devices[user].next()[1] for _ in sent], wanted)
            self.assertEqual(self.values("patients", 6, user), wanted)
            channel = self.channel(user)
            channel.basic_qos(prefetch_count=10)
            self.assertEqual([body for body, _ in self.consumed(channel, "patients", 6, arguments={"x-stream-offset": "first"})], wanted)
            page = self.http("GET", "/api/v1/topics/patients/messages", headers=basic(user))[1]
            self.assertEqual([each["value"] for each in page["messages"]], wanted)

    def start_limited(self, *settings):
        """Nothing is refilled while a test runs."""
        self.start_with(["rate_limit"], "mqtt.session_ownership=off",  # Two users share a client id.
                        *(f"extensions.rate_limit.{each}" for each in ("rate=1", "per=24h", "burst=3", *settings)))
        self.topic("sensors")

    def test_rate_limit_holds_a_device_however_it_connects(self):
        self.start_limited("devices=4")
        self.user("ada", "all topic:sensors")
        is_refused = lambda user, name: self.device(user, client_id=name).publish("sensors/1", f"{user} {name}") == 0x83
        self.assertEqual([is_refused("ada", "pest") for _ in range(5)], [False, False, False, True, True])
        self.assertEqual(self.produced(self.producer("ada", **{"client.id": "pest"}), "sensors", ["beside"]),
                         [confluent_kafka.KafkaError.INVALID_RECORD])
        self.assertEqual([is_refused("ada", "good"), is_refused("admin", "pest")], [False, False])
        self.assertEqual(self.values("sensors", 5), ["ada pest"] * 3 + ["ada good", "admin pest"])
        # More devices than it remembers do not make it forget one that goes on.
        for n in range(6):
            self.assertEqual([is_refused("ada", f"other-{n}"), is_refused("ada", "pest")], [False, True])
        self.assertEqual(self.admin("GET", "/ext/rate_limit"), "9\t\tada\tpest\n")
        self.assertEqual([self.metrics()[f"extension_rate_limit_{each}"] for each in ("limited_total", "devices")], [9, 4])

    def test_rate_limit_drops_by_user(self):
        self.start_limited("by=user", "excess=drop")
        self.user("ada", "all topic:sensors")
        self.assertEqual(self.produced(self.producer("ada"), "sensors", "12345"), [0] * 5)
        self.assertLess(self.device("ada", client_id="other").publish("sensors/1", "6"), 0x80)
        self.device().publish("sensors/1", "last")
        self.assertEqual(self.values("sensors", 4), ["1", "2", "3", "last"])

    def test_rack(self):
        self.start_with(["rack"], "node.rack=east", "extensions.rack.max_share_percent=150")
        self.topic("t", 8)

        def shares(group, assignor, wanted):
            members = [confluent_kafka.Consumer(self.librdkafka("admin") | assignor | {
                "group.id": group, "group.protocol": "consumer", "client.rack": rack}) for rack in ("west", "east")]
            for member in members:
                self.addCleanup(member.close)
                member.subscribe(["t"])
            held = lambda: [member.poll(0.02) or len(member.assignment()) for member in members]
            eventually(lambda: held() == wanted, held)

        shares("unasked", {}, [2, 6])
        shares("asked", {"group.remote.assignor": "rack"}, [2, 6])
        shares("other", {"group.remote.assignor": "uniform"}, [4, 4])

    def test_window_counts_exactly_once_over_kill_9(self):
        self.start_with(["window"], "extensions.window.length=100ms")
        self.topic("clicks", 4)
        producer, dice, wanted = self.producer(**{"reconnect.backoff.max.ms": 100}), random.Random(1), collections.Counter()
        committed = lambda: self.metrics()['kafka_transactions_total{outcome="committed"}']
        began_ms = int(time.time()) * 1000 - 3600_000
        for round in range(3):
            for n in range(round * 10_000, (round + 1) * 10_000):
                key = f"k{dice.randrange(20)}"
                producer.produce("clicks", "x", key, timestamp=began_ms + n)
                wanted[key, began_ms + n - n % 100] += 1
            # In the midst of its work, most of the time.
            eventually(lambda: producer.poll(0) is None or committed() > 0)
            self.broker.restart(by_force=True)
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        producer.produce("clicks", "x", "last", timestamp=began_ms)
        wanted["last", began_ms] += 1
        producer.flush(PATIENCE_S)

        consumer, counted = self.consumer("counts"), collections.Counter()

        def has_all():
            for record in consumer.consume(10_000, 0.05):
                count = json.loads(record.value())
                counted[record.key().decode(), count["from"]] += count["count"]
            return counted.total() >= wanted.total()

        eventually(has_all, lambda: f"{counted.total()} of {wanted.total()}")
        self.assertEqual(counted, wanted)

    def stomp(self, user, password=PASSWORD):
        client, frames = stomp.Connection12([(HOST, port_of(self.broker, "stomp"))]), Frames()
        client.set_listener("", frames)
        client.connect(user, password)
        self.addCleanup(client.transport.disconnect_socket)
        return client, frames, frames.next()

    def test_stomp(self):
        self.start_with(["stomp", "probe"], "listeners.more=[{name: stomp, protocol: extension, port: 0}]")
        self.user("ada", "all topic:news")
        self.topic("news")
        self.assertEqual(self.stomp("ada", "wrong")[2].cmd, "ERROR")
        client, frames, _ = self.stomp("ada")
        device = self.device(subscribed="news/#")
        client.subscribe("/topic/news/in", "s", receipt="1")
        self.assertEqual(frames.next().headers, {"receipt-id": "1"})
        for value in ("withhold", "a\0b show"):
            device.publish("news/in", value, UserProperty=[("a:b", "c\nd")])
        got = frames.next()
        self.assertEqual((got.body, got.headers["destination"], got.headers["subscription"], got.headers["a:b"]),
                         ("a\0b shown to stomp", "/topic/news/in", "s", "c\nd"))
        self.assertIn("stomp", [each["protocol"] for each in self.admin("GET", "/api/v1/clients")["clients"]])
        client.unsubscribe("s")
        for value in ("1 later change", "drop", "2"):
            client.send("/topic/news/in", value, headers={"unit": "C"})
        client.send_frame("DISCONNECT", {"receipt": "bye"})
        self.assertEqual(frames.next().headers, {"receipt-id": "bye"})
        self.assertEqual(self.values("news", 3)[1:], ["1 later changed by stomp", "2"])
        client, frames, _ = self.stomp("ada")
        client.send("other", "x")
        self.assertIn("no ACL allows", frames.next().headers["message"])
        client, frames, _ = self.stomp("ada")
        for number in range(17):
            client.subscribe("news/often", str(number), receipt="r")
            frames.next()
        device.publish("news/often", "x")
        eventually(lambda: "too many of its subscriptions" in self.broker.text() and not client.is_connected())

        # Whatever comes, the extension is not stopped by it; and nothing is taken without a log-in.
        talk = f"CONNECT\naccept-version:1.2\nlogin:ada\npasscode:{PASSWORD}\n\n\0".encode()
        rest = b"SUBSCRIBE\nid:\\c\ndestination:news/#\n\n\0SEND\r\ndestination:news/1\ncontent-length:2\n\nab\0UNSUBSCRIBE\nid:\\c\n\n\0"
        dice = random.Random(1)
        for attempt in range(100):
            changed = bytearray(rest)
            for _ in range(min(attempt, 3)):
                changed[dice.randrange(len(changed))] = dice.choice(b"\0\n\r:\\9-#")
            with socket.create_connection((HOST, port_of(self.broker, "stomp")), PATIENCE_S) as raw:
                raw.sendall(talk + changed if attempt else changed)
                self.assertRegex(raw.recv(100), b"^CONNECTED" if attempt else b"^ERROR")
        self.assertEqual(self.metrics()['extensions_stopped{extension="stomp"}'], 0)

    def test_anomaly(self):
        self.start_with(["anomaly"])
        self.topic("sensors")
        dice = random.Random(1)
        readings = [20 + 5 * math.sin(n / 20) + dice.uniform(-0.1, 0.1) + (2 if n in (70, 105) else 0) for n in range(150)]
        reader = self.device(subscribed="sensors/+/score")
        self.device().publish_all(("sensors/pump", str(each)) for each in readings[:100])
        self.assertEqual({reader.next()[0] for _ in range(70)}, {"sensors/pump/score"})
        self.broker.restart(by_force=True)
        self.device().publish_all(("sensors/pump", str(each)) for each in readings[100:])
        scores = [float(each.value()) for each in polled(self.consumer("sensors"), 270) if each.key().endswith(b"/score")]
        # Both lie within what the sensor reads at other times. The second comes before a model could have warmed up anew.
        self.assertEqual([n for n, score in enumerate(scores, 30) if score > 4], [70, 105])


class Simulated(unittest.TestCase):
    SCENARIO = """
        nodes: 3
        duration: 12s
        settings: {extensions.window.length: 200ms}
        topics: {clicks: 2, counts: 1}
        clients:
          - {name: device, protocol: mqtt, publish: clicks/a, qos: 1, every: 50ms, count: 150}
          - {name: shop, protocol: kafka, publish: clicks, every: 50ms, count: 150}
          - {name: clicks, protocol: kafka, subscribe: clicks}
          - {name: counts, protocol: kafka, subscribe: counts}
        faults: [{at: 4s, do: crash, node: leader, for: 1s}, {at: 7s, do: crash, node: leader, for: 1s}]
        ignore: [invented]"""

    def simulate(self, seed):
        ran = run(os.environ["BRAID_BINARY"], "simulate", "--seed", seed, "--extension", BUILT / "window.so", "-", input=self.SCENARIO)
        self.assertEqual(ran.returncode, 0, ran.stdout[-1000:] + ran.stderr)
        return ran.stdout

    def test_window_counts_exactly_once_over_failovers_and_a_seed_repeats(self):
        for seed in range(1, 5):
            lines = self.simulate(seed)
            got = lambda client: {(it["partition"], it["offset"]): it["value"] for it in map(json.loads, lines.splitlines())
                                  if it["event"] == "received" and it["client"] == client}
            self.assertGreater(len(got("clicks")), 100)
            self.assertEqual(sum(json.loads(each)["count"] for each in got("counts").values()), len(got("clicks")))
        self.assertEqual(self.simulate(seed), lines)

    def test_rate_limit_refills(self):
        ran = run(os.environ["BRAID_BINARY"], "simulate", "--seed", 1, "--extension", BUILT / "rate_limit.so", "-", input="""
            nodes: 1
            duration: 15s
            settings: {extensions.rate_limit.rate: 2, extensions.rate_limit.burst: 5, extensions.rate_limit.excess: drop}
            topics: {sensors: 1}
            clients:
              - {name: pest, protocol: mqtt, publish: sensors/pest, qos: 1, every: 100ms, count: 100, value: 'pest $n'}
              - {name: pump, protocol: mqtt, publish: sensors/pump, qos: 1, every: 600ms, count: 15, value: 'pump $n'}
              - {name: reader, protocol: kafka, subscribe: sensors}
            ignore: [lost]""")
        self.assertEqual(ran.returncode, 0, ran.stdout[-1000:] + ran.stderr)
        got = {it["value"] for it in map(json.loads, ran.stdout.splitlines()) if it["event"] == "received"}
        self.assertEqual(sum("pump" in each for each in got), 15)
        self.assertAlmostEqual(sum("pest" in each for each in got), 5 + 2 * 10, delta=1)


class CompiledIn(Loaded):
    def start_with(self, names, *settings):
        self.broker.binary = str(BUILT / "braid_with_examples")
        self.start(f"extensions=[{', '.join(str(BUILT / 'probe.so') if it == 'probe' else it for it in names)}]", *settings)
        self.assertEqual(self.admin("GET", "/api/v1/extensions")["extensions"][0]["from"], "compiled in")
