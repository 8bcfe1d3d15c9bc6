# Braid, Apache-2.0.
"""An MQTT session runs on the node that has accepted it, and outlives every change of the data node."""
import collections
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import signal
import threading
import time

import paho.mqtt.client as paho

from broker import HOST, eventually
from cluster_case import ClusterCase
from mqtt_fleet import Fleet
from tls_case import PATIENCE_S

IS_LONG = bool(os.environ.get("BRAID_LONG"))


class Device:
    """A Paho client that never reconnects, and keeps what it gets."""

    def __init__(self, node, name="", lasting=False, will=None, keepalive=60, waits=True):
        self.client = client = paho.Client(name, not lasting, reconnect_on_failure=False)
        self.messages, self.granted, self.acknowledged = [], [], set()
        self.is_accepted = self.has_ended = False
        client.max_inflight_messages_set(200)
        client.on_connect = lambda _, __, flags, code: setattr(self, "is_accepted", code == 0)
        client.on_disconnect = lambda *_: setattr(self, "has_ended", True)
        client.on_subscribe = lambda _, __, mid, codes: self.granted.append(codes[0])
        client.on_publish = lambda _, __, mid: self.acknowledged.add(mid)
        client.on_message = lambda _, __, message: self.messages.append(message)
        if will:
            client.will_set(*will)
        client.connect(HOST, node.ports["mqtt"], keepalive)
        client.loop_start()
        if waits:
            eventually(lambda: self.is_accepted, f"a CONNACK for '{name}'")

    def subscribe(self, names, qos=1):
        before = len(self.granted)
        self.client.subscribe(names, qos)
        eventually(lambda: len(self.granted) > before, f"a SUBACK for {names}")
        return self.granted[-1]

    def publish(self, name, payload, qos=1, retain=False):
        mid = self.client.publish(name, payload, qos, retain).mid
        eventually(lambda: mid in self.acknowledged, f"an answer for {name}", pause_s=0.001)

    def texts(self):
        return [message.payload.decode() for message in self.messages]

    def awaits(self, count):
        eventually(lambda: len(self.messages) >= count, lambda: f"{count} messages, not {len(self.messages)}")
        return self.texts()

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


class SessionsCase(ClusterCase):
    def cluster(self, *settings):
        """Returns three nodes that store, and two more that only have clients. All five vote."""
        self.stores = self.formed(*settings)
        self.fronts = [self.joined(number, "node.roles=broker,meta", *settings) for number in (4, 5)]
        self.whole(*self.stores, *self.fronts, voters=5)
        return self.fronts

    def device(self, node, *words, **options):
        device = Device(node, *words, **options)
        self.addCleanup(device.close)
        return device

    def fleet(self, node, *words, **options):
        fleet = Fleet(node.ports["mqtt"], *words, **options)
        self.addCleanup(fleet.close)
        return fleet

    def replace_data_node(self, how="kill", meanwhile=lambda: None):
        leader = self.serving(*self.stores)
        getattr(leader, how)()
        meanwhile()
        self.serving(*(node for node in self.stores if node is not leader))
        leader.process.send_signal(signal.SIGCONT) if how == "freeze" else self.start(leader)
        self.whole(*self.stores, *self.fronts, voters=5)

    @contextlib.contextmanager
    def counting(self, device, name, qos, retain=False, pause_s=0.002):
        """Publishes 0, 1, 2 and so on meanwhile, and then waits for all answers. It yields the message ids."""
        sent, is_over = [], threading.Event()

        def publish():
            while not is_over.wait(pause_s):
                if len(sent) - len(device.acknowledged) < 100:
                    sent.append(device.client.publish(name, len(sent), qos, retain).mid)

        thread = threading.Thread(target=publish)
        thread.start()
        try:
            yield sent
        finally:
            is_over.set()
            thread.join()
        eventually(lambda: device.acknowledged.issuperset(sent), f"all answers for {name}")


