# Braid, Apache-2.0.
"""Links carry each record once and in order, whatever happens to the line and to the logs at its ends."""

import os
import shutil
import time

import confluent_kafka
import pika
from broker import HOST, eventually
from link_case import LinkCase, numbers
from tls_case import PATIENCE_S, run


class Records(LinkCase):
    def test_one_command_links_both_directions_over_one_connection(self):
        self.pair()
        line = self.line()
        self.link("--push", "sensors", "--pull", "commands", port=line.port)
        valve, panel = self.subscriber(self.edge, "commands/#"), self.subscriber(self.cloud, "sensors/#")
        self.paho(self.edge).publish("sensors/oven", "21")
        self.assertEqual(panel.next(), ("sensors/oven", "21"))
        eventually(lambda: "commands" in self.cloud.topics())
        self.paho(self.cloud).publish("commands/valve", "open")
        self.assertEqual(valve.next(), ("commands/valve", "open"))
        self.assertEqual(line.connections, 1)
        self.assertRegex(self.edge.tries("link", "list").stdout, r"\ncloud +connected +http://")
        self.assertRegex(self.edge.tries("link", "describe", "cloud").stdout, r"\nsensors +push +sensors +\d")

    def test_keys_headers_times_and_partitions_are_kept(self):
        self.pair()
        self.edge.braid("topic", "create", "orders", "--partitions", "3")
        hour_ago = int(time.time() * 1000) - 3_600_000
        self.produce(
            self.edge,
            "orders",
            [
                {"key": b"k", "value": b"v", "headers": [("a", b"1"), ("a", None), ("b", b"")], "partition": 2},
                {"key": b"k", "value": None, "partition": 0},
                {"key": b"", "value": b"", "partition": 1},
                {"value": os.urandom(900_000), "partition": 1},
            ],
            timestamp=hour_ago,
        )
        self.produce(
            self.edge, "orders", [b"z" * 3_000_000], {"compression.type": "gzip", "message.max.bytes": 9_000_000}
        )
        self.link("--push", "orders", "--site", "plant")

        def fields(record, added=0):
            headers = record.headers() or []
            return record.partition(), record.key(), record.value(), record.timestamp(), headers[: len(headers) - added]

        arrived = self.awaited(self.cloud, "orders", 5)
        self.assertEqual([fields(it, 2) for it in arrived], [fields(it) for it in self.read(self.edge, "orders")])
        self.assertEqual({it.headers()[-2] for it in arrived}, {("braid-site", b"plant")})

    def test_properties_of_mqtt_and_amqp_are_kept(self):
        self.pair()
        self.link("--push", "sensors", "--site", "plant")
        panel = self.subscriber(self.cloud, "sensors/#")
        channels = [
            self.enterContext(pika.BlockingConnection(pika.ConnectionParameters(HOST, it.ports["amqp"]))).channel()
            for it in (self.edge, self.cloud)
        ]
        self.paho(self.edge).publish(
            "sensors/oven",
            "21",
            ContentType="text/plain",
            ResponseTopic="answers/7",
            CorrelationData=b"\0\1",
            MessageExpiryInterval=3600,
            UserProperty=("unit", "C"),
        )
        self.assertEqual(panel.next(), ("sensors/oven", "21"))
        got = panel.last.properties
        self.assertEqual(
            (got.ContentType, got.ResponseTopic, got.CorrelationData, got.UserProperty),
            ("text/plain", "answers/7", b"\0\1", [("unit", "C"), ("braid-site", "plant")]),
        )
        self.assertIn(got.MessageExpiryInterval, range(3500, 3601))
        channels[0].basic_publish(
            "amq.topic",
            "sensors.scale",
            b"5",
            pika.BasicProperties(message_id="m1", priority=3, app_id="scale", headers={"grams": 5}),
        )
        channels[1].basic_qos(prefetch_count=10)
        _, properties, _ = next(channels[1].consume("sensors", arguments={"x-stream-offset": 1}, inactivity_timeout=60))
        self.assertEqual(
            (properties.message_id, properties.priority, properties.app_id, properties.headers["grams"]),
            ("m1", 3, "scale", 5),
        )

    def test_only_committed_records_cross(self):
        self.pair()
        self.link("--push", "ledger")
        producer = confluent_kafka.Producer(self.kafka(self.edge, **{"transactional.id": "clerk"}))
        producer.init_transactions(PATIENCE_S)
        for value in numbers(0, 6):
            producer.begin_transaction()
            producer.produce("ledger", value)
            producer.flush(PATIENCE_S)
            (producer.commit_transaction if int(value) % 2 else producer.abort_transaction)(PATIENCE_S)
        self.assert_values(self.cloud, "ledger", ["1", "3", "5"])
        self.state(lambda link: link["push"]["lag_records"] == 0)

    def test_a_backlog_survives_an_outage_and_kills_of_both_sides(self):
        self.pair()
        line = self.line(bytes_per_s=100_000)
        self.link("--push", "sensors", "--max-lag", "1s", port=line.port)
        self.connected()
        line.cut()
        values = [f"{number}:{os.urandom(20).hex()}" for number in range(20_000)]
        self.produce(self.edge, "sensors", values)
        self.edge.restart(by_force=True)
        lag = self.state(lambda link: link["push"]["lag_seconds"] >= 2)["push"]
        self.assertEqual(lag["lag_records"], 20_000)
        self.assertIn(lag["lag_bytes"], range(900_000, 1_400_000))
        self.assertEqual(self.metric(self.edge, 'lag_records{link="cloud",direction="push"}'), 20_000)
        self.assertRegex(
            self.health(self.edge), r"the link cloud has 20000 records \(\d+ bytes\) to push, .* \d+ s old"
        )
        line.restore()
        for victim in self.cloud, self.edge:
            before = line.up_bytes
            eventually(lambda before=before: line.up_bytes > before + 120_000)
            victim.restart(by_force=True)
        self.assert_values(self.cloud, "sensors", values)
        eventually(lambda: self.edge.probe("/healthz") == 200, lambda: self.health(self.edge))

    def test_pausing_and_deleting_keep_the_positions(self):
        self.pair()
        both = "--push", "up", "--pull", "down"
        self.cloud.braid("topic", "create", "down")

        def produce_both(first, end):
            self.produce(self.edge, "up", numbers(first, end))
            self.produce(self.cloud, "down", numbers(first, end))

        def assert_both(end):
            self.assert_values(self.cloud, "up", numbers(0, end))
            self.assert_values(self.edge, "down", numbers(0, end))

        self.link(*both)
        produce_both(0, 5)
        assert_both(5)
        self.assertEqual(self.edge.braid("link", "pause", "cloud")["state"], "paused")
        self.sites(lambda sites: not sites[0]["connected"])
        produce_both(5, 10)
        self.edge.restart(by_force=False)
        self.state(lambda link: (link["state"], link["push"]["lag_records"]) == ("paused", 5))
        assert_both(5)
        self.edge.braid("link", "resume", "cloud")
        assert_both(10)
        self.edge.braid("link", "delete", "cloud")
        self.assertEqual(self.edge.braid("link", "list"), {"links": []})
        produce_both(10, 15)
        self.link(*both)
        assert_both(15)

    def test_new_partitions_and_a_recreated_topic_are_followed(self):
        self.pair()
        self.link("--push", "sensors")
        self.produce(self.edge, "sensors", numbers(0, 10))
        self.assert_values(self.cloud, "sensors", numbers(0, 10))
        self.edge.braid("topic", "delete", "sensors")
        self.state(lambda link: "does not exist" in (link["push"]["error"] or ""))
        self.edge.braid("topic", "create", "sensors")
        self.produce(self.edge, "sensors", numbers(10, 13))
        self.assert_values(self.cloud, "sensors", numbers(0, 13))
        self.edge.braid("topic", "alter", "sensors", "--partitions", "2")
        self.produce(self.edge, "sensors", ["13"], partition=1)
        self.assert_values(self.cloud, "sensors", numbers(0, 14))
        self.state(lambda link: (link["push"]["resets"], link["push"]["lost"], link["push"]["error"]) == (1, 0, None))

    def restored(self, put_back, regrown):
        """The edge goes back to 10 of its 30 records, and writes others at their offsets before it reconnects."""
        line = self.line()
        self.link("--push", "sensors", port=line.port)
        self.produce(self.edge, "sensors", numbers(0, 10))
        self.assert_values(self.cloud, "sensors", numbers(0, 10))
        with_backup = put_back()
        next(with_backup)
        for first in 10, 20:
            self.produce(self.edge, "sensors", numbers(first, first + 10))
            self.assert_values(self.cloud, "sensors", numbers(0, first + 10))
            self.edge.restart(by_force=False)
        line.cut()
        self.edge.empty()
        next(with_backup)
        self.edge.start()
        self.produce(self.edge, "sensors", numbers(30, 30 + regrown))
        line.restore()
        self.assert_values(self.cloud, "sensors", numbers(0, 30 + regrown))
        self.edge.says("the log has lost its end")
        self.edge.restart(by_force=True)
        self.produce(self.edge, "sensors", ["last"])
        self.assert_values(self.cloud, "sensors", [*numbers(0, 30 + regrown), "last"])
        self.state(lambda link: link["push"]["lost"] == 0)

    def test_an_edge_that_is_restored_from_a_backup_sends_only_what_is_new(self):
        def put_back():
            self.edge.braid("backup", self.edge.directory / "backup")
            yield
            done = self.edge.on_data("restore", self.edge.directory / "backup")
            self.assertEqual(done.returncode, 0, done.stderr)
            yield

        for regrown in 5, 50:
            with self.subTest(regrown):
                self.pair()
                self.restored(put_back, regrown)

    def test_an_edge_whose_directory_is_put_back_sends_only_what_is_new(self):
        def put_back():
            self.edge.kill()
            run("cp", "-a", self.edge.data, self.edge.directory / "copy", check=True)
            self.edge.start()
            yield
            shutil.move(self.edge.directory / "copy", self.edge.data)
            yield

        self.pair()
        self.restored(put_back, 20)

    def test_compaction_of_what_was_sent_is_not_taken_for_a_restore(self):
        self.pair(edge=["storage.retention_check_interval=100ms"])
        self.edge.braid(
            "topic",
            "create",
            "states",
            "--config",
            "cleanup.policy=compact",
            "--config",
            "segment.ms=1",
            "--config",
            "min.cleanable.dirty.ratio=0.01",
        )
        self.cloud.braid("topic", "create", "states")
        self.link("--push", "states")
        self.produce(self.edge, "states", [{"key": "still", "value": "0"}, {"key": "busy", "value": "1"}])
        self.assert_values(self.cloud, "states", ["0", "1"])
        self.edge.braid("link", "pause", "cloud")
        self.sites(lambda sites: not sites[0]["connected"])
        self.produce(self.edge, "states", ["2"], key="busy")
        eventually(lambda: [it.value() for it in self.read(self.edge, "states")] == [b"0", b"2"], pause_s=0.2)
        self.edge.restart(by_force=False)
        self.edge.braid("link", "resume", "cloud")
        self.assert_values(self.cloud, "states", ["0", "1", "2"])
        self.assertEqual(self.connected()["push"]["resets"], 0)

    def test_what_is_deleted_before_it_is_sent_is_counted_and_reported(self):
        self.pair()
        line = self.line()
        line.cut()
        self.link("--push", "sensors", port=line.port)
        self.produce(self.edge, "sensors", numbers(0, 30))
        self.state(lambda link: link["push"]["lag_records"] == 30)
        self.edge.braid("topic", "trim", "sensors", "--before", "12")
        self.state(lambda link: (link["push"]["lost"], link["push"]["lag_records"]) == (12, 18))
        eventually(lambda: "12 were deleted before they were sent" in self.health(self.edge))
        line.restore()
        self.assert_values(self.cloud, "sensors", numbers(12, 30))
        self.sites(lambda sites: sites[0]["push"]["lost"] == 12)
        self.edge.restart(by_force=True)
        self.connected()
        eventually(lambda: self.metric(self.edge, 'lost_records_total{link="cloud",direction="push"}') == 12)
        self.assertEqual(self.edge.probe("/healthz"), 503)

    def test_a_record_that_the_target_cannot_take_waits_with_a_clear_error(self):
        self.pair()
        self.cloud.braid("topic", "create", "images", "--config", "max.message.bytes=1000")
        self.link("--push", "images,sensors")
        values = ["small", os.urandom(5000).hex(), "last"]
        self.produce(self.edge, "images", values)
        self.state(lambda link: "raise the target's max.message.bytes" in (link["push"]["error"] or ""))
        eventually(lambda: "cannot push images" in self.health(self.edge))
        self.produce(self.edge, "sensors", ["goes on"])
        self.assert_values(self.cloud, "sensors", ["goes on"])
        self.cloud.braid("topic", "alter", "images", "--config", "max.message.bytes=100000")
        self.assert_values(self.cloud, "images", values)

    def test_rules_of_the_receiver_see_each_record_with_its_site(self):
        self.pair()
        self.cloud.braid(
            "rule",
            "apply",
            "-",
            input="""
name: odd
sql: SELECT * FROM "sensors/#" WHERE payload.n % 2 = 1 AND headers."braid-site" = 'plant'
actions: [drop]
---
name: four
sql: SELECT 'four' * 2 AS impossible FROM "sensors/#" WHERE payload.n = 4
on_failure: refuse
""",
        )
        self.link("--push", "sensors", "--site", "plant")
        self.produce(self.edge, "sensors", [f'{{"n":{n}}}' for n in range(7)], key="sensors/a")
        self.assert_values(self.cloud, "sensors", [f'{{"n":{n}}}' for n in (0, 2, 6)])
        self.state(lambda link: link["push"]["rejected"] == 1)
        self.cloud.says("1 records are rejected")


