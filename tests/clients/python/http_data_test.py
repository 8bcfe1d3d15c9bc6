# Braid, Apache-2.0.
#
# What the admin port shows of messages, groups and clients, and does to them, held against what real clients see.
import base64
import concurrent.futures
import subprocess
import threading
import time

import confluent_kafka
import paho.mqtt.client as paho
import pika
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

import kafka_requests
import secured
from broker import eventually
from cluster_case import ClusterCase
from http_calls import HttpCase
from secured import PATIENCE_S, basic


def values(messages):
    return [each["value"] for each in messages]


class Topics(HttpCase):
    def fill(self, count, partitions=3, **settings):
        self.admin("POST", "/api/v1/topics", {"name": "t", "partitions": partitions})
        producer = self.producer(**settings)
        self.began_ms = int(time.time() * 1000) - 100_000
        for i in range(count):
            producer.produce("t", str(i), f"k{i}", i % partitions, timestamp=self.began_ms + i, headers={"parity": str(i % 2)})
        self.assertEqual(producer.flush(PATIENCE_S), 0)

    def test_pages_have_each_message_once_in_the_order_of_time(self):
        self.fill(100, compression_type="zstd")
        read = "/api/v1/topics/t/messages?"
        self.assertEqual(values(self.pages(read + "limit=7", "messages")), [str(i) for i in range(100)])
        self.assertEqual(values(self.get(read + "from=-3")["messages"]), ["97", "98", "99"])
        self.assertEqual(values(self.get(read + f"from=@{self.began_ms + 50}&limit=2")["messages"]), ["50", "51"])
        self.assertEqual(values(self.get(read + "from=2&partition=1&limit=2")["messages"]), ["7", "10"])
        self.assertEqual(values(self.pages(read + "contains=k9&header=parity=1&limit=2", "messages")), ["9", "91", "93", "95", "97", "99"])
        self.assertEqual(values(self.get(read + "from=-100&name=k42")["messages"]), ["42"])
        topic, = self.get("/api/v1/topics?stats=true&prefix=t")["topics"]
        self.assertEqual(self.get("/api/v1/topics?figures=true&prefix=t")["topics"], [topic])
        self.assertEqual((topic["records"], topic["appended"]), (100, 100))

    def test_a_message_says_by_which_protocol_it_came(self):
        self.topic("t")
        in_topic, by_name = self.events("/api/v1/topics/t/tail"), self.events("/api/v1/mqtt/tail?name=t/%23")
        channel = self.channel()
        channel.queue_declare("q", durable=True)
        channel.queue_bind("q", "amq.topic", "t.#")
        in_queue = self.events("/api/v1/queues/%2F/q/tail")
        properties = Properties(PacketTypes.PUBLISH)
        properties.UserProperty = ("a", "1")
        producer = self.producer()  # its batch is just like one of MQTT's

        def by_kafka():
            producer.produce("t", b"\xff", "t/kafka", headers={"a": "1"})
            producer.flush(PATIENCE_S)

        for protocol, value, send in [
                ("mqtt", "é", lambda: self.paho("admin").publish("t/mqtt", "é", properties=properties)), ("kafka", "/w==", by_kafka),
                ("amqp", "v", lambda: channel.basic_publish("amq.topic", "t.amqp", b"v", pika.BasicProperties(headers={"a": 1})))]:
            send()
            for stream in (in_topic, by_name, in_queue):
                message = stream.message()
                self.assertEqual(message["protocol"], None if stream is in_queue and protocol != "amqp" else protocol)
                self.assertEqual((message["value"], message["value_encoding"]), (value, "base64" if protocol == "kafka" else "text"))
                self.assertEqual(message["key"], f"t.{protocol}" if stream is in_queue else f"t/{protocol}")
                self.assertEqual(message["headers"], [{"name": "a", "value": "1", "encoding": "text"}])

    def test_what_is_produced_is_what_a_consumer_gets(self):
        self.admin("POST", "/api/v1/topics", {"name": "t", "partitions": 7, "config": {"max.message.bytes": 1000}})
        producer, places = self.producer(partitioner="murmur2"), []
        producer.produce("t", "first", "key", on_delivery=lambda _, message: places.append(message.partition()))
        producer.flush(PATIENCE_S)
        made = self.admin("POST", "/api/v1/topics/t/messages", {"key": "key", "value": "AP8=", "value_encoding": "base64",
                                                                "headers": [{"name": "a", "value": None}]})
        self.assertEqual(made, {"topic": "t", "partition": places[0], "offset": 1})
        consumer = confluent_kafka.Consumer(self.kafka_settings(group_id="g"))
        consumer.assign([confluent_kafka.TopicPartition("t", places[0], 1)])
        message = consumer.poll(PATIENCE_S)
        consumer.close()
        self.assertEqual((message.key(), message.value(), message.headers()), (b"key", b"\0\xff", [("a", None)]))
        self.assertEqual(self.refusal("POST", "/api/v1/topics/t/messages", {"value": "x" * 2000})[0], 413)
        self.assertEqual(self.refusal("POST", "/api/v1/topics/t/messages", {"value": "x", "partition": 7}), (404, "unknown_partition"))
        self.assertEqual(self.refusal("POST", "/api/v1/topics/__consumer_offsets/messages", {"value": "x"})[0], 400)
        self.admin("POST", "/api/v1/topics/t/messages", {"value": "ééé", "key": "cut"})
        cut, = self.get("/api/v1/topics/t/messages?name=cut&max_value_bytes=3")["messages"]
        self.assertEqual((cut["value"], cut["value_bytes"], cut["truncated"]), ("é", 6, True))

    def test_only_committed_transactions_are_seen(self):
        self.topic("t")
        tail, producer = self.events("/api/v1/topics/t/tail"), self.producer(transactional_id="x")
        producer.init_transactions(PATIENCE_S)
        for value, end in (("aborted", producer.abort_transaction), ("committed", producer.commit_transaction), ("open", None)):
            producer.begin_transaction()
            producer.produce("t", value)
            producer.flush(PATIENCE_S)
            if end:
                end(PATIENCE_S)
        self.assertEqual(tail.message()["value"], "committed")
        self.assertEqual(values(self.pages("/api/v1/topics/t/messages?limit=5", "messages")), ["committed"])

    def test_a_tail_goes_on_where_it_was_lost_and_ends_with_its_topic_or_its_rights(self):
        self.fill(6, 2)
        first = self.events("/api/v1/topics/t/tail?from=start&limit=4")
        seen = [first.message()["value"] for _ in range(4)]
        self.assertIsNone(first.next())
        second = self.events("/api/v1/topics/t/tail?from=start", **{"Last-Event-ID": first.id})
        self.assertEqual(sorted(seen + [second.message()["value"] for _ in range(2)]), list("012345"))
        self.assertEqual(second.next()[0], "caught_up")
        limited = self.events("/api/v1/topics/t/tail", self.user("ada", "read topic:t"))
        self.assertEqual(limited.next()[0], "caught_up")
        self.rules("deny user:ada read topic:t")
        self.admin("POST", "/api/v1/topics/t/messages", {"value": "secret"})
        self.assertIsNone(limited.next())
        self.assertEqual(second.message()["value"], "secret")
        self.admin("DELETE", "/api/v1/topics/t")
        name, problem = second.next()
        self.assertEqual((name, problem["code"], second.next()), ("problem", "unknown_topic", None))

    def test_a_topic_is_changed_whole_or_not_at_all(self):
        self.fill(9)
        change = {"config": {"retention.ms": 500000}, "partitions": 4}
        self.assertEqual(self.admin("PATCH", "/api/v1/topics/t", change | {"dry_run": True})["partitions"], 4)
        self.assertEqual(self.refusal("PATCH", "/api/v1/topics/t", change | {"partitions": 2}), (400, "invalid_number_of_partitions"))
        self.assertEqual(self.refusal("PATCH", "/api/v1/topics/t", change, self.user("ada", "alter_configs topic:t")), (403, "denied"))
        said = lambda: [self.get("/api/v1/topics/t")["topic"][field] for field in ("partitions", "config")]
        self.assertEqual(said(), [3, {}])
        self.admin("PATCH", "/api/v1/topics/t", change)
        self.assertEqual(said(), [4, {"retention.ms": "500000"}])
        self.assertEqual(self.admin("PATCH", "/api/v1/topics/t", {"config": {"retention.ms": None}})["config"], {})
        for dry_run, left in ((True, "012345678"), (False, "1245678")):
            self.assertEqual(self.admin("POST", "/api/v1/topics/t/trim", {"before": "-1", "partitions": [0], "dry_run": dry_run})["records"], 2)
            self.assertEqual("".join(values(self.get("/api/v1/topics/t/messages")["messages"])), left)

    def test_a_group_is_seen_moved_and_deleted(self):
        self.fill(30)
        for protocol in ("classic", "consumer"):
            with self.subTest(protocol):
                group = f"/api/v1/groups/{protocol}"
                self.admin("POST", group + "/seek", {"topic": "t", "to": "4"})
                consumer = confluent_kafka.Consumer(self.kafka_settings(group_id=protocol, group_protocol=protocol, enable_auto_commit=False))
                consumer.subscribe(["t"])
                self.assertEqual(consumer.poll(PATIENCE_S).offset(), 4)
                seen = self.get(group)
                self.assertEqual([seen["group"][field] for field in ("kind", "members", "lag", "topics")], [protocol, 1, 18, ["t"]])
                self.assertAlmostEqual(seen["group"]["lag_seconds"], 100, delta=60)
                self.assertEqual(seen["members"][0]["assigned"], {"t": [0, 1, 2]})
                self.assertEqual({each["member"] for each in seen["offsets"]}, {seen["members"][0]["id"]})
                self.assertEqual(self.get(f"/api/v1/groups?search={protocol}")["groups"][0]["members"], 1)
                preview = self.admin("POST", group + "/seek", {"to": "+2", "dry_run": True})
                self.assertEqual(preview["offsets"][0].pop("topic_id"), self.get("/api/v1/topics/t")["topic"]["id"])
                self.assertEqual(preview["offsets"][0], {"topic": "t", "partition": 0, "from": 4, "to": 6, "lag": 4})
                self.assertEqual(self.refusal("POST", group + "/seek", {"to": "end"}), (409, "group_not_empty"))
                self.assertEqual(self.refusal("DELETE", group), (409, "group_not_empty"))
                consumer.close()
                self.admin("POST", group + "/seek", {"to": "-1" if protocol == "classic" else "start"})
        self.assertEqual([(each["name"], each["lag"]) for each in self.get("/api/v1/groups?sort=lag")["groups"]], [("consumer", 30), ("classic", 21)])
        self.assertEqual([each["name"] for each in self.pages("/api/v1/groups?limit=1&topic=t", "groups")], ["classic", "consumer"])
        for path, line in [("detail?group=*", 'braid_group_committed_offset{group="classic",topic="t",partition="1"} 3'),
                           ("detail?topic=*", 'braid_partition_next_offset{topic="t",partition="2"} 10'),
                           ("compat?as=kafka_exporter", 'kafka_consumergroup_lag_sum{consumergroup="classic",topic="t"} 21')]:
            figures = self.get("/metrics/" + path)
            self.assertIn(line, figures.splitlines())
            # The names of others are not ours to mend.
            self.assertIn(subprocess.run(["promtool", "check", "metrics"], input=figures, text=True, capture_output=True).returncode,
                          (0, 3) if "compat" in path else (0,))
        self.admin("DELETE", "/api/v1/groups/classic")
        self.assertEqual(self.refusal("GET", "/api/v1/groups/classic"), (404, "unknown_group"))