class SessionFailover(SessionsCase):
    def test_a_fleet_outlives_ten_data_nodes_and_a_dead_node_leaves_exactly_its_wills(self):
        four, five = self.cluster()
        watcher = self.device(five)
        watcher.subscribe("wills")
        names = {node: [f"device-{node.id}-{number}" for number in range(1500)] for node in (four, five)}
        fleets = [self.fleet(node, names[node], "wills", lambda number: number % 3 == 0) for node in (four, five)]
        for number in range(10):
            leaver = Device(four, f"leaver-{number}", will=("wills", "a will after DISCONNECT", 1))
            self.replace_data_node(meanwhile=leaver.close)
        # A connection with a will is accepted after all wills that were due.
        self.device(five, will=("other", "", 1)).publish("wills", "end")
        self.assertEqual(watcher.awaits(1), ["end"])
        self.assertEqual([fleet.ended for fleet in fleets], [[], []])

        four.kill()
        self.assertCountEqual(watcher.awaits(1501)[1:], names[four])
        watcher.publish("wills", "end")
        self.assertEqual(watcher.awaits(1502)[1501:], ["end"])
        self.assertEqual(fleets[1].ended, [])

    def test_one_of_two_connections_with_one_id_survives(self):
        nodes = self.cluster()
        for how, lasting in itertools.product(("kill", "freeze", "stop"), (False, True)):
            name = f"twin-{how}-{lasting}"
            twins = [self.device(random.choice(nodes), name, lasting)]
            self.replace_data_node(how, lambda twins=twins: twins.extend(
                self.device(node, name, lasting, waits=False) for node in nodes))  # noqa: B023
            alive = eventually(lambda: len(it := [x for x in twins if not x.has_ended]) == 1 and it[0])  # noqa: B023
            self.assertIsNot(alive, twins[0])
            eventually(lambda: alive.is_accepted)  # noqa: B023
            alive.subscribe(name)
            alive.publish(name, "alive")
            self.assertEqual(alive.awaits(1), ["alive"])

    def test_qos_2_arrives_once_and_in_order_on_the_same_connections(self):
        four, five = self.cluster()
        four.braid("topic", "create", "stored", "--partitions", "1")
        readers = [self.device(five, "clean"), self.device(five, "lasting", True), self.device(four, "near", True)]
        members = [self.device(node, f"member-{node.id}") for node in (four, five)]
        for reader in readers:
            self.assertEqual(reader.subscribe("+/count", 2), 2)
        for member in members:
            member.subscribe("$share/group/live/count", 2)
        writers = [self.device(four, name, name == "stored") for name in ("live", "stored", "kept")]
        with (self.counting(writers[0], "live/count", 2) as live,
              self.counting(writers[1], "stored/count", 2) as stored,
              self.counting(writers[2], "kept/count", 2, retain=True) as kept):
            for how in ("kill", "stop", "freeze") * (5 if IS_LONG else 1):
                before = len(live)
                eventually(lambda: len(live) > before + 150)  # noqa: B023
                self.replace_data_node(how)
        wanted = {"live/count": len(live), "stored/count": len(stored), "kept/count": len(kept)}
        for reader in readers:
            reader.awaits(sum(wanted.values()))
            for name, count in wanted.items():
                self.assertEqual([int(it.payload) for it in reader.messages if it.topic == name], list(range(count)))
        eventually(lambda: sum(len(member.messages) for member in members) >= len(live))
        self.assertCountEqual([int(text) for member in members for text in member.texts()], range(len(live)))
        self.assertEqual(list(map(int, self.records(five, "stored"))), list(range(len(stored))))
        self.assertFalse(any(each.has_ended for each in (*readers, *members, *writers)))


