# Braid, Apache-2.0.
"""A link tells history from new records, and keeps the remaining time of an expiry, whatever the two clocks say."""

import time

from broker import HOST, eventually
from link_case import LinkCase, numbers


class Clocks(LinkCase):
    def test_an_expiry_keeps_its_remaining_time_and_the_skew_is_reported(self):
        for shift, ahead_s in ("-10m", -600), ("+10m", 600):
            with self.subTest(shift):
                self.cloud, self.edge = self.broker(), self.start_with_clock(self.node(1), shift)
                self.cloud.braid("topic", "create", "orders")
                self.link("--push", "alarms", "--pull", "orders", "--site", "plant")
                for sender, receiver, name in (self.edge, self.cloud, "alarms/a"), (self.cloud, self.edge, "orders/a"):
                    early = self.subscriber(receiver, name)
                    self.paho(sender).publish(name, "expires", retain=True, MessageExpiryInterval=60)
                    self.assertEqual(early.next(), (name, "expires"))
                    eventually(lambda receiver=receiver, name=name: name in self.retained(receiver))
                    late = self.subscriber(receiver, name)
                    late.next()
                    for each in early, late:
                        self.assertIn(each.last.properties.MessageExpiryInterval, range(30, 61))

                self.produce(self.edge, "alarms", ["keeps its time"], timestamp=1_700_000_000_000)
                self.assertEqual(self.awaited(self.cloud, "alarms", 2)[1].timestamp()[1], 1_700_000_000_000)
                self.assertAlmostEqual(self.connected()["clock_skew_ms"] / 1000, -ahead_s, delta=5)
                (site,) = self.sites(lambda sites: sites[0]["clock_skew_ms"])
                self.assertAlmostEqual(site["clock_skew_ms"] / 1000, ahead_s, delta=5)
                self.assertAlmostEqual(self.metric(self.edge, 'clock_skew_seconds{link="cloud"}'), -ahead_s, delta=5)
                self.assertRegex(self.cloud.tries("link", "sites").stdout, r"\d+ s (ahead|behind)")
                self.cloud.says("the other side's clock is")

    def test_what_has_expired_during_an_outage_is_stored_and_not_delivered(self):
        self.cloud, self.edge = self.broker(), self.start_with_clock(self.node(1), "+10m")
        self.link("--push", "alarms", "--paused")
        panel, device = self.subscriber(self.cloud, "alarms/#"), self.paho(self.edge)
        device.publish("alarms/a", "expired", retain=True, MessageExpiryInterval=1)
        self.assert_retained(self.edge, {})
        device.publish("alarms/a", "last")
        self.edge.braid("link", "resume", "cloud")
        self.assertEqual(panel.until("last"), [])
        self.assert_values(self.cloud, "alarms", ["expired", "last"])


