# Braid, Apache-2.0.
#
# What every connector has, shown with a web server that can be told to refuse, to fail and to hang, and with a file that
# grows.
import collections
import contextlib
import http.server
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import time
import unittest

import confluent_kafka
import requests
from kafka_connect import KafkaConnect

from broker import HOST, eventually
from cluster_case import ClusterCase
from connect_case import EXAMPLES, LONG, PATIENCE_S, ConnectCase, Connecting, Load, reading
from secured import PASSWORD, Mqtt, basic, rule
from tls_case import OPTIMIZED

Line = collections.namedtuple("Line", "topic partition offset key value")


class Target(http.server.ThreadingHTTPServer):
    """Keeps the lines of each request. It refuses one that has `poison` in it, and fails while `status` says so."""

    def __init__(self, case):
        super().__init__((HOST, 0), self.Handler)
        self.batches, self.status, self.poison, self.token, self.waiting = [], 200, "poison", None, 0
        self.answers = threading.Event()
        self.answers.set()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        for each in (self.server_close, self.shutdown, self.answers.set):
            case.addCleanup(each)

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            it, length = self.server, int(self.headers["Content-Length"])
            body = self.rfile.read(length).decode()
            if len(body.encode()) < length:
                return  # its sender was killed
            it.waiting += 1
            it.answers.wait()
            token = self.headers["Authorization"]
            status = 401 if it.token and token != it.token else 400 if it.poison in body else it.status
            if status == 200:
                it.batches.append([Line(topic, int(partition), int(offset), key, value) for topic, partition, offset, key, value
                                   in (line.split(" ", 4) for line in body.splitlines())])
            said = f"not with {token}".encode() if status == 401 else b""
            self.wfile.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(said)}\r\n\r\n".encode() + said)

        def log_message(self, *_):
            pass

    def handle_error(self, *_):
        pass

    def sink(self, name="out", **more):
        return {"name": name, "type": "webhook", "url": f"http://{HOST}:{self.server_port}", "request": "lines",
                "content_type": "text/plain", "body": "${topic} ${partition} ${offset} ${key} ${payload}",
                "batch.count": 1000, "retry.most": "300ms", "from.topics": "in", **more}

    def lines(self):
        return [line for batch in list(self.batches) for line in batch]

    def values(self):
        return [line.value for line in self.lines()]

    def assert_whole_and_in_order(self, case, count):
        """What is repeated behind a crash aside."""
        of_key = collections.defaultdict(dict)
        for line in self.lines():
            of_key[line.key].setdefault(json.loads(line.value)["n"])
        case.assertEqual(sorted(n for each in of_key.values() for n in each), list(range(count)))
        for each in of_key.values():
            case.assertEqual(list(each), sorted(each))


class RuntimeCase(ConnectCase):
    def setUp(self):
        self.target = Target(self)
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *settings, **more):
        super().start(*[f"extensions.connect.{each}={self.files}" for each in ("files", "secrets") if self.EXTENSIONS], *settings, **more)

    def metric(self, name, connector="out"):
        found = re.search(rf'^braid_extension_connect_{name}{{connector="{connector}"}} (\d+)$', self.http("GET", "/metrics")[1], re.M)
        return found and int(found[1])

    def tail(self, name="lines", **more):
        return {"name": name, "type": "file-source", "files": "*.log", **more}

    def write(self, lines):
        with open(self.files / "a.log", "a") as file:
            file.write("".join(f"{each}\n" for each in lines))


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
        self.assertEqual(self.target.lines()[2:], [Line("in", 1_000_000, 0, "k", "poison 1")])
        self.assertEqual((self.metric("dead_letters_total"), self.metric("messages_total")), (3, 3))
        self.braid("connect", "discard", "out")
        self.assertEqual(self.braid("connect", "letters", "out"), [])

        self.braid("topic", "alter", "connect-dead-out", "--config", "max.message.bytes=5000")
        self.produce("in", ["poison 2" + "x" * 5000])
        self.drained("out")
        self.assertIn("dead-omitted", dict(self.records("connect-dead-out", 1)[0].headers()))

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
        self.drained("out")
        self.assertCountEqual(self.target.values(), ["in", "log-a", "connect-in-out", "sensors/7/t", "plant/1/heat", "committed"])
        self.http("DELETE", "/api/v1/topics/in")
        self.topic("in", 2)
        self.produce("in", ["anew"], partition=0)
        eventually(lambda: "anew" in self.target.values())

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

    @unittest.skipUnless(OPTIMIZED, "measured in an optimized build")
    def test_no_handler_is_long_with_many_partitions_and_records(self):
        self.start()
        self.topic("in", 200)
        count = 1_000_000 if LONG else 100_000
        self.produce("in", ((str(n), "poison" if n % 4 == 0 else "fine") for n in range(count)))
        long_handlers = lambda: re.findall(r'braid_loop_long_handlers_total{clock="cpu".* [1-9]\d*', self.http("GET", "/metrics")[1])
        before = long_handlers()
        self.apply(self.target.sink(tasks=2, filter="payload = 'fine' AND offset % 100 = 0 OR payload = 'poison' AND 1 div 0 = 1"))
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
        self.assertIn("no MQTT name", self.dead_letters("lines", 1)[0][1])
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


