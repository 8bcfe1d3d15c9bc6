# Braid, Apache-2.0.
#
# The extension `rules` (docs/rules.md) through Paho, librdkafka, pika and Proton: what rules meet and do, their commands,
# who may change them, and that nothing acknowledged is without its outputs after a kill -9 or a failover.
import base64
import itertools
import json
import pathlib
import queue
import socket
import struct
import subprocess
import threading
import time
import unittest
import warnings

import confluent_kafka
import paho.mqtt.client as paho
import pika
import yaml
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from proton import Message
from proton.utils import BlockingConnection

import connect_case
from broker import HOST, eventually
from cluster_case import ClusterCase
from connect_case import PATIENCE_S
from secured import PASSWORD, SecuredCase, basic

HOT = (pathlib.Path(__file__).resolve().parents[3] / "docs/reference/rules.md").read_text().split("```yaml\n")[1].split("```")[0]
COPY = {"name": "copy", "sql": 'SELECT payload.n AS n FROM "load/#"', "actions": [{"publish": {"topic": "copies"}}, "drop"]}


def rule(name, sql, *actions, **more):
    return {"name": name, "sql": sql, "actions": list(actions), **more}


def file_of(rules):
    return {"text": "---\n".join(each if isinstance(each, str) else yaml.safe_dump(each) for each in rules)}


class Device:
    def __init__(self, case, port, client_id="", subscribed=None, version=paho.MQTTv5, user=None, will=None):
        self.got, self.acknowledged, self.events = queue.Queue(), set(), queue.Queue()
        self.client = paho.Client(client_id, protocol=version, reconnect_on_failure=False)
        self.client.max_inflight_messages_set(200)
        if user:
            self.client.username_pw_set(user, PASSWORD)
        if will:
            self.client.will_set(*will, qos=1)
        self.client.on_message = lambda _, __, message: self.got.put(message)
        self.client.on_publish = lambda _, __, number: self.acknowledged.add(number)
        self.client.on_connect = self.client.on_subscribe = lambda *_: self.events.put(True)
        self.client.connect(HOST, port)
        self.client.loop_start()
        case.addCleanup(self.close)
        self.events.get(timeout=PATIENCE_S)
        if subscribed:
            self.client.subscribe(subscribed, 1)
            self.events.get(timeout=PATIENCE_S)

    def publish(self, name, payload, headers={}, **more):
        properties = Properties(PacketTypes.PUBLISH)
        for each in headers.items():
            properties.UserProperty = each
        sent = self.client.publish(name, json.dumps(payload) if isinstance(payload, dict) else payload, 1, properties=properties, **more)
        eventually(lambda: sent.mid in self.acknowledged)

    def next(self):
        message = self.got.get(timeout=PATIENCE_S)
        self.headers = dict(getattr(message.properties, "UserProperty", []))
        return message.topic, json.loads(message.payload) if message.payload[:1] == b"{" else message.payload.decode()

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()

    def load_until(self, first, end_it, qos=1):
        """Numbers from `first` on, hundreds at a time, until end_it() has been called in their midst. Returns those that were acknowledged."""
        numbers, is_over = {}, threading.Event()
        def send():
            for n in itertools.count(first):
                while len(numbers) - len(self.acknowledged) > 400 and not is_over.wait(0.001):
                    pass
                if is_over.is_set() or len(numbers) == 60_000:
                    return
                numbers[self.client.publish(f"load/{n % 7}", json.dumps({"n": n}), qos).mid] = n
        sender = threading.Thread(target=send, daemon=True)
        sender.start()
        try:
            eventually(lambda: len(self.acknowledged) >= 1500, lambda: f"{len(self.acknowledged)} are acknowledged", PATIENCE_S)
            end_it()
        finally:
            is_over.set()
            sender.join()
        self.close()
        return {numbers[each] for each in self.acknowledged}


