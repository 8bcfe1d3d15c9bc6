# Braid, Apache-2.0.
#
# What operators set up with Kafka's tools, on a broker of its own: metrics of clients, quotas of time and of
# connections, the settings of a tenant's groups.
import gzip
import re
import socket
import time
import uuid

import confluent_kafka

import kafka_groups
import kafka_telemetry
from broker import HOST, eventually
from kafka_requests import MESSAGES, ask, batch, exchange, filled, found, log_in
from kafka_telemetry import gauge, metrics, push, subscribe
from secured import PASSWORD, SecuredCase

CLIENT_METRICS, GROUP = 16, 32


class OperatorsCase(SecuredCase):
    def set(self, connection, kind, resource, name, value):
        answer = ask(connection, "IncrementalAlterConfigs", 1, resource_type=kind, resource_name=resource, name=name, value=value,
                     config_operation=int(value is None))
        self.assertEqual(answer.responses[0].error_code, 0, answer)


class Telemetry(OperatorsCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.operator = self.kafka("admin")

    def want(self, name="all", **settings):
        for key, value in settings.items():
            self.set(self.operator, CLIENT_METRICS, name, key.replace("_", "."), value)

    def pushed(self):
        return {name.removeprefix("kafka_client_"): value for name, value in self.metrics().items() if re.match(r"kafka_client_\w+{", name)}

    def test_clients_are_told_of_it_only_while_there_is_a_subscription(self):
        told = lambda: set(kafka_telemetry.REQUESTS) & set(found(ask(self.operator, "ApiVersions", 0), "api_key"))
        self.assertEqual(told(), set())
        self.want(metrics="*")
        self.broker.kill()
        self.broker.start()
        self.operator = self.kafka("admin")
        self.assertEqual(told(), {71, 72})
        self.want(metrics=None)
        self.assertEqual(told(), set())

    def test_librdkafka_pushes_what_is_wanted_of_it(self):
        self.topic("orders")
        self.want(match="client_id=want.*,client_software_name=confluent-kafka-python", interval_ms="100", metrics="org.apache.kafka.producer.connection.")
        producers = [confluent_kafka.Producer(self.librdkafka("admin") | {"client.id": name}) for name in ("other", "wanted")]
        for producer in producers:
            producer.produce("orders", "x")
            self.assertEqual(producer.flush(30), 0)
        connections = eventually(lambda: [value for name, value in self.pushed().items() if re.fullmatch(
            r'count_total{client_id="wanted",client_instance_id="[-\w]{22}",name="org.apache.kafka.producer.connection.creation.total",user="admin"}', name)],
            self.pushed)
        self.assertGreater(connections[0], 0)
        self.assertEqual([name for name in self.pushed() if "other" in name or "producer.connection." not in name], [])

    def test_a_push_is_checked_and_cannot_spoil_the_page(self):
        self.want(metrics="mine.", interval_ms="60000")
        self.want("often", metrics="more.", interval_ms="50000")
        client = self.kafka(self.user("ada"))
        wanted = subscribe(client)
        self.assertEqual((wanted.error, wanted.interval_ms, subscribe(client, wanted.instance)), (0, 50000, wanted))
        good = metrics(gauge(b"mine.a", 1.5, (b"user", b"admin"), (b"0 b.c", b'"\n\xff')), gauge(b"more.b", 2), gauge(b"more.b", 3), gauge(b"unwanted", 4))
        self.assertEqual([push(client, wanted._replace(id=wanted.id ^ 1), good), push(client, wanted._replace(instance=bytes(16)), good),
                          push(client, wanted, good, codec=9), push(client, wanted, bytes(2 << 20)),
                          push(client, wanted, gzip.compress(bytes(2 << 20)), codec=1), push(client, wanted, good[:-1])],
                         [117, 42, 76, 118, 118, 87])
        self.assertEqual([push(client, wanted, gzip.compress(good), codec=1), push(client, wanted, good)], [0, 89])
        self.assertEqual({re.sub(r'client_instance_id=".*?",', "", name): value for name, value in self.pushed().items()},
                         {'value{b_c="\\"??",client_id="raw",name="mine.a",user="ada"}': 1.5, 'value{client_id="raw",name="more.b",user="ada"}': 2})
        self.want("often", metrics="less.")
        self.assertEqual(push(client, wanted, good, is_last=True), 117)
        wanted = subscribe(client, wanted.instance)
        self.assertEqual([push(client, wanted, good, is_last=True), push(client, wanted, good)], [0, 42])
        self.assertEqual(list(self.pushed().values()), [1.5])

    def test_what_is_kept_is_bounded_for_one_client_and_for_all(self):
        self.want(metrics="*")
        many = metrics(*(gauge(b"%0200d" % i, i) for i in range(2000)))
        self.assertEqual(push(self.operator, subscribe(self.operator), many), 0)
        self.assertTrue(500 < len(first := self.pushed()) < 1000, len(first))
        for _ in range(20):
            self.assertEqual(push(self.operator, subscribe(self.operator), many), 0)
        kept = self.pushed()
        self.assertTrue(3 << 20 < sum(map(len, kept)) < 4 << 20)
        self.assertLessEqual(first.keys(), kept.keys())
        self.assertEqual(self.metrics()["kafka_client_samples_dropped_total"], 21 * 2000 - len(kept))


class Quotas(OperatorsCase):
    def setUp(self):
        super().setUp()
        self.start("kafka.quota_window=0", "security.allow_anonymous=true")
        self.operator = self.kafka("admin")

    def limit(self, kind, name, key, value):
        return ask(self.operator, "AlterClientQuotas", 1, entity_type=kind, entity_name=name, key=key, value=value or 0,
                   remove=value is None).entries[0].error_code

    def test_who_takes_more_than_its_share_of_time_is_told_to_wait_and_waits(self):
        self.assertEqual(self.limit("user", self.user("ada"), "request_percentage", 0.0001), 0)
        limited = self.tcp(self.broker.ports["kafka"])
        ask(limited, "ApiVersions", 0)  # as ANONYMOUS, who has no quota
        log_in(limited, f"\0ada\0{PASSWORD}")
        pause = lambda connection: ask(connection, "Metadata", 12, topics=None).throttle_time_ms

        def paused():
            asked_at, told = time.monotonic(), pause(limited)
            return told and (asked_at, told)

        began, told = eventually(paused, timeout_s=10)
        self.assertTrue(900 - 1000 * (time.monotonic() - began) < told <= 1000, told)  # it is told what is left
        self.assertEqual(pause(self.operator), 0)
        pause(limited)
        self.assertGreater(time.monotonic() - began, 0.5)
        self.assertEqual(self.limit("user", "ada", "request_percentage", None), 0)
        self.assertEqual([pause(limited), pause(limited)], [0, 0])

    def test_who_connects_anew_for_each_request_is_held_to_its_quota_too(self):
        self.broker.kill()
        self.start("kafka.quota_window=10m")
        self.operator = self.kafka("admin")
        self.topic("t")
        connections = lambda: self.metrics()['connections{protocol="kafka"}']
        alone = connections()

        def is_paused():
            """After about 100 of the window's 600 bytes, over a connection of their own."""
            eventually(lambda: connections() == alone)
            with self.kafka("ada") as connection:
                return ask(connection, "Produce", 9, name="t", acks=1, timeout_ms=30000, records=batch()).throttle_time_ms > 0
        self.assertEqual(self.limit("user", self.user("ada", "write topic:t"), "producer_byte_rate", 1), 0)
        self.assertFalse(is_paused())
        self.assertTrue(any(is_paused() for _ in range(20)))

    def test_a_fetch_brings_no_more_than_the_quota_allows_at_once(self):
        self.topic("t")
        for _ in range(50):
            ask(self.operator, "Produce", 9, name="t", acks=1, timeout_ms=30000, records=batch())
        self.assertEqual(self.limit("user", self.user("ada", "read topic:t"), "consumer_byte_rate", 10 * len(batch())), 0)
        fetch = lambda user: len(found(ask(self.kafka(user), "Fetch", 11, topic="t", replica_id=-1, max_bytes=1 << 20, partition_max_bytes=1 << 20,
                                           forgotten_topics_data=[]), "records")[0]) // len(batch())
        self.assertEqual([fetch("admin"), fetch("ada")], [50, 10])

    def is_served(self, source):
        with socket.create_connection((HOST, self.broker.ports["kafka"]), 30, (source, 0)) as connection:
            return ask(connection, "ApiVersions", 0) is not None

    def test_an_address_connects_at_its_rate_and_far_beyond_it_not_at_all(self):
        rate = "connection_creation_rate"
        self.assertEqual([self.limit("ip", "nowhere", rate, 1), self.limit("ip", HOST, rate, 0.5), self.limit("user", "ada", rate, 1)], [42] * 3)
        self.assertEqual([self.limit("ip", None, rate, 10), self.limit("ip", "::ffff:127.0.0.3", rate, 1)], [0, 0])
        self.assertEqual(found(ask(self.operator, "DescribeClientQuotas", 1, entity_type="ip", match="127.0.0.3"), "value"), [1])
        began = time.monotonic()
        self.assertTrue(all(self.is_served("127.0.0.2") for _ in range(8)))
        self.assertGreater(time.monotonic() - began, 0.69)
        crowd = [self.enterContext(socket.create_connection((HOST, self.broker.ports["kafka"]), 30, ("127.0.0.3", 0))) for _ in range(10)]
        self.assertTrue(self.is_served("127.0.0.4"))
        self.assertIn(sum(ask(each, "ApiVersions", 0) is not None for each in crowd), (2, 3, 4))


class Repeats(OperatorsCase):
    def test_no_answer_grows_by_naming_a_thing_again(self):
        self.start()
        self.topic("t")
        client = self.kafka("admin")
        for times in (5, 20_000):  # the latter is decoded on another thread
            def answered(request, version, field, counted, **values):
                message = filled(MESSAGES[request + "Request"], version, {"name": "t", **values})
                setattr(message, field, getattr(message, field) * times)
                return len(found(exchange(client, request, version, message), counted))

            self.assertEqual(answered("Metadata", 9, "topics", "partition_index"), 1)
            self.assertEqual([len(ask(client, "DescribeGroups", 5, groups=["g"] * times).groups),
                              answered("DescribeConfigs", 4, "resources", "resource_name", resource_type=GROUP, resource_name="g"),
                              answered("DescribeTransactions", 0, "transactional_ids", "transactional_id", transactional_ids=["x"]),
                              answered("DescribeProducers", 0, "topics", "partition_index", partition_indexes=[0]),
                              answered("OffsetFetch", 7, "topics", "partition_index", group_id="g", partition_indexes=[0]),
                              answered("OffsetFetch", 8, "groups", "partition_index", group_id="g", partition_indexes=[0] * 4) // 3], [3] * 6)

    def test_nor_by_a_consumer_or_share_group(self):
        self.start()
        client = self.kafka("admin")
        for request in ("ConsumerGroupDescribe", "ShareGroupDescribe"):
            for names, length in ((5, b"\6"), (16_383, b"\x80\x80\1")):
                answer = kafka_groups.exchange(client, request, 1, length + b"\2g" * (names - 1) + b"\2h\0")
                self.assertEqual(answer[9] - 1, 3 + 1, (request, names))

    def test_nor_by_filters_that_match_the_same_rule(self):
        self.start()
        client = self.kafka("admin")
        rule = dict(operation=3, permission_type=3)
        created = ask(client, "CreateAcls", 2, resource_type=2, resource_name="r", resource_pattern_type=3, principal="User:u", host="*", **rule)
        self.assertEqual(found(created, "error_code"), [0])
        message = filled(MESSAGES["DeleteAclsRequest"], 2, dict(resource_type_filter=2, resource_name_filter="r", pattern_type_filter=3,
                                                                principal_filter=None, host_filter=None, **rule))
        message.filters = message.filters * 5
        self.assertEqual([len(each.matching_acls) for each in exchange(client, "DeleteAcls", 2, message).filter_results], [1, 1, 1, 0, 0])

    def test_nor_by_groups_that_nobody_has(self):
        self.start()
        message = filled(MESSAGES["DescribeConfigsRequest"], 4, {})
        message.resources = [type(message.resources[0])(resource_type=GROUP, resource_name=str(n), configuration_keys=["none"]) for n in range(10_002)]
        self.assertEqual(found(exchange(self.kafka("admin"), "DescribeConfigs", 4, message), "error_code"), [0] * 10_000 + [42] * 2)


class GroupSettings(OperatorsCase):
    def test_each_tenant_has_its_own_and_they_outlive_a_crash(self):
        self.start()
        name = "share.auto.offset.reset"
        for tenant, value in (("dev", "earliest"), ("ops", "by_duration:PT1H")):
            self.set(self.kafka(self.user(tenant, tenant=tenant, roles=["administrator"])), GROUP, "g", name, value)
        self.broker.kill()
        self.broker.start()
        told = lambda user, group: found(ask(self.kafka(user), "DescribeConfigs", 4, resource_type=GROUP, resource_name=group, configuration_keys=[name]), "value")
        self.assertEqual([told("dev", "g"), told("ops", "g"), told("admin", "g"), told("admin", "dev.g")],
                         [["earliest"], ["by_duration:PT1H"], ["latest"], ["earliest"]])
        self.assertEqual(found(ask(self.kafka("admin"), "ListConfigResources", 1, resource_types=[GROUP]), "resource_name"), ["dev.g", "ops.g"])

    def test_a_member_that_is_silent_goes_after_its_groups_time(self):
        self.start("kafka.group_settings_bounded=false")
        self.topic("g")
        client = self.kafka("admin")
        self.set(client, GROUP, "g", "consumer.heartbeat.interval.ms", "50")
        self.set(client, GROUP, "g", "consumer.session.timeout.ms", "500")
        self.assertEqual(kafka_groups.ask(client, "ConsumerGroupHeartbeat", 1, "g", uuid.UUID(int=0)), 0)
        eventually(lambda: found(ask(client, "ListGroups", 4), "group_state") == ["Empty"], timeout_s=20)