class Mqtt(HttpCase):
    def test_retained_names_are_a_tree_of_what_one_may_read(self):
        client = self.paho("admin")
        for name in ("a", "a/b", "a/b/c", "a/d", "a/", "e/f"):
            client.publish(name, name, retain=True)
        level = lambda query, user="admin": [(each["name"], each["retained"], each["below"])
                                             for each in self.pages("/api/v1/mqtt/names?limit=1" + query, "names", user)]
        self.assertEqual(level(""), [("a", True, 4), ("e", False, 1)])
        self.assertEqual(level("&under=a"), [("a/", True, 0), ("a/b", True, 1), ("a/d", True, 0)])
        self.assertEqual(level("", self.user("ada", "read mqtt:a/b/#")), [("a", False, 2)])
        self.assertEqual(sorted(values(self.pages("/api/v1/mqtt/retained?name=a/%2B&limit=2", "messages"))), ["a/", "a/b", "a/d"])
        self.admin("POST", "/api/v1/mqtt/messages", {"name": "e/f", "value": "", "retain": True})
        self.assertEqual(level(""), [("a", True, 4)])

    def test_the_cursor_of_retained_messages_has_no_name_that_one_may_not_read(self):
        # Each lies below the one before, which gives them an order. The first two fill a page.
        for name, value in ("a", "\1" * 800_000), ("a/b", "\1" * 800_000), ("a/b/secret", "s"), ("a/b/secret/c", "c"):
            self.paho("admin").publish(name, value, retain=True)
        self.user("ada", "read mqtt:a", "read mqtt:a/b", "read mqtt:a/+/+/c")
        path = "/api/v1/mqtt/retained?limit=2&max_value_bytes=800000"
        self.assertNotIn(b"secret", base64.urlsafe_b64decode(self.get(path, "ada")["next"] + "=="))
        self.assertEqual([each["name"] for each in self.pages(path, "messages", "ada")], ["a", "a/b", "a/b/secret/c"])

    def test_retained_messages_are_found_once_among_many_that_one_may_not_read(self):
        client, own = self.paho("admin"), [f"{i}/own/{j}" for i in range(3) for j in range(4)]
        for name in [f"{i % 3}/other/{i}" for i in range(3000)]:
            client.publish(name, "v", 0, retain=True)
        for name in own:
            client.publish(name, "v", retain=True)
        self.user("ada", "read mqtt:+/own/#")
        for limit in 1, 3, 100:
            self.assertEqual(sorted(each["name"] for each in self.pages(f"/api/v1/mqtt/retained?limit={limit}", "messages", "ada")), own)

    def test_a_publish_reaches_subscribers_with_its_properties(self):
        client, got = self.paho("admin"), []
        publish = lambda **more: self.admin("POST", "/api/v1/mqtt/messages", {"name": "a/b", "value": "v"} | more)
        self.assertEqual(publish(), {"name": "a/b", "reached": False, "topic": None})
        client.client.on_message = lambda _, __, message: got.append(message)
        client.subscribe("a/#")
        self.assertTrue(publish(headers=[{"name": "x", "value": "1"}, {"name": "braid.content-type", "value": "text/plain"}])["reached"])
        eventually(lambda: got)
        self.assertEqual((got[0].properties.UserProperty, got[0].properties.ContentType), ([("x", "1")], "text/plain"))
        self.topic("a")
        self.assertEqual(publish(qos=0)["topic"], "a")
        for wrong in ({"name": "a/#"}, {"name": "$SYS/x"}, {"headers": [{"name": "x", "value": "/w==", "encoding": "base64"}]}):
            self.assertEqual(self.refusal("POST", "/api/v1/mqtt/messages", {"name": "a", "value": ""} | wrong)[0], 400)

    def test_a_tail_that_does_not_read_holds_nobody_up_and_is_told_what_it_missed(self):
        tail, client = self.events("/api/v1/mqtt/tail?name=big&max_value_bytes=1000000"), self.paho("admin")
        for _ in range(60):
            client.publish("big", "x" * 500_000)
        counted = {"message": 0, "dropped": 0}
        while sum(counted.values()) < 60:
            name, data = tail.next()
            counted[name] += data.get("messages", 1)
        self.assertGreater(min(counted.values()), 0)
        self.assertEqual(self.metrics()["mqtt_subscriptions"], 1)
        tail.close()
        eventually(lambda: self.metrics()["mqtt_subscriptions"] == 0)

    def test_clients_are_seen_and_kicked(self):
        device, channel, kafka = self.paho("admin", client_id="pump"), self.channel(), self.kafka("admin")
        device.subscribe("a/#")
        channel.basic_consume(channel.queue_declare("q", durable=True).method.queue, print)
        clients = {each["protocol"]: each for each in self.pages("/api/v1/clients?limit=1", "clients")}
        self.assertEqual([clients["mqtt"][field] for field in ("client_id", "user", "version", "subscriptions")], ["pump", "admin", "5.0", 1])
        self.assertEqual(clients["kafka"]["peer"], "%s:%d" % kafka.getsockname())
        self.assertEqual(self.get("/api/v1/clients?search=pum")["total"], 1)
        self.assertEqual([self.get("/api/v1/clients/" + clients[each]["id"])["reads"] for each in ("mqtt", "amqp")], [["a/#"], ["q"]])
        for client in clients.values():
            self.admin("DELETE", "/api/v1/clients/" + client["id"])
        self.assertEqual(device.ends.get(timeout=PATIENCE_S), 0x98)
        self.assertEqual(kafka.recv(1), b"")
        with self.assertRaisesRegex(pika.exceptions.ConnectionClosedByBroker, "320.*an operator"):
            channel.connection.sleep(PATIENCE_S)
        eventually(lambda: (self.get("/api/v1/clients")["total"], self.metrics()["connections_kicked_total"]) == (0, 3))
        eventually(lambda: self.metrics()["amqp_consumers"] == 0)

    def test_a_session_that_is_deleted_stays_so(self):
        for name in ("away", "here/1"):
            client = self.paho("admin", client_id=name, version=paho.MQTTv311, lasting=True)
            client.subscribe("a")
            if name == "away":
                client.close()
        eventually(lambda: self.get("/api/v1/sessions?connected=false")["total"] == 1)
        self.admin("POST", "/api/v1/mqtt/messages", {"name": "a", "value": "v"})
        away = self.get("/api/v1/sessions/away")
        self.assertEqual((away["waiting"], away["filters"], away["client"]), (1, [{"filter": "a", "qos": 1}], None))
        self.assertEqual([each["client_id"] for each in self.pages("/api/v1/sessions?limit=1", "sessions")], ["away", "here/1"])
        self.assertEqual(self.get("/api/v1/clients/" + self.get("/api/v1/sessions/here%2F1")["client"])["reads"], ["a"])
        for name in ("away", "here%2F1"):
            self.admin("DELETE", "/api/v1/sessions/" + name)
        client.ends.get(timeout=PATIENCE_S)
        self.assertEqual(self.paho("admin", client_id="away", version=paho.MQTTv311).code, 0)
        self.broker.kill()
        self.broker.start()
        eventually(lambda: self.http("GET", "/readyz")[0] == 200)
        self.assertEqual(self.get("/api/v1/sessions")["total"], 0)


