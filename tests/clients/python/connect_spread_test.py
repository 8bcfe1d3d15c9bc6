# Braid, Apache-2.0.
"""Connectors and rules leave the leaders spread, and run wherever their shards are led."""
import json
import os
import pathlib
import random
import tempfile

from broker import HOST, eventually
from cluster_case import SECRET
from cluster_equal_nodes_test import EqualNodesCase
from cluster_state_shards_test import ask_to_lead
from connect_case import LONG, Connecting, Load, reading
from connect_runtime_case import Target
from secured import PASSWORD, Mqtt, basic, rule


class SpreadConnectors(Connecting, EqualNodesCase):
    def kafka(self):
        return {"bootstrap.servers": ",".join(f"{HOST}:{node.ports['kafka']}" for node in self.nodes), "log_level": 0,
                "retry.backoff.max.ms": 200, "reconnect.backoff.max.ms": 200}

    def shards_of(self, topic):
        return [each["shard"] for each in self.braid("topic", "describe", topic)["partitions"]]

    def try_to_move(self, shard):
        now = self.broker.tells("shard", "list")["shards"][shard]
        wanted = random.choice([each for each in now["replicas"] if each != now["leader"]])
        return ask_to_lead(next(node for node in self.nodes if node.id == wanted), shard)

    def test_six_nodes_stay_even_and_every_message_reaches_its_sink_after_moves_and_kills(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkdir(folder / "store")
        self.nodes = self.even_cluster(6, f"extensions.connect.files={folder}", "tier.upload_interval=1s",
                                       f"tier.stores=[{{name: cold, kind: directory, url: {folder}/store}}]")
        self.broker = self.nodes[0]
        self.topic("in", 6, **{"remote.storage.enable": "true", "local.retention.ms": "0"})
        copy = {"name": "copy", "sql": 'SELECT payload.n AS n FROM "in/#"',
                "actions": [{"publish": {"topic": "copies"}}]}
        self.braid("rule", "apply", "-", input=json.dumps(copy))
        targets = {f"out-{number}": Target(self) for number in range(8)}
        source = {"name": "lines", "type": "file-source", "files": "a.log", "to.topic": "lines"}
        self.apply({"connectors": [source, *(target.sink(name) for name, target in targets.items())]})
        self.await_even(self.nodes)
        self.assertGreater(len({self.wait_for(name, bool)["node"] for name in targets}), 1)

        def send(numbers):
            with open(folder / "a.log", "a") as file:
                file.write("".join(f"{n}\n" for n in numbers))
            self.produce("in", map(reading, numbers))

        load = Load(send, step=10, pause_s=0.1)
        self.addCleanup(load.ending.set)
        shards = [shard for topic in ("in", "__extension.connect", "__extension.rules")
                  for shard in self.shards_of(topic) if shard != 0]
        for step in range(100 if LONG else 12):
            before = load.count
            if step % 4 == 3:
                victim = random.choice(self.nodes)
                victim.kill()
                eventually(lambda it=before: load.failure or load.count > it + 10, timeout_s=90)
                self.start(victim)
                self.whole(*self.nodes, voters=5)
            else:
                eventually(lambda: self.try_to_move(random.choice(shards)))
                eventually(lambda it=before: load.failure or load.count > it + 10)
        count = load.end()

        for name, target in targets.items():
            self.drained(name)
            target.assert_whole_and_in_order(self, count)
        lines = self.records("lines", lambda got: got and int(got[-1].value()) == count - 1)
        self.assertEqual([int(each.value()) for each in lines], list(range(count)))
        self.assertEqual(len(self.records("in", count)), count)
        self.records("copies", lambda got: {json.loads(each.value())["n"] for each in got} == set(range(count)))

    def test_a_rule_counts_what_all_nodes_see_and_fails_where_it_does(self):
        self.nodes = self.formed()
        self.broker = self.nodes[0]
        half = {"name": "half", "sql": 'SELECT 100 div payload.n AS n FROM "in/#"',
                "actions": [{"publish": {"name": "out"}}]}
        self.braid("rule", "apply", "-", input=json.dumps(half))
        devices = [Mqtt(node.ports["mqtt"]) for node in self.nodes]
        for device in devices:
            device.publish("in/1", '{"n": 2}')
        self.assertEqual(self.braid("rule", "show", "half")["passed"], 3)
        for node, device in zip(self.nodes, devices, strict=True):
            for _ in range(3):
                device.publish("in/1", '{"n": 0}')
            self.assertTrue(self.http("GET", "/ext/rules/v1/rules")[1]["rules"][0]["failing"])
            eventually(lambda it=node: "the rule half is failing" in it.tries("health").stderr)
            device.publish("in/1", '{"n": 2}')
        self.assertEqual([self.braid("rule", "show", "half")[each] for each in ("failed", "failing")], [9, False])

    def test_a_webhook_on_another_node_heeds_the_rights_of_its_sender(self):
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        self.nodes = self.formed(SECRET, "security.authentication=required", f"security.admin_password={PASSWORD}",
                                 "extensions.connect.shards=1")
        self.broker = self.serving(*self.nodes)
        other = next(node for node in self.nodes if node is not self.broker)
        rules = [rule("allow user:shop write topic:orders"), rule("deny user:banned write topic:orders")]
        hook = {"name": "hook", "type": "webhook-source", "to.topic": "orders"}
        for path, body in (("/api/v1/users", {"name": "shop", "password": PASSWORD}),
                           ("/api/v1/users", {"name": "other", "password": PASSWORD}),
                           ("/api/v1/users", {"name": "banned", "password": PASSWORD, "roles": ["administrator"]}),
                           ("/api/v1/rules", {"add": rules}), ("/ext/connect/v1/apply", {"connectors": [hook]})):
            self.assertLess(self.http("POST", path, body, basic("admin"))[0], 300)
        self.braid("shard", "move", *self.shards_of("__extension.connect"), other.id, "--yes")
        eventually(lambda: self.braid("connect", "describe", "hook")["node"] == other.id)

        def post(user):
            return self.http("POST", "/in/connect/hook", "order", basic(user))[0]

        eventually(lambda: post("admin") == 200)
        self.assertEqual([post(user) for user in ("shop", "other", "banned")], [200, 403, 403])