class ThinLines(LinkCase):
    def test_readings_are_compressed(self):
        self.pair()
        line = self.line()
        self.link("--push", "sensors", "--paused", port=line.port)
        values = [
            f'{{"device":"oven-{n % 9}","sequence":{n},"celsius":{180 + n * 7 % 23},"state":"heating"}}'
            for n in range(5000)
        ]
        self.produce(self.edge, "sensors", values)
        self.edge.braid("link", "resume", "cloud")
        self.assert_values(self.cloud, "sensors", values)
        self.assertLess(line.up_bytes, sum(map(len, values)) / 4)

    def test_the_rate_is_limited_and_a_topic_of_higher_priority_goes_first(self):
        self.pair()
        line = self.line()
        self.link(
            "--push",
            "alarms,bulk",
            "--priority",
            "alarms=1",
            "--rename",
            "alarms=all",
            "--rename",
            "bulk=all",
            "--rate",
            "50KB",
            "--paused",
            port=line.port,
        )
        for topic in "bulk", "alarms":
            self.produce(self.edge, topic, [os.urandom(1000) for _ in range(100)], key=topic)
        began = time.monotonic()
        self.edge.braid("link", "resume", "cloud")
        keys = [it.key() for it in self.awaited(self.cloud, "all", 200)]
        self.assertGreater(time.monotonic() - began, (line.up_bytes - 35_000) / 50_000)
        # The first batch may go before the other topic's stream is open.
        self.assertGreaterEqual(keys[:120].count(b"alarms"), 100)

    def test_current_values_reach_live_subscribers_first_and_the_topic_in_their_turn(self):
        self.pair()
        self.cloud.braid("topic", "create", "sensors")
        self.link("--push", "sensors", "--latest-first", "--rate", "20KB", "--paused")
        values = [f"{n}:{os.urandom(50).hex()}" for n in range(1000)]
        self.produce(self.edge, "sensors", [{"key": f"sensors/{n % 2}", "value": it} for n, it in enumerate(values)])
        panel = self.subscriber(self.cloud, "sensors/#", "panel", lasting=True)
        worker = self.subscriber(self.cloud, "$share/workers/sensors/#")
        self.edge.braid("link", "resume", "cloud")
        self.assertEqual([panel.next(), panel.next()], [("sensors/0", values[-2]), ("sensors/1", values[-1])])
        self.assertEqual([panel.next()[1] for _ in values], values)
        self.assertEqual([worker.next()[1] for _ in values], values)
        self.assert_values(self.cloud, "sensors", values)

    def test_forwarded_records_are_freed_and_no_others(self):
        self.pair()
        line = self.line()
        self.link("--push", "sensors", "--free-forwarded", port=line.port)
        self.produce(self.edge, "sensors", numbers(0, 20))
        eventually(lambda: not self.read(self.edge, "sensors"), pause_s=0.2)
        line.cut()
        self.produce(self.edge, "sensors", numbers(20, 30))
        self.edge.restart(by_force=True)
        self.state(lambda link: (link["push"]["lag_records"], link["push"]["lost"]) == (10, 0))
        self.assert_values(self.edge, "sensors", numbers(20, 30))
        line.restore()
        self.assert_values(self.cloud, "sensors", numbers(0, 30))
        refused = self.edge.tries("link", "create", "other", "--to", f"http://{HOST}:1", "--push", "sensors")
        self.assertIn("free_forwarded would delete records", refused.stderr)


