# Braid, Apache-2.0.
"""RocketMQ's Java clients and mqadmin. With `Reference`, the same tests run against RocketMQ's own broker."""

import time

from broker import eventually
from namespaces import enter_isolated_network
from rocketmq_case import CACHE, DELAYS, ClientError, RocketMqCase, bodies, numbers
from rocketmq_reference import ReferenceBroker

setUpModule = enter_isolated_network
BINARY = "".join(map(chr, range(256)))


class WithProducer(RocketMqCase):
    def setUp(self):
        super().setUp()
        self.serve()
        self.producer = self.client("producer")


class Java5(WithProducer):
    def test_every_way_of_sending_arrives_once(self):
        topic = self.topic(4)
        for mode in "sync", "async", "oneway", "batch":
            results = self.producer.send(topic, *[f"{mode}{number}" for number in range(50)], mode=mode)
            self.assertLessEqual({each["status"] for each in results}, {"SEND_OK"})
        self.assertEqual(len(set(results[0]["offset_id"].split(","))), 50)
        got = self.client("push", topic=topic).awaits(200)
        self.assertCountEqual(
            bodies(got), [f"{mode}{n}" for mode in ("sync", "async", "oneway", "batch") for n in range(50)]
        )
        self.assertEqual({each["queue"] for each in got}, {0, 1, 2, 3})

    def test_a_message_keeps_its_body_and_properties(self):
        topic, began_ms = self.topic(), time.time() * 1000
        (sent,) = self.producer.send(topic, {"body": BINARY, "flag": 7}, TAGS="paid", KEYS="order-7 ada", größe="é€")
        (got,) = self.client("push", topic=topic).awaits(1)
        self.assertEqual(
            [got[name] for name in ("body", "flag", "id", "offset", "retries")], [BINARY, 7, sent["id"], 0, 0]
        )
        self.assertLessEqual({"TAGS": "paid", "KEYS": "order-7 ada", "größe": "é€"}.items(), got["properties"].items())
        self.assertTrue(began_ms - 1 <= got["born"] <= got["stored"] <= got["at"], got)

    def test_large_bodies_are_compressed_on_their_way(self):
        topic, body = self.topic(), BINARY * 12_000
        codecs = ["ZLIB", "LZ4", "ZSTD"] if self.VERSION == "java5" else [None]
        for codec in codecs:
            self.client("producer", codec=codec).send(topic, body)
        self.assertEqual(
            [each == body for each in bodies(self.client("push", topic=topic).awaits(len(codecs)))],
            [True] * len(codecs),
        )

    def test_the_first_message_creates_its_topic(self):
        results = self.producer.send("new-topic", *numbers(0, 8))
        self.assertEqual({each["queue"] for each in results}, {0, 1, 2, 3})
        eventually(lambda: "new-topic" in self.mqadmin("topicList"))
        self.assertCountEqual(bodies(self.client("push", topic="new-topic").awaits(8)), numbers(0, 8))

    def test_a_pull_reports_where_it_stands(self):
        topic = self.topic()
        self.producer.send(topic, *numbers(0, 10), TAGS="a")
        puller = self.client("puller")
        eventually(lambda: puller("pull", topic=topic)["max"] == 10)

        def pull(offset, **more):
            result = puller("pull", topic=topic, offset=offset, **more)
            return result["status"], result["next"], bodies(result["messages"])

        self.assertEqual(pull(0, count=4), ("FOUND", 4, numbers(0, 4)))
        self.assertEqual(pull(4, count=2), ("FOUND", 6, numbers(4, 6)))
        self.assertEqual(pull(1, count=1), ("FOUND", 2, ["1"]))
        self.assertEqual(pull(10), ("NO_NEW_MSG", 10, []))
        self.assertEqual(pull(0, filter="b"), ("NO_MATCHED_MSG", 10, []))
        self.assertEqual(pull(99), ("OFFSET_ILLEGAL", 10, []))

    def test_a_waiting_consumer_gets_a_message_at_once(self):
        topic = self.topic()
        consumer = self.client("push", topic=topic)
        for count in range(1, 4):
            self.producer.send(topic, "x")
            got = consumer.awaits(count)
        self.assertLess(got[-1]["at"] - got[-1]["stored"], 5000)

    def test_a_group_shares_the_queues_and_continues_at_its_offsets(self):
        topic = self.topic(4)
        one, two = (self.client("push", "sharing", topic=topic) for _ in range(2))

        def is_shared():
            before = [len(each.received()) for each in (one, two)]
            self.producer.send(topic, *["probe"] * 4)
            time.sleep(0.5)
            return [len(each.received()) - count for each, count in zip((one, two), before, strict=True)] == [2, 2]

        eventually(is_shared)
        one.stop()
        self.producer.send(topic, *numbers(0, 20))
        # Without a notice from the broker, a consumer looks at its group only every 20 seconds.
        eventually(lambda: set(numbers(0, 20)) <= set(bodies(two.received())), timeout_s=15)
        two.stop()
        self.producer.send(topic, *numbers(20, 28))
        self.assertCountEqual(bodies(self.client("push", "sharing", topic=topic).awaits(8)), numbers(20, 28))

    def test_each_broadcasting_consumer_gets_everything(self):
        topic = self.topic(2)
        self.producer.send(topic, *numbers(0, 10))
        for each in [
            self.client("push", "everyone", topic=topic, broadcast=True, **{"from": "CONSUME_FROM_FIRST_OFFSET"})
            for _ in range(2)
        ]:
            self.assertCountEqual(bodies(each.awaits(10)), numbers(0, 10))

    def test_a_lite_pull_consumer_continues_at_its_commit(self):
        topic = self.topic(2)
        self.producer.send(topic, *numbers(0, 100))
        first = self.client("lite", "lite", topic=topic)
        self.assertCountEqual(bodies(first.awaits(100)), numbers(0, 100))
        first("commit")
        first.stop()
        self.producer.send(topic, "later")
        self.assertEqual(bodies(self.client("lite", "lite", topic=topic).awaits(1)), ["later"])

    def test_an_orderly_consumer_has_its_queue_to_itself(self):
        topic = self.topic()
        self.producer.send(topic, *numbers(0, 200), queue=0)
        one = self.client("push", "orderly", topic=topic, mode="orderly")
        self.assertEqual(bodies(one.awaits(200)), numbers(0, 200))
        two = self.client("push", "orderly", topic=topic, mode="orderly")
        self.producer.send(topic, *numbers(200, 400), queue=0)
        eventually(lambda: len(one.received()) + len(two.received()) >= 400)
        self.assertEqual(bodies(one.received() + two.received()), numbers(0, 400))

    def test_filters_choose_by_tags_and_by_properties(self):
        topic = self.topic()
        for number, (tag, region) in enumerate([("a", "north"), ("b", "south"), ("c", "north-east"), ("a", None)]):
            self.producer.send(
                topic,
                str(number),
                TAGS=tag,
                size=str(number * 2.5),
                n=str(number),
                rush=str(number == 1).lower(),
                **{"region": region} if region else {},
            )
        self.assertCountEqual(bodies(self.client("push", topic=topic, filter="a || c").awaits(3)), "023")
        cases = {
            "n > 1": "23",
            "n BETWEEN 1 AND 2": "12",
            "n = 0 OR size >= 7.0": "03",
            "rush = TRUE": "1",
            "region IS NULL": "3",
            "TAGS IN ('b', 'c') AND region <> 'south'": "2",
            "region CONTAINS 'th-'": "2",
            "region STARTSWITH 'north'": "02",
            "region NOT ENDSWITH 'th'": "2",
            "NOT (n < 3)": "3",
        }
        consumers = {text: self.client("push", topic=topic, filter=text, sql=True) for text in cases}
        for text, wanted in cases.items():
            self.assertCountEqual(bodies(consumers[text].awaits(len(wanted))), wanted, text)
        with self.assertRaisesRegex(ClientError, "CODE: 23"):
            self.client("push", topic=topic, filter="n >", sql=True)

    def test_a_new_group_can_start_from_a_time(self):
        topic = self.topic()
        self.producer.send(topic, "early")
        time.sleep(2)
        moment = time.strftime("%Y%m%d%H%M%S")
        self.producer.send(topic, "late")
        self.assertEqual(
            bodies(self.client("push", topic=topic, time=moment, **{"from": "CONSUME_FROM_TIMESTAMP"}).awaits(1)),
            ["late"],
        )

    def test_a_failed_message_is_retried_and_then_becomes_a_dead_letter(self):
        topic = self.topic()
        consumer = self.client("push", "failing", topic=topic, maxRetries=2, isQuick=True)
        (sent,) = self.producer.send(topic, "once", fails="1", TAGS="paid")
        self.producer.send(topic, "always", fails="99")
        got = consumer.awaits(5)
        self.assertCountEqual(
            [(each["body"], each["retries"], each["topic"]) for each in got],
            [("once", 0, topic), ("once", 1, topic), *[("always", count, topic) for count in range(3)]],
        )
        first, again = [each for each in got if each["body"] == "once"]
        self.assertEqual((again["id"], again["properties"]["TAGS"], again["born"]), (sent["id"], "paid", first["born"]))
        self.assertGreaterEqual(again["at"] - first["at"], 1000)
        eventually(lambda: "%DLQ%failing" in self.mqadmin("topicList"))
        (dead,) = self.client("push", topic="%DLQ%failing").awaits(1)
        self.assertEqual((dead["body"], dead["retries"], dead["properties"]["RETRY_TOPIC"]), ("always", 3, topic))

    def test_an_orderly_consumer_gives_a_message_up_as_a_dead_letter(self):
        topic = self.topic()
        self.producer.send(topic, "always", fails="99")
        self.producer.send(topic, "next")
        consumer = self.client("push", "stubborn", topic=topic, mode="orderly", maxRetries=2)
        self.assertEqual(bodies(consumer.awaits(4)), ["always"] * 3 + ["next"])
        eventually(lambda: "%DLQ%stubborn" in self.mqadmin("topicList"))
        self.assertEqual(bodies(self.client("push", topic="%DLQ%stubborn").awaits(1)), ["always"])

    def test_delayed_messages_are_never_early(self):
        topic = self.topic()
        consumer = self.client("push", topic=topic)
        delays = {
            "level": {"DELAY": "2"},
            "seconds": {"TIMER_DELAY_SEC": "3"},
            "ms": {"TIMER_DELAY_MS": "3000"},
            "moment": {"TIMER_DELIVER_MS": str(int(time.time() * 1000) + 4000)},
            "past": {"TIMER_DELIVER_MS": "1"},
        }
        for name, properties in delays.items():
            self.producer.send(topic, name, **properties)
        got = consumer.awaits(5)
        self.assertEqual((bodies(got)[0], set(bodies(got))), ("past", set(delays)))
        self.assertGreaterEqual(min(each["at"] - each["born"] for each in got[1:]), 2000)

    def test_a_transactional_message_appears_only_when_it_is_committed(self):
        topic = self.topic()
        consumer = self.client("push", topic=topic, maxRetries=1, isQuick=True)
        outcomes = {
            "rolled back": ("ROLLBACK_MESSAGE", "COMMIT_MESSAGE"),
            "rolled back later": ("UNKNOW", "ROLLBACK_MESSAGE"),
            "committed": ("COMMIT_MESSAGE", "ROLLBACK_MESSAGE"),
            "committed later": ("UNKNOW", "COMMIT_MESSAGE"),
        }
        sent = {
            body: self.producer.send(topic, body, mode="transaction", local=local, check=check)[0]["id"]
            for body, (local, check) in outcomes.items()
        }
        self.assertEqual(
            {(each["body"], each["properties"]["UNIQ_KEY"], each["topic"]) for each in self.producer.awaits(2)},
            {(body, sent[body], topic) for body in ("rolled back later", "committed later")},
        )
        consumer.awaits(2)
        self.producer.send(topic, "retried", mode="transaction", local="COMMIT_MESSAGE", fails="1")
        self.assertCountEqual(bodies(consumer.awaits(4)), ["committed", "committed later", "retried", "retried"])

    def test_mqadmin_manages_topics(self):
        topic = self.topic(2)
        self.producer.send(topic, "a", "b", "c", queue=1)
        self.assertIn("success", self.mqadmin(f"updateTopic -c DefaultCluster -t {topic} -r 3 -w 3"))
        eventually(
            lambda: (
                [line.split()[1:4] for line in self.mqadmin(f"topicStatus -t {topic}").splitlines()[1:4]]
                == [["0", "0", "0"], ["1", "0", "3"], ["2", "0", "0"]]
            ),
            lambda: self.mqadmin(f"topicStatus -t {topic}"),
        )
        self.assertRegex(self.mqadmin(f"topicRoute -t {topic}"), r'"readQueueNums":\s*3')
        self.assertRegex(self.mqadmin("clusterList"), r"DefaultCluster +\w+ +0 +127")
        self.assertIn(topic, self.mqadmin("topicList").split())
        self.assertNotIn("Exception", self.mqadmin(f"deleteTopic -c DefaultCluster -t {topic}"))
        self.assertNotIn(topic, self.mqadmin("topicList").split())

    def test_mqadmin_shows_and_resets_a_group(self):
        topic = self.topic()
        self.assertIn("success", self.mqadmin("updateSubGroup -c DefaultCluster -g billing -r 5"))
        self.assertRegex(self.mqadmin("getConsumerConfig -g billing"), r"retryMaxTimes *= *5")
        self.producer.send(topic, "early")
        time.sleep(0.05)
        moment_ms = int(time.time() * 1000)
        self.producer.send(topic, "late", "later")
        consumer = self.client("push", "billing", topic=topic, filter="*", isQuick=True)
        consumer.awaits(3)
        eventually(
            lambda: self.progress("billing", topic) == [(3, 3)], lambda: self.mqadmin("consumerProgress -g billing")
        )
        connections = self.mqadmin("consumerConnection -g billing")
        for part in consumer.id, topic, "CONSUME_PASSIVELY", "CLUSTERING":
            self.assertIn(part, connections)
        self.assertIn(topic, self.mqadmin(f"resetOffsetByTime -g billing -t {topic} -s {moment_ms}"))
        self.assertCountEqual(bodies(consumer.awaits(5))[3:], ["late", "later"])
        consumer.stop()
        self.mqadmin(f"resetOffsetByTime -g billing -t {topic} -s 1")
        self.assertEqual(self.progress("billing", topic), [(3, 0)])
        self.assertNotIn("Exception", self.mqadmin("deleteSubGroup -c DefaultCluster -g billing"))
        self.assertNotIn("%RETRY%billing", self.mqadmin("topicList"))

    def test_mqadmin_finds_a_message_by_its_ids_and_its_key(self):
        topic = self.topic(2)
        self.producer.send(topic, *numbers(0, 5), KEYS="other")
        (sent,) = self.producer.send(topic, "wanted", KEYS="order-7 ada", TAGS="paid")
        with_topic = f" -t {topic}" if self.VERSION == "java5" else ""
        for line in (
            f"queryMsgById -i {sent['offset_id']}{with_topic}",
            f"queryMsgByUniqueKey -t {topic} -i {sent['id']}",
        ):
            eventually(
                lambda line=line: "[paid]" in self.mqadmin(line), lambda line=line: self.mqadmin(line), timeout_s=20
            )
        self.assertEqual(
            [line.split()[0] for line in self.mqadmin(f"queryMsgByKey -t {topic} -k ada").splitlines()[1:]],
            [sent["id"]],
        )
        self.assertIn(
            "[paid]",
            self.mqadmin(f"queryMsgByOffset -t {topic} -b {self.broker_name()} -i {sent['queue']} -o {sent['offset']}"),
        )

    def broker_name(self):
        return self.mqadmin("clusterList").splitlines()[1].split()[1]


class Java4(Java5):
    VERSION = "java4"


class BinaryHeaders(WithProducer):
    PROPERTIES = ("-Drocketmq.serialize.type=ROCKETMQ",)
    test_sending = Java5.test_every_way_of_sending_arrives_once
    test_properties = Java5.test_a_message_keeps_its_body_and_properties
    test_groups = Java5.test_a_group_shares_the_queues_and_continues_at_its_offsets
    test_transactions = Java5.test_a_transactional_message_appears_only_when_it_is_committed


class Reference(Java5):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.reference = cls.enterClassContext(
            ReferenceBroker(
                CACHE / "java5",
                f"messageDelayLevel={DELAYS}",
                "transactionTimeOut=500",
                "transactionCheckInterval=500",
                # Otherwise it notes an outcome only after three seconds, and checks that transaction meanwhile.
                "transactionOpBatchInterval=50",
                "mappedFileSizeCommitLog=67108864",
            )
        )

    def serve(self):
        self.server = self.reference.server

    def test_a_new_group_can_start_from_a_time(self):
        """RocketMQ starts every new group at offset 0 while that message is in memory. Braid honours the time."""
        with self.assertRaisesRegex(AssertionError, "early"):
            super().test_a_new_group_can_start_from_a_time()
