# Braid, Apache-2.0.
"""MQTT sessions, wills and retained messages move with their state shards, and shared subscriptions span leaders."""
import random
import time

from broker import eventually
from cluster_sessions_test import IS_LONG, Device
from cluster_state_shards_test import StateShardsCase, ask_to_lead, leaders, request


def numbers(device, topic):
    return [int(message.payload) for message in device.messages if message.topic == topic]


class SessionShards(StateShardsCase):
    def offline(self, node, name, *filters):
        device = Device(node, name, True)
        for each in filters:
            device.subscribe(each, 2)
        device.close()
        eventually(lambda: not request(node, "GET", f"sessions/{name}")[1].get("connected", True))

    def test_shards_move_under_sessions_wills_and_shared_subscriptions(self):
        nodes = self.spread_cluster()
        nodes[0].braid("topic", "create", "stored", "--partitions", "1")
        watcher = self.device(nodes[0])
        watcher.subscribe("wills")
        fleet = self.fleet(nodes[1], [f"device-{number}" for number in range(400)], "wills", lambda it: it % 2 == 0)
        readers = [self.device(nodes[number % 3], f"reader-{number}", number > 0) for number in range(5)]
        members = [self.device(nodes[number % 3], f"member-{number}", number % 2 == 0) for number in range(4)]
        for reader in readers:
            reader.subscribe("+/count", 2)
        for member in members:
            for topic in ("live", "plain"):
                member.subscribe(f"$share/group/{topic}/count", 2)
        writers = [self.device(random.choice(nodes), f"writer-{number}", number == 1) for number in range(4)]
        with (self.counting(writers[0], "live/count", 2, pause_s=0.03) as live,
              self.counting(writers[1], "stored/count", 2, pause_s=0.03) as stored,
              self.counting(writers[2], "kept/count", 2, retain=True, pause_s=0.03) as kept,
              self.counting(writers[3], "plain/count", 1, pause_s=0.03) as plain):
            for node in (*nodes[1:], None):
                self.place(nodes, lambda node=node: node or random.choice(nodes))
            for _ in range(1500 if IS_LONG else 25):
                ask_to_lead(random.choice(nodes), random.randrange(256))
                time.sleep(0.2)
        wanted = {"live/count": len(live), "stored/count": len(stored), "kept/count": len(kept),
                  "plain/count": len(plain)}
        for reader in readers:
            reader.awaits(sum(wanted.values()))
            for topic, count in wanted.items():
                self.assertEqual(numbers(reader, topic), list(range(count)), topic)
        eventually(lambda: sum(len(member.messages) for member in members) >= len(live) + len(plain))
        for topic in ("live/count", "plain/count"):
            self.assertCountEqual([it for member in members for it in numbers(member, topic)], range(wanted[topic]))
        self.assertTrue(all(member.messages for member in members))
        late = self.device(nodes[2], "late", True)
        late.subscribe("kept/#")
        self.assertEqual(late.awaits(1), [str(len(kept) - 1)])
        self.assertEqual((fleet.ended, watcher.texts()), ([], []))
        self.assertFalse(any(each.has_ended for each in (*readers, *members, *writers)))

    def test_the_sessions_of_a_killed_leader_go_on_elsewhere(self):
        data_node, doomed, other = nodes = self.spread_cluster()
        self.place(nodes, lambda: doomed)
        self.offline(other, "away", "count")
        watcher, reader, writer = self.device(other), self.device(other, "reader", True), self.device(data_node)
        watcher.subscribe("wills")
        reader.subscribe("count", 2)
        writer.publish("state", "before", retain=True)
        names = {node: [f"device-{node.id}-{number}" for number in range(200)] for node in (doomed, other)}
        fleets = [self.fleet(node, names[node], "wills", lambda it: it % 2 == 0) for node in names]
        with self.counting(writer, "count", 2) as sent:
            reader.awaits(100)
            doomed.kill()
            self.assertCountEqual(watcher.awaits(200), names[doomed])
            reader.awaits(len(sent) + 100)
        for device in (reader, self.device(data_node, "away", True)):
            self.assertEqual(device.awaits(len(sent)), [str(number) for number in range(len(sent))])
        watcher.subscribe("state")
        self.assertEqual(watcher.awaits(201)[200:], ["before"])
        self.assertEqual(fleets[1].ended, [])

    def test_shared_subscriptions_outlive_the_data_node_and_their_members_leaders(self):
        data_node, leader, other = nodes = self.spread_cluster()
        self.offline(other, "member", "$share/crew/jobs")
        holder, rival, writer = self.device(other, "holder"), self.device(leader, "rival"), self.device(other)
        self.assertEqual(holder.subscribe("$exclusive/door"), 1)
        for number, change in enumerate((lambda: self.place(nodes, lambda: leader), data_node.kill)):
            change()
            writer.publish("jobs", number)
            writer.publish("door", number)
            self.assertEqual(rival.subscribe("$exclusive/door"), 128)
        self.assertEqual(self.device(leader, "member", True).awaits(2), ["0", "1"])
        self.assertEqual(holder.awaits(2), ["0", "1"])

    def test_a_member_that_ends_leaves_its_messages_to_one_of_another_leader(self):
        _, leader, other = nodes = self.spread_cluster()
        for name in ("first", "second"):
            self.offline(other, name, "$share/crew/jobs")
        shards = {each["client_id"]: each["shard"] for each in other.braid("session", "list")}
        for name, node in (("first", leader), ("second", other)):
            self.place(nodes, lambda node=node: node, [shards[name]])
        writer = self.device(leader)
        for number in range(10):
            writer.publish("jobs", number)
        self.assertEqual([each["waiting"] for each in leader.braid("session", "list")], [5, 5])
        self.assertEqual(request(other, "DELETE", "sessions/first")[0], 200)
        self.assertCountEqual(self.device(leader, "second", True).awaits(10), map(str, range(10)))

    def test_operators_see_the_sessions_of_all_leaders(self):
        nodes = self.spread_cluster()
        self.place(nodes, lambda: random.choice(nodes))
        names = [f"device-{number:03}" for number in range(150)]
        self.fleet(nodes[1], names, lasting=lambda _: True)
        _, first = request(nodes[2], "GET", "sessions?limit=100")
        _, second = request(nodes[2], "GET", f"sessions?limit=100&after={first['next']}")
        listed = first["sessions"] + second["sessions"]
        self.assertEqual(([each["client_id"] for each in listed], first["total"]), (names, len(names)))
        placed = leaders(nodes[0])
        self.assertEqual({placed[each["shard"]] for each in listed}, {node.id for node in nodes})
        self.assertTrue(all(each["connected"] for each in listed))