class Fleets(LinkCase):
    def test_sites_merge_into_one_topic_or_map_to_prefixes(self):
        self.pair()
        others = self.start(self.node(1), self.node(1))
        for edge, options in zip([self.edge, *others], [["a"], ["b"], ["c", "--prefix", "c."]], strict=True):
            self.link("--push", "sensors", "--site", *options, edge=edge)
            self.produce(edge, "sensors", numbers(0, 50), key="sensors/oven", headers={"braid-site": "x"})
        merged = self.awaited(self.cloud, "sensors", 100)
        for site in b"a", b"b":
            self.assertEqual(
                [it.value().decode() for it in merged if dict(it.headers())["braid-site"] == site], numbers(0, 50)
            )
        self.assert_values(self.cloud, "c.sensors", numbers(0, 50))
        panel = self.subscriber(self.cloud, "c.sensors/#")
        self.paho(others[1]).publish("sensors/oven", "hot")
        self.assertEqual(panel.next(), ("c.sensors/oven", "hot"))

    def test_the_cloud_lists_its_sites_with_lag_and_last_contact(self):
        self.pair()
        self.link("--push", "sensors", "--site", "plant", "--rate", "1KB")
        self.produce(self.edge, "sensors", [os.urandom(500) for _ in range(500)])
        (site,) = self.sites(lambda sites: sites[0]["push"]["lag_records"] > 400)
        self.assertEqual((site["site"], site["connected"], site["address"]), ("plant", True, HOST))
        self.assertAlmostEqual(site["last_contact"] / 1000, time.time(), delta=30)
        self.assertEqual(self.metric(self.cloud, 'site_connected{site="plant",tenant=""}'), 1)
        self.assertIn("is connected", self.cloud.tries("link", "forget", "plant").stderr)

        twin = self.broker()
        self.link("--push", "sensors", "--site", "plant", edge=twin)
        self.state(lambda link: "give each link its own site name" in (link["error"] or ""), twin)
        twin.braid("link", "delete", "cloud")

        self.edge.kill()
        (site,) = self.sites(lambda sites: not sites[0]["connected"])
        self.assertIsNone(site["push"]["lag_records"])
        self.cloud.restart(by_force=False)
        (site,) = self.sites(lambda sites: not sites[0]["connected"])
        self.assertRegex(self.cloud.tries("link", "sites").stdout, r"\nplant +offline +127.0.0.1 +20\d\d-")
        self.cloud.braid("link", "forget", "plant")
        self.assertEqual(self.cloud.braid("link", "sites"), {"sites": []})

    def test_a_record_never_returns_to_a_topic_that_it_has_been_in(self):
        self.pair()
        third = self.broker()
        self.link("--push", "chat", "--pull", "chat")
        self.link("--push", "chat", edge=self.cloud, port=third.ports["http"])
        self.link("--push", "chat", edge=third, port=self.edge.ports["http"])
        self.produce(self.edge, "chat", ["from the edge"])
        self.assert_values(third, "chat", ["from the edge"])
        self.produce(third, "chat", ["from the third"])
        for node in self.edge, self.cloud, third:
            self.assert_values(node, "chat", ["from the edge", "from the third"])
            self.state(lambda link: link["push"]["lag_records"] == 0, node)
        self.produce(self.edge, "chat", ["last"])
        for node in self.edge, self.cloud, third:
            self.assert_values(node, "chat", ["from the edge", "from the third", "last"])