class Ruling(connect_case.Connecting):
    def put(self, *rules):
        status, answer = self.http("POST", "/ext/rules/v1/apply", file_of(rules))
        self.assertEqual(status, 200, answer)

    def await_connect(self):
        eventually(lambda: self.http("GET", "/ext/rules/v1/rules")[0] == 200, self.broker.text, PATIENCE_S)

    def device(self, *words, **options):
        return Device(self, self.broker.ports["mqtt"], *words, **options)

    def channel(self):
        connection = pika.BlockingConnection(pika.ConnectionParameters(HOST, self.broker.ports["amqp"], heartbeat=0))
        self.addCleanup(lambda: connection.is_open and connection.close())
        channel = connection.channel()
        channel.confirm_delivery()
        return channel

    def rows(self, topic, count):
        return [json.loads(each.value()) for each in self.records(topic, count)]

    def assert_copied(self, numbers):
        self.records("copies", lambda got: numbers <= {json.loads(each.value())["n"] for each in got}, 20)


class RulesCase(Ruling, connect_case.ConnectCase):
    pass


class Messages(RulesCase):
    def test_one_rule_meets_every_protocol_and_each_reads_what_it_makes(self):
        self.start()
        self.topic("sensors")
        channel = self.channel()
        channel.queue_declare("pager", durable=True)
        channel.queue_bind("pager", "amq.topic", "alarms.#")
        self.put(rule("hot", 'SELECT payload.t AS t, topic, protocol, headers.unit AS unit FROM "sensors/#" WHERE t > 30',
                      {"publish": {"name": "alarms/${protocol}", "headers": {"t": "${t}"}}},
                      {"publish": {"topic": "alarm-log", "key": "all", "payload": "${t}"}}))
        watcher, pump = self.device(subscribed="alarms/#"), self.device()
        proton = BlockingConnection(f"amqp://{HOST}:{self.broker.ports['amqp']}", timeout=PATIENCE_S)
        self.addCleanup(proton.close)
        link = proton.create_sender("/exchanges/amq.topic/sensors.10")
        senders = [
            ("mqtt", "sensors/7", lambda body: pump.publish("sensors/7", body, {"unit": "C"})),
            ("kafka", "sensors", lambda body: self.produce("sensors", [(None, body, {"unit": "C"})])),
            ("amqp", "sensors/9", lambda body: channel.basic_publish("amq.topic", "sensors.9", body, pika.BasicProperties(headers={"unit": "C"}))),
            ("amqp", "sensors/10", lambda body: link.send(Message(body=body.encode(), inferred=True, properties={"unit": "C"})))]
        for t, (protocol, topic, send) in enumerate(senders, 31):
            for body in ('{"t": 21}', "no JSON", json.dumps({"t": t})):
                send(body)
            row = {"t": t, "topic": topic, "protocol": protocol, "unit": "C"}
            self.assertEqual((watcher.next(), watcher.headers), ((f"alarms/{protocol}", row), {"t": str(t)}))
            self.assertEqual(json.loads(eventually(lambda: channel.basic_get("pager", True)[2])), row)
        self.assertEqual(self.rows("alarm-log", 4), [31, 32, 33, 34])
        self.assertEqual(len(self.records("sensors", 12)), 12)
        shown = self.braid("rule", "show", "hot")
        self.assertEqual((shown["passed"], shown["sent"], shown["failed"]), (4, 8, 0))
        self.assertIn('braid_extension_rules_passed_total{rule="hot"} 4', self.http("GET", "/metrics")[1])

    def test_queues_topics_that_store_and_events(self):
        self.start("routes=[{filter: 'plant/+/t', topic: readings}]")
        self.topic("readings")
        channel = self.channel()
        channel.queue_declare("jobs", durable=True)
        channel.queue_declare("other", durable=True)
        channel.queue_bind("jobs", "amq.direct", "resize")
        watcher = self.device(subscribed="seen")
        seen = {"publish": {"name": "seen"}}
        self.put(rule("queue", 'SELECT queue, exchange, topic FROM "$queue/jobs"', seen), rule("stored", 'SELECT topic FROM "$topic/readings"', seen),
                 rule("events", """SELECT event, topic FROM "$events/client_connected", "$events/session/subscribed", "$events/session_unsubscribed",
                                   "$events/client_disconnected" WHERE clientid = 'pump-7'""", seen))
        channel.basic_publish("", "other", b"")
        channel.basic_publish("amq.direct", "resize", b"")
        self.assertEqual(watcher.next()[1], {"queue": "jobs", "exchange": "amq.direct", "topic": "resize"})
        pump = self.device("pump-7", "orders/#")
        self.assertEqual([watcher.next()[1] for _ in "12"], [{"event": "client.connected", "topic": None}, {"event": "session.subscribed", "topic": "orders/#"}])
        pump.publish("plant/1/rpm", "")
        pump.publish("plant/1/t", "")
        self.assertEqual(watcher.next()[1], {"topic": "plant/1/t"})
        pump.client.unsubscribe("orders/#")
        self.assertEqual(watcher.next()[1], {"event": "session.unsubscribed", "topic": "orders/#"})
        pump.close()
        self.assertEqual(watcher.next()[1]["event"], "client.disconnected")
        steps = self.braid("trace", "message", "resize", "--exchange", "amq.direct")["steps"]
        self.assertEqual([(each["kind"], each["name"]) for each in steps], [("rule", "queue"), ("queue", "jobs")])

    def test_events_have_the_fields_of_emqx(self):
        self.start()
        watcher, seen = self.device(subscribed="seen"), {"publish": {"name": "seen"}}
        self.put(rule("came", 'SELECT peername, sockname, keepalive, proto_ver, clean_start FROM "$events/client_connected"', seen),
                 rule("asked", 'SELECT topic, qos FROM "$events/session_subscribed"', seen),
                 rule("left", 'SELECT reason, disconnected_at >= connected_at AS later FROM "$events/client_disconnected"', seen))
        pump = self.device("pump-7", "orders/#")
        self.assertEqual([watcher.next()[1] for _ in "12"], [
            {"peername": "%s:%d" % pump.client.socket().getsockname(), "sockname": "%s:%d" % pump.client.socket().getpeername(),
             "keepalive": 60, "proto_ver": 5, "clean_start": True}, {"topic": "orders/#", "qos": 1}])
        next_reason = lambda: next(row for row in iter(lambda: watcher.next()[1], None) if "reason" in row)
        successor = self.device("pump-7")
        self.assertEqual(next_reason(), {"reason": "discarded", "later": True})
        successor.close()
        self.assertEqual(next_reason()["reason"], "normal")
        self.device("pump-8").client.socket().shutdown(socket.SHUT_RDWR)
        self.assertEqual(next_reason()["reason"], "tcp_closed")

    def test_jq_that_never_ends_or_exhausts_its_memory_fails_and_holds_up_nobody_else(self):
        self.start()
        watcher, seen = self.device(subscribed="seen"), {"publish": {"name": "seen"}}
        self.put(rule("doubled", """SELECT jq('.t[] * 2', payload) AS t FROM "good" """, seen),
                 rule("endless", """SELECT jq('last(repeat(1))', payload) AS t FROM "endless" """, seen),
                 rule("greedy", """SELECT jq('"x" * 2000000000 | length', payload) AS t FROM "greedy" """, seen))
        hostile, other = self.device(), self.device()
        for _ in range(4):
            hostile.client.publish("endless", "{}", 1)
        other.publish("seen", "meanwhile")
        self.assertEqual((watcher.next()[1], len(hostile.acknowledged) < 4), ("meanwhile", True))
        hostile.publish("greedy", "{}")
        hostile.publish("good", {"t": [1, 2.5]})
        self.assertEqual(watcher.next()[1], {"t": [2, 5]})
        self.assertEqual([self.braid("rule", "show", name)["failed"] for name in ("endless", "greedy")], [4, 1])

    def test_the_tests_of_a_rule_can_run_jq(self):
        self.start()
        tests = [{"message": {"topic": "t", "payload": '{"a": 1}'}, "rows": [{"b": [2]}]}]
        self.put(rule("added", """SELECT jq('.a + 1', payload) AS b FROM "t" """, tests=tests))
        self.assertEqual(self.braid("rule", "show", "added")["failed"], 0)

    def test_foreach_headers_dropping_retaining_and_no_loops(self):
        self.start()
        self.put(rule("split", 'FOREACH payload.all AS one DO one.id AS id, one.t AS t INCASE t > 0 FROM "in/batch"',
                      {"publish": {"name": "in/${id}", "payload": "${t}"}}, "drop"),
                 rule("mark", """SELECT upper(clientid) AS who FROM "in/+" WHERE topic != 'in/batch'""",
                      {"set_headers": {"who": "${who}", "secret": None}}, {"publish": {"name": "in/again", "payload": "${payload}", "retain": True}}))
        watcher, pump = self.device(subscribed="in/#"), self.device("pump")
        pump.publish("in/batch", {"all": [{"id": "a", "t": 1}, {"id": "b", "t": 0}, {"id": "c", "t": 3}]})
        self.assertEqual([watcher.next(), watcher.next()], [("in/a", "1"), ("in/c", "3")])
        for n in "12":
            pump.publish("in/one", n, {"secret": "x", "kept": "y"})
            self.assertEqual(dict((watcher.next(), watcher.headers) for _ in "12"),
                             {("in/one", n): {"kept": "y", "who": "PUMP"}, ("in/again", n): {}})
        self.assertEqual(self.device(subscribed="in/#").next(), ("in/again", "2"))
        self.assertEqual(self.braid("rule", "show", "mark")["passed"], 2)

    def test_a_rule_that_fails_is_counted_or_refuses_and_an_output_that_is_not_stored_is_not_acknowledged(self):
        self.start("kafka.auto_create_topics=false")
        self.topic("strict")
        channel = self.channel()
        self.put(rule("lax", 'SELECT payload.t * 2 AS t FROM "lax"', {"publish": {"name": "out/${payload.id}"}}),
                 rule("strict", 'SELECT payload.t * 2 AS t FROM "strict"', {"publish": {"topic": "doubled"}}, on_failure="refuse"))
        channel.basic_publish("", "lax", b'{"t": "x"}')
        self.assertIn("line 1, column 8: expected a number, not a text", self.braid("rule", "show", "lax")["last_failure"])
        channel.basic_publish("", "lax", b'{"t": 1, "id": "+"}')
        self.assertEqual(self.braid("rule", "show", "lax")["failed"], 2)
        self.assertRaisesRegex(AssertionError, "INVALID_RECORD", self.produce, "strict", ["{}"])
        self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "strict", b"{}")
        channel.basic_publish("", "strict", b'{"t": 1}')
        self.assertEqual(self.rows("doubled", 1), [{"t": 2}])

        self.put(rule("strict", 'SELECT * FROM "strict"', {"publish": {"topic": "doubled"}}))
        self.braid("topic", "delete", "doubled", "--yes")
        self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "strict", b"{}")
        old = self.device(version=paho.MQTTv311)
        old.client.on_disconnect = lambda *_: old.events.put("closed")
        old.client.publish("strict", "{}", 1)
        self.assertEqual((old.events.get(timeout=PATIENCE_S), old.acknowledged), ("closed", set()))

    def test_large_and_costly_messages_are_judged_too_and_keep_their_order(self):
        self.start()
        self.topic("in")
        self.put(rule("sum", 'SELECT payload.n AS n, sum(payload.all) AS sum FROM "in"', {"publish": {"topic": "sums", "key": "all"}}),
                 rule("endless", 'FOREACH [1..1000000] DO sha256(payload) FROM "in" WHERE payload.n = 5'))
        sizes = [1, 300_000, 2, 150_000] + [8000] * 150
        self.produce("in", [json.dumps({"n": n, "all": [1] * size}) for n, size in enumerate(sizes)])
        self.assertEqual(self.rows("sums", len(sizes)), [{"n": n, "sum": size} for n, size in enumerate(sizes)])
        self.assertIn("it takes too much work", self.braid("rule", "show", "endless")["last_failure"])

    def test_payloads_are_read_by_their_schemas(self):
        self.start()
        self.topic("readings")
        schema = json.dumps({"type": "record", "name": "R", "fields": [{"name": "t", "type": "int"}]})
        schema_id = self.http("POST", "/subjects/readings-value/versions", {"schema": schema})[1]["id"]
        framed = lambda t: struct.pack(">biB", 0, schema_id, 2 * t)
        out = {"publish": {"topic": "out", "key": "all"}}
        self.put(rule("by-topic", 'SELECT payload.t AS t FROM "readings" WHERE t = 35', out),
                 rule("by-name", """SELECT base64_decode(payload) AS raw, schema_decode('readings-value', raw).t AS t, 0 AS raw
                                    FROM "wrapped" WHERE schema_check('readings-value', base64_decode(payload))""", out))
        self.produce("readings", [framed(21), framed(35)])
        self.publish("wrapped", [base64.b64encode(each) for each in (framed(7) + b"junk", framed(8))])
        self.assertEqual([each["t"] for each in self.rows("out", 2)], [35, 8])
        self.produce("readings", [framed(35) + b"junk"])
        self.assertIn("does not fit schema", self.braid("rule", "show", "by-topic")["last_failure"])