class Settings(RuntimeCase):
    def test_mistakes_are_shown_where_they_stand(self):
        self.start()
        file = self.folder / "wrong.yaml"
        file.write_text("connectors:\n  - name: a\n    type: webhook\n    batch:\n      count: 0\n    mehtod: PUT\n"
                        "  - {name: b, type: webhok}\n  - name: c\n    type: webhook\n    url: http://a\n    filter: 1 +\n")
        for done in (self.tries("connect", "apply", file), subprocess.run([self.broker.binary, "connect", "validate", file], text=True, capture_output=True)):
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, r"wrong.yaml:2:5: url: it has to be given.*\n.*:5:7: batch.count: expected a whole number from 1 to.*\n"
                                          r".*:6:5: mehtod: .*did you mean 'method'\?\n.*:7:15: type: .*did you mean 'webhook'\?\n.*:11:5: filter: ")
        self.assertEqual(self.braid("connect", "list")["connectors"], [])

    def test_secrets_are_read_by_reference_and_never_shown(self):
        self.start(environment={"SECRET": "from-the-environment"})
        self.topic("in")
        self.produce("in", ["a"])
        self.target.token = "the-right-one"
        file = self.files / "secret"
        for reference, says in ((f"${{file:{self.files}/../x}}", "is not below"), ("${file:/etc/passwd}", "is not below"), ("${env:BRAID_HOST}", "broker's own")):
            self.assertIn(says, self.probe(self.target.sink(**{"headers.Authorization": reference})))
        self.assertIn("cannot read", self.probe(self.target.sink(**{"headers.Authorization": f"${{file:{file}}}"})))
        file.write_text("")
        self.assertIn("is empty", self.probe({"name": "hook", "type": "webhook-source", "to.topic": "in", "signature.secret": f"${{file:{file}}}"}))
        for said, shown in (("${env:SECRET}", "${env:SECRET}"), ("written-out", "[hidden]")):
            self.apply(self.target.sink(**{"headers.Authorization": said}))
            status = self.wait_for("out", lambda it: "not with [hidden]" in it["error"])
            self.assertEqual(status["settings"]["headers.Authorization"], shown)
            seen = str([status, self.logs("out"), self.http("GET", "/ext/connect/connectors?expand=info"), self.broker.text()])
            self.assertNotRegex(seen, "from-the-environment|written-out")
        self.assertEqual(self.post_file("apply", status["settings"])[1]["connectors"][0]["result"], "unchanged")
        file.write_text("an-old-one\n")
        self.apply(self.target.sink(**{"headers.Authorization": f"${{file:{file}}}"}))
        self.wait_for("out", lambda it: it["state"] == "retrying")
        file.write_text("the-right-one\n")
        self.drained("out")
        self.assertEqual(self.braid("connect", "probe", "out")[0]["result"], "reached")
        self.apply(self.target.sink(**{"url": f"http://ada:one@{HOST}:1", "path": "/in?db=a&token=two", "headers.X-Auth-Key": "three"}))
        shown = self.status("out")["settings"]
        self.assertEqual([shown[each] for each in ("url", "path", "headers.X-Auth-Key")],
                         [f"http://ada:[hidden]@{HOST}:1", "/in?db=a&token=[hidden]", "[hidden]"])
        self.assertIn("what is hidden", self.post_file("apply", shown | {"path": "/in?db=b&token=[hidden]"})[1]["detail"])

    def test_a_connector_that_is_refused_for_a_hidden_secret_keeps_no_place(self):
        self.start("extensions.connect.shards=1")
        put = lambda name, token: self.http("PUT", f"/ext/connect/v1/connectors/{name}", self.target.sink(token=token) | {"name": name})[0]
        self.assertEqual({put(f"copy-{n}", "[hidden]") for n in range(250)}, {400})
        eventually(lambda: put("out", "said") == 201)

    def test_only_administrators_change_connectors_and_a_role_limits_them(self):
        self.as_admin = basic("admin")
        self.start("security.authentication=required", f"security.admin_password={PASSWORD}", "extensions.connect.role=connectors")
        admin = lambda method, path, body=None: self.http(method, path, body, self.as_admin)
        for user, more in (("watcher", {"roles": ["monitoring"]}), ("shop", {}), ("guest", {"tenant": "dev", "roles": ["administrator"]})):
            self.assertLess(admin("POST", "/api/v1/users", {"name": user, "password": PASSWORD, **more})[0], 300)
        for each in ("allow user:shop write topic:orders", "allow user:guest write topic:orders", "allow role:connectors write topic:orders",
                     "allow role:connectors describe topic:private"):
            self.assertLess(admin("POST", "/api/v1/rules", {"add": [rule(each)]})[0], 300)
        for topic in ("orders", "private"):
            admin("POST", "/api/v1/topics", {"name": topic})
        file = {"connectors": [{"name": "hook", "type": "webhook-source", "to.topic": "orders"}, self.target.sink(**{"from.topics": "private"})]}
        tries = lambda method, path, body: [self.http(method, path, body, basic(user) if user else {})[0]
                                            for user in (None, "watcher", "shop", "guest", "admin")]
        self.assertEqual(tries("POST", "/ext/connect/v1/apply", file), [401, 403, 403, 403, 200])
        self.assertEqual(tries("GET", "/ext/connect/v1/connectors", None), [401, 200, 403, 403, 200])
        eventually(lambda: "no rule allows" in admin("GET", "/ext/connect/v1/connectors/out")[1]["error"])
        self.assertEqual(tries("POST", "/in/connect/hook", "order"), [401, 403, 200, 403, 200])
        # A commit is answered when it is durable; readers see it when its markers are written.
        eventually(lambda: len(admin("GET", "/api/v1/topics/orders/messages?from=start")[1]["messages"]) == 2)
        for path in ("/in/connect/out", "/in/connect/v1/apply", "/in/connect/v1/connectors/hook/pause?shard=1"):
            self.assertEqual(self.http("POST", path, file, basic("shop"))[0], 404)

    def test_the_commands_say_how_to_turn_it_on(self):
        self.EXTENSIONS, self.await_connect = "", lambda: None
        self.start()
        self.assertIn("extensions=[connect]", self.tries("connect", "list").stderr)