class History(LinkCase):
    def with_history(self, *options):
        """Both sides have old records, and get a new one before the link connects. It returns their subscribers."""
        self.cloud, self.edge = self.broker(), self.start_with_clock(self.node(1), "-10m")
        for node, topic in (self.cloud, "commands"), (self.edge, "sensors"):
            node.braid("topic", "create", topic)
            self.paho(node).publish_all((f"{topic}/a", it) for it in numbers(0, 3000))
        readers = self.subscriber(self.edge, "commands/#", "valve", lasting=True), self.subscriber(self.cloud, "#")
        self.link("--push", "sensors", "--pull", "commands", "--paused", *options)
        self.edge.topics()
        self.paho(self.edge).publish("sensors/a", "new")
        self.assertEqual(self.paho(self.cloud).publish("commands/a", "new"), 0)
        self.assertEqual(readers[1].next(), ("commands/a", "new"))
        self.edge.braid("link", "resume", "cloud")
        return readers

    def test_history_is_stored_and_reaches_no_subscriber_also_across_connections(self):
        readers = self.with_history("--latest-first", "--rate", "4KB")
        self.awaited(self.edge, "commands", 1)
        self.cloud.restart(by_force=True)
        self.assertEqual(readers[0].until("new"), [])
        for node, topic in (self.edge, "commands"), (self.cloud, "sensors"):
            self.assert_values(node, topic, [*numbers(0, 3000), "new"])
        self.paho(self.cloud).publish("commands/a", "last")
        self.assertLessEqual(set(readers[0].until("last")), {"new"})

    def test_with_latest_only_newer_records_cross(self):
        for reader in self.with_history("--start", "latest"):
            self.assertEqual(reader.until("new"), [])
        for node in self.edge, self.cloud:
            node.restart(by_force=True)
        for sender, receiver, topic in (self.cloud, self.edge, "commands"), (self.edge, self.cloud, "sensors"):
            self.produce(sender, topic, ["late, with an old time"], timestamp=1_700_000_000_000)
            self.assert_values(receiver, topic, ["new", "late, with an old time"])
        link = self.state(lambda it: it["push"]["lag_records"] == it["pull"]["lag_records"] == 0)
        self.assertEqual([link[way][count] for way in ("push", "pull") for count in ("lost", "resets")], [0] * 4)

    def test_with_latest_an_outage_before_the_first_record_skips_nothing(self):
        self.pair()
        self.produce(self.edge, "sensors", ["old"])
        line = self.line()
        self.link("--push", "sensors", "--start", "latest", port=line.port)
        self.sites(lambda sites: sites[0]["push"]["lag_records"] == 0)
        eventually(lambda: "sensors" in self.cloud.topics())
        self.connected()
        line.cut()
        self.produce(self.edge, "sensors", ["during the outage"])
        self.edge.restart(by_force=True)
        line.restore()
        self.assert_values(self.cloud, "sensors", ["during the outage"])
        refused = "link", "create", "other", "--to", "http://127.0.0.1:1", "--push", "a", "--start", "latest"
        self.assertIn("free_forwarded would delete", self.edge.tries(*refused, "--free-forwarded").stderr)

    def test_history_stays_history_on_the_next_hop_and_a_wrong_time_does_not_end_it(self):
        self.pair()
        top = self.broker()
        self.link("--push", "sensors", edge=self.cloud, port=top.ports["http"])
        self.produce(self.edge, "sensors", ["from the future"], timestamp=int(time.time() + 1800) * 1000)
        self.produce(self.edge, "sensors", ["old"])
        panel = self.subscriber(top, "sensors/#")
        self.link("--push", "sensors")
        self.assert_values(top, "sensors", ["from the future", "old"])
        self.produce(self.edge, "sensors", ["new"])
        self.assertEqual(panel.until("new"), [])

    def test_with_latest_what_a_deleted_link_has_left_is_stored_and_reaches_no_subscriber(self):
        valve, _ = self.with_history("--start", "latest")
        self.assertEqual(valve.until("new"), [])
        self.edge.braid("link", "delete", "cloud")
        self.paho(self.cloud).publish("commands/a", "old")
        time.sleep(1)
        self.link("--pull", "commands", "--start", "latest")
        self.assert_values(self.edge, "commands", ["new", "old"])
        self.paho(self.cloud).publish("commands/a", "last")
        self.assertEqual(valve.until("last"), [])

    def test_a_pull_continues_in_a_mirror_of_its_source(self):
        valve, _ = self.with_history()
        self.assertEqual(valve.until("new"), [])
        standby = self.broker()
        standby.braid("mirror", "create", "m", "--from", f"http://{HOST}:{self.cloud.ports['http']}", "--topics", "c.*")
        standby.braid("mirror", "sync", "m")
        standby.braid("mirror", "promote", "m")
        self.paho(standby).publish("commands/a", "last")
        self.link("--replace", "--pull", "commands", port=standby.ports["http"])
        self.assertEqual(valve.until("last"), [])
        self.assert_values(self.edge, "commands", [*numbers(0, 3000), "new", "last"])