class Hostile(RulesCase):
    def test_a_message_is_never_dropped_in_favour_of_an_output_that_fails(self):
        self.start("kafka.auto_create_topics=false")
        self.put(rule("by-name", 'SELECT * FROM "in"', {"publish": {"name": "out/${payload}"}}, "drop", on_failure="pass"),
                 rule("by-topic", 'SELECT * FROM "moved"', {"publish": {"topic": "to-${payload}"}}, "drop"))
        watcher = self.device(subscribed="in")
        watcher.publish("in", "+")
        self.assertEqual(watcher.next(), ("in", "+"))
        self.assertRaises(pika.exceptions.NackError, self.channel().basic_publish, "", "moved", b"nowhere" * 30)
        self.assertIn("there is no topic", self.braid("rule", "show", "by-topic")["last_failure"])

    def test_an_output_that_its_schema_refuses_does_not_make_its_publisher_try_for_ever(self):
        self.start()
        self.topic("small", **{"confluent.value.schema.validation": "true", "schema.payload.format": "bare"})
        self.assertEqual(self.http("POST", "/subjects/small-value/versions", {"schema": '{"maximum": 9}', "schemaType": "JSON"})[0], 200)
        self.put(rule("r", 'SELECT * FROM "in"', {"publish": {"topic": "small", "payload": "${payload}"}}))
        channel = self.channel()
        for body in (b"10", b"9"):
            channel.basic_publish("", "in", body)
        self.assertEqual((self.rows("small", 1), self.braid("rule", "show", "r")["failed"]), ([9], 1))

    def test_an_output_without_a_key_passes_where_keys_are_checked(self):
        self.start()
        self.topic("in")
        self.topic("keyed", **{"confluent.key.schema.validation": "true"})
        self.put(rule("r", 'SELECT * FROM "in"', {"publish": {"topic": "keyed", "key": "${payload.missing}"}}))
        self.produce("in", ["{}"])
        self.assertEqual(self.braid("rule", "show", "r")["failed"], 0)
        self.assertEqual([each.key() for each in self.records("keyed", 1)], [None])

    def test_mqtt_3_gets_no_acknowledgement_for_a_message_on_which_a_guard_fails(self):
        self.start("extensions.strict.lua=function before_store(m) if m.topic == 'lua' then error('no') end end")
        self.put(rule("guard", 'SELECT * FROM "in" WHERE payload.n * 2 > 10', "drop"))
        for name, payload, is_acknowledged in (("in", '{"n": 6}', True), ("in", '{"n": "a"}', False), ("lua", "x", False)):
            sent = subprocess.run(["mosquitto_pub", "-h", HOST, "-p", str(self.broker.ports["mqtt"]), "-V", "311", "-q", "1",
                                   "-t", name, "-m", payload], capture_output=True, text=True, timeout=40)
            self.assertEqual(sent.returncode == 0, is_acknowledged, (name, payload, sent.stderr))

    def test_no_way_around_a_rule_that_drops(self):
        self.start()
        self.put(rule("guard", 'SELECT * FROM "in/#" WHERE payload.secret', "drop"),
                 rule("stamp", 'SELECT * FROM "in/#"', {"set_headers": {"who": "${clientid}"}}, {"publish": {"name": "in/copy"}}),
                 rule("lax-guard", 'SELECT * FROM "lax"', "drop"), rule("a-hog", 'FOREACH payload DO item FROM "lax"', "drop", on_failure="pass"))
        channel = self.channel()
        too_deep = f'{{"secret": true, "x": {"[" * 70 + "]" * 70}}}'
        self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "amq.topic", "in.1", too_deep)
        channel.basic_publish("amq.topic", "in.1", '{"secret": true, "x": 1e999}')
        self.assertEqual(self.braid("rule", "show", "guard")["passed"], 1)
        channel.basic_publish("", "lax", json.dumps([0] * 4096))
        self.assertEqual([self.braid("rule", "show", each)["passed"] for each in ("a-hog", "lax-guard")], [1, 1])

        watcher = self.device(subscribed="in/#")
        for name, secret in (("first", "true"), ("second", "false")):
            self.device(name, will=(f"in/{name}", f'{{"secret": {secret}}}'))
            self.device(name)
        self.assertEqual((watcher.next(), watcher.headers), (("in/second", {"secret": False}), {"who": "second"}))

    def test_a_publisher_whose_messages_multiply_is_slowed_down_and_not_turned_away(self):
        self.start("limits.max_inflight_bytes=256KiB", "mqtt.max_packet_bytes=256KiB")
        self.topic("in")
        self.put(rule("many", 'FOREACH [1..200] DO item FROM "in"', {"publish": {"topic": "out"}}))
        self.produce("in", ["x"] * 50)
        shown = self.braid("rule", "show", "many")
        self.assertEqual((shown["failed"], shown["sent"]), (0, 10_000))

    @unittest.skipUnless(connect_case.LONG, "it keeps a core busy for ten seconds")
    def test_mqtt_3_is_not_acknowledged_for_what_a_schema_has_not_judged_in_time(self):
        self.start()
        self.topic("checked", **{"confluent.value.schema.validation": "true", "schema.payload.format": "bare"})
        costly = json.dumps({"allOf": [{"items": {"type": "integer"}}] * 40})
        self.assertEqual(self.http("POST", "/subjects/checked-value/versions", {"schema": costly, "schemaType": "JSON"})[0], 200)
        devices = [self.device(version=paho.MQTTv311) for _ in range(150)]
        for n, each in enumerate(devices):
            each.client.on_disconnect = lambda *_, it=each: it.events.put("closed")
            each.client.publish(f"checked/{n}", json.dumps([1] * 100_000), 1)
        eventually(lambda: all(each.acknowledged or not each.events.empty() for each in devices), self.broker.text, PATIENCE_S)
        acknowledged = {f"checked/{n}".encode() for n, each in enumerate(devices) if each.acknowledged}
        self.records("checked", lambda got: acknowledged <= {each.key() for each in got}, 20)