class KafkaConnectsClient(RuntimeCase):
    def test_a_connector_from_its_creation_to_its_end(self):
        self.start()
        self.topic("in", 2)
        self.produce("in", ["a", "b"], partition=1)
        url = f"http://{HOST}:{self.broker.ports['http']}/ext/connect"
        client = KafkaConnect(url)
        config = {name: str(value) for name, value in self.target.sink().items() if name not in ("type", "from.topics")}
        config |= {"connector.class": "webhook", "tasks.max": "2", "topics": "in"}
        self.assertIn("version", client.get_cluster_info())
        self.assertIn(("webhook", "sink"), [(each["class"], each["type"]) for each in client.list_connector_plugins()])
        self.assertEqual(client.validate_connector_config("webhook", config)["error_count"], 0)
        checked = client.validate_connector_config("webhook", config | {"tasks.max": "0", "colour": "red"})
        self.assertCountEqual([each["value"]["name"] for each in checked["configs"] if each["value"]["errors"]], ["tasks.max", "colour"])

        made = client.create_connector({"name": "out", "config": config})
        self.assertEqual((made["config"], len(made["tasks"]), made["type"]), (config, 2, "sink"))
        for call, status in ((lambda: client.create_connector({"name": "out", "config": config}), 409), (lambda: client.get_connector("no"), 404),
                             (lambda: client.update_connector("out", config | {"colour": "red"}), 400), (lambda: client.get_connector_task_status("out", 2), 404)):
            with self.assertRaises(requests.HTTPError) as caught:
                call()
            self.assertEqual((caught.exception.response.status_code, caught.exception.response.json()["error_code"]), (status, status))
        states = lambda: [each["state"] for it in [client.get_connector_status("out")] for each in (it["connector"], *it["tasks"])]
        eventually(lambda: states() == ["RUNNING"] * 3)
        self.drained("out")
        self.assertEqual((client.list_connectors(), list(client.list_connectors("status", state="running"))), (["out"], ["out"]))
        self.assertEqual((client.get_connector_config("out"), len(client.list_connector_tasks("out"))), (config, 2))
        self.assertEqual(client.list_connector_topics("out"), {"out": {"topics": ["in"]}})

        self.target.status = 500
        self.produce("in", ["c"], partition=1)
        eventually(lambda: "FAILED" in states())
        self.assertIn("500", "".join(client.get_connector_task_status("out", each).get("trace", "") for each in (0, 1)))
        self.target.status = 200
        self.assertEqual(client.restart_connector("out", include_tasks=True, only_failed=True)["name"], "out")
        self.drained("out")
        client.restart_connector_task("out", 0)
        client.pause_connector("out")
        self.assertEqual(states(), ["PAUSED"] * 3)

        offsets, place = f"{url}/connectors/out/offsets", {"kafka_topic": "in", "kafka_partition": 1}
        self.assertEqual(requests.get(offsets).json(), {"offsets": [{"partition": place, "offset": {"kafka_offset": 3}}]})
        self.assertEqual(requests.delete(offsets).status_code, 400)
        client.stop_connector("out")
        self.assertEqual(states(), ["STOPPED"])
        self.assertTrue(requests.delete(offsets).ok)
        self.assertEqual(requests.get(offsets).json(), {"offsets": []})
        self.assertTrue(requests.patch(offsets, json={"offsets": [{"partition": place, "offset": {"kafka_offset": 1}}]}).ok)
        self.assertEqual(len(client.update_connector("out", config | {"transform": "${payload}!"})["tasks"]), 0)
        self.assertEqual(requests.patch(f"{url}/connectors/out/config", json={"tasks.max": None}).json()["config"].get("tasks.max"), None)
        client.resume_connector("out")
        self.drained("out")
        self.assertEqual(self.target.values(), ["a", "b", "c", "b!", "c!"])
        client.delete_connector("out")
        self.assertEqual(client.list_connectors(), [])


