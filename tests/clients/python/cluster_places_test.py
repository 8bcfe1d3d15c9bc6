# Braid, Apache-2.0.
#
# Where the shards are: racks, roles, drained nodes, and what Kafka's tools wish.
import http.server
import json
import socket
import struct
import threading
import time

import confluent_kafka.admin
import paho.mqtt.client as paho

import kafka_requests
import kafka_telemetry
from broker import HOST, eventually
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel, drained, kafka_settings
from secured import Mqtt
from tls_case import PATIENCE_S, run

SERVER_SHUTTING_DOWN = 0x8B


class Places(ShardsCase):
    def node(self, number, *settings):
        return super().node(number, "cluster.spread_replicas=false", *settings)

    def shards(self, asked):
        return {each["id"]: each["shards"] for each in asked.tells("node", "list")["nodes"]
                if each["shards"] != "none"}

    def are_on(self, asked, leader, *followers):
        wanted = {leader.id: "leader", **{node.id: "in sync" for node in followers}}
        eventually(lambda: self.shards(asked) == wanted, lambda: self.shards(asked))

    def ask(self, node, request, version, **values):
        with socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S) as connection:
            return kafka_requests.ask(connection, request, version, **values)

    def test_a_drained_node_gives_up_all_that_another_can_take(self):
        one, two, three = nodes = self.formed("cluster.copy_bytes_per_second=4MiB", "storage.retention_check_interval=1h")
        values = [f"{number:0999}" for number in range(16_000)]
        self.fill(one, "kept", values)
        two.braid("node", "drain", one.id, "-y")
        leader = self.serving(two, three)
        self.are_on(two, leader, *set(nodes) - {leader})
        eventually(lambda: not one.leads() and one.listens("http") and one.probe("/readyz") == 503 and one.probe("/healthz") == 200)
        self.assertRaises(Exception, amqp_channel, one)

        began, four = time.monotonic(), self.joined(4)
        moving = lambda: self.ask(two, "ListPartitionReassignments", 0, name="kept", partition_indexes=[0]).topics
        move, = eventually(moving)[0].partitions
        self.assertEqual((sorted(move.replicas), move.adding_replicas, move.removing_replicas), ([1, 2, 3, 4], [4], [one.id]))
        kept_on = self.ask(two, "AlterPartitionReassignments", 0, name="kept", replicas=None)
        self.assertIn("automatically", kept_on.responses[0].partitions[0].error_message)
        eventually(lambda: four.figure("shard_copied_bytes_total") > 9_000_000, pause_s=0.1)
        four.kill()
        self.start(four)
        self.are_on(two, leader, four, *{two, three} - {leader})
        self.assertGreater(time.monotonic() - began, 3)
        self.assertLess(four.figure("shard_copied_bytes_total"), 14_000_000, "a copy goes on where it was broken off")
        eventually(lambda: two.braid("node", "status", one.id)["drain"] == "done")
        eventually(lambda: not moving())
        self.assertEqual(one.stop(), 0)
        self.assertLess(sum(path.stat().st_size for path in one.data.glob("journal/*/*.journal")), 3 << 20)
        self.start(one)
        two.braid("node", "undrain", one.id)
        eventually(lambda: one.probe("/readyz") == 200)
        self.only_with_what_it_has(four, [*nodes, four])
        self.assertEqual(self.records(four, "kept"), values)

    def test_metrics_and_min_insync_replicas_of_two_nodes_tell_when_the_second_is_gone(self):
        one, = self.start(self.node(1))
        two, = self.start(self.node(2, "cluster.join_token=" + one.braid("cluster", "join-token")["token"]))
        self.whole(one, two, voters=1)
        eventually(lambda: one.figure_of_shards("under_replicated") == 0)
        one.braid("topic", "create", "both", "--config", "min.insync.replicas=2")
        self.fill(one, "both", ["two"])
        two.kill()
        eventually(lambda: one.figure_of_shards("under_replicated") == 256 and one.status()["state"] == "degraded")
        refused = run("kcat", "-b", f"{HOST}:{one.ports['kafka']}", "-P", "-t", "both", "-X", "retries=0", input="one")
        self.assertIn("Not enough in-sync replicas", refused.stderr)
        self.fill(one, "both", ["leader"], "-X", "acks=1")
        self.start(two)
        self.fill(one, "both", ["again"])
        two.kill()
        one.braid("node", "remove", two.id, "-y")
        self.fill(one, "both", ["alone"])
        self.assertEqual(self.records(one, "both"), ["two", "leader", "again", "alone"])

    def test_a_copy_that_a_majority_waits_for_is_not_held_back(self):
        one, two, three = self.formed("cluster.copy_bytes_per_second=1MiB", "cluster.spread_leaders=false")
        three.kill()
        self.fill(one, "kept", ["x" * 500_000] * 240, "-p", 0)  # two minutes of that budget
        self.start(three)
        eventually(lambda: three.figure("shard_copied_bytes_total") > 2_000_000 and three.probe("/readyz") == 200)
        eventually(lambda: [node.probe("/readyz?in_sync") for node in (one, two, three)] == [200, 200, 503])
        two.kill()
        eventually(lambda: three.probe("/readyz?in_sync") == 200, timeout_s=40)
        self.fill(self.serving(one, three), "kept", ["more"], "-p", 0)

    def test_a_keeper_that_is_being_filled_does_not_keep_another_from_catching_up(self):
        settings = "cluster.copy_bytes_per_second=1MiB", "cluster.spread_leaders=false", "node.loops=1", "limits.memory_budget_bytes=64MiB"
        one, two, three = self.formed(*settings)
        one.braid("topic", "create", "kept", "--partitions", 8)
        for partition in range(8):
            self.fill(one, "kept", ["x" * 100_000] * 120, "-p", partition)
        self.whole(one, two, three)
        four, = self.start(self.node(4, self.seed_list, *settings))
        one.braid("node", "drain", three.id, "-y", "--no-wait")
        eventually(lambda: four.figure("shard_copied_bytes_total") > 2_000_000)
        two.kill()
        self.fill(one, "kept", ["x" * 100_000] * 60 + ["the last record"], "-p", 0)  # more than the history
        self.start(two)
        # It needs no snapshot transfer if the leader still has the entries.
        eventually(lambda: two.figure("shard_copied_bytes_total") > 5_000_000
                   or any(b"the last record" in path.read_bytes() for path in two.data.glob("journal/*/*.journal")),
                   timeout_s=30, pause_s=0.2)
        self.assertLess(four.figure("shard_copied_bytes_total"), 80_000_000)

    def test_a_node_with_a_new_disk_lets_no_other_go_before_it_has_all(self):
        one, _, three = self.formed("cluster.copy_bytes_per_second=2MiB")
        self.fill(one, "kept", ["x" * 100_000] * 80, "-p", 0)
        three.empty()
        self.start(three)
        eventually(lambda: three.probe("/readyz?in_sync") == 200)
        self.assertGreater(three.figure("shard_copied_bytes_total"), 8_000_000)

    def test_no_node_calls_the_cluster_healthy_while_an_emptied_one_has_nothing(self):
        one, two, three = self.formed("cluster.copy_bytes_per_second=2MiB", "cluster.spread_leaders=false")
        self.fill(one, "kept", ["x" * 100_000] * 80, "-p", 0)
        is_healthy = lambda: any((node.status() or {}).get("state") == "healthy" for node in (one, two))
        three.empty()
        eventually(lambda: not is_healthy(), pause_s=0.01)
        three.launch()  # sooner than the shards miss it
        eventually(is_healthy, pause_s=0.01)
        self.assertGreater(three.figure("shard_copied_bytes_total"), 8_000_000)

    def stops_in_order(self, move):
        """As at SIGTERM, for the data node's own clients. Those of other nodes stay."""
        one, two, three = nodes = self.formed()
        heir = lambda node: Mqtt(node.ports["mqtt"], client_id="heir", version=paho.MQTTv311, lasting=True)
        before = heir(one)
        before.subscribe("gone/#")
        before.close()
        devices = [Mqtt(node.ports["mqtt"], will=f"gone/{node.id}") for node in (one, three)]
        channel = amqp_channel(one)
        channel.queue_declare("passing", durable=True, auto_delete=True)
        channel.basic_consume("passing", lambda *_: None)
        channel.queue_declare("lasting", durable=True)

        move(*nodes)
        successor = self.serving(two, three)
        eventually(lambda: successor.probe("/readyz") == 200)
        eventually(lambda: [each["name"] for each in successor.get("/api/queues") or ()] == ["lasting"])
        behind = heir(successor)
        self.assertEqual(behind.next()[0], f"gone/{one.id}")
        self.assertEqual(devices[0].ends.get(timeout=PATIENCE_S), SERVER_SHUTTING_DOWN)
        devices[1].publish("gone/not")
        self.assertEqual(behind.next()[0], "gone/not")
        self.whole(*nodes)

    def test_a_data_node_that_is_drained_stops_in_order(self):
        self.stops_in_order(lambda one, two, _: two.braid("node", "drain", one.id, "-y"))

    def keeps_its_clients(self, move):
        one, two, three = nodes = self.formed()
        watcher = Mqtt(three.ports["mqtt"])
        watcher.subscribe("gone/#")
        device = Mqtt(one.ports["mqtt"], will="gone/device")
        channel = amqp_channel(one)
        channel.queue_declare("passing", durable=True, auto_delete=True)
        channel.basic_consume("passing", lambda *_: None)

        move(*nodes)
        self.serving(two, three)
        self.assertEqual(channel.queue_declare("passing", passive=True).method.consumer_count, 1)
        device.publish("gone/not")
        self.assertEqual(watcher.next()[0], "gone/not")
        self.whole(*nodes)

    def test_a_data_node_that_is_asked_for_a_transfer_keeps_its_clients(self):
        self.keeps_its_clients(lambda one, two, _: one.braid("partition", "transfer", two.id, "-y"))

    def test_a_data_node_keeps_its_clients_when_another_is_asked_for_a_transfer(self):
        self.keeps_its_clients(lambda _, two, three: two.braid("partition", "transfer", three.id, "-y"))

    def test_replicas_go_into_all_racks_and_are_as_many_as_is_set(self):
        one, two, three = nodes = self.formed("node.rack=a")
        four, five = self.joined(4, "node.rack=b"), self.joined(5, "node.rack=c")
        self.are_on(one, one, four, five)
        told = confluent_kafka.admin.AdminClient(kafka_settings([one]))
        eventually(lambda: sorted(each.rack for each in told.describe_cluster().result().nodes) == list("aaabc"))
        one.braid("settings", "set", "cluster.replicas", 5)
        self.are_on(one, *nodes, four, five)
        self.fill(one, "kept", ["five times"])
        for node in (one, four):
            node.kill()
        self.assertEqual(self.records(self.serving(two, three, five), "kept"), ["five", "times"])

    def test_kafkas_tools_move_all_partitions_and_their_leader(self):
        one, two, three = self.formed("cluster.copy_bytes_per_second=1MiB")
        one.braid("topic", "create", "moved", "--partitions", 2)
        self.fill(one, "along", [f"{number:0999}" for number in range(8000)])
        four, wish = self.joined(4), [4, two.id, one.id]
        Request = kafka_requests.MESSAGES["AlterPartitionReassignmentsRequest"]

        def reassign(*wishes):
            Topic = Request.fields["topics"].data_class
            places = [Topic.fields["partitions"].data_class(partition_index=at, replicas=each) for at, each in enumerate(wishes)]
            with socket.create_connection((HOST, three.ports["kafka"]), PATIENCE_S) as connection:
                answer = kafka_requests.exchange(connection, "AlterPartitionReassignments", 0, Request(topics=[Topic(name="moved", partitions=places)]))
            return [each.error_code for each in answer.responses[0].partitions]

        self.assertEqual([reassign(wish, [4, three.id, one.id]), reassign(wish[:2]), reassign([4, 5, 6]), reassign(None)], [[39, 39], [39], [39], [85]])
        self.assertEqual([reassign(wish, wish[::-1]), reassign([4, three.id, one.id]), reassign(wish)], [[0, 0], [60], [0]])
        moving = lambda: {topic.name: topic.partitions[0] for topic in self.ask(two, "ListPartitionReassignments", 0, topics=None).topics}
        along = moving()["along"]
        self.assertEqual((along.replicas, along.adding_replicas, along.removing_replicas), ([*wish, three.id], [4], [three.id]))
        eventually(lambda: not moving())
        self.are_on(two, one, two, four)
        places = lambda: [(each.leader_id, each.replica_nodes) for each in self.ask(two, "Metadata", 9, name="moved").topics[0].partitions]
        eventually(lambda: places() == [(4, wish), (one.id, wish[::-1])] and min(node.figure_of_shards("led") for node in (two, four)) > 35, places)
        self.assertEqual(reassign([two.id, 4, one.id], wish), [0, 0])
        eventually(lambda: places() == [(two.id, [two.id, 4, one.id]), (4, wish)], places)
        elect = lambda topic="along": kafka_requests.found(self.ask(two, "ElectLeaders", 2, topic=topic, partitions=[0]), "error_code")
        self.assertEqual(elect("moved"), [0, 84])
        two.braid("settings", "set", "cluster.spread_leaders", "false")
        eventually(lambda: kafka_requests.found(self.ask(two, "Metadata", 9, name="along"), "leader_id") == [one.id])
        self.assertEqual(elect(), [0, 0])
        self.assertEqual(len(self.records(self.serving(four), "along")), 8000)
        eventually(lambda: elect() == [0, 84])
        self.assertEqual(kafka_requests.found(self.ask(two, "Metadata", 9, name="along"), "leader_id"), [four.id])
        self.whole(one, two, three, four)
        self.ask(two, "AlterPartitionReassignments", 0, name="along", partition_index=0, replicas=wish[::-1])
        self.assertEqual(elect(), [0, 0])
        self.serving(one)
        self.whole(one, two, three, four)

        with socket.create_connection((HOST, two.ports["kafka"]), PATIENCE_S) as connection:
            unregister = lambda number: struct.unpack_from(">h", kafka_telemetry.exchange(connection, 64, struct.pack(">i", number)))[0]
            self.assertEqual([unregister(9), unregister(three.id)], [102, 0])
        three.ends_with("was removed from the cluster")

    def test_a_keeper_that_is_being_filled_is_a_replica_that_is_not_in_sync(self):
        one, two, three = self.formed("cluster.copy_bytes_per_second=1MiB")
        self.fill(one, "bulky", ["x" * 100_000] * 200)
        three.empty()
        self.start(three)
        eventually(lambda: three.figure("shard_copied_bytes_total") > 3 << 20)
        told, = self.ask(two, "Metadata", 9, name="bulky").topics[0].partitions
        self.assertEqual((sorted(told.replica_nodes), set(told.isr_nodes)), ([1, 2, 3], {one.id, two.id}))
        self.assertGreater(sum(kafka_requests.found(self.ask(three, "DescribeLogDirs", 2, topics=None), "partition_size")), 1 << 20)
        self.assertRegex(one.open("/metrics/compat?as=kafka_exporter").read().decode(), 'under_replicated_partition{.*"bulky".*} 1')

    def test_commands_move_all_partitions_and_their_leader(self):
        one, two, three = self.formed("node.rack=a")
        self.fill(one, "along", ["kept"])
        produce = lambda node: self.ask(node, "Produce", 10, name="hinted", index=0, acks=-1, timeout_ms=5000, records=kafka_requests.batch(), transactional_id=None)
        one.braid("topic", "create", "hinted")
        self.assertEqual({hint.rack for node in (one, two, three) for hint in produce(node).node_endpoints or []}, {"a"})
        pump = Mqtt(three.ports["mqtt"], client_id="pump")
        listed, = two.braid("client", "list", "--search", "pump")
        self.assertIn("3 replicas", two.tries("partition", "move", one.id, two.id).stderr)
        one.braid("partition", "transfer", two.id)
        self.serving(two)
        self.assertEqual(self.shards(one)[two.id], "leader")
        two.braid("client", "kick", listed["id"])
        pump.ends.get(timeout=PATIENCE_S)

        self.are_on(two, two, one, three)
        two.braid("partition", "move", one.id, two.id, three.id)
        four = self.joined(4, "node.rack=b")
        self.assertEqual((four.braid("cluster", "status")["wished"], four.id in self.shards(two)), ([one.id, two.id, three.id], False))
        self.assertIn("moved to other nodes", two.tries("partition", "transfer", four.id).stderr)
        three.braid("cluster", "rebalance")
        eventually(lambda: self.shards(two).get(four.id) == "in sync" and len(self.shards(two)) == 3)
        four.braid("partition", "move", four.id, three.id, one.id)
        self.assertEqual(set(self.shards(four)), {one.id, three.id, four.id})
        self.assertEqual(self.records(self.serving(one, three, four), "along"), ["kept"])

    def against(self, respond, *words):
        """Runs a command against an admin port that answers with the status and the body of `respond(method, path)`."""
        class Port(http.server.BaseHTTPRequestHandler):
            def answer(self):
                self.rfile.read(int(self.headers["Content-Length"] or 0))
                status, said = respond(self.command, self.path)
                body = json.dumps(said).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("Connection", "close")
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = answer

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer((HOST, 0), Port))
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.shutdown)
        return run(self.node(1).binary, *words, "-y", "--timeout", "10s", "--broker", f"{HOST}:{server.server_port}")

    def test_a_move_outlasts_the_new_start_of_the_node_that_is_asked(self):
        asked = []

        def gives_up_the_first_of_each(method, _):
            asked.append(method)
            return 200 if asked.count(method) > 1 else 504, {"nodes": [{"id": 4, "shards": "leader"}]}

        done = self.against(gives_up_the_first_of_each, "partition", "move", "4")
        self.assertEqual((done.returncode, asked), (0, ["PUT", "PUT", "GET", "GET"]), done.stderr)

    def test_a_command_waits_only_for_what_may_still_come(self):
        def cluster(state="healthy", leader=1, drain="no", wished=(), ids=(1, 2, 3)):
            nodes = [{"id": each, "shards": "leader" if each == leader else "in sync", "drain": drain if each == 3 else "no"} for each in ids]
            return {"state": state, "asked": 3, "wished": wished, "nodes": nodes}

        drain, move, transfer = ("node", "drain", "3"), ("partition", "move", "1", "2", "4"), ("partition", "transfer", "2")
        for words, code, *states in (
                (drain, 1, cluster(drain="under way"), cluster()),
                (drain, 4, cluster(drain="under way"), cluster(ids=(1, 2))),
                (drain, 4, {**cluster(), "nodes": [{"id": 3, "role": "leaving", "drain": "no"}]}),
                (drain, 0, cluster("waiting", ids=()), cluster("no majority"), cluster(drain="done")),
                (move, 1, cluster(wished=(1, 2, 4)), cluster("degraded")),
                (move, 1, cluster(wished=(1, 3, 4))),
                (move, 0, cluster("waiting"), cluster(wished=(2, 1, 4)), cluster(ids=(1, 2, 4))),
                (transfer, 1, cluster(), cluster(leader=3)),
                (transfer, 0, cluster("waiting", leader=3), cluster(), cluster(leader=2, drain="done"))):
            def respond(method, path):
                if path != "/api/v1/cluster":
                    return 503 if path == "/readyz" else 200, {}
                return 200, states.pop(0) if len(states) > 1 else states[0]

            with self.subTest(words=words, code=code):
                done = self.against(respond, *words)
                self.assertEqual((done.returncode, len(states)), (code, 1), done.stderr)

    def test_recover_says_when_a_node_lacks_the_messages(self):
        one, two, three = self.formed()
        four = self.joined(4)
        self.are_on(four, one, two, three)
        self.are_on(two, one, two, three)
        for node in (four, two, three, one):  # so that none of those asked hears of another's end
            node.kill()
        warning = "lost, because no survivor has them: 256 shards (0-255)"
        self.assertIn(warning, four.on_data("cluster", "recover").stdout)
        done = four.on_data("cluster", "recover", "--force")
        self.assertEqual((done.returncode, warning in done.stdout), (0, True), done.stderr)
        for keeper in (one, two):
            self.assertNotIn("no survivor", keeper.on_data("cluster", "recover").stdout)

    def test_one_broker_three_journals_and_three_that_vote(self):
        voters = self.seeds("node.roles=meta", "node.loops=1")
        keepers = [self.node(number, self.seed_list, "node.roles=journal", "node.loops=1") for number in (4, 5, 6)]
        broker = self.node(7, self.seed_list, "node.roles=broker", "node.loops=1")
        self.whole(*self.start(*voters, *keepers, broker))
        leader = self.serving(*keepers)
        self.are_on(broker, leader, *set(keepers) - {leader})
        self.assertEqual([each["id"] for each in broker.braid("node", "list")["nodes"] if each["role"] != "learner"], [1, 2, 3])
        self.assertEqual([[node.listens(name) for name in ("mqtt", "kafka")] for node in (voters[0], leader)], [[False, False], [False, True]])
        self.assertIn("point --broker at a node with the role broker", voters[0].tries("quota", "list").stderr)
        channel = amqp_channel(broker)
        channel.queue_declare("work", durable=True)
        channel.basic_publish("", "work", "kept", PERSISTENT)
        self.fill(broker, "plant", ["kafka"])
        for node in (leader, voters[0]):
            node.kill()
        self.serving(*keepers)
        Mqtt(broker.ports["mqtt"]).publish("plant/pump", "mqtt")
        self.assertEqual((drained(amqp_channel(broker), "work"), self.records(broker, "plant")), (["kept"], ["kafka", "mqtt"]))
        self.assertIn("braid_shards_followed 0\n", broker.metrics())
        self.assertIn("too few nodes are reachable", broker.tries("node", "remove", voters[1].id).stderr, "no other can take its vote")
