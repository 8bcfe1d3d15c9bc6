# Braid, Apache-2.0.
#
# What a client may, beyond the table: wildcards, changes on open connections, tenants, quotas, the audit, and the
# spellings of other brokers.
import base64
import concurrent.futures
import struct
import threading
import time
import uuid

import confluent_kafka.admin
import paho.mqtt.client as paho
import pika

import kafka_groups
import kafka_requests
from broker import eventually
from mqtt_puppets import PahoPython
from secured import PASSWORD, PATIENCE_S, SecuredCase, basic


class RulesTest(SecuredCase):
    def setUp(self):
        super().setUp()
        self.start("kafka.quota_window=1s", "kafka.group_consumer_heartbeat_interval=200ms")
        self.root = self.paho("admin")

    def test_a_wildcard_brings_only_what_is_allowed_live_retained_and_stored(self):
        self.topic("kept")
        self.user("ada", "read mqtt:a/#", "read mqtt:kept/#")
        self.rules("deny * read mqtt:a/secret", "deny user:ada read topic:kept")
        names = ("b", "a/secret", "kept/x", "a/open")
        for lasting in (False, True):
            for name in names:
                self.root.publish(name, "x", retain=True)
            ada = self.paho("ada", client_id="ada", version=paho.MQTTv311, lasting=lasting)
            self.assertEqual([ada.subscribe(each) for each in ("a/secret", "b/#", "kept/#", "$share/g/a/#", "#")], [0x80] * 4 + [1])
            self.assertEqual(ada.until("a/open"), [])
            for name in (*names, "a/end"):
                self.root.publish(name)
            self.assertEqual(ada.until("a/end"), ["a/open"])
            ada.close()

    def test_nobody_shares_a_subscription_who_would_take_messages_and_not_get_them(self):
        routes = "[{filter: 'plant/vault/#', topic: vault}, {filter: 'plant/+/heat', topic: heat}, {filter: 'yard/+', topic: heat}]"
        self.admin("PATCH", "/api/v1/settings", {"settings": {"routes": routes}})
        for name in ("plant", "vault", "heat", "yard"):
            self.topic(name)
        self.user("ada", "read mqtt:#")
        self.rules("deny user:ada read topic:vault", "deny user:ada read topic:later")
        for user, refused, granted in (
                ("ada", ("plant/#", "plant/+/door", "later/#"), ("plant/hall/#", "live/#")),
                (self.user("bob", "read topic:plant"), ("plant/hall/#",), ("plant/hall/door",)),
                (self.user("cem", "read topic:heat"), ("yard/#",), ("yard/+",)),
                (self.user("dan", "read topic:vault"), ("plant/#",), ("plant/vault/#",))):
            client = self.paho(user)
            with self.subTest(user):
                self.assertEqual([client.subscribe("$share/g/" + each) for each in refused + granted],
                                 [0x87] * len(refused) + [1] * len(granted))

    def test_others_get_what_waited_for_a_member_whose_user_is_deleted(self):
        port, got, numbers = self.broker.ports["mqtt"], set(), {str(number) for number in range(600)}
        old = PahoPython(port, "old", self.user("ada", "read mqtt:#"), PASSWORD, ReceiveMaximum=1)
        sender, goes_on = PahoPython(port, "sender", "admin", PASSWORD), threading.Event()
        for each in (old, sender):
            self.addCleanup(each.close)
        old.client.on_message = lambda _, __, message: (goes_on.wait(PATIENCE_S), got.add(message.payload.decode()), time.sleep(0.01))
        old.subscribe("$share/g/work")
        sender.publish_all(("work", number) for number in numbers)
        self.root.client.on_message = lambda _, __, message: got.add(message.payload.decode())
        self.root.subscribe("$share/g/work")
        goes_on.set()
        self.admin("DELETE", "/api/v1/users/ada")
        eventually(lambda: got == numbers, lambda: len(got))

    def test_nothing_is_acknowledged_and_dropped_while_a_deleted_users_connection_is_about_to_end(self):
        self.root.subscribe("readings")
        ada = self.paho(self.user("ada", "write mqtt:#"), version=paho.MQTTv311)
        self.admin("DELETE", "/api/v1/users/ada")
        time.sleep(0.02)  # all loops know, and its connection is not told yet
        ada.client.publish("readings", "late", 1)
        ada.ends.get(timeout=PATIENCE_S)
        if not ada.answers.empty():
            self.assertEqual(self.root.next(), ("readings", "late"))

    def test_a_member_joins_again_when_its_right_is_back_unless_it_has_unsubscribed(self):
        self.user("ada", "read mqtt:#")
        members = [self.paho("ada", client_id=f"m{lasting}", version=paho.MQTTv311, lasting=lasting) for lasting in (False, True)]
        for member in members:
            self.assertEqual([member.subscribe(f"$share/g/{name}") for name in ("work", "other")], [1, 1])
        self.rules("allow user:ada read mqtt:#", change="remove")
        self.await_metric("mqtt_subscriptions", lambda now: now == 0)
        for member in members:
            member.client.unsubscribe("$share/g/other")
            member.answers.get(timeout=PATIENCE_S)
        self.rules("allow user:ada read mqtt:#")
        self.await_metric("mqtt_subscriptions", lambda now: now == 2)
        for name in ("other", "work", "work"):
            self.root.publish(name)
        self.assertEqual([member.next()[0] for member in members], ["work"] * 2)

    def test_no_name_widens_a_rule(self):
        self.rules("allow * all mqtt:dev/%c/#", "allow * all mqtt:home/%u", "allow * read mqtt:end")
        for name in ("#", "+", "other/x"):
            client = self.paho(self.user(name), client_id=name)
            client.subscribe("#")
            for each in ("dev/other/x", "home/other", "home/other/x", "end"):
                self.root.publish(each)
            self.assertEqual(client.until("end"), [])
        self.rules("allow * all queue:~^{username}$", "allow user:ada all queue:*", "deny * all queue:payroll")
        for user, name in ((".*", "other"), ("ada", "pay\nroll")):
            with self.pika(self.user(user)) as connection:
                connection.channel().queue_declare(user)
                self.assert_403(connection, lambda channel: channel.queue_declare(name))

    def test_a_rule_for_an_address_range(self):
        self.rules(f"allow user:{self.user('ada')} read mqtt:a", **{"from": "127.1.0.0/16"})
        self.assertEqual([self.paho("ada", source=each).subscribe("a") for each in ("127.1.2.3", "127.2.2.3")], [1, 0x87])

    def test_a_changed_rule_and_a_deleted_user_reach_open_connections(self):
        self.topic("t")
        self.user("ada", "all topic:t", "all queue:*", "all mqtt:#")
        mqtt, amqp, kafka = self.paho("ada", will="will"), self.pika("ada"), self.kafka("ada")
        members = [self.paho("ada", client_id=f"m{lasting}", version=paho.MQTTv311, lasting=lasting) for lasting in (False, True)]
        for member in (*members, self.root):
            member.subscribe("$share/g/work")
        self.root.subscribe("will")
        mqtt.subscribe("#")
        channel = amqp.channel()
        channel.queue_declare("q")
        channel.basic_consume("q", print)
        fetch = lambda **more: kafka_requests.ask(kafka, "Fetch", 11, topic="t", forgotten_topics_data=[], min_bytes=1, max_wait_ms=1, **more)
        session = fetch(session_epoch=0).session_id
        self.assertEqual(fetch(session_id=session, session_epoch=1, topics=[]).responses, [])
        before = self.metrics()["mqtt_subscriptions"]

        self.rules("deny user:ada read topic:t", "deny user:ada read queue:q", "deny user:ada read mqtt:work")
        self.assertIn(29, kafka_requests.found(fetch(session_id=session, session_epoch=2, topics=[]), "error_code"))
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403", channel.start_consuming)
        self.await_metric("mqtt_subscriptions", lambda now: now == before - 2)
        for name in ("t/x", "work", "work", "work", "end"):
            self.root.publish(name)
        self.assertEqual(mqtt.until("end"), [])
        self.assertEqual([self.root.next()[0] for _ in range(3)], ["work"] * 3)

        self.assertEqual(self.braid("user", "delete", "ada").returncode, 0)
        self.user("ada", roles=["administrator"])  # is somebody else
        self.assertEqual(mqtt.ends.get(timeout=PATIENCE_S), 0x87)
        self.assertRaisesRegex(pika.exceptions.ConnectionClosedByBroker, "320", amqp.sleep, PATIENCE_S)
        self.assertEqual(kafka.recv(1), b"")
        self.root.publish("will", "none before")
        self.assertEqual(self.root.next(), ("will", "none before"))

    def test_a_will_that_became_forbidden_does_not_come_behind_a_crash(self):
        self.topic("will")
        self.user("ada", "write topic:will", "read mqtt:#")
        again = lambda **more: self.paho("ada", client_id="ada", version=paho.MQTTv311, lasting=True, **more)
        ada = again(will="will")
        ada.subscribe("$share/g/work")
        self.await_metric("mqtt_subscriptions", lambda now: now == 1)
        self.rules("deny user:ada write topic:will", "deny user:ada read mqtt:work")
        self.await_metric("mqtt_subscriptions", lambda now: now == 0)  # the connection has heard of it
        ada.subscribe("stored")
        self.broker.kill()
        self.broker.start()
        self.assertEqual(again().code, 0)  # behind the will, if there is one
        self.assertEqual(self.records("admin", "will"), [])

    def test_a_share_fetch_that_waits_brings_nothing_that_became_forbidden(self):
        for name, denied in (("t", "topic"), ("g", "group")):
            self.topic(name)
            topic_id = uuid.UUID(bytes=base64.urlsafe_b64decode(self.admin("GET", f"/api/v1/topics/{name}")["topic"]["id"] + "=="))
            kafka = self.kafka(self.user(name, f"read topic:{name}", f"read group:{name}"))
            eventually(lambda: kafka_groups.ask(kafka, "ShareGroupHeartbeat", 1, name, topic_id) == 0)
            eventually(lambda: kafka_groups.ask(kafka, "ShareFetch", 1, name, topic_id) == 0)
            # Group, member, epoch, time to wait, bytes, records; the partitions are those of the session.
            fields = (b"\2" + name.encode()) * 2 + struct.pack(">6i", 1, PATIENCE_S * 250, 1, 1 << 20, 10, 10) + b"\1\1"
            with concurrent.futures.ThreadPoolExecutor() as beside:
                answer = beside.submit(kafka_groups.exchange, kafka, "ShareFetch", 1, fields)
                time.sleep(0.3)  # for it to wait; one that comes later is refused as well
                self.rules(f"deny user:{name} read {denied}:{name}")
                self.root.publish(name, "secret")
                self.assertNotIn(b"secret", answer.result())

    def test_a_consumers_pattern_follows_its_rules(self):
        for name in ("t1", "t2"):
            self.topic(name)
        consumer = confluent_kafka.Consumer(self.librdkafka(self.user("ada", "read group:g", "read topic:t1")) |
                                            {"group.id": "g", "group.protocol": "consumer"})
        self.addCleanup(consumer.close)
        consumer.subscribe(["^t.*"])
        def assigned():
            consumer.poll(0.05)
            return {each.topic for each in consumer.assignment()}
        eventually(lambda: assigned() == {"t1"}, assigned)
        self.rules("allow user:ada read topic:t2")
        eventually(lambda: assigned() == {"t1", "t2"}, assigned)
        self.rules("deny user:ada all topic:t1")
        eventually(lambda: assigned() == {"t2"}, assigned)

    def test_what_a_get_brings_to_a_channel_that_was_closed_for_its_rights_goes_back(self):
        own = self.pika("admin")
        watcher = own.channel()
        for name in ("listened", "pulled"):
            watcher.queue_declare(name)
        counts = lambda name: watcher.queue_declare(name, passive=True).method
        watcher.basic_publish("", "pulled", "x")
        eventually(lambda: counts("pulled").message_count == 1)
        channel = self.pika(self.user("ada", "all queue:*")).channel()
        channel.basic_consume("listened", lambda *_: None)
        raw = channel.connection._impl._transport._sock
        self.addCleanup(raw.close)
        raw.settimeout(PATIENCE_S)
        # So many that one of them is under way when the rule comes.
        methods = pika.spec.Basic.Get(queue="pulled"), pika.spec.Basic.Nack(0, multiple=True, requeue=True)
        raw.sendall(b"".join(pika.frame.Method(channel.channel_number, each).marshal() for each in methods) * 10_000)
        self.rules("deny user:ada read queue:listened")
        eventually(lambda: counts("listened").consumer_count == 0)
        eventually(lambda: counts("pulled").message_count == 1)
        own.close()

    def test_two_tenants_use_the_same_names_and_see_nothing_else(self):
        self.topic("outside")
        tenants = ("dev", "ops")
        away = lambda tenant: self.paho(tenant, client_id="same", version=paho.MQTTv311, lasting=True)
        for tenant in tenants:
            self.user(tenant, tenant=tenant, roles=["administrator"])
            self.assertEqual(self.produce(self.librdkafka(tenant), "orders", f"kafka of {tenant}"), 0)
            client = away(tenant)
            self.assertEqual([client.subscribe(each) for each in ("#", "$SYS/#", "$share/g/+/shared")], [1] * 3)
            client.close()
        self.broker.kill()
        self.broker.start()
        self.paho("admin", client_id="dev.same").publish("outside/shared", "x", retain=True)
        for tenant in tenants:
            for name in ("orders/1", "live/shared", "end"):
                self.paho(tenant).publish(name, f"mqtt of {tenant}", retain=name == "end")
        for tenant in tenants:
            client, own = away(tenant), [f"kafka of {tenant}", f"mqtt of {tenant}"]
            self.assertCountEqual([client.next() for _ in range(4)], [(name, own[1]) for name in ("orders/1", "live/shared", "live/shared", "end")])
            client.subscribe("+/#")
            self.assertEqual(client.next(), ("end", own[1]))
            self.assertEqual(self.records("admin", f"{tenant}.orders"), own)
            read = self.kcat(self.librdkafka(tenant) | {"auto.offset.reset": "earliest"}, "-G", "g", "-c", 2, "orders")
            self.assertEqual(read.stdout.splitlines(), own)
            kafka = self.kafka(tenant)
            for request, version, field, names in (("Metadata", 12, "name", ["orders"]), ("ListGroups", 4, "group_id", ["g"]), ("OffsetFetch", 7, "name", ["orders"])):
                self.assertEqual(kafka_requests.found(kafka_requests.ask(kafka, request, version, topics=None, group_id="g"), field), names)
            foreign = kafka_requests.ask(self.kafka("admin"), "Metadata", 12, name="outside").topics[0].topic_id
            self.assertEqual(kafka_requests.ask(kafka, "DeleteTopics", 6, name=None, topic_id=foreign).responses[0].error_code, 100)
            with self.pika(tenant) as connection:
                channel = connection.channel()
                channel.basic_qos(prefetch_count=1)
                self.assertEqual(next(channel.consume("orders", arguments={"x-stream-offset": "first"}))[2].decode(), own[0])
            self.assertEqual([each["name"] for each in self.http("GET", "/api/v1/topics", headers=basic(tenant))[1]["topics"]], ["orders"])
            self.assertEqual(self.http("GET", "/api/users", headers=basic(tenant))[0], 403)
            self.assertTrue(client.messages.empty())
        self.assertRaises(pika.exceptions.ProbableAccessDeniedError, self.pika, "dev", vhost="ops")

    def test_a_member_of_a_tenants_group_keeps_what_the_others_may_not_see(self):
        self.user("dev", tenant="dev", roles=["administrator"])
        connect = lambda: self.paho("admin", client_id="watcher", version=paho.MQTTv311, lasting=True)
        watcher = connect()
        watcher.client._send_puback = lambda mid: 0
        self.assertEqual([watcher.subscribe("$share/dev.g/#"), self.paho("dev").subscribe("$share/g/#")], [1, 1])
        self.root.publish("outside", "unacknowledged")
        self.assertEqual(watcher.next(), ("outside", "unacknowledged"))
        watcher.close()
        eventually(lambda: self.metrics()["mqtt_sessions_away"] == 1)
        watcher = connect()
        self.root.publish("end")
        self.assertEqual(watcher.until("end"), ["outside"])

    def test_a_key_is_the_name_as_its_tenant_says_it(self):
        self.user("dev", tenant="dev", roles=["administrator"])
        self.admin("POST", "/api/v1/topics", {"name": "dev.orders", "partitions": 16})
        subscriber, kafka = self.paho("dev"), self.librdkafka("dev") | {"partitioner": "murmur2"}
        subscriber.subscribe("orders/3")
        self.assertEqual(self.kcat(kafka, "-P", "-t", "orders", "-k", "orders/3", input="kafka").returncode, 0)
        self.paho("dev").publish("orders/3", "mqtt", retain=True)
        self.assertEqual([subscriber.next(), subscriber.next()], [("orders/3", "kafka"), ("orders/3", "mqtt")])
        self.paho("dev", client_id="pump", will="orders/3")
        self.paho("dev", client_id="pump")
        self.assertEqual(subscriber.next()[0], "orders/3")
        read = self.kcat(kafka | {"fetch.wait.max.ms": 10}, "-C", "-e", "-q", "-t", "orders", "-f", "%k %p\n").stdout.splitlines()
        self.assertEqual((len(read), len(set(read)), read[0].split()[0]), (3, 1, "orders/3"))
        self.broker.kill()
        self.broker.start()
        later = self.paho("dev")
        later.subscribe("orders/+")
        self.assertEqual(later.next(), ("orders/3", "mqtt"))

    def test_two_tenants_have_a_transactional_id_each_of_one_name(self):
        producers = []
        for tenant in ("dev", "ops"):
            self.user(tenant, tenant=tenant, roles=["administrator"])
            producers.append(confluent_kafka.Producer(self.librdkafka(tenant) | {"transactional.id": "same"}))
            producers[-1].init_transactions(PATIENCE_S)
            producers[-1].begin_transaction()
            producers[-1].list_topics("orders", PATIENCE_S)
            producers[-1].produce("orders", tenant)
        for producer in producers:
            producer.commit_transaction(PATIENCE_S)
        for user, names in (("dev", ["same"]), ("admin", ["dev.same", "ops.same"])):
            self.assertCountEqual(kafka_requests.found(kafka_requests.ask(self.kafka(user), "ListTransactions", 0), "transactional_id"), names)

    def set_consumer_quota(self, user, rate):
        kafka_requests.ask(self.kafka("admin"), "AlterClientQuotas", 1, entity_type="user", entity_name=user, key="consumer_byte_rate",
                           value=rate or 0.0, remove=not rate)

    def test_a_consumer_beyond_its_quota_does_not_time_out_and_goes_on_when_that_is_raised_or_deleted(self):
        for user, rate in (("raised", 1e8), ("deleted", None)):
            self.set_consumer_quota(self.user(user, roles=["administrator"]), 100.0)
            channel = self.pika(user).channel()
            channel.queue_declare(user, arguments={"x-consumer-timeout": 1000})
            for _ in range(2):
                channel.basic_publish("", user, "x" * 100_000)
            channel.basic_qos(prefetch_count=1)
            deliveries = channel.consume(user, inactivity_timeout=20)
            channel.basic_ack(next(deliveries)[0].delivery_tag)
            channel.connection.sleep(2.5)
            self.assertEqual(channel.get_waiting_message_count(), 0)
            self.set_consumer_quota(user, rate)
            self.assertTrue(next(deliveries)[0])
            channel.connection.close()

    def test_a_users_quota_holds_over_mqtt_and_amqp(self):
        for user in ("producer", "consumer"):
            self.user(user, roles=["administrator"])
            kafka_requests.ask(self.kafka("admin"), "AlterClientQuotas", 1, entity_type="user", entity_name=user, key=f"{user}_byte_rate", value=1e5)
        body = "x" * 10_000

        def over_mqtt(sender, receiver):
            sender, receiver = self.paho(sender), self.paho(receiver)
            receiver.subscribe("a")
            for _ in range(25):
                sender.publish("a", body)
                receiver.next()
            receiver.close()

        def over_amqp(sender, receiver):
            with self.pika(sender) as one, self.pika(receiver) as other:
                sender, receiver = one.channel(), other.channel()
                sender.queue_declare("q")
                sender.confirm_delivery()
                for _ in range(25):
                    sender.basic_publish("", "q", body)
                    self.assertTrue(receiver.basic_get("q", auto_ack=True)[0])

        for carry in (over_mqtt, over_amqp):
            for users in (("producer", "admin"), ("admin", "consumer")):
                began = time.monotonic()
                carry(*users)
                self.assertGreater(time.monotonic() - began, 1.3, (carry, users))

    def test_the_audit_has_changes_and_refusals_and_is_not_flooded(self):
        self.topic("t")
        eve, began = self.paho(self.user("eve", "describe topic:*"), version=paho.MQTTv311), time.monotonic()
        for i in range(3000):
            eve.client.publish(f"forbidden/{i}")
        self.await_metric("access_denials_total", lambda count: count == 3000)
        seconds = time.monotonic() - began
        eventually(lambda: sum(each["count"] for each in self.audit() if each["event"] in ("denied", "left_out")) == 3000)
        events = [(each["user"], each["event"], each["what"]) for each in self.audit()]
        self.assertLess(len(events), 20 + 12 * seconds)
        for event in (("admin", "changed", "created user:eve, roles: none"), ("admin", "changed", "added: allow user:eve describe topic:*"),
                      ("admin", "allowed", "create topic:t"), ("eve", "denied", "write mqtt:forbidden/0")):
            self.assertIn(event, events)
        self.assertIn(29, kafka_requests.found(kafka_requests.ask(self.kafka("eve"), "Fetch", 4, topic="__audit"), "error_code"))
        self.assertEqual(self.produce(self.librdkafka("admin"), "__audit"), 17)

    def test_kafkas_acls_are_the_same_rules(self):
        kinds = confluent_kafka.admin
        admin = kinds.AdminClient(self.librdkafka("admin"))
        made = kinds.AclBinding("topic", "ord", "prefixed", f"User:{self.user('ada')}", "*", "write", "allow")
        admin.create_acls([made])[made].result()
        self.braid("acl", "deny", "*", "write", "topic:ordinary", "--from", "127.0.0.1")
        self.assertEqual([self.braid("acl", "test", "ada", "publish", f"topic:{name}").stdout for name in ("orders", "ordinary", "other")],
                         ["allowed: allow user:ada write topic:ord*\n", "denied: deny * write topic:ordinary from 127.0.0.1\n", "denied: no ACL allows it\n"])
        bearing_on = lambda name: kinds.AclBindingFilter("topic", name, "match", None, None, "any", "any")
        self.assertCountEqual(admin.describe_acls(bearing_on("ordinary")).result(),
                              [made, kinds.AclBinding("topic", "ordinary", "literal", "User:*", "127.0.0.1", "write", "deny")])
        self.topic("orders")
        ada = kinds.AdminClient(self.librdkafka("ada"))
        described = ada.describe_topics(confluent_kafka.TopicCollection(["orders"]), include_authorized_operations=True)["orders"].result()
        self.assertEqual({each.name for each in described.authorized_operations}, {"WRITE", "DESCRIBE"})
        self.assertEqual(self.produce(self.librdkafka("ada"), "ordnance"), 29, "to write is not to create")
        self.assertEqual(list(admin.delete_acls([bearing_on("orders")]).values())[0].result(), [made])
        self.braid("acl", "remove", "deny", "*", "write", "topic:ordinary", "--from", "127.0.0.1")
        self.assertEqual(len(self.braid("acl", "list").stdout.splitlines()), 1)

    def test_to_delete_a_virtual_host_again_takes_the_rules_that_a_crash_has_left(self):
        self.user("ada")
        self.rules("allow user:ada read queue:q", vhost="gone")
        self.assertEqual(self.http("DELETE", "/api/vhosts/gone")[0], 404)
        self.assertEqual(self.admin("GET", "/api/v1/rules"), {"rules": [], "total": 0})

    def test_rabbitmqs_permissions_are_too_and_an_export_brings_all_back(self):
        self.admin("PUT", "/api/vhosts/dev")
        self.admin("PUT", "/api/users/ada", {"password": PASSWORD, "tags": "monitoring,management"})
        given = {"permissions": {"configure": "^ada", "write": ".*", "read": ""},
                 "topic-permissions": {"exchange": "amq.topic", "write": r"^{username}\.", "read": ".*"}}
        for path, permission in given.items():
            self.assertEqual([self.http("PUT", f"/api/{path}/dev/ada", permission)[0] for _ in range(2)], [201, 204])
            self.assertEqual(self.admin("GET", f"/api/{path}"), [{"user": "ada", "vhost": "dev", **permission}])
        self.rules("deny user:ada configure queue:ada-not", vhost="dev")
        export = self.admin("GET", "/api/definitions")
        self.admin("DELETE", "/api/vhosts/dev")
        self.assertEqual(self.admin("GET", "/api/v1/rules"), {"rules": [], "total": 0})
        self.admin("DELETE", "/api/users/ada")
        self.admin("POST", "/api/definitions", export)
        self.assertRaises(pika.exceptions.ProbableAccessDeniedError, self.pika, "ada")
        with self.pika("ada", vhost="dev") as connection:
            channel = connection.channel()
            channel.basic_publish("amq.topic", "ada.x", b"", pika.BasicProperties(user_id="ada"))
            channel.queue_declare("ada-1")
            for call in (lambda c: c.queue_declare("other"), lambda c: c.queue_declare("ada-not"), lambda c: c.basic_get("ada-1"),
                         lambda c: c.basic_publish("amq.topic", "bob.x", b""),
                         lambda c: c.basic_publish("amq.topic", "ada.x", b"", pika.BasicProperties(headers={"BCC": ["bob.x"]}))):
                self.assert_403(connection, call)
        self.assertEqual([self.http("GET", path, headers=basic("ada"))[0] for path in ("/metrics", "/api/definitions")], [200, 403])

    def test_and_so_is_mosquittos_file_whole_or_not_at_all(self):
        text = "pattern write dev/%c/#\ntopic read open/#\n\nuser ada\ntopic readwrite a/#\ntopic deny a/my secret\ntopic read b/100%u\n"
        self.assertIn("line 8", self.braid("acl", "import", "-", input=text + "topic denied a/other\n").stderr)
        self.assertEqual(self.braid("acl", "export").stdout, "")
        self.braid("acl", "import", "-", input=text.replace("\n", "\r\n"))
        self.assertEqual(self.braid("acl", "export").stdout, text)
        ada = self.paho(self.user("ada"))
        self.assertEqual([ada.subscribe(each) for each in ("a/x", "b/100%u", "a/my secret", "open/x", "b/100ada")], [1, 1] + [0x87] * 3)