class Starts(ClusterCase):
    def test_no_session_is_missed_while_they_are_read(self):
        node, = self.start(self.node(1))
        names = [f"pump-{n}" for n in range(40)]
        for name in names:
            client = secured.Mqtt(node.ports["mqtt"], client_id=name, version=paho.MQTTv311, lasting=True)
            client.subscribe([(f"{name}/{n}", 1) for n in range(500)] + [("all", 1)])
            client.close()
        questions = {"/api/v1/sessions": lambda it: it["total"],
                     "/api/v1/trace?name=all": lambda it: sum(step["kind"] == "subscription" and step["gets"] for step in it["steps"])}
        for path, count in 3 * list(questions.items()):
            node.kill()
            node.launch()
            self.assertEqual(count(eventually(lambda: node.get(path), pause_s=0)), len(names), path)
        node.says("; ready")


class Queues(HttpCase):
    DEAD = "/api/v1/queues/%2F/dead/"

    def bury(self, count, queues=("a", "b"), **arguments):
        """Each queue gets every message from one exchange, and rejects every other."""
        channel = self.channel()
        channel.exchange_declare("x", "fanout", durable=True)
        channel.queue_declare("dead", durable=True)
        for queue in queues:
            channel.queue_declare(queue, durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"} | arguments)
            channel.queue_bind(queue, "x")
        for i in range(count):
            channel.basic_publish("x", "key", str(i), pika.BasicProperties(delivery_mode=2))
            for queue in queues:
                tag = channel.basic_get(queue)[0].delivery_tag
                channel.basic_reject(tag, False) if queue == queues[i % len(queues)] else channel.basic_ack(tag)
            eventually(lambda: self.depth("dead") == i + 1)
        # A queue holds a dead letter until the other has stored it, and writes that down later still; at a commit at the latest.
        worker = channel.connection.channel()
        worker.tx_select()
        for queue in queues:
            eventually(lambda: self.depth(queue) == 0)
            channel.basic_publish("", queue, "last", pika.BasicProperties(delivery_mode=2))
            worker.basic_ack(worker.basic_get(queue)[0].delivery_tag)
            worker.tx_commit()
        return channel

    def depth(self, queue):
        return self.get(f"/api/queues/%2F/{queue}")["messages"]

    @staticmethod
    def drain(channel, queue):
        return [(got[2].decode(), got[0]) for got in iter(lambda: channel.basic_get(queue, True), (None, None, None))]

    def test_a_look_changes_nothing(self):
        channel = self.channel()
        channel.queue_declare("q", durable=True, arguments={"x-max-priority": 3})
        for i in range(7):
            channel.basic_publish("", "q", str(i), pika.BasicProperties(priority=2 * (i % 2)))
        held, returned = channel.basic_get("q")[0], channel.basic_get("q")[0]
        channel.basic_nack(returned.delivery_tag)
        eventually(lambda: self.get("/api/queues/%2F/q")["messages_ready"] == 6)
        seen = self.pages("/api/v1/queues/%2F/q/messages?limit=2", "messages")
        self.assertEqual([(each["value"], each["redelivered"]) for each in seen], [(body, body == "3") for body in "350246"])
        self.assertEqual(values(self.get("/api/v1/queues/%2F/q/messages?contains=4")["messages"]), ["4"])
        self.assertIn('braid_queue_unacknowledged_messages{vhost="/",queue="q"} 1', self.get("/metrics/detail?queue=q").splitlines())
        self.assertIn('rabbitmq_queue_messages{vhost="/",queue="q"} 7', self.get("/metrics/compat?as=rabbitmq").splitlines())
        for path in ("detail?queue=*", "compat?as=rabbitmq"):
            subprocess.run(["promtool", "check", "metrics"], input=self.get("/metrics/" + path), text=True, check=True)
        self.assertEqual([(body, method.redelivered) for body, method in self.drain(channel, "q")], [(body, body == "3") for body in "350246"])
        channel.basic_ack(held.delivery_tag)

    def test_a_tail_sees_what_a_consumer_takes_at_once(self):
        channel = self.channel()
        channel.basic_consume(channel.queue_declare("q").method.queue, lambda *_: None, auto_ack=True)
        tail = self.events("/api/v1/queues/%2F/q/tail?header=wanted")
        for i in range(120):  # for over a second, so that the queue trims its log meanwhile
            channel.basic_publish("", "q", str(i), pika.BasicProperties(headers={"wanted": True} if i % 10 == 9 else {}))
            time.sleep(0.01)
        self.assertEqual([tail.message()["value"] for _ in range(12)], [str(i) for i in range(9, 120, 10)])
        channel.queue_delete("q")
        self.assertEqual(tail.next()[1]["code"], "unknown_queue")

    def test_dead_letters_go_back_one_or_all_to_where_they_died(self):
        channel = self.bury(6)
        forged = {"x-death": [{"queue": "a", "reason": "rejected"}]}
        channel.basic_publish("", "dead", "forged", pika.BasicProperties(delivery_mode=2, headers=forged))
        dead = self.get(self.DEAD + "messages")["messages"]
        self.assertEqual([each.get("death", {}).get("queue") for each in dead], [*"ababab", None])
        preview = self.admin("POST", self.DEAD + "redrive", {"dry_run": True})
        self.assertRegex(preview.pop("until"), r"^\d+_0-7$")
        self.assertEqual(preview, {"moved": 6, "skipped": 1, "to": {"a": 3, "b": 3}, "more": False, "applied": False})
        for moved in (1, 0):
            done = self.admin("POST", self.DEAD + "redrive", {"ids": [dead[3]["id"]]})
            self.assertEqual((done["moved"], done["skipped"]), (moved, 1 - moved))
        self.broker.kill()
        self.broker.start()
        self.assertEqual(values(self.get(self.DEAD + "messages")["messages"]), [*"01245", "forged"])
        self.assertTrue(self.admin("POST", self.DEAD + "redrive", {"limit": 1})["more"])
        self.assertEqual(self.admin("POST", self.DEAD + "redrive", {})["to"], {"a": 2, "b": 2})
        channel = self.channel()
        self.assertEqual([(body, method.exchange, method.routing_key) for body, method in self.drain(channel, "b")],
                         [(body, "x", "key") for body in "315"])
        channel.basic_reject(channel.basic_get("a")[0].delivery_tag, False)
        eventually(lambda: self.depth("dead") == 2)
        self.assertEqual(self.get(self.DEAD + "messages")["messages"][1]["death"]["count"], 2)
        self.assertEqual(self.admin("POST", self.DEAD + "redrive", {"to": "b"})["moved"], 2)
        self.assertEqual([[body for body, _ in self.drain(channel, queue)] for queue in ("a", "b", "dead")], [["2", "4"], ["forged", "0"], []])

    def test_what_a_full_or_forbidden_queue_does_not_take_stays(self):
        self.bury(4, ["a"], **{"x-max-length": 3, "x-overflow": "reject-publish"})
        self.user("ada", "read queue:dead", "write exchange:amq.default")
        self.rules("deny user:ada write queue:a")
        self.assertEqual(self.refusal("POST", self.DEAD + "redrive", {}, "ada"), (403, "denied"))
        done = self.admin("POST", self.DEAD + "redrive", {})
        self.assertEqual((done["moved"], done["skipped"], values(self.get(self.DEAD + "messages")["messages"])), (3, 1, ["3"]))

    def test_a_redrive_into_a_full_queue_drops_and_doubles_nothing(self):
        channel = self.channel().connection.channel()
        channel.queue_declare("dead", durable=True)
        for body in "abcdef":
            channel.basic_publish("", "dead", body)
        eventually(lambda: self.depth("dead") == 6)
        for overflow, left in [("drop-head", 4), ("reject-publish-dlx", 2)]:
            channel.queue_declare(overflow, durable=True, arguments={
                "x-max-length": 2, "x-overflow": overflow, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
            self.assertEqual(self.admin("POST", self.DEAD + "redrive", {"to": overflow})["skipped"], left)
        self.assertEqual(values(self.pages(self.DEAD + "messages?limit=10", "messages")), ["e", "f"])

    def test_what_is_small_on_the_wire_and_large_as_json_is_bounded(self):
        self.assertEqual(self.http("POST", self.DEAD + "redrive", {"ids": ["0"] * 30_000})[0], 413)
        self.topic("t")
        self.admin("POST", "/api/v1/topics/t/messages", {"value": "", "headers": [{"name": "a", "value": ""}] * 1500})
        shown, = self.admin("GET", "/api/v1/topics/t/messages")["messages"]
        self.assertEqual((len(shown["headers"]), shown["truncated"]), (1000, True))

    def test_what_expires_during_its_redrive_arrives_once(self):
        channel = self.channel().connection.channel()
        channel.queue_declare("a", durable=True)
        channel.queue_declare("dead", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "a", "x-message-ttl": 1000})
        for i in range(5000):
            channel.basic_publish("", "dead", str(i))
        eventually(lambda: self.depth("a"))
        while self.depth("dead"):
            self.admin("POST", self.DEAD + "redrive", {"to": "a", "limit": 5})
        eventually(lambda: self.depth("a") >= 5000)
        self.assertEqual(self.depth("a"), 5000)

    def test_a_stop_in_order_cuts_no_move_of_a_redrive_in_two(self):
        channel = self.channel().connection.channel()
        names = ["dead", *(f"q{i}" for i in range(100))]
        for name in names:
            channel.queue_declare(name, durable=True)
            channel.queue_bind(name, "amq.direct", name[0])
        dying = {"message-ttl": 0, "dead-letter-exchange": "", "dead-letter-routing-key": "dead"}
        self.admin("PUT", "/api/policies/%2F/dying", {"pattern": "^q", "definition": dying})
        channel.confirm_delivery()
        for i in range(300):
            channel.basic_publish("amq.direct", "q", str(i), pika.BasicProperties(delivery_mode=2))
        eventually(lambda: self.depth("dead") == 30_000)
        self.admin("DELETE", "/api/policies/%2F/dying")
        with concurrent.futures.ThreadPoolExecutor() as beside:
            redrive = beside.submit(self.http, "POST", self.DEAD + "redrive", {})
            eventually(lambda: self.depth("dead") < 30_000)
            self.broker.restart(by_force=False)
        self.assertEqual(sum(map(self.depth, names)), 30_000)
        self.assertRegex(str(redrive.result()), f"(after|'moved':) {30_000 - self.depth('dead')}")

    def test_a_get_takes_nothing_once_the_node_stops(self):
        channel = self.channel()
        channel.queue_declare("q", durable=True)
        for _ in range(2):
            channel.basic_publish("", "q", "kept", pika.BasicProperties(delivery_mode=2))
        body = b'{"count": 2, "ackmode": "ack_requeue_false", "encoding": "auto"}'
        slow = self.tcp(self.broker.ports["http"])
        slow.sendall(f"POST /api/queues/%2F/q/get HTTP/1.1\r\nHost: localhost\r\nAuthorization: {basic('admin')['Authorization']}\r\n"
                     f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n".encode())
        self.assertEqual(self.depth("q"), 2)
        with concurrent.futures.ThreadPoolExecutor() as beside:
            restart = beside.submit(self.broker.restart, by_force=False)
            self.assertRaises(pika.exceptions.AMQPError, channel.connection.sleep, PATIENCE_S)
            slow.sendall(body)
            restart.result()
        self.assertEqual(self.depth("q"), 2)

    def test_redrives_at_once_move_each_message_once(self):
        channel = self.channel().connection.channel()
        for queue in ("dead", "a"):
            channel.queue_declare(queue, durable=True)
        for i in range(3000):
            channel.basic_publish("", "dead", str(i))
        eventually(lambda: self.depth("dead") == 3000)
        threads = [threading.Thread(target=self.http, args=("POST", self.DEAD + "redrive", {"to": "a"})) for _ in range(4)]
        for action in (threading.Thread.start, threading.Thread.join):
            list(map(action, threads))
        self.assertEqual(values(self.pages("/api/v1/queues/%2F/a/messages?limit=1000", "messages")), [str(i) for i in range(3000)])
        self.assertEqual(self.depth("dead"), 0)


class Counters(HttpCase):
    SETTINGS = ("limits.max_connections=4", "kafka.quota_window=1s")

    def test_what_happens_to_clients_is_counted(self):
        first = self.paho("admin", client_id="twin", will="gone")
        self.paho("admin", client_id="twin")
        first.ends.get(timeout=PATIENCE_S)
        channel = self.channel()
        channel.queue_declare("q", durable=True)
        channel.basic_publish("", "q", "v")
        channel.basic_ack(channel.basic_get("q")[0].delivery_tag)
        expected = dict(mqtt_takeovers_total=1, mqtt_wills_total=1, queues=1, cluster_nodes=1, cluster_has_leader=1, healthy=1,
                        connections_refused_total=0, **{'messages_acknowledged_total{protocol="amqp"}': 1})
        eventually(lambda: expected.items() <= self.metrics().items() and self.metrics()["open_connections"] == 2)
        for _ in range(3):
            self.tcp(self.broker.ports["mqtt"])
        self.http("GET", "/api/v1/nothing")
        eventually(lambda: self.metrics()["connections_refused_total"] == 1)
        self.assertEqual(self.metrics()['http_answers_total{status="4xx"}'], 1)

    def test_publishing_draws_from_the_quota(self):
        self.topic("t")
        self.user("ada", "write topic:t")
        kafka_requests.ask(self.kafka("admin"), "AlterClientQuotas", 1, entity_type="user", entity_name="ada", key="producer_byte_rate", value=1e5)
        for _ in range(3):
            self.assertEqual(self.http("POST", "/api/v1/topics/t/messages", {"value": "x" * 100_000}, basic("ada"))[0], 201)
        pauses = self.metrics()["quota_pauses_total"]
        self.assertGreater(pauses, 0)
        publish = lambda size: self.http("POST", "/api/v1/topics/t/messages", {"value": "x" * size}, basic("ada"))[0]
        impatient = threading.Thread(target=publish, args=[400_000])
        impatient.start()
        eventually(lambda: self.metrics()["quota_pauses_total"] > pauses)  # who comes before that waits with it
        self.assertEqual(publish(1), 429)
        impatient.join()


class Tenants(HttpCase):
    def test_a_tenant_sees_and_reaches_its_own_only(self):
        self.user("ada", "all topic:*", "all group:*", "all mqtt:#", "all queue:*", "all exchange:*", tenant="dev")
        tail = self.events("/api/v1/mqtt/tail", "ada")
        for user in ("admin", "ada"):
            for method, path, body in [
                    ("POST", "/api/v1/topics", {"name": "t"}), ("POST", "/api/v1/topics/t/messages", {"value": user}),
                    ("POST", "/api/v1/groups/g/seek", {"topic": "t", "to": "start"}), ("PUT", "/api/queues/%2F/q", {}),
                    ("POST", "/api/exchanges/%2F/amq.default/publish", {"routing_key": "q", "payload": user}),
                    ("POST", "/api/bindings/%2F/e/amq.direct/q/q", {"routing_key": user}),
                    ("POST", "/api/v1/mqtt/messages", {"name": "r/a", "value": user, "retain": True})]:
                self.assertLess(self.http(method, path, body, basic(user))[0], 300, path)
        self.assertEqual([(each["name"], each["value"]) for each in (tail.message(), tail.message())], [("t", "ada"), ("r/a", "ada")])
        for path in ("topics/t/messages", "queues/%2F/q/messages", "mqtt/retained"):
            self.assertEqual(values(self.get("/api/v1/" + path, "ada")["messages"]), ["ada"])
        for things, field, seen in [("topics", "name", {"t"}), ("groups", "name", {"g"}), ("queues", "vhost", {"dev"}),
                                    ("exchanges", "vhost", {"dev"}), ("bindings", "routing_key", {"ada"})]:
            self.assertEqual({each[field] for each in self.get("/api/v1/" + things, "ada")[things]}, seen)
        self.assertEqual(self.get("/api/v1/groups/g", "ada")["offsets"][0]["topic"], "t")
        self.assertEqual([each["name"] for each in self.get("/api/v1/groups")["groups"]], ["dev.g", "g"])
        self.admin("PUT", "/api/vhosts/other")
        self.admin("PUT", "/api/queues/other/q")
        for method, path, status in [("GET", "/api/queues/other/q", 404), ("DELETE", "/api/queues/other/q", 403),
                                     ("GET", "/api/v1/queues/other/q/messages", 403), ("GET", "/api/v1/clients", 403),
                                     ("GET", "/api/v1/sessions", 403), ("GET", "/metrics/detail?queue=*", 403)]:
            self.assertEqual(self.refusal(method, path, user="ada")[0], status, path)