class Cluster(Connecting, ClusterCase):
    def test_connectors_move_with_their_shards_and_lose_nothing(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        target, nodes = Target(self), self.formed("extensions=[connect]", f"extensions.connect.files={folder}")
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
        leader = self.serving(*nodes)
        leader.kill()
        self.broker = self.serving(*(node for node in nodes if node is not leader))
        self.wait_for("out", lambda it: it["node"] != leader.id and it["messages"] > 500)
        count = load.end()
        self.drained("out")
        target.assert_whole_and_in_order(self, count)
        lines = self.records("lines", lambda got: got and int(got[-1].value()) == count - 1)
        self.assertEqual([int(each.value()) for each in lines], list(range(count)))

    def test_a_data_node_that_wakes_up_deposed_begins_no_write(self):
        target, nodes = Target(self), self.formed("extensions=[connect]")
        old = self.broker = self.serving(*nodes)
        self.topic("in", 2)
        self.produce("in", map(reading, range(100)))
        target.answers.clear()
        eventually(lambda: self.post_file("apply", target.sink(timeout="5m"))[0] == 200)
        eventually(lambda: target.waiting)  # the batch of one partition; that of the other is next
        old.freeze()
        target.answers.set()
        self.broker = self.serving(*(node for node in nodes if node is not old))
        self.drained("out")
        requests_before = target.waiting
        old.process.send_signal(signal.SIGCONT)
        self.whole(*nodes)
        self.assertEqual(target.waiting, requests_before)


class Documents(ConnectCase):
    def run_braid(self, *words):
        return subprocess.run([os.environ["BRAID_BINARY"], "connect", *words], text=True, capture_output=True)

    def test_the_tables_are_current(self):
        self.assertTrue((EXAMPLES.parent / "connectors.md").read_text().endswith("\n## All connectors\n\n" + self.run_braid("reference").stdout),
                        "docs/connectors.md: put `braid connect reference` behind its heading 'All connectors'")

    def test_each_type_has_an_example_that_is_valid_and_that_a_test_names(self):
        types = self.run_braid("plugins", "-o", "name").stdout.split()
        self.assertCountEqual([each.stem for each in EXAMPLES.glob("*.yaml")], types)
        tests = "".join(each.read_text() for each in pathlib.Path(__file__).parent.glob("connect_*.py"))
        for each in types:
            with self.subTest(each):
                self.assertEqual(self.run_braid("validate", EXAMPLES / f"{each}.yaml").stderr, "")
                self.assertEqual(self.example_settings(each)["type"], each)
                self.assertTrue(re.search(rf'"{each}"|\b{each}=', tests))