class SessionOutage(SessionsCase):
    def test_thirty_seconds_without_the_state_disconnect_no_publisher(self):
        four, five = self.cluster()
        lasting, clean = self.device(five, "lasting", True), self.device(five)
        lasting.subscribe("orders")
        clean.subscribe("+")
        waiting = self.device(four, "waiting", will=("wills", "gone", 1), keepalive=2)
        flooding, free = self.device(four, "flooding", keepalive=2), self.device(four, "free", keepalive=2)
        flooding.client.max_inflight_messages_set(0)
        leader = self.serving(*self.stores)
        lost = [leader, next(node for node in self.stores if node is not leader)]
        with self.counting(waiting, "orders", 1) as sent:
            eventually(lambda: len(sent) > 50)
            for node in lost:
                node.kill()
            # It sends more than the broker reads meanwhile, so its pings wait unread.
            flood = [flooding.client.publish("large/x", bytes(500_000), 1, retain=True).mid for _ in range(12)]
            until = time.monotonic() + 30
            free.publish("live", "needs no state")
            answered = len(waiting.acknowledged)
            while time.monotonic() < until:
                free.publish("live", "needs no state")
                time.sleep(0.5)
            self.assertEqual(len(waiting.acknowledged), answered)
            self.start(*lost)
        eventually(lambda: flooding.acknowledged.issuperset(flood))
        eventually(lambda: set(map(int, lasting.texts())) == set(range(len(sent))))
        eventually(lambda: [int(it.payload) for it in clean.messages if it.topic == "orders"] == list(range(len(sent))))
        self.assertNotIn("gone", clean.texts())
        self.assertFalse(any(each.has_ended for each in (waiting, flooding, free, lasting, clean)))

    def test_a_node_without_a_majority_closes_its_connections_unless_it_is_told_never_to(self):
        nodes = self.seeds()
        nodes[0].settings.append("cluster.close_connections_after=never")
        nodes[1].settings.append("cluster.close_connections_after=3s")
        for alone, least_s, most_s in ((nodes[1], 3, 9), (nodes[2], 10, 20), (nodes[0], 14, None)):
            self.whole(*self.start(*(node for node in nodes if not node.runs())) and nodes)
            self.serving(*nodes)
            device, began = self.device(alone), time.monotonic()
            for node in nodes:
                if node is not alone:
                    node.kill()
            while not device.has_ended and time.monotonic() - began < (most_s or least_s):
                time.sleep(0.05)
            self.assertEqual(device.has_ended, most_s is not None)
            self.assertGreater(time.monotonic() - began, least_s)

    def test_a_node_stops_in_order_while_its_sessions_wait_for_the_state(self):
        nodes = self.cluster()
        devices = [self.device(node, f"lasting-{node.id}", True, will=("wills", node.id, 1)) for node in nodes]
        watcher = Device(self.stores[0], "watcher", True)
        watcher.subscribe("wills")
        watcher.close()
        leader = self.serving(*self.stores)
        lost = [leader, next(node for node in self.stores if node is not leader)]
        for node in lost:
            node.kill()
        # The first one still has its lease, and the second one has no majority.
        for node, device in zip(nodes, devices, strict=True):
            device.client.publish("state", "waits", 2, retain=True)
            self.assertEqual(node.stop(), 0, node.text())
        self.start(*lost)
        self.assertEqual(set(self.device(self.serving(*self.stores), "watcher", True).awaits(2)), {"4", "5"})

    def test_a_fenced_node_closes_its_connections_and_its_retained_message_does_not_outlive_the_will(self):
        four, five = self.cluster()
        watcher = self.device(five)
        watcher.subscribe("state")
        device = self.device(four, "device", will=("state", "offline", 1, True))
        device.subscribe("commands")
        with contextlib.suppress(AssertionError):
            device.publish("state", "online", retain=True)
        four.freeze()
        device.client.publish("state", "online again", 1, retain=True)
        watcher.publish("commands", "is answered when the node is fenced")
        self.assertEqual(watcher.awaits(2), ["online", "offline"])
        four.process.send_signal(signal.SIGCONT)
        eventually(lambda: device.has_ended)
        again = eventually(lambda: (it := self.device(four, waits=False)) and
                           eventually(lambda: it.is_accepted or it.has_ended) and it.is_accepted and it)
        again.subscribe("state")
        self.assertEqual(again.awaits(1), ["offline"])
        self.assertEqual(watcher.texts(), ["online", "offline"])


