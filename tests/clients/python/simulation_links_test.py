# Braid, Apache-2.0.
"""The simulator's link delays, its faults for single leaders and connections, and its check "undisturbed"."""
import json
import statistics
import unittest

import simulation_test

ORDERS = """
shards: 8
duration: 16s
topics: {orders: 4}
clients:
  - {name: shop, protocol: kafka, publish: orders}
  - {name: billing, protocol: kafka, subscribe: orders}
"""
# Node 1 is the first data node.
DEVICES = """
shards: 8
duration: 12s
check: undisturbed
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, node: 2}
  - {name: valve, protocol: mqtt, publish: plant/valve, will: true, count: 1, node: 2}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', node: 2}
  - {name: boss, protocol: amqp, publish: jobs, node: 2}
  - {name: worker, protocol: amqp, subscribe: jobs, node: 2}
"""


class Links(unittest.TestCase):
    simulate = simulation_test.Simulation.simulate
    events = simulation_test.Simulation.events
    log = simulation_test.Simulation.log

    def latency_ms(self, more, seed=1):
        """Returns the median time from a publish at the data node to its acknowledgement."""
        events = self.events("""
shards: 4
duration: 10s
clients: [{name: boss, protocol: amqp, publish: jobs, node: 1, every: 300ms}]
""" + more, f"--seed={seed}")
        sent = {event["value"]: event["ms"] for event in events if event["event"] == "sent"}
        return statistics.median(event["ms"] - sent[event["value"]] for event in events
                                 if event["event"] == "acknowledged")

    def test_a_commit_waits_for_the_faster_of_two_links(self):
        self.assertLess(self.latency_ms("links: [{from: 1, to: 2, delay: 80ms}]"), 30)
        both = self.latency_ms("links: [{from: 1, to: 2, delay: 80ms}, {from: 3, to: 1, delay: 40ms}]")
        self.assertTrue(40 <= both < 70, both)

    def test_the_seed_draws_a_delay_for_each_link(self):
        latencies = [self.latency_ms("link_delay: 80ms", seed) for seed in range(1, 9)]
        self.assertLess(min(latencies), 30)
        self.assertTrue(30 < max(latencies) < 190, latencies)

    def test_single_leaders_move_to_where_they_are_asked_for(self):
        """Node 3 leads at least two of the eight shards."""
        faults = [{"at": f"{6 + second}s", "do": "move_leader", "node": 3} for second in range(6)]
        faults += [{"at": at, "do": "request", "node": 2, "line": "GET /api/v1/shards"} for at in ("5s", "15s")]
        for seed in range(1, 5):
            events = self.events(f"{ORDERS}faults: {json.dumps(faults)}", f"--seed={seed}")
            before, after = ([each["leader"] for each in json.loads(event["value"])["shards"]] for event in events
                             if event.get("to") == "GET /api/v1/shards")
            self.assertEqual((set(before), after), ({1, 2, 3}, [3] * 8), seed)

    def test_a_broken_connection_is_noticed_and_made_again(self):
        """Most breaks are repaired before anything is logged, so this takes some seeds."""
        quiet, broken = ("".join(self.log(ORDERS + faults, "--set=log.level=warn", f"--seed={n}") for n in range(1, 7))
                         for faults in ("", "faults: [{at: 5s, every: 500ms, do: break_connection}]"))
        self.assertNotRegex(quiet, r"\d{5} n\d .*is not reached")
        self.assertRegex(broken, r"\d{5} n\d .*(is not reached|under-replicated)")

    def test_the_loss_of_a_follower_disturbs_nobody(self):
        for kind in ("kill", "stop", "crash"):
            self.simulate(DEVICES + f"faults: [{{at: 5s, do: {kind}, node: 3}}]", "--seeds=1..3")

    def test_the_data_nodes_stop_disturbs_nobody(self):
        self.simulate(DEVICES + "faults: [{at: 5s, do: stop, node: 1}]", "--seeds=1..3")

    def test_a_client_that_is_sent_away_is_disturbed(self):
        kick = "faults: [{at: 5s, do: request, node: 1, line: PUT /api/v1/nodes/2/drain}]"
        violations = self.events(DEVICES + kick, code=1)[-1]["violations"]
        self.assertRegex(str(violations), "undisturbed: \\w+ loses its connection to the healthy node 2")

    def test_mistakes_are_named(self):
        for more, words in (("links: [{from: 1, to: 1, delay: 1ms}]", "two different nodes"),
                            ("links: [{from: 1, to: 4, delay: 1ms}]", "a number from 1 to 3"),
                            ("links: [{from: 1, to: 2}]", "from, to and delay"),
                            ("check: lost", "one of undisturbed"),
                            ("check: undisturbed\nloss: 5", "no loss")):
            self.assertIn(words, self.simulate(ORDERS + more, code=2))