class LiveMessages(LinkCase):
    def until_it_crosses(self, sender, name, receiver):
        """Publishes until the other side's interest has arrived, and then takes all that was sent."""
        eventually(lambda: sender.publish(name, "probe") is not None and not receiver.messages.empty(), pause_s=0.05)
        sender.publish(name, "ready")
        receiver.until("ready")

    def test_a_message_crosses_only_where_the_other_side_subscribes(self):
        self.pair()
        line = self.line()
        self.link("--live", "plant/#", "--site", "plant", port=line.port)
        device = self.paho(self.edge)
        panel = self.subscriber(self.cloud, "+/oven/#")
        self.until_it_crosses(device, "plant/oven/t", panel)
        before = line.up_bytes
        for name in "plant/press/t", "office/oven/t":
            device.publish(name, os.urandom(20_000).hex())
        device.publish("plant/oven/t", "hot", UserProperty=("unit", "C"), ResponseTopic="plant/answers")
        self.assertEqual(panel.next(), ("plant/oven/t", "hot"))
        self.assertEqual(panel.last.properties.UserProperty[:2], [("unit", "C"), ("braid-site", "plant")])
        self.assertEqual(panel.last.properties.ResponseTopic, "plant/answers")
        self.assertLess(line.up_bytes - before, 1000)

        panel.unsubscribe("+/oven/#")
        no_subscribers = 0x10
        eventually(lambda: device.publish("plant/oven/t") == no_subscribers, pause_s=0.05)

    def test_both_directions_work_without_an_echo_and_reach_other_sites(self):
        self.pair()
        other = self.broker()
        for edge in self.edge, other:
            self.link("--live", "chat/#", edge=edge)
        here, there = self.subscriber(self.edge, "chat/#"), self.subscriber(other, "chat/#")
        senders = [self.paho(it) for it in (self.edge, self.cloud, other)]
        self.until_it_crosses(senders[0], "chat/a", there)
        here.until("ready")
        self.until_it_crosses(senders[2], "chat/a", here)
        there.until("ready")
        for number, sender in enumerate(senders * 2):
            sender.publish("chat/a", str(number))
            self.assertEqual([here.next(), there.next()], [("chat/a", str(number))] * 2)

    def test_a_message_of_a_topic_crosses_once_and_only_through_the_topic(self):
        self.pair()
        self.edge.braid("topic", "create", "private")
        self.link("--live", "#", "--push", "sensors")
        device, panel = self.paho(self.edge), self.subscriber(self.cloud, "#")
        self.until_it_crosses(device, "live/a", panel)
        device.publish("private/a", "stays")
        device.publish("sensors/a", "stored")
        self.assertEqual(panel.next(), ("sensors/a", "stored"))
        device.publish("live/a", "last")
        self.assertEqual(panel.until("last"), [])