class ToConnectors(RulesCase):
    def await_connect(self):
        super().await_connect()
        connect_case.ConnectCase.await_connect(self)

    def test_rows_wait_for_their_connector_and_reach_its_target(self):
        self.start()
        self.put(rule("hot", 'SELECT payload.t AS t, topic FROM "sensors/#" WHERE t > 30', {"connector": "lake"}))
        self.publish("sensors/7", [json.dumps({"t": t}) for t in range(20, 40)])
        self.apply({"name": "lake", "type": "kafka", "servers": f"{HOST}:{self.broker.ports['kafka']}", "topic": self.topic("lake")})
        self.assertEqual([(each.key(), json.loads(each.value())["t"]) for each in self.records("lake", 9)], [(b"sensors/7", t) for t in range(31, 40)])


class Commands(RulesCase):
    def complaint(self, text, verb="apply"):
        done = self.tries("rule", verb, "-", input=text)
        self.assertEqual(done.returncode, 1, done.stdout)
        return done.stderr + done.stdout

    def test_mistakes_are_shown_in_their_place_and_change_nothing(self):
        self.start()
        self.assertRegex(self.complaint(HOT.replace("t > 30", "t > > 30")),
                         r"^  WHERE payload.t > > 30\n {20}\^\n.*line 6, column 21: expected a name or a value, not '>'")
        for old, new, words in (("${clientid}", "${clientd}", "line 8, column 31: there is no field 'clientd'; did you mean 'clientid'"),
                                ("actions:\n  - p", "action:\n  - p", "line 7, column 1: there is no such key; did you mean 'actions'"),
                                ("{name: \"alarms", "{topic: \"alarms", "line 8, column 2.: a Braid topic may contain only letters"),
                                ("t > 30", "t > 40", "the test in line 10 fails: SQL line 3, column 7: payload.t > 40 says no: payload.t is 35"),
                                ("# hot.yaml", "name: fine\nsql: SELECT * FROM 'a'\n---\nenabled: maybe", "line 4, column 10: expected false or true")):
            self.assertRegex(self.complaint(HOT.replace(old, new)), words)
        self.assertRegex(self.complaint(HOT.replace("alarms/pump-7}", "alarms/pump-8}"), "test"), r"hot +10 +false +the actions are.*\nhot +13 +true")
        self.assertEqual(self.braid("rule", "list"), [])
        self.assertEqual(self.tries("rule", "show", "hot").returncode, 4)

    def test_a_change_holds_for_the_next_message_on_every_loop_and_after_a_restart(self):
        self.start()
        watcher, pumps = self.device(subscribed="out"), [self.device() for _ in range(6)]
        def outputs():
            for pump in pumps:
                pump.publish("in", "")
            watcher.publish("out", "end")
            return list(iter(lambda: watcher.next()[1], "end"))
        for version in "123":
            self.put(rule("r", 'SELECT * FROM "in"', {"publish": {"name": "out", "payload": version}}))
            self.assertEqual(outputs(), [version] * 6)
        self.braid("rule", "disable", "r")
        self.assertEqual(outputs(), [])
        self.assertEqual(self.braid("rule", "explain", "in")["rules"], [{"rule": "r", "gets": False, "drops": False, "why": "it is disabled"}])
        self.braid("rule", "enable", "r")
        self.assertEqual(outputs(), ["3"] * 6)
        self.braid("rule", "delete", "r", "--yes")
        self.assertEqual(outputs(), [])

        for first in range(0, 1200, 300):
            self.put(*(f"name: r{n}\nsql: SELECT * FROM 'in' WHERE payload.n = {n}\n" for n in range(first, first + 300)))
        self.put(HOT)
        self.braid("rule", "disable", "r7")
        self.broker.restart(True)
        self.await_connect()
        listed = {each["name"]: each["state"] for each in self.braid("rule", "list")}
        self.assertEqual((len(listed), listed["r7"], listed["r8"]), (1201, "disabled", "enabled"))
        self.assertEqual(self.braid("rule", "show", "hot")["text"], HOT)
        self.assertEqual([(each["kind"], each["name"]) for each in self.braid("trace", "message", "sensors/7")["steps"]][0], ("rule", "hot"))
        self.assertIn("payload.t is 3", self.braid("rule", "explain", "sensors/7", "--payload", '{"t": 3}')["rules"][0]["why"])


