# Braid, Apache-2.0.
#
# What every connector does with messages: sinks and sources, on one node and in a cluster.
import contextlib
import json
import pathlib
import re
import signal
import tempfile
import time
import unittest

import confluent_kafka

from broker import HOST, eventually
from cluster_case import ClusterCase
from connect_case import LONG, PATIENCE_S, Connecting, Load, reading
from connect_runtime_case import Line, RuntimeCase, Target
from secured import Mqtt
from tls_case import OPTIMIZED


class Sinks(RuntimeCase):
    def test_nothing_is_lost_or_out_of_order_while_the_target_fails_and_the_broker_is_killed(self):
        self.start()
        self.topic("in", 4)
        self.apply(self.target.sink(tasks=2))
        load = Load(lambda numbers: self.produce("in", map(reading, numbers)))
        self.wait_for("out", lambda it: it["messages"] > 200)
        self.target.status = 500
        failing = self.wait_for("out", lambda it: it["lag"] > 300 and [each["state"] for each in it["tasks"]] == ["retrying"] * 2)
        self.assertIn("500", failing["error"])
        self.assertEqual(self.metric("failing"), 2)
        self.target.status = 200
        self.wait_for("out", lambda it: it["state"] == "running" and it["messages"] > failing["messages"])
        self.assertRegex(self.logs("out"), r"will try again: .*500(.|\n)*goes on")
        self.broker.restart(by_force=True)
        self.wait_for("out", lambda it: it["messages"] > 200)
        count = load.end()
        self.drained("out")
        self.target.assert_whole_and_in_order(self, count)
        self.assertLess(len(self.target.lines()), count + 4 * 1000)
        for batch in self.target.batches:
            self.assertEqual(len({line.partition for line in batch}), 1)

    def test_batches_end_by_count_by_bytes_and_by_time(self):
        self.start()
        self.topic("in")
        self.produce("in", ["0123456789"] * 25)
        for more, sizes in (({"batch.count": 10, "batch.time": "1h"}, [10, 10]), ({"batch.bytes": "70B", "batch.time": "1h"}, [7, 7, 7]),
                            ({"batch.count": 10, "batch.time": "300ms"}, [10, 10, 5])):
            self.target.batches.clear()
            self.apply(self.target.sink(**more))
            self.wait_for("out", lambda it: it["lag"] == 25 - sum(sizes))
            self.braid("connect", "delete", "out")
            self.assertEqual(list(map(len, self.target.batches)), sizes)
        eventually(lambda: self.metric("lag") is None)

    def test_tasks_write_side_by_side_and_hanging_ones_hold_nothing_up(self):
        self.start("extensions.connect.memory=4MiB")
        self.topic("in", 8)
        self.target.answers.clear()
        self.apply(self.target.sink(tasks=8, timeout="1h", **{"batch.bytes": "100KiB"}))
        self.produce("in", [(str(n), "x" * 10_000) for n in range(6000)])
        eventually(lambda: self.target.waiting == 8)
        other = Target(self)
        self.topic("other")
        self.produce("other", ["passes"])
        self.drained(self.apply(other.sink("second", **{"from.topics": "other"})))
        self.assertEqual((other.values(), self.status("out")["lag"]), (["passes"], 6000))
        self.assertEqual(self.broker.stop(), 0)

    def test_a_task_without_room_writes_early_and_holds_no_more(self):
        self.start("extensions.connect.memory=2MiB")
        self.topic("in")
        self.produce("in", ["x" * 10_000] * 3000)
        self.apply(self.target.sink(most_bytes="1GiB", **{"batch.bytes": "1GiB", "batch.count": 100_000, "batch.time": "1h"}))
        self.wait_for("out", lambda it: it["lag"] < 500)
        self.assertLess(max(map(len, self.target.batches)), 500)

    def test_dead_letters_have_their_reason_and_a_way_back(self):
        self.start()
        self.topic("in")
        self.apply(self.target.sink())
        self.produce("in", ["a", ("k", "poison 1", {"h": "v"}), "b", "poison 2"])
        self.drained("out")
        letter = self.records("connect-dead-out", 2)[0]
        headers = {name: value.decode() for name, value in letter.headers()}
        self.assertEqual((letter.key(), letter.value(), headers["h"], headers["dead-topic"], headers["dead-offset"]),
                         (b"k", b"poison 1", "v", "in", "1"))
        self.assertIn("400", headers["dead-reason"])
        self.assertEqual([(each["offset"], each["value"]) for each in self.braid("connect", "letters", "out")], [(1, "poison 1"), (3, "poison 2")])
        self.target.poison = "poison 2"
        self.braid("connect", "replay", "out")
        self.assertEqual([value for value, _ in self.dead_letters("out", 3)], [b"poison 1", b"poison 2", b"poison 2"])
        self.drained("out")
        self.assertEqual(self.target.lines()[2:], [Line("in", 0, 1, "k", "poison 1")])
        self.assertEqual((self.metric("dead_letters_total"), self.metric("messages_total")), (3, 3))
        self.braid("connect", "discard", "out")
        self.assertEqual(self.braid("connect", "letters", "out"), [])

        self.braid("topic", "alter", "connect-dead-out", "--config", "max.message.bytes=5000")
        self.produce("in", ["poison 2" + "x" * 5000])
        self.drained("out")
        self.assertIn("dead-omitted", dict(self.records("connect-dead-out", 1)[0].headers()))

    def test_dead_letters_that_wait_for_their_replay_are_not_discarded(self):
        self.start()
        self.topic("in")
        self.produce("in", ["poison"])
        self.drained(self.apply(self.target.sink()))
        self.target.poison = "none"
        for verb in ("pause", "replay"):
            self.braid("connect", verb, "out")
        self.assertIn("still being replayed", self.tries("connect", "discard", "out", "--yes").stderr)
        self.braid("connect", "resume", "out")
        self.drained("out")
        self.braid("connect", "discard", "out")
        self.assertEqual(len(self.target.lines()), 1)

    def test_dead_letters_of_another_connector_are_not_discarded(self):
        self.start()
        self.topic("in")
        self.produce("in", ["poison"])
        for name in ("out", "other"):
            self.drained(self.apply(self.target.sink(name, dead_letters="shared")))
        self.assertIn("the dead letters of other", self.tries("connect", "discard", "out", "--yes").stderr)
        eventually(lambda: len(self.braid("connect", "letters", "other")) == 2)  # behind the commit's marker

    def test_pause_reset_and_resume_outlive_a_restart(self):
        self.start()
        self.topic("in")
        began_s = int(time.time()) - 3600
        for n in range(5):
            self.produce("in", [str(n)], timestamp=1000 * (began_s + 60 * n))
        self.apply(self.target.sink(**{"from.start": "latest"}))
        self.braid("connect", "pause", "out")
        self.produce("in", ["5"])
        self.broker.restart(by_force=False)
        self.wait_for("out", lambda it: (it["state"], it["lag"]) == ("paused", 1))
        eventually(lambda: self.metric("lag") == 1)
        self.braid("connect", "resume", "out")
        self.drained("out")
        for to, again in (("latest", "5"), ("earliest", "012345"), ("4", "45"), (time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(began_s + 150)), "345")):
            self.braid("connect", "reset", "out", "--to", to)
            self.drained("out")
            self.assertEqual("".join(self.target.values()), again)
            self.target.batches.clear()
        for wrong, says in ((["--to", "99"], "ends at 6"), (["--to", "soon"], "to earliest"), (["--to", "0", "--topic", "x"], "no such topic")):
            self.assertIn(says, self.tries("connect", "reset", "out", *wrong).stderr)
        self.assertEqual(self.tries("connect", "pause", "nobody").returncode, 4)
        time.sleep(3.5)  # the time that a change gives its tasks does not end their successors
        self.assertEqual(self.status("out")["state"], "running")

    def test_right_behind_a_start_no_connector_is_said_to_have_no_offsets(self):
        self.start("extensions.connect.shards=1")
        self.topic("in")
        self.produce("in", ["0"])
        for name in [f"a{n}" for n in range(100)] + ["out"]:
            self.apply(self.target.sink(name, **{"from.start": "latest"}))
        self.braid("connect", "pause", "out")
        def offsets():
            with contextlib.suppress(OSError):
                status, answer = self.http("GET", "/ext/connect/connectors/out/offsets")
                return status == 200 and answer
        settled = offsets()
        self.assertEqual(len(settled["offsets"]), 1)
        for _ in range(6):
            self.broker.kill()
            self.broker.launch()
            self.assertEqual(eventually(offsets, pause_s=0), settled)
        self.broker.wait_until(self.broker.is_ready)

    def test_it_reads_names_patterns_its_inbox_and_only_what_is_committed(self):
        self.start("routes=[{filter: plant/+/heat, topic: heat}]")
        self.apply(self.target.sink(**{"from.topics": "in", "from.pattern": "log-.*", "from.names": ["sensors/+/t", "plant/#"]}))
        self.assertRegex(str(self.status("out")["notes"]), "no topic in.*no topic stores sensors/")
        for topic in ("in", "log-a", "blog-a", "sensors", "heat", "connect-in-out"):
            self.topic(topic)
            self.produce(topic, [topic])
        for name in ("sensors/7/t", "sensors/7/h", "plant/1/heat"):
            self.publish(name, [name])
        producer = confluent_kafka.Producer(self.kafka() | {"transactional.id": "t"})
        producer.init_transactions(PATIENCE_S)
        for value, end in (("committed", producer.commit_transaction), ("aborted", producer.abort_transaction)):
            producer.begin_transaction()
            producer.produce("in", value)
            producer.flush()
            end(PATIENCE_S)
        eventually(lambda: "committed" in self.target.values())
        self.wait_for("out", lambda it: any((each["topic"], each["position"]) == ("in", 5) for each in it["positions"]))  # behind both markers
        self.drained("out")
        self.assertCountEqual(self.target.values(), ["in", "log-a", "connect-in-out", "sensors/7/t", "plant/1/heat", "committed"])
        changes_of_state = lambda: sum(each["end"] for each in self.http("GET", "/api/v1/topics/__extension.connect")[1]["partitions"])
        before = changes_of_state()
        self.http("DELETE", "/api/v1/topics/log-a")
        eventually(lambda: changes_of_state() > before, "the end of its position")
        self.assertEqual(self.status("out")["lag"], 0)  # the others stay
        self.http("DELETE", "/api/v1/topics/in")
        self.topic("in", 2)
        self.produce("in", ["anew"], partition=0)
        eventually(lambda: "anew" in self.target.values())

    def test_it_follows_a_route_and_leaves_nothing_behind_in_the_former_topic(self):
        self.start()
        route_to = lambda topic: self.braid("settings", "set", "routes", json.dumps([{"filter": "dev/#", "topic": topic}]))
        for topic in "first", "second":
            self.topic(topic)
        self.apply(self.target.sink(**{"from.names": "dev/#"}))
        route_to("first")
        self.publish("dev/1", ["at once"])
        self.wait_for("out", lambda it: any(each["position"] == 1 for each in it["positions"]))
        self.target.status = 503
        self.publish("dev/1", ["behind"])
        route_to("second")
        self.publish("dev/1", ["elsewhere"])
        self.broker.restart(by_force=True)
        self.target.status = 200
        eventually(lambda: set(self.target.values()) == {"at once", "behind", "elsewhere"}, self.target.values)

    def test_filter_and_transform_and_what_retention_has_taken(self):
        self.start()
        self.topic("in")
        self.apply(self.target.sink(filter="payload.t > 30", transform="${key} is ${payload.t div payload.by}"))
        self.produce("in", [("a", '{"t": 20}'), ("b", '{"t": 80, "by": 2}'), ("c", '{"t": 80, "by": 0}'), ("d", None)])
        status = self.drained("out")
        self.assertEqual((self.target.values(), status["filtered"], status["dead_letters"]), (["b is 40"], 2, 1))
        self.braid("connect", "pause", "out")
        self.produce("in", ["gone"] * 3)
        self.braid("topic", "trim", "in", "--before", "end")
        self.produce("in", ["{}"])
        self.braid("connect", "resume", "out")
        self.assertEqual(self.drained("out")["missed"], 3)

    def test_what_is_deleted_is_missed_from_its_creation_on_and_not_before(self):
        self.start()
        self.topic("in")
        self.produce("in", ["before"])
        self.braid("topic", "trim", "in", "--before", "end")
        self.assertEqual(self.http("PUT", "/ext/connect/v1/connectors/out?state=paused", self.target.sink(**{"from.topics": "in,later"}))[0], 201)
        self.topic("later")
        for topic in ("in", "later"):
            self.produce(topic, ["gone"] * 2)
            self.braid("topic", "trim", topic, "--before", "end")
        self.assertIn("4 offsets were deleted", str(self.status("out")["notes"]))
        self.braid("connect", "resume", "out")
        self.wait_for("out", lambda it: (it["missed"], it["notes"]) == (4, []))

    def test_it_stops_before_a_batch_that_inflates_to_too_much(self):
        self.start()
        self.topic("in", **{"max.message.bytes": "50000"})
        producer = confluent_kafka.Producer(self.kafka() | {"compression.type": "gzip", "message.max.bytes": 3_000_000})
        for value in ("a", "x" * 1_500_000, "bc"):
            producer.produce("in", value)
            self.assertEqual(producer.flush(PATIENCE_S), 0)
        self.apply(self.target.sink())
        self.assertEqual(self.wait_for("out", lambda it: it["lag"] == 0 or it["lag"] == 2 and "max.message.bytes" in it["error"])["lag"], 2)
        self.braid("topic", "alter", "in", "--config", "max.message.bytes=200000")
        self.drained("out")
        self.assertEqual(list(map(len, self.target.values())), [1, 1_500_000, 2])

    def test_a_log_that_has_lost_its_end_is_read_again(self):
        self.start()
        self.topic("in", durability="memory")
        self.apply(self.target.sink())
        self.produce("in", ["a", "b", "c"])
        self.drained("out")
        self.broker.restart(by_force=True)
        self.await_connect()
        self.assertLess(self.http("POST", "/api/v1/topics/in/messages", {"value": "d"})[0], 300)
        eventually(lambda: "d" in self.target.values(), lambda: self.status("out"))

    def test_so_is_one_that_has_grown_past_the_position_since(self):
        self.start()
        self.topic("in", durability="memory")
        self.produce("in", ["a", "b"])
        self.drained(self.apply(self.target.sink()))
        for since in ("cde", "fg"):  # past it, and up to the last record that it has read
            self.braid("connect", "pause", "out")
            self.broker.restart(by_force=True)
            self.await_connect()
            self.publish("in", since)
            self.braid("connect", "resume", "out")
            eventually(lambda: since[-1] in self.target.values())
            self.wait_for("out", lambda it: it["messages"] > 0 and it["lag"] == 0)
        self.braid("connect", "restart", "out")  # which finds nothing amiss
        self.publish("in", ["h"])
        self.drained("out")
        self.assertEqual("".join(self.target.values()), "abcdefgh")

    @unittest.skipUnless(OPTIMIZED, "measured in an optimized build")
    def test_no_handler_is_long_with_many_partitions_and_records(self):
        self.start()
        self.topic("in", 200)
        count = 1_000_000 if LONG else 100_000
        self.produce("in", ((str(n), "poison" if n % 4 == 0 else "fine") for n in range(count)))
        long_handlers = lambda: re.findall(r'braid_loop_long_handlers_total{clock="cpu".* [1-9]\d*', self.http("GET", "/metrics")[1])
        before = long_handlers()
        self.apply(self.target.sink(tasks=2, hold_after=0, filter="payload = 'fine' AND offset % 100 = 0 OR payload = 'poison' AND 1 div 0 = 1"))
        self.assertEqual(self.drained("out")["dead_letters"], count // 4)
        self.apply(self.tail(**{"to.topic": "lines", "to.partitions": 8, "batch.count": 5000}))
        self.write(range(count))
        self.wait_for("lines", lambda it: it["messages"] == count)
        self.assertEqual(long_handlers(), before)


class Sources(RuntimeCase):
    def test_each_line_is_stored_once_over_a_crash(self):
        self.start()
        self.apply(self.tail(**{"to.topic": "lines", "batch.count": 100}))
        self.write(range(30_000))
        self.wait_for("lines", lambda it: it["messages"] > 0)
        self.broker.restart(by_force=True)
        self.write(["end"])
        values = [each.value().decode() for each in self.records("lines", lambda got: got and got[-1].value() == b"end")]
        self.assertEqual(values, [*map(str, range(30_000)), "end"])
        self.await_connect()
        self.braid("connect", "reset", "lines", "--to", "earliest")
        self.records("lines", 60_002)

    def test_names_are_published_whether_a_topic_stores_them_or_not(self):
        self.start()
        self.topic("kept")
        device = Mqtt(self.broker.ports["mqtt"])
        self.addCleanup(device.close)
        device.subscribe("+/+")
        self.apply(self.tail(transform="${payload.v}", **{"to.name": "${payload.to}"}))
        self.write(json.dumps({"to": to, "v": v}) for to, v in (("kept/7", 1), ("live/7", 2), ("no/#", 3)))
        self.assertCountEqual([device.next(), device.next()], [("kept/7", "1"), ("live/7", "2")])
        self.assertEqual([(each.key(), each.value()) for each in self.records("kept", 1)], [(b"kept/7", b"1")])
        self.assertIn("not a valid MQTT topic", self.dead_letters("lines", 1)[0][1])
        self.apply(self.tail(transform="${payload.v}", **{"to.name": "kept/mended"}))
        self.braid("connect", "replay", "lines")
        self.assertEqual(device.next(), ("kept/mended", "3"))

    def test_what_a_topic_never_takes_is_a_dead_letter(self):
        self.start()
        schema = {"schemaType": "JSON", "schema": json.dumps({"type": "object", "required": ["n"]})}
        self.assertEqual(self.http("POST", "/subjects/lines-value/versions", schema)[0], 200)
        self.topic("lines", 1, **{"max.message.bytes": "2000", "confluent.value.schema.validation": "true", "schema.payload.format": "bare"})
        self.apply(self.tail(**{"to.topic": "lines"}))
        self.write(['{"n": 1}', "{}", '{"n": 2}', json.dumps({"n": "x" * 3000}), '{"n": 3}'])
        self.assertEqual([json.loads(each.value())["n"] for each in self.records("lines", 3)], [1, 2, 3])
        self.assertRegex(str([reason for _, reason in self.dead_letters("lines", 2)]), "schema.*too large")

    def test_the_lines_behind_a_refused_one_are_one_transaction_again(self):
        self.start()
        schema = {"schemaType": "JSON", "schema": json.dumps({"type": "object", "required": ["n"]})}
        self.assertEqual(self.http("POST", "/subjects/lines-value/versions", schema)[0], 200)
        self.topic("lines", 1, **{"confluent.value.schema.validation": "true", "schema.payload.format": "bare"})
        self.apply(self.tail(**{"to.topic": "lines"}))
        self.write(["{}"])
        self.dead_letters("lines", 1)
        self.write(['{"n": 1}'] * 20)
        self.assertEqual([each.offset() for each in self.records("lines", 20)], list(range(20)))  # a marker would take one

    def test_what_not_even_a_dead_letter_can_hold_is_not_acknowledged(self):
        self.start("topic_defaults.max_message_bytes=2KiB")
        self.apply({"name": "hook", "type": "webhook-source", "to.topic": "calls"})
        self.assertEqual([self.http("POST", "/in/connect/hook", each)[0] for each in ("x" * 3000, "small")], [413, 200])
        self.apply(self.tail(**{"to.topic": "lines"}))
        self.write(["x" * 3000, "small"])
        self.wait_for("lines", lambda it: "raise max.message.bytes" in it["error"])
        self.braid("topic", "alter", "lines", "--config", "max.message.bytes=5000")
        self.assertEqual([len(each.value()) for each in self.records("lines", 2)], [3000, 5])

    def test_a_replay_of_discarded_letters_holds_nothing_up(self):
        self.start()
        self.apply(self.tail(**{"to.topic": "${payload}"}))
        self.write(["no name"])
        self.dead_letters("lines", 1)
        self.braid("connect", "discard", "lines")
        self.braid("connect", "replay", "lines")
        self.write(["behind"])
        self.records("behind", 1)

    def test_no_client_takes_the_transactional_id_of_a_shard(self):
        self.start()
        with self.assertRaisesRegex(confluent_kafka.KafkaException, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"):
            confluent_kafka.Producer(self.kafka() | {"transactional.id": "__extension.connect.0"}).init_transactions(PATIENCE_S)


class Cluster(Connecting, ClusterCase):
    def test_connectors_move_with_their_shards_and_lose_nothing(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        target, nodes = Target(self), self.formed(f"extensions.connect.files={folder}")
        self.broker = next(node for node in nodes if not node.leads())
        self.kafka = lambda: {"bootstrap.servers": ",".join(f"{HOST}:{node.ports['kafka']}" for node in nodes), "log_level": 0}
        self.topic("in", 4)
        source = {"name": "lines", "type": "file-source", "files": "a.log", "to.topic": "lines"}
        eventually(lambda: self.post_file("apply", {"connectors": [target.sink(tasks=2), source]})[0] == 200)

        def send(numbers):
            with open(folder / "a.log", "a") as file:
                file.write("".join(f"{n}\n" for n in numbers))
            self.produce("in", map(reading, numbers))

        load = Load(send)
        self.wait_for("out", lambda it: it["messages"] > 500)
        self.wait_for("lines", lambda it: it["messages"] > 0)
        leader = next(node for node in nodes if node.id == self.status("out")["node"])
        leader.kill()
        self.broker = self.serving(*(node for node in nodes if node is not leader))
        self.wait_for("out", lambda it: it["node"] != leader.id and it["messages"] > 500)
        count = load.end()
        self.drained("out")
        target.assert_whole_and_in_order(self, count)
        lines = self.records("lines", lambda got: got and int(got[-1].value()) == count - 1)
        self.assertEqual([int(each.value()) for each in lines], list(range(count)))

    def test_a_node_that_wakes_up_deposed_begins_no_write(self):
        target, nodes = Target(self), self.formed()
        self.broker = self.serving(*nodes)
        self.topic("in", 2)
        self.produce("in", map(reading, range(100)))
        target.answers.clear()
        eventually(lambda: self.post_file("apply", target.sink(timeout="5m"))[0] == 200)
        eventually(lambda: target.waiting)  # the batch of one partition; that of the other is next
        old = next(node for node in nodes if node.id == self.status("out")["node"])
        old.freeze()
        target.answers.set()
        self.broker = self.serving(*(node for node in nodes if node is not old))
        self.drained("out")
        requests_before = target.waiting
        old.process.send_signal(signal.SIGCONT)
        self.whole(*nodes)
        self.assertEqual(target.waiting, requests_before)