class Clusters(LinkCase):
    until_it_crosses = LiveMessages.until_it_crosses

    def test_a_link_between_two_clusters_outlives_a_node_of_each(self):
        clouds, edges = self.formed(), self.formed()
        self.cloud, self.edge = clouds[0], edges[0]
        self.edge.braid("topic", "create", "sensors", "--partitions", "4")
        self.cloud.braid("topic", "create", "commands")
        self.edge.braid(
            "link",
            "create",
            "cloud",
            "--to",
            ",".join(f"http://{HOST}:{it.ports['http']}" for it in clouds),
            "--push",
            "sensors",
            "--pull",
            "commands",
            "--live",
            "chat/#",
            "--keep-alive",
            "1s",
        )
        self.until_it_crosses(self.paho(edges[1]), "chat/a", self.subscriber(clouds[2], "chat/#"))
        for turn in range(3):
            self.cloud, self.edge = clouds[(turn + 1) % 3], edges[(turn + 1) % 3]
            sent = numbers(400 * turn, 400 * (turn + 1))
            self.produce(self.edge, "sensors", [{"value": it, "partition": int(it) % 4} for it in sent])
            self.produce(self.cloud, "commands", sent)
            for victim in clouds[turn], edges[turn]:
                victim.kill()
            self.assert_values(self.cloud, "sensors", sorted(numbers(0, 400 * (turn + 1)), key=lambda it: int(it) % 4))
            self.assert_values(self.edge, "commands", numbers(0, 400 * (turn + 1)))
            self.start(clouds[turn], edges[turn])
            self.whole(*clouds)
            self.whole(*edges)
        self.assertEqual(len(self.sites(lambda sites: sites[0]["connected"])), 1)