class Rights(SecuredCase):
    def test_only_administrators_change_rules_and_tenants_stay_apart(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.start()
        self.user("watcher", roles=["monitoring"])
        for tenant in ("red", "blue"):
            self.assertEqual(self.braid("vhost", "create", tenant).returncode, 0)
            self.user(tenant, "all mqtt:#", "all topic:*", tenant=tenant)
        self.topic("red.in")
        rules = file_of([rule("of-red", 'SELECT topic FROM "$topic/in"', {"publish": {"name": "${payload}", "payload": "red ${topic}"}}, tenant="red"),
                         rule("of-nobody", 'SELECT topic FROM "in/#"', {"publish": {"name": "${payload}", "payload": "nobody ${topic}"}})])
        eventually(lambda: self.http("POST", "/ext/rules/v1/apply", rules)[0] == 200, self.broker.text)
        for user, may_look in (("watcher", 200), ("red", 403)):
            calls = (("GET", "rules", None), ("POST", "apply", rules), ("POST", "test", rules), ("POST", "rules/of-red/disable", {}), ("DELETE", "rules/of-red", None))
            self.assertEqual([self.http(method, f"/ext/rules/v1/{path}", body, basic(user))[0] for method, path, body in calls], [may_look, 403, may_look, 403, 403])

        devices = {user: Device(self, self.broker.ports["mqtt"], subscribed="out/#", user=user) for user in ("red", "blue", "admin")}
        devices["red"].publish("in/0", "blue.out/stolen")
        for user, device in devices.items():
            device.publish(f"in/{user}", "out/1")
        for user, expected in (("red", ["red in/red"]), ("blue", []), ("admin", ["nobody in/admin"])):
            devices[user].publish("out/2", "end")
            self.assertEqual(list(iter(lambda: devices[user].next()[1], "end")), expected, user)


class Crashes(RulesCase):
    def test_what_was_acknowledged_has_its_outputs_after_a_kill(self):
        self.start()
        self.put(COPY)
        acknowledged = set()
        for turn in range(12 if connect_case.LONG else 3):
            acknowledged |= self.device(version=(paho.MQTTv5, paho.MQTTv311)[turn % 2]).load_until(turn * 100_000, self.broker.kill, 1 + turn // 2 % 2)
            self.broker.start()  # and at once the next load, before the rules are read
        self.assert_copied(acknowledged)

    def test_the_same_for_kafka(self):
        self.start()
        self.topic("load", 3)
        self.put(COPY | {"actions": COPY["actions"][:1]})
        acknowledged, numbers = set(), itertools.count()
        producer = confluent_kafka.Producer(self.kafka() | {"linger.ms": 1})
        deadline = time.monotonic() + PATIENCE_S
        while len(acknowledged) < 5000:
            self.assertLess(time.monotonic(), deadline)
            for n in itertools.islice(numbers, 200 if len(producer) < 3000 else 0):
                producer.produce("load", json.dumps({"n": n}), on_delivery=lambda error, _, n=n: error or acknowledged.add(n))
            producer.poll(0.001)
        self.broker.kill()
        producer.poll(0.1)
        producer.purge()
        del producer
        self.broker.start()
        self.assert_copied(acknowledged)

    def test_clients_that_are_back_before_the_rules_are_read_meet_those_about_events(self):
        self.start()
        for first in range(0, 1200, 300):
            self.put(*(f"name: r{n}\nsql: SELECT * FROM 'in' WHERE payload.n = {n}\n" for n in range(first, first + 300)))
        self.put(rule("events", '''SELECT * FROM "$events/client_connected", "$events/session_subscribed" WHERE protocol = 'mqtt' ''',
                      {"publish": {"topic": "seen"}}))
        self.broker.kill()
        self.broker.launch()
        eventually(lambda: connect_case.listens(self.broker.ports["mqtt"]), pause_s=0)
        self.device("early", "a")
        eventually(lambda: connect_case.listens(self.broker.ports["http"]), self.broker.text)  # it opens last
        self.await_connect()
        self.device("late", "a")
        self.records("seen", lambda got: sum(b'"late"' in each.value() for each in got) == 2)
        rows = self.rows("seen", 4)
        early, late = ({each["event"]: set(each) for each in rows if each["clientid"] == name} for name in ("early", "late"))
        self.assertEqual((early, len(early)), (late, 2))


class InCluster(Ruling, ClusterCase):
    def test_rules_are_applied_at_any_node_and_outlive_the_leader_with_all_their_outputs(self):
        warnings.simplefilter("ignore", ResourceWarning)
        nodes = self.formed()
        leader = self.serving(*nodes)
        others = [node for node in nodes if node is not leader]
        self.broker = others[0]
        self.await_connect()
        self.put(COPY)
        acknowledged = self.device().load_until(0, leader.kill)
        heir = self.serving(*others)
        self.broker = next(node for node in others if node is not heir)
        eventually(lambda: self.http("GET", "/readyz")[0] == 200, self.broker.text, PATIENCE_S)
        self.device().publish("load/x", {"n": -1})
        self.await_connect()
        self.assertEqual(self.braid("rule", "show", "copy")["state"], "enabled")
        self.broker = heir
        self.assert_copied(acknowledged | {-1})