class SessionFeatures(SessionsCase):
    def test_a_message_for_a_thousand_subscribers_of_one_node_crosses_the_network_once(self):
        four, five = self.cluster()
        fleet = self.fleet(five, [f"reader-{number}" for number in range(1000)])
        fleet.subscribe("news", 0)
        writer, size, count = self.device(four), 50_000, 4

        def counted(node, what):
            return int(re.search(what + r": (\d+)", pathlib.Path(f"/proc/{node.process.pid}/io").read_text())[1])

        before = counted(four, "wchar"), counted(five, "rchar")
        for _ in range(count):
            writer.publish("news", os.urandom(size))
        for bytes_now, bytes_before in zip((counted(four, "wchar"), counted(five, "rchar")), before, strict=True):
            self.assertGreater(bytes_now - bytes_before, count * size)
            self.assertLess(bytes_now - bytes_before, 2 * count * size)
        eventually(lambda: fleet.received == 1000 * count)

    def test_a_new_subscriber_gets_a_retained_message_that_keeps_changing(self):
        nodes = self.formed()
        writer = self.device(nodes[1])
        with self.counting(writer, "state", 1, retain=True):
            eventually(lambda: writer.acknowledged)
            for number in range(60):
                reader = Device(nodes[number % 3], f"reader-{number}", lasting=number % 2 == 0)
                reader.subscribe("state")
                eventually(lambda: any(it.retain for it in reader.messages), "RETAIN 1", PATIENCE_S)  # noqa: B023
                reader.client.unsubscribe("state")
                reader.close()

    def test_shared_and_exclusive_subscriptions_span_the_nodes(self):
        nodes = self.formed("mqtt.exclusive_subscriptions=true",
                            "mqtt.shared_groups=[{group: near, strategy: local_first}]")
        members = [self.device(node) for node in nodes]
        for member in members:
            member.subscribe("$share/all/jobs")
            member.subscribe("$share/near/tasks")
        for number in range(30):
            members[0].publish("jobs", number)
        for member in members:
            self.assertEqual(len(member.awaits(10)), 10)
        for number, member in enumerate(members):
            member.publish("tasks", f"of {number}")
            self.assertEqual(member.awaits(11)[10:], [f"of {number}"])

        self.assertEqual([member.subscribe("$exclusive/lock") for member in reversed(members)], [1, 0x80, 0x80])
        members[2].close()
        eventually(lambda: members[1].subscribe("$exclusive/lock") == 1)

    def test_delays_events_bans_and_sys_span_the_nodes(self):
        one, two, three = self.formed("mqtt.delayed_publishes=true", "mqtt.events.client=true", "mqtt.sys_interval=1s")
        events, later, counts = (self.device(three) for _ in range(3))
        events.subscribe("$events/client/connected")
        later.subscribe("later")
        counts.subscribe("$SYS/broker/clients/connected")
        device, _ = self.device(two, "device"), self.device(one)
        eventually(lambda: "device" in [json.loads(text)["client_id"] for text in events.texts()])
        device.publish("$delayed/1/later", "now")
        self.assertEqual(later.awaits(1), ["now"])
        eventually(lambda: counts.texts()[-1:] == ["5"], counts.texts)
        one.braid("settings", "set", "mqtt.bans", "[{client: device}]")
        eventually(lambda: device.has_ended)

    def test_any_node_lists_and_kicks_the_clients_of_all(self):
        nodes = self.formed()
        devices = {f"device-{node.id}-{number}": self.device(node, f"device-{node.id}-{number}", number == 0)
                   for node in nodes for number in range(3)}
        for node in nodes:
            listed, path = [], "/api/v1/clients?limit=2"
            while "next" in (page := node.get(path)):
                listed, path = listed + page["clients"], f"/api/v1/clients?limit=2&after={page['next']}"
            listed += page["clients"]
            self.assertCountEqual([each["client_id"] for each in listed], devices)
            self.assertEqual(page["total"], len(devices))
        ids = {each["client_id"]: each["id"] for each in listed}
        self.assertEqual({each["client_id"]: each["client"] for each in nodes[2].get("/api/v1/sessions")["sessions"]},
                         {name: ids[name] for name in devices if name.endswith("-0")})
        self.assertEqual(collections.Counter(each.split("-")[0] for each in ids.values()), {"1": 3, "2": 3, "3": 3})
        for node, (name, device) in zip(itertools.cycle(nodes), devices.items()):
            self.assertEqual(node.get(f"/api/v1/clients/{ids[name]}")["client_id"], name)
            node.braid("client", "kick", ids[name])
            eventually(lambda: device.has_ended)  # noqa: B023
